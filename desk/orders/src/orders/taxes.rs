//! Asks the coordinator for the taxes of goods that join an order or replace its goods. Only the coordinator has the rates and the tax classes.

use kit::web::service_client::{ServiceClient, ask};
use stockmesh_proto::common::v1::{LinePrice, Order, OrderLine};
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, QuoteOrderRequest};
use stockmesh_types::{Charge, Reject};

/// Gives a new line the rates of its item's tax class, if the placed order is taxed at the group's rates. Otherwise the line keeps its taxes. The
/// customer pays the same either way.
///
/// # Errors
/// The coordinator's refusal, such as a class without a rate.
pub async fn tax_by_class(client: &ServiceClient, placed: &Order, line: &mut OrderLine) -> Result<(), Reject> {
    let Some(price) = line.price.as_ref().filter(|price| !price.taxes.is_empty()) else { return Ok(()) };
    let seen = LinePrice { sales_minor: Charge::from(price).owed_minor(), taxes_inside: true, ..LinePrice::default() };
    let add = vec![OrderLine { price: Some(seen), ..line.clone() }];
    let order = Order { lines: add.clone(), charges: Vec::new(), delivery: None, ..placed.clone() };
    let amendment = AmendOrderRequest { order_id: placed.order_id.clone(), add, ..AmendOrderRequest::default() };
    let message = QuoteOrderRequest {
        order: Some(order),
        compute_taxes: false,
        amendment: Some(amendment),
        check_placement: false,
    };
    let quote = ask!(client, coordinator, OrderStreamServiceClient::quote_order, message).await?;
    let taxed = quote.added_lines.into_iter().next().and_then(|line| line.price);
    if let Some(taxed) = taxed.filter(|price| !price.taxes.is_empty()) {
        line.price = Some(taxed);
    }
    Ok(())
}

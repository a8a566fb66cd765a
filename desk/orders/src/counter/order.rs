//! Prices and places the order of a customer at a counter, as the office's order form does.

use std::time::Duration;

use desk_base::order_facts;
use desk_catalog::prices::{self, delivery};
use kit::approvals::is_deciding_owner;
use kit::keys::hex;
use kit::web::service_client::{ServiceClient, ask};
use prost::Message;
use stockmesh_proto::common::v1::{
    DeliveryTerms, HoldReason, Order, OrderLine, PartyRef, PaymentTerms, Place, ShortagePolicy, StockKey,
};
use stockmesh_proto::convert::{check_amount, required};
use stockmesh_proto::coordinator::v1::GetNetworkDataRequest;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::desk::v1::{
    CounterOrder, CustomerDetails, GetCounterQuoteResponse, PlaceCounterOrderRequest, PlaceOrderForCustomerRequest,
    QuoteLine,
};
use stockmesh_types::{NodeId, OrderId, Reason, Reject};

use crate::customers::pages::credit;
use crate::customers::records;
use crate::orders::entry::{Entered, Submission, quote_order};

const PREFIX: &str = "POS-";
const MAX_LINES: usize = 200;
/// Pause and number of the looks for the fact of a new order, which its payment needs next.
const ARRIVAL: (Duration, u32) = (Duration::from_millis(50), 60);

/// The order without prices, and its recipient.
async fn draft(
    client: &ServiceClient,
    node: &NodeId,
    given: &CounterOrder,
) -> Result<(Order, Option<CustomerDetails>), Reject> {
    if given.lines.len() > MAX_LINES {
        return Err(Reject::new(Reason::TooManyLines, format!("an order here has at most {MAX_LINES} lines"))
            .field("order.lines"));
    }
    check_amount(given.delivery_minor, "order.delivery_minor")?;
    let customer = records::get(&client.desk, given.customer_id.clone()).await?;
    let mut order = Order {
        channel: given.channel.clone(),
        customer: Some(PartyRef { id: given.customer_id.clone() }),
        currency_code: given.currency_code.clone(),
        shortage_policy: ShortagePolicy::Backorder.into(),
        payment_terms: PaymentTerms::Prepaid.into(),
        ..Order::default()
    };
    for (QuoteLine { item, quantity }, line) in given.lines.iter().cloned().zip(1..) {
        let stock_key = Some(StockKey { item, ..StockKey::default() });
        order.lines.push(OrderLine { line, stock_key, quantity, ..OrderLine::default() });
    }
    let Some(address) = given.deliver_to.clone() else {
        let here = credit::nodes(client).await?.into_iter().find(|known| known.node == node.as_str());
        order.ship_to = here.and_then(|here| here.place);
        order.delivery = Some(DeliveryTerms { pickup_node: node.to_string(), ..DeliveryTerms::default() });
        return Ok((order, None));
    };
    if address.lines.concat().is_empty() || address.city.is_empty() {
        return Err(Reject::new(Reason::MissingField, "enter the street and the city").field("order.deliver_to"));
    }
    let (country_code, postal_code) = (address.country_code.clone(), address.postal_code.clone());
    order.ship_to = Some(Place { country_code, postal_code, ..Place::default() });
    order.charges = delivery::charges(given.delivery_minor, true);
    Ok((order, Some(CustomerDetails { address: Some(address), ..customer.details.unwrap_or_default() })))
}

/// Whether the coordinator transfers goods that a pickup lacks to the site.
async fn brings_pickups(client: &ServiceClient, node: &NodeId) -> Result<bool, Reject> {
    let found = ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {}).await?;
    let (sites, site) = (found.data.unwrap_or_default().sites, client.desk.sites.get(node.as_str())?);
    let named = sites.iter().find(|terms| terms.nodes.contains(&site.id));
    let terms = named.or_else(|| sites.iter().find(|terms| terms.kinds.contains(&i32::from(site.kind))));
    Ok(terms.is_some_and(|terms| terms.bring_pickups))
}

pub async fn quote(
    client: &ServiceClient,
    node: &NodeId,
    given: &Option<CounterOrder>,
) -> Result<(Entered, GetCounterQuoteResponse), Reject> {
    let given = required(given, "order")?;
    let (mut unpriced, recipient) = draft(client, node, given).await?;
    let stated = delivery::stated(&client.desk, &unpriced.currency_code).await?;
    let if_blank = (!given.is_charge_typed && given.delivery_minor == 0).then_some(stated);
    let (mut order, priced) =
        Box::pin(delivery::price_with_charge(&client.desk, &mut unpriced, String::new(), &[], if_blank, true)).await?;
    let is_charge_low = delivery::difference(&client.desk, stated, &order, priced.delivery.as_ref()).is_some();
    let by = client.credentials().caller.principal().clone();
    let needs_approval =
        is_charge_low && !client.desk.readers.read(move |connection| Ok(is_deciding_owner(connection, &by)?)).await?;
    let address = recipient.as_ref().and_then(|recipient| recipient.address.clone());
    let request = PlaceOrderForCustomerRequest {
        order: Some(order.clone()),
        recipient,
        compute_taxes: true,
        ..Default::default()
    };
    Box::pin(prices::bundles::preview_order(&client.desk, &mut order)).await?;
    crate::orders::destination::locate(&mut order, address.as_ref());
    let mut answer = quote_order(client, &order, true).await?;
    // The quote of a pickup counts only the store's own stock.
    if order.delivery.is_some() && !answer.shortages.is_empty() && brings_pickups(client, node).await? {
        order.delivery = None;
        (answer.shortages, answer.sourcing) = (quote_order(client, &order, true).await?.shortages, None);
    }
    let backordered = answer.shortages.iter().filter_map(|short| {
        let item = order.lines.iter().find(|line| line.line == short.line)?.stock_key.clone()?.item;
        Some(QuoteLine { item, quantity: short.units })
    });
    let quote = GetCounterQuoteResponse {
        total_minor: answer.owed_minor,
        backordered: backordered.collect(),
        promised_date: answer.sourcing.map(|sourcing| sourcing.delivery_date).unwrap_or_default(),
        discount_minor: priced.discount_minor,
        delivery_minor: priced.delivery.map_or(0, |price| price.sales_minor),
        needs_approval,
    };
    Ok((
        Entered {
            request,
            holds: vec![HoldReason::Payment],
            is_at_list_prices: true,
            is_charge_low,
            codes: Vec::new(),
            unpriced,
        },
        quote,
    ))
}

pub async fn place(client: ServiceClient, node: NodeId, request: PlaceCounterOrderRequest) -> Result<String, Reject> {
    OrderId::check(&request.form_id).map_err(|reject| reject.field("form_id"))?;
    let submission = Submission {
        client: client.clone(),
        prefix: PREFIX,
        form_id: format!("{node} {}", request.form_id),
        customer: required(&request.order, "order")?.customer_id.clone(),
        reference: String::new(),
    };
    let lock = crate::orders::lock(&client.desk, &submission.form_id).await?;
    if let Some(order_id) = submission.placed_before().await? {
        return Ok(order_id);
    }
    let (entered, quote) = Box::pin(quote(&client, &node, &request.order)).await?;
    if quote.total_minor != request.total_minor {
        return Err(Reject::new(Reason::RevisionChanged, "the total has changed").field("total_minor"));
    }
    let digest = hex(&client.desk.keys.word(&hex(&entered.request.encode_to_vec())));
    let order_id = Box::pin(submission.place(entered, digest)).await?;
    drop(lock);
    for _ in 0..ARRIVAL.1 {
        let id = order_id.clone();
        if client.desk.readers.read(move |connection| Ok(order_facts::customer_of(connection, &id)?)).await?.is_some() {
            break;
        }
        tokio::time::sleep(ARRIVAL.0).await;
    }
    Ok(order_id)
}

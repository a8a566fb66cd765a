//! Sale lines that are priced from the price list.

use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1::PriceSaleRequest;
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_types::Currency;

use super::Failure;
use super::client::Client;
use super::lines::{GoodsLine, wire};
use super::named::NamedUnits;

/// A line whose price the node knows.
pub(super) fn without_price(line: &GoodsLine, units: &mut NamedUnits) -> CounterSaleLine {
    CounterSaleLine {
        stock_key: wire(&line.stock_key),
        quantity: line.units(),
        price: None,
        units: units.of_line(line),
        promotions: Vec::new(),
        bundle: String::new(),
    }
}

/// The lines of a sale, all with prices.
pub(super) async fn priced(
    client: &Client,
    mut lines: Vec<CounterSaleLine>,
    currency: Currency,
) -> Result<Vec<CounterSaleLine>, Failure> {
    let open: Vec<_> = lines.iter().filter(|line| line.price.is_none()).cloned().collect();
    if open.is_empty() {
        return Ok(lines);
    }
    let request = &PriceSaleRequest { node: client.node().await?, lines: open, ..Default::default() };
    let ask = |channel| async move { CounterServiceClient::new(channel).price_sale(request.clone()).await };
    let listed = client.cluster.call(ask).await?;
    if listed.currency_code != currency.code() {
        let message = format!("the price list is in {}: name that currency, or give each price", listed.currency_code);
        return Err(Failure::Usage(message));
    }
    for (line, listed) in lines.iter_mut().filter(|line| line.price.is_none()).zip(listed.lines) {
        // A bundle that was named by its barcode comes back with its SKU.
        (line.stock_key, line.price) = (listed.stock_key, listed.price);
    }
    Ok(lines)
}

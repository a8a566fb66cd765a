//! Books the orders that a marketplace has shipped as sales of its site, and their refunds when a settlement names them.
//!
//! The node knows a sale and a refund by their numbers, so a repeat books nothing. The buyer is never stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use desk_catalog::items::{catalog, tax_country, tax_table};
use desk_catalog::prices::bundles;
use desk_orders::orders::shop_sync::tables::{self, ShopOrderRow};
use kit::Desk;
use kit::store::Connection;
use stockmesh_proto::common::v1::{Money, Order, OrderLine, Place, TaxLine, TaxRegime, Tender};
use stockmesh_proto::feed::v1::{CounterSaleLine, RefundDetails, SaleDetails, TenderKind, TenderPart};
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_proto::node::v1::{CounterReturnLine, RecordSaleRequest, ReturnAtCounterRequest};
use stockmesh_proto::prices::{order_total_minor, set_taxes};
use stockmesh_proto::tax_rates::{TaxRates, is_in_eu, territory};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{BusinessDate, LogTime, Reason, Reject};

use super::site;
use crate::shops::orders::Failure;
use crate::shops::port::marketplace::MarketplaceOrder;
use crate::shops::port::{Placed, State};
use crate::shops::site_client::{ask, is_later};
use crate::shops::{ShopConnection, conversion};

fn failure(reject: Reject) -> Failure {
    if is_later(&reject) { Failure::Network(reject.message) } else { Failure::Order(reject.message) }
}

fn item_of(line: &OrderLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| &key.item)
}

/// Gives each line the VAT of its class, out of its price. A member state that the table lacks gets that of the `home` country in the EU. Any other
/// gets a rate of 0, which shows the VAT return an export.
fn add_taxes(
    order: &mut Order,
    (rates, home): (&TaxRates, &str),
    classes: &BTreeMap<String, String>,
    day: BusinessDate,
) -> Result<(), Reject> {
    let (place, class_of) =
        (order.ship_to.clone().unwrap_or_default(), |item: &str| classes.get(item).map_or("", String::as_str));
    if rates.is_empty() {
        return Ok(());
    }
    for line in &mut order.lines {
        let class = class_of(item_of(line));
        let Some(price) = line.price.as_mut() else { continue };
        let Some(due) = rates.vat_due(price, &place, class, day) else { continue };
        if !due.iter().map(|tax| tax.rate_ppm).eq(price.taxes.iter().map(|tax| tax.rate_ppm)) {
            price.taxes_inside = true;
            set_taxes(price, &due)?;
        }
    }
    let is_within_eu =
        is_in_eu(home) && is_in_eu(&place.country_code) && territory(&place.country_code, &place.postal_code).is_none();
    let at_home = is_within_eu.then(|| Place { country_code: home.to_owned(), ..Place::default() });
    if let Some(rated) =
        [Some(place.clone()), at_home].into_iter().flatten().find(|at| rates.taxes(at, "", day).is_ok())
    {
        order.ship_to = Some(rated);
        return rates.tax(order, class_of, day);
    }
    let export = [TaxLine { jurisdiction: place.country_code, regime: TaxRegime::Vat.into(), ..TaxLine::default() }];
    let prices = order.lines.iter_mut().filter_map(|line| line.price.as_mut());
    prices.filter(|price| price.taxes.is_empty()).try_for_each(|price| set_taxes(price, &export))
}

/// Its reference makes the amount an open item of the order, which a settlement clears.
fn tenders(link: &ShopConnection, order: &Order, minor: i64) -> Vec<TenderPart> {
    let (reference, card_text) = (order.order_id.clone(), link.settings.kind.name().to_owned());
    Vec::from_iter((minor > 0).then(|| TenderPart { reference, card_text, ..TenderPart::new(TenderKind::Card, minor) }))
}

/// The order with the parts of its bundles.
async fn expanded(desk: &Desk, link: &ShopConnection, placed: &Placed) -> Result<Order, Failure> {
    let request = conversion::request(placed, &link.name, &link.settings).map_err(Failure::Order)?;
    let mut order = request.order.unwrap_or_default();
    Box::pin(bundles::preview_order(desk, &mut order)).await.map_err(failure)?;
    Ok(order)
}

async fn sell(desk: &Arc<Desk>, link: &ShopConnection, placed: &Placed, sold_ms: i64) -> Result<(), Failure> {
    if placed.recipient.country.is_empty() {
        return Err(Failure::Order(
            "the marketplace does not say to which country it went, so its tax is unknown".to_owned(),
        ));
    }
    let mut order = expanded(desk, link, placed).await?;
    let items = Vec::from_iter(order.lines.iter().map(|line| item_of(line).to_owned()));
    let read = move |connection: &Connection| {
        let class = |item: String| {
            let why = || format!("no item has the SKU {item}: match its offer in the shop's settings");
            let known = catalog::record(connection, &item)?.ok_or_else(|| Reject::new(Reason::UnknownItem, why()))?;
            Ok((item, known.attributes.unwrap_or_default().tax_class))
        };
        items.into_iter().map(class).collect()
    };
    let classes = desk.readers.read(read).await.map_err(failure)?;
    let table = tax_table(desk).await?;
    let (rates, home) = (TaxRates::from(&table), tax_country(desk, &table).await?);
    add_taxes(&mut order, (&rates, &home), &classes, LogTime(sold_ms).date()).map_err(failure)?;

    let site = site(desk, link).await.map_err(failure)?;
    let tenders = tenders(link, &order, order_total_minor(&order));
    let line = |OrderLine { stock_key, quantity, price, .. }| CounterSaleLine {
        stock_key,
        quantity,
        price,
        ..CounterSaleLine::default()
    };
    let request = RecordSaleRequest {
        node: site.node.to_owned(),
        request_id: new_request_id(),
        sale_id: order.order_id,
        currency_code: order.currency_code,
        lines: order.lines.into_iter().map(line).collect(),
        tender: Tender::Card.into(),
        sold_time_ms: sold_ms,
        price_reason: format!("Sold by {}", link.settings.kind.name()),
        details: Some(SaleDetails { tenders, channel: order.channel, ..SaleDetails::default() }),
        ..RecordSaleRequest::default()
    };
    ask!(site, CounterServiceClient::record_sale, request).await.map(drop).map_err(failure)
}

/// Books an order once the marketplace has shipped it. The row's lines mark it as booked.
pub(in crate::shops) async fn check(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    order: &mut ShopOrderRow,
    placed: &Placed,
    terms: &MarketplaceOrder,
) -> Result<(), Failure> {
    match (&placed.state, terms.sold_ms) {
        _ if !order.lines.is_empty() => {}
        (State::Wrong(why), _) => return Err(Failure::Order(why.clone())),
        (_, Some(sold_ms)) => {
            sell(desk, link, placed, sold_ms).await?;
            order.lines = placed.goods.iter().map(|goods| goods.id.clone()).collect();
        }
        (_, None) => {}
    }
    order.state = tables::State::Over;
    Ok(())
}

/// Books a settlement's order unless it is booked, and its refunds. The customer counts as keeping the goods: those that come back show in a count.
pub(in crate::shops) async fn settle(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    settlement: &str,
    id: &str,
    refunds: BTreeMap<String, i64>,
) -> Result<(), Failure> {
    let (shop, wanted) = (link.name.clone(), id.to_owned());
    let row = desk.readers.read(move |connection| Ok(tables::get(connection, &shop, &wanted)?)).await?;
    let is_booked = row.is_some_and(|row| !row.lines.is_empty());
    if is_booked && refunds.is_empty() {
        return Ok(());
    }
    let Some((placed, _)) = link.shop.order(id).await? else { return Ok(()) };
    if !is_booked {
        let Some(sold_ms) = placed.marketplace.as_ref().and_then(|terms| terms.sold_ms) else { return Ok(()) };
        // Its own check marks it, or tells a person why it can't be booked.
        let (shop, id) = (link.name.clone(), id.to_owned());
        desk.writer.run(move |connection| Ok(tables::recheck(connection, &shop, &id)?)).await?;
        sell(desk, link, &placed, sold_ms).await?;
    }
    let site = site(desk, link).await.map_err(failure)?;
    for ((goods_id, minor), number) in refunds.into_iter().zip(1..) {
        let mut refunded = placed.clone();
        if placed.goods.iter().any(|goods| goods.id == goods_id) {
            refunded.goods.retain(|goods| goods.id == goods_id);
        }
        let order = expanded(desk, link, &refunded).await?;
        let details = Some(RefundDetails { tenders: tenders(link, &order, minor), ..RefundDetails::default() });
        let line = |OrderLine { stock_key, quantity, .. }| CounterReturnLine {
            stock_key,
            quantity,
            ..CounterReturnLine::default()
        };
        let request = ReturnAtCounterRequest {
            node: site.node.to_owned(),
            request_id: new_request_id(),
            return_id: format!("{id}-R{settlement}-{number}"),
            sale_id: order.order_id,
            lines: order.lines.into_iter().map(line).collect(),
            refund: Some(Money { currency_code: order.currency_code, minor }),
            kept: true,
            has_happened: true,
            details,
            ..ReturnAtCounterRequest::default()
        };
        match ask!(site, CounterServiceClient::return_at_counter, request).await {
            Err(reject) if reject.reason != Reason::DocumentIdReused => return Err(failure(reject)),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{LinePrice, StockKey};
    use stockmesh_proto::coordinator::v1::{TaxRateRow, TaxRateTable};

    use super::*;

    #[test]
    fn vat_comes_out_of_the_price_at_home_and_an_export_names_its_country() {
        let row = |tax_class: &str, rate_ppm| TaxRateRow {
            country_code: "FR".into(),
            tax_class: tax_class.into(),
            rate_ppm,
            ..TaxRateRow::default()
        };
        let rates = TaxRates::from(&TaxRateTable { rows: vec![row("", 200_000), row("zero", 0)] });
        let taxed = |country: &str, class: &str, stated_ppm: Option<u32>| {
            let mut price = LinePrice { sales_minor: 1_200, taxes_inside: true, ..LinePrice::default() };
            let (jurisdiction, regime) = (country.to_owned(), TaxRegime::Vat.into());
            let stated = stated_ppm.map(|rate_ppm| TaxLine { jurisdiction, regime, rate_ppm, ..TaxLine::default() });
            set_taxes(&mut price, stated.as_slice()).unwrap();
            let stock_key = Some(StockKey { item: "MUG".into(), ..StockKey::default() });
            let ship_to = Some(Place { country_code: country.into(), ..Place::default() });
            let mut order = Order {
                ship_to,
                lines: vec![OrderLine { stock_key, price: Some(price), ..OrderLine::default() }],
                ..Order::default()
            };
            add_taxes(
                &mut order,
                (&rates, "FR"),
                &[("MUG".to_owned(), class.to_owned())].into(),
                BusinessDate::from_days(1),
            )
            .ok()?;
            assert_eq!(order_total_minor(&order), 1_200);
            let tax = order.lines[0].price.clone()?.taxes.pop()?;
            Some(format!("{} {}", tax.jurisdiction, tax.tax_minor))
        };
        for (country, class, stated_ppm, expected) in [
            ("FR", "", None, Some("FR 200")),
            ("FR", "zero", None, Some("FR 0")),
            ("FR", "zero", Some(200_000), Some("FR 0")),
            ("FR", "", Some(55_000), Some("FR 200")),
            ("FR", "", Some(0), Some("FR 0")),
            ("BE", "", None, Some("FR 200")),
            ("NO", "", None, Some("NO 0")),
            ("FR", "misspelt", None, None),
        ] {
            assert_eq!(taxed(country, class, stated_ppm).as_deref(), expected, "{country} {class} {stated_ppm:?}");
        }
    }
}

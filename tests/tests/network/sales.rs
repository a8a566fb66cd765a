//! Tests the desk's sales against finance's margin report: through a day of trade, an import of history, and a change of the books under the desk.

use std::collections::BTreeMap;

use serde_json::json;
use stockmesh_office_proto::v1::sales_service_client::SalesServiceClient;
use stockmesh_office_proto::v1::{
    ImportSalesRequest, ImportSalesResponse, ListSalesRequest, ListSalesResponse, SalesAlias, SalesBy, SalesFigures,
    SalesFileOptions,
};
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, OrderCharge};
use stockmesh_proto::coordinator::v1::OrderState;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{GetMarginRequest, MarginBy, ReportRowKind};
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_proto::node::v1::{SellAtCounterRequest, VoidSaleRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::field_of;
use stockmesh_sim::network::DESK;
use stockmesh_types::{LogTime, PrincipalKind};
use tonic::Status;

use crate::desk::{Desk, rows};
use crate::restores::{ITEM as MUG, sale};
use crate::world::{STORE_RESERVE, World, eventually, now_ms, price, web_order};

const POT: &str = "POT-1";
const STORE: &str = "store-1";
const NONE: &str = "(none)";

pub fn in_days(days: i64) -> String {
    LogTime(now_ms()).date().plus_days(days).to_string()
}

async fn list(world: &World, by: SalesBy) -> ListSalesResponse {
    let request =
        &ListSalesRequest { from_date: in_days(-400), to_date: in_days(2), by: by.into(), ..Default::default() };
    let ask = |channel| async move { SalesServiceClient::new(channel).list_sales(request.clone()).await };
    world.clients.desk().call(ask).await.expect("the desk lists sales")
}

/// Sales, deductions and cost by key, as finance reports them.
async fn margins(world: &World, by: MarginBy) -> BTreeMap<String, [i64; 3]> {
    let request =
        &GetMarginRequest { from_date: in_days(-400), to_date: in_days(2), by: by.into(), ..Default::default() };
    let ask = |channel| async move { ReportServiceClient::new(channel).get_margin(request.clone()).await };
    let rows = world.clients.finance().call(ask).await.expect("finance reports margins").rows;
    let keys = rows.into_iter().filter(|row| row.kind() == ReportRowKind::Key).map(|row| {
        let key = if row.key.is_empty() { NONE.to_owned() } else { row.key };
        (key, [row.sales_minor, row.deductions_minor, row.cost_minor])
    });
    keys.filter(|(_, amounts)| *amounts != [0; 3]).collect()
}

/// Waits until the desk's figures are complete and equal finance's. Returns the booked and the imported total.
pub async fn agreed(world: &World) -> (SalesFigures, SalesFigures) {
    eventually("the desk's sales equal finance's margins", || async {
        let dimensions =
            [(SalesBy::Channel, MarginBy::Channel), (SalesBy::Node, MarginBy::Node), (SalesBy::Item, MarginBy::Item)];
        for (by, margin_by) in dimensions {
            let answer = list(world, by).await;
            let amounts = answer.rows.iter().map(|row| {
                let booked = row.booked.unwrap();
                (row.key.clone(), [booked.sales_minor, booked.deductions_minor, booked.cost_minor])
            });
            let at_desk: BTreeMap<_, _> = amounts.filter(|(_, amounts)| *amounts != [0; 3]).collect();
            let in_books = margins(world, margin_by).await;
            if at_desk != in_books || !answer.progress.as_ref().unwrap().is_complete {
                return Err(format!("{at_desk:?} against {in_books:?}; {:?}", answer.progress));
            }
        }
        let total = list(world, SalesBy::Day).await.total.unwrap();
        Ok((total.booked.unwrap(), total.imported.unwrap()))
    })
    .await
}

/// Ships an order of 3 mugs at 10.00 less 5.00, a pot at 10.00 and 4.00 for delivery; and an order of 2 pots.
async fn ship_orders(world: &World, desk: &Desk) {
    let mut order = web_order("WEB-1", &[(MUG, 3), (POT, 1)]);
    order.lines[0].price = Some(LinePrice { sales_minor: 3_000, discount_minor: 500, ..price(1, 2_500) });
    order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: Some(price(1, 400)) });
    for (order, units) in [(order, 4), (web_order("WEB-2", &[(POT, 2)]), 2)] {
        world.place(&order).await.unwrap();
        world.work_of(&order.order_id, units).await;
        // A shipment that reaches finance before its order has its cost in no channel.
        world.settle().await;
        desk.node("dc-1", &["ship", "--order", &order.order_id]).await;
        world.wait_until_order(&order.order_id, OrderState::Shipped).await;
    }
}

/// Sells 2 mugs at the till, and 3 more in a sale that is voided.
async fn sell_and_void(world: &World) {
    world.clients.sell_at_counter(sale(STORE, "TILL-1", 2)).await.unwrap();
    let wrong = SellAtCounterRequest { sold_time_ms: now_ms(), ..sale(STORE, "TILL-2", 3) };
    world.clients.sell_at_counter(wrong.clone()).await.unwrap();
    let SellAtCounterRequest { node, sale_id, currency_code, lines, tender, sold_time_ms, .. } = wrong;
    let (request_id, reason) = (new_request_id(), "wrong item".to_owned());
    let request = &VoidSaleRequest {
        node,
        request_id,
        sale_id,
        currency_code,
        lines,
        tender,
        sold_time_ms,
        reason,
        voided_time_ms: 0,
    };
    let void = |channel| async move { CounterServiceClient::new(channel).void_sale(request.clone()).await };
    world.clients.node(STORE).unwrap().call(void).await.unwrap();
}

/// Takes back a pot of the second order, and refunds it.
async fn return_and_refund(desk: &Desk) {
    desk.node("dc-1", &["return", "receive", POT, "1", "--order", "WEB-2", "--line", "1", "--return-id", "R-1"]).await;
    desk.node("dc-1", &["return", "inspect", "R-1", "1", "--disposition", "resale"]).await;
    let refund = ["refund", "request", "--order", "WEB-2", "--line", "1", "--units", "1", "--reason", "return"];
    desk.node("dc-1", &[&refund[..], &["--return-id", "R-1", "--refund-id", "RF-1"][..]].concat()).await;
    eventually("the refund is committed", || async {
        let found = desk.node("dc-1", &["refund", "show", "RF-1"]).await;
        if found["state"] == json!("committed") { Ok(()) } else { Err(found.to_string()) }
    })
    .await;
}

/// A day of web orders, till sales, a refund and a loss, all posted.
pub async fn trade(world: &World, desk: &Desk) {
    world.master_data(&[MUG, POT]).await;
    world.receive("dc-1", MUG, 20, 400).await;
    world.receive("dc-1", POT, 20, 700).await;
    // The store keeps all of its mugs for the till, so the distribution center ships every order.
    world.receive(STORE, MUG, STORE_RESERVE, 300).await;
    world.wait_until_available(MUG, 20).await;
    world.wait_until_available(POT, 20).await;
    ship_orders(world, desk).await;
    sell_and_void(world).await;
    return_and_refund(desk).await;
    desk.node("dc-1", &["adjust", MUG, "-1", "--reason", "loss"]).await;
    world.settle().await;
}

async fn import(world: &World, skip_bad_rows: bool) -> Result<ImportSalesResponse, Status> {
    let day = in_days(-364);
    let file = format!("Day;Shop;SKU;Qty;Net sales\n{day};Leeds;{MUG};4;38,00\n{day};York;{MUG};1;9,00\n").into_bytes();
    let sites = vec![SalesAlias { name: "Leeds".to_owned(), means: STORE.to_owned() }];
    let options = Some(SalesFileOptions { currency_code: "GBP".to_owned(), sites, ..Default::default() });
    let (request_id, name) = (new_request_id(), "old.csv".to_owned());
    let request = &ImportSalesRequest { request_id, name, file, options, check_only: false, skip_bad_rows };
    let ask = |channel| async move { SalesServiceClient::new(channel).import_sales(request.clone()).await };
    world.clients.desk().call(ask).await
}

#[tokio::test(flavor = "multi_thread")]
async fn sales_by_channel_site_and_item_equal_finances_margins_to_the_penny() {
    let mut world = World::start_with_desk().await;
    let desk = Desk::of(&world);
    trade(&world, &desk).await;

    let (sales_minor, cost_minor) = (3_000 + 3_000 + 400 + 2_000, -(3 * 400 + 2 * 700 + 2 * 300 + 400));
    let (discount_minor, returns_minor) = (-500, -1_000);
    let net_minor = sales_minor + discount_minor + returns_minor;
    let booked = SalesFigures {
        units_sold: 3 + 3 + 2,
        units_returned: 1,
        orders: 3,
        sales_minor,
        deductions_minor: discount_minor + returns_minor,
        returns_minor,
        net_minor,
        cost_minor,
        margin_minor: net_minor + cost_minor,
        uncosted_minor: 0,
    };
    assert_eq!(agreed(&world).await, (booked, SalesFigures::default()));
    let delivery = list(&world, SalesBy::Item).await.rows.pop().unwrap();
    assert_eq!((delivery.key.as_str(), delivery.booked.unwrap().net_minor), (NONE, 400));
    let loss = list(&world, SalesBy::Channel).await.rows.pop().unwrap();
    assert_eq!((loss.key.as_str(), loss.booked.unwrap().cost_minor), (NONE, -400));

    let manager = desk.joined_by(PrincipalKind::User, "dana", "store-manager@store-1");
    let (from, to) = (in_days(-2), in_days(2));
    let by_site = ["call", "SalesService/ListSales", "--from-date", &from, "--to-date", &to, "--by", "node"];
    let own = manager.office(&by_site).await;
    assert!(rows(&own, "rows").len() == 1 && own["total"]["booked"]["net_minor"] == 2_000, "{own}");

    let refused = import(&world, false).await.unwrap_err();
    assert!(field_of(&refused).as_deref() == Some("file") && refused.message().contains("York"), "{refused:?}");
    let ImportSalesResponse { preview, booked: history } = import(&world, true).await.unwrap();
    assert_eq!(preview.unwrap().unknown_sites, ["York"]);
    assert_eq!(import(&world, true).await.unwrap().booked, None, "the same file again");
    let (with_history, imported) = agreed(&world).await;
    assert_eq!((with_history, imported.net_minor, imported.units_sold), (booked, 3_800, 4));

    // The desk's position is in no journal that finance has, as after a restore of its books.
    world.network.stop("desk").await.unwrap();
    {
        let store = kit::store::Store::open(&world.network.dir().join("data").join("desk"), DESK, &[]).unwrap();
        let other_books = "UPDATE sales_state SET last_hash = substr(last_hash, 1, 1), is_filled = 0; \
                           UPDATE sales_sum SET sales_minor = sales_minor + 1";
        store.connection().execute_batch(other_books).unwrap();
    }
    world.network.restart("desk").await.unwrap();
    assert_eq!(agreed(&world).await, (booked, imported));

    desk.office(&["call", "SalesService/RemoveSalesImport", "--import-id", &history.unwrap().import_id]).await;
    assert_eq!(agreed(&world).await, (booked, SalesFigures::default()));
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

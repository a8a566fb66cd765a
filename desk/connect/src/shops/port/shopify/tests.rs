//! Tests of the Shopify adapter: recorded answers (`recorded/`), and the conversion of orders.

use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use stockmesh_desk_core::shops::{InShop, ShopParcel};
use stockmesh_formats::orders::Paid;
use stockmesh_service::moment;
use stockmesh_types::Currency;

use super::super::{Placed, Settings, ShopError, State};
use super::client::{Client, VERSION, data, payload, read};
use super::objects::{Adjustments, BegunEdit, Fulfillment, ListedOrder, Order, ShippingLine, Transaction, WithJob};
use super::{gid, number, order, updates};

fn recorded(name: &str) -> Value {
    serde_json::from_str::<Value>(include_str!("recorded/answers.json")).unwrap()[name]["answer"].take()
}

fn part<T: DeserializeOwned>(name: &str, pointer: &str) -> T {
    read(data(recorded(name)).unwrap().unwrap().pointer(pointer).unwrap().clone()).unwrap()
}

fn settings() -> Settings {
    let locations = [("1".into(), "*".into()), ("2".into(), "store-1".into())].into();
    Settings { locations, ..Settings::shopify("http://127.0.0.1:1") }
}

#[test]
fn recorded_refusals_jobs_and_edits_read_right() {
    assert!(matches!(data(recorded("denied")), Err(ShopError::Refused(why)) if why.contains("`write_orders`")));
    let errors = |name| payload::<IgnoredAny>(part(name, "")).unwrap().unwrap_err().remove(0);
    assert_eq!(errors("empty_edit").message, "There must be at least one change to be made.");
    assert_eq!(errors("cancel_refused").code, "INVALID");
    assert!(!payload::<WithJob>(part("cancel", "")).unwrap().unwrap().job.unwrap().done);
    let edit = payload::<BegunEdit>(part("edit", "")).unwrap().unwrap().calculated_order.line_items.nodes.remove(0);
    assert_eq!(
        (number(&edit.id), edit.quantity),
        (number(&part::<String>("edited", "/order/lineItems/nodes/0/id")), 3)
    );
    assert_eq!(moment::parse_ms(&part::<ListedOrder>("edited", "/order").updated_at), Ok(1_782_164_248_000));
}

#[test]
fn recorded_amounts_add_up_in_the_customers_currency() {
    let cad = Currency::new("CAD").unwrap();
    let line = part::<Adjustments>("taxed", "/orderCreate/order/lineItems/nodes/0").amount(2_400, (2, 2), false, cad);
    let shipping: ShippingLine = part("taxed", "/orderCreate/order/shippingLines/nodes/0");
    let delivery = shipping.adjustments.amount(shipping.original_price_set.minor(cad), (1, 1), false, cad);
    let paid: Transaction = part("taxed", "/orderCreate/order/transactions/0");
    assert_eq!((line.paid_minor, line.taxes[0].rate_ppm, delivery.paid_minor), (2_640, 100_000, 550));
    assert_eq!((paid.is_payment(), paid.amount_set.minor(cad)), (true, 2_640 + 550));
    let foreign: Transaction = part("foreign_payment", "/orderMarkAsPaid/order/transactions/0");
    assert_eq!(foreign.amount_set.minor(Currency::new("USD").unwrap()), 900);
}

#[test]
fn a_parcel_is_spread_over_recorded_fulfilment_orders() {
    let [one, other] =
        ["moved", "original"].map(|of| part("moved", &format!("/fulfillmentOrderMove/{of}FulfillmentOrder")));
    let parcel =
        |units| ShopParcel { units: [(gid("LineItem", "19310982037810"), units)].into(), ..Default::default() };
    let inputs = |units| updates::fulfilments(&[&one, &other], &parcel(units));
    let units =
        |input: &Value| input["lineItemsByFulfillmentOrder"][0]["fulfillmentOrderLineItems"][0]["quantity"].clone();
    assert_eq!(inputs(3).unwrap().iter().map(units).collect::<Vec<_>>(), [1, 2]);
    assert_eq!(inputs(1).unwrap().len(), 1);
    assert!(matches!(inputs(4), Err(ShopError::Refused(_))));
    let made: Fulfillment = part("fulfilled", "/fulfillmentCreate/fulfillment");
    assert_eq!(made.tracking_info[0].number.as_deref(), Some("FCN-FIRST-1782174335339"));
}

#[test]
fn answers_set_the_bucket_and_the_version() {
    let client = Client::open(&settings(), "token").unwrap();
    client.observe("query", &recorded("edited"), VERSION);
    assert_eq!(client.take_points("query"), None);
    assert!((0..100_000).any(|_| client.take_points("query").is_some()), "the bucket never runs dry");
    let warning = |day| client.warning(moment::parse_ms(&format!("{day}T00:00:00Z")).unwrap());
    assert_eq!(warning("2027-04-01"), None);
    assert!(warning("2027-04-02").unwrap().contains("until 2027-07-01"));
    client.observe("query", &Value::Null, "2026-10");
    assert!(warning("2027-01-01").unwrap().contains("2026-10 instead of"));
}

fn money(amount: &str) -> Value {
    json!({ "presentmentMoney": { "amount": amount } })
}

/// Three mugs at 10.00, less 3.00, plus 10% tax, paid by card and gift card; with changes at JSON pointers.
fn mugs(changes: &[(&str, Value)]) -> Order {
    let sale = |id, amount| json!({ "id": id, "gateway": id, "kind": "SALE", "status": "SUCCESS", "amountSet": money(amount) });
    let mut order = json!({
        "name": "#1001", "createdAt": "2027-01-01T00:00:00Z", "closed": false, "edited": false, "test": false, "discountCodes": [],
        "displayFinancialStatus": "PAID", "presentmentCurrencyCode": "GBP", "taxesIncluded": false, "dutiesIncluded": false,
        "totalPriceSet": money("29.7"), "totalCapturableSet": money("0.0"), "shippingAddress": { "countryCodeV2": "GB" },
        "transactions": [sale("card", "24.7"), sale("gift_card", "5.0")], "shippingLines": { "nodes": [] }, "fulfillments": [], "refunds": [],
        "lineItems": { "nodes": [{ "id": "mugs", "name": "Mug", "quantity": 3, "currentQuantity": 3, "requiresShipping": true,
            "isGiftCard": false, "originalUnitPriceSet": money("10.0"), "discountAllocations": [{ "allocatedAmountSet": money("3.0") }],
            "taxLines": [{ "title": "VAT", "rate": 0.1, "priceSet": money("2.7") }] }] },
        "fulfillmentOrders": { "nodes": [{ "id": "work", "status": "OPEN", "deliveryMethod": { "methodType": "SHIPPING" },
            "assignedLocation": { "location": { "id": gid("Location", "1") } },
            "lineItems": { "nodes": [{ "id": "a", "remainingQuantity": 3, "lineItem": { "id": "mugs" } }] } }] },
    });
    for (pointer, value) in changes {
        *order.pointer_mut(&pointer.replace("/work", "/fulfillmentOrders/nodes/0")).unwrap() = value.clone();
    }
    read(order).unwrap()
}

fn converted(changes: &[(&str, Value)]) -> (Placed, InShop) {
    order::convert(&mugs(changes), &settings(), 0).unwrap()
}

#[test]
fn the_network_takes_only_paid_goods_of_mapped_locations() {
    let at = |id| ("/work/assignedLocation/location/id", json!(gid("Location", id)));
    let by = |method: &str| ("/work/deliveryMethod/methodType", json!(method));
    let unpaid = |status: &str| {
        vec![
            ("/displayFinancialStatus", json!(status)),
            ("/transactions/0/status", json!("PENDING")),
            ("/totalCapturableSet", money("24.7")),
        ]
    };
    for (changes, state) in [
        (unpaid("PARTIALLY_PAID"), State::Open),
        (unpaid("PENDING"), State::Unpaid),
        (vec![("/work/status", json!("ON_HOLD"))], State::Unpaid),
        (vec![("/fulfillmentOrders/nodes", json!([]))], State::Unpaid),
        (vec![("/test", json!(true))], State::Over),
        (vec![at("3")], State::Over),
        (vec![by("RETAIL")], State::Over),
        (vec![by("PICK_UP")], State::Wrong("its pickup location is not mapped to a site".into())),
        (
            vec![("/taxesIncluded", json!(true))],
            State::Wrong("its lines cost 2700 minor units, and the order 2970".into()),
        ),
    ] {
        assert_eq!(converted(&changes).0.state, state, "{changes:?}");
    }
    assert_eq!(converted(&unpaid("PARTIALLY_PAID")).0.paid, Paid::OnShipment);
    assert_eq!(converted(&[by("PICK_UP"), at("2")]).0.pickup_site, "store-1");
    let (placed, shop) = converted(&[("/work/lineItems/nodes/0/remainingQuantity", json!(2))]);
    let amount = &placed.goods[0].amount;
    assert_eq!((amount.full_minor, amount.paid_minor, amount.taxes[0].tax_minor), (2_200, 1_980, 180));
    assert_eq!((shop.has_own_lines, shop.details.unwrap().own_minor), (true, 990));
}

#[test]
fn a_flat_fee_among_the_taxes_stays_with_the_shop() {
    for rate in [json!(0.0), Value::Null] {
        let tax = |rate, amount| json!({ "title": "Tax", "rate": rate, "priceSet": money(amount) });
        let (placed, _) = converted(&[
            ("/lineItems/nodes/0/taxLines", json!([tax(json!(0.1), "2.7"), tax(rate, "0.28")])),
            ("/totalPriceSet", money("29.98")),
            ("/transactions/0/amountSet", money("24.98")),
        ]);
        let amount = &placed.goods[0].amount;
        assert_eq!((&placed.state, amount.paid_minor, amount.taxes.len()), (&State::Open, 2_970, 1));
    }
}

#[test]
fn a_refund_goes_to_gift_cards_first_under_a_stable_key() {
    let refund = |name, minor| updates::refund("order", &mugs(&[]), name, minor);
    let first = refund("r-1", 990).unwrap();
    assert_eq!([0, 1].map(|at| first["input"]["transactions"][at]["amount"].clone()), ["5.00", "4.90"]);
    assert_eq!(["r-1", "r-2"].map(|name| refund(name, 990).unwrap()["key"] == first["key"]), [true, false]);
    assert!(matches!(refund("r-1", 2_971), Err(ShopError::Refused(_))));
}

#[test]
fn moved_and_closed_units_are_told_from_removed_ones() {
    let elsewhere = |change: (&str, Value)| converted(&[change]).1.details.unwrap().elsewhere;
    assert_eq!(elsewhere(("/work/assignedLocation/location/id", json!(gid("Location", "3")))), ["mugs"]);
    assert_eq!(elsewhere(("/work/status", json!("CLOSED"))), ["mugs"]);
    assert!(elsewhere(("/lineItems/nodes/0/currentQuantity", json!(1))).is_empty());
}

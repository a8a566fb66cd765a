//! Tests of returns against their tables: till returns, returns of orders with their authorisations, counts, and the risk of merged customers.

use crate::CAPABILITIES;
use stockmesh_office_proto::v1::ListedReturnState::{Done, Expected, Expired, ToInspect, ToRefund};
use stockmesh_office_proto::v1::{GetReturnRiskRequest, ListedReturnState, ProposedReturnLine, ReturnSource};
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationLine};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CounterRefundPaid, ReturnInspected, ReturnReceived};
use stockmesh_types::{BusinessDate, Reason};

use super::authorisations::{changed, record};
use super::risk::assess;
use super::tables::{self, ReturnQuery};
use crate::orders::list::tests::{NOW_MS, Shop, mug, refused, today};

const LEEDS: &str = "node/leeds";

fn received(return_id: &str, order_id: &str, sale_id: &str) -> Fact {
    Fact::ReturnReceived(ReturnReceived {
        return_id: return_id.to_owned(),
        order_id: order_id.to_owned(),
        line: u32::from(!order_id.is_empty()),
        sale_id: sale_id.to_owned(),
        stock_key: mug(),
        quantity: 1,
        ..ReturnReceived::default()
    })
}

fn inspected(return_id: &str) -> Fact {
    Fact::ReturnInspected(ReturnInspected { return_id: return_id.to_owned(), quantity: 1, ..Default::default() })
}

fn refresh(shop: &mut Shop, today: BusinessDate) {
    shop.refresh();
    for order_id in tables::stale_orders(shop.connection(), today, 50).unwrap() {
        tables::refresh(shop.connection(), &order_id, today).unwrap();
    }
    assert!(tables::stale_orders(shop.connection(), today, 50).unwrap().is_empty());
}

fn list(shop: &Shop, query: ReturnQuery) -> Vec<String> {
    let page = tables::page(shop.connection(), &ReturnQuery { size: 10, ..query }).unwrap();
    page.rows.into_iter().map(|row| row.return_id).collect()
}

/// States that have returns, with their number.
fn counts(shop: &Shop, node: &str) -> Vec<(ListedReturnState, i64)> {
    let counts = tables::counts(shop.connection(), node).unwrap();
    counts.iter().filter(|count| count.returns != 0).map(|count| (count.state(), count.returns)).collect()
}

#[test]
fn the_lines_of_a_till_return_are_one_row_also_after_a_rebuild() {
    let mut shop = Shop::with(CAPABILITIES);
    let paid = CounterRefundPaid {
        return_ids: vec!["T/1".to_owned(), "T/2".to_owned()],
        amount_minor: 250,
        currency_code: "GBP".to_owned(),
        ..CounterRefundPaid::default()
    };
    for fact in
        [received("T/1", "", "S-1"), inspected("T/1"), received("T/2", "", "S-1"), Fact::CounterRefundPaid(paid)]
    {
        shop.tell(LEEDS, fact);
    }
    shop.now_ms += 1;
    // A later return without a receipt, whose number only looks like a further line.
    shop.tell(LEEDS, received("T/3", "", ""));
    assert_eq!(counts(&shop, ""), [(ToInspect, 2)]);
    shop.tell(LEEDS, inspected("T/2"));
    for _ in 0..2 {
        let row = tables::get(shop.connection(), "leeds/T/1").unwrap().unwrap();
        assert_eq!((row.number.as_str(), row.units, row.state(), row.source()), ("T", 2, Done, ReturnSource::TillSale));
        assert_eq!(row.refunded.map(|money| money.minor), Some(250));
        assert_eq!(list(&shop, ReturnQuery::default()), ["leeds/T/3", "leeds/T/1"]);
        assert_eq!(list(&shop, ReturnQuery { source: ReturnSource::NoReceipt, ..Default::default() }), ["leeds/T/3"]);
        assert_eq!((counts(&shop, "leeds"), counts(&shop, "york")), (vec![(ToInspect, 1), (Done, 1)], vec![]));
        shop.rebuild();
    }
}

#[test]
fn an_authorisation_waits_for_its_order_expires_and_still_takes_late_goods() {
    let mut shop = Shop::with(CAPABILITIES);
    let authorisation = ReturnAuthorisation {
        authorisation_id: "R-1".to_owned(),
        order_id: "A".to_owned(),
        lines: vec![ReturnAuthorisationLine { line: 1, quantity: 1, received: 0 }],
        valid_until: today().to_string(),
        ..ReturnAuthorisation::default()
    };
    let is_new = |shop: &Shop| !changed(shop.connection(), vec![authorisation.clone()]).unwrap().is_empty();
    assert!(!is_new(&shop));
    shop.place("A", "c-1", "GBP", 100);
    assert!(is_new(&shop));
    record(shop.connection(), &authorisation, today()).unwrap();
    assert!(!is_new(&shop));
    assert_eq!(counts(&shop, ""), [(Expected, 1)]);
    let tomorrow = today().plus_days(1);
    refresh(&mut shop, tomorrow);
    assert_eq!(counts(&shop, ""), [(Expired, 1)]);

    // York's feed is late: the goods are back before the desk hears that they left.
    shop.tell(LEEDS, received("r-9", "A", ""));
    shop.tell(LEEDS, inspected("r-9"));
    refresh(&mut shop, tomorrow);
    shop.ship("A", "york");
    for _ in 0..2 {
        refresh(&mut shop, tomorrow);
        assert_eq!((counts(&shop, ""), counts(&shop, "leeds")), (vec![(ToRefund, 1)], vec![(ToRefund, 1)]));
        assert_eq!(list(&shop, ReturnQuery { customer: "c-1".to_owned(), ..Default::default() }), ["R-1"]);
        assert!(list(&shop, ReturnQuery { customer: "c-2".to_owned(), ..Default::default() }).is_empty());
        shop.rebuild();
    }
}

#[test]
fn a_proposed_return_is_scored_with_the_orders_of_merged_customers() {
    let mut shop = Shop::with(CAPABILITIES);
    for (order_id, customer) in [("A", "c-1"), ("B", "c-2"), ("C", "c-1")] {
        shop.place(order_id, customer, "GBP", 80_000);
        shop.ship(order_id, "leeds");
    }
    shop.tell(LEEDS, received("r-1", "A", ""));
    shop.tell(LEEDS, received("r-2", "B", ""));
    let risk = |customer_id: &str, order_id: &str, proposed: usize| {
        let lines = vec![ProposedReturnLine { line: 1, quantity: 1 }; proposed];
        let request =
            GetReturnRiskRequest { customer_id: customer_id.to_owned(), order_id: order_id.to_owned(), lines };
        assess(shop.connection(), &request, today(), NOW_MS).map(|risk| (risk.orders, risk.score))
    };
    assert_eq!(risk("", "C", 1).unwrap(), (2, 10));
    shop.connection().execute_batch("INSERT INTO customer_alias (alias, reference) VALUES ('c-2', 'c-1')").unwrap();
    assert_eq!([risk("c-2", "", 0).unwrap(), risk("", "C", 1).unwrap()], [(3, 10), (3, 60)]);
    assert_eq!(refused(risk("", "", 0)), (Reason::MissingField, "customer_id".to_owned()));
    assert_eq!(refused(risk("c-1", "", 1)), (Reason::MissingField, "order_id".to_owned()));
    assert_eq!(refused(risk("c-1", "C", 0)), (Reason::InvalidValue, "customer_id".to_owned()));
    assert_eq!(refused(risk("", "Z", 0)), (Reason::UnknownOrder, "order_id".to_owned()));
}

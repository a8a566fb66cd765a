//! Tests the ledger on its tables.

use kit::testing::History;
use stockmesh_proto::desk::v1::{ClosedSale, PromotionUse, SettleBudgetsRequest};

use super::*;

/// A budget of 10.00, one use for each customer, and the single-use code `ONCE`.
fn ledger() -> History {
    let rows = "INSERT INTO promotion (promotion_id, name, stage, from_ms, until_ms, created_ms, budget_minor, \
                uses_per_customer, request_id, approval, body) VALUES ('p', '', 0, 0, 0, 0, 1000, 1, '', '', x''); \
                INSERT INTO promotion_code (code, promotion_id, batch, uses) VALUES ('ONCE', 'p', 1, 1);";
    History::of(crate::CAPABILITIES, rows)
}

fn claim(code: &str, customer_id: &str, amount_minor: i64) -> [Claim; 1] {
    [Claim { promotion_id: "p".into(), code: code.into(), customer_id: customer_id.into(), amount_minor }]
}

fn report(connection: &Connection, uses: Vec<PromotionUse>) {
    let closed = vec![ClosedSale { sale_id: "t-1".into(), uses }];
    let request = SettleBudgetsRequest { node: "leeds".into(), closed, ..Default::default() };
    sites::settle(connection, &request, &Default::default(), 0).unwrap();
}

#[test]
fn an_order_counts_once_against_each_limit_until_it_is_released() {
    let file = ledger();
    let connection = &file.open();
    for (order_id, claims, refusal) in [
        ("A", claim("ONCE", "ann", 900), None),
        ("A", claim("ONCE", "ann", 600), None),
        ("B", claim("ONCE", "bob", 100), Some(Refusal::CodeUsed)),
        ("B", claim("WITHDRAWN", "bob", 100), Some(Refusal::CodeUsed)),
        ("B", claim("", "ann", 100), Some(Refusal::CustomerLimit)),
        ("B", claim("", "", 100), Some(Refusal::NeedsCustomer)),
        ("B", claim("", "bob", 401), Some(Refusal::Budget)),
        ("B", claim("", "bob", 400), None),
    ] {
        assert_eq!(reserve(connection, order_id, &claims, 0).unwrap().pop().map(|one| one.1), refusal, "{claims:?}");
    }
    let totals = || {
        let status = status(connection, "p").unwrap();
        (status.spent_minor, status.reserved_minor, code_uses(connection, &["UNUSED", "ONCE"]).unwrap()[1])
    };
    (0..2).for_each(|_| commit(connection, "A", &claim("ONCE", "ann", 600)).unwrap());
    reserve(connection, "A", &[], 0).unwrap();
    assert_eq!(totals(), (600, 400, 1));
    (0..2).for_each(|_| release(connection, "A").unwrap());
    assert_eq!(totals(), (0, 400, 0));
}

#[test]
fn late_messages_of_a_voided_sale_take_no_use() {
    let file = ledger();
    let connection = &file.open();
    let once = PromotionUse { promotion_id: "p".into(), code: "ONCE".into(), customer_id: "ann".into() };
    report(connection, vec![once.clone()]);
    assert_eq!(code_uses(connection, &["UNUSED", "ONCE"]).unwrap()[1], 1, "a restored desk learns of the use");
    report(connection, Vec::new());
    report(connection, vec![once.clone()]);
    let outcomes = ["t-1", "t-2"].map(|sale_id| sites::reserve_use(connection, "leeds", sale_id, &once).unwrap());
    assert_eq!(outcomes, [OfferOutcome::UsedUp, OfferOutcome::Applied]);
}

#[test]
fn only_a_restored_desk_waits_for_its_sites() {
    let file = ledger();
    let connection = &file.open();
    let gives_after_start = |now_ms| {
        tables::pause_if_restored(connection, now_ms).unwrap();
        check(connection, "", &claim("", "ann", 1), now_ms).unwrap().is_empty()
    };
    assert!(gives_after_start(0));
    report(connection, Vec::new());
    assert!(gives_after_start(0));
    kit::standby::name_anew(connection).unwrap();
    assert_eq!([0, tables::PAUSE_MS].map(gives_after_start), [false, true]);
}

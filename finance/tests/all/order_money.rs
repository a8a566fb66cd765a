//! Tests the checks of a close that compare the books with the desk's report of orders' money.

use crate::common;

use common::keeper::Keeper;
use common::*;
use stockmesh_finance::store::FILE_NAME;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::practice;
use stockmesh_proto::common::v1::PaymentTerms::Prepaid;
use stockmesh_proto::feed::v1::PaymentMove::{Captured, CardsTotalled, Followed, Refunded};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CashMoved, CashReason, PaymentMove, PaymentMoved, PaymentTender, VoucherLine, VoucherLineKind, VoucherTender,
};

const DAY: &str = "2026-01-12";

fn told(n: u64, what: PaymentMove, total_minor: i64) -> PaymentMoved {
    PaymentMoved {
        move_id: request_id(9_000 + n),
        order_id: "O1".into(),
        payment_id: format!("p-{n}"),
        r#move: what.into(),
        currency_code: "GBP".into(),
        total_minor,
        ..PaymentMoved::default()
    }
}

fn tell(keeper: &mut Keeper, moved: PaymentMoved) {
    keeper.send("desk/main", Fact::PaymentMoved(moved), DAY);
}

/// The four checks' faults.
fn faults(keeper: &Keeper) -> Vec<String> {
    let checks = ["PROVIDER_CLEARING", "REFUNDS_PAYABLE", "GIFT_CARDS", "CASH"];
    let failing = keeper.failing("uk", "2026-01").into_iter().filter(|(item, _)| checks.contains(&item.as_str()));
    failing.map(|(item, details)| format!("{item} {}", details.join("; "))).collect()
}

#[test]
fn the_close_compares_the_books_with_cards_drawers_providers_and_order_pages() {
    let dir = tempfile::tempdir().unwrap();
    // An earlier release posted a cancelled order of 54.00, of which a card paid 10.00.
    let mut keeper = Keeper::new(dir.path(), Settings { practice: practice::DESK_BELIEVED - 1, ..Settings::default() });
    keeper.send("coordinator/1", registered("st-1", "uk"), DAY);
    let sold = card_line(VoucherLineKind::GiftCardSold, "", 4_500);
    keeper.hand("ann", recorded_voucher("G1", "", vec![VoucherLine { tender: VoucherTender::Opening.into(), ..sold }]));
    keeper.send("coordinator/1", ordered("O1", Prepaid, &[("A", 2, price(5_400, 0, 0, &[]))]), DAY);
    keeper.send("coordinator/1", cancelled("O1", 1, 2), DAY);
    tell(&mut keeper, told(0, Followed, 0));
    let card =
        PaymentMoved { tender: PaymentTender::Card.into(), provider: "stripe".into(), ..told(1, Captured, 1_000) };
    tell(&mut keeper, card);
    let unpaid =
        "REFUNDS_PAYABLE order O1: the books have 54.00, its page owes the customer 10.00; the difference: 44.00 GBP";
    assert_eq!(faults(&keeper), [unpaid]);

    let mut keeper = keeper.restart(Settings::default());
    tell(&mut keeper, PaymentMoved { restated: true, ..told(2, Followed, 0) });
    assert_eq!(faults(&keeper), [""; 0]);

    let of_cards =
        |moved| PaymentMoved { tender: PaymentTender::GiftCard.into(), gift_card_program: "Main".into(), ..moved };
    tell(&mut keeper, of_cards(told(3, CardsTotalled, 4_400)));
    tell(&mut keeper, of_cards(told(4, Captured, 2_700)));
    let cash = PaymentMoved { tender: PaymentTender::Cash.into(), site: "st-1".into(), ..told(5, Captured, 600) };
    tell(&mut keeper, PaymentMoved { for_drawer: true, ..cash });
    assert_eq!(
        faults(&keeper),
        [
            "GIFT_CARDS program Main: the books have 18.00, its cards 17.00; the difference: 1.00 GBP",
            "CASH payment p-5 at st-1: the books have 6.00, the site expects 0.00; the difference: 6.00 GBP",
        ]
    );
    tell(&mut keeper, of_cards(told(6, CardsTotalled, 1_800)));
    let expected = CashMoved {
        movement_id: "M1".into(),
        amount_minor: 600,
        currency_code: "GBP".into(),
        reason: CashReason::Safe.into(),
        payment_id: "p-5".into(),
        ..CashMoved::default()
    };
    keeper.send("node/st-1", Fact::CashMoved(expected), DAY);
    assert_eq!(faults(&keeper), [""; 0]);
    let (status, said) = process::offline(&["verify", "--data-dir", dir.path().to_str().unwrap()]);
    assert_eq!(status, Some(0), "{said}");

    let file = rusqlite::Connection::open(dir.path().join(FILE_NAME)).unwrap();
    let damage =
        "UPDATE office SET state = json_set(state, '$.payments[0].captured_minor', 900) WHERE id = 'order-payments:O1'";
    assert_eq!(file.execute(damage, []).unwrap(), 1);
    let transit = "PROVIDER_CLEARING order O1: the books have 10.00, its payments and payouts leave 9.00; the difference: 1.00 GBP";
    assert_eq!(faults(&keeper), [transit]);
    keeper.end();
}

#[test]
fn a_refund_at_the_provider_keeps_the_checks_of_tax_and_refunds_right() {
    let dir = tempfile::tempdir().unwrap();
    let mut keeper = Keeper::new(dir.path(), Settings::default());
    keeper.send("coordinator/1", registered("st-1", "uk"), DAY);
    keeper.send("node/st-1", received("R1", "A", 2, 200), DAY);
    keeper.send("coordinator/1", ordered("O1", Prepaid, &[("A", 2, vat_price(2_000, 0, 0))]), DAY);
    keeper.send("node/st-1", shipped("S1", "O1", &[(1, "A", 2)]), DAY);
    tell(&mut keeper, told(0, Followed, 0));
    let card = |moved| PaymentMoved { tender: PaymentTender::Card.into(), payment_id: "p-1".into(), ..moved };
    tell(&mut keeper, card(told(1, Captured, 2_400)));
    let before = keeper.failing("uk", "2026-01").len();
    let state = |keeper: &Keeper| {
        let vat = keeper.reader().balance_of("uk", "Liabilities:TaxPayable").unwrap();
        (vat["GBP"], keeper.failing("uk", "2026-01").len())
    };
    tell(&mut keeper, PaymentMoved { at_provider: true, ..card(told(2, Refunded, 1_200)) });
    assert_eq!(state(&keeper), (-200, before));
    keeper.send("node/st-1", returned_order("T1", "O1", 1, "A", 1), DAY);
    assert_eq!(state(&keeper), (-200, before));
    keeper.end();
}

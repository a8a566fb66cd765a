//! Tests that the books follow the desk's report of an order's money, whatever the order's terms say and in any order of arrival.

use std::collections::BTreeMap;

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{OfficeRecord, card_balances_key};
use stockmesh_finance_core::settings::{ProgramTerms, practice};
use stockmesh_finance_core::taxes::TaxKind;
use stockmesh_proto::common::v1::PaymentTerms::{self, OnAccount, OnShipment, Prepaid};
use stockmesh_proto::common::v1::{HoldReason, OrderHold, TaxRegime, Tender};
use stockmesh_proto::feed::v1::PaymentMove::{Captured, CardsTotalled, Followed, Refunded};
use stockmesh_proto::feed::v1::VoucherLineKind::{GiftCardExpired, GiftCardRedeemed, GiftCardSold};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CashMoved, CashReason, DrawerCounted, OrderHeld, PaymentMove, PaymentMoved, PaymentTender, VoucherLine,
    VoucherRecorded, VoucherTender,
};
use stockmesh_types::Currency;

const DESK: &str = "desk/main";
const DEBT: &str = "Assets:PspClearing";
const REFUNDS: &str = "Liabilities:RefundsPayable";
const CARDS: &str = "Liabilities:GiftCards:Main";

/// Movement number `n` of order O1. `total_minor`: the payment's total after it.
fn told(n: u64, tender: PaymentTender, what: PaymentMove, total_minor: i64) -> PaymentMoved {
    PaymentMoved {
        move_id: request_id(9_000 + n),
        order_id: "O1".into(),
        payment_id: if what == Followed { String::new() } else { format!("p-{}", tender as i32) },
        tender: tender.into(),
        r#move: what.into(),
        provider: if tender == PaymentTender::Card { "stripe".into() } else { String::new() },
        site: if tender == PaymentTender::Cash { "st-1".into() } else { String::new() },
        currency_code: "GBP".into(),
        total_minor,
        ..PaymentMoved::default()
    }
}

fn followed() -> PaymentMoved {
    told(0, PaymentTender::Unspecified, Followed, 0)
}

fn by_card(n: u64, what: PaymentMove, total_minor: i64) -> PaymentMoved {
    PaymentMoved { gift_card_program: "Main".into(), ..told(n, PaymentTender::GiftCard, what, total_minor) }
}

fn again(n: u64, moved: PaymentMoved) -> PaymentMoved {
    PaymentMoved { move_id: request_id(9_000 + n), restated: true, ..moved }
}

fn tell(ledger: &mut Ledger, moved: PaymentMoved) -> Vec<String> {
    ledger.send(DESK, Fact::PaymentMoved(moved))
}

/// Two units for 27.00 each.
fn order(terms: PaymentTerms) -> Fact {
    ordered("O1", terms, &[("A", 2, price(5_400, 0, 0, &[]))])
}

/// Books with stock, and a gift card of 45.00 that `entity` owes.
fn books(practice: u32, entity: &str) -> (Ledger, Desk) {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.books.keep_by(Settings { practice, ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-2", received("R2", "A", 10, 1_000));
    let sold = VoucherLine { tender: VoucherTender::Opening.into(), ..card_line(GiftCardSold, "", 4_500) };
    let opening = VoucherRecorded { entity: entity.into(), ..voucher("G1", "", vec![sold]) };
    desk.take(&mut ledger, "ann", Document::VoucherRecorded(opening));
    (ledger, desk)
}

fn on(balances: &BTreeMap<String, i64>, entity: &str, account: &str) -> i64 {
    balances.get(&format!("{entity} {account} GBP")).copied().unwrap_or(0)
}

/// Debt, refunds payable and gift cards of `uk`.
fn open(ledger: &mut Ledger) -> [i64; 3] {
    let balances = ledger.balances();
    [DEBT, REFUNDS, CARDS].map(|account| on(&balances, "uk", account))
}

/// Balances after the facts of these feeds, which must be the same in every interleaving.
fn in_any_order(feeds: &[(&str, Vec<Fact>)]) -> BTreeMap<String, i64> {
    let mut orders: Vec<Vec<usize>> = vec![Vec::new()];
    for _ in feeds.iter().flat_map(|(_, facts)| facts) {
        let longer =
            orders.iter().flat_map(|order| (0..feeds.len()).map(move |feed| [order.as_slice(), &[feed]].concat()));
        let fits = |order: &Vec<usize>| {
            (0..feeds.len()).all(|feed| order.iter().filter(|one| **one == feed).count() <= feeds[feed].1.len())
        };
        orders = longer.filter(fits).collect();
    }
    let mut ends = orders.iter().map(|order| {
        let (mut ledger, _) = books(practice::PRESENT, "uk");
        let mut left: Vec<_> = feeds.iter().map(|(_, facts)| facts.iter()).collect();
        for feed in order {
            ledger.send(feeds[*feed].0, left[*feed].next().unwrap().clone());
        }
        assert_eq!(ledger.reasons(), Vec::<String>::new(), "{order:?}");
        (ledger.balances(), order)
    });
    let (first, _) = ends.next().unwrap();
    ends.for_each(|(other, order)| assert_eq!(other, first, "{order:?}"));
    first
}

fn from_desk(moves: &[PaymentMoved]) -> (&'static str, Vec<Fact>) {
    (DESK, [followed()].iter().chain(moves).cloned().map(Fact::PaymentMoved).collect())
}

#[test]
fn a_cancelled_order_owes_only_what_was_paid() {
    for (paid_minor, units, debt_minor, owed_minor) in
        [(0, 2, 0, 0), (0, 1, 0, 0), (3_000, 1, 0, 300), (5_400, 2, 0, 5_400)]
    {
        let balances = in_any_order(&[
            ("coordinator/1", vec![order(Prepaid), cancelled("O1", 1, units)]),
            from_desk(&[told(1, PaymentTender::Card, Captured, paid_minor)]),
        ]);
        let amounts = [DEBT, REFUNDS, "Assets:PaymentsInTransit"].map(|account| on(&balances, "uk", account));
        assert_eq!(amounts, [debt_minor, -owed_minor, paid_minor], "{paid_minor} paid, {units} cancelled");
    }
}

#[test]
fn unpaid_goods_that_another_entity_shipped_come_back_and_nothing_is_owed() {
    for terms in [Prepaid, OnShipment] {
        let balances = in_any_order(&[
            ("coordinator/1", vec![order(terms)]),
            ("node/dc-2", vec![shipped("S1", "O1", &[(1, "A", 2)]), returned_order("T1", "O1", 1, "A", 2)]),
            from_desk(&[]),
        ]);
        for entity in ["uk", "ie"] {
            assert_eq!([DEBT, REFUNDS].map(|account| on(&balances, entity, account)), [0, 0], "{terms:?} {entity}");
        }
    }
}

#[test]
fn money_that_is_paid_ahead_of_a_shipment_is_no_refund_until_the_goods_are_cancelled() {
    let (mut ledger, _) = books(practice::PRESENT, "uk");
    ledger.send("coordinator/1", order(OnShipment));
    tell(&mut ledger, followed());
    tell(&mut ledger, told(1, PaymentTender::Cash, Captured, 5_400));
    assert_eq!(open(&mut ledger), [-5_400, 0, -4_500]);
    expect(
        ledger.send("coordinator/1", cancelled("O1", 1, 1)),
        "payment.set-off/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable -2700
         Assets:PspClearing 2700",
    );
}

#[test]
fn a_refund_on_account_is_owed_once_a_store_has_taken_the_invoice() {
    let balances = in_any_order(&[
        ("coordinator/1", vec![order(OnAccount)]),
        ("node/dc-1", vec![shipped("S1", "O1", &[(1, "A", 2)]), returned_order("T1", "O1", 1, "A", 1)]),
        from_desk(&[told(1, PaymentTender::Cash, Captured, 5_400)]),
    ]);
    assert_eq!(["Assets:AccountsReceivable", REFUNDS].map(|account| on(&balances, "uk", account)), [0, -2_700]);
}

#[test]
fn a_gift_card_pays_and_takes_its_refund() {
    let facts =
        |moves: &[PaymentMoved]| [("coordinator/1", vec![order(Prepaid), cancelled("O1", 1, 2)]), from_desk(moves)];
    let amounts = |balances| [DEBT, REFUNDS, CARDS].map(|account| on(&balances, "uk", account));
    assert_eq!(amounts(in_any_order(&facts(&[by_card(1, Captured, 2_700)]))), [0, -2_700, -1_800]);
    let both = [by_card(1, Captured, 2_700), by_card(2, Refunded, 2_700)];
    assert_eq!(amounts(in_any_order(&facts(&both))), [0, 0, -4_500]);
    // Another system's card waits for its voucher, and its refund is owed all the same.
    let foreign = [told(1, PaymentTender::GiftCard, Captured, 2_700)];
    assert_eq!(amounts(in_any_order(&facts(&foreign))), [2_700, -2_700, -4_500]);
}

/// A tenth of the 45.00 is never asked for: 27.00 are two thirds of the other 40.50, and earn 30.00.
#[test]
fn the_entity_that_owes_a_card_pays_the_seller_and_earns_the_breakage() {
    let (mut ledger, _) = books(practice::PRESENT, "ie");
    let programs = [("Main".to_owned(), ProgramTerms { breakage_ppm: 100_000 })].into();
    ledger.books.keep_by(Settings { programs, ..Settings::default() });
    ledger.send("coordinator/1", order(Prepaid));
    tell(&mut ledger, followed());
    expect(
        tell(&mut ledger, by_card(1, Captured, 2_700)),
        "gift-card.breakage/1 ie 2026-01-07/2026-01-07
         Liabilities:GiftCards:Main 300
         Income:Breakage:Main -300
         payment.captured/1 ie 2026-01-07/2026-01-07
         Liabilities:GiftCards:Main 2700
         Assets:Intercompany:Uk -2700
         payment.captured/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 2700
         Assets:PspClearing -2700
         order.unpaid-reversed/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 2700
         Liabilities:CustomerDeposits -2700",
    );
    tell(&mut ledger, PaymentMoved { gift_card_program: "Other".into(), ..by_card(2, Captured, 2_800) });
    assert_eq!(ledger.reasons(), ["UNKNOWN_GIFT_CARD whole"]);
}

#[test]
fn a_card_that_was_written_off_still_pays() {
    let (mut ledger, mut desk) = books(practice::PRESENT, "uk");
    desk.take(&mut ledger, "ann", recorded_voucher("G2", "", vec![card_line(GiftCardExpired, "", 4_500)]));
    ledger.send("coordinator/1", order(Prepaid));
    tell(&mut ledger, followed());
    tell(&mut ledger, by_card(1, Captured, 2_700));
    assert_eq!((open(&mut ledger), on(&ledger.balances(), "uk", "Income:Breakage:Main")), ([0, 0, 0], -1_800));
}

#[test]
fn the_total_of_the_cards_counts_each_payment_once() {
    let (mut ledger, _) = books(practice::PRESENT, "uk");
    // The payment waits for its order, and the total has it already.
    tell(&mut ledger, followed());
    tell(&mut ledger, by_card(1, Captured, 2_700));
    tell(&mut ledger, PaymentMoved { order_id: String::new(), ..by_card(2, CardsTotalled, 1_800) });
    ledger.send("coordinator/1", order(Prepaid));
    tell(&mut ledger, by_card(3, Refunded, 500));
    let known = &ledger.books.records().office[&card_balances_key("Main", Currency::new("GBP").unwrap())];
    assert!(matches!(known, OfficeRecord::CardBalances(cards) if cards.total_minor == 2_300), "{known:?}");
    assert_eq!(open(&mut ledger)[2], -2_300);
}

/// A count of 116.00 in a drawer that began with 80.00.
fn counted(paid_in_minor: i64) -> Fact {
    Fact::DrawerCounted(DrawerCounted {
        count_id: "N1".into(),
        drawer: "till-1".into(),
        currency_code: "GBP".into(),
        float_minor: 8_000,
        paid_in_minor,
        counted_minor: 11_600,
        ..DrawerCounted::default()
    })
}

fn cash_and_gain(balances: &BTreeMap<String, i64>) -> [i64; 2] {
    ["Assets:CashClearing:St-1", "Expenses:TillDifferences:St-1"].map(|account| on(balances, "uk", account))
}

#[test]
fn cash_for_an_order_is_booked_once() {
    let expected = CashMoved {
        movement_id: "M1".into(),
        drawer: "till-1".into(),
        amount_minor: 3_600,
        currency_code: "GBP".into(),
        reason: CashReason::Safe.into(),
        payment_id: "p-3".into(),
        ..CashMoved::default()
    };
    let balances = in_any_order(&[
        ("coordinator/1", vec![order(Prepaid)]),
        ("node/st-1", vec![Fact::CashMoved(expected), counted(3_600)]),
        from_desk(&[PaymentMoved { for_drawer: true, ..told(1, PaymentTender::Cash, Captured, 3_600) }]),
    ]);
    assert_eq!(cash_and_gain(&balances), [3_600, 0]);
}

/// Books that practice 11 kept up to these facts.
fn upgraded(facts: &[(&str, Vec<Fact>)], vouchers: Vec<VoucherLine>) -> Ledger {
    let (mut ledger, mut desk) = books(practice::DESK_BELIEVED - 1, "uk");
    for (participant, facts) in facts {
        facts.iter().for_each(|fact| drop(ledger.send(participant, fact.clone())));
    }
    if !vouchers.is_empty() {
        desk.take(&mut ledger, "ann", recorded_voucher("G2", "", vouchers));
    }
    ledger.books.keep_by(Settings::default());
    ledger
}

fn last_description(ledger: &mut Ledger) -> String {
    ledger.books.records().entries.last().unwrap().description.clone()
}

#[test]
fn earlier_books_are_corrected_for_an_order_that_was_never_paid() {
    let mut ledger =
        upgraded(&[("coordinator/1", vec![order(Prepaid), cancelled("O1", 1, 2)]), from_desk(&[])], Vec::new());
    assert_eq!(open(&mut ledger), [5_400, -5_400, -4_500]);
    expect(
        tell(&mut ledger, again(1, followed())),
        "books.payment-corrected/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 5400
         Assets:PspClearing -5400",
    );
    assert_eq!(last_description(&mut ledger), "Corrected by the present rules: order O1 was not paid as its terms say");
}

#[test]
fn earlier_books_are_corrected_for_a_gift_card_unless_a_voucher_booked_it() {
    let paid = by_card(1, Captured, 2_700);
    let facts = [("coordinator/1", vec![order(Prepaid)]), from_desk(std::slice::from_ref(&paid))];
    let mut ledger = upgraded(&facts, Vec::new());
    assert_eq!(open(&mut ledger), [5_400, 0, -4_500]);
    // A restored desk sends the movement again, and restates it twice.
    for moved in [paid.clone(), again(2, paid.clone()), again(3, paid.clone())] {
        tell(&mut ledger, moved);
    }
    assert_eq!((open(&mut ledger), ledger.reasons()), ([0, 0, -1_800], Vec::new()));
    let entries = &ledger.books.records().entries;
    assert!(
        entries
            .iter()
            .any(|entry| entry.description == "Corrected by the present rules: order O1 was paid by a gift card")
    );

    let mut ledger = upgraded(&facts, vec![card_line(GiftCardRedeemed, "O1", 2_700)]);
    tell(&mut ledger, again(2, paid));
    assert_eq!(open(&mut ledger), [0, 0, -1_800]);
}

#[test]
fn earlier_books_are_corrected_for_cash_that_a_count_booked_again() {
    let paid = told(1, PaymentTender::Cash, Captured, 3_600);
    for (counts, before) in [(vec![counted(0)], [7_200, -3_600]), (Vec::new(), [3_600, 0])] {
        let facts =
            [("coordinator/1", vec![order(Prepaid)]), from_desk(std::slice::from_ref(&paid)), ("node/st-1", counts)];
        let mut ledger = upgraded(&facts, Vec::new());
        assert_eq!(cash_and_gain(&ledger.balances()), before);
        tell(&mut ledger, again(2, paid.clone()));
        assert_eq!(cash_and_gain(&ledger.balances()), [3_600, 0]);
    }
}

#[test]
fn only_the_paid_part_of_a_waiting_order_is_a_deposit_and_bears_vat() {
    let taxed = || ordered("O1", Prepaid, &[("A", 2, vat_price(5_000, 0, 0))]);
    for (paid_minor, units_shipped, deposit_minor, vat_minor) in [
        (0, 0, 0, 0),
        (1_200, 0, 1_200, 200),
        (6_000, 0, 6_000, 1_000),
        (0, 1, 0, 500),
        (4_200, 1, 1_200, 700),
        (0, 2, 0, 1_000),
    ] {
        for node in ["node/dc-1", "node/dc-2"] {
            let parcels = (units_shipped > 0).then(|| shipped("S1", "O1", &[(1, "A", units_shipped)]));
            let balances = in_any_order(&[
                ("coordinator/1", vec![taxed()]),
                (node, Vec::from_iter(parcels)),
                from_desk(&[told(1, PaymentTender::Card, Captured, paid_minor)]),
            ]);
            let owed = |account| -on(&balances, "uk", account) - on(&balances, "ie", account);
            assert_eq!(
                [
                    owed("Liabilities:CustomerDeposits"),
                    owed("Liabilities:OutputVat:GB") + owed("Liabilities:TaxPayable:GB")
                ],
                [deposit_minor, vat_minor],
                "{paid_minor} paid, {units_shipped} shipped: {balances:?}"
            );
        }
    }
}

#[test]
fn a_voucher_can_pay_an_order_that_is_not_known_as_paid_yet() {
    let (mut ledger, mut desk) = books(practice::PRESENT, "uk");
    ledger.send("coordinator/1", order(Prepaid));
    tell(&mut ledger, followed());
    desk.take(&mut ledger, "ann", recorded_voucher("G2", "", vec![card_line(GiftCardRedeemed, "O1", 2_700)]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
    assert_eq!(open(&mut ledger), [2_700, 0, -1_800]);
}

/// Base and VAT that are declared on prepayments, by rate.
fn prepayments(ledger: &mut Ledger) -> Vec<(u32, i64, i64)> {
    let taxes = ledger.books.records().taxes.iter().filter(|(key, _)| key.kind == TaxKind::Prepayments);
    let rows = taxes.map(|(key, sums)| (key.rate_ppm, sums.base_minor, sums.tax_minor));
    rows.filter(|(_, base, tax)| (*base, *tax) != (0, 0)).collect()
}

/// A mug for 12.00 with VAT, and a zero-rated book for 8.00.
fn mug_and_book(terms: PaymentTerms) -> Fact {
    let book = price(800, 0, 0, &[("GB", TaxRegime::Vat, 0)]);
    ordered("O1", terms, &[("A", 1, vat_price(1_000, 0, 0)), ("A", 1, book)])
}

#[test]
fn the_tax_point_is_the_payment_at_any_rate_and_on_any_terms() {
    for terms in [Prepaid, OnShipment] {
        let (mut ledger, _) = books(practice::PRESENT, "uk");
        ledger.send("coordinator/1", mug_and_book(terms));
        assert_eq!(prepayments(&mut ledger).len(), if terms == Prepaid { 2 } else { 0 });
        tell(&mut ledger, followed());
        tell(&mut ledger, told(1, PaymentTender::Waived, Captured, 1_000));
        assert_eq!(prepayments(&mut ledger), [], "a waiver pays nothing");
        tell(&mut ledger, told(2, PaymentTender::Card, Captured, 1_000));
        assert_eq!(prepayments(&mut ledger), [(0, 400, 0), (200_000, 500, 100)], "{terms:?}");
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1), (2, "A", 1)]));
        assert_eq!((prepayments(&mut ledger), ledger.reasons()), (Vec::new(), Vec::new()));
    }
}

#[test]
fn only_added_goods_are_unpaid_and_their_cancellation_owes_nothing() {
    let (mut ledger, _) = books(practice::PRESENT, "uk");
    ledger.send("coordinator/1", mug_and_book(Prepaid));
    let before = (ledger.balances(), prepayments(&mut ledger));
    let Fact::OrderPlaced(mut added) = ordered("O1", Prepaid, &[("A", 1, vat_price(500, 0, 0))]) else {
        unreachable!()
    };
    (added.adds, added.order.as_mut().unwrap().lines[0].line) = (true, 3);
    ledger.send("coordinator/1", Fact::OrderPlaced(added));
    let hold = Some(OrderHold { reason: HoldReason::Payment.into(), ..OrderHold::default() });
    ledger.send("coordinator/1", Fact::OrderHeld(OrderHeld { order_id: "O1".into(), hold }));
    assert_eq!(open(&mut ledger)[..2], [2_000, 0]);
    ledger.send("coordinator/1", cancelled("O1", 3, 1));
    assert_eq!((ledger.balances(), prepayments(&mut ledger)), before);
}

/// All is waived. The goods come back before their price is lowered, and a till refunds them.
#[test]
fn the_rest_of_a_waiver_is_written_off() {
    let (mut ledger, _) = books(practice::PRESENT, "uk");
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, price(5_400, 0, 0, &[]))]));
    tell(&mut ledger, followed());
    tell(&mut ledger, told(1, PaymentTender::Waived, Captured, 5_400));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
    assert_eq!(on(&ledger.balances(), "uk", "Expenses:CreditLoss"), 0, "the refund may still be set off");
    ledger.send("node/st-1", paid_offline("F1", "O1", 5_400, Tender::Cash));
    assert_eq!((&open(&mut ledger)[..2], on(&ledger.balances(), "uk", "Expenses:CreditLoss")), (&[0, 0][..], 5_400));
}

#[test]
fn a_refund_at_the_provider_lowers_sales_and_vat_at_once_and_only_once() {
    let card = |n, what, minor| told(n, PaymentTender::Card, what, minor);
    let refunded = PaymentMoved { at_provider: true, ..card(2, Refunded, 1_200) };
    let zero_rated = price(2_400, 0, 0, &[("GB", TaxRegime::Vat, 0)]);
    let order = |terms| ordered("O1", terms, &[("A", 2, vat_price(2_000, 0, 0)), ("A", 1, zero_rated.clone())]);
    let parcel = shipped("S1", "O1", &[(1, "A", 2), (2, "A", 1)]);
    let grant = committed("F1", "O1", 1, 1, (1_000, 200), false);
    let (mut ledger, _) = books(practice::PRESENT, "uk");
    ledger.send("coordinator/1", order(Prepaid));
    ledger.send("node/dc-1", parcel.clone());
    tell(&mut ledger, followed());
    tell(&mut ledger, card(1, Captured, 4_800));
    expect(
        tell(&mut ledger, refunded.clone())[3..8].to_vec(),
        "refund.unassigned/1 uk 2026-01-07/2026-01-07
         Income:SalesAllowances:Web 500
         Liabilities:TaxPayable:GB 100
         Assets:PspClearing -600
         Income:SalesAllowances:Web 600",
    );
    expect(
        ledger.send("coordinator/1", grant.clone())[4..8].to_vec(),
        "refund.unassigned-reversed/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 600
         Income:SalesAllowances:Web -500
         Liabilities:TaxPayable:GB -100",
    );
    let back = returned_order("T1", "O1", 1, "A", 1);
    for terms in [Prepaid, OnShipment] {
        for (grants, returns, vat_minor) in [(None, None, -300), (Some(&grant), None, -200), (None, Some(&back), -200)]
        {
            let balances = in_any_order(&[
                ("coordinator/1", [order(terms)].into_iter().chain(grants.cloned()).collect()),
                ("node/dc-1", [&parcel].into_iter().chain(returns).cloned().collect()),
                from_desk(&[card(1, Captured, 4_800), refunded.clone()]),
            ]);
            let found = [DEBT, REFUNDS, "Liabilities:TaxPayable:GB"].map(|account| on(&balances, "uk", account));
            assert_eq!(found, [0, 0, vat_minor], "{terms:?} {balances:?}");
        }
    }
}

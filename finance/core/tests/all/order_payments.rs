//! Tests payments of orders, as a desk reports them, and the payouts that contain them. Amounts are worked out by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::records::{OfficeRecord, OrderPayments, order_key, order_payments_key, payout_key};
use stockmesh_finance_core::{Books, Settings};
use stockmesh_proto::common::v1::PaymentTerms::{OnAccount, Prepaid};
use stockmesh_proto::feed::v1::PaymentMove::{Captured, Disputed, Fee, Followed, Refunded, Returned};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    PaymentMove, PaymentMoved, PaymentTender, PayoutLine, PayoutLineKind, PayoutReceived, RefundCommitted,
    VoucherLineKind,
};
use stockmesh_types::OrderAccount;

/// Movements of one payment by card, `pi_1` at the provider, each with an id of its own.
struct Paid {
    order: &'static str,
    tender: PaymentTender,
    site: &'static str,
    told: u32,
}

impl Paid {
    fn card(order: &'static str) -> Self {
        Self { order, tender: PaymentTender::Card, site: "", told: 0 }
    }

    /// `total_minor`: the payment's total after the movement.
    fn moved(&mut self, what: PaymentMove, total_minor: i64) -> PaymentMoved {
        self.told += 1;
        let is_card = self.tender == PaymentTender::Card;
        PaymentMoved {
            move_id: format!("01900000-0000-7000-800{}-{:04}{:08}", &self.order[1..], self.tender as i32, self.told),
            order_id: self.order.into(),
            payment_id: if what == Followed { String::new() } else { format!("p-{}", self.tender as i32) },
            tender: self.tender.into(),
            r#move: what.into(),
            provider: if is_card { "stripe".into() } else { String::new() },
            reference: if is_card { "pi_1".into() } else { String::new() },
            site: self.site.into(),
            currency_code: "GBP".into(),
            total_minor,
            ..PaymentMoved::default()
        }
    }

    fn tell(&mut self, ledger: &mut Ledger, what: PaymentMove, total_minor: i64) -> Vec<String> {
        let fact = self.moved(what, total_minor);
        ledger.send("desk/main", Fact::PaymentMoved(fact))
    }
}

/// Two units for 12.00 each, VAT of 2.00 included, prepaid.
fn ordered_two() -> Ledger {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 100, 10_000));
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 2, vat_price(2_000, 0, 0))]));
    ledger
}

fn line_of(kind: PayoutLineKind, order: &str, amount_minor: i64, fee_minor: i64) -> PayoutLine {
    PayoutLine { reference: "pi_1".into(), ..paid_line(kind, order, amount_minor, fee_minor) }
}

fn pay_out(ledger: &mut Ledger, desk: &mut Desk, id: &str, line: PayoutLine) -> Vec<String> {
    let posted = desk.take(ledger, "ann", Document::PayoutReceived(paid_out(id, vec![line])));
    let Some(OfficeRecord::Payout(payout)) = ledger.books.records().office.get(&payout_key(id)) else {
        panic!("no payout {id}")
    };
    assert_eq!(payout.exceptions, []);
    posted
}

fn account(ledger: &mut Ledger) -> OrderAccount {
    let records = ledger.books.records();
    let sale = records.sales[&order_key("O1")].clone();
    let lines: Vec<_> = sale.lines.iter().map(|line| records.sale_lines[&(order_key("O1"), *line)].clone()).collect();
    sale.account(&lines)
}

fn payments(ledger: &mut Ledger) -> OrderPayments {
    match ledger.books.records().office.get(&order_payments_key("O1")) {
        Some(OfficeRecord::OrderPayments(of)) => of.clone(),
        other => panic!("{other:?}"),
    }
}

/// Nothing is left on the accounts that money passes through.
fn assert_even(ledger: &mut Ledger) {
    let balances = ledger.balances();
    for account in [
        "Assets:PspClearing",
        "Assets:PaymentsInTransit",
        "Assets:SettlementDifferences",
        "Assets:Disputes",
        "Liabilities:RefundsPayable",
    ] {
        assert_eq!(balances.get(&format!("uk {account} GBP")), None, "{account}");
    }
    assert_eq!(ledger.reasons(), Vec::<String>::new());
}

/// Two parcels, each captured when it leaves. The second parcel's payout arrives before its capture is reported, and 3.00 is refunded.
#[test]
fn captures_and_payouts_meet_whichever_comes_first() {
    let (mut ledger, mut desk, mut paid) = (ordered_two(), Desk::default(), Paid::card("O1"));
    expect(
        paid.tell(&mut ledger, Followed, 0),
        "order.unpaid/1 uk 2026-01-07/2026-01-07
         Liabilities:CustomerDeposits 2400
         Assets:PspClearing -2400
         Liabilities:OutputVat:GB 400
         Assets:VatOnDeposits:GB -400",
    );
    assert_eq!((account(&mut ledger).received_minor, account(&mut ledger).open_minor()), (0, 2_400));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    expect(
        paid.tell(&mut ledger, Captured, 1_200),
        "payment.captured/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit 1200
         Assets:PspClearing -1200",
    );
    // 1.5 % of 12.00, and 0.20.
    expect(
        paid.tell(&mut ledger, Fee, 38),
        "payment.fee/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit -38
         Expenses:PaymentFees:Stripe 38",
    );
    // The fee is in the books. The file names the order otherwise, and the provider's reference is right.
    expect(
        pay_out(&mut ledger, &mut desk, "P-1", line_of(PayoutLineKind::Sale, "charge-ch_1", 1_200, 38)),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 1162
         Assets:PaymentsInTransit -1162",
    );
    ledger.send("node/dc-1", shipped("S2", "O1", &[(1, "A", 1)]));
    expect(
        pay_out(&mut ledger, &mut desk, "P-2", line_of(PayoutLineKind::Sale, "O1", 1_200, 38)),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 1162
         Assets:PaymentsInTransit -1200
         Expenses:PaymentFees:Stripe 38",
    );
    assert_eq!(payments(&mut ledger).transit_minor, -1_200);
    expect(
        paid.tell(&mut ledger, Captured, 2_400),
        "payment.captured/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit 1200
         Assets:PspClearing -1200",
    );
    expect(paid.tell(&mut ledger, Fee, 76), "");
    // A desk that goes on from a backup tells it again.
    expect(paid.tell(&mut ledger, Captured, 2_400), "");
    ledger.send("coordinator/1", committed("F1", "O1", 1, 1, (250, 50), false));
    expect(
        paid.tell(&mut ledger, Refunded, 300),
        "payment.refunded/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit -300
         Liabilities:RefundsPayable 300",
    );
    expect(
        pay_out(&mut ledger, &mut desk, "P-3", line_of(PayoutLineKind::Refund, "O1", -300, 0)),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main -300
         Assets:PaymentsInTransit 300",
    );
    assert_even(&mut ledger);
    let of = account(&mut ledger);
    assert_eq!((of.charged_minor, of.allowed_minor, of.received_minor, of.refunded_minor), (2_400, 300, 2_400, 300));
    assert_eq!(of.open_minor(), 0);
    let of = payments(&mut ledger);
    let payouts: Vec<_> = of.payouts.iter().map(|paid| (paid.payout_id.as_str(), paid.amount_minor)).collect();
    assert_eq!(payouts, [("P-1", 1_200), ("P-2", 1_200), ("P-3", -300)]);
    assert_eq!(of.payouts.iter().filter(|paid| of.payment_of(paid).is_some()).count(), 3);
    assert_eq!((of.transit_minor, of.payments.len(), of.payments[0].fee_minor), (0, 1, 76));
}

/// Finance begins to follow a desk when payouts are in its books already.
#[test]
fn a_payout_from_before_the_desk_was_followed_counts_once() {
    let (mut ledger, mut desk, mut paid) = (ordered_two(), Desk::default(), Paid::card("O1"));
    expect(
        pay_out(&mut ledger, &mut desk, "P-1", line_of(PayoutLineKind::Sale, "O1", 1_200, 38)),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 1162
         Assets:PspClearing -1200
         Expenses:PaymentFees:Stripe 38",
    );
    expect(
        paid.tell(&mut ledger, Followed, 0),
        "payment.followed/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 1200
         Assets:PaymentsInTransit -1200
         order.unpaid/1 uk 2026-01-07/2026-01-07
         Liabilities:CustomerDeposits 2400
         Assets:PspClearing -2400
         Liabilities:OutputVat:GB 400
         Assets:VatOnDeposits:GB -400",
    );
    paid.tell(&mut ledger, Captured, 2_400);
    // Of both parcels: 76, of which the payout had 38.
    expect(
        paid.tell(&mut ledger, Fee, 76),
        "payment.fee/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit -38
         Expenses:PaymentFees:Stripe 38",
    );
    assert_eq!(payments(&mut ledger).transit_minor, 1_162);
    pay_out(&mut ledger, &mut desk, "P-2", line_of(PayoutLineKind::Sale, "O1", 1_200, 38));
    assert_even(&mut ledger);
    assert_eq!(ledger.balances()["uk Expenses:PaymentFees:Stripe GBP"], 76);
}

/// The provider paid another entity. Its books have the difference, and the money of the order is on its way as before.
#[test]
fn a_payout_to_another_entity_is_no_money_of_the_order() {
    let (mut ledger, mut desk, mut paid) = (ordered_two(), Desk::default(), Paid::card("O1"));
    paid.tell(&mut ledger, Followed, 0);
    paid.tell(&mut ledger, Captured, 2_400);
    let lines = vec![line_of(PayoutLineKind::Sale, "O1", 1_200, 0)];
    let payout = PayoutReceived { entity: "ie".into(), ..paid_out("P-1", lines) };
    desk.take(&mut ledger, "ann", Document::PayoutReceived(payout));
    expect(
        desk.take(&mut ledger, "bob", resolved_payout("P-1", 1, "Assets:PaymentsInTransit")),
        "payout.resolved/1 ie 2026-01-12/2026-01-12
         Assets:SettlementDifferences 1200
         Assets:PaymentsInTransit -1200",
    );
    assert_eq!(payments(&mut ledger).transit_minor, 2_400);
}

/// A dispute of 24.00 is lost, and 22.00 of it are written off. The desk then settles a refund of 3.00 by it.
#[test]
fn a_lost_dispute_pays_a_refund_even_after_its_write_off() {
    let (mut ledger, mut desk, mut paid) = (ordered_two(), Desk::default(), Paid::card("O1"));
    paid.tell(&mut ledger, Followed, 0);
    paid.tell(&mut ledger, Captured, 2_400);
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
    paid.tell(&mut ledger, Disputed, 2_400);
    let write_off = recorded_voucher("D1", "", vec![order_line(VoucherLineKind::DisputeLost, "O1", 2_200)]);
    if desk.take(&mut ledger, "ann", write_off).is_empty() {
        desk.take(&mut ledger, "bob", approved_voucher("D1"));
    }
    ledger.send("coordinator/1", committed("F1", "O1", 1, 1, (250, 50), false));
    paid.tell(&mut ledger, Refunded, 300);
    paid.tell(&mut ledger, Disputed, 2_100);
    assert_even(&mut ledger);
    assert_eq!(ledger.balances()["uk Expenses:ChargebackLoss GBP"], 2_100);
}

#[test]
fn disputes_are_claims_until_they_are_decided() {
    let (mut ledger, mut desk, mut paid) = (ordered_two(), Desk::default(), Paid::card("O1"));
    paid.tell(&mut ledger, Followed, 0);
    paid.tell(&mut ledger, Captured, 2_400);
    expect(
        paid.tell(&mut ledger, Disputed, 2_400),
        "payment.disputed/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit -2400
         Assets:Disputes 2400",
    );
    // The provider takes 15.00 for it, which no desk tells.
    pay_out(&mut ledger, &mut desk, "P-1", line_of(PayoutLineKind::Sale, "O1", 2_400, 0));
    expect(
        pay_out(&mut ledger, &mut desk, "P-2", line_of(PayoutLineKind::Chargeback, "O1", -2_400, 1_500)),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main -3900
         Assets:PaymentsInTransit 2400
         Expenses:PaymentFees:Stripe 1500",
    );
    // It is won.
    pay_out(&mut ledger, &mut desk, "P-3", line_of(PayoutLineKind::ChargebackReversed, "O1", 2_400, 0));
    paid.tell(&mut ledger, Disputed, 0);
    assert_even(&mut ledger);
    assert_eq!(account(&mut ledger).received_minor, 2_400);
}

#[test]
fn refunds_that_fail_are_owed_again_and_overpaid_money_goes_back() {
    let (mut ledger, mut paid) = (ordered_two(), Paid::card("O1"));
    paid.tell(&mut ledger, Followed, 0);
    paid.tell(&mut ledger, Captured, 2_400);
    ledger.send("coordinator/1", cancelled("O1", 1, 1));
    paid.tell(&mut ledger, Refunded, 1_200);
    assert_eq!(ledger.balances().get("uk Liabilities:RefundsPayable GBP"), None);
    paid.tell(&mut ledger, Refunded, 0);
    assert_eq!(ledger.balances()["uk Liabilities:RefundsPayable GBP"], -1_200);
    assert_eq!(account(&mut ledger).refunded_minor, 0);
    paid.tell(&mut ledger, Refunded, 1_200);
    // A customer who paid 5.00 twice gets them back: no refund of the order is committed for them.
    let mut cash = Paid { tender: PaymentTender::Cash, site: "st-1", ..Paid::card("O1") };
    expect(
        cash.tell(&mut ledger, Captured, 500),
        "payment.captured/1 uk 2026-01-07/2026-01-07
         Assets:CashClearing:St-1 500
         Assets:PspClearing -500
         payment.set-off/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable -500
         Assets:PspClearing 500",
    );
    expect(
        cash.tell(&mut ledger, Returned, 500),
        "payment.returned/1 uk 2026-01-07/2026-01-07
         Assets:CashClearing:St-1 -500
         Assets:PspClearing 500
         payment.set-off/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 500
         Assets:PspClearing -500",
    );
    let of = account(&mut ledger);
    assert_eq!((of.received_minor, of.refunded_minor, of.open_minor()), (2_900, 1_700, 0));
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:PaymentsInTransit GBP"], 1_200);
    assert_eq!(
        (balances.get("uk Assets:PspClearing GBP"), balances.get("uk Assets:CashClearing:St-1 GBP")),
        (None, None)
    );
}

/// Goods for 12.00 are paid at a store of another entity, by its card terminal; 2.00 are waived, and the rest is a gift card.
#[test]
fn sites_take_money_for_the_seller_and_waived_amounts_are_set_off() {
    let mut ledger = ordered_two();
    let mut terminal = Paid { tender: PaymentTender::Terminal, site: "dc-2", ..Paid::card("O1") };
    terminal.tell(&mut ledger, Followed, 0);
    expect(
        terminal.tell(&mut ledger, Captured, 1_200),
        "payment.captured/1 ie 2026-01-07/2026-01-07
         Assets:CardClearing:Dc-2 1200
         Assets:Intercompany:Uk -1200
         payment.captured/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 1200
         Assets:PspClearing -1200
         order.unpaid-reversed/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 1200
         Liabilities:CustomerDeposits -1200
         Assets:VatOnDeposits:GB 200
         Liabilities:OutputVat:GB -200",
    );
    let mut waived = Paid { tender: PaymentTender::Waived, ..Paid::card("O1") };
    let is_only_deposit = |lines: Vec<String>| lines.iter().all(|line| !line.starts_with("payment."));
    assert!(is_only_deposit(waived.tell(&mut ledger, Captured, 200)));
    let mut card = Paid { tender: PaymentTender::GiftCard, ..Paid::card("O1") };
    assert!(is_only_deposit(card.tell(&mut ledger, Captured, 1_000)));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
    let Fact::RefundCommitted(allowed) = committed("F1", "O1", 1, 1, (167, 33), false) else { unreachable!() };
    ledger.send("coordinator/1", Fact::RefundCommitted(RefundCommitted { node: String::new(), ..allowed }));
    expect(
        waived.tell(&mut ledger, Refunded, 200),
        "payment.refunded/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing -200
         Liabilities:RefundsPayable 200",
    );
    let of = account(&mut ledger);
    assert_eq!((of.received_minor, of.refunded_minor, of.open_minor()), (2_400, 200, 0));
    // The voucher of the gift card clears it.
    assert_eq!(ledger.balances()["uk Assets:PspClearing GBP"], 1_000);
}

/// Goods left from another entity's stock: it owes the refund, and the entity that took the order pays it.
#[test]
fn a_refund_is_paid_for_the_entity_that_owes_it() {
    let (mut ledger, mut paid) = (ordered_two(), Paid::card("O1"));
    ledger.send("node/dc-2", received("R2", "A", 10, 1_000));
    paid.tell(&mut ledger, Followed, 0);
    ledger.send("node/dc-2", shipped("S1", "O1", &[(1, "A", 2)]));
    paid.tell(&mut ledger, Captured, 2_400);
    ledger.send("coordinator/1", committed("F1", "O1", 1, 1, (250, 50), false));
    expect(
        paid.tell(&mut ledger, Refunded, 300),
        "payment.refunded/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit -300
         Assets:Intercompany:Ie 300
         payment.refunded/1 ie 2026-01-07/2026-01-07
         Assets:Intercompany:Uk -300
         Liabilities:RefundsPayable 300",
    );
}

/// An earlier release placed O2, and did not keep its price. The refund of a unit of O1 pays for it all the same.
#[test]
fn a_refund_pays_for_an_order_of_an_earlier_release() {
    let mut ledger = ordered_two();
    ledger.send("coordinator/1", ordered("O2", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    let Ledger { books, feeds } = ledger;
    let mut records = books.into_records();
    records.sales.get_mut(&order_key("O2")).unwrap().money.placed_minor = 0;
    let mut ledger = Ledger { books: Books::open(records, Settings::default()).unwrap(), feeds };
    Paid::card("O2").tell(&mut ledger, Followed, 0);
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
    let Fact::RefundCommitted(refund) = committed("F1", "O1", 1, 1, (1_000, 200), true) else { unreachable!() };
    let pays = RefundCommitted { node: String::new(), pays_order_id: "O2".into(), ..refund };
    ledger.send("coordinator/1", Fact::RefundCommitted(pays));
    let balances = ledger.balances();
    // The provider still owes the 24.00 of O1.
    assert_eq!(balances["uk Assets:PspClearing GBP"], 2_400);
    assert_eq!(balances.get("uk Liabilities:RefundsPayable GBP"), None);
}

/// A payout clears O2, and a refund of O1 pays for O2 as well. The desk reports O2 first, between the two, last, or never.
#[test]
fn a_refund_pays_for_an_order_whenever_the_desk_tells_of_it() {
    let after = |followed_at: usize| {
        let (mut ledger, mut desk) = (ordered_two(), Desk::default());
        ledger.send("coordinator/1", ordered("O2", Prepaid, &[("A", 1, vat_price(800, 0, 0))]));
        let mut card = Paid::card("O1");
        card.tell(&mut ledger, Followed, 0);
        // Under a reference of its own: the payout of O2 names `pi_1`.
        let captured = PaymentMoved { reference: "pi_0".into(), ..card.moved(Captured, 2_400) };
        ledger.send("desk/main", Fact::PaymentMoved(captured));
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
        ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
        let Fact::RefundCommitted(refund) = committed("F1", "O1", 1, 1, (1_000, 200), true) else { unreachable!() };
        let pays = RefundCommitted { node: String::new(), pays_order_id: "O2".into(), ..refund };
        for step in 0..3 {
            if step == followed_at {
                Paid::card("O2").tell(&mut ledger, Followed, 0);
            }
            match step {
                0 => drop(pay_out(&mut ledger, &mut desk, "P-1", line_of(PayoutLineKind::Sale, "O2", 960, 0))),
                1 => drop(ledger.send("coordinator/1", Fact::RefundCommitted(pays.clone()))),
                _ => {}
            }
        }
        assert_eq!(ledger.reasons(), Vec::<String>::new());
        let balances = ledger.balances();
        let records = ledger.books.into_records();
        let money = |order: &str| records.sales[&order_key(order)].money.clone();
        (balances, money("O1").elsewhere_minor, money("O2").credit_minor)
    };
    let (balances, elsewhere_minor, credit_minor) = after(0);
    // 9.60 of the 12.00 pay for O2.
    assert_eq!((balances["uk Liabilities:RefundsPayable GBP"], elsewhere_minor, credit_minor), (-240, 960, 960));
    assert_eq!(after(1), after(0));
    assert_eq!(after(2), after(0));
    let (balances, elsewhere_minor, credit_minor) = after(3);
    assert_eq!((balances["uk Liabilities:RefundsPayable GBP"], elsewhere_minor, credit_minor), (-240, 960, 960));
}

/// A unit of O1 paid 12.00 of O2. Then 5.00 go back for O2, from the card of O1.
#[test]
fn a_refund_is_owed_on_the_order_whose_goods_paid() {
    let (mut ledger, mut card) = (ordered_two(), Paid::card("O1"));
    card.tell(&mut ledger, Followed, 0);
    card.tell(&mut ledger, Captured, 2_400);
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
    ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
    ledger.send("coordinator/1", ordered("O2", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    let Fact::RefundCommitted(refund) = committed("F1", "O1", 1, 1, (1_000, 200), true) else { unreachable!() };
    let pays = RefundCommitted { node: String::new(), pays_order_id: "O2".into(), ..refund };
    ledger.send("coordinator/1", Fact::RefundCommitted(pays));
    let mut goods = Paid { tender: PaymentTender::Exchange, ..Paid::card("O2") };
    goods.tell(&mut ledger, Followed, 0);
    ledger.send("node/dc-1", shipped("S2", "O2", &[(1, "A", 1)]));
    ledger.send("coordinator/1", committed("F2", "O2", 1, 1, (417, 83), false));
    let mut forward = |ledger: &mut Ledger, what, old: &str| {
        let fact = PaymentMoved { payment_id: old.into(), ..goods.moved(what, 500) };
        ledger.send("desk/main", Fact::PaymentMoved(fact))
    };
    expect(
        forward(&mut ledger, Refunded, "O1"),
        "payment.forwarded/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable -500
         Liabilities:RefundsPayable 500",
    );
    assert_eq!(account(&mut ledger).open_minor(), -500);
    // The desk's next life tells the same total.
    expect(forward(&mut ledger, Refunded, "O1"), "");
    card.tell(&mut ledger, Refunded, 500);
    assert_eq!(account(&mut ledger).open_minor(), 0);
    assert_eq!(ledger.balances().get("uk Liabilities:RefundsPayable GBP"), None);

    for (what, old) in [(Captured, "O1"), (Refunded, "O2"), (Refunded, "O3")] {
        expect(forward(&mut ledger, what, old), "");
    }
    let mut reasons = ledger.reasons();
    reasons.sort();
    assert_eq!(reasons, ["INVALID_VALUE whole", "INVALID_VALUE whole", "ORDER_NOT_KNOWN whole"]);
}

#[test]
fn movements_wait_for_their_order_and_wrong_ones_are_set_apart() {
    let (mut ledger, mut paid) = (Ledger::new(), Paid::card("O1"));
    paid.tell(&mut ledger, Followed, 0);
    let told = paid.moved(Captured, 1_200);
    ledger.send("desk/main", Fact::PaymentMoved(told.clone()));
    assert_eq!(ledger.reasons(), ["ORDER_NOT_KNOWN whole", "ORDER_NOT_KNOWN whole"]);
    let order = ordered("O1", OnAccount, &[("A", 1, vat_price(1_000, 0, 0))]);
    // It is on account: the payment is of what is invoiced.
    expect(
        ledger.send("coordinator/1", order),
        "payment.captured/1 uk 2026-01-07/2026-01-07
         Assets:PaymentsInTransit 1200
         Assets:AccountsReceivable -1200",
    );
    // The same movement in the desk's next life.
    expect(ledger.send("desk/main", Fact::PaymentMoved(told.clone())), "");
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    let mut wrong = |participant: &str, fact: PaymentMoved| {
        ledger.send(participant, Fact::PaymentMoved(fact));
        ledger.reasons().pop().unwrap()
    };
    let next = paid.moved(Captured, 1_300);
    let reasons = [
        wrong("coordinator/1", next.clone()),
        wrong("desk/main", PaymentMoved { currency_code: "EUR".into(), ..next.clone() }),
        wrong("desk/main", PaymentMoved { total_minor: -1, ..next.clone() }),
        wrong("desk/main", PaymentMoved { tender: 0, ..next }),
        wrong("desk/main", PaymentMoved { total_minor: 1_201, ..told }),
    ];
    let expected = ["NOT_ALLOWED", "CURRENCY_MISMATCH", "INVALID_VALUE", "UNSPECIFIED_ENUM", "DOCUMENT_ID_REUSED"];
    assert_eq!(reasons, expected.map(|reason| format!("{reason} whole")));
    // Without the word that a desk keeps them, payments follow from the order's terms.
    ledger.send("coordinator/1", ordered("O2", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    expect(Paid::card("O2").tell(&mut ledger, Disputed, 1_200), "");
    assert_eq!(ledger.reasons().len(), reasons.len());
}

/// The payout comes after each number of the desk's reports, and is withdrawn after all of them.
#[test]
fn a_withdrawn_payout_leaves_the_order_as_if_it_had_never_come() {
    let reports = [(Followed, 0), (Captured, 2_400), (Fee, 38)];
    let books = |payout_after: Option<usize>| {
        let (mut ledger, mut desk, mut paid) = (ordered_two(), Desk::default(), Paid::card("O1"));
        let (before, after) = reports.split_at(payout_after.unwrap_or(0));
        for (what, total_minor) in before {
            paid.tell(&mut ledger, *what, *total_minor);
        }
        if payout_after.is_some() {
            pay_out(&mut ledger, &mut desk, "P-1", line_of(PayoutLineKind::Sale, "O1", 2_400, 38));
        }
        for (what, total_minor) in after {
            paid.tell(&mut ledger, *what, *total_minor);
        }
        if payout_after.is_some() {
            desk.take(&mut ledger, "bob", withdrawn_payout("P-1"));
        }
        let payments = payments(&mut ledger);
        (ledger.balances(), payments.payouts, payments.transit_minor)
    };
    for payout_after in 0..=reports.len() {
        assert_eq!(books(Some(payout_after)), books(None), "after {payout_after} reports");
    }
}

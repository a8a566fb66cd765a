//! Tests split tenders and gift cards of tills, and goods that come back after a sale beyond the stock.

use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::practice;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::PaymentMove::{self, CardAtTill, CardExpired, CardWrittenOff};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    Disposition, PaymentMoved, PayoutLine, PayoutLineKind, SaleDetails, SaleVoided, SoldAtCounter, TenderKind,
    TenderPart,
};

use crate::common::*;

const STORE: &str = "node/st-1";

/// A unit for 12.00: 2.00 in cash, 3.00 by card, and a part by gift card.
fn split(gift_minor: i64) -> SoldAtCounter {
    let Fact::SoldAtCounter(sale) = sold("C1", Tender::Split, &[("A", 1, vat_price(1_000, 0, 0))]) else {
        panic!("no sale")
    };
    let tenders = [(TenderKind::Cash, 200), (TenderKind::Card, 300), (TenderKind::GiftCard, gift_minor)];
    let tenders = tenders.map(|(kind, minor)| TenderPart::new(kind, minor)).to_vec();
    SoldAtCounter { details: Some(SaleDetails { tenders, ..SaleDetails::default() }), ..sale }
}

#[test]
fn a_split_sale_posts_each_tender_and_its_void_reverses_them() {
    let mut ledger = Ledger::new();
    expect(
        ledger.send(STORE, Fact::SoldAtCounter(split(700))),
        "counter.revenue/1 uk 2026-01-05/2026-01-07
         Assets:TillClearing:St-1 1200
         Income:Sales:Store -1000
         Liabilities:TaxPayable:GB -200
         counter.tenders/1 uk 2026-01-05/2026-01-07
         Assets:CashClearing:St-1 200
         Assets:TillClearing:St-1 -200
         Assets:CardClearing:St-1 300
         Assets:TillClearing:St-1 -300",
    );
    ledger.send(
        STORE,
        Fact::SaleVoided(SaleVoided { void_id: "V1".into(), sale: Some(split(700)), reason: String::new() }),
    );
    assert_eq!((ledger.balances(), ledger.reasons()), Default::default());
}

#[test]
fn a_payout_clears_a_readers_payment_and_its_refund_by_their_reference() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let mut sale = split(700);
    sale.details.as_mut().unwrap().tenders[1].reference = "pi_1".into();
    let charged = ledger.send(STORE, Fact::SoldAtCounter(sale.clone()));
    expect(
        charged[charged.len() - 3..].to_vec(),
        "counter.reader/1 uk 2026-01-05/2026-01-07
         Assets:PspClearing 300
         Assets:CardClearing:St-1 -300",
    );
    let refunded = ledger
        .send(STORE, Fact::SaleVoided(SaleVoided { void_id: "V1".into(), sale: Some(sale), reason: String::new() }));
    assert!(refunded.iter().any(|line| line.starts_with("counter.reader-refund/1")), "{refunded:?}");
    let line = |kind, minor| PayoutLine { reference: "pi_1".into(), ..paid_line(kind, "unknown", minor, 0) };
    let lines = vec![line(PayoutLineKind::Sale, 300), line(PayoutLineKind::Refund, -300)];
    desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P1", lines)));
    assert_eq!((ledger.balances(), ledger.reasons()), Default::default());
}

#[test]
fn the_third_decimal_that_a_reader_leaves_out_is_a_fee() {
    let (mut ledger, mut sale) = (Ledger::new(), SoldAtCounter { currency_code: "KWD".into(), ..split(695) });
    let card = &mut sale.details.as_mut().unwrap().tenders[1];
    (card.reference, card.amount_minor) = ("pi_1".into(), 305);
    let charged = ledger.send(STORE, Fact::SoldAtCounter(sale.clone()));
    expect(
        charged[charged.len() - 3..].to_vec(),
        "counter.reader-rounding/1 uk 2026-01-05/2026-01-07
         Expenses:PaymentFees 5
         Assets:PspClearing -5",
    );
    let void = SaleVoided { void_id: "V1".into(), sale: Some(sale), reason: String::new() };
    let refunded = ledger.send(STORE, Fact::SaleVoided(void));
    assert!(refunded.iter().any(|line| line.starts_with("counter.reader-refund-rounding/1")), "{refunded:?}");
    let open = [("uk Assets:PspClearing KWD".to_owned(), 300), ("uk Liabilities:RefundsPayable KWD".to_owned(), -300)];
    assert_eq!(ledger.balances(), open.into());
}

#[test]
fn a_marketplaces_sale_has_its_channel_and_its_settlement_clears_it() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let tenders = vec![TenderPart { reference: "C1".into(), ..TenderPart::new(TenderKind::Card, 1_200) }];
    let details = Some(SaleDetails { tenders, channel: "amazon".into(), ..SaleDetails::default() });
    let posted =
        ledger.send(STORE, Fact::SoldAtCounter(SoldAtCounter { details, tender: Tender::Card.into(), ..split(700) }));
    assert!(posted.iter().any(|line| line.trim() == "Income:Sales:Amazon -1000"), "{posted:?}");
    desk.take(
        &mut ledger,
        "ann",
        Document::PayoutReceived(paid_out("P1", vec![paid_line(PayoutLineKind::Sale, "C1", 1_200, 0)])),
    );
    let balances = format!("{:?}", ledger.balances());
    assert!(!balances.contains("Clearing") && !balances.contains("Differences"), "{balances}");
}

#[test]
fn tenders_that_the_books_cannot_post_wait_in_suspense() {
    for (practice, gift_minor, reason) in
        [(practice::PRESENT, 699, "TENDERS_DIFFER"), (practice::SPLIT_TENDERS - 1, 700, "UNSPECIFIED_ENUM")]
    {
        let mut ledger = Ledger::new();
        ledger.books.keep_by(Settings { practice, ..Settings::default() });
        ledger.send(STORE, Fact::SoldAtCounter(split(gift_minor)));
        assert_eq!((ledger.balances().len(), ledger.reasons()), (0, vec![format!("{reason} whole")]));
    }
}

#[test]
fn a_card_is_sold_spent_at_another_entity_and_expires_once_however_often_the_desk_says_so() {
    let mut ledger = Ledger::new();
    let moves: [(PaymentMove, &str, i64); 4] = [
        (CardAtTill, "st-1", 5_000),
        (CardAtTill, "dc-2", -3_000),
        (CardExpired, "st-1", -1_500),
        (CardWrittenOff, "st-1", -70),
    ];
    for ((what, site, amount_minor), n) in moves.into_iter().chain(moves).zip(1..) {
        let moved = PaymentMoved {
            move_id: request_id(n),
            payment_id: amount_minor.to_string(),
            r#move: what.into(),
            site: site.into(),
            currency_code: "GBP".into(),
            amount_minor,
            gift_card_program: "Main".into(),
            ..PaymentMoved::default()
        };
        ledger.send("desk/main", Fact::PaymentMoved(moved));
    }
    let balances = [
        ("ie Assets:Intercompany:Uk", 3_000),
        ("ie Assets:TillClearing:Dc-2", -3_000),
        ("uk Assets:Intercompany:Ie", -3_000),
        ("uk Assets:TillClearing:St-1", 4_930),
        ("uk Expenses:TillDifferences:St-1", 70),
        ("uk Income:Breakage:Main", -1_500),
        ("uk Liabilities:GiftCards:Main", -500),
    ];
    assert_eq!(
        (ledger.balances(), ledger.reasons()),
        (balances.map(|(name, minor)| (format!("{name} GBP"), minor)).into(), vec![])
    );
}

/// The node deducts an oversold unit from the next one that reaches its shelf, whichever sale that comes from.
#[test]
fn goods_that_come_back_cover_a_sale_beyond_the_stock() {
    let lines = [("A", 1, vat_price(1_000, 0, 0))];
    for sale in ["last", "beyond"] {
        let returned = vec![returned_sale("T1", "st-1", sale, "A", 1), inspected("T1", "A", 1, Disposition::Resale)];
        for back in [returned, vec![voided("V1", sale, Tender::Cash, &lines)]] {
            let mut ledger = Ledger::new();
            let sales = [
                received("R1", "A", 1, 400),
                sold("last", Tender::Cash, &lines),
                recorded("beyond", Tender::Cash, &lines),
            ];
            for fact in sales.into_iter().chain(back) {
                ledger.send(STORE, fact);
            }
            let balances = ledger.balances();
            let accounts = ["Assets:Inventory:St-1", "Liabilities:UnreceivedStock:St-1", "Expenses:CostOfGoodsSold"];
            assert_eq!(
                accounts.map(|name| balances.get(&format!("uk {name} GBP"))),
                [None, None, Some(&400)],
                "{sale}"
            );
        }
    }
}

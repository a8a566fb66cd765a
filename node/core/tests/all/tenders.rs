//! Tests sales with several tenders: their drawer, voids, refunds and exchanges, and returns of discounted goods.

use proptest::prelude::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::fold::{Fold, Nothing};
use stockmesh_node_core::{Answer, Archive, Change, DocumentKind, GrantPolicy};
use stockmesh_proto::common::v1::{LinePrice, RefundLimit, TaxLine, Tender};
use stockmesh_proto::feed::v1::TenderKind::{self, Card, Cash, Exchange, GiftCard, StoreCredit};
use stockmesh_proto::feed::v1::{CashReason, GiftCardLoad, GiftCardRef, RefundDetails, SaleDetails, TenderPart};
use stockmesh_proto::till::{paid_minor, summary};
use stockmesh_types::{Currency, Money, NodeId, Principal, PrincipalKind, Reason};

use crate::common::*;

const SALE: &str = "till-1.sale";
const BACK: &str = "till-1.back";

type Tenders<'a> = &'a [(TenderKind, i64)];

fn euro() -> Currency {
    Currency::new("EUR").unwrap()
}

/// A store with 50 of A and of B, and an open drawer.
fn store() -> TestNode {
    let mut node = TestNode::new(GrantPolicy { floor: 99, walk_in_reserve: 0 });
    node.principal = Principal { kind: PrincipalKind::User, id: "ann".into() };
    for item in ["A", "B"] {
        node.range(item);
        node.receive(item, item, 50);
    }
    let (amount, reason) = (Money { currency: euro(), minor: 10_000 }, CashReason::Float);
    node.ask(Command::MoveCash(MoveCash {
        rates: Vec::new(),
        limit: None,
        movement_id: doc("m"),
        drawer: doc("till-1"),
        amount,
        reason,
        note: String::new(),
    }))
    .unwrap();
    node
}

fn parts(tenders: Tenders<'_>) -> Vec<TenderPart> {
    let part = |&(kind, minor): &(TenderKind, i64)| TenderPart {
        card: matches!(kind, GiftCard | StoreCredit)
            .then(|| GiftCardRef { sealed: vec![kind as u8], ..Default::default() }),
        return_id: if kind == Exchange { BACK.into() } else { String::new() },
        ..TenderPart::new(kind, minor)
    };
    tenders.iter().map(part).collect()
}

fn line(item: &str, quantity: i64, sales_minor: i64, discount_minor: i64) -> SaleLine {
    let price = LinePrice { sales_minor, discount_minor, ..LinePrice::default() };
    SaleLine { stock_key: key(item), quantity, price, units: Vec::new(), promotions: Vec::new(), bundle: String::new() }
}

fn paid(id: &str, lines: Vec<SaleLine>, tenders: Tenders<'_>) -> CounterSale {
    let details = SaleDetails { tenders: parts(tenders), ..SaleDetails::default() };
    let tender = summary(&details.tenders);
    CounterSale { sale_id: doc(id), currency: euro(), lines, tender, sold_time_ms: Some(NOON), details: Some(details) }
}

fn sell(sale: CounterSale) -> Command {
    Command::Sell(Sell::plain(sale))
}

fn void(id: &str, limit_minor: i64) -> Command {
    let terms =
        CounterTerms { limit: Some(RefundLimit { minor: limit_minor, ..Default::default() }), ..Default::default() };
    Command::VoidSale(VoidSale { void_id: doc(id), sale: paid(id, Vec::new(), &[]), reason: "wrong".into(), terms })
}

fn to(tenders: Tenders<'_>) -> CounterTerms {
    let details = Some(RefundDetails { tenders: parts(tenders), ..RefundDetails::default() });
    CounterTerms { due: Some(Tender::Cash), details, ..CounterTerms::default() }
}

/// Returns goods, and tells how they were refunded.
fn refund(
    node: &mut TestNode,
    (id, sale): (&str, &str),
    (item, quantity): (&str, i64),
    terms: CounterTerms,
) -> Result<Vec<(TenderKind, i64)>, Reason> {
    let lines =
        vec![CounterReturnLine { stock_key: key(item), quantity, disposition: None, units: Vec::new(), sale_line: 0 }];
    let back = ReturnAtCounter {
        return_id: doc(id),
        sale_id: doc(sale),
        sale_node: NodeId::new("dc-1").unwrap(),
        lines,
        refund: None,
        terms,
    };
    let answer = node.ask(Command::ReturnAtCounter(back)).map_err(|reject| reject.reason)?;
    let Answer::ReturnedAtCounter(answer) = answer else { panic!("{answer:?}") };
    let tenders = answer.refund.and_then(|refund| refund.details).unwrap_or_default().tenders;
    Ok(tenders.iter().map(|part| (part.kind(), part.amount_minor)).collect())
}

/// Cash sales and refunds of the drawer. Also checks that a node which recovers from its feed has the same money.
fn drawer(node: &TestNode) -> (i64, i64) {
    let (mut fold, stored): (_, &dyn Archive) = (Fold::new(Nothing, 0), &Kept(&node.stored));
    node.entries.iter().for_each(|entry| fold.hear(entry).unwrap());
    for change in fold.into_changes() {
        if let Change::Document(
            kind @ (DocumentKind::Sale | DocumentKind::Drawer | DocumentKind::ExchangeCredit),
            id,
            folded,
        ) = change
        {
            assert_eq!(stored.document(kind, &id), Some(folded));
        }
    }
    let since = stored.drawers().remove(0).1.since;
    (since.sales_minor, since.refunds_minor)
}

/// Three for 30.00, paid in three ways.
fn split_sale() -> TestNode {
    let mut node = store();
    node.ask(sell(paid(SALE, vec![line("A", 3, 3_000, 0)], &[(Cash, 500), (GiftCard, 1_000), (Card, 1_500)]))).unwrap();
    node
}

#[test]
fn a_split_sale_goes_back_to_its_card_then_its_gift_card_then_in_cash() {
    let mut node = split_sale();
    assert_eq!(refund(&mut node, (BACK, SALE), ("A", 1), to(&[])), Ok(vec![(Card, 1_000)]));
    assert_eq!(drawer(&node), (500, 0));
    assert_eq!(
        refund(&mut node, ("till-1.rest", SALE), ("A", 2), to(&[])),
        Ok(vec![(Card, 500), (GiftCard, 1_000), (Cash, 500)])
    );
    assert_eq!(drawer(&node), (500, 500));
}

#[test]
fn more_cash_than_came_in_takes_a_manager() {
    let mut node = split_sale();
    let mut back = |id, terms| refund(&mut node, (id, SALE), ("A", 1), terms);
    assert_eq!(back(BACK, to(&[(Cash, 501)])), Err(Reason::RefundTenderDiffers));
    assert_eq!(back(BACK, CounterTerms { details: None, ..to(&[]) }), Err(Reason::RefundTenderDiffers));
    assert_eq!(back(BACK, to(&[(Cash, 500), (StoreCredit, 0)])), Ok(vec![(Cash, 500), (StoreCredit, 500)]));
    assert_eq!(back("till-1.more", to(&[(Cash, 1)])), Err(Reason::RefundTenderDiffers));
    let mut allowed = to(&[(Cash, 0)]);
    allowed.details.as_mut().unwrap().override_by = "user/dana".into();
    assert_eq!(back("till-1.more", allowed), Ok(vec![(Cash, 1_000)]));
    assert_eq!(drawer(&node), (500, 1_500));
}

#[test]
fn credit_above_the_limit_exists_only_after_its_approval() {
    let mut node = split_sale();
    let credit = |node: &TestNode| node.state.exchange_credit(&doc(BACK), &Kept(&node.stored));
    let limit = Some(RefundLimit { minor: 999, ..Default::default() });
    refund(&mut node, (BACK, SALE), ("A", 1), CounterTerms { limit, ..to(&[(Exchange, 0)]) }).unwrap();
    assert_eq!(credit(&node), 0);
    node.principal.id = "dana".into();
    node.ask(Command::ApproveRefund(ApproveRefund { refund_id: doc(BACK), kept_limit: None, returned_limit: None }))
        .unwrap();
    assert_eq!((credit(&node), drawer(&node)), (1_000, (500, 0)));
}

#[test]
fn an_exchange_moves_only_the_difference_and_its_credit_pays_once() {
    let mut node = store();
    node.ask(sell(paid(SALE, vec![line("A", 1, 2_000, 0)], &[(Card, 2_000)]))).unwrap();
    assert_eq!(refund(&mut node, (BACK, SALE), ("A", 1), to(&[(Exchange, 2_500)])), Ok(vec![(Exchange, 2_000)]));
    let dearer = |id| paid(id, vec![line("B", 1, 2_500, 0)], &[(Exchange, 2_000), (Cash, 500)]);
    let reported = |id, require_cover| Command::RecordSale(RecordSale { sale: dearer(id), require_cover });
    node.ask(sell(dearer("till-1.new"))).unwrap();
    for again in [sell(dearer("till-1.again")), reported("till-1.again", true)] {
        assert_eq!(node.reason(again), Some(Reason::ExchangeCreditShort));
    }
    node.ask(void("till-1.new", 2_500)).unwrap();
    node.ask(sell(dearer("till-1.again"))).unwrap();
    assert_eq!((drawer(&node), node.cell("B").on_hand), ((500, 0), 49));
    // An exchange does not turn a card payment into cash.
    assert_eq!(
        refund(&mut node, ("till-1.b", "till-1.again"), ("B", 1), to(&[])),
        Ok(vec![(Card, 2_000), (Cash, 500)])
    );
    let Ok(Answer::SaleRecorded(happened)) = node.ask(reported("other.1", false)) else { panic!("not booked") };
    assert_ne!(happened.exception_id, "");
}

#[test]
fn a_sold_gift_card_counts_in_the_drawer_and_against_the_limit_of_its_void() {
    let (mut node, mut sale) = (store(), paid(SALE, Vec::new(), &[(Cash, 2_500)]));
    let details = sale.details.as_mut().unwrap();
    details.gift_cards.push(GiftCardLoad { amount_minor: 2_500, ..Default::default() });
    details.tenders[0].tendered_minor = 5_000;
    node.ask(sell(sale)).unwrap();
    assert_eq!(drawer(&node), (2_500, 0));
    assert_eq!(refund(&mut node, (BACK, SALE), ("A", 1), to(&[])), Err(Reason::ExceedsReturnable));
    assert_eq!(node.reason(void(SALE, 2_499)), Some(Reason::RefundNeedsApproval));
    node.ask(void(SALE, 2_500)).unwrap();
    assert_eq!(drawer(&node), (0, 0));
}

#[test]
fn sales_beyond_the_recorded_stock_ask_for_one_count() {
    let mut node = store();
    let counts = [("s-1", 50), ("s-2", 1), ("s-3", 1)].map(|(id, units)| {
        let sale = paid(id, vec![line("A", units, 100, 0)], &[(Cash, 100)]);
        node.ask(Command::RecordSale(RecordSale { sale, require_cover: false })).unwrap();
        node.state.site().lines_counting(&key("A")).count()
    });
    assert_eq!(counts, [0, 1, 1]);
}

/// Sells the lines, a third in cash, and returns the refund of each part.
fn refunds(lines: Vec<SaleLine>, returned: &[(&str, i64)]) -> Vec<i64> {
    let (mut node, total_minor) = (store(), lines.iter().map(|line| paid_minor(&line.price)).sum::<i64>());
    let cash_minor = total_minor / 3;
    node.ask(sell(paid(SALE, lines, &[(Cash, cash_minor), (Card, total_minor - cash_minor)]))).unwrap();
    let back = returned.iter().enumerate().map(|(n, goods)| {
        refund(&mut node, (&format!("till-1.{n}"), SALE), *goods, to(&[])).unwrap().iter().map(|(_, minor)| minor).sum()
    });
    let back = back.collect();
    assert_eq!(drawer(&node), (cash_minor, cash_minor));
    back
}

#[test]
fn each_unit_gives_back_what_was_paid_for_it() {
    let a_fifth_off = vec![line("A", 1, 15_000, 3_000), line("B", 1, 6_000, 1_200)];
    assert_eq!(refunds(a_fifth_off, &[("A", 1), ("B", 1)]), [12_000, 4_800]);
    let three_for_two = vec![line("A", 3, 3_000, 1_000)];
    assert_eq!(refunds(three_for_two, &[("A", 2), ("A", 1)]), [1_333, 667]);
}

proptest! {
    #[test]
    fn returning_everything_in_any_parts_gives_back_what_was_paid(
        drawn in prop::collection::vec((0..2_usize, 1..9_i64, prop_oneof![0..40_i64, 0..100_000_i64], 0..=100_i64, any::<bool>()), 1..5),
        wishes in prop::collection::vec((0..2_usize, 1..4_i64), 0..20),
    ) {
        let (items, mut left, mut lines) = (["A", "B"], [0, 0], Vec::new());
        for (item, units, sales_minor, percent, taxes_inside) in drawn {
            let mut line = line(items[item], units, sales_minor, sales_minor * percent / 100);
            line.price.taxes.push(TaxLine { tax_minor: paid_minor(&line.price) * 19 / 100, ..TaxLine::default() });
            line.price.taxes_inside = taxes_inside;
            left[item] += units;
            lines.push(line);
        }
        let returned = wishes.into_iter().chain([(0, 50), (1, 50)]).filter_map(|(item, wish)| {
            let units = wish.min(left[item]);
            left[item] -= units;
            (units > 0).then_some((items[item], units))
        });
        let total_minor: i64 = lines.iter().map(|line| paid_minor(&line.price)).sum();
        prop_assert_eq!(refunds(lines, &returned.collect::<Vec<_>>()).iter().sum::<i64>(), total_minor);
    }
}

//! Tests returns and exchanges of one receipt at two stores, in any order: no line and no tender gets back more than it paid.

use std::collections::BTreeMap;

use proptest::prelude::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::documents::SaleDocument;
use stockmesh_node_core::fold::{Fold, Nothing};
use stockmesh_node_core::{Archive, Change, Document, DocumentKind, GrantPolicy};
use stockmesh_proto::common::v1::{LinePrice, TaxLine, Tender};
use stockmesh_proto::feed::v1::TenderKind::{self, Card, Cash, Exchange, GiftCard, StoreCredit};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterRefundPaid, GiftCardRef, RefundDecided, RefundDetails, SaleDetails, SaleRefund, SaleRefundStep, TenderPart,
};
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::till::{money_parts, paid_minor, sum_minor, sum_of_kind, summary};
use stockmesh_types::{Currency, Money, NodeId, Reason, share};

use crate::common::*;

/// Both test nodes have the same id, so the second one knows the first by another.
const SELLER: &str = "seller";
const ITEMS: [&str; 2] = ["A", "B"];

fn euro() -> Currency {
    Currency::new("EUR").unwrap()
}

fn part(kind: TenderKind, reference: &str, minor: i64) -> TenderPart {
    let card =
        matches!(kind, GiftCard | StoreCredit).then(|| GiftCardRef { sealed: vec![kind as u8], ..Default::default() });
    TenderPart { card, reference: reference.into(), ..TenderPart::new(kind, minor) }
}

/// A line as a customer sees it, with VAT inside.
fn line(item: usize, quantity: i64, each_minor: i64, percent_off: i64, bundle: &str) -> SaleLine {
    let sales_minor = quantity * each_minor;
    let mut price = LinePrice {
        sales_minor,
        discount_minor: sales_minor * percent_off / 100,
        taxes_inside: true,
        ..Default::default()
    };
    set_taxes(&mut price, &[TaxLine { rate_ppm: 190_000, ..Default::default() }]).unwrap();
    SaleLine {
        stock_key: key(ITEMS[item]),
        quantity,
        price,
        units: Vec::new(),
        promotions: Vec::new(),
        bundle: bundle.into(),
    }
}

/// Units of a line of a sale, by their indexes.
type Goods = (usize, usize, i64);

#[derive(Default)]
struct Tally {
    /// Money in, and money out, by tender. Credit that pays for an exchange is neither.
    paid: BTreeMap<(TenderKind, String), i64>,
    refunded: BTreeMap<(TenderKind, String), i64>,
    by_line: BTreeMap<(String, u32), i64>,
}

struct Stores {
    seller: TestNode,
    other: TestNode,
    sales: Vec<CounterSale>,
    /// Refunds that the seller has granted to the other store, which has not paid them yet.
    granted: Vec<ReturnAtCounter>,
    relayed: usize,
    numbers: u32,
}

fn facts(node: &TestNode) -> impl Iterator<Item = &Fact> {
    node.entries.iter().filter_map(|entry| entry.fact.as_ref())
}

fn paid_refunds(node: &TestNode) -> impl Iterator<Item = &CounterRefundPaid> {
    facts(node).filter_map(|fact| if let Fact::CounterRefundPaid(paid) = fact { Some(paid) } else { None })
}

impl Stores {
    fn new() -> Self {
        let [seller, other] = [(); 2].map(|()| {
            let mut node = TestNode::new(GrantPolicy { floor: 9_999, walk_in_reserve: 0 });
            for item in ITEMS {
                node.range(item);
                node.receive(item, item, 500);
            }
            node
        });
        Self { seller, other, sales: Vec::new(), granted: Vec::new(), relayed: 0, numbers: 0 }
    }

    fn sell(&mut self, lines: Vec<SaleLine>, mut tenders: Vec<TenderPart>) {
        tenders.retain(|part| part.amount_minor > 0);
        let (sale_id, tender) = (doc(&format!("s-{}", self.sales.len())), summary(&tenders));
        let details = Some(SaleDetails { tenders, ..SaleDetails::default() });
        let sale = CounterSale { sale_id, currency: euro(), lines, tender, sold_time_ms: Some(NOON), details };
        self.seller.ask(Command::Sell(Sell::plain(sale.clone()))).unwrap();
        self.sales.push(sale);
    }

    fn document(&self, sale: usize) -> SaleDocument {
        let stored: &dyn Archive = &Kept(&self.seller.stored);
        let Some(Document::Sale(document)) = stored.document(DocumentKind::Sale, &self.sales[sale].sale_id) else {
            panic!("no sale")
        };
        document
    }

    fn return_of(&mut self, (sale, at, quantity): Goods, sale_node: &str, tenders: Vec<TenderPart>) -> ReturnAtCounter {
        self.numbers += 1;
        let (stock_key, sale_line) = (self.sales[sale].lines[at].stock_key.clone(), u32::try_from(at + 1).unwrap());
        let details = Some(RefundDetails { tenders, ..RefundDetails::default() });
        ReturnAtCounter {
            return_id: doc(&format!("r-{}", self.numbers)),
            sale_id: self.sales[sale].sale_id.clone(),
            sale_node: NodeId::new(sale_node).unwrap(),
            lines: vec![CounterReturnLine { stock_key, quantity, disposition: None, units: Vec::new(), sale_line }],
            refund: None,
            terms: CounterTerms { due: Some(Tender::Split), details, ..CounterTerms::default() },
        }
    }

    /// Returns goods at the selling store. Credit of an exchange buys new goods, and a card pays 5.00 more.
    fn return_here(&mut self, goods: Goods, tenders: Vec<TenderPart>) -> Option<Reason> {
        let back = self.return_of(goods, "dc-1", tenders);
        let return_id = back.return_id.to_string();
        let refused = self.seller.reason(Command::ReturnAtCounter(back));
        let paid = paid_refunds(&self.seller).find(|paid| paid.refund_id == return_id);
        let credit_minor = paid.map_or(0, |paid| sum_of_kind(&paid.tenders(), Exchange));
        if credit_minor > 0 {
            let credit = TenderPart { return_id: return_id.clone(), ..part(Exchange, "", credit_minor) };
            self.sell(
                vec![line(0, 1, credit_minor + 500, 0, "")],
                vec![credit, part(Card, &format!("pi-{return_id}"), 500)],
            );
        }
        refused
    }

    /// Passes the other store's news to the seller and the answers back, as the coordinator does.
    fn relay(&mut self) {
        while let Some(entry) = self.other.entries.get(self.relayed).cloned() {
            self.relayed += 1;
            let refund = match entry.fact {
                Some(Fact::RefundRequested(asked)) => asked.sale.unwrap(),
                Some(Fact::CounterRefundPaid(paid)) => SaleRefund {
                    step: SaleRefundStep::Paid.into(),
                    tenders: money_parts(&paid.tenders()),
                    refund_id: paid.refund_id,
                    sale_id: paid.sale_id,
                    units: paid.units,
                    amount_minor: paid.amount_minor,
                    currency_code: paid.currency_code,
                    ..SaleRefund::default()
                },
                _ => continue,
            };
            let (refund_id, is_awaited) = (refund.refund_id.clone(), refund.step() != SaleRefundStep::GivenUp);
            self.seller.follow(Work::JudgeRefund(Box::new(SaleRefund { node: "other".into(), ..refund }))).unwrap();
            let judged = facts(&self.seller)
                .filter_map(|fact| if let Fact::SaleRefundJudged(one) = fact { Some(one) } else { None });
            let judged = judged.last().cloned().unwrap();
            let (approved, amount, reason, message) = (judged.approved, judged.amount, judged.reason, judged.message);
            let decided = RefundDecided { refund_id, approved, amount, reason, message, refunded_before_minor: 0 };
            if is_awaited {
                self.other.follow(Work::DecideRefund(decided)).unwrap();
            }
        }
    }

    fn ask_there(&mut self, goods: Goods, tenders: Vec<TenderPart>) {
        let back = self.return_of(goods, SELLER, tenders);
        let ReturnAtCounter { return_id: refund_id, sale_id, sale_node, lines, terms, .. } = back.clone();
        let units = lines.iter().map(CounterReturnLine::sale_units).collect();
        self.other
            .ask(Command::AskSaleRefund(AskSaleRefund { refund_id, sale_id, sale_node, units, details: terms.details }))
            .unwrap();
        self.relay();
        self.granted.push(back);
    }

    /// Ends the oldest return that the other store has asked about.
    fn finish_there(&mut self, pays: bool) -> Option<Reason> {
        let back = (!self.granted.is_empty()).then(|| self.granted.remove(0))?;
        let refund_id = back.return_id.clone();
        let refused = if pays { self.other.reason(Command::ReturnAtCounter(back)) } else { None };
        if !pays || refused.is_some() {
            self.other.reason(Command::RejectRefund(RejectRefund { refund_id, note: "left".into() }));
        }
        self.relay();
        refused
    }

    /// The original tenders as the other store's till names them. It knows only refunds that are paid, and gives the rest as store credit.
    fn original_there(&self, sale: usize) -> Vec<TenderPart> {
        let fact = self.document(sale).fact(self.sales[sale].sale_id.as_str()).unwrap();
        let refunds: Vec<_> = paid_refunds(&self.seller)
            .chain(paid_refunds(&self.other))
            .filter(|one| one.sale_id == fact.sale_id)
            .cloned()
            .collect();
        [money_parts(&SaleDocument::replayed(&fact, &refunds).refundable_tenders()), vec![part(StoreCredit, "", 0)]]
            .concat()
    }

    fn tally(&self) -> Tally {
        let mut tally = Tally::default();
        let add = |sums: &mut BTreeMap<_, i64>, parts: Vec<TenderPart>| {
            for part in parts.into_iter().filter(|part| part.kind() != Exchange) {
                *sums.entry((part.kind(), part.reference.clone())).or_default() += part.amount_minor;
            }
        };
        self.sales.iter().for_each(|sale| add(&mut tally.paid, sale.details.clone().unwrap().tenders));
        for paid in paid_refunds(&self.seller).chain(paid_refunds(&self.other)) {
            add(&mut tally.refunded, paid.tenders());
            *tally.by_line.entry((paid.sale_id.clone(), paid.units[0].sale_line)).or_default() += paid.amount_minor;
        }
        tally
    }

    fn exceptions(&self) -> Vec<String> {
        let raised =
            facts(&self.seller).filter_map(|fact| if let Fact::ExceptionRaised(one) = fact { Some(one) } else { None });
        raised.map(|one| one.description.clone()).collect()
    }

    /// Each line's price, by its sale and its number.
    fn prices(&self) -> BTreeMap<(String, u32), i64> {
        let lines = self.sales.iter().flat_map(|sale| {
            (1..).zip(&sale.lines).map(|(n, line)| ((sale.sale_id.to_string(), n), paid_minor(&line.price)))
        });
        lines.filter(|(_, minor)| *minor > 0).collect()
    }

    fn check_recovery(&self) {
        let (mut fold, stored): (_, &dyn Archive) = (Fold::new(Nothing, 0), &Kept(&self.seller.stored));
        self.seller.entries.iter().for_each(|entry| fold.hear(entry).unwrap());
        for change in fold.into_changes() {
            if let Change::Document(kind @ (DocumentKind::Sale | DocumentKind::ExchangeCredit), id, folded) = change {
                assert_eq!(stored.document(kind, &id), Some(folded));
            }
        }
    }
}

/// A bundle of 49.00 with a hat, and another hat for 22.00: 20.00 in cash, and the rest by card.
fn bundle_and_hat() -> Stores {
    let mut stores = Stores::new();
    let lines = vec![line(0, 1, 1_891, 0, "Set"), line(1, 1, 3_009, 0, "Set"), line(0, 1, 2_200, 0, "")];
    stores.sell(lines, vec![part(Cash, "", 2_000), part(Card, "pi-1", 5_100)]);
    stores
}

#[test]
fn a_bundle_gives_back_its_own_price_though_a_dearer_part_was_sold_beside_it() {
    let mut stores = bundle_and_hat();
    assert_eq!([0, 1].map(|at| stores.return_here((0, at, 1), Vec::new())), [None, None]);
    assert_eq!(stores.tally().refunded, [((Card, "pi-1".to_owned()), 4_900)].into());
    assert_eq!(stores.return_here((0, 0, 1), Vec::new()), Some(Reason::ExceedsReturnable));
}

#[test]
fn money_that_another_store_has_asked_for_is_not_paid_out_here_meanwhile() {
    let mut stores = bundle_and_hat();
    stores.ask_there((0, 1, 1), vec![part(Card, "pi-1", 0)]);
    assert_eq!(stores.return_here((0, 2, 1), vec![part(Card, "", 0)]), Some(Reason::RefundTenderDiffers));
    assert_eq!((stores.return_here((0, 2, 1), Vec::new()), stores.finish_there(true)), (None, None));
    stores.ask_there((0, 0, 1), vec![part(Card, "pi-1", 0)]);
    assert_eq!(stores.finish_there(true), Some(Reason::RefundTenderDiffers));
    assert_eq!(stores.tally().refunded, [((Cash, String::new()), 109), ((Card, "pi-1".to_owned()), 5_100)].into());
}

#[test]
fn a_return_that_is_given_up_neither_costs_nor_gains_a_penny() {
    for each_minor in [1, 1_025, 1_026, 1_027] {
        let (mut stores, sold) = (Stores::new(), line(0, 4, each_minor, 7, ""));
        let paid = paid_minor(&sold.price);
        stores.sell(vec![sold], vec![part(Cash, "", paid)]);
        stores.ask_there((0, 0, 2), vec![part(Cash, "", 0)]);
        assert_eq!(stores.return_here((0, 0, 1), Vec::new()), None);
        stores.finish_there(false);
        assert_eq!(stores.return_here((0, 0, 3), Vec::new()), None);
        assert_eq!(stores.tally().refunded, [((Cash, String::new()), paid)].into());
        stores.check_recovery();
    }
}

#[test]
fn a_marketplaces_site_grants_nothing_and_only_the_marketplace_refunds_its_sales() {
    let mut stores = Stores { seller: TestNode::new(GrantPolicy::default()), ..Stores::new() };
    let details = stockmesh_node_core::Item { weight_grams: 100, never_promised: true, ..Default::default() };
    stores.seller.follow(Work::RangeItem { item: key("A").item, details }).unwrap();
    stores.seller.receive("A", "A", 5);
    assert_eq!(stores.seller.cell("A").granted, 0);
    for channel in ["amazon", ""] {
        let sale_id = doc(&format!("s-{}", stores.sales.len()));
        let details = Some(SaleDetails {
            tenders: vec![part(Card, "x", 900)],
            channel: channel.into(),
            ..SaleDetails::default()
        });
        let lines = vec![line(0, 1, 900, 0, "")];
        let sale =
            CounterSale { sale_id, currency: euro(), lines, tender: Tender::Card, sold_time_ms: Some(NOON), details };
        stores.seller.ask(Command::Sell(Sell::plain(sale.clone()))).unwrap();
        stores.sales.push(sale);
    }
    stores.ask_there((0, 0, 1), vec![part(Card, "x", 0)]);
    assert_eq!(stores.finish_there(true), Some(Reason::UnknownSale));
    let reported = [0, 1].map(|sale| {
        let ReturnAtCounter { return_id: refund_id, sale_id, lines, terms, .. } =
            stores.return_of((sale, 0, 1), "dc-1", Vec::new());
        let (amount, terms) = (Money { currency: euro(), minor: 900 }, CounterTerms { has_happened: true, ..terms });
        stores.seller.reason(Command::AllowAtCounter(AllowAtCounter {
            refund_id,
            sale_id,
            lines,
            amount,
            tender: Tender::Split,
            terms,
        }))
    });
    assert_eq!(reported, [None, Some(Reason::InvalidValue)]);
}

#[test]
fn a_store_whose_link_is_cut_keeps_its_own_limit_and_an_excess_is_reported_afterwards() {
    let mut stores = bundle_and_hat();
    stores.return_here((0, 0, 1), vec![part(Cash, "", 0)]);
    let mut back = stores.return_of((0, 2, 1), SELLER, vec![part(Cash, "", 2_000), part(Card, "pi-1", 0)]);
    back.terms.known_price = Some(Money { currency: euro(), minor: 2_200 });
    assert_eq!(stores.other.reason(Command::ReturnAtCounter(back.clone())), Some(Reason::NoOfflineRefunds));
    stores.other.state.set_rules(stockmesh_node_core::outbound::Rules {
        refund_offline: Some((euro(), 5_000)),
        ..*stores.other.state.rules()
    });
    assert_eq!(stores.other.reason(Command::ReturnAtCounter(back)), None);
    stores.relay();
    let [only] = stores.exceptions().try_into().unwrap();
    assert!(only.contains("18.91") && only.contains("in that tender"), "{only}");
}

proptest! {
    #[test]
    fn refunds_never_exceed_a_line_or_a_tender_and_everything_comes_back_in_the_end(
        drawn in prop::collection::vec((0..2_usize, 1..5_i64, 1..9_000_i64, prop_oneof![Just(0), 0..90_i64], any::<bool>()), 1..6),
        weights in prop::array::uniform5(0..4_i64),
        moves in prop::collection::vec((0..10_u8, any::<prop::sample::Index>(), any::<prop::sample::Index>(), 1..4_i64), 0..25),
    ) {
        let mut stores = Stores::new();
        let lines: Vec<_> = drawn.into_iter().map(|(item, units, each, off, is_part)| line(item, units, each, off, if is_part { "Set" } else { "" })).collect();
        let (total_minor, mut from) = (lines.iter().map(|line| paid_minor(&line.price)).sum::<i64>(), 0);
        let kinds = [(Card, "pi-1"), (Card, "pi-2"), (Card, ""), (GiftCard, "")].into_iter().zip(weights);
        let mut tenders: Vec<_> = kinds.map(|((kind, reference), weight)| {
            from += weight;
            part(kind, reference, share(total_minor, from - weight, from, weights.iter().sum::<i64>().max(1)))
        }).collect();
        tenders.push(part(Cash, "", total_minor - sum_minor(&tenders)));
        stores.sell(lines, tenders);

        for (how, sale, at, units) in moves {
            let sale = sale.index(stores.sales.len());
            let goods = (sale, at.index(stores.sales[sale].lines.len()), units);
            match how {
                0 => _ = stores.return_here(goods, Vec::new()),
                1 => _ = stores.return_here(goods, vec![part(Cash, "", 0)]),
                2 => _ = stores.return_here(goods, vec![part(Card, "", 0)]),
                3 => _ = stores.return_here(goods, vec![part(Exchange, "", 0)]),
                4 | 5 => stores.ask_there(goods, stores.original_there(sale)),
                6 => stores.ask_there(goods, vec![part(Cash, "", 0)]),
                7 | 8 => _ = stores.finish_there(true),
                _ => _ = stores.finish_there(false),
            }
            let (Tally { paid, refunded, by_line }, prices) = (stores.tally(), stores.prices());
            for (tender, minor) in refunded.iter().filter(|((kind, _), _)| *kind != StoreCredit) {
                prop_assert!(*minor <= paid.get(tender).copied().unwrap_or(0), "{tender:?} got {minor} of {paid:?}");
            }
            for (line, minor) in &by_line {
                prop_assert!(*minor <= prices[line], "{line:?} got {minor} of {prices:?}");
            }
        }
        while !stores.granted.is_empty() {
            stores.finish_there(true);
        }
        for sale in 0..stores.sales.len() {
            for (at, sold) in stores.document(sale).lines.iter().enumerate().filter(|(_, sold)| sold.returned < sold.quantity) {
                prop_assert_eq!(stores.return_here((sale, at, sold.quantity - sold.returned), Vec::new()), None);
            }
        }
        let Tally { paid, refunded, by_line } = stores.tally();
        prop_assert_eq!(by_line, stores.prices());
        prop_assert_eq!(refunded.values().sum::<i64>(), paid.values().sum::<i64>());
        if refunded.keys().all(|(kind, _)| *kind != StoreCredit) {
            prop_assert_eq!(refunded, paid);
        }
        prop_assert_eq!(stores.exceptions(), Vec::<String>::new());
        stores.check_recovery();
    }
}

//! Tests rejects at the counter: sales, voids, refunds, kits, dispositions.

use stockmesh_node_core::command::*;
use stockmesh_node_core::outbound::Rules;
use stockmesh_proto::common::v1::{RefundLimit, Tender};
use stockmesh_proto::feed::v1::{
    CashReason, Disposition, DispositionOutcome, RefundDecided, RefundDetails, RefundReason, SaleDetails, SaleUnits,
    TenderKind, TenderPart,
};
use stockmesh_types::{Currency, MAX_QUANTITY, Money, NodeId, OrderId, Principal, PrincipalKind, Reason};

use super::scene::*;
use super::{Case, Do, ask};
use crate::common::*;
use crate::scenes::*;

fn sold_at(command: Command, time_ms: i64) -> Do {
    let Command::Sell(Sell { sale, .. }) = command else { unreachable!("a sale is a sale") };
    ask(Command::Sell(Sell::plain(CounterSale { sold_time_ms: Some(time_ms), ..sale })))
}

fn void_of(void: &str, sale: &str, quantity: i64) -> Do {
    let sale = till(sale, "A", quantity);
    ask(Command::VoidSale(VoidSale { void_id: doc(void), sale, reason: String::new(), terms: Default::default() }))
}

fn refunded(id: &str, reason: RefundReason, back: Option<&str>, quantity: i64, paid: Option<Option<Money>>) -> Do {
    ask(Command::RequestRefund(RequestRefund {
        refund_id: doc(id),
        order_id: doc("o-1"),
        line: 1,
        quantity,
        reason,
        return_id: back.map(doc),
        amount: paid.flatten(),
        pay_offline: paid.map(|_| Tender::Cash),
        limit: None,
        cashier: String::new(),
        reason_code: String::new(),
        fee_ppm: 0,
    }))
}

/// A refund paid without an amount, at a node that may pay nothing without asking.
fn strictly() -> Do {
    match refunded("new", RefundReason::Goodwill, None, 1, Some(None)) {
        Do::Ask(command) => Do::Ruled(Rules { refund_offline: None, ..rules() }, command),
        other => other,
    }
}

/// A refund of 6.00 by a caller who may give 5.00 alone.
fn above_limit(id: &str) -> Command {
    let paid = Some(Some(euros(600)));
    let Do::Ask(Command::RequestRefund(asked)) = refunded(id, RefundReason::Goodwill, None, 1, paid) else {
        unreachable!("a refund")
    };
    Command::RequestRefund(RequestRefund { limit: limit_of(500), ..asked })
}

fn limit_of(minor: i64) -> Option<RefundLimit> {
    Some(RefundLimit { minor, ..Default::default() })
}

fn approved(id: &str, minor: i64) -> Command {
    Command::ApproveRefund(ApproveRefund { refund_id: doc(id), kept_limit: limit_of(minor), returned_limit: None })
}

/// A till asks for `count` refunds above its limit; then a person becomes the caller.
fn waiting(node: &mut TestNode, count: usize) {
    node.principal = Principal { kind: PrincipalKind::System, id: "till".into() };
    for n in 0..count {
        node.ask(above_limit(&format!("rf-{n}"))).unwrap();
    }
    node.principal = Principal { kind: PrincipalKind::User, id: "dana".into() };
}

fn long_return() -> Command {
    let Command::ReturnAtCounter(back) = counter_return("x", "c-1", 1, None) else { unreachable!("a return") };
    Command::ReturnAtCounter(ReturnAtCounter { return_id: OrderId::new(&"r".repeat(64)).unwrap(), ..back })
}

fn dear_return() -> Command {
    let Command::ReturnAtCounter(back) = counter_return("new", "c-1", 1, None) else { unreachable!("a return") };
    Command::ReturnAtCounter(ReturnAtCounter { refund: Some((euros(501), Tender::Cash)), ..back })
}

/// Goods of another store come back, and no amount is given.
fn bought_elsewhere() -> Command {
    let Command::ReturnAtCounter(back) = counter_return("new", "c-1", 1, None) else { unreachable!("a return") };
    let (sale_node, terms) = (NodeId::new("store-2").unwrap(), due());
    Command::ReturnAtCounter(ReturnAtCounter { sale_node, refund: None, terms, ..back })
}

fn due() -> CounterTerms {
    CounterTerms { due: Some(Tender::Cash), ..CounterTerms::default() }
}

/// The coordinator knows no such store.
fn there_is_no_such_store(node: &mut TestNode) {
    let (refund_id, sale_id, sale_node) = (doc("new"), doc("c-1"), NodeId::new("store-2").unwrap());
    let ask = AskSaleRefund {
        refund_id,
        sale_id,
        sale_node,
        units: vec![SaleUnits { stock_key: Some((&key("A")).into()), quantity: 1, sale_line: 0 }],
        details: None,
    };
    node.ask(Command::AskSaleRefund(ask)).unwrap();
    let (refund_id, reason) = ("new".to_owned(), Reason::UnknownNode.code().to_owned());
    node.follow(Work::DecideRefund(RefundDecided { refund_id, reason, ..RefundDecided::default() })).unwrap();
}

/// A unit that this node never sold comes back without a receipt.
fn without_receipt(item: &str) -> Command {
    let lines = vec![CounterReturnLine {
        stock_key: key(item),
        quantity: 1,
        disposition: None,
        units: Vec::new(),
        sale_line: 0,
    }];
    Command::ReturnWithoutReceipt(ReturnWithoutReceipt { return_id: doc("new"), lines, refund: None, terms: due() })
}

/// A sale that the credit of an unknown return pays.
fn exchanged() -> CounterSale {
    let tenders = vec![TenderPart { return_id: "none".into(), ..TenderPart::new(TenderKind::Exchange, 500) }];
    CounterSale { details: Some(SaleDetails { tenders, ..SaleDetails::default() }), ..till("swap", "A", 1) }
}

fn exchange_is_reported(node: &mut TestNode) {
    node.ask(Command::RecordSale(RecordSale { sale: exchanged(), require_cover: false })).unwrap();
}

fn exchanged_goods_back(details: Option<RefundDetails>) -> Do {
    let Command::ReturnAtCounter(back) = counter_return("new", "swap", 1, None) else { unreachable!("a return") };
    Do::After(
        exchange_is_reported,
        Command::ReturnAtCounter(ReturnAtCounter { refund: None, terms: CounterTerms { details, ..due() }, ..back }),
    )
}

pub fn cases() -> Vec<Case> {
    let (goodwill, back) = (RefundReason::Goodwill, RefundReason::Return);
    let dollars = Money { currency: Currency::new("USD").unwrap(), minor: 1 };
    let promised = Reason::InsufficientRetained;
    use Disposition::{Refurbish, Resale};
    vec![
        (
            "a sale in the future, before its number",
            sold_at(sale("c-1", &[("Z", 1)]), NOON + HOUR),
            Reason::InvalidDate,
        ),
        ("sale number taken, before the item", ask(sale("c-1", &[("Z", 1)])), Reason::DocumentIdReused),
        ("credit that no return gave", ask(Command::Sell(Sell::plain(exchanged()))), Reason::ExchangeCreditShort),
        ("cash for credit", exchanged_goods_back(None), Reason::RefundTenderDiffers),
        ("a refund to unknown tenders", exchanged_goods_back(Some(RefundDetails::default())), Reason::TendersDiffer),
        ("sale of an unknown item", ask(sale("new", &[("Z", 1)])), Reason::UnknownItem),
        ("sale of what is promised", ask(sale("new", &[("A", 9)])), promised),
        ("asked first, number taken", ask(sell("c-1", &[("Z", 1)], true)), Reason::DocumentIdReused),
        ("asked first, unknown", ask(sell("new", &[("Z", 1)], true)), Reason::UnknownItem),
        ("asked first, not there to be recalled", ask(sell("new", &[("A", 99)], true)), promised),
        ("asked first, no recall", ask(sell("new", &[("A", 9)], false)), promised),
        (
            "more than can be owed",
            ask(record("new", &[("B", MAX_QUANTITY), ("B", MAX_QUANTITY)])),
            Reason::QuantityTooLarge,
        ),
        ("void number taken", void_of("v-2", "c-99", 1), Reason::DocumentIdReused),
        ("void of no sale", void_of("new", "c-99", 1), Reason::UnknownSale),
        ("void twice, before its content", void_of("new", "c-2", 9), Reason::SaleIsVoided),
        ("void with goods back, before its content", void_of("new", "c-3", 9), Reason::SaleHasReturns),
        ("void of another content", void_of("new", "c-1", 9), Reason::SaleDiffers),
        ("goods of a voided sale", ask(counter_return("new", "c-2", 1, None)), Reason::SaleIsVoided),
        (
            "more back than was sold, before its refund",
            ask(counter_return("new", "c-1", 2, None)),
            Reason::ExceedsReturnable,
        ),
        ("more paid back than was paid", ask(dear_return()), Reason::RefundExceedsCharge),
        ("a number too long for its lines", ask(long_return()), Reason::InvalidId),
        ("a store that is not heard", ask(bought_elsewhere()), Reason::SaleNodeSilent),
        ("a store that is not there", Do::After(there_is_no_such_store, bought_elsewhere()), Reason::UnknownNode),
        ("no receipt, and not ranged here", ask(without_receipt("NONE")), Reason::UnknownItem),
        ("no receipt, and never sold here", ask(without_receipt("B")), Reason::PriceUnknown),
        ("a return without its return", refunded("new", back, None, 1, None), Reason::MissingField),
        ("a refund of no return", refunded("new", back, Some("ret-9"), 1, None), Reason::UnknownReturn),
        ("a refund of more than came", refunded("new", back, Some("ret-1"), 3, None), Reason::ExceedsReturn),
        ("refund number taken", refunded("cr-3", goodwill, None, 1, None), Reason::DocumentIdReused),
        ("paid, and not how much", refunded("new", goodwill, None, 1, Some(None)), Reason::MissingField),
        ("paid in another currency", refunded("new", goodwill, None, 1, Some(Some(dollars))), Reason::CurrencyMismatch),
        (
            "paid beyond the limit",
            refunded("cr-3", goodwill, None, 1, Some(Some(euros(1_001)))),
            Reason::RefundLimitExceeded,
        ),
        ("paid where that is not done, before how much", strictly(), Reason::NoOfflineRefunds),
        (
            "a second person with too low a limit",
            Do::After(|node| waiting(node, 1), approved("rf-0", 599)),
            Reason::RefundNeedsApproval,
        ),
        (
            "a refund that was given already",
            Do::After(
                |node| {
                    waiting(node, 1);
                    node.ask(approved("rf-0", 600)).unwrap();
                },
                approved("rf-0", 600),
            ),
            Reason::RefundNotPending,
        ),
        (
            "more refunds than may wait",
            Do::After(|node| waiting(node, MAX_WAITING_REFUNDS), above_limit("rf-more")),
            Reason::TooManyDocuments,
        ),
        ("money out of a closed drawer", ask(cash("new", CashReason::Purchase)), Reason::DrawerClosed),
        ("a float for an open drawer", Do::After(opened, cash("till-1", CashReason::Float)), Reason::DrawerOpen),
        ("a signature under no count", Do::After(opened, sign()), Reason::DrawerNotPending),
        ("the same person counts and signs", Do::After(counted, sign()), Reason::SamePerson),
        ("kit number of no kit", ask(kits("k-1", key("A"), 1, &[])), Reason::NotAKit),
        ("an unknown kit", ask(kits("k-1", key("Z"), 1, &[])), Reason::UnknownItem),
        ("too many kits", ask(kits("k-1", key("KIT"), MAX_QUANTITY, &[])), Reason::QuantityTooLarge),
        ("wrong scans, before what is there", ask(kits("k-1", key("KIT"), 9, &["x"])), Reason::KitScansDiffer),
        ("components promised", ask(kits("k-1", key("KIT"), 9, &[])), promised),
        ("no kits to take apart", ask(unkit("k-1", 1)), promised),
        ("finish of no return", ask(finish_of("ret-9")), Reason::UnknownReturn),
        (
            "another outcome, before how much",
            ask(finish("f", Refurbish, 9, DispositionOutcome::Liquidated)),
            Reason::OutcomeMismatch,
        ),
        ("carried out before", ask(finish("f", Resale, 1, DispositionOutcome::WrittenOff)), Reason::InvalidValue),
        ("more than waits", ask(finish("f", Refurbish, 2, DispositionOutcome::Refurbished)), Reason::NothingAwaits),
    ]
}

fn cash(drawer: &str, reason: CashReason) -> Command {
    let (drawer, amount) = (doc(drawer), euros(100));
    Command::MoveCash(MoveCash {
        movement_id: doc("m"),
        drawer,
        amount,
        reason,
        note: String::new(),
        rates: Vec::new(),
        limit: None,
    })
}

fn opened(node: &mut TestNode) {
    node.ask(cash("till-1", CashReason::Float)).unwrap();
}

/// A count whose difference exceeds one person's limit.
fn counted(node: &mut TestNode) {
    opened(node);
    let (drawer, counted) = (doc("till-1"), euros(900_000));
    let count = CountDrawer { count_id: doc("n"), drawer, counted, pieces: Vec::new(), begun_ms: 0 };
    node.ask(Command::CountDrawer(count)).unwrap();
}

fn sign() -> Command {
    Command::SignDrawerCount(SignDrawerCount { drawer: doc("till-1") })
}

fn finish_of(id: &str) -> Command {
    let Command::FinishDisposition(finish) = finish("f", Disposition::Refurbish, 1, DispositionOutcome::Liquidated)
    else {
        unreachable!("a disposition")
    };
    Command::FinishDisposition(FinishDisposition { return_id: doc(id), ..finish })
}

//! Corrects books that an earlier release posted under different rules. Finance finds the differences by recomputing the books (`corrections`), and
//! posts one entry for each item, node and account. The entries are dated the day on which the present rules began, and state the reason.

use std::collections::BTreeMap;

use stockmesh_proto::convert::{currency, stock_key};
use stockmesh_proto::feed::v1::{AccountCorrection, IssueCorrection, LayerCorrection, StoredValuesCorrected};
use stockmesh_types::{BusinessDate, Currency, ItemId, LegalEntity, NodeId, Reason, Reject};

use super::handed::{Handed, Offered};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::post::incoming::fingerprint;
use crate::records::{CellKey, Expense, Price, Suspended};
use crate::rules::{Amount, Line, Rule, TRANSFER_TAKEN_OVER, cr, dr, dr_expense, rules};
use crate::tables::{Documents, Ledger, Posted, Read, Stock, Suspense, Trails};
use crate::trails::issue_as_known;
use crate::wakes;

rules! {
    CORRECTION_RULES;
    /// An earlier release valued goods too high or too low: the difference is in the cost of sales.
    VALUE_CORRECTED "books.value-corrected/1" "Corrected by the present rules:" [
        dr_expense(Amount::Cost), cr(Role::CostOfGoodsSold, Amount::Cost),
    ];
    /// A rounding difference was booked as a fee.
    FEE_CORRECTED "books.fee-corrected/1" "Corrected by the present rules:" [
        dr(Role::RestockingFees, Amount::NetSales), cr(Role::SalesReturns, Amount::NetSales),
    ];
}

/// Reasons in suspense that the present rules may resolve.
const TRIED_AGAIN: [Reason; 3] = [Reason::CurrencyMismatch, Reason::NotInThisRelease, Reason::AmountTooLarge];

/// Place of goods whose value is corrected.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Stock,
    /// In stock, sent by another legal entity.
    From(LegalEntity),
    Returned,
    /// In transit on a lane.
    OnTheWay(String),
}

/// Differences by entity, currency, item, node and place, minor units.
type Differences = BTreeMap<(LegalEntity, Currency, ItemId, NodeId, Place), i64>;

pub(super) fn values_corrected<B: Documents + Ledger + Suspense + Trails>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &StoredValuesCorrected,
) -> Posted<Offered, B> {
    let document = format!("correction:{}:{}:{}", fact.practice, fact.begins, fact.part);
    match books.document(&document)? {
        None => {}
        Some(known) if known == fingerprint(fact) => return Ok(Offered::Repeated),
        Some(_) => {
            let message = format!("part {} of the correction was posted with another content", fact.part);
            return Err(Reject::new(Reason::DocumentIdReused, message).into());
        }
    }
    let stamp = handed.stamp_on(BusinessDate::parse(&handed.incoming.body.business_date)?);
    if fact.last {
        // Before anything is posted: entries of these facts have numbers of their own.
        try_suspended_again(books)?;
    }
    let mut differences = Differences::new();
    for correction in &fact.issues {
        correct_issue(books, correction, &mut differences)?;
    }
    for id in &fact.return_ids {
        correct_return(books, id, &mut differences)?;
    }
    for correction in &fact.layers {
        correct_stock(books, correction, &mut differences)?;
    }
    for (key, minor) in differences.into_iter().filter(|(_, minor)| *minor != 0) {
        enter_difference(books, key, minor, &stamp)?;
    }
    for correction in &fact.accounts {
        correct_fee(books, correction, &stamp)?;
    }
    books.put_document(document, fingerprint(fact));
    if fact.last {
        books.put_document(format!("correction:{}:{}:last", fact.practice, fact.begins), fingerprint(fact));
    }
    Ok(Offered::Taken)
}

fn try_suspended_again<B: Suspense>(books: &mut B) -> Read<(), B> {
    let mut after = 0;
    while let Some(waiting) = books.next_waiting("", after)? {
        after = waiting.id;
        if TRIED_AGAIN.iter().any(|reason| reason.code() == waiting.reason) {
            books.suspend(Suspended { waits_for: wakes::CORRECTED.to_owned(), ..waiting });
        }
    }
    books.wake(wakes::CORRECTED.to_owned());
    Ok(())
}

/// Corrects the cost of an issue. Only units in transit need an entry: the cost of sold units is in the cost of sales already.
fn correct_issue<B: Trails>(books: &mut B, correction: &IssueCorrection, differences: &mut Differences) -> Read<(), B> {
    // With the late costs that it has its share of: they are part of the corrected values.
    let mut issue = issue_as_known(books, &correction.issue_id)?;
    if issue.parts.len() != correction.value_minor.len() {
        return Ok(());
    }
    let mut more_minor = 0;
    for (part, minor) in issue.parts.iter_mut().zip(&correction.value_minor) {
        more_minor += minor - std::mem::replace(&mut part.value_minor, *minor);
    }
    if let (Some(currency), Expense::InTransit) = (issue.currency, issue.expense) {
        let (item, place) = (issue.stock_key.item.clone(), Place::OnTheWay(issue.lane.clone()));
        let key = (issue.entity.clone(), currency, item, issue.node.clone(), place);
        *differences.entry(key).or_default() += more_minor;
    }
    books.put_issue(correction.issue_id.clone(), issue);
    Ok(())
}

fn correct_return<B: Trails>(books: &mut B, id: &str, differences: &mut Differences) -> Read<(), B> {
    let id = id.to_owned();
    let waits = books.return_of(&id)?.filter(|record| record.costed && record.settled && record.inspected == 0);
    let Some(mut record) = waits else { return Ok(()) };
    let mut more_minor = 0;
    for segment in &mut record.segments {
        let issue = issue_as_known(books, &segment.issue)?;
        // The debt to another entity for its goods stays as agreed.
        if *issue.seller() != record.entity || segment.kept.is_some() {
            return Ok(());
        }
        let value_minor = issue.value(segment.from, segment.to);
        more_minor += value_minor - std::mem::replace(&mut segment.value_minor, value_minor);
    }
    record.value_minor += more_minor;
    let key = record.cell();
    let kept_in = books.edit_cell(&key, |cell| {
        cell.pending_value_minor += more_minor;
        cell.currency
    })?;
    if let Some(currency) = record.currency.or(kept_in) {
        let (entity, item) = (record.entity.clone(), record.stock_key.item.clone());
        *differences.entry((entity, currency, item, record.node.clone(), Place::Returned)).or_default() += more_minor;
    }
    books.put_return(id, record);
    Ok(())
}

fn correct_stock<B: Stock>(
    books: &mut B,
    correction: &LayerCorrection,
    differences: &mut Differences,
) -> Posted<(), B> {
    let key = CellKey {
        node: NodeId::new(&correction.node)?,
        stock_key: stock_key(&correction.stock_key, "layers.stock_key")?,
    };
    let Some(node) = books.node(&key.node)? else { return Ok(()) };
    let LayerCorrection { layer, quantity, value_minor, .. } = *correction;
    let (more_minor, currency) =
        books.edit_cell(&key, |cell| (cell.correct_layer(layer, quantity, value_minor), cell.currency))?;
    let Some(currency) = currency else { return Ok(()) };
    let place = match correction.from_entity.as_str() {
        "" => Place::Stock,
        entity => Place::From(LegalEntity::new(entity)?),
    };
    let CellKey { node: at, stock_key } = key;
    *differences.entry((node.entity, currency, stock_key.item, at, place)).or_default() += more_minor;
    Ok(())
}

fn enter_difference<B: Ledger>(
    books: &mut B,
    (entity, currency, item, node, place): (LegalEntity, Currency, ItemId, NodeId, Place),
    cost_minor: i64,
    stamp: &Stamp,
) -> Read<(), B> {
    let about = format!("{item} at {node}, where costs that came late had not followed the goods");
    let line = Line { node: Some(&node), item: Some(&item), cost_minor, ..Line::new() };
    let (entity, line) = match &place {
        Place::Stock => (&entity, Line { expense: Role::Inventory, ..line }),
        Place::Returned => (&entity, Line { expense: Role::ReturnsPending, ..line }),
        Place::OnTheWay(lane) => (&entity, Line { expense: Role::InTransit, lane, ..line }),
        Place::From(sender) => {
            let taken = Line { counterparty: Some(sender), ..line.clone() };
            books.enter(&TRANSFER_TAKEN_OVER, &entity, currency, stamp, &about, &[taken])?;
            (sender, Line { expense: Role::Intercompany, counterparty: Some(&entity), ..line })
        }
    };
    books.enter(&VALUE_CORRECTED, entity, currency, stamp, &about, &[line])
}

fn correct_fee<B: Ledger>(books: &mut B, correction: &AccountCorrection, stamp: &Stamp) -> Posted<(), B> {
    let AccountCorrection { entity, channel, item, currency_code, amount_minor } = correction;
    let (entity, item) = (LegalEntity::new(entity)?, ItemId::new(item)?);
    let currency = currency(currency_code, "accounts.currency_code")?;
    let price = Price { sales_minor: *amount_minor, ..Price::default() };
    let line = Line { item: Some(&item), channel, price, ..Line::new() };
    let about = format!("{item}, of which refunds were split otherwise than returns");
    Ok(books.enter(&FEE_CORRECTED, &entity, currency, stamp, &about, &[line])?)
}

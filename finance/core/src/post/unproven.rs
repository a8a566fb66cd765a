//! Returned goods whose sale is unknown. Either the customer had no receipt, or a person cleared the return from suspense.
//!
//! The goods are valued like found units (`found`).

use stockmesh_proto::feed::v1::ReturnReceived;
use stockmesh_types::Currency;

use super::return_cost::return_cost;
use crate::found::{company_cost, issue_of_return};
use crate::journal::Stamp;
use crate::outcome::Wait;
use crate::records::{CellKey, Estimated, Expense, Issue, IssuePart, ReturnId, Segment, Stage};
use crate::tables::{Costs, Posted};

/// Goods without a receipt: they are taken off the cost of goods sold.
pub(super) fn return_unproven<B: Costs>(
    books: &mut B,
    id: &ReturnId,
    fact: &ReturnReceived,
    stamp: &Stamp,
) -> Posted<(), B> {
    let record = books.known_return(id)?;
    let key = CellKey { node: record.node, stock_key: record.stock_key };
    // It may give the stock its currency.
    company_cost(books, (&key, &record.entity), record.quantity, stamp)?;
    let known = books.read_cell(&key, |cell| cell.currency)?;
    let own = books.settings().functional_currencies.get(&record.entity).copied();
    let Some(currency) = known.or(own).or_else(|| Currency::new(&fact.currency_code).ok()) else {
        let message =
            format!("{} came back to {} without a receipt, and never had a cost there", key.stock_key, key.node);
        return Err(Wait::person(Stage::ReturnOrigin, "COST_NOT_KNOWN", message).into());
    };
    take_at_last_cost(books, id, (Expense::CostOfGoodsSold, "store"), currency, stamp)
}

/// Takes a return in at the value of found units, against an expense.
pub(in crate::post) fn take_at_last_cost<B: Costs>(
    books: &mut B,
    id: &ReturnId,
    (expense, channel): (Expense, &str),
    currency: Currency,
    stamp: &Stamp,
) -> Posted<(), B> {
    let mut record = books.known_return(id)?;
    let key = record.cell();
    let quantity = record.quantity;
    let borrowed = company_cost(books, (&key, &record.entity), quantity, stamp)?;
    let value = borrowed.or(books.read_cell(&key, |cell| cell.estimate(quantity))?);
    if value.is_none() {
        books.edit_cell(&key, |cell| cell.await_transfer(quantity, Estimated::Returned(id.clone())))?;
    }
    let part = IssuePart { quantity, value_minor: value.unwrap_or(0), settled: value.is_some(), origin: None };
    let (currency, channel, parts) = (Some(currency), channel.to_owned(), vec![part]);
    let issue = Issue { currency, channel, parts, ..Issue::new(&key, &record.entity, expense) };
    let issue_id = issue_of_return(id);
    record.segments = vec![Segment::new(issue_id.clone(), 0, record.quantity)];
    books.put_issue(issue_id, issue);
    books.put_return(id.clone(), record);
    return_cost(books, id, stamp)
}

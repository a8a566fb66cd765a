//! Withdraws a payout that was entered wrongly or in part. One entry, which states the reason, reverses the payout and all that people resolved about
//! it. Its orders and its bank line are then as if the payout had never come.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::PayoutWithdrawn;

use super::bank_matches::unmatch_document;
use super::bank_parts::Reconciling;
use super::handed::{Handed, Offered, check_may_post, reason};
use super::payouts::{known_payout, on_account, paid_out, posting, postings};
use crate::accounts::{BANK, Role, chart_line};
use crate::journal::Posting;
use crate::records::{Decision, Exception, Mismatch, PaidOut, Payout, order_key, payout_key};
use crate::rules::Rule;
use crate::settle::Settled;
use crate::tables::{Banking, Ledger, Posted, Read, Sales};

static WITHDRAWN: Rule = Rule { name: "payout.withdrawn/1", title: "Withdrawn: payout", lines: &[] };

pub(super) fn payout_withdrawn<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PayoutWithdrawn,
) -> Posted<Offered, B> {
    let PayoutWithdrawn { payout_id, reason: why } = fact;
    let mut payout = known_payout(books, payout_id, "withdrawal.payout_id")?;
    let note = reason(why, "withdrawal.reason")?;
    handed.check_second_or_alone(books.settings(), &payout.received_by, &format!("payout {payout_id}"))?;
    if payout.withdrawal.is_some() {
        return Ok(Offered::Repeated);
    }
    // The payout's own day, so that the right payout does not count twice at the bank in between.
    let day = books.open_day_from(&payout.entity, payout.date);
    check_may_post(books, day, &payout.entity, &handed.author, "withdrawal.payout_id")?;
    unmatch_document(books, handed, &payout.statement_id, payout_id)?;
    let mut reversed = unsettle(books, &payout)?;
    reversed.extend(resolutions(&payout));
    reversed.extend(reopen_bank_line(books, &payout)?);
    for posting in &mut reversed {
        posting.amount_minor = -posting.amount_minor;
    }
    let about = format!("{} {payout_id} of {}: {note}", WITHDRAWN.title, payout.provider);
    books.enter_postings(WITHDRAWN.name, &payout.entity, payout.currency, &handed.stamp_on(day), about, reversed)?;
    update_transit(books, &payout)?;
    payout.statement_id.clear();
    payout.withdrawal = Some(Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note });
    books.put_payout(payout);
    Ok(Offered::Taken)
}

/// The settlement of each line, as its exceptions record it.
fn settled(payout: &Payout) -> Vec<Settled> {
    let mut differences: BTreeMap<u32, (i64, i64)> = BTreeMap::new();
    for exception in &payout.exceptions {
        let (amount_minor, fee_minor) = differences.entry(exception.line).or_default();
        *(if exception.reason == Mismatch::FeeDiffers { fee_minor } else { amount_minor }) += exception.amount_minor;
    }
    let lines = payout.lines.iter().zip(1_u32..).map(|(line, number)| {
        let (difference_minor, fee_difference_minor) = differences.get(&number).copied().unwrap_or_default();
        Settled {
            cleared_minor: line.amount_minor - difference_minor,
            difference_minor,
            fee_minor: line.fee_minor - fee_difference_minor,
            fee_difference_minor,
        }
    });
    lines.collect()
}

/// Removes a payout's note from an order's list, and says whether it was there.
fn remove(notes: &mut Vec<PaidOut>, paid: &PaidOut) -> bool {
    notes.iter().position(|note| note == paid).map(|at| notes.remove(at)).is_some()
}

/// Takes the payout's lines off their orders, and returns the postings that the lines stand for now. These differ from the payout's entry where a
/// desk has reported an order or its fee since.
fn unsettle<B: Banking + Sales>(books: &mut B, payout: &Payout) -> Read<Vec<Posting>, B> {
    let (mut current, settled) = (payout.clone(), settled(payout));
    let mut told = vec![0; settled.len()];
    for ((line, settled), told_minor) in current.lines.iter_mut().zip(&settled).zip(&mut told) {
        if line.order_id.is_empty() {
            continue;
        }
        let (paid, key) = (paid_out(payout, line, settled), order_key(&line.order_id));
        if let Some(mut payments) = books.order_payments(&line.order_id)? {
            let before_minor = payments.untaken_fee_minor().max(0);
            if remove(&mut payments.payouts, &paid) {
                line.at_desk = true;
                *told_minor = payments.untaken_fee_minor().max(0) - before_minor;
                books.put_order_payments(payments);
            }
        } else if let Some(mut sale) = books.sale(&key)?
            && remove(&mut sale.money.payouts, &paid)
        {
            books.put_sale(key, sale);
        }
    }
    Ok(postings(&current, &settled, &told))
}

/// Postings of the exceptions that people resolved.
fn resolutions(payout: &Payout) -> Vec<Posting> {
    let mut postings = Vec::new();
    for exception in &payout.exceptions {
        let line = payout.lines.get((exception.line as usize).wrapping_sub(1));
        if let Some((resolution, line)) = exception.resolution.as_ref().zip(line) {
            let (differences, credit_minor) = (chart_line(Role::SettlementDifferences).name, on_account(exception));
            postings.push(posting(differences.to_owned(), credit_minor, &line.order_id));
            postings.push(posting(resolution.account.clone(), -credit_minor, &line.order_id));
        }
    }
    postings
}

/// Opens the bank line that was matched with the payout. Returns the postings of a difference between the two that a person resolved.
fn reopen_bank_line<B: Banking>(books: &mut B, payout: &Payout) -> Read<Vec<Posting>, B> {
    let Some(mut statement) = books.statement(&payout.statement_id)? else { return Ok(Vec::new()) };
    let key = payout_key(&payout.payout_id);
    let Some((item, line)) = statement.lines.iter_mut().zip(1_u32..).find(|(item, _)| item.document == key) else {
        return Ok(Vec::new());
    };
    item.document.clear();
    let (amount_minor, difference_minor) = (item.amount_minor, item.amount_minor - payout.total_minor);
    let latest = statement.exceptions.iter().rfind(|exception| exception.line == line);
    let postings = match latest.and_then(|exception| exception.resolution.as_ref()) {
        Some(resolution) if difference_minor != 0 => vec![
            posting(format!("{BANK}:{}", statement.bank), difference_minor, ""),
            posting(resolution.account.clone(), -difference_minor, ""),
        ],
        _ => Vec::new(),
    };
    // Resolved exceptions stay, as the record of who decided what.
    statement.exceptions.retain(|exception| exception.line != line || exception.resolution.is_some());
    let detail = format!("it was matched with payout {}, which is withdrawn", payout.payout_id);
    let at = statement.exceptions.partition_point(|exception| exception.line <= line);
    let open = Exception { line, reason: Mismatch::NotMatched, amount_minor, detail, resolution: None };
    statement.exceptions.insert(at, open);
    books.put_statement(statement);
    Ok(postings)
}

/// Sets the money in transit of the payout's orders to what the ledger has after the reversal.
fn update_transit<B: Banking + Ledger>(books: &mut B, payout: &Payout) -> Read<(), B> {
    let transit = chart_line(Role::PaymentsInTransit).name;
    for line in payout.lines.iter().filter(|line| !line.order_id.is_empty()) {
        if let Some(mut payments) = books.order_payments(&line.order_id)?
            && payments.are_paid_to(&payout.entity, payout.currency)
        {
            payments.transit_minor = books.open_on(&payout.entity, transit, payout.currency, &line.order_id)?;
            books.put_order_payments(payments);
        }
    }
    Ok(())
}

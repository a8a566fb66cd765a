//! Imports payouts, after checking them against the books.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat;

use stockmesh_formats::kept::Kept;
use stockmesh_formats::payouts::{Payout, PayoutKind, PayoutLine, take_incomplete};
use stockmesh_proto::feed::v1::{self as feed, PayoutReceived};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::settlement_service_client::SettlementServiceClient;
use stockmesh_service::program::Failure;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use stockmesh_types::limits::PAYOUT_LINES;
use tonic::Status;

use super::{Books, Choices, Document, Fate, Found, ask, decimal_of, paid, parts, request_id};

/// Maximum exceptions of a payout that are listed individually.
const TOLD: usize = 10;
/// Payouts requested per page. A response has room for this many payouts of the maximum length.
const PAGE: i32 = 16;

/// Converts a line to the form that the books use. The books keep a line of unknown kind as an exception, with its name and amount,
/// until a person classifies it. If such a line has the reference of a payment, that reference finds its order.
fn line(line: &PayoutLine) -> feed::PayoutLine {
    let PayoutLine { line: _, kind, order, amount_minor, fee_minor, reference } = line;
    let kind = match kind {
        PayoutKind::Sale => feed::PayoutLineKind::Sale,
        PayoutKind::Refund => feed::PayoutLineKind::Refund,
        PayoutKind::Fee => feed::PayoutLineKind::Fee,
        PayoutKind::Chargeback => feed::PayoutLineKind::Chargeback,
        PayoutKind::ChargebackReversed => feed::PayoutLineKind::ChargebackReversed,
        PayoutKind::ReserveHeld => feed::PayoutLineKind::ReserveHeld,
        PayoutKind::ReserveReleased => feed::PayoutLineKind::ReserveReleased,
        PayoutKind::Other if reference.is_empty() => feed::PayoutLineKind::Other,
        PayoutKind::Other if *amount_minor > 0 => feed::PayoutLineKind::Sale,
        PayoutKind::Other => feed::PayoutLineKind::Refund,
    };
    let (order_id, reference) = if kind == feed::PayoutLineKind::Other {
        (String::new(), order.clone())
    } else {
        (order.clone(), reference.clone())
    };
    feed::PayoutLine { kind: kind.into(), order_id, amount_minor: *amount_minor, fee_minor: *fee_minor, reference }
}

fn notes(payout: &wire::Payout) -> Vec<String> {
    let currency = payout.payout.as_ref().map_or("", |payout| payout.currency_code.as_str());
    let told = payout.exceptions.iter().take(TOLD).map(|one| {
        format!("line {}: {} {}: {}", one.line, one.reason, decimal_of(one.amount_minor, currency), one.detail)
    });
    let more = payout.exceptions.len().saturating_sub(TOLD);
    told.chain((more > 0).then(|| format!("and {more} exceptions more"))).collect()
}

/// The latest payout of an id in the books, which may be withdrawn.
async fn booked(books: &Books, payout_id: &str) -> Result<Option<wire::Payout>, Status> {
    let request = wire::GetPayoutRequest { payout_id: payout_id.to_owned() };
    match ask!(books, SettlementServiceClient, get_payout, request) {
        Ok(known) => Ok(known.payout),
        Err(status) if known_reason(&status) == Some(Reason::UnknownPayout) => Ok(None),
        Err(status) => Err(status),
    }
}

/// Ids of the earlier parts of a payout that was entered in parts ([`parts::payouts`]); empty for any other payout.
///
/// # Errors
/// Finance does not answer.
pub async fn booked_parts(books: &Books, payout_id: &str) -> Result<Vec<String>, Status> {
    let mut ids = Vec::new();
    loop {
        let id = parts::name(payout_id, ids.len(), usize::MAX);
        // Another payout may have such an id. A part is full, and pays nothing.
        let part = booked(books, &id).await?.and_then(|known| known.payout);
        if !part.is_some_and(|part| part.total_minor == 0 && part.lines.len() >= PAYOUT_LINES - 1) {
            return Ok(ids);
        }
        ids.push(id);
    }
}

/// Whether each line of `part` is among the lines of `whole`. Only amounts are compared: finance replaces orders by their references, and earlier
/// releases chose other kinds. Reserves are left out, because they make up for the rows that a file lacks.
fn is_within(part: &[feed::PayoutLine], whole: &[feed::PayoutLine]) -> bool {
    let mut counts: BTreeMap<(i64, i64), i64> = BTreeMap::new();
    for (line, step) in whole.iter().zip(repeat(1)).chain(part.iter().zip(repeat(-1))) {
        if !matches!(line.kind(), feed::PayoutLineKind::ReserveHeld | feed::PayoutLineKind::ReserveReleased) {
            *counts.entry((line.amount_minor, line.fee_minor)).or_default() += step;
        }
    }
    counts.values().all(|count| *count >= 0)
}

/// Orders and references that the lines name.
fn names(lines: &[feed::PayoutLine]) -> BTreeSet<&str> {
    let all = lines.iter().flat_map(|line| [line.order_id.as_str(), line.reference.as_str()]);
    all.filter(|name| !name.is_empty()).collect()
}

/// Whether a new payout repeats a booked one. `paid_on` is the file's day, which `--posting-date` replaces in `new`.
fn is_duplicate(new: &PayoutReceived, paid_on: &str, booked: &PayoutReceived) -> bool {
    let is_alike = new.total_minor == booked.total_minor
        && new.provider == booked.provider
        && new.currency_code == booked.currency_code
        && (booked.date == new.date || booked.date == paid_on)
        && is_within(&booked.lines, &new.lines)
        // Of a payout in parts, `booked` is only the last part.
        && (new.lines.len() > PAYOUT_LINES || is_within(&new.lines, &booked.lines));
    if !is_alike {
        return false;
    }
    // Finance may have replaced orders, so one name in common is enough.
    let (ours, theirs) = (names(&new.lines), names(&booked.lines));
    ours.is_empty() || theirs.is_empty() || !ours.is_disjoint(&theirs)
}

/// Marks the new payouts that stand in the books under another id. The list has no filter: it is read once for a file, a page at a time.
async fn mark_duplicates(books: &Books, all: &mut [Found]) -> Result<(), Status> {
    let mut by_total: BTreeMap<i64, Vec<usize>> = BTreeMap::new();
    for (at, found) in all.iter().enumerate().filter(|(_, found)| found.fate == Fate::New) {
        by_total.entry(found.amount_minor).or_default().push(at);
    }
    if by_total.is_empty() {
        return Ok(());
    }
    let mut page_token = String::new();
    loop {
        let request = wire::ListPayoutsRequest { page_size: PAGE, page_token, only_open: false };
        let page = ask!(books, SettlementServiceClient, list_payouts, request)?;
        for listed in page.payouts {
            let wire::Payout { payout: Some(standing), withdrawal: None, .. } = listed else { continue };
            let Some(places) = by_total.get(&standing.total_minor) else { continue };
            for at in places {
                let found = &mut all[*at];
                if matches!(&found.document, Some(Document::Payout(new)) if is_duplicate(new, &found.date, &standing)) {
                    let id = &standing.payout_id;
                    found.held = Some(format!(
                        "payout {id} in the books has the same day, amount and lines: if it is the same payout, leave this one out"
                    ));
                }
            }
        }
        if page.next_page_token.is_empty() {
            return Ok(());
        }
        page_token = page.next_page_token;
    }
}

/// Compares a file's payout with the one that stands in the books under its id. `day` is the day on which it would be posted.
fn compare(mut found: Found, day: &str, lines: &[feed::PayoutLine], booked: &PayoutReceived) -> Found {
    let amount = decimal_of(booked.total_minor, &booked.currency_code);
    let remedy = format!("if the file is right, `payouts withdraw {} --reason …`, and import it again", found.id);
    found.fate = Fate::There;
    if booked.total_minor == found.amount_minor {
        // Of a payout in parts, this is only the last part.
        if lines.len() <= PAYOUT_LINES && !is_within(lines, &booked.lines) {
            found.notes.push(format!("the books have it with other lines: {remedy}"));
        }
    } else if lines.len() < booked.lines.len() && is_within(lines, &booked.lines) {
        found.notes.push(format!("the file has only a part of it: the books have {amount}"));
    } else {
        return found.wrong(format!("the books have a payout of this id over {amount}: {remedy}"));
    }
    if booked.date != found.date && booked.date != day {
        found
            .notes
            .push(format!("the books have it on {}. Unless --posting-date chose that day: {remedy}", booked.date));
    }
    found
}

/// Holds back the new documents that should not be booked unasked: payouts that the file's dates may have cut, payouts that were withdrawn and come
/// again unchanged, and payouts or statements whose rows may be booked already. Each becomes [`Fate::Wrong`] with its reason, unless a person
/// confirmed its id.
///
/// `notes` are the file's. The notes on cut payouts move from there to the payouts.
pub fn hold_back(all: &mut [Found], notes: &mut Vec<String>, is_confirmed: impl Fn(&str) -> bool) {
    let mut incomplete = take_incomplete(notes);
    for found in all.iter_mut().filter(|found| found.fate != Fate::There) {
        let Some(why) = found.held.take().or_else(|| incomplete.remove(&found.id)) else { continue };
        found.fate = match &found.fate {
            Fate::Wrong(problem) => Fate::Wrong(format!("{problem}; {why}")),
            _ if is_confirmed(&found.id) => continue,
            _ => Fate::Wrong(format!("{why}; or confirm it as it is (--confirm {})", found.id)),
        };
    }
}

/// Converts each payout for the books.
pub(super) async fn found(
    books: &Books,
    choices: &Choices,
    kept: &Kept,
    payouts: Vec<Payout>,
) -> Result<Vec<Found>, Failure> {
    let mut all: Vec<Found> = Vec::with_capacity(payouts.len());
    for payout in payouts {
        let Payout { line: _, id, provider, currency, date, total_minor, lines } = payout;
        let day = if choices.posting_date.is_empty() { date.to_string() } else { choices.posting_date.clone() };
        let mut found = Found {
            id: id.clone(),
            of: provider.clone(),
            date: date.to_string(),
            amount_minor: total_minor,
            currency,
            lines: lines.len(),
            fate: Fate::New,
            notes: Vec::new(),
            differs: false,
            document: None,
            previewed: 0,
            held: None,
        };
        let lines: Vec<feed::PayoutLine> = lines.iter().map(line).collect();
        let wire::Payout { payout: known, withdrawal, .. } = booked(books, &id).await?.unwrap_or_default();
        if let Some(known) = known.as_ref().filter(|_| withdrawal.is_none()) {
            // PayPal's rows name no payout. Where an earlier import did not see a withdrawal, the next one got its rows.
            if provider == "PayPal" && !is_within(&known.lines, &lines) {
                let is_new = |earlier: &&mut Found| earlier.fate == Fate::New && earlier.currency == currency;
                for earlier in all.iter_mut().rev().take_while(is_new) {
                    earlier.held = Some(format!("the books may have its rows in payout {id}: withdraw that one first"));
                }
            }
            all.push(compare(found, &day, &lines, known));
            continue;
        }
        let account =
            match paid(choices, kept.providers.get(&provider), &format!("the account that {provider} pays to")) {
                Ok(account) => account,
                Err(why) => {
                    all.push(found.wrong(why));
                    continue;
                }
            };
        let fact = PayoutReceived {
            payout_id: id,
            provider,
            entity: account.entity,
            currency_code: currency.to_string(),
            date: day,
            bank: account.bank,
            lines,
            total_minor,
        };
        if let Some((known, wire::PayoutWithdrawal { person, reason, .. })) = known.zip(withdrawal) {
            let head = |payout: &PayoutReceived| PayoutReceived { lines: Vec::new(), ..payout.clone() };
            let kinds = |payout: &PayoutReceived| {
                payout.lines.iter().map(|line| (line.kind, line.amount_minor)).collect::<Vec<_>>()
            };
            if head(&known) == head(&fact) && (fact.lines.len() > PAYOUT_LINES || kinds(&known) == kinds(&fact)) {
                found.held = Some(format!("{person} withdrew it, and it has not changed: {reason}"));
            }
        }
        found.document = Some(Document::Payout(fact));
        all.push(found);
    }
    mark_duplicates(books, &mut all).await?;
    Ok(all)
}

/// Submits a payout, and returns its exceptions.
pub(super) async fn submit(books: &Books, fact: PayoutReceived, dry_run: bool) -> Result<Vec<String>, Failure> {
    let mut told = Vec::new();
    for part in parts::payouts(fact).map_err(Failure::Usage)? {
        let (request_id, person) = (request_id(dry_run), books.person.clone());
        let request = wire::ReceivePayoutRequest { request_id, payout: Some(part), person, dry_run };
        let received = ask!(books, SettlementServiceClient, receive_payout, request)?;
        told.extend(notes(&received.payout.unwrap_or_default()));
    }
    Ok(told)
}

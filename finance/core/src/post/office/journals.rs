//! Manual journals, for transactions that the network's documents do not cover. One person prepares, another approves. Numbers are gapless within
//! each legal entity, so that a missing journal shows. Rejected journals keep their number.

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency};
use stockmesh_proto::feed::v1::{JournalApproved, JournalLine, JournalPrepared, JournalRejected};
use stockmesh_types::{LegalEntity, NodeId, OrderId, Reason, Reject};

use super::handed::{Handed, Offered, check_may_approve, note, open_day, reason};
use crate::accounts::check_manual;
use crate::journal::Posting;
use crate::limits::JOURNAL_LINES;
use crate::outcome::Stop;
use crate::post::incoming::fingerprint;
use crate::records::{Approval, Decision, Journal, ManualLine, journal_key, journal_series_key};
use crate::rules::JOURNAL_MANUAL;
use crate::tables::{Closes, Documents, Ledger, Posted};

pub(super) fn journal_prepared<B: Closes + Documents + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &JournalPrepared,
) -> Posted<Offered, B> {
    let journal_id = OrderId::new(&fact.journal_id).map_err(|reject| reject.field("journal.journal_id"))?;
    let key = journal_key(journal_id.as_str());
    match books.document(&key)? {
        None => {}
        Some(known) if known == fingerprint(fact) => return Ok(Offered::Repeated),
        Some(_) => {
            let message =
                format!("a journal {journal_id} with another content is in the books: give this one an id of its own");
            return Err(Reject::new(Reason::DocumentIdReused, message).field("journal.journal_id").into());
        }
    }
    let why = reason(&fact.reason, "journal.reason")?;
    let reversed = match fact.reverses_journal_id.as_str() {
        "" => None,
        reverses => Some(reversible(books, reverses)?),
    };
    let (entity, currency, lines) = match &reversed {
        Some(reversed) => {
            check_reversal(fact, reversed)?;
            let negative = |line: &ManualLine| ManualLine { amount_minor: -line.amount_minor, ..line.clone() };
            (reversed.entity.clone(), reversed.currency, reversed.lines.iter().map(negative).collect())
        }
        None => {
            let entity = LegalEntity::new(&fact.entity).map_err(|reject| reject.field("journal.entity"))?;
            let currency = currency(&fact.currency_code, "journal.currency_code")?;
            (entity, currency, lines(&fact.lines)?)
        }
    };
    let date = open_day(books, &fact.date, &entity, &handed.author, "journal.date")?;
    let number = books.next_number(journal_series_key(&entity))?;
    if let Some(mut reversed) = reversed {
        reversed.reversed_by = journal_id.to_string();
        books.put_journal(reversed);
    }
    let journal = Journal {
        seq: handed.seq(),
        journal_id: journal_id.to_string(),
        number,
        entity,
        currency,
        date,
        reason: why,
        lines,
        reverses: fact.reverses_journal_id.clone(),
        state: Approval::Pending,
        prepared_by: handed.author.name.clone(),
        prepared_time_ms: handed.time_ms(),
        decision: None,
        entry_number: 0,
        reversed_by: String::new(),
        is_approved_alone: false,
    };
    books.put_journal(journal);
    books.put_document(key, fingerprint(fact));
    Ok(Offered::Taken)
}

pub(super) fn journal_approved<B: Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &JournalApproved,
) -> Posted<Offered, B> {
    let mut journal = known_journal(books, &fact.journal_id)?;
    let note = note(&fact.note, "note")?;
    if let Some(repeated) = decided_alike(&journal, handed, Approval::Posted)? {
        return Ok(repeated);
    }
    handed.check_second_or_alone(books.settings(), &journal.prepared_by, &format!("journal {}", journal.journal_id))?;
    journal.is_approved_alone = journal.prepared_by == handed.author.name;
    let people = (&handed.author, journal.prepared_by.as_str());
    check_may_approve(books, journal.date, &journal.entity, people, "journal_id")?;
    let postings = journal.lines.iter().map(posting).collect();
    let Journal { journal_id, number, entity, currency, date, reason, reverses, .. } = &journal;
    let what = if reverses.is_empty() { String::new() } else { format!(" reverses {reverses}:") };
    let description = format!("{} {number} ({journal_id}){what} {reason}", JOURNAL_MANUAL.title);
    books.enter_postings(JOURNAL_MANUAL.name, entity, *currency, &handed.stamp_on(*date), description, postings)?;
    journal.entry_number = books.head().number;
    decide(books, journal, handed, Approval::Posted, note);
    Ok(Offered::Taken)
}

pub(super) fn journal_rejected<B: Closes>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &JournalRejected,
) -> Posted<Offered, B> {
    let journal = known_journal(books, &fact.journal_id)?;
    let why = reason(&fact.reason, "reason")?;
    if let Some(repeated) = decided_alike(&journal, handed, Approval::Rejected)? {
        return Ok(repeated);
    }
    // The journal that it would have taken back stands again.
    if !journal.reverses.is_empty() {
        let mut reversed = known_journal(books, &journal.reverses)?;
        reversed.reversed_by.clear();
        books.put_journal(reversed);
    }
    decide(books, journal, handed, Approval::Rejected, why);
    Ok(Offered::Taken)
}

fn decide<B: Closes>(books: &mut B, mut journal: Journal, handed: &Handed<'_>, state: Approval, note: String) {
    journal.state = state;
    journal.decision = Some(Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note });
    books.put_journal(journal);
}

pub(super) fn known_journal<B: Closes>(books: &mut B, journal_id: &str) -> Posted<Journal, B> {
    let unknown = || {
        Reject::new(
            Reason::UnknownJournal,
            format!("there is no journal {journal_id}: `stockmesh-finance journals list` has them all"),
        )
        .field("journal_id")
    };
    OrderId::new(journal_id).map_err(|reject| reject.field("journal_id"))?;
    Ok(books.journal(journal_id)?.ok_or_else(unknown)?)
}

/// Looks up a journal that may be reversed.
fn reversible<B: Closes>(books: &mut B, journal_id: &str) -> Posted<Journal, B> {
    let field = "journal.reverses_journal_id";
    let journal = match known_journal(books, journal_id) {
        Err(Stop::Refuse(reject)) => return Err(reject.field(field).into()),
        other => other?,
    };
    let refuse = |message| Err(Reject::new(Reason::JournalReversed, message).field(field).into());
    if journal.state != Approval::Posted {
        return refuse(format!("journal {journal_id} is not posted: there is nothing to take back"));
    }
    if !journal.reversed_by.is_empty() {
        return refuse(format!("journal {journal_id} is taken back by journal {}", journal.reversed_by));
    }
    Ok(journal)
}

/// Handles a second decision on a journal: the same decision changes nothing, and a different decision is refused.
fn decided_alike(journal: &Journal, handed: &Handed<'_>, state: Approval) -> Result<Option<Offered>, Reject> {
    let Some(decision) = &journal.decision else { return Ok(None) };
    if journal.state == state && decision.by == handed.author.name {
        return Ok(Some(Offered::Repeated));
    }
    let word = if journal.state == Approval::Posted { "approved" } else { "rejected" };
    let message = format!("journal {} was {word} by {}", journal.journal_id, decision.by);
    Err(Reject::new(Reason::JournalDecided, message).field("journal_id"))
}

/// Checks that a reversal gives no lines, and no entity or currency other than the reversed journal's.
fn check_reversal(fact: &JournalPrepared, reversed: &Journal) -> Result<(), Reject> {
    if !fact.lines.is_empty() {
        let message = "a reversal has the lines of the journal that it takes back: give none";
        return Err(Reject::new(Reason::InvalidValue, message).field("journal.lines"));
    }
    for (given, known, field) in [
        (fact.entity.as_str(), reversed.entity.as_str(), "journal.entity"),
        (fact.currency_code.as_str(), reversed.currency.code(), "journal.currency_code"),
    ] {
        if !given.is_empty() && given != known {
            let message = format!("journal {} is in {known}: leave this empty, or say the same", reversed.journal_id);
            return Err(Reject::new(Reason::InvalidValue, message).field(field));
        }
    }
    Ok(())
}

fn lines(wire: &[JournalLine]) -> Result<Vec<ManualLine>, Reject> {
    let field = "journal.lines";
    if wire.len() < 2 {
        return Err(Reject::new(Reason::MissingField, "a journal has two lines at least").field(field));
    }
    if wire.len() > JOURNAL_LINES {
        let message = format!("{} lines: a journal has {JOURNAL_LINES} at most; hand it in as several", wire.len());
        return Err(Reject::new(Reason::TooManyLines, message).field(field));
    }
    let lines = wire.iter().enumerate().map(line).collect::<Result<Vec<_>, Reject>>()?;
    // Each amount is bounded, and so is their number: the sum fits.
    let sum: i64 = lines.iter().map(|line| line.amount_minor).sum();
    if sum != 0 {
        let message = format!("debits less credits are {sum} minor units, and must be 0");
        return Err(Reject::new(Reason::Unbalanced, message).field(field));
    }
    Ok(lines)
}

fn line((n, wire): (usize, &JournalLine)) -> Result<ManualLine, Reject> {
    let field = |part: &str| format!("journal.lines[{n}].{part}");
    let JournalLine { account, amount_minor, node, channel } = wire;
    check_manual(account).map_err(|reject| reject.field(field("account")))?;
    if *amount_minor == 0 {
        return Err(Reject::new(Reason::InvalidValue, "a line of 0 says nothing").field(field("amount_minor")));
    }
    if amount_minor.unsigned_abs() > MAX_AMOUNT_MINOR.unsigned_abs() {
        let message = format!("an amount is {MAX_AMOUNT_MINOR} minor units at most");
        return Err(Reject::new(Reason::AmountTooLarge, message).field(field("amount_minor")));
    }
    if !node.is_empty() {
        NodeId::new(node).map_err(|reject| reject.field(field("node")))?;
    }
    if !channel.is_empty() {
        OrderId::new(channel).map_err(|reject| reject.field(field("channel")))?;
    }
    Ok(ManualLine {
        account: account.clone(),
        amount_minor: *amount_minor,
        node: node.clone(),
        channel: channel.clone(),
    })
}

fn posting(line: &ManualLine) -> Posting {
    let ManualLine { account, amount_minor, node, channel } = line;
    Posting {
        account: account.clone(),
        amount_minor: *amount_minor,
        node: node.clone(),
        channel: channel.clone(),
        ..Posting::default()
    }
}

//! People match bank lines, undo matches, withdraw statements, book opening balances and keep rules. Undoing posts the reverse on the line's own day,
//! so a line that is matched again counts once on every day.
//!
//! Must not know: what a part posts, how matches are proposed.

use std::collections::BTreeSet;

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, required};
use stockmesh_proto::feed::v1::{
    BankLineMatched, BankLineUnmatched, BankOpeningBooked, BankRuleSet, BankStatementWithdrawn,
};
use stockmesh_types::{LegalEntity, Money, Reason, Reject};

use super::bank::{document_of, known_statement};
use super::bank_parts::{Reconciling, apply, check_account, check_part, check_takings, check_undo};
use super::handed::{Handed, Offered, check_may_post, check_open, note, reason};
use super::invoices::known_invoice;
use super::payments::may_pay_alone;
use crate::accounts::{BANK, Role, VAT_DUE, chart_line};
use crate::journal::Posting;
use crate::outcome::Stop;
use crate::records::{
    BankItem, BankMatch, BankPart, BankRule, Exception, Mismatch, PartKind, Resolution, Statement, banked_document,
    judged_minor,
};
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::Posted;
use crate::unbanked::{masked_rule, squeezed};

/// Rules of the entries that this module posts.
pub const BANK_MATCHED: &str = "bank.matched/1";
/// See [`BANK_MATCHED`].
pub const BANK_UNMATCHED: &str = "bank.unmatched/1";
/// See [`BANK_MATCHED`].
pub const BANK_OPENED: &str = "bank.opened/1";

const MAX_PARTS: usize = 200;
const MAX_RULES: usize = 200;

/// A line of a statement, if it is open or matched as the caller expects.
fn line_of(statement: &Statement, line: u32, is_open: bool) -> Result<BankItem, Reject> {
    let found = statement.numbered().find(|(number, _, open)| *number == line && *open == is_open);
    let message = if is_open { "this line is matched already" } else { "this line is not matched" };
    Ok(found.ok_or_else(|| Reject::new(Reason::NothingToResolve, message).field("line"))?.1.clone())
}

/// The description of a line's entry. It names the supplier of each bill, in the order of their postings.
fn described<B: Reconciling>(
    books: &mut B,
    prefix: &str,
    (item, parts): (&BankItem, &[BankPart]),
    note: &str,
) -> Posted<String, B> {
    let mut text = format!("{prefix} {}", if item.text.is_empty() { &item.reference } else { &item.text });
    let names_bills = books.settings().practice >= CUSTOMER_ACCOUNTS;
    for part in parts.iter().filter(|part| names_bills && part.kind == PartKind::Bill) {
        let bill = known_invoice(books, &part.id, "id")?;
        text += &format!(", bill {} of supplier {}", bill.invoice_number, bill.supplier);
    }
    Ok(if note.is_empty() { text } else { format!("{text}: {note}") })
}

pub(super) fn line_matched<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &BankLineMatched,
) -> Posted<Offered, B> {
    let statement = known_statement(books, &fact.statement_id)?;
    if !(1..=MAX_PARTS).contains(&fact.parts.len()) {
        return Err(Reject::new(Reason::TooManyLines, format!("a line has 1 to {MAX_PARTS} parts"))
            .field("parts")
            .into());
    }
    let read = |(n, part): (usize, &stockmesh_proto::feed::v1::BankLinePart)| {
        BankPart::try_from(part).map_err(|reject| reject.within(&format!("parts[{n}]")))
    };
    let parts = fact.parts.iter().enumerate().map(read).collect::<Result<_, _>>()?;
    match_line(books, handed, statement, fact.line, (parts, note(&fact.note, "note")?))
}

pub(super) fn match_line<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    mut statement: Statement,
    line: u32,
    (parts, note): (Vec<BankPart>, String),
) -> Posted<Offered, B> {
    let (item, mut seen) = (line_of(&statement, line, true)?, BTreeSet::new());
    for (n, one) in parts.iter().enumerate() {
        let field = format!("parts[{n}]");
        let is_refund = one.kind == PartKind::Order && one.amount_minor < 0;
        if one.kind != PartKind::Account && !seen.insert((one.kind, &one.id, one.date, is_refund)) {
            return Err(Reject::new(Reason::DuplicateLine, "this part stands twice").field(field).into());
        }
        match check_part(books, &statement, &item.document, one) {
            Err(Stop::Refuse(reject)) => return Err(reject.field(field).into()),
            other => other?,
        }
    }
    let left_minor = item.amount_minor - parts.iter().map(|one| one.amount_minor).sum::<i64>();
    if left_minor != 0 {
        let left = Money { currency: statement.currency, minor: left_minor.abs() };
        return Err(Reject::new(Reason::Unbalanced, format!("the parts differ from the line by {left}"))
            .field("parts")
            .into());
    }
    check_takings(books, &statement, item.date, &parts)?;
    let judged_minor = judged_minor(&parts);
    if judged_minor > 0 && !may_pay_alone(books.settings(), handed, judged_minor) {
        handed.author.check_second(&statement.received_by, "this statement")?;
    }
    let day = books.open_day_from(&statement.entity, item.date);
    check_may_post(books, day, &statement.entity, &handed.author, "line")?;

    if !item.document.is_empty() {
        books.note_booked(&item.document, "")?;
    }
    let matched = BankMatch { seq: handed.seq(), parts, decision: handed.decision(note.clone()) };
    let postings = apply(books, &statement, (&matched, item.date), 1)?;
    let (stamp, about) = (handed.stamp_on(item.date), described(books, "Bank line", (&item, &matched.parts), &note)?);
    books.enter_postings(BANK_MATCHED, &statement.entity, statement.currency, &stamp, about, postings)?;
    let resolution =
        Resolution { by: handed.author.name.clone(), time_ms: handed.time_ms(), note, account: String::new() };
    for exception in statement.exceptions.iter_mut().filter(|one| one.line == line) {
        exception.resolution.get_or_insert_with(|| resolution.clone());
    }
    statement.lines[line as usize - 1] = BankItem { document: String::new(), matched: Some(matched), ..item };
    books.put_statement(statement);
    Ok(Offered::Taken)
}

/// The match of a line, if it can be undone. A line that was matched on import, or resolved with one document or account, gets the parts that stand
/// for that.
fn to_undo<B: Reconciling>(books: &mut B, statement: &Statement, line: u32, item: &BankItem) -> Posted<BankMatch, B> {
    if let Some(matched) = &item.matched {
        check_undo(books, matched)?;
        return Ok(matched.clone());
    }
    let latest = statement.exceptions.iter().rfind(|one| one.line == line).and_then(|one| one.resolution.as_ref());
    let (account, (kind, id)) = (latest.map_or("", |one| &one.account), banked_document(&item.document));
    if kind == "vat-return" || account == VAT_DUE {
        let message = "this VAT payment was not matched on the Bank page, and can't be undone: correct it by a journal";
        return Err(Reject::new(Reason::InvalidValue, message).field("line").into());
    }
    let document =
        document_of(books, statement, id)?.map(|found| BankPart::new(PartKind::Document, id, found.amount_minor));
    let rest_minor = item.amount_minor - document.as_ref().map_or(0, |part| part.amount_minor);
    let rest = (!account.is_empty() && rest_minor != 0).then(|| BankPart::new(PartKind::Account, account, rest_minor));
    Ok(BankMatch { seq: 0, parts: document.into_iter().chain(rest).collect(), decision: Default::default() })
}

fn undo<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    statement: &mut Statement,
    (line, mut matched): (u32, BankMatch),
) -> Posted<(), B> {
    let item = statement.lines[line as usize - 1].clone();
    // A resolution has noted no base for the VAT return, so none is taken back.
    let plain = item.matched.is_none().then(|| matched.parts.pop_if(|part| part.kind == PartKind::Account)).flatten();
    let mut postings = apply(books, statement, (&matched, item.date), -1)?;
    if let Some(BankPart { id, amount_minor, .. }) = plain {
        postings.extend(pair(statement, -amount_minor, id));
    }
    let (stamp, about) =
        (handed.stamp_on(item.date), described(books, "Undone: bank line", (&item, &matched.parts), "")?);
    books.enter_postings(BANK_UNMATCHED, &statement.entity, statement.currency, &stamp, about, postings)?;
    let (amount_minor, detail) = (item.amount_minor, format!("{:?} {:?} is not matched", item.reference, item.text));
    statement.exceptions.retain(|one| one.line != line);
    let at = statement.exceptions.partition_point(|one| one.line < line);
    statement
        .exceptions
        .insert(at, Exception { line, reason: Mismatch::NotMatched, amount_minor, detail, resolution: None });
    statement.lines[line as usize - 1] = BankItem { document: String::new(), matched: None, ..item };
    Ok(())
}

/// Postings of money that comes into a statement's account from another one.
fn pair(statement: &Statement, in_minor: i64, other: String) -> Vec<Posting> {
    let sides = [(format!("{BANK}:{}", statement.bank), in_minor), (other, -in_minor)];
    sides.map(|(account, amount_minor)| Posting { account, amount_minor, ..Posting::default() }).into()
}

pub(super) fn line_unmatched<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &BankLineUnmatched,
) -> Posted<Offered, B> {
    let mut statement = known_statement(books, &fact.statement_id)?;
    let item = line_of(&statement, fact.line, false)?;
    check_may_post(
        books,
        books.open_day_from(&statement.entity, item.date),
        &statement.entity,
        &handed.author,
        "line",
    )?;
    let matched = to_undo(books, &statement, fact.line, &item)?;
    undo(books, handed, &mut statement, (fact.line, matched))?;
    books.put_statement(statement);
    Ok(Offered::Taken)
}

/// Undoes the match that has a document among its parts, if there is one.
pub(super) fn unmatch_document<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    statement_id: &str,
    id: &str,
) -> Posted<(), B> {
    let Some(mut statement) = books.statement(statement_id)? else { return Ok(()) };
    let has_it =
        |matched: &BankMatch| matched.parts.iter().any(|part| part.kind == PartKind::Document && part.id == id);
    let found = statement.numbered().find_map(|(line, item, _)| Some((line, item.matched.clone().filter(has_it)?)));
    if let Some(found) = found {
        check_undo(books, &found.1)?;
        undo(books, handed, &mut statement, found)?;
        books.put_statement(statement);
    }
    Ok(())
}

pub(super) fn statement_withdrawn<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &BankStatementWithdrawn,
) -> Posted<Offered, B> {
    let (mut statement, note) = (known_statement(books, &fact.statement_id)?, reason(&fact.reason, "reason")?);
    let before = books.statements_beside(&statement)?.into_iter().max_by_key(|other| other.seq);
    if before.as_ref().is_some_and(|other| other.seq > statement.seq) {
        let message = "only an account's latest statement can be withdrawn";
        return Err(Reject::new(Reason::StatementGap, message).field("statement_id").into());
    }
    check_open(books, statement.from_date, &statement.entity)?;
    check_may_post(books, statement.from_date, &statement.entity, &handed.author, "statement_id")?;
    let mut matches = Vec::new();
    for (line, item, _) in statement.numbered().filter(|(_, item, is_open)| !is_open || !item.document.is_empty()) {
        matches.push((line, to_undo(books, &statement, line, item)?));
    }
    for matched in matches {
        undo(books, handed, &mut statement, matched)?;
    }
    let booked_minor = statement.opening_booked_minor;
    post_opening(books, handed, &mut statement, -booked_minor)?;
    (statement.exceptions, statement.withdrawal) = (Vec::new(), Some(handed.decision(note)));
    books.reach_statement(before.as_ref().unwrap_or(&statement));
    books.put_statement(statement);
    Ok(Offered::Taken)
}

fn post_opening<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    statement: &mut Statement,
    minor: i64,
) -> Posted<(), B> {
    if minor != 0 {
        let stamp = handed.stamp_on(statement.from_date.plus_days(-1));
        let postings = pair(statement, minor, chart_line(Role::OpeningEquity).name.to_owned());
        let about = format!("Opening balance of bank account {}", statement.bank);
        books.enter_postings(BANK_OPENED, &statement.entity, statement.currency, &stamp, about, postings)?;
        statement.opening_booked_minor += minor;
    }
    Ok(())
}

/// The service has compared the amount with the books.
pub(super) fn opening_booked<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &BankOpeningBooked,
) -> Posted<Offered, B> {
    let mut statement = known_statement(books, &fact.statement_id)?;
    if fact.amount_minor == 0 || fact.amount_minor.unsigned_abs() > MAX_AMOUNT_MINOR.unsigned_abs() {
        return Err(Reject::new(Reason::InvalidValue, "the amount is 0, or too large").field("amount_minor").into());
    }
    handed.check_second_or_alone(books.settings(), &statement.received_by, "this statement")?;
    let day = books.open_day_from(&statement.entity, statement.from_date.plus_days(-1));
    check_may_post(books, day, &statement.entity, &handed.author, "statement_id")?;
    post_opening(books, handed, &mut statement, fact.amount_minor)?;
    books.put_statement(statement);
    Ok(Offered::Taken)
}

pub(super) fn rule_set<B: Reconciling>(books: &mut B, fact: &BankRuleSet) -> Posted<Offered, B> {
    let (entity, rule) =
        (LegalEntity::new(&fact.entity).map_err(|reject| reject.field("entity"))?, required(&fact.rule, "rule")?);
    let (text, letters) = (rule.text.trim().to_owned(), squeezed(&rule.text));
    if letters.chars().count() < 3 || text.chars().count() > 60 {
        let message = "a rule's text has at least 3 letters or digits, and at most 60 characters";
        return Err(Reject::new(Reason::InvalidValue, message).field("rule.text").into());
    }
    let mut known = books.bank_rules(&entity)?;
    let is_same = |other: &str| squeezed(other) == letters || squeezed(&masked_rule(other)) == letters;
    known.rules.retain(|other| other.incoming != rule.incoming || !is_same(&other.text));
    if !rule.account.is_empty() {
        check_account(books.settings(), &rule.account, rule.tax_rate_ppm)
            .map_err(|reject| reject.field("rule.account"))?;
        if known.rules.len() >= MAX_RULES {
            return Err(Reject::new(Reason::TooManyLines, format!("there are {MAX_RULES} rules already"))
                .field("rule")
                .into());
        }
        known.rules.push(BankRule {
            text,
            incoming: rule.incoming,
            account: rule.account.clone(),
            tax_rate_ppm: rule.tax_rate_ppm,
        });
    }
    books.put_bank_rules(&entity, known);
    Ok(Offered::Taken)
}

//! Bank statements. Each line is matched with a document: a payment, payout, voucher or currency exchange. The match uses the line's reference, or
//! else the line's text if the amounts agree. Such a line posts nothing, because its document already posted the amount. The other
//! lines are exceptions, which people match (`bank_matches`), or resolve with one document or account.

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency};
use stockmesh_proto::feed::v1::{BankLine, BankLineResolved, BankStatementReceived};
use stockmesh_types::{BusinessDate, LegalEntity, OrderId, Reason, Reject};

use super::bank_matches::match_line;
use super::bank_parts::{Reconciling, check_plain};
use super::handed::{Handed, Offered, check_may_post, reason};
use super::vat_returns::open_minor;
use crate::accounts::{BANK, VAT_DUE, is_part};
use crate::journal::Posting;
use crate::limits::STATEMENT_LINES;
use crate::post::incoming::{fingerprint, plausible};
use crate::records::{
    Approval, BankItem, BankPart, Exception, Mismatch, PartKind, Resolution, Statement, exchange_keys, payment_key,
    payout_key, statement_key, vat_return_key, voucher_key,
};
use crate::rules::BANK_RESOLVED;
use crate::settings::practice::NAMED_IN_TEXT;
use crate::tables::{Banking, Documents, Posted};
use crate::unbanked::words;
use crate::vat::Scheme;

/// Longest text of a line, characters.
const MAX_TEXT: usize = 200;

/// A payment, payout, voucher or side of an exchange, as a bank would book it.
pub(super) struct Expected {
    pub key: String,
    pub amount_minor: i64,
    /// Statement that has it; empty: none yet.
    pub statement_id: String,
}

pub(super) fn statement_received<B: Banking + Documents>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &BankStatementReceived,
) -> Posted<Offered, B> {
    let mut statement = read_statement(handed, fact)?;
    let key = statement_key(&statement.statement_id);
    // A withdrawn statement leaves its id free.
    let stands = books.statement(&statement.statement_id)?.is_some();
    match books.document(&key)?.filter(|_| stands) {
        None => {}
        Some(known) if known == fingerprint(fact) => return Ok(Offered::Repeated),
        Some(_) => {
            let message = format!("a statement {} with another content is in the books", statement.statement_id);
            return Err(Reject::new(Reason::DocumentIdReused, message).field("statement.statement_id").into());
        }
    }
    if let Some(before) = books.bank_account(&statement.entity, &statement.bank, statement.currency)? {
        let adds_lines = fact.adds_to_booked_days && statement.to_date >= before.to_date;
        if statement.from_date <= before.to_date && !adds_lines {
            let message = format!("the statements of this account reach to {} already", before.to_date);
            return Err(Reject::new(Reason::StatementGap, message).field("statement.from_date").into());
        }
        if statement.opening_minor != before.closing_minor {
            let message = format!(
                "the statement before it ends on {} at {} minor units: one is missing, or the balance is wrong",
                before.to_date, before.closing_minor
            );
            return Err(Reject::new(Reason::StatementGap, message).field("statement.opening_minor").into());
        }
    }
    let mut exceptions = Vec::new();
    for n in 0..statement.lines.len() {
        exceptions.extend(match_bank_line(books, &mut statement, n)?);
    }
    statement.exceptions = exceptions;
    books.reach_statement(&statement);
    books.put_document(key, fingerprint(fact));
    books.put_statement(statement);
    Ok(Offered::Taken)
}

/// Matches a line by the document that it names.
fn match_bank_line<B: Banking>(books: &mut B, statement: &mut Statement, n: usize) -> Posted<Option<Exception>, B> {
    let BankItem { amount_minor, reference, text, .. } = statement.lines[n].clone();
    let number = u32::try_from(n + 1).unwrap_or(u32::MAX);
    let exception =
        |reason, amount_minor, detail| Some(Exception { line: number, reason, amount_minor, detail, resolution: None });
    let named = match document_of(books, statement, &reference)? {
        None if books.settings().practice >= NAMED_IN_TEXT => named_in_text(books, statement, n)?,
        named => named,
    };
    let Some(expected) = named else {
        let detail = format!("{reference:?} {text:?} is no payment, payout, voucher or exchange of this account");
        return Ok(exception(Mismatch::NotMatched, amount_minor, detail));
    };
    if !expected.statement_id.is_empty() {
        let detail = format!("{reference} is on statement {} already", expected.statement_id);
        return Ok(exception(Mismatch::BookedTwice, amount_minor, detail));
    }
    statement.lines[n].document.clone_from(&expected.key);
    books.note_booked(&expected.key, &statement.statement_id)?;
    if expected.amount_minor == amount_minor {
        return Ok(None);
    }
    let detail =
        format!("{reference} is {} minor units in the books, and {amount_minor} at the bank", expected.amount_minor);
    Ok(exception(Mismatch::AmountDiffers, amount_minor - expected.amount_minor, detail))
}

/// The document that has the line's amount and is named within its reference or text, if there is exactly one.
fn named_in_text<B: Banking>(books: &mut B, statement: &Statement, n: usize) -> Posted<Option<Expected>, B> {
    let BankItem { amount_minor, reference, text, .. } = &statement.lines[n];
    let mut found: Option<Expected> = None;
    for word in words(reference).chain(words(text)) {
        let expected = document_of(books, statement, word)?;
        let fits = |one: &Expected| one.amount_minor == *amount_minor && one.statement_id.is_empty();
        let Some(expected) = expected.filter(fits) else { continue };
        if found.as_ref().is_some_and(|other| other.key != expected.key) {
            return Ok(None);
        }
        found = Some(expected);
    }
    Ok(found)
}

/// The document that a statement's account should show under an id.
pub(super) fn document_of<B: Banking>(books: &mut B, statement: &Statement, id: &str) -> Posted<Option<Expected>, B> {
    if id.is_empty() {
        return Ok(None);
    }
    let of = |entity: &LegalEntity, bank: &str, currency| {
        *entity == statement.entity && bank == statement.bank && currency == statement.currency
    };
    if let Some(payment) = books.payment(id)?
        && payment.state == Approval::Posted
        && of(&payment.entity, &payment.bank, payment.currency)
    {
        let (amount_minor, statement_id) = (-payment.total_minor, payment.statement_id);
        return Ok(Some(Expected { key: payment_key(id), amount_minor, statement_id }));
    }
    if let Some(payout) = books.payout(id)?
        && payout.withdrawal.is_none()
        && of(&payout.entity, &payout.bank, payout.currency)
    {
        let (amount_minor, statement_id) = (payout.total_minor, payout.statement_id);
        return Ok(Some(Expected { key: payout_key(id), amount_minor, statement_id }));
    }
    if let Some(voucher) = books.voucher(id)?
        && voucher.state == Approval::Posted
        && of(&voucher.entity, &voucher.bank, voucher.currency)
    {
        let (amount_minor, statement_id) = (voucher.bank_minor, voucher.statement_id);
        return Ok(Some(Expected { key: voucher_key(id), amount_minor, statement_id }));
    }
    for key in exchange_keys(id) {
        if let Some(side) = books.exchange(&key)?
            && side.total_minor != 0
            && of(&side.entity, &side.bank, side.currency)
        {
            let (amount_minor, statement_id) = (side.total_minor, side.statement_id);
            return Ok(Some(Expected { key, amount_minor, statement_id }));
        }
    }
    Ok(None)
}

pub(super) fn bank_line_resolved<B: Reconciling>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &BankLineResolved,
) -> Posted<Offered, B> {
    let BankLineResolved { statement_id, line, document_id, account, reason: why } = fact;
    let mut statement = known_statement(books, statement_id)?;
    let note = reason(why, "resolution.reason")?;
    // With both, the account takes the difference.
    let may_differ = books.settings().practice >= NAMED_IN_TEXT && !account.is_empty();
    if account.is_empty() == document_id.is_empty() && !may_differ {
        let message = "give either the payment or payout that the line is, or the account that it is booked to";
        return Err(Reject::new(Reason::MissingField, message).field("resolution.account").into());
    }
    // A supplier's invoice or credit note that no payment has settled.
    if let Some(item) = statement.lines.get((*line as usize).wrapping_sub(1)).filter(|_| account.is_empty())
        && document_of(books, &statement, document_id)?.is_none()
        && books.invoice(document_id)?.is_some()
    {
        let parts = vec![BankPart::new(PartKind::Bill, document_id, item.amount_minor)];
        return match_line(books, handed, statement, *line, (parts, note));
    }
    handed.check_second_or_alone(books.settings(), &statement.received_by, &format!("statement {statement_id}"))?;
    let at = |exception: &Exception| exception.line == *line && exception.resolution.is_none();
    let at = statement.exceptions.iter().position(at);
    let item = statement.lines.get((*line as usize).wrapping_sub(1)).cloned();
    let Some((at, item)) = at.zip(item) else {
        let message = format!("line {line} of statement {statement_id} has nothing to be resolved");
        return Err(Reject::new(Reason::NothingToResolve, message).field("resolution.line").into());
    };
    let vat_return = books.vat_return(&statement.entity, document_id)?;
    let vat_return = vat_return.filter(|filed| filed.currency == statement.currency);
    let document = match &vat_return {
        Some(filed) => {
            let (key, amount_minor) = (vat_return_key(filed.entity.as_str(), document_id), -open_minor(books, filed)?);
            Some((amount_minor != 0).then_some(Expected { key, amount_minor, statement_id: String::new() }))
        }
        None if document_id.is_empty() => None,
        None => Some(document_of(books, &statement, document_id)?),
    };
    let fits = |one: &Expected| {
        let same = one.amount_minor == item.amount_minor || may_differ;
        same && one.statement_id.is_empty() && item.document.is_empty()
    };
    let document = match document.map(|found| found.filter(fits)) {
        Some(None) => {
            let message = format!(
                "{document_id} is no payment, payout, voucher or exchange of this account over {} minor units that no statement has yet",
                item.amount_minor
            );
            return Err(Reject::new(Reason::NotThisDocument, message).field("resolution.document_id").into());
        }
        found => found.flatten(),
    };
    if !account.is_empty() {
        check_plain(books.settings(), account).map_err(|reject| reject.field("resolution.account"))?;
    }
    let whole_minor = statement.exceptions[at].amount_minor;
    let booked_minor = document.as_ref().map_or(whole_minor, |document| item.amount_minor - document.amount_minor);
    let debt = vat_return.as_ref().zip(document.as_ref()).map(|(filed, paid)| (filed.account(), -paid.amount_minor));
    if booked_minor != 0 || debt.is_some() {
        let day = books.open_day_from(&statement.entity, item.date);
        check_may_post(books, day, &statement.entity, &handed.author, "resolution.statement_id")?;
        let bank = format!("{BANK}:{}", statement.bank);
        let debt = debt.unwrap_or_default();
        // A payment of VAT that is no return's amount belongs to the latest one.
        let latest =
            if account == VAT_DUE { books.last_vat_return(&statement.entity, Scheme::Domestic)? } else { None };
        let account = latest.map_or_else(|| account.clone(), |filed| filed.account());
        let amounts = [(bank, booked_minor - debt.1), debt, (account, -booked_minor)];
        let posting = |(account, amount_minor)| Posting { account, amount_minor, ..Posting::default() };
        let postings = amounts.into_iter().filter(|(_, minor)| *minor != 0).map(posting).collect();
        let about = format!("{} {line} of statement {statement_id}", BANK_RESOLVED.title);
        let (entity, currency, stamp) = (statement.entity.clone(), statement.currency, handed.stamp_on(day));
        books.enter_postings(BANK_RESOLVED.name, &entity, currency, &stamp, about, postings)?;
    }
    if let Some(document) = document {
        if vat_return.is_none() {
            books.note_booked(&document.key, statement_id)?;
        }
        if let Some(item) = statement.lines.get_mut((*line as usize).wrapping_sub(1)) {
            item.document = document.key;
        }
    }
    statement.exceptions[at].resolution =
        Some(Resolution { by: handed.author.name.clone(), time_ms: handed.time_ms(), note, account: account.clone() });
    books.put_statement(statement);
    Ok(Offered::Taken)
}

pub(super) fn known_statement<B: Banking>(books: &mut B, statement_id: &str) -> Posted<Statement, B> {
    let unknown = || {
        Reject::new(
            Reason::UnknownStatement,
            format!("there is no statement {statement_id}: `stockmesh-finance bank list` has them all"),
        )
        .field("resolution.statement_id")
    };
    OrderId::new(statement_id).map_err(|reject| reject.field("resolution.statement_id"))?;
    Ok(books.statement(statement_id)?.ok_or_else(unknown)?)
}

/// Validates a statement without the books.
fn read_statement(handed: &Handed<'_>, fact: &BankStatementReceived) -> Result<Statement, Reject> {
    let within = |field: &'static str| move |reject: Reject| reject.field(format!("statement.{field}"));
    let statement_id = OrderId::new(&fact.statement_id).map_err(within("statement_id"))?.to_string();
    if !is_part(&fact.bank) {
        let message = "the bank is named by the last part of its account: letters, digits and dashes, a capital first";
        return Err(within("bank")(Reject::new(Reason::InvalidValue, message)));
    }
    if fact.account_number.chars().count() > MAX_TEXT {
        let message = format!("an account number has {MAX_TEXT} characters at most");
        return Err(within("account_number")(Reject::new(Reason::TextTooLong, message)));
    }
    let day = |text: &str, field: &'static str| {
        let day = BusinessDate::parse(text).map_err(within(field))?;
        plausible(day).map_err(within(field))?;
        Ok::<_, Reject>(day)
    };
    let (from_date, to_date) = (day(&fact.from_date, "from_date")?, day(&fact.to_date, "to_date")?);
    if to_date < from_date {
        return Err(within("to_date")(Reject::new(Reason::InvalidDate, "the statement ends before it begins")));
    }
    if fact.lines.len() > STATEMENT_LINES {
        let message =
            format!("{} lines: a statement has {STATEMENT_LINES} at most; hand it in as several", fact.lines.len());
        return Err(within("lines")(Reject::new(Reason::TooManyLines, message)));
    }
    let line = |(n, line)| {
        let read = bank_item(line, (from_date, to_date));
        read.map_err(|reject: Reject| reject.within(&format!("statement.lines[{n}]")))
    };
    let lines = fact.lines.iter().enumerate().map(line).collect::<Result<Vec<_>, _>>()?;
    for (minor, field) in [(fact.opening_minor, "opening_minor"), (fact.closing_minor, "closing_minor")] {
        if !(-MAX_AMOUNT_MINOR..=MAX_AMOUNT_MINOR).contains(&minor) {
            let message = format!("a balance is {MAX_AMOUNT_MINOR} minor units at most");
            return Err(within(field)(Reject::new(Reason::AmountTooLarge, message)));
        }
    }
    let closing: i64 = fact.opening_minor + lines.iter().map(|line| line.amount_minor).sum::<i64>();
    if closing != fact.closing_minor {
        let message = format!("it ends at {} minor units, and opening and lines are {closing}", fact.closing_minor);
        return Err(within("closing_minor")(Reject::new(Reason::Unbalanced, message)));
    }
    Ok(Statement {
        seq: handed.seq(),
        statement_id,
        bank: fact.bank.clone(),
        entity: LegalEntity::new(&fact.entity).map_err(within("entity"))?,
        currency: currency(&fact.currency_code, "statement.currency_code")?,
        from_date,
        to_date,
        opening_minor: fact.opening_minor,
        closing_minor: fact.closing_minor,
        lines,
        received_by: handed.author.name.clone(),
        received_time_ms: handed.time_ms(),
        exceptions: Vec::new(),
        opening_booked_minor: 0,
        withdrawal: None,
        account_number: fact.account_number.clone(),
    })
}

fn bank_item(wire: &BankLine, (from, to): (BusinessDate, BusinessDate)) -> Result<BankItem, Reject> {
    let BankLine { date, amount_minor, reference, text } = wire;
    let date = BusinessDate::parse(date).map_err(|reject| reject.field("date"))?;
    if date < from || date > to {
        let message = format!("{date} is not within the statement, which is of {from} to {to}");
        return Err(Reject::new(Reason::InvalidDate, message).field("date"));
    }
    if *amount_minor == 0 || !(-MAX_AMOUNT_MINOR..=MAX_AMOUNT_MINOR).contains(amount_minor) {
        let message = format!("an amount is not 0, and {MAX_AMOUNT_MINOR} minor units at most");
        return Err(Reject::new(Reason::InvalidValue, message).field("amount_minor"));
    }
    for (text, field) in [(reference, "reference"), (text, "text")] {
        if text.chars().count() > MAX_TEXT {
            let message = format!("{field} is longer than {MAX_TEXT} characters");
            return Err(Reject::new(Reason::TextTooLong, message).field(field));
        }
    }
    let (reference, text) = (reference.trim().to_owned(), text.trim().to_owned());
    Ok(BankItem { date, amount_minor: *amount_minor, reference, text, document: String::new(), matched: None })
}

//! Payouts of payment providers and marketplaces. A payout clears the orders that it names. Each difference raises an exception, and stays on a
//! separate account until a second person resolves it.

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency, specified};
use stockmesh_proto::feed::v1::{PayoutLine, PayoutLineKind, PayoutLineResolved, PayoutReceived};
use stockmesh_types::{BusinessDate, LegalEntity, OrderId, Reason, Reject};

use super::handed::{Handed, Offered, check_may_post, open_day, reason};
use crate::accounts::{BANK, DISPUTES, PAYMENT_FEES, PAYOUT_RESERVE, Role, chart_line, check_manual, is_part};
use crate::journal::Posting;
use crate::limits::PAYOUT_LINES;
use crate::post::incoming::fingerprint;
use crate::post::unpaid::clearable;
use crate::records::{
    Exception, Mismatch, PaidOut, Payout, PayoutItem, PayoutKind, Resolution, Sale, order_key, payout_key,
};
use crate::rules::{PAYOUT_RECEIVED, PAYOUT_RESOLVED};
use crate::settings::practice;
use crate::settle::{Settled, find_payments, settle};
use crate::tables::{Banking, Closes, Documents, Ledger, Posted, Read, Sales};

/// Longest reference of a payment, in bytes.
const MAX_REFERENCE: usize = 255;

pub(super) fn payout_received<B: Banking + Closes + Documents + Ledger + Sales>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PayoutReceived,
) -> Posted<Offered, B> {
    let mut payout = read_payout(fact)?;
    let key = payout_key(&payout.payout_id);
    let withdrawn = books.payout(&payout.payout_id)?.filter(|known| known.withdrawal.is_some());
    match books.document(&key)?.filter(|_| withdrawn.is_none()) {
        None => {}
        Some(known) if known == fingerprint(fact) => return Ok(Offered::Repeated),
        Some(_) => {
            let message = format!("a payout {} with another content is in the books", payout.payout_id);
            return Err(Reject::new(Reason::DocumentIdReused, message).field("payout.payout_id").into());
        }
    }
    payout.date = open_day(books, &fact.date, &payout.entity.clone(), &handed.author, "payout.date")?;
    payout.seq = handed.seq();
    payout.received_by = handed.author.name.clone();
    payout.received_time_ms = handed.time_ms();
    find_payments(&mut payout, |key| books.referred(key))?;
    let terms = books.settings().settlement.providers.get(&payout.provider).cloned();
    let (entity, currency) = (payout.entity.clone(), payout.currency);
    let open = |role: Role, order: &str| clearable(books, &entity, chart_line(role).name, currency, order);
    let (settled, exceptions) = settle(&payout.lines, terms.as_ref(), open)?;
    payout.exceptions = exceptions;
    let told = note_paid_out(books, &payout, &settled)?;
    let postings = postings(&payout, &settled, &told);
    let title = PAYOUT_RECEIVED.title;
    let about = format!("{title} {} of {}", payout.payout_id, payout.provider);
    books.enter_postings(PAYOUT_RECEIVED.name, &entity, currency, &handed.stamp_on(payout.date), about, postings)?;
    payout.entry_number = books.head().number;
    books.put_document(key.clone(), fingerprint(fact));
    if let Some(withdrawn) = withdrawn {
        payout.replaces = Some(withdrawn.seq);
        books.put_replaced_payout(withdrawn);
    }
    books.put_payout(payout);
    Ok(Offered::Taken)
}

pub(super) fn payout_resolved<B: Banking + Closes + Ledger>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PayoutLineResolved,
) -> Posted<Offered, B> {
    let PayoutLineResolved { payout_id, line, account, reason: why } = fact;
    let mut payout = known_payout(books, payout_id, "resolution.payout_id")?;
    let note = reason(why, "resolution.reason")?;
    check_manual(account).map_err(|reject| reject.field("resolution.account"))?;
    handed.check_second_or_alone(books.settings(), &payout.received_by, &format!("payout {payout_id}"))?;
    let today = handed.incoming.body.business_date.clone();
    let day = books.open_day_from(&payout.entity, BusinessDate::parse(&today)?.max(payout.date));
    check_may_post(books, day, &payout.entity, &handed.author, "resolution.payout_id")?;
    let item = payout.lines.get((*line as usize).wrapping_sub(1)).cloned();
    let resolution =
        Resolution { by: handed.author.name.clone(), time_ms: handed.time_ms(), note, account: account.clone() };
    let mut credit_minor = 0;
    let open = |exception: &&mut Exception| exception.line == *line && exception.resolution.is_none();
    let mut found = false;
    for exception in payout.exceptions.iter_mut().filter(open) {
        found = true;
        credit_minor += on_account(exception);
        exception.resolution = Some(resolution.clone());
    }
    let Some(item) = item.filter(|_| found && payout.withdrawal.is_none()) else {
        let message = format!("line {line} of payout {payout_id} has nothing to be resolved");
        return Err(Reject::new(Reason::NothingToResolve, message).field("resolution.line").into());
    };
    let order_id = item.order_id;
    if account == chart_line(Role::PaymentsInTransit).name
        && let Some(mut payments) = books.order_payments(&order_id)?
        && payments.are_paid_to(&payout.entity, payout.currency)
    {
        payments.transit_minor -= credit_minor;
        books.put_order_payments(payments);
    }
    let postings = [(chart_line(Role::SettlementDifferences).name, credit_minor), (account.as_str(), -credit_minor)]
        .into_iter()
        .filter(|(_, amount_minor)| *amount_minor != 0)
        .map(|(account, amount_minor)| posting(account.to_owned(), amount_minor, &order_id))
        .collect();
    let about = format!("{} {line} of payout {payout_id}", PAYOUT_RESOLVED.title);
    let (entity, currency) = (payout.entity.clone(), payout.currency);
    books.enter_postings(PAYOUT_RESOLVED.name, &entity, currency, &handed.stamp_on(day), about, postings)?;
    books.put_payout(payout);
    Ok(Offered::Taken)
}

pub(super) fn known_payout<B: Banking>(books: &mut B, payout_id: &str, field: &str) -> Posted<Payout, B> {
    let unknown = || {
        Reject::new(
            Reason::UnknownPayout,
            format!("there is no payout {payout_id}: `stockmesh-finance payouts list` has them all"),
        )
        .field(field)
    };
    OrderId::new(payout_id).map_err(|reject| reject.field(field))?;
    Ok(books.payout(payout_id)?.ok_or_else(unknown)?)
}

/// Amount that an exception left on the account of differences, credits positive.
#[must_use]
pub(super) fn on_account(exception: &Exception) -> i64 {
    match exception.reason {
        Mismatch::FeeDiffers => -exception.amount_minor,
        _ => exception.amount_minor,
    }
}

pub(super) fn posting(account: String, amount_minor: i64, order_id: &str) -> Posting {
    Posting { account, amount_minor, order_id: order_id.to_owned(), ..Posting::default() }
}

/// The note that a line leaves on its order.
pub(super) fn paid_out(payout: &Payout, line: &PayoutItem, settled: &Settled) -> PaidOut {
    PaidOut {
        payout_id: payout.payout_id.clone(),
        reference: line.reference.clone(),
        kind: line.kind,
        amount_minor: settled.cleared_minor,
        fee_minor: line.fee_minor,
    }
}

/// Records each payout line on its order. Returns the part of each line's fee that a desk reported earlier, and that is already posted.
fn note_paid_out<B: Banking + Sales>(books: &mut B, payout: &Payout, settled: &[Settled]) -> Read<Vec<i64>, B> {
    let (mut told, notes) = (vec![0; settled.len()], books.settings().practice >= practice::PAYMENTS_AT_DESK);
    for ((line, settled), told_minor) in payout.lines.iter().zip(settled).zip(&mut told) {
        let paid = paid_out(payout, line, settled);
        if line.at_desk {
            let Some(mut payments) = books.order_payments(&line.order_id)? else { continue };
            let before_minor = payments.untaken_fee_minor().max(0);
            payments.payouts.push(paid);
            *told_minor = before_minor - payments.untaken_fee_minor().max(0);
            payments.transit_minor -= settled.cleared_minor - *told_minor;
            books.put_order_payments(payments);
        } else if !line.order_id.is_empty() && paid.amount_minor != 0 && notes {
            // A desk may tell of the order later.
            let key = order_key(&line.order_id);
            let is_same = |sale: &Sale| sale.entity == payout.entity && sale.currency == payout.currency;
            if let Some(mut sale) = books.sale(&key)?.filter(is_same) {
                sale.money.payouts.push(paid);
                books.put_sale(key, sale);
            }
        }
    }
    Ok(told)
}

/// Account that a payout line clears when no desk tracks the order's payments.
pub(in crate::post) fn cleared(kind: PayoutKind, provider: &str) -> String {
    match kind {
        PayoutKind::Sale => chart_line(Role::PspClearing).name.to_owned(),
        PayoutKind::Refund => chart_line(Role::RefundsPayable).name.to_owned(),
        PayoutKind::Fee => format!("{PAYMENT_FEES}:{provider}"),
        PayoutKind::Chargeback | PayoutKind::ChargebackReversed => DISPUTES.to_owned(),
        PayoutKind::ReserveHeld | PayoutKind::ReserveReleased => format!("{PAYOUT_RESERVE}:{provider}"),
        PayoutKind::Other => chart_line(Role::SettlementDifferences).name.to_owned(),
    }
}

/// `told`: the part of each line's fee that is already posted.
pub(super) fn postings(payout: &Payout, settled: &[Settled], told: &[i64]) -> Vec<Posting> {
    let differences = chart_line(Role::SettlementDifferences).name;
    let (provider, mut postings) = (&payout.provider, Vec::new());
    let mut post = |account: String, amount_minor, order_id: &str| {
        if amount_minor != 0 {
            postings.push(posting(account, amount_minor, order_id));
        }
    };
    post(format!("{BANK}:{}", payout.bank), payout.total_minor, "");
    for ((line, settled), told_minor) in payout.lines.iter().zip(settled).zip(told) {
        let order = line.order_id.as_str();
        let account = if line.at_desk {
            chart_line(Role::PaymentsInTransit).name.to_owned()
        } else {
            cleared(line.kind, provider)
        };
        post(account, told_minor - settled.cleared_minor, order);
        post(differences.to_owned(), -settled.difference_minor, order);
        post(format!("{PAYMENT_FEES}:{provider}"), settled.fee_minor - told_minor, order);
        post(differences.to_owned(), settled.fee_difference_minor, order);
    }
    postings
}

/// Validates a payout without the books. Its date must still be checked against them.
fn read_payout(fact: &PayoutReceived) -> Result<Payout, Reject> {
    let within = |field: &'static str| move |reject: Reject| reject.field(format!("payout.{field}"));
    let payout_id = OrderId::new(&fact.payout_id).map_err(within("payout_id"))?.to_string();
    for (text, field) in [(&fact.provider, "provider"), (&fact.bank, "bank")] {
        if !is_part(text) {
            let message =
                format!("{field} is the last part of an account: letters, digits and dashes, a capital first");
            return Err(Reject::new(Reason::InvalidValue, message).field(format!("payout.{field}")));
        }
    }
    if fact.lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, "the payout has no lines").field("payout.lines"));
    }
    if fact.lines.len() > PAYOUT_LINES {
        let message = format!("{} lines: a payout has {PAYOUT_LINES} at most; hand it in as several", fact.lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("payout.lines"));
    }
    let line = |(n, line)| payout_line(line).map_err(|reject: Reject| reject.within(&format!("payout.lines[{n}]")));
    let lines = fact.lines.iter().enumerate().map(line).collect::<Result<Vec<_>, _>>()?;
    // At most 2,000 lines of bounded amounts: the sum fits.
    let sum: i64 = lines.iter().map(|line| line.amount_minor - line.fee_minor).sum();
    if sum != fact.total_minor {
        let message = format!("the total is {} minor units, and amounts less fees are {sum}", fact.total_minor);
        return Err(Reject::new(Reason::Unbalanced, message).field("payout.total_minor"));
    }
    Ok(Payout {
        seq: 0,
        payout_id,
        provider: fact.provider.clone(),
        entity: LegalEntity::new(&fact.entity).map_err(within("entity"))?,
        currency: currency(&fact.currency_code, "payout.currency_code")?,
        date: BusinessDate::parse(&fact.date).map_err(within("date"))?,
        bank: fact.bank.clone(),
        lines,
        total_minor: fact.total_minor,
        received_by: String::new(),
        received_time_ms: 0,
        exceptions: Vec::new(),
        entry_number: 0,
        statement_id: String::new(),
        withdrawal: None,
        replaces: None,
    })
}

fn payout_line(wire: &PayoutLine) -> Result<PayoutItem, Reject> {
    let PayoutLine { kind, order_id, amount_minor, fee_minor, reference } = wire;
    // Whether the kind names an order, and the sign of its amount.
    let (kind, ordered, positive) = match specified::<PayoutLineKind>(*kind, "kind")? {
        PayoutLineKind::Unspecified => {
            return Err(Reject::new(Reason::UnspecifiedEnum, "the kind is not set").field("kind"));
        }
        PayoutLineKind::Sale => (PayoutKind::Sale, true, true),
        PayoutLineKind::Refund => (PayoutKind::Refund, true, false),
        PayoutLineKind::Fee => (PayoutKind::Fee, false, false),
        PayoutLineKind::Chargeback => (PayoutKind::Chargeback, true, false),
        PayoutLineKind::ChargebackReversed => (PayoutKind::ChargebackReversed, true, true),
        PayoutLineKind::ReserveHeld => (PayoutKind::ReserveHeld, false, false),
        PayoutLineKind::ReserveReleased => (PayoutKind::ReserveReleased, false, true),
        PayoutLineKind::Other => (PayoutKind::Other, false, *amount_minor >= 0),
    };
    if ordered {
        OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?;
    } else if !order_id.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, "a line of this kind names no order").field("order_id"));
    }
    if *amount_minor == 0 || (*amount_minor > 0) != positive {
        let sign = if positive { "above 0: the provider pays" } else { "below 0: the provider takes" };
        let message = format!("the amount is {amount_minor}, and of this kind it is {sign}");
        return Err(Reject::new(Reason::InvalidValue, message).field("amount_minor"));
    }
    for (minor, field) in [(amount_minor, "amount_minor"), (fee_minor, "fee_minor")] {
        if !(-MAX_AMOUNT_MINOR..=MAX_AMOUNT_MINOR).contains(minor) {
            let message = format!("an amount is {MAX_AMOUNT_MINOR} minor units at most");
            return Err(Reject::new(Reason::AmountTooLarge, message).field(field));
        }
    }
    if kind == PayoutKind::Other && reference.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, "a line of this kind says what it is").field("reference"));
    }
    if reference.len() > MAX_REFERENCE || reference.chars().any(char::is_control) {
        let message = format!("a reference has {MAX_REFERENCE} bytes at most, and no control characters");
        return Err(Reject::new(Reason::InvalidValue, message).field("reference"));
    }
    Ok(PayoutItem {
        kind,
        order_id: order_id.clone(),
        amount_minor: *amount_minor,
        fee_minor: *fee_minor,
        reference: reference.clone(),
        at_desk: false,
    })
}

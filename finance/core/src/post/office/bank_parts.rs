//! The parts of a bank line: whether each may be posted, its postings, and its effect on the document that it settles. A sign of -1 undoes them.
//!
//! Must not know: who matches, and how a statement records it.

use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_types::{BusinessDate, NodeId, PartyId, Reason, Reject};

use super::bank::document_of;
use super::invoices::known_invoice;
use super::payments::check_bank;
use super::vat_returns::open_minor;
use crate::accounts::{BANK, Role, UNAPPLIED_CASH, chart_line, check_manual, is_posted_to, part};
use crate::journal::Posting;
use crate::open_items::{is_customers, needs_customer};
use crate::period::Period;
use crate::records::{
    BankMatch, BankPart, ExchangeSide, PartKind, Price, Statement, TRANSFER_PREFIX, Tax, exchange_keys, order_key,
};
use crate::rules::{Amount, INVOICE_MATCHED, Line, Rule, cr, dr};
use crate::settings::Settings;
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::{Banking, Closes, Ledger, Nodes, Posted, Sales, Suppliers};
use crate::takings::Takings;
use crate::taxes::{TaxKind, tax_account};
use crate::vat::is_purchase;

pub(super) trait Reconciling: Banking + Closes + Ledger + Nodes + Sales + Suppliers {}
impl<B: Banking + Closes + Ledger + Nodes + Sales + Suppliers> Reconciling for B {}

/// These two only tell the tax ledger the direction of the VAT on income.
static TAXED_INCOME: Rule = Rule { name: "", title: "", lines: &[cr(Role::TaxPayable, Amount::Taxes)] };
static INCOME_PAID_BACK: Rule = Rule { name: "", title: "", lines: &[dr(Role::TaxPayable, Amount::Taxes)] };

fn refuse<T, B: Reconciling>(reason: Reason, message: impl Into<String>) -> Posted<T, B> {
    Err(Reject::new(reason, message).into())
}

/// Refuses an amount that is not a part of the open one. Both count as money that comes in.
fn check_open<B: Reconciling>(statement: &Statement, minor: i64, open_minor: i64, what: &str) -> Posted<(), B> {
    if (open_minor.min(0)..=open_minor.max(0)).contains(&minor) {
        return Ok(());
    }
    let money = |minor: i64| stockmesh_types::Money { currency: statement.currency, minor: minor.abs() };
    let message = match open_minor {
        0 => format!("nothing is open on {what}"),
        _ if open_minor.signum() != minor.signum() => format!("the money for {what} goes the other way"),
        _ => format!("only {} is open on {what}, not {}", money(open_minor), money(minor)),
    };
    refuse::<_, B>(Reason::MoreThanOpen, message)
}

/// Refuses an account that takes no posting without a document, or without a customer.
pub(super) fn check_plain(settings: &Settings, account: &str) -> Result<(), Reject> {
    if is_customers(account) && settings.practice >= CUSTOMER_ACCOUNTS {
        return Err(needs_customer(account));
    }
    check_manual(account)
}

/// Whether people may post a bank line to an account. Banks and VAT have kinds and fields of their own.
pub(super) fn check_account(settings: &Settings, account: &str, tax_rate_ppm: u32) -> Result<(), Reject> {
    check_plain(settings, account)?;
    let refuse = |message: &str| Err(Reject::new(Reason::InvalidValue, message));
    if account == BANK || account.starts_with(&format!("{BANK}:")) {
        return refuse("money between own accounts is a transfer");
    }
    if is_posted_to(account, Role::InputTax) {
        return refuse("enter VAT as the rate of an expense");
    }
    if tax_rate_ppm > 1_000_000 {
        return refuse("a VAT rate is at most 100 %");
    }
    if tax_rate_ppm > 0 && !is_purchase(account) && !account.starts_with("Income:") {
        return refuse("this account bears no VAT");
    }
    Ok(())
}

/// Checks a part against the books. `own` is the key of the document that the line names already, with another amount.
pub(super) fn check_part<B: Reconciling>(
    books: &mut B,
    statement: &Statement,
    own: &str,
    one: &BankPart,
) -> Posted<(), B> {
    let BankPart { kind, id, amount_minor: minor, tax_rate_ppm, .. } = one;
    let (entity, currency) = (&statement.entity, statement.currency);
    if *minor == 0 || minor.unsigned_abs() > MAX_AMOUNT_MINOR.unsigned_abs() {
        return refuse::<_, B>(Reason::InvalidValue, "the amount of a part is 0, or too large");
    }
    if *tax_rate_ppm > 0 && *kind != PartKind::Account {
        return refuse::<_, B>(Reason::InvalidValue, "only a part with an account has VAT of its own");
    }
    match kind {
        PartKind::Document => match document_of(books, statement, id)? {
            Some(found) if !found.statement_id.is_empty() && found.key != own => {
                refuse::<_, B>(Reason::NotThisDocument, "another bank line is matched with this already")
            }
            Some(found) if found.amount_minor == *minor => Ok(()),
            Some(_) => refuse::<_, B>(
                Reason::NotThisDocument,
                "a payment or payout is matched with its whole amount: add a part for the difference",
            ),
            None => refuse::<_, B>(Reason::NotThisDocument, format!("{id} is no document of this bank account")),
        },
        PartKind::Bill => {
            let invoice = known_invoice(books, id, "id")?;
            if (&invoice.entity, invoice.currency) != (entity, currency) {
                return refuse::<_, B>(Reason::CurrencyMismatch, "the bill is of another legal entity or currency");
            }
            if invoice.reserved_minor != 0 && minor.abs() > invoice.open_minor().abs() {
                let number = &invoice.invoice_number;
                let message = format!(
                    "{number} is in a payment or run that is not posted yet: post that if it is this line, or else reject it"
                );
                return refuse::<_, B>(Reason::MoreThanOpen, message);
            }
            check_open::<B>(statement, *minor, -invoice.open_minor(), &invoice.invoice_number)
        }
        PartKind::Invoice => {
            let open_minor = books.open_on(entity, chart_line(Role::AccountsReceivable).name, currency, id)?;
            check_open::<B>(statement, *minor, if id.is_empty() { 0 } else { open_minor }, &format!("order {id}"))
        }
        PartKind::Customer => {
            let credit_minor = -books.open_on(entity, UNAPPLIED_CASH, currency, PartyId::new(id)?.as_str())?;
            check_open::<B>(statement, (*minor).min(0), -credit_minor.max(0), "this customer's credit")
        }
        PartKind::Prepayment => match books.sale(&order_key(id))? {
            Some(sale) if (&sale.entity, sale.currency) == (entity, currency) => Ok(()),
            _ => refuse::<_, B>(Reason::UnknownOrder, format!("{id} is no order of this legal entity and currency")),
        },
        PartKind::Order if books.order_payments(id)?.is_some() => {
            refuse::<_, B>(Reason::NotThisDocument, format!("the payments of order {id} are recorded on its page"))
        }
        PartKind::Order => {
            let open_minor = books.open_on(entity, chart_line(order_account(one)).name, currency, id)?;
            check_open::<B>(statement, *minor, if id.is_empty() { 0 } else { open_minor }, &format!("order {id}"))
        }
        PartKind::CardTakings | PartKind::Cash => match books.node(&NodeId::new(id)?)? {
            Some(node) if node.entity == *entity => Ok(()),
            _ => refuse::<_, B>(Reason::UnknownNode, format!("{id} is no site of this legal entity")),
        },
        PartKind::Transfer if *id == statement.bank => {
            refuse::<_, B>(Reason::InvalidValue, "a transfer needs another account")
        }
        PartKind::Transfer => Ok(check_bank(id)?),
        PartKind::VatReturn => match books.vat_return(entity, id)?.filter(|filed| filed.currency == currency) {
            Some(filed) => check_open::<B>(statement, *minor, -open_minor(books, &filed)?, "this VAT return"),
            None => refuse::<_, B>(Reason::NotThisDocument, format!("{id} is no filed VAT return in this currency")),
        },
        PartKind::Account if *tax_rate_ppm > 0 && books.settings().country_of(entity.as_str()).is_none() => {
            refuse::<_, B>(Reason::InvalidValue, "the company has no country yet, so it has no VAT")
        }
        PartKind::Account => Ok(check_account(books.settings(), id, *tax_rate_ppm)?),
        PartKind::Journal => Ok(()),
    }
}

/// Refuses to take more out of a site's card takings or cash than it had. Days of net refunds since then don't lower that: the money had left.
pub(super) fn check_takings<B: Reconciling>(
    books: &mut B,
    statement: &Statement,
    line_date: BusinessDate,
    parts: &[BankPart],
) -> Posted<(), B> {
    let takings = || parts.iter().filter_map(|one| Some((takings_account(one)?, one)));
    if takings().next().is_none() {
        return Ok(());
    }
    let balances = books.balances_until(&statement.entity, Period::of(statement.to_date).plus(1_200))?;
    for (account, one) in takings() {
        let same = || takings().filter(|(other, _)| *other == account).map(|(_, one)| one);
        let taken: i64 = same().map(|one| one.amount_minor).sum();
        let held = balances.iter().find(|(name, currency, _)| *name == account && *currency == statement.currency);
        // A refund day that the line settles is in `taken` already.
        let last_day = same().filter_map(|one| one.date).max();
        let since = last_day.map_or(line_date, |day| day.plus_days(1));
        let of = Takings { entity: &statement.entity, account: &account, currency: statement.currency, since };
        let open_minor = held.map_or(0, |held| held.2) + books.net_refunds(of)?;
        let what = if one.kind == PartKind::Cash { "the cash" } else { "the card takings" };
        check_open::<B>(statement, taken.max(0), open_minor.max(0), &format!("{what} of {}", one.id))?;
    }
    Ok(())
}

fn order_account(one: &BankPart) -> Role {
    if one.amount_minor > 0 { Role::PspClearing } else { Role::RefundsPayable }
}

fn takings_account(one: &BankPart) -> Option<String> {
    let role = [(PartKind::CardTakings, Role::CardClearing), (PartKind::Cash, Role::CashClearing)];
    let (_, role) = role.into_iter().find(|(kind, _)| *kind == one.kind)?;
    Some(format!("{}:{}", chart_line(role).name, part(&one.id)))
}

fn posting(account: impl Into<String>, amount_minor: i64) -> Posting {
    Posting { account: account.into(), amount_minor, ..Posting::default() }
}

/// Posts `in_minor` against an account, less the VAT in it, and notes its base for the VAT return.
fn post_account<B: Reconciling>(books: &mut B, statement: &Statement, one: &BankPart, in_minor: i64) -> Vec<Posting> {
    let (rate, gross) = (i128::from(one.tax_rate_ppm), i128::from(in_minor.abs()));
    let tax_minor = i64::try_from((2 * gross * rate + 1_000_000 + rate) / (2 * (1_000_000 + rate))).unwrap_or(0);
    let country = books.settings().country_of(statement.entity.as_str()).filter(|_| rate > 0).unwrap_or_default();
    let tax = |sign: i64| Tax {
        jurisdiction: country.to_owned(),
        vat: true,
        rate_ppm: one.tax_rate_ppm,
        taxable_minor: sign * (in_minor.abs() - tax_minor),
        tax_minor: sign * tax_minor,
    };
    let (is_income, debit) = (one.id.starts_with("Income:"), tax(-in_minor.signum()));
    let (rule, kind, noted) = match (is_income, in_minor > 0) {
        (true, true) => (&TAXED_INCOME, TaxKind::Supplies, tax(1)),
        (true, false) => (&INCOME_PAID_BACK, TaxKind::Returns, tax(1)),
        (false, _) => (&INVOICE_MATCHED, TaxKind::Purchases, debit.clone()),
    };
    if rate > 0 || is_purchase(&one.id) {
        let price = Price { sales_minor: noted.taxable_minor, taxes: vec![noted], ..Price::default() };
        books.note_taxes(rule, &Line { price, ..Line::new() });
    }
    let tax_posting = posting(tax_account(kind, &debit.jurisdiction), debit.tax_minor);
    let tax_posting = Posting { jurisdiction: debit.jurisdiction, tax_rate_ppm: one.tax_rate_ppm, ..tax_posting };
    vec![posting(&one.id, debit.taxable_minor), tax_posting]
}

/// Id and record key under which part `at` of a match waits for the other account's statement.
fn transfer_of(matched: &BankMatch, at: usize) -> (String, String) {
    let id = format!("{TRANSFER_PREFIX}{}-{at}", matched.seq);
    let [_, key] = exchange_keys(&id);
    (id, key)
}

/// Refuses to undo a transfer while the other account's line is matched with it.
pub(super) fn check_undo<B: Reconciling>(books: &mut B, matched: &BankMatch) -> Posted<(), B> {
    for (at, one) in matched.parts.iter().enumerate().filter(|(_, one)| one.kind == PartKind::Transfer) {
        if books.exchange(&transfer_of(matched, at).1)?.is_some_and(|side| !side.statement_id.is_empty()) {
            let message = format!("a line of the account {} is matched with this transfer: undo that first", one.id);
            return refuse::<_, B>(Reason::InvalidValue, message);
        }
    }
    Ok(())
}

/// Settles the documents of a checked match, and returns its postings. Their entry must follow at once.
pub(super) fn apply<B: Reconciling>(
    books: &mut B,
    statement: &Statement,
    (matched, date): (&BankMatch, BusinessDate),
    sign: i64,
) -> Posted<Vec<Posting>, B> {
    let mut postings = Vec::new();
    for (at, one) in matched.parts.iter().enumerate() {
        let (id, in_minor) = (one.id.as_str(), sign * one.amount_minor);
        let of_order = |role| Posting { order_id: id.to_owned(), ..posting(chart_line(role).name, -in_minor) };
        match one.kind {
            PartKind::Document => {
                if let Some(document) = document_of(books, statement, id)? {
                    books.note_booked(&document.key, if sign > 0 { &statement.statement_id } else { "" })?;
                }
            }
            PartKind::Journal => {}
            PartKind::Bill => {
                let mut invoice = known_invoice(books, id, "id")?;
                invoice.note_bank_line(matched.seq, date, -in_minor, sign < 0);
                invoice.settle(-in_minor);
                books.put_invoice(invoice);
                postings.push(posting(chart_line(Role::AccountsPayable).name, -in_minor));
            }
            PartKind::Invoice => {
                books.mark_changed_sale(&order_key(id));
                postings.push(of_order(Role::AccountsReceivable));
            }
            PartKind::Customer => {
                postings.push(Posting { order_id: id.to_owned(), ..posting(UNAPPLIED_CASH, -in_minor) })
            }
            PartKind::Prepayment => postings.push(of_order(Role::TransferClearing)),
            PartKind::Order => postings.push(of_order(order_account(one))),
            PartKind::CardTakings | PartKind::Cash => {
                let account = takings_account(one).unwrap_or_default();
                postings.push(Posting { node: id.to_owned(), ..posting(account, -in_minor) });
            }
            PartKind::Transfer => {
                let (exchange_id, key) = transfer_of(matched, at);
                let side = ExchangeSide {
                    seq: matched.seq,
                    exchange_id,
                    entity: statement.entity.clone(),
                    currency: statement.currency,
                    date,
                    bank: id.to_owned(),
                    total_minor: if sign > 0 { -in_minor } else { 0 },
                    statement_id: String::new(),
                };
                books.put_exchange(key, side);
                postings.push(posting(format!("{BANK}:{id}"), -in_minor));
            }
            PartKind::VatReturn => {
                let filed = books.vat_return(&statement.entity, id)?;
                postings.extend(filed.map(|filed| posting(filed.account(), -in_minor)));
            }
            PartKind::Account => postings.extend(post_account(books, statement, one, in_minor)),
        }
    }
    let bank_minor: i64 = postings.iter().map(|one| -one.amount_minor).sum();
    postings.insert(0, posting(format!("{BANK}:{}", statement.bank), bank_minor));
    postings.retain(|one| one.amount_minor != 0);
    Ok(postings)
}

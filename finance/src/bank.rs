//! Bank accounts as the books stand: both balances with what lies between them, and the things that open lines may settle.
//!
//! Balances are the current ones, whatever the day. A line and its match then cancel out even if their dates differ.
//!
//! Must not know: gRPC, how matches are proposed.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::accounts::{PAYMENT_FEES, Role, chart_line, part};
use stockmesh_finance_core::bank_proposals::{OpenItem, order_number, order_numbers};
use stockmesh_finance_core::records::{
    BankPart, OfficeRecord, PartKind, Statement, TRANSFER_PREFIX, exchange_keys, invoice_key, order_bills_key,
    payee_key, payment_key, payout_key, voucher_key,
};
use stockmesh_proto::finance::v1::BankAccountBalance;
use stockmesh_types::BusinessDate;

use crate::store::{BankKey, Reader, StoreError};

/// Card takings are kept apart by day from so many days before the first open line. Older ones are one amount.
const TAKINGS_DAYS: i64 = 31;
/// Longest time for which a payment or transfer is taken to be on its way.
pub(crate) const IN_TRANSIT_DAYS: i64 = 14;

/// A bank account with its open statements, its first and its latest one, oldest first.
pub(crate) struct Account {
    pub key: BankKey,
    pub balance: BankAccountBalance,
    pub statements: Vec<Statement>,
}

pub(crate) fn account(reader: &Reader, key: BankKey, books_minor: i64) -> Result<Account, StoreError> {
    let mut statements = Vec::new();
    reader.visit_statements(&key, true, |statement| {
        statements.insert(0, statement);
        true
    })?;
    let BankKey { entity, bank, currency: currency_code } = key.clone();
    let mut balance = BankAccountBalance { entity, bank, currency_code, books_minor, ..Default::default() };
    if let Some((first, last)) = statements.first().zip(statements.last()) {
        // A line that names a document of another amount has that document's part in the books already.
        let open = statements.iter().flat_map(|one| &one.exceptions).filter(|one| one.resolution.is_none());
        let (before_minor, journals_minor) = reader.bank_postings(&key, (first.from_date, last.to_date))?;
        let (mut unbanked, mut early): (Vec<_>, Vec<_>) =
            reader.bank_documents(&key, None)?.into_iter().partition(|one| one.date >= first.from_date);
        // An earlier document is part of the opening balance, unless it was still on its way: an open line then has its amount.
        let mut amounts: Vec<i64> = open.clone().map(|one| one.amount_minor).collect();
        early.retain(|one| {
            let is_recent = one.date.days() + IN_TRANSIT_DAYS >= first.from_date.days();
            amounts
                .iter()
                .position(|minor| is_recent && *minor == one.amount_minor)
                .map(|at| amounts.swap_remove(at))
                .is_some()
        });
        let arrived = reader.bank_documents(&key, Some(first.from_date))?;
        let in_transit_minor: i64 = arrived.iter().chain(&early).map(|one| one.amount_minor).sum();
        unbanked.append(&mut early);
        balance = BankAccountBalance {
            first_statement_id: first.statement_id.clone(),
            first_received_by: first.received_by.clone(),
            last_statement_id: last.statement_id.clone(),
            from_date: first.from_date.to_string(),
            to_date: last.to_date.to_string(),
            statement_minor: last.closing_minor,
            open_lines: u32::try_from(open.clone().count()).unwrap_or(u32::MAX),
            open_minor: open.map(|one| one.amount_minor).sum(),
            outstanding_minor: unbanked.iter().map(|one| one.amount_minor).sum::<i64>() + journals_minor,
            opening_difference_minor: first.opening_minor - (before_minor - in_transit_minor),
            ..balance
        };
        let explained_minor = balance.open_minor - balance.outstanding_minor + balance.opening_difference_minor;
        balance.unexplained_minor = last.closing_minor - books_minor - explained_minor;
    }
    Ok(Account { key, balance, statements })
}

pub(crate) fn accounts(reader: &Reader) -> Result<Vec<Account>, StoreError> {
    reader.bank_accounts()?.into_iter().map(|(key, minor)| account(reader, key, minor)).collect()
}

/// Sites of an entity that have a balance on a clearing account: site, account, minor units.
pub(crate) fn site_balances(
    reader: &Reader,
    key: &BankKey,
    role: Role,
) -> Result<Vec<(String, String, i64)>, StoreError> {
    let mut found = Vec::new();
    for node in reader.nodes_of(&key.entity)? {
        let name = format!("{}:{}", chart_line(role).name, part(&node));
        let minor = reader.balance_of(&key.entity, &name)?.get(&key.currency).copied().unwrap_or(0);
        found.extend((minor != 0).then_some((node, name, minor)));
    }
    Ok(found)
}

/// Card takings that no line has settled, by site and day, and the fees of those that are settled, in parts per million.
pub(crate) fn card_takings(reader: &Reader, account: &Account) -> Result<(Vec<BankPart>, Vec<i64>), StoreError> {
    let lines = account.statements.iter().flat_map(Statement::numbered);
    let first_open = lines.filter(|(.., is_open)| *is_open).map(|(_, item, _)| item.date).min();
    let Some(since) = first_open.map(|day| day.plus_days(-TAKINGS_DAYS)) else {
        return Ok(Default::default());
    };
    let (key, mut settled, mut fees) = (&account.key, BTreeMap::<(String, BusinessDate), i64>::new(), Vec::new());
    // A provider may pay into any of the entity's accounts.
    for (other, _) in reader
        .bank_accounts()?
        .iter()
        .filter(|(other, _)| (&other.entity, &other.currency) == (&key.entity, &key.currency))
    {
        reader.visit_statements(other, false, |statement| {
            for matched in statement.lines.iter().filter_map(|item| item.matched.as_ref()) {
                let (cards, mut gross_minor) =
                    (matched.parts.iter().filter(|one| one.kind == PartKind::CardTakings), 0);
                for (one, day) in cards.filter_map(|one| Some((one, one.date?))) {
                    *settled.entry((one.id.clone(), day)).or_default() += one.amount_minor;
                    gross_minor += one.amount_minor;
                }
                let fee = matched
                    .parts
                    .iter()
                    .filter(|one| one.id == PAYMENT_FEES)
                    .map(|one| i128::from(-one.amount_minor))
                    .sum::<i128>();
                fees.extend((fee * 1_000_000).checked_div(gross_minor.into()).and_then(|ppm| i64::try_from(ppm).ok()));
            }
            statement.from_date > since
        })?;
    }
    let mut open = Vec::new();
    for (site, name, balance_minor) in site_balances(reader, key, Role::CardClearing)? {
        let mut days = reader.takings_by_day(key, &name, since)?;
        days.iter_mut().for_each(|(day, minor)| *minor -= settled.get(&(site.clone(), *day)).copied().unwrap_or(0));
        // Vouchers and journals name no day: they have settled the oldest.
        let mut earlier_minor = balance_minor - days.iter().map(|(_, minor)| minor).sum::<i64>();
        for (day, minor) in days {
            let taken_minor = (-earlier_minor).clamp(0, minor.max(0));
            earlier_minor += taken_minor;
            open.push(BankPart { date: Some(day), ..BankPart::new(PartKind::CardTakings, &site, minor - taken_minor) });
        }
        open.push(BankPart::new(PartKind::CardTakings, &site, earlier_minor));
    }
    open.retain(|one| one.amount_minor != 0);
    open.sort_by(|one, other| (one.date, &one.id).cmp(&(other.date, &other.id)));
    Ok((open, fees))
}

fn supplier_name(reader: &Reader, supplier: &str) -> Result<String, StoreError> {
    Ok(match reader.office(&payee_key(supplier))? {
        Some(OfficeRecord::Payee(payee)) => payee.name,
        _ => supplier.to_owned(),
    })
}

fn customer_name(reader: &Reader, customer: String) -> Result<String, StoreError> {
    Ok(reader.buyer(&customer)?.map_or(customer, |buyer| buyer.present.party.name))
}

/// Name of the customer of a voucher's first line; empty: it has none.
fn voucher_customer(reader: &Reader, key: &BankKey, voucher_id: &str) -> Result<String, StoreError> {
    let Some(OfficeRecord::Voucher(voucher)) = reader.office(&voucher_key(voucher_id))? else {
        return Ok(String::new());
    };
    let Some(line) = voucher.lines.into_iter().next() else { return Ok(String::new()) };
    customer_name(reader, reader.customer_of(&key.entity, &key.currency, &line.order_id)?.unwrap_or(line.customer))
}

/// A part with the names that people know it by. `date` stands in where it has no day of its own.
pub(crate) fn named(
    reader: &Reader,
    key: &BankKey,
    part: BankPart,
    date: BusinessDate,
) -> Result<OpenItem, StoreError> {
    let (id, date) = (part.id.clone(), part.date.unwrap_or(date));
    let mut item = OpenItem {
        part,
        document_kind: String::new(),
        party: String::new(),
        number: String::new(),
        date,
        customer: String::new(),
        prepaid_minor: 0,
    };
    match item.part.kind {
        PartKind::Bill => {
            if let Some(OfficeRecord::Invoice(invoice)) = reader.office(&invoice_key(&id))? {
                item.prepaid_minor = -invoice.unmatched_prepaid_minor();
                item.document_kind = match (invoice.reserved_minor, &invoice.hold) {
                    (0, None) => String::new(),
                    (0, Some(_)) => "on-hold".to_owned(),
                    _ => "in-payment".to_owned(),
                };
                (item.party, item.number, item.date) =
                    (supplier_name(reader, &invoice.supplier)?, invoice.invoice_number, invoice.invoice_date);
            }
        }
        PartKind::Invoice => {
            item.customer = reader.customer_of(&key.entity, &key.currency, &id)?.unwrap_or_default();
            item.party = customer_name(reader, item.customer.clone())?;
            if let Some(OfficeRecord::OrderBills(bills)) =
                reader.office(&order_bills_key(&key.entity, &key.currency, &id))?
            {
                item.number = bills.invoices.last().map(|one| one.id.clone()).unwrap_or_default();
            }
        }
        PartKind::Customer => (item.party, item.customer) = (customer_name(reader, id.clone())?, id),
        PartKind::Document => {
            let kind;
            (kind, item.party) = match (reader.bank_party(&payment_key(&id))?, reader.bank_party(&payout_key(&id))?) {
                (Some(supplier), _) => ("payment", supplier_name(reader, &supplier)?),
                (_, Some(provider)) => ("payout", provider),
                _ if id.starts_with(TRANSFER_PREFIX) => ("transfer", String::new()),
                _ if reader.office(&exchange_keys(&id)[0])?.is_some() => ("exchange", String::new()),
                _ => ("voucher", voucher_customer(reader, key, &id)?),
            };
            kind.clone_into(&mut item.document_kind);
        }
        PartKind::CardTakings
        | PartKind::Cash
        | PartKind::Transfer
        | PartKind::VatReturn
        | PartKind::Account
        | PartKind::Prepayment
        | PartKind::Order
        | PartKind::Journal => {}
    }
    Ok(item)
}

/// Orders' payments and refunds by transfer, each apart. An order whose two cancel out is found only if an open line names it.
fn transfers_of_orders(reader: &Reader, account: &Account) -> Result<Vec<(BankPart, BusinessDate)>, StoreError> {
    let (key, clearing) = (&account.key, chart_line(Role::TransferClearing).name);
    let open: BTreeSet<String> = reader.orders_open_on(key, clearing)?.into_iter().map(|(id, ..)| id).collect();
    let lines = account.statements.iter().flat_map(Statement::numbered).filter(|(.., is_open)| *is_open);
    let words = lines.flat_map(|(_, line, _)| line.reference.split_whitespace().chain(line.text.split_whitespace()));
    let named = words.filter(|word| word.contains(|letter: char| letter.is_ascii_digit()));
    let mut parts = Vec::new();
    for id in named.flat_map(|word| [word.to_owned(), word.to_uppercase()]).chain(open).collect::<BTreeSet<_>>() {
        let Some(([paid_minor, refunded_minor], since)) = reader.unsettled_of_order(key, clearing, &id)? else {
            continue;
        };
        // A line may be matched before its payment is posted.
        let is_apart = paid_minor >= 0 && refunded_minor <= 0;
        let amounts = if is_apart { [paid_minor, refunded_minor] } else { [paid_minor + refunded_minor, 0] };
        parts.extend(amounts.map(|minor| (BankPart::new(PartKind::Prepayment, &id, minor), since)));
    }
    Ok(parts)
}

/// Everything that the account's open lines may settle, except card takings.
pub(crate) fn open_items(reader: &Reader, account: &Account) -> Result<Vec<OpenItem>, StoreError> {
    let (key, Some(last)) = (&account.key, account.statements.last()) else { return Ok(Vec::new()) };
    let mut parts = Vec::new();
    for one in reader.bank_documents(key, None)?.into_iter().take(2_000) {
        parts.push((BankPart::new(PartKind::Document, &one.id, one.amount_minor), one.date));
    }
    for id in reader.payable_ids(key)? {
        if let Some(OfficeRecord::Invoice(invoice)) = reader.office(&invoice_key(&id))? {
            // A line that has paid a bill must be seen while a run is about to pay it again.
            parts.push((
                BankPart::new(PartKind::Bill, &id, invoice.paid_minor - invoice.total_minor),
                invoice.invoice_date,
            ));
        }
    }
    let invoices = reader.orders_open_on(key, chart_line(Role::AccountsReceivable).name)?;
    parts.extend(invoices.into_iter().map(|(id, minor, since)| (BankPart::new(PartKind::Invoice, &id, minor), since)));
    for ((currency, customer), minor) in reader.unapplied(&key.entity)? {
        let is_credit = currency == key.currency && !customer.is_empty() && minor > 0;
        parts.extend(is_credit.then(|| (BankPart::new(PartKind::Customer, &customer, -minor), last.to_date)));
    }
    parts.extend(transfers_of_orders(reader, account)?);
    let lines = account.statements.iter().flat_map(Statement::numbered).filter(|(.., is_open)| *is_open);
    let said: BTreeSet<&str> = lines.flat_map(|(_, line, _)| order_numbers(line)).collect();
    for (role, sign) in [(Role::PspClearing, 1), (Role::RefundsPayable, -1)] {
        let orders = reader.orders_awaiting_money(key, chart_line(role).name, |id| said.contains(order_number(id)))?;
        parts.extend(
            orders
                .into_iter()
                .filter(|(_, minor, _)| minor.signum() == sign)
                .map(|(id, minor, since)| (BankPart::new(PartKind::Order, &id, minor), since)),
        );
    }
    for (site, _, minor) in site_balances(reader, key, Role::CashClearing)? {
        parts.push((BankPart::new(PartKind::Cash, &site, minor), last.to_date));
    }
    parts.retain(|(part, _)| part.amount_minor != 0);
    let mut items =
        parts.into_iter().map(|(part, date)| named(reader, key, part, date)).collect::<Result<Vec<_>, _>>()?;
    for (filed, open_minor) in reader.vat_returns(&key.entity)? {
        if open_minor != 0 && filed.currency.code() == key.currency {
            let item =
                named(reader, key, BankPart::new(PartKind::VatReturn, &filed.id(), -open_minor), filed.filed_on)?;
            items.push(OpenItem { party: if filed.country == "GB" { "HMRC" } else { "Finanzamt" }.to_owned(), ..item });
        }
    }
    Ok(items)
}

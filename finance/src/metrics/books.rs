//! Figures from accounts and documents.

use std::collections::BTreeMap;

use stockmesh_finance_core::accounts::section_of;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{Approval, InvoiceState, OfficeRecord};
use stockmesh_finance_core::sections::{Section, Total};
use stockmesh_finance_core::statements::{amount_of, income_statement};
use stockmesh_types::DAY_MS;

use super::{Figure, Question, by_month_only, months};
use crate::store::{Among, Reader, StoreError};

/// Fulfilment accounts, each including its sub-accounts.
const FULFILMENT: [&str; 3] = ["Expenses:Freight", "Expenses:Packaging", "Expenses:Fulfilment"];

/// The key of an entity's books, which are kept by currency.
fn books_key(entity: &str, currency: &str) -> String {
    format!("{entity} {currency}")
}

pub(super) fn gross_margin(
    reader: &Reader,
    question: &Question,
    (from, to): (Period, Period),
) -> Result<Vec<Figure>, StoreError> {
    let mut figures = Vec::new();
    for ((entity, currency), rows) in reader.moved(&question.entity, from, to)? {
        let lines = income_statement(&rows).map_err(|error| StoreError::Damaged(error.to_string()))?;
        let (gross, net) = (amount_of(&lines, Total::GrossProfit), amount_of(&lines, Total::NetRevenue));
        if net != 0 {
            figures.push(Figure::new("entity", books_key(&entity, &currency), gross, net));
        }
    }
    Ok(figures)
}

pub(super) fn channel_profitability(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let mut channels: BTreeMap<(String, String), (i64, i64)> = BTreeMap::new();
    for row in reader.contributions(&question.entity, question.from, question.to)? {
        let Some(section) = section_of(&row.account) else { continue };
        let (profit, net) = channels.entry((row.channel, row.currency)).or_default();
        *profit -= row.amount_minor;
        if section.line().total == Total::NetRevenue {
            *net -= row.amount_minor;
        }
    }
    let sold = channels.into_iter().filter(|(_, (_, net))| *net != 0);
    Ok(sold
        .map(|((channel, currency), (profit, net))| Figure { currency, ..Figure::new("channel", channel, profit, net) })
        .collect())
}

pub(super) fn inventory_turns(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let Some(time) = question.whole_months() else { return Ok(by_month_only()) };
    // Cost of sales, the sum of inventories at month ends, and how many ends there are.
    let mut books: BTreeMap<(String, String), (i64, i64, i64)> = BTreeMap::new();
    for (n, month) in months(time).enumerate() {
        for (key, rows) in reader.moved(&question.entity, month, month)? {
            let of = |section: Section| rows.iter().filter(move |row| section_of(&row.account) == Some(section));
            let (cost, inventories, ends) = books.entry(key).or_default();
            *cost += of(Section::CostOfSales).map(|row| row.within_minor).sum::<i64>();
            let before: i64 = of(Section::Inventories).map(|row| row.before_minor).sum();
            if n == 0 {
                *inventories += before;
                *ends += 1;
            }
            *inventories += before + of(Section::Inventories).map(|row| row.within_minor).sum::<i64>();
            *ends += 1;
        }
    }
    let months = i64::try_from(months(time).count()).unwrap_or(i64::MAX);
    let held = books.into_iter().filter(|(_, (_, inventories, _))| *inventories > 0);
    Ok(held
        .map(|((entity, currency), (cost, inventories, ends))| {
            // (cost x 12 / months) / (inventories / ends)
            let (above, below) = (cost.saturating_mul(12 * ends), inventories.saturating_mul(months));
            Figure::new("entity", books_key(&entity, &currency), above, below)
        })
        .collect())
}

pub(super) fn stockout_rate(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let nodes = reader.stock_keys(&question.entity)?;
    let sum = nodes.iter().fold((0, 0), |(out, all), (_, node_out, node_all)| (out + node_out, all + node_all));
    let mut figures: Vec<_> = nodes.into_iter().map(|(node, out, all)| Figure::new("node", node, out, all)).collect();
    if !figures.is_empty() {
        figures.insert(0, Figure::new("total", "", sum.0, sum.1));
    }
    // Stock is known as it is now.
    let last = question.steps().count() - 1;
    figures.iter_mut().for_each(|figure| figure.step = last);
    Ok(figures)
}

pub(super) fn fulfilment_cost(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let steps = question.steps();
    let costs = reader.expenses_by_node(&question.entity, &steps, &FULFILMENT)?;
    if costs.is_empty() {
        let why = "no freight, packaging or fulfilment expense is booked in this period".to_owned();
        return Ok(vec![Figure::missing(why)]);
    }
    let orders = reader.orders_shipped(&question.entity, &steps)?;
    let mut totals: BTreeMap<(usize, &str), i64> = BTreeMap::new();
    for ((step, _, currency), minor) in &costs {
        *totals.entry((*step, currency)).or_default() += minor;
    }
    let all = |step| orders.iter().filter(|((of, _), _)| *of == step).map(|(_, count)| count).sum();
    let total = totals.into_iter().map(|((step, currency), minor)| Figure {
        currency: currency.to_owned(),
        step,
        ..Figure::new("total", "", minor, all(step))
    });
    let by_node = costs.iter().filter(|((_, node, _), _)| !node.is_empty());
    let by_node = by_node.map(|((step, node, currency), minor)| Figure {
        currency: currency.clone(),
        step: *step,
        ..Figure::new("node", node.clone(), *minor, orders.get(&(*step, node.clone())).copied().unwrap_or(0))
    });
    Ok(total.chain(by_node).collect())
}

/// Visits every record of a kind. Only one page is in memory at a time.
fn each_record(reader: &Reader, kind: &str, mut take: impl FnMut(OfficeRecord)) -> Result<(), StoreError> {
    const PAGE: usize = 1_000;
    let mut after = (0, String::new());
    loop {
        let page = reader.office_list(kind, &after, PAGE, &Among::All)?;
        for row in page.rows {
            after = (row.seq, row.id);
            take(row.record);
        }
        if !page.more {
            return Ok(());
        }
    }
}

pub(super) fn supplier_accuracy(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let (from, to) = (question.from, question.to);
    let mut suppliers: BTreeMap<String, (i64, i64)> = BTreeMap::new();
    each_record(reader, "invoice", |record| {
        let OfficeRecord::Invoice(invoice) = record else { return };
        let asked = question.entity.is_empty() || invoice.entity.as_str() == question.entity;
        if !asked || invoice.credit || !(from..=to).contains(&invoice.invoice_date) {
            return;
        }
        let matched = match invoice.state {
            // Somebody had to accept what was wrong with one that a person decided about.
            InvoiceState::Payable | InvoiceState::Paid => invoice.decision.is_none(),
            InvoiceState::Blocked | InvoiceState::Rejected => false,
        };
        let (good, all) = suppliers.entry(invoice.supplier).or_default();
        *good += i64::from(matched);
        *all += 1;
    })?;
    Ok(suppliers.into_iter().map(|(supplier, (good, all))| Figure::new("supplier", supplier, good, all)).collect())
}

pub(super) fn close_duration(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let Some((from, to)) = question.whole_months() else { return Ok(by_month_only()) };
    let mut entities: BTreeMap<String, (i64, i64)> = BTreeMap::new();
    each_record(reader, "close-version", |record| {
        let OfficeRecord::CloseVersion(version) = record else { return };
        let asked = question.entity.is_empty() || version.entity.as_str() == question.entity;
        if asked && version.version == 1 && (from..=to).contains(&version.period) {
            let (sum, closes) = entities.entry(version.entity.to_string()).or_default();
            *sum += version.closed_time_ms - version.period.next().first_day().days() * DAY_MS;
            *closes += 1;
        }
    })?;
    if entities.is_empty() {
        return Ok(vec![Figure::missing("no month of this time is closed")]);
    }
    Ok(entities.into_iter().map(|(entity, (sum, closes))| Figure::new("entity", entity, sum, closes)).collect())
}

pub(super) fn manual_journals(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let (from, to) = (question.from, question.to);
    let mut entities: BTreeMap<String, i64> = BTreeMap::new();
    each_record(reader, "journal", |record| {
        let OfficeRecord::Journal(journal) = record else { return };
        let asked = question.entity.is_empty() || journal.entity.as_str() == question.entity;
        if asked && journal.state == Approval::Posted && (from..=to).contains(&journal.date) {
            *entities.entry(journal.entity.to_string()).or_default() += 1;
        }
    })?;
    let total = Figure::new("total", "", entities.values().sum(), 1);
    Ok(std::iter::once(total)
        .chain(entities.into_iter().map(|(entity, count)| Figure::new("entity", entity, count, 1)))
        .collect())
}

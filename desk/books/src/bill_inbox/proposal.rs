//! The bill that a document proposes. Its rows are matched with the lines of the purchase order; the goods received stand in for rows that were
//! not read.

use std::collections::BTreeMap;

use desk_base::sites;
use desk_catalog::items::catalog;
use desk_supply::suppliers;
use kit::store::{Connection, Stop};
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use stockmesh_bills::{Date, Kind, Reading};
use stockmesh_office_proto::v1::{BillDocument, Purchase};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::{SupplierInvoiceLine as BillLine, SupplierInvoiceReceived, SupplierInvoiceTax};
use stockmesh_proto::finance::v1::InvoiceState;
use stockmesh_types::{Reject, share};

use super::reader::Extraction;
use crate::bookkeeping::{Bill, OrderMatch};

/// Words of a row that charges for delivery.
const CARRIAGE: [&str; 8] = ["carriage", "delivery", "freight", "shipping", "postage", "p&p", "fracht", "versand"];
/// Earlier bills that are searched for the supplier's usual account.
const EARLIER_BILLS: i32 = 10;
/// A shorter code could be a quantity or a size.
const MIN_TERM_BYTES: usize = 3;

/// A text that is compared by whole words, in any case.
pub struct Terms(String);

impl Terms {
    pub fn of(text: &str) -> Self {
        let words =
            text.split([' ', '\n', ':', '#']).map(|word| word.trim_matches(|letter: char| !letter.is_alphanumeric()));
        Self(format!(" {} ", words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ").to_lowercase()))
    }

    pub fn contains(&self, other: &Self) -> bool {
        other.0.trim().len() >= MIN_TERM_BYTES && self.0.contains(&other.0)
    }
}

fn net_minor(lines: &[BillLine]) -> i64 {
    lines.iter().map(|line| line.net_minor).fold(0, i64::saturating_add)
}

/// The unbilled receipts, followed by the order's other lines with the units still to come.
fn billable(matched: &OrderMatch) -> Vec<BillLine> {
    let mut lines = matched.unbilled.lines.clone();
    let received: Vec<u32> = lines.iter().filter_map(|line| Some(matched.ordered(line)?.line)).collect();
    for ordered in matched.order.lines.iter().filter(|ordered| !received.contains(&ordered.line)) {
        let line = BillLine {
            purchase_order: matched.order.purchase_order_id.clone(),
            order_line: ordered.line,
            stock_key: ordered
                .stock_key
                .clone()
                .or(Some(StockKey { item: ordered.item.clone(), ..StockKey::default() })),
            quantity: (ordered.quantity - ordered.received).max(0),
            ..BillLine::default()
        };
        lines.push(BillLine { net_minor: matched.cost_minor(&line).unwrap_or(0), ..line });
    }
    lines
}

/// The document's rows, by the position of the only billable line whose SKU, supplier's number or name they have.
fn billed(
    matched: &OrderMatch,
    billable: &[BillLine],
    reading: &Reading,
    names: &BTreeMap<String, String>,
) -> BTreeMap<usize, BillLine> {
    let ordered: Vec<_> = billable.iter().map(|line| matched.ordered(line).cloned().unwrap_or_default()).collect();
    let terms: Vec<[Terms; 3]> = ordered
        .iter()
        .map(|line| {
            [line.item.as_str(), &line.supplier_item, names.get(&line.item).map_or("", String::as_str)].map(Terms::of)
        })
        .collect();
    let mut lines = BTreeMap::new();
    for row in &reading.lines {
        let text = Terms::of(&row.text);
        let only_by = |kind: usize| {
            let mut hits = (0..terms.len()).filter(|at| text.contains(&terms[*at][kind]));
            hits.next().filter(|_| hits.next().is_none())
        };
        let Some((at, minor)) = (0..3).find_map(only_by).zip(row.amount.minor(&matched.order.currency_code)) else {
            continue;
        };
        // The row counts packs if its price is within a quarter of a pack's.
        let in_packs =
            BillLine { quantity: row.quantity.saturating_mul(ordered[at].pack_size.max(1)), ..billable[at].clone() };
        let is_packs =
            matched.cost_minor(&in_packs).is_some_and(|cost| cost.abs_diff(minor) <= cost.unsigned_abs() / 4);
        let line = lines.entry(at).or_insert_with(|| BillLine { quantity: 0, net_minor: 0, ..billable[at].clone() });
        line.quantity = line.quantity.saturating_add(if is_packs { in_packs.quantity } else { row.quantity });
        line.net_minor = line.net_minor.saturating_add(minor);
    }
    lines
}

/// Brings lines to the bill's net amount by carriage or the bill's discount; `None`: neither explains the difference.
fn reconciled(mut lines: Vec<BillLine>, matched: &OrderMatch, reading: &Reading) -> Option<Vec<BillLine>> {
    let (currency, sum) = (&matched.order.currency_code, Some(net_minor(&lines)).filter(|sum| *sum > 0)?);
    let net = reading.net.or(reading.total)?.minor(currency).filter(|net| *net > 0)?;
    let is_carriage = |text: &str| CARRIAGE.iter().any(|word| text.to_lowercase().contains(word));
    // Such a row has no quantity, so it is not among the document's lines.
    let printed = Locale::plain(net - sum, currency);
    let has_amount = |row: &str| {
        row.replace(',', ".")
            .split(|letter: char| !letter.is_ascii_digit() && letter != '.')
            .any(|word| word == printed)
    };
    let phrases: Vec<&str> = reading.text.lines().collect();
    let is_on_a_row =
        (0..phrases.len()).any(|at| is_carriage(phrases[at]) && phrases[at..].iter().copied().take(4).any(has_amount));
    if net > sum && (net - sum == matched.order.freight_minor || is_on_a_row) {
        lines.push(BillLine { carriage: true, net_minor: net - sum, ..BillLine::default() });
    } else if reading.deductions.iter().any(|one| one.is_discount && one.amount.minor(currency) == Some(sum - net)) {
        let mut from = 0;
        for line in &mut lines {
            let to = from + line.net_minor;
            (line.net_minor, from) = (share(net, from, to, sum), to);
        }
    }
    (net_minor(&lines) == net).then_some(lines)
}

fn goods(matched: &OrderMatch, reading: &Reading, names: &BTreeMap<String, String>) -> Vec<BillLine> {
    let billable = billable(matched);
    let billed = billed(matched, &billable, reading, names);
    let filled_up = |count: usize| {
        let lines =
            billable.iter().enumerate().filter_map(|(at, line)| billed.get(&at).or((at < count).then_some(line)));
        lines.filter(|line| line.quantity > 0).cloned().collect::<Vec<_>>()
    };
    let [as_read, with_receipts, with_all] = [0, matched.unbilled.lines.len(), billable.len()].map(filled_up);
    let exact =
        [&as_read, &with_receipts, &with_all].into_iter().find_map(|lines| reconciled(lines.clone(), matched, reading));
    exact.unwrap_or(if with_receipts.is_empty() { with_all } else { with_receipts })
}

/// The supplier's latest bill that a second person did not reject or leave blocked.
async fn last_bill(visitor: &Visitor, supplier: &str) -> Result<SupplierInvoiceReceived, Reject> {
    let bills =
        if supplier.is_empty() { Vec::new() } else { Bill::latest(&visitor.client(), supplier, EARLIER_BILLS).await? };
    let is_posted = |bill: &Bill| matches!(bill.record.state(), InvoiceState::Payable | InvoiceState::Paid);
    Ok(bills.into_iter().find(is_posted).map(|bill| bill.document).unwrap_or_default())
}

/// Adds the supplier's item numbers that were entered after the order was written.
fn with_item_numbers(connection: &Connection, mut order: Purchase) -> Result<Purchase, Stop> {
    for line in order.lines.iter_mut().filter(|line| line.supplier_item.is_empty()) {
        line.supplier_item =
            suppliers::offer(connection, &order.supplier_id, &line.item)?.unwrap_or_default().supplier_sku;
    }
    Ok(order)
}

/// Whether the proposed goods miss the document's net amount. Their match then says nothing about the document.
pub fn differs(proposed: &SupplierInvoiceReceived, reading: &Reading) -> bool {
    let net = reading.net.and_then(|net| net.minor(&proposed.currency_code));
    proposed.lines.iter().any(|line| line.stock_key.is_some())
        && net.is_some_and(|net| net != net_minor(&proposed.lines))
}

pub async fn propose(
    visitor: &Visitor,
    document: &BillDocument,
    extraction: &Extraction,
) -> Result<SupplierInvoiceReceived, Reject> {
    let reading = &extraction.reading;
    let mut matched = OrderMatch::load(visitor, &document.purchase_order_id).await?;
    let order = std::mem::take(&mut matched.order);
    matched.order = visitor.desk.readers.read(move |connection| with_item_numbers(connection, order)).await?;
    let last = last_bill(visitor, &document.supplier_id).await?;
    let items: Vec<String> = matched.order.lines.iter().map(|line| line.item.clone()).collect();
    let names = visitor.desk.readers.read(move |connection| Ok(catalog::names(connection, &items)?)).await?;
    let credit_note = reading.kind == Kind::CreditNote;
    let mut lines = if credit_note { Vec::new() } else { goods(&matched, reading, &names) };
    if lines.is_empty() {
        let account =
            last.lines.first().filter(|_| last.lines.len() == 1).map(|line| line.account.clone()).unwrap_or_default();
        let net_minor = reading.net.and_then(|net| net.minor(&document.currency_code)).unwrap_or(0);
        lines.push(BillLine { account, net_minor, ..BillLine::default() });
    }
    let mut entity = matched.unbilled.entity;
    if entity.is_empty() {
        let site = sites::list(&visitor.desk).await?.into_iter().find(|site| site.node == matched.order.node);
        entity = site.map_or(last.entity, |site| site.legal_entity);
    }
    let jurisdiction = last.taxes.into_iter().next().unwrap_or_default().jurisdiction;
    Ok(SupplierInvoiceReceived {
        supplier: if document.supplier_id.is_empty() {
            matched.order.supplier_id
        } else {
            document.supplier_id.clone()
        },
        invoice_number: document.invoice_number.clone(),
        entity,
        currency_code: document.currency_code.clone(),
        invoice_date: document.invoice_date.clone(),
        due_date: reading.due.as_ref().and_then(Date::certain).unwrap_or_default().to_owned(),
        lines,
        taxes: vec![SupplierInvoiceTax {
            jurisdiction,
            rate_ppm: reading.tax_rate_ppm.unwrap_or(0),
            payer: extraction.tax_payer().into(),
            ..Default::default()
        }],
        total_minor: document.total_minor.abs(),
        prepaid_minor: extraction.prepaid().and_then(|paid| paid.minor(&document.currency_code)).unwrap_or(0),
        credit_note,
        ..Default::default()
    })
}

//! The three-way match: compares an invoice with the receipts, at the order's price. An invoice for consigned goods is compared with the sales
//! instead. Tolerances come from the settings.

use stockmesh_types::{BusinessDate, Currency, Reject, share};

use super::claims::replace_claimed;
use super::credit_notes::{after_bill, less_credit_notes, post_credited, post_whole_receipts, set_off, waits_for_bill};
use super::deposits::use_deposits;
use super::invoice_taxes::{is_import_vat, post_charged, post_import_vat, post_self_accounted};
use super::landed::{Converted, check_landed, note_waiting_landed, owe_abroad, post_landed};
use super::ordered_from::{check_supplier, is_closed};
use crate::accounts::{Role, chart_line};
use crate::journal::{Posting, Source, Stamp};
use crate::outcome::Fault;
use crate::post::purchases::{Ordered, clear_units, kept_currency, next_units, purchase_line_of};
use crate::records::{Block, BlockReason, Invoice, InvoiceLine, InvoiceState, Slice, is_consigned, note_waiting};
use crate::rules::{COST_LATE, INVOICE_CONVERTED, INVOICE_MATCHED, Line, SUPPLIER_CREDITED};
use crate::settings::Payables;
use crate::settings::practice::SUPPLIER_ACCOUNTS;
use crate::tables::{Consignment, Costs, Currencies, Read, Stock, Suppliers, Trails};
use crate::trails::follow_costs;

/// Goods that an invoice line clears.
#[derive(Default)]
struct Cleared {
    units: i64,
    cost_minor: i64,
    /// Slice, units, cost at the order price.
    slices: Vec<(String, i64, i64)>,
    /// Units sent back before they were billed, and their cost at the order price. The supplier owes for them.
    claimed: (i64, i64),
    /// Units that will never come, and their part of the line's amount. The supplier owes for them too.
    missing: (i64, i64),
    /// Cost of the cleared units at the latest agreed price, less that at the order price.
    repriced_minor: i64,
}

/// Matches an invoice that is not posted: posts it, or notes the reasons that block it. Its record is written either
/// way.
pub(crate) fn match_invoice<B: Costs + Suppliers>(books: &mut B, mut invoice: Invoice, stamp: &Stamp) -> Read<(), B> {
    let released = invoice.decision.is_some();
    let mut blocks: Vec<Block> =
        invoice.blocks.iter().filter(|block| is_lasting(block.reason) && !released).cloned().collect();
    let (lines, claims_missing) = (less_credit_notes(&invoice), released && is_closed(books, &invoice)?);
    let mut cleared = Vec::with_capacity(lines.len());
    for (n, line) in lines.iter().enumerate() {
        if line.purchase_line.is_empty() || invoice.credit {
            blocks.extend(check_landed(books, n, &invoice, line)?);
            if line.deposit && !invoice.credit {
                blocks.extend(check_supplier(books, n, &invoice, line)?.filter(|_| !released));
            }
            cleared.push(None);
            continue;
        }
        let mut goods = goods_of(books, line, invoice.currency)?;
        if claims_missing && !is_consigned(&line.purchase_line) && goods.units < line.quantity {
            goods.missing =
                (line.quantity - goods.units, share(line.net_minor, goods.units, line.quantity, line.quantity));
        }
        let found = check_line(n, line, &goods, invoice.currency, &books.settings().payables);
        blocks.extend(found.into_iter().filter(|block| !released || block.reason == BlockReason::NotReceived));
        blocks.extend(check_supplier(books, n, &invoice, line)?.filter(|_| !released));
        blocks.extend(check_kept(books, n, &invoice, line, &goods)?);
        cleared.push(Some(goods));
    }
    let waits = waits_for_bill(books, &invoice)?;
    blocks.extend(waits.clone());
    if blocks.is_empty() {
        post_invoice(books, &mut invoice, lines.into_iter().zip(cleared).collect(), stamp)?;
        // A landed cost that will not be billed is an invoice of nothing.
        invoice.state = if invoice.total_minor == 0 { InvoiceState::Paid } else { InvoiceState::Payable };
    }
    if invoice.corrects.is_empty() {
        wait_for_goods(books, &invoice, &blocks)?;
    }
    invoice.blocks = blocks;
    books.put_invoice(invoice.clone());
    if waits.is_some() {
        // The bill may match now that this is taken off it.
        return match_again(books, vec![invoice.corrects], stamp);
    }
    if invoice.state != InvoiceState::Blocked && books.settings().practice >= SUPPLIER_ACCOUNTS {
        set_off(books, &invoice)?;
        after_bill(books, &invoice, stamp)?;
        use_deposits(books, &invoice, stamp)?;
        // Other bills may wait for the units that a credit note has freed.
        for line in invoice.lines.iter().filter(|line| invoice.credit && line.quantity > 0) {
            match_waiting(books, &line.purchase_line, stamp)?;
        }
    }
    Ok(())
}

fn goods_of<B: Consignment + Suppliers + Trails>(
    books: &mut B,
    line: &InvoiceLine,
    currency: Currency,
) -> Read<Cleared, B> {
    if is_consigned(&line.purchase_line) {
        let goods = books.consigned_goods(&line.purchase_line)?;
        // A debt in one currency is not cleared by a bill in another one.
        let goods = goods.filter(|goods| goods.owed.is_empty() || goods.owed.contains_key(&currency));
        let units = goods.as_ref().map_or(0, |goods| line.quantity.min(goods.units.max(0)));
        let cost_minor = goods.map_or(0, |goods| goods.owed_for(units, currency));
        return Ok(Cleared { units, cost_minor, ..Cleared::default() });
    }
    let Some(purchase) = books.purchase_line(&line.purchase_line)? else {
        return Ok(Cleared::default());
    };
    let units = line.quantity.min(purchase.open_units());
    let slices = next_units(books, &purchase, units)?;
    let back = (line.quantity - units).min(purchase.sent_back);
    let back_minor = if back > 0 { share(purchase.sent_back_minor, 0, back, purchase.sent_back) } else { 0 };
    let cost_minor = slices.iter().map(|(_, _, cost_minor)| cost_minor).sum::<i64>() + back_minor;
    let mut repriced_minor = 0;
    for (id, units, cost_minor) in &slices {
        let Slice { agreed_minor, quantity, .. } = books.slice(id)?;
        repriced_minor += agreed_minor.map_or(0, |agreed| share(agreed, 0, *units, quantity) - cost_minor);
    }
    Ok(Cleared {
        units: units + back,
        cost_minor,
        slices,
        claimed: (back, back_minor),
        missing: (0, 0),
        repriced_minor,
    })
}

/// Converts an amount on a slice's order to the currency of its goods, at the rate of their receipt.
pub(super) fn worth_kept<B: Stock + Suppliers>(
    books: &mut B,
    slice: &Slice,
    minor: i64,
    from: Currency,
) -> Read<Result<i64, Reject>, B> {
    let to = kept_currency(books, slice)?;
    Ok(slice.kept.as_ref().zip(to).map_or(Ok(minor), |(kept, to)| kept.worth(minor, from, to)))
}

/// Blocks a line whose amount can't be written in the currency that its goods are kept in.
fn check_kept<B: Suppliers + Trails>(
    books: &mut B,
    n: usize,
    invoice: &Invoice,
    line: &InvoiceLine,
    goods: &Cleared,
) -> Read<Option<Block>, B> {
    let amount_minor = line.net_minor + line.tax_in_cost_minor;
    for (id, ..) in &goods.slices {
        let slice = books.slice(id)?;
        if let Err(reject) = worth_kept(books, &slice, amount_minor, invoice.currency)? {
            let (reason, detail) = (BlockReason::UnknownExchangeRate, format!("line {}: {}", n + 1, reject.message));
            return Ok(Some(Block { reason, amount_minor: line.net_minor, detail }));
        }
    }
    Ok(None)
}

/// Records on each purchase order line whether the invoice waits for its goods.
pub(super) fn wait_for_goods<B: Consignment + Suppliers>(
    books: &mut B,
    invoice: &Invoice,
    blocks: &[Block],
) -> Read<(), B> {
    let waits = blocks.iter().any(|block| block.reason == BlockReason::NotReceived);
    note_waiting_landed(books, invoice, waits)?;
    for line in invoice.lines.iter().filter(|line| !line.purchase_line.is_empty()) {
        if is_consigned(&line.purchase_line) {
            books.wait_for_consigned(invoice, line, blocks.iter().any(|block| !is_lasting(block.reason)))?;
            continue;
        }
        let Some(stock_key) = &line.stock_key else { continue };
        let (entity, currency) = (&invoice.entity, invoice.currency);
        let (purchase_order, number) = (line.purchase_order.as_str(), line.order_line);
        let ordered = Ordered { entity, purchase_order, line: number, stock_key, currency };
        let mut purchase = purchase_line_of(books, &ordered)?;
        if note_waiting(&mut purchase.waiting, &invoice.invoice_id, waits) {
            books.put_purchase_line(purchase);
        }
    }
    Ok(())
}

/// Rematches the invoices that wait for a purchase order line whose goods arrived, oldest first.
pub(crate) fn match_waiting<B: Costs + Suppliers>(books: &mut B, purchase_line: &str, stamp: &Stamp) -> Read<(), B> {
    replace_claimed(books, purchase_line, stamp)?;
    let purchase = books.purchase_line(purchase_line)?;
    match_again(books, purchase.map(|purchase| purchase.waiting).unwrap_or_default(), stamp)
}

/// Rematches the given invoices if they are still blocked.
pub(crate) fn match_again<B: Costs + Suppliers>(books: &mut B, invoices: Vec<String>, stamp: &Stamp) -> Read<(), B> {
    for id in invoices {
        let blocked = books.invoice(&id)?.filter(|invoice| invoice.state == InvoiceState::Blocked);
        if let Some(invoice) = blocked {
            let posting = stamp.posting.max(invoice.posting_date);
            let stamp = Stamp { effective: invoice.invoice_date, posting, ..stamp.clone() };
            match_invoice(books, invoice, &stamp)?;
        }
    }
    Ok(())
}

fn post_invoice<B: Costs + Suppliers>(
    books: &mut B,
    invoice: &mut Invoice,
    lines: Vec<(InvoiceLine, Option<Cleared>)>,
    stamp: &Stamp,
) -> Read<(), B> {
    let (mut postings, mut converted, sign) = (Vec::new(), Converted::new(), invoice.sign());
    let mut import_vat = Vec::new();
    // Carriage is spread over the goods in stock by their amounts. Free goods count a little, so that they can bear it alone.
    let weight = |line: &InvoiceLine, goods: &Option<Cleared>| match goods {
        Some(goods) if !goods.slices.is_empty() => line.net_minor.max(1),
        _ => 0,
    };
    let whole: i64 = lines.iter().map(|(line, goods)| weight(line, goods)).sum();
    let carriage = lines.iter().filter(|(line, _)| line.carriage && whole > 0);
    let (carriage_minor, mut at) = (carriage.map(|(line, _)| line.net_minor + line.tax_in_cost_minor).sum::<i64>(), 0);
    let taken_minor: i64 = invoice.lines.iter().filter(|line| !line.deposit).map(|line| line.credited_minor).sum();
    Line { expense: Role::SupplierClaims, carried_minor: taken_minor, ..Line::new() }
        .post(&INVOICE_MATCHED, &mut postings);
    for (line, goods) in &lines {
        let amount_minor = sign * (line.net_minor + line.tax_in_cost_minor);
        let (from, to) = (at, at + weight(line, goods));
        at = to;
        match goods {
            None if line.carriage && whole > 0 => {}
            None if is_import_vat(line, books.settings().practice) => post_expense(line, amount_minor, &mut import_vat),
            None if invoice.credit && post_credited(books, invoice, line, (&mut postings, &mut converted))? => {}
            Some(goods) => {
                let cost_minor = line.net_minor + line.tax_in_cost_minor - goods.missing.1;
                invoice.difference_minor += cost_minor - goods.cost_minor - goods.repriced_minor;
                if is_consigned(&line.purchase_line) {
                    let difference_minor = cost_minor - goods.cost_minor;
                    post_consigned(books, invoice, line, goods, difference_minor, (stamp.posting, &mut postings))?;
                    continue;
                }
                let sides = (&mut postings, &mut converted);
                let carried_minor = if to > from { share(carriage_minor, from, to, whole) } else { 0 };
                post_goods(books, invoice, line, goods, (cost_minor - goods.cost_minor, carried_minor), sides)?;
            }
            None => match &line.landed {
                Some(landed)
                    if post_whole_receipts(books, invoice, landed, -amount_minor, (&mut postings, &mut converted))? => {
                }
                Some(landed) => {
                    let sides = (&mut postings, &mut converted);
                    invoice.difference_minor += post_landed(books, invoice, landed, amount_minor, sides)?;
                }
                None => post_expense(line, amount_minor, &mut postings),
            },
        }
    }
    post_charged(books, invoice, &mut postings);
    let Invoice { invoice_id, invoice_number, supplier, entity, currency, .. } = &*invoice;
    let rule = if invoice.credit { &SUPPLIER_CREDITED } else { &INVOICE_MATCHED };
    let title = rule.title;
    let about = format!("{title} {invoice_number} of supplier {supplier} ({invoice_id})");
    if !postings.is_empty() {
        books.enter_postings(rule.name, entity, *currency, stamp, about, postings)?;
        invoice.entry_number = books.head().number;
    }
    post_import_vat(books, invoice, stamp, import_vat)?;
    post_self_accounted(books, invoice, stamp)?;
    for (currency, postings) in converted {
        let rule = &INVOICE_CONVERTED;
        let about = format!("{} invoice {}", rule.title, invoice.invoice_id);
        books.enter_postings(rule.name, &invoice.entity, currency, stamp, about, postings)?;
    }
    follow_costs(books, stamp)?;
    invoice.posting_date = stamp.posting;
    Ok(())
}

/// Clears the debt for sold consigned goods. The goods are gone, so any difference is cost of sales.
fn post_consigned<B: Consignment>(
    books: &mut B,
    invoice: &Invoice,
    line: &InvoiceLine,
    goods: &Cleared,
    carried_minor: i64,
    (day, postings): (BusinessDate, &mut Vec<Posting>),
) -> Read<(), B> {
    let Some(sold) = books.consigned_goods(&line.purchase_line)? else { return Ok(()) };
    let (supplier, item, cost_minor) = (sold.supplier.as_str(), Some(&sold.item), goods.cost_minor);
    let billed = Line { supplier, item, cost_minor, carried_minor, ..Line::new() };
    billed.post(&INVOICE_MATCHED, postings);
    books.bill_consigned(&sold, (day, goods.units), (invoice.currency, cost_minor))
}

/// Adds a price difference to the goods of a slice, wherever they are, and clears `units` of it.
pub(super) fn post_difference<B: Currencies + Suppliers + Trails>(
    books: &mut B,
    invoice: &Invoice,
    (id, slice): (&str, &Slice),
    (units, mut part_minor): (i64, i64),
    (postings, converted): (&mut Vec<Posting>, &mut Converted),
) -> Read<(), B> {
    let (mut rule, mut side) = (&INVOICE_MATCHED, postings);
    if slice.kept.is_some() && part_minor != 0 {
        // It was checked before anything of the invoice was posted.
        let worth_minor = worth_kept(books, slice, part_minor, invoice.currency)?;
        let worth_minor = worth_minor.map_err(|reject| Fault::Corrupt(format!("{id}: {}", reject.message)))?;
        let kept_in = kept_currency(books, slice)?.unwrap_or(invoice.currency);
        owe_abroad(books, invoice, kept_in, (part_minor, worth_minor), side)?;
        (part_minor, rule) = (worth_minor, &INVOICE_CONVERTED);
        side = converted.entry(kept_in).or_default();
    }
    for one in clear_units(books, id, units, part_minor)? {
        let (node, item) = (Some(&one.cell.node), Some(one.cell.item()));
        let (expense, lane, carried_minor) = (one.role, one.lane.as_str(), one.amount_minor);
        Line { node, item, expense, lane, carried_minor, ..Line::new() }.post(rule, side);
    }
    Ok(())
}

fn post_goods<B: Currencies + Suppliers + Trails>(
    books: &mut B,
    invoice: &Invoice,
    line: &InvoiceLine,
    goods: &Cleared,
    (difference_minor, carriage_minor): (i64, i64),
    (postings, converted): (&mut Vec<Posting>, &mut Converted),
) -> Read<(), B> {
    let Some(stock_key) = &line.stock_key else { return Ok(()) };
    let (entity, purchase_order) = (&invoice.entity, line.purchase_order.as_str());
    let ordered = Ordered { entity, purchase_order, line: line.order_line, stock_key, currency: invoice.currency };
    let (mut purchase, (back, back_minor), mut at) = (purchase_line_of(books, &ordered)?, goods.claimed, 0);
    for (id, units, cost_minor) in &goods.slices {
        let slice = books.slice(id)?;
        let cell = &slice.cell;
        let part = Line { node: Some(&cell.node), item: Some(cell.item()), cost_minor: *cost_minor, ..Line::new() };
        part.post(&INVOICE_MATCHED, postings);
        let part_minor = share(difference_minor, at, at + units, goods.units)
            + share(carriage_minor, at, at + units, goods.units - back);
        at += units;
        post_difference(books, invoice, (id, &slice), (*units, part_minor), (&mut *postings, &mut *converted))?;
        if slice.invoiced + units == slice.quantity {
            purchase.pass_slice(id, slice.next);
        }
    }
    let (missing, missing_minor) = goods.missing;
    let claimed_minor =
        missing_minor + if back > 0 { back_minor + share(difference_minor, at, at + back, goods.units) } else { 0 };
    Line { expense: Role::SupplierClaims, carried_minor: claimed_minor, ..Line::new() }
        .post(&INVOICE_MATCHED, postings);
    if goods.units == 0 {
        // No goods can bear it.
        Line { carried_minor: difference_minor, ..Line::new() }.post(&INVOICE_MATCHED, postings);
    }
    purchase.bill((goods.units - back, goods.cost_minor - back_minor), goods.claimed);
    if books.settings().practice >= SUPPLIER_ACCOUNTS {
        (purchase.claimed, purchase.claimed_minor) =
            (purchase.claimed + back + missing, purchase.claimed_minor + claimed_minor);
    }
    books.put_purchase_line(purchase);
    Ok(())
}

/// Whether a block stays until a person decides, whatever facts follow.
fn is_lasting(reason: BlockReason) -> bool {
    match reason {
        BlockReason::DuplicateInvoice | BlockReason::NoPurchaseOrder | BlockReason::TaxDifference => true,
        BlockReason::NotReceived
        | BlockReason::OtherSupplier
        | BlockReason::PriceDifference
        | BlockReason::UnknownExchangeRate => false,
    }
}

fn post_expense(line: &InvoiceLine, amount_minor: i64, postings: &mut Vec<Posting>) {
    let payable = chart_line(Role::AccountsPayable).name;
    let account = match line {
        InvoiceLine { claim: true, .. } => chart_line(Role::SupplierClaims).name,
        InvoiceLine { deposit: true, .. } => chart_line(Role::SupplierDeposits).name,
        InvoiceLine { carriage: true, .. } => "Expenses:Freight",
        InvoiceLine { account, .. } => account,
    };
    for (account, amount_minor) in
        [(account, amount_minor), (payable, -amount_minor)].into_iter().filter(|side| side.1 != 0)
    {
        postings.push(Posting { account: account.to_owned(), amount_minor, ..Posting::default() });
    }
}

/// Reason to block a line of goods: more units than were received, or a price that differs from the order's.
fn check_line(
    n: usize,
    line: &InvoiceLine,
    goods: &Cleared,
    currency: Currency,
    tolerance: &Payables,
) -> Option<Block> {
    let beyond = line.quantity - goods.units - goods.missing.0;
    // Free goods are not waited for.
    if beyond > part_of(goods.units, tolerance.quantity_tolerance_ppm) && line.net_minor > 0 {
        return Some(Block {
            reason: BlockReason::NotReceived,
            amount_minor: share(line.net_minor, goods.units, line.quantity, line.quantity),
            detail: format!(
                "line {}: {} units invoiced, {} {} and not invoiced",
                n + 1,
                line.quantity,
                goods.units,
                if is_consigned(&line.purchase_line) {
                    format!("sold, owed in {currency}")
                } else {
                    "received".to_owned()
                }
            ),
        });
    }
    let (agreed_minor, net_minor) = (goods.cost_minor + goods.repriced_minor, line.net_minor - goods.missing.1);
    let difference = net_minor - agreed_minor;
    let allowed = tolerance.price_tolerance_minor.max(part_of(agreed_minor, tolerance.price_tolerance_ppm));
    if difference.abs() <= allowed {
        return None;
    }
    Some(Block {
        reason: BlockReason::PriceDifference,
        amount_minor: difference,
        detail: format!(
            "line {}: {} minor units invoiced for {} units, {} by the order; {allowed} may differ",
            n + 1,
            line.net_minor,
            line.quantity,
            agreed_minor
        ),
    })
}

/// Parts per million of an amount, rounded down.
fn part_of(amount: i64, ppm: u32) -> i64 {
    let part = i128::from(amount) * i128::from(ppm) / 1_000_000;
    i64::try_from(part).unwrap_or(i64::MAX)
}

/// Rematches the invoices that wait for consigned goods, oldest first, once the whole fact is posted. A debt that remains after all goods are billed
/// became known after the bill. That debt is reversed, because the bill determines the cost.
pub(crate) fn settle_consigned<B: Costs + Suppliers>(books: &mut B, source: &Source) -> Read<(), B> {
    while let Some((key, day)) = books.next_consigned() {
        let stamp = Stamp { source: source.clone(), effective: day, posting: day };
        let waiting = books.consigned_goods(&key)?.map(|goods| goods.waiting);
        match_again(books, waiting.unwrap_or_default(), &stamp)?;
        let Some(goods) = books.consigned_goods(&key)?.filter(|goods| goods.units == 0) else { continue };
        let about = format!("{} of {}, billed already", goods.item, goods.supplier);
        for (currency, minor) in &goods.owed {
            let line = Line { supplier: &goods.supplier, item: Some(&goods.item), cost_minor: -minor, ..Line::new() };
            books.enter(&COST_LATE, &goods.entity, *currency, &stamp, &about, &[line])?;
        }
    }
    Ok(())
}

/// Rematches the bills that wait for a receipt that has arrived, oldest first.
pub(crate) fn match_waiting_receipt<B: Costs + Suppliers>(
    books: &mut B,
    node: &str,
    receipt_id: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let receipt = books.receipt(node, receipt_id)?;
    match_again(books, receipt.waiting, stamp)
}

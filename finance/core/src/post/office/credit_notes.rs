//! Credit notes that correct a bill. Each names lines of that bill, and credits their units or only their price.
//!
//! ```text
//!   units that went back, or never came ──▶ the claim on the supplier ends
//!   other units ──────────────────────────▶ received and not billed again, so another bill can clear them
//!   any other amount ─────────────────────▶ a price difference of the goods
//! ```
//!
//! A credit note of a blocked bill waits for it. That bill is matched as if the credited part had never been on it. The part then passes through the
//! account of claims, because each of the two documents is posted with its own amounts and tax.

use stockmesh_types::{Money, Reason, Reject, share};

use super::claims::take_claim;
use super::invoices::known_invoice;
use super::landed::Converted;
use super::matching::{match_again, post_difference, worth_kept};
use crate::accounts::Role;
use crate::journal::{Posting, Stamp};
use crate::records::{Block, BlockReason, Invoice, InvoiceLine, InvoiceState, Landed, Slice, is_consigned};
use crate::rules::{INVOICE_MATCHED, Line};
use crate::settings::practice::SUPPLIER_ACCOUNTS;
use crate::tables::{Costs, Posted, Read, Suppliers};

type Sides<'a> = (&'a mut Vec<Posting>, &'a mut Converted);

/// Position of the bill's line that a credit note's line corrects. Expenses, claims and landed costs correct none in particular.
fn corrected_line(bill: &Invoice, credit: &InvoiceLine) -> Option<usize> {
    let kind = |line: &'_ InvoiceLine| (line.purchase_line.clone(), line.carriage, line.deposit);
    bill.lines.iter().position(|line| is_specific(credit) && kind(line) == kind(credit))
}

fn is_specific(line: &InvoiceLine) -> bool {
    line.stock_key.is_some() || line.carriage || line.deposit
}

/// Checks a credit note against the bill that it names, and returns that bill.
pub(super) fn check_credit_note<B: Costs + Suppliers>(books: &mut B, credit: &Invoice) -> Posted<Option<Invoice>, B> {
    if credit.corrects.is_empty() {
        return Ok(None);
    }
    let field = "invoice.corrects_invoice_id";
    let bill = known_invoice(books, &credit.corrects, field)?;
    let refuse = |reason, message: String, field: &str| Err(Reject::new(reason, message).field(field).into());
    let is_same_party = books.payee(&bill.supplier)?.supplier == books.payee(&credit.supplier)?.supplier
        && (&bill.entity, bill.currency) == (&credit.entity, credit.currency);
    if !credit.credit || bill.credit || bill.state == InvoiceState::Rejected || !is_same_party {
        let message =
            "a credit note corrects a bill of the same supplier, legal entity and currency that was not rejected";
        return refuse(Reason::InvalidValue, message.to_owned(), field);
    }
    let (money, mut left_minor) = (|minor| Money { currency: bill.currency, minor }, bill.total_minor);
    for id in &bill.credit_notes {
        left_minor += books.invoice(id)?.map_or(0, |other| other.total_minor);
    }
    for (n, line) in credit.lines.iter().enumerate().filter(|(_, line)| is_specific(line) || bill.is_deposit()) {
        let field = format!("invoice.lines[{n}]");
        let Some(billed) = corrected_line(&bill, line).map(|at| &bill.lines[at]) else {
            return refuse(Reason::UnknownOrderLine, format!("bill {} has no such line", bill.invoice_number), &field);
        };
        if is_consigned(&line.purchase_line) {
            return refuse(Reason::InvalidValue, "credit consigned goods to cost of goods sold".to_owned(), &field);
        }
        let used_minor = if line.deposit { bill.deposit_minor - bill.deposit_tax.used_minor } else { 0 };
        let (units, minor) = (billed.quantity - billed.credited, billed.net_minor - billed.credited_minor - used_minor);
        if line.quantity > units || line.net_minor > minor {
            let units = if line.stock_key.is_some() { format!("{units} units and ") } else { String::new() };
            return refuse(
                Reason::MoreThanOpen,
                format!("only {units}{} of this line are left to credit", money(minor)),
                &field,
            );
        }
        if line.deposit {
            let due_minor = share(bill.unused_deposit().1, 0, line.net_minor, minor);
            // Suppliers round each document by itself.
            if due_minor.abs_diff(credit.tax_minor()) > u64::from(due_minor != 0) {
                return refuse(
                    Reason::TaxMismatch,
                    format!("this part of the deposit has {} of VAT", money(due_minor)),
                    &field,
                );
            }
        }
        // A supplier's paper for a lower price names the units too.
        if 2 * i128::from(line.net_minor) * i128::from(units) < i128::from(minor) * i128::from(line.quantity) {
            let message =
                "this is less than half of what these units were billed at: for a lower price, enter the quantity 0";
            return refuse(Reason::InvalidValue, message.to_owned(), &field);
        }
        let purchase = books.purchase_line(&line.purchase_line)?;
        for (_, slice) in purchase.map(|purchase| books.slices_of(&purchase)).transpose()?.unwrap_or_default() {
            worth_kept(books, &slice, 2 * billed.net_minor, credit.currency)?.map_err(|reject| reject.field(&field))?;
        }
    }
    if -credit.total_minor > left_minor {
        let message = format!("only {} of bill {} is left to credit", money(left_minor), bill.invoice_number);
        return refuse(Reason::MoreThanOpen, message, "invoice.total_minor");
    }
    Ok(Some(bill))
}

/// Records a credit note on its bill, or with a sign of -1 takes it off.
pub(super) fn note_credit_note<B: Suppliers>(books: &mut B, mut bill: Invoice, credit: &Invoice, sign: i64) {
    for line in &credit.lines {
        if let Some(at) = corrected_line(&bill, line) {
            bill.lines[at].credited += sign * line.quantity;
            bill.lines[at].credited_minor += sign * line.net_minor;
        }
    }
    if bill.is_deposit() {
        bill.deposit_tax.credited_minor += sign * credit.tax_minor();
    }
    bill.credit_notes.retain(|id| *id != credit.invoice_id);
    bill.credit_notes.extend((sign > 0).then(|| credit.invoice_id.clone()));
    books.put_invoice(bill);
}

/// The lines of a blocked bill, less what its waiting credit notes take off. A deposit is posted whole, and then credited.
pub(super) fn less_credit_notes(bill: &Invoice) -> Vec<InvoiceLine> {
    let less = |line: &InvoiceLine| InvoiceLine {
        quantity: line.quantity - line.credited,
        net_minor: line.net_minor - if line.deposit { 0 } else { line.credited_minor },
        ..line.clone()
    };
    bill.lines.iter().map(less).collect()
}

pub(super) fn waits_for_bill<B: Suppliers>(books: &mut B, credit: &Invoice) -> Read<Option<Block>, B> {
    let bill = if credit.corrects.is_empty() { None } else { books.invoice(&credit.corrects)? };
    Ok(bill.filter(|bill| bill.state == InvoiceState::Blocked).map(|bill| Block {
        reason: BlockReason::NotReceived,
        amount_minor: credit.total_minor,
        detail: format!("it is posted with bill {}, which is blocked", bill.invoice_number),
    }))
}

/// Posts the credit notes that waited for a bill. The bill has left their goods and carriage on the account of claims.
pub(super) fn after_bill<B: Costs + Suppliers>(books: &mut B, bill: &Invoice, stamp: &Stamp) -> Read<(), B> {
    for id in &bill.credit_notes {
        if let Some(mut credit) = books.invoice(id)? {
            credit.lines.iter_mut().for_each(|line| line.claim |= is_specific(line) && !line.deposit);
            books.put_invoice(credit);
        }
    }
    match_again(books, bill.credit_notes.clone(), stamp)
}

/// Sets a posted credit note off against its bill, as far as that is open.
pub(super) fn set_off<B: Suppliers>(books: &mut B, credit: &Invoice) -> Read<(), B> {
    let Some(mut bill) = books.invoice(&credit.corrects)?.filter(|bill| bill.open_minor() > 0) else { return Ok(()) };
    let (mut credit, minor) = (credit.clone(), bill.open_minor().min(-credit.open_minor()));
    for (document, minor) in [(&mut bill, minor), (&mut credit, -minor)] {
        document.settle(minor);
        document.set_off_minor += minor;
    }
    books.put_invoice(bill);
    books.put_invoice(credit);
    Ok(())
}

/// Posts a line of goods or carriage, and returns whether it was one.
pub(super) fn post_credited<B: Costs + Suppliers>(
    books: &mut B,
    credit: &Invoice,
    line: &InvoiceLine,
    (postings, converted): Sides<'_>,
) -> Read<bool, B> {
    if !is_specific(line) || line.deposit {
        return Ok(false);
    }
    let mut left_minor = line.net_minor + line.tax_in_cost_minor;
    let goods: Vec<String> = match books.invoice(&credit.corrects)?.filter(|_| line.carriage) {
        Some(bill) => {
            bill.lines.into_iter().map(|line| line.purchase_line).filter(|key| key.starts_with("purchase:")).collect()
        }
        None => vec![line.purchase_line.clone()],
    };
    let mut claimed_minor = if line.claim { line.net_minor } else { 0 };
    if let Some(mut purchase) = books.purchase_line(&line.purchase_line)?.filter(|_| !line.claim && line.quantity > 0) {
        let claimed;
        (claimed, claimed_minor) = take_claim(books, &mut purchase, line.quantity, credit.posting_date)?;
        let (slices, mut units) = (books.slices_of(&purchase)?, line.quantity - claimed);
        books.put_purchase_line(purchase);
        for (id, slice) in slices.into_iter().rev() {
            let here = units.min(slice.billed_and_kept());
            if here > 0 {
                let part_minor = share(line.net_minor, 0, here, line.quantity);
                free_units(books, credit, (&id, &slice), (here, part_minor), (&mut *postings, &mut *converted))?;
                (units, left_minor) = (units - here, left_minor - part_minor);
            }
        }
    }
    Line { expense: Role::SupplierClaims, carried_minor: -claimed_minor, ..Line::new() }
        .post(&INVOICE_MATCHED, postings);
    lower_price(books, credit, &goods, left_minor - claimed_minor, (postings, converted))?;
    Ok(true)
}

/// Takes an amount off the cost of the billed goods of purchase order lines. Without any that are still there, it goes to the goods that are not
/// billed yet, or else to the cost of sales.
fn lower_price<B: Costs + Suppliers>(
    books: &mut B,
    credit: &Invoice,
    purchase_lines: &[String],
    minor: i64,
    (postings, converted): Sides<'_>,
) -> Read<(), B> {
    let mut slices = Vec::new();
    for key in purchase_lines.iter().filter(|_| minor != 0) {
        if let Some(purchase) = books.purchase_line(key)? {
            slices.extend(books.slices_of(&purchase)?);
        }
    }
    let is_any_billed = slices.iter().any(|(_, slice)| slice.billed_and_kept() > 0);
    let weight = |slice: &Slice| if is_any_billed { slice.billed_and_kept() } else { slice.there() }.max(0);
    let (whole, mut at) = (slices.iter().map(|(_, slice)| weight(slice)).sum::<i64>(), 0);
    if whole == 0 {
        Line { carried_minor: -minor, ..Line::new() }.post(&INVOICE_MATCHED, postings);
    }
    for (id, slice) in slices.iter().filter(|(_, slice)| weight(slice) > 0) {
        let part_minor = share(minor, at, at + weight(slice), whole);
        at += weight(slice);
        post_difference(books, credit, (id, slice), (0, -part_minor), (&mut *postings, &mut *converted))?;
    }
    Ok(())
}

/// Credits billed units of a slice with an amount, so that they count as received and not billed.
fn free_units<B: Costs + Suppliers>(
    books: &mut B,
    credit: &Invoice,
    (id, slice): (&str, &Slice),
    (units, minor): (i64, i64),
    (postings, converted): Sides<'_>,
) -> Read<(), B> {
    let Some(mut purchase) = books.purchase_line(&slice.purchase_line)? else { return Ok(()) };
    let cost_minor = -slice.clone().clear(-units);
    let (node, item) = (Some(&slice.cell.node), Some(slice.cell.item()));
    Line { node, item, cost_minor: -cost_minor, ..Line::new() }.post(&INVOICE_MATCHED, postings);
    post_difference(books, credit, (id, slice), (-units, cost_minor - minor), (postings, converted))?;
    purchase.bill((-units, -cost_minor), (0, 0));
    if purchase.first_open.is_empty() || books.slice(&purchase.first_open)?.layer > slice.layer {
        id.clone_into(&mut purchase.first_open);
    }
    books.put_purchase_line(purchase);
    Ok(())
}

/// A credit on receipts that takes back all that was billed for them cancels that bill: it frees their units. Returns whether this is one.
pub(super) fn post_whole_receipts<B: Costs + Suppliers>(
    books: &mut B,
    credit: &Invoice,
    landed: &Landed,
    minor: i64,
    (postings, converted): Sides<'_>,
) -> Read<bool, B> {
    let mut slices = Vec::new();
    for (node, receipt_id) in landed.receipts.iter().filter(|_| credit.credit) {
        for id in books.receipt(node, receipt_id)?.slices {
            slices.push((books.slice(&id)?, id));
        }
    }
    let billed = |slice: &Slice| {
        let is_whole = |units| units == slice.quantity && slice.reversed == 0 && slice.kept.is_none();
        slice.billed.filter(|billed| is_whole(billed.units)).map(|billed| slice.cost_minor + billed.difference_minor)
    };
    let whole: Option<i64> = slices.iter().map(|(slice, _)| billed(slice)).sum();
    if books.settings().practice < SUPPLIER_ACCOUNTS || slices.is_empty() || whole != Some(minor) {
        return Ok(false);
    }
    for (slice, id) in &slices {
        let all = (slice.quantity, billed(slice).unwrap_or_default());
        free_units(books, credit, (id, slice), all, (&mut *postings, &mut *converted))?;
    }
    Ok(true)
}

//! Deposits on purchase orders. A deposit is paid like a bill, and stays an asset until bills of its order use it, whichever is posted first. So a
//! payment run pays only the rest of a bill. The bill has the VAT of all its goods, so the deposit's VAT is taken back as it is used.

use std::collections::BTreeSet;

use stockmesh_types::share;

use crate::accounts::{Role, chart_line};
use crate::journal::{Posting, Stamp};
use crate::records::{Invoice, Price, Tax};
use crate::rules::{INVOICE_MATCHED, Line};
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::{Ledger, Read, Suppliers};

const DEPOSIT_USED: &str = "supplier.deposit-used/1";

/// The part of a deposit that is neither used nor credited.
fn unused_minor(deposit: &Invoice) -> i64 {
    let (net_minor, tax_minor) = deposit.unused_deposit();
    net_minor + tax_minor
}

/// Records a posted bill or deposit on its purchase orders, and deducts their unused deposits from their open bills.
pub(super) fn use_deposits<B: Ledger + Suppliers>(books: &mut B, posted: &Invoice, stamp: &Stamp) -> Read<(), B> {
    let orders = posted.lines.iter().map(|line| &line.purchase_order).filter(|id| !id.is_empty() && !posted.credit);
    for order_id in orders.collect::<BTreeSet<_>>() {
        let mut order = books.ordered_from(order_id)?.unwrap_or_default();
        order.invoices.push(posted.invoice_id.clone());
        let (party, mut open) = (books.payee(&posted.supplier)?, Vec::new());
        for id in &order.invoices {
            open.extend(
                books
                    .invoice(id)?
                    .filter(|one| if one.is_deposit() { unused_minor(one) } else { one.open_minor() } > 0),
            );
        }
        // The others are needed no more, so the list does not grow with the order's history.
        order.invoices = open.iter().map(|one| one.invoice_id.clone()).collect();
        books.put_ordered_from(order_id, order);
        open.retain(|one| {
            party.names().any(|name| *name == one.supplier)
                && (&one.entity, one.currency) == (&posted.entity, posted.currency)
        });
        let (mut deposits, bills): (Vec<_>, Vec<_>) = open.into_iter().partition(Invoice::is_deposit);
        for mut bill in bills {
            for deposit in &mut deposits {
                deduct(books, deposit, &mut bill, stamp)?;
            }
        }
    }
    Ok(())
}

fn deduct<B: Ledger + Suppliers>(
    books: &mut B,
    deposit: &mut Invoice,
    bill: &mut Invoice,
    stamp: &Stamp,
) -> Read<(), B> {
    let minor = unused_minor(deposit).min(bill.open_minor());
    if minor <= 0 {
        return Ok(());
    }
    // The VAT that stays is rounded down, so none is left without a net amount that a credit note could take.
    let stays = i128::from(deposit.tax_minor()) * i128::from(unused_minor(deposit) - minor);
    let stays_minor = i64::try_from(stays / i128::from(deposit.total_minor)).unwrap_or(0);
    let tax_minor = (deposit.unused_deposit().1 - stays_minor).clamp(0, minor);
    let net_minor = minor - tax_minor;
    bill.settle(minor);
    bill.deposit_minor += minor;
    deposit.deposit_minor += minor;
    deposit.deposit_tax.used_minor += tax_minor;
    let sides = [(Role::AccountsPayable, net_minor), (Role::SupplierDeposits, -net_minor)];
    let postings = sides.into_iter().filter(|(_, minor)| *minor != 0).map(|(role, amount_minor)| Posting {
        account: chart_line(role).name.to_owned(),
        amount_minor,
        ..Posting::default()
    });
    let mut postings: Vec<Posting> = postings.collect();
    if let Some(tax) = deposit.taxes.first() {
        let taxable_minor = -share(tax.taxable_minor, 0, net_minor, deposit.lines[0].net_minor);
        let (jurisdiction, rate_ppm) = (tax.jurisdiction.clone(), tax.rate_ppm);
        let taxes = vec![Tax { jurisdiction, vat: true, rate_ppm, taxable_minor, tax_minor: -tax_minor }];
        let line = Line { price: Price { taxes, ..Price::default() }, ..Line::new() };
        line.post(&INVOICE_MATCHED, &mut postings);
        books.note_taxes(&INVOICE_MATCHED, &line);
    }
    let mut about = format!("Deposit {} deducted from invoice {}", deposit.invoice_number, bill.invoice_number);
    if books.settings().practice >= CUSTOMER_ACCOUNTS {
        about += &format!(" of supplier {}", bill.supplier);
    }
    books.enter_postings(DEPOSIT_USED, &bill.entity, bill.currency, stamp, about, postings)?;
    books.put_invoice(bill.clone());
    books.put_invoice(deposit.clone());
    Ok(())
}

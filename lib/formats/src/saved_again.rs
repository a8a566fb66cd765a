//! Tests that other systems' tables yield the same documents after a spreadsheet has saved them again, in any of a hundred ways.

use stockmesh_tables::Columns;
use stockmesh_tables::again::hold;
use stockmesh_types::Currency;

use crate::kept::Kept;
use crate::{Content, understand};

/// The documents of a file, without their line numbers.
fn read(bytes: Vec<u8>) -> Result<Content, String> {
    let read = understand(bytes, &Kept::default(), Currency::new("EUR").ok()).map_err(|faults| faults.to_string())?;
    let mut content = read.content;
    match &mut content {
        Content::Statements(all) => all.iter_mut().for_each(|one| {
            one.line = 0;
            one.entries.iter_mut().for_each(|entry| entry.line = 0);
        }),
        Content::Payouts(all) => all.iter_mut().for_each(|one| {
            one.line = 0;
            one.lines.iter_mut().for_each(|line| line.line = 0);
        }),
        Content::Orders(all) => all.iter_mut().for_each(|one| {
            one.line = 0;
            one.lines.iter_mut().for_each(|line| line.line = 0);
        }),
        Content::Invoice(_) => {}
    }
    Ok(content)
}

const NONE: Columns<'static> = Columns { needed: &[], optional: &[], numbers: &[], dates: &[] };

#[test]
fn payouts_are_the_same_however_they_were_saved() {
    let shopify = include_str!("../samples/own-shopify-payments-payouts.csv");
    let columns = Columns { numbers: &["Amount", "Fee", "Net"], dates: &["Payout Date"], ..NONE };
    assert!(hold(shopify, &columns, read) > 100);
    let stripe = include_str!("../samples/stripe-payout-reconciliation-itemized.csv");
    assert!(hold(stripe, &Columns { numbers: &["gross", "fee", "net"], ..NONE }, read) > 100);
    let adyen = include_str!("../samples/own-adyen-settlement-details.csv");
    let numbers = &["Gross Debit (GC)", "Gross Credit (GC)", "Net Debit (NC)", "Net Credit (NC)"];
    assert!(hold(adyen, &Columns { numbers, ..NONE }, read) > 100);
}

#[test]
fn orders_are_the_same_however_they_were_saved() {
    let shopify = include_str!("../samples/own-shopify-orders-79-columns.csv");
    let numbers = &["Subtotal", "Shipping", "Taxes", "Total", "Lineitem quantity", "Lineitem price", "Discount Amount"];
    assert!(hold(shopify, &Columns { numbers, ..NONE }, read) > 100);
}

#[test]
fn entries_of_a_bank_are_the_same_however_they_were_saved() {
    let text = "id,created,amount,currency,description,notes,category\n\
                tx_1,2026-12-02,1223.46,GBP,STRIPE PAYOUT ST-77,,income\ntx_2,2026-12-14,-9.90,GBP,\"Fee, monthly\",,fees\n";
    assert!(hold(text, &Columns { numbers: &["amount"], dates: &["created"], ..NONE }, read) > 100);
}

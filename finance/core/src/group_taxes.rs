//! VAT on goods sold between legal entities of one group. Such a sale is a supply, unless both entities are one taxable person (Directive
//! 2006/112/EC, articles 2 and 80). Settings name the pairs of entities that owe VAT, and the country.
//!
//! The tax base is the price of the goods: cost plus markup. The tax is adjusted when the price becomes known later, or changes. Each adjustment
//! deducts the tax posted earlier, so the total is the tax on the whole price, rounded once.
//!
//! Must not know: facts, how prices are computed.

use stockmesh_types::money::tax_of;
use stockmesh_types::{Currency, ItemId, LegalEntity, NodeId};

use crate::accounts::Role;
use crate::journal::Stamp;
use crate::outcome::Fault;
use crate::records::{Passage, Price, Tax};
use crate::rules::{Amount, Line, Rule, cr, dr, rules};
use crate::settings::GroupTax;
use crate::settings::practice::WHOLE_VAT_RETURNS;
use crate::tables::{Ledger, Read};

rules! {
    GROUP_TAX_RULES;
    /// The seller's side: the buyer owes the tax to the seller, who owes it to the authority.
    GROUP_TAX_CHARGED "group.tax-charged/1" "Tax of goods sold within the group:" [
        dr(Role::Intercompany, Amount::Taxes), cr(Role::TaxPayable, Amount::Taxes),
    ];
    /// The goods turned out to cost less.
    GROUP_TAX_CREDITED "group.tax-credited/1" "Less tax of goods sold within the group:" [
        dr(Role::TaxPayable, Amount::Taxes), cr(Role::Intercompany, Amount::Taxes),
    ];
    /// The buyer's side.
    GROUP_TAX_PAID "group.tax-paid/1" "Tax of goods bought within the group:" [
        dr(Role::InputTax, Amount::Taxes), cr(Role::Intercompany, Amount::Taxes),
    ];
    /// The buyer owes the tax to its own authority, and recovers it there (articles 194 and 200).
    GROUP_TAX_REVERSED "group.tax-reversed/1" "Reverse charge of goods bought within the group:" [
        cr(Role::TaxPayable, Amount::Taxes), dr(Role::InputTax, Amount::Taxes),
    ];
    /// The goods turned out to cost less.
    GROUP_TAX_REVERSED_LESS "group.tax-reversed-less/1" "Less reverse charge of goods bought within the group:" [
        dr(Role::TaxPayable, Amount::Taxes), cr(Role::InputTax, Amount::Taxes),
    ];
}

/// Goods that one entity sold to another.
pub(crate) struct GroupSale<'a> {
    /// Tax terms as of the sale. Later changes of the price are taxed by them; none: the sale is not taxed.
    pub tax: Option<&'a GroupTax>,
    pub seller: (&'a LegalEntity, &'a NodeId),
    pub buyer: (&'a LegalEntity, &'a NodeId),
    pub item: &'a ItemId,
    pub order_id: &'a str,
    pub currency: Currency,
}

/// Notes a change in the price of a sale whose buyer owes the tax: the seller's return has its value. The seller's entry must follow.
pub(crate) fn note_reverse_charged<B: Ledger>(books: &mut B, passage: &Passage, buyer: &LegalEntity, price_minor: i64) {
    let is_reversed = passage.group_tax.as_ref().is_some_and(|tax| tax.reverse_charge);
    let country = books.settings().country_of(buyer.as_str());
    let Some(country) = country.filter(|_| is_reversed && books.settings().practice >= WHOLE_VAT_RETURNS) else {
        return;
    };
    let tax = Tax { jurisdiction: country.to_owned(), vat: true, taxable_minor: price_minor, ..Tax::default() };
    let price = Price { sales_minor: price_minor, taxes: vec![tax], ..Price::default() };
    books.note_taxes(&GROUP_TAX_CHARGED, &Line { price, node: Some(&passage.source_node), ..Line::new() });
}

/// Posts the tax on a change of the intra-group price from `before_minor` to `now_minor`.
pub(crate) fn tax_in_group<B: Ledger>(
    books: &mut B,
    sale: &GroupSale<'_>,
    (before_minor, now_minor): (i64, i64),
    about: &str,
    stamp: &Stamp,
) -> Read<(), B> {
    let GroupSale { tax, seller, buyer, item, order_id, currency } = *sale;
    let Some(tax) = tax else { return Ok(()) };
    let on = |minor| tax_of(minor, tax.rate_ppm).map_err(|reject| Fault::Overflow(reject.to_string()));
    let (taxable_minor, tax_minor) = (now_minor - before_minor, on(now_minor)? - on(before_minor)?);
    let line = |sign: i64, node, counterparty| {
        let levied = Tax {
            jurisdiction: tax.jurisdiction.clone(),
            vat: true,
            rate_ppm: tax.rate_ppm,
            taxable_minor: sign * taxable_minor,
            tax_minor: sign * tax_minor,
        };
        let price = Price { sales_minor: sign * taxable_minor, taxes: vec![levied], ..Price::default() };
        let (node, item, counterparty) = (Some(node), Some(item), Some(counterparty));
        [Line { node, item, counterparty, order_id, price, ..Line::new() }]
    };
    let less = taxable_minor < 0;
    let sign = if less { -1 } else { 1 };
    if tax.reverse_charge {
        let rule: &Rule = if less { &GROUP_TAX_REVERSED_LESS } else { &GROUP_TAX_REVERSED };
        return books.enter(rule, buyer.0, currency, stamp, about, &line(sign, buyer.1, seller.0));
    }
    let rule: &Rule = if less { &GROUP_TAX_CREDITED } else { &GROUP_TAX_CHARGED };
    books.enter(rule, seller.0, currency, stamp, about, &line(sign, seller.1, buyer.0))?;
    books.enter(&GROUP_TAX_PAID, buyer.0, currency, stamp, about, &line(1, buyer.1, seller.0))
}

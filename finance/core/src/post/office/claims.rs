//! Claims on suppliers, by purchase order line: billed units that went back, or never came. A credit note ends a claim, and so do the next units that
//! arrive for that line, because a replacement comes without any paper.

use stockmesh_types::{BusinessDate, share};

use crate::accounts::{Role, chart_line};
use crate::journal::Stamp;
use crate::period::Period;
use crate::post::purchases::{clear_units, next_units};
use crate::records::PurchaseLine;
use crate::rules::{Amount, Line, Rule, cr, dr, dr_expense};
use crate::tables::{Costs, Read, Suppliers};

/// Units arrived that were billed before.
static REPLACED: Rule = Rule {
    name: "receipt.replaced/1",
    title: "Billed before:",
    lines: &[dr(Role::Grni, Amount::Cost), dr_expense(Amount::Carried), cr(Role::SupplierClaims, Amount::Price)],
};

/// Takes up to `units` off a line's claim, and returns them with their value. A credit note that names no bill ends a claim without naming its line,
/// so a claim that the account no longer has is forgotten.
pub(super) fn take_claim<B: Costs>(
    books: &mut B,
    purchase: &mut PurchaseLine,
    units: i64,
    day: BusinessDate,
) -> Read<(i64, i64), B> {
    if purchase.claimed == 0 {
        return Ok((0, 0));
    }
    let balances = books.balances_until(&purchase.entity, Period::of(day).plus(1_200))?;
    let is_claims = |(name, currency, _): &&(String, _, i64)| {
        name == chart_line(Role::SupplierClaims).name && *currency == purchase.currency
    };
    if balances.iter().find(is_claims).map_or(0, |found| found.2) < purchase.claimed_minor {
        (purchase.claimed, purchase.claimed_minor) = (0, 0);
        return Ok((0, 0));
    }
    let units = units.min(purchase.claimed);
    let minor = share(purchase.claimed_minor, 0, units, purchase.claimed);
    (purchase.claimed, purchase.claimed_minor) = (purchase.claimed - units, purchase.claimed_minor - minor);
    Ok((units, minor))
}

/// Ends a line's claim as far as it has units that are not billed.
pub(super) fn replace_claimed<B: Costs + Suppliers>(books: &mut B, purchase_line: &str, stamp: &Stamp) -> Read<(), B> {
    let Some(mut purchase) = books.purchase_line(purchase_line)?.filter(|line| line.claimed > 0) else { return Ok(()) };
    let open = purchase.open_units();
    let ((units, claimed_minor), mut at, mut postings) =
        (take_claim(books, &mut purchase, open, stamp.posting)?, 0, Vec::new());
    for (id, here, cost_minor) in next_units(books, &purchase, units)? {
        let (slice, more_minor) = (books.slice(&id)?, share(claimed_minor, at, at + here, units) - cost_minor);
        at += here;
        // Goods in another currency take no difference: it goes to the cost of sales.
        let carried_minor = if slice.kept.is_some() { more_minor } else { 0 };
        Line { cost_minor, carried_minor, ..Line::new() }.post(&REPLACED, &mut postings);
        for one in clear_units(books, &id, here, more_minor - carried_minor)? {
            let (node, item, lane) = (Some(&one.cell.node), Some(one.cell.item()), one.lane.as_str());
            Line { node, item, expense: one.role, lane, carried_minor: one.amount_minor, ..Line::new() }
                .post(&REPLACED, &mut postings);
        }
        purchase.bill((here, cost_minor), (0, 0));
        if slice.invoiced + here == slice.quantity {
            purchase.pass_slice(&id, slice.next);
        }
    }
    let about = format!("{} {units} of {} on {}", REPLACED.title, purchase.stock_key, purchase.purchase_order);
    books.enter_postings(REPLACED.name, &purchase.entity, purchase.currency, stamp, about, postings)?;
    books.put_purchase_line(purchase);
    Ok(())
}

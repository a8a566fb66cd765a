//! Till drawers: cash paid in or out other than for sales, and differences found by counts.
//!
//! All cash of a site, including its safe, is one account. So moving money between safe and drawer posts nothing. Sales and refunds post their own
//! cash, and so does the desk's report of cash for an order: the drawer's word on that cash is only compared with the report.
//!
//! Cash that a drawer is first opened with is an opening balance, as far as the books lack it.

use stockmesh_proto::common::v1::LinePrice;
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency, specified};
use stockmesh_proto::feed::v1::{CashMoved, CashReason, DrawerCounted};
use stockmesh_types::{BusinessDate, Currency, NodeId, OrderId, Reason, Reject};

use super::incoming::{Incoming, fingerprint, is_new_document, price, writer};
use crate::accounts::Role;
use crate::period::Period;
use crate::records::{OrderCash, Price, Tax};
use crate::rules::{Account, Amount, Line, Rule, cr, cr_general, dr, dr_general, rules};
use crate::settings::{Settings, practice};
use crate::tables::{Banking, Documents, Ledger, Nodes, Posted, Read};
use crate::voucher_rules::{TILL_OVER, TILL_SHORT};

/// Expenses of sites that are paid from their tills.
const SPENT: &str = "Expenses:Other";
/// Cash income other than sales.
const RECEIVED: &str = "Income:Other";

rules! {
    DRAWER_RULES;
    /// Something was paid out of a till's drawer.
    CASH_SPENT "till.spent/1" "Paid out of a till:" [
        dr_general(SPENT, Amount::NetSales), cr(Role::CashClearing, Amount::NetSales),
    ];
    /// Money of such a purchase came back.
    SPENT_CASH_BACK "till.spent-back/1" "Paid back into a till:" [
        dr(Role::CashClearing, Amount::NetSales), cr_general(SPENT, Amount::NetSales),
    ];
    /// A purchase was paid from a drawer.
    CASH_PURCHASE "till.spent/2" "Paid out of a till:" [
        dr_general(SPENT, Amount::NetSales), dr(Role::InputTax, Amount::Taxes), cr(Role::CashClearing, Amount::Gross),
    ];
    /// Money of a purchase came back, with its tax.
    PURCHASE_CASH_BACK "till.spent-back/2" "Paid back into a till:" [
        dr(Role::CashClearing, Amount::Gross), cr_general(SPENT, Amount::NetSales), cr(Role::InputTax, Amount::Taxes),
    ];
    /// A drawer was first opened with cash that the books lacked.
    FIRST_FLOAT "till.float/1" "First float of" [
        dr(Role::CashClearing, Amount::NetSales), cr(Role::OpeningEquity, Amount::NetSales),
    ];
    /// Other money came into a drawer.
    CASH_RECEIVED "till.received/1" "Paid into a till:" [
        dr(Role::CashClearing, Amount::NetSales), cr_general(RECEIVED, Amount::NetSales),
    ];
}

pub(super) fn cash_moved<B: Banking + Documents + Ledger + Nodes>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &CashMoved,
) -> Posted<(), B> {
    if !fact.payment_id.is_empty() && books.settings().practice >= practice::DESK_BELIEVED {
        return order_cash_moved(books, incoming, fact);
    }
    let is_present = books.settings().practice >= practice::TILLS_BY_THEIR_DAY;
    let (reason, minor) = (specified::<CashReason>(fact.reason, "reason")?, fact.amount_minor.saturating_abs());
    let (rule, price) = match (reason, fact.amount_minor > 0) {
        (CashReason::Float, true) if is_present && fact.drawers_minor > 0 => {
            (&FIRST_FLOAT, untaxed(lacking_minor(books, incoming, fact)?))
        }
        (CashReason::Unspecified | CashReason::Float | CashReason::Safe, _) => return Ok(()),
        (CashReason::Purchase, true) if is_present => (&PURCHASE_CASH_BACK, purchase(books.settings(), fact)?),
        (CashReason::Purchase, false) if is_present => (&CASH_PURCHASE, purchase(books.settings(), fact)?),
        (CashReason::Purchase, true) => (&SPENT_CASH_BACK, untaxed(minor)),
        (CashReason::Other, true) => (&CASH_RECEIVED, untaxed(minor)),
        (CashReason::Purchase | CashReason::Other, false) => (&CASH_SPENT, untaxed(minor)),
    };
    let about = match fact.note.as_str() {
        "" => format!("drawer {}", fact.drawer),
        note => format!("drawer {}, {note}", fact.drawer),
    };
    // Earlier releases drop these fields, and a fact that they posted may come again.
    let known = CashMoved { taxes: Vec::new(), drawers_minor: 0, ..fact.clone() };
    enter(books, incoming, &known, ("cash", &fact.movement_id), (rule, price, &fact.currency_code), &about)
}

fn untaxed(sales_minor: i64) -> Price {
    Price { sales_minor, ..Price::default() }
}

/// The price of a purchase. One without VAT is a purchase of the VAT return all the same.
fn purchase(settings: &Settings, fact: &CashMoved) -> Result<Price, Reject> {
    let gross_minor = fact.amount_minor.saturating_abs();
    let sales_minor = fact.taxes.iter().fold(gross_minor, |rest, tax| rest.saturating_sub(tax.tax_minor));
    let wire = LinePrice { sales_minor, taxes: fact.taxes.clone(), taxes_inside: true, ..LinePrice::default() };
    let mut price = price(settings, &Some(wire), "amount")?;
    if price.taxes.is_empty() {
        price.taxes.push(Tax { taxable_minor: sales_minor, ..Tax::default() });
    }
    Ok(price)
}

/// The part of a first float that can't have come from the site's cash in the books.
fn lacking_minor<B: Ledger + Nodes>(books: &mut B, incoming: &Incoming<'_>, fact: &CashMoved) -> Posted<i64, B> {
    let (node, record) = writer(books, incoming)?;
    let cash = Line { node: Some(&node), ..Line::new() }.account(Account::Is(Role::CashClearing), "");
    let today = books.open_day_from(&record.entity, BusinessDate::parse(&incoming.body.business_date)?);
    let balances = books.balances_until(&record.entity, Period::of(today))?.into_iter();
    let held = balances.filter(|(account, currency, _)| *account == cash && currency.code() == fact.currency_code);
    Ok(fact.drawers_minor.saturating_sub(held.map(|(.., minor)| minor).sum()).clamp(0, fact.amount_minor))
}

/// A site expects the cash of an order.
fn order_cash_moved<B: Banking + Documents + Nodes>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &CashMoved,
) -> Posted<(), B> {
    let (node, _) = writer(books, incoming)?;
    let document = format!("cash:{node}:{}", OrderId::new(&fact.movement_id)?);
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    check_amount(fact.amount_minor.saturating_abs())?;
    let (currency, day) = (currency(&fact.currency_code, "currency_code")?, incoming.stamp()?.posting);
    note_order_cash(books, (&node, &fact.payment_id), currency, day, (0, fact.amount_minor))?;
    books.put_document(document, fingerprint(fact));
    Ok(())
}

/// Adds to the cash of a payment that is booked, and to the cash that its site expects.
pub(super) fn note_order_cash<B: Banking>(
    books: &mut B,
    (site, payment_id): (&NodeId, &str),
    currency: Currency,
    day: BusinessDate,
    (booked_minor, drawer_minor): (i64, i64),
) -> Read<(), B> {
    let known = books.order_cash(site, payment_id)?.map_or((0, 0), |known| (known.booked_minor, known.drawer_minor));
    books.put_order_cash(OrderCash {
        site: site.clone(),
        payment_id: payment_id.to_owned(),
        currency,
        day,
        booked_minor: known.0 + booked_minor,
        drawer_minor: known.1 + drawer_minor,
    });
    Ok(())
}

fn check_amount(minor: i64) -> Result<(), Reject> {
    if minor <= MAX_AMOUNT_MINOR {
        return Ok(());
    }
    let message = format!("{minor} minor units: an amount of a drawer is {MAX_AMOUNT_MINOR} at most");
    Err(Reject::new(Reason::AmountTooLarge, message))
}

pub(super) fn drawer_counted<B: Documents + Ledger + Nodes>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &DrawerCounted,
) -> Posted<(), B> {
    let restates = fact.revision > 1 && books.settings().practice >= practice::TILLS_BY_THEIR_DAY;
    let change_minor = fact.difference_minor().saturating_sub(if restates { fact.earlier_difference_minor } else { 0 });
    let rule = if change_minor > 0 { &TILL_OVER } else { &TILL_SHORT };
    let (kind, again) = if restates {
        (format!("drawer count {}", fact.revision), " restated")
    } else {
        ("drawer count".to_owned(), "")
    };
    let about = format!("drawer {}, count {}{again}", fact.drawer, fact.count_id);
    let known = DrawerCounted { revision: 0, earlier_difference_minor: 0, ..fact.clone() };
    let amount = (rule, untaxed(change_minor.saturating_abs()), fact.currency_code.as_str());
    enter(books, incoming, &known, (&kind, &fact.count_id), amount, &about)
}

/// Enters an amount once for its document.
fn enter<B: Documents + Ledger + Nodes>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &impl prost::Message,
    (kind, id): (&str, &str),
    (rule, price, currency_code): (&Rule, Price, &str),
    about: &str,
) -> Posted<(), B> {
    let (node, record) = writer(books, incoming)?;
    let document = format!("{kind}:{node}:{}", OrderId::new(id)?);
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    check_amount(price.sales_minor)?;
    if price.sales_minor > 0 {
        let currency = currency(currency_code, "currency_code")?;
        let line = Line { node: Some(&node), price, ..Line::new() };
        books.enter(rule, &record.entity, currency, &incoming.stamp()?, &format!("{about} at {node}"), &[line])?;
    }
    books.put_document(document, fingerprint(fact));
    Ok(())
}

//! Reads the lines of a supplier's invoice or credit note, without the books.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, specified, stock_key};
use stockmesh_proto::feed::v1::{
    LandedCost, LandedCostBasis, LandedWeight, SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax,
    TaxPayer,
};
use stockmesh_types::quantity::positive;
use stockmesh_types::{Currency, LegalEntity, NodeId, OrderId, Reason, Reject};

use crate::accounts::{Role, chart_line, check_manual};
use crate::limits::INVOICE_LINES;
use crate::records::{InvoiceLine, Landed, LandedBasis, purchase_line_key};
use crate::taxes::{TaxKind, tax_account};

/// Receipts of a landed cost, at most.
const MAX_RECEIPTS: usize = 64;
/// The heaviest unit, grams.
const MAX_UNIT_GRAMS: i64 = 10_000_000;
pub(super) fn lines(
    fact: &SupplierInvoiceReceived,
    (entity, own_country): (&LegalEntity, &str),
    currency: Currency,
) -> Result<Vec<InvoiceLine>, Reject> {
    let (wire, field) = (&fact.lines, "invoice.lines");
    let (credit, corrects) = (fact.credit_note, !fact.corrects_invoice_id.is_empty());
    let refuse = |message: &str| Err(Reject::new(Reason::InvalidValue, message).field(field));
    if wire.iter().any(|line| line.deposit) {
        let is_charged =
            |tax: &SupplierInvoiceTax| tax.payer() == TaxPayer::Unspecified && !tax.irrecoverable && tax.tax_minor >= 0;
        if wire.len() > 1 || fact.taxes.len() > 1 || !fact.taxes.iter().all(is_charged) {
            return refuse(
                "a deposit is a document's only line, with at most one VAT rate, which the supplier charges",
            );
        }
    }
    let input_tax = chart_line(Role::InputTax).name;
    if own_country.is_empty() && wire.iter().any(|line| line.account == input_tax) {
        return refuse("the company has no country yet, so it reclaims no import VAT");
    }
    let carriage = wire.iter().filter(|line| line.carriage).count();
    if carriage > 1 || (carriage == 1 && !credit && wire.iter().all(|line| line.stock_key.is_none())) {
        return refuse("carriage is one line, on a bill that has goods; enter other freight as an expense");
    }
    if wire.is_empty() {
        return Err(Reject::new(Reason::MissingField, "the invoice has no lines").field(field));
    }
    if wire.len() > INVOICE_LINES {
        let message = format!(
            "{} lines: an invoice has {INVOICE_LINES} at most; add up lines that are about the same",
            wire.len()
        );
        return Err(Reject::new(Reason::TooManyLines, message).field(field));
    }
    let mut known = BTreeSet::new();
    wire.iter()
        .enumerate()
        .map(|(n, wire)| {
            let account = if wire.account == input_tax {
                tax_account(TaxKind::Purchases, own_country)
            } else {
                wire.account.clone()
            };
            let line = line(&SupplierInvoiceLine { account, ..wire.clone() }, entity, currency, (credit, corrects))
                .map_err(|reject| reject.within(&format!("{field}[{n}]")))?;
            if !line.purchase_line.is_empty() && !known.insert(line.purchase_line.clone()) {
                let message = "the invoice has this purchase order line twice: add the two up";
                return Err(Reject::new(Reason::DuplicateLine, message).field(format!("{field}[{n}]")));
            }
            Ok(line)
        })
        .collect()
}

/// Validates a landed cost without the books. The names of expected costs are checked where the settings are available.
fn landed(wire: &LandedCost) -> Result<Landed, Reject> {
    let LandedCost { basis, receipts, weights, replaces } = wire;
    let basis = match specified::<LandedCostBasis>(*basis, "landed_cost.basis")? {
        LandedCostBasis::Unspecified => {
            return Err(Reject::new(Reason::UnspecifiedEnum, "the basis is not set").field("landed_cost.basis"));
        }
        LandedCostBasis::Value => LandedBasis::Value,
        LandedCostBasis::Quantity => LandedBasis::Quantity,
        LandedCostBasis::Weight => LandedBasis::Weight,
    };
    if receipts.is_empty() || receipts.len() > MAX_RECEIPTS {
        let message = format!("{} receipts: a landed cost has 1 to {MAX_RECEIPTS}", receipts.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("landed_cost.receipts"));
    }
    let mut named = BTreeSet::new();
    for (n, receipt) in receipts.iter().enumerate() {
        let field = |part: &str| format!("landed_cost.receipts[{n}].{part}");
        let node = NodeId::new(&receipt.node).map_err(|reject| reject.field(field("node")))?.to_string();
        let id = OrderId::new(&receipt.receipt_id).map_err(|reject| reject.field(field("receipt_id")))?.to_string();
        if !named.insert((node, id)) {
            let message = "this receipt stands twice";
            return Err(Reject::new(Reason::DuplicateLine, message).field(field("receipt_id")));
        }
    }
    let mut unit_grams = BTreeMap::new();
    for (n, LandedWeight { item, unit_grams: grams }) in weights.iter().enumerate() {
        if basis != LandedBasis::Weight || !(1..=MAX_UNIT_GRAMS).contains(grams) {
            let message = format!("weights are 1 to {MAX_UNIT_GRAMS} grams a unit, and given only to spread by weight");
            return Err(Reject::new(Reason::InvalidValue, message).field(format!("landed_cost.weights[{n}]")));
        }
        unit_grams.insert(item.clone(), *grams);
    }
    let receipts = receipts.iter().map(|one| (one.node.clone(), one.receipt_id.clone())).collect();
    Ok(Landed { basis, receipts, unit_grams, replaces: replaces.clone() })
}

fn line(
    wire: &SupplierInvoiceLine,
    entity: &LegalEntity,
    currency: Currency,
    (credit, corrects): (bool, bool),
) -> Result<InvoiceLine, Reject> {
    let SupplierInvoiceLine {
        purchase_order,
        order_line,
        stock_key: key,
        quantity,
        net_minor,
        account,
        landed_cost,
        supplier_claim,
        carriage,
        deposit,
    } = wire;
    // Free goods, and a cost that was expected and will not be billed.
    let least = if (landed_cost.is_some() || key.is_some()) && !credit { 0 } else { 1 };
    if *net_minor < least {
        let message = "the amount of a line is 0 or negative: what a supplier gives comes as a credit note";
        return Err(Reject::new(Reason::AmountNegative, message).field("net_minor"));
    }
    if *net_minor > MAX_AMOUNT_MINOR {
        let message = format!("an amount is {MAX_AMOUNT_MINOR} minor units at most");
        return Err(Reject::new(Reason::AmountTooLarge, message).field("net_minor"));
    }
    let (net_minor, tax_in_cost_minor) = (*net_minor, 0);
    let plain = InvoiceLine {
        purchase_order: String::new(),
        order_line: 0,
        stock_key: None,
        purchase_line: String::new(),
        account: String::new(),
        quantity: 0,
        net_minor,
        tax_in_cost_minor,
        landed: None,
        claim: false,
        carriage: *carriage,
        deposit: *deposit,
        credited: 0,
        credited_minor: 0,
    };
    if credit && !corrects && (key.is_some() || *carriage || *deposit) {
        let message = "a credit note on goods, carriage or a deposit names the bill that it corrects";
        return Err(Reject::new(Reason::InvalidValue, message).field("stock_key"));
    }
    if *carriage || *deposit {
        let is_more =
            key.is_some() || !account.is_empty() || landed_cost.is_some() || *supplier_claim || *quantity != 0;
        if is_more || (*carriage && *deposit) {
            return Err(
                Reject::new(Reason::InvalidValue, "a line of carriage or a deposit is nothing else").field("carriage")
            );
        }
        if *deposit {
            OrderId::new(purchase_order).map_err(|reject| reject.field("purchase_order"))?;
        }
        return Ok(InvoiceLine { purchase_order: purchase_order.clone(), ..plain });
    }
    if landed_cost.is_some() || *supplier_claim {
        let alone =
            key.is_none() && account.is_empty() && purchase_order.is_empty() && *order_line == 0 && *quantity == 0;
        if !alone || (landed_cost.is_some() && *supplier_claim) {
            let message = "a line is goods, a landed cost, a claim or an expense: one of them";
            return Err(Reject::new(Reason::InvalidValue, message).field("landed_cost"));
        }
        if *supplier_claim && !credit {
            let message = "claims are settled by credit notes";
            return Err(Reject::new(Reason::InvalidValue, message).field("supplier_claim"));
        }
        let landed = landed_cost.as_ref().map(landed).transpose()?;
        return Ok(InvoiceLine { landed, claim: *supplier_claim, ..plain });
    }
    if key.is_none() {
        if !purchase_order.is_empty() || *order_line != 0 || *quantity != 0 {
            let message = "goods of a purchase order need a stock key; an expense has no order, line or quantity";
            return Err(Reject::new(Reason::MissingField, message).field("stock_key"));
        }
        check_manual(account).map_err(|reject| reject.field("account"))?;
        return Ok(InvoiceLine { account: account.clone(), ..plain });
    }
    if !account.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, "goods go to stock, not to an account").field("account"));
    }
    let stock_key = stock_key(key, "stock_key")?;
    let quantity = if credit && *quantity == 0 { 0 } else { positive(*quantity, "quantity")? };
    let purchase_line = purchase_line_key(entity, purchase_order, *order_line, &stock_key, currency);
    Ok(InvoiceLine {
        purchase_order: purchase_order.clone(),
        order_line: *order_line,
        stock_key: Some(stock_key),
        purchase_line,
        quantity,
        ..plain
    })
}

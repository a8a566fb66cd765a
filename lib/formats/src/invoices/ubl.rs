//! UBL 2.1: `Invoice` and `CreditNote`. The two use different element names for lines and quantities.

use roxmltree::Node;
use rust_decimal::Decimal;
use stockmesh_tables::Faults;

use super::{
    Adjustment, Invoice, InvoiceLine, InvoiceTax, Marks, Party, Totals, check_totals, round, tax_id, understood,
};
use crate::Understood;
use crate::amount::{number, percent};
use crate::xml::{Xml, all, find, is_true, text, text_of, words};

/// Reads an invoice.
pub(crate) fn ubl(xml: Xml<'_>) -> Result<Understood, Faults> {
    let marks = Marks {
        type_code: text_of(xml.root, &["InvoiceTypeCode", "CreditNoteTypeCode"]),
        is_test: false,
        is_copy: is_true(xml.root, "CopyIndicator"),
    };
    marks.check_real()?;
    let read = invoice(&xml, xml.root.tag_name().name() == "CreditNote" || marks.is_credit_note());
    understood(xml.finish(read)?, "UBL", &marks)
}

fn party<'a>(node: Node<'a, 'a>, path: &str) -> Party {
    let Some(party) = find(node, &format!("{path}/Party")) else { return Party::default() };
    let of_tax = |scheme: &Node<'a, 'a>| matches!(text(*scheme, "TaxScheme/ID").as_str(), "VAT" | "GST" | "");
    let schemes = all(party, "PartyTaxScheme");
    let vat = schemes.iter().find(|scheme| of_tax(scheme)).map(|scheme| text(*scheme, "CompanyID"));
    Party {
        name: text_of(party, &["PartyLegalEntity/RegistrationName", "PartyName/Name"]),
        tax_id: tax_id(&vat.unwrap_or_default()),
        country: text(party, "PostalAddress/Country/IdentificationCode"),
    }
}

fn invoice(xml: &Xml<'_>, is_credit_note: bool) -> Option<Invoice> {
    let root = xml.root;
    let code = xml.must(root, "DocumentCurrencyCode")?;
    let currency = xml.currency(code, &words(code))?;
    let order = text(root, "OrderReference/ID");
    let mut lines = Vec::new();
    for node in all(root, "InvoiceLine").into_iter().chain(all(root, "CreditNoteLine")) {
        let quantity = find(node, "InvoicedQuantity").or_else(|| find(node, "CreditedQuantity"));
        let count = quantity.map_or_else(|| Ok(Decimal::ONE), |quantity| number(&words(quantity)));
        let own_order = text(node, "OrderLineReference/OrderReference/ID");
        lines.push(InvoiceLine {
            line: xml.line(node),
            name: text(node, "Item/Name"),
            purchase_order: if own_order.is_empty() { order.clone() } else { own_order },
            order_line: text(node, "OrderLineReference/LineID"),
            buyer_item: text(node, "Item/BuyersItemIdentification/ID"),
            seller_item: text(node, "Item/SellersItemIdentification/ID"),
            gtin: text(node, "Item/StandardItemIdentification/ID"),
            quantity: count.map_err(|why| xml.wrong(node, why)).unwrap_or_default(),
            unit: quantity.and_then(|quantity| quantity.attribute("unitCode")).unwrap_or("C62").to_owned(),
            net_minor: xml.amount(node, "LineExtensionAmount", currency),
        });
    }
    let adjustments = all(root, "AllowanceCharge").into_iter().map(|node| {
        let sign = if is_true(node, "ChargeIndicator") { 1 } else { -1 };
        Adjustment {
            reason: text(node, "AllowanceChargeReason"),
            net_minor: sign * xml.amount(node, "Amount", currency),
        }
    });
    let mut adjustments: Vec<Adjustment> = adjustments.collect();
    // The same tax may stand there once more, in the supplier's own currency.
    let is_ours = |node: &Node<'_, '_>| {
        let amount = node.children().find(|child| child.tag_name().name() == "TaxAmount");
        amount.and_then(|amount| amount.attribute("currencyID")).is_none_or(|code| code == currency.code())
    };
    let tax_total = all(root, "TaxTotal").into_iter().find(is_ours);
    let taxes = tax_total.into_iter().flat_map(|total| all(total, "TaxSubtotal")).map(|node| {
        let rate = text(node, "TaxCategory/Percent");
        let rate = if rate.is_empty() { Ok(0) } else { percent(&rate) };
        InvoiceTax {
            category: text(node, "TaxCategory/ID"),
            rate_ppm: rate.map_err(|why| xml.wrong(node, why)).unwrap_or_default(),
            taxable_minor: xml.amount(node, "TaxableAmount", currency),
            tax_minor: xml.amount(node, "TaxAmount", currency),
        }
    });
    let taxes = taxes.collect();
    let sums = xml.must(root, "LegalMonetaryTotal")?;
    let mut totals = Totals {
        lines_minor: xml.amount(sums, "LineExtensionAmount", currency),
        net_minor: xml.amount(sums, "TaxExclusiveAmount", currency),
        tax_minor: tax_total.map_or(0, |total| xml.amount(total, "TaxAmount", currency)),
        total_minor: xml.amount(sums, "TaxInclusiveAmount", currency),
        due_minor: find(sums, "PayableAmount").and_then(|node| xml.amount_of(node, currency)),
    };
    round(&mut adjustments, &mut totals, xml.amount_or_0(sums, "PayableRoundingAmount", currency));
    let due = find(root, "DueDate").or_else(|| find(root, "PaymentMeans/PaymentDueDate"));
    let invoice = Invoice {
        number: text(root, "ID"),
        is_credit_note,
        date: xml.day(xml.must(root, "IssueDate")?)?,
        due: due.and_then(|node| xml.day(node)),
        currency,
        seller: party(root, "AccountingSupplierParty"),
        buyer: party(root, "AccountingCustomerParty"),
        lines,
        adjustments,
        taxes,
        total_minor: totals.total_minor,
        prepaid_minor: xml.amount_or_0(sums, "PrepaidAmount", currency),
    };
    if !xml.has_faults() {
        check_totals(xml, sums, &invoice, &totals);
    }
    Some(invoice)
}

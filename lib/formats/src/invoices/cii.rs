//! CII (UN/CEFACT Cross Industry Invoice, D16B), as XRechnung, Factur-X and ZUGFeRD 2 use it.

use roxmltree::Node;
use rust_decimal::Decimal;
use stockmesh_tables::Faults;
use stockmesh_types::Currency;

use super::{
    Adjustment, Invoice, InvoiceLine, InvoiceTax, Marks, Party, Totals, check_totals, round, tax_id, understood,
};
use crate::Understood;
use crate::amount::{number, percent, shown};
use crate::xml::{Xml, all, find, is_true, text, words};

/// Kinds of line that carry no goods: groups, whose goods are on the lines below them, and information.
const NO_GOODS: [&str; 2] = ["GROUP", "INFORMATION"];

/// Reads an invoice. `syntax` is the format's display name.
pub(crate) fn cii(xml: Xml<'_>, syntax: &str) -> Result<Understood, Faults> {
    let marks = Marks {
        type_code: text(xml.root, "ExchangedDocument/TypeCode"),
        is_test: is_true(xml.root, "ExchangedDocumentContext/TestIndicator/Indicator"),
        is_copy: is_true(xml.root, "ExchangedDocument/CopyIndicator/Indicator"),
    };
    marks.check_real()?;
    let read = invoice(&xml, marks.is_credit_note());
    understood(xml.finish(read)?, syntax, &marks)
}

fn party<'a>(node: Node<'a, 'a>, path: &str) -> Party {
    let Some(party) = find(node, path) else { return Party::default() };
    let numbers = all(party, "SpecifiedTaxRegistration/ID");
    let vat = numbers.iter().find(|number| number.attribute("schemeID") == Some("VA"));
    Party {
        name: text(party, "Name"),
        tax_id: tax_id(&vat.copied().map(words).unwrap_or_default()),
        country: text(party, "PostalTradeAddress/CountryID"),
    }
}

fn line<'a>(xml: &Xml<'a>, node: Node<'a, 'a>, order: &str, currency: Currency) -> InvoiceLine {
    let quantity = find(node, "SpecifiedLineTradeDelivery/BilledQuantity");
    let count = quantity.map_or_else(|| Ok(Decimal::ONE), |quantity| number(&words(quantity)));
    let own_order = text(node, "SpecifiedLineTradeAgreement/BuyerOrderReferencedDocument/IssuerAssignedID");
    let sum = "SpecifiedLineTradeSettlement/SpecifiedTradeSettlementLineMonetarySummation/LineTotalAmount";
    InvoiceLine {
        line: xml.line(node),
        name: text(node, "SpecifiedTradeProduct/Name"),
        purchase_order: if own_order.is_empty() { order.to_owned() } else { own_order },
        order_line: text(node, "SpecifiedLineTradeAgreement/BuyerOrderReferencedDocument/LineID"),
        buyer_item: text(node, "SpecifiedTradeProduct/BuyerAssignedID"),
        seller_item: text(node, "SpecifiedTradeProduct/SellerAssignedID"),
        gtin: text(node, "SpecifiedTradeProduct/GlobalID"),
        quantity: count.map_err(|why| xml.wrong(node, why)).unwrap_or_default(),
        unit: quantity.and_then(|quantity| quantity.attribute("unitCode")).unwrap_or("C62").to_owned(),
        net_minor: xml.amount(node, sum, currency),
    }
}

/// The only line of an invoice that holds totals alone (the profiles BASIC WL and MINIMUM).
fn whole(line: u64, purchase_order: String, net_minor: i64) -> InvoiceLine {
    InvoiceLine {
        line,
        name: "Total of an invoice without lines".to_owned(),
        purchase_order,
        order_line: String::new(),
        buyer_item: String::new(),
        seller_item: String::new(),
        gtin: String::new(),
        quantity: Decimal::ONE,
        // Lump sum.
        unit: "LS".to_owned(),
        net_minor,
    }
}

fn invoice(xml: &Xml<'_>, is_credit_note: bool) -> Option<Invoice> {
    let document = xml.must(xml.root, "ExchangedDocument")?;
    let trade = xml.must(xml.root, "SupplyChainTradeTransaction")?;
    let settlement = xml.must(trade, "ApplicableHeaderTradeSettlement")?;
    let code = xml.must(settlement, "InvoiceCurrencyCode")?;
    let currency = xml.currency(code, &words(code))?;
    let order = text(trade, "ApplicableHeaderTradeAgreement/BuyerOrderReferencedDocument/IssuerAssignedID");
    let reason = |node: &Node<'_, '_>| text(*node, "AssociatedDocumentLineDocument/LineStatusReasonCode");
    let mut lines: Vec<InvoiceLine> = all(trade, "IncludedSupplyChainTradeLineItem")
        .into_iter()
        .filter(|node| !NO_GOODS.contains(&reason(node).as_str()))
        .map(|node| line(xml, node, &order, currency))
        .collect();
    let adjustments = all(settlement, "SpecifiedTradeAllowanceCharge").into_iter().map(|node| {
        let sign = if is_true(node, "ChargeIndicator/Indicator") { 1 } else { -1 };
        Adjustment { reason: text(node, "Reason"), net_minor: sign * xml.amount(node, "ActualAmount", currency) }
    });
    let services = all(settlement, "SpecifiedLogisticsServiceCharge").into_iter().map(|node| Adjustment {
        reason: text(node, "Description"),
        net_minor: xml.amount(node, "AppliedAmount", currency),
    });
    let mut adjustments: Vec<Adjustment> = adjustments.chain(services).collect();
    let taxes = all(settlement, "ApplicableTradeTax").into_iter().map(|node| {
        let rate = text(node, "RateApplicablePercent");
        let rate = if rate.is_empty() { Ok(0) } else { percent(&rate) };
        InvoiceTax {
            category: text(node, "CategoryCode"),
            rate_ppm: rate.map_err(|why| xml.wrong(node, why)).unwrap_or_default(),
            taxable_minor: xml.amount(node, "BasisAmount", currency),
            tax_minor: xml.amount(node, "CalculatedAmount", currency),
        }
    });
    let taxes: Vec<InvoiceTax> = taxes.collect();
    let sums = xml.must(settlement, "SpecifiedTradeSettlementHeaderMonetarySummation")?;
    // The same tax may stand there once more, in the supplier's own currency.
    let is_ours = |node: &Node<'_, '_>| node.attribute("currencyID").is_none_or(|code| code == currency.code());
    let tax = all(sums, "TaxTotalAmount").into_iter().find(is_ours);
    // The profile MINIMUM has no sum of lines, and does not say what was paid before.
    let is_minimum = lines.is_empty() && find(sums, "LineTotalAmount").is_none();
    let mut totals = Totals {
        lines_minor: xml.amount(sums, if is_minimum { "TaxBasisTotalAmount" } else { "LineTotalAmount" }, currency),
        net_minor: xml.amount(sums, "TaxBasisTotalAmount", currency),
        tax_minor: tax.and_then(|node| xml.amount_of(node, currency)).unwrap_or(0),
        total_minor: xml.amount(sums, "GrandTotalAmount", currency),
        due_minor: find(sums, "DuePayableAmount").and_then(|node| xml.amount_of(node, currency)),
    };
    if lines.is_empty() {
        if taxes.is_empty() && totals.tax_minor != 0 {
            let tax = shown(totals.tax_minor, currency);
            let way_out = "enter it with `invoices receive`";
            xml.wrong(sums, format!("it states a tax of {tax} without its rates (profile MINIMUM): {way_out}"));
        }
        lines.push(whole(xml.line(sums), order, totals.lines_minor));
    }
    let prepaid_minor = match totals.due_minor.filter(|_| is_minimum) {
        Some(due_minor) => totals.total_minor.saturating_sub(due_minor),
        None => xml.amount_or_0(sums, "TotalPrepaidAmount", currency),
    };
    round(&mut adjustments, &mut totals, xml.amount_or_0(sums, "RoundingAmount", currency));
    let issued = xml.must(document, "IssueDateTime/DateTimeString")?;
    let due = find(settlement, "SpecifiedTradePaymentTerms/DueDateDateTime/DateTimeString");
    let invoice = Invoice {
        number: text(document, "ID"),
        is_credit_note,
        date: xml.day(issued)?,
        due: due.and_then(|node| xml.day(node)),
        currency,
        seller: party(trade, "ApplicableHeaderTradeAgreement/SellerTradeParty"),
        buyer: party(trade, "ApplicableHeaderTradeAgreement/BuyerTradeParty"),
        lines,
        adjustments,
        taxes,
        total_minor: totals.total_minor,
        prepaid_minor,
    };
    if !xml.has_faults() {
        check_totals(xml, sums, &invoice, &totals);
    }
    Some(invoice)
}

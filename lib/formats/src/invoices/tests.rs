//! Tests of invoices: their kinds, their signs, and the lines that the books get.

use super::*;
use crate::kept::Kept;

#[test]
fn what_is_given_lowers_all_lines_and_charges_stand_apart() {
    let line = |net_minor| InvoiceLine {
        line: 1,
        name: String::new(),
        purchase_order: String::new(),
        order_line: String::new(),
        buyer_item: String::new(),
        seller_item: String::new(),
        gtin: String::new(),
        quantity: Decimal::from(3),
        unit: "C62".into(),
        net_minor,
    };
    let adjustment = |net_minor| Adjustment { reason: String::new(), net_minor };
    let day = BusinessDate::parse("2026-01-05").unwrap();
    let invoice = Invoice {
        number: "1".into(),
        is_credit_note: false,
        date: day,
        due: None,
        currency: Currency::new("EUR").unwrap(),
        seller: Party { tax_id: "EL123".into(), country: "DE".into(), ..Party::default() },
        buyer: Party::default(),
        lines: vec![line(1_000), line(500), line(-30), line(0)],
        adjustments: vec![adjustment(-120), adjustment(400)],
        taxes: Vec::new(),
        total_minor: 0,
        prepaid_minor: 0,
    };
    let (lines, charges) = invoice.billed();
    assert_eq!(lines.iter().map(|line| line.net_minor).collect::<Vec<_>>(), [900, 450]);
    assert_eq!(charges, [adjustment(400)]);
    assert_eq!((invoice.levied_by().as_str(), lines[0].pieces()), ("GR", Some(3)));
    let by_weight = InvoiceLine { unit: "KGM".into(), ..line(1) };
    let half = InvoiceLine { quantity: Decimal::new(5, 1), ..line(1) };
    assert_eq!((by_weight.pieces(), half.pieces()), (None, None));
}

/// An invoice in UBL without tax. Lines: item number, quantity, amount.
fn ubl_of(header: &str, lines: &[(&str, i64, i64)], charge: i64) -> String {
    let sum: i64 = lines.iter().map(|(.., amount)| amount).sum();
    let lines = lines.iter().map(|(item, quantity, amount)| {
        format!(
            "<InvoiceLine><InvoicedQuantity unitCode='EA'>{quantity}</InvoicedQuantity><LineExtensionAmount>{amount}</LineExtensionAmount>\
             <Item><SellersItemIdentification><ID>{item}</ID></SellersItemIdentification></Item></InvoiceLine>"
        )
    });
    let (lines, total) = (lines.collect::<Vec<_>>().concat(), sum + charge);
    format!(
        "<Invoice><ID>N-1</ID><IssueDate>2026-01-05</IssueDate>{header}<DocumentCurrencyCode>GBP</DocumentCurrencyCode>\
         <AllowanceCharge><ChargeIndicator>true</ChargeIndicator><Amount>{charge}</Amount></AllowanceCharge>\
         <LegalMonetaryTotal><LineExtensionAmount>{sum}</LineExtensionAmount><TaxExclusiveAmount>{total}</TaxExclusiveAmount>\
         <TaxInclusiveAmount>{total}</TaxInclusiveAmount></LegalMonetaryTotal>{lines}</Invoice>"
    )
}

/// An invoice in CII without lines, over 100.00 and 20.00 of tax.
fn totals_only(context: &str, taxes: &str) -> String {
    format!(
        "<CrossIndustryInvoice><ExchangedDocumentContext>{context}</ExchangedDocumentContext><ExchangedDocument><ID>N-7</ID>\
         <TypeCode>380</TypeCode><IssueDateTime><DateTimeString>20260105</DateTimeString></IssueDateTime></ExchangedDocument>\
         <SupplyChainTradeTransaction><ApplicableHeaderTradeSettlement><InvoiceCurrencyCode>EUR</InvoiceCurrencyCode>{taxes}\
         <SpecifiedTradeSettlementHeaderMonetarySummation><TaxBasisTotalAmount>100.00</TaxBasisTotalAmount><TaxTotalAmount>20.00</TaxTotalAmount>\
         <GrandTotalAmount>120.00</GrandTotalAmount></SpecifiedTradeSettlementHeaderMonetarySummation></ApplicableHeaderTradeSettlement>\
         </SupplyChainTradeTransaction></CrossIndustryInvoice>"
    )
}

const VAT: &str = "<ApplicableTradeTax><CalculatedAmount>20.00</CalculatedAmount><BasisAmount>100.00</BasisAmount>\
                   <RateApplicablePercent>20</RateApplicablePercent></ApplicableTradeTax>";

fn of_type(code: &str) -> String {
    format!("<InvoiceTypeCode>{code}</InvoiceTypeCode>")
}

/// The invoice, and its notes.
fn read(text: String) -> Result<(Invoice, String), String> {
    let read = crate::understand(text.into(), &Kept::default(), None).map_err(|faults| faults.to_string())?;
    let Content::Invoice(invoice) = read.content else { panic!("no invoice") };
    Ok((*invoice, read.notes.join("; ")))
}

#[test]
fn documents_that_are_not_real_are_refused_and_other_kinds_are_named() {
    let one = |header: &str| read(ubl_of(header, &[("A", 1, 10)], 0));
    assert!(one(&of_type("325")).unwrap_err().contains("pro forma"));
    let test = totals_only("<TestIndicator><Indicator>true</Indicator></TestIndicator>", VAT);
    assert!(read(test.clone()).unwrap_err().contains("marked as a test"));
    read(test.replace("true", "false")).unwrap();
    assert_eq!(one(&of_type("380")).unwrap().1, "");
    for (header, named) in [
        (of_type("386"), "prepayment"),
        (of_type("389"), "self-billing"),
        (of_type("935"), "(type 935)"),
        ("<CopyIndicator>true</CopyIndicator>".to_owned(), "copy"),
    ] {
        let (_, notes) = one(&header).unwrap();
        assert!(notes.contains(named), "{notes}");
    }
}

#[test]
fn an_invoice_with_a_negative_total_is_a_credit_note() {
    let lines = [("A", -3, -30), ("B", 1, 6)];
    let (credit, notes) = read(ubl_of(&of_type("380"), &lines, 0)).unwrap();
    assert_eq!((credit.is_credit_note, credit.total_minor), (true, 2_400));
    assert_eq!(credit.billed().0.iter().map(|line| line.net_minor).collect::<Vec<_>>(), [2_400]);
    assert!(notes.contains("-24.00 GBP"), "{notes}");
    assert!(read(ubl_of(&of_type("381"), &lines, 0)).unwrap_err().contains("credit note with the negative total"));
}

#[test]
fn negative_lines_leave_positive_lines_with_the_same_total() {
    for (lines, charge, expected_lines, expected_charges) in [
        // A return of billed goods lowers their quantity, and no other price.
        ([("A", 10, 100), ("B", 5, 50), ("A", -2, -20)], 0, vec![(8, 8_000), (5, 5_000)], vec![]),
        ([("A", 10, 100), ("B", 5, 50), ("C", -1, -30)], 0, vec![(10, 8_000), (5, 4_000)], vec![]),
        ([("A", 1, 10), ("B", 1, 5), ("C", -1, -20)], 25, vec![], vec![2_000]),
    ] {
        let (lines, charges) = read(ubl_of("", &lines, charge)).unwrap().0.billed();
        let lines: Vec<_> = lines.iter().map(|line| (line.pieces().unwrap(), line.net_minor)).collect();
        let charges: Vec<_> = charges.iter().map(|one| one.net_minor).collect();
        assert_eq!((lines, charges), (expected_lines, expected_charges));
    }
}

#[test]
fn totals_alone_are_one_line_if_they_name_their_tax_rates() {
    let (invoice, notes) = read(totals_only("", VAT)).unwrap();
    let lines: Vec<_> = invoice.lines.iter().map(|line| line.net_minor).collect();
    assert_eq!((lines, invoice.taxes[0].rate_ppm, invoice.total_minor), (vec![10_000], 200_000, 12_000));
    assert_eq!(notes, "");
    assert!(read(totals_only("", "")).unwrap_err().contains("tax of 20.00 EUR without its rates"));
}

//! Tests that every sample is read correctly, or refused with the cause. Samples that can't be part of the repository are looked for in
//! `$STOCKMESH_DATA/formats`, or in `../shared/data/formats`.

use std::io::Write as _;
use std::path::PathBuf;

use stockmesh_formats::banks::Statement;
use stockmesh_formats::invoices::Invoice;
use stockmesh_formats::kept::Kept;
use stockmesh_formats::orders::{ShopOrder, State};
use stockmesh_formats::payouts::{Payout, PayoutKind};
use stockmesh_formats::x12::{self, Acknowledged, Interchange};
use stockmesh_formats::{Content, Understood, understand};
use stockmesh_types::Currency;

fn read(bytes: Vec<u8>) -> Result<Understood, String> {
    understand(bytes, &Kept::default(), Currency::new("EUR").ok()).map_err(|faults| faults.to_string())
}

fn own(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/samples/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Reads a sample that is kept outside the repository; `None`: the sample is absent.
fn beside(name: &str) -> Option<Vec<u8>> {
    let shared = || PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data");
    let folder = std::env::var_os("STOCKMESH_DATA").map_or_else(shared, PathBuf::from);
    let read = std::fs::read(folder.join("formats").join(name));
    if read.is_err() {
        // The test runner would swallow `eprintln!`.
        _ = writeln!(std::io::stderr(), "skipped: {name} is not in {}", folder.display());
    }
    read.ok()
}

fn statements(read: Result<Understood, String>) -> Vec<Statement> {
    match read.unwrap().content {
        Content::Statements(statements) => statements,
        other => panic!("{other:?}"),
    }
}

fn payouts(name: &str) -> (Vec<Payout>, Vec<String>) {
    let read = read(own(name)).unwrap();
    match read.content {
        Content::Payouts(payouts) => (payouts, read.notes),
        other => panic!("{other:?}"),
    }
}

fn invoice(name: &str) -> Invoice {
    match read(own(name)).unwrap().content {
        Content::Invoice(invoice) => *invoice,
        other => panic!("{other:?}"),
    }
}

/// A statement's opening balance, entry amounts and closing balance.
fn flow(statement: &Statement) -> (Option<i64>, Vec<i64>, Option<i64>) {
    let amounts = statement.entries.iter().map(|entry| entry.amount_minor).collect();
    (statement.opening_minor, amounts, statement.closing_minor())
}

#[test]
fn camt_053_of_every_version() {
    let all = statements(read(own("bank-camt053-v2-two-statements.xml")));
    let [one]: [Statement; 1] = all.try_into().unwrap();
    assert_eq!((one.account.as_str(), one.currency.code()), ("NL26VAYB8060476890", "EUR"));
    assert_eq!(flow(&one), (Some(1_815), vec![885, -700], Some(2_000)));
    assert_eq!([one.from.to_string(), one.to.to_string()], ["2014-12-30", "2014-12-31"]);
    let first = &one.entries[0];
    let expected = ("000000001", "Transaction Description 1 Company Name 1");
    assert_eq!((first.reference.as_str(), first.text.as_str()), expected);

    // Their balances are in several currencies.
    for (name, reference, text) in [
        ("bank-camt053-v4.xml", "4654654654654654", "NAME NAME"),
        ("bank-camt053-v8.xml", "MUELL/FINP/RA12345", "4654654654654654 NAME NAME"),
    ] {
        let told = read(own(name)).unwrap_err();
        assert!(told.starts_with("line ") && told.ends_with("Amt is in SEK, and the document in EUR"), "{told}");
        let mended = String::from_utf8(own(name)).unwrap();
        let mended = mended.replace("Ccy=\"SEK\">27.00", "Ccy=\"EUR\">27.00").replacen("DBIT", "CRDT", 1);
        let one = statements(read(mended.into_bytes())).remove(0);
        assert_eq!(flow(&one), (Some(1_815), vec![885], Some(2_700)));
        let entry = &one.entries[0];
        assert_eq!((entry.reference.as_str(), entry.text.as_str()), (reference, text));
        assert_eq!(entry.date.to_string(), "2014-12-31");
    }
}

#[test]
fn mt940_and_ofx() {
    if let Some(bytes) = beside("bank-mt940-rabobank.sta") {
        let [one]: [Statement; 1] = statements(read(bytes)).try_into().unwrap();
        assert_eq!(flow(&one), (Some(100_000), vec![-2_500, -1_000, -2_500, -1_000], Some(93_000)));
        assert!(one.entries[0].text.contains("CONTRA ACCOUNT HOLDER"), "{}", one.entries[0].text);
    }
    // Their closing balances are not those of their entries.
    for (name, ends) in [("bank-mt940-abnamro.sta", "876.84 EUR"), ("bank-mt940-ing.sta", "3.47 EUR")] {
        if let Some(bytes) = beside(name) {
            let told = read(bytes).unwrap_err();
            assert!(told.contains(&format!("the statement ends at {ends}")), "{told}");
        }
    }
    if let Some(bytes) = beside("bank-ofx-sgml-v102.ofx") {
        let one = statements(read(bytes)).remove(0);
        assert_eq!(flow(&one), (Some(72_761), vec![-660, -31_667, -2_200], Some(38_234)));
        assert_eq!((one.currency.code(), one.entries[1].date.to_string().as_str()), ("CAD", "2009-04-02"));
    }
}

#[test]
fn tables_of_banks() {
    for (name, account, currency, date, opening, amounts) in [
        ("bunq", "NL47BUNQ2025181418", "EUR", "2018-03-01", None, vec![-256, 75_000, -1_890]),
        ("commerzbank-de", "DE44200400000538917600", "EUR", "2018-03-02", None, vec![-1_722]),
        ("kbc-be", "BE11123456789012", "EUR", "2018-02-28", Some(22_335), vec![-340]),
        ("monzo", "", "GBP", "2018-02-25", None, vec![-1_000]),
        ("sparkasse-de", "1000594757", "EUR", "2018-02-22", None, vec![-3_699]),
    ] {
        let one = statements(read(own(&format!("bank-csv-{name}.csv")))).remove(0);
        assert_eq!((one.account.as_str(), one.currency.code()), (account, currency), "{name}");
        assert_eq!((one.from.to_string().as_str(), one.opening_minor), (date, opening), "{name}");
        assert_eq!(flow(&one).1, amounts, "{name}");
    }
    // Its balances were made up by whoever took the names out.
    let ireland = String::from_utf8(own("bank-csv-bank-of-ireland.csv")).unwrap();
    let told = read(ireland.clone().into_bytes()).unwrap_err();
    assert!(told.starts_with("line 5: the balance is 100.00 EUR, and the rows before it give -402.50 EUR"), "{told}");
    let one = statements(read(ireland.replace(",100\n", ",\n").into_bytes())).remove(0);
    assert_eq!((one.entries.len(), one.sum_minor(), one.to.to_string().as_str()), (27, IRELAND, "2017-09-28"));
}

/// Credits less debits of that table.
const IRELAND: i64 = -41_961;

fn paid(payout: &Payout) -> Vec<(PayoutKind, &str, i64, i64)> {
    payout.lines.iter().map(|line| (line.kind, line.order.as_str(), line.amount_minor, line.fee_minor)).collect()
}

#[test]
fn payouts_of_providers() {
    use PayoutKind::{Chargeback, Fee, Other, Refund, Sale};
    let (all, notes) = payouts("own-shopify-payments-payouts.csv");
    assert_eq!((all.len(), all[0].id.as_str(), all[0].total_minor, notes.len()), (1, "91000000001", 1_713, 1));
    assert_eq!(paid(&all[0]), [(Sale, "1001", 2_367, 60), (Refund, "1003", -594, 0)]);

    let (all, notes) = payouts("stripe-payout-reconciliation-itemized.csv");
    let totals: Vec<_> = all.iter().map(|one| (one.id.as_str(), one.date.to_string(), one.total_minor)).collect();
    assert_eq!(
        totals,
        [("po_sample_A", "2026-03-06".to_owned(), 40_511), ("po_sample_B", "2026-03-13".to_owned(), 20_617)]
    );
    assert_eq!(notes[0], "left out, not paid out yet: 1");
    assert!(notes[1].starts_with("the file states no total for po_sample_A:"), "{notes:?}");
    assert_eq!(paid(&all[0])[3..], [(Refund, "1002", -4_500, 0), (Fee, "", -50, 0)]);
    assert_eq!(paid(&all[1])[2..], [(Chargeback, "1001", -12_000, 1_500), (Other, "tax-txr_sample_0001", 1_260, 0)]);

    let (all, _) = payouts("own-adyen-settlement-details.csv");
    assert_eq!((all[0].id.as_str(), all[0].total_minor), ("Shop-7", 1_200));
    assert_eq!(paid(&all[0]), [(Sale, "o-1", 1_968, 28), (Refund, "o-1", -594, 0), (Fee, "", -146, 0)]);

    let emptied = String::from_utf8(own("own-adyen-settlement-details.csv")).unwrap().replace("GBP,,19.68", "GBP,,");
    let told = read(emptied.into_bytes()).unwrap_err();
    assert!(told.starts_with("line 2, Gross Credit (GC): it is empty"), "{told}");

    let (all, notes) = payouts("own-paypal-activity.csv");
    assert_eq!((all[0].id.as_str(), all[0].total_minor), ("1AB00000000000003", 98_387));
    assert_eq!(paid(&all[0]), [(Sale, "o-1", 101_968, 2_987), (Refund, "o-1", -594, 0)]);
    assert_eq!(notes, ["left out, without effect: 1"]);

    let (all, _) = payouts("amazon-settlement-v2.txt");
    assert_eq!((all[0].id.as_str(), all[0].total_minor), ("28471003921", 58_289));
    let lines = paid(&all[0]);
    // 129.99 and 10.40 of tax, which the marketplace remits; commission and fulfilment are fees.
    assert!(lines.contains(&(Sale, "114-8829371-4410258", 12_999, 2_425)), "{lines:?}");
    // 5.00 is kept of the commission of 19.50.
    assert!(lines.contains(&(Refund, "112-5561209-7742044", -12_999, -1_450)), "{lines:?}");
    assert!(lines.contains(&(Other, "Adjustment-Refund-Reimbursal", 1_875, 0)), "{lines:?}");
    // A row that is missing shows.
    let cut = String::from_utf8(own("amazon-settlement-v2.txt")).unwrap();
    let cut = cut.lines().filter(|line| !line.contains("Storage Fee")).collect::<Vec<_>>().join("\n");
    let told = read(cut.into_bytes()).unwrap_err();
    assert!(told.contains("payout 28471003921 is 582.89 USD, and its rows come to 647.17 USD"), "{told}");
}

#[test]
fn invoices_say_the_same_in_both_syntaxes() {
    let (ubl, cii) = (invoice("invoice-ubl.xml"), invoice("invoice-cii-facturx.xml"));
    assert_eq!(
        (ubl.number.as_str(), ubl.date.to_string().as_str(), ubl.total_minor),
        ("123456XX", "2016-04-04", 33_690)
    );
    assert_eq!((ubl.seller.tax_id.as_str(), ubl.levied_by().as_str(), ubl.due), ("DE123456789", "DE", None));
    let tax = &ubl.taxes[0];
    assert_eq!((tax.rate_ppm, tax.taxable_minor, tax.tax_minor), (70_000, 31_486, 2_204));
    let line = &ubl.lines[0];
    assert_eq!((line.seller_item.as_str(), line.order_line.as_str(), line.pieces()), ("246", "6171175.1", Some(1)));
    let plain = |mut invoice: Invoice| {
        invoice.lines.iter_mut().for_each(|line| line.line = 0);
        invoice
    };
    assert_eq!(plain(ubl), plain(cii));
    let typed = |name: &str, code: &str| {
        let text = String::from_utf8(own(name)).unwrap().replace(">380<", &format!(">{code}<"));
        let read = read(text.into_bytes()).unwrap();
        (read.format, read.notes.len())
    };
    assert_eq!(typed("invoice-ubl.xml", "384"), ("invoice in UBL".to_owned(), 1));
    assert_eq!(typed("invoice-cii-facturx.xml", "396"), ("credit note in CII".to_owned(), 1));
    for (name, cause) in
        [("invoice-ubl.xml", "the total is 336.80 EUR"), ("invoice-cii-facturx.xml", "the total is 336.80 EUR")]
    {
        let wrong = String::from_utf8(own(name)).unwrap().replace("336.9<", "336.8<");
        let told = read(wrong.into_bytes()).unwrap_err();
        assert!(told.contains(cause) && told.contains("the invoice comes to 336.90 EUR"), "{told}");
    }
}

#[test]
fn rounding_freight_and_groups_of_lines_are_in_the_totals() {
    let read = |name: &str, changes: &[(&str, &str)]| {
        let text = changes.iter().fold(String::from_utf8(own(name)).unwrap(), |text, (from, to)| {
            assert!(text.contains(from), "{from}");
            text.replacen(from, to, 1)
        });
        match read(text.into_bytes()).unwrap().content {
            Content::Invoice(invoice) => {
                let adjustments = invoice.adjustments.iter().map(|one| (one.reason.clone(), one.net_minor)).collect();
                (invoice.total_minor, invoice.lines.len(), adjustments)
            }
            other => panic!("{other:?}"),
        }
    };
    let rounded = "<cbc:PayableRoundingAmount currencyID=\"EUR\">0.10</cbc:PayableRoundingAmount><cbc:PayableAmount";
    let read_ubl: (i64, usize, Vec<(String, i64)>) = read(
        "invoice-ubl.xml",
        &[("<cbc:PayableAmount", rounded), ("336.9</cbc:PayableAmount", "337</cbc:PayableAmount")],
    );
    assert_eq!(read_ubl, (33_700, 2, vec![("Rounding".to_owned(), 10)]));
    let group = "<ram:IncludedSupplyChainTradeLineItem><ram:AssociatedDocumentLineDocument><ram:LineID>0</ram:LineID>\
                 <ram:LineStatusReasonCode>GROUP</ram:LineStatusReasonCode></ram:AssociatedDocumentLineDocument>\
                 </ram:IncludedSupplyChainTradeLineItem><ram:IncludedSupplyChainTradeLineItem>";
    let freight = "<ram:SpecifiedLogisticsServiceCharge><ram:Description>Freight</ram:Description>\
                   <ram:AppliedAmount>3.00</ram:AppliedAmount></ram:SpecifiedLogisticsServiceCharge><ram:SpecifiedTradePaymentTerms>";
    let changes = [
        ("<ram:IncludedSupplyChainTradeLineItem>", group),
        ("<ram:SpecifiedTradePaymentTerms>", freight),
        ("<ram:TaxBasisTotalAmount>314.86", "<ram:TaxBasisTotalAmount>317.86"),
        ("<ram:GrandTotalAmount>336.9", "<ram:GrandTotalAmount>339.9"),
        ("<ram:DuePayableAmount>336.9", "<ram:DuePayableAmount>339.9"),
    ];
    assert_eq!(read("invoice-cii-facturx.xml", &changes), (33_990, 2, vec![("Freight".to_owned(), 300)]));
}

#[test]
fn the_amount_due_is_what_is_left_of_the_total() {
    for (name, due) in
        [("invoice-ubl.xml", "</cbc:PayableAmount"), ("invoice-cii-facturx.xml", "</ram:DuePayableAmount")]
    {
        let text = String::from_utf8(own(name)).unwrap().replace(&format!("336.9{due}"), &format!("340{due}"));
        let told = read(text.into_bytes()).unwrap_err();
        assert!(
            told.contains("the amount due is 340.00 EUR, and the total less what was paid is 336.90 EUR"),
            "{told}"
        );
    }
}

#[test]
fn a_charge_may_be_marked_with_a_digit() {
    let charge = "<cac:AllowanceCharge><cbc:ChargeIndicator>1</cbc:ChargeIndicator><cbc:Amount>3</cbc:Amount>\
                  </cac:AllowanceCharge><cac:TaxTotal>";
    let ubl = String::from_utf8(own("invoice-ubl.xml")).unwrap().replacen("<cac:TaxTotal>", charge, 1);
    let charge = "<ram:SpecifiedTradeAllowanceCharge><ram:ChargeIndicator><udt:Indicator>1</udt:Indicator></ram:ChargeIndicator>\
                  <ram:ActualAmount>3</ram:ActualAmount></ram:SpecifiedTradeAllowanceCharge><ram:SpecifiedTradePaymentTerms>";
    let cii = String::from_utf8(own("invoice-cii-facturx.xml")).unwrap();
    let cii = cii.replacen("<ram:SpecifiedTradePaymentTerms>", charge, 1);
    for (text, net) in [(ubl, "</cbc:TaxExclusiveAmount"), (cii, "</ram:TaxBasisTotalAmount")] {
        let text = text.replace(&format!("314.86{net}"), &format!("317.86{net}")).replace("336.9<", "339.9<");
        let Content::Invoice(invoice) = read(text.into_bytes()).unwrap().content else { panic!("{net}") };
        assert_eq!((invoice.adjustments[0].net_minor, invoice.total_minor), (300, 33_990));
    }
}

#[test]
fn orders_of_shopify() {
    let Content::Orders(orders) = read(own("own-shopify-orders-79-columns.csv")).unwrap().content else { panic!() };
    let of = |order: &ShopOrder| (order.id.clone(), order.state.clone(), order.total_minor);
    let expected = [
        ("1001".to_owned(), State::Open, 2_367),
        ("1002".to_owned(), State::Open, 534),
        ("1003".to_owned(), State::History("cancelled"), 594),
    ];
    assert_eq!(orders.iter().map(of).collect::<Vec<_>>(), expected);
    let first = &orders[0];
    assert_eq!((first.lines.len(), first.delivery_minor, first.taxes_inside), (2, 399, true));
    assert_eq!((first.recipient.postal_code.as_str(), first.recipient.country.as_str()), ("SW1A 1AA", "GB"));
    assert_eq!(
        (first.lines[0].item.as_str(), first.lines[0].price_minor, first.taxes[0].tax_minor),
        ("MUG-1", 1_188, 395)
    );
    assert_eq!((orders[1].lines[0].discount_minor, orders[1].placed_ms), (60, 1_797_843_540_000));
    if let Some(bytes) = beside("shopify-orders-sample.csv") {
        let told = read(bytes).unwrap_err();
        assert!(told.contains("line 1: column Lineitem sku is missing: this line must name it"), "{told}");
    }
}

#[test]
fn purchase_orders_of_retailers() {
    let mut options = stockmesh_formats::Options::default();
    (options.currency, options.accept_tests) = (Currency::new("USD").ok(), true);
    let order = |bytes, kept: &Kept| match stockmesh_formats::read_with(bytes, kept, &options).unwrap().content {
        Content::Orders(mut orders) => orders.remove(0),
        other => panic!("{other:?}"),
    };
    if let Some(bytes) = beside("x12-850-purchase-order.edi") {
        let State::Wrong(fault) = order(bytes.clone(), &Kept::default()).state else { panic!() };
        let wrong =
            "line 15: 000111111: it is counted in CA; say which item one of them is with --item \"000111111 CA=ITEM\"";
        assert_eq!(fault.to_string(), wrong);
        let numbers = ["000111111", "000555555", "000666666", "000874917", "000874958", "000874990", "000875088"];
        let items = numbers.map(|number| (format!("{number} CA"), "CASE".to_owned())).into();
        let order = order(bytes, &Kept { items, ..Kept::default() });
        assert_eq!((order.id.as_str(), order.lines.len(), order.total_minor), ("A99999-01", 7, 255_438));
        assert_eq!((order.state, order.recipient.name.as_str()), (State::Open, "BUYSNACKS PORT"));
    }
    if let Some(bytes) = beside("x12-850-indented-bom.edi") {
        let items = [("A_QU001-BLK YD".to_owned(), "QUILT".to_owned())].into();
        let State::Wrong(fault) = order(bytes, &Kept { items, ..Kept::default() }).state else { panic!() };
        assert_eq!(fault.to_string(), "line 25: its price is for one piece (WE), and it is counted in YD");
    }
    if let Some(bytes) = beside("x12-856-ship-notice.edi") {
        let told = read(bytes).unwrap_err();
        assert!(told.starts_with("line 3: it is an X12 856, of which only"), "{told}");
    }
}

fn exchanged(bytes: &[u8]) -> Interchange {
    x12::read(bytes).unwrap().expect("it is X12").remove(0)
}

#[test]
fn documents_of_warehouses() {
    let file = exchanged(&own("own-x12-945-two-parcels-one-short.edi"));
    assert_eq!((file.sender.to_string().as_str(), file.control.as_str()), ("ZZ:NORTHPOINT", "000000945"));
    let left = x12::shipped(&file.groups[0].sets[0]).unwrap();
    let lines: Vec<_> =
        left.lines.iter().map(|line| (line.ordered, line.shipped, line.follows, line.tracking.as_str())).collect();
    assert_eq!(lines, [(Some(2), 2, false, "XP000000017GB"), (Some(3), 2, false, "XP000000025GB")]);
    assert_eq!((left.order.as_str(), left.carrier.as_str()), ("O-1001", "EXAMPLE POST"));

    let file = exchanged(&own("own-x12-944-receipt-with-exceptions.edi"));
    let came = x12::received(&file.groups[0].sets[0]).unwrap();
    let lines: Vec<_> = came.lines.iter().map(|line| (line.received, line.damaged, line.missing)).collect();
    assert_eq!((came.receipt.as_str(), lines), ("NPR-881", vec![(48, 2, 0), (20, 0, 4)]));

    let file = exchanged(&own("own-x12-846-stock-report.edi"));
    let there = x12::stock(&file.groups[0].sets[0]).unwrap();
    let lines: Vec<_> = there.lines.iter().map(|line| (line.on_hand, line.available)).collect();
    assert_eq!((there.stamp.as_str(), lines), ("202601070445", vec![(Some(96), Some(90)), (Some(20), None)]));

    let file = exchanged(&own("own-x12-997-rejected.edi"));
    let answer = Acknowledged::read(&file.groups[0].sets[0]).unwrap();
    assert_eq!((answer.kind.as_str(), answer.group.as_str(), answer.is_accepted), ("OW", "12", false));
    assert!(answer.why.contains("AK3*N4*5**8"), "{}", answer.why);

    if let Some(bytes) = beside("x12-945-warehouse-shipping-advice.edi") {
        let file = exchanged(&bytes);
        let left = x12::shipped(&file.groups[0].sets[0]).unwrap();
        let line = &left.lines[0];
        assert_eq!((left.order.as_str(), left.shipment.as_str(), line.shipped), ("IF102", "BOL12345", 3_000));
        assert_eq!((line.codes[0].number.as_str(), left.carrier.as_str()), ("123456789", "NORTHPOINT TRANSPOR"));
    }
    if let Some(bytes) = beside("x12-940-warehouse-shipping-order.edi") {
        assert_eq!(exchanged(&bytes).groups[0].sets[0].fault, None);
    }
    assert_eq!(x12::read(&own("invoice-ubl.xml")), Ok(None));
}

#[test]
fn files_of_no_known_format_are_refused_with_what_is_known() {
    if let Some(bytes) = beside("own-shopify-inventory.csv") {
        let told = read(bytes).unwrap_err();
        assert!(told.contains("It begins with \"Handle,Title") && told.contains("known are orders"), "{told}");
    }
    assert_eq!(read(Vec::new()), Err("the file is empty".into()));
}

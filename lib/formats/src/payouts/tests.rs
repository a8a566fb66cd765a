//! Tests each provider's payout format on made-up tables.

use super::*;

fn line(kind: PayoutKind, gross_minor: i64, fee_minor: i64) -> Option<(PayoutKind, String, i64, i64)> {
    let (order, name) = ("#1001".to_owned(), "tax txr_1".to_owned());
    let reference = String::new();
    let line = Moved { line: 1, kind, order, name, gross_minor, fee_minor, reference }.into_line()?;
    Some((line.kind, line.order, line.amount_minor, line.fee_minor))
}

#[test]
fn a_row_whose_amount_is_not_that_of_its_kind_keeps_its_name() {
    use PayoutKind::{Fee, Other, Refund, Sale};
    let of = |kind, order: &str, amount_minor, fee_minor| Some((kind, order.to_owned(), amount_minor, fee_minor));
    assert_eq!(line(Sale, 500, 20), of(Sale, "1001", 500, 20));
    assert_eq!(line(Refund, -500, -20), of(Refund, "1001", -500, -20));
    assert_eq!(line(Refund, 500, 0), of(Other, "tax-txr_1", 500, 0));
    assert_eq!(line(Sale, 0, 15), of(Fee, "", -15, 0));
    assert_eq!(line(Fee, -50, 0), of(Fee, "", -50, 0));
    // A fee that was given back by itself.
    assert_eq!(line(Fee, 50, 0), of(Other, "tax-txr_1", 50, 0));
    assert_eq!(line(Sale, 0, 0), None);
}

#[test]
fn orders_are_found_in_descriptions() {
    for (text, order) in [
        ("Invoice 1001", "1001"),
        ("Order #1001", "1001"),
        ("Chargeback on Invoice 1001.", "1001"),
        ("Payment for SH-17 (web)", "SH-17"),
        ("Subscription", ""),
    ] {
        assert_eq!(order_in(text), order);
    }
    for (text, id) in [("TX1 batch 7, Shop", "TX1-batch-7-Shop"), ("#-x", "x"), ("é", "unnamed"), ("", "unnamed")] {
        assert_eq!(id_of(text), id);
    }
}

type Line = (PayoutKind, String, i64, i64);

/// Returns each payout's id, total and lines, or the error.
fn payouts(text: &str) -> Result<Vec<(String, i64, Vec<Line>)>, String> {
    let currency = Currency::new("USD").ok();
    let read = crate::understand(text.as_bytes().to_vec(), &Kept::default(), currency);
    let Content::Payouts(all) = read.map_err(|faults| faults.to_string())?.content else { panic!("{text}") };
    let line = |line: PayoutLine| (line.kind, line.order, line.amount_minor, line.fee_minor);
    let of = |one: Payout| (one.id, one.total_minor, one.lines.into_iter().map(line).collect());
    Ok(all.into_iter().map(of).collect())
}

#[test]
fn older_files_of_shopify_have_a_payout_a_day() {
    use PayoutKind::{Chargeback, Fee, Refund, ReserveHeld, Sale};
    let text = "Transaction Date,Type,Order,Payout Status,Payout Date,Amount,Fee,Net\n\
                2026-10-12 10:14:03 -0400,charge,#1001,paid,2026-10-14,64.00,2.16,61.84\n\
                2026-10-13 11:00:00 -0400,dispute,#975,paid,2026-10-14,-49.00,15.00,-64.00\n\
                2026-10-13 11:00:00 -0400,chargeback_fee,#974,paid,2026-10-14,-15.00,0.00,-15.00\n\
                2026-10-13 11:00:00 -0400,reserved_funds,,Deposited,2026-10-14,-10.00,0.00,-10.00\n\
                2026-10-13 09:41:00 -0400,refund,#998,paid,2026-10-15,-22.00,0.00,-22.00\n\
                2026-10-16 09:41:00 -0400,charge,#1004,pending,,20.00,0.90,19.10\n";
    let line = |kind, order: &str, amount, fee| (kind, order.to_owned(), amount, fee);
    let first = vec![
        line(Sale, "1001", 6_400, 216),
        line(Chargeback, "975", -4_900, 1_500),
        line(Fee, "", -1_500, 0),
        line(ReserveHeld, "", -1_000, 0),
    ];
    let expected = vec![
        ("payout-2026-10-14".to_owned(), -2_716, first),
        ("payout-2026-10-15".to_owned(), -2_200, vec![line(Refund, "998", -2_200, 0)]),
    ];
    assert_eq!(payouts(text), Ok(expected));
}

#[test]
fn the_balance_history_of_stripe_is_read_where_it_names_payouts() {
    use PayoutKind::{Chargeback, Refund, Sale};
    let text = "id,Type,Source,Amount,Fee,Net,Currency,Created (UTC),Available On (UTC),Description,Transfer,Transfer Date (UTC)\n\
                txn_1,charge,ch_2,849.00,24.92,824.08,usd,2026-07-14 07:45,2026-07-16 00:00,Order ID: R1-X7,po_1,2026-07-18 00:00\n\
                txn_2,refund,ch_1,-249.00,-7.52,-241.48,usd,2026-07-14 15:34,2026-07-16 15:34,REFUND FOR CHARGE (Order ID: R2-X8),po_1,2026-07-18 00:00\n\
                txn_3,adjustment,dp_1,-20.00,15.00,-35.00,usd,2026-07-14 15:34,2026-07-16 15:34,Chargeback withdrawal for ch_9,po_1,2026-07-18 00:00\n\
                txn_4,transfer,po_1,-547.60,0.00,-547.60,usd,2026-07-15 04:28,2026-07-16 00:00,STRIPE TRANSFER,po_1,2026-07-18 00:00\n\
                txn_5,charge,ch_3,9.00,0.92,8.08,usd,2026-07-20 07:45,2026-07-26 00:00,Order ID: R3-X7,,\n";
    let lines = vec![
        (Sale, "R1-X7".to_owned(), 84_900, 2_492),
        (Refund, "R2-X8".to_owned(), -24_900, -752),
        (Chargeback, "ch_9".to_owned(), -2_000, 1_500),
    ];
    assert_eq!(payouts(text), Ok(vec![("po_1".to_owned(), 54_760, lines)]));
    let without = text.replace(",Transfer,Transfer Date (UTC)", ",a,b");
    assert!(payouts(&without).unwrap_err().contains("export the report \"Payout reconciliation\""));
}

#[test]
fn a_list_of_payouts_says_what_it_lacks() {
    let text = "Payout Date,Status,Charges,Refunds,Adjustments,Reserved Funds,Fees,Retried Amount,Total,Currency\n\
                2026-07-17,paid,554.11,-22.87,0.00,0.00,24.41,0.00,506.83,USD\n";
    assert!(payouts(text).unwrap_err().contains("export the transactions of the payouts"));
}

const SHOPIFY: &str = "Type,Order,Payout Status,Payout Date,Payout ID,Amount,Fee,Net\n\
                       charge,#1,paid,2026-10-14,77,10.00,1.00,9.00\n";
const STRIPE: &str = "id,Type,Source,Amount,Fee,Net,Transfer,Transfer Date (UTC)\n\
                      txn_1,charge,ch_1,10.00,1.00,9.00,po_7,2026-10-14\n";

fn totals(text: &str) -> Result<Vec<i64>, String> {
    Ok(payouts(text)?.into_iter().map(|(_, total_minor, _)| total_minor).collect())
}

#[test]
fn a_payout_is_held_against_its_own_row() {
    let shopify = |net| format!("{SHOPIFY}payout,,paid,2026-10-14,77,{net},0.00,{net}\n");
    let stripe = |net| format!("{STRIPE}txn_2,payout,po_7,{net},0.00,{net},po_7,2026-10-14\n");
    for text in [shopify("-9.00"), stripe("-9.00"), stripe("9.00")] {
        assert_eq!(totals(&text), Ok(vec![900]), "{text}");
    }
    for (text, id) in [(shopify("-25.00"), "77"), (stripe("-25.00"), "po_7")] {
        let wrong = format!("line 3: payout {id} is 25.00 USD, and its rows come to 9.00 USD: rows are missing");
        assert_eq!(totals(&text), Err(wrong));
    }
}

#[test]
fn what_another_payout_took_or_gave_back_is_a_line() {
    for (text, total_minor) in [
        (format!("{SHOPIFY}payout_failure,,paid,2026-10-14,77,5.00,0.00,5.00\n"), 1_400),
        (format!("{STRIPE}txn_2,payout_failure,po_6,5.00,0.00,5.00,po_7,2026-10-14\n"), 1_400),
        (format!("{STRIPE}txn_2,payout,po_6,-5.00,0.00,-5.00,po_7,2026-10-14\n"), 400),
    ] {
        let (_, found_minor, lines) = payouts(&text).unwrap().remove(0);
        assert_eq!((found_minor, lines.last().map(|line| line.0)), (total_minor, Some(PayoutKind::Other)), "{text}");
    }
}

#[test]
fn a_payout_that_failed_is_told() {
    let text = format!("{STRIPE}txn_2,payout_failure,po_7,9.00,0.00,9.00,,\n");
    let read = crate::understand(text.clone().into(), &Kept::default(), Currency::new("USD").ok()).unwrap();
    assert_eq!(read.notes[1..], ["line 3: payout po_7 failed, and its money went back to Stripe"]);
    assert_eq!(totals(&text), Ok(vec![900]));
}

#[test]
fn a_balance_history_names_orders_in_its_metadata() {
    let text = STRIPE.replace("(UTC)", "(UTC),order_id (metadata)").replace("-14", "-14,1001");
    assert_eq!(payouts(&text).unwrap()[0].2, [(PayoutKind::Sale, "1001".to_owned(), 1_000, 100)]);
}

#[test]
fn payouts_without_rows_are_told() {
    let by_hand = "txn_2,payout,po_8,-5.00,0.00,-5.00,,\n";
    let text = format!("{STRIPE}{by_hand}");
    let read = crate::understand(text.clone().into(), &Kept::default(), Currency::new("USD").ok()).unwrap();
    assert_eq!(read.notes[0], "left out, payouts of which the file names no rows: 1");
    let told = totals(&text.replace("po_7,2026-10-14", ",")).unwrap_err();
    assert!(told.starts_with("it lists payouts, but no row that belongs to one"), "{told}");
}

#[test]
fn a_shortened_export_of_shopify_is_told_its_missing_columns() {
    let text = "Transaction Date,Type,Order,Amount,Fee,Net,Currency\n2026-03-02,charge,#7,10.00,0.50,9.50,GBP\n";
    let told = totals(text).unwrap_err();
    assert!(told.contains("lacks \"Payout Status\" or \"Payout Date\""), "{told}");
}

#[test]
fn a_batch_that_is_carried_over_is_a_payout_of_nothing() {
    let open = "Merchant Account,Psp Reference,Merchant Reference,Creation Date,Type,Gross Currency,Gross Debit (GC),\
                Gross Credit (GC),Net Currency,Net Debit (NC),Net Credit (NC),Batch Number\n\
                Shop,1,o-1,2026-10-13,Settled,USD,,10.00,USD,,9.00,4\n";
    assert_eq!(payouts(open), Ok(Vec::new()));
    let closed = format!("{open}Shop,,,2026-10-14,Balancetransfer,,,,USD,9.00,,4\n");
    let lines =
        vec![(PayoutKind::Sale, "o-1".to_owned(), 1_000, 100), (PayoutKind::ReserveHeld, String::new(), -900, 0)];
    assert_eq!(payouts(&closed), Ok(vec![("Shop-4".to_owned(), 0, lines)]));
}

#[test]
fn memos_of_paypal_have_no_effect() {
    let text = "Date,Type,Status,Currency,Gross,Fee,Net,Transaction ID,Balance,Balance Impact\n\
                2026-10-13,Order,Completed,USD,10.00,...,...,A1,...,Memo\n\
                2026-10-13,Payment,Completed,USD,10.00,-1.00,9.00,A2,9.00,Credit\n\
                2026-10-14,Withdrawal,Completed,USD,-9.00,0.00,-9.00,A3,0.00,Debit\n";
    assert_eq!(totals(text), Ok(vec![900]));
    let later = "2026-10-15,Payment,Completed,USD,4.00,0.00,4.00,A5,7.00,Credit\n";
    let told = totals(&format!("{text}{later}")).unwrap_err();
    assert_eq!(told, "line 5: the balance is 7.00 USD, and the rows before it give 4.00 USD: rows are missing");
}

const PAYPAL: &str =
    "Date,Time,Name,Type,Status,Currency,Gross,Fee,Net,Transaction ID,Invoice Number,Balance,Balance Impact";

fn table<'a>(heading: &str, rows: impl IntoIterator<Item = &'a &'a str>) -> String {
    rows.into_iter().fold(format!("{heading}\n"), |text, row| text + row + "\n")
}

#[test]
fn a_row_of_paypal_counts_if_it_moved_the_balance() {
    let rows = [
        "2026-12-14,09:00:00,A,Website Payment,Partially Refunded,USD,100.00,-3.00,97.00,T1,7001,97.00,Credit",
        "2026-12-14,10:00:00,B,Website Payment,Pending,USD,8.00,0.00,8.00,T2,7002,97.00,Memo",
        "2026-12-14,11:00:00,C,General Authorization,Completed,USD,-5.00,0.00,-5.00,T3,,97.00,Memo",
        "2026-12-14,12:00:00,,Bank Deposit to PP Account,Pending,USD,20.00,0.00,20.00,T4,,117.00,Credit",
        "2026-12-14,13:00:00,,General Withdrawal,Completed,USD,-117.00,0.00,-117.00,T5,,0.00,Debit",
    ];
    let lines = vec![
        (PayoutKind::Sale, "7001".to_owned(), 10_000, 300),
        (PayoutKind::Other, "bank-deposit-to-pp-account-T4".to_owned(), 2_000, 0),
    ];
    let expected = Ok(vec![("T5".to_owned(), 11_700, lines)]);
    for last in ["Balance,Balance Impact", "Balance,b", "a,Balance Impact", "a,b"] {
        let heading = PAYPAL.replace("Balance,Balance Impact", last);
        assert_eq!(payouts(&table(&heading, &rows)), expected, "{last}");
        assert_eq!(payouts(&table(&heading, rows.iter().rev())), expected, "{last}, the latest first");
    }
}

#[test]
fn a_purchase_through_paypal_is_for_no_order() {
    use PayoutKind::{Fee, Other, Refund, ReserveHeld, ReserveReleased, Sale};
    for (kind, gross, expected, order) in [
        ("Express Checkout Payment", "-40.00", Other, "purchase-Fernway-FS-1-T1"),
        ("PayPal Express-Zahlung", "-40.00", Other, "purchase-Fernway-FS-1-T1"),
        ("Payment Refund", "40.00", Other, "payment-refund-T1"),
        ("Bank Deposit to PP Account", "40.00", Other, "bank-deposit-to-pp-account-T1"),
        ("General Currency Conversion", "-40.00", Other, "general-currency-conversion-T1"),
        ("Express Checkout Payment", "40.00", Sale, "FS-1"),
        ("Payment Refund", "-40.00", Refund, "FS-1"),
        ("Rückzahlung", "-40.00", Refund, "FS-1"),
        ("Chargeback Fee", "-40.00", Fee, ""),
        ("Payment Hold", "-40.00", ReserveHeld, ""),
        ("Payment Release", "40.00", ReserveReleased, ""),
    ] {
        let row = format!("2026-12-14,,Fernway,{kind},Completed,USD,{gross},0.00,{gross},T1,FS-1,,");
        let text =
            table(PAYPAL, &[row.as_str(), "2026-12-15,,,General Withdrawal,Completed,USD,-1.00,0.00,-1.00,T2,,,"]);
        let (found, name, ..) = payouts(&text).unwrap().remove(0).2.remove(0);
        assert_eq!((found, name.as_str()), (expected, order), "{kind} {gross}");
    }
}

#[test]
fn the_fee_of_a_withdrawal_does_not_reach_the_bank() {
    let rows = [
        "2026-12-14,,A,Website Payment,Completed,USD,100.00,0.00,100.00,T1,7001,100.00,Credit",
        "2026-12-15,,,General Withdrawal,Completed,USD,-98.50,-1.50,-100.00,T2,,0.00,Debit",
    ];
    let lines = vec![(PayoutKind::Sale, "7001".to_owned(), 10_000, 0), (PayoutKind::Fee, String::new(), -150, 0)];
    assert_eq!(payouts(&table(PAYPAL, &rows)), Ok(vec![("T2".to_owned(), 9_850, lines)]));
}

/// Ids of the payouts that are likely to be cut, and the other notes.
fn doubts(text: &str) -> (Vec<String>, Vec<String>) {
    let read = crate::understand(text.as_bytes().to_vec(), &Kept::default(), Currency::new("USD").ok());
    let mut notes = read.unwrap().notes;
    (take_incomplete(&mut notes).into_keys().collect(), notes)
}

#[test]
fn payouts_at_the_edges_of_an_export_are_doubted() {
    let heading = "Transaction Date,Type,Order,Payout Status,Payout Date,Payout ID,Amount,Fee,Net";
    let rows = [
        "2026-11-10 08:00:00 +0000,refund,#0,paid,2026-11-11,A,-1.00,0.00,-1.00",
        "2026-11-10 09:00:00 +0000,charge,#1,paid,2026-11-12,B,10.00,1.00,9.00",
        "2026-11-10 23:00:00 +0000,charge,#2,paid,2026-11-13,C,10.00,1.00,9.00",
        "2026-11-16 09:00:00 +0000,charge,#3,paid,2026-11-18,D,10.00,1.00,9.00",
        "2026-11-29 09:00:00 +0000,charge,#4,paid,2026-12-01,E,10.00,1.00,9.00",
        "2026-11-30 22:10:00 +0000,charge,#5,paid,2026-12-02,F,50.00,1.00,49.00",
        "2026-12-01 08:00:00 +0000,charge,#6,paid,2026-12-02,F,80.00,2.00,78.00",
    ];
    assert_eq!(doubts(&table(heading, &rows[..6])).0, ["A", "B", "C", "E", "F"]);
    assert_eq!(doubts(&table(heading, rows.iter().rev())).0, ["A", "B", "C", "F"]);
    let undated = heading.replace("Transaction Date", "a");
    assert_eq!(doubts(&table(&undated, &rows)).0, ["A", "B", "F"]);
    // One payout alone may be an export of that payout, unless its rows end or begin with a month.
    for half in [&rows[5..6], &rows[6..]] {
        assert_eq!(doubts(&table(heading, half)), (vec!["F".to_owned()], Vec::new()));
    }
    let (held, notes) = doubts(&table(heading, &rows[5..]));
    assert!(held.is_empty() && notes[0].starts_with("the file states no total for F:"), "{held:?} {notes:?}");
}

#[test]
fn a_stated_total_settles_whether_a_payout_is_cut() {
    let heading = "id,Type,Source,Amount,Fee,Net,Created (UTC),Transfer,Transfer Date (UTC)";
    let rows = [
        "t1,charge,ch_1,10.00,1.00,9.00,2026-11-09,po_1,2026-11-12",
        "t2,charge,ch_2,10.00,1.00,9.00,2026-11-10,po_1,2026-11-12",
        "t3,payout,po_1,-18.00,0.00,-18.00,2026-11-11,po_1,2026-11-12",
        "t4,charge,ch_3,10.00,1.00,9.00,2026-11-11,po_2,2026-11-14",
        "t5,payout,po_2,-9.00,0.00,-9.00,2026-11-13,po_2,2026-11-14",
        "t6,charge,ch_4,20.00,1.00,19.00,2026-11-13,po_3,2026-11-17",
    ];
    assert_eq!(doubts(&table(heading, &rows)), (vec!["po_3".to_owned()], Vec::new()));
    let cut = table(heading, &rows[1..5]);
    assert_eq!(totals(&cut), Ok(vec![900]));
    assert!(doubts(&cut).1[0].starts_with("left out, payout po_1 is 18.00 USD, and its rows come to 9.00 USD"));
}

#[test]
fn a_withdrawal_of_money_from_before_the_export_is_doubted() {
    let rows = [
        "2026-11-30,,A,Website Payment,Completed,USD,50.00,0.00,50.00,T1,1,50.00,Credit",
        "2026-12-01,,B,Website Payment,Completed,USD,80.00,0.00,80.00,T2,2,130.00,Credit",
        "2026-12-02,,,General Withdrawal,Completed,USD,-120.00,0.00,-120.00,T3,,10.00,Debit",
        "2026-12-03,,,General Withdrawal,Completed,USD,-10.00,0.00,-10.00,T4,,0.00,Debit",
    ];
    assert_eq!(doubts(&table(PAYPAL, &rows)).0, [""; 0]);
    assert_eq!(doubts(&table(PAYPAL, &rows[1..])).0, ["T3"]);
    assert_eq!(doubts(&table(&PAYPAL.replace("Balance,", "a,"), &rows)).0, ["T3"]);
}

#[test]
fn a_damaged_row_is_refused_with_its_one_cause() {
    for (text, why) in [
        (SHOPIFY.replace("10.00", "n/a"), "line 2, Amount: \"n/a\" is not a number"),
        (STRIPE.replace("10.00", ""), "line 2, Amount: it is empty"),
        (SHOPIFY.replace(",77,", ",77.0,"), "line 2, Payout ID: 77.0 was rewritten as a decimal number"),
        (SHOPIFY.replace("Type", "a"), "it is a list of Shopify's transactions that lacks Type"),
    ] {
        let told = totals(&text).unwrap_err();
        assert!(told.starts_with(why), "{told}");
    }
}

#[test]
fn test_transactions_are_refused() {
    let paypal = table(PAYPAL, &["2026-12-02,,,General Withdrawal,Completed,USD,-1.00,0.00,-1.00,T3,,0.00,Debit"]);
    for (text, column, test, live) in [
        (STRIPE, "Livemode", "false", "true"),
        (STRIPE, "Mode", "Test", "Live"),
        (SHOPIFY, "Test", "TRUE", "FALSE"),
        (SHOPIFY, "Card Brand", "bogus", "visa"),
        (paypal.as_str(), "From Email Address", "sb-a1@business.example.com", "shop@example.com"),
    ] {
        let (heading, row) = text.trim_end().split_once('\n').unwrap();
        let marked = |cell| totals(&format!("{heading},{column}\n{row},{cell}\n"));
        let why = format!("line 2: it is a test that moved no money ({column} is {test}): export the live account");
        assert_eq!(marked(test), Err(why));
        assert_eq!(marked(live).map(|totals| totals.len()), Ok(1));
    }
}

#[test]
fn other_reports_of_providers_say_which_one_is_read() {
    for (heading, way_out) in [
        ("settlement-id\ttotal-amount\tprice-type\tprice-amount", "flat file V2"),
        ("Merchant Account,Psp Reference,Booking Date,Record Type", "\"Settlement details\""),
        ("Date,Description,Currency,Gross,Fee,Net,Transaction ID,Reference Txn ID", "download the activity"),
        ("Datum,Beschreibung,Brutto,Entgelt,Netto,Transaktionscode", "monthly statement"),
        ("CH,Transaction ID,Transaction Event Code,Gross Transaction Amount", "download the activity"),
        ("Date,Name,Type,Status,Currency,Amount,Receipt ID,Balance", "without gross amounts and fees"),
        ("Date,Fuseau horaire,Net,Numéro de transaction", "in English or German"),
        ("Data,Fuso orario,Netto,Codice transazione", "in English or German"),
    ] {
        let told = payouts(&format!("{heading}\n")).unwrap_err();
        assert!(told.starts_with("it is ") && told.contains(way_out), "{told}");
    }
}

//! Tests of suppliers' rules. Several cases come from buyers' reports about other systems.

use stockmesh_office_proto::v1::{PurchaseState, Supplier, SupplierClosure, SupplierItem, SupplierPrice};
use stockmesh_proto::feed::v1::{SupplierInvoiceLine, SupplierInvoiceReceived};
use stockmesh_proto::finance::v1::{InvoiceBlock, InvoiceState, SupplierInvoice};
use stockmesh_tables::{Choices, Opened, Schema};
use stockmesh_types::Currency;

use super::price_list::{Basis, FIELDS, PriceList};
use super::*;
use crate::purchases::Delivery;

fn day(text: &str) -> BusinessDate {
    BusinessDate::parse(text).unwrap()
}

fn price(from_units: i64, pack_price_minor: i64, dates: &str) -> SupplierPrice {
    let (first, last) = dates.split_once("..").unwrap();
    SupplierPrice { from_units, pack_price_minor, first_date: first.to_owned(), last_date: last.to_owned() }
}

fn offer(pack_units: i64, prices: Vec<SupplierPrice>) -> SupplierItem {
    checked_item(SupplierItem { item: "MUG-1".to_owned(), pack_units, prices, ..SupplierItem::default() }).unwrap()
}

fn knits() -> Supplier {
    let (name, currency_code) = ("Northern Knits".to_owned(), "GBP".to_owned());
    checked(Supplier { name, currency_code, lead_time_days: 5, ..Supplier::default() }).unwrap()
}

#[test]
fn a_need_is_ordered_in_whole_packs_at_the_exact_price_of_a_pack() {
    let of = |pack, minor| prices(&offer(pack, vec![price(0, minor, "..")]), day("2026-12-01"));
    assert_eq!((of(10, 2_400).round_up(40), of(10, 2_400).cost_minor(40)), (40, Some(9_600)));
    assert_eq!((of(12, 1_000).round_up(200), of(12, 1_000).cost_minor(204)), (204, Some(17_000)));
    assert_eq!(of(1_000, 350).cost_minor(25_000), Some(8_750), "0.35 pence each");
}

#[test]
fn a_price_break_is_neither_missed_nor_given_unearned() {
    let (small, large) = (price(1, 1_000, ".."), price(1_000, 900, ".."));
    for rows in [vec![small.clone(), large.clone()], vec![large, small]] {
        let list = prices(&offer(1, rows), day("2026-12-01"));
        let costs = [2_000, 50, 950, 1_000].map(|units| list.cost_minor(units).unwrap());
        assert_eq!(costs, [1_800_000, 50_000, 950_000, 900_000]);
    }
}

#[test]
fn a_new_price_list_ends_old_breaks_and_a_special_offer_does_not() {
    let (old, today) = ([price(1, 1_000, ".."), price(100, 900, "..")], day("2026-12-01"));
    let at = |all: &[SupplierPrice], date, units| prices(&offer(1, all.to_vec()), day(date)).pack_price_minor(units);
    let next_year = [price(1, 1_100, "2027-01-01..")];
    let raised = with_new_prices(&old, &next_year, today);
    assert_eq!((at(&raised, "2026-12-31", 100), at(&raised, "2027-01-01", 100)), (Some(900), Some(1_100)));
    assert_eq!(with_new_prices(&raised, &next_year, today), raised);
    let launch = with_new_prices(&raised, &[price(1, 800, "2027-01-01..2027-01-07")], today);
    assert_eq!((at(&launch, "2027-01-07", 1), at(&launch, "2027-01-08", 1)), (Some(800), Some(1_100)));
    let special = with_new_prices(&old, &[price(1, 950, "..2026-12-10")], today);
    assert_eq!((at(&special, "2026-12-10", 1), at(&special, "2026-12-11", 1)), (Some(950), Some(1_000)));
    assert_eq!(with_new_prices(&old, &[price(1, 990, "..")], today), [price(1, 990, "..")]);
}

#[test]
fn closures_and_order_days_delay_an_order() {
    let christmas = SupplierClosure { first_date: "2026-12-24".to_owned(), last_date: "2027-01-01".to_owned() };
    let supplier = Supplier { closures: vec![christmas], ..knits() };
    assert_eq!(due_date(&supplier, None, day("2026-12-18")), day("2027-01-05"));
    let express = SupplierItem { lead_time_days: 1, ..SupplierItem::default() };
    assert_eq!(due_date(&supplier, Some(&express), day("2026-12-18")), day("2026-12-21"));
    let thursdays = Supplier { order_days: vec![4], ..supplier };
    assert_eq!(due_date(&thursdays, None, day("2026-12-18")), day("2027-01-14"));
}

#[test]
fn spellings_of_one_name_are_similar_and_other_names_are_not() {
    let similar = |one, other| are_similar(&name_key(one), &name_key(other));
    let cyrillic = "N\u{43e}rth\u{435}rn \u{41a}nits";
    for name in ["The NORTHERN KNITS Ltd.", "northern-knits", "Nothern Knist", "Northern Knits UK", cyrillic] {
        assert!(similar("Northern Knits", name), "{name}");
    }
    assert!(similar("Müller GmbH & Co. KG", "Mueller"));
    for (one, other) in [("Northern Knits", "Northern Lamps"), ("DHL", "DPD"), ("Depot 1", "Depot 2")] {
        assert!(!similar(one, other), "{other}");
    }
    assert_eq!(["Café d'Été S.A.", "株式会社", "Ltd"].map(id_from), ["cafe-dete", "supplier", "ltd"]);
}

/// The numbers are made up. python-stdnum accepts each, and refuses each with the mistyped digit.
#[test]
fn a_vat_number_with_a_mistyped_digit_is_refused() {
    let valid = "ATU10990695 ATU48506950 ATU35261195 BE0796744934 BE0269627435 BE0339545035 DE538520037 DE573897310 \
                 DE532775753 DK65560690 DK60718504 DK87719731 FI27726936 FI63585333 FI80337243 FR37485323083 \
                 FR58593974439 FR36691801195 GB003476013 GB513817064 GB558640165 IT71626030796 IT68366600838 \
                 IT90346850366 NL489664465B01 NL685078826B01 NL027503537B01 PL4154390651 PL0924446955 PL9132086440 \
                 PT615787916 PT186434863 PT622055364 SE365982115501 SE498794149101 SE831256705301";
    for number in valid.split(' ') {
        assert_eq!(vat_number(&number[2..], &number[..2]).as_deref(), Ok(number));
        let digit = (number[7..8].parse::<u8>().unwrap() + 1) % 10;
        assert!(vat_number(&format!("{}{digit}{}", &number[..7], &number[8..]), "").is_err(), "{number}");
    }
    assert_eq!(vat_number(" gb 123 4567-82", "").unwrap(), "GB123456782");
    assert!(vat_number("GB12345678", "GB").unwrap_err().message.contains("GB999999999"));
    assert_eq!(vat_number("DEL850101AB1", "MX").unwrap(), "DEL850101AB1");
}

#[test]
fn the_approver_is_shown_only_guarded_details() {
    let shown: Vec<String> =
        guarded_differences(&Supplier::default(), &knits()).into_iter().map(|one| one.field).collect();
    assert_eq!(shown, ["Name", "Currency", "Payment terms"]);
}

#[test]
fn bad_details_are_refused_with_their_field() {
    let backwards = SupplierClosure { first_date: "2027-01-02".to_owned(), last_date: "2027-01-01".to_owned() };
    for (field, supplier) in [
        ("name", Supplier { name: " - ".to_owned(), ..knits() }),
        ("currency_code", Supplier { currency_code: String::new(), ..knits() }),
        ("order_email", Supplier { order_email: "a@example.com\r\nBcc: b".to_owned(), ..knits() }),
        ("lead_time_days", Supplier { lead_time_days: 366, ..knits() }),
        ("minimum_order_minor", Supplier { minimum_order_minor: -1, ..knits() }),
        ("order_days", Supplier { order_days: vec![6], ..knits() }),
        ("closures[0].last_date", Supplier { closures: vec![backwards], ..knits() }),
    ] {
        assert_eq!(checked(supplier).unwrap_err().field, field);
    }
}

/// Ten units, drafted on 1 March, sent on the 8th, and promised for the 15th.
fn delivery(order: &str, good: i64, received: &str) -> Delivery {
    let receipt = BusinessDate::parse(received).ok();
    Delivery {
        purchase_order_id: order.to_owned(),
        line: 1,
        item: "MUG-1".to_owned(),
        node: "dc-1".to_owned(),
        state: PurchaseState::Confirmed,
        created: day("2027-03-01"),
        sent: day("2027-03-08"),
        first_promised: day("2027-03-15"),
        ordered: 10,
        before_cut: None,
        good,
        damaged: 0,
        good_on_time: 0,
        first_receipt: receipt,
        last_receipt: receipt,
        cost_minor: 0,
        first_cost_minor: 0,
    }
}

#[test]
fn performance_counts_each_line_against_its_first_promise_and_leaves_out_our_own_delay() {
    let on = |today, lines: &[Delivery]| performance::measure(lines, &[], day("2027-01-01")..=day(today), day(today));
    let lines = [delivery("A", 30, "2027-03-15"), delivery("A", 0, ""), delivery("A", 0, "")];
    assert_eq!(on("2027-03-15", &lines).due_lines, 1, "the others may still come today");
    let one = on("2027-03-31", &lines);
    assert_eq!((one.due_lines, one.on_time_lines, one.in_full_lines, one.lead_time_tenths), (3, 1, 1, 70));

    let late = Delivery { damaged: 2, ..delivery("B", 8, "2027-03-19") };
    let short = Delivery { state: PurchaseState::Closed, ..delivery("C", 5, "2027-03-11") };
    let cancelled = Delivery { state: PurchaseState::Cancelled, ..delivery("D", 0, "") };
    let all = on("2027-03-31", &[delivery("A", 10, "2027-03-15"), late, short, cancelled]);
    assert_eq!((all.due_lines, all.on_time_lines, all.in_full_lines), (3, 2, 2));
    assert_eq!((all.damaged_units, all.received_units), (2, 25));
    assert_eq!((all.lead_time_tenths, all.lead_time_spread_tenths), (70, 40), "7, 11 and 3 days");
}

#[test]
fn a_bill_counts_once_it_can_be_judged() {
    let line = SupplierInvoiceLine { purchase_order: "PO-1".to_owned(), ..Default::default() };
    let invoice = Some(SupplierInvoiceReceived { lines: vec![line], ..Default::default() });
    let clean = SupplierInvoice { invoice, state: InvoiceState::Payable.into(), ..Default::default() };
    let blocked = |reason: &str| SupplierInvoice {
        state: InvoiceState::Blocked.into(),
        blocks: vec![InvoiceBlock { reason: reason.to_owned(), ..Default::default() }],
        ..clean.clone()
    };
    let mut counts = performance::BillCounts::default();
    for bill in [clean.clone(), blocked("NOT_RECEIVED"), blocked("PRICE_DIFFERENCE"), blocked("DUPLICATE_INVOICE")] {
        counts.count(&bill);
    }
    let today = day("2027-03-31");
    let result = performance::measure(&[], &[counts], today..=today, today);
    assert_eq!((result.bills, result.right_price_bills, result.clean_bills), (3, 2, 1));
}

#[test]
fn a_price_list_is_read_exactly_or_refused_with_the_cause() {
    let import = |file: &str| -> Result<Vec<i64>, String> {
        let matched =
            Schema::new(FIELDS, &Choices::default()).unwrap().read(Opened::read(file.into()).unwrap()).unwrap();
        let (currency, basis) =
            (Currency::new("GBP").unwrap(), matched.heading_of("purchase_price").and_then(Basis::named_in));
        let list = PriceList { currency, basis, valid_from: None, today: day("2026-12-01") };
        let rows = matched.table.rows(|row| list.read(row)).map_err(|faults| faults.to_string())?;
        let new = list.apply(&offer(12, vec![price(1, 2_400, "..")]), &rows.iter().collect::<Vec<_>>());
        Ok(new.map_err(|reject| reject.message)?.prices.iter().map(|price| price.pack_price_minor).collect())
    };
    assert_eq!(import("Code,Case price,From qty\nA,9.00,120\nA,10.00,\n"), Ok(vec![1_000, 900]));
    assert_eq!(import("Preisliste 2027\n\nArtikelnr;VPE;Stückpreis\nA;1000;0,0035\n"), Ok(vec![350]));
    assert_eq!(import("Our SKU,Price,Per\nA,450.00,100\n"), Ok(vec![12 * 450]));
    for (file, cause) in [
        ("Code,Price\nA,2.00\n", "for a pack or a unit"),
        ("Code,Unit price\nA,0.8333\n", "would cost 9.9996 GBP"),
        ("Code,Pack price,Currency\nA,2.00,USD\n", "currency is GBP"),
        ("Our SKU,Pack size,Pack price €\nA,6,30.00\n", "another currency than GBP"),
        ("Code,Pack price\nA,0\n", "above 0"),
        ("Code,Pack price\nA,2.00\nA,3.00\n", "same quantity"),
        ("Code,Pack price,Pack,Break\nA,2.00,6,1\nA,3.00,12,12\n", "differ in the pack size"),
        ("Code,Pack price,Pack,Valid from\nA,2.00,6,2027-01-01\n", "old pack"),
    ] {
        assert!(import(file).is_err_and(|message| message.contains(cause)), "{file}: {:?}", import(file));
    }
}

//! Tests that no row is read with another meaning than its file gives it.

use stockmesh_tables::{Choices, Columns, Field, Matched, Opened, Qualifier, Schema};
use stockmesh_types::Currency;

const FIELDS: &[Field] = &[
    Field::day("date", ""),
    Field::text("item", "sku").vague("item").naming_totals().required(),
    Field::text("name", ""),
    Field::number("units", "quantity"),
    Field::number("price", "pack price").qualified_by(Qualifier::OF_PRICES),
    Field::number("net", "net sales").qualified_by(Qualifier::OF_AMOUNTS),
];

fn read_with(file: impl AsRef<[u8]>, choices: &Choices) -> Result<Matched, String> {
    let opened = Opened::read(file.as_ref().to_vec()).map_err(|fault| fault.to_string())?;
    Schema::new(FIELDS, choices).unwrap().read(opened).map_err(|faults| faults.to_string())
}

fn read(file: impl AsRef<[u8]>) -> Result<Matched, String> {
    read_with(file, &Choices::default())
}

#[test]
fn an_unread_column_that_changes_a_row_is_refused_by_name() {
    for (heading, harmless, telling) in [
        ("Status", "Active", "draft"),
        ("Published", "1", "-1"),
        ("Archived", "N", "Y"),
        ("Event Type", "Payment", "Refund"),
        ("Type", "Shirts", "variation"),
        ("Ccy", "", "EUR"),
        ("Tax status", "taxable", "none"),
        ("Preiseinheit", "1", "100"),
        ("Discount %", "0.00", "5"),
    ] {
        let file = format!("SKU,Price,{heading}\nA,1.00,{harmless}\n");
        assert!(read(&file).is_ok(), "{file}");
        let file = format!("{file}B,1.00,{telling}\n");
        let refusal = read(&file).unwrap_err();
        assert!(refusal.contains(&format!("column {heading} is not read")) && refusal.contains("line 3"), "{refusal}");
        assert!(read(file.replace(heading, &format!("#{heading}"))).is_ok(), "{file}");
        let lenient = read_with(&file, &Choices { is_lenient: true, ..Choices::default() }).unwrap();
        assert!(Qualifier::is_asked_in(&lenient.warnings[0].message), "{file}");
    }
}

#[test]
fn a_discount_does_not_change_an_amount_that_is_net() {
    let table = read("SKU,Net sales,Discounts\nA,9.00,-1.00\n").unwrap().table;
    assert_eq!(table.rows(|row| row.decimal("net", 2).unwrap()).unwrap(), [900]);
}

#[test]
fn totals_among_the_rows_are_left_out_if_they_add_up_and_named_otherwise() {
    let days =
        "Date,SKU,Quantity\n2023-01-05,A,2\n2023-01-05,B,1\n2023-01-05,Total,3\n2023-01-06,A,1\n2023-01-06,Total,1\n";
    let table = read(format!("{days}2023-01-06,Grand total,4\n")).unwrap().table;
    assert_eq!(table.rows(|row| row.whole("units").unwrap()).unwrap(), [2, 1, 1]);
    assert_eq!(table.notes(), ["rows of totals left out: 3 (first: line 4)"]);
    let table = read(days.replace("Total,3", "Total,7")).unwrap().table;
    assert!(table.rows(|_| ()).unwrap_err().to_string().starts_with("line 4: it looks like a total"));
}

#[test]
fn a_currency_in_the_heading_counts_for_its_amounts() {
    let price = |heading: &str| {
        let choices = Choices { columns: vec![("price".into(), heading.into())], ..Choices::default() };
        let table = read_with(format!("SKU,{heading}\nA,30.00\n"), &choices).unwrap().table;
        table.rows(|row| row.amount("price", Currency::new("GBP").unwrap())).map_err(|faults| faults.to_string())
    };
    for heading in ["Pack price €", "Price (EUR)", "Price USD", "$ each"] {
        assert!(price(heading).unwrap_err().contains("another currency than GBP"), "{heading}");
    }
    for heading in ["Price £", "Price (GBP)", "Price inc. VAT", "Prix net", "RRP"] {
        assert_eq!(price(heading), Ok(vec![Some(3_000)]), "{heading}");
    }
}

#[test]
fn a_vague_heading_yields_to_a_precise_one() {
    assert_eq!(read("Item,SKU\nGreen tea,A\n").unwrap().heading_of("item"), Some("SKU"));
    assert_eq!(read("Item,Name\nA,Green tea\n").unwrap().heading_of("item"), Some("Item"));
    assert!(read("Item,Item\nA,B\n").unwrap_err().contains("can both be item"));
}

#[test]
fn windows_1252_is_read_with_a_note_but_damaged_utf8_is_not() {
    let table = read(b"SKU,Name,Price\nAS-1,Cr\xe8me mug,\xa35.00\n").unwrap().table;
    let rows = table.rows(|row| (row.text("name"), row.amount("price", Currency::new("GBP").unwrap()))).unwrap();
    assert_eq!(rows, [("Crème mug".to_owned(), Some(500))]);
    assert!(table.notes()[0].contains("Windows-1252"));
    assert!(read(b"SKU,Name\nA,Cr\xc3\xa8me\nB,\xe8\n").unwrap_err().contains("not UTF-8"));
}

#[test]
fn neither_a_column_of_money_nor_a_whole_file_is_dropped_in_silence() {
    let file = "SKU,SalesTaxRate,MwSt,YTD Debit,Cost,VAT number,Private,#Tax\nA,20%,19,5.00,0.00,GB1,yes,20\n";
    let unread = ["columns that look like tax, price or balance, and are not read: SalesTaxRate, MwSt, YTD Debit"];
    assert_eq!(read(file).unwrap().table.notes(), unread);
    let fixed = Columns { needed: &["SKU"], optional: &[], numbers: &[], dates: &[] };
    assert_eq!(fixed.pick(file.into()).unwrap().notes(), unread);
    assert_eq!(read("SKU,Price\n").unwrap().table.notes(), ["no row below the heading has anything to import"]);
}

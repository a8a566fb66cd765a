//! Tests whole files, as importers read them: text and workbooks, with all their errors reported at once.

use rust_xlsxwriter::{ExcelDateTime, Format, Workbook, Worksheet};
use stockmesh_tables::typed::Measure;
use stockmesh_tables::{Choices, Columns, Faults, Field, Matched, Opened, Schema, Table};
use stockmesh_types::{BusinessDate, Currency};

const ITEMS: Columns = Columns {
    needed: &["item", "weight_grams"],
    optional: &["description", "packs", "scan_codes", "track_lots", "shelf_life_days", "abc_class", "volume_cm3"],
    numbers: &["weight_grams", "shelf_life_days", "volume_cm3"],
    dates: &[],
};

const BANK: Columns = Columns {
    needed: &["date", "amount"],
    optional: &["reference", "text", "tax_percent"],
    numbers: &["amount", "tax_percent"],
    dates: &["date"],
};

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/samples/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

type Item = (Option<String>, Option<i64>, String, Option<Vec<String>>, Option<bool>);

fn items(bytes: Vec<u8>) -> Result<Vec<Item>, String> {
    let read = |table: Table| {
        table.rows(|row| {
            let weight = row.measure("weight_grams", Measure::Mass, 1);
            (row.code("item"), weight, row.text("description"), row.codes("scan_codes"), row.yes("track_lots"))
        })
    };
    ITEMS.read(bytes).and_then(read).map_err(|faults| faults.to_string())
}

type Booked = (String, Option<i64>, String);

fn booked(table: &Table) -> Result<Vec<Booked>, Faults> {
    let gbp = Currency::new("GBP").unwrap();
    table.rows(|row| {
        (row.day("date").map_or_else(String::new, |day| day.to_string()), row.amount("amount", gbp), row.text("text"))
    })
}

fn line(date: &str, minor: i64, text: &str) -> Booked {
    (date.to_owned(), Some(minor), text.to_owned())
}

fn workbook(fill: impl FnOnce(&mut Worksheet)) -> Vec<u8> {
    let mut workbook = Workbook::new();
    fill(workbook.add_worksheet());
    workbook.save_to_buffer().unwrap()
}

#[test]
fn cells_that_say_nothing_change_nothing() {
    for (codes, expected) in [("=\"\"", None), ("\", \"", None), ("\"=\"\"00451\"\"\"", Some(vec!["00451".to_owned()]))]
    {
        let read = items(format!("item,weight_grams,scan_codes\nMUG-1,350,{codes}\n").into_bytes()).unwrap();
        assert_eq!(read[0].3, expected, "{codes}");
    }
    // A sign of two bytes names no separator: the table's own is found as if the line were not there.
    let marked = items("sep=\u{a7}\nitem,weight_grams\nMUG-1,350\n".as_bytes().to_vec());
    assert_eq!(marked, items(b"item,weight_grams\nMUG-1,350\n".to_vec()));
}

/// Fixed-width exports pad their fields with NUL bytes, and some programs add terminal colour codes to their output.
#[test]
fn text_has_no_characters_that_cannot_be_shown() {
    let read = |text: &str| items(format!("item,weight_grams,description\nMUG-1\0,350,{text}\n").into_bytes());
    assert_eq!(read("Mug\0\0").unwrap()[0].2, "Mug");
    let told = read("\u{1b}[32mMug\u{1b}[0m").unwrap_err();
    assert!(told.starts_with("line 2, description: ") && told.contains("can't be shown"), "{told}");
}

#[test]
fn workbooks_are_read_like_text() {
    let text = "item,description,weight_grams,scan_codes,track_lots\nMUG-1,\"Mug, blue\",350,96385074,false\n\
                TEA-1,Black tea from Assam,1520,10614141543219,true\n00451,Lamp with a linen shade,2210,4006381333931,false\n";
    assert_eq!(items(sample("items.xlsx")), items(text.into()));
    let expected = [
        line("2026-12-02", 122_346, "STRIPE PAYOUT"),
        line("2026-12-11", -990, "ACCOUNT FEE"),
        line("2026-12-15", 250_000, "Rent of the café on the corner"),
    ];
    assert_eq!(booked(&BANK.read(sample("bank.xlsx")).unwrap()).unwrap(), expected);
}

#[test]
fn cells_of_a_workbook_keep_their_kind() {
    let bytes = workbook(|sheet| {
        // The table stands anywhere, below a title.
        sheet.write(1, 2, "December").unwrap();
        for (at, name) in ["date", "amount", "text", "tax percent"].iter().enumerate() {
            sheet.write(3, 2 + at as u16, *name).unwrap();
        }
        let (day, share) = (Format::new().set_num_format("dd/mm/yy"), Format::new().set_num_format("0%"));
        let date = ExcelDateTime::from_ymd(2026, 12, 3).unwrap();
        sheet.write_with_format(4, 2, &date, &day).unwrap();
        // Three decimals in a cell of numbers are decimals.
        sheet.write(4, 3, 1.2).unwrap();
        sheet.write_with_format(4, 5, 0.2, &share).unwrap();
        sheet.write(5, 2, "Total").unwrap();
        sheet.write(5, 3, 1.2).unwrap();
    });
    let table = BANK.read(bytes).unwrap();
    assert_eq!(booked(&table).unwrap(), [line("2026-12-03", 120, "")]);
    assert_eq!(table.rows(|row| row.percent("tax_percent")).unwrap(), [Some(200_000)]);
    assert_eq!(table.notes(), ["line 6 adds up the others, and is passed over"]);
}

#[test]
fn a_cell_without_a_value_is_no_empty_cell() {
    let told = |bytes| booked(&BANK.read(bytes).unwrap()).unwrap_err().to_string();
    // A program wrote the formula, and no spreadsheet has computed it.
    let formula = told(sample("bank-formula-without-result.xlsx"));
    assert!(formula.starts_with("line 3, amount: its formula has no result yet"), "{formula}");
    assert_eq!(told("date,amount\n2026-12-04,#N/A\n".into()), "line 2, amount: #N/A is an error of the spreadsheet");
}

#[test]
fn the_sheet_with_the_table_is_found_among_others() {
    let mut book = Workbook::new();
    book.add_worksheet().set_name("Notes").unwrap().write(0, 0, "Read me").unwrap();
    let fill = |sheet: &mut Worksheet| {
        sheet.write_row(0, 0, ["date", "amount"]).unwrap();
        sheet.write_row(1, 0, ["2026-12-03", "5"]).unwrap();
    };
    fill(book.add_worksheet().set_name("December").unwrap());
    assert_eq!(booked(&BANK.read(book.save_to_buffer().unwrap()).unwrap()).unwrap().len(), 1);
    fill(book.add_worksheet().set_name("January").unwrap());
    let told = BANK.read(book.save_to_buffer().unwrap()).unwrap_err().to_string();
    assert!(told.starts_with("the sheets \"December\" and \"January\" both hold such a table"), "{told}");
}

#[test]
fn a_heading_is_checked_before_any_row() {
    for (text, wrong) in [
        ("", "the file is empty"),
        ("A-1,350\n", "line 1: no line names the columns: the first must be like item,weight_grams"),
        ("item\nA\n", "line 1: column weight_grams is missing: this line must name it"),
        ("item,weight_grams,item\nA,1,B\n", "line 1: column item stands twice"),
        (
            "item,weight_grams,colour\nA,1,red\n",
            "line 1: column \"colour\" is not known: there are item, weight_grams, description, packs, scan_codes, track_lots, \
             shelf_life_days, abc_class, volume_cm3. Put # before its name to keep it as a note",
        ),
    ] {
        assert_eq!(items(text.into()), Err(wrong.to_owned()), "{text:?}");
    }
    assert_eq!(items("item,weight grams,#colour,\nA,1,red,\n".into()).unwrap().len(), 1);
}

#[test]
fn everything_wrong_with_the_rows_is_told_at_once() {
    let text = "item,weight_grams,track_lots\nA,heavy,maybe\nB,350\nC,1.5,yes\nD,1,yes,red\n\"E,1,yes\nTotal,3,\nF,350 lb,no\n";
    let lines = [
        "8 problems",
        "line 2, weight_grams: \"heavy\" is not a number",
        "line 2, track_lots: \"maybe\" is neither yes nor no",
        "line 3: it has 2 fields, and the heading 3",
        "line 4, weight_grams: \"1.5\" is not a whole number of grams",
        "line 5: it has 4 fields, and the heading 3: text with a comma stands in quotes",
        "line 6: a quote opens here and is not closed before the next separator",
        "line 7: it adds up the rows above: delete it",
        "line 8, weight_grams: \"350 lb\" has a unit that is not known here: write g, kg or t",
    ];
    assert_eq!(items(text.into()), Err(lines.join("\n  ")));
}

#[test]
fn quotes_that_swallow_rows_are_named_where_they_open() {
    for text in [
        String::from_utf8(sample("items-open-quote-swallows-rows.csv")).unwrap(),
        "item,weight_grams,description\nR-1,40,\"6 inch ruler\nR-2,60,Ruler 6\"\n".to_owned(),
    ] {
        let told = items(text.into()).unwrap_err();
        assert!(told.starts_with("line 2: a quote opens here"), "{told}");
    }
}

#[test]
fn days_of_a_statement_tell_days_from_months() {
    let table = BANK.read(sample("bank-dates.csv")).unwrap();
    let told = booked(&table).unwrap_err().to_string();
    assert!(told.contains("line 4, date: \"03/12/2026\" can mean 2026-12-03 or 2026-03-12"), "{told}");
    let day = |text| BusinessDate::parse(text).unwrap();
    let dates: Vec<String> =
        booked(&table.within(day("2026-12-01")..=day("2026-12-31"))).unwrap().into_iter().map(|row| row.0).collect();
    assert_eq!(dates, ["2026-12-02", "2026-12-03", "2026-12-04"]);
}

#[test]
fn text_of_our_own_files_is_the_same_text_again() {
    let names = [
        "=1+1",
        "-1+2",
        "@x",
        "\ttab",
        "a\tb",
        "\rreturn",
        "a\r\nb",
        "=\"x\", y;z",
        "'=1",
        "''",
        "'t Hooft",
        "say \"x\"",
    ];
    let rows = names.map(|name| format!("A,1,{}\n", stockmesh_tables::csv_field(name)));
    let read = items(format!("item,weight_grams,description\n{}", rows.concat()).into()).unwrap();
    assert_eq!(read.into_iter().map(|row| row.2).collect::<Vec<_>>(), names);
}

const FIELDS: &[Field] = &[
    Field::text("item", "sku").or_else("code").required(),
    Field::number("price", "rrp"),
    Field::day("until", "valid to").near("end date"),
    Field::text("time", ""),
];

fn matched(text: &str, choices: &Choices) -> Result<Matched, String> {
    let schema = Schema::new(FIELDS, choices).map_err(|fault| fault.to_string())?;
    schema.read(Opened::read(text.into()).unwrap()).map_err(|faults| faults.to_string())
}

#[test]
fn unknown_columns_are_passed_over_and_named() {
    let read = matched(",Code,SKU,Colour,RRP,#Note\n0,c,MUG,blue,9.95,x\n,,,red,,\n", &Choices::default()).unwrap();
    let notes = [
        "columns read: SKU as item, RRP as price",
        "columns passed over: Code, Colour, column 1 (no heading)",
        "rows passed over, with nothing in the columns that are read: 1",
    ];
    assert_eq!(read.notes(), notes);
    assert_eq!(read.table.rows(|row| row.code("item")).unwrap(), [Some("MUG".to_owned())]);
    let split = matched("item,price,\nMUG,9,95\n", &Choices::default()).unwrap();
    assert!(split.table.rows(|_| ()).unwrap_err().to_string().contains("field 3 has no name"));
}

#[test]
fn near_misses_and_rival_columns_are_refused() {
    for (heading, wrong) in [
        ("item,prise", "column \"prise\" is not known, and looks like price"),
        ("item,Price (net)", "column \"Price (net)\" is not known, and looks like price"),
        ("item,End date", "looks like until"),
        ("itme,price", "looks like item"),
        ("item,RRP,Price", "columns \"RRP\" and \"Price\" can both be price"),
        ("#item,price", "column item is missing"),
        ("a,b", "no line names the columns: the first must be like item"),
    ] {
        let told = matched(heading, &Choices::default()).unwrap_err();
        assert!(told.starts_with("line 1: ") && told.contains(wrong), "{heading}: {told}");
    }
    for heading in ["item,#prise", "item,price,prise"] {
        assert!(matched(heading, &Choices::default()).is_ok(), "{heading}");
    }
    let chosen = Choices { columns: vec![("price".into(), "Price".into())], ..Choices::default() };
    assert_eq!(matched("item,RRP,Price", &chosen).unwrap().passed_over, ["RRP"]);
    assert!(matched("item,RRP", &chosen).unwrap_err().contains("column Price is missing"));
    let lenient = matched("item,RRP,Price", &Choices { is_lenient: true, ..Choices::default() }).unwrap();
    assert_eq!((lenient.heading_of("price"), lenient.warnings.len()), (Some("RRP"), 1));
}

#[test]
fn bad_rows_are_written_so_that_they_can_be_imported_again() {
    let bad_rows = |text: &str| {
        let table = matched(text, &Choices::default()).unwrap().table;
        table.bad_rows(&table.sorted(|row| row.exact("price")).1)
    };
    let written = bad_rows("SKU;RRP;Note\nA;1,50;\nB;free;=1+1\nC;\"2;\n");
    let expected = "\u{feff}#line;#cause;SKU;RRP;Note\r\n3;\"RRP: \"\"free\"\" is not a number\";B;free;'=1+1\r\n\
                    4;a quote opens here and is not closed before the next separator;\"C;\"\"2;\"\r\n";
    assert_eq!(written, expected);
    assert_eq!(bad_rows(&written).lines().nth(1), Some("2;\"RRP: \"\"free\"\" is not a number\";B;free;'=1+1"));
}

#[test]
fn a_day_and_a_time_may_stand_apart() {
    let text = "item,until,time\nA,1970-01-02,09:15\nA,1970-01-02,1:00 PM\nA,,1970-01-02 09:15\nA,1970-01-02 09:15,\n\
                A,1970-01-02,noon\n";
    let table = matched(text, &Choices::default()).unwrap().table;
    let (good, faults) = table.sorted(|row| row.split_moment_ms("until", "time").map(|ms| ms / 60_000 - 24 * 60));
    assert_eq!(good, [(2, Some(555)), (3, Some(780)), (4, Some(555)), (5, Some(555))]);
    assert_eq!(Faults(faults).to_string(), "line 6, time: \"noon\" is not a time like 09:15");
}

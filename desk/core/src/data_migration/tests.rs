//! Tests the import of a whole folder, of each table in the formats that people save it in, and of invalid rows.

use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_tables::again::hold_fields;
use stockmesh_types::{BusinessDate, Currency};

use super::*;

macro_rules! sample {
    ($($name:literal)*) => {
        vec![$(Source { name: $name.into(), bytes: include_bytes!(concat!("../../../../deploy/move-in/", $name)).to_vec() }),*]
    };
}

fn today() -> BusinessDate {
    BusinessDate::parse("2026-12-24").unwrap()
}

fn british() -> Settings {
    let mut settings = Settings::new(today(), Currency::new("GBP").unwrap());
    settings.country = "GB".into();
    settings
}

fn folder() -> (Vec<Source>, Settings) {
    let files = sample!("items.csv" "prices.txt" "customers.csv" "stock.csv" "purchase-orders.csv" "orders.csv"
        "trial-balance.csv" "invoices.csv" "gift-cards.csv" "totals.csv");
    let settings = include_bytes!("../../../../deploy/move-in/move-in.toml");
    (files, Settings::read(settings.to_vec(), today(), None).unwrap())
}

fn known() -> Known {
    let nodes = ["dc-1", "store-1"].map(|node| (node.to_owned(), "MAIN".to_owned()));
    Known { is_asked: true, nodes: nodes.into(), ..Known::default() }
}

/// The report of a folder, with its documents.
fn rehearsed(files: Vec<Source>, settings: &Settings, known: &Known) -> (Report, Vec<Step>) {
    let read = read(files, settings);
    let (pieces, mut found) = pieces(&read.tables, settings, "MAIN", &known.accounts);
    found.extend(check(&read, settings, known));
    let (totals, unnamed) = totals(&read.tables, &pieces, settings, known);
    found.extend(unnamed);
    (Report::new(&read, found, totals), documents(pieces, settings, "MAIN"))
}

fn told(report: &Report) -> Vec<String> {
    report.sections(true)[1].rows.iter().map(|row| row.join(" | ")).collect()
}

#[test]
fn a_folder_as_shops_leave_it_is_understood_and_adds_up() {
    let (files, settings) = folder();
    let (report, steps) = rehearsed(files, &settings, &known());
    assert!(report.wrong().is_empty(), "{:#?}", told(&report));
    let differing: Vec<_> =
        report.totals.iter().filter(|total| total.difference().is_some_and(|off| off != 0)).collect();
    assert!(differing.is_empty(), "{differing:#?}");
    let total = |name: &str, of: &str| report.totals.iter().find(|total| (total.name, total.of.as_str()) == (name, of));
    let of = |name, of| total(name, of).map(|total| (total.files, total.typed, total.old_books));
    assert_eq!(of("stock value", ""), Some((227_520, None, Some(227_520))));
    assert_eq!(of("stock value", "store-1"), Some((19_320, Some(19_320), None)));
    assert_eq!(of("deposits", ""), Some((5_409, None, Some(5_409))));
    assert_eq!(of("receivables", "10002"), Some((24_000, None, None)));
    assert_eq!(of("trial balance", ""), Some((0, None, Some(0))));
    let counts: Vec<_> = steps.iter().map(|step| (step.name, step.documents.len())).collect();
    let expected = [
        ("items", 1),
        ("items of sites", 2),
        ("prices", 1),
        ("customers", 3),
        ("stock", 2),
        ("purchase orders", 2),
        ("orders", 3),
        ("payments of orders", 2),
        ("balances", 1),
        ("invoices of suppliers", 2),
        ("invoices to customers", 1),
        ("gift cards", 1),
    ];
    assert_eq!(counts, expected);
    let journal = steps.iter().flat_map(|step| &step.documents).find_map(|document| match &document.content {
        Some(Content::Journal(journal)) => Some(journal.clone()),
        _ => None,
    });
    let lines = journal.unwrap().lines;
    assert_eq!(lines.iter().map(|line| line.amount_minor).sum::<i64>(), 0);
    // Sum of the documents against the opening balances: stock and receivables, less debts.
    let opening = lines.iter().find(|line| line.account == books::OPENING).map(|line| line.amount_minor);
    assert_eq!(opening, Some(227_520 + 36_550 - 57_600 - 8_250 - 5_409));
}

#[test]
fn credits_keep_their_customer_and_currency() {
    let text = "invoice,customer,date,open,currency\ni-1,c-1,2026-12-01,-1.00,EUR\ni-2,c-2,2026-12-01,-2.00,GBP\n";
    let (_, steps) = rehearsed(vec![Source { name: "invoices.csv".into(), bytes: text.into() }], &british(), &known());
    let credits = steps.iter().flat_map(|step| &step.documents).map(|document| match &document.content {
        Some(Content::Voucher(voucher)) => {
            let line = &voucher.lines[0];
            format!("{:?} {} {} {}", line.kind(), line.customer, line.amount_minor, voucher.currency_code)
        }
        other => panic!("{other:?}"),
    });
    assert_eq!(credits.collect::<Vec<_>>(), ["CreditOpening c-1 100 EUR", "CreditOpening c-2 200 GBP"]);
}

#[test]
fn the_same_rows_make_the_same_documents() {
    let (files, settings) = folder();
    let (first, second) =
        (rehearsed(files.clone(), &settings, &known()).1, rehearsed(files.clone(), &settings, &known()).1);
    assert_eq!(first, second);
    let read = read(files, &settings);
    let (pieces, _) = pieces(&read.tables, &settings, "MAIN", &[]);
    let keys: std::collections::BTreeSet<_> = pieces.iter().map(|piece| &piece.key).collect();
    assert_eq!(keys.len(), pieces.len(), "each row is booked by a key of its own");
}

#[test]
fn rows_that_stand_twice_refer_to_nothing_or_cannot_be_right_are_told() {
    let of = |name: &str, text: &str| Source { name: name.into(), bytes: text.into() };
    let settings = british();
    let files = vec![
        of("items.csv", "item,description,weight_grams,barcode\nA,a,100,x1\nB,b,100,x1\nA,a,100,x1\nC,c,,\n"),
        of("prices.csv", "item,price\nA,1.00\nZ,2.00\n"),
        of("customers.csv", "customer,name,email\nc-1,Ann,a@example.com\nc-2,Ann,A@example.com\nc-3,Ben,nobody\n"),
        of("stock 1.csv", "site,item,units,value\nstore-1,A,10,4.00\nstore-1,B,-3,1.00\nmoon,B,3,1.00\n"),
        of("stock 2.csv", "site,item,units,value\nstore-1,A,10,4.00\nstore-1,B,2,90.00\ndc-1,A,10,60.00\n"),
        of(
            "orders.csv",
            "order,customer,item,units,price\no-1,c-9,A,1,1.00\no-2,c-1,A,0,1.00\no-3,c-1,B,1,1.00\no-3,c-2,B,1,1.00\n",
        ),
        of(
            "purchases.csv",
            "po,supplier,site,expected,item,units,value\np-1,s,dc-1,2026-12-01,A,5,1\np-1,t,dc-1,2026-12-01,A,5,1\n",
        ),
        of(
            "invoices.csv",
            "invoice,customer,supplier,date,open\no-3,c-1,,2026-12-01,5.00\ni-2,c-1,s,2026-12-01,5.00\ni-3,c-1,,2026-12-01,-5.00\n",
        ),
        of("balances.csv", "account,balance\n1000,5.00\nAssets:Bank:Main,-6.00\n"),
        of("purchases 2.csv", "po,supplier,site,expected,item,units,value\np-2,s,dc-1,03/12/2026,A,5,1\n"),
        of("letters.csv", "a,b\n"),
        of("totals.csv", "total,of,amount\nstock value,,4.00\nhappiness,,1\n"),
    ];
    let (report, _) = rehearsed(files, &settings, &known());
    let told = told(&report);
    for expected in [
        "balances.csv | 2 | refers to nothing | account 1000 has no place in the books",
        "customers.csv | 3 | look at it | a@example.com stands on line 2 as well, with other values",
        "customers.csv | 4 | can't be read | email: this is no e-mail address",
        "invoices.csv | 2 | stands twice | an open order has the number o-3 as well",
        "invoices.csv | 3 | can't be read | customer: an invoice is either to a customer or of a supplier",
        "items.csv | 3 | stands twice | barcode x1 is that of A as well",
        "items.csv | 4 | stands twice | A stands on line 2 as well, with the same values",
        "items.csv | 5 | can't be read | weight_grams: it has no weight",
        "letters.csv |  | can't be read | nobody can tell its table by its name",
        "orders.csv | 2 | refers to nothing | no file has customer c-9, and the network has none either",
        "orders.csv | 3 | can't be right | 0 units are still to be sent",
        "orders.csv | 5 | can't be right | o-3 has another customer",
        "prices.csv | 3 | refers to nothing | no file has item Z, and the network has none either",
        "purchases.csv | 3 | can't be right | p-1 has another supplier",
        "purchases 2.csv | 2 | can't be read | expected: \"03/12/2026\" can mean 2026-12-03 or 2026-03-12: write it as one of them, \
         or say in the settings which is first: dates = \"day first\"",
        "stock 1.csv | 3 | can't be right | -3 units of B, worth 1.00 GBP",
        "stock 1.csv | 4 | refers to nothing | the network has no site moon",
        "stock 2.csv | 2 | stands twice | store-1 A stands on line 2 of stock 1.csv as well, with the same values",
        "stock 2.csv | 4 | look at it | a unit of A costs 6.00 GBP, and sells for 1.00 GBP: is that the value of all units?",
        "totals.csv | 3 | refers to nothing | there is no total \"happiness\": there are items",
    ] {
        assert!(told.iter().any(|line| line.starts_with(expected)), "{expected}\n{told:#?}");
    }
    assert!(report.differing() > 0);
}

fn source(name: &str, text: &str) -> Source {
    Source { name: name.into(), bytes: text.into() }
}

#[test]
fn an_order_with_an_unreadable_row_is_not_booked_without_it() {
    let purchases =
        "po,supplier,site,expected,item,units,value\np-1,s,dc-1,2027-06-15,A,5,1\np-1,s,dc-1,2027-06-15,A,x,1\n";
    let orders = "order,customer,item,units,price\no-1,c-1,A,1,1.00\no-1,c-1,A\n";
    let files = vec![source("purchases.csv", purchases), source("orders.csv", orders)];
    let (report, steps) = rehearsed(files, &british(), &known());
    assert_eq!((steps, report.wrong().len()), (Vec::new(), 4), "{:#?}", told(&report));
}

#[test]
fn values_that_would_be_lost_are_told() {
    let files = vec![
        source("items.csv", "SKU,Weight (lbs),Kit components\nA,2,\nB,1,A:2\nC,0,\n"),
        source("prices.csv", "SKU,Price,Valid untl\nA,1.00,2027-01-31\n"),
        source("purchases.csv", "po,supplier,site,expected,item,units,unit price\np-1,s,dc-1,2027-06-15,A,240,\n"),
    ];
    let weights = read(files.clone(), &british()).tables.items;
    assert_eq!(weights.iter().map(|at| at.row.weight_grams).collect::<Vec<_>>(), [907, 454]);
    let told = told(&rehearsed(files, &british(), &known()).0);
    for expected in [
        "items.csv | 4 | can't be read | Weight (lbs): it has no weight",
        "items.csv |  | look at it | column Kit components is left out",
        "prices.csv | 1 | can't be read | column \"Valid untl\" is not known, and looks like until",
        "purchases.csv | 2 | look at it | 240 units of A on p-1 have no price",
    ] {
        assert!(told.iter().any(|line| line.starts_with(expected)), "{expected}\n{told:#?}");
    }
}

#[test]
fn stock_with_a_column_for_each_site_makes_the_same_documents() {
    let toml = "currency = \"GBP\"\n[sites]\nWarehouse = \"dc-1\"\n";
    let mut settings = Settings::read(toml.into(), today(), None).unwrap();
    settings.nodes = known().nodes.into_keys().collect();
    let items = source("items.csv", "SKU,Weight (g)\nA,1\nB,1\n");
    let rehearse = |stock: &str| rehearsed(vec![items.clone(), source("stock.csv", stock)], &settings, &known());
    let (_, expected) = rehearse("site,item,units,value\ndc-1,A,10,20.00\nstore-1,A,2,4.00\nstore-1,B,3,9.00\n");
    let (report, steps) = rehearse("SKU,Warehouse,Store 1,York,Unit cost\nA,10,2,7,2.00\nB,,3,,3.00\nC,x,,,1.00\n");
    assert_eq!(steps, expected);
    assert!(told(&report)[0].contains("look at it | columns of numbers that are not read: York;"), "{report:?}");
    let bad_rows = report.bad_rows();
    assert_eq!(bad_rows[1].1.lines().nth(1), Some("4,\"Warehouse: \"\"x\"\" is not a number\",C,x,,,1.00"));
}

/// Every table, saved in some hundred different formats, yields the same rows or a refusal that names both possible readings.
#[test]
fn each_table_is_read_alike_however_it_was_saved() {
    let settings = british();
    for (kind, sample) in [
        (
            Kind::Items,
            "item,description,weight_grams,barcode,track_lots\nA-1,\"Mug, blue\",1350,96385074,true\nB-2,Tea,520,,false\n",
        ),
        (
            Kind::Prices,
            "item,price,from,until,tax_included,tax_percent\nA-1,1250.50,2026-12-31,,true,20\nB-2,6.50,2026-12-01,2027-01-31,false,17.5\n",
        ),
        (
            Kind::Customers,
            "customer,name,email,phone,street,city,postal_code,country\n00451,J. Example,j@example.com,01632 960145,2 Example Road,London,E1 1AA,GB\n",
        ),
        (
            Kind::Stock,
            "site,item,units,value,lot,expiry\nstore-1,A-1,1200,1250.40,,\nstore-1,B-2,24,19.20,L-7,2027-01-31\n",
        ),
        (
            Kind::PurchaseOrders,
            "purchase_order,supplier,site,expected,item,units,unit_cost\nPO-1,acme,dc-1,2027-01-31,A-1,1240,2.05\n",
        ),
        (
            Kind::Orders,
            "order,customer,date,item,units,price,tax_percent,payment\n1001,c-1,2026-12-14,A-1,2,1009.95,20,paid\n",
        ),
        (Kind::Balances, "account,name,debit,credit\n1000,Bank,12450.00,\n2000,Loan,,12450.00\n"),
        (
            Kind::Invoices,
            "invoice,customer,date,due,open\nI-1,c-1,2026-11-12,2026-12-31,1240.00\nI-2,c-1,2026-11-13,2026-12-31,-5.50\n",
        ),
        (Kind::GiftCards, "card,balance\nGC-7001,1025.00\nGC-7002,7.50\n"),
        (Kind::Totals, "total,of,amount\nstock value,dc-1,2082.00\nreceivables,,1365.50\n"),
    ] {
        let file = format!("{}.csv", kind.word());
        let rows = |bytes: Vec<u8>| {
            let Read { findings, mut tables, .. } = read(vec![Source { name: file.clone(), bytes }], &settings);
            tables.without_lines();
            let line = |finding: &Finding| {
                let line = finding.place.map_or(0, |place| place.line);
                format!("line {line}, {}: {}", finding.column, finding.message)
            };
            match findings.as_slice() {
                [] => Ok(format!("{tables:?}")),
                _ => Err(findings.iter().map(line).collect::<Vec<_>>().join("\n")),
            }
        };
        assert!(hold_fields(sample, fields::of(kind), rows) > 100, "{}", kind.word());
    }
}

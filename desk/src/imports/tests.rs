//! Tests of recognition, mapping and the life of uploaded files.

use bytes::Bytes;
use kit::web::upload::Limit;
use stockmesh_tables::{Choices, Opened, Schema};
use stockmesh_types::{Currency, Principal, PrincipalKind};

use super::drafts::{Draft, Drafts, LIFE_MS, MAX_DRAFTS, Plan, SILENT_MS, Stage};
use super::kinds::{KINDS, Kind};
use super::outcome::Outcome;
use super::{columns, recognise, texts};

fn recognised(text: &str) -> Result<&'static str, String> {
    recognise::kind(text.as_bytes(), Currency::new("GBP").ok(), &["Leeds".to_owned()]).map(|kind| kind.code)
}

#[test]
fn each_sample_is_recognised_as_its_own_kind() {
    for kind in KINDS.iter().filter(|kind| !kind.sample.is_empty()) {
        for site in ["Leeds", "York"] {
            assert_eq!(recognised(&kind.sample.replace("{site}", site)), Ok(kind.code), "at {site}");
        }
    }
}

#[test]
fn only_a_history_of_sales_may_have_more_than_200_000_rows() {
    let checked = |heading: &str, row: &str, rows: usize| {
        recognise::check_size(format!("{heading}\n{}", format!("{row}\n").repeat(rows)).as_bytes(), None, &[])
    };
    let bank = |rows| checked("Date,Description,Amount", "2026-01-05,a,1", rows);
    assert_eq!(bank(199_999), Ok(()));
    assert!(bank(200_000).unwrap_err().contains("more than 200000 rows"));
    assert_eq!(checked("date,site,item,units,net", "2026-01-05,a,A,1,1", 200_000), Ok(()));
}

#[test]
fn the_first_rows_tell_the_limit_of_an_upload() {
    let (bank, sales) = ("Date,Description,Amount\n2026-01-05,a,1\n", Some(Limit::Rows(5_000_000)));
    for (head, chosen, expected) in [
        (bank, "", Some(Limit::Rows(200_000))),
        (bank, "sales", sales),
        ("Export\n\ndate,site,item,units,net\n2026-01-05,a,A,1,1\n", "", sales),
        ("\u{feff}<?xml version='1.0'?>\n<Document>\n", "", Some(Limit::Elements(2_000_000))),
        ("OFXHEADER:100\n<OFX>\n", "", None),
        (":20:1\n:60F:C260101EUR0,\n", "", None),
        ("ISA*00*~\nGS*PO~\n", "", None),
    ] {
        assert_eq!(recognise::limit(head.as_bytes(), Kind::of(chosen)), expected, "{head}");
    }
}

#[test]
fn tables_are_recognised_under_titles_and_with_a_column_for_each_site() {
    assert_eq!(recognised("Preisliste\n\nArtikelnummer;VK\nMUG-1;9,95\n"), Ok("prices"));
    assert_eq!(recognised("item,description,price\nTOWEL,Tea towel,7.50\n"), Ok("prices"));
    assert_eq!(recognised("SKU,Leeds,Unit cost\nMUG-1,12,2.00\n"), Ok("stock"));
}

#[test]
fn a_list_of_stores_is_told_from_one_of_customers() {
    assert_eq!(recognised("Store name,Type,Address,City,Postcode\nTruro,Store,1 Quay,Truro,TR1 2HE\n"), Ok("sites"));
    assert_eq!(
        recognised("site,code,type,address,status,street,town\nTruro,truro,Store,x,Online,1 Quay,Truro\n"),
        Ok("sites")
    );
    assert_ne!(recognised("Name,Address,Town,Postcode,Country\nJ. Doe,1 Quay,Truro,TR1 2HE,GB\n"), Ok("sites"));
}

#[test]
fn the_inventory_of_shopify_is_stock_and_its_products_are_items() {
    assert_eq!(recognised("Handle,Title,SKU,Location,On hand (current)\nmug,Mug,MUG-1,Shop,12\n"), Ok("stock"));
    assert_eq!(recognised("Handle,Title,SKU,HS Code,COO,Shop\nmug,Mug,MUG-1,,,12\n"), Ok("stock"));
    assert_eq!(recognised("Handle,Title,Variant SKU,Variant Inventory Qty\nmug,Mug,MUG-1,12\n"), Ok("items"));
}

#[test]
fn a_file_with_variants_is_one_of_products() {
    assert_eq!(
        recognised("Handle,Title,Option1 Name,Option1 Value,Variant SKU\nmug,Mug,Size,S,MUG-S\n"),
        Ok("products")
    );
    assert_eq!(recognised("Name,Price,S,M,L\nShirt,29.90,1,2,3\n"), Ok("products"));
    assert_eq!(recognised("Handle,Title,Option1 Value,SKU,Location,On hand\nmug,Mug,S,MUG-S,Shop,1\n"), Ok("stock"));
}

#[test]
fn a_list_with_names_and_vat_is_one_of_products() {
    for text in ["SKU,Name,Price,VAT\nMAP,Map,12.00,0%\n", "SKU,Name,Price incl. VAT,VAT\nMAP,Map,12.00,Zero rate\n"] {
        assert_eq!(recognised(text), Ok("products"), "{text}");
    }
    assert_eq!(recognised("SKU,Name,Price,VAT,Channel\nMAP,Map,12.00,0%,web\n"), Ok("prices"));
}

#[test]
fn exports_of_shops_and_lists_with_suppliers_are_products() {
    for heading in [
        "*ItemCode,ItemName,SalesUnitPrice,SalesTaxRate",
        "Product ID;Name *;Price tax excluded;Reference #",
        "ID,Type,SKU,Name,Published,Regular price",
        "Token,Item Name,Variation Name,SKU,Price",
        "SKU,Name,Price,Supplier",
    ] {
        assert_eq!(recognised(&format!("{heading}\n")), Ok("products"), "{heading}");
    }
    assert_eq!(recognised("Date,Item,Qty,SKU,Net Sales,Event Type,Location\n"), Ok("sales"));
}

#[test]
fn tables_of_other_importers_are_named_and_not_taken_for_ours() {
    assert!(recognised("currency,rate\nUSD,1.08\n").unwrap_err().contains("exchange rates"));
    assert!(recognised("Card number,Remaining\nGC-1,25.00\n").unwrap_err().contains("gift cards"));
    assert_eq!(recognised("a,b\n1,2\n"), Err(texts::UNKNOWN.to_owned()));
}

#[test]
fn a_column_that_is_not_mapped_is_not_read_whatever_its_heading() {
    let (file, fields) = ("Part,Price,Buy,Channel\nMUG-1,9.95,3.10,web\n", Kind::of("prices").unwrap().fields());
    let table = columns::table(file.as_bytes(), &fields, &Choices::default()).unwrap();
    let shown = columns::list(&table, &columns::guess(&table, &fields));
    assert_eq!(shown.iter().map(|column| column.field.as_str()).collect::<Vec<_>>(), ["", "price", "", "channel"]);
    assert_eq!(shown[0].examples, "MUG-1");

    let mapping = vec![("item".to_owned(), "Part".to_owned()), ("price".to_owned(), "Buy".to_owned())];
    let choices = Choices { columns: columns::complete(&mapping, &fields), dates: None, is_lenient: true };
    let matched = Schema::new(&fields, &choices).unwrap().read(Opened::read(file.into()).unwrap()).unwrap();
    assert_eq!(matched.columns, [("item", "Part".to_owned()), ("price", "Buy".to_owned())]);
    let mut outcome = Outcome::default();
    outcome.add_table(&matched, &[]);
    assert_eq!(outcome.notes, ["columns that look like tax, price or balance, and are not read: Price"]);
}

fn person(name: &str) -> Principal {
    Principal { kind: PrincipalKind::User, id: name.to_owned() }
}

fn draft(id: &str, owner: &str, stage: Stage) -> Draft {
    let (id, owner, file) = (id.to_owned(), person(owner).to_string(), Bytes::new());
    Draft {
        id,
        owner,
        name: String::new(),
        file,
        plan: Plan::default(),
        stage,
        outcome: Outcome::default(),
        has_skipped_file: false,
        run: 0,
        changed_ms: 0,
    }
}

#[test]
fn a_file_is_held_for_its_uploader_alone_and_expires() {
    let mut drafts = Drafts::default();
    drafts.add(draft("1", "ann", Stage::Previewed)).unwrap();
    assert_eq!((drafts.of(&person("ann"), LIFE_MS - 1).len(), drafts.of(&person("bob"), 0).len()), (1, 0));
    assert!(drafts.of(&person("ann"), LIFE_MS).is_empty());
}

#[test]
fn a_running_import_never_gives_way_to_an_upload() {
    let mut drafts = Drafts::default();
    for _ in 0..MAX_DRAFTS {
        drafts.add(draft("1", "ann", Stage::Booking)).unwrap();
    }
    assert!(drafts.add(draft("2", "bob", Stage::Checking)).is_err());
}

#[test]
fn only_the_previewed_plan_is_booked_and_only_once() {
    let mut drafts = Drafts::default();
    drafts.add(draft("1", "ann", Stage::Previewed)).unwrap();
    let plan = Plan { kind: Kind::of("stock"), ..Plan::default() };
    let import = |drafts: &mut Drafts| drafts.begin("1", plan.clone(), true, 0).map(|draft| draft.stage);
    for (run, stage) in [(1, Stage::Checking), (2, Stage::Booking)] {
        assert_eq!((import(&mut drafts), import(&mut drafts)), (Some(stage), None));
        assert_eq!(drafts.end("1", run, plan.clone(), Outcome::default(), false, 0), stage == Stage::Booking);
    }
    assert_eq!(import(&mut drafts), None);
}

#[test]
fn a_booking_whose_desk_went_silent_is_previewed_again() {
    let mut drafts = Drafts::default();
    drafts.add(draft("1", "ann", Stage::Booking)).unwrap();
    drafts.touch("1", 1);
    assert_eq!(drafts.of(&person("ann"), SILENT_MS)[0].stage, Stage::Booking);
    assert_eq!(drafts.begin("1", Plan::default(), true, SILENT_MS + 1).unwrap().stage, Stage::Checking);
    drafts.end("1", 0, Plan::default(), Outcome::default(), false, SILENT_MS + 2);
    assert_eq!(drafts.of(&person("ann"), SILENT_MS + 2)[0].stage, Stage::Checking, "the old run ends no other");
}

#[test]
fn advice_names_the_options_of_the_page() {
    let advice = texts::for_page("say which legal entity owes it: --entity, or in the file of --kept");
    assert_eq!(advice, "say which legal entity owes it: “Legal entity”");
    let advice = texts::for_page("column D/C marks debits: name it with --column \"sign=D/C\"\nline 3: no date");
    assert_eq!(advice, "column D/C marks debits: name it under “Columns”, as “Sign”\nline 3: no date");
    let advice = texts::for_fixed_columns("column Lineitem sku is missing: this line must name it");
    assert_eq!(advice, "column Lineitem sku is missing: export the file again with all its columns");
}

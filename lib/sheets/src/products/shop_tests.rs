//! Tests the exports of WooCommerce and Square, and the columns about buying.

use super::tests::{assert_told, listed, settings, sheet};
use super::*;

const WOO: &str = "ID,Type,SKU,Name,Published,Tax status,Tax class,Stock,Regular price,Categories,Parent,Attribute 1 name,Attribute 1 value(s)\n";

fn buying(file: &str) -> BTreeMap<String, BuyingTerms> {
    let (sheet, terms) = read_with_buying(Opened::read(file.into()).unwrap(), &settings()).unwrap();
    assert_eq!(sheet.faults, []);
    terms
}

#[test]
fn variations_of_woocommerce_are_variants_of_their_parent() {
    for (sku, parent, class) in [("WV", "WV", "parent"), ("WV", "id:1", ""), ("", "id:1", "parent")] {
        let rows = format!(
            "1,variable,{sku},Woo top,1,taxable,reduced-rate,,,,,Size,\"S, M, L\"\n\
             2,variation,WV-S,Woo top - S,1,taxable,{class},3,20,,{parent},Size,S\n\
             3,variation,WV-M,Woo top - M,1,taxable,{class},,22,,{parent},Size,M\n\
             4,variation,WV-L,Woo top - L,0,taxable,{class},,22,,{parent},Size,L\n"
        );
        let file = sheet(format!("{WOO}{rows}"), &settings());
        assert_eq!(
            listed(&file),
            ["Woo top|WV-S|Size=S|2000|leeds=3", "Woo top|WV-M|Size=M|2200|"],
            "{:?}",
            file.faults
        );
        assert_eq!((file.products[0].tax_class.as_deref(), &file.products[0].category), (Some("reduced-rate"), &None));
        assert_told(&file.warnings, &["line 5, Published: the variation is switched off"]);
    }
}

#[test]
fn simple_products_of_woocommerce_keep_their_status_tax_and_deepest_category() {
    let rows = "1,simple,WD-1,Lamp,-1,taxable,,,40,\"Home, Home > Lamps\",,Colour,\"Red, Blue\"\n\
                2,\"simple, virtual\",WD-2,Book,1,none,,,10,Books,,,\n3,grouped,SET,Set,1,taxable,,,,,,,\n";
    let file = sheet(format!("{WOO}{rows}"), &settings());
    assert_eq!(listed(&file), ["Lamp|WD-1||4000|", "Book|WD-2||1000|"]);
    let (lamp, book) = (&file.products[0], &file.products[1]);
    assert_eq!(
        (lamp.status, lamp.category.as_ref().unwrap().join("/")),
        (Some(Status::Draft), "Home/Lamps".to_owned())
    );
    assert_eq!((book.status, book.variants[0].tax_ppm), (Some(Status::Active), Some(0)));
}

#[test]
fn the_library_of_square_gives_variants_costs_tax_and_suppliers() {
    let text = "Token,Item Name,Variation Name,SKU,Categories,Price,Archived,Default Unit Cost,Default Vendor Name,Default Vendor Code,\
                Current Quantity York Road,Stock Alert Count York Road,Tax - VAT (20%)\n\
                A1,Beans,250 g,SQ-250,Coffee,8.00,N,3.00,Roast Co,R-1,10,4,N\nA2,Beans,1 kg,SQ-1000,Coffee,26.00,N,11.00,,,4,,N\n\
                A3,Old mug,Regular,SQ-OLD,Gifts,variable,Y,2.00,,,0,,Y\n";
    let file = sheet(text, &settings());
    let expected =
        ["Beans|SQ-250|Variant=250 g|800|york=10", "Beans|SQ-1000|Variant=1 kg|2600|york=4", "Old mug|SQ-OLD|||york=0"];
    assert_eq!(listed(&file), expected);
    let (beans, mug) = (&file.products[0].variants[0], &file.products[1]);
    assert_eq!((beans.cost, beans.tax_ppm), (Some(Decimal::from(3)), Some(0)));
    assert_eq!((mug.status, mug.variants[0].tax_ppm), (Some(Status::Ended), Some(200_000)));
    let terms = &buying(text)["SQ-250"];
    assert_eq!((terms.supplier.as_deref(), terms.supplier_sku.as_deref()), (Some("Roast Co"), Some("R-1")));
    assert_eq!(terms.minimum_stock, BTreeMap::from([("york".to_owned(), 4)]));
}

#[test]
fn the_supplier_of_a_merged_cell_sells_all_variants() {
    let terms = buying(
        "Name,Size,SKU,Supplier,Supplier SKU,Pack size,MOQ,Lead time,Min stock,Leeds,York Road\n\
         Tee,S,T-S,Acme,A-1,6,12,2 weeks,3,1,1\n,M,T-M,,A-2,,,,4,1,\n",
    );
    let expected = BuyingTerms {
        supplier: Some("Acme".to_owned()),
        supplier_sku: Some("A-2".to_owned()),
        pack_units: Some(6),
        minimum_order_units: Some(12),
        lead_time_days: Some(10),
        minimum_stock: BTreeMap::from([("leeds".to_owned(), 4)]),
    };
    assert_eq!((&terms["T-M"], terms["T-S"].minimum_stock.len()), (&expected, 2));
}

#[test]
fn a_column_that_changes_the_prices_is_asked_about_until_the_user_answers() {
    let text = "SKU,Name,Price,Discount\nA,Mug,9.00,10%\n";
    assert_told(&sheet(text, &settings()).warnings, &["column Discount is not read"]);
    let answered = sheet(text, &Settings { roles: [(3, Role::Ignored)].into(), ..settings() });
    assert!(answered.warnings.iter().all(|warning| !warning.message.contains("Discount")));
}

#[test]
fn option_values_that_differ_only_in_case_are_one() {
    let file = sheet("SKU,Name,Colour,Size\nA,Tee,Red,S\nB,Tee,red,M\n", &settings());
    assert_eq!(listed(&file), ["Tee|A|Colour=Red,Size=S||", "Tee|B|Colour=Red,Size=M||"]);
}

#[test]
fn plain_csv_of_excel_keeps_its_letters() {
    assert_eq!(listed(&sheet(b"SKU,Name,Price\nAS-1,Cr\xe8me mug,\xa35.00\n", &settings())), ["Crème mug|AS-1||500|"]);
}

#[test]
fn prices_and_taxes_of_other_programs_are_read_or_asked_about() {
    let xero = "*ItemCode,ItemName,PurchasesUnitPrice,PurchasesTaxRate,SalesUnitPrice,SalesTaxRate\n\
                MAP,Map,4.00,No VAT,10.00,Zero Rated Income\n";
    let prestashop = "Product ID;Name *;Price tax excluded;Reference #;Unit price\n1;Map;10;MAP;\n";
    let [xero, prestashop] = [xero, prestashop].map(|file| sheet(file, &settings()));
    for file in [&xero, &prestashop] {
        assert_eq!((listed(file), file.prices_include_tax), (vec!["Map|MAP||1000|".to_owned()], Some(false)));
        assert!(!file.warnings.iter().any(|warning| stockmesh_tables::Qualifier::is_asked_in(&warning.message)));
    }
    let map = &xero.products[0];
    assert_eq!((map.tax_class.as_deref(), map.variants[0].cost), (Some("zero rated income"), Some(4.into())));

    let rates = sheet("SKU,Name,Price,Tax\nMAP,Map,12.00,0\nSEAT,Seat,60.00,5\n", &settings());
    assert_eq!(Vec::from_iter(rates.products.iter().map(|one| one.variants[0].tax_ppm)), [Some(0), Some(50_000)]);
    let unknown = sheet("SKU,Name,Unit price,Web price,Tax rules ID\nMAP,Map,,12.00,0\n", &settings());
    let asked =
        ["Web price is not read, and may hold the prices", "Tax rules ID is not read, and may hold the tax rates"];
    assert_told(&unknown.warnings, &asked);
}

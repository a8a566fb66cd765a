//! Tests the reader on files as retailers and shops save them.

use super::*;

const SHOPIFY: &str = include_str!("../../samples/shopify.csv");

pub(super) fn settings() -> Settings {
    let site = |id: &str, name: &str| Site { id: id.to_owned(), name: name.to_owned() };
    Settings {
        currency: Currency::new("GBP").unwrap(),
        sites: vec![site("leeds", "Leeds"), site("york", "York Road")],
        stock_site: Some("leeds".to_owned()),
        roles: BTreeMap::new(),
        keep_other_columns: false,
        make_skus: false,
    }
}

pub(super) fn sheet(file: impl AsRef<[u8]>, settings: &Settings) -> ProductSheet {
    read(Opened::read(file.as_ref().to_vec()).unwrap(), settings).unwrap()
}

/// Each variant as `name|SKU|options|price|stock`.
pub(super) fn listed(sheet: &ProductSheet) -> Vec<String> {
    let mut lines = Vec::new();
    for product in &sheet.products {
        for Variant { sku, options, price_minor, stock, .. } in &product.variants {
            let name = product.name.as_deref().unwrap_or_default();
            let options: Vec<String> = options.iter().map(|(name, value)| format!("{name}={value}")).collect();
            let price = price_minor.map(|minor| minor.to_string()).unwrap_or_default();
            let stock: Vec<String> = stock.iter().map(|(site, units)| format!("{site}={units}")).collect();
            lines.push(format!("{name}|{sku}|{}|{price}|{}", options.join(","), stock.join(",")));
        }
    }
    lines
}

#[track_caller]
pub(super) fn assert_told(problems: &[Fault], expected: &[&str]) {
    let told = Faults(problems.to_vec()).to_string();
    assert!(expected.iter().all(|part| told.contains(*part)), "{told}");
}

#[test]
fn merged_cells_count_for_the_rows_below_but_stock_does_not() {
    let file =
        sheet(include_bytes!("../../samples/merged-cells.csv"), &Settings { keep_other_columns: true, ..settings() });
    let expected = [
        "Hoodie|H100-Navy-S|Colour=Navy,Size=S|3900|leeds=4,york=2",
        "Hoodie|H100-Navy-M|Colour=Navy,Size=M|3900|leeds=0",
        "Hoodie|H100-Grey-S|Colour=Grey,Size=S|3900|york=1",
        "Mug, 350 ml|M7||895|leeds=1200",
    ];
    assert_eq!(listed(&file), expected);
    assert_eq!((file.faults.len(), file.prices_include_tax), (0, Some(true)));
    let hoodie = &file.products[0];
    assert_eq!(hoodie.category.as_ref().unwrap().join("/"), "Clothing/Tops");
    assert_eq!(hoodie.attributes["Fabric"], "Cotton");
    assert_eq!(hoodie.variants[1].barcodes.as_ref().unwrap()[0].code, "036000291452");
    assert_eq!(hoodie.variants[2].cost, Some(Decimal::new(145, 1)));
    assert_told(
        &file.warnings,
        &["line 8: the row looks like a total", "line 5, EAN: the barcode lost", "line 4: the variant has no weight"],
    );
}

#[test]
fn a_column_for_each_size_gives_a_variant_for_each_filled_cell() {
    let file = sheet(include_bytes!("../../samples/size-columns.csv"), &settings());
    let expected = [
        "Shirt|Shirt-Blau-S|Colour=Blau,Size=S|2990|leeds=3",
        "Shirt|Shirt-Blau-M|Colour=Blau,Size=M|2990|leeds=0",
        "Shirt|Shirt-Rot-M|Colour=Rot,Size=M|3190|leeds=2",
        "Shirt|Shirt-Rot-L|Colour=Rot,Size=L|3190|leeds=5",
        "Tasche|Tasche||4900|leeds=4",
    ];
    assert_eq!(listed(&file), expected);
    assert_eq!((file.faults.len(), file.products[0].variants[3].weight_grams), (0, Some(250)));
    let coded = sheet("Code,Name,Colour,8,10\nD1-RED,Dress,Red,1,\nD1,Dress,Blue,,2\n", &settings());
    assert_eq!(
        listed(&coded),
        ["Dress|D1-RED-8|Colour=Red,Size=8||leeds=1", "Dress|D1-Blue-10|Colour=Blue,Size=10||leeds=2"]
    );
}

#[test]
fn both_versions_of_shopifys_export_give_the_same_products() {
    let mut file = sheet(SHOPIFY, &settings());
    let expected = [
        "Linen Shirt|SH-S|Size=S,Colour=White|4900|leeds=5",
        "Linen Shirt|SH-M|Size=M,Colour=White|4900|",
        "Fern soap|SOAP-1||450|leeds=0",
    ];
    assert_eq!(listed(&file), expected);
    assert_told(&file.warnings, &["a gift card has no stock", "a quantity is below 0"]);
    let heading = "URL handle,Title,Description,Vendor,Product category,Type,Option1 name,Option1 value,Option2 name,Option2 value,SKU,\
                   Weight value (grams),Inventory quantity,Price,Compare-at price,Barcode,Product image URL,Gift card,Weight unit for display,\
                   Cost per item,Status";
    let newer = sheet(format!("{heading}\n{}", SHOPIFY.split_once('\n').unwrap().1), &settings());
    assert_eq!(newer.products, file.products);
    file.weigh(|_| true, 500);
    let (shirt, soap) = (&file.products[0], &file.products[1]);
    assert_eq!(shirt.description.as_deref(), Some("Light & cool, washed\n• 30°"));
    assert_eq!((shirt.brand.as_deref(), shirt.pictures.len()), (Some("Acme"), 2));
    assert_eq!((shirt.variants[0].compare_at_minor, shirt.variants[1].cost), (Some(5900), None));
    assert_eq!((shirt.variants[0].weight_grams, soap.variants[0].weight_grams), (Some(227), Some(500)));
    assert_eq!((soap.status, soap.category.clone()), (Some(Status::Ended), Some(vec!["Bath".to_owned()])));
}

#[test]
fn rows_are_one_product_by_style_parent_or_name_and_options() {
    for (text, variants) in [
        ("SKU,Name,Size\nA,Hoodie,S\nC,Cap,\nB,hoodie,M\n", vec![2, 1]),
        ("SKU,Name\nA,Hoodie\nB,Hoodie\n", vec![1, 1]),
        ("SKU,Name,Style\nA,Lamp,Modern\nB,Rug,Modern\n", vec![1, 1]),
        ("SKU,Name,Brand,Size\nA,Tee,Acme,S\nB,Tee,Apex,S\n", vec![1, 1]),
        ("SKU,Parent,Name,Size\nH,,Hoodie,\nA,H,Hoodie - S,S\nB,H,Hoodie - M,M\n", vec![2]),
        ("SKU,Name,Store,Qty\nA,Mug,Leeds,1\nA,Mug,york road,2\n", vec![1]),
    ] {
        let file = sheet(text, &settings());
        let counts: Vec<usize> = file.products.iter().map(|product| product.variants.len()).collect();
        assert_eq!((counts, file.faults), (variants, Vec::new()), "{text}");
    }
}

#[test]
fn what_the_file_does_not_say_has_no_value() {
    let file = sheet("SKU,Price,Brand,Barcode,Qty\nA,0,,,\n", &settings());
    let variant = Variant { line: 2, sku: "A".to_owned(), price_minor: Some(0), ..Variant::default() };
    assert_eq!(file.products, [Product { line: 2, variants: vec![variant], ..Product::default() }]);
}

#[test]
fn bad_rows_are_named_with_their_columns_and_left_out() {
    for (rows, expected) in [
        ("A,Tee,S,TBC,,", "line 2, Price: \"TBC\" is not a number"),
        ("A,Tee,S,€5,,", "is not an amount in GBP"),
        ("A,Tee,S,-5,,", "line 2, Price: it is below 0"),
        ("A,Tee,S,5,5.01E+12,", "line 2, EAN: \"5.01E+12\" is not a code any more"),
        (",Tee,S,5,,", "line 2, SKU: it is empty"),
        ("A,Tee,S,5,,1\nA,Cap,M,5,,1", "line 2, SKU: the same SKU, A, stands in line 3"),
        ("A,Tee,S,5,,\nB,Tee,s,5,,", "line 3: the same product with the same options stands in line 2"),
        ("A,Tee,S,5,,\nB,,M,5,,x", "line 2: its product has a bad row in line 3"),
        ("A,Tee, long,S,5,,1\nB,,M,5,,", "line 3: it names no product"),
    ] {
        let file = sheet(format!("SKU,Name,Size,Price,EAN,Qty\n{rows}\nZ,Mug,,9,,\n"), &settings());
        assert_told(&file.faults, &[expected]);
        assert_eq!(listed(&file), ["Mug|Z||900|"], "{rows}");
    }
}

#[test]
fn shared_skus_are_replaced_on_request_and_shared_barcodes_left_out() {
    let text = "SKU,Name,Size,EAN\nTEE,Tee,S,96385074\nTEE,Tee,M,96385074\n";
    let file = sheet(text, &Settings { make_skus: true, ..settings() });
    assert_eq!(listed(&file), ["Tee|TEE-S|Size=S||", "Tee|TEE-M|Size=M||"]);
    assert!(file.products[0].variants.iter().all(|variant| variant.barcodes.is_none()));
}

#[test]
fn the_user_maps_columns_that_are_not_recognised() {
    let text = "Lager 2026\nVare,Pris,Antal\nKrus,12.50,3\n";
    let unknown = sheet(text, &settings());
    assert_told(&unknown.faults, &["no column holds the SKU"]);
    let price = Column { heading: "Pris".to_owned(), role: Role::Ignored, samples: vec!["12.50".to_owned()] };
    assert_eq!(unknown.columns[1], price);
    let roles = [Role::Field("description"), Role::Field("price"), Role::Stock("york".to_owned())];
    assert!(roles.iter().all(|role| Role::all(&settings().sites).iter().any(|(offered, _)| offered == role)));
    let mapped = sheet(text, &Settings { roles: roles.into_iter().enumerate().collect(), ..settings() });
    assert_eq!(listed(&mapped), ["Krus|Krus||1250|york=3"]);
}

#[test]
fn a_product_may_have_thousands_of_rows() {
    let rows: Vec<String> = (0..5_000).map(|size| format!("Screw,{size},1")).collect();
    let file = sheet(format!("Name,Size,Qty\n{}\n", rows.join("\n")), &settings());
    assert_eq!((file.products[0].variants.len(), file.faults.len()), (5_000, 0));
}

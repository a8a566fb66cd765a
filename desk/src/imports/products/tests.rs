//! Tests that a sheet changes only what it says.

use stockmesh_desk_core::items::{Product, edit};
use stockmesh_proto::desk::v1::{Price, PriceStep};
use stockmesh_sheets::products as sheet;
use stockmesh_tables::Opened;
use stockmesh_types::Currency;

use super::edits::{StoredProduct, edits, price};

const HOODIE: &str =
    "Product name,Brand,Size,SKU,Barcode,Weight (g)\nHoodie,North,S,H-S,5012345670010,450\nHoodie,North,M,H-M,,\n";

fn read(text: &str) -> sheet::Product {
    let settings = sheet::Settings {
        currency: Currency::new("GBP").unwrap(),
        sites: Vec::new(),
        stock_site: None,
        roles: Default::default(),
        keep_other_columns: false,
        make_skus: false,
    };
    let mut sheet = sheet::read(Opened::read(text.into()).unwrap(), &settings).unwrap();
    assert_eq!(sheet.products.len(), 1, "{:?}", sheet.faults);
    sheet.products.remove(0)
}

fn imported(before: &Product, text: &str) -> Product {
    let variants = before.variants.iter().map(|variant| (variant.item.clone(), variant.clone())).collect();
    edit(before, &edits(&read(text), &StoredProduct { product: before.clone(), variants }, 500, &Default::default()))
        .unwrap()
}

#[test]
fn new_variants_are_published_with_a_weight_that_is_a_guess_until_they_are_weighed() {
    let hoodie = imported(&Product::default(), HOODIE);
    let medium = hoodie.variant("H-M").unwrap();
    assert_eq!((hoodie.name_of(medium).as_str(), medium.values.get("weight_grams")), ("Hoodie, M", "500"));
    assert!(medium.is_published());
    assert_eq!(imported(&hoodie, HOODIE), hoodie);
    let is_guessed = |product: &Product, sku: &str| product.variant(sku).unwrap().values.has("weight_guessed");
    let weighed = imported(&hoodie, "SKU,Name,Weight (g)\nH-M,\"Hoodie, M\",480\n");
    assert_eq!(
        [is_guessed(&hoodie, "H-S"), is_guessed(&hoodie, "H-M"), is_guessed(&weighed, "H-M")],
        [false, true, false]
    );
}

#[test]
fn a_flat_list_changes_its_own_columns_and_renames_no_product() {
    let hoodie = imported(&Product::default(), HOODIE);
    let after = imported(&hoodie, "SKU,Name,Weight (g),Status\nH-S,\"Hoodie, S\",460,draft\n");
    let small = after.variant("H-S").unwrap();
    assert_eq!((small.values.get("weight_grams"), small.values.get("barcodes")), ("460", "5012345670010"));
    assert!(small.is_published());
    assert_eq!((&after.values, after.variant("H-M")), (&hoodie.values, hoodie.variant("H-M")));
}

#[test]
fn a_new_price_keeps_quantity_breaks_and_an_equal_one_is_no_change() {
    let step = |from_quantity, each_minor| PriceStep { from_quantity, each_minor };
    let blank = Price { currency_code: "GBP".into(), taxes_inside: true, ..Price::default() };
    let listed = Price { from_date: "2026-01-01".into(), steps: vec![step(1, 995), step(10, 850)], ..blank.clone() };
    let of = |minor| {
        let variant = sheet::Variant { price_minor: Some(minor), ..sheet::Variant::default() };
        price(&variant, Some(listed.clone()), &blank).map(|price| price.steps)
    };
    assert_eq!((of(995), of(1_050)), (None, Some(vec![step(1, 1_050), step(10, 850)])));
}

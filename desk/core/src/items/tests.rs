//! Tests of the rules of one product.

use stockmesh_office_proto::v1::{CategoryAttribute, FieldEdit};
use stockmesh_proto::common::v1::{ItemAttributes, KitComponent, Pack, ScanCode};
use stockmesh_proto::coordinator::v1::Item;
use stockmesh_types::{Reason, Reject};

use super::*;

/// Applies and checks edits, each as SKU, field and value.
fn edited(before: &Product, edits: &[[&str; 3]]) -> Result<Product, Reject> {
    let one = |edit: &[&str; 3]| FieldEdit { item: edit[0].into(), field: edit[1].into(), value: edit[2].into() };
    let after = edit(before, &edits.iter().map(one).collect::<Vec<_>>())?;
    check(before, &after, &[]).map(|()| after)
}

fn shirt() -> Product {
    let edits = [
        ["", "name", "Shirt"],
        ["", "options", "Colour"],
        ["BLACK", "option.Colour", "Black"],
        ["BLACK", "barcodes", "036000291452"],
        ["WHITE", "option.Colour", "White"],
        ["", "weight_grams", "200"],
        ["", "status", "active"],
    ];
    edited(&Product::default(), &edits).unwrap()
}

#[test]
fn a_new_option_keeps_the_old_variants_and_no_two_may_become_alike() {
    let sizes = [
        ["", "options", "Colour\nSize"],
        ["", "option.Size", "M"],
        ["BLACK-L", "option.Colour", "Black"],
        ["BLACK-L", "option.Size", "L"],
        ["WHITE-L", "option.Colour", "White"],
        ["WHITE-L", "option.Size", "L"],
    ];
    let sized = edited(&shirt(), &sizes).unwrap();
    let variants: Vec<_> = sized.variants.iter().map(|one| (one.item.as_str(), one.is_published())).collect();
    assert_eq!(variants, [("BLACK", true), ("WHITE", true), ("BLACK-L", false), ("WHITE-L", false)]);
    assert_eq!(sized.variants[0].values.get("barcodes"), "036000291452");
    assert_eq!(sized.name_of(&sized.variants[0]), "Shirt, Black, M");

    let second = [["X", "option.Colour", "black"], ["X", "option.Size", "M"]];
    assert_eq!(edited(&sized, &second).unwrap_err().reason, Reason::DuplicateLine);
    assert_eq!(edited(&sized, &[["", "options", "Colour"]]).unwrap_err().reason, Reason::DuplicateLine);
    let without = [["BLACK-L", "status", "removed"], ["WHITE-L", "status", "removed"], ["", "options", "Colour"]];
    assert_eq!(edited(&sized, &without).unwrap(), shirt());
}

#[test]
fn invalid_edits_name_their_field() {
    for (edit, reason, path) in [
        (["WHITE", "barcodes", "036000291453"], Reason::InvalidScanCode, "variants[WHITE].barcodes"),
        (["WHITE", "barcodes", "810354020810\n0810354020810"], Reason::DuplicateLine, "variants[WHITE].barcodes"),
        (["WHITE", "pack_barcodes.case", "810354020810"], Reason::UnknownPack, "variants[WHITE].packs"),
        (["WHITE", "status", "draft"], Reason::ItemInUse, "variants[WHITE].status"),
        (["WHITE", "status", "removed"], Reason::ItemInUse, "variants[WHITE].status"),
        (["WHITE", "parts", "BLACK=2"], Reason::ItemInUse, "variants[WHITE].parts"),
        (["WHITE", "weight_grams", ""], Reason::MissingField, "variants[WHITE].weight_grams"),
        (["WHITE", "option.Size", "M"], Reason::InvalidValue, "variants[WHITE].option.Size"),
        (["", "options", "Colour\nSize"], Reason::MissingField, "variants[BLACK].option.Size"),
        (["", "customs_code", "61"], Reason::InvalidValue, "customs_code"),
        (["", "name", " "], Reason::MissingField, "name"),
        (["", "colour", "red"], Reason::UnknownField, "field"),
    ] {
        let reject = edited(&shirt(), &[edit]).unwrap_err();
        assert_eq!((reject.reason, reject.field.as_str()), (reason, path), "{edit:?}");
    }
    assert!(edited(&shirt(), &[["WHITE", "barcodes", "810354020810"]]).is_ok(), "a check digit of 0");
}

#[test]
fn a_category_asks_only_published_products_for_its_attributes() {
    let asked = [CategoryAttribute { name: "Fabric".into(), required: true, choices: vec!["Cotton".into()] }];
    let verdict = |before: &Product, edits: &[[&str; 3]]| {
        check(before, &edited(before, edits).unwrap(), &asked).map_err(|reject| reject.reason)
    };
    let category = ["", "category", "shirts"];
    assert_eq!(verdict(&Product::default(), &[category, ["NEW", "status", "draft"]]), Ok(()));
    assert_eq!(verdict(&shirt(), &[category]), Err(Reason::MissingField));
    assert_eq!(verdict(&shirt(), &[category, ["", "attribute.Fabric", "Tin"]]), Err(Reason::InvalidValue));
    assert_eq!(verdict(&shirt(), &[category, ["", "attribute.Fabric", "Cotton"]]), Ok(()));
}

#[test]
fn an_item_becomes_a_product_without_losing_anything() {
    let scan = |code: &str, pack: &str| ScanCode { code: code.into(), pack: pack.into() };
    let attributes = ItemAttributes {
        packs: vec![Pack { name: "case".into(), base_units: 12 }],
        scan_codes: vec![scan("A=1,2", ""), scan("036000291452", ""), scan("810354020810", "case")],
        track_lots: true,
        track_serials: true,
        shelf_life_days: 30,
        weighed: true,
        minimum_age_years: 18,
        kit_components: vec![KitComponent { item: "PART".into(), units_per_kit: 2 }],
        abc_class: "A".into(),
        substitutes: vec!["ONE".into(), "TWO".into()],
        volume_cm3: 500,
        hazardous: true,
        tax_class: "books".into(),
        category: String::new(),
    };
    let item = Item { item: "KIT".into(), weight_grams: 7, attributes: Some(attributes), ..Item::default() };
    let mut product = Product::default();
    product.merge(&item);
    assert_eq!(product.item_of(&product.variants[0]), item);
    assert!(edited(&product, &[["", "brand", "Acme"]]).is_ok(), "its missing name is an old problem");
}

#[test]
fn an_outside_name_stays_with_its_variant_until_the_product_is_renamed() {
    let mut product = shirt();
    let item = Item { description: "Night shirt".into(), ..product.item_of(&product.variants[0]) };
    product.merge(&item);
    assert_eq!((product.name(), product.name_of(&product.variants[0]).as_str()), ("Shirt", "Night shirt"));
    let renamed = edited(&product, &[["", "name", "Top"]]).unwrap();
    assert_eq!(renamed.name_of(&renamed.variants[0]), "Top, Black");
}

#[test]
fn owners_approve_their_fields_of_published_items() {
    use Owner::{Finance, Logistics, Merchandising};
    let awaited = |edits: &[[&str; 3]], is_governed: bool, own: Owner| {
        let found = differences(&shirt(), &[], &edited(&shirt(), edits).unwrap());
        Vec::from_iter(awaited_owners(&found, is_governed, &[own]))
    };
    let mixed = [["", "weight_grams", "210"], ["", "tax_class", "clothes"]];
    assert_eq!(awaited(&mixed, true, Logistics), [Logistics, Finance]);
    assert_eq!(awaited(&mixed, false, Logistics), [Finance]);
    assert!(awaited(&mixed, false, Merchandising).is_empty());
    let [colour, weight] = [["RED", "option.Colour", "Red"], ["RED", "weight_grams", "200"]];
    assert!(awaited(&[colour, weight, ["", "pictures", "abc"]], true, Finance).is_empty());
    assert_eq!(awaited(&[colour, weight, ["RED", "status", "active"]], true, Merchandising), [Merchandising]);
}

#[test]
fn near_duplicates_share_a_key_and_pictures_are_known_by_content() {
    assert_eq!(name_key("Stoneware mug, 350 ml"), name_key("MUGS stoneware (350 ml)"));
    assert_ne!(name_key("Stoneware mug, 350 ml"), name_key("Stoneware mug, 250 ml"));
    assert_eq!(picture_type(b"\x89PNG\r\n\x1a\n...."), Some("image/png"));
    assert_eq!(picture_type(b"<svg xmlns='http://www.w3.org/2000/svg'/>"), None);
}

#[test]
fn a_colour_keeps_one_spelling_and_variants_are_shown_in_size_order() {
    let edits = [
        ["", "options", "Colour\nSize"],
        ["", "option.Size", "L"],
        ["SMALL", "option.Colour", "black"],
        ["SMALL", "option.Size", "S"],
    ];
    let product = edited(&shirt(), &edits).unwrap().in_size_order();
    let names: Vec<String> = product.variants.iter().map(|variant| product.name_of(variant)).collect();
    assert_eq!(names, ["Shirt, Black, S", "Shirt, Black, L", "Shirt, White, L"]);
    let capitals = edited(&shirt(), &[["WHITE", "option.Colour", "WHITE"]]).unwrap();
    assert_eq!(capitals.variants[1].option("Colour"), "WHITE");
}

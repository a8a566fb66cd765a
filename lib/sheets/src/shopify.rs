//! Reads Shopify's product export, one row per variant. Only a product's first row has the title. Additional pictures have their own rows.
//!
//! Shopify does not ask for SKUs, so many variants have none, or share one with the other sizes of their product.

use std::collections::BTreeMap;

use stockmesh_tables::typed::Measure;
use stockmesh_tables::{Choices, Faults, Field, Matched, Opened, Row, Schema};
use stockmesh_types::ItemId;
use stockmesh_types::gtin::lookup_code;

use crate::items::{ItemRow, MAX_DESCRIPTION, rounded, scan_codes};
use crate::{Options, Sheet};

/// Properties that tell the variants of a product apart.
const OPTIONS: [&str; 3] = ["option1_value", "option2_value", "option3_value"];
/// Option of a product without variants.
pub(crate) const NO_OPTION: &str = "Default Title";
/// Longest item number.
const MAX_SKU: usize = 64;

/// Columns of an export, under their names in both of its versions.
const FIELDS: &[Field] = &[
    Field::text("handle", "URL handle").required(),
    Field::text("title", "").required(),
    Field::text("item", "Variant SKU|SKU").required(),
    Field::number("price", "Variant Price").required(),
    Field::number("weight_grams", "Variant Grams|Weight value (grams)"),
    Field::text("barcode", "Variant Barcode|Variant Barcodes|Barcodes"),
    Field::text(OPTIONS[0], ""),
    Field::text(OPTIONS[1], ""),
    Field::text(OPTIONS[2], ""),
    Field::text("gift_card", ""),
];

/// Values that appear only in a product's first row.
#[derive(Default)]
struct Product {
    title: String,
    is_gift_card: bool,
}

/// A variant, as orders name it.
pub(crate) struct Variant {
    pub item: String,
    description: String,
}

/// Whether a file is a product export.
pub(crate) fn fits(opened: &Opened) -> bool {
    Schema::new(FIELDS, &Choices::default()).is_ok_and(|schema| schema.fits(opened))
}

/// Finds the columns, except those of the `ignored` fields.
pub(crate) fn columns(opened: Opened, options: &Options, ignored: &[&str]) -> Result<Matched, Faults> {
    Schema::new(FIELDS, &options.choices)?.ignoring(ignored).noting_qualifiers().read(opened)
}

/// Counts the rows that have each of the codes that `read` finds.
fn counted(matched: &Matched, read: impl Fn(&Row<'_>) -> Vec<String>) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for code in matched.table.each(read).filter_map(|(_, codes)| codes.ok()).flatten() {
        *counts.entry(code).or_default() += 1;
    }
    counts
}

/// A SKU of the handle and the options, which stays the same from one export to the next: `linen-shirt-S-White`.
pub(crate) fn made_sku(handle: &str, options: &[&str]) -> String {
    let name = [&[handle][..], options].concat().join(" ");
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut sku = words.collect::<Vec<_>>().join("-");
    // Blanks and dashes between words never tell variants apart. Other characters may, as in `1.5` and `1/5`.
    let is_whole = name.chars().all(|letter| letter.is_ascii_alphanumeric() || matches!(letter, ' ' | '-'));
    if is_whole && (1..=MAX_SKU).contains(&sku.len()) {
        return sku;
    }
    // FNV-1a.
    let hash = name.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    let ending = format!("-{hash:08x}");
    sku.truncate(MAX_SKU - ending.len());
    format!("{}{ending}", sku.trim_end_matches('-')).trim_start_matches('-').to_owned()
}

/// Reads the variants. Rows that hold only a picture are passed over, and so are gift cards, which are not stock.
pub(crate) fn variants<T>(
    matched: Matched,
    options: &Options,
    mut read: impl FnMut(&Row<'_>, Variant) -> T,
) -> Sheet<T> {
    let skus = counted(&matched, |row| row.code("item").iter().map(|sku| options.cleaned(sku)).collect());
    let option = if options.has_settings { "make_skus = true in the settings" } else { "--make-skus" };
    let way_out = format!("give each variant its own in the shop, or have SKUs made with {option}");
    let (mut products, mut made, mut gift_cards) = (BTreeMap::<String, Product>::new(), 0, 0);
    let mut sheet = Sheet::read(matched, |row| {
        let handle = row.text("handle");
        let product = products.entry(handle.clone()).or_default();
        if row.has("title") {
            product.title = row.text("title");
        }
        product.is_gift_card = row.yes("gift_card").unwrap_or(product.is_gift_card);
        let is_variant = row.has("price") || row.has("item");
        gift_cards += usize::from(is_variant && product.is_gift_card);
        if !is_variant || product.is_gift_card {
            return (String::new(), None);
        }
        let values = OPTIONS.map(|column| row.text(column));
        let values: Vec<&str> =
            values.iter().map(String::as_str).filter(|value| !["", NO_OPTION].contains(value)).collect();
        let title = if product.title.is_empty() { &handle } else { &product.title };
        let description = if values.is_empty() { title.clone() } else { format!("{title} - {}", values.join(" / ")) };
        let is_own = |sku: &String| skus.get(sku) == Some(&1) && ItemId::check(sku).is_ok();
        let item = if options.make_skus {
            row.code("item").map(|sku| options.cleaned(&sku)).filter(is_own).unwrap_or_else(|| {
                made += 1;
                made_sku(&handle, &values)
            })
        } else if row.has("item") {
            options.item(row)
        } else {
            row.wrong("item", format!("{description} has none: {way_out}"));
            String::new()
        };
        (item.clone(), Some(read(row, Variant { item, description })))
    });
    let way_out = if options.make_skus { String::new() } else { format!(": {way_out}") };
    sheet.refuse_doubled_with(&way_out);
    if made > 0 {
        sheet.warn(format!(
            "variants without a usable SKU of their own: {made}. They get one of their handle and options"
        ));
    }
    if gift_cards > 0 {
        sheet.warn(format!("gift cards, which are no items and are passed over: {gift_cards}"));
    }
    sheet
}

/// Weight of a variant. Shopify exports a weight entered in pounds with fractions of a gram.
pub(crate) fn grams(row: &Row<'_>) -> Option<i64> {
    // Three digits behind a mark may be thousands, and a fraction would not end in 0.
    let is_fraction = |digits: &str| {
        (digits.len() != 3 || !digits.ends_with('0')) && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    if row.text("weight_grams").rsplit_once(['.', ',']).is_some_and(|(_, digits)| is_fraction(digits)) {
        return row.exact("weight_grams").map(rounded);
    }
    row.measure("weight_grams", Measure::Mass, 1)
}

/// Reads the variants as items.
pub(crate) fn items(opened: Opened, options: &Options) -> Result<Sheet<ItemRow>, Faults> {
    let matched = columns(opened, options, &[])?;
    let barcodes = |row: &Row<'_>| scan_codes(row, "barcode").unwrap_or_default();
    let counts = counted(&matched, |row| barcodes(row).iter().map(|one| lookup_code(&one.code)).collect());
    let mut shared = 0;
    let mut sheet = variants(matched, options, |row, Variant { item, description }| {
        let mut barcodes = barcodes(row);
        let given = barcodes.len();
        // A scan of a shared barcode would not tell which variant it is.
        barcodes.retain(|one| counts.get(&lookup_code(&one.code)) == Some(&1));
        shared += usize::from(barcodes.len() < given);
        ItemRow {
            item,
            description: Some(description.chars().take(MAX_DESCRIPTION).collect()),
            weight_grams: grams(row).or(Some(0)),
            barcodes,
            ..ItemRow::default()
        }
    });
    if shared > 0 {
        sheet.warn(format!("variants that share a barcode: {shared}. It is left out"));
    }
    Ok(sheet)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "Handle,Title,Body (HTML),Vendor,Option1 Name,Option1 Value,Option2 Value,Variant SKU,Variant Grams,Variant Price,Variant Barcode,Image Src,\
                       Gift Card,Status\n";
    const NEW: &str = "URL handle,Title,Description,Status,SKU,Barcode,Option1 name,Option1 value,Price,Weight value (grams),Product image URL,Gift card\n";

    fn sheet(text: &str, make_skus: bool) -> Sheet<ItemRow> {
        let opened = Opened::read(text.as_bytes().to_vec()).unwrap();
        assert!(fits(&opened), "{text}");
        let mut sheet = crate::items::read(opened, &Options { make_skus, ..Options::default() }).unwrap();
        sheet.weigh(|_| true, None, "--weight");
        sheet
    }

    /// Each item as `SKU | description | grams | barcode`.
    fn listed(sheet: &Sheet<ItemRow>) -> Vec<String> {
        let item = |(_, row): &(u64, ItemRow)| {
            let item = row.clone().onto(None);
            let code = item.attributes.and_then(|all| all.scan_codes.into_iter().next()).unwrap_or_default().code;
            format!("{} | {} | {} | {code}", item.item, item.description, item.weight_grams)
        };
        sheet.rows.iter().map(item).collect()
    }

    #[test]
    fn variants_of_a_shop_are_items() {
        let old = format!(
            "{OLD}shirt,Linen Shirt,\"<p>Light, washed</p>\",Acme,Size,S,White,SHIRT-S-W,250,49.00,4006381333931,https://x/1.jpg,false,active\n\
             shirt,,,,,M,White,SHIRT-M-W,0.25 kg,49.00,,,,\nshirt,,,,,,,,,,,https://x/2.jpg,,\n\
             card,Gift Card,,Acme,Value,25,,GIFT-25,0,25.00,,,true,active\n\
             card,,,,,50,,GIFT-50,0,50.00,,,,\nmug,Mug,,Acme,Title,Default Title,,MUG-1,350,9.90,,,false,draft\n"
        );
        let shirts = [
            "SHIRT-S-W | Linen Shirt - S / White | 250 | 4006381333931",
            "SHIRT-M-W | Linen Shirt - M / White | 250 | ",
            "MUG-1 | Mug | 350 | ",
        ];
        let read = sheet(&old, false);
        assert_eq!(listed(&read), shirts);
        assert_eq!(read.faults, []);
        let new = format!(
            "{NEW}vase,Blue Vase,<p>Glazed</p>,active,V-S,,Size,Small,100,500,https://x/a.jpg,FALSE\nvase,,,,V-L,,,Large,150,1500,,\nvase,,,,,,,,,,https://x/b.jpg,\n"
        );
        assert_eq!(
            listed(&sheet(&new, false)),
            ["V-S | Blue Vase - Small | 500 | ", "V-L | Blue Vase - Large | 1500 | "]
        );
    }

    #[test]
    fn weights_are_rounded_to_grams_and_zero_is_no_weight() {
        let read = |grams: &str| sheet(&format!("{OLD}mug,Mug,,,,,,MUG-1,{grams},9.90,,,,\n"), false);
        for (text, grams) in [("453.59237", 454), ("226.796", 227), ("350.0", 350), ("0.35 kg", 350)] {
            assert_eq!(listed(&read(text)), [format!("MUG-1 | Mug | {grams} | ")], "{text}");
        }
        assert!(read("0.0").faults[0].message.contains("it has no weight"));
        assert!(read("1.500").faults[0].message.contains("can mean 1500 or 1.5"));
    }

    #[test]
    fn a_description_with_as_many_commas_as_a_row_is_no_row() {
        let body = format!("<p>Glazed</p>\n<span data-sheets='[0{}]'></span>", ",0".repeat(13));
        let text = format!("{OLD}mug,Mug,\"{body}\",,,,,MUG-1,350,9.90,,,,\n");
        assert_eq!(listed(&sheet(&text, false)), ["MUG-1 | Mug | 350 | "]);
    }

    #[test]
    fn variants_without_a_sku_of_their_own_are_refused_or_get_one() {
        let text = format!(
            "{OLD}mug,Mug,,,Colour,Blue,,MUG,350,9.90,96385074,,,\nmug,,,,,Red,,MUG,350,9.90,96385074,,,\n\
             mug,,,,,Sea green,,,350,9.90,,,,\njug,Jug,,,,,,JUG-1,900,19.90,,,,\n"
        );
        let refused = sheet(&text, false);
        assert_eq!(listed(&refused), ["JUG-1 | Jug | 900 | "], "no colour may pass for the others");
        let told = Faults(refused.faults).to_string();
        assert!(
            told.contains("line 2, Variant SKU: MUG stands in line 3 as well: give each variant its own"),
            "{told}"
        );
        assert!(
            told.contains("line 4, Variant SKU: Mug - Sea green has none") && told.contains("--make-skus"),
            "{told}"
        );
        let made = [
            "mug-Blue | Mug - Blue | 350 | ",
            "mug-Red | Mug - Red | 350 | ",
            "mug-Sea-green | Mug - Sea green | 350 | ",
            "JUG-1 | Jug | 900 | ",
        ];
        assert_eq!(listed(&sheet(&text, true)), made);
    }

    #[test]
    fn made_skus_are_valid_and_tell_variants_apart() {
        let long = "x".repeat(80);
        let variants = [("tea", "1.5"), ("tea", "1/5"), ("茶", "大"), ("茶", "小"), (&long, "S"), (&long, "M")];
        let skus: std::collections::BTreeSet<String> =
            variants.iter().map(|(handle, size)| made_sku(handle, &[size])).collect();
        assert_eq!(skus.len(), variants.len());
        assert!(skus.iter().all(|sku| ItemId::check(sku).is_ok()), "{skus:?}");
    }
}

//! The sample's range of clothes, as data.
//!
//! Must not know: services.

use stockmesh_types::check_digit::gs1_check_digit;

use super::pictures::{self, Outline};

/// A product, sold in each of its colours and sizes.
pub(super) struct Style {
    pub code: &'static str,
    pub name: &'static str,
    pub brand: &'static str,
    pub category: &'static str,
    pub outline: Outline,
    /// Pence, with VAT.
    pub price: i64,
    pub grams: i64,
    /// It comes in this many of [`COLOURS`].
    pub colours: usize,
    /// Empty: one size.
    pub sizes: &'static [&'static str],
    /// Month in which it sells best.
    pub peak: i64,
}

pub(super) const COLOURS: [(&str, [u8; 3]); 5] = [
    ("Navy", [38, 56, 96]),
    ("Olive", [107, 118, 70]),
    ("Rust", [178, 88, 52]),
    ("Grey", [140, 144, 150]),
    ("Ochre", [212, 162, 58]),
];
/// Id, parent and name, parents first.
pub(super) const CATEGORIES: [(&str, &str, &str); 8] = [
    ("clothing", "", "Clothing"),
    ("tops", "clothing", "Tops"),
    ("knitwear", "clothing", "Knitwear"),
    ("trousers", "clothing", "Trousers and shorts"),
    ("dresses", "clothing", "Dresses"),
    ("coats", "clothing", "Coats"),
    (CHILDREN, "", "Children"),
    ("accessories", "", "Accessories"),
];
const CHILDREN: &str = "children";
pub(super) const OWN_BRAND: &str = "Fell & Thread";
const LETTERS: &[&str] = &["XS", "S", "M", "L", "XL"];
const WAISTS: &[&str] = &["28", "30", "32", "34", "36"];
const DRESSES: &[&str] = &["8", "10", "12", "14", "16"];
const AGES: &[&str] = &["4Y", "6Y", "8Y", "10Y"];

/// Best sellers first.
#[rustfmt::skip]
static STYLES: [Style; 15] = {
    use pictures::{BAG, COAT, DRESS, HAT, JUMPER, SCARF, SHORTS, TEE, TROUSERS};
    const fn style(
        [code, name, brand, category]: [&'static str; 4], outline: Outline, [price, grams, peak]: [i64; 3], colours: usize,
        sizes: &'static [&'static str],
    ) -> Style {
        Style { code, name, brand, category, outline, price, grams, colours, sizes, peak }
    }
    [
        style(["TEE", "Organic T-shirt", OWN_BRAND, "tops"], TEE, [1_800, 180, 6], 5, LETTERS),
        style(["HOOD", "Loopback hoodie", OWN_BRAND, "tops"], JUMPER, [5_500, 560, 10], 4, LETTERS),
        style(["KNIT", "Lambswool jumper", "Wharfe Mill", "knitwear"], JUMPER, [7_500, 420, 12], 4, LETTERS),
        style(["JEANS", "Straight jeans", "Calder Works", "trousers"], TROUSERS, [6_900, 680, 10], 2, WAISTS),
        style(["HAT", "Ribbed beanie", "Wharfe Mill", "accessories"], HAT, [2_200, 90, 12], 4, &[]),
        style(["DRESS", "Cotton midi dress", "Marram Bay", "dresses"], DRESS, [7_900, 340, 6], 3, DRESSES),
        style(["RAIN", "Rain jacket", "Calder Works", "coats"], COAT, [11_000, 520, 3], 3, LETTERS),
        style(["SHIRT", "Oxford shirt", OWN_BRAND, "tops"], JUMPER, [4_800, 290, 9], 3, LETTERS),
        style(["SCARF", "Merino scarf", "Wharfe Mill", "accessories"], SCARF, [3_500, 160, 12], 4, &[]),
        style(["CHINO", "Twill chinos", "Calder Works", "trousers"], TROUSERS, [5_900, 480, 4], 3, WAISTS),
        style(["LINEN", "Linen shirt", "Marram Bay", "tops"], TEE, [5_200, 210, 7], 3, LETTERS),
        style(["KIDS", "Children's T-shirt", OWN_BRAND, CHILDREN], TEE, [1_200, 110, 7], 4, AGES),
        style(["SHORTS", "Canvas shorts", "Marram Bay", "trousers"], SHORTS, [3_800, 310, 7], 3, WAISTS),
        style(["PARKA", "Winter parka", "Calder Works", "coats"], COAT, [18_500, 1_350, 12], 2, LETTERS),
        style(["TOTE", "Canvas tote", OWN_BRAND, "accessories"], BAG, [1_500, 200, 5], 3, &[]),
    ]
};

/// SKU, name, price in pence, and parts.
pub(super) const BUNDLES: [(&str, &str, i64, &str); 2] = [
    ("SET-WINTER", "Beanie and scarf set", 4_900, "HAT-NAVY=1\nSCARF-NAVY=1"),
    ("SET-TOTES", "Pair of canvas totes", 2_500, "TOTE-NAVY=1\nTOTE-RUST=1"),
];
/// Items for the reader's own experiments: all sites have plenty, and the sample's orders leave them alone.
const UNTOUCHED: [&str; 5] = ["TEE-NAVY-M", "TEE-NAVY-L", "HOOD-NAVY-M", "HAT-NAVY", "SCARF-NAVY"];

/// An item's opening stock.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Supply {
    Plenty,
    Usual,
    Low,
    /// The warehouses have sold out.
    OnlyInStores,
    Out,
}

pub(super) struct Item {
    pub sku: String,
    pub style: &'static Style,
    pub colour: (&'static str, [u8; 3]),
    /// Empty: one size.
    pub size: &'static str,
    pub barcode: String,
    pub supply: Supply,
    /// Relative share of sales over a year.
    pub demand: usize,
}

impl Item {
    /// Children's clothes bear no VAT in the UK.
    pub fn is_zero_rated(&self) -> bool {
        self.style.category == CHILDREN
    }

    /// Pence, without VAT.
    pub fn net(&self) -> i64 {
        if self.is_zero_rated() { self.style.price } else { (self.style.price * 5 + 3) / 6 }
    }

    /// Pence. The own brand has the better margin.
    pub fn cost(&self) -> i64 {
        self.net() * (if self.style.brand == OWN_BRAND { 36 } else { 48 }) / 100
    }
}

/// An EAN-13 with the prefix 952, which GS1 keeps for demonstrations.
fn barcode(number: usize) -> String {
    let digits = format!("9520001{number:05}");
    format!("{digits}{}", gs1_check_digit(&digits))
}

/// All items, style by style.
pub(super) fn items() -> Vec<Item> {
    let mut items = Vec::new();
    for (rank, style) in STYLES.iter().enumerate() {
        let sizes: &[&str] = if style.sizes.is_empty() { &[""] } else { style.sizes };
        for (colour_rank, colour) in COLOURS.into_iter().take(style.colours).enumerate() {
            for (place, &size) in sizes.iter().enumerate() {
                let sku = format!("{}-{}-{size}", style.code, colour.0.to_uppercase()).trim_end_matches('-').to_owned();
                let number = items.len() + 1;
                let supply = match number % 29 {
                    _ if UNTOUCHED.contains(&sku.as_str()) => Supply::Plenty,
                    8 => Supply::Out,
                    13 => Supply::Low,
                    22 => Supply::OnlyInStores,
                    _ => Supply::Usual,
                };
                // Demand falls with the style's rank, the colour's rank, and the distance from the middle size.
                let demand = 60_000 / ((rank + 2) * (colour_rank + 1) * (place.abs_diff(sizes.len() / 2) + 1));
                items.push(Item { sku, style, colour, size, barcode: barcode(number), supply, demand });
            }
        }
    }
    items
}

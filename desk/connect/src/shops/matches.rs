//! The variants of a stored shop, matched to items by SKU and then by barcode.
//!
//! Only one variant gets an item's stock, or the shop would show each unit twice. Must not know: any shop's API.

use desk_catalog::items::{self, catalog};
use kit::readers::Readers;
use kit::store::{Connection, StoreError, columns, from_row, params};
use kit::writer::Writer;
use stockmesh_service::clock::now_ms;

use super::port::ShopError;

pub const MIGRATION: &str = "
CREATE TABLE shop_variant (
    shop TEXT NOT NULL,
    variant_id TEXT NOT NULL,
    product_id TEXT NOT NULL,
    inventory_item_id TEXT NOT NULL,
    sku TEXT NOT NULL,
    barcode TEXT NOT NULL,
    title TEXT NOT NULL,
    price TEXT NOT NULL,
    tracked INTEGER NOT NULL,
    oversells INTEGER NOT NULL,
    item TEXT NOT NULL,                -- empty: unknown
    kind TEXT NOT NULL,                -- matched by 'sku' or 'barcode'; 'duplicate' of a match; 'unknown'
    seen_ms INTEGER NOT NULL,
    PRIMARY KEY (shop, variant_id)
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX shop_variant_match ON shop_variant (shop, item) WHERE kind IN ('sku', 'barcode');
CREATE INDEX shop_variant_by_product ON shop_variant (shop, product_id);
CREATE INDEX shop_variant_by_inventory ON shop_variant (shop, inventory_item_id);
";

/// `lost_ms`: when a variant lost its match, and so kept a level that nobody updates; 0: never, or it is settled.
pub const LOST_MIGRATION: &str = "
ALTER TABLE shop_variant ADD COLUMN lost_ms INTEGER NOT NULL DEFAULT 0;
CREATE INDEX shop_variant_lost ON shop_variant (shop, lost_ms) WHERE lost_ms > 0;
";

/// The kind of a variant that [`Variant::is_left_alone`].
pub const LEFT_ALONE: &str = "left_alone";
const MATCHED: &str =
    "SELECT * FROM shop_variant INDEXED BY shop_variant_match WHERE kind IN ('sku', 'barcode') AND shop = ?1";

/// A variant in a shop, with the shop's ids.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Variant {
    pub variant_id: String,
    pub product_id: String,
    pub inventory_item_id: String,
    pub sku: String,
    pub barcode: String,
    pub title: String,
    /// Decimal, in the shop's currency.
    pub price: String,
    /// The shop counts its stock.
    pub tracked: bool,
    /// The shop sells it without stock.
    pub oversells: bool,
    /// It sells other stock than the network's, so it gets no item's stock.
    pub is_left_alone: bool,
    /// Set by [`put`]; empty: none matches.
    pub item: String,
}

from_row! { |row| Variant {
    variant_id, product_id, inventory_item_id, sku, barcode, title, price, tracked, oversells, item,
    is_left_alone: row.get::<String>("kind")? == LEFT_ALONE,
} }

/// The variant that gets an item's stock.
pub fn of_item(connection: &Connection, shop: &str, item: &str) -> Result<Option<Variant>, StoreError> {
    connection.optional(&format!("{MATCHED} AND item = ?2"), params![shop, item])
}

/// The item of a variant, and the kind of the match.
pub fn find(connection: &Connection, shop: &str, variant: &Variant) -> Result<(String, &'static str), StoreError> {
    if variant.is_left_alone {
        return Ok((String::new(), LEFT_ALONE));
    }
    let sql = "SELECT 1 FROM catalog_item WHERE item = ?1 AND status != 'ended' AND lifecycle != 'draft'";
    let named = catalog::item_of_sku(connection, variant.sku.trim())?;
    let (item, kind) = if connection.exists(sql, params![named])? {
        (named, "sku")
    } else {
        match items::item_of_barcode(connection, variant.barcode.trim())? {
            Some(item) if connection.exists(sql, params![item])? => (item, "barcode"),
            _ => return Ok((String::new(), "unknown")),
        }
    };
    let other = of_item(connection, shop, &item)?.filter(|other| other.variant_id != variant.variant_id);
    let is_taken = match other {
        Some(other) => kind == "barcode" || catalog::item_of_sku(connection, other.sku.trim())? == item,
        None => false,
    };
    Ok((item, if is_taken { "duplicate" } else { kind }))
}

/// Stores and matches variants. Returns the items whose variant is new or has changed.
pub fn put(
    connection: &Connection,
    shop: &str,
    variants: Vec<Variant>,
    seen_ms: i64,
) -> Result<Vec<String>, StoreError> {
    let mut changed = Vec::new();
    for variant in variants {
        let (item, kind) = find(connection, shop, &variant)?;
        let variant = Variant { item, ..variant };
        let sql = "SELECT * FROM shop_variant WHERE shop = ?1 AND variant_id = ?2";
        let before: Option<Variant> = connection.optional(sql, params![shop, variant.variant_id])?;
        let holder = of_item(connection, shop, &variant.item)?.map(|holder| holder.variant_id);
        let takes_over = matches!(kind, "sku" | "barcode") && holder.as_ref() != Some(&variant.variant_id);
        if takes_over || before.as_ref() != Some(&variant) {
            changed.extend(before.iter().chain([&variant]).map(|one| one.item.clone()).filter(|item| !item.is_empty()));
        }
        if let Some(variant_id) = holder.filter(|_| takes_over) {
            connection.update(
                "shop_variant",
                &["shop", "variant_id"],
                columns! { shop, variant_id, kind: "duplicate" },
            )?;
        }
        if let Some(before) = before.filter(|before| before.item != variant.item) {
            // An item that has ended shows 0 already.
            let sql = "SELECT 1 FROM catalog_item WHERE item = ?1 AND status != 'ended'";
            let is_lost = variant.item.is_empty() && variant.tracked && connection.exists(sql, params![before.item])?;
            let lost_ms = if is_lost { seen_ms } else { 0 };
            let sql = "UPDATE shop_variant SET lost_ms = ?3 WHERE shop = ?1 AND variant_id = ?2";
            connection.execute(sql, params![shop, variant.variant_id, lost_ms])?;
        }
        let Variant {
            variant_id,
            product_id,
            inventory_item_id,
            sku,
            barcode,
            title,
            price,
            tracked,
            oversells,
            item,
            is_left_alone: _,
        } = variant;
        let row = columns! {
            shop, variant_id, product_id, inventory_item_id, sku, barcode, title, price, tracked, oversells, item, kind,
            seen_ms,
        };
        connection.upsert("shop_variant", &["shop", "variant_id"], row)?;
    }
    Ok(changed)
}

/// The matches of one shop, for its connector.
#[derive(Clone)]
pub struct Matches {
    pub shop: String,
    pub readers: Readers,
    pub writer: Writer,
}

impl std::fmt::Debug for Matches {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "matches of {}", self.shop)
    }
}

impl Matches {
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Connection, &str) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, ShopError> {
        let shop = self.shop.clone();
        let found = self.readers.read(move |connection| Ok(read(connection, &shop)?)).await;
        found.map_err(|reject| ShopError::Silent(reject.message))
    }

    /// The item of an order's line: that of its variant, or else of its SKU.
    pub async fn item_of(&self, variant_id: &str, sku: &str) -> Result<String, ShopError> {
        let sql = "SELECT * FROM shop_variant WHERE shop = ?1 AND variant_id = ?2";
        let (id, sku) = (variant_id.to_owned(), sku.trim().to_owned());
        let read = move |connection: &Connection, shop: &str| -> Result<String, StoreError> {
            let variant: Variant = connection.optional(sql, params![shop, id])?.unwrap_or_default();
            let item = if variant.is_left_alone {
                find(connection, shop, &Variant { sku: sku.clone(), is_left_alone: false, ..variant })?.0
            } else {
                variant.item
            };
            if item.is_empty() { catalog::item_of_sku(connection, &sku) } else { Ok(item) }
        };
        self.read(read).await
    }

    pub async fn has_variant(&self, variant_id: &str) -> Result<bool, ShopError> {
        let (sql, id) = ("SELECT 1 FROM shop_variant WHERE shop = ?1 AND variant_id = ?2", variant_id.to_owned());
        self.read(move |connection, shop| connection.exists(sql, params![shop, id])).await
    }

    /// The variants of items: for each, its match and then the duplicates.
    pub async fn of_items(&self, items: &[String]) -> Result<Vec<Variant>, ShopError> {
        let sql = "SELECT * FROM shop_variant INDEXED BY shop_variant_by_item WHERE shop = ?1 AND item = ?2 \
                   ORDER BY kind = 'duplicate', variant_id";
        let items = items.to_vec();
        let read = move |connection: &Connection, shop: &str| {
            items.iter().map(|item| connection.all(sql, params![shop, item])).collect()
        };
        Ok(self.read::<Vec<Vec<Variant>>>(read).await?.concat())
    }

    pub async fn put(&self, variants: Vec<Variant>) -> Result<Vec<String>, ShopError> {
        let shop = self.shop.clone();
        let stored = self.writer.run(move |connection| Ok(put(connection, &shop, variants, now_ms())?)).await;
        stored.map_err(|reject| ShopError::Silent(reject.message))
    }
}

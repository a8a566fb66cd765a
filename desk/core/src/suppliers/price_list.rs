//! Reads the rows of a supplier's price list, and joins those of one item with its present terms.
//!
//! Must not know: how a row finds its item.

use rust_decimal::Decimal;
use stockmesh_office_proto::v1::{SupplierItem, SupplierPrice};
use stockmesh_sheets::fields::CURRENCY;
use stockmesh_sheets::products::BuyingTerms;
use stockmesh_tables::{Field, Qualifier, Row, typed};
use stockmesh_types::{BusinessDate, Currency, Reject, invalid};

use super::{checked_item, prices, with_new_prices};

/// Headings that tell a supplier's price list from a list of selling prices.
pub const TELLING_HEADINGS: &str =
    "our sku|supplier sku|vendor sku|supplier item number|trade price|wholesale price|moq";

/// Fields of a price list.
pub const FIELDS: &[Field] = &[
    Field::text("supplier_sku", "vendor sku|supplier item number|their number").or_else(
        "item number|item no|item code|article number|article no|art no|product code|part number|part no|stock code|\
         artikelnummer|artikelnr|art nr|référence|code|ref",
    ),
    Field::text("our_sku", "your sku|your ref|your code|your item number|customer sku").or_else("sku"),
    Field::text("supplier", "supplier name|lieferant|fournisseur").or_else("vendor|vendor name"),
    Field::text("barcode", "ean|gtin|upc|ean code|ean13"),
    Field::number("pack_size", "pack|pack qty|case size|case qty|units per case|units per pack|outer|vpe|colisage"),
    Field::number(
        "purchase_price",
        "pack price|case price|price per pack|price per case|trade price|wholesale price|net price|unit price|\
         unit cost|price each|price per unit|cost price|cost|price|ek|stückpreis|preis|prix unitaire|prix",
    )
    .qualified_by(Qualifier::OF_PRICES)
    .required(),
    Field::number("price_per", "per|price unit|preiseinheit|pe"),
    CURRENCY,
    Field::number("from_units", "from quantity|from qty|break|break quantity|qty break|ab menge|staffel"),
    Field::number("minimum_units", "moq|minimum|minimum quantity|min order qty|mindestmenge"),
    Field::number("lead_time", "lead time days|lieferzeit"),
    Field::day("valid_from", "effective from|effective date|start date|gültig ab"),
    Field::day("valid_until", "valid to|end date|gültig bis"),
];

/// The quantity that a file's prices are for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Basis {
    /// One pack.
    Pack,
    /// One base unit.
    Unit,
}

impl Basis {
    /// The basis that a heading names, if any.
    #[must_use]
    pub fn named_in(heading: &str) -> Option<Self> {
        let heading = heading.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| heading.contains(word));
        if has(&["pack", "case"]) { Some(Self::Pack) } else { has(&["unit", "each", "stück"]).then_some(Self::Unit) }
    }
}

/// The settings of one file.
#[derive(Clone, Copy, Debug)]
pub struct PriceList {
    /// The supplier's currency.
    pub currency: Currency,
    /// `None`: not known, so only items without packs can be read.
    pub basis: Option<Basis>,
    /// First day of prices that name none.
    pub valid_from: Option<BusinessDate>,
    /// The day of the import.
    pub today: BusinessDate,
}

/// One row. An empty cell changes nothing.
#[derive(Debug)]
pub struct PriceRow {
    supplier_sku: Option<String>,
    pack_units: Option<i64>,
    minimum_units: Option<i64>,
    lead_time_days: Option<u32>,
    /// `None`: the prices stay.
    amount: Option<Decimal>,
    /// Units that the amount is for, if the row says that they are several.
    per_units: Option<i64>,
    /// Without its amount, which may depend on the pack of another row.
    price: SupplierPrice,
}

/// The one value that an item's rows give.
fn agreed<T: PartialEq>(
    rows: &[&PriceRow],
    what: &str,
    value: fn(&PriceRow) -> Option<T>,
) -> Result<Option<T>, Reject> {
    let mut values: Vec<T> = rows.iter().filter_map(|row| value(row)).collect();
    values.dedup();
    if values.len() > 1 {
        Err(invalid("", format!("the rows of this item differ in the {what}")))
    } else {
        Ok(values.pop())
    }
}

impl PriceList {
    /// Reads a row, and notes its faults in it.
    pub fn read(&self, row: &Row<'_>) -> PriceRow {
        if row.currency("currency").is_some_and(|currency| currency != self.currency) {
            row.wrong("currency", format!("the supplier's currency is {}", self.currency.code()));
        }
        let amount = row.price("purchase_price", self.currency);
        // Price lists write 0 for "on request".
        if amount.is_some_and(|amount| amount <= Decimal::ZERO) {
            row.wrong("purchase_price", "it must be above 0");
        }
        let is_each = typed::word(&row.text("price_per"), &[("each", ()), ("ea", ()), ("unit", ())]).is_ok();
        let per_units = if is_each { None } else { row.whole("price_per").filter(|units| *units != 1) };
        if per_units.is_some_and(|units| units < 1) {
            row.wrong("price_per", "it must be above 0");
        } else if per_units.is_some() && self.basis == Some(Basis::Pack) {
            row.wrong(
                "price_per",
                "the price is for this many units, and also for one pack: choose “One unit” in the options",
            );
        }
        let text = |day: Option<BusinessDate>| day.map(String::from).unwrap_or_default();
        PriceRow {
            supplier_sku: row.code("supplier_sku"),
            pack_units: row.whole("pack_size"),
            minimum_units: row.whole("minimum_units"),
            lead_time_days: row.count("lead_time"),
            amount: Some(row.must("purchase_price", amount)),
            per_units,
            price: SupplierPrice {
                from_units: row.whole("from_units").unwrap_or(1),
                pack_price_minor: 0,
                first_date: text(row.day("valid_from").or(self.valid_from)),
                last_date: text(row.day("valid_until")),
            },
        }
    }

    /// A price is never rounded.
    fn pack_price_minor(&self, amount: Decimal, per_units: Option<i64>, pack_units: i64) -> Result<i64, Reject> {
        let units = match self.basis {
            _ if per_units.is_some() => pack_units,
            Some(Basis::Unit) => pack_units,
            None if pack_units > 1 => {
                return Err(invalid("", "choose in the options whether prices are for a pack or a unit"));
            }
            Some(Basis::Pack) | None => 1,
        };
        let too_large = || invalid("", "the price is too large");
        let major = amount.checked_mul(units.into()).and_then(|all| all.checked_div(per_units.unwrap_or(1).into()));
        let major = major.ok_or_else(too_large)?;
        let minor = major.checked_mul(10_i64.pow(self.currency.exponent()).into()).ok_or_else(too_large)?;
        if !minor.is_integer() {
            let cost = format!("{} {}", major.normalize(), self.currency.code());
            return Err(invalid(
                "",
                format!("a pack of {pack_units} would cost {cost}: give a pack's price, or a larger pack"),
            ));
        }
        minor.try_into().map_err(|_| too_large())
    }

    /// An item's terms after its rows.
    ///
    /// # Errors
    /// The rows contradict each other, or have a value that an item can't have.
    pub fn apply(&self, old: &SupplierItem, rows: &[&PriceRow]) -> Result<SupplierItem, Reject> {
        let mut new = checked_item(SupplierItem {
            supplier_sku: agreed(rows, "item number", |row| row.supplier_sku.clone())?
                .unwrap_or_else(|| old.supplier_sku.clone()),
            pack_units: agreed(rows, "pack size", |row| row.pack_units)?.unwrap_or(old.pack_units),
            minimum_units: agreed(rows, "minimum", |row| row.minimum_units)?.unwrap_or(old.minimum_units),
            lead_time_days: agreed(rows, "lead time", |row| row.lead_time_days)?.unwrap_or(old.lead_time_days),
            prices: rows.iter().filter(|row| row.amount.is_some()).map(|row| row.price.clone()).collect(),
            ..old.clone()
        })?;
        let priced = |row: &&PriceRow| {
            let minor = self.pack_price_minor(row.amount?, row.per_units, new.pack_units);
            Some(minor.map(|pack_price_minor| SupplierPrice { pack_price_minor, ..row.price.clone() }))
        };
        let prices = rows.iter().filter_map(priced).collect::<Result<Vec<_>, Reject>>()?;
        new.prices = with_new_prices(&old.prices, &prices, self.today);
        if new.pack_units != old.pack_units && new.prices.len() > prices.len() {
            return Err(invalid("", "the pack size can't change while prices of the old pack still apply"));
        }
        checked_item(new)
    }

    /// An item's terms after its row in a table of products. A cost that is in force already leaves the prices alone, with their breaks.
    ///
    /// # Errors
    /// As for [`Self::apply`].
    pub fn apply_terms(
        &self,
        old: &SupplierItem,
        terms: &BuyingTerms,
        cost: Option<Decimal>,
    ) -> Result<SupplierItem, Reject> {
        let present = prices(old, self.today).breaks.first().map(|first| first.pack_price_minor);
        let keeps_pack = terms.pack_units.is_none_or(|units| units == old.pack_units);
        let is_new = |cost: &Decimal| {
            !keeps_pack || present.is_none() || self.pack_price_minor(*cost, None, old.pack_units).ok() != present
        };
        let row = PriceRow {
            supplier_sku: terms.supplier_sku.clone(),
            pack_units: terms.pack_units,
            minimum_units: terms.minimum_order_units,
            lead_time_days: terms.lead_time_days,
            amount: cost.filter(|cost| *cost > Decimal::ZERO).filter(is_new),
            per_units: None,
            price: SupplierPrice { from_units: 1, ..SupplierPrice::default() },
        };
        self.apply(old, &[&row])
    }
}

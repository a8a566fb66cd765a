//! Reads stock: one row per site and item, or one row per item with a column for each site.

use std::collections::BTreeSet;

use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;
use stockmesh_proto::common::v1::{Condition, Grade, Money, UnitGroup};
use stockmesh_tables::{Fault, Faults, Matched, Opened, Row, Schema, typed};
use stockmesh_types::Currency;

use crate::fields::{STOCK, UNITS};
use crate::sheet::plain;
use crate::{Options, Sheet};

const GRADES: [(&str, Grade); 2] = [("new", Grade::New), ("refurbished", Grade::Refurbished)];

const CONDITIONS: [(&str, Condition); 4] = [
    ("sellable", Condition::Sellable),
    ("good", Condition::Sellable),
    ("quarantined", Condition::Quarantined),
    ("damaged", Condition::Damaged),
];

/// Shopify's quantity of an item that a site does not carry.
const NOT_STOCKED: &str = "not stocked";

/// Other sites that a message names.
const NAMED_SITES: usize = 10;

/// Whose stock is read.
#[derive(Clone, Copy, Debug)]
pub enum Sites<'a> {
    /// Every row must say its site. A column under one of these names holds that site's units.
    All(&'a [String]),
    /// The site of this name. A file that names no site is all its stock.
    One(&'a str),
}

/// Goods at a site.
#[derive(Clone, Debug, PartialEq)]
pub struct StockRow {
    /// The site as the file names it; empty: the file names none.
    pub site: String,
    /// The item's number.
    pub item: String,
    /// Base units, or packs if `pack` names one.
    pub quantity: i64,
    /// Name of the pack; may be empty.
    pub pack: String,
    /// Condition.
    pub condition: Condition,
    /// Grade.
    pub grade: Grade,
    /// Owner of consigned goods; may be empty.
    pub owner: String,
    /// Shelf life class; may be empty.
    pub life: String,
    /// Cost of the whole quantity.
    pub cost: Money,
    /// Lot, expiry, bin and serial numbers, without a quantity; `None`: the row has none of them.
    pub units: Option<UnitGroup>,
}

/// Converts major units to minor units, rounding half to even; `None`: out of range.
#[must_use]
pub fn minor_of(amount: Decimal, currency: Currency) -> Option<i64> {
    let scale = Decimal::from(10_i64.checked_pow(currency.exponent())?);
    amount.checked_mul(scale)?.round().to_i64()
}

/// A row's cost in minor units: its `value`, or else its `unit_cost` times `units`.
#[must_use]
pub fn cost_minor(row: &Row<'_>, units: i64, currency: Currency) -> Option<i64> {
    if row.has("value") { row.amount("value", currency) } else { times_unit_cost(row, units, currency) }
}

fn times_unit_cost(row: &Row<'_>, units: i64, currency: Currency) -> Option<i64> {
    let each = row.price("unit_cost", currency)?;
    let minor = each.checked_mul(Decimal::from(units)).and_then(|amount| minor_of(amount, currency));
    if minor.is_none() {
        row.wrong("unit_cost", "it is beyond any amount");
    }
    minor
}

/// The source of a file's costs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Costs {
    /// In `value`, or else in `unit_cost`.
    ValueOrUnit,
    /// In `unit_cost` alone, because a row's value is that of all its sites.
    Unit,
    /// The column `cost` holds the value of a row.
    CostIsValue,
}

/// Reads a table of stock. `currency` is that of rows that name none.
///
/// # Errors
/// The file holds no such table, or no stock of the one site that is asked for.
pub fn read(
    opened: Opened,
    options: &Options,
    currency: Currency,
    sites: Sites<'_>,
) -> Result<Sheet<StockRow>, Faults> {
    let schema =
        Schema::new(STOCK, &options.choices)?.ignoring(options.ignored).in_currency(&["value", "unit_cost"], currency);
    let (with_site, names) = (schema.clone().requiring(&["site"]), sites.names());
    let site_of = |heading: &str| names.iter().copied().find(|name| UNITS.is_qualified_by(heading, name));
    let matched = if with_site.fits(&opened) {
        with_site.read(opened)?
    } else {
        let schema = if matches!(sites, Sites::All(_)) { with_site } else { schema };
        schema.read_claiming(opened, &|heading| site_of(heading).is_some(), &["site", "units"])?
    };
    let site_columns =
        matched.claimed.iter().map(|(column, heading)| (column.clone(), site_of(heading).unwrap_or_default()));
    let site_columns: Vec<(String, &str)> = site_columns.collect();
    let fault = |message: String| Fault::line(matched.table.heading_line(), message);
    let mut seen = BTreeSet::new();
    if let Some((_, site)) = site_columns.iter().find(|(_, site)| !seen.insert(*site)) {
        return Err(fault(format!("two columns hold the stock of {site}: put # before the name of one")).into());
    }
    let costs = costs(&matched, options, sites).map_err(fault)?;
    let has_site = matched.heading_of("site").is_some();
    let mut others = BTreeSet::new();
    let mut sheet = Sheet::read(matched, |row| {
        let site = if has_site {
            row.must("site", Some(row.text("site")).filter(|site| !site.is_empty()))
        } else {
            String::new()
        };
        if matches!(sites, Sites::One(ours) if !site.is_empty() && plain(ours) != plain(&site)) {
            others.insert(site);
            return (String::new(), Vec::new());
        }
        let is_stocked = |column: &str| !row.text(column).eq_ignore_ascii_case(NOT_STOCKED);
        let mut counts: Vec<(String, i64)> = Vec::new();
        if site_columns.is_empty() && is_stocked("units") {
            counts.push((site, row.must("units", row.whole("units"))));
        }
        let stocked = site_columns.iter().filter(|(column, _)| is_stocked(column));
        counts.extend(stocked.filter_map(|(column, site)| Some(((*site).to_owned(), row.whole(column)?))));
        (String::new(), stock_rows(row, counts, options, (costs, currency)))
    });
    sheet.faults.dedup();
    if costs == Costs::CostIsValue {
        sheet
            .matched
            .columns
            .iter_mut()
            .filter(|(field, _)| *field == "unit_cost")
            .for_each(|(field, _)| *field = "value");
    }
    if !site_columns.is_empty() && matches!(sites, Sites::All(_)) {
        let numbers = unread_numbers(&sheet.matched);
        if !numbers.is_empty() {
            let way_out = "if one is a site's stock, name its node under [sites] of the settings";
            sheet.warn(format!("columns of numbers that are not read: {}; {way_out}", numbers.join(", ")));
        }
    }
    if !others.is_empty() {
        let named = others.iter().take(NAMED_SITES).map(String::as_str).collect::<Vec<_>>().join(", ");
        if sheet.rows.is_empty() && sheet.faults.is_empty() {
            let (heading, ours) = (sheet.matched.heading_of("site").unwrap_or_default(), names.join(", "));
            let way_out = "say with --site which one this site is, or put # before the heading if these are no sites";
            return Err(Fault::file(format!("column {heading} has no row of {ours}, but of {named}: {way_out}")).into());
        }
        sheet.warn(format!("rows of other sites are passed over: {named}"));
    }
    Ok(sheet)
}

/// Headings of the columns that are passed over although they hold whole numbers.
fn unread_numbers(matched: &Matched) -> Vec<String> {
    let heading = matched.table.heading();
    let unread = |at: &usize| matched.passed_over.iter().any(|name| name == heading[*at]);
    let (unread, mut found): (Vec<usize>, _) = ((0..heading.len()).filter(unread).collect(), BTreeSet::new());
    for (_, cells) in matched.table.cells() {
        found.extend(unread.iter().filter(|at| cells.get(**at).is_some_and(|cell| typed::whole(cell).is_ok())));
    }
    found.into_iter().map(|at: &usize| heading[*at].to_owned()).collect()
}

impl<'a> Sites<'a> {
    fn names(self) -> Vec<&'a str> {
        match self {
            Self::All(names) => names.iter().map(String::as_str).collect(),
            Self::One(name) => vec![name],
        }
    }
}

fn costs(matched: &Matched, options: &Options, sites: Sites<'_>) -> Result<Costs, String> {
    let is = |field: &str, heading: &str| matched.heading_of(field).is_some_and(|found| plain(found) == heading);
    let has = |field: &str| matched.heading_of(field).is_some();
    if !matched.claimed.is_empty() {
        let why = "column unit_cost is missing: with a column for each site, a row's value does not say what a site's units cost";
        return if has("unit_cost") { Ok(Costs::Unit) } else { Err(why.to_owned()) };
    }
    if !has("value") && !has("unit_cost") {
        return Err("column value or unit_cost is missing: stock is booked at its cost".to_owned());
    }
    let is_chosen = options.choices.columns.iter().any(|(_, heading)| plain(heading) == "cost");
    if matches!(sites, Sites::All(_)) || has("value") || is_chosen || !is("unit_cost", "cost") {
        return Ok(Costs::ValueOrUnit);
    }
    // A site's own table has always had the row's value under this heading. Other systems mean a unit's.
    let is_own = is("item", "item") && is("units", "quantity") && !has("site") && matched.passed_over.is_empty();
    let way_out = "call it unit_cost or value, or add --column unit_cost=cost or --column value=cost";
    is_own
        .then_some(Costs::CostIsValue)
        .ok_or_else(|| format!("column cost can mean one unit or the whole row: {way_out}"))
}

/// The goods of a row at each of its sites.
fn stock_rows(
    row: &Row<'_>,
    counts: Vec<(String, i64)>,
    options: &Options,
    (costs, usual): (Costs, Currency),
) -> Vec<StockRow> {
    if counts.is_empty() {
        return Vec::new();
    }
    let currency = row.currency("currency").unwrap_or(usual);
    let (lot, expiry) = (row.code("lot").unwrap_or_default(), row.day("expiry"));
    let (bin, serials) = (row.code("bin").unwrap_or_default(), row.codes("serials").unwrap_or_default());
    let is_told = !(lot.is_empty() && expiry.is_none() && bin.is_empty() && serials.is_empty());
    let expiry_date = expiry.map(|day| day.to_string()).unwrap_or_default();
    let goods = StockRow {
        site: String::new(),
        item: options.item(row),
        quantity: 0,
        pack: row.text("pack"),
        condition: row.word("condition", &CONDITIONS).unwrap_or(Condition::Sellable),
        grade: row.word("grade", &GRADES).unwrap_or(Grade::New),
        owner: row.text("owner"),
        life: row.text("life"),
        cost: Money::default(),
        units: is_told.then_some(UnitGroup { quantity: 0, lot, expiry_date, bin, serials }),
    };
    let has_value = costs == Costs::CostIsValue || (costs == Costs::ValueOrUnit && row.has("value"));
    if !has_value && !goods.pack.is_empty() {
        row.wrong("unit_cost", "it can be the cost of a unit or of a pack: give the row's value");
    }
    // Rows without units are left out, whatever they cost.
    if !row.has("unit_cost")
        && (costs != Costs::ValueOrUnit || !has_value)
        && counts.iter().any(|(_, units)| *units != 0)
    {
        row.wrong(
            "unit_cost",
            "neither the value nor the cost of a unit is there: write 0 for goods that cost nothing",
        );
    }
    let at_site = |(site, quantity): (String, i64)| {
        let minor = match costs {
            Costs::ValueOrUnit => cost_minor(row, quantity, currency),
            Costs::Unit => times_unit_cost(row, quantity, currency),
            Costs::CostIsValue => row.amount("unit_cost", currency),
        };
        let cost = Money { currency_code: currency.code().to_owned(), minor: minor.unwrap_or_default() };
        StockRow { site, quantity, cost, ..goods.clone() }
    };
    counts.into_iter().map(at_site).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row as `site item units minor`.
    fn listed(text: &str, sites: Sites<'_>) -> Result<Vec<String>, String> {
        let (opened, gbp) = (Opened::read(text.into()).unwrap(), Currency::new("GBP").unwrap());
        let sheet = read(opened, &Options::default(), gbp, sites).map_err(|faults| faults.to_string())?;
        if !sheet.faults.is_empty() {
            return Err(Faults(sheet.faults).to_string());
        }
        let told =
            |(_, row): &(u64, StockRow)| format!("{} {} {} {}", row.site, row.item, row.quantity, row.cost.minor);
        Ok(sheet.rows.iter().map(told).collect())
    }

    #[test]
    fn a_column_for_each_site_is_read_like_a_row_for_each() {
        let names = ["Warehouse".to_owned(), "store-1".to_owned()];
        let expected = ["Warehouse MUG 480 96000", "store-1 MUG 12 2400", "store-1 TEA 3 975"];
        for text in [
            "Location,SKU,On hand,Unit cost\nWarehouse,MUG,480,2.00\nstore-1,MUG,12,2.00\nstore-1,TEA,3,3.25\nWarehouse,TEA,not stocked,\n",
            "SKU,Name,Warehouse,Store 1,Unit cost\nMUG,Mug,480,12,2.00\nTEA,Tea,,3,3.25\n",
            "SKU;Qty Warehouse;Store-1 stock;Qty;Unit cost (GBP);Value\nMUG;480;12;492;2,00;984,00\nTEA;not stocked;3;3;3,25;9,75\n",
        ] {
            assert_eq!(listed(text, Sites::All(&names)).unwrap(), expected, "{text}");
            assert_eq!(listed(text, Sites::One("store-1")).unwrap(), expected[1..], "{text}");
        }
    }

    #[test]
    fn a_file_that_leaves_site_or_cost_open_is_refused() {
        for (text, wrong) in [
            ("Location,SKU,Qty,Value\nLeeds,MUG,1,2.00\n", "column Location has no row of store-1, but of Leeds"),
            ("SKU,store-1,store-2,Value\nMUG,1,2,6.00\n", "column unit_cost is missing"),
            ("SKU,store-1,Qty store-1,Unit cost\nMUG,1,1,2.00\n", "two columns hold the stock of store-1"),
            ("SKU,Qty\nMUG,1\n", "column value or unit_cost is missing"),
            ("SKU,Qty,Cost\nMUG,10,2.00\n", "column cost can mean one unit or the whole row"),
            ("SKU,Qty,Unit cost\nMUG,10,\n", "line 2, Unit cost: neither the value nor the cost"),
            ("SKU,Qty,Unit cost,pack\nMUG,10,2.00,case\n", "of a unit or of a pack"),
        ] {
            let told = listed(text, Sites::One("store-1")).unwrap_err();
            assert!(told.contains(wrong), "{told}");
        }
    }

    #[test]
    fn cost_keeps_the_meaning_that_each_importer_gave_it() {
        assert_eq!(listed("item,quantity,cost\nMUG,10,2.00\n", Sites::One("dc-1")).unwrap(), [" MUG 10 200"]);
        assert_eq!(
            listed("site,item,quantity,cost\ndc-1,MUG,10,2.00\n", Sites::All(&[])).unwrap(),
            ["dc-1 MUG 10 2000"]
        );
    }
}

//! Reads the sales history of an old system: a table with a row for each sold line, or for each day and item.
//!
//! Rows of the same day, site, channel and item are added up. Must not know: the sales that the desk has already.

use std::collections::{BTreeMap, BTreeSet};

use rust_decimal::Decimal;
use stockmesh_pricing::price::check_channel;
use stockmesh_sheets::fields::{CURRENCY, ITEM, SITE};
use stockmesh_sheets::stock::minor_of;
use stockmesh_tables::{Choices, Columns, Fault, Faults, Field, Matched, Opened, Qualifier, Row, Schema};
use stockmesh_types::{BusinessDate, Currency, ItemId, MAX_QUANTITY, NodeId, Reject};

use super::{Books, Detail, Figures, Position, Sums};

/// Fields of a table of sales.
pub const FIELDS: &[Field] = &[
    Field::day("date", "day|sale date|sales date|datum")
        .or_else("transaction date|invoice date|order date|transaction timestamp|timestamp|created at|week")
        .required(),
    ITEM.or_else("variant sku|product variant sku|product sku|internal reference|product id|product number|code"),
    SITE.or_else("pos location name|location name|store name|site name"),
    Field::text("channel", "sales channel|kanal|canal"),
    Field::number("units", "quantity|qty|pieces|menge|quantité")
        .or_else("units sold|quantity sold|qty sold|net quantity|net items sold|items sold|quantity refund")
        .required(),
    // These headings often include taxes, which would overstate last year.
    Field::number("net", "net amount|net sales|netto|nettoumsatz|montant ht")
        .or_else("net revenue|net value|sales value")
        .qualified_by(Qualifier::OF_AMOUNTS)
        .near("amount|total|sales|revenue|total sales|gross sales|line total|umsatz"),
    Field::number("unit_price", "").or_else("price").qualified_by(Qualifier::OF_PRICES).instead_of("net"),
    Field::number("paid_price", "")
        .or_else("net price")
        .qualified_by(&[Qualifier::Currency, Qualifier::PriceUnit])
        .instead_of("net"),
    // A plain "Discount" may be a percentage, or that of one unit or of the whole order.
    Field::number("line_discount", ""),
    Field::number("cost", "total cost|cost of goods sold|cost of sales|cogs|wareneinsatz")
        .or_else("cost of goods|line cost"),
    Field::number("unit_cost", "cost price|cost per item|cost per unit").instead_of("cost"),
    CURRENCY,
    Field::text("order", "order id|order name|order number|receipt")
        .or_else("receipt number|invoice number|invoice no|transaction id|basket id"),
    Field::text("status", "order status").or_else("financial status"),
    Field::text("kind", "event type").or_else("transaction type"),
];

/// Headings of WooCommerce's orders, as the plugin Advanced Order Export writes them.
const WOOCOMMERCE: [&str; 3] = ["order number", "order status", "item cost"];

/// The meaning of a row's status or kind.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RowKind {
    Sale,
    Return,
    /// Never paid, or paid back in full.
    Void,
}

const ROW_KINDS: [(&str, RowKind); 25] = [
    ("sale", RowKind::Sale),
    ("order", RowKind::Sale),
    ("payment", RowKind::Sale),
    ("paid", RowKind::Sale),
    ("partially refunded", RowKind::Sale),
    ("processing", RowKind::Sale),
    ("complete", RowKind::Sale),
    ("completed", RowKind::Sale),
    ("shipped", RowKind::Sale),
    ("delivered", RowKind::Sale),
    ("fulfilled", RowKind::Sale),
    ("active", RowKind::Sale),
    ("refund", RowKind::Return),
    ("return", RowKind::Return),
    ("refunded", RowKind::Void),
    ("cancelled", RowKind::Void),
    ("canceled", RowKind::Void),
    ("void", RowKind::Void),
    ("voided", RowKind::Void),
    ("failed", RowKind::Void),
    ("pending", RowKind::Void),
    ("pending payment", RowKind::Void),
    ("on hold", RowKind::Void),
    ("draft", RowKind::Void),
    ("trash", RowKind::Void),
];

/// Fields that give a row's amount, the surest first.
const AMOUNTS: [&str; 3] = ["net", "paid_price", "unit_price"];
/// Finance's channel of all till sales.
const TILL_CHANNEL: &str = "store";
/// Other systems' names for it.
const TILL_NAMES: [&str; 3] = ["pos", "point-of-sale", "till"];
/// Largest sum of a file's numbers, ignoring their signs. Thousands of such files still add up within 64 bits.
const MAX_VOLUME: u64 = 1_000_000_000_000_000;

/// Everything that reading needs besides the file.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Columns and the order of dates, as the user names them.
    pub choices: Choices,
    /// Currency of rows that name none.
    pub currency: Option<Currency>,
    /// Site of rows that name none.
    pub node: Option<NodeId>,
    /// Channel of rows that name none; may be empty.
    pub channel: String,
    /// Sites by the file's names for them, which are [`normalized`]. A site's own id needs no entry.
    pub sites: BTreeMap<String, NodeId>,
    /// Channels by the file's names for them, which are [`normalized`].
    pub channels: BTreeMap<String, String>,
    /// Every site of the network, with its legal entity.
    pub entities: BTreeMap<NodeId, String>,
    /// History ends before this day.
    pub today: BusinessDate,
}

/// Writes the name of a site or channel like an id: `Online Store` becomes `online-store`.
#[must_use]
pub fn normalized(name: &str) -> String {
    name.to_lowercase().split_whitespace().collect::<Vec<_>>().join("-")
}

/// The file's rows of one site, day, channel, item and currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryRow {
    /// Site.
    pub node: NodeId,
    /// Day of the sales.
    pub day: BusinessDate,
    /// Sales channel; may be empty.
    pub channel: String,
    /// Item, which need not be in the catalog any more.
    pub item: ItemId,
    /// Currency of the amounts.
    pub currency: Currency,
    /// A negative net amount is a return; all others are sales.
    pub figures: Figures,
    /// Number of the file's rows that it adds up.
    pub file_rows: u64,
}

impl HistoryRow {
    fn key(&self) -> (&NodeId, BusinessDate, &str, &ItemId, Currency) {
        (&self.node, self.day, self.channel.as_str(), &self.item, self.currency)
    }
}

/// A file that was read.
#[derive(Debug)]
pub struct History {
    /// The table, and how its columns were read.
    pub matched: Matched,
    /// Good rows, by site and day.
    pub rows: Vec<HistoryRow>,
    /// Faults of the bad rows, in the order of the file.
    pub faults: Vec<Fault>,
    /// Number of bad rows.
    pub bad_rows: u64,
    /// Names in the file that stand for no site.
    pub unknown_sites: BTreeSet<String>,
    entities: BTreeMap<NodeId, String>,
}

impl History {
    /// A row as reports count it: in the books of its site's legal entity.
    #[must_use]
    pub fn detail(&self, row: &HistoryRow) -> Detail {
        let (period, node, item) = (row.day.to_string(), row.node.to_string(), row.item.to_string());
        let entity = self.entities.get(&row.node).cloned().unwrap_or_default();
        Detail {
            position: Position { period, node, channel: row.channel.clone(), item },
            books: Books { entity, currency: row.currency.code().to_owned() },
            sums: Sums { imported: row.figures, ..Sums::default() },
        }
    }
}

/// Reads a table of sales. A bad row is left out, and its faults are listed.
///
/// # Errors
/// The file holds no such table, or a column is missing that the settings don't replace.
pub fn read(opened: Opened, settings: &Settings) -> Result<History, Faults> {
    let mut matched = match_columns(opened, settings)?;
    let amount_column = AMOUNTS.into_iter().find(|field| matched.heading_of(field).is_some()).unwrap_or("net");
    let mut reader = RowReader { settings, amount_column, void_rows: 0, unknown_sites: BTreeSet::new() };
    let (mut rows, mut faults, mut bad_rows) = (Vec::with_capacity(matched.table.len()), Vec::new(), 0);
    let (mut orders, mut volume) = (BTreeSet::new(), 0_u64);
    for (_, outcome) in matched.table.each(|row| reader.row(row)) {
        match outcome {
            Ok(Some((mut row, order))) => {
                let Figures { units_sold, units_returned, sales_minor, returns_minor, cost_minor, .. } = row.figures;
                let numbers = [units_sold, units_returned, sales_minor, returns_minor, cost_minor];
                volume = numbers.iter().fold(volume, |sum, number| sum.saturating_add(number.unsigned_abs()));
                if units_sold > 0 && !order.is_empty() {
                    row.figures.orders = orders.insert((row.node.clone(), row.day, order)).into();
                }
                rows.push(row);
            }
            // A void row. Any other row without a value has a fault.
            Ok(None) => {}
            Err(wrong) => {
                bad_rows += 1;
                faults.extend(wrong);
            }
        }
    }
    if volume > MAX_VOLUME {
        return Err(Fault::file("its numbers are too large to be sales: check the columns that are read").into());
    }
    rows.sort_unstable_by(|one, other| one.key().cmp(&other.key()));
    rows.dedup_by(|next, kept| {
        let is_same = next.key() == kept.key();
        if is_same {
            kept.figures.add(&next.figures, 1);
            kept.file_rows += next.file_rows;
        }
        is_same
    });
    if reader.void_rows > 0 {
        let note = format!("rows of unpaid, cancelled or fully refunded orders left out: {}", reader.void_rows);
        matched.warnings.push(Fault::file(note));
    }
    let (unknown_sites, entities) = (reader.unknown_sites, settings.entities.clone());
    Ok(History { matched, rows, faults, bad_rows, unknown_sites, entities })
}

fn match_columns(opened: Opened, settings: &Settings) -> Result<Matched, Faults> {
    let mut choices = settings.choices.clone();
    let has = |needed: &[&str]| Columns { needed, optional: &[], numbers: &[], dates: &[] }.fit(&opened);
    if has(&WOOCOMMERCE) {
        // There, "Item Cost" is the price that the customer paid for a unit. The user's choices come last, and win.
        let own = [("paid_price", "Item Cost"), ("units", "Quantity (- Refund)")];
        let own = own.into_iter().filter(|(_, heading)| has(&[*heading]));
        let own = own.map(|(field, heading)| (field.to_owned(), heading.to_owned()));
        choices.columns = own.chain(choices.columns).collect();
    }
    let mut schema = Schema::new(FIELDS, &choices)?;
    if let Some(currency) = settings.currency {
        schema =
            schema.in_currency(&["net", "unit_price", "paid_price", "line_discount", "cost", "unit_cost"], currency);
    }
    let matched = schema.read(opened)?;
    let lacks = |field: &str| matched.heading_of(field).is_none();
    let problems = [
        (AMOUNTS.into_iter().all(lacks), "column net is missing: a row's amount after discounts, without taxes"),
        (lacks("site") && settings.node.is_none(), "column site is missing: add it, or choose the file's site"),
        (lacks("currency") && settings.currency.is_none(), "column currency is missing: add it, or choose a currency"),
        (matched.table.is_empty(), "there is no sale below the heading"),
    ];
    let line = matched.table.heading_line();
    let faults: Vec<Fault> =
        problems.into_iter().filter(|(has_it, _)| *has_it).map(|(_, message)| Fault::line(line, message)).collect();
    if faults.is_empty() { Ok(matched) } else { Err(Faults(faults)) }
}

struct RowReader<'a> {
    settings: &'a Settings,
    amount_column: &'static str,
    void_rows: u64,
    unknown_sites: BTreeSet<String>,
}

impl RowReader<'_> {
    /// A row, and the order that it is part of. Every cell is read, so that all its faults are told at once.
    fn row(&mut self, row: &Row<'_>) -> Option<(HistoryRow, String)> {
        let kinds = ["status", "kind"].map(|column| row.word(column, &ROW_KINDS));
        let is_return = kinds.contains(&Some(RowKind::Return));
        // A refund that has a row of its own takes back a sale that is counted.
        if kinds.contains(&Some(RowKind::Void)) && !is_return && !row.text("units").starts_with('-') {
            self.void_rows += 1;
            return None;
        }
        let (day, node, channel) = (self.day(row), self.node(row), self.channel(row));
        let item = required(row, "item", row.code("item")).and_then(|code| checked(row, "item", ItemId::new(&code)));
        let currency = if row.has("currency") { row.currency("currency") } else { self.settings.currency };
        let currency = required(row, "currency", currency)?;
        let figures = self.figures(row, currency, is_return)?;
        let read =
            HistoryRow { node: node?, day: day?, channel: channel?, item: item?, currency, figures, file_rows: 1 };
        Some((read, row.text("order")))
    }

    fn day(&self, row: &Row<'_>) -> Option<BusinessDate> {
        let day = required(row, "date", row.day("date"))?;
        if day >= self.settings.today {
            row.wrong("date", format!("{day} is not over yet: history ends yesterday"));
        } else if day.days() <= 0 {
            row.wrong("date", format!("{day} is too long ago to be the day of a sale"));
        }
        Some(day)
    }

    fn node(&mut self, row: &Row<'_>) -> Option<NodeId> {
        if !row.has("site") {
            return required(row, "site", self.settings.node.clone());
        }
        let name = row.text("site");
        let id = normalized(&name);
        let own = || self.settings.entities.get_key_value(id.as_str()).map(|(node, _)| node);
        let node = self.settings.sites.get(&id).or_else(own).cloned();
        if node.is_none() {
            row.wrong("site", format!("there is no site {name:?}: say which site it stands for"));
            self.unknown_sites.insert(name);
        }
        node
    }

    fn channel(&self, row: &Row<'_>) -> Option<String> {
        let name = normalized(&row.text("channel"));
        match self.settings.channels.get(&name) {
            Some(channel) => Some(channel.clone()),
            None if name.is_empty() => Some(self.settings.channel.clone()),
            // Square names the location as the channel of its till.
            None if TILL_NAMES.contains(&name.as_str())
                || (row.has("kind") && name == normalized(&row.text("site"))) =>
            {
                Some(TILL_CHANNEL.to_owned())
            }
            None => checked(row, "channel", check_channel(&name)).map(|()| name),
        }
    }

    fn figures(&self, row: &Row<'_>, currency: Currency, is_return: bool) -> Option<Figures> {
        let units = required(row, "units", row.whole("units"))?;
        if !(-MAX_QUANTITY..=MAX_QUANTITY).contains(&units) {
            row.wrong("units", format!("{units} is too large for a quantity"));
            return None;
        }
        let units = if is_return { -units.abs() } else { units };
        let times_units = |column: &str| {
            let total = row.price(column, currency)?.checked_mul(Decimal::from(units));
            let minor = total.and_then(|total| minor_of(total, currency));
            if minor.is_none() {
                row.wrong(column, "it is too large for an amount");
            }
            minor
        };
        let cost = if row.has("cost") { row.amount("cost", currency) } else { times_units("unit_cost") };
        let column = self.amount_column;
        let mut net =
            required(row, column, if column == "net" { row.amount(column, currency) } else { times_units(column) })?;
        if column == "unit_price" {
            let discount = row.amount("line_discount", currency).unwrap_or(0).saturating_abs();
            if discount > net.saturating_abs() {
                row.wrong("line_discount", "it is more than the row's amount");
            }
            net -= net.signum() * discount;
        }
        let net = if is_return { -net.saturating_abs() } else { net };
        if units < 0 && net > 0 {
            row.wrong(column, "the units are a return, and the amount is a sale: write both below 0");
        }
        // Systems write a cost with either sign, so the units tell its direction.
        let direction = if units == 0 { net.signum() } else { units.signum() };
        Some(Figures {
            units_sold: units.max(0),
            units_returned: (-units).max(0),
            orders: 0,
            sales_minor: net.max(0),
            deductions_minor: net.min(0),
            returns_minor: net.min(0),
            cost_minor: cost.map_or(0, |cost| -direction * cost.saturating_abs()),
            uncosted_minor: if cost.is_none() { net } else { 0 },
        })
    }
}

/// Notes a fault if a value is missing because its cell is empty. An unreadable cell has its fault already.
fn required<T>(row: &Row<'_>, column: &str, value: Option<T>) -> Option<T> {
    if value.is_none() && !row.has(column) {
        row.wrong(column, "it is empty");
    }
    value
}

fn checked<T>(row: &Row<'_>, column: &str, value: Result<T, Reject>) -> Option<T> {
    value.map_err(|reject| row.wrong(column, reject.message)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> Settings {
        let node = |id: &str| NodeId::new(id).unwrap();
        Settings {
            choices: Choices::default(),
            currency: Currency::new("GBP").ok(),
            node: Some(node("dc-1")),
            channel: "web".to_owned(),
            sites: [("leeds-centre".to_owned(), node("store-1"))].into(),
            channels: [("online-store".to_owned(), "web".to_owned())].into(),
            entities: [(node("dc-1"), "uk".to_owned()), (node("store-1"), "north".to_owned())].into(),
            today: BusinessDate::parse("2026-12-10").unwrap(),
        }
    }

    fn history(text: &str, settings: &Settings) -> Result<History, String> {
        read(Opened::read(text.into()).unwrap(), settings).map_err(|faults| faults.to_string())
    }

    /// Each row as `day site channel item: sold, returned, orders; net, margin`.
    #[track_caller]
    fn rows(text: &str) -> Vec<String> {
        let history = history(text, &settings()).unwrap();
        assert_eq!(history.faults, [], "{text}");
        let show = |HistoryRow { node, day, channel, item, figures, .. }: &HistoryRow| {
            let Figures { units_sold, units_returned, orders, .. } = figures;
            let (net, margin) = (figures.net_minor(), figures.margin_minor());
            format!("{day} {node} {channel} {item}: {units_sold}, {units_returned}, {orders}; {net}, {margin}")
        };
        history.rows.iter().map(show).collect()
    }

    #[test]
    fn the_exports_of_other_systems_give_the_same_sales() {
        for text in [
            "date,item,units,net\n2026-03-24,MUG,6,15.30\n",
            "Umsatz 2026\n\nDatum;Artikel;Menge;Netto\n24.03.2026;MUG;6;15,30\n",
            "Day,Product variant SKU,Sales channel,Net items sold,Gross sales,Net sales\n\
             2026-03-24,MUG,Online Store,6,18.00,15.30\n",
            "StockCode,Description,Quantity,InvoiceDate,UnitPrice,CustomerID,Country\n\
             MUG,A mug,6,2026-03-24 08:26:00,2.55,17850,United Kingdom\n",
            "store_id,household_id,product_id,quantity,sales_value,retail_disc,week,transaction_timestamp\n\
             DC-1,906,MUG,6,15.3,0.29,13,2026-03-24 12:30:27\n",
            "site,item,week,units,price,price_cut,holiday\ndc-1,MUG,2026-03-24,6,2.55,0,\n",
        ] {
            assert_eq!(rows(text), ["2026-03-24 dc-1 web MUG: 6, 0, 0; 1530, 0"], "{text}");
        }
    }

    #[test]
    fn refunds_of_square_are_returns_and_the_sku_is_the_item() {
        let text = "Date,Item,Qty,SKU,Gross Sales,Discounts,Net Sales,Tax,Transaction ID,Event Type,Location,Channel\n\
                    2023-01-05,Green tea,2.0,A,£10.00,-£1.00,£9.00,£1.80,t1,Payment,Leeds Centre,Leeds Centre\n\
                    2023-01-05,Green tea,-1.0,A,-£5.00,£0.50,-£4.50,-£0.90,t2,Refund,Leeds Centre,Leeds Centre\n";
        assert_eq!(rows(text), ["2023-01-05 store-1 store A: 2, 1, 1; 450, 0"]);
    }

    #[test]
    fn only_paid_orders_of_woocommerce_are_sales() {
        let text = "Order Number,Order Status,Order Date,SKU,Item #,Item Name,Quantity (- Refund),Item Cost,Discount Amount\n\
                    7,Completed,2023-01-05 10:15,A,1,Tea,2,4.50,1.00\n8,Cancelled,2023-01-05 11:00,A,1,Tea,5,5.00,\n";
        assert_eq!(rows(text), ["2023-01-05 dc-1 web A: 2, 0, 1; 900, 0"]);
    }

    #[test]
    fn totals_are_no_item_and_the_cost_of_goods_makes_the_margin() {
        let text =
            "Date,SKU,Quantity,Net sales,Cost of goods\n2023-01-05,A,2,10.00,4.00\n2023-01-05,Total,2,10.00,4.00\n";
        assert_eq!(rows(text), ["2023-01-05 dc-1 web A: 2, 0, 0; 1000, 600"]);
    }

    #[test]
    fn a_discount_beside_a_price_is_refused_until_it_is_named() {
        let text = "Date,SKU,Quantity,Price,Discount\n2023-01-05,A,2,10.00,5.00\n";
        assert!(history(text, &settings()).unwrap_err().contains("column Discount is not read"));
        assert_eq!(rows(&text.replace("Discount", "Line discount")), ["2023-01-05 dc-1 web A: 2, 0, 0; 1500, 0"]);
    }

    #[test]
    fn lines_of_one_day_add_up_and_an_order_counts_once() {
        let text = "date,site,channel,order,item,units,net,cost\n\
                    2026-03-24,Leeds Centre,POS,1,MUG,2,10.00,4.00\n\
                    2026-03-24,Leeds Centre,POS,1,TEA,1,3.00,\n\
                    2026-03-24,store-1,store,2,MUG,1,5.00,-2.00\n\
                    2026-03-24,store-1,store,3,MUG,-1,-5.00,2.00\n";
        let expected =
            ["2026-03-24 store-1 store MUG: 3, 1, 2; 1000, 600", "2026-03-24 store-1 store TEA: 1, 0, 0; 300, 0"];
        assert_eq!(rows(text), expected);
        let read = history(text, &settings()).unwrap();
        let Detail { position: _, books, sums } = read.detail(&read.rows[0]);
        assert_eq!((books.entity.as_str(), sums.booked, read.rows[0].file_rows), ("north", Figures::default(), 3));
    }

    #[test]
    fn a_bad_row_is_left_out_and_names_its_column() {
        for (row, fault) in [
            ("2026-12-10,dc-1,MUG,1,1.00", "date: 2026-12-10 is not over yet"),
            ("1900-01-01,dc-1,MUG,1,1.00", "date: 1900-01-01 is too long ago"),
            ("2026-03-24,York,MUG,1,1.00", "site: there is no site \"York\""),
            ("2026-03-24,dc-1,BANK CHARGES,1,1.00", "item: item \"BANK CHARGES\" is not"),
            ("2026-03-24,dc-1,,1,1.00", "item: it is empty"),
            ("2026-03-24,dc-1,MUG,1.5,1.00", "units: "),
            ("2026-03-24,dc-1,MUG,1,", "net: it is empty"),
            ("2026-03-24,dc-1,MUG,-1,1.00", "net: the units are a return"),
        ] {
            let text = format!("date,site,item,units,net\n2026-03-24,dc-1,TEA,1,1.00\n{row}\n");
            let read = history(&text, &settings()).unwrap();
            assert_eq!((read.rows.len(), read.bad_rows, read.faults.len()), (1, 1, 1), "{row}");
            assert!(read.faults[0].to_string().starts_with(&format!("line 3, {fault}")), "{}", read.faults[0]);
            assert_eq!(read.unknown_sites.contains("York"), row.contains("York"));
        }
    }

    #[test]
    fn a_file_is_refused_whole_if_its_amounts_or_its_site_are_in_doubt() {
        let bare = Settings { node: None, currency: None, ..settings() };
        for (text, settings, fault) in [
            ("date,item,units,Total\n2026-03-24,MUG,1,1.20\n", settings(), "looks like net"),
            ("date,item,units\n2026-03-24,MUG,1\n", settings(), "column net is missing"),
            ("date,item,units,net\n", settings(), "no sale below the heading"),
            ("date,item,units,net\n2026-03-24,MUG,1,20000000000000.00\n", settings(), "too large to be sales"),
            ("date,item,units,net\n2026-03-24,MUG,1,1.00\n", bare.clone(), "column site is missing"),
            ("date,item,units,net\n2026-03-24,MUG,1,1.00\n", bare, "column currency is missing"),
        ] {
            let refusal = history(text, &settings).unwrap_err();
            assert!(refusal.contains(fault), "{refusal}");
        }
    }
}

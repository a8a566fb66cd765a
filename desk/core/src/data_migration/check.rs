//! Checks the tables exported from an old system against each other and against the network. Finds duplicate rows, dangling references and impossible
//! values.
//!
//! Must not know: file formats.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::OpeningStockLine;
use stockmesh_proto::finance::v1::{AccountBalance, ChartAccount};
use stockmesh_sheets::purchases::{HEADER, Joined};
use stockmesh_types::BusinessDate;
use stockmesh_types::gtin::lookup_code;

use super::books::{self, Side};
use super::rows::{Ordered, Stock};
use super::{At, Finding, Matter, Place, Read, Settings, Tables};

/// A unit cost this many times the price usually means that the value of all units was entered as the unit cost.
const TIMES_ITS_PRICE: i64 = 3;

/// The network, as far as files refer to it.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// Whether the services were queried. If not, anything absent from the files counts as missing.
    pub is_asked: bool,
    /// Sites, with their legal entities.
    pub nodes: BTreeMap<String, String>,
    /// Catalog items that are in no file.
    pub items: BTreeSet<String>,
    /// Customers of the desk that are in no file.
    pub customers: BTreeSet<String>,
    /// Accounts of the books; empty: no permission to read them.
    pub accounts: Vec<ChartAccount>,
    /// Balances of the books.
    pub balances: Vec<AccountBalance>,
}

/// Names that files refer to but do not define.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Missing {
    /// Items.
    pub items: BTreeSet<String>,
    /// Customers.
    pub customers: BTreeSet<String>,
}

pub(super) fn item_of(line: &OpeningStockLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| key.item.as_str())
}

/// Items that tables refer to, with their places.
fn named_items(tables: &Tables) -> Vec<(&str, Place)> {
    let mut named: Vec<(&str, Place)> = Vec::new();
    named.extend(tables.prices.iter().map(|at| (at.row.item.as_str(), at.place)));
    named.extend(tables.stock.iter().map(|at| (item_of(&at.row.line), at.place)));
    named.extend(
        tables
            .purchases
            .iter()
            .map(|at| (at.row.line.stock_key.as_ref().map_or("", |key| key.item.as_str()), at.place)),
    );
    named.extend(tables.orders.iter().map(|at| (at.row.item.as_str(), at.place)));
    named
}

fn named_customers(tables: &Tables) -> Vec<(&str, Place)> {
    let of_orders = tables.orders.iter().map(|at| (at.row.customer.as_str(), at.place));
    let invoices = tables.invoices.iter().filter(|at| !at.row.is_payable);
    of_orders.chain(invoices.map(|at| (at.row.party.as_str(), at.place))).collect()
}

/// Names that the network must already know, because no file defines them.
#[must_use]
pub fn missing(tables: &Tables) -> Missing {
    let items: BTreeSet<&str> = tables.items.iter().map(|at| at.row.item.as_str()).collect();
    let customers: BTreeSet<&str> = tables.customers.iter().map(|at| at.row.customer_id.as_str()).collect();
    let without = |named: Vec<(&str, Place)>, known: &BTreeSet<&str>| {
        named.into_iter().map(|(name, _)| name).filter(|name| !known.contains(name)).map(str::to_owned).collect()
    };
    Missing { items: without(named_items(tables), &items), customers: without(named_customers(tables), &customers) }
}

/// Findings, as they are gathered.
struct Checks<'a> {
    read: &'a Read,
    settings: &'a Settings,
    known: &'a Known,
    found: Vec<Finding>,
}

impl Checks<'_> {
    fn add(&mut self, matter: Matter, place: Place, message: String) {
        self.found.push(Finding::new(matter, place, message));
    }

    fn named(&self, place: Place, from: Place) -> String {
        match self.read.files.get(place.file).filter(|_| place.file != from.file) {
            Some(file) => format!("line {} of {}", place.line, file.name),
            None => format!("line {}", place.line),
        }
    }

    /// Reports rows with duplicate keys. `may`: identical rows may both be valid.
    fn doubled<T: PartialEq>(&mut self, rows: &[At<T>], may: bool, key: impl Fn(&T) -> Option<String>) {
        let mut first: BTreeMap<String, &At<T>> = BTreeMap::new();
        for at in rows {
            let Some(key) = key(&at.row) else { continue };
            let Some(before) = first.get(&key) else {
                first.insert(key, at);
                continue;
            };
            let other = self.named(before.place, at.place);
            let values = if before.row == at.row { "the same values" } else { "other values" };
            let matter = if may { Matter::Look } else { Matter::Doubled };
            self.add(matter, at.place, format!("{key} stands on {other} as well, with {values}"));
        }
    }

    fn all_doubled(&mut self) {
        let tables = &self.read.tables;
        self.doubled(&tables.items, false, |item| Some(item.item.clone()));
        let mut codes: BTreeMap<String, &At<_>> = BTreeMap::new();
        for at in &tables.items {
            for code in at.row.attributes.iter().flat_map(|all| &all.scan_codes) {
                let before = codes.insert(lookup_code(&code.code), at).filter(|before| before.row.item != at.row.item);
                if let Some(before) = before {
                    let message = format!("barcode {} is that of {} as well", code.code, before.row.item);
                    self.add(Matter::Doubled, at.place, message);
                }
            }
        }
        self.doubled(&tables.prices, false, |price| {
            let from = price.steps.first().map_or(1, |step| step.from_quantity);
            let parts = [&price.item, &price.channel, &price.currency_code, &price.from_date, &price.until_date];
            let parts = parts.into_iter().filter(|part| !part.is_empty()).cloned();
            Some(parts.chain((from > 1).then(|| format!("from {from}"))).collect::<Vec<_>>().join(" "))
        });
        self.doubled(&tables.customers, false, |customer| Some(customer.customer_id.clone()));
        self.doubled(&tables.customers, true, |customer| {
            let email = customer.details.as_ref()?.email.to_lowercase();
            (!email.is_empty()).then_some(email)
        });
        self.doubled(&tables.stock, false, |stock| {
            let Stock { node, line } = stock;
            let units = line.units.first().cloned().unwrap_or_default();
            let condition = if line.condition == 1 { "" } else { line.condition().as_str_name() };
            let parts = [node.as_str(), item_of(line), condition, &units.lot, &units.expiry_date, &units.bin];
            Some(parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" "))
        });
        // Two lines of an order may be for the same goods. Rows that are the same in everything are looked at.
        self.doubled(&tables.purchases, true, |row| Some(format!("{} {:?}", row.order.purchase_order_id, row.line)));
        self.doubled(&tables.orders, true, |row| {
            Some(format!("{} {} {} {}", row.order, row.item, row.units, row.price_minor))
        });
        self.doubled(&tables.balances, false, |row| Some(row.account.clone()));
        self.doubled(&tables.invoices, false, |row| Some(format!("{} {}", row.party, row.number)));
        self.doubled(&tables.gift_cards, false, |card| Some(card.number.to_lowercase()));
    }

    fn references(&mut self) {
        let Missing { items, customers } = missing(&self.read.tables);
        let where_else = if self.known.is_asked { ", and the network has none either" } else { "" };
        let named = [
            (named_items(&self.read.tables), items, &self.known.items, "item"),
            (named_customers(&self.read.tables), customers, &self.known.customers, "customer"),
        ];
        for (named, missing, known, what) in named {
            for (name, place) in named {
                if missing.contains(name) && !known.contains(name) {
                    self.add(Matter::Missing, place, format!("no file has {what} {name}{where_else}"));
                }
            }
        }
        if !self.known.is_asked {
            return;
        }
        let tables = &self.read.tables;
        let sites = tables.stock.iter().map(|at| (&at.row.node, at.place));
        let sites = sites.chain(tables.purchases.iter().map(|at| (&at.row.order.node, at.place)));
        let pickups = tables.orders.iter().map(|at| (&at.row.pickup_node, at.place));
        for (node, place) in sites.chain(pickups.filter(|(node, _)| !node.is_empty())) {
            if !self.known.nodes.contains_key(node) {
                let way_out = "register it, or name its node under [sites] of the settings";
                self.add(Matter::Missing, place, format!("the network has no site {node}: {way_out}"));
            }
        }
    }

    fn goods(&mut self) {
        let tables = &self.read.tables;
        let prices: BTreeMap<(&str, &str), i64> = tables
            .prices
            .iter()
            .filter_map(|at| {
                Some(((at.row.item.as_str(), at.row.currency_code.as_str()), at.row.steps.first()?.each_minor))
            })
            .collect();
        for at in &tables.prices {
            if at.row.steps.iter().any(|step| step.each_minor == 0) {
                self.add(Matter::Look, at.place, format!("{} costs nothing", at.row.item));
            }
        }
        let tracked: BTreeMap<&str, (bool, bool)> = tables
            .items
            .iter()
            .filter_map(|at| {
                Some((at.row.item.as_str(), at.row.attributes.as_ref().map(|all| (all.track_lots, all.track_serials))?))
            })
            .collect();
        for at in &tables.stock {
            let line = &at.row.line;
            let (item, cost) = (item_of(line), line.cost.clone().unwrap_or_default());
            if line.quantity < 0 || cost.minor < 0 {
                let message =
                    format!("{} units of {item}, worth {}", line.quantity, money_text(cost.minor, &cost.currency_code));
                self.add(Matter::Impossible, at.place, format!("{message}: count them before you move"));
                continue;
            }
            if line.quantity == 0 && cost.minor != 0 {
                let worth = money_text(cost.minor, &cost.currency_code);
                self.add(Matter::Look, at.place, format!("0 units of {item} are worth {worth}, which is left out"));
            }
            let price = prices.get(&(item, cost.currency_code.as_str())).copied().unwrap_or_default();
            if line.quantity > 0 && price > 0 && cost.minor / line.quantity > TIMES_ITS_PRICE * price {
                let each = money_text(cost.minor / line.quantity, &cost.currency_code);
                let sold = money_text(price, &cost.currency_code);
                let message =
                    format!("a unit of {item} costs {each}, and sells for {sold}: is that the value of all units?");
                self.add(Matter::Look, at.place, message);
            }
            let units = line.units.first().cloned().unwrap_or_default();
            let (lots, serials) = tracked.get(item).copied().unwrap_or_default();
            if line.quantity > 0 && lots && units.lot.is_empty() {
                self.add(Matter::Impossible, at.place, format!("{item} is kept by lot, and the row names none"));
            }
            let named = i64::try_from(units.serials.len()).unwrap_or(i64::MAX);
            if line.quantity > 0 && serials && named != line.quantity {
                let message = format!("{item} has serial numbers: {} units, and {named} numbers", line.quantity);
                self.add(Matter::Impossible, at.place, message);
            }
        }
    }

    fn documents(&mut self) {
        let (tables, date) = (&self.read.tables, self.settings.date);
        for Joined { order, places, conflicts } in tables.purchase_orders() {
            let id = &order.purchase_order_id;
            for (line, place) in order.lines.iter().zip(&places) {
                let (units, item) = (line.quantity, line.stock_key.as_ref().map_or("", |key| key.item.as_str()));
                if units <= 0 || line.cost_minor < 0 {
                    self.add(Matter::Impossible, *place, format!("{units} units are still to come"));
                } else if line.cost_minor == 0 {
                    let message =
                        format!("{units} units of {item} on {id} have no price: they would arrive without a value");
                    self.add(Matter::Look, *place, message);
                }
            }
            for place in conflicts {
                let message = format!("{id} has another {HEADER} on {}", self.named(places[0], place));
                self.add(Matter::Impossible, place, message);
            }
            if BusinessDate::parse(&order.expected_date).is_ok_and(|day| day < date) {
                self.add(Matter::Look, places[0], format!("{id} was expected on {}", order.expected_date));
            }
        }
        let mut firsts: BTreeMap<&str, &At<Ordered>> = BTreeMap::new();
        for at in &tables.orders {
            let row = &at.row;
            if row.units <= 0 {
                self.add(Matter::Impossible, at.place, format!("{} units are still to be sent", row.units));
            }
            let first = *firsts.entry(&row.order).or_insert(at);
            let head = |row: &Ordered| {
                (row.customer.clone(), row.currency, row.terms, row.channel.clone(), row.pickup_node.clone())
            };
            if head(&first.row) != head(row) {
                let other = self.named(first.place, at.place);
                let message =
                    format!("{} has another customer, currency, payment, channel or site on {other}", row.order);
                self.add(Matter::Impossible, at.place, message);
            }
            if row.placed_ms.div_euclid(86_400_000) > date.days() + 1 {
                self.add(Matter::Impossible, at.place, format!("{} was placed after {date}", row.order));
            }
        }
        for at in &tables.invoices {
            let row = &at.row;
            if !row.is_payable && firsts.contains_key(self.settings.invoice(&row.number).as_str()) {
                let way_out = "name a text before the numbers of invoices as invoice_prefix in the settings";
                self.add(
                    Matter::Doubled,
                    at.place,
                    format!("an open order has the number {} as well: {way_out}", row.number),
                );
            }
            if row.date > date {
                self.add(
                    Matter::Look,
                    at.place,
                    format!("{} is of {}, and the old books end on {date}", row.number, row.date),
                );
            }
            if row.open_minor == 0 {
                self.add(Matter::Look, at.place, format!("{} is paid, and left out", row.number));
            }
        }
    }

    fn accounts(&mut self) {
        for at in &self.read.tables.balances {
            let row = &at.row;
            match books::side(&row.account, self.settings, &self.known.accounts) {
                Err(why) if row.minor != 0 => self.add(Matter::Missing, at.place, why),
                Err(_) | Ok(Side::Books(_) | Side::Explained(_)) => {}
            }
        }
    }
}

/// Checks everything that was read, and returns the findings.
#[must_use]
pub fn check(read: &Read, settings: &Settings, known: &Known) -> Vec<Finding> {
    let mut checks = Checks { read, settings, known, found: Vec::new() };
    checks.all_doubled();
    checks.references();
    checks.goods();
    checks.documents();
    checks.accounts();
    checks.found
}

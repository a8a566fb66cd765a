//! Reads an item's demand from the tables of sales and stock. Each query reads one run of an index.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use desk_base::sales::date_of;
use desk_catalog::prices;
use kit::store::{Connection, Row, StoreError, from_row, params};
use kit::web::locale::Locale;
use stockmesh_desk_core::demand::{DayUnits, HISTORY_DAYS, SiteHistory, gaps};
use stockmesh_desk_core::promotions::demand::Lifts;
use stockmesh_forecast::{Price, Series};
use stockmesh_office_proto::v1::{ChannelDemand, SalesImportState};
use stockmesh_pricing::Market;
use stockmesh_types::{BusinessDate, Currency, Quantity};

use super::promoted::PromotionCalendar;

/// Period of return rates, costs and channels.
pub const RECENT_DAYS: i64 = 91;
/// Prices of series are in hundredths of a minor unit, because a gram costs less than one.
const PRICE_SCALE: i64 = 100;
/// Smaller changes of the day's mean price come from rounding and single discounts.
const PRICE_STEP_PERCENT: i64 = 5;

/// Context that the histories of all items share.
pub struct Window {
    pub today: i64,
    pub locale: Locale,
    last_imported_day: i64,
    /// By site, the days that its imported history lacks.
    gaps: BTreeMap<String, Vec<Range<i64>>>,
    promotions: PromotionCalendar,
}

impl Window {
    pub fn new(connection: &Connection, locale: Locale, today: i64) -> Result<Self, StoreError> {
        let sql = "SELECT coalesce(max(to_date), '') FROM sales_import WHERE state = ?1";
        let last: String = connection.one(sql, params![i32::from(SalesImportState::Booked)])?;
        let promotions = PromotionCalendar::load(connection, &locale, today)?;
        let sql = "SELECT DISTINCT period, node FROM sales_sum WHERE level = 1 AND period >= ?1 AND period <= ?2 \
                   AND length(period) = 10 AND imported_units_sold > 0 ORDER BY period, node";
        let mut imported: BTreeMap<String, Vec<i64>> = BTreeMap::new();
        connection.each(sql, params![date_of(today - HISTORY_DAYS), last], |row| {
            let day = row.parse("period", |date| BusinessDate::parse(date).ok())?.days();
            imported.entry(row.get("node")?).or_default().push(day);
            Ok(())
        })?;
        Ok(Self {
            gaps: imported.into_iter().map(|(node, days)| (node, gaps(&days))).collect(),
            today,
            locale,
            promotions,
            last_imported_day: BusinessDate::parse(&last).map_or(0, BusinessDate::days),
        })
    }

    pub fn first_moment(&self, day: i64) -> i64 {
        self.locale.first_moment(BusinessDate::from_days(day))
    }
}

pub struct ItemDemand {
    pub item: String,
    pub category: String,
    /// By site, where the item was held or sold.
    pub series: BTreeMap<String, Series>,
    /// Today's selling price without tax; 0: not known.
    pub price_minor: i64,
    /// By site, where the item was or will be promoted.
    pub lifts: BTreeMap<String, Lifts>,
}

impl ItemDemand {
    /// One of its series without promotions, for a model to learn from.
    pub fn ordinary<'a>(&self, series: &'a Series) -> Cow<'a, Series> {
        self.lifts.get(&series.site).map_or(Cow::Borrowed(series), |lifts| lifts.ordinary(series))
    }
}

/// A day's sales at all sites, in the company's currency.
struct DaySales {
    day: i64,
    units: Quantity,
    net_minor: i64,
}

type Histories = BTreeMap<String, SiteHistory>;

from_row! { DayUnits { day, units } }

pub fn load(connection: &Connection, window: &Window, item: &str) -> Result<ItemDemand, StoreError> {
    let sql = "SELECT category_id FROM catalog_item JOIN item_product USING (product_id) WHERE item = ?1";
    let category: String = connection.optional(sql, params![item])?.unwrap_or_default();
    let mut histories = stock_histories(connection, window, item)?;
    let lifts = window.promotions.lifts(connection, item, histories.keys())?;
    // The model would take a promotion's price for a lasting one, and count its uplift twice.
    let is_promoted = |sales: &DaySales| lifts.values().any(|site| site.has(sales.day));
    let (promoted, ordinary): (Vec<_>, Vec<_>) =
        add_sales(connection, window, item, &mut histories)?.into_iter().partition(is_promoted);
    let mut prices = paid_prices(if ordinary.is_empty() { &promoted } else { &ordinary });
    add_planned_prices(connection, window, item, &mut prices)?;
    let sql = "SELECT node, day, units FROM demand_shift WHERE item = ?1 AND sold_day >= ?2 \
               UNION ALL SELECT sold_node, sold_day, -units FROM demand_shift WHERE item = ?1 AND sold_day >= ?2 \
               UNION ALL SELECT node, day, -units FROM demand_large_order WHERE item = ?1 AND is_one_off = 1";
    connection.each(sql, params![item, window.today - HISTORY_DAYS], |row| add(&mut histories, row, row.read()?))?;

    let series = histories.into_iter().filter_map(|(site, history)| {
        let periods = history.periods(
            window.today,
            window.last_imported_day,
            window.gaps.get(&site).map_or(&[][..], Vec::as_slice),
        )?;
        let first = BusinessDate::from_days(window.today - periods.len() as i64);
        let (item, category, prices) = (item.to_owned(), category.clone(), prices.clone());
        Some((site.clone(), Series { site, item, category, first, periods, prices, like: None }))
    });
    let series = series.collect();
    let price = prices.iter().rfind(|price| price.from.days() <= window.today);
    let price_minor = price.map_or(0, |price| (price.amount + PRICE_SCALE / 2) / PRICE_SCALE);
    Ok(ItemDemand { item: item.to_owned(), category, series, price_minor, lifts })
}

fn stock_histories(connection: &Connection, window: &Window, item: &str) -> Result<Histories, StoreError> {
    let mut histories = Histories::new();
    let levels = "SELECT node, sellable - allocated AS available FROM stock_level INDEXED BY stock_level_item \
                  WHERE item = ?1 AND node <> ''";
    let changes = "SELECT day, sellable - allocated AS units FROM stock_day \
                   WHERE item = ?1 AND node = ?2 AND day >= ?3 ORDER BY day";
    connection.each(levels, params![item], |row| {
        let node: String = row.get("node")?;
        let stock_changes = connection.all(changes, params![item, node, window.today - HISTORY_DAYS])?;
        histories.insert(node, SiteHistory { sales: Vec::new(), stock_changes, available: row.get("available")? });
        Ok(())
    })?;
    Ok(histories)
}

/// A site without a level has not had the item since the move from the old system, and is left out.
fn add(histories: &mut Histories, row: &Row<'_>, sale: DayUnits) -> Result<(), StoreError> {
    if let Some(history) = row.parse("node", |node| Some(histories.get_mut(node)))? {
        history.sales.push(sale);
    }
    Ok(())
}

fn add_sales(
    connection: &Connection,
    window: &Window,
    item: &str,
    histories: &mut Histories,
) -> Result<Vec<DaySales>, StoreError> {
    let sql = "SELECT period, node, units_sold + imported_units_sold AS units, CASE WHEN currency = ?3 \
               THEN sales_minor + deductions_minor - returns_minor + imported_sales_minor ELSE 0 END AS net_minor \
               FROM sales_sum INDEXED BY sales_sum_by_item WHERE level = 0 AND item = ?1 AND period >= ?2 ORDER BY period";
    let mut days: Vec<DaySales> = Vec::new();
    connection.each(sql, params![item, date_of(window.today - HISTORY_DAYS), window.locale.currency()], |row| {
        let day = row.parse("period", |date| BusinessDate::parse(date).ok())?.days();
        let (units, net_minor): (Quantity, i64) = (row.get("units")?, row.get("net_minor")?);
        match days.last_mut() {
            _ if units <= 0 || net_minor <= 0 || day >= window.today => {}
            Some(last) if last.day == day => {
                last.units += units;
                last.net_minor += net_minor;
            }
            _ => days.push(DaySales { day, units, net_minor }),
        }
        add(histories, row, DayUnits { day, units })
    })?;
    Ok(days)
}

/// The changes of the price that customers paid, and the last price.
fn paid_prices(days: &[DaySales]) -> Vec<Price> {
    let mut prices: Vec<Price> = Vec::new();
    for (number, sales) in (1..).zip(days) {
        let amount = sales.net_minor.saturating_mul(PRICE_SCALE) / sales.units;
        let is_step = |last: &Price| (amount - last.amount).abs() > last.amount / (100 / PRICE_STEP_PERCENT);
        if number == days.len() || prices.last().is_none_or(is_step) {
            prices.push(Price { from: BusinessDate::from_days(sales.day), amount });
        }
    }
    prices
}

/// Continues the paid prices in proportion to the price list, whose own amounts may include tax.
fn add_planned_prices(
    connection: &Connection,
    window: &Window,
    item: &str,
    prices: &mut Vec<Price>,
) -> Result<(), StoreError> {
    let (Some(&Price { from, amount }), Ok(currency)) = (prices.last(), Currency::new(window.locale.currency())) else {
        return Ok(());
    };
    let list = prices::list_of(connection, [item])?;
    let listed = |day| list.charged(item, &Market { channel: "", currency, day }).map(|price| price.each_minor(1));
    let periods = list.of_item(item).iter().map(|price| &price.period);
    let edges = periods.flat_map(|period| [Some(period.from.days()), period.until.map(|last| last.days() + 1)]);
    let days = edges.flatten().filter(|day| *day > from.days()).map(BusinessDate::from_days);
    let planned: BTreeMap<BusinessDate, i64> = days.filter_map(|day| Some((day, listed(day)?))).collect();
    if let Some(base) = listed(from).or(planned.values().next().copied()).filter(|base| *base > 0) {
        prices
            .extend(planned.into_iter().map(|(from, each)| Price { from, amount: amount.saturating_mul(each) / base }));
    }
    Ok(())
}

/// An item's sales at all sites. Money is of days without returns, in the company's currency, where the cost is known.
pub struct SalesTotals {
    pub sold: Quantity,
    pub returned: Quantity,
    pub costed_units: Quantity,
    pub net_minor: i64,
    pub cost_minor: i64,
}

from_row! { SalesTotals { sold, returned, costed_units, net_minor, cost_minor } }

/// `days` count from today.
pub fn totals(
    connection: &Connection,
    window: &Window,
    item: &str,
    days: Range<i64>,
) -> Result<SalesTotals, StoreError> {
    let sql = "SELECT coalesce(sum(sold), 0) AS sold, coalesce(sum(returned), 0) AS returned, \
               coalesce(sum(sold) FILTER (WHERE is_costed), 0) AS costed_units, \
               coalesce(sum(net) FILTER (WHERE is_costed), 0) AS net_minor, \
               coalesce(sum(cost) FILTER (WHERE is_costed), 0) AS cost_minor FROM (\
               SELECT units_sold + imported_units_sold AS sold, units_returned + imported_units_returned AS returned, \
               sales_minor + deductions_minor + imported_sales_minor AS net, -cost_minor - imported_cost_minor AS cost, \
               currency = ?4 AND cost_minor + imported_cost_minor < 0 AND units_returned + imported_units_returned = 0 \
               AS is_costed FROM sales_sum INDEXED BY sales_sum_by_item \
               WHERE level = 0 AND item = ?1 AND period >= ?2 AND period < ?3) AS days";
    let [from, to] = [days.start, days.end].map(|day| date_of(window.today + day));
    connection.one(sql, params![item, from, to, window.locale.currency()])
}

/// By site: restocked returns as a share of its recent sales. Imported sales don't count, because they don't say what became of returns.
pub fn resellable_shares(
    connection: &Connection,
    window: &Window,
    item: &str,
) -> Result<BTreeMap<String, f64>, StoreError> {
    /// One early return must not stop all purchases.
    const MIN_SOLD: i64 = 20;
    let by_site = |row: &Row<'_>| Ok((row.get::<String>("node")?, row.get::<Quantity>("units")?));
    let sql = "SELECT node, sum(quantity) AS units FROM stock_movement INDEXED BY stock_movement_inward \
               WHERE to_state = 'sellable' AND item = ?1 AND time_ms >= ?2 AND kind = 'restocked' GROUP BY node";
    let from = window.today - RECENT_DAYS;
    let restocked = BTreeMap::from_iter(connection.all_with(sql, params![item, window.first_moment(from)], by_site)?);
    if restocked.is_empty() {
        return Ok(BTreeMap::new());
    }
    let sql = "SELECT node, sum(units_sold) AS units FROM sales_sum INDEXED BY sales_sum_by_item \
               WHERE level = 0 AND item = ?1 AND period >= ?2 GROUP BY node";
    let shares =
        connection.all_with(sql, params![item, date_of(from)], by_site)?.into_iter().filter_map(|(node, sold)| {
            let share = *restocked.get(&node)? as f64 / sold.max(MIN_SOLD) as f64;
            Some((node, share.min(1.0)))
        });
    Ok(shares.collect())
}

from_row! { ChannelDemand { channel, quantity } }

/// Recent demand at a site, today's included.
pub fn by_channel(
    connection: &Connection,
    today: i64,
    item: &str,
    node: &str,
) -> Result<Vec<ChannelDemand>, StoreError> {
    let sql = "SELECT channel, sum(units) AS quantity FROM (\
               SELECT node, channel, units_sold + imported_units_sold AS units FROM sales_sum \
               INDEXED BY sales_sum_by_item WHERE level = 0 AND item = ?1 AND period > ?3 \
               UNION ALL SELECT node, channel, units FROM demand_shift WHERE item = ?1 AND sold_day > ?4 \
               UNION ALL SELECT sold_node, channel, -units FROM demand_shift WHERE item = ?1 AND sold_day > ?4\
               ) AS demand WHERE node = ?2 GROUP BY channel HAVING sum(units) > 0 ORDER BY channel";
    connection.all(sql, params![item, node, date_of(today - RECENT_DAYS), today - RECENT_DAYS])
}

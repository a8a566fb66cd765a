//! Sales, discount, returns and margin of a promotion, or of the shops' own codes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use desk_base::sales::{self, date_of};
use kit::Desk;
use kit::store::{Connection, Row, StoreError, from_row, params};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::planning::day_of;
use stockmesh_office_proto::v1::{
    GetPromotionResultsRequest, GetPromotionResultsResponse, ListShopDiscountsRequest, ListShopDiscountsResponse,
    PromotionFigures,
};
use stockmesh_types::{BusinessDate, LogTime, Reject, invalid};

use super::{manage, uplift};
use crate::promotions::{UnitCost, unit_costs};

const MAX_CODES: usize = 1_000;
/// Days after the last order whose shipments still tell its cost.
const SHIPPING_DAYS: i64 = 7;

// Both give the lines of one document one after the other.
const ORDER_LINES: &str = "SELECT '' AS node, sold.order_id AS document, CASE WHEN ?1 = '' THEN code ELSE '' END AS code, \
    item, currency, quantity, discount_minor, net_minor, placed_ms AS time_ms, coalesce(undone.units, 0) AS cancelled, \
    (SELECT coalesce(sum(back.units), 0) FROM promotion_return AS back WHERE sale_node = '' \
    AND back.document = sold.order_id AND back.line = sold.line) AS returned \
    FROM order_discount AS sold INDEXED BY order_discount_by_promotion \
    LEFT JOIN promotion_cancelled AS undone ON undone.order_id = sold.order_id AND undone.line = sold.line \
    WHERE promotion_id = ?1 AND placed_ms >= ?2 AND placed_ms < ?3 AND sold.cancelled = 0 ORDER BY placed_ms, sold.order_id";
const TILL_LINES: &str = "SELECT node, sale_id AS document, '' AS code, item, currency, quantity, discount_minor, net_minor, \
    time_ms, 0 AS cancelled, (SELECT coalesce(sum(units), 0) FROM promotion_return AS back WHERE sale_node = sold.node \
    AND back.document = sold.sale_id AND back.item = sold.item) AS returned \
    FROM promotion_sale AS sold INDEXED BY promotion_sale_by_promotion \
    WHERE promotion_id = ?1 AND time_ms >= ?2 AND time_ms < ?3 ORDER BY time_ms, node, sale_id";

struct SoldLine {
    /// Empty for an order.
    node: String,
    document: String,
    /// Empty for delivery.
    item: String,
    quantity: i64,
    discount_minor: i64,
    net_minor: i64,
    time_ms: i64,
    cancelled: i64,
    returned: i64,
}

from_row! { SoldLine { node, document, item, quantity, discount_minor, net_minor, time_ms, cancelled, returned } }
from_row! { UnitCost { minor, units } }

/// The units of an item that customers kept.
struct KeptUnits {
    units: i64,
    net_minor: i64,
    days: Range<i64>,
    cost: Option<UnitCost>,
}

#[derive(Default)]
struct Tally {
    figures: PromotionFigures,
    last_document: (String, String),
    items: BTreeMap<String, KeptUnits>,
}

impl Tally {
    fn add(&mut self, line: SoldLine) {
        let (figures, units, document) =
            (&mut self.figures, line.quantity - line.cancelled, (line.node, line.document));
        if units <= 0 && !line.item.is_empty() {
            return;
        }
        if document != self.last_document {
            *(if document.0.is_empty() { &mut figures.orders } else { &mut figures.till_sales }) += 1;
            self.last_document = document;
        }
        if line.item.is_empty() {
            figures.discount_minor += line.discount_minor;
            return;
        }
        let (part, returned) =
            (|minor, units| UnitCost { minor, units: line.quantity }.of(units), line.returned.min(units));
        let (net_minor, returned_minor) = (part(line.net_minor, units), part(line.net_minor, returned));
        figures.units += units;
        figures.net_minor += net_minor;
        figures.discount_minor += part(line.discount_minor, units);
        figures.returned_units += returned;
        figures.returned_minor += returned_minor;
        let day = LogTime(line.time_ms).date().days();
        let kept =
            self.items.entry(line.item).or_insert(KeptUnits { units: 0, net_minor: 0, days: day..day, cost: None });
        kept.units += units - returned;
        kept.net_minor += net_minor - returned_minor;
        kept.days = kept.days.start.min(day)..kept.days.end.max(day + 1 + SHIPPING_DAYS);
    }
}

/// The average cost that the books gave an item's sales. Days with returns are left out, because their cost is netted.
fn booked_cost(
    connection: &Connection,
    item: &str,
    currency: &str,
    days: &Range<i64>,
) -> Result<Option<UnitCost>, StoreError> {
    let sql = "SELECT -sum(cost_minor) AS minor, sum(units_sold) AS units FROM sales_sum INDEXED BY sales_sum_by_item \
               WHERE level = 0 AND item = ?1 AND period >= ?2 AND period < ?3 AND currency = ?4 \
               AND units_sold > 0 AND units_returned = 0 AND cost_minor < 0 HAVING count(*) > 0";
    connection.optional(sql, params![item, date_of(days.start), date_of(days.end), currency])
}

/// By falling discount. An empty id stands for the shops' own codes.
async fn figures(desk: &Desk, promotion_id: String, span_ms: Range<i64>) -> Result<Vec<PromotionFigures>, Reject> {
    let read = move |connection: &Connection| {
        let mut tallies = BTreeMap::<(String, String), Tally>::new();
        for sql in [ORDER_LINES, TILL_LINES] {
            connection.each(sql, params![promotion_id, span_ms.start, span_ms.end], |row: &Row<'_>| {
                tallies.entry((row.get("code")?, row.get("currency")?)).or_default().add(row.read()?);
                Ok(())
            })?;
        }
        let (mut tallies, mut uncosted) = (Vec::from_iter(tallies), BTreeMap::<String, BTreeSet<String>>::new());
        tallies.sort_by_key(|(_, tally)| -tally.figures.discount_minor);
        tallies.truncate(MAX_CODES);
        for ((_, currency), tally) in &mut tallies {
            for (item, kept) in &mut tally.items {
                kept.cost = booked_cost(connection, item, currency, &kept.days)?;
                uncosted.entry(currency.clone()).or_default().extend(kept.cost.is_none().then(|| item.clone()));
            }
        }
        Ok((tallies, uncosted))
    };
    let ((tallies, uncosted), mut current) = (desk.readers.read(read).await?, BTreeMap::new());
    for (currency, items) in uncosted {
        // Without finance these costs stay unknown, as `costed_minor` shows.
        let costs = unit_costs(desk, items, &currency).await.unwrap_or_default();
        current.insert(currency, costs);
    }
    let finished = tallies.into_iter().map(|((code, currency_code), Tally { mut figures, items, .. })| {
        for (item, kept) in items {
            if let Some(cost) = kept.cost.or_else(|| current.get(&currency_code)?.get(&item).copied()) {
                figures.costed_minor += kept.net_minor;
                figures.margin_minor += kept.net_minor - cost.of(kept.units);
            }
        }
        PromotionFigures { code, currency_code, ..figures }
    });
    Ok(finished.collect())
}

pub async fn get(
    client: &ServiceClient,
    request: GetPromotionResultsRequest,
) -> Result<GetPromotionResultsResponse, Reject> {
    let (desk, id) = (&client.desk, manage::record(&client.desk, &request.promotion_id).await?.promotion_id);
    let (figures, locale, today) =
        (figures(desk, id.clone(), i64::MIN..i64::MAX).await?, desk.locale(), sales::today(desk));
    let days = desk.readers.read(move |connection| Ok(uplift::days(connection, &locale, &id, today.days())?)).await?;
    let today = today.to_string();
    let whole = days.iter().filter(|day| day.date < today);
    let (sold, baseline) = whole.fold((0_i128, 0_i128), |sum, day| {
        (sum.0 + i128::from(day.units), sum.1 + i128::from(day.baseline_thousandths))
    });
    let uplift_ppm = ((1_000 * sold - baseline) * 1_000_000).checked_div(baseline).and_then(|ppm| ppm.try_into().ok());
    Ok(GetPromotionResultsResponse { figures, days, uplift_ppm })
}

pub async fn of_shops(
    client: &ServiceClient,
    request: ListShopDiscountsRequest,
) -> Result<ListShopDiscountsResponse, Reject> {
    let (first, last) = (day_of("from_date", &request.from_date)?, day_of("to_date", &request.to_date)?);
    if last < first {
        return Err(invalid("to_date", "the last day is before the first"));
    }
    let [from_ms, until_ms] =
        [first, last + 1].map(|day| client.desk.locale().first_moment(BusinessDate::from_days(day)));
    Ok(ListShopDiscountsResponse { figures: figures(&client.desk, String::new(), from_ms..until_ms).await? })
}

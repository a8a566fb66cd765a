//! One item at one site: its history and forecast, computed on request, and people's corrections of both.

use desk_base::sales::{self, date_of};
use desk_catalog::items::catalog;
use kit::Desk;
use kit::store::{Connection, Stop, StoreError, audit, from_row, params};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::demand::{HISTORY_DAYS, units_of};
use stockmesh_desk_core::planning::{check_override, day_of, scored};
use stockmesh_forecast::{Forecast, Series};
use stockmesh_office_proto::v1::{
    DecideLargeOrderRequest, DecideLargeOrderResponse, DemandWeek, ForecastOverride, ForecastWeek, GetItemPlanRequest,
    GetItemPlanResponse, LargeOrder, OverrideForecastRequest, OverrideForecastResponse, RemoveForecastOverrideRequest,
    RemoveForecastOverrideResponse,
};
use stockmesh_replenishment::project;
use stockmesh_types::{ItemId, NodeId, Reason, Reject, invalid};

use super::context::PlanContext;
use super::item::ItemInput;
use super::lists::{Presenter, check_filters};
use super::rules::{reconsider, unknown_item};
use super::{CHANGE, READ, authorise, changes, runner};
use crate::planning::demand::{self, large_orders};

const PAST_WEEKS: usize = 52;
const COMING_WEEKS: u32 = 13;

from_row! { |row| ForecastOverride {
    override_id: row.get("id")?, item, node, first_date: date_of(row.get("first_day")?), last_date: date_of(row.get("last_day")?),
    quantity, reason, author, computed_quantity, actual_quantity: None, gain: None
} }

/// Reads an item's input, and passes it on with the index of a site; `None`: the item is not planned there. An empty `node` means any.
async fn read_item<T: Send + 'static>(
    desk: &Desk,
    item: &str,
    node: &str,
    read: impl FnOnce(&Connection, &PlanContext, ItemInput, Option<usize>) -> Result<T, Stop> + Send + 'static,
) -> Result<T, Reject> {
    ItemId::check(item).map_err(|reject| reject.field("item"))?;
    check_filters(desk, "", node).await?;
    if catalog::fresh_names(desk, [item.to_owned()].into()).await?.is_empty() {
        return Err(unknown_item("item", item));
    }
    let (context, item, node) = (runner::context(desk).await?, item.to_owned(), node.to_owned());
    let read = move |connection: &Connection| {
        let input = ItemInput::load(connection, &context, demand::load(connection, &context.window, &item)?)?;
        let index = input.item.sites.iter().position(|site| node.is_empty() || site.id == node);
        read(connection, &context, input, index)
    };
    desk.readers.read(read).await
}

fn not_planned() -> Reject {
    invalid("node", "the item is not planned at this site: give it a minimum or a rule there")
}

pub async fn get_item_plan(client: &ServiceClient, request: GetItemPlanRequest) -> Result<GetItemPlanResponse, Reject> {
    authorise(client, READ)?;
    let node = request.node.clone();
    let read = move |connection: &Connection, context: &PlanContext, input: ItemInput, index: Option<usize>| {
        let (input, presenter) =
            (input.with_overrides(connection)?, Presenter { connection, locale: &context.window.locale });
        let at_site = index.map(|index| site_plan(&presenter, context, &input, index)).transpose()?;
        Ok(GetItemPlanResponse {
            name: presenter.name(&input.item.id)?,
            nodes: input.rules.into_keys().collect(),
            segment: input.segment.code().to_owned(),
            ..at_site.unwrap_or(GetItemPlanResponse { node, ..Default::default() })
        })
    };
    read_item(&client.desk, &request.item, &request.node, read).await
}

fn site_plan(
    presenter: &Presenter<'_>,
    context: &PlanContext,
    input: &ItemInput,
    index: usize,
) -> Result<GetItemPlanResponse, StoreError> {
    let (connection, today, site) = (presenter.connection, context.window.today, &input.item.sites[index]);
    let (item, node, series) = (&input.item.id, &site.id, &input.series[&site.id]);
    let percent = |share: f64| (100.0 * share).round() as u32;
    let proposal = "SELECT id, body FROM planning_proposal WHERE item = ?1 AND node = ?2";
    let risks = "SELECT body FROM planning_risk WHERE item = ?1 AND node IN (?2, '') ORDER BY amount_minor DESC";
    let overrides = "SELECT * FROM planning_override WHERE item = ?1 AND node = ?2 ORDER BY last_day DESC LIMIT 50";
    let dismissed = "SELECT until_day FROM planning_hold WHERE item = ?1 AND node = ?2 AND refusal IS NULL";
    Ok(GetItemPlanResponse {
        node: node.clone(),
        warehouse: site.warehouse.clone().unwrap_or_default(),
        rule: input.rules.get(node).cloned(),
        history: past_weeks(series, today),
        forecast: (0..COMING_WEEKS).map(|week| coming_week(&site.forecast, today, 7 * week)).collect(),
        projected_stock: project(&input.item, node, &input.settings, 7 * COMING_WEEKS as usize),
        error_percent: site.forecast.basis.error.as_ref().map(|error| percent(error.wape)),
        pattern: site.forecast.basis.pattern.name().to_owned(),
        resellable_percent: percent(site.resellable_share),
        available: site.on_hand - site.committed,
        incoming: input.supply[node].position().incoming,
        proposal: connection.optional_with(proposal, params![item, node], |row| presenter.proposal(row))?,
        dismissed_until_date: connection.optional(dismissed, params![item, node])?.map(date_of).unwrap_or_default(),
        risks: connection.all_with(risks, params![item, node], |row| presenter.risk(row))?,
        overrides: connection.all_with(overrides, params![item, node], |row| Ok(scored(row.read()?, series)))?,
        large_orders: large_orders::list(connection, &context.window, series, today - HISTORY_DAYS)?,
        channels: demand::by_channel(connection, today, item, node)?,
        ..Default::default()
    })
}

fn past_weeks(series: &Series, today: i64) -> Vec<DemandWeek> {
    let weeks = series.periods.rchunks(7).take(PAST_WEEKS).enumerate().rev().map(|(age, days)| DemandWeek {
        first_date: date_of(today - 7 * (age as i64 + 1)),
        quantity: units_of(days),
        days_out_of_stock: days.iter().filter(|day| !day.in_stock).count() as u32,
    });
    weeks.collect()
}

fn coming_week(forecast: &Forecast, today: i64, first: u32) -> ForecastWeek {
    let (mean, demand) = (forecast.mean(first..first + 7), forecast.demand(first..first + 7));
    let (first_date, mean_thousandths) = (date_of(today + i64::from(first)), (1_000.0 * mean).round() as i64);
    ForecastWeek { first_date, mean_thousandths, low: demand.quantile(0.1), high: demand.quantile(0.9) }
}

pub async fn override_forecast(
    client: &ServiceClient,
    request: OverrideForecastRequest,
) -> Result<OverrideForecastResponse, Reject> {
    let (by, today) = (authorise(client, CHANGE)?, sales::today(&client.desk).days());
    let within = |reject: Reject| reject.within("forecast_override");
    let given = request.forecast_override.unwrap_or_default();
    NodeId::check(&given.node).map_err(|reject| within(reject.field("node")))?;
    let days = check_override(&given, today).map_err(within)?;
    let [first_day, last_day] = [days.start, days.end - 1].map(|day| today + i64::from(day));
    let ForecastOverride { item, node, quantity, reason, .. } = given;
    let computed = read_item(&client.desk, &item, &node, |_, _, input, index| {
        Ok(input.item.sites[index.ok_or_else(not_planned)?].forecast.mean(days).round() as i64)
    });
    let computed = computed.await.map_err(within)?;
    let write = move |connection: &Connection| {
        let key = params![item, node, first_day, last_day];
        connection.execute(
            "DELETE FROM planning_override WHERE item = ?1 AND node = ?2 AND first_day = ?3 AND last_day = ?4",
            key,
        )?;
        let overlaps =
            "SELECT 1 FROM planning_override WHERE item = ?1 AND node = ?2 AND last_day >= ?3 AND first_day <= ?4";
        if connection.exists(overlaps, key)? {
            return Err(
                within(invalid("first_date", "another override covers some of these days: remove it first")).into()
            );
        }
        let sql = "INSERT INTO planning_override (item, node, first_day, last_day, quantity, computed_quantity, reason, author) \
                   VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8) RETURNING *";
        let stored =
            connection.one(sql, &[key, params![quantity, computed, reason.trim(), by.to_string()]].concat())?;
        audit::record(connection, &by, "forecast.overridden", &format!("{item} at {node}: {computed} to {quantity}"))?;
        reconsider(connection, &item)?;
        Ok(OverrideForecastResponse { forecast_override: Some(stored) })
    };
    client.desk.writer.run(write).await
}

pub async fn remove_forecast_override(
    client: &ServiceClient,
    request: RemoveForecastOverrideRequest,
) -> Result<RemoveForecastOverrideResponse, Reject> {
    let (by, today) = (authorise(client, CHANGE)?, sales::today(&client.desk).days());
    let write = move |connection: &Connection| {
        let sql = "DELETE FROM planning_override WHERE id = ?1 AND last_day >= ?2 RETURNING *";
        let unknown =
            || Reject::new(Reason::UnknownDocument, "there is no such override, or it is over").field("override_id");
        let ForecastOverride { item, node, .. } =
            connection.optional(sql, params![request.override_id, today])?.ok_or_else(unknown)?;
        audit::record(connection, &by, "forecast.restored", &format!("{item} at {node}"))?;
        reconsider(connection, &item)?;
        Ok(RemoveForecastOverrideResponse {})
    };
    client.desk.writer.run(write).await
}

pub async fn decide_large_order(
    client: &ServiceClient,
    request: DecideLargeOrderRequest,
) -> Result<DecideLargeOrderResponse, Reject> {
    let by = authorise(client, CHANGE)?;
    let DecideLargeOrderRequest { item, node, date, is_one_off } = request;
    NodeId::check(&node).map_err(|reject| reject.field("node"))?;
    let day = day_of("date", &date)?;
    let flagged = read_item(&client.desk, &item, &node, move |connection, context, input, index| {
        let series = &input.series[&input.item.sites[index.ok_or_else(not_planned)?].id];
        let order =
            large_orders::list(connection, &context.window, series, day)?.pop().filter(|order| order.date == date);
        Ok(order.ok_or_else(|| invalid("date", "there was no large order on this day"))?)
    });
    let order = LargeOrder { is_one_off: Some(is_one_off), ..flagged.await? };
    let write = move |connection: &Connection| {
        large_orders::put(connection, &item, &node, day, &order)?;
        let action = if is_one_off { "large_order.excluded" } else { "large_order.included" };
        audit::record(connection, &by, action, &format!("{item} at {node} on {}", order.date))?;
        // The order has also shaped the factors that items share.
        changes::request_full_plan(connection)?;
        reconsider(connection, &item)?;
        Ok(DecideLargeOrderResponse {})
    };
    client.desk.writer.run(write).await
}

//! Gathers the input of one item's plan from a snapshot, and plans it.

use std::collections::{BTreeMap, BTreeSet};

use desk_catalog::items::catalog;
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::demand::units_of;
use stockmesh_desk_core::planning::{RuleSubject, rule_in_force, stocking};
use stockmesh_forecast::{Forecast, Series};
use stockmesh_office_proto::v1::PlanRule;
use stockmesh_replenishment::{
    Item, Margin, Offer, Plan, Proposal, RiskKind, SalesProfile, Segment, Settings, Site, Source, falling_margin,
};

use super::context::PlanContext;
use super::results::{ItemPlan, StoredProposal, revision};
use super::rules;
use super::supply::{self, SiteSupply};
use crate::planning::demand::{self, ItemDemand, RECENT_DAYS, SalesTotals, large_orders};
use crate::stock::ALL_SITES;

/// Period of a falling margin, and of large orders that ask for a review.
const LATELY_DAYS: i64 = 28;
/// Weeks of a proposal's small chart.
const PAST_WEEKS: usize = 12;
const COMING_WEEKS: u32 = 4;

/// Sites, each with the warehouse that refills it.
type Network = BTreeMap<String, Option<String>>;

pub struct ItemInput {
    pub item: Item,
    pub settings: Settings,
    pub segment: Segment,
    /// By site, like the next two.
    pub rules: BTreeMap<String, PlanRule>,
    pub series: BTreeMap<String, Series>,
    pub supply: BTreeMap<String, SiteSupply>,
}

impl ItemInput {
    /// With the computed forecasts, before overrides.
    pub fn load(connection: &Connection, context: &PlanContext, mut demand: ItemDemand) -> Result<Self, StoreError> {
        let (id, window) = (demand.item.clone(), &context.window);
        let (own_rules, mut supply) = (rules::of_item(connection, &id)?, supply::load(connection, &id, window.today)?);
        let general = own_rules.iter().find(|rule| rule.node.is_empty()).cloned().unwrap_or_default();
        let network = network(context, &demand, &supply, &own_rules);
        let forecasts = forecasts(connection, context, &mut demand, &network, &general.like_item)?;
        let recent = demand::totals(connection, window, &id, -RECENT_DAYS..1)?;
        let segment = Segment::parse(&general.segment).unwrap_or_else(|| computed_segment(&forecasts, &recent));
        let attributes = catalog::record(connection, &id)?.and_then(|item| item.attributes).unwrap_or_default();
        let shelf_life_days = Some(attributes.shelf_life_days).filter(|days| *days > 0);
        let mut lots =
            shelf_life_days.map_or(Ok(BTreeMap::new()), |days| supply::lots(connection, &id, days, &supply))?;
        let last_ordered = supply::last_ordered(connection, &id)?;
        let resellable = demand::resellable_shares(connection, window, &id)?;

        let (mut sites, mut rules) = (Vec::new(), BTreeMap::new());
        for ((node, warehouse), forecast) in network.into_iter().zip(forecasts) {
            let (terms, held) = (&context.sites[&node], supply.entry(node.clone()).or_default());
            let subject =
                RuleSubject { node: &node, segment, has_warehouse: warehouse.is_some(), minimum: held.level.minimum };
            let rule = rule_in_force(own_rules.iter().chain(&context.segment_rules), subject);
            sites.push(Site {
                id: node.clone(),
                warehouse,
                transfer_days: terms.transfer_days,
                review_days: terms.review_days,
                last_ordered: last_ordered.get(&node).copied(),
                rule: stocking(&rule),
                minimum_units: held.level.minimum.unwrap_or(0),
                storage_units: Some(rule.storage_units).filter(|units| *units > 0),
                forecast,
                resellable_share: resellable.get(&node).copied().unwrap_or(0.0),
                on_hand: held.position().on_hand,
                committed: held.level.units.allocated + held.level.units.reserved + held.outgoing,
                lots: lots.remove(&node).unwrap_or_default(),
                incoming: held.incoming.clone(),
            });
            rules.insert(node, rule);
        }
        // A backorder belongs to no site, so the first warehouse buys for it.
        if let Some(site) =
            sites.iter_mut().min_by_key(|site| (site.warehouse.is_some(), !context.sites[&site.id].is_warehouse))
        {
            site.committed += supply.get(ALL_SITES).map_or(0, |total| total.level.backordered);
        }
        let (offers, settings) = context.offers(connection, &id)?;
        let cost_minor =
            offers.iter().find_map(unit_cost).or(recent.cost_minor.checked_div(recent.costed_units)).unwrap_or(0);
        let transfer_pack_units =
            attributes.packs.iter().find(|pack| pack.name == "inner").map_or(1, |pack| pack.base_units);
        let item = Item {
            id,
            cost_minor,
            price_minor: demand.price_minor,
            shelf_life_days,
            transfer_pack_units,
            offers,
            sites,
        };
        Ok(Self { item, settings, segment, rules, series: demand.series, supply })
    }

    /// The days that are left of an override get their share of it.
    pub fn with_overrides(mut self, connection: &Connection) -> Result<Self, StoreError> {
        let sql = "SELECT node, first_day - ?2 AS from_day, last_day + 1 - ?2 AS to_day, quantity FROM planning_override \
                   WHERE item = ?1 AND last_day >= ?2";
        connection.each(sql, params![self.item.id, self.settings.today], |row| {
            let (node, from, to): (String, i64, u32) = (row.get("node")?, row.get("from_day")?, row.get("to_day")?);
            let per_day = row.get::<i64>("quantity")? as f64 / (i64::from(to) - from) as f64;
            let left = u32::try_from(from).unwrap_or(0)..to;
            if let Some(site) = self.item.sites.iter_mut().find(|site| site.id == node) {
                site.forecast.set(left.clone(), per_day * left.len() as f64);
            }
            Ok(())
        })?;
        Ok(self)
    }

    /// Adds what the list shows beside a proposal; `None`: a person has put it off.
    fn annotate(
        &self,
        connection: &Connection,
        context: &PlanContext,
        proposal: Proposal,
    ) -> Result<Option<StoredProposal>, StoreError> {
        let sql = "SELECT refusal FROM planning_hold WHERE item = ?1 AND node = ?2 AND until_day > ?3";
        let mut warnings = match connection
            .optional::<Option<String>, _>(sql, params![proposal.item, proposal.site, self.settings.today])?
        {
            Some(None) => return Ok(None),
            Some(Some(refusal)) => vec![format!("The last transfer fell short: {refusal}.")],
            None => Vec::new(),
        };
        let serves = |site: &&Site| site.id == proposal.site || site.warehouse.as_ref() == Some(&proposal.site);
        let served: Vec<&Site> = self.item.sites.iter().filter(serves).collect();
        let (mut weekly_demand, locale) = (vec![0; PAST_WEEKS], &context.window.locale);
        for series in served.iter().map(|site| &self.series[&site.id]) {
            weekly_demand
                .iter_mut()
                .rev()
                .zip(series.periods.rchunks(7))
                .for_each(|(sum, week)| *sum += units_of(week));
            if warnings.is_empty() {
                let orders =
                    large_orders::list(connection, &context.window, series, self.settings.today - LATELY_DAYS)?;
                warnings.extend(orders.iter().find(|order| order.is_one_off.is_none()).map(|order| {
                    let (units, site) = (locale.number(order.quantity), locale.site(&series.site));
                    format!("{site} had a large order of {units} on {}. Was it a one-off?", locale.day(&order.date))
                }));
            }
        }
        let week = |week: u32| {
            served.iter().map(|site| site.forecast.mean(7 * week..7 * week + 7)).sum::<f64>().round() as i64
        };
        let (weekly_forecast, position) =
            ((0..COMING_WEEKS).map(week).collect(), self.supply[&proposal.site].position());
        Ok(Some(StoredProposal { proposal, position, warnings, weekly_demand, weekly_forecast }))
    }
}

/// The sites that hold, sell, await or want an item, and their warehouses.
fn network(
    context: &PlanContext,
    demand: &ItemDemand,
    supply: &BTreeMap<String, SiteSupply>,
    rules: &[PlanRule],
) -> Network {
    let wanting = supply.iter().filter(|(_, site)| site.level.minimum.is_some() || !site.incoming.is_empty());
    let nodes = demand.series.keys().chain(wanting.map(|(node, _)| node)).chain(rules.iter().map(|rule| &rule.node));
    let mut nodes: BTreeSet<&String> = nodes.filter(|node| context.sites.contains_key(*node)).collect();
    if nodes.is_empty() && supply.get(ALL_SITES).is_some_and(|total| total.level.backordered > 0) {
        nodes.extend(context.sites.iter().min_by_key(|(_, terms)| !terms.is_warehouse).map(|(node, _)| node));
    }
    let mut network = Network::new();
    for node in &nodes {
        let terms = &context.sites[*node];
        let warehouse = terms.warehouses.iter().find(|warehouse| terms.is_assigned || nodes.contains(warehouse));
        network.extend(warehouse.map(|warehouse| (warehouse.clone(), None)));
        network.insert((*node).clone(), warehouse.cloned());
    }
    network
}

/// A forecast for each site of the network. Sites without a history get an empty series.
fn forecasts(
    connection: &Connection,
    context: &PlanContext,
    demand: &mut ItemDemand,
    network: &Network,
    like_item: &str,
) -> Result<Vec<Forecast>, StoreError> {
    let (model, today) = (context.model(demand), context.today());
    let like = (!like_item.is_empty()).then(|| demand::load(connection, &context.window, like_item)).transpose()?;
    let warehouses: BTreeSet<&String> = network.values().flatten().collect();
    let forecast = |node: &String| {
        let series = demand.series.entry(node.clone()).or_insert_with(|| {
            let (item, category) = (demand.item.clone(), demand.category.clone());
            Series { site: node.clone(), item, category, first: today, ..Series::default() }
        });
        series.like = like.as_ref().and_then(|like| {
            Some(context.model(like).forecast(&like.ordinary(like.series.get(node)?), today).basis.level)
        });
        // As a new item, it would be given its stores' demand a second time.
        if warehouses.contains(node) && series.like.is_none() && units_of(&series.periods) == 0 {
            return Forecast::exact(0.0);
        }
        let mut forecast = model.forecast(&demand.ordinary(&demand.series[node]), today);
        if let Some(lifts) = demand.lifts.get(node) {
            lifts.raise(&mut forecast, today.days());
        }
        forecast
    };
    Ok(network.keys().map(forecast).collect())
}

fn computed_segment(forecasts: &[Forecast], recent: &SalesTotals) -> Segment {
    let selling = || forecasts.iter().map(|forecast| &forecast.basis).filter(|basis| basis.level > 0.0);
    let sites = selling().count().max(1) as f64;
    Segment::of(&SalesProfile {
        weekly_units_per_site: 7.0 * selling().map(|basis| basis.level).sum::<f64>() / sites,
        season_peak: selling().map(|basis| basis.peak_season).sum::<f64>() / sites,
        sold: recent.sold,
        returned: recent.returned,
    })
}

fn unit_cost(offer: &Offer) -> Option<i64> {
    let first = offer.prices.breaks.iter().min_by_key(|price| price.from_units)?;
    Some((first.pack_price_minor as f64 * offer.rate? / offer.prices.pack() as f64).round() as i64)
}

pub fn plan(connection: &Connection, context: &PlanContext, demand: ItemDemand) -> Result<ItemPlan, StoreError> {
    let input = ItemInput::load(connection, context, demand)?.with_overrides(connection)?;
    let item = &input.item.id;
    let closed =
        Vec::from_iter(context.sites.iter().filter(|(_, terms)| terms.is_of_marketplace).map(|(id, _)| id.as_str()));
    let Plan { mut proposals, mut risks } =
        stockmesh_replenishment::plan_without_senders(&input.item, &input.settings, &closed);
    let is_ending = "SELECT 1 FROM catalog_item WHERE item = ?1 AND (lifecycle <> 'active' OR status <> 'active')";
    if connection.exists(is_ending, params![item])? {
        proposals.retain(|proposal| matches!(proposal.source, Source::Warehouse(_) | Source::Surplus(_)));
        risks.retain(|risk| !matches!(risk.kind, RiskKind::Stockout | RiskKind::Season));
    }
    let margin = |days| {
        let totals = demand::totals(connection, &context.window, item, days);
        totals.map(|sales| Margin {
            units: sales.costed_units,
            net_minor: sales.net_minor,
            cost_minor: sales.cost_minor,
        })
    };
    risks.extend(falling_margin(
        item,
        input.settings.today,
        margin(-RECENT_DAYS..-LATELY_DAYS)?,
        margin(-LATELY_DAYS..0)?,
    ));
    let annotated =
        proposals.into_iter().filter_map(|proposal| input.annotate(connection, context, proposal).transpose());
    let proposals = annotated.collect::<Result<_, _>>()?;
    Ok(ItemPlan { item: item.clone(), revision: revision(connection, item)?, segment: input.segment, proposals, risks })
}

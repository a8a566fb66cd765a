//! The margin check: each item at the lowest price that a promotion can leave of it, against its cost.

use std::collections::{BTreeMap, BTreeSet};

use crate::promotions::UnitCost;

use kit::Desk;
use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::promotions::days_of;
use stockmesh_desk_core::promotions::margin::{Reduced, Shelf, can_stack, lowest, margin_ppm};
use stockmesh_office_proto::v1::{
    GetPromotionMarginsRequest, GetPromotionMarginsResponse, PromotionMargin, PromotionState, SetMinimumMarginRequest,
    SetMinimumMarginResponse,
};
use stockmesh_pricing::promotions::{Level, Rule};
use stockmesh_pricing::{Price, PriceList, Scope};
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_types::{BusinessDate, Reject, country_code};

use super::targets::{self, Target};
use crate::prices;
use crate::promotions::{self, TaxRates, records};

const MAX_LISTED: usize = 1_000;

/// An item's lowest price in a currency, before its cost is known.
struct WorstCase {
    row: PromotionMargin,
    regular_net_micros: i128,
    net_micros: i128,
}

/// Whether some customer may get a rule's discount on a price, from `first` on.
fn meets(rule: &Promotion, price: &Price, first: BusinessDate) -> bool {
    let (scope, days) = (Scope::of(&price.channel), days_of(rule));
    let fits =
        |names: &[String], name: &str| name.is_empty() || names.is_empty() || names.iter().any(|one| one == name);
    (rule.currency_code.is_empty() || rule.currency_code == price.currency.code())
        && fits(&rule.channels, scope.channel)
        && fits(&rule.customer_groups, scope.group)
        && fits(&rule.countries, scope.country)
        && price.period.from.days() < days.end
        && price.period.until.is_none_or(|last| last.days() >= days.start.max(first.days()))
}

/// An open-ended price stays in the list when a later one takes its place.
fn is_replaced(list: &PriceList, price: &Price, first: BusinessDate) -> bool {
    let is_alike =
        |other: &&Price| (&other.channel, other.currency, other.period.until) == (&price.channel, price.currency, None);
    let is_later = |other: &Price| price.period.from < other.period.from && other.period.from <= first;
    price.period.until.is_none() && list.of_item(&price.item).iter().filter(is_alike).any(is_later)
}

/// An item's worst case in each of its currencies.
fn worst_cases(
    (own, others): (&Rule, &[Rule]),
    (target, list): (&Target, &PriceList),
    rates: &TaxRates,
    first: BusinessDate,
) -> Vec<WorstCase> {
    let (item, mut cases) = (target.item.as_str(), Vec::new());
    for price in
        list.of_item(item).iter().filter(|price| meets(own.terms(), price, first) && !is_replaced(list, price, first))
    {
        let (regular_minor, included_tax_ppm) = (price.each_minor(1), rates.included_ppm(price, &target.tax_class));
        let break_minor = price.steps.iter().map(|step| step.each_minor).fold(regular_minor, i64::min);
        let shelf = Shelf { item, regular_minor, break_minor, included_tax_ppm };
        let applies = |rule: &&Rule| rule.targets(item, &target.categories) && meets(rule.terms(), price, first);
        let reduced = lowest(own, &Vec::from_iter(others.iter().filter(applies)), &shelf);
        let partners = reduced.rules.iter().filter(|rule| rule.id() != own.id());
        let row = PromotionMargin {
            item: item.to_owned(),
            name: target.name.clone(),
            currency_code: price.currency.code().to_owned(),
            regular_minor,
            reduced_minor: reduced.minor(),
            combined_with: partners.map(|rule| rule.terms().name.clone()).collect(),
            ..Default::default()
        };
        // Goods that are free anyway lose nothing.
        if regular_minor > 0 {
            cases.push(WorstCase {
                row,
                regular_net_micros: Reduced::regular(&shelf).net_micros(),
                net_micros: reduced.net_micros(),
            });
        }
    }
    cases.sort_by_key(|case| (case.row.currency_code.clone(), case.net_micros));
    cases.dedup_by(|case, lower| case.row.currency_code == lower.row.currency_code);
    cases
}

/// Codes of currencies and countries are compared as text from here on.
pub fn normalise(rule: &mut Promotion) {
    rule.currency_code = rule.currency_code.trim().to_ascii_uppercase();
    for code in &mut rule.countries {
        let typed = code.trim().to_ascii_uppercase();
        country_code(&typed).clone_into(code);
    }
}

/// Paused promotions count, because they are resumed without a check.
fn started(connection: &Connection) -> Result<Vec<Rule>, kit::store::Stop> {
    let mut rules = Vec::new();
    for stage in [PromotionState::Running, PromotionState::Paused] {
        for rule in records::unexpired(connection, stage)? {
            rules.push(promotions::compile(&rule)?);
        }
    }
    Ok(rules)
}

fn is_low(net_micros: i128, cost: Option<UnitCost>, minimum_percent: u32) -> bool {
    let margin = cost.and_then(|cost| margin_ppm(net_micros, cost));
    net_micros == 0 || margin.is_some_and(|ppm| ppm < i64::from(minimum_percent) * 10_000)
}

/// Whether a change of prices lowers what a started promotion leaves of an item, to below the minimum margin.
pub async fn is_undercut(desk: &Desk, set: Vec<Price>, withdrawn: Vec<Price>) -> Result<bool, Reject> {
    if desk.readers.read(started).await?.is_empty() {
        return Ok(false);
    }
    let today = prices::today(desk);
    let rates = TaxRates::load(desk, &[], today).await?;
    let read = move |connection: &Connection| {
        let items: BTreeSet<&str> = set.iter().chain(&withdrawn).map(|price| price.item.as_str()).collect();
        let (rules, before) = (started(connection)?, prices::list_of(connection, items.iter().copied())?);
        let (mut after, mut lowered) = (before.clone(), BTreeMap::<String, Vec<WorstCase>>::new());
        withdrawn.iter().for_each(|price| drop(after.withdraw(price)));
        set.iter().for_each(|price| drop(after.set(price.clone())));
        for item in items {
            let target = targets::target(connection, item)?;
            for own in
                rules.iter().filter(|own| own.level() != Level::Delivery && own.targets(item, &target.categories))
            {
                let others = Vec::from_iter(rules.iter().filter(|other| can_stack(own, other)).cloned());
                let first = BusinessDate::from_days(today.days().max(days_of(own.terms()).start));
                let [old, new] =
                    [&before, &after].map(|list| worst_cases((own, &others), (&target, list), &rates, first));
                for case in new {
                    let currency = case.row.currency_code.clone();
                    // An item's first price is no cut.
                    if old.iter().any(|old| old.row.currency_code == currency && old.net_micros > case.net_micros) {
                        lowered.entry(currency).or_default().push(case);
                    }
                }
            }
        }
        Ok((lowered, promotions::minimum_margin_percent(connection)?))
    };
    let (lowered, minimum_percent) = desk.readers.read(read).await?;
    for (currency, cases) in lowered {
        let costs =
            promotions::unit_costs(desk, cases.iter().map(|case| case.row.item.clone()).collect(), &currency).await?;
        if cases.iter().any(|case| is_low(case.net_micros, costs.get(&case.row.item).copied(), minimum_percent)) {
            return Ok(true);
        }
    }
    Ok(false)
}

pub async fn check(desk: &Desk, own: Rule) -> Result<GetPromotionMarginsResponse, Reject> {
    let first = BusinessDate::from_days(prices::today(desk).days().max(days_of(own.terms()).start));
    let rates = TaxRates::load(desk, &own.terms().countries, first).await?;
    let read = move |connection: &Connection| {
        let others = Vec::from_iter(started(connection)?.into_iter().filter(|other| can_stack(&own, other)));
        let (mut by_currency, mut without_price) = (BTreeMap::<String, Vec<WorstCase>>::new(), 0);
        for target in if own.level() == Level::Delivery { Vec::new() } else { targets::targets(connection, &own)? } {
            let list = prices::list_of(connection, [target.item.as_str()])?;
            let cases = worst_cases((&own, &others), (&target, &list), &rates, first);
            without_price += i64::from(cases.is_empty());
            cases
                .into_iter()
                .for_each(|case| by_currency.entry(case.row.currency_code.clone()).or_default().push(case));
        }
        let minimum_percent = promotions::minimum_margin_percent(connection)?;
        Ok((by_currency, GetPromotionMarginsResponse { minimum_percent, without_price, ..Default::default() }))
    };
    let (by_currency, mut found) = desk.readers.read(read).await?;
    for (currency, cases) in by_currency {
        let items = cases.iter().map(|case| case.row.item.clone()).collect();
        let costs = promotions::unit_costs(desk, items, &currency).await?;
        for WorstCase { mut row, regular_net_micros, net_micros } in cases {
            let cost = costs.get(&row.item).copied();
            [row.regular_margin_ppm, row.margin_ppm] =
                [regular_net_micros, net_micros].map(|net| margin_ppm(net, cost?));
            row.is_low = is_low(net_micros, cost, found.minimum_percent);
            found.checked += 1;
            found.low += i64::from(row.is_low);
            found.without_cost += i64::from(cost.is_none());
            found.margins.push(row);
        }
    }
    found.margins.sort_by_key(|row| (!row.is_low, row.margin_ppm));
    found.margins.truncate(MAX_LISTED);
    Ok(found)
}

pub async fn get(
    client: &ServiceClient,
    request: GetPromotionMarginsRequest,
) -> Result<GetPromotionMarginsResponse, Reject> {
    let mut rule = request.rule.unwrap_or_default();
    normalise(&mut rule);
    check(&client.desk, Rule::read(&rule).map_err(|reject| reject.within("rule"))?).await
}

pub async fn set_minimum(
    client: &ServiceClient,
    request: SetMinimumMarginRequest,
) -> Result<SetMinimumMarginResponse, Reject> {
    client.check_threshold()?;
    let by = client.credentials().caller.principal().clone();
    let waits = client
        .desk
        .writer
        .run(move |connection| promotions::set_minimum_margin(connection, &by, request.percent))
        .await?;
    Ok(SetMinimumMarginResponse { waits })
}

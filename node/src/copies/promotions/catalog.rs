//! The desk's promotions, indexed for the engine, and the reductions, multi-buys and basket offers of tablets, which have no engine.

use std::collections::BTreeMap;

use stockmesh_pricing::Market;
use stockmesh_pricing::budgets::Limited;
use stockmesh_pricing::promotions::{Allowance, Basket, Level, Line, Promotions, Rule, Share};
use stockmesh_proto::desk::v1::{PromotedItem, PromotionCatalog, PromotionKind};
use stockmesh_proto::feed::v1::LinePromotion;
use stockmesh_types::{BusinessDate, LogTime};

use super::{Counter, SitePromotions};

const MINUTE_MS: i64 = 60_000;
const DAY_MINUTES: i64 = 1_440;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    pub lent: Limited,
    pub per_customer: bool,
}

#[derive(Debug, Default)]
pub struct Catalog {
    pub version: String,
    pub rules: Promotions,
    /// Price reductions without any limit.
    unconditional: Promotions,
    /// Multi-buys without any limit or further condition.
    multibuys: Promotions,
    /// Those two, and the basket offers without any limit: all that a tablet knows.
    offline: Promotions,
    limits: BTreeMap<String, Limits>,
    /// Promotions by their unlimited codes.
    pub codes: BTreeMap<String, String>,
    items: BTreeMap<String, PromotedItem>,
}

fn is_plain_multibuy(rule: &Rule) -> bool {
    let terms = rule.terms();
    matches!(terms.kind(), PromotionKind::BuyGet | PromotionKind::SetPrice)
        && (terms.min_spend_minor, terms.min_quantity, terms.max_units_per_item, terms.max_discount_minor)
            == (0, 0, 0, 0)
        && terms.qualifiers.is_none()
        && terms.floors.is_empty()
        && terms.customer_groups.is_empty()
        && !(terms.needs_code || terms.first_order_only)
}

/// A percentage, an amount or tiers that depend on the basket, and on nothing but the amounts and units of their own goods.
fn is_plain_basket_offer(rule: &Rule) -> bool {
    let terms = rule.terms();
    matches!(terms.kind(), PromotionKind::Percent | PromotionKind::Amount | PromotionKind::Tiers)
        && !rule.is_price_reduction()
        && (terms.set_quantity, terms.max_applications, terms.max_units_per_item) == (0, 0, 0)
        && terms.qualifiers.is_none()
        && terms.floors.is_empty()
        && terms.customer_groups.is_empty()
        && !(terms.needs_code || terms.first_order_only || terms.amount_before_tax)
}

impl Catalog {
    pub fn new(version: String, fetched: PromotionCatalog) -> Self {
        let items = fetched.items.into_iter().map(|item| (item.item.clone(), item)).collect();
        let (mut catalog, mut rules) = (Self { version, items, ..Self::default() }, Vec::new());
        for one in fetched.promotions {
            // A promotion that this release can't read is none.
            let Ok(rule) = Rule::read(&one.promotion.unwrap_or_default()) else { continue };
            let lent = Limited { budget: one.has_budget, uses: one.has_use_limit };
            catalog.limits.insert(rule.id().to_owned(), Limits { lent, per_customer: one.has_customer_limit });
            catalog.codes.extend(one.codes.into_iter().map(|code| (code, rule.id().to_owned())));
            rules.push(rule);
        }
        let is_plain = |rule: &&Rule| rule.is_price_reduction() && catalog.limits(rule.id()) == Limits::default();
        let unconditional = rules.iter().filter(is_plain).cloned().collect();
        let is_free = |rule: &&Rule| is_plain_multibuy(rule) && catalog.limits(rule.id()) == Limits::default();
        let multibuys = rules.iter().filter(is_free).cloned().collect();
        let is_known = |rule: &&Rule| {
            is_plain(rule)
                || is_free(rule)
                || (is_plain_basket_offer(rule) && catalog.limits(rule.id()) == Limits::default())
        };
        let offline = rules.iter().filter(is_known).cloned().collect();
        Self { unconditional, multibuys, offline, rules: rules.into_iter().collect(), ..catalog }
    }

    pub fn limits(&self, promotion_id: &str) -> Limits {
        self.limits.get(promotion_id).copied().unwrap_or_default()
    }

    pub fn categorised<'a>(&'a self, line: &Line<'a>) -> Line<'a> {
        Line { categories: self.items.get(line.item).map_or(&[], |item| &item.categories), ..*line }
    }
}

impl Counter {
    /// An anonymous customer's basket. Promotions follow the wall clock, as they do at the desk.
    pub(super) fn basket<'a>(&'a self, lines: &'a [Line<'a>], time_ms: i64) -> Basket<'a> {
        let begun = self.offsets.partition_point(|(from_ms, _)| *from_ms <= time_ms);
        let seconds = self.offsets.get(begun.saturating_sub(1)).map_or(0, |(_, seconds)| *seconds);
        let local_ms = time_ms + i64::from(seconds) * 1_000;
        let market = Market { channel: &self.channel, currency: self.currency, day: LogTime(local_ms).date() };
        let minute = u32::try_from(local_ms / MINUTE_MS % DAY_MINUTES).unwrap_or(0);
        Basket { minute, site: self.node.as_str(), country: &self.country, ..Basket::new(market, lines) }
    }

    /// Whether a promotion can ever apply here. A sale at a till is no first order.
    pub(super) fn offers(&self, rule: &Rule) -> bool {
        let terms = rule.terms();
        let allows = |named: &[String], own: &str| named.is_empty() || named.iter().any(|name| name == own);
        allows(&terms.channels, &self.channel)
            && allows(&terms.sites, self.node.as_str())
            && allows(&terms.countries, &self.country)
            && ["", self.currency.code()].contains(&terms.currency_code.as_str())
            && rule.level() != Level::Delivery
            && !terms.first_order_only
    }
}

pub fn line_promotion(share: &Share<'_>, code: String) -> LinePromotion {
    let (promotion_id, name) = (share.rule.id().to_owned(), share.rule.terms().name.clone());
    LinePromotion { promotion_id, name, code, discount_minor: share.discount_minor }
}

/// The reduced price of an item, whatever else is in the basket.
#[derive(Clone, Debug, PartialEq)]
pub struct UnitOffer {
    /// Names of its promotions.
    pub name: String,
    /// Discounts on one unit.
    pub promotions: Vec<LinePromotion>,
    pub each_minor: i64,
    /// Lowest price of the 30 days before.
    pub prior_each_minor: Option<i64>,
    /// 0: no end.
    pub until_ms: i64,
}

/// A multi-buy as `static/till-offers.js` computes it: `get` of each `buy + get` units are reduced, or else each `set` costs `amount_minor`.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
pub struct Multibuy {
    id: String,
    name: String,
    buy: i64,
    get: i64,
    percent_ppm: u32,
    set: i64,
    amount_minor: i64,
    /// Most sets in a basket; 0: any number.
    most: i64,
    /// 0: no end.
    until_ms: i64,
}

/// An offer on a basket's amount or units, as `static/till-offers.js` computes it.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
struct BasketOffer {
    id: String,
    name: String,
    /// Position in the order of application.
    rank: usize,
    /// It comes after the item discounts.
    order: bool,
    /// Threshold, percentage and amount.
    tiers: Vec<(i64, u32, i64)>,
    by_quantity: bool,
    /// Its amount is taken off each unit.
    each: bool,
    min_spend: i64,
    min_quantity: i64,
    after_discounts: bool,
    /// Most discount; 0: any.
    cap: i64,
    with_items: bool,
    with_order: bool,
    /// 0: no end.
    until_ms: i64,
}

/// An item's basket offers, and the levels that its reduction or multi-buy combines with.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
pub struct BasketOffers {
    offers: Vec<BasketOffer>,
    with_items: bool,
    with_order: bool,
}

/// Minutes for which a rule that applies now goes on without a break; `None`: it has no end.
fn minutes_left(rule: &Rule, basket: &Basket<'_>) -> Option<i64> {
    let (terms, minute) = (rule.terms(), i64::from(basket.minute));
    if terms.until_minute > basket.minute {
        return Some(i64::from(terms.until_minute) - minute);
    }
    let is_steady = terms.weekdays.is_empty() && terms.from_minute == 0;
    let last_day = if is_steady { BusinessDate::parse(&terms.until_date).ok()? } else { basket.market.day };
    Some((last_day.days() - basket.market.day.days() + 1) * DAY_MINUTES - minute)
}

impl SitePromotions {
    /// The offer on a line of one unit.
    pub fn unit_offer(&self, unit: &Line<'_>, time_ms: i64) -> Option<UnitOffer> {
        let catalog = self.catalog();
        let lines = [catalog.categorised(unit)];
        let basket = self.counter.basket(&lines, time_ms);
        let discounts = catalog.unconditional.apply(&basket, &|_| Allowance::Unlimited).ok()?;
        let shares = discounts.lines.first().filter(|shares| !shares.is_empty())?;
        let minutes = shares.iter().filter_map(|share| minutes_left(share.rule, &basket)).min();
        Some(UnitOffer {
            name: shares.iter().map(|share| share.rule.terms().name.as_str()).collect::<Vec<_>>().join(", "),
            promotions: shares.iter().map(|share| line_promotion(share, String::new())).collect(),
            each_minor: unit.each_minor - discounts.line_minor(0),
            prior_each_minor: self.prior_each_minor(unit.item),
            until_ms: minutes.map_or(0, |minutes| (time_ms / MINUTE_MS + minutes) * MINUTE_MS),
        })
    }

    /// An item's multi-buy, if it has exactly one and no reduction. The engine then has nothing to choose among.
    pub fn multibuy(&self, unit: &Line<'_>, time_ms: i64) -> Option<Multibuy> {
        let catalog = self.catalog();
        if catalog.multibuys.is_empty()
            || self.counter.currency.step_minor() > 1
            || self.unit_offer(unit, time_ms).is_some()
        {
            return None;
        }
        let lines = [catalog.categorised(unit)];
        let basket = self.counter.basket(&lines, time_ms);
        let verdicts = catalog.multibuys.apply(&basket, &|_| Allowance::Unlimited).ok()?.verdicts;
        let [only] = verdicts.as_slice() else { return None };
        let terms = only.rule.terms();
        Some(Multibuy {
            id: terms.promotion_id.clone(),
            name: terms.name.clone(),
            buy: terms.buy_quantity,
            get: terms.get_quantity,
            percent_ppm: terms.percent_ppm,
            set: terms.set_quantity,
            amount_minor: terms.amount_minor,
            most: terms.max_applications,
            until_ms: minutes_left(only.rule, &basket).map_or(0, |minutes| (time_ms / MINUTE_MS + minutes) * MINUTE_MS),
        })
    }

    /// The basket offers that run for a line's item; `None`: the catalog has none for any goods.
    pub fn basket_offers(&self, unit: &Line<'_>, time_ms: i64) -> Option<BasketOffers> {
        let catalog = self.catalog();
        if !catalog.offline.iter().any(is_plain_basket_offer) || self.counter.currency.step_minor() > 1 {
            return None;
        }
        let lines = [catalog.categorised(unit)];
        let basket = self.counter.basket(&lines, time_ms);
        let mut found = BasketOffers { offers: Vec::new(), with_items: true, with_order: true };
        for (rank, rule) in catalog.offline.iter().enumerate() {
            let terms = rule.terms();
            if !rule.targets(unit.item, lines[0].categories) || rule.admits(&basket).is_err() {
                continue;
            }
            if !is_plain_basket_offer(rule) {
                found.with_items &= terms.combines_with_items;
                found.with_order &= terms.combines_with_order;
                continue;
            }
            let tiers = terms.tiers.iter().map(|tier| (tier.threshold, tier.percent_ppm, tier.amount_minor));
            let flat = terms.tiers.is_empty().then_some((0, terms.percent_ppm, terms.amount_minor));
            found.offers.push(BasketOffer {
                id: terms.promotion_id.clone(),
                name: terms.name.clone(),
                rank,
                order: terms.order_discount,
                tiers: tiers.chain(flat).collect(),
                by_quantity: terms.tiers_by_quantity,
                each: terms.kind() == PromotionKind::Amount && !terms.order_discount,
                min_spend: terms.min_spend_minor,
                min_quantity: terms.min_quantity,
                after_discounts: terms.spend_after_discounts,
                cap: terms.max_discount_minor,
                with_items: terms.combines_with_items,
                with_order: terms.combines_with_order,
                until_ms: minutes_left(rule, &basket).map_or(0, |minutes| (time_ms / MINUTE_MS + minutes) * MINUTE_MS),
            });
        }
        Some(found)
    }

    /// The discounts of each line by all offers that tablets know.
    pub fn offline_discounts(&self, lines: &[Line<'_>], time_ms: i64) -> Vec<Vec<LinePromotion>> {
        self.discounts(|catalog| &catalog.offline, lines, time_ms)
    }

    /// The discounts of each line by the multi-buys that tablets know.
    pub fn multibuy_discounts(&self, lines: &[Line<'_>], time_ms: i64) -> Vec<Vec<LinePromotion>> {
        self.discounts(|catalog| &catalog.multibuys, lines, time_ms)
    }

    fn discounts(
        &self,
        rules: fn(&Catalog) -> &Promotions,
        lines: &[Line<'_>],
        time_ms: i64,
    ) -> Vec<Vec<LinePromotion>> {
        let catalog = self.catalog();
        let lines: Vec<_> = lines.iter().map(|line| catalog.categorised(line)).collect();
        let found =
            rules(&catalog).apply(&self.counter.basket(&lines, time_ms), &|_| Allowance::Unlimited).unwrap_or_default();
        found
            .lines
            .iter()
            .map(|shares| shares.iter().map(|share| line_promotion(share, String::new())).collect())
            .collect()
    }

    /// Lowest price of the 30 days before an item's reduction.
    pub fn prior_each_minor(&self, item: &str) -> Option<i64> {
        self.catalog().items.get(item).map(|item| item.prior_each_minor).filter(|minor| *minor > 0)
    }

    /// Names of the day's offers for everybody on a line's item that a tablet can't give. It gives only the `multibuy` that it was sent.
    pub fn online_offers(&self, unit: &Line<'_>, multibuy: Option<&Multibuy>, time_ms: i64) -> Vec<String> {
        let catalog = self.catalog();
        let lines = [catalog.categorised(unit)];
        let basket = self.counter.basket(&lines, time_ms);
        let is_due = |rule: &&Rule| {
            rule.targets(unit.item, lines[0].categories)
                && self.counter.offers(rule)
                && rule.runs_on(basket.market.day)
                && !rule.terms().needs_code
                && rule.terms().customer_groups.is_empty()
        };
        let is_given = |rule: &Rule| {
            let is_plain = rule.is_price_reduction()
                || (is_plain_basket_offer(rule) && self.counter.currency.step_minor() == 1)
                || multibuy.is_some_and(|multibuy| multibuy.id == rule.id());
            is_plain && catalog.limits(rule.id()) == Limits::default() && rule.admits(&basket).is_ok()
        };
        catalog
            .rules
            .iter()
            .filter(is_due)
            .filter(|rule| !is_given(rule))
            .map(|rule| rule.terms().name.clone())
            .collect()
    }
}

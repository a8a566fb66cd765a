//! Prices an order by the list and the promotions. Quotes, entered orders and the price check all use this one function.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use kit::Desk;
use kit::store::{Connection, Stop, StoreError};
use kit::web::locale::Locale;
use stockmesh_desk_core::bundles::{Expansion, item_of, own_minor};
use stockmesh_desk_core::prices::quoted::{Origin, PricedOrder, country_of, delivery_of};
use stockmesh_pricing::promotions::{Allowance, Basket, Discounts, Line, Promotions, Rule, Share, unknown_code};
use stockmesh_pricing::{Market, Priced, Scope, Wanted, price_basket};
use stockmesh_proto::common::v1::{ChargeKind, Order};
use stockmesh_proto::desk::v1::{OfferOutcome, OfferVerdict, QuotePricesResponse};
use stockmesh_types::Currency;

use super::{bundles, day_of, tables, tax_rates, texts as say};
use crate::promotions::budgets::{self, Claim, Refusal};
use crate::promotions::{self};

/// A customer, as far as prices depend on them.
#[derive(Default)]
pub struct Buyer {
    /// Their main reference; empty: nobody is named.
    pub id: String,
    pub group: String,
    pub is_new: bool,
}

/// Finds a buyer by any of their references. The capability `customers` provides it, since this one can't import that.
pub struct Buyers(pub fn(&Connection, &str) -> Result<Buyer, StoreError>);

pub fn buyer(desk: &Desk, connection: &Connection, reference: &str) -> Result<Buyer, StoreError> {
    if reference.is_empty() { Ok(Buyer::default()) } else { (desk.get::<Buyers>().0)(connection, reference) }
}

/// The treatment of offers with a budget or a limit of uses.
#[derive(Clone, Copy)]
pub enum Limited<'a> {
    LeaveOut,
    /// Collects the claims for which loans must be recalled.
    Check(&'a RefCell<Vec<Claim>>),
    /// Only on the writer's connection.
    Reserve,
    /// Refuses those that a limit refused in these verdicts.
    As(&'a [OfferVerdict]),
}

pub struct Terms<'a> {
    pub promotions: &'a Promotions,
    pub time_ms: i64,
    pub buyer: &'a Buyer,
    pub codes: &'a [String],
    pub limited: Limited<'a>,
}

/// Minutes since local midnight.
pub fn minute_of(locale: &Locale, time_ms: i64) -> u32 {
    locale.clock_24(time_ms).split(':').take(2).fold(0, |minutes, part| minutes * 60 + part.parse().unwrap_or(0))
}

fn has_limits(connection: &Connection, promotion_id: &str) -> Result<bool, StoreError> {
    let limits = promotions::limits(connection, promotion_id)?.unwrap_or_default();
    Ok(limits.budget_minor.or(limits.uses).or(limits.uses_per_customer).is_some())
}

/// The uses of promotions that these verdicts stand for.
pub fn claims(offers: &[OfferVerdict], customer_id: &str) -> Vec<Claim> {
    let claim = |offer: &OfferVerdict| Claim {
        promotion_id: offer.promotion_id.clone(),
        code: offer.code.clone(),
        customer_id: customer_id.to_owned(),
        amount_minor: offer.discount_minor,
    };
    offers.iter().filter(|offer| offer.outcome() == OfferOutcome::Applied).map(claim).collect()
}

impl<'a> Terms<'a> {
    /// The promotions among these claims that an order can't have.
    fn refusals(
        &self,
        connection: &Connection,
        order_id: &str,
        claims: &[Claim],
    ) -> Result<Vec<(String, OfferOutcome)>, StoreError> {
        let refused = match self.limited {
            Limited::Check(waiting) => {
                let refused = budgets::check(connection, order_id, claims, self.time_ms)?;
                for claim in claims {
                    let is_short = refused
                        .iter()
                        .any(|(id, why)| *id == claim.promotion_id && matches!(why, Refusal::Budget | Refusal::Uses));
                    if is_short && budgets::waits_for_loans(connection, order_id, claim, self.time_ms)? {
                        waiting.borrow_mut().push(claim.clone());
                    }
                }
                refused
            }
            Limited::Reserve => budgets::reserve(connection, order_id, claims, self.time_ms)?,
            Limited::As(verdicts) => {
                let limits = [OfferOutcome::BudgetSpent, OfferOutcome::UsedUp, OfferOutcome::OtherCustomers];
                let claimed =
                    verdicts.iter().filter(|one| claims.iter().any(|claim| claim.promotion_id == one.promotion_id));
                let refused = claimed.filter(|one| limits.contains(&one.outcome()));
                return Ok(refused.map(|one| (one.promotion_id.clone(), one.outcome())).collect());
            }
            Limited::LeaveOut => {
                let mut refused = Vec::new();
                for Claim { promotion_id, .. } in claims {
                    refused.extend(
                        has_limits(connection, promotion_id)?.then(|| (promotion_id.clone(), OfferOutcome::Offline)),
                    );
                }
                return Ok(refused);
            }
        };
        Ok(refused.into_iter().map(|(id, refusal)| (id, refusal.outcome())).collect())
    }

    /// Runs the engine until the ledger accepts every offer that applies. Each round drops an offer or a code.
    fn discounts(
        &self,
        connection: &Connection,
        order_id: &str,
        basket: Basket<'_>,
    ) -> Result<(Discounts<'a>, Vec<OfferVerdict>), Stop> {
        let (mut codes, mut useless) = (BTreeMap::<String, BTreeSet<String>>::new(), Vec::new());
        for typed in self.codes {
            match promotions::code(connection, typed)? {
                Some(known) if self.promotions.get(&known.promotion_id).is_some() => {
                    codes.entry(known.promotion_id).or_default().insert(known.code);
                }
                Some(_) => useless.push(OfferVerdict {
                    outcome: OfferOutcome::NotNow.into(),
                    why: say::NOT_RUNNING.into(),
                    ..unknown_code(typed)
                }),
                None => useless.push(unknown_code(typed)),
            }
        }
        let unlocked: Vec<String> = codes.keys().cloned().collect();
        let basket = Basket { unlocked: &unlocked, ..basket };
        let mut refused = BTreeMap::<String, OfferOutcome>::new();
        loop {
            let allowance =
                |rule: &Rule| refused.get(rule.id()).copied().map_or(Allowance::Unlimited, Allowance::Refused);
            let discounts = self.promotions.apply(&basket, &allowance)?;
            let mut offers: Vec<_> = discounts.verdicts.iter().map(|one| one.to_wire(basket.market.currency)).collect();
            for offer in &mut offers {
                offer.code = codes.get(&offer.promotion_id).and_then(BTreeSet::first).cloned().unwrap_or_default();
                if offer.outcome() == OfferOutcome::Offline {
                    offer.why = say::NEEDS_ORDER.into();
                }
            }
            let refusals = self.refusals(connection, order_id, &claims(&offers, &self.buyer.id))?;
            if refusals.is_empty() {
                offers.append(&mut useless);
                return Ok((discounts, offers));
            }
            for (id, outcome) in refusals {
                if codes.get_mut(&id).filter(|codes| codes.len() > 1).and_then(BTreeSet::pop_first).is_none() {
                    refused.insert(id, outcome);
                }
            }
        }
    }
}

/// Why a line has its price.
fn why(priced: &Priced<'_>) -> String {
    let is_own = priced.found.price.steps.iter().any(|step| step.each_minor == priced.each_minor);
    match Scope::of(&priced.found.price.channel).group {
        _ if is_own => priced.found.reason(),
        "" => "the quantity price, which is below the offer".to_owned(),
        _ => "the lowest price that fits the customer".to_owned(),
    }
}

fn is_for_everybody(connection: &Connection, rule: &Rule) -> Result<bool, StoreError> {
    let terms = rule.terms();
    let is_open = !terms.needs_code && !terms.first_order_only && terms.customer_groups.is_empty();
    Ok(is_open && terms.countries.is_empty() && !has_limits(connection, rule.id())?)
}

/// Prices the lines that have no price, and reduces them and the delivery charge. Also returns whether anybody may have these prices, any number
/// of times.
pub fn price(
    desk: &Desk,
    connection: &Connection,
    mut order: Order,
    terms: &Terms<'_>,
) -> Result<(PricedOrder, bool), Stop> {
    let parts = bundles::parts_of(connection, order.lines.iter().map(item_of))?;
    let items: BTreeSet<&str> = order.lines.iter().map(item_of).chain(bundles::items_in(&parts)).collect();
    let mut list = tables::list_of(connection, items)?;
    let (currency, day) = (Currency::entered(&order.currency_code)?, day_of(desk, terms.time_ms));
    let (channel, country) = (order.channel.clone(), country_of(&order));
    let scope = Scope { channel: &channel, group: &terms.buyer.group, country }.key();
    tax_rates::set_in(desk, connection, &mut list, Scope::of(&scope))?;
    let market = Market { channel: &channel, currency, day };
    let unpriced = order.lines.iter().filter(|line| line.price.is_none());
    let wanted: Vec<_> = unpriced.map(|line| Wanted { item: item_of(line), quantity: line.quantity }).collect();
    let listed = price_basket(&list, &Market { channel: &scope, ..market }, &wanted)?;

    let categories = wanted.iter().map(|line| promotions::categories_of(connection, line.item));
    let categories: Vec<Vec<String>> = categories.collect::<Result<_, _>>()?;
    let mut lines = Vec::new();
    for ((wanted, listed), categories) in wanted.iter().zip(&listed).zip(&categories) {
        lines.push(Line {
            categories,
            regular_minor: listed.found.price.each_minor(1),
            included_tax_ppm: tax_rates::included_ppm(desk, connection, listed.found.price, &scope)?,
            ..Line::new(wanted.item, wanted.quantity, listed.each_minor)
        });
    }
    let basket = Basket {
        minute: minute_of(&desk.locale(), terms.time_ms),
        country,
        groups: std::slice::from_ref(&terms.buyer.group),
        first_order: terms.buyer.is_new,
        delivery_minor: delivery_of(&order).map_or(0, |price| price.sales_minor),
        ..Basket::new(market, &lines)
    };
    let (discounts, offers) = terms.discounts(connection, &order.order_id, basket)?;
    let mut is_public = listed.iter().all(|line| Scope::of(&line.found.price.channel).is_general());
    for share in discounts.applied() {
        is_public &= is_for_everybody(connection, share.rule)?;
    }

    let to_wire = |shares: &[Share<'_>]| shares.iter().map(|share| share.to_wire()).collect();
    let mut origins = vec![Origin::default(); order.lines.len()];
    let unpriced = order.lines.iter_mut().zip(&mut origins).filter(|(line, _)| line.price.is_none());
    for (at, ((line, origin), listed)) in unpriced.zip(&listed).enumerate() {
        line.price.insert(listed.price.clone()).discount_minor = discounts.line_minor(at);
        *origin = Origin { why: Some(why(listed)), shares: to_wire(&discounts.lines[at]) };
    }
    let charge = order.charges.iter_mut().find(|charge| charge.kind() == ChargeKind::Delivery);
    if let Some(price) = charge.and_then(|charge| charge.price.as_mut()) {
        price.discount_minor = discounts.delivery_minor();
        price.taxes_inside = listed.first().map_or(price.taxes_inside, |first| first.price.taxes_inside);
    }
    let answer = QuotePricesResponse {
        discount_minor: discounts.total_minor(),
        delivery: delivery_of(&order).cloned(),
        delivery_discounts: to_wire(&discounts.delivery),
        offers,
        ..QuotePricesResponse::default()
    };
    let expansion = Expansion::of(&order.lines, &parts, |item| own_minor(&list, &market, item))?;
    Ok((PricedOrder::new(order, origins, &expansion, answer), is_public))
}

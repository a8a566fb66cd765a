//! The offer for a till's basket.
//!
//! ```text
//!   list, group and quantity prices ──▶ promotions ──▶ offer ──▶ manual discounts, taxes ──▶ lines of the sale
//! ```
//!
//! A paid basket gets no new promotions: it takes the earlier offer that gives the shown amounts, or else the offers that tablets know.

use std::collections::BTreeMap;

use stockmesh_pricing::promotions::{Line, spread};
use stockmesh_proto::common::v1::Grade;
use stockmesh_types::Reject;

use super::basket::check_amount;
use super::{Basket, BasketLine, CounterPrice, PricedBasket, SitePrices};
use crate::copies::promotions::{Ending, Multibuy, Offer, OfferedLine, Shopper, SitePromotions, UnitOffer, claimed};

/// One unit, for the engine.
fn unit<'a>(item: &'a str, price: &CounterPrice) -> Line<'a> {
    let included_tax_ppm = price.taxes.iter().filter(|_| price.taxes_inside).map(|tax| tax.rate_ppm).sum();
    Line { included_tax_ppm, ..Line::new(item, 1, price.each_minor(1)) }
}

/// A quantity break would compete with a multi-buy.
fn multibuy(promotions: &SitePromotions, item: &str, price: &CounterPrice, time_ms: i64) -> Option<Multibuy> {
    promotions.multibuy(&unit(item, price), time_ms).filter(|_| price.steps.len() == 1)
}

fn is_exempt(line: &BasketLine) -> bool {
    line.typed_each_minor.is_some() || line.line.stock_key.as_ref().is_some_and(|key| key.grade() == Grade::Refurbished)
}

/// The offer at list prices. All units of an item count together towards its quantity price.
pub(crate) fn listed_offer(basket: &Basket, items: &[String], prices: &[CounterPrice]) -> Result<Offer, Reject> {
    let mut units: BTreeMap<&str, i64> = BTreeMap::new();
    for (item, line) in items.iter().zip(&basket.lines) {
        *units.entry(item).or_default() += line.line.quantity;
    }
    let mut offer = Offer::default();
    for (at, (item, price)) in items.iter().zip(prices).enumerate() {
        let (quantity, taxes_inside) = (basket.lines[at].line.quantity, price.taxes_inside);
        let each_minor = (!price.steps.is_empty()).then(|| price.each_minor(units[item.as_str()]));
        check_amount(each_minor.unwrap_or(0).saturating_mul(quantity), &format!("lines[{at}]"))?;
        offer.lines.push(OfferedLine {
            item: item.clone(),
            quantity,
            each_minor,
            taxes_inside,
            promotions: Vec::new(),
        });
    }
    Ok(offer)
}

/// Prices a checked basket with promotions. `items` and `prices` go with its lines.
pub(crate) async fn promoted(
    promotions: &SitePromotions,
    basket: &Basket,
    shopper: &Shopper,
    items: &[String],
    prices: &[CounterPrice],
    time_ms: i64,
) -> Result<PricedBasket, Reject> {
    let mut offer = listed_offer(basket, items, prices)?;
    if basket.paid {
        return as_paid(promotions, basket, offer, prices, time_ms).await;
    }
    let line = |at: usize| Line {
        quantity: offer.lines[at].quantity,
        each_minor: offer.lines[at].each_minor.unwrap_or(0),
        exempt: is_exempt(&basket.lines[at]),
        ..unit(&items[at], &prices[at])
    };
    let lines: Vec<Line<'_>> = (0..items.len()).map(line).collect();
    let verdicts = promotions.promote(&basket.sale_id, shopper, &mut offer, &lines, time_ms).await?;
    Ok(PricedBasket { verdicts, ..basket.priced(&offer, prices)? })
}

/// Prices a paid basket. `offer` has its list prices.
async fn as_paid(
    promotions: &SitePromotions,
    basket: &Basket,
    mut offer: Offer,
    prices: &[CounterPrice],
    time_ms: i64,
) -> Result<PricedBasket, Reject> {
    for earlier in promotions.offers(&basket.sale_id).await? {
        let is_alike = |at: usize| {
            let (then, now) = (&earlier.lines[at], &offer.lines[at]);
            (&then.item, then.quantity) == (&now.item, now.quantity)
                && (then.promotions.is_empty() || !is_exempt(&basket.lines[at]))
        };
        if earlier.lines.len() == offer.lines.len() && (0..offer.lines.len()).all(is_alike) {
            let priced = basket.priced(&earlier, prices)?;
            if !priced.as_shown {
                return Ok(priced);
            }
        }
    }
    let mut with_basket_offers = offer.clone();
    let line = |at: usize| Line {
        quantity: offer.lines[at].quantity,
        each_minor: offer.lines[at].each_minor.unwrap_or(0),
        exempt: is_exempt(&basket.lines[at]),
        ..unit(&offer.lines[at].item, &prices[at])
    };
    let found = promotions.offline_discounts(&(0..prices.len()).map(line).collect::<Vec<_>>(), time_ms);
    with_basket_offers.lines.iter_mut().zip(found).for_each(|(line, found)| line.promotions = found);
    for ((line, price), entered) in offer.lines.iter_mut().zip(prices).zip(&basket.lines) {
        let reduced = promotions.unit_offer(&unit(&line.item, price), time_ms).filter(|_| !is_exempt(entered));
        let Some(reduced) = reduced else { continue };
        let saved_minor = (line.each_minor.unwrap_or(0) - reduced.each_minor).max(0) * line.quantity;
        let weights: Vec<i64> = reduced.promotions.iter().map(|promotion| promotion.discount_minor).collect();
        for (mut promotion, part) in reduced.promotions.into_iter().zip(spread(saved_minor, &weights)) {
            promotion.discount_minor = part;
            line.promotions.extend((part > 0).then_some(promotion));
        }
    }
    let counted = |((line, price), entered): ((&OfferedLine, &CounterPrice), &BasketLine)| {
        (
            line.item.clone(),
            line.quantity,
            is_exempt(entered) || multibuy(promotions, &line.item, price, time_ms).is_none(),
        )
    };
    let counted: Vec<_> = offer.lines.iter().zip(prices).zip(&basket.lines).map(counted).collect();
    let lines = counted.iter().zip(prices).map(|((item, quantity, exempt), price)| Line {
        quantity: *quantity,
        exempt: *exempt,
        ..unit(item, price)
    });
    for (line, found) in offer.lines.iter_mut().zip(promotions.multibuy_discounts(&lines.collect::<Vec<_>>(), time_ms))
    {
        line.promotions.extend(found);
    }
    let (mut priced, other) = (basket.priced(&offer, prices)?, basket.priced(&with_basket_offers, prices)?);
    // A tablet rounds a reduction for each unit, and may not have heard of a basket offer yet.
    if (other.as_shown, other.cut_minor) < (priced.as_shown, priced.cut_minor) {
        (offer, priced) = (with_basket_offers, other);
    }
    for (line, charged) in offer.lines.iter_mut().zip(&priced.lines) {
        line.promotions = claimed(&charged.line).cloned().collect();
    }
    if offer.lines.iter().any(|line| !line.promotions.is_empty()) {
        promotions.hold(&basket.sale_id, &offer).await?;
    }
    Ok(priced)
}

impl SitePrices {
    /// The reduced price that a tablet may charge without asking the node.
    pub(crate) fn unit_offer(&self, item: &str, price: &CounterPrice, now_ms: i64) -> Option<UnitOffer> {
        self.promotions()?.unit_offer(&unit(item, price), now_ms)
    }

    /// The multi-buy that a tablet may give without asking the node.
    pub(crate) fn multibuy(&self, item: &str, price: &CounterPrice, now_ms: i64) -> Option<Multibuy> {
        multibuy(self.promotions()?, item, price, now_ms)
    }

    /// Names of the offers on an item that a tablet can't give without asking the node.
    pub(crate) fn online_offers(&self, item: &str, price: &CounterPrice, now_ms: i64) -> Vec<String> {
        let Some(promotions) = self.promotions() else { return Vec::new() };
        promotions.online_offers(&unit(item, price), multibuy(promotions, item, price, now_ms).as_ref(), now_ms)
    }

    /// Gives a voided sale's discounts back to their budgets.
    pub(crate) async fn voided(&self, sale_id: &str) {
        if let Some(promotions) = self.promotions()
            && let Err(error) = promotions.end(sale_id, Ending::Voided).await
        {
            tracing::warn!(%error, sale_id, "the promotions of a voided sale stay spent");
        }
    }

    /// Spends a booked sale's discounts.
    pub(crate) async fn sold(&self, sale_id: &str, offer: Offer) {
        if let Some(promotions) = self.promotions()
            && let Err(error) = promotions.sold(sale_id, offer).await
        {
            tracing::warn!(%error, sale_id, "the promotions of a booked sale stay held");
        }
    }
}

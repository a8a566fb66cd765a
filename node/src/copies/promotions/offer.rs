//! Makes an offer: runs the engine, secures what it applied, and runs it again without the promotions that could not be secured.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_pricing::budgets::Shortage;
use stockmesh_pricing::promotions::{Allowance, Basket, Line, Rule, normal_code, unknown_code};
use stockmesh_proto::desk::v1::{
    GetEntitlementsRequest, OfferOutcome, OfferVerdict, PromotionUse, ReservePromotionUsesRequest,
};
use stockmesh_types::Reject;

use super::catalog::line_promotion;
use super::sales::Lack;
use super::{Catalog, Offer, SitePromotions, lock};

/// Requests for a larger loan in one pricing. Another till may take the first grant.
const TOP_UPS: usize = 2;

/// Outcomes of the promotions that are left out.
type Refusals = BTreeMap<String, OfferOutcome>;

/// A sale's customer and codes, as far as they could be looked up.
#[derive(Debug, Default)]
pub struct Shopper {
    /// Empty: none.
    pub group: String,
    /// The desk's reference; empty: anonymous; `None`: the desk could not be asked.
    customer_id: Option<String>,
    /// One code for each promotion.
    codes: BTreeMap<String, String>,
    /// Verdicts on the other codes.
    verdicts: Vec<OfferVerdict>,
}

impl Shopper {
    fn code(&self, promotion_id: &str) -> String {
        self.codes.get(promotion_id).cloned().unwrap_or_default()
    }

    /// The use that the desk must reserve for a promotion, if any.
    fn use_of(&self, catalog: &Catalog, promotion_id: &str) -> Option<PromotionUse> {
        let (code, per_customer) = (self.code(promotion_id), catalog.limits(promotion_id).per_customer);
        let is_limited = per_customer || !(code.is_empty() || catalog.codes.contains_key(&code));
        let customer_id = self.customer_id.clone().filter(|_| per_customer).unwrap_or_default();
        is_limited.then(|| PromotionUse { promotion_id: promotion_id.to_owned(), code, customer_id })
    }

    fn refusal(&self, catalog: &Catalog, promotion_id: &str) -> Option<OfferOutcome> {
        match self.customer_id.as_deref() {
            _ if !catalog.limits(promotion_id).per_customer => None,
            None => Some(OfferOutcome::Offline),
            Some(id) => id.is_empty().then_some(OfferOutcome::OtherCustomers),
        }
    }
}

impl SitePromotions {
    /// Looks up a sale's codes and customer. The desk's answer is kept with the sale, so it outlasts a cut link.
    pub async fn shopper(&self, sale_id: &str, codes: &[String], customer_id: &str) -> Result<Shopper, Reject> {
        let catalog = self.catalog();
        let codes: BTreeSet<String> = codes.iter().map(|code| normal_code(code)).collect();
        let (shared, others): (Vec<_>, Vec<_>) = codes.into_iter().partition(|code| catalog.codes.contains_key(code));
        let stored = self.with_sale(sale_id, |_, sale| Ok((sale.customer_id.clone(), sale.entitlements.clone())));
        let (asked_for, mut known) = stored.await?;
        let mut is_fresh = false;
        if !["", asked_for.as_str()].contains(&customer_id)
            || others.iter().any(|code| known.codes.iter().all(|one| one.code != *code))
        {
            let (node, customer_id) = (self.counter.node.to_string(), customer_id.to_owned());
            let request = &GetEntitlementsRequest { node, codes: others.clone(), customer_id: customer_id.clone() };
            if let Some(answer) = self.ask(|mut desk| async move { desk.get_entitlements(request.clone()).await }).await
            {
                (known, is_fresh) = (answer.clone(), true);
                let kept = self.with_sale(sale_id, |_, sale| {
                    (sale.customer_id, sale.entitlements) = (customer_id, answer);
                    Ok(())
                });
                kept.await?;
            }
        }
        let mut shopper = Shopper { customer_id: customer_id.is_empty().then(String::new), ..Shopper::default() };
        if is_fresh || asked_for == customer_id {
            (shopper.customer_id, shopper.group) = (Some(known.customer_id), known.customer_group);
        }
        for code in shared.into_iter().chain(others) {
            let looked_up = known.codes.iter().find(|one| one.code == code).map(|one| &one.promotion_id);
            let refused = |outcome: OfferOutcome, why: &str| OfferVerdict {
                outcome: outcome.into(),
                why: why.to_owned(),
                ..unknown_code(&code)
            };
            shopper.verdicts.push(match catalog.codes.get(&code).or(looked_up) {
                None if is_fresh => unknown_code(&code),
                None => refused(OfferOutcome::Offline, "This code can't be checked while the store is offline"),
                Some(id) if catalog.rules.get(id).is_none() => refused(OfferOutcome::NotNow, "Its offer isn't running"),
                Some(id) if shopper.codes.contains_key(id) => {
                    refused(OfferOutcome::NoSaving, "Another code for this offer was entered")
                }
                Some(id) => {
                    shopper.codes.insert(id.clone(), code);
                    continue;
                }
            });
        }
        Ok(shopper)
    }

    /// Adds promotions to an offer at list prices, and holds them for the sale. `lines` are its lines for the engine.
    pub async fn promote(
        &self,
        sale_id: &str,
        shopper: &Shopper,
        offer: &mut Offer,
        lines: &[Line<'_>],
        time_ms: i64,
    ) -> Result<Vec<OfferVerdict>, Reject> {
        let catalog = self.catalog();
        let lines: Vec<Line<'_>> = lines.iter().map(|line| catalog.categorised(line)).collect();
        let unlocked: Vec<String> = shopper.codes.keys().cloned().collect();
        let groups = if shopper.group.is_empty() { &[] } else { std::slice::from_ref(&shopper.group) };
        let basket = Basket { groups, unlocked: &unlocked, ..self.counter.basket(&lines, time_ms) };
        let mut refused = Refusals::new();
        loop {
            let allowance = |rule: &Rule| {
                let refusal = refused.get(rule.id()).copied().or_else(|| shopper.refusal(&catalog, rule.id()));
                refusal.map_or(Allowance::Unlimited, Allowance::Refused)
            };
            let discounts = catalog.rules.apply(&basket, &allowance)?;
            for (line, shares) in offer.lines.iter_mut().zip(&discounts.lines) {
                line.promotions = shares.iter().map(|one| line_promotion(one, shopper.code(one.rule.id()))).collect();
            }
            offer.uses = discounts.applied().filter_map(|one| shopper.use_of(&catalog, one.rule.id())).collect();
            let mut more = self.reserve(sale_id, offer.uses.clone()).await?;
            if more.is_empty() && (discounts.total_minor() > 0 || !groups.is_empty()) {
                more = self.hold(sale_id, offer).await?;
            }
            if more.is_empty() {
                let verdicts = discounts.verdicts.iter().map(|verdict| OfferVerdict {
                    code: shopper.code(verdict.rule.id()),
                    ..verdict.to_wire(self.counter.currency)
                });
                return Ok(verdicts.chain(shopper.verdicts.iter().cloned()).collect());
            }
            refused.extend(more);
        }
    }

    /// Reserves uses at the desk, unless the sale has them.
    async fn reserve(&self, sale_id: &str, mut uses: Vec<PromotionUse>) -> Result<Refusals, Reject> {
        let missing = self.with_sale(sale_id, move |_, sale| {
            uses.retain(|one| !sale.reserved.contains(one));
            sale.has_asked |= !uses.is_empty();
            Ok(uses)
        });
        let uses = missing.await?;
        if uses.is_empty() {
            return Ok(Refusals::new());
        }
        // A basket that was parked a moment ago may hold the same code.
        self.settle(BTreeMap::new()).await?;
        let node = self.counter.node.to_string();
        let request = &ReservePromotionUsesRequest { node, sale_id: sale_id.to_owned(), uses: uses.clone() };
        let answer = self.ask(|mut desk| async move { desk.reserve_promotion_uses(request.clone()).await }).await;
        let noted = self.with_sale(sale_id, move |_, sale| {
            let (answer, mut refused) = (answer.unwrap_or_default(), Refusals::new());
            for (one, outcome) in
                uses.into_iter().zip(answer.outcomes().chain(std::iter::repeat(OfferOutcome::Offline)))
            {
                if outcome == OfferOutcome::Applied {
                    sale.reserved.push(one);
                } else {
                    refused.insert(one.promotion_id, outcome);
                }
            }
            Ok(refused)
        });
        noted.await
    }

    /// Holds an offer's discounts, if necessary after borrowing more, and remembers the offer.
    pub async fn hold(&self, sale_id: &str, offer: &Offer) -> Result<Refusals, Reject> {
        let mut top_ups = 0;
        loop {
            let (catalog, offer) = (self.catalog(), offer.clone());
            let lacks =
                self.with_sale(sale_id, move |connection, sale| sale.hold(connection, &catalog, &offer)).await?;
            let (spent, open): (Vec<_>, Vec<_>) = lacks.into_iter().partition(|lack| self.is_spent(lack));
            let refusal = |lack: Lack| match lack.shortage {
                Shortage::Budget => (lack.promotion_id, OfferOutcome::BudgetSpent),
                Shortage::Uses => (lack.promotion_id, OfferOutcome::UsedUp),
            };
            if !spent.is_empty() || open.is_empty() {
                return Ok(spent.into_iter().map(refusal).collect());
            }
            if top_ups == TOP_UPS {
                return Ok(open.into_iter().map(refusal).collect());
            }
            let wanted = open.iter().map(|lack| (lack.promotion_id.clone(), lack.wanted)).collect();
            if !self.settle(wanted).await? {
                return Ok(open.into_iter().map(|lack| (lack.promotion_id, OfferOutcome::Offline)).collect());
            }
            top_ups += 1;
        }
    }

    fn is_spent(&self, lack: &Lack) -> bool {
        let limited = self.catalog().limits(&lack.promotion_id).lent;
        lock(&self.remaining).get(&lack.promotion_id).is_some_and(|left| limited.check(lack.wanted, *left).is_err())
    }
}

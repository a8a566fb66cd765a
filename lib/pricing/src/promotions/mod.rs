//! Applies promotions to a priced basket, and says why each offer applied or lost.
//!
//! ```text
//!   rules ──▶ offers for this basket ──▶ search among those that don't combine ──▶ discounts by line, verdicts
//! ```
//!
//! Item discounts come first, then order discounts, then delivery. Each offer works on the amounts that earlier ones left. Lines and rules are
//! sorted first, so the order in which they were entered never matters.
//!
//! Must not know: codes, and how budgets and uses are counted.

mod offer;
mod rule;
mod search;
mod verdict;

use std::collections::BTreeMap;

use stockmesh_proto::desk::v1::{OfferOutcome, PromotionShare};
use stockmesh_types::quantity::positive;
use stockmesh_types::{Reason, Reject};

use self::offer::{Offer, Tally};
pub use self::rule::{Level, Rule, part_marks};
pub use self::verdict::{Verdict, unknown_code};
use crate::bundle::{amount, apportion};
use crate::list::Market;
use crate::price::WHOLE_PPM;

/// Most lines of a basket.
pub const MAX_LINES: usize = 2_000;

/// A priced line. Amounts are as the customer sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line<'a> {
    /// Item or bundle.
    pub item: &'a str,
    /// The item's categories, with their ancestors. A bundle also has the [`part_marks`] of its parts.
    pub categories: &'a [String],
    /// Base units.
    pub quantity: i64,
    /// Price of a base unit after quantity breaks, minor units.
    pub each_minor: i64,
    /// Price of a single unit. Item discounts are taken off it, and the customer pays the lower of that and the quantity break.
    pub regular_minor: i64,
    /// Rate of the tax that the price includes, parts per million.
    pub included_tax_ppm: u32,
    /// The line is not reduced, and counts towards no minimum.
    pub exempt: bool,
}

impl<'a> Line<'a> {
    /// A line without categories, quantity breaks or tax.
    #[must_use]
    pub fn new(item: &'a str, quantity: i64, each_minor: i64) -> Self {
        Self {
            item,
            categories: &[],
            quantity,
            each_minor,
            regular_minor: each_minor,
            included_tax_ppm: 0,
            exempt: false,
        }
    }

    fn check(&self) -> Result<(), Reject> {
        let quantity = positive(self.quantity, "quantity")?;
        amount(self.each_minor.saturating_mul(quantity))?;
        amount(self.regular_minor.saturating_mul(quantity)).map(drop)
    }
}

/// Goods, with the place, time and customer of their sale.
#[derive(Clone, Copy, Debug)]
pub struct Basket<'a> {
    /// Channel, currency and local day.
    pub market: Market<'a>,
    /// Minutes after local midnight.
    pub minute: u32,
    /// Site of the till; empty for an order.
    pub site: &'a str,
    /// ISO 3166-1 alpha-2; empty: unknown.
    pub country: &'a str,
    /// The customer's groups.
    pub groups: &'a [String],
    /// A known customer orders for the first time.
    pub first_order: bool,
    /// Ids of the promotions whose codes were entered.
    pub unlocked: &'a [String],
    /// At most [`MAX_LINES`].
    pub lines: &'a [Line<'a>],
    /// Delivery charge, minor units.
    pub delivery_minor: i64,
    /// Also give verdicts on offers that this customer shouldn't hear of, such as next week's.
    pub explain_all: bool,
}

impl<'a> Basket<'a> {
    /// An anonymous customer's basket at midnight, without delivery.
    #[must_use]
    pub fn new(market: Market<'a>, lines: &'a [Line<'a>]) -> Self {
        Self {
            market,
            minute: 0,
            site: "",
            country: "",
            groups: &[],
            first_order: false,
            unlocked: &[],
            lines,
            delivery_minor: 0,
            explain_all: false,
        }
    }

    fn check(&self) -> Result<(), Reject> {
        if self.lines.len() > MAX_LINES {
            let message = format!("{} lines, at most {MAX_LINES}", self.lines.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
        }
        amount(self.delivery_minor).map_err(|reject| reject.field("delivery_minor"))?;
        let mut lines = self.lines.iter().enumerate();
        lines.try_for_each(|(at, line)| line.check().map_err(|reject| reject.within(&format!("lines[{at}]"))))
    }

    fn unlocks(&self, rule: &Rule) -> bool {
        self.unlocked.iter().any(|id| id == rule.id())
    }
}

/// The amount that a promotion may still give.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Allowance {
    /// It has no budget.
    Unlimited,
    /// Remaining budget, minor units. A larger discount is refused, not cut: the customer was promised all of it.
    UpTo(i64),
    /// Nothing, for this reason.
    Refused(OfferOutcome),
}

/// One promotion's part of a discount.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Share<'r> {
    /// The promotion.
    pub rule: &'r Rule,
    /// Minor units, above zero.
    pub discount_minor: i64,
}

impl Share<'_> {
    /// The share as a message.
    #[must_use]
    pub fn to_wire(&self) -> PromotionShare {
        PromotionShare {
            promotion_id: self.rule.id().to_owned(),
            name: self.rule.terms().name.clone(),
            discount_minor: self.discount_minor,
        }
    }
}

/// The effect of promotions on a basket.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Discounts<'r> {
    /// Shares of each line, in the basket's order.
    pub lines: Vec<Vec<Share<'r>>>,
    /// Shares of the delivery charge.
    pub delivery: Vec<Share<'r>>,
    /// Applied offers first, then losers, then the rest.
    pub verdicts: Vec<Verdict<'r>>,
}

impl<'r> Discounts<'r> {
    /// Discount on one line.
    #[must_use]
    pub fn line_minor(&self, at: usize) -> i64 {
        self.lines.get(at).into_iter().flatten().map(|share| share.discount_minor).sum()
    }

    /// Discount on delivery.
    #[must_use]
    pub fn delivery_minor(&self) -> i64 {
        self.delivery.iter().map(|share| share.discount_minor).sum()
    }

    /// Discount on goods and delivery.
    #[must_use]
    pub fn total_minor(&self) -> i64 {
        self.applied().map(|share| share.discount_minor).sum()
    }

    /// The whole discount of each applied promotion.
    pub fn applied(&self) -> impl Iterator<Item = Share<'r>> {
        let applied = self.verdicts.iter().filter(|verdict| verdict.outcome == OfferOutcome::Applied);
        applied.map(|verdict| Share { rule: verdict.rule, discount_minor: verdict.discount_minor })
    }
}

/// Promotions, indexed by their goods.
#[derive(Clone, Debug, Default)]
pub struct Promotions {
    /// In the order of application. The other fields hold positions in it.
    rules: Vec<Rule>,
    by_id: BTreeMap<String, usize>,
    by_item: BTreeMap<String, Vec<usize>>,
    by_category: BTreeMap<String, Vec<usize>>,
    for_all_goods: Vec<usize>,
}

impl FromIterator<Rule> for Promotions {
    fn from_iter<I: IntoIterator<Item = Rule>>(rules: I) -> Self {
        let mut all = Self { rules: rules.into_iter().collect(), ..Self::default() };
        all.rules.sort_by(|one, other| one.rank().cmp(&other.rank()));
        for (at, rule) in all.rules.iter().enumerate() {
            all.by_id.insert(rule.id().to_owned(), at);
            for goods in rule.qualifiers.iter().chain([&rule.targets]) {
                all.for_all_goods.extend(goods.is_open().then_some(at));
                goods.items.iter().for_each(|item| all.by_item.entry(item.clone()).or_default().push(at));
                goods.categories.iter().for_each(|name| all.by_category.entry(name.clone()).or_default().push(at));
            }
        }
        all
    }
}

impl Promotions {
    /// The promotion with this id.
    #[must_use]
    pub fn get(&self, id: &str) -> Option<&Rule> {
        self.by_id.get(id).map(|at| &self.rules[*at])
    }

    /// Every promotion, in the order of application.
    pub fn iter(&self) -> impl Iterator<Item = &Rule> {
        self.rules.iter()
    }

    /// Whether there is no promotion.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// Promotions that name some of the basket's goods, or whose code was entered.
    fn relevant(&self, basket: &Basket<'_>) -> Vec<&Rule> {
        let mut found = self.for_all_goods.clone();
        found.extend(basket.unlocked.iter().filter_map(|id| self.by_id.get(id)));
        for line in basket.lines {
            found.extend(self.by_item.get(line.item).into_iter().flatten());
            found.extend(line.categories.iter().filter_map(|name| self.by_category.get(name)).flatten());
        }
        found.sort_unstable();
        found.dedup();
        found.into_iter().map(|at| &self.rules[at]).collect()
    }

    /// Finds a basket's discounts. `allowance` is asked once for each offer that would save something.
    ///
    /// # Errors
    /// [`Reason::TooManyLines`], or a quantity or amount is out of range.
    pub fn apply(&self, basket: &Basket<'_>, allowance: &dyn Fn(&Rule) -> Allowance) -> Result<Discounts<'_>, Reject> {
        basket.check()?;
        let mut order: Vec<usize> = (0..basket.lines.len()).filter(|at| !basket.lines[*at].exempt).collect();
        order.sort_by_key(|at| &basket.lines[*at]);
        let lines: Vec<Line<'_>> = order.iter().map(|at| basket.lines[*at]).collect();
        let mut tally = Tally::new(&lines, basket);

        let (mut offers, mut verdicts) = (Vec::new(), Vec::new());
        for rule in self.relevant(basket) {
            match rule.admits(basket).map_err(Into::into).and_then(|()| Offer::new(rule, &tally, allowance)) {
                Ok(offer) => offers.push(offer),
                Err(miss) if miss.is_public() || basket.explain_all || basket.unlocks(rule) => {
                    verdicts.push(Verdict::missed(rule, miss))
                }
                Err(_) => {}
            }
        }

        let plan = search::best(&offers, &mut tally);
        verdicts.extend(verdict::of_plan(&offers, &plan));
        verdicts.sort_by_key(|verdict| verdict.outcome);
        let mut discounts = Discounts { lines: vec![Vec::new(); basket.lines.len()], delivery: Vec::new(), verdicts };
        for (offer, cut) in plan.cuts.iter().filter(|(_, cut)| cut.minor > 0) {
            let shares = order.get(cut.row).map_or(&mut discounts.delivery, |at| &mut discounts.lines[*at]);
            shares.push(Share { rule: offers[*offer].rule, discount_minor: cut.minor });
        }
        Ok(discounts)
    }
}

/// `minor * times / over`, rounded half up.
fn scaled(minor: i64, times: i64, over: i64) -> i64 {
    let (product, over) = (i128::from(minor) * i128::from(times), i128::from(over));
    i64::try_from((product + over / 2) / over).unwrap_or(i64::MAX)
}

/// A percentage of an amount, rounded half up.
#[must_use]
pub fn percent_of(minor: i64, ppm: u32) -> i64 {
    scaled(minor, ppm.into(), WHOLE_PPM.into())
}

/// Splits an amount in proportion to `weights`, by largest remainder. The earlier weight wins a tie, so sort by item first.
#[must_use]
pub fn spread(total_minor: i64, weights: &[i64]) -> Vec<i64> {
    let is_weightless = weights.iter().all(|weight| *weight == 0);
    let weights: Vec<i128> = weights.iter().map(|weight| if is_weightless { 1 } else { i128::from(*weight) }).collect();
    apportion(total_minor.into(), &weights)
        .into_iter()
        .map(|share| i64::try_from(share).unwrap_or(total_minor))
        .collect()
}

/// A code as it is compared: its letters and digits, in upper case.
#[must_use]
pub fn normal_code(code: &str) -> String {
    code.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

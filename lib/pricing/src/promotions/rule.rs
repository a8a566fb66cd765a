//! A promotion's checked rules: its goods, and the times, places and customers that it is for.
//!
//! Must not know: other promotions' discounts.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_proto::desk::v1::{BundleTreatment, GoodsSelector, OfferOutcome, Promotion, PromotionKind as Kind};
use stockmesh_types::{BusinessDate, Currency, MAX_QUANTITY, Reject, invalid};

use super::Basket;
use crate::price::{WHOLE_PPM, check_channel, day};
use crate::scope::Scope;

const MAX_NAME: usize = 80;
const MAX_GOODS: usize = 10_000;
/// Most channels, sites, groups or countries.
const MAX_AUDIENCE: usize = 1_000;
const MAX_TIERS: usize = 20;
const DAY_MINUTES: u32 = 24 * 60;
/// Starts of the marks of [`part_marks`]. No category's id has a space.
const PART_ITEM: &str = "part ";
const PART_CATEGORY: &str = "part's category ";

/// The marks that a bundle's line carries among its categories for one part, so that rules can tell what it contains.
pub fn part_marks<'a>(item: &str, categories: &'a [String]) -> impl Iterator<Item = String> + use<'a> {
    let of_categories = categories.iter().map(|category| format!("{PART_CATEGORY}{category}"));
    std::iter::once(format!("{PART_ITEM}{item}")).chain(of_categories)
}

/// The stage at which a promotion is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// First.
    Item,
    /// On the amounts that item discounts left.
    Order,
    /// Last.
    Delivery,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Selector {
    pub(super) items: BTreeSet<String>,
    pub(super) categories: BTreeSet<String>,
    excluded_items: BTreeSet<String>,
    excluded_categories: BTreeSet<String>,
    bundles: BundleTreatment,
}

impl Selector {
    fn read(goods: &GoodsSelector, bundles: BundleTreatment, field: &str) -> Result<Self, Reject> {
        let GoodsSelector { items, categories, excluded_items, excluded_categories } = goods;
        let lists = [items, categories, excluded_items, excluded_categories];
        let names: usize = lists.iter().map(|list| list.len()).sum();
        require(names <= MAX_GOODS, field, &format!("{names} items and categories, at most {MAX_GOODS}"))?;
        let [items, categories, excluded_items, excluded_categories] = lists.map(|list| list.iter().cloned().collect());
        Ok(Self { items, categories, excluded_items, excluded_categories, bundles })
    }

    /// Whether it has all goods that are not excluded.
    pub(super) fn is_open(&self) -> bool {
        self.items.is_empty() && self.categories.is_empty()
    }

    pub(super) fn has(&self, item: &str, categories: &[String]) -> bool {
        self.selects(item, categories) && !self.leaves_out_bundle(item, categories)
    }

    fn leaves_out_bundle(&self, item: &str, marks: &[String]) -> bool {
        let is_excluded = |mark: &String| {
            mark.strip_prefix(PART_ITEM).is_some_and(|part| self.excluded_items.contains(part))
                || mark.strip_prefix(PART_CATEGORY).is_some_and(|category| self.excluded_categories.contains(category))
        };
        let is_left_out = match self.bundles {
            BundleTreatment::Unspecified => false,
            BundleTreatment::UnlessPartExcluded => marks.iter().any(is_excluded),
            BundleTreatment::Excluded => marks.iter().any(|mark| mark.starts_with(PART_ITEM)),
        };
        is_left_out && !self.items.contains(item)
    }

    /// Whether it has an item by its own SKU and categories.
    fn selects(&self, item: &str, categories: &[String]) -> bool {
        let names = |items: &BTreeSet<String>, of: &BTreeSet<String>| {
            items.contains(item) || categories.iter().any(|name| of.contains(name))
        };
        (self.is_open() || names(&self.items, &self.categories))
            && !names(&self.excluded_items, &self.excluded_categories)
    }
}

/// A valid promotion.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule {
    terms: Promotion,
    currency: Option<Currency>,
    from: Option<BusinessDate>,
    until: Option<BusinessDate>,
    pub(super) targets: Selector,
    /// `None`: the targets.
    pub(super) qualifiers: Option<Selector>,
    pub(super) floors: BTreeMap<String, i64>,
}

fn require(holds: bool, field: &str, message: &str) -> Result<(), Reject> {
    if holds { Ok(()) } else { Err(invalid(field, message.to_owned())) }
}

fn check_ranges(terms: &Promotion) -> Result<(), Reject> {
    let mut amounts = vec![
        ("amount_minor", terms.amount_minor),
        ("min_spend_minor", terms.min_spend_minor),
        ("max_discount_minor", terms.max_discount_minor),
    ];
    let mut quantities = vec![
        ("buy_quantity", terms.buy_quantity),
        ("get_quantity", terms.get_quantity),
        ("set_quantity", terms.set_quantity),
        ("min_quantity", terms.min_quantity),
        ("max_applications", terms.max_applications),
        ("max_units_per_item", terms.max_units_per_item),
    ];
    require(terms.floors.len() <= MAX_GOODS, "floors", &format!("at most {MAX_GOODS} minimum prices"))?;
    amounts.extend(terms.floors.iter().map(|floor| ("floors", floor.each_minor)));
    amounts.extend(terms.tiers.iter().map(|tier| ("tiers", tier.amount_minor)));
    let thresholds = if terms.tiers_by_quantity { &mut quantities } else { &mut amounts };
    thresholds.extend(terms.tiers.iter().map(|tier| ("tiers", tier.threshold)));
    for (values, most) in [(&amounts, MAX_AMOUNT_MINOR), (&quantities, MAX_QUANTITY)] {
        if let Some((field, value)) = values.iter().find(|(_, value)| !(0..=most).contains(value)) {
            return Err(invalid(field, format!("{value} is not between 0 and {most}")));
        }
    }
    let has_amounts = amounts.iter().any(|(_, minor)| *minor > 0);
    require(
        !has_amounts || !terms.currency_code.is_empty(),
        "currency_code",
        "a promotion with amounts needs a currency",
    )
}

/// Refuses missing values, and values that the kind would ignore.
fn check_kind(terms: &Promotion) -> Result<(), Reject> {
    use Kind::{Amount, BuyGet, Delivery, FixedPrice, Percent, SetPrice, Tiers};
    let kind = terms.kind();
    require(kind != Kind::Unspecified, "kind", "the promotion needs a type")?;
    let by_unit: &[Kind] = &[Percent, Amount, FixedPrice, BuyGet, SetPrice, Tiers];
    // Field, its name for people, whether it is set, the kinds that need it, further kinds that allow it.
    for (field, name, is_set, needed, allowed) in [
        ("percent_ppm", "percentage", terms.percent_ppm > 0, &[Percent, BuyGet, Delivery][..], &[][..]),
        ("amount_minor", "sum of money", terms.amount_minor > 0, &[Amount, FixedPrice, SetPrice], &[]),
        ("amount_before_tax", "amount before tax", terms.amount_before_tax, &[], &[Amount, Tiers]),
        ("buy_quantity", "quantity to buy", terms.buy_quantity > 0, &[BuyGet], &[]),
        ("get_quantity", "quantity to get", terms.get_quantity > 0, &[BuyGet], &[]),
        ("set_quantity", "set size", terms.set_quantity > 0, &[SetPrice], &[Percent, Amount, FixedPrice]),
        ("tiers", "list of tiers", !terms.tiers.is_empty(), &[Tiers], &[]),
        ("order_discount", "discount on the order", terms.order_discount, &[], &[Percent, Amount, Tiers]),
        ("max_applications", "limit of units", terms.max_applications > 0, &[], by_unit),
        ("max_units_per_item", "limit of units", terms.max_units_per_item > 0, &[], by_unit),
    ] {
        let is_needed = needed.contains(&kind);
        require(is_set || !is_needed, field, &format!("this type of promotion needs a {name}"))?;
        require(
            !is_set || is_needed || allowed.contains(&kind),
            field,
            &format!("this type of promotion has no {name}"),
        )?;
    }
    require(terms.percent_ppm <= WHOLE_PPM, "percent_ppm", "a discount is at most 100 %")?;
    require(terms.tiers.len() <= MAX_TIERS, "tiers", &format!("at most {MAX_TIERS} tiers"))?;
    for tier in &terms.tiers {
        require(
            (tier.percent_ppm > 0) != (tier.amount_minor > 0),
            "tiers",
            "a tier has either a percentage or an amount",
        )?;
        require(tier.percent_ppm <= WHOLE_PPM, "tiers", "a discount is at most 100 %")?;
    }
    require(
        terms.tiers.is_sorted_by(|one, next| one.threshold < next.threshold),
        "tiers",
        "each tier begins above the one before it",
    )
}

fn check_audience(terms: &Promotion) -> Result<(), Reject> {
    let Promotion { channels, sites, customer_groups, countries, weekdays, from_minute, until_minute, .. } = terms;
    for (field, names) in
        [("channels", channels), ("sites", sites), ("customer_groups", customer_groups), ("countries", countries)]
    {
        require(names.len() <= MAX_AUDIENCE, field, &format!("at most {MAX_AUDIENCE} names"))?;
        require(names.iter().all(|name| !name.is_empty()), field, "a name is empty")?;
    }
    channels.iter().try_for_each(|channel| check_channel(channel)).map_err(|reject| reject.field("channels"))?;
    let is_country = |code: &String| code.len() == 2 && code.bytes().all(|letter| letter.is_ascii_alphabetic());
    require(countries.iter().all(is_country), "countries", "a country is a code of two letters, such as GB")?;
    let are_days = weekdays.len() <= 7 && weekdays.iter().all(|day| (1..=7).contains(day));
    require(are_days, "weekdays", "days of the week are 1 (Monday) to 7")?;
    require(*from_minute < DAY_MINUTES, "from_minute", "the hours begin before midnight")?;
    let ends_later = *until_minute == 0 || (from_minute + 1..=DAY_MINUTES).contains(until_minute);
    require(ends_later, "until_minute", "the hours end after their start, and by midnight")
}

impl Rule {
    /// Checks a promotion.
    ///
    /// # Errors
    /// The promotion is invalid; the reject names the field.
    pub fn read(terms: &Promotion) -> Result<Self, Reject> {
        let is_name = !terms.name.trim().is_empty()
            && terms.name.chars().count() <= MAX_NAME
            && !terms.name.contains(char::is_control);
        require(is_name, "name", &format!("a name has 1 to {MAX_NAME} characters on one line"))?;
        check_ranges(terms)?;
        check_kind(terms)?;
        check_audience(terms)?;
        let (from, until) = (day(&terms.from_date, "from_date")?, day(&terms.until_date, "until_date")?);
        require(until.is_none() || from <= until, "until_date", "the last day is before the first")?;
        require(BundleTreatment::try_from(terms.bundles).is_ok(), "bundles", "choose how it treats bundles")?;
        let bundles = terms.bundles();
        let goods = |goods: &Option<GoodsSelector>, field| {
            goods.as_ref().map(|goods| Selector::read(goods, bundles, field)).transpose()
        };
        Ok(Self {
            currency: (!terms.currency_code.is_empty()).then(|| Currency::entered(&terms.currency_code)).transpose()?,
            from,
            until,
            targets: goods(&terms.targets, "targets")?.unwrap_or_else(|| Selector { bundles, ..Selector::default() }),
            qualifiers: goods(&terms.qualifiers, "qualifiers")?,
            floors: terms.floors.iter().map(|floor| (floor.item.clone(), floor.each_minor)).collect(),
            terms: terms.clone(),
        })
    }

    /// The promotion as it was entered.
    #[must_use]
    pub fn terms(&self) -> &Promotion {
        &self.terms
    }

    /// The promotion's id.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.terms.promotion_id
    }

    /// The stage at which it is applied.
    #[must_use]
    pub fn level(&self) -> Level {
        match self.terms.kind() {
            Kind::Delivery => Level::Delivery,
            _ if self.terms.order_discount => Level::Order,
            _ => Level::Item,
        }
    }

    /// Whether an item is among its targets. `categories` include their ancestors.
    #[must_use]
    pub fn targets(&self, item: &str, categories: &[String]) -> bool {
        self.targets.has(item, categories)
    }

    /// The promotion with the bundles that it leaves out among its excluded items. It gives the same discounts on lines without marks.
    /// `bundles`: each with its categories and [`part_marks`].
    #[must_use]
    pub fn with_bundles_excluded(&self, bundles: &[(String, Vec<String>)]) -> Promotion {
        let mut terms = self.terms.clone();
        for (selector, goods) in
            [(Some(&self.targets), &mut terms.targets), (self.qualifiers.as_ref(), &mut terms.qualifiers)]
        {
            let Some(selector) = selector else { continue };
            for (bundle, marks) in bundles {
                if selector.selects(bundle, marks) && selector.leaves_out_bundle(bundle, marks) {
                    goods.get_or_insert_default().excluded_items.push(bundle.clone());
                }
            }
        }
        terms
    }

    /// Whether both promotions may reduce the same goods.
    #[must_use]
    pub fn combines_with(&self, other: &Self) -> bool {
        self.allows(other.level()) && other.allows(self.level())
    }

    pub(super) fn allows(&self, level: Level) -> bool {
        match level {
            Level::Item => self.terms.combines_with_items,
            Level::Order => self.terms.combines_with_order,
            Level::Delivery => self.terms.combines_with_delivery,
        }
    }

    /// Whether it runs at some time of a day.
    #[must_use]
    pub fn runs_on(&self, day: BusinessDate) -> bool {
        self.from.is_none_or(|from| from <= day)
            && self.until.is_none_or(|until| day <= until)
            && any_or_none(&self.terms.weekdays, |one| *one as usize == day.weekday() + 1)
    }

    /// Whether it lowers the price of every unit for every customer, whatever else is bought.
    #[must_use]
    pub fn is_price_reduction(&self) -> bool {
        let terms = &self.terms;
        self.is_per_item()
            && self.qualifiers.is_none()
            && (terms.min_spend_minor, terms.max_units_per_item) == (0, 0)
            && terms.min_quantity <= 1
            && terms.customer_groups.is_empty()
            && !terms.needs_code
            && !terms.first_order_only
    }

    /// Whether its discount on one item is independent of the discounts on others.
    pub(super) fn is_per_item(&self) -> bool {
        let terms = &self.terms;
        matches!(terms.kind(), Kind::Percent | Kind::Amount | Kind::FixedPrice)
            && !terms.order_discount
            && terms.set_quantity <= 1
            && (terms.max_applications, terms.max_discount_minor) == (0, 0)
            && (!terms.spend_after_discounts || terms.min_spend_minor == 0)
    }

    /// Position in the order of application. Among equal priorities, prices come before percentages and amounts last, which saves the customer
    /// most. The id is the last resort, because it may tell which was made first.
    pub(super) fn rank(&self) -> impl Ord {
        let terms = &self.terms;
        let kinds = [Kind::FixedPrice, Kind::SetPrice, Kind::BuyGet, Kind::Percent, Kind::Tiers, Kind::Amount];
        let kind = kinds.iter().position(|kind| *kind == terms.kind());
        (
            self.level(),
            Reverse(terms.priority),
            kind,
            Reverse((terms.percent_ppm, terms.amount_minor)),
            &terms.name,
            self.id(),
        )
    }

    /// Checks the time, the place and the customer.
    ///
    /// # Errors
    /// The reason why it is not for this basket.
    pub fn admits(&self, basket: &Basket<'_>) -> Result<(), OfferOutcome> {
        let terms = &self.terms;
        let is_hour =
            terms.from_minute <= basket.minute && (terms.until_minute == 0 || basket.minute < terms.until_minute);
        if !is_hour || !self.runs_on(basket.market.day) {
            return Err(OfferOutcome::NotNow);
        }
        let is_here = self.currency.is_none_or(|currency| currency == basket.market.currency)
            && any_or_none(&terms.channels, |channel| channel == Scope::of(basket.market.channel).channel)
            && any_or_none(&terms.sites, |site| site == basket.site)
            && any_or_none(&terms.countries, |country| country.eq_ignore_ascii_case(basket.country));
        if !is_here {
            return Err(OfferOutcome::NotHere);
        }
        if !any_or_none(&terms.customer_groups, |group| basket.groups.contains(group))
            || (terms.first_order_only && !basket.first_order)
        {
            return Err(OfferOutcome::OtherCustomers);
        }
        if terms.needs_code && !basket.unlocks(self) { Err(OfferOutcome::NeedsCode) } else { Ok(()) }
    }
}

/// An empty list restricts nothing.
fn any_or_none<T>(list: &[T], fits: impl Fn(&T) -> bool) -> bool {
    list.is_empty() || list.iter().any(fits)
}

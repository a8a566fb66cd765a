//! A promotion in plain words. A controller approves what these sentences say, so they leave out no term of the rule.

use std::collections::BTreeMap;

use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Tone, notice};
use maud::{Html, html};
use stockmesh_office_proto::v1::PromotionPlan;
use stockmesh_proto::desk::v1::{BundleTreatment, GoodsSelector, Promotion, PromotionKind as Kind};
use stockmesh_types::Reject;
use stockmesh_types::money::rate_percent;
use stockmesh_types::time::{WEEKDAYS, clock};

use crate::items::{self, catalog};

pub const WHOLE_PPM: u32 = 1_000_000;
/// Names in one list; the rest are counted.
const MAX_NAMES: usize = 7;

/// Names of some items, and of all categories.
pub struct Names {
    items: BTreeMap<String, String>,
    pub categories: BTreeMap<String, String>,
}

impl Names {
    pub async fn load(visitor: &Visitor, skus: Vec<String>) -> Result<Self, Reject> {
        let read = move |connection: &Connection| {
            let categories =
                items::categories(connection)?.into_iter().map(|one| (one.category_id, one.path)).collect();
            Ok(Self { items: catalog::variant_names(connection, skus)?, categories })
        };
        visitor.desk.readers.read(read).await
    }

    pub fn item(&self, sku: &str) -> String {
        self.items.get(sku).filter(|name| !name.is_empty()).map_or(sku, String::as_str).to_owned()
    }

    pub fn category(&self, id: &str) -> String {
        self.categories.get(id).map_or(id, String::as_str).to_owned()
    }

    fn goods(&self, goods: &GoodsSelector) -> String {
        let list = |categories: &[String], items: &[String]| {
            joined(categories.iter().map(|id| self.category(id)).chain(items.iter().map(|sku| self.item(sku))))
        };
        let (named, excluded) =
            (list(&goods.categories, &goods.items), list(&goods.excluded_categories, &goods.excluded_items));
        format!("{}{}", if named.is_empty() { "all items" } else { &named }, after(" except ", &excluded))
    }
}

fn joined(names: impl Iterator<Item = String>) -> String {
    let mut names: Vec<String> = names.collect();
    let last =
        if names.len() > MAX_NAMES { Some(format!("{} more", names.drain(MAX_NAMES..).count())) } else { names.pop() };
    format!("{}{}{}", names.join(", "), if names.is_empty() { "" } else { " and " }, last.unwrap_or_default())
}

/// A text with its lead-in, or nothing without the text.
fn after(lead: &str, text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{lead}{text}") }
}

/// `12.5`.
pub fn plain_percent(ppm: u32) -> String {
    rate_percent(ppm).to_string()
}

/// The discount without its goods: `20% off`.
pub fn offer(locale: &Locale, rule: &Promotion) -> String {
    let money = |minor| locale.money(minor, &rule.currency_code);
    let off = |ppm, minor| {
        if ppm > 0 { format!("{}% off", locale.decimal(&plain_percent(ppm))) } else { format!("{} off", money(minor)) }
    };
    let (discount, is_free) = (off(rule.percent_ppm, rule.amount_minor), rule.percent_ppm == WHOLE_PPM);
    match rule.kind() {
        Kind::Amount if !rule.order_discount => format!("{discount} each"),
        Kind::Unspecified | Kind::Percent | Kind::Amount => discount,
        Kind::FixedPrice => format!("a price of {} each", money(rule.amount_minor)),
        Kind::BuyGet if is_free => format!("{} free for every {} bought", rule.get_quantity, rule.buy_quantity),
        Kind::BuyGet => format!("{} at {discount} for every {} bought", rule.get_quantity, rule.buy_quantity),
        Kind::SetPrice => format!("any {} for {}", rule.set_quantity, money(rule.amount_minor)),
        Kind::Tiers => {
            let from = |threshold| if rule.tiers_by_quantity { format!("{threshold} items") } else { money(threshold) };
            let tiers = rule
                .tiers
                .iter()
                .map(|tier| format!("{} from {}", off(tier.percent_ppm, tier.amount_minor), from(tier.threshold)));
            Vec::from_iter(tiers).join(", ")
        }
        Kind::Delivery if is_free => "free delivery".to_owned(),
        Kind::Delivery => format!("{discount} delivery"),
    }
}

fn customers(locale: &Locale, rule: &Promotion) -> String {
    let (groups, basis) =
        (rule.customer_groups.join(" or "), if rule.spend_after_discounts { " after discounts" } else { "" });
    let conditions = [
        rule.first_order_only.then(|| "order for the first time".to_owned()),
        rule.needs_code.then(|| "enter a code".to_owned()),
        (rule.min_quantity > 0).then(|| format!("buy {} or more", rule.min_quantity)),
        (rule.min_spend_minor > 0)
            .then(|| format!("spend {} or more{basis}", locale.money(rule.min_spend_minor, &rule.currency_code))),
    ];
    let who = if groups.is_empty() { "All customers".to_owned() } else { format!("Customers of the group {groups}") };
    who + &after(" who ", &joined(conditions.into_iter().flatten()))
}

fn places(locale: &Locale, rule: &Promotion) -> String {
    let channels = joined(rule.channels.iter().map(|code| locale.channel(code)));
    let sites = after(", only at the tills of ", &joined(rule.sites.iter().map(|id| locale.site(id))));
    let countries = after(", in ", &joined(rule.countries.iter().map(|code| locale.country(code))));
    let any = if sites.is_empty() { "all channels" } else { "stores" };
    format!("{}{sites}{countries}", if channels.is_empty() { any } else { &channels })
}

fn times(locale: &Locale, rule: &Promotion) -> String {
    let dates = match (rule.from_date.as_str(), rule.until_date.as_str()) {
        ("", "") => "until further notice".to_owned(),
        (first, "") => format!("from {}", locale.day(first)),
        ("", last) => format!("until {}", locale.day(last)),
        (first, last) => format!("from {} to {}", locale.day(first), locale.day(last)),
    };
    let days = (1..).zip(WEEKDAYS).filter(|(day, _)| rule.weekdays.contains(day)).map(|(_, name)| format!("{name}s"));
    let hours = match (rule.from_minute, rule.until_minute) {
        (0, 0) => String::new(),
        (from, 0) => format!(", after {}", clock(from)),
        (from, until) => format!(", between {} and {}", clock(from), clock(until)),
    };
    dates + &after(", on ", &joined(days)) + &hours
}

fn small_print(locale: &Locale, names: &Names, plan: &PromotionPlan, rule: &Promotion) -> String {
    let money = |minor| locale.money(minor, &rule.currency_code);
    let partners = [
        (rule.combines_with_items, "item discounts"),
        (rule.combines_with_order, "order discounts"),
        (rule.combines_with_delivery, "delivery offers"),
    ];
    let partners = joined(partners.into_iter().filter(|(is_set, _)| *is_set).map(|(_, name)| name.to_owned()));
    let qualifying = rule.qualifiers.as_ref().map(|goods| names.goods(goods)).unwrap_or_default();
    let bundles = match rule.bundles() {
        BundleTreatment::Unspecified => "A bundle counts as one item, whatever its parts.",
        BundleTreatment::UnlessPartExcluded => "A bundle counts as one item, unless one of its parts is excluded.",
        BundleTreatment::Excluded => "Bundles are excluded, unless they are named.",
    };
    let terms = [
        (rule.qualifiers.is_some() && rule.kind() != Kind::BuyGet, format!("Purchases of {qualifying} qualify.")),
        (rule.order_discount, "It is an order discount.".to_owned()),
        (rule.amount_before_tax, "Amounts are before tax.".to_owned()),
        (rule.set_quantity > 1 && rule.kind() != Kind::SetPrice, format!("Only in sets of {}.", rule.set_quantity)),
        (true, format!("Combines with {}.", if partners.is_empty() { "no other offer" } else { &partners })),
        (rule.forced, "Wins even over better offers.".to_owned()),
        (rule.priority != 0, format!("Priority: {}.", rule.priority)),
        (rule.max_applications > 0, format!("Units or sets per basket: {}.", rule.max_applications)),
        (rule.max_units_per_item > 0, format!("Units per item: {}.", rule.max_units_per_item)),
        (rule.max_discount_minor > 0, format!("At most {} off a basket.", money(rule.max_discount_minor))),
        (!rule.floors.is_empty(), format!("Items with a minimum price: {}.", rule.floors.len())),
        (plan.budget_minor > 0, format!("Budget: {}.", money(plan.budget_minor))),
        (plan.max_uses > 0, format!("Total uses: {}.", locale.number(plan.max_uses))),
        (plan.max_uses_per_customer > 0, format!("Uses per customer: {}.", plan.max_uses_per_customer)),
        (plan.expected_uplift_percent > 0, format!("Expected uplift: {}%.", plan.expected_uplift_percent)),
        (rule.first_order_only, "Not at tills: they can't tell a first purchase.".to_owned()),
        (true, bundles.to_owned()),
    ];
    Vec::from_iter(terms.into_iter().filter(|(is_set, _)| *is_set).map(|(_, text)| text)).join(" ")
}

pub async fn plate(visitor: &Visitor, title: &str, plan: &PromotionPlan) -> Result<Html, Reject> {
    let (locale, rule) = (&visitor.locale, &plan.rule.clone().unwrap_or_default());
    let lists = rule.targets.iter().chain(&rule.qualifiers).flat_map(|goods| [&goods.items, &goods.excluded_items]);
    let skus = lists.flat_map(|skus| skus.iter().take(MAX_NAMES)).cloned().collect();
    let names = Names::load(visitor, skus).await?;
    let bought = rule.qualifiers.as_ref().map(|goods| format!(" among {}, chosen from ", names.goods(goods)));
    let link = match rule.kind() {
        Kind::BuyGet => bought.as_deref().unwrap_or(" among "),
        Kind::Percent => " ",
        Kind::Amount => {
            if rule.order_discount {
                " the total of "
            } else {
                " unit of "
            }
        }
        Kind::FixedPrice => " for ",
        Kind::SetPrice => " among ",
        Kind::Unspecified | Kind::Tiers | Kind::Delivery => " on ",
    };
    Ok(html! {
        section.plate {
            h2 { (title) }
            p {
                b { (customers(locale, rule)) } " get " b { (offer(locale, rule)) } (link) b { (names.goods(&rule.targets.clone().unwrap_or_default())) }
                " in " b { (places(locale, rule)) } ", " b { (times(locale, rule)) } "."
            }
            div { (small_print(locale, &names, plan, rule)) }
        }
        @if rule.kind() == Kind::Delivery && !rule.combines_with_items && !rule.combines_with_order {
            (notice(Tone::Care, "Customers get either this or a discount on goods. To give both, tick Item discounts and Order discounts."))
        }
    })
}

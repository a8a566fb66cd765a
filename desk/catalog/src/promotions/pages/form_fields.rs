//! The fields of the promotion form, and the conversion between them and a plan. Fields are named as in the plan, so that its refusals mark them.

use std::collections::BTreeSet;

use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Editor, Field};
use maud::{Html, html};
use stockmesh_desk_core::promotions::MAX_UPLIFT_PERCENT;
use stockmesh_office_proto::v1::PromotionPlan;
use stockmesh_proto::desk::v1::{BundleTreatment, GoodsSelector, Promotion, PromotionKind as Kind, PromotionTier};
use stockmesh_types::time::{WEEKDAYS, clock};
use stockmesh_types::{MAX_QUANTITY, Reject, invalid};

use super::description::{WHOLE_PPM, plain_percent};
use crate::prices;
use crate::promotions::Audiences;
use crate::promotions::READ;

pub const KINDS: [(Kind, &str, &str); 7] = [
    (Kind::Percent, "percent", "Percentage off"),
    (Kind::Amount, "amount", "Amount off"),
    (Kind::FixedPrice, "price", "Fixed price"),
    (Kind::BuyGet, "buy", "Buy X get Y"),
    (Kind::SetPrice, "set", "Set price"),
    (Kind::Tiers, "tiers", "Tiers"),
    (Kind::Delivery, "delivery", "Free delivery"),
];
pub const MAX_TIERS: usize = 20;

const fn count(name: &'static str, label: &'static str) -> Field<'static> {
    Field::number(name, label, 1, MAX_QUANTITY)
}

pub const NAME: Field = Field::text("name", "Name").max_length(80).hint("Shown in the basket and on the receipt.");
pub const CURRENCY: Field =
    Field::text("currency_code", "Currency").max_length(3).optional().hint("Empty: every currency, without amounts.");
pub const KIND: Field = Field::hidden("kind");
pub const PERCENT: Field = Field::text("percent", "Discount, %");
pub const SHARE: Field = Field::text("share", "Discount, %").optional().hint("Empty: free.");
pub const AMOUNT: Field = Field::money("amount", "Amount off").hint("Off each unit, or once as an order discount.");
pub const PRICE: Field = Field::money("price", "Price");
pub const BUY: Field = count("buy_quantity", "Customer buys");
pub const GET: Field = count("get_quantity", "And gets").hint("3 for 2: buys 2, and gets 1.");
pub const SET: Field = count("set_quantity", "Items in a set");
pub const ON_ORDER: Field = Field::checkbox("order_discount", "Order discount").hint("Applied after item discounts.");
pub const BY_QUANTITY: Field =
    Field::checkbox("tiers_by_quantity", "Tiers count items").hint("Otherwise they count spend.");
pub const MIN_QUANTITY: Field = count("min_quantity", "Minimum quantity").optional();
pub const MIN_SPEND: Field = Field::money("min_spend_minor", "Minimum spend").optional();
pub const ALL_QUALIFY: Field = Field::checkbox("all_qualify", "All items in the basket qualify");
pub const AFTER_DISCOUNTS: Field = Field::checkbox("spend_after_discounts", "Count spend after other discounts");
pub const BUNDLES: Field = Field::choice(
    "bundles",
    "Bundles",
    &[
        ("by_parts", "Include them, unless a part is excluded"),
        ("excluded", "Exclude them"),
        ("included", "Include them, whatever their parts"),
    ],
)
.hint("An offer on a part never reduces its bundle. A bundle that you pick always counts.");
const TREATMENTS: [(BundleTreatment, &str); 3] = [
    (BundleTreatment::UnlessPartExcluded, "by_parts"),
    (BundleTreatment::Excluded, "excluded"),
    (BundleTreatment::Unspecified, "included"),
];
pub const FROM: Field = Field::date("from_date", "Starts").optional();
pub const UNTIL: Field = Field::date("until_date", "Ends, at 23:59").optional();
pub const CODE: Field =
    Field::text("code", "Add a discount code").optional().hint("Single-use codes follow after saving.");
pub const NEEDS_CODE: Field = Field::checkbox("needs_code", "Only with a code");
pub const FIRST_ORDER: Field = Field::checkbox("first_order_only", "First order only");
pub const FROM_TIME: Field = Field::text("from_minute", "Each day from").optional().hint("Such as 16:00.");
pub const UNTIL_TIME: Field = Field::text("until_minute", "Each day until").optional();
pub const COUNTRIES: Field = Field::text("countries", "Countries").optional().max_length(1_000).hint("Such as GB, IE.");
pub const WITH_ITEMS: Field = Field::checkbox("combines_with_items", "Item discounts");
pub const WITH_ORDER: Field = Field::checkbox("combines_with_order", "Order discounts");
pub const WITH_DELIVERY: Field = Field::checkbox("combines_with_delivery", "Delivery offers");
pub const PRIORITY: Field = Field::number("priority", "Priority", i32::MIN as i64, i32::MAX as i64)
    .optional()
    .hint("The higher is applied first.");
pub const FORCED: Field = Field::checkbox("forced", "Wins even over better offers");
pub const BUDGET: Field = Field::money("budget_minor", "Budget").optional().hint("Limits the sum of its discounts.");
pub const USES: Field = count("max_uses", "Total uses").optional();
pub const USES_EACH: Field =
    count("max_uses_per_customer", "Uses per customer").optional().hint("Needs a known customer.");
pub const MAX_DISCOUNT: Field = Field::money("max_discount_minor", "Discount cap per basket").optional();
pub const MAX_TIMES: Field = count("max_applications", "Units or sets per basket").optional();
pub const UPLIFT: Field = Field::number("expected_uplift_percent", "Expected uplift, %", 0, MAX_UPLIFT_PERCENT)
    .optional()
    .hint("Raises the forecast and the proposals.");

/// A line's key is a SKU, or a category's id after [`CATEGORY`].
pub const GOODS: Field = Field::hidden("key");
pub const CATEGORY: &str = "category ";
pub const ROLE: Field = Field::choice(
    "role",
    "Part in the offer",
    &[
        ("reduced", "Gets the discount"),
        ("excluded", "Excluded"),
        ("needed", "Must be bought to qualify"),
        ("ignored", "Doesn’t qualify"),
    ],
);

/// A group of checkboxes, each with its value and label.
pub struct Ticks {
    name: &'static str,
    pub options: Vec<(String, String)>,
}

impl Ticks {
    fn new(name: &'static str, known: Vec<String>, chosen: &[String], label: impl Fn(&str) -> String) -> Self {
        let values: BTreeSet<&String> = known.iter().chain(chosen).filter(|value| !value.is_empty()).collect();
        Self { name, options: values.into_iter().map(|value| (value.clone(), label(value))).collect() }
    }

    pub fn chosen(&self, editor: &Editor) -> Vec<String> {
        let values = self.options.iter().map(|(value, _)| value.clone());
        values.filter(|value| editor.is_ticked(&Field::hidden(&format!("{}.{value}", self.name)))).collect()
    }

    pub fn render(&self, editor: &Editor, legend: &str) -> Html {
        html! { @if !self.options.is_empty() { fieldset.full {
            legend { (legend) " " small { "all, if none is ticked" } }
            div.row { @for (value, label) in &self.options { (editor.field(&Field::checkbox(&format!("{}.{value}", self.name), label))) } }
        } } }
    }
}

pub struct Choices {
    pub channels: Ticks,
    pub groups: Ticks,
    pub sites: Ticks,
    pub weekdays: Ticks,
}

impl Choices {
    /// The rule's own values are always offered, so that saving never widens it.
    pub async fn load(visitor: &Visitor, rule: &Promotion) -> Result<Self, Reject> {
        let &Audiences { channels, groups } = visitor.desk.get();
        let read = move |connection: &Connection| {
            let priced = prices::markets(connection)?
                .into_iter()
                .map(|(scope, _)| stockmesh_pricing::Scope::of(&scope).channel.to_owned());
            let channels = priced.chain(channels(connection)?).chain(["web", "store", "phone"].map(String::from));
            Ok((channels.collect(), groups(connection)?))
        };
        let ((channels, groups), locale) = (visitor.desk.readers.read(read).await?, &visitor.locale);
        Ok(Self {
            channels: Ticks::new("channel", channels, &rule.channels, |code| locale.channel(code)),
            groups: Ticks::new("group", groups, &rule.customer_groups, str::to_owned),
            sites: Ticks::new("site", visitor.open_sites(READ), &rule.sites, |id| locale.site(id)),
            weekdays: Ticks {
                name: "day",
                options: (1..).zip(WEEKDAYS).map(|(day, name)| (format!("{day}"), name[..3].to_owned())).collect(),
            },
        })
    }
}

pub fn tier_names(at: usize) -> [String; 3] {
    ["from", "percent", "amount"].map(|part| format!("tier{at}.{part}"))
}

pub fn tier_fields([from, percent, amount]: &[String; 3]) -> [Field<'_>; 3] {
    [
        Field::money(from, "From").path("tiers"),
        Field::text(percent, "% off").optional(),
        Field::money(amount, "Or amount off").optional(),
    ]
}

pub fn has_tier(editor: &Editor, at: usize) -> bool {
    tier_fields(&tier_names(at)).iter().any(|field| !editor.get(field).is_empty())
}

/// 0 for an empty optional field, like the next two.
pub fn money_of(editor: &Editor, field: &Field<'_>, currency: &str) -> Result<i64, Reject> {
    match editor.text(field)?.as_str() {
        "" => Ok(0),
        _ if currency.is_empty() => Err(invalid(CURRENCY.name, "amounts need a currency")),
        _ => editor.money(field, currency),
    }
}

fn ppm_of(editor: &Editor, field: &Field<'_>) -> Result<u32, Reject> {
    let text = editor.text(field)?.replace(',', ".");
    let ppm =
        if text.is_empty() { Some(0) } else { stockmesh_tables::typed::percent(&text).ok().filter(|ppm| *ppm > 0) };
    ppm.ok_or_else(|| invalid(field.name, "enter a percentage above 0 and up to 100"))
}

pub fn minute_of(editor: &Editor, field: &Field<'_>) -> Result<u32, Reject> {
    let text = editor.text(field)?;
    let (hour, minute) = text.split_once(':').unwrap_or((&text, "0"));
    match (hour.parse::<u32>(), minute.parse::<u32>()) {
        _ if text.is_empty() => Ok(0),
        (Ok(hour @ 0..=24), Ok(minute @ 0..60)) => Ok(60 * hour + minute),
        _ => Err(invalid(field.name, "enter a time such as 16:30")),
    }
}

pub fn list_of(editor: &Editor, field: &Field<'_>) -> Result<Vec<String>, Reject> {
    Ok(editor.text(field)?.split(',').map(|part| part.trim().to_uppercase()).filter(|part| !part.is_empty()).collect())
}

/// The key and the role of each line.
pub fn lines_of(rule: &Promotion) -> Vec<(String, &'static str)> {
    let mut lines = Vec::new();
    for (goods, named, excluded) in [(&rule.targets, "reduced", "excluded"), (&rule.qualifiers, "needed", "ignored")] {
        let GoodsSelector { items, categories, excluded_items, excluded_categories } =
            goods.clone().unwrap_or_default();
        for (role, categories, items) in [(named, categories, items), (excluded, excluded_categories, excluded_items)] {
            lines.extend(categories.iter().map(|id| format!("{CATEGORY}{id}")).chain(items).map(|key| (key, role)));
        }
    }
    lines
}

pub fn filled(locale: &Locale, plan: &PromotionPlan) -> Editor {
    let rule = plan.rule.clone().unwrap_or_default();
    let when = |is_set: bool, text: String| if is_set { text } else { String::new() };
    let (number, percent) =
        (|number: i64| when(number != 0, number.to_string()), |ppm: u32| when(ppm > 0, plain_percent(ppm)));
    let (money, tick) =
        (|minor: i64| when(minor > 0, Locale::plain(minor, &rule.currency_code)), |is_set| when(is_set, "yes".into()));
    let values = [
        (NAME, rule.name.clone()),
        (CURRENCY, rule.currency_code.clone()),
        (KIND, KINDS.iter().find(|(kind, ..)| *kind == rule.kind()).unwrap_or(&KINDS[0]).1.to_owned()),
        (if rule.kind() == Kind::Percent { PERCENT } else { SHARE }, percent(rule.percent_ppm)),
        (if rule.kind() == Kind::Amount { AMOUNT } else { PRICE }, money(rule.amount_minor)),
        (BUY, number(rule.buy_quantity)),
        (GET, number(rule.get_quantity)),
        (SET, number(rule.set_quantity)),
        (ON_ORDER, tick(rule.order_discount)),
        (BY_QUANTITY, tick(rule.tiers_by_quantity)),
        (MIN_QUANTITY, number(rule.min_quantity)),
        (MIN_SPEND, money(rule.min_spend_minor)),
        (
            ALL_QUALIFY,
            tick(rule.qualifiers.as_ref().is_some_and(|goods| goods.items.is_empty() && goods.categories.is_empty())),
        ),
        (AFTER_DISCOUNTS, tick(rule.spend_after_discounts)),
        (BUNDLES, TREATMENTS.iter().find(|(one, _)| *one == rule.bundles()).unwrap_or(&TREATMENTS[0]).1.to_owned()),
        (FROM, rule.from_date.clone()),
        (UNTIL, rule.until_date.clone()),
        (NEEDS_CODE, tick(rule.needs_code)),
        (FIRST_ORDER, tick(rule.first_order_only)),
        (FROM_TIME, when(rule.from_minute > 0, clock(rule.from_minute))),
        (UNTIL_TIME, when(rule.until_minute > 0, clock(rule.until_minute))),
        (COUNTRIES, rule.countries.join(", ")),
        (WITH_ITEMS, tick(rule.combines_with_items)),
        (WITH_ORDER, tick(rule.combines_with_order)),
        (WITH_DELIVERY, tick(rule.combines_with_delivery)),
        (PRIORITY, number(rule.priority.into())),
        (FORCED, tick(rule.forced)),
        (BUDGET, money(plan.budget_minor)),
        (USES, number(plan.max_uses)),
        (USES_EACH, number(plan.max_uses_per_customer)),
        (MAX_DISCOUNT, money(rule.max_discount_minor)),
        (MAX_TIMES, number(rule.max_applications)),
        (UPLIFT, number(plan.expected_uplift_percent.into())),
    ];
    let mut values = Vec::from(values.map(|(field, value)| (field.name.to_owned(), value)));
    let days = rule.weekdays.iter().map(u32::to_string).collect();
    for (name, chosen) in
        [("channel", &rule.channels), ("group", &rule.customer_groups), ("site", &rule.sites), ("day", &days)]
    {
        values.extend(chosen.iter().map(|value| (format!("{name}.{value}"), tick(true))));
    }
    for (at, tier) in rule.tiers.iter().enumerate() {
        let from = if rule.tiers_by_quantity || tier.threshold == 0 {
            tier.threshold.to_string()
        } else {
            money(tier.threshold)
        };
        values.extend(tier_names(at).into_iter().zip([from, percent(tier.percent_ppm), money(tier.amount_minor)]));
    }
    for (at, (key, role)) in lines_of(&rule).into_iter().enumerate() {
        values.extend([(format!("goods[{at}].key"), key), (format!("goods[{at}].role"), role.to_owned())]);
    }
    values.into_iter().fold(Editor::new(locale), |editor, (name, value)| editor.with(&Field::hidden(&name), value))
}

/// The targets and the qualifiers.
fn read_goods(editor: &Editor) -> Result<[Option<GoodsSelector>; 2], Reject> {
    let (mut targets, mut qualifiers) =
        (None::<GoodsSelector>, editor.is_ticked(&ALL_QUALIFY).then(GoodsSelector::default));
    for line in editor.lines() {
        let (key, role) = (line.get(&GOODS), line.text(&ROLE.optional())?);
        let goods =
            if role == "needed" || role == "ignored" { &mut qualifiers } else { &mut targets }.get_or_insert_default();
        match (key.strip_prefix(CATEGORY), role == "excluded" || role == "ignored") {
            (Some(id), false) => goods.categories.push(id.to_owned()),
            (Some(id), true) => goods.excluded_categories.push(id.to_owned()),
            (None, false) => goods.items.push(key.to_owned()),
            (None, true) => goods.excluded_items.push(key.to_owned()),
        }
    }
    Ok([targets, qualifiers])
}

/// Reads only the fields of the chosen kind: the others are hidden.
fn read_offer(editor: &Editor, base: &Promotion, currency: &str) -> Result<Promotion, Reject> {
    let kind =
        KINDS.iter().find(|(_, name, _)| *name == editor.get(&KIND)).map_or(Kind::Unspecified, |(kind, ..)| *kind);
    let order_discount = matches!(kind, Kind::Percent | Kind::Amount | Kind::Tiers) && editor.is_ticked(&ON_ORDER);
    let mut rule = Promotion { kind: kind.into(), order_discount, floors: base.floors.clone(), ..Default::default() };
    // Terms that only the API sets.
    if kind == base.kind() {
        (rule.amount_before_tax, rule.set_quantity) = (base.amount_before_tax, base.set_quantity);
        rule.max_units_per_item = base.max_units_per_item;
    }
    let share = || ppm_of(editor, &SHARE).map(|ppm| if ppm == 0 { WHOLE_PPM } else { ppm });
    match kind {
        Kind::Unspecified => {}
        Kind::Percent => rule.percent_ppm = ppm_of(editor, &PERCENT)?,
        Kind::Amount => rule.amount_minor = money_of(editor, &AMOUNT, currency)?,
        Kind::FixedPrice => rule.amount_minor = money_of(editor, &PRICE, currency)?,
        Kind::SetPrice => {
            (rule.set_quantity, rule.amount_minor) = (editor.number(&SET)?, money_of(editor, &PRICE, currency)?)
        }
        Kind::BuyGet => {
            (rule.buy_quantity, rule.get_quantity, rule.percent_ppm) =
                (editor.number(&BUY)?, editor.number(&GET)?, share()?)
        }
        Kind::Delivery => rule.percent_ppm = share()?,
        Kind::Tiers => {
            rule.tiers_by_quantity = editor.is_ticked(&BY_QUANTITY);
            for names in (0..MAX_TIERS).filter(|at| has_tier(editor, *at)).map(tier_names) {
                let [from, percent, amount] = tier_fields(&names);
                let units = Field::number(from.name, from.label, 0, MAX_QUANTITY);
                let threshold =
                    if rule.tiers_by_quantity { editor.number(&units)? } else { money_of(editor, &from, currency)? };
                let (percent_ppm, amount_minor) = (ppm_of(editor, &percent)?, money_of(editor, &amount, currency)?);
                rule.tiers.push(PromotionTier { threshold, percent_ppm, amount_minor });
            }
            rule.tiers.sort_by_key(|tier| tier.threshold);
        }
    }
    Ok(rule)
}

/// `base` is the rule that the form began with.
pub fn read(editor: &Editor, choices: &Choices, base: &Promotion) -> Result<PromotionPlan, Reject> {
    let (currency, [targets, qualifiers]) = (&editor.text(&CURRENCY)?.to_uppercase(), read_goods(editor)?);
    let chosen = editor.text(&BUNDLES.optional())?;
    let rule = Promotion {
        bundles: TREATMENTS.iter().find(|(_, name)| *name == chosen).map_or(base.bundles, |(one, _)| i32::from(*one)),
        promotion_id: base.promotion_id.clone(),
        name: editor.text(&NAME)?,
        currency_code: currency.clone(),
        targets,
        qualifiers,
        min_spend_minor: money_of(editor, &MIN_SPEND, currency)?,
        spend_after_discounts: editor.is_ticked(&AFTER_DISCOUNTS),
        min_quantity: editor.number(&MIN_QUANTITY)?,
        max_applications: editor.number(&MAX_TIMES)?,
        max_discount_minor: money_of(editor, &MAX_DISCOUNT, currency)?,
        channels: choices.channels.chosen(editor),
        sites: choices.sites.chosen(editor),
        customer_groups: choices.groups.chosen(editor),
        countries: list_of(editor, &COUNTRIES)?,
        first_order_only: editor.is_ticked(&FIRST_ORDER),
        needs_code: editor.is_ticked(&NEEDS_CODE) || !editor.get(&CODE).is_empty(),
        from_date: editor.text(&FROM)?,
        until_date: editor.text(&UNTIL)?,
        weekdays: choices.weekdays.chosen(editor).iter().filter_map(|day| day.parse().ok()).collect(),
        from_minute: minute_of(editor, &FROM_TIME)?,
        until_minute: minute_of(editor, &UNTIL_TIME)?,
        combines_with_items: editor.is_ticked(&WITH_ITEMS),
        combines_with_order: editor.is_ticked(&WITH_ORDER),
        combines_with_delivery: editor.is_ticked(&WITH_DELIVERY),
        priority: editor.number(&PRIORITY)? as i32,
        forced: editor.is_ticked(&FORCED),
        ..read_offer(editor, base, currency)?
    };
    if !rule.sites.is_empty() && rule.channels.iter().any(|channel| channel == "web" || channel == "phone") {
        return Err(invalid(
            "sites",
            "an offer for some tills never applies to orders: untick the tills, or the other channels",
        ));
    }
    Ok(PromotionPlan {
        rule: Some(rule),
        budget_minor: money_of(editor, &BUDGET, currency)?,
        max_uses: editor.number(&USES)?,
        max_uses_per_customer: editor.number(&USES_EACH)?,
        expected_uplift_percent: editor.number(&UPLIFT)? as u32,
    })
}

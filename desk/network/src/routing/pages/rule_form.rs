//! The form of a routing rule, which shows the rule's sentence while it is filled in.
//!
//! Must not know: the other pages.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Icon, Reply, card, card_with};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::{RoutingRule, RoutingTier, RuleConditions, SplitFallback};
use stockmesh_types::Reject;

use super::{
    SAVE, SAVE_EFFECT, SEEN, amount, channel_code, channels, check_seen, form_of, gone, open_sites, refused, saved,
    site_options, small, ticks, unless_zero, yes,
};
use crate::document::{group_name, is_same_title, service_name};
use crate::routing::draft::{Draft, fingerprint};
use crate::routing::entries::{self, invalid, written_countries};
use crate::routing::review::hides;
use crate::routing::{RULE, RULES, SET, words};

const MAX_TIERS: usize = 8;
/// The rule's name when the form was opened; empty for a new rule.
const OLD_NAME: Field = Field::hidden("rule");
const NAME: Field = Field::text("name", "Name").max_length(60).hint("An order's page names the rule that applied.");
const OTHER_CHANNEL: Field = Field::text("other_channel", "Another channel").optional().max_length(32);
const COUNTRIES: Field =
    Field::text("countries", "To countries").optional().max_length(4_000).hint("Such as Ireland, France");
const POSTCODES: Field =
    Field::text("postcodes", "To postcodes that begin with").optional().max_length(8_000).hint("Such as BT, IV, PA20");
const LEAST: Field = Field::money("least", "Order value from").optional();
const MOST: Field = Field::money("most", "Order value up to").optional();
const CURRENCY: Field = Field::hidden("currency");
const FIRST: Field = Field::date("first", "Placed from").optional();
const LAST: Field = Field::date("last", "Placed until").optional();
const PARCELS: Field = Field::number("parcels", "Most parcels an order", 1, 1_000).optional();
const FALLBACKS: [(&str, &str); 3] = [
    ("short", "Ship what fits; the rest is short"),
    ("split", "Ship it in more parcels"),
    ("refuse", "Refuse the order"),
];
const FALLBACK: Field = Field::choice("fallback", "If an order needs more", &FALLBACKS);
const AVOID_SPLIT: Field = Field::checkbox("avoid_split", "Use a later choice to save a parcel");
const KEEP_DAY: Field = Field::checkbox("keep_day", "Use a later choice to arrive on time");

/// Names of a tier's checkboxes: kinds, groups, sites, and "any".
fn tier_names(at: usize) -> [String; 4] {
    ["kind", "group", "site", "any"].map(|name| format!("tier{at}.{name}"))
}

fn written(locale: &Locale, rule: &RoutingRule) -> Form {
    let of = rule.conditions.clone().unwrap_or_default();
    let currency = if of.currency_code.is_empty() { locale.currency() } else { &of.currency_code };
    let money = |minor| if minor == 0 { String::new() } else { locale.decimal(&Locale::plain(minor, currency)) };
    let fallback = match rule.fallback() {
        SplitFallback::Split => "split",
        SplitFallback::Refuse => "refuse",
        SplitFallback::Short | SplitFallback::Unspecified => "short",
    };
    let dates = of.dates.clone().unwrap_or_default();
    let fields = [
        (OLD_NAME, rule.name.clone()),
        (SEEN, fingerprint(rule)),
        (NAME, rule.name.clone()),
        (COUNTRIES, written_countries(locale, &of.countries)),
        (POSTCODES, of.postal_prefixes.join(", ")),
        (LEAST, money(of.min_value_minor)),
        (MOST, money(of.max_value_minor)),
        (CURRENCY, currency.to_owned()),
        (FIRST, dates.first_date),
        (LAST, dates.last_date),
        (PARCELS, unless_zero(rule.max_shipments)),
        (FALLBACK, fallback.to_owned()),
        (AVOID_SPLIT, yes(rule.avoid_split)),
        (KEEP_DAY, yes(rule.keep_day)),
    ];
    let mut values: Vec<(String, String)> =
        fields.into_iter().map(|(field, value)| (field.name.to_owned(), value)).collect();
    let mut tick = |name: &str, all: &[String]| values.extend(all.iter().map(|value| (name.to_owned(), value.clone())));
    tick("channel", &of.channels);
    tick("service", &of.services);
    tick("category", &of.categories);
    for (at, tier) in rule.tiers.iter().enumerate() {
        let [kind, group, site, any] = tier_names(at);
        tick(&kind, &tier.kinds.iter().map(i32::to_string).collect::<Vec<_>>());
        tick(&group, &tier.groups);
        tick(&site, &tier.nodes);
        if *tier == RoutingTier::default() {
            tick(&any, &[yes(true)]);
        }
    }
    form_of(values)
}

fn all(form: &Form, name: &str) -> Vec<String> {
    form.all(name).map(str::to_owned).collect()
}

/// `None` if nothing of the tier is ticked.
fn tier(form: &Form, at: usize) -> Option<RoutingTier> {
    let [kind, group, site, any] = tier_names(at);
    if !form.get(&any).is_empty() {
        return Some(RoutingTier::default());
    }
    let kinds = form.all(&kind).filter_map(|kind| kind.parse().ok()).collect();
    Some(RoutingTier { nodes: all(form, &site), kinds, groups: all(form, &group) })
        .filter(|tier| *tier != RoutingTier::default())
}

/// The rule without its name.
fn read(editor: &Editor, form: &Form, known_channels: &[(String, String)]) -> Result<RoutingRule, Reject> {
    let mut channels = all(form, "channel");
    let other = editor.text(&OTHER_CHANNEL)?;
    if !other.is_empty() {
        let code = channel_code(known_channels, &other).map_err(|reject| editor.blame(&OTHER_CHANNEL, reject))?;
        channels.retain(|known| *known != code);
        channels.push(code);
    }
    let countries = entries::read(editor, &COUNTRIES, entries::countries)?;
    let currency = editor.get(&CURRENCY);
    let (least, most) = (amount(editor, &LEAST, currency)?, amount(editor, &MOST, currency)?);
    if most < least && !editor.get(&MOST).is_empty() {
        return Err(editor.blame(&MOST, invalid("the highest value is below the lowest")));
    }
    let conditions = RuleConditions {
        channels,
        postal_prefixes: entries::read(editor, &POSTCODES, |text| entries::prefixes(text, &countries))?,
        countries,
        services: all(form, "service"),
        min_value_minor: least,
        max_value_minor: most,
        currency_code: if least.max(most) > 0 { currency.to_owned() } else { String::new() },
        categories: all(form, "category"),
        dates: entries::range(editor, &FIRST, &LAST)?,
    };
    let fallback = match editor.get(&FALLBACK) {
        "split" => SplitFallback::Split,
        "refuse" => SplitFallback::Refuse,
        _ => SplitFallback::Unspecified,
    };
    Ok(RoutingRule {
        name: String::new(),
        conditions: Some(conditions).filter(|conditions| *conditions != RuleConditions::default()),
        tiers: (0..MAX_TIERS).filter_map(|at| tier(form, at)).collect(),
        max_shipments: small(editor, &PARCELS)?,
        fallback: fallback.into(),
        avoid_split: editor.is_ticked(&AVOID_SPLIT),
        keep_day: editor.is_ticked(&KEEP_DAY),
    })
}

/// The known values and the ticked ones, sorted by their labels.
fn options<'a>(known: impl Iterator<Item = &'a str>, label: impl Fn(&str) -> String) -> Vec<(String, String)> {
    let by_value: BTreeMap<&str, String> = known.map(|value| (value, label(value))).collect();
    let mut options: Vec<_> = by_value.into_iter().map(|(value, label)| (value.to_owned(), label)).collect();
    options.sort_by_cached_key(|(_, label)| label.to_lowercase());
    options
}

fn fold_out(title: &str, is_open: bool, content: Html) -> Html {
    html! { details.fold-out open[is_open] { summary { (title) (Icon::DOWN) } (content) } }
}

fn tier_fields(draft: &Draft, form: &Form, at: usize) -> Html {
    let [kind, group, site, any] = tier_names(at);
    let known_kinds: Vec<String> = open_sites(&draft.names).map(|site| site.kind.to_string()).collect();
    let kinds = known_kinds.iter().map(String::as_str).chain(form.all(&kind));
    let kinds = options(kinds, |kind| format!("Any {}", words::kind(kind.parse().unwrap_or(0))));
    let groups = draft.data.groups.iter().map(|group| group.name.as_str()).chain(form.all(&group));
    let groups = options(groups, |group| format!("Group {}", group_name(&draft.data, group)));
    let rest = [(yes(true), if at == 0 { "Any site" } else { "Any other site" }.to_owned())];
    html! { div.body { fieldset {
        legend { @if at == 0 { "First choice" } @else { "Then, choice " (at + 1) } }
        (ticks(form, &kind, &kinds))
        @if !groups.is_empty() { (ticks(form, &group, &groups)) }
        (ticks(form, &any, &rest))
        (fold_out("Single sites", !form.get(&site).is_empty(), ticks(form, &site, &site_options(&draft.names, form.all(&site)))))
    } } }
}

fn page(visitor: &Visitor, draft: &Draft, editor: &Editor, form: &Form, channels: &[(String, String)]) -> Reply {
    let Draft { names, data, .. } = draft;
    let services = data.carriers.iter().flat_map(|carrier| &carrier.services).map(|service| service.name.as_str());
    let services = options(services.chain(form.all("service")), |service| service_name(data, "", service));
    let categories = names.categories.keys().map(String::as_str).chain(form.all("category"));
    let categories = options(categories, |id| names.categories.get(id).map_or(id, String::as_str).to_owned());
    let has_more = [OTHER_CHANNEL.name, LEAST.name, MOST.name, FIRST.name, LAST.name, "category"];
    let has_more = has_more.iter().any(|name| !form.get(name).is_empty());
    let conditions = html! { div.body {
        fieldset { legend { "Channels" } (ticks(form, "channel", channels)) }
        div.fields { (editor.field(&COUNTRIES)) (editor.field(&POSTCODES)) }
        @if !services.is_empty() { fieldset { legend { "Services that the customer chose" } (ticks(form, "service", &services)) } }
        (fold_out("More conditions", has_more, html! { div.stack {
            div.fields { @for field in [LEAST, MOST, FIRST, LAST, OTHER_CHANNEL] { (editor.field(&field)) } }
            @if !categories.is_empty() { fieldset { legend { "With an item of these categories" } (ticks(form, "category", &categories)) } }
        } }))
    } };
    let used = (0..MAX_TIERS).rfind(|at| tier(form, *at).is_some()).map_or(0, |at| at + 1);
    let tiers = html! {
        @for at in 0..(used + 1).clamp(2, MAX_TIERS) { (tier_fields(draft, form, at)) }
        footer { small { "A later choice ships only what the earlier ones can't. A site in no choice does not ship these orders." }
            button name="do" value="update" { "Add a choice" } }
    };
    let parcels = html! { div.body { div.fields { @for field in [PARCELS, FALLBACK, AVOID_SPLIT, KEEP_DAY] { (editor.field(&field)) } } } };
    let sentence =
        read(editor, form, channels).map_or_else(|reject| for_people(&reject.message), |rule| names.rule(data, &rule));
    let content = html! {
        @for field in [OLD_NAME, SEEN, CURRENCY] { (editor.field(&field)) }
        div.plate role="status" { p { b { (sentence) } } }
        div.split.even {
            div.stack {
                div.card { div.body { (editor.field(&NAME)) } }
                (card_with("Orders", html! { small { "Leave a condition empty to take all." } }, conditions))
                (card("Parcels", parcels))
            }
            (card("Ship from", tiers))
        }
        (editor.savebar(SAVE_EFFECT, SAVE))
    };
    let title = if editor.get(&OLD_NAME).is_empty() { "New rule" } else { editor.get(&OLD_NAME) };
    Ok(visitor.page(Head::new(title), editor.form(RULE, content)))
}

/// Tiers count as the form's lines, so that the page follows the typing.
fn editor_of(visitor: &Visitor, form: &Form) -> Editor {
    Editor::submitted(&visitor.locale, form).with_lines("tiers", &OLD_NAME)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let rule = match visitor.query.get(OLD_NAME.name) {
        "" => RoutingRule::default(),
        name => draft.data.rules.iter().find(|rule| rule.name == name).ok_or_else(gone)?.clone(),
    };
    let form = written(&visitor.locale, &rule);
    page(&visitor, &draft, &editor_of(&visitor, &form), &form, &channels(&visitor, &draft).await?)
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, editor) = (Draft::load(&visitor).await?, editor_of(&visitor, &form));
    let channels = channels(&visitor, &draft).await?;
    if !editor.is_saved() {
        return page(&visitor, &draft, &editor, &form, &channels);
    }
    let old = draft.data.rules.iter().position(|rule| rule.name == form.get(OLD_NAME.name));
    let now = fingerprint(old.map_or(&RoutingRule::default(), |at| &draft.data.rules[at]));
    let outcome = async {
        let rule = RoutingRule { name: editor.text(&NAME)?, ..read(&editor, &form, &channels)? };
        check_seen(&editor, &now)?;
        let mut data = draft.data.clone();
        if let Some(at) = old {
            data.rules.remove(at);
        }
        if data.rules.iter().any(|known| is_same_title(&known.name, &rule.name)) {
            return Err(editor.blame(&NAME, invalid("another rule has this name")));
        }
        // A new rule goes before the first that would hide it.
        let at = old.or_else(|| data.rules.iter().position(|earlier| hides(earlier, &rule) && !hides(&rule, earlier)));
        data.rules.insert(at.unwrap_or(data.rules.len()), rule);
        draft.save(&visitor, data).await
    };
    match outcome.await {
        Ok(()) => Ok(visitor.finish(RULES, Ok(saved()))),
        Err(reject) => page(&visitor, &draft, &refused(editor, reject, now), &form, &channels),
    }
}

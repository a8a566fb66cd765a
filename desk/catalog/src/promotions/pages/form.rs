//! The form that creates, copies and changes a promotion. Once its entries make a rule, it shows the summary and the margin check.

use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Editor, Entries, Field, Head, Hit, Icon, MAX_HITS, Reply, Table, card, card_with};
use maud::{Html, html};
use stockmesh_desk_core::promotions::{stays_within, wrong_state};
use stockmesh_office_proto::v1::{PromotionPlan, PromotionRecord, PromotionState as State, SavePromotionRequest};
use stockmesh_pricing::promotions::Rule;
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_types::{Reject, invalid};

use super::description::{self, Names};
use super::form_fields::{self, *};
use super::{detail, margins, products};
use crate::items::catalog::{self, Among};
use crate::prices;
use crate::promotions::service::manage;
use crate::promotions::{CHANGE, link, records};

pub const ADDRESS: &str = "/promotions/edit";

const VERSION: Field = Field::hidden("version");
/// Lines that a form holds.
const MAX_GOODS: usize = 200;

/// The form's starting point.
struct Base {
    /// Empty for a new promotion and for a copy.
    record: PromotionRecord,
    plan: PromotionPlan,
    rule: Promotion,
    choices: Choices,
}

impl Base {
    async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let (id, copy) = (visitor.query.get("id"), visitor.query.get("copy"));
        let source = if id.is_empty() { copy } else { id };
        let mut record =
            if source.is_empty() { PromotionRecord::default() } else { manage::record(&visitor.desk, source).await? };
        let (mut rule, plan) =
            (records::latest_rule(&record), record.waiting.clone().or(record.plan.clone()).unwrap_or_default());
        if source.is_empty() {
            (rule.currency_code, rule.combines_with_delivery) = (prices::usual_currency(visitor).await?, true);
            rule.set_bundles(stockmesh_proto::desk::v1::BundleTreatment::UnlessPartExcluded);
        } else if id.is_empty() {
            (record, rule.promotion_id) = Default::default();
        }
        if record.state() == State::Ended {
            return Err(wrong_state(State::Ended));
        } else if lines_of(&rule).len() > MAX_GOODS {
            return Err(invalid(
                "id",
                format!("it names more than {MAX_GOODS} items and categories, which is too many for this form"),
            ));
        }
        let choices = Choices::load(visitor, &rule).await?;
        Ok(Self { record, plan: PromotionPlan { rule: Some(rule.clone()), ..plan }, rule, choices })
    }

    fn read(&self, editor: &Editor) -> Result<PromotionPlan, Reject> {
        // Saved like this, it would reduce the whole catalogue.
        if editor.lines().is_empty() && !editor.search_text().is_empty() {
            return Err(invalid(
                "targets",
                "nothing is picked under “Applies to”: press Add, or clear the search for all items",
            ));
        }
        let plan = form_fields::read(editor, &self.choices, &self.rule)?;
        plan.rule.as_ref().map(Rule::read).transpose()?;
        Ok(plan)
    }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let base = Base::load(&visitor).await?;
    let editor = filled(&visitor.locale, &base.plan).with(&VERSION, base.record.version.to_string());
    page(&visitor, &base, &editor.with_lines("goods", &GOODS)).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (base, editor) =
        (Base::load(&visitor).await?, products::expanded(&visitor, &form).await?.with_lines("goods", &GOODS));
    if editor.is_saved() || form.get("do") == "draft" {
        let save = async {
            let (plan, code, expected_version) =
                (Some(base.read(&editor)?), editor.text(&CODE)?, form.number(VERSION.name).unwrap_or(0));
            let request = SavePromotionRequest {
                request_id: form.request()?,
                plan,
                expected_version,
                start: editor.is_saved(),
                code,
            };
            manage::save(&visitor.client(), request).await
        };
        match save.await.map(|saved| saved.promotion.unwrap_or_default()) {
            Ok(record) => return Ok(visitor.finish(&link(&record.promotion_id), Ok(detail::flash(&record)))),
            Err(reject) => {
                let field = reject.field.trim_start_matches("plan.").trim_start_matches("rule.").to_owned();
                editor.refuse(reject.field(field));
            }
        }
    } else if let ("check", Err(reject)) = (form.get("do"), base.read(&editor)) {
        editor.refuse(reject);
    }
    page(&visitor, &base, &editor).await
}

fn fields(editor: &Editor, fields: &[Field<'_>]) -> Html {
    html! { @for field in fields { (editor.field(field)) } }
}

/// The style sheet shows each `data-for` only with its kinds.
fn offer_card(editor: &Editor) -> Html {
    let by_kind = [
        ("percent", PERCENT),
        ("amount", AMOUNT),
        ("set", SET),
        ("price set", PRICE),
        ("buy", BUY),
        ("buy", GET),
        ("buy delivery", SHARE),
        ("tiers", BY_QUANTITY),
        ("percent amount tiers", ON_ORDER),
    ];
    let tiers = (0..MAX_TIERS).rfind(|at| has_tier(editor, *at)).map_or(0, |last| last + 2).clamp(3, MAX_TIERS);
    card(
        "Offer",
        html! { div.body { div.fields.kinds {
            (fields(editor, &[NAME, CURRENCY]))
            fieldset.full { legend { "Type" } div.choices {
                @for (_, value, label) in KINDS { label { input type="radio" name=(KIND.name) value=(value) checked[editor.get(&KIND) == value]; (label) } }
            } }
            @for (kinds, field) in &by_kind { div data-for=(kinds) { (editor.field(field)) } }
            @for at in 0..tiers {
                div data-for="tiers" { div.fields.three.full role="group" aria-label={ "Tier " (at + 1) } { (fields(editor, &tier_fields(&tier_names(at)))) } }
            }
        } } },
    )
}

async fn goods_card(visitor: &Visitor, editor: &Editor) -> Result<Html, Reject> {
    let keys = editor.lines().iter().map(|line| line.get(&GOODS).to_owned()).collect();
    let (names, text) = (Names::load(visitor, keys).await?, editor.search_text().to_lowercase());
    let items = catalog::pick_among(&visitor.desk, editor.search_text(), Among::Priced).await?;
    let products = products::hits(visitor, &items).await?;
    let categories =
        names.categories.iter().filter(|(_, path)| !text.is_empty() && path.to_lowercase().contains(&text));
    let hit = |(id, path): (&String, &String)| Hit {
        key: format!("{CATEGORY}{id}"),
        title: path.clone(),
        note: "Category".into(),
        href: String::new(),
    };
    let hits = Vec::from_iter(categories.take(MAX_HITS).map(hit).chain(products).chain(items));
    let table = Table::<Entries>::new()
        .column("Item or category", |line| match line.get(&GOODS).strip_prefix(CATEGORY) {
            Some(id) => Cell::text(names.category(id)).note("Category"),
            None => Cell::text(names.item(line.get(&GOODS))).sku_note(line.get(&GOODS)),
        })
        .column(ROLE.label, |line| line.cell(&ROLE));
    Ok(card_with(
        "Applies to",
        html! { " " small { "All items, unless you pick some" } },
        html! {
            (editor.lines_table(table))
            (editor.picker("Category, product or item", &hits))
            div.body { div.fields { (fields(editor, &[MIN_QUANTITY, MIN_SPEND, ALL_QUALIFY, AFTER_DISCOUNTS, BUNDLES])) } }
        },
    ))
}

fn eligibility_card(editor: &Editor, Choices { channels, groups, sites, weekdays }: &Choices) -> Html {
    let rare = [FROM_TIME, UNTIL_TIME, COUNTRIES];
    let is_open = rare.iter().any(|field| !editor.get(field).is_empty())
        || [sites, weekdays].iter().any(|ticks| !ticks.chosen(editor).is_empty());
    card(
        "Eligibility and dates",
        html! {
            div.body { div.fields {
                (fields(editor, &[FROM, UNTIL, CODE]))
                div { (fields(editor, &[NEEDS_CODE, FIRST_ORDER])) }
                (channels.render(editor, "Channels"))
                (groups.render(editor, "Customer groups"))
            } }
            details.action open[is_open] {
                summary { "Days, hours, countries and stores" (Icon::DOWN) }
                div.body { div.fields { (weekdays.render(editor, "Days")) (fields(editor, &rare)) (sites.render(editor, "Only at these tills")) } }
            }
        },
    )
}

async fn page(visitor: &Visitor, base: &Base, editor: &Editor) -> Reply {
    let plan = base.read(editor).ok();
    let is_within = base.record.plan.as_ref().zip(plan.as_ref()).is_some_and(|(old, new)| stays_within(old, new));
    let (summary, (check, is_low)) = match plan {
        Some(plan) => (
            description::plate(visitor, "Summary", &plan).await?,
            margins::brief(visitor, plan.rule.unwrap_or_default()).await,
        ),
        None => (html! {}, (card("Margin check", html! { p.body { "Fill in the offer, then press Check." } }), false)),
    };
    let has_started = matches!(base.record.state(), State::Scheduled | State::Running | State::Paused);
    let (consequence, button) = match (is_low, has_started) {
        (true, true) if is_within => ("Tighter limits and dates apply at once. Other changes need approval.", "Save"),
        (true, _) => ("Needs approval: see the margin check.", "Submit for approval"),
        (false, true) => ("The change applies at once, if its margins pass.", "Save"),
        (false, false) => ("It runs from its first day, if its margins pass.", "Start"),
    };
    let goods = goods_card(visitor, editor).await?;
    let content = html! {
        (editor.field(&VERSION))
        (summary)
        div.split.even {
            div.stack { (offer_card(editor)) (goods) (eligibility_card(editor, &base.choices)) }
            div.stack {
                (check)
                (card("Limits and forecast", html! { div.body { div.fields { (fields(editor, &[BUDGET, UPLIFT, USES, USES_EACH, MAX_DISCOUNT, MAX_TIMES])) } } }))
                (card("Combinations", html! { div.body { div.fields {
                    fieldset.full { legend { "Combines with" } div.row { (fields(editor, &[WITH_ITEMS, WITH_ORDER, WITH_DELIVERY])) } }
                    small.full { "Both offers must allow it. Otherwise the customer gets the one that saves most." }
                    (fields(editor, &[PRIORITY, FORCED]))
                } } }))
            }
        }
        div.savebar {
            p { (consequence) }
            button name="do" value="check" { "Check" }
            @if !has_started { button name="do" value="draft" { "Save draft" } }
            button.main name="do" value="save" { (button) }
        }
    };
    let head = if base.record.version == 0 {
        Head::new("New promotion")
    } else {
        Head::new(&base.rule.name).badges(detail::badges(&base.record))
    };
    Ok(visitor.page(head, editor.form(&visitor.query.address_with(ADDRESS, &[]), content)))
}

//! The settings of planning: periods, budget, automatic refills, who supplies each site, and holidays.

use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, card};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetPlanSettingsRequest, PlanHoliday, PlanSettings, SetPlanSettingsRequest, SitePlanSettings,
};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::{SITE, edit_button, sections, texts as say, unless_zero};
use crate::planning::{self, READ, SET_SETTINGS};

pub const ADDRESS: &str = "/planning/settings";
pub const SITE_ADDRESS: &str = "/planning/settings/site";

// Fields are named as in `PlanSettings`, so that its refusals mark them.
const VERSION: Field = Field::hidden("version");
const REVIEW: Field = Field::number("review_days", say::REVIEW_DAYS, 1, 90);
const TRANSFER: Field = Field::number("transfer_days", say::TRANSFER_DAYS, 1, 60);
const HOLDING: Field = Field::number("holding_percent", say::HOLDING, 1, 200).hint(say::HOLDING_HINT);
const OVERSTOCK: Field = Field::number("overstock_days", say::OVERSTOCK_DAYS, 1, 364).hint(say::OVERSTOCK_HINT);
const BUDGET: Field = Field::money("monthly_budget_minor", say::BUDGET).optional().hint(say::BUDGET_HINT);
const AUTOMATIC: Field = Field::money("automatic_refill_minor", say::AUTOMATIC).optional().hint(say::AUTOMATIC_HINT);
const ALERT: Field = Field::money("stockout_alert_minor", say::ALERT).hint(say::ALERT_HINT);
const HOLIDAYS: Field =
    Field::area("holidays", say::DATES_AND_NAMES, 5).optional().max_length(36_000).hint(say::HOLIDAYS_HINT);
const WAREHOUSE: Field = Field::site("warehouse", say::REFILLED_FROM).optional().hint(say::WAREHOUSE_HINT);

async fn load(visitor: &Visitor) -> Result<PlanSettings, Reject> {
    Ok(planning::get_plan_settings(&visitor.client(), GetPlanSettingsRequest {}).await?.settings.unwrap_or_default())
}

fn site_of(settings: &PlanSettings, node: String) -> SitePlanSettings {
    settings
        .sites
        .iter()
        .find(|site| site.node == node)
        .cloned()
        .unwrap_or(SitePlanSettings { node, ..Default::default() })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let settings = load(&visitor).await?;
    let money = |minor| if minor == 0 { String::new() } else { Locale::plain(minor, visitor.locale.currency()) };
    let holidays: Vec<String> = settings.holidays.iter().map(|day| format!("{} {}", day.date, day.name)).collect();
    let editor = Editor::new(&visitor.locale)
        .with(&VERSION, settings.version.to_string())
        .with(&REVIEW, settings.review_days.to_string())
        .with(&TRANSFER, settings.transfer_days.to_string())
        .with(&HOLDING, settings.holding_percent.to_string())
        .with(&OVERSTOCK, settings.overstock_days.to_string())
        .with(&BUDGET, money(settings.monthly_budget_minor))
        .with(&AUTOMATIC, money(settings.automatic_refill_minor))
        .with(&ALERT, money(settings.stockout_alert_minor))
        .with(&HOLIDAYS, holidays.join("\n"));
    Ok(render(&visitor, &editor, &settings))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_SETTINGS)?;
    let (editor, settings) = (Editor::submitted(&visitor.locale, &form), load(&visitor).await?);
    let saved = save(&visitor, &editor, read(&editor, visitor.locale.currency(), settings.sites.clone())).await;
    Ok(saved.unwrap_or_else(|| render(&visitor, &editor, &settings)))
}

/// The redirect after saving; `None` if the editor has a refusal to show.
async fn save(visitor: &Visitor, editor: &Editor, settings: Result<PlanSettings, Reject>) -> Option<Response> {
    let call = async {
        planning::set_plan_settings(&visitor.client(), SetPlanSettingsRequest { settings: Some(settings?) }).await
    };
    let Err(reject) = call.await else { return Some(visitor.finish(ADDRESS, Ok(Flash::done(say::SETTINGS_SAVED)))) };
    let field = reject.field.trim_start_matches("settings.").to_owned();
    editor.refuse(reject.field(field));
    None
}

fn read(editor: &Editor, currency: &str, sites: Vec<SitePlanSettings>) -> Result<PlanSettings, Reject> {
    let money = |field: &Field<'_>| if editor.get(field).is_empty() { Ok(0) } else { editor.money(field, currency) };
    let holiday = |line: &str| {
        let parts = line.split_once([' ', '\t', ',', ';']).filter(|(date, _)| BusinessDate::parse(date).is_ok());
        let (date, name) =
            parts.ok_or_else(|| editor.blame(&HOLIDAYS, Reject::new(Reason::InvalidDate, say::not_a_holiday(line))))?;
        Ok(PlanHoliday { date: date.to_owned(), name: name.trim().to_owned() })
    };
    // Stored, 0 means no limit, which is the opposite of what was typed.
    if !editor.get(&BUDGET).is_empty() && money(&BUDGET)? == 0 {
        return Err(editor.blame(&BUDGET, Reject::new(Reason::InvalidValue, say::ZERO_BUDGET)));
    }
    let holidays = editor.text(&HOLIDAYS)?;
    Ok(PlanSettings {
        review_days: editor.number(&REVIEW)? as u32,
        transfer_days: editor.number(&TRANSFER)? as u32,
        holding_percent: editor.number(&HOLDING)? as u32,
        overstock_days: editor.number(&OVERSTOCK)? as u32,
        monthly_budget_minor: money(&BUDGET)?,
        automatic_refill_minor: money(&AUTOMATIC)?,
        stockout_alert_minor: money(&ALERT)?,
        sites,
        holidays: holidays
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(holiday)
            .collect::<Result<_, Reject>>()?,
        version: editor.number(&VERSION)? as u64,
    })
}

fn render(visitor: &Visitor, editor: &Editor, settings: &PlanSettings) -> Response {
    let may_change = visitor.client().may(SET_SETTINGS);
    let fields =
        |fields: &[Field<'_>]| html! { div.body { div.fields { @for field in fields { (editor.field(field)) } } } };
    let content = html! {
        fieldset.stack disabled[!may_change] {
            (card(say::ORDERING, fields(&[REVIEW, TRANSFER, HOLDING, OVERSTOCK])))
            (card(&say::limits_in(visitor.locale.currency()), fields(&[BUDGET, AUTOMATIC, ALERT])))
            (card(say::HOLIDAYS, html! { div.body { (editor.field(&HOLIDAYS)) } }))
        }
        (card(say::SITES, sites_table(visitor, settings, may_change)))
        @if may_change { (editor.field(&VERSION)) (editor.savebar(say::SETTINGS_EFFECT, say::SAVE)) }
    };
    visitor.page(
        Head::new(say::SETTINGS).line(say::SETTINGS_LINE),
        html! { (sections(visitor)) (editor.form(ADDRESS, content)) },
    )
}

fn sites_table(visitor: &Visitor, settings: &PlanSettings, may_change: bool) -> Html {
    let sites: Vec<_> = visitor.open_sites(READ).into_iter().map(|id| site_of(settings, id)).collect();
    let days = |own: u32, usual: u32| Cell::number(if own == 0 { usual } else { own });
    Table::<SitePlanSettings>::new()
        .column(say::SITE, |site| Cell::site(&site.node))
        .column(say::REFILLED_FROM, |site| match site.warehouse.as_str() {
            "" => Cell::text(say::BY_KIND),
            own if own == site.node => Cell::text(say::BUYS_FOR_ITSELF),
            warehouse => Cell::site(warehouse),
        })
        .column(REVIEW.label, |site| days(site.review_days, settings.review_days))
        .column(TRANSFER.label, |site| days(site.transfer_days, settings.transfer_days))
        .column(Column::page_only("").class("thin"), |site| {
            let href = address(SITE_ADDRESS, &[("site", &site.node)]);
            edit_button(may_change.then_some(href), &visitor.locale.site(&site.node))
        })
        .render(&visitor.locale, &sites)
}

pub async fn show_site(visitor: Visitor) -> Reply {
    visitor.may(SET_SETTINGS)?;
    let node = visitor.desk.sites.get(visitor.query.get(SITE.name))?.id;
    let site = site_of(&load(&visitor).await?, node);
    let editor = Editor::new(&visitor.locale)
        .with(&WAREHOUSE, site.warehouse)
        .with(&REVIEW, unless_zero(site.review_days))
        .with(&TRANSFER, unless_zero(site.transfer_days));
    Ok(render_site(&visitor, &editor))
}

pub async fn submit_site(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_SETTINGS)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    let settings = read_site(&editor, visitor.query.get(SITE.name), load(&visitor).await?);
    Ok(save(&visitor, &editor, settings).await.unwrap_or_else(|| render_site(&visitor, &editor)))
}

fn read_site(editor: &Editor, node: &str, mut settings: PlanSettings) -> Result<PlanSettings, Reject> {
    settings.sites.retain(|site| site.node != node);
    settings.sites.push(SitePlanSettings {
        node: node.to_owned(),
        warehouse: editor.text(&WAREHOUSE)?,
        review_days: editor.number(&REVIEW.optional())? as u32,
        transfer_days: editor.number(&TRANSFER.optional())? as u32,
    });
    Ok(settings)
}

fn render_site(visitor: &Visitor, editor: &Editor) -> Response {
    let sites = visitor.open_sites(SET_SETTINGS);
    let fields = [WAREHOUSE.among(&sites), REVIEW.optional(), TRANSFER.optional()];
    let content = html! {
        (card(say::ORDERING, html! { div.body.narrow { @for field in &fields { (editor.field(field)) } } }))
        (editor.savebar(say::SETTINGS_EFFECT, say::SAVE))
    };
    let head = Head::new(visitor.locale.site(visitor.query.get(SITE.name)));
    visitor.page(head, editor.form(&visitor.query.address_with(SITE_ADDRESS, &[]), content))
}

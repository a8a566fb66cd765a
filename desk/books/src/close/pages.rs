//! The page of a month: its checklist, the selected check, and its close.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::routing::{get, post};
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, Head, Reply, Tone, action, badge, card, card_with, more, post_form, row};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{CloseItem, CloseOutcome};
use stockmesh_proto::finance::v1::{CloseFaults, PeriodState};
use stockmesh_types::Reject;

use super::actions::{CLOSE, act};
use super::books::{Month, MonthQuery, look};
use super::{SHOW, entries, export, links, texts as say};
use crate::bookkeeping::{SupplierNames, entity_name, finding};

/// Finance counts and sums only so many faults of a kind.
const MOST_NAMED: u32 = 100;
const REASON: Field = Field::text("reason", say::REASON).hint(say::NO_NAMES).max_length(500);

type Pages = kit::web::state::Pages<Option<Month>>;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/books", get(show))
        .route("/books/act", post(take))
        .route(entries::ENTRIES, get(entries::list))
        .route(entries::ACCOUNTS, get(entries::accounts))
        .with_state(Pages::new(desk))
        .merge(
            Router::new().route(export::ADDRESS, get(export::show).post(export::submit)).with_state(Arc::clone(desk)),
        )
}

/// A month as one person sees it.
pub struct MonthView<'a> {
    pub locale: &'a Locale,
    pub client: ServiceClient,
    /// The form that was just refused.
    pub refused: Option<(&'a Form, &'a Reject)>,
    month: &'a Month,
    query: MonthQuery,
    suppliers: SupplierNames,
}

impl MonthView<'_> {
    /// A form about this month, with further hidden fields.
    pub fn form(&self, fields: &[(&str, &str)], content: Html) -> Html {
        post_form("/books/act", &[&self.query.fields()[..], fields].concat(), content)
    }

    fn reason_action(&self, does: &str, label: &str) -> Html {
        let refused = self.refused.filter(|(form, _)| form.get("do") == does);
        let reason = Editor::retry(self.locale, refused).field(&REASON);
        action(label, refused.is_some(), self.form(&[("do", does)], html! { (reason) button { (label) } }))
    }

    fn items(&self, outcome: CloseOutcome) -> Vec<&CloseItem> {
        self.month.close.items.iter().filter(|item| item.outcome() == outcome).collect()
    }

    fn checklist(&self) -> Html {
        let href = |check: &str| self.query.address("/books", ("check", check));
        let step = |check: &str, note: String, status: Html| {
            html! { li { a href=(href(check)) aria-current=[(check == self.month.check).then_some("true")] {
                span.what { b { (say::item(check)) } " " small { (note) } } " " span { (status) }
            } } }
        };
        let failed = |fault: &CloseFaults| {
            let at_least = if fault.count >= MOST_NAMED { say::AT_LEAST } else { "" };
            let sums = fault.amounts.iter().map(|sum| self.locale.money(sum.minor, &sum.currency_code));
            let sums: Vec<String> = sums.map(|sum| format!("{at_least}{sum}")).collect();
            step(&fault.item, sums.join(", "), badge(Tone::Stop, &format!("{at_least}{}", fault.count)))
        };
        let (failing, passing) = (self.items(CloseOutcome::Fail), self.items(CloseOutcome::Pass));
        let content = html! {
            ul.checklist {
                @for fault in &self.month.faults { @if failing.iter().any(|item| item.item == fault.item) { (failed(fault)) } }
                @for item in self.items(CloseOutcome::Waived) {
                    (step(&item.item, format!("{}: {}", item.waived_by, item.waiver_reason), badge(Tone::Care, say::WAIVED)))
                }
            }
            @if !passing.is_empty() {
                (action(&say::passing(passing.len()), passing.iter().any(|item| item.item == self.month.check), html! {
                    ul.checklist { @for item in &passing { (step(&item.item, String::new(), badge(Tone::Fine, say::PASSED))) } }
                }))
            }
        };
        card(say::CHECKS, content)
    }

    fn closing(&self) -> Html {
        let (close, may) = (&self.month.close, self.client.may(CLOSE));
        let step = |label: &str, note: &str, does: &str, is_offered: bool| {
            let button = self.form(&[("do", does)], html! { button { (label) } });
            html! { div.body { h3 { (label) } small { (note) } @if may && is_offered { (button) } } }
        };
        let is_second = |first: &str| self.client.is_second_to_named(first);
        let content = html! {
            @match close.state() {
                PeriodState::Hard => {
                    div.body { p { (say::versions(close.versions)) } small { (say::TWO) } }
                    @if !close.reopen_proposed_by.is_empty() {
                        @let note = say::reopen_requested(&close.reopen_proposed_by, &close.reopen_reason);
                        (step(say::REOPEN, &note, "reopen", is_second(&close.reopen_proposed_by)))
                    } @else if may { (self.reason_action("propose-reopen", say::PROPOSE)) }
                }
                PeriodState::Soft => {
                    @let is_offered = self.items(CloseOutcome::Fail).is_empty() && is_second(&close.soft_closed_by);
                    (step(say::HARD_CLOSE, &say::soft_closed_by(&close.soft_closed_by), "close", is_offered))
                }
                PeriodState::Open | PeriodState::Unspecified => {
                    (step(say::SOFT_CLOSE, say::ONLY_YOU, "close-softly", true))
                    (step(say::HARD_CLOSE, say::AFTER_SOFT, "close", false))
                }
            }
        };
        card(say::CLOSE, content)
    }

    /// The details of a check, of which the first are its faults, and the form that waives it.
    fn check(&self, item: &CloseItem) -> Html {
        let faults = self.month.faults.iter().find(|fault| fault.item == item.item).map_or(0, |fault| fault.count);
        let details = html! {
            ul.rows { @for (n, detail) in (0..).zip(&item.details) {
                @let detail = self.suppliers.in_text(&finding(self.locale, detail, ""));
                (row(html! { @if n < faults { b { (detail) } } @else { (detail) } }, "", ""))
            } }
        };
        let content = html! {
            (details)
            @if item.outcome() == CloseOutcome::Fail && self.client.may(CLOSE) {
                @if self.month.close.state() == PeriodState::Soft { (self.reason_action("waive", say::WAIVE)) }
                @else { p.body.quiet { (say::WAIVE_LATER) } }
            }
        };
        let (href, text) = links::settling(&self.client, &item.item, &self.query.entity);
        card_with(say::item(&item.item), more(&href, text), content)
    }

    fn chooser(&self) -> Html {
        let options: Vec<(&str, &str)> =
            self.month.entities.iter().map(|entity| (&**entity, entity_name(entity))).collect();
        let entity =
            if options.len() > 1 { Field::choice("entity", say::ENTITY, &options) } else { Field::hidden("entity") };
        let period = Field::text("period", say::MONTH).pattern("[0-9]{4}-[0-9]{2}");
        let editor = Editor::new(self.locale).with(&entity, &self.query.entity).with(&period, &self.query.period);
        editor.chooser("/books", &[entity, period])
    }
}

async fn page(pages: &Pages, visitor: &Visitor, form: &Form, refusal: Option<&Reject>) -> Reply {
    let (head, locale) = (Head::new(say::TITLE), &visitor.locale);
    if visitor.desk.config.finance.is_empty() {
        return Ok(visitor.page(head.line(say::NO_FINANCE), html! {}));
    }
    let (client, query) = (visitor.client(), MonthQuery::of(form));
    let found = look(&client, &query).await;
    let shown = pages.cache.fresh_or_last(&format!("{} {query:?}", visitor.name()), found)?;
    let Some(month) = &*shown.content else { return Ok(visitor.page(head.line(say::NO_BOOKS), html! {})) };
    let close = &month.close;
    let query = MonthQuery { entity: close.entity.clone(), period: close.period.clone(), check: month.check.clone() };
    let ids = close.items.iter().flat_map(|item| &item.details).flat_map(|text| SupplierNames::ids_in(text)).collect();
    let suppliers = SupplierNames::load(&visitor.desk, ids).await?;
    let view = MonthView { locale, client, refused: refusal.map(|reject| (form, reject)), month, query, suppliers };
    let (is_closed, failing) = (close.state() == PeriodState::Hard, view.items(CloseOutcome::Fail).len());
    let link = |path, label| html! { a.button href=(view.query.address(path, ("", ""))) { (label) } };
    let head = head.line(say::headline(&locale.month(&close.period), is_closed, failing, close.items.len())).actions(
        html! { (view.chooser()) (link(entries::ACCOUNTS, say::ACCOUNTS)) (link(entries::ENTRIES, say::ENTRIES)) (link(export::ADDRESS, say::EXPORT)) },
    );
    let main = html! {
        @if let Some(reject) = refusal { (Flash::refused(say::NOT_DONE, reject).strip()) }
        (shown.strip(locale, say::FINANCE))
        fieldset disabled[shown.as_of_ms.is_some()] { div.split.flip {
            div.stack { (view.checklist()) (view.closing()) }
            div.stack {
                @if let Some(item) = close.items.iter().find(|item| item.item == month.check) { (view.check(item)) }
            }
        } }
    };
    Ok(visitor.page(head, main))
}

async fn show(State(pages): State<Pages>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    page(&pages, &visitor, &visitor.query, None).await
}

async fn take(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Reply {
    visitor.may(SHOW)?;
    let has_entries = form.fields().any(|(name, _)| name == "reason");
    match act(&visitor.client(), &form.request()?, &form).await {
        Err(reject) if has_entries => page(&pages, &visitor, &form, Some(&reject)).await,
        outcome => Ok(visitor.finish(&MonthQuery::of(&form).address("/books", ("check", form.get("check"))), outcome)),
    }
}

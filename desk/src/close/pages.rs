//! Pages of the books: a month with its checklist, accounts and entries.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use kit::Desk;
use kit::web::flash::{FLASH, Flash};
use kit::web::page::{export, page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ServiceClient, ask, soon};
use maud::{Markup, html};
use stockmesh_proto::feed::v1::{CloseItem, CloseOutcome};
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::{ListChartRequest, PeriodClose, PeriodState};
use stockmesh_service::request::new_request_id;
use stockmesh_types::Reject;

use super::acts::{CLOSE, act};
use super::books::{Documents, Month, Wanted, look};
use super::{SHOW, bank, documents, entries, texts as say};

/// Finance counts and sums only so many faults of a kind.
const MOST_NAMED: u32 = 100;

/// A legal entity's month, and the selected check.
#[derive(Clone, Debug, Default)]
pub struct Place {
    pub entity: String,
    pub period: String,
    pub check: String,
}

impl Place {
    /// Entity and month as a query string.
    pub fn query(&self) -> String {
        format!("entity={}&period={}", encoded(&self.entity), encoded(&self.period))
    }

    fn at(&self, check: &str) -> String {
        format!("/books?{}&check={}", self.query(), encoded(check))
    }
}

/// A form's hidden fields: its id, the month, and its action unless a button supplies that.
pub fn hidden(place: &Place, does: &str) -> Markup {
    html! {
        input type="hidden" name="request" value=(new_request_id());
        input type="hidden" name="entity" value=(place.entity);
        input type="hidden" name="period" value=(place.period);
        input type="hidden" name="check" value=(place.check);
        @if !does.is_empty() { input type="hidden" name="do" value=(does); }
    }
}

type Pages = kit::web::state::Pages<Option<Month>>;

pub fn routes(desk: &Arc<Desk>) -> Router {
    let pages = Pages::new(desk);
    Router::new()
        .route("/books", get(show))
        .route("/books/act", post(take))
        .route("/books/entries", get(show_entries))
        .route("/books/accounts", get(show_accounts))
        .with_state(pages)
}

/// Accounts that people may book to.
async fn account_codes(client: &ServiceClient) -> Vec<String> {
    let chart = soon(ask!(client, finance, JournalServiceClient::list_chart, ListChartRequest {})).await;
    let accounts = chart.map(|chart| chart.accounts).unwrap_or_default();
    let free =
        accounts.into_iter().filter(|account| account.manual && ["nothing", "any"].contains(&account.kept_by.as_str()));
    free.map(|account| account.name).collect()
}

fn checks(pages: &Pages, month: &Month, place: &Place) -> Markup {
    let items = &month.close.items;
    let held: Vec<&CloseItem> = items.iter().filter(|item| item.outcome() == CloseOutcome::Pass).collect();
    let waived = items.iter().filter(|item| item.outcome() == CloseOutcome::Waived);
    html! {
        section {
            h2 { (say::CHECKS) }
            ul.lines {
                @for fault in &month.faults {
                    @if items.iter().any(|item| item.item == fault.item && item.outcome() == CloseOutcome::Fail) {
                        li {
                            a.case href=(place.at(&fault.item)) aria-current=[(fault.item == month.check).then_some("true")] { (say::item(&fault.item)) }
                            b {
                                @if fault.count >= MOST_NAMED { (say::AT_LEAST) " " }
                                (pages.locale.number(i64::from(fault.count)))
                            }
                            @if !fault.amounts.is_empty() {
                                small {
                                    @if fault.count >= MOST_NAMED { (say::AT_LEAST) " " }
                                    @for (n, sum) in fault.amounts.iter().enumerate() {
                                        @if n > 0 { ", " }
                                        (pages.locale.money(sum.minor, &sum.currency_code))
                                    }
                                }
                            }
                        }
                    }
                }
                @for item in waived {
                    li {
                        a.case href=(place.at(&item.item)) { (say::item(&item.item)) } span.care { (say::WAIVED) }
                        small { (item.waived_by) ": " (item.waiver_reason) }
                    }
                }
                @if !held.is_empty() {
                    li {
                        span.fine { (say::hold(held.len())) }
                        small {
                            @for (n, item) in held.iter().enumerate() {
                                @if n > 0 { ", " }
                                a href=(place.at(&item.item)) { (say::item(&item.item)) }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn closing(close: &PeriodClose, place: &Place, client: &ServiceClient) -> Markup {
    let may = client.may(CLOSE);
    let failing = close.items.iter().filter(|item| item.outcome() == CloseOutcome::Fail).count();
    let form = |does: &str, button: &str, reason: bool| {
        html! {
            form.go method="post" action="/books/act" {
                (hidden(place, does))
                @if reason { label { (say::REASON) " " input name="reason" maxlength="500" required; } }
                button { (button) }
            }
        }
    };
    html! {
        section {
            h2 { (say::CLOSE) }
            ul.lines {
                @match close.state() {
                    PeriodState::Hard => {
                        li {
                            span.fine { (say::versions(close.versions)) } span {}
                            @if close.reopen_proposed_by.is_empty() {
                                small { (say::TWO) }
                                @if may { (form("propose-reopen", say::PROPOSE, true)) }
                            } @else {
                                small { (say::wants_reopened(&close.reopen_proposed_by, &close.reopen_reason)) }
                                @if may && client.is_second_to_named(&close.reopen_proposed_by) { (form("reopen", say::REOPEN, false)) }
                            }
                        }
                    }
                    PeriodState::Soft => {
                        li {
                            span { (say::FOR_GOOD) } span {}
                            small { (say::softly_by(&close.soft_closed_by)) " " (say::AFTER_SOFT) }
                            @if may && failing == 0 && client.is_second_to_named(&close.soft_closed_by) { (form("close", say::CLOSE_FOR_GOOD, false)) }
                        }
                    }
                    PeriodState::Open | PeriodState::Unspecified => {
                        li {
                            span { (say::SOFTLY) } span {}
                            small { (say::ONLY_YOU) }
                            @if may { (form("close-softly", say::CLOSE_SOFTLY, false)) }
                        }
                        li { span { (say::FOR_GOOD) } small { (say::AFTER_SOFT) } }
                    }
                }
            }
        }
    }
}

/// The selected check: its documents or details, and the form that accepts the check as it is.
fn check_panel(pages: &Pages, month: &Month, place: &Place, accounts: &[String], client: &ServiceClient) -> Markup {
    let item = month.close.items.iter().find(|item| item.item == month.check);
    let faults = month.faults.iter().find(|fault| fault.item == month.check).map_or(0, |fault| fault.count as usize);
    let locale = &pages.locale;
    html! {
        section.stack {
            @match &month.documents {
                Documents::Bank(lines) => { div { (bank::lines(locale, place, lines, accounts, client)) } }
                Documents::Journals(found) => { div { h2 { (say::item(&month.check)) } (documents::journals(locale, place, found, client)) } }
                Documents::Payments(found) => { div { h2 { (say::item(&month.check)) } (documents::payments(locale, place, found, client)) } }
                Documents::Invoices(found) => { div { h2 { (say::item(&month.check)) } (documents::invoices(locale, place, found, client)) } }
                Documents::None => { @if item.is_some() { h2 { (say::item(&month.check)) } } }
            }
            @if let Some(item) = item {
                @let details = html! {
                    ul.lines {
                        @for (n, detail) in item.details.iter().enumerate() {
                            li { span { @if n < faults { b { (detail) } } @else { (detail) } } }
                        }
                    }
                };
                @if item.details.is_empty() {} @else if matches!(month.documents, Documents::None) { (details) } @else {
                    details.acts { summary { (say::SAYS) } (details) }
                }
                @if item.outcome() == CloseOutcome::Fail && client.may(CLOSE) {
                    details.acts {
                        summary { (say::WAIVE) }
                        form method="post" action="/books/act" {
                            (hidden(place, "waive"))
                            label { (say::REASON) " " input name="reason" maxlength="500" required; }
                            button { (say::WAIVE) }
                        }
                    }
                }
            }
        }
    }
}

fn choice(month: &Month, place: &Place) -> Markup {
    html! {
        form.filter action="/books" {
            @if month.entities.len() > 1 {
                label for="entity" { (say::ENTITY) }
                select id="entity" name="entity" {
                    @for entity in &month.entities { option selected[*entity == place.entity] { (entity) } }
                }
            } @else { input type="hidden" name="entity" value=(place.entity); }
            label for="period" { (say::MONTH) }
            input id="period" name="period" value=(place.period) pattern="[0-9]{4}-[0-9]{2}" size="8" required;
            button { (say::SHOW) }
            a.last href=(format!("/books/accounts?{}", place.query())) { (say::ACCOUNTS) }
            a href=(format!("/books/entries?{}", place.query())) { (say::EVERY_ENTRY) }
        }
    }
}

fn wanted(form: &Form) -> Wanted {
    let field = |name: &str| form.get(name).to_owned();
    Wanted { entity: field("entity"), period: field("period"), check: field("check") }
}

async fn show(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    if pages.desk.config.finance.is_empty() {
        return Ok(page(&visitor, say::CLOSE, "/books", "", html! { h1 { (say::NO_FINANCE) } }));
    }
    let client = ServiceClient::new(&pages.desk, &visitor);
    let wanted = wanted(&Form::of(request.uri()));
    let (found, accounts) = tokio::join!(look(&client, &wanted), account_codes(&client));
    let key = format!("{} {wanted:?}", visitor.name());
    let shown = pages.cache.fresh_or_last(&key, found).map_err(|reject| refuse(visitor.wants, &reject))?;
    let Some(month) = &*shown.content else {
        return Ok(page(&visitor, say::CLOSE, "/books", "", html! { h1 { (say::NO_BOOKS) } }));
    };
    let close = &month.close;
    let place = Place { entity: close.entity.clone(), period: close.period.clone(), check: month.check.clone() };
    let failing = close.items.iter().filter(|item| item.outcome() == CloseOutcome::Fail).count();
    let name = pages.locale.month(&close.period);
    let main = html! {
        h1 { (say::headline(&name, close.state() == PeriodState::Hard, failing, close.items.len())) }
        (pages.desk.flashes.strip(request.uri(), &visitor))
        (shown.strip(&pages.locale, say::FINANCE))
        (choice(month, &place))
        fieldset disabled[shown.as_of_ms.is_some()] {
            div.two.flip {
                div.stack { (checks(&pages, month, &place)) (closing(close, &place, &client)) }
                (check_panel(&pages, month, &place, &accounts, &client))
            }
        }
    };
    Ok(page(&visitor, &name, "/books", "", main))
}

async fn take(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let request = form.request().map_err(|reject| refuse(visitor.wants, &reject))?;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let answer = act(&client, &request, &form).await.unwrap_or_else(|reject| Flash::refused(say::NOT_DONE, &reject));
    pages.desk.flashes.keep(&request, &visitor, answer);
    let Wanted { entity, period, check } = wanted(&form);
    Ok(redirect(&format!("{}&{FLASH}={request}", Place { entity, period, check: check.clone() }.at(&check))))
}

async fn show_entries(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let form = Form::of(request.uri());
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let found = entries::entries(&ServiceClient::new(&pages.desk, &visitor), &form).await.map_err(refused)?;
    if form.get("export") == "csv" {
        return Ok(export("entries", &entries::table(&found.entries)));
    }
    let fields: Vec<_> = form.fields().filter(|(name, _)| *name != "page_token").collect();
    let here: Vec<_> = fields.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
    let here = format!("/books/entries?{}", here.join("&"));
    let title = match form.get("account") {
        "" => say::ENTRIES.to_owned(),
        account => account.to_owned(),
    };
    let main = html! {
        h1 { (title) }
        div.filter {
            @if !form.get("period").is_empty() { p { (pages.locale.month(form.get("period"))) } }
            @if !found.entries.is_empty() { a.last href=(format!("{here}&export=csv")) { (say::EXPORT) } }
        }
        @if found.entries.is_empty() { p { (say::NOTHING) } } @else { (entries::list(&pages.locale, &found.entries)) }
        @if !found.next_page_token.is_empty() { p { a href=(format!("{here}&page_token={}", encoded(&found.next_page_token))) { (say::MORE) } } }
    };
    Ok(page(&visitor, &title, "/books", "", main))
}

async fn show_accounts(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let Wanted { entity, period, check } = wanted(&Form::of(request.uri()));
    let place = Place { entity, period, check };
    let found = entries::balances(&ServiceClient::new(&pages.desk, &visitor), &place).await;
    let balances = found.map_err(|reject| refuse(visitor.wants, &reject))?;
    let main = html! {
        h1 { (say::ACCOUNTS) ", " (pages.locale.month(&place.period)) }
        (entries::accounts(&pages.locale, &place, &balances))
    };
    Ok(page(&visitor, say::ACCOUNTS, "/books", "", main))
}

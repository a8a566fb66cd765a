//! Pages for Today, for one of its cases, and for a refund that waits for a second person.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use kit::Desk;
use kit::web::flash::{FLASH, Flash};
use kit::web::locale::length;
use kit::web::page::{export, page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::stale_cache::Cached;
use maud::{Markup, html};
use stockmesh_desk_core::cases::Cause;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{ApproveRefundRequest, PendingRefund, RejectRefundRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_service::output::Table;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{ExceptionCode, Reason, Reject};

use super::acts::{ADDRESS, MOST, act, written};
use super::board::{Board, Open, look};
use super::resolutions::Way;
use super::{SHOW, site_approvals, texts as say, transfers};
use crate::order_pages::texts as order_page_texts;
use crate::orders::{texts as order_texts, waiting_refunds};

/// A cut-off this close is highlighted.
const SOON_MS: i64 = 3_600_000;

type Pages = kit::web::state::Pages<Board>;

pub fn routes(desk: &Arc<Desk>) -> Router {
    let pages = Pages::new(desk);
    Router::new()
        .route("/today", get(show))
        .route("/today/case", get(case))
        .route(ADDRESS, post(take))
        .route("/today/refund", get(refund).post(decide))
        .route(site_approvals::ADDRESS, get(matter).post(decide_matter))
        .route(transfers::ADDRESS, get(drafts).post(decide_drafts))
        .with_state(pages)
}

async fn matter(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let shown = site_approvals::page(&client, &pages.locale, &Form::of(request.uri())).await;
    Ok(page(&visitor, say::TITLE, "/today", "", shown.map_err(|reject| refuse(visitor.wants, &reject))?))
}

async fn decide_matter(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let request = form.request().map_err(|reject| refuse(visitor.wants, &reject))?;
    let decided = site_approvals::decide(&ServiceClient::new(&pages.desk, &visitor), &request, &form).await;
    let answer = decided.unwrap_or_else(|reject| Flash::refused(say::NOT_DONE, &reject));
    pages.desk.flashes.keep(&request, &visitor, answer);
    Ok(redirect(&format!("/today?{FLASH}={request}")))
}

async fn drafts(State(pages): State<Pages>, visitor: Visitor) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let shown = soon(transfers::page(&client, &pages.locale, now_ms())).await;
    Ok(page(&visitor, say::TITLE, "/today", "", shown.map_err(|reject| refuse(visitor.wants, &reject))?))
}

async fn decide_drafts(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let request = form.request().map_err(|reject| refuse(visitor.wants, &reject))?;
    let decided = transfers::decide(&ServiceClient::new(&pages.desk, &visitor), &request, &form).await;
    let answer = decided.unwrap_or_else(|reject| Flash::refused(say::NOT_DONE, &reject));
    pages.desk.flashes.keep(&request, &visitor, answer);
    Ok(redirect(&format!("/today?{FLASH}={request}")))
}

/// The selection in the URL.
struct Filter {
    site: String,
    everybodys: bool,
}

impl Filter {
    fn of(form: &Form) -> Self {
        Self { site: form.get("site").to_owned(), everybodys: form.get("whose") == "all" }
    }

    fn address(&self, site: &str, everybodys: bool) -> String {
        let whose = if everybodys { "&whose=all" } else { "" };
        format!("/today?site={}{whose}", encoded(site))
    }

    fn here(&self) -> String {
        self.address(&self.site, self.everybodys)
    }

    fn takes_person(&self, open: &Open) -> bool {
        self.everybodys || open.is_theirs
    }

    fn takes(&self, open: &Open) -> bool {
        self.takes_person(open) && (self.site.is_empty() || self.site == open.case.node)
    }
}

async fn load_board(pages: &Pages, visitor: &Visitor) -> Result<Cached<Board>, Response> {
    visitor.may(SHOW)?;
    let roles: Vec<_> = visitor.credentials.roles.iter().map(ToString::to_string).collect();
    let key = format!("{} {}", visitor.name(), roles.join(" "));
    let found = look(&ServiceClient::new(&pages.desk, visitor)).await;
    pages.cache.fresh_or_last(&key, found).map_err(|reject| refuse(visitor.wants, &reject))
}

fn proposal(pages: &Pages, open: &Open) -> say::Proposal {
    let Open { case, way, .. } = open;
    let orders = case.orders().len();
    match way {
        Way::Release(reason) => say::release(*reason, orders, &case.node),
        Way::Move(other) => {
            let more = pages.locale.decimal(&format!("{}.{:02}", other.more_minor / 100, other.more_minor % 100));
            say::moves(other, orders, &pages.locale.day(&other.delivery_date), &more)
        }
        Way::Wait(day) => say::wait(&pages.locale.day(day), orders),
        Way::Cancel => say::cancel(case.subjects.iter().map(|subject| subject.units).sum()),
        Way::PayBack => say::pay_back(orders),
        Way::Settle => say::settle(case.subjects.len(), &say::for_role(&case.owner)),
        Way::AtSite => say::at_site(&case.node, say::closed_by(case)),
        Way::Look if case.cause == Cause::Raised(ExceptionCode::RefundNotPaid.number()) => say::refund_not_paid(),
        Way::Look if case.cause == Cause::Raised(ExceptionCode::PaymentDisputed.number()) => say::disputed(),
        Way::Look => say::look(&case.node),
    }
}

fn table(pages: &Pages, open: &[&Open]) -> Table {
    let mut table = Table::new(&say::EXPORT);
    for one in open {
        let proposal = proposal(pages, one).what;
        for subject in &one.case.subjects {
            table.push(vec![
                one.case.until_ms.map(|until_ms| pages.locale.exact(until_ms)).unwrap_or_default(),
                one.case.node.clone(),
                say::title(&one.case),
                subject.text.clone(),
                subject.order_id.clone(),
                subject.units.to_string(),
                proposal.clone(),
                pages.locale.exact(subject.since_ms),
            ]);
        }
    }
    table
}

/// Hidden fields that apply the proposed resolution to some subjects of a case.
fn way_fields(open: &Open, filter: &Filter) -> Markup {
    let reason = match open.case.cause {
        Cause::Held(reason) => reason,
        Cause::Raised(_) => HoldReason::Unspecified.into(),
    };
    html! {
        input type="hidden" name="request" value=(new_request_id());
        input type="hidden" name="way" value=(open.way.word());
        input type="hidden" name="node" value=(open.case.node);
        input type="hidden" name="reason" value=(reason);
        input type="hidden" name="site" value=(filter.site);
        @if filter.everybodys { input type="hidden" name="whose" value="all"; }
    }
}

fn case_line(pages: &Pages, open: &Open, filter: &Filter, is_main: bool, now: i64) -> Markup {
    let case = &open.case;
    let say::Proposal { what, why, button } = proposal(pages, open);
    let about: Vec<&str> = case.subjects.iter().map(|of| of.text.as_str()).filter(|text| !text.is_empty()).collect();
    let address = format!(
        "/today/case?key={}&site={}{}",
        encoded(&case.key()),
        encoded(&filter.site),
        if filter.everybodys { "&whose=all" } else { "" }
    );
    html! {
        li {
            p {
                @match case.until_ms {
                    Some(until_ms) => {
                        (pages.locale.until(until_ms, now)) " "
                        small { @if until_ms - now < SOON_MS { span.care { "in " (length(until_ms - now)) } } @else { "in " (length(until_ms - now)) } }
                    }
                    None => { small { "Since " (pages.locale.since(case.since_ms(), now)) } }
                }
            }
            p {
                a.case href=(address) { (say::title(case)) } " "
                small {
                    (case.node) @if !case.node.is_empty() && !about.is_empty() { ": " }
                    @if let Some(text) = about.first() {
                        (text)
                        @if about.len() > 1 { " (" (say::more(about.len() - 1)) ")" }
                    }
                }
            }
            p { (what) " " small { (why) } }
            @if open.is_allowed && !button.is_empty() {
                form method="post" action=(ADDRESS) {
                    (way_fields(open, filter))
                    @for subject in case.subjects.iter().take(MOST) { input type="hidden" name="of" value=(written(subject)); }
                    button.main[is_main] { (button) }
                }
            } @else { a.button href=(address) { (say::OPEN) } }
        }
    }
}

/// Renders the cases with a cut-off below the filters, and the other cases separately.
fn cases(pages: &Pages, open: &[&Open], filter: &Filter, filters: &Markup, now: i64) -> Markup {
    let (by_cut_off, others): (Vec<&Open>, Vec<&Open>) =
        open.iter().copied().partition(|one| one.case.until_ms.is_some());
    let main = open.iter().find(|one| one.is_allowed).map(|one| one.case.key());
    let list = |cases: &[&Open], label: &str| {
        html! {
            ol.lines.cases aria-label=(label) {
                @for one in cases { (case_line(pages, one, filter, main.as_ref() == Some(&one.case.key()), now)) }
            }
        }
    };
    let (first, then) = if by_cut_off.is_empty() { (&others, None) } else { (&by_cut_off, Some(&others)) };
    html! {
        section { (filters) @if !first.is_empty() { (list(first, say::BY_CUT_OFF)) } }
        @if let Some(others) = then.filter(|others| !others.is_empty()) {
            section { h2 { (say::NO_CUT_OFF) } (list(others, say::NO_CUT_OFF)) }
        }
    }
}

fn filters(board: &Board, open: &[&Open], filter: &Filter) -> Markup {
    let mut sites: BTreeMap<&str, usize> = BTreeMap::new();
    let mine = board.open.iter().filter(|one| filter.takes_person(one));
    for node in mine.clone().map(|one| one.case.node.as_str()).filter(|node| !node.is_empty()) {
        *sites.entry(node).or_default() += 1;
    }
    let current = |is: bool| is.then_some("true");
    html! {
        nav.filter aria-label=(say::SITES) {
            a href=(filter.address("", filter.everybodys)) aria-current=[current(filter.site.is_empty())] { (say::all(mine.count())) }
            @for (node, number) in &sites {
                a href=(filter.address(node, filter.everybodys)) aria-current=[current(filter.site == *node)] { (say::site(node, *number)) }
            }
            span.last {
                a href=(filter.address(&filter.site, false)) aria-current=[current(!filter.everybodys)] { (say::YOURS) } " · "
                a href=(filter.address(&filter.site, true)) aria-current=[current(filter.everybodys)] { (say::ALL) }
            }
            @if !open.is_empty() { a href=(format!("{}&export=csv", filter.here())) { (say::export(open.len())) } }
        }
    }
}

fn beside(pages: &Pages, board: &Board, now: i64) -> Markup {
    let Board { nodes, silent, approvals, short, more_wait, next, .. } = board;
    html! {
        section {
            h2 { (say::silent(silent.len(), *nodes)) }
            @if !silent.is_empty() {
                ul.lines {
                    @for site in silent {
                        li {
                            b { (site.node) }
                            @if site.since_ms > 0 { span.care { (length(now - site.since_ms)) } } @else { span {} }
                            small { (site.text) " " (say::standing(site.standing)) }
                        }
                    }
                }
            }
        }
        section {
            h2 { (say::approvals(board.to_approve())) }
            @if !approvals.is_empty() {
                ul.lines {
                    @for one in approvals {
                        li {
                            @if one.link.is_empty() { span { (one.summary) } } @else { a.case href=(one.link) { (one.summary) } }
                            b {
                                @if let Some(amount) = &one.amount { (pages.locale.money(amount.minor, &amount.currency_code)) }
                                @else if one.quantity != 0 { (order_texts::units(one.quantity)) }
                            }
                            small { (one.requester) ", " (pages.locale.since(one.requested_time_ms, now)) @if one.is_own { ". " (say::YOU_ASKED) } }
                        }
                    }
                }
            }
        }
        @if !short.is_empty() {
            section {
                h2 { (say::SHORT) }
                ul.lines { @for item in short { li { span { (item.item) } b { (say::waiting(item.units, item.orders)) } } } }
                @if *more_wait { p { small { (say::MORE_WAIT) } } }
            }
        }
        @if !next.is_empty() {
            section {
                h2 { (say::NEXT) }
                ol.lines {
                    @for of in next { li { span { b { (pages.locale.day(&of.day)) } " " (of.node) } span { (say::to_ship(of.orders)) } } }
                }
            }
        }
    }
}

async fn show(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    let shown = load_board(&pages, &visitor).await?;
    let form = Form::of(request.uri());
    let filter = Filter::of(&form);
    let board = &*shown.content;
    let open: Vec<&Open> = board.open.iter().filter(|open| filter.takes(open)).collect();
    if form.get("export") == "csv" {
        return Ok(export("today", &table(&pages, &open)));
    }
    let now = now_ms();
    let first = open.iter().filter_map(|one| one.case.until_ms).min();
    let at_risk =
        open.iter().filter(|one| first.is_some() && one.case.until_ms == first).map(|one| one.case.orders().len());
    let until = first.map(|first| pages.locale.until_text(first, now));
    let main = html! {
        h1 { (say::headline(open.len(), board.to_approve(), at_risk.sum(), until.as_deref())) }
        (pages.desk.flashes.strip(request.uri(), &visitor))
        (shown.strip(&pages.locale, say::COORDINATOR))
        @if board.has_more { p.said role="status" { span.care { (say::MORE) } } }
        fieldset disabled[shown.as_of_ms.is_some()] {
            div.two {
                div.stack {
                    (cases(&pages, &open, &filter, &filters(board, &open, &filter), now))
                    @if open.is_empty() { p { (say::NO_CASES) } }
                }
                div.stack { (beside(&pages, board, now)) }
            }
        }
    };
    Ok(page(&visitor, say::TITLE, "/today", "", main))
}

async fn case(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    let shown = load_board(&pages, &visitor).await?;
    let form = Form::of(request.uri());
    let (filter, now) = (Filter::of(&form), now_ms());
    let Some(open) = shown.content.open.iter().find(|open| open.case.key() == form.get("key")) else {
        let main = html! { h1 { (say::GONE) } p { a href=(filter.here()) { (say::BACK) } } };
        return Ok(page(&visitor, say::TITLE, "/today", "", main));
    };
    let say::Proposal { what, why, button } = proposal(&pages, open);
    let sees_orders = ServiceClient::new(&pages.desk, &visitor).may(crate::order_pages::FIND);
    let settles = Way::Settle.is_allowed(&ServiceClient::new(&pages.desk, &visitor), &open.case);
    let may_settle =
        settles && open.way != Way::Settle && open.case.subjects.iter().all(|of| of.exception > 0 && !of.at_node);
    let main = html! {
        h1 { (say::title(&open.case)) }
        (shown.strip(&pages.locale, say::COORDINATOR))
        fieldset disabled[shown.as_of_ms.is_some()] {
            form.stack method="post" action=(ADDRESS) {
                (way_fields(open, &filter))
                section {
                    h2 { (say::THINGS) }
                    ul.lines.things {
                        @for (n, subject) in open.case.subjects.iter().take(MOST).enumerate() {
                            li {
                                input id=(format!("of-{n}")) type="checkbox" name="of" value=(written(subject)) checked;
                                label for=(format!("of-{n}")) {
                                    @if subject.order_id.is_empty() { (subject.text) } @else { (subject.order_id) }
                                    @if !subject.order_id.is_empty() && !subject.text.is_empty() { " " small { (subject.text) } }
                                }
                                small { "Since " (pages.locale.since(subject.since_ms, now)) }
                                @if sees_orders && !subject.order_id.is_empty() {
                                    a href=(format!("/orders/{}", encoded(&subject.order_id))) aria-label=(format!("{} {}", say::OPEN, subject.order_id)) { (say::OPEN) }
                                }
                            }
                        }
                    }
                }
                section {
                    h2 { (what) }
                    p { (why) }
                    @if open.is_allowed && !button.is_empty() {
                        @if open.way == Way::Settle { label.ask.narrow { (say::WORDS) input name="words" maxlength="200"; } }
                        p.go { button.main { (button) } }
                    }
                }
                @if may_settle {
                    section {
                        h2 { (say::OTHER_WAY) }
                        p.go { button name="way" value="settle" { (say::CLOSE) } }
                    }
                }
            }
        }
        p { a href=(filter.here()) { (say::BACK) } }
    };
    Ok(page(&visitor, say::TITLE, "/today", "", main))
}

async fn take(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let request = form.request().map_err(refused)?;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let answer = act(&client, &request, &form).await.unwrap_or_else(|reject| Flash::refused(say::NOT_DONE, &reject));
    pages.desk.flashes.keep(&request, &visitor, answer);
    Ok(redirect(&format!("{}&{FLASH}={request}", Filter::of(&form).here())))
}

async fn waiting(client: &ServiceClient, id: &str) -> Result<PendingRefund, Reject> {
    let found = soon(waiting_refunds(client)).await?.into_iter().find(|refund| refund.refund_id == id);
    found.ok_or_else(|| Reject::new(Reason::UnknownException, say::GONE))
}

async fn refund(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may("stockmesh.coordinator.v1.RefundService/ListPendingRefunds")?;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let id = Form::of(request.uri()).get("id").to_owned();
    let refund = waiting(&client, &id).await.map_err(|reject| refuse(visitor.wants, &reject))?;
    let money = refund.amount.clone().unwrap_or_default();
    let amount = pages.locale.money(money.minor, &money.currency_code);
    let by = refund.people.as_ref().and_then(|people| people.asked_by.as_ref());
    let is_own = by.and_then(principal).is_some_and(|by| !client.is_second_to(&by));
    let of = order_texts::refund_of(&refund.order_id);
    let main = html! {
        h1 { (order_page_texts::waits(&amount)) }
        div.acts.narrow {
            form method="post" action="/today/refund" {
                input type="hidden" name="request" value=(new_request_id());
                input type="hidden" name="refund" value=(refund.refund_id);
                ul {
                    li {
                        @if client.may(crate::order_pages::FIND) { a href=(format!("/orders/{}", encoded(&refund.order_id))) { (of) } }
                        @else { (of) }
                    }
                    li { (say::refund_for(&refund)) }
                    @if refund.refunded_before_minor > 0 {
                        li { (say::refunded_before(&pages.locale.money(refund.refunded_before_minor, &money.currency_code))) }
                    }
                    li { (order_page_texts::asked_by(&principal_text(by))) " " (pages.locale.time(refund.created_time_ms)) }
                    @if is_own { li { (say::YOU_ASKED) } }
                }
                @if !is_own { button.main name="do" value="approve" { (order_page_texts::approve(&amount)) } }
                button name="do" value="reject" { (order_page_texts::reject(&amount)) }
            }
        }
        p { a href="/today" { (say::BACK) } }
    };
    Ok(page(&visitor, say::TITLE, "/today", "", main))
}

async fn decide(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let (request_id, refund_id) = (form.request().map_err(refused)?, form.get("refund").to_owned());
    let request = request_id.clone();
    let client = ServiceClient::new(&pages.desk, &visitor);
    let done = if form.get("do") == "approve" {
        let message = ApproveRefundRequest { request_id, refund_id };
        ask!(client, coordinator, RefundServiceClient::approve_refund, message).await.map(|answer| {
            let amount = answer.refund.and_then(|refund| refund.amount).unwrap_or_default();
            order_page_texts::done::granted(&pages.locale.money(amount.minor, &amount.currency_code))
        })
    } else {
        let message = RejectRefundRequest { request_id, refund_id, note: String::new() };
        let rejected = ask!(client, coordinator, RefundServiceClient::reject_refund, message).await;
        rejected.map(|_| order_page_texts::done::REJECTED.to_owned())
    };
    let answer = done.map_or_else(|reject| Flash::refused(say::NOT_DONE, &reject), Flash::done);
    pages.desk.flashes.keep(&request, &visitor, answer);
    Ok(redirect(&format!("/today?{FLASH}={request}")))
}

//! Events that finance could not post: their list, the form that settles one, and the settlements that wait for approval.

use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ServiceClient, ask};
use kit::web::{Cell, Column, Editor, Field, Head, List, Reply, Table, card, export_menu, facts};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{SuspenseAction, SuspenseResolutionProposed};
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::suspense_service_client::SuspenseServiceClient;
use stockmesh_proto::finance::v1::{
    JournalState, ListSuspenseRequest, ListSuspenseResolutionsRequest, ResolveSuspenseRequest, SuspenseItem,
    SuspenseResolution,
};
use stockmesh_types::Reject;

use super::decisions::{self, MAX_PENDING, Pending, REASON};
use super::finance::{Gathered, admit, document_id, gather, plain};
use super::lists::{self, OPEN_PAGES, SEARCH, sorted};
use super::texts as say;

pub(super) const ADDRESS: &str = "/journal/suspense";
pub(super) const ITEM: &str = "/journal/suspense/settle";
pub(super) const LIST_METHOD: &str = "stockmesh.finance.v1.SuspenseService/ListSuspenseResolutions";
const METHOD: &str = "stockmesh.finance.v1.SuspenseService/ResolveSuspense";

const LIST: List = List { views: &[], filters: &[(SEARCH, "")], empty: say::NO_SUSPENSE };
const ACTION: Field =
    Field::choice("action", say::ACTION, &[("retry", say::RETRY), ("assign", say::ASSIGN), ("clear", say::CLEAR)]);
const ORDER: Field = Field::text("order_id", say::ORDER).optional();
const LINE: Field = Field::number("line", say::ORDER_LINE, 1, u32::MAX as i64).optional();
const SALE: Field = Field::text("sale_id", say::TILL_SALE).optional();
const SALE_SITE: Field = Field::site("sale_node", say::SALE_SITE).optional();

/// A settlement, as proposed and as recorded.
pub(super) type Settlement = (SuspenseResolutionProposed, SuspenseResolution);

/// The event of an item, as a settlement names it.
fn event(item: &SuspenseItem) -> SuspenseResolutionProposed {
    let source = item.source.clone().unwrap_or_default();
    SuspenseResolutionProposed {
        participant: source.participant,
        destination: source.destination,
        epoch: source.epoch,
        seq: item.seq,
        ..Default::default()
    }
}

fn settle_link(event: &SuspenseResolutionProposed) -> String {
    let (epoch, seq) = (event.epoch.to_string(), event.seq.to_string());
    address(ITEM, &[("writer", &event.participant), ("reader", &event.destination), ("epoch", &epoch), ("seq", &seq)])
}

/// The event that the visitor's address names.
fn named(visitor: &Visitor) -> SuspenseResolutionProposed {
    let query = &visitor.query;
    SuspenseResolutionProposed {
        participant: query.get("writer").to_owned(),
        destination: query.get("reader").to_owned(),
        epoch: query.number("epoch").unwrap_or(0),
        seq: query.number("seq").unwrap_or(0),
        ..Default::default()
    }
}

fn described(locale: &Locale, item: &SuspenseItem) -> String {
    super::finding(locale, &item.description, "")
}

fn description_of(locale: &Locale, items: &[SuspenseItem], wanted: &SuspenseResolutionProposed) -> Option<String> {
    let mut candidates = items.iter().filter(|item| item.seq == wanted.seq);
    candidates.find(|item| settle_link(&event(item)) == settle_link(wanted)).map(|item| described(locale, item))
}

async fn items(visitor: &Visitor) -> Result<Gathered<SuspenseItem>, Reject> {
    let (client, pages) = (visitor.client(), lists::page_limit(visitor, false));
    gather!(client, LedgerServiceClient::list_suspense, ListSuspenseRequest::default(), items, pages).await
}

pub(super) async fn pending(client: &ServiceClient) -> Result<Vec<Settlement>, Reject> {
    let message = ListSuspenseResolutionsRequest { only_pending: true, ..Default::default() };
    let found =
        gather!(client, SuspenseServiceClient::list_suspense_resolutions, message, resolutions, OPEN_PAGES).await?;
    Ok(found
        .rows
        .into_iter()
        .filter_map(|mut record| Some((record.resolution.take()?, record)))
        .take(MAX_PENDING as usize)
        .collect())
}

fn cards(visitor: &Visitor, settlements: &[Settlement], items: &[SuspenseItem]) -> Html {
    let locale = &visitor.locale;
    let documents = settlements.iter().map(|(document, record)| Pending {
        id: &document.resolution_id,
        title: match document.action() {
            SuspenseAction::Retry | SuspenseAction::Unspecified => say::RETRY.to_owned(),
            SuspenseAction::Assign => say::ASSIGN.to_owned(),
            SuspenseAction::Clear => say::CLEAR_FROM_SUSPENSE.to_owned(),
        },
        amount: if record.currency_code.is_empty() {
            String::new()
        } else {
            locale.money(record.amount_minor, &record.currency_code)
        },
        by: &record.prepared_by,
        reason: &document.reason,
        details: facts(&[
            (say::PROBLEM, &description_of(locale, items, document).unwrap_or_default()),
            (say::ORDER, &document.order_id),
            (say::ORDER_LINE, &html! { @if document.line != 0 { (document.line) } }),
            (say::TILL_SALE, &document.sale_id),
            (say::SALE_SITE, &locale.site(&document.sale_node)),
        ]),
    });
    decisions::cards(visitor, &decisions::RESOLUTION, documents.collect())
}

pub(super) async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, LIST_METHOD)?;
    let client = visitor.client();
    let (found, settlements) = tokio::try_join!(items(&visitor), pending(&client))?;
    let cards = cards(&visitor, &settlements, &found.rows);
    let waiting: Vec<String> = settlements.iter().map(|(document, _)| settle_link(document)).collect();
    let table = Table::<SuspenseItem>::new()
        .column(sorted(say::PROBLEM, "problem"), |item| Cell::text(described(&visitor.locale, item)))
        .column(sorted(say::SITE, "site"), |item| {
            Cell::site(event(item).participant.strip_prefix("node/").unwrap_or_default())
        })
        .column(sorted(say::SINCE, "since"), |item| Cell::time(item.arrived_time_ms))
        .column(Column::page_only(""), |item| match settle_link(&event(item)) {
            href if waiting.contains(&href) => Cell::text(say::AWAITING_APPROVAL),
            href if client.may(METHOD) => Cell::text(say::SETTLE).link(href),
            _ => Cell::default(),
        });
    let (list, count) = (LIST.open(&visitor, table)?.sorted_by("since")?, found.rows.len());
    let rows = list.matching(found.rows);
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("suspense", &rows).await;
    }
    let card = list.card_of_rows(&rows, html! { a.button href="/books" { (say::TO_CLOSE) } })?;
    let head = Head::new(say::SUSPENSE).line(say::in_suspense(count)).actions(export_menu(&visitor));
    Ok(visitor.page(head, html! { (lists::top(&visitor, lists::JOURNAL_TABS, found.is_cut)) (cards) (card) }))
}

async fn render(visitor: &Visitor, editor: &Editor) -> Response {
    let event = named(visitor);
    let problem = items(visitor).await.map(|found| description_of(&visitor.locale, &found.rows, &event));
    if matches!(problem, Ok(None)) {
        return visitor.finish(ADDRESS, Ok(Flash::done(say::SETTLED_BEFORE)));
    }
    let content = html! {
        (card(say::DECISION, html! { div.body { div.fields { (editor.field(&ACTION)) (editor.field(&REASON)) } } }))
        (card(say::TO_ASSIGN, html! {
            div.body { div.fields { @for field in [ORDER, LINE, SALE, SALE_SITE] { (editor.field(&field)) } } }
        }))
        (editor.savebar(say::SUSPENSE_NOTE, say::SETTLE))
    };
    let head = Head::new(say::SETTLE_SUSPENSE).line(problem.ok().flatten().unwrap_or_default());
    visitor.page(head, editor.form(&settle_link(&event), content))
}

async fn save(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<Flash, Reject> {
    let mut resolution = SuspenseResolutionProposed {
        resolution_id: document_id("SUS", &request_id),
        reason: editor.text(&REASON)?,
        ..named(visitor)
    };
    match editor.text(&ACTION)?.as_str() {
        "retry" => resolution.set_action(SuspenseAction::Retry),
        "clear" => resolution.set_action(SuspenseAction::Clear),
        _ => {
            resolution.set_action(SuspenseAction::Assign);
            (resolution.order_id, resolution.line) = (editor.text(&ORDER)?, editor.number(&LINE)? as u32);
            (resolution.sale_id, resolution.sale_node) = (editor.text(&SALE)?, editor.text(&SALE_SITE)?);
        }
    }
    let client = visitor.client();
    let message = ResolveSuspenseRequest { request_id, resolution: Some(resolution), person: client.person() };
    let answer = ask!(client, finance, SuspenseServiceClient::resolve_suspense, message).await.map_err(plain)?;
    let waits = answer.resolution.is_some_and(|resolution| resolution.state() == JournalState::Pending);
    Ok(Flash::done(if waits { say::PROPOSED } else { say::SETTLED }))
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    Ok(render(&visitor, &Editor::new(&visitor.locale)).await)
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match save(&visitor, &editor, form.request()?).await {
        Ok(flash) => return Ok(visitor.finish(ADDRESS, Ok(flash))),
        Err(reject) => editor.refuse(reject),
    }
    Ok(render(&visitor, &editor).await)
}

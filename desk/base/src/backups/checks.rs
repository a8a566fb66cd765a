//! The checks after a restore: on Today, on their page, and as methods.

use kit::grpc::{Context, Reply, reply};
use kit::problems::{Problem, Source};
use kit::restore_log::checks;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Head, card, post_form};
use maud::html;
use stockmesh_office_proto::v1::restore_check_service_server::RestoreCheckService;
use stockmesh_office_proto::v1::{
    ConfirmRestoreCheckRequest, ConfirmRestoreCheckResponse, ListRestoreChecksRequest, ListRestoreChecksResponse,
    RestoreCheck,
};
use stockmesh_types::ExceptionCode;
use tonic::Request;

pub const ADDRESS: &str = "/restore-checks";
pub const LIST: &str = "stockmesh.office.v1.RestoreCheckService/ListRestoreChecks";
const CONFIRM: &str = "stockmesh.office.v1.RestoreCheckService/ConfirmRestoreCheck";
const MAX_LISTED: usize = 500;
/// For each kind of check, the page on which it is made.
const PAGES: [(&str, &str, &str); 6] = [
    ("access", "/settings/people", "Open people"),
    ("customers", "/orders", "Open orders"),
    ("gift_cards", "/gift-cards", "Open gift cards"),
    ("office", "/settings/audit", "Open the audit log"),
    ("payments", "/payables/runs", "Open payment runs"),
    ("purchases", "/purchase-orders", "Open purchase orders"),
];

pub(super) fn source() -> Source {
    let problem = |RestoreCheck { number, text, time_ms, .. }| {
        let code = ExceptionCode::RestoreUnchecked.number();
        Problem { id: format!("{number}"), code, text, since_ms: time_ms, ..Problem::default() }
    };
    Source::new("restore", LIST, move |connection, limit| {
        Ok(checks::open(connection, limit)?.into_iter().map(problem).collect())
    })
}

pub(super) struct Handlers(pub Context);

impl RestoreCheckService for Handlers {
    async fn list_restore_checks(&self, _: Request<ListRestoreChecksRequest>) -> Reply<ListRestoreChecksResponse> {
        reply(ListRestoreChecksResponse {
            checks: self.0.read(|connection, _| Ok(checks::open(connection, MAX_LISTED)?)).await?,
        })
    }

    async fn confirm_restore_check(
        &self,
        request: Request<ConfirmRestoreCheckRequest>,
    ) -> Reply<ConfirmRestoreCheckResponse> {
        let (by, number) = (self.0.by(&request)?, request.get_ref().number);
        self.0.write(move |connection, _| checks::confirm(connection, number, &by)).await?;
        reply(ConfirmRestoreCheckResponse {})
    }
}

pub(super) async fn show(visitor: Visitor) -> kit::web::Reply {
    visitor.may(LIST)?;
    let open = visitor.desk.readers.read(|connection| Ok(checks::open(connection, MAX_LISTED)?)).await?;
    let may = visitor.client().may(CONFIRM);
    let rows = html! {
        @for check in &open {
            div.body.check {
                p id=(format!("check-{}", check.number)) {
                    (visitor.locale.with_site_names(&check.text)) "."
                    @for (_, path, label) in PAGES.iter().filter(|(kind, ..)| *kind == check.kind) { " " a href=(path) { (label) } }
                }
                @if may {
                    (post_form(ADDRESS, &[("number", &check.number.to_string())], html! {
                        button aria-describedby=(format!("check-{}", check.number)) { "Mark as checked" }
                    }))
                }
            }
        }
        @if open.is_empty() { p.body { "Nothing is left to check." } }
    };
    let line = "A restore winds back the office, and not the bank, your suppliers or your customers. A controller marks each check as made.";
    Ok(visitor.page(Head::new("Checks after a restore").line(line), card("To check", rows)))
}

pub(super) async fn confirm(visitor: Visitor, form: Form) -> kit::web::Reply {
    visitor.may(CONFIRM)?;
    let (by, number) = (visitor.credentials.caller.principal().clone(), form.get("number").parse().unwrap_or(0));
    let outcome = visitor.desk.writer.run(move |connection| checks::confirm(connection, number, &by)).await;
    Ok(visitor.finish(ADDRESS, outcome.map(|()| Flash::done("Marked as checked"))))
}

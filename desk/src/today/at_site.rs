//! Ways out of an exception that a site raised. Each is a decision, which the site checks and carries out.

use desk_base::decisions::approvals::{approval, matters};
use desk_base::decisions::kinds::{MAX_NOTE, REQUEST_COUNT, RESOLVE_EXCEPTION, REVIEW_COUNT, Subject};
use desk_base::decisions::{self, held_goods, statuses};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, card};
use maud::{Html, html};
use stockmesh_desk_core::cases::{Document, Exception};
use stockmesh_office_proto::v1::ListHeldGoodsRequest;
use stockmesh_proto::desk::v1::{MatterKind, SiteMatter};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{ExceptionResolution, LossDecision};
use stockmesh_service::access::check_owner;
use stockmesh_types::{ExceptionCode, Reject, Role};

use super::texts as say;

const RESOLUTION: Field = Field::text("resolution", say::RESOLUTION).max_length(MAX_NOTE).hint(say::NO_NAMES);
const SERIALS: Field = Field::area("serials", say::SERIALS, 4).optional().max_length(20_000).hint(say::SERIALS_HINT);
const NOTE: Field = Field::text("note", say::NOTE).optional().max_length(MAX_NOTE).hint(say::NO_NAMES);

fn found_field(missing: i64) -> Field<'static> {
    Field::number("found", say::FOUND, 0, missing).hint(say::FOUND_HINT)
}

/// The reported loss or the count behind an exception.
async fn matter(client: &ServiceClient, exception: &Exception) -> Result<Option<SiteMatter>, Reject> {
    let subject = &exception.subject;
    let is_it = |matter: &SiteMatter| match matter.kind() {
        MatterKind::Loss => matter.id == subject.node_exception,
        MatterKind::Count => Document::of(&subject.topic.document) == Document::Count(&matter.id),
        MatterKind::Refund | MatterKind::Unspecified => false,
    };
    let found = matters(client).await?.into_iter().find(|(node, matter)| *node == exception.node && is_it(matter));
    Ok(found.map(|(_, matter)| matter))
}

/// Whether units wait in receiving under this subject. Everybody who may decide about them may list them.
async fn holds_units(visitor: &Visitor, node: &str, subject: &str) -> bool {
    let request = ListHeldGoodsRequest { node: node.to_owned(), subject: subject.to_owned(), ..Default::default() };
    let viewer = visitor.credentials.clone();
    let found = visitor.desk.readers.read(move |connection| held_goods::list(connection, &viewer, &request)).await;
    found.is_ok_and(|found| !found.goods.is_empty())
}

fn may_resolve(visitor: &Visitor, exception: &Exception) -> bool {
    let grants = visitor.credentials.roles.iter();
    let here = grants.filter(|grant| grant.node.as_ref().is_none_or(|node| node.as_str() == exception.node));
    let roles: Vec<Role> = here.map(|grant| grant.role).collect();
    decisions::may(&visitor.credentials, RESOLVE_EXCEPTION, &exception.node)
        && check_owner(&roles, &[Role::StoreManager, Role::LossPrevention], &exception.owner).is_ok()
}

/// Buttons to the pages that deal with the exception's goods.
fn related(visitor: &Visitor, exception: &Exception) -> Html {
    let (node, item) = (exception.node.as_str(), exception.subject.topic.item());
    let is_held = exception.is(ExceptionCode::LotExpired) || exception.is(ExceptionCode::DamagedInTransit);
    let is_doubted = exception.is(ExceptionCode::ShortPick) || exception.is(ExceptionCode::UnitsUnidentified);
    html! {
        @if is_held && visitor.client().may_at(held_goods::LIST, node) {
            p { a.button href=(address(desk_supply::stock::held_goods::ADDRESS, &[("site", node), ("item", item)])) { (say::HELD_GOODS) } }
        }
        @if is_doubted && decisions::may(&visitor.credentials, REQUEST_COUNT, node) {
            p { a.button href=(address(desk_supply::counts::pages::NEW, &[("site", node), ("key", item)])) { (say::REQUEST_COUNT) } }
        }
    }
}

pub async fn ways(visitor: &Visitor, exception: &Exception, editor: &Editor, here: &str) -> Result<Html, Reject> {
    let (client, node) = (visitor.client(), &exception.node);
    let subject = Subject::Exception(&exception.subject.node_exception).to_string();
    let sent = statuses::load(visitor, node, subject.clone()).await?;
    let matter = matter(&client, exception).await?;
    let holds_units = holds_units(visitor, node, &subject).await;
    let site = node.clone();
    let site_problem =
        visitor.desk.readers.read(move |connection| Ok(decisions::site_problem(connection, &site)?)).await?;
    let form = |fields: Html| editor.form(here, card(say::ACTIONS, html! { div.body { (fields) } }));
    let way = html! {
        @if let Some(matter) = &matter {
            @let approval = approval(&client, node, matter);
            @if !decisions::may(&visitor.credentials, REVIEW_COUNT, node) { p.quiet { (say::FOR_OWNER) } }
            @else if approval.is_own { p.quiet { (say::YOU_ASKED) } }
            @else if matter.kind() == MatterKind::Count { p { a.button.main href=(approval.link) { (say::REVIEW_COUNT) } } }
            @else {
                (form(html! {
                    (editor.field(&found_field(matter.quantity))) (editor.field(&NOTE))
                    button.main name="do" value="loss" { (say::DECIDE_LOSS) }
                }))
            }
        }
        @else if holds_units { p { a.button.main href=(desk_supply::stock::held_goods::decide_address(node, &subject)) { (say::ACCEPT_OR_REFUSE) } } }
        @else if let Some(problem) = &site_problem { p.quiet { (visitor.locale.with_site_names(problem)) } }
        @else if exception.is(ExceptionCode::CountVariance) || !may_resolve(visitor, exception) { p.quiet { (say::FOR_OWNER) } }
        @else {
            (form(html! {
                (editor.field(&RESOLUTION))
                @if exception.is(ExceptionCode::UnitsUnidentified) { (editor.field(&SERIALS)) }
                button.main name="do" value="resolve" { (say::MARK_RESOLVED) }
            }))
        }
    };
    Ok(html! {
        (statuses::notices(visitor, &sent))
        @if !sent.iter().any(statuses::is_pending) { (way) }
        @if !holds_units { (related(visitor, exception)) }
    })
}

pub async fn decide(visitor: &Visitor, exception: &Exception, editor: &Editor, form: &Form) -> Result<Flash, Reject> {
    let (client, exception_id) = (visitor.client(), exception.subject.node_exception.clone());
    let about = if form.get("do") == "loss" {
        let missing = matter(&client, exception).await?.map_or(exception.subject.units, |matter| matter.quantity);
        About::Loss(LossDecision {
            exception_id,
            found: editor.number(&found_field(missing))?,
            note: editor.text(&NOTE)?,
        })
    } else {
        let serials = editor.text(&SERIALS)?.split_whitespace().map(str::to_owned).collect();
        About::Exception(ExceptionResolution { exception_id, resolution: editor.text(&RESOLUTION)?, serials })
    };
    decisions::send(&client, &exception.node, &form.request()?, about).await?;
    Ok(decisions::sent(&visitor.locale, &exception.node))
}

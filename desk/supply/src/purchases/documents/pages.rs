//! The card "Sending" of an order's page, its buttons, and downloads.

use std::sync::Arc;

use desk_base::sites;
use kit::store::{Connection, Stop, audit};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Reply, Tone, action, card_with, more, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::purchases::is_open;
use stockmesh_office_proto::v1::{Purchase, PurchaseState, SendPurchaseRequest};
use stockmesh_types::{Reason, Reject};

use super::dispatches::{self, Dispatch, Route};
use super::{Document, FORMATS, GET, SEND, SET_LETTERHEAD, letterhead, links, texts as say};
use crate::purchases::{self, Actor};

pub const FILE: &str = "/purchase-orders/file";
pub const ACT: &str = "/purchase-orders/sending";

fn file_address(order_id: &str, format: &str) -> String {
    address(FILE, &[("id", order_id), ("format", format)])
}

pub fn pdf_address(order_id: &str) -> String {
    file_address(order_id, "pdf")
}

pub async fn download(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    let document = Document::load(&visitor.desk, visitor.query.get("id")).await?;
    Ok(document.download(&visitor.desk, visitor.query.get("format")).await?)
}

struct Sending {
    last: Option<Dispatch>,
    route: Route,
    has_letterhead: bool,
    has_street: bool,
}

impl Sending {
    fn read(connection: &Connection, desk: &kit::Desk, order: &Purchase) -> Result<Self, Stop> {
        let site = sites::profile(connection, &order.node).unwrap_or_default();
        Ok(Self {
            last: dispatches::latest(connection, &order.purchase_order_id)?,
            route: Route::of(connection, desk, order)?,
            has_letterhead: desk_base::launcher::service(desk).is_some()
                || letterhead::find(connection, &site.legal_entity)?.is_some(),
            has_street: site
                .details
                .and_then(|details| details.address)
                .is_some_and(|address| !address.lines.is_empty()),
        })
    }

    /// Whether the buyer has to act.
    fn is_due(&self, order: &Purchase) -> bool {
        let is_due = |last: &Dispatch| !last.failure.is_empty() || (last.by_hand && last.revision != order.revision);
        order.state() != PurchaseState::Received && self.last.as_ref().map_or(is_open(order), is_due)
    }

    fn status(&self, visitor: &Visitor, order: &Purchase) -> Html {
        match &self.last {
            None => html! { p { (say::NOT_SENT) } },
            Some(last) if !last.failure.is_empty() => notice(Tone::Stop, say::not_sent(&last.failure)),
            Some(_) if self.is_due(order) => notice(Tone::Care, say::TELL_SUPPLIER),
            Some(last) if last.sent_ms == 0 || last.revision != order.revision => {
                html! { p { (say::sending(&self.route.words())) } }
            }
            Some(last) => {
                html! { p { (say::sent(last.revision, &last.route)) ", " (visitor.locale.time(last.sent_ms)) "." } }
            }
        }
    }

    fn buttons(&self, order: &Purchase) -> Html {
        html! {
            @if !self.has_letterhead { p.quiet { (say::NO_LETTERHEAD) } }
            @if !self.has_street { p.quiet { (say::NO_STREET) } }
            @if let Route::None(why) = self.route {
                p.quiet { (say::send_yourself(why)) }
                div { button.main[self.is_due(order)] name="do" value="mark" { (say::MARK_SENT) } }
            } @else {
                p.quiet { (say::goes(&self.route.words())) }
                div.row {
                    button.main[self.is_due(order)] name="do" value="send" { (if is_open(order) { say::SEND } else { say::SEND_END }) }
                    button name="do" value="mark" { (say::MARK_SENT) }
                }
            }
        }
    }
}

/// Empty for an order that is not placed, and for visitors who may not download it. Only buyers see the supplier's link.
pub async fn card(visitor: &Visitor, order: &Purchase) -> Result<Html, Reject> {
    let (client, id) = (visitor.client(), order.purchase_order_id.as_str());
    if !order.is_placed || !client.may(GET) {
        return Ok(html! {});
    }
    let (desk, copy) = (Arc::clone(&visitor.desk), order.clone());
    let sending = visitor.desk.readers.read(move |connection| Sending::read(connection, &desk, &copy)).await?;
    let link = if client.may(SEND) { links::url(&visitor.desk, order).await? } else { None };
    let form = |content| post_form(ACT, &[("id", id), ("revision", &order.revision.to_string())], content);
    let content = html! {
        div.body {
            (sending.status(visitor, order))
            p { (say::DOWNLOAD) @for (format, label) in FORMATS { " " a.button href=(file_address(id, format)) { (label) } } }
            @if client.may(SEND) && sending.is_due(order) { (form(html! { div.stack { (sending.buttons(order)) } })) }
        }
        @if client.may(SEND) && is_open(order) && !sending.is_due(order) { (action(say::SEND_AGAIN, false, form(sending.buttons(order)))) }
        @if let Some(link) = link {
            (action(say::LINK, false, form(html! {
                textarea readonly rows="3" aria-label=(say::LINK) { (link) }
                p.quiet { (say::LINK_HINT) }
                div { button name="do" value="revoke" { (say::REVOKE) } }
            })))
        }
    };
    let header = html! { @if client.may(SET_LETTERHEAD) { (more(&address(letterhead::ADDRESS, &[("id", id)]), say::LETTERHEAD)) } };
    Ok(card_with(say::SENDING, header, content))
}

pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SEND)?;
    let (desk, by, id) = (&visitor.desk, visitor.credentials.caller.principal().clone(), form.get("id").to_owned());
    let outcome = match form.get("do") {
        "revoke" => {
            let actor = Actor::new(desk, &by);
            let revoke = move |connection: &Connection| {
                links::replace(connection, &purchases::get(connection, &id)?.purchase_order_id)?;
                audit::record(connection, &by, "purchase.revoke_link", &id)?;
                Ok(purchases::note(connection, &actor, &id, say::REVOKED, "")?)
            };
            desk.writer.run(revoke).await.map(|()| Flash::done(say::REVOKED).with(say::NEW_LINK))
        }
        way @ ("send" | "mark") => {
            let (request_id, revision, by_hand) =
                (form.request()?, form.number("revision").unwrap_or(0), way == "mark");
            let request = SendPurchaseRequest { request_id, purchase_order_id: id, revision, by_hand };
            dispatches::send(desk, by, request)
                .await
                .map(|_| Flash::done(if by_hand { say::MARKED } else { say::QUEUED }))
        }
        _ => Err(Reject::new(Reason::MissingField, say::NO_ACTION)),
    };
    Ok(visitor.finish(&purchases::link(form.get("id")), outcome))
}

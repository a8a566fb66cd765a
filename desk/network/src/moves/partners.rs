//! The question before a move from a partner. Its node gives work back at once, while the partner may be packing the parcel.
//!
//! Must not know: orders.

use axum::response::Response;
use kit::web::request::{Form, Visitor};
use kit::web::{Head, card, post_form};
use maud::html;
use stockmesh_proto::common::v1::NodeKind;

use super::texts as say;
use super::way::site_names;

const CONFIRMED: &str = "confirmed";

/// The page that asks, and then sends `form` again. `None`: no site of `from` is a partner, or the form has the answer.
pub(crate) fn question<'a>(
    visitor: &Visitor,
    form: &Form,
    from: impl IntoIterator<Item = &'a str>,
    back: &str,
) -> Option<Response> {
    let is_partner = |node: &&str| {
        let kind = visitor.desk.sites.get(node).map(|site| site.kind);
        matches!(kind, Ok(NodeKind::ThirdPartyLogistics | NodeKind::DropShipSupplier))
    };
    let partners = site_names(&visitor.locale, from.into_iter().filter(is_partner));
    if partners.is_empty() || !form.get(CONFIRMED).is_empty() {
        return None;
    }
    let content = html! {
        div.body { p { (say::may_have_packed(&partners)) } }
        footer {
            button.main name=(CONFIRMED) value="yes" { (say::partner_has_stopped(&partners)) }
            a.button href=(back) { (say::DO_NOT_MOVE) }
        }
    };
    let form = post_form(&visitor.path, &form.fields().collect::<Vec<_>>(), card(say::PARTNER, content));
    Some(visitor.page(Head::new(say::ask_first(&partners)), html! { div.narrow { (form) } }))
}

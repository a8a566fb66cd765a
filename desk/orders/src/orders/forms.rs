//! The steps that all actions on an order share: a form, a preview of its effects, and the form again after a refusal.
//!
//! Must not know: the meaning of an action.

use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::{Editor, Field, Head, Tone, action, card, hidden, post_form};
use maud::{Html, html};
use stockmesh_types::Reject;

use super::texts as say;

pub const UNITS: Field = Field::number("units", say::QUANTITY, 1, i64::MAX).path("quantity");

pub fn order_address(order_id: &str) -> String {
    format!("/orders/{}", encoded(order_id))
}

/// The handler of some forms.
pub struct Route {
    /// Path below the order's page.
    pub path: &'static str,
    /// HTTP method of the preview.
    pub method: &'static str,
    /// Hidden field that tells its forms apart; empty if it has one form.
    pub selector: &'static str,
}

impl Route {
    pub fn address(&self, order_id: &str) -> String {
        format!("{}/{}", order_address(order_id), self.path)
    }
}

/// Effects of an action, before it is carried out.
#[derive(Default)]
pub struct Preview {
    /// Effects on stock and money, a sentence each.
    pub effects: Vec<String>,
    /// The button's label; empty: there is nothing to do.
    pub button: String,
}

impl Preview {
    /// The effects, and the button that posts `fields`.
    pub fn form(&self, address: &str, fields: &[(String, String)], is_main: bool) -> Html {
        let fields: Vec<(&str, &str)> = fields.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let content = html! {
            div.stack {
                ul.effects { @for effect in &self.effects { li { (effect) } } }
                @if !self.button.is_empty() { div { button.main[is_main] { (self.button) } } }
            }
        };
        post_form(address, &fields, content)
    }
}

/// The fields of a previewed form, as its confirmation sends them.
pub fn confirmed_fields(form: &Form, request: &str) -> Vec<(String, String)> {
    let typed = form.fields().filter(|(name, _)| !["request", "sure"].contains(name));
    typed.chain([("request", request), ("sure", "1")]).map(|(name, value)| (name.into(), value.into())).collect()
}

/// A request without an answer, which may have been carried out.
pub fn no_answer(advice: &str) -> Flash {
    Flash { tone: Tone::Care, ..Flash::done(say::NO_ANSWER) }.with(advice)
}

/// Renders the forms of one order for one visitor.
pub struct Forms<'a> {
    pub visitor: &'a Visitor,
    pub order_id: &'a str,
    /// After a refusal, only the refused form is rendered.
    refused: Option<(&'a Form, &'a Reject)>,
}

impl<'a> Forms<'a> {
    pub fn new(visitor: &'a Visitor, order_id: &'a str) -> Self {
        Self { visitor, order_id, refused: None }
    }

    /// An action that needs input. `kind` is the value of the route's selector; each field has its initial value.
    pub fn form(&self, route: &Route, kind: &str, title: &str, fields: &[(Field<'_>, &str)]) -> Html {
        let locale = &self.visitor.locale;
        let editor = match self.refused {
            None => fields.iter().fold(Editor::new(locale), |editor, (field, value)| editor.with(field, *value)),
            Some((form, _)) if form.get(route.selector) != kind => return html! {},
            Some((form, reject)) => {
                let editor = Editor::submitted(locale, form);
                editor.refuse(reject.clone());
                editor
            }
        };
        let form = html! {
            form method=(route.method) action=(route.address(self.order_id)) {
                @if !kind.is_empty() { (hidden(&[(route.selector, kind)])) }
                @for (field, _) in fields { (editor.field(field)) }
                div { button { (say::REVIEW) } }
            }
        };
        action(title, self.refused.is_some(), form)
    }

    /// An action that can't be taken now, with the reason.
    pub fn unavailable(&self, title: &str, reason: &str) -> Html {
        html! { @if self.refused.is_none() { (action(title, false, html! { p { (reason) "." } })) } }
    }

    /// Asks for confirmation. `unanswered`: the confirmation was sent before, and the same request id finds out what came of it.
    pub fn confirm(&self, route: &Route, preview: &Preview, fields: &[(String, String)], unanswered: bool) -> Response {
        let title = if preview.button.is_empty() { say::NOT_DONE.to_owned() } else { format!("{}?", preview.button) };
        let form = preview.form(&route.address(self.order_id), fields, true);
        self.page(
            title,
            html! { @if unanswered { (no_answer(say::SEND_AGAIN).strip()) } div.card { div.body { (form) } } },
        )
    }

    /// Shows a refused form again with its entries. If `forms` does not render it, the order's page shows the refusal.
    pub fn refuse(&self, form: &Form, reject: Reject, forms: impl FnOnce(&Forms<'_>) -> Html) -> Response {
        let again = forms(&Forms { visitor: self.visitor, order_id: self.order_id, refused: Some((form, &reject)) });
        if kit::web::is_blank(&again) {
            return self.finish(Err(reject));
        }
        let content = html! { (Flash::refused(say::NOT_DONE, &reject).strip()) (card(say::ACTIONS, again)) };
        self.page(say::title(self.order_id), content)
    }

    /// Redirects to the order's page, which shows the outcome.
    pub fn finish(&self, outcome: Result<Flash, Reject>) -> Response {
        self.visitor.finish(&order_address(self.order_id), outcome)
    }

    fn page(&self, title: String, content: Html) -> Response {
        let back = html! { a href=(order_address(self.order_id)) { (say::back(self.order_id)) } };
        self.visitor.page(Head::new(title).line(back), html! { div.stack.narrow { (content) } })
    }
}

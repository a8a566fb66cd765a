//! Small parts of pages: cards, badges, notices, facts, history, changes, and forms without fields.
//!
//! Layout needs no function: `div.split`, `div.stack`, `div.body` and `ul.rows` are in `office.css`. Must not know: any capability.

use maud::{Markup, Render, html};
use stockmesh_service::request::new_request_id;

use super::{Icon, texts};

/// Meaning of a colour. A word always says the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Grey: a draft, or ended.
    Neutral,
    /// Blue: under way.
    Info,
    /// Green: success.
    Fine,
    /// Yellow: partial success, or waiting for someone.
    Care,
    /// Red: refused or late.
    Stop,
}

impl Tone {
    fn style(self) -> (&'static str, Icon) {
        match self {
            Self::Neutral => ("", Icon::INFO),
            Self::Info => ("do", Icon::INFO),
            Self::Fine => ("fine", Icon::CHECK),
            Self::Care => ("care", Icon::WARNING),
            Self::Stop => ("stop", Icon::ALERT),
        }
    }
}

/// A status in a word or two.
pub fn badge(tone: Tone, text: &str) -> Markup {
    html! { span.badge.(tone.style().0) { (text) } }
}

/// A message across the page. Screen readers announce it.
pub fn notice(tone: Tone, content: impl Render) -> Markup {
    let (class, icon) = tone.style();
    html! { div.notice.(class) role=(if tone == Tone::Stop { "alert" } else { "status" }) { (icon) div { (content) } } }
}

/// A titled card. Tables and `ul.rows` reach its edges; other content belongs in a `div.body`.
pub fn card(title: &str, content: Markup) -> Markup {
    html! { section.card { header { h2 { (title) } } (content) } }
}

/// An entry of `ul.rows`: a name, a note below it, and a figure, badge or button at its end.
pub fn row(name: impl Render, note: impl Render, end: impl Render) -> Markup {
    html! { li { div.what { (name) " " small { (note) } } " " (end) } }
}

/// Labels with their values, for a card. Empty values are left out.
pub fn facts(facts: &[(&str, &dyn Render)]) -> Markup {
    let shown = facts.iter().map(|(label, value)| (label, value.render())).filter(|(_, value)| !value.0.is_empty());
    html! { div.body { dl.facts { @for (label, value) in shown { div { dt { (label) } dd { (value) } } } } } }
}

/// Large figures side by side, for a card: each with a label, its value, and its period or basis.
pub fn figures(figures: &[[String; 3]]) -> Markup {
    html! {
        ul.figures {
            @for [label, value, note] in figures {
                li { div { span { (label) } " " span.figure { (value) } " " small { (note) } } }
            }
        }
    }
}

/// Events for a card, each with a note on person and time.
pub fn history(events: impl IntoIterator<Item = (Markup, Markup)>) -> Markup {
    html! { div.body { ol.history { @for (event, note) in events { li { (event) " " small { (note) } } } } } }
}

/// A change that awaits a decision.
pub struct Change<'a> {
    /// Kind and size of the change.
    pub title: &'a str,
    /// The requester, and the time of the request.
    pub by: Markup,
    /// A table whose cells show old values in `del` and new ones in `ins`.
    pub differences: Markup,
    /// The requester's words; may be empty.
    pub reason: &'a str,
    /// Buttons that decide, or the reason that there are none.
    pub actions: Markup,
}

impl Render for Change<'_> {
    fn render(&self) -> Markup {
        let Self { title, by, differences, reason, actions } = self;
        html! {
            section.card.change {
                header { (Icon::CLOCK) h2 { (title) } small.last { (by) } }
                (differences)
                footer { small { @if !reason.is_empty() { (texts::quoted(reason)) } } (actions) }
            }
        }
    }
}

/// Hidden fields of a form.
pub fn hidden(fields: &[(&str, &str)]) -> Markup {
    html! { @for (name, value) in fields { input type="hidden" name=(name) value=(value); } }
}

/// A POST form of hidden fields around buttons. It gets a new request id, unless `fields` has a `request`.
pub fn post_form(action: &str, fields: &[(&str, &str)], content: Markup) -> Markup {
    html! {
        form method="post" action=(action) {
            @if fields.iter().all(|(name, _)| *name != "request") { (hidden(&[("request", &new_request_id())])) }
            (hidden(fields))
            (content)
        }
    }
}

/// One of a card's actions, which opens to its form. Only one is open at a time.
pub fn action(title: &str, is_open: bool, form: Markup) -> Markup {
    html! { details.action name="action" open[is_open] { summary { (title) (Icon::DOWN) } (form) } }
}

//! Small parts of pages: cards, badges, notices, facts, menus, history, changes, and forms without fields.
//!
//! Layout needs no function: `div.split`, `div.stack`, `div.body` and `ul.rows` are in `office.css`. Must not know: any capability.

use maud::{Html, ToHtml, html};
use stockmesh_service::request::new_request_id;

use super::request::Visitor;
use super::{Icon, texts};

/// Meaning of a colour. A word always says the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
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
pub fn badge(tone: Tone, text: &str) -> Html {
    html! { span.badge.(tone.style().0) { (text) } }
}

/// A message across the page. Screen readers announce it.
pub fn notice(tone: Tone, content: impl ToHtml) -> Html {
    let (class, icon) = tone.style();
    html! { div.notice.(class) role=(if tone == Tone::Stop { "alert" } else { "status" }) { (icon) div { (content) } } }
}

/// Whether markup shows nothing. `Html` lends no view of its text, so this copies it: ask only of small parts.
#[must_use]
pub fn is_blank(markup: &Html) -> bool {
    markup.clone().into_string().is_empty()
}

/// A titled card. Tables and `ul.rows` reach its edges; other content belongs in a `div.body`.
pub fn card(title: &str, content: Html) -> Html {
    card_with(title, html! {}, content)
}

/// A card with more in its header, such as a note, a badge or [`more`].
pub fn card_with(title: &str, header: Html, content: Html) -> Html {
    html! { section.card { header { h2 { (title) } (header) } (content) } }
}

/// The link at the end of a card's header.
pub fn more(href: &str, text: &str) -> Html {
    html! { " " a.more.last href=(href) { (text) } }
}

/// An entry of `ul.rows`: a name, a note below it, and a figure, badge or button at its end.
pub fn row(name: impl ToHtml, note: impl ToHtml, end: impl ToHtml) -> Html {
    html! { li { div.what { (name) " " small { (note) } } " " (end) } }
}

/// Like [`row`], and a link as a whole. In `ul.rows.bars`, `end` closes with a [`meter`](super::meter).
pub fn link_row(href: &str, name: impl ToHtml, note: impl ToHtml, end: impl ToHtml) -> Html {
    html! { li { a.plain href=(href) { span.what { (name) " " small { (note) } } " " (end) } } }
}

/// Labels with their values, for a card. Empty values are left out.
pub fn facts(facts: &[(&str, &dyn ToHtml)]) -> Html {
    let shown = facts.iter().map(|(label, value)| (label, value.to_html())).filter(|(_, value)| !is_blank(value));
    html! { div.body { dl.facts { @for (label, value) in shown { div { dt { (label) } dd { (value) } } } } } }
}

/// Amounts that add up, for a card: the last is the total.
pub fn amounts(lines: &[(&str, String)]) -> Html {
    html! {
        div.body { dl.facts {
            @for (at, (label, amount)) in lines.iter().enumerate() {
                div class=[(at + 1 == lines.len()).then_some("total grand")] { dt { (label) } dd { (amount) } }
            }
        } }
    }
}

/// A button that opens a menu of links, each with its address and text. Without links there is no button.
pub fn menu(label: &str, links: &[(String, &str)]) -> Html {
    html! {
        @if !links.is_empty() {
            details.menu { summary.button { (label) (Icon::DOWN) } div { @for (href, text) in links { a href=(href) { (text) } } } }
        }
    }
}

/// The menu that sets the address's parameter `site` to one of `ids`, or to all of them.
pub fn site_menu(visitor: &Visitor, ids: &[String]) -> Html {
    let name = |id: &str| if id.is_empty() { texts::ALL_SITES.to_owned() } else { visitor.locale.site(id) };
    let ids: Vec<&str> = [""].into_iter().chain(ids.iter().map(String::as_str)).collect();
    let names: Vec<String> = ids.iter().copied().map(name).collect();
    let href = |id: &str| visitor.query.address_with(&visitor.path, &[("site", id)]);
    let links: Vec<(String, &str)> = ids.iter().zip(&names).map(|(id, name)| (href(id), name.as_str())).collect();
    menu(&name(visitor.query.get("site")), &links)
}

/// Tabs below a page's head, which lead to its sibling pages. `current` is a position among the links.
pub fn tabs(label: &str, links: &[(String, &str)], current: usize) -> Html {
    html! {
        nav.tabs aria-label=(label) {
            @for (at, (href, text)) in links.iter().enumerate() { a href=(href) aria-current=[(at == current).then_some("true")] { (text) } }
        }
    }
}

/// The steps of a task, for the header of a card. Those before `current` are done.
pub fn steps(names: &[&str], current: usize) -> Html {
    html! {
        ol.steps.last {
            @for (at, name) in names.iter().enumerate() {
                li aria-current=[(at == current).then_some("step")] {
                    @if at < current { span.mark.done { (Icon::CHECK) span.unseen { (texts::DONE) } } } @else { span.mark { (at + 1) } }
                    (name)
                }
            }
        }
    }
}

/// Events for a card, each with a note on person and time.
pub fn history(events: impl IntoIterator<Item = (Html, Html)>) -> Html {
    html! { div.body { ol.history { @for (event, note) in events { li { (event) " " small { (note) } } } } } }
}

/// A change that awaits a decision.
pub struct Change<'a> {
    /// Kind and size of the change.
    pub title: &'a str,
    /// The requester, and the time of the request.
    pub by: Html,
    /// A table whose cells show old values in `del` and new ones in `ins`.
    pub differences: Html,
    /// The requester's words; may be empty.
    pub reason: &'a str,
    /// Buttons that decide, or the reason that there are none.
    pub actions: Html,
}

impl ToHtml for Change<'_> {
    fn append_html_to(&self, output: &mut maud::Output) {
        let Self { title, by, differences, reason, actions } = self;
        output.push(html! {
            section.card.change {
                header { (Icon::CLOCK) h2 { (title) } small.last { (by) } }
                (differences)
                footer { small { @if !reason.is_empty() { (texts::quoted(reason)) } } (actions) }
            }
        });
    }
}

/// Hidden fields of a form.
pub fn hidden(fields: &[(&str, &str)]) -> Html {
    html! { @for (name, value) in fields { input type="hidden" name=(name) value=(value); } }
}

/// A POST form of hidden fields around buttons. It gets a new request id, unless `fields` has a `request`.
pub fn post_form(action: &str, fields: &[(&str, &str)], content: Html) -> Html {
    html! {
        form method="post" action=(action) {
            @if fields.iter().all(|(name, _)| *name != "request") { (hidden(&[("request", &new_request_id())])) }
            (hidden(fields))
            (content)
        }
    }
}

/// One of a card's actions, which opens to its form. Only one is open at a time.
pub fn action(title: &str, is_open: bool, form: Html) -> Html {
    html! { details.action name="action" open[is_open] { summary { (title) (Icon::DOWN) } (form) } }
}

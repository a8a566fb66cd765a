//! The frame of a page: a bar that shows whether the node's links are up, then the content, then buttons in reach of the thumb. The template library
//! maud escapes user-supplied text.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Html, html};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::Reject;

use super::statics::path;
use crate::floor::Floor;
use crate::floor::people::{Person, Purpose};
use crate::floor::texts::Texts;

/// Description of a page.
#[derive(Clone, Copy, Debug, Default)]
pub struct Head<'a> {
    /// Title in the browser.
    pub title: &'a str,
    /// This is the home page, which shows the site's name instead of a back link.
    pub home: bool,
    /// Number of the handheld's last step that the page reflects.
    pub taken: u64,
    /// A handheld may show the page from its cache while the node is unreachable.
    pub keep: bool,
}

/// Values that scripts read from a page.
struct Known<'a> {
    texts: &'static Texts,
    ticket: Option<String>,
    linked: bool,
    taken: u64,
    zone: &'a str,
    forget: bool,
}

fn document(title: &str, known: &Known<'_>, body: &Html) -> Html {
    let Known { texts, ticket, linked, taken, zone, forget } = known;
    html! {
        (DOCTYPE)
        html lang=(texts.tag) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="theme-color" content="#12202b";
                title { (title) " · Stockmesh" }
                link rel="stylesheet" href=(path("floor.css"));
                link rel="manifest" href=(path("manifest.json"));
                link rel="icon" href=(path("icon.svg"));
                script src=(path("taps.js")) {}
                script type="module" src=(path("floor.js")) {}
            }
            body.floor data-ticket=[ticket.as_deref()] data-linked=(if *linked { "yes" } else { "no" }) data-taken=(taken)
                data-made=(now_ms()) data-zone=(zone) data-forget=[forget.then_some("yes")] { (body) }
        }
    }
}

fn answer(markup: Html) -> Response {
    let text = markup.into_string();
    ([("content-type", "text/html; charset=utf-8")], text).into_response()
}

/// A page for somebody who signed in.
#[must_use]
pub fn page(floor: &Floor, person: &Person, head: Head<'_>, main: &Html, foot: &Html) -> Response {
    let Head { title, home, taken, keep } = head;
    let (t, linked) = (person.texts, floor.is_linked(&person.node));
    let known = Known {
        texts: t,
        ticket: Some(floor.tickets.issue(Purpose::Steps, person)),
        linked,
        taken,
        zone: floor.clock(&person.node).zone.as_str(),
        forget: false,
    };
    let body = html! {
        header.bar {
            @if home { strong { (floor.api.sites().name(person.node.as_str())) } } @else { a href="/" { "‹ " (t.home) } }
            p.link.fine #link { (if linked { t.is_linked } else { t.alone }) }
        }
        main { p.said #said role="status" hidden {} p #old hidden {} (main) }
        footer.reach { (foot) }
    };
    let page = answer(document(title, &known, &body));
    if keep { ([("x-keep", "yes")], page).into_response() } else { page }
}

/// A page for somebody who is not signed in.
#[must_use]
pub fn bare(
    texts: &'static Texts,
    title: &str,
    said: Option<&str>,
    (main, foot): (&Html, &Html),
    forget: bool,
) -> Response {
    let body = html! {
        header.bar { strong { "Stockmesh" } }
        main { @if let Some(said) = said { p.said.stop role="alert" { (said) } } (main) }
        footer.reach { (foot) }
    };
    answer(document(title, &Known { texts, ticket: None, linked: true, taken: 0, zone: "", forget }, &body))
}

/// The largest text on a page, sized to fit a phone.
#[must_use]
pub fn huge(text: &str) -> Html {
    let letters = text.chars().count();
    html! { span.huge.long[letters > 6].longer[letters > 10] { (text) } }
}

/// A refusal as a page.
#[must_use]
pub fn refused(floor: &Floor, person: &Person, reject: &Reject) -> Response {
    let t = person.texts;
    let main = html! { div.said.stop role="alert" { h1 { (t.refusal(reject)) } } };
    let foot = html! { a.button.main href="/" { (t.home) } };
    let head = Head { title: t.refused, ..Head::default() };
    (StatusCode::CONFLICT, page(floor, person, head, &main, &foot)).into_response()
}

/// Has the device remember a choice for a year, and goes on to a page.
#[must_use]
pub fn remember(floor: &Floor, (name, value): (&str, &str), then: &str) -> Response {
    let secure = if floor.settings.cert.is_some() { "; Secure" } else { "" };
    let value = stockmesh_service::web::forms::encoded(value);
    let cookie = format!("{name}={value}; Path=/; HttpOnly; SameSite=Strict; Max-Age=31536000{secure}");
    ([("set-cookie", cookie)], redirect(then)).into_response()
}

/// Sends a browser elsewhere.
#[must_use]
pub fn redirect(path: &str) -> Response {
    (StatusCode::SEE_OTHER, [("location", path.to_owned())]).into_response()
}

/// Hidden fields that make a form a step, so that a repeat takes effect once.
#[must_use]
pub fn step(what: &str, then: &str) -> Html {
    html! {
        input type="hidden" name="do" value=(what);
        input type="hidden" name="request" value=(new_request_id());
        input type="hidden" name="then" value=(then);
    }
}

/// JSON for embedding in a page, escaped so that it can't close the enclosing element.
#[must_use]
pub fn json(value: &impl serde::Serialize) -> Html {
    Html::from_already_escaped(serde_json::to_string(value).unwrap_or_default().replace('<', "\\u003c"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_people_stays_text() {
        let text = json(&["</script><script>alert(1)</script>"]).into_string();
        assert!(!text.contains('<'));
        assert_eq!(serde_json::from_str::<Vec<String>>(&text).unwrap(), ["</script><script>alert(1)</script>"]);
    }
}

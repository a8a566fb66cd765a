//! People at handhelds: they sign in by badge and PIN, and get a ticket that the node signed.
//!
//! A ticket carries the person's name and roles. Sessions therefore outlive a restart, and a step (an action on a handheld) still proves its author
//! when it is sent days later. Each session has two tickets. One opens pages, and is in a cookie that scripts can't read. The other accompanies
//! steps, and opens no pages. A session ends when its badge is revoked or changed. The session's steps are still accepted, because their goods have
//! already moved.
//!
//! Must not know: how badges are stored and checked; [`crate::copies::badges`] does that.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{AppendHeaders, IntoResponse, Response};
use maud::{Html, html};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::web::forms::{cookie, decoded, encoded, pairs};
use stockmesh_service::{Caller, secret_file};
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject, Role, RoleGrant};

use super::Floor;
use super::frame::page::{bare, redirect};
use super::steps::Form;
use super::texts::{Texts, preferred};

/// First word of a proof of approval.
const AGREEMENT: &str = "prices";
/// How long a person stays signed in: a shift.
const SHIFT_MS: i64 = 12 * 3_600_000;
/// How long after a shift its steps are still accepted.
const LATE_MS: i64 = 30 * 86_400_000;
/// Tolerated error of a handheld's clock.
const CLOCKS_MS: i64 = 10 * 60_000;

/// Purpose of a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Opens pages.
    Pages,
    /// Proves who made a step.
    Steps,
}

impl Purpose {
    fn word(self) -> &'static str {
        match self {
            Self::Pages => "pages",
            Self::Steps => "steps",
        }
    }
}

/// Somebody who signed in at a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// Name and roles.
    pub credentials: Arc<Credentials>,
    /// Site.
    pub node: NodeId,
    /// Time of sign-in, milliseconds since 1970-01-01T00:00:00Z.
    pub since_ms: i64,
    /// Their language.
    pub texts: &'static Texts,
    /// Mark (fingerprint) of the badge that they signed in with.
    pub badge: String,
}

/// A second person's approval of a sale below the list price.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agreement {
    /// Name.
    pub second: String,
    /// Till document.
    pub sale: String,
    /// Discount from the list price, minor units.
    pub cut_minor: i64,
}

impl Person {
    /// Name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.credentials.caller.principal().id
    }

    /// Roles at their site.
    #[must_use]
    pub fn roles(&self) -> Vec<Role> {
        let here = |grant: &&RoleGrant| grant.node.as_ref().is_none_or(|node| *node == self.node);
        self.credentials.roles.iter().filter(here).map(|grant| grant.role).collect()
    }
}

/// Signs tickets.
#[derive(Clone, Debug)]
pub struct Tickets(hmac::Key);

impl Tickets {
    /// Loads the key from a file, and creates the file if it is missing.
    ///
    /// # Errors
    /// A file that can't be read or written.
    pub fn open(path: &Path) -> anyhow::Result<Self> {
        let file = || path.display().to_string();
        let key = match std::fs::read(path) {
            Ok(key) if key.len() == 32 => key,
            Ok(_) => anyhow::bail!("{} is no key of tickets: remove it, and everybody signs in again", file()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                let mut key = vec![0; 32];
                SystemRandom::new()
                    .fill(&mut key)
                    .map_err(|_| anyhow::anyhow!("the system gives no random numbers"))?;
                secret_file::write_new(path, &key).with_context(file)?;
                key
            }
            Err(error) => return Err(error).with_context(file),
        };
        Ok(Self(hmac::Key::new(hmac::HMAC_SHA256, &key)))
    }

    /// A ticket of a person.
    #[must_use]
    pub fn issue(&self, purpose: Purpose, person: &Person) -> String {
        let roles: Vec<_> = person.credentials.roles.iter().map(ToString::to_string).collect();
        let (roles, since_ms) = (roles.join(","), person.since_ms.to_string());
        let (node, tag) = (person.node.as_str(), person.texts.tag);
        self.signed(&[purpose.word(), person.name(), &roles, node, &since_ms, tag, &person.badge])
    }

    /// The cookie of the ticket for pages. Browsers share cookies between the ports of a host, so each key has a name of its own.
    #[must_use]
    pub fn cookie_name(&self) -> String {
        format!("floor_session_{:.8}", self.signature("cookie"))
    }

    fn signature(&self, text: &str) -> String {
        hex::encode(hmac::sign(&self.0, text.as_bytes()))
    }

    fn signed(&self, parts: &[&str]) -> String {
        let text = parts.iter().map(|part| encoded(part)).collect::<Vec<_>>().join("|");
        format!("{text}|{}", self.signature(&text))
    }

    /// Verifies this node's signature on a ticket, and returns the ticket's parts.
    fn verified(&self, ticket: &str) -> Option<Vec<String>> {
        let (text, signature) = ticket.rsplit_once('|')?;
        hmac::verify(&self.0, text.as_bytes(), &hex::decode(signature).ok()?).ok()?;
        Some(text.split('|').map(decoded).collect())
    }

    /// Issues a proof of approval.
    #[must_use]
    pub fn agree(&self, agreement: &Agreement) -> String {
        let Agreement { second, sale, cut_minor } = agreement;
        self.signed(&[AGREEMENT, second, sale, &cut_minor.to_string()])
    }

    /// The approval that a proof states; `None`: the proof is invalid.
    #[must_use]
    pub fn agreement(&self, proof: &str) -> Option<Agreement> {
        match self.verified(proof)?.as_slice() {
            [word, second, sale, cut_minor] if word == AGREEMENT => {
                Some(Agreement { second: second.clone(), sale: sale.clone(), cut_minor: cut_minor.parse().ok()? })
            }
            _ => None,
        }
    }

    /// The holder of a ticket; `None`: the ticket is invalid, or has another purpose.
    #[must_use]
    pub fn read(&self, purpose: Purpose, ticket: &str) -> Option<Person> {
        let parts = self.verified(ticket)?;
        let [word, name, roles, node, since_ms, tag, badge @ ..] = parts.as_slice() else { return None };
        if word != purpose.word() {
            return None;
        }
        let principal = Principal { kind: PrincipalKind::User, id: name.clone() };
        let roles = roles.split(',').filter_map(RoleGrant::parse).collect();
        let credentials = Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles };
        let (node, since_ms) = (NodeId::new(node).ok()?, since_ms.parse().ok()?);
        Some(Person {
            credentials: Arc::new(credentials),
            node,
            since_ms,
            texts: Texts::of(tag),
            badge: badge.concat(),
        })
    }
}

/// The person who is signed in at a browser.
pub fn signed_in(floor: &Floor, headers: &HeaderMap) -> Option<Person> {
    let person = floor.tickets.read(Purpose::Pages, &cookie(headers, &floor.tickets.cookie_name())?)?;
    let lasts = (person.since_ms - CLOCKS_MS..person.since_ms + SHIFT_MS).contains(&now_ms());
    (lasts && !floor.api.nodes().get(&person.node)?.badges.is_gone(&person.badge)).then_some(person)
}

/// The author of a step, from the step's ticket, and the time of the step. `sender` is the person signed in at the sending device.
pub fn made_by(floor: &Floor, ticket: &str, made_ms: i64, sender: &Person) -> Option<(Person, i64)> {
    let person = floor.tickets.read(Purpose::Steps, ticket)?;
    let now = now_ms();
    if now >= person.since_ms + SHIFT_MS + LATE_MS || !floor.api.nodes().contains_key(&person.node) {
        return None;
    }
    // Whatever a handheld's clock says, nobody did it before they signed in.
    let made_ms = made_ms.min(now).max(person.since_ms);
    if made_ms < person.since_ms + SHIFT_MS + CLOCKS_MS {
        return Some((person, made_ms));
    }
    // Without Wi-Fi a shift can't be begun anew. It is now, by the same person.
    let is_theirs = (sender.name(), &sender.node) == (person.name(), &person.node);
    is_theirs.then(|| (sender.clone(), made_ms))
}

impl FromRequestParts<Arc<Floor>> for Person {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, floor: &Arc<Floor>) -> Result<Self, Response> {
        signed_in(floor, &parts.headers).ok_or_else(|| {
            let then = parts.uri.path_and_query().map_or("/", |path| path.as_str());
            redirect(&format!("/sign-in?then={}", encoded(then)))
        })
    }
}

/// A safe redirect target: a path on this site, never another host. Browsers strip tabs and line breaks from a URL.
pub(super) fn path(then: &str) -> &str {
    let is_other = then.starts_with("//") || then.contains(|letter: char| letter == '\\' || letter.is_control());
    if then.starts_with('/') && !is_other { then } else { "/" }
}

fn door(
    floor: &Floor,
    t: &'static Texts,
    then: &str,
    (badge, wrong): (&str, Option<&Reject>),
    leaves: bool,
) -> Response {
    let nodes: Vec<&NodeId> = floor.api.nodes().keys().collect();
    let shown = html! {
        section.plate {
            h1 { (t.scan_badge) }
            form #sign-in method="post" action="/sign-in" {
                input type="hidden" name="then" value=(path(then));
                @if let [node] = nodes.as_slice() {
                    input type="hidden" name="node" value=(node.as_str());
                } @else {
                    label for="node" { (t.site) }
                    select id="node" name="node" { @for node in &nodes { option value=(node.as_str()) { (floor.api.sites().name(node.as_str())) } } }
                }
                label for="badge" { (t.badge) }
                input id="badge" name="badge" value=(badge) autocomplete="off" autocapitalize="none" required autofocus[badge.is_empty()];
                label for="pin" { (t.pin) }
                input id="pin" name="pin" type="password" inputmode="numeric" autocomplete="off" required autofocus[!badge.is_empty()];
            }
        }
    };
    let foot = html! { button.main form="sign-in" { (t.sign_in) } };
    let said = wrong.map(|reject| t.refusal(reject));
    bare(t, t.sign_in, said.as_deref(), (&shown, &foot), leaves)
}

/// The page on which people sign in.
pub async fn ask(State(floor): State<Arc<Floor>>, headers: HeaderMap, uri: Uri) -> Response {
    let query =
        |name: &str| pairs(uri.query().unwrap_or_default()).find(|(known, _)| known == name).map(|(_, value)| value);
    door(&floor, spoken(&headers), &query("then").unwrap_or_default(), ("", None), query("left").is_some())
}

/// Signs a person in.
pub async fn enter(State(floor): State<Arc<Floor>>, headers: HeaderMap, form: Form) -> Response {
    let (t, then, badge) = (spoken(&headers), form.get("then"), form.get("badge"));
    let hosted = NodeId::new(form.get("node")).ok().and_then(|node| Some((floor.api.nodes().get(&node)?, node)));
    let Some((hosted, node)) = hosted else { return door(&floor, t, then, (badge, None), false) };
    let mut session = hosted.badges.begin_session(badge, form.get("pin")).await;
    if let Some(desk) = &floor.desk
        && session.as_ref().is_err_and(|reject| reject.reason == Reason::UnknownBadge)
    {
        hosted.badges.catch_up(&node, desk).await;
        session = hosted.badges.begin_session(badge, form.get("pin")).await;
    }
    match session {
        Ok((credentials, badge)) => {
            let own = hosted.badges.language(&credentials.caller.principal().id).await;
            let texts = own.map_or(t, |tag| Texts::of(&tag));
            let person = Person { credentials: Arc::new(credentials), node, since_ms: now_ms(), texts, badge };
            tracing::info!(person = person.name(), node = %person.node, "signed in at the floor");
            let ticket = floor.tickets.issue(Purpose::Pages, &person);
            (AppendHeaders([kept(&floor, &ticket, SHIFT_MS / 1_000)]), redirect(path(then))).into_response()
        }
        Err(wrong) => {
            let mut answer = door(&floor, t, then, (badge, Some(&wrong)), false);
            *answer.status_mut() = StatusCode::FORBIDDEN;
            answer
        }
    }
}

/// The browser's language, used when nobody is signed in.
fn spoken(headers: &HeaderMap) -> &'static Texts {
    preferred(headers.get("accept-language").and_then(|value| value.to_str().ok()).unwrap_or_default())
}

/// Changes a person's language. This site stores the choice with their badge.
pub async fn speak(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let texts = Texts::of(form.get("tag"));
    if let Ok(hosted) = floor.hosted(&person.node) {
        hosted.badges.speak(person.name(), texts.tag).await;
    }
    let ticket = floor.tickets.issue(Purpose::Pages, &Person { texts, ..person.clone() });
    let left_ms = (person.since_ms + SHIFT_MS - now_ms()).max(0);
    (AppendHeaders([kept(&floor, &ticket, left_ms / 1_000)]), redirect("/more")).into_response()
}

/// Authenticates a second person at the same handheld, by badge and PIN. Without a badge, returns the signed-in person.
///
/// # Errors
/// As [`crate::copies::badges::Badges::sign_in`].
pub async fn second(floor: &Floor, person: &Person, form: &Form) -> Result<Person, Reject> {
    let (badge, pin) = (form.get("badge"), form.get("pin"));
    if badge.is_empty() {
        return Ok(person.clone());
    }
    let credentials = Arc::new(floor.hosted(&person.node)?.badges.sign_in(badge, pin).await?);
    Ok(Person { credentials, ..person.clone() })
}

/// Fields for badge and PIN of a second person.
#[must_use]
pub fn second_fields(t: &Texts) -> Html {
    html! {
        label for="badge" { (t.second_badge) }
        input id="badge" name="badge" autocomplete="off" autocapitalize="none" data-takes="codes" required;
        label for="pin" { (t.pin) }
        input id="pin" name="pin" type="password" inputmode="numeric" autocomplete="off" required;
    }
}

/// Signs a person out.
pub async fn leave(State(floor): State<Arc<Floor>>, _: Form) -> Response {
    (AppendHeaders([kept(&floor, "", 0)]), redirect("/sign-in?left=yes")).into_response()
}

fn kept(floor: &Floor, ticket: &str, seconds: i64) -> (&'static str, String) {
    let secure = if floor.settings.cert.is_some() { "; Secure" } else { "" };
    let name = floor.tickets.cookie_name();
    ("set-cookie", format!("{name}={ticket}; Path=/; HttpOnly; SameSite=Strict; Max-Age={seconds}{secure}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn person() -> Person {
        let principal = Principal { kind: PrincipalKind::User, id: "dana".into() };
        let roles = ["associate@store-1", "planner"].into_iter().filter_map(RoleGrant::parse).collect();
        let caller = Arc::new(Caller { principals: vec![principal] });
        let credentials = Arc::new(Credentials { caller, roles });
        Person {
            credentials,
            node: NodeId::new("store-1").unwrap(),
            since_ms: 7,
            texts: Texts::of("de"),
            badge: "0a1b".into(),
        }
    }

    #[test]
    fn a_ticket_is_of_its_node_its_purpose_and_nobody_else() {
        let dir = tempfile::tempdir().unwrap();
        let tickets = Tickets::open(&dir.path().join("key")).unwrap();
        let ticket = tickets.issue(Purpose::Steps, &person());
        assert_eq!(tickets.read(Purpose::Steps, &ticket), Some(person()));
        assert_eq!(tickets.read(Purpose::Pages, &ticket), None);
        let agreement = Agreement { second: "mona".into(), sale: "till-1.7".into(), cut_minor: 6_000 };
        assert_eq!(tickets.agreement(&tickets.agree(&agreement)), Some(agreement));
        assert_eq!((tickets.agreement(&ticket), tickets.read(Purpose::Steps, "prices")), (None, None));
        let restarted = Tickets::open(&dir.path().join("key")).unwrap();
        assert_eq!(restarted.read(Purpose::Steps, &ticket), Some(person()));
        let other = Tickets::open(&dir.path().join("other")).unwrap();
        assert_eq!(other.read(Purpose::Steps, &ticket), None);
        assert_eq!([&restarted, &other].map(|one| one.cookie_name() == tickets.cookie_name()), [true, false]);
        for wrong in
            ["", "|", &ticket.replace("dana", "ben"), &ticket[..ticket.len() - 1], &format!("{ticket}00"), "é|é"]
        {
            assert_eq!(tickets.read(Purpose::Steps, wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_person_stays_at_this_site() {
        for (then, gone_to) in [
            ("/pick?order=1", "/pick?order=1"),
            ("", "/"),
            ("https://elsewhere.example/", "/"),
            ("//elsewhere.example/", "/"),
            ("/\t/elsewhere.example/", "/"),
            ("/\\elsewhere.example", "/"),
        ] {
            assert_eq!(path(then), gone_to, "{then}");
        }
    }
}

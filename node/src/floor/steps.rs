//! Steps: people's actions on the floor, sent as forms. Each step becomes one request to the node's own methods, on behalf of its author.
//!
//! ```text
//!   form of a page ───────────────────┐                        ┌─> done
//!   handheld: numbered, maybe late ───┴─> one request ─> node ─┼─> refused while the user waits: shown at once
//!                                                              └─> refused later: kept until a person has resolved it
//! ```
//!
//! The node stores a step's number in the same write as the step's effect ([`crate::engine::handhelds`]). If a step needs two changes, the first
//! change is idempotent.
//!
//! Must not know: pages.

use std::sync::Arc;

use axum::extract::{FromRequest, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use stockmesh_node_core::site::scan;
use stockmesh_proto::common::v1::UnitGroup;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::{is_ours, pairs};
use stockmesh_types::{BusinessDate, LogTime, Reason, Reject};

use super::frame::page::{redirect, refused};
use super::inside::Inside;
use super::pace::Units;
use super::people::{Person, made_by, path, signed_in};
use super::receiving::{self, findings};
use super::texts::{LANGUAGES, Texts};
use super::{Floor, counts, drawer, held, packing, picking, pickups, returns, stock, till, warehouse};
use crate::engine::handhelds::{RefusedStep, Step, taken};
use crate::engine::opened_ms;
use crate::writer::RefusedChange;

/// Largest form, in bytes. It fits a delivery of many thousand units with serial numbers. A longer form would block its handheld permanently.
const MAX_FORM: usize = 4 * 1024 * 1024;
/// Most bytes stored of a refused step. The step's subject comes first.
const MAX_TOLD: usize = 32 * 1024;
/// Most characters of an order id used as the prefix of a document number. More would leave no room for the digits.
const OF_DOCUMENT: usize = 53;

/// Fields of a form that a page of this site sent, in their order.
#[derive(Clone, Debug, Default)]
pub struct Form(Vec<(String, String)>);

impl Form {
    /// A field; empty when it was not sent.
    #[must_use]
    pub fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value.trim())
    }

    /// A whole number.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`].
    pub fn number(&self, name: &str) -> Result<i64, Reject> {
        let text = self.get(name);
        text.parse().map_err(|_| Reject::new(Reason::InvalidValue, format!("{text:?} is no number")).field(name))
    }

    /// A whole number; `None`: the field is empty.
    pub(super) fn optional(&self, name: &str) -> Result<Option<i64>, Reject> {
        (!self.get(name).is_empty()).then(|| self.number(name)).transpose()
    }

    /// Every value of a repeated field.
    pub(super) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.trim())
    }

    /// Numbers by line: `line.7=2` means 2 for line 7. Empty fields are left out.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`].
    pub fn lines(&self, kind: &str) -> Result<Vec<(&str, i64)>, Reject> {
        let of = self.0.iter().filter_map(|(name, value)| Some((name.split_once('.')?, value.trim())));
        let of = of.filter(|((known, _), value)| *known == kind && !value.is_empty());
        of.map(|((_, line), value)| {
            let wrong = |_| Reject::new(Reason::InvalidValue, format!("{value:?} is no number")).field(kind);
            Ok((line, value.parse().map_err(wrong)?))
        })
        .collect()
    }

    /// The scanned units of a line, with lot and serial number; empty if the scans carry neither.
    ///
    /// # Errors
    /// [`Reason::InvalidScan`].
    pub fn units(&self, line: &str, today: BusinessDate) -> Result<Vec<UnitGroup>, Reject> {
        let name = format!("unit.{line}");
        let mut groups: Vec<UnitGroup> = Vec::new();
        for (_, text) in self.0.iter().filter(|(known, _)| *known == name) {
            let scan::Scanned { lot, expiry, serial, .. } = scan::read(text, today)?;
            if lot.is_empty() && serial.is_empty() {
                continue;
            }
            let expiry_date = expiry.map(|date| date.to_string()).unwrap_or_default();
            if !groups.iter().any(|group| group.lot == lot) {
                groups.push(UnitGroup { lot: lot.clone(), expiry_date, ..UnitGroup::default() });
            }
            if let Some(group) = groups.iter_mut().find(|group| group.lot == lot) {
                group.quantity += 1;
                group.serials.extend(Some(serial).filter(|serial| !serial.is_empty()));
            }
        }
        let serials: Vec<String> = self.all(&format!("serial.{line}")).map(str::to_owned).collect();
        if !serials.is_empty() {
            groups.push(UnitGroup { quantity: serials.len() as i64, serials, ..UnitGroup::default() });
        }
        Ok(groups)
    }

    /// The fields that identify a step, without the transport fields, truncated to the size limit.
    fn told(&self) -> String {
        let way = ["handheld", "number", "made", "now", "ticket", "waits", "request", "then"];
        // The units of picks add up: they are kept apart.
        let is_left_out = |name: &str, value: &str| {
            self.get("do") == "pick" && (["quantity", "batch"].contains(&name) || value.is_empty())
        };
        let told = self.0.iter().filter(|(name, value)| !way.contains(&name.as_str()) && !is_left_out(name, value));
        // A gift card's number is as good as money, and typed words may name a customer.
        let told = told.filter(|(name, _)| !name.starts_with("card.") && !["why", "note"].contains(&name.as_str()));
        let told = told.map(|(name, value)| format!("{name}={}", stockmesh_service::web::forms::encoded(value)));
        let mut bytes = 0;
        let fitting = told.take_while(|field| {
            bytes += field.len() + 1;
            bytes <= MAX_TOLD
        });
        fitting.collect::<Vec<_>>().join("&")
    }

    /// Reads what [`Self::told`] wrote.
    #[must_use]
    pub fn of(text: &str) -> Self {
        Self(pairs(text).collect())
    }
}

impl<S: Sync> FromRequest<S> for Form {
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        if !is_ours(request.headers()) {
            return Err((StatusCode::FORBIDDEN, "this form comes from another site").into_response());
        }
        let body = axum::body::to_bytes(request.into_body(), MAX_FORM).await;
        let body = body.map_err(|_| (StatusCode::BAD_REQUEST, "the form is too long, or broke off").into_response())?;
        Ok(Self::of(&String::from_utf8_lossy(&body)))
    }
}

/// A step under way.
pub struct Doing<'a> {
    /// The pages.
    pub floor: &'a Floor,
    /// The person who made it.
    pub person: &'a Person,
    /// Its fields.
    pub form: &'a Form,
    /// Id of its request.
    pub request_id: String,
    /// Digits for the step's document numbers. They are the same each time the step is sent.
    digits: String,
    /// Its number, when it comes from a handheld.
    pub(super) step: Option<Step>,
    /// When it was made, milliseconds since 1970-01-01T00:00:00Z.
    pub made_ms: i64,
    /// Business date of the site.
    pub today: BusinessDate,
}

/// Result of a step.
#[derive(Debug, Default)]
pub struct Done {
    /// A short message for the person.
    pub said: String,
    /// The next page, if it differs from the current page's default.
    pub go: Option<String>,
}

impl Done {
    pub(super) fn said(text: impl Into<String>) -> Result<Self, Reject> {
        Ok(Self { said: text.into(), ..Self::default() })
    }
}

impl Doing<'_> {
    /// The texts in the author's language.
    pub(super) fn t(&self) -> &'static Texts {
        self.person.texts
    }

    /// A channel to the node's methods, for the call whose effect consumes the step's number.
    pub(super) fn node(&self) -> Inside {
        self.floor.inside(self.person, self.step.clone())
    }

    /// A channel to the node's methods, for an idempotent call.
    pub(super) fn before(&self) -> Inside {
        self.floor.inside(self.person, None)
    }

    pub(super) fn worked(&self, units: Units) {
        self.floor.pace.note(&self.person.node, self.person.name(), self.made_ms, units);
    }

    /// Name of the site.
    pub(super) fn site(&self) -> String {
        self.person.node.to_string()
    }

    /// A readable document number: `of`, followed by the last of the step's digits.
    pub(super) fn document(&self, of: &str) -> String {
        document(of, &self.digits)
    }

    /// As `document`, for money that leaves a drawer. The number begins with the drawer's name.
    pub(super) fn of_drawer(&self, of: &str) -> String {
        match self.form.get("drawer") {
            "" => self.document(of),
            drawer => self.document(&format!("{drawer}.{of}")),
        }
    }

    async fn perform(&self) -> Result<Done, Reject> {
        match self.form.get("do") {
            "pick" => picking::steps::pick(self).await,
            "weigh" => picking::steps::weigh(self).await,
            "swap" => picking::steps::swap(self).await,
            "damaged" => picking::steps::damaged(self).await,
            "missing" => picking::steps::missing(self).await,
            "unpick" => picking::steps::unpick(self).await,
            "empty-bin" => picking::steps::empty_bin(self).await,
            "bin-not-empty" => picking::steps::bin_not_empty(self).await,
            "batch-start" => warehouse::steps::start(self).await,
            "batch-park" | "batch-back" | "batch-clear" => warehouse::steps::end(self).await,
            "equipment" => warehouse::steps::equip(self).await,
            "ship" => packing::steps::ship(self).await,
            "wave" => picking::steps::wave(self).await,
            "label" => packing::steps::label_again(self).await,
            "slip" => packing::steps::slip(self).await,
            "customs" => packing::steps::customs(self).await,
            "bag" => pickups::steps::bag_again(self).await,
            "set-aside" => pickups::steps::set_aside(self).await,
            "hand-over" => pickups::steps::hand_over(self).await,
            "receive" => receiving::steps::receive(self).await,
            "close" => receiving::steps::close(self).await,
            "put" => stock::steps::put(self).await,
            "bin-new" => stock::steps::new_bin(self).await,
            "count-new" => counts::steps::request(self).await,
            "count-start" => counts::steps::start(self).await,
            "count" => counts::steps::record(self).await,
            "count-finish" => counts::steps::finish(self).await,
            "count-review" => counts::steps::review(self).await,
            "breakage" => held::steps::breakage(self).await,
            "held-stock" => held::steps::stock(self).await,
            "held-receipt" => held::steps::receipt(self).await,
            "held-loss" => held::steps::loss(self).await,
            "held-return" => held::steps::inspect(self).await,
            "barcode" => findings::barcode(self).await,
            "unordered" => findings::delivery(self).await,
            "dismiss" => findings::dismiss(self).await,
            "put-right" => stock::steps::put_right(self).await,
            "sell" => till::steps::sell(self).await,
            "void" => till::steps::void(self).await,
            "release-basket" => till::steps::release(self).await,
            "release-card" => till::steps::release_card(self).await,
            "return" => returns::steps::take_back(self).await,
            "return-order" => returns::steps::of_order(self).await,
            "cash-open" | "cash-move" => drawer::steps::move_cash(self).await,
            "cash-count" => drawer::steps::count(self).await,
            other => Err(Reject::new(Reason::InvalidValue, format!("{other:?} is no step")).field("do")),
        }
    }
}

/// Digits derived from the handheld's name and the step number.
fn digits_of(step: &Step) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, format!("{}/{}", step.handheld, step.number).as_bytes());
    hex::encode(&digest.as_ref()[..8])
}

/// The time of a step by the node's clock, computed from the step's age by the handheld's clock. If the handheld's clock has gone back since, as
/// after an empty battery, the age is unknown and the step's own timestamp is used.
fn time_made(form: &Form, made_ms: i64, now_ms: i64) -> i64 {
    match form.number("now") {
        Ok(now) if now >= made_ms => now_ms.saturating_sub(now.saturating_sub(made_ms)),
        _ => made_ms,
    }
}

fn document(of: &str, digits: &str) -> String {
    let digits: String = digits.chars().filter(char::is_ascii_alphanumeric).collect();
    let of: String = of.chars().take(OF_DOCUMENT).collect();
    format!("{of}-{}", &digits[digits.len().saturating_sub(10)..])
}

/// Whether the node accepts no step now, but will accept this step unchanged later. All later steps of the handheld wait too. A silent printer
/// therefore does not qualify, nor does a list that people must shorten.
pub(super) fn is_later(reject: &Reject) -> bool {
    matches!(
        reject.reason,
        Reason::Overloaded
            | Reason::ShuttingDown
            | Reason::ReadOnly
            | Reason::Recovering
            | Reason::Fenced
            | Reason::TooManyHandhelds
            | Reason::TooManyRefusedSteps
    )
}

/// Takes a step, from a form or from a handheld.
pub async fn take(State(floor): State<Arc<Floor>>, headers: HeaderMap, mut form: Form) -> Response {
    if ["ship", "label"].contains(&form.get("do")) {
        form.0.push(("station".to_owned(), super::packing::station(&headers)));
    }
    if form.get("handheld").is_empty() {
        return of_form(&floor, &headers, &form).await;
    }
    let name = form.get("handheld");
    let sound =
        (1..=32).contains(&name.len()) && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
    let (Ok(number), Ok(made_ms), true) = (form.get("number").parse(), form.number("made"), sound) else {
        return told(StatusCode::BAD_REQUEST, &json!({ "ok": false, "said": "the handheld sends no number" }));
    };
    let happened = Some(LogTime(time_made(&form, made_ms, now_ms())));
    let step = Step { handheld: name.to_owned(), number, made_ms, happened };
    let t = signed_in(&floor, &headers).map_or(LANGUAGES[0], |person| person.texts);
    match of_handheld(&floor, &headers, &form, step).await {
        Ok(Sent::Now(Done { said, go })) => told(StatusCode::OK, &json!({ "ok": true, "said": said, "go": go })),
        Ok(Sent::Before { copied }) => {
            told(StatusCode::OK, &json!({ "ok": true, "said": t.said_before, "copied": copied }))
        }
        Err(reject) if is_later(&reject) || reject.reason == Reason::Unauthenticated => {
            told(StatusCode::SERVICE_UNAVAILABLE, &json!({ "later": true, "said": t.refusal(&reject) }))
        }
        Err(reject) => {
            let anyway = reject.reason == Reason::InsufficientRetained && form.get("do") == "sell";
            let answer = json!({ "ok": false, "said": t.refusal(&reject), "anyway": anyway });
            told(StatusCode::CONFLICT, &answer)
        }
    }
}

fn told(status: StatusCode, answer: &serde_json::Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], answer.to_string()).into_response()
}

/// Handles a form from a page without scripts, and answers with a page.
async fn of_form(floor: &Arc<Floor>, headers: &HeaderMap, form: &Form) -> Response {
    let Some(person) = signed_in(floor, headers) else { return redirect("/sign-in") };
    let request_id = Some(form.get("request")).filter(|id| !id.is_empty()).map_or_else(new_request_id, str::to_owned);
    let doing = async {
        let today = floor.today(&person.node).await?;
        let digits = request_id.clone();
        Doing { floor, person: &person, form, request_id, digits, step: None, made_ms: now_ms(), today }.perform().await
    };
    match doing.await {
        Ok(done) => redirect(done.go.as_deref().unwrap_or(path(form.get("then")))),
        Err(reject) => refused(floor, &person, &reject),
    }
}

/// Success of a handheld's step.
enum Sent {
    /// It took effect.
    Now(Done),
    /// The step's number was already used. `copied`: another handheld with the same name used it, so this handheld must choose a new name.
    Before { copied: bool },
}

async fn of_handheld(floor: &Arc<Floor>, headers: &HeaderMap, form: &Form, step: Step) -> Result<Sent, Reject> {
    let (waits, handheld) = (form.get("waits") == "yes", step.handheld.clone());
    // A ticket stands in pages and says who made a step. It takes somebody who is signed in now to send it.
    let Some(sender) = signed_in(floor, headers) else {
        return Err(Reject::new(Reason::Unauthenticated, "sign in, then what this handheld keeps is sent"));
    };
    let made_ms = time_made(form, step.made_ms, now_ms());
    let maker = made_by(floor, form.get("ticket"), made_ms, &sender);
    let is_known = maker.is_some();
    let (person, made_ms) = maker.unwrap_or((sender, made_ms));
    let node = floor.hosted(&person.node)?.node.clone();
    let known = node
        .read(move |view| Ok((taken(view.archive, &handheld), opened_ms(view.archive), view.state.date_of(view.now))));
    let (taken, opened_ms, today) = known.await?;
    if step.number <= taken.number {
        return Ok(Sent::Before { copied: taken.is_copied(&step) });
    }
    let performed = if !is_known {
        Err(Reject::new(Reason::NotAllowed, "the sign-in of this step is over: do it again"))
    } else if made_ms <= opened_ms {
        // Numbers of before are lost with the store, and its stock was counted since.
        let message = "the site's stock was lost and counted anew after this was done: look whether it is in";
        Err(Reject::new(Reason::RequestExpired, message))
    } else {
        // Its number tells a repeat, for longer than requests are remembered.
        let (request_id, digits) = (new_request_id(), digits_of(&step));
        Doing { floor, person: &person, form, request_id, digits, step: Some(step.clone()), made_ms, today }
            .perform()
            .await
    };
    match performed {
        Err(reject) if reject.reason == Reason::StepTaken => Ok(Sent::Before { copied: false }),
        Err(reject) if is_later(&reject) || waits => Err(reject),
        Err(reject) => {
            let refused = RefusedStep {
                handheld: step.handheld,
                number: step.number,
                person: person.name().to_owned(),
                made_time_ms: step.made_ms,
                form: form.told(),
                reason: reject.reason.number(),
                message: reject.message.clone(),
                units: if form.get("do") == "pick" { form.number("quantity").unwrap_or(0) } else { 0 },
                done_time_ms: made_ms,
            };
            match node.refused(RefusedChange::Keep(Box::new(refused))).await {
                // The handheld sent it again while it was under way, and that one took effect.
                Err(taken) if taken.reason == Reason::StepTaken => return Ok(Sent::Before { copied: false }),
                kept => kept?,
            }
            tracing::info!(person = person.name(), step = form.get("do"), error = %reject, "a step is refused, and waits for a person");
            Err(reject)
        }
        done => done.map(Sent::Now),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forms_are_read_by_line() {
        let form = Form::of(
            "do=ship&line.k1-5-0=2&line.k1-5-1=&bad.3=1&unit.3=%2801%2904006381333931%2821%29S1&number=7&ticket=x",
        );
        assert_eq!(form.lines("line").unwrap(), [("k1-5-0", 2)]);
        assert_eq!(form.lines("bad").unwrap(), [("3", 1)]);
        let units = form.units("3", BusinessDate::from_days(20_000)).unwrap();
        assert_eq!((units.len(), units[0].quantity, units[0].serials.as_slice()), (1, 1, &["S1".to_owned()][..]));
        assert!(form.units("4", BusinessDate::from_days(20_000)).unwrap().is_empty());
        let kept = Form::of(&form.told());
        assert_eq!((kept.get("ticket"), kept.get("do"), kept.lines("line").unwrap().len()), ("", "ship", 1));
        assert_eq!(Form::of("line.1=two").lines("line").unwrap_err().reason, Reason::InvalidValue);
    }

    #[test]
    fn a_step_holds_up_others_only_while_the_node_takes_none() {
        for (reason, later) in [
            (Reason::ShuttingDown, true),
            (Reason::Overloaded, true),
            (Reason::Recovering, true),
            (Reason::TooManyRefusedSteps, true),
            (Reason::PrinterSilent, false),
            (Reason::TooManyDocuments, false),
            (Reason::UnknownItem, false),
        ] {
            assert_eq!(is_later(&Reject::new(reason, "")), later, "{reason:?}");
        }
    }

    #[test]
    fn a_document_of_the_longest_order_has_an_id() {
        let request_id = new_request_id();
        for of in ["floor", &"o".repeat(64)] {
            let id = document(of, &request_id);
            assert!(stockmesh_types::OrderId::new(&id).is_ok() && id.starts_with(&of[..5]), "{id}");
            assert_ne!(id, document(of, &new_request_id()));
        }
    }

    #[test]
    fn documents_of_a_step_have_the_same_numbers_whenever_it_is_sent() {
        let step = |number| Step { handheld: "h1".into(), number, made_ms: 0, happened: None };
        assert_eq!(document("o-1", &digits_of(&step(1))), document("o-1", &digits_of(&step(1))));
        assert_ne!(document("o-1", &digits_of(&step(1))), document("o-1", &digits_of(&step(2))));
    }

    #[test]
    fn a_step_is_as_old_as_its_handheld_says_whatever_the_clock() {
        for (form, made) in [("now=500", 900), ("now=300", 400), ("", 400), ("now=-9223372036854775808", 400)] {
            assert_eq!(time_made(&Form::of(form), 400, 1_000), made, "{form}");
        }
    }
}

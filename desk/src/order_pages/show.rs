//! An order's page: its story, its money, and the available actions, each with a preview of its effect.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::Response;
use kit::store::Connection;
use kit::web::Tone;
use kit::web::flash::{FLASH, Flash};
use kit::web::locale::Locale;
use kit::web::page::{page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ServiceClient, is_down};
use kit::web::stale_cache::{Cached, StaleCache};
use maud::{Markup, html};
use stockmesh_desk_core::effects::Standing;
use stockmesh_desk_core::payments::Step;
use stockmesh_proto::address;
use stockmesh_proto::common::v1::{ChargeKind, HoldReason};
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationState};
use stockmesh_proto::desk::v1::{CustomerDetails, OrderMoney, OrderStory, Payment, StoryParcel, StoryUnits};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{ExceptionCode, Principal, Reason, Reject};

use super::actions::{Action, Preview, Subject};
use super::money::{money, unpaid};
use super::{GET, texts as say};
use crate::customer_portal::returns_of;
use crate::customers;
use crate::orders::{LiveOrder, known, texts as order_texts};
use crate::payments::{PAID_ONLY, Trail, awaits_first_payment, money_of, trail};
use crate::stories::Stories;

/// Everything that the page is made of.
struct Looked {
    story: OrderStory,
    /// Name of the customer; may be empty.
    name: String,
    recipient: Option<CustomerDetails>,
    /// Lines and account at the coordinator; `Err`: the coordinator can't answer now.
    known: Result<Cached<LiveOrder>, Reject>,
    goods: BTreeMap<u32, String>,
    /// The order's payments, which this desk stores.
    money: Option<OrderMoney>,
    /// The order is held for a payment that nobody has recorded yet.
    awaits_payment: bool,
    /// The goods that paid for the order, and the path that its refunds take.
    trail: Trail,
    /// Waivers that await a decision.
    waivers: Vec<Payment>,
    /// Exchanges of its goods.
    exchanges: Vec<stockmesh_proto::desk::v1::Exchange>,
    /// Expected returns; empty while the coordinator can't answer.
    announced: Vec<ReturnAuthorisation>,
}

impl Looked {
    async fn at(stories: &Stories, visitor: &Visitor, id: &str) -> Result<Self, Reject> {
        let client = ServiceClient::new(&stories.desk, visitor);
        let (story, fresh, returns) =
            tokio::join!(stories.story(id), known(&client, id), returns_of(&stories.desk, id));
        let story = story?;
        let mut announced = returns.unwrap_or_default();
        announced.retain(|one| one.state() == ReturnAuthorisationState::Open);
        let known = stories.desk.get::<StaleCache<LiveOrder>>().fresh_or_last(&story.order_id, fresh);
        let (desk, order, customer) = (Arc::clone(&stories.desk), story.order_id.clone(), story.customer_id.clone());
        let read = move |connection: &Connection| {
            Ok((
                customers::name(connection, &desk.keys, &customer)?,
                customers::recipient(connection, &desk.keys, &order, &customer)?,
                crate::exchanges::of_order(connection, &order)?,
                trail(connection, &order)?,
                awaits_first_payment(connection, &order)?,
            ))
        };
        let (name, recipient, exchanges, trail, awaits_payment) = stories.desk.readers.read(read).await?;
        let described = |line: &stockmesh_proto::desk::v1::StoryLine| {
            let name = if line.description.is_empty() { &line.item } else { &line.description };
            (line.line, name.clone())
        };
        let goods = story.lines.iter().map(described).collect();
        let money = money_of(&stories.desk, &story.order_id).await.ok();
        let awaits_payment = awaits_payment && money.as_ref().is_some_and(|money| money.by_terms);
        let money = if awaits_payment { money.map(unpaid) } else { money };
        let payments = money.iter().flat_map(|money| &money.payments);
        let waivers = payments.filter(|one| one.kind == "waived" && one.state == "waiting").cloned().collect();
        Ok(Self { story, name, recipient, known, goods, money, awaits_payment, trail, waivers, exchanges, announced })
    }

    /// The order as actions see it; `None` while the coordinator does not answer.
    fn subject<'a>(&'a self, locale: &'a Locale) -> Option<Subject<'a>> {
        let LiveOrder { standing, pending } = &*self.known.as_ref().ok()?.content;
        let mut problems = self.money.iter().flat_map(|money| &money.problems);
        let is_overpaid = problems.any(|problem| problem.code == ExceptionCode::Overpaid.code());
        let (waivers, trail) = (self.waivers.as_slice(), &self.trail);
        let paid_here = self.money.as_ref().filter(|money| !money.by_terms);
        let (goods, customer) = (&self.goods, self.name.as_str());
        Some(Subject { standing, pending, goods, customer, is_overpaid, paid_here, waivers, trail, locale })
    }

    /// Whether the data is fresh enough to allow changes.
    fn is_fresh(&self) -> bool {
        self.known.as_ref().is_ok_and(|shown| shown.as_of_ms.is_none())
    }
}

/// Shows an order.
pub async fn show(
    State(stories): State<Stories>,
    visitor: Visitor,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Response> {
    visitor.may(GET)?;
    let looked = Looked::at(&stories, &visitor, &id).await.map_err(|reject| refuse(visitor.wants, &reject))?;
    let said = stories.desk.flashes.strip(request.uri(), &visitor);
    let client = ServiceClient::new(&stories.desk, &visitor);
    let main = whole(&stories.locale, &looked, &client, &said);
    Ok(page(&visitor, &order_texts::title(&looked.story.order_id), "/orders", "", main))
}

/// Previews an action, and asks for confirmation.
pub async fn preview(
    State(stories): State<Stories>,
    visitor: Visitor,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Response> {
    let form = Form::of(request.uri());
    let looked = looked_for_action(&stories, &visitor, &id).await?;
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let subject = looked.subject(&stories.locale).ok_or_else(|| refused(still(&looked)))?;
    let action = match Action::read(&form, &subject) {
        Ok(action) => action,
        Err(reject) => {
            return Ok(told(
                &stories,
                &visitor,
                &id,
                &new_request_id(),
                Flash::refused(order_texts::NOT_DONE, &reject),
            ));
        }
    };
    if !action.is_allowed(&ServiceClient::new(&stories.desk, &visitor)) {
        return Err(refused(Reject::new(Reason::NotAllowed, say::NOT_YOURS)));
    }
    let main = last_word(&looked, &action, &subject, &new_request_id(), &html! {});
    Ok(page(&visitor, &order_texts::title(&looked.story.order_id), "/orders", "", main))
}

/// Does it.
pub async fn carry_out(
    State(stories): State<Stories>,
    visitor: Visitor,
    Path(id): Path<String>,
    form: Form,
) -> Result<Response, Response> {
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let looked = looked_for_action(&stories, &visitor, &id).await?;
    let subject = looked.subject(&stories.locale).ok_or_else(|| refused(still(&looked)))?;
    let request = form.request().map_err(refused)?;
    let action = Action::read(&form, &subject).map_err(refused)?;
    let client = ServiceClient::new(&stories.desk, &visitor);
    let answer = match action.carry_out(&client, &looked.story.order_id, &request, &subject).await {
        Ok(answer) => answer,
        Err(reject) if is_down(&reject) => {
            // It may have been done: the same form finds out, and does it at most once.
            let strip =
                Flash { tone: Tone::Care, ..Flash::done(order_texts::ASKED_AGAIN) }.with(say::SEND_AGAIN).strip();
            let main = last_word(&looked, &action, &subject, &request, &strip);
            return Ok(page(&visitor, &order_texts::title(&looked.story.order_id), "/orders", "", main));
        }
        Err(reject) => Flash::refused(order_texts::NOT_DONE, &reject),
    };
    Ok(told(&stories, &visitor, &id, &request, answer))
}

async fn looked_for_action(stories: &Stories, visitor: &Visitor, id: &str) -> Result<Looked, Response> {
    visitor.may(GET)?;
    Looked::at(stories, visitor, id).await.map_err(|reject| refuse(visitor.wants, &reject))
}

/// Why nothing can be changed now.
fn still(looked: &Looked) -> Reject {
    let reject = looked.known.as_ref().err().cloned();
    reject.unwrap_or_else(|| Reject::new(Reason::NoAnswer, say::NO_AMOUNTS))
}

/// Redirects to the order's page, which shows the answer.
fn told(stories: &Stories, visitor: &Visitor, id: &str, request: &str, answer: Flash) -> Response {
    stories.desk.flashes.keep(request, visitor, answer);
    redirect(&format!("/orders/{}?{FLASH}={request}", encoded(id)))
}

fn address_of(story: &OrderStory) -> String {
    format!("/orders/{}", encoded(&story.order_id))
}

/// Effects of an action, and the button that does it.
fn deed_form(
    story: &OrderStory,
    action: &Action,
    preview: &Preview,
    subject: &Subject<'_>,
    request: &str,
    main: bool,
) -> Markup {
    html! {
        form method="post" action=(address_of(story) + "/do") {
            input type="hidden" name="request" value=(request);
            @for (name, value) in action.fields(subject) { input type="hidden" name=(name) value=(value); }
            ul { @for effect in &preview.effects { li { (effect) } } }
            @if !preview.button.is_empty() { button.main[main] { (preview.button) } }
        }
    }
}

fn last_word(looked: &Looked, action: &Action, subject: &Subject<'_>, request: &str, strip: &Markup) -> Markup {
    let preview = action.preview(subject);
    let title = if preview.button.is_empty() { order_texts::NOT_DONE.to_owned() } else { preview.button.clone() + "?" };
    html! {
        h1 { (title) }
        (strip)
        div.acts.narrow { (deed_form(&looked.story, action, &preview, subject, request, true)) }
        p { a href=(address_of(&looked.story)) { (order_texts::BACK) } }
    }
}

/// Actions that need no further input. They are shown expanded, with their effect.
fn ready_deeds(subject: &Subject<'_>, client: &ServiceClient) -> Vec<(String, Action)> {
    let Standing { status, refunds } = subject.standing;
    let mut actions = Vec::new();
    for waits in subject.pending {
        let people = waits.people.as_ref();
        let by = people.and_then(|people| people.asked_by.as_ref());
        let amount = subject.money(waits.amount.as_ref().map_or(0, |amount| amount.minor));
        let title = format!("{}. {}", say::waits(&amount), say::asked_by(&principal_text(by)));
        let is_own = by.and_then(principal).is_some_and(|by| !client.is_second_to(&by));
        // The person who asked for it takes it back, and never approves it.
        if is_own {
            actions.push((title, Action::Reject(waits.refund_id.clone())));
        } else {
            actions.push((title, Action::Approve(waits.refund_id.clone())));
            actions.push((say::reject(&amount), Action::Reject(waits.refund_id.clone())));
        }
    }
    for waits in subject.waivers {
        let by = Principal::parse(&waits.asked_by).unwrap_or_else(Principal::insecure);
        let amount = subject.money(waits.amount_minor);
        // The customer may have paid meanwhile.
        if client.is_second_to(&by) && waits.amount_minor <= subject.unpaid_minor() {
            actions.push((say::wants_waived(&amount, &by.id), Action::ApproveWaiver(waits.payment_id.clone())));
        }
        actions.push((say::reject_waiver(&amount), Action::RejectWaiver(waits.payment_id.clone())));
    }
    for leg in subject.trail.legs.iter().filter(|leg| leg.is_by_hand()) {
        let title = say::back::waits(&subject.money(leg.command.amount_minor));
        actions.push((title, Action::Confirm(leg.command.number)));
    }
    if subject.is_overpaid {
        actions.push((say::PAID_TOO_MUCH.to_owned(), Action::PayBack));
    }
    if subject.paid_part(refunds.cancelled_refundable_minor, 0) > 0 {
        actions.push((say::FOR_CANCELLED.to_owned(), Action::RefundCancelled));
    }
    for line in &status.lines {
        let (units, minor) = subject.standing.due_for_returns(line.line);
        if minor > 0 {
            let title = say::for_returned(&subject.units(line.line, units));
            actions.push((title, Action::RefundReturned { line: line.line, units }));
        }
    }
    actions.extend(status.holds.iter().map(|hold| (say::release(hold.reason()), Action::Release(hold.reason()))));
    actions.retain(|(_, action)| action.is_allowed(client));
    actions
}

fn acts(looked: &Looked, subject: &Subject<'_>, client: &ServiceClient) -> Markup {
    let story = &looked.story;
    let standing = subject.standing;
    let ready = ready_deeds(subject, client);
    let open: Vec<_> = standing.status.lines.iter().map(|line| (line.line, standing.cancellable(line))).collect();
    let open: Vec<_> = open.into_iter().filter(|(_, units)| *units > 0).collect();
    let kept: Vec<_> = standing.status.lines.iter().map(|line| (line.line, standing.kept(line.line))).collect();
    let kept: Vec<_> = kept.into_iter().filter(|(line, units)| standing.allowable_minor(*line, *units) > 0).collect();
    let charges: Vec<_> = standing.refunds.charges.iter().filter(|charge| charge.refundable_minor > 0).collect();
    let cancels = !open.is_empty() && Action::Cancel(Vec::new()).is_allowed(client);
    let allows = !(kept.is_empty() && charges.is_empty()) && Action::RefundCancelled.is_allowed(client);
    let hold = Action::Hold { reason: HoldReason::Review, note: String::new() };
    let holds = !open.is_empty() && hold.is_allowed(client);
    let url = address_of(story) + "/do";
    let exchange = crate::exchanges::form(&story.order_id, standing, client, |line| subject.units(line, 1));
    let sent_to = looked.recipient.as_ref().and_then(|details| details.address.as_ref());
    let amend = super::amend::forms(&story.order_id, standing, sent_to, client);
    let owes = super::money::owes(story, !looked.awaits_payment, subject, client);
    let has_forms = exchange.is_some() || amend.is_some() || owes.is_some();
    html! {
        section {
            h2 { (say::WANTS) }
            @if ready.is_empty() && !cancels && !allows && !holds && !has_forms { p { (say::NO_WANTS) } } @else {
                div.acts {
                    @for (n, (title, action)) in ready.iter().enumerate() {
                        details name="act" open[n == 0] {
                            summary { (title) }
                            (deed_form(story, action, &action.preview(subject), subject, &new_request_id(), n == 0))
                        }
                    }
                    @if let Some(owes) = owes { (owes) }
                    @if cancels {
                        details name="act" {
                            summary { (say::CANCEL) }
                            form action=(url) {
                                input type="hidden" name="do" value="cancel";
                                @for (line, units) in &open {
                                    @let goods = subject.units(*line, 1);
                                    label.field {
                                        input.few type="number" name=(format!("units.{line}")) value=(units) min="0" max=(units)
                                            aria-label=(format!("{} {goods}", order_texts::UNITS));
                                        span { "× " (goods) }
                                    }
                                }
                                button { (order_texts::SEE) }
                            }
                        }
                    }
                    @if allows {
                        details name="act" {
                            summary { (say::ALLOW) }
                            form action=(url) {
                                input type="hidden" name="do" value="allow";
                                label { (order_texts::FOR) " "
                                    select name="of" {
                                        @for (line, _) in &kept { option value=(format!("line-{line}")) { (subject.units(*line, 1)) } }
                                        @for charge in &charges {
                                            option value=(format!("charge-{}", charge.charge)) {
                                                (say::charge(ChargeKind::try_from(charge.kind).unwrap_or_default()))
                                            }
                                        }
                                    }
                                }
                                label { (order_texts::UNITS) " " input.few type="number" name="units" value="1" min="1"; }
                                label { (say::AMOUNT) " " input.few name="amount" inputmode="decimal" required; }
                                button { (order_texts::SEE) }
                            }
                        }
                    }
                    @if let Some(exchange) = exchange { (exchange) }
                    @if let Some(amend) = amend { (amend) }
                    @if holds {
                        details name="act" {
                            summary { (say::HOLD) }
                            form action=(url) {
                                input type="hidden" name="do" value="hold";
                                label { (say::REASON) " "
                                    select name="reason" {
                                        @for (reason, text) in say::HOLDS { option value=(i32::from(reason)) { (text) } }
                                    }
                                }
                                label { (say::NOTE) " " input name="note" maxlength="200"; }
                                button { (order_texts::SEE) }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn one_line(details: &CustomerDetails) -> String {
    details.address.as_ref().map(address::lines).unwrap_or_default().join(", ")
}

fn goods(units: &[StoryUnits]) -> Markup {
    html! {
        @for (n, of) in units.iter().enumerate() {
            @if n > 0 { br; }
            @if of.quantity != 1 { (of.quantity) " × " }
            @if of.description.is_empty() { (of.item) } @else { (of.description) }
        }
    }
}

/// The order's exceptions and holds. A refund that waits for a person is only summarised, because its form has the details.
fn warnings(looked: &Looked, subject: Option<&Subject<'_>>) -> Vec<String> {
    let story = &looked.story;
    let holds = story.holds.iter().filter(|_| story.state != "cancelled");
    let mut texts: Vec<String> = story.exceptions.iter().chain(holds).cloned().collect();
    let mut short = BTreeSet::new();
    if let Some(subject) = subject {
        for leg in looked.trail.legs.iter().filter(|leg| leg.command.step == Step::ByHand) {
            texts.push(say::back::waits(&subject.money(leg.command.amount_minor)));
            short.insert(format!("command {}", leg.command.number));
        }
    }
    let problems = looked.money.iter().flat_map(|money| &money.problems);
    let shown = problems.filter(|problem| !short.contains(&problem.about) || problem.description.contains(PAID_ONLY));
    texts.extend(shown.map(|problem| problem.description.clone()));
    texts
}

/// The text for the customer. The story's summary names days of dispatch, which an order that is held for its payment won't keep.
fn summary<'a>(story: &'a OrderStory, subject: Option<&Subject<'_>>) -> &'a str {
    let holds = subject.map(|subject| subject.standing.status.holds.as_slice()).unwrap_or_default();
    let is_unpaid = story.state == "held" && holds.iter().any(|hold| hold.reason() == HoldReason::Payment);
    if is_unpaid && story.lines.iter().all(|line| line.left == 0) {
        say::AWAITS_PAYMENT
    } else {
        story.summary.as_str()
    }
}

fn whole(locale: &Locale, looked: &Looked, client: &ServiceClient, said: &Markup) -> Markup {
    let Looked { story, name, recipient, known, .. } = looked;
    let subject = looked.subject(locale);
    let now = now_ms();
    html! {
        div {
            h1 { (order_texts::ORDER) " " span.whole { (story.order_id) @if !name.is_empty() { "," } } " " (name) }
            p {
                @if let Some(details) = recipient {
                    @if !details.name.is_empty() && details.name != *name { (order_texts::FOR) " " (details.name) ". " }
                    @let address = one_line(details);
                    @if !address.is_empty() { (address) ". " }
                    @let CustomerDetails { email, phone, .. } = details;
                    @if !email.is_empty() { a href=(format!("mailto:{email}")) { (email) } }
                    @if !email.is_empty() && !phone.is_empty() { ", " }
                    @if !phone.is_empty() { a href=(format!("tel:{}", phone.replace(' ', ""))) { (phone) } }
                    @if !email.is_empty() || !phone.is_empty() { ". " }
                }
                (say::PLACED) " " (locale.time(story.placed_time_ms)) " (" (story.channel) ")."
            }
        }
        (said)
        @match known {
            Ok(shown) => { (shown.strip(locale, say::COORDINATOR)) }
            Err(_) => { p.said role="status" { span.care { (say::NO_AMOUNTS) } } }
        }
        div.two {
            div.stack {
                @for text in warnings(looked, subject.as_ref()) { p { span.care { (text) } } }
                section { h2 { (say::SAY) } p.plate { (summary(story, subject.as_ref())) } }
                @if !story.parcels.is_empty() || story.lines.iter().any(|line| line.waiting > 0) { (parcels(locale, story)) }
                @if let Some(subject) = &subject { (money(subject, story, looked.money.as_ref())) }
                @if !story.returns.is_empty() { (returns(locale, story)) }
                @if !looked.announced.is_empty() { (announced(looked, locale)) }
                (crate::exchanges::list(&story.order_id, &looked.exchanges, locale))
            }
            div.stack {
                @if let Some(subject) = subject.as_ref().filter(|_| looked.is_fresh()) { (acts(looked, subject, client)) }
                @if let Some(link) = crate::messages::link_form(&story.order_id, client) { (link) }
                section {
                    h2 { (say::HAPPENED) }
                    ol.lines.story {
                        @for event in &story.events {
                            li {
                                (locale.brief(event.time_ms, now)) " "
                                span { (event.text) @if event.by.starts_with("user/") { " " small { (event.by[5..]) } } }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn head(columns: [&str; 4]) -> Markup {
    html! { thead { tr { @for column in columns { th { (column) } } } } }
}

fn parcels(locale: &Locale, story: &OrderStory) -> Markup {
    let waiting: Vec<_> = story.lines.iter().filter(|line| line.waiting > 0).collect();
    html! {
        section {
            h2 { (say::parcels(story.parcels.len(), !waiting.is_empty())) }
            table.even {
                (head(say::PARCELS))
                @for parcel in &story.parcels {
                    tr {
                        td { (where_it_is(locale, parcel)) }
                        td { (goods(&parcel.units)) }
                        td {
                            (parcel.node)
                            @if !parcel.short_at.is_empty() { " " small { (say::short_at(&parcel.short_at)) } }
                        }
                        td {
                            @if parcel.tracking.is_empty() { small { (say::NO_TRACKING) } }
                            @else if parcel.tracking_url.starts_with("https://") {
                                a href=(parcel.tracking_url) rel="noreferrer" { (parcel.tracking) }
                            }
                            @else { (parcel.tracking) }
                            @if !parcel.carrier.is_empty() { " " small { (parcel.carrier) } }
                        }
                    }
                }
                @for line in waiting {
                    tr {
                        td {
                            span.care { (say::WAITS) }
                            @if !line.expected_date.is_empty() {
                                " " small { (say::expected(&locale.day(&line.expected_date))) }
                            }
                        }
                        td {
                            @if line.waiting != 1 { (line.waiting) " × " }
                            @if line.description.is_empty() { (line.item) } @else { (line.description) }
                        }
                        td {} td {}
                    }
                }
            }
        }
    }
}

fn where_it_is(locale: &Locale, parcel: &StoryParcel) -> Markup {
    let StoryParcel { delivery_date, promised_date, ship_date, left_time_ms, .. } = parcel;
    let arrives = html! {
        @if !delivery_date.is_empty() { " " small { (say::arrives(&locale.day(delivery_date), &locale.day(promised_date))) } }
    };
    match parcel.state.as_str() {
        "fetched" => html! { span.fine { (say::FETCHED) " " (locale.time(*left_time_ms)) } },
        "delivered" => {
            html! { span.fine { (say::delivery(&parcel.delivery)) " " (locale.time(parcel.delivery_time_ms)) } }
        }
        "left" => {
            let since_ms = if parcel.delivery_time_ms > 0 { parcel.delivery_time_ms } else { *left_time_ms };
            let is_well = !parcel.late && !matches!(parcel.delivery.as_str(), "attempted" | "returning" | "lost");
            html! {
                span.fine[is_well].care[!is_well] {
                    (say::delivery(&parcel.delivery)) " " (locale.time(since_ms)) @if parcel.late { ", " (say::LATE) }
                }
                (arrives)
            }
        }
        "ready" => html! { b { (say::READY) } },
        _ if ship_date.is_empty() => html! { b { (say::MADE_READY) } },
        _ if parcel.fetched_by_customer => html! { b { (say::ready_on(&locale.day(ship_date))) } },
        _ => html! { b { (say::leaves(&locale.day(ship_date))) } (arrives) },
    }
}

/// Returns that the customer announced, by their return number.
fn announced(looked: &Looked, locale: &Locale) -> Markup {
    html! {
        section {
            h2 { (say::ANNOUNCED) }
            ul.lines {
                @for one in &looked.announced {
                    li {
                        span {
                            @for line in &one.lines {
                                (line.quantity - line.received) " × " (looked.goods.get(&line.line).map_or("", String::as_str)) " "
                            }
                        }
                        b { (one.authorisation_id) }
                        @if !one.valid_until.is_empty() { small { (say::expected_by(&locale.day(&one.valid_until))) } }
                    }
                }
            }
        }
    }
}

fn returns(locale: &Locale, story: &OrderStory) -> Markup {
    html! {
        section {
            h2 { (say::returns(story.returns.len())) }
            table.even {
                (head(say::RETURNS))
                @for back in &story.returns {
                    tr {
                        td { (locale.time(back.time_ms)) }
                        td { (goods(back.units.as_slice())) }
                        td { (back.node) }
                        td { @if back.disposition.is_empty() { small { (say::NOT_INSPECTED) } } @else { (back.disposition) } }
                    }
                }
            }
        }
    }
}

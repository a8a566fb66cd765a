//! An order's page: parcels, money and returns, beside its actions, customer and history.

use std::collections::BTreeSet;

use axum::extract::{Path, State};
use kit::store::Connection;
use kit::web::fill_slot;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::request::{Visitor, encoded};
use kit::web::{Cell, Head, Reply, Table, Tone, badge, card, facts, history, notice};
use maud::{Html, html};
use stockmesh_desk_core::payments::Step;
use stockmesh_places::{LocatedBy, has_postal_codes, locate};
use stockmesh_proto::address;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::desk::v1::{CustomerDetails, OrderStory, StoryLine, StoryParcel, StoryUnits};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Terms;

use super::actions::Subject;
use super::tracking_form;
use super::view::OrderView;
use super::{
    GET, OrderInvoicesSlot, OrderSourcingSlot, action_forms, amend, cards, list, money, review_page, texts as say,
    with_money,
};
use crate::orders::history::Stories;
use crate::orders::shop_sync;
use crate::orders::texts::{ACTIONS, STATUS, title};
use crate::{exchanges, messages, returns};

const GET_CUSTOMER: &str = "stockmesh.desk.v1.CustomerService/GetCustomer";
/// State of the stand-in parcel for goods that wait for stock.
const BACKORDERED: &str = "backordered";

pub async fn show(State(stories): State<Stories>, visitor: Visitor, Path(id): Path<String>) -> Reply {
    visitor.may(GET)?;
    let view = OrderView::load(&stories, &visitor, &id).await?;
    let (story, locale, subject) = (&view.story, &visitor.locale, view.subject(&visitor.locale).ok());
    // The terms are unknown while the coordinator is down.
    let is_on_account = subject.as_ref().is_none_or(|subject| subject.standing.terms() == Terms::OnAccount);
    let order_id = story.order_id.clone();
    let read = move |connection: &Connection| {
        Ok((crate::customers::of_placed(connection, &order_id)?, shop_sync::tables::problem_of(connection, &order_id)?))
    };
    let (placed_for, shop_problem) = visitor.desk.readers.read(read).await?;
    let slot = OrderInvoicesSlot {
        order_id: story.order_id.clone(),
        customer: placed_for.unwrap_or_else(|| story.customer_id.clone()),
        is_on_account,
    };
    let invoices = fill_slot(&visitor, &slot).await?;
    let (notes, returned) =
        (cards::notes(&visitor, &story.order_id).await?, returns::order_card(&visitor, &story.order_id).await?);
    let terms = cards::marketplace(&visitor, story).await?;
    let discounts = cards::discounts(&visitor, story).await?;
    let editable = tracking_form::editable(&visitor, story).await?;
    let has_shipped = story.lines.iter().any(|line| line.left > 0);
    let risk = if has_shipped {
        returns::order_risk_card(&visitor, &story.order_id, Vec::new()).await
    } else {
        html! {}
    };
    // An order that awaits its first payment is paid in the shop that took it.
    let is_payable = !view.awaits_payment && subject.as_ref().is_some_and(|subject| subject.unpaid_minor() > 0);
    let link = if is_payable {
        cards::payment_link(&visitor, &story.order_id).await?
    } else {
        html! {}
    };
    let order = subject.as_ref().and_then(|subject| subject.standing.status.order.as_ref());
    let is_fresh = view.live.as_ref().is_ok_and(|live| live.as_of_ms.is_none());
    let sourcing = match &subject {
        Some(subject) => {
            fill_slot(&visitor, &OrderSourcingSlot { status: subject.standing.status.clone(), is_fresh }).await?
        }
        None => html! {},
    };
    let services = match subject.as_ref().filter(|_| is_fresh) {
        Some(subject) => amend::services(&visitor, subject.standing).await,
        None => None,
    };
    let pending = subject.as_ref().and_then(|subject| subject.standing.status.pending_change.as_ref());
    let actions = html! {
        @if let Some(subject) = subject.as_ref().filter(|_| is_fresh) { (action_forms::all(&visitor, &view, subject, &services)) }
        @if let Some(link) = messages::link_form(&story.order_id, &visitor.client()) { (link) }
    };
    let events = story.events.iter().map(|event| {
        let note = html! {
            (locale.brief(event.time_ms, now_ms())) @if let Some(person) = event.by.strip_prefix("user/") { " · " (person) }
        };
        let text = if event.r#type == "order.placed" {
            say::ordered_through(&locale.channel(&story.channel))
        } else {
            locale.with_site_names(&with_money(locale, &event.text, &story.currency_code))
        };
        (html! { (text) }, note)
    });
    // A payment that has just been recorded lifts its hold within seconds.
    let is_lifting = !view.awaits_payment
        && !is_payable
        && !view.money.iter().flat_map(|money| &money.problems).any(cards::is_uncollected)
        && subject
            .as_ref()
            .is_some_and(|of| of.standing.status.holds.iter().any(|hold| hold.reason() == HoldReason::Payment));
    let content = html! {
        @if (is_lifting || pending.is_some()) && !visitor.query.get("said").is_empty() { template data-waits {} }
        @match &view.live {
            Ok(live) => { (live.strip(locale, say::COORDINATOR)) }
            Err(_) => { (notice(Tone::Care, say::NO_AMOUNTS)) }
        }
        div.split {
            div.stack {
                (review_page::notices(&visitor, &view.reviews))
                @if let Some(change) = pending { (notice(Tone::Care, locale.with_site_names(&say::amendments::pending(change)))) }
                @if let Some(site) = subject.as_ref().and_then(|of| of.standing.site_cancelling()) {
                    (notice(Tone::Care, say::amendments::cancelling(&locale.site(site))))
                }
                (warnings(&visitor, &view, subject.as_ref()))
                @if let Some(why) = &shop_problem { (notice(Tone::Care, sentence(&with_money(locale, why, &story.currency_code)) + ".")) }
                section.plate { h2 { (say::SAY) } p { (locale.with_site_names(summary(story, subject.as_ref()))) } }
                (cards::lines(&visitor, story, order))
                (discounts)
                (parcels(locale, story, &editable))
                (sourcing)
                @if let Some(subject) = &subject { (money::cards(subject, story, view.money.as_ref())) }
                @if !kit::web::is_blank(&link) { (card(say::AWAITING_PAYMENT, html! { div.body { (link) } })) }
                (invoices)
                (returned)
                (exchanges::list(&story.order_id, &view.exchanges, locale))
            }
            div.stack {
                @if !kit::web::is_blank(&actions) { (card(ACTIONS, actions)) }
                @else if is_fresh { (card(ACTIONS, html! { div.body { p.quiet { (say::NO_ACTIONS) } } })) }
                (terms)
                (customer(&visitor, &view))
                (risk)
                (notes)
                (card(say::HISTORY, history(events)))
            }
        }
    };
    let line = html! {
        @if !view.name.is_empty() { (view.name) " · " } (locale.time(story.placed_time_ms)) " · " (locale.channel(&story.channel))
    };
    Ok(visitor.page(Head::new(title(&story.order_id)).badges(list::status(&story.state)).line(line), content))
}

/// How a destination with an unknown postcode was located.
fn estimate(view: &OrderView) -> Option<&'static str> {
    let order = view.live.as_ref().ok()?.content.standing.status.order.as_ref()?;
    let is_pickup = order.delivery.as_ref().is_some_and(|terms| !terms.pickup_node.is_empty());
    let place = order.ship_to.as_ref().filter(|_| !is_pickup)?;
    let by = |town| locate(&place.country_code, &place.postal_code, town);
    if by("")?.by == LocatedBy::PostalCode {
        return None;
    }
    let town = view.recipient.address.as_ref().and_then(|address| by(&address.city));
    match (place.latitude_e7, place.longitude_e7) {
        (0, 0) if has_postal_codes(&place.country_code) => Some(say::LOCATED_BY_COUNTRY),
        (0, 0) => Some(say::LOCATED_ROUGHLY),
        point => town.filter(|town| (town.latitude_e7, town.longitude_e7) == point).map(|_| say::LOCATED_BY_TOWN),
    }
}

fn customer(visitor: &Visitor, view: &OrderView) -> Html {
    let CustomerDetails { name, email, phone, address: postal, .. } = &view.recipient;
    let link = |href: String, text: &str| html! { @if !text.is_empty() { a.whole href=(href) { (text) } } };
    let mut lines = postal.as_ref().map(address::lines).unwrap_or_default();
    if let Some(country) =
        lines.last_mut().filter(|last| postal.as_ref().is_some_and(|postal| postal.country_code == **last))
    {
        *country = visitor.locale.country(country);
    }
    let page = format!("/customers/{}", encoded(&view.story.customer_id));
    let customer = if visitor.client().may(GET_CUSTOMER) {
        link(page, &view.name)
    } else {
        html! { (view.name) }
    };
    let details = facts(&[
        (say::NAME, &customer),
        (say::RECIPIENT, &if *name == view.name { "" } else { name.as_str() }),
        (
            say::ADDRESS,
            &html! { @for line in &lines { div { (line) } } @if let Some(text) = estimate(view) { small { (text) } } },
        ),
        (say::EMAIL, &link(format!("mailto:{email}"), email)),
        (say::PHONE, &link(format!("tel:{}", phone.replace(' ', "")), phone)),
    ]);
    html! { @if !view.name.is_empty() || view.recipient != CustomerDetails::default() { (card(say::CUSTOMER, details)) } }
}

/// The order's exceptions and holds. A refund that waits for a person is only summarised, because its form has the details.
fn warnings(visitor: &Visitor, view: &OrderView, subject: Option<&Subject<'_>>) -> Html {
    let holds = view
        .story
        .holds
        .iter()
        .filter(|_| view.story.state != "cancelled")
        .map(|hold| say::on_hold(&with_money(&visitor.locale, hold, &view.story.currency_code)));
    let mut texts: Vec<String> = view
        .story
        .exceptions
        .iter()
        .map(|text| with_money(&visitor.locale, text, &view.story.currency_code))
        .chain(holds)
        .collect();
    let mut short = BTreeSet::new();
    if let Some(subject) = subject {
        let ahead = subject.standing.site_ahead_of_holds();
        texts.extend(ahead.map(|site| say::amendments::works_on(&visitor.locale.site(site))));
        let mut owed_minor = 0;
        for leg in view.trail.legs.iter().filter(|leg| leg.command.step == Step::ByHand) {
            owed_minor += leg.command.amount_minor;
            short.insert(format!("command {}", leg.command.number));
        }
        texts.extend((owed_minor > 0).then(|| say::back::waits(&subject.money(owed_minor))));
    }
    let problems = view.money.iter().flat_map(|money| &money.problems);
    let shown = problems.filter(|problem| !short.contains(&problem.about));
    html! {
        @for text in &texts { (notice(Tone::Care, visitor.locale.with_site_names(text))) }
        @for problem in shown { (cards::problem(visitor, &view.story, problem)) }
    }
}

/// The text for the customer. The story's summary names days of dispatch, which a held order won't keep.
fn summary<'a>(story: &'a OrderStory, subject: Option<&Subject<'_>>) -> &'a str {
    let is_held = story.state == "held" && story.lines.iter().all(|line| line.left == 0);
    match subject.filter(|_| is_held).map(|subject| subject.standing) {
        Some(standing) if standing.status.holds.iter().any(|hold| hold.reason() == HoldReason::Payment) => {
            if standing.site_ahead_of_holds().is_some() { say::AWAITS_FURTHER_PAYMENT } else { say::AWAITS_PAYMENT }
        }
        // A hold does not stop work that a site already has.
        Some(standing) if standing.cancel(&[]).asked.is_empty() => say::AWAITS_CHECK,
        _ => &story.summary,
    }
}

fn goods(units: &[StoryUnits]) -> Cell {
    Cell::markup(
        html! { @for of in units { div { (say::goods(of.quantity, say::item_name(&of.description, &of.item))) } } },
    )
}

fn parcels(locale: &Locale, story: &OrderStory, editable: &BTreeSet<(String, String)>) -> Html {
    let backorder = |line: &StoryLine| {
        let (item, description) = (line.item.clone(), line.description.clone());
        let units = vec![StoryUnits { item, description, quantity: line.waiting, ..StoryUnits::default() }];
        StoryParcel { state: BACKORDERED.into(), units, ship_date: line.expected_date.clone(), ..Default::default() }
    };
    let backorders = story.lines.iter().filter(|line| line.waiting > 0).map(backorder);
    let rows: Vec<StoryParcel> = story.parcels.iter().cloned().chain(backorders).collect();
    let table = Table::<StoryParcel>::new()
        .column(say::ITEMS, |parcel| goods(&parcel.units))
        .column(STATUS, |parcel| Cell::markup(parcel_status(locale, parcel)))
        .column(say::SITE, |parcel| match parcel.short_at.as_str() {
            "" => Cell::site(&parcel.node),
            site => Cell::site(&parcel.node).note(say::short_at(&locale.site(site))),
        })
        .column(say::TRACKING, |parcel| {
            let is_editable = editable.contains(&(parcel.node.clone(), parcel.shipment_id.clone()));
            tracking(parcel, is_editable.then(|| tracking_form::link(&story.order_id, parcel)))
        });
    html! { @if !rows.is_empty() { (card(say::PARCELS, table.render(locale, &rows))) } }
}

fn tracking(parcel: &StoryParcel, edit: Option<String>) -> Cell {
    if parcel.tracking.is_empty() {
        if let Some(href) = &edit {
            return Cell::markup(html! { a.button href=(href) { (say::ADD_TRACKING) } });
        }
        let is_posted = parcel.state != BACKORDERED && !parcel.fetched_by_customer;
        return Cell::markup(html! { @if is_posted { small { (say::NO_TRACKING) } } });
    }
    let number = html! {
        @if parcel.tracking_url.starts_with("https://") {
            span { a href=(parcel.tracking_url) rel="noreferrer" { (parcel.tracking) } }
        } @else { (parcel.tracking) }
    };
    Cell::markup(html! { (number) @if let Some(href) = &edit { " " a.more href=(href) { (say::EDIT_TRACKING) } } })
        .note(&parcel.carrier)
}

fn parcel_status(locale: &Locale, parcel: &StoryParcel) -> Html {
    let StoryParcel { delivery, delivery_date, promised_date, ship_date, left_time_ms, delivery_time_ms, .. } = parcel;
    let since = |time_ms: i64| html! { small { (locale.time(time_ms)) } };
    let day = locale.day(ship_date);
    let arrives = html! {
        @if !delivery_date.is_empty() { small { (say::arrives(&locale.day(delivery_date), &locale.day(promised_date))) } }
    };
    let (tone, text, notes) = match parcel.state.as_str() {
        BACKORDERED => {
            (Tone::Care, say::BACKORDERED, html! { @if !day.is_empty() { small { (say::expected(&day)) } } })
        }
        "fetched" => (Tone::Fine, say::PICKED_UP, since(*left_time_ms)),
        "delivered" => (Tone::Fine, say::delivery(delivery), since(*delivery_time_ms)),
        "left" => {
            let since = since(if *delivery_time_ms > 0 { *delivery_time_ms } else { *left_time_ms });
            let is_well = !parcel.late && !matches!(delivery.as_str(), "attempted" | "returning" | "lost");
            let notes = html! { @if parcel.late { (badge(Tone::Stop, say::LATE)) } (since) (arrives) };
            (if is_well { Tone::Fine } else { Tone::Care }, say::delivery(delivery), notes)
        }
        "ready" => (Tone::Info, say::READY, html! {}),
        _ if ship_date.is_empty() => (Tone::Info, say::PREPARING, html! {}),
        _ if parcel.fetched_by_customer => (Tone::Info, say::PREPARING, html! { small { (say::ready_on(&day)) } }),
        _ => (Tone::Info, say::PREPARING, html! { small { (say::ships_on(&day)) } (arrives) }),
    };
    html! { (badge(tone, text)) " " (notes) }
}

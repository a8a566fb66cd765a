//! The page on which a second person decides a return, a refund or an exchange, and the notices of an order's reviews.

use axum::extract::State;
use kit::web::flash::Flash;
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor};
use kit::web::{Head, Reply, Tone, badge, card, facts, notice, post_form};
use maud::{Html, html};
use stockmesh_office_proto::v1::return_review::Action;
use stockmesh_office_proto::v1::{ProposedReturnLine, ReturnReview, ReturnReviewState};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::{ExchangeTime, OrderStory};
use stockmesh_types::Principal;

use super::texts::returns as say;
use super::{GET, reviews::decide, texts};
use crate::customer_portal::returns::reasons;
use crate::orders::forms::order_address;
use crate::orders::history::Stories;
use crate::orders::texts::ORDER;
use crate::returns::reviews::{self, DECIDE, PAGE, review_address};
use crate::returns::{self, order_risk_card};

fn title(review: &ReturnReview) -> String {
    review.action.as_ref().map(|action| returns::texts::review(action, &review.order_id)).unwrap_or_default()
}

/// Reviews that are open, and the latest one if it came to nothing.
pub fn notices(visitor: &Visitor, all: &[ReturnReview]) -> Html {
    let is_shown = |(at, review): &(usize, &ReturnReview)| {
        reviews::is_open(review) || (*at == 0 && review.state() != ReturnReviewState::Done)
    };
    html! {
        @if visitor.client().may(reviews::GET) {
            @for (_, review) in all.iter().enumerate().filter(is_shown) {
                @let (tone, state) = say::state(review.state());
                (notice(tone, html! { (state) ": " a href=(review_address(&review.review_id)) { (title(review)) } }))
            }
        }
    }
}

/// Lines of a request, each with its units and reason code.
fn lines(review: &ReturnReview) -> Vec<(u32, i64, &str)> {
    match &review.action {
        Some(Action::PlannedReturn(planned)) => {
            let lines = planned.authorisation.iter().flat_map(|one| &one.lines).enumerate();
            lines
                .map(|(at, one)| (one.line, one.quantity, planned.reason_codes.get(at).map_or("", String::as_str)))
                .collect()
        }
        Some(Action::Refund(refund)) => vec![(refund.line, refund.quantity, refund.reason.as_str())],
        Some(Action::Exchange(exchange)) => vec![(exchange.line, exchange.quantity, exchange.reason.as_str())],
        None => Vec::new(),
    }
}

fn details(visitor: &Visitor, review: &ReturnReview, story: &OrderStory, reason: impl Fn(&str) -> String) -> Html {
    let locale = &visitor.locale;
    let money = |money: Option<&Money>| money.map(|it| locale.money(it.minor, &it.currency_code)).unwrap_or_default();
    let goods = html! {
        @for (line, units, code) in lines(review) {
            @let of = story.lines.iter().find(|of| of.line == line);
            @let name = of.map_or_else(|| format!("line {line}"), |of| texts::item_name(&of.description, &of.item).to_owned());
            div { (units) " × " (name) " " small { (reason(code)) } }
        }
    };
    let [mut site, mut new_item, mut new_price, mut pays] = <[String; 4]>::default();
    let mut old_goods = "";
    match &review.action {
        Some(Action::PlannedReturn(planned)) => {
            site = planned.authorisation.as_ref().map(|one| locale.site(&one.node)).unwrap_or_default();
        }
        Some(Action::Refund(refund)) => pays.clone_from(&refund.pays_order_id),
        Some(Action::Exchange(exchange)) => {
            let units = if exchange.new_quantity > 0 { exchange.new_quantity } else { exchange.quantity };
            new_item = texts::goods(units, if exchange.item.is_empty() { say::SAME_ITEM } else { &exchange.item });
            new_price = money(exchange.price.as_ref());
            old_goods = say::old_goods(exchange.keeps, exchange.time() == ExchangeTime::AfterInspection);
        }
        None => {}
    }
    let order = html! {
        @if visitor.client().may(GET) { a href=(order_address(&review.order_id)) { (review.order_id) } } @else { (review.order_id) }
    };
    let requester = if review.requester.is_empty() { returns::texts::THE_CUSTOMER } else { &review.requester };
    facts(&[
        (ORDER, &order),
        (texts::ITEMS, &goods),
        (texts::AMOUNT, &money(review.amount.as_ref())),
        (say::RETURN_TO, &site),
        (say::OLD_GOODS, &old_goods),
        (say::NEW_ITEM, &new_item),
        (say::NEW_PRICE, &new_price),
        (say::PAYS, &pays),
        (say::REQUESTED_BY, &html! { (requester) ", " (locale.time(review.requested_time_ms)) }),
        (say::DECIDED_BY, &review.decider),
    ])
}

pub async fn show(State(stories): State<Stories>, visitor: Visitor) -> Reply {
    visitor.may(reviews::GET)?;
    let (client, id) = (visitor.client(), visitor.query.get("id").to_owned());
    let row = visitor.desk.readers.read(move |connection| reviews::get(connection, &id)).await?;
    let review = &row.review;
    let story = stories.story(&review.order_id).await.unwrap_or_default();
    let known = reasons(&visitor.desk).await.unwrap_or_default();
    let reason = |code: &str| known.iter().find(|one| one.code == code).map_or(code, |one| &one.text).to_owned();
    let is_pending = review.state() == ReturnReviewState::Pending;
    let adds_goods = match &review.action {
        Some(Action::PlannedReturn(_)) => true,
        Some(Action::Exchange(exchange)) => !exchange.keeps,
        Some(Action::Refund(_)) | None => false,
    };
    let mut proposed: Vec<_> =
        lines(review).into_iter().map(|(line, quantity, _)| ProposedReturnLine { line, quantity }).collect();
    proposed.retain(|_| is_pending && adds_goods);
    let risk = order_risk_card(&visitor, &review.order_id, proposed).await;

    let is_second = Principal::parse(&row.asked_by).is_none_or(|first| client.is_second_to(&first));
    let buttons = html! {
        @if is_second { button.main name="do" value="approve" { (say::APPROVE) } " " }
        button name="do" value="reject" { @if is_second { (say::REJECT) } @else { (say::WITHDRAW) } }
    };
    let request = html! {
        (details(&visitor, review, &story, reason))
        @if is_pending {
            footer {
                @if !is_second || !client.may(DECIDE) { small { (say::SOMEBODY_ELSE) } }
                @if client.may(DECIDE) { (post_form(PAGE, &[("id", &review.review_id)], buttons)) }
            }
        }
    };
    let content = html! {
        @if !review.outcome.is_empty() { (notice(Tone::Care, for_people(&review.outcome))) }
        div.split { div.stack { (card(say::REQUEST, request)) } div.stack { (risk) } }
    };
    let (tone, state) = say::state(review.state());
    let line = if is_pending { say::WHY_IT_WAITS } else { "" };
    Ok(visitor.page(Head::new(title(review)).badges(badge(tone, state)).line(line), content))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(DECIDE)?;
    let decided = decide(&visitor.client(), form.get("id").to_owned(), form.get("do") == "approve").await;
    let flash = decided.map(|review| {
        let (tone, text) = say::state(review.state());
        Flash { tone, ..Flash::done(text) }
    });
    Ok(visitor.finish(&review_address(form.get("id")), flash))
}

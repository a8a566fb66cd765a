//! The return risk on pages: a card, and sentences for the preview of an action.

use kit::web::request::Visitor;
use kit::web::{badge, card_with, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::{GetReturnRiskRequest, ProposedReturnLine, ReturnRisk, ReturnRiskLevel};

use super::{RISK, methods, texts as say};

/// `None`: the visitor may not see it, or there is no such customer or order.
async fn load(visitor: &Visitor, request: GetReturnRiskRequest) -> Option<ReturnRisk> {
    if !visitor.client().may(RISK) {
        return None;
    }
    methods::risk(&visitor.desk, request).await.ok()
}

fn of_order(order_id: &str, lines: Vec<ProposedReturnLine>) -> GetReturnRiskRequest {
    GetReturnRiskRequest { order_id: order_id.to_owned(), lines, customer_id: String::new() }
}

fn needs_second_person(visitor: &Visitor, level: ReturnRiskLevel) -> bool {
    level == ReturnRiskLevel::High && !visitor.client().decides_alone()
}

async fn render(visitor: &Visitor, request: GetReturnRiskRequest) -> Html {
    let Some(risk) = load(visitor, request).await else { return html! {} };
    let (tone, score) = say::score(&risk);
    let content = html! {
        @if !risk.reasons.is_empty() {
            ul.rows { @for one in &risk.reasons { (row(say::reason(one, &risk, &visitor.locale), "", say::points(one.points))) } }
        }
        footer { small {
            (say::basis(&risk))
            @if risk.reasons.is_empty() { " " (say::NO_SIGNALS) }
            @if needs_second_person(visitor, risk.level()) { " " (say::NEEDS_SECOND) }
        } }
    };
    card_with(say::RISK, badge(tone, &score), content)
}

/// A customer's score with its reasons; empty for a visitor who may not see it.
pub async fn risk_card(visitor: &Visitor, customer_id: &str) -> Html {
    render(visitor, GetReturnRiskRequest { customer_id: customer_id.to_owned(), ..Default::default() }).await
}

/// Like [`risk_card`], for an order's customer with a proposed return.
pub async fn order_risk_card(visitor: &Visitor, order_id: &str, lines: Vec<ProposedReturnLine>) -> Html {
    render(visitor, of_order(order_id, lines)).await
}

/// The score and its reasons, as sentences of a preview.
pub async fn risk_effects(visitor: &Visitor, order_id: &str, lines: Vec<ProposedReturnLine>) -> Vec<String> {
    let Some(risk) = load(visitor, of_order(order_id, lines)).await else { return Vec::new() };
    let mut score = format!("{}: {}.", say::RISK, say::score(&risk).1.to_lowercase());
    for one in &risk.reasons {
        score = format!("{score} {}.", say::reason(one, &risk, &visitor.locale));
    }
    let needs_second = needs_second_person(visitor, risk.level()).then(|| say::NEEDS_SECOND.to_owned());
    [score].into_iter().chain(needs_second).collect()
}

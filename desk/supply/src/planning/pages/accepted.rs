//! The result of accepting proposals: links to the draft orders and transfers, and the proposals that were left out.

use kit::web::page::sentence;
use kit::web::request::Visitor;
use kit::web::{Head, Reply, Tone, badge, card, card_with, link_row, row};
use maud::html;
use stockmesh_desk_core::purchases::{state_name, total_minor};
use stockmesh_types::{Reason, Reject};

use super::{groups, texts as say};
use crate::planning::{self, CHANGE};
use crate::stock::pages::transfer_link;
use crate::{purchases, suppliers};

pub const ADDRESS: &str = "/planning/accepted";

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let (id, locale) = (visitor.query.get("id").to_owned(), &visitor.locale);
    let read = visitor.desk.readers.read(move |connection| {
        let outcome = planning::acceptance(connection, &id)?
            .ok_or_else(|| Reject::new(Reason::UnknownProposal, say::NO_OUTCOME))?;
        let mut orders = Vec::new();
        for id in &outcome.purchase_order_ids {
            if let Some(order) = purchases::find(connection, id)? {
                orders.push((suppliers::name(connection, &order.supplier_id)?, order));
            }
        }
        Ok((outcome, orders))
    });
    let (outcome, orders) = read.await?;
    let content = html! {
        @if !outcome.skipped.is_empty() {
            (card(say::NOT_ACCEPTED, html! { ul.rows {
                @for skipped in &outcome.skipped {
                    @let name = if skipped.item.is_empty() { say::PROPOSAL.to_owned() } else { say::item_for(&skipped.item, &locale.site(&skipped.node)) };
                    (row(name, sentence(&skipped.reason), ""))
                }
            } }))
        }
        @if !orders.is_empty() {
            (card_with(say::PURCHASE_ORDERS, html! { small { (say::SUBMIT_DRAFTS) } }, html! { ul.rows {
                @for (supplier, order) in &orders {
                    (link_row(&purchases::link(&order.purchase_order_id), &order.purchase_order_id, say::route(supplier, &locale.site(&order.node)), html! {
                        (badge(Tone::Neutral, state_name(order.state()))) " " (locale.money(total_minor(order), &order.currency_code))
                    }))
                }
            } }))
        }
        @if !outcome.transfer_ids.is_empty() {
            (card_with(say::TRANSFERS, html! { small { (say::TRANSFERS_FOLLOW) } }, html! { ul.rows.roomy {
                @for id in &outcome.transfer_ids { (link_row(&transfer_link(id), id, "", "")) }
            } }))
        }
    };
    let back = html! { a.button href=(groups::ADDRESS) { (say::BACK_TO_PLANNING) } };
    Ok(visitor.page(Head::new(say::ACCEPTED).actions(back), content))
}

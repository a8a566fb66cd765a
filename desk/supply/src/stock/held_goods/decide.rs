//! The decision about one row of held goods. It carries the units that the page showed, so the site refuses it if they have changed.

use desk_base::decisions::kinds::MAX_NOTE;
use desk_base::decisions::{self, held_goods, statuses};
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, Tone, badge, card, facts, hidden, notice};
use maud::html;
use stockmesh_office_proto::v1::ListHeldGoodsRequest;
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::desk::v1::HeldGoods;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{HeldStock, HeldStockAction, HeldStockDecision, ReceiptDecision, ReceivingDecision};
use stockmesh_types::{Reason, Reject};

use super::list::{Row, load};
use super::{ADDRESS, decide_address, texts as say};

const HELD: Field = Field::number("held", say::UNITS, 1, i64::MAX);
const REFERENCE: Field =
    Field::text("reference", say::REFERENCE).optional().max_length(MAX_NOTE).hint(say::REFERENCE_HINT);

fn quantity_field(held: i64) -> Field<'static> {
    Field::number("quantity", say::UNITS, 1, held).hint(say::UNITS_HINT)
}

fn action_field<'a>(choices: &'a [(&'a str, &'a str)]) -> Field<'a> {
    Field::choice("action", say::DECISION, choices)
}

/// The first choice is empty, so that none is taken unseen.
fn choices(goods: &HeldGoods) -> Vec<(&'static str, &'static str)> {
    let mut choices = vec![("", say::CHOOSE)];
    if goods.exception_id.is_empty() {
        let is_damaged = goods.stock.as_ref().is_some_and(|stock| stock.condition() == Condition::Damaged);
        choices.extend((!goods.expired).then_some(("release", say::RELEASE)));
        choices.extend((!is_damaged).then_some(("damaged", say::MARK_DAMAGED)));
        choices.push(("write-off", say::WRITE_OFF));
    } else {
        choices.push(("accept", if goods.arrived_damaged { say::ACCEPT_DAMAGED } else { say::ACCEPT_SURPLUS }));
        choices.push(("refuse", say::REFUSE));
    }
    choices
}

fn read(editor: &Editor, row: &Row) -> Result<About, Reject> {
    let held = editor.number(&HELD)?;
    let action = editor.text(&action_field(&choices(&row.goods)))?;
    let (quantity, reference) = (editor.number(&quantity_field(held))?, editor.text(&REFERENCE)?);
    if !row.goods.exception_id.is_empty() {
        let decision = if action == "accept" { ReceiptDecision::Accept } else { ReceiptDecision::Refuse };
        let exception_id = row.goods.exception_id.clone();
        return Ok(About::Receiving(ReceivingDecision {
            exception_id,
            held,
            quantity,
            decision: decision.into(),
            reference,
        }));
    }
    let action = match action.as_str() {
        "release" => HeldStockAction::Release,
        "damaged" => HeldStockAction::MarkDamaged,
        _ => HeldStockAction::WriteOff,
    };
    let stock = Some(HeldStock { quantity: held, ..row.stock.clone() });
    Ok(About::HeldStock(HeldStockDecision { stock, quantity, action: action.into(), reference }))
}

async fn find(visitor: &Visitor) -> Result<Option<Row>, Reject> {
    let (node, subject) = (visitor.query.get("site").to_owned(), visitor.query.get("subject").to_owned());
    // The list takes an empty filter for all.
    if node.is_empty() || subject.is_empty() {
        return Ok(None);
    }
    Ok(load(visitor, ListHeldGoodsRequest { node, subject, ..Default::default() }).await?.0.pop())
}

async fn page(visitor: &Visitor, row: &Row, editor: &Editor) -> Reply {
    let sent = statuses::load(visitor, &row.node, row.subject.clone()).await?;
    let (locale, held) = (&visitor.locale, row.stock.quantity);
    let details = facts(&[
        (say::ITEM, &row.item),
        (say::UNITS, &locale.number(held)),
        (say::DETAILS, &say::details(locale, &row.goods)),
    ]);
    let fields = html! { div.body {
        (hidden(&[(HELD.name, &held.to_string())]))
        (editor.field(&action_field(&choices(&row.goods)))) (editor.field(&quantity_field(held))) (editor.field(&REFERENCE))
        button.main { (say::SEND) }
    } };
    let main = html! { div.narrow.stack {
        (statuses::notices(visitor, &sent))
        (card(say::DETAILS, details))
        @if !row.has_role { (notice(Tone::Info, if row.goods.exception_id.is_empty() { say::FOR_MANAGER } else { say::FOR_RECEIVERS })) }
        @else if !sent.iter().any(statuses::is_pending) {
            (editor.form(&decide_address(&row.node, &row.subject), card(say::DECIDE, fields)))
        }
    } };
    let (tone, word) = say::reason(&row.goods);
    Ok(visitor.page(Head::new(say::title(&row.name, &locale.site(&row.node))).badges(badge(tone, word)), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(held_goods::LIST)?;
    let Some(row) = find(&visitor).await? else {
        return Ok(visitor.page(Head::new(say::GONE), html! { p { a href=(ADDRESS) { (say::BACK) } } }));
    };
    let held = row.stock.quantity;
    let editor = Editor::new(&visitor.locale).with(&quantity_field(held), held.to_string());
    page(&visitor, &row, &editor).await
}

async fn send(visitor: &Visitor, editor: &Editor, row: &Row, request_id: &str) -> Result<(), Reject> {
    let about = read(editor, row)?;
    decisions::send(&visitor.client(), &row.node, request_id, about).await.map(drop)
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(held_goods::LIST)?;
    let Some(row) = find(&visitor).await? else {
        return Ok(visitor.finish(ADDRESS, Err(Reject::new(Reason::NothingHeld, say::DECIDED))));
    };
    let editor = Editor::submitted(&visitor.locale, &form);
    match send(&visitor, &editor, &row, &form.request()?).await {
        Ok(()) => return Ok(visitor.finish(ADDRESS, Ok(decisions::sent(&visitor.locale, &row.node)))),
        Err(reject) if reject.reason == Reason::NotAllowed => return Err(reject.into()),
        Err(reject) => editor.refuse(reject),
    }
    page(&visitor, &row, &editor).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expired_lot_is_not_offered_for_sale() {
        let offers_release = |expired| {
            choices(&HeldGoods { expired, ..HeldGoods::default() }).iter().any(|(value, _)| *value == "release")
        };
        assert!(offers_release(false) && !offers_release(true));
    }
}

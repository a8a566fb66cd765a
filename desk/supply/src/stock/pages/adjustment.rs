//! An adjustment that waits for a second person.

use desk_base::decisions;
use desk_base::decisions::adjustments::{self, PAGE, Pending};
use desk_base::decisions::kinds::ADJUST_STOCK;
use kit::approvals::Decision;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Head, Reply, Tone, card, facts, notice, post_form};
use maud::html;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_types::{Reason, Reject};

use super::components::StockRow;
use super::{adjust, item, texts as say};

async fn load(visitor: &Visitor) -> Result<(Pending, StockRow), Reject> {
    let id = visitor.query.get("id").to_owned();
    let found = visitor.desk.readers.read(move |connection| Ok(adjustments::pending(connection, &id)?)).await?;
    let pending = found.filter(|pending| decisions::may(&visitor.credentials, ADJUST_STOCK, &pending.decision.node));
    let pending = pending.ok_or_else(|| Reject::new(Reason::RevisionChanged, say::NO_ADJUSTMENT))?;
    let (stock, _) = item::stock_of(visitor, pending.correction.stock_key.clone().unwrap_or_default().item).await?;
    Ok((pending, stock))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(ADJUST_STOCK)?;
    let (Pending { decision, correction, summary, value_minor }, stock) = load(&visitor).await?;
    let (client, locale, site) = (visitor.client(), &visitor.locale, &decision.node);
    let is_second = decision.by.as_ref().and_then(principal).is_some_and(|by| client.is_second_to(&by));
    // A sale is not overwritten, and a count that has booked the difference is not booked again.
    let is_current = adjust::sellable(&stock, site) == correction.seen;
    let buttons = html! {
        button name="do" value="reject" { (say::REJECT) }
        @if is_second && is_current { button.main name="do" value="approve" { (say::APPROVE) } }
    };
    let details = html! {
        (facts(&[
            (say::BY, &principal_text(decision.by.as_ref())),
            (say::REQUESTED, &locale.time(decision.time_ms)),
            (say::ADJUST_REASON, &adjust::reason(correction.reason())),
            (say::ADJUST_NOTE, &correction.reference),
        ]))
        footer {
            @if !is_current { small { (say::ADJUSTMENT_OUTDATED) } }
            @else if !is_second { small { (client.waits_for(say::WAITS_FOR_SECOND)) } }
            (post_form(&address(PAGE, &[("id", &decision.decision_id)]), &[], buttons))
        }
    };
    let effects = notice(Tone::Care, adjust::effects(&visitor, &stock, site, &correction, value_minor));
    Ok(visitor.page(Head::new(say::ADJUST_STOCK), html! { div.narrow.stack { (effects) (card(&summary, details)) } }))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(ADJUST_STOCK)?;
    let (Pending { decision, correction, .. }, stock) = load(&visitor).await?;
    let (id, site) = (decision.decision_id, decision.node);
    let outcome = if form.get("do") == "approve" {
        let sent = decisions::send(&visitor.client(), &site, &id, About::Correction(correction)).await;
        sent.map(|_| decisions::sent(&visitor.locale, &site))
    } else {
        let by = visitor.credentials.caller.principal().clone();
        let rejected =
            visitor.desk.writer.run(move |connection| adjustments::decide(connection, &id, Decision::Reject, &by));
        rejected.await.map(|()| Flash::done(say::ADJUSTMENT_REJECTED))
    };
    Ok(visitor.finish(&item::link(&stock.item), outcome))
}

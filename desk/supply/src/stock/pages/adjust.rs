//! The form that sets an item's sellable units at one site. It carries the figure that the person saw, so a sale meanwhile is not overwritten.
//!
//! An adjustment above the threshold, or one that takes promised units away, is shown once more with its effects before it is sent.

use std::sync::Arc;

use desk_base::decisions::kinds::{ADJUST_STOCK, MAX_NOTE};
use desk_base::decisions::{self, adjustments};
use desk_catalog::items::catalog;
use desk_catalog::promotions::unit_costs;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, facts, link_row, notice};
use maud::{Html, html};
use stockmesh_office_proto::v1::{DecisionStatus, StockPosition};
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_proto::desk::v1::DecisionState;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{AdjustReason, StockCorrection};
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::components::{StockRow, units};
use super::{item, texts as say};

pub const ADDRESS: &str = "/stock/adjust";

const SEEN: Field = Field::hidden("seen");
/// The new quantity whose effects the person has been shown.
const CONFIRMED: Field = Field::hidden("confirmed");
const QUANTITY: Field = Field::number("quantity", say::NEW_QUANTITY, 0, MAX_QUANTITY).hint(say::NEW_QUANTITY_HINT);
const REASON: Field = Field::choice("reason", say::ADJUST_REASON, &say::ADJUST_REASONS);
const NOTE: Field = Field::text("reference", say::ADJUST_NOTE).optional().max_length(MAX_NOTE);

pub fn link(item: &str, site: &str) -> String {
    address(ADDRESS, &[("item", item), ("site", site)])
}

/// The sites at which the visitor may adjust stock from the office.
pub fn sites(visitor: &Visitor) -> Vec<String> {
    let mut sites = visitor.open_sites(ADJUST_STOCK);
    sites.retain(|site| decisions::may(&visitor.credentials, ADJUST_STOCK, site));
    sites
}

/// Sellable units at a site, without those of other grades and owners.
pub fn sellable(stock: &StockRow, site: &str) -> i64 {
    let others = |position: &StockPosition| {
        position.parts.iter().map(|part| part.quantities.unwrap_or_default().sellable).sum::<i64>()
    };
    stock
        .sites
        .iter()
        .find(|position| position.node == site)
        .map_or(0, |position| units(position).sellable - others(position))
}

/// Whether a site has carried out an adjustment that the figures don't show yet. They come by a longer way than its answer.
pub fn is_ahead_of(status: &DecisionStatus, stock: &StockRow) -> bool {
    let Some(done) = status.decision.as_ref().filter(|decision| decision.state() == DecisionState::Done) else {
        return false;
    };
    let about = done.decision.as_ref().and_then(|made| made.about.as_ref());
    matches!(about, Some(About::Correction(correction)) if correction.seen == sellable(stock, &done.node))
}

pub async fn cost(desk: Arc<Desk>, item: String, units: i64) -> Result<Option<i64>, Reject> {
    let currency = desk.locale().currency().to_owned();
    Ok(unit_costs(&desk, [item.clone()].into(), &currency).await?.get(&item).map(|cost| cost.of(units)))
}

/// Units that orders and transfers hold, and that an adjustment takes away.
fn uncovered(stock: &StockRow, site: &str, correction: &StockCorrection) -> i64 {
    let available = stock.sites.iter().find(|position| position.node == site).map_or(0, |here| units(here).available);
    correction.seen - correction.quantity - available.max(0)
}

fn booking(visitor: &Visitor, correction: &StockCorrection, value: Option<i64>) -> String {
    let (locale, delta) = (&visitor.locale, correction.quantity - correction.seen);
    let value = value
        .map_or_else(|| say::UNKNOWN_VALUE.to_owned(), |minor| say::about(&locale.money(minor, locale.currency())));
    say::adjust_value(delta > 0, &locale.number(delta.abs()), &value)
}

/// What an adjustment does to the books, and to the work that holds its units.
pub fn effects(
    visitor: &Visitor,
    stock: &StockRow,
    site: &str,
    correction: &StockCorrection,
    value: Option<i64>,
) -> Html {
    let promised = uncovered(stock, site, correction);
    html! {
        b { (booking(visitor, correction, value)) }
        @if promised > 0 { " " (say::takes_promised(&visitor.locale.number(promised))) }
    }
}

/// `asked`: the effects that the person is to confirm.
async fn page(visitor: &Visitor, stock: &StockRow, site: &str, editor: Editor, asked: Option<Html>) -> Reply {
    let (locale, now) = (&visitor.locale, sellable(stock, site));
    let confirmed = if asked.is_some() { editor.get(&QUANTITY).to_owned() } else { String::new() };
    let editor = editor.with(&SEEN, now.to_string()).with(&CONFIRMED, confirmed);
    let each = cost(Arc::clone(&visitor.desk), stock.item.clone(), 1).await.ok().flatten();
    let each = each.map(|minor| locale.money(minor, locale.currency())).unwrap_or_default();
    let fields = html! {
        (facts(&[(&say::sellable_at(&locale.site(site)), &locale.number(now)), (say::AVERAGE_COST, &each)]))
        div.body { @for field in [SEEN, CONFIRMED, QUANTITY, REASON, NOTE] { (editor.field(&field)) } }
    };
    let button = if asked.is_some() { say::CONFIRM_ADJUSTMENT } else { say::ADJUST_STOCK };
    let content = html! {
        div.narrow.stack { @if let Some(effects) = asked { (notice(Tone::Care, effects)) } (card(item::title(stock), fields)) }
        (editor.savebar(say::ADJUST_EFFECT, button))
    };
    Ok(visitor.page(Head::new(say::ADJUST_STOCK), editor.form(&link(&stock.item, site), content)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(ADJUST_STOCK)?;
    let ((stock, _), sites) = (item::find(&visitor).await?, sites(&visitor));
    let item = stock.item.clone();
    let record = visitor.desk.readers.read(move |connection| Ok(catalog::record(connection, &item)?)).await?;
    if record.and_then(|record| record.attributes).is_some_and(|of| of.track_lots || of.track_serials) {
        let count = address(super::levels::NEW_COUNT, &[("key", &stock.item), ("site", visitor.query.get("site"))]);
        let content = html! { (say::NEEDS_COUNT) " " a href=(count) { (say::NEW_COUNT) } };
        return Ok(visitor.page(Head::new(say::ADJUST_STOCK), notice(Tone::Info, content)));
    }
    match sites.iter().find(|site| sites.len() == 1 || *site == visitor.query.get("site")) {
        Some(site) => page(&visitor, &stock, site, Editor::new(&visitor.locale), None).await,
        None => {
            let rows = html! { ul.rows { @for site in &sites {
                (link_row(&link(&stock.item, site), visitor.locale.site(site), "", visitor.locale.number(sellable(&stock, site))))
            } } };
            Ok(visitor.page(Head::new(say::ADJUST_STOCK), html! { div.narrow { (card(item::title(&stock), rows)) } }))
        }
    }
}

pub fn reason(reason: AdjustReason) -> &'static str {
    let is_it = |(name, _): &(&str, &str)| reason.as_str_name().ends_with(&name.to_uppercase());
    say::ADJUST_REASONS.into_iter().find(is_it).map_or("", |(_, words)| words)
}

fn read(editor: &Editor, item: &str) -> Result<StockCorrection, Reject> {
    let seen = editor.get(&SEEN).parse::<i64>().unwrap_or(0).clamp(-MAX_QUANTITY, MAX_QUANTITY);
    let quantity = editor.number(&QUANTITY)?;
    let refuse = |why: &str| Err(Reject::new(Reason::InvalidValue, why).field(QUANTITY.name));
    let reason = match editor.text(&REASON)?.as_str() {
        _ if quantity == seen => return refuse(say::SAME_QUANTITY),
        "damage" | "loss" if quantity > seen => return refuse(say::MUST_FALL),
        "found" if quantity < seen => return refuse(say::MUST_RISE),
        "damage" => AdjustReason::Damage,
        "loss" => AdjustReason::Loss,
        "found" => AdjustReason::Found,
        _ => AdjustReason::Count,
    };
    let stock_key = Some(StockKey { item: item.to_owned(), grade: Grade::New.into(), ..StockKey::default() });
    Ok(StockCorrection { stock_key, seen, quantity, reason: reason.into(), reference: editor.text(&NOTE)? })
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(ADJUST_STOCK)?;
    let ((stock, _), site) = (item::find(&visitor).await?, visitor.query.get("site"));
    let editor = Editor::submitted(&visitor.locale, &form);
    match send(&visitor, &stock, site, &editor, &form).await {
        Ok(Sent::Done(flash)) => Ok(visitor.finish(&item::link(&stock.item), Ok(flash))),
        Ok(Sent::Unconfirmed(effects)) => page(&visitor, &stock, site, editor, Some(effects)).await,
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &stock, site, editor, None).await
        }
    }
}

enum Sent {
    Done(Flash),
    Unconfirmed(Html),
}

async fn send(visitor: &Visitor, stock: &StockRow, site: &str, editor: &Editor, form: &Form) -> Result<Sent, Reject> {
    let (correction, id, now) = (read(editor, &stock.item)?, form.request()?, sellable(stock, site));
    // A repeat finds the figure that its first sending has set.
    if ![correction.seen, correction.quantity].contains(&now) {
        return Err(Reject::new(Reason::RevisionChanged, say::changed_meanwhile(now)).field(QUANTITY.name));
    }
    let (client, locale) = (visitor.client(), &visitor.locale);
    let (value, is_above) = adjustments::value(&visitor.desk, &correction).await?;
    let waits = is_above && !client.decides_alone();
    let whom = if waits { client.waits_for(say::WAITS_FOR_SECOND) } else { "" };
    let is_risky = is_above || uncovered(stock, site, &correction) > 0;
    if is_risky && editor.get(&CONFIRMED) != editor.get(&QUANTITY) {
        return Ok(Sent::Unconfirmed(html! { (effects(visitor, stock, site, &correction, value)) " " (whom) }));
    }
    let booked = booking(visitor, &correction, value);
    if waits {
        let [from, to] = [correction.seen, correction.quantity].map(|units| locale.number(units));
        let summary = say::adjustment(item::title(stock), &locale.site(site), &from, &to);
        adjustments::request(&client, (site, id), correction, (summary, value)).await?;
        return Ok(Sent::Done(Flash::done(say::ADJUSTMENT_REQUESTED).with(whom)));
    }
    decisions::send(&client, site, &id, About::Correction(correction)).await?;
    Ok(Sent::Done(decisions::sent(locale, site).with(booked)))
}

#[cfg(test)]
mod tests {
    use stockmesh_office_proto::v1::StockQuantities;
    use stockmesh_proto::desk::v1::Decision;
    use stockmesh_proto::feed::v1::SiteDecision;

    use super::*;

    #[test]
    fn a_page_waits_until_it_has_the_adjusted_figure() {
        let waits = |state: DecisionState, sellable| {
            let about = Some(About::Correction(StockCorrection { seen: 8, quantity: 5, ..Default::default() }));
            let decision = Some(SiteDecision { about });
            let decision = Some(Decision { node: "shop".into(), state: state.into(), decision, ..Default::default() });
            let quantities = Some(StockQuantities { sellable, ..Default::default() });
            let position = StockPosition { node: "shop".into(), quantities, ..Default::default() };
            let stock = StockRow { item: "MUG".into(), name: String::new(), sites: vec![position.clone()], position };
            is_ahead_of(&DecisionStatus { decision, ..Default::default() }, &stock)
        };
        assert!(waits(DecisionState::Done, 8));
        assert!(!waits(DecisionState::Done, 5) && !waits(DecisionState::Refused, 8));
    }
}

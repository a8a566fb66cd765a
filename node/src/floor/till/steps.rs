//! Steps at the till: a sale, its void, and a basket that nobody paid for.

use stockmesh_proto::common::v1::LinePrice;
use stockmesh_proto::feed::v1::{CounterSaleLine, SaleDetails, TenderKind};
use stockmesh_proto::node::v1::{RecordSaleRequest, SellRequest, VoidSaleRequest};
use stockmesh_proto::prices::set_taxes;
use stockmesh_proto::till::paid_minor;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{Reason, Reject};

use super::basket::{self, Review};
use super::cards;
use super::tenders::{self, check_drawer, check_loads};
use crate::copies::prices::Basket;
use crate::floor::inside::Inside;
use crate::floor::returns::known_sale::KnownSale;
use crate::floor::returns::swaps;
use crate::floor::steps::{Doing, Done, Form};
use crate::grpc::controls::Excess;

/// Override reason for a price that no longer matches the list.
const AS_SHOWN: &str = "the handheld showed this price";
/// Override reason for goods that replace others at their price.
const SWAPPED: &str = "swap of size or colour";

/// A device without Wi-Fi may have added tax at a rate that has changed since. The tax is then taken out of the amount that the customer paid.
fn keep_amount_paid(form: &Form, key: &str, line: &mut CounterSaleLine) -> Result<(), Reject> {
    let (Some(paid), Some(price)) = (form.optional(&format!("paid.{key}"))?, &mut line.price) else {
        return Ok(());
    };
    if paid != paid_minor(price) {
        let mut kept = LinePrice { sales_minor: paid, taxes_inside: true, ..LinePrice::default() };
        set_taxes(&mut kept, &price.taxes)?;
        kept.sales_minor = kept.sales_minor.saturating_add(price.discount_minor);
        *price = LinePrice { discount_minor: price.discount_minor, ..kept };
    }
    Ok(())
}

/// Sells units that no order holds. Each try waits up to 1.5 s for units that it recalls from online sale. More than two could outlast the
/// device's patience of 6 s, and it would queue the sale without asking the cashier.
async fn sell_free_units(inside: Inside, request: SellRequest) -> Result<(), Reject> {
    match inside.clone().call(request.clone()).await {
        Err(reject) if reject.reason == Reason::InsufficientRetained => inside.call(request).await.map(drop),
        sold => sold.map(drop),
    }
}

/// Books a sale at the amounts that the customer saw. It is refused only while the cashier waits: otherwise the customer has left with the goods,
/// and a sale beyond a limit raises an exception.
pub(in crate::floor) async fn sell(doing: &Doing<'_>) -> Result<Done, Reject> {
    let Doing { floor, person, form, made_ms: sold_time_ms, .. } = *doing;
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    let sale_id = if form.get("sale").is_empty() { request_id.clone() } else { form.get("sale").to_owned() };
    let entered = Basket {
        sale_id: sale_id.clone(),
        paid: true,
        time_ms: sold_time_ms,
        ..basket::entered(floor, form, doing.today)?
    };
    let (priced, swapped) = swaps::priced(floor, person, form, entered.clone()).await?;
    let mut review = Review::of(floor, person, form, &priced).await?;
    let mut tenders = tenders::entered(form, priced.due_minor)?;
    cards::add_references(floor, person, form, &mut tenders).await?;
    let is_swap = swapped.iter().any(|one| one.paid_minor > 0);
    review.lacks_approval |= is_swap && tenders.iter().all(|part| part.kind() != TenderKind::Exchange);
    tenders.retain(|part| part.amount_minor != 0);
    let mut lines: Vec<_> = priced.lines.iter().map(|line| line.line.clone()).collect();
    let waits = form.get("waits") == "yes";
    if waits {
        review.check(doing.t(), form, &priced)?;
        check_drawer(floor, person, &sale_id, &tenders).await?;
        check_loads(floor, person, form).await?;
    } else {
        lines.iter_mut().zip(basket::keys(form)?).try_for_each(|(line, (key, _))| keep_amount_paid(form, key, line))?;
    }
    // A card that was charged, or a return that was booked, outweighs the recorded stock. The page checked that before (`basket::check_stock`).
    let is_settled = tenders.iter().any(|part| matches!(part.kind(), TenderKind::Card | TenderKind::Exchange));
    let price_reason = match form.get("why") {
        "" if is_swap => SWAPPED,
        "" if priced.as_shown => AS_SHOWN,
        why => why,
    }
    .to_owned();
    let currency_code = floor.prices(&person.node).currency()?.to_string();
    let details = Some(SaleDetails {
        tenders,
        gift_cards: tenders::loads(form)?,
        customer_id: entered.customer_id,
        ..SaleDetails::default()
    });
    let excess = review.lacks_approval.then(|| {
        let (name, cut) = (person.name(), stockmesh_proto::convert::money_text(priced.cut_minor, &currency_code));
        format!("{name} took {cut} off, or typed a price, without a manager's approval")
    });
    let (inside, tender) = (Inside { agreed: review.agreed, excess: Some(Excess(excess)), ..doing.node() }, 0);
    if waits && !is_settled && form.get("anyway") != "yes" {
        let request = SellRequest {
            node,
            request_id,
            sale_id,
            currency_code,
            lines,
            tender,
            sold_time_ms,
            recall: false,
            price_reason,
            details,
        };
        sell_free_units(inside, request).await?;
    } else {
        inside
            .call(RecordSaleRequest {
                node,
                request_id,
                sale_id,
                currency_code,
                lines,
                tender,
                sold_time_ms,
                price_reason,
                details,
                require_cover: waits || doing.step.is_none(),
            })
            .await?;
    }
    Done::said(doing.t().said_sold)
}

/// Reverses a sale of today. Its money goes back to its tenders.
pub(in crate::floor) async fn void(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (t, sale_id, reason) = (doing.t(), doing.form.get("of").to_owned(), doing.form.get("why").to_owned());
    if reason.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, t.till.till_say_why).field("why"));
    }
    let sale = KnownSale::find(doing.floor, doing.person, &sale_id, "").await?;
    let tenders = sale.voidable.ok_or_else(|| Reject::new(Reason::InvalidValue, t.till.not_voidable).field("of"))?;
    // A void takes its cash out of the drawer that has the sale. Pages of earlier releases name no drawer.
    let drawer = doing.form.get("drawer");
    let is_other_till = !drawer.is_empty() && !sale_id.starts_with(&format!("{drawer}."));
    if is_other_till && tenders.iter().any(|part| part.kind() == TenderKind::Cash) {
        return Err(Reject::new(Reason::InvalidValue, t.till.void_at_own_till).field("of"));
    }
    check_drawer(doing.floor, doing.person, &sale_id, &tenders).await?;
    let go = Some(format!("/receipt?sale={}", encoded(&sale_id)));
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    doing.node().call(VoidSaleRequest { node, request_id, sale_id, reason, ..VoidSaleRequest::default() }).await?;
    Ok(Done { go, ..Done::default() })
}

/// Frees the limited offers that were held for a basket.
pub(in crate::floor) async fn release(doing: &Doing<'_>) -> Result<Done, Reject> {
    doing.floor.judged(doing.person, "CounterService/Sell")?;
    doing.floor.release_basket(&doing.person.node, doing.form.get("sale")).await?;
    Ok(Done::default())
}

/// Gives up a payment at the card reader.
pub(in crate::floor) async fn release_card(doing: &Doing<'_>) -> Result<Done, Reject> {
    doing.floor.judged(doing.person, "CounterService/Sell")?;
    doing.floor.attempts(&doing.person.node)?.release(doing.form.get("attempt")).await?;
    Ok(Done::default())
}

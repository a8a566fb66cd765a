//! Answers a node's request for a label: finds the parcel's recipient and its deadline, and asks the carrier.

use std::sync::Arc;

use desk_base::order_facts;
use desk_orders::customers;
use desk_orders::shipping::carrier::Gateway;
use desk_orders::shipping::{Question, answer, customs, days_left};
use desk_supply::purchases::limits::known_rates;
use kit::Desk;
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::service_client::soon;
use stockmesh_desk_core::purchases::limits::market_rate;
use stockmesh_proto::desk::v1::{RequestLabelRequest, RequestLabelResponse};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{LogTime, Reject};

/// A parcel's label, for its node. The order must concern that node.
///
/// # Errors
/// [`stockmesh_types::Reason::CarrierRefuses`], with the carrier's words.
pub async fn label(desk: &Arc<Desk>, request: RequestLabelRequest) -> Result<RequestLabelResponse, Reject> {
    let own = RequestLabelResponse { own: true, ..RequestLabelResponse::default() };
    if desk.get::<Gateway>().carrier().is_none() {
        return Ok(own);
    }
    let question = Question::read(request)?;
    let (order_id, reading) = (question.order_id.to_string(), Arc::clone(desk));
    let (from, packed, now) = (desk.get::<Gateway>().sender(&question.node), question.packing.lines.clone(), now_ms());
    let read = move |connection: &Connection| {
        let Some(customer) = order_facts::customer_of(connection, &order_id)? else { return Ok(None) };
        let Some(addressed_ms) = customers::addressed_ms(connection, &order_id)? else { return Ok(None) };
        let to = customers::recipient(connection, &reading.keys, &order_id, &customer)?;
        let declared = to.as_ref().map(|to| customs::of_parcel(connection, &order_id, (&from, to), &packed, now));
        Ok(Some((to, addressed_ms, order_facts::facts(connection, &order_id)?, declared.transpose()?.flatten())))
    };
    let Some((to, addressed_ms, facts, customs)) = desk.readers.read(read).await? else {
        return Ok(RequestLabelResponse::default());
    };
    // Carriers need an address. The node prints what it knows.
    let Some(to) = to.filter(|to| to.address.is_some()) else { return Ok(own) };
    let customs = match customs {
        Some(Ok(declared)) if !desk.get::<Gateway>().terms.ioss.is_empty() => {
            let code = declared.currency_code.as_str();
            let asks = declared.needs_euro_rate() && !desk.config.finance.is_empty();
            let known = if asks { soon(known_rates(desk, [code, "EUR"])).await? } else { Vec::new() };
            let rate = market_rate(&known, code, "EUR", LogTime(now).date());
            Some(declared.within_ioss_limit(rate))
        }
        other => other,
    };
    let days = days_left(&facts, &question.node, &Locale::new(&desk.config).date(now));
    answer(&desk.writer, desk.get(), Question { to, addressed_ms, days, customs, ..question }, now).await
}

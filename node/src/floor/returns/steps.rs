//! Steps for returns and their refunds.

use stockmesh_proto::common::v1::{LinePrice, Money, StockKey as WireKey};
use stockmesh_proto::desk::v1::CheckReturnRiskRequest;
use stockmesh_proto::feed::v1::{Disposition, RefundDetails, RefundReason, TenderKind};
use stockmesh_proto::node::v1::*;
use stockmesh_proto::till::sum_minor;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, OrderId, Reason, Reject, StockKey};

use super::known_sale::{KnownSale, sale_line};
use super::{MOST_EXCHANGED, fee_minor, is_unsellable, orders};
use crate::floor::inside::Inside;
use crate::floor::steps::{Doing, Done};
use crate::floor::till::counter::{APPROVES, agreed};
use crate::floor::till::tenders::{self, check_cards, check_drawer};

/// The intact and the damaged units of a line.
fn units_of(id: &str, good: &[(&str, i64)], bad: &[(&str, i64)]) -> (i64, i64) {
    let of = |list: &[(&str, i64)]| list.iter().find(|(line, _)| *line == id).map_or(0, |(_, units)| *units);
    (of(good), of(bad))
}

/// The units that go back on sale, and those that wait for an inspection.
fn graded(doing: &Doing<'_>, (good, bad): (i64, i64)) -> (i64, i64) {
    if is_unsellable(doing.form.get("reason")) { (0, good.saturating_add(bad)) } else { (good, bad) }
}

/// Lines of a return over the counter. Damaged units wait for a closer look.
fn lines_of(
    doing: &Doing<'_>,
    id: &str,
    (stock_key, sale_line): (&Option<WireKey>, u32),
    counted: (i64, i64),
) -> Result<Vec<CounterReturnLine>, Reject> {
    let (good, bad) = graded(doing, counted);
    let mut units = doing.form.units(id, doing.today)?;
    let line = |quantity, disposition: Disposition, units| CounterReturnLine {
        stock_key: stock_key.clone(),
        quantity,
        disposition: disposition.into(),
        units,
        sale_line,
    };
    let good = (good > 0).then(|| line(good, Disposition::Resale, std::mem::take(&mut units)));
    Ok(good.into_iter().chain((bad > 0).then(|| line(bad, Disposition::Unspecified, units))).collect())
}

/// The lines and the refund for goods of a sale whose lines are known. `None`: the amount due, less the reason's fee.
fn of_receipt(doing: &Doing<'_>, sale: &KnownSale) -> Result<(Vec<CounterReturnLine>, Option<Money>), Reject> {
    let (form, mut lines, mut minor) = (doing.form, Vec::<CounterReturnLine>::new(), 0);
    let (good, bad) = (form.lines("line")?, form.lines("bad")?);
    for (n, sold) in sale.document.lines.iter().enumerate() {
        let id = n.to_string();
        let (good, bad) = units_of(&id, &good, &bad);
        lines.extend(lines_of(doing, &id, (&sold.stock_key, sale_line(form, n)), (good, bad))?);
        minor += sold.payable_minor(good.saturating_add(bad));
    }
    // The core compares only its own sales, and speaks English.
    if let Some(serial) = lines.iter().find_map(|line| sale.document.other_serial(&line.stock_key, &line.units)) {
        return Err(Reject::new(Reason::InvalidValue, doing.t().n(doing.t().till.other_serial, serial)).field("line"));
    }
    // A handheld of an earlier release has paid this amount without Wi-Fi. With a fee, the node books what it keeps.
    let is_paid = doing.step.is_some() && form.get("waits") != "yes" && !form.get("tender").is_empty();
    let is_fixed = is_paid && fee_minor(doing.floor, form.get("reason"), minor) == 0;
    Ok((lines, is_fixed.then(|| Money { currency_code: sale.document.currency_code.clone(), minor })))
}

/// The lines and the refund for goods without a record here. The goods are identified by item, with prices if people typed them.
fn of_items(doing: &Doing<'_>) -> Result<(Vec<CounterReturnLine>, Option<Money>), Reject> {
    let (good, bad, typed) = (doing.form.lines("line")?, doing.form.lines("bad")?, doing.form.lines("typed")?);
    let (prices, mut lines, mut minor) = (doing.form.lines("price")?, Vec::new(), 0_i64);
    let mut ids: Vec<&str> = good.iter().chain(&bad).map(|(id, _)| *id).collect();
    ids.sort_unstable();
    ids.dedup();
    for id in ids {
        let key: WireKey = (&StockKey::of(ItemId::new(id).map_err(|reject| reject.field("line"))?)).into();
        let units = units_of(id, &good, &bad);
        lines.extend(lines_of(doing, id, (&Some(key), 0), units)?);
        let each = prices.iter().find(|(of, _)| *of == id).map_or(0, |(_, minor)| *minor);
        minor = minor.saturating_add(each.saturating_mul(units.0 + units.1));
    }
    // The page takes the fee off prices that people type.
    minor -= fee_minor(doing.floor, doing.form.get("reason"), minor);
    let currency_code = doing.floor.prices(&doing.person.node).currency()?.to_string();
    Ok((lines, (!typed.is_empty() && minor > 0).then_some(Money { currency_code, minor })))
}

/// The prices that the page showed for goods without a receipt. Their rates count at a counter with a price table of its own.
async fn shown_prices(doing: &Doing<'_>, lines: &[CounterReturnLine]) -> Result<Vec<LinePrice>, Reject> {
    let list = doing.floor.prices(&doing.person.node).list(doing.today).await;
    let price = |line: &CounterReturnLine| {
        let item = ItemId::new(line.stock_key.as_ref().map_or("", |key| &key.item))?;
        let each_minor = doing.form.optional(&format!("price.{item}"))?.unwrap_or(0);
        let taxes = list.of(&item, "").map(|price| price.taxes).unwrap_or_default();
        Ok(LinePrice { sales_minor: each_minor.saturating_mul(line.quantity), taxes, ..LinePrice::default() })
    };
    let prices = lines.iter().map(price).collect::<Result<Vec<_>, Reject>>()?;
    Ok(if prices.iter().all(|price| *price == LinePrice::default()) { Vec::new() } else { prices })
}

/// Path of the refunds page, which shows the receipt once the refunds are decided.
fn receipt(ids: &str) -> String {
    format!("/refund?id={}", encoded(ids))
}

/// Takes goods back over the counter, and pays the refund. If the refund needs a second person, nothing is booked until they decide.
pub(in crate::floor) async fn take_back(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (store, is_without) = (doing.form.get("at"), doing.form.get("none") == "yes");
    let Doing { floor, person, form, .. } = *doing;
    let has_lines = (store.is_empty() && !is_without) || form.get("by_line") == "yes";
    let sale = if has_lines { Some(KnownSale::find(floor, person, form.get("of"), store).await?) } else { None };
    let due_minor = sale.as_ref().map_or(Ok(0), |sale| sale.due_minor(form))?;
    let (lines, refund) = sale.as_ref().map_or_else(|| of_items(doing), |sale| of_receipt(doing, sale))?;
    let refund_due = refund.is_none();
    let refund = refund.filter(|refund| refund.minor > 0);
    let return_id = if form.get("id").is_empty() { doing.of_drawer("back") } else { form.get("id").to_owned() };
    // A tender without an amount takes the rest. Otherwise the rest goes back as it was paid.
    let mut tenders = tenders::entered(form, 0)?;
    let rest_minor = (due_minor - fee_minor(floor, form.get("reason"), due_minor)).saturating_sub(sum_minor(&tenders));
    let agreed = agreed(floor, form, &format!("refund {return_id}"), rest_minor);
    let goes_back = form.get("original") == "yes" || tenders.iter().all(|part| part.amount_minor > 0);
    let original = sale.as_ref().filter(|_| goes_back).map(|sale| sale.original(rest_minor)).unwrap_or_default();
    if form.get("waits") == "yes" {
        // The core compares a refund only with a sale that it has, and that lists its tenders.
        let is_known = sale.as_ref().is_some_and(|sale| sale.document.details.is_some() && !sale.is_elsewhere);
        check_drawer(floor, person, &return_id, &[tenders.as_slice(), &original].concat()).await?;
        check_cards(floor, person, tenders.iter().filter_map(|part| part.card.clone()).collect()).await?;
        // These goods may have been paid by card.
        let is_doubtful = !is_known && tenders.iter().any(|part| part.kind() == TenderKind::Cash);
        if is_doubtful && (form.get("why").is_empty() || (agreed.is_none() && !floor.may(person, APPROVES))) {
            return Err(Reject::new(Reason::InvalidValue, doing.t().till.cash_needs_manager).field("why"));
        }
    }
    let elsewhere = sale.filter(|sale| sale.is_elsewhere);
    if elsewhere.is_some() || form.get("original") == "yes" {
        let rest = tenders.iter().position(|part| part.amount_minor == 0).unwrap_or(tenders.len());
        tenders.splice(rest..rest, original);
    }
    let known_price = elsewhere
        .filter(|_| due_minor > 0)
        .map(|sale| Money { currency_code: sale.document.currency_code, minor: due_minor });
    let details = RefundDetails { tenders, override_reason: form.get("why").to_owned(), ..RefundDetails::default() };
    let request = ReturnAtCounterRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        return_id: return_id.clone(),
        sale_id: if is_without { String::new() } else { doing.form.get("of").to_owned() },
        sale_node: store.to_owned(),
        details: (refund.is_some() || refund_due).then_some(details),
        refund,
        refund_due,
        known_price,
        without_receipt: is_without,
        prices: if is_without { shown_prices(doing, &lines).await? } else { Vec::new() },
        reason: doing.form.get("reason").to_owned(),
        lines,
        ..ReturnAtCounterRequest::default()
    };
    match (Inside { agreed, ..doing.node() }).call(request).await {
        Ok(answer) => {
            let go = answer.refund.map(|_| receipt(&return_id));
            Ok(Done { said: doing.t().said_back.to_owned(), go })
        }
        Err(reject) if reject.reason == Reason::RefundNeedsApproval => {
            Ok(Done { said: doing.t().said_waits.to_owned(), go: Some(receipt(&return_id)) })
        }
        Err(reject) => Err(reject),
    }
}

/// The answer to one part of a step; `None`: the part took effect in an earlier, interrupted attempt.
fn once<T>(answer: Result<T, Reject>) -> Result<Option<T>, Reject> {
    match answer {
        Err(reject) if reject.reason == Reason::DocumentIdReused => Ok(None),
        answer => answer.map(Some),
    }
}

/// The returned units of a line that an exchange has not refunded already. If there are none, the coordinator's refusal of all says why.
fn unrefunded(doing: &Doing<'_>, id: &str, units: i64) -> Result<i64, Reject> {
    let exchanged = doing.form.lines("exchanged")?.into_iter().find(|(line, _)| *line == id).map_or(0, |(_, n)| n);
    Ok(if (1..units).contains(&exchanged) { units - exchanged } else { units })
}

/// Id and amount of each line's credit in an exchange. A credit that an interrupted attempt has booked keeps its amount.
async fn credits(
    doing: &Doing<'_>,
    ids: &[&str],
    good: &[(&str, i64)],
    bad: &[(&str, i64)],
) -> Result<Vec<(String, Money)>, Reject> {
    let Doing { floor, person, form, .. } = *doing;
    if ids.len() > MOST_EXCHANGED {
        return Err(Reject::new(Reason::TooManyLines, doing.t().n(doing.t().till.most_exchanged, MOST_EXCHANGED)));
    }
    let (prices, currency) =
        (orders::Prices::of(floor, form.get("order")).await?, floor.prices(&person.node).currency()?);
    let mut credits = Vec::new();
    for (id, n) in ids.iter().zip(1..) {
        let (refund_id, (good, bad)) = (OrderId::new(&format!("{}{n}", form.get("id")))?, units_of(id, good, bad));
        let wanted = refund_id.clone();
        let amount = match floor
            .look(person, "CounterService/Sell", move |view| Ok(view.state.refund(&wanted, view.archive)))
            .await?
        {
            Ok(booked) => Money { currency_code: booked.currency_code, minor: booked.amount_minor },
            Err(_) => prices.refund(orders::line_of(id)?.0, unrefunded(doing, id, good.saturating_add(bad))?)?,
        };
        if amount.currency_code != currency.code() {
            return Err(Reject::new(
                Reason::CurrencyMismatch,
                format!("this order was paid in {}: refund it", amount.currency_code),
            ));
        }
        credits.push((refund_id.to_string(), amount));
    }
    Ok(credits)
}

/// Takes goods of an order back, and asks the coordinator for their refund. In an exchange, whose form has an `id`, their price becomes
/// the till's credit instead. Document numbers derive from the step's number, so an interrupted step resumes where it stopped.
pub(in crate::floor) async fn of_order(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (order_id, reason) = (doing.form.get("order").to_owned(), doing.form.get("reason").to_owned());
    let (good, bad) = (doing.form.lines("line")?, doing.form.lines("bad")?);
    let mut ids: Vec<&str> = good.iter().chain(&bad).map(|(id, _)| *id).collect();
    ids.sort_unstable();
    ids.dedup();
    ids.retain(|id| units_of(id, &good, &bad) != (0, 0));
    if ids.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, "no units come back").field("line"));
    }
    let credits = if doing.form.get("id").is_empty() { Vec::new() } else { credits(doing, &ids, &good, &bad).await? };
    let of_order = CheckReturnRiskRequest { order_id: order_id.clone(), ..Default::default() };
    let is_risky = Some(doing.floor.api.is_risky(&doing.person.credentials, &doing.person.node, of_order).await);
    let mut refunds = Vec::new();
    for (n, id) in ids.iter().enumerate() {
        let (line, key) = orders::line_of(id)?;
        let (good, bad) = units_of(id, &good, &bad);
        let return_id = doing.document(&format!("back{}-{order_id}", n + 1));
        // Scans don't tell intact units from damaged ones.
        let units = if bad == 0 || good == 0 { doing.form.units(id, doing.today)? } else { Vec::new() };
        let (good, bad) = graded(doing, (good, bad));
        let received = ReceiveReturnRequest {
            node: doing.site(),
            request_id: new_request_id(),
            return_id: return_id.clone(),
            order_id: order_id.clone(),
            line,
            stock_key: Some((&key).into()),
            quantity: good + bad,
            authorisation_id: doing.form.get("authorisation").to_owned(),
            units: units.clone(),
            reason: reason.clone(),
            ..ReceiveReturnRequest::default()
        };
        let received = once(doing.before().call(received).await)?;
        // Other units than had left wait for a person.
        if good > 0 && received.is_none_or(|answer| answer.exception_id.is_empty()) {
            let inspected = InspectReturnRequest {
                node: doing.site(),
                request_id: new_request_id(),
                inspection_id: return_id.clone(),
                return_id: return_id.clone(),
                quantity: good,
                disposition: Disposition::Resale.into(),
                units,
            };
            once(doing.before().call(inspected).await)?;
        }
        // Goods that were free give no credit, and are refunded as usual.
        let credit = credits.get(n).filter(|(_, amount)| amount.minor > 0);
        let asked = RequestRefundRequest {
            node: doing.site(),
            request_id: new_request_id(),
            refund_id: credit.map_or(&return_id, |(id, _)| id).clone(),
            amount: credit.map(|(_, amount)| amount.clone()),
            order_id: order_id.clone(),
            line,
            quantity: unrefunded(doing, id, good + bad)?,
            reason: RefundReason::Return.into(),
            reason_code: reason.clone(),
            return_id: return_id.clone(),
            ..RequestRefundRequest::default()
        };
        // The last effect takes the number of the step.
        let node = if n + 1 == ids.len() { doing.node() } else { doing.before() };
        match once(Inside { is_exchange: credit.is_some(), is_risky, ..node }.call(asked).await) {
            Err(reject) if reject.reason == Reason::RefundNeedsApproval => {}
            answer => drop(answer?),
        }
        refunds.push(return_id);
    }
    Ok(Done { said: doing.t().said_back.to_owned(), go: Some(receipt(&refunds.join(","))) })
}

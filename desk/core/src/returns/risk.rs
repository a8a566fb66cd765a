//! The return risk of a customer: a score of 0 to 100 from their own orders and till receipts, with the signals that add up to it.
//!
//! The weights are judgement, not fitted to data. They keep two promises: no single order makes a high score, and neither does sending back one unit
//! in three, at any price. A return without a receipt names no customer, so it can't count.
//! Must not know: other customers, personal data.

use std::collections::BTreeMap;

use stockmesh_office_proto::v1::{
    ListedReturn, ListedReturnLine, ListedReturnState, ProposedReturnLine, ReturnRisk, ReturnRiskLevel,
    ReturnRiskReason, ReturnRiskSignal,
};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::desk::v1::StoryLine;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CounterRefundPaid, Disposition, SoldAtCounter};
use stockmesh_types::{DAY_MS, Reason, Reject, share};

use super::is_received;
use crate::order_list::plain_story;
use crate::story::Told;

/// Levels above low, each with its lowest score.
const LEVELS: [(i64, ReturnRiskLevel); 2] = [(60, ReturnRiskLevel::High), (30, ReturnRiskLevel::Medium)];
/// Time that a customer has for sending back goods that an exchange has refunded. The coordinator allows the same.
const EXCHANGE_MS: i64 = 30 * DAY_MS;
/// Points for returned goods from a value on, the highest first. Like the refund limits, the values are the same minor units in every currency.
const VALUE_POINTS: [(i64, i64); 2] = [(200_000, 30), (50_000, 10)];

/// One order's figures for the score.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrderConduct {
    /// ISO 4217 code of both amounts.
    pub currency_code: String,
    /// Base units that left.
    pub shipped_units: i64,
    /// Their price, tax included.
    pub shipped_minor: i64,
    /// Base units that came back, are expected, or are proposed.
    pub returned_units: i64,
    /// Their price, tax included.
    pub returned_minor: i64,
    /// Another item, serial number or lot came back, and the site has not cleared it.
    pub wrong_goods: bool,
    /// Goods that an exchange has refunded are overdue.
    pub goods_not_back: bool,
    /// Goods were refunded without a return, at half their price or more.
    pub refund_without_return: bool,
}

/// Price of some units of a line.
fn price_of(line: &StoryLine, units: i64) -> i64 {
    let whole = line.ordered.max(1);
    share(line.total_minor, 0, units.clamp(0, whole), whole)
}

/// Whether the site found wrong goods harmless. A resolution is free text, and closes a fraud too, so all units must also be back on sale.
fn is_cleared(facts: &[Told], line: &ListedReturnLine) -> bool {
    let of_site = facts.iter().filter(|told| told.participant.strip_prefix("node/") == Some(line.node.as_str()));
    let said = of_site.filter_map(|told| told.body.fact.as_ref());
    let is_closed =
        |id: &str| said.clone().any(|fact| matches!(fact, Fact::ExceptionResolved(of) if of.exception_id == id));
    let resold = line.inspections.iter().filter(|one| one.disposition == i32::from(Disposition::Resale));
    resold.map(|one| one.quantity).sum::<i64>() >= line.quantity
        && said.clone().any(|fact| {
            matches!(fact, Fact::ExceptionRaised(of) if of.code() == ExceptionCode::ReturnFraudSuspected
                && of.document_id == line.receipt_id
                && is_closed(&of.exception_id))
        })
}

/// Derives an order's figures from its facts, its [returns](super::of_order()) and a proposed return. An order that is not placed has none.
///
/// # Errors
/// A proposed line that the order lacks, or without units.
pub fn conduct(
    facts: &[Told],
    returns: &[ListedReturn],
    proposed: &[ProposedReturnLine],
    now_ms: i64,
) -> Result<OrderConduct, Reject> {
    let story = plain_story(facts).unwrap_or_default();
    let lines: BTreeMap<u32, &StoryLine> = story.lines.iter().map(|line| (line.line, line)).collect();
    let mut conduct = OrderConduct { currency_code: story.currency_code.clone(), ..OrderConduct::default() };
    let mut back: BTreeMap<u32, i64> = BTreeMap::new();
    for row in returns {
        use ListedReturnState::{Expected, ToInspect, ToRefund};
        let is_open = matches!(row.state(), Expected | ToInspect | ToRefund);
        for line in &row.lines {
            let is_wrong = line.wrong_goods && !is_cleared(facts, line);
            if !is_wrong && (is_received(line) || is_open) {
                *back.entry(line.line).or_default() += line.quantity;
            }
            conduct.wrong_goods |= is_wrong;
            conduct.goods_not_back |=
                !is_received(line) && line.refunded_quantity > 0 && row.refunded_time_ms + EXCHANGE_MS < now_ms;
        }
    }
    for (at, wanted) in proposed.iter().enumerate() {
        if !lines.contains_key(&wanted.line) {
            let message = format!("order {} has no line {}", story.order_id, wanted.line);
            return Err(Reject::new(Reason::UnknownOrderLine, message).field(format!("lines[{at}].line")));
        }
        if wanted.quantity < 1 {
            let reject = Reject::new(Reason::QuantityNotPositive, "a returned line has 1 unit or more");
            return Err(reject.field(format!("lines[{at}].quantity")));
        }
        let units = back.entry(wanted.line).or_default();
        *units = units.saturating_add(wanted.quantity);
    }
    for line in &story.lines {
        let returned = back.get(&line.line).copied().unwrap_or(0).min(line.left);
        conduct.shipped_units += line.left;
        conduct.shipped_minor += price_of(line, line.left);
        conduct.returned_units += returned;
        conduct.returned_minor += price_of(line, returned);
    }
    conduct.refund_without_return = facts.iter().filter_map(kept_refund).any(|(line, units, minor)| {
        lines.get(&line).is_some_and(|line| minor > 0 && 2 * minor >= price_of(line, units))
    });
    Ok(conduct)
}

/// A till's sale with its refunds, as the figures of an order.
#[must_use]
pub fn conduct_at_till(sale: &SoldAtCounter, refunds: &[CounterRefundPaid]) -> OrderConduct {
    let (kept, returned): (Vec<_>, Vec<_>) = refunds.iter().partition(|refund| refund.return_ids.is_empty());
    let (shipped_units, shipped_minor) = (sale.lines.iter().map(|line| line.quantity).sum(), sale.total_minor());
    let kept_minor: i64 = kept.iter().map(|refund| refund.amount_minor).sum();
    OrderConduct {
        currency_code: sale.currency_code.clone(),
        shipped_units,
        shipped_minor,
        returned_units: returned.iter().flat_map(|refund| &refund.units).map(|units| units.quantity).sum(),
        returned_minor: returned.iter().map(|refund| refund.amount_minor + refund.fee_minor).sum(),
        refund_without_return: kept_minor > 0 && 2 * kept_minor >= shipped_minor,
        ..OrderConduct::default()
    }
}

/// Line, units and amount of a refund without a return. Refunds of charges and of cancelled units have line 0.
fn kept_refund(told: &Told) -> Option<(u32, i64, i64)> {
    match told.body.fact.as_ref()? {
        Fact::RefundCommitted(refund) if !refund.with_return => {
            Some((refund.line, refund.quantity, refund.amount.as_ref()?.minor))
        }
        Fact::RefundPaidOffline(refund) if refund.return_id.is_empty() => {
            Some((refund.line, refund.quantity, refund.amount_minor))
        }
        _ => None,
    }
}

fn percent(part: i64, whole: i64) -> i64 {
    i64::try_from(i128::from(part) * 100 / i128::from(whole.max(1))).unwrap_or(100)
}

/// Scores a customer's orders. Amounts count in the currency of the first.
#[must_use]
pub fn score(orders: &[OrderConduct]) -> ReturnRisk {
    let currency_code = orders.first().map(|order| order.currency_code.clone()).unwrap_or_default();
    let mut risk = ReturnRisk { currency_code, ..ReturnRisk::default() };
    let (mut returned, mut returned_in_currency, mut wrong, mut not_back, mut kept) =
        <(i64, i64, i64, i64, i64)>::default();
    for order in orders {
        risk.orders += i64::from(order.shipped_units > 0);
        risk.shipped_units += order.shipped_units;
        risk.returned_units += order.returned_units;
        returned += i64::from(order.returned_units > 0);
        if order.currency_code == risk.currency_code {
            risk.shipped_minor += order.shipped_minor;
            risk.returned_minor += order.returned_minor;
            returned_in_currency += i64::from(order.returned_units > 0);
        }
        wrong += i64::from(order.wrong_goods);
        // Wrong goods sent for an exchange are one event, not two.
        not_back += i64::from(order.goods_not_back && !order.wrong_goods);
        kept += i64::from(order.refund_without_return);
    }
    let value_percent = percent(risk.returned_minor, risk.shipped_minor);
    // Either share alone misleads: units by cheap goods that fill an order, value by one dear item.
    let rate_percent = (percent(risk.returned_units, risk.shipped_units) + value_percent) / 2;
    let rate_points = if returned >= 3 { (rate_percent - 50).clamp(0, 40) * returned.min(6) / 4 } else { 0 };
    let is_value_counted = returned_in_currency >= 2 && value_percent >= 50;
    let value_step = VALUE_POINTS.into_iter().find(|(minor, _)| is_value_counted && risk.returned_minor >= *minor);
    let kept_points = if 4 * kept >= risk.orders { 15 * (kept - 1).clamp(0, 4) } else { 0 };
    let signals = [
        (ReturnRiskSignal::ReturnRate, rate_points, returned),
        (ReturnRiskSignal::ReturnedValue, value_step.map_or(0, |(_, points)| points), returned_in_currency),
        (ReturnRiskSignal::WrongGoods, 40 * wrong.min(2), wrong),
        (ReturnRiskSignal::GoodsNotBack, 30 * not_back.min(2), not_back),
        (ReturnRiskSignal::RefundsWithoutReturn, kept_points, kept),
    ];
    for (signal, points, orders) in signals.into_iter().filter(|(_, points, _)| *points > 0) {
        risk.reasons.push(ReturnRiskReason { signal: signal.into(), points, orders });
        risk.score = (risk.score + points).min(100);
    }
    risk.reasons.sort_by_key(|reason| std::cmp::Reverse(reason.points));
    let level = LEVELS.into_iter().find(|(lowest, _)| risk.score >= *lowest);
    risk.set_level(level.map_or(ReturnRiskLevel::Low, |(_, level)| level));
    risk
}

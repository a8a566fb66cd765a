//! Parses outbound requests into commands: sales, transfers, work, pickups, kits, labour, returns, refunds.
//!
//! Must not know: the node's state; the core checks requests against it.

use std::collections::BTreeMap;

use stockmesh_node_core::command as core;
use stockmesh_node_core::command::Command;
use stockmesh_node_core::outbound::views::PickListOf;
use stockmesh_node_core::site::{Asked, UnitGroup};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::{self, entered_currency, specified};
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::*;
use stockmesh_service::reasons::refund_reason;
use stockmesh_types::quantity::positive;
use stockmesh_types::{BusinessDate, MAX_QUANTITY, Money, NodeId, OrderId, Quantity, Reason, Reject, RequestId};

use super::parse::{document_id, lines, sale_line, text, units};
use super::parse_tenders;

/// Latest time that a request may name: some 200 years from now. Sums of times stay far within 64 bits.
pub(super) const MAX_TIME_MS: i64 = 8_000_000_000_000;
/// Longest reason for a price override, in characters.
const MAX_PRICE_REASON: usize = 200;
/// Scans of one kit.
const MAX_SCANS: usize = 2_000;

fn id(text: &str, field: &str) -> Result<OrderId, Reject> {
    OrderId::new(text).map_err(|reject| reject.field(field))
}

fn time(value: i64, field: &str) -> Result<Option<i64>, Reject> {
    if (0..=MAX_TIME_MS).contains(&value) {
        return Ok(Some(value).filter(|time| *time > 0));
    }
    Err(Reject::new(Reason::InvalidDate, format!("{field} is {value}: no time that can be")).field(field))
}

/// A quantity that may be 0.
fn count(value: i64, field: &str) -> Result<Quantity, Reject> {
    if value < 0 {
        return Err(Reject::new(Reason::QuantityNotPositive, format!("{field} is {value}")).field(field));
    }
    if value > MAX_QUANTITY {
        let message = format!("{field} is {value}, at most {MAX_QUANTITY}");
        return Err(Reject::new(Reason::QuantityTooLarge, message).field(field));
    }
    Ok(value)
}

fn reason(given: &str) -> Result<String, Reject> {
    if given.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, "reason is missing: say why").field("reason"));
    }
    text(given, "reason")
}

fn amount(money: &common::Money, field: &str) -> Result<Money, Reject> {
    let currency = entered_currency(&money.currency_code, &format!("{field}.currency_code"))?;
    let at = format!("{field}.minor");
    if money.minor <= 0 {
        return Err(Reject::new(Reason::AmountNegative, format!("{at} is {}: give more than 0", money.minor)).field(at));
    }
    if money.minor > convert::MAX_AMOUNT_MINOR {
        let message = format!("{at} is {}, at most {}", money.minor, convert::MAX_AMOUNT_MINOR);
        return Err(Reject::new(Reason::AmountTooLarge, message).field(at));
    }
    Ok(Money { currency, minor: money.minor })
}

/// `needs_lines`: the request has nothing else that makes it a sale.
fn sale(
    sale_id: OrderId,
    currency_code: &str,
    (given, needs_lines): (&[feed::CounterSaleLine], bool),
    (tender, details): (i32, Option<feed::SaleDetails>),
    sold_time_ms: i64,
) -> Result<core::CounterSale, Reject> {
    let currency = entered_currency(currency_code, "currency_code")?;
    let lines = if given.is_empty() && !needs_lines { Vec::new() } else { lines(given, sale_line)? };
    let currency_code = currency.code().to_owned();
    let mut paid = feed::SoldAtCounter { currency_code, lines: given.to_vec(), tender, details, ..Default::default() };
    parse_tenders::complete_sale(&mut paid)?;
    let sold_time_ms = time(sold_time_ms, "sold_time_ms")?;
    Ok(core::CounterSale { sale_id, currency, lines, tender: paid.tender(), sold_time_ms, details: paid.details })
}

fn sells_no_card(details: &Option<feed::SaleDetails>) -> bool {
    details.as_ref().is_none_or(|details| details.gift_cards.is_empty())
}

pub(super) fn sell(request: &SellRequest, stamp: RequestId) -> Result<Command, Reject> {
    let SellRequest {
        sale_id,
        currency_code,
        lines,
        tender,
        sold_time_ms,
        recall,
        price_reason,
        node: _,
        request_id: _,
        details,
    } = request;
    short_text(price_reason, MAX_PRICE_REASON, "price_reason")?;
    let sale_id = document_id(sale_id, stamp, "sale_id")?;
    let sale =
        sale(sale_id, currency_code, (lines, sells_no_card(details)), (*tender, details.clone()), *sold_time_ms)?;
    Ok(Command::Sell(core::Sell { sale, recall: *recall }))
}

pub(super) fn record_sale(request: &RecordSaleRequest, _: RequestId) -> Result<Command, Reject> {
    let RecordSaleRequest {
        sale_id,
        currency_code,
        lines,
        tender,
        sold_time_ms,
        price_reason,
        node: _,
        request_id: _,
        details,
        require_cover,
    } = request;
    short_text(price_reason, MAX_PRICE_REASON, "price_reason")?;
    let sale = sale(
        id(sale_id, "sale_id")?,
        currency_code,
        (lines, sells_no_card(details)),
        (*tender, details.clone()),
        *sold_time_ms,
    )?;
    if sale.sold_time_ms.is_none() {
        let message = "sold_time_ms is missing: say when the sale took place";
        return Err(Reject::new(Reason::MissingField, message).field("sold_time_ms"));
    }
    Ok(Command::RecordSale(core::RecordSale { sale, require_cover: *require_cover }))
}

pub(super) fn void_sale(request: &VoidSaleRequest, stamp: RequestId) -> Result<Command, Reject> {
    let VoidSaleRequest {
        sale_id,
        currency_code,
        lines,
        tender,
        sold_time_ms,
        reason: why,
        voided_time_ms,
        node: _,
        request_id: _,
    } = request;
    let sale = sale(id(sale_id, "sale_id")?, currency_code, (lines, false), (*tender, None), *sold_time_ms)?;
    let time_ms = (*voided_time_ms > 0).then(|| *voided_time_ms.max(sold_time_ms));
    Ok(Command::VoidSale(core::VoidSale {
        void_id: OrderId::new(&stamp.to_string())?,
        sale,
        reason: reason(why)?,
        terms: core::CounterTerms { time_ms, ..Default::default() },
    }))
}

pub(super) fn return_at_counter(request: &ReturnAtCounterRequest, stamp: RequestId) -> Result<Command, Reject> {
    let line = |line: &CounterReturnLine, at: &str| {
        let quantity = positive(line.quantity, &format!("{at}.quantity"))?;
        Ok(core::CounterReturnLine {
            stock_key: convert::stock_key(&line.stock_key, &format!("{at}.stock_key"))?,
            quantity,
            disposition: match line.disposition {
                0 => None,
                given => Some(specified(given, &format!("{at}.disposition"))?),
            },
            units: units(&line.units, quantity, &format!("{at}.units"))?,
            // Goods that stay with the customer, or have no receipt, are not counted by line.
            sale_line: if request.kept || request.without_receipt { 0 } else { line.sale_line },
        })
    };
    let refund = match &request.refund {
        None => None,
        Some(money) => Some((amount(money, "refund")?, parse_tenders::of_refund(request)?)),
    };
    let wrong = |field: &str, message: &str| Err(Reject::new(Reason::InvalidValue, message).field(field));
    if request.refund_due && refund.is_some() {
        return wrong("refund_due", "refund and refund_due are both set: give an amount, or have it worked out");
    }
    if request.has_happened {
        id(&request.return_id, "return_id")?;
        if request.refund_due {
            return wrong("has_happened", "a return that has happened names what was paid back");
        }
    } else if request.returned_time_ms != 0 {
        return wrong("returned_time_ms", "only a return that has happened states its time");
    }
    let terms = core::CounterTerms {
        has_happened: request.has_happened,
        time_ms: Some(request.returned_time_ms).filter(|time_ms| *time_ms > 0),
        details: request.details.clone(),
        known_price: request.known_price.as_ref().map(|price| amount(price, "known_price")).transpose()?,
        due: if request.refund_due { Some(parse_tenders::of_refund(request)?) } else { None },
        reason: request.reason.clone(),
        cashier: short_text(&request.cashier, 64, "cashier")?,
        ..core::CounterTerms::default()
    };
    let return_id = document_id(&request.return_id, stamp, "return_id")?;
    let is_here = request.sale_node.is_empty() || request.sale_node == request.node;
    if request.without_receipt {
        if !request.sale_id.is_empty() || !request.sale_node.is_empty() || request.kept {
            return wrong("without_receipt", "a return without a receipt names no sale, and its goods come back");
        }
        let lines = lines(&request.lines, line)?;
        if ![0, lines.len()].contains(&request.prices.len()) {
            return wrong("prices", "give one price for each line, or none");
        }
        let terms = core::CounterTerms { prices: request.prices.clone(), ..terms };
        return Ok(Command::ReturnWithoutReceipt(core::ReturnWithoutReceipt { return_id, lines, refund, terms }));
    }
    let sale_id = id(&request.sale_id, "sale_id")?;
    if request.kept {
        let Some((amount, tender)) = refund else {
            let message = "refund is missing: say what goes back for goods that the customer keeps";
            return Err(Reject::new(Reason::MissingField, message).field("refund"));
        };
        if !is_here {
            return wrong(
                "sale_node",
                "for goods that the customer keeps, the store that sold them pays something back",
            );
        }
        let (refund_id, lines) = (return_id, lines(&request.lines, line)?);
        return Ok(Command::AllowAtCounter(core::AllowAtCounter { refund_id, sale_id, lines, amount, tender, terms }));
    }
    let node = if is_here { &request.node } else { &request.sale_node };
    Ok(Command::ReturnAtCounter(core::ReturnAtCounter {
        return_id,
        sale_id,
        sale_node: NodeId::new(node).map_err(|reject| reject.field("sale_node"))?,
        lines: lines(&request.lines, line)?,
        refund,
        terms,
    }))
}

pub(super) fn receive_transfer(request: &ReceiveTransferRequest, stamp: RequestId) -> Result<Command, Reject> {
    let line = |line: &TransferReceiptLine, at: &str| {
        let in_line = |field: &str| format!("{at}.{field}");
        if line.line == 0 {
            let message = "line is missing: lines of a transfer are numbered from 1";
            return Err(Reject::new(Reason::MissingField, message).field(in_line("line")));
        }
        let quantity = count(line.quantity, &in_line("quantity"))?;
        let damaged = count(line.damaged, &in_line("damaged"))?;
        let short = count(line.short, &in_line("short"))?;
        let entered = match &line.entered {
            None => None,
            given => Asked::of_wire(quantity, given).map_err(|reject| reject.within(at))?.entered,
        };
        if quantity + damaged + short == 0 && entered.is_none() {
            let message = "nothing arrived and nothing is missing: leave the line out";
            return Err(Reject::new(Reason::QuantityNotPositive, message).field(in_line("quantity")));
        }
        Ok(core::TransferReceiptLine {
            line: line.line,
            stock_key: convert::stock_key(&line.stock_key, &in_line("stock_key"))?,
            quantity,
            damaged,
            short,
            units: UnitGroup::of_wire(&line.units, &in_line("units"))?,
            entered,
        })
    };
    Ok(Command::ReceiveTransfer(core::ReceiveTransfer {
        receipt_id: document_id(&request.receipt_id, stamp, "receipt_id")?,
        transfer_id: id(&request.transfer_id, "transfer_id")?,
        source_node: NodeId::new(&request.source_node).map_err(|reject| reject.field("source_node"))?,
        lines: lines(&request.lines, line)?,
    }))
}

fn ship_lines(given: &[ShipLine], may_substitute: bool) -> Result<Vec<core::ShipLine>, Reject> {
    // Refuses too few or too many lines.
    lines(given, |_, _| Ok(()))?;
    let line = |(n, line): (usize, &ShipLine)| {
        let at = |field: &str| format!("lines[{n}].{field}");
        let allocation = convert::allocation_id(&line.allocation, &at("allocation"))?;
        let quantity = positive(line.quantity, &at("quantity"))?;
        if line.substitute.is_some() && !may_substitute {
            let message = "what is set aside is handed over as it is";
            return Err(Reject::new(Reason::InvalidValue, message).field(at("substitute")));
        }
        let substitute = match &line.substitute {
            None => None,
            given => Some(convert::stock_key(given, &at("substitute"))?),
        };
        let units = UnitGroup::of_wire(&line.units, &at("units"))?;
        Ok(core::ShipLine { allocation, quantity, substitute, units })
    };
    given.iter().enumerate().map(line).collect()
}

pub(super) fn ship(request: &ShipItemsRequest, stamp: RequestId) -> Result<Command, Reject> {
    let lines = ship_lines(&request.lines, true)?;
    Ok(Command::ShipItems(core::ShipItems {
        shipment_id: document_id(&request.shipment_id, stamp, "shipment_id")?,
        lines,
        carrier: text(&request.carrier, "carrier")?,
        tracking: text(&request.tracking, "tracking")?,
    }))
}

pub(super) fn hold(request: &HoldFulfillmentOrderRequest, _: RequestId) -> Result<Command, Reject> {
    let (order_id, reason) = (id(&request.order_id, "order_id")?, reason(&request.reason)?);
    Ok(Command::HoldFulfillmentOrder(core::HoldFulfillmentOrder { order_id, reason }))
}

pub(super) fn resume(request: &ResumeFulfillmentOrderRequest, _: RequestId) -> Result<Command, Reject> {
    let order_id = id(&request.order_id, "order_id")?;
    Ok(Command::ResumeFulfillmentOrder(core::ResumeFulfillmentOrder { order_id }))
}

pub(super) fn reject(request: &RejectFulfillmentOrderRequest, _: RequestId) -> Result<Command, Reject> {
    let (order_id, reason) = (id(&request.order_id, "order_id")?, specified(request.reason, "reason")?);
    Ok(Command::RejectFulfillmentOrder(core::RejectFulfillmentOrder { order_id, reason }))
}

pub(super) fn create_wave(request: &CreateWaveRequest, _: RequestId) -> Result<Command, Reject> {
    let Some(cut_off_time_ms) = time(request.cut_off_time_ms, "cut_off_time_ms")? else {
        return Err(Reject::new(Reason::MissingField, "cut_off_time_ms is missing").field("cut_off_time_ms"));
    };
    let max_allocations = match request.max_allocations as usize {
        0 => core::MAX_WAVE,
        given if given <= core::MAX_WAVE => given,
        given => {
            let message = format!("max_allocations is {given}, at most {}", core::MAX_WAVE);
            return Err(Reject::new(Reason::InvalidValue, message).field("max_allocations"));
        }
    };
    let accepted_until_ms = time(request.accepted_until_ms, "accepted_until_ms")?;
    Ok(Command::CreateWave(core::CreateWave { cut_off_time_ms, accepted_until_ms, max_allocations }))
}

pub(super) fn short_pick(request: &ReportShortPickRequest, _: RequestId) -> Result<Command, Reject> {
    Ok(Command::ReportShortPick(core::ReportShortPick {
        allocation: convert::allocation_id(&request.allocation, "allocation")?,
        found: count(request.found, "found")?,
        reason: specified(request.reason, "reason")?,
    }))
}

pub(super) fn pick_weighed(request: &PickWeighedRequest, _: RequestId) -> Result<Command, Reject> {
    Ok(Command::PickWeighed(core::PickWeighed {
        allocation: convert::allocation_id(&request.allocation, "allocation")?,
        weight_grams: positive(request.weight_grams, "weight_grams")?,
    }))
}

/// 6 to 12 digits.
fn code(given: &str) -> Result<String, Reject> {
    if (6..=12).contains(&given.len()) && given.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(given.to_owned());
    }
    // The message does not repeat the code: a nearly right one is a secret too.
    Err(Reject::new(Reason::InvalidValue, "a code has 6 to 12 digits").field("code"))
}

/// A request id is random and used once, so it is good enough as a salt.
fn salt(stamp: RequestId) -> Vec<u8> {
    stamp.to_string().into_bytes()
}

pub(super) fn stage_pickup(request: &StagePickupRequest, stamp: RequestId) -> Result<Command, Reject> {
    Ok(Command::StagePickup(core::StagePickup {
        pickup_id: document_id(&request.pickup_id, stamp, "pickup_id")?,
        order_id: id(&request.order_id, "order_id")?,
        ready_time_ms: time(request.ready_time_ms, "ready_time_ms")?,
        expires_time_ms: time(request.expires_time_ms, "expires_time_ms")?,
        // Without one, the desk's is taken.
        code: if request.code.is_empty() { String::new() } else { code(&request.code)? },
        salt: salt(stamp),
        desk_code: None,
    }))
}

pub(super) fn replace_code(request: &ReplacePickupCodeRequest, stamp: RequestId) -> Result<Command, Reject> {
    let (pickup_id, code) = (id(&request.pickup_id, "pickup_id")?, code(&request.code)?);
    Ok(Command::ReplacePickupCode(core::ReplacePickupCode { pickup_id, code, salt: salt(stamp) }))
}

pub(super) fn hand_over(request: &HandOverPickupRequest, stamp: RequestId) -> Result<Command, Reject> {
    let lines = if request.lines.is_empty() { Vec::new() } else { ship_lines(&request.lines, false)? };
    Ok(Command::HandOverPickup(core::HandOverPickup {
        pickup_id: id(&request.pickup_id, "pickup_id")?,
        code: code(&request.code)?,
        shipment_id: document_id(&request.shipment_id, stamp, "shipment_id")?,
        lines,
        proxy: request.proxy,
        age_checked: request.age_checked,
    }))
}

pub(super) fn expire_pickups(_: &ExpirePickupsRequest, _: RequestId) -> Result<Command, Reject> {
    Ok(Command::ExpirePickups(core::ExpirePickups))
}

pub(super) fn assemble(request: &AssembleKitsRequest, stamp: RequestId) -> Result<Command, Reject> {
    if request.scans.len() > MAX_SCANS {
        let message = format!("{} scans, at most {MAX_SCANS}: put fewer kits together at once", request.scans.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("scans"));
    }
    Ok(Command::AssembleKits(core::AssembleKits {
        conversion_id: document_id(&request.conversion_id, stamp, "conversion_id")?,
        kit: convert::stock_key(&request.kit, "kit")?,
        kits: positive(request.kits, "kits")?,
        scans: request.scans.clone(),
        recall: request.recall,
    }))
}

pub(super) fn disassemble(request: &DisassembleKitsRequest, stamp: RequestId) -> Result<Command, Reject> {
    Ok(Command::DisassembleKits(core::DisassembleKits {
        conversion_id: document_id(&request.conversion_id, stamp, "conversion_id")?,
        kit: convert::stock_key(&request.kit, "kit")?,
        kits: positive(request.kits, "kits")?,
    }))
}

pub(super) fn set_capacity(request: &SetCapacityRequest, _: RequestId) -> Result<Command, Reject> {
    let mut hours = BTreeMap::new();
    for (n, SetHourCapacity { hour, capacity_units }) in request.hours.iter().enumerate() {
        let at = |field: &str| format!("hours[{n}].{field}");
        if *hour > 23 {
            return Err(Reject::new(Reason::InvalidValue, format!("hour is {hour}: 0 to 23")).field(at("hour")));
        }
        if hours.insert(*hour, count(*capacity_units, &at("capacity_units"))?).is_some() {
            return Err(Reject::new(Reason::DuplicateLine, format!("hour {hour} stands twice")).field(at("hour")));
        }
    }
    Ok(Command::SetCapacity(core::SetCapacity {
        date: BusinessDate::parse(&request.date).map_err(|reject| reject.field("date"))?,
        day_units: count(request.day_capacity_units, "day_capacity_units")?,
        hours,
    }))
}

pub(super) fn finish(request: &FinishDispositionRequest, stamp: RequestId) -> Result<Command, Reject> {
    let quantity = positive(request.quantity, "quantity")?;
    Ok(Command::FinishDisposition(core::FinishDisposition {
        finish_id: document_id(&request.finish_id, stamp, "finish_id")?,
        return_id: id(&request.return_id, "return_id")?,
        disposition: specified(request.disposition, "disposition")?,
        quantity,
        outcome: specified(request.outcome, "outcome")?,
        units: units(&request.units, quantity, "units")?,
    }))
}

pub(super) fn refund(request: &RequestRefundRequest, stamp: RequestId) -> Result<Command, Reject> {
    if request.line == 0 {
        let message = "line is missing: lines of an order are numbered from 1";
        return Err(Reject::new(Reason::MissingField, message).field("line"));
    }
    let return_id = match request.return_id.as_str() {
        "" => None,
        given => Some(id(given, "return_id")?),
    };
    Ok(Command::RequestRefund(core::RequestRefund {
        refund_id: document_id(&request.refund_id, stamp, "refund_id")?,
        order_id: id(&request.order_id, "order_id")?,
        line: request.line,
        quantity: positive(request.quantity, "quantity")?,
        reason: if request.reason == 0 && !request.reason_code.is_empty() {
            refund_reason(&request.reason_code, return_id.is_some())
        } else {
            specified(request.reason, "reason")?
        },
        return_id,
        amount: request.amount.as_ref().map(|money| amount(money, "amount")).transpose()?,
        pay_offline: if request.pay_offline { Some(parse_tenders::tender(request.tender)?) } else { None },
        limit: None,
        cashier: short_text(&request.cashier, 64, "cashier")?,
        reason_code: request.reason_code.clone(),
        fee_ppm: 0,
    }))
}

pub(super) fn approve_refund(request: &ApproveRefundRequest, _: RequestId) -> Result<Command, Reject> {
    let refund_id = id(&request.refund_id, "refund_id")?;
    Ok(Command::ApproveRefund(core::ApproveRefund { refund_id, kept_limit: None, returned_limit: None }))
}

pub(super) fn reject_refund(request: &RejectRefundRequest, _: RequestId) -> Result<Command, Reject> {
    let note = short_text(&request.note, 200, "note")?;
    Ok(Command::RejectRefund(core::RejectRefund { refund_id: id(&request.refund_id, "refund_id")?, note }))
}

fn short_text(given: &str, longest: usize, field: &str) -> Result<String, Reject> {
    convert::short_text(given, longest, field)?;
    Ok(given.to_owned())
}

/// Subject of a pick list: either a wave or an order.
pub(super) fn pick_list_of(wave: u64, order_id: &str) -> Result<PickListOf, Reject> {
    match (wave, order_id) {
        (0, "") => {
            let message = "wave or order_id is missing: say what the pick list is of";
            Err(Reject::new(Reason::MissingField, message).field("wave"))
        }
        (wave, "") => Ok(PickListOf::Wave(wave)),
        (0, order) => Ok(PickListOf::Order(id(order, "order_id")?)),
        _ => {
            let message = "wave and order_id are both set: a pick list is of one of them";
            Err(Reject::new(Reason::InvalidValue, message).field("order_id"))
        }
    }
}

//! Parses requests into commands. Each field is validated separately, and a refusal names the field's path (`lines[2].quantity`).
//!
//! Must not know: the node's state. The core refuses requests that contradict it.

use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, UnitGroup};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::{self, check_price, entered_currency, specified};
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::*;
use stockmesh_types::quantity::{change, positive};
use stockmesh_types::{Grade, ItemId, Money, NodeId, OrderId, Quantity, Reason, Reject, RequestId, StockKey};

use crate::actor::MAX_LINES;

/// Longest free text.
const MAX_TEXT: usize = 64;

/// A document id. Defaults to the request id.
pub(super) fn document_id(text: &str, request: RequestId, field: &str) -> Result<OrderId, Reject> {
    if text.is_empty() {
        return OrderId::new(&request.to_string());
    }
    OrderId::new(text).map_err(|reject| reject.field(field))
}

fn optional_id(text: &str, field: &str) -> Result<Option<OrderId>, Reject> {
    if text.is_empty() {
        return Ok(None);
    }
    OrderId::new(text).map(Some).map_err(|reject| reject.field(field))
}

pub(super) fn lines<T, U>(given: &[T], parse: impl Fn(&T, &str) -> Result<U, Reject>) -> Result<Vec<U>, Reject> {
    if given.is_empty() {
        return Err(Reject::new(Reason::MissingField, "lines is empty: give one line or more").field("lines"));
    }
    if given.len() > MAX_LINES {
        let message = format!("{} lines, at most {MAX_LINES}", given.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
    }
    given.iter().enumerate().map(|(n, line)| parse(line, &format!("lines[{n}]"))).collect()
}

pub(super) fn text(given: &str, field: &str) -> Result<String, Reject> {
    let characters = given.chars().count();
    if characters > MAX_TEXT {
        let message = format!("{field} has {characters} characters, at most {MAX_TEXT}");
        return Err(Reject::new(Reason::TextTooLong, message).field(field));
    }
    if given.chars().any(char::is_control) {
        return Err(Reject::new(Reason::InvalidValue, format!("{field} has control characters")).field(field));
    }
    Ok(given.to_owned())
}

/// ReceiveStock.
///
/// # Errors
/// A reject that names the invalid field.
pub fn receive(request: &ReceiveStockRequest, id: RequestId) -> Result<Command, Reject> {
    let command = ReceiveStock {
        receipt_id: document_id(&request.receipt_id, id, "receipt_id")?,
        kind: specified(request.kind, "kind")?,
        reference: text(&request.reference, "reference")?,
        lines: lines(&request.lines, |line, at| receipt_line(line, at, !request.inbound_id.is_empty()))?,
        inbound: optional_id(&request.inbound_id, "inbound_id")?,
    };
    let mut currencies = command.lines.iter().enumerate().filter_map(|(n, line)| Some((n, line.cost?.currency)));
    if let Some((_, first)) = currencies.next()
        && let Some((n, other)) = currencies.find(|(_, other)| *other != first)
    {
        let message = format!("cost is in {other}, that of the first line in {first}");
        return Err(Reject::new(Reason::CurrencyMismatch, message).field(format!("lines[{n}].cost.currency_code")));
    }
    Ok(Command::ReceiveStock(command))
}

fn receipt_line(line: &feed::ReceiptLine, at: &str, inbound: bool) -> Result<ReceiptLine, Reject> {
    let in_line = |field: &str| format!("{at}.{field}");
    let stock_key = convert::stock_key(&line.stock_key, &in_line("stock_key"))?;
    let quantity = Asked::of_wire(line.quantity, &line.entered).map_err(|reject| reject.within(at))?;
    let units = UnitGroup::of_wire(&line.units, &in_line("units"))?;
    if inbound && line.inbound_line == 0 {
        let message = "inbound_line is missing: lines of an expected receipt are numbered from 1";
        return Err(Reject::new(Reason::MissingField, message).field(in_line("inbound_line")));
    }
    if !inbound && line.inbound_line != 0 {
        let message = "inbound_line is set, and the receipt names no inbound_id";
        return Err(Reject::new(Reason::InvalidValue, message).field(in_line("inbound_line")));
    }
    let condition = match line.condition {
        0 => ReceivedCondition::Sellable,
        other => match specified::<common::Condition>(other, &in_line("condition"))? {
            common::Condition::Unspecified | common::Condition::Sellable => ReceivedCondition::Sellable,
            common::Condition::Quarantined => ReceivedCondition::Quarantined,
            common::Condition::Damaged => ReceivedCondition::Damaged,
            common::Condition::ReturnPending => {
                let message = "returned goods are booked by ReceiveReturn";
                return Err(Reject::new(Reason::InvalidValue, message).field(in_line("condition")));
            }
            common::Condition::InReceiving => {
                let message = "what is held in receiving follows from the expected receipt: name it with inbound_id";
                return Err(Reject::new(Reason::InvalidValue, message).field(in_line("condition")));
            }
        },
    };
    let cost = match &line.cost {
        None if inbound => None,
        cost => Some(receipt_cost(convert::required(cost, &in_line("cost"))?, at)?),
    };
    Ok(ReceiptLine { stock_key, quantity, condition, cost, inbound_line: line.inbound_line, units })
}

fn receipt_cost(cost: &common::Money, at: &str) -> Result<Money, Reject> {
    let in_line = |field: &str| format!("{at}.{field}");
    let minor = cost.minor;
    let amount = in_line("cost.minor");
    if minor < 0 {
        return Err(Reject::new(Reason::AmountNegative, format!("cost is {minor} minor units")).field(amount));
    }
    if minor > convert::MAX_AMOUNT_MINOR {
        let message = format!("cost is {minor} minor units, at most {}", convert::MAX_AMOUNT_MINOR);
        return Err(Reject::new(Reason::AmountTooLarge, message).field(amount));
    }
    let currency = entered_currency(&cost.currency_code, &in_line("cost.currency_code"))?;
    Ok(Money { currency, minor })
}

/// SellAtCounter: a sale that recalls no units.
///
/// # Errors
/// A reject that names the invalid field.
pub fn sell(request: &SellAtCounterRequest, id: RequestId) -> Result<Command, Reject> {
    let sold_time_ms = request.sold_time_ms;
    if sold_time_ms < 0 {
        let message = format!("sold_time_ms is {sold_time_ms}, before 1970");
        return Err(Reject::new(Reason::InvalidDate, message).field("sold_time_ms"));
    }
    Ok(Command::Sell(Sell::plain(CounterSale {
        sale_id: document_id(&request.sale_id, id, "sale_id")?,
        currency: entered_currency(&request.currency_code, "currency_code")?,
        lines: lines(&request.lines, sale_line)?,
        tender: super::parse_tenders::tender(request.tender)?,
        sold_time_ms: Some(sold_time_ms).filter(|time| *time > 0),
        details: None,
    })))
}

pub(super) fn sale_line(line: &feed::CounterSaleLine, at: &str) -> Result<SaleLine, Reject> {
    let stock_key = convert::stock_key(&line.stock_key, &format!("{at}.stock_key"))?;
    let quantity = positive(line.quantity, &format!("{at}.quantity"))?;
    let field = format!("{at}.price");
    check_price(&line.price, &field)?;
    let price = convert::required(&line.price, &field)?.clone();
    let units = UnitGroup::of_wire(&line.units, &format!("{at}.units"))?;
    let named = UnitGroup::total(&units);
    if !units.is_empty() && named != quantity {
        let message = format!("{named} units are named, quantity is {quantity}");
        return Err(Reject::new(Reason::UnitsMismatch, message).field(format!("{at}.units")));
    }
    Ok(SaleLine {
        bundle: line.bundle.chars().take(200).collect(),
        stock_key,
        quantity,
        price,
        units,
        promotions: super::parse_tenders::promotions(&line.promotions, at)?,
    })
}

/// PickItems.
///
/// # Errors
/// A reject that names the invalid field.
pub fn pick(request: &PickItemsRequest, _: RequestId) -> Result<Command, Reject> {
    Ok(Command::PickItems(PickItems {
        allocation: convert::allocation_id(&request.allocation, "allocation")?,
        quantity: positive(request.quantity, "quantity")?,
    }))
}

/// PackItems.
///
/// # Errors
/// A reject that names the invalid field.
pub fn pack(request: &PackItemsRequest, _: RequestId) -> Result<Command, Reject> {
    Ok(Command::PackItems(PackItems {
        allocation: convert::allocation_id(&request.allocation, "allocation")?,
        quantity: positive(request.quantity, "quantity")?,
    }))
}

/// DeclineAllocation.
///
/// # Errors
/// A reject that names the invalid field.
pub fn decline(request: &DeclineAllocationRequest, _: RequestId) -> Result<Command, Reject> {
    let allocation = convert::allocation_id(&request.allocation, "allocation")?;
    let quantity = positive(request.quantity, "quantity")?;
    match (specified(request.reason, "reason")?, request.hold_for_count) {
        (reason, false) => Ok(Command::DeclineAllocation(DeclineAllocation { allocation, quantity, reason })),
        (feed::DeclineReason::NotFound, true) => Ok(Command::ReportMissing(ReportMissing { allocation, quantity })),
        (_, true) => {
            Err(Reject::new(Reason::InvalidValue, "only units that were not found are counted").field("hold_for_count"))
        }
    }
}

/// AdjustStock.
///
/// # Errors
/// A reject that names the invalid field.
pub fn adjust(request: &AdjustStockRequest, id: RequestId) -> Result<Command, Reject> {
    Ok(Command::AdjustStock(AdjustStock {
        adjustment_id: OrderId::new(&id.to_string())?,
        stock_key: convert::stock_key(&request.stock_key, "stock_key")?,
        delta: change(request.delta, "delta")?,
        reason: specified(request.reason, "reason")?,
        reference: text(&request.reference, "reference")?,
        entered: Asked::of_wire(1, &request.entered)?.entered,
        units: UnitGroup::of_wire(&request.units, "units")?,
    }))
}

/// ReceiveReturn.
///
/// # Errors
/// A reject that names the invalid field.
pub fn receive_return(request: &ReceiveReturnRequest, id: RequestId) -> Result<Command, Reject> {
    let bought_on = match (request.order_id.as_str(), request.sale_id.as_str()) {
        ("", "") => {
            let message = "order_id or sale_id is missing: say what the goods were bought on";
            return Err(Reject::new(Reason::MissingField, message).field("order_id"));
        }
        (order, "") => {
            if request.line == 0 {
                let message = "line is missing: lines of an order are numbered from 1";
                return Err(Reject::new(Reason::MissingField, message).field("line"));
            }
            let order_id = OrderId::new(order).map_err(|reject| reject.field("order_id"))?;
            BoughtOn::Order { order_id, line: request.line }
        }
        ("", sale) => {
            let sale_id = OrderId::new(sale).map_err(|reject| reject.field("sale_id"))?;
            let node = NodeId::new(&request.sale_node).map_err(|reject| reject.field("sale_node"))?;
            BoughtOn::Sale { sale_id, node }
        }
        _ => {
            let message = "order_id and sale_id are both set: goods were bought on one of them";
            return Err(Reject::new(Reason::InvalidValue, message).field("sale_id"));
        }
    };
    let return_id = document_id(&request.return_id, id, "return_id")?;
    let stock_key = convert::stock_key(&request.stock_key, "stock_key")?;
    let quantity = positive(request.quantity, "quantity")?;
    let origin = origin(request, quantity)?;
    Ok(Command::ReceiveReturn(ReceiveReturn { return_id, bought_on, stock_key, quantity, origin }))
}

fn origin(request: &ReceiveReturnRequest, quantity: Quantity) -> Result<Origin, Reject> {
    let optional =
        |given: &str, field: &str| optional_id(given, field).map(|id| id.map(String::from).unwrap_or_default());
    let shipment_node = match request.shipment_node.as_str() {
        "" => String::new(),
        node => NodeId::new(node).map_err(|reject| reject.field("shipment_node"))?.to_string(),
    };
    if request.shipment_id.is_empty() != shipment_node.is_empty() {
        let message = "shipment_id and shipment_node go together: a shipment number is unique at its node only";
        return Err(Reject::new(Reason::MissingField, message).field("shipment_node"));
    }
    Ok(Origin {
        authorisation_id: optional(&request.authorisation_id, "authorisation_id")?,
        shipment_id: optional(&request.shipment_id, "shipment_id")?,
        shipment_node,
        units: units(&request.units, quantity, "units")?,
        reason_code: request.reason.clone(),
        currency_code: String::new(),
        sale_line: 0,
    })
}

/// InspectReturn.
///
/// # Errors
/// A reject that names the invalid field.
pub fn inspect_return(request: &InspectReturnRequest, id: RequestId) -> Result<Command, Reject> {
    let return_id = OrderId::new(&request.return_id).map_err(|reject| reject.field("return_id"))?;
    let quantity = positive(request.quantity, "quantity")?;
    let disposition = specified(request.disposition, "disposition")?;
    let units = units(&request.units, quantity, "units")?;
    let inspection_id = document_id(&request.inspection_id, id, "inspection_id")?;
    Ok(Command::InspectReturn(InspectReturn { inspection_id, return_id, quantity, disposition, units }))
}

/// Parses the identities of units that accompany a quantity.
pub(super) fn units(
    given: &[common::UnitGroup],
    quantity: Quantity,
    field: &str,
) -> Result<Vec<common::UnitGroup>, Reject> {
    let groups = UnitGroup::of_wire(given, field)?;
    let named = UnitGroup::total(&groups);
    if !groups.is_empty() && named != quantity {
        let message = format!("{named} units are named, quantity is {quantity}");
        return Err(Reject::new(Reason::UnitsMismatch, message).field(field));
    }
    Ok(given.to_vec())
}

/// Encodes a stock key for a page token. The separator is a character that no part may contain.
pub(crate) fn token_of_stock_key(key: &StockKey) -> String {
    let StockKey { item, grade, owner, shelf_life_class } = key;
    let grade = match grade {
        Grade::New => "new",
        Grade::Refurbished => "refurbished",
    };
    format!("{item}|{grade}|{owner}|{shelf_life_class}")
}

pub(crate) fn stock_key_of_token(text: &str) -> Result<StockKey, Reject> {
    let wrong = || Reject::new(Reason::InvalidPageToken, "the page token is not one of this list").field("page_token");
    let parts: Vec<&str> = text.split('|').collect();
    let [item, grade, owner, class] = parts.as_slice() else { return Err(wrong()) };
    let grade = match *grade {
        "new" => Grade::New,
        "refurbished" => Grade::Refurbished,
        _ => return Err(wrong()),
    };
    let item = ItemId::new(item).map_err(|_| wrong())?;
    StockKey::new(item, grade, (*owner).to_owned(), (*class).to_owned()).map_err(|_| wrong())
}

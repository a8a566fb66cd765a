//! Tests requests with one invalid field: the refusal names the field and the reason, and nothing changes.

// Some requests have no more fields than a row gives.
#![allow(clippy::needless_update)]

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::count_service_server::CountService;
use stockmesh_proto::node::v1::counter_service_server::CounterService;
use stockmesh_proto::node::v1::exception_service_server::ExceptionService;
use stockmesh_proto::node::v1::fulfillment_service_server::FulfillmentService;
use stockmesh_proto::node::v1::inbound_service_server::InboundService;
use stockmesh_proto::node::v1::kit_service_server::KitService;
use stockmesh_proto::node::v1::labour_service_server::LabourService;
use stockmesh_proto::node::v1::node_service_server::NodeService;
use stockmesh_proto::node::v1::pickup_service_server::PickupService;
use stockmesh_proto::node::v1::return_service_server::ReturnService;
use stockmesh_proto::node::v1::stock_service_server::StockService;
use stockmesh_proto::node::v1::transfer_service_server::TransferService;
use stockmesh_proto::node::v1::*;
use stockmesh_types::Reason;
use tonic::Request;

use super::{node, sale_lines};
use crate::common::{NOON, allocation};
use crate::host::{id, refusal, run, stock_key};

/// A time that no clock will show.
const NEVER: i64 = i64::MAX;
const TOO_MANY: i64 = i64::MAX;

/// A request with one field spoilt.
fn spoilt<T: Clone>(good: &T, spoil: fn(&mut T)) -> Request<T> {
    let mut request = good.clone();
    spoil(&mut request);
    Request::new(request)
}

/// A request to this node with the given fields.
macro_rules! good {
    ($request:ident { $($field:ident: $value:expr),* $(,)? }) => {
        $request { node: node(), request_id: id(700), $($field: $value,)* ..Default::default() }
    };
}

/// Sends a request once for each row, with that row's field spoilt.
macro_rules! refused {
    ($api:ident.$method:ident($good:expr): $($spoil:expr => $reason:ident $field:literal),+ $(,)?) => {{
        let good = $good;
        $({
            let refused = refusal($api.$method(spoilt(&good, $spoil)).await);
            let method = stringify!($method);
            assert_eq!((method, refused), (method, (Some(Reason::$reason), $field.to_owned())));
        })+
    }};
}

fn group(quantity: i64, serials: &[&str]) -> wire::UnitGroup {
    wire::UnitGroup { quantity, serials: serials.iter().map(ToString::to_string).collect(), ..Default::default() }
}

fn cases(quantity: i64) -> Option<wire::EnteredQuantity> {
    Some(wire::EnteredQuantity { quantity, pack: "case".into() })
}

async fn everything(api: &impl NodeService) -> (ListStockResponse, ListTasksResponse) {
    let stock = api.list_stock(Request::new(ListStockRequest { node: node(), ..Default::default() }));
    let tasks = api.list_tasks(Request::new(ListTasksRequest { node: node(), ..Default::default() }));
    (stock.await.unwrap().into_inner(), tasks.await.unwrap().into_inner())
}

#[test]
fn a_list_is_narrowed_down_by_what_the_node_knows() {
    run(async |api| {
        let all = everything(&api).await.0;
        let known = ListStockRequest { node: node(), item: "A".into(), ..Default::default() };
        assert_eq!(api.list_stock(Request::new(known.clone())).await.unwrap().into_inner(), all);
        refused!(api.list_stock(known): |r| r.item = "B-17".into() => UnknownItem "item");
        refused!(api.list_holdings(ListHoldingsRequest { node: node(), ..Default::default() }):
            |r| r.item = "B-17".into() => UnknownItem "item",
            |r| r.bin = "Z-99".into() => UnknownBin "bin",
        );
        refused!(api.list_serials(ListSerialsRequest { node: node(), ..Default::default() }):
            |r| r.item = "B-17".into() => UnknownItem "item",
        );
        refused!(api.list_movements(ListMovementsRequest { node: node(), ..Default::default() }):
            |r| r.item = "B-17".into() => UnknownItem "item",
            |r| r.stock_key = stock_key("B-17") => UnknownItem "item",
        );
        refused!(api.list_bins(ListBinsRequest { node: node(), ..Default::default() }):
            |r| r.zone = "attic".into() => UnknownBin "zone",
        );
        refused!(api.list_counts(ListCountsRequest { node: node(), ..Default::default() }):
            |r| r.state = 99 => UnspecifiedEnum "state",
        );
        refused!(api.list_exceptions(ListExceptionsRequest { node: node(), ..Default::default() }):
            |r| r.code = 9_999 => UnspecifiedEnum "code",
        );
    });
}

#[test]
fn what_is_wrong_with_stock_and_counts_is_named() {
    run(async |api| {
        let before = everything(&api).await;
        refused!(api.move_stock(good!(MoveStockRequest {
            stock_key: stock_key("A"),
            quantity: 1,
            from: wire::Condition::Sellable.into(),
            to: wire::Condition::Damaged.into(),
            reason: feed::MoveReason::Damage.into(),
        })):
            |r| r.stock_key = None => MissingField "stock_key",
            |r| r.stock_key = stock_key("A B") => InvalidId "stock_key.item",
            |r| r.quantity = 0 => QuantityNotPositive "quantity",
            |r| r.quantity = TOO_MANY => QuantityTooLarge "quantity",
            |r| r.entered = cases(0) => QuantityNotPositive "entered.quantity",
            |r| r.from = 0 => MissingField "from",
            |r| r.from = 99 => UnspecifiedEnum "from",
            |r| r.to = 99 => UnspecifiedEnum "to",
            |r| r.reason = 0 => UnspecifiedEnum "reason",
            |r| r.reference = "x".repeat(65) => TextTooLong "reference",
            |r| r.units = vec![group(1, &["s 1"])] => InvalidId "units[0].serials",
            |r| r.units = vec![group(2, &["s1"])] => UnitsMismatch "units[0].serials",
            |r| r.units = vec![group(1, &["s1"]), group(1, &["s1"])] => DuplicateLine "units[1].serials",
            |r| r.units = vec![group(1, &[]); 101] => TooManyLines "units",
        );
        refused!(api.put_away_stock(good!(PutAwayStockRequest { stock_key: stock_key("A"), quantity: 1 })):
            |r| r.condition = 99 => UnspecifiedEnum "condition",
            |r| r.to_bin = "A 1".into() => InvalidId "to_bin",
        );
        refused!(api.recall_units(good!(RecallUnitsRequest { stock_key: stock_key("A"), quantity: 1 })):
            |r| r.quantity = -1 => QuantityNotPositive "quantity",
            |r| r.reference = "a\nb".into() => InvalidValue "reference",
        );
        let bin = |bin: &str| feed::Bin { bin: bin.into(), ..Default::default() };
        refused!(api.set_bins(good!(SetBinsRequest { set: vec![bin("A-1"), bin("A-2")] })):
            |r| r.set.clear() => MissingField "set",
            |r| r.set[1].bin = String::new() => MissingField "set[1].bin",
            |r| r.set[1].zone = "Z 1".into() => InvalidId "set[1].zone",
            |r| r.set = vec![feed::Bin::default(); 201] => TooManyLines "set",
            |r| r.removed = vec!["B-1".into(), String::new()] => MissingField "removed[1]",
            |r| r.removed = vec!["A-1".into()] => DuplicateLine "set",
        );
        refused!(api.adjust_stock(good!(AdjustStockRequest {
            stock_key: stock_key("A"),
            delta: -1,
            reason: feed::AdjustReason::Loss.into(),
        })):
            |r| r.delta = i64::MIN => QuantityTooLarge "delta",
            |r| r.reason = 0 => UnspecifiedEnum "reason",
        );
        refused!(api.resolve_exception(good!(ResolveExceptionRequest {
            exception_id: "x1-1".into(),
            resolution: "found".into(),
        })):
            |r| r.exception_id = "x1-01".into() => UnknownException "exception_id",
            |r| r.resolution = String::new() => MissingField "resolution",
            |r| r.serials = vec!["s".into(); 501] => TooManyLines "serials",
            |r| r.serials = vec![String::new()] => MissingField "serials",
        );
        refused!(api.close_inbound(good!(CloseInboundRequest { inbound_id: "po/1".into() })):
            |r| r.inbound_id = "po 1".into() => InvalidId "inbound_id",
        );
        refused!(api.resolve_receipt_difference(good!(ResolveReceiptDifferenceRequest {
            exception_id: "x1-1".into(),
            decision: feed::ReceiptDecision::Accept.into(),
        })):
            |r| r.exception_id = String::new() => UnknownException "exception_id",
            |r| r.quantity = -1 => QuantityNotPositive "quantity",
            |r| r.decision = 0 => UnspecifiedEnum "decision",
        );
        let scope = feed::CountScope { stock_keys: vec![stock_key("A").unwrap_or_default()], ..Default::default() };
        refused!(api.request_count(good!(RequestCountRequest { scope: Some(scope) })):
            |r| r.scope = None => MissingField "scope",
            |r| r.scope.as_mut().unwrap().stock_keys.push(Default::default()) => MissingField "scope.stock_keys[1].item",
            |r| r.scope.as_mut().unwrap().stock_keys = vec![Default::default(); 201] => TooManyLines "scope.stock_keys",
            |r| r.scope.as_mut().unwrap().bins.push("A 1".into()) => InvalidId "scope.bins[0]",
            |r| r.scope.as_mut().unwrap().zone = "Z 1".into() => InvalidId "scope.zone",
        );
        refused!(api.start_count(good!(StartCountRequest { count_id: "c1-1".into() })):
            |r| r.count_id = "1".into() => UnknownCount "count_id",
        );
        let figure = CountFigure { line: 1, counted: 3, ..Default::default() };
        refused!(api.record_count(good!(RecordCountRequest { count_id: "c1-1".into(), figures: vec![figure] })):
            |r| r.figures.clear() => MissingField "figures",
            |r| r.figures[0].line = 0 => MissingField "figures[0].stock_key",
            |r| r.figures[0].counted = -1 => InvalidValue "figures[0].counted",
            |r| r.figures[0].entered = cases(-1) => QuantityNotPositive "figures[0].entered.quantity",
            |r| r.figures[0].serials = vec![String::new()] => MissingField "figures[0].serials",
        );
        refused!(api.review_count(good!(ReviewCountRequest { count_id: "c1-1".into(), decision: 1 })):
            |r| r.decision = 0 => UnspecifiedEnum "decision",
            |r| r.note = "x".repeat(65) => TextTooLong "note",
        );
        assert_eq!(everything(&api).await, before);
    });
}

#[test]
fn what_is_wrong_on_the_way_out_is_named() {
    run(async |api| {
        let before = everything(&api).await;
        let line = |quantity| ShipLine { allocation: Some(allocation(1).into()), quantity, ..Default::default() };
        refused!(api.ship_items(good!(ShipItemsRequest { lines: vec![line(1)] })):
            |r| r.lines.clear() => MissingField "lines",
            |r| r.lines[0].allocation = None => MissingField "lines[0].allocation",
            |r| r.lines[0].substitute = stock_key("") => MissingField "lines[0].substitute.item",
            |r| r.lines[0].units = vec![group(0, &[""])] => MissingField "lines[0].units[0].serials",
            |r| r.carrier = "x".repeat(65) => TextTooLong "carrier",
            |r| r.shipment_id = "s 1".into() => InvalidId "shipment_id",
        );
        refused!(api.hold_fulfillment_order(good!(HoldFulfillmentOrderRequest {
            order_id: "o-1".into(),
            reason: "address".into(),
        })):
            |r| r.order_id = "o 1".into() => InvalidId "order_id",
            |r| r.reason = "  ".into() => MissingField "reason",
            |r| r.reason = "\u{e9}".repeat(65) => TextTooLong "reason",
            // 64 characters, of two bytes each, are none too many.
            |r| (r.order_id, r.reason) = ("o-99".into(), "\u{e9}".repeat(64)) => UnknownOrder "order_id",
        );
        refused!(api.reject_fulfillment_order(good!(RejectFulfillmentOrderRequest { order_id: "o-1".into(), reason: 3 })):
            |r| r.reason = 0 => UnspecifiedEnum "reason",
        );
        refused!(api.create_wave(good!(CreateWaveRequest { cut_off_time_ms: NOON + 1 })):
            |r| r.cut_off_time_ms = 0 => MissingField "cut_off_time_ms",
            |r| r.cut_off_time_ms = NEVER => InvalidDate "cut_off_time_ms",
            |r| r.max_allocations = 1_001 => InvalidValue "max_allocations",
            |r| r.accepted_until_ms = -1 => InvalidDate "accepted_until_ms",
        );
        refused!(api.report_short_pick(good!(ReportShortPickRequest {
            allocation: Some(allocation(1).into()),
            reason: ShortPickReason::SomeMissing.into(),
        })):
            |r| r.found = -1 => QuantityNotPositive "found",
            |r| r.reason = 0 => UnspecifiedEnum "reason",
        );
        refused!(api.pick_weighed(good!(PickWeighedRequest { allocation: Some(allocation(1).into()), weight_grams: 9 })):
            |r| r.weight_grams = 0 => QuantityNotPositive "weight_grams",
        );
        refused!(api.stage_pickup(good!(StagePickupRequest { order_id: "o-1".into(), code: "493027".into() })):
            |r| r.code = "49302x".into() => InvalidValue "code",
            |r| r.ready_time_ms = -1 => InvalidDate "ready_time_ms",
            |r| r.expires_time_ms = NEVER => InvalidDate "expires_time_ms",
        );
        refused!(api.hand_over_pickup(good!(HandOverPickupRequest { pickup_id: "p-1".into(), code: "493027".into() })):
            |r| r.pickup_id = String::new() => MissingField "pickup_id",
            |r| r.lines = vec![ShipLine { quantity: 1, ..Default::default() }] => MissingField "lines[0].allocation",
            |r| r.lines = vec![ShipLine {
                allocation: Some(allocation(1).into()),
                quantity: 1,
                substitute: stock_key("B"),
                ..Default::default()
            }] => InvalidValue "lines[0].substitute",
        );
        refused!(api.set_capacity(good!(SetCapacityRequest { date: "2026-11-21".into(), day_capacity_units: 9 })):
            |r| r.date = "21.11.".into() => InvalidDate "date",
            |r| r.day_capacity_units = -1 => QuantityNotPositive "day_capacity_units",
            |r| r.hours = vec![SetHourCapacity { hour: 9, capacity_units: 1 }; 2] => DuplicateLine "hours[1].hour",
        );
        refused!(api.assemble_kits(good!(AssembleKitsRequest { kit: stock_key("B"), kits: 1 })):
            |r| r.kit = None => MissingField "kit",
            |r| r.kits = 0 => QuantityNotPositive "kits",
            |r| r.scans = vec![String::new(); 2_001] => TooManyLines "scans",
        );
        refused!(api.disassemble_kits(good!(DisassembleKitsRequest { kit: stock_key("B"), kits: 1 })):
            |r| r.kits = TOO_MANY => QuantityTooLarge "kits",
        );
        assert_eq!(everything(&api).await, before);
    });
}

#[test]
fn what_is_wrong_with_sales_returns_and_transfers_is_named() {
    run(async |api| {
        let before = everything(&api).await;
        refused!(api.sell(good!(SellRequest {
            currency_code: "EUR".into(),
            lines: sale_lines(1),
            tender: wire::Tender::Cash.into(),
        })):
            |r| r.sold_time_ms = NEVER => InvalidDate "sold_time_ms",
            |r| r.lines[0].units = vec![group(2, &[])] => UnitsMismatch "lines[0].units",
            |r| r.tender = 99 => UnspecifiedEnum "tender",
        );
        refused!(api.void_sale(good!(VoidSaleRequest {
            sale_id: "t-1".into(),
            currency_code: "EUR".into(),
            lines: sale_lines(1),
            tender: wire::Tender::Cash.into(),
            reason: "typo".into(),
        })):
            |r| r.sale_id = String::new() => MissingField "sale_id",
            |r| r.reason = String::new() => MissingField "reason",
        );
        let back = CounterReturnLine { stock_key: stock_key("A"), quantity: 1, ..Default::default() };
        refused!(api.return_at_counter(good!(ReturnAtCounterRequest { sale_id: "t-1".into(), lines: vec![back] })):
            |r| r.sale_node = "DC".into() => InvalidId "sale_node",
            |r| r.lines[0].disposition = 99 => UnspecifiedEnum "lines[0].disposition",
            |r| r.lines[0].units = vec![group(1, &[]); 2] => UnitsMismatch "lines[0].units",
            |r| r.refund = Some(wire::Money { currency_code: "EUR".into(), minor: 0 }) => AmountNegative "refund.minor",
            |r| r.refund = Some(wire::Money { currency_code: "EUR".into(), minor: 9 }) => UnspecifiedEnum "tender",
            |r| r.refund = Some(wire::Money { currency_code: "euro".into(), minor: 9 }) => InvalidCurrency
                "refund.currency_code",
            |r| r.refund_due = true => UnspecifiedEnum "tender",
            |r| r.without_receipt = true => InvalidValue "without_receipt",
            |r| r.kept = true => MissingField "refund",
            |r| r.reason = "typo".into() => UnknownReturnReason "reason",
        );
        refused!(api.receive_return(good!(ReceiveReturnRequest {
            order_id: "o-1".into(),
            line: 1,
            stock_key: stock_key("A"),
            quantity: 1,
        })):
            |r| r.shipment_id = "s-1".into() => MissingField "shipment_node",
            |r| r.shipment_node = "DC".into() => InvalidId "shipment_node",
            |r| r.authorisation_id = "ra 1".into() => InvalidId "authorisation_id",
            |r| r.units = vec![group(3, &[])] => UnitsMismatch "units",
        );
        refused!(api.finish_disposition(good!(FinishDispositionRequest {
            return_id: "ret-1".into(),
            disposition: feed::Disposition::Refurbish.into(),
            quantity: 1,
            outcome: feed::DispositionOutcome::Refurbished.into(),
        })):
            |r| r.return_id = String::new() => MissingField "return_id",
            |r| r.disposition = 0 => UnspecifiedEnum "disposition",
            |r| r.outcome = 0 => UnspecifiedEnum "outcome",
        );
        refused!(api.request_refund(good!(RequestRefundRequest {
            order_id: "o-1".into(),
            line: 1,
            quantity: 1,
            reason: feed::RefundReason::Goodwill.into(),
        })):
            |r| r.line = 0 => MissingField "line",
            |r| r.reason = 0 => UnspecifiedEnum "reason",
            |r| r.return_id = "ret 1".into() => InvalidId "return_id",
            |r| r.amount = Some(wire::Money { currency_code: "EUR".into(), minor: i64::MAX }) => AmountTooLarge
                "amount.minor",
        );
        let line = TransferReceiptLine { line: 1, stock_key: stock_key("A"), quantity: 1, ..Default::default() };
        refused!(api.receive_transfer(good!(ReceiveTransferRequest {
            transfer_id: "tr-1".into(),
            source_node: "dc-2".into(),
            lines: vec![line],
        })):
            |r| r.source_node = String::new() => MissingField "source_node",
            |r| r.lines[0].line = 0 => MissingField "lines[0].line",
            |r| r.lines[0].damaged = -1 => QuantityNotPositive "lines[0].damaged",
            |r| r.lines[0].short = TOO_MANY => QuantityTooLarge "lines[0].short",
            |r| r.lines[0].entered = cases(0) => QuantityNotPositive "lines[0].entered.quantity",
            |r| r.lines[0].entered = cases(1) => UnknownPack "lines[0].entered.pack",
            |r| r.lines[0].short = 1 => ExceedsShipped "lines[0].short",
        );
        assert_eq!(everything(&api).await, before);
    });
}

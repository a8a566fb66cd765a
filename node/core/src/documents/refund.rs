//! Documents of order refunds and counter refunds.
//!
//! Must not know: people's refund limits.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::{RefundDetails, RefundReason, SaleUnits};
use stockmesh_proto::node::v1::{CounterReturnLine, RefundState};
use stockmesh_types::{Money, Quantity};

/// A refund.
#[derive(Clone, PartialEq, prost::Message)]
pub struct RefundDocument {
    /// State of the refund.
    #[prost(enumeration = "RefundState", tag = "1")]
    pub state: i32,
    /// Amount asked, committed or paid, minor units; 0: not decided.
    #[prost(int64, tag = "2")]
    pub amount_minor: i64,
    /// ISO 4217 code of the amount.
    #[prost(string, tag = "3")]
    pub currency_code: String,
    /// Why it was refused, or waits.
    #[prost(string, tag = "4")]
    pub refused_because: String,
    /// Not set: not known.
    #[prost(message, optional, tag = "5")]
    pub people: Option<common::RefundPeople>,
    /// The request; not set for a refund of an earlier version, and for one of a counter sale.
    #[prost(message, optional, tag = "6")]
    pub asked: Option<AskedRefund>,
    /// For a pending refund: the order's refunds that count against the same limit.
    #[prost(int64, tag = "7")]
    pub before_minor: i64,
    /// Details of a counter refund. An earlier version stored none for returns of this node's own sales.
    #[prost(message, optional, boxed, tag = "8")]
    pub counter: Option<Box<CounterRefund>>,
}

/// A refund over the counter: enough to book its goods and its money later.
#[derive(Clone, PartialEq, prost::Message)]
pub struct CounterRefund {
    /// Till document; empty: the customer has no receipt.
    #[prost(string, tag = "1")]
    pub sale_id: String,
    /// Node of the till; empty if `sale_id` is.
    #[prost(string, tag = "2")]
    pub sale_node: String,
    /// Goods.
    #[prost(message, repeated, tag = "3")]
    pub lines: Vec<CounterReturnLine>,
    /// The customer keeps the goods.
    #[prost(bool, tag = "4")]
    pub kept: bool,
    /// How it is paid.
    #[prost(enumeration = "common::Tender", tag = "5")]
    pub tender: i32,
    /// Restocking fee deducted from the price, minor units.
    #[prost(int64, tag = "6")]
    pub fee_minor: i64,
    /// Reason code from the list.
    #[prost(string, tag = "7")]
    pub reason: String,
    /// Number of the selling node's reason for refusing; 0: not refused.
    #[prost(uint32, tag = "8")]
    pub refused: u32,
    /// The selling node did not answer, so the refund is paid within the daily limit.
    #[prost(bool, tag = "9")]
    pub unasked: bool,
    /// Exception raised because the selling node did not answer.
    #[prost(string, tag = "10")]
    pub exception_id: String,
    /// Tenders: as asked while the refund waits, then as paid.
    #[prost(message, optional, tag = "11")]
    pub details: Option<RefundDetails>,
    /// Without a receipt: each line's part of the amount, with its taxes.
    #[prost(message, repeated, tag = "12")]
    pub prices: Vec<common::LinePrice>,
}

impl CounterRefund {
    /// Whether the refund belongs to this sale.
    #[must_use]
    pub fn is_of(&self, sale_id: &str, sale_node: &str) -> bool {
        (self.sale_id.as_str(), self.sale_node.as_str()) == (sale_id, sale_node)
    }

    /// The goods, in the form sent to other nodes.
    #[must_use]
    pub fn units(&self) -> Vec<SaleUnits> {
        let units = |line: &CounterReturnLine| SaleUnits {
            stock_key: line.stock_key.clone(),
            quantity: line.quantity,
            sale_line: line.sale_line,
        };
        self.lines.iter().map(units).collect()
    }
}

/// A refund as it was asked for: enough to give it later.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AskedRefund {
    /// Order.
    #[prost(string, tag = "1")]
    pub order_id: String,
    /// Line of that order.
    #[prost(uint32, tag = "2")]
    pub line: u32,
    /// Base units.
    #[prost(int64, tag = "3")]
    pub quantity: Quantity,
    /// Why.
    #[prost(enumeration = "RefundReason", tag = "4")]
    pub reason: i32,
    /// Return that brought the goods back; empty: the customer keeps them.
    #[prost(string, tag = "5")]
    pub return_id: String,
    /// Minor units; 0: the units' share of the price.
    #[prost(int64, tag = "6")]
    pub amount_minor: i64,
    /// ISO 4217 code; empty when no amount is given.
    #[prost(string, tag = "7")]
    pub currency_code: String,
    /// Tender in which the refund is paid here at once; not set: the coordinator is asked.
    #[prost(enumeration = "common::Tender", optional, tag = "8")]
    pub pay_offline: Option<i32>,
    /// The coordinator was told a limit.
    #[prost(bool, tag = "9")]
    pub limited: bool,
    /// Reason code from the list; may be empty.
    #[prost(string, tag = "10")]
    pub reason_code: String,
    /// Part of the whole share that is kept as a restocking fee, parts per million.
    #[prost(uint32, tag = "11")]
    pub fee_ppm: u32,
}

impl RefundDocument {
    /// A refund paid at this node.
    #[must_use]
    pub fn paid(amount: Money) -> Self {
        Self {
            state: RefundState::PaidOffline.into(),
            amount_minor: amount.minor,
            currency_code: amount.currency.code().to_owned(),
            ..Self::default()
        }
    }
}

/// Refunds of one order that this node asked for or paid, minor units.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct OrderRefunds {
    /// For goods that customers keep.
    #[prost(int64, tag = "1")]
    pub kept_minor: i64,
    /// For goods that came back.
    #[prost(int64, tag = "2")]
    pub returned_minor: i64,
}

impl OrderRefunds {
    /// Refunds that count against one limit.
    pub fn of(&mut self, with_return: bool) -> &mut i64 {
        if with_return { &mut self.returned_minor } else { &mut self.kept_minor }
    }
}

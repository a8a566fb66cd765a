//! Documents: one record for each document number used so far. A record is read from the store when a command names it.
//!
//! The protobuf messages are private to the store. Fields may be added; field numbers are never reused.
//!
//! Must not know: commands.

pub mod drawer;
mod early;
mod elsewhere;
mod item_notes;
mod kind;
pub mod prices;
mod receipt;
mod refund;
mod returned;
mod sale;
pub(crate) mod tenders;
mod transfer;

use prost::Message;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;

pub use drawer::DrawerDocument;
pub use early::{EarlyReturn, EarlyReturns};
pub use item_notes::{BookedDifference, ItemNotes};
pub use kind::DocumentKind;
pub use prices::SoldPrices;
pub use receipt::{ReceiptDocument, TakenBack};
pub use refund::{AskedRefund, CounterRefund, OrderRefunds, RefundDocument};
pub use returned::{OrderLine, ReturnDocument, Waiting};
pub use sale::{LineShare, RefundElsewhere, SaleDocument, SoldLine, sale_content};
pub use tenders::ExchangeCredit;
pub use transfer::{TransferDocument, TransferLine};

/// A document reserves its number, and some kinds have content. Documents stay in the store, because a number may recur at any time.
#[derive(Clone, Debug, PartialEq)]
pub enum Document {
    /// The number is taken.
    Taken,
    /// A receipt of goods.
    Receipt(ReceiptDocument),
    /// A return, and how much of it is inspected.
    Return(ReturnDocument),
    /// A sale.
    Sale(SaleDocument),
    /// A refund.
    Refund(RefundDocument),
    /// A transfer that goods came by.
    Transfer(TransferDocument),
    /// Refunds of an order.
    RefundedOrder(OrderRefunds),
    /// Lowest prices of an item.
    ItemPrices(SoldPrices),
    /// Uninspected returns and counted losses of an item.
    ItemNotes(ItemNotes),
    /// The drawer of a till.
    Drawer(Box<DrawerDocument>),
    /// Returns that came before their sale.
    EarlyReturns(EarlyReturns),
    /// The credit of an exchange.
    ExchangeCredit(ExchangeCredit),
}

#[derive(Clone, PartialEq, prost::Message)]
struct DocumentValue {
    /// Set for a return.
    #[prost(message, optional, tag = "1")]
    stock_key: Option<common::StockKey>,
    #[prost(int64, tag = "2")]
    quantity: i64,
    #[prost(int64, tag = "3")]
    inspected: i64,
    /// Set for a return.
    #[prost(message, optional, tag = "50")]
    waiting: Option<Waiting>,
    /// Set for a sale.
    #[prost(message, optional, tag = "51")]
    sale: Option<SaleDocument>,
    /// Set for a refund.
    #[prost(message, optional, tag = "52")]
    refund: Option<RefundDocument>,
    /// Set for a transfer.
    #[prost(message, optional, tag = "53")]
    transfer: Option<TransferDocument>,
    /// Set for a receipt.
    #[prost(bytes = "vec", tag = "54")]
    receipt: Vec<u8>,
    /// May be set for a return.
    #[prost(message, optional, tag = "55")]
    bought_on: Option<OrderLine>,
    /// Set for an order with refunds.
    #[prost(message, optional, tag = "56")]
    refunded: Option<OrderRefunds>,
    /// May be set for a receipt; its hash is in `receipt`.
    #[prost(message, optional, tag = "57")]
    booked: Option<ReceiptDocument>,
    /// Set for prices of an item.
    #[prost(message, optional, tag = "58")]
    prices: Option<SoldPrices>,
    /// Set for notes of an item.
    #[prost(message, optional, tag = "65")]
    notes: Option<ItemNotes>,
    /// Set for a drawer.
    #[prost(message, optional, boxed, tag = "59")]
    drawer: Option<Box<DrawerDocument>>,
    /// Set for returns that came before their sale.
    #[prost(message, optional, tag = "60")]
    early: Option<EarlyReturns>,
    /// Set for the credit of an exchange.
    #[prost(message, optional, tag = "70")]
    credit: Option<ExchangeCredit>,
}

impl Document {
    /// Encodes the document for the store.
    pub(crate) fn encode(&self) -> Vec<u8> {
        self.value().encode_to_vec()
    }

    fn value(&self) -> DocumentValue {
        match self {
            Self::Taken => DocumentValue::default(),
            Self::Receipt(receipt) => {
                let booked = ReceiptDocument { content: Vec::new(), ..receipt.clone() };
                let booked = Some(booked).filter(|booked| !booked.lines.is_empty());
                DocumentValue { receipt: receipt.content.clone(), booked, ..DocumentValue::default() }
            }
            Self::Return(ReturnDocument { stock_key, quantity, inspected, waiting, bought_on }) => DocumentValue {
                stock_key: Some(stock_key.into()),
                quantity: *quantity,
                inspected: *inspected,
                waiting: (*waiting != Waiting::default()).then_some(*waiting),
                bought_on: bought_on.clone(),
                ..DocumentValue::default()
            },
            Self::Sale(sale) => DocumentValue { sale: Some(sale.clone()), ..DocumentValue::default() },
            Self::Refund(refund) => DocumentValue { refund: Some(refund.clone()), ..DocumentValue::default() },
            Self::Transfer(transfer) => DocumentValue { transfer: Some(transfer.clone()), ..DocumentValue::default() },
            Self::RefundedOrder(refunds) => DocumentValue { refunded: Some(*refunds), ..DocumentValue::default() },
            Self::ItemPrices(prices) => DocumentValue { prices: Some(prices.clone()), ..DocumentValue::default() },
            Self::ItemNotes(notes) => DocumentValue { notes: Some(notes.clone()), ..DocumentValue::default() },
            Self::Drawer(drawer) => DocumentValue { drawer: Some(drawer.clone()), ..DocumentValue::default() },
            Self::ExchangeCredit(credit) => DocumentValue { credit: Some(credit.clone()), ..DocumentValue::default() },
            Self::EarlyReturns(early) => DocumentValue { early: Some(early.clone()), ..DocumentValue::default() },
        }
    }

    /// Reads [`Self::encode`].
    pub(crate) fn decode(value: &[u8]) -> Result<Self, String> {
        let value = DocumentValue::decode(value).map_err(|error| error.to_string())?;
        let DocumentValue { stock_key, quantity, inspected, waiting, sale, refund, transfer, bought_on, .. } = value;
        if let Some(refunds) = value.refunded {
            return Ok(Self::RefundedOrder(refunds));
        }
        if let Some(prices) = value.prices {
            return Ok(Self::ItemPrices(prices));
        }
        if let Some(notes) = value.notes {
            return Ok(Self::ItemNotes(notes));
        }
        if let Some(drawer) = value.drawer {
            return Ok(Self::Drawer(drawer));
        }
        if let Some(credit) = value.credit {
            return Ok(Self::ExchangeCredit(credit));
        }
        if let Some(early) = value.early {
            return Ok(Self::EarlyReturns(early));
        }
        if value.booked.is_some() || !value.receipt.is_empty() {
            let booked = value.booked.unwrap_or_default();
            return Ok(Self::Receipt(ReceiptDocument { content: value.receipt, ..booked }));
        }
        Ok(match (stock_key, sale, refund, transfer) {
            (None, None, None, None) => Self::Taken,
            (None, Some(sale), None, None) => Self::Sale(sale),
            (None, None, Some(refund), None) => Self::Refund(refund),
            (None, None, None, Some(transfer)) => Self::Transfer(transfer),
            (stock_key @ Some(_), None, None, None) => {
                let stock_key = convert::stock_key(&stock_key, "stock_key").map_err(|reject| reject.to_string())?;
                let waiting = waiting.unwrap_or_default();
                Self::Return(ReturnDocument { stock_key, quantity, inspected, waiting, bought_on })
            }
            _ => return Err("a document of two kinds".to_owned()),
        })
    }
}

//! Returns: the returned goods, and the progress of their inspection.
//!
//! Must not know: stock.

use stockmesh_proto::feed::v1::Disposition;
use stockmesh_types::{OrderId, Quantity, Reason, Reject, StockKey};

/// Base units of a return that wait for their disposition to be carried out.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Waiting {
    /// To be refurbished.
    #[prost(int64, tag = "1")]
    pub refurbish: Quantity,
    /// To be liquidated.
    #[prost(int64, tag = "2")]
    pub liquidate: Quantity,
    /// To go back to the supplier.
    #[prost(int64, tag = "3")]
    pub vendor: Quantity,
}

impl Waiting {
    /// The counter of a disposition; `None` for a disposition that the inspection itself carries out.
    pub fn of(&mut self, disposition: Disposition) -> Option<&mut Quantity> {
        match disposition {
            Disposition::Refurbish => Some(&mut self.refurbish),
            Disposition::Liquidate => Some(&mut self.liquidate),
            Disposition::ReturnToVendor => Some(&mut self.vendor),
            Disposition::Resale | Disposition::WriteOff | Disposition::Unspecified => None,
        }
    }
}

/// The line of an order that goods were bought on.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct OrderLine {
    /// Order.
    #[prost(string, tag = "1")]
    pub order_id: String,
    /// Line.
    #[prost(uint32, tag = "2")]
    pub line: u32,
}

/// A return.
#[derive(Clone, Debug, PartialEq)]
pub struct ReturnDocument {
    /// Goods that came back.
    pub stock_key: StockKey,
    /// Base units.
    pub quantity: Quantity,
    /// Base units inspected.
    pub inspected: Quantity,
    /// Units that wait for the effect of their inspection.
    pub waiting: Waiting,
    /// The order line that the goods left on, if the node knows it.
    pub bought_on: Option<OrderLine>,
}

impl ReturnDocument {
    /// A return with no units inspected yet.
    #[must_use]
    pub fn new(stock_key: StockKey, quantity: Quantity, bought_on: Option<OrderLine>) -> Self {
        Self { stock_key, quantity, inspected: 0, waiting: Waiting::default(), bought_on }
    }

    /// Records an inspection. Units to be refurbished, liquidated or sent back start waiting for that step.
    pub fn inspect(&mut self, quantity: Quantity, disposition: Disposition) {
        self.inspected += quantity;
        if let Some(waits) = self.waiting.of(disposition) {
            *waits += quantity;
        }
    }

    /// Records that a disposition was carried out. `id` is the return's number.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`] for a disposition that the inspection itself carries out, [`Reason::NothingAwaits`] for more units than are waiting.
    pub fn finish(&mut self, id: &OrderId, quantity: Quantity, disposition: Disposition) -> Result<(), Reject> {
        let Some(waits) = self.waiting.of(disposition) else {
            let message = "RESALE and WRITE_OFF are carried out by the inspection";
            return Err(Reject::new(Reason::InvalidValue, message).field("disposition"));
        };
        if quantity > *waits {
            let message =
                format!("{waits} units of return {id} wait for {}, {quantity} asked", disposition.as_str_name());
            return Err(Reject::new(Reason::NothingAwaits, message).field("quantity"));
        }
        *waits -= quantity;
        Ok(())
    }
}

//! Goods that come back over a counter, line by line.
//!
//! Must not know: money.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::{BoughtHere, Disposition, SaleUnits};
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{OrderId, Quantity, Reject, StockKey};

use super::returns::{BoughtOn, InspectReturn, Origin, ReceiveReturn, inspect, receive};
use crate::draft::Draft;

/// Goods of one kind that come back over a counter.
#[derive(Clone, Debug, PartialEq)]
pub struct CounterReturnLine {
    /// Goods that came back.
    pub stock_key: StockKey,
    /// Base units, positive.
    pub quantity: Quantity,
    /// Disposition; `None`: the goods wait for inspection.
    pub disposition: Option<Disposition>,
    /// The units.
    pub units: Vec<common::UnitGroup>,
    /// Line of the sale, from 1; 0: its dearest lines of these goods.
    pub sale_line: u32,
}

impl CounterReturnLine {
    /// The goods, as facts name them.
    #[must_use]
    pub fn sale_units(&self) -> SaleUnits {
        SaleUnits { stock_key: Some((&self.stock_key).into()), quantity: self.quantity, sale_line: self.sale_line }
    }
}

/// Converts lines to their stored form.
pub(super) fn kept_lines(lines: Vec<CounterReturnLine>) -> Vec<api::CounterReturnLine> {
    let kept = |CounterReturnLine { stock_key, quantity, disposition, units, sale_line }| api::CounterReturnLine {
        stock_key: Some((&stock_key).into()),
        quantity,
        disposition: disposition.map_or(0, Into::into),
        units,
        sale_line,
    };
    lines.into_iter().map(kept).collect()
}

/// Reads [`kept_lines`].
pub(super) fn handed_in(line: &api::CounterReturnLine) -> Result<CounterReturnLine, Reject> {
    let disposition = Disposition::try_from(line.disposition).unwrap_or_default();
    Ok(CounterReturnLine {
        stock_key: convert::stock_key(&line.stock_key, "stock_key")?,
        quantity: line.quantity,
        disposition: Some(disposition).filter(|disposition| *disposition != Disposition::Unspecified),
        units: line.units.clone(),
        sale_line: line.sale_line,
    })
}

/// Books each line as a separate return. Returns whether the last line was compared with the units that left.
pub(super) fn take_all_back(
    draft: &mut Draft<'_>,
    return_id: &OrderId,
    bought_on: &BoughtOn,
    lines: Vec<CounterReturnLine>,
    origin: &Origin,
) -> Result<(Vec<String>, BoughtHere), Reject> {
    let mut return_ids = Vec::with_capacity(lines.len());
    let mut bought_here = BoughtHere::Unknown;
    for (n, line) in lines.into_iter().enumerate() {
        let id = OrderId::new(&format!("{return_id}/{}", n + 1)).map_err(|reject| reject.field("return_id"))?;
        bought_here = take_back(draft, &id, bought_on.clone(), line, origin).map_err(|reject| {
            let of_all = ["return_id", "sale_id"].contains(&reject.field.as_str());
            if of_all { reject } else { reject.within(&format!("lines[{n}]")) }
        })?;
        return_ids.push(id.to_string());
    }
    Ok((return_ids, bought_here))
}

fn take_back(
    draft: &mut Draft<'_>,
    id: &OrderId,
    bought_on: BoughtOn,
    line: CounterReturnLine,
    origin: &Origin,
) -> Result<BoughtHere, Reject> {
    let CounterReturnLine { stock_key, quantity, disposition, units, sale_line } = line;
    let (return_id, origin) = (id.clone(), Origin { units: units.clone(), sale_line, ..origin.clone() });
    let (bought_here, _) = receive(draft, ReceiveReturn { return_id, bought_on, stock_key, quantity, origin })?;
    if let Some(disposition) = disposition {
        let (inspection_id, return_id) = (id.clone(), id.clone());
        inspect(draft, InspectReturn { inspection_id, return_id, quantity, disposition, units })?;
    }
    Ok(bought_here)
}

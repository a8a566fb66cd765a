//! Says how a command relates to counts: when its goods moved, and whether it corrects the record.

use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason, MoveReason};
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::{DAY_MS, LogTime, Quantity, StockKey};

use crate::command::Command;
use crate::documents::{BookedDifference, DocumentKind};
use crate::draft::Draft;
use crate::site::correction::Correction;
use crate::site::{CountId, CountLine};

/// Differences that are remembered for one item.
const MAX_DIFFERENCES: usize = 16;
/// How long a delivery may stand in the stockroom before it is received: a weekend.
const UNRECEIVED_MS: i64 = 3 * DAY_MS;

/// Remembers the difference of a line that is booked now. Serial numbers say by themselves which units came or went.
pub(super) fn remember(draft: &mut Draft<'_>, id: CountId, key: &StockKey, line: &CountLine, delta: Quantity) {
    let explicable = line.figure.as_ref().filter(|figure| figure.time_ms > 0 || delta > 0);
    let Some(figure) = explicable.filter(|figure| figure.missing.is_empty() && figure.extra.is_empty()) else { return };
    let (count_id, stock_key, lot, bin) = (id.to_string(), line.stock_key.clone(), line.lot.clone(), line.bin.clone());
    let recent_until_ms = if delta > 0 { draft.meta.time.0 + UNRECEIVED_MS } else { 0 };
    let booked =
        BookedDifference { count_id, stock_key, lot, time_ms: figure.time_ms, lost: -delta, bin, recent_until_ms };
    draft.edit_notes(&key.item, |_, notes| {
        if notes.differences.len() == MAX_DIFFERENCES {
            notes.differences.remove(0);
        }
        notes.differences.push(booked);
    });
}

/// `None`: the command's goods come or go now, whatever a count has seen.
fn correction(draft: &Draft<'_>, command: &Command) -> Option<Correction> {
    let missing_if = |is_missing| if is_missing { Correction::Difference } else { Correction::Goods };
    Some(match command {
        Command::AdjustStock(adjust) if adjust.reason == AdjustReason::Count => Correction::Quantity,
        Command::AdjustStock(adjust) => missing_if(adjust.reason != AdjustReason::Damage),
        Command::DeclineAllocation(decline) => missing_if(decline.reason == DeclineReason::NotFound),
        Command::RejectFulfillmentOrder(reject) => missing_if(reject.reason == DeclineReason::NotFound),
        Command::ReportShortPick(short) => missing_if(short.reason != ShortPickReason::Damaged),
        Command::ReportEmptyBin(_) | Command::WithdrawEmptyBin(_) => Correction::Difference,
        Command::ResolveException(resolve) => {
            let loss = draft.site.exceptions.get(&resolve.exception)?.loss.as_ref()?;
            missing_if(loss.written_off() == MoveReason::Unspecified)
        }
        Command::MoveStock(_) | Command::ReceiveStock(_) | Command::ReceiveTransfer(_) => Correction::Goods,
        _ => return None,
    })
}

/// Sets the time at which a command's goods moved, and its kind of correction, before the command runs.
pub(crate) fn backdate(draft: &mut Draft<'_>, command: &Command, happened: Option<LogTime>) {
    draft.correction = correction(draft, command);
    let sale = match command {
        Command::RecordSale(record) => Some(&record.sale),
        // A recall may succeed without selling anything.
        Command::Sell(sell) if !sell.recall => Some(&sell.sale),
        // A count must not offset its own differences.
        Command::FinishCount(_) | Command::ReviewCount(_) => return,
        _ => None,
    };
    let time_ms = sale.and_then(|sale| sale.sold_time_ms).or(happened.map(|time| time.0));
    let Some(time_ms) = time_ms.filter(|time_ms| (1..draft.meta.time.0).contains(time_ms)) else { return };
    draft.happened_ms = time_ms;
    draft.is_late = sale.is_none();
    // A sale needs its units back first: it would be refused, or booked as beyond the record.
    let Some(sale) = sale.filter(|sale| draft.document(DocumentKind::Sale, &sale.sale_id).is_none()) else { return };
    for (key, sold) in sale.wanted() {
        draft.offset(&key, -sold, time_ms, Some(sale.sale_id.as_str()));
    }
}

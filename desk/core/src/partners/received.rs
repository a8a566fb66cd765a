//! A warehouse's receipt advice (944): expected, missing, excess and damaged units.
//!
//! The node holds excess and damaged units until a person decides. When the warehouse reports missing units and no more are due, the receipt is
//! closed and the buyer is told of the shortage.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_formats::x12::ReceivedGoods;
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::feed::v1::{InboundKind, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::{
    CloseInboundRequest, Inbound, ReceiveStockRequest, ReceiveTransferRequest, TransferReceiptLine,
};

use super::{Command, Context, Plan, Step, shown};

/// Maximum lines per receipt.
const MAX_LINES: usize = 200;

/// Units received for one expected line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Came {
    good: i64,
    damaged: i64,
    missing: i64,
}

/// An expected receipt whose lines are being filled.
struct Filling<'a> {
    inbound: &'a Inbound,
    /// Units still expected, by line index.
    left: Vec<i64>,
    came: BTreeMap<usize, Came>,
}

impl Filling<'_> {
    fn item(&self, place: usize) -> &str {
        self.inbound.lines[place].stock_key.as_ref().map_or("", |key| key.item.as_str())
    }

    /// Spreads units over an item's lines. Any excess goes to the last line.
    fn spread(&mut self, item: &str, mut units: i64, mut put: impl FnMut(&mut Came, i64)) {
        let places: Vec<usize> = (0..self.left.len()).filter(|place| self.item(*place) == item).collect();
        for place in &places {
            let is_last = Some(place) == places.last();
            let taken = if is_last { units } else { units.min(self.left[*place]) };
            if taken > 0 {
                units -= taken;
                self.left[*place] = (self.left[*place] - taken).max(0);
                put(self.came.entry(*place).or_default(), taken);
            }
        }
    }
}

/// The expected receipt that the goods belong to.
fn expected<'a>(goods: &ReceivedGoods, inbounds: &'a [Inbound]) -> Option<&'a Inbound> {
    let is_named = |name: &str| !name.is_empty() && goods.references.iter().any(|reference| reference == name);
    inbounds.iter().find(|inbound| {
        is_named(&inbound.reference)
            || is_named(&inbound.inbound_id)
            || inbound.notices.iter().any(|notice| is_named(&notice.notice_id))
    })
}

/// Commands for received goods. `inbounds`: the node's expected receipts.
///
/// # Errors
/// A human-readable reason: none of the goods are expected.
pub fn received(of: &Context<'_>, goods: &ReceivedGoods, inbounds: &[Inbound]) -> Result<Plan, String> {
    if goods.is_return {
        return Err("a customer sent the goods back: take the return in by its order".to_owned());
    }
    let inbound = expected(goods, inbounds).ok_or_else(|| {
        let named = if goods.references.is_empty() { "no order".to_owned() } else { goods.references.join(", ") };
        format!("it names {named}, and {} expects nothing of that: it is closed, or was never ordered", of.node)
    })?;
    let mut plan = Plan::default();
    let left = inbound.lines.iter().map(|line| (line.expected - line.received).max(0)).collect();
    let mut filling = Filling { inbound, left, came: BTreeMap::new() };
    let mut lines = BTreeSet::new();
    for line in goods.lines.iter().filter(|line| !of.booked.contains(&line.line)) {
        let is_there = |item: &str| (0..inbound.lines.len()).any(|place| filling.item(place) == item);
        let Some(item) = of.item(&line.codes, is_there).map(str::to_owned) else {
            let why = format!("{} is not expected on {}", shown(&line.codes), inbound.reference);
            plan.refused.push((line.line, why));
            continue;
        };
        lines.insert(line.line);
        filling.spread(&item, line.received - line.damaged, |came, units| came.good += units);
        filling.spread(&item, line.damaged, |came, units| came.damaged += units);
        filling.spread(&item, line.missing, |came, units| came.missing += units);
    }
    let Filling { left, came, .. } = filling;
    let key = |place: usize| inbound.lines[place].stock_key.clone();
    let moved_by = |came: &[(usize, Came)]| {
        let mut moved: BTreeMap<String, i64> = BTreeMap::new();
        for (place, came) in came {
            *moved.entry(key(*place).unwrap_or_default().item).or_default() += came.good + came.damaged;
        }
        moved
    };
    let has_missing = came.values().any(|came| came.missing > 0);
    let came: Vec<(usize, Came)> = came.into_iter().collect();
    let is_transfer = inbound.kind() == InboundKind::Transfer;
    // A receipt has two lines for goods of which some are damaged.
    for (part, n) in came.chunks(MAX_LINES / 2).zip(1..) {
        let receipt_id = of.number(&goods.receipt, n);
        let command = if is_transfer {
            let lines = part.iter().map(|(place, came)| TransferReceiptLine {
                line: inbound.lines[*place].line,
                stock_key: key(*place),
                quantity: came.good,
                damaged: came.damaged,
                short: came.missing,
                ..TransferReceiptLine::default()
            });
            Command::ReceiveTransfer(ReceiveTransferRequest {
                node: of.node.to_owned(),
                receipt_id,
                transfer_id: inbound.reference.clone(),
                source_node: inbound.source.clone(),
                lines: lines.collect(),
                ..ReceiveTransferRequest::default()
            })
        } else {
            let lines = part.iter().flat_map(|(place, came)| {
                let line = |quantity, condition: Condition| ReceiptLine {
                    stock_key: key(*place),
                    quantity,
                    condition: condition.into(),
                    inbound_line: inbound.lines[*place].line,
                    ..ReceiptLine::default()
                };
                [line(came.good, Condition::Sellable), line(came.damaged, Condition::Damaged)]
            });
            Command::Receive(ReceiveStockRequest {
                node: of.node.to_owned(),
                receipt_id,
                kind: ReceiptKind::PurchaseOrder.into(),
                reference: inbound.reference.clone(),
                lines: lines.filter(|line| line.quantity > 0).collect(),
                inbound_id: inbound.inbound_id.clone(),
                ..ReceiveStockRequest::default()
            })
        };
        let is_empty = matches!(&command, Command::Receive(request) if request.lines.is_empty());
        if !is_empty {
            plan.steps.push(Step { command, lines: lines.clone(), moved: moved_by(part) });
        }
    }
    if !is_transfer && has_missing && left.iter().all(|left| *left == 0) {
        let command = Command::Close(CloseInboundRequest {
            node: of.node.to_owned(),
            inbound_id: inbound.inbound_id.clone(),
            ..CloseInboundRequest::default()
        });
        plan.steps.push(Step { command, lines, moved: BTreeMap::new() });
    }
    Ok(plan)
}

#[cfg(test)]
mod tests {
    use stockmesh_formats::x12::{Code, ReceivedLine};
    use stockmesh_proto::common::v1::StockKey;
    use stockmesh_proto::feed::v1::ShipNotice;
    use stockmesh_proto::node::v1::ExpectedLine;

    use super::*;

    fn inbound(kind: InboundKind) -> Inbound {
        let line = |line, item: &str, expected, received| ExpectedLine {
            line,
            stock_key: Some(StockKey { item: item.into(), ..StockKey::default() }),
            expected,
            received,
            ..ExpectedLine::default()
        };
        Inbound {
            inbound_id: "po/PO-7".into(),
            kind: kind.into(),
            reference: "PO-7".into(),
            source: "acme".into(),
            lines: vec![line(1, "MUG-1", 10, 4), line(2, "TEA-1", 5, 0), line(3, "MUG-1", 2, 0)],
            notices: vec![ShipNotice { notice_id: "ASN-1".into(), ..ShipNotice::default() }],
            ..Inbound::default()
        }
    }

    fn goods(reference: &str, lines: &[(u64, &str, i64, i64, i64)]) -> ReceivedGoods {
        let line = |(line, item, received, damaged, missing): &(u64, &str, i64, i64, i64)| ReceivedLine {
            line: *line,
            codes: vec![Code { kind: "VN".into(), number: (*item).into() }],
            received: *received,
            damaged: *damaged,
            missing: *missing,
        };
        let (receipt, references) = ("R-1".to_owned(), vec![reference.to_owned()]);
        ReceivedGoods { line: 3, receipt, references, is_return: false, lines: lines.iter().map(line).collect() }
    }

    fn planned(goods: &ReceivedGoods, kind: InboundKind) -> Result<(Vec<String>, usize), String> {
        let (known, booked) = (BTreeMap::new(), BTreeSet::new());
        let of = Context { node: "dc-np", id: "a", known: &known, booked: &booked };
        let plan = received(&of, goods, &[inbound(kind)])?;
        let steps = plan.steps.iter().map(|step| match &step.command {
            Command::Receive(request) => {
                let line = |line: &ReceiptLine| {
                    let damaged = if line.condition() == Condition::Damaged { "!" } else { "" };
                    format!("{}x{}{damaged}", line.inbound_line, line.quantity)
                };
                request.lines.iter().map(line).collect::<Vec<_>>().join(" ")
            }
            Command::ReceiveTransfer(request) => {
                let lines = request.lines.iter();
                let lines =
                    lines.map(|line| format!("{}x{}/{}/{}", line.line, line.quantity, line.damaged, line.short));
                lines.collect::<Vec<_>>().join(" ")
            }
            Command::Close(request) => format!("close {}", request.inbound_id),
            other => panic!("{other:?}"),
        });
        Ok((steps.collect(), plan.refused.len()))
    }

    #[test]
    fn goods_fill_what_was_expected() {
        type Lines<'a> = &'a [(u64, &'a str, i64, i64, i64)];
        let cases: [(&str, Lines<'_>, &[&str], usize); 6] = [
            ("in order", &[(5, "TEA-1", 5, 0, 0)], &["2x5"], 0),
            ("two lines of an item", &[(5, "MUG-1", 8, 0, 0)], &["1x6 3x2"], 0),
            ("too many, some damaged", &[(5, "MUG-1", 12, 3, 0)], &["1x6 3x3 3x3!"], 0),
            ("too few, and more to come", &[(5, "TEA-1", 3, 0, 2)], &["2x3"], 0),
            (
                "too few, and that was all",
                &[(5, "TEA-1", 3, 0, 2), (6, "MUG-1", 8, 0, 0)],
                &["1x6 2x3 3x2", "close po/PO-7"],
                0,
            ),
            ("another item", &[(5, "POT-1", 3, 0, 0), (6, "TEA-1", 1, 0, 0)], &["2x1"], 1),
        ];
        for (case, lines, steps, refused) in cases {
            let expected = (steps.iter().map(|step| (*step).to_owned()).collect(), refused);
            assert_eq!(planned(&goods("PO-7", lines), InboundKind::PurchaseOrder), Ok(expected), "{case}");
        }
        let by_notice = planned(&goods("ASN-1", &[(5, "TEA-1", 5, 0, 0)]), InboundKind::PurchaseOrder);
        assert_eq!(by_notice.unwrap().0, ["2x5"]);
        let transfer = planned(&goods("PO-7", &[(5, "TEA-1", 4, 1, 1)]), InboundKind::Transfer);
        assert_eq!(transfer.unwrap().0, ["2x3/1/1"]);
    }

    #[test]
    fn goods_that_nobody_expects_are_refused() {
        let unknown = planned(&goods("PO-8", &[(5, "TEA-1", 5, 0, 0)]), InboundKind::PurchaseOrder).unwrap_err();
        assert!(unknown.starts_with("it names PO-8, and dc-np expects nothing of that"), "{unknown}");
        let back = ReceivedGoods { is_return: true, ..goods("PO-7", &[(5, "TEA-1", 5, 0, 0)]) };
        assert!(planned(&back, InboundKind::PurchaseOrder).unwrap_err().starts_with("a customer sent"));
    }
}

//! The report to the desk: refunds, counts and reported losses that await a second person's decision at this node, and the goods that it holds.
//!
//! Must not know: who may decide.

use stockmesh_proto::common::v1::{ExceptionCode, Money, Principal};
use stockmesh_proto::desk::v1::{HeldGoods, MatterKind, SiteMatter};
use stockmesh_proto::node::v1::count_service_server::CountService;
use stockmesh_proto::node::v1::return_service_server::ReturnService;
use stockmesh_proto::node::v1::{CountLine, GetCountRequest, ListPendingRefundsRequest, NodeException, Refund};
use tonic::Status;

use super::local::request;
use super::{LocalNode, held_goods};

/// Matters of one kind that are reported.
const MOST: u16 = 200;
/// Rows of held goods that are reported.
const MOST_HELD: usize = 500;
/// Lines of a count that are named.
const NAMED: usize = 5;

/// Everything at a node that waits for a decision.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    /// Refunds first, then counts, then losses.
    pub matters: Vec<SiteMatter>,
    /// Units in receiving first. They are no matters, because a desk of an earlier release would offer the wrong buttons for them.
    pub held_goods: Vec<HeldGoods>,
    /// `held_goods` is cut short.
    pub has_more_held_goods: bool,
}

fn refund(refund: Refund) -> SiteMatter {
    let Refund { refund_id, order_id, amount_minor, currency_code, quantity, people, .. } = refund;
    SiteMatter {
        kind: MatterKind::Refund.into(),
        id: refund_id,
        order_id,
        amount: (!currency_code.is_empty()).then_some(Money { currency_code, minor: amount_minor }),
        quantity,
        by: people.and_then(|people| people.asked_by),
        ..SiteMatter::default()
    }
}

fn exception(exception: NodeException) -> Option<SiteMatter> {
    let NodeException { raised, raised_time_ms, reported_lost, reported_by, .. } = exception;
    let raised = raised?;
    let (kind, id, quantity, exception_id) = match raised.code() {
        ExceptionCode::CountVariance if raised.document_kind == "count" => {
            (MatterKind::Count, raised.document_id, raised.quantity, raised.exception_id)
        }
        // A short pick can report a loss too.
        _ if reported_lost > 0 => (MatterKind::Loss, raised.exception_id, reported_lost, String::new()),
        _ => return None,
    };
    Some(SiteMatter {
        kind: kind.into(),
        id,
        quantity,
        stock_key: raised.stock_key,
        by: reported_by,
        time_ms: raised_time_ms,
        description: raised.description,
        exception_id,
        ..SiteMatter::default()
    })
}

/// Describes the largest differences of a count, because the person who books them does not see the shelf.
fn differences(mut lines: Vec<CountLine>) -> String {
    lines.retain(|line| line.variance != 0);
    lines.sort_by_key(|line| std::cmp::Reverse(line.variance.unsigned_abs()));
    let said = |line: &CountLine| {
        let item = line.stock_key.as_ref().map_or("", |key| key.item.as_str());
        let bin = if line.bin.is_empty() { String::new() } else { format!(" in {}", line.bin) };
        format!("{item}{bin} counted {}, on record {}", line.counted, line.expected)
    };
    let more = (lines.len() > NAMED).then(|| format!("{} more differ", lines.len() - NAMED));
    lines.iter().take(NAMED).map(said).chain(more).collect::<Vec<_>>().join("; ")
}

fn counters(lines: &[CountLine]) -> Vec<Principal> {
    let mut counters = Vec::new();
    for counter in lines.iter().filter_map(|line| line.counter.as_ref()) {
        if !counters.contains(counter) {
            counters.push(counter.clone());
        }
    }
    counters
}

impl LocalNode {
    /// Lists everything that waits for a decision.
    ///
    /// # Errors
    /// The node can't be read now.
    pub async fn report(&self) -> Result<Report, Status> {
        let (own, node) = (super::own_credentials(&self.node), self.node.to_string());
        let list = ListPendingRefundsRequest { node: node.clone(), page_size: MOST.into(), page_token: String::new() };
        let list = request(&own, "stockmesh.node.v1.ReturnService/ListPendingRefunds", list)?;
        let refunds = self.api.list_pending_refunds(list).await?.into_inner().refunds;
        let mut matters: Vec<_> = refunds.into_iter().map(refund).collect();
        let (exceptions, mut held_goods) = self
            .read(|view| {
                let exceptions = held_goods::open_exceptions(view.state);
                let goods = held_goods::list(view, &exceptions, MOST_HELD + 1);
                Ok((exceptions, goods))
            })
            .await?;
        let (counts, losses): (Vec<_>, Vec<_>) =
            exceptions.into_iter().filter_map(exception).partition(|matter| matter.kind() == MatterKind::Count);
        for mut matter in counts.into_iter().take(MOST.into()) {
            let get = GetCountRequest { node: node.clone(), count_id: matter.id.clone() };
            let get = request(&own, "stockmesh.node.v1.CountService/GetCount", get)?;
            // One that ended meanwhile, or is counted again, keeps the words of its exception.
            let count = self.api.get_count(get).await.ok().and_then(|answer| answer.into_inner().count);
            let lines = count.unwrap_or_default().lines;
            matter.counters = counters(&lines);
            let apart: i64 = lines.iter().map(|line| line.variance.abs()).sum();
            if apart > 0 {
                (matter.quantity, matter.description) = (apart, differences(lines));
            }
            matters.push(matter);
        }
        matters.extend(losses.into_iter().take(MOST.into()));
        let has_more_held_goods = held_goods.len() > MOST_HELD;
        held_goods.truncate(MOST_HELD);
        Ok(Report { matters, held_goods, has_more_held_goods })
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::StockKey;

    use super::*;

    #[test]
    fn the_largest_differences_of_a_count_are_named() {
        let line = |(counted, item): (i64, char)| CountLine {
            stock_key: Some(StockKey { item: item.to_string(), ..StockKey::default() }),
            bin: if item == 'B' { "D-07".to_owned() } else { String::new() },
            counted,
            expected: 10,
            variance: counted - 10,
            ..CountLine::default()
        };
        let told = |counted: &[i64]| differences(counted.iter().copied().zip('A'..).map(line).collect());
        assert_eq!(told(&[11, 2, 10]), "B in D-07 counted 2, on record 10; A counted 11, on record 10");
        assert!(told(&[1; 7]).ends_with("E counted 1, on record 10; 2 more differ"));
        assert_eq!(told(&[10]), "");
    }
}

//! Delivers outcomes to callers. A call gets its own outcome. A stream gets all outcomes that were applied together, so its writer wakes once for
//! hundreds of orders.

use stockmesh_coordinator_core::Answer;
use stockmesh_types::{Reason, Reject};

use super::{OUTCOMES_AT_ONCE, Outcomes, Reply, StreamOutcome};
use crate::leader::Told;
use crate::machine::SharedState;

/// Sends callers the outcomes of their requests. A caller that has gone away gets nothing, but its command stands.
pub(super) fn tell(outcomes: impl Iterator<Item = Told<Reply>>, state: &SharedState) {
    let (mut applied, mut next) = (None, 0);
    let mut streams: Vec<(Outcomes, Vec<StreamOutcome>)> = Vec::new();
    for (reply, outcome) in outcomes {
        let (stream, order_id) = match reply {
            Reply::Call(call) => {
                let _ = call.send(outcome);
                continue;
            }
            Reply::Stream(stream, order_id) => (stream, order_id),
        };
        let placed = match outcome {
            Ok(Answer::OrderPlaced { already_placed: true, .. }) => Ok(None),
            // Looked up here, where its records have just been written.
            Ok(Answer::OrderPlaced { order_id: placed, .. }) => {
                let applied = applied.get_or_insert_with(|| state.read());
                Ok(Some(applied.order_totals_in_turn(placed.as_str(), &mut next).unwrap_or_default()))
            }
            Ok(other) => {
                let message = format!("the order was answered with {other:?}: look it up");
                Err(Reject::new(Reason::OutcomeUnknown, message))
            }
            Err(reject) => Err(reject),
        };
        let outcome = StreamOutcome { order_id, placed };
        // The last message of the stream, if it has room: its outcomes stay in order.
        let last = streams.iter_mut().rev().find(|(to, _)| to.same_channel(&stream));
        match last.filter(|(_, told)| told.len() < OUTCOMES_AT_ONCE) {
            Some((_, told)) => told.push(outcome),
            None => streams.push((stream, vec![outcome])),
        }
    }
    for (stream, told) in streams {
        // There is room: a stream has no more orders under way than its queue has places.
        let _ = stream.try_send(told);
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::OrderId;
    use tokio::sync::{mpsc, oneshot};

    use super::*;

    #[test]
    fn a_stream_gets_its_outcomes_together_and_in_order() {
        let (large, mut of_large) = mpsc::channel(10);
        let (small, mut of_small) = mpsc::channel(10);
        let (call, mut of_call) = oneshot::channel();
        let placed = |id: &str| Ok(Answer::OrderPlaced { order_id: OrderId::new(id).unwrap(), already_placed: true });
        let refused = Err(Reject::new(Reason::UnknownItem, "there is no such item"));
        let ids = || (0..=OUTCOMES_AT_ONCE).map(|n| format!("L{n}"));
        let mut outcomes: Vec<Told<Reply>> =
            ids().map(|id| (Reply::Stream(large.clone(), id.as_str().into()), placed(&id))).collect();
        outcomes.insert(3, (Reply::Stream(small.clone(), "S".into()), refused));
        outcomes.insert(5, (Reply::Call(call), placed("C")));
        tell(outcomes.into_iter(), &SharedState::default());
        assert_eq!(of_call.try_recv().unwrap(), placed("C"));
        let told = [of_large.try_recv().unwrap(), of_large.try_recv().unwrap()];
        assert_eq!(told.each_ref().map(Vec::len), [OUTCOMES_AT_ONCE, 1]);
        assert!(told.iter().flatten().map(|outcome| outcome.order_id.to_string()).eq(ids()));
        let told = of_small.try_recv().unwrap();
        let [StreamOutcome { order_id, placed: Err(reject) }] = &told[..] else {
            panic!("one refusal");
        };
        assert_eq!((order_id.as_str(), reject.reason), ("S", Reason::UnknownItem));
        assert!(of_large.try_recv().is_err() && of_small.try_recv().is_err());
    }
}

//! Counts: people enter the units that they see, the node compares them with its record, and the difference is booked.
//!
//! ```text
//!   requested ─start─> counting ─finish─┬─ within the threshold ──> approved
//!                         ^             └─> in review ─approve──> approved
//!                         └── recount <──────── ┘
//! ```
//!
//! Stock moves while people count. So each count line records its movements, by time and by position in the node's feed. The person's device sends
//! the time at which the line was counted, or the last feed position that it knew. The counted quantity is compared with the recorded stock of that
//! moment, and only this difference is booked. What others have booked of it meanwhile is [left out](crate::site::correction).
//!
//! Must not know: access rules, except that nobody decides about their own count.

mod book;
mod late;
mod lines;
mod open;
mod request;

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CountState, CountStateChanged};
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{ExceptionCode, Reason, Reject};

pub(crate) use late::backdate;
pub use lines::{CountFigure, RecordCount};
use open::{in_state, lines_of, open_count, shown};
pub(super) use request::ask_for_count;
pub use request::{MAX_COUNT_LINES, RequestCount};

use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::raise::Raise;
use crate::site::{Count, CountId, CountLine, ExceptionId};
use crate::standing::{gave_first_word, require_second_person};

/// Begins a count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StartCount {
    /// Count.
    pub count: CountId,
}

impl StartCount {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count: id } = self;
        in_state(draft, id, &[CountState::Requested])?;
        let position_seq = draft.state().position();
        for (at, mut line) in lines_of(draft, id) {
            lines::begin_trace(draft, &mut line);
            draft.site.count_lines.put(at, line);
        }
        go_on(draft, id, CountState::Counting, "")?;
        let count = Some(shown(draft, id)?);
        Ok(Answer::CountStarted(Box::new(api::StartCountResponse { count, position_seq })))
    }
}

/// Finishes a count once every line has a counted quantity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FinishCount {
    /// Count.
    pub count: CountId,
}

impl FinishCount {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count: id } = self;
        in_state(draft, id, &[CountState::Counting, CountState::Recount])?;
        let lines = lines_of(draft, id);
        let open: Vec<_> = lines.iter().filter(|(_, line)| line.figure.is_none()).map(|((_, n), _)| *n).collect();
        if let Some(first) = open.first() {
            let message = format!("{} lines of {id} have no figure, line {first} the first of them", open.len());
            return Err(Reject::new(Reason::CountIncomplete, message).field("count_id"));
        }
        go_on(draft, id, CountState::Counted, "")?;
        let apart: i64 = lines.iter().map(|(_, line)| line.variance().abs()).sum();
        let response = if apart > draft.state().site_policy().count_threshold {
            // Its counters read the exception too, and may be sent to count again.
            let (quantity, by) =
                if open_count(draft, id)?.blind { (0, String::new()) } else { (apart, format!(" by {apart} units")) };
            let raise = Raise {
                code: ExceptionCode::CountVariance,
                stock_key: None,
                quantity,
                document_kind: "count",
                document_id: &id.to_string(),
                line: 0,
                description: format!("count {id} differs from the records{by}: somebody else must look"),
            };
            let exception = draft.raise(raise, None);
            go_on(draft, id, CountState::InReview, "")?;
            if let Some(mut count) = draft.site.counts.get(&id).cloned() {
                count.exception_id = exception.to_string();
                draft.site.counts.put(id, count);
            }
            shown(draft, id)?
        } else {
            close(context, draft, id, CountState::Approved, "within the threshold")?
        };
        Ok(Answer::CountFinished(Box::new(api::FinishCountResponse { count: Some(response) })))
    }
}

/// Decides about a count in review.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReviewCount {
    /// Count.
    pub count: CountId,
    /// Book the differences, or count again.
    pub decision: api::CountDecision,
    /// Lines to count again; none: all that differ.
    pub lines: Vec<u32>,
    /// Note; may be empty.
    pub note: String,
}

impl ReviewCount {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count: id, decision, lines: named, note } = self;
        in_state(draft, id, &[CountState::InReview])?;
        let lines = lines_of(draft, id);
        let counters: Vec<_> = lines.iter().flat_map(|(_, line)| line.counters.iter().cloned()).collect();
        require_second_person(&counters, context, &format!("counted lines of {id}"))?;
        let count = match decision {
            api::CountDecision::Recount | api::CountDecision::Unspecified => {
                count_again(draft, id, lines, &named)?;
                go_on(draft, id, CountState::Recount, &note)?;
                shown(draft, id)?
            }
            api::CountDecision::ApproveOthers if !named.is_empty() => {
                count_again(draft, id, lines, &named)?;
                let booked = book::differences(draft, id)?;
                for (at, line) in lines_of(draft, id).into_iter().filter(|(_, line)| line.figure.is_some()) {
                    draft.site.count_lines.put(at, CountLine { booked: true, recount: false, ..line });
                }
                go_on_after(draft, id, CountState::Recount, &note, booked)?;
                shown(draft, id)?
            }
            api::CountDecision::Approve | api::CountDecision::ApproveOthers => {
                close(context, draft, id, CountState::Approved, &note)?
            }
        };
        Ok(Answer::CountReviewed(Box::new(api::ReviewCountResponse { count: Some(count) })))
    }
}

fn count_again(
    draft: &mut Draft<'_>,
    id: CountId,
    lines: Vec<((CountId, u32), CountLine)>,
    named: &[u32],
) -> Result<(), Reject> {
    let unknown = named.iter().position(|line| !lines.iter().any(|((_, n), known)| n == line && !known.booked));
    if let Some(at) = unknown {
        let message = format!("{id} has no line {} to count again", named[at]);
        return Err(Reject::new(Reason::InvalidValue, message).field(format!("lines[{at}]")));
    }
    for (at, mut line) in lines {
        let again = if named.is_empty() { line.variance() != 0 } else { named.contains(&at.1) };
        if again {
            line.recount = true;
            line.figure = None;
            draft.site.count_lines.put(at, line);
        }
    }
    close_variance(draft, id, "counted again");
    Ok(())
}

/// Cancels a count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CancelCount {
    /// Count.
    pub count: CountId,
    /// Note; may be empty.
    pub note: String,
}

impl CancelCount {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count: id, note } = self;
        open_count(draft, id)?;
        // A difference does not go away with the count of its counter.
        let lines = lines_of(draft, id);
        let differs = lines.iter().filter(|(_, line)| line.variance() != 0);
        if differs.into_iter().any(|(_, line)| gave_first_word(&line.counters, context)) {
            let message = format!(
                "{} counted lines of {id} that differ: another person must decide about them",
                context.principal
            );
            return Err(Reject::new(Reason::ReviewerCounted, message).field("count_id"));
        }
        let count = Some(close(context, draft, id, CountState::Cancelled, &note)?);
        Ok(Answer::CountCancelled(Box::new(api::CancelCountResponse { count })))
    }
}

/// Closes a count, and books its differences if it is approved. The count leaves memory; the store keeps its API view. Figures in doubt
/// get a new count.
fn close(
    context: &Context,
    draft: &mut Draft<'_>,
    id: CountId,
    state: CountState,
    note: &str,
) -> Result<api::Count, Reject> {
    if state == CountState::Approved {
        book::differences(draft, id)?;
    }
    let word = if state == CountState::Approved { "approved" } else { "cancelled" };
    close_variance(draft, id, word);
    super::missing::end_holds(draft, id);
    go_on(draft, id, state, note)?;
    let closed = shown(draft, id)?;
    let mut in_doubt = Vec::new();
    for (at, line) in lines_of(draft, id) {
        if state == CountState::Approved && line.figure.is_some_and(|figure| figure.is_in_doubt) {
            in_doubt.extend(crate::site::key_of(&line.stock_key));
        }
        draft.site.count_lines.remove(at);
    }
    draft.site.counts.remove(id);
    draft.site.closed_counts.push((id, closed.clone()));
    draft.settle();
    in_doubt.iter().for_each(|key| ask_for_count(context, draft, key));
    Ok(closed)
}

/// Closes the exception that a count in review raised.
fn close_variance(draft: &mut Draft<'_>, id: CountId, resolution: &str) {
    let raised = draft.site.counts.get(&id).and_then(|count| count.exception_id.parse::<ExceptionId>().ok());
    if let Some(exception) = raised.filter(|exception| draft.site.exceptions.get(exception).is_some()) {
        draft.close_exception(exception, resolution, Vec::new());
    }
}

fn go_on(draft: &mut Draft<'_>, id: CountId, state: CountState, note: &str) -> Result<(), Reject> {
    go_on_after(draft, id, state, note, Vec::new())
}

fn go_on_after(
    draft: &mut Draft<'_>,
    id: CountId,
    state: CountState,
    note: &str,
    booked_lines: Vec<u32>,
) -> Result<(), Reject> {
    let count = Count { state: state.into(), ..open_count(draft, id)? };
    draft.site.counts.put(id, count);
    let (count_id, note) = (id.to_string(), note.to_owned());
    draft.say(Fact::CountStateChanged(CountStateChanged { count_id, state: state.into(), note, booked_lines }));
    Ok(())
}

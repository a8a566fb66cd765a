//! RecordCount: people enter the counted quantities.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CountState, StockCounted};
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{Quantity, Reason, Reject};

use super::open::{in_state, shown};
use super::request::{MAX_COUNT_LINES, free};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::records::{Figure, Recorded};
use crate::site::{Asked, Condition, CountId, CountLine, CountedLine, Label, count_views};

/// The counted quantity of a line.
#[derive(Clone, Debug, PartialEq)]
pub struct CountFigure {
    /// A line of the count, or unexpected goods.
    pub line: Result<u32, CountedLine>,
    /// Units seen; `None`: none were.
    pub counted: Option<Asked>,
    /// Last feed entry that the counting device knew; `None`: now.
    pub position_seq: Option<u64>,
    /// Time at which the shelf was counted, in place of `position_seq`.
    pub time_ms: Option<i64>,
    /// Serial numbers seen.
    pub serials: Vec<Label>,
}

/// Enters figures.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordCount {
    /// Count.
    pub count: CountId,
    /// 1 or more.
    pub figures: Vec<CountFigure>,
}

impl RecordCount {
    pub(in crate::command) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count: id, figures } = self;
        let state = in_state(draft, id, &[CountState::Counting, CountState::Recount])?.state();
        for (n, figure) in figures.into_iter().enumerate() {
            enter(context, draft, id, state, figure).map_err(|reject| reject.within(&format!("figures[{n}]")))?;
        }
        Ok(Answer::CountRecorded(Box::new(api::RecordCountResponse { count: Some(shown(draft, id)?) })))
    }
}

fn enter(
    context: &Context,
    draft: &mut Draft<'_>,
    id: CountId,
    state: CountState,
    figure: CountFigure,
) -> Result<(), Reject> {
    let CountFigure { line, counted, position_seq, time_ms, serials } = figure;
    let n = match line {
        Ok(n) => n,
        Err(subject) => add_line(draft, id, &subject)?,
    };
    let Some(mut line) = draft.site.count_lines.get(&(id, n)).cloned() else {
        return Err(Reject::new(Reason::InvalidValue, format!("{id} has no line {n}")).field("line"));
    };
    if state == CountState::Recount && !line.recount {
        let message = format!("line {n} of {id} is not to be counted again");
        return Err(Reject::new(Reason::CountState, message).field("line"));
    }
    let Some(subject) = CountedLine::of(&line) else {
        return Err(Reject::new(Reason::InvalidValue, format!("line {n} of {id} can't be read")).field("line"));
    };
    let item = draft.ranged(&subject.stock_key.item)?;
    let tracked = item.attributes.as_ref().is_some_and(|attributes| attributes.track_serials);
    let (counted, entered) = match counted {
        None => (0, None),
        Some(asked) => {
            let converted = asked.convert(item)?;
            (converted.base, converted.entered)
        }
    };
    let time_ms = time_ms.filter(|_| line.timeline.is_some()).map(|time_ms| time_ms.min(draft.meta.time.0));
    if time_ms.zip(line.figure.as_ref()).is_some_and(|(time_ms, known)| time_ms < known.time_ms) {
        // Somebody has seen the shelf since.
        return Ok(());
    }
    let timed = line.timeline.as_ref().zip(time_ms);
    let (position_seq, expected) = match timed {
        Some((timeline, time_ms)) => {
            let message =
                format!("{} has moved too often since it was counted: count it again", subject.stock_key.item);
            let too_old = Reject::new(Reason::PositionTooOld, message).field("counted_time_ms");
            (draft.state().position(), timeline.at(time_ms).ok_or(too_old)?)
        }
        None => on_record(draft, &line, position_seq, counted)?,
    };
    let (mut missing, mut extra) = match tracked {
        true => serials_apart(draft, &subject, counted, expected, &serials)?,
        false if serials.is_empty() => (Vec::new(), Vec::new()),
        false => {
            let message = format!("{} has no serial numbers", subject.stock_key.item);
            return Err(Reject::new(Reason::NotTracked, message).field("serials"));
        }
    };
    // Serial numbers are compared with today's record, so those that came or left since the count are no difference.
    let (came, left) = timed.map_or((0, 0), |(timeline, time_ms)| timeline.since(time_ms));
    for (apart, moved) in [(&mut missing, came), (&mut extra, left)] {
        if usize::try_from(moved).is_ok_and(|moved| apart.len() <= moved) {
            apart.clear();
        }
    }
    // Others may have booked the difference between the count and the arrival of its figure.
    let later = line.corrections.iter().filter(|made| time_ms.map_or(made.seq > position_seq, |at| made.time_ms > at));
    let time_ms = time_ms.unwrap_or(0);
    let mut figure = Figure { counted, expected, position_seq, entered, missing, extra, time_ms, is_in_doubt: false };
    later.for_each(|made| made.kind().restate(&mut figure, made.delta));
    let counter = (&context.principal).into();
    if !line.counters.contains(&counter) {
        line.counters.push(counter);
    }
    line.attempts += 1;
    line.figure = Some(figure);
    let serials = serials.iter().map(ToString::to_string).collect();
    draft.say(Fact::StockCounted(StockCounted { serials, ..count_views::counted((id, n), &line) }));
    draft.site.count_lines.put((id, n), line);
    Ok(())
}

/// Adds a line for found goods that no line covers.
fn add_line(draft: &mut Draft<'_>, id: CountId, subject: &CountedLine) -> Result<u32, Reject> {
    draft.ranged(&subject.stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
    if !subject.bin.is_none() && draft.site.bins.get(&subject.bin).is_none() {
        return Err(Reject::new(Reason::UnknownBin, format!("there is no bin {}", subject.bin)).field("bin"));
    }
    free(draft, subject, Some(id)).map_err(|reject| reject.field("stock_key"))?;
    let Some(mut count) = draft.site.counts.get(&id).cloned() else {
        return Err(Reject::new(Reason::UnknownCount, format!("no open count {id}")));
    };
    if count.lines as usize >= MAX_COUNT_LINES {
        let message = format!("{id} has {MAX_COUNT_LINES} lines: ask for another count");
        return Err(Reject::new(Reason::TooManyLines, message).field("line"));
    }
    count.lines += 1;
    let n = count.lines;
    let mut line = draft.new_count_line(subject);
    line.recount = count.state() == CountState::Recount;
    begin_trace(draft, &mut line);
    draft.site.counts.put(id, count);
    draft.site.count_lines.put((id, n), line);
    Ok(n)
}

/// The recorded quantity as of a feed entry. If no entry is named, units may have been sold since the person counted. A figure is then accepted if it
/// was right at any moment since the count began. Any other figure is compared with the current record.
fn on_record(
    draft: &Draft<'_>,
    line: &CountLine,
    position: Option<u64>,
    counted: Quantity,
) -> Result<(u64, Quantity), Reject> {
    let now = draft.state().position();
    let was_right = line.trace.iter().rev().find(|recorded| position.is_none() && recorded.expected == counted);
    if let Some(recorded) = was_right {
        return Ok((recorded.seq, counted));
    }
    let position = position.unwrap_or(now);
    if position > now {
        let message = format!("position_seq is {position}, and the feed ends at {now}");
        return Err(Reject::new(Reason::InvalidValue, message).field("position_seq"));
    }
    let known = line.trace.iter().rev().find(|recorded| recorded.seq <= position);
    known.map(|recorded| (position, recorded.expected)).ok_or_else(|| {
        let message =
            format!("what was on record as of entry {position} is not known: count the line again, as of now");
        Reject::new(Reason::PositionTooOld, message).field("position_seq")
    })
}

/// Serial numbers that are on record but unseen, and seen but not on record.
fn serials_apart(
    draft: &Draft<'_>,
    subject: &CountedLine,
    counted: Quantity,
    expected: Quantity,
    seen: &[Label],
) -> Result<(Vec<String>, Vec<String>), Reject> {
    if seen.is_empty() && counted == expected {
        return Ok((Vec::new(), Vec::new()));
    }
    if Quantity::try_from(seen.len()) != Ok(counted) {
        let message = format!("{counted} units of {} were seen: name their serial numbers", subject.stock_key.item);
        return Err(Reject::new(Reason::SerialsRequired, message).field("serials"));
    }
    let recorded = draft.serials_at(&subject.stock_key, Condition::Sellable, &subject.bin, &subject.lot);
    let missing = recorded.iter().filter(|serial| !seen.contains(serial)).map(ToString::to_string).collect();
    let extra = seen.iter().filter(|serial| !recorded.contains(serial)).map(ToString::to_string).collect();
    Ok((missing, extra))
}

/// Starts tracing changes of the line's recorded quantity.
pub(super) fn begin_trace(draft: &mut Draft<'_>, line: &mut CountLine) {
    if let Some(subject) = CountedLine::of(line) {
        let expected = draft.expected_now(&subject);
        line.trace = vec![Recorded { seq: draft.state().position(), expected }];
    }
}

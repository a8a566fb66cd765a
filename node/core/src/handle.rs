//! Applies commands to a state. A repeated request gets the same answer as the first time, and a reject changes nothing.
//!
//! Must not know: the content of commands.

use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{DAY_MS, LogTime, Reject};

use crate::archive::Archive;
use crate::change::Change;
use crate::command::{Command, backdate};
use crate::corrections;
use crate::draft::Draft;
use crate::effects::{Answer, Context, Effects};
use crate::requests::{self, Recall};
use crate::state::NodeState;

/// Age beyond which a till's time comes from a wrong clock, or from a file of history. Such a fact counts when it is reported.
const OLDEST_MS: i64 = 366 * DAY_MS;

/// The time that a command states for itself.
fn reported_ms(command: &Command) -> Option<i64> {
    let terms = match command {
        Command::Sell(sell) => return sell.sale.sold_time_ms.filter(|_| !sell.recall),
        Command::RecordSale(record) => return record.sale.sold_time_ms,
        Command::ExpectOrderCash(cash) => return cash.time_ms,
        Command::ReturnAtCounter(back) => &back.terms,
        Command::ReturnWithoutReceipt(back) => &back.terms,
        Command::AllowAtCounter(kept) => &kept.terms,
        Command::VoidSale(void) => &void.terms,
        _ => return None,
    };
    terms.time_ms.filter(|_| terms.has_happened)
}

/// When a command moved a till's goods or money; `None`: it is no such command, or is too old.
fn till_ms(command: &Command, happened: Option<LogTime>, now: LogTime) -> Option<i64> {
    let is_of_till = matches!(
        command,
        Command::Sell(_)
            | Command::RecordSale(_)
            | Command::ReturnAtCounter(_)
            | Command::ReturnWithoutReceipt(_)
            | Command::AllowAtCounter(_)
            | Command::VoidSale(_)
            | Command::MoveCash(_)
            | Command::ExpectOrderCash(_)
    );
    let time_ms = happened.map_or(now, |happened| happened.min(now)).0;
    (is_of_till && time_ms >= now.0.saturating_sub(OLDEST_MS)).then_some(time_ms)
}

impl NodeState {
    /// Runs a command, applies its effects to the state, and returns them. A reject changes nothing.
    ///
    /// The state is ahead of the store until the effects are durable. The caller must not expose it before then.
    ///
    /// # Errors
    /// A business rejection.
    pub fn handle(&mut self, context: &Context, command: Command, archive: &dyn Archive) -> Result<Effects, Reject> {
        self.handle_late(context, None, command, archive)
    }

    /// As [`Self::handle`], for a command that reports what happened at an earlier time. Counts go by that time.
    ///
    /// # Errors
    /// A business rejection.
    pub fn handle_late(
        &mut self,
        context: &Context,
        happened: Option<LogTime>,
        command: Command,
        archive: &dyn Archive,
    ) -> Result<Effects, Reject> {
        let time = self.meta().time.max(context.now);
        if let Some(request) = context.request {
            let known = archive.request(request.id);
            let (forgotten_upto_ms, ahead_ms) = (self.meta().forgotten_upto_ms, self.rules().devices_ahead_ms);
            match requests::recall(context.now, request, known, forgotten_upto_ms, ahead_ms)? {
                Recall::New => {}
                Recall::Repeated => {
                    let answer = Answer::Repeated(request.id);
                    return Ok(Effects { changes: Vec::new(), entries: Vec::new(), answer });
                }
            }
        }
        self.meta().allows(command.audits())?;
        let may_be_wanted = matches!(command, Command::FollowCoordinator(_) | Command::PickWeighed(_));
        // Looked up before the command: a reject forgets nothing, and asks again.
        let forgotten =
            context.request.map_or_else(Vec::new, |request| self.evictions(context.now, request.id, archive));
        let mut draft = Draft::new(self, archive, time);
        corrections::judge(context, &command, &mut draft)?;
        let happened = reported_ms(&command).map(LogTime).or(happened);
        draft.till_ms = till_ms(&command, happened, time);
        backdate(&mut draft, &command, happened);
        let answer = command.execute(context, &mut draft)?;
        if let Some(excess) = &context.checks.excess {
            draft.report_excess(&context.principal, excess);
        }
        draft.settle();
        draft.report_cut_transfers(may_be_wanted);
        draft.clear_away();
        draft.count_cash();
        let till_ms = draft.till_ms;
        if let Some(request) = context.request {
            if let Some(last) = forgotten.last() {
                draft.meta.forgotten_upto_ms = draft.meta.forgotten_upto_ms.max(last.time_ms());
            }
            draft.meta.requests = (draft.meta.requests + 1).saturating_sub(forgotten.len() as u64);
            let (mut changes, facts) = draft.finish();
            changes.extend(forgotten.into_iter().map(Change::ForgetRequest));
            changes.push(Change::Request(request.id, request.body, answer.encode()));
            let effects = self.take_over(context, time, changes, facts, answer);
            return Ok(self.dated(effects, till_ms));
        }
        let (changes, facts) = draft.finish();
        let effects = self.take_over(context, time, changes, facts, answer);
        Ok(self.dated(effects, till_ms))
    }

    /// Gives a till's facts their time and local day.
    fn dated(&self, mut effects: Effects, till_ms: Option<i64>) -> Effects {
        let Some(time_ms) = till_ms else { return effects };
        for entry in &mut effects.entries {
            entry.happened_time_ms = time_ms;
            // A fact of now keeps off a day that the feed has ended.
            let is_late = time_ms < entry.time_ms;
            entry.happened_date =
                if is_late { self.date_of(LogTime(time_ms)).to_string() } else { entry.business_date.clone() };
        }
        effects
    }

    /// The answer that a command would get. Changes nothing, and remembers no request.
    ///
    /// # Errors
    /// A business rejection.
    pub fn check(&self, context: &Context, command: Command, archive: &dyn Archive) -> Result<Answer, Reject> {
        self.meta().allows(command.audits())?;
        let mut draft = Draft::new(self, archive, self.meta().time.max(context.now));
        corrections::judge(context, &command, &mut draft)?;
        command.execute(context, &mut draft)
    }

    /// Applies changes to the state, and builds the feed entries that explain them.
    pub(crate) fn take_over(
        &mut self,
        context: &Context,
        time: LogTime,
        changes: Vec<Change>,
        facts: Vec<Fact>,
        answer: Answer,
    ) -> Effects {
        changes.iter().cloned().for_each(|change| self.absorb(change));
        self.set_position(self.position() + facts.len() as u64);
        // A clock that goes back does not reach a day that the feed has ended.
        let first_open = self.meta().marked_day.map(|day| day.plus_days(1));
        let business_date = first_open.map_or(context.business_date, |first| first.max(context.business_date));
        let template = EntryBody {
            time_ms: time.0,
            business_date: business_date.to_string(),
            principal: Some((&context.principal).into()),
            request_id: context.request.map(|request| request.id.to_string()).unwrap_or_default(),
            group: self.identity().group.0,
            incarnation: self.meta().incarnation.0,
            ..EntryBody::default()
        };
        let entries = facts.into_iter().map(|fact| EntryBody { fact: Some(fact), ..template.clone() }).collect();
        Effects { changes, entries, answer }
    }
}

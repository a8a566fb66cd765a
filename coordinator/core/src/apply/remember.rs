//! Remembered requests. A repeat gets the first answer. A different body under the same id is refused. A request that may have been forgotten is
//! never executed.
//!
//! At most [`MAX_REMEMBERED`] requests are kept, for 24 hours. The request with the oldest timestamp is evicted first. From then on every unknown
//! request with that timestamp or an earlier one is refused, so an eviction never lets a request run twice. There is no other age limit, because log
//! time never goes back. If one clock had pushed log time ahead, an age limit would refuse callers with correct clocks until real time caught up.

use std::sync::Arc;

use stockmesh_proto::raft::v1::Command;
use stockmesh_types::{DAY_MS, Reason, Reject, RequestId};

use super::{Stop, Tx};
use crate::answer::{Answer, Part};
use crate::codec::{Integers, Reader, Writer};
use crate::fault::Fault;
use crate::tables::Remembered;

/// Maximum remembered requests, about 200 bytes each.
pub(crate) const MAX_REMEMBERED: usize = 100_000;

/// How long a request is remembered.
pub(super) const WINDOW_MS: i64 = DAY_MS;

/// How far the time in an id may be ahead of log time. At this check log time includes the entry's stamp, however long the group was idle.
const AHEAD_MS: i64 = 5 * 60 * 1_000;

/// Maximum old requests that one command evicts. The command adds only one request, so the backlog shrinks.
const FORGOTTEN_AT_ONCE: usize = 16;

impl Tx<'_> {
    /// Runs a command every time it is logged.
    pub(super) fn always(
        &mut self,
        _command: &Command,
        run: impl FnOnce(&mut Self) -> Result<Answer, Stop>,
    ) -> Result<Answer, Stop> {
        run(self)
    }

    /// Runs a command once for its request id.
    pub(super) fn once(
        &mut self,
        command: &Command,
        run: impl FnOnce(&mut Self) -> Result<Answer, Stop>,
    ) -> Result<Answer, Stop> {
        let id = RequestId::new(&command.request_id).map_err(|reject| reject.field("request_id"))?;
        let hash = <[u8; 32]>::try_from(command.request_hash.as_slice())
            .map_err(|_| Reject::new(Reason::InvalidValue, "request_hash is not 32 bytes").field("request_hash"))?;
        if let Some(known) = self.state.requests.get(id.bytes()) {
            if known.hash != hash {
                let message = format!("request {id} came before with another body: draw a new request id");
                return Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into());
            }
            let (index, position) = (self.index, self.position);
            let outcome = <Result<Answer, Reject>>::read(&mut Reader::new(&known.outcome));
            return outcome.map_err(|what| Fault::Malformed { index, position, what })?.map_err(Stop::Reject);
        }
        self.check_age(id)?;
        let outcome = match run(self) {
            Ok(answer) => Ok(answer),
            // Nothing was decided: the leader decides again, and logs the same request.
            Err(Stop::Reject(reject)) if reject.reason == Reason::RightsChanged => return Err(reject.into()),
            // It asks for the same request again, in a moment. Groups of an earlier level remember it, and go on to.
            Err(Stop::Reject(reject)) if reject.reason == Reason::GroupRestoring && self.state.feature_level() >= 3 => {
                return Err(reject.into());
            }
            Err(Stop::Reject(reject)) => Err(reject),
            Err(Stop::Fault(fault)) => return Err(Stop::Fault(fault)),
        };
        let mut kept = Writer::new(Integers::Fixed, std::mem::take(&mut self.scratch));
        outcome.write(&mut kept);
        self.state.requests.remember(id.bytes(), Remembered { hash, outcome: Arc::from(kept.bytes.as_slice()) });
        kept.bytes.clear();
        self.scratch = kept.bytes;
        self.forget(id.time_ms());
        outcome.map_err(Stop::Reject)
    }

    fn check_age(&self, id: RequestId) -> Result<(), Reject> {
        let (drawn, now) = (id.time_ms(), self.state.log_time().0);
        if drawn <= self.state.requests.forgotten_ms() {
            let message = format!(
                "request {id} is too old to know whether it ran before: look the outcome up, then draw a new id"
            );
            return Err(Reject::new(Reason::RequestExpired, message).field("request_id"));
        }
        if drawn > now + AHEAD_MS {
            let message = format!(
                "request {id} lies more than 5 minutes in the future: set the clock of the machine that drew it"
            );
            return Err(Reject::new(Reason::InvalidRequestId, message).field("request_id"));
        }
        Ok(())
    }

    /// Makes room after a request with timestamp `newest_ms`. Evicts requests a day older than that, unless they are younger by log time. So neither
    /// a caller's nor a leader's fast clock evicts other requests early.
    fn forget(&mut self, newest_ms: i64) {
        let expired_ms = self.state.log_time().0.min(newest_ms) - WINDOW_MS;
        for _ in 0..FORGOTTEN_AT_ONCE {
            let requests = &mut self.state.requests;
            let Some(drawn_ms) = requests.oldest_ms() else { return };
            if drawn_ms >= expired_ms && requests.len() <= MAX_REMEMBERED {
                return;
            }
            requests.forget_oldest();
        }
    }
}

//! `InitializeGroup`: the first command of a group's life.
//!
//! Group and incarnation are part of every id from here on. A second command with different values is refused.

use stockmesh_proto::raft::v1::InitializeGroup;
use stockmesh_types::{Group, Incarnation, NodeId, Reason, Reject};

use super::remember::WINDOW_MS;
use super::{Stop, Tx};
use crate::answer::Answer;
use crate::fault::full;
use crate::tables::Requests;

/// Maximum finance participants per group.
const MAX_FINANCE: usize = 8;

impl Tx<'_> {
    pub(super) fn initialize_group(&mut self, command: &InitializeGroup) -> Result<Answer, Stop> {
        let InitializeGroup { group, incarnation, finance } = command;
        let (group, incarnation) = (Group(*group), Incarnation(*incarnation));
        if let Some(known) = self.state.feeds.group() {
            let names = known.finance.iter().map(|index| &*self.state.feeds[*index].name);
            if known.group == group && known.incarnation == incarnation && names.eq(finance.iter().map(String::as_str))
            {
                return Ok(Answer::GroupInitialized { group, incarnation, existing: true });
            }
            let message = format!("this is group {} in incarnation {}", known.group, known.incarnation);
            return Err(Reject::new(Reason::GroupExists, message).into());
        }
        if group.0 == 0 || incarnation.0 == 0 {
            return Err(Reject::new(Reason::InvalidValue, "group and incarnation start at 1").into());
        }
        if finance.len() > MAX_FINANCE {
            let message = format!("{} finance participants, and a group feeds at most {MAX_FINANCE}", finance.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("finance").into());
        }
        for (n, name) in finance.iter().enumerate() {
            let known = name.strip_prefix("finance/").is_some_and(|id| NodeId::new(id).is_ok());
            if !known || finance[..n].contains(name) {
                let message = format!("finance participant {name:?} is not of the form finance/main, or stands twice");
                return Err(Reject::new(Reason::InvalidId, message).field(format!("finance[{n}]")).into());
            }
        }
        self.state.feeds.begin(group, incarnation, finance).ok_or_else(|| full("feeds"))?;
        // The leader's random id, so that nobody can guess later digests. Earlier releases logged none.
        self.effects.note(self.request_id.as_bytes());
        // A request from before this life may have run in another one.
        self.state.requests = Requests::since(self.state.log_time().0 - WINDOW_MS);
        Ok(Answer::GroupInitialized { group, incarnation, existing: false })
    }
}

//! EndBusinessDay: marks in the feed that the business days before today are over. Finance closes a period only after this mark. So the node writes
//! it automatically, once for each day, even if the next day has no activity.

use stockmesh_proto::feed::v1::PeriodMarked;
use stockmesh_proto::feed::v1::entry_body::Fact;

use crate::draft::Draft;
use crate::effects::{Answer, Context};

/// Marks the days that are over.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EndBusinessDay {}

impl EndBusinessDay {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Answer {
        let over = context.business_date.plus_days(-1);
        if draft.meta.marked_day.is_none_or(|marked| marked < over) {
            draft.meta.marked_day = Some(over);
            let last_seq = draft.state().position();
            draft.say(Fact::PeriodMarked(PeriodMarked { business_date: over.to_string(), last_seq }));
        }
        Answer::Done
    }
}

//! Lookups of open counts and their lines, for commands.
//!
//! Must not know: the calling command.

use std::ops::Bound;

use stockmesh_proto::feed::v1::CountState;
use stockmesh_proto::node::v1 as api;
use stockmesh_types::{Reason, Reject};

use crate::draft::Draft;
use crate::site::{Count, CountId, CountLine, count_views};

pub(super) fn open_count(draft: &Draft<'_>, id: CountId) -> Result<Count, Reject> {
    draft.site.counts.get(&id).cloned().ok_or_else(|| {
        let message = format!("node {} has no open count {id}", draft.state().identity().node);
        Reject::new(Reason::UnknownCount, message).field("count_id")
    })
}

pub(super) fn in_state(draft: &Draft<'_>, id: CountId, wanted: &[CountState]) -> Result<Count, Reject> {
    let count = open_count(draft, id)?;
    if wanted.contains(&count.state()) {
        return Ok(count);
    }
    let word = |state: CountState| state.as_str_name().trim_start_matches("COUNT_STATE_").to_lowercase();
    let wanted: Vec<_> = wanted.iter().map(|state| word(*state)).collect();
    let message = format!("count {id} is {}, and must be {}", word(count.state()), wanted.join(" or "));
    Err(Reject::new(Reason::CountState, message).field("count_id"))
}

pub(super) fn lines_of(draft: &Draft<'_>, id: CountId) -> Vec<((CountId, u32), CountLine)> {
    draft.site.count_lines.range(Bound::Included(&(id, 0)), |(of, _)| *of == id)
}

pub(super) fn shown(draft: &Draft<'_>, id: CountId) -> Result<api::Count, Reject> {
    let count = open_count(draft, id)?;
    let lines = lines_of(draft, id);
    Ok(count_views::count(id, &count, lines.iter().map(|((_, n), line)| (*n, line))))
}

//! ReviewGrants: after the grant policy has changed, grants the coordinator any further promise rights that the policy allows. One command reviews a
//! limited number of cells. A stricter policy revokes no rights: only the coordinator returns rights.

use std::ops::Bound;

use stockmesh_types::StockKey;

use crate::draft::Draft;
use crate::effects::Answer;

/// Maximum cells examined per command.
pub(super) const CELLS_AT_ONCE: usize = 256;

/// Grants the rights that a changed policy allows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReviewGrants {
    /// Begin after this cell; `None`: with the first.
    pub after: Option<StockKey>,
}

impl ReviewGrants {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Answer {
        let start = self.after.map_or(Bound::Unbounded, Bound::Excluded);
        let keys: Vec<StockKey> =
            draft.state().cells_from(start).take(CELLS_AT_ONCE).map(|(key, _)| key.clone()).collect();
        keys.iter().for_each(|key| draft.review(key));
        let more = (keys.len() == CELLS_AT_ONCE).then(|| keys.last().cloned()).flatten();
        Answer::GrantsReviewed(more)
    }
}

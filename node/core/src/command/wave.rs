//! CreateWave: groups open work by carrier cut-off, to be picked in one walk.
//!
//! A wave takes whole allocations, oldest first, as far as they fit the labour capacity for the hour or day of the cut-off. An hour or day without a
//! capacity has no limit. An allocation that is larger than the whole capacity is taken only if nothing else is planned for that hour or day.
//!
//! Must not know: bins; the pick list is a view.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{WaveCreated, WaveLine};
use stockmesh_proto::node::v1::CreateWaveResponse;
use stockmesh_types::{AllocationId, Quantity, Reason, Reject};

use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::{Counters, OutboundKey, OutboundValue, Wave};

/// Maximum allocations per wave.
pub const MAX_WAVE: usize = 1_000;

/// Creates a wave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CreateWave {
    /// Latest departure of the wave's parcels.
    pub cut_off_time_ms: i64,
    /// Include only work accepted up to this time.
    pub accepted_until_ms: Option<i64>,
    /// At most this many allocations, 1 to [`MAX_WAVE`].
    pub max_allocations: usize,
}

impl CreateWave {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { cut_off_time_ms, accepted_until_ms, max_allocations } = self;
        if cut_off_time_ms <= context.now.0 {
            let message = "the cut-off is over: give the next one";
            return Err(Reject::new(Reason::InvalidDate, message).field("cut_off_time_ms"));
        }
        let mut labour = draft.labour(cut_off_time_ms);
        let (mut lines, mut left_for_labour) = (Vec::new(), 0);
        for (id, quantity) in draft.unplanned(accepted_until_ms.unwrap_or(i64::MAX)) {
            if lines.len() == max_allocations {
                break;
            }
            if labour.as_mut().is_some_and(|labour| !labour.plan(quantity)) {
                left_for_labour += quantity;
                continue;
            }
            lines.push((id, quantity));
        }
        if lines.is_empty() {
            let message = if left_for_labour > 0 {
                format!("{left_for_labour} units wait, and the labour of the cut-off's hour or day is used up")
            } else {
                "nothing waits to be picked".to_owned()
            };
            return Err(Reject::new(Reason::NothingToWave, message));
        }
        let number = draft.outbound.counters().map_or(0, |counters| counters.waves) + 1;
        draft.outbound.put(OutboundKey::Counters, OutboundValue::Counters(Counters { waves: number }));
        let lines = into_wave(draft, number, lines)?;
        let wave = Wave { cut_off_time_ms, lines: lines.clone() };
        let shown = draft.wave_view(number, &wave);
        draft.outbound.put(OutboundKey::Wave(number), OutboundValue::Wave(wave));
        draft.say(Fact::WaveCreated(WaveCreated { wave: number, cut_off_time_ms, lines }));
        if let Some(labour) = labour {
            let capacity = draft.put_labour(labour);
            draft.say(Fact::CapacityReported(capacity));
        }
        Ok(Answer::WaveCreated(CreateWaveResponse { wave: Some(shown), left_for_labour }))
    }
}

fn into_wave(
    draft: &mut Draft<'_>,
    number: u64,
    lines: Vec<(AllocationId, Quantity)>,
) -> Result<Vec<WaveLine>, Reject> {
    let mut wire = Vec::with_capacity(lines.len());
    for (id, quantity) in lines {
        draft.allocation(id)?.join_wave(number);
        wire.push(WaveLine { allocation: Some(id.into()), quantity });
    }
    Ok(wire)
}

//! Promise rights after a node fails. Covers nodes whose database was restored or replaced, and nodes that are lost. Also covers *substitutes*: units
//! reserved at other nodes until the original node answers a request to cancel.
//!
//! ```text
//!   OpenNodeEpoch --> life + 1, fenced: O(1)          cells are restamped when they are next touched (`records`)
//!        |                 ^
//!        v                 +-- RetireNode, two people --> Work::Retire: rights go back, promises are asked back
//!   Welcome, in pages (`welcome`)                             |
//!        |                                               ReserveSubstitutes: units are held elsewhere (`substitutes`)
//!        v                                                    |
//!   the node has recounted: open again                    the node's answer, or two signatures: they become work there
//! ```
//!
//! One rule holds throughout: units that a node may still ship are promised again only after the node has answered, or after two people have accepted
//! the risk of a double delivery.
//! Must not know: gRPC, where old feeds are stored, the decisions of people.

mod broken;
mod doubles;
mod epochs;
mod moves;
mod policies;
mod policy;
mod records;
mod reroute;
mod restoring;
mod retire;
mod saved;
mod substitutes;
mod welcome;
mod work;

#[cfg(test)]
pub(crate) use epochs::uuid_text;
pub(crate) use policies::{ItemScope, Kept, NodeScope, PolicyState, Scope, Velocity};
pub(crate) use records::{LateFacts, NodeRights, Recovery, RecoveryState, Retirement, Standing, Work};
pub(crate) use reroute::{Placed, wanted_units};
pub use restoring::RestoreStanding;
pub(crate) use restoring::{RestoreRecord, RestoreState, restoring};
pub use welcome::WelcomePage;

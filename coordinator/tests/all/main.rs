//! Tests of groups of replicas, in one program: every extra test program costs a link step.

mod cluster;
mod simulation;

/// Whether `STOCKMESH_THOROUGH` asks for the long form of the slow tests.
fn is_thorough() -> bool {
    std::env::var_os("STOCKMESH_THOROUGH").is_some()
}

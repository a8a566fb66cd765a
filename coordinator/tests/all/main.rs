//! Tests of groups of replicas, in one program: every extra test program costs a link step.

mod cluster;
mod simulation;

//! Tests of commands, in one program: every extra test program costs a link step.

mod commands;
#[path = "../common/mod.rs"]
mod common;
mod drawers;
mod layers;
mod reversals;
mod site;
mod store_day;

//! Tests of commands, in one program: every extra test program costs a link step.

mod barcodes;
mod commands;
mod common;
mod corrections;
mod drawers;
mod histories;
mod layers;
mod outbound;
mod random_histories;
mod rejects;
mod reversals;
mod scenes;
mod site;
mod store_day;
mod tenders;
mod timed_counts;
mod two_stores;

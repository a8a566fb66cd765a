//! Tests of a node with its store, in one program: every extra test program costs a link step.

mod actor;
mod api;
mod api_outbound;
mod backup;
mod common;
mod damage;
mod decisions;
mod floor;
mod floor_till;
mod handhelds;
mod host;
mod items;
mod migration;
mod old_words;
mod power;
mod random_histories;
mod recovering;
mod store;
mod tills;

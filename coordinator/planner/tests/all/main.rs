//! Tests of plans and bid prices, in one program: every extra test program costs a link step.

mod bids;
mod naive;
mod transfers;

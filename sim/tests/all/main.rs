//! Tests of the simulator, in one program: every extra test program costs a link step.

mod accounts;
mod load;

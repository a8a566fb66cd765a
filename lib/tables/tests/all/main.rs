//! Tests of the reader of tables, in one program: every extra test program costs a link step.

mod files;
mod limits;
mod meanings;

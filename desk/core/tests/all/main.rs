//! Tests of payments and order histories, in one program: every extra test program costs a link step.

mod bank_accounts;
mod order_list;
mod payments;
mod returns;
mod story;

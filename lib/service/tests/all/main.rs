//! Tests of the code that all services share, in one program: every extra test program costs a link step.

mod access;
mod authority;
mod calls;
mod certs;
mod common;
mod connections;
mod expiry;
mod links;
mod revocation;

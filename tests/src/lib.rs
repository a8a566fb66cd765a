//! Helpers for project-wide tests, which inspect the files of the work tree and their imports.
//!
//! Must not know: the inside of a service. Tests here see files, processes and gRPC.

pub mod tree;

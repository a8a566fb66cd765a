//! Project-wide tests and their helpers, which inspect the files of the work tree and their imports.
//!
//! Must not know: the inside of a service. Tests here see files, processes and gRPC.

#[cfg(test)]
mod boundaries;
#[cfg(test)]
mod capabilities;
#[cfg(test)]
mod dependencies;
#[cfg(test)]
mod tidiness;
pub mod tree;

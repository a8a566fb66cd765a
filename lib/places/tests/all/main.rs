//! Tests of the package through its public items.

mod accuracy;
mod addresses;

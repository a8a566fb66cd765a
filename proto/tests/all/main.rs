//! Tests of the package through its public items.

mod address;
mod convert;
mod entry;
mod prices;
mod tax_rates;

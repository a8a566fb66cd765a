//! All tables that a late cost may reach as it follows its goods.

use super::{Currencies, Ledger, Suspense, Trails};

pub(crate) trait Costs: Ledger + Trails + Currencies + Suspense {}

impl<B: Ledger + Trails + Currencies + Suspense> Costs for B {}

//! The checks of a demo, one guarantee to a file. They compare the network's own figures ([`evidence::Evidence`]) with the acknowledgements that the
//! network gave, and with the stream of orders. The checks make no calls to the network.

pub mod books_balanced;
pub mod customer_totals;
pub mod desk_stock_agrees;
pub mod evidence;
pub mod facts_posted_once;
pub mod findings;
pub mod inventory_valued;
pub mod no_order_lost;
pub mod no_unit_promised_twice;
pub mod replicas_agree;
pub mod rights_agree;
pub mod sales_agree;
pub mod scarcity_was_real;
pub mod stories_told;
pub mod units_conserved;

pub use findings::Findings;

use crate::demo::DemoResult;

/// A named guarantee.
pub struct Check {
    /// Name.
    pub name: &'static str,
    /// Guarantee, in one sentence.
    pub guarantee: &'static str,
    /// Source of the guarantee.
    pub source: &'static str,
    /// Looks.
    pub run: fn(&DemoResult) -> Findings,
}

/// Every check, in the order of the report.
pub const ALL: [Check; 13] = [
    no_unit_promised_twice::CHECK,
    rights_agree::CHECK,
    units_conserved::CHECK,
    no_order_lost::CHECK,
    facts_posted_once::CHECK,
    books_balanced::CHECK,
    inventory_valued::CHECK,
    customer_totals::CHECK,
    stories_told::CHECK,
    sales_agree::CHECK,
    desk_stock_agrees::CHECK,
    replicas_agree::CHECK,
    scarcity_was_real::CHECK,
];

/// A check and its findings.
pub struct Verdict {
    /// The check.
    pub check: &'static Check,
    /// Findings.
    pub findings: Findings,
}

/// Runs every check.
#[must_use]
pub fn run_all(result: &DemoResult) -> Vec<Verdict> {
    ALL.iter().map(|check| Verdict { check, findings: (check.run)(result) }).collect()
}

#[cfg(test)]
mod tests;

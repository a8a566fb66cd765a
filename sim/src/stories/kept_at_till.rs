//! A unit of a counter sale is scratched. The customer keeps it for a partial refund, and later returns it after all.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{AllowAtCounter, CounterTerms, Sell};
use stockmesh_proto::common::v1::Tender;
use stockmesh_types::{Currency, Money};

use super::Story;
use super::common::{over_counter, over_the_counter, price, till};
use crate::chaos::stage::{Ending, document};
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "kept-at-the-till",
    about: "the customer keeps a scratched unit for less, and returns it later for the rest",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[], units: &[("st-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.at("st-1", Command::Sell(Sell::plain(till(document("till-1")?, 1, price(1_000, 0, 200), None)?)))?;
    stage.books(
        "a unit is sold over the counter",
        &[
            ("ie", "Assets:CashClearing:St-1", 1_200),
            ("ie", "Income:Sales:Store", -1_000),
            ("ie", "Liabilities:TaxPayable:GB", -200),
            ("ie", "Expenses:CostOfGoodsSold", 7),
            ("ie", "Assets:Inventory:St-1", -7),
        ],
    )?;
    let currency =
        Currency::new("GBP").map_err(|reject| Broken { invariant: "the story goes on", what: reject.message })?;
    let keep = AllowAtCounter {
        refund_id: document("k-1")?,
        sale_id: document("till-1")?,
        lines: over_counter(1)?,
        amount: Money { currency, minor: 300 },
        tender: Tender::Cash,
        terms: CounterTerms::default(),
    };
    stage.at("st-1", Command::AllowAtCounter(keep))?;
    stage.books(
        "it is scratched: 3.00 go back, VAT of 0.50 included",
        &[
            ("ie", "Income:SalesAllowances:Store", 250),
            ("ie", "Liabilities:TaxPayable:GB", 50),
            ("ie", "Assets:CashClearing:St-1", -300),
        ],
    )?;
    stage.at("st-1", over_the_counter("r-1", ("till-1", "st-1"), 1, 0)?)?;
    stage.books(
        "the customer returns it after all, and gets the other 9.00",
        &[
            ("ie", "Income:SalesReturns:Store", 750),
            ("ie", "Liabilities:TaxPayable:GB", 150),
            ("ie", "Assets:CashClearing:St-1", -900),
            ("ie", "Expenses:CostOfGoodsSold", -7),
            ("ie", "Assets:ReturnsPending:St-1", 7),
        ],
    )
}

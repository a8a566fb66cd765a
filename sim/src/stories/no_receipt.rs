//! A customer has no receipt. The store refunds its lowest recent price, and reclaims the VAT in it.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{CounterTerms, ReturnWithoutReceipt, Sell};
use stockmesh_proto::common::v1::Tender;

use super::Story;
use super::common::{over_counter, price, till};
use crate::chaos::stage::{Ending, document};
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "no-receipt",
    about: "goods come back without a receipt, at the lowest recent price",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[("ie", 200)], units: &[("st-1", -2)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.at("st-1", Command::Sell(Sell::plain(till(document("till-1")?, 1, price(1_000, 0, 200), None)?)))?;
    stage.at("st-1", Command::Sell(Sell::plain(till(document("till-2")?, 1, price(800, 0, 160), None)?)))?;
    stage.books(
        "a unit is sold for 12.00, and another one for 9.60",
        &[
            ("ie", "Assets:CashClearing:St-1", 2_160),
            ("ie", "Income:Sales:Store", -1_800),
            ("ie", "Liabilities:TaxPayable:GB", -360),
            ("ie", "Expenses:CostOfGoodsSold", 14),
            ("ie", "Assets:Inventory:St-1", -14),
        ],
    )?;
    let terms = CounterTerms { due: Some(Tender::Cash), prices: vec![price(800, 0, 160)], ..CounterTerms::default() };
    let back = ReturnWithoutReceipt { return_id: document("r-1")?, lines: over_counter(1)?, refund: None, terms };
    stage.at("st-1", Command::ReturnWithoutReceipt(back))?;
    stage.books(
        "somebody brings a unit back, and can't say where it was bought",
        &[
            ("ie", "Income:SalesReturns:Store", 800),
            ("ie", "Liabilities:TaxPayable:GB", 160),
            ("ie", "Assets:CashClearing:St-1", -960),
            ("ie", "Expenses:CostOfGoodsSold", -7),
            ("ie", "Assets:ReturnsPending:St-1", 7),
        ],
    )
}

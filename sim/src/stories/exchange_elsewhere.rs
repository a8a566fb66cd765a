//! Goods are bought online from one legal entity, and exchanged in a store of another. Each entity keeps its own books, and the store's entity owes
//! the seller for the returned goods.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::Sell;
use stockmesh_proto::feed::v1::Disposition;

use super::Story;
use super::common::{ITEM, inspect, price, ship, take_back, till};
use crate::chaos::stage::{Ending, document};
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "exchange-in-another-entity",
    about: "bought online from uk, exchanged in a store of ie",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[("ie", 200)], units: &[("dc-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, price(1_000, 0, 200))])?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "uk sold a unit over the web",
        &[
            ("uk", "Assets:PspClearing", 1_200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Liabilities:TaxPayable:GB", -200),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    take_back(stage, "st-1", "r-1", "o-1", 1)?;
    stage.books(
        "the store takes it back: uk owes the refund, ie owes the goods",
        &[
            ("uk", "Income:SalesReturns:Web", 1_000),
            ("uk", "Liabilities:TaxPayable:GB", 200),
            ("uk", "Liabilities:RefundsPayable", -1_200),
            ("uk", "Assets:Intercompany:Ie", 7),
            ("uk", "Expenses:CostOfGoodsSold", -7),
            ("ie", "Assets:ReturnsPending:St-1", 7),
            ("ie", "Assets:Intercompany:Uk", -7),
        ],
    )?;
    inspect(stage, "st-1", "r-1", 1, Disposition::Resale)?;
    stage.at("st-1", Command::Sell(Sell::plain(till(document("till-1")?, 1, price(1_000, 0, 200), None)?)))?;
    stage.books(
        "another unit goes over the store's counter",
        &[
            ("ie", "Assets:CashClearing:St-1", 1_200),
            ("ie", "Income:Sales:Store", -1_000),
            ("ie", "Liabilities:TaxPayable:GB", -200),
            ("ie", "Expenses:CostOfGoodsSold", 7),
            ("ie", "Assets:ReturnsPending:St-1", -7),
        ],
    )
}

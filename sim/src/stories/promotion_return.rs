//! One of a promotion's two units is returned. Its share of the discount is reversed with it, to the cent.

use stockmesh_proto::feed::v1::Disposition;

use super::Story;
use super::common::{ITEM, inspect, price, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "return-after-promotion",
    about: "two units at 3.01 off together, and one comes back",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[("uk", 170)], units: &[("dc-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    // 20.00 less 3.01 are 16.99, VAT 3.40 (3.398).
    stage.order("o-1", &[(ITEM, 2, price(2_000, 301, 340))])?;
    ship(stage, "s-1", "o-1", 2)?;
    stage.books(
        "two units were sold with a discount",
        &[
            ("uk", "Assets:PspClearing", 2_039),
            ("uk", "Income:Sales:Web", -2_000),
            ("uk", "Income:Discounts:Web", 301),
            ("uk", "Liabilities:TaxPayable:GB", -340),
            ("uk", "Expenses:CostOfGoodsSold", 14),
            ("uk", "Assets:Inventory:Dc-1", -14),
        ],
    )?;
    // Half of 3.01 is 1.50 for the first unit and 1.51 for the second, half to even.
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    stage.books(
        "one comes back: 8.50 and its VAT are owed, not 10.00",
        &[
            ("uk", "Income:SalesReturns:Web", 850),
            ("uk", "Liabilities:TaxPayable:GB", 170),
            ("uk", "Liabilities:RefundsPayable", -1_020),
            ("uk", "Assets:ReturnsPending:Dc-1", 7),
            ("uk", "Expenses:CostOfGoodsSold", -7),
        ],
    )?;
    inspect(stage, "dc-1", "r-1", 1, Disposition::Resale)?;
    stage.books(
        "it is as new: back to stock at what it had cost",
        &[("uk", "Assets:Inventory:Dc-1", 7), ("uk", "Assets:ReturnsPending:Dc-1", -7)],
    )
}

//! A tax-inclusive price is booked as the customer saw it: 9.99 is 8.33 net and 1.66 tax, at the sale and at the refund.

use stockmesh_proto::feed::v1::Disposition;

use super::Story;
use super::common::{ITEM, inspect, open, seen, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story =
    Story { name: "seen-price", about: "a unit costs 9.99 with VAT in it, and comes back", tell, ends: ENDS };

const ENDS: Ending = Ending { vat: &[], units: &[] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    // 9.99 x 20 / 120 = 1.665, to the even penny.
    stage.order("o-1", &[(ITEM, 1, seen(999)?)])?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "it is sold for what the customer saw",
        &[
            ("uk", "Assets:PspClearing", 999),
            ("uk", "Income:Sales:Web", -833),
            ("uk", "Liabilities:TaxPayable:GB", -166),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    inspect(stage, "dc-1", "r-1", 1, Disposition::Resale)?;
    stage.books(
        "the same goes back",
        &[
            ("uk", "Income:SalesReturns:Web", 833),
            ("uk", "Liabilities:TaxPayable:GB", 166),
            ("uk", "Liabilities:RefundsPayable", -999),
            ("uk", "Expenses:CostOfGoodsSold", -7),
            ("uk", "Assets:Inventory:Dc-1", 7),
        ],
    )?;
    open(stage, "o-1", -999)
}

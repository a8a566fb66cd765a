//! A unit comes back broken: the customer is owed the money, and the retailer bears the loss of the goods.

use stockmesh_proto::feed::v1::Disposition;

use super::Story;
use super::common::{ITEM, inspect, price, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story =
    Story { name: "damaged-return", about: "a unit comes back broken and is written off", tell, ends: ENDS };

const ENDS: Ending = Ending { vat: &[], units: &[("dc-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, price(1_000, 0, 200))])?;
    ship(stage, "s-1", "o-1", 1)?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    stage.books(
        "a unit was sold, and came back: only the money is open",
        &[
            ("uk", "Assets:PspClearing", 1_200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Income:SalesReturns:Web", 1_000),
            ("uk", "Liabilities:RefundsPayable", -1_200),
            ("uk", "Assets:ReturnsPending:Dc-1", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    inspect(stage, "dc-1", "r-1", 1, Disposition::WriteOff)?;
    stage.books("it is broken", &[("uk", "Expenses:WriteOff:Dc-1", 7), ("uk", "Assets:ReturnsPending:Dc-1", -7)])
}

//! A payment provider pays out the captured amount, less its fee. Nothing of the order stays open.

use stockmesh_proto::feed::v1::PayoutLineKind;

use super::Story;
use super::common::{ITEM, payout, price, ship};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story =
    Story { name: "channel-settlement", about: "an order of 12.00 is paid out with a fee of 0.37", tell, ends: ENDS };

const ENDS: Ending = Ending { vat: &[("uk", 200)], units: &[("dc-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, price(1_000, 0, 200))])?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "a unit was sold over the web",
        &[
            ("uk", "Assets:PspClearing", 1_200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Liabilities:TaxPayable:GB", -200),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    payout(stage, "p-1", PayoutLineKind::Sale, "o-1", (1_200, 37))?;
    stage.books(
        "the provider pays out",
        &[
            ("uk", "Assets:Bank:Main", 1_163),
            ("uk", "Expenses:PaymentFees:Stripe", 37),
            ("uk", "Assets:PspClearing", -1_200),
        ],
    )
}

//! An order leaves in two parcels. Each parcel is booked with its share of the price, of the tax, and of the VAT on the prepayment.

use super::Story;
use super::common::{ITEM, price, ship};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story =
    Story { name: "partial-shipment", about: "a prepaid order of three units leaves in two parcels", tell, ends: ENDS };

const ENDS: Ending = Ending { vat: &[("uk", 600)], units: &[("dc-1", -3)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    // 3 x 10.00, VAT 6.00: the money is owed until the goods leave, and its VAT is due already.
    stage.order("o-1", &[(ITEM, 3, price(3_000, 0, 600))])?;
    stage.books(
        "the order is paid",
        &[
            ("uk", "Assets:PspClearing", 3_600),
            ("uk", "Liabilities:CustomerDeposits", -3_600),
            ("uk", "Assets:VatOnDeposits:GB", 600),
            ("uk", "Liabilities:OutputVat:GB", -600),
        ],
    )?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "one unit leaves: a third of everything",
        &[
            ("uk", "Liabilities:CustomerDeposits", 1_200),
            ("uk", "Liabilities:OutputVat:GB", 200),
            ("uk", "Assets:VatOnDeposits:GB", -200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Liabilities:TaxPayable:GB", -200),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    ship(stage, "s-2", "o-1", 2)?;
    stage.books(
        "the others leave: nothing is owed any more",
        &[
            ("uk", "Liabilities:CustomerDeposits", 2_400),
            ("uk", "Liabilities:OutputVat:GB", 400),
            ("uk", "Assets:VatOnDeposits:GB", -400),
            ("uk", "Income:Sales:Web", -2_000),
            ("uk", "Liabilities:TaxPayable:GB", -400),
            ("uk", "Expenses:CostOfGoodsSold", 14),
            ("uk", "Assets:Inventory:Dc-1", -14),
        ],
    )
}

//! A sale is partly refunded, and later all of its goods are returned. The refunds never exceed the payment.

use stockmesh_proto::raft::v1::command::Kind;

use super::Story;
use super::common::{ITEM, open, refund, seen, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "allowance-then-return",
    about: "a set for 72.00: 10.00 go back for a broken glass, and later the whole set returns",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[], units: &[("dc-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, seen(7_200)?)])?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "the set was sold",
        &[
            ("uk", "Assets:PspClearing", 7_200),
            ("uk", "Income:Sales:Web", -6_000),
            ("uk", "Liabilities:TaxPayable:GB", -1_200),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    stage.ask(Kind::RequestRefund(refund("f-1", "o-1", 1, false, 1_000)))?;
    stage.books(
        "a glass is broken: 10.00, VAT of 1.67 in them",
        &[
            ("uk", "Income:SalesAllowances:Web", 833),
            ("uk", "Liabilities:TaxPayable:GB", 167),
            ("uk", "Liabilities:RefundsPayable", -1_000),
        ],
    )?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    stage.books(
        "the set returns: 62.00 are left of its price",
        &[
            ("uk", "Income:SalesReturns:Web", 5_167),
            ("uk", "Liabilities:TaxPayable:GB", 1_033),
            ("uk", "Liabilities:RefundsPayable", -6_200),
            ("uk", "Assets:ReturnsPending:Dc-1", 7),
            ("uk", "Expenses:CostOfGoodsSold", -7),
        ],
    )?;
    open(stage, "o-1", -6_200)?;
    stage.ask(Kind::RequestRefund(refund("f-2", "o-1", 1, true, 0)))?;
    stage.books("the refund is as was owed: nothing is kept of it", &[])?;
    open(stage, "o-1", 0)
}

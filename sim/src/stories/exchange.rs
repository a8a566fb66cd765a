//! Units of an order are exchanged for other goods. The refund of the old goods pays for the new, and only the difference changes hands.

use stockmesh_proto::feed::v1::{Disposition, PayoutLineKind};
use stockmesh_proto::raft::v1::RequestRefund;
use stockmesh_proto::raft::v1::command::Kind;

use super::Story;
use super::common::{ITEM, authorise, inspect, open, payout, refund, seen, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// Goods for 15.00 leave at once, in place of goods for 12.00 that come back later.
pub(super) const DEARER: Story = Story {
    name: "exchange-dearer",
    about: "one of two units for 12.00 is exchanged at once for one at 15.00",
    tell: dearer,
    ends: Ending { vat: &[("uk", 450)], units: &[("dc-1", -2)] },
};

/// Goods for 9.50 are ordered once the goods for 12.00 are back.
pub(super) const CHEAPER: Story = Story {
    name: "exchange-cheaper",
    about: "a unit for 12.00 comes back, and one for 9.50 is sent in its place",
    tell: cheaper,
    ends: Ending { vat: &[("uk", 158)], units: &[("dc-1", -1)] },
};

/// A refund of a unit of `o-1` that pays for another order.
fn pays(id: &str, order: &str) -> Kind {
    Kind::RequestRefund(RequestRefund { pays_order_id: order.into(), ..refund(id, "o-1", 1, true, 0) })
}

fn dearer(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 2, seen(2_400)?)])?;
    ship(stage, "s-1", "o-1", 2)?;
    stage.order("o-2", &[(ITEM, 1, seen(1_500)?)])?;
    stage.books(
        "two units left, and a dearer one is ordered in place of one of them",
        &[
            ("uk", "Assets:PspClearing", 2_400 + 1_500),
            ("uk", "Income:Sales:Web", -2_000),
            ("uk", "Liabilities:TaxPayable:GB", -400),
            ("uk", "Liabilities:CustomerDeposits", -1_500),
            ("uk", "Assets:VatOnDeposits:GB", 250),
            ("uk", "Liabilities:OutputVat:GB", -250),
            ("uk", "Expenses:CostOfGoodsSold", 14),
            ("uk", "Assets:Inventory:Dc-1", -14),
        ],
    )?;
    if stage.ask(pays("f-0", "o-2")).is_ok() {
        let what = "goods were refunded that nobody expects back".to_owned();
        return Err(Broken { invariant: "refunds have a ground", what });
    }
    authorise(stage, "a-1", "o-1")?;
    stage.ask(pays("f-1", "o-2"))?;
    stage.books(
        "the customer sends the old one back: its 12.00 pay for the new one already",
        &[("uk", "Liabilities:RefundsPayable", 1_200), ("uk", "Assets:PspClearing", -1_200)],
    )?;
    open(stage, "o-1", 0)?;
    ship(stage, "s-2", "o-2", 1)?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    inspect(stage, "dc-1", "r-1", 1, Disposition::Resale)?;
    stage.books(
        "the new one leaves, and the old one comes back: nothing more is owed for it",
        &[
            ("uk", "Liabilities:CustomerDeposits", 1_500),
            ("uk", "Liabilities:OutputVat:GB", 250),
            ("uk", "Assets:VatOnDeposits:GB", -250),
            ("uk", "Income:Sales:Web", -1_250),
            ("uk", "Income:SalesReturns:Web", 1_000),
            ("uk", "Liabilities:TaxPayable:GB", 200 - 250),
            ("uk", "Liabilities:RefundsPayable", -1_200),
        ],
    )?;
    if stage.ask(Kind::RequestRefund(refund("f-2", "o-1", 1, true, 0))).is_ok() {
        let what = "the old unit was exchanged, and is refunded too".to_owned();
        return Err(Broken { invariant: "nothing is refunded twice", what });
    }
    payout(stage, "p-1", PayoutLineKind::Sale, "o-2", (300, 0))?;
    stage.books("the card paid 3.00", &[("uk", "Assets:Bank:Main", 300), ("uk", "Assets:PspClearing", -300)])?;
    open(stage, "o-1", 0)?;
    open(stage, "o-2", 0)
}

fn cheaper(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, seen(1_200)?)])?;
    ship(stage, "s-1", "o-1", 1)?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    inspect(stage, "dc-1", "r-1", 1, Disposition::Resale)?;
    stage.books(
        "a unit was sold, and is back: 12.00 are owed",
        &[
            ("uk", "Assets:PspClearing", 1_200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Income:SalesReturns:Web", 1_000),
            ("uk", "Liabilities:RefundsPayable", -1_200),
        ],
    )?;
    // 9.50 x 20 / 120 = 1.583.
    stage.order("o-2", &[(ITEM, 1, seen(950)?)])?;
    stage.ask(pays("f-1", "o-2"))?;
    ship(stage, "s-2", "o-2", 1)?;
    stage.books(
        "a cheaper one is sent in its place, and paid by the refund",
        &[
            ("uk", "Liabilities:RefundsPayable", 950),
            ("uk", "Income:Sales:Web", -792),
            ("uk", "Liabilities:TaxPayable:GB", -158),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    payout(stage, "p-1", PayoutLineKind::Refund, "o-1", (-250, 0))?;
    stage.books(
        "the other 2.50 go back to the card",
        &[("uk", "Assets:Bank:Main", -250), ("uk", "Liabilities:RefundsPayable", 250)],
    )?;
    open(stage, "o-1", 0)?;
    open(stage, "o-2", 0)
}

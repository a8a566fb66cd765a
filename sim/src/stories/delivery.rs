//! Delivery is charged on top of the goods. The charge is earned with the first parcel, and refunded separately because the delivery was late.

use stockmesh_proto::common::v1::{ChargeKind, OrderCharge};
use stockmesh_proto::feed::v1::PayoutLineKind;
use stockmesh_proto::raft::v1::RequestRefund;
use stockmesh_proto::raft::v1::command::Kind;

use super::Story;
use super::common::{ITEM, open, payout, seen, ship};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "delivery-charge",
    about: "two units at 9.99 and delivery for 3.99, which is late and goes back",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[("uk", 333)], units: &[("dc-1", -1)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    // 19.98 are 16.65 and 3.33 of VAT, 3.99 are 3.33 and 0.66.
    let mut order = stage.prepaid("o-1", &[(ITEM, 2, seen(1_998)?)]);
    order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: Some(seen(399)?) });
    stage.place(order)?;
    stage.books(
        "goods and delivery are paid",
        &[
            ("uk", "Assets:PspClearing", 2_397),
            ("uk", "Liabilities:CustomerDeposits", -2_397),
            ("uk", "Assets:VatOnDeposits:GB", 399),
            ("uk", "Liabilities:OutputVat:GB", -399),
        ],
    )?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "one unit leaves, and brings the delivery with it",
        &[
            ("uk", "Liabilities:CustomerDeposits", 999 + 399),
            ("uk", "Liabilities:OutputVat:GB", 166 + 66),
            ("uk", "Assets:VatOnDeposits:GB", -166 - 66),
            ("uk", "Income:Sales:Web", -833),
            ("uk", "Income:OrderCharges:Web", -333),
            ("uk", "Liabilities:TaxPayable:GB", -166 - 66),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    let late = RequestRefund { refund_id: "f-1".into(), order_id: "o-1".into(), charge: 1, ..RequestRefund::default() };
    stage.ask(Kind::RequestRefund(late))?;
    stage.books(
        "it came late: delivery goes back",
        &[
            ("uk", "Income:OrderCharges:Web", 333),
            ("uk", "Liabilities:TaxPayable:GB", 66),
            ("uk", "Liabilities:RefundsPayable", -399),
        ],
    )?;
    payout(stage, "p-1", PayoutLineKind::Sale, "o-1", (2_397, 0))?;
    stage.books("the provider pays", &[("uk", "Assets:Bank:Main", 2_397), ("uk", "Assets:PspClearing", -2_397)])?;
    open(stage, "o-1", 0)
}

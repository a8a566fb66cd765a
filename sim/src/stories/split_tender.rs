//! A refund is paid half in cash and half to a card: the amount owed to the customer ends at zero.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::RequestRefund;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::RefundReason;
use stockmesh_types::{Currency, Money};

use super::Story;
use super::common::{ITEM, price, ship, take_back};
use crate::chaos::stage::{Ending, document};
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "split-tender-refund",
    about: "two units come back, one is refunded in cash, the other to a card",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[], units: &[("dc-1", -2)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 2, price(800, 0, 160))])?;
    ship(stage, "s-1", "o-1", 2)?;
    stage.books("two units were sold", &SOLD)?;
    take_back(stage, "dc-1", "r-1", "o-1", 2)?;
    stage.books(
        "they come back: 9.60 are owed to the customer",
        &[
            ("uk", "Income:SalesReturns:Web", 800),
            ("uk", "Liabilities:TaxPayable:GB", 160),
            ("uk", "Liabilities:RefundsPayable", -960),
            ("uk", "Assets:ReturnsPending:Dc-1", 14),
            ("uk", "Expenses:CostOfGoodsSold", -14),
        ],
    )?;
    refund(stage, "f-1", Tender::Cash)?;
    stage.books(
        "half is paid in cash",
        &[("uk", "Liabilities:RefundsPayable", 480), ("uk", "Assets:CashClearing:Dc-1", -480)],
    )?;
    refund(stage, "f-2", Tender::Card)?;
    stage.books(
        "the other half goes to the card",
        &[("uk", "Liabilities:RefundsPayable", 480), ("uk", "Assets:CardClearing:Dc-1", -480)],
    )
}

/// 2 x 4.00, VAT 1.60, shipped and paid.
const SOLD: [(&str, &str, i64); 5] = [
    ("uk", "Assets:PspClearing", 960),
    ("uk", "Income:Sales:Web", -800),
    ("uk", "Liabilities:TaxPayable:GB", -160),
    ("uk", "Expenses:CostOfGoodsSold", 14),
    ("uk", "Assets:Inventory:Dc-1", -14),
];

fn refund(stage: &mut Stage, id: &str, tender: Tender) -> Result<(), Broken> {
    let currency = Currency::new("GBP").ok();
    let refund = RequestRefund {
        refund_id: document(id)?,
        order_id: document("o-1")?,
        line: 1,
        quantity: 1,
        reason: RefundReason::Return,
        return_id: Some(document("r-1")?),
        amount: currency.map(|currency| Money { currency, minor: 480 }),
        pay_offline: Some(tender),
        limit: None,
        cashier: String::new(),
        reason_code: String::new(),
        fee_ppm: 0,
    };
    stage.at("dc-1", Command::RequestRefund(refund))
}

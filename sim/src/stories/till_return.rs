//! Goods sold at one till are returned to another legal entity. They are refunded less a restocking fee, and only once.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{AskSaleRefund, Sell};
use stockmesh_proto::feed::v1::SaleUnits;
use stockmesh_types::NodeId;

use super::Story;
use super::common::{item, over_the_counter, price, till};
use crate::chaos::stage::{Ending, document};
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "till-return-elsewhere",
    about: "bought at a till of ie, returned to uk, less a fee",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[("ie", 20)], units: &[("st-1", -2)] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.at("st-1", Command::Sell(Sell::plain(till(document("till-1")?, 2, price(2_000, 0, 400), None)?)))?;
    stage.books(
        "ie sold two units over the counter",
        &[
            ("ie", "Assets:CashClearing:St-1", 2_400),
            ("ie", "Income:Sales:Store", -2_000),
            ("ie", "Liabilities:TaxPayable:GB", -400),
            ("ie", "Expenses:CostOfGoodsSold", 14),
            ("ie", "Assets:Inventory:St-1", -14),
        ],
    )?;
    let sale_node =
        NodeId::new("st-1").map_err(|reject| Broken { invariant: "the story goes on", what: reject.message })?;
    let (refund_id, sale_id) = (document("r-1")?, document("till-1")?);
    let ask = AskSaleRefund {
        refund_id,
        sale_id,
        sale_node,
        units: vec![SaleUnits { stock_key: Some((&item()?).into()), quantity: 1, sale_line: 0 }],
        details: None,
    };
    stage.at("dc-1", Command::AskSaleRefund(ask))?;
    stage.at("dc-1", over_the_counter("r-1", ("till-1", "st-1"), 1, 100_000)?)?;
    stage.books(
        "uk takes one of them back, and pays 12.00 less a tenth for ie",
        &[
            ("ie", "Income:SalesReturns:Store", 1_000),
            ("ie", "Income:RestockingFees:Store", -100),
            ("ie", "Liabilities:TaxPayable:GB", 180),
            ("ie", "Expenses:CostOfGoodsSold", -7),
            ("ie", "Assets:Intercompany:Uk", 7 - 1_080),
            ("uk", "Assets:Intercompany:Ie", 1_080 - 7),
            ("uk", "Assets:CashClearing:Dc-1", -1_080),
            ("uk", "Assets:ReturnsPending:Dc-1", 7),
        ],
    )?;
    if stage.at("st-1", over_the_counter("r-2", ("till-1", "st-1"), 2, 0)?).is_ok() {
        let what = "one of the two units is paid back twice".to_owned();
        return Err(Broken { invariant: "nothing is refunded twice", what });
    }
    stage.at("st-1", over_the_counter("r-2", ("till-1", "st-1"), 1, 0)?)?;
    stage.books(
        "the other unit comes back to ie",
        &[
            ("ie", "Income:SalesReturns:Store", 1_000),
            ("ie", "Liabilities:TaxPayable:GB", 200),
            ("ie", "Assets:CashClearing:St-1", -1_200),
            ("ie", "Expenses:CostOfGoodsSold", -7),
            ("ie", "Assets:ReturnsPending:St-1", 7),
        ],
    )
}

//! A customer pays by card at the desk. The card is charged for the shipped goods, and finance hears of each capture and refund before the provider
//! pays out.

use stockmesh_desk_core::payments::Kind as Tender;
use stockmesh_proto::common::v1::{ChargeKind, OrderCharge, PaymentTerms};
use stockmesh_proto::feed::v1::{Disposition, PayoutLineKind};
use stockmesh_proto::raft::v1::RequestRefund;
use stockmesh_proto::raft::v1::command::Kind;

use super::Story;
use super::common::{ITEM, authorise, inspect, open, payout, refund, seen, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// Two parcels, and a scratch.
pub(super) const PARCELS: Story = Story {
    name: "parcels-paid-by-card",
    about: "two units for 12.00 and delivery for 3.99 leave in two parcels, and 5.00 go back for a scratch",
    tell: parcels,
    ends: Ending { vat: &[("uk", 383)], units: &[("dc-1", -2)] },
};

/// An exchange whose difference the card pays.
pub(super) const DEARER: Story = Story {
    name: "exchange-paid-by-card",
    about: "a unit for 12.00 is exchanged at once for one at 15.00, and the card pays 3.00",
    tell: dearer,
    ends: Ending { vat: &[("uk", 250)], units: &[("dc-1", -1)] },
};

/// The same exchange, but the new goods come back as well.
pub(super) const UNDONE: Story = Story {
    name: "exchange-returned",
    about: "a unit for 12.00 is exchanged for one at 15.00, which comes back too: both cards get their money",
    tell: undone,
    ends: Ending { vat: &[], units: &[] },
};

fn parcels(stage: &mut Stage) -> Result<(), Broken> {
    // 24.00 are 20.00 and 4.00 of VAT, 3.99 are 3.33 and 0.66.
    let mut order = stage.prepaid("o-1", &[(ITEM, 2, seen(2_400)?)]);
    order.payment_terms = PaymentTerms::OnShipment.into();
    order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: Some(seen(399)?) });
    stage.place(order)?;
    stage.pay("card", "o-1", Tender::Card, 2_799)?;
    stage.books("the card is reserved, and nothing is charged", &[])?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "one unit leaves, with delivery: 15.99 are captured",
        &[
            ("uk", "Assets:PaymentsInTransit", 1_599),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Income:OrderCharges:Web", -333),
            ("uk", "Liabilities:TaxPayable:GB", -200 - 66),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    ship(stage, "s-2", "o-1", 1)?;
    stage.books(
        "the other one leaves: 12.00 are captured",
        &[
            ("uk", "Assets:PaymentsInTransit", 1_200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Liabilities:TaxPayable:GB", -200),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    stage.ask(Kind::RequestRefund(refund("f-1", "o-1", 1, false, 500)))?;
    stage.books(
        "it is scratched: 5.00 go back to the card, VAT of 0.83 in them",
        &[
            ("uk", "Income:SalesAllowances:Web", 417),
            ("uk", "Liabilities:TaxPayable:GB", 83),
            ("uk", "Assets:PaymentsInTransit", -500),
        ],
    )?;
    payout(stage, "p-1", PayoutLineKind::Sale, "o-1", (2_799, 82))?;
    payout(stage, "p-2", PayoutLineKind::Refund, "o-1", (-500, 0))?;
    stage.books(
        "the provider pays out",
        &[
            ("uk", "Assets:Bank:Main", 2_799 - 82 - 500),
            ("uk", "Expenses:PaymentFees:Stripe", 82),
            ("uk", "Assets:PaymentsInTransit", 500 - 2_799),
        ],
    )?;
    open(stage, "o-1", 0)
}

fn dearer(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, seen(1_200)?)])?;
    stage.pay("card-1", "o-1", Tender::Card, 1_200)?;
    ship(stage, "s-1", "o-1", 1)?;
    stage.books(
        "a unit was paid, and left",
        &[
            ("uk", "Assets:PaymentsInTransit", 1_200),
            ("uk", "Income:Sales:Web", -1_000),
            ("uk", "Liabilities:TaxPayable:GB", -200),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    stage.order("o-2", &[(ITEM, 1, seen(1_500)?)])?;
    authorise(stage, "a-1", "o-1")?;
    let pays = RequestRefund { pays_order_id: "o-2".into(), ..refund("f-1", "o-1", 1, true, 0) };
    stage.ask(Kind::RequestRefund(pays))?;
    stage.pay("card-2", "o-2", Tender::Card, 300)?;
    stage.books(
        "a dearer one is ordered in its place: the old one pays 12.00 of it, the card 3.00",
        &[
            ("uk", "Assets:PaymentsInTransit", 300),
            ("uk", "Liabilities:RefundsPayable", 1_200),
            ("uk", "Liabilities:CustomerDeposits", -1_500),
            ("uk", "Assets:VatOnDeposits:GB", 250),
            ("uk", "Liabilities:OutputVat:GB", -250),
        ],
    )?;
    open(stage, "o-2", 0)?;
    ship(stage, "s-2", "o-2", 1)?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    inspect(stage, "dc-1", "r-1", 1, Disposition::Resale)?;
    stage.books(
        "the new one leaves, and the old one comes back: no money moves",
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
    payout(stage, "p-1", PayoutLineKind::Sale, "o-2", (300, 0))?;
    stage.books(
        "the provider pays the difference out",
        &[("uk", "Assets:Bank:Main", 300), ("uk", "Assets:PaymentsInTransit", -300)],
    )?;
    open(stage, "o-1", 0)?;
    open(stage, "o-2", 0)
}

fn undone(stage: &mut Stage) -> Result<(), Broken> {
    dearer(stage)?;
    take_back(stage, "dc-1", "r-2", "o-2", 1)?;
    inspect(stage, "dc-1", "r-2", 1, Disposition::Resale)?;
    stage.ask(Kind::RequestRefund(refund("f-2", "o-2", 1, true, 0)))?;
    stage.books(
        "the new one comes back too: 3.00 go to the second card, 12.00 to the first",
        &[
            ("uk", "Income:SalesReturns:Web", 1_250),
            ("uk", "Liabilities:TaxPayable:GB", 250),
            ("uk", "Assets:PaymentsInTransit", -1_500),
            ("uk", "Expenses:CostOfGoodsSold", -7),
            ("uk", "Assets:Inventory:Dc-1", 7),
        ],
    )?;
    payout(stage, "p-2", PayoutLineKind::Sale, "o-1", (1_200, 0))?;
    payout(stage, "p-3", PayoutLineKind::Refund, "o-1", (-1_200, 0))?;
    payout(stage, "p-4", PayoutLineKind::Refund, "o-2", (-300, 0))?;
    stage.books(
        "the provider settles each with the order of its card",
        &[("uk", "Assets:Bank:Main", -300), ("uk", "Assets:PaymentsInTransit", 300)],
    )?;
    open(stage, "o-1", 0)?;
    open(stage, "o-2", 0)
}

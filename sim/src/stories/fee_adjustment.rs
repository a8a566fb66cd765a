//! A marketplace charges a fee that belongs to no order. Later it charges more, because the first amount was too low.

use stockmesh_proto::feed::v1::PayoutLineKind;

use super::Story;
use super::common::payout;
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story = Story {
    name: "marketplace-fee-adjustment",
    about: "a fee of 2.50 is taken, and 0.40 more later",
    tell,
    ends: ENDS,
};

const ENDS: Ending = Ending { vat: &[], units: &[] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    payout(stage, "p-1", PayoutLineKind::Fee, "", (-250, 0))?;
    stage.books(
        "the fee is taken from the bank account",
        &[("uk", "Assets:Bank:Main", -250), ("uk", "Expenses:PaymentFees:Stripe", 250)],
    )?;
    payout(stage, "p-2", PayoutLineKind::Fee, "", (-40, 0))?;
    stage.books("it is adjusted", &[("uk", "Assets:Bank:Main", -40), ("uk", "Expenses:PaymentFees:Stripe", 40)])
}

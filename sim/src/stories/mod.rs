//! Cases that retailers consider hard. Each story is played on a simulated network and checked in the books to the cent.
//!
//! Each story has its own file, with figures that were worked out by hand from the posting rules. Nothing is random: a story goes the same
//! way each time.

mod broken_glass;
mod common;
mod damaged_return;
mod delayed_receipt;
mod delivery;
mod exchange;
mod exchange_elsewhere;
mod fee_adjustment;
mod kept_at_till;
mod lowered_price;
mod no_receipt;
mod paid_by_card;
mod part_cancelled;
mod partial_shipment;
mod promotion_return;
mod seen_price;
mod sent_again;
mod settlement;
mod split_tender;
mod tax_adjustment;
mod till_return;

use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// A story.
pub struct Story {
    /// Name.
    pub name: &'static str,
    /// Summary in one sentence.
    pub about: &'static str,
    /// Tells it.
    pub tell: fn(&mut Stage) -> Result<(), Broken>,
    /// VAT and stock at its end.
    pub ends: Ending,
}

/// All of them.
pub const ALL: [Story; 24] = [
    partial_shipment::STORY,
    split_tender::STORY,
    promotion_return::STORY,
    fee_adjustment::STORY,
    tax_adjustment::STORY,
    delayed_receipt::STORY,
    damaged_return::STORY,
    settlement::STORY,
    exchange_elsewhere::STORY,
    delivery::STORY,
    broken_glass::STORY,
    part_cancelled::STORY,
    sent_again::STORY,
    till_return::STORY,
    no_receipt::STORY,
    kept_at_till::STORY,
    seen_price::STORY,
    exchange::DEARER,
    exchange::CHEAPER,
    lowered_price::STORY,
    lowered_price::CHARGE,
    paid_by_card::PARCELS,
    paid_by_card::DEARER,
    paid_by_card::UNDONE,
];

/// Stories to tell.
#[derive(clap::Args, Clone, Debug)]
pub struct StoriesArgs {
    /// Names of the stories; none: all of them
    #[arg(value_name = "NAME", value_parser = clap::builder::PossibleValuesParser::new(ALL.map(|story| story.name)))]
    names: Vec<String>,
}

impl StoriesArgs {
    /// Plays the stories, and prints the figures of the books. Returns true if every figure was as expected.
    #[must_use]
    pub fn run(&self) -> bool {
        let wanted = |story: &&Story| self.names.is_empty() || self.names.iter().any(|name| name == story.name);
        let mut right = true;
        for story in ALL.iter().filter(wanted) {
            println!("{}: {}", story.name, story.about);
            match told(story) {
                Ok(lines) => lines.iter().for_each(|line| println!("  {line}")),
                Err(broken) => {
                    println!("  WRONG: {}: {}", broken.invariant, broken.what);
                    right = false;
                }
            }
            println!();
        }
        right
    }
}

/// Plays a story, and returns its events in words and figures.
///
/// # Errors
/// The step that did not go as expected.
pub fn told(story: &Story) -> Result<Vec<String>, Broken> {
    let mut stage = Stage::open()?;
    (story.tell)(&mut stage)?;
    stage.end(&story.ends)?;
    Ok(stage.told().to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Defines a test for each story, and a test that no story is left out.
    macro_rules! stories {
        ($($test:ident: $story:expr,)*) => {
            $(#[test]
            fn $test() {
                assert_eq!(told(&$story).err(), None);
            })*

            #[test]
            fn every_story_has_its_test() {
                assert_eq!([$($story.name),*], ALL.map(|story| story.name));
            }
        };
    }

    stories! {
        a_part_of_an_order_leaves: partial_shipment::STORY,
        a_refund_goes_back_in_two_ways: split_tender::STORY,
        goods_of_a_promotion_come_back: promotion_return::STORY,
        a_fee_changes_later: fee_adjustment::STORY,
        a_tax_changes_later: tax_adjustment::STORY,
        goods_are_sold_before_their_receipt: delayed_receipt::STORY,
        goods_come_back_damaged: damaged_return::STORY,
        a_provider_settles: settlement::STORY,
        goods_are_exchanged_at_another_entity: exchange_elsewhere::STORY,
        delivery_is_taxed_and_refunded_alone: delivery::STORY,
        an_allowance_leaves_the_rest_of_the_price_refundable: broken_glass::STORY,
        cancelled_units_of_a_prepaid_order_are_owed_and_paid: part_cancelled::STORY,
        goods_that_were_sent_again_are_not_refundable: sent_again::STORY,
        goods_of_a_till_are_refunded_once_in_any_store: till_return::STORY,
        goods_without_a_receipt_come_back_at_the_lowest_recent_price: no_receipt::STORY,
        a_till_pays_back_for_goods_that_are_kept: kept_at_till::STORY,
        a_price_with_tax_in_it_is_booked_as_it_was_seen: seen_price::STORY,
        goods_are_exchanged_for_dearer_ones: exchange::DEARER,
        goods_are_exchanged_for_cheaper_ones: exchange::CHEAPER,
        a_voucher_lowers_a_price: lowered_price::STORY,
        a_voucher_lowers_a_charge: lowered_price::CHARGE,
        a_card_pays_parcel_by_parcel: paid_by_card::PARCELS,
        a_card_pays_for_dearer_goods: paid_by_card::DEARER,
        exchanged_goods_are_refunded_to_the_first_card: paid_by_card::UNDONE,
    }
}

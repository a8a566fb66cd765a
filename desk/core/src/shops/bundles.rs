//! Maps between a shop's one line of a bundle and the network's lines of its parts.
//!
//! A shop knows only whole bundles. One counts as shipped once any of its parts has left, and as cancelled once all of them are. Parts that are
//! cancelled on their own are refunded, and the shop's line stays.

use std::collections::BTreeMap;

use stockmesh_proto::desk::v1::{OrderStory, StoryLine, StoryUnits};
use stockmesh_types::share;

use super::{InShop, Next, ShopCancelled, Sold, name_of, next};
use crate::bundles::Bundle;

/// The lines of a bundle's parts, each with its units in one bundle.
fn parts<'a>(bundle: &Bundle, story: &'a OrderStory) -> Vec<(&'a StoryLine, i64)> {
    let lines = story.lines.iter().filter(|line| bundle.parts.iter().any(|part| part.line == line.line));
    lines.map(|line| (line, (line.ordered / bundle.ordered.quantity.max(1)).max(1))).collect()
}

/// Puts whole bundles on the first part's line in each parcel. Returns the bundles that have left.
fn fold_parcels(story: &mut OrderStory, shop: &InShop, line: u32, parts: &[(&StoryLine, i64)]) -> i64 {
    // Parcels that the shop knows come first, so that one that is reported late can't take their bundles.
    let mut parcels: Vec<_> = story.parcels.iter_mut().filter(|parcel| parcel.left_time_ms > 0).collect();
    parcels.sort_by_key(|parcel| (!shop.parcels.contains_key(&name_of(parcel)), parcel.left_time_ms));
    let (mut left, mut before) = (BTreeMap::<u32, i64>::new(), 0);
    for parcel in parcels {
        for of in &parcel.units {
            *left.entry(of.line).or_default() += of.quantity;
        }
        let begun = parts.iter().map(|(part, each)| (left.get(&part.line).unwrap_or(&0) + each - 1) / each);
        let begun = begun.max().unwrap_or(0);
        parcel.units.retain(|of| of.line != line);
        parcel.units.push(StoryUnits { line, quantity: begun - before, ..StoryUnits::default() });
        before = begun;
    }
    before
}

/// Like [`next`], for an order that may have bundles. In a cancellation, `in_all` of a bundle's first line counts bundles, and `units` may be 0.
#[must_use]
pub fn next_with_bundles(sold: &Sold<'_>, bundles: &[Bundle], shop: &InShop, now_ms: i64) -> Next {
    let (mut story, mut shop) = (sold.story.clone(), shop.clone());
    for bundle in bundles {
        let (line, ordered, parts) = (bundle.ordered.line, bundle.ordered.quantity, parts(bundle, sold.story));
        let cancelled = parts.iter().map(|(part, each)| part.cancelled / each).min().unwrap_or(0);
        let left = fold_parcels(&mut story, &shop, line, &parts);
        if let Some(first) = story.lines.iter_mut().find(|of| of.line == line) {
            (first.ordered, first.cancelled, first.left) = (ordered, cancelled, left);
        }
        // The shop may have taken out bundles that the network is still cancelling, and refunded them itself.
        let id = sold.lines().find(|(of, _)| of.line == line).map(|(_, id)| id);
        let gone = cancelled.max(ordered - id.and_then(|id| shop.lines.get(id)).copied().unwrap_or(0));
        for (part, each) in parts.iter().filter(|(part, each)| part.cancelled > gone * each) {
            // The shop's price still includes these units. One minor unit allows for rounding; the grant sets the amount.
            shop.price_minor -= share(part.total_minor, gone * each, part.cancelled, part.ordered) + 1;
            // Stands for a cancellation that no line of the shop shows.
            story.lines.push(StoryLine { ordered: 1, cancelled: 1, ..StoryLine::default() });
        }
    }
    let mut step = next(&Sold { story: &story, ..*sold }, &shop, now_ms);
    if let Next::Cancel(lines) = &mut step {
        for bundle in bundles {
            let Some(whole) = lines.get(&bundle.ordered.line).copied() else { continue };
            for (part, each) in parts(bundle, sold.story) {
                let open = (part.ordered - part.cancelled - part.left).min(whole.units * each);
                let units = (whole.in_all * each - part.cancelled).min(open).max(0);
                let in_all = if part.line == bundle.ordered.line { whole.in_all } else { whole.in_all * each };
                lines.insert(part.line, ShopCancelled { units, in_all });
            }
        }
    }
    step
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::StoryParcel;

    use super::*;
    use crate::bundles::tests::{expansion, line};
    use crate::payments::Grant;
    use crate::shops::News;

    /// Two sets for 24.00: two mugs and four teas, of which some are cancelled.
    fn story(cancelled: [i64; 2]) -> OrderStory {
        let part = |line, ordered, total_minor, cancelled| StoryLine {
            line,
            ordered,
            cancelled,
            total_minor,
            ..StoryLine::default()
        };
        let lines = vec![part(1, 2, 1_600, cancelled[0]), part(2, 4, 800, cancelled[1])];
        OrderStory { lines, ..OrderStory::default() }
    }

    fn shop(sets: i64) -> InShop {
        let lines = BTreeMap::from([("set".to_owned(), sets)]);
        InShop { lines, price_minor: sets * 1_200, held_minor: 2_400, ..InShop::default() }
    }

    fn step(story: &OrderStory, grants: &[Grant], shop: &InShop) -> Next {
        let (lines, asked) = (["set".to_owned()], BTreeMap::new());
        let sold = Sold { story, grants, ungranted_minor: 0, lines: &lines, asked: &asked };
        next_with_bundles(&sold, &expansion(&[line(1, "SET", 2, 2_400)]).unwrap().bundles, shop, 9)
    }

    #[test]
    fn whole_bundles_are_cancelled_on_both_sides() {
        assert_eq!(step(&story([0, 0]), &[], &shop(2)), Next::Nothing);
        let lines = [(1, ShopCancelled { units: 1, in_all: 1 }), (2, ShopCancelled { units: 1, in_all: 2 })];
        assert_eq!(step(&story([0, 1]), &[], &shop(1)), Next::Cancel(lines.into()));
        assert_eq!(step(&story([1, 3]), &[], &shop(2)), Next::Tell(News::Reduced(shop(1).lines)));
        assert_eq!(step(&story([2, 4]), &[], &shop(2)), Next::Tell(News::Cancelled));
    }

    #[test]
    fn a_cancelled_part_gives_back_its_share_once() {
        let grants = [Grant { cause: "tea".into(), amount_minor: 200, cancelled: true, ..Grant::default() }];
        let (story, mut shop) = (story([0, 1]), shop(2));
        assert_eq!(
            step(&story, &grants, &shop),
            Next::Tell(News::Refunded { name: "tea".into(), minor: 200, line: String::new() })
        );
        shop.refunds.insert("tea".into(), 200);
        shop.held_minor -= 200;
        assert_eq!(step(&story, &grants, &shop), Next::Nothing);
    }

    #[test]
    fn a_bundle_in_two_parcels_is_reported_once() {
        let parcel = |id: &str, line, quantity, left_time_ms| StoryParcel {
            shipment_id: id.into(),
            tracking: id.into(),
            left_time_ms,
            units: vec![StoryUnits { line, quantity, ..StoryUnits::default() }],
            ..StoryParcel::default()
        };
        let (mut story, mut shop) = (story([0, 0]), shop(2));
        story.parcels.push(parcel("teas", 2, 4, 5));
        let Next::Tell(News::Shipped(told)) = step(&story, &[], &shop) else { panic!("the parcel is not reported") };
        assert_eq!(told.units, shop.lines);
        shop.parcels.insert(told.name, true);
        story.parcels.insert(0, parcel("mugs", 1, 2, 3));
        assert_eq!(step(&story, &[], &shop), Next::Nothing);
    }
}

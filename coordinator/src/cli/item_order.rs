//! Sorts a file's items into requests. Parts and substitutes are sent before the items that refer to them, or in the same request.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::Item;

/// Not met yet.
const UNSEEN: usize = usize::MAX;

/// Items that an item refers to.
pub(super) fn named(item: &Item) -> impl Iterator<Item = &str> {
    let attributes = item.attributes.iter();
    attributes.flat_map(|all| {
        all.kit_components.iter().map(|part| part.item.as_str()).chain(all.substitutes.iter().map(String::as_str))
    })
}

/// Splits items into requests of at most `most`. Items without references keep their order. A cycle of references stays in one request. A cycle of
/// more than `most` items is split, so its items must already be in the catalog.
pub(super) fn requests(items: Vec<Item>, most: usize) -> Vec<Vec<Item>> {
    let mut requests: Vec<Vec<Item>> = Vec::new();
    let rings = rings(&items);
    let mut items: Vec<Option<Item>> = items.into_iter().map(Some).collect();
    for ring in rings {
        let ring: Vec<Item> = ring.into_iter().filter_map(|at| items[at].take()).collect();
        for part in ring.chunks(most) {
            match requests.last_mut() {
                Some(last) if last.len() + part.len() <= most => last.extend_from_slice(part),
                _ => requests.push(part.to_vec()),
            }
        }
    }
    requests
}

/// Groups the positions of items that refer to each other, directly or indirectly. Each group follows all groups that it refers to. Uses Tarjan's
/// strongly connected components without recursion, because a chain may be as long as the file.
fn rings(items: &[Item]) -> Vec<Vec<usize>> {
    let places: BTreeMap<&str, usize> = (0..).zip(items).map(|(at, item)| (item.item.as_str(), at)).collect();
    let names: Vec<Vec<usize>> =
        items.iter().map(|item| named(item).filter_map(|name| places.get(name).copied()).collect()).collect();
    let (mut rings, mut open, mut met) = (Vec::new(), Vec::new(), 0);
    // When an item was met, the earliest open one that it leads to, and whether it is open.
    let (mut order, mut low) = (vec![UNSEEN; items.len()], vec![UNSEEN; items.len()]);
    let mut is_open = vec![false; items.len()];
    for first in 0..items.len() {
        // Items on the way, and how many of their names were followed.
        let mut way = if order[first] == UNSEEN { vec![(first, 0)] } else { Vec::new() };
        while let Some((at, followed)) = way.last_mut() {
            let at = *at;
            if *followed == 0 && order[at] == UNSEEN {
                (order[at], low[at], is_open[at]) = (met, met, true);
                met += 1;
                open.push(at);
            }
            if let Some(next) = names[at].get(*followed).copied() {
                *followed += 1;
                if order[next] == UNSEEN {
                    way.push((next, 0));
                } else if is_open[next] {
                    low[at] = low[at].min(order[next]);
                }
                continue;
            }
            way.pop();
            if let Some((before, _)) = way.last() {
                low[*before] = low[*before].min(low[at]);
            }
            if low[at] == order[at] {
                let begins = open.iter().rposition(|of| *of == at).unwrap_or(0);
                let mut ring = open.split_off(begins);
                ring.iter().for_each(|of| is_open[*of] = false);
                ring.sort_unstable();
                rings.push(ring);
            }
        }
    }
    rings
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;
    use stockmesh_proto::common::v1::ItemAttributes;

    use super::*;

    fn item(n: usize, names: &[usize]) -> Item {
        let substitutes = names.iter().map(ToString::to_string).collect();
        let attributes = Some(ItemAttributes { substitutes, ..ItemAttributes::default() });
        Item { item: n.to_string(), attributes, ..Item::default() }
    }

    #[test]
    fn items_that_name_none_stay_in_order_and_long_chains_are_followed() {
        let plain = requests((0..5).map(|n| item(n, &[])).collect(), 2);
        let names: Vec<Vec<&str>> = plain.iter().map(|of| of.iter().map(|item| item.item.as_str()).collect()).collect();
        assert_eq!(names, [vec!["0", "1"], vec!["2", "3"], vec!["4"]]);
        let chain = requests((0..100_000).map(|n| item(n, &[n + 1])).collect(), 1_000);
        assert_eq!((chain.len(), chain[0][0].item.as_str()), (100, "99999"));
    }

    proptest! {
        #[test]
        fn what_an_item_names_is_there_before_it_or_beside_it(
            names in prop::collection::vec(prop::collection::vec(0usize..24, 0..3), 24),
        ) {
            let items: Vec<Item> = names.iter().enumerate().map(|(n, names)| item(n, names)).collect();
            let mut there = BTreeSet::new();
            // Rings are shorter than that.
            for request in requests(items, 24) {
                there.extend(request.iter().map(|item| item.item.clone()));
                for item in &request {
                    prop_assert!(named(item).all(|name| there.contains(name)), "{item:?}");
                }
            }
            prop_assert_eq!(there.len(), 24);
            let items: Vec<Item> = names.iter().enumerate().map(|(n, names)| item(n, names)).collect();
            let mut there = BTreeSet::new();
            for ring in rings(&items) {
                there.extend(ring.iter().copied());
                let known = ring.iter().flat_map(|at| &names[*at]).all(|name| there.contains(name));
                prop_assert!(known, "{:?}", ring);
            }
        }
    }
}

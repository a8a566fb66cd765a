//! Sorts a file's items into requests. Parts and substitutes are sent before the items that refer to them, or in the same request.

use std::collections::BTreeMap;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;
use stockmesh_proto::coordinator::v1::Item;

/// Items that an item refers to.
fn named(item: &Item) -> impl Iterator<Item = &str> {
    let attributes = item.attributes.iter();
    attributes.flat_map(|all| {
        all.kit_components.iter().map(|part| part.item.as_str()).chain(all.substitutes.iter().map(String::as_str))
    })
}

/// Splits items into requests of at most `most`. Items without references keep their order. A cycle of references stays in one request. A cycle of
/// more than `most` items is split, so its items must already be in the catalog.
pub(super) fn requests(items: &[Item], most: usize) -> Vec<Vec<Item>> {
    let (mut graph, mut requests) = (DiGraph::<&Item, ()>::new(), Vec::<Vec<Item>>::new());
    let nodes: BTreeMap<&str, _> = items.iter().map(|item| (item.item.as_str(), graph.add_node(item))).collect();
    for item in items {
        for needed in named(item).filter_map(|name| nodes.get(name)) {
            graph.add_edge(*needed, nodes[item.item.as_str()], ());
        }
    }
    for cycle in kosaraju_scc(&graph).into_iter().rev() {
        let cycle: Vec<Item> = cycle.into_iter().map(|node| graph[node].clone()).collect();
        for part in cycle.chunks(most) {
            match requests.last_mut() {
                Some(last) if last.len() + part.len() <= most => last.extend_from_slice(part),
                _ => requests.push(part.to_vec()),
            }
        }
    }
    requests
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
        let plain = requests(&(0..5).map(|n| item(n, &[])).collect::<Vec<_>>(), 2);
        let names: Vec<Vec<&str>> = plain.iter().map(|of| of.iter().map(|item| item.item.as_str()).collect()).collect();
        assert_eq!(names, [vec!["0", "1"], vec!["2", "3"], vec!["4"]]);
        let chain = requests(&(0..100_000).map(|n| item(n, &[n + 1])).collect::<Vec<_>>(), 1_000);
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
            for request in requests(&items, 24) {
                there.extend(request.iter().map(|item| item.item.clone()));
                for item in &request {
                    prop_assert!(named(item).all(|name| there.contains(name)), "{item:?}");
                }
            }
            prop_assert_eq!(there.len(), 24);
        }
    }

    #[test]
    fn a_cycle_is_not_split_and_follows_what_it_names() {
        let items = [item(0, &[1]), item(1, &[0, 2]), item(2, &[])];
        assert_eq!(requests(&items, 2).iter().map(Vec::len).collect::<Vec<_>>(), [1, 2]);
    }
}

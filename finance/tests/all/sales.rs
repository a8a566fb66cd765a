//! Tests the sums that desks follow: they add up to the margin report, and count each unit and order once.

use std::collections::BTreeMap;
use std::path::Path;

use proptest::prelude::*;
use stockmesh_finance::sales::sums_after;
use stockmesh_finance::store::{Dimension, Margin, Reader, open_reader};
use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::finance::v1::SalesSum;
use stockmesh_types::BusinessDate;

use crate::common::facts::{
    Feeds, Sent, converted, key, ordered, received, recorded, registered, returned_order, shipped, sold, vat_price,
    voided,
};
use crate::common::{self, Chains};
use crate::world::{World, steps};

const COORDINATOR: &str = "coordinator/1";
const SITE: &str = "node/dc-1";

fn post(dir: &Path, facts: &[Sent]) -> Reader {
    let mut chains = Chains::default();
    let (handle, writer) = common::start(dir);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for sent in facts {
        let (feed, entry) = chains.append(sent);
        runtime.block_on(handle.apply(feed, vec![entry])).unwrap();
    }
    drop(handle);
    writer.join().unwrap();
    open_reader(dir).unwrap()
}

/// Posts facts after a site's registration and a receipt of 10 each of the items A and B.
fn post_at_stocked_site(dir: &Path, facts: Vec<(&str, Fact)>) -> Reader {
    let start = [
        (COORDINATOR, registered("dc-1", "uk")),
        (SITE, received("R1", "A", 10, 1_000)),
        (SITE, received("R2", "B", 10, 2_000)),
    ];
    let mut feeds = Feeds::default();
    let facts: Vec<Sent> = start.into_iter().chain(facts).map(|(writer, fact)| feeds.send(writer, fact)).collect();
    post(dir, &facts)
}

fn read_all(reader: &Reader, size: usize) -> Vec<SalesSum> {
    let (mut sums, mut number, mut hash) = (Vec::new(), 0, Vec::new());
    loop {
        let page = sums_after(reader, number, &hash, size).unwrap().unwrap();
        sums.extend(page.sums);
        if page.last_number == page.head_number {
            return sums;
        }
        (number, hash) = (page.last_number, page.last_hash);
    }
}

/// Units sold, units returned and orders, by `channel/item`.
fn counts(sums: &[SalesSum]) -> BTreeMap<String, [i64; 3]> {
    let mut counts: BTreeMap<String, [i64; 3]> = BTreeMap::new();
    for sum in sums {
        let [units_sold, units_returned, orders] = counts.entry(format!("{}/{}", sum.channel, sum.item)).or_default();
        *units_sold += sum.units_sold;
        *units_returned += sum.units_returned;
        *orders += sum.orders;
    }
    counts.retain(|_, figures| *figures != [0; 3]);
    counts
}

#[track_caller]
fn expect_counts(facts: Vec<(&str, Fact)>, expected: &[(&str, [i64; 3])]) {
    let dir = tempfile::tempdir().unwrap();
    let reader = post_at_stocked_site(dir.path(), facts);
    let expected: BTreeMap<_, _> = expected.iter().map(|(name, figures)| ((*name).to_owned(), *figures)).collect();
    for size in [1, 1_000] {
        assert_eq!(counts(&read_all(&reader, size)), expected, "pages of {size}");
    }
}

#[test]
fn an_order_counts_once_in_its_channel_though_its_shipments_come_first() {
    let order = || ordered("O1", PaymentTerms::OnShipment, &[("A", 3, vat_price(3_000, 0, 0))]);
    for place in 0..3 {
        let mut facts = vec![(SITE, shipped("S1", "O1", &[(1, "A", 2)])), (SITE, shipped("S2", "O1", &[(1, "A", 1)]))];
        facts.insert(place, (COORDINATOR, order()));
        facts.push((SITE, returned_order("B1", "O1", 1, "A", 1)));
        expect_counts(facts, &[("web/", [0, 0, 1]), ("web/A", [3, 1, 0])]);
    }
}

#[test]
fn free_goods_count_and_so_do_goods_without_a_cost() {
    let facts = vec![
        (COORDINATOR, ordered("O1", PaymentTerms::OnShipment, &[("A", 2, vat_price(0, 0, 0))])),
        (SITE, shipped("S1", "O1", &[(1, "A", 2)])),
        (SITE, recorded("T1", Tender::Cash, &[("NEW", 4, vat_price(1_000, 0, 0)), ("BAG", 1, vat_price(0, 0, 0))])),
    ];
    let orders = [0, 0, 1];
    expect_counts(
        facts,
        &[
            ("store/", orders),
            ("store/BAG", [1, 0, 0]),
            ("store/NEW", [4, 0, 0]),
            ("web/", orders),
            ("web/A", [2, 0, 0]),
        ],
    );
}

#[test]
fn a_void_takes_its_sale_back_and_a_repeated_sale_counts_once() {
    let (kept, wrong) = ([("A", 1, vat_price(1_000, 0, 0))], [("B", 5, vat_price(5_000, 0, 0))]);
    let facts = vec![
        (SITE, sold("T1", Tender::Cash, &kept)),
        (SITE, recorded("T1", Tender::Cash, &kept)),
        (SITE, sold("T2", Tender::Cash, &wrong)),
        (SITE, voided("V1", "T2", Tender::Cash, &wrong)),
    ];
    expect_counts(facts, &[("store/", [0, 0, 1]), ("store/A", [1, 0, 0])]);
}

#[test]
fn kits_and_substitutes_count_as_the_item_that_left() {
    let Fact::ShipmentDispatched(mut substitute) = shipped("S1", "O1", &[(1, "B", 2)]) else { unreachable!() };
    substitute.lines[0].substituted_for = key("A");
    let facts = vec![
        (COORDINATOR, ordered("O1", PaymentTerms::OnShipment, &[("A", 2, vat_price(2_000, 0, 0))])),
        (SITE, Fact::ShipmentDispatched(substitute)),
        (SITE, converted("K1", "KIT", 1, &[("A", 3)])),
        (SITE, sold("T1", Tender::Card, &[("KIT", 1, vat_price(2_500, 0, 0))])),
    ];
    expect_counts(facts, &[("store/", [0, 0, 1]), ("store/KIT", [1, 0, 0]), ("web/", [0, 0, 1]), ("web/B", [2, 0, 0])]);
}

#[test]
fn a_position_of_another_journal_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let reader = post_at_stocked_site(dir.path(), Vec::new());
    let end = sums_after(&reader, 0, &[], 100).unwrap().unwrap();
    let after = |number, hash: &[u8]| sums_after(&reader, number, hash, 100).unwrap().map(|page| page.last_number);
    assert_eq!(after(end.last_number, &end.last_hash), Some(end.head_number));
    assert_eq!(after(end.last_number - 1, &end.last_hash), None, "recomputed books");
    assert_eq!(after(end.last_number + 1, &end.last_hash), None, "books from an older backup");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, ..ProptestConfig::default() })]

    #[test]
    fn the_sums_add_up_to_the_margin_report(steps in steps(60), choices in proptest::collection::vec(0_usize..4, 0..100)) {
        let dir = tempfile::tempdir().unwrap();
        let reader = post(dir.path(), &World::of(&steps, false).interleaved(&choices));
        let sums = read_all(&reader, 7);
        prop_assert_eq!(counts(&sums), counts(&read_all(&reader, 1_000)));
        for by in [Dimension::Channel, Dimension::Node, Dimension::Item] {
            // The sums are taken off the report, which must leave nothing.
            let mut rest = reader.margins("", BusinessDate::from_days(0), BusinessDate::from_days(99_999), by).unwrap();
            for sum in &sums {
                let key = match by {
                    Dimension::Channel => &sum.channel,
                    Dimension::Node => &sum.node,
                    Dimension::Item => &sum.item,
                };
                let keys = rest.entry((sum.entity.clone(), sum.currency_code.clone())).or_default();
                let margin = keys.entry(key.clone()).or_default();
                margin.sales_minor -= sum.sales_minor;
                margin.deductions_minor -= sum.deductions_minor;
                margin.cost_minor -= sum.cost_minor;
            }
            let is_used_up = rest.values().flat_map(BTreeMap::values).all(|margin| *margin == Margin::default());
            prop_assert!(is_used_up, "{:?}: {:?}", by, rest);
        }
    }
}

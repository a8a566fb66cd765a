//! Properties of every plan, on random networks.

use proptest::collection::vec;
use proptest::option::weighted;
use proptest::prelude::*;

use super::*;
use crate::fair_share::{Claim, share};

fn any_rule() -> impl Strategy<Value = Rule> {
    prop_oneof![
        3 => (500..999u32).prop_map(|permille| Rule::Service { permille }),
        1 => Just(Rule::Costs),
        1 => (0..40i64, 0..60i64).prop_map(|(min, more)| Rule::MinMax { min, max: min + more }),
        1 => Just(Rule::NotStocked),
    ]
}

prop_compose! {
    fn any_site()(
        (warehouse, transfer_days, review_days) in (weighted(0.6, 0..2usize), 0..5u32, 1..15u32),
        (rule, minimum) in (any_rule(), weighted(0.2, 1..30i64)),
        per_day in prop_oneof![Just(0.0), 0.0..0.5, 0.0..12.0, 0.0..200.0],
        dispersion in prop_oneof![Just(0.0), 1.0..6.0],
        on_hand in prop_oneof![0..10i64, 0..100i64, 0..3000i64],
        committed in weighted(0.3, 0..50i64),
        storage_units in weighted(0.2, 0..200i64),
        returns in weighted(0.2, 0.0..0.5),
        expiry in weighted(0.2, -2..90i64),
        incoming in vec((1..80i64, -5..40i64), 0..3),
    ) -> Site {
        Site {
            warehouse: warehouse.map(|index| index.to_string()),
            transfer_days,
            review_days,
            rule,
            minimum_units: minimum.unwrap_or(0),
            storage_units,
            forecast: Forecast::from_daily(&[per_day], dispersion),
            resellable_share: returns.unwrap_or(0.0),
            committed: committed.unwrap_or(0),
            lots: expiry.map(|days| Lot { last_day: TODAY + days, units: on_hand / 2 }).into_iter().collect(),
            incoming: incoming.into_iter().map(|(units, days)| purchase(units, days)).collect(),
            ..site("", 0.0, on_hand)
        }
    }
}

prop_compose! {
    fn any_offer()(
        deliveries in vec(0..25u32, 1..3),
        (pack, price, break_units) in (1..13i64, 500..1500i64, 2..200i64),
        (weekdays, order_weekdays) in (prop_oneof![Just(0u8), Just(0b1_1111)], 0..128u8),
        closed in 0..60i64,
    ) -> Offer {
        Offer {
            prices: prices(pack, &[(1, price), (break_units, price * 8 / 10)]),
            lead_time: LeadTime::learn(0, &deliveries),
            calendar: Calendar { weekdays, closed: Vec::from_iter(std::iter::once(TODAY + closed..=TODAY + closed + 9)) },
            order_weekdays,
            ..offer("acme", 0)
        }
    }
}

prop_compose! {
    fn any_item()(
        sites in vec(any_site(), 1..7),
        offers in vec(any_offer(), 0..3),
        shelf_life_days in weighted(0.2, 3..60u32),
        transfer_pack_units in prop_oneof![Just(1), 2..7i64],
    ) -> Item {
        let sites = sites.into_iter().enumerate().map(|(index, site)| {
            Site { id: index.to_string(), warehouse: site.warehouse.clone().filter(|_| index > 0), ..site }
        });
        Item { offers, shelf_life_days, transfer_pack_units, ..item(sites.collect::<Vec<_>>()) }
    }
}

proptest! {
    #[test]
    fn an_accepted_plan_leaves_nothing_to_propose(mut item in any_item()) {
        let first = proposals(&item);
        accept(&mut item, &first);
        prop_assert_eq!(proposals(&item), [], "after {:?}", first);
    }

    #[test]
    fn proposals_are_whole_packs_of_goods_that_exist(mut item in any_item()) {
        let Plan { proposals, risks } = plan(&item, &SETTINGS);
        for proposal in &proposals {
            prop_assert!(proposal.units > 0 && proposal.units % proposal.prices.pack() == 0);
            let is_rounded_need = (proposal.units - proposal.arithmetic.need()).abs() < proposal.prices.pack();
            prop_assert!(is_rounded_need || !proposal.notes.is_empty(), "unexplained: {proposal:?}");
        }
        for risk in &risks {
            let moves_nothing = matches!(risk.action, Action::Transfer { units: ..=0, .. });
            prop_assert!(risk.units > 0 && !moves_nothing, "{risk:?}");
        }
        let before = item.clone();
        accept(&mut item, &proposals);
        for (before, after) in before.sites.iter().zip(&item.sites) {
            prop_assert!(after.committed <= before.committed.max(before.on_hand));
        }
    }

    #[test]
    fn fair_shares_equal_dealing_pack_by_pack(claims in vec((0..9i64, -9..30i64, 1..40i64), 1..6), packs in 0..30i64) {
        const PACK: i64 = 3;
        let claims: Vec<Claim> = claims.into_iter().map(|(packs, position, level)| Claim { packs, position, level }).collect();
        let mut dealt = vec![0; claims.len()];
        for _ in 0..packs {
            let fill = |at: &usize| (claims[*at].position + dealt[*at] * PACK) as f64 / claims[*at].level as f64;
            let open = (0..claims.len()).filter(|at| dealt[*at] < claims[*at].packs);
            if let Some(lowest) = open.min_by(|a, b| fill(a).total_cmp(&fill(b))) {
                dealt[lowest] += 1;
            }
        }
        prop_assert_eq!(share(&claims, packs, PACK), dealt);
    }
}

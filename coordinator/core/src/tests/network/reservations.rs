//! Tests reservations that race orders: they are created, extended, ordered, released, or left to expire.

use stockmesh_proto::coordinator::v1::{Reservation, ReservationLine, ReservationState};

use super::*;
use crate::Answer;

#[derive(Clone, Debug)]
pub enum Cart {
    Reserve { lines: Vec<(usize, i64)>, seconds: u32, partial: bool },
    Extend { cart: usize },
    Release { cart: usize },
    Order { cart: usize, policy: usize, lines: Vec<(usize, i64)> },
    Wait { seconds: i64 },
}

pub fn cart() -> impl Strategy<Value = Cart> {
    let lines = || prop::collection::vec((0..ITEMS, 1i64..6), 1..4);
    prop_oneof![
        5 => (lines(), 1u32..40, any::<bool>())
            .prop_map(|(lines, seconds, partial)| Cart::Reserve { lines, seconds, partial }),
        1 => (0usize..9).prop_map(|cart| Cart::Extend { cart }),
        1 => (0usize..9).prop_map(|cart| Cart::Release { cart }),
        3 => (0usize..9, 0usize..3, lines()).prop_map(|(cart, policy, lines)| Cart::Order { cart, policy, lines }),
        2 => (1i64..30).prop_map(|seconds| Cart::Wait { seconds }),
    ]
}

/// Outcomes of carts in a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Carts {
    pub made: usize,
    pub kept: i64,
    pub taken: i64,
    pub refused: i64,
}

impl Network {
    pub(super) fn cart(&mut self, cart: &Cart) {
        match cart {
            Cart::Wait { seconds } => self.world.passed_ms += seconds * 1_000,
            Cart::Reserve { lines, seconds, partial } => self.reserve(lines, *seconds, *partial),
            Cart::Extend { cart } => {
                let reservation_id = self.nth_cart(*cart);
                let extend = log::ExtendReservation { reservation_id, hold_seconds: 20 };
                self.ends(Kind::ExtendReservation(extend));
            }
            Cart::Release { cart } => {
                let reservation_id = self.nth_cart(*cart);
                self.ends(Kind::ReleaseReservation(log::ReleaseReservation { reservation_id }));
            }
            Cart::Order { cart, policy, lines } => self.order_cart(*cart, *policy, lines),
        }
    }

    fn nth_cart(&self, cart: usize) -> String {
        format!("r{}", self.carts.made.saturating_sub(cart))
    }

    fn ends(&mut self, kind: Kind) {
        if let Err(reject) = self.world.write(kind) {
            assert!([Reason::UnknownReservation, Reason::ReservationEnded].contains(&reject.reason), "{reject}");
        }
    }

    fn reserve(&mut self, lines: &[(usize, i64)], seconds: u32, partial: bool) {
        let names: Vec<(String, i64)> = lines.iter().map(|(item, units)| (item_name(*item), *units)).collect();
        let names: Vec<(&str, i64)> = names.iter().map(|(item, units)| (item.as_str(), *units)).collect();
        let id = format!("r{}", self.carts.made + 1);
        match self.world.reserve(&id, &names, seconds, partial) {
            Ok(reservation) => {
                self.carts.made += 1;
                let held = reservation.lines.iter().flat_map(|line| &line.held);
                self.carts.kept += held.map(|held| held.units).sum::<i64>();
            }
            Err(reject) => {
                // A name of the time that a restore of the group lost, or of the time before it.
                let known = [Reason::InsufficientRights, Reason::DocumentIdReused];
                assert!(known.contains(&reject.reason), "{reject}");
                self.carts.made += usize::from(reject.reason == Reason::DocumentIdReused);
                self.carts.refused += 1;
            }
        }
    }

    fn order_cart(&mut self, cart: usize, policy: usize, lines: &[(usize, i64)]) {
        let cart = self.nth_cart(cart);
        self.orders += 1;
        let policy =
            [wire::ShortagePolicy::Backorder, wire::ShortagePolicy::Cancel, wire::ShortagePolicy::AllOrNothing][policy];
        let names: Vec<(String, i64)> = lines.iter().map(|(item, units)| (item_name(*item), *units)).collect();
        let names: Vec<(&str, i64)> = names.iter().map(|(item, units)| (item.as_str(), *units)).collect();
        let order = order(&format!("o{}", self.orders), policy, &names);
        let wanted: i64 = lines.iter().map(|(_, units)| *units).sum();
        let kept: i64 =
            self.world.state.reservation(&cart).map_or(0, |reservation| {
                reservation.lines.iter().flat_map(|line| &line.held).map(|held| held.units).sum()
            });
        match self.world.place_reserved(&order, &cart) {
            Ok(_) => {
                self.carts.taken += kept.min(wanted);
                let reservation = self.world.state.reservation(&cart).unwrap();
                assert_eq!(reservation.state(), ReservationState::Ordered);
                assert_eq!(reservation.order_id, order.order_id);
            }
            Err(reject) => {
                let known = [
                    Reason::UnknownReservation,
                    Reason::ReservationEnded,
                    if self.waits() { Reason::GroupRestoring } else { Reason::InsufficientRights },
                ];
                assert!(known.contains(&reject.reason), "{reject}");
                self.orders -= 1;
            }
        }
    }
}

impl World {
    /// Decides and keeps units for a cart.
    pub fn reserve(
        &mut self,
        id: &str,
        lines: &[(&str, i64)],
        seconds: u32,
        partial: bool,
    ) -> Result<Reservation, stockmesh_types::Reject> {
        let request_id = self.request_id();
        let asked = asked(id, lines, seconds, partial);
        let decided = decide::reservation(&self.state, &Overlay::new(), &request_id, &asked)?;
        let command = super::super::world::command(Kind::CreateReservation(decided), request_id);
        match self.apply(vec![command]).remove(0)? {
            Answer::Reservation { reservation } => Ok(reservation.record().unwrap()),
            other => panic!("{other:?}"),
        }
    }
}

/// A caller's request for a reservation.
pub fn asked(id: &str, lines: &[(&str, i64)], seconds: u32, allow_partial: bool) -> log::CreateReservation {
    let line = |(n, (item, quantity)): (u32, &(&str, i64))| ReservationLine {
        line: n,
        stock_key: Some(key(item)),
        quantity: *quantity,
        ..ReservationLine::default()
    };
    let reservation = Reservation {
        reservation_id: id.into(),
        channel: "web".into(),
        ship_to: Some(super::super::world::place(510_000_000)),
        lines: (1..).zip(lines).map(line).collect(),
        ..Reservation::default()
    };
    log::CreateReservation { reservation: Some(reservation), hold_seconds: seconds, allow_partial, holds: Vec::new() }
}

#[test]
fn the_random_runs_keep_order_and_lose_units_of_carts() {
    let mut runner = TestRunner::deterministic();
    let runs = prop::collection::vec(step(), 60..120);
    let mut reached: BTreeMap<&str, i64> = BTreeMap::new();
    for _ in 0..180 {
        let mut network = Network::new();
        let steps = runs.new_tree(&mut runner).unwrap().current();
        steps.iter().for_each(|step| network.act(step));
        network.heal();
        let mut add = |what, units| *reached.entry(what).or_default() += units;
        let Carts { made: _, kept, taken, refused } = network.carts;
        add("units kept", kept);
        add("units that orders took over", taken);
        add("carts that came too late", refused);
        for reservation in network.world.state.list_reservations(0, 1_000, 0, "").items {
            add("units that lapsed", reservation.lines.iter().map(|line| line.lapsed).sum());
            add("carts whose time was over", i64::from(reservation.state() == ReservationState::Expired));
            add("carts that were given up", i64::from(reservation.state() == ReservationState::Released));
        }
    }
    let least = [
        ("units kept", 300),
        ("units that orders took over", 50),
        ("carts that came too late", 50),
        ("units that lapsed", 10),
        ("carts whose time was over", 50),
        ("carts that were given up", 5),
    ];
    for (what, least) in least {
        let found = reached.get(what).copied().unwrap_or(0);
        assert!(found >= least, "{found} {what}: too few to try anything");
    }
}

//! The intended start of each request, fixed before the first is sent, so that a slow answer can't hide the delay of later requests.
//!
//! Arrivals are a Poisson process whose rate changes linearly within a phase, drawn by inverting its integral. Pure: one seed, one
//! schedule.
//!
//! Must not know: the content of requests, the network, clocks.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::mix::{Carts, Mix};
use super::scenario::Scenario;

/// Minimum age of an order before requests refer to it, microseconds. Its answer should have come by then.
const SETTLED_US: u64 = 3_000_000;

/// First number of the orders made from carts.
pub const CARTS_FROM: u64 = 1 << 48;

/// A request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ask {
    /// Place the order with this number.
    Place(u64),
    /// Send the same order again.
    Repeat(u64),
    /// Cancel the order's unshipped units.
    Cancel(u64),
    /// Look up the order's state.
    LookUp(u64),
    /// Read availability. The first number picks the items, and the second is their count.
    Read(u64, u32),
    /// Reserve the units of the order with this number.
    FillCart(u64),
    /// Extend that reservation.
    ExtendCart(u64),
    /// Place the order from its reservation.
    OrderCart(u64),
    /// A sale over a counter; the number picks node and items.
    Sell(u64),
    /// A delivery, likewise.
    Receive(u64),
    /// A correction of recorded stock, likewise.
    Correct(u64),
    /// Return goods of the order with this number.
    Return(u64),
}

/// A request to come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// Microseconds from the beginning, warm-up included.
    pub at_us: u64,
    /// Request.
    pub ask: Ask,
}

/// A stretch with a rate that changes linearly; times in seconds.
#[derive(Clone, Copy, Debug)]
struct Stretch {
    begins: f64,
    seconds: f64,
    from: f64,
    to: f64,
}

impl Stretch {
    /// Requests expected in the stretch.
    fn expected(self) -> f64 {
        (self.from + self.to) / 2.0 * self.seconds
    }

    /// The time by which `count` requests are expected: the inverse of the rate's integral.
    fn time_of(self, count: f64) -> f64 {
        let slope = (self.to - self.from) / self.seconds;
        let within = if slope.abs() < 1e-9 {
            count / self.from
        } else {
            // from t + slope t^2 / 2 = count, in the form that loses no digits when the slope is small.
            let root = (self.from * self.from + 2.0 * slope * count).max(0.0).sqrt();
            2.0 * count / (self.from + root)
        };
        self.begins + within.min(self.seconds)
    }
}

/// The arrivals of a scenario, in their order.
pub struct Schedule {
    random: StdRng,
    carts: Carts,
    stretches: Vec<Stretch>,
    /// The mix of each stretch.
    mixes: Vec<Mix>,
    /// The stretch that is drawn from, and requests expected in it up to the last arrival.
    at: (usize, f64),
    orders: u64,
    /// Counter of the requests with their own numbers: reads, carts, sales, deliveries, corrections.
    others: u64,
    /// Intended starts of the recent orders that requests may refer to.
    recent: VecDeque<(u64, u64)>,
    /// Intended starts of the orders without a return yet. Set only if the scenario has returns.
    returnable: Option<VecDeque<(u64, u64)>>,
    /// Requests that follow from carts, the next first.
    later: BinaryHeap<Reverse<(u64, Ask)>>,
    /// The next arrival that is drawn, once its time is known.
    upcoming_us: Option<u64>,
}

/// Maximum recent orders that requests may refer to.
const RECENT: usize = 4_096;
/// Maximum returnable orders. Beyond it the oldest are forgotten.
const RETURNABLE: usize = 65_536;

fn remember(list: &mut VecDeque<(u64, u64)>, most: usize, order: (u64, u64)) {
    if list.len() == most {
        list.pop_front();
    }
    list.push_back(order);
}

impl Schedule {
    /// The schedule of a scenario and a seed.
    #[must_use]
    pub fn new(scenario: &Scenario, seed: u64) -> Self {
        let mut begins = 0.0;
        let (mut stretches, mut mixes) = (Vec::new(), Vec::new());
        let phases = scenario.phases.iter().map(|phase| {
            (phase.seconds, phase.rate, phase.rate_to.unwrap_or(phase.rate), scenario.mix_of(phase).clone())
        });
        // Before anything is measured: as the first phase begins.
        let warm_up = phases.clone().next().map(|(_, rate, _, mix)| (scenario.warm_up_seconds, rate, rate, mix));
        for (seconds, from, to, mix) in warm_up.into_iter().chain(phases) {
            if seconds > 0.0 {
                let factor = mix.drawn();
                stretches.push(Stretch { begins, seconds, from: from * factor, to: to * factor });
                mixes.push(mix);
                begins += seconds;
            }
        }
        let returnable = mixes.iter().any(|mix| mix.returns > 0.0).then(VecDeque::new);
        Self {
            random: StdRng::seed_from_u64(seed),
            carts: scenario.carts.clone(),
            stretches,
            mixes,
            at: (0, 0.0),
            orders: 0,
            others: 0,
            recent: VecDeque::with_capacity(RECENT),
            returnable,
            later: BinaryHeap::new(),
            upcoming_us: None,
        }
    }

    /// The next time, seconds.
    fn next_time(&mut self) -> Option<f64> {
        // An exponential with mean 1: growth of the integral until the next arrival.
        let uniform: f64 = self.random.random_range(f64::MIN_POSITIVE..1.0);
        let mut more = -uniform.ln();
        loop {
            let (stretch, count) = (*self.stretches.get(self.at.0)?, self.at.1);
            if count + more < stretch.expected() {
                self.at.1 = count + more;
                return Some(stretch.time_of(self.at.1));
            }
            more -= stretch.expected() - count;
            self.at = (self.at.0 + 1, 0.0);
        }
    }

    /// An earlier order that should have been answered.
    fn earlier(&mut self, at_us: u64) -> Option<u64> {
        let settled = self.recent.partition_point(|(_, placed_us)| placed_us + SETTLED_US <= at_us);
        (settled > 0).then(|| self.recent[self.random.random_range(0..settled)].0)
    }

    /// The oldest order that should have reached its customer and has no return yet. Each order is chosen once.
    fn returned(&mut self, at_us: u64) -> Option<u64> {
        let returnable = self.returnable.as_mut()?;
        returnable.pop_front_if(|(_, placed_us)| *placed_us + SETTLED_US <= at_us).map(|(order, _)| order)
    }

    fn fill_cart(&mut self, at_us: u64) -> Ask {
        let Carts { hold_seconds, extended_percent, ordered_percent } = self.carts;
        let (cart, hold_us) = (CARTS_FROM + self.others, u64::from(hold_seconds) * 1_000_000);
        if self.random.random_range(0.0..100.0) < extended_percent {
            self.later.push(Reverse((at_us + hold_us / 2, Ask::ExtendCart(cart))));
        }
        if self.random.random_range(0.0..100.0) < ordered_percent {
            self.later.push(Reverse((at_us + hold_us / 5 * 4, Ask::OrderCart(cart))));
        }
        Ask::FillCart(cart)
    }

    fn draw(&mut self, at_us: u64) -> Ask {
        // The stretch that the last time was drawn from.
        let mix = &self.mixes[self.at.0];
        // All other requests are looks at availability.
        let Mix {
            reads: _,
            read_items,
            repeats,
            cancels,
            lookups,
            returns,
            carts,
            counter_sales,
            receipts,
            corrections,
        } = *mix;
        let weights = [1.0, repeats, cancels, lookups, returns, carts, counter_sales, receipts, corrections];
        let mut at = self.random.random_range(0.0..mix.drawn());
        let drawn = weights.iter().position(|weight| {
            let inside = at < *weight;
            at -= weight;
            inside
        });
        if drawn == Some(0) {
            let order = self.orders;
            self.orders += 1;
            remember(&mut self.recent, RECENT, (order, at_us));
            if let Some(returnable) = &mut self.returnable {
                remember(returnable, RETURNABLE, (order, at_us));
            }
            return Ask::Place(order);
        }
        self.others += 1;
        let ask = match drawn {
            Some(1) => self.earlier(at_us).map(Ask::Repeat),
            Some(2) => self.earlier(at_us).map(Ask::Cancel),
            Some(3) => self.earlier(at_us).map(Ask::LookUp),
            Some(4) => self.returned(at_us).map(Ask::Return),
            Some(5) => Some(self.fill_cart(at_us)),
            Some(6) => Some(Ask::Sell(self.others)),
            Some(7) => Some(Ask::Receive(self.others)),
            Some(8) => Some(Ask::Correct(self.others)),
            _ => None,
        };
        // Or no order is old enough yet.
        ask.unwrap_or(Ask::Read(self.others, read_items))
    }
}

impl Iterator for Schedule {
    type Item = Arrival;

    fn next(&mut self) -> Option<Arrival> {
        if self.upcoming_us.is_none() {
            self.upcoming_us = self.next_time().map(|seconds| (seconds * 1e6) as u64);
        }
        // Requests that follow from carts after the last arrival are left undone.
        let upcoming_us = self.upcoming_us?;
        if self.later.peek().is_some_and(|Reverse((at_us, _))| *at_us <= upcoming_us) {
            return self.later.pop().map(|Reverse((at_us, ask))| Arrival { at_us, ask });
        }
        self.upcoming_us = None;
        Some(Arrival { at_us: upcoming_us, ask: self.draw(upcoming_us) })
    }
}

#[cfg(test)]
mod tests {
    use super::super::scenario::Phase;
    use super::*;

    fn scenario(text: &str) -> Scenario {
        let head = "name = \"t\"\n[orders]\nlines = [1, 1]\nunits = [1, 1]\n";
        toml::from_str(&format!("{head}{text}")).unwrap()
    }

    #[test]
    fn one_seed_gives_one_schedule_in_order_of_time() {
        let of = |seed| Schedule::new(&Scenario::named("holiday").unwrap(), seed).collect::<Vec<_>>();
        let arrivals = of(1);
        assert_eq!(arrivals, of(1));
        assert_ne!(arrivals, of(2));
        assert!(arrivals.windows(2).all(|pair| pair[0].at_us <= pair[1].at_us));
        // 5 s of warm-up and 10, 20, 20 and 10 s of phases.
        assert!(arrivals.last().unwrap().at_us <= 65_000_000);
    }

    #[test]
    fn rates_are_those_of_the_phases() {
        let mut scenario = scenario("[[phases]]\nname = \"a\"\nseconds = 100\nrate = 50\n");
        scenario.phases.push(Phase { name: "b".into(), seconds: 100.0, rate: 0.0, rate_to: Some(200.0), mix: None });
        let arrivals: Vec<Arrival> = Schedule::new(&scenario, 7).collect();
        let between = |from: u64, to: u64| {
            let inside = |at: &&Arrival| (from * 1_000_000..to * 1_000_000).contains(&at.at_us);
            arrivals.iter().filter(inside).count() as f64
        };
        // Expected counts, and five standard deviations of a Poisson number beside them.
        for (from, to, expected) in [(0, 100, 5_000.0_f64), (100, 150, 2_500.0), (150, 200, 7_500.0)] {
            let count = between(from, to);
            assert!((count - expected).abs() < 5.0 * expected.sqrt(), "{from} to {to}: {count}, not {expected}");
        }
    }

    #[test]
    fn the_mix_is_kept_and_only_settled_orders_are_asked_about() {
        let scenario = scenario(
            "[mix]\nreads = 2.0\nrepeats = 1.0\ncancels = 0.5\nlookups = 0.5\n[[phases]]\nname = \"a\"\nseconds = 60\nrate = 100\n",
        );
        let (mut placed, mut counts) = (Vec::new(), [0_u64; 5]);
        for Arrival { at_us, ask } in Schedule::new(&scenario, 3) {
            let kind = match ask {
                Ask::Place(order) => {
                    assert_eq!(order, placed.len() as u64);
                    placed.push(at_us);
                    0
                }
                Ask::Read(..) => 1,
                Ask::Repeat(_) => 2,
                Ask::Cancel(_) => 3,
                Ask::LookUp(_) => 4,
                other => panic!("{other:?} is not in the mix"),
            };
            if let Ask::Repeat(order) | Ask::Cancel(order) | Ask::LookUp(order) = ask {
                assert!(placed[order as usize] + SETTLED_US <= at_us);
            }
            counts[kind] += 1;
        }
        for (count, expected) in counts.iter().zip([6_000.0, 12_000.0, 6_000.0, 3_000.0, 3_000.0_f64]) {
            // In the first seconds there is no order to ask about.
            assert!((*count as f64 - expected).abs() < expected * 0.15, "{counts:?}");
        }
    }

    #[test]
    fn carts_are_extended_and_ordered_in_their_time_and_orders_come_back_once() {
        let scenario = scenario(
            "[carts]\nhold_seconds = 10\nextended_percent = 50\nordered_percent = 25\n[network]\n\
             [[phases]]\nname = \"fill\"\nseconds = 60\nrate = 20\nmix = { carts = 4 }\n\
             [[phases]]\nname = \"wave\"\nseconds = 30\nrate = 10\nmix = { returns = 9, counter_sales = 1, receipts = 1, corrections = 1 }\n",
        );
        let mut filled = std::collections::BTreeMap::new();
        let (mut extended, mut ordered, mut back) = (0.0, 0.0, std::collections::BTreeSet::new());
        let mut at_nodes = [0.0; 3];
        let mut last_us = 0;
        for Arrival { at_us, ask } in Schedule::new(&scenario, 11) {
            assert!(last_us <= at_us);
            last_us = at_us;
            match ask {
                Ask::FillCart(cart) => assert!(cart >= CARTS_FROM && filled.insert(cart, at_us).is_none()),
                Ask::ExtendCart(cart) => {
                    assert_eq!(at_us, filled[&cart] + 5_000_000);
                    extended += 1.0;
                }
                Ask::OrderCart(cart) => {
                    assert_eq!(at_us, filled[&cart] + 8_000_000);
                    ordered += 1.0;
                }
                Ask::Return(order) => assert!(at_us >= 60_000_000 && back.insert(order)),
                Ask::Sell(_) => at_nodes[0] += 1.0,
                Ask::Receive(_) => at_nodes[1] += 1.0,
                Ask::Correct(_) => at_nodes[2] += 1.0,
                Ask::Place(_) | Ask::Read(..) => {}
                other => panic!("{other:?} is not in the mix"),
            }
        }
        // 20 orders a second for a minute with four carts each; then 10 for half a minute, with nine returns each, of 1,200 orders
        // and those that have settled since.
        let near = |count: f64, expected: f64| (count - expected).abs() < 5.0 * expected.sqrt();
        assert!(near(filled.len() as f64, 4_800.0) && near(extended, 2_400.0) && near(ordered, 1_200.0));
        assert!(back.len() > 1_200 && back.len() < 1_600, "{}", back.len());
        assert!(at_nodes.into_iter().all(|count| near(count, 300.0)), "{at_nodes:?}");
    }
}

//! Convex min-cost flow of one item over lanes: successive shortest paths with potentials.
//!
//! Every place has two vertices: `out` for units that may leave, and `in` for units that end up there. `out -> in` costs nothing. A lane leads from
//! one place's `out` to another's `in`. `in -> sink` has the cost of the convex table. So units that arrive are not shipped on: no unit takes more
//! than one lane.
//!
//! The search starts from stock levels that share one price ([`balanced`]). At each place, the last unit is worth that price to within half the cost
//! of the cheapest lane, so no move along a lane gains anything. Places already at their level are done. The others, one at a time, send excess units
//! along shortest paths to places with a deficit. Each path moves at least one unit. So `U` misplaced units take at most `U` paths of O(m log n), for
//! `m` lanes and `n` places.
//!
//! Must not know: items, packs, trucks, money. The caller scales costs; their sums must fit ([`fits`]).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Units of the last, endless segment of a table.
pub(crate) const ENDLESS: i64 = i64::MAX / 4;

/// Bisection steps in the search for the common price. Any price is correct; a good price leaves less work.
const PRICE_STEPS: usize = 12;

/// A run of units of equal cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    pub units: i64,
    pub each: i64,
}

/// A lane with bounds on its units.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Arc {
    pub from: usize,
    pub to: usize,
    /// Not negative.
    pub each: i64,
    pub least: i64,
    pub most: i64,
}

/// Units and their costs at each place, and the lanes between places.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    /// Units at each place that may leave it.
    pub movable: Vec<i64>,
    /// Cost table of each place, starting above the units that can't leave. The last segment is [`ENDLESS`].
    pub tables: Vec<Vec<Segment>>,
    pub arcs: Vec<Arc>,
}

/// Whether sums of costs along any path stay far within 64 bits.
pub(crate) fn fits(network: &Network) -> bool {
    let dearest = network.arcs.iter().map(|arc| arc.each.unsigned_abs()).max().unwrap_or(0);
    let worth = network.tables.iter().flatten().map(|segment| segment.each.unsigned_abs()).max().unwrap_or(0);
    let places = network.movable.len() as u128 + 1;
    2 * u128::from(dearest) * places + 4 * u128::from(worth) < 1 << 60
}

/// Returns the units on each arc of a cheapest flow. `None`: the arcs' lower bounds exceed the units that may leave a place.
pub(crate) fn solve(network: &Network) -> Option<Vec<i64>> {
    let mut search = Search::new(network)?;
    for place in 0..search.excess.len() {
        while search.excess[place] > 0 {
            search.reach_wanting(place);
            search.push();
        }
    }
    Some(search.flow)
}

/// A position in a place's table: all segments before `at` are full, and segment `at` holds `within` units.
#[derive(Clone, Copy, Debug)]
struct Level {
    at: usize,
    within: i64,
}

/// Starting point of the search at a place: a stock level, and a price consistent with that level.
struct Start {
    level: Level,
    units: i64,
    price: i64,
}

/// A place's table with the units before each segment.
struct Place<'a> {
    table: &'a [Segment],
    before: Vec<i64>,
    own: i64,
    at: Level,
    /// Cost of the place's last own unit; `next` is the cost of one more.
    last: i64,
    next: i64,
    /// Maximum distance of the place's price from the common price.
    slack: i64,
}

impl<'a> Place<'a> {
    fn new(table: &'a [Segment], own: i64, slack: i64) -> Self {
        let sums = table.iter().scan(0, |sum, segment| {
            let before = *sum;
            *sum += segment.units;
            Some(before)
        });
        let before: Vec<i64> = sums.collect();
        let at = before.partition_point(|before| *before <= own) - 1;
        let within = own - before[at];
        let last = if within > 0 { table[at].each } else { at.checked_sub(1).map_or(i64::MIN, |at| table[at].each) };
        Self { table, before, own, at: Level { at, within }, last, next: table[at].each, slack }
    }

    /// Returns the place's level at a common price. The place keeps its own level if that is consistent with the price.
    fn at(&self, common: i64) -> Start {
        let (low, high) = (common.saturating_sub(self.slack), common.saturating_add(self.slack));
        let (at, price) = if self.last > high {
            (self.table.partition_point(|segment| segment.each <= high), high)
        } else if self.next < low {
            (self.table.partition_point(|segment| segment.each < low), low)
        } else {
            return Start { level: self.at, units: self.own, price: common.clamp(self.last, self.next) };
        };
        Start { level: Level { at, within: 0 }, units: self.before[at], price }
    }
}

/// Finds starting prices that differ by no more than a lane's cost, and levels consistent with them. The levels are as close to the places' own stock
/// as one common price allows.
fn balanced(network: &Network, flow: &[i64], own: &[i64]) -> Vec<Start> {
    let mut cheapest = vec![i64::MAX; own.len()];
    for (arc, _) in network.arcs.iter().zip(flow).filter(|(arc, flow)| **flow < arc.most) {
        cheapest[arc.from] = cheapest[arc.from].min(arc.each);
        cheapest[arc.to] = cheapest[arc.to].min(arc.each);
    }
    let tables = network.tables.iter().zip(own).zip(cheapest);
    let places: Vec<Place<'_>> = tables.map(|((table, own), cheapest)| Place::new(table, *own, cheapest / 2)).collect();
    // Beyond the cheapest endless segment somebody would want no end of units.
    let first = places.iter().filter_map(|place| place.table.first()).map(|segment| segment.each).min().unwrap_or(0);
    let endless = places.iter().filter_map(|place| place.table.last()).map(|segment| segment.each).min().unwrap_or(0);
    let (mut low, mut high) = (first.min(endless), endless);
    for _ in 0..PRICE_STEPS {
        let middle = low + (high - low) / 2;
        let too_much: i64 = places.iter().map(|place| place.own - place.at(middle).units).sum();
        if too_much > 0 { low = middle } else { high = middle }
    }
    places.iter().map(|place| place.at(high)).collect()
}

/// How a vertex was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Via {
    Start,
    Arc(usize),
    ArcBack(usize),
    Stay(usize),
    StayBack(usize),
    Keep(usize),
    KeepBack(usize),
}

struct Search<'a> {
    network: &'a Network,
    places: usize,
    flow: Vec<i64>,
    stay: Vec<i64>,
    level: Vec<Level>,
    /// Arcs by source and by destination, as ranges of two lists.
    leaving: Lists,
    reaching: Lists,
    /// Excess of each vertex; negative for a deficit. Order: `in` of each place, `out` of each place, sink.
    excess: Vec<i64>,
    potential: Vec<i64>,
    distance: Vec<i64>,
    via: Vec<Via>,
    settled: Vec<usize>,
    /// Deficit vertices found so far, the nearest first.
    ends: Vec<usize>,
    heap: BinaryHeap<Reverse<(i64, usize)>>,
}

/// Lists of arcs by place, in one piece of memory.
struct Lists {
    start: Vec<usize>,
    arcs: Vec<usize>,
}

impl Lists {
    fn new(places: usize, arcs: &[Arc], key: impl Fn(&Arc) -> usize) -> Self {
        let mut start = vec![0; places + 1];
        for arc in arcs {
            start[key(arc) + 1] += 1;
        }
        for place in 0..places {
            start[place + 1] += start[place];
        }
        let mut next = start.clone();
        let mut list = vec![0; arcs.len()];
        for (index, arc) in arcs.iter().enumerate() {
            let place = key(arc);
            list[next[place]] = index;
            next[place] += 1;
        }
        Self { start, arcs: list }
    }

    fn range(&self, place: usize) -> std::ops::Range<usize> {
        self.start[place]..self.start[place + 1]
    }
}

const FAR: i64 = i64::MAX;

impl<'a> Search<'a> {
    fn new(network: &'a Network) -> Option<Self> {
        let places = network.movable.len();
        let mut stay = network.movable.clone();
        let mut excess = vec![0; 2 * places + 1];
        let mut flow = Vec::with_capacity(network.arcs.len());
        for arc in &network.arcs {
            if arc.least > arc.most {
                return None;
            }
            flow.push(arc.least);
            stay[arc.from] -= arc.least;
            excess[arc.to] += arc.least;
        }
        if stay.iter().any(|units| *units < 0) {
            return None;
        }
        let own: Vec<i64> = stay.iter().zip(&excess).map(|(stay, came)| stay + came).collect();
        let starts = balanced(network, &flow, &own);
        let mut level = Vec::with_capacity(places);
        let mut potential = vec![0; 2 * places + 1];
        for (place, (own, start)) in own.iter().zip(starts).enumerate() {
            excess[place] = own - start.units;
            excess[2 * places] += start.units - network.movable[place];
            (potential[place], potential[places + place]) = (-start.price, -start.price);
            level.push(start.level);
        }
        Some(Self {
            network,
            places,
            flow,
            stay,
            level,
            leaving: Lists::new(places, &network.arcs, |arc| arc.from),
            reaching: Lists::new(places, &network.arcs, |arc| arc.to),
            excess,
            potential,
            distance: vec![FAR; 2 * places + 1],
            via: vec![Via::Start; 2 * places + 1],
            settled: Vec::new(),
            ends: Vec::new(),
            heap: BinaryHeap::new(),
        })
    }

    fn sink(&self) -> usize {
        2 * self.places
    }

    /// Cost of one more unit at a place, and the number of units at that cost.
    fn next(&self, place: usize) -> Segment {
        let Level { at, within } = self.level[place];
        let segment = self.network.tables[place][at];
        Segment { units: segment.units - within, each: segment.each }
    }

    /// Cost of the last unit at a place, and the number of units at that cost (0 if the place has none).
    fn last(&self, place: usize) -> Segment {
        let Level { at, within } = self.level[place];
        let table = &self.network.tables[place];
        if within > 0 {
            Segment { units: within, each: table[at].each }
        } else if at > 0 {
            table[at - 1]
        } else {
            Segment { units: 0, each: 0 }
        }
    }

    fn reach(&mut self, from: usize, to: usize, cost: i64, via: Via) {
        let reduced = cost + self.potential[from] - self.potential[to];
        debug_assert!(reduced >= 0, "potentials contradict a cost");
        let distance = self.distance[from] + reduced;
        if distance < self.distance[to] {
            self.distance[to] = distance;
            self.via[to] = via;
            self.heap.push(Reverse((distance, to)));
        }
    }

    /// Finds the deficit vertices nearest to `start`, until together they absorb its excess. Brings the reduced cost of every arc on the paths to
    /// them to zero.
    fn reach_wanting(&mut self, start: usize) {
        self.distance.fill(FAR);
        self.heap.clear();
        self.settled.clear();
        self.ends.clear();
        self.distance[start] = 0;
        self.via[start] = Via::Start;
        self.heap.push(Reverse((0, start)));
        let (mut wanting, mut farthest) = (self.excess[start], 0);
        while let Some(Reverse((distance, vertex))) = self.heap.pop() {
            if distance > self.distance[vertex] {
                continue;
            }
            farthest = distance;
            if self.excess[vertex] < 0 {
                self.ends.push(vertex);
                wanting += self.excess[vertex];
                if wanting <= 0 {
                    break;
                }
            }
            self.settled.push(vertex);
            self.scan(vertex);
        }
        for settled in &self.settled {
            self.potential[*settled] -= farthest - self.distance[*settled];
        }
    }

    fn scan(&mut self, vertex: usize) {
        let network = self.network;
        let sink = self.sink();
        if vertex == sink {
            for place in 0..self.places {
                let last = self.last(place);
                if last.units > 0 {
                    self.reach(sink, place, -last.each, Via::KeepBack(place));
                }
            }
        } else if vertex < self.places {
            let next = self.next(vertex);
            self.reach(vertex, sink, next.each, Via::Keep(vertex));
            if self.stay[vertex] > 0 {
                self.reach(vertex, self.places + vertex, 0, Via::StayBack(vertex));
            }
            for at in self.reaching.range(vertex) {
                let index = self.reaching.arcs[at];
                let arc = &network.arcs[index];
                if self.flow[index] > arc.least {
                    self.reach(vertex, self.places + arc.from, -arc.each, Via::ArcBack(index));
                }
            }
        } else {
            let place = vertex - self.places;
            self.reach(vertex, place, 0, Via::Stay(place));
            for at in self.leaving.range(place) {
                let index = self.leaving.arcs[at];
                let arc = &network.arcs[index];
                if self.flow[index] < arc.most {
                    self.reach(vertex, arc.to, arc.each, Via::Arc(index));
                }
            }
        }
    }

    /// Returns a vertex's predecessor on the path found, the cost of the arc between them, and the arc's capacity at that cost.
    fn before(&self, vertex: usize) -> Option<(usize, i64, i64)> {
        let arcs = &self.network.arcs;
        Some(match self.via[vertex] {
            Via::Start => return None,
            Via::Arc(index) => (self.places + arcs[index].from, arcs[index].each, arcs[index].most - self.flow[index]),
            Via::ArcBack(index) => (arcs[index].to, -arcs[index].each, self.flow[index] - arcs[index].least),
            Via::Stay(place) => (self.places + place, 0, ENDLESS),
            Via::StayBack(place) => (place, 0, self.stay[place]),
            Via::Keep(place) => (place, self.next(place).each, self.next(place).units),
            Via::KeepBack(place) => (self.sink(), -self.last(place).each, self.last(place).units),
        })
    }

    /// Pushes as many units as fit along the paths found, the nearest end first. Any arc with zero reduced cost is safe to use.
    fn push(&mut self) {
        for at in 0..self.ends.len() {
            let end = self.ends[at];
            let mut units = -self.excess[end];
            let mut vertex = end;
            while let Some((before, cost, room)) = self.before(vertex) {
                // The step of a table that the way led over may be used up since.
                let is_free = cost + self.potential[before] == self.potential[vertex];
                units = units.min(if is_free { room } else { 0 });
                vertex = before;
            }
            units = units.min(self.excess[vertex]);
            if units > 0 {
                self.excess[vertex] -= units;
                self.excess[end] += units;
                self.carry(end, units);
            }
        }
    }

    fn carry(&mut self, end: usize, units: i64) {
        let mut vertex = end;
        while let Some((before, ..)) = self.before(vertex) {
            match self.via[vertex] {
                Via::Start => {}
                Via::Arc(index) => self.flow[index] += units,
                Via::ArcBack(index) => self.flow[index] -= units,
                Via::Stay(place) => self.stay[place] += units,
                Via::StayBack(place) => self.stay[place] -= units,
                Via::Keep(place) => {
                    let level = &mut self.level[place];
                    level.within += units;
                    if level.within == self.network.tables[place][level.at].units {
                        *level = Level { at: level.at + 1, within: 0 };
                    }
                }
                Via::KeepBack(place) => {
                    let level = &mut self.level[place];
                    if level.within == 0 {
                        level.at -= 1;
                        level.within = self.network.tables[place][level.at].units;
                    }
                    level.within -= units;
                }
            }
            vertex = before;
        }
    }
}

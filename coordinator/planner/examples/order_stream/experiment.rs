//! One random instance of the experiment.

use stockmesh_planner::bids::{Costs, Kind, Model};

use super::common::Dice;

pub const ARRIVALS: usize = 10_000;
const ITEMS: usize = 20;
const LARGEST: usize = 5;
const OF_EACH_SIZE: usize = 5;

/// Cities with their population (census of 2010, thousands): latitude, longitude.
const REGIONS: [(f64, f64, f64); 10] = [
    (40.71, -74.01, 19_567.0),
    (34.05, -118.24, 12_829.0),
    (41.88, -87.63, 9_461.0),
    (32.78, -96.80, 6_426.0),
    (39.95, -75.17, 5_965.0),
    (29.76, -95.37, 5_920.0),
    (38.91, -77.04, 5_636.0),
    (25.76, -80.19, 5_565.0),
    (33.75, -84.39, 5_287.0),
    (42.36, -71.06, 4_552.0),
];

/// Centers: Pennsylvania, Kentucky, Texas, Arizona, Nevada.
const CENTERS: [(f64, f64); 5] =
    [(40.55, -75.63), (39.06, -84.70), (32.97, -96.99), (33.45, -112.20), (39.61, -119.25)];

pub struct Experiment {
    pub model: Model,
    /// Units by cell.
    pub stock: Vec<i64>,
    /// Probability of each kind of order at an arrival. With the remaining probability, an arrival brings no order.
    probability: Vec<f64>,
    seed: u64,
}

fn miles(a: (f64, f64), b: (f64, f64)) -> f64 {
    let (lat_a, lat_b) = (a.0.to_radians(), b.0.to_radians());
    let (d_lat, d_lon) = ((lat_b - lat_a) / 2.0, ((b.1 - a.1) / 2.0).to_radians());
    let h = d_lat.sin().powi(2) + lat_a.cos() * lat_b.cos() * d_lon.sin().powi(2);
    2.0 * 3_958.8 * h.sqrt().asin()
}

fn micro(amount: f64) -> i64 {
    (amount * 1e6).round() as i64
}

impl Experiment {
    pub fn new(seed: u64, carry: f64) -> Self {
        let mut dice = Dice::new(seed);
        let distance: Vec<Vec<f64>> =
            CENTERS.iter().map(|center| REGIONS.iter().map(|of| miles(*center, (of.0, of.1))).collect()).collect();
        let farthest = |region: usize| distance.iter().map(|of| of[region]).fold(0.0, f64::max);
        let unit = |miles: f64| 0.423 + 0.000_541 * miles;
        let costs = Costs {
            parcel_micro: vec![vec![micro(8.759); REGIONS.len()]; CENTERS.len()],
            unit_micro: distance.iter().map(|of| of.iter().map(|miles| micro(unit(*miles))).collect()).collect(),
            short_order_micro: vec![micro(2.0 * 8.759); REGIONS.len()],
            short_unit_micro: (0..REGIONS.len()).map(|region| micro(2.0 * unit(farthest(region)))).collect(),
        };

        // Shares of sizes (0 is no order) and of the kinds of one size are random.
        let sizes: Vec<f64> = (0..=LARGEST).map(|_| dice.unit()).collect();
        let all_sizes: f64 = sizes.iter().sum();
        let people: f64 = REGIONS.iter().map(|of| of.2).sum();
        let mut kinds = Vec::new();
        let mut probability = Vec::new();
        for (size, share) in sizes.iter().enumerate().skip(1) {
            let shares: Vec<f64> = (0..OF_EACH_SIZE).map(|_| dice.unit()).collect();
            let all: f64 = shares.iter().sum();
            for of in shares {
                let mut items: Vec<usize> = (0..ITEMS).collect();
                for at in 0..size {
                    let other = at + dice.below(ITEMS - at);
                    items.swap(at, other);
                }
                items.truncate(size);
                for (region, (_, _, population)) in REGIONS.iter().enumerate() {
                    kinds.push(Kind { items: items.clone(), region });
                    probability.push(share / all_sizes * of / all * population / people);
                }
            }
        }
        let model = Model { nodes: CENTERS.len(), items: ITEMS, costs, kinds };

        let mut demand = vec![0.0; model.nodes * model.items];
        for item in 0..ITEMS {
            let carries: Vec<bool> = CENTERS.iter().map(|_| dice.unit() < carry).collect();
            for (kind, probability) in
                model.kinds.iter().zip(&probability).filter(|(kind, _)| kind.items.contains(&item))
            {
                let carriers = (0..model.nodes).filter(|node| carries[*node]);
                let near = carriers.min_by(|a, b| distance[*a][kind.region].total_cmp(&distance[*b][kind.region]));
                if let Some(node) = near {
                    demand[model.cell(node, item)] += probability;
                }
            }
        }
        let arrivals = ARRIVALS as f64;
        let units = |m: &f64| (arrivals * m + 0.5 * (arrivals * m * (1.0 - m)).sqrt()).round() as i64;
        Self { stock: demand.iter().map(units).collect(), model, probability, seed }
    }

    /// Expected orders of each kind over `arrivals` arrivals, in millionths.
    pub fn expected_millionths(&self, arrivals: usize) -> Vec<i64> {
        self.probability.iter().map(|probability| (probability * arrivals as f64 * 1e6).round() as i64).collect()
    }

    /// Arriving orders, one after the other.
    pub fn sequence(&self, number: u64) -> Vec<Option<usize>> {
        let mut dice = Dice::new(self.seed.wrapping_mul(1_000_003).wrapping_add(number));
        let mut sums = Vec::with_capacity(self.probability.len());
        let mut sum = 0.0;
        for probability in &self.probability {
            sum += probability;
            sums.push(sum);
        }
        let arrival = |_| {
            let throw = dice.unit();
            let kind = sums.partition_point(|sum| *sum <= throw);
            (kind < sums.len()).then_some(kind)
        };
        (0..ARRIVALS).map(arrival).collect()
    }
}

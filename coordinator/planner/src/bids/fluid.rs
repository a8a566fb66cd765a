//! The fluid model, solved by column generation. A column is a way to ship one kind of order.
//!
//! There is a row for each kind of order (all expected orders are shipped) and for each cell of stock (shipments do not exceed stock). `choice` finds
//! the cheapest way for each kind at the rows' dual prices. Ways that improve the program are added until none is left.

use stockmesh_types::reject::{Reason, Reject};

use super::choice::choose;
use super::simplex::{Column, Program};
use super::{Model, NOBODY};

/// Maximum rounds of column generation. Any gap left after them is reported.
const ROUNDS: usize = 200;
/// Columns kept for each kind of order before unused columns are dropped.
const WAYS_PER_KIND: usize = 40;
const MICRO: f64 = 1e6;

/// Bid prices, and the lower bound that they prove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bids {
    /// Value of one unit in each [`Model::cell`], in micro.
    pub prices_micro: Vec<i64>,
    /// Lower bound on the expected cost of shipping, in micro. Exact for these prices.
    pub bound_micro: i128,
    /// Cost of the fluid plan that the linear program found, in micro, subject to rounding. Its distance from the bound is the remaining gap.
    pub plan_micro: i128,
}

/// The model and its linear program, re-solved as stock and horizon shrink.
#[derive(Clone, Debug)]
pub struct Fluid {
    model: Model,
    program: Program,
}

impl Fluid {
    /// # Errors
    /// See [`Model::check`].
    pub fn new(model: Model) -> Result<Self, Reject> {
        model.check()?;
        let nobody = model.kinds.iter().enumerate().map(|(row, kind)| {
            let none = vec![NOBODY; kind.items.len()];
            Column { cost: super::choice::cost_micro(&model, kind, &none) as f64 / MICRO, entries: vec![(row, 1.0)] }
        });
        let cells = model.nodes * model.items;
        let slack = (0..cells).map(|cell| Column { cost: 0.0, entries: vec![(model.kinds.len() + cell, 1.0)] });
        let first: Vec<Column> = nobody.chain(slack).collect();
        let rhs = vec![0.0; first.len()];
        Ok(Self { program: Program::new(first, rhs), model })
    }

    /// Bid prices for this stock (units by [`Model::cell`]) and these expected orders (millionths of an order, by kind).
    ///
    /// # Errors
    /// [`Reason::InvalidPlanInput`] when a list has the wrong length or a negative figure.
    pub fn solve(&mut self, stock: &[i64], expected_millionths: &[i64]) -> Result<Bids, Reject> {
        let kinds = self.model.kinds.len();
        let cells = self.model.nodes * self.model.items;
        for (field, list, length) in [("stock", stock, cells), ("expected_millionths", expected_millionths, kinds)] {
            if list.len() != length || list.iter().any(|figure| *figure < 0) {
                let message = format!("{length} figures, none negative");
                return Err(Reject::new(Reason::InvalidPlanInput, message).field(field));
            }
        }
        let expected = expected_millionths.iter().map(|count| *count as f64 / MICRO);
        self.program.set_rhs(expected.chain(stock.iter().map(|units| *units as f64)).collect());
        let effort = 50 * (kinds + cells);
        if !self.program.dual(effort) {
            // Rounding led astray: begin anew, from nothing shipped.
            let rhs = expected_millionths.iter().map(|count| *count as f64 / MICRO);
            let rhs: Vec<f64> = rhs.chain(stock.iter().map(|units| *units as f64)).collect();
            *self = Self::new(self.model.clone())?;
            self.program.set_rhs(rhs);
        }
        let mut best: Option<Bids> = None;
        for _ in 0..ROUNDS {
            self.program.primal(effort);
            let duals = self.program.duals();
            let prices: Vec<i64> = duals[kinds..].iter().map(|dual| (-dual * MICRO).round().max(0.0) as i64).collect();
            let (grown, bids) = self.grow(&duals, prices, stock, expected_millionths);
            // The plan gets cheaper from round to round; the bound may come and go.
            let plan_micro = bids.plan_micro;
            let best = best.get_or_insert_with(|| bids.clone());
            if bids.bound_micro >= best.bound_micro {
                *best = bids;
            }
            best.plan_micro = plan_micro;
            if !grown {
                break;
            }
        }
        if self.program.columns() > kinds + cells + WAYS_PER_KIND * kinds {
            self.program.forget(kinds + cells);
        }
        best.ok_or_else(|| Reject::new(Reason::InvalidPlanInput, "no round was made").field("stock"))
    }

    /// Adds the columns that improve the program at these prices. Returns whether any were added, and the bound that the prices prove.
    fn grow(&mut self, duals: &[f64], prices: Vec<i64>, stock: &[i64], expected: &[i64]) -> (bool, Bids) {
        let kinds = self.model.kinds.len();
        let mut grown = false;
        let mut bound =
            -prices.iter().zip(stock).map(|(price, units)| i128::from(*price) * i128::from(*units)).sum::<i128>();
        bound *= 1_000_000;
        let mut plan = 0.0;
        for (row, kind) in self.model.kinds.iter().enumerate() {
            let choice = choose(&self.model, kind, &prices, |cell| stock[cell] > 0);
            bound += i128::from(choice.priced_micro) * i128::from(expected[row]);
            plan += duals[row] * expected[row] as f64;
            let cost = choice.cost_micro as f64 / MICRO;
            let cells = kind.items.iter().zip(&choice.nodes).filter(|(_, node)| **node != NOBODY);
            let cells = cells.map(|(item, node)| (kinds + self.model.cell(*node, *item), 1.0));
            let entries: Vec<(usize, f64)> = std::iter::once((row, 1.0)).chain(cells).collect();
            let reduced = cost - entries.iter().map(|(row, entry)| duals[*row] * entry).sum::<f64>();
            // Prices are whole micro: what saves less is only their rounding.
            if expected[row] > 0 && reduced < -1e-5 {
                self.program.add(Column { cost, entries });
                grown = true;
            }
        }
        plan += duals[kinds..].iter().zip(stock).map(|(dual, units)| dual * MICRO * *units as f64).sum::<f64>();
        let bids = Bids { prices_micro: prices, bound_micro: bound.div_euclid(1_000_000), plan_micro: plan as i128 };
        (grown, bids)
    }
}

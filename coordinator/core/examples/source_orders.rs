//! Solves sourcing problems: one on each line of standard input, one answer on each line of standard output. Whole numbers only.
//!
//! `cargo run --release -p stockmesh-coordinator-core --example source_orders < problems.txt`
//!
//! The numbers of a problem, in this order (costs are millionths of a minor unit):
//!
//! 1. number of needs, number of nodes, most nodes that may ship (0: all);
//! 2. for each need: units, grams of one unit;
//! 3. for each node: fixed cost, costs of a started kilogram, of a gram and of a unit, number of carriers' services;
//!    then for each service: surcharge, price of a further started kilogram, number of weight steps, and for each step
//!    its grams and price;
//! 4. available units, by need, then node;
//! 5. 0, or 1 and the bid prices in the order of the available units.
//!
//! The numbers of an answer: its cost, a lower bound, the cost of the greedy answer, microseconds; then need, node and
//! units of each part. `none`: the allowed number of nodes can't ship everything.
//!
//! `tests/checkers/sourcing_highs.py` uses it.

use std::io::{BufRead, Write};
use std::time::Instant;

use stockmesh_coordinator_core::decide::sourcing::{Cost, Need, Problem, Rate, Shipper, Tariff, solve, solve_within};

/// The numbers of a line, one after the other.
struct Numbers<'a>(std::str::SplitAsciiWhitespace<'a>);

type Wrong = Box<dyn std::error::Error>;

impl Numbers<'_> {
    fn next(&mut self) -> Result<i64, Wrong> {
        Ok(self.0.next().ok_or("a line ends too early")?.parse()?)
    }

    fn count(&mut self) -> Result<usize, Wrong> {
        Ok(usize::try_from(self.next()?)?)
    }

    fn cost(&mut self) -> Result<Cost, Wrong> {
        Ok(Cost::from(self.next()?))
    }

    fn rate(&mut self) -> Result<Rate, Wrong> {
        let (on_top, further_kg, steps) = (self.cost()?, self.cost()?, self.count()?);
        let steps = (0..steps).map(|_| Ok((self.next()?, self.cost()?))).collect::<Result<_, Wrong>>()?;
        Ok(Rate { steps, further_kg, on_top })
    }
}

/// A problem, and how many nodes may ship.
fn problem(line: &str) -> Result<(Problem, usize), Wrong> {
    let mut numbers = Numbers(line.split_ascii_whitespace());
    let (needs, nodes, most) = (numbers.count()?, numbers.count()?, numbers.count()?);
    let mut problem = Problem::default();
    for _ in 0..needs {
        problem.needs.push(Need { take: numbers.next()?, weight_grams: numbers.next()? });
    }
    let heaviest = problem.needs.iter().map(|need| i128::from(need.take) * i128::from(need.weight_grams)).sum();
    for _ in 0..nodes {
        let [fixed, kilogram, gram, unit] = [numbers.cost()?, numbers.cost()?, numbers.cost()?, numbers.cost()?];
        let rates = (0..numbers.count()?).map(|_| numbers.rate()).collect::<Result<Vec<_>, Wrong>>()?;
        problem.nodes.push(if rates.is_empty() {
            Shipper::new(fixed, kilogram, gram, unit)
        } else {
            Shipper::with_tariff(fixed, Tariff::new(rates, heaviest), unit)
        });
    }
    for _ in 0..needs * nodes {
        problem.available.push(numbers.next()?);
    }
    if numbers.next()? == 1 {
        problem.bids = (0..needs * nodes).map(|_| numbers.cost()).collect::<Result<_, Wrong>>()?;
    }
    Ok((problem, if most == 0 { usize::MAX } else { most }))
}

fn main() -> Result<(), Wrong> {
    let mut out = std::io::stdout().lock();
    for (number, line) in std::io::stdin().lock().lines().enumerate() {
        let (problem, most) = problem(&line?).map_err(|error| format!("line {}: {error}", number + 1))?;
        let start = Instant::now();
        let answer = if most == usize::MAX { Some(solve(&problem)) } else { solve_within(&problem, most) };
        let took = start.elapsed().as_micros();
        let Some(answer) = answer else {
            writeln!(out, "none")?;
            continue;
        };
        write!(out, "{} {} {} {took}", answer.cost, answer.lower_bound, problem.greedy())?;
        for take in &answer.takes {
            write!(out, " {} {} {}", take.need, take.node, take.units)?;
        }
        writeln!(out)?;
    }
    Ok(())
}

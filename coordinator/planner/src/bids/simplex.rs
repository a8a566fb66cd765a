//! A linear program that grows by columns. It minimises cost, subject to equality rows and non-negative variables.
//!
//! Revised simplex with an explicit basis inverse: rows are few (kinds of order and cells of stock), and columns are added as they are found. The
//! primal method finds the optimum over the current columns. After the right-hand side has changed, the dual method makes the last basis feasible
//! again. The inverse is recomputed periodically, so that rounding errors do not accumulate.
//!
//! Must not know: the meaning of rows and columns.

/// Tolerance: smaller reduced costs, infeasibilities and pivots count as zero.
const ZERO: f64 = 1e-9;
/// Pivots between recomputations of the inverse.
const FRESH: usize = 150;

/// A column: its cost, and its entries by row.
#[derive(Clone, Debug)]
pub(super) struct Column {
    pub cost: f64,
    pub entries: Vec<(usize, f64)>,
}

/// The program with its present basis.
#[derive(Clone, Debug)]
pub(super) struct Program {
    columns: Vec<Column>,
    /// The column that is basic in each row.
    basis: Vec<usize>,
    basic: Vec<bool>,
    /// Row by row.
    inverse: Vec<f64>,
    rhs: Vec<f64>,
    x: Vec<f64>,
    exchanges: usize,
}

impl Program {
    /// Creates a program whose initial basis is `first`: one unit column for each row.
    pub fn new(first: Vec<Column>, rhs: Vec<f64>) -> Self {
        let rows = rhs.len();
        debug_assert!(
            first.iter().enumerate().all(|(row, of)| of.entries == [(row, 1.0)]),
            "the first basis is the unit matrix"
        );
        let mut inverse = vec![0.0; rows * rows];
        for row in 0..rows {
            inverse[row * rows + row] = 1.0;
        }
        let basis = (0..rows).collect();
        Self { basic: vec![true; first.len()], columns: first, basis, inverse, x: rhs.clone(), rhs, exchanges: 0 }
    }

    fn rows(&self) -> usize {
        self.rhs.len()
    }

    pub fn columns(&self) -> usize {
        self.columns.len()
    }

    pub fn add(&mut self, column: Column) {
        self.columns.push(column);
        self.basic.push(false);
    }

    /// Drops the non-basic columns from index `keep` on.
    pub fn forget(&mut self, keep: usize) {
        let mut place = vec![usize::MAX; self.columns.len()];
        let mut columns = Vec::with_capacity(keep + self.rows());
        for (index, column) in self.columns.drain(..).enumerate() {
            if index < keep || self.basic[index] {
                place[index] = columns.len();
                columns.push(column);
            }
        }
        self.columns = columns;
        for column in &mut self.basis {
            *column = place[*column];
        }
        self.basic = vec![false; self.columns.len()];
        for column in &self.basis {
            self.basic[*column] = true;
        }
    }

    pub fn set_rhs(&mut self, rhs: Vec<f64>) {
        self.rhs = rhs;
        self.values();
    }

    fn values(&mut self) {
        let rows = self.rows();
        self.x = (0..rows)
            .map(|row| self.inverse[row * rows..(row + 1) * rows].iter().zip(&self.rhs).map(|(a, b)| a * b).sum())
            .collect();
    }

    /// The price of each row.
    pub fn duals(&self) -> Vec<f64> {
        let rows = self.rows();
        let mut duals = vec![0.0; rows];
        for (row, column) in self.basis.iter().enumerate() {
            let cost = self.columns[*column].cost;
            if cost != 0.0 {
                for (dual, entry) in duals.iter_mut().zip(&self.inverse[row * rows..(row + 1) * rows]) {
                    *dual += cost * entry;
                }
            }
        }
        duals
    }

    fn reduced(&self, column: usize, duals: &[f64]) -> f64 {
        let column = &self.columns[column];
        column.cost - column.entries.iter().map(|(row, entry)| duals[*row] * entry).sum::<f64>()
    }

    /// A column in terms of the basis.
    fn direction(&self, column: usize) -> Vec<f64> {
        let rows = self.rows();
        let entries = &self.columns[column].entries;
        (0..rows).map(|row| entries.iter().map(|(at, entry)| self.inverse[row * rows + at] * entry).sum()).collect()
    }

    fn exchange(&mut self, row: usize, column: usize, direction: &[f64]) {
        let rows = self.rows();
        let pivot = direction[row];
        let step = self.x[row] / pivot;
        let line: Vec<f64> = self.inverse[row * rows..(row + 1) * rows].iter().map(|entry| entry / pivot).collect();
        for (other, factor) in direction.iter().enumerate() {
            if other != row && factor.abs() > 1e-14 {
                self.x[other] -= factor * step;
                for (entry, by) in self.inverse[other * rows..(other + 1) * rows].iter_mut().zip(&line) {
                    *entry -= factor * by;
                }
            }
        }
        self.inverse[row * rows..(row + 1) * rows].copy_from_slice(&line);
        self.x[row] = step;
        self.basic[self.basis[row]] = false;
        self.basic[column] = true;
        self.basis[row] = column;
        self.exchanges += 1;
        if self.exchanges >= FRESH {
            self.refresh();
        }
    }

    /// Recomputes the inverse by Gauss-Jordan elimination, with the largest pivots.
    fn refresh(&mut self) {
        self.exchanges = 0;
        let rows = self.rows();
        let mut matrix = vec![0.0; rows * rows];
        for (place, column) in self.basis.iter().enumerate() {
            for (row, entry) in &self.columns[*column].entries {
                matrix[row * rows + place] = *entry;
            }
        }
        let mut inverse = vec![0.0; rows * rows];
        for row in 0..rows {
            inverse[row * rows + row] = 1.0;
        }
        for at in 0..rows {
            let size = |row: &usize| matrix[row * rows + at].abs();
            let best = (at..rows).max_by(|a, b| size(a).total_cmp(&size(b))).unwrap_or(at);
            if matrix[best * rows + at].abs() < 1e-12 {
                // Singular by rounding: what is there goes on, and the integer bound tells what it is worth.
                return;
            }
            if best != at {
                for place in 0..rows {
                    matrix.swap(best * rows + place, at * rows + place);
                    inverse.swap(best * rows + place, at * rows + place);
                }
            }
            let pivot = matrix[at * rows + at];
            for place in 0..rows {
                matrix[at * rows + place] /= pivot;
                inverse[at * rows + place] /= pivot;
            }
            let line = matrix[at * rows..(at + 1) * rows].to_vec();
            let other_line = inverse[at * rows..(at + 1) * rows].to_vec();
            for row in (0..rows).filter(|row| *row != at) {
                let factor = matrix[row * rows + at];
                if factor != 0.0 {
                    for place in at..rows {
                        matrix[row * rows + place] -= factor * line[place];
                    }
                    for (entry, by) in inverse[row * rows..(row + 1) * rows].iter_mut().zip(&other_line) {
                        *entry -= factor * by;
                    }
                }
            }
        }
        self.inverse = inverse;
        self.values();
    }

    /// Runs the primal simplex over the current columns, from a feasible basis. Returns whether it reached the optimum within `most` pivots.
    pub fn primal(&mut self, most: usize) -> bool {
        for round in 0..most {
            let duals = self.duals();
            // The steepest column; late, the first, which can't go round in circles.
            let mut entering: Option<(usize, f64)> = None;
            for column in (0..self.columns.len()).filter(|column| !self.basic[*column]) {
                let reduced = self.reduced(column, &duals);
                if reduced < -ZERO && entering.is_none_or(|(_, best)| reduced < best) {
                    entering = Some((column, reduced));
                    if round > most / 2 {
                        break;
                    }
                }
            }
            let Some((column, _)) = entering else { return true };
            let direction = self.direction(column);
            let mut leaving: Option<(usize, f64)> = None;
            for (row, factor) in direction.iter().enumerate().filter(|(_, factor)| **factor > ZERO) {
                let ratio = self.x[row].max(0.0) / factor;
                let better = match leaving {
                    None => true,
                    Some((other, best)) => ratio < best - 1e-12 || (ratio <= best && *factor > direction[other]),
                };
                if better {
                    leaving = Some((row, ratio));
                }
            }
            let Some((row, _)) = leaving else { return false };
            self.exchange(row, column, &direction);
        }
        false
    }

    /// Runs the dual simplex from a basis with non-negative reduced costs. Returns whether it reached a feasible basis within `most` pivots.
    pub fn dual(&mut self, most: usize) -> bool {
        let rows = self.rows();
        for _ in 0..most {
            let worst = (0..rows).min_by(|a, b| self.x[*a].total_cmp(&self.x[*b]));
            let Some(row) = worst.filter(|row| self.x[*row] < -1e-7) else { return true };
            let duals = self.duals();
            let line = &self.inverse[row * rows..(row + 1) * rows];
            let mut entering: Option<(usize, f64, f64)> = None;
            for column in (0..self.columns.len()).filter(|column| !self.basic[*column]) {
                let factor: f64 = self.columns[column].entries.iter().map(|(at, entry)| line[*at] * entry).sum();
                if factor < -1e-7 {
                    let ratio = self.reduced(column, &duals).max(0.0) / -factor;
                    let better = entering
                        .is_none_or(|(_, best, size)| ratio < best - 1e-12 || (ratio <= best && -factor > size));
                    if better {
                        entering = Some((column, ratio, -factor));
                    }
                }
            }
            let Some((column, ..)) = entering else { return false };
            let direction = self.direction(column);
            self.exchange(row, column, &direction);
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A farm: two crops, land and work. min -3a - 5b, a <= 4, 2b <= 12, 3a + 2b <= 18: -36 at (2, 6).
    fn farm() -> Program {
        let slack = |row| Column { cost: 0.0, entries: vec![(row, 1.0)] };
        let mut program = Program::new((0..3).map(slack).collect(), vec![4.0, 12.0, 18.0]);
        program.add(Column { cost: -3.0, entries: vec![(0, 1.0), (2, 3.0)] });
        program.add(Column { cost: -5.0, entries: vec![(1, 2.0), (2, 2.0)] });
        program
    }

    fn value(program: &Program, rhs: &[f64]) -> f64 {
        program.duals().iter().zip(rhs).map(|(dual, rhs)| dual * rhs).sum()
    }

    #[test]
    fn it_finds_the_optimum_and_takes_it_up_again_when_resources_change() {
        let mut program = farm();
        assert!(program.primal(100));
        assert!((value(&program, &[4.0, 12.0, 18.0]) + 36.0).abs() < 1e-9);
        assert_eq!(program.duals().iter().map(|dual| (dual * 2.0).round() as i64).collect::<Vec<_>>(), [0, -3, -2]);
        // Less work: a = 0, b = 5 is what is left; -25.
        program.set_rhs(vec![4.0, 12.0, 10.0]);
        assert!(program.dual(100));
        assert!(program.primal(100));
        assert!((value(&program, &[4.0, 12.0, 10.0]) + 25.0).abs() < 1e-9);
        // A third crop that needs no land: -4 c with one of work each is worth more than anything.
        program.add(Column { cost: -4.0, entries: vec![(2, 1.0)] });
        assert!(program.primal(100));
        assert!((value(&program, &[4.0, 12.0, 10.0]) + 40.0).abs() < 1e-9);
        program.forget(3);
        program.refresh();
        assert!((value(&program, &[4.0, 12.0, 10.0]) + 40.0).abs() < 1e-9);
    }
}

//! Figures of each node for any date range, from the daily sums.

use std::collections::BTreeMap;

use super::{Figure, Question};
use crate::store::{DISPOSITIONS, Reader, SiteKey, StoreError};

/// Net revenue and gross profit.
pub(super) type Sales = BTreeMap<SiteKey, (i64, i64)>;

pub(super) fn net_sales(sales: &Sales) -> Vec<Figure> {
    let mut totals: BTreeMap<(usize, &str), i64> = BTreeMap::new();
    for ((step, _, currency), (net, _)) in sales {
        *totals.entry((*step, currency)).or_default() += net;
    }
    let figure = |step, currency: &str, figure| Figure { step, currency: currency.to_owned(), ..figure };
    let total = totals.iter().map(|((step, currency), net)| figure(*step, currency, Figure::new("total", "", *net, 1)));
    let by_node = sales.iter().map(|((step, node, currency), (net, _))| {
        // Allowances of the office belong to no node: without them, nodes would not add up to the total.
        let by = if node.is_empty() { "no node" } else { "node" };
        figure(*step, currency, Figure::new(by, node.clone(), *net, 1))
    });
    total.chain(by_node).collect()
}

pub(super) fn gross_margin(sales: &Sales) -> Vec<Figure> {
    let mut totals: BTreeMap<(usize, String), (i64, i64)> = BTreeMap::new();
    for ((step, _, currency), (net, gross)) in sales {
        let total = totals.entry((*step, currency.clone())).or_default();
        *total = (total.0 + net, total.1 + gross);
    }
    let by_node = sales.iter().filter(|((_, node, _), _)| !node.is_empty());
    let by_node = by_node.map(|((step, node, currency), (net, gross))| Figure {
        step: *step,
        currency: currency.clone(),
        ..Figure::new("node", node, *gross, *net)
    });
    let total = totals.into_iter().map(|((step, currency), (net, gross))| Figure {
        step,
        currency,
        ..Figure::new("total", "", gross, net)
    });
    by_node.chain(total).filter(|figure| figure.denominator != 0).collect()
}

/// A figure of the nodes' facts: for each step, the total and then each node.
pub(super) fn by_node(reader: &Reader, question: &Question, figure: &str) -> Result<Vec<Figure>, StoreError> {
    let mut sums: BTreeMap<(usize, Option<String>), (i64, i64)> = BTreeMap::new();
    for ((step, node), (above, below)) in reader.site_figure(figure, &question.entity, &question.steps())? {
        for node in [None, Some(node)] {
            let sum = sums.entry((step, node)).or_default();
            *sum = (sum.0 + above, sum.1 + below);
        }
    }
    let figures = sums.into_iter().map(|((step, node), (above, below))| {
        let by = if node.is_some() { "node" } else { "total" };
        Figure { step, ..Figure::new(by, node.unwrap_or_default(), above, below) }
    });
    Ok(figures.collect())
}

pub(super) fn dispositions(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let (mut units, mut totals) = (BTreeMap::<(usize, &str), i64>::new(), BTreeMap::<usize, i64>::new());
    for (_, name) in DISPOSITIONS {
        for ((step, _), (inspected, _)) in reader.site_figure(name, &question.entity, &question.steps())? {
            *units.entry((step, name)).or_default() += inspected;
            *totals.entry(step).or_default() += inspected;
        }
    }
    let figure = |((step, name), units)| Figure { step, ..Figure::new("disposition", name, units, totals[&step]) };
    Ok(units.into_iter().map(figure).collect())
}

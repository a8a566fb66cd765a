//! Sales and margin of each node for any date range, from postings.

use std::collections::BTreeMap;

use super::{Figure, Question};
use crate::store::{Reader, StoreError};

pub(super) fn net_sales(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let sales = reader.site_sales(&question.entity, &question.steps())?;
    let mut totals: BTreeMap<(usize, &str), i64> = BTreeMap::new();
    for ((step, _, currency), (net, _)) in &sales {
        *totals.entry((*step, currency)).or_default() += net;
    }
    let figure = |step, currency: &str, figure| Figure { step, currency: currency.to_owned(), ..figure };
    let total = totals.iter().map(|((step, currency), net)| figure(*step, currency, Figure::new("total", "", *net, 1)));
    let by_node = sales.iter().map(|((step, node, currency), (net, _))| {
        // Allowances of the office belong to no node: without them, nodes would not add up to the total.
        let by = if node.is_empty() { "no node" } else { "node" };
        figure(*step, currency, Figure::new(by, node.clone(), *net, 1))
    });
    Ok(total.chain(by_node).collect())
}

pub(super) fn gross_margin(reader: &Reader, question: &Question) -> Result<Vec<Figure>, StoreError> {
    let sales = reader.site_sales(&question.entity, &question.steps())?;
    let mut totals: BTreeMap<(usize, String), (i64, i64)> = BTreeMap::new();
    for ((step, _, currency), (net, gross)) in &sales {
        let total = totals.entry((*step, currency.clone())).or_default();
        *total = (total.0 + net, total.1 + gross);
    }
    let by_node = sales.into_iter().filter(|((_, node, _), _)| !node.is_empty());
    let by_node = by_node.map(|((step, node, currency), (net, gross))| Figure {
        step,
        currency,
        ..Figure::new("node", node, gross, net)
    });
    let total = totals.into_iter().map(|((step, currency), (net, gross))| Figure {
        step,
        currency,
        ..Figure::new("total", "", gross, net)
    });
    Ok(by_node.chain(total).filter(|figure| figure.denominator != 0).collect())
}

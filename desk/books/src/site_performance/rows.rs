//! Figures of one site, a row for each metric: its trend, its last value, and how it compares.

use std::collections::{BTreeMap, BTreeSet};

use kit::web::locale::Locale;
use stockmesh_proto::finance::v1::{GetMetricsResponse, MetricDefinition, MetricValue};

use super::texts as say;

const NET_SALES: &str = "net-sales";
const GROSS_MARGIN: &str = "gross-margin";
/// The metrics that finance reports by site. Its stockout rate is left out: it knows neither promised units nor items that never arrived, so
/// it would contradict the page Stock.
pub const METRICS: [&str; 5] =
    [NET_SALES, GROSS_MARGIN, "items-not-found", "return-processing-time", "fulfilment-cost-per-order"];

/// A row of the page.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    pub definition: MetricDefinition,
    /// ISO 4217 code, for a money metric.
    pub currency: String,
    /// Values by step, as finance writes them; empty: not known.
    pub here: Vec<String>,
    pub all: Vec<String>,
    /// Why there is no value; empty: there is a value.
    pub missing: String,
}

/// How the last value compares: the difference, whether it is good, and whether the baseline is all sites or the earlier weeks.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Compared {
    pub difference: f64,
    pub better: Option<bool>,
    pub with_sites: bool,
}

fn number(text: &str) -> Option<f64> {
    text.parse().ok()
}

impl Row {
    /// Values for a drawing.
    pub fn numbers(values: &[String]) -> Vec<Option<f64>> {
        values.iter().map(|value| number(value)).collect()
    }

    /// The value of the last step.
    pub fn last(values: &[String]) -> Option<&str> {
        values.last().map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Whether only readers of the books get the value of all sites.
    pub fn needs_books(&self) -> bool {
        [NET_SALES, GROSS_MARGIN].contains(&self.definition.id.as_str())
    }

    /// The values of all sites, unless they are a sum, which no single site can be measured against.
    pub fn comparable(&self) -> &[String] {
        if self.definition.id == NET_SALES { &[] } else { &self.all }
    }

    /// A value with its unit.
    pub fn shown(&self, locale: &Locale, value: &str) -> String {
        if self.definition.unit == "money" {
            return locale.amount(value, &self.currency);
        }
        say::unit(&locale.decimal(value), &self.definition.unit)
    }

    /// Formats the size of a difference with its unit, at the figure's precision.
    pub fn shown_difference(&self, locale: &Locale, difference: f64) -> String {
        let digits =
            Self::last(&self.here).and_then(|value| value.split_once('.')).map_or(0, |(_, digits)| digits.len());
        let value = format!("{:.digits$}", difference.abs());
        if self.definition.unit == "money" {
            return locale.amount(&value, &self.currency);
        }
        say::difference(&locale.decimal(&value), &self.definition.unit)
    }

    /// Compares the last value with that of all sites, or else with the mean of the weeks before.
    pub fn compared(&self) -> Option<Compared> {
        let here = number(Self::last(&self.here)?)?;
        let all = Self::last(self.comparable()).and_then(number);
        let before: Vec<f64> = self.here.iter().rev().skip(1).filter_map(|value| number(value)).collect();
        let weeks = f64::from(u32::try_from(before.len()).ok()?);
        let other = match all {
            Some(all) => all,
            None if before.is_empty() => return None,
            None => before.iter().sum::<f64>() / weeks,
        };
        let difference = here - other;
        // Less than a hundredth is none that people see.
        let better = match self.definition.better.as_str() {
            _ if difference.abs() < 0.005 => return None,
            "higher" => Some(difference > 0.0),
            "lower" => Some(difference < 0.0),
            _ => None,
        };
        Some(Compared { difference, better, with_sites: all.is_some() })
    }
}

/// Rows for one site, in the order of the response's definitions. A money metric has one row per currency.
pub fn rows(answer: &GetMetricsResponse, node: &str) -> Vec<Row> {
    let steps: BTreeSet<&str> =
        answer.values.iter().map(|value| value.from_date.as_str()).filter(|date| !date.is_empty()).collect();
    let series = |values: &[&MetricValue]| -> Vec<String> {
        let at = |step: &&str| values.iter().find(|value| value.from_date == *step).map(|value| value.value.clone());
        steps.iter().map(|step| at(step).unwrap_or_default()).collect()
    };
    let mut rows = Vec::new();
    for definition in &answer.definitions {
        let mut currencies: BTreeMap<&str, (Vec<&MetricValue>, Vec<&MetricValue>)> = BTreeMap::new();
        let values = answer.values.iter().filter(|value| value.id == definition.id);
        let mut missing = String::new();
        for value in values {
            let currency = if definition.unit == "money" { value.currency_code.as_str() } else { "" };
            match value.by.as_str() {
                "node" if value.key == node => currencies.entry(currency).or_default().0.push(value),
                "total" if value.missing.is_empty() => currencies.entry(currency).or_default().1.push(value),
                "total" => missing.clone_from(&value.missing),
                _ => {}
            }
        }
        if currencies.is_empty() {
            rows.push(Row { definition: definition.clone(), missing, ..Row::default() });
        }
        rows.extend(currencies.into_iter().map(|(currency, (here, all))| Row {
            definition: definition.clone(),
            currency: currency.to_owned(),
            here: series(&here),
            all: series(&all),
            missing: String::new(),
        }));
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(by: &str, from_date: &str, value: &str) -> MetricValue {
        MetricValue {
            id: "x".into(),
            by: by.into(),
            key: if by == "node" { "store-1" } else { "" }.into(),
            value: value.into(),
            from_date: from_date.into(),
            ..MetricValue::default()
        }
    }

    #[test]
    fn a_site_is_compared_with_all_or_with_itself() {
        let definition =
            MetricDefinition { id: "x".into(), unit: "hours".into(), better: "lower".into(), ..Default::default() };
        let (first, last) = ("2026-12-01", "2026-12-08");
        let answer = |values| GetMetricsResponse { definitions: vec![definition.clone()], values };
        let both = vec![value("node", last, "31.0"), value("total", first, "20.0"), value("total", last, "18.0")];
        let found = rows(&answer(both), "store-1");
        assert_eq!((found[0].here.as_slice(), found[0].all.len()), (&[String::new(), "31.0".to_owned()][..], 2));
        assert_eq!(found[0].compared(), Some(Compared { difference: 13.0, better: Some(false), with_sites: true }));
        let alone = vec![value("node", first, "10.0"), value("node", last, "8.0")];
        let alone = rows(&answer(alone), "store-1");
        assert_eq!(alone[0].compared(), Some(Compared { difference: -2.0, better: Some(true), with_sites: false }));
        let missing = MetricValue { missing: "nothing".into(), ..value("total", "", "") };
        let none = rows(&answer(vec![missing]), "store-1");
        assert_eq!((none[0].missing.as_str(), none[0].compared()), ("nothing", None));
    }

    #[test]
    fn net_sales_of_all_sites_are_shown_but_are_no_yardstick() {
        let definition = MetricDefinition { id: NET_SALES.into(), better: "higher".into(), ..Default::default() };
        let (first, last) = ("2026-12-01", "2026-12-08");
        let other_site = MetricValue { key: "dc-1".into(), ..value("node", last, "70.00") };
        let values =
            [value("node", first, "10.00"), value("node", last, "30.00"), other_site, value("total", last, "100.00")];
        let values = values.map(|value| MetricValue { id: NET_SALES.into(), ..value }).to_vec();
        let found = rows(&GetMetricsResponse { definitions: vec![definition], values }, "store-1");
        assert_eq!((Row::last(&found[0].here), Row::last(&found[0].all)), (Some("30.00"), Some("100.00")));
        assert_eq!(found[0].compared(), Some(Compared { difference: 20.0, better: Some(true), with_sites: false }));
    }
}

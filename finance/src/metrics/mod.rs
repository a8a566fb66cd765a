//! Metrics, each with a single definition. `definitions.toml` gives each metric's name, owner, formula, posting logic and refresh. This module
//! computes the figures for each definition's id.
//!
//! A figure is kept as numerator and denominator until it is shown. If the books lack the facts for a figure, the figure has no value, and states the
//! reason.
//!
//! Must not know: gRPC, how figures are printed.

mod books;
mod operations;
mod sites;

use std::sync::LazyLock;

use rust_decimal::Decimal;
use serde::Deserialize;
use stockmesh_finance_core::period::Period;
use stockmesh_types::{BusinessDate, Currency, Reason, Reject};

use crate::store::{NOT_FOUND, RETURN_TIME, Reader, Steps, StoreError};

/// Metrics reported by node, and whether the total is shown beside a node's figure. A site's managers must not see other sites' money.
pub const BY_NODE: [(&str, bool); 6] = [
    ("net-sales", false),
    ("gross-margin", false),
    ("items-not-found", true),
    ("return-processing-time", true),
    ("stockout-rate", true),
    ("fulfilment-cost-per-order", true),
];

/// Unit of a figure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Unit {
    /// Of a hundred.
    #[serde(rename = "percent")]
    Percent,
    /// A rate.
    #[serde(rename = "times a year")]
    TimesAYear,
    /// Numerators are milliseconds.
    #[serde(rename = "hours")]
    Hours,
    /// Numerators are milliseconds.
    #[serde(rename = "days")]
    Days,
    /// Numerators are minor units of the figure's currency.
    #[serde(rename = "money")]
    Money,
    /// Things.
    #[serde(rename = "count")]
    Count,
}

impl Unit {
    /// The unit's name in definitions.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Percent => "percent",
            Self::TimesAYear => "times a year",
            Self::Hours => "hours",
            Self::Days => "days",
            Self::Money => "money",
            Self::Count => "count",
        }
    }
}

/// Definition of a metric.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Definition {
    /// `gross-margin`.
    pub id: String,
    /// For people.
    pub name: String,
    /// Role responsible for the metric.
    pub owner: String,
    /// How it is computed.
    pub formula: String,
    /// Accounts or facts that the metric is based on.
    pub posting_logic: String,
    /// When the figure is computed, and the range that it covers.
    pub refresh: String,
    /// Unit.
    pub unit: Unit,
    /// `higher`, `lower` or `neither`.
    pub better: String,
}

#[derive(Deserialize)]
struct File {
    metric: Vec<Definition>,
}

/// Every metric, in the order of the file.
///
/// # Panics
/// Never: the file is part of the program, and a test reads it.
pub static DEFINITIONS: LazyLock<Vec<Definition>> = LazyLock::new(|| {
    let file: File = toml::from_str(include_str!("definitions.toml")).expect("the definitions can be read");
    file.metric
});

/// A figure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Figure {
    /// Kind of the key: `entity`, `node`, `channel`, `supplier` or `disposition`. `total` and `no node` have no key.
    pub by: &'static str,
    /// Key.
    pub key: String,
    /// Currency code, for money figures.
    pub currency: String,
    /// Numerator.
    pub numerator: i64,
    /// Denominator; 0: the figure can't be computed.
    pub denominator: i64,
    /// Why the figure can't be computed.
    pub missing: String,
    /// Step within the reported range, from 0.
    pub step: usize,
}

impl Figure {
    fn new(by: &'static str, key: impl Into<String>, numerator: i64, denominator: i64) -> Self {
        Self { by, key: key.into(), numerator, denominator, ..Self::default() }
    }

    fn missing(why: impl Into<String>) -> Self {
        Self { by: "total", missing: why.into(), ..Self::default() }
    }

    /// The figure in its unit; `None` if it can't be computed.
    #[must_use]
    pub fn value(&self, unit: Unit) -> Option<Decimal> {
        if self.denominator == 0 || !self.missing.is_empty() {
            return None;
        }
        let digits = Currency::new(&self.currency).map_or(2, |currency| currency.exponent());
        let (factor, divisor, digits) = match unit {
            Unit::Percent => (100, 1, 1),
            Unit::TimesAYear => (1, 1, 2),
            Unit::Hours => (1, 3_600_000, 1),
            Unit::Days => (1, 86_400_000, 1),
            Unit::Money => (1, 10_i64.pow(digits), digits),
            Unit::Count => (1, 1, 0),
        };
        let above = Decimal::from(self.numerator) * Decimal::from(factor);
        let below = Decimal::from(self.denominator) * Decimal::from(divisor);
        let mut value = (above / below).round_dp(digits);
        value.rescale(digits);
        Some(value)
    }
}

/// Query for figures.
#[derive(Clone, Debug)]
pub struct Question {
    /// First day.
    pub from: BusinessDate,
    /// Last day.
    pub to: BusinessDate,
    /// Legal entity; empty: all.
    pub entity: String,
    /// Node to report on; empty: all.
    pub node: String,
    /// Days per step; 0: the whole range is one step.
    pub step_days: i64,
}

impl Question {
    /// A query for whole months.
    #[must_use]
    pub fn of_months(from: Period, to: Period, entity: &str) -> Self {
        let (from, to) = (from.first_day(), to.last_day());
        Self { from, to, entity: entity.to_owned(), node: String::new(), step_days: 0 }
    }

    /// The range, divided into steps.
    #[must_use]
    pub fn steps(&self) -> Steps {
        let whole = self.to.days() - self.from.days() + 1;
        Steps { from: self.from, to: self.to, days: if self.step_days > 0 { self.step_days } else { whole.max(1) } }
    }

    /// First and last month, if the range is whole months without steps.
    fn whole_months(&self) -> Option<(Period, Period)> {
        let (from, to) = (Period::of(self.from), Period::of(self.to));
        let is_whole = from.first_day() == self.from && to.last_day() == self.to && self.step_days == 0;
        is_whole.then_some((from, to))
    }
}

/// The result when a monthly metric is requested for a range that is not whole months.
fn by_month_only() -> Vec<Figure> {
    vec![Figure::missing("it is kept for whole months")]
}

fn months((from, to): (Period, Period)) -> impl Iterator<Item = Period> {
    std::iter::successors(Some(from), |month| Some(month.next())).take_while(move |month| *month <= to)
}

/// The definition of a metric.
///
/// # Errors
/// [`Reason::UnknownMetric`].
pub fn definition(id: &str) -> Result<&'static Definition, Reject> {
    DEFINITIONS.iter().find(|definition| definition.id == id).ok_or_else(|| {
        let shown: String = id.chars().take(40).collect();
        let message = format!("there is no metric {shown:?}: `stockmesh-finance metrics list` has them all");
        Reject::new(Reason::UnknownMetric, message).field("ids")
    })
}

/// Figures of metrics, in their order.
///
/// # Errors
/// See [`StoreError`].
pub fn figures(
    reader: &Reader,
    wanted: &[&'static Definition],
    question: &Question,
) -> Result<Vec<(&'static Definition, Vec<Figure>)>, StoreError> {
    let operations = if wanted.iter().any(|definition| operations::IDS.contains(&definition.id.as_str())) {
        Some(operations::read(reader, question)?)
    } else {
        None
    };
    let months = question.whole_months().filter(|_| question.node.is_empty());
    let needs_sales = |one: &&Definition| one.id == "net-sales" || (one.id == "gross-margin" && months.is_none());
    let sales = if wanted.iter().any(needs_sales) {
        reader.site_sales(&question.entity, &question.steps())?
    } else {
        sites::Sales::new()
    };
    let mut all = Vec::with_capacity(wanted.len());
    for definition in wanted {
        let id = definition.id.as_str();
        let has_steps = operations::IDS.contains(&id)
            || id == "return-dispositions"
            || BY_NODE.iter().any(|(by_node, _)| *by_node == id);
        let mut figures = match (id, &operations) {
            _ if question.step_days > 0 && !has_steps => {
                vec![Figure::missing("it is told for the whole time, without steps")]
            }
            ("gross-margin", _) => match months {
                Some(months) => books::gross_margin(reader, question, months)?,
                None => sites::gross_margin(&sales),
            },
            ("net-sales", _) => sites::net_sales(&sales),
            ("items-not-found", _) => sites::by_node(reader, question, NOT_FOUND)?,
            ("return-processing-time", _) => sites::by_node(reader, question, RETURN_TIME)?,
            ("return-dispositions", _) => sites::dispositions(reader, question)?,
            ("channel-profitability", _) => books::channel_profitability(reader, question)?,
            ("inventory-turns", _) => books::inventory_turns(reader, question)?,
            ("stockout-rate", _) => books::stockout_rate(reader, question)?,
            ("fulfilment-cost-per-order", _) => books::fulfilment_cost(reader, question)?,
            ("supplier-invoice-accuracy", _) => books::supplier_accuracy(reader, question)?,
            ("close-duration", _) => books::close_duration(reader, question)?,
            ("manual-journals", _) => books::manual_journals(reader, question)?,
            (id, Some(operations)) if operations::IDS.contains(&id) => operations.figures(id, question),
            // For figures that the books can't give, the definition explains why.
            _ => vec![Figure::missing(format!("{} {}", definition.posting_logic, definition.refresh))],
        };
        if !question.node.is_empty() {
            let with_total = BY_NODE.iter().any(|(id, with_total)| *id == definition.id && *with_total);
            figures.retain(|figure| match figure.by {
                "node" => figure.key == question.node,
                "total" => with_total || !figure.missing.is_empty(),
                _ => false,
            });
        }
        if figures.is_empty() {
            figures.push(Figure::missing("nothing of it happened in this time"));
        }
        all.push((*definition, figures));
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn definitions_are_complete_and_stand_once() {
        let ids: BTreeSet<_> = DEFINITIONS.iter().map(|one| one.id.as_str()).collect();
        assert_eq!(ids.len(), DEFINITIONS.len());
        for one in DEFINITIONS.iter() {
            let texts = [&one.id, &one.name, &one.owner, &one.formula, &one.posting_logic, &one.refresh];
            assert!(texts.iter().all(|text| !text.trim().is_empty()), "{}", one.id);
            assert!(["higher", "lower", "neither"].contains(&one.better.as_str()), "{}", one.id);
        }
        for id in operations::IDS {
            assert!(ids.contains(id), "{id}");
        }
    }

    #[test]
    fn figures_have_the_digits_of_their_unit() {
        let figure = |numerator, denominator| Figure::new("total", "", numerator, denominator);
        for (figure, unit, value) in [
            (figure(1, 3), Unit::Percent, Some("33.3")),
            (figure(-1, 8), Unit::Percent, Some("-12.5")),
            (figure(90 * 60_000, 1), Unit::Hours, Some("1.5")),
            (figure(3 * 86_400_000, 2), Unit::Days, Some("1.5")),
            (Figure { currency: "GBP".into(), ..figure(1_000, 3) }, Unit::Money, Some("3.33")),
            (Figure { currency: "JPY".into(), ..figure(1_000, 3) }, Unit::Money, Some("333")),
            (figure(7, 1), Unit::Count, Some("7")),
            (figure(7, 0), Unit::Percent, None),
            (Figure::missing("why"), Unit::Percent, None),
        ] {
            assert_eq!(figure.value(unit).map(|value| value.to_string()).as_deref(), value, "{figure:?}");
        }
    }
}

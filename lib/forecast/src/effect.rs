//! A coefficient that groups of series share, such as a holiday's lift. A group departs from the rest as far as its data supports
//! (empirical Bayes).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::math::ratio;
use crate::series::{Pool, Series};

/// Evidence for a coefficient, whose estimate is `score / information`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Evidence {
    score: f64,
    information: f64,
    score_variance: f64,
}

impl Evidence {
    /// Adds an observation of `units = expected × (1 + coefficient × x)`.
    pub fn add(&mut self, x: f64, units: f64, expected: f64) {
        let score = x * (units - expected);
        self.score += score;
        self.information += x * x * expected;
        self.score_variance += score * score;
    }

    /// The evidence for a coefficient that is greater by `offset`.
    pub fn shifted(self, offset: f64) -> Self {
        Self { score: self.score + offset * self.information, ..self }
    }

    fn merge(&mut self, other: Self, weight: f64) {
        self.score += weight * other.score;
        self.information += weight * other.information;
        self.score_variance += weight * weight * other.score_variance;
    }

    fn estimate(&self) -> f64 {
        ratio(self.score, self.information)
    }

    fn variance(&self) -> f64 {
        ratio(self.score_variance, self.information * self.information)
    }
}

/// A series' coefficient is the sum over its groups.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Effect(Vec<(Pool, BTreeMap<String, f64>)>);

impl Effect {
    /// Each of `pools` explains what those before it have left.
    pub fn fit(pools: &[Pool], sample: &[&Series], evidence: impl Iterator<Item = Evidence>) -> Self {
        let known: Vec<_> = sample.iter().zip(evidence).filter(|(_, evidence)| evidence.information > 1e-9).collect();
        let mut effect = Self::default();
        for pool in pools {
            let mut groups: BTreeMap<&str, Evidence> = BTreeMap::new();
            for (series, evidence) in &known {
                // Large series count for more, but don't drown the others.
                let weight = 1.0 / (1.0 + evidence.information).sqrt();
                groups.entry(pool.key(series)).or_default().merge(evidence.shifted(-effect.of(series)), weight);
            }
            effect.0.push((*pool, shrunk(&groups)));
        }
        effect
    }

    pub fn of(&self, series: &Series) -> f64 {
        self.0.iter().filter_map(|(pool, groups)| groups.get(pool.key(series))).sum()
    }
}

fn shrunk(groups: &BTreeMap<&str, Evidence>) -> BTreeMap<String, f64> {
    let excess = groups.values().map(|group| group.information * (group.estimate().powi(2) - 2.0 * group.variance()));
    let between = ratio(excess.sum(), groups.values().map(|group| group.information).sum());
    let shrink = |(key, group): (&&str, &Evidence)| {
        // A group beyond four standard errors differs, even if the others are alike.
        let signal = between.max(group.estimate().powi(2) - 16.0 * group.variance());
        (signal > 0.0).then(|| ((*key).to_owned(), group.estimate() * signal / (signal + group.variance())))
    };
    groups.iter().filter_map(shrink).collect()
}

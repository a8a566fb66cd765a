//! The level of an item that is new at a site: that of its other sites, or else of its category, scaled by the site's size.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::math::ratio;
use crate::series::{Pool, Series};

const POOLS: [Pool; 4] = [Pool::Item, Pool::Category, Pool::All, Pool::Site];

/// Averages square roots, so that one best seller does not set the level of its category.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Typical {
    roots: f64,
    count: f64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Likes([BTreeMap<String, Typical>; POOLS.len()]);

impl Likes {
    pub fn add(&mut self, series: &Series, level: f64) {
        for (groups, pool) in self.0.iter_mut().zip(POOLS) {
            let typical = groups.entry(pool.key(series).to_owned()).or_default();
            typical.roots += level.sqrt();
            typical.count += 1.0;
        }
    }

    /// Units in an ordinary week; `None` if nothing has sold yet.
    pub fn level(&self, series: &Series) -> Option<f64> {
        if let Some(per_day) = series.like {
            return Some(7.0 * per_day.max(0.0));
        }
        let [item, category, all, site] = std::array::from_fn(|at| {
            self.0[at].get(POOLS[at].key(series)).map(|typical| (typical.roots / typical.count).powi(2))
        });
        let all = all?;
        Some(item.or(category).unwrap_or(all) * ratio(site.unwrap_or(all), all))
    }
}

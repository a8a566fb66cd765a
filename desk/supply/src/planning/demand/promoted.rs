//! The days on which promotions raised an item's demand, or will raise it.

use std::collections::{BTreeMap, BTreeSet};

use desk_catalog::promotions::{self, PromotionRun};
use kit::store::{Connection, StoreError};
use kit::web::locale::Locale;
use stockmesh_desk_core::demand::HISTORY_DAYS;
use stockmesh_desk_core::promotions::demand::{EVENT_DAYS, Lifts};
use stockmesh_forecast::HORIZON_DAYS;
use stockmesh_types::BusinessDate;

use super::by_channel;

/// The runs within the history and the horizon of forecasts.
#[derive(Default)]
pub struct PromotionCalendar {
    today: i64,
    /// Each with the first day of its promotion.
    runs: Vec<(PromotionRun, i64)>,
    /// Places in `runs`, by the items and categories that they name. The empty name has those for all goods.
    by_name: BTreeMap<String, Vec<usize>>,
}

impl PromotionCalendar {
    pub fn load(connection: &Connection, locale: &Locale, today: i64) -> Result<Self, StoreError> {
        let (mut calendar, mut first_days) = (Self { today, ..Self::default() }, BTreeMap::new());
        for stored in
            promotions::runs(connection, locale.first_moment(BusinessDate::from_days(today - HISTORY_DAYS)), i64::MAX)?
        {
            let run = PromotionRun::of(&stored, locale)?;
            let first_day = *first_days.entry(stored.rule.promotion_id).or_insert(run.days.start);
            if run.moves_demand() {
                let goods = stored.rule.targets.unwrap_or_default();
                let names = [goods.items, goods.categories].concat();
                for name in if names.is_empty() { vec![String::new()] } else { names } {
                    calendar.by_name.entry(name).or_default().push(calendar.runs.len());
                }
                calendar.runs.push((run, first_day));
            }
        }
        Ok(calendar)
    }

    /// By site. A promotion of some channels lifts a site's demand by their share of it.
    pub fn lifts<'a>(
        &self,
        connection: &Connection,
        item: &str,
        sites: impl Iterator<Item = &'a String>,
    ) -> Result<BTreeMap<String, Lifts>, StoreError> {
        let mut lifts = BTreeMap::<String, Lifts>::new();
        if self.runs.is_empty() {
            return Ok(lifts);
        }
        let categories = promotions::categories_of(connection, item)?;
        let names = categories.iter().map(String::as_str).chain([item, ""]);
        let places: BTreeSet<&usize> = names.filter_map(|name| self.by_name.get(name)).flatten().collect();
        let runs = Vec::from_iter(
            places.into_iter().map(|at| &self.runs[*at]).filter(|(run, _)| run.rule.targets(item, &categories)),
        );
        let needs_channels = runs.iter().any(|(run, _)| !run.rule.terms().channels.is_empty());
        for site in sites {
            let sold = if needs_channels { by_channel(connection, self.today, item, site)? } else { Vec::new() };
            for (run, first_day) in &runs {
                let (terms, total) = (run.rule.terms(), sold.iter().map(|part| part.quantity).sum::<i64>());
                // Imported sales may have no channel.
                let is_reached = |channel: &String| {
                    channel.is_empty() || terms.channels.is_empty() || terms.channels.contains(channel)
                };
                let reached: i64 = sold.iter().filter(|part| is_reached(&part.channel)).map(|part| part.quantity).sum();
                if (total > 0 && reached == 0) || !(terms.sites.is_empty() || terms.sites.contains(site)) {
                    continue;
                }
                let percent =
                    (run.uplift_percent * reached as u64).checked_div(total as u64).unwrap_or(run.uplift_percent);
                let event_end = first_day.saturating_add(EVENT_DAYS);
                let end = if percent > 0 { self.today + i64::from(HORIZON_DAYS) } else { event_end.min(self.today) };
                let at_site = lifts.entry(site.clone()).or_default();
                for day in
                    (run.days.start.max(self.today - HISTORY_DAYS)..run.days.end.min(end)).filter(|day| run.has(*day))
                {
                    at_site.add(day, percent, day < event_end);
                }
            }
        }
        Ok(lifts)
    }
}

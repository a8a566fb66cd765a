//! The forecast of many items without promotions and overrides, which a promotion's uplift is measured against.

use std::sync::Arc;
use std::time::Duration;

use desk_catalog::promotions::service::{targets, uplift};
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::Connection;
use stockmesh_desk_core::demand::units_of;
use stockmesh_forecast::HORIZON_DAYS;
use stockmesh_types::Reject;

use super::changes::obstacle;
use super::runner;
use crate::planning::demand;

/// Items in one read, so that pages get their turn at the readers.
const BATCH: usize = 100;
const INTERVAL: Duration = Duration::from_secs(2);

pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("promotion baselines", INTERVAL, Arc::clone(desk), |desk| Box::pin(freeze_next(desk)))
}

async fn freeze_next(desk: &Desk) -> Result<Pace, Cause> {
    let read = |connection: &Connection| match uplift::next_unfrozen(connection)? {
        Some(rule) if obstacle(connection)?.is_none() => Ok(Some((targets::targets(connection, &rule)?, rule))),
        _ => Ok(None),
    };
    let Some((targets, rule)) = desk.readers.read(read).await? else { return Ok(Pace::Idle) };
    let items: Vec<String> = targets.into_iter().map(|target| target.item).collect();
    let (first_day, units) = baseline(desk, &items, &rule.terms().sites).await?;
    desk.writer.run(move |connection| Ok(uplift::freeze(connection, &rule, &items, first_day, &units)?)).await?;
    Ok(Pace::Now)
}

/// Today, and the expected units of each day from today on. Without `sites`, all count.
async fn baseline(desk: &Desk, items: &[String], sites: &[String]) -> Result<(i64, Vec<f64>), Reject> {
    let (context, mut days) = (runner::context(desk).await?, vec![0.0; HORIZON_DAYS as usize]);
    for batch in items.chunks(BATCH) {
        let (context, batch, sites) = (Arc::clone(&context), batch.to_vec(), sites.to_vec());
        let add = move |connection: &Connection| {
            for item in batch {
                let demand = demand::load(connection, &context.window, &item)?;
                let (model, sold) =
                    (context.model(&demand), demand.series.values().filter(|series| units_of(&series.periods) > 0));
                for series in sold.filter(|series| sites.is_empty() || sites.contains(&series.site)) {
                    let forecast = model.forecast(&demand.ordinary(series), context.today());
                    (0..).zip(&mut days).for_each(|(day, sum)| *sum += forecast.day(day));
                }
            }
            Ok(days)
        };
        days = desk.readers.read(add).await?;
    }
    Ok((context.window.today, days))
}

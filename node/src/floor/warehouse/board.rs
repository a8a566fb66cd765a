//! The lead's board: the work due by each cut-off and whether it will be done, who works on what, and what is stuck.

use std::collections::BTreeMap;

use axum::response::Response;
use maud::{Html, html};
use stockmesh_types::{DAY_MS, Reject};

use super::{LEADS, batch_rows, trolley_address};
use crate::floor::frame::visit::{Link, Visit};
use crate::floor::held;
use crate::floor::lists::links;
use crate::floor::pace::{self, IDLE_MS, Rate, Units};
use crate::floor::texts::filled;
use crate::floor::waiting::{Stage, Waiting, look};
use crate::warehouse::refills;
use crate::writer::View;

const MOST_CUT_OFFS: usize = 8;

/// The orders of one cut-off.
#[derive(Default)]
struct Due {
    to_pick: usize,
    to_pack: usize,
    units: Units,
    /// When it and all earlier work will be done; `None`: nobody does a part of it.
    done_ms: Option<i64>,
}

/// By cut-off. Orders without one come last.
fn due(waiting: &Waiting, hourly: Units) -> BTreeMap<i64, Due> {
    let mut all: BTreeMap<i64, Due> = BTreeMap::new();
    for order in waiting.orders.iter().filter(|order| matches!(order.stage, Stage::Pick | Stage::Pack)) {
        let due = all.entry(order.cut_off_ms.unwrap_or(i64::MAX)).or_default();
        *if order.stage == Stage::Pick { &mut due.to_pick } else { &mut due.to_pack } += 1;
        due.units += Units { pick: order.to_pick, pack: if order.fetched { 0 } else { order.units } };
    }
    let mut so_far = Units::default();
    for due in all.values_mut() {
        so_far += due.units;
        due.done_ms = pace::done_ms(so_far, hourly, waiting.now_ms);
    }
    all
}

fn cut_offs(visit: &Visit, waiting: &Waiting, all: &BTreeMap<i64, Due>) -> Html {
    let (t, w) = (visit.t, &visit.t.warehouse);
    let time = |ms| visit.floor.clock(&visit.person.node).time(ms, waiting.now_ms, t);
    html! {
        ul.lines.board {
            @for (cut_off_ms, due) in all.iter().take(MOST_CUT_OFFS) {
                li {
                    b { @if *cut_off_ms == i64::MAX { (w.no_cut_off) } @else { (time(*cut_off_ms)) } }
                    " " span { (filled(w.pick_and_pack, &[("pick", &due.to_pick), ("pack", &due.to_pack)])) }
                    " " small {
                        (t.n(w.units_left, due.units.pack.max(due.units.pick))) " · "
                        @match due.done_ms {
                            _ if *cut_off_ms <= waiting.now_ms => span.care { (w.missed) },
                            Some(done_ms) if done_ms > *cut_off_ms => span.care { (filled(w.late_until, &[("time", &time(done_ms))])) },
                            Some(done_ms) => (filled(w.done_by, &[("time", &time(done_ms))])),
                            None => (w.no_pace),
                        }
                    }
                }
            }
        }
    }
}

fn people(visit: &Visit, waiting: &Waiting, rates: &BTreeMap<String, Rate>) -> Html {
    let (t, w) = (visit.t, &visit.t.warehouse);
    let mut work: BTreeMap<String, String> =
        rates.keys().map(|name| (name.clone(), w.between_jobs.to_owned())).collect();
    for load in waiting.loads.iter().filter(|load| !load.batch.picker.is_empty()) {
        let values: [(&str, &dyn std::fmt::Display); 3] =
            [("name", &load.batch.trolley), ("n", &load.picked), ("of", &(load.picked + load.to_pick))];
        work.insert(load.batch.picker.clone(), filled(w.picks_trolley, &values));
    }
    for (job, person) in visit.floor.team.owners(&visit.person.node, waiting.now_ms) {
        let text = match job.split_once("?order=") {
            Some((path, order)) => format!("{} · {}", if path == "/pack" { t.pack } else { t.pick }, t.order(order)),
            None if job.starts_with("/receive") => t.receive.to_owned(),
            None if job.starts_with("/count") => t.count.to_owned(),
            None => continue,
        };
        work.insert(person, text);
    }
    html! {
        ul.lines.board {
            @for (name, text) in &work {
                @let hourly = rates.get(name).map(|rate| rate.hourly).unwrap_or_default();
                li { b { (name) } " " span { (text) } " " small { (filled(w.hourly, &[("pick", &hourly.pick), ("pack", &hourly.pack)])) } }
            }
        }
        @if work.is_empty() { p { (w.nobody_works) } }
    }
}

fn stuck(
    visit: &Visit,
    waiting: &Waiting,
    rates: &BTreeMap<String, Rate>,
    counts: [(&str, &str, usize); 2],
) -> Vec<Link> {
    let (t, w, mut rows) = (visit.t, &visit.t.warehouse, Vec::new());
    for load in &waiting.loads {
        let batch = &load.batch;
        let last_ms =
            rates.get(&batch.picker).map_or(0, |rate| rate.last_ms).max(batch.taken_ms).max(visit.floor.pace.since_ms);
        let why = match (load.is_picking(), batch.picker.as_str()) {
            (true, "") => w.needs_picker.to_owned(),
            (true, name) if waiting.now_ms - last_ms >= IDLE_MS => {
                filled(w.idle_for, &[("name", &name), ("time", &t.until(waiting.now_ms, last_ms))])
            }
            (false, _) if !load.put_backs.is_empty() => w.has_cancelled.to_owned(),
            (false, _) if load.to_pick > 0 => w.lack_units.to_owned(),
            _ => continue,
        };
        let name = filled(w.trolley, &[("name", &batch.trolley)]);
        rows.push((trolley_address(&batch.trolley), name, why, batch.slots.len().to_string()));
    }
    let held = |order: &crate::floor::waiting::OpenOrder| {
        (
            format!("/pack?order={}", order.order_id),
            t.order(order.order_id.as_str()),
            w.on_hold.to_owned(),
            String::new(),
        )
    };
    rows.extend(waiting.at(Stage::Held).take(20).map(held));
    let unsent = visit
        .floor
        .handhelds(&visit.person.node)
        .iter()
        .filter(|seen| seen.unsent > 0 && waiting.now_ms - seen.time_ms > IDLE_MS)
        .count();
    let counts =
        [("/refused", t.put_right, waiting.refused.len()), ("/day", t.unsent, unsent)].into_iter().chain(counts);
    rows.extend(
        counts
            .filter(|(.., count)| *count > 0)
            .map(|(href, name, count)| (href.to_owned(), name.to_owned(), String::new(), count.to_string())),
    );
    rows
}

pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, w, node) = (visit.t, &visit.t.warehouse, &visit.person.node);
    let (waiting, refills) =
        visit.look(LEADS, |view: &View<'_>| Ok((look(view, ""), refills::due(view).len()))).await?;
    let rates = visit.floor.pace.rates(node, waiting.now_ms);
    let hourly = pace::of_site(&rates, waiting.now_ms);
    let all = due(&waiting, hourly);
    let today: Vec<_> = all.range(..visit.floor.clock(node).midnight_ms(waiting.now_ms) + DAY_MS).collect();
    let is_late = |(cut_off_ms, due): &(&i64, &Due)| due.done_ms.unwrap_or(waiting.now_ms) >= **cut_off_ms;
    let verdict = match today.last() {
        None => w.nothing_due,
        _ if today.iter().any(is_late) => w.will_be_late,
        Some((_, Due { done_ms: None, .. })) => w.no_forecast,
        Some(_) => w.on_time,
    };
    let counts =
        [("/refill", w.refill, refills), ("/held", t.held.held, held::count(&visit.floor, &visit.person).await)];
    let stuck = stuck(&visit, &waiting, &rates, counts);
    let batches = batch_rows(t, &waiting, visit.person.name());
    let main = html! {
        section.plate data-refresh="" { h1 { (verdict) } p { (filled(w.hourly, &[("pick", &hourly.pick), ("pack", &hourly.pack)])) } }
        @if !all.is_empty() { section { h2 { (w.by_cut_off) } (cut_offs(&visit, &waiting, &all)) } }
        @if !stuck.is_empty() { section { h2 { (w.stuck) } (links(&stuck)) } }
        @if !batches.is_empty() { section { h2 { (w.open_batches) } (links(&batches)) } }
        section { h2 { (w.people) } (people(&visit, &waiting, &rates)) }
    };
    Ok(visit.page(
        w.board,
        &main,
        &html! { a.button href="/" { (t.home) } a.button href="/equipment" { (w.equipment) } },
    ))
}

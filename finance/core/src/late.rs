//! Costs that become known late. They follow the units that left at a provisional cost, wherever those units went.
//!
//! Goods may move back and forth between the same nodes any number of times, so a cost can reach a cost layer by many paths. Therefore all records
//! that the change may reach are first sorted by dependency. Then each record is processed once, in that order. The records are layers, issues (units
//! that left stock), returns and passages (transfers, conversions, voided sales). Propagation stops at a record if its value is unchanged, and so is
//! its status as provisional or final.
//!
//! Must not know: facts, prices.

use std::collections::BTreeMap;

use stockmesh_types::Currency;

use crate::averages::{follow_valuation, join_pool};
use crate::found::layer_settled;
use crate::journal::Stamp;
use crate::late_steps::{Late, LateInspection};
use crate::outcome::Fault;
use crate::passages::passage_changed;
use crate::records::{CellKey, Inspection, Issue, IssueId, Layer, Taker};
use crate::returned::{enter_inspected, return_changed};
use crate::rules::{COST_LATE, Line};
use crate::settings::practice::WORTHLESS_UNITS_WAKE;
use crate::tables::{Costs, Ledger, Read, Stock, Suspense, Trails};
use crate::wakes;

/// A record at which a late cost is processed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    Layer(CellKey, u64),
    Issue(IssueId),
    /// A return, or a passage.
    Follower(String),
    /// Inspected units, identified by their return and their first unit.
    Inspected(String, i64),
    /// Units that left before the layer arrived, identified by their position in the layer. Their own cost is final.
    Covered(CellKey, u64, i64),
}

impl Late {
    fn place(&self) -> Place {
        match self {
            Self::Taker { key, layer, taker, .. } => taker_place(key, *layer, taker),
            Self::Layer { key, number, .. } => Place::Layer(key.clone(), *number),
            Self::Follower(id) => Place::Follower(id.clone()),
            Self::Inspected(one) => Place::Inspected(one.returned.clone(), one.part.from),
        }
    }
}

fn taker_place(key: &CellKey, layer: u64, taker: &Taker) -> Place {
    match taker.posted_minor {
        None => Place::Issue(taker.issue.clone()),
        Some(_) => Place::Covered(key.clone(), layer, taker.at),
    }
}

/// Processing order of places.
type Order = BTreeMap<Place, usize>;

/// A place that a change reaches, and the places that depend on it.
struct Step {
    place: Place,
    next: Vec<Place>,
}

/// Propagates late costs. Each place is processed after all places that precede it.
pub(crate) fn pass_on<B: Costs>(books: &mut B, mut first: Vec<Late>, stamp: &Stamp) -> Read<(), B> {
    let order = loop {
        let places: Vec<Place> = first.iter().map(Late::place).collect();
        match order_of(books, places)? {
            Ok(order) => break order,
            Err(own) => end_circle(books, own, &mut first)?,
        }
    };
    // News from several places reaches another in the order in which they were worked on.
    let mut due: BTreeMap<(usize, usize), Late> = BTreeMap::new();
    let (mut work, mut heard) = (first, 0);
    loop {
        for late in work.drain(..) {
            let at = order.get(&late.place()).copied();
            let at = at.ok_or_else(|| Fault::Corrupt(format!("a late cost reached {:?} unseen", late.place())))?;
            heard += 1;
            // A return or passage looks up the cost of its units: once is enough.
            let again = if matches!(late, Late::Follower(_)) { 0 } else { heard };
            due.insert((at, again), late);
        }
        let Some((_, late)) = due.pop_first() else { return Ok(()) };
        match late {
            Late::Layer { key, number, value_minor, settled } => {
                layer_changed(books, &key, number, value_minor, settled, &mut work)?;
                if settled {
                    layer_settled(books, (&key, number), value_minor, stamp, &mut work)?;
                }
            }
            Late::Taker { key, currency, layer, taker, share_minor, settled } => {
                taker_changed(books, (&key, currency, layer), &taker, (share_minor, settled), stamp, &mut work)?;
            }
            // Kinds of ids keep apart by how they begin.
            Late::Follower(id) if id.starts_with("passage:") => passage_changed(books, &id, stamp, &mut work)?,
            Late::Follower(id) => return_changed(books, &id, stamp, &mut work)?,
            Late::Inspected(one) => {
                let LateInspection { entity, key, currency, part, amounts, about, .. } = *one;
                enter_inspected(books, &entity, &key, currency, &part, amounts, &about, stamp)?;
            }
        }
    }
}

/// Sorts topologically all places that a change may reach from `first`. Ties keep the order in which the places are named. The inner error is a
/// cycle, with the issue through which it returns to a layer.
fn order_of<B: Stock>(books: &mut B, first: Vec<Place>) -> Read<Result<Order, (Place, IssueId)>, B> {
    // Places that are left for the last time are last in order: each is numbered when nothing behind it is left.
    let mut left: BTreeMap<Place, Option<usize>> = BTreeMap::new();
    let mut count = 0;
    let mut way: Vec<Step> = Vec::new();
    for start in first.into_iter().rev() {
        let mut next = Some(start);
        loop {
            if let Some(place) = next.take() {
                match left.get(&place) {
                    Some(Some(_)) => {}
                    Some(None) => return Ok(Err(own_cost(&way, &place))),
                    None => {
                        left.insert(place.clone(), None);
                        let next = follows(books, &place)?;
                        way.push(Step { place, next });
                    }
                }
            }
            let Some(step) = way.last_mut() else { break };
            next = step.next.pop();
            if next.is_none() {
                count += 1;
                left.insert(step.place.clone(), Some(count));
                way.pop();
            }
        }
    }
    Ok(Ok(left.into_iter().filter_map(|(place, left)| Some((place, count - left?))).collect()))
}

/// Places that a change of `place` affects directly, in order.
fn follows<B: Stock>(books: &mut B, place: &Place) -> Read<Vec<Place>, B> {
    Ok(match place {
        Place::Layer(key, number) => books.read_cell(key, |cell| {
            let layer = cell.layers.get(*number).filter(|layer| !layer.settled);
            let takers = layer.iter().flat_map(|layer| &layer.takers);
            takers.map(|taker| taker_place(key, *number, taker)).chain(cell.estimated_from(key, *number)).collect()
        })?,
        Place::Issue(id) => books.issue(id)?.open_returns.into_iter().map(Place::Follower).collect(),
        Place::Follower(id) if id.starts_with("passage:") => {
            let Some(passage) = books.passage(id)?.filter(|passage| !passage.settled) else { return Ok(Vec::new()) };
            let layers = passage.parts.iter().filter_map(|part| Some(Place::Layer(passage.cell(part), part.layer?)));
            layers.collect()
        }
        Place::Follower(id) => {
            let Some(record) = books.return_of(id)?.filter(|record| !record.settled) else { return Ok(Vec::new()) };
            let returned = record.cell();
            let of = |part: &Inspection| {
                let layer = part.layer_of(&returned).map(|(key, number)| Place::Layer(key, number));
                [Some(Place::Inspected(id.clone(), part.from)), layer].into_iter().flatten()
            };
            record.inspections.iter().flat_map(of).collect()
        }
        Place::Inspected(..) | Place::Covered(..) => Vec::new(),
    })
}

/// Breaks a cycle in which the cost of units would depend on itself. A cycle arises when a node books a return or receipt of units before sending
/// them. Their issue keeps its cost, and a later difference goes to its expense account, as if the units had left before they arrived.
fn end_circle<B: Stock>(books: &mut B, (layer, id): (Place, IssueId), first: &mut Vec<Late>) -> Read<(), B> {
    let Place::Layer(key, number) = &layer else {
        return Err(Fault::Corrupt(format!("issue {id} is its own cost, and took from no layer")));
    };
    let mut issue = books.issue(&id)?;
    books.edit_cell(key, |cell| cell.end_taking(*number, &id, &mut issue))?;
    issue_changed(books, &id, issue, first);
    Ok(())
}

/// Updates a layer of returned goods whose value became known, or more accurate. Each taker gets its share.
fn layer_changed<B: Trails>(
    books: &mut B,
    key: &CellKey,
    number: u64,
    value_minor: i64,
    settled: bool,
    work: &mut Vec<Late>,
) -> Read<(), B> {
    let stands = |layer: &Layer| (layer.value_minor, layer.settled);
    match books.read_cell(key, |cell| cell.layers.get(number).map(stands))? {
        None => {
            return Err(Fault::Corrupt(format!("layer {number} of {} at {} is gone", key.stock_key, key.node)));
        }
        Some(known) if known == (value_minor, settled) => return Ok(()),
        Some(_) => {}
    }
    follow_valuation(books, key)?;
    let (currency, shares) =
        books.edit_cell(key, |cell| (cell.currency, cell.value_layer(number, value_minor, settled)))?;
    work.extend(shares.into_iter().map(|(taker, share_minor)| Late::Taker {
        key: key.clone(),
        currency,
        layer: number,
        taker,
        share_minor,
        settled,
    }));
    if settled {
        join_pool(books, key, number)?;
    }
    Ok(())
}

/// Gives a taker its share of the layer's value.
fn taker_changed<B: Ledger + Stock + Suspense>(
    books: &mut B,
    (key, currency, number): (&CellKey, Option<Currency>, u64),
    taker: &Taker,
    (share_minor, settled): (i64, bool),
    stamp: &Stamp,
    work: &mut Vec<Late>,
) -> Read<(), B> {
    let mut issue = books.issue(&taker.issue)?;
    let follows = taker.posted_minor.is_none();
    let before = taker.posted_minor.unwrap_or_else(|| issue.value(taker.from, taker.to));
    let cost_minor = share_minor - before;
    let changed = cost_minor != 0 || settled != issue.settled(taker.from, taker.to);
    if issue.currency.is_none() && currency.is_some() {
        issue.currency = currency;
        books.wake(wakes::cost(&taker.issue));
    } else if issue.currency.is_none() && settled && books.settings().practice >= WORTHLESS_UNITS_WAKE {
        // No receipt will give these units a cost any more.
        books.wake(wakes::cost(&taker.issue));
    }
    if let Some(currency) = issue.currency {
        let expense = if follows { issue.expense.role() } else { issue.difference_role() };
        let line = Line { cost_minor, expense, ..issue.line(key) };
        let entity = issue.entity.clone();
        let about = format!("{} at {}, layer {number}", key.stock_key, key.node);
        books.enter(&COST_LATE, &entity, currency, stamp, &about, &[line])?;
    }
    if follows && changed {
        issue.revalue(taker.from, taker.to, share_minor, settled);
        issue_changed(books, &taker.issue, issue, work);
    } else {
        books.put_issue(taker.issue.clone(), issue);
    }
    Ok(())
}

/// Writes an issue whose cost changed, and passes the change on to the returns and passages of its units.
pub(crate) fn issue_changed<B: Stock>(books: &mut B, id: &IssueId, mut issue: Issue, work: &mut Vec<Late>) {
    work.extend(issue.open_returns.iter().cloned().map(Late::Follower));
    if issue.parts.iter().all(|part| part.settled) {
        issue.open_returns.clear();
    }
    books.put_issue(id.clone(), issue);
}

/// Like `issue_changed`, for an issue that changed directly. Propagates the change at once.
pub(crate) fn issue_changed_now<B: Costs>(books: &mut B, id: &IssueId, issue: Issue, stamp: &Stamp) -> Read<(), B> {
    let mut followers = Vec::new();
    issue_changed(books, id, issue, &mut followers);
    pass_on(books, followers, stamp)
}

/// For a path that returns to `to`: the last layer in the cycle, and the issue that took from it.
fn own_cost(way: &[Step], to: &Place) -> (Place, IssueId) {
    let places: Vec<&Place> = way.iter().map(|step| &step.place).chain([to]).collect();
    let taken = places.windows(2).rev().find_map(|pair| match pair {
        [layer @ Place::Layer(..), Place::Issue(id)] => Some(((*layer).clone(), id.clone())),
        _ => None,
    });
    // Ways lead from issues to returns or passages, from these to layers, and from there to issues.
    taken.unwrap_or_else(|| (to.clone(), IssueId::new()))
}

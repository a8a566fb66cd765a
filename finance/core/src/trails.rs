//! Costs that arrive after the goods' value was final: price differences, freight, duty, supplier credits.
//!
//! A cost belongs to the units of one cost layer, wherever they are by now. The share for units on hand goes to the layer. The share for units that
//! are gone for good is posted to cost of sales, as one amount. Each *issue* (a removal from stock) records the returns and *passages* (transfers,
//! conversions, voided sales) that received its units. Those returns and passages are recomputed, and pass the difference on to their own layers in
//! the same way. When a later fact, such as a return, refers to an issue, the issue first gets the costs that have arrived in the meantime
//! ([`update_issue`]).
//!
//! At the weighted average (`averages`), a late cost is spread as if it had been known when the goods arrived. Each later issue bears a share equal
//! to the fraction of the stock on hand that it took.
//!
//! Must not know: bills, facts.

use stockmesh_types::Currency;

use crate::accounts::Role;
use crate::averages::follow_valuation;
use crate::journal::Stamp;
use crate::late::pass_on;
use crate::late_steps::{Late, LateInspection};
use crate::passages::passage_changed;
use crate::records::{Cell, CellKey, Expense, Follower, Issue, IssueId, Layer, Origin, PAGE, PoolLate, Segment, Trail};
use crate::returned::{enter_inspected, return_changed};
use crate::rules::{COST_LATE, Line};
use crate::tables::{Costs, Read, Trails};

/// Where a part of a cost goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CostShare {
    pub role: Role,
    pub cell: CellKey,
    /// Lane of goods in transit; empty: none.
    pub lane: String,
    pub amount_minor: i64,
}

/// Late cost of a layer's units.
pub(crate) struct More {
    pub cell: CellKey,
    pub layer: u64,
    /// All units that the layer had.
    pub units: i64,
    /// Late cost, minor units of `currency`.
    pub amount_minor: i64,
    /// Currency of the layer. None: an earlier release made the layer; the stock's currency applies.
    pub currency: Option<Currency>,
}

/// Records a layer's number of units on its trail, where no other record has it.
pub(crate) fn note_quantity<B: Trails>(books: &mut B, cell: &CellKey, layer: u64, quantity: i64) -> Read<(), B> {
    if !books.settings().follows_goods() {
        return Ok(());
    }
    let trail = books.trail(cell, layer)?;
    books.put_trail(cell, layer, Trail { quantity, ..trail });
    Ok(())
}

/// Registers an issue with the origins of its units, so that late costs find it.
pub(crate) fn note_issue<B: Trails>(books: &mut B, id: &IssueId) -> Read<(), B> {
    let mut issue = books.issue(id)?;
    if issue.noted {
        return Ok(());
    }
    issue.noted = true;
    let key = issue.cell();
    let origins: Vec<_> = issue.parts.iter().filter_map(|part| part.origin).collect();
    books.put_issue(id.clone(), issue);
    for origin in origins {
        note_origin(books, &key, origin, id)?;
    }
    Ok(())
}

pub(crate) fn note_origin<B: Trails>(books: &mut B, key: &CellKey, origin: Origin, id: &IssueId) -> Read<(), B> {
    let page = match origin {
        Origin::Layer { number, .. } => {
            let mut trail = books.trail(key, number)?;
            if trail.issues.last() != Some(id) {
                trail.issues.push(id.clone());
                books.put_trail(key, number, trail);
            }
            return Ok(());
        }
        Origin::Pool { .. } => books.read_cell(key, |cell| cell.pool.map_or(0, |pool| pool.notes / PAGE))?,
    };
    let mut notes = books.pool_notes(key, page)?;
    if notes.issues.last() != Some(id) {
        notes.issues.push(id.clone());
        books.put_pool_notes(key, page, notes);
        books.edit_cell(key, Cell::note_issue)?;
    }
    Ok(())
}

/// Registers a return or passage as a follower of issues. The issues get earlier late costs now, and later costs will find them.
fn follow_issues<'a, B: Trails>(books: &mut B, id: &str, issues: impl IntoIterator<Item = &'a IssueId>) -> Read<(), B> {
    if !books.settings().follows_goods() {
        return Ok(());
    }
    let mut number = None;
    for issue_id in issues {
        update_issue(books, issue_id)?;
        let mut issue = books.issue(issue_id)?;
        if issue.followers.iter().any(|follower| follower.id == id) {
            continue;
        }
        let number = match number {
            Some(number) => number,
            None => *number.insert(books.next_follower()?),
        };
        issue.followers.push(Follower { number, id: id.to_owned() });
        books.put_issue(issue_id.clone(), issue);
        note_issue(books, issue_id)?;
    }
    Ok(())
}

/// Registers a return or passage with the issues of its segments. It gets earlier late costs now, and is notified of later costs and of changes to
/// provisional costs.
pub(crate) fn follow_segments<B: Trails>(books: &mut B, id: &String, segments: &[Segment]) -> Read<(), B> {
    follow_issues(books, id, segments.iter().map(|segment| &segment.issue))?;
    for segment in segments {
        let mut issue = books.issue(&segment.issue)?;
        if !issue.settled(segment.from, segment.to) && !issue.open_returns.contains(id) {
            issue.open_returns.push(id.clone());
            books.put_issue(segment.issue.clone(), issue);
        }
    }
    Ok(())
}

/// An issue with all costs that are known now.
pub(crate) fn issue_as_known<B: Trails>(books: &mut B, id: &IssueId) -> Read<Issue, B> {
    update_issue(books, id)?;
    books.issue(id)
}

/// Gives an issue its share of the costs that arrived since its last update. Returns that share.
pub(crate) fn update_issue<B: Trails>(books: &mut B, id: &IssueId) -> Read<i64, B> {
    let mut issue = books.issue(id)?;
    let key = issue.cell();
    let (mut change_minor, mut changed) = (0, false);
    for part in &mut issue.parts {
        let (more_minor, origin) = match part.origin {
            None => continue,
            Some(Origin::Layer { number, at, late_minor }) => {
                let Some(trail) = books.known_trail(&key, number)? else { continue };
                let more_minor = trail.part(at, at + part.quantity, late_minor);
                (more_minor, Origin::Layer { number, at, late_minor: trail.late_minor })
            }
            Some(Origin::Pool { at, units, lates: known }) => {
                let lates = books.read_cell(&key, |cell| cell.pool.map_or(0, |pool| pool.lates))?;
                if lates == known {
                    continue;
                }
                let mut more_minor = 0;
                for page in known / PAGE..lates.div_ceil(PAGE) {
                    let known = known.saturating_sub(page * PAGE);
                    let page = books.pool_lates(&key, page)?;
                    more_minor += page.part(known, &at, (part.quantity, units));
                }
                (more_minor, Origin::Pool { at, units, lates })
            }
        };
        // No unit costs less than nothing.
        let more_minor = more_minor.max(-part.value_minor);
        changed |= part.origin != Some(origin);
        part.origin = Some(origin);
        part.value_minor += more_minor;
        change_minor += more_minor;
    }
    if changed {
        books.put_issue(id.clone(), issue);
    }
    Ok(change_minor)
}

/// Adds a cost to a layer of `units` units whose value is final. Returns where the cost goes.
pub(crate) fn add_cost<B: Trails>(books: &mut B, more: More) -> Read<Vec<CostShare>, B> {
    let More { cell: key, layer: number, units, amount_minor, currency: _ } = more;
    let share =
        |role, lane: &str, amount_minor| CostShare { role, cell: key.clone(), lane: lane.to_owned(), amount_minor };
    follow_valuation(books, &key)?;
    let mut trail = books.trail(&key, number)?;
    trail.quantity = if trail.quantity > 0 { trail.quantity } else { units };
    let (settled, left, pool) = books.read_cell(&key, |cell| {
        let layer = cell.layers.get(number);
        (layer.is_none_or(|layer| layer.settled), layer.map_or(0, Layer::left), cell.averaged().copied())
    })?;
    if trail.quantity == trail.never_came || !settled {
        return Ok(vec![share(Role::CostOfGoodsSold, "", amount_minor)]);
    }
    let (known_minor, units) = (trail.late_minor, trail.end());
    trail.late_minor += trail.over_all(amount_minor);
    let mut noted = trail.issues.clone();
    let wanted_minor = match pool.zip(trail.joined) {
        None => trail.part(units - left.min(units), units, known_minor),
        Some((pool, joined)) => {
            let pooled_minor = trail.part(joined.from.min(units), units, known_minor);
            let since = joined.at;
            let page = pool.lates / PAGE;
            let mut lates = books.pool_lates(&key, page)?;
            lates.lates.push(PoolLate { since, amount_minor: pooled_minor });
            books.put_pool_lates(&key, page, lates);
            for page in joined.notes / PAGE..=pool.notes / PAGE {
                noted.extend(books.pool_notes(&key, page)?.issues);
            }
            since.left_at(&pool.now, pooled_minor)
        }
    };
    let (is_pooled, late_minor) = (pool.is_some() && trail.joined.is_some(), trail.late_minor);
    let given_minor = books.edit_cell(&key, |cell| {
        cell.note_late(number, late_minor, is_pooled);
        cell.add_value(number, wanted_minor)
    })?;
    books.put_trail(&key, number, trail);
    let mut shares = vec![share(Role::Inventory, "", given_minor)];
    for id in noted {
        let issue = books.issue(&id)?;
        if issue.followers.iter().any(|follower| books.is_worked_out(&follower.id)) {
            continue;
        }
        let change_minor = update_issue(books, &id)?;
        if change_minor == 0 {
            continue;
        }
        books.reach(issue.followers);
        match issue.expense {
            Expense::InTransit | Expense::Conversion => {
                shares.push(share(issue.expense.role(), &issue.lane, change_minor));
            }
            Expense::CostOfGoodsSold | Expense::Shrinkage | Expense::WriteOff | Expense::InternalUse => {}
        }
    }
    let there_minor: i64 = shares.iter().map(|share| share.amount_minor).sum();
    shares.push(share(Role::CostOfGoodsSold, "", amount_minor - there_minor));
    shares.retain(|share| share.amount_minor != 0);
    Ok(shares)
}

/// Recomputes every record reached by the costs added since the last call.
pub(crate) fn follow_costs<B: Costs>(books: &mut B, stamp: &Stamp) -> Read<(), B> {
    while let Some(id) = books.next_reached() {
        for more in work_out(books, &id, stamp)? {
            let (key, number) = (more.cell.clone(), more.layer);
            let node = books.node(&key.node)?;
            // The stock may have begun anew in another currency since.
            let currency = more.currency.or(books.read_cell(&key, |cell| cell.currency)?);
            let shares = add_cost(books, more)?;
            let (Some(node), Some(currency)) = (node, currency) else { continue };
            let about = format!("{} at {}, layer {number}", key.stock_key, key.node);
            let left = shares.iter().filter(|share| share.role != Role::Inventory);
            let lines: Vec<_> = left.map(CostShare::line).collect();
            books.enter(&COST_LATE, &node.entity, currency, stamp, &about, &lines)?;
        }
    }

    Ok(())
}

/// Recomputes a return or passage whose value was final. Returns the layers whose cost rose, with the amounts.
fn work_out<B: Costs>(books: &mut B, id: &str, stamp: &Stamp) -> Read<Vec<More>, B> {
    if id.starts_with("passage:") { work_out_passage(books, id, stamp) } else { work_out_return(books, id, stamp) }
}

fn work_out_passage<B: Costs>(books: &mut B, id: &str, stamp: &Stamp) -> Read<Vec<More>, B> {
    let id = id.to_owned();
    let Some(mut before) = books.passage(&id)?.filter(|passage| passage.costed) else { return Ok(Vec::new()) };
    if !before.settled {
        pass_on(books, vec![Late::Follower(id)], stamp)?;
        return Ok(Vec::new());
    }
    before.settled = false;
    books.put_passage(id.clone(), before.clone());
    // Layers get the difference here, not their whole value.
    passage_changed(books, &id, stamp, &mut Vec::new())?;
    let after = books.known_passage(&id)?;
    let parts = before.parts.iter().zip(&after.parts);
    let more = parts.filter_map(|(old, new)| {
        let (cell, layer, units) = (after.cell(new), new.layer?, new.to - new.from);
        let currency = new.kept.as_ref().and_then(|kept| kept.currency).or(after.currency);
        Some(More { cell, layer, units, amount_minor: new.stock_minor() - old.stock_minor(), currency })
    });
    Ok(more.filter(|more| more.amount_minor != 0).collect())
}

fn work_out_return<B: Costs>(books: &mut B, id: &str, stamp: &Stamp) -> Read<Vec<More>, B> {
    let id = id.to_owned();
    let Some(mut before) = books.return_of(&id)?.filter(|record| record.costed) else { return Ok(Vec::new()) };
    if !before.settled {
        pass_on(books, vec![Late::Follower(id)], stamp)?;
        return Ok(Vec::new());
    }
    before.settled = false;
    books.put_return(id.clone(), before.clone());
    let mut work = Vec::new();
    return_changed(books, &id, stamp, &mut work)?;
    for late in work {
        if let Late::Inspected(one) = late {
            let LateInspection { entity, key, currency, part, amounts, about, .. } = *one;
            enter_inspected(books, &entity, &key, currency, &part, amounts, &about, stamp)?;
        }
    }
    let Some(after) = books.return_of(&id)? else { return Ok(Vec::new()) };
    let returned = CellKey { node: after.node.clone(), stock_key: after.stock_key.clone() };
    let parts = before.inspections.iter().zip(&after.inspections);
    let more = parts.filter_map(|(old, new)| {
        let (cell, layer) = new.layer_of(&returned)?;
        let (units, amount_minor) = (new.to - new.from, new.stock_minor() - old.stock_minor());
        let currency = new.kept.as_ref().and_then(|kept| kept.currency).or(after.currency);
        Some(More { cell, layer, units, amount_minor, currency })
    });
    Ok(more.filter(|more| more.amount_minor != 0).collect())
}

impl CostShare {
    /// Line of the entry that takes it out of stock.
    fn line(&self) -> Line<'_> {
        Line {
            node: Some(&self.cell.node),
            item: Some(self.cell.item()),
            expense: self.role,
            lane: &self.lane,
            cost_minor: self.amount_minor,
            ..Line::new()
        }
    }
}

//! Checks the invariants of every committed state, using only the records.

use std::collections::BTreeMap;

use crate::State;
use crate::records::NONE;

/// Panics, naming the broken invariant.
pub fn audit(state: &State) {
    let mut open: BTreeMap<(u32, u32), Vec<u32>> = BTreeMap::new();
    let mut asked: BTreeMap<(u32, u32), i64> = BTreeMap::new();
    for (index, allocation) in (0u32..).zip(state.orders.allocations().iter()) {
        assert_eq!(state.orders.allocation_index(allocation.id), Some(index), "ids are found by bisection");
        // I5, here: nothing beyond the quantity, and requests only for open units.
        assert!(allocation.quantity > 0 && allocation.open() >= 0, "I5: {allocation:?}");
        assert!(allocation.lost <= allocation.cancelled, "I5: {allocation:?}");
        assert!(allocation.ask_customer.max(allocation.ask_broken) <= allocation.open(), "{allocation:?}");
        // Work that no node has heard of is neither shipped nor asked back, and awaits its release.
        let order = state.orders.line(allocation.line).order;
        let untouched = allocation.shipped + allocation.requested + allocation.lost == 0;
        let unheard = untouched
            && (allocation.open() == 0
                || state.awaits_release(order, allocation.node)
                || state.awaits_others(allocation.line)
                || state.holds.let_go().any(|part| part == (order, allocation.node)));
        assert!(allocation.released || unheard, "{allocation:?}");
        let cell = (state.orders.line(allocation.line).key, allocation.node);
        if allocation.open() > 0 {
            open.entry(cell).or_default().push(index);
            *asked.entry(cell).or_default() += allocation.ask_broken;
        }
    }
    for (index, _) in state.orders.links_beside().iter() {
        assert!(state.orders.allocation(index).open() > 0, "closed allocation {index} keeps a link");
    }
    let unheard = open.iter().map(|(cell, list)| {
        let of_cell = list.iter().filter(|index| !state.orders.allocation(**index).released).count();
        (*cell, u32::try_from(of_cell).unwrap())
    });
    let unheard: Vec<_> = unheard.filter(|(_, count)| *count > 0).collect();
    let counted: Vec<_> = state.orders.unheard().iter().copied().collect();
    assert_eq!(counted, unheard, "open allocations that no node has heard of are counted");
    let mut held: BTreeMap<(u32, u32), i64> = BTreeMap::new();
    let mut substituted: BTreeMap<u32, i64> = BTreeMap::new();
    for ((allocation, node), units) in state.recovery.broken.substitutes().iter() {
        let record = state.orders.allocation(*allocation);
        assert!(*units > 0 && record.node != *node);
        *held.entry((state.orders.line(record.line).key, *node)).or_default() += units;
        *substituted.entry(*allocation).or_default() += units;
        let listed = (state.orders.line(record.line).key, *node, *allocation);
        assert!(state.recovery.broken.by_cell().get(&listed).is_some(), "a substitute that its cell does not know");
    }
    assert_eq!(state.recovery.broken.by_cell().len(), state.recovery.broken.substitutes().len());
    reservations(state, &mut held);
    for (index, allocation) in (0u32..).zip(state.orders.allocations().iter()) {
        let breakable = allocation.ask_broken.min(allocation.open() - allocation.ask_customer).max(0);
        let has = substituted.get(&index).copied().unwrap_or(0);
        assert!(has <= breakable, "more is held for a promise than may be cancelled of it: {allocation:?}");
        let key = state.orders.line(allocation.line).key;
        let wanting = state.recovery.broken.wanting().get(&(key, index)).is_some();
        let wanted =
            has + state.holds.reroutes.kept(index) < breakable && state.orders.line(allocation.line).waiting >= 0;
        assert_eq!(wanting, wanted, "{allocation:?}, {has} held elsewhere");
    }
    // After a fence was set or lifted, indices follow in steps.
    let level = !state.recovery.has_fenced() && state.recovery.works().is_empty();
    let mut waiting_units = 0;
    for (key, record) in (0u32..).zip(state.keys.iter()) {
        assert_eq!(state.key_index(&record.key), Some(key));
        let mut free_total = 0;
        for (node, cell) in record.cells.iter() {
            let list = open.remove(&(key, *node)).unwrap_or_default();
            assert!(cell.free() >= 0, "I3: {cell:?}");
            assert_eq!(
                cell.held,
                held.remove(&(key, *node)).unwrap_or_default(),
                "held is the sum of reservations and substitutes"
            );
            assert!(cell.life <= state.nodes[*node].marks.life);
            assert!(!state.nodes[*node].marks.gone || !level || cell.free() == 0, "a lost node's rights went back");
            let sum: i64 = list.iter().map(|index| state.orders.allocation(*index).open()).sum();
            assert_eq!(cell.open, sum, "open is the sum of its allocations");
            assert_eq!(cell.asked, asked.remove(&(key, *node)).unwrap_or_default(), "asked is the sum of its requests");
            assert!(cell.free() == 0 || cell.deficit() == 0, "I8: {cell:?}");
            let unasked: i64 = list.iter().map(|index| state.orders.allocation(*index).unasked()).sum();
            // Of a cell that is reported in parts, the counters come last: owed units are worked off then.
            let in_parts = list.iter().any(|index| state.recovery.restore.is_in_parts(*index));
            let pending = in_parts || state.keys.shortfalls().get(&(key, *node)).is_some();
            assert!(cell.deficit() == 0 || unasked == 0 || pending, "a shortfall that nobody works off: {cell:?}");
            let mut listed = Vec::new();
            let mut next = cell.last_open;
            while next != NONE {
                listed.push(next);
                next = state.orders.allocation(next).earlier_in_cell;
            }
            listed.reverse();
            assert_eq!(listed, list, "the cell lists its open allocations");
            let later: Vec<u32> = list.iter().map(|index| state.orders.later_in_cell(*index)).collect();
            let expected: Vec<u32> = list.iter().copied().chain([NONE]).skip(1).collect();
            assert_eq!(later, expected, "the list is the same in both directions");
            free_total += cell.free();
        }
        assert_eq!(record.free_total, free_total);
        let waiting: Vec<u32> = record.waiting.iter().map(|(line, ())| *line).collect();
        let expected: Vec<u32> = (0u32..)
            .zip(state.orders.lines().iter())
            .filter(|(_, line)| line.key == key && line.waiting > 0)
            .map(|(index, _)| index)
            .collect();
        assert_eq!(waiting, expected, "the queue holds the lines that wait, in commit order");
        let sum: i64 = waiting.iter().map(|line| state.orders.line(*line).waiting).sum();
        assert_eq!(record.waiting_total, sum);
        waiting_units += sum;
        let usable = waiting.iter().any(|line| {
            let line = state.orders.line(*line);
            let may = |node: u32| !line.fetched || state.fetched_at(line.order) == Some(node);
            record.cells.iter().any(|(node, cell)| {
                cell.free() > 0 && may(*node) && !state.recovery.is_fenced(*node) && !state.excludes(line, *node)
            })
        });
        fetched(state, key, &waiting);
        let ready = state.keys.ready().get(&key).is_some();
        assert!(ready == usable || !level, "ready where waiting units can use free rights: {record:?}");
        let substitutable = state.recovery.broken.substitutable().get(&key).is_some();
        assert!(substitutable == state.wants_substitutes(key) || !level, "{record:?}");
    }
    assert!(held.is_empty(), "units held at cells that there are not: {held:?}");
    assert!(open.is_empty(), "open allocations of cells that there are not: {open:?}");
    assert_eq!(state.keys.waiting_units(), waiting_units);
    let mut open_orders = 0;
    for (index, order) in (0u32..).zip(state.orders.iter()) {
        let (mut open_units, mut beyond) = (0, 0);
        for (_, line) in state.orders.lines_of(order) {
            let (mut live, mut shipped, mut next) = (0, 0, line.first_allocation);
            while next != NONE {
                live += state.orders.allocation(next).open();
                shipped += state.orders.allocation(next).shipped;
                next = state.orders.allocation(next).next_of_line;
            }
            assert_eq!(line.shipped, shipped);
            let parts = line.cancelled + line.waiting + live + line.shipped;
            assert_eq!(line.ordered, parts, "I5: every unit is in one place: {line:?}, {live} live");
            open_units += line.waiting + live;
            beyond += (-line.waiting).max(0);
        }
        assert_eq!(order.open_units, open_units);
        if state.feature_level() >= 4 {
            assert_eq!(
                state.orders.open_units(index),
                open_units + beyond,
                "an order ends with the last unit that may ship"
            );
        }
        open_orders += u64::from(state.orders.open_units(index) > 0 && !order.is_transfer());
    }
    claims(state);
    shipments(state);
    assert_eq!(state.orders.open(), open_orders);
}

/// Units that wait for pickup are counted by node.
fn fetched(state: &State, key: u32, waiting: &[u32]) {
    let mut at: BTreeMap<u32, (i64, Vec<u32>)> = BTreeMap::new();
    for line in waiting.iter().filter(|line| state.orders.line(**line).fetched) {
        let of_node = at.entry(state.fetched_at(state.orders.line(*line).order).unwrap()).or_default();
        of_node.0 += state.orders.line(*line).waiting;
        of_node.1.push(*line);
    }
    let noted = state.supply.fetched.nodes(key);
    let noted = noted.map(|(node, waits)| (node, (waits.units, state.supply.fetched.lines(key, node).collect())));
    assert_eq!(noted.collect::<BTreeMap<_, _>>(), at);
    let (all, lines) = (at.values().map(|(units, _)| units).sum(), at.values().map(|(_, lines)| lines.len()).sum());
    assert_eq!(state.supply.fetched.of_key(key), crate::supply::Waits { units: all, lines });
}

/// Planned shipments count their open allocations, and use capacity of their days.
fn shipments(state: &State) {
    let mut open: BTreeMap<(u32, u32), u32> = BTreeMap::new();
    for allocation in state.orders.allocations().iter().filter(|allocation| allocation.open() > 0) {
        *open.entry((state.orders.line(allocation.line).order, allocation.node)).or_default() += 1;
    }
    let mut loads: BTreeMap<(i64, u32), u32> = BTreeMap::new();
    for (at, planned) in state.network.all_planned().iter() {
        let open = open.get(at).copied().or(state.stands_in(at.0, at.1).then_some(0));
        assert_eq!(Some(planned.open), open, "a shipment and its open allocations: {at:?} {planned:?}");
        *loads.entry((planned.ship_day, at.1)).or_default() += 1;
    }
    let today = state.log_time().date().days();
    for (at, planned) in loads.into_iter().filter(|((day, _), _)| *day >= today) {
        let load = state.network.load(at.1, at.0);
        assert!(load >= planned, "{planned} shipments are planned for {at:?}, and {load} are counted");
    }
}

/// Every reserved unit belongs to exactly one open reservation, and counts in its cell's held units.
fn reservations(state: &State, held: &mut BTreeMap<(u32, u32), i64>) {
    let mut said = BTreeMap::new();
    let documents = state.reservations.documents().iter_from(0);
    for (number, reservation) in documents.filter(|(_, of)| of.ended_time_ms == 0) {
        let listed = state.reservations.ends_at(reservation.expires_time_ms, number);
        assert!(listed, "a reservation that no time ends: {reservation:?}");
        for line in &reservation.lines {
            let kept: i64 = line.held.iter().map(|held| held.units).sum();
            assert!(kept + line.lapsed <= line.quantity && line.held.iter().all(|held| held.units > 0), "{line:?}");
        }
        for ((key, node), units) in state.holds_of(reservation) {
            said.insert((key, node, number), units);
            *held.entry((key, node)).or_default() += units;
        }
    }
    let kept: BTreeMap<_, _> = state.reservations.by_cell().iter().copied().collect();
    assert_eq!(kept, said, "cells and reservations agree");
}

/// Claims follow the queue, earliest supply first, and nothing is claimed twice.
fn claims(state: &State) {
    let mut filled = state.clone();
    filled.fill_claims();
    assert!(filled.supply.supplies().iter().eq(state.supply.supplies().iter()), "claims follow the queue");
    for (at, row) in state.supply.supplies().iter() {
        assert!(row.remaining > 0 && (0..=row.remaining).contains(&row.claimed), "{at:?} {row:?}");
    }
    for (key, record) in (0u32..).zip(state.keys.iter()) {
        let due: i64 = state.supply.due().iter().filter(|((of, _), _)| *of == key).map(|(_, units)| *units).sum();
        let claimed: i64 = state.supply.supplies_of(key).map(|(_, row)| row.claimed).sum();
        assert!(due + claimed <= record.waiting_total, "a unit is claimed twice: {due} due, {claimed} claimed");
    }
    // A state without documents is covered by the tests of snapshots.
    if state.supply.last_document() == 0 {
        return;
    }
    let bytes = |state: &State| state.snapshot().to_be_written().chunks().collect::<Vec<_>>();
    let restored = State::restore(bytes(state)).unwrap();
    assert_eq!(bytes(&restored), bytes(state), "a snapshot is read to the same state");
    assert!(restored.supply.supplies().iter().eq(state.supply.supplies().iter()), "supplies are worked out again");
    assert!(restored.supply.authorised.iter().eq(state.supply.authorised.iter()), "authorised units likewise");
}

//! Tests restoring a lost group from a backup: finance hands back the tail of our feed, and nodes report in pages.

use super::*;

/// How far a node is with its report.
#[derive(Clone, Copy, Debug, Default)]
pub struct Walk {
    pub page: usize,
    pub item: usize,
    /// The first part of the item's cell is in.
    pub second: bool,
    /// Shipped units that the first part reported.
    pub told: i64,
}

impl Walk {
    fn at(page: usize, item: usize) -> Self {
        Self { page, item, second: false, told: 0 }
    }
}

impl Network {
    pub(super) fn waits(&self) -> bool {
        self.world.state.recovery.restore.waits()
    }

    /// Restores the group from its backup; finance hands back its tail of our feed.
    pub(super) fn restore_group(&mut self) {
        let whole = |node: usize| !self.nodes[node].recovering && !self.gone(node) && !self.signed[node];
        let Some(backup) = self.backup.clone().filter(|_| !self.waits() && (0..NODES).all(whole)) else { return };
        if (0u32..).take(NODES).any(|node| backup.recovery.standing(node) != Standing::Open) {
            return;
        }
        let lives = self.world.state.incarnation().unwrap().0;
        if backup.incarnation().unwrap().0 != lives {
            return;
        }
        self.restores += 1;
        let known = backup.feed_head("finance/main").unwrap();
        let undelivered = self.undelivered(&backup);
        let (state, carried) = backup.reborn(stockmesh_types::LogTime(0), &undelivered).unwrap();
        self.world.state = state;
        self.backup = None;
        self.world.start = self.world.state.clone();
        self.world.log.clear();
        self.world.index = self.world.state.applied_index();
        let lost = std::mem::take(&mut self.world.emitted).remove("finance/main").unwrap_or_default();
        let entries: Vec<FeedEntry> = lost.into_iter().filter(|entry| entry.seq > known.head.seq).collect();
        let incarnation = self.world.state.incarnation().unwrap().0;
        let feed = Some(stockmesh_proto::feed::v1::FeedRef::from(&known.feed));
        for crate::Emitted { destination, entry } in carried {
            self.world.emitted.entry(destination.to_string()).or_default().push(entry);
        }
        let pieces = entries.chunks(3).map(<[FeedEntry]>::to_vec);
        for (entries, last) in pieces.map(|piece| (piece, false)).chain([(Vec::new(), true)]) {
            let report = log::ReportLedger { feed: feed.clone(), entries, last, incarnation, head: None };
            self.world.run(Kind::ReportLedger(report)).unwrap();
        }
        self.holds_after_restore();
        self.reported = vec![Walk::default(); NODES];
        for node in &mut self.nodes {
            node.meet(u64::from(incarnation));
        }
    }

    /// Entries of our feeds that a backup holds, because nobody had acknowledged them.
    fn undelivered(&self, backup: &crate::State) -> Vec<(String, Vec<FeedEntry>)> {
        let of = |standing: crate::FeedStanding| {
            let name = standing.feed.destination;
            let kept = standing.acknowledged.seq + 1..=standing.head.seq;
            let entries = self.world.emitted.get(&name).into_iter().flatten();
            (name, entries.filter(|entry| kept.contains(&entry.seq)).cloned().collect())
        };
        backup.feed_heads().map(of).collect()
    }

    /// One page for each item; an item with several allocations comes in two parts.
    pub(super) fn report(&mut self, node: usize, repeat: bool) {
        let (restore, index) = (&self.world.state.recovery.restore, u32::try_from(node).unwrap());
        let (waited, report) = (restore.awaits_report(index), restore.report(index).copied().unwrap_or_default());
        let Walk { page, item, second, told } = self.reported[node];
        if !waited || (item == ITEMS && !repeat) {
            return;
        }
        let model = &self.nodes[node];
        let mut cell = model.reported(&item_name(item.min(ITEMS - 1)));
        let half = cell.allocations.len() / 2;
        let first: i64 = cell.allocations[..half].iter().map(|allocation| allocation.shipped).sum();
        if second {
            // Facts tell of units that shipped since the first part.
            cell.consumed -= first - told;
        }
        cell.more = half > 0 && !second;
        cell.allocations = if cell.more {
            cell.allocations[..half].to_vec()
        } else if second {
            cell.allocations[half..].to_vec()
        } else {
            cell.allocations
        };
        let next = if cell.more {
            Walk { page: page + 1, item, second: true, told: first }
        } else {
            Walk::at(page + 1, item + 1)
        };
        let sent = log::ReportRights {
            node: model.name.clone(),
            epoch: model.epoch,
            incarnation: u32::try_from(model.incarnation).unwrap(),
            page: u32::try_from(if repeat { page.saturating_sub(1) } else { page }).unwrap(),
            last: next.item == ITEMS,
            cells: vec![cell],
            head: Some(model.head.to_wire()),
            recovering: false,
        };
        let news = (!repeat || page == 0) && !report.ended;
        match self.world.run(Kind::ReportRights(sent)).unwrap() {
            crate::Answer::RightsReported { next_page, adopted } => {
                assert_eq!(next_page as usize, if news { page + 1 } else { page });
                if news {
                    self.reported[node] = next;
                } else if report.ended {
                    self.reported[node].item = ITEMS;
                }
                self.adopted += i64::from(adopted);
            }
            other => panic!("{other:?}"),
        }
    }

    /// A node stopped while it reported, and begins its walk over its cells anew.
    pub(super) fn walk_anew(&mut self, node: usize) {
        self.reported[node] = Walk::at(self.reported[node].page, 0);
    }
}

//! Tests nodes that come back after losing their database or being retired.

use super::*;

impl Network {
    /// The next step of a recovery: entries that the coordinator lacks are pushed and the epoch sealed, or the new one
    /// begins.
    pub(super) fn recover(&mut self, node: usize, page: usize) {
        // One that was given up comes back by the same procedure, its store whole.
        if self.standing(node) == Standing::Found && !self.nodes[node].recovering {
            let kept = self.nodes[node].entries.len();
            self.go_on(&Step::LoseStore { node, kept });
        }
        if !self.nodes[node].recovering || self.standing(node) == Standing::Lost || self.waits() {
            return;
        }
        let (name, mut id) = (self.nodes[node].name.clone(), self.nodes[node].recovery_id.clone());
        let (epoch, cursor) = self.world.state.node_cursor(&stockmesh_types::NodeId::new(&name).unwrap()).unwrap();
        if self.world.state.welcome(&name, &id, 0, 1).is_err() {
            let (mut last, mut lost_to) = (self.nodes[node].head, None);
            if epoch.0 != self.nodes[node].epoch {
                // The epoch that ends is one in which nobody ever spoke: the node was given up, or lost its store twice.
                last = cursor;
            } else if last.seq > cursor.seq {
                self.push_all(node);
            } else if last.seq < cursor.seq {
                lost_to = Some(cursor.to_wire());
            }
            // The node was given up after it had sealed: the recovery that it began does not count.
            if self
                .world
                .state
                .recovery
                .rights(u32::try_from(node).unwrap())
                .is_some_and(|rights| rights.recoveries.iter().any(|of| crate::recovery::uuid_text(&of.id) == id))
            {
                id = self.draw_id();
                self.nodes[node].recovery_id = id.clone();
            }
            let old = (self.nodes[node].epoch, self.nodes[node].entries.clone());
            let open = log::OpenNodeEpoch {
                node: name,
                epoch: epoch.0,
                r#final: Some(last.to_wire()),
                recovery_id: id,
                lost_to,
            };
            self.world.run(Kind::OpenNodeEpoch(open.clone())).unwrap();
            let again = self.world.run(Kind::OpenNodeEpoch(open)).unwrap();
            assert!(matches!(again, crate::Answer::NodeEpochOpened { epoch: opened, .. } if opened == epoch.0 + 1));
            self.old[node] = old;
            return;
        }
        let (mut pages, mut after) = (Vec::new(), 0);
        loop {
            let page = self.world.state.welcome(&name, &id, after, page).unwrap();
            let next = page.next;
            pages.push(page);
            match next {
                Some(next) => after = next,
                None => break,
            }
        }
        self.nodes[node].begin_epoch(pages);
    }

    /// Pushes the entries of a node's feed that the coordinator lacks, whoever has them.
    fn push_all(&mut self, node: usize) {
        let recovering = std::mem::replace(&mut self.nodes[node].recovering, false);
        self.push(node, 0, usize::MAX);
        self.nodes[node].recovering = recovering;
    }

    pub(super) fn retire(&mut self, node: usize, step: usize) {
        // Two are enough to lose.
        if node == 0 {
            return;
        }
        let steps: [(i32, [&str; 2]); 3] = [
            (log::RetirementStep::Propose.into(), ["ann", "bob"]),
            (log::RetirementStep::AcceptDuplicates.into(), ["bob", "ann"]),
            (log::RetirementStep::Reinstate.into(), ["ann", "ann"]),
        ];
        let lost = self.standing(node) == Standing::Lost;
        // Seldom signed: most runs should show that nothing leaves twice before.
        let (first, people) = steps[match (lost, step) {
            (false, _) => 0,
            (true, 0) => 1,
            (true, _) => 2,
        }];
        let ask = |network: &mut Self, step, person: &str| {
            let (node, person) = (format!("n{node}"), person.to_owned());
            let retire = log::RetireNode { node, person, step, reason: "fire".into() };
            network.world.write(Kind::RetireNode(retire))
        };
        if first == i32::from(log::RetirementStep::Reinstate) {
            // Refused while the retirement is being worked off.
            let _ = ask(self, first, people[0]);
            return;
        }
        ask(self, first, people[0]).unwrap();
        let second = if lost { first } else { log::RetirementStep::Approve.into() };
        assert_eq!(ask(self, second, people[0]).err().map(|reject| reject.reason), self.same_person(node, lost));
        ask(self, second, people[1]).unwrap();
        self.signed[node] |= lost;
    }

    /// One person can't give both signatures. Once two have signed, further signatures change nothing.
    fn same_person(&self, node: usize, lost: bool) -> Option<Reason> {
        (!lost || !self.signed[node]).then_some(Reason::SamePerson)
    }
}

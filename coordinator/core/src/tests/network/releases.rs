//! Tests random histories in which sites get their work two hours before the carrier comes. Hours pass between steps.

use stockmesh_proto::raft::v1::SetNetworkData;

use super::super::network_data;
use super::super::world::START_MS;
use super::*;

impl Network {
    /// Nodes with sites in London. Work of orders placed before two o'clock is released then.
    fn released_later() -> Self {
        let mut network = Self::new();
        let mut data = network_data::data();
        data.channels.clear();
        for site in &mut data.sites {
            (site.calendar, site.release_minutes) = ("london".into(), 120);
        }
        let set = SetNetworkData { data: Some(data), expected_version: 0 };
        network.world.write(Kind::SetNetworkData(set)).unwrap();
        network
    }

    /// Advances time until all work is due.
    pub(super) fn release_all(&mut self) {
        while let Some(release_ms) = self.world.state.next_release_ms() {
            self.world.passed_ms = self.world.passed_ms.max(release_ms - START_MS);
            let now_ms = release_ms.max(self.world.now());
            let step = decide::next_step_at(&self.world.state, &Overlay::new(), 256, now_ms).unwrap();
            self.world.run(step).unwrap();
        }
        self.world.settle();
    }
}

fn steps(least: usize) -> impl Strategy<Value = Vec<(Step, i64)>> {
    prop::collection::vec((step(), 0i64..12), least..120)
}

fn act(network: &mut Network, steps: &[(Step, i64)], check: bool) {
    for (step, minutes) in steps {
        network.world.passed_ms += minutes * 60_000;
        network.act(step);
        if check {
            network.check();
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: crate::tests::cases(400), max_shrink_iters: 20_000, ..ProptestConfig::default() })]

    #[test]
    fn no_unit_is_promised_twice_before_and_after_its_release(steps in steps(1)) {
        let mut network = Network::released_later();
        act(&mut network, &steps, true);
        network.heal();
        network.check();
        network.check_rest();
    }
}

#[test]
fn the_random_runs_take_work_back_that_no_node_has_heard_of() {
    let mut runner = TestRunner::deterministic();
    let (mut waited, mut withdrawn, mut moved, mut told) = (0, 0, 0, 0);
    for _ in 0..150 {
        let mut network = Network::released_later();
        let steps = steps(60).new_tree(&mut runner).unwrap().current();
        act(&mut network, &steps, false);
        waited += network.world.state.orders.allocations().iter().filter(|of| !of.released && of.open() > 0).count();
        network.heal();
        withdrawn += network.world.state.orders.allocations().iter().filter(|of| !of.released).count();
        let moves = |(_, entry): &(u64, log::LogEntry)| match entry.commands[0].kind.as_ref() {
            Some(Kind::ReleaseWork(release)) => release.moves.len(),
            _ => 0,
        };
        moved += network.world.log.iter().map(moves).sum::<usize>();
        told += network.world.state.orders.allocations().iter().filter(|of| of.released).count();
    }
    assert!(waited >= 50 && withdrawn >= 50 && moved >= 5 && told >= 500, "{waited} {withdrawn} {moved} {told}");
}

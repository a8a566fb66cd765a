//! Resolves the time zone offsets of the calendars in network data. The core gets the offsets as data. Governments change their rules, so
//! existing calendars are resolved again after an upgrade of the program.

use std::time::Duration;

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::coordinator::v1::{Calendar, NetworkData, OffsetChange};
use stockmesh_proto::raft::v1::{Command, SetNetworkData, command};
use stockmesh_service::request::new_request_id;
use stockmesh_service::time_zones;
use stockmesh_types::{Principal, PrincipalKind};
use tokio::sync::watch;

use crate::driver::Handle;

/// How often the leader checks the network data against its time zone database, which changes only with a release.
const PERIOD: Duration = Duration::from_secs(60 * 60);

/// Fills in the offsets of every calendar. A calendar with an unknown time zone gets none, which validation then reports.
pub fn resolve(data: &mut NetworkData, now_ms: i64) {
    for calendar in &mut data.calendars {
        let offsets = time_zones::offsets(&calendar.time_zone, now_ms).unwrap_or_default();
        let change = |(from_time_ms, offset_seconds)| OffsetChange { from_time_ms, offset_seconds };
        calendar.offsets = offsets.into_iter().map(change).collect();
    }
}

/// The network data with updated offsets, if any calendar's offsets differ from now on; otherwise `None`.
#[must_use]
pub fn changed(data: &NetworkData, now_ms: i64) -> Option<NetworkData> {
    let mut again = data.clone();
    resolve(&mut again, now_ms);
    let differs = |(known, again): (&Calendar, &Calendar)| {
        // Both know of all changes up to some day: the one that was resolved earlier up to an earlier one.
        let until_ms = known.offsets.last().map_or(now_ms, |last| last.from_time_ms).max(now_ms);
        let coming = |of: &Calendar| -> Vec<(i64, i32)> {
            let at_now = of.offsets.iter().rev().find(|change| change.from_time_ms <= now_ms).or(of.offsets.first());
            let later = of.offsets.iter().filter(|change| (now_ms + 1..=until_ms).contains(&change.from_time_ms));
            let later = later.map(|change| (change.from_time_ms, change.offset_seconds));
            at_now.map(|change| (now_ms, change.offset_seconds)).into_iter().chain(later).collect()
        };
        !again.offsets.is_empty() && coming(known) != coming(again)
    };
    data.calendars.iter().zip(&again.calendars).any(differs).then_some(again)
}

/// While this replica leads, updates offsets that differ from its time zone database. Runs until the process goes down.
pub async fn follow(handle: Handle, mut stopping: watch::Receiver<bool>) {
    loop {
        let ((data, version), now) = {
            let state = handle.state().read();
            (state.network_data(), state.log_time())
        };
        if let Some(again) = changed(&data, now.0).filter(|_| handle.status().leads) {
            let principal = Principal { kind: PrincipalKind::Coordinator, id: handle.identity().group.to_string() };
            let command = Command {
                principal: Some((&principal).into()),
                request_id: new_request_id(),
                request_hash: Sha256::digest(again.encode_to_vec()).to_vec(),
                kind: Some(command::Kind::SetNetworkData(SetNetworkData {
                    data: Some(again),
                    expected_version: version,
                })),
            };
            match handle.submit(command).await {
                Ok(_) => tracing::info!("time zones changed: the cut-offs of the network data are resolved again"),
                Err(reject) => tracing::info!(%reject, "time zones changed, and the network data does not follow yet"),
            }
        }
        tokio::select! {
            // An error means that the process is going down.
            _ = stopping.changed() => return,
            () = tokio::time::sleep(PERIOD) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::FutureExt;
    use stockmesh_types::DAY_MS;

    use super::*;
    use crate::driver::{self, Beginning, Driver, DriverOptions, SnapshotPolicy};
    use crate::storage::identity::{FORMAT, Identity};
    use crate::transport::GrpcPeers;

    #[tokio::test]
    async fn no_copy_of_the_state_is_kept_between_two_checks() {
        let folder = tempfile::tempdir().unwrap();
        let identity = Identity { format: FORMAT, group: 1, incarnation: 1, replica_id: 1 };
        let beginning = Beginning { voters: vec![1], ..Beginning::default() };
        let opened = driver::open(folder.path(), identity, &beginning, 1).unwrap();
        let snapshots = SnapshotPolicy { every_entries: 1, every_bytes: 1, keep_entries: 1 };
        let options = DriverOptions { tick: PERIOD, snapshots, finance: Vec::new(), desks: Vec::new(), clock: || 0 };
        let (_driver, _inbox, handle) = Driver::new(opened, GrpcPeers::new(1).0, options).unwrap();
        let (_down, stopping) = watch::channel(false);
        let mut following = Box::pin(follow(handle.clone(), stopping));
        // Every copy of the state holds the store of pieces.
        let holders = || Arc::strong_count(handle.snapshots().pieces());
        let before = holders();
        assert!(following.as_mut().now_or_never().is_none());
        assert_eq!(holders(), before);
        let _copy = handle.state().copy();
        assert!(holders() > before);
    }

    #[test]
    fn offsets_come_from_the_database_within_the_program() {
        let named = |time_zone: &str| Calendar { time_zone: time_zone.into(), ..Calendar::default() };
        let names = ["Europe/London", "America/New_York", "Asia/Kolkata", "Mars/Olympus", ""];
        let mut data = NetworkData { calendars: names.into_iter().map(named).collect(), ..NetworkData::default() };
        // 2026-11-21.
        resolve(&mut data, 1_795_000_000_000);
        let of = |n: usize| &data.calendars[n].offsets;
        // 2026-03-29 and 2026-10-25 at 01:00 UTC; 2026-03-08 at 07:00 and 2026-11-01 at 06:00 UTC.
        let known = [
            (0, 1_774_746_000_000, 3_600),
            (0, 1_792_890_000_000, 0),
            (1, 1_772_953_200_000, -14_400),
            (1, 1_793_512_800_000, -18_000),
        ];
        for (zone, from_time_ms, offset_seconds) in known {
            assert!(of(zone).contains(&OffsetChange { from_time_ms, offset_seconds }), "{zone}: {:?}", of(zone));
        }
        assert_eq!((of(2).len(), of(2)[0].offset_seconds), (1, 19_800));
        assert!(of(3).is_empty() && of(4).is_empty());
    }

    #[test]
    fn what_a_government_changes_is_resolved_again() {
        let calendar = Calendar { time_zone: "Europe/London".into(), ..Calendar::default() };
        let mut data = NetworkData { calendars: vec![calendar], ..NetworkData::default() };
        let now_ms = 1_795_000_000_000;
        resolve(&mut data, now_ms);
        for days in [0, 30, 300] {
            assert_eq!(changed(&data, now_ms + days * DAY_MS), None, "time alone changes nothing");
        }
        // As a program had it that did not know of the next summer time yet.
        let known = data.clone();
        data.calendars[0].offsets.retain(|change| change.offset_seconds == 0 || change.from_time_ms < now_ms);
        data.calendars[0].offsets.dedup_by_key(|change| change.offset_seconds);
        data.calendars[0].offsets.push(OffsetChange { from_time_ms: now_ms + 900 * DAY_MS, offset_seconds: 3_600 });
        assert_eq!(changed(&data, now_ms), Some(known));
    }
}

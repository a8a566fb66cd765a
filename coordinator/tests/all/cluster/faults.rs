//! Tests that a replica with a full disk stops with an error, and the group keeps working. The replica comes back once there is space.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::group::*;
use super::load::{Load, is_kept};
use super::processes::Processes;

const STOCK: i64 = 10_000_000;
const ITEM: &str = "MUG-1";

/// A small in-memory file system, removed on drop.
struct SmallDisk(PathBuf);

impl SmallDisk {
    /// `None` if mounting is not permitted.
    fn mount(at: &Path, mebibytes: u32) -> Option<Self> {
        std::fs::create_dir_all(at).unwrap();
        let size = format!("size={mebibytes}m");
        let mounted = Command::new("mount").args(["-t", "tmpfs", "-o", &size, "tmpfs"]).arg(at).output();
        mounted.is_ok_and(|output| output.status.success()).then(|| Self(at.to_owned()))
    }

    fn ballast(&self) -> PathBuf {
        self.0.join("ballast")
    }

    /// Fills all remaining space.
    fn fill(&self) {
        use std::io::Write as _;
        let mut file = std::fs::File::create(self.ballast()).unwrap();
        for size in [1 << 20, 4096, 1] {
            while file.write_all(&vec![1; size]).is_ok() {}
        }
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Lazily: the replica may be about to end.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_with_a_full_disk_stops_loudly_and_comes_back_when_there_is_room() {
    let folder = tempfile::tempdir().unwrap();
    let disks: Vec<SmallDisk> =
        (1..=3).map_while(|id| SmallDisk::mount(&folder.path().join(id.to_string()), 96)).collect();
    if disks.len() < 3 {
        println!("left out: only root may mount small disks");
        return;
    }
    let program = Path::new(env!("CARGO_BIN_EXE_stockmesh-coordinator"));
    let mut processes = Processes::start_of(program, Some(folder)).await;
    stock(&processes.group, &[(ITEM, STOCK)]).await;
    let load = Load::begin("FULL", (0..4).map(|_| processes.group.client()).collect(), ITEM);
    let full = processes.leader().await;
    load.more(20).await;
    disks[full].fill();
    // The log has reserved room and feeds are buffered, so the first write fails only after some 1,800 orders.
    while processes.runs(full) && load.count() < 5_000 {
        load.more(20).await;
    }
    let status = processes.ended(full).await;
    let log = processes.log(full);
    assert!(!status.success() && log.contains("ERROR") && log.contains("No space left"), "{status}: {log}");
    // The others go on without it.
    load.more(200).await;
    std::fs::remove_file(disks[full].ballast()).unwrap();
    processes.spawn(full);
    processes.leader().await;
    load.more(20).await;
    let placed = load.end().await;
    println!(
        "full disk at the leader: {} orders acknowledged, {} calls failed, the longest took {:?} with its repeats",
        placed.ids.len(),
        placed.failed.len(),
        placed.longest
    );
    assert_eq!(placed.failed, Vec::<String>::new());
    is_kept(&processes, STOCK, ITEM, &placed).await;
    drop(processes);
}

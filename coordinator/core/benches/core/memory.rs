//! Memory of an order while it is active and after it is evicted to disk, and the time to evict and reload it.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::decide::{self, OrderDecision, Overlay};
use stockmesh_coordinator_core::{ColdStore, PieceName, Stored};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::OrderId;

use crate::world::{World, internal, resident_bytes};

/// A single append-only file, without the checksums that the shell adds.
#[derive(Debug)]
struct OneFile {
    file: File,
    end: Mutex<u64>,
    reads: AtomicU64,
}

impl OneFile {
    fn new() -> Self {
        let path = std::env::temp_dir().join(format!("stockmesh-cold-bench-{}", std::process::id()));
        let file = File::options().read(true).write(true).create(true).truncate(true).open(&path).expect("a file");
        // It is gone when it is closed.
        std::fs::remove_file(&path).expect("the file is there");
        Self { file, end: Mutex::new(0), reads: AtomicU64::new(0) }
    }
}

impl ColdStore for OneFile {
    fn put(&self, bytes: &[u8]) -> Option<Stored> {
        let mut end = self.end.lock().expect("no panic");
        let place = *end;
        let length = u64::try_from(bytes.len()).expect("64 bits");
        self.file.write_all_at(&length.to_be_bytes(), place).expect("written");
        self.file.write_all_at(bytes, place + 8).expect("written");
        *end += 8 + length;
        Some(Stored { place, name: Sha256::digest(bytes).into() })
    }

    /// This benchmark looks up no piece by name.
    fn find(&self, _: &PieceName) -> Option<u64> {
        None
    }

    fn get(&self, place: u64) -> Vec<u8> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        let mut length = [0; 8];
        self.file.read_exact_at(&mut length, place).expect("read");
        let mut bytes = vec![0; usize::try_from(u64::from_be_bytes(length)).expect("64 bits")];
        self.file.read_exact_at(&mut bytes, place + 8).expect("read");
        bytes
    }

    fn free(&self, _: u64) {}

    fn unreadable(&self, place: u64, why: &str) -> ! {
        panic!("{place}: {why}")
    }
}

/// Places two-line orders; returns the bytes of memory and the eviction time per order.
fn place(world: &mut World, prefix: &str, count: usize) -> (u64, Duration) {
    let overlay = Overlay::new();
    let mut cooling = Duration::ZERO;
    let before = resident_bytes();
    let mut placed = 0;
    while placed < count {
        // Made as they are needed: they count as little as can be.
        let orders = world.orders(&format!("{prefix}{placed}"), 64, false);
        let commands = orders.iter().filter_map(|order| {
            let hash = Sha256::digest(order.encode_to_vec()).into();
            match decide::order(&world.state, &overlay, order, hash, 0, order.placed_time_ms).expect("a decision") {
                OrderDecision::Commit(commit) => Some(internal(Kind::CommitOrder(commit))),
                OrderDecision::AlreadyPlaced => None,
            }
        });
        let commands: Vec<_> = commands.collect();
        placed += commands.len();
        world.apply(commands);
        let start = Instant::now();
        world.state.cool(0);
        cooling += start.elapsed();
    }
    let placed = u32::try_from(placed).expect("32 bits");
    (resident_bytes().saturating_sub(before) / u64::from(placed), cooling / placed)
}

/// Measures `count` orders each way.
pub fn run(count: usize) -> String {
    let store = Arc::new(OneFile::new());
    let mut away = World::new(10, 1_000, 1_000_000_000);
    away.state.keep_in(store.clone());
    // One-time allocations happen here, and do not count.
    place(&mut away, "FIRST", 2_000);
    let (away_bytes, cooling) = place(&mut away, "AWAY", count);
    let disk = *store.end.lock().expect("no panic") / (count as u64 + 2_000);
    let mut warm = World::new(10, 1_000, 1_000_000_000);
    place(&mut warm, "FIRST", 2_000);
    let (warm_bytes, _) = place(&mut warm, "WARM", count);
    let looks = 1_000;
    let start = Instant::now();
    for n in 0..looks {
        let id = OrderId::new(&format!("AWAY{}-{:09}", n * (count / looks) / 64 * 64, n % 64)).expect("an id");
        assert!(away.state.order(&id).is_some(), "{id}");
    }
    let look = start.elapsed() / u32::try_from(looks).expect("32 bits");
    println!(
        "\nmemory of {count} two-line orders: {warm_bytes} bytes each while they are worked on, {away_bytes} when they are put \
         away ({disk} on disk); putting away {cooling:.2?} each, a look at one that is away {look:.1?}"
    );
    format!(
        "{{\"orders\":{count},\"warm_bytes\":{warm_bytes},\"away_bytes\":{away_bytes},\"disk_bytes\":{disk},\
         \"put_away_us\":{:.3},\"look_us\":{:.1}}}",
        cooling.as_secs_f64() * 1e6,
        look.as_secs_f64() * 1e6
    )
}

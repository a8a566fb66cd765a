//! Continuous faults: while orders arrive, seeded faults hit the real processes on this machine, one after the other. Afterwards the
//! network must pass every check of the demo.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::DemoError;
use super::context::Context;
use super::faults::FaultReport;
use super::rollback::{recover, stop_once_heard};
use crate::network::small_disk::SmallDisk;
use crate::network::{Network, NetworkError};

/// How long a node usually takes to end after a failed write. A later end is seen after a later round.
const ENDS_WITHIN: Duration = Duration::from_secs(1);

/// The assumption, for the report.
#[must_use]
pub fn assumption() -> String {
    "faults follow each other as long as orders come, drawn by seed; before the store of a node is put back, its people stop, and finance \
     has heard every entry of its feed"
        .to_owned()
}

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Kill,
    Pause,
    Cut,
    PutBack,
    FullDisk,
}

impl Kind {
    /// Kinds to draw from, each repeated by its weight.
    const DRAWN: [Self; 12] = [
        Self::Kill,
        Self::Pause,
        Self::Cut,
        Self::Kill,
        Self::PutBack,
        Self::Cut,
        Self::Kill,
        Self::FullDisk,
        Self::Pause,
        Self::Cut,
        Self::Kill,
        Self::Cut,
    ];

    fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill -9",
            Self::Pause => "SIGSTOP, then SIGCONT",
            Self::Cut => "link cut, then healed",
            Self::PutBack => "store of a node put back",
            Self::FullDisk => "disk of a node full",
        }
    }
}

struct Storm<'a> {
    context: &'a Context,
    network: &'a mut Network,
    report: FaultReport,
    /// Copies of stores, by process.
    copies: BTreeMap<String, tempfile::TempDir>,
    rounds: u64,
}

/// Injects faults until the last event of the stream is done.
///
/// # Errors
/// A process does not come up again, or a node does not recover.
pub async fn rage(context: &Context, network: &mut Network) -> Result<FaultReport, DemoError> {
    let mut storm = Storm { context, network, report: FaultReport::default(), copies: BTreeMap::new(), rounds: 0 };
    let mut done = context.done.subscribe();
    let all = context.stream.events.len();
    while *done.borrow_and_update() < all {
        storm.round().await?;
        let calm = Duration::from_millis(100 + storm.draw("calm") % 900);
        let _ = tokio::time::timeout(calm, done.wait_for(|done| *done >= all)).await;
        storm.supervise().await?;
    }
    Ok(storm.report)
}

impl Storm<'_> {
    fn draw(&self, what: &str) -> u64 {
        self.context.draw(&format!("storm/{}/{what}", self.rounds))
    }

    fn one_of<T: Clone>(&self, what: &str, list: &[T]) -> Option<T> {
        let at = usize::try_from(self.draw(what) % list.len().max(1) as u64).unwrap_or(0);
        list.get(at).cloned()
    }

    fn away(&self) -> Duration {
        Duration::from_millis(100 + self.draw("away") % 2_400)
    }

    async fn round(&mut self) -> Result<(), DemoError> {
        self.rounds += 1;
        let names: Vec<String> = self.network.process_names().map(str::to_owned).collect();
        let (Some(kind), Some(name)) = (self.one_of("kind", &Kind::DRAWN), self.one_of("process", &names)) else {
            return Ok(());
        };
        let happened = match kind {
            Kind::Kill => self.kill(&name).await?,
            Kind::Pause => self.pause(&name).await?,
            Kind::Cut => self.cut().await,
            Kind::PutBack => self.put_back().await?,
            Kind::FullDisk => self.fill_disk().await?,
        };
        if happened {
            *self.report.by_kind.entry(kind.name()).or_default() += 1;
        }
        Ok(())
    }

    async fn kill(&mut self, name: &str) -> Result<bool, DemoError> {
        self.context.book.mark(format!("{name} killed"));
        self.network.kill(name).await?;
        tokio::time::sleep(self.away()).await;
        self.network.restart(name).await?;
        self.report.killed.push(name.to_owned());
        Ok(true)
    }

    async fn pause(&mut self, name: &str) -> Result<bool, DemoError> {
        self.context.book.mark(format!("{name} stands still"));
        self.network.process(name)?.signal(Signal::SIGSTOP).map_err(NetworkError::from)?;
        tokio::time::sleep(self.away()).await;
        self.network.process(name)?.signal(Signal::SIGCONT).map_err(NetworkError::from)?;
        Ok(true)
    }

    async fn cut(&mut self) -> bool {
        let links: Vec<_> = self.network.relays().links().cloned().collect();
        let Some(link) = self.one_of("link", &links) else { return false };
        self.context.book.mark(format!("{} does not reach {}", link.0, link.1));
        self.network.relays().set_open(&link, false);
        tokio::time::sleep(self.away()).await;
        self.network.relays().set_open(&link, true);
        true
    }

    /// Picks a warehouse, because no customers wait at its counter.
    fn warehouse(&self) -> Option<(String, Vec<String>)> {
        use stockmesh_proto::common::v1::NodeKind::Store;
        let of = |node: &crate::network::NodeSpec| Some(self.network.process_of_node(&node.node)?.to_owned());
        let processes: BTreeSet<String> =
            self.context.layout.nodes.iter().filter(|node| node.kind != Store).filter_map(of).collect();
        let name = self.one_of("warehouse", &processes.into_iter().collect::<Vec<_>>())?;
        let nodes = self.context.layout.nodes.iter().filter(|node| of(node).as_ref() == Some(&name));
        let nodes = nodes.map(|node| node.node.clone()).collect();
        Some((name, nodes))
    }

    /// The first call copies a store; the next call rolls the store back to that copy.
    async fn put_back(&mut self) -> Result<bool, DemoError> {
        let Some((name, nodes)) = self.warehouse() else { return Ok(false) };
        let data = self.network.dir().join("data").join(&name);
        let failed = |what: &str, source| NetworkError::Io { what: format!("{what} {}", data.display()), source };
        let Some(copy) = self.copies.remove(&name) else {
            let copy = tempfile::tempdir().map_err(|source| failed("no folder for a copy of", source))?;
            self.network.stop(&name).await?;
            for node in &nodes {
                copy_folder(&data.join(node), &copy.path().join(node)).map_err(|e| failed("can't copy", e))?;
            }
            self.network.restart(&name).await?;
            self.copies.insert(name, copy);
            return Ok(false);
        };
        let context = self.context;
        let _closed = context.doors.close(&nodes).await;
        stop_once_heard(self.network, &name).await?;
        context.book.mark(format!("the stores of {name} are put back"));
        for node in &nodes {
            let store = data.join(node);
            std::fs::remove_dir_all(&store).map_err(|source| failed("can't remove a store of", source))?;
            copy_folder(&copy.path().join(node), &store).map_err(|source| failed("can't put back", source))?;
        }
        self.network.restart(&name).await?;
        for node in &nodes {
            recover(context, node).await?;
        }
        Ok(true)
    }

    async fn fill_disk(&mut self) -> Result<bool, DemoError> {
        let Some((name, _)) = self.warehouse() else { return Ok(false) };
        let data = self.network.dir().join("data").join(&name);
        if self.network.small_disks.is_empty() {
            let moved = data.with_extension("moved");
            let io = |source| NetworkError::Io { what: format!("{} can't be moved", data.display()), source };
            self.network.stop(&name).await?;
            std::fs::rename(&data, &moved).and_then(|()| std::fs::create_dir(&data)).map_err(io)?;
            match SmallDisk::mount(&data) {
                Ok(disk) => {
                    copy_folder(&moved, &data).and_then(|()| std::fs::remove_dir_all(&moved)).map_err(io)?;
                    self.network.small_disks.insert(name.clone(), disk);
                }
                Err(why) => {
                    std::fs::remove_dir(&data).and_then(|()| std::fs::rename(&moved, &data)).map_err(io)?;
                    self.report.left_out = vec![why];
                }
            }
            self.network.restart(&name).await?;
        }
        let Some((name, disk)) = self.network.small_disks.first_key_value() else { return Ok(false) };
        self.context.book.mark(format!("the disk of {name} is full"));
        let io = |source| NetworkError::Io { what: format!("the disk of {name} can't be filled"), source };
        disk.fill().map_err(io)?;
        tokio::time::sleep(self.away()).await;
        disk.free().map_err(io)?;
        tokio::time::sleep(ENDS_WITHIN).await;
        Ok(true)
    }

    /// Restarts a node that ended because a write met the full disk, as its supervisor would. Any other end stays a finding.
    async fn supervise(&mut self) -> Result<(), DemoError> {
        let names: Vec<String> = self.network.small_disks.keys().cloned().collect();
        for name in &names {
            if self.network.process(name)?.died_by_itself().is_some_and(|log| log.contains("StorageFull")) {
                self.context.book.mark(format!("{name} ended on its full disk, and is restarted"));
                self.network.kill(name).await?;
                self.network.restart(name).await?;
            }
        }
        Ok(())
    }
}

fn copy_folder(from: &Path, to: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &target)?;
        } else {
            std::fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

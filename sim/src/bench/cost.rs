//! Resource use of the replicas' processes, as the operating system reports it.

use std::path::Path;

use anyhow::Context as _;

/// The unit of times in `/proc`.
const TICK_US: u64 = 10_000;

/// Resource use of all replicas together, since they started.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cost {
    /// Replicas.
    pub replicas: u64,
    /// Orders that the group holds.
    pub orders: u64,
    /// Bytes that went to the disk.
    pub written: u64,
    /// Memory of the largest replica, bytes.
    pub memory: u64,
    /// The most memory that a replica has held, bytes.
    pub peak_memory: u64,
    /// Raft's term: it grows with each election.
    pub term: u64,
    /// Processor time of the replicas and of this process, which generates the load; microseconds.
    pub busy_us: u64,
    /// Processor time that the host of this virtual machine gave to other guests; microseconds.
    pub stolen_us: u64,
}

/// Processor time, and the orders that it was spent on.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Busy {
    pub us: u64,
    pub stolen_us: u64,
    pub orders: u64,
}

impl Cost {
    pub(super) fn of(processes: impl Iterator<Item = u32>, orders: u64, term: u64) -> anyhow::Result<Self> {
        let mut all = Self {
            orders,
            term,
            stolen_us: stolen_us().unwrap_or(0),
            busy_us: busy_us(Path::new("/proc/self"))?,
            ..Self::default()
        };
        for process in processes {
            let folder = Path::new("/proc").join(process.to_string());
            all.replicas += 1;
            all.busy_us += busy_us(&folder)?;
            all.written += figure(&folder.join("io"), "write_bytes:")?;
            all.memory = all.memory.max(figure(&folder.join("status"), "VmRSS:")? << 10);
            all.peak_memory = all.peak_memory.max(figure(&folder.join("status"), "VmHWM:")? << 10);
        }
        Ok(all)
    }

    pub(super) fn busy_since(&self, before: &Self) -> Busy {
        Busy {
            us: self.busy_us.saturating_sub(before.busy_us),
            stolen_us: self.stolen_us.saturating_sub(before.stolen_us),
            orders: self.orders.saturating_sub(before.orders),
        }
    }

    /// Elections since `before`.
    #[must_use]
    pub fn elections(&self, before: &Self) -> u64 {
        self.term.saturating_sub(before.term)
    }

    /// Bytes that one replica wrote per order since `before`; `None` without an order.
    #[must_use]
    pub fn written_an_order(&self, before: &Self) -> Option<f64> {
        let orders = self.orders.checked_sub(before.orders).filter(|orders| *orders > 0)?;
        Some(self.written.saturating_sub(before.written) as f64 / self.replicas.max(1) as f64 / orders as f64)
    }
}

fn stolen_us() -> Option<u64> {
    let stat = std::fs::read_to_string("/proc/stat").ok()?;
    Some(stat.split_whitespace().nth(8)?.parse::<u64>().ok()? * TICK_US)
}

fn busy_us(process: &Path) -> anyhow::Result<u64> {
    let file = process.join("stat");
    let text = std::fs::read_to_string(&file).with_context(|| format!("{} can't be read", file.display()))?;
    busy_in(&text).with_context(|| format!("{} has no processor time", file.display()))
}

/// User and system time of a `stat` file: fields 14 and 15. Field 2 is a name that may hold spaces.
fn busy_in(stat: &str) -> Option<u64> {
    let mut ticks = stat.rsplit_once(')')?.1.split_whitespace().skip(11).map(|field| field.parse::<u64>().ok());
    Some((ticks.next()?? + ticks.next()??) * TICK_US)
}

fn figure(file: &Path, name: &str) -> anyhow::Result<u64> {
    let text = std::fs::read_to_string(file).with_context(|| format!("{} can't be read", file.display()))?;
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    let number = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    number.with_context(|| format!("{} has no {name}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_read_whatever_the_program_is_called() {
        assert_eq!(busy_in("7 (old (1) sim) S 1 7 7 0 -1 4194304 90 0 0 0 120 30 5 6 20 0"), Some(1_500_000));
        assert_eq!(busy_in("7 (sim) S 1"), None);
    }

    #[test]
    fn the_system_says_what_a_process_costs() {
        let cost = Cost::of(std::iter::once(std::process::id()), 10, 1).unwrap();
        assert!(cost.memory.min(cost.peak_memory) > 1 << 20 && cost.replicas == 1, "{cost:?}");
        let later = Cost { orders: 20, written: cost.written + 1_000, ..cost };
        assert_eq!(later.written_an_order(&cost), Some(100.0));
        assert_eq!(cost.written_an_order(&cost), None);
    }
}

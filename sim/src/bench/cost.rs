//! Resource use of the replicas' processes, as the operating system reports it.

use std::path::Path;

use anyhow::Context as _;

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
    /// Raft's term: it grows with each election.
    pub term: u64,
}

impl Cost {
    pub(super) fn of(processes: impl Iterator<Item = u32>, orders: u64, term: u64) -> anyhow::Result<Self> {
        let mut all = Self { orders, term, ..Self::default() };
        for process in processes {
            let folder = Path::new("/proc").join(process.to_string());
            all.replicas += 1;
            all.written += figure(&folder.join("io"), "write_bytes:")?;
            all.memory = all.memory.max(figure(&folder.join("status"), "VmRSS:")? << 10);
        }
        Ok(all)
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
    fn the_system_says_what_a_process_costs() {
        let cost = Cost::of(std::iter::once(std::process::id()), 10, 1).unwrap();
        assert!(cost.memory > 1 << 20 && cost.replicas == 1, "{cost:?}");
        let later = Cost { orders: 20, written: cost.written + 1_000, ..cost };
        assert_eq!(later.written_an_order(&cost), Some(100.0));
        assert_eq!(cost.written_an_order(&cost), None);
    }
}

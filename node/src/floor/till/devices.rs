//! Card terminals at the site.
//!
//! Must not know: the goods of a sale.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use stockmesh_types::{Reason, Reject};

use crate::config::floor::TerminalKind;

/// Payments that a terminal remembers.
const REMEMBERED: usize = 1_000;

/// Takes money from cards.
pub trait Terminal: Send + Sync {
    /// Charges a card for a sale. A repeat for the same sale charges nothing more.
    ///
    /// # Errors
    /// Why no money was taken.
    fn charge(&self, sale: &str, minor: i64) -> Result<(), Reject>;
}

/// The terminal of a kind.
#[must_use]
pub fn terminal(kind: TerminalKind) -> Box<dyn Terminal> {
    match kind {
        TerminalKind::Simulated => Box::new(SimulatedTerminal::default()),
    }
}

/// Accepts every amount that does not end in 13.
#[derive(Debug, Default)]
pub struct SimulatedTerminal {
    charged: Mutex<BTreeMap<String, i64>>,
}

impl Terminal for SimulatedTerminal {
    fn charge(&self, sale: &str, minor: i64) -> Result<(), Reject> {
        let mut charged = self.charged.lock().unwrap_or_else(PoisonError::into_inner);
        let refuse = |message: &str| Err(Reject::new(Reason::InvalidValue, message));
        match charged.get(sale) {
            Some(before) if *before == minor => return Ok(()),
            Some(_) => return refuse("this sale was paid with another amount: begin a new one"),
            None => {}
        }
        if minor <= 0 || minor % 100 == 13 {
            return refuse("the card was refused: try another one, or take cash");
        }
        if charged.len() >= REMEMBERED {
            charged.pop_first();
        }
        charged.insert(sale.to_owned(), minor);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_is_charged_once_for_a_sale() {
        let terminal = terminal(TerminalKind::Simulated);
        assert_eq!((terminal.charge("s-1", 895), terminal.charge("s-1", 895)), (Ok(()), Ok(())));
        assert!(terminal.charge("s-1", 900).is_err() && terminal.charge("s-2", 1_013).is_err());
    }
}

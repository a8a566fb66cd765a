//! Partners who exchange files: detects complete files, and translates a warehouse's documents for the node that represents the warehouse.
//!
//! ```text
//!   two looks at a folder ── files ──▶ files to take
//!   open work of the node ── work ───▶ shipping orders (940)
//!   945 ── shipped ──┐
//!   944 ── received ─┴▶ Plan: commands of the node, and lines that are refused
//!   846 ── stock ────▶ differences, none of which is applied
//! ```
//!
//! Must not know: folders, tables, when a command is sent.

pub mod files;
mod received;
mod shipped;
pub mod stock;
pub mod work;

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_formats::x12::Code;
use stockmesh_proto::node::v1::{
    CloseInboundRequest, ReceiveStockRequest, ReceiveTransferRequest, ReportShortPickRequest, ShipItemsRequest,
};

pub use received::received;
pub use shipped::shipped;

/// Maximum length of the partner's part of a document number.
const MAX_OWN: usize = 36;

/// A command for a node. Its request id is generated when the command is stored.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// A parcel left.
    Ship(ShipItemsRequest),
    /// Units are missing.
    Short(ReportShortPickRequest),
    /// Goods came.
    Receive(ReceiveStockRequest),
    /// Goods came from another node.
    ReceiveTransfer(ReceiveTransferRequest),
    /// No more goods will come for the inbound.
    Close(CloseInboundRequest),
}

/// A command with the lines of the file that it books.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// Command.
    pub command: Command,
    /// Lines of the file.
    pub lines: BTreeSet<u64>,
    /// Units moved, by item; negative: outbound.
    pub moved: BTreeMap<String, i64>,
}

/// The commands that a document means for a node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// Commands, in order. When one is refused, the later commands are skipped.
    pub steps: Vec<Step>,
    /// Lines that can't be booked, and why.
    pub refused: Vec<(u64, String)>,
}

/// Context for translating a document.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// Node that stands for the warehouse.
    pub node: &'a str,
    /// Text that makes numbers of documents unique: the same for the same file and attempt.
    pub id: &'a str,
    /// Items by the partner's item numbers, from mappings that people maintain and from the node's barcodes.
    pub known: &'a BTreeMap<String, String>,
    /// Lines that were booked before.
    pub booked: &'a BTreeSet<u64>,
}

impl Context<'_> {
    /// The number of a document: the partner's, made unique.
    fn number(&self, own: &str, n: usize) -> String {
        let plain = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '_' | '-');
        let own: String = own.chars().filter(|letter| plain(*letter)).take(MAX_OWN).collect();
        format!("{own}-{}-{n}", self.id).trim_start_matches('-').to_owned()
    }

    /// The existing item that the given codes refer to.
    fn item<'a>(&'a self, codes: &'a [Code], is_there: impl Fn(&str) -> bool) -> Option<&'a str> {
        let own = codes.iter().map(|code| code.number.as_str()).find(|number| is_there(number));
        let kept = || codes.iter().filter_map(|code| self.known.get(&code.number)).map(String::as_str);
        own.or_else(|| kept().find(|item| is_there(item)))
    }
}

/// Formats item codes for people.
fn shown(codes: &[Code]) -> String {
    codes.iter().map(|code| code.number.as_str()).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_documents_are_the_partners_and_unique() {
        let (known, booked) = (BTreeMap::new(), BTreeSet::new());
        let of = Context { node: "dc-1", id: "3fa9.1", known: &known, booked: &booked };
        for (own, expected) in [
            ("NP 20/444", "NP20444-3fa9.1-2"),
            ("", "3fa9.1-2"),
            (&"x".repeat(99), &format!("{}-3fa9.1-2", "x".repeat(36))),
        ] {
            assert_eq!(of.number(own, 2), expected);
        }
    }
}

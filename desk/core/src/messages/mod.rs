//! Messages to customers: decides which messages an order needs, and composes their texts.
//!
//! ```text
//!   facts of an order, messages that were written ── due ──▶ further messages
//!   people's template, the shell's values ── text ──▶ subject, plain part, blocks of the HTML part
//! ```
//!
//! Must not know: how mail is sent, addresses, how dates and amounts are formatted.

mod backorders;
mod due;
mod text;
mod usual;

pub use backorders::{Backorder, expected_day, expected_days_of};
pub use due::{Due, Terms, Written, days_of, due};
pub use text::{Block, Letter, Span, Value, Values, check, write};
pub use usual::usual;

/// Kind of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The order was accepted.
    Ordered,
    /// An order for replacement or re-sent goods was accepted.
    Replaced,
    /// The order costs more than was paid, and waits for the rest.
    Due,
    /// Goods are ready for pickup.
    Ready,
    /// Goods will arrive later than promised.
    Late,
    /// A parcel left.
    Shipped,
    /// A refund is paid.
    Refunded,
    /// The page of the order has a new link.
    Linked,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Self; 8] = [
        Self::Ordered,
        Self::Replaced,
        Self::Due,
        Self::Ready,
        Self::Late,
        Self::Shipped,
        Self::Refunded,
        Self::Linked,
    ];

    /// Its name in requests and records.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Ordered => "ordered",
            Self::Replaced => "replaced",
            Self::Due => "due",
            Self::Ready => "ready",
            Self::Late => "late",
            Self::Shipped => "shipped",
            Self::Refunded => "refunded",
            Self::Linked => "linked",
        }
    }

    /// The kind with a name.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.word() == word)
    }

    /// Placeholders that its text may name.
    #[must_use]
    pub fn placeholders(self) -> &'static [&'static str] {
        match self {
            Self::Ordered => &["name", "order", "shop", "link", "goods", "total", "day", "reference"],
            Self::Replaced => &["name", "order", "shop", "link", "goods", "day", "replaced", "due", "back"],
            Self::Ready => &["name", "order", "shop", "link", "goods", "site", "code", "until", "age"],
            Self::Late => &["name", "order", "shop", "link", "goods", "day"],
            Self::Shipped => &["name", "order", "shop", "link", "goods", "carrier", "tracking", "track", "day"],
            Self::Refunded => &["name", "order", "shop", "link", "amount"],
            Self::Due | Self::Linked => &["name", "order", "shop", "link"],
        }
    }
}

//! The port of card readers at tills.
//!
//! ```text
//!   prepare ──▶ start ──▶ status … ──▶ approved ── the till books its sale ──▶ capture ──▶ refund
//!                 ▲          └──▶ declined ──┘        └── no sale ──▶ cancel
//!                 └───────────────────┘
//! ```
//!
//! An `Err` means that the outcome is unknown. So every method may be repeated, and looks at the provider's state before it acts.
//! Must not know: sales, tills.

use stockmesh_proto::desk::v1::CardReader;

/// A payment at a reader.
#[derive(Clone, Debug, Default)]
pub struct Attempt {
    pub site: String,
    /// Unique at the site.
    pub id: String,
    /// The sale or order.
    pub document_id: String,
    pub reader: String,
    pub currency_code: String,
    pub minor: i64,
    /// The provider's id; empty: it has given none yet.
    pub reference: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The reader is not working on it.
    Idle,
    Waiting,
    /// It may be started again.
    Declined {
        why: String,
    },
    Approved {
        reference: String,
        card_text: String,
    },
    Cancelled,
}

/// A capture or a refund.
#[derive(Clone, Debug)]
pub struct Movement {
    /// The same for each repeat.
    pub key: String,
    pub site: String,
    pub reference: String,
    pub currency_code: String,
    pub minor: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Settled {
    Done,
    /// The provider is still at it.
    Pending,
    Refused {
        why: String,
    },
}

#[tonic::async_trait]
pub trait CardReaders: Send + Sync {
    async fn list(&self) -> Result<Vec<CardReader>, String>;

    /// The reference under which a payment will be made, or why it can't be. It is empty where a provider gives one only with its approval.
    async fn prepare(&self, attempt: &Attempt) -> Result<Result<String, String>, String>;

    /// Has the reader ask for a card, unless it is asking already or has one.
    async fn start(&self, attempt: &Attempt) -> Result<Progress, String>;

    async fn status(&self, attempt: &Attempt) -> Result<Progress, String>;

    /// Has the reader stop asking. A card that it has taken stays approved.
    async fn stop(&self, attempt: &Attempt) -> Result<Progress, String>;

    /// Stops the reader, and releases the authorisation. A captured payment stays approved.
    async fn cancel(&self, attempt: &Attempt) -> Result<Progress, String>;

    /// Captures an authorisation of this site and amount.
    async fn capture(&self, movement: &Movement) -> Result<Settled, String>;

    /// Pays a part of a captured payment back.
    async fn pay_back(&self, movement: &Movement) -> Result<Settled, String>;
}

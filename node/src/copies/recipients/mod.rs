//! Recipients: the names and addresses for this node's orders, and the hashes of customers' pickup codes.
//!
//! Recipients come from the desk, not from feeds. They are kept in a separate file, because the state, the feed and backups never erase data. While
//! the desk is unreachable, the node uses the recipients that it has. A recipient is deleted thirty days after its order was done, or at once when
//! the customer is erased at the desk.
//!
//! ```text
//!   new work ──▶ file: to be asked ──▶ fetch ──▶ desk (FetchRecipients) ──▶ file ──▶ labels, packing slips, pickups
//!   packed parcel ──▶ labels ──▶ desk (RequestLabel) ──▶ file ──▶ printer
//! ```
//!
//! Must not know: stock, print formats.

mod fetch;
mod file;
mod kept_labels;
mod labels;
pub(crate) mod notes;
mod old_words;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use stockmesh_proto::address;
use stockmesh_proto::common::v1::PickupCode;
use stockmesh_proto::desk::v1::OrderRecipient;
use stockmesh_service::Cluster;
use stockmesh_service::link::LinkState;
use stockmesh_types::OrderId;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

pub use fetch::{Fetching, follow};
use file::File;
pub use labels::{Taken, Wanted, follow_labels};

use super::side_file::FileError;

/// How long a label waits for the desk at most.
const PATIENCE: Duration = Duration::from_secs(3);
/// Interval between two requests about an order while somebody waits.
const AGAIN: Duration = Duration::from_millis(200);

/// The recipient of an order, as far as the node knows.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "most orders have a recipient")]
pub enum Known {
    /// The desk has not answered yet.
    NotYet,
    /// The desk knows no recipient, or erased them.
    Nobody,
    /// Name and address.
    Recipient(OrderRecipient),
}

impl Known {
    /// Lines of the name and address for printing; none if the recipient is unknown.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let Self::Recipient(recipient) = self else { return Vec::new() };
        let address = recipient.address.as_ref().map(address::lines).unwrap_or_default();
        std::iter::once(recipient.name.clone()).chain(address).filter(|line| !line.is_empty()).collect()
    }
}

/// The recipients of one node's orders. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Recipients {
    file: Arc<File>,
    link: Arc<LinkState>,
    /// Wakes the fetch task when somebody waits for an answer.
    wanted: Arc<Notify>,
    /// Number of requests to the desk so far.
    rounds: watch::Sender<u64>,
    /// The desk, for questions about labels; `None`: a test without one.
    desk: Option<Cluster>,
}

impl Recipients {
    /// Opens or creates the file. An unreadable file is replaced, because the desk has the same data.
    ///
    /// # Errors
    /// The file failed.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let file = Arc::new(File::open(path)?);
        Ok(Self { file, link: Arc::default(), wanted: Arc::default(), rounds: watch::Sender::new(0), desk: None })
    }

    /// With a desk to ask for carriers' labels.
    #[must_use]
    pub fn with_desk(self, desk: &Cluster) -> Self {
        Self { desk: Some(desk.with_deadline(labels::DEADLINE)), ..self }
    }

    /// The link to the desk.
    #[must_use]
    pub fn link(&self) -> &LinkState {
        &self.link
    }

    /// Runs `work` on the file, on a blocking thread.
    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&File) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, FileError> {
        let file = Arc::clone(&self.file);
        self.file.side.unblock(move || Ok(work(&file)?)).await
    }

    /// Recipients of some orders, in their order.
    ///
    /// # Errors
    /// The file failed.
    pub async fn known(&self, orders: Vec<String>) -> Result<Vec<Known>, FileError> {
        self.with(move |file| orders.iter().map(|order| file.known(order)).collect()).await
    }

    /// The hash of the code that the desk sends to an order's customer; `None`: the desk sends no code, or has not answered yet.
    ///
    /// # Errors
    /// The file failed.
    pub async fn pickup_code(&self, order: &str) -> Result<Option<PickupCode>, FileError> {
        let order = order.to_owned();
        self.with(move |file| file.pickup_code(&order)).await
    }

    /// The current recipient of an order that is about to ship. Asks the desk and waits a few seconds. Without an answer, returns the stored
    /// recipient.
    ///
    /// # Errors
    /// The file failed.
    pub async fn awaited(&self, order: &OrderId) -> Result<Known, FileError> {
        let (end, mut rounds) = (Instant::now() + PATIENCE, self.rounds.subscribe());
        loop {
            let wanted = order.clone();
            self.with(move |file| file.ask(&wanted)).await?;
            if !self.is_down() {
                self.wanted.notify_one();
                // After a timeout the file still shows that there is no answer.
                let _ = tokio::time::timeout_at(end, rounds.changed()).await;
            }
            let wanted = order.clone();
            let look = self.with(move |file| Ok((file.known(wanted.as_str())?, file.asks_ms(&wanted)?)));
            let (known, asks_ms) = look.await?;
            // A desk that lost the order has no newer address.
            let is_answered = asks_ms.is_none_or(|asks_ms| asks_ms > 0 && known != Known::NotYet);
            if is_answered || self.is_down() || Instant::now() >= end {
                return Ok(known);
            }
            // The desk hears of an order a moment after the node.
            tokio::time::sleep(AGAIN).await;
        }
    }

    fn is_down(&self) -> bool {
        let link = self.link.snapshot();
        !link.connected && !link.last_error.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::{FetchRecipientsResponse, PostalAddress};

    use super::*;

    #[tokio::test]
    async fn a_label_has_the_address_that_was_mended_a_moment_ago() {
        let dir = tempfile::tempdir().unwrap();
        let recipients = Recipients::open(&dir.path().join("r")).unwrap();
        let order = OrderId::new("o-1").unwrap();
        let answer = |name: &str| {
            let recipient = OrderRecipient { order_id: "o-1".into(), name: name.into(), ..OrderRecipient::default() };
            FetchRecipientsResponse { recipients: vec![recipient], ..FetchRecipientsResponse::default() }
        };
        recipients.file.want(std::slice::from_ref(&order)).unwrap();
        recipients.file.take(&[], &answer("old"), 0).unwrap();
        // The next round asks the desk about orders that are due.
        let round = async {
            recipients.wanted.notified().await;
            let (due, _) = recipients.file.due(0, 10).unwrap();
            assert_eq!(due, ["o-1"]);
            recipients.file.take(&due, &answer("new"), 0).unwrap();
            recipients.rounds.send_modify(|rounds| *rounds += 1);
        };
        let (known, ()) = tokio::join!(recipients.awaited(&order), round);
        assert_eq!(known.unwrap().lines(), ["new"]);
        recipients.link.down("the link is cut");
        assert_eq!(recipients.awaited(&order).await.unwrap().lines(), ["new"], "what is known here");
    }

    #[test]
    fn paper_shows_what_is_known() {
        let address =
            PostalAddress { lines: vec!["2 Example Road".into()], city: "Leeds".into(), ..PostalAddress::default() };
        let recipient =
            |name: &str, address| OrderRecipient { name: name.into(), address, ..OrderRecipient::default() };
        for (known, lines) in [
            (Known::NotYet, ""),
            (Known::Nobody, ""),
            (Known::Recipient(recipient("J. Example", None)), "J. Example"),
            (Known::Recipient(recipient("J. Example", Some(address.clone()))), "J. Example|2 Example Road|Leeds"),
            (Known::Recipient(recipient("", Some(address))), "2 Example Road|Leeds"),
        ] {
            assert_eq!(known.lines().join("|"), lines);
        }
    }
}

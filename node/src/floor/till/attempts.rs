//! Payments at a till's card reader. Each attempt is stored before any call, and again after each answer, so it goes on after a reload or a restart.
//!
//! ```text
//!   Starting ──▶ Waiting ──▶ Approved ──▶ Spent (its sale is booked, and the desk captures it)
//!      ▲            ▼           ▼
//!      └──────── Declined ──▶ Cancelling ──▶ Cancelled
//! ```
//!
//! An approval only holds money, so a cashier may always give an attempt up, even while its outcome is unknown: the hold is released once the
//! provider answers. Must not know: the provider, baskets.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use prost::Message;
use rusqlite::{params, params_from_iter};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::{ReaderState, ReaderVerb, UseCardReaderRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{NodeId, OrderId, Reason, Reject, RejectKind};
use tokio::sync::{OwnedMutexGuard, watch};

use crate::copies::polling::{Round, poll};
use crate::floor::Floor;
use crate::floor::desk::{SLOW, ask};
use crate::floor::receipts::journal::{Journal, decoded};

pub(in crate::floor) const TABLES: &str = "
CREATE TABLE IF NOT EXISTS attempt (id TEXT PRIMARY KEY, is_open INTEGER NOT NULL, asked_ms INTEGER NOT NULL, body BLOB NOT NULL) STRICT;
CREATE INDEX IF NOT EXISTS attempt_by_time ON attempt (is_open, asked_ms);
";
/// How long a reader asks for a card. Providers send no event if nobody presents one.
const CARD_MS: i64 = 60_000;
/// Least age at which the end of the day releases an approval: its sale may wait on a tablet without Wi-Fi.
const UNSENT_MS: i64 = 3_600_000;
const RELEASE_WAIT: Duration = Duration::from_secs(2);
/// How long an attempt is remembered after its end.
const REMEMBERED_MS: i64 = 30 * 24 * 3_600_000;

/// The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub(in crate::floor) enum Stage {
    Starting = 0,
    Waiting = 1,
    Declined = 2,
    Approved = 3,
    Spent = 4,
    Cancelling = 5,
    Cancelled = 6,
}

#[derive(Clone, PartialEq, Message)]
pub(in crate::floor) struct Attempt {
    #[prost(string, tag = "1")]
    pub id: String,
    /// The sale or order.
    #[prost(string, tag = "2")]
    pub document_id: String,
    #[prost(string, tag = "3")]
    pub reader: String,
    #[prost(message, required, tag = "4")]
    pub amount: Money,
    #[prost(enumeration = "Stage", tag = "5")]
    pub stage: i32,
    /// When a card was last asked for.
    #[prost(int64, tag = "6")]
    pub asked_ms: i64,
    /// The provider has been asked for the reference, and has answered.
    #[prost(bool, tag = "7")]
    pub is_prepared: bool,
    #[prost(string, tag = "8")]
    pub reference: String,
    #[prost(string, tag = "9")]
    pub card_text: String,
    /// Why it was declined; empty: no card was presented.
    #[prost(string, tag = "10")]
    pub why: String,
    /// The last call got no answer.
    #[prost(bool, tag = "11")]
    pub is_unknown: bool,
}

impl Attempt {
    /// The next call to the provider.
    fn verb(&self, now_ms: i64) -> Option<ReaderVerb> {
        match self.stage() {
            Stage::Starting | Stage::Waiting if now_ms - self.asked_ms > CARD_MS => Some(ReaderVerb::Stop),
            Stage::Starting if !self.is_prepared => Some(ReaderVerb::Prepare),
            Stage::Starting => Some(ReaderVerb::Start),
            Stage::Waiting => Some(ReaderVerb::Status),
            Stage::Cancelling => Some(ReaderVerb::Cancel),
            Stage::Declined | Stage::Approved | Stage::Spent | Stage::Cancelled => None,
        }
    }

    /// The stage after an answer.
    fn after(&self, verb: ReaderVerb, state: ReaderState) -> Stage {
        match (verb, state) {
            (_, ReaderState::Unspecified) | (ReaderVerb::Prepare, ReaderState::Idle) => self.stage(),
            (_, ReaderState::Cancelled) => Stage::Cancelled,
            (ReaderVerb::Cancel, ReaderState::Approved) => Stage::Spent,
            (ReaderVerb::Cancel, _) => Stage::Cancelling,
            (_, ReaderState::Approved) => Stage::Approved,
            (_, ReaderState::Waiting) => Stage::Waiting,
            (_, ReaderState::Idle | ReaderState::Declined) => Stage::Declined,
        }
    }
}

/// Lets one caller at a time work on an attempt.
#[derive(Default)]
pub(in crate::floor) struct Turns(Mutex<BTreeMap<String, Weak<tokio::sync::Mutex<()>>>>);

impl Turns {
    async fn take(&self, node: &NodeId, id: &str) -> OwnedMutexGuard<()> {
        let turn = {
            let (mut all, key) = (self.0.lock().unwrap_or_else(PoisonError::into_inner), format!("{node} {id}"));
            all.retain(|_, turn| turn.strong_count() > 0);
            let turn = all.get(&key).and_then(Weak::upgrade).unwrap_or_default();
            all.insert(key, Arc::downgrade(&turn));
            turn
        };
        turn.lock_owned().await
    }
}

/// The attempts of a site.
pub(in crate::floor) struct Attempts<'a> {
    floor: &'a Floor,
    node: &'a NodeId,
    journal: &'a Journal,
}

impl Floor {
    pub(in crate::floor) fn attempts<'a>(&'a self, node: &'a NodeId) -> Result<Attempts<'a>, Reject> {
        let journal = self.journals.get(node).ok_or_else(|| Reject::new(Reason::NoPrice, "this site has no till"))?;
        Ok(Attempts { floor: self, node, journal })
    }
}

impl Attempts<'_> {
    async fn select(&self, clause: &'static str, value: Option<String>) -> Result<Vec<Attempt>, Reject> {
        let read = move |file: &mut rusqlite::Connection| {
            let mut select = file.prepare_cached(&format!("SELECT body FROM attempt WHERE {clause}"))?;
            select.query_map(params_from_iter(value), |row| decoded(&row.get::<_, Vec<u8>>(0)?))?.collect()
        };
        self.journal.with(read).await
    }

    pub async fn find(&self, id: &str) -> Result<Option<Attempt>, Reject> {
        Ok(self.select("id = ?1", Some(id.to_owned())).await?.pop())
    }

    /// A till's attempt for a sale or order that may still end in a payment.
    pub async fn under_way(&self, drawer: &str, document_id: &str) -> Result<Option<Attempt>, Reject> {
        let is_own = |one: &Attempt| one.document_id == document_id && one.id.split('.').next() == Some(drawer);
        let goes_on = |one: &Attempt| matches!(one.stage(), Stage::Starting | Stage::Waiting | Stage::Approved);
        Ok(self.open().await?.into_iter().filter(is_own).find(goes_on))
    }

    async fn open(&self) -> Result<Vec<Attempt>, Reject> {
        self.select("is_open = 1", None).await
    }

    async fn store(&self, attempt: &Attempt) -> Result<(), Reject> {
        let (one, is_open) = (attempt.clone(), !matches!(attempt.stage(), Stage::Spent | Stage::Cancelled));
        let sql = "REPLACE INTO attempt VALUES (?1, ?2, ?3, ?4)";
        self.journal
            .with(move |file| file.execute(sql, params![one.id, is_open, one.asked_ms, one.encode_to_vec()]))
            .await
            .map(drop)
    }

    /// Begins an attempt, or goes on with it. `again` asks for another card after a decline.
    pub async fn pay(&self, asked: Attempt, again: bool) -> Result<Attempt, Reject> {
        OrderId::check(&asked.id).and(OrderId::check(&asked.document_id))?;
        let _turn = self.floor.card_turns.take(self.node, &asked.id).await;
        let known = self.find(&asked.id).await?;
        let mut attempt = match known.clone() {
            None if asked.amount.minor <= 0 => {
                return Err(Reject::new(Reason::InvalidValue, "a payment is above 0").field("amount"));
            }
            None if asked.reader.is_empty() => {
                return Err(Reject::new(Reason::InvalidValue, "this till has no card reader"));
            }
            None => Attempt { asked_ms: now_ms(), ..asked },
            Some(known)
                if known.amount != asked.amount && !matches!(known.stage(), Stage::Cancelling | Stage::Cancelled) =>
            {
                return Err(Reject::new(Reason::InvalidValue, "this payment was begun with another amount: cancel it"));
            }
            Some(known) if again && known.stage() == Stage::Declined => {
                Attempt { stage: Stage::Starting.into(), asked_ms: now_ms(), ..known }
            }
            Some(known) => known,
        };
        if known.as_ref() != Some(&attempt) {
            self.store(&attempt).await?;
        }
        self.advance(&mut attempt).await?;
        Ok(attempt)
    }

    /// Makes the calls that the attempt needs now. The reference is stored before any reader hears of it.
    async fn advance(&self, attempt: &mut Attempt) -> Result<(), Reject> {
        while let Some(verb) = attempt.verb(now_ms()) {
            let before = attempt.clone();
            let Attempt { id: attempt_id, document_id, reader, amount, reference, .. } = attempt.clone();
            let (node, amount) = (self.node.to_string(), Some(amount));
            let request =
                UseCardReaderRequest { node, verb: verb.into(), attempt_id, document_id, reader, amount, reference };
            let answer = match verb {
                ReaderVerb::Stop | ReaderVerb::Cancel if !attempt.is_prepared => None,
                _ => Some(ask!(self.floor.desk, SLOW, use_card_reader, request)),
            };
            attempt.is_unknown = false;
            match answer {
                None => attempt.set_stage(if verb == ReaderVerb::Cancel { Stage::Cancelled } else { Stage::Declined }),
                Some(Ok(answer)) if answer.state() != ReaderState::Unspecified => {
                    attempt.set_stage(attempt.after(verb, answer.state()));
                    attempt.is_prepared |= answer.state() == ReaderState::Idle;
                    let why = if verb == ReaderVerb::Stop { String::new() } else { answer.why };
                    (attempt.reference, attempt.card_text, attempt.why) = (answer.reference, answer.card_text, why);
                }
                // Nothing exists at the provider yet, so a refusal is an outcome.
                Some(Err(reject)) if verb == ReaderVerb::Prepare && reject.reason.kind() != RejectKind::Unavailable => {
                    attempt.set_stage(Stage::Declined);
                    attempt.why = reject.message;
                }
                Some(failure) => {
                    let why = failure.map_or_else(|reject| reject.message, |answer| answer.why);
                    if !before.is_unknown {
                        tracing::info!(node = %self.node, attempt = attempt.id, why, "the card provider does not answer");
                    }
                    attempt.is_unknown = true;
                }
            }
            if *attempt != before {
                self.store(attempt).await?;
            }
            if verb != ReaderVerb::Prepare || attempt.is_unknown {
                break;
            }
        }
        Ok(())
    }

    /// Whether the attempt's sale is booked with this payment.
    async fn has_sale(&self, attempt: &Attempt) -> Result<bool, Reject> {
        let (id, reference) = (OrderId::new(&attempt.document_id)?, attempt.reference.clone());
        let look = move |view: &crate::writer::View<'_>| match view.archive.document(DocumentKind::Sale, &id) {
            Some(Document::Sale(sale)) => {
                Ok(sale.details.unwrap_or_default().tenders.iter().any(|part| part.reference == reference))
            }
            _ => Ok(false),
        };
        Ok(!attempt.reference.is_empty() && self.floor.hosted(self.node)?.node.read(look).await?)
    }

    /// Ends an attempt: its money is spent, or else is to be released. An unknown one can't begin any more.
    pub async fn end(&self, id: &str, is_spent: bool) -> Result<(), Reject> {
        OrderId::check(id)?;
        let _turn = self.floor.card_turns.take(self.node, id).await;
        let unknown =
            Attempt { id: id.to_owned(), document_id: id.to_owned(), asked_ms: now_ms(), ..Attempt::default() };
        let mut attempt = self.find(id).await?.unwrap_or(unknown);
        if !matches!(attempt.stage(), Stage::Spent | Stage::Cancelled) {
            attempt.set_stage(if is_spent || self.has_sale(&attempt).await? {
                Stage::Spent
            } else {
                Stage::Cancelling
            });
            self.store(&attempt).await?;
        }
        Ok(())
    }

    /// Gives an attempt up, and frees its reader. If the provider is slow, the sweep goes on with that.
    pub async fn release(&self, id: &str) -> Result<(), Reject> {
        self.end(id, false).await?;
        tokio::time::timeout(RELEASE_WAIT, self.go_on(id)).await.unwrap_or(Ok(()))
    }

    /// Makes the calls that an attempt needs while nobody asks about it.
    async fn go_on(&self, id: &str) -> Result<(), Reject> {
        let _turn = self.floor.card_turns.take(self.node, id).await;
        let Some(mut attempt) = self.find(id).await? else { return Ok(()) };
        // Only a till that is still there may have a reader ask for a card.
        if matches!(attempt.verb(now_ms()), Some(ReaderVerb::Stop | ReaderVerb::Cancel)) {
            self.advance(&mut attempt).await?;
        }
        Ok(())
    }

    async fn sweep(&self) -> Round {
        let (clock, now) = (self.floor.clock(self.node), now_ms());
        for attempt in self.open().await? {
            let is_left_over = now - attempt.asked_ms > UNSENT_MS && clock.day(attempt.asked_ms) != clock.day(now);
            if is_left_over || self.has_sale(&attempt).await? {
                self.end(&attempt.id, false).await?;
            }
            self.go_on(&attempt.id).await?;
        }
        let sql = "DELETE FROM attempt WHERE is_open = 0 AND asked_ms < ?1";
        self.journal.with(move |file| file.execute(sql, [now - REMEMBERED_MS])).await?;
        Ok(())
    }
}

/// Stops readers that wait too long, and releases approvals that have no sale, until shutdown.
pub(in crate::floor) async fn follow(floor: &Floor, stopping: watch::Receiver<bool>) {
    let mut sites = Vec::new();
    for node in floor.journals.keys() {
        sites.push(poll(
            node,
            "card payments",
            move || async move { floor.attempts(node)?.sweep().await },
            stopping.clone(),
        ));
    }
    futures::future::join_all(sites).await;
}

//! Simulated finance: the real books over in-memory records. Only complete batches survive a stop.
//!
//! This matches the service, where a batch and its cursors are one transaction. Office documents arrive alongside the feeds and are answered once
//! they are durable.
//!
//! Must not know: how the network delivers entries to finance.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{Issuer, Stage, order_key};
use stockmesh_finance_core::settings::practice;
use stockmesh_finance_core::{Books, Offered, PostError, Settings, Source};
use stockmesh_proto::common::v1::{OrderAccount, Principal, PrincipalKind};
use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry, OfficeFact, PaymentTender};
use stockmesh_types::{Currency, FeedId, LegalEntity, LogTime, OrderAccount as Account, Reject};

use super::payments::DESK;
use super::{Broken, Checked, Mutant};

/// Most runs post fewer facts than this. Facts are large, so growing their list is costly.
const FACTS: usize = 4_096;

/// A fact as it was posted.
pub(super) struct Arrived {
    pub(super) source: Source,
    pub(super) entry: FeedEntry,
    pub(super) body: EntryBody,
    pub(super) time_ms: i64,
}

/// A fact that is at least partly in suspense.
pub(super) struct Waiting {
    pub(super) participant: String,
    pub(super) stage: Stage,
    pub(super) reason: String,
    /// As it was sent.
    pub(super) fact: Fact,
}

impl Waiting {
    /// Its revenue, refund or return is not in the books.
    pub(super) fn lacks_money(&self) -> bool {
        matches!(self.stage, Stage::Whole | Stage::Revenue | Stage::ReturnOrigin)
    }
}

/// A submitted office document.
#[derive(Clone)]
pub(super) struct Handed {
    pub(super) request_id: String,
    pub(super) person: &'static str,
    pub(super) document: Document,
}

pub(super) struct Ledger {
    books: Option<Books<MemoryRecords>>,
    /// Records that are durable while the process is down.
    stored: MemoryRecords,
    pub(super) cursors: BTreeMap<FeedId, Head>,
    /// Cursors of the unwritten batch.
    batch: BTreeMap<FeedId, Head>,
    posting: Vec<Arrived>,
    /// Facts that are posted durably, in the order of their posting.
    pub(super) posted: Vec<Arrived>,
    /// Positions in `posted`, by feed.
    archive: BTreeMap<FeedId, Vec<usize>>,
    /// Last entry of each feed that was posted.
    ends: BTreeMap<FeedId, u64>,
    /// Documents that wait for their batch, and documents that were answered.
    handed: Vec<Handed>,
    /// Requests whose document was posted, unlike those that only doubled another request.
    pub(super) taken: BTreeSet<String>,
    pub(super) acknowledged: Vec<Handed>,
    office_time_ms: i64,
    /// The coordinator incarnation that was last met durably. `follows` is the incarnation followed since the process started.
    pub(super) met: u32,
    pub(super) follows: Option<u32>,
    pub(super) paused_until: i64,
    pub(super) mutant: Mutant,
}

fn broken(what: impl Into<String>) -> Broken {
    Broken { invariant: "books_balance", what: what.into() }
}

/// Each legal entity keeps its books in its own currency, and does business in pounds. One entity writes invoices.
pub(super) fn settings(mutant: Mutant) -> Settings {
    let own = [("uk", "GBP"), ("ie", "EUR")];
    let currencies =
        own.iter().filter_map(|(entity, code)| LegalEntity::new(entity).ok().zip(Currency::new(code).ok()));
    let invoicing = LegalEntity::new("uk").map(|entity| (entity, Issuer::default()));
    Settings {
        functional_currencies: currencies.collect(),
        invoicing: invoicing.into_iter().collect(),
        practice: if mutant == Mutant::BooksBelieveTerms { practice::DESK_BELIEVED - 1 } else { practice::PRESENT },
        ..Settings::default()
    }
}

/// The feed of the office's documents.
pub(super) fn office_feed() -> FeedId {
    FeedId { participant: "office/main".to_owned(), destination: String::new(), epoch: 1 }
}

/// The day on which a document is submitted. Months are closed on their last day. Here they continue afterwards, so that later facts of a closed
/// month test the close.
fn day_of(document: &Document, time_ms: i64) -> String {
    let ends = match document {
        Document::PeriodSoftClosed(closed) => Period::parse(&closed.period).ok().map(Period::last_day),
        _ => None,
    };
    ends.unwrap_or_else(|| LogTime(time_ms).date()).to_string()
}

impl Ledger {
    pub(super) fn new(mutant: Mutant) -> Self {
        Self {
            books: None,
            stored: MemoryRecords::default(),
            cursors: BTreeMap::new(),
            batch: BTreeMap::new(),
            posting: Vec::new(),
            posted: Vec::with_capacity(FACTS),
            archive: BTreeMap::new(),
            ends: BTreeMap::new(),
            handed: Vec::new(),
            taken: BTreeSet::new(),
            acknowledged: Vec::new(),
            office_time_ms: 0,
            met: 1,
            follows: None,
            paused_until: 0,
            mutant,
        }
    }

    pub(super) fn is_up(&self) -> bool {
        self.books.is_some()
    }

    pub(super) fn start(&mut self) -> Checked {
        let records = std::mem::take(&mut self.stored);
        self.books = Some(Books::open(records, settings(self.mutant)).map_err(|error| broken(error.to_string()))?);
        self.follows = None;
        Ok(())
    }

    /// Stops the process, losing the unwritten batch.
    pub(super) fn crash(&mut self) -> usize {
        if let Some(mut books) = self.books.take() {
            self.stored = std::mem::take(books.records());
        }
        self.batch.clear();
        let gone = self.posting.len();
        self.posting.clear();
        self.handed.clear();
        self.paused_until = 0;
        gone
    }

    /// How far a feed is posted, the batch included.
    fn head(&self, feed: &FeedId) -> Head {
        self.batch.get(feed).or_else(|| self.cursors.get(feed)).copied().unwrap_or(Head::START)
    }

    /// How far a feed is posted durably.
    pub(super) fn cursor(&self, feed: &FeedId) -> Head {
        self.cursors.get(feed).copied().unwrap_or(Head::START)
    }

    /// Up to `count` durably posted entries of a feed after `after`, as they arrived.
    pub(super) fn archived(&self, feed: &FeedId, after: u64, count: usize) -> Vec<FeedEntry> {
        let positions = self.archive.get(feed).map(Vec::as_slice).unwrap_or_default();
        let first = positions.partition_point(|at| self.posted[*at].source.seq <= after);
        positions[first..].iter().take(count).map(|at| self.posted[*at].entry.clone()).collect()
    }

    /// Meets an incarnation of the coordinator group. Earlier incarnations end once this is durable.
    pub(super) fn meet(&mut self, feed: &FeedId) {
        let head = self.head(feed);
        self.batch.insert(feed.clone(), head);
    }

    /// Whether a later incarnation of the coordinator group was met. Messages of earlier incarnations are ignored.
    fn is_over(&self, feed: &FeedId) -> bool {
        let later = |other: &FeedId| other.participant == feed.participant && other.epoch > feed.epoch;
        feed.participant.starts_with("coordinator/") && self.batch.keys().chain(self.cursors.keys()).any(later)
    }

    /// Posts arrived entries of a feed.
    pub(super) fn post(&mut self, true_ms: i64, feed: &FeedId, entries: &[FeedEntry]) -> Checked {
        if self.is_over(feed) {
            return Ok(());
        }
        let mut head = self.head(feed);
        let Some(books) = &mut self.books else { return Ok(()) };
        for entry in entries {
            let mut next = head;
            let mut body = match next.accept(feed, entry) {
                Ok(Some(body)) => body,
                Ok(None) => continue,
                Err(ChainError::Gap { .. }) => return Ok(()),
                Err(error) => return Err(Broken { invariant: "feeds_unbroken", what: error.to_string() }),
            };
            if self.mutant == Mutant::BooksMisreadReceipts
                && let Some(Fact::StockReceived(receipt)) = &mut body.fact
            {
                receipt.lines.iter_mut().for_each(|line| line.quantity += 1);
            }
            if self.mutant == Mutant::BooksWriteReversalsOff
                && let Some(Fact::StockWrittenOff(written_off)) = &mut body.fact
            {
                written_off.reversed = None;
            }
            misread_money(self.mutant, &mut body.fact);
            let source = Source { feed: feed.clone(), seq: entry.seq };
            if self.mutant == Mutant::BooksSkipFact && entry.seq % 23 == 0 {
                self.posting.push(Arrived { source, entry: entry.clone(), body, time_ms: true_ms });
                head = next;
                self.batch.insert(feed.clone(), head);
                continue;
            }
            match books.post(&source, &entry.body, &body, true_ms) {
                Ok(()) => {}
                Err(PostError::Fault(fault)) => return Err(broken(fault.to_string())),
                Err(unknown @ PostError::UnknownFact(_)) => return Err(broken(unknown.to_string())),
            }
            self.posting.push(Arrived { source, entry: entry.clone(), body, time_ms: true_ms });
            head = next;
            if let Some(cursor) = self.batch.get_mut(feed) {
                *cursor = head;
            } else {
                self.batch.insert(feed.clone(), head);
            }
        }
        Ok(())
    }

    /// Posts a submitted document, or refuses it with nothing changed. The answer comes once the document is durable.
    pub(super) fn take(&mut self, true_ms: i64, handed: Handed) -> Result<Result<Offered, Reject>, Broken> {
        let feed = office_feed();
        let mut head = self.head(&feed);
        let time_ms = true_ms.max(self.office_time_ms);
        let Handed { request_id, person, document } = &handed;
        let principal = Principal { kind: PrincipalKind::User.into(), id: (*person).to_owned() };
        let body = EntryBody {
            time_ms,
            business_date: day_of(document, time_ms),
            principal: Some(principal),
            request_id: request_id.clone(),
            fact: Some(Fact::OfficeFact(OfficeFact { document: Some(document.clone()), ..OfficeFact::default() })),
            ..EntryBody::default()
        };
        // The feed has the encoded document.
        let body = EntryBody::decode(body.encode_to_vec().as_slice()).map_err(|error| broken(error.to_string()))?;
        let source = Source { feed: feed.clone(), seq: head.seq + 1 };
        let Some(books) = &mut self.books else { return Ok(Ok(Offered::Repeated)) };
        let offered = books.offer(&source, &body).map_err(|fault| broken(fault.to_string()))?;
        if offered == Ok(Offered::Taken) {
            let entry = head.append(&feed, &body);
            self.posting.push(Arrived { source, entry, body, time_ms: true_ms });
            self.batch.insert(feed, head);
            self.office_time_ms = time_ms;
            self.taken.insert(request_id.clone());
        }
        if offered.is_ok() {
            self.handed.push(handed);
        }
        Ok(offered)
    }

    /// Writes the batch with its cursors.
    pub(super) fn write(&mut self) -> Checked {
        let is_empty = self.batch.is_empty() && self.handed.is_empty();
        let Some(books) = self.books.as_mut().filter(|_| !is_empty) else { return Ok(()) };
        let mut changes = books.take_changes();
        if self.mutant == Mutant::BooksForgetCloses {
            changes.meta.closed.clear();
        }
        books.records().write(changes);
        if self.mutant == Mutant::BooksForgetCloses {
            let records = std::mem::take(books.records());
            *books = Books::open(records, settings(self.mutant)).map_err(|error| broken(error.to_string()))?;
        }
        let batch = std::mem::take(&mut self.batch);
        let lives = batch.keys().filter(|feed| feed.participant.starts_with("coordinator/")).map(|feed| feed.epoch);
        self.met = self.met.max(lives.max().and_then(|life| u32::try_from(life).ok()).unwrap_or(1));
        if self.mutant != Mutant::BooksWithoutCursors {
            self.cursors.extend(batch);
        }
        for arrived in self.posting.drain(..) {
            super::invariants::movements_posted_once::posted(&mut self.ends, &arrived.source)?;
            let positions = match self.archive.get_mut(&arrived.source.feed) {
                Some(positions) => positions,
                None => self.archive.entry(arrived.source.feed.clone()).or_default(),
            };
            positions.push(self.posted.len());
            self.posted.push(arrived);
        }
        self.acknowledged.append(&mut self.handed);
        Ok(())
    }

    /// Whether nothing waits to be written. Payment movements don't count.
    pub(super) fn is_quiet(&self) -> bool {
        self.batch.keys().all(|feed| feed.participant == DESK) && self.handed.is_empty()
    }

    /// An order's account as posted so far, with payments according to its terms; `None`: the order is unknown.
    pub(super) fn account(&mut self, order_id: &str) -> Option<OrderAccount> {
        self.accounts(order_id).map(|(by_terms, _)| OrderAccount::from(&by_terms))
    }

    /// That account, and the account with the money that actually changed hands.
    pub(super) fn accounts(&mut self, order_id: &str) -> Option<(Account, Account)> {
        let (key, records) = (order_key(order_id), self.records());
        let sale = records.sales.get(&key)?;
        let lines = sale.lines.iter().filter_map(|line| records.sale_lines.get(&(key.clone(), *line)).cloned());
        let lines: Vec<_> = lines.collect();
        Some((sale.account_by_terms(&lines), sale.account(&lines)))
    }

    /// Facts in suspense.
    pub(super) fn waiting(&mut self) -> Vec<Waiting> {
        let waiting = self.records().suspense.values().filter_map(|one| {
            let fact = EntryBody::decode(one.body.as_slice()).ok()?.fact?;
            let (participant, reason) = (one.source.feed.participant.clone(), one.reason.clone());
            Some(Waiting { participant, stage: one.stage, reason, fact })
        });
        waiting.collect()
    }

    /// Records of the books; while the process is down, the durable ones.
    pub(super) fn records(&mut self) -> &MemoryRecords {
        match &mut self.books {
            Some(books) => books.records(),
            None => &self.stored,
        }
    }
}

/// Distorts returns, refunds and payments for mutants (deliberate bugs).
fn misread_money(mutant: Mutant, fact: &mut Option<Fact>) {
    match (mutant, fact) {
        (Mutant::BooksMisreadReturns, Some(Fact::ReturnReceived(fact))) => fact.quantity += 1,
        (Mutant::BooksMisreadRefunds, Some(Fact::RefundCommitted(fact))) => {
            fact.net_minor += 1;
            fact.amount.iter_mut().for_each(|amount| amount.minor += 1);
        }
        (Mutant::BooksMixRefundsUp, Some(Fact::CounterRefundPaid(fact))) => fact.refund_id = "refund".to_owned(),
        (Mutant::BooksMixTendersUp, Some(Fact::PaymentMoved(fact))) if fact.tender() == PaymentTender::Terminal => {
            fact.set_tender(PaymentTender::Card);
        }
        _ => {}
    }
}

//! Test books in a real file, with their writer. Helpers submit facts on given business days, office documents and period closes.
#![allow(dead_code)]

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use stockmesh_finance::checklist::checklist;
use stockmesh_finance::store::{Reader, open_reader};
use stockmesh_finance::writer::{Handed, Writer, WriterHandle};
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::period::Period;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{CloseOutcome, FeedEntry, PeriodMarked, PeriodSoftClosed};
use stockmesh_types::chain::sealed;
use stockmesh_types::{BusinessDate, ChainHash, FeedId, LegalEntity, Principal, PrincipalKind, Reject};

use super::facts::{Feeds, request_id};
use super::{Chains, start_with};

/// Milliseconds of a day.
pub const DAY_MS: i64 = 86_400_000;

pub struct Keeper {
    dir: PathBuf,
    handle: Option<WriterHandle>,
    writer: Option<Writer>,
    runtime: tokio::runtime::Runtime,
    chains: Chains,
    feeds: Feeds,
    requests: u64,
    /// Buffered facts, which are handed over in batches as a link would.
    waiting: RefCell<Vec<(FeedId, FeedEntry)>>,
}

/// Most buffered facts.
const BATCH: usize = 2_000;

pub fn day(text: &str) -> BusinessDate {
    BusinessDate::parse(text).unwrap()
}

impl Keeper {
    pub fn new(dir: &Path, settings: Settings) -> Self {
        let (handle, writer) = start_with(dir, settings);
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        Self {
            dir: dir.to_owned(),
            handle: Some(handle),
            writer: Some(writer),
            runtime,
            chains: Chains::default(),
            feeds: Feeds::default(),
            requests: 0,
            waiting: RefCell::default(),
        }
    }

    /// A fact that happened at noon of a day.
    pub fn send(&mut self, participant: &str, fact: Fact, business_date: &str) {
        self.send_at(participant, fact, day(business_date).days() * DAY_MS + DAY_MS / 2);
    }

    /// A fact that its source has sealed, after `erase` changed its body.
    pub fn send_sealed(
        &mut self,
        participant: &str,
        fact: Fact,
        business_date: &str,
        erase: impl FnOnce(&mut Vec<u8>),
    ) {
        let heads = self.chains.heads().clone();
        self.send(participant, fact, business_date);
        let (feed, entry) = self.waiting.get_mut().last_mut().unwrap();
        let previous = heads.get(&*feed).map_or(ChainHash::START, |head| head.hash);
        entry.body = sealed(&previous, feed, entry.seq, &entry.body, erase).into();
    }

    pub fn send_at(&mut self, participant: &str, mut fact: Fact, time_ms: i64) {
        match &mut fact {
            Fact::OrderPlaced(placed) => placed.order.as_mut().unwrap().placed_time_ms = time_ms,
            Fact::SoldAtCounter(sold) => sold.sold_time_ms = time_ms,
            _ => {}
        }
        let mut sent = self.feeds.send(participant, fact);
        sent.body.time_ms = time_ms;
        sent.body.business_date = BusinessDate::from_days(time_ms.div_euclid(DAY_MS)).to_string();
        self.waiting.get_mut().push(self.chains.append(&sent));
        if self.waiting.get_mut().len() >= BATCH {
            self.flush();
        }
    }

    /// Hands over the buffered facts in order. Consecutive facts of one feed go together.
    pub fn flush(&self) {
        let handle = self.handle.as_ref().unwrap();
        let waiting = self.waiting.take();
        for batch in waiting.chunk_by(|(one, _), (other, _)| one == other) {
            let entries = batch.iter().map(|(_, entry)| entry.clone()).collect();
            self.runtime.block_on(handle.apply(batch[0].0.clone(), entries)).unwrap();
        }
    }

    /// Has a node report, on the following day, that a day is over.
    pub fn mark(&mut self, node: &str, over: BusinessDate) {
        let participant = format!("node/{node}");
        let last_seq = self.feeds.last_seq(&participant);
        let fact = Fact::PeriodMarked(PeriodMarked { business_date: over.to_string(), last_seq });
        self.send(&participant, fact, &over.plus_days(1).to_string());
    }

    pub fn offer(&mut self, person: &str, document: Document) -> Result<(), Reject> {
        self.flush();
        self.requests += 1;
        let handed = Handed {
            authority: stockmesh_proto::feed::v1::ApprovalAuthority::Unspecified,
            request_id: request_id(self.requests),
            principal: user(person),
            document,
        };
        self.runtime.block_on(self.handle.as_ref().unwrap().hand_in(handed))
    }

    pub fn hand(&mut self, person: &str, document: Document) {
        let shown = format!("{document:?}");
        self.offer(person, document).unwrap_or_else(|reject| panic!("{reject}: {shown}"));
    }

    pub fn hard_close(&mut self, person: &str, entity: &str, month: &str) -> Result<(), Reject> {
        self.flush();
        self.requests += 1;
        let (entity, period) = (LegalEntity::new(entity).unwrap(), Period::parse(month).unwrap());
        let handle = self.handle.as_ref().unwrap();
        self.runtime.block_on(handle.hard_close(request_id(self.requests), user(person), entity, period))
    }

    /// The failing items of a checklist, with their details.
    pub fn failing(&self, entity: &str, month: &str) -> Vec<(String, Vec<String>)> {
        let (entity, period) = (LegalEntity::new(entity).unwrap(), Period::parse(month).unwrap());
        let found = self.reader().snapshot(|reader| checklist(reader, &entity, period)).unwrap();
        let fail = found.draft.items.into_iter().filter(|item| item.outcome() == CloseOutcome::Fail);
        fail.map(|item| (item.item, item.details)).collect()
    }

    pub fn soft_close(&mut self, person: &str, entity: &str, month: &str) {
        let (entity, period) = (entity.into(), month.into());
        let fact = PeriodSoftClosed { entity, period, still_posting: Vec::new() };
        self.hand(person, Document::PeriodSoftClosed(fact));
    }

    pub fn reader(&self) -> Reader {
        self.flush();
        open_reader(&self.dir).unwrap()
    }

    /// Starts the writer again, with other settings.
    pub fn restart(mut self, settings: Settings) -> Self {
        self.flush();
        drop(self.handle.take());
        self.writer.take().unwrap().join().unwrap();
        let (handle, writer) = start_with(&self.dir, settings);
        Self { handle: Some(handle), writer: Some(writer), ..self }
    }

    /// Ends the writer.
    pub fn end(mut self) {
        self.flush();
        drop(self.handle.take());
        self.writer.take().unwrap().join().unwrap();
    }
}

pub fn user(name: &str) -> Principal {
    Principal { kind: PrincipalKind::User, id: name.into() }
}

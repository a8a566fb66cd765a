//! Documents with user-chosen names: purchase orders, transfers, return authorisations, pending refunds. All open documents are kept, as are the most
//! recently ended ones.
//!
//! Documents are stored as shared API messages, and copied on write.
//! Must not know: the meaning of documents.

use std::sync::Arc;

use prost::Message;
use stockmesh_proto::coordinator::v1::{PendingRefund, PurchaseOrder, ReturnAuthorisation, Transfer};
use stockmesh_types::{BusinessDate, Reason, Reject};

use crate::cow::CowMap;

/// Documents of one kind that may be open at once.
pub(crate) const MAX_OPEN: usize = 100_000;
/// Maximum ended documents kept per kind.
pub(crate) const MAX_ENDED: usize = 100_000;
/// Lines that the ended documents of one kind may have together: some 200 bytes each.
pub(crate) const MAX_ENDED_LINES: usize = 200_000;

/// A kind of document.
pub(crate) trait Document: Message + Clone + Default {
    /// For messages: "purchase order".
    const KIND: &'static str;
    /// The reject reason for an unknown name.
    const UNKNOWN: Reason;
    /// The field that names it.
    const FIELD: &'static str;
    fn name(&self) -> &str;
    fn lines(&self) -> usize;
    /// Its state, as the API numbers it.
    fn state_number(&self) -> i32;
    /// Log time of its end, milliseconds since 1970; 0: it is open.
    fn ended_ms(&self) -> i64;
    /// The last day on which it is valid; `None`: it has no such limit.
    fn last_day(&self) -> Option<i64> {
        None
    }
    /// The order that lists find it by; `None`: its kind is not listed by order.
    fn order(&self) -> Option<&str> {
        None
    }
}

impl Document for PurchaseOrder {
    const KIND: &'static str = "purchase order";
    const UNKNOWN: Reason = Reason::UnknownPurchaseOrder;
    const FIELD: &'static str = "purchase_order_id";
    fn name(&self) -> &str {
        &self.purchase_order_id
    }
    fn lines(&self) -> usize {
        self.lines.len()
    }
    fn state_number(&self) -> i32 {
        self.state
    }
    fn ended_ms(&self) -> i64 {
        self.closed_time_ms
    }
}

impl Document for Transfer {
    const KIND: &'static str = "transfer";
    const UNKNOWN: Reason = Reason::UnknownTransfer;
    const FIELD: &'static str = "transfer_id";
    fn name(&self) -> &str {
        &self.transfer_id
    }
    fn lines(&self) -> usize {
        self.lines.len()
    }
    fn state_number(&self) -> i32 {
        self.state
    }
    fn ended_ms(&self) -> i64 {
        self.closed_time_ms
    }
}

impl Document for ReturnAuthorisation {
    const KIND: &'static str = "return authorisation";
    const UNKNOWN: Reason = Reason::UnknownAuthorisation;
    const FIELD: &'static str = "authorisation_id";
    fn name(&self) -> &str {
        &self.authorisation_id
    }
    fn last_day(&self) -> Option<i64> {
        BusinessDate::parse(&self.valid_until).ok().map(BusinessDate::days)
    }
    fn order(&self) -> Option<&str> {
        Some(&self.order_id)
    }
    fn lines(&self) -> usize {
        self.lines.len()
    }
    fn state_number(&self) -> i32 {
        self.state
    }
    fn ended_ms(&self) -> i64 {
        self.closed_time_ms
    }
}

impl Document for PendingRefund {
    const KIND: &'static str = "refund";
    const UNKNOWN: Reason = Reason::UnknownRefund;
    const FIELD: &'static str = "refund_id";
    fn name(&self) -> &str {
        &self.refund_id
    }
    fn lines(&self) -> usize {
        1
    }
    fn state_number(&self) -> i32 {
        self.state
    }
    fn ended_ms(&self) -> i64 {
        self.closed_time_ms
    }
}

/// All documents of one kind.
#[derive(Clone, Debug)]
pub(crate) struct Documents<T> {
    /// By number: the order of their creation.
    all: CowMap<u64, Arc<T>, 32>,
    by_name: CowMap<Arc<str>, u64, 64>,
    by_state: CowMap<(i32, u64), (), 128>,
    by_order: CowMap<(Arc<str>, u64), (), 64>,
    /// Ended documents, by end time.
    ended: CowMap<(i64, u64), (), 64>,
    ended_lines: usize,
    /// Open documents that are valid until some day, by that day.
    limited: CowMap<(i64, u64), (), 64>,
}

impl<T> Default for Documents<T> {
    fn default() -> Self {
        Self {
            all: CowMap::default(),
            by_name: CowMap::default(),
            by_state: CowMap::default(),
            by_order: CowMap::default(),
            ended: CowMap::default(),
            ended_lines: 0,
            limited: CowMap::default(),
        }
    }
}

impl<T: Document> Documents<T> {
    pub fn get(&self, number: u64) -> Option<&T> {
        self.all.get(&number).map(|document| &**document)
    }

    /// The number of the document with a name.
    pub fn number(&self, name: &str) -> Option<u64> {
        self.by_name.get(&Arc::from(name)).copied()
    }

    /// The document with a name, which must be there.
    pub fn known(&self, name: &str) -> Result<(u64, &T), Reject> {
        let number = self.number(name);
        number.and_then(|number| Some((number, self.get(number)?))).ok_or_else(|| {
            let shown: String = name.chars().take(80).collect();
            Reject::new(T::UNKNOWN, format!("there is no {} {shown:?}", T::KIND)).field(T::FIELD)
        })
    }

    /// Checks that a new document may be opened under this name.
    pub fn check_new(&self, name: &str) -> Result<(), Reject> {
        self.check_name(name)?;
        if self.is_full() {
            let message = format!("{MAX_OPEN} documents of kind {} are open: close some", T::KIND);
            return Err(Reject::new(Reason::TooManyDocuments, message));
        }
        Ok(())
    }

    /// Checks that no document has this name.
    pub fn check_name(&self, name: &str) -> Result<(), Reject> {
        if self.number(name).is_some() {
            let message = format!("{} {name} exists: give the new one an id of its own", T::KIND);
            return Err(Reject::new(Reason::DocumentIdReused, message).field(T::FIELD));
        }
        Ok(())
    }

    /// Whether no further document may be opened.
    pub fn is_full(&self) -> bool {
        self.all.len() - self.ended.len() >= MAX_OPEN
    }

    /// The open document with the earliest last day, if that day is before `day`.
    pub fn lapsed_before(&self, day: i64) -> Option<(u64, &T)> {
        let ((_, number), ()) = self.limited.first().filter(|((last, _), ())| *last < day)?;
        Some((*number, self.get(*number)?))
    }

    /// Adds a document, or replaces the document with the same number. Evicts ended documents beyond the limit, earliest first. The caller has
    /// checked a new document's name.
    pub fn put(&mut self, number: u64, document: T) {
        let (lines, ended_ms, last_day) = (document.lines(), document.ended_ms(), document.last_day());
        let name: Arc<str> = Arc::from(document.name());
        let (state, order) = (document.state_number(), document.order().map(Arc::from));
        if let Some(before) = self.all.insert(number, Arc::new(document)) {
            self.unlist(number, &before);
            if before.ended_ms() != 0 && self.ended.remove(&(before.ended_ms(), number)).is_some() {
                self.ended_lines -= before.lines();
            }
            if let Some(day) = before.last_day() {
                self.limited.remove(&(day, number));
            }
        } else {
            self.by_name.insert(name, number);
        }
        self.by_state.insert((state, number), ());
        if let Some(order) = order {
            self.by_order.insert((order, number), ());
        }
        if ended_ms == 0 {
            if let Some(day) = last_day {
                self.limited.insert((day, number), ());
            }
            return;
        }
        self.ended.insert((ended_ms, number), ());
        self.ended_lines += lines;
        while self.ended.len() > MAX_ENDED || self.ended_lines > MAX_ENDED_LINES {
            let Some(((ended_ms, number), ())) = self.ended.first().copied() else { return };
            self.ended.remove(&(ended_ms, number));
            if let Some(gone) = self.all.remove(&number) {
                self.ended_lines -= gone.lines();
                self.by_name.remove(&Arc::from(gone.name()));
                self.unlist(number, &gone);
            }
        }
    }

    fn unlist(&mut self, number: u64, document: &T) {
        self.by_state.remove(&(document.state_number(), number));
        if let Some(order) = document.order() {
            self.by_order.remove(&(Arc::from(order), number));
        }
    }

    /// As [`Documents::iter_from`], for one state; 0: any.
    pub fn in_state(&self, number: u64, state: i32) -> Box<dyn Iterator<Item = (u64, &T)> + '_> {
        if state == 0 {
            return Box::new(self.iter_from(number));
        }
        Box::new(self.listed(&self.by_state, state, number))
    }

    /// As [`Documents::iter_from`], for one order.
    pub fn of_order(&self, number: u64, order: &str) -> impl Iterator<Item = (u64, &T)> {
        self.listed(&self.by_order, Arc::from(order), number)
    }

    fn listed<'a, K: Ord + Clone, const N: usize>(
        &'a self,
        index: &'a CowMap<(K, u64), (), N>,
        key: K,
        number: u64,
    ) -> impl Iterator<Item = (u64, &'a T)> {
        let of_key = index.iter_from(&(key.clone(), number)).take_while(move |((of, _), ())| *of == key);
        of_key.filter_map(|((_, number), ())| Some((*number, self.get(*number)?)))
    }

    /// Documents from a number on, in the order of their creation.
    pub fn iter_from(&self, number: u64) -> impl Iterator<Item = (u64, &T)> {
        self.all.iter_from(&number).map(|(number, document)| (*number, &**document))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transfer(name: &str, lines: usize, closed_time_ms: i64) -> Transfer {
        let lines = vec![Default::default(); lines];
        Transfer { transfer_id: name.to_owned(), lines, closed_time_ms, ..Transfer::default() }
    }

    #[test]
    fn open_ones_stay_and_of_ended_ones_the_latest() {
        let mut documents = Documents::default();
        documents.put(1, transfer("open", 200, 0));
        let many = MAX_ENDED_LINES / 200;
        for n in 0..many as u64 + 3 {
            documents.put(10 + n, transfer(&format!("t{n}"), 200, 0));
            documents.put(10 + n, transfer(&format!("t{n}"), 200, 1_000 + n as i64));
        }
        assert_eq!((documents.all.len(), documents.by_state.len()), (many + 1, many + 1));
        assert_eq!(documents.number("open"), Some(1), "what is open stays, however old");
        let gone = documents.known("t2").unwrap_err();
        assert_eq!((gone.reason, gone.field.as_str()), (Transfer::UNKNOWN, Transfer::FIELD));
        let (number, kept) = documents.known("t3").unwrap();
        assert_eq!((number, kept.transfer_id.as_str(), kept.closed_time_ms), (13, "t3", 1_003));
        assert_eq!(documents.check_new("t3").unwrap_err().reason, Reason::DocumentIdReused);
        documents.check_new("t2").unwrap();
        assert_eq!(documents.iter_from(11).next().map(|(number, _)| number), Some(13));
        // One that is written again after its end is counted once.
        let before = documents.ended_lines;
        documents.put(13, transfer("t3", 200, 1_003));
        assert_eq!(documents.ended_lines, before);
    }
}

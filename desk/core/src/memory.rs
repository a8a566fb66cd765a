//! An in-memory store of order facts that follows the same rules as the service's tables. Simulations use it, and tests compare the tables with it.

use std::collections::BTreeMap;

use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::FeedId;

use crate::about::{Of, about};
use crate::payments::{Claims, Credit, claims, credits, refund_cause};
use crate::story::{Told, Words, story};

/// Facts by order, and the cursor of each feed.
#[derive(Clone, Debug, Default)]
pub struct MemoryDesk {
    /// Last applied entry of each feed.
    pub cursors: BTreeMap<FeedId, Head>,
    facts: BTreeMap<String, Vec<Told>>,
    /// The order of each document that later facts may refer to.
    documents: BTreeMap<String, String>,
    /// Refunds that pay for another order, by that order.
    credits: BTreeMap<String, Vec<Credit>>,
}

impl MemoryDesk {
    /// The last applied entry of a feed.
    #[must_use]
    pub fn cursor(&self, feed: &FeedId) -> Head {
        self.cursors.get(feed).copied().unwrap_or(Head::START)
    }

    /// Applies a feed's entries in order, skipping entries already applied.
    ///
    /// # Errors
    /// See [`ChainError`]; the preceding entries stay applied.
    pub fn take(&mut self, feed: &FeedId, entries: &[FeedEntry]) -> Result<(), ChainError> {
        let mut head = self.cursor(feed);
        for entry in entries {
            let Some(body) = head.accept(feed, entry)? else { continue };
            self.cursors.insert(feed.clone(), head);
            if !self.is_known_already(feed, &body) {
                self.keep(feed, entry.seq, body);
            }
        }
        Ok(())
    }

    /// Detects a duplicate. A group restored from a backup resends entries that its consumers may lack, under the numbers of the previous epoch.
    fn is_known_already(&self, feed: &FeedId, body: &EntryBody) -> bool {
        let before = FeedId { epoch: feed.epoch.saturating_sub(1), ..feed.clone() };
        body.carried_seq > 0 && self.cursor(&before).seq >= body.carried_seq
    }

    fn keep(&mut self, feed: &FeedId, seq: u64, body: EntryBody) {
        let Some(about) = body.fact.as_ref().and_then(|fact| about(&feed.participant, fact)) else { return };
        let order_id = match about.of {
            Of::Order(order_id) => order_id,
            Of::Document(document) => match self.documents.get(&document) {
                Some(order_id) => order_id.clone(),
                None => return,
            },
        };
        if let Some(document) = about.begins {
            self.documents.insert(document, order_id.clone());
        }
        if let Some(Fact::RefundCommitted(refund)) = &body.fact
            && !refund.pays_order_id.is_empty()
        {
            let amount_minor = refund.amount.as_ref().map_or(0, |amount| amount.minor);
            let credit = Credit { order_id: order_id.clone(), cause: refund_cause(refund), amount_minor };
            self.credits.entry(refund.pays_order_id.clone()).or_default().push(credit);
        }
        if about.tells {
            let told = Told { participant: feed.participant.clone(), epoch: feed.epoch, seq, body };
            self.facts.entry(order_id).or_default().push(told);
        }
    }

    /// Claims on the payments of an order; `None`: it is not known.
    #[must_use]
    pub fn claims(&self, order_id: &str) -> Option<Claims> {
        self.facts.get(order_id).and_then(|facts| claims(facts))
    }

    fn credits(&self, paid_order: &str, price_minor: i64) -> Vec<Credit> {
        credits(price_minor, self.credits.get(paid_order).cloned().unwrap_or_default())
    }

    /// Like `claims`, but includes the parts of the price and of the refunds that are settled without money.
    #[must_use]
    pub fn claims_with_credits(&self, order_id: &str) -> Option<Claims> {
        let mut claims = self.claims(order_id)?;
        claims.take_credits(&self.credits(order_id, claims.placed_minor));
        for source in &mut claims.sources {
            source.awaits_goods = self.claims(&source.order_id).is_none_or(|old| old.awaits_goods);
        }
        let pays_for = |refunds: &[Credit]| refunds.iter().any(|refund| refund.order_id == order_id);
        for (paid, _) in self.credits.iter().filter(|(_, refunds)| pays_for(refunds)) {
            let price_minor = self.claims(paid).map_or(0, |paid| paid.placed_minor);
            claims.credit_refunds(order_id, &self.credits(paid, price_minor));
        }
        Some(claims)
    }

    /// Number of facts that affect an order's money. A higher number means that something changed.
    #[must_use]
    pub fn told(&self, order_id: &str) -> usize {
        self.facts.get(order_id).map_or(0, Vec::len) + self.credits.get(order_id).map_or(0, Vec::len)
    }

    /// The story of every order that was placed.
    #[must_use]
    pub fn stories(&self, words: &Words<'_>) -> BTreeMap<String, OrderStory> {
        let told = |(order_id, facts): (&String, &Vec<Told>)| Some((order_id.clone(), story(facts.clone(), words)?));
        self.facts.iter().filter_map(told).collect()
    }
}

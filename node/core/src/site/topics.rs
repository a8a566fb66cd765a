//! Finds open exceptions by their topic. A site may leave thousands open, and a command needs only a few of them.
//!
//! Must not know: the commands.

use std::collections::BTreeSet;

use stockmesh_types::StockKey;

use super::{Exception, ExceptionId, Issued, key_of};

/// A topic of exceptions. One exception can have several.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    Units(StockKey),
    /// The id of a document of any kind.
    Document(String),
    /// The id of the expected receipt whose units are held.
    Held(String),
}

impl Topic {
    /// All topics of an exception.
    pub(super) fn of(exception: &Exception) -> impl Iterator<Item = Self> {
        let raised = exception.raised.as_ref();
        let units = raised.and_then(|raised| key_of(&raised.stock_key)).map(Self::Units);
        let document = raised.map(|raised| raised.document_id.clone()).filter(|id| !id.is_empty()).map(Self::Document);
        let held = exception.held.as_ref().map(|held| Self::Held(held.inbound_id.clone()));
        [units, document, held].into_iter().flatten()
    }
}

/// The open exceptions of each topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Topics(BTreeSet<(Topic, ExceptionId)>);

impl Topics {
    /// Follows a change of an exception.
    pub fn note(&mut self, id: ExceptionId, before: Option<&Exception>, now: Option<&Exception>) {
        for topic in before.into_iter().flat_map(Topic::of) {
            self.0.remove(&(topic, id));
        }
        self.0.extend(now.into_iter().flat_map(Topic::of).map(|topic| (topic, id)));
    }

    /// The exceptions of a topic, oldest first.
    pub fn about(&self, topic: Topic) -> impl Iterator<Item = ExceptionId> {
        let from = self.0.range((topic.clone(), ExceptionId(Issued { epoch: 0, n: 0 }))..);
        from.take_while(move |(of, _)| *of == topic).map(|(_, id)| *id)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use stockmesh_proto::feed::v1::ExceptionRaised;
    use stockmesh_types::ItemId;

    use super::super::{HeldUnits, Site, SiteChange, SiteDraft};
    use super::*;

    fn id(n: u64) -> ExceptionId {
        ExceptionId(Issued { epoch: 1, n })
    }

    fn key(item: &str) -> StockKey {
        StockKey::of(ItemId::new(item).unwrap())
    }

    fn exception(item: &str, document: &str) -> Exception {
        let raised = ExceptionRaised {
            stock_key: Some((&key(item)).into()),
            document_id: document.into(),
            ..Default::default()
        };
        Exception { raised: Some(raised), ..Exception::default() }
    }

    #[test]
    fn a_search_reads_only_its_topics_and_sees_the_draft() {
        let mut site = Site::default();
        for n in 1..=1_000 {
            let item =
                [(2, "A"), (5, "A"), (7, "B")].into_iter().find(|(at, _)| *at == n).map_or("Z", |(_, item)| item);
            site.absorb(SiteChange::Exception(id(n), Some(exception(item, ""))));
        }
        let mut draft = SiteDraft::new(&site);
        draft.exceptions.remove(id(2));
        draft.exceptions.put(id(1_001), exception("A", ""));
        draft.exceptions.put(id(1_002), exception("Z", ""));
        let read = Cell::new(0);
        let topics = ["B", "A"].map(|item| Topic::Units(key(item)));
        let found = draft.exceptions_about(&topics, |_| read.replace(read.get() + 1) < 1_000);
        assert!(found.into_keys().eq([5, 7, 1_001].map(id)));
        assert_eq!(read.get(), 3);
        assert!(draft.exceptions_about(&topics, |_| false).is_empty());
    }

    #[test]
    fn topics_follow_an_exception_until_it_is_closed() {
        let held = Some(HeldUnits { inbound_id: "po-1".into(), ..HeldUnits::default() });
        let topics = [Topic::Units(key("A")), Topic::Document("r-1".into()), Topic::Held("po-1".into())];
        let mut site = Site::default();
        for (now, expected) in [
            (Some(Exception { held, ..exception("A", "r-1") }), [1, 1, 1]),
            (Some(exception("A", "r-10")), [1, 0, 0]),
            (None, [0, 0, 0]),
        ] {
            site.absorb(SiteChange::Exception(id(1), now));
            assert_eq!(topics.clone().map(|topic| site.exceptions_about(topic).count()), expected);
        }
        assert_eq!(site, Site::default());
    }
}

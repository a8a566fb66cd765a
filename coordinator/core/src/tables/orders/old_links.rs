//! The links of old open allocations, stored beside their records. See [`super::links`].
//!
//! A page covers a fixed range of allocations, so a snapshot writes only the pages that changed. Most pages of a large group have few links or none.
//! A page therefore takes memory only for the links that it has.

use std::sync::Arc;

use crate::codec::{Integers, Reader, Saved, Writer, Wrong};
use crate::cow::{CowVec, cache_lines, touch};
use crate::piece::{List, Saver};

/// Allocations of a page. A byte numbers them.
const PAGE: u32 = 1 << u8::BITS;

/// Maps an allocation to the next open allocation of its cell.
#[derive(Clone, Debug, Default)]
pub(crate) struct OldLinks(CowVec<Page, 64>);

/// An allocation's number within its page, and then the next allocation, big-endian. Stored as it is.
type Link = [u8; 5];

/// Links, ordered by allocation.
#[derive(Clone, Debug, Default)]
struct Page(Box<[Link]>);

fn link(allocation: u32, later: u32) -> Link {
    let [a, b, c, d] = later.to_be_bytes();
    [allocation as u8, a, b, c, d]
}

fn later_of([_, later @ ..]: Link) -> u32 {
    u32::from_be_bytes(later)
}

impl Page {
    /// The position of an allocation's link, or else the position at which it belongs.
    fn position(&self, allocation: u32) -> Result<usize, usize> {
        self.0.binary_search_by_key(&(allocation as u8), |link| link[0])
    }
}

impl OldLinks {
    pub fn get(&self, allocation: u32) -> Option<u32> {
        let page = self.0.get(allocation / PAGE)?;
        page.position(allocation).ok().map(|at| later_of(page.0[at]))
    }

    pub fn insert(&mut self, allocation: u32, later: u32) {
        while self.0.get(allocation / PAGE).is_none() && self.0.push(Page::default()).is_some() {}
        let page = &mut self.0[allocation / PAGE];
        match page.position(allocation) {
            Ok(at) => page.0[at] = link(allocation, later),
            Err(at) => {
                let mut links = std::mem::take(&mut page.0).into_vec();
                links.reserve_exact(1);
                links.insert(at, link(allocation, later));
                page.0 = links.into();
            }
        }
    }

    /// Takes a link out. Without a link, the page stays unchanged.
    pub fn remove(&mut self, allocation: u32) -> Option<u32> {
        let at = self.0.get(allocation / PAGE)?.position(allocation).ok()?;
        let Page(links) = &mut self.0[allocation / PAGE];
        let later = later_of(links[at]);
        // A copy, because the allocator may keep the room of a block that shrinks.
        *links = [&links[..at], &links[at + 1..]].concat().into();
        Some(later)
    }

    /// All allocations with their links, in order.
    pub fn iter(&self) -> impl Iterator<Item = (u32, u32)> {
        let pages = (0_u32..).zip(self.0.iter());
        pages.flat_map(|(number, page)| {
            page.0.iter().map(move |link| (number * PAGE + u32::from(link[0]), later_of(*link)))
        })
    }

    /// Loads the pages of these allocations into the processor's cache.
    pub fn prefetch(&self, allocations: impl Iterator<Item = u32>) {
        let pages = touch(allocations.filter_map(|allocation| self.0.get(allocation / PAGE)), |page| page.0.len());
        std::hint::black_box(pages.iter().flat_map(|page| cache_lines(&page.0)).fold(0, |all, link| all ^ link[0]));
    }

    /// Lets go of the pages as they are saved, so that another clone changes them without a copy.
    pub fn into_saved(self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        let pieces = self.0.into_saved(saver)?;
        saver.lists(&pieces)
    }

    /// Opens the lists of [`OldLinks::into_saved`]. `None`: a page or a link lies beyond these `allocations`.
    pub fn saved(lists: &[Arc<List>], allocations: usize) -> Option<Self> {
        let mut pages = CowVec::default();
        for page in List::read_all(lists).flat_map(|piece| piece.records::<Page>(Integers::Short)) {
            let is_known = |later: u32| later == crate::records::NONE || (later as usize) < allocations;
            page.0.iter().copied().map(later_of).all(is_known).then_some(())?;
            pages.push(page)?;
        }
        (pages.len() <= allocations.div_ceil(PAGE as usize)).then_some(Self(pages))
    }
}

impl Saved for Page {
    fn write(&self, to: &mut Writer) {
        to.slice(self.0.as_flattened());
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let (links, rest): (&[Link], _) = from.slice()?.as_chunks();
        if !rest.is_empty() || !links.is_sorted_by(|a, b| a[0] < b[0]) {
            return Err("a page's links are cut or out of order".to_owned());
        }
        Ok(Self(links.into()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::ColdStore;
    use crate::tests::shelf::Shelf;

    fn save(links: &OldLinks, store: &Arc<dyn ColdStore>) -> Vec<Arc<List>> {
        links.clone().into_saved(&mut Saver { store, pause: &mut || () }).unwrap()
    }

    proptest! {
        #[test]
        fn links_are_a_map_that_survives_a_snapshot(steps in prop::collection::vec((0..700u32, prop::option::of(0..700u32)), 0..600)) {
            let (mut links, mut model) = (OldLinks::default(), BTreeMap::new());
            for (allocation, later) in steps {
                match later {
                    Some(later) => {
                        links.insert(allocation, later);
                        model.insert(allocation, later);
                    }
                    None => prop_assert_eq!(links.remove(allocation), model.remove(&allocation)),
                }
                prop_assert_eq!(links.get(allocation / 2), model.get(&(allocation / 2)).copied());
            }
            let store: Arc<dyn ColdStore> = Arc::new(Shelf::default());
            let opened = OldLinks::saved(&save(&links, &store), 700).unwrap();
            prop_assert!(links.iter().eq(model.clone()) && opened.iter().eq(model));
        }
    }

    #[test]
    fn a_full_page_is_read_back_and_a_cut_or_unordered_page_is_refused() {
        let read = |links: &[u8]| {
            let mut to = Writer::default();
            to.slice(links);
            Page::read(&mut Reader::new(&to.bytes)).map(|page| page.0.len()).ok()
        };
        let mut links = OldLinks::default();
        (0..PAGE).rev().for_each(|allocation| links.insert(allocation, allocation + 1));
        assert!(links.iter().eq((0..PAGE).zip(1..)));
        assert_eq!(read(links.0[0].0.as_flattened()), Some(PAGE as usize));
        assert_eq!(read(&link(1, 2)[..4]), None);
        assert_eq!([3, 2, 1].map(|second| read([link(2, 9), link(second, 9)].as_flattened())), [Some(2), None, None]);
    }

    #[test]
    fn a_snapshot_encodes_only_the_changed_links_and_a_dangling_link_is_refused() {
        let shelf = Arc::new(Shelf::default());
        let (store, mut links): (Arc<dyn ColdStore>, _) = (shelf.clone(), OldLinks::default());
        (0..1_000_000).step_by(50).for_each(|allocation| links.insert(allocation, allocation + 50));
        save(&links, &store);
        assert_eq!(shelf.work().0, 62 + 1, "pieces, and their list");
        assert_eq!((links.remove(500_000), links.remove(7)), (Some(500_050), None));
        let lists = save(&links, &store);
        assert_eq!(shelf.work().0, 1 + 1);
        assert_eq!(OldLinks::saved(&lists, 1_000_001).map(|opened| opened.iter().count()), Some(19_999));
        assert!(OldLinks::saved(&lists, 1_000_000).is_none());
    }
}

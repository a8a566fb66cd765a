//! The links of old open allocations, stored beside their records. See [`super::links`].
//!
//! A page covers a fixed range of allocations. So a link is found without a search, and a snapshot writes only the pages that changed.

use std::sync::Arc;

use crate::codec::{Integers, Reader, Saved, Writer, Wrong};
use crate::cow::{CowVec, cache_lines, touch};
use crate::piece::{List, Saver};

/// Allocations of a page.
const PAGE: u32 = 256;

/// Maps an allocation to the next open allocation of its cell.
#[derive(Clone, Debug, Default)]
pub(crate) struct OldLinks(CowVec<Page, 64>);

#[derive(Clone, Debug, Default)]
struct Page {
    /// One bit for each allocation that has a link.
    linked: [u64; 4],
    /// One link for each set bit, in order.
    links: Vec<u32>,
}

impl Page {
    /// The position of an allocation's link, or else the position at which it belongs.
    fn position(&self, allocation: u32) -> Result<usize, usize> {
        let (word, bit) = bit_of(allocation);
        let before = self.linked[..word].iter().copied().chain([self.linked[word] & (bit - 1)]);
        let position = before.map(u64::count_ones).sum::<u32>() as usize;
        if self.linked[word] & bit == 0 { Err(position) } else { Ok(position) }
    }

    fn flip(&mut self, allocation: u32) {
        let (word, bit) = bit_of(allocation);
        self.linked[word] ^= bit;
    }
}

fn bit_of(allocation: u32) -> (usize, u64) {
    ((allocation % PAGE / 64) as usize, 1 << (allocation % 64))
}

impl OldLinks {
    pub fn get(&self, allocation: u32) -> Option<u32> {
        let page = self.0.get(allocation / PAGE)?;
        page.position(allocation).ok().map(|at| page.links[at])
    }

    pub fn insert(&mut self, allocation: u32, later: u32) {
        while self.0.get(allocation / PAGE).is_none() && self.0.push(Page::default()).is_some() {}
        let page = &mut self.0[allocation / PAGE];
        match page.position(allocation) {
            Ok(at) => page.links[at] = later,
            Err(at) => {
                page.links.insert(at, later);
                page.flip(allocation);
            }
        }
    }

    /// Takes a link out. Without a link, the page stays unchanged.
    pub fn remove(&mut self, allocation: u32) -> Option<u32> {
        let at = self.0.get(allocation / PAGE)?.position(allocation).ok()?;
        let page = &mut self.0[allocation / PAGE];
        page.flip(allocation);
        let later = page.links.remove(at);
        // Most links go once their orders ship, and an old page seldom gets new ones.
        if page.links.len() * 4 <= page.links.capacity() {
            page.links = page.links.clone();
        }
        Some(later)
    }

    /// All allocations with their links, in order.
    pub fn iter(&self) -> impl Iterator<Item = (u32, u32)> {
        let pages = (0_u32..).zip(self.0.iter()).filter(|(_, page)| !page.links.is_empty());
        pages.flat_map(|(number, page)| {
            let linked = (0..PAGE).filter(|within| page.linked[bit_of(*within).0] & bit_of(*within).1 != 0);
            linked.map(move |within| number * PAGE + within).zip(page.links.iter().copied())
        })
    }

    /// Loads the pages of these allocations into the processor's cache.
    pub fn prefetch(&self, allocations: impl Iterator<Item = u32>) {
        let pages = touch(allocations.filter_map(|allocation| self.0.get(allocation / PAGE)), |page| page.links.len());
        std::hint::black_box(pages.iter().flat_map(|page| cache_lines(&page.links)).fold(0, |all, link| all ^ link));
    }

    pub fn save(&self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        let pieces = self.0.save(saver)?;
        saver.lists(&pieces)
    }

    /// Opens the lists of [`OldLinks::save`]. `None`: a page or a link lies beyond these `allocations`.
    pub fn saved(lists: &[Arc<List>], allocations: usize) -> Option<Self> {
        let mut pages = CowVec::default();
        for page in List::read_all(lists).flat_map(|piece| piece.records::<Page>(Integers::Short)) {
            let is_known = |link: &u32| *link == crate::records::NONE || (*link as usize) < allocations;
            page.links.iter().all(is_known).then_some(())?;
            pages.push(page)?;
        }
        (pages.len() <= allocations.div_ceil(PAGE as usize)).then_some(Self(pages))
    }
}

impl Saved for Page {
    fn write(&self, to: &mut Writer) {
        let Self { linked, links } = self;
        to.u8(u8::from(!links.is_empty()));
        if !links.is_empty() {
            to.words(linked);
            links.iter().for_each(|link| to.array(&link.to_be_bytes()));
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let mut page = Self::default();
        if from.flag()? {
            page.linked.iter_mut().zip(from.words(4)?).for_each(|(word, read)| *word = read);
            let count = page.linked.iter().map(|word| word.count_ones() as usize).sum();
            page.links.reserve_exact(count);
            for _ in 0..count {
                page.links.push(u32::from_be_bytes(from.array()?));
            }
        }
        Ok(page)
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
        links.save(&mut Saver { store, pause: &mut || () }).unwrap()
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

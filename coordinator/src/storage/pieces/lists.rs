//! The table's record of lists. An unfolded list is a user of each member. A folded list keeps its members by its shares of their packs.
//! A list is known by its place, and is released with its last user.
//! Must not know: how locators and the summary are read and written.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use stockmesh_coordinator_core::{PieceName, Stored};

use super::summary::{Listed, Location, Locator, Named, Share, Summary};
use super::table::Table;

#[derive(Debug, Default)]
pub(super) struct Lists {
    folded: BTreeMap<usize, Located>,
    unfolded: BTreeMap<usize, Unfolded>,
}

/// A list's locator, of which the list is a user.
#[derive(Debug)]
struct Located {
    place: usize,
    /// By pack.
    shares: Vec<Share>,
}

#[derive(Debug)]
struct Unfolded {
    members: Vec<usize>,
    /// Outdated once a member was moved.
    located: Option<Located>,
    /// The list was used since the last seal.
    is_wanted: bool,
}

impl Lists {
    /// The place of a list's locator, if the list is folded.
    pub fn folded_locator(&self, list: usize) -> Option<usize> {
        self.folded.get(&list).map(|located| located.place)
    }

    /// Folded lists with a member in this pack.
    pub fn folded_in(&self, pack: u32) -> Vec<usize> {
        let has_share = |located: &Located| located.shares.iter().any(|share| share.pack == pack);
        self.folded.iter().filter(|(_, located)| has_share(located)).map(|(list, _)| *list).collect()
    }

    pub fn unfolded(&self) -> Vec<usize> {
        self.unfolded.keys().copied().collect()
    }

    /// Notes a use of a list, and returns its number of members. `None`: the piece is not known as a list.
    pub fn want(&mut self, list: usize) -> Option<usize> {
        if let Some(unfolded) = self.unfolded.get_mut(&list) {
            unfolded.is_wanted = true;
            return Some(unfolded.members.len());
        }
        Some(self.folded.get(&list)?.shares.iter().map(|share| share.pieces as usize).sum())
    }
}

impl Table {
    /// Makes a piece the list of these members, unless it is known as a list. Returns their number; `None`: a member is not in the table.
    pub fn add_list(&mut self, list: usize, names: &[PieceName]) -> Option<usize> {
        if let Some(len) = self.lists.want(list) {
            return Some(len);
        }
        let members: Vec<usize> = names.iter().map(|name| self.place_of(name)).collect::<Option<_>>()?;
        members.iter().for_each(|member| self.begin_use(*member));
        self.lists.unfolded.insert(list, Unfolded { members, located: None, is_wanted: true });
        Some(names.len())
    }

    /// Begins one use of each member of an unfolded list.
    pub fn members(&mut self, list: usize) -> Option<Vec<Stored>> {
        self.lists.want(list)?;
        let members = self.lists.unfolded.get(&list)?.members.iter();
        let members: Vec<Stored> = members.map(|at| Stored { place: *at as u64, name: self[*at].name }).collect();
        members.iter().for_each(|member| self.begin_use(member.place as usize));
        Some(members)
    }

    /// All folded lists, the latest written first.
    pub fn folded_lists(&self) -> Vec<usize> {
        let mut lists: Vec<usize> = self.lists.folded.keys().copied().collect();
        lists.sort_unstable_by_key(|list| Reverse((self[*list].pack, self[*list].span.offset)));
        lists
    }

    /// Puts the members of a folded list into the table. A member that is there already keeps its location.
    pub fn unfold(&mut self, list: usize, members: impl Iterator<Item = (PieceName, Location)>) {
        let Some(located) = self.lists.folded.remove(&list) else { return };
        let members: Vec<usize> = members.map(|(name, at)| self.add(name, at.pack, at.span())).collect();
        members.iter().for_each(|member| self.begin_use(*member));
        self.end_shares(&located.shares);
        self.lists.unfolded.insert(list, Unfolded { members, located: Some(located), is_wanted: true });
    }

    /// Folds a list that was not wanted since the last call. A list stays unfolded while a member has another user: folding would not free that
    /// member's slot, and would count its bytes twice.
    pub fn fold_if_idle(&mut self, list: usize) {
        let Some(unfolded) = self.lists.unfolded.get_mut(&list) else { return };
        if std::mem::take(&mut unfolded.is_wanted) {
            return;
        }
        let unfolded = &self.lists.unfolded[&list];
        if unfolded.members.iter().all(|member| self[*member].users == 1)
            && self.is_located(unfolded)
            && let Some(Unfolded { members, located: Some(located), .. }) = self.lists.unfolded.remove(&list)
        {
            self.begin_shares(&located.shares);
            self.lists.folded.insert(list, located);
            members.into_iter().for_each(|member| self.free(member));
        }
    }

    /// Packs are only appended to. So a locator holds for as long as the members keep the packs that it names.
    fn is_located(&self, unfolded: &Unfolded) -> bool {
        unfolded.located.as_ref().is_some_and(|located| located.shares == self.shares_of(&unfolded.members))
    }

    fn shares_of(&self, members: &[usize]) -> Vec<Share> {
        let mut shares: Vec<Share> = Vec::new();
        for slot in members.iter().map(|member| &self[*member]) {
            let at = shares.binary_search_by_key(&slot.pack, |share| share.pack).unwrap_or_else(|at| {
                shares.insert(at, Share { pack: slot.pack, pieces: 0, bytes: 0 });
                at
            });
            shares[at].pieces += 1;
            shares[at].bytes += u64::from(slot.span.length);
        }
        shares
    }

    /// A new locator for an unfolded list whose locator is missing or outdated.
    pub fn new_locator(&self, list: usize) -> Option<Locator> {
        let unfolded = self.lists.unfolded.get(&list).filter(|unfolded| !self.is_located(unfolded))?;
        Some(Locator { members: unfolded.members.iter().map(|member| Location::of(&self[*member])).collect() })
    }

    /// Gives an unfolded list one use of its new locator. No member may have moved since [`Table::new_locator`].
    pub fn set_locator(&mut self, list: usize, place: usize) {
        let Some(mut unfolded) = self.lists.unfolded.remove(&list) else { return self.free(place) };
        let outdated = unfolded.located.replace(Located { place, shares: self.shares_of(&unfolded.members) });
        self.lists.unfolded.insert(list, unfolded);
        outdated.into_iter().for_each(|located| self.free(located.place));
    }

    fn begin_shares(&mut self, shares: &[Share]) {
        for share in shares {
            if let Some(kept) = self.packs.get_mut(&share.pack) {
                (kept.live, kept.pieces) = (kept.live + share.bytes, kept.pieces + share.pieces as usize);
            }
        }
    }

    fn end_shares(&mut self, shares: &[Share]) {
        for share in shares {
            if let Some(kept) = self.packs.get_mut(&share.pack) {
                (kept.live, kept.pieces) = (kept.live - share.bytes, kept.pieces - share.pieces as usize);
            }
            self.drop_emptied(share.pack);
        }
    }

    /// Lets go of the members and the locator, if the piece is a list.
    pub fn release_list(&mut self, list: usize) {
        if let Some(located) = self.lists.folded.remove(&list) {
            self.end_shares(&located.shares);
            self.free(located.place);
        } else if let Some(Unfolded { members, located, .. }) = self.lists.unfolded.remove(&list) {
            members.into_iter().chain(located.map(|located| located.place)).for_each(|place| self.free(place));
        }
    }

    pub fn release_unused_lists(&mut self) {
        let lists = self.lists.folded.keys().chain(self.lists.unfolded.keys());
        let unused: Vec<usize> = lists.copied().filter(|list| self[*list].users == 0).collect();
        unused.into_iter().for_each(|list| self.release_list(list));
    }

    /// All packs, and the lists that have a locator. All pieces must be sealed.
    pub fn summary(&self) -> Summary {
        let unfolded = self.lists.unfolded.iter().filter_map(|(list, one)| Some((list, one.located.as_ref()?)));
        let listed = |(list, located): (&usize, &Located)| Listed {
            list: Named::of(&self[*list]),
            locator: Named::of(&self[located.place]),
            shares: located.shares.clone(),
        };
        Summary {
            ends: self.packs.iter().map(|(number, kept)| (*number, kept.pack.end)).collect(),
            lists: self.lists.folded.iter().chain(unfolded).map(listed).collect(),
        }
    }

    /// Adds the lists of a summary, folded and without users. Skips a list that needs a missing or shortened pack.
    pub fn add_folded(&mut self, summary: &Summary) {
        for Listed { list, locator, shares } in &summary.lists {
            let mut packs = shares.iter().map(|share| share.pack).chain([list.location.pack, locator.location.pack]);
            let is_whole = |pack| {
                self.packs.get(&pack).zip(summary.ends.get(&pack)).is_some_and(|(kept, end)| kept.pack.end >= *end)
            };
            if packs.all(is_whole)
                && let (Ok(list_name), Ok(locator_name)) = (list.name[..].try_into(), locator.name[..].try_into())
            {
                let list = self.add(list_name, list.location.pack, list.location.span());
                let place = self.add(locator_name, locator.location.pack, locator.location.span());
                self.begin_use(place);
                self.begin_shares(shares);
                self.lists.folded.insert(list, Located { place, shares: shares.clone() });
            }
        }
    }
}

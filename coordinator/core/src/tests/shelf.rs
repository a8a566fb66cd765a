//! A store of pieces for tests.

use std::collections::BTreeMap;
use std::sync::Mutex;

use sha2::{Digest, Sha256};

use crate::{ColdStore, PieceName, Stored};

/// Keeps bytes in memory, and counts calls.
#[derive(Debug, Default)]
pub struct Shelf {
    pub kept: Mutex<BTreeMap<u64, Vec<u8>>>,
    /// Every place that a name ever had. Places are not reused.
    named: Mutex<BTreeMap<PieceName, Vec<u64>>>,
    /// Places of the members of each list.
    listed: Mutex<BTreeMap<u64, Vec<u64>>>,
    places: Mutex<u64>,
    pub reads: Mutex<usize>,
    puts: Mutex<usize>,
    pub full: Mutex<bool>,
}

impl Shelf {
    pub fn pieces(&self) -> usize {
        self.kept.lock().unwrap().len()
    }

    /// Puts and reads since the last call.
    pub fn work(&self) -> (usize, usize) {
        (std::mem::take(&mut *self.puts.lock().unwrap()), std::mem::take(&mut *self.reads.lock().unwrap()))
    }

    /// Each use of a piece has a place of its own, so that a second free is noticed.
    fn keep(&self, name: PieceName, bytes: Vec<u8>) -> u64 {
        let mut next = self.places.lock().unwrap();
        let place = *next;
        *next += 1;
        self.kept.lock().unwrap().insert(place, bytes);
        self.named.lock().unwrap().entry(name).or_default().push(place);
        place
    }
}

impl ColdStore for Shelf {
    fn put(&self, bytes: &[u8]) -> Option<Stored> {
        if *self.full.lock().unwrap() {
            return None;
        }
        *self.puts.lock().unwrap() += 1;
        let name = Sha256::digest(bytes).into();
        Some(Stored { place: self.keep(name, bytes.to_vec()), name })
    }

    fn find(&self, name: &PieceName) -> Option<u64> {
        let places = self.named.lock().unwrap().get(name)?.clone();
        let found = places.iter().find_map(|place| self.kept.lock().unwrap().get(place).cloned())?;
        Some(self.keep(*name, found))
    }

    fn keep_members(&self, list: u64) -> Option<usize> {
        let bytes = self.get(list);
        let names = bytes.as_chunks().0;
        let places: Vec<u64> = names.iter().map_while(|name| self.find(name)).collect();
        let is_whole = places.len() == names.len();
        assert_eq!(self.listed.lock().unwrap().insert(list, places), None);
        is_whole.then_some(names.len())
    }

    fn get(&self, place: u64) -> Vec<u8> {
        *self.reads.lock().unwrap() += 1;
        self.kept.lock().unwrap().get(&place).expect("nobody asks for what was freed").clone()
    }

    fn free(&self, place: u64) {
        self.kept.lock().unwrap().remove(&place).expect("a piece is freed once");
        let members = self.listed.lock().unwrap().remove(&place);
        members.into_iter().flatten().for_each(|member| self.free(member));
    }

    fn unreadable(&self, place: u64, why: &str) -> ! {
        panic!("piece {place}: {why}")
    }
}

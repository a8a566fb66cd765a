//! Finds towns by name, whatever the case, accents and punctuation.
//!
//! Must not know: postal codes.

use crate::table::{Bytes, KEY_BYTES, TOWNS, find};

/// Letters with accents, and how they are compared.
#[rustfmt::skip]
const PLAIN: [(&str, &str); 29] = [
    ("àáâãäåāăą", "a"), ("çćčċ", "c"), ("ďđ", "d"), ("èéêëēėęě", "e"), ("ġģğ", "g"), ("ħ", "h"), ("ìíîïīįı", "i"), ("ķ", "k"),
    ("ĺļľł", "l"), ("ñńņň", "n"), ("òóôõöøōő", "o"), ("ŕř", "r"), ("śşšș", "s"), ("ţťț", "t"), ("ùúûüūůűų", "u"), ("ŵ", "w"),
    ("ýÿŷ", "y"), ("źżž", "z"), ("ß", "ss"), ("æ", "ae"), ("œ", "oe"),
    ("ά", "α"), ("έ", "ε"), ("ή", "η"), ("ίϊΐ", "ι"), ("ό", "ο"), ("ύϋΰ", "υ"), ("ώ", "ω"), ("ς", "σ"),
];

/// The towns of a name, the largest first. `Truro, Cornwall` is Truro.
pub(crate) fn named(country: &str, name: &str) -> &'static [Bytes] {
    let parts = name.split([',', '(', '/']).take(4);
    let keys = [name].into_iter().chain(parts).filter_map(key_of);
    keys.map(|key| find(TOWNS, country, &key)).find(|towns| !towns.is_empty()).unwrap_or_default()
}

/// The FNV-1a hash of a name's plain letters, as `data/make.py` computes it. `None`: it has no letters.
fn key_of(name: &str) -> Option<[u8; KEY_BYTES]> {
    let mut plain = String::new();
    for word in name.to_lowercase().split(|letter: char| !letter.is_alphabetic()) {
        match word {
            "saint" | "sankt" => plain.push_str("st"),
            "cedex" => {}
            _ => word.chars().for_each(|letter| push_plain(&mut plain, letter)),
        }
    }
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    let hash = plain.bytes().fold(0xcbf2_9ce4_8422_2325, step);
    hash.to_le_bytes().first_chunk().copied().filter(|_| !plain.is_empty())
}

fn push_plain(text: &mut String, letter: char) {
    match PLAIN.iter().find(|(accented, _)| !letter.is_ascii() && accented.contains(letter)) {
        Some((_, plain)) => text.push_str(plain),
        None => text.push(letter),
    }
}

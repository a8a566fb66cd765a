//! The two tables that `data/make.py` writes. They are searched where they lie in the program, so nothing is loaded.
//!
//! | bytes | `postal.bin` | `towns.bin` |
//! |---|---|---|
//! | 2 | country | country |
//! | 5 | beginning of a code, filled with zeros | hash of a name |
//! | 2, 2 | latitude and longitude in hundredths of a degree, big-endian | the same |
//! | 1 | the area's reach in kilometres | 1 for a town's main name, 0 for its other names |
//!
//! Records are sorted by their first seven bytes. Towns of one name follow each other, the largest first.
//!
//! Must not know: the shapes of codes, the spelling of names.

pub(crate) type Bytes = [u8; 12];

pub(crate) static AREAS: &[Bytes] = include_bytes!("../data/postal.bin").as_chunks().0;
pub(crate) static TOWNS: &[Bytes] = include_bytes!("../data/towns.bin").as_chunks().0;

/// The longest key.
pub(crate) const KEY_BYTES: usize = 5;

/// The records of a key.
pub(crate) fn find(table: &'static [Bytes], country: &str, key: &[u8]) -> &'static [Bytes] {
    if country.len() != 2 || key.len() > KEY_BYTES {
        return &[];
    }
    let mut wanted = [0; 7];
    wanted[..2].copy_from_slice(country.as_bytes());
    wanted[2..2 + key.len()].copy_from_slice(key);
    let rest = &table[table.partition_point(|record| record[..7] < wanted[..])..];
    &rest[..rest.iter().take_while(|record| record[..7] == wanted).count()]
}

/// The fields of a record.
pub(crate) trait Record {
    fn country(&self) -> &str;
    fn point_e7(&self) -> (i32, i32);
    fn reach_km(&self) -> i64;
    fn is_main_name(&self) -> bool;

    /// Distance on a flat map, which is close enough between neighbours. Integers give the same result on every machine.
    fn km_to(&self, other: &Self) -> i64 {
        let hundredths = |(north, east): (i32, i32)| (i64::from(north / 100_000), i64::from(east / 100_000));
        let (from, to) = (hundredths(self.point_e7()), hundredths(other.point_e7()));
        // Bhaskara's approximation of the cosine.
        let squared = (from.0 / 100).pow(2);
        let east = (to.1 - from.1) * (32_400 - 4 * squared) / (32_400 + squared);
        ((to.0 - from.0).pow(2) + east.pow(2)).isqrt() * 1_112 / 1_000
    }
}

impl Record for Bytes {
    fn country(&self) -> &str {
        str::from_utf8(&self[..2]).unwrap_or_default()
    }

    fn point_e7(&self) -> (i32, i32) {
        let degrees_e7 = |at: usize| i32::from(i16::from_be_bytes([self[at], self[at + 1]])) * 100_000;
        (degrees_e7(7), degrees_e7(9))
    }

    fn reach_km(&self) -> i64 {
        i64::from(self[11])
    }

    fn is_main_name(&self) -> bool {
        self[11] == 1
    }
}

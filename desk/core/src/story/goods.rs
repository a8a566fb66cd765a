//! Goods in everyday words: `the blue mug`, `2 mugs and tea`, `5 items`.

use std::fmt;

use stockmesh_proto::desk::v1::StoryUnits;

use super::Words;

/// Maximum items named; beyond that, items are only counted.
const NAMED: usize = 3;

/// Some units.
pub(super) struct Goods {
    named: Vec<String>,
    units: i64,
    kinds: usize,
}

impl Goods {
    pub fn of<'u>(words: &Words<'_>, units: impl IntoIterator<Item = &'u StoryUnits>) -> Self {
        let (mut named, mut all, mut kinds) = (Vec::new(), 0, 0);
        for of in units {
            all += of.quantity;
            kinds += 1;
            let name = words.item(&of.item);
            named.push(if of.quantity == 1 { name } else { format!("{} × {name}", of.quantity) });
        }
        Self { named, units: all, kinds }
    }

    /// Whether the phrase takes a plural verb.
    pub fn is_plural(&self) -> bool {
        self.units != 1
    }
}

impl fmt::Display for Goods {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.named.as_slice() {
            _ if self.kinds > NAMED => write!(f, "{} items", self.units),
            [] => f.write_str("nothing"),
            [one] => f.write_str(one),
            [first @ .., last] => write!(f, "{} and {last}", first.join(", ")),
        }
    }
}

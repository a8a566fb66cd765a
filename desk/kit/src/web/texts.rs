//! Helpers for the texts of pages, which are English. Each capability has its texts in a module `texts`; numbers, money and times come from
//! [`super::locale`].
//!
//! A text that describes the effect of an action is a function, with the effect as its argument. Pages escape text that users entered.

/// `1 unit`, `3 units`.
#[must_use]
pub fn count(number: i64, one: &str, many: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { many })
}

/// `dc-1, store-1 and 3 more`.
#[must_use]
pub fn names<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    const NAMED: usize = 3;
    let all: Vec<&str> = names.into_iter().collect();
    match all.as_slice() {
        [] => String::new(),
        [one] => (*one).to_owned(),
        [first @ .., last] if all.len() <= NAMED => format!("{} and {last}", first.join(", ")),
        _ => format!("{} and {} more", all[..NAMED - 1].join(", "), all.len() + 1 - NAMED),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn long_lists_are_cut() {
        for (names, text) in [
            (&["a"][..], "a"),
            (&["a", "b"], "a and b"),
            (&["a", "b", "c"], "a, b and c"),
            (&["a", "b", "c", "d", "e"], "a, b and 3 more"),
        ] {
            assert_eq!(super::names(names.iter().copied()), text);
        }
    }
}

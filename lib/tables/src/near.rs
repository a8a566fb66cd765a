//! Tells a mistyped heading from another word.

/// Whether `typed` is `known` with one slip: two letters swapped, or one added, dropped or replaced. Both are normalised.
///
/// Short words, first letters and digits are left alone: `size` is no `site`, `height` no `weight`, and `address3` no `address2`.
pub(crate) fn is_typo(typed: &str, known: &str) -> bool {
    let (typed, known): (Vec<char>, Vec<char>) = (typed.chars().collect(), known.chars().collect());
    let same = typed.iter().zip(&known).take_while(|(one, other)| one == other).count();
    if known.len() < 4 || same == 0 {
        return false;
    }
    let (left, right) = (&typed[same..], &known[same..]);
    let ending = left.iter().rev().zip(right.iter().rev()).take_while(|(one, other)| one == other).count();
    match (&left[..left.len() - ending], &right[..right.len() - ending]) {
        ([a, b], [c, d]) => (a, b) == (d, c),
        ([letter], []) | ([], [letter]) => letter.is_alphabetic(),
        ([one], [other]) => known.len() > 4 && one.is_alphabetic() && other.is_alphabetic(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_slip_is_a_typo_and_another_word_is_none() {
        for (typed, known) in [("form", "from"), ("untill", "until"), ("barcde", "barcode"), ("chanmel", "channel")] {
            assert!(is_typo(typed, known), "{typed}");
        }
        for (typed, known) in [
            ("size", "site"),
            ("height", "weight"),
            ("address3", "address2"),
            ("store1", "store"),
            ("status", "state"),
            ("lots", "lot"),
            ("price", "price"),
            ("", "price"),
        ] {
            assert!(!is_typo(typed, known), "{typed}");
        }
    }
}

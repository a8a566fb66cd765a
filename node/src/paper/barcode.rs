//! Encodes printable ASCII as Code 128, set B, which every scanner reads.
//!
//! Must not know: the meaning of the text.

/// Alternating widths of bars and gaps for each value. The last four patterns are Start A, Start B, Start C and Stop.
pub const PATTERNS: &str = "\
212222 222122 222221 121223 121322 131222 122213 122312 132212 221213 221312 231212 112232 122132 122231 113222 \
123122 123221 223211 221132 221231 213212 223112 312131 311222 321122 321221 312212 322112 322211 212123 212321 \
232121 111323 131123 131321 112313 132113 132311 211313 231113 231311 112133 112331 132131 113123 113321 133121 \
313121 211331 231131 213113 213311 213131 311123 311321 331121 312113 312311 332111 314111 221411 431111 111224 \
111422 121124 121421 141122 141221 112214 112412 122114 122411 142112 142211 241211 221114 413111 241112 134111 \
111242 121142 121241 114212 124112 124211 411212 421112 421211 212141 214121 412121 111143 111341 131141 114113 \
114311 411113 411311 113141 114131 311141 411131 211412 211214 211232 2331112";
/// Value that begins set B.
const START: usize = 104;
/// Value that ends every text.
const STOP: usize = 106;

/// Alternating widths of bars and gaps, in modules; `None`: the text is empty, or has characters that set B can't encode.
#[must_use]
pub fn bars(text: &str) -> Option<Vec<u8>> {
    let value = |byte: u8| (0x20..0x7f).contains(&byte).then(|| usize::from(byte - 0x20));
    let values: Vec<usize> = text.bytes().map(value).collect::<Option<_>>()?;
    if values.is_empty() {
        return None;
    }
    let check = values.iter().zip(1..).fold(START, |sum, (value, place)| sum + value * place) % 103;
    let patterns: Vec<&str> = PATTERNS.split(' ').collect();
    let all = std::iter::once(START).chain(values).chain([check, STOP]);
    Some(all.flat_map(|value| patterns[value].bytes().map(|digit| digit - b'0')).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_has_a_pattern_of_its_own_and_the_same_width() {
        let patterns: Vec<&str> = PATTERNS.split(' ').collect();
        let width = |pattern: &str| pattern.bytes().map(|digit| u32::from(digit - b'0')).sum::<u32>();
        assert_eq!(patterns.len(), STOP + 1);
        assert!(patterns[..STOP].iter().all(|pattern| width(pattern) == 11) && width(patterns[STOP]) == 13);
        let one_by_one: std::collections::BTreeSet<&str> = patterns.iter().copied().collect();
        assert_eq!(one_by_one.len(), patterns.len());
    }

    #[test]
    fn a_text_begins_with_its_set_and_ends_with_its_check() {
        // A is 33 in set B: (104 + 33) % 103 is 34.
        let widths: String = bars("A").unwrap().iter().map(u8::to_string).collect();
        assert_eq!(widths, "2112141113231311232331112");
        assert_eq!((bars(""), bars("é"), bars("a\n")), (None, None, None));
    }
}

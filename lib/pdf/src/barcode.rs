//! Encodes barcodes: EAN-13, UPC-A and EAN-8, and printable ASCII as Code 128.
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
/// Value that begins set C, which holds two digits in each value.
const START_DIGITS: usize = 105;
/// Value that changes from set C to set B.
const TO_TEXT: usize = 100;
/// Value that ends every text.
const STOP: usize = 106;

/// Widths of each EAN digit in set A, from a gap, and in set C, from a bar. Set B is their mirror image.
const DIGITS: [[u8; 4]; 10] = [
    [3, 2, 1, 1],
    [2, 2, 2, 1],
    [2, 1, 2, 2],
    [1, 4, 1, 1],
    [1, 1, 3, 2],
    [1, 2, 3, 1],
    [1, 1, 1, 4],
    [1, 3, 1, 2],
    [1, 2, 1, 3],
    [3, 1, 1, 2],
];
/// Sets of the left half of an EAN-13, which encode its first digit.
const SETS: [&str; 10] =
    ["AAAAAA", "AABABB", "AABBAB", "AABBBA", "ABAABB", "ABBAAB", "ABBBAA", "ABABAB", "ABABBA", "ABBABA"];

/// A barcode with the blank margins that scanners need.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Symbol {
    /// Alternating widths of bars and gaps, in modules.
    pub widths: Vec<u8>,
    /// Quiet zones to the left and right, in modules.
    pub quiet: (u8, u8),
    pub is_ean: bool,
}

impl Symbol {
    /// EAN or UPC if the code is one with a right check digit, or else Code 128; `None`: the code is empty, or not printable ASCII.
    pub fn of(code: &str) -> Option<Self> {
        let digit = |byte: u8| byte.is_ascii_digit().then(|| usize::from(byte - b'0'));
        let digits: Vec<usize> = code.bytes().map(digit).collect::<Option<_>>().unwrap_or_default();
        let sum: usize =
            digits.iter().rev().zip([1_usize, 3].into_iter().cycle()).map(|(digit, weight)| digit * weight).sum();
        let gtin: &[usize] = if sum.is_multiple_of(10) { &digits } else { &[] };
        let (widths, quiet, is_ean) = match gtin.len() {
            8 => (ean(0, gtin), (7, 7), true),
            12 => (ean(0, gtin), (9, 9), true),
            13 => (ean(gtin[0], &gtin[1..]), (11, 7), true),
            14 if gtin[0] == 0 => (ean(gtin[1], &gtin[2..]), (11, 7), true),
            _ if digits.len() >= 4 => (digit_pairs(&digits), (10, 10), false),
            _ => (bars(code)?, (10, 10), false),
        };
        Some(Self { widths, quiet, is_ean })
    }

    /// Width with the quiet zones.
    pub fn modules(&self) -> f64 {
        self.widths.iter().chain([&self.quiet.0, &self.quiet.1]).map(|width| f64::from(*width)).sum()
    }
}

fn ean(first: usize, digits: &[usize]) -> Vec<u8> {
    let (left, right) = digits.split_at(digits.len() / 2);
    let mut widths = vec![1_u8; 3];
    for (digit, set) in left.iter().zip(SETS[first].chars()) {
        let mut pattern = DIGITS[*digit];
        if set == 'B' {
            pattern.reverse();
        }
        widths.extend(pattern);
    }
    widths.extend([1_u8; 5]);
    widths.extend(right.iter().flat_map(|digit| DIGITS[*digit]));
    widths.extend([1_u8; 3]);
    widths
}

/// Code 128 in set C, half as wide as set B.
fn digit_pairs(digits: &[usize]) -> Vec<u8> {
    let mut values: Vec<usize> = digits.as_chunks::<2>().0.iter().map(|pair| pair[0] * 10 + pair[1]).collect();
    if !digits.len().is_multiple_of(2) {
        values.extend([TO_TEXT, usize::from(b'0' - 0x20) + digits[digits.len() - 1]]);
    }
    code_128(START_DIGITS, values)
}

/// GS1-128 of an even number of digits, like [`bars`]; `None` for any other text.
#[must_use]
pub fn gs1_bars(digits: &str) -> Option<Vec<u8>> {
    let (start_c, fnc1) = (105, 102);
    let pair = |pair: &[u8]| match pair {
        [tens @ b'0'..=b'9', ones @ b'0'..=b'9'] => Some(usize::from((tens - b'0') * 10 + (ones - b'0'))),
        _ => None,
    };
    let values: Option<Vec<usize>> = std::iter::once(Some(fnc1)).chain(digits.as_bytes().chunks(2).map(pair)).collect();
    Some(code_128(start_c, values?))
}

/// Code 128 in set B, as alternating widths of bars and gaps in modules; `None`: the text is empty, or has characters that set B can't encode.
#[must_use]
pub fn bars(text: &str) -> Option<Vec<u8>> {
    let value = |byte: u8| (0x20..0x7f).contains(&byte).then(|| usize::from(byte - 0x20));
    let values: Vec<usize> = text.bytes().map(value).collect::<Option<_>>()?;
    (!values.is_empty()).then(|| code_128(START, values))
}

fn code_128(start: usize, values: Vec<usize>) -> Vec<u8> {
    let check = values.iter().zip(1..).fold(start, |sum, (value, place)| sum + value * place) % 103;
    let patterns: Vec<&str> = PATTERNS.split(' ').collect();
    let all = std::iter::once(start).chain(values).chain([check, STOP]);
    all.flat_map(|value| patterns[value].bytes().map(|digit| digit - b'0')).collect()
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

    /// A barcode reader decoded each of these patterns to its code.
    #[test]
    fn a_code_gets_the_symbol_of_its_kind_and_its_quiet_zones() {
        for (code, quiet, expected) in [
            ("4006381333931", (11, 7), "11132111123111414113121122211111141114111411311214112221111"),
            ("036000291452", (9, 9), "11132111411111432113211321111111212231122221113212312122111"),
            ("96385074", (7, 7), "1113112111414111213111111231321113121132111"),
            ("12345", (10, 10), "2112321122321311231141312132123111232331112"),
            ("MUG-1", (10, 10), "2112141131232131312113131221321232214111132331112"),
        ] {
            let symbol = Symbol::of(code).unwrap();
            let widths: String = symbol.widths.iter().map(u8::to_string).collect();
            assert_eq!((widths.as_str(), symbol.quiet), (expected, quiet), "{code}");
        }
        assert_eq!(Symbol::of("04006381333931"), Symbol::of("4006381333931"));
        assert!(!Symbol::of("4006381333932").unwrap().is_ean, "a wrong check digit would not scan as EAN");
    }

    #[test]
    fn a_text_begins_with_its_set_and_ends_with_its_check() {
        // A is 33 in set B: (104 + 33) % 103 is 34.
        let widths: String = bars("A").unwrap().iter().map(u8::to_string).collect();
        assert_eq!(widths, "2112141113231311232331112");
        assert_eq!((bars(""), bars("é"), bars("a\n")), (None, None, None));
    }
}

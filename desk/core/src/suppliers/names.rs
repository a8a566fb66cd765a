//! Compares suppliers' names, and makes ids from them.

use unicode_normalization::UnicodeNormalization as _;

/// Words that end a company's name without telling it from another.
const LEGAL_FORMS: &str = "ab ag and aps as bv co company corp corporation gmbh inc incorporated kg lda limited llc llp \
                           ltd nv oy plc pty sa sarl sas sl spa srl ug";
/// Cyrillic and Greek letters, and the Latin ones that they can pass for.
const LOOKALIKES: (&str, &str) = ("авекмнорстухіјѕαβεικνορτχ", "abekmhopctyxijsabeiknoptx");
const MAX_ID: usize = 40;

/// The words of a name in lower case, without accents, article and legal form.
fn words(name: &str) -> Vec<String> {
    let letters = name.nfkd().filter(|letter| !matches!(letter, '\u{300}'..='\u{36f}' | '.' | '\'' | '’'));
    let plain = letters.collect::<String>().to_lowercase().replace('&', " and ").replace('ß', "ss");
    let mut words: Vec<&str> =
        plain.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    if words.len() > 1 && words[0] == "the" {
        words.remove(0);
    }
    while words.len() > 1 && LEGAL_FORMS.split(' ').any(|form| words.last() == Some(&form)) {
        words.pop();
    }
    words.into_iter().map(str::to_owned).collect()
}

/// The form in which names are compared: `The Northern Knits Ltd.` and `northern-knits` have the same key.
#[must_use]
pub fn name_key(name: &str) -> String {
    let pairs = || LOOKALIKES.0.chars().zip(LOOKALIKES.1.chars());
    let latin = |letter| pairs().find(|(other, _)| *other == letter).map_or(letter, |(_, latin)| latin);
    words(name).concat().chars().map(latin).collect()
}

/// An id that the coordinator and finance both accept. It may be taken.
#[must_use]
pub fn id_from(name: &str) -> String {
    let mut words = words(name);
    words.iter_mut().for_each(|word| word.retain(|letter| letter.is_ascii()));
    words.retain(|word| !word.is_empty());
    let id: String = words.join("-").chars().take(MAX_ID).collect();
    if id.is_empty() { "supplier".to_owned() } else { id.trim_end_matches('-').to_owned() }
}

/// Whether two results of [`name_key`] may mean one company: they differ by a typo or two, or one extends the other.
#[must_use]
pub fn are_similar(one: &str, other: &str) -> bool {
    let stem = |key| str::trim_end_matches(key, |letter: char| letter.is_ascii_digit());
    // `Depot 1` is not `Depot 2`.
    if one != other && stem(one) != one && stem(other) != other && stem(one) == stem(other) {
        return false;
    }
    let lengths = [one, other].map(|key| key.chars().count());
    let shorter = lengths[0].min(lengths[1]);
    let edits = match shorter {
        ..5 => 0,
        5..12 => 1,
        _ => 2,
    };
    let is_typo = lengths[0].abs_diff(lengths[1]) <= edits && strsim::osa_distance(one, other) <= edits;
    is_typo || (shorter >= 8 && (one.starts_with(other) || other.starts_with(one)))
}

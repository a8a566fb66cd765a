//! Rules for the files in a partner's folder: when a file is complete, how an ingested file is renamed, and how outgoing files are numbered.

use std::collections::BTreeMap;

/// Extensions that programs give to files they are still writing.
const PARTIAL: [&str; 9] =
    [".tmp", ".temp", ".part", ".partial", ".filepart", ".crdownload", ".writing", ".upload", ".swp"];
/// Longest part of a name that is kept.
const MAX_NAME: usize = 150;
/// 2025-01-01T00:00:00Z, seconds since 1970.
const BEGINS_S: i64 = 1_735_689_600;
/// Highest control number of an interchange.
const MAX_CONTROL: u32 = 999_999_999;

/// Size and time of the last change of a file.
pub type Mark = (u64, i64);

/// Whether a name marks a file as hidden or still being written.
#[must_use]
pub fn is_partial(name: &str) -> bool {
    let name = name.to_lowercase();
    name.starts_with(['.', '~']) || name.ends_with('~') || PARTIAL.iter().any(|ending| name.ends_with(ending))
}

/// Names of the complete files, oldest first. A file is complete when two scans found it unchanged.
#[must_use]
pub fn complete(before: &BTreeMap<String, Mark>, now: &BTreeMap<String, Mark>) -> Vec<String> {
    let is_same = |(name, mark): &(&String, &Mark)| before.get(*name) == Some(*mark) && !is_partial(name);
    let mut complete: Vec<(i64, &String)> = now.iter().filter(is_same).map(|(name, (_, time))| (*time, name)).collect();
    complete.sort_unstable();
    complete.into_iter().map(|(_, name)| name.clone()).collect()
}

/// New name of an ingested file: the time, part of its hash, and its original name. `time`: `20260131T153400Z`.
#[must_use]
pub fn taken_name(time: &str, hash: &str, name: &str) -> String {
    let plain: String = name.chars().map(|letter| if letter.is_control() { '_' } else { letter }).collect();
    let from = plain.char_indices().map(|(at, _)| at).find(|at| plain.len() - at <= MAX_NAME).unwrap_or(plain.len());
    format!("{time}-{}-{}", hash.get(..8).unwrap_or(hash), &plain[from..])
}

/// The next control number: the last number plus one, but never behind the clock. A desk restored from a backup therefore reuses no number.
#[must_use]
pub fn next_control(last: u32, now_ms: i64) -> u32 {
    let seconds = u32::try_from(now_ms / 1_000 - BEGINS_S).unwrap_or(0);
    last.saturating_add(1).max(seconds).clamp(1, MAX_CONTROL)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_complete_once_two_looks_are_alike() {
        let look = |files: &[(&str, u64, i64)]| -> BTreeMap<String, Mark> {
            files.iter().map(|(name, size, time)| ((*name).to_owned(), (*size, *time))).collect()
        };
        let before = look(&[("a.edi", 5, 7), ("b.edi", 5, 1), ("c.edi", 5, 1), ("d.edi.part", 5, 1), ("z.edi", 5, 1)]);
        let now = look(&[
            ("a.edi", 5, 7),
            ("b.edi", 9, 1),
            ("c.edi", 5, 2),
            ("d.edi.part", 5, 1),
            ("e.edi", 5, 1),
            ("z.edi", 5, 1),
        ]);
        assert_eq!(complete(&before, &now), ["z.edi", "a.edi"]);
        for (name, expected) in [
            ("945.edi", false),
            ("part.edi", false),
            (".945.edi.Xy12", true),
            ("945.EDI.FilePart", true),
            ("945.edi~", true),
            ("945.tmp", true),
        ] {
            assert_eq!(is_partial(name), expected, "{name}");
        }
    }

    #[test]
    fn names_of_taken_files_are_short_and_say_when() {
        let hash = "3fa91c02ffff";
        assert_eq!(taken_name("20260131T153400Z", hash, "a\nb.edi"), "20260131T153400Z-3fa91c02-a_b.edi");
        let long = taken_name("20260131T153400Z", hash, &format!("{}.edi", "ü".repeat(120)));
        assert!(long.len() <= 180 && long.ends_with("ü.edi"), "{long}");
    }

    #[test]
    fn control_numbers_grow_and_follow_the_clock() {
        let at = |days: i64| (BEGINS_S + days * 86_400) * 1_000;
        assert_eq!((next_control(0, at(1)), next_control(86_400, at(1))), (86_400, 86_401));
        assert_eq!((next_control(5, 0), next_control(u32::MAX, at(1))), (6, 999_999_999));
    }
}

//! The languages of the pages. Each job has a file of texts (its area), with a line for each text in all languages. To add a
//! language, add a column to `area!`, a file for its formats, and a line in [`LANGUAGES`]. The compiler reports missing texts.
//!
//! `{n}` stands for a value, and `{n:item/items}` for the word that goes with a number. Scripts read their texts by the
//! same rules ([`script`]).
//!
//! Must not know: pages.

/// Defines an area's texts, each as `name: "English", "German";`. Scripts share one namespace.
macro_rules! area {
    (
        pages { $($page:ident: $page_en:literal, $page_de:literal;)* }
        scripts { $($script:ident: $script_en:literal, $script_de:literal;)* }
    ) => {
        /// The area's texts in one language.
        #[derive(Debug, PartialEq, Eq)]
        pub struct Area {
            $(pub $page: &'static str,)*
            $(pub $script: &'static str,)*
        }

        pub(in crate::floor) const EN: Area = Area { $($page: $page_en,)* $($script: $script_en,)* };
        pub(in crate::floor) const DE: Area = Area { $($page: $page_de,)* $($script: $script_de,)* };

        impl Area {
            pub(in crate::floor) fn scripts(&self) -> Vec<(&'static str, &'static str)> {
                vec![$((stringify!($script), self.$script)),*]
            }

            #[cfg(test)]
            pub(in crate::floor) fn pages(&self) -> Vec<(&'static str, &'static str)> {
                vec![$((stringify!($page), self.$page)),*]
            }
        }
    };
}
pub(super) use area;

mod de;
mod en;
pub mod money;
pub mod script;

use std::fmt::Display;

pub use stockmesh_service::text::sentence;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::{counts, frame, held, packing, picking, pickups, receipts, receiving, stock, till, transfers, warehouse};

/// The texts of one language. Each text is named after its content.
#[derive(Debug, PartialEq, Eq)]
pub struct Texts {
    /// Tag of language and region (BCP 47), by which scripts format numbers, money and times.
    pub tag: &'static str,
    /// The language's name in that language.
    pub own_name: &'static str,
    /// The twelve abbreviated month names, separated by spaces.
    pub months: &'static str,
    /// A date without its year.
    pub date: &'static str,
    /// Format of amounts.
    pub form: money::Form,
    /// Return reasons by code. Reasons from the settings are not translated.
    pub reasons: &'static [(&'static str, &'static str)],
    /// Short refusals that replace the services' English messages.
    pub refusals: &'static [(Reason, &'static str)],
    general: frame::texts::Area,
    // The areas, one for each job.
    pub counts: counts::texts::Area,
    pub held: held::texts::Area,
    pub packing: packing::texts::Area,
    pub picking: picking::texts::Area,
    pub pickups: pickups::texts::Area,
    pub receipts: receipts::texts::Area,
    pub receiving: receiving::texts::Area,
    pub stock: stock::texts::Area,
    pub till: till::texts::Area,
    pub transfers: transfers::texts::Area,
    pub warehouse: warehouse::texts::Area,
}

impl std::ops::Deref for Texts {
    type Target = frame::texts::Area;

    fn deref(&self) -> &Self::Target {
        &self.general
    }
}

/// Languages of the pages. The first language is the fallback.
pub static LANGUAGES: [&Texts; 2] = [&en::TEXTS, &de::TEXTS];

/// Fills a text's placeholders with values.
#[must_use]
pub fn filled(text: &str, values: &[(&str, &dyn Display)]) -> String {
    let value = |name: &str| values.iter().find(|(known, _)| *known == name).map(|(_, value)| value.to_string());
    let mut parts = text.split('{');
    let mut done = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (hole, rest) = part.split_once('}').unwrap_or((part, ""));
        match hole.split_once(':') {
            None => done.push_str(&value(hole).unwrap_or_default()),
            Some((name, words)) => {
                let (one, more) = words.split_once('/').unwrap_or((words, words));
                done.push_str(if value(name).as_deref() == Some("1") { one } else { more });
            }
        }
        done.push_str(rest);
    }
    done
}

/// The language of a tag like `de-AT`.
fn of_tag(tag: &str) -> Option<&'static Texts> {
    let language = |tag: &str| tag.split(['-', '_']).next().unwrap_or_default().trim().to_ascii_lowercase();
    LANGUAGES.into_iter().find(|known| language(known.tag) == language(tag))
}

/// Chooses texts by a browser's preferred languages, most preferred first: `de-DE,de;q=0.9,en;q=0.8`.
#[must_use]
pub fn preferred(accepted: &str) -> &'static Texts {
    let tags = accepted.split(',').map(|one| one.split(';').next().unwrap_or_default());
    tags.filter_map(of_tag).next().unwrap_or(LANGUAGES[0])
}

impl Texts {
    /// Texts that scripts use, by name.
    #[must_use]
    pub fn scripts(&self) -> Vec<(&'static str, &'static str)> {
        // An item has its page out of reach as well.
        let item = vec![
            ("quantity", self.quantity),
            ("in_no_bin", self.in_no_bin),
            ("scan_bin", self.scan_bin),
            ("put_there", self.put_there),
        ];
        [
            item,
            self.general.scripts(),
            self.counts.scripts(),
            self.held.scripts(),
            self.packing.scripts(),
            self.picking.scripts(),
            self.pickups.scripts(),
            self.receipts.scripts(),
            self.receiving.scripts(),
            self.stock.scripts(),
            self.till.scripts(),
            self.transfers.scripts(),
            self.warehouse.scripts(),
        ]
        .concat()
    }

    /// The language with this tag, or else the first.
    #[must_use]
    pub fn of(tag: &str) -> &'static Self {
        of_tag(tag).unwrap_or(LANGUAGES[0])
    }

    /// A text about a number.
    #[must_use]
    pub fn n(&self, text: &str, n: impl Display) -> String {
        filled(text, &[("n", &n)])
    }

    /// Formats an ISO 8601 date for people. Other text is returned unchanged.
    #[must_use]
    pub fn day(&self, date: &str) -> String {
        let Ok(parsed) = BusinessDate::parse(date) else { return date.to_owned() };
        let (_, month, day) = parsed.civil();
        let month = self.months.split(' ').nth(usize::try_from(month - 1).unwrap_or(0)).unwrap_or_default();
        filled(self.date, &[("day", &day), ("month", &month)])
    }

    /// When deliveries come.
    #[must_use]
    pub fn deliveries(&self, late: usize, first: Option<&str>, today: &str) -> String {
        match (late, first) {
            (0, None) => String::new(),
            (0, Some(date)) if date == today => self.today.to_owned(),
            (0, Some(date)) => filled(self.first_on, &[("date", &self.day(date))]),
            (late, _) => self.n(self.late, late),
        }
    }

    /// When a delivery comes.
    #[must_use]
    pub fn expected(&self, date: &str, late: bool, today: &str) -> String {
        match date {
            "" => String::new(),
            date if late => filled(self.was_expected, &[("date", &self.day(date))]),
            date if date == today => self.expected_today.to_owned(),
            date => filled(self.expected_on, &[("date", &self.day(date))]),
        }
    }

    /// State of pickups.
    #[must_use]
    pub fn pickups(&self, to_set_aside: usize, staged: usize) -> String {
        if to_set_aside > 0 { self.n(self.n_to_set_aside, to_set_aside) } else { self.n(self.n_staged, staged) }
    }

    /// Headline of a bin.
    #[must_use]
    pub fn holds(&self, n: usize) -> String {
        if n == 0 { self.bin_is_empty.to_owned() } else { self.n(self.bin_holds, n) }
    }

    /// Headline of the end of the day.
    #[must_use]
    pub fn open_things(&self, n: usize) -> String {
        if n == 0 { self.all_done_today.to_owned() } else { self.n(self.still_open, n) }
    }

    /// Headline of a refused step other than a pick.
    #[must_use]
    pub fn again(&self, step: &str) -> &'static str {
        match step {
            "ship" => self.do_again_parcel,
            "receive" | "close" => self.do_again_delivery,
            "count" | "count-finish" => self.do_again_count,
            "sell" | "void" | "return" | "return-order" => self.do_again_till,
            "hand-over" | "set-aside" => self.do_again_pickup,
            _ => self.do_again,
        }
    }

    /// How much of the work is for the next van.
    #[must_use]
    pub fn by_van(&self, now: usize, later: usize, time: Option<&str>) -> String {
        let Some(time) = time else { return self.no_van.to_owned() };
        let text = match (now, later) {
            (0, _) => self.none_by,
            (_, 0) => self.all_by,
            _ => self.some_by,
        };
        filled(text, &[("now", &now), ("later", &later), ("time", &time)])
    }

    /// An order.
    #[must_use]
    pub fn order(&self, id: &str) -> String {
        let transfer = id.strip_prefix("transfer/");
        filled(transfer.map_or(self.order_of, |_| self.transfer_of), &[("id", &transfer.unwrap_or(id))])
    }

    /// Title of a delivery.
    #[must_use]
    pub fn delivery(&self, reference: &str, source: &str) -> String {
        let text = if source.is_empty() { self.delivery_of } else { self.delivery_from };
        filled(text, &[("id", &reference), ("source", &source)])
    }

    /// How long until then: `1 h 22 min`.
    #[must_use]
    pub fn until(&self, ms: i64, now_ms: i64) -> String {
        let minutes = (ms - now_ms).max(0) / 60_000;
        match (minutes / 60, minutes % 60) {
            (0, minutes) => format!("{minutes} min"),
            (hours, _) if hours >= 48 => self.n(self.days, hours / 24),
            (hours, 0) => format!("{hours} h"),
            (hours, minutes) => format!("{hours} h {minutes} min"),
        }
    }

    /// The text of a return reason. `text`: the service's name for the reason.
    #[must_use]
    pub fn reason_of<'a>(&self, code: &str, text: &'a str) -> &'a str {
        self.reasons.iter().find(|(known, _)| *known == code).map_or(text, |(_, text)| *text)
    }

    /// A refusal as a sentence that stands by itself.
    #[must_use]
    pub fn refusal(&self, reject: &Reject) -> String {
        // These messages name an allocation, which means nothing to staff.
        if reject.message.starts_with("allocation ")
            && matches!(reject.reason, Reason::ExceedsAllocation | Reason::UnknownAllocation)
        {
            return self.order_changed.to_owned();
        }
        // The access table's refusals name a method.
        if reject.reason == Reason::NotAllowed && reject.message.contains("Service/") {
            return self.till.role_may_not.to_owned();
        }
        let known = self.refusals.iter().find(|(reason, _)| *reason == reject.reason);
        known.map_or_else(|| sentence(&reject.message), |(_, text)| (*text).to_owned())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Names of a text's placeholders.
    fn places(text: &str) -> BTreeSet<&str> {
        text.split('{').skip(1).filter_map(|part| part.split(['}', ':']).next()).collect()
    }

    #[test]
    fn every_language_says_everything_with_the_same_values() {
        let english = LANGUAGES[0];
        let all = |t: &Texts| {
            [
                t.pages(),
                t.stock.pages(),
                t.receiving.pages(),
                t.counts.pages(),
                t.held.pages(),
                t.picking.pages(),
                t.packing.pages(),
                t.pickups.pages(),
                t.transfers.pages(),
                t.receipts.pages(),
                t.till.pages(),
                t.warehouse.pages(),
                t.scripts(),
            ]
            .concat()
        };
        for other in LANGUAGES {
            for ((name, text), (_, first)) in all(other).into_iter().zip(all(english)) {
                assert!(!text.trim().is_empty(), "{}: {name} is empty", other.tag);
                assert_eq!(places(text), places(first), "{}: {name}", other.tag);
            }
            assert_eq!(other.months.split(' ').count(), 12, "{}", other.tag);
        }
    }

    #[test]
    fn no_two_areas_give_scripts_the_same_name() {
        let mut seen = BTreeSet::new();
        let twice: Vec<_> = LANGUAGES[0].scripts().into_iter().filter(|(name, _)| !seen.insert(*name)).collect();
        assert_eq!(twice, []);
    }

    #[test]
    fn numbers_go_with_their_words() {
        let t = Texts::of("en");
        assert_eq!((t.n(t.items, 1), t.n(t.items, 0)), ("1 item".to_owned(), "0 items".to_owned()));
        assert_eq!(t.by_van(9, 5, Some("07:30")), "9 by 07:30, 5 later");
        assert_eq!((t.order("transfer/T-1"), t.order("10451")), ("Transfer T-1".to_owned(), "Order 10451".to_owned()));
        for (minutes, said) in [(-5, "0 min"), (59, "59 min"), (60, "1 h"), (82, "1 h 22 min"), (4_320, "3 days")] {
            assert_eq!(t.until(minutes * 60_000, 0), said);
        }
    }

    #[test]
    fn a_browser_gets_the_first_of_its_languages_that_there_is() {
        for (accepted, tag) in [
            ("de-AT,de;q=0.9,en;q=0.8", "de-DE"),
            ("fr-CH, fr;q=0.9, de;q=0.7", "de-DE"),
            ("fr", "en-GB"),
            ("", "en-GB"),
            ("en-US", "en-GB"),
        ] {
            assert_eq!(preferred(accepted).tag, tag, "{accepted}");
        }
        assert_eq!(
            (Texts::of("de-DE").day("2026-11-21"), Texts::of("en").day("2026-11-21")),
            ("21. Nov.".into(), "21 Nov".into())
        );
    }
}

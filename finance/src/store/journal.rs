//! Pages of the journal, filtered by entries and by their postings.
//!
//! A search goes through windows of entry numbers. Orders, items and accounts have an index. Days have one too, which lets the search jump over
//! other periods to a backdated entry. Any other filter reads each posting of its windows, so such a search stops early and says where to resume.
//!
//! Must not know: gRPC, posting rules.

use std::collections::BTreeSet;

use rusqlite::params;
use rusqlite::types::Value;
use stockmesh_finance_core::accounts::section_of;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::sections::Section;
use stockmesh_finance_core::{Entry, Posting};
use stockmesh_types::BusinessDate;

use super::read::{Page, Reader, entry, limit};
use super::values::{StoreError, signed, unsigned};

/// Most postings per page of entries: about 2 MiB as a message. A page has at least one entry.
const MAX_PAGE_POSTINGS: usize = 20_000;
/// Entries in the first window. Each further window is twice as wide.
const FIRST_WINDOW: u64 = 4_096;
/// Entries in the widest window, which may reach that far beyond the wanted days.
const MAX_WINDOW: u64 = 65_536;
/// A block of the index `posting_by_item` is an entry's number shifted by this many bits.
const ITEM_BLOCK_BITS: u32 = 12;
/// A search without an index stops after this many entries.
const MAX_EXAMINED: u64 = 60_000;

/// Filter for a list of entries; the default matches all.
#[derive(Clone, Copy, Debug, Default)]
pub struct EntryFilter<'a> {
    /// Order that the entries concern; empty: any.
    pub order_id: &'a str,
    /// Legal entity; empty: any.
    pub entity: &'a str,
    /// Month of the posting date; none: any.
    pub period: Option<Period>,
    /// First posting date; none: any.
    pub from: Option<BusinessDate>,
    /// Last posting date; none: any.
    pub to: Option<BusinessDate>,
    /// Number of the entry; 0: any.
    pub number: u64,
    /// Conditions that one of the entry's postings meets.
    pub postings: PostingFilter<'a>,
    /// Leave out the entry's other postings.
    pub only_matching_postings: bool,
    /// List the highest number first.
    pub newest_first: bool,
}

/// Filter for postings; the default matches all. An empty dimension matches postings that have none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PostingFilter<'a> {
    /// Account; empty: any.
    pub account: &'a str,
    /// The account's sub-accounts don't match.
    pub without_sub_accounts: bool,
    /// Only accounts of the gross profit.
    pub only_gross_profit: bool,
    /// Node; none: any.
    pub node: Option<&'a str>,
    /// Item; none: any.
    pub item: Option<&'a str>,
    /// Sales channel; none: any.
    pub channel: Option<&'a str>,
    /// Tax jurisdiction; none: any.
    pub jurisdiction: Option<&'a str>,
    /// Tax rate, parts per million; none: any.
    pub tax_rate_ppm: Option<u32>,
}

impl PostingFilter<'_> {
    fn matches_account(&self, name: &str) -> bool {
        let is_below = |rest: &str| rest.is_empty() || (rest.starts_with(':') && !self.without_sub_accounts);
        (self.account.is_empty() || name.strip_prefix(self.account).is_some_and(is_below))
            && (!self.only_gross_profit || section_of(name).is_some_and(Section::is_gross_profit))
    }

    /// The conditions of [`POSTING_CONDITIONS`], for a posting that was read.
    fn matches(&self, posting: &Posting) -> bool {
        self.matches_account(&posting.account)
            && self.node.is_none_or(|node| node == posting.node)
            && self.item.is_none_or(|item| item == posting.item)
            && self.channel.is_none_or(|channel| channel == posting.channel)
            && self.jurisdiction.is_none_or(|jurisdiction| jurisdiction == posting.jurisdiction)
            && self.tax_rate_ppm.is_none_or(|rate_ppm| rate_ppm == posting.tax_rate_ppm)
    }

    /// Whether there is a condition besides the account.
    fn is_beyond_account(&self) -> bool {
        let Self { account, without_sub_accounts, .. } = *self;
        *self != Self { account, without_sub_accounts, ..Self::default() }
    }
}

/// A page of the journal.
#[derive(Clone, Debug)]
pub struct JournalPage {
    /// Entries. A search that stopped early may have found none.
    pub entries: Vec<Entry>,
    /// Number after which the next page begins; none: this is the last page.
    pub resume_after: Option<u64>,
}

/// Entry numbers from `first` to `last`; empty if `first` is greater.
#[derive(Clone, Copy)]
struct Span {
    first: u64,
    last: u64,
}

impl Span {
    fn is_empty(self) -> bool {
        self.first > self.last
    }

    /// Splits into the window that comes first in the list, and the rest. The span is not empty, and begins at 1 or later.
    fn split(self, width: u64, newest_first: bool) -> (Self, Self) {
        let width = width.min(self.last - self.first + 1);
        if newest_first {
            (Self { first: self.last - width + 1, ..self }, Self { last: self.last - width, ..self })
        } else {
            (Self { last: self.first + width - 1, ..self }, Self { first: self.first + width, ..self })
        }
    }
}

const POSTING_CONDITIONS: &str = "(?8 IS NULL OR posting.account IN (SELECT value FROM json_each(?8))) \
     AND (?9 IS NULL OR posting.node = ?9) AND (?10 IS NULL OR posting.item = ?10) \
     AND (?11 IS NULL OR posting.channel = ?11) AND (?12 IS NULL OR posting.jurisdiction = ?12) \
     AND (?13 IS NULL OR posting.tax_rate_ppm = ?13)";

/// The table or index from which a search takes its candidates.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Candidates {
    Entries,
    OfOrder,
    OfItem,
    OfAccounts,
    Postings,
}

impl Candidates {
    fn of(wanted: &EntryFilter<'_>) -> Self {
        if !wanted.order_id.is_empty() {
            Self::OfOrder
        } else if wanted.postings.item.is_some_and(|item| !item.is_empty()) {
            Self::OfItem
        } else if !wanted.postings.account.is_empty() {
            Self::OfAccounts
        } else if wanted.postings == PostingFilter::default() {
            Self::Entries
        } else {
            Self::Postings
        }
    }

    /// The query for the numbers of matching entries in a window. [`Search::matching`] lists its parameters.
    fn sql(self, newest_first: bool) -> String {
        // With the index of days, each window would sort its whole period. The `+` keeps that index out.
        let of_entry = "?3 IN ('', entry.entity) AND +entry.posting_date BETWEEN ?4 AND ?5";
        let direction = if newest_first { "DESC" } else { "ASC" };
        // With `key = ? AND entry BETWEEN`, SQLite may use only one end of the window. It uses both ends of a range of pairs.
        let keyed = |table: &str, column: &str, key: &str| {
            let range = format!("({table}.{column}, {table}.entry) BETWEEN ({key}, ?1) AND ({key}, ?2)");
            (range, format!("{table}.{column} {direction}, {table}.entry"))
        };
        let unkeyed = ("posting.entry BETWEEN ?1 AND ?2".to_owned(), "posting.entry".to_owned());
        let (tables, (range, order)) = match self {
            Self::Entries => {
                return format!(
                    "SELECT number FROM entry WHERE number BETWEEN ?1 AND ?2 AND {of_entry} \
                     ORDER BY number {direction} LIMIT ?6"
                );
            }
            Self::OfOrder => (
                "order_entry CROSS JOIN posting ON posting.entry = order_entry.entry",
                keyed("order_entry", "order_id", "?7"),
            ),
            Self::OfItem => ("posting INDEXED BY posting_by_item", unkeyed),
            Self::OfAccounts => ("posting INDEXED BY posting_by_account", keyed("posting", "account", "?7")),
            Self::Postings => ("posting", unkeyed),
        };
        let of_index = match self {
            Self::OfItem => {
                "posting.entry >> 12 = ?7 AND posting.item = ?10 AND posting.item <> '' AND posting.line >= 0 AND"
            }
            Self::OfAccounts => "posting.line >= 0 AND",
            Self::Entries | Self::OfOrder | Self::Postings => "",
        };
        format!(
            "SELECT DISTINCT posting.entry FROM {tables} CROSS JOIN entry ON entry.number = posting.entry \
             WHERE {range} AND {of_index} {of_entry} AND {POSTING_CONDITIONS} ORDER BY {order} {direction} LIMIT ?6"
        )
    }
}

struct Search<'a> {
    reader: &'a Reader,
    wanted: &'a EntryFilter<'a>,
    /// First and last posting date, as text that sorts; none: any.
    days: Option<(String, String)>,
    candidates: Candidates,
    /// Row ids of the matching accounts; none: any.
    accounts: Option<Vec<i64>>,
}

/// Bounds of all days, as text.
const ALL_DAYS: (&str, &str) = ("", "~");

impl<'a> Search<'a> {
    fn new(reader: &'a Reader, wanted: &'a EntryFilter<'a>) -> Result<Self, StoreError> {
        let from = wanted.from.into_iter().chain(wanted.period.map(Period::first_day)).max();
        let to = wanted.to.into_iter().chain(wanted.period.map(Period::last_day)).min();
        let text = |day: Option<BusinessDate>, open: &str| day.map_or_else(|| open.to_owned(), |day| day.to_string());
        let days = from.or(to).map(|_| (text(from, ALL_DAYS.0), text(to, ALL_DAYS.1)));
        let mut accounts = None;
        if !wanted.postings.account.is_empty() || wanted.postings.only_gross_profit {
            let mut statement = reader.connection().prepare_cached("SELECT id, name FROM account")?;
            let (mut rows, mut ids) = (statement.query([])?, Vec::<i64>::new());
            while let Some(row) = rows.next()? {
                if wanted.postings.matches_account(&row.get::<_, String>(1)?) {
                    ids.push(row.get(0)?);
                }
            }
            accounts = Some(ids);
        }
        Ok(Self { reader, wanted, days, candidates: Candidates::of(wanted), accounts })
    }

    /// Up to `size` matching numbers that follow `after` in the list, and the number after which to resume.
    fn numbers(&self, after: u64, size: usize) -> Result<(Vec<u64>, Option<u64>), StoreError> {
        let EntryFilter { postings, newest_first, .. } = *self.wanted;
        let is_indexed =
            matches!(self.candidates, Candidates::OfOrder | Candidates::OfItem) || !postings.is_beyond_account();
        let mut rest = self.narrowed(self.span_after(after)?)?;
        let mut width = if self.candidates == Candidates::OfOrder { u64::MAX } else { FIRST_WINDOW };
        let (mut numbers, mut examined) = (Vec::new(), 0);
        while !rest.is_empty() {
            let (window, behind) = rest.split(width, newest_first);
            numbers.extend(self.matching(window, size - numbers.len())?);
            if numbers.len() > size {
                numbers.truncate(size);
                let last = numbers.last().copied();
                return Ok((numbers, last));
            }
            if behind.is_empty() {
                break;
            }
            let (end, next) = if newest_first { (window.first, behind.last) } else { (window.last, behind.first) };
            (rest, width) = if self.is_in_days(next)? {
                (behind, MAX_WINDOW.min(2 * width))
            } else {
                (self.narrowed(behind)?, FIRST_WINDOW)
            };
            examined += window.last - window.first + 1;
            if !is_indexed && examined >= MAX_EXAMINED && !rest.is_empty() {
                return Ok((numbers, Some(end)));
            }
        }
        Ok((numbers, None))
    }

    /// The entries that follow `after` in the list; 0: all.
    fn span_after(&self, after: u64) -> Result<Span, StoreError> {
        let mut statement = self.reader.connection().prepare_cached("SELECT coalesce(max(number), 0) FROM entry")?;
        let head = unsigned(statement.query_row([], |row| row.get(0))?);
        let span = match self.wanted.number {
            0 => Span { first: 1, last: head },
            number => Span { first: number, last: number.min(head) },
        };
        Ok(match after {
            0 => span,
            _ if self.wanted.newest_first => Span { last: span.last.min(after - 1), ..span },
            _ => Span { first: span.first.max(after.saturating_add(1)), ..span },
        })
    }

    /// Narrows a span to its first and last entry of the wanted days. Takes three look-ups for each day that has entries.
    fn narrowed(&self, span: Span) -> Result<Span, StoreError> {
        let Some((from, to)) = &self.days else { return Ok(span) };
        let mut statement = self.reader.connection().prepare_cached(
            "WITH RECURSIVE days(day) AS (SELECT (SELECT min(posting_date) FROM entry WHERE posting_date >= ?1) \
             UNION ALL SELECT (SELECT min(posting_date) FROM entry WHERE posting_date > day) FROM days WHERE day < ?2) \
             SELECT coalesce(min((SELECT min(number) FROM entry WHERE posting_date = day AND number BETWEEN ?3 AND ?4)), 1), \
             coalesce(max((SELECT max(number) FROM entry WHERE posting_date = day AND number BETWEEN ?3 AND ?4)), 0) \
             FROM days WHERE day <= ?2",
        )?;
        let asked = params![from, to, signed(span.first), signed(span.last)];
        Ok(statement.query_row(asked, |row| Ok(Span { first: unsigned(row.get(0)?), last: unsigned(row.get(1)?) }))?)
    }

    fn is_in_days(&self, number: u64) -> Result<bool, StoreError> {
        let Some((from, to)) = &self.days else { return Ok(true) };
        let sql = "SELECT 1 FROM entry WHERE number = ?1 AND posting_date BETWEEN ?2 AND ?3";
        Ok(self.reader.connection().prepare_cached(sql)?.exists(params![signed(number), from, to])?)
    }

    /// The first matching numbers of a window, in the list's order: more than `size` if there are that many.
    fn matching(&self, window: Span, size: usize) -> Result<Vec<u64>, StoreError> {
        let EntryFilter { order_id, entity, postings, newest_first, .. } = *self.wanted;
        let PostingFilter { node, item, channel, jurisdiction, tax_rate_ppm: rate, .. } = postings;
        let (from, to) = self.days.as_ref().map_or(ALL_DAYS, |(from, to)| (from.as_str(), to.as_str()));
        let (first, last, most) = (signed(window.first), signed(window.last), limit(size));
        // One query for each key, because each has its own range of an index.
        let keys: Vec<Value> = match self.candidates {
            Candidates::OfAccounts => self.accounts.iter().flatten().copied().map(Value::Integer).collect(),
            Candidates::OfItem => {
                ((first >> ITEM_BLOCK_BITS)..=(last >> ITEM_BLOCK_BITS)).map(Value::Integer).collect()
            }
            Candidates::Entries | Candidates::OfOrder | Candidates::Postings => vec![Value::Text(order_id.to_owned())],
        };
        let accounts = self.accounts.as_ref().filter(|_| self.candidates != Candidates::OfAccounts);
        let accounts = accounts.map(serde_json::to_string).transpose()?;
        let mut statement = self.reader.connection().prepare_cached(&self.candidates.sql(newest_first))?;
        let (used, mut numbers) = (statement.parameter_count(), BTreeSet::new());
        for key in keys {
            let asked =
                params![first, last, entity, from, to, most, key, accounts, node, item, channel, jurisdiction, rate];
            let mut rows = statement.query(&asked[..used])?;
            while let Some(row) = rows.next()? {
                numbers.insert(unsigned(row.get(0)?));
            }
        }
        Ok(if newest_first { numbers.into_iter().rev().collect() } else { numbers.into_iter().collect() })
    }
}

impl Reader {
    /// Entries that follow the number `after` in the list; 0: from the list's start. Fewer than `size` when they are long, or the search stops early.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn journal(&self, after: u64, size: usize, wanted: &EntryFilter<'_>) -> Result<JournalPage, StoreError> {
        let (numbers, resume_after) = Search::new(self, wanted)?.numbers(after, size)?;
        let mut page = JournalPage { entries: Vec::new(), resume_after };
        let mut postings = 0;
        for number in numbers {
            let missing = || StoreError::Damaged(format!("entry {number} is missing"));
            let mut found = entry(self.connection(), number)?.ok_or_else(missing)?;
            if wanted.only_matching_postings {
                found.postings.retain(|posting| wanted.postings.matches(posting));
            }
            postings += found.postings.len();
            if postings > MAX_PAGE_POSTINGS && !page.entries.is_empty() {
                page.resume_after = page.entries.last().map(|last| last.number);
                break;
            }
            page.entries.push(found);
        }
        Ok(page)
    }

    /// As [`Self::journal`], for filters with an index: the next page begins after the last row.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn entries(&self, after: u64, size: usize, wanted: &EntryFilter<'_>) -> Result<Page<Entry>, StoreError> {
        let JournalPage { entries, resume_after } = self.journal(after, size, wanted)?;
        Ok(Page { rows: entries, more: resume_after.is_some() })
    }
}

//! Journal entries, and the data derived from them: balances, taxes, open items of orders, debts for consigned goods. Closed periods accept no
//! entries.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::ErasedJournalEntry;
use stockmesh_types::{BusinessDate, ChainHash, Currency, LegalEntity};

use super::{Consignment, Read};
use crate::journal::{Entry, LedgerHead, Posting, Source, Stamp};
use crate::open_items::{Movement, OfOrder};
use crate::outcome::Fault;
use crate::period::Period;
use crate::records::{Records, Stage};
use crate::rules::{Line, Rule};
use crate::settings::practice::WHOLE_VAT_RETURNS;
use crate::takings::Takings;

pub(crate) trait Ledger: Consignment {
    /// Begins a fact, or a further stage of a fact. Its entries are numbered after its existing entries.
    fn begin_fact(&mut self, source: &Source, stage: Stage) {
        self.rows_mut().0.entries.begin_fact(source, stage);
    }

    /// Notes that a coming entry keeps its original hash.
    fn note_erased(&mut self, entry: ErasedJournalEntry) {
        self.rows_mut().0.entries.erased.insert(entry.number, entry);
    }

    /// Last entry, including unwritten entries.
    fn head(&self) -> LedgerHead {
        self.rows().0.entries.head()
    }

    /// Last unwritten entry.
    fn last_entry(&self) -> Option<&Entry> {
        self.rows().0.entries.last()
    }

    /// Posts one entry: each line gives its postings by the rule. Without any amount there is no entry.
    fn enter(
        &mut self,
        rule: &Rule,
        entity: &LegalEntity,
        currency: Currency,
        stamp: &Stamp,
        about: &str,
        lines: &[Line<'_>],
    ) -> Read<(), Self> {
        let mut postings = Vec::with_capacity(lines.len() * rule.lines.len());
        for line in lines {
            let before = postings.len();
            line.post(rule, &mut postings);
            self.note_taxes(rule, line);
            self.note_consigned(entity, (currency, stamp.posting), line, &postings[before..])?;
        }
        let about = format!("{} {about}", rule.title);
        self.enter_postings(rule.name, entity, currency, stamp, about, postings)
    }

    /// Posts one entry from ready-made postings instead of a rule's lines. An entry for a closed period goes to the first open day, and records its
    /// intended day.
    fn enter_postings(
        &mut self,
        rule: &'static str,
        entity: &LegalEntity,
        currency: Currency,
        stamp: &Stamp,
        description: String,
        postings: Vec<Posting>,
    ) -> Read<(), Self> {
        let (posting_date, practice) = (self.open_day_from(entity, stamp.posting), self.settings().practice);
        let (rows, store) = self.rows_mut();
        if postings.is_empty() {
            rows.entries.taxes.forget_line();
            return Ok(());
        }
        let part = match rows.entries.next_part(rule) {
            Some(part) => part,
            None => store.next_part(&stamp.source, rule).map_err(Fault::Records)?,
        };
        rows.entries.taxes.note_untaxed(&postings, practice);
        if practice >= WHOLE_VAT_RETURNS {
            rows.entries.taxes.note_values(rule, &postings);
        }
        let entry = Entry {
            number: 0,
            entity: entity.to_string(),
            currency,
            effective_date: stamp.effective,
            posting_date,
            late_for: (stamp.posting < posting_date).then_some(stamp.posting),
            rule: rule.to_owned(),
            source: stamp.source.clone(),
            part,
            description,
            postings,
            hash: ChainHash::START,
        };
        rows.entries.add(rule, entry)
    }

    /// Notes the base of a line's taxes; its entry follows.
    fn note_taxes(&mut self, rule: &Rule, line: &Line<'_>) {
        let practice = self.settings().practice;
        self.rows_mut().0.entries.taxes.note_line(rule, line, practice);
    }

    /// Balances of an entity's accounts at the end of a period, entries that are not yet written included.
    fn balances_until(&self, entity: &LegalEntity, period: Period) -> Read<Vec<(String, Currency, i64)>, Self> {
        let (rows, store) = self.rows();
        let stored = store.balances_until(entity, period).map_err(Fault::Records)?;
        let mut sums: BTreeMap<(String, Currency), i64> = BTreeMap::new();
        for (account, currency, minor) in stored.into_iter().chain(rows.entries.moved_until(entity, period)) {
            *sums.entry((account, currency)).or_default() += minor;
        }
        Ok(sums.into_iter().map(|((account, currency), minor)| (account, currency, minor)).collect())
    }

    /// The excess of refunds over takings, summed over the days that have one; minor units.
    fn net_refunds(&self, of: Takings<'_>) -> Read<i64, Self> {
        let (rows, store) = self.rows();
        let mut days: BTreeMap<BusinessDate, i64> = BTreeMap::new();
        for (day, minor) in store.takings(of).map_err(Fault::Records)?.into_iter().chain(rows.entries.takings(of)) {
            *days.entry(day).or_default() += minor;
        }
        Ok(days.into_values().map(|minor| (-minor).max(0)).sum())
    }

    /// Open amount of an account for an order, or whatever else its postings name there: debits less credits, minor units.
    fn open_on(&mut self, entity: &LegalEntity, account: &str, currency: Currency, order_id: &str) -> Read<i64, Self> {
        let (rows, store) = self.rows_mut();
        let stored = store.order_balance(entity, account, currency, order_id).map_err(Fault::Records)?;
        Ok(stored + rows.entries.moved_for(entity, account, currency, order_id))
    }

    /// Postings of an order on an account, unwritten ones included.
    fn movements(&self, of: OfOrder<'_>, account: &str) -> Read<Vec<Movement>, Self> {
        let (rows, store) = self.rows();
        Ok([store.movements(of, account).map_err(Fault::Records)?, rows.entries.movements(of, account)].concat())
    }

    /// Last day of an entity's closed periods; `None`: it closed none.
    fn closed_until(&self, entity: &LegalEntity) -> Option<BusinessDate> {
        self.rows().0.entries.closed().get(entity).copied()
    }

    /// Closes an entity's books up to a day, or opens all of them.
    fn close_until(&mut self, entity: &LegalEntity, day: Option<BusinessDate>) {
        self.rows_mut().0.entries.close_until(entity, day);
    }

    /// The first day on which an entity's books take entries; none: every day.
    fn open_from(&self, entity: &LegalEntity) -> Option<BusinessDate> {
        self.closed_until(entity).map(|day| day.plus_days(1))
    }

    /// `day`, or the first later day on which an entity's books accept entries.
    fn open_day_from(&self, entity: &LegalEntity, day: BusinessDate) -> BusinessDate {
        self.open_from(entity).map_or(day, |open_from| open_from.max(day))
    }
}

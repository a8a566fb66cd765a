//! Searches the books for what they hold about erased customers, and drafts the document that erases it.
//!
//! A text is theirs if it mentions them, or belongs to one of their orders, till sales, vouchers or bank lines. Every copy of it in a record or a
//! journal entry must go with it: otherwise books that are recomputed from the erased archive would differ.
//!
//! Must not know: gRPC, how the document is applied.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message as _;
use serde_json::Value;
use stockmesh_finance_core::records::{
    Bill, Buyer, ORDER_BUYER, OfficeRecord, PartKind, Party, exchange_keys, order_buyer, payment_key, payout_key,
    statement_key, voucher_key,
};
use stockmesh_finance_core::unbanked::{masked_rule, squeezed, words};
use stockmesh_finance_core::{BANK_UNMATCHED, Source};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankRule, BankRuleSet, CustomerDetailsErased, ErasedBill, ErasedCustomer, ErasedEntry, ErasedText, ErasedValue,
};
use stockmesh_types::mention;

use super::texts::{Content, Kind, Text, masked};
use crate::customers::open_orders;
use crate::store::{Among, OfficeRow, Reader, StoreError, document_in};

/// No further entry is added to a document of this size.
const MAX_BYTES: usize = 256 << 10;

/// A record's key, and a line of it; 0: all of it.
type Place = (String, u32);

/// An archived entry that has free text, or is about a bank statement.
struct Noted {
    source: Source,
    /// The record that its texts are copied to; empty: none that belongs to a customer.
    place: Place,
    /// It names one of the customers, or an order or a till sale of theirs.
    is_theirs: bool,
    texts: Vec<Text>,
}

/// Whose voucher or bank line it is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Owner {
    They,
    /// An open line that mentions them. It keeps its numbers, so that it can still be matched.
    Unknown,
    /// A line that mentions them, but is a namesake's or a supplier's. It stays.
    Other,
}

/// A text to erase, without the blanks around it.
struct Hit<'a> {
    text: &'a str,
    masked: String,
    /// Where its copies are; none: anywhere. Others' texts may well be the same, like "cheque".
    place: Option<Place>,
}

impl Hit<'_> {
    fn is_in(&self, key: &str, line: u32) -> bool {
        self.place.as_ref().is_none_or(|place| place.0 == key && (line == 0 || place.1 == line))
    }
}

#[derive(Default)]
pub(crate) struct Search {
    /// The customers and their orders, by the ids of billing details, each with its customer.
    subjects: BTreeMap<String, String>,
    /// Hashes of the details to look for.
    pub mentions: BTreeSet<u64>,
    till_sales: BTreeSet<String>,
    /// The last row of the archive that was read.
    row: u64,
    entries: Vec<Noted>,
    /// The last entry of the office's feed that erased an id's billing details.
    erased_at: BTreeMap<String, u64>,
}

impl Search {
    /// Reads the archive. Without customers it reads the office's feed only, for billing details that were erased from the records alone.
    pub(crate) fn new(reader: &Reader, customers: &[String], mentions: BTreeSet<u64>) -> Result<Self, StoreError> {
        let mut subjects: BTreeMap<_, _> = customers.iter().map(|id| (id.clone(), id.clone())).collect();
        if !subjects.is_empty() {
            subjects.extend(reader.orders_of(customers)?);
        }
        let mut search = Self { subjects, mentions, ..Self::default() };
        search.read_on(reader)?;
        // Only details that go now: a name that stays on an invoice must not erase the texts of namesakes for years.
        let (erasing, mut found) = (search.erasing(reader)?, Vec::new());
        for entry in &search.entries {
            let is_going = erasing.iter().any(|one| one.customer == entry.place.0);
            if is_going || !search.former_details(reader, entry, &[])?.is_empty() {
                let identities = entry.texts.iter().filter(|text| text.kind == Kind::Identity);
                found.extend(identities.flat_map(|text| mention::hashes(&text.value)));
            }
        }
        search.mentions.extend(found);
        Ok(search)
    }

    /// Reads what has arrived since the last call.
    pub(crate) fn read_on(&mut self, reader: &Reader) -> Result<(), StoreError> {
        while let Some(chunk) = reader.arrival_from_office_or(!self.subjects.is_empty(), self.row)? {
            self.row = chunk.id;
            for (seq, body) in (chunk.first_seq..).zip(&chunk.bodies) {
                self.note(Source { feed: chunk.feed.clone(), seq }, body);
            }
        }
        Ok(())
    }

    fn note(&mut self, source: Source, body: &[u8]) {
        let Content { texts, customers, orders, till_sales, .. } = Content::of(body);
        let is_named = customers.iter().any(|id| self.subjects.contains_key(*id));
        let is_office = source.feed.participant.starts_with("office/");
        if is_named && !is_office {
            self.till_sales.extend(till_sales.iter().map(|id| (*id).to_owned()));
        }
        if texts.is_empty() && !is_office {
            return;
        }
        let place = match is_office.then(|| document_in(body)).flatten() {
            Some(Document::BankStatementReceived(it)) => (statement_key(&it.statement_id), 0),
            Some(Document::BankStatementWithdrawn(it)) => (statement_key(&it.statement_id), 0),
            Some(Document::BankLineMatched(it)) => (statement_key(&it.statement_id), it.line),
            Some(Document::BankLineUnmatched(it)) => (statement_key(&it.statement_id), it.line),
            Some(Document::BankLineResolved(it)) => (statement_key(&it.statement_id), it.line),
            Some(Document::VoucherRecorded(it)) => (voucher_key(&it.voucher_id), 0),
            Some(Document::VoucherApproved(it)) => (voucher_key(&it.voucher_id), 0),
            Some(Document::VoucherRejected(it)) => (voucher_key(&it.voucher_id), 0),
            Some(Document::CustomerTermsProposed(it)) => {
                (format!("customer:{}:{}:{}", it.entity, it.currency_code, it.customer), 0)
            }
            Some(Document::CustomerTermsRejected(it)) => (it.customer, 0),
            Some(Document::CustomerDetailsSet(it)) => (it.customer, 0),
            Some(Document::CustomerDetailsErased(it)) => {
                return self.erased_at.extend(it.customers.into_iter().map(|one| (one.customer, source.seq)));
            }
            _ if texts.is_empty() => return,
            _ => Place::default(),
        };
        let has_sale = orders.iter().any(|id| self.subjects.contains_key(&order_buyer(id)))
            || till_sales.iter().any(|id| self.till_sales.contains(*id));
        let is_theirs = (is_named || has_sale) && !(is_office && place.0.is_empty());
        self.entries.push(Noted { source, place, is_theirs, texts });
    }

    /// The billing details that go now. Reminders and further invoices need those of a debtor.
    fn erasing(&self, reader: &Reader) -> Result<Vec<ErasedCustomer>, StoreError> {
        let mut found = Vec::new();
        for (id, customer) in &self.subjects {
            if reader.buyer(id)?.is_some()
                && open_orders(reader, "", customer)?.is_empty()
                && reader.on_order(customer)?.is_empty()
            {
                let listed = |bill: Bill| ErasedBill { entity: bill.entity.to_string(), number: bill.number };
                let bills = kept_bills(reader, id)?.into_iter().map(listed).collect();
                found.push(ErasedCustomer { customer: id.clone(), bills });
            }
        }
        Ok(found)
    }

    /// An entry's billing details that are erased or being erased, except those from which kept documents are recomputed.
    fn former_details<'a>(
        &self,
        reader: &Reader,
        entry: &'a Noted,
        erasing: &[ErasedCustomer],
    ) -> Result<Vec<&'a Text>, StoreError> {
        let id = &entry.place.0;
        let is_going = erasing.iter().any(|one| one.customer == *id);
        if !entry.has_details() || !(is_going || self.erased_at.get(id).is_some_and(|seq| *seq > entry.source.seq)) {
            return Ok(Vec::new());
        }
        let mut kept = BTreeSet::from_iter(reader.retained_buyer(id)?.map(|record| record.present.party.vat_id));
        for bill in kept_bills(reader, id)? {
            let known = reader.buyer_of(&bill)?;
            let Buyer { party, reference, untaxed: _ } = bill.recipient(known.as_ref()).unwrap_or_default();
            let Party { name, street, city, postal_code, country_code: _, vat_id, company_id, email } = party;
            kept.extend([name, street, city, postal_code, vat_id, company_id, email, reference]);
        }
        Ok(entry.texts.iter().filter(|text| !kept.contains(&text.value)).collect())
    }

    /// Hashes of the billing details of those who stay customers.
    fn others(&self) -> BTreeSet<u64> {
        let stays = |entry: &&Noted| {
            !self.subjects.contains_key(&entry.place.0)
                && self.erased_at.get(&entry.place.0).is_none_or(|seq| *seq < entry.source.seq)
        };
        let texts = self.entries.iter().filter(stays).flat_map(|entry| &entry.texts);
        texts.filter(|text| text.kind == Kind::Identity).flat_map(|text| mention::hashes(&text.value)).collect()
    }

    /// The customers' vouchers, and the bank lines that mention them or are matched with something of theirs.
    fn places(&self, reader: &Reader) -> Result<BTreeMap<Place, Owner>, StoreError> {
        let theirs = self.entries.iter().filter(|entry| entry.is_theirs && !entry.place.0.is_empty());
        let mut places: BTreeMap<_, _> = theirs.map(|entry| (entry.place.clone(), Owner::They)).collect();
        if self.subjects.is_empty() && self.mentions.is_empty() {
            return Ok(places);
        }
        let others = self.others();
        let statements = reader.office_list("statement", &(0, String::new()), usize::MAX, &Among::All)?;
        for OfficeRow { id: key, record, .. } in statements.rows {
            let OfficeRecord::Statement(statement) = record else { continue };
            for (line, item, is_open) in statement.numbered() {
                let mut parts = item.matched.iter().flat_map(|matched| &matched.parts);
                let has_part = parts.any(|part| match part.kind {
                    PartKind::Invoice | PartKind::Order | PartKind::Prepayment => {
                        self.subjects.contains_key(&order_buyer(&part.id))
                    }
                    PartKind::Customer => self.subjects.contains_key(&part.id),
                    PartKind::Document => places.contains_key(&(voucher_key(&part.id), 0)),
                    _ => false,
                });
                let mentions = |hashes| [&item.reference, &item.text].iter().any(|text| mention::is_in(text, hashes));
                let mut parts = item.matched.iter().flat_map(|matched| &matched.parts);
                let owner = if has_part || places.contains_key(&(item.document.clone(), 0)) {
                    Owner::They
                } else if !mentions(&self.mentions) {
                    continue;
                } else if !item.document.is_empty()
                    || parts.any(|part| part.kind != PartKind::Account)
                    || mentions(&others)
                {
                    Owner::Other
                } else if is_open {
                    Owner::Unknown
                } else {
                    Owner::They
                };
                places.insert((key.clone(), line), owner);
            }
        }
        Ok(places)
    }

    /// The rules for bank lines that ever named the customers, as rules are compared.
    fn rules(&self) -> BTreeSet<String> {
        let (texts, others) = (self.entries.iter().flat_map(|entry| &entry.texts), self.others());
        let is_theirs =
            |text: &&Text| mention::is_in(&text.value, &self.mentions) && !mention::is_in(&text.value, &others);
        texts.filter(|text| text.kind == Kind::Rule).filter(is_theirs).map(|text| squeezed(&text.value)).collect()
    }

    /// The next document; none: nothing is left to erase.
    pub(crate) fn document(&self, reader: &Reader) -> Result<Option<Document>, StoreError> {
        // A rule is removed first. Then no record has its text, and recomputed books end without it too.
        let rules = self.rules();
        if let Some(removal) = removal_of(reader, &rules)? {
            return Ok(Some(Document::BankRuleSet(removal)));
        }
        let (customers, places) = (self.erasing(reader)?, self.places(reader)?);
        let (mut entries, mut hits) = (BTreeMap::<Source, ErasedEntry>::new(), Vec::<Hit<'_>>::new());
        let (mut bytes, mut quoted) = (0, Vec::<String>::new());
        // Billing details last: if finance stops between two documents, they still say what to look for.
        let (details, others): (Vec<&Noted>, Vec<&Noted>) = self.entries.iter().partition(|entry| entry.has_details());
        for entry in others.into_iter().chain(details) {
            if bytes >= MAX_BYTES {
                break;
            }
            let former = self.former_details(reader, entry, &customers)?;
            let mut texts: Vec<_> = former.into_iter().map(|text| (text.offset, masked(&text.value, &[]))).collect();
            for Text { kind, line, offset, value } in entry.texts.iter().filter(|_| !entry.has_details()) {
                if *kind == Kind::Rule {
                    texts.extend(rules.contains(&squeezed(value)).then(|| (*offset, masked_rule(value))));
                    continue;
                }
                let place = (entry.place.0.clone(), entry.place.1.max(*line));
                let is_named = mention::is_in(value, &self.mentions)
                    || (*kind == Kind::Finding && quoted.iter().any(|text| value.contains(text)));
                let (owner, is_bank) = (places.get(&place).copied(), *kind == Kind::Bank);
                let is_erased = match owner {
                    Some(Owner::They | Owner::Unknown) => true,
                    Some(Owner::Other) => is_named && !is_bank,
                    None => is_named || entry.is_theirs,
                };
                if !is_erased {
                    continue;
                }
                let mut kept = if is_bank { ids_in(reader, value)? } else { Vec::new() };
                if is_bank && owner == Some(Owner::Unknown) {
                    let numbers: Vec<_> = words(value).collect();
                    // A phone number is not among them.
                    if !mention::is_in(&masked(value, &numbers), &self.mentions) {
                        kept.extend(numbers);
                    }
                }
                let masked = masked(value, &kept);
                if masked != *value {
                    quoted.extend(is_bank.then(|| format!("{:?}", value.trim())));
                    let place = (is_bank || !is_named).then_some(place);
                    hits.push(Hit { text: value.trim(), masked: masked.trim().to_owned(), place });
                    texts.push((*offset, masked));
                }
            }
            if !texts.is_empty() {
                let text = |(offset, value): (usize, String)| ErasedText { offset: offset as u64, value };
                let erased = ErasedEntry { texts: texts.into_iter().map(text).collect(), ..ErasedEntry::default() };
                bytes += erased.encoded_len();
                entries.insert(entry.source.clone(), erased);
            }
        }
        let mut values = Vec::new();
        if !hits.is_empty() {
            self.add_journal(reader, &hits, &mut entries)?;
            reader.records_with_texts(|key, state| add_values(&hits, (key, 0), "", state, &mut values))?;
        }
        let entry = |(Source { feed, seq }, entry)| ErasedEntry { feed: Some((&feed).into()), seq, ..entry };
        let entries: Vec<_> = entries.into_iter().map(entry).collect();
        let is_needed = !customers.is_empty() || !entries.is_empty();
        let erased =
            CustomerDetailsErased { before_date: String::new(), customers, keeps_bills: true, entries, values };
        Ok(is_needed.then_some(Document::CustomerDetailsErased(erased)))
    }

    /// Adds the journal entries that quote a text: those of its own fact, and those of any document.
    fn add_journal(
        &self,
        reader: &Reader,
        hits: &[Hit<'_>],
        entries: &mut BTreeMap<Source, ErasedEntry>,
    ) -> Result<(), StoreError> {
        let places: BTreeMap<_, _> = self.entries.iter().map(|entry| (&entry.source, &entry.place)).collect();
        for (number, source, rule, description) in reader.descriptions(entries.keys())? {
            let (key, line) = places.get(&source).map_or(("", 0), |place| (place.0.as_str(), place.1));
            // A withdrawn payout undoes the match of a line that it does not name.
            let is_any_line = rule == BANK_UNMATCHED && key.is_empty();
            let is_near = |hit: &Hit<'_>| match &hit.place {
                Some((own, _)) if own.is_empty() => entries.contains_key(&source),
                _ => is_any_line || hit.is_in(key, line),
            };
            if hits.iter().any(|hit| description.contains(hit.text) && is_near(hit)) {
                entries.entry(source).or_default().journal.push(reader.erased_entry(number)?);
            }
        }
        Ok(())
    }
}

impl Noted {
    fn has_details(&self) -> bool {
        self.texts.first().is_some_and(|text| matches!(text.kind, Kind::Identity | Kind::Billing))
    }
}

/// The document that removes one of these rules; none: none of them is in force.
fn removal_of(reader: &Reader, texts: &BTreeSet<String>) -> Result<Option<BankRuleSet>, StoreError> {
    let all = reader.office_list("bank-rules", &(0, String::new()), usize::MAX, &Among::All)?;
    for OfficeRow { id, record, .. } in all.rows {
        if let (OfficeRecord::BankRules(known), Some((_, entity))) = (record, id.split_once(':'))
            && let Some(rule) = known.rules.into_iter().find(|rule| texts.contains(&squeezed(&rule.text)))
        {
            let rule = Some(BankRule { text: rule.text, incoming: rule.incoming, ..BankRule::default() });
            return Ok(Some(BankRuleSet { entity: entity.to_owned(), rule }));
        }
    }
    Ok(None)
}

/// The documents that still have the recipient of this id.
fn kept_bills(reader: &Reader, id: &str) -> Result<Vec<Bill>, StoreError> {
    let order = id.strip_prefix(ORDER_BUYER);
    let among = order.map_or_else(|| Among::BillsOfCustomer(id.to_owned()), |id| Among::BillsOfOrder(id.to_owned()));
    let bill = |row: OfficeRow| match row.record {
        OfficeRecord::Bill(bill) if !bill.is_erased() && (order.is_none() || bill.node.is_empty()) => Some(bill),
        _ => None,
    };
    Ok(reader.office_list("bill", &(0, String::new()), usize::MAX, &among)?.rows.into_iter().filter_map(bill).collect())
}

/// The ids of documents and orders in a bank's text. They stay, so that the line is matched as before.
fn ids_in<'a>(reader: &Reader, text: &'a str) -> Result<Vec<&'a str>, StoreError> {
    let mut ids = Vec::new();
    for word in words(text).chain([text.trim()]) {
        let mut is_id = reader.order(word)?.is_some();
        for key in [payment_key(word), payout_key(word), voucher_key(word)].into_iter().chain(exchange_keys(word)) {
            is_id = is_id || reader.office(&key)?.is_some();
        }
        ids.extend(is_id.then_some(word));
    }
    Ok(ids)
}

/// Adds the copies of texts at `pointer` in a record. Statements keep a line's texts in `lines`, and quote them in the `detail` of its exceptions.
fn add_values(hits: &[Hit<'_>], (key, line): (&str, u32), pointer: &str, state: &Value, values: &mut Vec<ErasedValue>) {
    match state {
        Value::Object(fields) => {
            let line = state["line"].as_u64().and_then(|line| line.try_into().ok()).unwrap_or(line);
            for (name, inner) in fields {
                let name = name.replace('~', "~0").replace('/', "~1");
                add_values(hits, (key, line), &format!("{pointer}/{name}"), inner, values);
            }
        }
        Value::Array(items) => {
            for (number, inner) in (1_u32..).zip(items) {
                let line = if pointer == "/lines" { number } else { line };
                add_values(hits, (key, line), &format!("{pointer}/{}", number - 1), inner, values);
            }
        }
        Value::String(text) => {
            let name = pointer.trim_end_matches(|letter: char| letter == '/' || letter.is_ascii_digit());
            let mut near = hits.iter().filter(|hit| hit.is_in(key, line));
            let value = if name.ends_with("/detail") {
                let quotes = |hit: &Hit<'_>| text.contains(hit.text) || text.contains(&format!("{:?}", hit.text));
                near.any(quotes).then(|| masked(text, &[]))
            } else if ["reason", "note", "text", "reference", "details"].iter().any(|end| name.ends_with(end)) {
                near.find(|hit| hit.text == text.trim()).map(|hit| hit.masked.clone())
            } else {
                None
            };
            values.extend(value.map(|value| ErasedValue { key: key.to_owned(), pointer: pointer.to_owned(), value }));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

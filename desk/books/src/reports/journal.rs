//! The list of journal entries. Filtered by account, site, item, channel or tax, it counts only the matching postings, and so adds up to a
//! report's figure.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::sales::report::NONE;
use kit::web::page::sentence;
use kit::web::problem::rephrased;
use kit::web::request::{Visitor, address};
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{
    Batch, Cell, Column, Field, Head, List, Period, Reply, Selection, Table, Tone, export_menu, menu, notice,
    period_picker,
};
use maud::{Html, html};
use stockmesh_desk_core::sales::Books;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::{GetTrialBalanceRequest, JournalEntry, ListJournalEntriesRequest, Posting};
use stockmesh_types::Reject;

use super::accounts::account_name;
use super::choices::{Options, books, channel_name, site_name};
use super::{entry, texts as say};
use crate::bookkeeping::SupplierNames;

pub const ADDRESS: &str = "/journal";
pub const SHOW: &str = "stockmesh.finance.v1.LedgerService/ListJournalEntries";

/// Parameter of a figure that counts credits as positive.
pub const CREDIT: (&str, &str) = ("side", "credit");
/// Parameter of a figure that leaves out sub-accounts.
pub const EXACT: (&str, &str) = ("only", "account");
/// Parameters of a gross margin.
pub const MARGIN: [(&str, &str); 2] = [("only", "margin"), CREDIT];

/// Most entries that the page adds up: one call's worth.
const TOTAL_ENTRIES: usize = 1_000;
const ONLY: Field = Field::choice("only", say::POSTINGS, &[("margin", say::OF_MARGIN), ("account", say::OF_ACCOUNT)]);
const LIST: List = List {
    views: &[],
    filters: &[
        (Field::text("order", say::ORDER), ""),
        (Field::text("item", say::SKU), ""),
        (Field::date("until", say::UNTIL), ""),
        (ONLY, ""),
    ],
    empty: say::NO_ENTRIES,
};

/// Pages below the journal that a later capability serves, each with its method.
const TASKS: [(&str, &str, &str); 3] = [
    ("/journal/manual", say::MANUAL_JOURNALS, "stockmesh.finance.v1.JournalService/ListJournals"),
    ("/journal/suspense", say::SUSPENSE, "stockmesh.finance.v1.LedgerService/ListSuspense"),
    ("/journal/payouts", say::PAYOUTS, "stockmesh.finance.v1.SettlementService/ListPayouts"),
];
const PREPARE: &str = "stockmesh.finance.v1.JournalService/PrepareJournal";

/// The address of the entries behind a figure.
pub fn link(books: &Books, period: Option<Period>, filters: &[(&str, &str)]) -> String {
    let [from, to] = period.map(|period| [period.first, period.last].map(|day| day.to_string())).unwrap_or_default();
    let scope = [("entity", books.entity.as_str()), ("currency", &books.currency), ("from", &from), ("to", &to)];
    address(ADDRESS, &[filters, &scope[..]].concat())
}

pub async fn entries(
    client: &ServiceClient,
    request: ListJournalEntriesRequest,
) -> Result<Batch<JournalEntry>, Reject> {
    let mut found = soon(ask!(client, finance, LedgerServiceClient::list_journal_entries, request)).await?;
    let ids = found.entries.iter().flat_map(|entry| SupplierNames::ids_in(&entry.description)).collect();
    let names = SupplierNames::load(&client.desk, ids).await?;
    found.entries.iter_mut().for_each(|entry| entry.description = names.in_text(&entry.description));
    Ok(Batch { rows: found.entries, next_page_token: found.next_page_token })
}

const PHRASES: &[(&str, &str)] = &[
    ("Paid, shipped or cancelled: order", "Payment no longer awaited for order"),
    ("Captured for order", "Payment for order"),
    ("Prepaid order", "Placed order"),
    ("a till: drawer till-{}, ", "Till {0}: "),
];

pub fn description(visitor: &Visitor, entry: &JournalEntry) -> String {
    sentence(
        &visitor.locale.with_site_names(&kit::web::problem::in_trade_words(&rephrased(&entry.description, PHRASES))),
    )
}

/// The entries that an address selects.
struct Filter {
    client: ServiceClient,
    request: ListJournalEntriesRequest,
    /// Finance does not filter by it.
    currency: String,
}

impl Filter {
    fn of(visitor: &Visitor) -> Result<Self, Reject> {
        let get = |name: &str| visitor.query.get(name).trim().to_owned();
        let key = |name: &str| match get(name).as_str() {
            "" => None,
            NONE => Some(String::new()),
            key => Some(key.to_owned()),
        };
        let period = Period::chosen(visitor)?;
        let ends = period.map(|period| period.last.to_string()).into_iter().chain(key("until"));
        let mut request = ListJournalEntriesRequest {
            entity: get("entity"),
            order_id: get("order"),
            account: get("account"),
            from_date: period.map(|period| period.first.to_string()).unwrap_or_default(),
            to_date: ends.min().unwrap_or_default(),
            node: key("site"),
            item: key("item"),
            channel: key("channel"),
            jurisdiction: key("jurisdiction"),
            tax_rate_ppm: visitor.query.number("rate"),
            only_gross_profit: get("only") == "margin",
            without_sub_accounts: get("only") == "account",
            newest_first: true,
            ..ListJournalEntriesRequest::default()
        };
        let of_postings = ["account", "site", "item", "channel", "jurisdiction", "rate"];
        request.only_matching_postings =
            request.only_gross_profit || of_postings.iter().any(|name| !get(name).is_empty());
        Ok(Self { client: visitor.client(), request, currency: get("currency") })
    }

    async fn page(&self, size: usize, page_token: String) -> Result<Batch<JournalEntry>, Reject> {
        let page_size = i32::try_from(size).unwrap_or(0);
        let request = ListJournalEntriesRequest { page_size, page_token, ..self.request.clone() };
        let mut batch = entries(&self.client, request).await?;
        batch.rows.retain(|entry| self.currency.is_empty() || entry.currency_code == self.currency);
        Ok(batch)
    }

    /// Files have a row for each posting.
    async fn postings(&self, selection: Selection) -> Result<Batch<JournalEntry>, Reject> {
        let batch = self.page(selection.size, selection.page_token).await?;
        let mut rows = Vec::new();
        for mut entry in batch.rows {
            for posting in std::mem::take(&mut entry.postings) {
                rows.push(JournalEntry { postings: vec![posting], ..entry.clone() });
            }
        }
        Ok(Batch { rows, next_page_token: batch.next_page_token })
    }

    /// The totals of all pages; `None`: there are too many entries, or finance takes too long.
    async fn totals(&self, shown: &Batch<JournalEntry>, is_first_page: bool) -> Option<Vec<JournalEntry>> {
        if is_first_page && shown.next_page_token.is_empty() {
            return Some(totals(&shown.rows));
        }
        let all = self.page(TOTAL_ENTRIES, String::new()).await.ok()?;
        all.next_page_token.is_empty().then(|| totals(&all.rows))
    }
}

/// One entry with all postings, for each legal entity and currency.
fn totals(entries: &[JournalEntry]) -> Vec<JournalEntry> {
    let mut all = BTreeMap::<Books, Vec<Posting>>::new();
    for entry in entries {
        all.entry(books(&entry.entity, &entry.currency_code)).or_default().extend_from_slice(&entry.postings);
    }
    let total = |(Books { entity, currency }, postings): (Books, Vec<Posting>)| JournalEntry {
        entity,
        currency_code: currency,
        postings,
        ..JournalEntry::default()
    };
    all.into_iter().map(total).collect()
}

/// The sum of an entry's debits with `sign` 1, and of its credits with -1.
fn side(entry: &JournalEntry, sign: i64) -> i64 {
    entry.postings.iter().map(|posting| (sign * posting.amount_minor).max(0)).fold(0, i64::saturating_add)
}

fn accounts(visitor: &Visitor, entry: &JournalEntry) -> String {
    let accounts: BTreeSet<&str> = entry.postings.iter().map(|posting| posting.account.as_str()).collect();
    accounts.into_iter().map(|account| account_name(visitor, account)).collect::<Vec<_>>().join(" · ")
}

fn of_posting(cell: fn(&Posting) -> Cell) -> impl Fn(&JournalEntry) -> Cell + Send + Sync {
    move |entry| entry.postings.first().map(cell).unwrap_or_default()
}

#[rustfmt::skip]
fn table(visitor: &Visitor, is_partial: bool, has_entities: bool) -> Table<'_, JournalEntry> {
    let entity = if has_entities { Column::new(say::ENTITY, "entity").total() } else { Column::export_only("entity") };
    let table = Table::<JournalEntry>::new()
        .column(Column::new(say::ENTRY, "entry"), |entry| {
            Cell::text(entry.number.to_string()).link(format!("{ADDRESS}?number={}", entry.number))
        })
        .column(Column::new(say::DATE, "date"), |entry| Cell::day(&entry.posting_date))
        .column(entity, |entry| Cell::text(&entry.entity))
        .column(Column::new(say::DESCRIPTION, "description").class("full"), move |entry| {
            Cell::text(description(visitor, entry)).note(accounts(visitor, entry))
        })
        .column(Column::export_only("account"), of_posting(|posting| Cell::text(&posting.account)))
        .column(Column::export_only("account_name"), move |entry| Cell::text(accounts(visitor, entry)))
        .column(Column::export_only("order"), of_posting(|posting| Cell::text(&posting.order_id)))
        .column(Column::export_only("sku"), of_posting(|posting| Cell::sku(&posting.item)))
        .column(Column::export_only("site"), of_posting(|posting| Cell::site(&posting.node)))
        .column(Column::export_only("channel"), of_posting(|posting| Cell::text(&posting.channel)))
        .column(Column::export_only("currency"), |entry| Cell::text(&entry.currency_code))
        .column(Column::new(say::DEBIT, "debit").total(), |entry| entry::amount(side(entry, 1), &entry.currency_code))
        .column(Column::new(say::CREDIT, "credit").total(), |entry| entry::amount(side(entry, -1), &entry.currency_code));
    if !is_partial {
        return table;
    }
    let (label, sign) = if visitor.query.get(CREDIT.0) == CREDIT.1 { (say::NET_CREDIT, -1) } else { (say::NET_DEBIT, 1) };
    table.column(Column::new(label, "net").total(), move |entry| Cell::money(side(entry, sign) - side(entry, -sign), &entry.currency_code))
}

/// The filters whose values come from the books, each with its name and label. Some only show the value that a report's link set.
async fn options(visitor: &Visitor) -> Result<[(&'static str, &'static str, Options); 7], Reject> {
    let (client, locale, request) = (visitor.client(), &visitor.locale, GetTrialBalanceRequest::default());
    let balances = soon(ask!(client, finance, LedgerServiceClient::get_trial_balance, request)).await?.balances;
    let filter = |name: &'static str, label: &'static str, values: Vec<String>, text: &dyn Fn(&str) -> String| {
        (name, label, Options::new(values, visitor.query.get(name), text))
    };
    let (mut accounts, mut entities, mut currencies) = (Vec::new(), Vec::new(), Vec::new());
    for balance in balances {
        accounts.push(balance.account.split(':').take(2).collect::<Vec<_>>().join(":"));
        accounts.push(balance.account);
        entities.push(balance.entity);
        currencies.push(balance.currency_code);
    }
    let sites = visitor.desk.sites.all().into_iter().map(|site| site.id).collect();
    Ok([
        filter("entity", say::ENTITY, entities, &|entity| crate::bookkeeping::entity_name(entity).to_owned()),
        filter("currency", say::CURRENCY, currencies, &|code| code.to_owned()),
        filter("account", say::ACCOUNT, accounts, &|account| account_name(visitor, account)),
        filter("site", say::SITE, sites, &|key| site_name(locale, key)),
        filter("channel", say::CHANNEL, Vec::new(), &|key| channel_name(locale, key)),
        filter("jurisdiction", say::JURISDICTION, Vec::new(), &|code| say::jurisdiction(code).to_owned()),
        filter("rate", say::TAX_RATE, Vec::new(), &|ppm| say::rate(ppm.parse().unwrap_or(0))),
    ])
}

fn actions(visitor: &Visitor) -> Html {
    let client = visitor.client();
    let tasks = TASKS.into_iter().filter(|(_, _, method)| client.may(method));
    let tasks: Vec<(String, &str)> = tasks.map(|(href, label, _)| (href.to_owned(), label)).collect();
    html! {
        (period_picker(visitor, "")) (export_menu(visitor)) (menu(say::TASKS, &tasks))
        @if client.may(PREPARE) { a.button.main href="/journal/new" { (say::NEW_JOURNAL) } }
    }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    if !visitor.query.get("number").is_empty() {
        return entry::show(&visitor).await;
    }
    let (mut filter, options) = (Filter::of(&visitor)?, options(&visitor).await?);
    desk_catalog::items::catalog::resolve_skus(&visitor.desk, filter.request.item.iter_mut().collect()).await?;
    let pairs = options.each_ref().map(|(_, _, options)| options.pairs());
    let mut fields = Vec::new();
    for ((name, label, _), pairs) in options.iter().zip(&pairs) {
        if !pairs.is_empty() {
            fields.push((Field::choice(name, label, pairs), ""));
        }
    }
    let (is_partial, has_entities) = (filter.request.only_matching_postings, pairs[0].len() > 1);
    let list = LIST.open_with(&visitor, table(&visitor, is_partial, has_entities), &fields)?;
    if list.is_export() {
        return list.export("journal", |selection| filter.postings(selection)).await;
    }
    let selection = list.selection();
    let batch = filter.page(selection.size, selection.page_token.clone()).await?;
    let totals = if is_partial { filter.totals(&batch, selection.page_token.is_empty()).await } else { None };
    let line = match (is_partial, &totals) {
        (false, _) => say::WHOLE_ENTRIES,
        (true, Some(_)) => say::MATCHING_POSTINGS,
        (true, None) => say::NO_TOTAL,
    };
    let list = list.totals(&totals.unwrap_or_default());
    let further = visitor.query.address_with(ADDRESS, &[("page_token", batch.next_page_token.as_str())]);
    let main = html! {
        @if batch.rows.is_empty() && !batch.next_page_token.is_empty() {
            (notice(Tone::Info, html! { (say::NOT_ALL_SEARCHED) " " a href=(further) { (say::SEARCH_FURTHER) } }))
        }
        (list.card(&batch, html! {}))
    };
    Ok(visitor.page(Head::new(say::JOURNAL).line(line).actions(actions(&visitor)), main))
}

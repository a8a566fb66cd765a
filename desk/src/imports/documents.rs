//! Adapters for files in other systems' formats: orders, bank statements, payouts and suppliers' invoices.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use desk_books::bookkeeping::{account_part, due_by_terms, with_money};
use desk_orders::orders::import::run::{self, Fate as OrderFate};
use desk_supply::suppliers;
use kit::rpc::Link;
use kit::store::Connection;
use stockmesh_formats::invoices::Invoice;
use stockmesh_formats::kept::{BankTable, Kept};
use stockmesh_formats::orders::{Handlings, ShopOrder};
use stockmesh_formats::payouts::Payout;
use stockmesh_formats::{Content, Options, Understood, Unread, read_with_handling};
use stockmesh_imports::{Books, Choices, Fate, hold_back, look, take};
use stockmesh_proto::coordinator::v1::ListNodesRequest;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_service::program::Failure;
use stockmesh_service::{Security, ask};
use stockmesh_tables::{DateOrder, Faults};
use stockmesh_types::{BusinessDate, PartyId, Reject};

use super::columns::{self, Mapping};
use super::job::Job;
use super::kinds::{
    ACCOUNT, BANK, CHANNEL, CLAIM, CONFIRMED, ENTITY, ITEM_NAMES, ON_ACCOUNT, OPENING, PICKUPS, POSTING_DATE, PREFIX,
    Reader, SUPPLIER,
};
use super::outcome::{Outcome, State};
use super::{recognise, texts as say};

fn bank_mapping(job: &Job<'_>) -> Option<Mapping> {
    let fields = job.kind.fields();
    let guess = || Some(columns::guess(&columns::table(&job.draft.file, &fields, &job.choices())?, &fields));
    job.draft.plan.mapping.clone().or_else(guess)
}

/// Reads a file. A statement whose dates have two meanings is read in the only order that puts none after `today`.
fn read_past(
    file: &[u8],
    kept: &Kept,
    options: &Options,
    today: BusinessDate,
) -> Result<(Understood, Handlings), Unread> {
    let read = read_with_handling(file.to_vec(), kept, options);
    if options.dates.is_some() || !matches!(read, Err(Unread::Wrong(_))) {
        return read;
    }
    let past = |(order, note): (DateOrder, &str)| {
        let mut options = options.clone();
        options.dates = Some(order);
        let (mut understood, handlings) = read_with_handling(file.to_vec(), kept, &options).ok()?;
        let is_past = matches!(&understood.content, Content::Statements(all) if all.iter().all(|one| one.to <= today));
        understood.notes.push(note.to_owned());
        is_past.then_some((understood, handlings))
    };
    match [(DateOrder::DayFirst, say::DAY_FIRST), (DateOrder::MonthFirst, say::MONTH_FIRST)].map(past) {
        [Some(only), None] | [None, Some(only)] => Ok(only),
        _ => read,
    }
}

fn read(job: &Job<'_>, kept: &Kept, outcome: &mut Outcome) -> Result<(Understood, Handlings), Failure> {
    let mut options = Options::default();
    options.currency = Some(job.currency()?);
    options.dates = job.dates();
    options.pickup_sites = job.site_pairs(&PICKUPS)?.into_iter().collect();
    options.on_account.extend(Some(job.get(&ON_ACCOUNT).to_owned()).filter(|method| !method.is_empty()));
    let today = BusinessDate::parse(&job.visitor.locale.date(now_ms()))?;
    let mut read = read_past(&job.draft.file, kept, &options, today);
    outcome.is_fixed = !matches!(read, Err(Unread::Unknown(_)));
    let is_own_layout = !outcome.is_fixed && job.kind.reader == Reader::Statements;
    if let Some(mapping) = is_own_layout.then(|| bank_mapping(job)).flatten() {
        let pairs = mapping.iter().map(|(field, heading)| (field.as_str(), heading.as_str()));
        options.table = Some((say::BANK_TABLE.to_owned(), BankTable::of(pairs).map_err(Failure::usage)?));
        read = read_past(&job.draft.file, kept, &options, today);
        outcome.mapping = Some(mapping);
    }
    read.map_err(|unread| match unread {
        Unread::Unknown(_) => Failure::usage(say::other_format(job.kind.effect)),
        wrong @ Unread::Wrong(_) => Failure::usage(Faults::from(wrong)),
    })
}

pub async fn run(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let items = job.pairs(&ITEM_NAMES)?.into_iter().collect();
    let kept = Kept { order_prefix: job.get(&PREFIX).to_owned(), items, ..Kept::default() };
    let (Understood { format, content, mut notes }, handlings) = read(job, &kept, outcome)?;
    if recognise::of_content(&content) != job.kind.reader {
        return Err(Failure::usage(say::other_kind(&format)));
    }
    outcome.note(say::read_as(&format));
    if let Content::Statements(all) = &content {
        outcome.statements = super::statements::previews(all);
    }
    let result = match content {
        Content::Orders(all) => orders(job, all, handlings, outcome).await,
        content => finance(job, kept, content, &mut notes, outcome).await,
    };
    notes.into_iter().for_each(|note| outcome.note(note));
    result
}

async fn orders(
    job: &Job<'_>,
    all: Vec<ShopOrder>,
    handlings: Handlings,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let channel = job.get(&CHANNEL).to_lowercase();
    let mut rows = run::rows(all, handlings, if channel.is_empty() { "web" } else { &channel });
    let link = Link::local(&job.visitor.desk, job.visitor.credentials.clone());
    let result = run::run(&link, &mut rows, job.is_booking()).await;
    for row in rows {
        let (state, why) = match row.fate {
            OrderFate::New if result.is_err() => continue,
            OrderFate::New | OrderFate::Placed => (State::New, row.notes.join("; ")),
            OrderFate::There => (State::There, row.notes.join("; ")),
            OrderFate::History(why) => (State::Skipped, say::closed_in_shop(why)),
            OrderFate::Unpaid => (State::Skipped, say::UNPAID.to_owned()),
            OrderFate::Wrong(why) => (State::Skipped, say::for_page(&why)),
        };
        let why = with_money(&job.visitor.locale, &why, row.order.currency.code());
        let total = job.visitor.locale.money(row.order.total_minor, row.order.currency.code());
        outcome.add_document(state, format!("{} · {total}", row.order.id), why);
    }
    result
}

/// The chosen legal entity, or else the network's only one. Empty: the importer asks for it.
async fn entity(job: &Job<'_>) -> String {
    if !job.get(&ENTITY).is_empty() {
        return job.get(&ENTITY).to_owned();
    }
    // The desk asks in its own name, because clerks may not list nodes.
    let message = ListNodesRequest { page_size: 1_000, page_token: String::new() };
    let page = ask!(job.visitor.desk.coordinator, NetworkServiceClient, list_nodes, message).unwrap_or_default();
    let mut all: BTreeSet<String> = page.nodes.into_iter().map(|node| node.legal_entity).collect();
    all.pop_first().filter(|_| all.is_empty() && page.next_page_token.is_empty()).unwrap_or_default()
}

fn books(job: &Job<'_>) -> Books {
    let (desk, by) = (&job.visitor.desk, job.visitor.credentials.caller.principal());
    let books = Books::new(desk.finance.clone(), by.id.clone());
    // Nobody is authenticated: finance takes the name.
    if matches!(desk.security, Security::InsecureDev) {
        return books;
    }
    books
        .asked_by(job.visitor.credentials.clone(), desk.token_of(by).map(|token| token.to_string()).unwrap_or_default())
}

/// Completes an electronic invoice from its supplier's record: their code, their item numbers, and the due date by their terms.
async fn use_supplier_record(
    job: &Job<'_>,
    invoice: &mut Invoice,
    choices: &mut Choices,
    kept: &mut Kept,
) -> Result<(), Reject> {
    let (chosen, seller) = (choices.supplier.clone(), invoice.seller.clone());
    let numbers: BTreeSet<String> =
        invoice.lines.iter().map(|line| line.seller_item.clone()).filter(|number| !number.is_empty()).collect();
    let read = move |connection: &Connection| {
        let supplier = if chosen.is_empty() {
            // A namesake with another VAT number is another company.
            let by_name = suppliers::resolve(connection, &seller.name)?
                .filter(|named| named.vat_number.is_empty() || seller.tax_id.is_empty());
            suppliers::by_vat_number(connection, &seller.tax_id)?.or(by_name)
        } else {
            suppliers::resolve(connection, &chosen)?
        };
        let Some(mut supplier) = supplier else { return Ok(None) };
        let mut items = BTreeMap::new();
        for number in numbers {
            items.extend(
                suppliers::item_by_number(connection, &supplier.supplier_id, &number)?.map(|item| (number, item)),
            );
        }
        // The bill's id contains the code, so an earlier import is recognised only under its own.
        if PartyId::new(&chosen).is_ok() && suppliers::references(connection, &supplier.supplier_id)?.contains(&chosen)
        {
            supplier.supplier_id = chosen;
        }
        Ok(Some((supplier, items)))
    };
    if let Some((supplier, mut items)) = job.visitor.desk.readers.read(read).await? {
        invoice.due = invoice.due.or_else(|| due_by_terms(&supplier, invoice.date));
        choices.supplier = supplier.supplier_id;
        items.append(&mut kept.items);
        kept.items = items;
    }
    Ok(())
}

/// Providers know an order by its shop's number. An unknown one gets the prefix of the only connected shop that has it.
async fn with_shop_prefixes(job: &Job<'_>, mut payouts: Vec<Payout>) -> Result<Vec<Payout>, Reject> {
    let desk = Arc::clone(&job.visitor.desk);
    let read = move |connection: &Connection| {
        let shops = desk_connect::shops::all(connection, &desk.config)?;
        let prefixes: BTreeSet<String> = shops.iter().map(|(name, shop)| shop.prefix(name)).collect();
        let lines = payouts.iter_mut().flat_map(|payout| &mut payout.lines);
        for line in lines.filter(|line| !line.order.is_empty() && !prefixes.is_empty()) {
            let mut known = Vec::new();
            for id in
                std::iter::once("").chain(prefixes.iter().map(String::as_str)).map(|of| format!("{of}{}", line.order))
            {
                known.extend(desk_base::order_facts::customer_of(connection, &id)?.map(|_| id));
            }
            if let [id] = known.as_mut_slice() {
                line.order = std::mem::take(id);
            }
        }
        Ok(payouts)
    };
    job.visitor.desk.readers.read(read).await
}

async fn finance(
    job: &Job<'_>,
    mut kept: Kept,
    mut content: Content,
    notes: &mut Vec<String>,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let mut choices = Choices {
        entity: entity(job).await,
        bank: account_part(job.get(&BANK)),
        opening: Some(job.get(&OPENING).to_owned()).filter(|opening| !opening.is_empty()),
        supplier: job.get(&SUPPLIER).to_owned(),
        account: job.get(&ACCOUNT).to_owned(),
        claim: job.is_ticked(&CLAIM),
        posting_date: job.get(&POSTING_DATE).to_owned(),
    };
    if let Content::Invoice(invoice) = &mut content {
        use_supplier_record(job, invoice, &mut choices, &mut kept).await?;
    }
    if let Content::Payouts(payouts) = &mut content {
        *payouts = with_shop_prefixes(job, std::mem::take(payouts)).await?;
    }
    let books = books(job);
    let mut all = look(&books, &choices, &kept, content).await?;
    hold_back(&mut all, notes, |id| job.get(&CONFIRMED).lines().any(|confirmed| confirmed.trim() == id));
    for mut found in all {
        if job.is_booking() {
            take(&books, &mut found).await?;
        }
        let (state, why) = match found.fate {
            Fate::New | Fate::Taken => (State::New, found.notes.join("; ")),
            Fate::There => (State::There, found.notes.join("; ")),
            Fate::Wrong(why) => (State::Skipped, say::for_page(&why)),
        };
        let why = with_money(&job.visitor.locale, &why, found.currency.code());
        let amount = job.visitor.locale.money(found.amount_minor, found.currency.code());
        let parts: Vec<String> =
            [found.id, found.of, found.date, amount].into_iter().filter(|part| !part.is_empty()).collect();
        outcome.add_document(state, parts.join(" · "), why);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_is_not_of_the_future() {
        let mut options = Options::default();
        options.currency = stockmesh_types::Currency::new("GBP").ok();
        let columns = [("date", "Day"), ("text", "Words"), ("amount", "Sum")];
        options.table = Some(("bank".to_owned(), BankTable::of(columns).unwrap()));
        let last_day = |today| {
            let (file, today) = (b"Day,Words,Sum\n06/01/2027,CHARGE,-5.00\n", BusinessDate::parse(today).unwrap());
            match read_past(file, &Kept::default(), &options, today).ok()?.0.content {
                Content::Statements(all) => Some(all[0].to.to_string()),
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(last_day("2027-01-08").as_deref(), Some("2027-01-06"));
        assert_eq!(last_day("2027-06-02"), None);
    }
}

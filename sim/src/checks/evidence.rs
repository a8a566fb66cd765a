//! The state that the network reports at rest, read once through its public API.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use stockmesh_office_proto::v1::ListStockLevelsRequest;
use stockmesh_proto::coordinator::v1::{Cell, GetClusterStatusResponse, OrderStatus};
use stockmesh_proto::desk::v1::FindOrdersRequest;
use stockmesh_proto::feed::v1::{FeedPosition, FeedRef};
use stockmesh_proto::finance::v1::{
    AccountBalance, FeedCursor, GetTrialBalanceRequest, GetTrialBalanceResponse, JournalEntry, StockValue, SuspenseItem,
};
use stockmesh_proto::node::v1::{StockLevel, Task};

use crate::demo::context::{CallError, Tried};
use crate::demo::quiet::{self, Positions, QuietError};
use crate::network::Clients;
use crate::network::clients::{desk_stock as desk_stock_client, stories as stories_client};

use super::desk_stock_agrees::{self, DeskStock};
use super::sales_agree::SalesEvidence;
use super::stories_told::differences;

/// The journal, summed while it was read.
#[derive(Debug, Default)]
pub struct Journal {
    /// Entries.
    pub entries: u64,
    /// Sums by entity, account and currency: debits, credits, minor units.
    pub accounts: BTreeMap<(String, String, String), (i64, i64)>,
    /// Entries by rule.
    pub by_rule: BTreeMap<String, u64>,
    /// Distinct facts that were posted, by the first part of the rule (`shipment`, `counter`, `receipt`, `return`).
    pub facts: BTreeMap<String, u64>,
    /// Entries whose debits and credits differ.
    pub unbalanced: Vec<u64>,
    /// Entry numbers that do not follow their predecessor.
    pub gaps: Vec<u64>,
    /// Facts of which a part was posted more than once.
    pub posted_again: Vec<String>,
    feeds: Vec<FeedRef>,
    rules: Vec<String>,
    /// The fact whose entries are being read: feed, seq.
    last: Option<(usize, u64)>,
    /// For each fact: all rules read so far, and the rules read before its current run of entries.
    seen: HashMap<(usize, u64), (BTreeSet<usize>, BTreeSet<usize>)>,
}

impl Journal {
    /// Adds the next entry.
    pub fn add(&mut self, entry: JournalEntry) {
        let JournalEntry { number, entity, currency_code, rule, source, source_seq, postings, .. } = entry;
        if number != self.entries + 1 {
            self.gaps.push(number);
        }
        self.entries += 1;
        if postings.iter().map(|posting| i128::from(posting.amount_minor)).sum::<i128>() != 0 {
            self.unbalanced.push(number);
        }
        for posting in postings {
            let sums = self.accounts.entry((entity.clone(), posting.account, currency_code.clone())).or_default();
            if posting.amount_minor >= 0 {
                sums.0 += posting.amount_minor;
            } else {
                sums.1 -= posting.amount_minor;
            }
        }
        let source = source.unwrap_or_default();
        let fact = (place_of(&mut self.feeds, &source), source_seq);
        let rule_at = place_of(&mut self.rules, &rule);
        let (rules, before) = self.seen.entry(fact).or_default();
        if self.last != Some(fact) {
            before.clone_from(rules);
            self.last = Some(fact);
        }
        // A shipment's cost is posted at once, its revenue when the order is known: parts of a fact may stand apart. The
        // same part twice, with other facts between, was posted again.
        if before.contains(&rule_at) {
            self.posted_again.push(format!("entry {number}: {rule} of {} seq {source_seq}", source.participant));
        }
        let kind = |rule: &str| rule.split(['.', '/']).next().unwrap_or_default().to_owned();
        let of_kind = kind(&rule);
        if !rules.iter().any(|known| kind(&self.rules[*known]) == of_kind) {
            *self.facts.entry(of_kind).or_default() += 1;
        }
        rules.insert(rule_at);
        *self.by_rule.entry(rule).or_default() += 1;
    }
}

/// Index of a value in a short list. A new value is appended.
fn place_of<T: PartialEq + Clone>(list: &mut Vec<T>, value: &T) -> usize {
    list.iter().position(|known| known == value).unwrap_or_else(|| {
        list.push(value.clone());
        list.len() - 1
    })
}

/// Everything that was read.
#[derive(Debug, Default)]
pub struct Evidence {
    /// Orders.
    pub orders: Vec<OrderStatus>,
    /// Cells of rights.
    pub cells: Vec<Cell>,
    /// Stock by node.
    pub levels: BTreeMap<String, Vec<StockLevel>>,
    /// Tasks by node, closed ones too.
    pub tasks: BTreeMap<String, Vec<Task>>,
    /// Positions of feeds and links.
    pub positions: Positions,
    /// Finance's cursors.
    pub cursors: Vec<FeedCursor>,
    /// Head of the coordinator's feed to finance.
    pub finance_feed_head: FeedPosition,
    /// Facts in suspense.
    pub suspense: Vec<SuspenseItem>,
    /// Trial balance.
    pub balances: Vec<AccountBalance>,
    /// Journal entries, as the trial balance counts them.
    pub journal_entries: u64,
    /// Stock at cost.
    pub values: Vec<StockValue>,
    /// The journal.
    pub journal: Journal,
    /// Replicas that answered, by address.
    pub replicas: Vec<(String, Option<GetClusterStatusResponse>)>,
    /// The desk's story of each order.
    pub stories: BTreeMap<String, String>,
    /// Sales and margin, at finance and at the desk.
    pub sales: SalesEvidence,
    /// The desk's stock.
    pub desk_stock: DeskStock,
}

impl Evidence {
    /// Reads it.
    ///
    /// # Errors
    /// A call that failed, or a network that is not at rest.
    pub async fn gather(clients: &Clients) -> Result<Self, QuietError> {
        let (cursors, finance_feed_head) = quiet::posted(clients).await?;
        let positions = Positions::read(clients).await?;
        let base = Self { positions, cursors, finance_feed_head, ..Self::default() };
        // Each service is read by itself: none of them waits for another.
        let (nodes, books, orders) = tokio::try_join!(nodes(clients), books(clients), orders(clients))?;
        let (levels, tasks): (BTreeMap<_, _>, BTreeMap<_, _>) =
            nodes.into_iter().map(|(node, levels, tasks)| ((node.clone(), levels), (node, tasks))).unzip();
        let (journal, balance, suspense, values) = books;
        let (orders, cells) = orders;
        // Stock first: it shows the desk's progress through facts that change no story.
        let desk_stock = settled_stock(clients, &levels, &tasks).await?;
        let stories = settled_stories(clients, &orders).await?;
        Ok(Self {
            orders,
            cells,
            levels,
            tasks,
            suspense,
            balances: balance.balances,
            journal_entries: balance.journal_entries,
            values,
            journal,
            replicas: settled_replicas(clients).await?,
            stories,
            sales: SalesEvidence::gather(clients, balance.journal_entries).await?,
            desk_stock,
            ..base
        })
    }

    /// Debits less credits of all accounts with this prefix, minor units.
    #[must_use]
    pub fn balance_of(&self, prefix: &str) -> i64 {
        let within =
            |account: &str| account == prefix || account.strip_prefix(prefix).is_some_and(|r| r.starts_with(':'));
        self.balances.iter().filter(|b| within(&b.account)).map(|b| b.debit_minor - b.credit_minor).sum()
    }
}

/// Stock and tasks of each node.
async fn nodes(clients: &Clients) -> Result<Vec<(String, Vec<StockLevel>, Vec<Task>)>, CallError> {
    let read = clients.node_names().map(|node| async move {
        let levels = clients.all_stock(node).await.tried(format!("stock of {node} can't be listed"))?;
        let tasks = clients.all_tasks(node, false).await.tried(format!("tasks of {node} can't be listed"))?;
        Ok((node.to_owned(), levels, tasks))
    });
    try_join_all(read).await
}

/// The journal, the trial balance, suspense and stock at cost.
async fn books(
    clients: &Clients,
) -> Result<(Journal, GetTrialBalanceResponse, Vec<SuspenseItem>, Vec<StockValue>), CallError> {
    let mut journal = Journal::default();
    clients.each_journal_entry(|entry| journal.add(entry)).await.tried("the journal can't be read")?;
    let request = GetTrialBalanceRequest { entity: String::new() };
    let balance = clients.get_trial_balance(request).await.tried("the trial balance can't be read")?;
    let suspense = clients.all_suspense().await.tried("suspense can't be listed")?;
    let values = clients.all_stock_values().await.tried("stock values can't be listed")?;
    Ok((journal, balance, suspense, values))
}

/// Orders and cells.
async fn orders(clients: &Clients) -> Result<(Vec<OrderStatus>, Vec<Cell>), CallError> {
    let cells = clients.all_cells().await.tried("cells can't be listed")?;
    let orders = clients.all_orders().await.tried("orders can't be listed")?;
    Ok((orders, cells))
}

/// The desk's stories of all orders.
async fn stories(clients: &Clients) -> Result<BTreeMap<String, String>, CallError> {
    let (mut told, mut page_token) = (BTreeMap::new(), String::new());
    loop {
        let request = &FindOrdersRequest { query: String::new(), page_size: 1_000, page_token };
        let find = |channel| async move { stories_client(channel).find_orders(request.clone()).await };
        let page = clients.desk().call(find).await.tried("orders can't be found at the desk")?;
        told.extend(page.orders.into_iter().map(|order| (order.order_id, order.state)));
        if page.next_page_token.is_empty() {
            return Ok(told);
        }
        page_token = page.next_page_token;
    }
}

/// The desk reads the archive once a second.
const HEARD_EVERY: Duration = Duration::from_secs(1);
/// The desk is assumed to have everything after this long without a change.
const HEARD_ALL: Duration = Duration::from_secs(5);
/// A busy desk may work through facts that move no stock for many seconds.
const STOCK_STALLED: Duration = Duration::from_secs(30);

/// The desk's stories once it has caught up, or as they are when they stop changing.
async fn settled_stories(clients: &Clients, orders: &[OrderStatus]) -> Result<BTreeMap<String, String>, CallError> {
    let (mut fewest, mut heard) = (usize::MAX, Instant::now());
    loop {
        let told = stories(clients).await?;
        let differences = differences(orders, &told).len();
        if differences < fewest {
            (fewest, heard) = (differences, Instant::now());
        }
        if differences == 0 || heard.elapsed() >= HEARD_ALL {
            return Ok(told);
        }
        tokio::time::sleep(HEARD_EVERY).await;
    }
}

/// The desk's stock at every site.
async fn desk_stock(clients: &Clients) -> Result<DeskStock, CallError> {
    let (mut stock, mut page_token) = (DeskStock::new(), String::new());
    loop {
        let request = &ListStockLevelsRequest { by_site: true, page_token, ..Default::default() };
        let list = |channel| async move { desk_stock_client(channel).list_stock_levels(request.clone()).await };
        let page = clients.desk().call(list).await.tried("stock can't be listed at the desk")?;
        for item in page.items {
            for site in item.sites {
                stock.insert((site.node, item.item.clone()), site.quantities.unwrap_or_default());
            }
        }
        if page.next_page_token.is_empty() {
            return Ok(stock);
        }
        page_token = page.next_page_token;
    }
}

/// The desk's stock once it has caught up, or as it is when it stops changing.
async fn settled_stock(
    clients: &Clients,
    levels: &BTreeMap<String, Vec<StockLevel>>,
    tasks: &BTreeMap<String, Vec<Task>>,
) -> Result<DeskStock, CallError> {
    let (mut last, mut changed) = (DeskStock::new(), Instant::now());
    loop {
        let asked = Instant::now();
        let stock = desk_stock(clients).await?;
        let is_stalled = stock == last && asked.duration_since(changed) >= STOCK_STALLED;
        if is_stalled || desk_stock_agrees::differences(levels, tasks, &stock).is_empty() {
            return Ok(stock);
        }
        if stock != last {
            (last, changed) = (stock, Instant::now());
        }
        tokio::time::sleep(HEARD_EVERY).await;
    }
}

/// The replicas' statuses once all have applied the same index, or as they are after a timeout.
async fn settled_replicas(clients: &Clients) -> Result<Vec<(String, Option<GetClusterStatusResponse>)>, CallError> {
    let mut statuses = clients.replica_statuses().await;
    for _ in 0..100 {
        let applied: HashSet<Option<u64>> = statuses.iter().map(|(_, s)| s.as_ref().map(|s| s.applied_index)).collect();
        if applied.len() == 1 && !applied.contains(&None) {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
        statuses = clients.replica_statuses().await;
    }
    Ok(statuses)
}

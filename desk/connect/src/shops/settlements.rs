//! Fetches a marketplace's settlements, and books each as a payout, as an import of its file would.
//!
//! Finance matches the lines to orders and keeps the differences for a person, and it knows a payout by its id, so a repeat books nothing.
//! Must not know: any marketplace's API, posting rules.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use desk_orders::orders::shop_sync::marketplace::put_fees;
use kit::config::Section;
use kit::jobs::{Cause, Pace, Task};
use kit::problems::{GRACE_MS, Problem, Source};
use kit::store::{Connection, StoreError, columns, from_row, params};
use kit::web::locale::Locale;
use kit::{Capability, Desk};
use stockmesh_formats::kept::Kept;
use stockmesh_formats::payouts::{self, Payout, PayoutKind};
use stockmesh_formats::{Content, understand};
use stockmesh_imports::{Books, Choices, Fate, hold_back, look, take};
use stockmesh_service::Security;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::program::Failure;
use stockmesh_types::{Reject, Role, RoleGrant};

use super::marketplace::plain_story;
use super::port::ShopError;
use super::port::amazon::AmazonConfig;
use super::port::marketplace::{Marketplace, Settlement};
use super::{ShopConnection, settled_refunds, stored, supervisor, warehouse};

const MIGRATION: &str = "
CREATE TABLE shop_settlement (
    shop TEXT NOT NULL,
    id TEXT NOT NULL,                  -- of its report; empty: the list of reports
    end_ms INTEGER NOT NULL,           -- of its period
    total_minor INTEGER NOT NULL,
    currency TEXT NOT NULL,            -- empty: it is not read, or has no payout
    trouble TEXT NOT NULL,             -- why it is not booked; empty: it is
    time_ms INTEGER NOT NULL,          -- of the first attempt
    PRIMARY KEY (shop, id)
) STRICT, WITHOUT ROWID;
";

const INTERVAL: Duration = Duration::from_secs(2);
/// Comparisons of a settlement that differs, before it is booked with its differences.
const LOOKS: u32 = 5;
/// Longest pause after the marketplace or finance did not answer.
const RETRY: Duration = Duration::from_secs(5 * 60);

#[derive(Clone, Default)]
pub struct SettlementRow {
    shop: String,
    id: String,
    pub end_ms: i64,
    pub total_minor: i64,
    pub currency: String,
    pub trouble: String,
    time_ms: i64,
}

from_row! { SettlementRow { shop, id, end_ms, total_minor, currency, trouble, time_ms } }

/// A shop's latest settlements, after any failure to list them.
pub fn latest(connection: &Connection, shop: &str, limit: usize) -> Result<Vec<SettlementRow>, StoreError> {
    let sql = "SELECT * FROM shop_settlement WHERE shop = ?1 AND (currency != '' OR trouble != '') \
               ORDER BY trouble = '', end_ms DESC, id LIMIT ?2";
    connection.all(sql, params![shop, limit])
}

fn problems(connection: &Connection) -> Result<Vec<Problem>, StoreError> {
    let mut found = Vec::new();
    for row in connection.all::<SettlementRow, _>("SELECT * FROM shop_settlement WHERE trouble != ''", params![])? {
        let SettlementRow { shop, id, trouble, time_ms, .. } = row;
        let in_force = stored::get(connection, &shop)?.and_then(|account| account.in_force.marketplace);
        if in_force.is_some_and(|one| !one.settlement_entity.is_empty())
            && (!id.is_empty() || now_ms() - time_ms >= GRACE_MS)
        {
            let text = format!("a settlement of shop {shop} is not booked: {trouble}");
            found.push(Problem::delivery(format!("settlement {id} of shop {shop}"), text, time_ms));
        }
    }
    Ok(found)
}

/// Also owns the counts of marketplaces' warehouses, and the table `[amazon]` of the settings file.
pub struct Settlements;

impl Capability for Settlements {
    fn name(&self) -> &'static str {
        "shop_settlements"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[MIGRATION, warehouse::MIGRATION, settled_refunds::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("amazon", AmazonConfig::check))
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        supervisor::for_each(desk, "settlements of stored shops", |desk, link| {
            let is_wanted = link.shop.marketplace().is_some_and(|of| !of.settings().settlement_entity.is_empty());
            let fetcher = Fetcher {
                desk: Arc::clone(desk),
                link: Arc::clone(link),
                due: Instant::now(),
                waiting: BTreeMap::new(),
            };
            let name = format!("settlements of shop {}", link.name);
            let fetches =
                is_wanted.then(|| Task::periodic(name, INTERVAL, fetcher, |fetcher| Box::pin(fetcher.step())));
            fetches.into_iter().chain(warehouse::counts::task(desk, link)).collect()
        })
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::deliveries(problems), Source::deliveries(warehouse::problems)]
    }
}

/// A payout's fees by day. A sale's count on the day of its first parcel, as the sale does, and all others on the payout's day.
fn fees_by_day(connection: &Connection, locale: &Locale, payout: &Payout) -> Result<BTreeMap<String, i64>, StoreError> {
    let mut days = BTreeMap::new();
    for line in &payout.lines {
        let sale = if line.kind == PayoutKind::Sale { plain_story(connection, &line.order)? } else { None };
        let left_ms =
            sale.iter().flat_map(|story| &story.parcels).map(|one| one.left_time_ms).filter(|ms| *ms > 0).min();
        let day = left_ms.map_or_else(|| payout.date.to_string(), |left_ms| locale.date(left_ms));
        *days.entry(day).or_default() +=
            line.fee_minor - if line.kind == PayoutKind::Fee { line.amount_minor } else { 0 };
    }
    Ok(days)
}

enum Progress {
    Done,
    /// A settlement differs from the books, whose latest sales and refunds may be on their way.
    Waiting,
}

struct Fetcher {
    desk: Arc<Desk>,
    link: Arc<ShopConnection>,
    due: Instant,
    /// When each settlement was first compared with the books.
    waiting: BTreeMap<String, Instant>,
}

impl Fetcher {
    async fn step(&mut self) -> Result<Pace, Cause> {
        let link = Arc::clone(&self.link);
        let Some(marketplace) = link.shop.marketplace().filter(|_| Instant::now() >= self.due) else {
            return Ok(Pace::Interval);
        };
        let (trouble, pause) = match self.fetch(marketplace).await {
            Ok(Progress::Done) => (String::new(), marketplace.settlement_pause()),
            Ok(Progress::Waiting) => (String::new(), marketplace.lag() / LOOKS),
            Err(ShopError::Refused(why)) => (why, marketplace.settlement_pause()),
            Err(ShopError::Silent(why)) => (why, marketplace.settlement_pause().min(RETRY)),
        };
        self.due = Instant::now() + pause;
        self.store(SettlementRow { trouble, ..SettlementRow::default() }).await?;
        Ok(Pace::Interval)
    }

    async fn store(&self, row: SettlementRow) -> Result<(), Reject> {
        let (shop, SettlementRow { id, end_ms, total_minor, currency, trouble, .. }) = (self.link.name.clone(), row);
        let write = move |connection: &Connection| {
            let sql = "SELECT time_ms FROM shop_settlement WHERE shop = ?1 AND id = ?2 AND trouble != ''";
            let time_ms: i64 = connection.optional(sql, params![shop, id])?.unwrap_or_else(now_ms);
            let row = columns! { shop, id, end_ms, total_minor, currency, trouble, time_ms };
            Ok(connection.upsert("shop_settlement", &["shop", "id"], row)?)
        };
        self.desk.writer.run(write).await
    }

    async fn fetch(&mut self, marketplace: &dyn Marketplace) -> Result<Progress, ShopError> {
        let (shop, sql) = (self.link.name.clone(), "SELECT id FROM shop_settlement WHERE shop = ?1 AND trouble = ''");
        let booked = self.desk.readers.read(move |connection| Ok(connection.all(sql, params![shop])?)).await;
        let booked: Vec<String> = booked.map_err(|reject| ShopError::Silent(reject.message))?;
        // Earlier ones have none of the network's orders.
        let started_ms = self.link.settings.started_ms;
        let is_new = |one: &Settlement| one.end_ms >= started_ms && !booked.contains(&one.id);
        for settlement in marketplace.settlements().await?.into_iter().filter(is_new) {
            let mut row = SettlementRow { id: settlement.id.clone(), end_ms: settlement.end_ms, ..Default::default() };
            match self.book(marketplace, &settlement, &mut row).await {
                Err(ShopError::Refused(why)) => row.trouble = why,
                Ok(Progress::Done) => {}
                other => return other,
            }
            self.store(row).await.map_err(|reject| ShopError::Silent(reject.message))?;
        }
        Ok(Progress::Done)
    }

    /// Finance, called by the shop as a clerk. A controller has allowed that in its settings.
    fn books(&self) -> Books {
        let books = Books::new(self.desk.finance.clone(), self.link.name.clone());
        // Nobody is authenticated: finance takes the name.
        if matches!(self.desk.security, Security::InsecureDev) {
            return books;
        }
        let roles = vec![RoleGrant { role: Role::ArClerk, node: None }];
        books.asked_by(Credentials { roles, ..self.link.credentials.clone() }, String::new())
    }

    async fn book(
        &mut self,
        marketplace: &dyn Marketplace,
        settlement: &Settlement,
        row: &mut SettlementRow,
    ) -> Result<Progress, ShopError> {
        let bytes = marketplace.settlement_file(settlement).await?;
        let kept = Kept { order_prefix: self.link.settings.prefix(&self.link.name), ..Kept::default() };
        let copy = bytes.clone();
        let reading = tokio::task::spawn_blocking(move || understand(copy, &kept, None));
        let mut file = match reading.await.map_err(ShopError::silent)? {
            Ok(file) => file,
            Err(faults) if payouts::is_empty(&faults) => return Ok(Progress::Done),
            Err(faults) => return Err(ShopError::Refused(faults.to_string())),
        };
        let Content::Payouts(read) = file.content.clone() else {
            return Err(ShopError::Refused(format!("its file has {}", file.format)));
        };
        let (settings, books) = (marketplace.settings(), self.books());
        if let Some(payout) = read.first().filter(|_| !self.waiting.contains_key(&settlement.id)) {
            let orders = marketplace.settled_orders(bytes, payout.currency)?;
            settled_refunds::book(&self.desk, &self.link, &settlement.id, orders).await?;
        }
        let (entity, bank) = (settings.settlement_entity.clone(), settings.settlement_bank.clone());
        let late = |failure: Failure| ShopError::Silent(format!("finance does not take it: {failure}"));
        let choices = Choices { entity, bank, ..Choices::default() };
        let mut payouts = look(&books, &choices, &Kept::default(), file.content).await.map_err(late)?;
        let since = *self.waiting.entry(settlement.id.clone()).or_insert_with(Instant::now);
        if payouts.iter().any(|payout| payout.differs) && since.elapsed() < marketplace.lag() {
            return Ok(Progress::Waiting);
        }
        hold_back(&mut payouts, &mut file.notes, |_| false);
        for payout in &mut payouts {
            (row.total_minor, row.currency) = (row.total_minor + payout.amount_minor, payout.currency.to_string());
            take(&books, payout).await.map_err(late)?;
            if let Fate::Wrong(why) = &payout.fate {
                return Err(ShopError::Refused(format!("payout {}: {why}", payout.id)));
            }
        }
        self.note_fees(read, choices.entity).await.map_err(|reject| ShopError::Silent(reject.message))?;
        Ok(Progress::Done)
    }

    async fn note_fees(&self, payouts: Vec<Payout>, entity: String) -> Result<(), Reject> {
        for payout in payouts {
            let (locale, channel, entity) = (self.desk.locale(), self.link.channel().to_owned(), entity.clone());
            let read = move |connection: &Connection| Ok((fees_by_day(connection, &locale, &payout)?, payout));
            let (days, payout) = self.desk.readers.read(read).await?;
            self.desk
                .writer
                .run(move |connection| Ok(put_fees(connection, &payout, &channel, &entity, &days)?))
                .await?;
        }
        Ok(())
    }
}

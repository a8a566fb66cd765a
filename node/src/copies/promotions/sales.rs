//! The record of a sale with promotions: its offers, its holds and its end.

use std::collections::BTreeMap;

use prost::Message;
use rusqlite::{Connection, params};
use stockmesh_pricing::budgets::{Quota, Shortage};
use stockmesh_pricing::seen_minor;
use stockmesh_proto::convert::check_price;
use stockmesh_proto::desk::v1::{BudgetQuota, ClosedSale, GetEntitlementsResponse, PromotionUse};
use stockmesh_proto::feed::v1::{CounterSaleLine, LinePromotion};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{DAY_MS, Reject};

use super::file::{self, Outcome, change_account};
use super::{Catalog, SitePromotions};

/// Time that a till has to send a priced sale.
pub const HOLD_MS: i64 = 7 * DAY_MS;
/// Time in which a void gives a sale's discounts back to their budgets.
const KEEP_MS: i64 = 35 * DAY_MS;
/// A till charges its latest offer, but requests may overtake each other.
const MAX_OFFERS: usize = 16;

/// One pricing of a basket, before manual discounts.
#[derive(Clone, PartialEq, Message)]
pub struct Offer {
    #[prost(message, repeated, tag = "1")]
    pub lines: Vec<OfferedLine>,
    /// Uses that the desk has reserved for it.
    #[prost(message, repeated, tag = "2")]
    pub uses: Vec<PromotionUse>,
}

#[derive(Clone, PartialEq, Message)]
pub struct OfferedLine {
    #[prost(string, tag = "1")]
    pub item: String,
    #[prost(int64, tag = "2")]
    pub quantity: i64,
    /// The customer's list price; `None`: there is none.
    #[prost(int64, optional, tag = "3")]
    pub each_minor: Option<i64>,
    #[prost(bool, tag = "4")]
    pub taxes_inside: bool,
    #[prost(message, repeated, tag = "5")]
    pub promotions: Vec<LinePromotion>,
}

/// A line's promotions, without the nameless entry of its manual discounts.
pub fn claimed(line: &CounterSaleLine) -> impl Iterator<Item = &LinePromotion> {
    line.promotions.iter().filter(|one| !(one.promotion_id.is_empty() && one.name.is_empty() && one.code.is_empty()))
}

pub fn has_promotions(lines: &[CounterSaleLine]) -> bool {
    lines.iter().flat_map(claimed).next().is_some()
}

impl OfferedLine {
    pub fn discount_minor(&self) -> i64 {
        self.promotions.iter().map(|promotion| promotion.discount_minor).sum()
    }

    /// Amount after promotions.
    pub fn total_minor(&self) -> Option<i64> {
        Some(self.each_minor?.saturating_mul(self.quantity) - self.discount_minor())
    }

    fn charged_minor(&self, line: &CounterSaleLine) -> Option<i64> {
        check_price(&line.price, "price").ok()?;
        line.price.as_ref().map(|price| seen_minor(price, self.taxes_inside))
    }

    fn explains(&self, line: &CounterSaleLine) -> bool {
        line.stock_key.as_ref().is_some_and(|key| key.item == self.item)
            && line.quantity == self.quantity
            && claimed(line).eq(&self.promotions)
            && (self.promotions.is_empty() || self.charged_minor(line) <= self.total_minor())
    }
}

impl Offer {
    pub(super) fn needs(&self) -> BTreeMap<&str, Quota> {
        let mut needs = BTreeMap::new();
        for one in self.lines.iter().flat_map(|line| &line.promotions) {
            needs.entry(one.promotion_id.as_str()).or_insert(Quota::one_use(0)).minor += one.discount_minor;
        }
        needs
    }
}

/// The end of a sale. A later one may follow an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Ending {
    Open = 0,
    Abandoned = 1,
    Sold = 2,
    Voided = 3,
}

#[derive(Clone, PartialEq, Message)]
pub struct SaleRecord {
    #[prost(enumeration = "Ending", tag = "1")]
    pub ending: i32,
    /// The latest first.
    #[prost(message, repeated, tag = "2")]
    pub offers: Vec<Offer>,
    /// The offer that was last sent to be booked. It is empty if none explained the sale.
    #[prost(message, optional, tag = "3")]
    pub charged: Option<Offer>,
    #[prost(btree_map = "string, message", tag = "4")]
    pub held: BTreeMap<String, BudgetQuota>,
    /// Set before the first request for uses, whose answer may be lost.
    #[prost(bool, tag = "5")]
    pub has_asked: bool,
    #[prost(message, repeated, tag = "6")]
    pub reserved: Vec<PromotionUse>,
    /// The customer, as the till named them when `entitlements` were fetched.
    #[prost(string, tag = "7")]
    pub customer_id: String,
    #[prost(message, required, tag = "8")]
    pub entitlements: GetEntitlementsResponse,
}

/// A promotion that the site's loan doesn't cover.
pub struct Lack {
    pub promotion_id: String,
    pub wanted: Quota,
    pub shortage: Shortage,
}

impl SaleRecord {
    /// Holds all discounts of an offer and remembers it, or else changes nothing.
    pub fn hold(&mut self, connection: &Connection, catalog: &Catalog, offer: &Offer) -> Outcome<Vec<Lack>> {
        let (mut lacks, mut raised, is_open) = (Vec::new(), Vec::new(), self.ending() == Ending::Open);
        for (id, need) in offer.needs() {
            let (limited, held) = (catalog.limits(id).lent, self.held.get(id).copied().into());
            // Nobody would release the hold of a sale that has ended.
            let mut account = if is_open { file::account(connection, id)? } else { Default::default() };
            let is_released = !is_open && offer.uses.iter().any(|one| one.promotion_id == id);
            match if is_released { Err(Shortage::Uses) } else { account.hold(limited, held, need) } {
                Ok(held) => raised.extend(is_open.then_some((id, account, held))),
                Err(shortage) => lacks.push(Lack { promotion_id: id.to_owned(), wanted: need.beyond(held), shortage }),
            }
        }
        if lacks.is_empty() && self.ending() < Ending::Sold {
            for (id, account, held) in raised {
                change_account(connection, id, |stored| *stored = account)?;
                self.held.insert(id.to_owned(), BudgetQuota { amount_minor: held.minor, uses: held.uses });
            }
            self.offers.retain(|earlier| earlier != offer);
            self.offers.insert(0, offer.clone());
            self.offers.truncate(MAX_OFFERS);
        }
        Ok(lacks)
    }

    fn end(&mut self, connection: &Connection, ending: Ending) -> Outcome<()> {
        if ending <= self.ending() {
            return Ok(());
        }
        for (id, held) in std::mem::take(&mut self.held) {
            change_account(connection, &id, |account| account.settle(Some(held).into(), Quota::ZERO))?;
        }
        for (id, need) in self.charged.iter().flat_map(Offer::needs) {
            if ending == Ending::Sold {
                change_account(connection, id, |account| account.settle(Quota::ZERO, need))?;
            } else if self.ending() == Ending::Sold {
                change_account(connection, id, |account| account.void(need))?;
            }
        }
        // A repeat of the sale, and its void, must still be recognised.
        let offers = self.charged.iter().filter(|_| ending >= Ending::Sold).cloned().collect();
        let (charged, has_asked) = (self.charged.take(), self.has_asked);
        *self = Self { ending: ending.into(), offers, charged, has_asked, ..Self::default() };
        Ok(())
    }

    /// The offer with a sale's goods and promotions. Among several, the one with most of its amounts.
    fn explaining(&self, lines: &[CounterSaleLine]) -> Option<&Offer> {
        let count = |offer: &Offer, test: fn(&OfferedLine, &CounterSaleLine) -> bool| {
            offer.lines.iter().zip(lines).filter(|(offered, line)| test(offered, line)).count()
        };
        let fits =
            |offer: &&Offer| offer.lines.len() == lines.len() && count(offer, OfferedLine::explains) == lines.len();
        let fitting = self.offers.iter().filter(fits);
        fitting.min_by_key(|offer| count(offer, |offered, line| offered.charged_minor(line) != offered.total_minor()))
    }
}

fn load(connection: &Connection, sale_id: &str) -> Outcome<SaleRecord> {
    file::message(connection, "SELECT body FROM sale WHERE sale_id = ?1", sale_id)
}

fn change<T>(connection: &Connection, sale_id: &str, work: impl FnOnce(&mut SaleRecord) -> Outcome<T>) -> Outcome<T> {
    let before = load(connection, sale_id)?;
    let mut sale = before.clone();
    let result = work(&mut sale)?;
    if sale != before {
        let is_open = sale.ending() == Ending::Open;
        let (due_ms, unreported) = if is_open { (HOLD_MS, None) } else { (KEEP_MS, sale.has_asked.then_some(1)) };
        let mut statement = connection.prepare_cached("INSERT OR REPLACE INTO sale VALUES (?1, ?2, ?3, ?4)")?;
        statement.execute(params![sale_id, now_ms() + due_ms, unreported, sale.encode_to_vec()])?;
    }
    Ok(result)
}

/// The report on a sale that has ended.
pub fn closed(connection: &Connection, sale_id: String) -> Outcome<ClosedSale> {
    let sale = load(connection, &sale_id)?;
    let is_sold = sale.ending() == Ending::Sold;
    Ok(ClosedSale { sale_id, uses: sale.charged.filter(|_| is_sold).unwrap_or_default().uses })
}

/// Ends the sales whose tills stayed silent, and deletes old records.
pub fn sweep(connection: &Connection, now_ms: i64) -> Outcome<()> {
    let sql = "SELECT sale_id FROM sale WHERE due_ms < ?1 AND unreported IS NOT 1 LIMIT 500";
    for sale_id in file::keys(connection, sql, [now_ms])? {
        change(connection, &sale_id, |sale| match sale.ending() {
            // A crash may have come between the booking and its record here.
            Ending::Open => sale.end(connection, if sale.charged.is_some() { Ending::Sold } else { Ending::Abandoned }),
            _ => Ok(connection.execute("DELETE FROM sale WHERE sale_id = ?1", [&sale_id]).map(drop)?),
        })?;
    }
    Ok(())
}

impl SitePromotions {
    pub(super) async fn with_sale<T: Send + 'static>(
        &self,
        sale_id: &str,
        work: impl FnOnce(&Connection, &mut SaleRecord) -> Outcome<T> + Send + 'static,
    ) -> Result<T, Reject> {
        let sale_id = sale_id.to_owned();
        self.with(move |connection| change(connection, &sale_id, |sale| work(connection, sale))).await
    }

    /// A sale's offers, the latest first.
    pub async fn offers(&self, sale_id: &str) -> Result<Vec<Offer>, Reject> {
        self.with_sale(sale_id, |_, sale| Ok(sale.offers.clone())).await
    }

    /// The offer that explains a sale's lines. Unless the sale `is_booked`, it is noted as the one that [`Ending::Sold`] spends.
    ///
    /// A booked sale whose record is gone gets an empty offer: the node's core compares it with its document.
    pub async fn verify(
        &self,
        sale_id: &str,
        lines: Vec<CounterSaleLine>,
        is_booked: bool,
    ) -> Result<Option<Offer>, Reject> {
        let work = move |_: &Connection, sale: &mut SaleRecord| {
            if *sale == SaleRecord::default() && (is_booked || !has_promotions(&lines)) {
                return Ok(Some(Offer::default()));
            }
            let offer = sale.explaining(&lines).cloned();
            if !is_booked && sale.ending() < Ending::Sold {
                sale.charged = Some(offer.clone().unwrap_or_default());
            }
            Ok(offer)
        };
        self.with_sale(sale_id, work).await
    }

    /// Spends the offer of a booked sale. Another request under its id may have been verified meanwhile.
    pub async fn sold(&self, sale_id: &str, offer: Offer) -> Result<(), Reject> {
        let work = move |connection: &Connection, sale: &mut SaleRecord| {
            if *sale == SaleRecord::default() || sale.ending() >= Ending::Sold {
                return Ok(());
            }
            sale.charged = Some(offer);
            sale.end(connection, Ending::Sold)
        };
        self.with_sale(sale_id, work).await
    }

    /// Spends, releases or takes back a sale's discounts. Safe to repeat.
    pub async fn end(&self, sale_id: &str, ending: Ending) -> Result<(), Reject> {
        let work = move |connection: &Connection, sale: &mut SaleRecord| {
            // Most sales have no promotion, and cost no write. An abandoned one is noted, because its pricing may still be on the way.
            if *sale == SaleRecord::default() && ending != Ending::Abandoned {
                return Ok(());
            }
            sale.end(connection, ending)
        };
        self.with_sale(sale_id, work).await
    }
}

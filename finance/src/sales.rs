//! Sums of the journal's gross profit, page by page, for desks that report on sales.
//!
//! Amounts are the postings that the margin report adds up. Postings have no quantities, so units and orders come from the archived fact behind an
//! entry. They count with the fact's first revenue entry, and until there is one, with its first cost entry: free goods have no revenue, and a
//! shipment's cost may be posted before its order is known.
//!
//! An entry's sums depend only on itself and on earlier entries, so the total is the same whenever and in whatever pages it is read.
//! Must not know: gRPC, the readers of the sums.

use std::collections::BTreeMap;

use prost::Message as _;
use stockmesh_finance_core::accounts::{Role, chart_line, section_of};
use stockmesh_finance_core::sections::{Section, Total};
use stockmesh_finance_core::{Entry, Source};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, SoldAtCounter};
use stockmesh_proto::finance::v1::{ReadSalesSumsResponse, SalesSum};

use crate::store::{ArchiveRow, EntryFilter, EntryHead, Reader, StoreError};

/// Sums at most `size` entries after a position; `None`: the journal does not have that position.
///
/// # Errors
/// See [`StoreError`].
pub fn sums_after(
    reader: &Reader,
    after_number: u64,
    after_hash: &[u8],
    size: usize,
) -> Result<Option<ReadSalesSumsResponse>, StoreError> {
    let known = reader.entry_hash(after_number)?.filter(|hash| after_number == 0 || hash.0.as_slice() == after_hash);
    let Some(mut last_hash) = known else { return Ok(None) };
    let mut last_number = after_number;
    let mut page = SumPage { reader, sums: BTreeMap::new(), columns: BTreeMap::new(), archive_row: None };
    for entry in reader.entries(after_number, size, &EntryFilter::default())?.rows {
        page.add_amounts(&entry);
        page.add_units(&entry)?;
        (last_number, last_hash) = (entry.number, entry.hash);
        if page.sums.len() >= size {
            break;
        }
    }
    let sums = page.sums.into_iter().filter(|(_, sum)| *sum != SalesSum::default());
    let sums = sums.map(|([posting_date, entity, currency_code, node, channel, item], sum)| SalesSum {
        posting_date,
        entity,
        currency_code,
        node,
        channel,
        item,
        ..sum
    });
    Ok(Some(ReadSalesSumsResponse {
        sums: sums.collect(),
        last_number,
        last_hash: last_hash.0.to_vec(),
        head_number: reader.last_entry_number()?,
    }))
}

/// The amount of a sum that an account's postings go to.
#[derive(Clone, Copy)]
enum Column {
    Sales,
    Returns,
    OtherDeductions,
    Cost,
}

impl Column {
    fn of(account: &str) -> Option<Self> {
        let section = section_of(account).filter(|section| section.is_gross_profit())?;
        let is_of = |role| account.strip_prefix(chart_line(role).name).is_some_and(|rest| rest.starts_with(':'));
        Some(match section {
            Section::Sales => Self::Sales,
            _ if is_of(Role::SalesReturns) || is_of(Role::SalesAllowances) => Self::Returns,
            _ if section.line().total == Total::NetRevenue => Self::OtherDeductions,
            _ => Self::Cost,
        })
    }
}

/// Goods that went to a customer or came back, by one fact.
struct Movement {
    /// First part of the names of its rules. A fact may also cause entries about other movements, such as their late costs.
    family: &'static str,
    /// Items, each with the units sold and the units returned.
    lines: Vec<(String, i64, i64)>,
    orders: i64,
    /// Order of a shipment, which counts only with its first one.
    order_id: Option<String>,
}

impl Movement {
    fn of(fact: Fact) -> Option<Self> {
        let item = |stock_key: Option<StockKey>| stock_key.unwrap_or_default().item;
        let at_till = |family: &'static str, sale: SoldAtCounter, sign: i64| {
            let lines = sale.lines.into_iter().map(|line| (item(line.stock_key), sign * line.quantity, 0));
            Self { family, lines: lines.collect(), orders: sign, order_id: None }
        };
        Some(match fact {
            Fact::SoldAtCounter(sale) => at_till("counter", sale, 1),
            Fact::SaleRecorded(recorded) => at_till("counter", recorded.sale?, 1),
            Fact::SaleVoided(voided) => at_till("void", voided.sale?, -1),
            Fact::ShipmentDispatched(shipment) => {
                let lines = shipment.lines.into_iter().map(|line| (item(line.stock_key), line.quantity, 0));
                Self { family: "shipment", lines: lines.collect(), orders: 1, order_id: Some(shipment.order_id) }
            }
            Fact::ReturnReceived(back) => {
                let lines = vec![(item(back.stock_key), 0, back.quantity)];
                Self { family: "return", lines, orders: 0, order_id: None }
            }
            _ => return None,
        })
    }
}

/// Kinds of entries that units count with, the preferred one first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Carrier {
    Revenue,
    Cost,
}

/// Reads a rule's name, such as `shipment.revenue/1`, as its family and its kind; `None`: its entries carry no units.
fn carrier_of(rule: &str) -> Option<(&str, Carrier)> {
    let (family, kind) = rule.split_once('/')?.0.split_once('.')?;
    match kind {
        "revenue" => Some((family, Carrier::Revenue)),
        "cost" | "cost-seller" => Some((family, Carrier::Cost)),
        _ => None,
    }
}

struct SumPage<'a> {
    reader: &'a Reader,
    /// By posting date, entity, currency, node, channel and item. The values have only their figures set.
    sums: BTreeMap<[String; 6], SalesSum>,
    /// By account; `None`: it is not part of gross profit.
    columns: BTreeMap<String, Option<Column>>,
    /// The row that was read last. Entries follow the order of the archive, so it usually has the next fact too.
    archive_row: Option<ArchiveRow>,
}

impl SumPage<'_> {
    fn sum(&mut self, key: [&str; 6]) -> &mut SalesSum {
        self.sums.entry(key.map(str::to_owned)).or_default()
    }

    fn add_amounts(&mut self, entry: &Entry) {
        let (date, entity, currency) = (entry.posting_date.to_string(), entry.entity.as_str(), entry.currency.code());
        for posting in &entry.postings {
            let column = *self.columns.entry(posting.account.clone()).or_insert_with(|| Column::of(&posting.account));
            let Some(column) = column else { continue };
            let (node, channel, item) = (posting.node.as_str(), posting.channel.as_str(), posting.item.as_str());
            let sum = self.sum([date.as_str(), entity, currency, node, channel, item]);
            match column {
                Column::Sales => sum.sales_minor -= posting.amount_minor,
                Column::Returns => {
                    sum.deductions_minor -= posting.amount_minor;
                    sum.returns_minor -= posting.amount_minor;
                }
                Column::OtherDeductions => sum.deductions_minor -= posting.amount_minor,
                Column::Cost => sum.cost_minor -= posting.amount_minor,
            }
        }
    }

    /// Counts the units of the entry's fact if they belong to this entry now, and takes them from the entry that had them.
    fn add_units(&mut self, entry: &Entry) -> Result<(), StoreError> {
        let node = entry.source.feed.participant.strip_prefix("node/");
        let (Some(node), Some((family, _))) = (node, carrier_of(&entry.rule)) else { return Ok(()) };
        let heads = self.reader.entry_heads(&entry.source)?;
        let carrier_up_to = |number: u64| {
            let carriers = heads.iter().filter(|head| head.number <= number).filter_map(|head| {
                carrier_of(&head.rule).filter(|(of, _)| *of == family).map(|(_, kind)| (kind, head))
            });
            carriers.min_by_key(|(kind, head)| (*kind, head.number)).map(|(_, head)| head)
        };
        let Some(carrier) = carrier_up_to(entry.number).filter(|head| head.number == entry.number) else {
            return Ok(());
        };
        let movement = self.fact(&entry.source)?.and_then(Movement::of);
        let Some(mut movement) = movement.filter(|movement| movement.family == family) else { return Ok(()) };
        if let Some(order_id) = &movement.order_id {
            let first = self.reader.first_shipment_entry(order_id)?;
            movement.orders = i64::from(heads.iter().any(|head| Some(head.number) == first));
        }
        self.count(&movement, node, carrier, 1);
        if let Some(earlier) = carrier_up_to(entry.number - 1) {
            self.count(&movement, node, earlier, -1);
        }
        Ok(())
    }

    fn count(&mut self, movement: &Movement, node: &str, head: &EntryHead, sign: i64) {
        let [date, entity, currency, channel] =
            [&head.posting_date, &head.entity, &head.currency, &head.channel].map(String::as_str);
        self.sum([date, entity, currency, node, channel, ""]).orders += sign * movement.orders;
        for (item, sold, returned) in &movement.lines {
            let sum = self.sum([date, entity, currency, node, channel, item.as_str()]);
            sum.units_sold += sign * sold;
            sum.units_returned += sign * returned;
        }
    }

    fn fact(&mut self, source: &Source) -> Result<Option<Fact>, StoreError> {
        if self.archive_row.as_ref().and_then(|row| row.body(source)).is_none() {
            self.archive_row = self.reader.archive_row_of(source)?;
        }
        let Some(body) = self.archive_row.as_ref().and_then(|row| row.body(source)) else { return Ok(None) };
        let damaged = |error| StoreError::Damaged(format!("entry {} of {}: {error}", source.seq, source.feed));
        Ok(EntryBody::decode(body).map_err(damaged)?.fact)
    }
}

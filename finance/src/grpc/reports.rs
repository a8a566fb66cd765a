//! Reports of the books: statements, gross margin, value and age of inventory, amounts due.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::statements::{LineKind, Moved, StatementLine, balance_sheet, income_statement};
use stockmesh_proto::convert::specified;
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::report_service_server::ReportService;
use stockmesh_proto::finance::v1::{
    AgeingBy, GetAmountsDueRequest, GetAmountsDueResponse, GetBalanceSheetRequest, GetBalanceSheetResponse,
    GetIncomeStatementRequest, GetIncomeStatementResponse, GetInventoryAgeingRequest, GetInventoryAgeingResponse,
    GetMarginRequest, GetMarginResponse, GetPeriodBalancesRequest, GetPeriodBalancesResponse, GetStockValueRequest,
    GetStockValueResponse, GetTaxReportRequest, GetTaxReportResponse, ListOverridesRequest, ListOverridesResponse,
    MarginBy, ReportRowKind, StatementLineKind,
};
use stockmesh_types::{BusinessDate, Reason, Reject};
use tonic::{Request, Response, Status};

use super::readers::{Readers, as_of_day, day, month, refused, today};
use super::tax_report;
use crate::consolidation::{group_books, own_books};
use crate::customers::{CustomerTerms, open_orders};
use crate::dues::totals;
use crate::store::{AGES_DAYS, Ages, BooksOf, Dimension, Margin, Reader, StockFilter, StoreError};

/// Default number of keys that a report lists by name.
const FEW: usize = 100;
/// Most keys listed: about 2 MiB as a message.
const MANY: usize = 10_000;

/// Lines of a statement, and its imbalance.
type Made = Result<(Vec<StatementLine>, i64), StoreError>;

/// The service of reports.
#[derive(Clone)]
pub struct Reports {
    readers: Readers,
}

impl Reports {
    /// Over the books.
    #[must_use]
    pub fn new(readers: Readers) -> Self {
        Self { readers }
    }

    /// Computes a result from the books of one entity, of each entity, or of the consolidated group.
    async fn books<T: Send + 'static>(
        &self,
        entity: String,
        (from, to): (Period, Period),
        consolidated: bool,
        make: impl Fn((BooksOf, Vec<Moved>)) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<Vec<T>, Status> {
        self.readers.check_entity(&entity).await?;
        if consolidated && !entity.is_empty() {
            let message = "consolidated statements are those of all entities: leave the entity out";
            return Err(refused(Reject::new(Reason::InvalidValue, message).field("entity")));
        }
        let (wanted, today) = (entity.clone(), today());
        let made = self.readers.read(move |reader| {
            let books = if consolidated {
                match group_books(reader, (from, to), today)? {
                    Ok(group) => group.into_iter().map(|(currency, rows)| ((String::new(), currency), rows)).collect(),
                    Err(reject) => return Ok(Err(reject)),
                }
            } else {
                match own_books(reader, &wanted, (from, to), today)? {
                    Ok(books) => books,
                    Err(reject) => return Ok(Err(reject)),
                }
            };
            books.into_iter().map(make).collect::<Result<Vec<_>, StoreError>>().map(Ok)
        });
        let made = made.await?.map_err(|reject| refused(reject.field("consolidated")))?;
        if made.is_empty() && !entity.is_empty() {
            let message = format!("no entry was posted for legal entity {entity} up to {to}");
            return Err(refused(Reject::new(Reason::UnknownEntity, message).field("entity")));
        }
        Ok(made)
    }

    /// The financial years up to a month, each with the entity that it is asked for; empty: all have the same. The group has the year of its first entity.
    async fn years_to(
        &self,
        entity: String,
        as_of: &str,
        consolidated: bool,
    ) -> Result<Vec<(String, (Period, Period))>, Status> {
        let to = month(as_of, "as_of_period")?;
        let read = move |reader: &Reader| {
            let year = |entity: &str| Ok::<_, StoreError>((reader.fiscal_calendar(entity)?.year_start(to), to));
            if !entity.is_empty() {
                return Ok(vec![(entity.clone(), year(&entity)?)]);
            }
            let posted = reader.moved("", to, to)?.into_keys().map(|(entity, _)| entity).collect::<BTreeSet<_>>();
            let each =
                posted.into_iter().map(|name| year(&name).map(|year| (name, year))).collect::<Result<Vec<_>, _>>()?;
            let first = reader.place()?.meta.first_entity.map(|first| first.to_string()).unwrap_or_default();
            let common = year(&first)?;
            Ok(if consolidated || each.iter().all(|(_, year)| *year == common) { vec![(entity, common)] } else { each })
        };
        self.readers.read(read).await
    }

    /// Statements for one entity, for each entity, or for the consolidated group.
    async fn statements(
        &self,
        entity: String,
        (from, to): (Period, Period),
        consolidated: bool,
        make: fn(&[Moved]) -> Made,
    ) -> Result<Vec<wire::Statement>, Status> {
        let statement = move |((entity, currency_code), rows): (BooksOf, Vec<Moved>)| {
            let (lines, difference_minor) = make(&rows)?;
            let (from_period, to_period) = (from.to_string(), to.to_string());
            let lines = lines.into_iter().map(wire_line).collect();
            Ok(wire::Statement { entity, currency_code, from_period, to_period, lines, difference_minor })
        };
        self.books(entity, (from, to), consolidated, statement).await
    }
}

fn limit(limit: i32) -> Result<usize, Status> {
    match usize::try_from(limit) {
        Ok(0) => Ok(FEW),
        Ok(limit) if limit <= MANY => Ok(limit),
        _ => {
            let message = format!("limit is {limit}: it is 1 to {MANY}, or 0 for {FEW}");
            Err(refused(Reject::new(Reason::InvalidValue, message).field("limit")))
        }
    }
}

fn wire_line(line: StatementLine) -> wire::StatementLine {
    let kind = match line.kind {
        LineKind::Account => StatementLineKind::Account,
        LineKind::Section => StatementLineKind::Section,
        LineKind::Total => StatementLineKind::Total,
    };
    let StatementLine { kind: _, code, title, amount_minor } = line;
    wire::StatementLine { kind: kind.into(), code: code.to_owned(), title, amount_minor }
}

/// Merges accounts with the same name across entities into one line.
fn period_balances(((entity, currency_code), rows): (BooksOf, Vec<Moved>)) -> Vec<wire::PeriodBalance> {
    let mut accounts = BTreeMap::<String, (i64, i64)>::new();
    for Moved { account, before_minor, within_minor } in rows {
        let (before, within) = accounts.entry(account).or_default();
        *before += before_minor;
        *within += within_minor;
    }
    let moved = accounts.into_iter().filter(|(_, amounts)| *amounts != (0, 0));
    let balance = |(account, (opening_minor, moved_minor))| {
        let (entity, currency_code) = (entity.clone(), currency_code.clone());
        wire::PeriodBalance { entity, account, currency_code, opening_minor, moved_minor }
    };
    moved.map(balance).collect()
}

/// The file has an account that is not in the chart, or amounts exceed 64 bits.
fn damaged(error: &stockmesh_finance_core::statements::StatementError) -> StoreError {
    StoreError::Damaged(error.to_string())
}

fn income(rows: &[Moved]) -> Made {
    Ok((income_statement(rows).map_err(|error| damaged(&error))?, 0))
}

fn balance(rows: &[Moved]) -> Made {
    let sheet = balance_sheet(rows).map_err(|error| damaged(&error))?;
    Ok((sheet.lines, sheet.difference_minor))
}

/// The keys with the largest `weight`, the sum of the rest, and the total.
fn ranked<V: Default>(
    keys: BTreeMap<String, V>,
    limit: usize,
    weight: impl Fn(&V) -> i64,
    add: impl Fn(&mut V, &V),
) -> Vec<(ReportRowKind, String, V)> {
    let mut total = V::default();
    keys.values().for_each(|value| add(&mut total, value));
    let mut sorted: Vec<(String, V)> = keys.into_iter().collect();
    // Stable: keys of the same weight stay in the order of their names.
    sorted.sort_by_key(|(_, value)| std::cmp::Reverse(weight(value)));
    let rest = sorted.split_off(sorted.len().min(limit));
    let mut rows: Vec<_> = sorted.into_iter().map(|(key, value)| (ReportRowKind::Key, key, value)).collect();
    if !rest.is_empty() {
        let mut others = V::default();
        rest.iter().for_each(|(_, value)| add(&mut others, value));
        rows.push((ReportRowKind::Rest, String::new(), others));
    }
    rows.push((ReportRowKind::Total, String::new(), total));
    rows
}

fn margin_row((entity, currency_code): &BooksOf, kind: ReportRowKind, key: String, margin: Margin) -> wire::MarginRow {
    let (net_minor, margin_minor) = (margin.net_minor(), margin.margin_minor());
    let ppm = i128::from(margin_minor) * 1_000_000 / i128::from(if net_minor == 0 { 1 } else { net_minor });
    wire::MarginRow {
        kind: kind.into(),
        entity: entity.clone(),
        currency_code: currency_code.clone(),
        key,
        sales_minor: margin.sales_minor,
        deductions_minor: margin.deductions_minor,
        cost_minor: margin.cost_minor,
        margin_minor,
        margin_ppm: if net_minor == 0 { 0 } else { i64::try_from(ppm).unwrap_or(i64::MAX) },
    }
}

fn ageing_row((entity, currency_code): &BooksOf, kind: ReportRowKind, key: String, ages: &Ages) -> wire::AgeingRow {
    let total = ages.total();
    let mut from_days = 0;
    let buckets = ages.buckets.iter().enumerate().map(|(n, held)| {
        let to_days = AGES_DAYS.get(n).copied().unwrap_or(-1);
        let first = std::mem::replace(&mut from_days, to_days + 1);
        wire::AgeBucket { from_days: first, to_days, quantity: held.quantity, value_minor: held.value_minor }
    });
    wire::AgeingRow {
        kind: kind.into(),
        entity: entity.clone(),
        currency_code: currency_code.clone(),
        key,
        quantity: total.quantity,
        value_minor: total.value_minor,
        buckets: buckets.collect(),
        unknown_quantity: ages.unknown.quantity,
        unknown_value_minor: ages.unknown.value_minor,
    }
}

fn stock_values(reader: &Reader, entity: &str) -> Result<Vec<wire::NodeStockValue>, StoreError> {
    let (nodes, mut values) = (reader.inventory_accounts()?, Vec::new());
    for account in reader.balances(entity)? {
        let value_minor = account.debit_minor - account.credit_minor;
        if let Some(node) = nodes.get(&account.name).filter(|_| value_minor != 0) {
            values.push(wire::NodeStockValue {
                entity: account.entity,
                currency_code: account.currency.to_string(),
                node: node.clone(),
                account: account.name,
                value_minor,
            });
        }
    }
    Ok(values)
}

fn amounts_due(reader: &Reader, entity: &str, as_of: BusinessDate) -> Result<GetAmountsDueResponse, StoreError> {
    let (terms, mut receivables) = (CustomerTerms::read(reader, entity)?, Vec::new());
    for order in open_orders(reader, entity, "")? {
        for part in terms.due_parts(&order) {
            receivables.push(((order.entity.clone(), order.currency.clone()), part.due, part.amount_minor));
        }
    }
    let posted = reader.unpaid_invoices(entity)?.into_iter().filter(|invoice| !invoice.is_blocked);
    let payables = posted.map(|invoice| ((invoice.entity, invoice.currency), invoice.due, invoice.amount_minor));
    Ok(GetAmountsDueResponse { receivables: totals(receivables, as_of), payables: totals(payables, as_of) })
}

impl ReportService for Reports {
    async fn get_income_statement(
        &self,
        request: Request<GetIncomeStatementRequest>,
    ) -> Result<Response<GetIncomeStatementResponse>, Status> {
        self.readers.allow(&request)?;
        let GetIncomeStatementRequest { entity, from_period, to_period, consolidated } = request.into_inner();
        let from = month(&from_period, "from_period")?;
        let to = if to_period.is_empty() { from } else { month(&to_period, "to_period")? };
        if to < from {
            let message = format!("{to} is before {from}");
            return Err(refused(Reject::new(Reason::InvalidDate, message).field("to_period")));
        }
        let statements = self.statements(entity, (from, to), consolidated, income).await?;
        Ok(Response::new(GetIncomeStatementResponse { statements }))
    }

    async fn get_balance_sheet(
        &self,
        request: Request<GetBalanceSheetRequest>,
    ) -> Result<Response<GetBalanceSheetResponse>, Status> {
        self.readers.allow(&request)?;
        let GetBalanceSheetRequest { entity, as_of_period, consolidated } = request.into_inner();
        let mut statements = Vec::new();
        for (entity, year) in self.years_to(entity, &as_of_period, consolidated).await? {
            statements.extend(self.statements(entity, year, consolidated, balance).await?);
        }
        Ok(Response::new(GetBalanceSheetResponse { statements }))
    }

    async fn get_period_balances(
        &self,
        request: Request<GetPeriodBalancesRequest>,
    ) -> Result<Response<GetPeriodBalancesResponse>, Status> {
        self.readers.allow(&request)?;
        let GetPeriodBalancesRequest { entity, as_of_period, consolidated } = request.into_inner();
        let mut balances = Vec::new();
        for (entity, year) in self.years_to(entity, &as_of_period, consolidated).await? {
            balances.extend(self.books(entity, year, consolidated, |books| Ok(period_balances(books))).await?.concat());
        }
        Ok(Response::new(GetPeriodBalancesResponse { balances }))
    }

    async fn get_margin(&self, request: Request<GetMarginRequest>) -> Result<Response<GetMarginResponse>, Status> {
        self.readers.allow(&request)?;
        let GetMarginRequest { entity, from_date, to_date, by, limit: most } = request.into_inner();
        self.readers.check_entity(&entity).await?;
        let by = match specified::<MarginBy>(by, "by").map_err(refused)? {
            MarginBy::Unspecified => {
                return Err(refused(Reject::new(Reason::UnspecifiedEnum, "by is not set").field("by")));
            }
            MarginBy::Channel => Dimension::Channel,
            MarginBy::Node => Dimension::Node,
            MarginBy::Item => Dimension::Item,
        };
        let (from, to, most) = (day(&from_date, "from_date")?, day(&to_date, "to_date")?, limit(most)?);
        let read = move |reader: &Reader| reader.margins(&entity, from, to, by);
        let mut rows = Vec::new();
        for (books, keys) in self.readers.read_long(read).await? {
            let ranked = ranked(keys, most, Margin::net_minor, Margin::add);
            rows.extend(ranked.into_iter().map(|(kind, key, margin)| margin_row(&books, kind, key, margin)));
        }
        Ok(Response::new(GetMarginResponse { rows }))
    }

    async fn get_stock_value(
        &self,
        request: Request<GetStockValueRequest>,
    ) -> Result<Response<GetStockValueResponse>, Status> {
        self.readers.allow(&request)?;
        let GetStockValueRequest { entity } = request.into_inner();
        self.readers.check_entity(&entity).await?;
        let values = self.readers.read(move |reader| stock_values(reader, &entity)).await?;
        Ok(Response::new(GetStockValueResponse { values }))
    }

    async fn get_amounts_due(
        &self,
        request: Request<GetAmountsDueRequest>,
    ) -> Result<Response<GetAmountsDueResponse>, Status> {
        self.readers.allow(&request)?;
        let GetAmountsDueRequest { entity, as_of_date } = request.into_inner();
        self.readers.check_entity(&entity).await?;
        let as_of = as_of_day(&as_of_date)?;
        self.readers.read(move |reader| amounts_due(reader, &entity, as_of)).await.map(Response::new)
    }

    async fn get_inventory_ageing(
        &self,
        request: Request<GetInventoryAgeingRequest>,
    ) -> Result<Response<GetInventoryAgeingResponse>, Status> {
        self.readers.allow(&request)?;
        let GetInventoryAgeingRequest { entity, as_of_date, by, limit: most, node, item } = request.into_inner();
        self.readers.check_entity(&entity).await?;
        self.readers.check_node(&node).await?;
        let by_item = match specified::<AgeingBy>(by, "by").map_err(refused)? {
            AgeingBy::Unspecified => {
                return Err(refused(Reject::new(Reason::UnspecifiedEnum, "by is not set").field("by")));
            }
            AgeingBy::Node => false,
            AgeingBy::Item => true,
        };
        let (as_of, most, is_long) = (as_of_day(&as_of_date)?, limit(most)?, item.is_empty());
        let read =
            move |reader: &Reader| reader.ages(&entity, as_of, by_item, StockFilter { node: &node, item: &item });
        let ages = if is_long { self.readers.read_long(read).await? } else { self.readers.read(read).await? };
        let mut rows = Vec::new();
        for (books, keys) in ages {
            let ranked = ranked(keys, most, |ages| ages.total().value_minor, Ages::add);
            rows.extend(ranked.iter().map(|(kind, key, ages)| ageing_row(&books, *kind, key.clone(), ages)));
        }
        Ok(Response::new(GetInventoryAgeingResponse { rows }))
    }

    async fn get_tax_report(
        &self,
        request: Request<GetTaxReportRequest>,
    ) -> Result<Response<GetTaxReportResponse>, Status> {
        self.readers.allow(&request)?;
        tax_report::taxes(&self.readers, request.into_inner()).await.map(Response::new)
    }

    async fn list_overrides(
        &self,
        request: Request<ListOverridesRequest>,
    ) -> Result<Response<ListOverridesResponse>, Status> {
        self.readers.allow(&request)?;
        tax_report::list_overrides(&self.readers, request.into_inner()).await.map(Response::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_beyond_the_limit_are_one_and_the_total_is_all() {
        let keys: BTreeMap<String, i64> =
            [("a", 5), ("b", 9), ("c", 5), ("d", -1)].map(|(key, n)| (key.into(), n)).into();
        let rows = ranked(keys, 2, |n| *n, |sum, n| *sum += n);
        let shown: Vec<_> = rows.iter().map(|(kind, key, n)| (*kind, key.as_str(), *n)).collect();
        let expected = [
            (ReportRowKind::Key, "b", 9),
            (ReportRowKind::Key, "a", 5),
            (ReportRowKind::Rest, "", 4),
            (ReportRowKind::Total, "", 18),
        ];
        assert_eq!(shown, expected);
    }

    #[test]
    fn ages_follow_each_other_without_a_gap() {
        let row = ageing_row(&("uk".into(), "GBP".into()), ReportRowKind::Total, String::new(), &Ages::default());
        let bounds: Vec<_> = row.buckets.iter().map(|bucket| (bucket.from_days, bucket.to_days)).collect();
        assert_eq!(bounds, [(0, 30), (31, 60), (61, 90), (91, 180), (181, 365), (366, -1)]);
    }
}

//! `import-stock`: books the opening stock of a table, in receipts of up to [`ROWS_AT_ONCE`] rows.
//!
//! A receipt's number consists of the import's name, a digest of all rows of the file, and a counter. A second run books only the missing receipts. A
//! file with different content under the same import name is refused before any of it is booked.
//!
//! Must not know: how a node books receipts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use futures::{StreamExt, TryStreamExt, stream};
use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_imports::pipeline::{Booking, Import, Importer, Plan, TableFlags, element_of};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::{ListReceiptsRequest, ReceiveStockRequest};
use stockmesh_service::ask;
use stockmesh_service::clock::now_ms;
use stockmesh_service::program::CallFlags;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::field_of;
use stockmesh_sheets::stock::{self, Sites, StockRow};
use stockmesh_sheets::{Options, Sheet};
use stockmesh_tables::{Fault, Faults, Opened};
use stockmesh_types::{BusinessDate, Currency, LogTime, OrderId, Reason};

use super::opening::{OpeningStock, corrected_lines};
use crate::cli::Failure;
use crate::cli::args::Target;
use crate::cli::client::{Client, refusal};
use crate::cli::items::HOW_TO_RANGE;

/// Rows of one receipt.
const ROWS_AT_ONCE: usize = 50;
/// Longest import name. A receipt number must fit the name, the content digest and the counter.
const MAX_NAME: usize = 40;
/// Digits of the content digest.
const CONTENT_DIGITS: usize = 12;

#[derive(Debug, clap::Args)]
pub(crate) struct ImportArgs {
    #[command(flatten)]
    target: Target,
    /// The table
    file: PathBuf,
    /// Currency of the costs
    #[arg(long, value_name = "CODE", value_parser = Currency::new)]
    currency: Currency,
    /// Name of this import, 1 to 40 characters. A repeat books only the missing rows; different content under the same name is refused
    #[arg(long)]
    name: String,
    /// Name of this site in a table of several sites [default: its id]
    #[arg(long, value_name = "NAME")]
    site: Option<String>,
    /// Book nothing; list every bad row
    #[arg(long)]
    dry_run: bool,
    /// Also book items that have opening stock from another import, such as a second lot or a forgotten shelf
    #[arg(long)]
    add: bool,
    #[command(flatten)]
    table: TableFlags,
}

/// A good row: its line in the file, and its booking.
type Good = (u64, feed::ReceiptLine);

fn receipt_line(row: StockRow) -> feed::ReceiptLine {
    let StockRow { site: _, item, quantity, pack, condition, grade, owner, life, cost, units } = row;
    let entered = (!pack.is_empty()).then_some(common::EnteredQuantity { quantity, pack });
    feed::ReceiptLine {
        stock_key: Some(common::StockKey { item, grade: grade.into(), owner, shelf_life_class: life }),
        quantity: if entered.is_some() { 0 } else { quantity },
        condition: condition.into(),
        cost: Some(cost),
        entered,
        units: units.into_iter().collect(),
        ..Default::default()
    }
}

/// Reads a site's stock, and refuses the rows that can't be opening stock.
fn read(
    opened: Opened,
    options: &Options,
    (currency, site): (Currency, &str),
    today: BusinessDate,
) -> Result<Sheet<StockRow>, Faults> {
    let mut sheet = stock::read(opened, options, currency, Sites::One(site)).map_err(with_way_out)?;
    sheet.rows.retain(|(_, row)| row.quantity != 0 || row.cost.minor != 0);
    let (mut serials, mut faults) = (BTreeMap::new(), Vec::new());
    for (line, row) in &sheet.rows {
        if row.quantity < 0 || row.cost.minor < 0 {
            faults.push(Fault::line(*line, "its units or its cost are below 0"));
        }
        let Some(common::UnitGroup { lot, expiry_date, serials: numbers, .. }) = &row.units else { continue };
        // The node takes such a lot out of sellable stock by itself, and what was counted as sellable would be gone by the evening.
        if row.condition == common::Condition::Sellable && BusinessDate::parse(expiry_date).is_ok_and(|day| day < today)
        {
            let message = format!("lot {lot} was to be used until {expiry_date}: book it as quarantined or damaged");
            faults.push(sheet.fault(*line, "expiry", message));
        }
        for serial in numbers {
            if let Some(before) = serials.insert((row.item.clone(), serial.clone()), *line) {
                let message = format!("serial number {serial} stands in line {before} as well");
                faults.push(sheet.fault(*line, "serials", message));
            }
        }
    }
    sheet.refuse(faults);
    Ok(sheet)
}

/// The receipts that are still to be booked, each with its counter.
///
/// A receipt with a `skipped` row is booked row by row instead, under counters beyond those of whole receipts. So a later run books exactly the rows
/// that are missing.
fn receipts<'a>(good: &'a [Good], booked: &BTreeSet<usize>, skipped: &BTreeSet<u64>) -> Vec<(usize, &'a [Good])> {
    let whole = good.len().div_ceil(ROWS_AT_ONCE);
    let mut missing = Vec::new();
    for (number, part) in (1_usize..).zip(good.chunks(ROWS_AT_ONCE)).filter(|(number, _)| !booked.contains(number)) {
        let rows = (whole + 1 + (number - 1) * ROWS_AT_ONCE..).zip(part.chunks(1));
        let rows = rows.filter(|(number, row)| !booked.contains(number) && !skipped.contains(&row[0].0));
        let rows: Vec<(usize, &[Good])> = rows.collect();
        if rows.len() == part.len() { missing.push((number, part)) } else { missing.extend(rows) }
    }
    missing
}

/// Digest of the rows. It depends on their content only, not on the file's format.
fn content_of(good: &[Good]) -> String {
    let mut hasher = Sha256::new();
    for (_, line) in good {
        hasher.update(line.encode_length_delimited_to_vec());
    }
    let hash = hasher.finalize();
    hex::encode(&hash[..CONTENT_DIGITS / 2])
}

/// Receipts of an import that were booked before.
#[derive(Debug, Default, PartialEq)]
struct Before {
    /// Counters (from 1) of the receipts with this content.
    booked: BTreeSet<usize>,
    /// A receipt with different content, if any.
    other: Option<String>,
}

impl Before {
    /// Records a receipt whose number begins with the import's name and a dash. `rest` is the part after the dash.
    fn note(&mut self, content: &str, receipt_id: &str, rest: &str) {
        let (of, count) = rest.split_once('-').unwrap_or(("", rest));
        let is_content =
            of.is_empty() || (of.len() == CONTENT_DIGITS && of.bytes().all(|byte| byte.is_ascii_hexdigit()));
        // Otherwise it is of another import, whose name begins with this one's.
        let Some(count) = count.parse::<usize>().ok().filter(|_| is_content) else { return };
        if of == content {
            self.booked.insert(count);
        } else {
            // Without a content it was booked by hand: nobody can say what of the file is in it.
            self.other = Some(receipt_id.to_owned());
        }
    }

    async fn ask(client: &Client, node: &str, name: &str, content: &str) -> Result<Self, Failure> {
        let prefix = format!("{name}-");
        let mut request = ListReceiptsRequest {
            node: node.to_owned(),
            page_size: 1_000,
            page_token: String::new(),
            prefix: prefix.clone(),
        };
        let mut before = Self::default();
        loop {
            let page = ask!(client.cluster, StockServiceClient, list_receipts, request.clone())?;
            for id in &page.receipt_ids {
                before.note(content, id, id.strip_prefix(&prefix).unwrap_or_default());
            }
            if page.next_page_token.is_empty() {
                return Ok(before);
            }
            request.page_token = page.next_page_token;
        }
    }
}

struct Receipts<'a> {
    client: &'a Client,
    args: &'a ImportArgs,
    node: String,
    /// Start of the receipts' numbers.
    prefix: String,
    /// The rows that the digest covers. Those that the node refuses keep their place, so that the counters stay.
    good: Vec<Good>,
    booked: BTreeSet<usize>,
}

impl Receipts<'_> {
    async fn receive(&self, number: usize, rows: &[Good], validate_only: bool) -> Result<(), Failure> {
        let request = ReceiveStockRequest {
            node: self.node.clone(),
            request_id: new_request_id(),
            receipt_id: format!("{}{number}", self.prefix),
            kind: feed::ReceiptKind::OpeningStock.into(),
            reference: self.args.name.clone(),
            lines: rows.iter().map(|(_, row)| row.clone()).collect(),
            inbound_id: String::new(),
            validate_only,
        };
        ask!(self.client.cluster, NodeServiceClient, receive_stock, request)?;
        Ok(())
    }

    /// The node names one bad row at a time, so the others are validated again without it.
    async fn validate(&self, mut rows: Vec<Good>) -> Result<Vec<Fault>, Failure> {
        let mut faults = Vec::new();
        while !rows.is_empty() {
            let Err(failure) = self.receive(0, &rows, true).await else { break };
            let (status, reason) = refusal(failure)?;
            let mut why = status.message().to_owned();
            if reason == Reason::UnknownItem {
                why = format!("{}: {HOW_TO_RANGE}", why.trim_end_matches(": register it, and wait for the link"));
            }
            let named = field_of(&status).and_then(|field| Some(element_of(&field, "lines")?.0));
            let refused = named.filter(|at| *at < rows.len()).map_or(0..rows.len(), |at| at..at + 1);
            faults.extend(rows.drain(refused).map(|(line, _)| Fault::line(line, format!("{why} [{}]", reason.code()))));
        }
        Ok(faults)
    }
}

impl Importer for Receipts<'_> {
    type Row = StockRow;
    /// A receipt's counter and rows.
    type Request = (usize, Vec<Good>);
    const UNIT: &'static str = "rows";

    async fn check(&self, sheet: &Sheet<StockRow>) -> Result<(Plan<Self::Request>, Vec<Fault>), Failure> {
        let missing = receipts(&self.good, &self.booked, &sheet.faults.iter().map(|fault| fault.line).collect());
        let validated = stream::iter(&missing).map(|(_, rows)| self.validate(rows.to_vec())).buffered(Self::IN_FLIGHT);
        let mut faults: Vec<Fault> = validated.try_concat().await?;
        if !self.args.add && !missing.is_empty() {
            let earlier = OpeningStock::read(self.client, &self.node, &self.prefix).await?;
            let corrected = corrected_lines(&sheet.matched.table);
            for (line, row) in missing.iter().flat_map(|(_, rows)| rows.iter()) {
                faults.extend(earlier.fault(*line, row, corrected.contains(line)));
            }
        }
        let unbooked = receipts(&self.good, &self.booked, &BTreeSet::new());
        let unchanged = self.good.len() - unbooked.iter().map(|(_, rows)| rows.len()).sum::<usize>();
        let mut requests = missing.into_iter().map(|(number, rows)| (rows.len(), (number, rows.to_vec())));
        // The first goes alone: what is wrong with all of them shows there.
        let first = requests.next().into_iter().collect();
        Ok((Plan { unchanged, ..Plan::new(vec![first, requests.collect()]) }, faults))
    }

    async fn book(&self, (number, rows): Self::Request) -> Result<Booking, Failure> {
        self.receive(number, &rows, false).await.map(|()| Booking::Done)
    }
}

pub(super) async fn run(args: &ImportArgs, call: &CallFlags) -> Result<(), Failure> {
    let ImportArgs { target, file, currency, name, site, dry_run, add: _, table: flags } = args;
    let client = &Client::new(target.clone(), call)?;
    OrderId::check(name)?;
    if name.len() > MAX_NAME {
        return Err(Failure::Usage(format!("--name has {} characters, at most {MAX_NAME}", name.len())));
    }
    let (import, node) = (Import { path: file, flags, dry_run: *dry_run, output: client.output }, client.node().await?);
    let sheet = import.read(|opened, options| {
        let sheet = read(opened, &options, (*currency, site.as_deref().unwrap_or(&node)), LogTime(now_ms()).date())?;
        match site.as_ref().filter(|_| sheet.matched.claimed.is_empty() && sheet.matched.heading_of("site").is_none()) {
            Some(site) => Err(Fault::file(format!("it has no column of sites, and none called {site}")).into()),
            None => Ok(sheet),
        }
    })?;
    let good: Vec<Good> = sheet.rows.iter().map(|(line, row)| (*line, receipt_line(row.clone()))).collect();
    let content = content_of(&good);
    let Before { booked, other } = Before::ask(client, &node, name, &content).await?;
    match other {
        None => {
            import
                .run(&Receipts { client, args, node, prefix: format!("{name}-{content}-"), good, booked }, sheet)
                .await
        }
        // The content is not known before all rows can be read.
        Some(_) if !sheet.faults.is_empty() && !import.skips() => Err(import.refusal(sheet)),
        Some(receipt) => Err(Failure::other(format!(
            "another content was booked under the name {name} (receipt {receipt}): nothing of this file is booked. Correct what was \
             booked with `adjust`, and import rows that are new from a file of their own under another --name"
        ))),
    }
}

/// Points a file without a column of units to the option for a column per site.
fn with_way_out(mut faults: Faults) -> Faults {
    for fault in faults.0.iter_mut().filter(|fault| fault.message.starts_with("column units is missing")) {
        fault.message.push_str(". If each site has a column, --site names this site's");
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(file: impl Into<Vec<u8>>) -> Result<(Vec<Good>, Vec<Fault>), String> {
        let (eur, today) = (Currency::new("EUR").unwrap(), BusinessDate::parse("2026-11-21").unwrap());
        let opened = Opened::read(file.into()).map_err(|fault| fault.to_string())?;
        let sheet = read(opened, &Options::default(), (eur, "dc-1"), today).map_err(|faults| faults.to_string())?;
        Ok((sheet.rows.into_iter().map(|(line, row)| (line, receipt_line(row))).collect(), sheet.faults))
    }

    #[test]
    fn a_receipt_with_a_skipped_row_is_booked_row_by_row() {
        let good: Vec<Good> = (2..55).map(|line| (line, feed::ReceiptLine::default())).collect();
        let planned = |booked: &[usize], skipped: &[u64]| -> Vec<(usize, u64, usize)> {
            let all = receipts(&good, &booked.iter().copied().collect(), &skipped.iter().copied().collect());
            all.into_iter().map(|(number, part)| (number, part[0].0, part.len())).collect()
        };
        assert_eq!(planned(&[], &[]), [(1, 2, 50), (2, 52, 3)]);
        assert_eq!(planned(&[], &[53]), [(1, 2, 50), (53, 52, 1), (55, 54, 1)]);
        assert_eq!(planned(&[1, 53, 55], &[]), [(54, 53, 1)], "only the row that was skipped");
    }

    #[test]
    fn receipts_of_an_import_are_told_from_others() {
        const CONTENT: &str = "0123456789ab";
        let before = |ids: &[&str]| {
            let mut before = Before::default();
            ids.iter().for_each(|id| before.note(CONTENT, id, id.strip_prefix("opening-").unwrap()));
            before
        };
        let ours =
            before(&["opening-0123456789ab-1", "opening-0123456789ab-12", "opening-b-0123456789ab-2", "opening-x"]);
        assert_eq!(ours, Before { booked: BTreeSet::from([1, 12]), other: None });
        for other in ["opening-0123456789ac-1", "opening-7"] {
            assert_eq!(before(&[other]).other.as_deref(), Some(other));
        }
    }

    #[test]
    fn lots_past_their_last_day_are_no_sellable_stock() {
        let text = "item,quantity,cost,lot,expiry,condition\n\
                    A,1,1,L1,2026-11-20,\n\
                    A,1,1,L1,2026-11-20,damaged\n\
                    A,1,1,L2,2026-11-21,\n";
        let (good, bad) = rows(text).unwrap();
        assert_eq!((good.len(), bad.len(), bad[0].line), (2, 1, 2));
        assert!(bad[0].message.contains("until 2026-11-20"), "{}", bad[0].message);
    }

    #[test]
    fn stock_is_the_same_however_it_was_saved() {
        let lines = |file: Vec<u8>| match rows(file)? {
            (good, bad) if bad.is_empty() => Ok(good.into_iter().map(|(_, line)| line).collect::<Vec<_>>()),
            (_, bad) => Err(Faults(bad).to_string()),
        };
        let columns = stockmesh_tables::Columns {
            needed: &[],
            optional: &[],
            numbers: &["quantity", "cost"],
            dates: &["expiry"],
        };
        let sample = "item,quantity,cost,lot,expiry,condition,serials\n\
                      MUG-1,1200,1250.40,,,,\nMILK-1,24,19.20,L-7,2027-01-31,quarantined,\nPHONE-1,2,400.00,,,,s1 s2\n";
        assert_eq!(lines(sample.into()).unwrap()[1].units[0].expiry_date, "2027-01-31");
        assert!(stockmesh_tables::again::hold(sample, &columns, lines) > 100);
    }

    #[test]
    fn every_bad_row_is_named() {
        let text = "item,quantity,cost,condition,serials,pack\n\
                    A,10,12.50,,,\n\
                    B,x,1.00,,,\n\
                    C,1,1.005,,,\n\
                    D,1,1,broken,,\n\
                    E,2,1,damaged,s1 s2,\n\
                    E,1,1,,s2,\n\
                    F,3,1,,,case\n";
        let (good, bad) = rows(text).unwrap();
        assert_eq!(good.iter().map(|(line, _)| *line).collect::<Vec<_>>(), [2, 6, 8]);
        assert_eq!(bad.iter().map(|bad| bad.line).collect::<Vec<_>>(), [3, 4, 5, 7]);
        assert_eq!((good[0].1.quantity, good[0].1.cost.as_ref().unwrap().minor), (10, 1_250));
        assert_eq!((good[2].1.quantity, good[2].1.entered.as_ref().unwrap().quantity), (0, 3));
        assert!(bad[3].message.contains("line 6"), "{}", bad[3].message);
    }
}

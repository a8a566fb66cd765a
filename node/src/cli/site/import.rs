//! Imports opening stock from a table. All bad rows are listed with their errors before anything is booked.
//!
//! An import books receipts of up to [`ROWS_AT_ONCE`] rows. It first has the node validate them without booking, to find the rows that the node
//! refuses. A dry run stops there. A receipt's number consists of the import's name, a digest of all rows of the file, and a counter. A second run
//! books only the missing receipts. A file with different content under the same import name is refused before any of it is booked.
//!
//! Must not know: how a node books receipts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use futures::{StreamExt, stream};
use prost::Message;
use serde_json::json;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::{ListReceiptsRequest, ReceiveStockRequest};
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, field_of, known_reason};
use stockmesh_service::{ask, files, hint};
use stockmesh_tables::{Columns, Row};
use stockmesh_types::{BusinessDate, Currency, OrderId, Reason};

use crate::cli::Failure;
use crate::cli::client::Client;

/// Rows of one receipt.
const ROWS_AT_ONCE: usize = 50;
/// Receipts in flight. The node covers all waiting receipts with one sync.
const RECEIPTS_AT_ONCE: usize = 16;
/// Longest import name. A receipt number must fit the name, the content digest and the counter.
const MAX_NAME: usize = 40;
/// Digits of the content digest.
const CONTENT_DIGITS: usize = 12;
/// Bad rows that are listed.
const MAX_LISTED: usize = 1_000;

const COLUMNS: Columns = Columns {
    needed: &["item", "quantity", "cost"],
    optional: &["pack", "condition", "grade", "owner", "life", "lot", "expiry", "bin", "serials"],
    numbers: &["quantity", "cost"],
    dates: &["expiry"],
};

const GRADES: [(&str, common::Grade); 2] = [("new", common::Grade::New), ("refurbished", common::Grade::Refurbished)];

const CONDITIONS: [(&str, common::Condition); 3] = [
    ("sellable", common::Condition::Sellable),
    ("quarantined", common::Condition::Quarantined),
    ("damaged", common::Condition::Damaged),
];

/// A good row: its line in the file, and its booking.
type Good = (u64, feed::ReceiptLine);

/// A row that can't be booked: its line in the file, and why.
struct Bad {
    line: u64,
    why: String,
}

fn receipt_line(row: &Row<'_>, currency: Currency, today: BusinessDate) -> feed::ReceiptLine {
    let grade = row.word("grade", &GRADES).unwrap_or(common::Grade::New);
    let condition = row.word("condition", &CONDITIONS).unwrap_or(common::Condition::Sellable);
    let (lot, expiry) = (row.code("lot").unwrap_or_default(), row.day("expiry"));
    // The node takes such a lot out of sellable stock by itself, and what was counted as sellable would be gone by the evening.
    if let Some(last_day) = expiry.filter(|last_day| condition == common::Condition::Sellable && *last_day < today) {
        row.wrong("expiry", format!("lot {lot} was to be used until {last_day}: book it as quarantined or damaged"));
    }
    let minor = row.must("cost", row.amount("cost", currency));
    if minor < 0 {
        row.wrong("cost", "it is below 0");
    }
    let (quantity, pack) = (row.must("quantity", row.whole("quantity")), row.text("pack"));
    let entered = (!pack.is_empty()).then_some(common::EnteredQuantity { quantity, pack });
    let (bin, serials) = (row.code("bin").unwrap_or_default(), row.codes("serials").unwrap_or_default());
    let told = !(lot.is_empty() && expiry.is_none() && bin.is_empty() && serials.is_empty());
    let expiry_date = expiry.map_or_else(String::new, |last_day| last_day.to_string());
    let units = told.then_some(common::UnitGroup { quantity: 0, lot, expiry_date, bin, serials });
    feed::ReceiptLine {
        stock_key: Some(common::StockKey {
            item: row.must("item", row.code("item")),
            grade: grade.into(),
            owner: row.text("owner"),
            shelf_life_class: row.text("life"),
        }),
        quantity: if entered.is_some() { 0 } else { quantity },
        condition: condition.into(),
        cost: Some(common::Money { currency_code: currency.code().to_owned(), minor }),
        entered,
        units: units.into_iter().collect(),
        ..Default::default()
    }
}

/// Reads a file: good lines with their place, and rows that can't be read.
fn read(file: &Path, currency: Currency, today: BusinessDate) -> Result<(Vec<Good>, Vec<Bad>), Failure> {
    let table = files::table(file, &COLUMNS)?;
    let mut serials: BTreeMap<(String, String), u64> = BTreeMap::new();
    let (good, faults) = table.sorted(|row| {
        let line = receipt_line(row, currency, today);
        let item = line.stock_key.as_ref().map_or("", |key| key.item.as_str());
        for serial in line.units.iter().flat_map(|units| &units.serials) {
            if let Some(before) = serials.insert((item.to_owned(), serial.clone()), row.line()) {
                row.wrong("serials", format!("serial number {serial} stands in line {before} as well"));
            }
        }
        line
    });
    let bad = faults.into_iter().map(|fault| Bad { line: fault.line, why: fault.told() });
    Ok((good, bad.collect()))
}

/// Digest of the rows. It depends on their content only, not on the file's format.
fn content_of(good: &[Good]) -> String {
    let mut hasher = Sha256::new();
    for (_, line) in good {
        hasher.update(line.encode_length_delimited_to_vec());
    }
    let hash = hasher.finalize();
    hash.iter().take(CONTENT_DIGITS / 2).map(|byte| format!("{byte:02x}")).collect()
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

pub(super) async fn run(
    client: &Client,
    file: &Path,
    currency: Currency,
    name: &str,
    dry_run: bool,
) -> Result<(), Failure> {
    OrderId::check(name)?;
    if name.len() > MAX_NAME {
        return Err(Failure::Usage(format!("--name has {} characters, at most {MAX_NAME}", name.len())));
    }
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    let today = BusinessDate::from_days(i64::try_from(now.as_secs() / 86_400).unwrap_or_default());
    let (good, mut bad) = read(file, currency, today)?;
    let bad_lines: BTreeSet<u64> = bad.iter().map(|bad| bad.line).collect();
    let rows = good.len() + bad_lines.len();
    let node = client.node().await?;
    let content = content_of(&good);
    let Before { booked: booked_before, other } = Before::ask(client, &node, name, &content).await?;
    // Where rows can't be read, nobody can say yet what the content is: they are told first.
    if let Some(receipt) = other.as_ref().filter(|_| bad.is_empty()) {
        return Err(Failure::Other(anyhow::anyhow!(
            "another content was booked under the name {name} (receipt {receipt}): nothing of this file is booked. Correct what was \
             booked with `adjust`, and import rows that are new from a file of their own under another --name"
        )));
    }
    let receipt = |lines: Vec<feed::ReceiptLine>, number: usize, validate_only: bool| ReceiveStockRequest {
        node: node.clone(),
        request_id: new_request_id(),
        receipt_id: format!("{name}-{content}-{number}"),
        kind: feed::ReceiptKind::OpeningStock.into(),
        reference: name.to_owned(),
        lines,
        inbound_id: String::new(),
        validate_only,
    };
    let mut missing: Vec<(usize, &[Good])> = (1..).zip(good.chunks(ROWS_AT_ONCE)).collect();
    missing.retain(|(number, _)| other.is_none() && !booked_before.contains(number));
    // Rows that were booked would be refused for it.
    let check = |part| refused(client, part, |rows| receipt(rows, 0, true));
    let mut checked = stream::iter(missing.iter().map(|(_, part)| check(part))).buffered(RECEIPTS_AT_ONCE);
    while let Some(found) = checked.next().await {
        bad.extend(found?);
    }
    drop(checked);
    let to_book: usize = missing.iter().map(|(_, part)| part.len()).sum();
    let before = if other.is_some() { 0 } else { good.len() - to_book };
    if !bad.is_empty() {
        bad.sort_by_key(|bad| bad.line);
        let mut table = Table::new(&["line", "what is wrong"]);
        for Bad { line, why } in bad.iter().take(MAX_LISTED) {
            table.push(vec![line.to_string(), why.clone()]);
        }
        let listed = bad.iter().take(MAX_LISTED).map(|bad| json!({ "line": bad.line, "why": bad.why }));
        let listed: Vec<_> = listed.collect();
        let count = bad.iter().map(|bad| bad.line).collect::<BTreeSet<_>>().len();
        let json = json!({
            "rows": rows, "bad_rows": count, "bad": listed, "booked_rows": 0, "rows_booked_before": before,
        });
        print(client.output, &table, &json);
        return Err(Failure::Other(anyhow::anyhow!("{count} of {rows} rows can't be booked; nothing was")));
    }
    let mut booked = 0;
    if !dry_run {
        let (go_on, mut failed) = (AtomicBool::new(true), None);
        let book = |(number, part): &(usize, &[Good])| {
            let (request, rows) = (receipt(lines_of(part), *number, false), part.len());
            async move {
                ask!(client.cluster, NodeServiceClient, receive_stock, request)?;
                Ok::<usize, Failure>(rows)
            }
        };
        // The first goes alone: what is wrong with all of them shows there.
        let (first, others) = missing.split_at(missing.len().min(1));
        for some in [first, others] {
            let wanted = some.iter().take_while(|_| go_on.load(Relaxed)).map(book);
            let mut under_way = stream::iter(wanted).buffer_unordered(RECEIPTS_AT_ONCE);
            // After a failure none begins, and what is under way is waited for: it is counted.
            while let Some(done) = under_way.next().await {
                match done {
                    Ok(rows) => booked += rows,
                    Err(failure) => {
                        go_on.store(false, Relaxed);
                        failed.get_or_insert(failure);
                    }
                }
            }
        }
        if let Some(failure) = failed {
            let so_far = before + booked;
            hint!("{so_far} of {rows} rows are booked: the same file under the same name books the rest");
            return Err(failure);
        }
    }
    let mut table = Table::new(&["rows", "booked", "booked before", "to book"]);
    table.push([rows, booked, before, to_book - booked].map(|count| count.to_string()).to_vec());
    let json = json!({
        "rows": rows, "bad_rows": 0, "bad": [], "booked_rows": booked, "rows_booked_before": before,
        "rows_to_book": to_book - booked,
    });
    print(client.output, &table, &json);
    Ok(())
}

fn lines_of(part: &[Good]) -> Vec<feed::ReceiptLine> {
    part.iter().map(|(_, row)| row.clone()).collect()
}

/// Finds the rows of a receipt that the node would refuse, with the reasons. Drops each refused row and checks the remaining rows again.
async fn refused(
    client: &Client,
    part: &[Good],
    request: impl Fn(Vec<feed::ReceiptLine>) -> ReceiveStockRequest,
) -> Result<Vec<Bad>, Failure> {
    let (mut rows, mut bad): (Vec<&Good>, _) = (part.iter().collect(), Vec::new());
    while !rows.is_empty() {
        let asked = request(rows.iter().map(|(_, row)| row.clone()).collect());
        let asked: Result<_, Failure> =
            async { Ok(ask!(client.cluster, NodeServiceClient, receive_stock, asked)?) }.await;
        match asked {
            Ok(_) => break,
            Err(Failure::Status(status)) if known_reason(&status).is_some_and(refuses_row) => {
                let at = field_of(&status).as_deref().and_then(line_named).filter(|at| *at < rows.len());
                match at {
                    Some(at) => bad.push(Bad { line: rows.remove(at).0, why: explain(&status) }),
                    // It is about all of them.
                    None => bad.extend(rows.drain(..).map(|(line, _)| Bad { line: *line, why: explain(&status) })),
                }
            }
            Err(other) => return Err(other),
        }
    }
    Ok(bad)
}

/// The line index in a field path like `lines[2].quantity`.
fn line_named(field: &str) -> Option<usize> {
    field.split_once("lines[")?.1.split_once(']')?.0.parse().ok()
}

/// Whether the refusal concerns the row itself, rather than a temporary condition.
fn refuses_row(reason: Reason) -> bool {
    use stockmesh_types::RejectKind;
    !matches!(reason.kind(), RejectKind::Unavailable | RejectKind::ResourceExhausted | RejectKind::PermissionDenied)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn today() -> BusinessDate {
        BusinessDate::parse("2026-11-21").unwrap()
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
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("stock.csv");
        let text = "item,quantity,cost,lot,expiry,condition\n\
                    A,1,1,L1,2026-11-20,\n\
                    A,1,1,L1,2026-11-20,damaged\n\
                    A,1,1,L2,2026-11-21,\n";
        std::fs::write(&file, text).unwrap();
        let (good, bad) = read(&file, Currency::new("EUR").unwrap(), today()).unwrap();
        assert_eq!((good.len(), bad.len(), bad[0].line), (2, 1, 2));
        assert!(bad[0].why.contains("until 2026-11-20"), "{}", bad[0].why);
    }

    #[test]
    fn stock_is_the_same_however_it_was_saved() {
        let gbp = Currency::new("GBP").unwrap();
        let lines = |file| {
            let table = COLUMNS.read(file).map_err(|faults| faults.to_string())?;
            table.rows(|row| receipt_line(row, gbp, today())).map_err(|faults| faults.to_string())
        };
        let sample = "item,quantity,cost,lot,expiry,condition,serials\n\
                      MUG-1,1200,1250.40,,,,\nMILK-1,24,19.20,L-7,2027-01-31,quarantined,\nPHONE-1,2,400.00,,,,s1 s2\n";
        assert_eq!(lines(sample.into()).unwrap()[1].units[0].expiry_date, "2027-01-31");
        assert!(stockmesh_tables::again::hold(sample, &COLUMNS, lines) > 100);
    }

    #[test]
    fn every_bad_row_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("stock.csv");
        let text = "item,quantity,cost,condition,serials,pack\n\
                    A,10,12.50,,,\n\
                    B,x,1.00,,,\n\
                    C,1,1.005,,,\n\
                    D,1,1,broken,,\n\
                    E,2,1,damaged,s1 s2,\n\
                    E,1,1,,s2,\n\
                    F,3,1,,,case\n";
        std::fs::write(&file, text).unwrap();
        let (good, bad) = read(&file, Currency::new("EUR").unwrap(), today()).unwrap();
        assert_eq!(good.iter().map(|(line, _)| *line).collect::<Vec<_>>(), [2, 6, 8]);
        assert_eq!(bad.iter().map(|bad| bad.line).collect::<Vec<_>>(), [3, 4, 5, 7]);
        assert_eq!((good[0].1.quantity, good[0].1.cost.as_ref().unwrap().minor), (10, 1_250));
        assert_eq!((good[2].1.quantity, good[2].1.entered.as_ref().unwrap().quantity), (0, 3));
        assert!(bad[3].why.contains("line 6"), "{}", bad[3].why);
        assert_eq!(line_named("lines[12].stock_key.item"), Some(12));
        std::fs::write(&file, "item,quantity\nA,1\n").unwrap();
        let Err(Failure::Usage(wrong)) = read(&file, Currency::new("EUR").unwrap(), today()) else {
            panic!("it was read")
        };
        assert!(wrong.ends_with("stock.csv: line 1: column cost is missing: this line must name it"), "{wrong}");
    }
}

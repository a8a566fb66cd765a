//! Imports sales and returns from a till's file, which has one row for each receipt line.
//!
//! All parse errors are reported before anything is sent. The node deduplicates receipts by number, so a file may be imported again, and may overlap
//! the previous file. Sales are sent first, because a return may be listed before its sale.
//!
//! Must not know: how the node books them.

mod checks;

use std::collections::BTreeMap;

use stockmesh_imports::pipeline::{Booking, Import, Importer, Plan};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::{CounterSaleLine, Disposition};
use stockmesh_proto::node::v1::counter_service_client::CounterServiceClient;
use stockmesh_proto::node::v1::{CounterReturnLine, RecordOutcome, RecordSaleRequest, ReturnAtCounterRequest};
use stockmesh_proto::prices::set_taxes;
use stockmesh_service::clock::now_ms;
use stockmesh_service::files::FileError;
use stockmesh_service::program::CallFlags;
use stockmesh_service::request::new_request_id;
use stockmesh_service::{ask, hint, time_zones};
use stockmesh_sheets::Sheet;
use stockmesh_sheets::fields::RECEIPTS;
use stockmesh_tables::{Choices, Fault, Faults, Field, Opened, Row, Schema};
use stockmesh_types::{OrderId, StockKey, jurisdiction};

use super::Failure;
use super::client::{Client, refusal};
use super::items::{Scan, item};
use super::lines::rate_ppm;
use super::outbound_args::TillFileArgs;

/// Headings of columns that can say that a row is no sale. Passing them over would book voided rows, or refunds as sales.
const MARKS: Field = Field::text(
    "status",
    "void|voided|cancelled|canceled|type|transaction type|event type|receipt type|refund|refunded",
);
const TENDERS: [(&str, common::Tender); 4] = [
    ("cash", common::Tender::Cash),
    ("card", common::Tender::Card),
    ("credit card", common::Tender::Card),
    ("debit card", common::Tender::Card),
];

/// A row that was read.
#[derive(Clone)]
struct Line {
    receipt: String,
    time_ms: i64,
    /// Days since 1970 by the till's clock; by UTC if the time has an offset.
    day: i64,
    item: String,
    /// Negative for a return.
    quantity: i64,
    paid_minor: i64,
    tax_ppm: Option<u32>,
    tender: Option<common::Tender>,
    /// The original receipt of returned goods (empty: none), and its node (empty: this node).
    sale: (String, String),
    serials: Vec<String>,
    cashier: String,
}

/// The sold lines or the returned lines of a receipt.
struct Document {
    at: u64,
    lines: Vec<Line>,
}

enum Request {
    Sale(Box<RecordSaleRequest>),
    Return(Box<ReturnAtCounterRequest>),
}

struct Reading<'a> {
    args: &'a TillFileArgs,
    /// Offsets of the till's clock; empty: UTC.
    offsets: Vec<(i64, i32)>,
}

impl Reading<'_> {
    fn sheet(&self, opened: Opened, choices: &Choices) -> Result<Sheet<Line>, Faults> {
        let matched = Schema::new(RECEIPTS, choices)?.read(opened)?;
        let refused = |message: String| Err(Fault::line(matched.table.heading_line(), message).into());
        if matched.heading_of("time").or(matched.heading_of("date")).is_none() {
            return refused("column time is missing: this line must name it".to_owned());
        }
        if let Some(mark) = matched.passed_over.iter().find(|heading| MARKS.is_called(heading)) {
            let way_out = "take out voided rows, give returns a quantity below 0, and put # before its name";
            return refused(format!("column {mark} is not read, and may mark rows that are no sales: {way_out}"));
        }
        Ok(Sheet::read(matched, |row| {
            let line = self.line(row);
            (if row.has("receipt") { line.receipt.clone() } else { String::new() }, Some(line))
        }))
    }

    fn line(&self, row: &Row<'_>) -> Line {
        let receipt = format!("{}{}", self.args.prefix, row.must("receipt", row.code("receipt")));
        if let Err(reject) = OrderId::check(&receipt) {
            row.wrong("receipt", reject.message);
        }
        let column = if row.has("date") && !row.has("time") { "date" } else { "time" };
        let told_ms = row.must(column, row.split_moment_ms("date", "time"));
        let text = row.text(column);
        let has_offset = text.split_once(':').is_some_and(|(_, rest)| rest.contains(['Z', 'z', '+', '-']));
        let time_ms = if has_offset { told_ms } else { time_zones::moment_of(told_ms, &self.offsets) };
        let quantity = row.must("quantity", row.whole("quantity"));
        let paid_minor = row.must("paid", row.amount("paid", self.args.currency));
        if quantity == 0 {
            row.wrong("quantity", "it is 0");
        }
        if quantity > 0 && paid_minor < 0 {
            row.wrong("paid", "goods were sold for less than nothing: a return has a quantity below 0");
        }
        if let Some(other) = row.currency("currency").filter(|currency| *currency != self.args.currency) {
            row.wrong("currency", format!("it is {other}, and --currency is {}", self.args.currency));
        }
        let code = row.must("item", row.code("item"));
        if let Some(reject) = item(&code).err().filter(|_| !code.is_empty()) {
            row.wrong("item", reject.message);
        }
        let sale = row.code("sale").filter(|_| quantity < 0).map(|sale| format!("{}{sale}", self.args.prefix));
        Line {
            receipt,
            time_ms,
            day: told_ms.div_euclid(86_400_000),
            item: code,
            quantity,
            paid_minor: paid_minor.abs(),
            tax_ppm: row.percent("tax_percent"),
            tender: row.word("tender", &TENDERS),
            sale: (sale.unwrap_or_default(), row.node("store").unwrap_or_default()),
            serials: row.codes("serials").unwrap_or_default(),
            cashier: row.text("cashier"),
        }
    }

    /// The price that a customer paid, tax included.
    fn price(&self, line: &Line) -> Result<common::LinePrice, Failure> {
        let mut price = common::LinePrice { sales_minor: line.paid_minor, taxes_inside: true, ..Default::default() };
        let Some(tax) = &self.args.tax else {
            if line.tax_ppm.is_some_and(|rate_ppm| rate_ppm > 0) {
                let message = "the file has taxes: --tax says who levies them, like GB";
                return Err(Failure::Usage(message.to_owned()));
            }
            return Ok(common::LinePrice { taxes_inside: false, ..price });
        };
        let (authority, usual) = tax.split_once(':').unwrap_or((tax, "0"));
        let regime = if self.args.sales_tax { common::TaxRegime::SalesTax } else { common::TaxRegime::Vat };
        let rate = common::TaxLine {
            jurisdiction: jurisdiction(authority),
            regime: regime.into(),
            rate_ppm: line.tax_ppm.map_or_else(|| rate_ppm(usual), Ok)?,
            ..common::TaxLine::default()
        };
        set_taxes(&mut price, &[rate])?;
        Ok(price)
    }

    fn tender(&self, document: &Document) -> i32 {
        let told = document.lines.iter().find_map(|line| line.tender);
        told.map_or_else(|| self.args.tender.wire(), Into::into)
    }

    fn sale(&self, node: &str, document: &Document, keys: &Keys) -> Result<RecordSaleRequest, Failure> {
        let line = |line: &Line| -> Result<CounterSaleLine, Failure> {
            Ok(CounterSaleLine {
                stock_key: keys.wire(line),
                quantity: line.quantity,
                price: Some(self.price(line)?),
                units: units(line),
                promotions: Vec::new(),
                bundle: String::new(),
            })
        };
        Ok(RecordSaleRequest {
            node: node.to_owned(),
            request_id: String::new(),
            sale_id: document.lines[0].receipt.clone(),
            currency_code: self.args.currency.code().to_owned(),
            lines: document.lines.iter().map(line).collect::<Result<_, _>>()?,
            tender: self.tender(document),
            sold_time_ms: document.lines[0].time_ms,
            price_reason: String::new(),
            details: None,
            require_cover: false,
        })
    }

    /// Builds all requests before any is sent, because a receipt that is booked without its tax can't be booked again with tax.
    fn plan(&self, node: &str, rows: &[(u64, Line)], keys: &Keys) -> Result<Plan<(u64, Request)>, Failure> {
        let in_units = |(at, line): &(u64, Line)| (*at, Line { quantity: keys.units(line), ..line.clone() });
        let ((sold, back), mut steps) = (documents(rows.iter().map(in_units).collect()), vec![Vec::new()]);
        for document in &sold {
            steps[0].push((1, (document.at, Request::Sale(self.sale(node, document, keys)?.into()))));
        }
        for document in &back {
            steps.push(vec![(1, (document.at, Request::Return(self.back(node, document, keys)?.into())))]);
        }
        Ok(Plan::new(steps))
    }

    fn back(&self, node: &str, document: &Document, keys: &Keys) -> Result<ReturnAtCounterRequest, Failure> {
        let disposition = if self.args.resale { Disposition::Resale.into() } else { 0 };
        let line = |line: &Line| CounterReturnLine {
            stock_key: keys.wire(line),
            quantity: -line.quantity,
            disposition,
            units: units(line),
            sale_line: 0,
        };
        let minor: i64 = document.lines.iter().map(|line| line.paid_minor).sum();
        let refund = common::Money { currency_code: self.args.currency.code().to_owned(), minor };
        let Line { receipt, sale: (sale_id, sale_node), cashier, time_ms, .. } = &document.lines[0];
        let unproven = document.lines.iter().filter(|_| sale_id.is_empty());
        Ok(ReturnAtCounterRequest {
            prices: unproven.map(|line| self.price(line)).collect::<Result<_, _>>()?,
            node: node.to_owned(),
            return_id: receipt.clone(),
            sale_id: sale_id.clone(),
            sale_node: if sale_id.is_empty() { String::new() } else { sale_node.clone() },
            lines: document.lines.iter().map(line).collect(),
            tender: if minor > 0 { self.tender(document) } else { 0 },
            refund: (minor > 0).then_some(refund),
            without_receipt: sale_id.is_empty(),
            cashier: cashier.clone(),
            has_happened: true,
            returned_time_ms: *time_ms,
            ..ReturnAtCounterRequest::default()
        })
    }
}

fn units(line: &Line) -> Vec<common::UnitGroup> {
    let serials = line.serials.clone();
    let group = common::UnitGroup { quantity: line.quantity.abs(), serials, ..common::UnitGroup::default() };
    (!line.serials.is_empty()).then_some(group).into_iter().collect()
}

/// Stock keys by the till's names for them.
struct Keys(BTreeMap<String, (StockKey, Scan)>);

impl Keys {
    async fn find<'a>(client: &Client, lines: impl Iterator<Item = &'a Line>) -> Result<Self, Failure> {
        let mut keys = BTreeMap::new();
        for Line { item: text, .. } in lines {
            if !keys.contains_key(text) {
                keys.insert(text.clone(), client.find(item(text)?).await?);
            }
        }
        Ok(Self(keys))
    }

    fn wire(&self, line: &Line) -> Option<common::StockKey> {
        self.0.get(&line.item).map(|(key, _)| key.into())
    }

    /// Base units of a line, whose code may stand for a pack.
    fn units(&self, line: &Line) -> i64 {
        self.0.get(&line.item).map_or(line.quantity, |(_, scan)| scan.units(line.quantity))
    }
}

/// Groups lines by receipt, into sales and returns.
fn documents(lines: Vec<(u64, Line)>) -> (Vec<Document>, Vec<Document>) {
    let mut known: BTreeMap<(bool, String), usize> = BTreeMap::new();
    let (mut sold, mut back) = (Vec::<Document>::new(), Vec::<Document>::new());
    for (at, line) in lines {
        let is_back = line.quantity < 0;
        let all = if is_back { &mut back } else { &mut sold };
        let place = *known.entry((is_back, line.receipt.clone())).or_insert(all.len());
        match all.get_mut(place) {
            Some(document) => document.lines.push(line),
            None => all.push(Document { at, lines: vec![line] }),
        }
    }
    (sold, back)
}

struct Receipts<'a> {
    client: &'a Client,
    reading: Reading<'a>,
    node: String,
    keys: Keys,
}

impl Importer for Receipts<'_> {
    type Row = Line;
    /// With the receipt's first line.
    type Request = (u64, Request);
    const UNIT: &'static str = "receipts";

    async fn check(&self, sheet: &Sheet<Line>) -> Result<(Plan<Self::Request>, Vec<Fault>), Failure> {
        Ok((self.reading.plan(&self.node, &sheet.rows, &self.keys)?, Vec::new()))
    }

    async fn book(&self, (at, request): Self::Request) -> Result<Booking, Failure> {
        let (cluster, request_id) = (&self.client.cluster, new_request_id());
        let (receipt, answer) = match request {
            Request::Sale(sale) => {
                let sale = RecordSaleRequest { request_id, ..*sale };
                let answer = ask!(cluster, CounterServiceClient, record_sale, sale);
                (sale.sale_id, answer.map(|answer| (answer.outcome(), answer.exception_id)))
            }
            Request::Return(back) => {
                let back = ReturnAtCounterRequest { request_id, ..*back };
                let answer = ask!(cluster, CounterServiceClient, return_at_counter, back);
                (back.return_id, answer.map(|answer| (answer.outcome(), answer.exception_id)))
            }
        };
        let why = match answer {
            Ok((RecordOutcome::Conflict, id)) => {
                format!("it was booked before with another content: see exception {id}")
            }
            Ok((RecordOutcome::Repeated, _)) => return Ok(Booking::Repeated),
            Ok(_) => return Ok(Booking::Done),
            Err(status) => {
                let (status, reason) = refusal(status.into())?;
                format!("{} [{}]", status.message(), reason.code())
            }
        };
        Ok(Booking::Refused(Fault::line(at, format!("receipt {receipt}: {why}"))))
    }

    fn notes(&self, sheet: &Sheet<Line>) -> Vec<String> {
        checks::notes(&sheet.rows, &self.keys, now_ms())
    }
}

pub(super) async fn import(args: &TillFileArgs, call: &CallFlags) -> Result<(), Failure> {
    let client = Client::new(args.target.clone(), call)?;
    let offsets = match &args.time_zone {
        None => client.utc_offsets().await?,
        Some(name) => time_zones::offsets(name, now_ms())
            .ok_or_else(|| Failure::Usage(format!("there is no time zone {name:?}: write it like Europe/London")))?,
    };
    let reading = Reading { args, offsets };
    let (path, flags) = (args.file.as_path(), &args.table);
    let import = Import { path, flags, dry_run: false, output: client.output };
    let mut sheet = import.read(|opened, options| reading.sheet(opened, &options.choices))?;
    let node = client.node().await?;
    let site =
        args.site.clone().or_else(|| checks::only_store(&sheet.rows)).unwrap_or_else(|| node.clone()).to_lowercase();
    if args.site.is_none() && site != node {
        hint!("{}: all its sales are of store {site}, which is taken to be {node}", path.display());
    }
    for (_, line) in &mut sheet.rows {
        if line.sale.1 == site {
            line.sale.1.clone_from(&node);
        }
    }
    let elsewhere = checks::other_stores(&sheet.rows, &node);
    sheet.refuse(elsewhere);
    let reused = checks::reused_numbers(&sheet.rows);
    sheet.refuse(reused);
    // A receipt that is booked without one of its lines can't be booked again with it.
    if let Some(line) = sheet.line_without_key().filter(|_| import.skips()) {
        let why = format!("line {line} can't be skipped, because its receipt is not known");
        return Err(FileError::wrong(path, format!("{why}: {}", Faults(sheet.faults))).into());
    }
    let keys = Keys::find(&client, sheet.rows.iter().map(|(_, line)| line)).await?;
    import.run(&Receipts { client: &client, reading, node, keys }, sheet).await
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use stockmesh_proto::node::v1::ResolveScanResponse;
    use stockmesh_types::{Currency, ItemId};

    use super::super::args::{Target, TenderArg};
    use super::*;

    fn line(receipt: &str, quantity: i64) -> Line {
        Line {
            receipt: receipt.to_owned(),
            time_ms: 0,
            day: 0,
            item: "A".to_owned(),
            quantity,
            paid_minor: 500,
            tax_ppm: None,
            tender: None,
            sale: (String::new(), String::new()),
            serials: Vec::new(),
            cashier: String::new(),
        }
    }

    #[test]
    fn a_pack_counts_as_the_units_that_are_in_it() {
        let keys = |base_units| {
            let scan = Scan(ResolveScanResponse { base_units, ..ResolveScanResponse::default() });
            Keys([("A".to_owned(), (StockKey::of(ItemId::new("A").unwrap()), scan))].into())
        };
        assert_eq!([6, 1, 0].map(|base_units| keys(base_units).units(&line("t-1", -2))), [-12, -2, -2]);
    }

    fn args() -> TillFileArgs {
        TillFileArgs {
            target: Target { address: String::new(), node: None },
            file: PathBuf::new(),
            currency: Currency::new("GBP").unwrap(),
            tax: None,
            sales_tax: false,
            tender: TenderArg::Card,
            time_zone: None,
            site: None,
            prefix: String::new(),
            resale: false,
            table: stockmesh_imports::pipeline::TableFlags::default(),
        }
    }

    #[test]
    fn the_files_of_other_tills_give_the_same_lines() {
        let args = args();
        let reading = Reading { args: &args, offsets: Vec::new() };
        let read = |text: &str| -> Result<Vec<(String, i64, String, i64)>, String> {
            let sheet = reading
                .sheet(Opened::read(text.into()).unwrap(), &Choices::default())
                .map_err(|faults| faults.to_string())?;
            assert_eq!(sheet.faults, []);
            Ok(sheet.rows.into_iter().map(|(_, one)| (one.receipt, one.time_ms, one.item, one.paid_minor)).collect())
        };
        let ours = read("receipt,time,item,quantity,paid\nZ1,2026-12-14 09:15,TOWEL,1,7.00\n").unwrap();
        for text in [
            "receipt,date,time,item,quantity,paid\nZ1,2026-12-14,09:15,TOWEL,1,7.00\n",
            "Receipt No;Date;SKU;Name;Qty;Line total\nZ1;14.12.2026 09:15;TOWEL;Tea towel;1;7,00\n",
        ] {
            assert_eq!(read(text).as_ref(), Ok(&ours), "{text}");
        }
        for mark in ["Status", "Event Type", "Receipt type"] {
            let voided = read(&format!("receipt,time,item,quantity,paid,{mark}\nZ1,2026-12-14,TOWEL,1,7.00,void\n"));
            assert!(voided.unwrap_err().contains(&format!("column {mark} is not read")));
        }
    }

    #[test]
    fn a_number_on_two_days_is_refused_unless_the_receipt_was_open_at_midnight() {
        let refused = |minutes: i64, quantity: i64| {
            let next_day = Line { day: 1, time_ms: minutes * 60_000, ..line("t-1", quantity) };
            checks::reused_numbers(&[(2, line("t-1", 1)), (3, next_day)]).len()
        };
        assert_eq!([refused(600, 1), refused(2, 1), refused(600, -1)], [1, 0, 0]);
    }

    #[test]
    fn only_a_return_may_name_another_store() {
        let of = |store: &str, quantity: i64| Line { sale: (String::new(), store.to_owned()), ..line("t-1", quantity) };
        let rows = [(2, of("store-1", 1)), (3, of("store-2", -1)), (4, of("store-2", 1))];
        assert_eq!(checks::other_stores(&rows[..2], "store-1").len(), 0);
        let lines: Vec<u64> = checks::other_stores(&rows, "store-1").iter().map(|fault| fault.line).collect();
        assert_eq!(lines, [3, 4]);
        assert_eq!([&rows[1..], &rows[..]].map(checks::only_store), [Some("store-2".to_owned()), None]);
    }

    #[test]
    fn a_tax_that_nobody_levies_is_told_before_any_sale_is_sent() {
        let args = args();
        let reading = Reading { args: &args, offsets: Vec::new() };
        let rows = [(2, line("t-1", 1)), (3, Line { tax_ppm: Some(200_000), ..line("t-2", 1) })];
        assert!(matches!(reading.plan("dc-1", &rows, &Keys(BTreeMap::new())), Err(Failure::Usage(_))));
    }

    #[test]
    fn a_receipt_is_a_sale_and_what_came_back_on_it_is_a_return() {
        let rows = [("t-1", 1), ("t-2", -1), ("t-1", 2), ("t-1", -1), ("t-2", 1), ("t-2", -3)];
        let (sold, back) = documents((2..).zip(rows.map(|(receipt, quantity)| line(receipt, quantity))).collect());
        let told = |all: &[Document]| -> Vec<(u64, Vec<i64>)> {
            all.iter().map(|one| (one.at, one.lines.iter().map(|line| line.quantity).collect())).collect()
        };
        assert_eq!(told(&sold), [(2, vec![1, 2]), (6, vec![1])]);
        assert_eq!(told(&back), [(3, vec![-1, -3]), (5, vec![-1])]);
    }
}

//! The desk's sales equal finance's margin report.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use stockmesh_office_proto::v1::sales_service_client::SalesServiceClient;
use stockmesh_office_proto::v1::{ListSalesRequest, ListSalesResponse, SalesBy};
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{GetMarginRequest, MarginBy, ReportRowKind};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, LogTime};

use super::{Check, Findings};
use crate::demo::DemoResult;
use crate::demo::context::{CallError, Tried};
use crate::network::Clients;

/// The check.
pub const CHECK: Check = Check {
    name: "sales agree",
    guarantee: "the desk's sales, deductions and cost by channel, site and item equal finance's margin report",
    source: "docs/use/sales.md",
    run,
};

const DIMENSIONS: [(&str, SalesBy, MarginBy); 3] = [
    ("channel", SalesBy::Channel, MarginBy::Channel),
    ("site", SalesBy::Node, MarginBy::Node),
    ("item", SalesBy::Item, MarginBy::Item),
];
/// Most keys that finance lists by name.
const MAX_KEYS: i32 = 10_000;
/// Days around today that are compared. Sites post under their own clock, not that of a replayed stream.
const DAYS: i64 = 30;
const POLL: Duration = Duration::from_millis(200);
/// The desk is assumed to be stuck after this long without reading another entry.
const STUCK: Duration = Duration::from_secs(30);

/// Sales, deductions and cost in minor units, by a name such as `retail GBP channel web`.
pub type Amounts = BTreeMap<String, [i64; 3]>;

/// The same amounts from both services.
#[derive(Debug, Default)]
pub struct SalesEvidence {
    /// From `GetMargin`.
    pub in_books: Amounts,
    /// From `ListSales`.
    pub at_desk: Amounts,
}

async fn list(clients: &Clients, request: &ListSalesRequest) -> Result<ListSalesResponse, CallError> {
    let ask = |channel| async move { SalesServiceClient::new(channel).list_sales(request.clone()).await };
    clients.desk().call(ask).await.tried("the desk's sales can't be listed")
}

/// Waits until the desk has read this many journal entries, or stops making progress.
async fn wait_for_desk(clients: &Clients, request: &ListSalesRequest, entries: u64) -> Result<(), CallError> {
    let (mut read, mut moved) = (0, Instant::now());
    while read < entries && moved.elapsed() < STUCK {
        let now_read = list(clients, request).await?.progress.unwrap_or_default().entries_read;
        if now_read == read {
            tokio::time::sleep(POLL).await;
        } else {
            (read, moved) = (now_read, Instant::now());
        }
    }
    Ok(())
}

impl SalesEvidence {
    /// Reads both, once the desk has the journal's `entries`.
    ///
    /// # Errors
    /// A call that failed.
    pub async fn gather(clients: &Clients, entries: u64) -> Result<Self, CallError> {
        let today = LogTime(now_ms()).date().days();
        let [from_date, to_date] = [today - DAYS, today + DAYS].map(|days| BusinessDate::from_days(days).to_string());
        let all = ListSalesRequest { from_date, to_date, page_size: 1_000, ..ListSalesRequest::default() };
        wait_for_desk(clients, &all, entries).await?;
        let mut evidence = Self::default();
        for (dimension, by, margin_by) in DIMENSIONS {
            let (from_date, to_date, entity) = (all.from_date.clone(), all.to_date.clone(), String::new());
            let request = &GetMarginRequest { entity, from_date, to_date, by: margin_by.into(), limit: MAX_KEYS };
            let ask = |channel| async move { ReportServiceClient::new(channel).get_margin(request.clone()).await };
            let margins = clients.finance().call(ask).await.tried("the margin report can't be read")?.rows;
            let mut books = BTreeSet::new();
            for row in margins {
                let key = match row.kind() {
                    ReportRowKind::Key if row.key.is_empty() => "(none)",
                    ReportRowKind::Key => row.key.as_str(),
                    ReportRowKind::Total => "(total)",
                    ReportRowKind::Rest | ReportRowKind::Unspecified => continue,
                };
                let name = format!("{} {} {dimension} {key}", row.entity, row.currency_code);
                evidence.in_books.insert(name, [row.sales_minor, row.deductions_minor, row.cost_minor]);
                books.insert((row.entity, row.currency_code));
            }
            for (entity, currency_code) in books {
                let prefix = format!("{entity} {currency_code} {dimension}");
                let request = ListSalesRequest { entity, currency_code, by: by.into(), ..all.clone() };
                evidence.read_desk(clients, request, &prefix).await?;
            }
        }
        Ok(evidence)
    }

    async fn read_desk(
        &mut self,
        clients: &Clients,
        mut request: ListSalesRequest,
        prefix: &str,
    ) -> Result<(), CallError> {
        loop {
            let page = list(clients, &request).await?;
            let total = ("(total)".to_owned(), page.total.unwrap_or_default().booked);
            for (key, booked) in page.rows.into_iter().map(|row| (row.key, row.booked)).chain([total]) {
                let booked = booked.unwrap_or_default();
                let amounts = [booked.sales_minor, booked.deductions_minor, booked.cost_minor];
                self.at_desk.insert(format!("{prefix} {key}"), amounts);
            }
            if page.next_page_token.is_empty() {
                return Ok(());
            }
            request.page_token = page.next_page_token;
        }
    }
}

fn run(result: &DemoResult) -> Findings {
    let mut findings = Findings::new();
    let SalesEvidence { in_books, at_desk } = &result.evidence.sales;
    // Finance names only its largest keys. The totals cover the others.
    for (name, expected) in in_books {
        findings.equal(|| format!("sales of {name}"), &at_desk.get(name).copied().unwrap_or_default(), expected);
    }
    findings.over(in_books.len(), "rows of the margin report")
}

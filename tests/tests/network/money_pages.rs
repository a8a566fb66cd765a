//! Tests that money on the overview, the sales list and each report equals finance's, and that the list behind a figure adds up to it.

use stockmesh_proto::common::v1::{Order, PaymentTerms};
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_proto::finance::v1::{
    GetAmountsDueRequest, GetBalanceSheetRequest, GetIncomeStatementRequest, GetMarginRequest, GetStockValueRequest,
    GetTaxReportRequest, MarginBy, ReportRowKind, StatementLineKind,
};
use stockmesh_sim::network::ServiceKind;

use crate::customers::ask;
use crate::desk::Desk;
use crate::restores::ITEM as MUG;
use crate::sales::{in_days, trade};
use crate::signed_in::sign_in;
use crate::world::{World, eventually, shipment, web_order};

const MISSING: &str = "be shown just now";

macro_rules! report {
    ($world:expr, $method:ident, $request:expr) => {{
        let request = &$request;
        let call = |channel| async move { ReportServiceClient::new(channel).$method(request.clone()).await };
        $world.clients.finance().call(call).await.unwrap()
    }};
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let rest = text.split_once(start).map_or("", |(_, rest)| rest);
    rest.split_once(end).map_or(rest, |(inner, _)| inner)
}

/// The first amount in a piece of a page, in pence.
fn pence(text: &str) -> Option<i64> {
    let (before, after) = text.split_once('£')?;
    let number = after.chars().take_while(|letter| letter.is_ascii_digit() || ",.".contains(*letter));
    let size: i64 = number.filter(char::is_ascii_digit).collect::<String>().parse().unwrap();
    Some(if before.ends_with('−') { -size } else { size })
}

/// Links with an amount, each with its address, content and first amount.
fn figures(page: &str) -> Vec<(String, &str, i64)> {
    let links = between(page, "<main", "</main>").split("<a ").skip(1).map(|rest| between(rest, "href=\"", "</a>"));
    let links = links.filter_map(|link| link.split_once('"'));
    links.filter_map(|(href, content)| Some((href.replace("&amp;", "&"), content, pence(content)?))).collect()
}

/// The amounts of the columns whose label begins with this text.
fn column(html: &str, label: &str) -> Vec<i64> {
    let start = format!("data-label=\"{label}");
    html.split(start.as_str()).skip(1).filter_map(|rest| pence(between(rest, ">", "</td>"))).collect()
}

/// The sum of a list's column, which its total must equal.
#[track_caller]
fn total(page: &str, label: &str) -> i64 {
    let sum: i64 = column(between(page, "<tbody>", "</tbody>"), label).iter().sum();
    assert_eq!(column(between(page, "<tfoot>", "</tfoot>"), label), [sum], "{label}: {page}");
    sum
}

struct Reader<'a> {
    world: &'a World,
    cookie: String,
}

impl Reader<'_> {
    async fn ask(&self, address: &str) -> String {
        ask(self.world, &format!("GET {address}"), &self.cookie, "").await
    }

    async fn open(&self, address: &str) -> String {
        let page = self.ask(address).await;
        assert!(page.starts_with("HTTP/1.1 200"), "{address}: {page}");
        page
    }

    /// Opens a report, and checks that the entries behind each of its figures add up to it.
    async fn audit(&self, address: &str) -> String {
        let page = self.open(address).await;
        let mut linked = figures(&page);
        linked.retain(|(href, ..)| href.starts_with("/journal"));
        assert!(!linked.is_empty(), "{address} leads to no entries: {page}");
        for (href, _, amount) in linked {
            let label = if href.contains("side=credit") { "Credit less debit" } else { "Debit less credit" };
            assert_eq!(total(&self.open(&href).await, label), amount, "{address} to {href}");
        }
        page
    }
}

async fn check_overview_and_sales(reader: &Reader<'_>) {
    let (world, from_date, to_date) = (reader.world, in_days(-2), in_days(2));
    let margins = GetMarginRequest { from_date, to_date, by: MarginBy::Channel.into(), ..Default::default() };
    let rows = report!(world, get_margin, margins).rows;
    let books = rows.iter().find(|row| row.kind() == ReportRowKind::Total).unwrap();
    let (net, margin) = (books.sales_minor + books.deductions_minor, books.margin_minor);
    let overview = eventually("the overview has the sales of the shop's first day", || async {
        let page = reader.open("/overview").await;
        let shows = |text: &str, amount: i64| figures(&page).iter().any(|one| one.1.contains(text) && one.2 == amount);
        let is_current = shows("Net sales", net) && shows("gross profit", margin) && !page.contains(MISSING);
        if is_current { Ok(page) } else { Err(page) }
    })
    .await;

    let values = report!(world, get_stock_value, GetStockValueRequest::default()).values;
    let stock: i64 = values.iter().map(|value| value.value_minor).sum();
    let owed = report!(world, get_amounts_due, GetAmountsDueRequest::default()).receivables[0].open_minor;
    let shown = figures(&overview);
    let amount = |text: &str| shown.iter().find(|one| one.1.contains(text)).map(|one| one.2);
    assert_eq!(["On hand, at cost", "owed to you", "you owe"].map(amount), [Some(stock), Some(owed), Some(0)]);
    for row in rows.iter().filter(|row| row.kind() == ReportRowKind::Key && !row.key.is_empty()) {
        let card = shown.iter().find(|one| one.0.contains(&format!("channel={}", row.key)));
        assert_eq!(card.map(|one| one.2), Some(row.margin_minor), "{}", row.key);
    }
    for (href, content, amount) in &shown {
        let label = match href.split('?').next().unwrap() {
            "/sales" if href.contains("show=") => continue,
            "/sales" if href.contains("by=day") => "Net sales",
            "/sales" => "Margin\"",
            "/reports/stock-value" => "Value\"",
            _ => continue,
        };
        assert_eq!(total(&reader.open(href).await, label), *amount, "{content}");
        // The journal knows no products, only their variants.
        assert_eq!(total(&reader.audit(&href.replace("by=product", "by=item")).await, label), *amount, "{content}");
    }
    for by in ["day", "channel", "site", "item"] {
        let page = reader.audit(&format!("/sales?by={by}")).await;
        assert_eq!([total(&page, "Net sales"), total(&page, "Margin\"")], [net, margin], "{by}");
    }
    assert!(reader.open("/sales?by=item&export=csv").await.contains(MUG));
}

async fn check_statements(reader: &Reader<'_>) {
    let (world, [first, last]) = (reader.world, [-2, 2].map(|days| in_days(days)[..7].to_owned()));
    let months = format!("?first={first}&last={last}");
    let income =
        GetIncomeStatementRequest { from_period: first.clone(), to_period: last.clone(), ..Default::default() };
    let balance = GetBalanceSheetRequest { as_of_period: last.clone(), ..Default::default() };
    let income = report!(world, get_income_statement, income).statements.remove(0);
    let balance = report!(world, get_balance_sheet, balance).statements.remove(0);
    for (name, statement) in [("income-statement", income), ("balance-sheet", balance)] {
        let page = reader.audit(&format!("/reports/{name}{months}")).await;
        let mut in_books: Vec<i64> = statement.lines.iter().map(|line| line.amount_minor).collect();
        let mut shown = column(&page, "Amount");
        in_books.sort_unstable();
        shown.sort_unstable();
        assert_eq!(shown, in_books, "{name}");
        for line in statement.lines.iter().filter(|line| line.kind() == StatementLineKind::Total) {
            assert_eq!(pence(between(&page, &format!("<b>{}</b>", line.title), "</tr>")), Some(line.amount_minor));
        }
        assert!(!page.contains("Assets:") && !page.contains("Income:"), "accounts read as words: {page}");
    }
    let taxes = GetTaxReportRequest { entity: String::new(), from_period: first, to_period: last };
    let owed: Vec<i64> = report!(world, get_tax_report, taxes).totals.iter().map(|total| total.owed_minor).collect();
    assert_eq!(column(&reader.audit(&format!("/reports/tax{months}")).await, "Owed for the period"), owed);

    let of_order = reader.open("/journal?order=WEB-1").await;
    let entry = reader.open(&format!("/journal?number={}", between(&of_order, "/journal?number=", "\""))).await;
    let [debit, credit] = ["Debit", "Credit"].map(|label| column(&entry, label).iter().sum::<i64>());
    assert!(debit > 0 && debit == credit && entry.contains("WEB-1"), "{entry}");
}

#[tokio::test(flavor = "multi_thread")]
async fn money_on_every_page_equals_finances_and_each_role_sees_only_its_own() {
    let mut world = World::start_with_desk().await;
    trade(&world, &Desk::of(&world)).await;
    let order = Order { payment_terms: PaymentTerms::OnAccount.into(), ..web_order("TRADE-1", &[(MUG, 2)]) };
    world.place(&order).await.unwrap();
    let work = world.work_of("TRADE-1", 2).await;
    world.settle().await;
    for (node, task) in &work {
        world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
    }
    world.settle().await;

    let controller = Reader { world: &world, cookie: sign_in(&world, "cora", "controller").await };
    assert!(controller.ask("/").await.contains("location: /overview"));
    check_overview_and_sales(&controller).await;
    check_statements(&controller).await;

    let manager = Reader { world: &world, cookie: sign_in(&world, "mona", "store-manager@store-1").await };
    let page = manager.open("/overview").await;
    assert_eq!(pence(between(&page, "Net sales", "</a>")), Some(2_000), "only the own till: {page}");
    assert!(!page.contains("owed to you") && !manager.open("/sales").await.contains("/journal"));
    for address in ["/sales?site=dc-1", "/reports", "/reports/stock-value", "/journal", "/journal?number=1"] {
        assert!(manager.ask(address).await.starts_with("HTTP/1.1 403"), "{address}");
    }
    let associate = Reader { world: &world, cookie: sign_in(&world, "ann", "associate@store-1").await };
    let page = associate.open("/overview").await;
    assert!(page.contains("Orders to ship") && !page.contains("Net sales") && !page.contains("/sales"), "{page}");

    let cookie = controller.cookie;
    let finance = world.network.addresses().into_iter().find(|(_, kind, _, _)| *kind == ServiceKind::Finance);
    world.network.stop(&finance.unwrap().0).await.unwrap();
    let page = Reader { world: &world, cookie }.open("/overview").await;
    assert!(page.contains(MISSING) && !page.contains("owed to you"), "{page}");
    assert!(page.contains("gross profit") && page.contains("No order is late"), "{page}");
}

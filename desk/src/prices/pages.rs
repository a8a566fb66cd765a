//! Pages of the price list: prices in force on a day, one item with its history, pending changes, and files.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::extract::{FromRef, Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use kit::Desk;
use kit::web::flash::{FLASH, Flash, Tone};
use kit::web::locale::Locale;
use kit::web::page::{download, export, page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::ServiceClient;
use kit::web::upload::{self, Upload};
use maud::{Markup, html};
use stockmesh_proto::desk::v1::{
    ChangePricesRequest, ListPricesRequest, ListedPrice, Price, PriceChange, PriceChangeState, PriceDifference,
    PriceStep,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::output::Table;
use stockmesh_service::request::new_request_id;
use stockmesh_sheets::Options;
use stockmesh_sheets::prices::Defaults;
use stockmesh_tables::Faults;
use stockmesh_types::{Currency, Principal, Reason, Reject, is_person};

use super::{SHOW, change, file, grpc, sites, tables, texts as say};
use crate::orders::Names;

/// Method that the forms call.
const CHANGE: &str = "stockmesh.desk.v1.PriceService/ChangePrices";
/// Items on a page.
const SHOWN: i32 = 50;
/// Items that an export reads at a time.
const EXPORTED: i32 = 1_000;
/// Maximum pending changes shown.
const WAITING: usize = 20;
/// Differences of a change that the page shows.
const DIFFERENCES: usize = 8;
/// Maximum previewed files kept for booking; the oldest is dropped first.
const DRAFTS: usize = 8;
/// Maximum counter overrides shown.
const OVERRIDES: usize = 10;

/// Previewed files, by the id of their change, with the person who sent them.
type Drafts = Mutex<VecDeque<(String, ChangePricesRequest)>>;

#[derive(Clone)]
struct Pages {
    desk: Arc<Desk>,
    locale: Locale,
    names: Arc<Names>,
    drafts: Arc<Drafts>,
}

impl FromRef<Pages> for Arc<Desk> {
    fn from_ref(pages: &Pages) -> Self {
        Self::clone(&pages.desk)
    }
}

pub fn routes(desk: &Arc<Desk>) -> Router {
    let pages = Pages {
        desk: Arc::clone(desk),
        locale: Locale::new(&desk.config),
        names: Arc::default(),
        drafts: Arc::default(),
    };
    Router::new()
        .route("/prices", get(show))
        .route("/prices/item", get(show_item))
        .route("/prices/act", post(take))
        .route("/prices/file", post(take_file))
        .with_state(pages)
}

/// A principal as people know it.
fn person(text: &str) -> String {
    let known = Principal::parse(text);
    known.map_or_else(String::new, |known| if is_person(&known) { known.id } else { known.to_string() })
}

fn hidden(does: &str) -> Markup {
    html! {
        input type="hidden" name="request" value=(new_request_id());
        input type="hidden" name="do" value=(does);
    }
}

impl Pages {
    /// Amounts of a price, by quantity.
    fn amounts(&self, price: &Price) -> String {
        let amount = |step: &PriceStep| match step.from_quantity {
            1 => self.locale.money(step.each_minor, &price.currency_code),
            quantity => say::from(quantity, &self.locale.money(step.each_minor, &price.currency_code)),
        };
        price.steps.iter().map(amount).collect::<Vec<_>>().join(", ")
    }

    fn days(&self, price: &Price) -> String {
        let until = if price.until_date.is_empty() { String::new() } else { self.locale.day(&price.until_date) };
        say::days(&self.locale.day(&price.from_date), &until)
    }

    async fn names(&self, items: impl Iterator<Item = String>) -> BTreeMap<String, String> {
        self.names.of(&self.desk.coordinator, items.collect::<BTreeSet<_>>()).await
    }

    fn differences(&self, differences: &[PriceDifference], all: u32) -> Markup {
        let taxed = |price: &Price| say::with_tax(&self.amounts(price), price.taxes_inside, price.tax_ppm);
        let shown = |price: &Option<Price>| price.as_ref().map_or_else(|| say::NONE.to_owned(), taxed);
        let left = all.saturating_sub(u32::try_from(differences.len().min(DIFFERENCES)).unwrap_or(0));
        html! {
            table {
                thead { tr { th { (say::ITEM) } th { (say::BEFORE) } th { (say::AFTER) } th { (say::DAYS) } } }
                tbody {
                    @for one in differences.iter().take(DIFFERENCES) {
                        @if let Some(price) = one.after.as_ref().or(one.before.as_ref()) {
                            tr {
                                th scope="row" { (price.item) @if !price.channel.is_empty() { " " small { (price.channel) } } }
                                td data-name=(say::BEFORE) {
                                    (shown(&one.before))
                                    @if let Some(price) = &one.approved { " " small { (say::last_approved(&taxed(price))) } }
                                }
                                td data-name=(say::AFTER) { b { (shown(&one.after)) } }
                                td { (self.days(price)) }
                            }
                        }
                    }
                }
            }
            @if left > 0 { p { (say::more(left)) } }
        }
    }

    fn waiting(&self, client: &ServiceClient, changes: &[PriceChange]) -> Markup {
        html! {
            @if !changes.is_empty() {
                section.stack {
                    h2 { (say::WAITING) }
                    @for change in changes {
                        div {
                            p { b { (say::asked(&person(&change.by), change.differing, &change.reason)) } " " (self.locale.since(change.time_ms, now_ms())) }
                            (self.differences(&change.differences, change.differing))
                            @if Principal::parse(&change.by).is_some_and(|first| !client.is_second_to(&first)) {
                                p { small { (say::YOURS) } }
                            } @else if client.may(CHANGE) {
                                form.go method="post" action="/prices/act" {
                                    (hidden("approve"))
                                    input type="hidden" name="change" value=(change.change_id);
                                    button { (say::APPROVE) }
                                    button name="do" value="reject" { (say::REJECT) }
                                }
                            }
                        }
                    }
                }
            }
        }
    }

    /// Default currency of forms: the list's currency, or the country's while the list is empty.
    async fn currency(&self) -> Result<String, Reject> {
        let last = self.desk.readers.read(|connection| Ok(tables::last_currency(connection)?)).await?;
        Ok(last.unwrap_or_else(|| self.locale.currency().to_owned()))
    }

    /// Forms that change the list.
    fn forms(&self, item: &str, currency_code: &str) -> Markup {
        html! {
            section.stack {
                div.acts {
                    details open[!item.is_empty()] {
                        summary { (say::SET) }
                        form method="post" action="/prices/act" {
                            (hidden("set"))
                            label { (say::ITEM) " " input name="item" value=(item) required; }
                            label { (say::PRICE) " " input name="price" inputmode="decimal" required; }
                            label { (say::CURRENCY) " " input name="currency" value=(currency_code) maxlength="3" required; }
                            label { (say::BY_QUANTITY) " " input name="steps"; }
                            label { (say::CHANNEL) " " input name="channel"; }
                            label { (say::FIRST) " " input type="date" name="from"; }
                            label { (say::LAST) " " input type="date" name="until"; }
                            label.tick { input type="checkbox" name="inside" value="yes" checked; " " (say::INSIDE) }
                            label { (say::REASON) " " input name="reason" maxlength="200" required; }
                            button.main { (say::SET) }
                        }
                    }
                    details {
                        summary { (say::FILE) }
                        form method="post" action="/prices/file" enctype="multipart/form-data" {
                            label { (say::CHOOSE) " " input type="file" name="file" accept=".csv,.xlsx,.txt" required; }
                            label { (say::CURRENCY) " " input name="currency" value=(currency_code) maxlength="3" required; }
                            label { (say::CHANNEL) " " input name="channel"; }
                            label.tick { input type="checkbox" name="inside" value="yes" checked; " " (say::INSIDE) }
                            label { (say::REASON) " " input name="reason" maxlength="200" required; }
                            label.tick { input type="checkbox" name="skip" value="yes"; " " (say::SKIP) }
                            button { (say::LOOK) }
                            button name="bad_rows" value="download" formnovalidate { (say::BAD_ROWS) }
                        }
                    }
                }
            }
        }
    }

    fn row(&self, listed: &ListedPrice, names: &BTreeMap<String, String>) -> Markup {
        let price = listed.price.clone().unwrap_or_default();
        let channel = if price.channel.is_empty() { say::EVERY_CHANNEL } else { &price.channel };
        html! {
            tr {
                th scope="row" {
                    a href=(format!("/prices/item?item={}", encoded(&price.item))) { (price.item) } " "
                    small { (names.get(&price.item).map_or("", String::as_str)) }
                }
                td { (channel) }
                td.number { b { (self.amounts(&price)) } }
                td data-name=(say::TAXES) { (say::taxes(price.taxes_inside)) }
                td { (self.days(&price)) " " small { (listed.why) } }
            }
        }
    }

    /// Price of a form.
    fn read(&self, form: &Form) -> Result<Price, Reject> {
        let currency = Currency::entered(&form.get("currency").trim().to_uppercase())?;
        let money = |text: &str| self.locale.read_money(text, currency.code());
        let mut steps = vec![PriceStep { from_quantity: 1, each_minor: money(form.get("price"))? }];
        for step in form.get("steps").split(';').filter(|step| !step.trim().is_empty()) {
            let parts = step.split_once(':').and_then(|(units, price)| Some((units.trim().parse().ok()?, price)));
            let wrong = || {
                let shown: String = step.chars().take(40).collect();
                Reject::new(Reason::InvalidValue, format!("{shown:?} is no price by quantity: write it like 10: 8.50"))
            };
            let (from_quantity, price) = parts.ok_or_else(|| wrong().field("steps"))?;
            steps.push(PriceStep { from_quantity, each_minor: money(price)? });
        }
        Ok(Price {
            item: form.get("item").trim().to_owned(),
            channel: form.get("channel").trim().to_lowercase(),
            currency_code: currency.code().to_owned(),
            from_date: form.get("from").to_owned(),
            until_date: form.get("until").to_owned(),
            taxes_inside: form.get("inside") == "yes",
            steps,
            tax_ppm: None,
        })
    }

    fn draft(&self, change_id: &str, visitor: &Visitor) -> Result<ChangePricesRequest, Reject> {
        let drafts = self.drafts.lock().unwrap_or_else(PoisonError::into_inner);
        let found = drafts.iter().find(|(by, draft)| by == visitor.name() && draft.request_id == change_id);
        let lost = || Reject::new(Reason::UnknownPriceChange, say::LOST);
        found.map(|(_, draft)| draft.clone()).ok_or_else(lost)
    }

    async fn act(
        &self,
        client: &ServiceClient,
        visitor: &Visitor,
        request_id: &str,
        form: &Form,
    ) -> Result<Flash, Reject> {
        let reason = form.get("reason").to_owned();
        let request =
            ChangePricesRequest { request_id: request_id.to_owned(), reason, ..ChangePricesRequest::default() };
        let request = match form.get("do") {
            "approve" | "reject" => {
                let (change_id, approve) = (form.get("change").to_owned(), form.get("do") == "approve");
                let change = grpc::decide(&self.desk, client.credentials(), change_id, approve).await?;
                return Ok(answer(&change));
            }
            "set" => ChangePricesRequest { prices: vec![self.read(form)?], ..request },
            "withdraw" => {
                let field = |name: &str| form.get(name).to_owned();
                let price = Price {
                    item: field("item"),
                    channel: field("channel"),
                    currency_code: field("currency"),
                    from_date: field("from"),
                    until_date: field("until"),
                    ..Price::default()
                };
                ChangePricesRequest { withdrawn: vec![price], ..request }
            }
            "book" => self.draft(form.get("change"), visitor)?,
            _ => return Err(Reject::new(Reason::MissingField, "say what is to be done").field("do")),
        };
        let done = change::change(&self.desk, client.credentials(), request).await?;
        Ok(answer(&done.change.unwrap_or_default()))
    }
}

fn answer(change: &PriceChange) -> Flash {
    match change.state() {
        PriceChangeState::Waiting => Flash { tone: Tone::Care, ..Flash::done(say::waits(change.differing)) },
        PriceChangeState::Rejected => Flash::done(say::NOT_SET),
        _ => Flash::done(say::changed(change.differing)),
    }
}

/// An export table that `price import` can read back.
fn table(prices: &[ListedPrice]) -> Table {
    let mut table = Table::new(&say::EXPORT);
    for price in prices.iter().filter_map(|listed| listed.price.as_ref()) {
        let tax = price.tax_ppm.map(|ppm| format!("{}.{:04}", ppm / 10_000, ppm % 10_000)).unwrap_or_default();
        for step in &price.steps {
            table.push(vec![
                price.item.clone(),
                price.channel.clone(),
                price.currency_code.clone(),
                step.from_quantity.to_string(),
                Locale::plain(step.each_minor, &price.currency_code),
                if price.taxes_inside { "yes" } else { "no" }.to_owned(),
                tax.clone(),
                price.from_date.clone(),
                price.until_date.clone(),
            ]);
        }
    }
    table
}

async fn show(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let form = Form::of(request.uri());
    let field = |name: &str| form.get(name).trim().to_owned();
    let exports = form.get("export") == "csv";
    let wanted = ListPricesRequest {
        query: field("q"),
        channel: field("channel").to_lowercase(),
        date: field("date"),
        page_size: if exports { EXPORTED } else { SHOWN },
        page_token: field("page_token"),
        ..ListPricesRequest::default()
    };
    let mut found = grpc::list(&pages.desk, wanted.clone()).await.map_err(refused)?;
    if exports {
        let mut prices = found.prices;
        while !found.next_page_token.is_empty() {
            let next = ListPricesRequest { page_token: found.next_page_token, ..wanted.clone() };
            found = grpc::list(&pages.desk, next).await.map_err(refused)?;
            prices.append(&mut found.prices);
        }
        return Ok(export("prices", &table(&prices)));
    }
    let items = found.prices.iter().filter_map(|listed| listed.price.as_ref()).map(|price| price.item.clone());
    let names = pages.names(items).await;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let waiting = grpc::waiting(&pages.desk, WAITING).await.map_err(refused)?;
    let overrides = pages.desk.readers.read(|connection| Ok(sites::overrides(connection, i64::MAX, OVERRIDES)?)).await;
    let overrides = overrides.map_err(refused)?;
    let currency = pages.currency().await.map_err(refused)?;
    let date = if wanted.date.is_empty() { pages.locale.date(now_ms()) } else { wanted.date.clone() };
    let here = format!(
        "/prices?q={}&channel={}&date={}",
        encoded(&wanted.query),
        encoded(&wanted.channel),
        encoded(&wanted.date)
    );
    let main = html! {
        h1 { (say::on(&pages.locale.day(&date))) }
        (pages.desk.flashes.strip(request.uri(), &visitor))
        form.filter action="/prices" {
            span.field { label for="q" { (say::ITEM) } input id="q" type="search" name="q" value=(wanted.query); }
            span.field { label for="channel" { (say::CHANNEL) } input id="channel" name="channel" value=(wanted.channel) size="12"; }
            span.field { label for="date" { (say::DAY) } input id="date" type="date" name="date" value=(date); }
            button { (say::SHOW) }
            a.last href=(format!("{here}&export=csv")) { (say::EXPORT_ALL) }
        }
        (pages.waiting(&client, &waiting))
        @if found.prices.is_empty() { p { (say::NOTHING) } } @else {
            table {
                thead { tr { th { (say::ITEM) } th { (say::CHANNEL) } th.number { (say::PRICE) } th { (say::TAXES) } th { (say::DAYS) } } }
                tbody { @for listed in &found.prices { (pages.row(listed, &names)) } }
            }
        }
        @if !found.next_page_token.is_empty() {
            p { a href=(format!("{here}&page_token={}", encoded(&found.next_page_token))) { (say::MORE) } }
        }
        @if client.may(CHANGE) { (pages.forms("", &currency)) }
        @if !overrides.is_empty() {
            section {
                h2 { (say::OVERRIDES) }
                ul.lines {
                    @for (_, one) in &overrides {
                        li {
                            span { (one.quantity) " × " (one.item) ": " (pages.locale.money(one.charged_minor, &one.currency_code)) }
                            @if one.listed_minor > 0 { small { (pages.locale.money(one.listed_minor, &one.currency_code)) } }
                            small { (say::charged(&one.site, &one.sale_id, &person(&one.by), &person(&one.agreed_by))) " " (one.reason) }
                        }
                    }
                }
            }
        }
    };
    Ok(page(&visitor, say::TITLE, "/prices", "", main))
}

async fn show_item(State(pages): State<Pages>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(SHOW)?;
    let form = Form::of(request.uri());
    let item = form.get("item").trim();
    let found = grpc::of_item(&pages.desk, item).await.map_err(|reject| refuse(visitor.wants, &reject))?;
    let names = pages.names(std::iter::once(item.to_owned())).await;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let may = client.may(CHANGE);
    let currency = match found.prices.first() {
        Some(price) => price.currency_code.clone(),
        None => pages.currency().await.map_err(|reject| refuse(visitor.wants, &reject))?,
    };
    let main = html! {
        h1 { (item) " " small { (names.get(item).map_or("", String::as_str)) } }
        (pages.desk.flashes.strip(request.uri(), &visitor))
        section {
            h2 { (say::ALL_PRICES) }
            @if found.prices.is_empty() { p { (say::NOTHING) } } @else {
                ul.lines {
                    @for price in &found.prices {
                        li {
                            b { (pages.amounts(price)) }
                            @if may {
                                form method="post" action="/prices/act" {
                                    (hidden("withdraw"))
                                    input type="hidden" name="item" value=(price.item);
                                    input type="hidden" name="channel" value=(price.channel);
                                    input type="hidden" name="currency" value=(price.currency_code);
                                    input type="hidden" name="from" value=(price.from_date);
                                    input type="hidden" name="until" value=(price.until_date);
                                    button.quiet { (say::WITHDRAW) }
                                }
                            } @else { span {} }
                            small {
                                (if price.channel.is_empty() { say::EVERY_CHANNEL } else { &price.channel }) ", "
                                (pages.days(price)) ", " (say::TAXES.to_lowercase()) " " (say::taxes(price.taxes_inside))
                            }
                        }
                    }
                }
            }
        }
        @if may { (pages.forms(item, &currency)) }
        @if !found.history.is_empty() {
            section {
                h2 { (say::HISTORY) }
                ul.lines.story {
                    @for event in &found.history {
                        @let difference = event.difference.clone().unwrap_or_default();
                        li {
                            (pages.locale.brief(event.time_ms, now_ms()))
                            div {
                                (difference.before.as_ref().map_or_else(|| say::NONE.to_owned(), |price| pages.amounts(price))) " → "
                                b { (difference.after.as_ref().map_or_else(|| say::NONE.to_owned(), |price| pages.amounts(price))) }
                                small {
                                    (person(&event.by)) @if !event.decided_by.is_empty() { ", " (person(&event.decided_by)) }
                                    @if !event.reason.is_empty() { ": " (event.reason) }
                                }
                            }
                        }
                    }
                }
            }
        }
    };
    Ok(page(&visitor, item, "/prices", "", main))
}

async fn take(State(pages): State<Pages>, visitor: Visitor, form: Form) -> Result<Response, Response> {
    visitor.may(CHANGE)?;
    let request = form.request().map_err(|reject| refuse(visitor.wants, &reject))?;
    let client = ServiceClient::new(&pages.desk, &visitor);
    let acted = pages.act(&client, &visitor, &request, &form).await;
    let answer = acted.unwrap_or_else(|reject| Flash::refused(say::NOT_SET, &reject));
    pages.desk.flashes.keep(&request, &visitor, answer);
    let place = match form.get("item").trim() {
        "" => "/prices?".to_owned(),
        item => format!("/prices/item?item={}&", encoded(item)),
    };
    Ok(redirect(&format!("{place}{FLASH}={request}")))
}

/// Previews a file's changes, and keeps the file for the button that applies them.
async fn take_file(State(pages): State<Pages>, visitor: Visitor, upload: Upload) -> Result<Response, Response> {
    visitor.may(CHANGE)?;
    let refused = |reject: Reject| refuse(visitor.wants, &reject);
    let wrong = |faults: &dyn std::fmt::Display| {
        let main = html! {
            h1 { (say::WRONG_FILE) }
            p { (upload.name) }
            ul.lines { @for line in faults.to_string().lines() { li { span { (line.trim()) } } } }
            p { a href="/prices" { (say::TITLE) } }
        };
        page(&visitor, say::FILE, "/prices", "", main)
    };
    if upload.file.is_empty() {
        return Ok(wrong(&say::NO_FILE));
    }
    let currency = Currency::entered(&upload.get("currency").trim().to_uppercase()).map_err(refused)?;
    let channel = upload.get("channel").trim().to_lowercase();
    let defaults = Defaults { currency: Some(currency), channel, taxes_inside: upload.get("inside") == "yes" };
    let read = move |opened| file::read(opened, &Options::default(), &defaults);
    let mut sheet = match upload::parse(upload.file.clone(), read).await {
        Ok(sheet) => sheet,
        Err(faults) => return Ok(wrong(&faults)),
    };
    let request = ChangePricesRequest {
        request_id: new_request_id(),
        reason: upload.get("reason").to_owned(),
        check_only: true,
        ..ChangePricesRequest::default()
    };
    let client = ServiceClient::new(&pages.desk, &visitor);
    let look =
        |prices| change::change(&pages.desk, client.credentials(), ChangePricesRequest { prices, ..request.clone() });
    let downloads = upload.get("bad_rows") == "download";
    let checked = file::checked(&mut sheet, downloads || upload.get("skip") == "yes", look).await.map_err(refused)?;
    if downloads {
        return Ok(download("bad-prices", sheet.matched.table.bad_rows(&sheet.faults)));
    }
    let Some((prices, found)) = checked else { return Ok(wrong(&Faults(sheet.faults))) };
    let request = ChangePricesRequest { prices, ..request };
    let change_id = request.request_id.clone();
    {
        let mut drafts = pages.drafts.lock().unwrap_or_else(PoisonError::into_inner);
        if drafts.len() >= DRAFTS {
            drafts.pop_front();
        }
        drafts.push_back((visitor.name().to_owned(), ChangePricesRequest { check_only: false, ..request }));
    }
    let main = html! {
        h1 { (say::would_change(found.differing, found.unchanged)) }
        p { (upload.name) }
        @for note in sheet.matched.notes() { p { small { (note) } } }
        @if found.differing > 0 {
            (pages.differences(&found.differences, found.differing))
            form.go method="post" action="/prices/act" {
                (hidden("book"))
                input type="hidden" name="change" value=(change_id);
                button.main { (say::change(found.differing)) }
                a.button href="/prices" { (say::CANCEL) }
            }
        } @else { p { a href="/prices" { (say::TITLE) } } }
        @if !sheet.faults.is_empty() {
            h2 { (say::SKIPPED) }
            ul.lines { @for line in Faults(sheet.faults).to_string().lines() { li { span { (line.trim()) } } } }
        }
    };
    Ok(page(&visitor, say::PREPARED, "/prices", "", main))
}

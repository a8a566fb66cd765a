//! The form that asks a site for a count.

use desk_base::decisions;
use desk_base::decisions::kinds::{MAX_NOTE, REQUEST_COUNT};
use desk_catalog::items::catalog::{names, pick};
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CountRequest, CountScope};
use stockmesh_types::{Reason, Reject};

use super::{ADDRESS, NEW, request_sites};
use crate::counts::texts as say;

const LINES: &str = "items";
const SITE: Field = Field::site("site", say::SITE).path("node");
const ITEM: Field = Field::hidden("item");
const BINS: Field = Field::text("bins", say::BINS).optional().max_length(8_000).hint(say::BINS_HINT);
const ZONE: Field = Field::text("zone", say::ZONE).optional().max_length(MAX_NOTE);
const ALL: Field = Field::checkbox("all", say::ALL).hint(say::ALL_HINT).path("scope");
const OPEN: Field = Field::checkbox("open", say::SHOW_EXPECTED).hint(say::SHOW_EXPECTED_HINT);
const NOTE: Field = Field::text("reference", say::NOTE).optional().max_length(MAX_NOTE);

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(REQUEST_COUNT)?;
    let editor = Editor::new(&visitor.locale)
        .with(&SITE, visitor.query.get("site"))
        .with_keys(LINES, &ITEM, visitor.query.all("key"))
        .with_lines(LINES, &ITEM);
    render(&visitor, &editor).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(REQUEST_COUNT)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines(LINES, &ITEM);
    if editor.is_saved() {
        match send(&visitor, &editor, &form.request()?).await {
            Ok(node) => return Ok(visitor.finish(ADDRESS, Ok(decisions::sent(&visitor.locale, &node)))),
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor).await
}

fn read(editor: &Editor) -> Result<CountRequest, Reject> {
    let key = |line: &Entries| StockKey { item: line.get(&ITEM).to_owned(), ..StockKey::default() };
    let bins = editor.text(&BINS)?.replace(',', " ").split_whitespace().map(str::to_owned).collect();
    let scope = CountScope { stock_keys: editor.lines().iter().map(key).collect(), bins, zone: editor.text(&ZONE)? };
    Ok(CountRequest {
        scope: (scope != CountScope::default()).then_some(scope),
        all: editor.is_ticked(&ALL),
        open: editor.is_ticked(&OPEN),
        reference: editor.text(&NOTE)?,
    })
}

/// Returns the site.
async fn send(visitor: &Visitor, editor: &Editor, request_id: &str) -> Result<String, Reject> {
    let node = editor.text(&SITE.among(&request_sites(visitor)))?;
    let about = About::CountRequest(read(editor)?);
    decisions::send(&visitor.client(), &node, request_id, about).await?;
    Ok(node)
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let sites = request_sites(visitor);
    if sites.is_empty() {
        return Err(Reject::new(Reason::NotAllowed, say::NO_SITE).into());
    }
    let items: Vec<String> = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
    let names = visitor.desk.readers.read(move |connection| Ok(names(connection, items)?)).await?;
    let hits = pick(&visitor.desk, editor.search_text()).await?;
    let lines = Table::<Entries>::new().column(say::ITEM, |line| {
        let item = line.get(&ITEM);
        names
            .get(item)
            .filter(|name| !name.is_empty())
            .map_or_else(|| Cell::sku(item), |name| Cell::text(name).sku_note(item))
    });
    let details = html! { div.body {
        div.fields { (editor.field(&SITE.among(&sites))) (editor.field(&NOTE)) }
        (editor.field(&OPEN))
    } };
    let scope = html! { div.body { div.fields { (editor.field(&BINS)) (editor.field(&ZONE)) } (editor.field(&ALL)) } };
    let content = html! {
        (card(say::DETAILS, details))
        (card(say::SCOPE, scope))
        (card(say::ITEMS, html! { (editor.lines_table(lines)) (editor.picker(say::PICK, &hits)) }))
        (editor.savebar(say::REQUEST_EFFECT, say::REQUEST))
    };
    Ok(visitor.page(Head::new(say::REQUEST), editor.form(NEW, content)))
}

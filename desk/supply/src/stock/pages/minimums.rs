//! The form that gives several items the same minimum at one site.

use desk_catalog::items::catalog;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_office_proto::v1::{SetStockMinimumsRequest, StockMinimum};
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::components::{ItemFacts, SITE, item_cell};
use super::{levels, texts as say};
use crate::stock::{SET_MINIMUMS, set_minimums};

pub const ADDRESS: &str = "/stock/minimums";
const LINES: &str = "minimums";
const ITEM: Field = Field::hidden("item");
const MINIMUM: Field = Field::number("quantity", say::MINIMUM, 0, MAX_QUANTITY).hint(say::MINIMUM_HINT);

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET_MINIMUMS)?;
    let sites = visitor.open_sites(SET_MINIMUMS);
    let site = if let [only] = sites.as_slice() { only.as_str() } else { visitor.query.get("site") };
    let editor = Editor::new(&visitor.locale)
        .with(&SITE, site)
        .with_keys(LINES, &ITEM, visitor.query.all("key"))
        .with_lines(LINES, &ITEM);
    render(&visitor, &editor).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_MINIMUMS)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines(LINES, &ITEM);
    if editor.is_saved() {
        match save(&visitor, &editor).await {
            Ok(flash) => {
                return Ok(visitor.finish(&address(levels::ADDRESS, &[("site", editor.get(&SITE))]), Ok(flash)));
            }
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor).await
}

async fn save(visitor: &Visitor, editor: &Editor) -> Result<Flash, Reject> {
    let node = editor.text(&SITE.among(&visitor.open_sites(SET_MINIMUMS)))?;
    let quantity = Some(editor.number(&MINIMUM)?);
    let minimums: Vec<StockMinimum> = editor
        .lines()
        .iter()
        .map(|line| StockMinimum { item: line.get(&ITEM).to_owned(), node: node.clone(), quantity })
        .collect();
    if minimums.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_LINES));
    }
    let answer = set_minimums(&visitor.client(), SetStockMinimumsRequest { minimums }).await?;
    Ok(Flash::done(say::minimums_changed(answer.changed)))
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let (site, sites) = (editor.get(&SITE), visitor.open_sites(SET_MINIMUMS));
    let items: Vec<String> = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
    let facts = ItemFacts::read(&visitor.desk, items, vec![site.to_owned()]).await?;
    let hits = catalog::pick(&visitor.desk, editor.search_text()).await?;
    let (available, minimum) = (say::available_at(&visitor.locale.site(site)), say::CURRENT_MINIMUM);
    let mut lines =
        Table::<Entries>::new().column(say::ITEM, |line| item_cell(line.get(&ITEM), facts.name(line.get(&ITEM))));
    if !site.is_empty() {
        lines =
            lines.column(available.as_str(), |line| facts.available(line.get(&ITEM), site)).column(minimum, |line| {
                facts.level(line.get(&ITEM), site).and_then(|level| level.minimum).map(Cell::number).unwrap_or_default()
            });
    }
    let content = html! {
        (card(say::NEW_MINIMUM, html! { div.body { div.fields { (editor.field(&SITE.among(&sites))) (editor.field(&MINIMUM)) } } }))
        (card(say::ITEMS, html! { (editor.lines_table(lines)) (editor.picker(say::PICK, &hits)) }))
        (editor.savebar(say::MINIMUMS_EFFECT, say::SET_MINIMUMS))
    };
    Ok(visitor.page(Head::new(say::SET_MINIMUMS), editor.form(ADDRESS, content)))
}

//! The form that requests a transfer. A store manager requests goods for their own site; a planner for any.

use desk_base::sales::today;
use desk_catalog::items::catalog;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Column, Editor, Entries, Field, Head, Reply, Table, card, card_with};
use maud::html;
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{CreateTransferRequest, Transfer, TransferLine};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::components::{ItemFacts, active_sites, coming_date, item_cell};
use super::size_grid::{self, SizeGrid};
use super::texts as say;
use super::transfer::{self, EXPECTED};

pub const ADDRESS: &str = "/transfers/new";
pub const CREATE: &str = "stockmesh.coordinator.v1.TransferService/CreateTransfer";

// Fields are named as in the coordinator's `Transfer`, so that its refusals mark them.
const LINES: &str = "lines";
const NUMBER: Field = Field::text("transfer_id", say::NUMBER).max_length(50).hint(say::NUMBER_HINT);
const SOURCE: Field = Field::site("source_node", say::FROM);
const DESTINATION: Field = Field::site("destination_node", say::TO);
const ITEM: Field = Field::hidden("item");
const QUANTITY: Field = Field::number("quantity", say::QUANTITY, 1, MAX_QUANTITY);

/// Days until a transfer is expected, unless somebody says otherwise.
const USUAL_DAYS: i64 = 2;

/// A number such as `TR-261214-3F9A2`. It is random rather than the next, so that two open forms don't suggest the same.
fn suggested_number(visitor: &Visitor) -> String {
    let (date, random) = (today(&visitor.desk).to_string().replace('-', ""), new_request_id().to_uppercase());
    format!("TR-{}-{}", &date[2..], &random[random.len() - 5..])
}

/// The address of the form, filled in. `None`: there are no units, or the visitor may not request them.
pub fn link(visitor: &Visitor, item: &str, (from, to): (&str, &str), units: i64) -> Option<String> {
    let href = address(ADDRESS, &[("key", item), ("from", from), ("site", to), ("units", &units.to_string())]);
    (units > 0 && visitor.client().may_at(CREATE, to)).then_some(href)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CREATE)?;
    let (own, site) = (visitor.open_sites(CREATE), visitor.query.get("site"));
    let destination = if let [only] = own.as_slice() { only.as_str() } else { site };
    // A manager who looks at another site's stock wants goods from there.
    let source = if destination == site { visitor.query.get("from") } else { site };
    let editor = Editor::new(&visitor.locale)
        .with(&NUMBER, suggested_number(&visitor))
        .with(&EXPECTED, today(&visitor.desk).plus_days(USUAL_DAYS).to_string())
        .with(&SOURCE, source)
        .with(&DESTINATION, destination)
        .with_keys(LINES, &ITEM, visitor.query.all("key"))
        .with_lines(LINES, &ITEM);
    let editor = match visitor.query.get("units") {
        "" => editor,
        units => editor.with(&Field::hidden("lines[0].quantity"), units).with_lines(LINES, &ITEM),
    };
    render(&visitor, &editor).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CREATE)?;
    let editor = Editor::submitted(&visitor.locale, &size_grid::applied(&form)).with_lines(LINES, &ITEM);
    if editor.is_saved() {
        let request_id = form.request()?;
        match save(&visitor, &editor, request_id).await {
            Ok(()) => {
                return Ok(
                    visitor.finish(&transfer::link(editor.get(&NUMBER)), Ok(Flash::done(say::TRANSFER_REQUESTED)))
                );
            }
            Err(reject) => {
                let field = reject.field.trim_start_matches("transfer.").to_owned();
                editor.refuse(reject.field(field));
            }
        }
    }
    render(&visitor, &editor).await
}

fn read(visitor: &Visitor, editor: &Editor) -> Result<Transfer, Reject> {
    let mut transfer = Transfer {
        source_node: editor.text(&SOURCE.among(&active_sites(visitor)))?,
        destination_node: editor.text(&DESTINATION.among(&visitor.open_sites(CREATE)))?,
        expected_date: coming_date(editor, &EXPECTED, &today(&visitor.desk).to_string())?,
        transfer_id: editor.text(&NUMBER)?,
        ..Default::default()
    };
    for (line, entries) in (1..).zip(editor.lines()) {
        let stock_key = Some(StockKey { item: entries.text(&ITEM)?, grade: Grade::New.into(), ..Default::default() });
        transfer.lines.push(TransferLine {
            line,
            stock_key,
            quantity: entries.number(&QUANTITY)?,
            ..Default::default()
        });
    }
    if transfer.lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_LINES));
    }
    Ok(transfer)
}

async fn save(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<(), Reject> {
    let (client, request) =
        (visitor.client(), CreateTransferRequest { request_id, transfer: Some(read(visitor, editor)?) });
    ask!(client, coordinator, TransferServiceClient::create_transfer, request)
        .await
        .map(drop)
        .map_err(transfer::reworded)
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let sites = [editor.get(&SOURCE).to_owned(), editor.get(&DESTINATION).to_owned()];
    let items: Vec<String> = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
    let facts = &ItemFacts::read(&visitor.desk, items, sites.to_vec()).await?;
    let hits = catalog::pick(&visitor.desk, editor.search_text()).await?;
    let grid = SizeGrid::read(&visitor.desk, editor, &Vec::from_iter(hits.iter().map(|hit| hit.key.clone()))).await?;
    let labels = sites.each_ref().map(|site| say::available_at(&visitor.locale.site(site)));
    let mut lines =
        Table::<Entries>::new().column(say::ITEM, move |line| item_cell(line.get(&ITEM), facts.name(line.get(&ITEM))));
    for (site, label) in sites.iter().zip(&labels).filter(|(site, _)| !site.is_empty()) {
        lines = lines.column(label.as_str(), move |line| facts.available(line.get(&ITEM), site));
    }
    let lines = lines.column(Column::page_only(QUANTITY.label).class("number short"), |line| line.cell(&QUANTITY));
    let (sources, destinations) = (active_sites(visitor), visitor.open_sites(CREATE));
    let fields = [SOURCE.among(&sources), DESTINATION.among(&destinations), EXPECTED, NUMBER];
    let update =
        html! { @if !editor.lines().is_empty() { button.last name="do" value="update" { (say::SHOW_AVAILABLE) } } };
    let content = html! {
        (card(say::DETAILS, html! { div.body { div.fields { @for field in &fields { (editor.field(field)) } } } }))
        (card_with(say::ITEMS, update, html! { (grid.render(editor)) (editor.lines_table(lines)) (editor.picker_with(say::PICK, grid.offers(), &hits)) }))
        (editor.savebar(say::REQUEST_EFFECT, say::REQUEST_TRANSFER))
    };
    Ok(visitor.page(Head::new(say::NEW_TRANSFER), editor.form(ADDRESS, content)))
}

//! Import of a price file: the form, and the preview whose button applies it.
//!
//! The pages link to Imports instead; this address stays because release 0.2.0 offered it.

use bytes::Bytes;
use kit::fleet::Stash;
use kit::web::request::Visitor;
use kit::web::upload::{self, Upload};
use kit::web::{Editor, Field, Head, Reply, card, download, post_form};
use maud::{Html, html};
use prost::Message as _;
use stockmesh_proto::desk::v1::ChangePricesRequest;
use stockmesh_service::request::new_request_id;
use stockmesh_sheets::Options;
use stockmesh_sheets::prices::Defaults;
use stockmesh_tables::Faults;
use stockmesh_types::{Reason, Reject};

use super::form::{CHANNEL, CURRENCY, INSIDE, REASON, read_currency};
use super::{CHANGE, currency, differences};
use crate::prices::{change, file, texts as say};

pub const ADDRESS: &str = "/prices/file";
/// Previewed changes, by id and person.
const DRAFTS: Stash<Bytes> = Stash::of_bytes("price draft", 12 * 3_600_000, 8);

const FILE: Field = Field::upload("file", say::FILE, ".csv,.xlsx,.txt").hint(say::FILE_HINT);
const SKIP: Field = Field::checkbox("skip", say::SKIP);

/// The change that a visitor previewed.
pub async fn draft(visitor: &Visitor, change_id: &str) -> Result<ChangePricesRequest, Reject> {
    let found = DRAFTS.get(&visitor.desk, &format!("{change_id} {}", visitor.name())).await?;
    let found = found.and_then(|encoded| ChangePricesRequest::decode(encoded).ok());
    found.ok_or_else(|| Reject::new(Reason::UnknownPriceChange, say::LOST))
}

async fn keep(visitor: &Visitor, request: ChangePricesRequest) -> Result<(), Reject> {
    let key = format!("{} {}", request.request_id, visitor.name());
    DRAFTS.put(&visitor.desk, &key, request.encode_to_vec().into()).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let editor = Editor::new(&visitor.locale).with(&CURRENCY, currency(&visitor).await?).with(&INSIDE, "yes");
    render(&visitor, &editor, html! {})
}

fn render(visitor: &Visitor, editor: &Editor, problems: Html) -> Reply {
    let content = html! {
        section.card {
            h2.unseen { (say::FILE) }
            div.body { div.fields { @for field in [FILE, REASON, CURRENCY, CHANNEL, INSIDE, SKIP] { (editor.field(&field)) } } }
            footer {
                button.main { (say::PREVIEW) }
                button name="bad_rows" value="download" formnovalidate { (say::BAD_ROWS) }
                small { (say::NOTHING_YET) }
            }
        }
        (problems)
    };
    Ok(visitor.page(Head::new(say::IMPORT), editor.form(ADDRESS, content)))
}

fn problems(title: &str, faults: &Faults) -> Html {
    card(title, html! { ul.rows { @for line in faults.to_string().lines() { li { (line.trim()) } } } })
}

/// Previews a file's changes, and keeps the file for the button that applies them.
pub async fn preview(visitor: Visitor, upload: Upload) -> Reply {
    visitor.may(CHANGE)?;
    let editor = Editor::submitted(&visitor.locale, &upload.form);
    let refuse = |reject: Reject, problems: Html| {
        editor.refuse(reject);
        render(&visitor, &editor, problems)
    };
    let of_file = |message: String| editor.blame(&FILE, Reject::new(Reason::InvalidValue, message));
    let wrong_file = |faults: Faults| refuse(of_file(say::wrong_file(&upload.name)), problems(say::PROBLEMS, &faults));
    let currency = match read_currency(&editor) {
        _ if upload.file.is_empty() => return refuse(of_file(say::NO_FILE.to_owned()), html! {}),
        Ok(currency) => Some(currency),
        Err(reject) => return refuse(reject, html! {}),
    };
    let defaults =
        Defaults { currency, channel: editor.get(&CHANNEL).to_lowercase(), taxes_inside: editor.is_ticked(&INSIDE) };
    let read = move |opened| file::read(opened, &Options::default(), &defaults);
    let mut sheet = match upload::parse(upload.file.clone(), read).await {
        Ok(sheet) => sheet,
        Err(faults) => return wrong_file(faults),
    };
    let request = ChangePricesRequest {
        request_id: new_request_id(),
        reason: editor.get(&REASON).to_owned(),
        ..Default::default()
    };
    let check = |prices| {
        change::change(
            &visitor.desk,
            &visitor.credentials,
            ChangePricesRequest { prices, check_only: true, ..request.clone() },
        )
    };
    let downloads = upload.form.get("bad_rows") == "download";
    let (prices, found) = match file::checked(&mut sheet, downloads || editor.is_ticked(&SKIP), check).await {
        Err(reject) => return refuse(reject, html! {}),
        Ok(_) if downloads => return Ok(download("bad-prices", sheet.matched.table.bad_rows(&sheet.faults))),
        Ok(None) => return wrong_file(Faults(sheet.faults)),
        Ok(Some(checked)) => checked,
    };
    let buttons = html! {
        a.button href="/prices" { (say::CANCEL) }
        @if found.differing > 0 { button.main name="do" value="book" { (say::change(found.differing)) } }
    };
    let main = html! {
        (card(&say::would_change(found.differing, found.unchanged), html! {
            @if found.differing > 0 { (differences(&visitor.locale, &found)) }
            footer {
                small { @for note in sheet.matched.notes() { (note) br; } (say::limit(&visitor.client())) }
                (post_form("/prices/act", &[("change", &request.request_id)], buttons))
            }
        }))
        @if !sheet.faults.is_empty() { (problems(say::SKIPPED, &Faults(sheet.faults))) }
    };
    keep(&visitor, ChangePricesRequest { prices, ..request }).await?;
    Ok(visitor.page(Head::new(say::PREVIEW_TITLE).line(&upload.name), main))
}

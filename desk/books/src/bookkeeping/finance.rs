//! Calls to finance as all these pages make them: whole lists, documents' ids, and refusals for people.
//!
//! Must not know: any page.

use kit::web::problem::without_command;
use kit::web::request::Visitor;
use kit::web::{Editor, Field, Head, Refusal};
use maud::html;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::texts as say;

/// Finance's largest page.
pub(super) const PAGE_SIZE: i32 = 1_000;
/// Characters at the end of a request id that are random.
const RANDOM_TAIL: usize = 12;
/// A document that is dated further ahead has a mistyped year.
const MAX_DAYS_AHEAD: i64 = 366;

/// The first rows of one of finance's lists.
pub(super) struct Gathered<R> {
    pub rows: Vec<R>,
    /// The list has more rows.
    pub is_cut: bool,
}

/// Calls a method of finance, and waits as long as people wait for a page.
macro_rules! read {
    ($client:expr, $stub:ident :: $method:ident, $message:expr) => {
        kit::web::service_client::soon(kit::ask!($client, finance, $stub::$method, $message))
    };
}

/// Reads at most `$pages` pages of a list, whose rows are in the response's field `$rows`.
macro_rules! gather {
    ($client:expr, $stub:ident :: $method:ident, $message:expr, $rows:ident, $pages:expr) => {
        async {
            let (mut message, mut rows) = ($message, Vec::new());
            message.page_size = $crate::bookkeeping::finance::PAGE_SIZE;
            for _ in 0..$pages {
                let page = $crate::bookkeeping::finance::read!($client, $stub::$method, message.clone()).await?;
                rows.extend(page.$rows);
                message.page_token = page.next_page_token;
                if message.page_token.is_empty() {
                    break;
                }
            }
            let is_cut = !message.page_token.is_empty();
            Ok::<_, stockmesh_types::Reject>($crate::bookkeeping::finance::Gathered { rows, is_cut })
        }
    };
}

pub(super) use {gather, read};

/// Whether the desk has a finance, and the visitor may call its method.
pub(crate) fn may(visitor: &Visitor, method: &str) -> bool {
    !visitor.desk.config.finance.is_empty() && visitor.client().may(method)
}

/// Ends a handler unless [`may`] holds.
pub(crate) fn admit(visitor: &Visitor, method: &str) -> Result<(), Refusal> {
    visitor.may(method)?;
    if visitor.desk.config.finance.is_empty() {
        return Err(visitor.page(Head::new(say::FINANCE).line(say::NO_FINANCE), html! {}).into());
    }
    Ok(())
}

pub(crate) fn today(visitor: &Visitor) -> String {
    visitor.locale.date(now_ms())
}

/// Reads the date of a document. Finance would post to any future month, where nobody looks.
pub(crate) fn read_date(visitor: &Visitor, editor: &Editor, field: &Field<'_>) -> Result<String, Reject> {
    let date = editor.text(field)?;
    if is_far_ahead(&date, &today(visitor)) {
        return Err(editor.blame(field, Reject::new(Reason::InvalidValue, say::FAR_AHEAD)));
    }
    Ok(date)
}

fn is_far_ahead(date: &str, today: &str) -> bool {
    let days = |text: &str| BusinessDate::parse(text).ok().map(BusinessDate::days);
    days(date).zip(days(today)).is_some_and(|(date, today)| date - today > MAX_DAYS_AHEAD)
}

/// The id of the document that a request creates. A form that is sent twice names the same document, which finance books once.
pub(crate) fn document_id(prefix: &str, request_id: &str) -> String {
    let tail = request_id.get(request_id.len().saturating_sub(RANDOM_TAIL)..).unwrap_or(request_id);
    format!("{prefix}-{}", tail.to_uppercase())
}

/// A refusal for a form: without commands, and with its field named from within the request's document.
pub fn plain(reject: Reject) -> Reject {
    let inner = reject.field.split_once('.').filter(|(outer, _)| !outer.contains('['));
    let field = inner.map_or(reject.field.as_str(), |(_, inner)| inner).to_owned();
    Reject { message: without_command(&reject.message).to_owned(), field, reason: reject.reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_is_dated_at_most_a_year_ahead() {
        let dates = ["", "2020-01-01", "2027-12-31", "2062-01-01"];
        assert_eq!(dates.map(|date| is_far_ahead(date, "2026-12-31")), [false, false, false, true]);
    }

    #[test]
    fn a_refusal_names_no_command_and_finds_its_line() {
        let message = "the chart has no account \"X\": `stockmesh-finance journals chart` lists what there is";
        let reject = plain(Reject::new(Reason::UnknownAccount, message).field("journal.lines[1].account"));
        assert_eq!((&*reject.message, &*reject.field), ("the chart has no account \"X\"", "lines[1].account"));
        assert_eq!(plain(reject.clone()).field, reject.field);
    }
}

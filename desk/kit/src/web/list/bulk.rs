//! Actions on the ticked rows of a list: tick boxes and the bar of buttons, and the outcome of their POST.
//!
//! The style sheet shows the bar and counts the ticks, so no script is needed. Must not know: any action.

use axum::response::Response;
use futures::future::join_all;
use maud::{Html, html};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::{Controls, ListPage};
use crate::web::flash::Flash;
use crate::web::request::{Form, Visitor, address, pairs};
use crate::web::table::Grid;
use crate::web::{Icon, hidden, texts};

/// Field of the ticked keys.
const KEY: &str = "key";
/// Field with the list's query, to return to.
const LIST: &str = "list";
/// Most rows of one action. Their calls run side by side.
const MAX_TICKED: usize = 200;

pub(super) type KeyOf<'a, R> = Box<dyn Fn(&R) -> String + Send + Sync + 'a>;

/// The form around a list with tick boxes.
pub(super) struct BulkForm {
    pub action: String,
    buttons: Html,
}

impl<'a, R> ListPage<'a, R> {
    /// Gives each row a tick box, unless its `key` is empty. `buttons` post the ticked keys to `action`, as the repeated field `key`. The table is
    /// then within a form, so its cells can't have forms.
    #[must_use]
    pub fn bulk(mut self, action: &str, key: impl Fn(&R) -> String + Send + Sync + 'a, buttons: Html) -> Self {
        self.key = Some(Box::new(key));
        self.controls.bulk = Some(BulkForm { action: action.to_owned(), buttons });
        self
    }
}

impl Controls<'_> {
    /// The current page, with all rows ticked or none.
    fn ticking(&self, select: &str) -> String {
        let mut parameters = self.query.kept(&[]);
        parameters.extend(self.query.fields().filter(|(name, _)| ["back", "page_token"].contains(name)));
        parameters.push(("select", select));
        address(self.path, &parameters)
    }

    pub(super) fn add_ticks(&self, grid: &mut Grid<'_>, keys: &[String]) {
        let is_ticked = self.query.get("select") == "page";
        let mut ticks = Vec::new();
        for (key, cells) in keys.iter().zip(&grid.rows) {
            let name = cells.first().map(|cell| cell.plain(self.locale)).filter(|name| !name.is_empty());
            let label = texts::select(name.as_ref().unwrap_or(key));
            ticks.push(html! {
                @if !key.is_empty() { label { input type="checkbox" name=(KEY) value=(key) aria-label=(label) checked[is_ticked]; } }
            });
        }
        grid.ticks =
            Some((html! { a href=(self.ticking("page")) aria-label=(texts::SELECT_PAGE) { (Icon::BOX) } }, ticks));
    }

    pub(super) fn bulk_bar(&self) -> Html {
        let list = address("", &self.query.kept(&[]));
        html! {
            @if let Some(bulk) = &self.bulk {
                (hidden(&[("request", &new_request_id()), (LIST, list.trim_start_matches('?'))]))
                div.bulk role="group" aria-label=(texts::BULK) {
                    p { b { (texts::SELECTED) } }
                    (bulk.buttons)
                    a.button.bare.square href=(self.ticking("")) aria-label=(texts::CLEAR_SELECTION) { (Icon::CROSS) }
                }
            }
        }
    }
}

impl Visitor {
    /// Ends the POST of a list's bulk action: runs `act` for each ticked key, and returns to the list at `path` with a report. `act` also gets the
    /// key's position, to derive its request id from the form's. `done` words the number of successes.
    pub async fn finish_bulk<F: Future<Output = Result<(), Reject>>>(
        &self,
        form: &Form,
        path: &str,
        act: impl Fn(usize, String) -> F,
        done: impl Fn(usize) -> String,
    ) -> Response {
        let keys: Vec<String> = form.all(KEY).map(str::to_owned).collect();
        let outcome = if keys.is_empty() || keys.len() > MAX_TICKED {
            Err(Reject::new(Reason::InvalidValue, texts::tick_rows(MAX_TICKED)))
        } else {
            let calls: Vec<F> = keys.iter().cloned().enumerate().map(|(at, key)| act(at, key)).collect();
            let answers = join_all(calls).await;
            Ok(Flash::report(&keys.into_iter().zip(answers).collect::<Vec<_>>(), done))
        };
        self.finish(&Form(pairs(form.get(LIST)).collect()).address_with(path, &[]), outcome)
    }
}

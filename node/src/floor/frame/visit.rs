//! A person's request for a page that may be refused, and the parts that such pages share.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use axum::routing::{MethodRouter, get};
use maud::{Html, html};
use stockmesh_types::{Reason, Reject};

use super::page::{Head, page, refused, step};
use crate::floor::jobs::Line;
use crate::floor::people::Person;
use crate::floor::texts::Texts;
use crate::floor::{Floor, query};
use crate::writer::View;

/// A row of [`crate::floor::lists::links`]: address, name, remark and figure.
pub(in crate::floor) type Link = (String, String, String, String);

/// A person's request for a page.
pub(in crate::floor) struct Visit {
    pub floor: Arc<Floor>,
    pub person: Person,
    pub headers: HeaderMap,
    pub uri: Uri,
    pub t: &'static Texts,
}

impl Visit {
    pub fn query(&self, name: &str) -> String {
        query(&self.uri, name)
    }

    pub fn may(&self, method: &str) -> bool {
        self.floor.may(&self.person, method)
    }

    pub async fn look<T: Send + 'static>(
        &self,
        method: &str,
        look: impl FnOnce(&View<'_>) -> Result<T, Reject> + Send + 'static,
    ) -> Result<T, Reject> {
        self.floor.look(&self.person, method, look).await
    }

    /// Gives goods the item master's names and pictures.
    pub async fn describe(&self, goods: Vec<&mut Line>) {
        let shown = goods.into_iter().map(|line| (line.item.as_str(), &mut line.name, &mut line.appearance)).collect();
        self.floor.describe(&self.person, shown).await;
    }

    pub fn page(&self, title: &str, main: &Html, foot: &Html) -> Response {
        page(&self.floor, &self.person, Head { title, ..Head::default() }, main, foot)
    }
}

/// The route of a page that may be refused.
pub(in crate::floor) fn shows<Drawn: Future<Output = Result<Response, Reject>> + Send + 'static>(
    draw: fn(Visit) -> Drawn,
) -> MethodRouter<Arc<Floor>> {
    get(move |State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri| async move {
        let visit = Visit { floor: Arc::clone(&floor), person: person.clone(), headers, uri, t: person.texts };
        draw(visit).await.unwrap_or_else(|mut reject| {
            // The access table speaks of methods.
            if reject.reason == Reason::NotAllowed {
                reject.reason = Reason::NeedsManager;
            }
            refused(&floor, &person, &reject)
        })
    })
}

/// The hidden fields of a step's form.
pub(in crate::floor) fn fields(what: &str, then: &str, values: &[(&str, &str)]) -> Html {
    html! { (step(what, then)) @for (name, value) in values { input type="hidden" name=(name) value=(value); } }
}

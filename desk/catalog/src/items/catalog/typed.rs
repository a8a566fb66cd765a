//! A form's field for one item, in which people type its name, its SKU or its barcode.

use axum::response::{Html, IntoResponse as _};
use kit::Desk;
use kit::web::request::Visitor;
use kit::web::{Field, Hit, MAX_HITS, Reply};
use maud::html;
use stockmesh_types::{Reason, Reject};

use super::{Among, FIND, hits, pick, resolve_skus};

pub(super) const SUGGESTIONS: &str = "/items/suggestions";

/// Read it with [`typed_item`].
pub const fn item_field<'a>(name: &'a str, label: &'a str) -> Field<'a> {
    Field::text(name, label).suggested_by(SUGGESTIONS)
}

pub(super) async fn suggestions(visitor: Visitor) -> Reply {
    visitor.may(FIND)?;
    let text: String = visitor.query.get("q").chars().take(200).collect();
    let found = hits(&visitor.desk, &text, Among::Stocked).await?;
    let options = html! { @for hit in found.iter().take(MAX_HITS) { option value=(visitor.locale.sku(&hit.key)) { (hit.title) } } };
    Ok(Html(options.into_string()).into_response())
}

/// The id of the one item that a text names; empty for an empty text.
pub async fn typed_item(desk: &Desk, text: &str) -> Result<String, Reject> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(String::new());
    }
    let (found, mut ids) = (pick(desk, text).await?, [text.to_owned(), text.to_ascii_uppercase()]);
    resolve_skus(desk, ids.iter_mut().collect()).await?;
    only_match(text, &ids, &found).map(|hit| hit.key.clone())
}

/// `ids`: the items that have the text as their SKU, which win over all that have it in their names.
fn only_match<'a>(text: &str, ids: &[String], found: &'a [Hit]) -> Result<&'a Hit, Reject> {
    let by_sku = ids.iter().find_map(|id| found.iter().find(|hit| hit.key == *id));
    let message = match (by_sku, found) {
        (Some(hit), _) | (None, [hit]) => return Ok(hit),
        (None, []) => format!("no item has “{text}” in its name, SKU or barcode"),
        (None, [one, other, ..]) => {
            format!("several items match “{text}”, such as “{}” and “{}”: choose one", one.title, other.title)
        }
    };
    Err(Reject::new(Reason::UnknownItem, message).field("item"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_names_the_item_with_that_sku_or_else_its_only_match() {
        let hit = |key: &str| Hit { key: key.into(), title: key.into(), note: String::new(), href: String::new() };
        let found = [hit("TEAPOT"), hit("TEA")];
        let named = |id: &str, found| only_match("tea", &[id.to_owned()], found).map(|hit| hit.key.as_str());
        assert_eq!((named("TEA", &found), named("tea", &found[..1])), (Ok("TEA"), Ok("TEAPOT")));
        assert!(named("tea", &found).unwrap_err().message.starts_with("several items"));
        assert!(named("tea", &[]).unwrap_err().message.starts_with("no item"));
    }
}

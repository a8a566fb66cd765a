//! The list of routing rules, in their order.
//!
//! Must not know: the form of a rule.

use kit::web::request::{Form, Visitor, address};
use kit::web::{Icon, Reply, post_form};
use maud::{Html, html};
use stockmesh_types::Reject;

use super::{form_link, gone, saved, tabbed};
use crate::routing::draft::Draft;
use crate::routing::review::hidden_rule;
use crate::routing::{READ, RULE, RULES, SET};

const LINE: &str = "The first rule that fits an order says where it ships from.";
const OTHERS: &str =
    "An order that fits no rule ships from the cheapest sites, then in the fewest parcels, then from the nearest.";

/// Buttons that move an entry of a list past its neighbours, or remove it. They name the neighbour, so a repeat changes nothing more.
pub fn order_buttons(names: &[&str], at: usize, title: &str) -> Html {
    html! {
        button.bare.square name="before" value=[at.checked_sub(1).map(|at| names[at])] disabled[at == 0] aria-label={ "Move up: " (title) } { (Icon::ASCENDING) }
        button.bare.square name="after" value=[names.get(at + 1)] disabled[at + 1 == names.len()] aria-label={ "Move down: " (title) } { (Icon::DESCENDING) }
        button.bare.square name="remove" value="yes" aria-label={ "Remove " (title) } { (Icon::CROSS) }
    }
}

/// Carries out a button of [`order_buttons`] on the entry with this name.
pub fn reorder<T>(list: &mut Vec<T>, key: fn(&T) -> &String, name: &str, form: &Form) -> Result<(), Reject> {
    let place = |list: &[T], name: &str| list.iter().position(|one| key(one) == name).ok_or_else(gone);
    let at = place(list, name)?;
    let entry = list.remove(at);
    match (form.get("before"), form.get("after")) {
        _ if !form.get("remove").is_empty() => {}
        ("", after) => list.insert(place(list, after)? + 1, entry),
        (before, _) => list.insert(place(list, before)?, entry),
    }
    Ok(())
}

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let draft = Draft::load(&visitor).await?;
    let rules = &draft.data.rules;
    let names: Vec<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
    let content = html! { div.card {
        @if !rules.is_empty() { ol.rows.roomy.alone {
            @for (at, rule) in rules.iter().enumerate() { li {
                span.mark { (at + 1) }
                div.what {
                    (form_link(&draft, &address(RULE, &[("rule", &rule.name)]), &rule.name))
                    p { (draft.names.rule(&draft.data, rule)) }
                    @if let Some(warning) = hidden_rule(rules, at) { p.care { (Icon::WARNING) " " (warning) } }
                }
                @if draft.may_edit { (post_form(RULES, &[("rule", &rule.name)], order_buttons(&names, at, &rule.name))) }
            } }
        } }
        div.body { p.quiet { @if rules.is_empty() { "There are no rules yet. " } (OTHERS) } }
    } };
    Ok(tabbed(&visitor, &draft, LINE, html! { a.button.main href=(RULE) { "Add a rule" } }, content))
}

pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let outcome = async {
        let mut data = draft.data.clone();
        reorder(&mut data.rules, |rule| &rule.name, form.get("rule"), &form)?;
        draft.save(&visitor, data).await.map(|()| saved())
    };
    Ok(visitor.finish(RULES, outcome.await))
}

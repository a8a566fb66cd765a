//! The roles of an account as a form: a checkbox with a sentence for each, and the sites or the channel to which it is held.

use kit::web::{Editor, Field, row};
use maud::{Markup, html};
use stockmesh_desk_core::accounts::AccountRole;
use stockmesh_types::{Reason, Reject};

use super::say;

const fn sites(name: &'static str, label: &'static str) -> Field<'static> {
    Field::text(name, label).optional().max_length(4_000).hint(say::SITES_HINT)
}

/// Roles that can be held to sites or to a channel, with the field for that.
const SCOPES: [(&str, Field); 5] = [
    ("shop", Field::text("channel", say::SHOP_CHANNEL).optional().hint(say::CHANNEL_HINT)),
    ("point-of-sale", sites("point-of-sale-at", say::TILL_SITES)),
    ("associate", sites("associate-at", say::ASSOCIATE_SITES)),
    ("store-manager", sites("store-manager-at", say::MANAGER_SITES)),
    ("loss-prevention", sites("loss-prevention-at", say::LOSS_SITES)),
];

fn scope(word: &str) -> Option<Field<'static>> {
    SCOPES.into_iter().find(|(known, _)| *known == word).map(|(_, field)| field)
}

/// Fills a form with an account's roles.
pub fn fill(mut editor: Editor, held: &[String]) -> Editor {
    for (word, title, _) in say::ROLES {
        let is_everywhere = held.iter().any(|role| role == word);
        let places: Vec<&str> = held.iter().filter_map(|role| role.strip_prefix(word)?.strip_prefix('@')).collect();
        if is_everywhere || !places.is_empty() {
            editor = editor.with(&Field::checkbox(word, title), "yes");
        }
        if let Some(field) = scope(word).filter(|_| !is_everywhere) {
            editor = editor.with(&field, places.join(", "));
        }
    }
    editor
}

/// The ticked roles, as accounts write them. None is refused: a change would read that as "unchanged".
pub fn read(editor: &Editor) -> Result<Vec<String>, Reject> {
    let mut roles = Vec::new();
    for (word, title, _) in say::ROLES {
        if !editor.is_ticked(&Field::checkbox(word, title)) {
            continue;
        }
        let Some(field) = scope(word).filter(|field| !editor.get(field).is_empty()) else {
            roles.push(word.to_owned());
            continue;
        };
        for place in editor.text(&field)?.split(',').map(str::trim) {
            let role = format!("{word}@{place}");
            if AccountRole::parse(&role).is_none() {
                return Err(editor.blame(&field, Reject::new(Reason::InvalidValue, say::not_a_code(place))));
            }
            roles.push(role);
        }
    }
    if roles.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_ROLE).field("roles"));
    }
    Ok(roles)
}

/// The fields, for a card. A role that doesn't suit this kind of account appears only while it is ticked, so that saving keeps it.
pub fn fields(editor: &Editor, is_system: bool) -> Markup {
    let suits = |word: &str| match word {
        "owner" => !is_system,
        "shop" | "order-router" | "point-of-sale" => is_system,
        _ => true,
    };
    html! {
        div.body {
            @for (word, title, about) in say::ROLES {
                @let tick = Field::checkbox(word, title).hint(about);
                @if suits(word) || editor.is_ticked(&tick) {
                    @if let Some(field) = scope(word) {
                        div.fields { (editor.field(&tick)) (editor.field(&field)) }
                    } @else {
                        (editor.field(&tick))
                    }
                }
            }
        }
    }
}

/// Roles with their sentences, for a card that can't change them.
pub fn list(held: &[String]) -> Markup {
    html! {
        ul.rows { @for (title, about) in held.iter().map(|word| say::role(word)) { (row(html! { b { (title) } }, about, "")) } }
    }
}

#[cfg(test)]
mod tests {
    use kit::web::locale::Locale;

    use super::*;

    fn filled(roles: &[&str]) -> Editor {
        let held: Vec<String> = roles.iter().map(|role| (*role).to_owned()).collect();
        fill(Editor::new(&Locale::default()), &held)
    }

    #[test]
    fn saving_an_untouched_form_keeps_the_roles() {
        let mixed = ["order-router", "associate@dc-1", "associate@store-1", "store-manager@store-2", "buyer"];
        for roles in [&mixed[..], &["owner"], &["shop@web"], &["loss-prevention"]] {
            assert_eq!(read(&filled(roles)).unwrap(), roles);
        }
        assert!(fields(&filled(&mixed), false).0.contains("Order router"), "a person's role of a system is shown");
        assert!(!fields(&filled(&["buyer"]), false).0.contains("Order router"));
    }

    #[test]
    fn a_mistyped_site_never_widens_a_role_to_all_sites() {
        for typed in [",", "Leeds Centre", "store-1,,"] {
            let editor = filled(&["associate"]).with(&scope("associate").unwrap(), typed);
            assert_eq!(read(&editor).unwrap_err().field, "associate-at", "{typed}");
        }
        assert_eq!(read(&filled(&[])).unwrap_err().reason, Reason::MissingField);
    }
}

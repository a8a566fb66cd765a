//! The roles of an account as a form: a checkbox with a sentence for each, and the sites or the channel to which it is held.

use kit::web::locale::Locale;
use kit::web::{Editor, Field, Icon, SiteDirectory, row};
use maud::{Html, html};
use stockmesh_desk_core::accounts::AccountRole;
use stockmesh_types::{Reason, Reject};

use super::say;

const CHANNEL: Field = Field::text("channel", say::SHOP_CHANNEL).optional().hint(say::CHANNEL_HINT);
/// Ids of the sites that the form offers, with commas between. They include held sites that are retired or unknown: dropping such a site unseen
/// could widen its role to all sites.
const OFFERED: Field = Field::hidden("sites");

/// Roles that can be held to sites, with the heading of their sites. A site's checkbox is named like the role: `associate@store-1`.
const AT_SITES: [(&str, &str); 4] = [
    ("point-of-sale", say::TILL_SITES),
    ("associate", say::ASSOCIATE_SITES),
    ("store-manager", say::MANAGER_SITES),
    ("loss-prevention", say::LOSS_SITES),
];

fn offered(editor: &Editor) -> impl Iterator<Item = &str> {
    editor.get(&OFFERED).split(',').filter(|site| !site.is_empty())
}

fn is_ticked(editor: &Editor, name: &str) -> bool {
    editor.is_ticked(&Field::checkbox(name, ""))
}

fn ticked_sites<'a>(editor: &'a Editor, word: &str) -> Vec<&'a str> {
    offered(editor).filter(|site| is_ticked(editor, &format!("{word}@{site}"))).collect()
}

/// Fills a form with an account's roles, and with the sites to choose from.
pub fn fill(mut editor: Editor, sites: &SiteDirectory, held: &[String]) -> Editor {
    let mut offered: Vec<String> =
        sites.all().into_iter().filter(|site| !site.is_retired).map(|site| site.id).collect();
    let mut channels = Vec::new();
    for role in held {
        let (word, place) = role.split_once('@').unwrap_or((role.as_str(), ""));
        editor = editor.with(&Field::checkbox(word, ""), "yes");
        if held.iter().any(|everywhere| everywhere == word) {
            continue;
        }
        if word == "shop" {
            channels.push(place);
            continue;
        }
        editor = editor.with(&Field::checkbox(role, ""), "yes");
        if offered.iter().all(|site| site != place) {
            offered.push(place.to_owned());
        }
    }
    editor.with(&CHANNEL, channels.join(", ")).with(&OFFERED, offered.join(","))
}

/// The ticked roles, as accounts write them. None is refused: a change would read that as "unchanged".
pub fn read(editor: &Editor) -> Result<Vec<String>, Reject> {
    let mut roles = Vec::new();
    for (word, ..) in say::ROLES.into_iter().filter(|(word, ..)| is_ticked(editor, word)) {
        let (field, places) = match editor.get(&CHANNEL) {
            channels if word == "shop" && !channels.is_empty() => {
                (CHANNEL.name, channels.split(',').map(str::trim).collect())
            }
            _ => (word, ticked_sites(editor, word)),
        };
        if places.is_empty() {
            roles.push(word.to_owned());
        }
        for place in places {
            let role = format!("{word}@{place}");
            if AccountRole::parse(&role).is_none() {
                return Err(Reject::new(Reason::InvalidValue, say::not_a_code(place)).field(field));
            }
            roles.push(role);
        }
    }
    if roles.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_ROLE).field("roles"));
    }
    Ok(roles)
}

fn site_choices(locale: &Locale, editor: &Editor, word: &str, heading: &str) -> Html {
    html! {
        details.fold-out open[!ticked_sites(editor, word).is_empty()] {
            summary { (heading) (Icon::DOWN) }
            p.quiet { (say::SITES_HINT) }
            div.fields role="group" aria-label=(heading) {
                @for site in offered(editor) { (editor.field(&Field::checkbox(&format!("{word}@{site}"), &locale.site(site)))) }
            }
        }
    }
}

/// The fields, for a card. A role that doesn't suit this kind of account appears only while it is ticked, so that saving keeps it.
pub fn fields(locale: &Locale, editor: &Editor, is_system: bool) -> Html {
    let suits = |word: &str| match word {
        "owner" => !is_system,
        "shop" | "order-router" | "point-of-sale" => is_system,
        _ => true,
    };
    html! {
        div.body {
            (editor.field(&OFFERED))
            @for (word, title, about) in say::ROLES {
                @if suits(word) || is_ticked(editor, word) {
                    (editor.field(&Field::checkbox(word, title).hint(about)))
                    @if word == "shop" { (editor.field(&CHANNEL)) }
                    @for (_, heading) in AT_SITES.into_iter().filter(|(known, _)| *known == word) { (site_choices(locale, editor, word, heading)) }
                }
            }
        }
    }
}

/// Roles with their sentences, for a card that can't change them.
pub fn list(locale: &Locale, held: &[String]) -> Html {
    html! {
        ul.rows { @for (title, about) in held.iter().map(|word| say::role(locale, word)) { (row(html! { b { (title) } }, about, "")) } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(roles: &[&str]) -> Editor {
        let held: Vec<String> = roles.iter().map(|role| (*role).to_owned()).collect();
        fill(Editor::new(&Locale::default()), &SiteDirectory::default(), &held)
    }

    #[test]
    fn saving_an_untouched_form_keeps_the_roles_even_at_unknown_sites() {
        let mixed = ["order-router", "associate@dc-1", "associate@store-1", "store-manager@store-2", "buyer"];
        for roles in [&mixed[..], &["owner"], &["shop@web"], &["loss-prevention"]] {
            assert_eq!(read(&filled(roles)).unwrap(), roles);
        }
        let shown = |roles: &[&str]| fields(&Locale::default(), &filled(roles), false).into_string();
        assert!(shown(&mixed).contains("Order router"), "a person's role of a system is shown");
        assert!(shown(&mixed).contains("name=\"store-manager@store-2\" value=\"yes\" checked"));
        assert!(!shown(&["buyer"]).contains("Order router"));
    }

    #[test]
    fn a_mistyped_channel_never_widens_a_role_to_all_channels() {
        for typed in [",", "Web shop", "web,,"] {
            let editor = filled(&["shop"]).with(&CHANNEL, typed);
            assert_eq!(read(&editor).unwrap_err().field, "channel", "{typed}");
        }
        assert_eq!(read(&filled(&[])).unwrap_err().reason, Reason::MissingField);
    }
}

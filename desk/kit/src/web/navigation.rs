//! The side navigation, and the page of settings. Groups fold, so that every role's entries fit a laptop's screen.
//!
//! Must not know: any capability.

use maud::{Html, html};

use super::page::Destination;
use super::request::Visitor;
use super::{Head, Icon, Reply, Waiting, link_row, texts};

pub(super) const SETTINGS: &str = "Settings";
pub(super) const SETTINGS_PATH: &str = "/settings";
/// Up to this many entries, all groups are open. With more, only the first and the current one are.
const MAX_UNFOLDED: usize = 16;

/// The work that waits at several destinations.
fn waiting(visitor: &Visitor, destinations: &[&Destination]) -> Waiting {
    let counts = visitor.counts();
    let all = || destinations.iter().filter_map(|destination| counts.get(destination.path));
    Waiting { count: all().map(|one| one.count).sum(), late: all().map(|one| one.late).sum(), label: texts::WAITING }
}

pub(super) fn entries(visitor: &Visitor) -> Html {
    let (settings, daily): (Vec<&Destination>, Vec<_>) = visitor.destinations().partition(|one| one.group == SETTINGS);
    let (current, counts) = (visitor.destination(), visitor.counts());
    let first_group = daily.iter().map(|one| one.group).find(|group| !group.is_empty());
    let is_open = |group: &str| {
        daily.len() <= MAX_UNFOLDED || first_group == Some(group) || current.is_some_and(|one| one.group == group)
    };
    let links = |group: &[&Destination]| {
        html! { @for Destination { path, title, icon, .. } in group {
            li { a href=(path) aria-current=[current.filter(|one| one.path == *path).map(|_| "page")] {
                (icon) (title) @if let Some(waiting) = counts.get(*path) { (waiting) }
            } }
        } }
    };
    let is_in_settings = visitor.path == SETTINGS_PATH || current.is_some_and(|one| one.group == SETTINGS);
    html! {
        @for group in daily.chunk_by(|one, next| one.group == next.group) {
            @match group[0].group {
                "" => ul { (links(group)) },
                heading => details open[is_open(heading)] {
                    summary { (heading) (waiting(visitor, group)) (Icon::DOWN) }
                    ul aria-label=(heading) { (links(group)) }
                },
            }
        }
        @if !settings.is_empty() {
            ul { li { a href=(SETTINGS_PATH) aria-current=[is_in_settings.then_some("page")] {
                (Icon::SETTINGS) (SETTINGS) (waiting(visitor, &settings))
            } } }
        }
    }
}

pub(super) async fn settings(visitor: Visitor) -> Reply {
    let counts = visitor.counts();
    let purpose = |path: &str| visitor.desk.config.capabilities.iter().find_map(|capability| capability.purpose(path));
    let rows = html! { @for one in visitor.destinations().filter(|one| one.group == SETTINGS) {
        @let waiting = html! { @if let Some(waiting) = counts.get(one.path) { (waiting) } (Icon::RIGHT) };
        (link_row(one.path, html! { (one.icon) " " b { (one.title) } }, purpose(one.path).unwrap_or_default(), waiting))
    } };
    let content = html! { div.card.narrow {
        @if super::is_blank(&rows) { p.empty { (texts::NO_SETTINGS) } } @else { ul.rows.roomy.alone { (rows) } }
    } };
    Ok(visitor.page(Head::new(SETTINGS), content))
}

//! The list of the sites' terms, from which one site, the ticked ones, a kind or a group is edited.
//!
//! Must not know: the form of the terms.

use kit::web::request::{Visitor, address};
use kit::web::{Cell, Column, Field, List, Reply, Table, export_menu, menu};
use maud::html;
use stockmesh_office_proto::v1::SiteProfile;

use super::{open_sites, tabbed};
use crate::document::{groups_of, shown};
use crate::routing::draft::Draft;
use crate::routing::review::subject_key;
use crate::routing::terms::{KINDS, Setting, Subject, Term};
use crate::routing::words::{self, Names, service_label};
use crate::routing::{READ, TERMS};

const LIST: List = List { views: &[], filters: &[(Field::search("q", "Filter"), "")], empty: "No sites yet" };
const LINE: &str = "Working days, collections, capacity and costs of each site.";

type Row<'a> = (&'a SiteProfile, Setting);

fn edit_address(key: &str) -> String {
    address(TERMS, &[("key", key)])
}

fn value(names: &Names, setting: &Setting, term: &Term) -> String {
    names.value(term, setting.get(term))
}

fn collections(draft: &Draft, setting: &Setting) -> Cell {
    let collection = |term: &Term| {
        let Term::CutOff(carrier, service) = term else { return None };
        Some(format!("{} {}", service_label(&[&draft.data], carrier, service), value(&draft.names, setting, term)))
    };
    match setting.keys().filter_map(collection).collect::<Vec<_>>() {
        _ if setting.is_empty() => Cell::text("Not set"),
        none if none.is_empty() => Cell::text("Ships no parcels"),
        all => Cell::text(all.join(", ")).note(value(&draft.names, setting, &Term::Weekdays)),
    }
}

fn capacity(names: &Names, setting: &Setting) -> Cell {
    let exceptions = setting.keys().filter(|term| matches!(term, Term::OnWeekday(_) | Term::OnDates(..))).count();
    let usual = Some(value(names, setting, &Term::PerDay)).filter(|number| !number.is_empty());
    let note = if exceptions == 0 { String::new() } else { words::counted(exceptions, "exception") };
    Cell::text(usual.unwrap_or_else(|| "No limit".to_owned())).note(note)
}

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let draft = Draft::load(&visitor).await?;
    let (names, data) = (&draft.names, &draft.data);
    let table = Table::<Row<'_>>::new()
        .column(Column::new("Site", "site").sort("site"), |(site, _)| {
            if draft.may_edit { Cell::site(&site.node).link(edit_address(&site.node)) } else { Cell::site(&site.node) }
        })
        .column(Column::new("Type", "type").sort("type"), |(site, _)| {
            Cell::text(desk_base::sites::kind_words(site.kind())).note(groups_of(data, &site.node).join(", "))
        })
        .column(Column::new("Cut-offs", "cut_offs").class("full"), |(_, setting)| collections(&draft, setting))
        .column(Column::new("Orders a day", "orders_a_day"), |(_, setting)| capacity(names, setting))
        .column(Column::new("Shelf units", "shelf_units"), |(_, setting)| {
            Cell::text(value(names, setting, &Term::Shelf))
        })
        .column(Column::new("Handling", "handling"), |(_, setting)| {
            Cell::text(value(names, setting, &Term::PerShipment))
        });
    let list = LIST.open(&visitor, table)?.sorted_by("site")?;
    let together = html! { button.main { "Edit together" } };
    let list = if draft.may_edit { list.bulk(TERMS, |(site, _)| site.node.clone(), together) } else { list };
    let shipping = open_sites(names).filter(|site| KINDS.contains(&site.kind()));
    let rows = list
        .matching(shipping.map(|site| (site, Subject::Node(site.node.clone()).setting(data, &names.sites))).collect());
    if list.is_export() {
        return list.export_rows("site-terms", &rows).await;
    }
    let kinds = KINDS.iter().filter(|kind| open_sites(names).any(|site| site.kind() == **kind));
    let kinds =
        kinds.map(|kind| Subject::Kind((*kind).into())).map(|kind| (subject_key(&kind), names.subjects(&[kind])));
    let groups = data
        .groups
        .iter()
        .map(|one| (format!("group:{}", one.name), format!("Group {}", shown(&one.title, &one.name))));
    let choices: Vec<_> =
        [("all:".to_owned(), "All sites".to_owned())].into_iter().chain(kinds).chain(groups).collect();
    let links: Vec<(String, &str)> = choices.iter().map(|(key, label)| (edit_address(key), label.as_str())).collect();
    let actions = html! { (export_menu(&visitor)) (menu("Edit many", &links)) };
    Ok(tabbed(&visitor, &draft, LINE, actions, list.card_of_rows(&rows, html! {})?))
}

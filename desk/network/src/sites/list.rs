//! The list of sites, and its actions on several at once.
//!
//! Must not know: how a change is applied.

use desk_base::launcher;
use desk_base::sites::texts::{kind as kind_words, status as status_words};
use desk_base::sites::{SET_DETAILS, closure_at, directory, is_closed_for_good, place, rules};
use kit::ask;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::soon;
use kit::web::{Cell, Column, Field, Head, List, Reply, Table, Tone, badge, export_menu, notice, post_form};
use maud::html;
use stockmesh_office_proto::v1::{BusinessProfile, SiteProfile, SiteStatus};
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{GetNetworkDataRequest, NetworkData};
use stockmesh_service::clock::now_ms;

use super::selected::{self, SITES};
use super::update::written_terms;
use super::{ADDRESS, SHOW, UPDATE, closing, site_address, texts as say, week};
use crate::document;

const LIST: List = List { views: &[], filters: &[(Field::search("q", say::FILTER), "")], empty: say::NO_SITES };

struct ListRow {
    site: SiteProfile,
    /// As [`written_terms`] gives them.
    terms: [String; 4],
}

/// A closure in force goes before the link's state; a later one is a note.
fn status_cell(visitor: &Visitor, site: &SiteProfile) -> Cell {
    let (tone, word, _) = status_words(site.status());
    let words = |closure| closing::words(visitor, site, closure);
    match closure_at(&site.closures, now_ms()).filter(|_| site.status() != SiteStatus::Retired) {
        Some(closure) => {
            let cell = Cell::text(words(closure)).shown(badge(closing::tone(closure), &words(closure)));
            if site.status() == SiteStatus::Online { cell } else { cell.note(word) }
        }
        None => {
            let cell = if tone == Tone::Fine { Cell::text(word) } else { Cell::text(word).shown(badge(tone, word)) };
            cell.note(site.closures.iter().find(|one| one.from_time_ms > now_ms()).map(words).unwrap_or_default())
        }
    }
}

fn capacity_cell(locale: &Locale, written: &str) -> Cell {
    match written.parse::<i64>() {
        Ok(number) => Cell::number(number).shown(html! { (locale.number(number)) }),
        Err(_) => Cell::text(written),
    }
}

#[rustfmt::skip]
fn table<'a>(visitor: &'a Visitor, business: &'a BusinessProfile) -> Table<'a, ListRow> {
    let address = |row: &ListRow| place::address_of(&row.site);
    let company = move |row: &ListRow| launcher::company_of(business, &row.site.legal_entity).map(|company| company.name.clone());
    Table::<ListRow>::new()
        .column(Column::new(say::SITE, "site").sort("site"), |row| Cell::text(rules::name(&row.site)).link(site_address(&row.site.node)))
        .column(Column::new(say::CODE, "code").sort("code"), |row| Cell::text(&row.site.node))
        .column(Column::new(say::KIND, "type").sort("type"), |row| Cell::text(kind_words(row.site.kind())))
        .column(Column::new(say::TERMS[0], "group").sort("group"), |row| Cell::text(&row.terms[0]))
        .column(Column::new(say::ADDRESS, "address").class("full"), |row| Cell::text(rules::written_address(&row.site)))
        .column(Column::new(say::TERMS[3], "orders_a_day"), move |row| capacity_cell(&visitor.locale, &row.terms[3]))
        .column(Column::new(say::STATUS, "status").sort("status"), move |row| status_cell(visitor, &row.site))
        .column(Column::export_only("street"), move |row| Cell::text(address(row).lines.join("\n")))
        .column(Column::export_only("town"), move |row| Cell::text(address(row).city))
        .column(Column::export_only("region"), move |row| Cell::text(address(row).region))
        .column(Column::export_only("postcode"), move |row| Cell::text(address(row).postal_code))
        .column(Column::export_only("country"), move |row| Cell::text(address(row).country_code))
        .column(Column::export_only("company"), move |row| Cell::text(company(row).unwrap_or_else(|| row.site.legal_entity.clone())))
        .column(Column::export_only("opening_hours"), |row| Cell::text(week::written_week(&row.site.hours)))
        .column(Column::export_only("dispatch_days"), |row| Cell::text(&row.terms[1]))
        .column(Column::export_only("cut_off"), |row| Cell::text(&row.terms[2]))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let client = visitor.client();
    let (sites, answer, business) = tokio::join!(
        directory::list(&visitor.desk),
        soon(ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {})),
        launcher::business(&visitor.desk),
    );
    // The sites are listed while the coordinator is down too.
    let (sites, lacks_terms) = (sites?, answer.is_err());
    let data: NetworkData = answer.ok().and_then(|answer| answer.data).unwrap_or_default();
    let business = business.ok().flatten().unwrap_or_default();
    let is_counted =
        |site: &&SiteProfile| site.status() != SiteStatus::Retired && !is_closed_for_good(&site.closures, now_ms());
    let online = sites.iter().filter(is_counted).filter(|site| site.status() == SiteStatus::Online).count();
    let line = say::online(online, sites.iter().filter(is_counted).count());

    let groups: Vec<String> = data.groups.iter().map(|group| document::shown(&group.title, &group.name)).collect();
    let groups: Vec<(&str, &str)> = groups.iter().map(|group| (group.as_str(), group.as_str())).collect();
    let mut kinds: Vec<(&str, &str)> =
        sites.iter().map(|site| kind_words(site.kind())).map(|kind| (kind, kind)).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let mut filters = vec![(Field::choice("type", say::KIND, &kinds), "")];
    filters.extend((!groups.is_empty()).then_some((Field::choice("group", say::TERMS[0], &groups), "")));
    let mut list = LIST.open_with(&visitor, table(&visitor, &business), &filters)?.sorted_by("site")?;
    let rows =
        list.matching(sites.into_iter().map(|site| ListRow { terms: written_terms(&data, &site), site }).collect());
    if list.is_export() {
        return list.export_rows("sites", &rows).await;
    }

    let buttons = html! {
        button name="do" value="edit" { (say::EDIT_SELECTED) }
        button name="do" value="close" { (say::PAUSE_OR_CLOSE) }
        button name="do" value="reopen" { (say::REOPEN) }
    };
    if client.may(UPDATE) {
        list = list.bulk(ADDRESS, |row| row.site.node.clone(), buttons);
    }
    // Ticks cover one page of the list, and this button all of them.
    let all = rows.iter().map(|row| row.site.node.as_str()).collect::<Vec<_>>().join(",");
    let edit_all = post_form(
        ADDRESS,
        &[(SITES.name, &all)],
        html! { button name="do" value="edit" { (say::edit_all(rows.len())) } },
    );
    let may_add = launcher::service(&visitor.desk).is_some() && client.may(SET_DETAILS);
    let add = html! {
        @if client.may(SET_DETAILS) { a.button href="/imports?kind=sites" { (say::IMPORT) } }
        @if may_add { a.button.main href="/setup/sites" { (say::ADD) } }
    };
    let actions = html! { (export_menu(&visitor)) @if client.may(UPDATE) && rows.len() > 1 { (edit_all) } (add) };
    let main = html! {
        @if lacks_terms { (notice(Tone::Care, say::TERMS_NOT_KNOWN)) }
        @if !business.new_sites.is_empty() { (notice(Tone::Info, say::being_added(business.new_sites.len()))) }
        (list.card_of_rows(&rows, add)?)
    };
    Ok(visitor.page(Head::new(say::SITES).line(line).actions(actions), main))
}

/// Leads from ticked rows to their form. Reopening needs none.
pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(UPDATE)?;
    let sites = match selected::read(&visitor, &form).await {
        Ok(sites) => sites,
        Err(reject) => return Ok(visitor.finish(ADDRESS, Err(reject))),
    };
    match form.get("do") {
        "close" => closing::page(&visitor, &sites, None),
        "reopen" => closing::save(visitor, form).await,
        _ => selected::open(&visitor, &sites).await,
    }
}

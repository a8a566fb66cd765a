//! The form for the group, hours, dispatch and capacity of one site or of many.
//!
//! Must not know: where these values are kept.

use std::collections::BTreeSet;

use desk_base::sites::{SET_HOURS, directory, rules};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, post_form};
use maud::{Html, html};
use stockmesh_office_proto::v1::{OpeningWeek, SiteProfile, SiteUpdate};
use stockmesh_types::{Reason, Reject};

use super::update::{self, MAX_SITES, Sites, written_terms};
use super::{ADDRESS, TERMS, UPDATE, site_address, texts as say, week};
use crate::document;

/// Ids of the chosen sites, with commas between them.
pub const SITES: Field = Field::hidden("sites");
const GROUP: Field = Field::text("group", say::TERMS[0]).optional().datalist("groups").hint(say::GROUP_HINT);
const DAYS: Field = Field::text("days", say::TERMS[1]).optional().hint(say::DAYS_HINT);
const CUT_OFF: Field = Field::text("cut_off", say::TERMS[2]).optional().hint(say::CUT_OFF_HINT);
const CAPACITY: Field = Field::text("capacity", say::TERMS[3]).optional().hint(say::CAPACITY_HINT);
const HOURS: Field = Field::text("hours", say::HOURS).optional().max_length(500).hint(say::WEEK_HINT);
/// Sites that a heading names.
const NAMED: usize = 8;

/// The sites that a form or an address names: in [`SITES`], or as a list's ticked rows.
pub async fn read(visitor: &Visitor, form: &Form) -> Result<Vec<SiteProfile>, Reject> {
    let ids: BTreeSet<&str> = form.get(SITES.name).split(',').chain(form.all("key")).collect();
    let mut sites = directory::list(&visitor.desk).await?;
    sites.retain(|site| ids.contains(site.node.as_str()));
    sites.sort_by_cached_key(|site| rules::name(site).to_lowercase());
    if (1..=MAX_SITES).contains(&sites.len()) {
        Ok(sites)
    } else {
        Err(Reject::new(Reason::InvalidValue, say::choose_sites(MAX_SITES)))
    }
}

pub fn ids(sites: &[SiteProfile]) -> String {
    sites.iter().map(|site| site.node.as_str()).collect::<Vec<_>>().join(",")
}

/// One site's name, or the number of several.
pub fn subject(sites: &[SiteProfile]) -> String {
    if let [site] = sites { rules::name(site).to_owned() } else { say::sites(sites.len()) }
}

/// The names of several sites, for a page's line.
pub fn names(sites: &[SiteProfile]) -> Html {
    let named = sites.iter().take(NAMED).map(rules::name).collect::<Vec<_>>().join(", ");
    html! { @if sites.len() > 1 { (named) @if sites.len() > NAMED { (say::and_more(sites.len() - NAMED)) } } }
}

/// The page to return to.
pub fn back(sites: &[SiteProfile]) -> String {
    if let [site] = sites { site_address(&site.node) } else { ADDRESS.to_owned() }
}

fn page(visitor: &Visitor, sites: &[SiteProfile], all: &Sites, editor: &Editor) -> Reply {
    let may_set_hours = sites.iter().all(|site| visitor.client().may_at(SET_HOURS, &site.node));
    let fields = html! { div.body {
        (editor.field(&SITES)) (editor.field(&GROUP))
        datalist id="groups" { @for group in &all.data.groups { option value=(document::shown(&group.title, &group.name)) {} } }
        div.fields { (editor.field(&DAYS)) (editor.field(&CUT_OFF)) }
        (editor.field(&CAPACITY))
        @if may_set_hours { (editor.field(&HOURS)) }
    } };
    let content =
        html! { div.narrow { (card(say::OPERATION, fields)) } (editor.savebar(say::TERMS_EFFECT, say::SAVE_CHANGES)) };
    let close = post_form(
        ADDRESS,
        &[(SITES.name, &ids(sites))],
        html! { button name="do" value="close" { (say::PAUSE_OR_CLOSE) } },
    );
    let head = Head::new(say::edit(&subject(sites))).line(names(sites)).actions(close);
    Ok(visitor.page(head, editor.form(TERMS, content)))
}

/// The form, with the values that all the sites share.
pub async fn open(visitor: &Visitor, sites: &[SiteProfile]) -> Reply {
    let all = Sites::load(&visitor.client()).await?;
    let values = |site: &SiteProfile| {
        let [group, days, cut_off, capacity] = written_terms(&all.data, site);
        [group, days, cut_off, capacity, week::written_week(&site.hours)]
    };
    let values: Vec<[String; 5]> = sites.iter().map(values).collect();
    let mut editor = Editor::new(&visitor.locale).with(&SITES, ids(sites));
    for (at, field) in [GROUP, DAYS, CUT_OFF, CAPACITY, HOURS].iter().enumerate() {
        if let Some(first) = values.first().filter(|first| values.iter().all(|other| other[at] == first[at])) {
            editor = editor.with(field, first[at].as_str());
        }
    }
    page(visitor, sites, &all, &editor)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(UPDATE)?;
    let sites = read(&visitor, &visitor.query).await?;
    open(&visitor, &sites).await
}

/// A field's value; `None`: it is empty.
fn value<T>(editor: &Editor, field: &Field<'_>, read: fn(&str) -> Result<T, Reject>) -> Result<Option<T>, Reject> {
    let text = editor.text(field)?;
    (!text.is_empty()).then(|| read(&text).map_err(|reject| editor.blame(field, reject))).transpose()
}

async fn change(visitor: &Visitor, sites: &[SiteProfile], editor: &Editor) -> Result<(), Reject> {
    let wanted = SiteUpdate {
        group: value(editor, &GROUP, |text| Ok(if week::is_none(text) { String::new() } else { text.to_owned() }))?,
        dispatch_weekdays: value(editor, &DAYS, week::read_days)?.unwrap_or_default(),
        cut_off_minute: value(editor, &CUT_OFF, week::read_cut_off)?,
        shipments_per_day: value(editor, &CAPACITY, week::read_capacity)?,
        week: value(editor, &HOURS, week::read_week)?.map(|hours| OpeningWeek { hours }),
        ..SiteUpdate::default()
    };
    let updates = sites.iter().map(|site| SiteUpdate { node: site.node.clone(), ..wanted.clone() });
    update::update(&visitor.client(), updates.collect()).await
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(UPDATE)?;
    let (sites, editor) = (read(&visitor, &form).await?, Editor::submitted(&visitor.locale, &form));
    match change(&visitor, &sites, &editor).await {
        Ok(()) => return Ok(visitor.finish(&back(&sites), Ok(Flash::done(say::saved(&subject(&sites)))))),
        Err(reject) => editor.refuse(reject),
    }
    // The entries are kept even while the coordinator is down.
    let all = Sites::load(&visitor.client()).await.unwrap_or_else(|_| Sites::new(Vec::new(), Default::default(), ""));
    page(&visitor, &sites, &all, &editor)
}

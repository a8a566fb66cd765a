//! Adapter for a table of sites: a row changes the site of its code or name, or else adds one.

use std::collections::BTreeMap;

use desk_base::launcher;
use desk_base::sites::texts::kind as kind_words;
use desk_base::sites::{directory, place, rules};
use desk_network::sites::sheet::{self, FIELDS, SiteRow};
use desk_network::sites::update::{self, MAX_SITES, Sites};
use stockmesh_office_proto::v1::{
    BusinessProfile, BusinessSite, BusinessSiteProgress, NewBusinessSite, SiteDetails, SiteProfile, SiteUpdate,
};
use stockmesh_service::program::Failure;
use stockmesh_sheets::Sheet;
use stockmesh_tables::{Fault, Schema};
use stockmesh_types::{Reason, Reject};

use super::job::Job;
use super::kinds::COUNTRY;
use super::outcome::{Outcome, Row, State};
use crate::setup;

/// The effect of a row.
struct Planned {
    line: u64,
    what: String,
    /// Empty: nothing changes.
    why: String,
    update: SiteUpdate,
    /// `None`: the site exists.
    new: Option<BusinessSite>,
}

fn invalid(field: &str, message: impl Into<String>) -> Reject {
    Reject::new(Reason::InvalidValue, message).field(field)
}

/// The legal entity that a row names; empty: it names none.
fn entity(business: &BusinessProfile, sites: &Sites, named: &str) -> Result<String, Reject> {
    let plain = |text: &str| text.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "");
    let registered = sites.profiles.values().map(|site| (site.legal_entity.as_str(), ""));
    let mut companies = launcher::companies(business).into_iter().chain(registered);
    match companies.find(|(id, name)| plain(name) == plain(named) || plain(id) == plain(named)) {
        _ if named.is_empty() => Ok(String::new()),
        Some((id, _)) => Ok(id.to_owned()),
        None => Err(invalid("legal_entity", format!("no company is called {named}: add it under Set-up, Companies"))),
    }
}

/// The id of the site that a row means; `None`: a new one. Without a code, a row can't rename.
fn existing(sites: &Sites, row: &SiteRow) -> Option<String> {
    let name = row.name.to_lowercase();
    let named = sites.profiles.values().find(|site| rules::name(site).to_lowercase() == name);
    sites.profiles.get(&row.code).or(named.filter(|_| row.code.is_empty())).map(|site| site.node.clone())
}

/// A new site. It joins `sites` and `business`, so that later rows see its name and code.
fn add(
    job: &Job<'_>,
    business: &mut BusinessProfile,
    sites: &mut Sites,
    row: &SiteRow,
) -> Result<(BusinessSite, SiteUpdate), Reject> {
    let kind = row.kind.ok_or_else(|| invalid("kind", "a new site needs its type, such as Store, Warehouse or 3PL"))?;
    if !row.is_open {
        return Err(invalid(
            "status",
            "a new site takes orders at once: empty this cell to add it, and then pause or close it",
        ));
    }
    let mut address = row.address.clone();
    if address.country_code.is_empty() {
        let own = business.company.as_ref().and_then(|company| company.address.as_ref());
        let chosen = Some(job.get(&COUNTRY)).filter(|country| !country.is_empty());
        chosen.or(own.map(|own| own.country_code.as_str())).unwrap_or_default().clone_into(&mut address.country_code);
    }
    if address.lines.is_empty() || address.city.is_empty() {
        return Err(invalid(
            if address.city.is_empty() { "city" } else { "lines" },
            "a new site needs its street and town",
        ));
    }
    let legal_entity = entity(business, sites, &row.company)?;
    let node =
        if row.code.is_empty() { launcher::site_id(&job.visitor.desk, business, &row.name) } else { row.code.clone() };
    let details =
        SiteDetails { name: row.name.clone(), address: Some(address.clone()), time_zone: row.time_zone.clone() };
    let update = SiteUpdate { node: node.clone(), details: Some(details), ..row.update.clone() };
    let name = row.name.clone();
    business.new_sites.push(BusinessSiteProgress { node: node.clone(), name: name.clone(), is_registered: false });
    sites.profiles.entry(node.clone()).or_insert(SiteProfile {
        node: node.clone(),
        kind: kind.into(),
        ..SiteProfile::default()
    });
    let mut site =
        BusinessSite { node, name, kind: kind.into(), address: Some(address), legal_entity, ..Default::default() };
    if site.legal_entity.is_empty() {
        site.legal_entity = launcher::local_entity(business, &site);
    }
    Ok((site, update))
}

async fn change(
    job: &Job<'_>,
    business: &BusinessProfile,
    sites: &Sites,
    site: &SiteProfile,
    row: &SiteRow,
) -> Result<SiteUpdate, Reject> {
    if row.kind.is_some_and(|kind| kind != site.kind()) {
        return Err(invalid(
            "kind",
            format!("this site is of the type {}, which can't change", kind_words(site.kind())),
        ));
    }
    if ![site.legal_entity.as_str(), ""].contains(&entity(business, sites, &row.company)?.as_str()) {
        return Err(invalid(
            "legal_entity",
            "a site's company can't change: close the site for good, and add a new one",
        ));
    }
    let details =
        Some(row.over(site.details.clone().unwrap_or_default())).filter(|new| Some(new) != site.details.as_ref());
    if let Some(details) = &details {
        directory::check_country(&job.visitor.desk, &site.node, details).await?;
    }
    Ok(SiteUpdate { node: site.node.clone(), details, ..row.update.clone() })
}

async fn plan(
    job: &Job<'_>,
    business: &mut BusinessProfile,
    sites: &mut Sites,
    line: u64,
    row: &SiteRow,
) -> Result<Planned, Reject> {
    let (new, update) = match existing(sites, row) {
        Some(node) => (None, change(job, business, sites, &sites.profiles[&node], row).await?),
        None if business.version == 0 => {
            return Err(invalid(
                "name",
                "there is no such site, and in this installation an operator registers new ones",
            ));
        }
        None => add(job, business, sites, row).map(|(site, update)| (Some(site), update))?,
    };
    let differences = sites.apply(&update)?.concat();
    let site = &sites.profiles[&update.node];
    let what = format!("{}: {}, {}", rules::name(site), kind_words(site.kind()), rules::written_address(site));
    let why = match &new {
        Some(new) => {
            let company = launcher::company_of(business, &new.legal_entity).map_or("", |company| company.name.as_str());
            let is_lost =
                place::located(&place::address_of(site)).is_none_or(|(_, by)| by == place::LocatedBy::Country);
            format!(
                "A new site of {company}{}",
                if is_lost { ". Its postcode and town are unknown, so correct its place afterwards" } else { "" }
            )
        }
        None => {
            let each =
                differences.iter().map(|(label, old, new)| format!("{label}: {} → {}", or_dash(old), or_dash(new)));
            each.collect::<Vec<_>>().join("; ")
        }
    };
    Ok(Planned { line, what, why, update, new })
}

fn or_dash(value: &str) -> &str {
    if value.is_empty() { "–" } else { value }
}

fn new_sites(planned: &[Planned]) -> Vec<NewBusinessSite> {
    let new = |row: &Planned| Some(NewBusinessSite { site: Some(row.new.clone()?), update: Some(row.update.clone()) });
    planned.iter().filter_map(new).collect()
}

/// Faults for all rows of a site that has several. The file does not say which one is right.
fn doubled(sheet: &Sheet<SiteRow>, sites: &Sites) -> Vec<Fault> {
    let mut lines: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    for (line, row) in &sheet.rows {
        let code = existing(sites, row).unwrap_or_else(|| row.code.clone());
        for key in [format!("name {}", row.name.to_lowercase())].into_iter().chain((!code.is_empty()).then_some(code)) {
            lines.entry(key).or_default().push(*line);
        }
    }
    let mut others = BTreeMap::new();
    for same in lines.values().filter(|same| same.len() > 1) {
        others.extend(same.iter().enumerate().map(|(at, line)| (*line, same[usize::from(at == 0)])));
    }
    others
        .into_iter()
        .map(|(line, other)| sheet.fault(line, "site", format!("this site stands in line {other} as well")))
        .collect()
}

pub async fn read(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let client = job.visitor.client();
    let schema = Schema::new(FIELDS, &job.choices()).map_err(Failure::usage)?;
    let matched = schema.read(super::sheets::open(job)?).map_err(Failure::usage)?;
    let mut sheet = Sheet::read(matched, |row| (String::new(), Some(sheet::read(row))));
    if sheet.rows.len() > MAX_SITES {
        return Err(Failure::usage(format!("The file has more than {MAX_SITES} sites. Import it in parts.")));
    }
    let mut sites = Sites::load(&client).await?;
    let mut business = launcher::business(&job.visitor.desk).await?.unwrap_or_default();
    let faults = doubled(&sheet, &sites);
    sheet.refuse(faults);

    let (mut planned, mut faults) = (Vec::new(), Vec::new());
    for (line, row) in &sheet.rows {
        match plan(job, &mut business, &mut sites, *line, row).await {
            Ok(row) => planned.push(row),
            Err(reject) => faults.push(sheet.fault(*line, sheet::column_of(&reject.field), reject.message)),
        }
    }
    let lines: Vec<u64> = planned.iter().filter(|row| row.new.is_some()).map(|row| row.line).collect();
    if !lines.is_empty() {
        for refusal in setup::check_sites(&client, new_sites(&planned)).await? {
            let line = lines.get(refusal.index as usize).copied().unwrap_or_default();
            faults.push(sheet.fault(line, sheet::column_of(&refusal.field), refusal.message));
            planned.retain(|row| row.line != line);
        }
    }
    sheet.refuse(faults);
    outcome.add_table(&sheet.matched, &sheet.faults);
    // A site that is not registered yet meets no rule, so only changes of existing sites can be tried ahead.
    if lines.is_empty() {
        sites.save_data(&client, true).await?;
    }

    if job.is_booking() {
        let changed = planned.iter().filter(|row| row.new.is_none() && !row.why.is_empty());
        let updates: Vec<SiteUpdate> = changed.map(|row| row.update.clone()).collect();
        if !updates.is_empty() {
            update::update(&client, updates).await?;
        }
        // Last, because the desk may restart for them.
        let new = new_sites(&planned);
        outcome.new_sites = new.len();
        if !new.is_empty() {
            setup::add_sites(&client, new).await?;
        }
    }
    for Planned { line, what, why, .. } in planned {
        outcome.add(1, Row { state: if why.is_empty() { State::There } else { State::New }, line, what, why });
    }
    Ok(())
}

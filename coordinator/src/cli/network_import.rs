//! Plans an import of network data, so that a file removes nothing that its author has not seen.
//!
//! An exported file names its version, and replaces only that. Any other file replaces data that only files have set. Once the desk's pages have
//! saved to the data, such a file adds and changes, and whatever it lacks is kept.
//!
//! Must not know: the file's format, the service.

use stockmesh_proto::coordinator::v1::{GetNetworkDataResponse, NetworkData, SiteTerms};

use super::network_changes::{Change, changes};

pub(super) struct Import {
    pub(super) data: NetworkData,
    pub(super) changes: Vec<Change>,
    /// Parts that stay, wholly or partly, although the file lacks them.
    pub(super) kept: Vec<Change>,
    /// The version that `data` was planned on; 0: it replaces any.
    pub(super) needs_version: u64,
}

/// The desk's pages leave calendars of these names, or the title of a group.
fn is_from_pages(data: &NetworkData) -> bool {
    data.calendars.iter().any(|calendar| calendar.name == "office-dates" || calendar.name.starts_with("dispatch-"))
        || data.groups.iter().any(|group| !group.title.is_empty())
}

fn keep<T: Default + PartialEq + Clone>(stated: &mut T, old: &T) {
    if *stated == T::default() {
        stated.clone_from(old);
    }
}

/// Adds the old entries that the file lacks, each at its old position. `fill` completes the others.
fn keep_list<T: Clone>(stated: &mut Vec<T>, old: &[T], is_same: impl Fn(&T, &T) -> bool, fill: impl Fn(&mut T, &T)) {
    for (at, old) in old.iter().enumerate() {
        match stated.iter_mut().find(|one| is_same(one, old)) {
            Some(one) => fill(one, old),
            None => stated.insert(at.min(stated.len()), old.clone()),
        }
    }
}

fn keep_terms(terms: &mut SiteTerms, old: &SiteTerms) {
    let SiteTerms {
        nodes: _,
        kinds: _,
        calendar: _,
        collections,
        shipments_per_day,
        preparation_days,
        handling,
        pickup_cut_off_minute,
        release_minutes,
        bring_pickups,
        shipments_per_hour,
        opens_minute,
        capacities,
        shelf_units,
    } = terms;
    keep_list(
        collections,
        &old.collections,
        |one, old| one.carrier == old.carrier && one.service == old.service,
        |_, _| (),
    );
    keep(shipments_per_day, &old.shipments_per_day);
    keep(preparation_days, &old.preparation_days);
    keep(handling, &old.handling);
    keep(pickup_cut_off_minute, &old.pickup_cut_off_minute);
    keep(release_minutes, &old.release_minutes);
    keep(bring_pickups, &old.bring_pickups);
    keep(shipments_per_hour, &old.shipments_per_hour);
    keep(opens_minute, &old.opens_minute);
    keep(capacities, &old.capacities);
    keep(shelf_units, &old.shelf_units);
}

/// An entry of its own for each node and kind.
fn singly(terms: &SiteTerms) -> impl Iterator<Item = SiteTerms> {
    let of = |nodes, kinds| SiteTerms { nodes, kinds, ..terms.clone() };
    let nodes = terms.nodes.iter().map(move |node| of(vec![node.clone()], Vec::new()));
    nodes.chain(terms.kinds.iter().map(move |kind| of(Vec::new(), vec![*kind])))
}

fn entry_of<'a>(sites: &'a [SiteTerms], single: &SiteTerms) -> Option<&'a SiteTerms> {
    sites.iter().find(|terms| {
        single.nodes.iter().any(|node| terms.nodes.contains(node))
            || single.kinds.iter().any(|kind| terms.kinds.contains(kind))
    })
}

fn keep_sites(stated: &[SiteTerms], old: &[SiteTerms]) -> Vec<SiteTerms> {
    let mut sites = Vec::new();
    for terms in stated {
        // Sites of one entry part if they had different terms.
        let mut parts = vec![terms.clone()];
        for single in singly(terms) {
            let mut filled = single.clone();
            if let Some(old) = entry_of(old, &single) {
                keep_terms(&mut filled, old);
            }
            if filled != single {
                parts[0].nodes.retain(|node| !single.nodes.contains(node));
                parts[0].kinds.retain(|kind| !single.kinds.contains(kind));
                parts.push(filled);
            }
        }
        let is_emptied = parts.len() > 1 && parts[0].nodes.is_empty() && parts[0].kinds.is_empty();
        sites.extend(parts.into_iter().skip(usize::from(is_emptied)));
    }
    for terms in old {
        let lacking: Vec<SiteTerms> = singly(terms).filter(|single| entry_of(stated, single).is_none()).collect();
        if !lacking.is_empty() {
            let nodes = lacking.iter().flat_map(|single| single.nodes.clone()).collect();
            sites.push(SiteTerms {
                nodes,
                kinds: lacking.into_iter().flat_map(|single| single.kinds).collect(),
                ..terms.clone()
            });
        }
    }
    sites
}

fn keep_lacking(data: &mut NetworkData, old: &NetworkData) {
    let NetworkData { calendars, carriers, sites, channels, profiles, dimensional_cm3_per_kg, groups, rules, calendar } =
        data;
    keep_list(calendars, &old.calendars, |one, old| one.name == old.name, |_, _| ());
    keep_list(
        carriers,
        &old.carriers,
        |one, old| one.name == old.name,
        |carrier, old| {
            keep(&mut carrier.title, &old.title);
            keep(&mut carrier.calendar, &old.calendar);
            keep_list(
                &mut carrier.services,
                &old.services,
                |one, old| one.name == old.name,
                |service, old| {
                    keep(&mut service.title, &old.title);
                    keep(&mut service.hazardous, &old.hazardous);
                    keep_list(
                        &mut service.zones,
                        &old.zones,
                        |one, old| one.name == old.name,
                        |zone, old| keep(&mut zone.title, &old.title),
                    );
                },
            );
        },
    );
    *sites = keep_sites(sites, &old.sites);
    keep_list(
        channels,
        &old.channels,
        |one, old| one.channel == old.channel,
        |channel, old| {
            keep_list(&mut channel.protected, &old.protected, |one, old| one.item == old.item, |_, _| ());
        },
    );
    keep_list(profiles, &old.profiles, |one, old| one.name == old.name, |_, _| ());
    keep_list(
        groups,
        &old.groups,
        |one, old| one.name == old.name,
        |group, old| {
            keep(&mut group.title, &old.title);
            keep_list(&mut group.nodes, &old.nodes, String::eq, |_, _| ());
        },
    );
    keep_list(rules, &old.rules, |one, old| one.name == old.name, |_, _| ());
    keep(dimensional_cm3_per_kg, &old.dimensional_cm3_per_kg);
    keep(calendar, &old.calendar);
}

impl Import {
    /// # Errors
    /// The file was exported from another version than the one in force, and differs from it.
    pub(super) fn plan(
        file: NetworkData,
        based_on: Option<u64>,
        in_force: GetNetworkDataResponse,
        replace: bool,
    ) -> Result<Self, String> {
        let (old, version) = (in_force.data.unwrap_or_default(), in_force.version);
        let keeps = !replace && based_on.is_none() && is_from_pages(&old);
        let mut data = file.clone();
        if keeps {
            keep_lacking(&mut data, &old);
        }
        let kept = changes(file, data.clone()).into_iter().filter_map(|(kind, name, what)| match what {
            _ if kind == "order of" => None,
            "added" => Some((kind, name, "kept")),
            "changed" => Some((kind, name, "partly kept")),
            _ => None,
        });
        let changes = changes(old, data.clone());
        if let Some(base) = based_on.filter(|base| *base != version && !replace && !changes.is_empty()) {
            return Err(format!(
                "it was exported from version {base}, and version {version} is in force: export again and repeat your edits, or undo the changes since then with --replace"
            ));
        }
        let needs_version = if keeps || (based_on.is_some() && !replace) { version } else { 0 };
        Ok(Self { data, changes, kept: kept.collect(), needs_version })
    }
}

#[cfg(test)]
mod tests {
    use super::super::network_file::tests::parse;
    use super::*;

    const OF_FILES: &str = "calendar = [{ name = 'uk' }]\nsite = [{ nodes = ['york', 'bath'], calendar = 'uk', shipments_per_day = 50 }]\n";
    const OF_PAGES: &str = "calendar = [{ name = 'dispatch-1' }]\nrule = [{ name = 'Ireland' }]\n\
        site = [{ nodes = ['york'], calendar = 'dispatch-1', shelf_units = 2, shipments_per_day = 40 }, { kinds = ['store'], calendar = 'dispatch-1' }]\n";

    fn plan(file: &str, based_on: Option<u64>, in_force: NetworkData, replace: bool) -> Result<Import, String> {
        let in_force = GetNetworkDataResponse { data: Some(in_force), version: 5, ..Default::default() };
        Import::plan(parse(file).unwrap(), based_on, in_force, replace)
    }

    fn told(changes: &[Change]) -> Vec<String> {
        changes.iter().map(|(kind, name, what)| format!("{kind} {name}: {what}")).collect()
    }

    #[test]
    fn a_file_keeps_what_pages_saved_and_it_lacks() {
        let import = plan(OF_FILES, None, parse(OF_PAGES).unwrap(), false).unwrap();
        assert_eq!(told(&import.changes), ["calendar uk: added", "site bath: added", "site york: changed"]);
        assert!(told(&import.kept).contains(&"rule Ireland: kept".to_owned()));
        let york = import.data.sites.iter().find(|terms| terms.nodes == ["york"]).unwrap();
        assert_eq!((york.shipments_per_day, york.shelf_units, import.needs_version), (50, 2, 5));
        assert_eq!(plan(OF_FILES, None, import.data, false).unwrap().changes, [], "a repeat changes nothing");
    }

    #[test]
    fn a_file_replaces_all_if_only_files_set_the_data_or_its_author_has_seen_it() {
        let other = "[[profile]]\nname = 'near'\n";
        for (in_force, based_on, replace, needs_version) in [
            (OF_FILES, None, false, 0),
            (OF_PAGES, Some(5), false, 5),
            (OF_PAGES, None, true, 0),
            (OF_PAGES, Some(4), true, 0),
        ] {
            let import = plan(other, based_on, parse(in_force).unwrap(), replace).unwrap();
            assert_eq!(
                (import.data, import.kept, import.needs_version),
                (parse(other).unwrap(), vec![], needs_version)
            );
        }
    }

    #[test]
    fn an_export_of_an_older_version_is_refused_unless_it_changes_nothing() {
        let refusal = plan(OF_FILES, Some(4), parse(OF_PAGES).unwrap(), false).err().unwrap();
        assert!(refusal.starts_with("it was exported from version 4, and version 5 is in force"), "{refusal}");
        assert!(plan(OF_PAGES, Some(4), parse(OF_PAGES).unwrap(), false).is_ok());
    }
}

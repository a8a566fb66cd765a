//! Checks a new site against the business and the sites that are registered. Pure.
//!
//! Must not know: services.

use std::collections::BTreeMap;

use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::{NewBusinessSite, OpeningHours, OpeningWeek, SiteUpdate};
use stockmesh_types::{Reason, Reject};

use super::companies;
use crate::business::{Business, FirstTerms, NewSite, Site};
use crate::network::RegisteredSite;
use crate::wire;

fn exists(field: &str, message: String) -> Reject {
    Reject::new(Reason::NodeExists, message).field(field)
}

/// Adds a site to the business's new sites, unless it has the same one already.
pub(super) fn admit(
    business: &mut Business,
    registered: &BTreeMap<String, RegisteredSite>,
    entered: NewBusinessSite,
) -> Result<(), Reject> {
    let NewBusinessSite { site, update } = entered;
    let entered = site.unwrap_or_default();
    let is_remote = entered.remote;
    let (mut site, place) = wire::site(entered)?;
    if site.legal_entity == business.legal_entity {
        site.legal_entity.clear();
    }
    let own = || business.sites.iter().chain(business.new_sites.iter().map(|new| &new.site));
    // People rename sites at the desk.
    let name_of = |known: &Site| {
        registered
            .get(&known.id)
            .map(|listed| listed.name.clone())
            .filter(|name| !name.is_empty())
            .unwrap_or(known.name.clone())
    };
    if let Some(known) = own().find(|known| known.id == site.id) {
        if *known == (Site { placement: known.placement.clone(), ..site.clone() }) {
            return Ok(());
        }
        if name_of(known) != site.name {
            return Err(exists("node", format!("{} already has this code", name_of(known))));
        }
    }
    let name = site.name.to_lowercase();
    let mut others = registered.values().filter(|known| known.node.node != site.id);
    if own().any(|known| name_of(known).to_lowercase() == name || known.id == name)
        || others.any(|known| known.name.to_lowercase() == name || known.node.node == name)
    {
        return Err(exists("name", "another site has this name".to_owned()));
    }
    companies::check_owner(business, &site)?;
    // An attempt of an earlier release may have left a node that never ran. It is taken over.
    if let Some(RegisteredSite { node, .. }) = registered.get(&site.id)
        && (node.epoch > 0
            || node.kind() != wire::node_kind(site.kind)
            || node.legal_entity != business.entity_of(&site))
    {
        return Err(exists("node", "another site is registered with this code".to_owned()));
    }
    let SiteUpdate { node: _, details, week, group, dispatch_weekdays, cut_off_minute, shipments_per_day } =
        update.unwrap_or_default();
    let mut time_zone = details.unwrap_or_default().time_zone;
    if time_zone.is_empty() && ![site.address.country.as_str(), ""].contains(&business.company.address.country.as_str())
    {
        time_zone.extend(usual_rates::country(&site.address.country).map(|country| country.time_zone));
    }
    let hours = week.unwrap_or_default().hours.into_iter();
    let hours = hours.map(|span| [span.weekday, span.opens_minute, span.closes_minute]).collect();
    let terms = FirstTerms { time_zone, hours, group, dispatch_weekdays, cut_off_minute, shipments_per_day };
    let point_e7 = [place.latitude_e7, place.longitude_e7];
    business.new_sites.push(NewSite { site, point_e7, is_remote, terms, is_registered: false });
    Ok(())
}

/// The hours and terms of a new site; `None`: it has none.
pub(super) fn first_update(new: &NewSite) -> Option<SiteUpdate> {
    let FirstTerms { time_zone: _, hours, group, dispatch_weekdays, cut_off_minute, shipments_per_day } =
        new.terms.clone();
    let span = |[weekday, opens_minute, closes_minute]: [u32; 3]| OpeningHours { weekday, opens_minute, closes_minute };
    let week = (!hours.is_empty()).then(|| OpeningWeek { hours: hours.into_iter().map(span).collect() });
    let update =
        SiteUpdate { week, group, dispatch_weekdays, cut_off_minute, shipments_per_day, ..SiteUpdate::default() };
    (update != SiteUpdate::default()).then(|| SiteUpdate { node: new.site.id.clone(), ..update })
}

#[cfg(test)]
mod tests {
    use stockmesh_office_proto::v1::{BusinessCompany, BusinessEntity, BusinessSite};
    use stockmesh_proto::common::v1::NodeKind;
    use stockmesh_proto::coordinator::v1::Node;
    use stockmesh_proto::desk::v1::PostalAddress;

    use super::*;

    fn address(country: &str, postal_code: &str) -> Option<PostalAddress> {
        Some(PostalAddress { country_code: country.into(), postal_code: postal_code.into(), ..Default::default() })
    }

    #[test]
    fn a_site_is_admitted_once_and_only_with_a_company_whose_currency_its_till_takes() {
        let mut business = Business::new([1, 2, 3, 4, 5]);
        (business.currency, business.company.address.country) = ("GBP".into(), "GB".into());
        let company =
            Some(BusinessCompany { name: "Fell Ireland Ltd".into(), address: address("IE", ""), ..Default::default() });
        let irish = BusinessEntity { company, currency_code: "EUR".into(), ..Default::default() };
        companies::set(&mut business, irish.clone()).unwrap();
        let ran = Node { node: "hull".into(), epoch: 1, ..Node::default() };
        let registered = BTreeMap::from([("hull".into(), RegisteredSite { node: ran, name: "Kingston".into() })]);
        let (store, depot, ireland) = (NodeKind::Store, NodeKind::ThirdPartyLogistics, "MAIN-FELL-IRELAND-LTD");
        for (node, name, kind, country, postal_code, entity, refused) in [
            ("truro", "Truro", store, "GB", "TR1 2HE", "", ""),
            ("truro", "Truro", store, "GB", "TR1 2HE", "MAIN", ""),
            ("truro", "Falmouth", store, "GB", "", "", "node"),
            ("truro-2", "TRURO", store, "GB", "", "", "name"),
            ("kingston", "Kingston", store, "GB", "", "", "name"),
            ("hull", "Hull", store, "GB", "", "", "node"),
            ("cork", "Cork", store, "GB", "T12 X70A", "", "address.postal_code"),
            ("cork", "Cork", store, "IE", "T12 X70A", "", "legal_entity"),
            ("cork", "Cork", store, "IE", "T12 X70A", "NOBODY", "legal_entity"),
            ("derry", "Derry", store, "GB", "", ireland, "legal_entity"),
            ("cork", "Cork", store, "IE", "T12 X70A", ireland, ""),
            ("naas", "Naas", depot, "IE", "", "", ""),
        ] {
            let [node, name, legal_entity] = [node, name, entity].map(str::to_owned);
            let (kind, address) = (kind.into(), address(country, postal_code));
            let site = BusinessSite { node, name, kind, address, legal_entity, ..BusinessSite::default() };
            let outcome = admit(&mut business, &registered, NewBusinessSite { site: Some(site.clone()), update: None });
            assert_eq!(outcome.err().map(|reject| reject.field).unwrap_or_default(), refused, "{site:?}");
        }
        let new: Vec<_> =
            business.new_sites.iter().map(|new| (new.site.id.as_str(), new.terms.time_zone.as_str())).collect();
        assert_eq!(new, [("truro", ""), ("cork", "Europe/Dublin"), ("naas", "Europe/Dublin")]);
        assert_eq!(business.new_sites[0].point_e7.map(|degrees| degrees / 10_000_000), [50, -5]);

        let in_pounds = BusinessEntity { legal_entity: ireland.into(), currency_code: "GBP".into(), ..irish.clone() };
        assert_eq!(companies::set(&mut business, in_pounds).unwrap_err().field, "currency_code");
        companies::set(&mut business, irish).unwrap();
        assert_eq!(business.entities.len(), 1, "a repeat adds nothing");
    }
}

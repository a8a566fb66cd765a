//! The sample's company: its sites, opening hours, tax rates, refund limits and deliveries.
//!
//! Must not know: items.

use std::sync::Arc;

use anyhow::Context as _;
use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_office_proto::v1::{BusinessSite, OpeningHours, SetSiteHoursRequest};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{
    self as coordinator, BusinessSettings, DailyRefundLimitRow, DailyRefundLimitTable, SetBusinessSettingsRequest,
    SetNetworkDataRequest, TaxRateTable,
};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::request::new_request_id;

use super::{CURRENCY, Shop, TIME_ZONE, eventually};
use crate::business::{Company, SIMULATED};
use crate::launcher::Launcher;
use crate::{network, page_ports, wire};

pub(super) const WAREHOUSE: &str = "warehouse";
pub(super) const STORES: [&str; 2] = ["york", "bath"];
pub(super) const SITES: [&str; 3] = [WAREHOUSE, STORES[0], STORES[1]];

/// Name, postal code, and latitude and longitude in 1e-7 degrees. The first three have the [`SITES`].
pub(super) const TOWNS: [(&str, &str, [i32; 2]); 6] = [
    ("Leeds", "LS1 0ZZ", [538_000_000, -15_500_000]),
    ("York", "YO1 0ZZ", [539_600_000, -10_800_000]),
    ("Bath", "BA1 0ZZ", [513_800_000, -23_600_000]),
    ("London", "N1 0ZZ", [515_400_000, -1_000_000]),
    ("Glasgow", "G1 0ZZ", [558_600_000, -42_500_000]),
    ("Cardiff", "CF10 0ZZ", [514_800_000, -31_800_000]),
];

pub(super) fn address(street: &str, town: &str, postal_code: &str) -> PostalAddress {
    PostalAddress {
        lines: vec![street.into()],
        city: town.into(),
        postal_code: postal_code.into(),
        region: String::new(),
        country_code: "GB".into(),
    }
}

/// Describes the company and its sites in one change, so that each service restarts only once.
pub(super) async fn found(launcher: &Arc<Launcher>) -> anyhow::Result<()> {
    let mut change = launcher.change().await;
    let business = &mut change.business;
    CURRENCY.clone_into(&mut business.currency);
    TIME_ZONE.clone_into(&mut business.time_zone);
    SIMULATED.clone_into(&mut business.payments.name);
    SIMULATED.clone_into(&mut business.carrier.name);
    "shop@example.com".clone_into(&mut business.mail.sender);
    for (id, (town, postal_code, [latitude_e7, longitude_e7])) in SITES.into_iter().zip(TOWNS) {
        let (kind, word, street) = match id {
            WAREHOUSE => (NodeKind::DistributionCenter, "warehouse", "Unit 4, Example Park"),
            _ => (NodeKind::Store, "store", "12 Sample Arcade"),
        };
        let (mut site, place) = wire::site(BusinessSite {
            node: id.into(),
            name: format!("{town} {word}"),
            kind: kind.into(),
            address: Some(address(street, town, postal_code)),
            latitude_e7,
            longitude_e7,
            ..BusinessSite::default()
        })?;
        site.placement = page_ports::place_site(business)?;
        eventually(async || Ok(network::register(launcher, business, &site, place.clone()).await?)).await?;
        business.sites.push(site);
    }
    business.company = Company {
        name: "Fell & Thread Ltd".into(),
        address: business.sites[0].address.clone(),
        vat_number: "GB123456789".into(),
        iban: "GB82WEST12345698765432".into(),
        ..Company::default()
    };
    change.commit().await?;
    // The next change can begin once this one has restarted the desk.
    drop(launcher.change().await);
    let undone = launcher.snapshot().undone;
    anyhow::ensure!(undone.is_empty(), "{undone}");
    Ok(())
}

pub(super) async fn set_terms(shop: &Shop) -> anyhow::Result<()> {
    let rows = usual_rates::country("GB").context("the UK has no usual tax rates")?.rates();
    let tax_rates = Some(TaxRateTable { rows });
    let rows = [("associate", 200_000), ("store-manager", 1_000_000), ("customer-service", 2_000_000)]
        .map(|(role, minor)| DailyRefundLimitRow { role: role.into(), currency_code: CURRENCY.into(), minor });
    let daily_refund_limits = Some(DailyRefundLimitTable { rows: rows.into() });
    let settings = Some(BusinessSettings { tax_rates, daily_refund_limits, refund_limits: None });
    let request = SetBusinessSettingsRequest { request_id: new_request_id(), settings, ..Default::default() };
    call!(shop.sam.coordinator, BusinessSettingsServiceClient, set_business_settings, request)?;
    let data = Some(deliveries(&SITES));
    let request = SetNetworkDataRequest { request_id: new_request_id(), data, ..Default::default() };
    call!(shop.sam.coordinator, NetworkDataServiceClient, set_network_data, request)?;
    for site in SITES {
        let (opens, closes) = if site == WAREHOUSE { (6, 22) } else { (9, 18) };
        let day = |weekday| OpeningHours { weekday, opens_minute: opens * 60, closes_minute: closes * 60 };
        let request = SetSiteHoursRequest { node: site.into(), hours: (1..=7).map(day).collect(), expected_version: 0 };
        call!(shop.owner.desk, SiteDirectoryServiceClient, set_site_hours, request)?;
    }
    Ok(())
}

/// Network data in which a carrier collects from these sites daily at 17:00, and takes a day to deliver.
#[must_use]
pub fn deliveries(sites: &[&str]) -> coordinator::NetworkData {
    let every_day: Vec<u32> = (1..=7).collect();
    let calendar = coordinator::Calendar {
        name: "london".into(),
        time_zone: TIME_ZONE.into(),
        weekdays: every_day,
        ..coordinator::Calendar::default()
    };
    let steps = vec![coordinator::WeightStep { up_to_grams: 30_000, price_minor: 395 }];
    let zone =
        coordinator::Zone { name: "all".into(), transit_days: 1, steps, further_kg_minor: 100, ..Default::default() };
    let service = coordinator::CarrierService {
        name: "standard".into(),
        zones: vec![zone],
        hazardous: false,
        ..Default::default()
    };
    let carrier = coordinator::Carrier {
        name: "example-post".into(),
        calendar: String::new(),
        services: vec![service],
        ..Default::default()
    };
    let collection = coordinator::Collection {
        carrier: "example-post".into(),
        service: "standard".into(),
        cut_off_minute: 17 * 60,
        weekdays: Vec::new(),
    };
    let site = coordinator::SiteTerms {
        nodes: sites.iter().copied().map(str::to_owned).collect(),
        calendar: "london".into(),
        collections: vec![collection],
        pickup_cut_off_minute: 16 * 60,
        bring_pickups: true,
        ..coordinator::SiteTerms::default()
    };
    coordinator::NetworkData {
        calendars: vec![calendar],
        carriers: vec![carrier],
        sites: vec![site],
        ..coordinator::NetworkData::default()
    }
}

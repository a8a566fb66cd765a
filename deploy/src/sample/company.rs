//! The sample's company: its sites, opening hours, tax rates, and refund limits.
//!
//! Must not know: items.

use anyhow::Context as _;
use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_office_proto::v1::{BusinessSite, OpeningHours, SetSiteHoursRequest};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::{
    BusinessSettings, DailyRefundLimitRow, DailyRefundLimitTable, SetBusinessSettingsRequest, TaxRateTable,
};
use stockmesh_proto::desk::v1::PostalAddress;

use super::catalog::{COLOURS, Item};
use super::{CURRENCY, Shop, TIME_ZONE};
use crate::business::{Company, SIMULATED};
use crate::{network, page_ports, wire};

pub(super) const WAREHOUSE: &str = "warehouse";
pub(super) const STORES: [&str; 2] = ["york", "bath"];
pub(super) const DAVENTRY: &str = "daventry";
pub(super) const GLASGOW: &str = "glasgow";
pub(super) const LONDON: &str = "london";
pub(super) const NORWICH: &str = "norwich";
pub(super) const TRURO: &str = "truro";

/// A site of the chain. The launcher locates it by its address.
#[derive(Clone, Copy)]
pub(super) struct Branch {
    pub id: &'static str,
    pub is_store: bool,
    town: &'static str,
    postal_code: &'static str,
    /// It stocks each style in this many of [`COLOURS`].
    colours: usize,
}

pub(super) const SITES: [Branch; 8] = [
    Branch { id: WAREHOUSE, is_store: false, town: "Leeds", postal_code: "LS1 0ZZ", colours: COLOURS.len() },
    Branch { id: STORES[0], is_store: true, town: "York", postal_code: "YO1 0ZZ", colours: COLOURS.len() },
    Branch { id: STORES[1], is_store: true, town: "Bath", postal_code: "BA1 0ZZ", colours: COLOURS.len() },
    Branch { id: DAVENTRY, is_store: false, town: "Daventry", postal_code: "NN11 0ZZ", colours: 2 },
    Branch { id: GLASGOW, is_store: true, town: "Glasgow", postal_code: "G1 0ZZ", colours: 1 },
    Branch { id: LONDON, is_store: true, town: "London", postal_code: "N1 0ZZ", colours: 1 },
    Branch { id: NORWICH, is_store: true, town: "Norwich", postal_code: "NR1 0ZZ", colours: 1 },
    Branch { id: TRURO, is_store: true, town: "Truro", postal_code: "TR1 0ZZ", colours: 1 },
];

impl Branch {
    pub fn carries(&self, item: &Item) -> bool {
        COLOURS[..self.colours].contains(&item.colour)
    }
}

pub(super) fn address(street: &str, town: &str, postal_code: &str) -> PostalAddress {
    PostalAddress {
        lines: vec![street.into()],
        city: town.into(),
        postal_code: postal_code.into(),
        region: String::new(),
        country_code: "GB".into(),
    }
}

/// Starts the sites. The launcher undoes a change if a service is too slow to start, so it is tried again.
pub(super) async fn found(shop: &Shop) -> anyhow::Result<()> {
    if !shop.launcher.snapshot().business.sites.is_empty() {
        return Ok(());
    }
    shop.progress.eventually(async || describe(shop).await).await
}

/// Describes the company and its sites in one change, so that each service restarts only once.
async fn describe(shop: &Shop) -> anyhow::Result<()> {
    let launcher = &shop.launcher;
    let mut change = launcher.change().await;
    let business = &mut change.business;
    CURRENCY.clone_into(&mut business.currency);
    TIME_ZONE.clone_into(&mut business.time_zone);
    SIMULATED.clone_into(&mut business.payments.name);
    SIMULATED.clone_into(&mut business.carrier.name);
    "shop@example.com".clone_into(&mut business.mail.sender);
    for Branch { id, is_store, town, postal_code, .. } in SITES {
        let (kind, word, street) = if is_store {
            (NodeKind::Store, "store", "12 Sample Arcade")
        } else {
            (NodeKind::DistributionCenter, "warehouse", "Unit 4, Example Park")
        };
        let (mut site, place) = wire::site(BusinessSite {
            node: id.into(),
            name: format!("{town} {word}"),
            kind: kind.into(),
            address: Some(address(street, town, postal_code)),
            ..BusinessSite::default()
        })?;
        site.placement = page_ports::place_site(business)?;
        shop.progress
            .eventually(async || Ok(network::register(launcher, business, &site, place.clone()).await?))
            .await?;
        business.sites.push(site);
    }
    business.company = Company {
        name: "Fell & Thread Ltd".into(),
        address: business.sites[0].address.clone(),
        vat_number: "GB999999973".into(),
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
    let request =
        SetBusinessSettingsRequest { request_id: shop.request_id("settings"), settings, ..Default::default() };
    call!(shop.sam.coordinator, BusinessSettingsServiceClient, set_business_settings, request)?;
    for site in SITES {
        let (opens, closes) = if site.is_store { (9, 18) } else { (6, 24) };
        let day = |weekday| OpeningHours { weekday, opens_minute: opens * 60, closes_minute: closes * 60 };
        let request =
            SetSiteHoursRequest { node: site.id.into(), hours: (1..=7).map(day).collect(), expected_version: 0 };
        call!(shop.owner.desk, SiteDirectoryServiceClient, set_site_hours, request)?;
    }
    Ok(())
}

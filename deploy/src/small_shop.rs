//! The business of `stockmesh-sim up`: a warehouse, a store and three replicas.
//!
//! Simulators up to 0.3.0 stored no business, but only its ports, and a marker file for each later guard. Their folders have the launcher's
//! layout, so they are taken over with their data and certificates in place.
//!
//! Must not know: the simulator's code.

use std::net::TcpListener;

use anyhow::{Context as _, anyhow, ensure};
use toml::{Table, toml};

use crate::backup::upgrade::LAST_RELEASE;
use crate::business::{
    Address, Approvals, Business, Company, Guards, Placement, SIMULATED, Site, SiteKind, free_ports,
};
use crate::folder::{self, Folder};
use crate::settings::{DESK, local, lookup};

/// Id of the warehouse.
pub const WAREHOUSE: &str = "dc-1";
/// Id of the store.
pub const STORE: &str = "store-1";
/// File with the tax rates, in the business's folder.
pub const TAX_RATES: &str = "tax-rates.csv";
/// An earlier simulator's ports, one a line: three replicas, finance, warehouse, store, desk, pages.
const PORTS: &str = "ports";

/// Reads the shop of a locked folder, or begins one. The caller saves it.
///
/// # Errors
/// The folder holds another business, `stockmesh up` has run it, or its files can't be read or written.
pub fn open(folder: &Folder) -> anyhow::Result<Business> {
    let stored = Business::load(folder)?;
    let is_small = stored.as_ref().is_none_or(|business| business.machine.replica_ports.len() == 3);
    let root = folder.root();
    ensure!(
        is_small && !root.join(LAST_RELEASE).exists(),
        "this folder belongs to `stockmesh up --data {}`",
        root.display()
    );
    stored.map_or_else(|| create(folder), Ok)
}

/// Whether an earlier simulator ran the folder.
pub(crate) fn is_released(folder: &Folder) -> bool {
    folder.root().join(PORTS).exists()
}

/// The ports in one of an earlier simulator's files; none if it is missing.
fn listed_ports(folder: &Folder, file: &str) -> anyhow::Result<Vec<u16>> {
    let text = folder::read(&folder.root().join(file))?.unwrap_or_default();
    let ports: Vec<u16> = text.lines().filter_map(|line| line.parse().ok()).collect();
    // The first simulators took no lock.
    for address in ports.iter().copied().map(local) {
        TcpListener::bind(&address).with_context(|| format!("{address} is in use: stop the simulator first"))?;
    }
    Ok(ports)
}

fn address(street: &str, city: &str, postal_code: &str) -> Address {
    let (lines, city, postal_code) = (vec![street.into()], city.into(), postal_code.into());
    Address { lines, city, postal_code, region: String::new(), country: "GB".into() }
}

fn site(id: &str, kind: SiteKind, address: Address, [port, floor_port]: [u16; 2]) -> Site {
    let (name, placement) = (address.city.clone(), Placement::Here { port, floor_port });
    Site { id: id.into(), name, kind, address, placement, legal_entity: String::new() }
}

/// Describes the shop, and writes those of its settings that a business has no field for.
pub(crate) fn create(folder: &Folder) -> anyhow::Result<Business> {
    let (listed, floors) = (listed_ports(folder, PORTS)?, listed_ports(folder, "floor-ports")?);
    let ports: [u16; 8] = if is_released(folder) {
        listed.try_into().map_err(|_| anyhow!("{} is damaged", folder.root().join(PORTS).display()))?
    } else {
        free_ports(&[])?
    };
    let [first, second, third, finance, warehouse, store, desk, pages] = ports;
    let [launcher, warehouse_floor, store_floor] = free_ports(&[ports.as_slice(), floors.as_slice()].concat())?;
    let store_floor = floors.first().copied().unwrap_or(store_floor);
    let has = |marker: &str| !folder.root().join("data").exists() || folder.root().join(marker).exists();
    let is_guarded = has("money-guarded");
    // Only the last settings tell whether the last start was governed.
    let last: Table = folder::read(&folder.config(DESK))?.unwrap_or_default().parse()?;
    let is_governed = |table: &str| lookup(&last, &format!("{table}.governed")) == Some(&true.into());
    let leeds = address("12 Sample Arcade", "Leeds", "LS1 0ZZ");
    let company = Company {
        name: "Example Retail Ltd".into(),
        address: leeds.clone(),
        vat_number: "GB123456789".into(),
        iban: "GB33BUKB20201555555555".into(),
        ..Company::default()
    };
    let daventry = address("Unit 4, Example Park", "Daventry", "NN11 0ZZ");
    let mut business = Business {
        legal_entity: "retail".into(),
        company: if has("invoicing") { company } else { Company::default() },
        currency: "GBP".into(),
        time_zone: "Europe/London".into(),
        approvals: Approvals::default(),
        guards: Guards {
            items: is_governed("items"),
            prices: is_governed("prices"),
            purchases: is_governed("purchases"),
            gift_cards: is_guarded,
            taxes: false,
        },
        sites: vec![
            site(WAREHOUSE, SiteKind::Warehouse, daventry, [warehouse, warehouse_floor]),
            site(STORE, SiteKind::Store, leeds, [store, store_floor]),
        ],
        ..Business::new([launcher, first, finance, desk, pages])
    };
    business.machine.replica_ports.extend([second, third]);
    business.mail.sender = "Example Shop <orders@shop.example>".into();
    (business.payments.name, business.carrier.name) = (SIMULATED.into(), SIMULATED.into());
    write_settings(folder, is_guarded)?;
    Ok(business)
}

/// Files that exist are the operator's, and stay.
fn write_settings(folder: &Folder, has_refund_limits: bool) -> anyhow::Result<()> {
    let rates = folder.root().join(TAX_RATES);
    let path = rates.display().to_string();
    let mut coordinator = toml! { taxes.rates = path };
    let mut node = toml! {
        nodes = [{ id = WAREHOUSE, floor = 0, walk_in_reserve = 0 }, { id = STORE, floor = 0, walk_in_reserve = 2 }]
    };
    if has_refund_limits {
        let limits = toml! {
            daily_refund_limits = [
                { role = "associate", minor = 200_000 },
                { role = "point-of-sale", minor = 500_000 },
                { role = "store-manager", minor = 1_000_000 },
                { role = "customer-service", minor = 2_000_000 },
                { role = "order-router", minor = 2_000_000 },
            ]
        };
        coordinator.extend(limits.clone());
        node.extend(limits);
    }
    // Systems that try the shop out are on this machine.
    let desk = toml! { webhooks.private_hosts = ["127.0.0.1"] };
    let files = [("coordinator", coordinator), ("node", node), (DESK, desk)]
        .map(|(name, table)| (folder.overrides().join(format!("{name}.toml")), table.to_string()));
    let files = files.into_iter().chain([(rates, "country,percent\nGB,20\n".to_owned())]);
    files.filter(|(file, _)| !file.exists()).try_for_each(|(file, text)| folder::write(&file, &text))
}

#[cfg(test)]
mod tests {
    use toml::Value;

    use super::*;
    use crate::launcher::processes;

    fn folder_with(files: &[(&str, &str)]) -> (tempfile::TempDir, Folder) {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            folder::write(&dir.path().join(name), text).unwrap();
        }
        let folder = Folder::new(dir.path()).unwrap();
        (dir, folder)
    }

    fn setting(folder: &Folder, business: &Business, process: &str, key: &str) -> Option<Value> {
        let all = processes(folder, business.clone()).unwrap();
        lookup(&all.iter().find(|one| one.name == process).unwrap().table, key).cloned()
    }

    #[test]
    fn a_new_shop_has_guards_invoices_and_a_reserve_in_its_store() {
        let (_dir, folder) = folder_with(&[]);
        let business = open(&folder).unwrap();
        let setting = |process, key| setting(&folder, &business, process, key).unwrap();
        assert_eq!(setting("desk", "gift_cards.refuse_unknown"), true.into());
        assert_eq!(setting("finance", "accounting.invoicing.retail.prefix"), "INV-".into());
        assert_eq!(setting("coordinator-3", "daily_refund_limits")[0]["minor"], 200_000.into());
        assert_eq!(setting("node-store-1", "nodes")[0]["walk_in_reserve"], 2.into());
        assert_eq!(setting("node-dc-1", "nodes")[0]["walk_in_reserve"], 0.into());
    }

    #[test]
    fn a_released_shop_keeps_its_ports_and_gets_no_guard_that_it_lacked() {
        let ports = crate::ports::free(9).unwrap();
        let lines: Vec<String> = ports.iter().map(ToString::to_string).collect();
        let (_dir, folder) = folder_with(&[
            (PORTS, &lines[..8].join("\n")),
            ("floor-ports", &lines[8]),
            ("data/finance/books.sqlite", ""),
            ("config/desk.toml", "[prices]\ngoverned = true\n"),
        ]);
        let business = open(&folder).unwrap();
        let setting = |process, key| setting(&folder, &business, process, key);
        let replicas = ["coordinator-1", "coordinator-2", "coordinator-3"];
        let names = replicas.into_iter().chain(["finance", "node-dc-1", "node-store-1", "desk"]);
        let keys =
            names.map(|name| (name, "listen")).chain([("desk", "pages.listen"), ("node-store-1", "floor.listen")]);
        for ((process, key), port) in keys.zip(ports) {
            assert_eq!(setting(process, key), Some(local(port).into()), "{process} {key}");
        }
        assert!(business.guards.prices && !business.guards.items && !business.guards.gift_cards);
        assert_eq!(setting("finance", "accounting.invoicing"), None);
        assert_eq!(setting("coordinator-1", "daily_refund_limits"), None);
    }

    #[test]
    fn a_folder_of_stockmesh_up_is_refused() {
        let (_taken_dir, taken_over) = folder_with(&[]);
        open(&taken_over).unwrap().save(&taken_over).unwrap();
        assert!(open(&taken_over).is_ok());
        folder::write(&taken_over.root().join(LAST_RELEASE), "0.3.0").unwrap();
        let (_other_dir, other) = folder_with(&[]);
        Business::new([1, 2, 3, 4, 5]).save(&other).unwrap();
        for folder in [taken_over, other] {
            assert!(open(&folder).err().unwrap().to_string().contains("belongs to `stockmesh up"));
        }
    }
}

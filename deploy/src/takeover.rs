//! Takes over a folder of `stockmesh-sim up`. It has the same layout, so its data and certificates stay in place.
//!
//! The business is read from the settings that the simulator last wrote. Settings without a field in the business become the operator's files.
//!
//! Must not know: the simulator's code.

use std::net::{SocketAddr, TcpListener};

use anyhow::Context as _;
use toml::{Table, Value};

use crate::business::{Address, Business, Company, Guards, Placement, Site, SiteKind, free_ports};
use crate::folder::{self, Folder};
use crate::settings::{DESK, FINANCE, insert, lookup, node_process_name, replica_name};

/// The sample's sites: id, kind, name.
const SITES: [(&str, SiteKind, &str); 2] =
    [("dc-1", SiteKind::Warehouse, "Daventry"), ("store-1", SiteKind::Store, "Leeds")];
const ENTITY: &str = "retail";

/// One of the simulator's settings files.
struct SettingsFile(Table);

impl SettingsFile {
    fn read(folder: &Folder, process: &str) -> anyhow::Result<Self> {
        let path = folder.config(process);
        let text = folder::read(&path)?.with_context(|| format!("{} is missing", path.display()))?;
        Ok(Self(text.parse::<Table>().with_context(|| format!("{} is damaged", path.display()))?))
    }

    fn text(&self, key: &str) -> String {
        lookup(&self.0, key).and_then(Value::as_str).unwrap_or_default().to_owned()
    }

    fn is_on(&self, key: &str) -> bool {
        lookup(&self.0, key).and_then(Value::as_bool) == Some(true)
    }

    fn port(&self, key: &str) -> anyhow::Result<u16> {
        let address: SocketAddr = self.text(key).parse().with_context(|| format!("a file in config/ lacks {key}"))?;
        // Released simulators take no lock.
        TcpListener::bind(address).with_context(|| format!("{address} is in use: stop the simulator first"))?;
        Ok(address.port())
    }

    /// Copies these keys into the operator's file `name`, unless that exists.
    fn keep(&self, keys: &[&str], folder: &Folder, name: &str) -> anyhow::Result<()> {
        let mut kept = Table::new();
        for key in keys {
            if let Some(value) = lookup(&self.0, key) {
                insert(&mut kept, key, value.clone());
            }
        }
        let path = folder.overrides().join(format!("{name}.toml"));
        if kept.is_empty() || path.exists() { Ok(()) } else { folder::write(&path, &toml::to_string(&kept)?) }
    }
}

fn company(finance: &SettingsFile) -> Company {
    let text = |key: &str| finance.text(&format!("accounting.invoicing.{ENTITY}.{key}"));
    let address = Address {
        lines: Some(text("party.street")).into_iter().filter(|line| !line.is_empty()).collect(),
        city: text("party.city"),
        postal_code: text("party.postal_code"),
        region: String::new(),
        country: "GB".to_owned(),
    };
    Company {
        name: text("party.name"),
        address,
        vat_number: text("party.vat_id"),
        iban: text("iban"),
        sort_code: text("sort_code"),
        account_number: text("account_number"),
    }
}

/// The business of a simulator's folder; `None`: it is no such folder.
pub(crate) fn of_simulator(folder: &Folder) -> anyhow::Result<Option<Business>> {
    let Some(listed) = folder::read(&folder.root().join("ports"))? else { return Ok(None) };
    let read = |process: &str| SettingsFile::read(folder, process);
    let (desk, finance, coordinator) = (read(DESK)?, read(FINANCE)?, read(&replica_name(1))?);
    let taken: Vec<u16> = listed.lines().filter_map(|line| line.parse().ok()).collect();
    let replica_ports: anyhow::Result<Vec<u16>> = (1..=3).map(|id| read(&replica_name(id))?.port("listen")).collect();
    let mut business = Business::new([0, 0, finance.port("listen")?, desk.port("listen")?, desk.port("pages.listen")?]);
    business.machine.replica_ports = replica_ports?;
    ENTITY.clone_into(&mut business.legal_entity);
    "GBP".clone_into(&mut business.currency);
    business.company = company(&finance);
    business.time_zone = desk.text("pages.time_zone");
    business.approvals = crate::business::Approvals::default();
    business.guards = Guards {
        items: coordinator.is_on("items.governed"),
        prices: coordinator.is_on("prices.governed"),
        purchases: coordinator.is_on("purchases.governed"),
        gift_cards: desk.is_on("gift_cards.refuse_unknown"),
        taxes: coordinator.text("taxes.untaxed") == "compute",
    };
    business.mail.sender = desk.text("mail.from");
    business.payments.name = desk.text("payments.provider");
    business.carrier.name = desk.text("shipping.carrier");
    // The store comes first, so that its floor's port is taken before the warehouse gets one.
    for (id, kind, name) in SITES.into_iter().rev() {
        let process = node_process_name(id);
        let mut node = read(&process)?;
        let floor_port = if node.text("floor.listen").is_empty() {
            free_ports::<1>(&[taken.clone(), business.ports()].concat())?[0]
        } else {
            node.port("floor.listen")?
        };
        let placement = Placement::Here { port: node.port("listen")?, floor_port };
        let address = Address { country: "GB".to_owned(), ..Address::default() };
        let [id, name] = [id, name].map(str::to_owned);
        business.sites.insert(0, Site { id, name, kind, address, placement, legal_entity: String::new() });
        // Its one rule allowed devices only the second by which simulated clocks differ.
        if let Some(Value::Array(hosted)) = node.0.get_mut("nodes") {
            for entry in hosted.iter_mut().filter_map(Value::as_table_mut) {
                entry.remove("rules");
            }
        }
        // Its printers were the simulator's own, and end with it.
        node.keep(&["nodes", "daily_refund_limits"], folder, &process)?;
    }
    business.machine.launcher_port = free_ports::<1>(&business.ports())?[0];
    coordinator.keep(&["taxes", "daily_refund_limits"], folder, "coordinator")?;
    desk.keep(&["webhooks"], folder, DESK)?;
    Ok(Some(business))
}

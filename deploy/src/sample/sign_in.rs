//! The sample's people, and the file that keeps their passwords and badges.
//!
//! Must not know: items and orders.

use kit::keys::hex;
use serde::{Deserialize, Serialize};
use stockmesh_proto::desk::v1::account_service_client::AccountServiceClient;
use stockmesh_proto::desk::v1::{CreateAccountRequest, GiveBadgeRequest};
use stockmesh_types::Reason;

use super::company::SITES;
use super::progress::unless_done;
use super::{OWNERS, Shop};
use crate::business::{Business, Placement};
use crate::tell;

pub(super) const FILE: &str = "sample.json";
/// Name, role at every site, and PIN.
const STAFF: [(&str, &str, &str); 2] = [("alex", "associate", "2718"), ("morgan", "store-manager", "3141")];

#[derive(Default, Serialize, Deserialize)]
pub(super) struct SignIn {
    url: String,
    people: Vec<Person>,
    floors: Vec<Floor>,
    badges: Vec<Badge>,
}

#[derive(Serialize, Deserialize)]
struct Person {
    name: String,
    password: String,
}

#[derive(Serialize, Deserialize)]
struct Floor {
    site: String,
    name: String,
    url: String,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Badge {
    name: String,
    role: String,
    code: String,
    pin: String,
}

impl SignIn {
    /// The owners, with new passwords.
    pub fn new() -> Self {
        let person = |name: &str| Person { name: name.into(), password: hex(&rand::random::<[u8; 10]>()) };
        Self { people: OWNERS.map(person).into(), ..Self::default() }
    }

    pub fn with(self, badges: Vec<Badge>) -> Self {
        Self { badges, ..self }
    }

    /// Takes the addresses from the business, because they can change between starts.
    pub fn locate(&mut self, business: &Business) {
        let url = |port| format!("{}/", business.machine.url(port));
        self.url = url(business.machine.pages_port);
        self.floors.clear();
        for site in &business.sites {
            if let Placement::Here { floor_port, .. } = site.placement {
                self.floors.push(Floor { site: site.id.clone(), name: site.name.clone(), url: url(floor_port) });
            }
        }
    }

    pub fn print(&self) {
        tell(format!("The sample shop is open: {}", self.url));
        for Person { name, password } in &self.people {
            tell(format!("  {name:<8}password {password}"));
        }
        for Floor { name, url, .. } in &self.floors {
            tell(format!("Floor of {name}: {url}"));
        }
        for Badge { name, role, code, pin } in &self.badges {
            tell(format!("  {name:<8}badge {code}  PIN {pin}  {role}"));
        }
    }
}

pub(super) async fn add_people(shop: &Shop) -> anyhow::Result<()> {
    let owners = shop.checkpoint.sign_in.people.iter().map(|Person { name, password }| CreateAccountRequest {
        name: name.clone(),
        roles: vec!["owner".into()],
        password: password.clone(),
        ..Default::default()
    });
    let staff = STAFF.map(|(name, role, _)| {
        let roles = SITES.map(|site| format!("{role}@{}", site.id)).into();
        CreateAccountRequest { name: name.into(), roles, without_password: true, ..Default::default() }
    });
    for request in owners.chain(staff) {
        unless_done(call!(shop.desk, AccountServiceClient, create_account, request), Reason::AccountExists)?;
    }
    Ok(())
}

/// A repeat replaces the badges, so they come last.
pub(super) async fn give_badges(shop: &Shop) -> anyhow::Result<Vec<Badge>> {
    let mut badges = Vec::new();
    for (name, role, pin) in STAFF {
        let request = GiveBadgeRequest { name: name.into(), pin: pin.into(), code: String::new() };
        let code = call!(shop.desk, AccountServiceClient, give_badge, request)?.code;
        badges.push(Badge { name: name.into(), role: role.into(), code, pin: pin.into() });
    }
    Ok(badges)
}

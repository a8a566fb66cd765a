//! The launcher that runs this desk, if there is one: `stockmesh up`.
//!
//! Must not know: the launcher's code. The two meet in `launcher.proto`.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use kit::config::{Config, Section};
use kit::web::service_client::{refusal, soon};
use kit::{Capability, Desk, StartError, TypeMap};
use serde::Deserialize;
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::{BusinessProfile, GetBusinessRequest, GetBusinessResponse};
use stockmesh_service::{Cluster, Dialer};
use stockmesh_types::{Reason, Reject};
use unicode_normalization::UnicodeNormalization;

/// A change restarts services, and the launcher allows a call 30 seconds.
const DEADLINE: Duration = Duration::from_secs(35);

pub struct Launcher;

#[derive(Default)]
struct Client(OnceLock<Cluster>);

/// The launcher's service, which is called as the desk itself; `None`: there is no launcher.
pub fn service(desk: &Desk) -> Option<Cluster> {
    let address = &desk.config.get::<Option<Settings>>().as_ref()?.address;
    let connect = || Cluster::new(Dialer::new(desk.security.clone()), vec![address.clone()], DEADLINE);
    Some(desk.get::<Client>().0.get_or_init(connect).clone())
}

async fn get(desk: &Desk, check_trading: bool) -> Result<GetBusinessResponse, Reject> {
    let Some(service) = service(desk) else { return Ok(GetBusinessResponse::default()) };
    let call = |channel| async move {
        LauncherServiceClient::new(channel).get_business(GetBusinessRequest { check_trading }).await
    };
    soon(async { service.call(call).await.map_err(|status| refusal(&status)) }).await
}

/// The business; `None`: there is no launcher.
pub async fn business(desk: &Desk) -> Result<Option<BusinessProfile>, Reject> {
    Ok(get(desk, false).await?.business)
}

/// Whether currency and time zone are fixed. The launcher asks three services for it.
pub async fn has_traded(desk: &Desk) -> Result<bool, Reject> {
    Ok(get(desk, true).await?.has_traded)
}

/// An id from a name, which `is_taken` does not know.
fn id_of(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    // Decomposing keeps the letter under an accent.
    let lower = name.to_lowercase().replace('ß', "ss");
    let lower: String = lower.nfd().filter(|letter| letter.is_ascii() && *letter != '\'').collect();
    let words = lower.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut stem = words.collect::<Vec<_>>().join("-");
    // The carrier's settings keep `default` for themselves.
    if !stem.starts_with(|letter: char| letter.is_ascii_lowercase()) || stem == "default" {
        stem.insert_str(0, "site-");
    }
    stem.truncate(40);
    let stem = stem.trim_end_matches('-');
    let (mut id, mut number) = (stem.to_owned(), 1);
    while is_taken(&id) {
        number += 1;
        id = format!("{stem}-{number}");
    }
    id
}

/// The id for a new site. A site of this name keeps its id, so a repeat adds nothing.
pub fn site_id(desk: &Desk, business: &BusinessProfile, name: &str) -> String {
    let name = name.trim();
    // A site that an interrupted attempt registered has no name yet.
    id_of(name, |id| match business.sites.iter().find(|known| known.node == id) {
        Some(known) => known.name != name,
        None => desk.sites.get(id).is_ok_and(|known| known.name != name && known.name != id),
    })
}

/// The table `[launcher]`, which the launcher writes.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Address of its `LauncherService`.
    pub address: String,
    /// File with the token of the link by which the first person becomes the owner. It is deleted once the link is used.
    pub owner_link: PathBuf,
}

impl Settings {
    fn check(&self) -> Result<(), Reject> {
        if self.address.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok()).is_none_or(|port| port == 0) {
            return Err(Reject::new(Reason::InvalidValue, "the launcher's port is missing").field("address"));
        }
        Ok(())
    }
}

impl Capability for Launcher {
    fn name(&self) -> &'static str {
        "launcher"
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::optional("launcher", Settings::check))
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(Client::default());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::NodeId;

    use super::*;

    #[test]
    fn every_name_gives_a_valid_id_that_is_free() {
        for (name, id) in [
            (" St Mary's  Road", "st-marys-road"),
            ("Köln, Hohe Straße", "koln-hohe-strasse"),
            ("Leeds", "leeds-2"),
            ("5th Avenue", "site-5th-avenue"),
            ("Αθήνα", "site"),
            ("Default", "site-default"),
        ] {
            assert_eq!(id_of(name, |id| id == "leeds"), id);
            assert!(NodeId::new(id).is_ok(), "{id}");
        }
    }
}

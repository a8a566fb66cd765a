//! Refuses unknown countries in any JSON request, and unknown sites if the settings say so.

use desk_base::sites;
use kit::Desk;
use kit::web::country_name;
use serde::Deserialize;
use stockmesh_desk_core::api::{MessageType, Method, NamedPlace, PlaceKind, named_places};
use stockmesh_types::{Country, Reject};

/// `[api]` of the desk's settings.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Off by default, because earlier releases took any well-formed site id.
    #[serde(default)]
    refuse_unknown_places: bool,
}

pub async fn check(desk: &Desk, method: &Method, request: &MessageType) -> Result<(), Reject> {
    let checks_sites = desk.config.get::<Settings>().refuse_unknown_places;
    for NamedPlace { kind, field, value } in named_places(request) {
        let checked = match kind {
            // Some methods take `uk`, or a name.
            PlaceKind::Country if Country::entered(&value).is_ok() => Ok(()),
            PlaceKind::Country => country_name(&value).map(drop),
            PlaceKind::Site if !checks_sites || method.name() == "RegisterNode" => Ok(()),
            PlaceKind::Site => sites::known(desk, &value).await.map(drop),
        };
        checked.map_err(|reject| reject.field(field))?;
    }
    Ok(())
}

//! Settings of a network that enforces its price list. If the desk did not sign an order's prices, the replicas put the order on hold.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;

use kit::keys::Keys;
use stockmesh_desk::prices::public_key;

use super::config::{DESK_PROCESS, GOVERNED_ITEMS, Planned};
use super::{NetworkError, ServiceKind};

/// Adds the settings to the config files of the desk and the replicas.
pub(super) fn govern(dir: &Path, processes: &[Planned]) -> Result<(), NetworkError> {
    let io = |source| NetworkError::Io { what: "the price list can't be made binding".to_owned(), source };
    let data = dir.join("data").join(DESK_PROCESS);
    std::fs::create_dir_all(&data).map_err(io)?;
    // The desk finds its key there.
    let key = public_key(&Keys::open(&data.join("customers.key"))?);
    let key = key.map_err(|reject| io(std::io::Error::other(reject.to_string())))?;
    let table = |name: &str| format!("\n[{name}]\ngoverned = true\ndesk_keys = [\"{key}\"]\n");
    let switch = |name: &str| format!("\n[{name}]\ngoverned = true\n");
    let names: &[&str] =
        if dir.join(GOVERNED_ITEMS).exists() { &["prices", "items", "purchases"] } else { &["prices"] };
    for planned in processes {
        let settings: String = match planned.kind {
            ServiceKind::Desk => names.iter().copied().map(switch).collect(),
            ServiceKind::Coordinator => names.iter().copied().map(table).collect(),
            ServiceKind::Node | ServiceKind::Finance => continue,
        };
        let file = OpenOptions::new().append(true).open(&planned.config);
        file.and_then(|mut file| file.write_all(settings.as_bytes())).map_err(io)?;
    }
    Ok(())
}

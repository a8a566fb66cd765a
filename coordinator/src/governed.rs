//! Refuses governed changes that the desk did not sign.
//!
//! The called replica checks a request, and the leader checks it again before proposing. The log holds no signature and `apply` checks none, so
//! replicas with different settings still reach the same state.
//!
//! Must not know: the desk's approvals.

use serde::Deserialize;
use stockmesh_service::governed::{Governed, SignatureError, verify};
use stockmesh_types::{Reason, Reject};

use crate::config::{Config, ConfigProblem};
use crate::prices::{Prices, desk_keys};

/// Settings of one kind of governed data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GovernedSettings {
    /// Changes need the desk's signature.
    pub governed: bool,
    /// Public keys of desks, as `stockmesh-desk price key` prints them.
    pub desk_keys: Vec<String>,
}

/// Checks the signatures of requests that change one kind of data.
#[derive(Clone, Debug)]
pub struct SignatureCheck {
    /// Section of the settings, which is also the name of the data.
    section: &'static str,
    /// Tells a refused caller how to make the change.
    advice: &'static str,
    /// `None`: not governed.
    keys: Option<Vec<Vec<u8>>>,
}

/// The checks of all that the desk signs.
pub struct DeskSignatures {
    pub(crate) prices: Prices,
    pub(crate) items: SignatureCheck,
    pub(crate) purchases: SignatureCheck,
}

impl DeskSignatures {
    pub(crate) fn new(config: &Config) -> Result<Self, ConfigProblem> {
        Ok(Self {
            prices: Prices::new(&config.prices).map_err(ConfigProblem::Prices)?,
            items: SignatureCheck::of_items(&config.items).map_err(ConfigProblem::Governed)?,
            purchases: SignatureCheck::of_purchases(&config.purchases).map_err(ConfigProblem::Governed)?,
        })
    }
}

impl SignatureCheck {
    fn of_items(settings: &GovernedSettings) -> Result<Self, Reject> {
        Self::new("items", "use the desk's item pages, or its item methods", settings)
    }

    fn of_purchases(settings: &GovernedSettings) -> Result<Self, Reject> {
        Self::new("purchases", "use the desk's purchase order pages, or its purchase methods", settings)
    }

    fn new(section: &'static str, advice: &'static str, settings: &GovernedSettings) -> Result<Self, Reject> {
        let keys = desk_keys(section, &settings.desk_keys)?;
        if settings.governed && keys.is_empty() {
            let message = format!("nobody could change {section}: add the key that `stockmesh-desk price key` prints");
            return Err(Reject::new(Reason::MissingField, message).field(format!("{section}.desk_keys")));
        }
        Ok(Self { section, advice, keys: settings.governed.then_some(keys) })
    }

    pub(crate) fn is_governed(&self) -> bool {
        self.keys.is_some()
    }

    pub(crate) fn check(&self, request: &impl Governed, now_ms: i64) -> Result<(), Reject> {
        let Self { section, advice, keys: Some(keys) } = self else { return Ok(()) };
        verify(keys, request, now_ms).map_err(|error| {
            let why = match error {
                SignatureError::Missing => *advice,
                SignatureError::Invalid => "the signature is for another request, or its key is not in desk_keys",
                SignatureError::Expired => "the signature has expired; compare the clocks of desk and coordinator",
            };
            Reject::new(Reason::NotAllowed, format!("{section} are governed: {why}"))
        })
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::CreateItemsRequest;

    use super::*;

    fn of(settings: &str) -> Result<SignatureCheck, Reject> {
        SignatureCheck::of_items(&toml::from_str(settings).unwrap())
    }

    #[test]
    fn governing_needs_a_valid_key() {
        assert_eq!(of("governed = true").unwrap_err().field, "items.desk_keys");
        assert_eq!(of("governed = true\ndesk_keys = ['key']").unwrap_err().field, "items.desk_keys[0]");
    }

    #[test]
    fn signatures_are_ignored_unless_governed() {
        let request = CreateItemsRequest { desk_signature: vec![1; 72], ..Default::default() };
        let key = format!("desk_keys = ['{}']", "5f".repeat(32));
        assert!(of("").unwrap().check(&request, 0).is_ok());
        assert!(of(&key).unwrap().check(&request, 0).is_ok());
        let governed = of(&format!("governed = true\n{key}")).unwrap();
        assert_eq!(governed.check(&request, 0).unwrap_err().reason, Reason::NotAllowed);
    }
}

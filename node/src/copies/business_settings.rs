//! The group's tax rates and refund limits. The process asks the coordinator every few seconds, and keeps the last answer in a file, so that a till
//! goes on with its link cut. Limits in the node's own settings win.
//!
//! Must not know: prices, sales, refunds.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use prost::Message;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::{BusinessSettings, GetBusinessSettingsRequest};
use stockmesh_proto::tax_rates::TaxRates;
use stockmesh_service::access::{ConfiguredRefundLimits, RefundLimits};
use stockmesh_service::{Cluster, MAX_MESSAGE_BYTES};

use super::polling::Round;
use super::side_file;

/// File in the data folder, shared by the nodes of the process.
const FILE: &str = "business.settings";

#[derive(Debug, Default)]
struct Tables {
    fetched: BusinessSettings,
    tax_rates: Arc<TaxRates>,
    refund_limits: Arc<RefundLimits>,
}

/// The tables in force at this process. Clones share them. By default there are no tax rates, and the default limits.
#[derive(Clone, Debug, Default)]
pub struct GroupSettings {
    path: PathBuf,
    configured: ConfiguredRefundLimits,
    tables: Arc<RwLock<Tables>>,
}

impl GroupSettings {
    /// Reads the last answer, if there was one. A file that can't be decoded is ignored, because the coordinator has the tables.
    ///
    /// # Errors
    /// The disk failed.
    pub fn open(data_dir: &Path, configured: ConfiguredRefundLimits) -> io::Result<Self> {
        let path = data_dir.join(FILE);
        let bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read?,
        };
        let fetched = BusinessSettings::decode(bytes.as_slice()).unwrap_or_else(|error| {
            tracing::warn!(path = %path.display(), %error, "tax rates and refund limits are lost until the coordinator answers");
            BusinessSettings::default()
        });
        let settings = Self { path, configured, tables: Arc::default() };
        settings.publish(fetched);
        Ok(settings)
    }

    /// The group's tax rates; empty until some are set.
    #[must_use]
    pub fn tax_rates(&self) -> Arc<TaxRates> {
        Arc::clone(&self.tables.read().unwrap_or_else(PoisonError::into_inner).tax_rates)
    }

    /// Refund limits in force.
    #[must_use]
    pub fn refund_limits(&self) -> Arc<RefundLimits> {
        Arc::clone(&self.tables.read().unwrap_or_else(PoisonError::into_inner).refund_limits)
    }

    pub(crate) fn publish(&self, fetched: BusinessSettings) {
        let tax_rates = Arc::new(fetched.tax_rates.as_ref().map(TaxRates::from).unwrap_or_default());
        let refund_limits = Arc::new(self.configured.in_force(&fetched));
        *self.tables.write().unwrap_or_else(PoisonError::into_inner) = Tables { fetched, tax_rates, refund_limits };
    }

    /// Stores changed tables before they are used, so that a restart never goes back to older ones.
    async fn update(&self, fetched: BusinessSettings) -> io::Result<()> {
        if self.tables.read().unwrap_or_else(PoisonError::into_inner).fetched == fetched {
            return Ok(());
        }
        side_file::replace(&self.path, fetched.encode_to_vec()).await?;
        self.publish(fetched);
        Ok(())
    }

    pub(crate) async fn refresh(&self, coordinator: &Cluster) -> Round {
        let ask = |channel| async move {
            let mut client = BusinessSettingsServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
            client.get_business_settings(GetBusinessSettingsRequest { only_if_set: true }).await
        };
        let answer = coordinator.call(ask).await?;
        Ok(self.update(answer.settings.unwrap_or_default()).await?)
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::{self as api, RefundLimitTable};
    use stockmesh_service::access::RefundLimitRow;
    use stockmesh_types::Role;

    use super::*;

    #[tokio::test]
    async fn fetched_limits_survive_a_restart_and_the_nodes_own_settings_win() {
        let dir = tempfile::tempdir().unwrap();
        let open = |rows: &[RefundLimitRow]| {
            GroupSettings::open(dir.path(), ConfiguredRefundLimits::new(rows, &[]).unwrap()).unwrap()
        };
        let kept_minor =
            |settings: &GroupSettings| settings.refund_limits().of(&[Role::Associate], false).unwrap().minor;
        let (default_minor, set_minor, own_minor) = (5_000, 700, 300);
        let settings = open(&[]);
        assert_eq!(kept_minor(&settings), default_minor);
        let rows = vec![api::RefundLimitRow { role: "associate".into(), kept_minor: set_minor, ..Default::default() }];
        let fetched = BusinessSettings { refund_limits: Some(RefundLimitTable { rows }), ..Default::default() };
        settings.update(fetched).await.unwrap();
        assert_eq!([kept_minor(&settings), kept_minor(&open(&[]))], [set_minor; 2]);
        let own = RefundLimitRow { role: "associate".into(), currency: None, kept_minor: own_minor, returned_minor: 0 };
        assert_eq!(kept_minor(&open(&[own])), own_minor);
        std::fs::write(dir.path().join(FILE), [0xff]).unwrap();
        assert_eq!(kept_minor(&open(&[])), default_minor);
    }
}

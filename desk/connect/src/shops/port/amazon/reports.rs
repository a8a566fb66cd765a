//! Amazon as a marketplace: lists and downloads the settlement reports, which it makes by itself.

use std::collections::BTreeMap;
use std::io::Read;
use std::time::Duration;

use flate2::read::MultiGzDecoder;
use kit::web::request::encoded;
use stockmesh_formats::payouts::{SettledOrder, amazon_orders};
use stockmesh_office_proto::v1::MarketplaceSettings;
use stockmesh_types::Currency;

use super::super::ShopError;
use super::super::marketplace::{Marketplace, Settlement};
use super::Amazon;
use super::client::path;
use super::limiter::Operation;
use super::objects::{Document, ReportPage};

const REPORTS: &str = "/reports/2021-06-30";
const SETTLEMENT: &str = "GET_V2_SETTLEMENT_REPORT_DATA_FLAT_FILE_V2";
/// Requests of the rate limit that pass between two lists: an hour's.
const PAUSE_REQUESTS: f64 = 80.0;
const MAX_UNPACKED_BYTES: u64 = 256 * 1024 * 1024;

fn unpack(packed: &[u8]) -> Result<Vec<u8>, ShopError> {
    let mut bytes = Vec::new();
    match MultiGzDecoder::new(packed).take(MAX_UNPACKED_BYTES + 1).read_to_end(&mut bytes) {
        Ok(length) if length as u64 <= MAX_UNPACKED_BYTES => Ok(bytes),
        Ok(_) => Err(ShopError::Refused("the report is too large".to_owned())),
        Err(error) => Err(ShopError::Refused(format!("the report can't be unpacked: {error}"))),
    }
}

#[tonic::async_trait]
impl Marketplace for Amazon {
    fn settings(&self) -> &MarketplaceSettings {
        &self.settings
    }

    fn put_off(&self, id: &str) -> Option<Duration> {
        let has_ended = Some(self.book()).is_some_and(|book| book.swept_ms > 0 && !book.has(id));
        if has_ended { self.session.limits.put_off(Operation::GetOrder) } else { None }
    }

    fn settlement_pause(&self) -> Duration {
        self.session.limits.time_for(Operation::ListReports, PAUSE_REQUESTS)
    }

    async fn settlements(&self) -> Result<Vec<Settlement>, ShopError> {
        let (list, mut found) = (format!("{REPORTS}/reports"), Vec::new());
        let mut next = path(&list, &[("reportTypes", SETTLEMENT), ("processingStatuses", "DONE"), ("pageSize", "100")]);
        loop {
            let page: ReportPage = self.client.get(Operation::ListReports, &next).await?;
            found.extend(page.reports.into_iter().filter(|one| !one.report_document_id.is_empty()).map(|one| {
                Settlement {
                    id: one.report_id,
                    file_id: one.report_document_id,
                    end_ms: if one.data_end_time.0 > 0 { one.data_end_time.0 } else { one.created_time.0 },
                }
            }));
            if page.next_token.is_empty() {
                found.sort_by_key(|one| one.end_ms);
                return Ok(found);
            }
            next = path(&list, &[("nextToken", &page.next_token)]);
        }
    }

    async fn settlement_file(&self, settlement: &Settlement) -> Result<Vec<u8>, ShopError> {
        let path = format!("{REPORTS}/documents/{}", encoded(&settlement.file_id));
        let document: Document = self.client.get(Operation::GetDocument, &path).await?;
        let bytes = self.client.download(&document.url).await?;
        if document.compression_algorithm.is_empty() {
            return Ok(bytes);
        }
        tokio::task::spawn_blocking(move || unpack(&bytes)).await.map_err(ShopError::silent)?
    }

    fn settled_orders(&self, file: Vec<u8>, currency: Currency) -> Result<BTreeMap<String, SettledOrder>, ShopError> {
        let mut orders = amazon_orders(file, currency).map_err(|faults| ShopError::Refused(faults.to_string()))?;
        for (id, SettledOrder { refunds, .. }) in &mut orders {
            *refunds = refunds
                .iter()
                .filter(|(_, minor)| **minor > 0)
                .map(|(item, minor)| (format!("{id}/{item}"), *minor))
                .collect();
        }
        Ok(orders)
    }

    async fn warehouse_stock(&self) -> Result<BTreeMap<String, i64>, ShopError> {
        self.read_warehouses().await
    }

    fn has_listed(&self, until_ms: i64) -> bool {
        self.book().read_ms - self.delay_ms >= until_ms
    }

    fn lag(&self) -> Duration {
        Duration::from_millis(3 * self.delay_ms.unsigned_abs())
    }
}

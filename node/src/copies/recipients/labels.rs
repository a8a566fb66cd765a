//! Carriers' labels. The desk obtains them, and the node stores them for printing.
//!
//! The desk is asked when a parcel is packed. If the desk or the carrier does not answer, the parcel gets the node's own label, with name, address
//! and shipment number. People print the carrier's label as soon as it arrives.
//!
//! Must not know: print formats, stock.

use std::time::Duration;

use stockmesh_proto::common::v1::Packing;
use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::{ParcelLabel, RequestLabelRequest, RequestLabelResponse};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::{explain, reject_of};
use stockmesh_types::{NodeId, Reason, Reject};
use tokio::sync::watch;
use tonic::Status;

use super::Recipients;
use crate::copies::polling::until_stopped;
use crate::copies::side_file::FileError;

/// How long a person at a packing table waits for a carrier at most.
const PATIENCE: Duration = Duration::from_secs(5);
/// Call deadline, as long as a desk works on a request. Late labels get all of it, or those of a slow desk or carrier would never arrive.
pub(super) const DEADLINE: Duration = Duration::from_secs(30);
/// Polling interval for outstanding labels.
const PERIOD: Duration = Duration::from_secs(1);
/// Most parcels in one poll.
const AT_ONCE: i64 = 10;
/// Late labels that are shown.
const SHOWN: i64 = 100;

/// A parcel whose label is wanted.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Wanted {
    /// Order.
    pub order_id: String,
    /// Shipment.
    pub shipment_id: String,
    /// Weight, grams.
    pub weight_grams: i64,
    /// Size and goods.
    pub packing: Packing,
}

/// Whether a carrier supplies the label.
#[derive(Clone, Debug, PartialEq)]
pub enum Taken {
    /// The desk has no carrier: the node prints its own label.
    ByNobody,
    /// The carrier's label follows: the node prints its own meanwhile.
    Later,
    /// The carrier's label.
    By(Box<ParcelLabel>),
}

/// Answer of the desk; `None`: there is none now.
type Answer = Option<RequestLabelResponse>;

impl Recipients {
    /// Asks the desk for a label.
    ///
    /// # Errors
    /// [`Reason::CarrierRefuses`].
    async fn ask_for_label(&self, node: &NodeId, wanted: &Wanted, tracking: String) -> Result<Answer, Reject> {
        let Some(desk) = self.desk.as_ref().filter(|_| !self.is_down()) else { return Ok(None) };
        let Wanted { order_id, shipment_id, weight_grams, packing } = wanted.clone();
        let packing = Some(packing);
        let request =
            &RequestLabelRequest { node: node.to_string(), order_id, shipment_id, weight_grams, tracking, packing };
        let ask = |channel| async move {
            let mut client = SiteServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
            client.request_label(request.clone()).await
        };
        desk.call(ask).await.map_or_else(|status| no_label(&status), |answer| Ok(Some(answer)))
    }

    /// The label of a parcel, for packing or for a reprint.
    ///
    /// # Errors
    /// [`Reason::CarrierRefuses`]. A file error is also a refusal, because nothing is printed then.
    pub async fn label(&self, node: &NodeId, wanted: Wanted) -> Result<Taken, Reject> {
        let failed = |error: FileError| {
            tracing::error!(%node, %error, "carriers' labels can't be read");
            Reject::new(Reason::ShuttingDown, "the node can't read its labels: its log says why")
        };
        let shipment_id = wanted.shipment_id.clone();
        let look = self
            .with(move |file| Ok((file.label(&shipment_id)?, file.has_carrier()?, file.awaited_label(&shipment_id)?)));
        let (kept, has_carrier, awaited) = look.await.map_err(failed)?;
        // A reprint knows neither the box nor what the scale said.
        let wanted = awaited.filter(|awaited| awaited.order_id == wanted.order_id).unwrap_or(wanted);
        let tracking = kept.as_ref().map(|label| label.tracking.clone()).unwrap_or_default();
        let asked = tokio::time::timeout(PATIENCE, self.ask_for_label(node, &wanted, tracking)).await;
        let answer = match asked.unwrap_or(Ok(None)) {
            Ok(answer) => answer,
            Err(reject) => {
                self.with(move |file| file.give_label_up(&wanted.shipment_id)).await.map_err(failed)?;
                return Err(reject);
            }
        };
        let kept_one = |label: ParcelLabel| Taken::By(Box::new(label));
        let taken = match (answer, kept) {
            (Some(RequestLabelResponse { own: true, .. }), _) => Taken::ByNobody,
            (Some(RequestLabelResponse { label: Some(label), .. }), _) => {
                let (keeps, of) = (label.clone(), wanted.clone());
                self.with(move |file| file.keep_label(&of, &keeps, true)).await.map_err(failed)?;
                return Ok(kept_one(label));
            }
            (_, Some(label)) => kept_one(label),
            (None, None) if !has_carrier => Taken::ByNobody,
            (_, None) => Taken::Later,
        };
        let (outcome, now) = (taken.clone(), now_ms());
        let note = move |file: &super::File| match outcome {
            Taken::ByNobody => file.give_label_up(&wanted.shipment_id),
            Taken::Later => file.await_label(&wanted, now),
            Taken::By(_) => file.set_printed(&wanted.shipment_id),
        };
        self.with(note).await.map_err(failed)?;
        Ok(taken)
    }

    /// Whether the desk has a carrier, as it said last.
    ///
    /// # Errors
    /// The file failed.
    pub async fn has_carrier(&self) -> Result<bool, FileError> {
        self.with(super::File::has_carrier).await
    }

    /// Keeps a label on the list of late ones until somebody prints it.
    ///
    /// # Errors
    /// The file failed.
    pub async fn set_unprinted(&self, shipment_id: String) -> Result<(), FileError> {
        self.with(move |file| file.set_unprinted(&shipment_id)).await
    }

    /// The weight with box, or by the scale, that a shipment's label was first asked for.
    ///
    /// # Errors
    /// The file failed.
    pub async fn label_grams(&self, shipment_id: String) -> Result<Option<i64>, FileError> {
        self.with(move |file| file.label_grams(&shipment_id)).await
    }

    /// The customs papers of a shipment whose label is stored.
    ///
    /// # Errors
    /// The file failed.
    pub async fn customs_forms(&self, shipment_id: String) -> Result<Vec<Vec<u8>>, FileError> {
        self.with(move |file| Ok(file.label(&shipment_id)?.unwrap_or_default().customs_forms)).await
    }

    /// Parcels that shipped with the node's own label and now have a carrier's label.
    ///
    /// # Errors
    /// The file failed.
    pub async fn late_labels(&self) -> Result<Vec<Wanted>, FileError> {
        self.with(|file| file.late_labels(SHOWN)).await
    }

    /// Asks again for an outstanding label.
    async fn ask_again(&self, node: &NodeId, wanted: Wanted) -> Result<(), FileError> {
        match self.ask_for_label(node, &wanted, String::new()).await {
            Ok(Some(RequestLabelResponse { label: Some(label), .. })) => {
                self.with(move |file| file.keep_label(&wanted, &label, false)).await
            }
            Ok(Some(RequestLabelResponse { own: true, .. })) => {
                self.with(move |file| file.give_label_up(&wanted.shipment_id)).await
            }
            Ok(_) => Ok(()),
            Err(reject) => {
                // The desk raised an exception, which names the parcel.
                tracing::info!(%node, shipment = wanted.shipment_id, %reject, "a parcel that left gets no label of the carrier");
                self.with(move |file| file.give_label_up(&wanted.shipment_id)).await
            }
        }
    }
}

/// Distinguishes a refused parcel from a desk that is temporarily unavailable.
fn no_label(status: &Status) -> Result<Answer, Reject> {
    match reject_of(status) {
        Some(reject) if reject.reason == Reason::CarrierRefuses => Err(reject),
        _ => {
            tracing::info!(error = explain(status), "the desk gives no label now: the node prints its own");
            Ok(None)
        }
    }
}

/// Fetches the labels that were missing when their parcels were packed, until shutdown.
pub async fn follow_labels(recipients: Recipients, node: NodeId, stopping: watch::Receiver<bool>) {
    let following = async {
        loop {
            tokio::time::sleep(PERIOD).await;
            if recipients.is_down() {
                continue;
            }
            let asked = async {
                for wanted in recipients.with(|file| file.labels_due(now_ms(), AT_ONCE)).await? {
                    recipients.ask_again(&node, wanted).await?;
                }
                Ok::<_, FileError>(())
            };
            if let Err(error) = asked.await {
                tracing::warn!(%node, %error, "labels of the carrier are not fetched");
            }
        }
    };
    until_stopped(following, stopping).await;
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::site_service_server::{SiteService, SiteServiceServer};
    use stockmesh_proto::desk::v1::{self as desk, FetchRecipientsResponse, OrderRecipient};
    use stockmesh_service::status::to_status;
    use stockmesh_service::{Cluster, Dialer, Security};
    use stockmesh_types::OrderId;
    use tonic::transport::Server;
    use tonic::transport::server::TcpIncoming;
    use tonic::{Request, Response};

    use super::*;

    type Reply<T> = Result<Response<T>, Status>;

    /// Takes longer for each label than a packer waits.
    struct SlowDesk;

    impl SiteService for SlowDesk {
        async fn request_label(&self, _: Request<RequestLabelRequest>) -> Reply<RequestLabelResponse> {
            tokio::time::sleep(PATIENCE + Duration::from_millis(200)).await;
            let label = Some(ParcelLabel { tracking: "T-1".into(), ..ParcelLabel::default() });
            Ok(Response::new(RequestLabelResponse { label, ..RequestLabelResponse::default() }))
        }

        async fn fetch_recipients(&self, _: Request<desk::FetchRecipientsRequest>) -> Reply<FetchRecipientsResponse> {
            Err(Status::unimplemented(""))
        }

        async fn fetch_badges(&self, _: Request<desk::FetchBadgesRequest>) -> Reply<desk::FetchBadgesResponse> {
            Err(Status::unimplemented(""))
        }

        async fn report_matters(&self, _: Request<desk::ReportMattersRequest>) -> Reply<desk::ReportMattersResponse> {
            Err(Status::unimplemented(""))
        }

        async fn fetch_manifests(
            &self,
            _: Request<desk::FetchManifestsRequest>,
        ) -> Reply<desk::FetchManifestsResponse> {
            Err(Status::unimplemented(""))
        }
    }

    #[tokio::test]
    async fn a_label_that_is_too_slow_for_the_packer_still_follows() {
        let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let addresses = vec![incoming.local_addr().unwrap().to_string()];
        tokio::spawn(Server::builder().serve_with_incoming(SiteServiceServer::new(SlowDesk), incoming));
        let (dir, desk) =
            (tempfile::tempdir().unwrap(), Cluster::new(Dialer::new(Security::InsecureDev), addresses, PATIENCE));
        let recipients = Recipients::open(&dir.path().join("r")).unwrap().with_desk(&desk);
        let recipient = OrderRecipient { order_id: "o-1".into(), name: "J. Example".into(), ..Default::default() };
        recipients.file.want(&[OrderId::new("o-1").unwrap()]).unwrap();
        recipients
            .file
            .take(&[], &FetchRecipientsResponse { recipients: vec![recipient], ..Default::default() }, 0)
            .unwrap();

        let wanted = Wanted { order_id: "o-1".into(), shipment_id: "s-1".into(), ..Wanted::default() };
        recipients.ask_again(&NodeId::new("leeds").unwrap(), wanted).await.unwrap();
        assert_eq!(recipients.file.label("s-1").unwrap().map(|label| label.tracking).as_deref(), Some("T-1"));
    }

    #[test]
    fn only_a_carriers_refusal_stops_a_parcel() {
        let refused = to_status(&Reject::new(Reason::CarrierRefuses, "House number is missing"));
        assert_eq!(no_label(&refused).unwrap_err().message, "House number is missing");
        for silent in
            [Status::unavailable("down"), to_status(&Reject::new(Reason::ShuttingDown, "")), Status::internal("")]
        {
            assert_eq!(no_label(&silent), Ok(None), "{silent:?}");
        }
    }
}

//! Methods for operators: the store's state and verification, and recovery.
//!
//! Must not know: how a store is kept.

use std::time::Duration;

use prost::Message;
use stockmesh_node_core::command::{AuditShipment, AuditStock, Command, EndRecovery, ShipItems, ShipLine};
use stockmesh_node_core::{Answer, BodyHash, Identity, RequestStamp};
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::node_store_service_server::NodeStoreService;
use stockmesh_proto::node::v1::recovery_service_server::RecoveryService;
use stockmesh_proto::node::v1::*;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{internal, to_status};
use stockmesh_types::{OrderId, Reason, Reject, RequestId, quantity};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::{Hosted, NodeApi, digest};
use crate::backup::BackupError;
use crate::backup::file::Head;
use crate::backup::take::take;

/// Bytes of one message of a backup, at most.
const PIECE_BYTES: usize = 1024 * 1024;
/// Backup messages buffered for the receiver.
const PIECES: usize = 4;
/// Timeout for the receiver to take one message. A receiver that hangs would otherwise block every later backup.
const PIECE_LIMIT: Duration = Duration::from_secs(600);
/// Lines of an audited shipment.
const MAX_LINES: usize = 200;

/// Sends from a blocking thread. False: the receiver is gone, or took no message within `limit`.
fn send_within<T>(limit: Duration, sender: &mpsc::Sender<T>, message: T) -> bool {
    tokio::runtime::Handle::current().block_on(sender.send_timeout(message, limit)).is_ok()
}

fn request_id(text: &str) -> Result<RequestId, Reject> {
    RequestId::new(text).map_err(|reject| reject.field("request_id"))
}

fn shipment(request: &AuditShipmentRequest) -> Result<Command, Reject> {
    if request.lines.is_empty() || request.lines.len() > MAX_LINES {
        let message = format!("a shipment has 1 to {MAX_LINES} lines, {} were given", request.lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
    }
    let line = |(n, line): (usize, &AuditedLine)| {
        let read = || {
            Ok(ShipLine::plain(
                convert::allocation_id(&line.allocation, "allocation")?,
                quantity::positive(line.quantity, "quantity")?,
            ))
        };
        read().map_err(|reject: Reject| reject.within(&format!("lines[{n}]")))
    };
    let lines = request.lines.iter().enumerate().map(line).collect::<Result<_, _>>()?;
    let shipment_id = OrderId::new(&request.shipment_id).map_err(|reject| reject.field("shipment_id"))?;
    let shipment = ShipItems::plain(shipment_id, lines, request.carrier.clone(), request.tracking.clone());
    Ok(Command::AuditShipment(AuditShipment(shipment)))
}

fn stock(request: &AuditStockRequest) -> Result<Command, Reject> {
    let stock_key = convert::stock_key(&request.stock_key, "stock_key")?;
    let sellable = match request.sellable {
        0 => 0,
        counted => quantity::positive(counted, "sellable")?,
    };
    let count_id = OrderId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
    Ok(Command::AuditStock(AuditStock { count_id, stock_key, sellable }))
}

impl NodeApi {
    fn hosted<T>(&self, request: &Request<T>, node: &str) -> Result<Hosted, Status> {
        self.admit(request, node).map(|(hosted, ..)| hosted.clone()).map_err(|reject| to_status(&reject))
    }

    async fn audit<T: Message>(
        &self,
        request: &Request<T>,
        node: &str,
        id: &str,
        command: Result<Command, Reject>,
    ) -> Result<Answer, Status> {
        let prepared = || {
            let (hosted, _, by) = self.admit(request, node)?;
            let id = request_id(id)?;
            let body = BodyHash(digest(std::any::type_name::<T>(), &request.get_ref().encode_to_vec()));
            Ok((hosted, by, RequestStamp { id, body }))
        };
        let (hosted, by, stamp) = prepared().map_err(|reject: Reject| to_status(&reject))?;
        let command = command.map_err(|reject| to_status(&reject))?;
        hosted.node.command(by, Some(stamp), command).await.map_err(|reject| to_status(&reject))
    }
}

fn piece(data: Vec<u8>) -> BackupStoreResponse {
    BackupStoreResponse { data, last_seq: 0, keys: 0, complete: false }
}

fn refusal(error: &BackupError) -> Status {
    match error {
        BackupError::TooSlow(_) => Status::resource_exhausted(error.to_string()),
        BackupError::Refused(_) => Status::failed_precondition(error.to_string()),
        BackupError::BrokenOff => Status::unavailable(error.to_string()),
        BackupError::Store(_) | BackupError::File(_) => internal(&error.to_string()),
    }
}

fn other(answer: &Answer) -> Status {
    internal(&format!("an answer of another kind: {answer:?}"))
}

impl RecoveryService for NodeApi {
    async fn get_recovery(
        &self,
        request: Request<GetRecoveryRequest>,
    ) -> Result<Response<GetRecoveryResponse>, Status> {
        let hosted = self.hosted(&request, &request.get_ref().node)?;
        let progress = hosted.recovery.progress();
        let response = hosted.node.read(move |view| {
            let kept = crate::engine::RecoveryValue::read(&**view.engine.store()).ok().flatten().unwrap_or_default();
            let audit = view.state.meta().audit.unwrap_or_default();
            let fallback = if view.recovering.is_some() { kept.recovery_id } else { String::new() };
            Ok(GetRecoveryResponse {
                stage: progress.stage.into(),
                why: view.recovering.map(ToString::to_string).unwrap_or_default(),
                recovery_id: if progress.recovery_id.is_empty() { fallback } else { progress.recovery_id },
                epoch: view.state.identity().epoch.0,
                replayed_entries: progress.replayed,
                sealed_seq: kept.sealed_seq,
                lost_from_seq: kept.lost_from_seq,
                last_error: progress.last_error,
                open_tasks: view.state.open_tasks() as u64,
                audited_shipments: audit.shipments,
                counted_stock_keys: audit.counted,
            })
        });
        response.await.map(Response::new).map_err(|reject| to_status(&reject))
    }

    async fn begin_recovery(
        &self,
        request: Request<BeginRecoveryRequest>,
    ) -> Result<Response<BeginRecoveryResponse>, Status> {
        let hosted = self.hosted(&request, &request.get_ref().node)?;
        let begun = hosted.recovery.begin(new_request_id());
        let recovery_id = begun.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(BeginRecoveryResponse { recovery_id }))
    }

    async fn audit_shipment(
        &self,
        request: Request<AuditShipmentRequest>,
    ) -> Result<Response<AuditShipmentResponse>, Status> {
        let body = request.get_ref();
        match self.audit(&request, &body.node, &body.request_id, shipment(body)).await? {
            Answer::ShipmentAudited(response) => Ok(Response::new(response)),
            answer => Err(other(&answer)),
        }
    }

    async fn audit_stock(&self, request: Request<AuditStockRequest>) -> Result<Response<AuditStockResponse>, Status> {
        let body = request.get_ref();
        match self.audit(&request, &body.node, &body.request_id, stock(body)).await? {
            Answer::StockAudited(response) => Ok(Response::new(response)),
            answer => Err(other(&answer)),
        }
    }

    async fn open_node(&self, request: Request<OpenNodeRequest>) -> Result<Response<OpenNodeResponse>, Status> {
        let body = request.get_ref();
        let hosted = self.hosted(&request, &body.node)?;
        let kept =
            hosted.node.read(|view| Ok(crate::engine::RecoveryValue::read(&**view.engine.store()).ok().flatten()));
        let kept = kept.await.map_err(|reject| to_status(&reject))?.unwrap_or_default();
        let command = Command::EndRecovery(EndRecovery { recovery_id: kept.recovery_id });
        match self.audit(&request, &body.node, &body.request_id, Ok(command)).await? {
            Answer::RecoveryEnded(response) => {
                hosted.recovery.open();
                Ok(Response::new(response))
            }
            answer => Err(other(&answer)),
        }
    }
}

#[tonic::async_trait]
impl NodeStoreService for NodeApi {
    type BackupStoreStream = ReceiverStream<Result<BackupStoreResponse, Status>>;

    async fn get_store_status(
        &self,
        request: Request<GetStoreStatusRequest>,
    ) -> Result<Response<GetStoreStatusResponse>, Status> {
        let hosted = self.hosted(&request, &request.get_ref().node)?;
        let disk = hosted.store.clone();
        let acknowledged = hosted.node.tail().acknowledged();
        let response = hosted.node.read(move |view| {
            let engine = view.engine;
            let consumers = engine.consumers().iter().map(|(peer, known)| {
                let seq = acknowledged.get(peer).copied().unwrap_or(0).max(known.acknowledged_seq);
                FeedConsumer {
                    peer: peer.clone(),
                    acknowledged_seq: seq,
                    entries_behind: view.head.seq.saturating_sub(seq),
                    configured: disk.peers.contains(peer),
                    registered_time_ms: known.registered.0,
                }
            });
            Ok(GetStoreStatusResponse {
                format: crate::engine::FORMAT,
                epoch: view.state.identity().epoch.0,
                first_seq: engine.first_seq(),
                last_seq: view.head.seq,
                store_bytes: disk.bytes(),
                free_bytes: disk.free_bytes(),
                read_only: disk.free_bytes() < crate::store::space::LOW_WATER_BYTES,
                retention_days: disk.retention_days,
                consumers: consumers.collect(),
                checkpoint_seq: engine.checkpoint_seq(),
            })
        });
        response.await.map(Response::new).map_err(|reject| to_status(&reject))
    }

    async fn backup_store(
        &self,
        request: Request<BackupStoreRequest>,
    ) -> Result<Response<Self::BackupStoreStream>, Status> {
        let hosted = self.hosted(&request, &request.get_ref().node)?;
        let writer = hosted.store.writer.clone().ok_or_else(|| internal(&"the node has no store"))?;
        let tapping = writer.begin_tap().map_err(|reject| to_status(&reject))?;
        let begun = hosted.node.read(|view| {
            let Identity { group, node, epoch: _ } = view.state.identity();
            let head = Head {
                group: group.0,
                node: node.to_string(),
                format: crate::engine::FORMAT,
                begun_time_ms: view.now.0,
            };
            Ok((head, view.engine.store().clone()))
        });
        let (head, store) = begun.await.map_err(|reject| to_status(&reject))?;
        let tail = hosted.node.tail().clone();
        let (pieces, stream) = mpsc::channel(PIECES);
        // It ends with the stream: nobody takes pieces any more then.
        tokio::task::spawn_blocking(move || {
            let send = |data: Vec<u8>| {
                let sent = |data: &[u8]| send_within(PIECE_LIMIT, &pieces, Ok(piece(data.to_vec())));
                data.chunks(PIECE_BYTES).all(sent)
            };
            let last = match take(&*store, &writer, &tail, &tapping, &head, send) {
                Ok(taken) => Ok(BackupStoreResponse {
                    last_seq: taken.last.seq,
                    keys: taken.records,
                    complete: true,
                    ..piece(Vec::new())
                }),
                Err(error) => {
                    tracing::warn!(node = head.node, %error, "a backup was not taken");
                    Err(refusal(&error))
                }
            };
            drop((tapping, store));
            send_within(PIECE_LIMIT, &pieces, last);
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn verify_store(
        &self,
        request: Request<VerifyStoreRequest>,
    ) -> Result<Response<VerifyStoreResponse>, Status> {
        let hosted = self.hosted(&request, &request.get_ref().node)?;
        let begun = hosted.node.read(|view| Ok((view.engine.begin_verification(), view.engine.store().clone()))).await;
        let (begun, store) = begun.map_err(|reject| to_status(&reject))?;
        let mut verification = begun.map_err(|error| internal(&error.to_string()))?;
        let durable = hosted.node.tail().head().seq;
        // Most entries are read beside the writer; newer ones, and the comparison, follow in its turn.
        let run = tokio::task::spawn_blocking(move || verification.run(&*store, durable).map(|()| verification));
        let run = run.await.map_err(|error| internal(&error.to_string()))?;
        let verification = run.map_err(|error| internal(&error.to_string()))?;
        let verified = hosted.node.read(move |view| Ok(verification.finish(view.engine))).await;
        let verified = verified.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(VerifyStoreResponse {
            entries_checked: verified.entries,
            from_seq: verified.from_seq,
            cells_checked: verified.cells,
            allocations_checked: verified.allocations,
            findings: verified.findings,
        }))
    }

    async fn retire_consumer(
        &self,
        request: Request<RetireConsumerRequest>,
    ) -> Result<Response<RetireConsumerResponse>, Status> {
        let body = request.get_ref();
        let hosted = self.hosted(&request, &body.node)?;
        if hosted.store.peers.contains(&body.peer) {
            let message =
                format!("{} stands in the config of the node: take it out, start the node, then retire it", body.peer);
            return Err(to_status(&Reject::new(Reason::ConsumerConfigured, message).field("peer")));
        }
        let retired = hosted.node.retire_consumer(body.peer.clone()).await;
        retired.map(|()| Response::new(RetireConsumerResponse {})).map_err(|reject| to_status(&reject))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_receiver_that_stops_reading_is_given_up() {
        let (sender, mut receiver) = mpsc::channel(1);
        let send = move || [1, 2].map(|message| send_within(Duration::from_millis(10), &sender, message));
        assert_eq!(tokio::task::spawn_blocking(send).await.unwrap(), [true, false]);
        assert_eq!((receiver.recv().await, receiver.recv().await), (Some(1), None));
    }
}

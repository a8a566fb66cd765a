//! Transfers between nodes.

use stockmesh_coordinator_core::{Answer, TransferFilter, validate};
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::transfer_service_server::TransferService;
use stockmesh_proto::coordinator::v1::{
    CallBackTransferRequest, CallBackTransferResponse, CancelTransferRequest, CancelTransferResponse,
    ChangeTransferDateRequest, ChangeTransferDateResponse, CreateTransferRequest, CreateTransferResponse,
    GetTransferRequest, GetTransferResponse, ListTransfersRequest, ListTransfersResponse, ReleaseTransferRequest,
    ReleaseTransferResponse, TransferState,
};
use stockmesh_proto::raft::v1::{
    CallBackTransfer, CancelTransfer, ChangeTransferDate, CreateTransfer, ReleaseTransfer, command,
};
use stockmesh_service::status::to_status;
use tonic::{Request, Response, Status};

use super::logged::{filter, logged, logged_by, next, page_of};
use super::{MASTER_DATA, READERS, SUPPLY_WRITERS, service};

const LIST: &str = "transfers";

service!(Transfers);

impl TransferService for Transfers {
    async fn create_transfer(
        &self,
        request: Request<CreateTransferRequest>,
    ) -> Result<Response<CreateTransferResponse>, Status> {
        // A role of a site asks for goods that come to that site.
        let destination = request.get_ref().transfer.as_ref().map(|transfer| transfer.destination_node.clone());
        let asked = self.asked_at(&request, SUPPLY_WRITERS, &destination.unwrap_or_default())?;
        logged_by!(
            self, asked, request, validate::create_transfer, TransferServiceClient::create_transfer,
            |message| command::Kind::CreateTransfer(CreateTransfer { transfer: message.transfer.clone() }),
            Answer::Transfer { transfer, .. } => CreateTransferResponse { transfer: transfer.record() }
        )
    }

    async fn release_transfer(
        &self,
        request: Request<ReleaseTransferRequest>,
    ) -> Result<Response<ReleaseTransferResponse>, Status> {
        logged!(
            self, request, SUPPLY_WRITERS,
            |message: &ReleaseTransferRequest| validate::document_request(&message.request_id),
            TransferServiceClient::release_transfer,
            |message| command::Kind::ReleaseTransfer(ReleaseTransfer {
                transfer_id: message.transfer_id.clone(),
                allow_partial: message.allow_partial,
            }),
            Answer::Transfer { transfer, .. } => ReleaseTransferResponse { transfer: transfer.record() }
        )
    }

    async fn cancel_transfer(
        &self,
        request: Request<CancelTransferRequest>,
    ) -> Result<Response<CancelTransferResponse>, Status> {
        logged!(
            self, request, SUPPLY_WRITERS,
            |message: &CancelTransferRequest| validate::document_request(&message.request_id),
            TransferServiceClient::cancel_transfer,
            |message| command::Kind::CancelTransfer(CancelTransfer { transfer_id: message.transfer_id.clone() }),
            Answer::Transfer { transfer, cancelled, requested } =>
                CancelTransferResponse { transfer: transfer.record(), cancelled, requested }
        )
    }

    async fn call_back_transfer(
        &self,
        request: Request<CallBackTransferRequest>,
    ) -> Result<Response<CallBackTransferResponse>, Status> {
        logged!(
            self, request, MASTER_DATA,
            |message: &CallBackTransferRequest| validate::document_request(&message.request_id),
            TransferServiceClient::call_back_transfer,
            |message| command::Kind::CallBackTransfer(CallBackTransfer { transfer_id: message.transfer_id.clone() }),
            Answer::Transfer { transfer, requested, .. } =>
                CallBackTransferResponse { transfer: transfer.record(), requested }
        )
    }

    async fn change_transfer_date(
        &self,
        request: Request<ChangeTransferDateRequest>,
    ) -> Result<Response<ChangeTransferDateResponse>, Status> {
        logged!(
            self, request, MASTER_DATA, validate::change_transfer_date, TransferServiceClient::change_transfer_date,
            |message| command::Kind::ChangeTransferDate(ChangeTransferDate {
                transfer_id: message.transfer_id.clone(),
                expected_date: message.expected_date.clone(),
            }),
            Answer::Transfer { transfer, .. } => ChangeTransferDateResponse { transfer: transfer.record() }
        )
    }

    async fn get_transfer(
        &self,
        request: Request<GetTransferRequest>,
    ) -> Result<Response<GetTransferResponse>, Status> {
        self.asked(&request, READERS)?;
        self.linearize().await?;
        let found = self.handle.state().read().transfer(&request.into_inner().transfer_id);
        let transfer = found.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(GetTransferResponse { transfer: Some(transfer) }))
    }

    async fn list_transfers(
        &self,
        request: Request<ListTransfersRequest>,
    ) -> Result<Response<ListTransfersResponse>, Status> {
        self.asked(&request, READERS)?;
        let request = request.into_inner();
        let (limit, after) = page_of!(LIST, request);
        let ListTransfersRequest { page_size: _, page_token: _, state, source_node, destination_node } = request;
        let state = filter::<TransferState>(state, "state")?;
        let wanted = TransferFilter { state, source: source_node, destination: destination_node };
        self.linearize().await?;
        for (node, field) in [(&wanted.source, "source_node"), (&wanted.destination, "destination_node")] {
            self.handle.state().read().check_node(node, field).map_err(|reject| to_status(&reject))?;
        }
        let page = self.handle.state().read().list_transfers(after, limit, &wanted);
        let next_page_token = next(LIST, page.next);
        Ok(Response::new(ListTransfersResponse { transfers: page.items, next_page_token }))
    }
}

//! gRPC methods for the files of purchase orders, and for sending them.

use desk_base::mail::Attachment;
use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_office_proto::v1::purchase_document_service_server::PurchaseDocumentService;
use stockmesh_office_proto::v1::{
    GetPurchaseDocumentRequest, GetPurchaseDocumentResponse, SendPurchaseRequest, SendPurchaseResponse,
    SetLetterheadRequest, SetLetterheadResponse,
};
use tonic::Request;

use super::{Document, dispatches, letterhead, links};

pub struct Handlers(pub Context);

impl PurchaseDocumentService for Handlers {
    async fn get_purchase_document(
        &self,
        request: Request<GetPurchaseDocumentRequest>,
    ) -> Reply<GetPurchaseDocumentResponse> {
        let GetPurchaseDocumentRequest { purchase_order_id, format } = request.into_inner();
        let document = Document::load(&self.0, &purchase_order_id).await.map_err(refused)?;
        let Attachment { name, media_type, content } = document.file(&self.0, &format).await.map_err(refused)?;
        reply(GetPurchaseDocumentResponse { file_name: name, media_type: media_type.to_owned(), content })
    }

    async fn send_purchase(&self, request: Request<SendPurchaseRequest>) -> Reply<SendPurchaseResponse> {
        let by = self.0.by(&request)?;
        let order = dispatches::send(&self.0, by, request.into_inner()).await.map_err(refused)?;
        reply(SendPurchaseResponse {
            supplier_url: links::url(&self.0, &order).await.map_err(refused)?.unwrap_or_default(),
        })
    }

    async fn set_letterhead(&self, request: Request<SetLetterheadRequest>) -> Reply<SetLetterheadResponse> {
        let by = self.0.by(&request)?;
        let SetLetterheadRequest { legal_entity, letterhead } = request.into_inner();
        letterhead::set(&self.0, by, legal_entity, letterhead.unwrap_or_default()).await.map_err(refused)?;
        reply(SetLetterheadResponse {})
    }
}

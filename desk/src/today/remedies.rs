//! Ways out of the desk's own problems that need a person's word: payments, parcels and partners' stock. Each calls the desk's method for it.

use kit::rpc::Services;
use kit::web::flash::Flash;
use kit::web::service_client::{ServiceClient, refusal};
use prost::Message;
use prost::bytes::Bytes;
use stockmesh_desk_core::cases::{Document, Exception};
use stockmesh_proto::desk::v1::{
    CloseParcelProblemRequest, ClosePaymentProblemRequest, CountStockDifferenceRequest, ListParcelsRequest,
    ListParcelsResponse,
};
use stockmesh_types::{ExceptionCode, Reason, Reject};

use super::texts as say;

const LIST_PARCELS: &str = "stockmesh.desk.v1.ParcelService/ListParcels";

/// A button.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Remedy {
    method: &'static str,
    pub button: &'static str,
    pub effect: &'static str,
}

const CLOSE_PAYMENT: Remedy = Remedy {
    method: "stockmesh.desk.v1.PaymentService/ClosePaymentProblem",
    button: say::MARK_RESOLVED,
    effect: "Only once you have checked it. No money moves.",
};
const CLOSE_PARCEL: Remedy = Remedy {
    method: "stockmesh.desk.v1.ParcelService/CloseParcelProblem",
    button: say::MARK_RESOLVED,
    effect: "Only once the customer has their goods or their money. Nothing is sent or refunded by this.",
};
const COUNT: Remedy = Remedy {
    method: "stockmesh.desk.v1.PartnerService/CountStockDifference",
    button: "Enter as a count",
    effect: "The partner's figure becomes a count of the item.",
};

/// Money that is missing or owed is settled on the order's page, and never just closed.
const SETTLED_BY_MONEY: [ExceptionCode; 4] = [
    ExceptionCode::PaymentMissing,
    ExceptionCode::RefundNotPaid,
    ExceptionCode::Overpaid,
    ExceptionCode::PaymentDisputed,
];

pub fn offered(client: &ServiceClient, exception: &Exception) -> Option<Remedy> {
    let remedy = match Document::of(&exception.subject.topic.document) {
        Document::Payment { .. } if !SETTLED_BY_MONEY.iter().any(|code| exception.is(*code)) => CLOSE_PAYMENT,
        Document::Parcel if client.may(LIST_PARCELS) => CLOSE_PARCEL,
        Document::PartnerStock { .. } => COUNT,
        _ => return None,
    };
    let node = &exception.node;
    (if node.is_empty() { client.may(remedy.method) } else { client.may_at(remedy.method, node) }).then_some(remedy)
}

async fn call(client: &ServiceClient, method: &str, request: Vec<u8>) -> Result<Bytes, Reject> {
    let (services, method) = (Services::new(&client.desk), (method.to_owned(), "desk".to_owned()));
    services.call(client.credentials(), method, request.into()).await.map_err(|status| refusal(&status))
}

/// The encoded requests of a remedy.
async fn requests(client: &ServiceClient, exception: &Exception) -> Result<Vec<Vec<u8>>, Reject> {
    let (order_id, code) = (exception.subject.topic.order_id.clone(), exception.code);
    Ok(match Document::of(&exception.subject.topic.document) {
        Document::Payment { code, about } => {
            vec![
                ClosePaymentProblemRequest { order_id, code: code.to_owned(), about: about.to_owned() }.encode_to_vec(),
            ]
        }
        Document::Parcel => {
            let request = ListParcelsRequest { order_id, problems: true, ..ListParcelsRequest::default() };
            let listed = ListParcelsResponse::decode(call(client, LIST_PARCELS, request.encode_to_vec()).await?)
                .map_err(|error| Reject::new(Reason::NoAnswer, error.to_string()))?;
            let problem = ExceptionCode::from_number(code).map(ExceptionCode::code);
            let troubled = listed.parcels.iter().filter(|parcel| Some(parcel.problem.as_str()) == problem);
            troubled.map(|parcel| CloseParcelProblemRequest { number: parcel.number }.encode_to_vec()).collect()
        }
        Document::PartnerStock { partner, item } => {
            vec![CountStockDifferenceRequest { partner: partner.to_owned(), item: item.to_owned() }.encode_to_vec()]
        }
        _ => Vec::new(),
    })
}

pub async fn apply(client: &ServiceClient, exception: &Exception) -> Result<Flash, Reject> {
    let remedy = offered(client, exception).ok_or_else(|| Reject::new(Reason::NotAllowed, say::NOT_OFFERED))?;
    for request in requests(client, exception).await? {
        call(client, remedy.method, request).await?;
    }
    Ok(Flash::done(say::DONE).with(say::STAYS_IF_OPEN))
}

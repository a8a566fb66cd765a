//! Ways out of the desk's own problems that need a person's word: payments, parcels and partners. Each calls the desk's method for it.

use kit::web::flash::Flash;
use kit::web::service_client::{ServiceClient, refusal};
use prost::Message;
use stockmesh_desk_core::cases::{Document, Exception};
use stockmesh_proto::desk::v1::{
    BookPartnerFileRequest, CloseParcelProblemRequest, ClosePaymentProblemRequest, CountStockDifferenceRequest,
    ResendShippingOrderRequest, SettlePartnerFileRequest,
};
use stockmesh_types::{ExceptionCode, Reason, Reject};

use super::texts as say;
use crate::api::Services;
use crate::shipping::troubled_parcels;

/// A button.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// Name in forms.
    pub word: &'static str,
    method: &'static str,
    pub button: &'static str,
    pub effect: &'static str,
}

const CLOSE_PAYMENT: Remedy = Remedy {
    word: "close-payment",
    method: "stockmesh.desk.v1.PaymentService/ClosePaymentProblem",
    button: say::MARK_RESOLVED,
    effect: "Only once you have checked it. No money moves.",
};
const CLOSE_PARCEL: Remedy = Remedy {
    word: "close-parcel",
    method: "stockmesh.desk.v1.ParcelService/CloseParcelProblem",
    button: say::MARK_RESOLVED,
    effect: "Only once the customer has their goods or their money. Nothing is sent or refunded by this.",
};
const BOOK_FILE: Remedy = Remedy {
    word: "book",
    method: "stockmesh.desk.v1.PartnerService/BookPartnerFile",
    button: "Book the file",
    effect: "Books a waiting file in your name.",
};
const SETTLE_FILE: Remedy = Remedy {
    word: "settle",
    method: "stockmesh.desk.v1.PartnerService/SettlePartnerFile",
    button: say::MARK_RESOLVED,
    effect: "Nothing more of the file is booked. Ask the partner for a corrected one.",
};
const RESEND: Remedy = Remedy {
    word: "resend",
    method: "stockmesh.desk.v1.PartnerService/ResendShippingOrder",
    button: "Send it again",
    effect: "Ask the partner first whether they have the order, so that it does not ship twice.",
};
const COUNT: Remedy = Remedy {
    word: "count",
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

pub fn offered(client: &ServiceClient, exception: &Exception) -> Vec<Remedy> {
    let mut all = match Document::of(&exception.subject.topic.document) {
        Document::Payment { .. } if !SETTLED_BY_MONEY.iter().any(|code| exception.is(*code)) => vec![CLOSE_PAYMENT],
        Document::Parcel => vec![CLOSE_PARCEL],
        Document::PartnerFile(_) => vec![BOOK_FILE, SETTLE_FILE],
        Document::ShippingOrder { .. } => vec![RESEND],
        Document::PartnerStock { .. } => vec![COUNT],
        _ => Vec::new(),
    };
    all.retain(|remedy| {
        if exception.node.is_empty() {
            client.may(remedy.method)
        } else {
            client.may_at(remedy.method, &exception.node)
        }
    });
    all
}

/// The encoded requests of a remedy.
async fn requests(client: &ServiceClient, exception: &Exception, remedy: Remedy) -> Result<Vec<Vec<u8>>, Reject> {
    let (order_id, code) = (exception.subject.topic.order_id.clone(), exception.code);
    Ok(match Document::of(&exception.subject.topic.document) {
        Document::Payment { code, about } => {
            vec![
                ClosePaymentProblemRequest { order_id, code: code.to_owned(), about: about.to_owned() }.encode_to_vec(),
            ]
        }
        Document::Parcel => {
            let numbers =
                client.desk.readers.read(move |connection| Ok(troubled_parcels(connection, &order_id, code)?)).await?;
            numbers.into_iter().map(|number| CloseParcelProblemRequest { number }.encode_to_vec()).collect()
        }
        Document::PartnerFile(number) if remedy == BOOK_FILE => vec![BookPartnerFileRequest { number }.encode_to_vec()],
        Document::PartnerFile(number) => {
            vec![SettlePartnerFileRequest { number, note: say::SETTLED.to_owned() }.encode_to_vec()]
        }
        Document::ShippingOrder { partner, number } => {
            vec![ResendShippingOrderRequest { partner: partner.to_owned(), number: number.to_owned() }.encode_to_vec()]
        }
        Document::PartnerStock { partner, item } => {
            vec![CountStockDifferenceRequest { partner: partner.to_owned(), item: item.to_owned() }.encode_to_vec()]
        }
        _ => Vec::new(),
    })
}

pub async fn apply(client: &ServiceClient, exception: &Exception, word: &str) -> Result<Flash, Reject> {
    let remedy = offered(client, exception).into_iter().find(|remedy| remedy.word == word);
    let remedy = remedy.ok_or_else(|| Reject::new(Reason::NotAllowed, say::NOT_OFFERED))?;
    let services = Services::new(&client.desk);
    for request in requests(client, exception, remedy).await? {
        let method = (remedy.method.to_owned(), "desk".to_owned());
        services.call(client.credentials(), method, request.into()).await.map_err(|status| refusal(&status))?;
    }
    Ok(Flash::done(say::DONE).with(say::STAYS_IF_OPEN))
}

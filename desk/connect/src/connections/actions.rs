//! The actions of a connection's page. Each is one method of another capability, called in the visitor's name.

use bytes::Bytes;
use kit::rpc::Services;
use kit::web::flash::Flash;
use kit::web::request::Visitor;
use kit::web::service_client::refusal;
use prost::Message;
use stockmesh_proto::desk::v1 as api;
use stockmesh_types::{Reason, Reject};

use super::texts as say;

/// Calls the desk's own methods, which check the visitor's roles.
pub struct Calls<'a> {
    pub services: &'a Services,
    pub visitor: &'a Visitor,
}

impl Calls<'_> {
    pub async fn call<R: Message + Default>(&self, method: &str, request: impl Message) -> Result<R, Reject> {
        let (path, request) = ((method.to_owned(), "desk".to_owned()), Bytes::from(request.encode_to_vec()));
        let answer =
            self.services.call(&self.visitor.credentials, path, request).await.map_err(|status| refusal(&status))?;
        R::decode(answer).map_err(|error| Reject::new(Reason::NoAnswer, error.to_string()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    RetryOrder,
    CloseOrder,
    RetryPayment,
    CloseParcel,
    BookFile,
    SettleFile,
    ResendOrder,
    CountStock,
    TestMail,
    TestWebhook,
    ResumeWebhook,
    ReplayWebhook,
    DeleteWebhook,
}

/// Each action, in the order of the enum, with its name in forms, its method, its button and its outcome.
#[rustfmt::skip]
const ACTIONS: [(Action, &str, &str, &str, &str); 13] = [
    (Action::RetryOrder, "retry-order", "stockmesh.desk.v1.ShopService/RetryShopOrder", "Retry", "The order is tried again"),
    (Action::CloseOrder, "close-order", "stockmesh.desk.v1.ShopService/CloseShopProblem", "Mark as settled", "Marked as settled"),
    (Action::RetryPayment, "retry-payment", "stockmesh.desk.v1.PaymentService/RepeatPaymentCommand", "Retry", "The payment is tried again"),
    (Action::CloseParcel, "close-parcel", "stockmesh.desk.v1.ParcelService/CloseParcelProblem", "Mark as settled", "Marked as settled"),
    (Action::BookFile, "book-file", "stockmesh.desk.v1.PartnerService/BookPartnerFile", "Book with its differences", "The file is read again, and booked in your name"),
    (Action::SettleFile, "settle-file", "stockmesh.desk.v1.PartnerService/SettlePartnerFile", "Refuse the rest", "The file is settled"),
    (Action::ResendOrder, "resend-order", "stockmesh.desk.v1.PartnerService/ResendShippingOrder", "Send again", "The shipping order is sent again"),
    (Action::CountStock, "count-stock", "stockmesh.desk.v1.PartnerService/CountStockDifference", "Book their figure as a count", "Count created"),
    (Action::TestMail, "test-mail", "stockmesh.desk.v1.MessageService/TestMail", "Send test mail", "The test mail was accepted"),
    (Action::TestWebhook, "test-webhook", "stockmesh.desk.v1.WebhookService/TestWebhook", "Send test event", "The test event was accepted"),
    (Action::ResumeWebhook, "resume-webhook", "stockmesh.desk.v1.WebhookService/ReplayWebhook", "Resume", "Sending goes on"),
    (Action::ReplayWebhook, "replay-webhook", "stockmesh.desk.v1.WebhookService/ReplayWebhook", "Replay events", "The events are sent again"),
    (Action::DeleteWebhook, "delete-webhook", "stockmesh.desk.v1.WebhookService/DeleteWebhook", "Delete webhook", "Webhook deleted"),
];

impl Action {
    pub fn named(name: &str) -> Option<Self> {
        ACTIONS.iter().find(|row| row.1 == name).map(|row| row.0)
    }

    pub fn name(self) -> &'static str {
        ACTIONS[self as usize].1
    }

    pub fn method(self) -> &'static str {
        ACTIONS[self as usize].2
    }

    pub fn button(self) -> &'static str {
        ACTIONS[self as usize].3
    }

    /// Acts on the connection `name`. `subject` is an order, a number, an item, an address or a time, as the action needs.
    pub async fn run(self, calls: &Calls<'_>, name: String, subject: String, note: String) -> Result<Flash, Reject> {
        let (method, done) = (self.method(), Flash::done(ACTIONS[self as usize].4));
        let number = subject.parse::<u64>().map_err(|_| Reject::new(Reason::InvalidValue, say::NO_SUBJECT));
        // `()` decodes any answer, and drops its fields.
        match self {
            Self::RetryOrder => {
                calls.call::<()>(method, api::RetryShopOrderRequest { shop: name, order_id: subject }).await?
            }
            Self::CloseOrder => {
                calls.call::<()>(method, api::CloseShopProblemRequest { shop: name, order_id: subject }).await?
            }
            Self::RetryPayment => {
                calls.call::<()>(method, api::RepeatPaymentCommandRequest { number: number? }).await?
            }
            Self::CloseParcel => calls.call::<()>(method, api::CloseParcelProblemRequest { number: number? }).await?,
            Self::BookFile => calls.call::<()>(method, api::BookPartnerFileRequest { number: number? }).await?,
            Self::SettleFile => {
                calls.call::<()>(method, api::SettlePartnerFileRequest { number: number?, note }).await?
            }
            Self::ResendOrder => {
                calls.call::<()>(method, api::ResendShippingOrderRequest { partner: name, number: subject }).await?
            }
            Self::CountStock => {
                calls.call::<()>(method, api::CountStockDifferenceRequest { partner: name, item: subject }).await?
            }
            Self::TestMail => calls.call::<()>(method, api::TestMailRequest { address: subject }).await?,
            Self::DeleteWebhook => calls.call::<()>(method, api::DeleteWebhookRequest { webhook_id: name }).await?,
            Self::ResumeWebhook | Self::ReplayWebhook => {
                let since_time_ms = subject.parse().unwrap_or(0);
                calls
                    .call::<()>(
                        method,
                        api::ReplayWebhookRequest { webhook_id: name, after: String::new(), since_time_ms },
                    )
                    .await?;
            }
            Self::TestWebhook => {
                let test = calls
                    .call::<api::TestWebhookResponse>(method, api::TestWebhookRequest { webhook_id: name })
                    .await?;
                if !test.delivered {
                    return Ok(Flash::refused(say::TEST_FAILED, &Reject::new(Reason::NoAnswer, test.trouble)));
                }
            }
        }
        Ok(done)
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_service::access::access_of;

    use super::*;

    #[test]
    fn every_action_has_its_own_row_and_a_method_of_the_contract() {
        for (action, name, method, ..) in ACTIONS {
            assert_eq!((Action::named(name), action.name()), (Some(action), name));
            assert!(access_of(method).is_some(), "{method}");
        }
    }
}

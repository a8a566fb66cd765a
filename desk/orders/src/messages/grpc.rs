//! gRPC methods for messages, and the code that they share with pages.

use std::sync::Arc;

use desk_base::mail::{Mail, html};
use desk_base::order_facts;
use kit::Desk;
use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::store::{Connection, Stop, audit};
use kit::web::locale::Locale;
use stockmesh_desk_core::messages::{Kind, Letter, Written, check, write};
use stockmesh_proto::desk::v1::message_service_server::MessageService;
use stockmesh_proto::desk::v1::{
    CustomerMessage, ListCustomerMessagesRequest, ListCustomerMessagesResponse, ListMessageTextsRequest,
    ListMessageTextsResponse, MessageText, PreviewMessageRequest, PreviewMessageResponse, RepeatCustomerMessageRequest,
    RepeatCustomerMessageResponse, ReplaceOrderLinkRequest, ReplaceOrderLinkResponse, SetMessageTextRequest,
    SetMessageTextResponse, SwitchMessagesRequest, SwitchMessagesResponse, TestMailRequest, TestMailResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{OrderId, Principal, Reason, Reject};
use tonic::Request;

use super::content;
use super::tables::{self, MessageRow, Text};
use crate::customer_portal;

/// Kind of the list's page tokens.
const LIST: &str = "desk-messages";

pub struct Handlers(pub Context);

/// A kind by its name.
pub fn kind_of(word: &str) -> Result<Kind, Reject> {
    Kind::from_word(word).ok_or_else(|| {
        let known: Vec<_> = Kind::ALL.iter().map(|kind| kind.word()).collect();
        let message = format!("there are no messages of the kind {word:?}; there is {}", known.join(", "));
        Reject::new(Reason::UnknownMessage, message).field("kind")
    })
}

fn message(text: Text) -> MessageText {
    let Text { kind, is_on, since_ms: _, subject, text, is_usual } = text;
    let placeholders = kind.placeholders().iter().map(|name| (*name).to_owned()).collect();
    MessageText { kind: kind.word().to_owned(), on: is_on, subject, text, usual: is_usual, placeholders }
}

/// All messages about an order, the latest first.
pub fn of_order(connection: &Connection, order_id: &str) -> Result<Vec<CustomerMessage>, Stop> {
    Ok(tables::list(connection, order_id, false, None, usize::from(u16::MAX))?.into_iter().map(row).collect())
}

fn row(row: MessageRow) -> CustomerMessage {
    let MessageRow { number, order_id, kind, about, days: _, state, tries, created_ms, next_ms, ended_ms, trouble } =
        row;
    CustomerMessage {
        number,
        order_id,
        kind: kind.word().to_owned(),
        about,
        state,
        tries,
        created_time_ms: created_ms,
        next_time_ms: next_ms,
        ended_time_ms: ended_ms,
        trouble,
    }
}

fn text_of(connection: &Connection, kind: Kind) -> Result<Text, Stop> {
    let found = tables::texts(connection)?.into_iter().find(|text| text.kind == kind);
    Ok(found.unwrap_or_else(|| Text::usual(kind)))
}

/// Stores the template of a kind. An empty subject and text restore the default.
pub async fn set_text(desk: &Desk, by: Principal, kind: Kind, subject: String, text: String) -> Result<Text, Reject> {
    let is_usual = subject.trim().is_empty() && text.trim().is_empty();
    if !is_usual {
        check(kind, &subject, &text)?;
    }
    let change = move |connection: &Connection| {
        let known = text_of(connection, kind)?;
        let new = if is_usual { Text::usual(kind) } else { Text { subject, text, is_usual, ..Text::usual(kind) } };
        let new = Text { is_on: known.is_on, since_ms: known.since_ms, ..new };
        tables::put_text(connection, &new)?;
        audit::record(connection, &by, "message.text_changed", kind.word())?;
        Ok(new)
    };
    desk.writer.run(change).await
}

/// Switches messages of a kind on or off.
pub async fn switch(desk: &Desk, by: Principal, kind: Kind, is_on: bool) -> Result<Text, Reject> {
    let change = move |connection: &Connection| {
        let known = text_of(connection, kind)?;
        if known.is_on == is_on {
            return Ok(known);
        }
        let new = Text { is_on, since_ms: now_ms(), ..known };
        tables::put_text(connection, &new)?;
        let action = if is_on { "message.switched_on" } else { "message.switched_off" };
        audit::record(connection, &by, action, kind.word())?;
        Ok(new)
    };
    desk.writer.run(change).await
}

/// Renders the letter for a sample customer.
pub fn preview(desk: &Desk, kind: Kind, subject: &str, text: &str) -> Result<Letter, Reject> {
    let values = content::invented(&Locale::new(&desk.config), Mail::of(desk), now_ms());
    write(kind, subject, text, &values)
}

/// Queues a message for resending. Its link stays valid as long as a new message's link.
pub async fn repeat(desk: &Arc<Desk>, by: Principal, number: u64) -> Result<MessageRow, Reject> {
    let with = Arc::clone(desk);
    let change = move |connection: &Connection| {
        let unknown = || Reject::new(Reason::UnknownMessage, format!("there is no message {number}")).field("number");
        let row = tables::repeat(connection, number, now_ms())?.ok_or_else(unknown)?;
        if let Some(mail) = Mail::of(&with) {
            let days = mail.settings.link_days;
            customer_portal::open_link(connection, &with.keys, &row.order_id, days, now_ms())?;
        }
        audit::record(connection, &by, "message.repeated", &row.order_id)?;
        Ok(row)
    };
    desk.writer.run(change).await
}

/// Revokes an order's leaked link, and writes a message with a new link; `None`: such messages are switched off.
pub async fn replace_link(desk: &Arc<Desk>, by: Principal, order_id: &str) -> Result<Option<MessageRow>, Reject> {
    let order_id = OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?.to_string();
    let (with, days) = (Arc::clone(desk), mail_of(desk)?.settings.link_days);
    let change = move |connection: &Connection| {
        order_facts::check_known(connection, &order_id)?;
        let number = customer_portal::replace_link(connection, &with.keys, &order_id, days, now_ms())?;
        audit::record(connection, &by, "order.link_replaced", &order_id)?;
        if !text_of(connection, Kind::Linked)?.is_on {
            return Ok(None);
        }
        let message = Written { kind: Kind::Linked, about: number.to_string(), days: String::new(), waits: true };
        tables::add(connection, &order_id, &message, now_ms())?;
        Ok(tables::list(connection, &order_id, false, None, 1)?.pop())
    };
    desk.writer.run(change).await
}

/// Outgoing mail, if configured.
pub fn mail_of(desk: &Desk) -> Result<&Mail, Reject> {
    let none = || Reject::new(Reason::NoMailServer, "the settings of the desk name no mail server: see [mail]");
    Mail::of(desk).ok_or_else(none)
}

impl MessageService for Handlers {
    async fn list_message_texts(&self, _: Request<ListMessageTextsRequest>) -> Reply<ListMessageTextsResponse> {
        let texts = self.0.read(|connection, _| Ok(tables::texts(connection)?)).await?;
        reply(ListMessageTextsResponse { texts: texts.into_iter().map(message).collect() })
    }

    async fn set_message_text(&self, request: Request<SetMessageTextRequest>) -> Reply<SetMessageTextResponse> {
        let by = self.0.by(&request)?;
        let SetMessageTextRequest { kind, subject, text } = request.into_inner();
        let kind = kind_of(&kind).map_err(refused)?;
        let text = set_text(&self.0, by, kind, subject, text).await.map_err(refused)?;
        reply(SetMessageTextResponse { text: Some(message(text)) })
    }

    async fn switch_messages(&self, request: Request<SwitchMessagesRequest>) -> Reply<SwitchMessagesResponse> {
        let by = self.0.by(&request)?;
        let SwitchMessagesRequest { kind, on } = request.into_inner();
        let kind = kind_of(&kind).map_err(refused)?;
        let text = switch(&self.0, by, kind, on).await.map_err(refused)?;
        reply(SwitchMessagesResponse { text: Some(message(text)) })
    }

    async fn preview_message(&self, request: Request<PreviewMessageRequest>) -> Reply<PreviewMessageResponse> {
        let PreviewMessageRequest { kind, mut subject, mut text } = request.into_inner();
        let kind = kind_of(&kind).map_err(refused)?;
        if subject.is_empty() && text.is_empty() {
            let known = self.0.read(move |connection, _| text_of(connection, kind)).await?;
            (subject, text) = (known.subject, known.text);
        }
        let letter = preview(&self.0, kind, &subject, &text).map_err(refused)?;
        let (text, html) = (letter.plain(), html::part(&letter));
        reply(PreviewMessageResponse { subject: letter.subject, text, html })
    }

    async fn list_customer_messages(
        &self,
        request: Request<ListCustomerMessagesRequest>,
    ) -> Reply<ListCustomerMessagesResponse> {
        let ListCustomerMessagesRequest { order_id, unsent, page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<u64>(LIST, size, &page_token)?;
        let read = self.0.read(move |connection, _| {
            let rows = tables::list(connection, &order_id, unsent, before, size + 1)?;
            if rows.is_empty() {
                order_facts::check_known(connection, &order_id)?;
            }
            Ok(rows)
        });
        let mut rows = read.await?;
        let next_page_token = cut_page(LIST, &mut rows, size, |last| last.number);
        let messages = rows.into_iter().map(row).collect();
        reply(ListCustomerMessagesResponse { messages, next_page_token })
    }

    async fn repeat_customer_message(
        &self,
        request: Request<RepeatCustomerMessageRequest>,
    ) -> Reply<RepeatCustomerMessageResponse> {
        let by = self.0.by(&request)?;
        let repeated = repeat(&self.0, by, request.into_inner().number).await.map_err(refused)?;
        reply(RepeatCustomerMessageResponse { message: Some(row(repeated)) })
    }

    async fn replace_order_link(&self, request: Request<ReplaceOrderLinkRequest>) -> Reply<ReplaceOrderLinkResponse> {
        let by = self.0.by(&request)?;
        let message = replace_link(&self.0, by, &request.get_ref().order_id).await.map_err(refused)?;
        reply(ReplaceOrderLinkResponse { message: message.map(row) })
    }

    async fn test_mail(&self, request: Request<TestMailRequest>) -> Reply<TestMailResponse> {
        let address = request.into_inner().address;
        let mail = mail_of(&self.0).map_err(refused)?;
        let id = format!("test-{}", new_request_id());
        let message = mail.test_message(&address, &id, now_ms()).map_err(refused)?;
        mail.send_now(&message).await.map_err(refused)?;
        reply(TestMailResponse { message_id: mail.message_id(&id) })
    }
}

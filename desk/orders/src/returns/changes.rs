//! Authorises and cancels returns at the coordinator, and updates the list at once.

use kit::Desk;
use kit::store::Connection;
use kit::web::service_client::{ServiceClient, ask, refusal, soon};
use stockmesh_office_proto::v1::PlannedReturn;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    AuthoriseReturnRequest, CancelReturnAuthorisationRequest, ReturnAuthorisation, ReturnAuthorisationLine,
};
use stockmesh_types::Reject;

use super::authorisations::record;
use crate::customer_portal::returns::{ReturnLines, keep_reason, number, valid_until_ms};
use crate::orders::list::methods::today;

/// The return of a form with this request id. `node`: the site that expects the goods; empty: any.
pub fn plan(desk: &Desk, order_id: &str, request_id: &str, wanted: ReturnLines, node: String) -> PlannedReturn {
    let split = |(line, (quantity, reason))| (ReturnAuthorisationLine { line, quantity, received: 0 }, reason);
    let (lines, reason_codes): (Vec<ReturnAuthorisationLine>, Vec<String>) = wanted.into_iter().map(split).unzip();
    let authorisation = ReturnAuthorisation {
        authorisation_id: number(request_id),
        order_id: order_id.to_owned(),
        lines,
        node,
        valid_until: desk.locale().date(valid_until_ms()),
        ..ReturnAuthorisation::default()
    };
    PlannedReturn { authorisation: Some(authorisation), reason_codes }
}

/// Authorises a return, whatever the customer's risk. Without a `client` the desk does so itself, for the customer.
pub async fn authorise(
    desk: &Desk,
    client: Option<&ServiceClient>,
    request_id: &str,
    planned: PlannedReturn,
) -> Result<(), Reject> {
    let PlannedReturn { authorisation, reason_codes } = planned;
    let lines: Vec<u32> = authorisation.iter().flat_map(|one| &one.lines).map(|one| one.line).collect();
    let request = &AuthoriseReturnRequest { request_id: request_id.to_owned(), authorisation };
    let answer = if let Some(client) = client {
        ask!(client, coordinator, RefundServiceClient::authorise_return, request.clone()).await?
    } else {
        let call = |channel| async move { RefundServiceClient::new(channel).authorise_return(request.clone()).await };
        soon(async { desk.coordinator.call(call).await.map_err(|status| refusal(&status)) }).await?
    };
    let (authorisation, today) = (answer.authorisation.unwrap_or_default(), today(desk));
    let store = move |connection: &Connection| {
        for (line, reason) in lines.iter().zip(&reason_codes) {
            keep_reason(connection, &authorisation.authorisation_id, *line, reason)?;
        }
        Ok(record(connection, &authorisation, today)?)
    };
    desk.writer.run(store).await
}

pub(super) async fn cancel(client: &ServiceClient, request_id: String, authorisation_id: String) -> Result<(), Reject> {
    let request = CancelReturnAuthorisationRequest { request_id, authorisation_id };
    let answer = ask!(client, coordinator, RefundServiceClient::cancel_return_authorisation, request).await?;
    let (Some(authorisation), today) = (answer.authorisation, today(&client.desk)) else { return Ok(()) };
    client.desk.writer.run(move |connection| Ok(record(connection, &authorisation, today)?)).await
}

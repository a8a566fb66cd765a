//! Self-service returns: a return authorisation at the coordinator, plus the reasons that the customer gave.

use std::collections::BTreeMap;

use desk_base::people::sessions::hash_random;
use kit::Desk;
use kit::store::{Connection, StoreError, columns, params};
use kit::web::service_client::{refusal, soon};
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    ListReturnAuthorisationsRequest, ListReturnReasonsRequest, ReturnAuthorisation, ReturnAuthorisationState,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

pub const MIGRATION: &str = "
-- Reasons that customers gave for a return.
CREATE TABLE customer_return (
    authorisation_id TEXT NOT NULL,
    line INTEGER NOT NULL,
    reason TEXT NOT NULL,              -- code of the list
    PRIMARY KEY (authorisation_id, line)
) STRICT, WITHOUT ROWID;
";

/// Alphabet of return numbers, without look-alike characters.
const LETTERS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
/// Days for which a return authorisation is valid.
const VALID_DAYS: i64 = 30;

/// Goods that a customer wants to send back, with their reason, by line.
pub type ReturnLines = BTreeMap<u32, (i64, String)>;

/// A return's printable number. It is derived from the form, so a form submitted twice creates only one return.
pub fn number(request: &str) -> String {
    let letters = hash_random(request).into_iter().take(8).map(|byte| char::from(LETTERS[usize::from(byte % 32)]));
    format!("R-{}", letters.collect::<String>())
}

/// Reasons for goods that come back.
pub async fn reasons(desk: &Desk) -> Result<Vec<ReturnReason>, Reject> {
    let ask = |channel| async move {
        RefundServiceClient::new(channel).list_return_reasons(ListReturnReasonsRequest {}).await
    };
    let asked = async { desk.coordinator.call(ask).await.map_err(|status| refusal(&status)) };
    let mut reasons = soon(asked).await?.reasons;
    reasons.retain(|reason| reason.returned);
    Ok(reasons)
}

/// Returns of an order.
pub async fn of_order(desk: &Desk, order_id: &str) -> Result<Vec<ReturnAuthorisation>, Reject> {
    let (mut found, mut page_token) = (Vec::new(), String::new());
    loop {
        let (order_id, page_token_now) = (order_id.to_owned(), std::mem::take(&mut page_token));
        let request = &ListReturnAuthorisationsRequest {
            order_id,
            page_token: page_token_now,
            ..ListReturnAuthorisationsRequest::default()
        };
        let ask = |channel| async move {
            RefundServiceClient::new(channel).list_return_authorisations(request.clone()).await
        };
        let asked = async { desk.coordinator.call(ask).await.map_err(|status| refusal(&status)) };
        let page = soon(asked).await?;
        found.extend(page.authorisations);
        page_token = page.next_page_token;
        // A page looks at a part of all returns there are: the newest stand on the last one.
        if page_token.is_empty() {
            break;
        }
    }
    found.retain(|one| one.state() != ReturnAuthorisationState::Cancelled);
    Ok(found)
}

/// Units by line that are still to come back.
pub fn announced(returns: &[ReturnAuthorisation]) -> BTreeMap<u32, i64> {
    let mut units = BTreeMap::new();
    let open = returns.iter().filter(|one| one.state() == ReturnAuthorisationState::Open);
    for line in open.flat_map(|one| &one.lines) {
        *units.entry(line.line).or_default() += (line.quantity - line.received).max(0);
    }
    units
}

pub fn keep_reason(connection: &Connection, authorisation_id: &str, line: u32, reason: &str) -> Result<(), StoreError> {
    connection.upsert("customer_return", &["authorisation_id", "line"], columns! { authorisation_id, line, reason })
}

/// Deadline for the goods of a return that starts now, milliseconds since 1970-01-01T00:00:00Z.
pub fn valid_until_ms() -> i64 {
    now_ms() + VALID_DAYS * 24 * 3_600_000
}

/// Reasons of a return, by line.
pub fn reasons_of(connection: &Connection, authorisation_id: &str) -> Result<BTreeMap<u32, String>, StoreError> {
    let sql = "SELECT line, reason FROM customer_return WHERE authorisation_id = ?1";
    let reasons = connection.all_with(sql, params![authorisation_id], |row| Ok((row.get("line")?, row.get("reason")?)));
    reasons.map(BTreeMap::from_iter)
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::ReturnAuthorisationLine;

    use super::*;

    #[test]
    fn one_form_makes_one_number() {
        let (one, other) = (number("019b0768-6a1c-7c3e-9d20-ffffffffffff"), number("x"));
        assert!(one != other && one == number("019b0768-6a1c-7c3e-9d20-ffffffffffff"));
        assert!(one.len() == 10 && stockmesh_types::OrderId::new(&one).is_ok(), "{one}");
    }

    #[test]
    fn what_is_still_to_come_back_counts() {
        let line = |line, quantity, received| ReturnAuthorisationLine { line, quantity, received };
        let of = |state: ReturnAuthorisationState, lines| ReturnAuthorisation {
            state: state.into(),
            lines,
            ..ReturnAuthorisation::default()
        };
        let returns = [
            of(ReturnAuthorisationState::Open, vec![line(1, 2, 1), line(2, 1, 0)]),
            of(ReturnAuthorisationState::Received, vec![line(1, 5, 5)]),
            of(ReturnAuthorisationState::Open, vec![line(1, 1, 0)]),
        ];
        assert_eq!(announced(&returns), BTreeMap::from([(1, 2), (2, 1)]));
    }
}

//! Tells the capability of shipping about a return that gets a label.

use std::sync::Arc;

use desk_base::order_facts;
use kit::Desk;
use kit::store::Connection;
use stockmesh_proto::coordinator::v1::ReturnAuthorisationState;
use stockmesh_types::Reject;

use crate::shipping::return_labels::ExpectedReturn;
use crate::{customer_portal, customers};

pub(super) async fn find(desk: Arc<Desk>, order_id: String, id: String) -> Result<Option<ExpectedReturn>, Reject> {
    let returns = customer_portal::returns_of(&desk, &order_id).await?.into_iter();
    let mut open = returns.filter(|one| one.order_id == order_id && one.state() == ReturnAuthorisationState::Open);
    let Some(of) = open.find(|one| one.authorisation_id == id) else { return Ok(None) };
    let reading = Arc::clone(&desk);
    let read = move |connection: &Connection| {
        let customer = order_facts::customer_of(connection, &order_id)?.unwrap_or_default();
        Ok(customers::recipient(connection, &reading.keys, &order_id, &customer)?)
    };
    Ok(Some((of, desk.readers.read(read).await?)))
}

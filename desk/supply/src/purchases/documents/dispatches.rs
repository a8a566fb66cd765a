//! Dispatches: each sending of a revision of an order. Only an order's latest dispatch is delivered, so an old revision never follows a newer one.

use kit::restore_log::{self, Origin};
use std::fmt::Display;
use std::sync::Arc;
use stockmesh_desk_core::purchases::total_minor;
use stockmesh_proto::convert::money_text;

use desk_base::mail::Mail;
use kit::Desk;
use kit::jobs::Queue;
use kit::problems::Problem;
use kit::store::{Connection, Stop, StoreError, columns, from_row, params};
use prost::Message;
use stockmesh_desk_core::purchase_documents::OrderDocument;
use stockmesh_desk_core::purchases::is_open;
use stockmesh_office_proto::v1::{Purchase, SendPurchaseRequest, SupplierState};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, RequestId};

use super::texts as say;
use crate::purchases::{self, Actor};
use crate::suppliers;

pub const MIGRATION: &str = "
CREATE TABLE purchase_dispatch (
    order_id TEXT NOT NULL,
    number INTEGER NOT NULL,           -- within the order, from 1
    request_id TEXT NOT NULL UNIQUE,
    revision INTEGER NOT NULL,
    sender TEXT NOT NULL,              -- kind/id of the buyer who last chose Send
    by_hand INTEGER NOT NULL,
    control INTEGER NOT NULL,          -- number of the file to a partner; 0: none
    message TEXT NOT NULL,             -- opens the mail; may be empty
    created_ms INTEGER NOT NULL,
    failure TEXT NOT NULL DEFAULT '',  -- of the last attempt; emptied by a later dispatch
    sent_ms INTEGER NOT NULL DEFAULT 0,
    route TEXT NOT NULL DEFAULT '',    -- in words, once it is sent
    body BLOB,                         -- stockmesh.office.v1.Purchase, once the supplier may have it
    PRIMARY KEY (order_id, number)
) STRICT;
CREATE INDEX purchase_dispatch_failed ON purchase_dispatch (created_ms) WHERE failure <> '';

-- The last value of purchase.changed that was checked for a new revision.
CREATE TABLE purchase_dispatch_cursor (changed INTEGER NOT NULL) STRICT;
INSERT INTO purchase_dispatch_cursor (changed) VALUES (0);
";

/// Changed orders that one transaction checks.
const BATCH: usize = 200;

#[derive(Clone)]
pub struct Dispatch {
    pub request_id: String,
    number: u32,
    pub revision: u32,
    sender: Principal,
    pub by_hand: bool,
    pub control: u32,
    pub message: String,
    pub created_ms: i64,
    pub failure: String,
    pub sent_ms: i64,
    pub route: String,
}

from_row! { |row| Dispatch {
    request_id, number, revision, sender: row.parse("sender", Principal::parse)?, by_hand, control, message, created_ms, failure, sent_ms, route,
} }

/// The folders of partners who take purchase orders as files. Partners provide it, as the resource `Box<dyn SupplierFolders>`.
#[tonic::async_trait]
pub trait SupplierFolders: Send + Sync {
    /// The partner of the supplier with one of these references.
    fn partner_of(
        &self,
        connection: &Connection,
        desk: &Desk,
        references: &[String],
    ) -> Result<Option<String>, StoreError>;

    /// Allocates the control number of the next file to a partner.
    fn draw_control(&self, connection: &Connection, partner: &str, now_ms: i64) -> Result<u32, StoreError>;

    /// Writes an order in the partner's format. The same control number and time give the same file, which a partner can tell as a repeat.
    async fn write(
        &self,
        desk: &Arc<Desk>,
        partner: &str,
        order: &OrderDocument,
        control: u32,
        time_ms: i64,
    ) -> Result<(), Reject>;
}

pub(super) fn folders(desk: &Desk) -> &dyn SupplierFolders {
    desk.get::<Box<dyn SupplierFolders>>().as_ref()
}

/// The way to a supplier.
pub enum Route {
    /// To this address.
    Mail(String),
    /// To the folder of this partner.
    Partner(String),
    /// The desk can't send, for this reason.
    None(&'static str),
}

impl Route {
    pub fn of(connection: &Connection, desk: &Desk, order: &Purchase) -> Result<Self, StoreError> {
        let supplier = suppliers::resolve(connection, &order.supplier_id)?.unwrap_or_default();
        let references = suppliers::references(connection, &supplier.supplier_id)?;
        // A blocked supplier is still told of a cancellation.
        let is_approved = supplier.state() == SupplierState::Active
            || (supplier.state() == SupplierState::Blocked && !is_open(order));
        Ok(match folders(desk).partner_of(connection, desk, &references)? {
            _ if !is_approved => Self::None(say::NOT_APPROVED),
            Some(name) => Self::Partner(name),
            None if Mail::of(desk).is_none() => Self::None(say::NO_MAIL_SERVER),
            None if supplier.order_email.is_empty() => Self::None(say::NO_ORDER_EMAIL),
            None => Self::Mail(supplier.order_email),
        })
    }

    pub fn words(&self) -> String {
        match self {
            Self::Mail(address) => format!("by e-mail to {address}"),
            Self::Partner(name) => format!("to the folder of {name}"),
            Self::None(_) => say::BY_HAND.to_owned(),
        }
    }
}

pub fn queue() -> Queue {
    Queue::new("sending of purchase orders")
}

pub fn latest(connection: &Connection, order_id: &str) -> Result<Option<Dispatch>, StoreError> {
    connection
        .optional("SELECT * FROM purchase_dispatch WHERE order_id = ?1 ORDER BY number DESC LIMIT 1", params![order_id])
}

/// The latest earlier revision that the supplier may have.
pub fn previous(connection: &Connection, order: &Purchase) -> Result<Option<Purchase>, StoreError> {
    let sql = "SELECT body FROM purchase_dispatch WHERE order_id = ?1 AND revision < ?2 AND body IS NOT NULL ORDER BY number DESC LIMIT 1";
    connection.optional_with(sql, params![order.purchase_order_id, order.revision], |row| row.message("body"))
}

/// When the current revision was first dispatched.
pub fn first_ms(connection: &Connection, order: &Purchase) -> Result<Option<i64>, StoreError> {
    let sql = "SELECT created_ms FROM purchase_dispatch WHERE order_id = ?1 AND revision = ?2 ORDER BY number LIMIT 1";
    connection.optional(sql, params![order.purchase_order_id, order.revision])
}

impl Dispatch {
    fn new(sender: Principal, order: &Purchase, last: Option<&Self>) -> Self {
        let (request_id, number, revision) = (new_request_id(), last.map_or(0, |last| last.number) + 1, order.revision);
        let [message, failure, route]: [String; 3] = Default::default();
        Self {
            request_id,
            number,
            revision,
            sender,
            by_hand: false,
            control: 0,
            message,
            created_ms: now_ms(),
            failure,
            sent_ms: 0,
            route,
        }
    }

    fn start(&self, connection: &Connection, desk: &Desk, order: &Purchase) -> Result<(), Stop> {
        let (Self { request_id, number, revision, by_hand, message, created_ms, .. }, order_id) =
            (self, &order.purchase_order_id);
        let control = match Route::of(connection, desk, order)? {
            Route::Partner(name) if !by_hand => folders(desk).draw_control(connection, &name, *created_ms)?,
            _ => 0,
        };
        connection.execute(
            "UPDATE purchase_dispatch SET failure = '' WHERE order_id = ?1 AND failure <> ''",
            params![order_id],
        )?;
        let sender = self.sender.to_string();
        connection.insert(
            "purchase_dispatch",
            columns! { order_id, number, request_id, revision, sender, by_hand, control, message, created_ms },
        )?;
        let (supplier, total) = (suppliers::name(connection, &order.supplier_id)?, total_minor(order));
        let advice = "These purchase orders went out after the backup, and are missing or outdated here. Don't order their goods twice";
        restore_log::note(
            connection,
            advice,
            &format!("{order_id} to {supplier} ({})", money_text(total, &order.currency_code)),
        )?;
        let sent = [("supplier", &"" as &dyn Display, &supplier as &dyn Display), ("revision", &"", revision)];
        kit::store::audit::record_changes(connection, &self.sender, "purchase.sent", order_id, &sent)?;
        // Also after sending by hand: a job that keeps failing then ends.
        Ok(queue().enqueue(connection, order_id, &())?)
    }

    pub fn may_have_gone(&self, connection: &Connection) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM purchase_dispatch WHERE request_id = ?1 AND body IS NOT NULL";
        connection.exists(sql, params![self.request_id])
    }

    /// Notes whether the supplier may have this version. If so, the next one says that it replaces it.
    pub fn keep(&self, connection: &Connection, order: Option<&Purchase>) -> Result<(), StoreError> {
        let body = order.map(Message::encode_to_vec);
        connection.update("purchase_dispatch", &["request_id"], columns! { request_id: self.request_id, body })
    }

    pub fn succeed(&self, connection: &Connection, desk: &Desk, order_id: &str, route: &str) -> Result<(), Stop> {
        connection.update(
            "purchase_dispatch",
            &["request_id"],
            columns! { request_id: self.request_id, route, sent_ms: now_ms(), failure: "" },
        )?;
        let (order, actor) = (purchases::get(connection, order_id)?, Actor::new(desk, &self.sender));
        if (is_open(&order) || order.sent_time_ms > 0) && order.revision == self.revision {
            return purchases::mark_sent(connection, &actor, order_id, route).map(drop);
        }
        Ok(purchases::note(connection, &actor, order_id, &say::sent(self.revision, route), "")?)
    }

    pub fn fail(&self, connection: &Connection, order_id: &str, failure: &str) -> Result<(), StoreError> {
        if latest(connection, order_id)?.is_some_and(|last| last.number == self.number) {
            connection.update(
                "purchase_dispatch",
                &["request_id"],
                columns! { request_id: self.request_id, failure },
            )?;
        }
        Ok(())
    }
}

/// Queues an order, or records that the buyer has sent it.
pub async fn send(desk: &Arc<Desk>, by: Principal, request: SendPurchaseRequest) -> Result<Purchase, Reject> {
    let SendPurchaseRequest { request_id, purchase_order_id: order_id, revision, by_hand } = request;
    let request_id = RequestId::new(&request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    let with = Arc::clone(desk);
    let start = move |connection: &Connection| {
        let (desk, order) = (&*with, purchases::get(connection, &order_id)?);
        let refuse = |why: &str| Err(Reject::new(Reason::PurchaseOrderState, why).into());
        let sql = "SELECT order_id FROM purchase_dispatch WHERE request_id = ?1";
        match (connection.optional::<String, _>(sql, params![request_id])?, Route::of(connection, desk, &order)?) {
            (Some(earlier), _) if earlier == order_id => return Ok(order),
            (Some(_), _) => {
                return Err(Reject::new(Reason::RequestIdReused, say::REQUEST_REUSED).field("request_id").into());
            }
            _ if !order.is_placed => return refuse(say::NOT_PLACED),
            _ if revision != 0 && revision != order.revision => return refuse(say::CHANGED_SINCE),
            (_, Route::None(why)) if !by_hand => return refuse(why),
            _ => {}
        }
        let dispatch =
            Dispatch { request_id, by_hand, ..Dispatch::new(by, &order, latest(connection, &order_id)?.as_ref()) };
        dispatch.start(connection, desk, &order)?;
        if by_hand {
            dispatch.keep(connection, Some(&order))?;
            dispatch.succeed(connection, desk, &order_id, say::BY_HAND)?;
        }
        Ok(order)
    };
    desk.writer.run(start).await
}

/// Mails the order with a message, if it goes by mail. Returns whether it does.
pub fn reply(
    connection: &Connection,
    desk: &Desk,
    by: &Principal,
    order: &Purchase,
    message: String,
) -> Result<bool, Stop> {
    let last = latest(connection, &order.purchase_order_id)?.filter(|last| !last.by_hand);
    let is_mailed = last.is_some() && matches!(Route::of(connection, desk, order)?, Route::Mail(_));
    if is_mailed {
        Dispatch { message, ..Dispatch::new(by.clone(), order, last.as_ref()) }.start(connection, desk, order)?;
    }
    Ok(is_mailed)
}

pub struct ChangedOrder {
    id: String,
    changed: i64,
}

from_row! { ChangedOrder { id, changed } }

pub fn changed_orders(connection: &Connection) -> Result<Vec<ChangedOrder>, StoreError> {
    let sql = "SELECT id, changed FROM purchase WHERE changed > (SELECT changed FROM purchase_dispatch_cursor) ORDER BY changed LIMIT ?1";
    connection.all(sql, params![BATCH])
}

/// Queues an order's new revision, if the desk sent the one before.
pub fn follow(connection: &Connection, desk: &Desk, ChangedOrder { id, changed }: &ChangedOrder) -> Result<(), Stop> {
    if let Some(last) = latest(connection, id)?.filter(|last| !last.by_hand) {
        let order = purchases::get(connection, id)?;
        if order.revision != last.revision && !order.is_syncing {
            Dispatch::new(last.sender.clone(), &order, Some(&last)).start(connection, desk, &order)?;
        }
    }
    Ok(connection.execute("UPDATE purchase_dispatch_cursor SET changed = ?1", params![changed])?)
}

/// Holds back the dispatches that may have gone out before a restore. The whole log tells which ones had begun.
pub fn hold_unsure(connection: &Connection, origin: Origin) -> Result<(), StoreError> {
    let mut held = Vec::new();
    for (order_id, ()) in queue().all(connection)? {
        let Some(last) = latest(connection, &order_id)?.filter(|last| last.sent_ms == 0) else { continue };
        if origin != Origin::WholeLog || last.may_have_gone(connection)? {
            queue().cancel(connection, &order_id)?;
            last.fail(connection, &order_id, say::MAY_HAVE_GONE)?;
            held.push(order_id);
        }
    }
    restore_log::checks::add_unsure(connection, "These purchase orders", &held)
}

pub fn problems(connection: &Connection, limit: usize) -> Result<Vec<Problem>, StoreError> {
    let sql = "SELECT order_id, failure, created_ms FROM purchase_dispatch INDEXED BY purchase_dispatch_failed \
               WHERE failure <> '' ORDER BY created_ms LIMIT ?1";
    connection.all_with(sql, params![limit], |row| {
        Ok(Problem::delivery(
            row.get("order_id")?,
            say::not_sent(&row.get::<String>("failure")?),
            row.get("created_ms")?,
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_holds_back_the_orders_that_may_have_gone_out() {
        for (origin, waiting) in [(Origin::WholeLog, 1), (Origin::Until(5), 0)] {
            let dir = tempfile::tempdir().unwrap();
            let store = kit::store::Store::open(dir.path(), "main", crate::CAPABILITIES).unwrap();
            let connection = store.connection();
            for (order_id, body) in [("PO-1", Some(vec![1_u8])), ("PO-2", None)] {
                let sql = "INSERT INTO purchase_dispatch (order_id, number, request_id, revision, sender, by_hand, control, message, \
                           created_ms, body) VALUES (?1, 1, ?1, 1, 'user/ann', 0, 0, '', 0, ?2)";
                connection.execute(sql, params![order_id, body]).unwrap();
                queue().enqueue(connection, order_id, &()).unwrap();
            }
            hold_unsure(connection, origin).unwrap();
            assert_eq!(queue().all(connection).unwrap().len(), waiting);
            assert_eq!(problems(connection, 9).unwrap().len(), 2 - waiting);
            assert!(restore_log::checks::open(connection, 9).unwrap()[0].text.contains(": PO-1"));
        }
    }
}

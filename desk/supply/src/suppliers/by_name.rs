//! Gives items to a supplier that a file knows only by name. A new name becomes a new supplier, with the usual approval.

use kit::store::{Connection, Stop};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::suppliers::{checked, name_key};
use stockmesh_office_proto::v1::{CreateSupplierRequest, SetSupplierItemsRequest, Supplier, SupplierItem};
use stockmesh_service::access::judge;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::changes::{self, Actor};
use super::{offers, records};

pub const CREATE: &str = "stockmesh.office.v1.SupplierService/CreateSupplier";
/// Terms of a supplier until somebody enters its own.
pub(super) const USUAL_PAYMENT_DAYS: u32 = 30;
pub(super) const USUAL_LEAD_TIME_DAYS: u32 = 5;

/// The supplier with this name or id. Refuses a name that several have.
pub fn find(connection: &Connection, name: &str) -> Result<Option<Supplier>, Stop> {
    let found = records::resolve_entered(connection, name)?;
    if found.is_none() && records::has_name(connection, &name_key(name))? {
        let message = format!("several suppliers are called {name}: merge them, or write the ID of one");
        return Err(Reject::new(Reason::SupplierExists, message).into());
    }
    Ok(found)
}

/// The details that a new supplier gets.
pub fn new_supplier(name: &str, currency_code: &str) -> Result<Supplier, Reject> {
    checked(Supplier {
        name: name.to_owned(),
        currency_code: currency_code.to_owned(),
        payment_days: USUAL_PAYMENT_DAYS,
        lead_time_days: USUAL_LEAD_TIME_DAYS,
        ..Supplier::default()
    })
}

/// Sets offers whose prices are in `currency_code`. A repeat changes nothing. The caller has shown the person any similar names.
pub async fn set_offers(
    client: &ServiceClient,
    name: &str,
    currency_code: &str,
    items: Vec<SupplierItem>,
) -> Result<(), Reject> {
    judge(offers::SET_ITEMS, client.credentials())?;
    let (actor, credentials) = (Actor::of(client), client.credentials().clone());
    let (name, currency_code) = (name.to_owned(), currency_code.to_owned());
    let set = move |connection: &Connection| -> Result<(), Stop> {
        let supplier = match find(connection, &name)? {
            Some(supplier) => supplier,
            None => {
                judge(CREATE, &credentials)?;
                let supplier = Some(new_supplier(&name, &currency_code)?);
                let request = CreateSupplierRequest { request_id: new_request_id(), supplier, accept_similar: true };
                changes::create(connection, &actor, &request)?.supplier
            }
        };
        if supplier.currency_code != currency_code {
            return Err(Reject::new(Reason::InvalidCurrency, format!("its currency is not {currency_code}")).into());
        }
        let request = SetSupplierItemsRequest { supplier_id: supplier.supplier_id, items, remove: Vec::new() };
        offers::set(connection, &actor.by, request).map(drop)
    };
    client.desk.writer.run(set).await
}

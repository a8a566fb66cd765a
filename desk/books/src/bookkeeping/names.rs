//! Names for the suppliers, customers and legal entities that finance knows only by id.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use desk_orders::customers;
use desk_supply::suppliers;
use kit::Desk;
use kit::store::Connection;
use kit::web::problem::{is_generated, punctuated};
use kit::web::service_client::ServiceClient;
use stockmesh_types::Reject;

use super::texts as say;

/// The legal entity of a business that has named none.
pub(super) const MAIN_ENTITY: &str = "MAIN";
const GET_CUSTOMER: &str = "stockmesh.desk.v1.CustomerService/GetCustomer";

/// A legal entity's code; empty for the business itself, which needs no mention.
pub fn other_entity(entity: &str) -> &str {
    if entity == MAIN_ENTITY { "" } else { entity }
}

/// A legal entity where a name must stand.
pub fn entity_name(entity: &str) -> &str {
    if entity == MAIN_ENTITY { say::YOUR_COMPANY } else { entity }
}

#[derive(Clone, Debug, Default)]
pub struct SupplierNames(BTreeMap<String, String>);

impl SupplierNames {
    pub async fn load(desk: &Desk, ids: BTreeSet<String>) -> Result<Self, Reject> {
        let read = move |connection: &Connection| Ok(suppliers::names(connection, ids)?);
        desk.readers.read(read).await.map(Self)
    }

    /// The ids that a text of finance has after the word "supplier".
    pub fn ids_in(text: &str) -> Vec<String> {
        let words = text.split("supplier ").skip(1).filter_map(|rest| rest.split(' ').next());
        words.map(|word| punctuated(word).0.to_owned()).collect()
    }

    pub fn of<'a>(&'a self, id: &'a str) -> &'a str {
        self.0.get(id).map_or(id, String::as_str)
    }

    /// Replaces `supplier ID` by the supplier's name.
    pub fn in_text(&self, text: &str) -> String {
        let mut parts = text.split("supplier ");
        let mut named = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let id = punctuated(part.split(' ').next().unwrap_or_default()).0;
            named.push_str(&match self.0.get(id) {
                Some(name) => format!("{name}{}", &part[id.len()..]),
                None => format!("supplier {part}"),
            });
        }
        named
    }
}

#[derive(Clone, Debug, Default)]
pub struct CustomerNames(BTreeMap<String, String>);

impl CustomerNames {
    /// It has no names for a person who may neither see customers nor keep their accounts.
    pub async fn load(client: &ServiceClient, ids: BTreeSet<String>) -> Result<Self, Reject> {
        if ids.is_empty() || !(client.may(GET_CUSTOMER) || client.may(super::customer_payment::METHOD)) {
            return Ok(Self::default());
        }
        let desk = Arc::clone(&client.desk);
        let read = move |connection: &Connection| {
            let mut names = BTreeMap::new();
            for id in ids {
                let name = customers::details(connection, &desk.keys, &id)?.map(|details| details.name);
                names.extend(name.filter(|name| !name.is_empty()).map(|name| (id, name)));
            }
            Ok(names)
        };
        client.desk.readers.read(read).await.map(Self)
    }

    pub fn get(&self, id: &str) -> Option<&str> {
        self.0.get(id).map(String::as_str)
    }

    /// The name, or else the customer's number if a person chose that.
    pub fn of<'a>(&'a self, id: &'a str) -> &'a str {
        self.get(id).unwrap_or(if is_generated(id) { say::CUSTOMER } else { id })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_suppliers_in_a_text_get_their_names() {
        let text = "payment to supplier pots, not to supplier lumen";
        assert_eq!(SupplierNames::ids_in(text), ["pots", "lumen"]);
        let names = SupplierNames([("pots".to_owned(), "Pots Ltd".to_owned())].into());
        assert_eq!(names.in_text(text), "payment to Pots Ltd, not to supplier lumen");
    }
}

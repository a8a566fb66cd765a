//! Names of accounts in words: `Assets:Inventory:Dc-1` reads "Inventory, Daventry".
//!
//! Must not know: amounts.

use kit::web::request::Visitor;

pub fn account_name(visitor: &Visitor, account: &str) -> String {
    visitor.locale.account(account)
}

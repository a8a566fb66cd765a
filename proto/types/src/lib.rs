//! Ids, quantities, money and time of Stockmesh, and the hash chain of its feeds.
//!
//! Everything here is a value: no I/O, no clock, no randomness. The three cores use these types. Strings and integers from the wire are converted
//! once, at the boundary, and a refusal there names the invalid field.
//!
//! ```text
//!   bytes on the wire --stockmesh-proto::convert--> values of this package --> cores
//! ```
//!
//! Reading order: [`ids`], [`stock_key`], [`gtin`], [`quantity`], [`currency`], [`money`], [`country`], [`split`], [`account`], [`time`], [`chain`], [`principal`], [`person`], [`role`], [`pickup_code`], [`reject`], [`exception`], [`limits`], [`text`].

#![warn(missing_docs)]

pub mod account;
mod backoff;
pub mod chain;
pub mod check_digit;
pub mod country;
pub mod currency;
pub mod exception;
pub mod gtin;
pub mod ids;
pub mod limits;
pub mod mention;
pub mod money;
pub mod person;
pub mod pickup_code;
pub mod principal;
pub mod quantity;
pub mod reject;
pub mod role;
pub mod split;
pub mod stock_key;
pub mod text;
pub mod time;

pub use account::{OrderAccount, SoldLine, Terms};
pub use backoff::Backoff;
pub use chain::{ChainHash, FeedId, chain_hash};
pub use country::{Country, country_code, jurisdiction, levied_by};
pub use currency::Currency;
pub use exception::{ExceptionCode, Severity};
pub use ids::{AllocationId, Epoch, Group, Incarnation, ItemId, LegalEntity, NodeId, OrderId, PartyId, RequestId};
pub use money::{Money, share};
pub use person::{is_person, is_second_person, same_person};
pub use pickup_code::pickup_code_hash;
pub use principal::{Principal, PrincipalKind};
pub use quantity::{MAX_QUANTITY, Quantity};
pub use reject::{Reason, Reject, RejectKind, invalid};
pub use role::{Role, RoleGrant};
pub use split::{Charge, ChargedTax};
pub use stock_key::{Grade, StockKey};
pub use time::{BusinessDate, DAY_MS, HOUR_MS, LogTime, MINUTE_MS};

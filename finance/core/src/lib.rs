//! The pure core of finance: a fact in, balanced journal entries out.
//!
//! No I/O, no clock, no randomness. The books read records through a trait and return changes. The service writes the changes in one transaction with
//! the feed cursors. So every fact posts exactly once, and the same order of arrival gives the same bytes.
//!
//! ```text
//!   feed entry --> post: which rule, which units ------> layers, late, trails: at which cost
//!                    |  (suspense: waits for a partner)    |
//!                    +---------------> tables <------------+
//!                      (rules: which accounts)
//!                                        +--> Changes --> store
//! ```
//!
//! Reading order: [`accounts`] (chart, as data), [`sections`] and [`statements`], [`rules`] (posting rules, as data), [`journal`] (entries and their
//! hash chain), [`records`], [`suspense`], [`taxes`], `tables` (the mutable state and its operations), [`books`], `cells`, `layers` and `averages`
//! (valuation), `late` and `trails` (costs that become known late), [`post`] (one file for each kind of fact; office documents in `post::office`).
//!
//! Posting functions take `books: &mut B`, and their bounds name the tables that they touch.
//!
//! Accounting policies:
//!
//! - **Entities.** Stock is in the books of its node's legal entity. That entity sells the goods that the node ships or sells. If settings name
//!   another seller for the channel, that seller buys the goods as they are shipped.
//! - **Deposits** of prepaid orders are held by the entity that the settings name for the channel, or for all channels. The default is the entity of
//!   the first registered node. The holder's debt to another seller goes through `Assets:Intercompany`.
//! - **Splits.** The units of a line are numbered. Shipments and returns take the lowest-numbered units, and cancellations the highest. `share` gives
//!   each of these parts its amount. When no unit is left, the parts add up to the line's amount, exact to the minor unit.
//! - **Dates.** A till's entries take effect, and are posted, on the day on which it says that they happened. An order's take effect on its UTC date.
//!   All other dates are the business date of the fact's writer.
//! - **Cost** is first in, first out per *cell* (node and stock key), or the weighted average for item classes named in the settings. Each cell has
//!   one currency (see `layers`). With the average, the cost of a unit depends on the facts known when it leaves. Another order of arrival gives the
//!   same total, but may divide it differently between sold units and stock. Units found at a site that never had a cost take that of
//!   other sites, also as far as it is known (see `found`).
//! - **Foreign currencies.** Every entry has one currency. Stock keeps one currency until it is empty. Goods costed in another currency get an entry
//!   in each currency. Foreign debts and claims are valued at the end of a month (see [`currencies`]). Consolidated statements are in the group's
//!   currency (see [`translation`]).
//! - **Returns** are estimated over all sales of a channel, as the settings say; people correct the estimate. A return takes the units of the parcel
//!   that it names, else the units of the first posted shipment.
//! - **Transfers** move at cost. Between legal entities the settings may add a markup (see [`markups`]). Units that left the receiving node before
//!   their transfer was received keep a provisional cost. The difference from their real cost goes to the same expense account, and does not follow
//!   the units any further.
//! - **Epochs.** Facts of a node's new epoch wait until the coordinator declares the epoch open. Facts that follow the end of an old epoch go to
//!   suspense.
//! - **Office documents** are submitted by people: manual journals, suppliers' invoices and payments, payouts, bank statements, vouchers, exchange
//!   rates, steps of a close. They have their own feed, `office/<finance id>`. [`Books::offer`] accepts a document, or refuses it and changes
//!   nothing.
//! - **Periods** are calendar months, closed separately for each legal entity. Facts that arrive for a closed month are posted on the first open day.
//! - **Suppliers' goods.** Goods that a consignor owns, or that are at a drop-ship supplier's node, have layers like all other goods. Their sale
//!   credits the debt to the supplier instead of inventory.
//! - **Not posted in this release:** goods of any other owner, transfers and kits of drop-ship suppliers' goods. Such facts stay in suspense,
//!   visible, with `NOT_IN_THIS_RELEASE`.
//! - **Rule changes** are versioned by [`settings::practice`]. When new rules begin, values that earlier rules left wrong are corrected: see
//!   [`corrections`].

mod abroad;
pub mod accounts;
mod averages;
pub mod bank_proposals;
pub mod books;
mod cells;
pub mod corrections;
pub mod currencies;
mod found;
pub mod group_taxes;
mod issues;
pub mod journal;
mod late;
mod late_steps;
mod layers;
pub mod limits;
pub mod markups;
pub mod memory;
pub mod open_items;
mod outcome;
mod passages;
pub mod period;
pub mod pools;
pub mod post;
pub mod rates;
pub mod records;
mod returned;
pub mod rules;
pub mod sections;
pub mod settings;
pub mod settle;
pub mod statements;
pub mod suspense;
mod tables;
pub mod takings;
pub mod taxes;
mod trails;
pub mod translation;
pub mod unbanked;
pub mod vat;
pub mod voucher_rules;
pub mod vouchers;
mod wakes;

pub use books::{Balance, Books, Changes, Fault};
pub use journal::{Entry, LedgerHead, Posting, Source};
pub use limits::MAX_ESTIMATE_MINOR;
pub use post::{BANK_MATCHED, BANK_OPENED, BANK_UNMATCHED, CLOCK_TOLERANCE_MS, Offered, PostError, pro_forma};
pub use settings::Settings;

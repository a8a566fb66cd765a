//! The pure core of the desk: values in, values out, without clock, random numbers or I/O.
//!
//! ```text
//!   feeds ── about ──▶ facts of one order ── story ──▶ its state, and a sentence for the customer
//!   people ── customers, accounts ──▶ checked data, and search words
//! ```
//!
//! Reading order: [`about`], [`story`], [`customers`], [`accounts`]; [`memory`] is for simulations. [`payments`] plans captures and refunds.
//! [`messages`] go to customers, [`customer_portal`] is the customer's order page, and [`alerts`] go to staff. [`shipping`] chooses carrier services and
//! reads carrier scans. Other systems: [`api`], [`webhooks`], [`partners`], [`shops`]. Office pages: [`effects`], [`cases`]. [`data_migration`] imports the
//! data of an old system. [`order_list`] and [`returns`] build the rows of the office's lists. [`items`] has the rules of the item master,
//! and [`bundles`] turns a bundle into order lines. [`places`] locates addresses.

pub mod about;
pub mod accounts;
pub mod alerts;
pub mod api;
pub mod bank_accounts;
pub mod bundles;
pub mod cases;
pub mod common_passwords;
pub mod customer_portal;
pub mod customers;
pub mod data_migration;
pub mod demand;
pub mod effects;
pub mod exchanges;
pub mod gift_cards;
pub mod items;
pub mod memory;
pub mod messages;
pub mod order_list;
mod other_units;
pub mod partners;
pub mod payments;
pub mod places;
pub mod planning;
pub mod prices;
pub mod promotions;
pub mod purchase_documents;
pub mod purchases;
pub mod returns;
pub mod sales;
pub mod set_aside;
pub mod shipping;
pub mod shop_setup;
pub mod shops;
pub mod stock;
pub mod story;
pub mod supplier_changes;
pub mod suppliers;
pub mod tax_classes;
pub mod usual_rates;
pub mod webhooks;

//! Tests the desk as a process, with small stand-ins for the coordinator and the archive. Covers kills, backups, restores, standby copies, a million
//! orders, and events.

mod backups;
mod copies;
mod facts;
mod killed;
mod messages;
mod million;
mod network;
mod payments;
#[path = "../../../sim/src/network/ports.rs"]
mod ports;
mod process;
mod receivers;
mod restored_group;
#[path = "../../src/payments/provider/small.rs"]
mod small;
#[path = "../../src/messages/small.rs"]
mod small_mail;
mod webhooks;

//! Tests the whole network in real processes: three coordinator replicas, two nodes and finance, over mTLS on loopback.
//!
//! The tests see what a client sees: gRPC, and processes that they kill. They know nothing of how a service works inside.

mod call;
mod contract;
mod corrections;
mod credit;
mod customers;
mod desk;
mod documents;
mod doors;
mod edits;
mod exchanges;
mod filters;
mod found;
mod group_restores;
mod images;
mod imports;
mod kills;
mod messages;
mod moving;
mod office;
mod one_node;
mod parcels;
mod partners;
mod payments;
mod pipes;
mod plans;
mod policy;
mod previews;
mod prices;
mod recipients;
mod refund_gate;
mod refund_people;
mod repeats;
mod restores;
mod rollbacks;
mod sftp;
mod shared_tables;
mod shop_images;
mod signed_in;
mod site;
mod store_day;
mod till_files;
mod upgrades;
mod walk;
mod world;

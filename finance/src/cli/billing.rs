//! `billing get`: an invoice or credit note to a customer, also as an electronic invoice.

use std::path::PathBuf;

use clap::Subcommand;
use stockmesh_proto::bills::{CREDIT_NOTE_MARK, CREDIT_NOTES_AFTER};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_service::output::{OutputFormat, print_document};
use stockmesh_service::{Cluster, ask};

use super::VERBS;
use super::client::Failure;
use super::show::note;

fn document_number(text: &str) -> Result<u64, std::num::ParseIntError> {
    match text.strip_prefix(CREDIT_NOTE_MARK) {
        Some(place) => place.parse().map(|place| CREDIT_NOTES_AFTER.saturating_add(place)),
        None => text.parse(),
    }
}

/// Invoices to customers
#[derive(Subcommand, Debug)]
pub(super) enum BillingCommand {
    /// One document with its lines, or as an electronic invoice
    Get {
        /// Legal entity that issued it
        entity: String,
        /// Its number, without the entity's prefix: 12, or CN-12
        #[arg(value_parser = document_number)]
        number: u64,
        /// Write it as an electronic invoice (EN 16931, as in Factur-X and ZUGFeRD) to this file; `-`: to standard output
        #[arg(long, value_name = "FILE")]
        xml: Option<PathBuf>,
    },
}

pub(super) async fn call(cluster: &Cluster, command: BillingCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        BillingCommand::Get { entity, number, xml } => {
            let request = wire::GetBillRequest { entity, number, electronic: xml.is_some(), ..Default::default() };
            let answer = ask!(cluster, BillingServiceClient, get_bill, request)?;
            match xml {
                None => VERBS.show("bill", &answer, output)?,
                Some(path) if path.as_os_str() == "-" => print_document(&format!("{}\n", answer.electronic_invoice)),
                Some(path) => {
                    let failed = |error| Failure::other(format!("{}: {error}", path.display()));
                    std::fs::write(&path, &answer.electronic_invoice).map_err(failed)?;
                    note(output, &format!("written to {}", path.display()));
                }
            }
        }
    }
    Ok(())
}

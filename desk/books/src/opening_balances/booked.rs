//! The opening balances that earlier journals have posted. A new trial balance replaces them, so only its difference is posted.

use std::collections::BTreeMap;

use kit::web::request::Visitor;
use kit::web::service_client::{ask, soon};
use stockmesh_desk_core::data_migration::OPENING;
use stockmesh_proto::feed::v1::JournalPrepared;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::{JournalState, ListJournalsRequest};
use stockmesh_types::Reject;

/// Begins the ids of these pages' documents.
pub const PREFIX: &str = "OPEN";

#[derive(Default)]
pub struct Booked {
    pub balances: BTreeMap<String, i64>,
    /// Day of the latest journal; empty: there is none.
    pub date: String,
    /// A journal awaits approval.
    pub is_pending: bool,
}

impl Booked {
    pub async fn load(visitor: &Visitor, entity: &str, currency: &str) -> Result<Self, Reject> {
        let (client, mut booked) = (visitor.client(), Self::default());
        let mut message = ListJournalsRequest { page_size: 1_000, ..Default::default() };
        loop {
            let page = soon(ask!(client, finance, JournalServiceClient::list_journals, message.clone())).await?;
            for record in page.journals.into_iter().filter(|record| record.reversed_by_journal_id.is_empty()) {
                let is_ours = |one: &JournalPrepared| {
                    one.journal_id.starts_with(PREFIX) && one.entity == entity && one.currency_code == currency
                };
                match (record.state(), record.journal.filter(is_ours)) {
                    (JournalState::Pending, Some(_)) => booked.is_pending = true,
                    (JournalState::Posted, Some(journal)) => {
                        booked.date = journal.date;
                        journal
                            .lines
                            .into_iter()
                            .for_each(|line| *booked.balances.entry(line.account).or_default() += line.amount_minor);
                    }
                    _ => {}
                }
            }
            message.page_token = page.next_page_token;
            if message.page_token.is_empty() {
                booked.balances.retain(|account, minor| *minor != 0 && account != OPENING);
                return Ok(booked);
            }
        }
    }
}

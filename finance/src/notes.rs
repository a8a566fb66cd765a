//! Fetches typed words from the desk for exports. The books have only their [references](stockmesh_service::notes), so that they can be erased.
//!
//! Must not know: formats of exports.

use std::collections::BTreeSet;
use std::time::Duration;

use stockmesh_proto::desk::v1::FetchNotesRequest;
use stockmesh_proto::desk::v1::payment_service_client::PaymentServiceClient;
use stockmesh_service::notes::{Words, references, replaced};
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, Dialer, Security, ask};
use stockmesh_types::{PrincipalKind, Reason, Reject};

use crate::config::Config;

const TIMEOUT: Duration = Duration::from_secs(5);

/// Cheap to clone.
#[derive(Clone)]
pub struct DeskNotes {
    finance: String,
    /// `None`: finance runs without a desk, and references stay.
    desk: Option<Cluster>,
}

impl DeskNotes {
    /// Connects at its first use.
    #[must_use]
    pub fn new(config: &Config, security: &Security) -> Self {
        let desk = || Cluster::new(Dialer::of(PrincipalKind::Desk, security), config.desk.clone(), TIMEOUT);
        Self { finance: config.id.clone(), desk: (!config.desk.is_empty()).then(desk) }
    }

    /// Replaces the references in some texts. A reference stays while its site has not sent the words.
    pub(crate) async fn show_in(&self, texts: Vec<&mut String>) -> Result<(), Reject> {
        let wanted: BTreeSet<String> = texts.iter().flat_map(|text| references(text)).collect();
        let Some(desk) = self.desk.as_ref().filter(|_| !wanted.is_empty()) else { return Ok(()) };
        let request = FetchNotesRequest { finance: self.finance.clone(), references: wanted.iter().cloned().collect() };
        let answer = ask!(desk, PaymentServiceClient, fetch_notes, request).map_err(|status| {
            let why = explain(&status);
            let message =
                format!("the desk has these entries' notes, and did not send them ({why}): start or upgrade the desk");
            Reject::new(Reason::NoAnswer, message)
        })?;
        let words = words_of(wanted, answer.texts);
        for text in texts {
            *text = replaced(text, &words);
        }
        Ok(())
    }
}

/// Pairs references with the desk's answer. An empty text means that a site has not sent the words yet.
fn words_of(references: BTreeSet<String>, texts: Vec<String>) -> Words {
    let pairs = references.into_iter().zip(texts);
    pairs.map(|(reference, text)| (reference.clone(), if text.is_empty() { reference } else { text })).collect()
}

#[cfg(test)]
mod tests {
    use tokio_stream::wrappers::TcpListenerStream;
    use tonic::service::Routes;
    use tonic::transport::Server;

    use super::*;

    #[tokio::test]
    async fn a_desk_without_the_method_stops_an_export() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(
            Server::builder().add_routes(Routes::default()).serve_with_incoming(TcpListenerStream::new(listener)),
        );
        let desk = Cluster::new(Dialer::of(PrincipalKind::Desk, &Security::InsecureDev), vec![address], TIMEOUT);
        let notes = DeskNotes { finance: "main".to_owned(), desk: Some(desk) };
        let mut text = "desk-note:0a".to_owned();
        assert_eq!(notes.show_in(vec![&mut text]).await.unwrap_err().reason, Reason::NoAnswer);
    }

    #[test]
    fn a_reference_stays_until_its_site_has_sent_the_words() {
        let text = "desk-note:0a, desk-note:0b";
        let words = words_of(references(text).collect(), vec!["stamps".to_owned(), String::new()]);
        assert_eq!(replaced(text, &words), "stamps, desk-note:0b");
    }
}

//! State of the desk, for people and for monitoring.

use std::sync::Arc;

use stockmesh_proto::desk::v1::desk_service_server::DeskService;
use stockmesh_proto::desk::v1::{
    FollowedFeed, GetDeskStatusRequest, GetDeskStatusResponse, TakeOverRequest, TakeOverResponse,
};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedRef;
use stockmesh_service::metrics::{Figure, Observed, Reading};
use stockmesh_service::status::to_status;
use stockmesh_types::{FeedId, Reason, Reject};
use tonic::{Request, Response, Status};

use crate::capability::Desk;
use crate::copy::{AGE, age_seconds, last_take_over};
use crate::orders;
use crate::store::{Connection, cursors};

/// Status and figures.
#[derive(Clone)]
pub struct Standing(pub Arc<Desk>);

struct Known {
    feeds: Vec<(FeedId, Head)>,
    orders: u64,
    facts: u64,
    /// Commands of payments that are not done.
    payments: u64,
    /// Messages to customers that wait.
    messages: u64,
}

impl Standing {
    async fn known(&self) -> Result<Known, Reject> {
        let read = |connection: &Connection| {
            let (orders, facts) = orders::counts(connection)?;
            let payments = crate::payments::waiting(connection)?;
            let messages = crate::messages::waiting(connection)?;
            Ok(Known { feeds: cursors(connection)?.into_iter().collect(), orders, facts, payments, messages })
        };
        self.0.readers.read(read).await
    }
}

impl DeskService for Standing {
    async fn get_desk_status(
        &self,
        _: Request<GetDeskStatusRequest>,
    ) -> Result<Response<GetDeskStatusResponse>, Status> {
        let refused = |reject: Reject| to_status(&reject);
        let Known { feeds, orders, facts, payments: _, messages: _ } = self.known().await.map_err(refused)?;
        let take_over = self.0.readers.read(|connection| Ok(last_take_over(connection)?)).await.map_err(refused)?;
        let (link, archive) = (self.0.following.coordinator.snapshot(), self.0.following.archive());
        let trouble: Vec<_> =
            [link.last_error, archive.trouble].into_iter().filter(|trouble| !trouble.is_empty()).collect();
        let followed = |(feed, head): (FeedId, Head)| FollowedFeed {
            feed: Some(FeedRef::from(&feed)),
            cursor: Some(head.to_wire()),
        };
        Ok(Response::new(GetDeskStatusResponse {
            desk_id: self.0.config.id.clone(),
            feeds: feeds.into_iter().map(followed).collect(),
            coordinator_up: link.connected,
            archive_up: archive.up,
            trouble: trouble.join("; "),
            orders,
            facts,
            copy_of: Vec::new(),
            copied_time_ms: self.0.changes.copied_ms(),
            take_over,
        }))
    }

    async fn take_over(&self, _: Request<TakeOverRequest>) -> Result<Response<TakeOverResponse>, Status> {
        let message = "this is the desk itself: ask the copy";
        Err(to_status(&Reject::new(Reason::NoCopy, message)))
    }
}

impl Observed for Standing {
    fn figures(&self) -> Reading<'_> {
        Box::pin(async {
            // A file that can't be read has no figures, and the log says why.
            let Ok(Known { feeds: _, orders, facts, payments, messages }) = self.known().await else {
                return Vec::new();
            };
            let link = self.0.following.coordinator.snapshot();
            let archive_up = self.0.following.archive().up;
            let labels = self.0.readers.read(|connection| Ok(crate::shipping::waiting(connection)?)).await.unwrap_or(0);
            let labels =
                Figure::new("stockmesh_desk_labels_waiting", "Parcels that a carrier has not given a label", labels);
            let age = age_seconds(self.0.changes.copied_ms()).map(|age| Figure::new(AGE.0, AGE.1, age));
            let own = [
                Figure::new("stockmesh_desk_orders", "Orders that the desk knows", orders),
                Figure::new("stockmesh_desk_facts", "Facts that the desk keeps", facts),
                Figure::new(
                    "stockmesh_desk_payments_waiting",
                    "Commands that wait for the payment provider or for a person",
                    payments,
                ),
                Figure::new("stockmesh_desk_messages_waiting", "Messages to customers that wait to be sent", messages),
                Figure::new(
                    "stockmesh_desk_link_up",
                    "1 while the link to the coordinator is up",
                    link.connected.into(),
                ),
                Figure::new(
                    "stockmesh_desk_link_halted",
                    "1 when the link to the coordinator waits for a person",
                    link.needs_person().into(),
                ),
                Figure::new("stockmesh_desk_archive_up", "1 while finance's archive answers", archive_up.into()),
            ];
            own.into_iter().chain([labels]).chain(age).collect()
        })
    }
}

//! Feeds of this desk over gRPC: each consumer pulls its own.

use std::sync::Arc;

use kit::Desk;
use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_proto::feed::v1::feed_service_server::FeedService;
use stockmesh_proto::feed::v1::{PullRequest, PullResponse, PushRequest, PushResponse};
use stockmesh_service::Caller;
use stockmesh_service::link::{HelloInfo, serve_pull};
use stockmesh_types::{FeedId, PrincipalKind, Reason, Reject};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status, Streaming};

use super::Links;
use super::links::{Source, refresh};

pub struct Feeds(pub Context);

fn feed_reject(reason: Reason, message: String) -> Reject {
    Reject::new(reason, message).field("hello.feed")
}

/// The requested feed, if it belongs to the caller.
fn open(desk: &Arc<Desk>, caller: &Caller, feed: &FeedId) -> Result<Arc<Source>, Reject> {
    let is_theirs = feed
        .destination
        .split_once('/')
        .is_some_and(|(kind, id)| PrincipalKind::from_word(kind).is_some_and(|kind| caller.is(kind, id)));
    if !is_theirs {
        let message = format!("{} is not whose feed this is: {feed}", caller.principal());
        return Err(feed_reject(Reason::NotAllowed, message));
    }
    let unknown = || feed_reject(Reason::UnknownFeed, format!("{feed} is not known yet: report to the desk first"));
    let known = desk.get::<Links>().known(&feed.destination).ok_or_else(unknown)?;
    if known.feed != *feed {
        let message = format!("{feed} is over: the desk goes on with {}", known.feed);
        return Err(feed_reject(Reason::IncarnationOver, message));
    }
    Ok(Arc::new(Source { desk: Arc::clone(desk), known }))
}

#[tonic::async_trait]
impl FeedService for Feeds {
    type PushStream = ReceiverStream<Result<PushResponse, Status>>;

    async fn push(&self, _: Request<Streaming<PushRequest>>) -> Reply<Self::PushStream> {
        let message = "a desk takes no feeds: it reads those of nodes in finance's archive".to_owned();
        Err(refused(feed_reject(Reason::UnknownFeed, message)))
    }

    type PullStream = ReceiverStream<Result<PullResponse, Status>>;

    async fn pull(&self, request: Request<Streaming<PullRequest>>) -> Reply<Self::PullStream> {
        let caller = Caller::of(&request, &self.0.security).map_err(refused)?;
        refresh(&self.0).await.map_err(refused)?;
        let (desk, stopping) = (Arc::clone(&self.0), self.0.stopping.clone());
        let open = move |feed: &FeedId| open(&desk, &caller, feed);
        reply(serve_pull(open, request.into_inner(), HelloInfo::default(), stopping))
    }
}

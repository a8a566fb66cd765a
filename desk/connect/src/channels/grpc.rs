//! The methods of `ChannelService`.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::store::params;
use stockmesh_office_proto::v1::channel_service_server::ChannelService;
use stockmesh_office_proto::v1::{
    ListChannelProblemsRequest, ListChannelProblemsResponse, ListChannelsRequest, ListChannelsResponse,
    ResendProductsRequest, ResendProductsResponse, SetProductFeedRequest, SetProductFeedResponse,
};
use stockmesh_service::clock::now_ms;
use tonic::Request;

use super::{SET_FEED, feed, shops, status};

const PROBLEMS: &str = "channel-problems";

pub struct Handlers(pub Context);

impl ChannelService for Handlers {
    async fn list_channels(&self, request: Request<ListChannelsRequest>) -> Reply<ListChannelsResponse> {
        let with_secrets = self.0.client(&request)?.may(SET_FEED);
        let product_id = request.into_inner().product_id;
        reply(ListChannelsResponse {
            channels: status::list(&self.0, &product_id, with_secrets).await.map_err(refused)?,
        })
    }

    async fn list_channel_problems(
        &self,
        request: Request<ListChannelProblemsRequest>,
    ) -> Reply<ListChannelProblemsResponse> {
        let ListChannelProblemsRequest { shop, page_size, page_token } = request.into_inner();
        let (size, after) = paging::<String>(PROBLEMS, page_size, &page_token)?;
        let read = self.0.read(move |connection, _| {
            let sql = format!(
                "SELECT * FROM {} WHERE shop = ?1 AND product_id > ?2 AND state IN ('refused', 'unpriced') \
                 ORDER BY product_id LIMIT ?3",
                status::PRODUCTS
            );
            let after = after.unwrap_or_default();
            Ok(connection.all_with(&sql, params![shop, after, size + 1], status::read_problem)?)
        });
        let mut problems = read.await?;
        let next_page_token = cut_page(PROBLEMS, &mut problems, size, |last| last.product_id.clone());
        reply(ListChannelProblemsResponse { problems, next_page_token })
    }

    async fn resend_products(&self, request: Request<ResendProductsRequest>) -> Reply<ResendProductsResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        self.0.write(move |connection, _| shops::resend(connection, &by, &request, now_ms())).await?;
        reply(ResendProductsResponse {})
    }

    async fn set_product_feed(&self, request: Request<SetProductFeedRequest>) -> Reply<SetProductFeedResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        let feed = self.0.write(move |connection, _| feed::set(connection, &by, request)).await?;
        reply(SetProductFeedResponse { url: feed.map(|feed| feed.url(&self.0)).unwrap_or_default() })
    }
}

//! Tests calls through generated clients and servers: answers, refusals, and requests that no server accepts.

use prost::Message;
use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::site_service_server::{SiteService, SiteServiceServer};
use stockmesh_proto::desk::v1::{
    FetchBadgesRequest, FetchBadgesResponse, FetchManifestsRequest, FetchManifestsResponse, FetchRecipientsRequest,
    FetchRecipientsResponse, ReportMattersRequest, ReportMattersResponse, RequestLabelRequest, RequestLabelResponse,
};
use tokio::net::TcpListener;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Server};
use tonic::{Code, Request, Response, Status};
use tonic_prost::ProstCodec;

/// Longest request that the server takes.
const MAX_BYTES: usize = 100;

struct Sites;

impl SiteService for Sites {
    async fn fetch_recipients(
        &self,
        request: Request<FetchRecipientsRequest>,
    ) -> Result<Response<FetchRecipientsResponse>, Status> {
        let caller = request.metadata().get("caller").cloned();
        let FetchRecipientsRequest { node, position, .. } = request.into_inner();
        if node.is_empty() {
            return Err(Status::with_details(Code::NotFound, "no such node", b"why".to_vec().into()));
        }
        let answer = FetchRecipientsResponse { changed_customers: vec![node], position, ..Default::default() };
        let mut response = Response::new(answer);
        if let Some(caller) = caller {
            response.metadata_mut().insert("answered", caller);
        }
        Ok(response)
    }

    async fn fetch_badges(&self, _: Request<FetchBadgesRequest>) -> Result<Response<FetchBadgesResponse>, Status> {
        Err(Status::unimplemented("this server has no badges"))
    }

    async fn fetch_manifests(
        &self,
        _: Request<FetchManifestsRequest>,
    ) -> Result<Response<FetchManifestsResponse>, Status> {
        Err(Status::unimplemented("this server has no carrier"))
    }

    async fn request_label(&self, _: Request<RequestLabelRequest>) -> Result<Response<RequestLabelResponse>, Status> {
        Err(Status::unimplemented("this server has no carrier"))
    }

    async fn report_matters(
        &self,
        _: Request<ReportMattersRequest>,
    ) -> Result<Response<ReportMattersResponse>, Status> {
        Err(Status::unimplemented("this server takes no reports"))
    }
}

/// Starts a server, and returns a channel to it.
async fn channel() -> Channel {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let service = SiteServiceServer::new(Sites).max_decoding_message_size(MAX_BYTES);
    tokio::spawn(Server::builder().add_service(service).serve_with_incoming(TcpListenerStream::new(listener)));
    Channel::from_shared(address).unwrap().connect().await.unwrap()
}

#[tokio::test]
async fn messages_metadata_and_refusals_arrive() {
    let mut client = SiteServiceClient::new(channel().await);
    let asked = FetchRecipientsRequest { node: "dc-1".to_owned(), position: "7".to_owned(), ..Default::default() };
    let mut request = Request::new(asked.clone());
    request.metadata_mut().insert("caller", "store-1".parse().unwrap());
    let response = client.fetch_recipients(request).await.unwrap();
    assert_eq!(response.metadata().get("answered").unwrap(), "store-1");
    let FetchRecipientsResponse { changed_customers, position, .. } = response.into_inner();
    assert_eq!((changed_customers, position), (vec!["dc-1".to_owned()], "7".to_owned()));

    let refused = client.fetch_recipients(FetchRecipientsRequest::default()).await.unwrap_err();
    assert_eq!((refused.code(), refused.message(), refused.details()), (Code::NotFound, "no such node", &b"why"[..]));

    let long = FetchRecipientsRequest { order_ids: vec!["x".repeat(MAX_BYTES)], ..asked.clone() };
    assert_eq!(client.fetch_recipients(long.clone()).await.unwrap_err().code(), Code::OutOfRange);
    let mut careful = client.max_encoding_message_size(MAX_BYTES);
    // The request breaks off while it is sent.
    assert_eq!(careful.fetch_recipients(long).await.unwrap_err().code(), Code::Internal);
    careful.fetch_recipients(asked).await.unwrap();
}

/// A number where the service expects a text.
#[derive(Clone, PartialEq, Message)]
struct Wrong {
    #[prost(uint32, tag = "1")]
    node: u32,
}

#[tokio::test]
async fn requests_of_another_kind_are_refused() {
    let mut client = tonic::client::Grpc::new(channel().await);
    for (method, code) in [("FetchRecipients", Code::Internal), ("FetchNothing", Code::Unimplemented)] {
        client.ready().await.unwrap();
        let path = PathAndQuery::try_from(format!("/stockmesh.desk.v1.SiteService/{method}")).unwrap();
        let codec = ProstCodec::<Wrong, FetchRecipientsResponse>::default();
        let refused = client.unary(Request::new(Wrong { node: 7 }), path, codec).await.unwrap_err();
        assert_eq!(refused.code(), code, "{refused}");
    }
}

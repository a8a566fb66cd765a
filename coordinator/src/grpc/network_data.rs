//! Network data: set at the leader, which resolves time zones before it logs the data. The data can be read and tried on any replica.

use stockmesh_coordinator_core::{Answer, State, decide};
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::network_data_service_server::NetworkDataService;
use stockmesh_proto::coordinator::v1::{
    GetNetworkDataRequest, GetNetworkDataResponse, ListBidPricesRequest, ListBidPricesResponse, NetworkData,
    NetworkDataProblem, SetBidPricesRequest, SetBidPricesResponse, SetNetworkDataRequest, SetNetworkDataResponse,
    TrySourcingRequest, TrySourcingResponse,
};
use stockmesh_proto::raft::v1::{SetBidPrices, SetNetworkData, command};
use stockmesh_service::clock;
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject, RequestId};
use tonic::{Request, Response, Status};

use super::logged::{logged, next, page_of};
use super::{MASTER_DATA, READERS, command_of, other_answer, service};
use crate::time_zones;

const BIDS: &str = "bid-prices";
/// Default number of orders in a trial.
const TRIED: usize = 100;

service!(NetworkDataHandlers);

fn problem(Reject { reason, message, field, .. }: Reject) -> NetworkDataProblem {
    NetworkDataProblem { field, reason: reason.code().to_owned(), message }
}

impl NetworkDataHandlers {
    /// Resolves time zone offsets for the years from log time on. A fresh group has no log time yet, and uses this machine's clock.
    fn resolve(&self, data: &mut NetworkData) {
        let log_ms = self.handle.state().read().log_time().0;
        let now_ms = if log_ms > 0 { log_ms } else { clock::now_ms() };
        time_zones::resolve(data, now_ms);
    }
}

impl NetworkDataService for NetworkDataHandlers {
    async fn set_network_data(
        &self,
        request: Request<SetNetworkDataRequest>,
    ) -> Result<Response<SetNetworkDataResponse>, Status> {
        let asked = self.asked(&request, MASTER_DATA)?;
        let message = request.into_inner();
        let mut data = required(&message.data, "data").map_err(|reject| to_status(&reject))?.clone();
        if message.validate_only {
            self.linearize().await?;
            self.resolve(&mut data);
            let state = self.handle.state().copy();
            let problems = state.network_data_problems(&data).into_iter().map(problem).collect();
            return Ok(Response::new(SetNetworkDataResponse { version: state.network_data_version(), problems }));
        }
        RequestId::new(&message.request_id).map_err(|reject| to_status(&reject.field("request_id")))?;
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move {
                NetworkDataServiceClient::new(channel).set_network_data(request).await
            };
            return self.forward(&asked, message, forward).await;
        }
        self.resolve(&mut data);
        if !data.rules.is_empty() {
            let state = self.handle.state().copy();
            let problem = state.network_data_problems(&data).into_iter().next();
            if let Some(problem) = problem.filter(|_| !state.remembers(&message.request_id)) {
                return Err(to_status(&problem.within("data")));
            }
        }
        let set = SetNetworkData { data: Some(data), expected_version: message.expected_version };
        let command = command_of(&asked, &message.request_id, &message, command::Kind::SetNetworkData(set));
        match self.submit(command).await? {
            Answer::NetworkDataSet { version } => {
                Ok(Response::new(SetNetworkDataResponse { version, problems: Vec::new() }))
            }
            other => Err(other_answer(&other)),
        }
    }

    async fn get_network_data(
        &self,
        request: Request<GetNetworkDataRequest>,
    ) -> Result<Response<GetNetworkDataResponse>, Status> {
        self.asked(&request, READERS)?;
        self.linearize().await?;
        let state = self.handle.state().read();
        let ((data, version), (set_by, set_time_ms)) = (state.network_data(), state.network_data_author().unzip());
        Ok(Response::new(GetNetworkDataResponse {
            data: Some(data),
            version,
            set_by,
            set_time_ms: set_time_ms.unwrap_or(0),
        }))
    }

    async fn try_sourcing(
        &self,
        request: Request<TrySourcingRequest>,
    ) -> Result<Response<TrySourcingResponse>, Status> {
        self.asked(&request, READERS)?;
        let TrySourcingRequest { mut data, profile, orders, channel } = request.into_inner();
        let wanted = usize::try_from(orders).ok().filter(|orders| *orders <= decide::MAX_TRIED).ok_or_else(|| {
            let message = format!("orders is {orders}, and must be 0 to {}", decide::MAX_TRIED);
            to_status(&Reject::new(Reason::InvalidValue, message).field("orders"))
        })?;
        let wanted = if wanted == 0 { TRIED } else { wanted };
        self.linearize().await?;
        if let Some(data) = &mut data {
            self.resolve(data);
        }
        let tried = move |state: &State| decide::try_sourcing(state, data.as_ref(), &profile, wanted, &channel);
        self.studies.run(tried).await
    }

    async fn set_bid_prices(
        &self,
        request: Request<SetBidPricesRequest>,
    ) -> Result<Response<SetBidPricesResponse>, Status> {
        if request.get_ref().validate_only {
            self.asked(&request, MASTER_DATA)?;
            self.linearize().await?;
            let state = self.handle.state().copy();
            let problems = state.bid_price_problems(&request.get_ref().prices).into_iter().map(problem).collect();
            return Ok(Response::new(SetBidPricesResponse { prices: state.bid_prices(), problems }));
        }
        let check = |message: &SetBidPricesRequest| {
            RequestId::new(&message.request_id).map_err(|reject| reject.field("request_id"))
        };
        logged!(
            self,
            request,
            MASTER_DATA,
            check,
            NetworkDataServiceClient::set_bid_prices,
            |message| command::Kind::SetBidPrices(SetBidPrices {
                prices: message.prices.clone(),
                replace: message.replace
            }),
            Answer::BidPricesSet { count } => SetBidPricesResponse { prices: count, problems: Vec::new() }
        )
    }

    async fn list_bid_prices(
        &self,
        request: Request<ListBidPricesRequest>,
    ) -> Result<Response<ListBidPricesResponse>, Status> {
        self.asked(&request, READERS)?;
        let message = request.into_inner();
        let (limit, after) = page_of!(BIDS, message);
        self.linearize().await?;
        let page = self.handle.state().read().list_bid_prices(after, limit);
        Ok(Response::new(ListBidPricesResponse { prices: page.items, next_page_token: next(BIDS, page.next) }))
    }
}

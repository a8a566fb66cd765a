//! Explanations of sourcing decisions. Any replica computes them, without writing to the log.

use stockmesh_coordinator_core::{State, decide, validate};
use stockmesh_proto::coordinator::v1::explain_order_request::Subject;
use stockmesh_proto::coordinator::v1::explanation_service_server::ExplanationService;
use stockmesh_proto::coordinator::v1::{ExplainOrderRequest, ExplainOrderResponse};
use stockmesh_service::status::to_status;
use stockmesh_types::{OrderId, Reason, Reject};
use tonic::{Request, Response, Status};

use super::{ORDERS, service};

service!(Explanations);

impl ExplanationService for Explanations {
    async fn explain_order(
        &self,
        request: Request<ExplainOrderRequest>,
    ) -> Result<Response<ExplainOrderResponse>, Status> {
        self.asked(&request, ORDERS)?;
        let missing = || Reject::new(Reason::MissingField, "name an order, or give one").field("order_id");
        let subject = request.into_inner().subject.ok_or_else(|| to_status(&missing()))?;
        self.linearize().await?;
        let live = self.handle.state().clone();
        let explain = move |state: &State| match &subject {
            Subject::OrderId(id) => {
                let id = OrderId::new(id).map_err(|reject| reject.field("order_id"))?;
                let index = decide::find_placed(&live.read(), &id)?;
                decide::explain_placed(state, &id, index)
            }
            Subject::Order(order) => validate::order(order).and_then(|()| decide::explain(state, order)),
        };
        self.studies.run(explain).await
    }
}

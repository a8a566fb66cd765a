//! Metrics, each with its definition.

use stockmesh_proto::finance::v1::metric_service_server::MetricService;
use stockmesh_proto::finance::v1::{
    GetMetricsRequest, GetMetricsResponse, ListMetricsRequest, ListMetricsResponse, MetricDefinition, MetricValue,
};
use stockmesh_service::access::{Site, judge};
use stockmesh_service::principal::Credentials;
use stockmesh_types::{BusinessDate, NodeId, Reason, Reject};
use tonic::{Request, Response, Status};

use super::readers::{Readers, day, month, refused};
use crate::metrics::{BY_NODE, DEFINITIONS, Definition, Figure, Question, definition, figures};
use crate::store::Steps;

/// Most months per request.
const MOST_MONTHS: i64 = 60;
/// Most steps per request.
const MOST_STEPS: usize = 60;
/// A method that only readers of the books may call; used to test for that right.
const REPORTS: &str = "stockmesh.finance.v1.ReportService/GetMargin";

/// The service of metrics.
#[derive(Clone)]
pub struct Metrics {
    readers: Readers,
}

impl Metrics {
    /// Over the books.
    #[must_use]
    pub fn new(readers: Readers) -> Self {
        Self { readers }
    }
}

fn wire_definition(definition: &Definition) -> MetricDefinition {
    let Definition { id, name, owner, formula, posting_logic, refresh, unit, better } = definition.clone();
    MetricDefinition { id, name, owner, formula, posting_logic, refresh, unit: unit.word().to_owned(), better }
}

fn wire_value(definition: &Definition, figure: Figure, steps: Option<&Steps>) -> MetricValue {
    let value = figure.value(definition.unit).map(|value| value.to_string()).unwrap_or_default();
    let Figure { by, key, currency, numerator, denominator, missing, step } = figure;
    let missing =
        if value.is_empty() && missing.is_empty() { "there is nothing to divide by".to_owned() } else { missing };
    MetricValue {
        id: definition.id.clone(),
        by: by.to_owned(),
        key,
        currency_code: currency,
        value,
        numerator,
        denominator,
        missing,
        from_date: steps.map(|steps| steps.first_day(step).to_string()).unwrap_or_default(),
    }
}

/// First and last day of the requested range.
fn time_of(request: &GetMetricsRequest) -> Result<(BusinessDate, BusinessDate), Status> {
    let GetMetricsRequest { from_period, to_period, from_date, to_date, .. } = request;
    let (from, to) = if from_date.is_empty() {
        let from = month(from_period, "from_period")?;
        let to = if to_period.is_empty() { from } else { month(to_period, "to_period")? };
        (from.first_day(), to.last_day())
    } else if from_period.is_empty() && to_period.is_empty() {
        let from = day(from_date, "from_date")?;
        (from, if to_date.is_empty() { from } else { day(to_date, "to_date")? })
    } else {
        let message = "give months or days, not both";
        return Err(refused(Reject::new(Reason::InvalidDate, message).field("from_date")));
    };
    if !(0..=31 * MOST_MONTHS).contains(&(to.days() - from.days())) {
        let message = format!("{from} to {to}: ask for 1 to {MOST_MONTHS} months, the first one first");
        let field = if from_date.is_empty() { "to_period" } else { "to_date" };
        return Err(refused(Reject::new(Reason::InvalidDate, message).field(field)));
    }
    Ok((from, to))
}

/// A site role sees only its site's figures. People who may not read the books also see only one site at a time.
fn check_reach(request: &Request<GetMetricsRequest>, credentials: &Credentials) -> Result<(), Reject> {
    let (site, node) = (Site::of(request), &request.get_ref().node);
    if !node.is_empty() {
        return site.check(&NodeId::new(node).map_err(|reject| reject.field("node"))?);
    }
    site.check_everywhere("a figure of all sites")?;
    judge(REPORTS, credentials).map(drop).map_err(|_| {
        Reject::new(Reason::NotAllowed, "figures of the whole company take a role that reads the books: name a node")
            .field("node")
    })
}

impl MetricService for Metrics {
    async fn list_metrics(
        &self,
        request: Request<ListMetricsRequest>,
    ) -> Result<Response<ListMetricsResponse>, Status> {
        self.readers.allow(&request)?;
        Ok(Response::new(ListMetricsResponse { definitions: DEFINITIONS.iter().map(wire_definition).collect() }))
    }

    async fn get_metrics(&self, request: Request<GetMetricsRequest>) -> Result<Response<GetMetricsResponse>, Status> {
        self.readers.allow(&request)?;
        let credentials = self.readers.credentials(&request)?;
        check_reach(&request, &credentials).map_err(refused)?;
        let request = request.into_inner();
        let (from, to) = time_of(&request)?;
        let GetMetricsRequest { ids, entity, node, step_days, .. } = request;
        self.readers.check_entity(&entity).await?;
        self.readers.check_node(&node).await?;
        let question = Question { from, to, entity, node, step_days: i64::from(step_days) };
        let steps = question.steps();
        if steps.count() > MOST_STEPS {
            let message = format!("{} steps of {step_days} days: at most {MOST_STEPS} are told", steps.count());
            return Err(refused(Reject::new(Reason::InvalidValue, message).field("step_days")));
        }
        let is_by_node = |one: &&Definition| BY_NODE.iter().any(|(id, _)| *id == one.id);
        let wanted: Vec<&'static Definition> = if ids.is_empty() {
            DEFINITIONS.iter().filter(|one| question.node.is_empty() || is_by_node(one)).collect()
        } else {
            ids.iter().map(|id| definition(id)).collect::<Result<_, _>>().map_err(refused)?
        };
        let found = self.readers.read_long(move |reader| figures(reader, &wanted, &question)).await?;
        let definitions = found.iter().map(|(definition, _)| wire_definition(definition)).collect();
        let steps = (step_days > 0).then_some(&steps);
        let values = found.into_iter().flat_map(|(definition, figures)| {
            figures.into_iter().map(move |figure| wire_value(definition, figure, steps))
        });
        Ok(Response::new(GetMetricsResponse { definitions, values: values.collect() }))
    }
}

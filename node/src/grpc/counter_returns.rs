//! Counter returns over gRPC. The return's reason determines the restocking fee, and the caller's roles determine the refund limit. If another node
//! sold the goods, that node is asked while the customer waits.
//!
//! Must not know: stock.

use std::time::Duration;

use stockmesh_node_core::command::{AskSaleRefund, Command, RejectRefund};
use stockmesh_node_core::{Answer, Document, DocumentKind};
use stockmesh_proto::common::v1::{LinePrice, RefundLimit, TaxLine};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::CheckReturnRiskRequest;
use stockmesh_proto::node::v1::{
    Refund, RefundState, ReturnAtCounterRequest, ReturnAtCounterResponse, VoidSaleRequest, VoidSaleResponse,
};
use stockmesh_proto::till::paid_minor;
use stockmesh_service::status::{internal, known_reason, to_status};
use stockmesh_types::{ItemId, LogTime, OrderId, Reason, Reject, RequestId, Role};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use super::controls::HIGH_RISK;
use super::{Change, NodeApi};
use crate::copies::prices::tax_class;
use crate::writer::View;

/// Roles whose reported returns are accepted regardless of refund limits, because the money is already paid.
const REPORTERS: [Role; 3] = [Role::PointOfSale, Role::StoreManager, Role::LossPrevention];
/// How long to wait while a customer stands at the counter. A client waits 5 seconds for an answer. The selling node usually needs a tenth of a
/// second.
const PATIENCE: Duration = Duration::from_secs(2);
/// Polling interval for the selling node's answer.
const LOOK: Duration = Duration::from_millis(20);

impl NodeApi {
    pub(super) async fn take_back(
        &self,
        request: Request<ReturnAtCounterRequest>,
    ) -> Result<Response<ReturnAtCounterResponse>, Status> {
        let body = request.get_ref();
        let roles = self.roles(&request, &body.node)?;
        if body.has_happened && !roles.iter().any(|role| REPORTERS.contains(role)) {
            let message = "tills, store managers and loss prevention report returns that have happened";
            return Err(to_status(&Reject::new(Reason::NotAllowed, message).field("has_happened")));
        }
        let reason = self.return_reason(&request, ("reason", &body.reason), !body.kept).await?;
        // Goods without a receipt rest on a word, as those do that the customer keeps.
        let is_proven = !body.kept && !body.without_receipt;
        let rates = self.rates_of_goods(&request).await?;
        let (asked, is_risky) = tokio::join!(self.ask_sale_node(&request), self.is_risky_return(&request));
        let given = |command: &mut Command| {
            let terms = match command {
                Command::ReturnAtCounter(back) => &mut back.terms,
                Command::ReturnWithoutReceipt(back) => {
                    if rates.iter().any(Option::is_some) {
                        back.terms.prices.resize(rates.len(), LinePrice::default());
                    }
                    for (price, rates) in back.terms.prices.iter_mut().zip(rates) {
                        if let Some(taxes) = rates {
                            *price = LinePrice { sales_minor: paid_minor(price), taxes, ..LinePrice::default() };
                        }
                    }
                    &mut back.terms
                }
                Command::AllowAtCounter(kept) => &mut kept.terms,
                _ => return,
            };
            terms.limit = self.limit_for(&roles, is_proven, is_risky);
            terms.is_risky = is_risky;
            terms.fee_ppm = reason.fee_ppm;
        };
        match self.change_with(&request, given).await {
            Ok(Answer::ReturnedAtCounter(response)) => self.paid_or_waits(&request, response, &roles, is_risky).await,
            Ok(other) => Err(internal(&format!("an answer of another kind: {other:?}"))),
            Err(refused) => {
                if let Some(refund_id) = asked.filter(|_| known_reason(&refused) != Some(Reason::RefundNeedsApproval)) {
                    self.let_go(&request, refund_id).await;
                }
                Err(refused)
            }
        }
    }

    /// Whether a return pays a customer with a high return risk. The desk is not asked about a sale of this node that names nobody.
    async fn is_risky_return(&self, request: &Request<ReturnAtCounterRequest>) -> bool {
        let body = request.get_ref();
        let Ok(id) = OrderId::new(&body.sale_id) else { return false };
        let sale_node = if body.sale_node.is_empty() { &body.node } else { &body.sale_node };
        let has_customer = move |view: &View<'_>| match view.archive.document(DocumentKind::Sale, &id) {
            Some(Document::Sale(sale)) => Ok(sale.details.as_ref().is_some_and(|of| !of.customer_id.is_empty())),
            _ => Ok(false),
        };
        let is_paid = body.refund_due || body.refund.is_some();
        if !is_paid || (*sale_node == body.node && !self.look(request, &body.node, has_customer).await.unwrap_or(false))
        {
            return false;
        }
        let of_sale = CheckReturnRiskRequest {
            sale_node: sale_node.clone(),
            sale_id: body.sale_id.clone(),
            ..Default::default()
        };
        self.is_risky_for(request, &body.node, of_sale).await
    }

    /// The tax rates of each line without a receipt, where the site knows them. A till that states its prices has booked its sales at their rates.
    async fn rates_of_goods(
        &self,
        request: &Request<ReturnAtCounterRequest>,
    ) -> Result<Vec<Option<Vec<TaxLine>>>, Status> {
        let body = request.get_ref();
        if !body.without_receipt || (body.has_happened && !body.prices.is_empty()) {
            return Ok(Vec::new());
        }
        let prices = self.admit(request, &body.node).map_err(|reject| to_status(&reject))?.0.prices.clone();
        let items: Vec<_> = body.lines.iter().map(|line| line.stock_key.clone().unwrap_or_default().item).collect();
        let told_ms = body.returned_time_ms;
        let look = move |view: &View<'_>| {
            let day = view.state.date_of(if (1..view.now.0).contains(&told_ms) { LogTime(told_ms) } else { view.now });
            let rates = |item: &String| prices.rates_of(item, tax_class(view.state, &ItemId::new(item).ok()?), day);
            Ok(items.iter().map(rates).collect())
        };
        self.look(request, &body.node, look).await
    }

    /// Voids a sale, within the caller's limit for returned goods. A till's void has happened, so it is booked even above the limit.
    pub(super) async fn void(&self, request: Request<VoidSaleRequest>) -> Result<Response<VoidSaleResponse>, Status> {
        let roles = self.roles(&request, &request.get_ref().node)?;
        let given = |command: &mut Command| {
            if let Command::VoidSale(void) = command {
                void.terms.limit = self.refund_limits().of(&roles, true);
                void.terms.has_happened = roles.contains(&Role::PointOfSale);
            }
        };
        match self.change_with(&request, given).await? {
            Answer::SaleVoided(response) => Ok(Response::new(response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    }

    /// If another node made the sale, asks that node about the goods and waits for its answer. Returns the id of the refund in question.
    async fn ask_sale_node(&self, request: &Request<ReturnAtCounterRequest>) -> Option<OrderId> {
        let body = request.get_ref();
        let is_ours = body.sale_node.is_empty() || body.sale_node == body.node;
        let needs_none = body.kept || body.without_receipt || body.has_happened;
        if is_ours || needs_none || !(body.refund_due || body.refund.is_some()) {
            return None;
        }
        let (hosted, node, by) = self.admit(request, &body.node).ok()?;
        let Ok(Command::ReturnAtCounter(back)) = body.command(RequestId::new(&body.request_id).ok()?) else {
            return None;
        };
        if !hosted.has_coordinator() {
            return None;
        }
        let refund_id = back.return_id;
        let mut ask = Command::AskSaleRefund(AskSaleRefund {
            refund_id: refund_id.clone(),
            sale_id: back.sale_id,
            sale_node: back.sale_node,
            units: back.lines.iter().map(|line| line.sale_units()).collect(),
            details: back.terms.details,
        });
        hosted.hide_in(&mut ask, &node).await.ok()?;
        hosted.node.command(by, None, ask).await.ok()?;
        let until = Instant::now() + PATIENCE;
        loop {
            let id = refund_id.clone();
            let asked = hosted.node.read(move |view| view.state.refund(&id, view.archive)).await;
            let waits = asked.is_ok_and(|refund| refund.state() == RefundState::Requested);
            if !waits || Instant::now() >= until {
                return Some(refund_id);
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Releases the amount that the selling node reserved for a return that was then refused, so that others may claim it.
    async fn let_go(&self, request: &Request<ReturnAtCounterRequest>, refund_id: OrderId) {
        let Ok((hosted, _, by)) = self.admit(request, &request.get_ref().node) else { return };
        let reject = RejectRefund { refund_id, note: "the return was refused".to_owned() };
        // One that was paid before stays as it is.
        let _ = hosted.node.command(by, None, Command::RejectRefund(reject)).await;
    }

    /// Turns a refund that waits for a second person into a reject for the caller. The core stores such a refund, and does not reject it. A repeat of
    /// the request gets the refund's outcome.
    async fn paid_or_waits(
        &self,
        request: &Request<ReturnAtCounterRequest>,
        response: ReturnAtCounterResponse,
        roles: &[Role],
        is_risky: bool,
    ) -> Result<Response<ReturnAtCounterResponse>, Status> {
        let waited = response.refund.as_ref().is_some_and(|refund| refund.state() == RefundState::WaitingForApproval);
        if !waited {
            return Ok(Response::new(response));
        }
        let id = OrderId::new(&response.refund_id).map_err(|reject| to_status(&reject))?;
        let node = &request.get_ref().node;
        let refund = self.look(request, node, move |view| view.state.refund(&id, view.archive)).await?;
        match refund.state() {
            RefundState::WaitingForApproval => Err(to_status(&self.needs_second(&refund, roles, is_risky))),
            RefundState::Refused => {
                let message = format!("refund {}: {}", refund.refund_id, refund.refused_because);
                Err(to_status(&Reject::new(Reason::RefundNotPending, message).field("return_id")))
            }
            _ => Ok(Response::new(ReturnAtCounterResponse { refund: Some(refund), ..response })),
        }
    }

    fn needs_second(&self, refund: &Refund, roles: &[Role], is_risky: bool) -> Reject {
        let Refund { refund_id, amount_minor, currency_code, refunded_before_minor, .. } = refund;
        let is_proven = !refund.without_receipt && !refund.return_id.is_empty();
        let goods = match () {
            () if refund.without_receipt => "goods without a receipt",
            () if refund.return_id.is_empty() => "goods that the customer keeps",
            () => "returned goods",
        };
        let sum_minor = refunded_before_minor.saturating_add(*amount_minor);
        let limit = self.refund_limits().of(roles, is_proven);
        let shown = |limit: &RefundLimit| money_text(limit.minor_in(currency_code), currency_code);
        let unpriced = "nobody sold them here lately";
        let why = match limit.as_ref().map(|limit| (limit, limit.day.as_deref())) {
            _ if is_risky => HIGH_RISK.to_owned(),
            Some((limit, _)) if sum_minor > limit.minor_in(currency_code) => {
                let adds_up = refund.without_receipt && *refunded_before_minor > 0;
                format!("your limit is {}{}", shown(limit), if adds_up { " for all of today's" } else { "" })
            }
            Some((_, Some(day))) if refund.without_receipt => {
                format!("{unpriced}, or your limit of {} a day is used up", shown(day))
            }
            Some((_, Some(day))) => format!("your limit is {} a day", shown(day)),
            _ => unpriced.to_owned(),
        };
        let message = format!(
            "{} for {goods} needs a second person: {why}. Nothing is booked yet, so keep goods and money apart. Have {} run: refund approve \
             {refund_id}",
            money_text(*amount_minor, currency_code),
            self.refund_limits().approvers(sum_minor, currency_code, is_proven),
        );
        Reject::new(Reason::RefundNeedsApproval, message).field("refund")
    }
}

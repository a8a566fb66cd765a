//! The outcome of placing a draft now: its total, its promised day, its shortages, and the customer's credit.

use desk_catalog::prices::bundles;
use kit::keys::hex;
use kit::web::service_client::{ServiceClient, ask, soon};
use prost::Message;
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{QuoteOrderRequest, QuoteOrderResponse};
use stockmesh_proto::desk::v1::OfferVerdict;
use stockmesh_proto::finance::v1::{CheckCreditRequest, CheckCreditResponse};
use stockmesh_types::{Reason, Reject};

use super::draft::{CUSTOMER, Draft, Entered};
use super::texts as say;
use crate::customers::pages::credit;

pub struct Quote {
    pub entered: Entered,
    pub offers: Vec<OfferVerdict>,
    /// The lines that `answer` refers to, with parts in place of bundles.
    pub lines: Vec<OrderLine>,
    pub answer: QuoteOrderResponse,
    /// The reason that the order has no tax; `None`: it is taxed.
    pub untaxed: Option<String>,
    /// `None`: the order is not on account, the visitor may not see credit, or finance did not answer.
    pub credit: Option<CheckCreditResponse>,
}

/// Makes a refusal of the order name the form's field.
pub fn for_form(reject: Reject) -> Reject {
    let field = reject.field.strip_prefix("order.").unwrap_or(&reject.field).to_owned();
    Reject::new(reject.reason, reject.message).field(field)
}

/// The reason for people, if a refusal is about missing tax rates.
fn lacks_rates(reject: &Reject) -> Option<String> {
    match reject.reason {
        Reason::InvalidValue if reject.field == "compute_taxes" => Some(say::NO_RATES.to_owned()),
        Reason::InvalidValue if reject.message.contains("tax rate") => {
            Some(kit::web::problem::for_people(&reject.message))
        }
        _ => None,
    }
}

pub async fn quote_order(
    client: &ServiceClient,
    order: &Order,
    compute_taxes: bool,
) -> Result<QuoteOrderResponse, Reject> {
    let order = Some(order.clone());
    let message = QuoteOrderRequest { order, compute_taxes, ..QuoteOrderRequest::default() };
    soon(ask!(client, coordinator, OrderStreamServiceClient::quote_order, message)).await.map_err(for_form)
}

/// The credit with the legal entity of the first site that ships.
async fn check_credit(draft: &Draft<'_>, answer: &QuoteOrderResponse) -> Option<CheckCreditResponse> {
    let client = draft.visitor.client();
    if !draft.is_on_account() || !client.may(credit::CHECK) {
        return None;
    }
    let nodes = credit::nodes(&client).await.ok()?;
    let ships = answer.units.first().and_then(|units| nodes.iter().find(|node| node.node == units.node));
    let message = CheckCreditRequest {
        entity: ships.or(nodes.first())?.legal_entity.clone(),
        customer: draft.editor.get(&CUSTOMER).to_owned(),
        currency_code: draft.currency().to_owned(),
        amount_minor: answer.owed_minor,
    };
    credit::check(&client, message).await.ok()
}

impl Quote {
    pub async fn of(draft: &Draft<'_>) -> Result<Self, Reject> {
        let (client, (mut entered, offers)) = (draft.visitor.client(), draft.entered().await?);
        let mut order = entered.request.order.clone().unwrap_or_default();
        Box::pin(bundles::preview_order(&draft.visitor.desk, &mut order)).await.map_err(for_form)?;
        let taxed = quote_order(&client, &order, true).await;
        let untaxed = taxed.as_ref().err().and_then(lacks_rates);
        entered.request.compute_taxes = untaxed.is_none();
        let answer = if untaxed.is_none() { taxed? } else { quote_order(&client, &order, false).await? };
        let item_of = |number: u32| order.lines.iter().find(|line| line.line == number)?.stock_key.as_ref();
        let waiting: Vec<_> = answer
            .shortages
            .iter()
            .filter_map(|short| Some((item_of(short.line)?.item.as_str(), short.units)))
            .collect();
        if let Some(ordered) = &entered.request.order {
            desk_catalog::prices::phasing_out::check_quoted(&draft.visitor.desk, ordered, &waiting)
                .await
                .map_err(for_form)?;
        }
        let credit = check_credit(draft, &answer).await;
        Ok(Self { entered, offers, lines: order.lines, answer, untaxed, credit })
    }

    /// The promised day; empty: none.
    pub fn day(&self) -> &str {
        self.answer.sourcing.as_ref().map_or("", |sourcing| sourcing.delivery_date.as_str())
    }

    /// A keyed hash of the order and of all that the page says about it.
    pub fn digest(&self, draft: &Draft<'_>) -> String {
        let home = draft.known.as_ref().and_then(|known| known.details.as_ref()?.address.as_ref());
        let duplicates: Vec<&String> = draft.duplicates.iter().map(|known| &known.customer_id).collect();
        let is_allowed = self.credit.as_ref().map(|credit| credit.allowed);
        let outcome = (self.answer.owed_minor, self.day(), &self.answer.shortages, &self.entered.holds, is_allowed);
        let text = format!("order {} {outcome:?} {home:?} {duplicates:?}", hex(&self.entered.request.encode_to_vec()));
        hex(&draft.visitor.desk.keys.word(&text))
    }
}

//! Loads all that an order's pages show, from the desk's capabilities and the coordinator.
//!
//! Must not know: markup.

use std::collections::BTreeMap;
use std::sync::Arc;

use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::stale_cache::{Cached, StaleCache};
use stockmesh_office_proto::v1::ReturnReview;
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationState};
use stockmesh_proto::desk::v1::{CustomerDetails, Exchange, OrderMoney, OrderStory, Payment};
use stockmesh_types::{ExceptionCode, Reject};

use super::actions::Subject;
use super::money::unpaid;
use super::texts::item_name;
use crate::customer_portal::returns::reasons;
use crate::customer_portal::returns_of;
use crate::orders::history::Stories;
use crate::orders::{LiveOrder, known};
use crate::payments::{Trail, awaits_first_payment, money_of, trail};
use crate::returns::reviews;
use crate::{customers, exchanges};

pub struct OrderView {
    pub story: OrderStory,
    /// Name of the customer; may be empty.
    pub name: String,
    pub recipient: CustomerDetails,
    /// Lines and account at the coordinator; `Err`: the coordinator can't answer now.
    pub live: Result<Cached<LiveOrder>, Reject>,
    pub goods: BTreeMap<u32, String>,
    /// The order's payments, which this desk stores.
    pub money: Option<OrderMoney>,
    /// The order is held for a payment that nobody has recorded yet.
    pub awaits_payment: bool,
    pub trail: Trail,
    /// Waivers that await a decision.
    waivers: Vec<Payment>,
    pub exchanges: Vec<Exchange>,
    /// Empty while the coordinator can't answer.
    pub expected_returns: Vec<ReturnAuthorisation>,
    /// Empty while the coordinator can't answer.
    pub return_reasons: Vec<ReturnReason>,
    pub reviews: Vec<ReturnReview>,
}

impl OrderView {
    pub async fn load(stories: &Stories, visitor: &Visitor, id: &str) -> Result<Self, Reject> {
        let (client, desk) = (visitor.client(), Arc::clone(&visitor.desk));
        let (story, fresh, returns, return_reasons) =
            tokio::join!(stories.story(id), known(&client, id), returns_of(&desk, id), reasons(&desk));
        let story = story?;
        let mut expected_returns = returns.unwrap_or_default();
        expected_returns.retain(|one| one.state() == ReturnAuthorisationState::Open);
        let live = desk.get::<StaleCache<LiveOrder>>().fresh_or_last(&story.order_id, fresh);
        let (order, customer) = (story.order_id.clone(), story.customer_id.clone());
        let read = move |connection: &Connection| {
            Ok((
                customers::name(connection, &desk.keys, &customer)?,
                customers::recipient(connection, &desk.keys, &order, &customer)?.unwrap_or_default(),
                exchanges::of_order(connection, &order)?,
                trail(connection, &order)?,
                awaits_first_payment(connection, &order)?,
                reviews::of_order(connection, &order)?,
            ))
        };
        let (name, recipient, exchanges, trail, awaits_payment, reviews) = visitor.desk.readers.read(read).await?;
        let goods = story.lines.iter().map(|of| (of.line, item_name(&of.description, &of.item).to_owned())).collect();
        let money = money_of(&visitor.desk, &story.order_id).await.ok();
        let awaits_payment = awaits_payment && money.as_ref().is_some_and(|money| money.by_terms);
        let money = if awaits_payment { money.map(unpaid) } else { money };
        let payments = money.iter().flat_map(|money| &money.payments);
        let waivers = payments.filter(|one| one.kind == "waived" && one.state == "waiting").cloned().collect();
        Ok(Self {
            story,
            name,
            recipient,
            live,
            goods,
            money,
            awaits_payment,
            trail,
            waivers,
            exchanges,
            expected_returns,
            return_reasons: return_reasons.unwrap_or_default(),
            reviews,
        })
    }

    /// The order as actions see it; `Err` while the coordinator does not answer.
    pub fn subject<'a>(&'a self, locale: &'a Locale) -> Result<Subject<'a>, Reject> {
        let LiveOrder { standing, pending } = &*self.live.as_ref().map_err(Reject::clone)?.content;
        let mut problems = self.money.iter().flat_map(|money| &money.problems);
        let is_overpaid = problems.any(|problem| problem.code == ExceptionCode::Overpaid.code());
        let paid_here = self.money.as_ref().filter(|money| !money.by_terms);
        let Self { goods, name: customer, waivers, trail, .. } = self;
        Ok(Subject { standing, pending, goods, customer, is_overpaid, paid_here, waivers, trail, locale })
    }
}

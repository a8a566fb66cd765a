//! People's actions on an order. Each is read from a form, previewed with its effect, and carried out by the coordinator's own methods.
//!
//! Each form has an id, so a form submitted twice takes effect once: the coordinator repeats its first answer.

use kit::web::Tone;
use kit::web::flash::Flash;
use kit::web::request::Form;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_desk_core::effects::Standing;
use stockmesh_proto::common::v1::{HoldReason, Money};
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    ApprovePricesRequest, ApproveRefundRequest, CancelLine, CancelOrderRequest, HoldOrderRequest, LiftHoldRequest,
    RejectRefundRequest, RequestRefundRequest,
};
use stockmesh_proto::desk::v1::{AddPaymentRequest, Payment, WaivePaymentRequest};
use stockmesh_service::access::judge;
use stockmesh_types::{Reason, Reject, Terms};

pub use super::subject::Subject;
use super::texts as say;
use crate::orders::forms::Preview;
use crate::payments::{self, ADD, CONFIRM, Leg, PAY_BACK, To, pay_back};
use crate::returns::{self, reviews};

const CANCEL: &str = "stockmesh.coordinator.v1.OrderService/CancelOrder";
const REFUND: &str = "stockmesh.coordinator.v1.RefundService/RequestRefund";
const APPROVE: &str = "stockmesh.coordinator.v1.RefundService/ApproveRefund";
const REJECT: &str = "stockmesh.coordinator.v1.RefundService/RejectRefund";
const HOLD: &str = "stockmesh.coordinator.v1.OrderHoldService/HoldOrder";
const WAIVE: &str = "stockmesh.desk.v1.PaymentService/WaivePayment";
pub(super) const APPROVE_WAIVER: &str = "stockmesh.desk.v1.PaymentService/ApproveWaiver";
pub(super) const REJECT_WAIVER: &str = "stockmesh.desk.v1.PaymentService/ReleasePayment";
const RELEASE: &str = "stockmesh.coordinator.v1.OrderHoldService/LiftHold";
const APPROVE_PRICES: &str = "stockmesh.coordinator.v1.OrderHoldService/ApprovePrices";

/// Something that a person does with an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Cancels units of lines. An empty list cancels everything that is left.
    Cancel(Vec<(u32, i64)>),
    /// Refunds what was paid for cancelled units.
    RefundCancelled,
    /// Refunds units that came back.
    RefundReturned { line: u32, units: i64 },
    /// Gives money back for units that the customer keeps.
    Allow { line: u32, units: i64, minor: i64 },
    /// Refunds all or part of a charge.
    RefundCharge { charge: u32, minor: i64 },
    /// Refunds an overpayment.
    PayBack,
    /// Confirms a refund that waits for a person, by the number of its command.
    Confirm(u64),
    /// Books a payment that a site's till took for the order.
    TakeAtTill { site: String, till: Option<u8>, by_card: bool, minor: i64 },
    /// Books a bank transfer that no statement has shown yet.
    TakeTransfer(i64),
    /// Asks to waive an amount that is owed.
    Waive { minor: i64, why: String },
    /// Approves a waiver, as the second person.
    ApproveWaiver(String),
    /// The amount stays owed.
    RejectWaiver(String),
    /// Holds the order, which keeps its work from sites.
    Hold { reason: HoldReason, note: String },
    /// Ends a hold.
    Release(HoldReason),
    /// Approves a refund, as the second person.
    Approve(String),
    /// Rejects a pending refund.
    Reject(String),
}

pub fn missing(field: &str, message: &str) -> Reject {
    Reject::new(Reason::MissingField, message).field(field)
}

pub fn refund_id(request: &str) -> String {
    format!("desk-{request}")
}

impl Action {
    /// Reads an action from a form, or from the address of its preview.
    ///
    /// # Errors
    /// A field that is missing or wrong, by name.
    pub fn read(form: &Form, subject: &Subject<'_>) -> Result<Self, Reject> {
        let line = form.number("line").unwrap_or(0);
        let reason = HoldReason::try_from(form.number::<i32>("reason").unwrap_or(0)).unwrap_or(HoldReason::Unspecified);
        let typed = Some(form.get("amount").trim()).filter(|text| !text.is_empty()).unwrap_or("0");
        let amount = || match subject.locale.read_money(typed, &subject.standing.refunds.currency_code)? {
            0 => Err(missing("amount", "enter an amount above 0")),
            minor => Ok(minor),
        };
        Ok(match form.get("do") {
            "cancel" => {
                let named = form.fields().filter_map(|(name, units)| {
                    let line = name.strip_prefix("units.")?.parse().ok()?;
                    Some((line, units.trim().parse::<i64>().ok().filter(|units| *units > 0)?))
                });
                let named: Vec<(u32, i64)> = named.collect();
                // Every field was emptied: that is not the same as everything.
                if named.is_empty() && form.fields().any(|(name, _)| name.starts_with("units.")) {
                    return Err(missing("units", "enter a quantity to cancel"));
                }
                Self::Cancel(named)
            }
            "refund-cancelled" => Self::RefundCancelled,
            "refund-returned" => Self::RefundReturned { line, units: form.number("units").unwrap_or(0) },
            "allow" => match form.get("of").split_once('-').map(|(kind, number)| (kind, number.parse())) {
                Some(("line", Ok(line))) => {
                    Self::Allow { line, units: form.number("units").unwrap_or(1), minor: amount()? }
                }
                Some(("charge", Ok(charge))) => Self::RefundCharge { charge, minor: amount()? },
                _ => return Err(missing("of", "choose the item or charge to refund")),
            },
            "pay-back" => Self::PayBack,
            "confirm" => Self::Confirm(form.number("command").unwrap_or(0)),
            "till" => {
                let (site, by_card) = (form.get("site").trim().to_owned(), form.get("way") == "terminal");
                if site.is_empty() {
                    return Err(missing("site", "choose the site that took the payment"));
                }
                Self::TakeAtTill { site, till: form.number("till"), by_card, minor: amount()? }
            }
            "transfer" => Self::TakeTransfer(amount()?),
            "waive" => Self::Waive { minor: amount()?, why: form.get("why").trim().to_owned() },
            "approve-waiver" => Self::ApproveWaiver(form.get("payment").to_owned()),
            "reject-waiver" => Self::RejectWaiver(form.get("payment").to_owned()),
            "hold" => Self::Hold { reason, note: form.get("note").trim().to_owned() },
            "release" => Self::Release(reason),
            "approve" => Self::Approve(form.get("refund").to_owned()),
            "reject" => Self::Reject(form.get("refund").to_owned()),
            _ => return Err(missing("do", "say what is to be done with the order")),
        })
    }

    /// Fields of the form that carries out the action.
    pub fn fields(&self, subject: &Subject<'_>) -> Vec<(String, String)> {
        let field = |name: &str, value: &dyn ToString| (name.to_owned(), value.to_string());
        // An amount is written as it is read.
        let amount = |minor| field("amount", &subject.money(minor));
        let (name, mut fields) = match self {
            Self::Cancel(lines) => {
                ("cancel", lines.iter().map(|(line, units)| field(&format!("units.{line}"), units)).collect())
            }
            Self::RefundCancelled => ("refund-cancelled", Vec::new()),
            Self::RefundReturned { line, units } => {
                ("refund-returned", vec![field("line", line), field("units", units)])
            }
            Self::Allow { line, units, minor } => {
                ("allow", vec![field("of", &format!("line-{line}")), field("units", units), amount(*minor)])
            }
            Self::RefundCharge { charge, minor } => {
                ("allow", vec![field("of", &format!("charge-{charge}")), amount(*minor)])
            }
            Self::PayBack => ("pay-back", Vec::new()),
            Self::Confirm(number) => ("confirm", vec![field("command", number)]),
            Self::TakeAtTill { site, till, by_card, minor } => {
                let way = if *by_card { "terminal" } else { "cash" };
                let till = till.map(|till| field("till", &till));
                ("till", [field("site", site), field("way", &way), amount(*minor)].into_iter().chain(till).collect())
            }
            Self::TakeTransfer(minor) => ("transfer", vec![amount(*minor)]),
            Self::Waive { minor, why } => ("waive", vec![field("why", why), amount(*minor)]),
            Self::ApproveWaiver(payment) => ("approve-waiver", vec![field("payment", payment)]),
            Self::RejectWaiver(payment) => ("reject-waiver", vec![field("payment", payment)]),
            Self::Hold { reason, note } => ("hold", vec![field("reason", &i32::from(*reason)), field("note", note)]),
            Self::Release(reason) => (
                "release",
                vec![field("reason", &i32::from(*reason)), field("lines", &subject.standing.status.lines.len())],
            ),
            Self::Approve(refund) => ("approve", vec![field("refund", refund)]),
            Self::Reject(refund) => ("reject", vec![field("refund", refund)]),
        };
        if matches!(self, Self::Allow { .. } | Self::RefundCharge { .. }) {
            fields.extend([field("refunds", &subject.refund_ids().len()), field("debt", &subject.debt_minor())]);
        }
        if *self == Self::RefundCancelled {
            fields.push(field("paid", &subject.paid_for_cancelled()));
        }
        fields.push(field("do", &name));
        fields
    }

    /// Whether the access table lets the person carry out the action. Lifting a payment or fraud hold needs a network-wide role, because no site can
    /// judge either.
    pub fn is_allowed(&self, client: &ServiceClient) -> bool {
        match self {
            Self::Cancel(_) => client.may(CANCEL),
            Self::RefundCancelled | Self::RefundReturned { .. } | Self::Allow { .. } | Self::RefundCharge { .. } => {
                client.may(REFUND)
            }
            Self::PayBack => client.may(PAY_BACK),
            Self::Confirm(_) => client.may(CONFIRM),
            Self::TakeAtTill { .. } => client.may(ADD),
            Self::TakeTransfer(_) => client.may_at(ADD, ""),
            Self::Waive { .. } => client.may(WAIVE),
            Self::ApproveWaiver(_) => client.may(APPROVE_WAIVER),
            Self::RejectWaiver(_) => client.may(REJECT_WAIVER),
            Self::Hold { .. } => client.may(HOLD),
            Self::Release(HoldReason::Payment | HoldReason::Fraud) => client.may_at(RELEASE, ""),
            // Finance lifts it, or a controller.
            Self::Release(HoldReason::Credit) => false,
            Self::Release(HoldReason::Price) => client.may(APPROVE_PRICES),
            Self::Release(_) => client.may(RELEASE),
            Self::Approve(_) => client.may(APPROVE),
            Self::Reject(_) => client.may(REJECT),
        }
    }

    /// Amount of a refund for shipped goods, minor units; `None`: the action is none.
    pub fn refund_for_goods(&self, standing: &Standing) -> Option<i64> {
        match self {
            Self::RefundReturned { line, units } => {
                Some(standing.worth_of_returns(*line, (*units).clamp(0, standing.due_for_returns(*line).0)))
            }
            Self::Allow { minor, .. } => Some(*minor),
            _ => None,
        }
    }

    /// The part of a refund of `minor` that is not paid out, because the customer owes as much for the order.
    fn settled_debt(&self, subject: &Subject<'_>, minor: i64) -> i64 {
        match self {
            Self::RefundReturned { .. } | Self::Allow { .. } | Self::RefundCharge { .. } => {
                subject.debt_minor().min(minor)
            }
            _ => 0,
        }
    }

    /// Refuses a refund that the coordinator would refuse for its size.
    pub fn check(&self, subject: &Subject<'_>) -> Result<(), Reject> {
        let standing = subject.standing;
        let too_many = |most| Err(Reject::new(Reason::RefundExceedsUnits, say::units_left(most)).field("units"));
        let (minor, most_minor) = match *self {
            Self::RefundReturned { line, units } if units > standing.due_for_returns(line).0 => {
                return too_many(standing.due_for_returns(line).0);
            }
            Self::Allow { line, units, .. } if !(1..=standing.kept(line)).contains(&units) => {
                return too_many(standing.kept(line));
            }
            Self::Allow { line, units, minor } => (minor, standing.allowable_minor(line, units)),
            Self::RefundCharge { charge, minor } => {
                let of = standing.refunds.charges.iter().find(|of| of.charge == charge);
                (minor, of.map_or(0, |of| of.refundable_minor))
            }
            _ => return Ok(()),
        };
        if minor > most_minor {
            let message = say::above_price(&subject.money(minor), &subject.money(most_minor));
            return Err(Reject::new(Reason::RefundExceedsCharge, message).field("amount"));
        }
        Ok(())
    }

    /// The effect that the action would have now.
    pub fn preview(&self, subject: &Subject<'_>) -> Preview {
        let Preview { effects, button } = self.preview_with_site_ids(subject);
        Preview { effects: effects.iter().map(|effect| subject.locale.with_site_names(effect)).collect(), button }
    }

    fn preview_with_site_ids(&self, subject: &Subject<'_>) -> Preview {
        let Subject { standing, pending, .. } = subject;
        let refund = |minor: i64, stock: String| {
            if minor <= 0 {
                return Preview::default();
            }
            let unpaid_minor = self.settled_debt(subject, minor);
            let waived_minor = subject.waived_part(minor - unpaid_minor);
            let amount = subject.money(minor - unpaid_minor - waived_minor);
            let mut effects = vec![subject.gets(&amount)];
            effects.extend((unpaid_minor > 0).then(|| say::settles_debt(&subject.money(unpaid_minor))));
            effects.extend((waived_minor > 0).then(|| say::not_paid_out(&subject.money(waived_minor))));
            effects.extend([stock, say::LIMIT.to_owned()]);
            let awaited = subject.trail.sources.iter().filter(|source| source.awaits_goods);
            effects.extend(awaited.map(|source| say::back::will_wait(&source.order_id)));
            if unpaid_minor == minor {
                effects.splice(..2, [say::lowers_debt(&subject.money(minor))]);
                return Preview { effects, button: say::LOWER_DEBT.to_owned() };
            }
            Preview { effects, button: say::refund(&amount) }
        };
        match self {
            Self::Cancel(lines) => {
                let effect = standing.cancel(lines);
                if effect.units() == 0 {
                    return Preview { effects: vec![say::NOTHING_TO_CANCEL.to_owned()], button: String::new() };
                }
                let goods: Vec<_> = effect.lines.iter().map(|(line, units)| subject.units(*line, *units)).collect();
                let mut effects = vec![say::ends(&kit::web::texts::names(goods.iter().map(String::as_str)))];
                effects.extend(say::cancel_stock(&effect));
                let covered_minor = subject.paid_part(effect.minor, effect.minor);
                effects.push(match (standing.terms(), covered_minor - subject.waived_part(covered_minor)) {
                    (Terms::Prepaid, 0) => say::cancel_money(Terms::OnShipment, &subject.money(effect.minor)),
                    (Terms::Prepaid, paid_minor) => say::cancel_money(Terms::Prepaid, &subject.money(paid_minor)),
                    (terms, _) => say::cancel_money(terms, &subject.money(effect.minor)),
                });
                Preview { effects, button: say::cancel(&effect) }
            }
            Self::RefundCancelled => refund(subject.paid_for_cancelled(), say::STOCK_STAYS.to_owned()),
            Self::RefundReturned { .. } => {
                refund(self.refund_for_goods(standing).unwrap_or(0), say::STOCK_STAYS.to_owned())
            }
            Self::Allow { line, units, minor } => refund(*minor, say::keeps(&subject.units(*line, *units))),
            Self::RefundCharge { minor, .. } => refund(*minor, say::STOCK_STAYS.to_owned()),
            Self::PayBack if subject.is_overpaid => Preview {
                effects: vec![say::BEYOND_PRICE.to_owned(), say::STOCK_STAYS.to_owned()],
                button: say::PAY_BACK.to_owned(),
            },
            Self::PayBack => Preview::default(),
            Self::Confirm(number) => {
                let leg = subject.leg(*number).filter(|leg| leg.is_by_hand());
                leg.map(|leg| confirmation(leg, subject)).unwrap_or_default()
            }
            Self::TakeAtTill { minor, .. } | Self::TakeTransfer(minor) => {
                let amount = subject.money(*minor);
                let took = if let Self::TakeAtTill { site, .. } = self {
                    say::took(&amount, site)
                } else {
                    say::transferred(&amount)
                };
                let excess_minor = minor - subject.unpaid_minor();
                let then = if excess_minor > 0 {
                    say::overpays(&subject.money(excess_minor))
                } else {
                    say::GOES_ON.to_owned()
                };
                Preview { effects: vec![took, then], button: say::BOOK_IT.to_owned() }
            }
            Self::RejectWaiver(payment) => {
                let waived = subject.waivers.iter().find(|waived| waived.payment_id == *payment);
                let preview = |waived: &Payment| Preview {
                    effects: vec![waived.reason.clone(), say::NOT_WAIVED.to_owned()],
                    button: say::reject_waiver(&subject.money(waived.amount_minor)),
                };
                waived.map(preview).unwrap_or_default()
            }
            Self::Waive { minor, .. } => Preview {
                effects: vec![say::need_not_pay(&subject.money(*minor)), say::SECOND_DECIDES.to_owned()],
                button: say::WAIVE.to_owned(),
            },
            Self::ApproveWaiver(payment) => {
                let waived = subject.waivers.iter().find(|waived| waived.payment_id == *payment);
                let Some(waived) = waived else { return Preview::default() };
                let amount = subject.money(waived.amount_minor);
                let effects = vec![say::need_not_pay(&amount), waived.reason.clone(), say::GOES_ON.to_owned()];
                Preview { effects, button: say::waive(&amount) }
            }
            Self::Hold { .. } => {
                let at_sites = standing.cancel(&[]).asked.values().sum();
                Preview { effects: say::hold_effects(at_sites), button: say::HOLD.to_owned() }
            }
            Self::Release(reason) => {
                let last = standing.status.holds.iter().all(|hold| hold.reason() == *reason);
                let sites = standing.cancel(&[]).freed;
                let sites = kit::web::texts::names(sites.keys().map(String::as_str));
                let unpaid = subject.unpaid_warning().filter(|_| last || *reason == HoldReason::Payment);
                let button = if *reason == HoldReason::Price { say::APPROVE_PRICES } else { say::RELEASE };
                Preview { effects: say::release_effects(last, &sites, unpaid), button: button.to_owned() }
            }
            Self::Approve(refund) | Self::Reject(refund) => {
                let Some(waits) = pending.iter().find(|one| one.refund_id == *refund) else {
                    return Preview::default();
                };
                let amount = subject.money(waits.amount.as_ref().map_or(0, |amount| amount.minor));
                let (effect, button) = match self {
                    Self::Approve(_) => (subject.gets(&amount), say::approve(&amount)),
                    _ => (say::GETS_NOTHING.to_owned(), say::reject(&amount)),
                };
                Preview { effects: vec![effect, say::STOCK_STAYS.to_owned()], button }
            }
        }
    }

    /// Carries out the action, once per request id.
    ///
    /// # Errors
    /// The coordinator's refusal.
    pub async fn carry_out(
        &self,
        client: &ServiceClient,
        order_id: &str,
        request: &str,
        subject: &Subject<'_>,
    ) -> Result<Flash, Reject> {
        let (request_id, order_id) = (request.to_owned(), order_id.to_owned());
        let new = RequestRefundRequest {
            request_id: request_id.clone(),
            refund_id: refund_id(request),
            order_id: order_id.clone(),
            ..RequestRefundRequest::default()
        };
        let new = match *self {
            Self::RefundReturned { line, units } => {
                RequestRefundRequest { line, quantity: units, with_return: true, ..new }
            }
            Self::Allow { line, units, minor } => {
                RequestRefundRequest { line, quantity: units, amount_minor: minor, ..new }
            }
            Self::RefundCharge { charge, minor } => RequestRefundRequest { charge, amount_minor: minor, ..new },
            Self::RefundCancelled => RequestRefundRequest { cancelled: true, ..new },
            _ => new,
        };
        if let Some(minor) = self.refund_for_goods(subject.standing)
            && reviews::hold_back(&client.desk, Some(client), reviews::Proposal::of_refund(new.clone(), minor)).await?
        {
            return Ok(returns::waits());
        }
        let refund = match self {
            Self::Cancel(lines) => {
                judge(CANCEL, client.credentials())?;
                Box::pin(payments::count_kept_delivery(client, subject.standing, lines)).await?;
                let lines = lines.iter().map(|(line, quantity)| CancelLine { line: *line, quantity: *quantity });
                let message = CancelOrderRequest { request_id, order_id, lines: lines.collect() };
                let answer = ask!(client, coordinator, OrderServiceClient::cancel_order, message).await?;
                let (text, rest) = say::done::cancelled(answer.cancelled, answer.requested);
                return Ok(Flash::done(text).with(rest));
            }
            Self::PayBack => return Ok(subject.refunded(pay_back(client, &order_id).await?)),
            Self::Confirm(number) => {
                judge(CONFIRM, client.credentials())?;
                // A form that is sent again finds it done.
                if subject.leg(*number).is_some_and(Leg::is_by_hand) {
                    payments::confirm(client, *number, String::new()).await?;
                }
                return Ok(Flash::done(say::done::CONFIRMED));
            }
            Self::TakeAtTill { minor, .. } | Self::TakeTransfer(minor) => {
                let (kind, site, prefix) = match self {
                    Self::TakeAtTill { site, till, by_card, .. } => {
                        // The site finds the drawer by the id.
                        let prefix = till.map_or_else(|| "till".to_owned(), |till| format!("till-{till}.desk"));
                        (if *by_card { "terminal" } else { "cash" }, site.clone(), prefix)
                    }
                    _ => ("transfer", String::new(), "bank".to_owned()),
                };
                let request = AddPaymentRequest {
                    payment_id: format!("{prefix}-{request}"),
                    order_id,
                    kind: kind.to_owned(),
                    amount: Some(Money {
                        currency_code: subject.standing.refunds.currency_code.clone(),
                        minor: *minor,
                    }),
                    site,
                    ..AddPaymentRequest::default()
                };
                // Somebody else may have taken the money since the preview.
                let mut known = subject.paid_here.iter().flat_map(|money| &money.payments);
                let is_repeat = known.any(|payment| payment.payment_id == request.payment_id);
                let excess_minor =
                    if is_repeat || subject.paid_here.is_none() { 0 } else { minor - subject.unpaid_minor() };
                payments::add(client, &request).await?;
                let answer = Flash::done(say::done::booked(&subject.money(*minor)));
                if excess_minor <= 0 {
                    return Ok(answer);
                }
                return Ok(Flash { tone: Tone::Care, ..answer.with(say::overpays(&subject.money(excess_minor))) });
            }
            Self::RejectWaiver(payment) => {
                judge(REJECT_WAIVER, client.credentials())?;
                payments::check_waiver(&client.desk, payment.clone(), order_id).await?;
                payments::reject_waiver(client, payment).await?;
                return Ok(Flash::done(say::NOT_WAIVED));
            }
            Self::Waive { minor, why } => {
                judge(WAIVE, client.credentials())?;
                let (payment_id, reason) = (format!("waived-{request}"), why.clone());
                let request = WaivePaymentRequest { payment_id, order_id, amount_minor: *minor, reason };
                if !payments::waive(client, request).await?.awaits_waiver() {
                    return Ok(Flash::done(say::done::WAIVED));
                }
                return Ok(Flash { tone: Tone::Care, ..Flash::done(say::done::WAITS) });
            }
            Self::ApproveWaiver(payment) => {
                judge(APPROVE_WAIVER, client.credentials())?;
                payments::check_waiver(&client.desk, payment.clone(), order_id).await?;
                payments::approve_waiver(client, payment).await?;
                return Ok(Flash::done(say::done::WAIVED));
            }
            Self::Hold { reason, note } => {
                let note =
                    desk_base::order_facts::remarks::keep(&client.desk, &request_id, &order_id, "note", note).await?;
                let reason = (*reason).into();
                let message = HoldOrderRequest { request_id, order_id, reason, note, only_note: false };
                ask!(client, coordinator, OrderHoldServiceClient::hold_order, message).await?;
                return Ok(Flash::done(say::done::HELD));
            }
            Self::Release(HoldReason::Price) => {
                let message = ApprovePricesRequest { request_id, order_id, judged_lines: 0 };
                ask!(client, coordinator, OrderHoldServiceClient::approve_prices, message).await?;
                return Ok(Flash::done(say::done::PRICES_APPROVED));
            }
            Self::Release(reason) => {
                let message = LiftHoldRequest { request_id, order_id, reason: (*reason).into() };
                crate::exchanges::check_release(&client.desk, &message).await?;
                ask!(client, coordinator, OrderHoldServiceClient::lift_hold, message).await?;
                return Ok(Flash::done(say::done::RELEASED));
            }
            Self::Approve(refund_id) => {
                let message = ApproveRefundRequest { request_id, refund_id: refund_id.clone() };
                ask!(client, coordinator, RefundServiceClient::approve_refund, message).await?.refund
            }
            Self::Reject(refund_id) => {
                let message = RejectRefundRequest { request_id, refund_id: refund_id.clone(), note: String::new() };
                ask!(client, coordinator, RefundServiceClient::reject_refund, message).await?;
                return Ok(Flash::done(say::done::REJECTED));
            }
            Self::RefundCancelled | Self::RefundReturned { .. } | Self::Allow { .. } | Self::RefundCharge { .. } => {
                request_refund(client, new).await?
            }
        };
        let amount = refund.and_then(|refund| refund.amount);
        Ok(match amount {
            Some(Money { minor, .. }) if *self == Self::RefundCancelled => {
                subject.refunded(subject.paid_part(minor, 0))
            }
            Some(Money { minor, .. }) => match self.settled_debt(subject, minor) {
                unpaid_minor @ 1.. if unpaid_minor == minor => Flash::done(say::done::DEBT_LOWERED),
                unpaid_minor => subject.refunded(minor - unpaid_minor),
            },
            None => Flash { tone: Tone::Care, ..Flash::done(say::done::WAITS) },
        })
    }
}

/// Effect of confirming a part of a refund.
fn confirmation(leg: &Leg, subject: &Subject<'_>) -> Preview {
    let amount = &subject.money(leg.command.amount_minor);
    let (effects, button) = match &leg.to {
        To::Order(old) if !old.is_paid_elsewhere => {
            (vec![say::back::not_back(&old.order_id), say::gets("", amount)], say::back::pay_now(amount))
        }
        To::Order(old) => {
            let not_back = old.awaits_goods.then(|| say::back::not_back(&old.order_id));
            let effects = not_back.into_iter().chain([say::back::in_shop(amount, &old.order_id)]);
            (effects.collect(), say::back::was_paid(amount))
        }
        To::Outside => (vec![say::back::outside(amount)], say::back::was_paid(amount)),
        To::Payment(_) => {
            let refused = (!leg.command.trouble.is_empty()).then(|| say::back::refused(&leg.command.trouble));
            let effects =
                refused.into_iter().chain([say::back::by_hand(amount, &super::money::place(leg, subject.locale))]);
            (effects.collect(), say::back::was_paid(amount))
        }
    };
    Preview { effects, button }
}

/// Asks for a refund; `None`: it waits for a second person.
async fn request_refund(
    client: &ServiceClient,
    message: RequestRefundRequest,
) -> Result<Option<stockmesh_proto::coordinator::v1::Refund>, Reject> {
    match ask!(client, coordinator, RefundServiceClient::request_refund, message).await {
        Ok(answer) => Ok(answer.refund),
        Err(reject) if reject.reason == Reason::RefundNeedsApproval => Ok(None),
        Err(reject) => Err(reject),
    }
}

#[cfg(test)]
mod tests;

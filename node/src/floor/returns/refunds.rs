//! Refund pages. They list the refunds that wait for a second person, and show a refund's outcome as a receipt for the customer.
//!
//! Must not know: limits. The node's methods check the approver.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use maud::{Html, html};
use stockmesh_node_core::command::{Command, RejectRefund};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::common::v1::{StockKey, Tender};
use stockmesh_proto::convert::principal;
use stockmesh_proto::feed::v1::{TenderKind, TenderPart};
use stockmesh_proto::node::v1::{ApproveRefundRequest, Refund, RefundState, RejectRefundRequest};
use stockmesh_proto::till::summary;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{NodeId, OrderId, Reason, Reject, same_person};
use tokio::time::Instant;

use crate::floor::frame::page::{Head, huge, page, redirect, refused};
use crate::floor::lists::{links, nothing};
use crate::floor::people::{Person, second, second_fields};
use crate::floor::receipts::{actions, new_credit, number_of, place};
use crate::floor::steps::Form;
use crate::floor::texts::{Texts, filled, sentence};
use crate::floor::till::counter::APPROVES;
use crate::floor::till::tenders::check_drawer;
use crate::floor::{Floor, query};
use crate::paper::roll::Row;
use crate::writer::{By, View};

/// How long a page waits for the coordinator, which decides refunds of orders.
const PATIENCE: Duration = Duration::from_secs(2);
/// Polling interval for the coordinator's answer.
const LOOK: Duration = Duration::from_millis(50);
/// Most refunds in one return. Each order line has its own refund.
const MOST: usize = 100;

/// Requesters and amounts of the refunds that waited for approval, until the requester has seen the decision. It may be made on another device, and
/// books the refund before the customer has it.
#[derive(Default)]
pub(in crate::floor) struct Unfinished(Mutex<BTreeMap<(NodeId, String), (String, String)>>);

impl Unfinished {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(NodeId, String), (String, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The page and the amount of each of a person's.
    pub fn of(&self, person: &Person) -> Vec<(String, String)> {
        let all = self.lock();
        let own =
            all.iter().filter(|((node, _), (asker, _))| *node == person.node && same_person(asker, person.name()));
        own.map(|((_, id), (_, amount))| (format!("/refund?id={}", encoded(id)), amount.clone())).collect()
    }
}

/// A refund with its goods.
#[derive(Clone, Debug)]
struct Shown {
    refund: Refund,
    goods: Vec<(String, i64)>,
    /// How the refund is paid here; `Unspecified`: to the original payment method.
    tender: Tender,
}

/// Display name of the goods.
#[must_use]
pub fn named(view: &View<'_>, key: &Option<StockKey>) -> String {
    let key = stockmesh_proto::convert::stock_key(key, "stock_key");
    let name = |key: &stockmesh_types::StockKey| {
        let item = view.state.item(&key.item).map(|item| item.description.clone());
        item.filter(|name| !name.is_empty()).unwrap_or_else(|| key.item.to_string())
    };
    key.map(|key| name(&key)).unwrap_or_default()
}

/// A refund with its tenders, also for an order's goods that pay for an exchange.
pub(in crate::floor) fn with_tenders(view: &View<'_>, id: &OrderId) -> Result<Refund, Reject> {
    let mut refund = view.state.refund(id, view.archive)?;
    if let Some(Document::Refund(document)) = view.archive.document(DocumentKind::Refund, id)
        && document.asked.is_some_and(|asked| asked.pay_offline == Some(Tender::Split.into()))
    {
        refund.details.get_or_insert_default().tenders =
            vec![TenderPart::new(TenderKind::Exchange, refund.amount_minor)];
    }
    Ok(refund)
}

fn shown(view: &View<'_>, id: &OrderId) -> Result<Shown, Reject> {
    let refund = with_tenders(view, id)?;
    let Some(Document::Refund(document)) = view.archive.document(DocumentKind::Refund, id) else {
        return Ok(Shown { refund, goods: Vec::new(), tender: Tender::Unspecified });
    };
    if let Some(counter) = &document.counter {
        let goods = counter.lines.iter().map(|line| (named(view, &line.stock_key), line.quantity)).collect();
        return Ok(Shown { refund, goods, tender: counter.tender() });
    }
    let returned = document.asked.as_ref().and_then(|asked| OrderId::new(&asked.return_id).ok());
    let returned = returned.and_then(|id| view.archive.document(DocumentKind::Return, &id));
    let goods = match returned {
        Some(Document::Return(back)) => vec![(named(view, &Some((&back.stock_key).into())), back.quantity)],
        _ => Vec::new(),
    };
    Ok(Shown { refund, goods, tender: Tender::Unspecified })
}

/// Parses the ids in the query string.
fn ids(text: &str) -> Result<Vec<OrderId>, Reject> {
    text.split(',').filter(|id| !id.is_empty()).take(MOST).map(OrderId::new).collect()
}

async fn look(floor: &Floor, person: &Person, ids: &[OrderId]) -> Result<Vec<Shown>, Reject> {
    let until = Instant::now() + PATIENCE;
    loop {
        let wanted = ids.to_vec();
        let look = move |view: &View<'_>| wanted.iter().map(|id| shown(view, id)).collect::<Result<Vec<_>, _>>();
        let found = floor.look(person, "ReturnService/GetRefund", look).await?;
        let waits = found.iter().any(|one| one.refund.state() == RefundState::Requested);
        if !waits || !floor.is_linked(&person.node) || Instant::now() >= until {
            return Ok(found);
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// The page of waiting refunds, or of the named refunds.
pub async fn refunds(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let t = person.texts;
    let id = query(&uri, "id");
    if !id.is_empty() {
        return one(&floor, &person, &id, None).await;
    }
    if !query(&uri, "own").is_empty() {
        return redirect(floor.unfinished_refunds.of(&person).first().map_or("/", |(page, _)| page));
    }
    let look = |view: &View<'_>| Ok(view.state.pending_refunds(None, 200, view.archive).found);
    let waiting = match floor.look(&person, "ReturnService/ListPendingRefunds", look).await {
        Ok(waiting) => waiting,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let row = |refund: &Refund| {
        let of = match (refund.without_receipt, refund.sale_id.is_empty()) {
            (true, _) => t.without_receipt.to_owned(),
            (_, false) => filled(t.receipt_of, &[("id", &number_of(&refund.sale_id))]),
            _ => t.order(&refund.order_id),
        };
        let amount = t.money(refund.amount_minor, &refund.currency_code);
        (format!("/refund?id={}", encoded(&refund.refund_id)), of, asker(refund), amount)
    };
    let rows: Vec<_> = waiting.iter().map(row).collect();
    if rows.is_empty() {
        return nothing(&floor, &person, t.no_refunds, 0);
    }
    let main = html! { h1 { (t.refunds_open) } (links(&rows)) };
    page(
        &floor,
        &person,
        Head { title: t.refunds_open, ..Head::default() },
        &main,
        &html! { a.button href="/" { (t.home) } },
    )
}

fn asker(refund: &Refund) -> String {
    let people = refund.people.clone().unwrap_or_default();
    let asked_by = people.asked_by.map(|asker| asker.id).unwrap_or_default();
    if people.cashier.is_empty() { asked_by } else { people.cashier }
}

fn list(goods: &[(String, i64)]) -> Html {
    html! { @if !goods.is_empty() { ul.lines { @for (name, units) in goods { li { span { (name) } " " b { (units) } } } } } }
}

/// The current state of one return's refunds. `wrong`: the refusal of the last attempt.
async fn one(floor: &Floor, person: &Person, id: &str, wrong: Option<&Reject>) -> Response {
    let found = async { look(floor, person, &ids(id)?).await }.await;
    let found = match found {
        Ok(found) if !found.is_empty() => found,
        Ok(_) => return redirect("/refund"),
        Err(reject) => return refused(floor, person, &reject),
    };
    let t = person.texts;
    let any = |state| found.iter().any(|one| one.refund.state() == state);
    let sum = Sum::of(t, &found);
    let is_exchange = sum.tenders.iter().any(|part| part.kind() == TenderKind::Exchange);
    let (main, foot) = if any(RefundState::WaitingForApproval) {
        asks(floor, person, (id, &found), &sum)
    } else if any(RefundState::Requested) {
        let main = html! { section.plate { h1 { (t.refund_follows) } } (list(&sum.goods)) p { (t.follows_why) } };
        (main, done(t, id))
    } else if found.iter().all(|one| one.refund.state() == RefundState::Refused) {
        let why = found.first().map_or("", |one| &one.refund.refused_because);
        // The coordinator's refusal ends in its reason code, for programs.
        let why = match why.strip_suffix(']').and_then(|why| why.rsplit_once(" [")) {
            Some((_, code)) if code == Reason::RefundExceedsUnits.code() => t.refunded_already,
            Some((words, _)) => words,
            None => why,
        };
        let main = html! {
            section.plate { h1 { (t.refund_refused) } @if found[0].tender != Tender::Unspecified { p { (t.give_goods_back) } } }
            (list(&sum.goods)) p { (sentence(why)) }
        };
        (main, done(t, id))
    } else {
        let foot = html! { a.button href="/return" { (t.next_return) } a.button.main href="/sell" { (t.sell) } };
        let is_order = found[0].tender == Tender::Unspecified;
        let credit = if is_order { Vec::new() } else { new_credit(floor, person, id).await };
        let main = html! { (receipt(floor, person, &sum, &credit)) @if !is_order && !is_exchange { (actions(id)) } };
        (main, if is_order { done(t, id) } else { foot })
    };
    let is_decided = !any(RefundState::WaitingForApproval);
    let asked_by = asker(&found[0].refund);
    let is_own = same_person(&asked_by, person.name());
    let key = (person.node.clone(), id.to_owned());
    if is_own && is_decided {
        floor.unfinished_refunds.lock().remove(&key);
    } else if is_own {
        floor.unfinished_refunds.lock().insert(key, (asked_by.clone(), sum.amount.clone()));
    }
    let is_others = is_decided && !sum.tenders.is_empty() && !asked_by.is_empty() && !is_own;
    let main = if is_others {
        // No amount stands out, so that nobody pays it twice.
        let decision = if any(RefundState::Refused) { t.refund_refused } else { t.till.is_approved };
        html! { section.plate { h1 { (decision) } p { (t.n(t.till.paid_at_their_till, &asked_by)) } } (list(&sum.goods)) }
    } else {
        main
    };
    let foot = if is_others {
        html! { a.button.main href="/" { (t.home) } }
    } else if is_exchange && is_decided {
        html! { a.button.main href={ "/sell?exchange=" (encoded(id)) } { (t.till.continue_exchange) } }
    } else {
        foot
    };
    let main = html! { @if let Some(reject) = wrong { p.said.stop role="alert" { (t.refusal(reject)) } } (main) };
    let mut answer = page(floor, person, Head { title: t.take_back, ..Head::default() }, &main, &foot);
    if wrong.is_some() {
        *answer.status_mut() = StatusCode::FORBIDDEN;
    }
    answer
}

fn done(t: &Texts, id: &str) -> Html {
    let printed = format!("refund={}", encoded(id));
    html! {
        button type="button" data-print=(printed) { (t.print_receipt) }
        a.button.main href="/return" { (t.next_return) }
    }
}

/// A waiting refund, with a form for the second person. If the signed-in person is not the requester and may approve it, no badge is needed.
fn asks(floor: &Floor, person: &Person, (id, found): (&str, &[Shown]), sum: &Sum) -> (Html, Html) {
    let t = person.texts;
    let first = found.first().map(|one| asker(&one.refund)).unwrap_or_default();
    let is_own = same_person(&first, person.name()) && !floor.api.decides_alone(&person.credentials);
    let is_second = floor.may(person, APPROVES) && !is_own;
    let main = html! {
        section.plate { h1 { (t.second_person) " " (huge(&sum.amount)) }
            @if found.iter().any(|one| one.refund.without_receipt) { p { b { (t.without_receipt) } } }
            @for part in &sum.tenders { p { (t.n(t.till.goes_to, tender_name(t, part))) } }
        }
        (list(&sum.goods))
        p { (filled(t.asked_for, &[("person", &first)])) }
        form #second method="post" action="/refund" data-scan=[(!is_second).then_some("badge")] {
            input type="hidden" name="id" value=(id);
            @if !is_second { (second_fields(t)) }
        }
        @if !is_second { a.button href={ "/refund?id=" (encoded(id)) } { (t.till.decided_elsewhere) } }
        @if is_own {
            @if floor.settings.counter.is_some() { a.button href="/sell" { (t.till.next_customer) } }
            form method="post" action="/refund" {
                input type="hidden" name="id" value=(id);
                button name="does" value="withdraw" { (t.till.withdraw_request) }
            }
        }
    };
    // Enter in a field presses the first button.
    let foot = html! {
        button.main form="second" name="does" value="approve" { (t.approve) }
        button form="second" name="does" value="reject" { (t.not_given) }
    };
    (main, foot)
}

/// The refunds of one return, as shown on its receipt.
struct Sum {
    head: &'static str,
    amount: String,
    currency_code: String,
    goods: Vec<(String, i64)>,
    second: String,
    numbers: String,
    tenders: Vec<TenderPart>,
}

impl Sum {
    fn of(t: &Texts, found: &[Shown]) -> Self {
        let refunds = || found.iter().map(|one| &one.refund);
        let waits = refunds().any(|refund| refund.state() == RefundState::WaitingForApproval);
        // A second person is asked for the refunds that wait. Nobody gets a refused one.
        let counts = |refund: &&Refund| match refund.state() {
            RefundState::WaitingForApproval => true,
            RefundState::Refused => false,
            _ => !waits,
        };
        let counted: Vec<&Refund> = refunds().filter(counts).collect();
        let code = counted.iter().map(|refund| refund.currency_code.as_str()).find(|code| !code.is_empty());
        let minor = counted.iter().map(|refund| refund.amount_minor).sum();
        let second = refunds().find_map(|refund| refund.people.as_ref()?.approved_by.clone());
        // The refunds of an order go by its number.
        let mut numbers: Vec<&str> = refunds()
            .map(
                |refund| {
                    if refund.order_id.is_empty() { number_of(&refund.refund_id) } else { refund.order_id.as_str() }
                },
            )
            .collect();
        numbers.dedup();
        let tenders: Vec<_> = refunds().flat_map(|refund| refund.details.clone().unwrap_or_default().tenders).collect();
        Self {
            head: match found.first().map(|one| one.tender).unwrap_or_default() {
                _ if counted.is_empty() => t.refund_refused,
                Tender::Card if tenders.iter().all(|part| !part.reference.is_empty()) && !tenders.is_empty() => {
                    t.till.back_on_card
                }
                Tender::Unspecified if !tenders.is_empty() => t.till.till_exchange_credit,
                Tender::Cash => t.pay_back_cash,
                Tender::Card => t.pay_back_card,
                Tender::Split => t.till.till_refund,
                Tender::Unspecified => t.goes_back,
            },
            currency_code: code.unwrap_or_default().to_owned(),
            amount: code.map(|code| t.money(minor, code)).unwrap_or_default(),
            goods: found.iter().flat_map(|one| one.goods.clone()).collect(),
            second: second.map(|second| filled(t.agreed_by, &[("person", &second.id)])).unwrap_or_default(),
            tenders,
            numbers: numbers.join(", "),
        }
    }
}

fn tender_name(t: &Texts, part: &TenderPart) -> &'static str {
    match part.kind() {
        TenderKind::Cash | TenderKind::Unspecified => t.till.till_cash,
        TenderKind::Card if !part.reference.is_empty() => t.till.till_card_by_itself,
        TenderKind::Card => t.till.till_card,
        TenderKind::GiftCard => t.till.till_gift_card,
        TenderKind::StoreCredit => t.till.till_store_credit,
        TenderKind::Exchange => t.till.till_exchange,
    }
}

/// `credit`: the numbers of new store credit.
fn receipt(floor: &Floor, person: &Person, sum: &Sum, credit: &[String]) -> Html {
    let t = person.texts;
    let grouped =
        |number: &String| number.as_bytes().chunks(4).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ");
    html! {
        section.plate { h1 { (sum.head) " " (huge(&sum.amount)) }
            @if sum.head == t.goes_back { p { (t.office_pays) } }
            @if summary(&sum.tenders) == Tender::Split || sum.tenders.len() > 1 {
                @for part in &sum.tenders { p { (tender_name(t, part)) " " (t.money(part.amount_minor, &sum.currency_code)) } }
            }
            @for number in credit { p { (t.till.till_store_credit) " " b { (grouped(number)) } } }
        }
        (list(&sum.goods))
        p { @if !sum.second.is_empty() { (sum.second) br; }
            small { (place(floor, person)) br; span.whole { (filled(person.texts.refund_number, &[("id", &sum.numbers)])) } } }
    }
}

/// The refund receipt for printing.
///
/// # Errors
/// [`Reason::UnknownRefund`].
pub async fn rows(floor: &Floor, person: &Person, id: &str) -> Result<(String, Vec<Row>), Reject> {
    let found = look(floor, person, &ids(id)?).await?;
    let Sum { head, amount, goods, second, numbers, .. } = Sum::of(person.texts, &found);
    let mut rows = vec![Row::Centre(place(floor, person)), Row::Rule];
    rows.extend(goods.into_iter().map(|(name, units)| Row::Pair(format!("{units} × {name}"), String::new())));
    rows.extend([Row::Rule, Row::Total(head.to_owned(), amount), Row::Centre(second), Row::Centre(numbers)]);
    Ok((person.texts.receipts.refund.to_owned(), rows))
}

/// Ends the waiting refunds that a person asked for. That gives nobody any money, so it needs no approver.
async fn withdraw(floor: &Floor, person: &Person, id: &str) -> Result<(), Reject> {
    for Shown { refund, .. } in look(floor, person, &ids(id)?).await? {
        let asker = refund.people.as_ref().and_then(|people| principal(people.asked_by.as_ref()?));
        let Some(asker) = asker.filter(|asker| same_person(&asker.id, person.name())) else {
            return Err(Reject::new(Reason::NotAllowed, person.texts.till.role_may_not));
        };
        if refund.state() == RefundState::WaitingForApproval {
            let reject = RejectRefund { refund_id: OrderId::new(&refund.refund_id)?, note: "withdrawn".to_owned() };
            floor.hosted(&person.node)?.node.command(By::from(asker), None, Command::RejectRefund(reject)).await?;
        }
    }
    Ok(())
}

/// A second person decides, or the first one withdraws.
pub async fn decide(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let id = form.get("id").to_owned();
    let decided = async {
        if form.get("does") == "withdraw" {
            return withdraw(&floor, &person, &id).await;
        }
        let second = second(&floor, &person, &form).await?;
        for one in look(&floor, &person, &ids(&id)?).await? {
            if one.refund.state() != RefundState::WaitingForApproval {
                continue;
            }
            let (node, request_id, refund_id) = (person.node.to_string(), new_request_id(), one.refund.refund_id);
            let inside = floor.inside(&second, None);
            let answer = if form.get("does") == "reject" {
                let note = String::new();
                inside.call(RejectRefundRequest { node, request_id, refund_id, note }).await.map(|_| ())
            } else {
                check_drawer(&floor, &person, &refund_id, &one.refund.details.unwrap_or_default().tenders).await?;
                inside.call(ApproveRefundRequest { node, request_id, refund_id }).await.map(|_| ())
            };
            match answer {
                // Sent twice, or decided at the office meanwhile.
                Err(reject) if reject.reason == Reason::RefundNotPending => {}
                answer => answer?,
            }
        }
        Ok::<_, Reject>(())
    };
    match decided.await {
        Ok(()) => redirect(&format!("/refund?id={}", encoded(&id))),
        Err(reject) => one(&floor, &person, &id, Some(&reject)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Refunds of an order are decided line by line.
    #[test]
    fn a_receipt_adds_up_the_refunds_that_the_customer_gets() {
        use RefundState::{Committed, Refused, WaitingForApproval};
        let amount = |refunds: &[(RefundState, i64)]| {
            let shown = |(state, amount_minor): &(RefundState, i64)| {
                let (state, currency_code) = ((*state).into(), "GBP".to_owned());
                let refund = Refund { state, amount_minor: *amount_minor, currency_code, ..Refund::default() };
                Shown { refund, goods: Vec::new(), tender: Tender::Unspecified }
            };
            Sum::of(Texts::of("en"), &refunds.iter().map(shown).collect::<Vec<_>>()).amount
        };
        assert_eq!(amount(&[(Committed, 3_000), (Refused, 4_000)]), "£30.00");
        assert_eq!(amount(&[(Committed, 3_000), (WaitingForApproval, 4_000)]), "£40.00", "the second person's part");
        assert_eq!(amount(&[(Refused, 4_000)]), "");
    }
}

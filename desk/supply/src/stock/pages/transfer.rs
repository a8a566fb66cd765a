//! One transfer, line by line, with the actions that its state allows. The coordinator decides them, and the destination a shortage.

use desk_base::decisions::kinds::{RECEIVE_TRANSFER, Subject};
use desk_base::decisions::{self, statuses};
use desk_base::sales::today;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ServiceClient, ask, is_down, soon};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, Tone, action, badge, card, facts, notice, post_form};
use maud::{Html, html};
use stockmesh_proto::convert::principal;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    CallBackTransferRequest, CancelTransferRequest, ChangeTransferDateRequest, ReleaseTransferRequest, Transfer,
    TransferLine, TransferState,
};
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{TransferShortage, TransferShortageLine};
use stockmesh_types::{Reason, Reject};

use super::components::{ItemFacts, coming_date, is_past, item_of};
use super::texts as say;
use crate::stock::{refresh_transfer, stored_transfer};

pub const ADDRESS: &str = "/transfers/transfer";
const GET: &str = "stockmesh.coordinator.v1.TransferService/GetTransfer";
/// Its callers may also cancel, call back and change the date.
pub const RELEASE: &str = "stockmesh.coordinator.v1.TransferService/ReleaseTransfer";
/// Lines of one decision. The page offers any others afterwards.
const MAX_SHORT_LINES: usize = 200;
pub const EXPECTED: Field = Field::date("expected_date", say::EXPECTED_ON).optional();

pub fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

pub fn state(transfer: &Transfer) -> (Tone, &'static str) {
    match transfer.state() {
        TransferState::Draft | TransferState::Unspecified => (Tone::Care, say::REQUESTED),
        TransferState::Cancelled => (Tone::Neutral, say::CANCELLED),
        TransferState::Received if is_lost(&total(transfer)) => (Tone::Stop, say::LOST_IN_TRANSIT),
        TransferState::Received if is_called_back(transfer) => (Tone::Neutral, say::RETURNED_TO_SOURCE),
        _ if is_called_back(transfer) => (Tone::Care, say::CALLED_BACK),
        TransferState::ReadyToShip => (Tone::Info, say::READY_TO_SHIP),
        TransferState::InTransit => (Tone::Info, say::IN_TRANSIT),
        TransferState::PartiallyReceived => (Tone::Info, say::PARTIALLY_RECEIVED),
        TransferState::Received if total(transfer).short > 0 => (Tone::Care, say::RECEIVED_SHORT),
        TransferState::Received => (Tone::Fine, say::RECEIVED),
    }
}

fn is_lost(total: &TransferLine) -> bool {
    total.short > 0 && total.short == total.shipped
}

fn is_called_back(transfer: &Transfer) -> bool {
    !transfer.called_back_from.is_empty()
}

/// The site that the goods come from. After a call-back the source is also the destination.
pub fn origin(transfer: &Transfer) -> &str {
    if is_called_back(transfer) { &transfer.called_back_from } else { &transfer.source_node }
}

pub fn route(locale: &Locale, transfer: &Transfer) -> String {
    say::route(&locale.site(origin(transfer)), &locale.site(&transfer.destination_node))
}

fn is_under_way(transfer: &Transfer) -> bool {
    matches!(transfer.state(), TransferState::ReadyToShip | TransferState::InTransit | TransferState::PartiallyReceived)
}

pub fn is_late(transfer: &Transfer, today: &str) -> bool {
    is_under_way(transfer) && is_past(&transfer.expected_date, today)
}

/// The sums of all lines.
pub fn total(transfer: &Transfer) -> TransferLine {
    let sum = |of: fn(&TransferLine) -> i64| transfer.lines.iter().map(of).sum::<i64>();
    TransferLine {
        quantity: sum(|line| line.quantity),
        cancelled: sum(|line| line.cancelled),
        shipped: sum(|line| line.shipped),
        received: sum(|line| line.received),
        damaged: sum(|line| line.damaged),
        short: sum(|line| line.short),
        elsewhere: sum(|line| line.elsewhere),
        ..Default::default()
    }
}

/// After a call-back, the units that had arrived are not expected again.
fn to_receive(line: &TransferLine) -> i64 {
    line.quantity - line.cancelled - line.elsewhere
}

fn to_ship(line: &TransferLine) -> i64 {
    line.quantity - line.cancelled - line.shipped
}

/// A receipt can be known before its shipment.
fn in_transit(line: &TransferLine) -> i64 {
    (line.shipped - line.received - line.damaged - line.short - line.elsewhere).max(0)
}

/// The units in transit as a shortage, and their number.
fn shortage(transfer: &Transfer) -> (TransferShortage, i64) {
    let lost = |line: &TransferLine| TransferShortageLine {
        line: line.line,
        stock_key: line.stock_key.clone(),
        quantity: in_transit(line),
    };
    let lines = Vec::from_iter(transfer.lines.iter().map(lost).filter(|line| line.quantity > 0).take(MAX_SHORT_LINES));
    let units = lines.iter().map(|line| line.quantity).sum();
    let (transfer_id, source_node) = (transfer.transfer_id.clone(), transfer.source_node.clone());
    (TransferShortage { transfer_id, source_node, lines }, units)
}

/// Has the destination write off the units that the person saw in transit.
async fn report_shortage(visitor: &Visitor, form: &Form, id: &str) -> Result<Flash, Reject> {
    let key = id.to_owned();
    let transfer = visitor.desk.readers.read(move |connection| Ok(stored_transfer(connection, &key)?)).await?;
    let transfer = transfer.ok_or_else(|| Reject::new(Reason::UnknownTransfer, say::no_transfer(id)))?;
    let ((shortage, units), site) = (shortage(&transfer), &transfer.destination_node);
    if form.get("missing") != units.to_string() {
        return Err(Reject::new(Reason::RevisionChanged, say::STATE_CHANGED));
    }
    decisions::send(&visitor.client(), site, &form.request()?, About::TransferShortage(shortage)).await?;
    Ok(decisions::sent(&visitor.locale, site))
}

/// A change of a transfer.
#[derive(Clone)]
pub enum Act {
    Release { allow_partial: bool },
    Cancel,
    CallBack,
    ChangeDate(String),
}

/// Rewords the coordinator's refusals that speak of its API.
pub fn reworded(reject: Reject) -> Reject {
    let message = match reject.reason {
        Reason::TransferNotDraft => say::NOT_REQUESTED.to_owned(),
        Reason::TransferEnded if reject.message.contains("TRANSFER_STATE_") => say::STATE_CHANGED.to_owned(),
        Reason::InsufficientRights => {
            reject.message.replace("allow a partial release, or lower it", say::RELEASE_FEWER)
        }
        Reason::DocumentIdReused => say::NUMBER_TAKEN.to_owned(),
        _ => return reject,
    };
    Reject { message, ..reject }
}

/// Asks the coordinator in the person's name, and brings the desk's copy up to date.
pub async fn carry_out(
    client: &ServiceClient,
    act: Act,
    request_id: String,
    transfer_id: String,
) -> Result<Flash, Reject> {
    let flash = send(client, act, request_id, transfer_id.clone()).await.map_err(reworded)?;
    // The change is made. If this fails, the next sample brings it.
    let _ = soon(refresh_transfer(&client.desk, &transfer_id)).await;
    Ok(flash)
}

async fn send(client: &ServiceClient, act: Act, request_id: String, transfer_id: String) -> Result<Flash, Reject> {
    Ok(match act {
        Act::Release { allow_partial } => {
            let request = ReleaseTransferRequest { request_id, transfer_id, allow_partial };
            let answer = ask!(client, coordinator, TransferServiceClient::release_transfer, request).await?;
            match total(&answer.transfer.unwrap_or_default()).cancelled {
                0 => Flash::done(say::RELEASED),
                left_out => Flash { tone: Tone::Care, ..Flash::done(say::RELEASED).with(say::left_out(left_out)) },
            }
        }
        Act::Cancel => {
            let request = CancelTransferRequest { request_id, transfer_id };
            let answer = ask!(client, coordinator, TransferServiceClient::cancel_transfer, request).await?;
            let has_shipped = total(&answer.transfer.unwrap_or_default()).shipped > 0;
            match answer.requested {
                0 if has_shipped => Flash::done(say::UNSHIPPED_CANCELLED),
                0 => Flash::done(say::TRANSFER_CANCELLED),
                asked => Flash::done(say::CANCELLATION_SENT).with(say::asked_back(asked)),
            }
        }
        Act::CallBack => {
            let request = CallBackTransferRequest { request_id, transfer_id };
            ask!(client, coordinator, TransferServiceClient::call_back_transfer, request).await?;
            Flash::done(say::TRANSFER_CALLED_BACK).with(say::TELL_CARRIER)
        }
        Act::ChangeDate(expected_date) => {
            let request = ChangeTransferDateRequest { request_id, transfer_id, expected_date };
            ask!(client, coordinator, TransferServiceClient::change_transfer_date, request).await?;
            Flash::done(say::DATE_CHANGED)
        }
    })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    render(&visitor, None).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    let id = visitor.query.get("id").trim();
    if form.get("do") == "shortage" {
        visitor.may(RECEIVE_TRANSFER)?;
        return Ok(visitor.finish(&link(id), report_shortage(&visitor, &form, id).await));
    }
    visitor.may(RELEASE)?;
    let act = match form.get("do") {
        "release" => Ok(Act::Release { allow_partial: false }),
        "release-available" => Ok(Act::Release { allow_partial: true }),
        "cancel" => Ok(Act::Cancel),
        "call-back" => Ok(Act::CallBack),
        "date" => {
            let editor = Editor::submitted(&visitor.locale, &form);
            coming_date(&editor, &EXPECTED, &today(&visitor.desk).to_string()).map(Act::ChangeDate)
        }
        _ => Err(Reject::new(Reason::MissingField, say::NO_ACTION).field("do")),
    };
    let request_id = form.request()?;
    let outcome = match act {
        Ok(act) => carry_out(&visitor.client(), act, request_id, id.to_owned()).await,
        Err(reject) => Err(reject),
    };
    match outcome {
        Err(reject) if reject.field == EXPECTED.name => render(&visitor, Some((&form, &reject))).await,
        outcome => Ok(visitor.finish(&link(id), outcome)),
    }
}

fn lines_table(locale: &Locale, transfer: &Transfer, items: &ItemFacts) -> Html {
    let (total, source) = (total(transfer), transfer.source_node.as_str());
    let (available, elsewhere) =
        (say::available_at(&locale.site(source)), say::received_at(&locale.site(&transfer.called_back_from)));
    let mut table = Table::<TransferLine>::new()
        .column(say::ITEM, |line| {
            if line.stock_key.is_some() { items.line(line.stock_key.as_ref()) } else { Cell::text(say::TOTAL) }
        })
        .column(say::REQUESTED, |line| Cell::number(line.quantity));
    if transfer.state() == TransferState::Draft {
        table = table.column(available.as_str(), |line| items.available(item_of(line.stock_key.as_ref()), source));
        return table.render_with_totals(locale, &transfer.lines, &[total]);
    }
    type Figure = fn(&TransferLine) -> i64;
    // Columns of mishaps appear only when there is one.
    let columns: [(&str, bool, Figure); 7] = [
        (say::CANCELLED, false, |line| line.cancelled),
        (say::SHIPPED, true, |line| line.shipped),
        (say::IN_TRANSIT, is_under_way(transfer), in_transit),
        (say::RECEIVED, true, |line| line.received),
        (say::DAMAGED, false, |line| line.damaged),
        (say::SHORT, false, |line| line.short),
        (elsewhere.as_str(), false, |line| line.elsewhere),
    ];
    for (label, is_shown, figure) in columns {
        if is_shown || figure(&total) > 0 {
            table = table.column(Column::page_only(label), move |line| Cell::number(figure(line)));
        }
    }
    table.render_with_totals(locale, &transfer.lines, &[total])
}

/// The decision on a requested transfer.
fn release_card(transfer: &Transfer, may_decide: bool) -> Html {
    if !may_decide {
        return notice(Tone::Info, say::AWAITS_PLANNER);
    }
    let buttons = html! {
        button name="do" value="release-available" { (say::RELEASE_PARTLY) }
        button.main name="do" value="release" { (say::RELEASE) }
    };
    let form = post_form(&link(&transfer.transfer_id), &[], buttons);
    card(say::WAITING_FOR_RELEASE, html! { footer { small { (say::RELEASE_EFFECT) } (form) } })
}

fn planner_actions(locale: &Locale, transfer: &Transfer, refused: Option<(&Form, &Reject)>) -> Html {
    let (target, source) = (link(&transfer.transfer_id), locale.site(&transfer.source_node));
    let confirm = |verb: &str, title: &str, effect: &str| {
        action(
            title,
            false,
            post_form(&target, &[], html! { p { (effect) } button name="do" value=(verb) { (title) } }),
        )
    };
    let mut editor = Editor::retry(locale, refused);
    if refused.is_none() {
        editor = editor.with(&EXPECTED, transfer.expected_date.as_str());
    }
    let date =
        editor.form(&target, html! { (editor.field(&EXPECTED)) button name="do" value="date" { (say::SAVE_DATE) } });
    let unshipped: i64 = transfer.lines.iter().map(to_ship).sum();
    let travelling: i64 = transfer.lines.iter().map(in_transit).sum();
    html! {
        (action(say::CHANGE_DATE, refused.is_some(), date))
        @if transfer.state() == TransferState::Draft { (confirm("cancel", say::CANCEL_TRANSFER, say::CANCEL_DRAFT)) }
        @else if unshipped > 0 { (confirm("cancel", say::CANCEL_UNSHIPPED_UNITS, &say::cancel_effect(&source, unshipped))) }
        @if travelling > 0 && !is_called_back(transfer) { (confirm("call-back", say::CALL_BACK, &say::call_back_effect(&source, travelling))) }
    }
}

/// `None`: nothing is in transit, or the visitor does not answer for the destination.
fn shortage_action(visitor: &Visitor, transfer: &Transfer) -> Option<Html> {
    let ((_, units), site) = (shortage(transfer), &transfer.destination_node);
    (units > 0 && decisions::may(&visitor.credentials, RECEIVE_TRANSFER, site)).then(|| {
        let effect = say::shortage_effect(&visitor.locale.site(site), units);
        let content = html! { p { (effect) } button name="do" value="shortage" { (say::REPORT_SHORTAGE) } };
        let form = post_form(&link(&transfer.transfer_id), &[("missing", &units.to_string())], content);
        action(say::REPORT_SHORTAGE, false, form)
    })
}

async fn render(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (locale, id) = (&visitor.locale, visitor.query.get("id").trim());
    let trouble = soon(refresh_transfer(&visitor.desk, id)).await.err();
    let key = id.to_owned();
    let Some(transfer) = visitor.desk.readers.read(move |connection| Ok(stored_transfer(connection, &key)?)).await?
    else {
        return Err(trouble.unwrap_or_else(|| Reject::new(Reason::UnknownTransfer, say::no_transfer(id))).into());
    };
    let items: Vec<String> = transfer.lines.iter().map(|line| item_of(line.stock_key.as_ref()).to_owned()).collect();
    let items = ItemFacts::read(&visitor.desk, items, vec![transfer.source_node.clone()]).await?;
    let decided = statuses::load(visitor, "", Subject::Transfer(id).to_string()).await?;
    let (is_draft, may_decide) = (transfer.state() == TransferState::Draft, visitor.client().may(RELEASE));
    let ((tone, text), total) = (state(&transfer), total(&transfer));
    let is_late = is_late(&transfer, &today(&visitor.desk).to_string());
    let progress = say::part_of(&locale.number(total.received), &locale.number(to_receive(&total)));
    let head = Head::new(&transfer.transfer_id)
        .badges(html! { (badge(tone, text)) @if is_late { " " (badge(Tone::Stop, say::LATE)) } })
        .line(html! { (route(locale, &transfer)) "." @if total.shipped > 0 { " " (say::received(&progress)) } });
    let by = transfer.created_by.as_ref().and_then(principal).filter(stockmesh_types::is_person);
    let details = facts(&[
        (say::FROM, &locale.site(origin(&transfer))),
        (say::TO, &locale.site(&transfer.destination_node)),
        (say::EXPECTED, &locale.day(&transfer.expected_date)),
        (say::PURPOSE, &html! { @if transfer.for_pickups { (say::CUSTOMER_PICKUPS) } }),
        (say::REQUESTED, &locale.time(transfer.created_time_ms)),
        (say::BY, &by.map(|person| person.id).unwrap_or_default()),
        (say::CLOSED, &html! { @if transfer.closed_time_ms > 0 { (locale.time(transfer.closed_time_ms)) } }),
    ]);
    let actions = [
        (may_decide && (is_draft || is_under_way(&transfer))).then(|| planner_actions(locale, &transfer, refused)),
        shortage_action(visitor, &transfer).filter(|_| !decided.iter().any(statuses::is_pending)),
    ];
    let content = html! {
        (statuses::notices(visitor, &decided))
        @if trouble.as_ref().is_some_and(is_down) { (notice(Tone::Care, say::TRANSFER_STALE)) }
        @if is_draft { (release_card(&transfer, may_decide)) }
        div.split {
            (card(say::ITEMS, lines_table(locale, &transfer, &items)))
            div.stack {
                @if actions.iter().any(Option::is_some) { (card(say::ACTIONS, html! { @for one in actions.iter().flatten() { (one) } })) }
                (card(say::DETAILS, details))
            }
        }
    };
    Ok(visitor.page(head, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_released_and_open_transfer_can_be_late() {
        let late = |state: TransferState, date: &str| {
            is_late(&Transfer { state: state.into(), expected_date: date.into(), ..Default::default() }, "2026-12-14")
        };
        assert!(late(TransferState::ReadyToShip, "2026-12-13") && late(TransferState::PartiallyReceived, "2026-12-13"));
        assert!(!late(TransferState::Draft, "2026-12-13") && !late(TransferState::Received, "2026-12-13"));
        assert!(!late(TransferState::InTransit, "2026-12-14") && !late(TransferState::InTransit, ""));
    }

    #[test]
    fn a_closed_transfer_says_whether_units_are_missing() {
        let status = |short| {
            let line = TransferLine { quantity: 4, shipped: 4, received: 4 - short, short, ..Default::default() };
            state(&Transfer { state: TransferState::Received.into(), lines: vec![line], ..Default::default() }).1
        };
        assert_eq!([0, 1, 4].map(status), [say::RECEIVED, say::RECEIVED_SHORT, say::LOST_IN_TRANSIT]);
    }

    #[test]
    fn a_refusal_names_no_state_of_the_api() {
        for reason in [Reason::TransferNotDraft, Reason::TransferEnded] {
            let reject =
                reworded(Reject::new(reason, "transfer T1 is in state TRANSFER_STATE_RECEIVED").field("transfer_id"));
            assert!(!reject.message.contains("TRANSFER_STATE") && reject.field == "transfer_id", "{reject:?}");
        }
    }
}

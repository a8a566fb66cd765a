//! Tenders in the till's forms, the balance of a gift card, and the rule that cash needs an open drawer.
//!
//! Must not know: goods.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use serde_json::{Value, json};
use stockmesh_node_core::site::scan;
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::feed::v1::{GiftCardLoad, GiftCardRef, SaleDetails, TenderKind, TenderPart};
use stockmesh_proto::node::v1::GetGiftCardBalanceRequest;
use stockmesh_types::{OrderId, Reason, Reject};

use super::reply;
use crate::floor::Floor;
use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::floor::texts::filled;
use crate::grpc::controls::sold_cards_minor;
use crate::writer::View;

const PREFIX: &str = "TENDER_KIND_";
/// Most tenders, and most gift cards, of a sale.
const MOST: usize = 16;
/// Longest wait to learn whether a card is blocked. Cards are sold without the desk too.
const BLOCK_TIMEOUT: Duration = Duration::from_secs(2);

fn word(kind: TenderKind) -> String {
    kind.as_str_name().trim_start_matches(PREFIX).to_lowercase()
}

/// Tenders as scripts know them.
pub(in crate::floor) fn to_json(parts: &[TenderPart]) -> Value {
    parts.iter().map(|part| json!({ "kind": word(part.kind()), "minor": part.amount_minor, "by_reader": !part.reference.is_empty() })).collect()
}

/// Reads amounts `NAME.N`, each with `kind.N`, `tendered.N` and `card.N`.
fn parts(form: &Form, name: &str) -> Result<Vec<TenderPart>, Reject> {
    let amounts = form.lines(name)?;
    if amounts.len() > MOST {
        return Err(Reject::new(Reason::TooManyLines, format!("at most {MOST} payments or gift cards")).field(name));
    }
    let part = |(at, minor): (&str, i64)| {
        let (kind, reference) = (form.get(&format!("kind.{at}")), form.get(&format!("card.{at}")).to_owned());
        let unknown = || Reject::new(Reason::InvalidValue, format!("{kind:?} is no way to pay")).field("kind");
        let kind = TenderKind::from_str_name(&format!("{PREFIX}{}", kind.to_uppercase())).ok_or_else(unknown)?;
        let mut part = TenderPart::new(kind, minor);
        match kind {
            TenderKind::Cash => part.tendered_minor = form.optional(&format!("tendered.{at}"))?.unwrap_or(0),
            TenderKind::GiftCard | TenderKind::StoreCredit => {
                part.card = Some(GiftCardRef { number: reference, ..GiftCardRef::default() });
            }
            TenderKind::Exchange => part.return_id = reference,
            TenderKind::Card | TenderKind::Unspecified => {}
        }
        Ok(part)
    };
    amounts.into_iter().map(part).collect()
}

/// The tenders of a form. The field `tender` names a single one, which takes `whole_minor`.
pub(in crate::floor) fn entered(form: &Form, whole_minor: i64) -> Result<Vec<TenderPart>, Reject> {
    match form.get("tender") {
        "" => parts(form, "pay"),
        "cash" => Ok(vec![TenderPart::new(TenderKind::Cash, whole_minor)]),
        "card" => Ok(vec![TenderPart::new(TenderKind::Card, whole_minor)]),
        other => {
            Err(Reject::new(Reason::InvalidValue, format!("{other:?} is no way to pay: cash or card")).field("tender"))
        }
    }
}

/// The gift cards that a form sells.
pub(in crate::floor) fn loads(form: &Form) -> Result<Vec<GiftCardLoad>, Reject> {
    let load = |part: TenderPart| GiftCardLoad {
        store_credit: part.kind() == TenderKind::StoreCredit,
        amount_minor: part.amount_minor,
        card: part.card,
    };
    Ok(parts(form, "load")?.into_iter().map(load).collect())
}

pub(super) fn most_loaded_minor(floor: &Floor) -> i64 {
    floor.settings.counter.as_ref().map_or(0, |counter| counter.gift_cards_minor.into())
}

/// Checks the cards that a sale puts money onto.
pub(in crate::floor) async fn check_loads(floor: &Floor, person: &Person, form: &Form) -> Result<(), Reject> {
    let details = SaleDetails { tenders: entered(form, 0)?, gift_cards: loads(form)?, ..SaleDetails::default() };
    let (t, most) = (person.texts, most_loaded_minor(floor));
    if sold_cards_minor(&details) > most {
        let amount = t.money(most, floor.prices(&person.node).currency()?.code());
        return Err(
            Reject::new(Reason::InvalidValue, filled(t.till.till_cards_at_most, &[("amount", &amount)])).field("load")
        );
    }
    check_cards(floor, person, details.gift_cards.into_iter().filter_map(|load| load.card).collect()).await
}

/// Refuses to put money onto an item's barcode, with which anybody could spend it.
pub(in crate::floor) async fn check_cards(
    floor: &Floor,
    person: &Person,
    cards: Vec<GiftCardRef>,
) -> Result<(), Reject> {
    if cards.is_empty() {
        return Ok(());
    }
    let look = move |view: &View<'_>| {
        let today = view.state.date_of(view.now);
        Ok(cards.iter().any(|card| scan::read(&card.number, today).and_then(|read| view.state.resolve(&read)).is_ok()))
    };
    if floor.hosted(&person.node)?.node.read(look).await? {
        return Err(Reject::new(Reason::InvalidValue, person.texts.till.till_not_a_card).field("card"));
    }
    Ok(())
}

/// Whether the drawer that a number begins with is open. Cash that belongs to no drawer is counted elsewhere.
pub(in crate::floor) async fn takes_cash(floor: &Floor, person: &Person, number: &str) -> Result<bool, Reject> {
    let name = number.split('.').next().unwrap_or_default();
    if !floor.drawers(&person.node).iter().any(|drawer| drawer == name) {
        return Ok(true);
    }
    let id = OrderId::new(name)?;
    let look = move |view: &View<'_>| match view.archive.document(DocumentKind::Drawer, &id) {
        Some(Document::Drawer(drawer)) => Ok(drawer.view(&id).opened_time_ms > 0),
        _ => Ok(false),
    };
    floor.hosted(&person.node)?.node.read(look).await
}

/// Refuses cash for a sale or a refund whose drawer is closed.
pub(in crate::floor) async fn check_drawer(
    floor: &Floor,
    person: &Person,
    number: &str,
    parts: &[TenderPart],
) -> Result<(), Reject> {
    if parts.iter().any(|part| part.kind() == TenderKind::Cash) && !takes_cash(floor, person, number).await? {
        return Err(Reject::new(Reason::DrawerClosed, "the cash drawer is closed: open it first"));
    }
    Ok(())
}

/// The balance of a gift card or of store credit. The number is posted, so that no address contains it.
pub(super) async fn balance(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let found = async {
        let request = GetGiftCardBalanceRequest { node: person.node.to_string(), number: form.get("card").to_owned() };
        let card = floor.inside(&person, None).call(request).await?;
        let balance = card.balance.unwrap_or_default();
        if balance.currency_code != floor.prices(&person.node).currency()?.code() {
            return Err(Reject::new(Reason::CurrencyMismatch, format!("this card holds {}", balance.currency_code)));
        }
        let kind = if card.store_credit { TenderKind::StoreCredit } else { TenderKind::GiftCard };
        let expires = card.expires_on.get(..4).map(|year| format!("{} {year}", person.texts.day(&card.expires_on)));
        Ok(json!({ "minor": balance.minor, "kind": word(kind), "expires": expires }))
    };
    reply(&person, found.await)
}

/// Whether the desk says that a card is blocked. A replaced card is.
pub(super) async fn blocked(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let request = GetGiftCardBalanceRequest { node: person.node.to_string(), number: form.get("card").to_owned() };
    let answer = tokio::time::timeout(BLOCK_TIMEOUT, floor.inside(&person, None).call(request)).await;
    let blocked = matches!(answer, Ok(Err(reject)) if reject.reason == Reason::GiftCardBlocked);
    reply(&person, Ok(json!({ "blocked": blocked })))
}

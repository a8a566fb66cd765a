//! The role `shop`: the methods that its key may call, the fields that tie a request to a sales channel, and the parts of answers that it
//! doesn't get. A method that is not listed here is closed to it.
//!
//! Must not know: the channel of a stored order.

use prost_reflect::{DynamicMessage, MethodDescriptor, Value};
use stockmesh_json::{set_text, text_of};
use stockmesh_types::{Reason, Reject};

use Tie::{Channel, OptionalOrder, Order, Reservation, Return};

/// A request field that ties a call to a sales channel, by its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tie {
    /// A channel's name. An empty one means all channels, so it is filled in.
    Channel(&'static str),
    /// An order's id. An empty one may mean all orders, so it is refused.
    Order(&'static str),
    /// An order's id, which may be empty.
    OptionalOrder(&'static str),
    /// A reservation's id.
    Reservation(&'static str),
    /// A return authorisation's id.
    Return(&'static str),
}

const ORDER: &[Tie] = &[Order("order_id")];
const CHANNEL: &[Tie] = &[Channel("channel")];
const RESERVATION: &[Tie] = &[Reservation("reservation_id")];
const RETURN: &[Tie] = &[Return("authorisation_id")];

/// The methods of a shop. Those of events and webhooks limit their own answers.
const METHODS: &[(&str, &[Tie])] = &[
    ("AvailabilityService/GetAvailability", CHANNEL),
    ("AvailabilityStreamService/BatchGetAvailability", CHANNEL),
    ("CatalogService/ListItems", &[]),
    ("ItemService/GetItem", &[]),
    // Addresses and hours, for pickups.
    ("SiteDirectoryService/ListSites", &[]),
    ("PriceService/ListPrices", CHANNEL),
    ("PriceService/QuotePrices", &[Channel("channel"), OptionalOrder("order_id")]),
    ("OrderStreamService/QuoteOrder", &[Channel("order.channel"), OptionalOrder("amendment.order_id")]),
    ("ReservationService/CreateReservation", &[Channel("reservation.channel")]),
    ("ReservationService/ListReservations", CHANNEL),
    ("ReservationService/GetReservation", RESERVATION),
    ("ReservationService/ExtendReservation", RESERVATION),
    ("ReservationService/ReleaseReservation", RESERVATION),
    // The coordinator takes only a reservation of the order's channel.
    ("CustomerService/PlaceOrderForCustomer", &[Channel("order.channel")]),
    ("OrderService/PlaceOrder", &[Channel("order.channel")]),
    ("OrderService/GetOrder", ORDER),
    ("OrderStoryService/GetOrderStory", ORDER),
    ("OrderService/CancelOrder", ORDER),
    ("AmendmentService/AmendOrder", ORDER),
    ("OrderListService/ChangeOrderAddress", ORDER),
    ("PaymentService/AddPayment", ORDER),
    ("PaymentService/GetOrderMoney", ORDER),
    ("PaymentService/MakePaymentLink", ORDER),
    ("RefundService/ListReturnReasons", &[]),
    ("RefundService/AuthoriseReturn", &[Order("authorisation.order_id")]),
    ("RefundService/ListReturnAuthorisations", ORDER),
    ("RefundService/GetReturnAuthorisation", RETURN),
    ("RefundService/CancelReturnAuthorisation", RETURN),
    ("RefundService/RequestRefund", &[Order("order_id"), OptionalOrder("pays_order_id")]),
    ("RefundService/GetRefunds", ORDER),
    ("ExchangeService/PreviewExchange", ORDER),
    ("ExchangeService/ExchangeGoods", ORDER),
    ("ExchangeService/ListExchanges", ORDER),
    ("EventService/ListEvents", &[OptionalOrder("order_id")]),
    ("WebhookService/CreateWebhook", &[]),
    ("WebhookService/ListWebhooks", &[]),
    ("WebhookService/GetWebhook", &[]),
    ("WebhookService/TestWebhook", &[]),
    ("WebhookService/ReplayWebhook", &[]),
    ("WebhookService/RotateWebhookSecret", &[]),
    ("WebhookService/DeleteWebhook", &[]),
];

/// Fields of answers that a shop gets empty: costs of fulfilment, and ids of purchase orders and transfers.
const HIDDEN: [&str; 6] = [
    "stockmesh.coordinator.v1.SourcingSummary.total_minor",
    "stockmesh.coordinator.v1.SourcingCost.shipment_minor",
    "stockmesh.coordinator.v1.SourcingCost.handling_minor",
    "stockmesh.coordinator.v1.SourcingCost.rating_minor",
    "stockmesh.coordinator.v1.SourcingCost.bid_minor",
    "stockmesh.coordinator.v1.Expectation.inbound_id",
];

/// Prefix of the orders that stand for transfers at the coordinator.
const TRANSFER: &str = "transfer/";

/// The ties of a method that a shop may call.
///
/// # Errors
/// [`Reason::NotAllowed`] for any other method.
pub fn ties(method: &MethodDescriptor) -> Result<&'static [Tie], Reject> {
    let name = format!("{}/{}", method.parent_service().name(), method.name());
    let found = METHODS.iter().find(|(known, _)| *known == name).map(|&(_, ties)| ties);
    found.ok_or_else(|| Reject::new(Reason::NotAllowed, format!("the role shop may not call {name}")))
}

fn text_at(message: &DynamicMessage, path: &str) -> String {
    let Some((first, rest)) = path.split_once('.') else { return text_of(message, path).unwrap_or_default() };
    match message.get_field_by_name(first).as_deref() {
        Some(Value::Message(inner)) => text_at(inner, rest),
        _ => String::new(),
    }
}

impl Tie {
    fn path(self) -> &'static str {
        let (Channel(path) | Order(path) | OptionalOrder(path) | Reservation(path) | Return(path)) = self;
        path
    }

    /// Refuses a field that leads to another channel than the shop's.
    ///
    /// # Errors
    /// [`Reason::NotAllowed`].
    pub fn check(self, found: &str, channel: &str) -> Result<(), Reject> {
        if found == channel {
            return Ok(());
        }
        Err(Reject::new(Reason::NotAllowed, format!("this key is for the channel {channel} only")).field(self.path()))
    }
}

/// Holds a shop's request to its channel; an empty `channel` is every channel. Returns the ids whose channel the caller has to look up and
/// [`Tie::check`].
///
/// # Errors
/// [`Reason::NotAllowed`], [`Reason::MissingField`].
pub fn confine(request: &mut DynamicMessage, ties: &[Tie], channel: &str) -> Result<Vec<(Tie, String)>, Reject> {
    let mut ids = Vec::new();
    for &tie in ties {
        let value = text_at(request, tie.path());
        match tie {
            Order(path) | OptionalOrder(path) if value.starts_with(TRANSFER) => {
                return Err(Reject::new(Reason::NotAllowed, "a shop has no access to transfers").field(path));
            }
            _ if channel.is_empty() => {}
            // The channel of an order or a reservation stays empty, and is refused as missing.
            Channel(path) if value.is_empty() => set_text(request, path, channel),
            Channel(_) => tie.check(&value, channel)?,
            Order(path) if value.is_empty() => {
                return Err(Reject::new(Reason::MissingField, "name the order").field(path));
            }
            _ if value.is_empty() => {}
            _ => ids.push((tie, value)),
        }
    }
    Ok(ids)
}

/// Empties the fields of an answer that a shop doesn't get.
pub fn hide_costs(answer: &mut DynamicMessage) {
    for (field, value) in answer.fields_mut() {
        match value {
            _ if HIDDEN.contains(&field.full_name()) => *value = Value::default_value_for_field(&field),
            Value::Message(inner) => hide_costs(inner),
            Value::List(values) => values.iter_mut().filter_map(Value::as_message_mut).for_each(hide_costs),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use prost_reflect::{Kind, MessageDescriptor};
    use serde_json::json;
    use stockmesh_json::{read, write};

    use super::*;
    use crate::api::Contract;

    fn contract() -> Contract {
        let sets = [stockmesh_proto::FILE_DESCRIPTOR_SET, stockmesh_office_proto::FILE_DESCRIPTOR_SET].concat();
        Contract::read(&sets, |_| true).unwrap()
    }

    /// Full names of all fields in and below a message.
    fn fields_of(message: &MessageDescriptor, found: &mut BTreeSet<String>) {
        for field in message.fields() {
            if let (true, Kind::Message(inner)) = (found.insert(field.full_name().to_owned()), field.kind()) {
                fields_of(&inner, found);
            }
        }
    }

    #[test]
    fn no_answer_to_a_shop_has_costs_or_supply() {
        let (contract, mut fields) = (contract(), BTreeSet::new());
        for (name, _) in METHODS {
            fields_of(&contract.method(name).expect(name).output(), &mut fields);
        }
        let is_secret = |field: &&str| {
            let name = field.rsplit('.').next().unwrap();
            let is_sourcing = field.contains(".Sourcing") && name.ends_with("_minor");
            is_sourcing
                || ["cost", "inbound", "purchase", "supplier", "transfer"].iter().any(|word| name.contains(word))
        };
        let secret: BTreeSet<&str> = fields.iter().map(String::as_str).filter(is_secret).collect();
        assert_eq!(secret, BTreeSet::from(HIDDEN));

        let sourcing = json!({ "total_minor": 7, "delivery_date": "2027-01-04", "chosen": [{ "bid_minor": 7 }] });
        let quote = contract.method("OrderStreamService/QuoteOrder").unwrap().output();
        let mut answer = read(&quote, &json!({ "sourcing": sourcing, "owed_minor": 900 })).unwrap();
        hide_costs(&mut answer);
        let shown: serde_json::Value = serde_json::from_str(&write(&answer)).unwrap();
        assert_eq!(shown["sourcing"]["total_minor"], 0);
        assert_eq!(shown["sourcing"]["chosen"][0]["bid_minor"], 0);
        assert_eq!(shown["sourcing"]["delivery_date"], "2027-01-04");
        assert_eq!(shown["owed_minor"], 900);
    }

    #[test]
    fn every_field_of_a_request_that_names_a_channel_or_a_document_is_tied() {
        let contract = contract();
        for &(name, ties) in METHODS {
            let request = contract.method(name).unwrap().input();
            for tie in ties {
                let mut message = request.clone();
                for part in tie.path().split('.') {
                    let field = message.get_field_by_name(part).unwrap_or_else(|| panic!("{name} has no {tie:?}"));
                    message = field.kind().as_message().cloned().unwrap_or(message);
                }
            }
            for field in request.fields() {
                let is_tie = ["channel", "order_id", "authorisation_id"].iter().any(|end| field.name().ends_with(end));
                assert!(!is_tie || ties.iter().any(|tie| tie.path() == field.name()), "{name}: {}", field.name());
            }
        }
        for closed in ["SupplyService/ListPurchaseOrders", "CustomerService/FindCustomers", "OrderService/ListOrders"] {
            assert_eq!(super::ties(contract.method(closed).unwrap()).unwrap_err().reason, Reason::NotAllowed);
        }
    }

    #[test]
    fn a_shop_of_one_channel_stays_in_it() {
        let contract = contract();
        let confined = |name: &str, body: serde_json::Value, channel: &str| {
            let method = contract.method(name).unwrap();
            let mut request = read(&method.input(), &body).unwrap();
            let ids = confine(&mut request, ties(method).unwrap(), channel).map_err(|reject| reject.field)?;
            Ok::<_, String>((text_at(&request, "channel"), ids.into_iter().map(|(_, id)| id).collect::<Vec<_>>()))
        };
        let (prices, place) = ("PriceService/ListPrices", "OrderService/PlaceOrder");
        assert_eq!(confined(prices, json!({}), "web").unwrap().0, "web");
        assert_eq!(confined(prices, json!({ "channel": "trade" }), "").unwrap().0, "trade");
        assert_eq!(confined(prices, json!({ "channel": "trade" }), "web").unwrap_err(), "channel");
        assert_eq!(confined(place, json!({ "order": { "channel": "trade" } }), "web").unwrap_err(), "order.channel");

        let (refund, both) = ("RefundService/RequestRefund", json!({ "order_id": "A", "pays_order_id": "B" }));
        assert_eq!(confined(refund, both.clone(), "web").unwrap().1, ["A", "B"]);
        assert_eq!(confined(refund, json!({ "order_id": "A" }), "web").unwrap().1, ["A"]);
        assert!(confined(refund, both, "").unwrap().1.is_empty());
        assert_eq!(confined("RefundService/ListReturnAuthorisations", json!({}), "web").unwrap_err(), "order_id");
        let transfer = json!({ "order_id": "transfer/T-1" });
        assert_eq!(confined("OrderService/CancelOrder", transfer, "").unwrap_err(), "order_id");
    }
}

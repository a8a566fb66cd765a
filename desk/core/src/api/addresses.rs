//! REST-style routes ("readable addresses") for the methods that shops use, one table row each.
//!
//! Path and query parameters are fields of the request. The body is either the rest of the request or one of its fields.

use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value};
use stockmesh_types::{Reason, Reject};

/// A readable address.
#[derive(Clone, Copy, Debug)]
pub struct Address {
    /// HTTP method.
    pub verb: &'static str,
    /// Path, with names of fields in braces.
    pub path: &'static str,
    /// Name for generated clients.
    pub name: &'static str,
    /// The gRPC method that the address maps to.
    pub method: &'static str,
    /// Request field that the body fills (for a list, its only element); empty: the request itself. `GET` and `DELETE` have no body.
    pub body: &'static str,
    /// Part of the response that is returned; empty: the whole response.
    pub answer: &'static str,
    /// Path and query parameters that are aliases of a field.
    pub names: &'static [(&'static str, &'static str)],
    /// Field that holds the version being changed; empty: one of [`VERSIONS`].
    pub version: &'static str,
}

/// Request fields that hold the version being changed.
const VERSIONS: [&str; 2] = ["revision", "expected_version"];

const fn row(verb: &'static str, path: &'static str, name: &'static str, method: &'static str) -> Address {
    Address { verb, path, name, method, body: "", answer: "", names: &[], version: "" }
}

impl Address {
    const fn body(self, body: &'static str) -> Self {
        Self { body, ..self }
    }

    const fn answer(self, answer: &'static str) -> Self {
        Self { answer, ..self }
    }

    const fn names(self, names: &'static [(&'static str, &'static str)]) -> Self {
        Self { names, ..self }
    }

    const fn version(self, version: &'static str) -> Self {
        Self { version, ..self }
    }

    /// Whether requests have a body.
    #[must_use]
    pub fn has_body(&self) -> bool {
        !matches!(self.verb, "GET" | "DELETE")
    }

    /// Names in the path.
    pub fn path_names(&self) -> impl Iterator<Item = &'static str> {
        self.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'))
    }

    /// The field that a name stands for.
    #[must_use]
    pub fn field<'a>(&self, name: &'a str) -> &'a str {
        self.names.iter().find(|(known, _)| *known == name).map_or(name, |(_, field)| field)
    }

    /// The request field that holds the version being changed, for `If-Match`; `None`: the method compares no versions.
    #[must_use]
    pub fn version_field(&self, request: &MessageDescriptor) -> Option<&'static str> {
        match self.version {
            "" => VERSIONS.into_iter().find(|name| request.get_field_by_name(name).is_some()),
            field => Some(field),
        }
    }

    /// Query parameters accepted besides the request's own field names, each with the field it maps to.
    #[must_use]
    pub fn query_names(&self) -> Vec<(&'static str, &'static str)> {
        self.names.iter().copied().filter(|(name, _)| !self.path_names().any(|known| known == *name)).collect()
    }
}

/// `POST /v1/Service/Method`: the body is the request, and the answer is given whole.
pub const PLAIN: Address = row("POST", "/v1/{service}/{method}", "", "");

/// Every readable address.
pub const ADDRESSES: &[Address] = &[
    row("GET", "/v1/orders", "find_orders", "OrderStoryService/FindOrders").names(&[("q", "query")]),
    row("POST", "/v1/orders", "place_order", "CustomerService/PlaceOrderForCustomer"),
    row("GET", "/v1/orders/{order_id}", "get_order", "OrderStoryService/GetOrderStory").answer("story"),
    row("GET", "/v1/orders/{order_id}/shipments", "list_shipments", "OrderStoryService/GetOrderStory")
        .answer("story.parcels"),
    row("POST", "/v1/orders/{order_id}/cancel", "cancel_order", "OrderService/CancelOrder"),
    row("POST", "/v1/orders/{order_id}/amend", "amend_order", "AmendmentService/AmendOrder"),
    row("POST", "/v1/orders/{order_id}/address", "change_order_address", "OrderListService/ChangeOrderAddress")
        .body("address"),
    row("GET", "/v1/orders/{order_id}/returns", "list_returns", "RefundService/ListReturnAuthorisations"),
    row("POST", "/v1/orders/{order_id}/returns", "authorise_return", "RefundService/AuthoriseReturn")
        .names(&[("order_id", "authorisation.order_id")])
        .body("authorisation")
        .answer("authorisation"),
    row("GET", "/v1/orders/{order_id}/refunds", "list_refunds", "RefundService/GetRefunds"),
    row("POST", "/v1/orders/{order_id}/refunds", "request_refund", "RefundService/RequestRefund").answer("refund"),
    row("GET", "/v1/orders/{order_id}/money", "get_order_money", "PaymentService/GetOrderMoney").answer("money"),
    row("POST", "/v1/orders/{order_id}/payments", "add_payment", "PaymentService/AddPayment").answer("payment"),
    row("GET", "/v1/orders/{order_id}/exchanges", "list_exchanges", "ExchangeService/ListExchanges"),
    row("POST", "/v1/orders/{order_id}/exchanges", "exchange_goods", "ExchangeService/ExchangeGoods")
        .answer("exchange"),
    row("POST", "/v1/orders/{order_id}/exchanges/preview", "preview_exchange", "ExchangeService/PreviewExchange")
        .answer("exchange"),
    row("GET", "/v1/returns/{authorisation_id}", "get_return", "RefundService/GetReturnAuthorisation")
        .answer("authorisation"),
    row("POST", "/v1/returns/{authorisation_id}/cancel", "cancel_return", "RefundService/CancelReturnAuthorisation")
        .answer("authorisation"),
    row("POST", "/v1/quotes", "quote_order", "OrderStreamService/QuoteOrder"),
    row("GET", "/v1/availability", "get_availability", "AvailabilityService/GetAvailability")
        .names(&[("item", "stock_keys.item")]),
    row("GET", "/v1/reservations", "list_reservations", "ReservationService/ListReservations"),
    row("POST", "/v1/reservations", "create_reservation", "ReservationService/CreateReservation").answer("reservation"),
    row("GET", "/v1/reservations/{reservation_id}", "get_reservation", "ReservationService/GetReservation")
        .answer("reservation"),
    row(
        "POST",
        "/v1/reservations/{reservation_id}/extend",
        "extend_reservation",
        "ReservationService/ExtendReservation",
    )
    .answer("reservation"),
    row(
        "POST",
        "/v1/reservations/{reservation_id}/release",
        "release_reservation",
        "ReservationService/ReleaseReservation",
    )
    .answer("reservation"),
    row("GET", "/v1/items", "list_items", "CatalogService/ListItems"),
    row("POST", "/v1/items", "update_items", "ItemService/UpdateItems"),
    row("GET", "/v1/items/{item}", "get_item", "ItemService/GetItem").answer("item"),
    row("PUT", "/v1/items/{item}", "replace_item", "ItemService/UpdateItems")
        .names(&[("item", "items.item")])
        .body("items")
        .version("items.version"),
    row("GET", "/v1/purchase-orders", "list_purchase_orders", "SupplyService/ListPurchaseOrders"),
    row("POST", "/v1/purchase-orders", "create_purchase_order", "SupplyService/CreatePurchaseOrder")
        .body("purchase_order")
        .answer("purchase_order"),
    row("GET", "/v1/purchase-orders/{purchase_order_id}", "get_purchase_order", "SupplyService/GetPurchaseOrder")
        .answer("purchase_order"),
    row(
        "POST",
        "/v1/purchase-orders/{purchase_order_id}/amend",
        "amend_purchase_order",
        "SupplyService/AmendPurchaseOrder",
    )
    .answer("purchase_order"),
    row("GET", "/v1/prices", "list_prices", "PriceService/ListPrices").names(&[("q", "query")]),
    row("POST", "/v1/prices", "change_prices", "PriceService/ChangePrices"),
    row("POST", "/v1/prices/quote", "quote_prices", "PriceService/QuotePrices"),
    row("GET", "/v1/prices/{item}", "get_item_prices", "PriceService/GetItemPrices"),
    row("GET", "/v1/promotions", "list_promotions", "PromotionService/ListPromotions"),
    row("POST", "/v1/promotions", "save_promotion", "PromotionService/SavePromotion").answer("promotion"),
    row("GET", "/v1/promotions/{promotion_id}", "get_promotion", "PromotionService/GetPromotion"),
    row(
        "POST",
        "/v1/promotions/{promotion_id}/state",
        "change_promotion_state",
        "PromotionService/ChangePromotionState",
    ),
    row("GET", "/v1/promotions/{promotion_id}/codes", "list_discount_codes", "PromotionService/ListDiscountCodes"),
    row("POST", "/v1/promotions/{promotion_id}/codes", "add_discount_codes", "PromotionService/AddDiscountCodes"),
    row(
        "GET",
        "/v1/promotions/{promotion_id}/results",
        "get_promotion_results",
        "PromotionService/GetPromotionResults",
    ),
    row("GET", "/v1/customers", "find_customers", "CustomerService/FindCustomers").names(&[("q", "query")]),
    row("GET", "/v1/customers/{customer_id}", "get_customer", "CustomerService/GetCustomer").answer("customer"),
    row("PUT", "/v1/customers/{customer_id}", "set_customer", "CustomerService/SetCustomer")
        .body("details")
        .answer("customer"),
    row("DELETE", "/v1/customers/{customer_id}", "erase_customer", "CustomerService/EraseCustomer"),
    row("GET", "/v1/exceptions", "list_exceptions", "AlertService/ListOpenExceptions"),
    row("GET", "/v1/events", "list_events", "EventService/ListEvents"),
    row("GET", "/v1/webhooks", "list_webhooks", "WebhookService/ListWebhooks"),
    row("POST", "/v1/webhooks", "create_webhook", "WebhookService/CreateWebhook"),
    row("GET", "/v1/webhooks/{webhook_id}", "get_webhook", "WebhookService/GetWebhook").answer("webhook"),
    row("DELETE", "/v1/webhooks/{webhook_id}", "delete_webhook", "WebhookService/DeleteWebhook"),
    row("POST", "/v1/webhooks/{webhook_id}/test", "test_webhook", "WebhookService/TestWebhook"),
    row("POST", "/v1/webhooks/{webhook_id}/replay", "replay_webhook", "WebhookService/ReplayWebhook").answer("webhook"),
    row("POST", "/v1/webhooks/{webhook_id}/rotate", "rotate_webhook_secret", "WebhookService/RotateWebhookSecret"),
];

/// The methods at a path.
#[derive(Clone, Debug)]
pub enum Found {
    /// The matching address, with the raw values of its path parameters.
    Address(&'static Address, Vec<(&'static str, String)>),
    /// The path exists only for these other HTTP methods.
    OtherVerbs(Vec<&'static str>),
    /// Nothing.
    Nothing,
}

fn matched(address: &'static Address, path: &str) -> Option<Vec<(&'static str, String)>> {
    let (pattern, parts) = (address.path.split('/'), path.split('/'));
    if pattern.clone().count() != parts.clone().count() {
        return None;
    }
    let mut values = Vec::new();
    for (pattern, part) in pattern.zip(parts) {
        match pattern.strip_prefix('{').and_then(|name| name.strip_suffix('}')) {
            Some(name) if !part.is_empty() => values.push((name, part.to_owned())),
            None if pattern == part => {}
            _ => return None,
        }
    }
    Some(values)
}

/// Finds the address for an HTTP method and a path.
#[must_use]
pub fn find(verb: &str, path: &str) -> Found {
    let mut others = Vec::new();
    for address in ADDRESSES {
        match matched(address, path) {
            Some(values) if address.verb == verb => return Found::Address(address, values),
            Some(_) => others.push(address.verb),
            None => {}
        }
    }
    if others.is_empty() { Found::Nothing } else { Found::OtherVerbs(others) }
}

/// Merges body, path and query into the request's JSON.
///
/// # Errors
/// [`Reason::UnknownField`], [`Reason::WrongType`], [`Reason::InvalidValue`].
pub fn request_of(
    request: &MessageDescriptor,
    address: &Address,
    body: Value,
    path: &[(&'static str, String)],
    query: &[(String, String)],
) -> Result<Value, Reject> {
    let mut object = match (address.body, body) {
        (_, Value::Null) => Map::new(),
        ("", Value::Object(object)) => object,
        (field, body @ Value::Object(_)) => Map::from_iter([(field.to_owned(), body)]),
        _ => return Err(Reject::new(Reason::WrongType, "the body is no JSON object")),
    };
    for (name, text) in path {
        place(request, &mut object, address.field(name), text).map_err(|reject| reject.field(*name))?;
    }
    for (name, text) in query {
        if address.has_body() {
            let message = format!("{} {} takes no query: {name} belongs into the body", address.verb, address.path);
            return Err(Reject::new(Reason::UnknownField, message).field(name));
        }
        place(request, &mut object, address.field(name), text).map_err(|reject| reject.field(name))?;
    }
    let is_list = request.get_field_by_name(address.body).is_some_and(|field| field.is_list());
    if let Some(one) = object.get_mut(address.body).filter(|one| is_list && one.is_object()) {
        *one = Value::Array(vec![one.take()]);
    }
    Ok(Value::Object(object))
}

/// Sets a field from text, or appends to a list field.
fn place(message: &MessageDescriptor, object: &mut Map<String, Value>, path: &str, text: &str) -> Result<(), Reject> {
    let (first, rest) = path.split_once('.').unwrap_or((path, ""));
    let unknown = || Reject::new(Reason::UnknownField, format!("there is no {path} to ask for"));
    let field = message.get_field_by_name(first).ok_or_else(unknown)?;
    let value = match (field.kind(), rest) {
        (Kind::Message(inner), rest) if !rest.is_empty() => {
            let mut nested = match object.get(first) {
                Some(Value::Object(known)) => known.clone(),
                _ => Map::new(),
            };
            place(&inner, &mut nested, rest, text)?;
            Value::Object(nested)
        }
        (Kind::Message(_), _) => return Err(unknown()),
        (kind, _) => value_of(&kind, text),
    };
    put(&field, object, first, value)
}

fn put(field: &FieldDescriptor, object: &mut Map<String, Value>, name: &str, value: Value) -> Result<(), Reject> {
    if field.is_list() {
        match object.entry(name).or_insert_with(|| Value::Array(Vec::new())) {
            Value::Array(values) => values.push(value),
            // The one that the body gives.
            one if one.is_object() => *one = value,
            _ => return Err(Reject::new(Reason::WrongType, format!("{name} is a list"))),
        }
        return Ok(());
    }
    match object.insert(name.to_owned(), value.clone()) {
        Some(other) if !other.is_object() && !other.is_null() && shown(&other) != shown(&value) => {
            let message = format!("the address or a header says {value}, and the body {other}");
            Err(Reject::new(Reason::InvalidValue, message))
        }
        _ => Ok(()),
    }
}

/// Formats a value as text, numbers included.
fn shown(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn value_of(kind: &Kind, text: &str) -> Value {
    match (kind, text) {
        (Kind::Bool, "true" | "1") => Value::Bool(true),
        (Kind::Bool, "false" | "0") => Value::Bool(false),
        // Numbers and names are read from text as well.
        _ => Value::String(text.to_owned()),
    }
}

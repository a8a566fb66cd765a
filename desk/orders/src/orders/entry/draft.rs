//! The order form's fields, and the order that they describe at today's prices and promotions.

use std::collections::BTreeSet;

use desk_catalog::prices;
use desk_catalog::prices::delivery::{self, DeliveryPrice};
use kit::store::Connection;
use kit::web::request::Visitor;
use kit::web::{Editor, Field};
use stockmesh_proto::common::v1::{
    DeliveryTerms, HoldReason, LinePrice, Order, OrderLine, PartyRef, PaymentTerms, Place, ShortagePolicy,
};
use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_proto::desk::v1::{Customer, CustomerDetails, OfferVerdict, PlaceOrderForCustomerRequest};
use stockmesh_types::{Reason, Reject};

use super::{place, texts as say};
use crate::customers::pages::fields::{self, AddressFields};
use crate::customers::pages::{PLACE, credit};
use crate::customers::records;

/// The channel of orders whose customer has no price list of their own.
pub const PHONE: &str = "phone";
pub const LINES: &str = "lines";

/// Identifies the form through all its submissions, refused ones included.
pub const FORM_ID: Field = Field::hidden("form");
/// Digest of the order that the page showed.
pub const SHOWN: Field = Field::hidden("shown");
pub const CUSTOMER: Field = Field::hidden("customer");
/// Not empty: the customer comes with the order.
pub const IS_NEW: Field = Field::hidden("new");

pub const HOME: &str = "home";
pub const OTHER: &str = "other";
pub const PICKUP: &str = "pickup";
pub const DELIVERY: Field =
    Field::choice("delivery", say::DELIVERY, &[(HOME, say::TO_HOME), (OTHER, say::TO_OTHER), (PICKUP, say::PICKUP)])
        .path("ship_to");
pub const RECIPIENT: Field = Field::text("recipient", say::RECIPIENT).optional().hint(say::RECIPIENT_HINT);
pub const SHIP_TO: AddressFields =
    AddressFields::new(["to_street", "to_city", "to_region", "to_postal_code", "to_country"]);
pub const SITE: Field = Field::site("site", say::SITE);
pub const CHARGE: Field = Field::money("charge", say::CHARGE).optional().path("charges");

pub const ITEM: Field = Field::hidden("item");
pub const QUANTITY: Field = Field::number("quantity", say::QUANTITY, 1, 1_000_000_000);
pub const PRICE: Field = Field::money("price", say::OTHER_PRICE).optional();

pub const CODES: Field = Field::text("codes", say::CODES).optional().hint(say::CODES_HINT);

pub const PREPAID: &str = "prepaid";
pub const ACCOUNT: &str = "account";
pub const PAYMENT: Field =
    Field::choice("payment", say::PAYMENT, &[(PREPAID, say::BY_LINK), (ACCOUNT, say::ON_ACCOUNT)]);
pub const CHANNEL: Field = Field::text("channel", say::PRICE_LIST);
pub const CURRENCY: Field = Field::text("currency", say::CURRENCY);
pub const UNTAXED: Field = Field::checkbox("untaxed", say::UNTAXED);
pub const REFERENCE: Field =
    Field::text("reference", say::REFERENCE).optional().max_length(100).hint(say::REFERENCE_HINT);

/// The channels and currencies that an order may have.
pub struct Markets {
    pub channels: Vec<String>,
    pub currencies: Vec<String>,
    pub has_prices: bool,
}

impl Markets {
    pub async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let listed = visitor.desk.readers.read(|connection: &Connection| Ok(prices::markets(connection)?)).await?;
        let has_prices = !listed.is_empty();
        let (mut channels, mut currencies): (BTreeSet<String>, BTreeSet<String>) = listed.into_iter().unzip();
        channels.remove("");
        channels.insert(PHONE.to_owned());
        if !has_prices {
            currencies.insert(visitor.locale.currency().to_owned());
        }
        Ok(Self { channels: channels.into_iter().collect(), currencies: currencies.into_iter().collect(), has_prices })
    }

    pub fn channel(&self) -> Field<'_> {
        Field::channel(CHANNEL.name, CHANNEL.label, &self.channels)
    }
}

/// An item's list price at a line's quantity.
#[derive(Clone, Copy, Debug)]
pub struct Listed {
    pub each_minor: i64,
    pub has_taxes: bool,
}

/// A form, with the records that it refers to.
pub struct Draft<'a> {
    pub visitor: &'a Visitor,
    pub editor: Editor,
    pub markets: Markets,
    /// `None`: the customer comes with the order.
    pub known: Option<Customer>,
    pub duplicates: Vec<Customer>,
    /// By line; `None`: the item has no price.
    pub listed: Vec<Option<Listed>>,
    pub delivery_price: DeliveryPrice,
    /// The refusal of the first line that can't be ordered at any price.
    not_for_sale: Option<Reject>,
}

/// An order that is ready for a quote. It has no number yet.
#[derive(Clone)]
pub struct Entered {
    pub request: PlaceOrderForCustomerRequest,
    pub holds: Vec<HoldReason>,
    pub is_at_list_prices: bool,
    /// The delivery charge is further below its price than a person may go alone.
    pub is_charge_low: bool,
    /// The order before [`prices::price_order`]. Its quote is bound once it has a number.
    pub unpriced: Order,
    pub codes: Vec<String>,
}

fn missing(message: &str, field: &str) -> Reject {
    Reject::new(Reason::MissingField, message).field(field)
}

impl<'a> Draft<'a> {
    pub async fn load(visitor: &'a Visitor, editor: Editor, markets: Markets) -> Result<Self, Reject> {
        let (desk, id) = (&visitor.desk, editor.get(&CUSTOMER).to_owned());
        let is_new = !editor.get(&IS_NEW).is_empty();
        // Typed details never replace stored ones: not everybody who takes orders may edit customers.
        let known = match records::get(desk, id.clone()).await {
            Err(reject) if is_new && reject.reason == Reason::UnknownCustomer => None,
            // An earlier submission of this form stored them.
            Ok(stored) if is_new && stored.details == fields::read(&editor).ok() => None,
            stored => Some(stored?),
        };
        let duplicates =
            if known.is_some() { Vec::new() } else { records::duplicates(desk, &id, &fields::typed(&editor)).await? };
        let delivery_price = delivery::stated(desk, editor.get(&CURRENCY)).await?;
        let draft = Self {
            visitor,
            editor,
            markets,
            known,
            duplicates,
            listed: Vec::new(),
            delivery_price,
            not_for_sale: None,
        };
        let editor = &draft.editor;
        let mut basket = Order {
            channel: editor.get(&CHANNEL).to_owned(),
            currency_code: draft.currency().to_owned(),
            customer: Some(PartyRef { id }),
            ..Order::default()
        };
        // Until the address is complete, no country's prices apply.
        let details =
            draft.known.as_ref().and_then(|known| known.details.clone()).or_else(|| fields::read(editor).ok());
        _ = draft.deliver(&mut basket, &details.unwrap_or_default()).await;
        let (mut listed, mut not_for_sale) = (Vec::new(), None);
        // One by one, since a single item without a price fails a whole basket.
        for line in editor.lines().chunks(1) {
            basket.lines = vec![prices::unpriced(1, line[0].get(&ITEM), line[0].number(&QUANTITY).unwrap_or(1))];
            let quoted = match prices::price_order(desk, &mut basket, &[]).await {
                Ok(quote) => Some(quote),
                // A draft, or an ended item.
                Err(reject) if matches!(reject.reason, Reason::UnknownItem | Reason::NotRanged) => {
                    let reject = line[0].blame(&QUANTITY, reject);
                    editor.refuse(reject.clone());
                    not_for_sale.get_or_insert(reject);
                    None
                }
                Err(reject) if reject.reason == Reason::NoPrice => None,
                Err(reject) if reject.reason == Reason::AmountTooLarge => {
                    editor.refuse(line[0].blame(&QUANTITY, Reject::new(reject.reason, say::TOO_DEAR)));
                    None
                }
                Err(reject) => return Err(reject),
            };
            // A bundle is quoted as the lines of its parts.
            listed.push(quoted.map(|quote| Listed {
                each_minor: (quote.total_minor + quote.discount_minor)
                    / line[0].number(&QUANTITY).unwrap_or(1_i64).max(1),
                has_taxes: quote.lines.iter().filter_map(|line| line.price.as_ref()).any(|price| price.taxes_inside),
            }));
        }
        Ok(Self { listed, not_for_sale, ..draft })
    }

    pub fn currency(&self) -> &str {
        self.editor.get(&CURRENCY)
    }

    pub fn is_on_account(&self) -> bool {
        self.editor.get(&PAYMENT) == ACCOUNT
    }

    /// Whether amounts without a list price include tax. They follow the order's first list price.
    pub fn has_taxes(&self) -> bool {
        self.listed.iter().flatten().next().is_none_or(|listed| listed.has_taxes)
    }

    /// The quantity and the price of the line at a position.
    pub fn price(&self, at: usize) -> Result<(i64, LinePrice), Reject> {
        let (line, listed) = (&self.editor.lines()[at], self.listed[at]);
        let quantity = line.number(&QUANTITY)?;
        let each_minor = match listed {
            _ if !line.get(&PRICE).is_empty() => line.money(&PRICE, self.currency())?,
            Some(listed) => listed.each_minor,
            None => return Err(line.blame(&PRICE, Reject::new(Reason::NoPrice, say::ENTER_PRICE))),
        };
        let sales_minor = each_minor.checked_mul(quantity).filter(|minor| *minor <= MAX_AMOUNT_MINOR);
        let sales_minor =
            sales_minor.ok_or_else(|| line.blame(&PRICE, Reject::new(Reason::AmountTooLarge, say::TOO_DEAR)))?;
        let taxes_inside = listed.map_or_else(|| self.has_taxes(), |listed| listed.has_taxes);
        Ok((quantity, LinePrice { sales_minor, taxes_inside, ..LinePrice::default() }))
    }

    /// Sets the order's destination, and returns its recipient unless that is the customer.
    async fn deliver(&self, order: &mut Order, customer: &CustomerDetails) -> Result<Option<CustomerDetails>, Reject> {
        let editor = &self.editor;
        let delivery = editor.text(&DELIVERY)?;
        if delivery == PICKUP {
            let pickup_node = editor.text(&SITE.among(&self.visitor.open_sites(PLACE)))?;
            let nodes = credit::nodes(&self.visitor.client()).await?;
            order.ship_to = nodes.into_iter().find(|node| node.node == pickup_node).and_then(|node| node.place);
            order.delivery = Some(DeliveryTerms { pickup_node, ..DeliveryTerms::default() });
            return Ok(None);
        }
        let recipient = if delivery == OTHER {
            let address = SHIP_TO.read(editor)?.ok_or_else(|| missing(say::ENTER_ADDRESS, "to_street"))?;
            let name = Some(editor.text(&RECIPIENT)?).filter(|name| !name.is_empty());
            let name = name.unwrap_or_else(|| customer.name.clone());
            Some(CustomerDetails { name, address: Some(address), ..customer.clone() })
        } else {
            None
        };
        let address = recipient.as_ref().unwrap_or(customer).address.clone();
        let address = address.filter(|address| !address.country_code.is_empty());
        let address = address.ok_or_else(|| missing(say::NO_ADDRESS, DELIVERY.name))?;
        let (country_code, postal_code) = (address.country_code, address.postal_code);
        // Located here, so that the form's quote names the site that will ship.
        let place = Place { country_code, postal_code, ..Place::default() };
        order.ship_to = Some(stockmesh_desk_core::places::with_town(place, &address.city));
        Ok(recipient)
    }

    /// Checks all entries, and applies promotions to the lines without a typed price.
    pub async fn entered(&self) -> Result<(Entered, Vec<OfferVerdict>), Reject> {
        if let Some(reject) = &self.not_for_sale {
            return Err(reject.clone());
        }
        let editor = &self.editor;
        let details = match &self.known {
            Some(known) => known.details.clone().unwrap_or_default(),
            None => fields::read(editor)?,
        };
        editor.text(&PAYMENT)?;
        editor.text(&REFERENCE)?;
        let currency_code = editor.text(&CURRENCY)?;
        // In a currency without a price list, no price would count as a markdown.
        if !self.markets.currencies.contains(&currency_code) {
            return Err(Reject::new(Reason::InvalidValue, say::NO_SUCH_CURRENCY).field(CURRENCY.name));
        }
        let (terms, hold) = if self.is_on_account() {
            (PaymentTerms::OnAccount, HoldReason::Credit)
        } else {
            (PaymentTerms::Prepaid, HoldReason::Payment)
        };
        let is_typed = !editor.get(&CHARGE).is_empty() && editor.get(&DELIVERY) != PICKUP;
        let channel = editor.text(&self.markets.channel())?;
        let charge_minor = if is_typed { editor.money(&CHARGE, self.currency())? } else { 0 };
        let mut order = Order {
            channel,
            customer: Some(PartyRef { id: editor.get(&CUSTOMER).to_owned() }),
            currency_code,
            shortage_policy: ShortagePolicy::Backorder.into(),
            payment_terms: terms.into(),
            charges: delivery::charges(charge_minor, self.has_taxes()),
            ..Order::default()
        };
        let recipient = self.deliver(&mut order, &details).await?;
        if editor.lines().is_empty() {
            return Err(missing(say::NO_LINES, LINES));
        }
        let (mut is_at_list_prices, mut is_marked_down) = (true, false);
        for (at, (entries, line)) in editor.lines().iter().zip(1_u32..).enumerate() {
            let (quantity, price) = self.price(at)?;
            let listed_minor = self.listed[at].map(|listed| listed.each_minor.saturating_mul(quantity));
            is_at_list_prices &= listed_minor == Some(price.sales_minor);
            is_marked_down |= listed_minor.is_some_and(|minor| price.sales_minor < minor);
            let price = (!entries.get(&PRICE).is_empty()).then_some(price);
            order.lines.push(OrderLine { price, ..prices::unpriced(line, entries.get(&ITEM), quantity) });
        }
        let codes = editor.text(&CODES)?;
        let codes: Vec<String> =
            codes.split(',').map(str::trim).filter(|code| !code.is_empty()).map(str::to_owned).collect();
        let (desk, mut unpriced) = (&self.visitor.desk, order);
        // An earlier attempt of this form may have reserved the code.
        let order_id = place::number_of(desk, place::PREFIX, editor.get(&FORM_ID)).await?.unwrap_or_default();
        let if_blank = (!is_typed).then_some(self.delivery_price);
        let (mut order, answer) =
            Box::pin(delivery::price_with_charge(desk, &mut unpriced, order_id, &codes, if_blank, self.has_taxes()))
                .await?;
        let is_charge_low = delivery::difference(desk, self.delivery_price, &order, answer.delivery.as_ref()).is_some();
        is_marked_down |= is_charge_low;
        order.order_id.clear();
        let request = PlaceOrderForCustomerRequest {
            order: Some(order),
            // Details of a known customer would overwrite an edit that came meanwhile.
            customer: self.known.is_none().then_some(details),
            recipient,
            compute_taxes: true,
            ..PlaceOrderForCustomerRequest::default()
        };
        let holds = [hold].into_iter().chain(is_marked_down.then_some(HoldReason::Price)).collect();
        Ok((Entered { request, holds, is_at_list_prices, is_charge_low, unpriced, codes }, answer.offers))
    }
}

//! Turns rows of an old system's files into parts of import documents. Each part has a key, so that it is booked only once. Each part also carries
//! its content, so that a later change to its rows is detected.
//!
//! Must not know: previously booked rows, the size of documents.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use stockmesh_proto::common::v1::{
    ChargeKind, DeliveryTerms, LinePrice, Order, OrderCharge, OrderLine, PartyRef, PaymentTerms, Place as Destination,
    ShortagePolicy, StockKey, TaxLine, TaxRegime,
};
use stockmesh_proto::coordinator::v1::{Item, PurchaseOrder};
use stockmesh_proto::desk::v1::{Customer, CustomerDetails, GiftCard, PlaceOrderForCustomerRequest, Price};
use stockmesh_proto::feed::v1::{
    OpeningStockLine, SupplierInvoiceLine, SupplierInvoiceReceived, VoucherLine, VoucherLineKind, VoucherRecorded,
};
use stockmesh_proto::finance::v1::ChartAccount;
use stockmesh_proto::prices::{set_taxes, tax_like_goods};
use stockmesh_sheets::purchases::Joined;
use stockmesh_types::{Charge, LogTime};

use super::books::{self, Side};
use super::check::item_of;
use super::rows::{Invoice, Ordered};
use super::{At, Finding, Kind, Matter, Place, Settings, Tables, short};

/// Longest postal code of a destination.
const MAX_POSTAL_CODE: usize = 16;

/// Part of a document.
#[derive(Clone, Debug, PartialEq)]
pub enum Part {
    /// An item.
    Item(Item),
    /// A price.
    Price(Price),
    /// A customer.
    Customer(Customer),
    /// Goods of a site.
    Stock(String, OpeningStockLine),
    /// A purchase order.
    PurchaseOrder(PurchaseOrder),
    /// An order.
    Order(Box<PlaceOrderForCustomerRequest>),
    /// The payment of an order.
    Paid(VoucherRecorded),
    /// Balance of an account, minor units, with its currency.
    Balance(String, i64, String),
    /// An invoice to a customer, with its currency.
    Receivable(VoucherLine, String),
    /// An invoice of a supplier.
    Payable(SupplierInvoiceReceived),
    /// A gift card.
    GiftCard(GiftCard),
}

/// A part with the rows behind it.
#[derive(Clone, Debug, PartialEq)]
pub struct Piece {
    /// Its rows.
    pub places: Vec<Place>,
    /// Key, unique within the move.
    pub key: String,
    /// Its values, encoded.
    pub content: Vec<u8>,
    pub(super) part: Part,
}

impl Piece {
    fn new(kind: Kind, places: Vec<Place>, key: &str, content: Vec<u8>, part: Part) -> Self {
        Self { places, key: format!("{}/{key}", kind.word()), content, part }
    }
}

/// Groups rows by key, in order of first appearance.
fn grouped<T>(rows: &[At<T>], key: impl Fn(&T) -> &str) -> Vec<Vec<&At<T>>> {
    let (mut places, mut groups) = (BTreeMap::new(), Vec::<Vec<&At<T>>>::new());
    for at in rows {
        let place = *places.entry(key(&at.row)).or_insert_with(|| {
            groups.push(Vec::new());
            groups.len() - 1
        });
        groups[place].push(at);
    }
    groups
}

fn places<T>(rows: &[&At<T>]) -> Vec<Place> {
    rows.iter().map(|at| at.place).collect()
}

/// Merges the rows of one item, channel and period into one price with quantity breaks. A price that starts with the move starts on the move's day,
/// whichever that is.
fn prices(rows: &[At<Price>], settings: &Settings) -> Vec<Piece> {
    let first_day = settings.date.to_string();
    let from = |price: &Price| if price.from_date == first_day { String::new() } else { price.from_date.clone() };
    let mut known: BTreeMap<String, (Vec<Place>, Price)> = BTreeMap::new();
    for At { place, row } in rows {
        let key =
            [&row.item, &stockmesh_pricing::Scope::from(row).key(), &row.currency_code, &from(row), &row.until_date];
        let key = key.into_iter().filter(|part| !part.is_empty()).cloned().collect::<Vec<_>>().join(" ");
        let (places, price) =
            known.entry(key).or_insert_with(|| (Vec::new(), Price { steps: Vec::new(), ..row.clone() }));
        places.push(*place);
        price.steps.extend(row.steps.iter().cloned());
        price.steps.sort_by_key(|step| step.from_quantity);
    }
    let piece = |(key, (places, price)): (String, (Vec<Place>, Price))| {
        let content = Price { from_date: from(&price), ..price.clone() }.encode_to_vec();
        Piece::new(Kind::Prices, places, &key, content, Part::Price(price))
    };
    known.into_iter().map(piece).collect()
}

/// The tax of a line, without its amount.
fn rate(country: &str, region: &str, rate_ppm: u32) -> TaxLine {
    let is_state = country == "US" && !region.is_empty();
    let jurisdiction = if is_state { format!("{country}-{region}") } else { country.to_owned() };
    let regime = if country == "US" { TaxRegime::SalesTax } else { TaxRegime::Vat };
    TaxLine { jurisdiction, regime: regime.into(), rate_ppm, ..TaxLine::default() }
}

/// Splits a price's amounts by the VAT they include. The default tax value means no tax.
fn parts(price: &LinePrice, is_declared: bool) -> Vec<(i64, TaxLine)> {
    let owed_minor = Charge::from(price).owed_minor();
    let taxes = price.taxes.iter().filter(|tax| is_declared && tax.regime() == TaxRegime::Vat);
    let mut parts: Vec<(i64, TaxLine)> = taxes.map(|tax| (tax.taxable_minor + tax.tax_minor, tax.clone())).collect();
    let rest_minor = owed_minor - parts.iter().map(|(minor, _)| minor).sum::<i64>();
    if rest_minor < 0 {
        // Several taxes on one amount.
        return vec![(owed_minor, TaxLine::default())];
    }
    parts.push((rest_minor, TaxLine::default()));
    parts
}

/// Orders with the customers of another file.
struct Orders<'a> {
    customers: BTreeMap<&'a str, &'a CustomerDetails>,
    settings: &'a Settings,
    entity: &'a str,
}

impl Orders<'_> {
    /// Builds an order in the form that the network accepts.
    fn order(&self, rows: &[&At<Ordered>]) -> Result<PlaceOrderForCustomerRequest, String> {
        let (head, settings) = (&rows[0].row, self.settings);
        let known = self.customers.get(head.customer.as_str()).copied();
        let name = known.map(|known| known.name.clone()).unwrap_or_default();
        let recipient = rows
            .iter()
            .find_map(|at| at.row.recipient.clone())
            .map(|given| CustomerDetails { name: if given.name.is_empty() { name } else { given.name }, ..given });
        let address = recipient.as_ref().and_then(|one| one.address.as_ref());
        let address = address.or_else(|| known.and_then(|known| known.address.as_ref())).cloned().unwrap_or_default();
        let country = if address.country_code.is_empty() { &settings.country } else { &address.country_code };
        if country.is_empty() {
            return Err(format!(
                "nobody knows the country that order {} goes to: name one in the settings",
                head.order
            ));
        }
        let priced = |minor: i64, tax_ppm: Option<u32>| {
            let mut price =
                LinePrice { sales_minor: minor, taxes_inside: settings.taxes_inside, ..LinePrice::default() };
            let taxes: Vec<TaxLine> = tax_ppm.iter().map(|ppm| rate(country, &address.region, *ppm)).collect();
            set_taxes(&mut price, &taxes).map(|()| price).map_err(|reject| reject.message)
        };
        let mut lines = Vec::with_capacity(rows.len());
        for (line, At { row, .. }) in (1..).zip(rows.iter().copied()) {
            lines.push(OrderLine {
                line,
                stock_key: Some(StockKey { item: row.item.clone(), ..StockKey::default() }),
                quantity: row.units,
                price: Some(priced(row.price_minor, row.tax_ppm)?),
                ..OrderLine::default()
            });
        }
        let mut charges = Vec::new();
        if let Some(minor) = rows.iter().map(|at| at.row.delivery_minor).find(|minor| *minor > 0) {
            let mut price =
                LinePrice { sales_minor: minor, taxes_inside: settings.taxes_inside, ..LinePrice::default() };
            tax_like_goods(&mut price, &lines).map_err(|reject| reject.message)?;
            charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: Some(price) });
        }
        let delivery = DeliveryTerms { pickup_node: head.pickup_node.clone(), ..DeliveryTerms::default() };
        let order = Order {
            order_id: head.order.clone(),
            channel: head.channel.clone(),
            placed_time_ms: head.placed_ms,
            customer: Some(PartyRef { id: head.customer.clone() }),
            ship_to: Some(Destination {
                country_code: country.clone(),
                postal_code: address.postal_code.chars().take(MAX_POSTAL_CODE).collect(),
                ..Destination::default()
            }),
            currency_code: head.currency.code().to_owned(),
            lines,
            shortage_policy: ShortagePolicy::Backorder.into(),
            payment_terms: head.terms.into(),
            delivery: (!head.pickup_node.is_empty()).then_some(delivery),
            charges,
        };
        Ok(PlaceOrderForCustomerRequest { order: Some(order), recipient, ..PlaceOrderForCustomerRequest::default() })
    }

    /// Prepayment of an order in the old system; `None`: there was none.
    fn paid(&self, order: &Order) -> Option<VoucherRecorded> {
        if order.payment_terms() != PaymentTerms::Prepaid {
            return None;
        }
        let prices = order.lines.iter().filter_map(|line| line.price.as_ref());
        let prices = prices.chain(order.charges.iter().filter_map(|charge| charge.price.as_ref()));
        let line = |(amount_minor, tax): (i64, TaxLine)| VoucherLine {
            kind: VoucherLineKind::OrderPaidBefore.into(),
            amount_minor,
            order_id: order.order_id.clone(),
            jurisdiction: tax.jurisdiction,
            tax_rate_ppm: tax.rate_ppm,
            tax_minor: tax.tax_minor,
            ..VoucherLine::default()
        };
        let parts = prices.flat_map(|price| parts(price, self.settings.tax_declared));
        let lines: Vec<VoucherLine> = parts.filter(|(minor, _)| *minor > 0).map(line).collect();
        // A voucher that was rejected is another one once its amounts are mended.
        let amounts: Vec<u8> = lines.iter().flat_map(Message::encode_to_vec).collect();
        let placed = if order.placed_time_ms == 0 { self.settings.date } else { LogTime(order.placed_time_ms).date() };
        (!lines.is_empty()).then(|| VoucherRecorded {
            voucher_id: format!("{}-o-{}", self.settings.name, short(&[order.order_id.as_bytes(), &amounts])),
            entity: self.entity.to_owned(),
            currency_code: order.currency_code.clone(),
            date: placed.to_string(),
            bank: String::new(),
            reason: format!("paid before the move: order {}", order.order_id),
            lines,
        })
    }
}

fn invoice(at: &At<Invoice>, settings: &Settings, entity: &str) -> Piece {
    let row = &at.row;
    let key = format!("{} {}", row.party, row.number);
    let (currency_code, minor) = (row.currency.code().to_owned(), row.open_minor);
    let content = format!("{minor} {} {} {}", row.currency, row.date, row.due);
    let part = if row.is_payable {
        let account = books::OPENING.to_owned();
        Part::Payable(SupplierInvoiceReceived {
            invoice_id: format!("{}-p-{}", settings.name, short(&[key.as_bytes(), content.as_bytes()])),
            supplier: row.party.clone(),
            invoice_number: row.number.clone(),
            entity: entity.to_owned(),
            currency_code,
            invoice_date: row.date.to_string(),
            due_date: row.due.to_string(),
            posting_date: settings.date.to_string(),
            lines: vec![SupplierInvoiceLine { net_minor: minor.abs(), account, ..SupplierInvoiceLine::default() }],
            taxes: Vec::new(),
            total_minor: minor.abs(),
            credit_note: minor < 0,
            ..Default::default()
        })
    } else if minor < 0 {
        let (kind, customer) = (VoucherLineKind::CreditOpening.into(), row.party.clone());
        Part::Receivable(VoucherLine { kind, amount_minor: -minor, customer, ..VoucherLine::default() }, currency_code)
    } else {
        let line = VoucherLine {
            kind: VoucherLineKind::ReceivableOpening.into(),
            amount_minor: minor,
            order_id: settings.invoice(&row.number),
            customer: row.party.clone(),
            due_date: row.due.to_string(),
            ..VoucherLine::default()
        };
        Part::Receivable(line, currency_code)
    };
    Piece::new(Kind::Invoices, vec![at.place], &key, content.into_bytes(), part)
}

/// Everything that is to be booked, and rows that can't be.
#[must_use]
pub fn pieces(
    tables: &Tables,
    settings: &Settings,
    entity: &str,
    chart: &[ChartAccount],
) -> (Vec<Piece>, Vec<Finding>) {
    let (mut pieces, mut found) = (Vec::new(), Vec::new());
    pieces.extend(tables.items.iter().map(|At { place, row }| {
        Piece::new(Kind::Items, vec![*place], &row.item, row.encode_to_vec(), Part::Item(row.clone()))
    }));
    pieces.extend(prices(&tables.prices, settings));
    pieces.extend(tables.customers.iter().map(|At { place, row }| {
        Piece::new(Kind::Customers, vec![*place], &row.customer_id, row.encode_to_vec(), Part::Customer(row.clone()))
    }));
    let mut seen = BTreeSet::new();
    for At { place, row } in tables.stock.iter().filter(|at| at.row.line.quantity > 0) {
        let units = row.line.units.first();
        let named =
            units.map_or_else(String::new, |units| format!(" {} {} {}", units.lot, units.expiry_date, units.bin));
        let key = format!("{} {} {}{named}", row.node, item_of(&row.line), row.line.condition);
        // Rows that stand twice are told, and have a key of their own.
        let key = if seen.insert(key.clone()) { key } else { format!("{key} {}-{}", place.file, place.line) };
        let part = Part::Stock(row.node.clone(), row.line.clone());
        pieces.push(Piece::new(Kind::Stock, vec![*place], &key, row.line.encode_to_vec(), part));
    }
    pieces.extend(tables.purchase_orders().into_iter().map(|Joined { order, places, .. }| {
        let (key, content) = (order.purchase_order_id.clone(), order.encode_to_vec());
        Piece::new(Kind::PurchaseOrders, places, &key, content, Part::PurchaseOrder(order))
    }));
    let customers =
        tables.customers.iter().filter_map(|at| Some((at.row.customer_id.as_str(), at.row.details.as_ref()?)));
    let orders = Orders { customers: customers.collect(), settings, entity };
    for rows in grouped(&tables.orders, |row| &row.order) {
        let (places, id) = (places(&rows), rows[0].row.order.clone());
        match orders.order(&rows) {
            Ok(request) => {
                let paid = request.order.as_ref().and_then(|order| orders.paid(order));
                let (content, part) = (request.encode_to_vec(), Part::Order(Box::new(request)));
                pieces.push(Piece::new(Kind::Orders, places.clone(), &id, content, part));
                let piece = |paid: VoucherRecorded| {
                    let key = format!("{id} paid");
                    // Its day may be that of the move, which a later run has another one of.
                    let content = VoucherRecorded { date: String::new(), ..paid.clone() }.encode_to_vec();
                    Piece::new(Kind::Orders, places, &key, content, Part::Paid(paid))
                };
                pieces.extend(paid.map(piece));
            }
            Err(why) => found.push(Finding::new(Matter::Impossible, places[0], why)),
        }
    }
    for At { place, row } in tables.balances.iter().filter(|at| at.row.minor != 0) {
        if let Ok(Side::Books(account)) = books::side(&row.account, settings, chart) {
            let (content, currency) = (row.minor.to_string().into_bytes(), settings.currency.code().to_owned());
            let part = Part::Balance(account, row.minor, currency);
            pieces.push(Piece::new(Kind::Balances, vec![*place], &row.account, content, part));
        }
    }
    let open = tables.invoices.iter().filter(|at| at.row.open_minor != 0);
    pieces.extend(open.map(|at| invoice(at, settings, entity)));
    let cards = tables.gift_cards.iter().filter(|at| at.row.balance.as_ref().is_some_and(|money| money.minor > 0));
    pieces.extend(cards.map(|At { place, row }| {
        let (content, part) = (row.encode_to_vec(), Part::GiftCard(row.clone()));
        Piece::new(Kind::GiftCards, vec![*place], &row.number.to_lowercase(), content, part)
    }));
    (pieces, found)
}

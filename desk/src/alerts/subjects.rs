//! Names the subject of an exception, for Today and for mails: its order, purchase order and supplier, transfer, item and site, each with its page.
//!
//! Must not know: how exceptions are resolved.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use desk_books::bookkeeping::{CustomerNames, SupplierNames, finding};
use desk_catalog::items::{self, catalog};
use desk_orders::orders::history::story_of;
use desk_supply::{counts, purchases, suppliers};
use futures::StreamExt as _;
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::{address, encoded};
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_desk_core::cases::{Document, Topic};
use stockmesh_desk_core::story::Words;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{GetTransferRequest, TransferLine};
use stockmesh_types::{ExceptionCode, Reject};
use tokio::time::{Instant, timeout_at};

use super::descriptions::{TO_CUSTOMER, plainly};

/// Maximum purchase orders and transfers that are looked up. Others are named by their number alone.
const MAX_DELIVERIES: usize = 60;
/// Maximum refunds whose customers are named.
const MAX_REFUNDS: usize = 60;
const AT_ONCE: usize = 8;
/// Timeout of all look-ups together.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Items of a delivery that are named.
const MAX_ITEMS: usize = 3;

const ORDERS: &str = "stockmesh.desk.v1.OrderStoryService/FindOrders";
const PURCHASE_ORDER: &str = "stockmesh.coordinator.v1.SupplyService/GetPurchaseOrder";
const TRANSFER: &str = "stockmesh.coordinator.v1.TransferService/GetTransfer";
const STOCK: &str = "stockmesh.office.v1.StockLevelService/ListStockLevels";
const PLAN: &str = "stockmesh.office.v1.PlanningService/GetItemPlan";
const SITE: &str = "stockmesh.office.v1.SiteDirectoryService/GetSite";
const BILLS: &str = "stockmesh.finance.v1.BillingService/ListBills";
const PAYOUTS: &str = "stockmesh.finance.v1.SettlementService/ListPayouts";
const SUSPENSE: &str = "stockmesh.finance.v1.LedgerService/ListSuspense";
const SETUP: &str = "stockmesh.office.v1.SetupService/GetSetup";
const CONNECTIONS: &str = "stockmesh.office.v1.ConnectionService/ListConnections";

/// A record with its page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    pub text: String,
    /// Empty: it has no page.
    pub href: String,
    /// Method that guards the page.
    method: &'static str,
    /// Site at which the method must be allowed; empty: any.
    node: String,
}

impl Reference {
    fn new(text: impl Into<String>, href: impl Into<String>, method: &'static str) -> Self {
        Self { text: text.into(), href: href.into(), method, node: String::new() }
    }

    fn at(self, node: &str) -> Self {
        Self { node: node.to_owned(), ..self }
    }

    pub fn site(locale: &Locale, node: &str) -> Self {
        Self::new(locale.site(node), format!("/settings/sites/{}", encoded(node)), SITE).at(node)
    }

    pub fn opens_for(&self, client: &ServiceClient) -> bool {
        let may = if self.node.is_empty() { client.may(self.method) } else { client.may_at(self.method, &self.node) };
        may && !self.href.is_empty()
    }
}

/// A purchase order or a transfer.
#[derive(Clone, Debug, Default)]
struct Delivery {
    /// Supplier, or the sending site.
    source: String,
    destination: String,
    /// Items that are still to arrive.
    items: Vec<String>,
}

async fn delivery(client: &ServiceClient, document: &str) -> Option<Delivery> {
    match Document::of(document) {
        Document::PurchaseOrder(id) if client.may(PURCHASE_ORDER) => {
            let order = purchases::placed(client, id).await.ok()?;
            let due = order.lines.into_iter().filter(|line| line.received < line.quantity);
            let items = due.filter_map(|line| Some(line.stock_key?.item)).collect();
            let supplier = order.supplier;
            let source =
                client.desk.readers.read(move |connection| Ok(suppliers::name(connection, &supplier)?)).await.ok()?;
            Some(Delivery { source, destination: order.node, items })
        }
        Document::Transfer(id) if client.may(TRANSFER) => {
            let message = GetTransferRequest { transfer_id: id.to_owned() };
            let transfer =
                ask!(client, coordinator, TransferServiceClient::get_transfer, message).await.ok()?.transfer?;
            let is_due = |line: &TransferLine| {
                line.cancelled + line.received + line.damaged + line.short + line.elsewhere < line.quantity
            };
            let items =
                transfer.lines.into_iter().filter(is_due).filter_map(|line| Some(line.stock_key?.item)).collect();
            Some(Delivery { source: transfer.source_node, destination: transfer.destination_node, items })
        }
        _ => None,
    }
}

fn is_refund(topic: &Topic) -> bool {
    matches!(Document::of(&topic.document), Document::Payment { code, .. } if code == ExceptionCode::RefundNotPaid.code())
}

/// Names of items, and the parties of deliveries, bills and refunds.
#[derive(Clone, Debug, Default)]
pub struct Names {
    /// Each item's name with its current SKU.
    items: BTreeMap<String, String>,
    deliveries: BTreeMap<String, Delivery>,
    suppliers: SupplierNames,
    /// By order.
    customers: BTreeMap<String, String>,
}

impl Names {
    /// Looks up the first topics' deliveries, as far as the coordinator answers the client in time. Each topic comes with its description.
    pub async fn load(client: &ServiceClient, subjects: Vec<(Topic, String)>) -> Result<Self, Reject> {
        let ids: BTreeSet<String> = subjects
            .iter()
            .filter(|(topic, _)| Document::of(&topic.document) == Document::Bill)
            .flat_map(|(_, text)| SupplierNames::ids_in(&plainly(text)))
            .collect();
        let topics: Vec<Topic> = subjects.into_iter().map(|(topic, _)| topic).collect();
        let (mut seen, mut lookups, until) = (BTreeSet::new(), Vec::new(), Instant::now() + TIMEOUT);
        for topic in &topics {
            let is_delivery =
                matches!(Document::of(&topic.document), Document::PurchaseOrder(_) | Document::Transfer(_));
            if is_delivery && lookups.len() < MAX_DELIVERIES && seen.insert(topic.document.clone()) {
                let document = topic.document.clone();
                lookups.push(async move {
                    let found = timeout_at(until, delivery(client, &document)).await.ok().flatten();
                    found.map(|delivery| (document, delivery))
                });
            }
        }
        let found: Vec<Option<(String, Delivery)>> = futures::stream::iter(lookups).buffered(AT_ONCE).collect().await;
        let deliveries: BTreeMap<String, Delivery> = found.into_iter().flatten().collect();
        let mut items: BTreeSet<String> = topics.iter().map(|topic| topic.item().to_owned()).collect();
        items.extend(deliveries.values().flat_map(|delivery| delivery.items.iter().take(MAX_ITEMS).cloned()));
        let mut items = client.desk.readers.read(move |connection| Ok(catalog::names(connection, items)?)).await?;
        let locale = client.desk.locale();
        for (item, name) in &mut items {
            *name = if name.is_empty() { locale.sku(item) } else { format!("{name} ({})", locale.sku(item)) };
        }
        let suppliers = SupplierNames::load(&client.desk, ids).await?;
        Ok(Self { items, deliveries, suppliers, customers: BTreeMap::new() })
    }

    /// Like [`Self::load`], with the customers of refunds if the client may see them. Mails name no customers.
    pub async fn load_for_page(client: &ServiceClient, subjects: Vec<(Topic, String)>) -> Result<Self, Reject> {
        let order_ids: Vec<String> = subjects
            .iter()
            .filter(|(topic, _)| is_refund(topic))
            .map(|(topic, _)| topic.order_id.clone())
            .take(MAX_REFUNDS)
            .collect();
        let read = move |connection: &Connection| {
            let words = Words { items: &BTreeMap::new(), day_of: &|_| String::new() };
            let mut ids = BTreeMap::<String, String>::new();
            for order_id in order_ids {
                let story = story_of(connection, &order_id, &words)?;
                ids.extend(story.map(|story| (order_id, story.customer_id)));
            }
            Ok(ids)
        };
        let by_order = client.desk.readers.read(read).await?;
        let ids: BTreeSet<String> = by_order.values().cloned().collect();
        let names = CustomerNames::load(client, ids).await?;
        let customers: BTreeMap<String, String> =
            by_order.into_iter().filter_map(|(order_id, id)| Some((order_id, names.get(&id)?.to_owned()))).collect();
        Ok(Self { customers, ..Self::load(client, subjects).await? })
    }

    /// An exception's description as a sentence for people.
    pub fn description(&self, locale: &Locale, topic: &Topic, text: &str) -> String {
        let text = self.suppliers.in_text(&finding(locale, &plainly(text), ""));
        match self.customers.get(&topic.order_id).filter(|_| is_refund(topic)) {
            Some(name) => text.replacen(TO_CUSTOMER, &format!(" to {name}"), 1),
            None => text,
        }
    }

    pub fn item(&self, item: &str) -> Reference {
        let text = self.items.get(item).map_or(item, String::as_str);
        Reference::new(text, address("/stock/item", &[("item", item)]), STOCK)
    }

    /// The site that expects a delivery. The coordinator's facts name none.
    pub fn destination(&self, topic: &Topic) -> Option<&str> {
        self.deliveries.get(&topic.document).map(|delivery| delivery.destination.as_str())
    }

    fn document(&self, locale: &Locale, node: &str, document: &str) -> Option<Reference> {
        let delivery = self.deliveries.get(document);
        Some(match Document::of(document) {
            Document::PurchaseOrder(id) => {
                let supplier = delivery.map(|of| format!(" from {}", of.source)).unwrap_or_default();
                let href = purchases::link(id);
                Reference::new(format!("Purchase order {id}{supplier}"), href, PURCHASE_ORDER)
            }
            Document::Transfer(id) => {
                let route =
                    |of: &Delivery| format!(" from {} to {}", locale.site(&of.source), locale.site(&of.destination));
                let text = format!("Transfer {id}{}", delivery.map(route).unwrap_or_default());
                Reference::new(text, address("/transfers/transfer", &[("id", id)]), TRANSFER).at(node)
            }
            Document::Count(id) => {
                Reference::new(format!("Count {id}"), counts::pages::count_address(node, id), counts::views::GET)
                    .at(node)
            }
            Document::Bill => Reference::new("Bills", "/payables/bills", BILLS),
            Document::Payout => Reference::new("Payout differences", "/journal/payouts", PAYOUTS),
            Document::Statement | Document::AccountRefund => {
                Reference::new("Bank lines", desk_books::bank::ADDRESS, desk_books::bank::SHOW)
            }
            Document::Suspense => Reference::new("Suspense", "/journal/suspense", SUSPENSE),
            Document::Setup => Reference::new("Set-up", "/setup", SETUP),
            Document::BankAccount(supplier) => Reference::new(
                "Bank account",
                desk_supply::suppliers::bank_accounts::link(supplier),
                desk_supply::suppliers::bank_accounts::READ,
            ),
            Document::Plan(item) => {
                Reference::new("Forecast", address("/planning/item", &[("item", item), ("site", node)]), PLAN)
            }
            Document::Backups => Reference::new("Backups", desk_base::backups::ADDRESS, desk_base::backups::SHOW),
            Document::Restore => Reference::new(
                "Checks after a restore",
                desk_base::backups::checks::ADDRESS,
                desk_base::backups::checks::LIST,
            ),
            Document::Machine => Reference::new("Machines", desk_base::machines::ADDRESS, desk_base::machines::SHOW),
            Document::Connection => Reference::new("Connections", "/settings/connections", CONNECTIONS),
            Document::PartnerStock { .. } | Document::Payment { .. } | Document::Parcel | Document::Other => {
                return None;
            }
        })
    }

    /// The document, order and items of an exception at `node`.
    pub fn references(&self, locale: &Locale, node: &str, topic: &Topic) -> Vec<Reference> {
        let mut all = Vec::from_iter(self.document(locale, node, &topic.document));
        if let Some(code) = topic.document.strip_prefix("barcode/") {
            let href = address("/items/barcode", &[("code", code)]);
            all.push(Reference::new(format!("Items with the barcode {code}"), href, items::SHOW));
        }
        if let Some(order_id) = topic.customer_order() {
            all.push(Reference::new(format!("Order {order_id}"), format!("/orders/{}", encoded(order_id)), ORDERS));
        }
        if !topic.item().is_empty() {
            all.push(self.item(topic.item()));
        } else if let Some(Delivery { items, .. }) = self.deliveries.get(&topic.document) {
            all.extend(items.iter().take(MAX_ITEMS).map(|item| self.item(item)));
            let more = items.len().saturating_sub(MAX_ITEMS);
            all.extend((more > 0).then(|| Reference::new(format!("and {more} more"), "", STOCK)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_delivery_names_its_purchase_order_supplier_and_missing_items() {
        let items = ["MUG", "B", "C", "D", "E"].map(String::from).to_vec();
        let delivery = Delivery { source: "Potters".into(), destination: "dc-1".into(), items };
        let names = Names {
            items: [("MUG".into(), "Blue mug (MUG)".into())].into(),
            deliveries: [("po/PO-1".into(), delivery)].into(),
            ..Names::default()
        };
        let found = names.references(&Locale::default(), "dc-1", &Topic::new("inbound", "po/PO-1", None));
        let texts: Vec<&str> = found.iter().map(|reference| reference.text.as_str()).collect();
        assert_eq!(texts, ["Purchase order PO-1 from Potters", "Blue mug (MUG)", "B", "C", "and 2 more"]);
        assert_eq!(found[0].href, "/purchase-orders/order?id=PO-1");
    }
}

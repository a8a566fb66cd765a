//! Files for partners: shipping orders (940) for new work of their node, and acknowledgements (997) of their files.
//!
//! Each file is numbered and stored before it is written. After a crash, a file may be written again under the same name and number; the partner
//! processes it only once.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::order_facts::customer_of;
use desk_catalog::items::catalog;
use desk_orders::customers;
use kit::store::Connection;
use stockmesh_desk_core::partners::work::{Told, allocation, change, number, parts, untold};
use stockmesh_formats::orders::Person;
use stockmesh_formats::x12::{Envelope, Goods, Interchange, Purpose, ShippingOrder, acknowledgements, written};
use stockmesh_proto::desk::v1::CustomerDetails;
use stockmesh_proto::node::v1::Task;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::Partner;
use super::folder::Visit;
use super::settings::Warehouse;
use super::tables::draw_control;
use super::tables::orders::{self, Order, State};
use crate::shops::site_client::Site;

/// Maximum shipping orders written per poll.
const MOST: usize = 200;

/// Work found by the last poll, by order, so that an order accepted in parts becomes one shipping order.
pub type Settling = BTreeMap<String, BTreeSet<String>>;

impl Partner {
    /// Day and time of writing: `20260131`, `1534`.
    pub fn written_at(&self, now_ms: i64) -> (String, String) {
        (self.locale.date(now_ms).replace('-', ""), self.locale.clock_24(now_ms).replace(':', ""))
    }

    /// Acknowledges a file's documents, if the partner receives files. A second call does nothing. `is_taken`: the readable documents are accepted.
    pub async fn answer(&self, file: u64, all: &[Interchange], is_taken: bool) -> Result<(), Reject> {
        if self.settings.out.is_none() {
            return Ok(());
        }
        for (of, place) in all.iter().zip(0_u32..) {
            let documents = acknowledgements(of, is_taken);
            if documents.is_empty() {
                continue;
            }
            let now = now_ms();
            let (date, time) = self.written_at(now);
            let (from, to, is_test) = (of.receiver.clone(), of.sender.clone(), of.is_test);
            let partner = self.name.clone();
            let keep = move |connection: &Connection| {
                if orders::is_answered(connection, &partner, file, place)? {
                    return Ok(());
                }
                let control = draw_control(connection, &partner, now)?;
                let envelope = Envelope { from, to, is_test, control, date, time };
                Ok(orders::answer(connection, &partner, file, place, control, &written(&envelope, &documents))?)
            };
            self.desk.writer.run(keep).await?;
        }
        Ok(())
    }

    /// Creates shipping orders for new work, and changes shipping orders from which the network cancelled units.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn find_work(&self, settling: &mut Settling) -> Result<(), Reject> {
        let Some((warehouse, cluster)) = self.warehouse() else { return Ok(()) };
        let site = Site { cluster, node: &warehouse.node, client: self.own_client() };
        let open = site.tasks("", true).await?;
        let (partner, names) = (self.name.clone(), open.iter().map(allocation).collect::<Vec<_>>());
        let told = self.desk.readers.read(move |connection| Ok(orders::told(connection, &partner, &names)?)).await?;
        let mut seen = Settling::new();
        for (order_id, tasks) in untold(&open, &told) {
            let names: BTreeSet<String> = tasks.iter().map(|task| allocation(task)).collect();
            if settling.get(order_id) == Some(&names) {
                self.order(order_id, parts(&tasks)).await?;
            } else {
                seen.insert(order_id.to_owned(), names);
            }
        }
        *settling = seen;
        self.change_orders(&site, &open).await
    }

    async fn order(&self, order_id: &str, parts: Vec<Told>) -> Result<(), Reject> {
        let (partner, order_id, now) = (self.name.clone(), order_id.to_owned(), now_ms());
        let keep = move |connection: &Connection| {
            let control = draw_control(connection, &partner, now)?;
            let number = number(&order_id, orders::count(connection, &partner, &order_id)?, control);
            orders::put_parts(connection, &partner, &number, &parts)?;
            let order = Order {
                partner,
                number,
                order_id,
                control,
                purpose: Purpose::New,
                state: State::Writing,
                why: String::new(),
                made_ms: now,
                sent_ms: 0,
            };
            Ok(orders::put(connection, &order)?)
        };
        self.desk.writer.run(keep).await
    }

    /// Changes shipping orders whose work is gone, or is less than the warehouse was told.
    async fn change_orders(&self, site: &Site<'_>, open: &[Task]) -> Result<(), Reject> {
        let partner = self.name.clone();
        let read = move |connection: &Connection| {
            let live = orders::live(connection, &partner)?.into_iter();
            let with_parts = live.map(|order| Ok((orders::parts(connection, &partner, &order.number)?, order)));
            Ok(with_parts.collect::<Result<Vec<_>, kit::store::StoreError>>()?)
        };
        let open: BTreeMap<String, &Task> = open.iter().map(|task| (allocation(task), task)).collect();
        for (told, order) in self.desk.readers.read(read).await? {
            let is_whole = |part: &Told| {
                open.get(&part.allocation).is_some_and(|task| task.quantity - task.cancelled >= part.units)
            };
            if told.iter().all(is_whole) {
                continue;
            }
            let tasks = site.tasks(&order.order_id, false).await?;
            // People at the node may ship as well.
            let is_over = |part: &Told| {
                let task = tasks.iter().find(|task| allocation(task) == part.allocation);
                part.units == 0
                    || task.is_some_and(|task| task.shipped > 0 && task.shipped + task.cancelled >= task.quantity)
            };
            let is_empty = told.iter().all(|part| part.units == 0);
            let over = if is_empty { State::Cancelled } else { State::Shipped };
            let over = told.iter().all(is_over).then_some(over);
            let (changed, partner, now) = (change(&told, &tasks), self.name.clone(), now_ms());
            let keep = move |connection: &Connection| {
                if let Some(state) = over {
                    return Ok(orders::put(connection, &Order { state, ..order })?);
                }
                let Some((purpose, parts)) = changed else { return Ok(()) };
                orders::put_parts(connection, &partner, &order.number, &parts)?;
                orders::write_again(connection, order, purpose, now)?;
                Ok(())
            };
            self.desk.writer.run(keep).await?;
        }
        Ok(())
    }

    /// Writes the pending files.
    ///
    /// # Errors
    /// The folder or the node can't be reached: the rest is written later.
    pub async fn write(&self, visit: &Visit) -> Result<(), Reject> {
        let partner = self.name.clone();
        let answers = self.desk.readers.read(move |connection| Ok(orders::answers(connection, &partner)?)).await?;
        for (control, text) in answers {
            visit.give(&format!("997-{control:09}.edi"), &text).await.map_err(super::silent)?;
            let partner = self.name.clone();
            let done = move |connection: &Connection| Ok(orders::answered(connection, &partner, control)?);
            self.desk.writer.run(done).await?;
        }
        let Some((warehouse, cluster)) = self.warehouse() else { return Ok(()) };
        let site = Site { cluster, node: &warehouse.node, client: self.own_client() };
        let partner = self.name.clone();
        let read = move |connection: &Connection| Ok(orders::unwritten(connection, &partner, MOST)?);
        for order in self.desk.readers.read(read).await? {
            let name = format!("940-{:09}.edi", order.control);
            let state = if order.purpose == Purpose::Cancel { State::Cancelled } else { State::Sent };
            let after = match self.shipping_order(warehouse, &site, &order).await? {
                Ok(text) => {
                    visit.give(&name, &text).await.map_err(super::silent)?;
                    Order { state, why: String::new(), sent_ms: now_ms(), ..order.clone() }
                }
                Err(why) => Order { why, ..order.clone() },
            };
            if after != order {
                self.desk.writer.run(move |connection| Ok(orders::put(connection, &after)?)).await?;
            }
        }
        Ok(())
    }

    /// The file of a shipping order, or why it has to wait.
    async fn shipping_order(
        &self,
        warehouse: &Warehouse,
        site: &Site<'_>,
        order: &Order,
    ) -> Result<Result<String, String>, Reject> {
        let (partner, number) = (self.name.clone(), order.number.clone());
        let parts = self.desk.readers.read(move |connection| Ok(orders::parts(connection, &partner, &number)?)).await?;
        let tasks = site.tasks(&order.order_id, false).await?;
        let task = tasks.iter().find(|task| parts.iter().any(|part| part.allocation == allocation(task)));
        let to = match task {
            Some(task) => self.recipient(task, order).await?,
            None => None,
        };
        // Goods that are not sent need no address.
        let nobody = || Person { name: order.order_id.clone(), ..Person::default() };
        let Some(to) = to.or_else(|| (order.purpose == Purpose::Cancel).then(nobody)) else {
            return Ok(Err(format!("the desk does not know who gets order {}", order.order_id)));
        };
        let mut units: BTreeMap<String, i64> = BTreeMap::new();
        for part in parts.into_iter().filter(|part| part.units > 0) {
            *units.entry(part.item).or_default() += part.units;
        }
        let names = catalog::fresh_names(&self.desk, units.keys().cloned().collect()).await?;
        let goods = units.into_iter().map(|(item, quantity)| {
            let name = names.get(&item).cloned().unwrap_or_default();
            Goods { item, name, quantity }
        });
        let plan = task.and_then(|task| task.plan.clone()).unwrap_or_default();
        let document = ShippingOrder {
            purpose: order.purpose,
            number: order.number.clone(),
            order: order.order_id.clone(),
            to,
            ship_date: plan.ship_date.replace('-', ""),
            delivery_date: plan.delivery_date.replace('-', ""),
            carrier: format!("{} {}", plan.carrier, plan.service).trim().to_owned(),
            lines: goods.collect(),
        };
        let (Ok(from), Ok(to)) = (warehouse.us(), warehouse.them()) else {
            return Ok(Err("the settings name no parties for X12".to_owned()));
        };
        let (date, time) = self.written_at(now_ms());
        let envelope = Envelope { from, to, is_test: warehouse.test, control: order.control, date, time };
        Ok(Ok(written(&envelope, &[document.document()])))
    }

    /// The recipient of goods: a customer or another site. `None`: unknown.
    async fn recipient(&self, task: &Task, order: &Order) -> Result<Option<Person>, Reject> {
        if !task.transfer_id.is_empty() {
            let place = task.ship_to.clone().unwrap_or_default();
            let (name, postal_code, country) = (task.destination_node.clone(), place.postal_code, place.country_code);
            return Ok(Some(Person { name, postal_code, country, ..Person::default() }));
        }
        let (desk, order_id) = (std::sync::Arc::clone(&self.desk), order.order_id.clone());
        let read = move |connection: &Connection| {
            let Some(customer) = customer_of(connection, &order_id)? else { return Ok(None) };
            Ok(customers::recipient(connection, &desk.keys, &order_id, &customer)?)
        };
        let found = self.desk.readers.read(read).await?;
        Ok(found.filter(|details| details.address.is_some()).map(person))
    }
}

fn person(details: CustomerDetails) -> Person {
    let address = details.address.unwrap_or_default();
    Person {
        name: details.name,
        email: details.email,
        phone: details.phone,
        lines: address.lines,
        city: address.city,
        postal_code: address.postal_code,
        region: address.region,
        country: address.country_code,
    }
}

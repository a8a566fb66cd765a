//! The form that sends received goods back to their supplier, from any site that has them now.

use desk_base::decisions::kinds::{MAX_NOTE, REVERSE_RECEIPT, Subject};
use desk_base::decisions::{self, statuses};
use desk_base::sites;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice};
use maud::{Html, html};
use stockmesh_desk_core::purchases::line_of;
use stockmesh_office_proto::v1::{GetPurchaseResponse, Purchase, PurchaseReceipt};
use stockmesh_proto::common::v1::{Condition, StockKey, UnitGroup};
use stockmesh_proto::feed::v1::SupplierReturn;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use crate::purchases::{self, GET, commands};
use crate::stock::{self, pages::ItemFacts};

pub const ADDRESS: &str = "/purchase-orders/return";

mod say {
    pub const TITLE: &str = "Return to supplier";
    pub const EFFECT: &str = "The units leave stock. If they are billed, the supplier owes a credit note.";
    pub const NOTHING: &str = "No received goods of this order are left to return.";
    pub const NOT_REPLACED: &str =
        "Replacements are expected only for goods that go back from the site that received them.";
    pub const CONDITIONS: &[(&str, &str)] =
        &[("sellable", "Sellable"), ("damaged", "Damaged"), ("quarantined", "Quarantined")];

    kit::texts! {
        delivery(item: &str, day: &str, units: i64) = "{item}: {units} of the delivery on {day}";
        at_most(units: i64) = "At most {units} of this delivery can go back.";
        only(site: &str, units: i64, condition: &str) = "{site} has only {units} {condition}.";
    }
}

const QUANTITY: Field = Field::number("quantity", "Quantity", 1, MAX_QUANTITY);
const CONDITION: Field = Field::choice("condition", "Condition", say::CONDITIONS);
const LOT: Field = Field::text("lot", "Lot").optional();
const SERIALS: Field = Field::text("serials", "Serial numbers").optional().hint("With spaces between them.");
const REPLACED: Field = Field::checkbox("replaced", "The supplier sends replacements");
const REFERENCE: Field = Field::text("reference", "Supplier's return number").optional().max_length(MAX_NOTE);

fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

pub fn button(visitor: &Visitor, id: &str) -> Html {
    html! { @if !visitor.open_sites(REVERSE_RECEIPT).is_empty() { a.button href=(link(id)) { (say::TITLE) } } }
}

/// Units of one receipt and line that have not gone back.
struct Delivery {
    key: String,
    label: String,
    receipt: PurchaseReceipt,
    units: i64,
}

/// An order, with what the visitor may choose.
struct Choices {
    order: Purchase,
    deliveries: Vec<Delivery>,
    /// Sites of the legal entity that bought the goods.
    sites: Vec<String>,
}

impl Choices {
    async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let (desk, id) = (&visitor.desk, visitor.query.get("id").to_owned());
        let GetPurchaseResponse { purchase, receipts, .. } = commands::show(desk, id).await?;
        let (order, mut deliveries) = (purchase.unwrap_or_default(), Vec::<Delivery>::new());
        for receipt in receipts {
            let (key, units) = (format!("{} {}", receipt.receipt_id, receipt.item), receipt.good + receipt.damaged);
            match deliveries.iter_mut().find(|known| known.key == key) {
                Some(known) => known.units += units,
                None => deliveries.push(Delivery { key, label: String::new(), receipt, units }),
            }
        }
        deliveries.retain(|one| one.units > 0);
        let items =
            ItemFacts::read(desk, deliveries.iter().map(|one| one.receipt.item.clone()).collect(), Vec::new()).await?;
        for Delivery { label, receipt, units, .. } in &mut deliveries {
            let item = format!("{} {}", visitor.locale.sku(&receipt.item), items.name(&receipt.item));
            *label = say::delivery(item.trim(), &visitor.locale.day(&receipt.date), *units);
        }
        let (all, mut sites) = (sites::list(desk).await?, visitor.open_sites(REVERSE_RECEIPT));
        let entity = |node: &str| all.iter().find(|site| site.node == node).map(|site| &site.legal_entity);
        sites.retain(|site| entity(site) == entity(&order.node));
        Ok(Self { order, deliveries, sites })
    }

    fn site_field(&self) -> Field<'_> {
        Field::site("site", "From site").among(&self.sites)
    }

    fn options(&self) -> Vec<(&str, &str)> {
        self.deliveries.iter().map(|one| (one.key.as_str(), one.label.as_str())).collect()
    }

    fn read(&self, editor: &Editor) -> Result<(String, SupplierReturn), Reject> {
        let (order, site, quantity) = (&self.order, editor.text(&self.site_field())?, editor.number(&QUANTITY)?);
        let refuse =
            |field: &Field<'_>, message: String| editor.blame(field, Reject::new(Reason::InvalidValue, message));
        let key = editor.text(&goods_field(&self.options()))?;
        let Some(Delivery { receipt, units: left, .. }) = self.deliveries.iter().find(|one| one.key == key) else {
            return Err(Reject::new(Reason::ExceedsReceipt, say::NOTHING));
        };
        if quantity > *left {
            return Err(refuse(&QUANTITY, say::at_most(*left)));
        }
        if editor.is_ticked(&REPLACED) && site != order.node {
            return Err(refuse(&REPLACED, say::NOT_REPLACED.to_owned()));
        }
        let condition = match editor.text(&CONDITION)?.as_str() {
            "damaged" => Condition::Damaged,
            "quarantined" => Condition::Quarantined,
            _ => Condition::Sellable,
        };
        let ordered = line_of(order, receipt.line).and_then(|line| line.stock_key.clone()).unwrap_or_default();
        let serials: Vec<String> = editor.text(&SERIALS)?.split_whitespace().map(str::to_owned).collect();
        let named = UnitGroup { quantity, lot: editor.text(&LOT)?, serials, ..UnitGroup::default() };
        let goods = SupplierReturn {
            purchase_order: order.purchase_order_id.clone(),
            receipt_node: order.node.clone(),
            receipt_id: receipt.receipt_id.clone(),
            stock_key: Some(StockKey { item: receipt.item.clone(), ..ordered }),
            quantity,
            condition: condition.into(),
            units: if named.lot.is_empty() && named.serials.is_empty() { Vec::new() } else { vec![named] },
            replaced: editor.is_ticked(&REPLACED),
            reference: editor.text(&REFERENCE)?,
        };
        Ok((site, goods))
    }

    async fn page(&self, visitor: &Visitor, editor: &Editor) -> Reply {
        let (id, options) = (&self.order.purchase_order_id, self.options());
        let sent = statuses::load(visitor, "", Subject::Purchase(id).to_string()).await?;
        let fields = [goods_field(&options), self.site_field(), QUANTITY, CONDITION, LOT, SERIALS, REFERENCE, REPLACED];
        let form = html! {
            div.narrow { (card(id, html! { div.body { @for field in &fields { (editor.field(field)) } } })) }
            (editor.savebar(say::EFFECT, say::TITLE))
        };
        let content = html! {
            (statuses::notices(visitor, &sent))
            @if options.is_empty() { (notice(Tone::Info, say::NOTHING)) } @else { (editor.form(&link(id), form)) }
        };
        Ok(visitor.page(Head::new(say::TITLE).line(html! { a href=(purchases::link(id)) { (id) } }), content))
    }
}

fn goods_field<'a>(options: &'a [(&'a str, &'a str)]) -> Field<'a> {
    Field::choice("delivery", "Goods", options)
}

/// The site would refuse too, but only after the form is gone.
async fn check_stock(visitor: &Visitor, editor: &Editor, site: &str, goods: &SupplierReturn) -> Result<(), Reject> {
    let (item, node) = (goods.stock_key.clone().unwrap_or_default().item, site.to_owned());
    let level = visitor.desk.readers.read(move |connection| Ok(stock::level(connection, &item, &node)?)).await?;
    let there = level.map_or(0, |level| match goods.condition() {
        Condition::Damaged => level.units.damaged,
        Condition::Quarantined => level.units.quarantined,
        _ => level.units.sellable.max(0),
    });
    if goods.quantity <= there {
        return Ok(());
    }
    let message = say::only(&visitor.locale.site(site), there, editor.get(&CONDITION));
    Err(editor.blame(&QUANTITY, Reject::new(Reason::InsufficientOnHand, message)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    visitor.may(REVERSE_RECEIPT)?;
    let choices = Choices::load(&visitor).await?;
    let own = choices.sites.iter().find(|site| **site == choices.order.node).or(choices.sites.first());
    let editor = Editor::new(&visitor.locale).with(&choices.site_field(), own.cloned().unwrap_or_default());
    choices.page(&visitor, &editor).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(GET)?;
    visitor.may(REVERSE_RECEIPT)?;
    let (choices, editor) = (Choices::load(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    let send = async {
        let (site, goods) = choices.read(&editor)?;
        check_stock(&visitor, &editor, &site, &goods).await?;
        decisions::send(&visitor.client(), &site, &form.request()?, About::SupplierReturn(goods)).await?;
        Ok::<_, Reject>(decisions::sent(&visitor.locale, &site))
    };
    match send.await {
        Ok(sent) => Ok(visitor.finish(&link(&choices.order.purchase_order_id), Ok(sent))),
        Err(reject) => {
            editor.refuse(reject);
            choices.page(&visitor, &editor).await
        }
    }
}

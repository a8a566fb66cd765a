//! A barcode that stands for several items or packs, and the choice of the one that keeps it.

use std::collections::BTreeMap;

use kit::store::{Connection, params};
use kit::web::page::redirect;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Head, Reply, card, post_form, row};
use maud::html;
use stockmesh_office_proto::v1::{FieldEdit, ProductEdit, SubmitProductChangeRequest};
use stockmesh_types::Reject;
use stockmesh_types::gtin::lookup_code;

use super::review::{self, edit};
use super::{components, item};
use crate::items;

pub const ADDRESS: &str = "/items/barcode";

/// One place where the code is written.
struct Holder {
    product_id: String,
    name: String,
    item: String,
    field: String,
    /// The code in the length that it has there.
    code: String,
    /// The field's codes.
    listed: String,
}

impl Holder {
    fn key(&self) -> String {
        format!("{} {} {}", self.item, self.field, self.code)
    }
}

async fn holders(visitor: &Visitor) -> Result<Vec<Holder>, Reject> {
    let wanted = lookup_code(visitor.query.get("code").trim());
    let read = move |connection: &Connection| {
        let skus: Vec<String> = connection.all("SELECT item FROM item_barcode WHERE code = ?1", params![wanted])?;
        let mut found = Vec::new();
        for item in skus {
            let product = components::find(connection, "", &item)?;
            let Some(variant) = product.variant(&item) else { continue };
            for scan in variant.scan_codes().into_iter().filter(|scan| lookup_code(&scan.code) == wanted) {
                let field =
                    if scan.pack.is_empty() { "barcodes".into() } else { format!("pack_barcodes.{}", scan.pack) };
                let (name, listed) = (product.name_of(variant), variant.values.get(&field).to_owned());
                let (product_id, item) = (product.id.clone(), item.clone());
                found.push(Holder { product_id, name, item, field, code: scan.code, listed });
            }
        }
        Ok(found)
    };
    visitor.desk.readers.read(read).await
}

fn here(visitor: &Visitor) -> String {
    address(ADDRESS, &[("code", visitor.query.get("code"))])
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW)?;
    let (holders, approvers) = (holders(&visitor).await?, review::approvers_of(&visitor, "barcodes").await?);
    let may_choose = holders.len() > 1 && visitor.client().may(items::SUBMIT);
    let rows = html! { ul.rows { @for holder in &holders {
        @let keep = post_form(&here(&visitor), &[("keep", holder.key().as_str())], html! { button { "Keep it on " (visitor.locale.sku(&holder.item)) } });
        @let note = format!("{} · {}: {}", visitor.locale.sku(&holder.item), components::label(&holder.field), holder.code);
        (row(html! { a href=(item::variant_link(&holder.item)) { (holder.name) } }, note, html! { @if may_choose { (keep) } }))
    } } };
    let line = match holders.len() {
        0 => "No item has this barcode.".to_owned(),
        1 => "One item has this barcode, as it should be.".to_owned(),
        _ if !may_choose => "A merchandiser, planner or buyer chooses the item that keeps it.".to_owned(),
        _ if approvers.is_empty() => "Choose the item that keeps it. The others lose it at once.".to_owned(),
        _ => format!("Choose the item that keeps it. A second person must approve for {approvers}."),
    };
    let head = Head::new(format!("Barcode {}", visitor.query.get("code"))).line(line);
    Ok(visitor.page(head, html! { @if !holders.is_empty() { (card("Items with this barcode", rows)) } }))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(items::SUBMIT)?;
    let holders = holders(&visitor).await?;
    let Some(kept) = holders.iter().find(|holder| holders.len() > 1 && holder.key() == form.get("keep")) else {
        return Ok(redirect(&here(&visitor)));
    };
    let mut edits: BTreeMap<String, Vec<FieldEdit>> = BTreeMap::new();
    for Holder { product_id, item, field, listed, .. } in &holders {
        let is_kept = |code: &str| (item, field, code) == (&kept.item, &kept.field, kept.code.as_str());
        let left: Vec<&str> =
            listed.lines().filter(|code| is_kept(code) || lookup_code(code) != lookup_code(&kept.code)).collect();
        edits.entry(product_id.clone()).or_default().push(edit(item, field, &left.join("\n")));
    }
    let products = edits.into_iter().map(|(product_id, edits)| ProductEdit { product_id, base_version: None, edits });
    let reason = format!("The barcode {} belongs to {}", kept.code, kept.item);
    let request = SubmitProductChangeRequest { reason, products: products.collect(), ..Default::default() };
    Ok(match review::send(&visitor, form.request()?, request).await {
        Ok(change) => review::finish(&visitor, &change, &here(&visitor)),
        Err(reject) => visitor.finish(&here(&visitor), Err(reject)),
    })
}

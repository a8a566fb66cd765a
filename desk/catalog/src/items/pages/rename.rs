//! The form that gives a published variant a new SKU.

use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, card, post_form};
use maud::html;
use stockmesh_desk_core::items::{Product, SKU, Variant};
use stockmesh_office_proto::v1::{ProductChange, ProductEdit, SubmitProductChangeRequest};
use stockmesh_types::{ItemId, Reason, Reject};

use super::item;
use super::review::{self, edit};
use crate::items;

pub const ADDRESS: &str = "/items/rename";

const NEW_SKU: Field = Field::text(SKU, "New SKU").max_length(64);

async fn find(visitor: &Visitor) -> Result<(Product, Variant), Reject> {
    let product = item::find(visitor).await?;
    let variant = product.variant(visitor.query.get("item").trim()).cloned();
    let variant =
        variant.ok_or_else(|| Reject::new(Reason::MissingField, "open the variant that you want to rename"))?;
    Ok((product, variant))
}

async fn page(visitor: &Visitor, product: &Product, variant: &Variant, editor: Editor) -> Reply {
    let approvers = review::approvers_of(visitor, SKU).await?;
    let (consequence, button) = review::announcement(&visitor.locale, &editor, &approvers, "Rename");
    let fields = html! { div.body {
        (editor.field(&NEW_SKU))
        p.quiet {
            "Its stock, prices and history stay with it. " (variant.sku()) " still finds it, and labels that are printed already still scan. "
            "Leave the SKU as it is in your web shop. " (consequence)
        }
        div { button.main { (button) } }
    } };
    let form = post_form(&address(ADDRESS, &[("item", variant.item.as_str())]), &[], card("SKU", fields));
    let head = Head::new(format!("Rename {}", variant.sku())).line(product.name_of(variant));
    Ok(visitor.page(head, html! { div.narrow { (form) } }))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SUBMIT)?;
    let (product, variant) = find(&visitor).await?;
    page(&visitor, &product, &variant, Editor::new(&visitor.locale).with(&NEW_SKU, variant.sku())).await
}

async fn rename(visitor: &Visitor, form: &Form, product_id: &str, item: &str) -> Result<ProductChange, Reject> {
    let sku = Editor::submitted(&visitor.locale, form).text(&NEW_SKU)?;
    let why = "a SKU has no spaces. Use letters, digits and . _ - /, and begin with a letter or digit";
    ItemId::check(&sku).map_err(|reject| Reject::new(reject.reason, why))?;
    let edits = vec![edit(item, SKU, &sku)];
    let products = vec![ProductEdit { product_id: product_id.to_owned(), base_version: None, edits }];
    review::send(visitor, form.request()?, SubmitProductChangeRequest { products, ..Default::default() }).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(items::SUBMIT)?;
    let (product, variant) = find(&visitor).await?;
    match rename(&visitor, &form, &product.id, &variant.item).await {
        Ok(change) => Ok(review::finish(&visitor, &change, &item::variant_link(&variant.item))),
        Err(reject) => {
            let editor = Editor::retry(&visitor.locale, Some((&form, &reject.field(SKU))));
            page(&visitor, &product, &variant, editor).await
        }
    }
}

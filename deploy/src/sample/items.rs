//! Enters the sample's products into the item master, and prices them.
//!
//! Must not know: stock.

use stockmesh_office_proto::v1::product_service_client::ProductServiceClient;
use stockmesh_office_proto::v1::{
    AddPictureRequest, Category, DecideProductChangeRequest, FieldEdit, GetProductChangeRequest, ProductChangeState,
    ProductEdit, SetCategoryRequest, SubmitProductChangeRequest,
};
use stockmesh_proto::coordinator::v1::RangeItemsRequest;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{ChangePricesRequest, Price, PriceStep};
use stockmesh_service::Cluster;
use stockmesh_types::Reason;

use super::catalog::{BUNDLES, CATEGORIES, Item, OWN_BRAND};
use super::company::SITES;
use super::progress::unless_done;
use super::{CURRENCY, Shop, pictures};

/// An empty `sku` edits the product, or all its variants.
fn edit(sku: &str, field: &str, value: &str) -> FieldEdit {
    FieldEdit { item: sku.into(), field: field.into(), value: value.into() }
}

fn product(id: &str, edits: Vec<FieldEdit>) -> ProductEdit {
    ProductEdit { product_id: id.to_lowercase(), base_version: None, edits }
}

/// A typical heading of the Harmonized System for a category.
fn customs_code(category: &str) -> &'static str {
    match category {
        "knitwear" => "611011",
        "trousers" => "620342",
        "dresses" => "620442",
        "coats" => "620140",
        "accessories" => "611780",
        _ => "610910",
    }
}

/// Stores the pictures of one style's items, and returns its product.
async fn describe(shop: &Shop, items: &[Item]) -> anyhow::Result<ProductEdit> {
    let style = items[0].style;
    let description = format!("{} by {}. Wash at 30 °C, and dry flat.", style.name, style.brand);
    let mut edits = vec![
        edit("", "name", style.name),
        edit("", "description", &description),
        edit("", "brand", style.brand),
        edit("", "category", style.category),
        edit("", "options", if style.sizes.is_empty() { "Colour" } else { "Colour\nSize" }),
    ];
    let mut picture_ids = Vec::new();
    for of_colour in items.chunk_by(|a, b| a.colour == b.colour) {
        let (colour, rgb) = of_colour[0].colour;
        let request = AddPictureRequest { content: pictures::png(style.outline, rgb)? };
        let picture_id = call!(shop.owner.desk, ProductServiceClient, add_picture, request)?.picture_id;
        for item in of_colour {
            let tax_class = if item.is_zero_rated() { "zero" } else { "" };
            let values = [
                ("option.Colour", colour),
                ("option.Size", item.size),
                ("barcodes", item.barcode.as_str()),
                ("picture", picture_id.as_str()),
                ("tax_class", tax_class),
            ];
            let given = values.into_iter().filter(|(_, value)| !value.is_empty());
            edits.extend(given.map(|(field, value)| edit(&item.sku, field, value)));
        }
        picture_ids.push(picture_id);
    }
    edits.push(edit("", "pictures", &picture_ids.join("\n")));
    edits.push(edit("", "weight_grams", &style.grams.to_string()));
    edits.extend([edit("", "customs_code", customs_code(style.category)), edit("", "origin", "PT")]);
    edits.push(edit("", "status", "active"));
    Ok(product(style.code, edits))
}

/// Submits a change, which then waits for approval. Returns its id.
async fn submit(shop: &Shop, desk: &Cluster, reason: &str, products: Vec<ProductEdit>) -> anyhow::Result<String> {
    let request = SubmitProductChangeRequest {
        request_id: shop.request_id(reason),
        reason: reason.into(),
        products,
        ..Default::default()
    };
    call!(desk, ProductServiceClient, submit_product_change, request)?;
    Ok(request.request_id)
}

/// Submits and approves a change, and waits for its effect.
async fn apply(shop: &Shop, reason: &str, products: Vec<ProductEdit>) -> anyhow::Result<()> {
    let change_id = submit(shop, &shop.owner.desk, reason, products).await?;
    let request = DecideProductChangeRequest { change_id: change_id.clone(), approve: true };
    unless_done(call!(shop.sam.desk, ProductServiceClient, decide_product_change, request), Reason::StepTaken)?;
    let request = GetProductChangeRequest { change_id, ..Default::default() };
    let outcomes = shop
        .progress
        .eventually(async || {
            let answer = call!(shop.owner.desk, ProductServiceClient, get_product_change, request)?;
            let state = answer.change.unwrap_or_default().state();
            anyhow::ensure!(state == ProductChangeState::Done, "the change {reason:?} is still {state:?}");
            Ok(answer.outcomes)
        })
        .await?;
    for outcome in outcomes {
        anyhow::ensure!(outcome.problem.is_empty(), "{} is refused: {}", outcome.product_id, outcome.problem);
    }
    Ok(())
}

pub(super) async fn publish(shop: &Shop) -> anyhow::Result<()> {
    for (id, parent, name) in CATEGORIES {
        let category =
            Category { category_id: id.into(), parent_id: parent.into(), name: name.into(), ..Default::default() };
        let request = SetCategoryRequest { category: Some(category), remove: false };
        call!(shop.owner.desk, ProductServiceClient, set_category, request)?;
    }
    let mut products = Vec::new();
    for items in shop.items.chunk_by(|a, b| a.style.code == b.style.code) {
        products.push(describe(shop, items).await?);
    }
    apply(shop, "The opening range", products).await?;
    for site in SITES.map(|site| site.id) {
        let items = shop.items.iter().map(|item| item.sku.clone()).collect();
        let request =
            RangeItemsRequest { request_id: shop.request_id(&format!("range of {site}")), node: site.into(), items };
        call!(shop.sam.coordinator, NetworkServiceClient, range_items, request)?;
    }
    let bundles = BUNDLES.map(|(sku, name, _, parts)| {
        let mut edits = vec![edit("", "name", name), edit("", "brand", OWN_BRAND), edit("", "category", "accessories")];
        edits.extend([edit(sku, "parts", parts), edit(sku, "status", "active")]);
        product(sku, edits)
    });
    apply(shop, "Gift sets", bundles.into()).await
}

/// Prices include VAT, at the rate of the item's tax class.
pub(super) async fn set_prices(shop: &Shop) -> anyhow::Result<()> {
    // With a past, reductions have a lowest price of 30 days.
    let from_date = shop.today.plus_days(-420).to_string();
    let price = |sku: &str, each_minor| Price {
        item: sku.into(),
        currency_code: CURRENCY.into(),
        from_date: from_date.clone(),
        taxes_inside: true,
        steps: vec![PriceStep { from_quantity: 1, each_minor }],
        ..Price::default()
    };
    let mut prices: Vec<_> = shop.items.iter().map(|item| price(&item.sku, item.style.price)).collect();
    prices.extend(BUNDLES.map(|(sku, _, each_minor, _)| price(sku, each_minor)));
    let reason = "The opening prices".into();
    let request = ChangePricesRequest { request_id: shop.request_id("prices"), reason, prices, ..Default::default() };
    call!(shop.desk, PriceServiceClient, change_prices, request).map(drop)
}

/// Leaves a change for the first owner to approve.
pub(super) async fn request_change(shop: &Shop) -> anyhow::Result<()> {
    let edits = vec![edit("", "name", "Recycled rain jacket"), edit("", "weight_grams", "470")];
    submit(shop, &shop.sam.desk, "The maker has changed the fabric", vec![product("RAIN", edits)]).await.map(drop)
}

//! Tests sending products to the fake Medusa.

use serde_json::{Value, json};
use stockmesh_pricing::Price;
use stockmesh_proto::desk::v1 as wire;
use stockmesh_types::{BusinessDate, Currency};

use super::fake::Shared;
use super::tests::{open, with};
use super::{CatalogSettings, ListedVariant, Listing, Shop, ShopError};

/// A hoodie in sizes, each with its price in pence.
fn hoodie(sizes: &[(&str, Option<i64>)]) -> Listing {
    let variant = |&(size, minor): &(&str, Option<i64>)| {
        let sku = format!("HOOD-{size}");
        let price = minor.map(|each_minor| {
            let (item, steps) = (sku.clone(), vec![wire::PriceStep { from_quantity: 1, each_minor }]);
            let price =
                wire::Price { item, currency_code: "GBP".into(), taxes_inside: true, steps, ..wire::Price::default() };
            Price::read(&price, BusinessDate::from_days(0)).unwrap()
        });
        ListedVariant { sku, options: vec![("Size".into(), size.into())], price, ..ListedVariant::default() }
    };
    Listing {
        product_id: "HOOD_1".into(),
        title: "Hoodie".into(),
        description: String::new(),
        brand: String::new(),
        category: String::new(),
        pictures: Vec::new(),
        currency: Currency::new("GBP").unwrap(),
        variants: sizes.iter().map(variant).collect(),
    }
}

async fn put(shop: &dyn Shop, listing: &Listing) -> Result<(), ShopError> {
    let settings = CatalogSettings { currency: "GBP".into(), sales_channel: None, shipping_profile: None };
    shop.put_product(listing, &settings).await
}

/// The shop's only product, and the amounts of each of its variants.
fn only(fake: &Shared) -> (Value, Value) {
    let products = with(fake, |fake| fake.catalog.products.clone());
    assert_eq!(products.len(), 1, "{products:?}");
    let amounts = |variant: &Value| -> Value {
        variant["prices"].as_array().unwrap().iter().map(|price| price["amount"].clone()).collect()
    };
    (products[0].clone(), products[0]["variants"].as_array().unwrap().iter().map(amounts).collect())
}

#[tokio::test]
async fn a_product_is_created_once_and_is_on_sale_only_with_a_price() {
    let (fake, shop, _stop) = open().await;
    put(&shop, &hoodie(&[("S", None)])).await.unwrap();
    assert!(with(&fake, |fake| fake.catalog.products.is_empty()));

    let first = hoodie(&[("S", Some(3_950)), ("M", None)]);
    with(&fake, |fake| fake.loses = "products");
    assert!(matches!(put(&shop, &first).await, Err(ShopError::Silent(_))));
    put(&shop, &first).await.unwrap();
    let (product, amounts) = only(&fake);
    assert_eq!(amounts, json!([[39.5]]));
    assert_eq!(
        [&product["status"], &product["handle"], &product["shipping_profile_id"]],
        ["published", "hood-1", "sp_1"]
    );

    put(&shop, &hoodie(&[("S", Some(2_950)), ("M", Some(4_150))])).await.unwrap();
    assert_eq!(only(&fake).1, json!([[29.5], [41.5]]));
    put(&shop, &hoodie(&[("S", None), ("M", None)])).await.unwrap();
    let (product, amounts) = only(&fake);
    assert_eq!((product["status"].as_str(), amounts), (Some("draft"), json!([[], []])));
}

#[tokio::test]
async fn a_product_of_the_shop_keeps_what_the_desk_has_nothing_for() {
    let (fake, shop, _stop) = open().await;
    let prices = json!([{ "id": "p1", "currency_code": "gbp", "amount": 9 }, { "id": "p2", "currency_code": "eur", "amount": 11 }]);
    let variants = json!([{ "id": "v1", "sku": "HOOD-S", "prices": prices }]);
    let own = json!({ "id": "own", "status": "published", "description": "Warm", "options": [], "variants": variants });
    with(&fake, |fake| fake.catalog.products.push(own));
    put(&shop, &hoodie(&[("S", None)])).await.unwrap();
    let (product, amounts) = only(&fake);
    assert_eq!([&product["title"], &product["description"], &product["status"]], ["Hoodie", "Warm", "published"]);
    assert_eq!(amounts, json!([[9, 11]]));

    let outcome = put(&shop, &hoodie(&[("S", Some(3_950)), ("M", Some(3_950))])).await;
    assert!(matches!(&outcome, Err(ShopError::Refused(why)) if why.contains("HOOD-M")), "{outcome:?}");
    assert_eq!(only(&fake).1, json!([[11, 39.5]]), "the price in euros stays");
    put(&shop, &hoodie(&[("S", None)])).await.unwrap();
    assert_eq!(only(&fake).1, json!([[11]]), "a withdrawn price is taken back");
}

#[tokio::test]
async fn a_price_without_tax_is_refused_by_a_shop_whose_prices_include_it() {
    let (fake, shop, _stop) = open().await;
    let mut listing = hoodie(&[("S", Some(3_950))]);
    listing.variants[0].price.as_mut().unwrap().taxes_inside = false;
    let outcome = put(&shop, &listing).await;
    assert!(matches!(&outcome, Err(ShopError::Refused(why)) if why.contains("excludes tax")), "{outcome:?}");
    assert!(with(&fake, |fake| fake.catalog.products.is_empty()));
}

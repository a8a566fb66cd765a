//! The follower, the sites' pages, the shops' queue and the feed, against the tables.

use crate::CAPABILITIES;
use desk_catalog::items;
use kit::store::{Connection, Store, columns, params};
use prost::Message;
use serde_json::json;
use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::{ResendProductsRequest, SetProductFeedRequest};
use stockmesh_pricing::Market;
use stockmesh_proto::coordinator::v1::TaxRateTable;
use stockmesh_proto::desk::v1::{Price, PriceStep};
use stockmesh_types::{BusinessDate, Currency, Principal};
use tempfile::TempDir;

use super::listing::Lister;
use super::{feed, follow, shops, sites, status};
use crate::shops::port::{Listing, ShopError};

const SHOP: &str = "web";

fn open() -> (Store, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
    sites::begin_epoch(store.connection(), "first").unwrap();
    (store, dir)
}

fn day(date: &str) -> BusinessDate {
    BusinessDate::parse(date).unwrap()
}

/// Stores a product with one variant in size M, whose SKU is the product's id.
fn put(connection: &Connection, id: &str, name: &str, status: &str) {
    let changed = items::last_changed(connection).unwrap() + 1;
    let fields = json!({ "name": name, "options": "Size" }).to_string();
    let row = columns! {
        product_id: id, version: changed, name, name_key: "", brand: "", category_id: "", status, variants: 1, fields, changed,
    };
    connection.upsert("item_product", &["product_id"], row).unwrap();
    let fields = json!({ "status": status, "option.Size": "M", "barcodes": "4006381333931" }).to_string();
    let row = columns! { item: id, name, status: "active", list_page: 0, product_id: id, place: 0, lifecycle: status, fields };
    connection.upsert("catalog_item", &["item"], row).unwrap();
}

fn put_price(connection: &Connection, item: &str, each_minor: i64, from: &str, until: &str) {
    let price = Price {
        item: item.into(),
        currency_code: "GBP".into(),
        from_date: from.into(),
        until_date: until.into(),
        steps: vec![PriceStep { from_quantity: 1, each_minor }],
        ..Price::default()
    };
    let history: i64 = connection.one("SELECT count(*) + 1 FROM price", params![]).unwrap();
    let last_day = if until.is_empty() { i64::MAX } else { day(until).days() };
    let (first_day, details) = (day(from).days(), price.encode_to_vec());
    let row = columns! { item, channel: "", currency: "GBP", first_day, last_day, details, history, withdrawn: false };
    connection.insert("price", row).unwrap();
}

fn catch_up(connection: &Connection, today: &str) {
    while let Some(changes) = follow::read(connection, day(today).days()).unwrap() {
        follow::apply(connection, &changes, 1).unwrap();
    }
}

fn listing(connection: &Connection, id: &str, today: &str) -> Listing {
    let market = Market { channel: SHOP, currency: Currency::new("GBP").unwrap(), day: day(today) };
    Lister::new(connection, market, None).unwrap().listing(id).unwrap()
}

/// Sends what is due to a shop that refuses BAD, and returns each product with its price.
fn send(connection: &Connection, today: &str, now_ms: i64) -> Vec<String> {
    let mut sent = Vec::new();
    for queued in shops::due(connection, SHOP, now_ms).unwrap() {
        let listing = listing(connection, &queued.product_id, today);
        let outcome = if queued.product_id == "BAD" { Err(ShopError::Refused("no".into())) } else { Ok(()) };
        shops::settle(connection, SHOP, &queued, &listing, &outcome, now_ms).unwrap();
        let minor = listing.variants[0].price.as_ref().map_or(0, |price| price.each_minor(1));
        sent.push(format!("{} {minor}", queued.product_id));
    }
    sent
}

#[test]
fn a_dated_price_is_sent_when_it_begins_and_when_it_has_ended() {
    let (store, _dir) = open();
    let connection = store.connection();
    shops::begin_sweep(connection, SHOP, "", 0).unwrap();
    put(connection, "MUG", "Mug", "active");
    put_price(connection, "MUG", 900, "2027-01-01", "");
    put_price(connection, "MUG", 700, "2027-01-03", "2027-01-04");
    let sent = ["2027-01-01", "2027-01-02", "2027-01-03", "2027-01-04", "2027-01-06"].map(|today| {
        catch_up(connection, today);
        send(connection, today, 10).join(",")
    });
    assert_eq!(sent, ["MUG 900", "", "MUG 700", "", "MUG 900"]);
}

#[test]
fn a_bundle_leaves_the_shop_when_a_part_ends() {
    let ((store, _dir), today) = (open(), "2027-01-01");
    let connection = store.connection();
    shops::begin_sweep(connection, SHOP, "", 0).unwrap();
    put(connection, "SET", "Set", "active");
    put_price(connection, "SET", 900, today, "");
    let rows = "UPDATE catalog_item SET fields = '{\"parts\":\"MUG=1\",' || substr(fields, 2) WHERE item = 'SET'; \
                INSERT INTO item_part (bundle, part, place, units) VALUES ('SET', 'MUG', 0, 1);";
    connection.execute_batch(rows).unwrap();
    for (status, set) in [("active", "SET 900"), ("ended", "SET 0"), ("active", "SET 900")] {
        put(connection, "MUG", "Mug", status);
        catch_up(connection, today);
        assert_eq!(send(connection, today, 10), ["MUG 0", set]);
    }
}

#[test]
fn a_refusal_blocks_no_other_product_and_is_a_problem_until_it_is_sent_again() {
    let ((store, _dir), today) = (open(), "2027-01-01");
    let connection = store.connection();
    for id in ["BAD", "MUG", "TEA"] {
        put(connection, id, id, "active");
    }
    put(connection, "NEW", "Secret", "draft");
    put_price(connection, "MUG", 900, today, "");
    catch_up(connection, today);
    // The shop is switched on later.
    shops::begin_sweep(connection, SHOP, "", 5).unwrap();
    shops::sweep(connection, SHOP, 5).unwrap();
    assert_eq!(send(connection, today, 10), ["BAD 0", "MUG 900", "TEA 0"]);
    let found = status::of_shop(connection, SHOP, "").unwrap();
    assert_eq!((found.current, found.pending, found.unpriced, found.refused, found.sending_all), (1, 0, 1, 1, false));
    assert_eq!(shops::problems(connection, 10).unwrap().len(), 1);
    let retries = [11, 100_000, 1_000_000, 10_000_000, 100_000_000].map(|now_ms| send(connection, today, now_ms).len());
    assert_eq!(retries, [0, 1, 1, 1, 0]);

    let request = ResendProductsRequest { shop: SHOP.into(), product_id: "BAD".into() };
    shops::resend(connection, &Principal::parse("user/mel").unwrap(), &request, 20).unwrap();
    assert!(shops::problems(connection, 20).unwrap().is_empty());
    let queued = shops::due(connection, SHOP, 20).unwrap().remove(0);
    shops::enqueue(connection, SHOP, "BAD", 21).unwrap();
    shops::settle(connection, SHOP, &queued, &listing(connection, "BAD", today), &Ok(()), 22).unwrap();
    assert_eq!(status::of_shop(connection, SHOP, "BAD").unwrap().pending, 1, "a change during sending is sent too");
}

#[test]
fn a_site_gets_each_change_once_and_starts_over_after_a_restore() {
    let ((store, _dir), today) = (open(), "2027-01-01");
    let connection = store.connection();
    put(connection, "MUG", "Mug", "active");
    put(connection, "NEW", "Secret", "draft");
    catch_up(connection, today);
    let first = sites::changed(connection, "").unwrap();
    assert_eq!((first.start_over, first.more, first.items.len()), (true, false, 1));
    assert_eq!([&first.items[0].name, &first.items[0].options[0].value], ["Mug", "M"]);
    put(connection, "MUG", "Mug", "ended");
    catch_up(connection, today);
    let ended = sites::changed(connection, &first.position).unwrap();
    assert_eq!(ended.items.iter().map(|item| item.ended).collect::<Vec<_>>(), [true]);
    put(connection, "MUG", "Mug", "ended");
    catch_up(connection, today);
    let same = sites::changed(connection, &ended.position).unwrap();
    assert!(!same.start_over && same.items.is_empty() && same.removed.is_empty(), "{same:?}");

    let rename = |name: &str| {
        put(connection, "MUG", name, "active");
        catch_up(connection, today);
    };
    let after_backup = connection.transaction().unwrap();
    rename("Cup");
    let lost = sites::changed(connection, &first.position).unwrap();
    assert_eq!(lost.items[0].name, "Cup");
    drop(after_backup);
    sites::begin_epoch(connection, "second").unwrap();
    rename("Beaker");
    assert!(sites::changed(connection, &lost.position).unwrap().start_over);
    assert!(!sites::changed(connection, &first.position).unwrap().start_over);
}

#[test]
fn a_feed_has_ids_that_google_takes_and_says_when_goods_have_no_identifier() {
    let ((store, _dir), today) = (open(), "2027-01-01");
    let connection = store.connection();
    let entry = |sku: &str, barcode: &str| {
        put(connection, sku, "Mug", "active");
        put_price(connection, sku, 950, today, "");
        let mut listing = listing(connection, sku, today);
        listing.variants[0].barcode = barcode.to_owned();
        feed::entry("https://shop.example/{sku}", &listing, &listing.variants[0], true).unwrap()
    };
    let value =
        |entry: &str, name: &str| Some(entry.split_once(&format!("<g:{name}>"))?.1.split('<').next()?.to_owned());
    let fits = "M".repeat(50);
    let entries = [entry(&fits, "4006381333931"), entry(&format!("{fits}-1"), ""), entry(&format!("{fits}-2"), "")];
    for name in ["id", "item_group_id"] {
        let ids = entries.each_ref().map(|entry| value(entry, name).unwrap());
        assert!(ids[0] == fits && ids[1] != ids[2] && ids.iter().all(|id| id.len() == 50), "{ids:?}");
    }
    assert_eq!([0, 1].map(|at| value(&entries[at], "identifier_exists")), [None, Some("no".to_owned())]);
}

#[test]
fn a_feed_adds_the_vat_of_its_currency_s_country_to_a_price_without_tax() {
    let ((store, _dir), today) = (open(), "2027-01-01");
    put(store.connection(), "MUG", "Mug", "active");
    put_price(store.connection(), "MUG", 1_000, today, "");
    let rows = ["GB", "DE"].into_iter().flat_map(|code| usual_rates::country(code).unwrap().rates()).collect();
    let (table, day) = (TaxRateTable { rows }, BusinessDate::parse(today).unwrap());
    for (currency, class, taxes_inside, shown_minor) in [
        ("GBP", "", false, 1_200),
        ("GBP", "", true, 1_000),
        ("EUR", "reduced", false, 1_070),
        ("USD", "", false, 1_000),
    ] {
        let mut variant = listing(store.connection(), "MUG", today).variants.remove(0);
        (variant.tax_class, variant.price.as_mut().unwrap().taxes_inside) = (class.into(), taxes_inside);
        feed::add_vat(&mut variant, &feed::vat_rates(&table, "GB", Currency::new(currency).unwrap(), day)).unwrap();
        assert_eq!(variant.price.unwrap().each_minor(1), shown_minor, "{currency} {class}");
    }
}

#[test]
fn a_feed_lists_only_priced_items_and_text_stays_text() {
    let ((store, _dir), today) = (open(), "2027-01-01");
    let connection = store.connection();
    put(connection, "MUG", "Mug </item>\u{7} & co", "active");
    let entry = || {
        let listing = listing(connection, "MUG", today);
        feed::entry("https://shop.example/{handle}?a=1&sku={sku}", &listing, &listing.variants[0], false)
    };
    assert_eq!(entry(), None);
    put_price(connection, "MUG", 950, today, "");
    let entry = entry().unwrap();
    for part in [
        "<g:title>Mug &lt;/item&gt; &amp; co, M<",
        "<g:link>https://shop.example/mug?a=1&amp;sku=MUG<",
        "<g:item_group_id>MUG<",
        "<g:price>9.50 GBP<",
        "<g:availability>out_of_stock<",
        "<g:gtin>4006381333931<",
        "<g:size>M<",
    ] {
        assert!(entry.contains(part), "{part} in {entry}");
    }
    let (request_id, channel, currency_code) = ("1".to_owned(), SHOP.to_owned(), "GBP".to_owned());
    let link = "https://shop.example/".to_owned();
    let request = SetProductFeedRequest { request_id, channel, currency_code, link, renew: false, remove: false };
    assert!(
        feed::set(connection, &Principal::parse("user/mel").unwrap(), request).is_err(),
        "the link names no product"
    );
}

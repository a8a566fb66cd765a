//! Tests of a stored shop's life, its matches and its webhooks, without a shop.

use crate::CAPABILITIES;
use desk_orders::orders::shop_sync::tables;
use kit::config::Config;
use kit::store::{Connection, Stop, params};
use kit::testing::{History, config_of};
use kit::web::Selection;
use stockmesh_desk_core::shop_setup::SCOPES;
use stockmesh_office_proto::v1::{ShopifyLocation, ShopifySettings};
use stockmesh_types::{MINUTE_MS, Principal};

use super::actions::{self, Command};
use super::{check, products, webhooks};
use crate::shops::matches::{self, Variant};
use crate::shops::port::setup::{Location, Profile};
use crate::shops::port::shopify::webhooks::{Event, event, is_signed};
use crate::shops::stored::{Account, Phase};

struct Office {
    file: Connection,
    config: Config,
    _history: History,
}

/// The message of a refusal; empty: there was none.
fn refusal<T>(outcome: Result<T, Stop>) -> String {
    match outcome {
        Ok(_) => String::new(),
        Err(Stop::Reject(reject)) => reject.message,
        Err(Stop::Fault(fault)) => panic!("{fault}"),
    }
}

impl Office {
    /// With the draft `tea`.
    fn new() -> Self {
        let items = "INSERT INTO catalog_item (item, name) VALUES ('MUG', 'Mug'), ('POT', 'Pot'), ('TIN', 'Tin'); \
                     INSERT INTO item_barcode (code, item) VALUES ('04006381333931', 'MUG'), ('P1', 'POT');";
        let history = History::of(CAPABILITIES, items);
        let config = config_of(
            "listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n[shopify]\nredirect = \"http://127.0.0.1:1\"",
            CAPABILITIES,
        );
        let office = Self { file: history.open(), config, _history: history };
        assert_eq!(office.add("", "tea.myshopify.com"), "");
        office
    }

    fn add(&self, name: &str, domain: &str) -> String {
        let locations =
            vec![Location { id: "gid://shopify/Location/1".into(), name: "Main".into(), fulfills_online_orders: true }];
        let profile = Profile {
            currency_code: "GBP".into(),
            scopes: SCOPES.map(String::from).into(),
            locations,
            ..Profile::default()
        };
        let draft = Account { name: name.into(), domain: domain.into(), profile, ..Account::default() };
        refusal(actions::add(&self.file, &self.config, &Principal::insecure(), draft))
    }

    fn run(&self, name: &str, command: Command) -> String {
        refusal(actions::apply(&self.file, &self.config, &Principal::insecure(), name, command))
    }

    fn save(&self, name: &str, revision: u64, prefix: &str, site: &str) -> String {
        let locations = vec![ShopifyLocation { id: "1".into(), site: site.into(), ..Default::default() }];
        self.run(
            name,
            Command::Save {
                revision,
                settings: Box::new(ShopifySettings { prefix: prefix.into(), locations, ..Default::default() }),
            },
        )
    }

    fn tea(&self) -> Account {
        actions::find(&self.file, "tea").unwrap()
    }

    fn preview_and_start(&self) {
        let mut tea = self.tea();
        tea.status.previewed = tea.revision;
        tea.put(&self.file).unwrap();
        assert_eq!(self.run("tea", Command::Start { revision: tea.revision }), "");
    }
}

#[test]
fn settings_take_effect_only_after_their_own_preview() {
    let office = Office::new();
    assert_eq!(office.save("tea", 1, "", "leeds"), "");
    assert!(office.save("tea", 1, "", "york").contains("meanwhile"));
    assert!(office.run("tea", Command::Start { revision: 2 }).contains("preview"));
    office.preview_and_start();
    assert!(office.save("tea", 3, "T-", "york").contains("stays TEA-"));
    assert_eq!(office.save("tea", 3, "", "york"), "");
    assert!(office.run("tea", Command::Start { revision: 4 }).contains("preview"));
    assert_eq!(office.tea().in_force.locations[0].site, "leeds");
    office.preview_and_start();
    assert_eq!([office.tea().retired, office.tea().in_force].map(|of| of.locations[0].site.clone()), ["leeds", "york"]);
}

#[test]
fn two_shops_share_no_address_name_or_prefix() {
    let office = Office::new();
    office.save("tea", 1, "", "leeds");
    office.preview_and_start();
    assert!(office.add("other", "tea.myshopify.com").contains("connected already, as tea"));
    assert!(office.add("tea", "cups.myshopify.com").contains("another shop has the name"));
    assert_eq!(office.add("", "cups.myshopify.com"), "");
    assert_eq!(office.save("cups", 1, "TEA-", "leeds"), "shop tea has this prefix already");
}

#[test]
fn an_item_has_one_variant_and_a_sku_outranks_a_barcode() {
    let Office { file, .. } = &Office::new();
    let variants = [("1", "", "4006381333931"), ("2", "MUG", ""), ("3", "MUG", ""), ("4", "x", "P1"), ("5", "y", "")];
    let variants = variants.map(|(id, sku, code)| Variant {
        variant_id: id.into(),
        sku: sku.into(),
        barcode: code.into(),
        ..Variant::default()
    });
    matches::put(file, "tea", variants.to_vec(), 1).unwrap();
    assert!(matches::put(file, "tea", variants.to_vec(), 2).unwrap().is_empty());
    let kinds: Vec<String> = file.all("SELECT kind FROM shop_variant ORDER BY variant_id", params![]).unwrap();
    assert_eq!(kinds, ["duplicate", "sku", "duplicate", "barcode", "unknown"]);
    let ours =
        products::list(file, "tea", "ours_only", Selection::sorted_page(("item", false), 9, String::new())).unwrap();
    assert_eq!((ours.rows.len(), ours.rows[0].item.as_str()), (1, "TIN"));
}

#[test]
fn a_webhook_needs_its_signature_and_a_body_that_fits_its_topic() {
    // Test case 2 of RFC 4231.
    let (body, signature) = (b"what do ya want for nothing?", "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM=");
    assert!(is_signed("Jefe", body, signature));
    assert!(
        !is_signed("Jeff", body, signature)
            && !is_signed("Jefe", &body[1..], signature)
            && !is_signed("Jefe", body, "")
    );
    let redact = br#"{"shop_domain": "tea", "customer": {}, "orders_to_redact": [820982911946154508]}"#;
    assert_eq!(
        event("customers/redact", "tea", redact),
        Some(Event::EraseCustomer { orders: vec!["820982911946154508".into()] })
    );
    assert_eq!(event("customers/redact", "cups", redact), None);
    let with_text_ids = br#"{"shop_domain": "tea", "customer": {}, "orders_to_redact": ["7"]}"#;
    assert_eq!(
        event("customers/redact", "tea", with_text_ids),
        Some(Event::EraseCustomer { orders: vec!["7".into()] })
    );
    assert_eq!(event("shop/redact", "tea", redact), Some(Event::Ignored));
    assert_eq!(event("orders/create", "tea", redact), None);
}

#[test]
fn repeated_and_late_webhooks_do_no_harm() {
    let office = Office::new();
    let note = |event| webhooks::note(&office.file, &office.config, "tea", event, 1).unwrap();
    note(Event::Order("6".into()));
    office.save("tea", 1, "", "leeds");
    office.preview_and_start();
    for event in [Event::Order("7".into()), Event::Order("7".into()), Event::Uninstalled, Event::EraseShop] {
        note(event);
    }
    assert_eq!(tables::checks("tea").count_due(&office.file, i64::MAX).unwrap(), 1);
    assert!(check::problems(&office.file).unwrap()[0].text.contains("uninstalled"));
    let mut tea = office.tea();
    assert_eq!(tea.state, Phase::Active);
    tea.status.trouble = "the shop does not accept the credentials".into();
    tea.put(&office.file).unwrap();
    note(Event::EraseShop);
    note(Event::EraseShop);
    assert_eq!(office.tea().state, Phase::Disconnecting);
}

#[test]
fn a_lost_match_is_an_exception_until_it_is_mended_or_checked() {
    let office = Office::new();
    office.save("tea", 1, "", "leeds");
    office.preview_and_start();
    let problems_with = |sku: &str| {
        let variant = Variant { variant_id: "1".into(), sku: sku.into(), tracked: true, ..Variant::default() };
        matches::put(&office.file, "tea", vec![variant], office.tea().started_ms).unwrap();
        check::problems(&office.file).unwrap().len()
    };
    for (sku, count) in [("x", 0), ("MUG", 0), ("x", 1), ("x", 1), ("MUG", 0), ("x", 1)] {
        assert_eq!(problems_with(sku), count, "{sku}");
    }
    assert_eq!(office.run("tea", Command::Check), "");
    assert_eq!(problems_with("x"), 0);
}

#[test]
fn an_order_that_no_poll_has_listed_is_found_once() {
    let office = Office::new();
    office.save("tea", 1, "", "leeds");
    office.preview_and_start();
    let start_ms = tables::standing(&office.file, "tea").unwrap().unwrap().since_ms;
    let placed = |id: &str, changed_ms| tables::Changed {
        id: id.into(),
        mark: String::new(),
        changed_ms,
        reservation_id: String::new(),
    };
    let newest = [placed("2", start_ms + MINUTE_MS), placed("1", start_ms - MINUTE_MS)];
    let is_missed = |minutes| {
        crate::shops::poll::note_missed(&office.file, "tea", &newest, start_ms + minutes * MINUTE_MS).unwrap()
    };
    assert_eq!([is_missed(2), is_missed(20), is_missed(25)], [false, true, false]);
    assert_eq!(tables::checks("tea").count_due(&office.file, i64::MAX).unwrap(), 1);
}

//! The item master against its tables and a fake coordinator.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::CAPABILITIES;
use futures::FutureExt as _;
use kit::store::{Connection, Stop, Store, params};
use stockmesh_desk_core::items::{Product, Status};
use stockmesh_office_proto::v1::{
    Category, CategoryAttribute, FieldEdit, ListProductsRequest, ProductChange, ProductChangeState, ProductEdit,
    ProductOutcomeState, SetCategoryRequest, SubmitProductChangeRequest,
};
use stockmesh_proto::coordinator::v1::{Item, ItemProblem};
use stockmesh_service::Caller;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject, RoleGrant};
use tempfile::TempDir;

use super::publish::{Coordinator, commit, prepare, send};
use super::submit::{Review, repeated, stage};
use super::{categories, category_sync, changes, history, products};
use crate::items::catalog;

const NOW_MS: i64 = 1_000;
/// An SKU that the fake coordinator refuses.
const BANNED: &str = "BANNED";

#[derive(Default)]
struct Fake(Mutex<BTreeMap<String, Item>>);

#[tonic::async_trait]
impl Coordinator for Fake {
    async fn update(&self, items: Vec<Item>, validate_only: bool) -> Result<Vec<ItemProblem>, Reject> {
        let (mut all, mut problems) = (self.0.lock().unwrap(), Vec::new());
        for item in items {
            let version = all.get(&item.item).map(|known| known.version);
            if item.item == BANNED || version.is_some_and(|version| version != item.version) {
                let reason = if item.item == BANNED { Reason::InvalidValue } else { Reason::ItemChanged };
                problems.push(ItemProblem { item: item.item, reason: reason.code().into(), ..ItemProblem::default() });
            } else if !validate_only {
                all.insert(item.item.clone(), Item { version: version.unwrap_or(0) + 1, ..item });
            }
        }
        assert!(validate_only || problems.is_empty(), "{problems:?}");
        Ok(problems)
    }

    async fn item(&self, item: &str) -> Result<Item, Reject> {
        Ok(self.0.lock().unwrap()[item].clone())
    }
}

struct Office {
    store: Store,
    coordinator: Fake,
    is_governed: bool,
    _dir: TempDir,
}

/// A person written as `name role`.
fn person(text: &str) -> Credentials {
    let (name, role) = text.split_once(' ').unwrap();
    let principals = vec![Principal::parse(&format!("user/{name}")).unwrap()];
    Credentials { caller: Arc::new(Caller { principals }), roles: vec![RoleGrant::parse(role).unwrap()] }
}

const ANN: &str = "ann merchandiser";
const BOB: &str = "bob merchandiser";
const CY: &str = "cy merchandiser";

/// Edits of a product, each as SKU, field and value.
fn edit(product_id: &str, edits: &[[&str; 3]]) -> ProductEdit {
    let one = |edit: &[&str; 3]| FieldEdit { item: edit[0].into(), field: edit[1].into(), value: edit[2].into() };
    ProductEdit { product_id: product_id.into(), base_version: None, edits: edits.iter().map(one).collect() }
}

fn single(item: &str, status: &str) -> ProductEdit {
    edit(item, &[["", "name", item], [item, "weight_grams", "100"], [item, "status", status]])
}

fn request(products: Vec<ProductEdit>) -> SubmitProductChangeRequest {
    SubmitProductChangeRequest { request_id: new_request_id(), products, ..SubmitProductChangeRequest::default() }
}

fn refused<T: std::fmt::Debug>(outcome: Result<T, Stop>) -> Reason {
    match outcome {
        Err(Stop::Reject(reject)) => reject.reason,
        other => panic!("{other:?}"),
    }
}

impl Office {
    fn new(is_governed: bool) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        Self { store, coordinator: Fake::default(), is_governed, _dir: dir }
    }

    fn connection(&self) -> &Connection {
        self.store.connection()
    }

    fn review(&self, by: &str, request: &SubmitProductChangeRequest) -> Result<Review, Stop> {
        let mut review = Review::new(request, &person(by), self.is_governed, NOW_MS)?;
        request.products.iter().try_for_each(|edit| review.add(self.connection(), edit))?;
        Ok(review)
    }

    /// Stages a change, and applies nothing.
    fn submit(&self, by: &str, request: &SubmitProductChangeRequest) -> Result<ProductChange, Stop> {
        let review = self.review(by, request)?;
        let number = review.begin(self.connection(), b"digest")?;
        stage(self.connection(), number, &review.rows)?;
        review.finish(self.connection(), number)
    }

    fn work(&self, now_ms: i64) {
        // The first step may only merge.
        prepare(self.connection(), self.is_governed, now_ms).unwrap();
        while let Some(mut batch) = prepare(self.connection(), self.is_governed, now_ms).unwrap() {
            send(&self.coordinator, &mut batch).now_or_never().unwrap().unwrap();
            commit(self.connection(), batch, now_ms).unwrap();
        }
    }

    fn now(&self, change: &ProductChange) -> ProductChange {
        changes::change(self.connection(), &change.change_id).unwrap().1
    }

    fn change(&self, by: &str, products: Vec<ProductEdit>) -> Result<ProductChange, Stop> {
        let change = self.submit(by, &request(products))?;
        self.work(NOW_MS);
        Ok(self.now(&change))
    }

    fn decide(&self, by: &str, change: &ProductChange, approves: bool) -> Result<ProductChange, Stop> {
        changes::record_decision(self.connection(), &change.change_id, approves, &person(by))?;
        self.work(NOW_MS);
        Ok(self.now(change))
    }

    fn copy(&self) {
        let items = self.coordinator.0.lock().unwrap().values().cloned().collect();
        catalog::put_page(self.connection(), 0, items, true).unwrap();
    }

    fn set_outside(&self, item: &str, name: &str, version: u64) {
        let given = Item { item: item.into(), description: name.into(), weight_grams: 5, attributes: None, version };
        self.coordinator.0.lock().unwrap().insert(item.into(), given);
    }

    fn product(&self, product_id: &str) -> Product {
        products::load(self.connection(), product_id).unwrap()
    }

    fn sent(&self) -> Vec<(String, u64)> {
        self.coordinator.0.lock().unwrap().values().map(|item| (item.description.clone(), item.version)).collect()
    }

    /// Ids and numbers of variants, as a channel reads them.
    fn told(&self, after: u64) -> Vec<(String, usize)> {
        let found = products::changed_since(self.connection(), after, 1_000).unwrap();
        found.into_iter().map(|(_, product)| (product.id, product.variants.len())).collect()
    }
}

#[test]
fn outside_items_become_products_and_can_be_grouped_keeping_their_skus_and_history() {
    let office = Office::new(false);
    office.set_outside("H-M", "Hoodie", 1);
    office.set_outside("H-L", "Hoodie", 1);
    office.copy();
    office.work(NOW_MS);
    let grouped = [
        ["", "name", "Hoodie"],
        ["", "options", "Size"],
        ["H-M", "product", "hoodie"],
        ["H-L", "product", "hoodie"],
        ["H-M", "option.Size", "M"],
        ["H-L", "option.Size", "L"],
        ["H-S", "option.Size", "S"],
    ];
    assert_eq!(refused(office.change(ANN, vec![edit("hoodie", &grouped[..5])])), Reason::MissingField);
    let seen = products::last_changed(office.connection()).unwrap();
    assert_eq!(office.change(ANN, vec![edit("hoodie", &grouped)]).unwrap().applied, 1);
    assert_eq!(office.sent(), [("Hoodie, L".to_owned(), 2), ("Hoodie, M".to_owned(), 2)]);
    assert_eq!(office.told(seen), [("H-M".to_owned(), 0), ("H-L".to_owned(), 0), ("hoodie".to_owned(), 2)]);
    assert_eq!(catalog::names(office.connection(), ["H-M", "H-S"]).unwrap().len(), 1, "a draft is no item");
    assert_eq!(products::counts(office.connection()).unwrap()["active"], 1);
    let query = ListProductsRequest { query: "hood".into(), ..ListProductsRequest::default() };
    assert_eq!(products::list(office.connection(), &query, "", 10).unwrap(), ["hoodie"]);

    office.set_outside("H-L", "Big hoodie", 3);
    office.copy();
    office.work(NOW_MS);
    let hoodie = office.product("hoodie");
    assert_eq!(hoodie.name_of(&hoodie.variants[1]), "Big hoodie");
    let entries = history::history(office.connection(), &hoodie, 100).unwrap();
    assert_eq!(entries[0].difference.as_ref().unwrap().after, "Big hoodie");
    assert_eq!(
        [&entries[0].requester, &entries[1].requester, &entries.last().unwrap().requester],
        ["", "user/ann", ""]
    );

    office.coordinator.0.lock().unwrap().remove("H-L");
    office.copy();
    office.work(NOW_MS);
    assert_eq!(office.product("hoodie").variants[1].status(), Status::Draft, "lost in a restore");
}

#[test]
fn a_barcode_is_one_code_in_all_its_lengths() {
    let office = Office::new(false);
    let with_code = |item: &str, code: &str| edit(item, &[[item, "barcodes", code]]);
    let twice = vec![with_code("A", "036000291452"), with_code("B", "0036000291452")];
    assert_eq!(refused(office.change(ANN, twice)), Reason::DuplicateLine);
    office.change(ANN, vec![with_code("A", "036000291452")]).unwrap();
    for code in ["036000291452", "0036000291452", "00036000291452"] {
        assert_eq!(refused(office.change(ANN, vec![with_code("B", code)])), Reason::CodeInUse);
    }
    office.change(ANN, vec![edit("A", &[["A", "status", "removed"]])]).unwrap();
    assert_eq!(office.change(ANN, vec![with_code("B", "036000291452")]).unwrap().applied, 1);
}

#[test]
fn nobody_approves_what_they_wrote_and_each_owner_approves_their_fields() {
    let office = Office::new(true);
    assert_eq!(office.change(ANN, vec![single("MUG", "draft")]).unwrap().applied, 1);
    office.change(BOB, vec![edit("MUG", &[["MUG", "tax_class", "reduced"]])]).unwrap();
    let change = office.change(ANN, vec![edit("MUG", &[["", "status", "active"]])]).unwrap();
    assert_eq!(change.awaited_owners, ["merchandising", "finance"]);
    for author in [ANN, BOB, "Bob controller"] {
        assert_eq!(refused(office.decide(author, &change, true)), Reason::SamePerson);
    }
    assert_eq!(refused(office.decide("pat planner", &change, true)), Reason::NotAllowed);
    assert_eq!(office.decide(CY, &change, true).unwrap().state(), ProductChangeState::Waiting);
    assert!(office.sent().is_empty() && office.told(0).is_empty());
    assert_eq!(office.decide("flo controller", &change, true).unwrap().applied, 1);
    assert_eq!(office.sent(), [("MUG".to_owned(), 1)]);
    assert_eq!(refused(office.decide(ANN, &change, false)), Reason::StepTaken);
}

#[test]
fn a_draft_that_is_edited_after_the_request_is_not_published() {
    let office = Office::new(true);
    office.change(ANN, vec![single("MUG", "draft")]).unwrap();
    let change = office.change(ANN, vec![edit("MUG", &[["", "status", "active"]])]).unwrap();
    office.change(BOB, vec![edit("MUG", &[["", "brand", "Acme"]])]).unwrap();
    assert_eq!(office.decide(BOB, &change, true).unwrap().refused, 1);
    assert!(office.sent().is_empty());
}

#[test]
fn one_person_approves_at_once_when_the_business_says_so() {
    let office = Office::new(true);
    kit::approvals::Settings { one_person: true, ..Default::default() }.store(office.connection()).unwrap();
    let change = office.change(ANN, vec![single("MUG", "active")]).unwrap();
    assert_eq!((change.applied, change.deciders), (1, vec!["user/ann".to_owned()]));
    kit::approvals::Settings::default().store(office.connection()).unwrap();
    assert_eq!(office.change(ANN, vec![single("POT", "active")]).unwrap().state(), ProductChangeState::Waiting);
}

#[test]
fn a_dated_change_waits_survives_other_edits_and_can_be_withdrawn() {
    let office = Office::new(false);
    office.change(ANN, vec![single("MUG", "active")]).unwrap();
    let later = |field: &str, value: &str| {
        let dated = SubmitProductChangeRequest {
            from_time_ms: 2 * NOW_MS,
            ..request(vec![edit("MUG", &[["", field, value]])])
        };
        office.submit(ANN, &dated).unwrap()
    };
    let (brand, name) = (later("brand", "Acme"), later("name", "Cup"));
    assert_eq!(repeated(office.connection(), &brand, b"digest").unwrap(), Some(brand.clone()));
    assert_eq!(refused(repeated(office.connection(), &brand, b"other")), Reason::RequestIdReused);
    assert_eq!(office.decide(ANN, &name, false).unwrap().state(), ProductChangeState::Withdrawn);
    office.change(BOB, vec![edit("MUG", &[["", "description", "Blue"]])]).unwrap();
    let stale = ProductEdit { base_version: Some(1), ..edit("MUG", &[["", "description", "Red"]]) };
    assert_eq!(refused(office.change(ANN, vec![stale])), Reason::ItemChanged);
    assert_eq!(office.product("MUG").values.get("brand"), "");
    office.work(2 * NOW_MS);
    assert_eq!(office.product("MUG").values.get("brand"), "Acme");
    assert_eq!(office.sent(), [("MUG".to_owned(), 1)], "the coordinator hears only of its own fields");
}

#[test]
fn a_dated_change_from_before_governance_is_not_published_without_approval() {
    let mut office = Office::new(false);
    let products = vec![single("MUG", "active"), single("IDEA", "draft")];
    let dated = SubmitProductChangeRequest { from_time_ms: 2 * NOW_MS, ..request(products) };
    let change = office.submit(ANN, &dated).unwrap();
    office.is_governed = true;
    office.work(2 * NOW_MS);
    office.work(2 * NOW_MS);
    let done = office.now(&change);
    assert_eq!((done.applied, done.refused, office.product("IDEA").version), (1, 1, 1));
    assert!(office.sent().is_empty());
}

#[test]
fn tracking_changes_only_while_no_site_has_stock() {
    let office = Office::new(false);
    office.change(ANN, vec![single("MUG", "active")]).unwrap();
    // The table is a later package's.
    let levels = "CREATE TABLE stock_level (node TEXT, item TEXT, on_hand INTEGER) STRICT; INSERT INTO stock_level VALUES ('dc-1', 'MUG', 0)";
    office.connection().execute_batch(levels).unwrap();
    let set_on_hand =
        |units: i64| office.connection().execute("UPDATE stock_level SET on_hand = ?1", params![units]).unwrap();
    let switch = |field: &str, value: &str| vec![edit("MUG", &[["MUG", field, value]])];
    assert_eq!(office.change(ANN, switch("track_lots", "true")).unwrap().applied, 1);
    let overtaken = office.submit(ANN, &request(switch("track_lots", ""))).unwrap();
    set_on_hand(3);
    assert_eq!(office.change(ANN, switch("weight_grams", "120")).unwrap().applied, 1);
    assert_eq!(office.now(&overtaken).refused, 1, "stock has arrived since the request");
    assert_eq!(refused(office.change(ANN, switch("track_serials", "true"))), Reason::ItemInUse);
    set_on_hand(0);
    assert_eq!(office.change(ANN, switch("track_lots", "")).unwrap().applied, 1);
}

#[test]
fn a_large_change_resumes_after_a_crash_and_channels_never_hear_of_refused_items() {
    const GOOD: u32 = 300;
    let office = Office::new(false);
    let mut products = vec![single(BANNED, "active"), single("TAKEN", "active")];
    products.extend((0..GOOD).map(|n| single(&format!("M-{n}"), "active")));
    let change = office.submit(ANN, &request(products)).unwrap();
    office.set_outside("TAKEN", "Theirs", 1);
    let mut lost = prepare(office.connection(), false, NOW_MS).unwrap().unwrap();
    send(&office.coordinator, &mut lost).now_or_never().unwrap().unwrap();
    assert!(office.told(0).is_empty());

    office.copy();
    office.work(NOW_MS);
    office.work(NOW_MS);
    let (number, done) = changes::change(office.connection(), &change.change_id).unwrap();
    assert_eq!((done.state(), done.applied, done.refused), (ProductChangeState::Done, GOOD, 2));
    let problems = changes::outcomes(office.connection(), number, ProductOutcomeState::Refused, None, 10).unwrap();
    assert_eq!([&problems[0].product_id, &problems[1].product_id], [BANNED, "TAKEN"]);
    assert!(office.sent().iter().all(|(_, version)| *version == 1));
    assert!(office.told(0).iter().all(|(product_id, _)| product_id != BANNED));
    assert_eq!((office.product("TAKEN").name(), office.product("M-0").version), ("Theirs", 1));
}

#[test]
fn a_bundle_has_published_countable_parts_and_is_no_item() {
    let office = Office::new(false);
    office.change(ANN, vec![single("MUG", "active"), single("IDEA", "draft")]).unwrap();
    let bundle = |item: &str, parts: &str| {
        office
            .change(ANN, vec![edit("set", &[["", "name", "Set"], [item, "parts", parts], [item, "status", "active"]])])
    };
    assert_eq!(refused(bundle("SET", "IDEA=1")), Reason::UnknownItem);
    assert_eq!(refused(bundle("IDEA", "MUG=2")), Reason::ItemExists);
    bundle("SET", "MUG=2").unwrap();
    assert_eq!(products::parts(office.connection(), "SET").unwrap(), [("MUG".to_owned(), 2)]);
    assert_eq!((office.sent().len(), catalog::names(office.connection(), ["SET"]).unwrap().len()), (1, 0));
    let nested = edit("BOX", &[["", "name", "Box"], ["BOX", "parts", "SET"], ["BOX", "status", "active"]]);
    assert_eq!(refused(office.change(ANN, vec![nested])), Reason::UnknownItem);
    let weighed = edit("MUG", &[["", "weighed", "yes"], ["", "weight_grams", "1"]]);
    assert_eq!(refused(office.change(ANN, vec![weighed])), Reason::ItemInUse);
}

#[test]
fn a_preview_shows_near_duplicates_and_the_attributes_that_categories_above_ask_for() {
    let office = Office::new(false);
    let set = |category_id: &str, parent_id: &str, attributes: Vec<CategoryAttribute>| {
        let (name, parent_id) = (category_id.to_owned(), parent_id.to_owned());
        let category = Category { category_id: name.clone(), parent_id, name, attributes, path: String::new() };
        let request = SetCategoryRequest { category: Some(category), remove: false };
        categories::set_category(office.connection(), request, person(ANN).caller.principal())
    };
    set("Home", "", vec![CategoryAttribute { name: "Material".into(), required: true, choices: Vec::new() }]).unwrap();
    set("Mugs", "Home", Vec::new()).unwrap();
    assert_eq!(refused(set("Home", "Mugs", Vec::new())), Reason::InvalidValue);
    assert_eq!(categories::categories(office.connection()).unwrap()[1].path, "Home > Mugs");

    office.change(ANN, vec![single("MUG", "active")]).unwrap();
    let products = vec![single("mugs", "draft"), edit("MUG", &[["", "category", "Mugs"]])];
    let preview =
        office.review(ANN, &SubmitProductChangeRequest { validate_only: true, ..request(products) }).unwrap().preview;
    assert_eq!(preview[0].similar_product_ids, ["MUG"]);
    assert_eq!(preview[1].problem_field, "attribute.Material");
}

#[test]
fn a_grid_has_the_stocked_variants_in_size_order() {
    let office = Office::new(false);
    let mut edits = vec![["", "name", "Tee"], ["", "options", "Size"]];
    edits.extend(["L", "XL", "S", "M"].map(|size| [size, "option.Size", size]));
    edits.extend([["", "weight_grams", "100"], ["", "status", "active"], ["XL", "status", "ended"]]);
    edits.push(["XS", "option.Size", "XS"]);
    office.change(ANN, vec![edit("TEE", &edits), single("MUG", "active")]).unwrap();
    let grid = catalog::variants_of(office.connection(), "L").unwrap().unwrap();
    let items: Vec<&str> = grid.variants.iter().map(|(item, _)| item.as_str()).collect();
    assert_eq!((grid.product_name.as_str(), items), ("Tee", vec!["S", "M", "L"]));
    assert_eq!(catalog::variants_of(office.connection(), "MUG").unwrap(), None);
}

#[test]
fn a_renamed_item_keeps_its_id_and_all_its_skus() {
    let office = Office::new(false);
    office.change(ANN, vec![single("MUG", "active"), single("TEA", "active"), single("NEW", "draft")]).unwrap();
    let rename = |item: &str, sku: &str| edit(item, &[[item, "sku", sku]]);
    for sku in ["CUP", "BEAKER"] {
        assert_eq!(office.change(ANN, vec![rename("MUG", sku)]).unwrap().applied, 1);
    }
    assert_eq!(office.product("MUG").variants[0].sku(), "BEAKER");
    assert_eq!(office.sent(), [("MUG".to_owned(), 1), ("TEA".to_owned(), 1)], "the coordinator hears nothing");
    for sku in ["MUG", "CUP", "BEAKER"] {
        assert_eq!(catalog::item_of_sku(office.connection(), sku).unwrap(), "MUG");
        for index in [catalog::INDEX, products::PRODUCT_INDEX] {
            assert_eq!(index.find(office.connection(), sku, 5).unwrap()[0].0, "MUG", "{sku}");
        }
        assert_eq!(refused(office.change(ANN, vec![rename("TEA", sku)])), Reason::ItemExists, "{sku}");
    }
    for (edits, reason) in [
        (vec![single("CUP", "draft")], Reason::ItemExists),
        (vec![rename("TEA", "beaker")], Reason::ItemExists),
        (vec![rename("NEW", "NEWER")], Reason::InvalidValue),
        (vec![rename("MUG", "POT"), rename("TEA", "POT")], Reason::DuplicateLine),
    ] {
        assert_eq!(refused(office.change(ANN, edits)), reason);
    }
    office.change(ANN, vec![rename("MUG", "CUP")]).unwrap();
    assert_eq!(catalog::given_skus(office.connection(), "MUG").unwrap(), ["BEAKER", "CUP"]);
    assert_eq!(kit::store::audit::subjects(office.connection(), "item.renamed").unwrap().len(), 3);
}

#[test]
fn the_coordinator_gets_an_items_category_and_those_above_it() {
    let office = Office::new(false);
    let connection = office.connection();
    let set_category = |category_id: &str, parent_id: &str| {
        let (name, category_id, parent_id) = (category_id.into(), category_id.into(), parent_id.into());
        let category = Some(Category { category_id, name, parent_id, ..Category::default() });
        let request = SetCategoryRequest { category, ..SetCategoryRequest::default() };
        categories::set_category(connection, request, &Principal::insecure()).unwrap();
    };
    let held = || category_sync::category_of(&office.coordinator.0.lock().unwrap()["LAMP"]).to_owned();
    let synced = || {
        let seen = products::last_changed(connection).unwrap();
        while let Some(items) = category_sync::prepare(connection).unwrap() {
            let (accepted, refused) = category_sync::send(&office.coordinator, items).now_or_never().unwrap().unwrap();
            category_sync::commit(connection, &accepted, &refused).unwrap();
        }
        office.copy();
        office.work(NOW_MS);
        assert_eq!(office.told(seen), [], "channels hear nothing");
        held()
    };
    let change = |field: [&str; 3]| assert_eq!(office.change(ANN, vec![edit("LAMP", &[field])]).unwrap().applied, 1);
    for (category_id, parent_id) in [("home", ""), ("garden", ""), ("lamps", "home")] {
        set_category(category_id, parent_id);
    }
    office.change(ANN, vec![single("LAMP", "active")]).unwrap();
    change(["", "category", "lamps"]);
    assert_eq!(held(), "", "publishing needs no feature level");
    assert_eq!(synced(), "home > lamps");

    change(["LAMP", "weight_grams", "200"]);
    assert_eq!(held(), "home > lamps", "another change keeps it");
    assert_eq!(synced(), "home > lamps");
    set_category("lamps", "garden");
    assert_eq!(synced(), "garden > lamps");

    office.set_outside("LAMP", "LAMP", 9);
    office.copy();
    office.work(NOW_MS);
    assert_eq!(synced(), "garden > lamps", "an import that dropped it is made up for");
    change(["", "category", ""]);
    assert_eq!(synced(), "");
}

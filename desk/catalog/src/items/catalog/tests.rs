//! The copy against a fake coordinator: its cost, its repair after a restore, and the search.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use kit::store::{Connection, search};
use stockmesh_proto::common::v1::{ItemAttributes, ScanCode};
use stockmesh_proto::coordinator::v1::{Item, ListItemsResponse};
use stockmesh_types::Reject;

use super::sync::{Follower, Replication, SWEPT_PAGES};
use super::tables::{MIGRATION, VARIANTS, find, names, put_page};

const PAGE_SIZE: usize = 2;

struct Fake {
    items: Mutex<Vec<Item>>,
    connection: Mutex<Connection>,
    calls: AtomicUsize,
}

#[tonic::async_trait]
impl Replication for Fake {
    async fn list(&self, page_token: String, _brief: bool) -> Result<ListItemsResponse, Reject> {
        self.calls.fetch_add(1, Ordering::Relaxed);
        let (all, from) = (self.items.lock().unwrap().clone(), page_token.parse::<usize>().unwrap_or(0));
        let next = from + PAGE_SIZE;
        Ok(ListItemsResponse {
            items: all.iter().skip(from).take(PAGE_SIZE).cloned().collect(),
            next_page_token: if next < all.len() { next.to_string() } else { String::new() },
            changes: all.iter().map(|item| item.version).sum(),
        })
    }

    async fn copy(&self, page: usize, page_token: String) -> Result<ListItemsResponse, Reject> {
        let answer = self.list(page_token, false).await?;
        put_page(&self.connection.lock().unwrap(), page, answer.items.clone(), answer.next_page_token.is_empty())
            .unwrap();
        Ok(answer)
    }
}

fn item(sku: &str, name: &str) -> Item {
    Item { item: sku.to_owned(), description: name.to_owned(), version: 1, ..Item::default() }
}

fn store() -> Connection {
    Connection::in_memory(&[search::MIGRATION, MIGRATION, VARIANTS, super::skus::MIGRATION])
}

fn skus(connection: &Connection, text: &str) -> Vec<String> {
    find(connection, text, super::Among::Items, 10).unwrap().into_iter().map(|found| found.item).collect()
}

impl Fake {
    /// Mugs `M-0`, `M-1` and so on.
    fn of(items: usize) -> Self {
        let items = (0..items).map(|n| item(&format!("M-{n}"), "Mug")).collect();
        Self { items: Mutex::new(items), connection: Mutex::new(store()), calls: AtomicUsize::new(0) }
    }

    /// Returns the calls that the step took.
    async fn step(&self, follower: &Follower) -> usize {
        self.calls.store(0, Ordering::Relaxed);
        follower.step(self).await.unwrap();
        self.calls.load(Ordering::Relaxed)
    }

    fn found(&self, text: &str) -> Vec<String> {
        skus(&self.connection.lock().unwrap(), text)
    }
}

#[tokio::test]
async fn new_items_are_copied_at_once_and_changed_ones_in_bounded_steps() {
    let pages = SWEPT_PAGES + 10;
    let (fake, follower) = (Fake::of(pages * PAGE_SIZE), Follower::default());
    assert_eq!(fake.step(&follower).await, pages);
    assert_eq!(fake.step(&follower).await, 1, "nothing has changed");

    fake.items.lock().unwrap().push(item("POT", "Teapot"));
    follower.copy_new(&fake).await.unwrap();
    assert_eq!(fake.found("teap"), ["POT"]);

    let late = (SWEPT_PAGES + 1) * PAGE_SIZE;
    let sku = format!("M-{late}");
    fake.items.lock().unwrap()[late] = Item { version: 2, ..item(&sku, "Beaker") };
    assert_eq!(fake.step(&follower).await, 1 + SWEPT_PAGES);
    fake.step(&follower).await;
    assert_eq!(fake.found("beak"), [sku]);
    assert!(fake.found(&format!("mug {late}")).is_empty(), "the old name is gone");
    assert_eq!(fake.step(&follower).await, 1, "the sweep has ended");
}

#[tokio::test]
async fn items_that_a_restore_lost_leave_the_search_and_keep_their_names() {
    let (fake, follower) = (Fake::of(7), Follower::default());
    fake.step(&follower).await;
    fake.items.lock().unwrap().truncate(3);
    fake.step(&follower).await;
    assert_eq!(fake.found("mug"), ["M-0", "M-1", "M-2"]);
    assert!(fake.found("M-6").is_empty());
    let known = names(&fake.connection.lock().unwrap(), ["M-6", "never"]).unwrap();
    assert_eq!(Vec::from_iter(known), [("M-6".to_owned(), "Mug".to_owned())]);

    // Created again in another place, while the desk is down.
    fake.items.lock().unwrap().push(item("M-6", "Mug"));
    fake.step(&Follower::default()).await;
    assert_eq!(fake.found("mug"), ["M-0", "M-1", "M-2", "M-6"]);
}

#[test]
fn items_are_found_by_name_sku_and_barcode_with_the_exact_sku_first() {
    let scan_codes = vec![ScanCode { code: "5012345678900".to_owned(), pack: String::new() }];
    let attributes = ItemAttributes { scan_codes, track_serials: true, ..ItemAttributes::default() };
    let items = vec![
        Item { attributes: Some(attributes), ..item("H-1", "Hoodie, blue") },
        item("H-10", "Hoodie, red"),
        item("HOOD", "Rain cover"),
        item("C-1", "Cooker hood"),
    ];
    let connection = store();
    put_page(&connection, 0, items.clone(), true).unwrap();
    for (text, expected) in [
        ("hoodie", &["H-1", "H-10"][..]),
        ("hood blu", &["H-1"]),
        ("hood", &["HOOD", "C-1", "H-1", "H-10"]),
        ("h-10", &["H-10"]),
        ("05012345678900", &["H-1"]),
        ("hoodie 50", &[]),
        ("", &[]),
    ] {
        assert_eq!(skus(&connection, text), expected, "{text}");
    }
    assert!(find(&connection, "H-1", super::Among::Items, 1).unwrap()[0].track_serials);

    let before = connection.changes();
    put_page(&connection, 0, items, true).unwrap();
    assert_eq!(connection.changes(), before, "each start stores every page again");
}

#[test]
fn pickers_offer_bundles_and_drafts_by_their_purpose_and_hide_ended_items() {
    use super::Among;

    let dir = tempfile::tempdir().unwrap();
    let store = kit::store::Store::open(dir.path(), "main", crate::CAPABILITIES).unwrap();
    let connection = store.connection();
    let rows = "INSERT INTO catalog_item (item, name, status, lifecycle) VALUES ('A', 'Tea a', 'local', 'active'), \
                ('B', 'Tea b', 'local', 'draft'), ('OLD', 'Tea c', 'local', 'ended'), ('D', 'Tea d', 'local', 'active')";
    connection.execute_batch(rows).unwrap();
    for item in ["A", "B", "OLD", "D"] {
        super::index_local(connection, item, &std::collections::BTreeSet::new()).unwrap();
    }
    connection.execute_batch("UPDATE catalog_item SET status = 'active' WHERE item IN ('OLD', 'D')").unwrap();
    let offered = |text, among| -> Vec<String> {
        find(connection, text, among, 10).unwrap().into_iter().map(|found| found.item).collect()
    };
    assert_eq!(offered("tea", Among::Items), ["OLD", "D"]);
    assert_eq!(offered("tea", Among::Stocked), ["D"]);
    assert_eq!(offered("tea", Among::Sold), ["A", "D"]);
    assert_eq!(offered("tea", Among::Priced), ["A", "B", "D"]);
    assert_eq!(offered("old", Among::Stocked), ["OLD"]);
}

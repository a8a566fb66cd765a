//! Tests counts from their facts to what each viewer gets.

use crate::CAPABILITIES;
use kit::store::Store;
use kit::testing::History;
use stockmesh_office_proto::v1::{GetStockCountRequest, GetStockCountResponse, ListStockCountsRequest};
use stockmesh_proto::common::v1::{ExceptionCode, StockKey};
use stockmesh_proto::feed::v1::{
    CountRequested, CountScope, CountState, CountStateChanged, EntryBody, EpochOpened, ExceptionRaised, StockCounted,
};
use stockmesh_service::Caller;
use stockmesh_service::access::add_descriptors;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Principal, PrincipalKind, RoleGrant};

use super::*;

const STORE: &str = "store-1";
const COUNT: &str = "c1-1";
const COUNTER: &str = "cora";
const REVIEWER: &str = "mona";
const ON_RECORD: i64 = 10;

fn user(name: &str) -> Principal {
    Principal { kind: PrincipalKind::User, id: name.into() }
}

fn person(name: &str, role: &str) -> Credentials {
    let caller = Arc::new(Caller { principals: vec![user(name)] });
    Credentials { caller, roles: vec![RoleGrant::parse(role).unwrap()] }
}

fn requested(count_id: &str, blind: bool) -> Fact {
    let stock_keys = ["MUG", "TEA"].map(|item| StockKey { item: item.into(), ..StockKey::default() }).into();
    let scope = Some(CountScope { stock_keys, ..CountScope::default() });
    Fact::CountRequested(CountRequested { count_id: count_id.into(), scope, blind, lines: 2, reference: String::new() })
}

fn state(count_id: &str, state: CountState) -> Fact {
    Fact::CountStateChanged(CountStateChanged { count_id: count_id.into(), state: state.into(), ..Default::default() })
}

fn counted(line: u32, counted: i64, attempt: u32) -> Fact {
    let count_id = COUNT.to_owned();
    Fact::StockCounted(StockCounted { count_id, line, counted, expected: ON_RECORD, attempt, ..Default::default() })
}

/// The facts of finishing a count that differs.
fn finished(exception_id: &str) -> [Fact; 3] {
    let raised = ExceptionRaised {
        exception_id: exception_id.into(),
        code: ExceptionCode::CountVariance.into(),
        document_kind: "count".into(),
        document_id: COUNT.into(),
        ..Default::default()
    };
    [state(COUNT, CountState::Counted), Fact::ExceptionRaised(raised), state(COUNT, CountState::InReview)]
}

struct Office {
    store: Store,
    _dir: tempfile::TempDir,
}

impl Office {
    fn new() -> Self {
        add_descriptors(stockmesh_office_proto::FILE_DESCRIPTOR_SET);
        let dir = tempfile::tempdir().unwrap();
        Self { store: Store::open(dir.path(), "main", CAPABILITIES).unwrap(), _dir: dir }
    }

    fn hear(&self, node: &str, time_ms: i64, facts: impl IntoIterator<Item = Fact>) {
        let participant = &format!("node/{node}");
        let body = &EntryBody { time_ms, principal: Some((&user(COUNTER)).into()), ..EntryBody::default() };
        for fact in facts.into_iter().filter(|fact| Counts.uses(participant, fact)) {
            Counts.apply(self.store.connection(), &Arrived { id: 0, participant, body, fact: &fact }).unwrap();
        }
    }

    fn get(&self, name: &str) -> GetStockCountResponse {
        let request = GetStockCountRequest { node: STORE.into(), count_id: COUNT.into() };
        views::get(self.store.connection(), &person(name, "store-manager"), &request).unwrap()
    }

    /// Every page of a list, one count at a time.
    fn list(&self, role: &str, mut request: ListStockCountsRequest) -> String {
        let mut found = Vec::new();
        request.page_size = 1;
        loop {
            let page = views::list(self.store.connection(), &person(REVIEWER, role), &request).unwrap();
            found.extend(page.counts.iter().map(|count| format!("{}/{}", count.node, count.count_id)));
            if page.next_page_token.is_empty() {
                return found.join(" ");
            }
            request.page_token = page.next_page_token;
        }
    }
}

#[test]
fn a_recount_replaces_its_line_and_the_figures_in_review() {
    let office = Office::new();
    office.hear(STORE, 1, [requested(COUNT, false), state(COUNT, CountState::Counting)]);
    office.hear(STORE, 2, [counted(1, 7, 1), counted(2, 12, 1), counted(3, ON_RECORD, 1)]);
    office.hear(STORE, 3, finished("x1-2"));
    let count = office.get(REVIEWER).count.unwrap();
    assert_eq!((count.scope_summary.as_str(), count.exception_id.as_str()), ("MUG and TEA", "x1-2"));
    assert_eq!((count.lines, count.differing_lines, count.units_short, count.units_over), (3, 2, 3, 2));

    office.hear(STORE, 4, [state(COUNT, CountState::Recount), counted(1, 11, 2)]);
    assert_eq!(office.get(REVIEWER).count.unwrap().exception_id, "", "nothing is in review");
    office.hear(STORE, 5, finished("x1-3"));
    let GetStockCountResponse { count, lines, scope, site_problem } = office.get(REVIEWER);
    let count = count.unwrap();
    assert_eq!((count.counted_lines, count.differing_lines, count.units_short, count.units_over), (3, 2, 0, 3));
    assert_eq!((count.exception_id.as_str(), count.history.len(), count.has_role), ("x1-3", 5, true));
    assert_eq!((lines[0].previous_counted, lines[0].counted, lines[0].difference, lines[0].attempts), (7, 11, 1, 2));
    assert_eq!(scope.unwrap().stock_keys.len(), 2);
    assert!(site_problem.contains("does not report"), "{site_problem}");
}

#[test]
fn a_blind_count_is_given_away_to_its_counter_only_once_it_is_closed() {
    let office = Office::new();
    let sees = |name: &str| {
        let GetStockCountResponse { count, lines, .. } = office.get(name);
        let count = count.unwrap();
        let figures = (lines[0].expected, lines[0].difference, count.units_short, count.differing_lines);
        assert_eq!(figures, if count.hides_expected { (0, 0, 0, 0) } else { (ON_RECORD, -3, 3, 1) });
        !count.hides_expected
    };
    office.hear(STORE, 1, [requested(COUNT, true), counted(1, 7, 1)]);
    for (entered, counter, reviewer) in [
        (CountState::Counting, false, false),
        (CountState::InReview, false, true),
        (CountState::Recount, false, false),
        (CountState::Approved, true, true),
    ] {
        office.hear(STORE, 2, [state(COUNT, entered)]);
        assert_eq!((sees("Cora"), sees(REVIEWER)), (counter, reviewer), "{entered:?}");
        let list = views::list(office.store.connection(), &person(COUNTER, "store-manager"), &Default::default());
        assert_eq!(list.unwrap().counts[0].units_short, if counter { 3 } else { 0 }, "{entered:?}");
    }
}

#[test]
fn a_recovery_interrupts_an_open_count_in_whichever_order_the_epochs_arrive() {
    let before = |office: &Office| office.hear(STORE, 1, [requested(COUNT, false), counted(1, 7, 1)]);
    let after = |office: &Office| {
        office.hear(STORE, 2, [Fact::EpochOpened(EpochOpened::default())]);
        office.hear(STORE, 3, [counted(1, 8, 1), requested("c2-1", false)]);
        office.hear(STORE, 4, finished("x2-2"));
    };
    let (in_order, reversed) = (Office::new(), Office::new());
    before(&in_order);
    after(&in_order);
    after(&reversed);
    before(&reversed);
    for office in [in_order, reversed] {
        let GetStockCountResponse { count, lines, .. } = office.get(REVIEWER);
        let count = count.unwrap();
        assert_eq!((count.state(), count.units_short, lines[0].counted), (CountState::InReview, 2, 8));
        assert!(count.is_interrupted && count.exception_id.is_empty(), "{count:?}");
        let open = ListStockCountsRequest { open_only: true, ..Default::default() };
        assert_eq!(office.list("auditor", open), "store-1/c2-1");
    }
}

#[test]
fn lists_keep_to_the_viewers_sites_and_lose_no_count_between_pages() {
    let office = Office::new();
    office.hear(STORE, 1, [requested("c1-1", true), requested("c1-2", true), state("c1-1", CountState::Approved)]);
    office.hear("dc-1", 1, [requested("c1-1", true), state("c1-1", CountState::InReview)]);
    office.hear("dc-1", 2, [requested("c1-2", true), state("c1-2", CountState::Cancelled)]);
    for (role, state, open_only, expected) in [
        ("auditor", CountState::Unspecified, false, "dc-1/c1-2 store-1/c1-2 store-1/c1-1 dc-1/c1-1"),
        ("auditor", CountState::Unspecified, true, "store-1/c1-2 dc-1/c1-1"),
        ("auditor", CountState::InReview, false, "dc-1/c1-1"),
        ("auditor", CountState::Cancelled, false, "dc-1/c1-2"),
        ("store-manager@store-1", CountState::Unspecified, false, "store-1/c1-2 store-1/c1-1"),
        ("store-manager@store-1", CountState::Unspecified, true, "store-1/c1-2"),
    ] {
        let request = ListStockCountsRequest { state: state.into(), open_only, ..Default::default() };
        assert_eq!(office.list(role, request), expected, "{role} {state:?} {open_only}");
    }
    let request = GetStockCountRequest { node: STORE.into(), count_id: COUNT.into() };
    assert!(views::get(office.store.connection(), &person(REVIEWER, "store-manager@dc-1"), &request).is_err());
}

#[test]
fn a_page_of_counts_reads_little_of_a_long_history() {
    let fill = "INSERT INTO site_count (node, count_id, state, is_open, requested_ms, details) \
                SELECT 'store-' || (n % 50), 'c1-' || n, 6, iif(n <= 5, 1, 0), n, x'' FROM series;";
    let history = History::of(CAPABILITIES, fill);
    let one_site = [STORE.to_owned()];
    for (sites, open_only) in [(None, false), (None, true), (Some(one_site.as_slice()), false)] {
        let filter = tables::Filter { sites, state: CountState::Unspecified, open_only };
        assert_eq!(history.little(|connection| tables::counts(connection, &filter, (i64::MAX, "", ""), 5)).len(), 5);
    }
}

//! Tests the steps that reconcile an order with its copy in a shop.

use stockmesh_proto::coordinator::v1::{GetRefundsResponse, LineRefunds};
use stockmesh_proto::desk::v1::{StoryRefund, StoryUnits};

use super::*;

const NOW: i64 = 1_796_672_520_000;

const UNIT_MINOR: i64 = 900;
const DELIVERY_MINOR: i64 = 395;
const PRICE_MINOR: i64 = 4 * UNIT_MINOR + DELIVERY_MINOR;

/// A paid order of three mugs and a lamp, with its history.
struct World {
    story: OrderStory,
    grants: Vec<Grant>,
    ungranted_minor: i64,
    lines: Vec<String>,
    asked: BTreeMap<u32, i64>,
    shop: InShop,
}

fn world() -> World {
    let line = |line, ordered| StoryLine { line, ordered, ..StoryLine::default() };
    World {
        story: OrderStory {
            lines: vec![line(1, 3), line(2, 1)],
            currency_code: "GBP".to_owned(),
            ..OrderStory::default()
        },
        grants: Vec::new(),
        ungranted_minor: 0,
        lines: ["mugs", "lamp"].map(str::to_owned).into(),
        asked: BTreeMap::new(),
        shop: InShop {
            lines: units(&[("lamp", 1), ("mugs", 3)]),
            price_minor: PRICE_MINOR,
            held_minor: PRICE_MINOR,
            ..InShop::default()
        },
    }
}

/// The order is to be paid on shipment, and the network has cancelled a mug.
fn short_of_a_mug() -> World {
    let mut world = world();
    (world.story.lines[0].cancelled, world.ungranted_minor) = (1, UNIT_MINOR);
    world
}

fn refund(name: &str, minor: i64) -> Next {
    Next::Tell(News::Refunded { name: name.to_owned(), minor, line: String::new() })
}

fn reduced(lines: &[(&str, i64)]) -> Next {
    Next::Tell(News::Reduced(units(lines)))
}

fn units(of: &[(&str, i64)]) -> BTreeMap<String, i64> {
    of.iter().map(|(id, units)| ((*id).to_owned(), *units)).collect()
}

impl World {
    fn ship(&mut self, shipment: &str, tracking: &str, of: &[(u32, i64)]) {
        for (line, quantity) in of {
            self.story.lines[*line as usize - 1].left += quantity;
        }
        let units =
            of.iter().map(|(line, quantity)| StoryUnits { line: *line, quantity: *quantity, ..StoryUnits::default() });
        self.story.parcels.push(StoryParcel {
            node: "dc-1".to_owned(),
            shipment_id: shipment.to_owned(),
            tracking: tracking.to_owned(),
            units: units.collect(),
            left_time_ms: NOW,
            ..StoryParcel::default()
        });
    }

    fn grant(&mut self, cause: &str, amount_minor: i64, cancelled: bool) {
        self.grants.push(Grant { cause: cause.to_owned(), amount_minor, cancelled, credited_minor: 0 });
    }

    fn next(&self, now_ms: i64) -> Next {
        let World { story, grants, ungranted_minor, lines, asked, shop } = self;
        next(&Sold { story, grants, ungranted_minor: *ungranted_minor, lines, asked }, shop, now_ms)
    }

    #[track_caller]
    fn assert_waits(&self, words: &str) {
        let step = self.next(NOW);
        assert!(matches!(&step, Next::Differs(why) if why.contains(words)), "{step:?}");
    }

    fn reduce(&mut self, lines: &BTreeMap<String, i64>) {
        let shop = &mut self.shop;
        let less_minor: i64 = lines.iter().map(|(id, units)| (shop.lines[id] - units) * UNIT_MINOR).sum();
        shop.lines.extend(lines.clone());
        shop.overpaid_minor += less_minor.min(shop.held_minor);
        shop.price_minor -= less_minor;
        if shop.lines.values().all(|units| *units == 0) {
            shop.price_minor -= DELIVERY_MINOR;
        }
    }

    fn refund(&mut self, name: &str, minor: i64) {
        *self.shop.refunds.entry(name.to_owned()).or_default() += minor;
        self.shop.overpaid_minor = (self.shop.overpaid_minor - minor).max(0);
        self.shop.held_minor -= minor;
    }

    /// Runs steps as the shell does, until both sides agree.
    fn settle(&mut self) -> Vec<Next> {
        let mut steps = Vec::new();
        loop {
            let step = self.next(NOW);
            match &step {
                Next::Add(..) | Next::Tell(News::Ready) => panic!("this shop reports no details"),
                Next::Nothing | Next::Later(_) | Next::Differs(_) => return steps,
                Next::Tell(News::Shipped(parcel)) => _ = self.shop.parcels.insert(parcel.name.clone(), true),
                Next::Tell(News::Cancelled) => (self.shop.cancelled, self.shop.held_minor) = (true, 0),
                Next::Tell(News::Reduced(lines)) => self.reduce(lines),
                Next::Tell(News::Refunded { name, minor, .. }) => self.refund(name, *minor),
                Next::Cancel(lines) => {
                    self.asked.extend(lines.iter().map(|(line, of)| (*line, of.in_all)));
                }
            }
            steps.push(step);
            assert!(steps.len() < 10, "it never ends: {steps:?}");
        }
    }
}

#[test]
fn parcels_are_told_once_and_in_order() {
    let mut world = world();
    world.ship("s-1", "EP1", &[(1, 2)]);
    world.ship("s-2", "EP2", &[(1, 1), (2, 1)]);
    let steps = world.settle();
    let told = steps.iter().map(|step| match step {
        Next::Tell(News::Shipped(parcel)) => (parcel.name.as_str(), parcel.tracking.as_str(), parcel.units.clone()),
        other => panic!("{other:?}"),
    });
    let expected =
        [("dc-1 s-1", "EP1", units(&[("mugs", 2)])), ("dc-1 s-2", "EP2", units(&[("lamp", 1), ("mugs", 1)]))];
    assert_eq!(told.collect::<Vec<_>>(), expected);
    assert_eq!(world.next(NOW), Next::Nothing);
}

#[test]
fn a_parcel_waits_a_while_for_its_tracking_number() {
    let mut world = world();
    world.ship("s-1", "", &[(2, 1)]);
    assert_eq!(world.next(NOW), Next::Later(NOW + LABEL_MS));
    assert!(matches!(world.next(NOW + LABEL_MS), Next::Tell(News::Shipped(_))));
    world.story.parcels[0].fetched_by_customer = true;
    assert!(matches!(world.next(NOW), Next::Tell(News::Shipped(_))));
}

#[test]
fn a_late_tracking_number_is_reported_after_all_else() {
    let mut world = world();
    world.ship("s-1", "", &[(2, 1)]);
    world.shop.parcels.insert("dc-1 s-1".to_owned(), true);
    world.shop.untracked.insert("dc-1 s-1".to_owned());
    assert_eq!(world.next(NOW), Next::Nothing);
    world.story.parcels[0].tracking = "T1".to_owned();
    assert!(matches!(world.next(NOW), Next::Tell(News::Shipped(late)) if late.tracking == "T1"));
    world.grant("refund r-1", 100, false);
    assert_eq!(world.next(NOW), refund("refund r-1", 100));
}

#[test]
fn cancelled_units_go_back_with_their_money() {
    let mut part = world();
    part.story.lines[0].cancelled = 1;
    part.grant("refund r-1", 905, true);
    part.grant("refund r-2", 100, false);
    // The shop rounds in its own way: it pays back what it took too much.
    assert_eq!(part.settle(), [reduced(&[("mugs", 2)]), refund("refund r-1", 900), refund("refund r-2", 100)]);

    let mut all = world();
    all.story.lines.iter_mut().for_each(|line| line.cancelled = line.ordered);
    all.grant("refund r-1", 3_600, true);
    assert_eq!(all.settle(), [Next::Tell(News::Cancelled)], "the shop pays back by itself");
}

#[test]
fn an_authorised_order_is_reduced_after_its_capture_and_the_excess_is_refunded() {
    let mut world = short_of_a_mug();
    (world.shop.held_minor, world.shop.authorised_minor) = (0, PRICE_MINOR);
    world.ship("s-1", "EP1", &[(1, 2)]);
    assert!(matches!(world.settle()[..], [Next::Tell(News::Shipped(_))]));
    world.assert_waits("39.95 GBP are authorised but not captured");
    (world.shop.held_minor, world.shop.authorised_minor) = (PRICE_MINOR, 0);
    assert_eq!(world.settle(), [reduced(&[("mugs", 2)]), refund(CANCELLED_UNITS, UNIT_MINOR)]);
    (world.story.lines[1].cancelled, world.ungranted_minor) = (1, 2 * UNIT_MINOR);
    assert_eq!(world.settle(), [reduced(&[("lamp", 0)]), refund(CANCELLED_UNITS, UNIT_MINOR)]);
    assert_eq!(world.next(NOW), Next::Nothing);

    let mut cash_on_delivery = short_of_a_mug();
    cash_on_delivery.shop.held_minor = 0;
    assert_eq!(cash_on_delivery.settle(), [reduced(&[("mugs", 2)])]);
    assert_eq!(cash_on_delivery.next(NOW), Next::Nothing);
}

#[test]
fn the_desk_does_not_repeat_refunds_of_the_shops_staff() {
    let mut refunded = short_of_a_mug();
    refunded.refund("", UNIT_MINOR);
    assert_eq!(refunded.settle(), [reduced(&[("mugs", 2)])]);
    refunded.assert_waits("up to 9.00 GBP are owed");

    let mut edited = short_of_a_mug();
    edited.reduce(&units(&[("mugs", 2)]));
    edited.asked.insert(1, 1);
    assert_eq!(edited.next(NOW), Next::Nothing);
}

#[test]
fn the_refund_of_a_return_does_not_count_for_cancelled_units() {
    let mut world = world();
    world.story.lines[0].cancelled = 1;
    world.grant("refund r-1", UNIT_MINOR, false);
    assert_eq!(world.settle(), [reduced(&[("mugs", 2)]), refund("refund r-1", UNIT_MINOR)]);
    world.grant("refund r-2", UNIT_MINOR, true);
    assert_eq!(world.settle(), [refund("refund r-2", UNIT_MINOR)]);
}

#[test]
fn a_cancelled_order_is_settled_only_when_the_shop_holds_no_money() {
    let mut world = world();
    world.story.lines.iter_mut().for_each(|line| line.cancelled = line.ordered);
    world.shop.cancelled = true;
    assert_eq!(world.settle(), [refund(CANCELLED_ORDER, PRICE_MINOR)]);
    assert_eq!(world.next(NOW), Next::Nothing);
    world.shop.authorised_minor = PRICE_MINOR;
    world.assert_waits("has not released 39.95 GBP");
}

#[test]
fn a_gift_card_stays_when_all_goods_are_cancelled() {
    const CARD_MINOR: i64 = 5_000;
    let mut world = world();
    world.shop.has_own_lines = true;
    (world.shop.price_minor, world.shop.held_minor) = (PRICE_MINOR + CARD_MINOR, PRICE_MINOR + CARD_MINOR);
    world.story.lines.iter_mut().for_each(|line| line.cancelled = line.ordered);
    world.grant("refund r-1", PRICE_MINOR, true);
    assert_eq!(world.settle(), [reduced(&[("lamp", 0), ("mugs", 0)]), refund("refund r-1", PRICE_MINOR)]);
    assert_eq!(world.shop.held_minor, CARD_MINOR);
}

#[test]
fn an_order_that_lost_its_authorisation_waits_for_a_person() {
    let mut world = world();
    (world.shop.held_minor, world.shop.lost_authorisation) = (0, true);
    world.assert_waits("collect the payment");
}

#[test]
fn the_rest_of_an_order_is_cancelled_line_by_line() {
    let mut world = world();
    world.ship("s-1", "EP1", &[(2, 1)]);
    world.story.lines[0].cancelled = 3;
    let steps = world.settle();
    assert_eq!(steps[1..], [Next::Tell(News::Reduced(units(&[("mugs", 0)])))], "{steps:?}");
}

#[test]
fn cancellations_of_the_shop_reach_the_network_once() {
    let mut world = world();
    let cancel = |lines: &[(u32, i64, i64)]| {
        let lines = lines.iter().map(|(line, units, in_all)| {
            let (units, in_all) = (*units, *in_all);
            (*line, ShopCancelled { units, in_all })
        });
        Next::Cancel(lines.collect())
    };
    world.shop.lines.insert("mugs".to_owned(), 1);
    assert_eq!(world.settle(), [cancel(&[(1, 2, 2)])]);
    // One of them is cancelled, and the site has not answered for the other.
    world.story.lines[0].cancelled = 1;
    assert!(world.settle().is_empty());
    world.story.lines[0].cancelled = 2;
    (world.shop.cancelled, world.shop.held_minor) = (true, 0);
    assert_eq!(world.settle(), [cancel(&[(1, 1, 3), (2, 1, 1)])]);
    // It was too late for the lamp.
    world.ship("s-1", "EP1", &[(2, 1)]);
    assert!(matches!(world.next(NOW), Next::Differs(why) if why.contains("had cancelled")));
}

#[test]
fn goods_that_the_shop_adds_wait_for_a_person() {
    for (id, quantity) in [("mugs", 4), ("teapot", 1)] {
        let mut world = world();
        world.shop.lines.insert(id.to_owned(), quantity);
        assert!(matches!(world.next(NOW), Next::Differs(why) if why.contains("added goods")), "{id}");
    }
    // Goods that the network added are none of the shop's.
    let mut world = world();
    world.story.lines.push(StoryLine { line: 3, ordered: 1, ..StoryLine::default() });
    world.ship("s-1", "EP1", &[(3, 1)]);
    assert_eq!(world.next(NOW), Next::Nothing);
}

/// Steps of an order whose shop reports details.
impl World {
    fn details(&mut self) -> &mut OrderDetails {
        self.story.lines.iter_mut().for_each(|line| line.total_minor = line.ordered * UNIT_MINOR);
        self.shop.details.get_or_insert_default()
    }

    fn fulfil(&mut self, tracking: &str, mugs: i64) {
        let (tracking, units) = (tracking.to_owned(), units(&[("mugs", mugs)]));
        self.details().fulfilments.push(ShopParcel { tracking, units, ..ShopParcel::default() });
    }

    /// Staff refund an amount, and may name a line with its returned units.
    fn refund_there(&mut self, minor: i64, line: Option<(&str, i64)>) {
        let lines = line
            .map(|(id, returned)| RefundedLine { id: id.to_owned(), minor, units: minor / UNIT_MINOR, returned })
            .into_iter()
            .collect();
        let id = self.details().refunds.len().to_string();
        self.details().refunds.push(ShopRefund { id, minor, lines, ..ShopRefund::default() });
        self.shop.held_minor -= minor;
    }

    fn reconciled(&self) -> (Next, Vec<Unbooked>) {
        let World { story, grants, lines, asked, shop, .. } = self;
        reconcile(&Sold { story, grants, ungranted_minor: 0, lines, asked }, &[], PRICE_MINOR, shop, NOW)
    }

    /// Books the first open refund. Returns its line (0: cancelled goods), whether goods came back, and its amount.
    fn book(&mut self) -> (u32, bool, i64) {
        let StoryLine { left: shipped, returned, cancelled, total_minor: charged_minor, .. } = self.story.lines[0];
        let (refundable_minor, cancelled_refundable_minor) = (shipped * UNIT_MINOR, cancelled * UNIT_MINOR);
        let lines =
            vec![LineRefunds { line: 1, shipped, returned, charged_minor, refundable_minor, ..Default::default() }];
        let account = GetRefundsResponse { lines, cancelled_refundable_minor, ..Default::default() };
        let request = self.reconciled().1[0].next(&account).unwrap();
        self.grant(&format!("refund {}", request.refund_id), request.amount_minor, request.cancelled);
        assert_eq!(self.reconciled(), AGREED, "it is neither booked again nor sent back");
        (request.line, request.with_return, request.amount_minor)
    }
}

const AGREED: (Next, Vec<Unbooked>) = (Next::Nothing, Vec::new());

fn two_mugs_fulfilled() -> World {
    let mut world = world();
    world.ship("s-1", "T1", &[(1, 2)]);
    world.fulfil("T1", 2);
    world
}

#[test]
fn fulfilments_without_names_are_matched_by_number_and_then_by_units() {
    let mut world = world();
    world.ship("s-1", "T1", &[(1, 2)]);
    world.ship("s-2", "T2", &[(1, 1)]);
    world.fulfil("T2", 1);
    world.fulfil("T1", 1);
    let Next::Tell(News::Shipped(rest)) = world.reconciled().0 else { panic!("the rest is not reported") };
    assert_eq!((rest.tracking.as_str(), rest.units), ("T1", units(&[("mugs", 1)])));
    world.fulfil("edited", 1);
    assert_eq!(world.reconciled(), AGREED);
}

#[test]
fn a_shops_refund_is_booked_once_for_what_it_pays() {
    let mut world = two_mugs_fulfilled();
    world.refund_there(300, None);
    world.details().refunds[0].is_pending = true;
    assert!(matches!(world.reconciled(), (Next::Later(_), unbooked) if unbooked.is_empty()));
    world.details().refunds[0].is_pending = false;
    assert_eq!(world.book(), (1, false, 300));

    world.refund_there(UNIT_MINOR, Some(("mugs", 1)));
    assert!(matches!(world.reconciled(), (Next::Differs(_), unbooked) if unbooked.is_empty()));
    world.story.lines[0].returned = 1;
    assert_eq!(world.book(), (1, true, UNIT_MINOR));

    world.story.lines[0].cancelled = 1;
    world.reduce(&units(&[("mugs", 2)]));
    world.shop.overpaid_minor = 0;
    world.grant("short", UNIT_MINOR, true);
    assert_eq!(world.reconciled().0, refund("short", UNIT_MINOR), "earlier refunds don't shorten it");
    world.grants.pop();
    world.refund_there(UNIT_MINOR, Some(("mugs", 0)));
    assert_eq!(world.book(), (0, false, UNIT_MINOR));
}

#[test]
fn a_shops_refund_of_some_shipped_units_pays_for_their_return_or_for_an_allowance() {
    for (returned, named) in [(0, Some(("mugs", 0))), (1, Some(("mugs", 0))), (0, None), (1, None)] {
        let mut world = two_mugs_fulfilled();
        world.refund_there(UNIT_MINOR, named);
        assert!(matches!(world.reconciled(), (Next::Differs(_), unbooked) if unbooked.is_empty()));
        world.story.lines[0].returned = returned;
        world.grant("r-1", UNIT_MINOR, false);
        assert_eq!(world.reconciled(), AGREED);
    }
    let mut world = two_mugs_fulfilled();
    world.refund_there(UNIT_MINOR + 1, Some(("mugs", 0)));
    world.story.refunds.push(StoryRefund { refund_id: "r-1".into(), line: 1, ..StoryRefund::default() });
    world.grant("refund r-1", UNIT_MINOR, false);
    assert_eq!(world.book(), (1, false, 1), "the shop rounds otherwise");

    let mut world = two_mugs_fulfilled();
    world.refund_there(2 * UNIT_MINOR, Some(("mugs", 0)));
    assert_eq!(world.book(), (1, false, 2 * UNIT_MINOR), "nothing is left for a later return");
}

#[test]
fn a_shops_refund_books_nothing_for_an_open_grant_or_for_goods_that_the_network_never_had() {
    let mut world = two_mugs_fulfilled();
    world.shop.held_minor += 500;
    world.refund_there(500, Some(("tip", 0)));
    world.grant("r-1", 200, false);
    world.grant("r-2", 300, false);
    assert_eq!(world.reconciled(), (refund("r-1", 200), Vec::new()));
    world.refund_there(500, None);
    assert_eq!(world.reconciled(), AGREED);
    world.grant("r-3", 500, false);
    assert_eq!(world.reconciled(), (refund("r-3", 500), Vec::new()));
}

#[test]
fn money_for_removed_goods_that_pays_for_others_is_owed_no_more() {
    let mut world = two_mugs_fulfilled();
    (world.story.lines[0].cancelled, world.asked) = (1, [(1, 1)].into());
    world.shop.lines.insert("mugs".to_owned(), 2);
    (world.details().own_minor, world.details().is_paid) = (600, true);
    assert_eq!(world.book(), (0, false, 600));
    world.refund_there(300, None);
    assert_eq!(world.book(), (0, false, 300));
}

#[test]
fn the_desk_neither_cancels_nor_refunds_in_answer_to_the_shops_staff() {
    let mut world = world();
    (world.shop.lines, world.details().is_paid) = (units(&[("vase", 1)]), true);
    assert!(matches!(world.reconciled().0, Next::Add(id, _) if id == "vase"));
    world.story.lines.iter_mut().for_each(|line| line.cancelled = line.ordered);
    world.shop.lines.clear();
    assert_eq!(world.reconciled(), AGREED);
    world.shop.cancelled = true;
    world.assert_waits("has not refunded");
    world.details().cancelled_by_desk = true;
    assert_eq!(world.reconciled().0, refund("cancelled order", PRICE_MINOR));
}

#[test]
fn units_that_the_shop_moved_are_cancelled_only_by_a_person_or_with_the_order() {
    let mut world = world();
    world.shop.lines.clear();
    world.details().elsewhere = vec!["mugs".to_owned()];
    assert_eq!(world.reconciled().0, Next::Cancel([(2, ShopCancelled { units: 1, in_all: 1 })].into()));
    world.story.lines[1].cancelled = 1;
    world.assert_waits("not mapped");
    world.shop.cancelled = true;
    assert_eq!(world.reconciled().0, Next::Cancel([(1, ShopCancelled { units: 3, in_all: 3 })].into()));
    (world.shop.cancelled, world.story.lines[0].cancelled) = (false, 3);
    (world.details().own_minor, world.details().is_paid) = (3 * UNIT_MINOR, true);
    assert_eq!(world.book(), (0, false, 3 * UNIT_MINOR));
}

#[test]
fn a_shop_that_takes_late_tracking_hears_of_a_parcel_at_once_and_of_its_number_once() {
    let mut world = world();
    world.details().takes_late_tracking = true;
    world.ship("s-1", "", &[(1, 2)]);
    let Next::Tell(News::Shipped(parcel)) = world.reconciled().0 else { panic!("the parcel waits") };
    world.fulfil("", 2);
    world.shop.parcels.insert(parcel.name.clone(), false);
    assert_eq!(world.reconciled(), AGREED);
    world.story.parcels[0].tracking = "T1".to_owned();
    assert!(matches!(world.reconciled().0, Next::Tell(News::Shipped(again)) if again.tracking == "T1"));
    world.shop.parcels.insert(parcel.name, true);
    assert_eq!(world.reconciled(), AGREED);
}

#[test]
fn a_named_fulfilment_gets_a_tracking_number_that_is_added_later() {
    let mut world = world();
    world.ship("s-1", "", &[(1, 2)]);
    world.fulfil("", 2);
    world.details().fulfilments[0].name = "f-1".to_owned();
    assert_eq!(world.reconciled(), AGREED);
    world.story.parcels[0].tracking = "T1".to_owned();
    let Next::Tell(News::Shipped(late)) = world.reconciled().0 else { panic!("the number is not reported") };
    assert_eq!((late.name.as_str(), late.tracking.as_str(), late.units.len()), ("f-1", "T1", 0));
    world.details().fulfilments[0].tracking = "T1".to_owned();
    assert_eq!(world.reconciled(), AGREED);
}

//! Tests that every way of giving money counts against the same limits: exchanges, disbursements, nodes, and a person's day.

use proptest::prelude::*;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::common::v1::ShortagePolicy::Backorder;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::{DAY_MS, OrderId, Reason, Reject};

use super::audit::audit;
use super::refunds::{come_back, sold_at};
use super::world::{World, command, order, request_id};
use crate::{Answer, ExceptionFilter, State};

const NONE: i64 = i64::MAX;

/// A person with limits, minor units.
#[derive(Clone, Copy, Debug)]
struct Person {
    name: &'static str,
    kept: i64,
    returned: i64,
    day: i64,
}

const ANN: Person = Person { name: "ann", kept: 200, returned: 2_000, day: NONE };
const BOSS: Person = Person { name: "boss", kept: NONE, returned: NONE, day: NONE };

impl Person {
    fn principal(self) -> wire::Principal {
        wire::Principal { kind: wire::PrincipalKind::User.into(), id: self.name.into() }
    }

    fn people(self) -> Option<wire::RefundPeople> {
        Some(wire::RefundPeople { asked_by: Some(self.principal()), ..Default::default() })
    }

    fn limit(self, with_return: bool) -> Option<wire::RefundLimit> {
        let of = |minor| wire::RefundLimit { minor, ..Default::default() };
        let (day, kept) = ((self.day != NONE).then(|| of(self.day).into()), with_return.then(|| of(self.kept).into()));
        Some(wire::RefundLimit { day, kept, ..of(if with_return { self.returned } else { self.kept }) })
    }
}

/// Order `o` has 7 shipped units for 12.01, so a unit is some 1.72. Order `new` is prepaid.
struct Shop {
    world: World,
    calls: u32,
}

impl Shop {
    fn at(level: u32) -> Self {
        let mut world = sold_at(level, 7);
        let payment_terms = wire::PaymentTerms::Prepaid.into();
        world.place(&wire::Order { payment_terms, ..order("new", Backorder, &[("A", 1)]) }).unwrap();
        Self { world, calls: 0 }
    }

    fn id(&mut self) -> String {
        self.calls += 1;
        format!("n-{}", self.calls)
    }

    fn call(&mut self, who: Person, kind: Kind) -> Result<Answer, Reject> {
        self.calls += 1;
        let id = request_id(self.world.now(), 10_000 + self.calls);
        self.world.apply(vec![log::Command { principal: Some(who.principal()), ..command(kind, id) }]).remove(0)
    }

    fn expect(&mut self, id: &str, quantity: i64) -> Result<Answer, Reject> {
        let lines = vec![api::ReturnAuthorisationLine { line: 1, quantity, received: 0 }];
        let (authorisation_id, order_id) = (id.to_owned(), "o".to_owned());
        let authorisation = Some(api::ReturnAuthorisation { authorisation_id, order_id, lines, ..Default::default() });
        self.call(ANN, Kind::AuthoriseReturn(log::AuthoriseReturn { authorisation }))
    }

    fn cancel(&mut self, id: &str) -> Result<(), Reason> {
        let kind = Kind::CancelReturnAuthorisation(log::CancelReturnAuthorisation { authorisation_id: id.into() });
        self.call(ANN, kind).map(drop).map_err(|reject| reject.reason)
    }

    /// Whether the refund is given at once.
    fn refund(&mut self, who: Person, refund: log::RequestRefund) -> bool {
        let refund_id = format!("{}{}", refund.refund_id, self.id());
        let limit = who.limit(refund.with_return);
        let refund = log::RequestRefund { refund_id, order_id: "o".into(), line: 1, limit, ..refund };
        matches!(self.call(who, Kind::RequestRefund(refund)), Ok(Answer::Refunded { .. }))
    }

    fn disburse(&mut self, who: Person, (order, id): (&str, &str), total_minor: i64) -> bool {
        let (order_id, disbursement_id, limit) = (order.to_owned(), id.to_owned(), who.limit(false));
        let count = log::CountDisbursement { order_id, disbursement_id, total_minor, limit };
        self.call(who, Kind::CountDisbursement(count)).is_ok()
    }

    fn pay_offline(&mut self, who: Person, amount_minor: i64) {
        let paid = feed::RefundPaidOffline {
            refund_id: self.id(),
            order_id: "o".into(),
            line: 1,
            quantity: 7,
            amount_minor,
            currency_code: "GBP".into(),
            people: who.people(),
            limit: who.limit(false),
            ..Default::default()
        };
        self.world.fact("n0", Fact::RefundPaidOffline(paid)).unwrap();
    }

    fn pay_at_till(&mut self, who: Person, amount_minor: i64) {
        let paid = feed::CounterRefundPaid {
            refund_id: self.id(),
            amount_minor,
            currency_code: "GBP".into(),
            people: who.people(),
            day_limit: who.limit(false).and_then(|limit| limit.day).map(|day| *day),
            ..Default::default()
        };
        self.world.fact("n0", Fact::CounterRefundPaid(paid)).unwrap();
    }

    fn wait_days(&mut self, days: i64) {
        self.world.passed_ms += days * DAY_MS;
        self.world.run(Kind::FindLateSupply(log::FindLateSupply { limit: 9 })).unwrap();
    }

    fn open_exceptions(&self) -> Vec<String> {
        let all = self.world.state.list_exceptions(0, 99, &ExceptionFilter::default()).0.items;
        all.into_iter().filter(|one| one.resolved_time_ms == 0).map(|one| one.code_name).collect()
    }

    fn restart(&mut self) {
        let restored = State::restore(self.world.state.snapshot().chunks().collect::<Vec<_>>()).unwrap();
        assert_eq!(restored.digest(), self.world.state.digest());
        self.world.state = restored;
    }
}

fn kept(amount_minor: i64) -> log::RequestRefund {
    log::RequestRefund { quantity: 7, amount_minor, ..Default::default() }
}

fn returned(quantity: i64) -> log::RequestRefund {
    log::RequestRefund { quantity, with_return: true, ..Default::default() }
}

fn exchanged(quantity: i64) -> log::RequestRefund {
    log::RequestRefund { pays_order_id: "new".into(), ..returned(quantity) }
}

#[test]
fn exchanged_goods_count_as_kept_until_they_are_back() {
    let mut shop = Shop::at(5);
    shop.expect("ra", 7).unwrap();
    assert!(!shop.refund(ANN, exchanged(7)));
    assert!(shop.world.state.list_pending_refunds(0, 9, 0).items[0].goods_not_back);
    assert!(shop.refund(ANN, exchanged(1)));
    assert!(!shop.refund(ANN, exchanged(1)) && !shop.refund(ANN, kept(29)), "1.72 of 2.00 are used");
    come_back(&mut shop.world, "back", 3, "ra");
    assert!(shop.refund(ANN, exchanged(3)), "only one of these is not back");
    audit(&shop.world.state);
}

#[test]
fn an_order_and_its_replacement_share_the_limit_for_kept_goods() {
    let mut shop = Shop::at(5);
    assert!(shop.refund(ANN, log::RequestRefund { pays_order_id: "new".into(), ..kept(150) }));
    shop.restart();
    assert!(!shop.disburse(ANN, ("new", "d"), 51), "1.50 of 2.00 are used");
    assert!(shop.disburse(ANN, ("new", "d"), 30));
    assert!(!shop.refund(ANN, kept(21)) && shop.refund(ANN, kept(20)));
    audit(&shop.world.state);
}

#[test]
fn level_4_applies_as_it_was_released() {
    let (mut shop, ann) = (Shop::at(4), Person { day: 1, ..ANN });
    shop.expect("ra", 7).unwrap();
    assert!(shop.refund(ann, exchanged(7)));
    assert_eq!(shop.cancel("ra"), Ok(()));
    shop.pay_at_till(ann, 500);
    shop.wait_days(40);
    assert_eq!(shop.open_exceptions(), [""; 0]);
}

#[test]
fn refunded_goods_stay_expected_and_become_a_case() {
    let mut shop = Shop::at(5);
    shop.expect("ra", 2).unwrap();
    shop.expect("spare", 1).unwrap();
    assert!(shop.refund(BOSS, exchanged(2)));
    assert_eq!((shop.cancel("spare"), shop.cancel("ra")), (Ok(()), Err(Reason::ReturnRefunded)));
    come_back(&mut shop.world, "first", 1, "ra");
    shop.wait_days(30);
    assert_eq!((shop.open_exceptions().len(), shop.cancel("ra")), (0, Err(Reason::ReturnRefunded)));
    shop.restart();
    shop.wait_days(1);
    assert_eq!(shop.cancel("ra"), Ok(()));
    assert_eq!(shop.open_exceptions(), ["RETURN_OVERDUE"]);
    come_back(&mut shop.world, "second", 1, "");
    assert_eq!(shop.open_exceptions(), [""; 0]);
    audit(&shop.world.state);
}

#[test]
fn disbursements_and_refunds_share_a_limit_and_count_once() {
    let mut shop = Shop::at(5);
    assert!(shop.disburse(ANN, ("o", "overpayment"), 120) && shop.disburse(ANN, ("o", "overpayment"), 120));
    shop.restart();
    assert!(!shop.refund(ANN, kept(81)) && shop.refund(ANN, kept(30)));
    assert!(!shop.disburse(ANN, ("o", "overpayment"), 171));
    // The refund that books a waiver is not counted a second time.
    assert!(shop.disburse(ANN, ("o", "waived-w"), 50));
    let lowers = |minor| log::RequestRefund { refund_id: "waived-".into(), ..kept(minor) };
    assert!(!shop.refund(ANN, lowers(51)) && shop.refund(ANN, lowers(50)) && !shop.refund(ANN, lowers(1)));
}

#[test]
fn a_day_counts_all_orders_and_tills_of_one_person() {
    let (mut shop, ann) = (Shop::at(5), Person { day: 250, ..ANN });
    assert!(shop.disburse(ann, ("new", "overpayment"), 150));
    shop.pay_at_till(ann, 50);
    shop.restart();
    assert!(!shop.refund(Person { name: "Ann", ..ann }, kept(51)));
    let waiting = shop.world.state.list_pending_refunds(0, 9, 0).items.remove(0).refund_id;
    let ben = Person { name: "ben", ..ann };
    let decide = log::DecideRefund { refund_id: waiting, limit: ben.limit(false), ..Default::default() };
    shop.call(ben, Kind::DecideRefund(decide)).unwrap();
    assert!(!shop.disburse(ben, ("new", "other"), 200) && shop.refund(ann, kept(50)), "it was ben who gave it");
    assert_eq!(shop.open_exceptions(), [""; 0]);
    shop.pay_at_till(ann, 1);
    assert_eq!(shop.open_exceptions(), ["REFUND_EXCEEDED"]);
    shop.wait_days(1);
    assert!(shop.refund(ann, kept(50)));
}

#[test]
fn an_offline_refund_above_a_limit_raises_an_exception() {
    let mut shop = Shop::at(5);
    assert!(shop.refund(ANN, kept(150)));
    shop.pay_offline(ANN, 50);
    assert_eq!(shop.open_exceptions(), [""; 0]);
    shop.pay_offline(ANN, 1);
    assert_eq!(shop.open_exceptions(), ["REFUND_EXCEEDED"]);
}

proptest! {
    /// The customer's gain is measured from outside: all that was granted, less the price of the goods that came back.
    #[test]
    fn one_person_never_gets_out_more_than_their_limits(
        (kept_minor, returned_minor, day) in (0i64..600, 0i64..1_300, 0i64..1_500),
        steps in prop::collection::vec((0u8..11, 1i64..4, 1i64..300), 1..40),
    ) {
        let (mut shop, ann) = (Shop::at(5), Person { name: "ann", kept: kept_minor, returned: returned_minor, day });
        let (mut back, mut totals, mut before_today) = (0, [0; 3], 0);
        for (what, units, minor) in steps {
            let slot = usize::try_from(units - 1).unwrap();
            match what {
                0 | 1 => drop(shop.expect(&format!("ra-{units}"), units)),
                2 => drop(shop.cancel(&format!("ra-{units}"))),
                3 | 4 => drop(shop.refund(ann, exchanged(units))),
                5 => drop(shop.refund(ann, returned(units))),
                6 => drop(shop.refund(ann, log::RequestRefund { quantity: units, ..kept(minor) })),
                7 if shop.disburse(ann, ("o", &format!("d-{slot}")), minor) => totals[slot] = minor.max(totals[slot]),
                8 if back + units <= 7 => {
                    back += units;
                    let id = shop.id();
                    come_back(&mut shop.world, &id, units, &format!("ra-{units}"));
                }
                9 => {
                    let (refund_id, people, limit) = (shop.id(), ann.people(), ann.limit(false));
                    let asked = feed::RefundRequested {
                        refund_id, people, limit, order_id: "o".into(), line: 1, limited_quantity: units, amount_minor: minor,
                        ..Default::default()
                    };
                    shop.world.fact("n0", Fact::RefundRequested(asked)).unwrap();
                }
                _ => {}
            }
            let refunds = shop.world.state.refunds(&OrderId::new("o").unwrap()).unwrap().refunds;
            let sum = |only_returns: bool| -> i64 {
                let some = refunds.iter().filter(|refund| refund.with_return || !only_returns);
                some.map(|refund| refund.amount.as_ref().unwrap().minor).sum()
            };
            let given = sum(false) + totals.iter().sum::<i64>();
            let for_goods = sum(true).min(172 * back);
            prop_assert!(given - for_goods <= ann.kept, "{given} given, {for_goods} of it for goods");
            prop_assert!(sum(true) <= ann.returned && given - before_today <= ann.day, "{given} given");
            if what == 10 {
                shop.wait_days(1);
                before_today = given;
            }
        }
        audit(&shop.world.state);
    }
}

//! Tests the forms and previews of actions on an order.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use stockmesh_proto::common::v1::OrderAccount;
use stockmesh_proto::desk::v1::OrderMoney;

use super::super::action_forms::check_refund_seen;
use super::*;
use crate::CAPABILITIES;
use crate::payments::Trail;

#[test]
fn a_form_comes_back_as_the_action_that_made_it() {
    let config = kit::testing::config_of("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n", CAPABILITIES);
    let mut standing = Standing::default();
    standing.refunds.currency_code = "GBP".into();
    let subject = Subject {
        standing: &standing,
        pending: &[],
        goods: &BTreeMap::new(),
        customer: "",
        is_overpaid: false,
        paid_here: None,
        waivers: &[],
        trail: &Trail::default(),
        locale: &Locale::new(&config),
    };
    let note = "50 % & more".to_owned();
    for action in [
        Action::Cancel(vec![(1, 2), (3, 1)]),
        Action::Cancel(Vec::new()),
        Action::RefundCancelled,
        Action::RefundReturned { line: 2, units: 3 },
        Action::Allow { line: 1, units: 1, minor: 123_450 },
        Action::RefundCharge { charge: 1, minor: 395 },
        Action::PayBack,
        Action::Confirm(39),
        Action::TakeAtTill { site: "store-1".into(), till: Some(2), by_card: true, minor: 300 },
        Action::Waive { minor: 300, why: "it was our mistake".into() },
        Action::ApproveWaiver("waived-1".into()),
        Action::RejectWaiver("waived-1".into()),
        Action::Hold { reason: HoldReason::Address, note },
        Action::Release(HoldReason::Review),
        Action::Approve("R-1".into()),
        Action::Reject("R-1".into()),
    ] {
        let encoded = |text: &str| kit::web::request::encoded(text);
        let fields = action.fields(&subject);
        let query: Vec<_> =
            fields.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
        let form = Form::of(&format!("/?{}", query.join("&")).parse().unwrap());
        assert_eq!(Action::read(&form, &subject).unwrap(), action);
    }
    let wrong = |query: &str| Action::read(&Form::of(&query.parse().unwrap()), &subject).unwrap_err().field;
    assert_eq!(wrong("/?do=allow&of=line-1&amount=0"), "amount");
    assert_eq!(wrong("/?do=cancel&units.1=&units.2=0"), "units", "nothing is not everything");
    assert_eq!(
        (wrong("/?do=allow&of=line-1&amount=ten"), wrong("/?do=allow"), wrong("/")),
        ("amount".into(), "of".into(), "do".into())
    );
}

fn with_subject<T>(standing: &Standing, money: &OrderMoney, read: impl FnOnce(&Subject<'_>) -> T) -> T {
    let config = kit::testing::config_of("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n", CAPABILITIES);
    read(&Subject {
        standing,
        pending: &[],
        goods: &BTreeMap::new(),
        customer: "",
        is_overpaid: false,
        paid_here: Some(money),
        waivers: &[],
        trail: &Trail::default(),
        locale: &Locale::new(&config),
    })
}

#[test]
fn only_paid_goods_are_offered_a_refund_and_an_overpayment_is_named() {
    let mut standing = Standing::default();
    standing.refunds.currency_code = "GBP".into();
    standing.refunds.cancelled_refundable_minor = 2_000;
    standing.refunds.account =
        Some(OrderAccount { charged_minor: 5_000, cancelled_minor: 2_000, ..OrderAccount::default() });
    let preview = |action: &Action, captured_minor: i64| {
        let money = OrderMoney { captured_minor, owed_minor: 3_000 - captured_minor, ..OrderMoney::default() };
        with_subject(&standing, &money, |subject| action.preview(subject))
    };
    let buttons = [0, 3_000, 3_500, 5_000].map(|paid| preview(&Action::RefundCancelled, paid).button);
    assert_eq!(buttons, ["", "", "Refund £5.00", "Refund £20.00"]);
    let cash = Action::TakeAtTill { site: "store-1".into(), till: None, by_card: false, minor: 3_000 };
    assert_eq!(
        [0, 1_000].map(|paid| preview(&cash, paid).effects[1].clone()),
        [say::GOES_ON.to_owned(), say::overpays("£10.00")]
    );
}

#[test]
fn a_refund_of_a_partly_paid_order_names_the_part_that_is_not_paid_out() {
    let mut standing = Standing::default();
    standing.refunds.currency_code = "GBP".into();
    let preview = |owed_minor| {
        let (action, money) =
            (Action::RefundCharge { charge: 1, minor: 600 }, OrderMoney { owed_minor, ..OrderMoney::default() });
        with_subject(&standing, &money, |subject| action.preview(subject))
    };
    assert_eq!([0, 400, 900].map(|owed| preview(owed).button), ["Refund £6.00", "Refund £2.00", say::LOWER_DEBT]);
    assert_eq!(preview(400).effects[..2], [say::gets("", "£2.00"), say::settles_debt("£4.00")]);
    assert_eq!(preview(900).effects[..2], [say::lowers_debt("£6.00"), say::STOCK_STAYS.to_owned()]);
}

#[test]
fn a_refund_is_refused_if_a_payment_came_after_its_preview() {
    let mut standing = Standing::default();
    standing.refunds.currency_code = "GBP".into();
    standing.refunds.cancelled_refundable_minor = 2_000;
    standing.refunds.account = Some(OrderAccount {
        charged_minor: 5_000,
        cancelled_minor: 2_000,
        received_minor: 5_000,
        ..OrderAccount::default()
    });
    let money =
        |captured_minor| OrderMoney { captured_minor, owed_minor: 3_000 - captured_minor, ..OrderMoney::default() };
    for (action, paid_minor) in [(Action::RefundCancelled, 3_500), (Action::RefundCharge { charge: 1, minor: 600 }, 0)]
    {
        let fields = with_subject(&standing, &money(paid_minor), |subject| action.fields(subject));
        let query: Vec<_> = fields.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let form = Form::of(&format!("/?{}", query.join("&")).parse().unwrap());
        let passes =
            |paid| with_subject(&standing, &money(paid), |subject| check_refund_seen(subject, &form, "r").is_ok());
        assert_eq!([paid_minor, 5_000].map(passes), [true, false], "{action:?}");
    }
}

#[test]
fn the_answer_to_a_refund_leaves_out_what_was_waived() {
    let mut standing = Standing::default();
    standing.refunds.currency_code = "GBP".into();
    let answer = |paid_minor: i64| {
        let payment = |kind: &str, captured_minor| Payment { kind: kind.into(), captured_minor, ..Payment::default() };
        let payments = vec![payment("cash", paid_minor), payment("waived", 6_000 - paid_minor)];
        with_subject(&standing, &OrderMoney { payments, ..OrderMoney::default() }, |subject| {
            subject.refunded(6_000).text
        })
    };
    assert_eq!(
        [6_000, 4_000, 0].map(answer),
        ["Refund of £60.00 granted.", "Refund of £40.00 granted.", say::done::SET_OFF]
    );
}

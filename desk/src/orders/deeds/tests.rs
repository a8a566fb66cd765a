//! Tests the forms and previews of actions on an order.

use stockmesh_proto::common::v1::OrderAccount;

use super::*;

#[test]
fn a_form_comes_back_as_the_deed_that_made_it() {
    let config = crate::config::config_of("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n");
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
    for deed in [
        Deed::Cancel(vec![(1, 2), (3, 1)]),
        Deed::Cancel(Vec::new()),
        Deed::RefundCancelled,
        Deed::RefundReturned { line: 2, units: 3 },
        Deed::Allow { line: 1, units: 1, minor: 123_450 },
        Deed::RefundCharge { charge: 1, minor: 395 },
        Deed::PayBack,
        Deed::Confirm(39),
        Deed::TakeAtTill { site: "store-1".into(), by_card: true, minor: 300 },
        Deed::Waive { minor: 300, why: "it was our mistake".into() },
        Deed::ApproveWaiver("waived-1".into()),
        Deed::RejectWaiver("waived-1".into()),
        Deed::Hold { reason: HoldReason::Address, note },
        Deed::Release(HoldReason::Review),
        Deed::Approve("R-1".into()),
        Deed::Reject("R-1".into()),
    ] {
        let encoded = |text: &str| crate::web::request::encoded(text);
        let fields = deed.fields(&subject);
        let query: Vec<_> =
            fields.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
        let form = Form::of(&format!("/?{}", query.join("&")).parse().unwrap());
        assert_eq!(Deed::read(&form, &subject).unwrap(), deed);
    }
    let wrong = |query: &str| Deed::read(&Form::of(&query.parse().unwrap()), &subject).unwrap_err().field;
    assert_eq!(wrong("/?do=cancel&units.1=&units.2=0"), "units", "nothing is not everything");
    assert_eq!(
        (wrong("/?do=allow&of=line-1&amount=ten"), wrong("/?do=allow"), wrong("/")),
        ("amount".into(), "of".into(), "do".into())
    );
}

#[test]
fn only_paid_goods_are_offered_a_refund_and_an_overpayment_is_named() {
    let config = crate::config::config_of("listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n");
    let mut standing = Standing::default();
    standing.refunds.currency_code = "GBP".into();
    standing.refunds.cancelled_refundable_minor = 2_000;
    standing.refunds.account =
        Some(OrderAccount { charged_minor: 5_000, cancelled_minor: 2_000, ..OrderAccount::default() });
    let preview = |deed: &Deed, captured_minor: i64| {
        let money = OrderMoney { captured_minor, owed_minor: 3_000 - captured_minor, ..OrderMoney::default() };
        deed.preview(&Subject {
            standing: &standing,
            pending: &[],
            goods: &BTreeMap::new(),
            customer: "",
            is_overpaid: false,
            paid_here: Some(&money),
            waivers: &[],
            trail: &Trail::default(),
            locale: &Locale::new(&config),
        })
    };
    let buttons = [0, 3_000, 3_500, 5_000].map(|paid| preview(&Deed::RefundCancelled, paid).button);
    assert_eq!(buttons, ["", "", "Refund £5.00", "Refund £20.00"]);
    let cash = Deed::TakeAtTill { site: "store-1".into(), by_card: false, minor: 3_000 };
    assert_eq!(
        [0, 1_000].map(|paid| preview(&cash, paid).effects[1].clone()),
        [say::GOES_ON.to_owned(), say::overpays("£10.00")]
    );
}

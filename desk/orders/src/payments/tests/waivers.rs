//! Tests waivers that an earlier release left behind.

use super::*;
use crate::payments::waivers;

#[test]
fn waivers_of_an_earlier_release_still_wait_and_are_decided_once() {
    let mut shop = Shop::new();
    shop.tell(placed("web/1", PaymentTerms::Prepaid));
    expect_credit(shop.connection(), "web/1", 4_000).unwrap();
    let person = |id: &str| Principal { kind: PrincipalKind::User, id: id.to_owned() };
    for payment_id in ["w-1", "w-2", "w-3"] {
        let (payment_id, order_id, reason) = (payment_id.into(), "web/1".into(), "Ms Lee waited".into());
        let request = WaivePaymentRequest { payment_id, order_id, amount_minor: 300, reason };
        waivers::ask(shop.connection(), &request, &person("dana")).unwrap();
    }
    let release = |payment_id| release_payment(shop.connection(), payment_id, &person("dana")).unwrap();
    release("w-3");
    assert_eq!(
        ["web/1", "web/2"].map(|order| waivers::check_order(shop.connection(), "w-1", order).is_ok()),
        [true, false]
    );
    let pending = || -> Vec<String> {
        let sql = "SELECT subject || ' ' || summary || ' ' || link || ' ' || amount_minor || currency_code || ' ' || requester \
                   || reason FROM approval WHERE state = 1 ORDER BY subject";
        shop.connection().all(sql, params![]).unwrap()
    };
    let expected = ["w-1", "w-2"].map(|id| format!("{id} Waiver for order web/1 /orders/web%2F1 300GBP user/dana"));
    assert_eq!(pending(), expected);

    let migration = tables::MIGRATIONS.iter().find(|sql| sql.contains("INTO approval")).unwrap();
    shop.connection().execute_batch(&format!("DELETE FROM approval; {migration}")).unwrap();
    assert_eq!(pending(), expected);
    let approve = |payment_id, by| {
        let credentials = Credentials { caller: Arc::new(Caller { principals: vec![person(by)] }), roles: Vec::new() };
        match waivers::approve(shop.connection(), payment_id, &credentials) {
            Ok(payment) => Ok(payment.amounts.captured_minor),
            Err(Stop::Reject(reject)) => Err(reject.reason),
            Err(Stop::Fault(error)) => panic!("{error}"),
        }
    };
    assert_eq!([approve("w-1", "dana"), approve("w-1", "ben")], [Err(Reason::SamePerson), Ok(300)]);
    assert!(release("w-2").unwanted && release("w-2").unwanted, "the requester withdraws, and may repeat it");
    assert_eq!([approve("w-2", "ben"), approve("w-3", "ben")], [Err(Reason::PaymentDecided); 2]);
    assert!(pending().is_empty());
}

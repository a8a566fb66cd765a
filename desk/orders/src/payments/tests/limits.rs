//! Tests what the desk asks the coordinator to count, the sites that people may act at, unknown gift cards, and the bound of amounts.

use stockmesh_service::access::Site;
use stockmesh_types::NodeId;

use super::super::limits::{of_confirmation, of_pay_back};
use super::super::reconcile::pay_back_overpaid;
use super::*;

fn request(payment_id: &str, kind: &str, minor: i64) -> AddPaymentRequest {
    AddPaymentRequest {
        payment_id: payment_id.to_owned(),
        order_id: "o-1".to_owned(),
        kind: kind.to_owned(),
        amount: Some(Money { currency_code: "GBP".to_owned(), minor }),
        ..AddPaymentRequest::default()
    }
}

fn is_refused<T>(answer: &Result<T, Stop>, reason: Reason) -> bool {
    matches!(answer, Err(Stop::Reject(reject)) if reject.reason == reason)
}

#[test]
fn cash_goes_back_at_its_own_site_and_pay_backs_add_up() {
    let mut shop = Shop::new();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    let at = |site: &str| Site::Nodes(vec![NodeId::new(site).unwrap()]);
    for (payment_id, minor, total_minor) in [("p-1", 5_300, 300), ("p-2", 40, 340)] {
        let cash = AddPaymentRequest { site: "store-1".to_owned(), ..request(payment_id, "cash", minor) };
        grpc::add(shop.connection(), grpc::read(&cash, "", shop.now_ms).unwrap(), &Principal::insecure()).unwrap();
        assert!(is_refused(&of_pay_back(shop.connection(), "o-1", &at("store-2")), Reason::NotAllowed));
        assert_eq!(of_pay_back(shop.connection(), "o-1", &at("store-1")).unwrap().unwrap().total_minor, total_minor);
        pay_back_overpaid(shop.connection(), "o-1", shop.now_ms).unwrap();
        assert_eq!(of_pay_back(shop.connection(), "o-1", &Site::Everywhere).unwrap(), None);
    }
    assert!(is_refused(&of_confirmation(shop.connection(), 1, &at("store-2")), Reason::NotAllowed));
    assert_eq!(of_confirmation(shop.connection(), 1, &at("store-1")).unwrap(), None, "it was counted before");
}

#[test]
fn a_gift_card_one_digit_off_is_an_exception_or_is_refused() {
    let mut shop = Shop::new();
    let keys = Keys::open(&shop.dir.path().join("key")).unwrap();
    let balance = Some(Money { currency_code: "GBP".to_owned(), minor: 9_000 });
    let card = GiftCard { number: "6006491700001234".to_owned(), program: "Main".to_owned(), balance };
    gift_cards::add(shop.connection(), &keys, &[card]).unwrap();
    shop.tell(placed("o-1", PaymentTerms::Prepaid));
    for (payment_id, number, is_known) in [("p-1", "6006491700001234", true), ("p-2", "6006491700001235", false)] {
        let request = AddPaymentRequest { reference: number.to_owned(), ..request(payment_id, "gift-card", 2_500) };
        let (payment, card) = (grpc::read(&request, "", shop.now_ms).unwrap(), gift_cards::hash(&keys, number));
        let checked = gift_card::check_known(shop.connection(), &payment, &card);
        assert_eq!(is_refused(&checked, Reason::UnknownGiftCard), !is_known);
        gift_card::add(shop.connection(), payment, &card, &Principal::insecure()).unwrap();
    }
    look(shop.connection(), shop.now_ms).unwrap();
    let problems: Vec<_> = shop.money("o-1").problems.into_iter().map(|one| (one.code, one.about)).collect();
    assert_eq!(problems, [("GIFT_CARD_UNKNOWN".to_owned(), "p-2".to_owned())]);
}

#[test]
fn a_payment_has_a_bound() {
    let read = |minor| grpc::read(&request("p-1", "account", minor), "", 0).map(drop).map_err(|reject| reject.reason);
    let most = stockmesh_proto::convert::MAX_AMOUNT_MINOR;
    assert_eq!(
        [most, most + 1, i64::MAX].map(read),
        [Ok(()), Err(Reason::AmountTooLarge), Err(Reason::AmountTooLarge)]
    );
}

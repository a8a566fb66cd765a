//! Checked conversions of wire values.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::convert::{check_price, stock_key};
use stockmesh_types::{Grade, ItemId, Principal, PrincipalKind, Reason, StockKey};

fn price(sales: i64, discount: i64, taxable: i64, rate_ppm: u32, tax: i64) -> Option<wire::LinePrice> {
    Some(wire::LinePrice {
        sales_minor: sales,
        discount_minor: discount,
        manufacturer_coupon_minor: 0,
        taxes: vec![wire::TaxLine {
            jurisdiction: "GB".into(),
            regime: wire::TaxRegime::Vat.into(),
            rate_ppm,
            taxable_minor: taxable,
            tax_minor: tax,
        }],
        taxes_inside: false,
    })
}

#[test]
fn a_refund_is_approved_by_another_person() {
    let principal = |kind, id: &str| Principal { kind, id: id.to_owned() };
    let people = |kind, id: &str, cashier: &str| wire::RefundPeople {
        asked_by: Some((&principal(kind, id)).into()),
        cashier: cashier.to_owned(),
        approved_by: None,
    };
    use PrincipalKind::{Node, System, User};
    for (asked, second, may) in [
        (people(System, "till", ""), principal(User, "dana"), true),
        (people(System, "till", "Dana"), principal(User, "dana"), false),
        (people(System, "till", "maya"), principal(User, "dana"), true),
        (people(User, "dana", ""), principal(User, "Dana"), false),
        (people(User, "dana", ""), principal(User, "ben"), true),
        (people(User, "dana", ""), principal(System, "till"), false),
        (people(User, "dana", ""), principal(Node, "dc-1"), false),
        (wire::RefundPeople::default(), principal(User, "dana"), true),
        (wire::RefundPeople::default(), principal(System, "till"), false),
    ] {
        assert_eq!(asked.check_second(&second).is_ok(), may, "{asked:?}, then {second}");
    }
}

#[test]
fn taxes_inside_of_prices_are_rounded_in_several_ways_and_never_negative() {
    for (taxable, rate_ppm, tax, good) in
        [(833, 200_000, 166, true), (833, 200_000, 165, false), (1, 200_000, -1, false), (100, 0, 1, false)]
    {
        let inside = price(taxable, 0, taxable, rate_ppm, tax).map(|of| wire::LinePrice { taxes_inside: true, ..of });
        assert_eq!(check_price(&inside, "p").is_ok(), good, "{tax} of {taxable} at {rate_ppm}");
    }
}

#[test]
fn prices_are_checked_field_by_field() {
    let cases = [
        (price(1_000, 0, 1_000, 200_000, 200), None),
        (price(1_000, 100, 900, 175_000, 158), None), // 157.5 to even
        (price(-1, 0, 0, 0, 0), Some((Reason::AmountNegative, "p.sales_minor"))),
        (price(i64::MAX, 0, 0, 0, 0), Some((Reason::AmountTooLarge, "p.sales_minor"))),
        (price(1_000, 1_001, 0, 0, 0), Some((Reason::InvalidValue, "p.discount_minor"))),
        (price(1_000, 0, 1_001, 0, 0), Some((Reason::TaxMismatch, "p.taxes[0]"))),
        (price(1_000, 0, 1_000, 200_000, 201), Some((Reason::TaxMismatch, "p.taxes[0]"))),
        (price(1_000, 0, 1_000, 1_000_001, 0), Some((Reason::InvalidValue, "p.taxes[0]"))),
        (None, Some((Reason::MissingField, "p"))),
    ];
    for (price, wrong) in cases {
        let got = check_price(&price, "p").err().map(|reject| (reject.reason, reject.field));
        assert_eq!(got, wrong.map(|(reason, field)| (reason, field.to_owned())), "{price:?}");
    }
}

#[test]
fn exception_codes_are_the_same_on_the_wire_and_in_the_table() {
    for code in stockmesh_types::ExceptionCode::ALL {
        let number = i32::try_from(code.number()).unwrap();
        let wire = wire::ExceptionCode::try_from(number).unwrap();
        assert_eq!(wire.as_str_name(), format!("EXCEPTION_CODE_{}", code.code()));
    }
    let beyond = i32::try_from(stockmesh_types::ExceptionCode::ALL.len() + 1).unwrap();
    assert!(wire::ExceptionCode::try_from(beyond).is_err(), "a code is on the wire and not in the table");
}

#[test]
fn stock_keys_default_to_new_and_name_what_is_wrong() {
    let key = |item: &str, grade| Some(wire::StockKey { item: item.into(), grade, ..Default::default() });
    assert_eq!(stock_key(&key("A", 0), "k").unwrap(), StockKey::of(ItemId::new("A").unwrap()));
    assert_eq!(stock_key(&key("A", 2), "k").unwrap().grade, Grade::Refurbished);
    let wrong = stock_key(&key("", 0), "lines[0].stock_key").unwrap_err();
    assert_eq!((wrong.reason, wrong.field.as_str()), (Reason::MissingField, "lines[0].stock_key.item"));
    assert_eq!(stock_key(&key("A", 99), "k").unwrap_err().reason, Reason::UnspecifiedEnum);
    assert_eq!(stock_key(&None, "k").unwrap_err().reason, Reason::MissingField);
}

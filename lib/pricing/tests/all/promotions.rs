//! Laws of the promotion engine on random baskets, and rules that the cases in `tests/tests/network/promotion_cases.rs` leave open.

use proptest::collection::vec;
use proptest::prelude::*;
use stockmesh_pricing::Market;
use stockmesh_pricing::promotions::{Allowance, Basket, Discounts, Level, Line, Promotions, Rule, part_marks};
use stockmesh_proto::common::v1::{LinePrice, TaxLine, TaxRegime};
use stockmesh_proto::desk::v1::{
    BundleTreatment, GoodsSelector, OfferOutcome, PriceFloor, Promotion, PromotionKind as Kind, PromotionTier,
};
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::{BusinessDate, Charge, Currency};

const ITEMS: [&str; 8] = ["A", "B", "C", "D", "E", "F", "G", "H"];
const FREE: u32 = 1_000_000;
const DELIVERY_MINOR: i64 = 395;

fn basket<'a>(lines: &'a [Line<'a>]) -> Basket<'a> {
    let monday = BusinessDate::parse("2027-03-01").unwrap();
    let market = Market { channel: "web", currency: Currency::new("GBP").unwrap(), day: monday };
    Basket { delivery_minor: DELIVERY_MINOR, ..Basket::new(market, lines) }
}

fn goods(items: &str) -> Option<GoodsSelector> {
    Some(GoodsSelector { items: items.chars().map(String::from).collect(), ..GoodsSelector::default() })
}

fn offer(kind: Kind, items: &str) -> Promotion {
    Promotion {
        name: "Offer".into(),
        kind: kind.into(),
        currency_code: "GBP".into(),
        targets: goods(items),
        ..Promotion::default()
    }
}

fn percent(value: u32, items: &str) -> Promotion {
    Promotion { percent_ppm: value * 10_000, ..offer(Kind::Percent, items) }
}

fn buy_get(buy_quantity: i64, items: &str) -> Promotion {
    Promotion { buy_quantity, get_quantity: 1, percent_ppm: FREE, ..offer(Kind::BuyGet, items) }
}

/// Each offer is named after its position.
fn rules(offers: &[Promotion]) -> Vec<Rule> {
    let named = offers.iter().zip(0..).map(|(offer, n)| Promotion {
        promotion_id: format!("{n}"),
        name: format!("{n}"),
        ..offer.clone()
    });
    named.map(|offer| Rule::read(&offer).unwrap()).collect()
}

fn apply<'r>(promotions: &'r Promotions, lines: &[Line<'_>]) -> Discounts<'r> {
    promotions.apply(&basket(lines), &|_| Allowance::Unlimited).unwrap()
}

fn off(offers: &[Promotion], lines: &[Line<'_>]) -> Vec<i64> {
    let promotions = Promotions::from_iter(rules(offers));
    let discounts = apply(&promotions, lines);
    (0..lines.len()).map(|at| discounts.line_minor(at)).collect()
}

#[test]
fn an_offer_treats_bundles_as_it_says_with_or_without_their_marks() {
    let bundle = |name: &str, part: &str, category: &str| {
        (name.to_owned(), Vec::from_iter(part_marks(part, &[category.to_owned()])))
    };
    let bundles = [bundle("X", "A", "tea"), bundle("Y", "B", "wine"), bundle("Z", "B", "tea")];
    let marked: Vec<Line<'_>> =
        bundles.iter().map(|(name, marks)| Line { categories: marks, ..Line::new(name, 1, 1_000) }).collect();
    let plain: Vec<Line<'_>> = bundles.iter().map(|(name, _)| Line::new(name, 1, 1_000)).collect();
    let (excluded_items, excluded_categories) = (vec!["A".to_owned()], vec!["wine".to_owned()]);
    let except = Some(GoodsSelector { excluded_items, excluded_categories, ..GoodsSelector::default() });
    for (treatment, targets, expected) in [
        (BundleTreatment::Unspecified, except.clone(), [100, 100, 100]),
        (BundleTreatment::UnlessPartExcluded, except, [0, 0, 100]),
        (BundleTreatment::Excluded, None, [0, 0, 0]),
        (BundleTreatment::Excluded, goods("Y"), [0, 100, 0]),
    ] {
        let offers = [Promotion { bundles: treatment.into(), targets, ..percent(10, "") }];
        assert_eq!(off(&offers, &marked), expected, "{treatment:?}");
        assert_eq!(off(&[rules(&offers)[0].with_bundles_excluded(&bundles)], &plain), expected, "{treatment:?}");
    }
}

#[test]
fn every_offer_says_why_it_applied_or_lost() {
    let on_order = |offer| Promotion { order_discount: true, ..offer };
    let promotions = Promotions::from_iter(rules(&[
        Promotion { min_quantity: 4, combines_with_delivery: true, ..percent(20, "AB") },
        Promotion { percent_ppm: FREE, min_spend_minor: 7_500, combines_with_items: true, ..offer(Kind::Delivery, "") },
        on_order(percent(10, "")),
        buy_get(3, "A"),
        on_order(Promotion { amount_minor: 1_500, min_spend_minor: 12_000, ..offer(Kind::Amount, "") }),
        buy_get(2, "C"),
        Promotion { needs_code: true, ..percent(90, "") },
        Promotion { from_date: "2027-03-02".into(), ..percent(90, "") },
    ]));
    let lines = [Line::new("A", 4, 895), Line::new("B", 2, 1_200), Line::new("C", 1, 3_495)];
    let verdicts =
        apply(&promotions, &lines).verdicts.into_iter().map(|verdict| verdict.to_wire(basket(&[]).market.currency));
    assert_eq!(
        verdicts.map(|verdict| format!("{}: {}", verdict.name, verdict.why)).collect::<Vec<_>>(),
        [
            "0: Saves 11.96 GBP",
            "1: Saves 3.95 GBP",
            "3: Doesn't combine with 0, and wouldn't save more",
            "2: Doesn't combine with 0, and wouldn't save more",
            "4: The basket is 25.25 GBP short",
            "5: Needs 2 more items",
        ]
    );
}

#[test]
fn each_item_gets_its_best_offer_unless_one_is_forced() {
    let lines = [Line::new("A", 1, 1_000), Line::new("B", 1, 10_000)];
    let five_off = Promotion { amount_minor: 500, ..offer(Kind::Amount, "") };
    assert_eq!(off(&[percent(20, ""), five_off.clone()], &lines), [500, 2_000]);
    assert_eq!(off(&[percent(20, ""), Promotion { forced: true, ..five_off }], &lines), [500, 500]);
}

#[test]
fn the_customer_pays_the_lower_of_an_offer_and_a_quantity_break() {
    let lines = [Line { regular_minor: 1_000, ..Line::new("A", 10, 850) }];
    assert_eq!((off(&[percent(10, "")], &lines), off(&[percent(20, "")], &lines)), (vec![0], vec![500]));
    assert_eq!(off(&[Promotion { order_discount: true, ..percent(10, "") }], &lines), [850]);
}

#[test]
fn a_set_is_made_only_where_it_saves() {
    let three_for_ten = [Promotion { set_quantity: 3, amount_minor: 1_000, ..offer(Kind::SetPrice, "") }];
    assert_eq!(off(&three_for_ten, &[Line::new("A", 4, 500), Line::new("B", 5, 200)]), [500, 0]);
    assert_eq!(off(&three_for_ten, &[Line::new("A", 1_000_000_000, 500)]), [333_333_333 * 500]);
}

#[test]
fn days_and_hours_include_their_start() {
    let lines = [Line::new("A", 1, 1_000)];
    for (weekday, minute, expected) in [(1, 599, 0), (1, 600, 100), (1, 660, 0), (7, 600, 0)] {
        let hour = Promotion { weekdays: vec![weekday], from_minute: 600, until_minute: 660, ..percent(10, "") };
        let promotions = Promotions::from_iter(rules(&[hour]));
        let discounts = promotions.apply(&Basket { minute, ..basket(&lines) }, &|_| Allowance::Unlimited).unwrap();
        assert_eq!(discounts.total_minor(), expected, "day {weekday}, minute {minute}");
    }
}

#[test]
fn a_spent_budget_leaves_the_goods_to_the_next_offer() {
    let promotions = Promotions::from_iter(rules(&[percent(50, ""), percent(10, "")]));
    let discounts = promotions.apply(&basket(&[Line::new("A", 1, 1_000)]), &|_| Allowance::UpTo(499)).unwrap();
    let outcomes: Vec<_> = discounts.verdicts.iter().map(|verdict| (verdict.rule.id(), verdict.outcome)).collect();
    assert_eq!(outcomes, [("1", OfferOutcome::Applied), ("0", OfferOutcome::BudgetSpent)]);
}

#[test]
fn an_invalid_promotion_names_its_field() {
    for (field, promotion) in [
        ("percent_ppm", percent(101, "")),
        ("percent_ppm", percent(0, "")),
        ("amount_minor", Promotion { amount_minor: 5, ..percent(5, "") }),
        ("buy_quantity", buy_get(-1, "")),
        ("currency_code", Promotion { min_spend_minor: 5, currency_code: String::new(), ..percent(5, "") }),
        ("until_date", Promotion { from_date: "2027-01-02".into(), until_date: "2027-01-01".into(), ..percent(5, "") }),
        ("channels", Promotion { channels: vec!["Web Shop".into()], ..percent(5, "") }),
        ("tiers", Promotion { tiers: vec![PromotionTier::default()], ..offer(Kind::Tiers, "") }),
    ] {
        assert_eq!(Rule::read(&promotion).unwrap_err().field, field);
    }
}

fn lines(items: usize) -> impl Strategy<Value = Vec<Line<'static>>> {
    let (quantity, price) =
        (prop_oneof![9 => 1_i64..7, 1 => 1_i64..100_000_000], prop_oneof![0_i64..4, Just(999), 0_i64..5_000]);
    let line = (0..items, quantity, price, 0_i64..3).prop_map(|(item, quantity, each_minor, dearer)| Line {
        regular_minor: each_minor + dearer / 2 * 150,
        included_tax_ppm: 190_000,
        ..Line::new(ITEMS[item], quantity, each_minor)
    });
    vec(line, 1..=2 * items)
}

/// An item discount that combines with nothing.
fn exclusive() -> impl Strategy<Value = Promotion> {
    (0..6, "[A-D]{0,3}", 1..=FREE, 1_i64..3_000, 1_i64..4).prop_map(|(kind, items, percent_ppm, amount_minor, n)| {
        match kind {
            0 => Promotion { percent_ppm, ..offer(Kind::Percent, &items) },
            1 => Promotion { amount_minor, amount_before_tax: n == 1, ..offer(Kind::Amount, &items) },
            2 => Promotion { amount_minor, ..offer(Kind::FixedPrice, &items) },
            3 => Promotion { amount_minor, set_quantity: n, ..offer(Kind::SetPrice, &items) },
            4 => Promotion {
                tiers: vec![PromotionTier { amount_minor, ..PromotionTier::default() }],
                ..offer(Kind::Tiers, &items)
            },
            _ => buy_get(n, &items),
        }
    })
}

fn any_offer() -> impl Strategy<Value = Promotion> {
    let rarely = || prop_oneof![3 => Just(0_i64), 1 => 1_i64..4];
    (exclusive(), any::<[bool; 5]>(), [(); 8].map(|()| rarely())).prop_map(|(of_goods, flags, n)| {
        let order_discount = flags[0] && matches!(of_goods.kind(), Kind::Percent | Kind::Amount | Kind::Tiers);
        let of_goods = Promotion { order_discount, max_applications: n[0], max_units_per_item: n[1], ..of_goods };
        Promotion {
            combines_with_items: flags[1],
            combines_with_order: flags[2],
            combines_with_delivery: flags[3],
            spend_after_discounts: flags[4],
            min_spend_minor: n[2] * 2_000,
            max_discount_minor: n[3] * 333,
            floors: vec![PriceFloor { item: "A".into(), each_minor: n[4] * 400 }],
            qualifiers: goods("BE").filter(|_| n[5] > 0),
            forced: n[6] == 1,
            ..if n[7] == 1 { Promotion { percent_ppm: FREE, ..offer(Kind::Delivery, "") } } else { of_goods }
        }
    })
}

proptest! {
    #[test]
    fn no_line_goes_below_zero_and_lines_add_up(lines in lines(8), offers in vec(any_offer(), 1..10), budget in prop_oneof![0_i64..9_000, Just(i64::MAX)]) {
        let promotions = Promotions::from_iter(rules(&offers));
        let discounts = promotions.apply(&basket(&lines), &|_| Allowance::UpTo(budget)).unwrap();
        for (at, line) in lines.iter().enumerate() {
            prop_assert!((0..=line.each_minor * line.quantity).contains(&discounts.line_minor(at)));
        }
        prop_assert!((0..=DELIVERY_MINOR).contains(&discounts.delivery_minor()));
        let on_lines: i64 = (0..lines.len()).map(|at| discounts.line_minor(at)).sum();
        prop_assert_eq!(on_lines + discounts.delivery_minor(), discounts.total_minor());
        for applied in discounts.applied() {
            let cap = applied.rule.terms().max_discount_minor;
            prop_assert!(applied.discount_minor <= budget && (cap == 0 || applied.discount_minor <= cap));
        }
    }

    #[test]
    fn offers_that_dont_combine_never_meet(lines in lines(8), offers in vec(any_offer(), 1..10)) {
        let promotions = Promotions::from_iter(rules(&offers));
        let discounts = apply(&promotions, &lines);
        for shares in &discounts.lines {
            let beyond_items = discounts.applied().filter(|share| share.rule.level() != Level::Item);
            let met: Vec<&Rule> = shares.iter().copied().chain(beyond_items).map(|share| share.rule).collect();
            prop_assert!(met.iter().all(|one| met.iter().all(|other| one.id() == other.id() || one.combines_with(other))));
        }
    }

    #[test]
    fn the_order_of_lines_and_offers_doesnt_matter(
        (lines, shuffled) in lines(8).prop_flat_map(|lines| (Just(lines.clone()), Just(lines).prop_shuffle())),
        offers in vec(any_offer(), 1..10),
    ) {
        let (forwards, backwards) = (Promotions::from_iter(rules(&offers)), rules(&offers).into_iter().rev().collect());
        let by_line = |promotions, lines: &[Line<'static>]| {
            let discounts = apply(promotions, lines);
            let mut by_line: Vec<_> = lines.iter().copied().zip(discounts.lines).collect();
            by_line.sort_by_key(|(line, _)| *line);
            (by_line, discounts.verdicts)
        };
        prop_assert_eq!(by_line(&forwards, &lines), by_line(&backwards, &shuffled));
    }

    #[test]
    fn returning_everything_in_any_parts_gives_back_what_was_paid(lines in lines(8), offers in vec(any_offer(), 1..10), cuts in vec(0_i64..100, 0..5)) {
        for (line, discount_minor) in lines.iter().zip(off(&offers, &lines)) {
            let sales_minor = line.each_minor * line.quantity;
            let mut price = LinePrice { sales_minor, discount_minor, taxes_inside: true, ..LinePrice::default() };
            set_taxes(&mut price, &[TaxLine { regime: TaxRegime::Vat.into(), rate_ppm: 190_000, ..TaxLine::default() }]).unwrap();
            let mut ends: Vec<i64> = cuts.iter().chain(&[0, 100]).map(|cut| line.quantity * cut / 100).collect();
            ends.sort_unstable();
            let refunds = ends.windows(2).map(|part| Charge::from(&price).part(part[0], part[1], line.quantity).owed_minor());
            prop_assert!(refunds.clone().all(|minor| minor >= 0));
            prop_assert_eq!(refunds.sum::<i64>(), sales_minor - discount_minor);
        }
    }

    #[test]
    fn no_way_of_sharing_four_items_among_three_offers_saves_more(lines in lines(4), offers in vec(exclusive(), 3)) {
        let singles: Vec<Promotions> = rules(&offers).into_iter().map(|rule| Promotions::from_iter([rule])).collect();
        let saves: Vec<bool> = singles.iter().map(|single| apply(single, &lines).total_minor() > 0).collect();
        let wants = |n: usize, line: &Line<'_>| saves[n] && singles[n].iter().all(|rule| rule.targets(line.item, &[]));
        let saving = |way: usize| {
            let owner = |line: &Line<'_>| way / 3_usize.pow(u32::from(line.item.as_bytes()[0] - b'A')) % 3;
            // An item is never withheld from all of its offers: that could make a dearer unit the free one.
            let is_fair = lines.iter().all(|line| wants(owner(line), line) || !(0..3).any(|n| wants(n, line)));
            let own = |n| lines.iter().filter(|line| owner(line) == n && wants(n, line)).copied().collect::<Vec<_>>();
            is_fair.then(|| (0..3).map(|n| apply(&singles[n], &own(n)).total_minor()).sum::<i64>())
        };
        prop_assert_eq!(Some(off(&offers, &lines).iter().sum()), (0..81).filter_map(saving).max());
    }
}

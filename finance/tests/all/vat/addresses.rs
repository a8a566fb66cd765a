//! Tests the VAT returns of orders whose address changes.

use stockmesh_proto::feed::v1::OrderDeliveryChanged;

use super::*;

const COORDINATOR: &str = "coordinator/1";
const JERSEY: &str = "JE2 3AB";
const LEEDS: &str = "LS2 7EW";

fn place(postal_code: &str) -> Option<Place> {
    Some(Place { country_code: "GB".into(), postal_code: postal_code.into(), ..Place::default() })
}

/// A business with an order of zero-rated goods for 40.00, placed in the first quarter.
fn with_order(terms: PaymentTerms, postal_code: &str) -> Business {
    let mut order = ordered("O1", terms, &[("ZERO", 1, price(4_000, 0, 0, &[("GB", TaxRegime::Vat, 0)]))]);
    let Fact::OrderPlaced(placed) = &mut order else { unreachable!("an order") };
    placed.order.as_mut().unwrap().ship_to = place(postal_code);
    let mut business = Business::new(UK, "GBP");
    business.keeper.send(COORDINATOR, for_customer(order, "jo"), "2026-03-30");
    business
}

fn readdressed(postal_code: &str, too_late: bool) -> (&'static str, Fact) {
    let (order_id, ship_to) = ("O1".to_owned(), place(postal_code));
    (
        COORDINATOR,
        Fact::OrderDeliveryChanged(OrderDeliveryChanged { order_id, ship_to, too_late, ..Default::default() }),
    )
}

/// Exports, and zero-rated sales at home.
fn declared(business: &Business, id: &str) -> [i64; 2] {
    let rows = business.read(id).1.rows;
    [S::Exports, S::Sales].map(|of| rows.iter().filter(|row| row.key.section() == of).map(|row| row.base_minor).sum())
}

#[test]
fn a_sale_counts_where_its_goods_go_in_any_order_of_arrival() {
    for terms in [PaymentTerms::Prepaid, PaymentTerms::OnAccount] {
        for (from, change, expected) in [
            (JERSEY, readdressed(LEEDS, false), [0, 4_000]),
            (LEEDS, readdressed(JERSEY, false), [4_000, 0]),
            (LEEDS, readdressed(JERSEY, true), [0, 4_000]),
        ] {
            let shipment = ("node/dc-1", shipped("S1", "O1", &[(1, "ZERO", 1)]));
            for facts in [[&change, &shipment], [&shipment, &change]] {
                let mut business = with_order(terms, from);
                for (feed, fact) in facts {
                    business.keeper.send(feed, fact.clone(), "2026-03-31");
                }
                assert_eq!(declared(&business, "VAT-2026-03"), expected, "{terms:?} {facts:?}");
            }
        }
    }
}

#[test]
fn a_new_address_moves_a_prepayment_and_leaves_the_earlier_return_as_it_was() {
    let mut business = with_order(PaymentTerms::Prepaid, JERSEY);
    let (feed, change) = readdressed(LEEDS, false);
    business.keeper.send(feed, change, "2026-04-02");
    assert_eq!(["VAT-2026-03", "VAT-2026-06"].map(|id| declared(&business, id)), [[4_000, 0], [-4_000, 4_000]]);
    business.verify();
}

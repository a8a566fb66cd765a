//! Tests principal versus agent (IFRS 15.B34 to B38) and the transfer of control on delivery (IFRS 15.38), with amounts computed by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::AgencyTerms;
use stockmesh_proto::common::v1::PaymentTerms::OnShipment;
use stockmesh_proto::feed::v1::VoucherLine;
use stockmesh_proto::feed::v1::VoucherLineKind::Undelivered;

/// IFRS 15, Illustrative Example 45 (IE231 to IE233): a website on which others sell, for 10 % of the price. A sale of 100 is revenue of 10. A sale
/// of the retailer's own goods is revenue of 100, and their cost is cost of sales.
#[test]
fn example_45_an_agent_earns_its_commission() {
    for (agent, revenue, cost, owed) in [(true, -10, 0, -90), (false, -100, 60, 0)] {
        let mut ledger = Ledger::new();
        if agent {
            let agencies = [("web".to_owned(), AgencyTerms { commission_ppm: 100_000 })].into();
            ledger.books.keep_by(Settings { agencies, ..Settings::default() });
        }
        // Others' goods cost the agent nothing.
        ledger.send("node/dc-1", received("R1", "A", 2, if agent { 0 } else { 120 }));
        ledger.send("coordinator/1", ordered("O1", OnShipment, &[("A", 2, price(200, 0, 0, &[]))]));
        let entries = ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
        if agent {
            expect(
                entries,
                "shipment.revenue/1 uk 2026-01-07/2026-01-07
                 Assets:PspClearing 200
                 Income:Sales:Web -200
                 agency.owed/1 uk 2026-01-07/2026-01-07
                 Income:Sales:Web 180
                 Liabilities:DueToPrincipals:Web -180",
            );
        }
        // One of the two comes back: nothing is earned by it.
        ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
        let balances = ledger.balances();
        let of = |account: &str| balances.get(&format!("uk {account} GBP")).copied().unwrap_or(0);
        assert_eq!(of("Income:Sales:Web") + of("Income:SalesReturns:Web"), revenue);
        assert_eq!(of("Expenses:CostOfGoodsSold"), cost);
        assert_eq!(of("Liabilities:DueToPrincipals:Web"), owed);
    }
}

/// When control passes on delivery, goods in transit at the end of a month are neither sold nor gone. Here they sell for 100, cost 60, and are
/// delivered by the end of the next month.
#[test]
fn what_is_on_its_way_is_not_sold_yet() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let line = |net, cost| VoucherLine { channel: "web".into(), second_minor: cost, ..voucher_line(Undelivered, net) };
    expect(
        desk.take(&mut ledger, "ann", recorded_voucher("V1", "", vec![line(100, 60)])),
        "delivery.cut-off/1 uk 2026-01-12/2026-01-12
         Liabilities:UndeliveredSales -100
         Income:SalesInTransit:Web 100
         Expenses:CostOfGoodsSold -60
         Assets:GoodsToCustomers 60",
    );
    expect(
        desk.take(&mut ledger, "ann", recorded_voucher("V2", "", vec![line(0, 0)])),
        "delivery.cut-off/1 uk 2026-01-12/2026-01-12
         Liabilities:UndeliveredSales 100
         Income:SalesInTransit:Web -100
         Expenses:CostOfGoodsSold 60
         Assets:GoodsToCustomers -60",
    );
}

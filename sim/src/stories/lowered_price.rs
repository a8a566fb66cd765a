//! Finance lowers a price after the sale by a voucher. The voucher counts once in the order's account: if the goods are returned later, the
//! refund is reduced by its amount.

use stockmesh_proto::common::v1::{ChargeKind, OrderCharge};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{VoucherApproved, VoucherLine, VoucherLineKind, VoucherRecorded};

use super::Story;
use super::common::{ITEM, open, seen, ship, take_back};
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// Of goods.
pub(super) const STORY: Story = Story {
    name: "price-lowered-by-voucher",
    about: "finance gives 10.00 back of a set for 72.00, and later the set returns",
    tell,
    ends: Ending { vat: &[], units: &[("dc-1", -1)] },
};

/// Of delivery.
pub(super) const CHARGE: Story = Story {
    name: "delivery-given-back-by-voucher",
    about: "finance gives delivery for 3.99 back, and later both units for 9.99 return",
    tell: delivery,
    ends: Ending { vat: &[], units: &[("dc-1", -2)] },
};

fn lowered(amount_minor: i64) -> VoucherLine {
    VoucherLine {
        kind: VoucherLineKind::PriceAdjusted.into(),
        amount_minor,
        order_id: "o-1".into(),
        channel: "web".into(),
        ..VoucherLine::default()
    }
}

/// Two people submit a voucher.
fn hand_in(stage: &mut Stage, line: VoucherLine) -> Result<(), Broken> {
    let voucher = VoucherRecorded {
        voucher_id: "v-1".into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        date: stage.today(),
        bank: String::new(),
        reason: "promised on the phone".into(),
        lines: vec![line],
    };
    stage.hand_in("ann", Document::VoucherRecorded(voucher))?;
    let approved = VoucherApproved { voucher_id: "v-1".into(), note: String::new() };
    stage.hand_in("bob", Document::VoucherApproved(approved))
}

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    stage.order("o-1", &[(ITEM, 1, seen(7_200)?)])?;
    ship(stage, "s-1", "o-1", 1)?;
    let taxed = VoucherLine { jurisdiction: "GB".into(), tax_rate_ppm: 200_000, tax_minor: 167, ..lowered(1_000) };
    hand_in(stage, taxed)?;
    stage.books(
        "a set was sold, and 10.00 are given back by a voucher",
        &[
            ("uk", "Assets:PspClearing", 7_200),
            ("uk", "Income:Sales:Web", -6_000),
            ("uk", "Income:SalesAllowances:Web", 833),
            ("uk", "Liabilities:TaxPayable:GB", 167 - 1_200),
            ("uk", "Liabilities:RefundsPayable", -1_000),
            ("uk", "Expenses:CostOfGoodsSold", 7),
            ("uk", "Assets:Inventory:Dc-1", -7),
        ],
    )?;
    stage.count_vouchers()?;
    stage.count_vouchers()?;
    stage.books("the order's account has it, once", &[])?;
    open(stage, "o-1", 0)?;
    take_back(stage, "dc-1", "r-1", "o-1", 1)?;
    stage.books(
        "the set returns: 62.00 are left of its price",
        &[
            ("uk", "Income:SalesReturns:Web", 5_167),
            ("uk", "Liabilities:TaxPayable:GB", 1_033),
            ("uk", "Liabilities:RefundsPayable", -6_200),
            ("uk", "Assets:ReturnsPending:Dc-1", 7),
            ("uk", "Expenses:CostOfGoodsSold", -7),
        ],
    )?;
    open(stage, "o-1", -6_200)
}

fn delivery(stage: &mut Stage) -> Result<(), Broken> {
    // 19.98 are 16.65 and 3.33 of VAT, 3.99 are 3.33 and 0.66.
    let mut order = stage.prepaid("o-1", &[(ITEM, 2, seen(1_998)?)]);
    order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price: Some(seen(399)?) });
    stage.place(order)?;
    if hand_in(stage, VoucherLine { charge: 1, ..lowered(399) }).is_ok() {
        let what = "delivery was given back before anything had left".to_owned();
        return Err(Broken { invariant: "refunds have a ground", what });
    }
    ship(stage, "s-1", "o-1", 2)?;
    hand_in(stage, VoucherLine { charge: 1, ..lowered(399) })?;
    stage.books(
        "goods and delivery were sold, and delivery is given back with its VAT",
        &[
            ("uk", "Assets:PspClearing", 2_397),
            ("uk", "Income:Sales:Web", -1_665),
            ("uk", "Liabilities:TaxPayable:GB", -333),
            ("uk", "Liabilities:RefundsPayable", -399),
            ("uk", "Expenses:CostOfGoodsSold", 14),
            ("uk", "Assets:Inventory:Dc-1", -14),
        ],
    )?;
    stage.count_vouchers()?;
    stage.count_vouchers()?;
    stage.books("the order's account has it, once", &[])?;
    if stage.account("o-1")?.allowed_minor != 399 {
        return Err(Broken { invariant: "an order has one account", what: "3.99 were given back".to_owned() });
    }
    open(stage, "o-1", 0)?;
    take_back(stage, "dc-1", "r-1", "o-1", 2)?;
    stage.books(
        "the goods return at their whole price",
        &[
            ("uk", "Income:SalesReturns:Web", 1_665),
            ("uk", "Liabilities:TaxPayable:GB", 333),
            ("uk", "Liabilities:RefundsPayable", -1_998),
            ("uk", "Assets:ReturnsPending:Dc-1", 14),
            ("uk", "Expenses:CostOfGoodsSold", -14),
        ],
    )?;
    open(stage, "o-1", -1_998)
}

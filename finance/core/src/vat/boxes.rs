//! The nine boxes of the UK's VAT return (VAT Notice 700/12), under the names of HMRC's VAT API.

use stockmesh_proto::feed::v1::VatSection as S;
use stockmesh_proto::finance::v1::VatBox;

use super::Row;

const PENCE: i64 = 100;

const DUE_ON_SALES: &[S] = &[S::Sales, S::ReverseCharge, S::Imports, S::OutputAdjustments];
const RECLAIMED: &[S] =
    &[S::Purchases, S::ReverseCharge, S::Acquisitions, S::Imports, S::ImportVatPaid, S::InputAdjustments];
/// Services under the reverse charge count as a sale too; imports do not.
const SALES: &[S] = &[
    S::Sales,
    S::ExemptSales,
    S::BusinessSales,
    S::Exports,
    S::SalesTaxedAbroad,
    S::DistanceSales,
    S::MarketplaceSales,
    S::UntaxedSales,
    S::ReverseCharge,
    S::OutputAdjustments,
];
const PURCHASES: &[S] = &[
    S::Purchases,
    S::UntaxedPurchases,
    S::PurchasesTaxedAbroad,
    S::ReverseCharge,
    S::Acquisitions,
    S::Imports,
    S::InputAdjustments,
];

/// The boxes of a return's rows.
#[must_use]
pub fn uk_boxes(rows: &[Row]) -> Vec<VatBox> {
    let sum = |sections: &[S], amount: fn(&Row) -> i64| -> i64 {
        rows.iter().filter(|row| sections.contains(&row.key.section())).map(amount).sum()
    };
    let tax = |sections: &'static [S]| (sum(sections, |row| row.tax_minor), sections);
    // Pence are left out, not rounded.
    let pounds = |sections: &'static [S]| (sum(sections, |row| row.base_minor) / PENCE * PENCE, sections);
    let due_minor = tax(DUE_ON_SALES).0 + tax(&[S::Acquisitions]).0;
    let boxes = [
        ("vatDueSales", tax(DUE_ON_SALES)),
        ("vatDueAcquisitions", tax(&[S::Acquisitions])),
        ("totalVatDue", (due_minor, &[])),
        ("vatReclaimedCurrPeriod", tax(RECLAIMED)),
        ("netVatDue", ((due_minor - tax(RECLAIMED).0).abs(), &[])),
        ("totalValueSalesExVAT", pounds(SALES)),
        ("totalValuePurchasesExVAT", pounds(PURCHASES)),
        ("totalValueGoodsSuppliedExVAT", pounds(&[S::BusinessSales, S::DistanceSales])),
        ("totalAcquisitionsExVAT", pounds(&[S::Acquisitions])),
    ];
    let of = |(number, (field, (amount_minor, sections))): (u32, (&str, (i64, &[S])))| VatBox {
        number,
        field: field.to_owned(),
        amount_minor,
        sections: sections.iter().map(|section| i32::from(*section)).collect(),
    };
    (1..).zip(boxes).map(of).collect()
}

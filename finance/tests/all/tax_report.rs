//! Tests that the tax report tells lines apart as the VAT return does. Amounts are computed by hand.

use stockmesh_finance::tax_report::{Treatment, tax_report};
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::period::Period;
use stockmesh_proto::common::v1::{PaymentTerms, Place, TaxRegime};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{SupplierInvoiceReceived, SupplierInvoiceTax, TaxPayer};
use stockmesh_types::LegalEntity;

use crate::billing::issuer;
use crate::common::keeper::Keeper;
use crate::common::*;

#[test]
fn exports_reverse_charges_and_declared_journals_have_rows_of_their_own() {
    let (dir, invoicing) = (tempfile::tempdir().unwrap(), [(LegalEntity::new("uk").unwrap(), issuer())].into());
    let mut keeper = Keeper::new(&dir.path().join("books"), Settings { invoicing, ..Settings::default() });
    keeper.send("coordinator/1", registered("dc-1", "uk"), "2026-01-02");
    keeper.send("node/dc-1", received("R1", "A", 10, 20_000), "2026-01-02");
    for (id, country, rate_ppm) in [("O1", "GB", 200_000), ("O2", "JE", 0)] {
        let line = ("A", 1, price(5_000, 0, 0, &[("GB", TaxRegime::Vat, rate_ppm)]));
        let mut order = ordered(id, PaymentTerms::Prepaid, &[line]);
        let Fact::OrderPlaced(placed) = &mut order else { unreachable!() };
        placed.order.as_mut().unwrap().ship_to = Some(Place { country_code: country.into(), ..Place::default() });
        keeper.send("coordinator/1", order, "2026-01-07");
        keeper.send("node/dc-1", shipped(&format!("S{id}"), id, &[(1, "A", 1)]), "2026-01-07");
    }
    let taxes = vec![SupplierInvoiceTax {
        jurisdiction: "GB".into(),
        rate_ppm: 200_000,
        taxable_minor: 20_000,
        tax_minor: 4_000,
        payer: TaxPayer::ReverseCharge.into(),
        ..Default::default()
    }];
    let bill = SupplierInvoiceReceived { taxes, ..invoiced("I-1", vec![goods("A", 10, 20_000)]) };
    keeper.hand("ann", received_invoice(bill));
    let bought = [("Expenses:It", 1_000), ("Assets:InputTax:GB", 200), ("Liabilities:Loans", -1_200)];
    let paid = [("Liabilities:TaxPayable:GB", 300), ("Assets:Bank:Main", -300)];
    for (id, lines) in [("bought", &bought[..]), ("paid", &paid[..])] {
        keeper.hand("ann", Document::JournalPrepared(prepared(id, "2026-01-20", lines)));
        keeper.hand("bob", approved(id));
    }

    let month = Period::parse("2026-01").unwrap();
    let report = tax_report(&keeper.reader(), "", month, month).unwrap();
    let rows = report.rows.iter().map(|(key, row)| {
        (
            key.jurisdiction.as_str(),
            key.treatment,
            [row.supplies.base_minor, row.supplies.tax_minor, row.purchases.tax_minor],
        )
    });
    let expected = [
        ("GB", Treatment::Adjusted, [0, 0, 200]),
        ("GB", Treatment::Taxed, [5_000, 1_000, 4_000]),
        ("GB", Treatment::DueOnPurchases, [0, 4_000, 0]),
        ("JE", Treatment::SentAbroad, [5_000, 0, 0]),
    ];
    assert_eq!(rows.collect::<Vec<_>>(), expected);
    let totals = report.totals.values().map(|one| [one.owed_minor(), one.adjustments_minor, one.difference_minor()]);
    assert_eq!(totals.collect::<Vec<_>>(), [[800, -300, 0]]);
}

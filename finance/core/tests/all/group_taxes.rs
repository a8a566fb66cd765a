//! Tests VAT on goods that entities of one group sell to each other, with amounts computed by hand. Directive 2006/112/EC: article 73 (the taxable
//! amount is the price paid), 184 and 185 (later changes are adjusted), 194 (reverse charge).

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::GroupTax;
use stockmesh_proto::common::v1::PaymentTerms;
use stockmesh_types::LegalEntity;

fn entity(name: &str) -> LegalEntity {
    LegalEntity::new(name).unwrap()
}

/// `uk` charges 20 % on its sales to `ie`, and owes the tax itself on its purchases from `ie`.
fn settings() -> Settings {
    let tax = |from, to, jurisdiction: &str, rate_ppm, reverse_charge| GroupTax {
        from: entity(from),
        to: entity(to),
        jurisdiction: jurisdiction.into(),
        rate_ppm,
        reverse_charge,
    };
    let group_taxes = vec![tax("uk", "ie", "GB", 200_000, false), tax("ie", "uk", "GB", 200_000, true)];
    Settings { group_taxes, transfer_markups: [(entity("uk"), 100_000)].into(), ..Settings::default() }
}

fn books() -> Ledger {
    let mut ledger = Ledger::new();
    ledger.books.keep_by(settings());
    ledger
}

/// The entries of a rule, and all later entries.
fn from(lines: Vec<String>, rule: &str) -> Vec<String> {
    let at = lines.iter().position(|line| line.starts_with(rule)).unwrap_or_else(|| panic!("no {rule}: {lines:#?}"));
    lines[at..].to_vec()
}

#[test]
fn goods_are_taxed_at_what_the_buyer_pays() {
    let mut ledger = books();
    ledger.send("node/dc-1", received("R1", "A", 4, 400));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, "A", 3)]));
    // They cost 300, and 330 are asked for them.
    let lines = ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 0], [0; 3]));
    expect(
        from(lines, "group.tax"),
        "group.tax-charged/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 66
         Liabilities:TaxPayable:GB -66
         group.tax-paid/1 ie 2026-01-07/2026-01-07
         Assets:InputTax:GB 66
         Assets:Intercompany:Uk -66",
    );
    // One goes back, without a markup, at its cost of 110.
    ledger.send("node/dc-2", transfer_shipped("S2", "X2", "st-1", &[(1, "A", 1)]));
    let lines = ledger.send("node/st-1", transfer_received("B2", "X2", "dc-2", (1, "A"), [1, 0, 0], [0; 3]));
    expect(
        from(lines, "group.tax"),
        "group.tax-reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:TaxPayable:GB -22
         Assets:InputTax:GB 22",
    );
    // Supplies of 330 and 110, purchases of 330 and 110: the bases are in the tax ledger.
    let taxes = &ledger.books.records().taxes;
    let rows: Vec<_> = taxes
        .iter()
        .filter(|(_, sums)| sums.tax_minor != 0)
        .map(|(key, sums)| (key.entity.as_str(), key.kind.word(), sums.base_minor, sums.tax_minor))
        .collect();
    assert_eq!(rows, [("ie", "purchases", 330, 66), ("uk", "supplies", 440, 88), ("uk", "purchases", 110, 22)]);
}

#[test]
fn the_tax_follows_a_cost_that_is_known_late() {
    let mut ledger = books();
    ledger.send("node/dc-1", received("R1", "A", 1, 100));
    // Two more leave before they come: at the last cost, of 100 each.
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, "A", 3)]));
    ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 0], [0; 3]));
    assert_eq!(ledger.balances()["uk Liabilities:TaxPayable:GB GBP"], -66);
    // They cost 72 each: 56 less, with the markup 62 (61.6).
    let lines = ledger.send("node/dc-1", received("R2", "A", 2, 144));
    expect(
        from(lines, "group.tax"),
        "group.tax-credited/1 uk 2026-01-07/2026-01-07
         Liabilities:TaxPayable:GB 12
         Assets:Intercompany:Ie -12
         group.tax-paid/1 ie 2026-01-07/2026-01-07
         Assets:InputTax:GB -12
         Assets:Intercompany:Uk 12",
    );
    // A fifth of 268 is 53.6.
    assert_eq!(ledger.balances()["uk Liabilities:TaxPayable:GB GBP"], -54);
}

/// The rate of the supply counts for all its later changes, whatever the settings say by then.
#[test]
fn a_late_cost_is_taxed_as_the_goods_were() {
    let mut ledger = books();
    ledger.send("node/dc-1", received("R1", "A", 1, 100));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, "A", 3)]));
    ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 0], [0; 3]));
    let mut later = settings();
    later.group_taxes[0].rate_ppm = 100_000;
    ledger.books.keep_by(later);
    ledger.send("node/dc-1", received("R2", "A", 2, 144));
    // A fifth of 268 is 53.6.
    assert_eq!(ledger.balances()["uk Liabilities:TaxPayable:GB GBP"], -54);
    // Goods sold now are taxed at a tenth of 79 (72 and a tenth).
    ledger.send("node/dc-1", received("R3", "A", 1, 72));
    ledger.send("node/dc-1", transfer_shipped("S2", "X2", "dc-2", &[(1, "A", 1)]));
    ledger.send("node/dc-2", transfer_received("B2", "X2", "dc-1", (1, "A"), [1, 0, 0], [0; 3]));
    assert_eq!(ledger.balances()["uk Liabilities:TaxPayable:GB GBP"], -54 - 8);
}

#[test]
fn what_one_ships_and_another_sells_is_taxed_between_them_and_so_is_its_return() {
    let mut ledger = books();
    let sellers = [("web".to_owned(), entity("ie"))].into();
    ledger.books.keep_by(Settings { sellers, ..settings() });
    ledger.send("node/dc-1", received("R1", "A", 4, 400));
    ledger.send("coordinator/1", ordered("O1", PaymentTerms::OnShipment, &[("A", 2, price(400, 0, 0, &[]))]));
    let lines = ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 2)]));
    expect(
        from(lines, "group.tax"),
        "group.tax-charged/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 44
         Liabilities:TaxPayable:GB -44
         group.tax-paid/1 ie 2026-01-07/2026-01-07
         Assets:InputTax:GB 44
         Assets:Intercompany:Uk -44",
    );
    // The seller's goods come back to the shipper's node, which owes their cost.
    let lines = ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
    expect(
        from(lines, "group.tax"),
        "group.tax-reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:TaxPayable:GB -20
         Assets:InputTax:GB 20",
    );
    // Debts between the entities are the same from both sides.
    let balances = ledger.balances();
    let between = (balances["uk Assets:Intercompany:Ie GBP"], balances["ie Assets:Intercompany:Uk GBP"]);
    assert_eq!(between, (264 - 100, 100 - 264));
}

/// A reverse charge that turns out to be less.
#[test]
fn a_reverse_charge_is_lowered_in_the_buyers_books() {
    let mut ledger = books();
    ledger.send("node/dc-2", received("R1", "A", 1, 100));
    ledger.send("node/dc-2", transfer_shipped("S1", "X1", "st-1", &[(1, "A", 2)]));
    ledger.send("node/st-1", transfer_received("B1", "X1", "dc-2", (1, "A"), [2, 0, 0], [0; 3]));
    let lines = ledger.send("node/dc-2", received("R2", "A", 1, 50));
    expect(
        from(lines, "group.tax"),
        "group.tax-reversed-less/1 uk 2026-01-07/2026-01-07
         Liabilities:TaxPayable:GB 10
         Assets:InputTax:GB -10",
    );
}

#[test]
fn an_item_bears_the_rate_of_its_class() {
    // The goods are sold for 330.
    for (item, tax_minor) in [("REDUCED", 33), ("ZERO", 0), ("OTHER", 66)] {
        let mut ledger = Ledger::new();
        let rates = [("REDUCED".to_owned(), 100_000), ("ZERO".to_owned(), 0)].into();
        ledger.books.keep_by(Settings { item_tax_rates: [("GB".to_owned(), rates)].into(), ..settings() });
        ledger.send("node/dc-1", received("R1", item, 4, 400));
        ledger.send("node/dc-1", transfer_shipped("S1", "X1", "dc-2", &[(1, item, 3)]));
        ledger.send("node/dc-2", transfer_received("B1", "X1", "dc-1", (1, item), [3, 0, 0], [0; 3]));
        // The seller owes it, and the buyer reclaims it.
        let found_minor: i64 = ledger.books.records().taxes.values().map(|sums| sums.tax_minor).sum();
        assert_eq!(found_minor, 2 * tax_minor, "{item}");
    }
}

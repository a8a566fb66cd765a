//! Tests that hold for every posting rule.

use std::collections::BTreeSet;

use super::*;
use crate::group_taxes::GROUP_TAX_RULES;
use crate::markups::GROUP_RULES;
use crate::post::*;
use crate::voucher_rules::VOUCHER_RULES;

fn all() -> impl Iterator<Item = &'static &'static Rule> {
    let others = [
        VOUCHER_RULES,
        GROUP_RULES,
        GROUP_TAX_RULES,
        REVERSAL_RULES,
        ABROAD_RULES,
        CORRECTION_RULES,
        CHARGE_RULES,
        DRAWER_RULES,
        TENDER_RULES,
        READER_RULES,
        UNPAID_RULES,
        UNASSIGNED_RULES,
    ];
    RULES.iter().chain(others.into_iter().flatten())
}

#[test]
fn every_rule_balances_whatever_the_amounts() {
    let node = NodeId::new("dc-1").unwrap();
    let tax = |jurisdiction: &str, vat, tax_minor| Tax {
        jurisdiction: jurisdiction.into(),
        vat,
        rate_ppm: 1,
        tax_minor,
        ..Tax::default()
    };
    let line = Line {
        node: Some(&node),
        channel: "web",
        price: Price {
            sales_minor: 100_003,
            discount_minor: 1_007,
            coupon_minor: 211,
            taxes: vec![tax("GB", true, 19), tax("US-OH", false, 23)],
            taxes_inside: false,
        },
        cost_minor: 70_001,
        provisional_minor: 60_017,
        carried_minor: 50_023,
        ..Line::new()
    };
    for rule in all() {
        let mut postings = Vec::new();
        line.post(rule, &mut postings);
        assert_eq!(postings.iter().map(|posting| posting.amount_minor).sum::<i64>(), 0, "{}", rule.name);
        assert!(postings.len() >= 2, "{}", rule.name);
    }
}

#[test]
fn rules_have_a_version_and_a_name_of_their_own() {
    let names: BTreeSet<_> = all().map(|rule| rule.name).collect();
    assert_eq!(names.len(), all().count());
    for name in names {
        let (_, version) = name.rsplit_once('/').expect("a version behind a slash");
        assert!(version.parse::<u32>().is_ok_and(|version| version > 0), "{name}");
    }
}

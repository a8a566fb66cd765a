//! `vouchers kinds`: the kinds of line, with their fields and accounts.

use serde_json::json;
use stockmesh_finance_core::accounts::{BANK, chart_line};
use stockmesh_finance_core::rules::{Account, Rule};
use stockmesh_finance_core::vouchers::{Field, People, VOUCHER_KINDS};
use stockmesh_service::output::{OutputFormat, Table, print};

fn field_word(field: Field) -> &'static str {
    match field {
        Field::Due => "due",
        Field::Order => "order",
        Field::Node => "node",
        Field::Channel => "channel",
        Field::Bank => "--bank",
        Field::Customer => "customer",
        Field::Program => "program",
        Field::Points => "points",
        Field::Tender => "tender",
        Field::Tax => "tax",
        Field::Jurisdiction => "jurisdiction",
        Field::Second => "second",
        Field::Charge => "charge",
    }
}

/// Accounts on one side of a rule, each once.
fn accounts(rule: &Rule, debit: bool) -> String {
    let mut names: Vec<&str> = Vec::new();
    for line in rule.lines.iter().filter(|line| line.debit == debit) {
        let name = match line.account {
            Account::Is(role) => chart_line(role).name,
            Account::General(name) => name,
            Account::Bank => BANK,
            Account::Settlement => "by tender",
            Account::Expense | Account::SetAside => "by what took the goods",
        };
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.join(", ")
}

pub(super) fn kinds(output: OutputFormat) {
    let words = |fields: &[Field]| fields.iter().map(|field| field_word(*field)).collect::<Vec<_>>();
    let mut table = Table::new(&["kind", "names", "may name", "people", "debit", "credit", "what it says"]);
    let mut rows = Vec::new();
    for line in VOUCHER_KINDS {
        let (needs, may) = (words(line.needs), words(line.may));
        let people = if line.people == People::Two { 2 } else { 1 };
        let (debit, credit) = (accounts(line.rule, true), accounts(line.rule, false));
        rows.push(json!({
            "kind": line.code, "names": needs, "may_name": may, "people": people, "rule": line.rule.name,
            "debit": debit, "credit": credit, "about": line.about,
        }));
        table.push(vec![
            line.code.to_owned(),
            needs.join(" "),
            may.join(" "),
            people.to_string(),
            debit,
            credit,
            line.about.to_owned(),
        ]);
    }
    print(output, &table, &json!({ "kinds": rows }));
}

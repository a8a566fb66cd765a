//! Shows an order's refundable amounts and its account, for `refund get` and the end of `order get`.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::OrderAccount;
use stockmesh_proto::coordinator::v1::GetRefundsResponse;
use stockmesh_proto::{convert, prices};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::say;

use super::Asking;
use super::refunds::{refund_json, refunds_table};

/// `charged 120.00 GBP, cancelled 36.00, paid 120.00: 36.00 GBP are owed to the customer`.
pub(super) fn told(account: &OrderAccount, currency_code: &str) -> String {
    let money = |minor| convert::money_text(minor, currency_code);
    let parts = [
        ("cancelled", account.cancelled_minor),
        ("given back for goods that stayed and charges", account.allowed_minor),
        ("returned", account.returned_minor),
        ("paid", account.received_minor),
        ("refunded", account.refunded_minor),
    ];
    let parts = parts.into_iter().filter(|(_, minor)| *minor != 0);
    let parts: String = parts.map(|(what, minor)| format!(", {what} {}", money(minor))).collect();
    let open = match account.open_minor {
        0 => "nothing is open".to_owned(),
        minor if minor > 0 => format!("the customer owes {}", money(minor)),
        minor => format!("{} are owed to the customer", money(-minor)),
    };
    format!("charged {}{parts}: {open}", money(account.charged_minor))
}

/// The account as JSON.
pub(super) fn account_json(account: &OrderAccount) -> Value {
    let OrderAccount {
        charged_minor,
        cancelled_minor,
        allowed_minor,
        returned_minor,
        received_minor,
        refunded_minor,
        open_minor,
    } = account;
    json!({
        "charged_minor": charged_minor,
        "cancelled_minor": cancelled_minor,
        "allowed_minor": allowed_minor,
        "returned_minor": returned_minor,
        "received_minor": received_minor,
        "refunded_minor": refunded_minor,
        "open_minor": open_minor,
    })
}

/// Shows an order's refunds, its refundable remainder, and its account.
pub(super) fn show(asking: &Asking, response: &GetRefundsResponse) {
    let mut table = Table::new(&[
        "line",
        "shipped",
        "returned",
        "refunded",
        "kept by customer",
        "cancelled",
        "refunded (minor)",
        "charged (minor)",
        "refundable (minor)",
        "owed for cancelled (minor)",
    ]);
    for line in &response.lines {
        let counts = [
            line.shipped,
            line.returned,
            line.refunded_with_return,
            line.refunded_without_return,
            line.cancelled,
            line.refunded_minor,
            line.charged_minor,
            line.refundable_minor,
            line.cancelled_minor,
        ];
        let mut row = vec![line.line.to_string()];
        row.extend(counts.map(|count| count.to_string()));
        table.push(row);
    }
    for charge in &response.charges {
        let mut row = vec![format!("{} (charge {})", prices::charge_word(charge.kind()), charge.charge)];
        row.extend(["", "", "", "", if charge.cancelled { "yes" } else { "" }].map(str::to_owned));
        let amounts = [charge.refunded_minor, charge.charged_minor, charge.refundable_minor];
        row.extend(amounts.map(|minor| minor.to_string()));
        row.push(String::new());
        table.push(row);
    }
    let lines = response.lines.iter().map(|line| {
        json!({
            "line": line.line,
            "shipped": line.shipped,
            "returned": line.returned,
            "refunded_with_return": line.refunded_with_return,
            "refunded_without_return": line.refunded_without_return,
            "refunded_minor": line.refunded_minor,
            "charged_minor": line.charged_minor,
            "refundable_minor": line.refundable_minor,
            "cancelled": line.cancelled,
            "cancelled_minor": line.cancelled_minor,
        })
    });
    let charges = response.charges.iter().map(|charge| {
        json!({
            "charge": charge.charge,
            "kind": prices::charge_word(charge.kind()),
            "charged_minor": charge.charged_minor,
            "refunded_minor": charge.refunded_minor,
            "refundable_minor": charge.refundable_minor,
            "cancelled": charge.cancelled,
        })
    });
    let all = json!({
        "currency_code": response.currency_code,
        "lines": lines.collect::<Vec<_>>(),
        "charges": charges.collect::<Vec<_>>(),
        "refunds": response.refunds.iter().map(refund_json).collect::<Vec<_>>(),
        "cancelled_refundable_minor": response.cancelled_refundable_minor,
        "account": response.account.as_ref().map(account_json),
    });
    print(asking.output, &table, &all);
    if asking.output == OutputFormat::Table && !response.refunds.is_empty() {
        print(asking.output, &refunds_table(&response.refunds), &all);
    }
    print_account(asking, response);
}

/// Prints the account below a table. Replicas of an earlier release send no account.
pub(super) fn print_account(asking: &Asking, response: &GetRefundsResponse) {
    if let Some(account) = response.account.as_ref().filter(|_| asking.output == OutputFormat::Table) {
        say!("\n{}", told(account, &response.currency_code));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_says_which_way_money_goes() {
        let account = OrderAccount {
            charged_minor: 12_000,
            cancelled_minor: 3_600,
            received_minor: 12_000,
            open_minor: -3_600,
            ..OrderAccount::default()
        };
        let text = "charged 120.00 GBP, cancelled 36.00 GBP, paid 120.00 GBP: 36.00 GBP are owed to the customer";
        assert_eq!(told(&account, "GBP"), text);
        let even = OrderAccount { charged_minor: 100, received_minor: 100, ..OrderAccount::default() };
        assert_eq!(told(&even, "GBP"), "charged 1.00 GBP, paid 1.00 GBP: nothing is open");
    }
}

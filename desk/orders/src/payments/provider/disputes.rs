//! Reads Stripe's disputes. One payment may have several.

use stockmesh_desk_core::payments::Disputes;

use super::amounts::ours;
use super::objects::Dispute;

/// Error codes and failure reasons of a refund that a dispute prevents.
const REFUSALS: [&str; 3] = ["charge_disputed", "refund_disputed_payment", "charge_for_pending_refund_disputed"];

/// Whether the reason for a refused refund names a dispute.
pub fn is_cause_of(why: &str) -> bool {
    REFUSALS.iter().any(|code| why.contains(code))
}

/// Adds up a list of disputes by their state.
pub(super) fn totals(disputes: &[Dispute]) -> Disputes {
    let mut totals = Disputes::default();
    for dispute in disputes {
        let minor = ours(&dispute.currency.to_uppercase(), dispute.amount).unwrap_or_default().max(0);
        let is_resolution = dispute.payment_method_details.card.case_type == "resolution";
        match dispute.status.as_str() {
            "won" | "warning_closed" => {}
            "warning_needs_response" | "warning_under_review" => totals.inquiry_minor += minor,
            "lost" => totals.lost_minor += kept_minor(dispute, minor).unwrap_or(minor),
            // A chargeback is prevented by blocking it, or by a resolution that pays the customer.
            "prevented" => {
                totals.lost_minor += kept_minor(dispute, minor).unwrap_or(if is_resolution { minor } else { 0 });
            }
            // An unknown status counts as open: a refund that waits does less harm than one that is paid twice.
            _ => totals.open_minor += minor,
        }
    }
    totals
}

/// The part of a dispute's amount that was withdrawn and not reinstated; `None`: it lists no withdrawal. A partly won dispute has the status `lost`.
/// Balance transactions are in the account's currency, so only their ratio is used.
fn kept_minor(dispute: &Dispute, minor: i64) -> Option<i64> {
    let amounts = || dispute.balance_transactions.iter().map(|transaction| i128::from(transaction.amount));
    let withdrawn: i128 = amounts().filter(|amount| *amount < 0).sum();
    let kept = (i128::from(minor) * amounts().sum::<i128>()).checked_div(withdrawn)?;
    i64::try_from(kept.max(0)).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn dispute(status: &str, case_type: &str, transactions: &[i64]) -> Dispute {
        let transactions: Vec<_> = transactions.iter().map(|amount| json!({ "amount": amount })).collect();
        kit::http::json::from_value(json!({
            "amount": 900, "currency": "gbp", "status": status, "balance_transactions": transactions,
            "payment_method_details": { "card": { "case_type": case_type } },
        }))
        .unwrap()
    }

    #[test]
    fn each_status_says_where_the_money_is() {
        // Inquiry, open, lost.
        let cases: [(&str, &str, &[i64], [i64; 3]); 13] = [
            ("warning_needs_response", "inquiry", &[], [900, 0, 0]),
            ("warning_under_review", "inquiry", &[], [900, 0, 0]),
            ("warning_closed", "inquiry", &[], [0, 0, 0]),
            ("needs_response", "chargeback", &[-900], [0, 900, 0]),
            ("under_review", "chargeback", &[-900], [0, 900, 0]),
            ("not_invented_yet", "chargeback", &[], [0, 900, 0]),
            ("won", "chargeback", &[-900, 900], [0, 0, 0]),
            ("lost", "chargeback", &[-900], [0, 0, 900]),
            ("lost", "chargeback", &[], [0, 0, 900]),
            // A third is won back, on an account in another currency.
            ("lost", "chargeback", &[-1_200, 400], [0, 0, 600]),
            ("prevented", "block", &[], [0, 0, 0]),
            ("prevented", "resolution", &[-900], [0, 0, 900]),
            ("prevented", "resolution", &[], [0, 0, 900]),
        ];
        for (status, case_type, transactions, [inquiry_minor, open_minor, lost_minor]) in cases {
            let list = [dispute(status, case_type, transactions)];
            assert_eq!(
                totals(&list),
                Disputes { inquiry_minor, open_minor, lost_minor },
                "{status} {case_type} {transactions:?}"
            );
        }
    }

    #[test]
    fn a_won_dispute_does_not_hide_another() {
        let list = [dispute("under_review", "chargeback", &[-900]), dispute("won", "chargeback", &[])];
        assert_eq!(totals(&list), Disputes { open_minor: 900, ..Disputes::default() });
    }
}

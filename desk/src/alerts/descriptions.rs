//! Rewords the descriptions of exceptions. Services store them in their own terms, and they never change there.
//!
//! Must not know: the page or mail that shows them.

use kit::web::problem::rephrased;

/// In a refund's description, the customer's name can take the place of these words.
pub const TO_CUSTOMER: &str = " to the customer";

/// Rules for [`rephrased`]. Some drop words that don't stay true.
const PHRASES: &[(&str, &str)] = &[
    // Sites and the coordinator.
    ("receipt {}: {*}; they wait in receiving", "{1}"),
    ("are more than was expected", "more than expected arrived"),
    ("expected units came", "expected units arrived"),
    (", and have not arrived", ""),
    (": somebody else must look", ""),
    (": they are quarantined until a manager decides", ""),
    (" are said to be ", " were reported as "),
    (": no order gets any here until they are counted", ": count them to sell them again"),
    ("nobody fetched pickup {} of order {} in time", "order {1} was not collected in time"),
    ("is past its last day: {} units left sellable stock", "has expired: {0} units can't be sold"),
    ("till document ", "receipt "),
    (
        "came again with another content: the second one has no effect",
        "was sent twice with different contents: the first counts",
    ),
    (
        " declined them and is not asked again, and no other node has them",
        " could not ship them, and no other site has them",
    ),
    ("nothing was heard of it for {} minutes, and it has ", "no contact for {0} minutes, with "),
    (
        "{} allocations of node {} were made after the backup: it told of them",
        "orders that were placed after the backup were recovered from {1}",
    ),
    (" of them beyond its right: {*}", " of it more than was due"),
    // Finance, after the legal entity.
    ("{}: invoice {*} of {*}: ", "bill {1} from supplier {2}: "),
    (
        "line {}: {} minor units invoiced for {} units, {} by the order; {} may differ",
        "line {0} has another price than the order",
    ),
    (
        "{}: statement {} of {}, line {}: {*}, no payment or payout in the books",
        "a line of {4} on the bank account {2} is not matched",
    ),
    ("{}: statement {} of {}, line {}: ", "a line on the bank account {2}: "),
    ("{}: payout {} of ", "payout {1} from "),
    ("{}: {} {} is owed to the customer, ", "{1} {2} is owed to the customer, "),
    ("entry {} of {} is not booked, {}: ", ""),
    // Refunds.
    (", or with `{*}`", ""),
    ("{} {} of {*} are paid {*}: confirm it on the order's page", "refund {0} {1} to the customer {3}"),
    ("by the card terminal", "on the card machine"),
    (
        "{} {} of {*} go back the way that the customer paid, {*} confirm it on the order's page",
        "refund {0} {1} to the customer, the way that they paid",
    ),
    ("{} {} of {*} go back the way that order ", "refund {0} {1} to the customer, the way that order "),
    (
        "{} {} of {*} were refused ({*}): repeat command {}, or pay by hand and confirm it",
        "the refund of {0} {1} to the customer was refused ({3})",
    ),
    (
        "{} {} of {*} are more than the payments hold: pay it in another way",
        "refund {0} {1} to the customer in another way: it is more than their payments cover",
    ),
];

/// A description in people's phrases. Its amounts, dates and names are still as services write them.
pub fn plainly(description: &str) -> String {
    rephrased(description, PHRASES)
}

#[cfg(test)]
mod tests {
    use desk_books::bookkeeping::finding;
    use kit::web::locale::Locale;

    use super::*;

    #[test]
    fn descriptions_show_no_ids_codes_or_commands() {
        for (raised, shown) in [
            (
                "receipt r-1: 5 units are more than was expected; they wait in receiving",
                "5 units more than expected arrived.",
            ),
            ("receipt r-1: 1 units arrived damaged; they wait in receiving", "1 unit arrived damaged."),
            ("1 units were expected by 2026-12-28, and have not arrived", "1 unit was expected by 28 Dec 2026."),
            (
                "15.00 GBP of refund back1-TEL-1-d3da21ed11 of kendal are paid by the card terminal: confirm it on the order's page, or with \
                 `payment confirm 2`",
                "Refund £15.00 to the customer on the card machine.",
            ),
            (
                "MAIN: invoice AV-4 of aire: the supplier's invoice BILL-1E01F016F015 has the near number AV1: 4800 and 4800 GBP minor units, \
                 0 days apart",
                "Bill AV-4 from supplier aire: the supplier's bill AV1 has a similar number and amount.",
            ),
            (
                "MAIN: statement MAIN.Main.GBP.2027-01-02 of Main, line 6: 7.50 GBP, no payment or payout in the books",
                "A line of £7.50 on the bank account Main is not matched.",
            ),
            (
                "MAIN: 12.00 GBP is owed to the customer, who had paid the invoice already",
                "£12.00 is owed to the customer, who had paid the invoice already.",
            ),
        ] {
            assert_eq!(finding(&Locale::default(), &plainly(raised), ""), shown);
        }
    }
}

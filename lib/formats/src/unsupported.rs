//! Formats that are recognised and not read. Their refusal names the format, and what to ask for instead.

use stockmesh_tables::Fault;

const ASK_BANK: &str = "ask the bank for statements in CAMT.053, MT940 or OFX, or for a table";

/// Names the format of a text from its beginning; `None`: it is none of these.
pub(crate) fn text(begins: &str) -> Option<Fault> {
    let line = begins.lines().next().unwrap_or_default();
    let has_line = |prefix: &str| begins.lines().any(|line| line.starts_with(prefix));
    let (format, advice) = if ["UNA:", "UNB+", "UNH+"].iter().any(|tag| line.starts_with(tag)) {
        let header = begins.split_once("UNH+").and_then(|(_, header)| header.split('+').nth(1));
        let advice = match header.and_then(|kind| kind.split(':').next()) {
            Some("ORDERS") => "ask for purchase orders in X12 850",
            Some("INVOIC") => "ask for invoices in UBL, CII or Factur-X",
            Some("FINSTA") => ASK_BANK,
            _ => crate::KNOWN,
        };
        ("EDIFACT", advice)
    } else if line.starts_with("STX=") {
        ("TRADACOMS", crate::KNOWN)
    } else if ["!type:", "!account", "!option:"].iter().any(|tag| line.to_lowercase().starts_with(tag)) {
        ("QIF", ASK_BANK)
    } else if line.starts_with("01,") && has_line("02,") && has_line("03,") {
        ("BAI2", ASK_BANK)
    } else if line.starts_with("00000") && line.chars().count() == 128 && has_line("1") {
        ("CODA", ASK_BANK)
    } else {
        return None;
    };
    Some(Fault::file(format!("it is {format}, which is not read: {advice}")))
}

/// Names an ISO 20022 message that is no statement, from the element below its root.
pub(crate) fn iso_20022(element: &str) -> Option<Fault> {
    let message = match element {
        "BkToCstmrAcctRpt" => "camt.052, a report within the day",
        "BkToCstmrDbtCdtNtfctn" => "camt.054, a notification of single entries",
        "CstmrCdtTrfInitn" => "pain.001, an order to pay",
        "CstmrPmtStsRpt" => "pain.002, a report on payment orders",
        "CstmrDrctDbtInitn" => "pain.008, an order to collect",
        _ => return None,
    };
    Some(Fault::file(format!("it is {message}, which is not read: ask the bank for statements in camt.053")))
}

#[cfg(test)]
mod tests {
    use crate::{Kept, Options, Unread, read_with};

    #[test]
    fn a_format_that_is_not_read_is_refused_by_its_name() {
        let coda = format!("{:<127}2\n{:<128}\n", "0000014122672505", "12001BE00111122223333");
        for (text, expected) in [
            (
                "UNB+UNOA:2+A+B+261214:1000+1'UNH+1+ORDERS:D:96A:UN'",
                "EDIFACT, which is not read: ask for purchase orders",
            ),
            ("UNA:+.? '\r\nUNB+UNOC:3+A+B'\r\nUNH+7+INVOIC:D:01B:UN'", "EDIFACT, which is not read: ask for invoices"),
            ("STX=ANA:1+500:A+501:B+261214'", "TRADACOMS, which is not read"),
            ("!Type:Bank\nD14/12/2026\nT-8.00\n^\n", "QIF, which is not read"),
            ("01,A,B,261214,0600,1,,,2/\n02,B,A,1,261214,,USD,2/\n03,77,USD/\n", "BAI2, which is not read"),
            (coda.as_str(), "CODA, which is not read"),
            (
                "<Document><BkToCstmrAcctRpt><Rpt><Bal/></Rpt></BkToCstmrAcctRpt></Document>",
                "camt.052, a report within",
            ),
            ("<Document xmlns='urn:x:camt.054.001.08'><BkToCstmrDbtCdtNtfctn/></Document>", "camt.054, a notification"),
            ("<Document><CstmrCdtTrfInitn/></Document>", "pain.001, an order to pay"),
        ] {
            let Err(Unread::Wrong(faults)) = read_with(text.into(), &Kept::default(), &Options::default()) else {
                panic!("{text}")
            };
            assert!(faults.to_string().starts_with(&format!("it is {expected}")), "{faults}");
        }
    }
}

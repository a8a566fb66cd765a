//! Shorthand constructors of payouts and bank statements.

use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankLine, BankLineMatched, BankLinePart, BankLineResolved, BankPartKind, BankStatementReceived, PayoutLine,
    PayoutLineKind, PayoutLineResolved, PayoutReceived, PayoutWithdrawn,
};

pub fn paid_line(kind: PayoutLineKind, order: &str, amount_minor: i64, fee_minor: i64) -> PayoutLine {
    PayoutLine { kind: kind.into(), order_id: order.into(), amount_minor, fee_minor, reference: String::new() }
}

/// A payout of Stripe to entity `uk`, of 2026-01-12.
pub fn paid_out(id: &str, lines: Vec<PayoutLine>) -> PayoutReceived {
    PayoutReceived {
        payout_id: id.into(),
        provider: "Stripe".into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        date: "2026-01-12".into(),
        bank: "Main".into(),
        total_minor: lines.iter().map(|line| line.amount_minor - line.fee_minor).sum(),
        lines,
    }
}

pub fn resolved_payout(id: &str, line: u32, account: &str) -> Document {
    let (account, reason) = (account.into(), "agreed".into());
    Document::PayoutLineResolved(PayoutLineResolved { payout_id: id.into(), line, account, reason })
}

pub fn withdrawn_payout(id: &str) -> Document {
    Document::PayoutWithdrawn(PayoutWithdrawn { payout_id: id.into(), reason: "half of it".into() })
}

/// A statement of January, from a balance of 0: amount, reference, text.
pub fn bank_statement(id: &str, lines: &[(i64, &str, &str)]) -> BankStatementReceived {
    BankStatementReceived {
        statement_id: id.into(),
        bank: "Main".into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        from_date: "2026-01-01".into(),
        to_date: "2026-01-31".into(),
        opening_minor: 0,
        closing_minor: lines.iter().map(|(amount_minor, _, _)| amount_minor).sum(),
        lines: lines
            .iter()
            .map(|(amount_minor, reference, text)| BankLine {
                date: "2026-01-20".into(),
                amount_minor: *amount_minor,
                reference: (*reference).into(),
                text: (*text).into(),
            })
            .collect(),
        ..Default::default()
    }
}

pub fn resolved_bank(id: &str, line: u32, document: &str, account: &str) -> Document {
    Document::BankLineResolved(BankLineResolved {
        statement_id: id.into(),
        line,
        document_id: document.into(),
        account: account.into(),
        reason: "agreed".into(),
    })
}

pub fn bank_part(kind: BankPartKind, id: &str, amount_minor: i64) -> BankLinePart {
    BankLinePart { kind: kind.into(), id: id.into(), amount_minor, ..BankLinePart::default() }
}

pub fn matched_line(id: &str, line: u32, parts: Vec<BankLinePart>) -> Document {
    Document::BankLineMatched(BankLineMatched { statement_id: id.into(), line, parts, note: String::new() })
}

//! Shorthand constructors of vouchers.

use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    VoucherApproved, VoucherLine, VoucherLineKind, VoucherRecorded, VoucherRejected, VoucherTender,
};

/// A line without anything beside its amount.
pub fn voucher_line(kind: VoucherLineKind, amount_minor: i64) -> VoucherLine {
    VoucherLine { kind: kind.into(), amount_minor, ..VoucherLine::default() }
}

/// A line about an order.
pub fn order_line(kind: VoucherLineKind, order: &str, amount_minor: i64) -> VoucherLine {
    VoucherLine { order_id: order.into(), ..voucher_line(kind, amount_minor) }
}

/// A line about a node.
pub fn node_line(kind: VoucherLineKind, node: &str, amount_minor: i64) -> VoucherLine {
    VoucherLine { node: node.into(), ..voucher_line(kind, amount_minor) }
}

/// A line about the gift cards `Main`, paid by or paying an order.
pub fn card_line(kind: VoucherLineKind, order: &str, amount_minor: i64) -> VoucherLine {
    let tender = if order.is_empty() { 0 } else { VoucherTender::Psp.into() };
    VoucherLine { program: "Main".into(), tender, ..order_line(kind, order, amount_minor) }
}

/// Of `uk`, on 2026-01-12, through `Main` where a line needs a bank.
pub fn voucher(id: &str, bank: &str, lines: Vec<VoucherLine>) -> VoucherRecorded {
    VoucherRecorded {
        voucher_id: id.into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        date: "2026-01-12".into(),
        bank: bank.into(),
        reason: "as reported".into(),
        lines,
    }
}

pub fn recorded_voucher(id: &str, bank: &str, lines: Vec<VoucherLine>) -> Document {
    Document::VoucherRecorded(voucher(id, bank, lines))
}

pub fn approved_voucher(id: &str) -> Document {
    Document::VoucherApproved(VoucherApproved { voucher_id: id.into(), note: String::new() })
}

pub fn rejected_voucher(id: &str) -> Document {
    Document::VoucherRejected(VoucherRejected { voucher_id: id.into(), reason: "not ours".into() })
}

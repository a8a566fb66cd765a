//! The result of planning: commands, exceptions, and questions for a person.

use stockmesh_types::ExceptionCode;

use super::disputes::Question;

/// A planned command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlannedCommand {
    /// Captures a part of a payment.
    Capture {
        /// Payment.
        payment_id: String,
        /// Amount, minor units.
        minor: i64,
        /// The rest is released.
        last: bool,
    },
    /// Releases the rest of a payment.
    Void {
        /// Payment.
        payment_id: String,
    },
    /// Pays back.
    Refund {
        /// Payment.
        payment_id: String,
        /// Amount, minor units; 0: the provider is only asked whether it has paid this refund.
        minor: i64,
        /// The refund being paid.
        cause: String,
        /// A person pays it.
        by_hand: bool,
    },
    /// Hands a refund to an order whose goods paid for this one.
    Forward {
        /// Order that pays it.
        order_id: String,
        /// Amount, minor units.
        minor: i64,
        /// The refund being paid.
        cause: String,
        /// A person confirms it first.
        by_hand: bool,
    },
    /// Releases a forward that was waiting for goods.
    LetGo {
        /// Command.
        number: u64,
    },
    /// Sets a refund off against an amount that was waived: no money moves.
    SetOff {
        /// Payment.
        payment_id: String,
        /// Amount, minor units.
        minor: i64,
        /// Refund that is set off.
        cause: String,
    },
    /// Settles a refund by the money that a lost dispute gave the customer.
    SettleByDispute {
        /// Payment.
        payment_id: String,
        /// Amount, minor units.
        minor: i64,
        /// Refund that is settled.
        cause: String,
    },
    /// Settles a refund by money that somebody paid back at the provider.
    SettleAtProvider {
        /// Payment.
        payment_id: String,
        /// Amount, minor units.
        minor: i64,
        /// Refund that is settled.
        cause: String,
    },
    /// Withdraws a refund that a dispute has overtaken. The next plan deals with its amount.
    Withdraw {
        /// Command.
        number: u64,
    },
    /// Lowers the price of shipped goods by a waived amount.
    Allow {
        /// Payment.
        payment_id: String,
        /// Amount, minor units.
        minor: i64,
    },
    /// Re-authorises a released amount as a separate payment.
    Renew {
        /// Payment.
        payment_id: String,
        /// Amount, minor units.
        minor: i64,
    },
    /// Puts the order on hold.
    Hold {
        /// Note, for people.
        note: String,
        /// Amount that no payment covers, minor units.
        minor: i64,
    },
    /// Lifts the hold.
    Lift {
        /// [`super::Rise::total_minor`]. A later rise brings another hold, which needs its own command.
        risen_minor: i64,
    },
}

/// An exception.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Code.
    pub code: ExceptionCode,
    /// Payment, refund or command; empty: the whole order.
    pub about: String,
    /// Description, for people.
    pub description: String,
}

/// Result of planning for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// Commands.
    pub wanted: Vec<PlannedCommand>,
    /// All open exceptions.
    pub problems: Vec<Problem>,
    /// Refunds that wait for a person's answer. Each is among the exceptions too.
    pub questions: Vec<Question>,
    /// When to plan again if nothing happens, milliseconds since 1970-01-01T00:00:00Z.
    pub look_ms: i64,
}

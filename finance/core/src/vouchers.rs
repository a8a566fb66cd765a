//! Kinds of voucher lines, as data: posting rule, required fields, and whether one person is enough.
//!
//! A line that records an event is posted at once. A line that records a judgement (an estimate, an allowance, a write-off) waits for a second
//! person's approval.
//!
//! Must not know: documents, records.

use serde::{Deserialize, Serialize};
use stockmesh_proto::feed::v1::VoucherLineKind;

use crate::rules::Rule;
use crate::voucher_rules::*;

/// Field of a voucher line beside its amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    /// Order or till document.
    Order,
    /// Node.
    Node,
    /// Sales channel.
    Channel,
    /// The bank, which the voucher names.
    Bank,
    /// Customer.
    Customer,
    /// Program of gift cards or points.
    Program,
    /// Loyalty points.
    Points,
    /// Tender that paid, or is settled.
    Tender,
    /// A tax within the amount.
    Tax,
    /// The tax authority, when the amount itself is a tax.
    Jurisdiction,
    /// A second amount.
    Second,
    /// The day on which it is due.
    Due,
    /// A charge of the order.
    Charge,
}

/// How many people it takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum People {
    /// The line records an event.
    One,
    /// The line is a judgement.
    Two,
}

/// One kind.
#[derive(Clone, Copy, Debug)]
pub struct KindLine {
    /// Kind.
    pub kind: VoucherKind,
    /// Code that people write: `till-over`.
    pub code: &'static str,
    /// Explanation, for people.
    pub about: &'static str,
    /// How it is posted.
    pub rule: &'static Rule,
    /// Required fields.
    pub needs: &'static [Field],
    /// Optional fields.
    pub may: &'static [Field],
    /// How many people it takes.
    pub people: People,
}

macro_rules! kinds {
    ($($kind:ident $code:literal $rule:ident [$($needs:ident)*] [$($may:ident)*] $people:ident $about:literal;)*) => {
        /// Kind of a voucher line.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum VoucherKind { $(#[doc = $about] $kind),* }

        /// Every kind, in the order of [`VoucherKind`].
        pub static VOUCHER_KINDS: &[KindLine] = &[$(KindLine {
            kind: VoucherKind::$kind, code: $code, about: $about, rule: &$rule,
            needs: &[$(Field::$needs),*], may: &[$(Field::$may),*], people: People::$people,
        }),*];

        impl VoucherKind {
            /// Converts from the wire form; none: unspecified.
            #[must_use]
            pub fn of_wire(wire: VoucherLineKind) -> Option<Self> {
                match wire {
                    VoucherLineKind::Unspecified => None,
                    $(VoucherLineKind::$kind => Some(Self::$kind),)*
                }
            }

            /// Converts to the wire form.
            #[must_use]
            pub fn to_wire(self) -> VoucherLineKind {
                match self { $(Self::$kind => VoucherLineKind::$kind),* }
            }
        }
    };
}

kinds! {
    TillOver "till-over" TILL_OVER [Node] [] One "A till held more than it had sold for.";
    TillShort "till-short" TILL_SHORT [Node] [] One "A till held less than it had sold for.";
    CashBanked "cash-banked" CASH_BANKED [Node Bank] [] One "Cash of tills went to the bank.";
    CardTakingsPaid "card-takings-paid" CARD_TAKINGS_PAID [Node Bank] [Second] One
        "A payout of card money that tills took; the second amount is the fee taken of it.";
    CustomerPaid "customer-paid" CUSTOMER_PAID [Order Bank] [Customer] One "A customer paid an invoice.";
    CustomerDeducted "customer-deducted" CUSTOMER_DEDUCTED [Order] [Customer Channel Tax] Two
        "A customer took something off an invoice, and it is accepted.";
    CustomerPaidOnAccount "customer-paid-on-account" CUSTOMER_PAID_ON_ACCOUNT [Customer Bank] [] One
        "A customer paid, and did not say what for.";
    UnappliedCashApplied "unapplied-cash-applied" UNAPPLIED_CASH_APPLIED [Customer Order] [] One
        "It is known which invoice a customer paid on account.";
    CreditLossExpected "credit-loss-expected" CREDIT_LOSS_EXPECTED [] [Customer] Two
        "Losses on receivables are expected.";
    CreditLossReleased "credit-loss-released" CREDIT_LOSS_RELEASED [] [Customer] Two
        "Fewer losses on receivables are expected than before.";
    ReceivableWrittenOff "receivable-written-off" RECEIVABLE_WRITTEN_OFF [Order] [Customer Tax] Two
        "A receivable will not be paid; its tax counts only if the books have none for the order.";
    ReceivableOpening "receivable-opening" RECEIVABLE_OPENING [Order] [Customer Due] Two
        "A receivable of the time before these books.";
    DisputeLost "dispute-lost" DISPUTE_LOST [Order] [] One "A customer won a dispute about a payment.";
    PriceAdjusted "price-adjusted" PRICE_ADJUSTED [Order Channel] [Node Tax Charge] Two
        "The price of goods, or of a charge, was lowered after the sale, and is to be refunded.";
    RefundExchanged "refund-exchanged" REFUND_EXCHANGED [Order] [] One
        "A refund that is due for one order pays another one.";
    OrderExchanged "order-exchanged" ORDER_EXCHANGED [Order Tender] [] One
        "The order that it pays, in the same voucher.";
    LikeForLike "like-for-like" LIKE_FOR_LIKE [Order Channel] [] One
        "Goods were exchanged for the same kind and price, tax excluded: neither a return nor a sale.";
    WarrantyExpected "warranty-expected" WARRANTY_EXPECTED [] [Channel] Two
        "Goods sold are expected to be repaired or replaced.";
    WarrantyUsed "warranty-used" WARRANTY_USED [] [Order] One "Cost of a replacement under warranty.";
    FreightExpected "freight-expected" FREIGHT_EXPECTED [Node] [Order Channel] One
        "A parcel left, and its carrier will ask for it.";
    LiquidationSold "liquidation-sold" LIQUIDATION_SOLD [Bank] [Node Tax] One "Goods were sold off: the proceeds.";
    ClaimAccepted "claim-accepted" CLAIM_ACCEPTED [Node] [] Two
        "An insurer or carrier will pay for goods that are gone.";
    ClaimPaid "claim-paid" CLAIM_PAID [Bank] [] One "An insurer or carrier paid.";
    StockWrittenDown "stock-written-down" STOCK_WRITTEN_DOWN [Node] [] Two "Stock is worth less than it cost.";
    WriteDownReversed "write-down-reversed" WRITE_DOWN_REVERSED [Node] [] Two
        "Stock that was written down is worth more again, or was sold.";
    TaxRemitted "tax-remitted" TAX_REMITTED [Jurisdiction Bank] [] One "Tax on sales was paid to its authority.";
    InputTaxDeducted "input-tax-deducted" INPUT_TAX_DEDUCTED [Jurisdiction] [] One
        "Tax on purchases was taken off tax on sales.";
    TaxFoundShort "tax-found-short" TAX_FOUND_SHORT [Jurisdiction] [] Two
        "An authority asks for more tax than customers were charged.";
    ReturnsExpected "returns-expected" RETURNS_TRUED_UP [Channel] [Second] Two
        "Refunds now expected for returns, tax excluded; the second amount is the cost of their goods.";
    Undelivered "undelivered" UNDELIVERED_CHANGED [Channel] [Second] One
        "Sales on their way to customers, tax excluded, when the goods are theirs on delivery; the second amount is the cost.";
    GiftCardSold "gift-card-sold" GIFT_CARD_SOLD [Program Tender] [Order Node Tax] One
        "A gift card was sold, or given as a refund.";
    GiftCardRedeemed "gift-card-redeemed" GIFT_CARD_REDEEMED [Program Tender] [Order Node Tax] One
        "A gift card paid an order or a counter sale.";
    GiftCardExpired "gift-card-expired" GIFT_CARD_EXPIRED [Program] [] One
        "Nobody can ask for a gift card's balance any more.";
    GiftCardEscheated "gift-card-escheated" GIFT_CARD_ESCHEATED [Program] [] One
        "The unclaimed rest of a gift card belongs to the state.";
    PointsEarned "points-earned" POINTS_EARNED [Program Points Channel Second] [Order] One
        "A sale, tax excluded, gave points; the second amount is what the points would be sold for.";
    PointsUsed "points-used" POINTS_USED [Program Points Channel Tender] [Order Node] One
        "Points paid an order or a counter sale.";
    ReturnRejected "return-rejected" RETURN_REJECTED [Order Channel Node] [Tax Second] Two
        "Returned goods are not as they were sold, and nothing is refunded; the second amount is their cost, when they were written off.";
    PointsExpired "points-expired" POINTS_EXPIRED [Program Points Channel] [] One "Points lapsed; no amount.";
    OrderPaidBefore "order-paid-before" ORDER_PAID_BEFORE [Order] [Customer Tax] One
        "A prepaid order was paid before these books; a tax in it was declared before as well.";
    CustomerRefunded "customer-refunded" CUSTOMER_REFUNDED [Customer Bank] [] One
        "A customer's unapplied money went back to them.";
    PaymentReturned "payment-returned" CUSTOMER_PAYMENT_RETURNED [Order Bank] [Customer] One
        "The payment of an invoice bounced, or was recorded wrongly.";
    WriteOffReversed "write-off-reversed" WRITE_OFF_REVERSED [Order] [Customer] One
        "A receivable that was written off is owed again.";
    BadDebtRelieved "bad-debt-relieved" BAD_DEBT_RELIEVED [Order Jurisdiction] [Customer] One
        "The VAT of a bad debt is reclaimed, six months after it fell due.";
    CreditOpening "credit-opening" CREDIT_OPENING [Customer] [] Two
        "A customer's credit of the time before these books.";
}

impl VoucherKind {
    /// Its line of the table.
    #[must_use]
    pub fn line(self) -> &'static KindLine {
        // The table is in the order of the kinds: one list makes both.
        &VOUCHER_KINDS[self as usize]
    }

    /// Parses a kind from its code.
    #[must_use]
    pub fn from_code(code: &str) -> Option<Self> {
        VOUCHER_KINDS.iter().find(|line| line.code == code).map(|line| line.kind)
    }
}

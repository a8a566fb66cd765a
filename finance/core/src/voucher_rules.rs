//! Posting rules for estimates and vouchers. People and their systems submit these transactions, because no node or coordinator reports them.
//!
//! Where a rule has a net amount, taxes and a cost, the voucher line gives the cost as its second amount. `vouchers` specifies this for each kind of
//! line.
//!
//! Must not know: documents, records.

use crate::accounts::{
    CHARGEBACK_LOSS, CREDIT_LOSS, CREDIT_LOSS_ALLOWANCE, CUSTOMER_DEDUCTIONS, DISPUTES, EXCHANGE_CLEARING,
    FREIGHT_ACCRUAL, GOODS_TO_CUSTOMERS, INSURANCE_CLAIMS, LIQUIDATION_SALES, OTHER_PAYABLES, PAYMENT_FEES, Role,
    TAX_ASSESSED, UNAPPLIED_CASH, UNDELIVERED_SALES, WARRANTY, WARRANTY_PROVISION,
};
use crate::rules::{
    Account, Amount, Rule, RuleLine, cr, cr_general, cr_settlement, dr, dr_general, dr_settlement, rules,
};

const fn dr_bank(amount: Amount) -> RuleLine {
    RuleLine { debit: true, account: Account::Bank, amount }
}
const fn cr_bank(amount: Amount) -> RuleLine {
    RuleLine { debit: false, account: Account::Bank, amount }
}

rules! {
    VOUCHER_RULES;
    /// Part of the sales is expected back. That part is not revenue, and its goods are not cost of sales (IFRS 15.B21).
    RETURNS_EXPECTED "returns.expected/1" "Returns expected of" [
        dr(Role::SalesReturns, Amount::NetSales), cr(Role::RefundLiability, Amount::NetSales),
        dr(Role::RightToReturn, Amount::Cost), cr(Role::CostOfGoodsSold, Amount::Cost),
    ];
    /// Expected returns arrived.
    RETURNS_ARRIVED "returns.arrived/1" "As expected:" [
        dr(Role::RefundLiability, Amount::NetSales), cr(Role::SalesReturns, Amount::NetSales),
        dr(Role::CostOfGoodsSold, Amount::Cost), cr(Role::RightToReturn, Amount::Cost),
    ];
    /// Expected returns were re-estimated (IFRS 15.B24). The amount is the decrease; an increase has the opposite sign.
    RETURNS_TRUED_UP "returns.trued-up/1" "Expected returns trued up:" [
        dr(Role::RefundLiability, Amount::NetSales), cr(Role::SalesReturns, Amount::NetSales),
        dr(Role::CostOfGoodsSold, Amount::Cost), cr(Role::RightToReturn, Amount::Cost),
    ];
    /// Goods were sold for others, who are owed everything but the commission (IFRS 15.B36).
    AGENCY_OWED "agency.owed/1" "Owed to the principals of" [
        dr(Role::Sales, Amount::Cost), cr(Role::DueToPrincipals, Amount::Cost),
    ];
    /// Goods on their way to customers at the end of a month were re-estimated. The amount is the decrease; an increase has the opposite sign.
    UNDELIVERED_CHANGED "delivery.cut-off/1" "On the way to customers:" [
        dr_general(UNDELIVERED_SALES, Amount::NetSales), cr(Role::SalesInTransit, Amount::NetSales),
        dr(Role::CostOfGoodsSold, Amount::Cost), cr_general(GOODS_TO_CUSTOMERS, Amount::Cost),
    ];

    /// A till held more than it had sold for.
    TILL_OVER "till.over/1" "Till over:" [
        dr(Role::CashClearing, Amount::NetSales), cr(Role::TillDifferences, Amount::NetSales),
    ];
    /// A till held less.
    TILL_SHORT "till.short/1" "Till short:" [
        dr(Role::TillDifferences, Amount::NetSales), cr(Role::CashClearing, Amount::NetSales),
    ];
    /// Cash of tills went to the bank.
    CASH_BANKED "till.banked/1" "Cash banked:" [
        dr_bank(Amount::NetSales), cr(Role::CashClearing, Amount::NetSales),
    ];
    /// Card takings of tills were paid out, less the fee.
    CARD_TAKINGS_PAID "till.card-paid/1" "Card takings paid out:" [
        dr_bank(Amount::NetSales), cr(Role::CardClearing, Amount::NetSales),
        dr_general(PAYMENT_FEES, Amount::Cost), cr(Role::CardClearing, Amount::Cost),
    ];

    /// A customer paid an invoice.
    CUSTOMER_PAID "receivable.paid/1" "Paid by the customer:" [
        dr_bank(Amount::NetSales), cr(Role::AccountsReceivable, Amount::NetSales),
    ];
    /// A customer took something off an invoice, and it is accepted.
    CUSTOMER_DEDUCTED "receivable.deducted/1" "Deducted by the customer:" [
        dr_general(CUSTOMER_DEDUCTIONS, Amount::NetSales), dr(Role::TaxPayable, Amount::Taxes),
        cr(Role::AccountsReceivable, Amount::Gross),
    ];
    /// A customer paid without naming an invoice.
    CUSTOMER_PAID_ON_ACCOUNT "receivable.on-account/1" "Paid on account:" [
        dr_bank(Amount::NetSales), cr_general(UNAPPLIED_CASH, Amount::NetSales),
    ];
    /// The invoice for such a payment became known.
    UNAPPLIED_CASH_APPLIED "receivable.applied/1" "Applied to an invoice:" [
        dr_general(UNAPPLIED_CASH, Amount::NetSales), cr(Role::AccountsReceivable, Amount::NetSales),
    ];
    /// Losses on receivables are expected (IFRS 9.5.5.15).
    CREDIT_LOSS_EXPECTED "credit-loss.expected/1" "Credit losses expected:" [
        dr_general(CREDIT_LOSS, Amount::NetSales), cr_general(CREDIT_LOSS_ALLOWANCE, Amount::NetSales),
    ];
    /// Fewer losses are expected than before.
    CREDIT_LOSS_RELEASED "credit-loss.released/1" "Fewer credit losses expected:" [
        dr_general(CREDIT_LOSS_ALLOWANCE, Amount::NetSales), cr_general(CREDIT_LOSS, Amount::NetSales),
    ];
    /// A receivable will not be paid (IFRS 9.5.4.4). The part that no allowance covers is a loss now.
    RECEIVABLE_WRITTEN_OFF "receivable.written-off/2" "Receivable written off:" [
        dr_general(CREDIT_LOSS_ALLOWANCE, Amount::Carried), dr_general(CREDIT_LOSS, Amount::Cost),
        cr(Role::AccountsReceivable, Amount::Price),
    ];
    /// Earlier practices took all of it from the allowance.
    WRITTEN_OFF_FROM_ALLOWANCE "receivable.written-off/1" "Receivable written off:" [
        dr_general(CREDIT_LOSS_ALLOWANCE, Amount::NetSales), cr(Role::AccountsReceivable, Amount::NetSales),
    ];
    /// A debt that was written off is paid or credited after all.
    WRITE_OFF_REVERSED "bad-debt.reversed/1" "Write-off reversed:" [
        dr(Role::AccountsReceivable, Amount::NetSales), cr_general(CREDIT_LOSS, Amount::NetSales),
    ];
    /// The VAT of a bad debt is reclaimed, in box 4 (VAT Notice 700/18).
    BAD_DEBT_RELIEVED "bad-debt.relieved/1" "VAT relief on a bad debt:" [
        dr(Role::InputTax, Amount::Taxes), cr_general(CREDIT_LOSS, Amount::Taxes),
    ];
    /// The relief on a debt that was settled after all is repaid, in box 1 (HMRC, VBDR4200).
    RELIEF_REPAID "bad-debt.relief-repaid/1" "VAT relief repaid:" [
        dr_general(CREDIT_LOSS, Amount::Taxes), cr(Role::TaxPayable, Amount::Taxes),
    ];
    /// A customer's unapplied money went back to them.
    CUSTOMER_REFUNDED "receivable.refunded/1" "Paid back to the customer:" [
        dr_general(UNAPPLIED_CASH, Amount::NetSales), cr_bank(Amount::NetSales),
    ];
    /// The payment of an invoice bounced.
    CUSTOMER_PAYMENT_RETURNED "receivable.returned/1" "Payment returned:" [
        dr(Role::AccountsReceivable, Amount::NetSales), cr_bank(Amount::NetSales),
    ];
    /// A customer's credit from before these books.
    CREDIT_OPENING "receivable.opening-credit/1" "Opening credit:" [
        dr(Role::OpeningEquity, Amount::NetSales), cr_general(UNAPPLIED_CASH, Amount::NetSales),
    ];
    /// A receivable from before these books.
    RECEIVABLE_OPENING "receivable.opening/1" "Opening receivable:" [
        dr(Role::AccountsReceivable, Amount::NetSales), cr(Role::MigrationClearing, Amount::NetSales),
        dr(Role::MigrationClearing, Amount::NetSales), cr(Role::OpeningEquity, Amount::NetSales),
    ];
    /// A prepaid order was paid, and its VAT declared, before these books. Neither the provider nor the authority is involved again.
    ORDER_PAID_BEFORE "order.paid-before/1" "Paid before these books:" [
        dr(Role::MigrationClearing, Amount::Gross), cr(Role::PspClearing, Amount::Gross),
        dr(Role::OpeningEquity, Amount::Gross), cr(Role::MigrationClearing, Amount::Gross),
        dr(Role::OutputVat, Amount::Vat), cr(Role::OpeningEquity, Amount::Vat),
    ];
    /// A customer won a dispute.
    DISPUTE_LOST "dispute.lost/1" "Dispute lost:" [
        dr_general(CHARGEBACK_LOSS, Amount::NetSales), cr_general(DISPUTES, Amount::NetSales),
    ];

    /// A price was lowered after the sale (IFRS 15.88).
    PRICE_ADJUSTED "price.adjusted/1" "Price adjusted:" [
        dr(Role::SalesAllowances, Amount::NetSales), dr(Role::TaxPayable, Amount::Taxes),
        cr(Role::RefundsPayable, Amount::Gross),
    ];
    /// Goods came back in a different state than sold. The sale and its cost stand, as if nothing had come back (IFRS 15.31).
    RETURN_REJECTED "return.rejected/1" "Return rejected:" [
        dr(Role::RefundsPayable, Amount::Gross), cr(Role::SalesReturns, Amount::NetSales),
        cr(Role::TaxPayable, Amount::Taxes), dr(Role::CostOfGoodsSold, Amount::Cost), cr(Role::WriteOff, Amount::Cost),
    ];
    /// A refund due pays for another order.
    REFUND_EXCHANGED "exchange.refund/1" "Refund kept for an exchange:" [
        dr(Role::RefundsPayable, Amount::NetSales), cr_general(EXCHANGE_CLEARING, Amount::NetSales),
    ];
    /// The order that the refund pays for.
    ORDER_EXCHANGED "exchange.order/1" "Paid by an exchange:" [
        dr_general(EXCHANGE_CLEARING, Amount::NetSales), cr_settlement(Amount::NetSales),
    ];
    /// Goods exchanged for the same kind and price are neither returned nor sold again (IFRS 15.B26).
    LIKE_FOR_LIKE "exchange.like-for-like/1" "Exchanged like for like:" [
        dr(Role::Sales, Amount::NetSales), cr(Role::SalesReturns, Amount::NetSales),
    ];
    /// Goods sold are expected to be repaired or replaced (IFRS 15.B30, IAS 37.14).
    WARRANTY_EXPECTED "warranty.expected/1" "Warranty expected:" [
        dr_general(WARRANTY, Amount::NetSales), cr_general(WARRANTY_PROVISION, Amount::NetSales),
    ];
    /// Goods were replaced under warranty: the cost of the replacement.
    WARRANTY_USED "warranty.used/1" "Replaced under warranty:" [
        dr_general(WARRANTY_PROVISION, Amount::NetSales), cr(Role::CostOfGoodsSold, Amount::NetSales),
    ];

    /// A parcel left, and its carrier will invoice the freight.
    FREIGHT_EXPECTED "freight.expected/1" "Freight to be invoiced:" [
        dr(Role::Fulfilment, Amount::NetSales), cr_general(FREIGHT_ACCRUAL, Amount::NetSales),
    ];
    /// Goods were sold off: the proceeds.
    LIQUIDATION_SOLD "liquidation.sold/1" "Sold off:" [
        dr_bank(Amount::Gross), cr_general(LIQUIDATION_SALES, Amount::NetSales), cr(Role::TaxPayable, Amount::Taxes),
    ];
    /// An insurer or carrier will pay for goods that are gone (IAS 37.53).
    CLAIM_ACCEPTED "claim.accepted/1" "Claim accepted:" [
        dr_general(INSURANCE_CLAIMS, Amount::NetSales), cr(Role::WriteOff, Amount::NetSales),
    ];
    /// It paid.
    CLAIM_PAID "claim.paid/1" "Claim paid:" [
        dr_bank(Amount::NetSales), cr_general(INSURANCE_CLAIMS, Amount::NetSales),
    ];
    /// Stock is worth less than it cost (IAS 2.34).
    STOCK_WRITTEN_DOWN "stock.written-down/1" "Written down to net realisable value:" [
        dr(Role::WriteDown, Amount::NetSales), cr(Role::InventoryAllowance, Amount::NetSales),
    ];
    /// Stock is worth more again, up to its cost (IAS 2.33), or was sold.
    WRITE_DOWN_REVERSED "stock.write-down-reversed/1" "Write-down reversed:" [
        dr(Role::InventoryAllowance, Amount::NetSales), cr(Role::WriteDown, Amount::NetSales),
    ];

    /// Tax on sales was paid to its authority.
    TAX_REMITTED "tax.remitted/1" "Tax remitted:" [
        dr(Role::TaxPayable, Amount::Taxes), cr_bank(Amount::Taxes),
    ];
    /// Tax on purchases was deducted from the tax on sales.
    INPUT_TAX_DEDUCTED "tax.input-deducted/1" "Input tax deducted:" [
        dr(Role::TaxPayable, Amount::Taxes), cr(Role::InputTax, Amount::Taxes),
    ];
    /// An authority asks for more tax than customers were charged.
    TAX_FOUND_SHORT "tax.found-short/1" "Tax found short:" [
        dr_general(TAX_ASSESSED, Amount::Taxes), cr(Role::TaxPayable, Amount::Taxes),
    ];

    /// A gift card was sold: nothing is supplied yet (IFRS 15.B44). A single-purpose card is taxed now.
    GIFT_CARD_SOLD "gift-card.sold/1" "Gift card sold:" [
        dr_settlement(Amount::Gross), cr(Role::GiftCards, Amount::NetSales), cr(Role::TaxPayable, Amount::Taxes),
    ];
    /// A gift card paid for an order. Breakage is earned in the same proportion (IFRS 15.B46). For a single-purpose card, the tax on the supply
    /// replaces the card's tax.
    GIFT_CARD_REDEEMED "gift-card.redeemed/1" "Gift card redeemed:" [
        dr(Role::GiftCards, Amount::NetSales), dr(Role::TaxPayable, Amount::Taxes), cr_settlement(Amount::Gross),
        dr(Role::GiftCards, Amount::Cost), cr(Role::Breakage, Amount::Cost),
    ];
    /// A desk reported that a gift card paid. Breakage is earned in the same proportion.
    GIFT_CARD_BREAKAGE "gift-card.breakage/1" "Breakage earned with" [
        dr(Role::GiftCards, Amount::Cost), cr(Role::Breakage, Amount::Cost),
    ];
    /// A gift card expired, and can no longer be redeemed.
    GIFT_CARD_EXPIRED "gift-card.expired/1" "Gift card expired:" [
        dr(Role::GiftCards, Amount::Cost), cr(Role::Breakage, Amount::Cost),
    ];
    /// Unused balances belong to the state: they are never earned (IFRS 15.B47).
    GIFT_CARD_ESCHEATED "gift-card.escheated/1" "Gift card owed to the state:" [
        dr(Role::GiftCards, Amount::NetSales), cr_general(OTHER_PAYABLES, Amount::NetSales),
    ];
    /// A sale gave points: their share of the price is deferred (IFRS 15.B40, 15.74).
    POINTS_EARNED "points.earned/1" "Points earned:" [
        dr(Role::SalesAllowances, Amount::Cost), cr(Role::LoyaltyPoints, Amount::Cost),
    ];
    /// Points paid for an order: the deferred share is earned.
    POINTS_USED "points.used/1" "Points used:" [
        dr(Role::SalesAllowances, Amount::NetSales), cr_settlement(Amount::NetSales),
        dr(Role::LoyaltyPoints, Amount::Cost), cr(Role::SalesAllowances, Amount::Cost),
    ];
    /// Points lapsed, so the liability for the remaining points is earned sooner.
    POINTS_EXPIRED "points.expired/1" "Points expired:" [
        dr(Role::LoyaltyPoints, Amount::Cost), cr(Role::SalesAllowances, Amount::Cost),
    ];
}

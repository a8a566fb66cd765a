//! The chart of accounts, as data: posting rules name roles, and the chart maps each role to an account.
//!
//! Names follow beancount's grammar, so that other tools can read the books: parts separated by colons, where the first part is Assets, Liabilities,
//! Equity, Income or Expenses, and every other part matches `[A-Z0-9][A-Za-z0-9-]*`. The legal entity is not part of the name: every entry belongs to
//! one entity, and exports put it second (`Assets:Retail-Uk:Inventory:Dc-1`).
//!
//! Most accounts that rules post to have a role. The others are general accounts, for manual journals and some rules. *Control accounts* have a
//! sub-ledger (stock, debts for goods, deposits): only documents post to them.
//!
//! Must not know: rules, facts, amounts.

use stockmesh_types::{Reason, Reject};

use crate::sections::Section;

/// Purpose of an account. Rules name most accounts by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Goods on hand in any condition but return pending, at cost.
    Inventory,
    /// Goods that customers sent back, not yet inspected, at the cost at which they left.
    ReturnsPending,
    /// Money that the payment service provider captured and has not paid out.
    PspClearing,
    /// Cash in tills.
    CashClearing,
    /// Card payments at counters, not paid out yet.
    CardClearing,
    /// Invoiced to customers.
    AccountsReceivable,
    /// Manufacturers' coupons to be claimed.
    CouponReceivable,
    /// The counter-account of VAT that is due on prepayments before the supply.
    VatOnDeposits,
    /// Receivable from another entity of the group; negative: payable to it.
    Intercompany,
    /// Goods received, not invoiced.
    Grni,
    /// Prepaid by customers, not supplied.
    CustomerDeposits,
    /// VAT that fell due on prepayments; reversed at supply or cancellation.
    OutputVat,
    /// Tax on supplies made.
    TaxPayable,
    /// Refunds due to customers.
    RefundsPayable,
    /// Cost of goods that left before their receipt was recorded, at provisional cost.
    UnreceivedStock,
    /// Opening balances.
    OpeningEquity,
    /// Clearing account of migrations; ends at zero.
    MigrationClearing,
    /// Sales, gross of discounts and returns.
    Sales,
    /// Discounts granted, a contra account.
    Discounts,
    /// Sales taken back, net of discount; a contra account.
    SalesReturns,
    /// Cost of goods sold.
    CostOfGoodsSold,
    /// Stock losses and finds.
    Shrinkage,
    /// Goods written off: after inspection, in a condition that can't be sold, or as not worth their disposition.
    WriteOff,
    /// Goods that arrived and are held in receiving, because they differ from what was ordered.
    GoodsHeld,
    /// Goods between two nodes, at the cost at which they left.
    InTransit,
    /// Clearing account of conversions (kits); ends at zero.
    Conversion,
    /// Returned goods that wait to be refurbished, at cost.
    Refurbishment,
    /// Returned goods that wait to be sold off, at net realisable value as stated.
    LiquidationStock,
    /// Returned goods that wait to go back to their supplier, at cost.
    VendorReturns,
    /// Goods that went back to suppliers, at cost: to be credited by them.
    SupplierClaims,
    /// Goods that left a node for another, and never arrived.
    TransitLoss,
    /// Goods that a node used itself.
    InternalUse,
    /// Goods written down to net realisable value.
    WriteDown,
    /// Refunds for goods that customers keep; a contra account of sales.
    SalesAllowances,
    /// Fees kept back from refunds of returned goods.
    RestockingFees,
    /// Suppliers' invoices that are to be paid.
    AccountsPayable,
    /// Tax on purchases that the authority gives back.
    InputTax,
    /// Unmatched amounts of payouts; ends at zero.
    SettlementDifferences,
    /// Expected refunds for goods that customers will return (IFRS 15.55).
    RefundLiability,
    /// Right to recover those goods, at their cost less the cost of recovery (IFRS 15.B21).
    RightToReturn,
    /// Cash over and short in tills, against their sales.
    TillDifferences,
    /// Liability for unredeemed gift cards.
    GiftCards,
    /// The part of sales that loyalty points were given for, until they are used.
    LoyaltyPoints,
    /// Revenue from gift cards and points that customers are not expected to use (IFRS 15.B46).
    Breakage,
    /// Cost of bringing orders to customers.
    Fulfilment,
    /// Allowance for stock whose net realisable value is below its cost.
    InventoryAllowance,
    /// Proceeds of goods sold for others, less the commission.
    DueToPrincipals,
    /// Sales of goods still on their way to customers at the end of a month; a contra account of sales.
    SalesInTransit,
    /// Goods sold to other entities of the group, at the intra-group price. Consolidated statements omit this account and the next three.
    IntercompanySales,
    /// Cost of goods sold to other entities of the group.
    IntercompanyCost,
    /// Markup paid within the group for goods on hand, beyond their cost to the group.
    IntercompanyMarkup,
    /// Markup paid within the group for goods that left.
    IntercompanyMarkupUsed,
    /// Expected landed costs of goods on hand that are not billed yet.
    LandedCostAccrual,
    /// Debts to suppliers for consigned goods that were sold.
    ConsignmentPayable,
    /// Order charges other than goods: delivery, gift wrap, service; net of their refunds.
    OrderCharges,
    /// Order payments that a desk reported as captured and that the provider has not paid out yet.
    PaymentsInTransit,
    /// Amounts of gift cards between a till and the desk, and the credit of exchanges; ends at zero.
    TillClearing,
    /// Customers' bank transfers for prepaid orders, between their record and their bank line; ends at zero.
    TransferClearing,
    /// Deposits on purchase orders that no bill has used yet.
    SupplierDeposits,
}

/// Dimension that splits an account: the last part of its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum By {
    /// One account.
    Nothing,
    /// One for each node.
    Node,
    /// One for each sales channel.
    Channel,
    /// One for each tax jurisdiction.
    Jurisdiction,
    /// One for each other legal entity.
    Counterparty,
    /// One for each pair of nodes that goods move between.
    Lane,
    /// One for each program of gift cards or loyalty points.
    Program,
    /// One for each supplier whose goods are sold before they are bought.
    Supplier,
}

/// One line of the chart.
#[derive(Clone, Copy, Debug)]
pub struct ChartLine {
    /// Role.
    pub role: Role,
    /// Name without its last part.
    pub name: &'static str,
    /// Dimension of the last part.
    pub by: By,
    /// Section of the statements.
    pub section: Section,
}

const fn line(role: Role, name: &'static str, by: By, section: Section) -> ChartLine {
    ChartLine { role, name, by, section }
}

/// An account without a role.
#[derive(Clone, Copy, Debug)]
pub struct GeneralLine {
    /// Name, without a last part that it may have.
    pub name: &'static str,
    /// Section of the statements.
    pub section: Section,
}

const fn general(name: &'static str, section: Section) -> GeneralLine {
    GeneralLine { name, section }
}

/// The default chart of a retailer. In the order of [`Role`].
pub const RETAIL_CHART: [ChartLine; 59] = [
    line(Role::Inventory, "Assets:Inventory", By::Node, Section::Inventories),
    line(Role::ReturnsPending, "Assets:ReturnsPending", By::Node, Section::Inventories),
    line(Role::PspClearing, "Assets:PspClearing", By::Nothing, Section::TradeReceivables),
    line(Role::CashClearing, "Assets:CashClearing", By::Node, Section::Cash),
    line(Role::CardClearing, "Assets:CardClearing", By::Node, Section::TradeReceivables),
    line(Role::AccountsReceivable, "Assets:AccountsReceivable", By::Nothing, Section::TradeReceivables),
    line(Role::CouponReceivable, "Assets:CouponReceivable", By::Nothing, Section::OtherReceivables),
    line(Role::VatOnDeposits, "Assets:VatOnDeposits", By::Jurisdiction, Section::TaxReceivables),
    line(Role::Intercompany, "Assets:Intercompany", By::Counterparty, Section::DueFromGroup),
    line(Role::Grni, "Liabilities:Grni", By::Nothing, Section::TradePayables),
    line(Role::CustomerDeposits, "Liabilities:CustomerDeposits", By::Nothing, Section::ContractLiabilities),
    line(Role::OutputVat, "Liabilities:OutputVat", By::Jurisdiction, Section::TaxLiabilities),
    line(Role::TaxPayable, "Liabilities:TaxPayable", By::Jurisdiction, Section::TaxLiabilities),
    line(Role::RefundsPayable, "Liabilities:RefundsPayable", By::Nothing, Section::RefundLiabilities),
    line(Role::UnreceivedStock, "Liabilities:UnreceivedStock", By::Node, Section::TradePayables),
    line(Role::OpeningEquity, "Equity:OpeningBalances", By::Nothing, Section::Capital),
    line(Role::MigrationClearing, "Equity:MigrationClearing", By::Nothing, Section::Capital),
    line(Role::Sales, "Income:Sales", By::Channel, Section::Sales),
    line(Role::Discounts, "Income:Discounts", By::Channel, Section::SalesDeductions),
    line(Role::SalesReturns, "Income:SalesReturns", By::Channel, Section::SalesDeductions),
    line(Role::CostOfGoodsSold, "Expenses:CostOfGoodsSold", By::Nothing, Section::CostOfSales),
    line(Role::Shrinkage, "Expenses:Shrinkage", By::Node, Section::StockLosses),
    line(Role::WriteOff, "Expenses:WriteOff", By::Node, Section::StockLosses),
    line(Role::GoodsHeld, "Assets:GoodsHeld", By::Node, Section::Inventories),
    line(Role::InTransit, "Assets:InTransit", By::Lane, Section::Inventories),
    line(Role::Conversion, "Assets:Conversion", By::Node, Section::Inventories),
    line(Role::Refurbishment, "Assets:Refurbishment", By::Node, Section::Inventories),
    line(Role::LiquidationStock, "Assets:LiquidationStock", By::Node, Section::Inventories),
    line(Role::VendorReturns, "Assets:VendorReturns", By::Node, Section::Inventories),
    line(Role::SupplierClaims, "Assets:SupplierClaims", By::Nothing, Section::OtherReceivables),
    line(Role::TransitLoss, "Expenses:TransitLoss", By::Node, Section::StockLosses),
    line(Role::InternalUse, "Expenses:InternalUse", By::Node, Section::Administration),
    line(Role::WriteDown, "Expenses:WriteDown", By::Node, Section::StockLosses),
    line(Role::SalesAllowances, "Income:SalesAllowances", By::Channel, Section::SalesDeductions),
    line(Role::RestockingFees, "Income:RestockingFees", By::Channel, Section::OtherIncome),
    line(Role::AccountsPayable, "Liabilities:AccountsPayable", By::Nothing, Section::TradePayables),
    line(Role::InputTax, "Assets:InputTax", By::Jurisdiction, Section::TaxReceivables),
    line(Role::SettlementDifferences, "Assets:SettlementDifferences", By::Nothing, Section::TradeReceivables),
    line(Role::RefundLiability, "Liabilities:RefundLiability", By::Channel, Section::RefundLiabilities),
    line(Role::RightToReturn, "Assets:RightToReturn", By::Channel, Section::OtherReceivables),
    line(Role::TillDifferences, "Expenses:TillDifferences", By::Node, Section::SellingAndDistribution),
    line(Role::GiftCards, "Liabilities:GiftCards", By::Program, Section::ContractLiabilities),
    line(Role::LoyaltyPoints, "Liabilities:LoyaltyPoints", By::Program, Section::ContractLiabilities),
    line(Role::Breakage, "Income:Breakage", By::Program, Section::Sales),
    line(Role::Fulfilment, "Expenses:Fulfilment", By::Node, Section::SellingAndDistribution),
    line(Role::InventoryAllowance, "Assets:InventoryAllowance", By::Node, Section::Inventories),
    line(Role::DueToPrincipals, "Liabilities:DueToPrincipals", By::Channel, Section::TradePayables),
    line(Role::SalesInTransit, "Income:SalesInTransit", By::Channel, Section::SalesDeductions),
    line(Role::IntercompanySales, "Income:IntercompanySales", By::Counterparty, Section::Sales),
    line(Role::IntercompanyCost, "Expenses:IntercompanyCost", By::Counterparty, Section::CostOfSales),
    line(Role::IntercompanyMarkup, "Assets:IntercompanyMarkup", By::Nothing, Section::Inventories),
    line(Role::IntercompanyMarkupUsed, "Expenses:IntercompanyMarkupUsed", By::Nothing, Section::CostOfSales),
    line(Role::LandedCostAccrual, "Liabilities:LandedCostAccrual", By::Nothing, Section::TradePayables),
    line(Role::ConsignmentPayable, "Liabilities:ConsignmentPayable", By::Supplier, Section::TradePayables),
    line(Role::OrderCharges, "Income:OrderCharges", By::Channel, Section::Sales),
    line(Role::PaymentsInTransit, "Assets:PaymentsInTransit", By::Nothing, Section::TradeReceivables),
    line(Role::TillClearing, "Assets:TillClearing", By::Node, Section::TradeReceivables),
    line(Role::TransferClearing, "Assets:TransferClearing", By::Nothing, Section::TradeReceivables),
    line(Role::SupplierDeposits, "Assets:SupplierDeposits", By::Nothing, Section::OtherReceivables),
];

/// Payments that customers dispute.
pub const DISPUTES: &str = "Assets:Disputes";
/// Reserves that providers hold back from payouts, with a sub-account for each provider.
pub const PAYOUT_RESERVE: &str = "Assets:PayoutReserve";
/// Fees of providers, with a sub-account for each provider.
pub const PAYMENT_FEES: &str = "Expenses:PaymentFees";
/// Parent of all bank accounts.
pub const BANK: &str = "Assets:Bank";
/// Allowance for expected credit losses on receivables (IFRS 9.5.5.15).
pub const CREDIT_LOSS_ALLOWANCE: &str = "Assets:CreditLossAllowance";
/// Clearing account of refunds that pay for other orders; ends at zero.
pub const EXCHANGE_CLEARING: &str = "Assets:ExchangeClearing";
/// Goods on their way to customers, when control passes on delivery.
pub const GOODS_TO_CUSTOMERS: &str = "Assets:GoodsToCustomers";
/// Deferred sales of goods on their way to customers, paid or not.
pub const UNDELIVERED_SALES: &str = "Liabilities:UndeliveredSales";
/// Claims on insurers and carriers.
pub const INSURANCE_CLAIMS: &str = "Assets:InsuranceClaims";
/// Freight of parcels that left, not invoiced by their carrier.
pub const FREIGHT_ACCRUAL: &str = "Liabilities:FreightAccrual";
/// Customers' money that belongs to no order yet.
pub const UNAPPLIED_CASH: &str = "Liabilities:UnappliedCash";
/// Debts to parties other than suppliers, staff and authorities.
pub const OTHER_PAYABLES: &str = "Liabilities:OtherPayables";
/// Provision for goods that will be repaired or replaced (IAS 37).
pub const WARRANTY_PROVISION: &str = "Liabilities:Provisions:Warranty";
/// Deductions that customers took from their invoices.
pub const CUSTOMER_DEDUCTIONS: &str = "Income:CustomerDeductions";
/// Proceeds of goods that were sold off.
pub const LIQUIDATION_SALES: &str = "Income:LiquidationSales";
/// Counter-account of exchanges between currencies.
pub const CURRENCY_EXCHANGE: &str = "Equity:CurrencyExchange";
/// Translation reserve of consolidated statements; no books post to it (IAS 21.39c).
pub const TRANSLATION_RESERVE: &str = "Equity:TranslationReserve";
/// Gains less losses of exchange rates (IAS 21.28).
pub const EXCHANGE_DIFFERENCES: &str = "Income:ExchangeDifferences";
/// Disputes that customers won.
pub const CHARGEBACK_LOSS: &str = "Expenses:ChargebackLoss";
/// Receivables that are not expected to be paid.
pub const CREDIT_LOSS: &str = "Expenses:CreditLoss";
/// Tax that an authority asks for beyond what customers were charged.
pub const TAX_ASSESSED: &str = "Expenses:TaxAssessed";
/// Debts of filed VAT returns, with a sub-account for each return.
pub const VAT_DUE: &str = "Liabilities:VatDue";
/// Cost of goods repaired or replaced under warranty.
pub const WARRANTY: &str = "Expenses:Warranty";

/// Accounts of a retailer without a role: for manual journals, and for some rules. Each may be split by one more part.
pub const GENERAL_CHART: [GeneralLine; 52] = [
    general("Assets:Accruals", Section::OtherReceivables),
    general("Assets:AccumulatedDepreciation", Section::FixedAssets),
    general(BANK, Section::Cash),
    general(CREDIT_LOSS_ALLOWANCE, Section::TradeReceivables),
    general(DISPUTES, Section::OtherReceivables),
    general(EXCHANGE_CLEARING, Section::TradeReceivables),
    general("Assets:FixedAssets", Section::FixedAssets),
    general(GOODS_TO_CUSTOMERS, Section::Inventories),
    general(INSURANCE_CLAIMS, Section::OtherReceivables),
    general("Assets:OtherReceivables", Section::OtherReceivables),
    general(PAYOUT_RESERVE, Section::TradeReceivables),
    general("Assets:Prepayments", Section::OtherReceivables),
    general("Liabilities:Accruals", Section::OtherLiabilities),
    general(FREIGHT_ACCRUAL, Section::OtherLiabilities),
    general("Liabilities:IncomeTax", Section::TaxLiabilities),
    general("Liabilities:Leases", Section::Borrowings),
    general("Liabilities:Loans", Section::Borrowings),
    general(OTHER_PAYABLES, Section::OtherLiabilities),
    general("Liabilities:Payroll", Section::OtherLiabilities),
    general("Liabilities:Provisions", Section::Provisions),
    general(UNAPPLIED_CASH, Section::OtherLiabilities),
    general(UNDELIVERED_SALES, Section::ContractLiabilities),
    general(VAT_DUE, Section::TaxLiabilities),
    general(CURRENCY_EXCHANGE, Section::Capital),
    general("Equity:Dividends", Section::RetainedEarnings),
    general("Equity:RetainedEarnings", Section::RetainedEarnings),
    general("Equity:ShareCapital", Section::Capital),
    general(CUSTOMER_DEDUCTIONS, Section::SalesDeductions),
    general(EXCHANGE_DIFFERENCES, Section::FinanceIncome),
    general("Income:Interest", Section::FinanceIncome),
    general(LIQUIDATION_SALES, Section::Sales),
    general("Income:Other", Section::OtherIncome),
    general("Income:SupplierRebates", Section::SupplierRebates),
    general("Expenses:BankCharges", Section::FinanceCosts),
    general(CHARGEBACK_LOSS, Section::CreditLosses),
    general(CREDIT_LOSS, Section::CreditLosses),
    general("Expenses:Depreciation", Section::Depreciation),
    general("Expenses:Freight", Section::SellingAndDistribution),
    general("Expenses:IncomeTax", Section::IncomeTax),
    general("Expenses:Insurance", Section::Administration),
    general("Expenses:Interest", Section::FinanceCosts),
    general("Expenses:It", Section::Administration),
    general("Expenses:Marketing", Section::SellingAndDistribution),
    general("Expenses:Other", Section::Administration),
    general("Expenses:Packaging", Section::SellingAndDistribution),
    general(PAYMENT_FEES, Section::SellingAndDistribution),
    general("Expenses:ProfessionalFees", Section::Administration),
    general("Expenses:Rent", Section::Premises),
    general("Expenses:Salaries", Section::Personnel),
    general(TAX_ASSESSED, Section::Administration),
    general("Expenses:Utilities", Section::Premises),
    general(WARRANTY, Section::CostOfSales),
];

/// Accounts that a sub-ledger explains.
const CONTROL: [Role; 28] = [
    Role::SupplierDeposits,
    Role::LandedCostAccrual,
    Role::IntercompanySales,
    Role::IntercompanyCost,
    Role::IntercompanyMarkup,
    Role::IntercompanyMarkupUsed,
    Role::Inventory,
    Role::ReturnsPending,
    Role::GoodsHeld,
    Role::InTransit,
    Role::Conversion,
    Role::Refurbishment,
    Role::LiquidationStock,
    Role::VendorReturns,
    Role::UnreceivedStock,
    Role::Grni,
    Role::AccountsPayable,
    Role::CustomerDeposits,
    Role::VatOnDeposits,
    Role::OutputVat,
    Role::RefundsPayable,
    Role::Intercompany,
    Role::MigrationClearing,
    Role::SettlementDifferences,
    Role::RefundLiability,
    Role::RightToReturn,
    Role::GiftCards,
    Role::LoyaltyPoints,
];

/// Whether a role's account is a control account, to which only documents post.
#[must_use]
pub fn is_control(role: Role) -> bool {
    CONTROL.contains(&role)
}

/// Accounts that sum to zero over all entities of the group: intra-group business, and the markup in stock.
const ELIMINATED: [Role; 4] =
    [Role::IntercompanySales, Role::IntercompanyCost, Role::IntercompanyMarkup, Role::IntercompanyMarkupUsed];

/// Whether consolidated statements leave an account out (IFRS 10.B86).
#[must_use]
pub fn is_eliminated(account: &str) -> bool {
    ELIMINATED.iter().any(|role| {
        let name = chart_line(*role).name;
        account == name || last_part(account, name).is_some()
    })
}

/// Longest part of an account's name that a manual journal may name.
const MAX_PART: usize = 64;

/// Whether a text can be the last part of an account's name.
pub(crate) fn is_part(text: &str) -> bool {
    text.len() <= MAX_PART
        && text.starts_with(|c: char| c.is_ascii_uppercase() || c.is_ascii_digit())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
}

/// Last part of an account's name, if the account is a sub-account of `name`.
fn last_part<'a>(account: &'a str, name: &str) -> Option<&'a str> {
    account.strip_prefix(name)?.strip_prefix(':')
}

/// Whether an account is a role's account or one of its sub-accounts.
pub(crate) fn is_posted_to(account: &str, role: Role) -> bool {
    posted_line(account).is_some_and(|line| line.role == role)
}

/// Chart line of an account that rules post to.
fn posted_line(account: &str) -> Option<&'static ChartLine> {
    RETAIL_CHART.iter().find(|line| match line.by {
        By::Nothing => account == line.name,
        By::Node | By::Channel | By::Jurisdiction | By::Counterparty | By::Lane | By::Program | By::Supplier => {
            last_part(account, line.name).is_some_and(is_part)
        }
    })
}

fn general_line(account: &str) -> Option<&'static GeneralLine> {
    GENERAL_CHART.iter().find(|line| account == line.name || last_part(account, line.name).is_some_and(is_part))
}

/// Section of an account in the statements; none: the chart does not know it.
#[must_use]
pub fn section_of(account: &str) -> Option<Section> {
    if account == TRANSLATION_RESERVE {
        return Some(Section::TranslationReserve);
    }
    // Ids of nodes and channels may be longer than the last part that people may write.
    let posted = RETAIL_CHART.iter().find(|line| match line.by {
        By::Nothing => account == line.name,
        By::Node | By::Channel | By::Jurisdiction | By::Counterparty | By::Lane | By::Program | By::Supplier => {
            last_part(account, line.name).is_some()
        }
    });
    posted.map(|line| line.section).or_else(|| general_line(account).map(|line| line.section))
}

/// Refuses accounts that a manual journal may not post to.
///
/// # Errors
/// [`Reason::UnknownAccount`], [`Reason::ControlAccount`].
pub fn check_manual(account: &str) -> Result<(), Reject> {
    if let Some(line) = posted_line(account) {
        if !is_control(line.role) {
            return Ok(());
        }
        let message = format!("{account} is kept by its documents alone: hand in the document that changes it");
        return Err(Reject::new(Reason::ControlAccount, message));
    }
    if general_line(account).is_some() {
        return Ok(());
    }
    let shown: String = account.chars().take(80).collect();
    let message = format!("the chart has no account {shown:?}: `stockmesh-finance journals chart` lists what there is");
    Err(Reject::new(Reason::UnknownAccount, message))
}

/// The line of a role.
#[must_use]
pub fn chart_line(role: Role) -> &'static ChartLine {
    // The chart is in the order of `Role`, which a test holds it to.
    &RETAIL_CHART[role as usize]
}

/// Formats one part of an account name: capitalises the first letter, and replaces characters outside beancount's grammar with dashes. Node names
/// stay distinct, because node ids have no capitals.
#[must_use]
pub fn part(text: &str) -> String {
    let mut name: String = text.chars().map(|c| if c.is_ascii_alphanumeric() || c == '-' { c } else { '-' }).collect();
    match name.as_bytes().first() {
        Some(first) if first.is_ascii_alphanumeric() => name[..1].make_ascii_uppercase(),
        _ => name.insert(0, 'X'),
    }
    name
}

/// An account name with the entity as its second part, as exports write it: `Assets:Retail-Uk:Inventory:Dc-1`.
#[must_use]
pub fn with_entity(account: &str, entity_part: &str) -> String {
    match account.split_once(':') {
        Some((root, rest)) => format!("{root}:{entity_part}:{rest}"),
        None => format!("{account}:{entity_part}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sections::Total;

    #[test]
    fn the_chart_is_in_the_order_of_roles_and_names_differ() {
        for (n, line) in RETAIL_CHART.iter().enumerate() {
            assert_eq!(line.role as usize, n, "{:?}", line.role);
            assert!(RETAIL_CHART.iter().filter(|other| other.name == line.name).count() == 1, "{}", line.name);
        }
    }

    #[test]
    fn manual_journals_post_to_what_no_sub_ledger_explains() {
        for (account, refused) in [
            ("Expenses:Rent", None),
            ("Expenses:Rent:Store-1", None),
            ("Expenses:Rent:Store-1:Floor", Some(Reason::UnknownAccount)),
            ("Expenses:Rent:", Some(Reason::UnknownAccount)),
            ("Expenses:Rent:store", Some(Reason::UnknownAccount)),
            ("Expenses:Rents", Some(Reason::UnknownAccount)),
            ("expenses:rent", Some(Reason::UnknownAccount)),
            ("", Some(Reason::UnknownAccount)),
            ("Income:Sales:Web", None),
            ("Income:Sales", Some(Reason::UnknownAccount)),
            ("Liabilities:TaxPayable:GB", None),
            ("Assets:Inventory:Dc-1", Some(Reason::ControlAccount)),
            (TRANSLATION_RESERVE, Some(Reason::UnknownAccount)),
            ("Liabilities:Grni", Some(Reason::ControlAccount)),
            ("Liabilities:Grni:X", Some(Reason::UnknownAccount)),
        ] {
            assert_eq!(check_manual(account).err().map(|reject| reject.reason), refused, "{account:?}");
        }
        for GeneralLine { name, .. } in GENERAL_CHART {
            assert!(RETAIL_CHART.iter().all(|line| line.name != name), "{name} stands twice");
        }
    }

    #[test]
    fn every_account_stands_in_a_statement_by_the_root_of_its_name() {
        let posted = RETAIL_CHART.iter().map(|line| (line.name, line.section));
        for (name, section) in posted.chain(GENERAL_CHART.iter().map(|line| (line.name, line.section))) {
            let total = section.line().total;
            let root = match total {
                Total::Assets => "Assets",
                Total::Liabilities => "Liabilities",
                Total::Equity => "Equity",
                _ if name.starts_with("Income:") => "Income",
                _ => "Expenses",
            };
            assert_eq!(name.split(':').next(), Some(root), "{name} stands under {total:?}");
        }
        for (account, section) in [
            ("Assets:Inventory:Dc-1", Some(Section::Inventories)),
            ("Assets:Bank:Main", Some(Section::Cash)),
            ("Assets:InTransit:Dc-1-to-St-1", Some(Section::Inventories)),
            ("Income:Sales:", Some(Section::Sales)),
            ("Expenses:Rent", Some(Section::Premises)),
            ("Assets:Inventories", None),
            ("Expenses:Rent:a:b", None),
        ] {
            assert_eq!(section_of(account), section, "{account}");
        }
    }

    #[test]
    fn parts_fit_the_grammar_of_beancount() {
        for (text, name) in
            [("dc-1", "Dc-1"), ("US-OH", "US-OH"), ("", "X"), ("-web", "X-web"), ("3pl", "3pl"), ("É b", "X--b")]
        {
            assert_eq!(part(text), name, "{text:?}");
        }
        assert_eq!(with_entity("Assets:Inventory:Dc-1", "Retail-Uk"), "Assets:Retail-Uk:Inventory:Dc-1");
    }
}

//! Sections of the financial statements, as data, in display order and under their customary names (IAS 1.54 and 1.82). The chart names the section
//! of each account.
//!
//! Must not know: accounts, amounts, rules.

/// A line of a statement that accounts add up to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Section {
    /// Land, buildings, machines, less depreciation and write-offs.
    FixedAssets,
    /// Goods: on hand, on their way, with a disposition.
    Inventories,
    /// Debts of customers and payment providers for goods.
    TradeReceivables,
    /// Due from authorities.
    TaxReceivables,
    /// Debts of other entities of the group, less debts to them.
    DueFromGroup,
    /// Claims, prepayments and the like.
    OtherReceivables,
    /// Bank and tills.
    Cash,
    /// Invoices, goods that are not invoiced yet.
    TradePayables,
    /// Paid by customers, not supplied (IFRS 15.105).
    ContractLiabilities,
    /// To be paid back to customers (IFRS 15.55).
    RefundLiabilities,
    /// Owed to authorities.
    TaxLiabilities,
    /// Accruals, wages and the like.
    OtherLiabilities,
    /// Liabilities of uncertain timing or amount.
    Provisions,
    /// Loans and leases.
    Borrowings,
    /// Paid in by owners, and opening balances.
    Capital,
    /// Results carried forward, less dividends.
    RetainedEarnings,
    /// Exchange differences on translating the books of a group's entities into its currency (IAS 21.52).
    TranslationReserve,
    /// Sales before discounts and returns.
    Sales,
    /// Deductions from sales: discounts, returns, allowances.
    SalesDeductions,
    /// Cost of the goods sold.
    CostOfSales,
    /// Losses, write-offs and write-downs of goods (IAS 2.34).
    StockLosses,
    /// Rebates of suppliers, which lower the cost of goods (IAS 2.11).
    SupplierRebates,
    /// Income beside sales.
    OtherIncome,
    /// Wages.
    Personnel,
    /// Rent and running costs of premises.
    Premises,
    /// Freight, packaging, payment fees, marketing.
    SellingAndDistribution,
    /// General costs of running the business.
    Administration,
    /// Depreciation.
    Depreciation,
    /// Receivables that are not paid.
    CreditLosses,
    /// Interest received.
    FinanceIncome,
    /// Interest and bank charges paid.
    FinanceCosts,
    /// Tax on the result.
    IncomeTax,
}

/// A total of a statement, shown after its sections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Total {
    /// Of the balance sheet.
    Assets,
    /// Of the balance sheet.
    Liabilities,
    /// Of the balance sheet; includes results not yet carried to retained earnings.
    Equity,
    /// Sales less deductions.
    NetRevenue,
    /// Less cost of sales.
    GrossProfit,
    /// Less the cost of running the business.
    OperatingProfit,
    /// With interest.
    ProfitBeforeTax,
    /// The result.
    Profit,
    /// Profit, and the other comprehensive income of a group (IAS 1.81A); only where books are translated.
    ComprehensiveIncome,
}

/// One line of the table of sections.
#[derive(Clone, Copy, Debug)]
pub struct SectionLine {
    /// Section.
    pub section: Section,
    /// Machine-readable code.
    pub code: &'static str,
    /// Display title.
    pub title: &'static str,
    /// The first total that it is part of.
    pub total: Total,
    /// Shown as credits less debits: liabilities, equity, all of the income statement.
    pub credit: bool,
}

const fn debit(section: Section, code: &'static str, title: &'static str) -> SectionLine {
    SectionLine { section, code, title, total: Total::Assets, credit: false }
}

const fn credit(section: Section, code: &'static str, title: &'static str, total: Total) -> SectionLine {
    SectionLine { section, code, title, total, credit: true }
}

/// Every section, in the order of [`Section`].
pub const SECTIONS: [SectionLine; 32] = [
    debit(Section::FixedAssets, "FIXED_ASSETS", "Property, plant and equipment"),
    debit(Section::Inventories, "INVENTORIES", "Inventories"),
    debit(Section::TradeReceivables, "TRADE_RECEIVABLES", "Trade receivables and payments on their way"),
    debit(Section::TaxReceivables, "TAX_RECEIVABLES", "Tax receivables"),
    debit(Section::DueFromGroup, "DUE_FROM_GROUP", "Due from group entities, net"),
    debit(Section::OtherReceivables, "OTHER_RECEIVABLES", "Other receivables and prepayments"),
    debit(Section::Cash, "CASH", "Cash"),
    credit(Section::TradePayables, "TRADE_PAYABLES", "Trade payables and goods not invoiced", Total::Liabilities),
    credit(Section::ContractLiabilities, "CONTRACT_LIABILITIES", "Contract liabilities", Total::Liabilities),
    credit(Section::RefundLiabilities, "REFUND_LIABILITIES", "Refunds payable", Total::Liabilities),
    credit(Section::TaxLiabilities, "TAX_LIABILITIES", "Tax liabilities", Total::Liabilities),
    credit(Section::OtherLiabilities, "OTHER_LIABILITIES", "Other liabilities and accruals", Total::Liabilities),
    credit(Section::Provisions, "PROVISIONS", "Provisions", Total::Liabilities),
    credit(Section::Borrowings, "BORROWINGS", "Borrowings and leases", Total::Liabilities),
    credit(Section::Capital, "CAPITAL", "Capital and opening balances", Total::Equity),
    credit(Section::RetainedEarnings, "RETAINED_EARNINGS", "Retained earnings", Total::Equity),
    credit(Section::TranslationReserve, "TRANSLATION_RESERVE", "Foreign currency translation reserve", Total::Equity),
    credit(Section::Sales, "SALES", "Sales", Total::NetRevenue),
    credit(Section::SalesDeductions, "SALES_DEDUCTIONS", "Discounts, returns and allowances", Total::NetRevenue),
    credit(Section::CostOfSales, "COST_OF_SALES", "Cost of sales", Total::GrossProfit),
    credit(Section::StockLosses, "STOCK_LOSSES", "Stock losses and write-downs", Total::GrossProfit),
    credit(Section::SupplierRebates, "SUPPLIER_REBATES", "Rebates of suppliers", Total::GrossProfit),
    credit(Section::OtherIncome, "OTHER_INCOME", "Other income", Total::OperatingProfit),
    credit(Section::Personnel, "PERSONNEL", "Personnel", Total::OperatingProfit),
    credit(Section::Premises, "PREMISES", "Premises", Total::OperatingProfit),
    credit(
        Section::SellingAndDistribution,
        "SELLING_AND_DISTRIBUTION",
        "Selling and distribution",
        Total::OperatingProfit,
    ),
    credit(Section::Administration, "ADMINISTRATION", "Administration", Total::OperatingProfit),
    credit(Section::Depreciation, "DEPRECIATION", "Depreciation", Total::OperatingProfit),
    credit(Section::CreditLosses, "CREDIT_LOSSES", "Credit losses", Total::OperatingProfit),
    credit(Section::FinanceIncome, "FINANCE_INCOME", "Finance income", Total::ProfitBeforeTax),
    credit(Section::FinanceCosts, "FINANCE_COSTS", "Finance costs", Total::ProfitBeforeTax),
    credit(Section::IncomeTax, "INCOME_TAX", "Income tax", Total::Profit),
];

impl Section {
    /// Its line.
    #[must_use]
    pub fn line(self) -> &'static SectionLine {
        // The table is in the order of `Section`, which a test holds it to.
        &SECTIONS[self as usize]
    }

    /// Whether it is part of the result, and so of the income statement.
    #[must_use]
    pub fn is_result(self) -> bool {
        match self.line().total {
            Total::Assets | Total::Liabilities | Total::Equity => false,
            Total::NetRevenue
            | Total::GrossProfit
            | Total::OperatingProfit
            | Total::ProfitBeforeTax
            | Total::Profit
            | Total::ComprehensiveIncome => true,
        }
    }

    /// Whether it is part of gross profit.
    #[must_use]
    pub fn is_gross_profit(self) -> bool {
        matches!(self.line().total, Total::NetRevenue | Total::GrossProfit)
    }
}

impl Total {
    /// Machine-readable code.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::Assets => "TOTAL_ASSETS",
            Self::Liabilities => "TOTAL_LIABILITIES",
            Self::Equity => "TOTAL_EQUITY",
            Self::NetRevenue => "NET_REVENUE",
            Self::GrossProfit => "GROSS_PROFIT",
            Self::OperatingProfit => "OPERATING_PROFIT",
            Self::ProfitBeforeTax => "PROFIT_BEFORE_TAX",
            Self::Profit => "PROFIT",
            Self::ComprehensiveIncome => "TOTAL_COMPREHENSIVE_INCOME",
        }
    }

    /// Display title.
    #[must_use]
    pub fn title(self) -> &'static str {
        match self {
            Self::Assets => "Total assets",
            Self::Liabilities => "Total liabilities",
            Self::Equity => "Total equity",
            Self::NetRevenue => "Net revenue",
            Self::GrossProfit => "Gross profit",
            Self::OperatingProfit => "Operating profit",
            Self::ProfitBeforeTax => "Profit before tax",
            Self::Profit => "Profit",
            Self::ComprehensiveIncome => "Total comprehensive income",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_are_in_order_and_those_of_a_total_stand_together() {
        for (n, line) in SECTIONS.iter().enumerate() {
            assert_eq!(line.section as usize, n, "{}", line.code);
        }
        assert!(SECTIONS.windows(2).all(|two| two[0].total <= two[1].total), "totals come in their order");
    }
}

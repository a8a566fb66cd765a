//! The operator's bookkeeping settings.
//!
//! Settings decide the accounts that facts post to. So each change is recorded with the first fact that it applies to, and a recomputation uses the
//! settings that applied to each fact.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, ItemId, LegalEntity, NodeId, levied_by, share};

use crate::limits::MAX_ESTIMATE_MINOR;
use crate::records::Issuer;

/// Choices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Legal entity that holds customers' deposits on prepaid orders, unless the channel has its own. None: the entity of the first registered node.
    pub deposit_entity: Option<LegalEntity>,
    /// The same, by sales channel.
    pub deposit_entities: BTreeMap<String, LegalEntity>,
    /// Net realisable value of returned goods that are to be sold off, parts per million of their cost. The rest is
    /// written down when they are set aside.
    pub liquidation_value_ppm: u32,
    /// Net realisable value of refurbished goods, parts per million of their cost when they came back (above 1,000,000 where they sell for more).
    /// Refurbishing costs are capitalised up to this value (IAS 2.10, 2.28). None: they are capitalised in full.
    #[serde(default)]
    pub refurbished_value_ppm: Option<u32>,
    /// Matching of suppliers' invoices, and limits for payments.
    pub payables: Payables,
    /// Agreed fees of payment providers, and deadlines of payouts and bank lines.
    pub settlement: Settlement,
    /// Expected returns by sales channel; counter sales use the channel `store`. Unlisted channels expect no returns.
    #[serde(default)]
    pub expected_returns: BTreeMap<String, ReturnTerms>,
    /// Channels on which goods are sold for others, who are owed the price less the commission (IFRS 15.B36).
    #[serde(default)]
    pub agencies: BTreeMap<String, AgencyTerms>,
    /// Terms of gift cards and loyalty points, by the last part of their account.
    #[serde(default)]
    pub programs: BTreeMap<String, ProgramTerms>,
    /// The currency in which each legal entity keeps its books (IAS 21.9). Its foreign debts and assets are valued in that currency.
    #[serde(default)]
    pub functional_currencies: BTreeMap<LegalEntity, Currency>,
    /// The currency of the group's consolidated statements, when books are in several currencies (IAS 21.38). No posting depends on it.
    #[serde(default)]
    pub presentation_currency: Option<Currency>,
    /// Each legal entity's markup on goods that it sends within the group, parts per million of their cost. Unlisted entities send at cost. An entity
    /// that ends its markup stays listed with 0, because goods sent earlier still carry their markup.
    #[serde(default)]
    pub transfer_markups: BTreeMap<LegalEntity, u32>,
    /// Tax on sales between entities of the group. Pairs that are not named owe none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub group_taxes: Vec<GroupTax>,
    /// Rates of the items whose tax class lowers such a tax. The service keeps them in step with the coordinator.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub item_tax_rates: ItemTaxRates,
    /// Legal entity that sells on each channel, whichever entity ships. Another entity that ships for it is paid according to `transfer_markups`. On
    /// unlisted channels the entity of the shipping node sells.
    #[serde(default)]
    pub sellers: BTreeMap<String, LegalEntity>,
    /// Expected landed costs by name: freight, duty. A cost that is no longer expected stays listed with 0 while bills for it are outstanding.
    #[serde(default)]
    pub landed_costs: BTreeMap<String, LandedTerms>,
    /// Owners of goods that the retailer sells before buying them (consigned in), as stock keys name them. Goods of other owners, such as a 3PL's
    /// clients, are not in these books.
    #[serde(default)]
    pub consignors: BTreeSet<String>,
    /// Item classes, which set the valuation of items that are not valued first in, first out.
    #[serde(default)]
    pub item_classes: BTreeMap<String, ItemClass>,
    /// Terms and reminders of customers who buy on account.
    pub receivables: Receivables,
    /// Legal entities that invoice customers who buy on account, with the details shown on the invoices.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub invoicing: BTreeMap<LegalEntity, Issuer>,
    /// Sales channels of marketplaces that collect and remit the tax themselves: tax reports show their sales apart.
    pub facilitated_channels: BTreeSet<String>,
    /// Largest amount of a fact in suspense that one person may resolve, minor units. Larger amounts need two people.
    #[serde(default, skip_serializing_if = "crate::records::is_zero")]
    pub suspense_alone_minor: i64,
    /// Legal entities whose books begin before they have a node.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub entities: BTreeSet<LegalEntity>,
    /// Whether receipts are tracked by purchase order line, so that invoices can clear them. False only for postings of a release without this
    /// feature, because recomputed books must be the same.
    #[serde(default)]
    pub purchase_lines: bool,
    /// Whether receipts and the moves of their goods are tracked for costs that come after the invoice. False only for earlier releases, like
    /// `purchase_lines`.
    #[serde(default)]
    pub late_costs: bool,
    /// Version of the accounting practice, which grows with releases: see [`practice`]. Recomputed books keep the version that applied at the time.
    #[serde(default)]
    pub practice: u32,
}

/// Accounting practices, each with the first value of [`Settings::practice`] at which it applies. The first release had 10.
pub mod practice {
    /// The person who lets an order go out on account without finance's approval is recorded.
    pub const CREDIT_APPROVALS: u32 = 10;
    /// The people behind refunds are recorded, where the customer keeps the goods or a second person approved.
    pub const REFUND_PEOPLE: u32 = 11;
    /// Costs that come late follow the goods through returns, transfers and kits, and by the item's own method of valuation.
    pub const COSTS_FOLLOW_GOODS: u32 = 11;
    /// Refunds and returns follow the account of their line. Returned goods are credited with the part of their price that was not refunded earlier,
    /// and a rounding difference is not a fee.
    pub const REFUNDS_BY_ACCOUNT: u32 = 11;
    /// A voucher lowers its charge at once, and a refund of nothing closes returned units whose price went back earlier.
    pub const REFUNDS_COUNT_ONCE: u32 = 14;
    /// A site without any cost of an item values its found units, and returns without a receipt, at the cost of its company's other sites.
    pub const FOUND_AT_COMPANY_COST: u32 = 14;
    /// Order payments are posted as a desk reports them, and payouts are matched against these reports.
    pub const PAYMENTS_AT_DESK: u32 = 11;
    /// The desk's report overrides an order's terms: unpaid amounts are set off, gift cards are booked, and cash is compared with the drawers.
    pub const DESK_BELIEVED: u32 = 12;
    /// Facts whose timestamp is later than their arrival are dated the day of arrival.
    pub const NOT_BEFORE_THEIR_TIME: u32 = 11;
    /// Stock is kept in one currency until it is empty, the entity's own where a rate is known. Costs in another
    /// currency are converted on every way into stock.
    pub const ONE_CURRENCY: u32 = 11;
    /// Debts for goods of foreign orders take the rate of their receipt, and do not count as a currency exchange.
    pub const DEBTS_AT_THEIR_RATE: u32 = 11;
    /// A month can be soft-closed only from its last day on, and a soft close can be undone.
    pub const SOFT_CLOSES_END: u32 = 11;
    /// A receipt reversal is not a loss: the receipt's own postings are reversed.
    pub const RECEIPTS_REVERSED: u32 = 11;
    /// Recalled transfers return to their source at their cost.
    pub const TRANSFERS_CALLED_BACK: u32 = 11;
    /// Each authority has one tax account, whichever name of its country a caller gives.
    pub const ONE_CODE_FOR_A_COUNTRY: u32 = 11;
    /// Goods without a receipt are taken in, and tills keep fees or let customers keep goods.
    pub const RETURNS_BY_TERMS: u32 = 11;
    /// A bank line is matched with a document that has its amount and is named in its text. A difference may be booked with a document.
    pub const NAMED_IN_TEXT: u32 = 11;
    /// Invoices are compared with the supplier of their purchase order.
    pub const SUPPLIERS_COMPARED: u32 = 12;
    /// Returned units with other serial numbers or lots than had left are no return of their order.
    pub const OTHER_UNITS: u32 = 12;
    /// The tax ledger counts a sale once in each jurisdiction, and records how its sales differ from the income statement's.
    pub const SALES_RECONCILED: u32 = 12;
    /// A payment movement that a restored desk resends does not enter suspense a second time.
    pub const MOVEMENTS_SUSPENDED_ONCE: u32 = 12;
    /// A supplier's invoice may credit goods of one tax rate while it bills others, and may round its taxes to whole units of its currency.
    pub const TAXES_AS_SUPPLIERS_STATE_THEM: u32 = 12;
    /// Sales and refunds of tills may have several tenders, and move money on the desk's gift cards.
    pub const SPLIT_TENDERS: u32 = 12;
    /// Returned and voided goods cover units that left before their receipt, as they do at the node.
    pub const RETURNS_COVER: u32 = 12;
    /// The unpaid part of a prepaid order is no deposit, and bears no VAT.
    pub const TAX_POINT_AT_PAYMENT: u32 = 13;
    /// Orders keep their destination, and the tax ledger has purchases without tax: VAT returns need both.
    pub const VAT_RETURNS: u32 = 13;
    /// VAT returns have the import VAT on bills, and the values of providers' fees, of journals and of reverse-charged sales within the group.
    pub const WHOLE_VAT_RETURNS: u32 = 14;
    /// Where other units leave in place of a reversed receipt's, the difference in cost stays with the goods.
    pub const REVERSALS_KEEP_COSTS: u32 = 14;
    /// Credit notes correct bills, bills clear free goods and use deposits, and a closed order's missing goods become claims.
    pub const SUPPLIER_ACCOUNTS: u32 = 13;
    /// Bad debts are a loss and get VAT relief, bank lines name the customer whose account they change, and credit notes name their goods.
    pub const CUSTOMER_ACCOUNTS: u32 = 14;
    /// Cards of tills' connected readers are cleared by payouts, and an order's goods may be exchanged at a till.
    pub const CARD_READERS: u32 = 13;
    /// A kit, transfer or return stops waiting once its units turn out to be worth nothing.
    pub const WORTHLESS_UNITS_WAKE: u32 = 13;
    /// A sale that a marketplace shipped from its own warehouses has that marketplace's channel.
    pub const MARKETPLACE_SALES: u32 = 13;
    /// An order to a place outside its country's VAT area, such as Jersey, is an export.
    pub const VAT_TERRITORIES: u32 = 14;
    /// VAT returns follow an order to its new address.
    pub const ADDRESSES_FOLLOWED: u32 = 14;
    /// A till sale's invoice has the restocking fees that were kept.
    pub const TILL_FEES_INVOICED: u32 = 14;
    /// A site that never had a goods receipt of an item values its found units, and returns without a receipt, at the cost of its last transfer.
    /// A transfer's surplus that is cleared from suspense counts as found.
    pub const FOUND_AT_TRANSFER_COST: u32 = 13;
    /// The books follow what an order was paid: its rises, waivers, zero-rated goods, payments ahead of dispatch, and the amount due on its invoice.
    pub const ONE_PAID_FIGURE: u32 = 14;
    /// A till's facts are posted on the day on which they happened, and late cash restates its count. Refunds without a receipt and purchases from
    /// a drawer bear tax, and a drawer's first float is posted.
    pub const TILLS_BY_THEIR_DAY: u32 = 14;
    /// A fact that a restored coordinator sends again is skipped if the books have it.
    pub const RESENT_FACTS_SKIPPED: u32 = 14;
    /// A customer's payment that a person records waits for a second person.
    pub const PAYMENTS_CONFIRMED: u32 = 14;
    /// The payments and runs that one person makes alone on a day add up against their limit.
    pub const PAYMENTS_ADD_UP: u32 = 14;
    /// The practice of this release.
    pub const PRESENT: u32 = 14;
}

impl Settings {
    /// Whether costs that come late follow the goods.
    pub(crate) fn follows_goods(&self) -> bool {
        self.practice >= practice::COSTS_FOLLOW_GOODS
    }

    /// The authority behind a tax, as its account is named.
    pub(crate) fn levied_by(&self, jurisdiction: &str) -> String {
        let has_one = self.practice >= practice::ONE_CODE_FOR_A_COUNTRY;
        if has_one { levied_by(jurisdiction) } else { jurisdiction.to_owned() }
    }
}

/// Expected returns of a channel's sales (IFRS 15.B21).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReturnTerms {
    /// Returns, parts per million of sales less discounts.
    pub rate_ppm: u32,
    /// Cost of recovering the goods and their loss of value, parts per million of their cost (IFRS 15.B25).
    #[serde(default)]
    pub recovery_cost_ppm: u32,
}

/// Terms of selling for others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AgencyTerms {
    /// Commission, parts per million of sales less discounts.
    pub commission_ppm: u32,
}

/// How units are valued when they leave (IAS 2.25).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Valuation {
    /// At the cost of the oldest units.
    #[default]
    Fifo,
    /// At the mean cost of all units on hand, which each receipt updates.
    WeightedAverage,
}

/// Items that are valued alike.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ItemClass {
    /// Method of valuation.
    pub valuation: Valuation,
    /// Item ids, or prefixes followed by a star (`PAINT-*`). An item in several classes belongs to the class whose name sorts first.
    pub items: Vec<String>,
}

/// A cost of goods that is billed after their receipt (IAS 2.10), with the amount expected at the receipt.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LandedTerms {
    /// Parts per million of their cost at the order price.
    #[serde(default)]
    pub cost_ppm: u32,
    /// Additional amount for each unit, minor units of the receipt's currency.
    #[serde(default)]
    pub unit_minor: i64,
    /// Items that the cost applies to, as in [`ItemClass::items`]; empty: all.
    #[serde(default)]
    pub items: Vec<String>,
    /// Nodes that the cost applies to; empty: all.
    #[serde(default)]
    pub nodes: Vec<NodeId>,
}

/// A program of gift cards or loyalty points.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProgramTerms {
    /// Expected breakage, parts per million of all that is issued (IFRS 15.B46). 0 where the state gets unused
    /// balances.
    pub breakage_ppm: u32,
}

/// Matching of suppliers' invoices, and limits for payments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Payables {
    /// Allowed difference between a line's amount and the order's cost, parts per million of that cost.
    pub price_tolerance_ppm: u32,
    /// Difference that is always allowed, minor units.
    pub price_tolerance_minor: i64,
    /// Units that may be invoiced beyond the received units, parts per million of the received units.
    pub quantity_tolerance_ppm: u32,
    /// Most that one person may pay alone on a day, minor units. More needs two people.
    pub payment_alone_minor: i64,
    /// A blocked invoice of up to this total may be released by the person who entered it, minor units.
    #[serde(skip_serializing_if = "is_zero")]
    pub bill_alone_minor: i64,
    /// Earlier payments of an invoice count towards `payment_alone_minor`, so that one person can't pay it in parts.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub parts_add_up: bool,
    /// Days within which a receipt must be invoiced. An overdue receipt with no waiting invoice blocks a close.
    pub invoice_days: u32,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
fn is_zero(minor: &i64) -> bool {
    *minor == 0
}

impl Payables {
    /// Whether the author of a blocked invoice with this total may release it.
    #[must_use]
    pub fn is_small_bill(&self, total_minor: i64) -> bool {
        (1..=self.bill_alone_minor).contains(&total_minor.saturating_abs())
    }
}

impl Default for Payables {
    /// 2 % of price, no unit beyond what was received, two people for every payment.
    fn default() -> Self {
        Self {
            price_tolerance_ppm: 20_000,
            price_tolerance_minor: 0,
            quantity_tolerance_ppm: 0,
            payment_alone_minor: 0,
            bill_alone_minor: 0,
            parts_add_up: false,
            invoice_days: 30,
        }
    }
}

/// Agreed fees of payment providers, and deadlines of payouts and bank lines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settlement {
    /// Days within which a captured payment must be paid out. Overdue payments block a close.
    pub payout_days: u32,
    /// Days after which a payment or payout must be on a bank statement.
    pub bank_days: u32,
    /// Fees by provider, as payouts name it. Fees of unlisted providers are accepted as they are.
    pub providers: BTreeMap<String, FeeTerms>,
}

impl Default for Settlement {
    fn default() -> Self {
        Self { payout_days: 14, bank_days: 5, providers: BTreeMap::new() }
    }
}

/// Terms and reminders of customers who buy on account. They change no posting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Receivables {
    /// Days from the posting of a sale until it is due, for customers without their own terms.
    pub payment_days: u32,
    /// Credit limit of such a customer, minor units of whatever currency; 0: nothing on account.
    pub credit_limit_minor: i64,
    /// Days overdue at which each dunning level begins, ascending.
    pub dunning_days: Vec<u32>,
    /// Dunning level from which on nothing more is delivered on account; 0: none.
    pub stop_level: u32,
}

impl Default for Receivables {
    /// 30 days to pay, no credit without terms, and reminders after one, three and five weeks. The last reminder stops deliveries.
    fn default() -> Self {
        Self { payment_days: 30, credit_limit_minor: 0, dunning_days: vec![7, 21, 35], stop_level: 3 }
    }
}

/// The fee that a provider takes of a sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FeeTerms {
    /// Parts per million of the amount.
    pub fee_ppm: u32,
    /// Additional fixed amount, minor units.
    pub fee_fixed_minor: i64,
}

/// Goods are carried at their cost, unless the settings state less.
pub const WHOLE_PPM: u32 = 1_000_000;

impl Default for Settings {
    fn default() -> Self {
        Self {
            deposit_entity: None,
            deposit_entities: BTreeMap::new(),
            liquidation_value_ppm: WHOLE_PPM,
            refurbished_value_ppm: None,
            payables: Payables::default(),
            settlement: Settlement::default(),
            expected_returns: BTreeMap::new(),
            agencies: BTreeMap::new(),
            programs: BTreeMap::new(),
            functional_currencies: BTreeMap::new(),
            presentation_currency: None,
            transfer_markups: BTreeMap::new(),
            group_taxes: Vec::new(),
            item_tax_rates: BTreeMap::new(),
            sellers: BTreeMap::new(),
            landed_costs: BTreeMap::new(),
            consignors: BTreeSet::new(),
            item_classes: BTreeMap::new(),
            receivables: Receivables::default(),
            invoicing: BTreeMap::new(),
            facilitated_channels: BTreeSet::new(),
            suspense_alone_minor: 0,
            entities: BTreeSet::new(),
            purchase_lines: true,
            late_costs: true,
            practice: practice::PRESENT,
        }
    }
}

impl Settings {
    /// Legal entity that holds the deposits of a channel; none: the settings name none.
    #[must_use]
    pub fn deposit_entity(&self, channel: &str) -> Option<&LegalEntity> {
        self.deposit_entities.get(channel).or(self.deposit_entity.as_ref())
    }

    /// Country of a legal entity, as its invoices name it.
    #[must_use]
    pub fn country_of(&self, entity: &str) -> Option<&str> {
        let (_, issuer) = self.invoicing.iter().find(|(name, _)| name.as_str() == entity)?;
        Some(stockmesh_types::country_code(&issuer.party.country_code))
    }

    /// The present tax on an item that one entity of the group sells to another.
    pub(crate) fn group_tax(&self, from: &LegalEntity, to: &LegalEntity, item: &ItemId) -> Option<GroupTax> {
        let tax = self.group_taxes.iter().find(|tax| tax.from == *from && tax.to == *to)?;
        let own_ppm = self.item_tax_rates.get(&tax.jurisdiction).and_then(|rates| rates.get(item.as_str()));
        Some(GroupTax { rate_ppm: own_ppm.map_or(tax.rate_ppm, |ppm| tax.rate_ppm.min(*ppm)), ..tax.clone() })
    }

    /// Whether an item is valued at the weighted average.
    #[must_use]
    pub fn is_averaged(&self, item: &ItemId) -> bool {
        let class = self.item_classes.values().find(|class| names(&class.items, item));
        class.is_some_and(|class| class.valuation == Valuation::WeightedAverage)
    }

    /// Refurbishing cost that goods of `cost_minor` can absorb before reaching their net realisable value; none: the settings state no such value.
    #[must_use]
    pub fn refurbishing_room(&self, cost_minor: i64) -> Option<i64> {
        let ppm = self.refurbished_value_ppm?;
        let value = i128::from(cost_minor) * i128::from(ppm) / i128::from(WHOLE_PPM);
        Some(i64::try_from(value).unwrap_or(i64::MAX).saturating_sub(cost_minor).max(0))
    }

    /// Expected landed costs of units that arrive, by the name of each cost, minor units; at most
    /// [`MAX_ESTIMATE_MINOR`] each.
    #[must_use]
    pub fn landed_costs(&self, node: &NodeId, item: &ItemId, (quantity, cost_minor): (i64, i64)) -> Estimates {
        let expected = self.landed_costs.iter().filter(|(_, terms)| {
            (terms.items.is_empty() || names(&terms.items, item))
                && (terms.nodes.is_empty() || terms.nodes.contains(node))
        });
        let amount = |terms: &LandedTerms| {
            let of_cost = share(cost_minor, 0, i64::from(terms.cost_ppm.min(WHOLE_PPM)), i64::from(WHOLE_PPM));
            of_cost.saturating_add(terms.unit_minor.saturating_mul(quantity)).min(MAX_ESTIMATE_MINOR)
        };
        expected.map(|(name, terms)| (name.clone(), amount(terms))).filter(|(_, minor)| *minor > 0).collect()
    }
}

/// Expected costs that are not billed yet, by name, minor units.
pub type Estimates = BTreeMap<String, i64>;

/// Whether `names` match an item, by its id or by a prefix followed by a star.
fn names(names: &[String], item: &ItemId) -> bool {
    names.iter().any(|name| match name.strip_suffix('*') {
        Some(beginning) => item.as_str().starts_with(beginning),
        None => name == item.as_str(),
    })
}

/// Parts per million, by jurisdiction and item.
pub type ItemTaxRates = BTreeMap<String, BTreeMap<String, u32>>;

/// The tax on sales from one legal entity to another one of its group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupTax {
    /// The seller.
    pub from: LegalEntity,
    /// The buyer.
    pub to: LegalEntity,
    /// The jurisdiction that levies it: `GB`.
    pub jurisdiction: String,
    /// Parts per million.
    pub rate_ppm: u32,
    /// The buyer owes the tax instead of the seller.
    #[serde(default)]
    pub reverse_charge: bool,
}

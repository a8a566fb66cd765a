//! Puts a line of the tax ledger into its row of a return.
//!
//! A customer's VAT number counts as it is known when the return is made, so a number that was entered after the sale still mends the return.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::feed::v1::VatSection as S;

use super::{IMPORT_VAT_PAID, NORTHERN_IRELAND, RowKey, Scheme, SelfAccounted, is_in_eu};
use crate::period::Period;
use crate::taxes::{PAID_AHEAD, TaxKind};

/// A line of the tax ledger, with its entry's rule.
#[derive(Clone, Debug)]
pub struct Line {
    /// Number of the entry.
    pub entry: u64,
    /// Rule of the entry; empty: the line sums entries of an earlier release.
    pub rule: String,
    /// Month of the entry.
    pub period: Period,
    /// Kind.
    pub kind: TaxKind,
    /// Jurisdiction; empty: none is stated.
    pub jurisdiction: String,
    /// Parts per million.
    pub rate_ppm: u32,
    /// Sales channel.
    pub channel: String,
    /// Order or till document.
    pub order_id: String,
    /// Node.
    pub node: String,
}

/// The customer of an order.
#[derive(Clone, Debug, Default)]
pub struct Recipient {
    /// Customer, as orders name them.
    pub customer: String,
    /// Their VAT number; empty: none.
    pub vat_id: String,
}

/// Lookups that only a few lines need.
pub trait Context {
    /// A failure of the store.
    type Error;

    /// The country to which a line's order goes; empty: not known.
    ///
    /// # Errors
    /// The store failed.
    fn destination(&self, line: &Line) -> Result<String, Self::Error>;

    /// The recipient of a line's order.
    ///
    /// # Errors
    /// The store failed.
    fn recipient(&self, line: &Line) -> Result<Recipient, Self::Error>;

    /// The month in which the order's tax of this jurisdiction first stayed due, and the node that first shipped; `None`: not known.
    ///
    /// # Errors
    /// The store failed.
    fn origin(&self, line: &Line) -> Result<Option<(Period, String)>, Self::Error>;

    /// Whether a manual entry also books income, an expense or a fixed asset. Payments of tax and opening balances do not.
    ///
    /// # Errors
    /// The store failed.
    fn is_trade(&self, line: &Line) -> Result<bool, Self::Error>;
}

/// The facts of an entity that sort its lines.
#[derive(Clone, Debug)]
pub struct Sorter {
    /// The entity's country.
    pub country: String,
    /// Channels of marketplaces that remit tax.
    pub marketplaces: BTreeSet<String>,
    /// Countries of the sites that are not in the entity's. Northern Ireland counts as one.
    pub sites_abroad: BTreeMap<String, String>,
}

/// Rules of the seller's side of a sale within the group.
const GROUP_SALES: [&str; 3] = ["group.sold/", "group.shipped/", "transfer.passed-on/"];

fn row(section: S, country: &str, rate_ppm: u32) -> RowKey {
    RowKey { section: section.into(), country: country.to_owned(), rate_ppm, ..RowKey::default() }
}

/// The section of an entry whose VAT the buyer both owes and reclaims; `None`: the rule is another.
#[must_use]
pub fn self_accounted(rule: &str) -> Option<S> {
    match rule {
        _ if rule == SelfAccounted::ReverseCharge.rule() => Some(S::ReverseCharge),
        _ if rule == SelfAccounted::Import.rule() => Some(S::Imports),
        _ if rule == SelfAccounted::Acquisition.rule() || rule.starts_with("group.tax-reversed") => {
            Some(S::Acquisitions)
        }
        _ => None,
    }
}

impl Sorter {
    /// The row of a line in a return that begins with the month `from`, and the sign of its amounts there; `None`: it is in no row.
    ///
    /// # Errors
    /// A lookup failed.
    pub fn sort<C: Context>(
        &self,
        context: &C,
        (scheme, from): (Scheme, Period),
        line: &Line,
    ) -> Result<Option<(RowKey, i64)>, C::Error> {
        use TaxKind as K;
        let is_sale =
            matches!(line.kind, K::Supplies | K::Returns | K::Prepayments) && self_accounted(&line.rule).is_none();
        let distance_sale = if is_sale { self.distance_sale(context, line, from)? } else { None };
        if scheme == Scheme::Oss {
            return Ok(distance_sale.map(|key| (key, 1)));
        }
        let (jurisdiction, rate_ppm) = (line.jurisdiction.as_str(), line.rate_ppm);
        let is_own = jurisdiction == self.country;
        let key = match (line.kind, self_accounted(&line.rule)) {
            // One row stands for both sides.
            (K::Supplies | K::Returns, Some(section)) if is_own => row(section, jurisdiction, rate_ppm),
            (K::Purchases, Some(_)) if !is_own => row(S::PurchasesTaxedAbroad, jurisdiction, rate_ppm),
            (_, Some(_)) | (K::OutsideRevenue | K::UntaxedRevenue, _) => return Ok(None),
            (K::Supplies | K::Returns | K::Prepayments, _) => match rate_ppm {
                0 => self.sale_without_tax(context, line)?,
                _ if is_own && distance_sale.is_none() => row(S::Sales, jurisdiction, rate_ppm),
                _ if self.left_northern_ireland(context, line)? => row(S::DistanceSales, jurisdiction, rate_ppm),
                _ => row(S::SalesTaxedAbroad, jurisdiction, rate_ppm),
            },
            (K::ExemptSupplies | K::ExemptReturns, _) => row(S::ExemptSales, "", 0),
            // A sale under a state and its county is one sale.
            (K::LeviedAgain, _) => return Ok(Some((row(S::SalesTaxedAbroad, "", 0), -1))),
            (K::Purchases, _) if is_own => row(S::Purchases, jurisdiction, rate_ppm),
            (K::Purchases, _) if rate_ppm == 0 => row(S::UntaxedPurchases, "", 0),
            (K::Purchases, _) => row(S::PurchasesTaxedAbroad, jurisdiction, rate_ppm),
            (K::InputAdjustments, _) if is_own && line.rule == IMPORT_VAT_PAID => {
                row(S::ImportVatPaid, jurisdiction, 0)
            }
            (K::OutputAdjustments | K::InputAdjustments, _) if !is_own || !context.is_trade(line)? => return Ok(None),
            (K::OutputAdjustments, _) => row(S::OutputAdjustments, jurisdiction, 0),
            (K::InputAdjustments, _) => row(S::InputAdjustments, jurisdiction, 0),
        };
        // A payment is no tax point of a supply to a business in another member state (Directive 2006/112/EC, article 67).
        let is_early = line.rule == PAID_AHEAD && key.section == i32::from(S::BusinessSales);
        Ok((!is_early).then_some((key, 1)))
    }

    /// The row of a sale at a rate of 0, or without any tax.
    ///
    /// # Errors
    /// A lookup failed.
    pub fn sale_without_tax<C: Context>(&self, context: &C, line: &Line) -> Result<RowKey, C::Error> {
        let (own, is_stated) = (self.country.as_str(), !line.jurisdiction.is_empty());
        let mut destination = context.destination(line)?;
        if destination.is_empty() {
            destination = line.jurisdiction.chars().take(2).collect();
        }
        let is_within_eu = is_in_eu(own) && is_in_eu(&destination);
        // No site is chosen when an order is paid.
        let site = self.sites_abroad.get(&line.node).filter(|_| line.kind != TaxKind::Prepayments);
        let is_dispatch = is_within_eu
            || (own == "GB" && site.is_some_and(|site| site == NORTHERN_IRELAND) && is_in_eu(&destination));
        Ok(match destination.as_str() {
            home if (home.is_empty() || home == own) && is_stated => row(S::Sales, own, 0),
            home if home.is_empty() || home == own => row(S::UntaxedSales, home, 0),
            abroad if self.marketplaces.contains(&line.channel) => row(S::MarketplaceSales, abroad, 0),
            abroad if !is_dispatch => row(S::Exports, abroad, 0),
            abroad if GROUP_SALES.iter().any(|rule| line.rule.starts_with(rule)) => row(S::BusinessSales, abroad, 0),
            abroad => match context.recipient(line)? {
                Recipient { customer, vat_id } if !vat_id.is_empty() => {
                    RowKey { customer, vat_id, ..row(S::BusinessSales, abroad, 0) }
                }
                _ if !is_within_eu && is_in_eu(&line.jurisdiction) => row(S::DistanceSales, abroad, 0),
                _ if !is_within_eu => row(S::Exports, abroad, 0),
                _ if is_stated => row(S::SalesTaxedAbroad, abroad, 0),
                _ => row(S::UntaxedSales, abroad, 0),
            },
        })
    }

    /// Whether a sale of a UK entity with a member state's VAT left from Northern Ireland. No site is chosen when an order is paid.
    fn left_northern_ireland<C: Context>(&self, context: &C, line: &Line) -> Result<bool, C::Error> {
        let is_there = |node: &String| self.sites_abroad.get(node).is_some_and(|site| site == NORTHERN_IRELAND);
        let may_be = self.country == "GB" && line.kind != TaxKind::Prepayments && is_in_eu(&line.jurisdiction);
        if !may_be || !self.sites_abroad.keys().any(is_there) {
            return Ok(false);
        }
        // Goods may come back to another site.
        let origin = if line.kind == TaxKind::Returns || line.node.is_empty() { context.origin(line)? } else { None };
        Ok(is_there(origin.as_ref().map_or(&line.node, |(_, node)| node)))
    }

    /// The row in the OSS return of goods that went from one member state to a consumer in another, at the destination's VAT.
    fn distance_sale<C: Context>(&self, context: &C, line: &Line, from: Period) -> Result<Option<RowKey>, C::Error> {
        let (own, destination) = (self.country.as_str(), line.jurisdiction.as_str());
        let is_at_home = destination == own && self.sites_abroad.is_empty();
        if is_at_home
            || line.rate_ppm == 0
            || !is_in_eu(own)
            || !is_in_eu(destination)
            || line.rule.starts_with("group.")
        {
            return Ok(None);
        }
        let is_reversal = line.kind == TaxKind::Returns || line.rule.starts_with("cancel.");
        let origin = if is_reversal { context.origin(line)? } else { None };
        let (declared, node) = origin.unwrap_or((line.period, line.node.clone()));
        // No site is chosen when an order is paid.
        let site = self.sites_abroad.get(&node).filter(|_| line.kind != TaxKind::Prepayments);
        let dispatch = site.map_or(own, String::as_str);
        if dispatch == destination || !is_in_eu(dispatch) {
            return Ok(None);
        }
        Ok(Some(if declared < from {
            RowKey { corrected: Some(declared.span_start(3, 1).plus(2)), ..row(S::OssCorrections, destination, 0) }
        } else {
            RowKey { dispatch: dispatch.to_owned(), ..row(S::OssSales, destination, line.rate_ppm) }
        }))
    }
}

//! Refund limits: a table of how much each role may refund on one order without a second person's approval.
//!
//! The table is a part of each service's settings, so that a node can apply it with its link cut. A change of the table is reviewed like any other
//! change of settings. The defaults are the same number of minor units in every currency: 50.00 GBP, 5,000 JPY.
//!
//! Must not know: the refunds that were made. The services' cores add those up.

use std::collections::BTreeMap;

use serde::Deserialize;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::money_text;
use stockmesh_types::{Currency, Reason, Reject, Role};

/// Roles that may be the second person of a refund.
pub const APPROVERS: &[Role] = &[Role::StoreManager, Role::CustomerService, Role::Controller];

/// Limits of a role in the settings: `[[refund_limits]]`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RefundLimitRow {
    /// Role.
    pub role: String,
    /// ISO 4217 code; none: every currency without a row of its own.
    #[serde(default)]
    pub currency: Option<Currency>,
    /// Limit per order for goods that the customer keeps, in minor units.
    pub kept_minor: i64,
    /// Limit per order for returned goods, in minor units.
    pub returned_minor: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Limits {
    kept_minor: i64,
    returned_minor: i64,
}

impl Limits {
    fn minor(self, with_return: bool) -> i64 {
        if with_return { self.returned_minor } else { self.kept_minor }
    }
}

/// Limits by role and currency. An entry without a currency covers all other currencies. A controller without a row has no limit; any other role
/// without a row may refund nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefundLimits(BTreeMap<(Role, Option<Currency>), Limits>);

impl Default for RefundLimits {
    fn default() -> Self {
        let rows = [
            (Role::PointOfSale, 5_000, 50_000),
            (Role::Associate, 5_000, 50_000),
            // It refunds what nodes received.
            (Role::OrderRouter, 5_000, 200_000),
            (Role::StoreManager, 50_000, 500_000),
            (Role::CustomerService, 100_000, 1_000_000),
        ];
        let row = |(role, kept_minor, returned_minor)| ((role, None), Limits { kept_minor, returned_minor });
        Self(rows.into_iter().map(row).collect())
    }
}

impl RefundLimits {
    /// The defaults, overridden by rows from the settings.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`], naming the row.
    pub fn with(rows: &[RefundLimitRow]) -> Result<Self, Reject> {
        let mut limits = Self::default();
        let mut given = Vec::with_capacity(rows.len());
        for (n, RefundLimitRow { role, currency, kept_minor, returned_minor }) in rows.iter().enumerate() {
            let wrong =
                |message: String| Reject::new(Reason::InvalidValue, message).field(format!("refund_limits[{n}]"));
            let known = Role::from_word(role).ok_or_else(|| wrong(format!("there is no role {role:?}")))?;
            if *kept_minor < 0 || *returned_minor < 0 {
                return Err(wrong("a limit is below 0".to_owned()));
            }
            let key = (known, *currency);
            if given.contains(&key) {
                return Err(wrong(format!("role {role} has two rows for the same currency")));
            }
            given.push(key);
            limits.0.insert(key, Limits { kept_minor: *kept_minor, returned_minor: *returned_minor });
        }
        Ok(limits)
    }

    /// The highest limit among these roles; `None`: no limit.
    #[must_use]
    pub fn of(&self, roles: &[Role], with_return: bool) -> Option<common::RefundLimit> {
        if roles.iter().any(|role| self.is_unlimited(*role)) {
            return None;
        }
        let highest = |currency| roles.iter().map(|role| self.minor(*role, currency, with_return)).max().unwrap_or(0);
        let mut currencies: Vec<Currency> =
            self.0.keys().filter(|(role, _)| roles.contains(role)).filter_map(|(_, currency)| *currency).collect();
        currencies.sort_unstable();
        currencies.dedup();
        let of_currency = currencies.into_iter().map(|currency| common::Money {
            currency_code: currency.code().to_owned(),
            minor: highest(Some(currency)),
        });
        Some(common::RefundLimit { minor: highest(None), of_currency: of_currency.collect() })
    }

    fn is_unlimited(&self, role: Role) -> bool {
        role == Role::Controller && !self.0.keys().any(|(known, _)| *known == role)
    }

    fn minor(&self, role: Role, currency: Option<Currency>, with_return: bool) -> i64 {
        let limits = self.0.get(&(role, currency)).or_else(|| self.0.get(&(role, None)));
        limits.map_or(0, |limits| limits.minor(with_return))
    }

    /// Names the roles that may approve a refund of `minor` minor units as its second person.
    #[must_use]
    pub fn approvers(&self, minor: i64, currency_code: &str, with_return: bool) -> String {
        let currency = Currency::new(currency_code).ok();
        let covers = |role: &&Role| self.is_unlimited(**role) || self.minor(**role, currency, with_return) >= minor;
        let approvers = APPROVERS.iter().filter(covers).map(|role| role.word()).collect::<Vec<_>>().join(" or ");
        if approvers.is_empty() { "nobody, until a limit is raised in the settings".to_owned() } else { approvers }
    }

    /// Message for a refund above the caller's limit: the limit, and the roles that may approve the refund.
    #[must_use]
    pub fn needs_approval(&self, refund: &LargeRefund<'_>, roles: &[Role]) -> Reject {
        let LargeRefund { refund_id, amount, before_minor, with_return, waits } = refund;
        let shown = |minor| money_text(minor, &amount.currency_code);
        let limit = self.of(roles, *with_return).map_or(0, |limit| limit.minor_in(&amount.currency_code));
        let before = match before_minor {
            0 => String::new(),
            minor => format!(" (after {} of the same order)", shown(*minor)),
        };
        let goods = if *with_return { "goods that came back" } else { "goods that the customer keeps" };
        let sum = before_minor.saturating_add(amount.minor);
        let approvers = self.approvers(sum, &amount.currency_code, *with_return);
        let next = if *waits { "It waits for approval by" } else { "It may be requested by" };
        let message = format!(
            "refund {refund_id} of {}{before} is above your limit: {} of one order for {goods}. {next}: {approvers}",
            shown(amount.minor),
            shown(limit),
        );
        Reject::new(Reason::RefundNeedsApproval, message)
    }
}

/// A refund above the limit of its caller.
#[derive(Clone, Copy, Debug)]
pub struct LargeRefund<'a> {
    /// Refund.
    pub refund_id: &'a str,
    /// Amount.
    pub amount: &'a common::Money,
    /// Refunds of the order that count against the same limit, minor units.
    pub before_minor: i64,
    /// The goods came back.
    pub with_return: bool,
    /// Whether the refund is kept until somebody decides on it.
    pub waits: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(text: &str) -> Result<RefundLimits, Reject> {
        #[derive(Deserialize)]
        struct Settings {
            refund_limits: Vec<RefundLimitRow>,
        }
        RefundLimits::with(&toml::from_str::<Settings>(text).unwrap().refund_limits)
    }

    #[test]
    fn the_highest_limit_of_a_callers_roles_holds_in_each_currency() {
        let rows = "[[refund_limits]]\nrole = \"associate\"\ncurrency = \"JPY\"\nkept_minor = 900000\nreturned_minor = 1\n\
                    [[refund_limits]]\nrole = \"store-manager\"\nkept_minor = 70000\nreturned_minor = 0\n";
        let limits = limits(rows).unwrap();
        let cases = [
            (&[Role::PointOfSale][..], "GBP", false, Some(5_000)),
            (&[Role::PointOfSale], "GBP", true, Some(50_000)),
            (&[Role::Associate], "JPY", false, Some(900_000)),
            (&[Role::Associate], "JPY", true, Some(1)),
            (&[Role::StoreManager, Role::Associate], "GBP", false, Some(70_000)),
            (&[Role::StoreManager, Role::Associate], "JPY", false, Some(900_000)),
            (&[Role::StoreManager, Role::Associate], "GBP", true, Some(50_000)),
            (&[Role::Buyer], "GBP", true, Some(0)),
            (&[], "GBP", true, Some(0)),
            (&[Role::Associate, Role::Controller], "GBP", false, None),
        ];
        for (roles, currency, with_return, expected) in cases {
            let limit = limits.of(roles, with_return).map(|limit| limit.minor_in(currency));
            assert_eq!(limit, expected, "{roles:?} {currency} {with_return}");
        }
    }

    #[test]
    fn a_wrong_row_is_named() {
        for (row, words) in [
            ("role = \"chief\"\nkept_minor = 1\nreturned_minor = 1", "no role \"chief\""),
            ("role = \"associate\"\nkept_minor = -1\nreturned_minor = 1", "below 0"),
        ] {
            let reject = limits(&format!("[[refund_limits]]\n{row}\n")).unwrap_err();
            assert!(reject.message.contains(words) && reject.field == "refund_limits[0]", "{reject}");
        }
        let row = "[[refund_limits]]\nrole = \"associate\"\nkept_minor = 1\nreturned_minor = 1\n";
        assert_eq!(limits(&row.repeat(2)).unwrap_err().field, "refund_limits[1]");
    }

    #[test]
    fn the_caller_reads_the_limit_and_who_may_approve() {
        let refund = |minor, before_minor| {
            let amount = common::Money { currency_code: "GBP".into(), minor };
            let large =
                LargeRefund { refund_id: "r-1", amount: &amount, before_minor, with_return: false, waits: true };
            RefundLimits::default().needs_approval(&large, &[Role::PointOfSale]).message
        };
        let large = refund(500_000, 0);
        assert!(
            large.contains("5000.00 GBP") && large.contains("50.00 GBP") && large.ends_with(": controller"),
            "{large}"
        );
        let second = refund(4_000, 2_000);
        assert!(second.contains("after 20.00 GBP"), "{second}");
        assert!(second.ends_with("store-manager or customer-service or controller"), "{second}");
    }
}

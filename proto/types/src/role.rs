//! Roles of people and systems.

use std::fmt;

use crate::ids::NodeId;

/// The job of a person or a system in the company. No role may do everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// Works at a site: receives, picks, packs, ships, counts, sells.
    Associate,
    /// Responsible for a site: its stock corrections, counts, differences.
    StoreManager,
    /// Plans stock: transfers, floors, replenishment.
    Planner,
    /// Buys: purchase orders, suppliers.
    Buyer,
    /// Keeps the catalog and where items are sold.
    Merchandiser,
    /// Helps customers: orders, cancellations, returns, refunds.
    CustomerService,
    /// Enters suppliers' invoices and payments.
    ApClerk,
    /// Enters customers' payments, and reminds customers of what they owe.
    ArClerk,
    /// Responsible for the books.
    Controller,
    /// Reads the basis of taxes.
    Tax,
    /// Reads everything, changes nothing.
    Auditor,
    /// Looks into losses: counts, adjustments, duplicates.
    LossPrevention,
    /// Runs the machines: members, backups, recovery.
    Operator,
    /// A system that places orders: a web shop, a marketplace's connector.
    OrderRouter,
    /// A till.
    PointOfSale,
}

impl Role {
    /// All of them.
    pub const ALL: [Self; 15] = [
        Self::Associate,
        Self::StoreManager,
        Self::Planner,
        Self::Buyer,
        Self::Merchandiser,
        Self::CustomerService,
        Self::ApClerk,
        Self::ArClerk,
        Self::Controller,
        Self::Tax,
        Self::Auditor,
        Self::LossPrevention,
        Self::Operator,
        Self::OrderRouter,
        Self::PointOfSale,
    ];

    /// The word on command lines and in certificates.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Associate => "associate",
            Self::StoreManager => "store-manager",
            Self::Planner => "planner",
            Self::Buyer => "buyer",
            Self::Merchandiser => "merchandiser",
            Self::CustomerService => "customer-service",
            Self::ApClerk => "ap-clerk",
            Self::ArClerk => "ar-clerk",
            Self::Controller => "controller",
            Self::Tax => "tax",
            Self::Auditor => "auditor",
            Self::LossPrevention => "loss-prevention",
            Self::Operator => "operator",
            Self::OrderRouter => "order-router",
            Self::PointOfSale => "point-of-sale",
        }
    }

    /// Reads the word.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.word() == word)
    }

    /// Parses a role from its word, or from the form in which exceptions name their owner: `store-manager`, `store manager`, `AP clerk`.
    #[must_use]
    pub fn named(text: &str) -> Option<Self> {
        Self::from_word(&text.trim().to_lowercase().replace(' ', "-"))
    }

    /// Whether the role can be granted for a single node.
    #[must_use]
    pub fn is_of_a_site(self) -> bool {
        matches!(self, Self::Associate | Self::StoreManager | Self::LossPrevention | Self::PointOfSale)
    }
}

/// A role granted at one node or at all nodes. Written as `store-manager` or `store-manager@store-1`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RoleGrant {
    /// Role.
    pub role: Role,
    /// The node at which the role applies; `None`: everywhere.
    pub node: Option<NodeId>,
}

impl RoleGrant {
    /// Parses `ROLE` or `ROLE@NODE`. The second form is for site roles only.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text.split_once('@') {
            None => Some(Self { role: Role::from_word(text)?, node: None }),
            Some((word, node)) => {
                let role = Role::from_word(word).filter(|role| role.is_of_a_site())?;
                Some(Self { role, node: Some(NodeId::new(node).ok()?) })
            }
        }
    }
}

impl fmt::Display for RoleGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.role.word())?;
        self.node.as_ref().map_or(Ok(()), |node| write!(f, "@{node}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grants_are_read_as_they_are_written() {
        for role in Role::ALL {
            let everywhere = RoleGrant { role, node: None };
            assert_eq!(RoleGrant::parse(&everywhere.to_string()), Some(everywhere));
            let at_one = RoleGrant { role, node: Some(NodeId::new("store-1").unwrap()) };
            assert_eq!(RoleGrant::parse(&at_one.to_string()), role.is_of_a_site().then_some(at_one));
            // As in certificates, and as exceptions name them.
            for named in [role.word().to_owned(), role.word().replace('-', " ").to_uppercase()] {
                assert_eq!(Role::named(&named), Some(role), "{named}");
            }
        }
        for code in crate::ExceptionCode::ALL {
            assert!(Role::named(code.owner_role()).is_some(), "{} is for nobody that there is", code.code());
        }
        for wrong in ["", "chief", "associate@", "associate@no node", "@store-1", "Associate"] {
            assert_eq!(RoleGrant::parse(wrong), None, "{wrong:?}");
        }
    }
}

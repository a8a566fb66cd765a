//! Sales of the books and of imported history together, as comparisons with last year need them.

use stockmesh_office_proto::v1::{SalesFigures, SalesRow};

#[derive(Clone, Copy, Default)]
pub struct Combined {
    pub units: i64,
    pub net_minor: i64,
    pub margin_minor: i64,
    /// Net sales whose cost is known: the base of the margin.
    pub costed_minor: i64,
    /// Part of the net sales that is not in the books.
    pub imported_minor: i64,
    pub has_history: bool,
    orders: i64,
    /// Some history came without order numbers.
    lacks_orders: bool,
}

impl Combined {
    pub fn of(row: &SalesRow) -> Self {
        let (booked, imported) = (row.booked.unwrap_or_default(), row.imported.unwrap_or_default());
        let net_minor = booked.net_minor + imported.net_minor;
        Self {
            units: booked.units_sold + imported.units_sold,
            net_minor,
            margin_minor: booked.margin_minor + imported.margin_minor,
            costed_minor: net_minor - imported.uncosted_minor,
            imported_minor: imported.net_minor,
            has_history: imported != SalesFigures::default(),
            orders: booked.orders + imported.orders,
            lacks_orders: imported.units_sold > 0 && imported.orders == 0,
        }
    }

    pub fn plus(self, other: Self) -> Self {
        Self {
            units: self.units + other.units,
            net_minor: self.net_minor + other.net_minor,
            margin_minor: self.margin_minor + other.margin_minor,
            costed_minor: self.costed_minor + other.costed_minor,
            imported_minor: self.imported_minor + other.imported_minor,
            has_history: self.has_history || other.has_history,
            orders: self.orders + other.orders,
            lacks_orders: self.lacks_orders || other.lacks_orders,
        }
    }

    pub fn orders(self) -> Option<i64> {
        (!self.lacks_orders).then_some(self.orders)
    }

    pub fn margin_ppm(self) -> Option<i64> {
        let ppm = || i128::from(self.margin_minor) * 1_000_000 / i128::from(self.costed_minor);
        (self.costed_minor > 0).then(ppm).and_then(|ppm| i64::try_from(ppm).ok())
    }

    pub fn average_minor(self) -> Option<i64> {
        self.orders().filter(|orders| *orders > 0).map(|orders| (self.net_minor + orders / 2).div_euclid(orders))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_without_costs_or_orders_distorts_neither_margin_nor_average() {
        let figures = SalesFigures { units_sold: 3, net_minor: 1_000, ..SalesFigures::default() };
        let booked = Some(SalesFigures { orders: 2, margin_minor: 400, ..figures });
        let booked = Combined::of(&SalesRow { booked, ..SalesRow::default() });
        let imported = Some(SalesFigures { uncosted_minor: 1_000, ..figures });
        let both = booked.plus(Combined::of(&SalesRow { imported, ..SalesRow::default() }));
        assert_eq!((booked.average_minor(), booked.has_history), (Some(500), false));
        assert_eq!((both.net_minor, both.margin_ppm(), both.average_minor()), (2_000, Some(400_000), None));
    }
}

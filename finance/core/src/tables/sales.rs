//! Orders and till sales, with their lines.

use super::{Keeper, Read};
use crate::records::{Records, Sale, SaleId, SaleLine};
use crate::settings::practice;

pub(crate) trait Sales: Keeper {
    fn sale(&mut self, id: &SaleId) -> Read<Option<Sale>, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.sales.get(id, || store.sale(id))?.cloned())
    }

    fn put_sale(&mut self, id: SaleId, sale: Sale) {
        if sale.is_watched() {
            self.mark_changed_sale(&id);
        }
        self.rows_mut().0.sales.put(id, sale);
    }

    /// Marks a sale whose amounts changed. If it [is watched](Sale::is_watched), the consequences are posted once the current fact is.
    fn mark_changed_sale(&mut self, id: &SaleId) {
        if self.settings().practice >= practice::DESK_BELIEVED {
            self.rows_mut().0.changed_sales.insert(id.clone());
        }
    }

    /// Next marked sale. Each is returned once.
    fn next_changed_sale(&mut self) -> Option<SaleId> {
        self.rows_mut().0.changed_sales.pop_first()
    }

    /// Writes a sale with new lines: its first lines, or lines added later.
    fn add_lines(&mut self, id: &SaleId, mut sale: Sale, lines: Vec<(u32, SaleLine)>) {
        for (number, line) in lines {
            sale.lines.push(number);
            self.put_sale_line(id.clone(), number, line);
        }
        self.put_sale(id.clone(), sale);
    }

    fn sale_line(&mut self, sale: &SaleId, line: u32) -> Read<Option<SaleLine>, Self> {
        let (rows, store) = self.rows_mut();
        let key = (sale.clone(), line);
        Ok(rows.sale_lines.get(&key, || store.sale_line(&key))?.cloned())
    }

    /// All lines of a sale, in its order.
    fn sale_lines(&mut self, id: &SaleId, sale: &Sale) -> Read<Vec<SaleLine>, Self> {
        let mut lines = Vec::with_capacity(sale.lines.len());
        for number in &sale.lines {
            lines.extend(self.sale_line(id, *number)?);
        }
        Ok(lines)
    }

    fn put_sale_line(&mut self, sale: SaleId, line: u32, record: SaleLine) {
        // Most sales have no desk, and their head is cached.
        if self.rows().0.sales.cached(&sale).is_none_or(Sale::is_watched) {
            self.mark_changed_sale(&sale);
        }
        self.rows_mut().0.sale_lines.put((sale, line), record);
    }
}

//! Debts to suppliers: purchase orders' lines, receipts, invoices.

use super::rows::{office_keys, read, write};
use super::{Keeper, Read};
use crate::records::{
    Invoice, OrderedFrom, Payee, PurchaseLine, Receipt, Slice, Supplier, invoice_key, note_waiting, ordered_from_key,
    payee_key, purchase_line_key, receipt_slices_key, supplier_key,
};

pub(crate) trait Suppliers: Keeper {
    fn purchase_line(&mut self, key: &str) -> Read<Option<PurchaseLine>, Self> {
        read(self, key)
    }

    fn put_purchase_line(&mut self, line: PurchaseLine) {
        let PurchaseLine { entity, purchase_order, line: number, stock_key, currency, .. } = &line;
        write(self, purchase_line_key(entity, purchase_order, *number, stock_key, *currency), line);
    }

    /// Records under a prefix of keys: the lines of one purchase order line number, whatever their stock key.
    fn purchase_lines_from(&mut self, prefix: &str) -> Read<Vec<PurchaseLine>, Self> {
        office_keys(self, prefix)?.iter().filter_map(|key| read(self, key).transpose()).collect()
    }

    /// The slices of a purchase order line with their ids, oldest first. Only the site of its newest slice is searched.
    fn slices_of(&mut self, line: &PurchaseLine) -> Read<Vec<(String, Slice)>, Self> {
        let (Some((cell, _)), Some(last)) = (line.last.rsplit_once(':'), read::<Slice, _>(self, &line.last)?) else {
            return Ok(Vec::new());
        };
        let mut found = Vec::new();
        for id in office_keys(self, &format!("{cell}:"))? {
            let slice = read(self, &id)?.filter(|slice: &Slice| slice.purchase_line == last.purchase_line);
            found.extend(slice.map(|slice| (id, slice)));
        }
        found.sort_by_key(|(_, slice)| slice.layer);
        Ok(found)
    }

    /// The supplier of a purchase order, if the coordinator has named it.
    fn ordered_from(&mut self, purchase_order: &str) -> Read<Option<OrderedFrom>, Self> {
        read(self, &ordered_from_key(purchase_order))
    }

    fn put_ordered_from(&mut self, purchase_order: &str, record: OrderedFrom) {
        write(self, ordered_from_key(purchase_order), record);
    }

    /// The slices of a receipt, and the bills that wait for it.
    fn receipt(&mut self, node: &str, receipt_id: &str) -> Read<Receipt, Self> {
        Ok(read(self, &receipt_slices_key(node, receipt_id))?.unwrap_or_default())
    }

    /// Notes the slices of a receipt, so that later bills find them.
    fn note_slices(&mut self, node: &str, receipt_id: &str, slices: Vec<String>) -> Read<(), Self> {
        let mut receipt = self.receipt(node, receipt_id)?;
        receipt.slices.extend(slices);
        write(self, receipt_slices_key(node, receipt_id), receipt);
        Ok(())
    }

    /// Records on a receipt whether an invoice waits for it.
    fn wait_for_receipt(&mut self, node: &str, receipt_id: &str, invoice_id: &str, waits: bool) -> Read<(), Self> {
        let mut receipt = self.receipt(node, receipt_id)?;
        if note_waiting(&mut receipt.waiting, invoice_id, waits) {
            write(self, receipt_slices_key(node, receipt_id), receipt);
        }
        Ok(())
    }

    fn invoice(&mut self, invoice_id: &str) -> Read<Option<Invoice>, Self> {
        read(self, &invoice_key(invoice_id))
    }

    fn put_invoice(&mut self, invoice: Invoice) {
        write(self, invoice_key(&invoice.invoice_id), invoice);
    }

    /// The record under a name itself, even if the name was merged into another supplier.
    fn payee_record(&mut self, name: &str) -> Read<Option<Payee>, Self> {
        read(self, &payee_key(name))
    }

    /// The supplier that a name stands for.
    fn payee(&mut self, name: &str) -> Read<Payee, Self> {
        Payee::resolve(name, |name| self.payee_record(name))
    }

    fn put_payee(&mut self, payee: Payee) {
        write(self, payee_key(&payee.supplier), payee);
    }

    /// A supplier's last invoices.
    fn supplier(&mut self, supplier: &str) -> Read<Supplier, Self> {
        Ok(read(self, &supplier_key(supplier))?.unwrap_or_default())
    }

    fn put_supplier(&mut self, supplier: &str, record: Supplier) {
        write(self, supplier_key(supplier), record);
    }
}

//! Documents that are on no bank statement yet, and unmatched statement lines.

use stockmesh_finance_core::records::{OfficeRecord, Statement};
use stockmesh_finance_core::unbanked::{MOST_DAYS, Unbanked};

use super::bank::{BankDocument, BankKey};
use super::values::StoreError;
use super::{Among, Reader};

/// Most documents of one account that are compared with its lines, latest first.
const COMPARED: usize = 20_000;

/// Position of a statement in the list: its number and its id.
type Place = (u64, String);

impl Reader {
    /// Payments, payouts, vouchers and exchanges that are on no statement of the account, and are dated near this statement; and unpaid VAT returns.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn unbanked_near(&self, statement: &Statement) -> Result<Vec<Unbanked>, StoreError> {
        let Statement { entity, bank, currency, from_date, to_date, .. } = statement;
        let key = BankKey { entity: entity.to_string(), bank: bank.clone(), currency: currency.to_string() };
        let near = from_date.days() - MOST_DAYS..=to_date.days() + MOST_DAYS;
        let documents = self.bank_documents(&key, None)?.into_iter().filter(|one| near.contains(&one.date.days()));
        let unbanked =
            |BankDocument { kind, id, party, date, amount_minor }| Unbanked { kind, id, party, date, amount_minor };
        let mut found: Vec<Unbanked> = documents.take(COMPARED).map(unbanked).collect();
        for (filed, open_minor) in self.vat_returns(entity.as_str())? {
            if open_minor != 0 && filed.currency == *currency {
                let due = filed.scheme.due_date(&filed.country, filed.to).unwrap_or(filed.filed_on);
                // A debt may be paid late: its day is no reason to leave it out.
                let (party, date) = (if filed.country == "GB" { "HMRC" } else { "" }, due.clamp(*from_date, *to_date));
                found.push(Unbanked {
                    kind: "VAT return".to_owned(),
                    id: filed.id(),
                    party: party.to_owned(),
                    date,
                    amount_minor: -open_minor,
                });
            }
        }
        Ok(found)
    }

    /// The first statement after a position that has unresolved lines, with its position.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open_statement(&self, after: &Place) -> Result<Option<(Place, Statement)>, StoreError> {
        let page = self.office_list("statement", after, 1, &Among::Open)?;
        let next = page.rows.into_iter().next();
        Ok(next.and_then(|row| match row.record {
            OfficeRecord::Statement(statement) => Some(((row.seq, row.id), statement)),
            _ => None,
        }))
    }
}

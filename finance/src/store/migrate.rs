//! Atomically migrates files of earlier formats to the current format when the service opens them.

use rusqlite::Connection;

use super::check::check_whole;
use super::values::{FORMAT, StoreError};

/// The oldest format that can be read.
pub(super) const OLDEST: i64 = 2;

/// Format 3 archives the raw feeds, and records goods that are held, set aside or in transit. Earlier facts have no copy, so the archive begins at
/// each feed's current position.
const TO_3: &str = "\
ALTER TABLE feed ADD COLUMN archive_base_seq INTEGER NOT NULL DEFAULT 0;
ALTER TABLE feed ADD COLUMN archive_base_hash BLOB NOT NULL \
DEFAULT x'0000000000000000000000000000000000000000000000000000000000000000';
ALTER TABLE feed ADD COLUMN archived_bytes INTEGER NOT NULL DEFAULT 0;
UPDATE feed SET archive_base_seq = seq, archive_base_hash = hash;
ALTER TABLE stock ADD COLUMN held_quantity INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stock ADD COLUMN held_value_minor INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stock ADD COLUMN set_aside_quantity INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stock ADD COLUMN set_aside_value_minor INTEGER NOT NULL DEFAULT 0;
DROP VIEW stock_value;
CREATE VIEW stock_value AS
SELECT node, item, grade, owner, shelf_life_class, currency, quantity, value_minor, pending_quantity,
       pending_value_minor, unreceived_quantity, unreceived_value_minor, held_quantity, held_value_minor,
       set_aside_quantity, set_aside_value_minor
FROM stock;
";

/// Format 4 adds office documents, and balances by period derived from the entries.
const TO_4: &str = "\
ALTER TABLE meta ADD COLUMN closed TEXT NOT NULL DEFAULT '{}';
ALTER TABLE entry ADD COLUMN late_for TEXT NOT NULL DEFAULT '';
DROP VIEW journal;
";

/// Fills the balances of periods from the entries.
const PERIODS: &str = "\
INSERT INTO account_period (account, period, debit_minor, credit_minor)
SELECT posting.account, substr(entry.posting_date, 1, 7), sum(max(posting.amount_minor, 0)),
       sum(max(-posting.amount_minor, 0))
FROM posting JOIN entry ON entry.number = posting.entry GROUP BY 1, 2;
";

/// Format 5: fills the tax ledger from the entries. Taxable amounts of lines with several taxes are missing, because earlier postings did not record
/// them.
const TAXES: &str = "\
INSERT INTO tax_period
SELECT entity, currency, period, kind, jurisdiction, rate_ppm, channel, sum(base_minor), sum(tax_minor), sum(lines)
FROM (
    SELECT entry.entity, entry.currency, substr(entry.posting_date, 1, 7) AS period,
           CASE
               WHEN account.name LIKE 'Liabilities:OutputVat:%' THEN 'prepayments'
               WHEN account.name LIKE 'Assets:InputTax:%' THEN iif(jurisdiction = '', 'input-adjustments', 'purchases')
               WHEN account.name LIKE 'Liabilities:TaxPayable:%' AND jurisdiction = '' THEN 'output-adjustments'
               WHEN amount_minor < 0 AND account.name NOT LIKE 'Income:Discounts:%' THEN 'supplies'
               WHEN amount_minor > 0 AND account.name LIKE 'Income:Discounts:%' THEN 'supplies'
               ELSE 'returns'
           END AS kind,
           iif(jurisdiction = '' AND account.name NOT LIKE 'Income:%',
               replace(replace(replace(account.name, 'Liabilities:TaxPayable:', ''), 'Assets:InputTax:', ''),
                       'Liabilities:OutputVat:', ''), jurisdiction) AS jurisdiction,
           tax_rate_ppm AS rate_ppm,
           iif(jurisdiction = '' AND account.name NOT LIKE 'Income:%', '', channel) AS channel,
           iif(account.name LIKE 'Income:%', -amount_minor, 0) AS base_minor,
           CASE
               WHEN account.name LIKE 'Income:%' THEN 0
               WHEN account.name LIKE 'Assets:InputTax:%' THEN amount_minor
               ELSE -amount_minor
           END AS tax_minor,
           iif(account.name LIKE 'Income:%', 1, 0) AS lines
    FROM posting JOIN entry ON entry.number = posting.entry JOIN account ON account.id = posting.account
    WHERE account.name LIKE 'Liabilities:TaxPayable:%' OR account.name LIKE 'Liabilities:OutputVat:%'
       OR account.name LIKE 'Assets:InputTax:%'
       OR (jurisdiction <> '' AND (account.name LIKE 'Income:Sales%' OR account.name LIKE 'Income:Discounts:%'
                                   OR account.name LIKE 'Income:RestockingFees:%'))
) GROUP BY 1, 2, 3, 4, 5, 6, 7;
";

/// Fills the open items from the entries. An item is open since its first entry.
const OPEN_ITEMS: &str = "\
INSERT INTO open_item (account, order_id, since, amount_minor)
SELECT posting.account, posting.order_id, min(entry.posting_date), sum(amount_minor)
FROM account JOIN posting ON posting.account = account.id JOIN entry ON entry.number = posting.entry
WHERE order_id <> '' AND account.name IN ('Assets:PspClearing', 'Assets:AccountsReceivable', 'Assets:CouponReceivable',
                                          'Liabilities:CustomerDeposits', 'Liabilities:RefundsPayable')
GROUP BY 1, 2 HAVING sum(amount_minor) <> 0;
";

pub(super) fn migrate(connection: &Connection, from: i64) -> Result<(), StoreError> {
    let transaction = connection.unchecked_transaction()?;
    if from < 3 {
        transaction.execute_batch(TO_3)?;
        transaction.execute_batch(include_str!("schema_3.sql"))?;
    }
    if from < 4 {
        transaction.execute_batch(TO_4)?;
        transaction.execute_batch(include_str!("schema_4.sql"))?;
        transaction.execute_batch(PERIODS)?;
    }
    if from < 5 {
        transaction.execute_batch(include_str!("schema_5.sql"))?;
        transaction.execute_batch(TAXES)?;
        transaction.execute_batch(OPEN_ITEMS)?;
    }
    transaction.pragma_update(None, "user_version", FORMAT)?;
    // A damaged file stays as it was.
    check_whole(&transaction)?;
    transaction.commit()?;
    tracing::info!(from, to = FORMAT, "the books' file has the present format now");
    Ok(())
}

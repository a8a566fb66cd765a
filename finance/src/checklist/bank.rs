//! The checks of a close that compare the books with the bank. They apply once an entity has imported a statement.

use std::collections::BTreeSet;

use stockmesh_finance_core::accounts::{Role, chart_line};
use stockmesh_types::BusinessDate;

use super::{Checked, item, shown};
use crate::bank::{accounts, site_balances};
use crate::money::decimal_of;
use crate::store::{OpenItem, Reader, StoreError};

/// Cash is banked less often than cards are paid out.
const CASH_DAYS: i64 = 35;

pub(super) fn items(reader: &Reader, entity: &str, until: BusinessDate) -> Result<[Checked; 2], StoreError> {
    let (terms, before) = (reader.present_settings()?.settlement, |days: i64| until.plus_days(-days));
    let (mut differences, mut notes, mut old, mut currencies) = (Vec::new(), Vec::new(), Vec::new(), BTreeSet::new());
    for account in accounts(reader)?.into_iter().filter(|account| account.key.entity == entity) {
        let (key, balance) = (&account.key, &account.balance);
        let Some(last) = account.statements.last().filter(|_| account.statements[0].from_date <= until) else {
            continue;
        };
        let fault = |what: String, amount_minor| OpenItem { what, amount_minor, currency: key.currency.clone() };
        for (what, minor) in [
            ("its first statement opens with another balance than the books", balance.opening_difference_minor),
            ("the statement and the books differ by an amount that nothing explains", balance.unexplained_minor),
        ] {
            differences.extend((minor != 0).then(|| fault(format!("bank account {}: {what}", key.bank), minor)));
        }
        // A file ends with its last line, which may lie a few days before the month's end.
        if last.to_date < before(terms.bank_days.into()) && (last.closing_minor, balance.books_minor) != (0, 0) {
            let what = format!("bank account {}: its statements end on {}", key.bank, last.to_date);
            differences.push(OpenItem { what, amount_minor: 0, currency: String::new() });
        }
        let [stated, booked] = [last.closing_minor, balance.books_minor].map(|minor| decimal_of(minor, &key.currency));
        notes.push(format!(
            "bank account {}: {stated} {code} on the statement, {booked} {code} in the books",
            key.bank,
            code = key.currency
        ));
        if !currencies.insert(key.currency.clone()) {
            continue;
        }
        let card_days = terms.payout_days.into();
        for (role, what, days) in
            [(Role::CardClearing, "card takings", card_days), (Role::CashClearing, "cash", CASH_DAYS)]
        {
            for (site, name, minor) in site_balances(reader, key, role)? {
                // The oldest money leaves first, so a float counts as recent while a store trades.
                let recent: i64 =
                    reader.takings_by_day(key, &name, before(days))?.iter().map(|(_, minor)| minor.max(&0)).sum();
                old.extend((minor > recent).then(|| {
                    fault(format!("{what} of {site} from before {} not banked", before(days)), minor - recent)
                }));
            }
        }
        for (order, minor, since) in reader.orders_open_on(key, chart_line(Role::TransferClearing).name)? {
            let what =
                format!("the bank transfer for order {order} is on either the order or a statement, not on both");
            old.extend((since <= before(terms.bank_days.into())).then(|| fault(what, minor)));
        }
    }
    Ok([item("BANK_BALANCE", shown(differences), notes), item("UNBANKED", shown(old), Vec::new())])
}

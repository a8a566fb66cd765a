//! The checklist of a period close, computed from one snapshot of the books. Each item shows pass or fail, the difference, and any late participants
//! (those whose feed has not passed the period's end). No date is entered by hand.
//!
//! Sub-ledgers have no history, so they are compared with their accounts as of now. The trial balance is as of the period's end.

mod accounts;
mod bank;
mod vat;

use stockmesh_finance_core::accounts::{Role, chart_line, is_control};
use stockmesh_finance_core::open_items::OPEN_ITEM_ACCOUNTS;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::{Accrual, Close, CloseState, OfficeRecord, close_key};
use stockmesh_finance_core::vat::Scheme;
use stockmesh_proto::feed::v1::{CloseItem, CloseOutcome, ClosingBalance, PeriodHardClosed};
use stockmesh_types::{BusinessDate, LegalEntity};

use crate::money::decimal_of;
use crate::store::{Amounts, LastDay, OpenItem, Reader, StoreError, TaxAccount};
use crate::tax_report::{RowKey, TaxReport, Treatment, tax_report};
use crate::vat_return::visit_untaxed;

/// The close keeps its details for ever, and a shop that states no tax has one for each order.
const MAX_UNTAXED_SHOWN: usize = 100;

/// State of a period, as a close would freeze it now.
#[derive(Clone, Debug)]
pub struct Checklist {
    /// The period's close state.
    pub state: CloseState,
    /// The period's close; `None` if it has not been started.
    pub close: Option<Close>,
    /// Items, trial balance and ledger position.
    pub draft: PeriodHardClosed,
    /// For each item of the draft, in order: the number of faults, and the sum of their absolute amounts.
    pub faults: Vec<(usize, Amounts)>,
}

/// A fault described for people, with its amount if it has one.
struct Fault {
    text: String,
    amount: Option<(String, i64)>,
}

impl From<String> for Fault {
    fn from(text: String) -> Self {
        Self { text, amount: None }
    }
}

/// An item of the checklist with the figures of its faults.
struct Checked {
    item: CloseItem,
    faults: (usize, Amounts),
}

fn item<F: Into<Fault>>(name: &str, faults: Vec<F>, notes: Vec<String>) -> Checked {
    let faults: Vec<Fault> = faults.into_iter().map(Into::into).collect();
    let outcome = if faults.is_empty() { CloseOutcome::Pass } else { CloseOutcome::Fail };
    let mut amounts = Amounts::new();
    for (currency, minor) in faults.iter().filter_map(|fault| fault.amount.as_ref()) {
        *amounts.entry(currency.clone()).or_default() += minor.saturating_abs();
    }
    let count = faults.len();
    let item = CloseItem {
        item: name.to_owned(),
        outcome: outcome.into(),
        details: faults.into_iter().map(|fault| fault.text).chain(notes).collect(),
        ..CloseItem::default()
    };
    Checked { item, faults: (count, amounts) }
}

fn shown(open: Vec<OpenItem>) -> Vec<Fault> {
    open.into_iter()
        .map(|OpenItem { what, amount_minor, currency }| {
            if currency.is_empty() {
                what.into()
            } else {
                let text = format!("{what}: {} {currency}", decimal_of(amount_minor, &currency));
                Fault { text, amount: Some((currency, amount_minor)) }
            }
        })
        .collect()
}

/// Compares a sub-ledger with its account, which has a credit balance.
fn tied(records: &Amounts, account: &Amounts, what: &str) -> (Vec<Fault>, Vec<String>) {
    let (mut faults, mut notes) = (Vec::new(), Vec::new());
    let currencies: std::collections::BTreeSet<_> = records.keys().chain(account.keys()).collect();
    for currency in currencies {
        let of = |amounts: &Amounts| amounts.get(currency).copied().unwrap_or(0);
        let (records, account) = (of(records), -of(account));
        let amount = |minor| decimal_of(minor, currency);
        if records == account {
            notes.push(format!("{what}: {} {currency}, as the account says", amount(account)));
        } else {
            let difference = amount(account - records);
            notes.push(format!("{what}: {} {currency}", amount(records)));
            let text = format!("the account has {} {currency}, {difference} more than {what}", amount(account));
            faults.push(Fault { text, amount: Some((currency.clone(), account - records)) });
        }
    }
    (faults, notes)
}

/// Whether a feed has passed the end of a period. Either its writer marked the period complete, or a fact of a later day has arrived.
fn cut_off(last: &LastDay, period: Period) -> Result<String, String> {
    let LastDay { participant, day, marked, clock_ahead } = last;
    let clock = if *clock_ahead { "; its clock is ahead" } else { "" };
    match (marked, day) {
        (Some(marked), _) if *marked >= period.last_day() => Ok(format!("{participant} has ended {marked}{clock}")),
        (_, Some(day)) if *day > period.last_day() => Ok(format!("{participant} has come to {day}{clock}")),
        (_, Some(day)) => Err(format!(
            "{participant} is late: its last fact is of {day}, and nothing says that no more of {period} is to come{clock}"
        )),
        (_, None) => Err(format!("{participant} is late: it has sent nothing")),
    }
}

/// Late participants are faults, unless an accrual covers them.
fn cut_off_item(
    reader: &Reader,
    participants: &[String],
    close: Option<&Close>,
    period: Period,
) -> Result<Checked, StoreError> {
    let accruals = close.map(|close| close.accruals.as_slice()).unwrap_or_default();
    let (mut late, mut came) = (Vec::new(), Vec::new());
    for participant in participants {
        let accrual = accruals.iter().find(|accrual| accrual.participant == *participant);
        match (cut_off(&reader.last_day(participant)?, period), accrual) {
            (Ok(note), _) => came.push(note),
            (Err(_), Some(Accrual { journal_id, by, reason, .. })) => {
                came.push(format!(
                    "{participant} is left behind: journal {journal_id} accrues it, signed by {by}: {reason}"
                ));
            }
            (Err(fault), None) => late.push(fault),
        }
    }
    Ok(item("CUT_OFF", late, came))
}

/// The tax ledger must equal the accounts, and every output tax must equal its rate times its base.
fn tax_item(reader: &Reader, entity: &str, period: Period) -> Result<Checked, StoreError> {
    let (mut faults, mut notes) = (Vec::new(), Vec::new());
    for TaxAccount { account, currency, balance_minor, ledger_minor } in reader.tax_accounts(entity, period)? {
        if balance_minor != ledger_minor {
            let [has, says] = [balance_minor, ledger_minor].map(|minor| decimal_of(minor, &currency));
            faults.push(format!("{account} has {has} {currency}, the tax report {says}"));
        }
    }
    // The report drops the bases of tax that is due on purchases.
    let ledger = TaxReport::of(&reader.taxes(entity, period, period)?, &reader.present_settings()?);
    for (RowKey { currency, jurisdiction, rate_ppm, treatment, .. }, row) in &ledger.rows {
        for (what, sums) in [("supplies", row.supplies), ("returns", row.returns)] {
            // The base of an earlier release's postings may not be known.
            let beyond = if sums.lines == 0 { 0 } else { sums.beyond_rounding(*rate_ppm) };
            if *treatment == Treatment::Taxed && beyond != 0 {
                let [tax, base, beyond] =
                    [sums.tax_minor, sums.base_minor, beyond].map(|minor| decimal_of(minor, currency));
                let rate = rust_decimal::Decimal::new(i64::from(*rate_ppm), 4).normalize();
                faults.push(format!(
                    "{what} in {jurisdiction} at {rate} %: the tax on {base} {currency} is {tax}, off by {beyond}"
                ));
            }
        }
    }
    for ((_, currency, jurisdiction), total) in &tax_report(reader, entity, period, period)?.totals {
        let [output, input, owed] =
            [total.output_minor, total.input_minor, total.owed_minor()].map(|minor| decimal_of(minor, currency));
        notes.push(format!("{jurisdiction}: output tax {output} less input tax {input} is {owed} {currency} to remit"));
    }
    Ok(item("TAX", faults, notes))
}

/// A business with a VAT number may sell without any tax only abroad.
fn untaxed_item(reader: &Reader, entity: &LegalEntity, period: Period) -> Result<Checked, StoreError> {
    let settings = reader.present_settings()?;
    let has_returns = settings.country_of(entity.as_str()).is_some_and(|own| !Scheme::all_of(own).is_empty());
    let mut sales = std::collections::BTreeMap::<(String, String), i64>::new();
    if has_returns && settings.invoicing.get(entity).is_some_and(|issuer| !issuer.party.vat_id.is_empty()) {
        visit_untaxed(reader, entity.as_str(), (period, period), |stored| {
            *sales.entry((stored.line.order_id, stored.currency.to_string())).or_default() += stored.base_minor;
        })?;
    }
    let open = sales.into_iter().filter(|(_, minor)| *minor > 0).map(|((order_id, currency), amount_minor)| {
        let what = if order_id.is_empty() {
            "sales state no tax".to_owned()
        } else {
            format!("order {order_id} states no tax")
        };
        OpenItem { what, amount_minor, currency }
    });
    let mut checked = item("UNTAXED_SALES", shown(open.collect()), Vec::new());
    checked.item.details.truncate(MAX_UNTAXED_SHOWN);
    Ok(checked)
}

/// Balances of accounts that are cleared order by order must belong to orders.
fn open_orders_item(reader: &Reader, entity: &str) -> Result<Checked, StoreError> {
    let (mut faults, mut notes) = (Vec::new(), Vec::new());
    for role in OPEN_ITEM_ACCOUNTS {
        let name = account(role);
        let open = reader.open_by_order(entity, name)?;
        for (currency, minor) in reader.balance_of(entity, name)? {
            let (orders, by_order) = open.get(&currency).copied().unwrap_or_default();
            let amount = |minor| decimal_of(minor, &currency);
            if minor == by_order {
                notes.push(format!("{name}: {} {currency} of {orders} orders", amount(minor)));
            } else {
                let text = format!(
                    "{name} has {} {currency}, its {orders} open orders {}: {} belongs to no order",
                    amount(minor),
                    amount(by_order),
                    amount(minor - by_order)
                );
                // People may post to accounts without a sub-ledger, and see the balance here.
                if is_control(role) { faults.push(text) } else { notes.push(text) }
            }
        }
    }
    Ok(item("OPEN_ORDERS", faults, notes))
}

/// No voucher may wait for approval, and records of vouchers must equal their accounts.
fn vouchers_item(reader: &Reader, entity: &str, until: BusinessDate) -> Result<Checked, StoreError> {
    let (mut faults, mut notes) = (shown(reader.pending_vouchers(entity, until)?), Vec::new());
    for (role, kind, what) in [
        (Role::RefundLiability, "returns-pool", "returns expected"),
        (Role::GiftCards, "gift-cards", "gift cards"),
        (Role::LoyaltyPoints, "loyalty", "loyalty points"),
    ] {
        let held = reader.balance_of(entity, account(role))?;
        let (wrong, right) = tied(&reader.estimate_records(entity, kind)?, &held, what);
        faults.extend(wrong);
        notes.extend(right);
    }
    Ok(item("VOUCHERS", faults, notes))
}

fn account(role: Role) -> &'static str {
    chart_line(role).name
}

/// Computes the checklist of a period.
///
/// # Errors
/// See [`StoreError`].
pub fn checklist(reader: &Reader, entity: &LegalEntity, period: Period) -> Result<Checklist, StoreError> {
    let (name, until) = (entity.as_str(), period.last_day());
    let nodes = reader.nodes_of(name)?;
    let mut participants: Vec<String> = nodes.iter().map(|node| format!("node/{node}")).collect();
    participants.extend(reader.participants("coordinator")?);
    let close = match reader.office(&close_key(entity, period))? {
        Some(OfficeRecord::Close(close)) => Some(close),
        _ => None,
    };
    let mut items = vec![cut_off_item(reader, &participants, close.as_ref(), period)?];
    let tellers: Vec<String> = participants.into_iter().chain(reader.participants("desk")?).collect();
    items.push(item("SUSPENSE", shown(reader.waiting_facts(&tellers, until)?), Vec::new()));
    items.push(item(
        "STOCK",
        shown(reader.stock_faults(&nodes)?),
        vec!["layers are compared, node by node".to_owned()],
    ));
    items.push(item("UNRECEIVED", shown(reader.unreceived_stock(name)?), Vec::new()));
    let markup = reader.balance_of(name, account(Role::IntercompanyMarkup))?;
    let (faults, notes) = tied(&reader.group_stock_records(name)?, &markup, "markup of goods bought within the group");
    items.push(item("INTERCOMPANY", faults, notes));
    let grni = reader.balance_of(name, account(Role::Grni))?;
    let settings = reader.present_settings()?;
    let due = |days: u32| until.plus_days(-i64::from(days));
    let (mut faults, notes) = tied(&reader.grni_records(name)?, &grni, "goods received and not invoiced");
    faults.extend(shown(reader.overdue_receipts(name, due(settings.payables.invoice_days))?));
    let accrued = reader.balance_of(name, account(Role::LandedCostAccrual))?;
    let (wrong, right) = tied(&reader.expected_cost_records(name)?, &accrued, "landed costs expected and not billed");
    faults.extend(wrong);
    faults.extend(shown(reader.overdue_costs(name, due(settings.payables.invoice_days))?));
    items.push(item("GRNI", faults, notes.into_iter().chain(right).collect()));
    let consigned = reader.balance_of(name, account(Role::ConsignmentPayable))?;
    let (mut faults, notes) =
        tied(&reader.consigned_records(name)?, &consigned, "suppliers' goods that were sold and not billed");
    faults.extend(shown(reader.overdue_consigned(name, due(settings.payables.invoice_days))?));
    items.push(item("CONSIGNMENT", faults, notes));
    items.push(item("INVOICES", shown(reader.blocked_invoices(name, until)?), Vec::new()));
    items.push(accounts::receivables(reader, name)?);
    let payable = reader.balance_of(name, account(Role::AccountsPayable))?;
    let (faults, notes) = tied(&reader.payable_records(name)?, &payable, "posted invoices to pay");
    items.push(item("PAYABLES", faults, notes));
    items.push(item("PAYMENTS", shown(reader.pending_payments(name, until)?), Vec::new()));
    let difference = reader.balance_of(name, account(Role::SettlementDifferences))?;
    let (mut faults, notes) = tied(&reader.payout_records(name)?, &difference, "exceptions of payouts");
    faults.extend(shown(reader.payout_exceptions(name, until)?));
    for role in [Role::PspClearing, Role::PaymentsInTransit] {
        faults.extend(shown(reader.overdue_orders(name, role, due(settings.settlement.payout_days))?));
    }
    items.push(item("PAYOUTS", faults, notes));
    items.push(item("PROVIDER_CLEARING", shown(reader.provider_faults(name)?), Vec::new()));
    items.push(item("REFUNDS_PAYABLE", shown(reader.refunds_payable_faults(name)?), Vec::new()));
    items.push(item("GIFT_CARDS", shown(reader.gift_card_faults(name)?), Vec::new()));
    items.push(item("CASH", shown(reader.order_cash_faults(&nodes, period)?), Vec::new()));
    let mut faults = shown(reader.bank_exceptions(name, until)?);
    faults.extend(shown(reader.unbanked(name, due(settings.settlement.bank_days))?));
    items.push(item("BANK", faults, Vec::new()));
    items.extend(bank::items(reader, name, until)?);
    items.push(open_orders_item(reader, name)?);
    items.push(tax_item(reader, name, period)?);
    items
        .push(crate::tax_sales::compare(reader, name, period).map(|(faults, notes)| item("TAX_SALES", faults, notes))?);
    items.push(untaxed_item(reader, entity, period)?);
    items.push(vat::check(reader, name, period)?);
    let mut faults = shown(reader.pending_journals(name, until)?);
    faults.extend(reader.journal_faults(name)?.into_iter().map(Fault::from));
    items.push(item(
        "JOURNALS",
        faults,
        vec![format!("{} journals, numbered without a gap", reader.journal_count(name)?)],
    ));
    items.push(vouchers_item(reader, name, until)?);
    items.push(accounts::clearing(reader, name, period)?);
    let balances: Vec<_> = reader
        .closing_balances(name, period)?
        .into_iter()
        .map(|(account, currency_code, balance_minor)| ClosingBalance { account, currency_code, balance_minor })
        .collect();
    let mut sums = Amounts::new();
    for balance in &balances {
        *sums.entry(balance.currency_code.clone()).or_default() += balance.balance_minor;
    }
    let faults = sums.into_iter().filter(|(_, minor)| *minor != 0);
    let faults =
        faults.map(|(currency, minor)| format!("debits less credits: {} {currency}", decimal_of(minor, &currency)));
    let notes = vec![format!("{} accounts at {until}", balances.len())];
    items.push(item("TRIAL_BALANCE", faults.collect::<Vec<_>>(), notes));

    let (mut items, faults): (Vec<CloseItem>, Vec<_>) = items.into_iter().map(|one| (one.item, one.faults)).unzip();
    for waiver in close.iter().flat_map(|close| &close.waivers) {
        let failing = |item: &&mut CloseItem| item.item == waiver.item && item.outcome() == CloseOutcome::Fail;
        if let Some(item) = items.iter_mut().find(failing) {
            item.set_outcome(CloseOutcome::Waived);
            item.waived_by.clone_from(&waiver.by);
            item.waiver_reason.clone_from(&waiver.reason);
        }
    }
    let head = reader.place()?.meta.head;
    let draft = PeriodHardClosed {
        entity: entity.to_string(),
        period: period.to_string(),
        items,
        balances,
        ledger_number: head.number,
        ledger_hash: head.hash.0.to_vec(),
    };
    Ok(Checklist { state: close.as_ref().map_or(CloseState::Open, |close| close.state), close, draft, faults })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_counted_and_summed_without_their_signs() {
        let open = |what: &str, amount_minor, currency: &str| OpenItem {
            what: what.to_owned(),
            amount_minor,
            currency: currency.to_owned(),
        };
        let mut faults =
            shown(vec![open("a", 500, "GBP"), open("b", -200, "GBP"), open("c", 7, "EUR"), open("d", 0, "")]);
        faults.push("e".to_owned().into());
        let Checked { item, faults: (count, amounts) } = item("BANK", faults, vec!["a note".to_owned()]);
        assert_eq!((count, item.details.len(), item.outcome()), (5, 6, CloseOutcome::Fail));
        assert_eq!(amounts, Amounts::from([("EUR".to_owned(), 7), ("GBP".to_owned(), 700)]));
    }
}

//! Writes a payment run as ISO 20022 pain.001, or as CSV. The same run always gives the same bytes.

use rust_decimal::Decimal;
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_proto::finance::v1::{PaymentRun, RunPayment};
use stockmesh_tables::csv_field;
use stockmesh_types::{Currency, LogTime, Reason, Reject};

use super::details::{MAX_HOLDER, MAX_TOWN, checked, clearing, latin, sepa_length};

const MAX_ID: usize = 35;
const MAX_REMITTANCE: usize = 140;
const EEA: &str = "AT BE BG CY CZ DE DK EE ES FI FR GR HR HU IE IS IT LI LT LU LV MT NL NO PL PT RO SE SI SK";

/// Version of pain.001.001.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PainVersion {
    /// Of 2009.
    V3,
    /// Of 2019.
    V9,
}

struct Transfer {
    /// The payment's id. It comes back on the bank statement, where finance matches it.
    id: String,
    amount: Decimal,
    account: BankDetails,
    remittance: String,
}

/// The transfers of a run, checked for a bank.
pub struct Batch {
    id: String,
    created_ms: i64,
    date: String,
    currency: Currency,
    payer: BankDetails,
    transfers: Vec<Transfer>,
}

/// Nested elements around XML content: `Id/IBAN`. Without content there are none.
fn element(path: &str, content: &str) -> String {
    if content.is_empty() {
        return String::new();
    }
    path.rsplit('/').fold(content.to_owned(), |inner, name| format!("<{name}>{inner}</{name}>"))
}

fn group(path: &str, children: &[String]) -> String {
    element(path, &children.concat())
}

/// The invoice numbers that fit, and the count of the others.
fn remittance(numbers: &[String]) -> String {
    let all = latin(&numbers.join(", "), usize::MAX);
    if all.len() <= MAX_REMITTANCE {
        return all;
    }
    let mut shown = String::new();
    for (at, number) in numbers.iter().enumerate() {
        let (number, rest) = (latin(number, MAX_REMITTANCE), format!("and {} more", numbers.len() - at));
        if shown.len() + number.len() + 2 + rest.len() > MAX_REMITTANCE {
            return shown + &rest;
        }
        shown = format!("{shown}{number}, ");
    }
    shown
}

/// With the currency's own decimal places, which may be fewer than the books keep.
fn amount(minor: i64, currency: Currency) -> Result<Decimal, Reject> {
    if minor % currency.step_minor() != 0 {
        return Err(Reject::new(Reason::InvalidValue, format!("banks pay only whole units of {currency}")));
    }
    Ok(Decimal::new(minor / currency.step_minor(), currency.digits()))
}

fn totals(transfers: &[&Transfer]) -> String {
    let sum: Decimal = transfers.iter().map(|transfer| transfer.amount).sum();
    element("NbOfTxs", &transfers.len().to_string()) + &element("CtrlSum", &sum.to_string())
}

/// The holder and the number of an account. `role` is `Dbtr` or `Cdtr`.
fn party(role: &str, account: &BankDetails) -> String {
    let address =
        [element("TwnNm", &latin(&account.holder_town, MAX_TOWN)), element("Ctry", &account.holder_country_code)];
    let holder = [element("Nm", &latin(&account.holder, MAX_HOLDER)), group("PstlAdr", &address)];
    let number = [element("IBAN", &account.iban), element("Othr/Id", &account.account_number)];
    group(role, &holder) + &group(&format!("{role}Acct/Id"), &number)
}

/// The bank of an account; empty if only the IBAN names it.
fn bank(account: &BankDetails, version: PainVersion) -> String {
    let bic = element(if version == PainVersion::V3 { "BIC" } else { "BICFI" }, &account.bic);
    if !account.iban.is_empty() {
        return bic;
    }
    let system = clearing(&account.country_code).map_or("", |clearing| clearing.system);
    let member = group("ClrSysMmbId", &[element("ClrSysId/Cd", system), element("MmbId", &account.bank_code)]);
    bic + &member + &element("PstlAdr/Ctry", &account.country_code)
}

/// Refuses a transfer that banks return for a missing address. Outside SEPA, one that crosses a border needs town and country of both parties. Within
/// SEPA, one with a country outside the EEA needs the payer's.
///
/// # Errors
/// `MISSING_FIELD`.
pub fn check_addresses(payer: &BankDetails, payee: &BankDetails, currency_code: &str) -> Result<(), Reject> {
    let country = |account: &BankDetails| account.iban.get(..2).unwrap_or(&account.country_code).to_uppercase();
    let lacks = |account: &BankDetails| account.holder_town.trim().is_empty() || account.holder_country_code.is_empty();
    let (is_sepa, countries) = (is_sepa(payer, payee, currency_code), [country(payer), country(payee)]);
    let is_in_eea = countries.iter().all(|code| EEA.split(' ').any(|member| member == code));
    if countries[0] == countries[1] || (is_sepa && is_in_eea) {
        return Ok(());
    }
    let holder = &payee.holder;
    if lacks(payer) {
        let message = format!(
            "the transfer to {holder} goes abroad, so the bank needs the town and country of the account that pays"
        );
        return Err(Reject::new(Reason::MissingField, message).field("payer.holder_town"));
    }
    if lacks(payee) && !is_sepa {
        let message = format!(
            "the transfer to {holder} goes abroad, so the bank needs their town and country: add them to their bank account"
        );
        return Err(Reject::new(Reason::MissingField, message));
    }
    Ok(())
}

fn is_sepa(payer: &BankDetails, payee: &BankDetails, currency_code: &str) -> bool {
    currency_code == "EUR" && sepa_length(&payer.iban).and(sepa_length(&payee.iban)).is_some()
}

impl Batch {
    /// The transfers into the accounts that finance pinned.
    ///
    /// # Errors
    /// An account, an amount or the currency is not valid.
    pub fn of(run: &PaymentRun) -> Result<Self, Reject> {
        let currency = Currency::new(&run.currency_code)?;
        let transfer = |one: &RunPayment| {
            let payment = one.payment.clone().unwrap_or_default();
            Ok(Transfer {
                id: latin(&payment.payment.unwrap_or_default().payment_id, MAX_ID),
                amount: amount(payment.total_minor, currency)?,
                account: checked(&payment.account.and_then(|account| account.details).unwrap_or_default())?,
                remittance: remittance(&one.invoice_numbers),
            })
        };
        Ok(Self {
            id: latin(&run.run_id, MAX_ID),
            created_ms: run.exported_time_ms,
            date: run.date.clone(),
            currency,
            payer: checked(&run.payer.clone().unwrap_or_default()).map_err(|reject| reject.within("payer"))?,
            transfers: run.payments.iter().map(transfer).collect::<Result<_, Reject>>()?,
        })
    }

    /// # Errors
    /// As [`check_addresses`].
    pub fn check_addresses(&self) -> Result<(), Reject> {
        self.transfers
            .iter()
            .try_for_each(|transfer| check_addresses(&self.payer, &transfer.account, self.currency.code()))
    }

    /// A customer credit transfer initiation. Its message id is the run's, by which a bank recognises a second upload.
    #[must_use]
    pub fn pain(&self, version: PainVersion) -> String {
        let all: Vec<&Transfer> = self.transfers.iter().collect();
        let (day, second) = (LogTime(self.created_ms).date(), (self.created_ms / 1_000).rem_euclid(86_400));
        let created = format!("{day}T{:02}:{:02}:{:02}Z", second / 3_600, second / 60 % 60, second % 60);
        let header = [
            element("MsgId", &self.id),
            element("CreDtTm", &created),
            totals(&all),
            element("InitgPty/Nm", &latin(&self.payer.holder, MAX_HOLDER)),
        ];
        let (sepa, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|transfer| self.is_sepa(transfer));
        let body = group(
            "CstmrCdtTrfInitn",
            &[group("GrpHdr", &header), self.instruction(&sepa, version), self.instruction(&others, version)],
        );
        let number = if version == PainVersion::V3 { "03" } else { "09" };
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:pain.001.001.{number}\">\n{body}\n</Document>\n"
        )
    }

    fn is_sepa(&self, transfer: &Transfer) -> bool {
        is_sepa(&self.payer, &transfer.account, self.currency.code())
    }

    /// The block for transfers that are all SEPA transfers, or all others.
    fn instruction(&self, transfers: &[&Transfer], version: PainVersion) -> String {
        let Some(is_sepa) = transfers.first().map(|first| self.is_sepa(first)) else { return String::new() };
        let own_bank = Some(bank(&self.payer, version)).filter(|bank| !bank.is_empty());
        let parts = [
            element("PmtInfId", &format!("{}-{}", self.id, if is_sepa { "SEPA" } else { "TRF" })),
            element("PmtMtd", "TRF"),
            // One line on the statement for each payment.
            element("BtchBookg", "false"),
            totals(transfers),
            element("PmtTpInf/SvcLvl/Cd", if is_sepa { "SEPA" } else { "NURG" }),
            element(if version == PainVersion::V3 { "ReqdExctnDt" } else { "ReqdExctnDt/Dt" }, &self.date),
            party("Dbtr", &self.payer),
            element("DbtrAgt/FinInstnId", &own_bank.unwrap_or_else(|| element("Othr/Id", "NOTPROVIDED"))),
            element("ChrgBr", if is_sepa { "SLEV" } else { "SHAR" }),
            transfers.iter().map(|transfer| self.transaction(transfer, version)).collect(),
        ];
        format!("\n{}", group("PmtInf", &parts))
    }

    fn transaction(&self, transfer: &Transfer, version: PainVersion) -> String {
        let parts = [
            element("PmtId/EndToEndId", &transfer.id),
            format!("<Amt><InstdAmt Ccy=\"{}\">{}</InstdAmt></Amt>", self.currency, transfer.amount),
            element("CdtrAgt/FinInstnId", &bank(&transfer.account, version)),
            party("Cdtr", &transfer.account),
            element("RmtInf/Ustrd", &transfer.remittance),
        ];
        format!("\n{}", group("CdtTrfTxInf", &parts))
    }

    /// One row for each transfer, below a row of headings.
    #[must_use]
    pub fn csv(&self) -> String {
        let mut csv = String::from(
            "payment,date,name,iban,bic,bank_country,bank_code,account_number,amount,currency,reference\r\n",
        );
        for Transfer { id, amount, account, remittance } in &self.transfers {
            let BankDetails { holder, iban, bic, country_code, bank_code, account_number, .. } = account;
            let (name, amount, currency) =
                (&latin(holder, MAX_HOLDER), &amount.to_string(), &self.currency.to_string());
            let row = [
                id,
                &self.date,
                name,
                iban,
                bic,
                country_code,
                bank_code,
                account_number,
                amount,
                currency,
                remittance,
            ];
            csv += &row.map(|field| csv_field(field)).join(",");
            csv += "\r\n";
        }
        csv
    }
}

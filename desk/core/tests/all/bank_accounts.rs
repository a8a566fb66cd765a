//! Tests the checks of accounts, and bank files. `STOCKMESH_PAYMENT_FILES_OUT` names a folder that gets the files, for `tests/checkers/check_payment_files.py`.

use stockmesh_desk_core::bank_accounts::{Batch, PainVersion, checked, display, is_same};
use stockmesh_proto::feed::v1::{ApprovedBankAccount, BankDetails, SupplierPaymentPrepared};
use stockmesh_proto::finance::v1::{PaymentRun, RunPayment, SupplierPayment};

const GERMAN: &str = "DE89370400440532013000";
const BRITISH: &str = "GB82WEST12345698765432";
const TURKISH: &str = "TR330006100519786457841326";

fn with_iban(iban: &str, bic: &str) -> BankDetails {
    BankDetails {
        holder: "Müller & Søn <Łódź>".into(), iban: iban.into(), bic: bic.into(), ..BankDetails::default()
    }
}

fn national(country: &str, bank: &str, number: &str) -> BankDetails {
    BankDetails {
        country_code: country.into(),
        bank_code: bank.into(),
        account_number: number.into(),
        ..with_iban("", "")
    }
}

#[test]
fn a_wrong_account_is_refused_at_its_field() {
    for (account, field) in [
        (with_iban("", ""), "iban"),
        (with_iban("DE89370400440532031000", ""), "iban"),
        (with_iban("DE8937040044053201300", ""), "iban"),
        (with_iban("Dé89370400440532013000", ""), "iban"),
        (with_iban(GERMAN, "COBADE"), "bic"),
        (with_iban(TURKISH, ""), "bic"),
        (BankDetails { holder: "北方针织".into(), ..with_iban(GERMAN, "") }, "holder"),
        (BankDetails { holder: "<>".into(), ..with_iban(GERMAN, "") }, "holder"),
        (BankDetails { holder_town: "Bonn".into(), ..with_iban(GERMAN, "") }, "holder_country_code"),
        (BankDetails { iban: GERMAN.into(), ..national("GB", "123456", "98765432") }, "account_number"),
        (national("", "123456", "98765432"), "country_code"),
        (national("GB", "12345", "98765432"), "bank_code"),
        (national("GB", "123456", "9876543"), "account_number"),
        (national("US", "021000012", "1234"), "bank_code"),
        (national("CN", "", "1234"), "bic"),
    ] {
        assert_eq!(checked(&account).unwrap_err().field, field, "{account:?}");
    }
}

#[test]
fn an_account_is_recognised_however_it_is_written() {
    let by_iban = checked(&with_iban("IBAN: gb82\u{a0}west 1234 5698 7654 32", "")).unwrap();
    assert_eq!(display(&by_iban), "GB82 WEST 1234 5698 7654 32");
    for account in [by_iban, checked(&national("GB", "12-34-56", "9876 5432")).unwrap()] {
        let stated = [BRITISH, "12-34-56 98765432", "12-34-57 98765432", GERMAN, ""];
        assert_eq!(stated.map(|stated| is_same(&account, stated)), [true, true, false, false, false]);
    }
}

/// Pays 123,400 minor units into each account, for `invoices` invoices each.
fn batch(currency: &str, payer: BankDetails, accounts: &[BankDetails], invoices: usize) -> Batch {
    let payment = |(n, account): (u32, &BankDetails)| RunPayment {
        payment: Some(SupplierPayment {
            payment: Some(SupplierPaymentPrepared { payment_id: format!("RUN-7-{n}"), ..Default::default() }),
            total_minor: 123_400,
            account: Some(ApprovedBankAccount { details: Some(account.clone()), ..Default::default() }),
            ..Default::default()
        }),
        invoice_numbers: (1..=invoices).map(|n| format!("+A/{n}")).collect(),
        problem: String::new(),
    };
    let run = PaymentRun {
        run_id: "RUN-7".into(),
        currency_code: currency.into(),
        date: "2026-03-02".into(),
        payer: Some(payer),
        payments: (1..).zip(accounts).map(payment).collect(),
        exported_time_ms: 1_772_370_245_000,
        ..Default::default()
    };
    Batch::of(&run).unwrap()
}

#[test]
fn only_euros_between_sepa_accounts_are_sepa_transfers() {
    let accounts = [
        with_iban(GERMAN, ""),
        BankDetails {
            holder_town: "İzmir".into(), holder_country_code: "TR".into(), ..with_iban(TURKISH, "TGBATRIS")
        },
        national("US", "021000021", "1234567"),
        BankDetails { bic: "BKCHCNBJ".into(), ..national("CN", "", "6217000010") },
    ];
    for (currency, payer, sums) in [
        ("EUR", with_iban(BRITISH, ""), &["4936.00", "1234.00", "3702.00"][..]),
        ("GBP", national("GB", "123456", "98765432"), &["4936.00", "4936.00"]),
        ("JPY", with_iban(GERMAN, "COBADEFFXXX"), &["493600", "493600"]),
    ] {
        let batch = batch(currency, payer, &accounts, 50);
        for version in [PainVersion::V3, PainVersion::V9] {
            let xml = batch.pain(version);
            let found: Vec<_> = xml.split("<CtrlSum>").skip(1).filter_map(|rest| rest.split('<').next()).collect();
            assert_eq!(found, sums);
            assert_eq!(xml.contains("<Cd>SEPA</Cd>"), currency == "EUR");
            for part in ["<Nm>Muller + Son Lodz</Nm>", "+A/19, and 31 more</Ustrd>", "2026-03-01T13:04:05Z"] {
                assert!(xml.contains(part), "{part}: {xml}");
            }
            if let Ok(folder) = std::env::var("STOCKMESH_PAYMENT_FILES_OUT") {
                std::fs::create_dir_all(&folder).unwrap();
                std::fs::write(format!("{folder}/{currency}-{version:?}.xml"), xml).unwrap();
            }
        }
    }
}

#[test]
fn a_reference_is_no_formula_in_csv() {
    let csv = batch("GBP", with_iban(BRITISH, ""), &[national("GB", "01-02-03", "00123456")], 2).csv();
    let row = "RUN-7-1,2026-03-02,Muller + Son Lodz,,,GB,010203,00123456,1234.00,GBP,\"'+A/1, +A/2\"";
    assert_eq!(csv.lines().skip(1).collect::<Vec<_>>(), [row]);
}

#[test]
fn a_transfer_abroad_needs_the_addresses_that_banks_demand() {
    let account = |iban: &str, town: &str| BankDetails {
        iban: iban.into(),
        holder_town: town.into(),
        holder_country_code: iban[..2].into(),
        ..BankDetails::default()
    };
    for (payer, payee, currency, is_taken) in [
        (("GB29", ""), ("GB33", ""), "GBP", true),
        (("DE89", ""), ("FR14", ""), "EUR", true),
        (("GB29", ""), ("DE89", ""), "EUR", false),
        (("GB29", "Leeds"), ("DE89", ""), "EUR", true),
        (("GB29", "Leeds"), ("DE89", ""), "USD", false),
        (("GB29", "Leeds"), ("DE89", "Bonn"), "USD", true),
    ] {
        let checked = stockmesh_desk_core::bank_accounts::check_addresses(
            &account(payer.0, payer.1),
            &account(payee.0, payee.1),
            currency,
        );
        assert_eq!(checked.is_ok(), is_taken, "{payer:?} {payee:?} {currency}");
    }
}

//! The fields of a bank account in a form.

use kit::web::{Editor, Field};
use maud::{Html, html};
use stockmesh_desk_core::bank_accounts::checked;
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_types::Reject;

use super::texts as say;

pub(super) const FIELDS: [Field; 8] = [
    Field::text("holder", say::HOLDER).max_length(70).hint(say::HOLDER_HINT),
    Field::text("iban", say::IBAN).optional().max_length(50),
    Field::text("bic", say::BIC).optional().max_length(20).hint(say::BIC_HINT),
    Field::text("holder_town", say::TOWN).optional().max_length(35).hint(say::TOWN_HINT),
    Field::country("holder_country_code", say::COUNTRY).optional(),
    Field::country("country_code", say::BANK_COUNTRY).optional(),
    Field::text("bank_code", say::BANK_CODE).optional().max_length(50),
    Field::text("account_number", say::NUMBER).optional().max_length(50),
];
/// Position of the first field of a national account.
const NATIONAL: usize = 5;

/// In the order of [`FIELDS`].
pub(super) fn values(account: BankDetails) -> [String; 8] {
    let BankDetails { holder, iban, bic, holder_town, holder_country_code, country_code, bank_code, account_number } =
        account;
    [holder, iban, bic, holder_town, holder_country_code, country_code, bank_code, account_number]
}

pub fn fill(editor: Editor, account: BankDetails) -> Editor {
    FIELDS.iter().zip(values(account)).fold(editor, |editor, (field, value)| editor.with(field, value))
}

pub fn read(editor: &Editor) -> Result<BankDetails, Reject> {
    let [holder, iban, bic, holder_town, holder_country_code, country_code, bank_code, account_number] =
        FIELDS.map(|field| editor.get(&field).to_owned());
    checked(&BankDetails {
        holder,
        iban,
        bic,
        holder_town,
        holder_country_code,
        country_code,
        bank_code,
        account_number,
    })
}

pub fn render(editor: &Editor) -> Html {
    let group = |fields: &[Field<'_>]| html! { div.fields.three { @for field in fields { (editor.field(field)) } } };
    html! { div.body.stack { (group(&FIELDS[..NATIONAL])) p.quiet { (say::WITHOUT_IBAN) } (group(&FIELDS[NATIONAL..])) } }
}

//! The forms for company, approvals, mail, payments and carrier.
//!
//! A field's name is its path in the launcher's messages, so refusals and the operator's files find it without a mapping.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_base::launcher;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, Tone, action, card, hidden, notice};
use maud::{Html, html};
use stockmesh_desk_core::usual_rates::{self, COUNTRIES};
use stockmesh_office_proto::v1::{
    BusinessCompany, BusinessMail, BusinessProfile, BusinessProvider, UpdateBusinessRequest,
};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::{Reason, Reject};

use super::change::{self, NONE, Part};
use super::pages::{self, VERSION, read_only};
use super::{ADDRESS, CHANGE, COMPANIES, SHOW, texts as say, trials};

const fn secret(name: &'static str, label: &'static str) -> Field<'static> {
    Field::password(name, label).optional().max_length(1_000).autocomplete("new-password").hint(say::SECRET_HINT)
}

/// Country, street, city, region and postal code, under these names.
pub const fn address_fields([country, lines, city, region, postal_code]: [&'static str; 5]) -> [Field<'static>; 5] {
    [
        Field::country(country, say::COUNTRY),
        Field::area(lines, say::STREET, 2).max_length(300),
        Field::text(city, say::CITY).max_length(60),
        Field::text(region, say::REGION).optional().max_length(60).hint(say::REGION_HINT),
        Field::text(postal_code, say::POSTAL_CODE).optional().max_length(16),
    ]
}

pub fn read_address(editor: &Editor, fields: &[Field<'_>; 5]) -> Result<PostalAddress, Reject> {
    let [country, lines, city, region, postal_code] = fields;
    Ok(PostalAddress {
        country_code: editor.text(country)?,
        lines: editor.text(lines)?.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect(),
        city: editor.text(city)?,
        region: editor.text(region)?,
        postal_code: editor.text(postal_code)?,
    })
}

const NAME: Field = Field::text("company.name", say::LEGAL_NAME).max_length(100);
const SEAT: [Field; 5] = address_fields([
    "company.address.country_code",
    "company.address.lines",
    "company.address.city",
    "company.address.region",
    "company.address.postal_code",
]);
const VAT: Field = Field::text("company.vat_number", say::VAT_NUMBER).optional().max_length(50).hint(say::VAT_HINT);
const IBAN: Field = Field::text("company.iban", say::IBAN).optional().max_length(50).hint(say::IBAN_HINT);
const SORT_CODE: Field =
    Field::text("company.sort_code", say::SORT_CODE).optional().max_length(10).hint(say::SORT_CODE_HINT);
const ACCOUNT: Field = Field::text("company.account_number", say::ACCOUNT_NUMBER).optional().max_length(10);
const CURRENCY: Field = Field::text("currency_code", say::CURRENCY).optional().max_length(3).hint(say::CURRENCY_HINT);
const ZONE: Field = Field::text("time_zone", say::TIME_ZONE).optional().datalist("zones").hint(say::TIME_ZONE_HINT);

const SENDER: Field = Field::text("mail.sender", say::SENDER).optional().hint(say::SENDER_HINT);
const REPLY_TO: Field = Field::text("mail.reply_to", say::REPLY_TO).optional();
const SERVER: Field = Field::text("mail.server", say::SERVER).optional().hint(say::SERVER_HINT);
const PORT: Field = Field::number("mail.port", say::PORT, 1, 65_535).optional().hint(say::PORT_HINT);
const TLS: Field = Field::choice("mail.tls", say::ENCRYPTION, say::ENCRYPTIONS);
const USER: Field = Field::text("mail.user", say::USER).optional().autocomplete("off");
const PASSWORD: Field = secret("mail.password", say::PASSWORD);
const OAUTH: Field = Field::choice("mail.oauth", say::SIGN_IN, say::SIGN_INS);
const APP: [Field; 4] = [
    Field::text("mail.tenant", say::TENANT).optional().max_length(100),
    Field::text("mail.client_id", say::CLIENT_ID).optional().autocomplete("off"),
    secret("mail.client_secret", say::CLIENT_SECRET),
    secret("mail.refresh_token", say::REFRESH_TOKEN),
];
const RECIPIENT: Field = Field::text("recipient", say::RECIPIENT).optional().hint(say::RECIPIENT_HINT);

const PAYMENTS: [Field; 3] = [
    Field::choice("payments.name", say::PROVIDER, say::PAYMENT_PROVIDERS),
    secret("payments.key", say::KEY),
    secret("payments.event_secret", say::EVENT_SECRET),
];
const CARRIER: [Field; 3] = [
    Field::choice("carrier.name", say::PROVIDER, say::CARRIERS),
    secret("carrier.key", say::KEY),
    secret("carrier.event_secret", say::EVENT_SECRET),
];

pub fn company_fields() -> impl Iterator<Item = Field<'static>> {
    [NAME].into_iter().chain(SEAT).chain([VAT, IBAN, SORT_CODE, ACCOUNT])
}

pub fn read_company(editor: &Editor) -> Result<BusinessCompany, Reject> {
    let (name, address) = (editor.text(&NAME)?, Some(read_address(editor, &SEAT)?));
    let (vat_number, iban) = (editor.text(&VAT)?, editor.text(&IBAN)?);
    let (sort_code, account_number) = (editor.text(&SORT_CODE)?, editor.text(&ACCOUNT)?);
    Ok(BusinessCompany { name, address, vat_number, iban, sort_code, account_number })
}

fn fields(part: Part) -> Vec<Field<'static>> {
    match part {
        Part::Company => company_fields().chain([CURRENCY, ZONE]).collect(),
        Part::Approvals => Vec::new(),
        Part::Mail => vec![SENDER, REPLY_TO, SERVER, PORT, TLS, OAUTH, USER, PASSWORD],
        Part::Payments => PAYMENTS.into(),
        Part::Carrier => CARRIER.into(),
    }
}

pub fn routes(router: Router<Arc<Desk>>) -> Router<Arc<Desk>> {
    Part::ALL.into_iter().filter(|part| *part != Part::Approvals).fold(router, |router, part| {
        let handlers = get(move |visitor: Visitor| show(part, visitor));
        let handlers = handlers.post(move |visitor: Visitor, form: Form| submit(part, visitor, form));
        router.route(&format!("{ADDRESS}/{}", part.word()), handlers)
    })
}

/// A field, or its value if an operator's file sets it, trade has fixed it, or the visitor may only read.
fn input(editor: &Editor, field: &Field<'_>, business: &BusinessProfile, has_traded: bool, may: bool) -> Html {
    let stored = editor.get(field);
    let is_fixed = has_traded && !stored.is_empty() && [CURRENCY.name, ZONE.name].contains(&field.name);
    let is_secret = matches!(
        field.name.rsplit('.').next(),
        Some("password" | "client_secret" | "refresh_token" | "key" | "event_secret")
    );
    let (value, why) = match business.locked.iter().find(|setting| setting.field == field.name) {
        Some(setting) => (setting.value.as_str(), say::set_in(&setting.file)),
        None if is_fixed => (stored, say::FIXED.to_owned()),
        None if may => return editor.field(field),
        None => (stored, String::new()),
    };
    // The form sends the stored value back. The file's stands in only where the launcher needs one.
    let is_needed = !field.name.contains('.') || field.name.starts_with("company.") || field.name == SENDER.name;
    let sent = if stored.is_empty() && is_needed { value } else { stored };
    html! { (read_only(field.label, if is_secret { say::NOT_SHOWN } else { value }, &why)) (hidden(&[(field.name, sent)])) }
}

async fn page(part: Part, visitor: &Visitor, business: &BusinessProfile, editor: &Editor) -> Reply {
    // If a service is down, the launcher still refuses a late change.
    let has_traded = part == Part::Company && launcher::has_traded(&visitor.desk).await.unwrap_or(false);
    let (allowed, (title, help, _)) = (part.check(&visitor.client()), say::step(part.word()));
    let (may, has_test) = (allowed.is_ok(), part != Part::Company);
    let inputs = html! { div.body {
        @for field in fields(part) { (input(editor, &field, business, has_traded, may)) }
        @match part {
            Part::Company => { datalist id="zones" { @for country in COUNTRIES { option value=(country.time_zone) {} } } }
            Part::Approvals => {}
            Part::Mail => { @if may { (editor.field(&RECIPIENT)) } }
            Part::Payments => { p.quiet { (say::events_at(&business.desk_url, "payments")) } }
            Part::Carrier => { p.quiet { (say::events_at(&business.desk_url, "shipping")) } }
        }
    } };
    let app = html! { @if part == Part::Mail {
        @let is_used = !["", NONE].contains(&editor.get(&OAUTH));
        (action(say::APP, is_used, html! { div.body {
            p.quiet { (say::APP_HELP) }
            @for field in &APP { (input(editor, field, business, has_traded, may)) }
        } }))
    } };
    let details = html! { div.narrow { (card(say::SETTINGS, html! { (inputs) (app) })) } };
    let main = match allowed {
        Err(reject) => html! { (notice(Tone::Neutral, reject.message)) (details) },
        Ok(()) => editor.form(&visitor.path, html! {
            (editor.field(&VERSION)) (details)
            div.savebar {
                p { (say::SAVE_EFFECT) }
                @if has_test { button.main name="do" value="test" { (say::TEST_AND_SAVE) } button name="do" value="save" { (say::SAVE_UNTESTED) } }
                @else { button.main name="do" value="save" { (say::SAVE) } }
            }
        }),
    };
    let further = html! { @if part == Part::Company && !business.currency_code.is_empty() { a.button href=(COMPANIES) { (say::COMPANIES) } } };
    Ok(visitor.page(Head::new(title).line(help).actions(further), main))
}

async fn show(part: Part, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let business = change::business(&visitor.desk).await?;
    if business.changing {
        return Ok(pages::after_restart(&visitor));
    }
    let mut editor = Editor::new(&visitor.locale).with(&VERSION, business.version.to_string());
    for (name, value) in change::values(&business) {
        editor = editor.with(&Field::hidden(name), value);
    }
    page(part, &visitor, &business, &editor).await
}

/// A typed value, or else the country's usual one.
pub fn or_usual(editor: &Editor, field: &Field<'_>, usual: Option<&str>) -> Result<String, Reject> {
    let typed = Some(editor.text(field)?).filter(|typed| !typed.is_empty());
    let missing = || Reject::new(Reason::MissingField, say::NOT_PROPOSED).field(field.name);
    typed.or(usual.map(str::to_owned)).ok_or_else(missing)
}

fn read(part: Part, editor: &Editor) -> Result<UpdateBusinessRequest, Reject> {
    let provider = |[name, key, event_secret]: [Field<'static>; 3]| -> Result<BusinessProvider, Reject> {
        let name = Some(editor.text(&name)?).filter(|name| name != NONE).unwrap_or_default();
        let (key, event_secret) = (editor.text(&key)?, editor.text(&event_secret)?);
        Ok(BusinessProvider { name, key, event_secret, has_event_secret: false })
    };
    let mut request = UpdateBusinessRequest { base_version: pages::seen_version(editor), ..Default::default() };
    match part {
        Part::Company => {
            let company = read_company(editor)?;
            let usual = company.address.as_ref().and_then(|address| usual_rates::country(&address.country_code));
            request.currency_code = or_usual(editor, &CURRENCY, usual.map(|usual| usual.currency_code))?.to_uppercase();
            request.time_zone = or_usual(editor, &ZONE, usual.map(|usual| usual.time_zone))?;
            request.company = Some(company);
        }
        Part::Approvals => {}
        Part::Mail => {
            let [tenant, client_id, client_secret, refresh_token] = APP.map(|field| editor.text(&field));
            request.mail = Some(BusinessMail {
                oauth: Some(editor.text(&OAUTH.optional())?).filter(|name| name != NONE).unwrap_or_default(),
                tenant: tenant?,
                client_id: client_id?,
                client_secret: client_secret?,
                refresh_token: refresh_token?,
                sender: editor.text(&SENDER)?,
                reply_to: editor.text(&REPLY_TO)?,
                server: editor.text(&SERVER)?,
                port: u32::try_from(editor.number(&PORT)?).unwrap_or(0),
                tls: editor.text(&TLS)?,
                user: editor.text(&USER)?,
                password: editor.text(&PASSWORD)?,
            });
        }
        Part::Payments => request.payments = Some(provider(PAYMENTS)?),
        Part::Carrier => request.carrier = Some(provider(CARRIER)?),
    }
    Ok(request)
}

/// The request with the new country's currency and time zone, where it kept those that the old country had proposed.
fn moved(before: &BusinessProfile, request: &UpdateBusinessRequest) -> Option<UpdateBusinessRequest> {
    let usual = |company: Option<&BusinessCompany>| usual_rates::country(&company?.address.as_ref()?.country_code);
    let (old, new) = (usual(before.company.as_ref())?, usual(request.company.as_ref())?);
    let mut moved = request.clone();
    for (entered, stored, old, new) in [
        (&mut moved.currency_code, &before.currency_code, old.currency_code, new.currency_code),
        (&mut moved.time_zone, &before.time_zone, old.time_zone, new.time_zone),
    ] {
        if entered.as_str() == old && stored.as_str() == old {
            new.clone_into(entered);
        }
    }
    (moved != *request).then_some(moved)
}

async fn save(part: Part, visitor: &Visitor, editor: &Editor, is_test: bool) -> Result<BusinessProfile, Reject> {
    let (client, mut request) = (visitor.client(), read(part, editor)?);
    if let Some(moved) = moved(&change::business(&visitor.desk).await?, &request)
        && !launcher::has_traded(&visitor.desk).await?
    {
        request = moved;
    }
    if is_test {
        trials::test(&client, &request, editor.get(&RECIPIENT)).await?;
    }
    change::change(&client, request).await
}

async fn submit(part: Part, visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    part.check(&visitor.client())?;
    let (editor, is_test) = (Editor::submitted(&visitor.locale, &form), form.get("do") == "test");
    let mut reject = match save(part, &visitor, &editor, is_test).await {
        Ok(business) => {
            let outcome = Flash::done(if is_test { say::TESTED } else { say::SAVED });
            return Ok(pages::finish(&visitor, &business, outcome));
        }
        Err(reject) => reject,
    };
    // No page shows a secret, so the form has lost it, and would go on with the saved one.
    let secrets = [PASSWORD, APP[2], APP[3], PAYMENTS[1], PAYMENTS[2], CARRIER[1], CARRIER[2]];
    if secrets.iter().any(|field| !editor.get(field).is_empty()) {
        reject.message = format!("{}. {}", reject.message.trim_end_matches('.'), say::ENTER_AGAIN);
    }
    let business = change::business(&visitor.desk).await?;
    let editor = pages::refused(editor, reject, pages::settled_version(&business));
    page(part, &visitor, &business, &editor).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposed_currency_follows_the_country_and_a_chosen_one_stays() {
        let company = |code: &str| {
            let address = Some(PostalAddress { country_code: code.into(), ..Default::default() });
            Some(BusinessCompany { address, ..Default::default() })
        };
        let after = |country: &str, currency: &str| {
            let (currency_code, time_zone) = (currency.to_owned(), "Europe/London".to_owned());
            let before = BusinessProfile { company: company("GB"), currency_code, time_zone, ..Default::default() };
            let BusinessProfile { currency_code, time_zone, .. } = before.clone();
            let request =
                UpdateBusinessRequest { company: company(country), currency_code, time_zone, ..Default::default() };
            moved(&before, &request).map(|moved| format!("{} {}", moved.currency_code, moved.time_zone))
        };
        assert_eq!(after("DE", "GBP").unwrap(), "EUR Europe/Berlin");
        assert_eq!(after("DE", "USD").unwrap(), "USD Europe/Berlin");
        assert_eq!(after("GB", "GBP"), None);
    }
}

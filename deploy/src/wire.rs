//! Converts between the business and its messages: checks what comes in, and keeps secrets from going out.
//!
//! Must not know: processes, files or other services.

use stockmesh_office_proto::v1::{
    ApprovalRules, ApprovalStyle, BusinessCompany, BusinessEntity, BusinessMail, BusinessProfile, BusinessProvider,
    BusinessSite, BusinessSiteProgress, LockedSetting, UpdateBusinessRequest,
};
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::time_zones;
use stockmesh_types::{Country, Currency, NodeId, Reason, Reject, invalid};

use crate::business::{
    Address, Approvals, Business, Company, Mail, MailApp, Placement, Provider, SIMULATED, Site, SiteKind,
};
use crate::launcher::Snapshot;
use crate::sites::companies;
use crate::supervisor::Health;

// No looser than the desk's limits: it sees a site only after the registration, which can't be undone.
const MAX_NAME: usize = 60;
const MAX_TEXT: usize = 100;
const MAX_SECRET: usize = 1_000;
const MAX_LINES: usize = 3;
const MAX_THRESHOLD_MINOR: i64 = 1_000_000_000_000;

fn text(field: &str, entered: &str, max: usize) -> Result<String, Reject> {
    let text = entered.trim();
    if text.chars().count() > max || text.contains(char::is_control) {
        return Err(invalid(field, format!("enter one line of at most {max} characters")));
    }
    Ok(text.to_owned())
}

fn required(field: &str, entered: &str, max: usize, message: &str) -> Result<String, Reject> {
    let text = text(field, entered, max)?;
    if text.is_empty() { Err(Reject::new(Reason::MissingField, message).field(field)) } else { Ok(text) }
}

/// A VAT number: a country's letters first, in capitals, without the spaces and dots that people write. Receipts and invoices name it, so it is
/// checked like a supplier's.
fn vat_number(entered: &str) -> Result<String, Reject> {
    let number = text("vat_number", entered, 50)?.replace([' ', '.', '-'], "").to_ascii_uppercase();
    let has_country = number.len() > 2 && number.bytes().take(2).all(|letter| letter.is_ascii_uppercase());
    if number.is_empty() || (has_country && number.bytes().all(|letter| letter.is_ascii_alphanumeric())) {
        return stockmesh_desk_core::suppliers::vat_number(&number, "");
    }
    Err(invalid("vat_number", "begin the VAT number with the country's two letters, and use only letters and digits"))
}

/// Invoices name this account, so a slip of the finger must not pass: the check digits (ISO 13616) catch it.
fn iban(entered: &str) -> Result<String, Reject> {
    if entered.trim().is_empty() { Ok(String::new()) } else { stockmesh_desk_core::bank_accounts::iban(entered) }
}

fn address(entered: Option<PostalAddress>) -> Result<Address, Reject> {
    let entered = entered.unwrap_or_default();
    let lines = entered.lines.iter().filter(|line| !line.trim().is_empty());
    let lines = lines.map(|line| text("address.lines", line, MAX_TEXT)).collect::<Result<Vec<_>, _>>()?;
    if lines.len() > MAX_LINES {
        return Err(invalid("address.lines", format!("an address has at most {MAX_LINES} lines")));
    }
    let country = Country::entered(&entered.country_code).map_err(|reject| reject.field("address.country_code"))?;
    Ok(Address {
        lines,
        city: text("address.city", &entered.city, MAX_NAME)?,
        postal_code: text("address.postal_code", &entered.postal_code, 16)?,
        region: text("address.region", &entered.region, MAX_NAME)?,
        country: country.code().to_owned(),
    })
}

/// Sort code and account number, without the dashes and spaces that people write. A UK IBAN ends with them.
fn uk_account(entered: &BusinessCompany, iban: &str) -> Result<(String, String), Reject> {
    let [sort_code, number] = [&entered.sort_code, &entered.account_number].map(|text| text.replace([' ', '-'], ""));
    if sort_code.is_empty() && number.is_empty() {
        return Ok((sort_code, number));
    }
    for (digits, count, field, name) in
        [(&sort_code, 6, "sort_code", "sort code"), (&number, 8, "account_number", "account number")]
    {
        if digits.len() != count || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(invalid(field, format!("enter the {count} digits of the {name}")));
        }
    }
    if iban.starts_with("GB") && !iban.ends_with(&format!("{sort_code}{number}")) {
        return Err(invalid("account_number", "the IBAN belongs to another account: check both"));
    }
    Ok((sort_code, number))
}

pub(crate) fn company(entered: BusinessCompany) -> Result<Company, Reject> {
    let iban = iban(&entered.iban)?;
    let (sort_code, account_number) = uk_account(&entered, &iban)?;
    Ok(Company {
        name: required("name", &entered.name, MAX_TEXT, "enter the company's legal name")?,
        vat_number: vat_number(&entered.vat_number)?,
        iban,
        sort_code,
        account_number,
        address: address(entered.address)?,
    })
}

fn mail(entered: &BusinessMail, stored: &Mail) -> Result<Mail, Reject> {
    let mut mail = Mail {
        sender: text("sender", &entered.sender, 254)?,
        reply_to: text("reply_to", &entered.reply_to, 254)?,
        server: text("server", &entered.server, 254)?,
        port: u16::try_from(entered.port).map_err(|_| invalid("port", "a port is at most 65535"))?,
        tls: entered.tls.clone(),
        user: text("user", &entered.user, 254)?,
        password: String::new(),
        oauth: None,
    };
    if mail.sender.is_empty() {
        return Ok(Mail::default());
    }
    if !mail.sender.contains('@') {
        return Err(invalid("sender", "enter an e-mail address"));
    }
    if !["", "on", "starttls", "off"].contains(&mail.tls.as_str()) {
        return Err(invalid("tls", "choose on, starttls or off"));
    }
    // Otherwise anybody who may edit the server could have the stored password, or a token, sent to their own.
    let is_same = (&mail.server, mail.port, &mail.user) == (&stored.server, stored.port, &stored.user);
    if !entered.oauth.is_empty() {
        required("server", &mail.server, 254, "enter the mail server")?;
        required("user", &mail.user, 254, "enter the mailbox's address as the user name")?;
        mail.oauth = Some(mail_app(entered, stored.oauth.as_ref().filter(|_| is_same))?);
    } else if !mail.user.is_empty() {
        let password = if is_same && entered.password.is_empty() { &stored.password } else { &entered.password };
        mail.password = required("password", password, MAX_SECRET, "enter the password for this server and user")?;
    }
    Ok(mail)
}

fn mail_app(entered: &BusinessMail, stored: Option<&MailApp>) -> Result<MailApp, Reject> {
    let (provider, is_google) = (entered.oauth.clone(), entered.oauth == "google");
    let tenant = match provider.as_str() {
        "microsoft" => required("tenant", &entered.tenant, MAX_TEXT, "enter the tenant ID")?,
        "google" => String::new(),
        _ => return Err(invalid("oauth", "choose microsoft or google")),
    };
    let client_id = required("client_id", &entered.client_id, 254, "enter the client ID")?;
    let same = stored.filter(|app| (&app.provider, &app.tenant, &app.client_id) == (&provider, &tenant, &client_id));
    let stored = same.cloned().unwrap_or_default();
    let secret = |field: &str, entered: &str, stored: &str| {
        let message = format!("enter the {} for this server, user and app", field.replace('_', " "));
        required(field, if entered.is_empty() { stored } else { entered }, MAX_SECRET, &message)
    };
    let client_secret = secret("client_secret", &entered.client_secret, &stored.client_secret)?;
    let refresh_token = is_google.then(|| secret("refresh_token", &entered.refresh_token, &stored.refresh_token));
    let refresh_token = refresh_token.transpose()?.unwrap_or_default();
    Ok(MailApp { provider, tenant, client_id, client_secret, refresh_token })
}

/// `real` is the one provider of this kind that takes a key.
fn provider(entered: &BusinessProvider, stored: &Provider, real: &str) -> Result<Provider, Reject> {
    let name = entered.name.clone();
    if name.is_empty() || name == SIMULATED {
        return Ok(Provider { name, ..Provider::default() });
    }
    if name != real {
        return Err(invalid("name", format!("choose {real} or {SIMULATED}")));
    }
    let key = if entered.key.is_empty() { &stored.key } else { &entered.key };
    let secret = if entered.event_secret.is_empty() { &stored.event_secret } else { &entered.event_secret };
    Ok(Provider {
        name,
        key: required("key", key, MAX_SECRET, "enter the API key")?,
        event_secret: text("event_secret", secret, MAX_SECRET)?,
    })
}

fn approvals(entered: ApprovalRules) -> Result<Approvals, Reject> {
    if entered.style() == ApprovalStyle::Unspecified {
        return Err(Reject::new(Reason::MissingField, "choose who approves").field("style"));
    }
    for (field, value, most) in [
        ("price_change_percent", entered.price_change_percent.unwrap_or(0).into(), 1_000),
        ("order_discount_percent", entered.order_discount_percent.into(), 100),
        ("till_discount_percent", entered.till_discount_percent.into(), 100),
        ("payment_minor", entered.payment_minor, MAX_THRESHOLD_MINOR),
        ("bill_minor", entered.bill_minor, MAX_THRESHOLD_MINOR),
    ] {
        if !(0..=most).contains(&value) {
            return Err(invalid(field, "this threshold is negative, or too large"));
        }
    }
    Ok(Approvals {
        owner_decides: entered.style() == ApprovalStyle::Owner,
        price_change_percent: entered.price_change_percent,
        order_discount_percent: entered.order_discount_percent,
        till_discount_percent: entered.till_discount_percent,
        gift_card_minor: entered.gift_card_minor,
        payment_minor: entered.payment_minor,
        bill_minor: entered.bill_minor,
        write_off_units: entered.write_off_units,
        adjustment_minor: entered.adjustment_minor.unwrap_or(Approvals::default().adjustment_minor),
        cash_difference_minor: entered.cash_difference_minor,
        owners_appoint: entered.owners_appoint,
        surplus_by_office: entered.surplus_by_office,
    })
}

fn approval_rules(one_person: bool, rules: Approvals) -> ApprovalRules {
    let style = match (one_person, rules.owner_decides) {
        (true, _) => ApprovalStyle::Alone,
        (false, true) => ApprovalStyle::Owner,
        (false, false) => ApprovalStyle::TwoPeople,
    };
    ApprovalRules {
        style: style.into(),
        price_change_percent: rules.price_change_percent,
        order_discount_percent: rules.order_discount_percent,
        till_discount_percent: rules.till_discount_percent,
        gift_card_minor: rules.gift_card_minor,
        payment_minor: rules.payment_minor,
        bill_minor: rules.bill_minor,
        write_off_units: rules.write_off_units,
        adjustment_minor: Some(rules.adjustment_minor),
        cash_difference_minor: rules.cash_difference_minor,
        owners_appoint: rules.owners_appoint,
        surplus_by_office: rules.surplus_by_office,
    }
}

/// The business after a request.
pub(crate) fn updated(stored: &Business, request: UpdateBusinessRequest, now_ms: i64) -> Result<Business, Reject> {
    if request.base_version != stored.version {
        let message = "somebody changed these settings meanwhile: open them again";
        return Err(Reject::new(Reason::RevisionChanged, message).field("base_version"));
    }
    let mut business = stored.clone();
    if let Some(entered) = request.company {
        business.company = company(entered).map_err(|reject| reject.within("company"))?;
    }
    if !request.currency_code.is_empty() {
        let currency = Currency::entered(&request.currency_code).map_err(|reject| reject.field("currency_code"))?;
        currency.code().clone_into(&mut business.currency);
    }
    if !request.time_zone.is_empty() {
        if time_zones::offsets(&request.time_zone, now_ms).is_none() {
            return Err(invalid("time_zone", "there is no such time zone: write it like Europe/London"));
        }
        business.time_zone = request.time_zone;
    }
    business.one_person = request.one_person.unwrap_or(stored.one_person);
    business.approvals.owner_decides &= !business.one_person;
    if let Some(entered) = request.approvals {
        business.approvals = approvals(entered).map_err(|reject| reject.within("approvals"))?;
        business.one_person = entered.style() == ApprovalStyle::Alone;
    }
    if let Some(entered) = &request.mail {
        business.mail = mail(entered, &stored.mail).map_err(|reject| reject.within("mail"))?;
    }
    if let Some(entered) = &request.payments {
        business.payments =
            provider(entered, &stored.payments, "stripe").map_err(|reject| reject.within("payments"))?;
    }
    if let Some(entered) = &request.carrier {
        business.carrier = provider(entered, &stored.carrier, "easypost").map_err(|reject| reject.within("carrier"))?;
    }
    if let Some(entered) = request.entity {
        companies::set(&mut business, entered).map_err(|reject| reject.within("entity"))?;
    }
    if !business.carrier.key.is_empty() && business.company.address.lines.is_empty() {
        return Err(invalid("company.address.lines", "a carrier needs the company's address, as the sender"));
    }
    Ok(business)
}

/// A checked site without a machine, and its place for sourcing.
pub(crate) fn site(entered: BusinessSite) -> Result<(Site, Place), Reject> {
    NodeId::new(&entered.node).map_err(|reject| reject.field("node"))?;
    let kind = match entered.kind() {
        NodeKind::DistributionCenter => SiteKind::Warehouse,
        NodeKind::Store => SiteKind::Store,
        NodeKind::DarkStore => SiteKind::DarkStore,
        NodeKind::ThirdPartyLogistics => SiteKind::ThirdParty,
        NodeKind::DropShipSupplier => SiteKind::DropShipper,
        NodeKind::MarketplaceWarehouse => SiteKind::Marketplace,
        NodeKind::Unspecified => return Err(Reject::new(Reason::MissingField, "choose the kind of site").field("kind")),
    };
    let name = required("name", &entered.name, MAX_NAME, "enter the site's name")?;
    let mut address = address(entered.address)?;
    if address.is_taxed_by_region() {
        address.region.make_ascii_uppercase();
        if address.region.len() != 2 || !address.region.bytes().all(|letter| letter.is_ascii_uppercase()) {
            return Err(invalid("address.region", "enter the state or province as two letters, like OH"));
        }
    }
    stockmesh_places::check_postal_code(&address.country, &address.postal_code)
        .map_err(|reject| reject.field("address.postal_code"))?;
    let point_e7 = match stockmesh_places::locate(&address.country, &address.postal_code, &address.city) {
        Some(found) if (entered.latitude_e7, entered.longitude_e7) == (0, 0) => [found.latitude_e7, found.longitude_e7],
        _ => [entered.latitude_e7, entered.longitude_e7],
    };
    if point_e7[0].unsigned_abs() > 900_000_000 || point_e7[1].unsigned_abs() > 1_800_000_000 {
        return Err(invalid("latitude_e7", "a latitude is at most 90 degrees, and a longitude 180"));
    }
    let (place, placement) = (place(&address, point_e7), Placement::Elsewhere { floor_url: String::new() });
    Ok((Site { id: entered.node, name, kind, address, placement, legal_entity: entered.legal_entity }, place))
}

pub(crate) fn place(address: &Address, [latitude_e7, longitude_e7]: [i32; 2]) -> Place {
    Place { country_code: address.country.clone(), postal_code: address.postal_code.clone(), latitude_e7, longitude_e7 }
}

pub(crate) fn node_kind(kind: SiteKind) -> NodeKind {
    match kind {
        SiteKind::Warehouse => NodeKind::DistributionCenter,
        SiteKind::Store => NodeKind::Store,
        SiteKind::DarkStore => NodeKind::DarkStore,
        SiteKind::ThirdParty => NodeKind::ThirdPartyLogistics,
        SiteKind::DropShipper => NodeKind::DropShipSupplier,
        SiteKind::Marketplace => NodeKind::MarketplaceWarehouse,
    }
}

/// An address as messages have it.
#[must_use]
pub fn postal_address(address: &Address) -> PostalAddress {
    let Address { lines, city, postal_code, region, country } = address.clone();
    PostalAddress { lines, city, postal_code, region, country_code: country }
}

fn business_company(company: Company) -> BusinessCompany {
    let Company { name, address, vat_number, iban, sort_code, account_number } = company;
    BusinessCompany { name, address: Some(postal_address(&address)), vat_number, iban, sort_code, account_number }
}

pub(crate) fn profile(snapshot: Snapshot, health: Health) -> BusinessProfile {
    let Snapshot { business, locked, changing, undone, .. } = snapshot;
    let Business { company, mail, machine, .. } = business;
    let app = mail.oauth.unwrap_or_default();
    let provider = |provider: Provider| BusinessProvider {
        has_event_secret: !provider.event_secret.is_empty(),
        name: provider.name,
        ..BusinessProvider::default()
    };
    let sites = business.sites.into_iter().map(|site| BusinessSite {
        kind: node_kind(site.kind).into(),
        address: Some(postal_address(&site.address)),
        remote: matches!(site.placement, Placement::Elsewhere { .. }),
        node_address: match site.placement {
            Placement::Here { port, .. } => crate::settings::local(port),
            Placement::Elsewhere { .. } => String::new(),
        },
        floor_url: match site.placement {
            Placement::Here { floor_port, .. } => machine.url(floor_port),
            Placement::Elsewhere { floor_url } => floor_url,
        },
        node: site.id,
        name: site.name,
        legal_entity: if site.legal_entity.is_empty() { business.legal_entity.clone() } else { site.legal_entity },
        ..BusinessSite::default()
    });
    let new_sites = business.new_sites.into_iter();
    let new_sites = new_sites.map(|new| BusinessSiteProgress {
        node: new.site.id,
        name: new.site.name,
        is_registered: new.is_registered,
    });
    let entities = business.entities.into_iter().map(|entity| BusinessEntity {
        legal_entity: entity.id,
        company: Some(business_company(entity.company)),
        currency_code: entity.currency,
    });
    let locked = locked.into_iter().map(|setting| LockedSetting {
        file: setting.file,
        key: setting.key,
        field: setting.field.to_owned(),
        value: setting.value,
    });
    BusinessProfile {
        version: business.version,
        company: Some(business_company(company)),
        currency_code: business.currency,
        time_zone: business.time_zone,
        one_person: business.one_person,
        approvals: Some(approval_rules(business.one_person, business.approvals)),
        mail: Some(BusinessMail {
            sender: mail.sender,
            reply_to: mail.reply_to,
            server: mail.server,
            port: mail.port.into(),
            tls: mail.tls,
            user: mail.user,
            oauth: app.provider,
            tenant: app.tenant,
            client_id: app.client_id,
            ..BusinessMail::default()
        }),
        payments: Some(provider(business.payments)),
        carrier: Some(provider(business.carrier)),
        sites: sites.collect(),
        new_sites: new_sites.collect(),
        entities: entities.collect(),
        legal_entity: business.legal_entity,
        desk_url: machine.url(machine.pages_port),
        locked: locked.collect(),
        processes: health.into_values().collect(),
        changing,
        undone,
        ..BusinessProfile::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_iban_with_a_wrong_or_swapped_digit_is_refused() {
        assert_eq!(iban("de89 3704 0044 0532 0130 00").unwrap(), "DE89370400440532013000");
        assert_eq!(iban("GB82WEST12345698765432").unwrap(), "GB82WEST12345698765432");
        assert_eq!(iban("").unwrap(), "");
        for wrong in ["DE89370400440532013001", "DE89370400440523013000", "DE1"] {
            assert_eq!(iban(wrong).unwrap_err().field, "iban");
        }
    }

    #[test]
    fn a_vat_number_of_the_wrong_form_or_with_a_wrong_digit_is_refused() {
        assert_eq!(vat_number("gb 999 9999 73").unwrap(), "GB999999973");
        for wrong in ["GB12", "GB999999974", "999999973"] {
            assert_eq!(vat_number(wrong).unwrap_err().field, "vat_number");
        }
    }

    #[test]
    fn a_stored_password_is_kept_only_for_the_same_server() {
        let entered = |server: &str, password: &str| BusinessMail {
            sender: "shop@example.com".into(),
            server: server.into(),
            user: "shop".into(),
            password: password.into(),
            ..BusinessMail::default()
        };
        let stored = mail(&entered("smtp.example", "hunter2"), &Mail::default()).unwrap();
        assert_eq!(mail(&entered("smtp.example", ""), &stored).unwrap().password, "hunter2");
        assert_eq!(mail(&entered("other.example", ""), &stored).err().unwrap().field, "password");
    }

    #[test]
    fn an_apps_secrets_are_kept_only_for_the_same_server_and_app() {
        let same = || BusinessMail {
            sender: "shop@example.com".into(),
            server: "smtp.example".into(),
            user: "shop".into(),
            oauth: "google".into(),
            client_id: "app".into(),
            ..BusinessMail::default()
        };
        let first = BusinessMail { client_secret: "s3cret".into(), refresh_token: "again".into(), ..same() };
        let stored = mail(&first, &Mail::default()).unwrap();
        assert!(mail(&same(), &stored).unwrap() == stored);
        for (entered, field) in [
            (BusinessMail { server: "other.example".into(), ..same() }, "client_secret"),
            (BusinessMail { client_id: "other".into(), client_secret: "new".into(), ..same() }, "refresh_token"),
            (BusinessMail { oauth: "microsoft".into(), ..same() }, "tenant"),
            (BusinessMail { oauth: "other".into(), ..same() }, "oauth"),
            (BusinessMail { oauth: String::new(), ..same() }, "password"),
        ] {
            assert_eq!(mail(&entered, &stored).err().unwrap().field, field);
        }
    }
}

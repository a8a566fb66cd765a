//! A customer's details in forms and on pages.

use kit::Desk;
use kit::web::locale::Locale;
use kit::web::problem::is_generated;
use kit::web::{Editor, Field, Tone, facts, notice};
use maud::{Html, html};
use stockmesh_desk_core::customers::check;
use stockmesh_proto::desk::v1::{Customer, CustomerDetails, PostalAddress};
use stockmesh_types::{Reason, Reject};

use super::texts as say;

pub const NAME: Field = Field::text("name", say::NAME);
pub const EMAIL: Field = Field::text("email", say::EMAIL).optional();
pub const PHONE: Field = Field::text("phone", say::PHONE).optional();

/// Street, city, region, postal code and country.
pub struct AddressFields([Field<'static>; 5]);

pub const HOME: AddressFields = AddressFields::new(["street", "city", "region", "postal_code", "country"]);

impl AddressFields {
    pub const fn new([street, city, region, postal_code, country]: [&'static str; 5]) -> Self {
        Self([
            Field::area(street, say::STREET, 2).optional().max_length(400),
            Field::text(city, say::CITY).optional().max_length(100),
            Field::text(region, say::REGION).optional().max_length(100),
            Field::text(postal_code, say::POSTAL_CODE).optional().max_length(100),
            Field::country(country, say::COUNTRY).optional(),
        ])
    }

    pub fn render(&self, editor: &Editor) -> Html {
        let [street, rest @ ..] = &self.0;
        html! { (editor.field(street)) div.fields { @for field in rest { (editor.field(field)) } } }
    }

    /// Proposes the country that has most of the business's sites.
    pub async fn with_usual_country(&self, desk: &Desk, editor: Editor) -> Result<Editor, Reject> {
        let sites = desk.readers.read(|connection| Ok(desk_base::sites::profiles(connection)?)).await?;
        let mut all: Vec<String> =
            sites.into_iter().filter_map(|site| Some(site.details?.address?.country_code)).collect();
        all.retain(|code| !code.is_empty());
        all.sort_unstable();
        let country = all.chunk_by(String::eq).max_by_key(|same| same.len()).map(|same| same[0].clone());
        Ok(editor.with(&self.0[4], country.unwrap_or_default()))
    }

    /// The address; `None`: it has at most a country.
    pub fn read(&self, editor: &Editor) -> Result<Option<PostalAddress>, Reject> {
        let [street, city, region, postal_code, country] = &self.0;
        // The form proposes a country.
        if [street, city, region, postal_code].iter().all(|field| editor.get(field).is_empty()) {
            return Ok(None);
        }
        if let Some(field) = [street, city, country].into_iter().find(|field| editor.get(field).is_empty()) {
            return Err(Reject::new(Reason::MissingField, say::INCOMPLETE_ADDRESS).field(field.name));
        }
        stockmesh_places::check_postal_country(editor.get(country), editor.get(postal_code))
            .map_err(|reject| reject.field(postal_code.name))?;
        let lines = editor.text(street)?;
        let address = Some(PostalAddress {
            lines: lines.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect(),
            city: editor.text(city)?,
            postal_code: editor.text(postal_code)?,
            region: editor.text(region)?,
            country_code: editor.text(country)?,
        });
        let details = CustomerDetails { address, ..CustomerDetails::default() };
        check(&details).map_err(|reject| Reject::new(reject.reason, reject.message).field(street.name))?;
        Ok(details.address)
    }
}

pub fn render(editor: &Editor) -> Html {
    html! { (editor.field(&NAME)) div.fields { (editor.field(&EMAIL)) (editor.field(&PHONE)) } (HOME.render(editor)) }
}

pub fn fill(editor: Editor, details: CustomerDetails) -> Editor {
    let CustomerDetails { name, email, phone, address } = details;
    let PostalAddress { lines, city, postal_code, region, country_code } = address.unwrap_or_default();
    let editor = editor.with(&NAME, name).with(&EMAIL, email).with(&PHONE, phone);
    let values = [lines.join("\n"), city, region, postal_code, country_code];
    HOME.0.into_iter().zip(values).fold(editor, |editor, (field, value)| editor.with(&field, value))
}

/// The typed name, e-mail address and phone number, unchecked.
pub fn typed(editor: &Editor) -> CustomerDetails {
    let [name, email, phone] = [NAME, EMAIL, PHONE].map(|field| editor.get(&field).to_owned());
    CustomerDetails { name, email, phone, address: None }
}

pub fn read(editor: &Editor) -> Result<CustomerDetails, Reject> {
    editor.text(&NAME)?;
    let details = typed(editor);
    check(&details)?;
    Ok(CustomerDetails { address: HOME.read(editor)?, ..details })
}

pub fn details(customer: &Customer, locale: &Locale) -> Html {
    let details = customer.details.clone().unwrap_or_default();
    facts(&[
        (say::NAME, &details.name),
        (say::EMAIL, &details.email),
        (say::PHONE, &details.phone),
        (say::ADDRESS, &say::address(&details, locale)),
        (say::NUMBER, &Some(customer.customer_id.as_str()).filter(|id| !is_generated(id)).unwrap_or_default()),
        (say::GROUP, &customer.group),
        (
            say::ALSO,
            &Vec::from_iter(customer.merged.iter().map(String::as_str).filter(|id| !is_generated(id))).join(", "),
        ),
    ])
}

/// Warns of likely duplicates. `href` gives the link for a customer's id.
pub fn duplicates_notice(duplicates: &[Customer], href: impl Fn(&str) -> String) -> Html {
    html! {
        @if !duplicates.is_empty() {
            (notice(Tone::Care, html! {
                b { (say::DUPLICATE) }
                @for known in duplicates { br; a href=(href(&known.customer_id)) { (say::name(known)) } " " (say::contact(known)) }
            }))
        }
    }
}

#[cfg(test)]
mod tests {
    use kit::web::request::Form;

    use super::*;

    #[test]
    fn an_address_is_whole_or_absent_and_a_refusal_names_its_field() {
        let read = |query: &str| read(&Editor::submitted(&Locale::default(), &Form::of(&query.parse().unwrap())));
        assert_eq!(read("/?name=Jo").unwrap().address, None);
        let home = read("/?name=Jo&street=a%0A%0Ab&city=Leeds&country=GB").unwrap().address.unwrap();
        assert_eq!(home.lines, ["a", "b"]);
        for (query, field) in [
            ("/?email=jo@example.com", "name"),
            ("/?name=Jo&email=jo", "email"),
            ("/?name=Jo&street=a&country=GB", "city"),
            ("/?name=Jo&street=a%0Ab%0Ac%0Ad%0Ae&city=Leeds&country=GB", "street"),
        ] {
            assert_eq!(read(query).unwrap_err().field, field, "{query}");
        }
    }
}

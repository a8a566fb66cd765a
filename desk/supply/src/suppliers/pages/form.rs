//! The form that onboards, completes or changes a supplier.

use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::{Html, html};
use stockmesh_desk_core::suppliers::{MAX_DAYS, MAX_NAME, weekday_names};
use stockmesh_office_proto::v1::{
    CreateSupplierRequest, Supplier, SupplierClosure, SupplierContact, SupplierState, UpdateSupplierRequest,
};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_types::{Currency, Reason, Reject};

use super::{EDIT, actions, link, load};
use crate::suppliers::by_name::{USUAL_LEAD_TIME_DAYS, USUAL_PAYMENT_DAYS};
use crate::suppliers::changes::{self, Actor, Outcome};
use crate::suppliers::{self, bank_accounts};

pub const NEW: &str = "/suppliers/new";
pub const ADDRESS: &str = "/suppliers/edit";
/// Longest name of an account's holder in a bank file.
const MAX_HOLDER: usize = 70;

const NAME: Field = Field::text("name", "Legal name").max_length(MAX_NAME);
const VAT_NUMBER: Field = Field::text("vat_number", "VAT number").optional();
const STREET: Field = Field::area("street", "Street", 2).optional().max_length(404).path("address.lines");
const CITY: Field = Field::text("city", "Town or city").optional().path("address.city");
const POSTAL_CODE: Field = Field::text("postal_code", "Postcode").optional().path("address.postal_code");
const REGION: Field = Field::text("region", "County or state").optional().path("address.region");
const COUNTRY: Field = Field::country("country", "Country").optional().path("address.country_code");
const PHONE: Field = Field::text("phone", "Phone").optional().hint("The number to call when bank details change.");
const EMAIL: Field = Field::text("order_email", "E-mail for orders").optional();
const IBAN: Field = Field::text("iban", "IBAN").optional().path("account.iban").hint("It is approved separately.");
const BIC: Field = Field::text("bic", "BIC").optional().path("account.bic").hint("Needed outside SEPA.");
const CURRENCY: Field = Field::text("currency_code", "Currency").max_length(3);
const PAYMENT_DAYS: Field = Field::number("payment_days", "Days to pay", 0, MAX_DAYS);
const LEAD_TIME: Field = Field::number("lead_time_days", "Lead time in working days", 0, MAX_DAYS);
const MINIMUM: Field = Field::money("minimum_order", "Minimum order value").optional().path("minimum_order_minor");
const DELIVERY_TERMS: Field = Field::text("delivery_terms", "Delivery terms").optional().hint("Such as DAP Leeds.");
const ACCOUNT_NUMBER: Field = Field::text("account_number", "Our account number").optional();
const NOTE: Field = Field::text("note", "Internal note").optional().max_length(500);
const ACCEPT_SIMILAR: Field = Field::checkbox("accept_similar", "I have checked that this is another supplier");
const VERSION: Field = Field::hidden("version");
const WORKING_DAYS: &str = "working_days";
const ORDER_DAYS: &str = "order_days";

/// Repeating fields, named like `contacts-0-name`. The form shows the filled rows and two blank ones.
struct Rows<const N: usize> {
    name: &'static str,
    fields: [Field<'static>; N],
}

const CONTACTS: Rows<4> = Rows {
    name: "contacts",
    fields: [
        Field::text("name", "Name"),
        Field::text("role", "Role"),
        Field::text("email", "E-mail"),
        Field::text("phone", "Phone"),
    ],
};
const CLOSURES: Rows<2> = Rows {
    name: "closures",
    fields: [Field::date("first_date", "Closed from"), Field::date("last_date", "Closed until")],
};

impl<const N: usize> Rows<N> {
    /// More than a supplier may have, so that too many are refused and not dropped.
    const MAX: usize = 60;

    fn names(&self, at: usize) -> [String; N] {
        self.fields.map(|field| format!("{}-{at}-{}", self.name, field.name))
    }

    /// The rows that have an entry, each with its position in the form.
    fn read(&self, editor: &Editor) -> Vec<(usize, [String; N])> {
        let row = |at| (at, self.names(at).map(|name| editor.get(&Field::hidden(&name)).to_owned()));
        (0..Self::MAX).map(row).filter(|(_, values)| values.iter().any(|value| !value.is_empty())).collect()
    }

    fn fill(&self, editor: Editor, rows: impl Iterator<Item = [String; N]>) -> Editor {
        let values = rows.enumerate().flat_map(|(at, values)| self.names(at).into_iter().zip(values));
        values.fold(editor, |editor, (name, value)| editor.with(&Field::hidden(&name), value))
    }

    /// The form's name for a refused field, such as `contacts[0].name`.
    fn locate(&self, editor: &Editor, path: &str) -> Option<String> {
        let (index, field) = path.strip_prefix(self.name)?.strip_prefix('[')?.split_once("].")?;
        Some(format!("{}-{}-{field}", self.name, self.read(editor).get(index.parse::<usize>().ok()?)?.0))
    }

    fn render(&self, editor: &Editor) -> Html {
        let filled = self.read(editor).last().map_or(0, |(at, _)| at + 1);
        let input = |field: Field<'_>, name: &str| {
            let mut field = field.optional().path(name);
            field.name = name;
            editor.field(&field)
        };
        html! { @for at in 0..filled + 2 {
            div.fields.four[N == 4] { @for (field, name) in self.fields.into_iter().zip(self.names(at)) { (input(field, &name)) } }
        } }
    }
}

fn ticked_days(editor: &Editor, name: &str) -> Vec<u32> {
    (1..=7).filter(|day| editor.is_ticked(&Field::hidden(&format!("{name}-{day}")))).collect()
}

fn day_boxes(editor: &Editor, name: &str, legend: &str) -> Html {
    let ticked = ticked_days(editor, name);
    html! { fieldset { legend { (legend) } @for day in 1..=7 {
        label.tick { input type="checkbox" name={ (name) "-" (day) } value="yes" checked[ticked.contains(&day)]; (weekday_names(&[day])) }
    } } }
}

fn filled(locale: &Locale, mut supplier: Supplier) -> Editor {
    if supplier.currency_code.is_empty() {
        (supplier.currency_code, supplier.payment_days) = (locale.currency().to_owned(), USUAL_PAYMENT_DAYS);
    }
    let address = supplier.address.unwrap_or_default();
    let minimum = locale.decimal(&Locale::plain(supplier.minimum_order_minor, &supplier.currency_code));
    let mut editor = Editor::new(locale)
        .with(&NAME, supplier.name)
        .with(&VAT_NUMBER, supplier.vat_number)
        .with(&STREET, address.lines.join("\n"))
        .with(&CITY, address.city)
        .with(&POSTAL_CODE, address.postal_code)
        .with(&REGION, address.region)
        .with(&COUNTRY, address.country_code)
        .with(&PHONE, supplier.phone)
        .with(&EMAIL, supplier.order_email)
        .with(&CURRENCY, supplier.currency_code)
        .with(&PAYMENT_DAYS, supplier.payment_days.to_string())
        .with(&LEAD_TIME, supplier.lead_time_days.to_string())
        .with(&MINIMUM, if supplier.minimum_order_minor == 0 { "" } else { &minimum })
        .with(&DELIVERY_TERMS, supplier.delivery_terms)
        .with(&ACCOUNT_NUMBER, supplier.account_number)
        .with(&NOTE, supplier.note)
        .with(&VERSION, supplier.version.to_string());
    for (name, days) in [(WORKING_DAYS, supplier.working_days), (ORDER_DAYS, supplier.order_days)] {
        editor = days.iter().fold(editor, |editor, day| editor.with(&Field::hidden(&format!("{name}-{day}")), "yes"));
    }
    editor = CLOSURES.fill(editor, supplier.closures.into_iter().map(|one| [one.first_date, one.last_date]));
    CONTACTS.fill(editor, supplier.contacts.into_iter().map(|one| [one.name, one.role, one.email, one.phone]))
}

fn entered(editor: &Editor, supplier_id: &str) -> Result<Supplier, Reject> {
    let currency = Currency::entered(&editor.text(&CURRENCY)?.to_uppercase());
    let currency = currency.map_err(|reject| editor.blame(&CURRENCY, reject))?;
    let days = |field| editor.number(field).map(|days| u32::try_from(days).unwrap_or(0));
    let closure = |(_, [first_date, last]): (_, [String; 2])| SupplierClosure {
        last_date: if last.is_empty() { first_date.clone() } else { last },
        first_date,
    };
    let contact = |(_, [name, role, email, phone]): (_, [String; 4])| SupplierContact { name, role, email, phone };
    Ok(Supplier {
        supplier_id: supplier_id.to_owned(),
        name: editor.text(&NAME)?,
        vat_number: editor.text(&VAT_NUMBER)?,
        address: Some(PostalAddress {
            lines: editor.text(&STREET)?.lines().map(str::to_owned).collect(),
            city: editor.text(&CITY)?,
            postal_code: editor.text(&POSTAL_CODE)?,
            region: editor.text(&REGION)?,
            country_code: editor.text(&COUNTRY)?,
        }),
        phone: editor.text(&PHONE)?,
        order_email: editor.text(&EMAIL)?,
        currency_code: currency.code().to_owned(),
        payment_days: days(&PAYMENT_DAYS)?,
        account_number: editor.text(&ACCOUNT_NUMBER)?,
        delivery_terms: editor.text(&DELIVERY_TERMS)?,
        lead_time_days: days(&LEAD_TIME)?,
        working_days: ticked_days(editor, WORKING_DAYS),
        order_days: ticked_days(editor, ORDER_DAYS),
        closures: CLOSURES.read(editor).into_iter().map(closure).collect(),
        minimum_order_minor: if editor.get(&MINIMUM).is_empty() {
            0
        } else {
            editor.money(&MINIMUM, currency.code())?
        },
        contacts: CONTACTS.read(editor).into_iter().map(contact).collect(),
        note: editor.text(&NOTE)?,
        version: editor.get(&VERSION).parse().unwrap_or(0),
        ..Supplier::default()
    })
}

fn page(visitor: &Visitor, stored: &Supplier, editor: &Editor, has_similar: bool) -> Reply {
    let is_new = stored.supplier_id.is_empty();
    let fields = |all: &[Field<'_>]| html! { @for field in all { (editor.field(field)) } };
    let company = html! { div.body { div.fields {
        (fields(&[NAME, VAT_NUMBER]))
        @if has_similar || editor.is_ticked(&ACCEPT_SIMILAR) { div.full { (editor.field(&ACCEPT_SIMILAR)) } }
        div.full { (editor.field(&STREET)) }
        (fields(&[CITY, POSTAL_CODE, REGION, COUNTRY, EMAIL, PHONE]))
        @if is_new { (fields(&[IBAN, BIC])) }
    } } };
    let calendar = html! { div.body {
        (day_boxes(editor, WORKING_DAYS, "Working days"))
        (day_boxes(editor, ORDER_DAYS, "Takes orders only on"))
        (CLOSURES.render(editor))
    } };
    let terms = fields(&[CURRENCY, PAYMENT_DAYS, LEAD_TIME, MINIMUM, DELIVERY_TERMS, ACCOUNT_NUMBER, NOTE, VERSION]);
    let content = html! {
        div.split {
            div.stack { (card("Company", company)) (card("Contacts", html! { div.body { (CONTACTS.render(editor)) } })) (card("Calendar", calendar)) }
            div.stack { (card("Terms", html! { div.body { (terms) } })) }
        }
        @if is_new || stored.state() == SupplierState::Unapproved {
            @let (note, button) = visitor.client().announce(("You can order from this supplier once it is approved.", "Submit for approval"), "Add supplier");
            (editor.savebar(note, button))
        } @else {
            (editor.savebar("A new name, VAT number, address, phone, e-mail, currency or payment term needs approval.", "Save"))
        }
    };
    let head = Head::new(if is_new { "New supplier" } else { &stored.name });
    Ok(visitor.page(head, editor.form(&link(&visitor.path, stored), content)))
}

/// The supplier that the form begins with.
async fn stored(visitor: &Visitor) -> Result<Supplier, Reject> {
    if visitor.path != NEW {
        return load(visitor).await;
    }
    Ok(Supplier { lead_time_days: USUAL_LEAD_TIME_DAYS, working_days: (1..=5).collect(), ..Supplier::default() })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(EDIT)?;
    let stored = stored(&visitor).await?;
    page(&visitor, &stored, &filled(&visitor.locale, stored.clone()), false)
}

async fn submit(visitor: &Visitor, editor: &Editor, request_id: String, id: &str) -> Result<Outcome, Reject> {
    let (supplier, accept_similar) = (Some(entered(editor, id)?), editor.is_ticked(&ACCEPT_SIMILAR));
    let (actor, writer) = (Actor::of(&visitor.client()), &visitor.desk.writer);
    if !id.is_empty() {
        let request = UpdateSupplierRequest { request_id, supplier, accept_similar };
        return writer.run(move |connection| changes::update(connection, &actor, &request)).await;
    }
    let (request, iban) = (CreateSupplierRequest { request_id, supplier, accept_similar }, editor.text(&IBAN)?);
    let (bic, credentials) = (editor.text(&BIC)?, visitor.credentials.clone());
    let create = move |connection: &Connection| {
        let outcome = changes::create(connection, &actor, &request)?;
        if !iban.is_empty() {
            let Supplier { supplier_id, name, .. } = &outcome.supplier;
            let account =
                BankDetails { holder: name.chars().take(MAX_HOLDER).collect(), iban, bic, ..BankDetails::default() };
            bank_accounts::request(connection, &request.request_id, supplier_id, &account, &credentials)?;
        }
        Ok(outcome)
    };
    writer.run(create).await
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(EDIT)?;
    let (stored, editor) = (stored(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    let reject = match submit(&visitor, &editor, form.request()?, &stored.supplier_id).await {
        Ok(outcome) => {
            return Ok(visitor.finish(&suppliers::address(&outcome.supplier.supplier_id), Ok(actions::flash(&outcome))));
        }
        Err(reject) => reject,
    };
    let path = reject.field.trim_start_matches("supplier.").to_owned();
    let field = CONTACTS.locate(&editor, &path).or_else(|| CLOSURES.locate(&editor, &path)).unwrap_or(path);
    let has_similar = reject.reason == Reason::SupplierExists;
    editor.refuse(reject.field(field));
    page(&visitor, &stored, &editor, has_similar)
}

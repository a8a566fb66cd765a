//! The form of the terms of one site or many. Only the fields that somebody changes are saved, so sites keep their differences, and others' changes stay.
//!
//! Must not know: the other pages.

use std::collections::BTreeSet;

use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, card_with, hidden, more};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::{DateRange, NetworkData};
use stockmesh_types::Reject;

use super::{SAVE, SAVE_EFFECT, form_of, open_sites, saved};
use crate::document::ensure_carrier;
use crate::routing::draft::Draft;
use crate::routing::entries::{self, invalid};
use crate::routing::review::subject_key;
use crate::routing::terms::{self, KINDS, Setting, Subject, Term, Value};
use crate::routing::words::{Names, days, service_label};
use crate::routing::{SERVICE, SET, SITES, TERMS};

/// Stands in a field whose value is not the same at all sites.
const DIFFERS: &str = "differs";
const MAX_COUNT: i64 = 1_000_000;
const NEW_FIRST: Field = Field::date("new_first", "From").optional();
const NEW_LAST: Field = Field::date("new_last", "Until").optional();
const NEW_ORDERS: Field = Field::number("new_orders", "Orders", 0, MAX_COUNT).optional();

/// The sites of a form, and the data as saving would begin with it.
struct Selection {
    subjects: BTreeSet<Subject>,
    data: NetworkData,
    settings: Vec<Setting>,
}

impl Selection {
    fn of(draft: &Draft, form: &Form) -> Result<Self, Reject> {
        let (names, mut data) = (&draft.names, draft.data.clone());
        ensure_carrier(&mut data, &names.time_zone);
        terms::complete(&mut data, &names.sites, &names.time_zone);
        let mut subjects = BTreeSet::new();
        for key in form.all("key") {
            match key.split_once(':') {
                Some(("all", _)) => subjects.extend(KINDS.map(|kind| Subject::Kind(kind.into()))),
                Some(("kind", kind)) => subjects.extend(kind.parse().ok().map(Subject::Kind)),
                Some((_, name)) => {
                    let groups = data.groups.iter().filter(|group| group.name == name);
                    subjects.extend(groups.flat_map(|group| group.nodes.clone()).map(Subject::Node));
                }
                None => subjects.extend([Subject::Node(key.to_owned())]),
            }
        }
        // A kind shows the terms of its sites, as far as it has any.
        let of_kinds = open_sites(names).filter(|site| subjects.contains(&Subject::Kind(site.kind)));
        let mut shown: BTreeSet<Subject> = of_kinds.map(|site| Subject::Node(site.node.clone())).collect();
        let has_sites = !shown.is_empty();
        shown.extend(subjects.iter().filter(|one| !has_sites || matches!(one, Subject::Node(_))).cloned());
        let settings = shown.iter().map(|one| one.setting(&data, &names.sites));
        let settings: Vec<Setting> = settings.filter(|setting| !setting.is_empty()).collect();
        if settings.is_empty() {
            return Err(invalid("choose the sites to edit"));
        }
        Ok(Self { subjects, data, settings })
    }

    /// Each service that exists or collects at one of the sites.
    fn services(&self) -> BTreeSet<(String, String)> {
        let collected = self.settings.iter().flat_map(Setting::keys).filter_map(|term| match term {
            Term::CutOff(carrier, service) => Some((carrier.clone(), service.clone())),
            _ => None,
        });
        let all = self
            .data
            .carriers
            .iter()
            .flat_map(|one| one.services.iter().map(|service| (one.name.clone(), service.name.clone())));
        all.chain(collected).collect()
    }

    fn dated(&self) -> BTreeSet<Term> {
        self.settings.iter().flat_map(Setting::keys).filter(|term| matches!(term, Term::OnDates(..))).cloned().collect()
    }

    fn terms(&self) -> Vec<Term> {
        let mut all =
            vec![Term::Weekdays, Term::TimeZone, Term::Holidays, Term::ExtraDays, Term::PerDay, Term::PerHour];
        all.extend([Term::Opens, Term::Preparation, Term::Release, Term::PerShipment, Term::PerUnit, Term::Shelf]);
        all.extend(
            [Term::Pickup, Term::BringPickups].into_iter().chain((1..=7).map(Term::OnWeekday)).chain(self.dated()),
        );
        for (carrier, service) in self.services() {
            all.extend([Term::CutOff(carrier.clone(), service.clone()), Term::CollectedOn(carrier, service)]);
        }
        all
    }

    /// The text that a term's field begins with.
    fn text(&self, names: &Names, term: &Term) -> String {
        let value = self.settings[0].get(term);
        match (term, value) {
            _ if self.settings.iter().any(|other| other.get(term) != value) => DIFFERS.to_owned(),
            (Term::PerShipment | Term::PerUnit, Some(Value::Number(minor))) => {
                names.locale.decimal(&Locale::plain(*minor, names.locale.currency()))
            }
            // A time field ends at 23:59, and reads 00:00 as the end of the day.
            (Term::CutOff(..) | Term::Pickup, Some(Value::Number(1_440))) => "00:00".to_owned(),
            _ => names.value(term, value),
        }
    }
}

fn name_of(term: &Term) -> String {
    let debug = format!("{term:?}");
    let words = debug.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-' && letter != ',');
    words.collect::<String>().replace(',', "_").to_lowercase()
}

fn field<'a>(term: &Term, name: &'a str, label: &'a str) -> Field<'a> {
    let field = match term {
        Term::Weekdays | Term::TimeZone => return Field::text(name, label).hint(hint(term)),
        Term::CollectedOn(..) => Field::text(name, label),
        Term::Holidays | Term::ExtraDays => Field::text(name, label).max_length(12_000),
        Term::CutOff(..) | Term::Opens | Term::Pickup => Field::time(name, label),
        Term::PerDay | Term::PerHour => Field::number(name, label, 1, MAX_COUNT),
        Term::OnWeekday(_) | Term::OnDates(..) | Term::Shelf => Field::number(name, label, 0, MAX_COUNT),
        Term::Preparation => Field::number(name, label, 0, 30),
        Term::Release => Field::number(name, label, 0, 43_200),
        Term::PerShipment | Term::PerUnit => Field::money(name, label),
        Term::BringPickups => return Field::choice(name, label, &[("No", "No"), ("Yes", "Yes")]),
    };
    field.optional().hint(hint(term))
}

fn hint(term: &Term) -> &'static str {
    match term {
        Term::Weekdays => "Such as Mon-Fri, Sun",
        Term::TimeZone => "Such as Europe/London",
        Term::Holidays => "Such as 2027-12-25, 2027-12-27",
        Term::CutOff(..) => "Empty: it does not collect here",
        Term::CollectedOn(..) => "Empty: every working day",
        Term::PerDay | Term::PerHour => "Empty: no limit",
        Term::OnDates(..) => "Empty removes this exception",
        Term::Release => "Empty: at once",
        Term::Shelf => "Of each item. A store also keeps one unit in four for its till.",
        Term::Pickup => "Empty: no pickups",
        _ => "",
    }
}

fn read(names: &Names, editor: &Editor, term: &Term, field: &Field<'_>) -> Result<Option<Value>, Reject> {
    let text = editor.text(field)?;
    Ok(Some(match term {
        _ if text.is_empty() => return Ok(None),
        Term::Weekdays | Term::CollectedOn(..) => Value::Days(entries::read(editor, field, entries::weekdays)?),
        Term::Holidays | Term::ExtraDays => Value::Dates(entries::read(editor, field, entries::dates)?),
        Term::TimeZone if jiff::tz::TimeZone::get(&text).is_ok() => Value::Text(text),
        Term::TimeZone => return Err(editor.blame(field, invalid(format!("there is no time zone {text:?}")))),
        Term::CutOff(..) | Term::Pickup => Value::Number(editor.minute(field)?.into()),
        Term::Opens => Value::Number((editor.minute(field)? % 1_440).into()),
        Term::PerShipment | Term::PerUnit => Value::Number(editor.money(field, names.locale.currency())?),
        Term::BringPickups => Value::Number((text == "Yes").into()),
        _ => Value::Number(editor.number(field)?),
    }))
}

/// The changed terms with their new values.
fn changed(
    names: &Names,
    selection: &Selection,
    editor: &Editor,
    form: &Form,
) -> Result<Vec<(Term, Option<Value>)>, Reject> {
    let mut changed = Vec::new();
    for term in selection.terms() {
        let (name, label) = (name_of(&term), names.term(&[&selection.data], &term));
        let typed = form.get(&name).trim();
        if typed != form.get(&format!("was.{name}")) {
            let value = read(names, editor, &term, &field(&term, &name, &label))?;
            changed.push((term, value));
        }
    }
    match (entries::range(editor, &NEW_FIRST, &NEW_LAST)?, editor.text(&NEW_ORDERS)?.parse().ok()) {
        (Some(DateRange { first_date, last_date }), Some(orders)) => {
            changed.push((Term::OnDates(first_date, last_date, Vec::new()), Some(Value::Number(orders))));
        }
        (Some(_), None) => return Err(editor.blame(&NEW_ORDERS, invalid("enter the orders a day for these dates"))),
        (None, Some(_)) => return Err(editor.blame(&NEW_FIRST, invalid("enter the dates of this capacity"))),
        (None, None) => {}
    }
    Ok(changed)
}

fn page(visitor: &Visitor, draft: &Draft, selection: &Selection, editor: &Editor, form: &Form) -> Reply {
    let names = &draft.names;
    let labelled = |term: &Term, label: &str| -> Html {
        let name = name_of(term);
        let was = format!("was.{name}");
        let field = match form.get(&was) {
            DIFFERS => Field::text(&name, label).optional().hint(hint(term)),
            _ => field(term, &name, label),
        };
        html! { (hidden(&[(&was, form.get(&was))])) (editor.field(&field)) }
    };
    let fields =
        |terms: &[Term]| html! { @for term in terms { (labelled(term, &names.term(&[&selection.data], term))) } };
    let collections = html! {
        @for (carrier, service) in selection.services() { div.body { fieldset {
            legend { (service_label(&[&selection.data], &carrier, &service)) }
            div.fields {
                (labelled(&Term::CutOff(carrier.clone(), service.clone()), "Cut-off"))
                (labelled(&Term::CollectedOn(carrier, service), "Collects on"))
            }
        } } }
        div.body { div.fields { (fields(&[Term::Pickup, Term::BringPickups])) } }
    };
    let capacity = html! {
        div.body { div.fields { (fields(&[Term::PerDay, Term::Shelf])) } }
        div.body { fieldset {
            legend { "Orders on single weekdays" }
            div.fields.four { @for day in 1..=7 { (labelled(&Term::OnWeekday(day), &days(&[day]))) } }
        } }
        div.body {
            @let dated = Vec::from_iter(selection.dated());
            @if !dated.is_empty() { div.fields { (fields(&dated)) } }
            fieldset {
                legend { "Orders a day on certain dates" }
                div.fields.three { @for field in [NEW_FIRST, NEW_LAST, NEW_ORDERS] { (editor.field(&field)) } }
            }
        }
    };
    let plain = |title: &str, terms: &[Term]| card(title, html! { div.body { div.fields { (fields(terms)) } } });
    let content = html! {
        @for subject in &selection.subjects { (hidden(&[("key", &subject_key(subject))])) }
        div.split.even {
            div.stack { (card("Capacity and shelf", capacity)) (card_with("Collections", more(SERVICE, "Add a service"), collections)) }
            div.stack {
                (plain("Days", &[Term::Weekdays, Term::TimeZone, Term::Holidays, Term::ExtraDays]))
                (plain(&format!("Handling, in {}", names.locale.currency()), &[Term::PerShipment, Term::PerUnit]))
                (plain("Pace", &[Term::PerHour, Term::Opens, Term::Preparation, Term::Release]))
            }
        }
        (editor.savebar(SAVE_EFFECT, SAVE))
    };
    let subjects = Vec::from_iter(selection.subjects.iter().cloned());
    let line = match subjects.as_slice() {
        [Subject::Node(_)] => "",
        [Subject::Kind(_), ..] => "Fields that you change apply to all of them, and to those that you add later.",
        _ => "Fields that you change apply to all of them.",
    };
    Ok(visitor.page(Head::new(names.subjects(&subjects)).line(line), editor.form(TERMS, content)))
}

fn open(visitor: &Visitor, draft: &Draft, keys: &Form) -> Reply {
    let selection = Selection::of(draft, keys)?;
    let form = form_of(selection.terms().iter().flat_map(|term| {
        let text = Some(selection.text(&draft.names, term)).filter(|text| !text.is_empty());
        let text = text.unwrap_or_else(|| if *term == Term::BringPickups { "No" } else { "" }.to_owned());
        [(name_of(term), text.clone()), (format!("was.{}", name_of(term)), text)]
    }));
    page(visitor, draft, &selection, &Editor::submitted(&visitor.locale, &form), &form)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    open(&visitor, &Draft::load(&visitor).await?, &visitor.query)
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, editor) = (Draft::load(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    if !editor.is_saved() {
        return open(&visitor, &draft, &form);
    }
    let selection = Selection::of(&draft, &form)?;
    let outcome = async {
        let (changed, mut data) = (changed(&draft.names, &selection, &editor, &form)?, selection.data.clone());
        terms::edit(&mut data, &draft.names.sites, &selection.subjects, |setting| {
            for (term, value) in &changed {
                setting.remove(term);
                setting.extend(value.clone().map(|value| (term.clone(), value)));
            }
        });
        draft.save(&visitor, data).await
    };
    match outcome.await {
        Ok(()) => Ok(visitor.finish(SITES, Ok(saved()))),
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &draft, &selection, &editor, &form)
        }
    }
}

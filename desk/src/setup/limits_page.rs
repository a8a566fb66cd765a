//! The form for the refund limits of all roles, in one currency.

use kit::approvals::loosening;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice, post_form};
use maud::{Html, html};
use stockmesh_types::{Currency, Reject};

use super::pages::{self, VERSION, read_only};
use super::rates::{HIGHER_LIMITS, ROLES, Tables};
use super::{LIMITS, SET_RATES, SHOW, texts as say};

const CURRENCY: Field = Field::text("currency", say::CURRENCY).max_length(3);

/// Names of a role's fields: for kept goods, for returned goods, and per day.
fn names(role: &str) -> [String; 3] {
    ["kept", "returned", "daily"].map(|limit| format!("{role}.{limit}"))
}

fn fields([kept, returned, daily]: &[String; 3]) -> [Field<'_>; 3] {
    [Field::money(kept, say::KEPT), Field::money(returned, say::RETURNED), Field::money(daily, say::DAILY).optional()]
}

fn limits(tables: &Tables, role: &str, currency: &str) -> [Option<i64>; 3] {
    let (kept, returned) = tables.per_order_of(role, currency).unwrap_or_default();
    [Some(kept), Some(returned), tables.daily_of(role, currency)]
}

fn currency(visitor: &Visitor) -> Result<String, Reject> {
    let chosen = visitor.query.get(CURRENCY.name).trim().to_uppercase();
    Ok(Currency::entered(if chosen.is_empty() { visitor.locale.currency() } else { &chosen })?.code().to_owned())
}

fn role_card(visitor: &Visitor, tables: &Tables, editor: &Editor, role: &str, currency: &str) -> Html {
    let (names, may) = (names(role), visitor.client().may(SET_RATES));
    let files = [&tables.per_order_file, &tables.per_order_file, &tables.daily_file];
    let cells = fields(&names).into_iter().zip(limits(tables, role, currency)).zip(files);
    card(
        say::limited(role),
        html! { div.body { div.fields.three role="group" aria-label=(say::limited(role)) {
            @for ((field, minor), file) in cells {
                @if may && file.is_none() { (editor.field(&field)) } @else {
                    @let amount = minor.map(|minor| visitor.locale.money(minor, currency)).unwrap_or_default();
                    (read_only(field.label, &amount, &file.as_deref().map(say::set_in).unwrap_or_default()))
                }
            }
        } } },
    )
}

fn page(visitor: &Visitor, tables: &Tables, editor: &Editor, currency: &str, waiting: Html) -> Reply {
    let (may, action) = (visitor.client().may(SET_RATES), address(LIMITS, &[(CURRENCY.name, currency)]));
    let cards = html! { @for (role, _) in ROLES { (role_card(visitor, tables, editor, role, currency)) } };
    let main = html! {
        (waiting)
        (Editor::new(&visitor.locale).with(&CURRENCY, currency).chooser(LIMITS, &[CURRENCY]))
        @if may && tables.daily_file.is_none() && !tables.has_daily(currency) {
            (notice(Tone::Care, html! { (say::NO_DAILY) ". " (post_form(&action, &[], html! { button.more name="do" value="usual" { (say::USE_USUAL_LIMITS) } })) }))
        }
        @if may && (tables.per_order_file.is_none() || tables.daily_file.is_none()) {
            (editor.form(&action, html! { (editor.field(&VERSION)) (cards) (editor.savebar(say::LIMITS_EFFECT, say::SAVE)) }))
        } @else { (cards) }
    };
    let (title, help, _) = say::step("limits");
    Ok(visitor.page(Head::new(title).line(help), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (currency, tables) = (currency(&visitor)?, Tables::load(&visitor.client()).await?);
    let waiting = loosening::card(&visitor, &HIGHER_LIMITS).await?;
    let mut editor = Editor::new(&visitor.locale).with(&VERSION, tables.version.to_string());
    for (role, _) in ROLES {
        for (name, minor) in names(role).iter().zip(limits(&tables, role, &currency)) {
            let amount = minor.map(|minor| Locale::plain(minor, &currency));
            editor = editor.with(&Field::hidden(name), amount.unwrap_or_default());
        }
    }
    page(&visitor, &tables, &editor, &currency, waiting)
}

fn read(mut tables: Tables, editor: &Editor, currency: &str) -> Result<Tables, Reject> {
    for (role, _) in ROLES {
        let names = names(role);
        let [kept, returned, daily] = fields(&names);
        if tables.per_order_file.is_none() {
            tables.set_per_order(role, currency, (editor.money(&kept, currency)?, editor.money(&returned, currency)?));
        }
        if tables.daily_file.is_none() {
            let minor = (!editor.get(&daily).is_empty()).then(|| editor.money(&daily, currency));
            tables.set_daily(role, currency, minor.transpose()?);
        }
    }
    Ok(tables)
}

/// The address of an approval, which has the form's entries.
fn link(editor: &Editor, currency: &str) -> String {
    let names: Vec<String> = ROLES.iter().flat_map(|(role, _)| names(role)).collect();
    let entries: Vec<String> = names.iter().map(|name| editor.get(&Field::hidden(name)).to_owned()).collect();
    let pairs = names.iter().zip(&entries).map(|(name, entry)| (name.as_str(), entry.as_str()));
    address(LIMITS, &pairs.chain([(CURRENCY.name, currency)]).collect::<Vec<_>>())
}

/// The form that such an address stands for.
fn linked_form(visitor: &Visitor, version: u64) -> Editor {
    let editor = Editor::new(&visitor.locale).with(&VERSION, version.to_string());
    let names = ROLES.iter().flat_map(|(role, _)| names(role));
    names.fold(editor, |editor, name| editor.with(&Field::hidden(&name), visitor.query.get(&name)))
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_RATES)?;
    let (client, currency, editor) = (visitor.client(), currency(&visitor)?, Editor::submitted(&visitor.locale, &form));
    let (tables, back) = (Tables::load(&client).await?, address(LIMITS, &[(CURRENCY.name, &currency)]));
    if form.get("do") == "usual" {
        let outcome = tables.replace(&client, tables.clone().with_usual_limits(&currency), tables.version).await;
        return Ok(visitor.finish(&back, outcome.map(|()| Flash::done(say::SAVED))));
    }
    if form.get("do") == "reject" {
        return Ok(visitor.finish(&back, loosening::reject(&visitor, &HIGHER_LIMITS).await));
    }
    let editor = if form.get("do") == "approve" { linked_form(&visitor, tables.version) } else { editor };
    let (seen, link) = (pages::seen_version(&editor), link(&editor, &currency));
    let outcome = match read(tables.clone(), &editor, &currency) {
        Ok(after) => tables.replace_limits(&client, after, seen, link).await,
        Err(reject) => Err(reject),
    };
    match outcome {
        Ok(waits) => Ok(visitor.finish(&back, Ok(if waits { loosening::waits() } else { Flash::done(say::SAVED) }))),
        Err(reject) => page(&visitor, &tables, &pages::refused(editor, reject, tables.version), &currency, html! {}),
    }
}

//! Forms keep their entries and mark refusals; tables and exports keep text as text.

use maud::html;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_types::{Reason, Reject};

use super::locale::Locale;
use super::request::Form;
use super::{Cell, Column, Editor, Entries, ExportFormat, Field, KnownSite, SiteDirectory, Table};

const CHANNEL: Field = Field::text("channel", "Channel");
const ITEM: Field = Field::hidden("item");
const PRICE: Field = Field::money("price", "Price").path("steps");
const REQUEST: &str = "019b0768-6a1c-7c3e-9d20-5b1f3c8e0b03";
const SENT: &str = "channel=web&prices[0].item=A&prices[0].price=1.50&prices[1].item=B&prices[1].price=%3Cx\
                    &prices[10].item=C&prices[10].price=3";

/// Knows Leeds, and York, which is retired.
pub(super) fn locale() -> Locale {
    let site = |id: &str, name: &str| KnownSite {
        id: id.to_owned(),
        name: name.to_owned(),
        kind: NodeKind::Store,
        is_retired: name == "York",
    };
    let sites = SiteDirectory::default();
    sites.replace(vec![site("store-1", "Leeds"), site("outlet", "York")]);
    Locale::default().with_sites(&sites)
}

fn submit(button: &str) -> Editor {
    let form = Form::of(&format!("/?request={REQUEST}&{SENT}&{button}").parse().unwrap());
    Editor::submitted(&Locale::default(), &form).with_lines("prices", &ITEM)
}

fn render(editor: &Editor) -> String {
    let lines = Table::<Entries>::new()
        .column("Item", |line| Cell::text(line.get(&ITEM)))
        .column("Price", |line| line.cell(&PRICE));
    editor.form("/", html! { (editor.field(&CHANNEL)) (editor.lines_table(lines)) }).into_string()
}

/// The tag that the notice links to.
fn marked(page: &str) -> Option<&str> {
    let id = page.split_once("href=\"#")?.1.split('"').next()?;
    page.split('<').find(|tag| tag.contains(&format!(" id=\"{id}\"")))
}

#[test]
fn adding_and_removing_lines_keeps_all_entries_and_saves_nothing() {
    for (button, expected) in [
        ("do=update", &[("A", "1.50"), ("B", "<x"), ("C", "3")][..]),
        ("remove=1", &[("A", "1.50"), ("C", "3")]),
        ("add=D", &[("A", "1.50"), ("B", "<x"), ("C", "3"), ("D", "")]),
    ] {
        let editor = submit(button);
        let lines: Vec<_> = editor.lines().iter().map(|line| (line.get(&ITEM), line.get(&PRICE))).collect();
        assert_eq!((&lines[..], editor.get(&CHANNEL), editor.is_saved()), (expected, "web", false));
    }
    assert!(submit("do=save").is_saved());
}

#[test]
fn enter_neither_saves_nor_removes() {
    let page = render(&submit("do=update"));
    assert!(page.split_once("<button").unwrap().1.split('>').next().unwrap().contains("value=\"update\""), "{page}");
}

#[test]
fn a_form_of_too_many_lines_is_not_saved() {
    let lines: String = (20..300).map(|at| format!("prices[{at}].item=X&")).collect();
    let editor = submit(&format!("{lines}do=save"));
    assert!(!editor.is_saved() && render(&editor).contains("at most 200 lines"));
}

#[test]
fn a_refusal_links_to_its_field_and_keeps_the_entries() {
    for (path, tag) in [
        ("prices[2].steps[0].each_minor", Some("name=\"prices[2].price\"")),
        ("prices[1].channel", Some("name=\"channel\"")),
        ("prices[1].item", Some("class=\"error\"")),
        ("channels", None),
    ] {
        let editor = submit("do=save");
        editor.refuse(Reject::new(Reason::InvalidValue, "it is wrong").field(path));
        let page = render(&editor);
        assert_eq!(
            marked(&page).map(|found| found.contains(tag.unwrap_or_default())),
            tag.map(|_| true),
            "{path}: {page}"
        );
        assert_eq!(
            (page.matches("notice stop").count(), page.matches("class=\"error\"").count()),
            (1, usize::from(tag.is_some()))
        );
        assert!(["\"web\"", "\"1.50\"", "\"&lt;x\""].iter().all(|value| page.contains(value)), "{page}");
    }
    let editor = submit("do=save");
    assert_eq!(editor.lines()[0].money(&PRICE, "GBP"), Ok(150));
    assert_eq!(editor.lines()[1].money(&PRICE, "GBP").unwrap_err().field, "prices[1].price");
}

#[test]
fn only_a_request_without_an_answer_keeps_its_id() {
    for (reason, is_kept) in [(Reason::NoAnswer, true), (Reason::RequestIdReused, false)] {
        let editor = submit("do=save");
        editor.refuse(Reject::new(reason, ""));
        assert_eq!(render(&editor).contains(REQUEST), is_kept);
    }
}

#[test]
fn sites_and_countries_are_chosen_by_name_and_unknown_ones_are_refused() {
    let own = ["store-1".to_owned()];
    let (site, country) = (Field::site("site", "Site"), Field::country("country", "Country"));
    for (field, value, refusal) in [
        (site, "outlet", None),
        (site, "dc-9", Some("there is no site “dc-9”")),
        (site, "", Some("Site is missing")),
        (site.among(&own), "store-1", None),
        (site.among(&own), "outlet", Some("York can't be chosen here")),
        (country, "GB", None),
        (country, "ZZ", Some("there is no country “ZZ”")),
    ] {
        let refused = Editor::new(&locale()).with(&field, value).text(&field).err();
        let expected = refusal.map(|message| (field.name.to_owned(), message.to_owned()));
        assert_eq!(refused.map(|reject| (reject.field, reject.message)), expected, "{value}");
    }
    let shown = |field: &Field<'_>| Editor::new(&locale()).field(field).into_string();
    assert!(shown(&site).contains("Choose…</option><option value=\"store-1\">Leeds<"), "{}", shown(&site));
    assert!(!shown(&site.among(&own)).contains("Choose"), "the only site needs no choice");
}

#[test]
fn a_password_is_never_sent_back() {
    let field = Field::password("password", "Password");
    let page = Editor::new(&locale()).with(&field, "hush").field(&field).into_string();
    assert!(page.contains("type=\"password\"") && !page.contains("hush"), "{page}");
}

fn table() -> Table<'static, (&'static str, i64)> {
    Table::<(&str, i64)>::new()
        .column(Column::new("Name", "name"), |(name, _)| Cell::text(*name).link("/x"))
        .column("Amount", |(_, minor)| Cell::money(*minor, "GBP"))
        .column(Column::page_only("Action"), |_| Cell::markup(html! { button {} }))
        .column(Column::export_only("day"), |_| Cell::day("2026-12-11"))
}

const ROWS: [(&str, i64); 2] = [("=1+1", -123_450), ("<b>, \"x\"", 5)];

async fn export(format: ExportFormat) -> Vec<u8> {
    let response = table().export(&Locale::default(), format, "a \"b\"", &ROWS).await.ok().unwrap();
    assert!(response.headers()["content-disposition"].to_str().unwrap().contains("\"a--b-."));
    axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap().into()
}

#[tokio::test]
async fn one_declaration_gives_page_and_csv() {
    let page = table().render(&Locale::default(), &ROWS).into_string();
    assert!(
        page.contains("class=\"number \" data-label=\"Amount\">−£1,234.50<") && page.contains("&lt;b&gt;"),
        "{page}"
    );
    assert!(!page.contains("Dec"), "{page}");
    let csv = "\u{feff}name,Amount,day\r\n'=1+1,-1234.50,2026-12-11\r\n\"<b>, \"\"x\"\"\",0.05,2026-12-11\r\n";
    assert_eq!(String::from_utf8(export(ExportFormat::Csv).await).unwrap(), csv);
}

#[tokio::test]
async fn a_workbook_has_numbers_and_days_but_no_formulas() {
    let mut archive = zip::ZipArchive::new(std::io::Cursor::new(export(ExportFormat::Workbook).await)).unwrap();
    let sheet = std::io::read_to_string(archive.by_name("xl/worksheets/sheet1.xml").unwrap()).unwrap();
    let december_11 = "<v>46367</v>";
    assert!(["<t>=1+1</t>", "<v>-1234.5</v>", december_11].iter().all(|cell| sheet.contains(cell)), "{sheet}");
    assert!(!sheet.contains("<f>"), "{sheet}");
}

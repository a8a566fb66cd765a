//! The page of one bank line, where a person puts its match together from open items, accounts and transfers.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, card, card_with};
use maud::{Html, html};
use stockmesh_proto::feed::v1::BankPartKind as Kind;
use stockmesh_proto::finance::v1::{BankAccountLine, BankItem};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::account::Key;
use super::actions::{RATE, match_lines, worded};
use super::parts::{self, Match, Part, encoded};
use super::{MATCH, exchange, list, texts as say};
use crate::bookkeeping::{Chart, account_part, admit, full_day, read_rate, typed, typed_rate, with_line};

pub const ADDRESS: &str = "/bank/line";
/// Open items on the page.
const MAX_ITEMS: usize = 40;
/// Position of the first line that a form adds, past any that it has.
const NEW_LINES: usize = 1_000;
const TAKE: &str = "take";
/// Value of [`ACCOUNT`] for a manual journal.
const JOURNAL: &str = "journal";

const TITLE: Field = Field::hidden("title");
const PART: Field = Field::hidden("part");
const WAY: Field = Field::choice("way", say::DIRECTION, say::WAYS);
const AMOUNT: Field = Field::money("amount", say::AMOUNT);
const ACCOUNT: Field = Field::hidden("account");
const REST: Field = Field::money("rest", say::AMOUNT).optional().hint(say::REST_HINT);
const TRANSFER: Field =
    Field::text("transfer", say::OWN_ACCOUNT).optional().max_length(64).datalist("banks").hint(say::OWN_ACCOUNT_HINT);
const SEARCH: Field = Field::search("q", say::SEARCH).hint(say::SEARCH_HINT);
const RULE: Field = Field::text("rule", say::RULE_TEXT).optional().max_length(60).hint(say::RULE_HINT);
const NOTE: Field = Field::text("note", say::NOTE).optional().max_length(500);

pub fn link(key: &Key, line: &BankAccountLine) -> String {
    key.at(ADDRESS, &[("statement", &line.statement_id), ("line", &line.line.to_string())])
}

struct Sheet<'a> {
    visitor: &'a Visitor,
    key: Key,
    line: BankAccountLine,
    items: Vec<BankItem>,
}

fn subject(entries: &Entries) -> Part {
    serde_json::from_str(entries.get(&PART)).unwrap_or_default()
}

/// Whether the person chooses the direction. Other parts have that of their document.
fn is_free(part: &Part) -> bool {
    matches!(part.kind(), Kind::Account | Kind::Cash | Kind::Journal)
}

impl<'a> Sheet<'a> {
    /// `None`: the line is not open.
    async fn load(visitor: &'a Visitor) -> Result<Option<Self>, Reject> {
        let (key, wanted, mut skip) =
            (Key::named_by(&visitor.query), (visitor.query.get("statement"), visitor.query.number("line")), 0);
        loop {
            let page = key.load(visitor, false, skip).await?;
            skip += page.lines.len() as u32;
            match page.lines.into_iter().find(|line| (line.statement_id.as_str(), Some(line.line)) == wanted) {
                Some(line) => return Ok(Some(Self { visitor, key, line, items: page.open_items })),
                None if page.has_more_lines => {}
                None => return Ok(None),
            }
        }
    }

    fn part(&self, entries: &Entries) -> Result<Part, Reject> {
        let (mut part, minor) = (subject(entries), entries.money(&AMOUNT, &self.key.currency)?);
        let is_incoming = if is_free(&part) { entries.get(&WAY) == "in" } else { part.minor > 0 };
        (part.minor, part.rate_ppm) =
            (if is_incoming { minor } else { -minor }, read_rate(entries, &RATE)?.unwrap_or(0));
        Ok(part)
    }

    fn left_minor(&self, editor: &Editor) -> i64 {
        let parts = editor.lines().iter().filter_map(|entries| self.part(entries).ok());
        parts.fold(self.line.amount_minor, |left, part| left.saturating_sub(part.minor))
    }

    fn with_items(&self, editor: Editor, items: &[BankItem]) -> Editor {
        self.with_items_at(editor, NEW_LINES, items)
    }

    fn with_items_at(&self, mut editor: Editor, first: usize, items: &[BankItem]) -> Editor {
        for (at, item) in items.iter().enumerate() {
            let (part, locale) = (Part::of(item), &self.visitor.locale);
            let detail = if part.kind() == Kind::Account { String::new() } else { parts::detail(self.visitor, item) };
            for (field, value) in [
                (
                    TITLE,
                    format!(
                        "{}{}{detail}",
                        parts::title(self.visitor, item),
                        if detail.is_empty() { "" } else { ", " }
                    ),
                ),
                (WAY, say::WAYS[usize::from(part.minor > 0)].0.to_owned()),
                (AMOUNT, typed(locale, part.minor.abs(), &self.key.currency)),
                (RATE, typed_rate(part.rate_ppm)),
                (PART, encoded(&part)),
            ] {
                editor = with_line(editor, first + at, &field, value);
            }
        }
        editor.with_lines("lines", &TITLE)
    }

    /// Whether the chosen account takes the place of the one that has the whole line.
    fn replaces_account(&self, form: &Form, sent: &Editor) -> bool {
        let has_one_account = sent.lines().len() == 1 && subject(&sent.lines()[0]).kind() == Kind::Account;
        let adds_nothing = form.all(TAKE).next().is_none() && sent.get(&REST).is_empty();
        has_one_account && adds_nothing && !sent.get(&ACCOUNT).is_empty() && self.left_minor(sent) == 0
    }

    /// The rest of a line that pays only invoices of one customer, as their credit.
    fn overpaid(&self, parts: impl Iterator<Item = Part>, left_minor: i64) -> Option<BankItem> {
        let is_invoice = |item: &&BankItem| Part::of(item).kind() == Kind::Invoice && !item.customer.is_empty();
        let invoice =
            |part: Part| self.items.iter().find(|item| Part::of(item).has_same_subject(&part)).filter(is_invoice);
        let invoices = parts.map(invoice).collect::<Option<Vec<_>>>()?;
        let BankItem { customer, party, .. } = invoices.first()?;
        let credit = BankItem { party: party.clone(), ..Part::new(Kind::Customer, customer, left_minor).item() };
        (left_minor > 0 && invoices.iter().all(|item| item.customer == *customer)).then_some(credit)
    }

    /// The ticked items and the chosen account or transfer, as new parts.
    fn added(&self, form: &Form, sent: &Editor) -> Result<Vec<BankItem>, Reject> {
        let ticked: Vec<Part> = form.all(TAKE).filter_map(|text| serde_json::from_str(text).ok()).collect();
        let is_ticked = |item: &&BankItem| ticked.iter().any(|part| part.has_same_subject(&Part::of(item)));
        let (mut items, mut left_minor): (Vec<BankItem>, _) =
            (self.items.iter().filter(is_ticked).cloned().collect(), self.left_minor(sent));
        let bank = account_part(sent.get(&TRANSFER));
        let rest = match (sent.get(&ACCOUNT), sent.get(&TRANSFER)) {
            ("", "") => None,
            (JOURNAL, "") => Some((Kind::Journal, "")),
            (account, "") => Some((Kind::Account, account)),
            ("", _) => Some((Kind::Transfer, bank.as_str())),
            _ => return Err(sent.blame(&TRANSFER, Reject::new(Reason::InvalidValue, say::CHOOSE_ONE))),
        };
        let is_alone = items.len() == 1 && rest.is_none();
        for part in items.iter_mut().filter_map(|item| item.part.as_mut()) {
            // One item that is more than the line is paid in part, and a drawer is hardly ever emptied. An order's rest is a courier's fee.
            let is_more =
                part.amount_minor.signum() == left_minor.signum() && part.amount_minor.abs() > left_minor.abs();
            if (is_more && is_alone && !matches!(part.kind(), Kind::Document | Kind::Order))
                || (part.kind() == Kind::Cash && (is_more || left_minor < 0))
            {
                part.amount_minor = left_minor;
            }
            left_minor -= part.amount_minor;
        }
        if let Some((kind, id)) = rest {
            if self.replaces_account(form, sent) {
                left_minor = self.line.amount_minor;
            } else if left_minor == 0 && sent.get(&REST).is_empty() {
                return Err(sent.blame(&REST, Reject::new(Reason::InvalidValue, say::NOTHING_LEFT)));
            }
            let sign = if left_minor == 0 { self.line.amount_minor.signum() } else { left_minor.signum() };
            let minor =
                if sent.get(&REST).is_empty() { left_minor } else { sign * sent.money(&REST, &self.key.currency)? };
            let mut part = Part::new(kind, id, minor);
            part.rate_ppm = read_rate(sent, &RATE)?.unwrap_or(0);
            items.push(part.item());
        } else if sent.is_saved() {
            let parts = sent.lines().iter().map(subject).chain(items.iter().map(Part::of));
            let credit = self.overpaid(parts, left_minor);
            items.extend(credit);
        }
        Ok(items)
    }

    fn editor(&self, form: &Form) -> Editor {
        let submitted = || Editor::submitted(&self.visitor.locale, form);
        if form.get("do") == "clear" {
            return self.with_items(Editor::new(&self.visitor.locale), &[]);
        }
        let sent = self.with_items(submitted(), &[]);
        let first = if self.replaces_account(form, &sent) { 0 } else { NEW_LINES };
        match self.added(form, &sent) {
            Ok(items) => self.with_items_at(
                [ACCOUNT, TRANSFER, REST, RATE].iter().fold(submitted(), |editor, field| editor.with(field, "")),
                first,
                &items,
            ),
            Err(reject) => {
                let editor = self.with_items(submitted(), &[]);
                editor.refuse(reject);
                editor
            }
        }
    }

    async fn save(&self, editor: &Editor, request: &str) -> Result<Flash, Reject> {
        let parts = editor.lines().iter().map(|entries| self.part(entries)).collect::<Result<Vec<_>, _>>()?;
        let (note, rule) = (editor.text(&NOTE)?, editor.text(&RULE)?);
        if parts.is_empty() {
            return Err(Reject::new(Reason::MissingField, say::NO_PARTS));
        }
        if !rule.is_empty() && !matches!(parts.as_slice(), [only] if only.kind() == Kind::Account) {
            return Err(editor.blame(&RULE, Reject::new(Reason::InvalidValue, say::RULE_NEEDS_ACCOUNT)));
        }
        match_lines(self.visitor, request, &[Match::of(&self.line, parts)], (&note, &rule)).await.map_err(|reject| {
            let reject = worded(self.visitor, reject);
            Reject { field: reject.field.replace("parts[", "lines["), ..reject }
        })
    }

    /// The items that are no parts yet, the likeliest first.
    fn items_card(&self, editor: &Editor) -> Html {
        let (visitor, left_minor, wanted) = (self.visitor, self.left_minor(editor), editor.get(&SEARCH).to_lowercase());
        let taken: Vec<Part> = editor.lines().iter().map(subject).collect();
        let days = |date: &str| BusinessDate::parse(date).map_or(0, BusinessDate::days);
        let is_offered = |item: &&BankItem| {
            let part = Part::of(item);
            let known =
                format!("{} {}", parts::title(visitor, item), typed(&visitor.locale, part.minor, &self.key.currency))
                    .to_lowercase();
            !taken.iter().any(|other| other.has_same_subject(&part))
                && wanted.split_whitespace().all(|word| known.contains(word))
        };
        let mut items: Vec<BankItem> = self.items.iter().filter(is_offered).cloned().collect();
        items.sort_by_cached_key(|item| {
            let (part, age) = (Part::of(item), days(&self.line.date) - days(&item.date));
            let is_takings = part.kind() == Kind::CardTakings;
            (
                part.minor != left_minor,
                part.minor.signum() != self.line.amount_minor.signum(),
                is_takings,
                is_takings && age < 0,
                age.abs(),
            )
        });
        let hidden = items.split_off(items.len().min(MAX_ITEMS)).len();
        let table = Table::<BankItem>::new()
            .column(say::ITEM, |item| Cell::tick(TAKE, &encoded(&Part::of(item)), false, &parts::title(visitor, item)))
            .column(say::DATE, |item| Cell::text(parts::detail(visitor, item)))
            .column(say::AMOUNT, |item| Cell::money(Part::of(item).minor, &self.key.currency));
        let content = html! {
            div.body { (editor.field(&SEARCH)) }
            @if items.is_empty() { p.empty { (say::NO_OPEN_ITEMS) } } @else { (table.render(&visitor.locale, &items)) }
            footer { button name="do" value="update" { (say::ADD) } @if hidden > 0 { small { (say::more_items(hidden)) } } }
        };
        card(say::OPEN_ITEMS, content)
    }

    async fn rest_card(&self, editor: &Editor) -> Html {
        let (chart, banks) = tokio::join!(Chart::load(self.visitor), list::load(self.visitor));
        let (key, chosen) = (&self.key, editor.get(&ACCOUNT));
        let mut banks = banks.unwrap_or_default();
        banks.retain(|other| {
            (&other.entity, &other.currency_code) == (&key.entity, &key.currency) && other.bank != key.bank
        });
        let content = html! {
            div.body {
                div.field {
                    label for="account" { (say::ACCOUNT) }
                    select id="account" name=(ACCOUNT.name) {
                        (parts::account_options(&parts::accounts(self.visitor, &chart), chosen))
                        option value=(JOURNAL) selected[chosen == JOURNAL] { (say::JOURNAL) }
                    }
                }
                div.fields { (editor.field(&REST)) (editor.field(&RATE)) }
                (editor.field(&TRANSFER))
                datalist id="banks" { @for other in &banks { option value=(other.bank) {} } }
            }
            footer { button name="do" value="update" { (say::ADD) } }
        };
        card(say::REST, content)
    }

    async fn page(&self, editor: &Editor) -> Reply {
        let (Self { visitor, key, line, .. }, short) = (self, |label| Column::page_only(label).class("number short"));
        let money = |minor| visitor.locale.money(minor, &key.currency);
        let table = Table::<Entries>::new()
            .column(say::MATCH, |entries| Cell::markup(html! { (entries.get(&TITLE)) (entries.field(&PART)) }))
            .column(say::DIRECTION, |entries| match subject(entries) {
                part if is_free(&part) => entries.cell(&WAY),
                part => Cell::text(say::WAYS[usize::from(part.minor > 0)].1),
            })
            .column(short(say::AMOUNT), |entries| entries.cell(&AMOUNT))
            .column(short(say::VAT), |entries| {
                if subject(entries).kind() == Kind::Account { entries.cell(&RATE) } else { Cell::default() }
            });
        let has_parts = !editor.lines().is_empty();
        let credit = self.overpaid(editor.lines().iter().map(subject), self.left_minor(editor));
        let parts = html! {
            @if has_parts { (editor.lines_table(table)) } @else { p.empty { (say::NO_PARTS) } }
            footer { b { (say::left(&money(self.left_minor(editor)))) } @if let Some(credit) = &credit { small { (say::rest_is(&parts::title(visitor, credit))) } } }
        };
        let again = html! { @if has_parts { button.more.last name="do" value="clear" { (say::START_AGAIN) } } };
        let rest = self.rest_card(editor).await;
        let content = html! {
            (card_with(say::PARTS, again, parts))
            div.split {
                (self.items_card(editor))
                div.stack { (rest) div.card { div.body { (editor.field(&NOTE)) (editor.field(&RULE)) } } }
            }
            (editor.savebar(say::SAVE_NOTE, say::MATCH))
        };
        let (way, day) = (say::WAYS[usize::from(line.amount_minor > 0)].1, full_day(&visitor.locale, &line.date));
        let head =
            Head::new(parts::text(line)).line(format!("{way} {} {}", money(line.amount_minor.abs()), say::as_of(&day)));
        Ok(visitor
            .page(head, html! { (editor.form(&link(key, line), content)) (exchange::form(visitor, &link(key, line))) }))
    }
}

fn matched_meanwhile(visitor: &Visitor) -> Reply {
    Ok(visitor.finish(&Key::named_by(&visitor.query).link(&[]), Ok(Flash::done(say::MATCHED_MEANWHILE))))
}

pub async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, MATCH)?;
    let Some(sheet) = Sheet::load(&visitor).await? else { return matched_meanwhile(&visitor) };
    sheet.page(&sheet.with_items(Editor::new(&visitor.locale), &sheet.line.items)).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, MATCH)?;
    let Some(sheet) = Sheet::load(&visitor).await? else { return matched_meanwhile(&visitor) };
    if form.get("do") == exchange::DO {
        let outcome = exchange::save(&visitor, &sheet.key, &sheet.line, &form).await;
        return Ok(visitor.finish(&link(&sheet.key, &sheet.line), outcome.map_err(|reject| worded(&visitor, reject))));
    }
    let editor = sheet.editor(&form);
    if editor.is_saved() {
        match sheet.save(&editor, &form.request()?).await {
            Ok(flash) => return Ok(visitor.finish(&sheet.key.link(&[]), Ok(flash))),
            Err(reject) => editor.refuse(reject),
        }
    }
    sheet.page(&editor).await
}

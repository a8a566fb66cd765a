//! The page of a bank account: both balances with their difference, above its lines or its rules.

use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ask, soon};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, Tone, action, amounts, card, notice, post_form, tabs};
use maud::{Html, html};
use stockmesh_proto::feed::v1::BankRule;
use stockmesh_proto::finance::v1::bank_service_client::BankServiceClient;
use stockmesh_proto::finance::v1::{BankAccountBalance, GetBankAccountRequest, GetBankAccountResponse};
use stockmesh_types::Reject;

use super::{MATCH, SHOW, lines, list, prepayments, texts as say};
use crate::bookkeeping::{Chart, CustomerNames, admit, full_day};
use crate::reports::{account_name, tax_rate};

pub const ADDRESS: &str = "/bank/account";
pub const REASON: Field = Field::text("reason", say::REASON).max_length(500);
const BOOK_OPENING: &str = "stockmesh.finance.v1.BankService/BookBankOpening";
const VIEWS: [(&str, &str); 3] = [("", say::TO_MATCH), ("matched", say::MATCHED), ("rules", say::RULES)];

/// Names an account in addresses.
pub struct Key {
    pub entity: String,
    pub bank: String,
    pub currency: String,
}

impl Key {
    pub fn of(account: &BankAccountBalance) -> Self {
        Self { entity: account.entity.clone(), bank: account.bank.clone(), currency: account.currency_code.clone() }
    }

    pub fn named_by(query: &Form) -> Self {
        let [entity, bank, currency] = ["entity", "bank", "currency"].map(|name| query.get(name).to_owned());
        Self { entity, bank, currency }
    }

    pub fn at(&self, path: &str, more: &[(&str, &str)]) -> String {
        address(
            path,
            &[&[("entity", self.entity.as_str()), ("bank", &self.bank), ("currency", &self.currency)], more].concat(),
        )
    }

    pub fn link(&self, more: &[(&str, &str)]) -> String {
        self.at(ADDRESS, more)
    }

    pub async fn load(&self, visitor: &Visitor, matched: bool, skip: u32) -> Result<GetBankAccountResponse, Reject> {
        let (client, entity, bank) = (visitor.client(), self.entity.clone(), self.bank.clone());
        let message = GetBankAccountRequest { entity, bank, currency_code: self.currency.clone(), matched, skip };
        let mut answer = soon(ask!(client, finance, BankServiceClient::get_bank_account, message)).await?;
        // Without billing details, finance gives the customer's id for a name.
        let items = answer.lines.iter_mut().flat_map(|line| &mut line.items).chain(&mut answer.open_items);
        let unnamed: Vec<_> =
            items.filter(|item| !item.customer.is_empty() || item.document_kind == "voucher").collect();
        let names = CustomerNames::load(&client, unnamed.iter().map(|item| item.party.clone()).collect()).await?;
        for item in unnamed {
            item.party = names.get(&item.party).unwrap_or(&item.party).to_owned();
        }
        if !matched {
            prepayments::add(&visitor.desk, &self.currency, &mut answer).await?;
        }
        Ok(answer)
    }
}

/// A form that is sent to the page as it is shown.
pub fn form(visitor: &Visitor, fields: &[(&str, &str)], content: Html) -> Html {
    let kept = ["view", "skip"].map(|name| (name, visitor.query.get(name)));
    post_form(&Key::named_by(&visitor.query).link(&kept), fields, content)
}

fn balances(visitor: &Visitor, account: &BankAccountBalance) -> Html {
    let money = |minor| visitor.locale.money(minor, &account.currency_code);
    let between = [
        (say::OPEN_LINES, account.open_minor),
        (say::OUTSTANDING, -account.outstanding_minor),
        (say::OPENING, account.opening_difference_minor),
        (say::UNEXPLAINED, account.unexplained_minor),
    ];
    let mut steps = vec![(say::IN_BOOKS, money(account.books_minor))];
    steps.extend(between.into_iter().filter(|(_, minor)| *minor != 0).map(|(label, minor)| (label, money(minor))));
    steps.push((say::ON_STATEMENT, money(account.statement_minor)));
    let has_statement = !account.to_date.is_empty();
    html! {
        div.split.even {
            section.card { header { h2 { (say::BALANCES) } } div.halves {
                div.body {
                    p { (say::ON_STATEMENT) }
                    p.figure { @if has_statement { (money(account.statement_minor)) } @else { "–" } }
                    @if has_statement { small { (say::as_of(&full_day(&visitor.locale, &account.to_date))) } }
                }
                div.body { p { (say::IN_BOOKS) } p.figure { (money(account.books_minor)) } }
            } }
            @if steps.len() > 2 { (card(say::DIFFERENCE, amounts(&steps))) }
        }
    }
}

fn differences(visitor: &Visitor, account: &BankAccountBalance) -> Html {
    let (client, locale, minor) = (visitor.client(), &visitor.locale, account.opening_difference_minor);
    let is_alone = visitor.desk.config.get::<kit::approvals::Settings>().one_person;
    let may_book = client.may(BOOK_OPENING) && (is_alone || client.is_second_to_named(&account.first_received_by));
    let difference = say::more_or_less(&locale.money(minor.abs(), &account.currency_code), minor > 0);
    let fields =
        [("do", "opening"), ("statement", account.first_statement_id.as_str()), ("amount", &minor.to_string())];
    let entries =
        address("/journal", &[("entity", &account.entity), ("account", &format!("Assets:Bank:{}", account.bank))]);
    html! {
        @if minor != 0 {
            (notice(Tone::Care, html! { div.row {
                p { (say::opening_differs(&difference, &full_day(locale, &account.from_date))) @if !may_book { " " (say::OPENING_BY_SECOND) } }
                @if may_book { (form(visitor, &fields, html! { button { (say::BOOK_OPENING) } })) }
            } }))
        }
        @if account.unexplained_minor != 0 { (notice(Tone::Care, html! { (say::UNEXPLAINED_HELP) " " a href=(entries) { (say::SEE_ENTRIES) } })) }
    }
}

fn rules(visitor: &Visitor, rules: &[BankRule]) -> Html {
    let table = Table::<BankRule>::new()
        .column(say::RULE_TEXT, |rule| Cell::text(&rule.text))
        .column(say::DIRECTION, |rule| Cell::text(say::WAYS[usize::from(rule.incoming)].1))
        .column(say::ACCOUNT, |rule| {
            let vat = if rule.tax_rate_ppm == 0 { String::new() } else { say::with_vat(&tax_rate(rule.tax_rate_ppm)) };
            Cell::text(account_name(visitor, &rule.account)).note(vat)
        })
        .column(Column::page_only("").class("thin"), |rule| {
            let fields =
                [("do", "forget"), ("text", rule.text.as_str()), ("way", say::WAYS[usize::from(rule.incoming)].0)];
            let button = html! { button aria-label=(say::of_line(say::REMOVE, &rule.text)) { (say::REMOVE) } };
            Cell::markup(html! { @if visitor.client().may(MATCH) { (form(visitor, &fields, button)) } })
        });
    html! { div.card { @if rules.is_empty() { p.empty { (say::NO_RULES) } } @else { (table.render(&visitor.locale, rules)) } } }
}

fn withdrawal(visitor: &Visitor, account: &BankAccountBalance) -> Html {
    let content = html! {
        p { (say::withdraw_note(&full_day(&visitor.locale, &account.to_date))) }
        (Editor::new(&visitor.locale).field(&REASON))
        button { (say::WITHDRAW) }
    };
    let form = form(visitor, &[("do", "withdraw"), ("statement", &account.last_statement_id)], content);
    html! { @if visitor.client().may(MATCH) { (card(say::WRONG_STATEMENT, action(say::WITHDRAW, false, form))) } }
}

pub async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, SHOW)?;
    let (key, locale, skip) =
        (Key::named_by(&visitor.query), &visitor.locale, visitor.query.number("skip").unwrap_or(0_u32));
    let view = VIEWS.iter().position(|(view, _)| *view == visitor.query.get("view")).unwrap_or(0);
    let (answer, chart) = tokio::join!(key.load(&visitor, view > 0, skip), Chart::load(&visitor));
    let GetBankAccountResponse { account, lines, has_more_lines, rules: all_rules, .. } = answer?;
    let (account, links) =
        (account.unwrap_or_default(), VIEWS.map(|(view, label)| (key.link(&[("view", view)]), label)));
    let next = key.link(&[("view", VIEWS[view].0), ("skip", &(skip as usize + lines.len()).to_string())]);
    let has_statement = !account.to_date.is_empty();
    let main = html! {
        (balances(&visitor, &account))
        @if has_statement {
            (differences(&visitor, &account))
            (tabs(say::VIEWS, &links, view))
            @match view {
                0 => (lines::open(&visitor, &key, &lines, &chart)),
                1 => (lines::matched(&visitor, &key, &lines)),
                _ => (rules(&visitor, &all_rules)),
            }
            @if has_more_lines && view < 2 { p { a.button href=(next) { (say::MORE) } } }
            (withdrawal(&visitor, &account))
        } @else {
            div.card { p.empty { (say::NO_ACCOUNTS) } }
        }
    };
    let days = say::statements(&full_day(locale, &account.from_date), &full_day(locale, &account.to_date));
    let head = Head::new(&key.bank)
        .badges(list::status(&account))
        .line(html! { @if has_statement { (days) } })
        .actions(list::import_button(&visitor, &key.bank));
    Ok(visitor.page(head, main))
}

//! The one page of approvals: the style, and every threshold with the rule that it has now.
//!
//! The launcher keeps most thresholds. Margins, purchases and refunds have forms of their own, which this page shows and links.

use desk_base::people;
use desk_catalog::promotions;
use desk_supply::purchases;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::is_down;
use kit::web::{Editor, Field, Head, Reply, Tone, card, hidden, link_row, notice, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ApprovalRules, ApprovalStyle, BusinessProfile, UpdateBusinessRequest};
use stockmesh_types::{Reason, Reject};

use super::change::{self, Part};
use super::pages::{self, VERSION, read_only};
use super::rates::{ROLES, Tables};
use super::{APPROVALS, CHANGE, LIMITS, SHOW, texts as say};

pub const STYLES: [(ApprovalStyle, &str, &str); 3] = [
    (
        ApprovalStyle::Alone,
        "I work alone",
        "Nothing of yours waits. Associates may work for you, but nobody else who could approve.",
    ),
    (
        ApprovalStyle::Owner,
        "The owner decides",
        "An owner never waits. Staff work alone up to each threshold, and wait for an owner above it.",
    ),
    (ApprovalStyle::TwoPeople, "Two people", "Above each threshold everybody waits for a second person, owners too."),
];

const STYLE: Field = Field::hidden("approvals.style");
const PRICE: Field = Field::number("approvals.price_change_percent", "Change of a price, %", 0, 1_000)
    .optional()
    .hint("From the last approved price. A cut also waits if it takes a promotion below the minimum margin. Empty: no price waits.");
const ORDER_DISCOUNT: Field = Field::number("approvals.order_discount_percent", "Discount on an order, %", 0, 100)
    .hint("Above it, the order is held until a merchandiser, customer service or a controller approves its prices.");
const PAYMENT: Field = Field::money("approvals.payment_minor", "Payment to suppliers")
    .hint("A payment or a whole run, with earlier payments of its bills, and a bank line that is booked to an account. An exact bank match never waits.");
const BILL: Field = Field::money("approvals.bill_minor", "Bill without a matching order")
    .hint("Up to this total, the person who entered it may release it. A bill that matches its order never waits.");
const ADJUSTMENT: Field = Field::money("approvals.adjustment_minor", "Stock adjustment")
    .hint("Its value at cost, up or down. An item without a cost always waits.");
const TILL_DISCOUNT: Field = Field::number("approvals.till_discount_percent", "Discount at the till, %", 0, 100)
    .hint("Above it, an associate needs a store manager's badge.");
const GIFT_CARD: Field = Field::money("approvals.gift_card_minor", "Gift cards in one sale")
    .hint("More is refused. If a till books it anyway, the cards can't be spent until a manager has looked.");
const WRITE_OFF: Field =
    Field::number("approvals.write_off_units", "Write-offs by an associate, units a day", 0, 1_000_000)
        .hint("More wait for a store manager.");
const CASH: Field = Field::money("approvals.cash_difference_minor", "Difference in a drawer")
    .hint("A store manager signs a larger one.");
const APPOINT: Field = Field::checkbox("approvals.owners_appoint", "Only owners appoint people who approve")
    .hint("Otherwise an operator could make their own second person.");
const SURPLUS: Field = Field::checkbox("approvals.surplus_by_office", "Accept surplus deliveries only in the office")
    .hint("There they count against the limit of purchases.");

fn style_title(style: ApprovalStyle) -> &'static str {
    STYLES.into_iter().find(|(known, ..)| *known == style).map_or("", |(_, title, _)| title)
}

/// The rules by the names of their fields, as the form and the audit log write them.
pub fn values(business: &BusinessProfile) -> Vec<(&'static str, String)> {
    let rules = business.approvals.unwrap_or_default();
    let money = |minor: i64| Locale::plain(minor, &business.currency_code);
    let tick = |is_on: bool| if is_on { "yes" } else { "no" }.to_owned();
    vec![
        (STYLE.name, style_title(rules.style()).to_owned()),
        (PRICE.name, rules.price_change_percent.map(|percent| percent.to_string()).unwrap_or_default()),
        (ORDER_DISCOUNT.name, rules.order_discount_percent.to_string()),
        (PAYMENT.name, money(rules.payment_minor)),
        (BILL.name, money(rules.bill_minor)),
        (ADJUSTMENT.name, money(rules.adjustment_minor.unwrap_or_default().into())),
        (TILL_DISCOUNT.name, rules.till_discount_percent.to_string()),
        (GIFT_CARD.name, money(rules.gift_card_minor.into())),
        (WRITE_OFF.name, rules.write_off_units.to_string()),
        (CASH.name, money(rules.cash_difference_minor.into())),
        (APPOINT.name, tick(rules.owners_appoint)),
        (SURPLUS.name, tick(rules.surplus_by_office)),
    ]
}

fn read(editor: &Editor, currency: &str) -> Result<ApprovalRules, Reject> {
    let small = |field: &Field<'_>, number: i64| {
        u32::try_from(number)
            .map_err(|_| Reject::new(Reason::InvalidValue, "this amount is too large").field(field.name))
    };
    let (number, money) = (|field| small(field, editor.number(field)?), |field| editor.money(field, currency));
    let style = STYLES.into_iter().find(|(_, title, _)| *title == editor.get(&STYLE)).map(|(style, ..)| style);
    Ok(ApprovalRules {
        style: style.unwrap_or_default().into(),
        price_change_percent: (!editor.get(&PRICE).is_empty()).then(|| number(&PRICE)).transpose()?,
        order_discount_percent: number(&ORDER_DISCOUNT)?,
        till_discount_percent: number(&TILL_DISCOUNT)?,
        gift_card_minor: small(&GIFT_CARD, money(&GIFT_CARD)?)?,
        payment_minor: money(&PAYMENT)?,
        bill_minor: money(&BILL)?,
        adjustment_minor: Some(small(&ADJUSTMENT, money(&ADJUSTMENT)?)?),
        write_off_units: number(&WRITE_OFF)?,
        cash_difference_minor: small(&CASH, money(&CASH)?)?,
        owners_appoint: editor.is_ticked(&APPOINT),
        surplus_by_office: editor.is_ticked(&SURPLUS),
    })
}

/// The thresholds that have forms of their own.
async fn elsewhere(visitor: &Visitor, currency: &str) -> Result<Html, Reject> {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let margin = visitor.desk.readers.read(|connection| Ok(promotions::minimum_margin_percent(connection)?));
    let (margin, purchases, tables) =
        tokio::try_join!(margin, purchases::limits::in_words(&client), Tables::load(&client))?;
    let refunds = ROLES.map(|(role, _)| {
        let (kept, returned) = tables.per_order_of(role, currency).unwrap_or_default();
        let daily = tables.daily_of(role, currency).map(|minor| format!(", {} a day", locale.money(minor, currency)));
        let note = format!("{} if the goods are kept{}", locale.money(kept, currency), daily.unwrap_or_default());
        link_row(LIMITS, say::limited(role), note, locale.money(returned, currency))
    });
    let general = "For one supplier and day, without tax";
    Ok(html! {
        (card("Promotions and purchases", html! { ul.rows {
            (link_row("/settings/margin", "Minimum margin", "A promotion below it waits", format!("{margin}%")))
            @for (at, limit) in purchases.iter().enumerate() {
                (link_row(purchases::limits::ADDRESS, if at == 0 { "Purchases" } else { &limit.field }, general, &limit.after))
            }
        } }))
        (card("Refunds: above these, somebody with a higher limit approves", html! {
            ul.rows { @for row in refunds { (row) } }
            p.body.quiet { "The amount for kept goods also limits each pay-out from a drawer." }
        }))
        (card("These wait at any amount, unless an owner decides alone", html! { ul.rows {
            (row("New items and suppliers, and their changes", "", ""))
            (row("Suppliers' bank accounts", "", ""))
            (row("Journals, customers' terms, waivers and the month's close", "", ""))
            (row("Differences in a count", "A manager who did not count approves", ""))
        } }))
    })
}

async fn page(visitor: &Visitor, business: &BusinessProfile, editor: &Editor) -> Reply {
    let allowed = Part::Approvals.check(&visitor.client());
    let locked = |field: &Field<'_>| business.locked.iter().find(|setting| setting.field == field.name);
    let input = |field: Field<'_>| match (locked(&field), &allowed) {
        (None, Ok(())) => editor.field(&field),
        (Some(setting), _) => {
            html! { (read_only(field.label, &setting.value, &say::set_in(&setting.file))) (hidden(&[(field.name, editor.get(&field))])) }
        }
        (None, Err(_)) => read_only(field.label, editor.get(&field), ""),
    };
    let group = |title: &str, fields: &[Field<'_>]| {
        card(title, html! { div.body { @for field in fields { (input(*field)) } } })
    };
    let approvers = visitor.desk.readers.read(|connection| Ok(people::approvers(connection)?)).await?;
    let is_stuck = business.approvals.unwrap_or_default().style() == ApprovalStyle::TwoPeople && approvers.len() < 2;
    let file = business.locked.iter().find(|setting| [STYLE.name, "one_person"].contains(&setting.field.as_str()));
    let styles = html! {
        div.body role="radiogroup" aria-label="Who approves" {
            @for (_, title, about) in STYLES {
                label.option {
                    input type="radio" name=(STYLE.name) value=(title) checked[editor.get(&STYLE) == title] disabled[allowed.is_err()];
                    span { b { (title) } span.quiet { (about) } }
                }
            }
            @if let Some(setting) = file { p.quiet { (say::set_in(&setting.file)) } }
        }
    };
    let currency = if business.currency_code.is_empty() { visitor.locale.currency() } else { &business.currency_code };
    let others = match elsewhere(visitor, currency).await {
        // A refused form keeps its entries, also while the coordinator restarts.
        Err(reject) if is_down(&reject) => notice(Tone::Neutral, &reject.message),
        others => others?,
    };
    let content = html! {
        @if is_stuck { (notice(Tone::Care, "Nobody else can approve yet, so your changes would wait. Choose another way, or add a colleague under People.")) }
        div.split.even {
            div.stack {
                (card("Who approves", styles))
                (group("In the office, one person may alone", &[PRICE, ORDER_DISCOUNT, PAYMENT, BILL, ADJUSTMENT]))
                (group("At a site, one person may alone", &[TILL_DISCOUNT, GIFT_CARD, WRITE_OFF, CASH]))
            }
            div.stack { (others) (group("Safeguards", &[APPOINT, SURPLUS])) }
        }
    };
    let main = match &allowed {
        Ok(()) => editor.form(
            APPROVALS,
            html! { (editor.field(&VERSION)) (content) (editor.savebar(say::SAVE_EFFECT, say::SAVE)) },
        ),
        Err(reject) => html! { (notice(Tone::Neutral, &reject.message)) (content) },
    };
    let (title, help, _) = say::step("approvals");
    Ok(visitor.page(Head::new(title).line(help), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let business = change::business(&visitor.desk).await?;
    if business.changing {
        return Ok(pages::after_restart(&visitor));
    }
    let editor = Editor::new(&visitor.locale).with(&VERSION, business.version.to_string());
    let editor =
        values(&business).into_iter().fold(editor, |editor, (name, value)| editor.with(&Field::hidden(name), value));
    page(&visitor, &business, &editor).await
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    Part::Approvals.check(&visitor.client())?;
    let (editor, business) = (Editor::submitted(&visitor.locale, &form), change::business(&visitor.desk).await?);
    let saved = async {
        let currency =
            if business.currency_code.is_empty() { visitor.locale.currency() } else { &business.currency_code };
        let (base_version, approvals) = (pages::seen_version(&editor), Some(read(&editor, currency)?));
        let request = UpdateBusinessRequest { base_version, approvals, ..Default::default() };
        change::change(&visitor.client(), request).await
    };
    match saved.await {
        Ok(business) => Ok(pages::finish(&visitor, &business, Flash::done(say::SAVED))),
        Err(reject) => {
            page(&visitor, &business, &pages::refused(editor, reject, pages::settled_version(&business))).await
        }
    }
}

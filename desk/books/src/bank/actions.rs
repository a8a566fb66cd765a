//! Carries out the forms of the Bank pages. A form that is sent twice takes effect once.

use desk_orders::payments::transfers::{self, Matched};
use kit::keys::hex;
use kit::store::{Connection, StoreError};
use kit::web::flash::{Flash, Undo};
use kit::web::problem::for_people;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Editor, Field, Reply, Tone};
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::cases::nth_request;
use stockmesh_desk_core::payments::Payment;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::BankPartKind;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankLineMatched, BankLineUnmatched, BankOpeningBooked, BankRule, BankRuleSet, BankStatementWithdrawn,
};
use stockmesh_proto::finance::v1::bank_service_client::BankServiceClient;
use stockmesh_proto::finance::v1::{
    BankLineMatch, BookBankOpeningRequest, MatchBankLinesRequest, SetBankRuleRequest, UnmatchBankLineRequest,
    WithdrawBankStatementRequest,
};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, Reason, Reject};

use super::account::{Key, REASON};
use super::parts::{Match, Part};
use super::{SHOW, texts as say};
use crate::bookkeeping::{admit, finding, plain, read_rate};

pub const RATE: Field = Field::text("rate", say::VAT).optional().hint(say::VAT_HINT).path("tax_rate_ppm");

/// A refusal of finance, in the words of the pages.
pub fn worded(visitor: &Visitor, reject: Reject) -> Reject {
    let reject = plain(reject);
    Reject { message: finding(&visitor.locale, &reject.message, ""), ..reject }
}

/// The id of a document that a line gives rise to. It follows from the line, so a line that is matched again makes no second one.
pub fn id_of(line: &Match, subject: &str) -> String {
    let hash = digest(&SHA256, format!("{} {} {subject}", line.statement, line.line).as_bytes());
    format!("bank-{}", hex(&hash.as_ref()[..12]))
}

/// Gives an order the payment that a matched line shows.
async fn pay_order(
    visitor: &Visitor,
    (key, request): (&Key, &str),
    matched: &Match,
    part: &Part,
) -> Result<(), Reject> {
    let order = Matched { order_id: part.id.clone(), prefix: id_of(matched, &part.id) };
    let (statement, request) = (matched.statement.clone(), request.to_owned());
    let by = visitor.credentials.caller.principal().clone();
    let amount = Money { currency_code: key.currency.clone(), minor: part.minor };
    let pays_order = part.pays_order;
    let pay = move |connection: &Connection| {
        // Finance can't tell a payment that was taken back from a refunded one, and offers it as if the order had it.
        if pays_order || order.lacks_transfer(connection, amount.minor)? {
            order.add(connection, (&statement, &request), amount, &by)?;
        }
        Ok(())
    };
    visitor.desk.writer.run(pay).await
}

/// Takes back the payments of the matches that a document undoes. Those that were added after `until_ms` belong to a later match.
pub fn take_back_payments(
    connection: &Connection,
    document: &Document,
    until_ms: i64,
    by: &Principal,
) -> Result<(), StoreError> {
    let (statement, line) = match document {
        Document::BankLineUnmatched(undone) => (&undone.statement_id, Some(undone.line)),
        Document::BankStatementWithdrawn(withdrawn) => (&withdrawn.statement_id, None),
        _ => return Ok(()),
    };
    let line = line.map(|line| Match { statement: statement.clone(), line, parts: Vec::new() });
    let is_undone = |payment: &Payment| {
        let is_of_line = |line: &Match| payment.payment_id.starts_with(&id_of(line, &payment.order_id));
        payment.created_ms <= until_ms && line.as_ref().map_or(payment.method == *statement, is_of_line)
    };
    transfers::take_back_matched(connection, is_undone, by)
}

/// Does that at once: finance's feed brings the document seconds later, and the line may be matched again by then.
async fn take_back_now(visitor: &Visitor, document: Document) -> Result<(), Reject> {
    let by = visitor.credentials.caller.principal().clone();
    let take_back = move |connection: &Connection| Ok(take_back_payments(connection, &document, i64::MAX, &by)?);
    visitor.desk.writer.run(take_back).await
}

async fn set_rule(visitor: &Visitor, key: &Key, rule: BankRule) -> Result<(), Reject> {
    let (client, rule) = (visitor.client(), Some(BankRuleSet { entity: key.entity.clone(), rule: Some(rule) }));
    let message = SetBankRuleRequest { request_id: new_request_id(), rule, person: client.person() };
    ask!(client, finance, BankServiceClient::set_bank_rule, message).await.map(drop)
}

/// Matches lines. A `rule` that is not empty is the text of a rule for the first line's only part.
pub async fn match_lines(
    visitor: &Visitor,
    request: &str,
    matches: &[Match],
    (note, rule): (&str, &str),
) -> Result<Flash, Reject> {
    let (client, key) = (visitor.client(), Key::named_by(&visitor.query));
    let wire = |(n, one): (usize, &Match)| {
        let parts = one.parts.iter().map(Part::wire).collect();
        let matched =
            BankLineMatched { statement_id: one.statement.clone(), line: one.line, parts, note: note.to_owned() };
        BankLineMatch { request_id: nth_request(request, n), r#match: Some(matched) }
    };
    let message =
        MatchBankLinesRequest { matches: matches.iter().enumerate().map(wire).collect(), person: client.person() };
    let answer = ask!(client, finance, BankServiceClient::match_bank_lines, message).await?;
    let mut troubles =
        Vec::from_iter((!answer.refusal.is_empty()).then(|| finding(&visitor.locale, &answer.refusal, "")));
    for matched in matches.iter().take(answer.matched as usize) {
        for part in matched.parts.iter().filter(|part| part.kind() == BankPartKind::Prepayment && part.minor > 0) {
            let refusal = pay_order(visitor, (&key, request), matched, part).await.err();
            troubles.extend(refusal.map(|reject| say::order_not_paid(&part.id, &for_people(&reject.message))));
        }
    }
    let mut flash = Flash::done(say::matched(answer.matched));
    if let [only] = matches {
        let fields = [
            ("do", "undo"),
            ("statement", &only.statement),
            ("line", &only.line.to_string()),
            ("request", &new_request_id()),
        ];
        flash.undo = Some(Undo {
            action: key.link(&[]),
            fields: fields.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        });
        if let Some(part) = only.parts.first().filter(|_| !rule.is_empty()) {
            let kept = BankRule {
                text: rule.to_owned(),
                incoming: part.minor > 0,
                account: part.id.clone(),
                tax_rate_ppm: part.rate_ppm,
            };
            match set_rule(visitor, &key, kept).await {
                Ok(()) => flash.rest = say::rule_kept(rule),
                Err(reject) => troubles.push(say::rule_refused(&for_people(&reject.message))),
            }
        }
    }
    Ok(if troubles.is_empty() { flash } else { Flash { tone: Tone::Care, ..flash.with(troubles.join(" ")) } })
}

async fn act(visitor: &Visitor, key: &Key, form: &Form) -> Result<Flash, Reject> {
    let (client, editor, request_id) = (visitor.client(), Editor::submitted(&visitor.locale, form), form.request()?);
    let (person, statement_id) = (client.person(), form.get("statement").to_owned());
    let mut matches: Vec<Match> = form.all("match").filter_map(|text| serde_json::from_str(text).ok()).collect();
    let done = match form.get("do") {
        "match" => return match_lines(visitor, &request_id, &matches, ("", "")).await,
        "post" => {
            for part in matches.iter_mut().flat_map(|one| &mut one.parts) {
                (part.id, part.rate_ppm) =
                    (editor.text(&Field::text("account", say::ACCOUNT))?, read_rate(&editor, &RATE)?.unwrap_or(0));
            }
            return match_lines(visitor, &request_id, &matches, ("", form.get("rule"))).await;
        }
        "undo" => {
            let undone = BankLineUnmatched { statement_id, line: form.number("line").unwrap_or(0) };
            let message = UnmatchBankLineRequest { request_id, line: Some(undone.clone()), person };
            ask!(client, finance, BankServiceClient::unmatch_bank_line, message).await?;
            take_back_now(visitor, Document::BankLineUnmatched(undone)).await?;
            say::UNDONE
        }
        "opening" => {
            let opening = Some(BankOpeningBooked { statement_id, amount_minor: form.number("amount").unwrap_or(0) });
            ask!(
                client,
                finance,
                BankServiceClient::book_bank_opening,
                BookBankOpeningRequest { request_id, opening, person }
            )
            .await?;
            say::OPENING_BOOKED
        }
        "withdraw" => {
            let withdrawn = BankStatementWithdrawn { statement_id, reason: editor.text(&REASON)? };
            let message = WithdrawBankStatementRequest { request_id, withdrawal: Some(withdrawn.clone()), person };
            ask!(client, finance, BankServiceClient::withdraw_bank_statement, message).await?;
            take_back_now(visitor, Document::BankStatementWithdrawn(withdrawn)).await?;
            say::WITHDRAWN
        }
        "forget" => {
            let rule = BankRule {
                text: form.get("text").to_owned(),
                incoming: form.get("way") == "in",
                ..BankRule::default()
            };
            set_rule(visitor, key, rule).await?;
            say::RULE_REMOVED
        }
        _ => return Err(Reject::new(Reason::MissingField, say::NO_LINE)),
    };
    Ok(Flash::done(done))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, SHOW)?;
    let key = Key::named_by(&visitor.query);
    let outcome = act(&visitor, &key, &form).await.map_err(|reject| worded(&visitor, reject));
    // The focus would scroll a refusal out of sight.
    let at = if outcome.as_ref().is_ok_and(|flash| flash.tone == Tone::Fine) { form.get("at") } else { "" };
    Ok(visitor.finish(
        &key.link(&[("view", visitor.query.get("view")), ("skip", visitor.query.get("skip")), ("at", at)]),
        outcome,
    ))
}

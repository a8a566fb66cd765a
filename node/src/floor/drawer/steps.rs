//! Steps with the drawer of a till: opening it, paying in and out, counting.

use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::{CashPieces, CashReason};
use stockmesh_proto::node::v1::{CountDrawerRequest, MoveCashRequest};
use stockmesh_types::{Reason, Reject};

use crate::floor::inside::Inside;
use crate::floor::steps::{Doing, Done};
use crate::floor::texts::filled;
use crate::floor::till::counter::APPROVES;

/// Opens a drawer with its float, or books a pay-in or pay-out.
pub(in crate::floor) async fn move_cash(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (t, currency) = (doing.t(), doing.floor.prices(&doing.person.node).currency()?);
    let minor = t.read_money(doing.form.get("amount"), currency)?;
    let is_out = doing.form.get("out") == "yes";
    let tax_class = doing.form.get("reason").strip_prefix("purchase:");
    let (reason, said) = match (doing.form.get("do"), tax_class.map_or(doing.form.get("reason"), |_| "purchase")) {
        ("cash-open", _) => (CashReason::Float, t.said_opened),
        (_, "safe") => (CashReason::Safe, if is_out { t.said_paid_out } else { t.said_paid_in }),
        (_, "purchase") => (CashReason::Purchase, if is_out { t.said_paid_out } else { t.said_paid_in }),
        (_, "other") => (CashReason::Other, if is_out { t.said_paid_out } else { t.said_paid_in }),
        (_, other) => {
            return Err(Reject::new(Reason::InvalidValue, format!("{other:?} is no reason")).field("reason"));
        }
    };
    // A comparison with the drawer's content would give the blind count away. Cash that left without Wi-Fi is gone.
    let is_asked = doing.step.is_none() || doing.form.get("waits") == "yes";
    let is_refusable = is_asked && !doing.floor.may(doing.person, APPROVES);
    let request = MoveCashRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        drawer: doing.form.get("name").to_owned(),
        amount: Some(Money { currency_code: currency.code().to_owned(), minor: if is_out { -minor } else { minor } }),
        reason: reason.into(),
        note: doing.form.get("note").to_owned(),
        has_vat_receipt: tax_class.is_some(),
        tax_class: tax_class.unwrap_or_default().to_owned(),
    };
    let in_words = |reject: Reject| match doing.floor.may_give(doing.person, currency.code()) {
        Some(limit) if reject.reason == Reason::RefundLimitExceeded => {
            let message = filled(t.till.pay_out_limit, &[("amount", &t.money(limit, currency.code()))]);
            Reject::new(Reason::InvalidValue, message).field("amount")
        }
        _ => reject,
    };
    let inside = Inside { is_refusable, ..doing.node() };
    inside.call(request).await.map_err(in_words)?;
    Done::said(filled(said, &[("amount", &t.money(minor, currency.code()))]))
}

/// Records the counted coins and notes.
pub(in crate::floor) async fn count(doing: &Doing<'_>) -> Result<Done, Reject> {
    let currency = doing.floor.prices(&doing.person.node).currency()?;
    let mut found = Vec::new();
    for (value, pieces) in doing.form.lines("line")? {
        let wrong = |_| Reject::new(Reason::InvalidValue, format!("{value:?} is no coin or note")).field("line");
        let (t, value_minor) = (doing.t(), value.parse().map_err(wrong)?);
        if pieces < 0 {
            let message = t.n(t.till.pieces_from_zero, t.money(value_minor, currency.code()));
            return Err(Reject::new(Reason::InvalidValue, message).field("line"));
        }
        found.push(CashPieces { value_minor, pieces });
    }
    let sum = found.iter().fold(0_i64, |sum, one| sum.saturating_add(one.value_minor.saturating_mul(one.pieces)));
    let request = CountDrawerRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        drawer: doing.form.get("name").to_owned(),
        counted: Some(Money { currency_code: currency.code().to_owned(), minor: sum }),
        pieces: found,
        begun_time_ms: doing.form.optional("begun")?.unwrap_or(0),
    };
    doing.node().call(request).await?;
    Done::said(doing.t().said_counted)
}

//! Reasons for returns and refunds. All services use one list, for returns at the counter, returns of ordered goods, and refunds.
//!
//! `[[return_reasons]]` in the settings of a service adds reasons to the list, and changes the terms of existing reasons. A restocking fee
//! is such a term: it is deducted from a full refund of returned goods.
//!
//! Must not know: individual refunds and their amounts.

use serde::Deserialize;
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_proto::feed::v1::RefundReason;
use stockmesh_types::{Reason, Reject};

use crate::output::Table;

/// Longest code.
const MAX_CODE: usize = 32;
/// Parts per million in one per cent.
const PERCENT: u32 = 10_000;

/// Goods that a reason is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReasonGoods {
    /// Goods that come back.
    Returned,
    /// Goods that the customer keeps, or never got.
    Kept,
    /// Both.
    Either,
}

/// A reason in the settings: `[[return_reasons]]`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReturnReasonRow {
    /// Code: a new one, or one of the list.
    pub code: String,
    /// Display text; required for a new reason.
    #[serde(default)]
    pub text: Option<String>,
    /// Goods that the reason applies to; a new reason defaults to both kinds.
    #[serde(default)]
    pub goods: Option<ReasonGoods>,
    /// Percentage of the price of returned goods that is not refunded, 0 to 99.
    #[serde(default)]
    pub restocking_fee_percent: Option<u32>,
}

/// The list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReturnReasons(Vec<ReturnReason>);

impl Default for ReturnReasons {
    fn default() -> Self {
        use ReasonGoods::{Either, Kept, Returned};
        let list = [
            ("changed-mind", "Changed their mind", Returned),
            ("wrong-size", "Wrong size or colour", Returned),
            ("defective", "Defective", Either),
            ("damaged", "Damaged on the way", Either),
            ("wrong-item", "Another item than ordered", Either),
            ("not-as-described", "Not as described", Either),
            ("late", "Came too late", Either),
            ("undeliverable", "Could not be delivered", Returned),
            ("not-delivered", "Never arrived", Kept),
            ("price-adjusted", "Price adjusted", Kept),
            ("goodwill", "Goodwill", Kept),
        ];
        Self(list.into_iter().map(|(code, text, goods)| reason(code, text, goods)).collect())
    }
}

fn reason(code: &str, text: &str, goods: ReasonGoods) -> ReturnReason {
    ReturnReason {
        code: code.to_owned(),
        text: text.to_owned(),
        returned: goods != ReasonGoods::Kept,
        kept: goods != ReasonGoods::Returned,
        fee_ppm: 0,
    }
}

impl ReturnReasons {
    /// The built-in list, overridden by rows from the settings.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`], naming the row.
    pub fn with(rows: &[ReturnReasonRow]) -> Result<Self, Reject> {
        let mut reasons = Self::default();
        for (n, ReturnReasonRow { code, text, goods, restocking_fee_percent }) in rows.iter().enumerate() {
            let wrong =
                |message: String| Reject::new(Reason::InvalidValue, message).field(format!("return_reasons[{n}]"));
            if rows[..n].iter().any(|row| row.code == *code) {
                return Err(wrong(format!("reason {code} has two rows")));
            }
            let known = reasons.0.iter().position(|known| known.code == *code);
            let at = match (known, text) {
                (Some(at), _) => at,
                (None, Some(_)) if is_code(code) => {
                    reasons.0.push(reason(code, "", ReasonGoods::Either));
                    reasons.0.len() - 1
                }
                (None, Some(_)) => {
                    return Err(wrong(format!("code {code:?} is not 1 to {MAX_CODE} characters of a-z 0-9 -")));
                }
                (None, None) => return Err(wrong(format!("reason {code} is new: give it a text"))),
            };
            let one = &mut reasons.0[at];
            if let Some(text) = text {
                one.text.clone_from(text);
            }
            if let Some(goods) = goods {
                (one.returned, one.kept) = (*goods != ReasonGoods::Kept, *goods != ReasonGoods::Returned);
            }
            if let Some(percent) = restocking_fee_percent {
                if *percent > 99 {
                    return Err(wrong(format!("restocking_fee_percent is {percent}: 0 to 99")));
                }
                one.fee_ppm = percent * PERCENT;
            }
        }
        Ok(reasons)
    }

    /// All of them.
    #[must_use]
    pub fn all(&self) -> &[ReturnReason] {
        &self.0
    }

    /// Looks up a reason by code, for returned or kept goods. An empty code means no reason and no fee.
    ///
    /// # Errors
    /// [`Reason::UnknownReturnReason`], [`Reason::ReasonOfOtherGoods`].
    pub fn find(&self, code: &str, with_return: bool) -> Result<ReturnReason, Reject> {
        if code.is_empty() {
            return Ok(ReturnReason::default());
        }
        let fits = |one: &&ReturnReason| if with_return { one.returned } else { one.kept };
        match self.0.iter().find(|one| one.code == code) {
            Some(one) if fits(&one) => Ok(one.clone()),
            known => {
                let codes: Vec<&str> = self.0.iter().filter(fits).map(|one| one.code.as_str()).collect();
                let codes = codes.join(", ");
                let goods = if with_return { "come back" } else { "the customer keeps" };
                let shown: String = code.chars().take(MAX_CODE).collect();
                let reject = if known.is_some() {
                    let message = format!("reason {code} is not for goods that {goods}: take one of {codes}");
                    Reject::new(Reason::ReasonOfOtherGoods, message)
                } else {
                    Reject::new(
                        Reason::UnknownReturnReason,
                        format!("there is no reason {shown:?}: take one of {codes}"),
                    )
                };
                Err(reject.field("reason"))
            }
        }
    }
}

/// Reasons as command lines print them.
#[must_use]
pub fn shown(reasons: &[ReturnReason]) -> (Table, serde_json::Value) {
    let mut table = Table::new(&["code", "reason", "goods", "restocking fee"]);
    let mut rows = Vec::with_capacity(reasons.len());
    for ReturnReason { code, text, returned, kept, fee_ppm } in reasons {
        let goods = match (returned, kept) {
            (true, true) => "come back, or are kept",
            (true, false) => "come back",
            _ => "are kept",
        };
        let fee = format!("{} %", fee_ppm / PERCENT);
        table.push(vec![code.clone(), text.clone(), goods.to_owned(), fee]);
        rows.push(serde_json::json!({
            "code": code, "text": text, "returned": returned, "kept": kept, "restocking_fee_percent": fee_ppm / PERCENT,
        }));
    }
    (table, serde_json::json!({ "reasons": rows }))
}

fn is_code(code: &str) -> bool {
    (1..=MAX_CODE).contains(&code.len())
        && code.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
}

/// Maps a code to the refund reason used by releases that predate this list.
#[must_use]
pub fn refund_reason(code: &str, with_return: bool) -> RefundReason {
    match code {
        _ if with_return => RefundReason::Return,
        "defective" | "damaged" | "wrong-item" | "not-as-described" => RefundReason::Defective,
        "not-delivered" => RefundReason::NotDelivered,
        _ => RefundReason::Goodwill,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reasons(text: &str) -> Result<ReturnReasons, Reject> {
        #[derive(Deserialize)]
        struct Settings {
            return_reasons: Vec<ReturnReasonRow>,
        }
        ReturnReasons::with(&toml::from_str::<Settings>(text).unwrap().return_reasons)
    }

    #[test]
    fn settings_add_reasons_and_change_terms() {
        let text = "[[return_reasons]]\ncode = \"changed-mind\"\nrestocking_fee_percent = 10\n\
                    [[return_reasons]]\ncode = \"gift\"\ntext = \"Unwanted gift\"\ngoods = \"returned\"\n";
        let reasons = reasons(text).unwrap();
        let changed = reasons.find("changed-mind", true).unwrap();
        assert_eq!((changed.fee_ppm, changed.text.as_str()), (100_000, "Changed their mind"));
        assert_eq!(reasons.find("gift", true).unwrap().text, "Unwanted gift");
        assert_eq!(reasons.find("", true), Ok(ReturnReason::default()));
        assert_eq!(reasons.all().len(), ReturnReasons::default().all().len() + 1);
    }

    #[test]
    fn a_refusal_names_the_reasons_that_fit() {
        let reasons = ReturnReasons::default();
        for (code, with_return, reason, named) in [
            ("bored", true, Reason::UnknownReturnReason, "changed-mind"),
            ("goodwill", true, Reason::ReasonOfOtherGoods, "undeliverable"),
            ("changed-mind", false, Reason::ReasonOfOtherGoods, "goodwill"),
        ] {
            let reject = reasons.find(code, with_return).unwrap_err();
            assert_eq!((reject.reason, reject.field.as_str()), (reason, "reason"));
            assert!(reject.message.contains(named), "{reject}");
        }
    }

    #[test]
    fn a_wrong_row_is_named() {
        for (row, words) in [
            ("code = \"gift\"", "give it a text"),
            ("code = \"a gift\"\ntext = \"Gift\"", "characters of a-z"),
            ("code = \"late\"\nrestocking_fee_percent = 100", "0 to 99"),
        ] {
            let reject = reasons(&format!("[[return_reasons]]\n{row}\n")).unwrap_err();
            assert!(reject.message.contains(words) && reject.field == "return_reasons[0]", "{reject}");
        }
        let row = "[[return_reasons]]\ncode = \"late\"\n";
        assert_eq!(reasons(&row.repeat(2)).unwrap_err().field, "return_reasons[1]");
    }

    #[test]
    fn earlier_releases_read_a_reason_that_they_know() {
        assert_eq!(refund_reason("defective", true), RefundReason::Return);
        for (code, reason) in [
            ("damaged", RefundReason::Defective),
            ("not-delivered", RefundReason::NotDelivered),
            ("price-adjusted", RefundReason::Goodwill),
        ] {
            assert_eq!(refund_reason(code, false), reason, "{code}");
        }
    }
}

//! Selling at the counter.

use super::{Choice, Job, JobMoney, Kind};

/// An empty sale. `reasons`: the reasons for overriding a list price.
#[must_use]
pub fn sell(title: &str, money: JobMoney, reasons: Vec<Choice>) -> Job {
    Job {
        url: "/sell".to_owned(),
        title: title.to_owned(),
        finish: [("do", "sell".to_owned())].into(),
        next: "/sell".to_owned(),
        then: "then_home",
        field: "sold_n",
        receipt: "sold",
        money: Some(money),
        choices: reasons,
        kind: Kind { more: true, open: true, priced: true, ..Kind::default() },
        ..Job::default()
    }
}

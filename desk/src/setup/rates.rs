//! The coordinator's tax rates and refund limits: reading them, the usual limits, and saving them with an audit entry.
//!
//! Must not know: forms.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::launcher;
use kit::approvals::{Kind, Request, Rules, loosening};
use kit::web::locale::Locale;
use kit::web::service_client::{ServiceClient, ask, soon};
use stockmesh_office_proto::v1::FieldChange;
use stockmesh_proto::common::v1::TaxRegime;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::{
    BusinessSettings, DailyRefundLimitRow, DailyRefundLimitTable, GetBusinessSettingsRequest, RefundLimitRow,
    RefundLimitTable, SetBusinessSettingsRequest, SettingOrigin, SettingSource, TaxRateRow, TaxRateTable,
};
use stockmesh_service::access::of_like_worth;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::change::{Difference, record};
use super::{SET_RATES, texts as say};

/// Roles that have limits, each with its usual daily limit in hundredths of a pound, a euro or a dollar.
pub const ROLES: [(&str, i64); 5] = [
    ("associate", 200_000),
    ("store-manager", 1_000_000),
    ("customer-service", 2_000_000),
    ("point-of-sale", 500_000),
    ("order-router", 2_000_000),
];

pub const HIGHER_LIMITS: Rules = Rules {
    kind: Kind { name: "refund_limits", read: SET_RATES, decide: SET_RATES },
    field: "settings",
    not_pending: Reason::StepTaken,
    rejects_alone: true,
    requested: "refund_limits.requested",
    approved: "refund_limits.approved",
    rejected: "refund_limits.rejected",
};

/// The three tables in force.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tables {
    pub version: u64,
    pub rates: Vec<TaxRateRow>,
    pub per_order: Vec<RefundLimitRow>,
    pub daily: Vec<DailyRefundLimitRow>,
    /// For each table, the operator's file that sets it.
    pub rates_file: Option<String>,
    pub per_order_file: Option<String>,
    pub daily_file: Option<String>,
}

/// The cases that a rate applies to. No two rows share them.
pub fn rate_key(row: &TaxRateRow) -> String {
    let authority = if row.jurisdiction == row.country_code { "" } else { row.jurisdiction.as_str() };
    let parts = [
        ("", authority),
        ("postal code ", row.postal_code.as_str()),
        ("class ", row.tax_class.as_str()),
        ("from ", row.from_date.as_str()),
    ];
    let parts = parts.iter().filter(|(_, value)| !value.is_empty()).map(|(label, value)| format!(", {label}{value}"));
    format!("{}{}", row.country_code, parts.collect::<String>())
}

pub fn rate_text(row: &TaxRateRow) -> String {
    let tax = if row.regime() == TaxRegime::SalesTax { say::SALES_TAX } else { say::VAT };
    format!("{} {tax}", desk_books::reports::tax_rate(row.rate_ppm))
}

fn differences(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<Difference> {
    let keys: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let changed = keys.into_iter().filter(|key| before.get(*key) != after.get(*key));
    let value = |of: &BTreeMap<String, String>, key: &str| of.get(key).cloned().unwrap_or_default();
    changed.map(|key| (key.clone(), value(before, key), value(after, key))).collect()
}

impl Tables {
    pub async fn load(client: &ServiceClient) -> Result<Self, Reject> {
        let request = GetBusinessSettingsRequest::default();
        let answer =
            soon(ask!(client, coordinator, BusinessSettingsServiceClient::get_business_settings, request)).await?;
        let origins = [answer.tax_rates_origin, answer.refund_limits_origin, answer.daily_refund_limits_origin];
        let is_file =
            |origin: Option<SettingOrigin>| origin.is_some_and(|origin| origin.source() == SettingSource::File);
        let in_file = origins.map(is_file);
        let business =
            if in_file.contains(&true) { launcher::business(&client.desk).await.ok().flatten() } else { None };
        let locked = business.unwrap_or_default().locked;
        let file = |at: usize, key: &str| {
            let own = locked.iter().find(|setting| setting.key == key && setting.file.contains("coordinator"));
            in_file[at].then(|| own.map_or(say::SOME_FILE, |setting| setting.file.as_str()).to_owned())
        };
        let settings = answer.settings.unwrap_or_default();
        let mut per_order = settings.refund_limits.unwrap_or_default().rows;
        // Such a row can't be sent back.
        per_order.retain(|row| row.role != "controller");
        Ok(Self {
            version: answer.version,
            rates: settings.tax_rates.unwrap_or_default().rows,
            per_order,
            daily: settings.daily_refund_limits.unwrap_or_default().rows,
            rates_file: file(0, "taxes.rates"),
            per_order_file: file(1, "refund_limits"),
            daily_file: file(2, "daily_refund_limits"),
        })
    }

    pub fn has_rates(&self, country: &str) -> bool {
        self.rates.iter().any(|row| row.country_code == country)
    }

    /// A role's limits for kept and for returned goods.
    pub fn per_order_of(&self, role: &str, currency: &str) -> Option<(i64, i64)> {
        let of = |code: &str| self.per_order.iter().find(|row| row.role == role && row.currency_code == code);
        of(currency).or_else(|| of("")).map(|row| (row.kept_minor, row.returned_minor))
    }

    pub fn daily_of(&self, role: &str, currency: &str) -> Option<i64> {
        let of = |code: &str| self.daily.iter().find(|row| row.role == role && row.currency_code == code);
        of(currency).or_else(|| of("")).map(|row| row.minor)
    }

    pub fn has_daily(&self, currency: &str) -> bool {
        ROLES.iter().any(|(role, _)| self.daily_of(role, currency).is_some())
    }

    pub fn set_per_order(&mut self, role: &str, currency: &str, (kept_minor, returned_minor): (i64, i64)) {
        if self.per_order_of(role, currency) != Some((kept_minor, returned_minor)) {
            self.per_order.retain(|row| row.role != role || row.currency_code != currency);
            let (role, currency_code) = (role.to_owned(), currency.to_owned());
            self.per_order.push(RefundLimitRow { role, currency_code, kept_minor, returned_minor });
        }
    }

    /// `None` also removes the role's row for all currencies, which would apply otherwise.
    pub fn set_daily(&mut self, role: &str, currency: &str, minor: Option<i64>) {
        if self.daily_of(role, currency) != minor {
            let is_replaced = |code: &str| code == currency || (minor.is_none() && code.is_empty());
            self.daily.retain(|row| row.role != role || !is_replaced(&row.currency_code));
            let (role, currency_code) = (role.to_owned(), currency.to_owned());
            self.daily.extend(minor.map(|minor| DailyRefundLimitRow { role, currency_code, minor }));
        }
    }

    /// Adds the usual limits, unless the currency has daily limits already.
    pub fn with_usual_limits(mut self, currency: &str) -> Self {
        if self.has_daily(currency) || self.daily_file.is_some() {
            return self;
        }
        for (role, minor) in ROLES {
            self.set_daily(role, currency, Some(of_like_worth(minor, currency)));
            let is_own = self.per_order.iter().any(|row| row.role == role && row.currency_code == currency);
            if let Some((kept, returned)) = self.per_order_of(role, currency)
                && !is_own
                && self.per_order_file.is_none()
            {
                self.set_per_order(role, currency, (of_like_worth(kept, currency), of_like_worth(returned, currency)));
            }
        }
        self
    }

    /// Each table's rows in words, by the cases that they apply to.
    fn texts(&self) -> [BTreeMap<String, String>; 3] {
        let money = |minor: i64, code: &str| format!("{} {code}", Locale::plain(minor, code)).trim_end().to_owned();
        let case = |role: &str, per: &str, code: &str| {
            format!("{role} refunds per {per} in {}", if code.is_empty() { "any currency" } else { code })
        };
        let per_order = |row: &RefundLimitRow| {
            let [kept, returned] = [row.kept_minor, row.returned_minor].map(|minor| money(minor, &row.currency_code));
            (case(&row.role, "order", &row.currency_code), format!("{kept} kept, {returned} returned"))
        };
        let daily = |row: &DailyRefundLimitRow| {
            (case(&row.role, "day", &row.currency_code), money(row.minor, &row.currency_code))
        };
        [
            self.rates.iter().map(|row| (rate_key(row), rate_text(row))).collect(),
            self.per_order.iter().map(per_order).collect(),
            self.daily.iter().map(daily).collect(),
        ]
    }

    /// Whether some role may refund more with `after`. A limit per order that loses its row returns to a default, which may be higher.
    fn is_raised_by(&self, after: &Self) -> bool {
        let per_order = self.per_order.iter().chain(&after.per_order).any(|row| {
            match [self, after].map(|tables| tables.per_order_of(&row.role, &row.currency_code)) {
                [Some(old), Some(new)] => new.0 > old.0 || new.1 > old.1,
                _ => true,
            }
        });
        let daily = self.daily.iter().chain(&after.daily).any(|row| {
            let [old, new] =
                [self, after].map(|tables| tables.daily_of(&row.role, &row.currency_code).unwrap_or(i64::MAX));
            new > old
        });
        per_order || daily
    }

    /// The same limits, with a row for each currency that gets its own in `after`. An approver then sees the amount that it replaces.
    fn with_rows_of(&self, after: &Self) -> Self {
        let mut shown = self.clone();
        shown.per_order.extend(after.per_order.iter().filter_map(|row| {
            let (kept_minor, returned_minor) = self.per_order_of(&row.role, &row.currency_code)?;
            Some(RefundLimitRow { kept_minor, returned_minor, ..row.clone() })
        }));
        shown.daily.extend(after.daily.iter().filter_map(|row| {
            Some(DailyRefundLimitRow { minor: self.daily_of(&row.role, &row.currency_code)?, ..row.clone() })
        }));
        shown
    }

    /// As [`Self::replace`], but higher limits take two people. Returns whether they wait. `link`: the form that asks for them again.
    pub async fn replace_limits(
        &self,
        client: &ServiceClient,
        after: Self,
        seen: u64,
        link: String,
    ) -> Result<bool, Reject> {
        if self.is_raised_by(&after) && seen == self.version {
            client.check_threshold()?;
            let (old, new) = (self.with_rows_of(&after).texts(), after.texts());
            let change =
                |(field, before, after): Difference| FieldChange { field: field.replace('-', " "), before, after };
            let changes = [differences(&old[1], &new[1]), differences(&old[2], &new[2])]
                .into_iter()
                .flatten()
                .map(change)
                .collect();
            let request = Request { summary: "Higher refund limits".to_owned(), link, changes, ..Request::default() };
            let by = client.credentials().caller.principal().clone();
            if !client
                .desk
                .writer
                .run(move |connection| loosening::seek(connection, &HIGHER_LIMITS, request, &by))
                .await?
            {
                return Ok(true);
            }
        }
        self.replace(client, after, seen).await.map(|()| false)
    }

    /// Saves the tables of `after` that differ. `seen`: the version that the person saw.
    pub async fn replace(&self, client: &ServiceClient, after: Self, seen: u64) -> Result<(), Reject> {
        let (old, new) = (self.texts(), after.texts());
        let [rates, per_order, daily] = [0, 1, 2].map(|at: usize| differences(&old[at], &new[at]));
        // Before the version, so that a form which is sent twice succeeds twice.
        if rates.is_empty() && per_order.is_empty() && daily.is_empty() {
            return Ok(());
        }
        if seen != self.version {
            return Err(Reject::new(Reason::RevisionChanged, say::CHANGED_MEANWHILE));
        }
        if !(per_order.is_empty() && daily.is_empty()) {
            client.check_threshold()?;
        }
        let settings = BusinessSettings {
            tax_rates: (!rates.is_empty()).then_some(TaxRateTable { rows: after.rates }),
            refund_limits: (!per_order.is_empty()).then_some(RefundLimitTable { rows: after.per_order }),
            daily_refund_limits: (!daily.is_empty()).then_some(DailyRefundLimitTable { rows: after.daily }),
        };
        let request = SetBusinessSettingsRequest {
            request_id: new_request_id(),
            settings: Some(settings),
            expected_version: seen,
            validate_only: false,
        };
        ask!(client, coordinator, BusinessSettingsServiceClient::set_business_settings, request).await?;
        let (action, subject) =
            if rates.is_empty() { ("refund_limits.changed", "limits") } else { ("tax_rates.changed", "tax") };
        record(client, action, subject.to_owned(), [rates, per_order, daily].concat()).await
    }
}

/// Refuses a call that raises limits without a second person.
pub async fn check_limits(client: &ServiceClient, set: BusinessSettings) -> Result<(), Reject> {
    client.check_threshold()?;
    if client.decides_alone() {
        return Ok(());
    }
    let before = Tables::load(client).await?;
    let per_order = set.refund_limits.map_or_else(|| before.per_order.clone(), |table| table.rows);
    let daily = set.daily_refund_limits.map_or_else(|| before.daily.clone(), |table| table.rows);
    if before.is_raised_by(&Tables { per_order, daily, ..Tables::default() }) {
        let message = "this raises a refund limit or leaves one out, which takes two people: change it under Set-up";
        return Err(Reject::new(Reason::NotAllowed, message).field("settings"));
    }
    Ok(())
}

pub async fn give_usual_limits(client: ServiceClient, currency: String) -> Result<(), Reject> {
    let tables = Tables::load(&client).await?;
    tables.replace(&client, tables.clone().with_usual_limits(&currency), tables.version).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_raised_by_a_higher_amount_in_any_currency_or_by_its_removal() {
        let mut before = Tables::default();
        before.set_per_order("associate", "", (5_000, 50_000));
        before.set_daily("associate", "GBP", Some(200_000));
        let raises = |change: fn(&mut Tables)| {
            let mut after = before.clone();
            change(&mut after);
            before.is_raised_by(&after)
        };
        assert!(raises(|after| after.set_per_order("associate", "EUR", (1, 50_001))));
        assert!(raises(|after| after.set_daily("associate", "GBP", None)));
        assert!(raises(|after| after.per_order.clear()));
        assert!(!raises(|after| after.set_per_order("associate", "GBP", (4_999, 50_000))));
        assert!(!raises(|after| after.set_daily("store-manager", "GBP", Some(9_000_000))));
        let mut after = before.clone();
        after.set_per_order("associate", "GBP", (7_500, 50_000));
        let [_, shown, _] = before.with_rows_of(&after).texts();
        assert_eq!(shown["associate refunds per order in GBP"], "50.00 GBP kept, 500.00 GBP returned");
    }

    #[test]
    fn usual_limits_fit_the_currency_and_never_replace_chosen_ones() {
        let mut tables = Tables::default();
        tables.set_per_order("associate", "", (5_000, 50_000));
        let limits = |of: &Tables, code: &str| (of.per_order_of("associate", code), of.daily_of("associate", code));
        assert_eq!(limits(&tables.clone().with_usual_limits("GBP"), "GBP"), (Some((5_000, 50_000)), Some(200_000)));
        let swedish = tables.clone().with_usual_limits("SEK");
        assert_eq!(limits(&swedish, "SEK"), (Some((50_000, 500_000)), Some(2_000_000)));
        assert_eq!(limits(&swedish, "GBP"), (Some((5_000, 50_000)), None));
        let korean = tables.clone().with_usual_limits("KRW");
        assert_eq!(limits(&korean, "KRW"), (Some((50_000, 500_000)), Some(2_000_000)));
        tables.set_daily("associate", "", Some(1));
        assert_eq!(tables.clone().with_usual_limits("GBP"), tables);
        tables.set_daily("associate", "GBP", None);
        assert!(!tables.has_daily("GBP"));
    }
}

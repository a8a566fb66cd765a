//! Tests `SetBusinessSettings`: versions, history, snapshots and refusals.

use stockmesh_proto::coordinator::v1::{
    BusinessSettings, DailyRefundLimitRow, DailyRefundLimitTable, RefundLimitRow, RefundLimitTable,
    SetBusinessSettingsRequest, TaxRateRow, TaxRateTable,
};
use stockmesh_proto::raft::v1::SetBusinessSettings;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::Reason;

use super::tax_changes::british;
use super::world::World;
use crate::{Answer, State, validate};

fn rate(tax_class: &str, rate_ppm: u32) -> TaxRateRow {
    TaxRateRow { country_code: "GB".into(), tax_class: tax_class.into(), rate_ppm, ..TaxRateRow::default() }
}

fn rates(rows: Vec<TaxRateRow>) -> BusinessSettings {
    BusinessSettings { tax_rates: Some(TaxRateTable { rows }), ..BusinessSettings::default() }
}

fn limit(role: &str, currency_code: &str, kept_minor: i64) -> BusinessSettings {
    let row = RefundLimitRow { role: role.into(), currency_code: currency_code.into(), kept_minor, returned_minor: 0 };
    BusinessSettings { refund_limits: Some(RefundLimitTable { rows: vec![row] }), ..BusinessSettings::default() }
}

fn set(world: &mut World, settings: BusinessSettings, expected_version: u64) -> Result<Answer, Reason> {
    let command = SetBusinessSettings { settings: Some(settings), expected_version };
    world.write(Kind::SetBusinessSettings(command)).map_err(|reject| reject.reason)
}

#[test]
fn a_change_needs_the_latest_version_and_leaves_other_tables_and_placed_orders_alone() {
    let mut world = World::with(1, 1);
    let placed = world.place(&british("o-1", "A")).unwrap();
    let standard = rates(vec![rate("", 250_000)]);
    assert_eq!(set(&mut world, standard.clone(), 0), Ok(Answer::BusinessSettingsSet { version: 1 }));
    for stale in [0, 2] {
        assert_eq!(set(&mut world, rates(Vec::new()), stale), Err(Reason::RevisionChanged));
    }
    let lower = limit("associate", "", 100);
    assert_eq!(set(&mut world, lower.clone(), 1), Ok(Answer::BusinessSettingsSet { version: 2 }));
    assert_eq!(*world.state.business_settings(), BusinessSettings { tax_rates: standard.tax_rates, ..lower });
    assert_eq!(world.order("o-1").order, placed.order);
}

#[test]
fn a_snapshot_keeps_the_tables_and_who_changed_which_rows() {
    let mut world = World::with(1, 1);
    assert!(world.state.snapshot().chunks().all(|chunk| !chunk.name.starts_with("settings/")));
    set(&mut world, rates(vec![rate("", 200_000), rate("reduced", 50_000)]), 0).unwrap();
    let edited = rates(vec![rate("", 200_000), rate("reduced", 60_000)]);
    set(&mut world, edited.clone(), 1).unwrap();
    let restored = State::restore(world.state.snapshot().chunks()).unwrap();
    assert_eq!(*restored.business_settings(), edited);
    assert_eq!(restored.business_settings_changes(), world.state.business_settings_changes());
    let last = &restored.business_settings_changes()[1];
    assert_eq!(last.added, Some(rates(vec![rate("reduced", 60_000)])));
    assert_eq!(last.removed, Some(rates(vec![rate("reduced", 50_000)])));
    assert_eq!((last.version, last.changed_time_ms), (2, world.state.log_time().0));
    assert_eq!(last.changed_by.as_ref().unwrap().id, "tester");
}

#[test]
fn a_group_below_level_5_takes_no_settings() {
    let world = World::of_level(4, 1, 1);
    assert_eq!(world.state.check_business_settings_change(0).unwrap_err().reason, Reason::FeatureLevelTooLow);
}

#[test]
fn a_wrong_row_is_refused_with_its_field_and_controllers_never_set_their_own_limit() {
    let check = |settings| {
        let request =
            SetBusinessSettingsRequest { settings: Some(settings), validate_only: true, ..Default::default() };
        validate::set_business_settings(&request)
    };
    let edited = |edit: fn(&mut TaxRateRow)| {
        let mut row = rate("", 200_000);
        edit(&mut row);
        rates(vec![row])
    };
    let daily =
        DailyRefundLimitTable { rows: vec![DailyRefundLimitRow { role: "controller".into(), ..Default::default() }] };
    let same = vec![rate("", 1), TaxRateRow { jurisdiction: "GB".into(), ..rate("", 2) }];
    for (settings, reason, field) in [
        (BusinessSettings::default(), Reason::MissingField, "settings"),
        (rates(vec![rate("", 0); 1_001]), Reason::TooManyLines, "tax_rates.rows"),
        (rates(same), Reason::DuplicateLine, "tax_rates.rows[1]"),
        (rates(vec![rate("Books", 0)]), Reason::InvalidValue, "rows[0].tax_class"),
        (rates(vec![rate("", 1_000_001)]), Reason::InvalidValue, "rows[0].rate_ppm"),
        (edited(|row| row.country_code = "gb".into()), Reason::InvalidValue, "rows[0].country_code"),
        (edited(|row| row.postal_code = "-".into()), Reason::InvalidValue, "rows[0].postal_code"),
        (edited(|row| row.from_date = "2027-02-30".into()), Reason::InvalidDate, "rows[0].from_date"),
        (edited(|row| row.jurisdiction = "us-oh".into()), Reason::InvalidValue, "rows[0].jurisdiction"),
        (edited(|row| row.regime = 9), Reason::UnspecifiedEnum, "rows[0].regime"),
        (limit("buyer", "", 1), Reason::InvalidValue, "refund_limits.rows[0].role"),
        (limit("associate", "GPB", 1), Reason::InvalidCurrency, "rows[0].currency_code"),
        (limit("associate", "", -1), Reason::InvalidValue, "rows[0].kept_minor"),
        (limit("controller", "", 1), Reason::NotAllowed, "rows[0].role"),
        (
            BusinessSettings { daily_refund_limits: Some(daily), ..Default::default() },
            Reason::NotAllowed,
            "rows[0].role",
        ),
    ] {
        let reject = check(settings).unwrap_err();
        assert!(reject.reason == reason && reject.field.ends_with(field), "{field}: {reject:?}");
    }
    assert_eq!(check(limit("associate", "GBP", 0)), Ok(()));
    assert_eq!(check(edited(|row| row.postal_code = "SW1A 1".into())), Ok(()));
}

//! Rules for typed terms, closures, places and updates of many sites.

use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use stockmesh_office_proto::v1::{SiteDetails, SiteProfile, SiteUpdate};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{NetworkData, NodeClosure};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_tables::{Choices, Fault, Opened, Schema};

use super::closures::{Change, changed, date_at};
use super::forms::{read_point, written_point};
use super::update::{Sites, written_terms};
use super::{sheet, week};

#[test]
fn days_and_hours_are_read_as_people_write_them_and_as_they_are_shown() {
    for (typed, shown) in [
        ("mon - FRI", Some("Mon–Fri")),
        ("Sat to Tues", Some("Mon, Tue, Sat, Sun")),
        ("Mondays, Wed & Fri", Some("Mon, Wed, Fri")),
        ("Every day", Some("Mon–Sun")),
        ("Mon-", None),
        ("T", None),
        ("5", None),
    ] {
        assert_eq!(week::read_days(typed).ok().map(|days| week::written_days(&days)).as_deref(), shown, "{typed}");
    }
    for (typed, shown) in [
        ("Mon-Fri 9-17:30; Sat 9-13, 14-16; Sun closed", Some("Mon–Fri 09:00–17:30; Sat 09:00–13:00, 14:00–16:00")),
        ("Mon, Tue: 9am to 5pm\nThu 8-20", Some("Mon, Tue 09:00–17:00; Thu 08:00–20:00")),
        ("24/7", Some("Mon–Sun 00:00–24:00")),
        ("9-17", None),
        ("Mon-Fri 9-17, Sat", None),
        ("Mon-Fri 9-17; Fri 9-20", None),
        ("Mon-Fri 9-5", None),
    ] {
        let read = week::read_week(typed).ok();
        assert_eq!(read.as_deref().map(week::written_week).as_deref(), shown, "{typed}");
        assert_eq!(shown.and_then(|shown| week::read_week(shown).ok()), read, "{typed}");
    }
}

#[test]
fn closures_begin_at_the_sites_midnight_merge_and_go_before_pauses() {
    let zone = TimeZone::get("Europe/Dublin").unwrap();
    // The clocks go forward on 28 March.
    let day = |day: i8| date(2027, 3, day);
    let now_ms = day(10).at(15, 0, 0, 0).to_zoned_datetime(zone.clone()).unwrap().timestamp().as_millisecond();
    let close = |first: i8, last: Option<i8>| Change::Close { first: Some(day(first)), last: last.map(day) };
    let after = |changes: &[Change]| {
        changes.iter().try_fold(Vec::new(), |closures, change| changed(&closures, *change, &zone, now_ms))
    };
    let shown = |closures: Vec<NodeClosure>| {
        let of = |time_ms: i64| Date::day(date_at(time_ms, &zone));
        let one = |one: &NodeClosure| {
            let last = if one.until_time_ms == 0 { "good".to_owned() } else { of(one.until_time_ms - 1).to_string() };
            format!("{}{}-{last}", if one.pause { "paused " } else { "" }, of(one.from_time_ms))
        };
        closures.iter().map(one).collect::<Vec<_>>().join(", ")
    };
    let pause = |last: i8| Change::Pause { last: day(last) };
    let from_ms = after(&[close(20, None)]).unwrap()[0].from_time_ms;
    for (changes, expected) in [
        (vec![pause(20), pause(12)], "paused 10-12"),
        (vec![close(12, Some(14)), close(15, Some(16)), close(20, Some(21))], "12-16, 20-21"),
        (vec![close(12, Some(14)), pause(20)], "paused 10-11, 12-14, paused 15-20"),
        (vec![close(1, None), close(12, Some(14)), pause(20)], "10-good"),
        (vec![close(10, Some(11)), pause(13), close(20, None), Change::Reopen], "20-good"),
        (vec![pause(11), close(20, None), Change::Cancel { from_ms }], "paused 10-11"),
    ] {
        assert_eq!(shown(after(&changes).unwrap()), expected, "{changes:?}");
    }
    let short_day = after(&[close(28, Some(28))]).unwrap()[0];
    assert_eq!(short_day.until_time_ms - short_day.from_time_ms, 23 * 3_600_000);
    for wrong in [pause(9), close(14, Some(13)), Change::Pause { last: Date::MAX }] {
        assert_eq!(after(&[wrong]).unwrap_err().field, "last");
    }
}

fn site(node: &str) -> SiteProfile {
    let [country_code, postal_code, city] = ["GB", "TR1 2HE", "Truro"].map(str::to_owned);
    let address = Some(PostalAddress { country_code, postal_code, city, ..PostalAddress::default() });
    let details = Some(SiteDetails { name: node.to_uppercase(), address, time_zone: String::new() });
    SiteProfile { node: node.into(), details, ..SiteProfile::default() }
}

#[test]
fn a_corrected_place_lies_near_its_postcode() {
    let read = |text: &str| read_point(&site("truro"), text).ok().as_ref().map(written_point);
    assert_eq!(read("50.2632,−5.051").as_deref(), Some("50.2632, -5.0510"));
    assert!(read("").is_some_and(|point| point.starts_with("50.")));
    for wrong in ["-5.05, 50.26", "50.26, 5.05", "50.26", "NaN, NaN", "50,26 -5,05"] {
        assert_eq!(read(wrong), None, "{wrong}");
    }
}

#[test]
fn an_update_changes_only_its_site_and_a_repeat_nothing() {
    let mut sites = Sites::new(vec![site("york"), site("bath")], NetworkData::default(), "Europe/London");
    let update = |node: &str| SiteUpdate { node: node.into(), ..SiteUpdate::default() };
    let york = SiteUpdate { group: Some("North".into()), shipments_per_day: Some(40), ..update("york") };
    assert_eq!(sites.apply(&york).unwrap()[1].len(), 4);
    sites.apply(&SiteUpdate { cut_off_minute: Some(960), dispatch_weekdays: vec![6, 1], ..update("bath") }).unwrap();
    let data = sites.data.clone();
    assert!(sites.apply(&york).unwrap().concat().is_empty() && sites.data == data);
    assert_eq!(written_terms(&data, &site("york")), ["North", "Mon–Fri", "14:00", "40"]);
    assert_eq!(written_terms(&data, &site("bath")), ["", "Mon, Sat", "16:00", "no limit"]);
    let renamed = SiteUpdate { details: site("york").details, ..update("bath") };
    assert_eq!(sites.apply(&renamed).unwrap_err().field, "details.name");
}

#[test]
fn a_row_names_every_bad_cell() {
    let file = "Store name;Kind;Address;City;Eircode;Country;Mon;Sat;Capacity;Cut-off\n\
                Dublin;3PL;1 Quay St;Dublin;D02 X285;Ireland;9-17;closed;no limit;4pm\n\
                Cork;Kiosk;;;;Irland?;17-9;;0;late\n";
    let schema = Schema::new(sheet::FIELDS, &Choices::default()).unwrap();
    let (good, faults) = schema.read(Opened::read(file.into()).unwrap()).unwrap().table.sorted(sheet::read);
    let [(_, dublin)] = &good[..] else { panic!("{faults:?}") };
    assert_eq!((dublin.kind, dublin.address.country_code.as_str()), (Some(NodeKind::ThirdPartyLogistics), "IE"));
    assert_eq!(week::written_week(&dublin.update.week.as_ref().unwrap().hours), "Mon 09:00–17:00");
    assert_eq!((dublin.update.shipments_per_day, dublin.update.cut_off_minute), (Some(0), Some(960)));
    let columns: Vec<String> = faults.into_iter().map(|Fault { column, .. }| column).collect();
    for column in ["Kind", "Mon", "Capacity", "Cut-off"] {
        assert!(columns.iter().any(|named| named == column), "{column} in {columns:?}");
    }
}

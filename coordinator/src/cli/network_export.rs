//! Network data as the TOML file that `network import` reads.
//!
//! Must not know: the service.

use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, ChannelTerms, DateRange, NetworkData, RoutingRule, SiteTerms, SourcingProfile, SplitFallback,
};

use super::json::node_kind;

/// Keys with their values in TOML. An empty value is a default, and is left out.
type Fields = Vec<(&'static str, String)>;

fn text(text: &str) -> String {
    // JSON's escapes are valid in TOML, and keep a text on one line of a terminal.
    let quoted = serde_json::Value::from(text).to_string();
    if text.is_empty() { String::new() } else { stockmesh_service::text::json(&quoted).into_owned() }
}

fn number(number: impl Into<i64>) -> String {
    Some(number.into()).filter(|number| *number != 0).map(|number| number.to_string()).unwrap_or_default()
}

fn flag(is_set: bool) -> String {
    if is_set { "true" } else { "" }.to_owned()
}

fn list<T>(all: &[T], write: impl Fn(&T) -> String) -> String {
    if all.is_empty() { String::new() } else { format!("[{}]", all.iter().map(write).collect::<Vec<_>>().join(", ")) }
}

fn texts(all: &[String]) -> String {
    list(all, |one| text(one))
}

fn pairs(fields: Fields) -> impl Iterator<Item = String> {
    fields.into_iter().filter(|(_, value)| !value.is_empty()).map(|(key, value)| format!("{key} = {value}"))
}

/// A list of inline tables, one a line.
fn tables<T>(all: &[T], fields: impl Fn(&T) -> Fields) -> String {
    let line = |one| format!("  {{ {} }},\n", pairs(fields(one)).collect::<Vec<_>>().join(", "));
    if all.is_empty() { String::new() } else { format!("[\n{}]", all.iter().map(line).collect::<String>()) }
}

fn days(days: &[u32]) -> String {
    let names = || (1..).zip(["mon", "tue", "wed", "thu", "fri", "sat", "sun"]);
    list(days, |day| text(names().find(|(number, _)| number == day).map_or("", |(_, name)| name)))
}

fn kinds(kinds: &[i32]) -> String {
    list(kinds, |kind| text(&node_kind(*kind).replace('_', "-")))
}

fn clock(minute: u32) -> String {
    if minute == 0 { String::new() } else { format!("\"{:02}:{:02}\"", minute / 60, minute % 60) }
}

fn with_dates(mut fields: Fields, dates: Option<&DateRange>) -> Fields {
    fields.extend(dates.into_iter().flat_map(|of| [("from", of.first_date.clone()), ("until", of.last_date.clone())]));
    fields
}

fn fallback(fallback: SplitFallback) -> String {
    text(match fallback {
        SplitFallback::Unspecified => "",
        SplitFallback::Split => "split",
        SplitFallback::Short => "short",
        SplitFallback::Refuse => "refuse",
    })
}

fn calendar(calendar: &Calendar) -> Fields {
    let Calendar { name, time_zone, weekdays, holidays, extra_days, offsets: _ } = calendar;
    let dates = [("holidays", list(holidays, String::clone)), ("extra_days", list(extra_days, String::clone))];
    [("name", text(name)), ("time_zone", text(time_zone)), ("days", days(weekdays))].into_iter().chain(dates).collect()
}

fn carrier(carrier: &Carrier) -> Vec<(&'static str, Fields)> {
    let named =
        |name: &str, title: &str, rest: Fields| [vec![("name", text(name)), ("title", text(title))], rest].concat();
    let mut sections =
        vec![("carrier", named(&carrier.name, &carrier.title, vec![("calendar", text(&carrier.calendar))]))];
    for service in &carrier.services {
        sections.push((
            "carrier.service",
            named(&service.name, &service.title, vec![("hazardous", flag(service.hazardous))]),
        ));
        for zone in &service.zones {
            let fields = vec![
                ("countries", texts(&zone.countries)),
                ("postal_prefixes", texts(&zone.postal_prefixes)),
                ("max_km", number(zone.max_distance_km)),
                ("transit_days", number(zone.transit_days)),
                ("rates", list(&zone.steps, |step| format!("[{}, {}]", step.up_to_grams, step.price_minor))),
                ("further_kg", number(zone.further_kg_minor)),
            ];
            sections.push(("carrier.service.zone", named(&zone.name, &zone.title, fields)));
        }
    }
    sections
}

fn site(site: &SiteTerms) -> Fields {
    let collections = tables(&site.collections, |of| {
        let names = [("carrier", text(&of.carrier)), ("service", text(&of.service))];
        names.into_iter().chain([("cut_off", clock(of.cut_off_minute)), ("days", days(&of.weekdays))]).collect()
    });
    let capacities = tables(&site.capacities, |of| {
        with_dates(vec![("shipments", of.shipments.to_string()), ("days", days(&of.weekdays))], of.dates.as_ref())
    });
    let handling = site
        .handling
        .map(|of| format!("{{ per_shipment = {}, per_unit = {} }}", of.per_shipment_minor, of.per_unit_minor));
    vec![
        ("nodes", texts(&site.nodes)),
        ("kinds", kinds(&site.kinds)),
        ("calendar", text(&site.calendar)),
        ("collections", collections),
        ("shipments_per_day", number(site.shipments_per_day)),
        ("capacities", capacities),
        ("shelf_units", number(site.shelf_units)),
        ("shipments_per_hour", number(site.shipments_per_hour)),
        ("opens", clock(site.opens_minute)),
        ("preparation_days", number(site.preparation_days)),
        ("handling", handling.unwrap_or_default()),
        ("pickup_cut_off", clock(site.pickup_cut_off_minute)),
        ("bring_pickups", flag(site.bring_pickups)),
        ("release_minutes", number(site.release_minutes)),
    ]
}

fn channel(channel: &ChannelTerms) -> Fields {
    let protected = tables(&channel.protected, |of| {
        with_dates(
            vec![("item", text(&of.item)), ("units", number(of.units)), ("percent", number(of.percent))],
            of.dates.as_ref(),
        )
    });
    vec![
        ("name", text(&channel.channel)),
        ("nodes", texts(&channel.nodes)),
        ("kinds", kinds(&channel.kinds)),
        ("groups", texts(&channel.groups)),
        ("priority", number(channel.priority)),
        ("safety_stock", number(channel.safety_stock)),
        ("protected", protected),
        ("profile", text(&channel.profile)),
        ("credit_check", flag(channel.credit_check)),
    ]
}

fn profile(profile: &SourcingProfile) -> Fields {
    vec![
        ("name", text(&profile.name)),
        ("groups", texts(&profile.groups)),
        ("kinds", kinds(&profile.kinds)),
        ("excluded_nodes", texts(&profile.excluded_nodes)),
        ("same_country", flag(profile.same_country)),
        ("max_km", number(profile.max_distance_km)),
        ("max_silent_minutes", number(profile.max_silent_minutes)),
        ("on_time_only", flag(profile.on_time_only)),
        ("max_shipments", number(profile.max_shipments)),
        ("fallback", fallback(profile.fallback())),
        ("per_shipment", number(profile.shipment_minor)),
        ("per_100_km", number(profile.per_100_km_minor)),
        ("late_day", number(profile.late_day_minor)),
        ("transit_day", number(profile.transit_day_minor)),
        ("load", number(profile.load_minor)),
        ("bid_price_percent", profile.bid_price_percent.map(|percent| percent.to_string()).unwrap_or_default()),
    ]
}

fn rule(rule: &RoutingRule) -> Fields {
    let of = rule.conditions.clone().unwrap_or_default();
    let conditions = vec![
        ("name", text(&rule.name)),
        ("channels", texts(&of.channels)),
        ("countries", texts(&of.countries)),
        ("postal_prefixes", texts(&of.postal_prefixes)),
        ("services", texts(&of.services)),
        ("categories", texts(&of.categories)),
        ("min_value", number(of.min_value_minor)),
        ("max_value", number(of.max_value_minor)),
        ("currency", text(&of.currency_code)),
    ];
    let tiers = tables(&rule.tiers, |of| {
        vec![("nodes", texts(&of.nodes)), ("kinds", kinds(&of.kinds)), ("groups", texts(&of.groups))]
    });
    let choice = vec![
        ("tiers", tiers),
        ("max_shipments", number(rule.max_shipments)),
        ("fallback", fallback(rule.fallback())),
        ("avoid_split", flag(rule.avoid_split)),
        ("keep_day", flag(rule.keep_day)),
    ];
    [with_dates(conditions, of.dates.as_ref()), choice].concat()
}

/// The lines of the file.
pub(super) fn export(data: &NetworkData, version: u64) -> Vec<String> {
    let NetworkData {
        calendars,
        carriers,
        sites,
        channels,
        profiles,
        dimensional_cm3_per_kg,
        groups,
        rules,
        calendar: of_dates,
    } = data;
    let top = vec![
        ("based_on", version.to_string()),
        ("dimensional_cm3_per_kg", number(*dimensional_cm3_per_kg)),
        ("dates_calendar", text(of_dates)),
    ];
    let groups = groups
        .iter()
        .map(|of| ("group", vec![("name", text(&of.name)), ("title", text(&of.title)), ("nodes", texts(&of.nodes))]));
    let sections = (rules.iter().map(|of| ("rule", rule(of))))
        .chain(carriers.iter().flat_map(carrier))
        .chain(sites.iter().map(|of| ("site", site(of))))
        .chain(groups)
        .chain(channels.iter().map(|of| ("channel", channel(of))))
        .chain(profiles.iter().map(|of| ("profile", profile(of))))
        .chain(calendars.iter().map(|of| ("calendar", calendar(of))));
    let sections = sections.flat_map(|(name, fields)| [format!("\n[[{name}]]")].into_iter().chain(pairs(fields)));
    pairs(top).chain(sections).flat_map(|lines| lines.split('\n').map(str::to_owned).collect::<Vec<_>>()).collect()
}

#[cfg(test)]
mod tests {
    use super::super::network_file::tests::parse;
    use super::*;

    /// Every key, with a value that is not its default.
    const ALL: &str = r#"
        dimensional_cm3_per_kg = 5000
        dates_calendar = "uk"
        calendar = [{ name = "uk", time_zone = "Europe/London", days = ["mon", "sun"], holidays = [2027-12-25], extra_days = [2027-12-18] }]
        group = [{ name = "north", title = "The \"North\" \\ Süd \u202e", nodes = ["york"] }]
        [[carrier]]
        name = "dpd"
        title = "DPD"
        calendar = "uk"
        [[carrier.service]]
        name = "fast"
        title = "Next day"
        hazardous = true
        zone = [{ name = "far", title = "Far", countries = ["GB"], postal_prefixes = ["IV"], max_km = 9, transit_days = 2, rates = [[1, 0], [5, 7]], further_kg = 6 }]
        [[site]]
        nodes = ["york"]
        kinds = ["third-party-logistics"]
        calendar = "uk"
        collections = [{ carrier = "dpd", service = "fast", cut_off = "24:00", days = ["tue"] }]
        shipments_per_day = 40
        capacities = [{ shipments = 0, days = ["sat"] }, { shipments = 9, from = 2027-12-01, until = 2027-12-24 }]
        shelf_units = 2
        shipments_per_hour = 5
        opens = "06:30"
        preparation_days = 1
        handling = { per_shipment = 0, per_unit = 3 }
        pickup_cut_off = "15:00"
        bring_pickups = true
        release_minutes = 90
        [[channel]]
        name = "wholesale"
        nodes = ["york"]
        kinds = ["store"]
        groups = ["north"]
        priority = 2
        safety_stock = 1
        protected = [{ item = "MUG", units = 5, from = 2027-01-01 }, { item = "CUP", percent = 20, until = 2027-02-01 }]
        profile = "near"
        credit_check = true
        [[profile]]
        name = "near"
        groups = ["north"]
        kinds = ["store"]
        excluded_nodes = ["bath"]
        same_country = true
        max_km = 1
        max_silent_minutes = 2
        on_time_only = true
        max_shipments = 3
        fallback = "refuse"
        per_shipment = 4
        per_100_km = 5
        late_day = 6
        transit_day = 7
        load = 8
        bid_price_percent = 0
        [[rule]]
        name = "Ireland"
        channels = ["web"]
        countries = ["IE"]
        postal_prefixes = ["D"]
        services = ["fast"]
        categories = ["lamps"]
        min_value = 1
        max_value = 2
        currency = "EUR"
        from = 2027-03-01
        until = 2027-03-02
        tiers = [{ nodes = ["york"], kinds = ["store"], groups = ["north"] }, {}]
        max_shipments = 2
        fallback = "split"
        avoid_split = true
        keep_day = true
        [[rule]]
        name = "The rest"
    "#;

    #[test]
    fn an_export_is_read_again_as_the_same_data() {
        let data = parse(ALL).unwrap();
        let lines = export(&data, 7);
        assert_eq!(lines[0], "based_on = 7");
        let printed: Vec<String> = lines.iter().map(|line| stockmesh_service::text::line(line).into_owned()).collect();
        assert_eq!(parse(&printed.join("\n")), Ok(data));
        let keys = |text: &str| text.matches(" = ").count();
        let containers = ["calendar", "group", "zone"].len();
        let added = ["based_on"].len();
        assert_eq!(keys(&printed.concat()), keys(ALL) - containers + added, "a key was dropped on reading");
    }
}

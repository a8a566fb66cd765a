//! A table of sites: its columns, and the reading of a row. An empty cell changes nothing.
//!
//! Must not know: the import's pages, or whether a site exists.

use desk_base::sites::rules::read_day;
use desk_base::sites::texts::kind as kind_words;
use stockmesh_office_proto::v1::{OpeningWeek, SiteDetails, SiteUpdate};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_tables::{Field, Row};
use stockmesh_types::Reject;

use super::{texts as say, week};

/// The columns of the list's export are among these, so that it can be edited and imported again.
pub const FIELDS: &[Field] = &[
    Field::text("site", "site name|name|store name|location name|branch name")
        .or_else("store|location|branch")
        .required(),
    Field::text("code", "site code"),
    Field::text("type", "kind|site type|store type|location type"),
    Field::text("street", "address 1|address line 1|street address").or_else("address"),
    Field::text("street2", "address 2|address line 2"),
    Field::text("town", "city|town or city|town/city|post town"),
    Field::text("region", "county|state|province"),
    Field::text("postcode", "postal code|post code|zip|zip code|eircode"),
    Field::text("country", "country code"),
    Field::text("company", "legal entity|entity"),
    Field::text("group", "site group|store group|distribution group").or_else("area|district|cluster"),
    Field::text("status", ""),
    Field::text("time_zone", "timezone"),
    Field::text("opening_hours", "hours|opening times|trading hours"),
    Field::text("monday", "mon"),
    Field::text("tuesday", "tue|tues"),
    Field::text("wednesday", "wed"),
    Field::text("thursday", "thu|thur|thurs"),
    Field::text("friday", "fri"),
    Field::text("saturday", "sat"),
    Field::text("sunday", "sun"),
    Field::text("dispatch_days", "despatch days|shipping days|collection days"),
    Field::text("cut_off", "cut-off time|order cut-off|last collection"),
    Field::number(
        "orders_a_day",
        "capacity|capacity a day|capacity per day|daily capacity|shipments a day|orders per day",
    ),
];

const DAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// A row's values. Texts are empty where the row has none.
#[derive(Clone, Debug, Default)]
pub struct SiteRow {
    pub name: String,
    /// Id of its node.
    pub code: String,
    pub kind: Option<NodeKind>,
    pub address: PostalAddress,
    /// Name or id of its legal entity.
    pub company: String,
    pub time_zone: String,
    /// Its status is empty, or says that it trades.
    pub is_open: bool,
    /// Hours and terms.
    pub update: SiteUpdate,
}

fn read_kind(text: &str) -> Option<NodeKind> {
    let plain = |text: &str| text.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "");
    let kinds = [
        (
            NodeKind::DistributionCenter,
            "dc distributioncentre distributioncenter fulfilmentcentre fulfillmentcenter depot",
        ),
        (NodeKind::Store, "shop retail retailstore branch outlet"),
        (NodeKind::DarkStore, ""),
        (NodeKind::ThirdPartyLogistics, "3pl thirdpartylogistics logisticspartner3pl"),
        (NodeKind::DropShipSupplier, "dropship dropshipper"),
        (NodeKind::MarketplaceWarehouse, "fba amazon"),
    ];
    let wanted = plain(text);
    let is_meant = |(kind, others): &(NodeKind, &str)| {
        plain(kind_words(*kind)) == wanted || others.split_whitespace().any(|word| word == wanted)
    };
    kinds.into_iter().find(is_meant).map(|(kind, _)| kind)
}

/// A cell's value; `None`: it is empty, or its fault is noted.
fn cell<T>(row: &Row<'_>, column: &str, read: impl FnOnce(&str) -> Result<T, Reject>) -> Option<T> {
    let text = row.text(column);
    (!text.is_empty()).then(|| read(&text).map_err(|reject| row.wrong(column, reject.message)).ok()).flatten()
}

/// The week in one cell, or else in a cell for each day.
fn hours(row: &Row<'_>) -> Option<OpeningWeek> {
    if !DAYS.iter().any(|day| row.has(day)) {
        return cell(row, "opening_hours", week::read_week).map(|hours| OpeningWeek { hours });
    }
    if row.has("opening_hours") {
        row.wrong("opening_hours", say::HOURS_TWICE);
    }
    let days = (1..).zip(DAYS).filter_map(|(weekday, column)| cell(row, column, |text| read_day(weekday, text)));
    Some(OpeningWeek { hours: days.flatten().collect() })
}

/// Reads a row, and notes its faults there.
pub fn read(row: &Row<'_>) -> SiteRow {
    let kind = read_kind(&row.text("type"));
    if kind.is_none() && row.has("type") {
        row.wrong("type", say::NO_KIND);
    }
    let street = format!("{}\n{}", row.text("street"), row.text("street2"));
    let address = PostalAddress {
        lines: street.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect(),
        city: row.text("town"),
        postal_code: row.text("postcode").to_uppercase(),
        region: row.text("region"),
        country_code: row.country("country").map(|country| country.code().to_owned()).unwrap_or_default(),
    };
    let shipments_per_day = if week::is_none(&row.text("orders_a_day")) {
        Some(0)
    } else {
        let number = row.whole("orders_a_day");
        number.and_then(|number| cell(row, "orders_a_day", |_| week::checked_capacity(number)))
    };
    let update = SiteUpdate {
        week: hours(row),
        group: cell(row, "group", |text| Ok(if week::is_none(text) { String::new() } else { text.to_owned() })),
        dispatch_weekdays: cell(row, "dispatch_days", week::read_days).unwrap_or_default(),
        cut_off_minute: cell(row, "cut_off", week::read_cut_off),
        shipments_per_day,
        ..SiteUpdate::default()
    };
    let name = row.must("site", Some(row.text("site")).filter(|name| !name.is_empty()));
    let (code, company) = (row.text("code").to_lowercase(), row.text("company"));
    let is_open =
        ["", "open", "active", "trading", "live", "online"].contains(&row.text("status").to_lowercase().as_str());
    SiteRow { name, code, kind, address, company, time_zone: row.text("time_zone"), is_open, update }
}

impl SiteRow {
    /// A site's details with the row's values in their place.
    pub fn over(&self, details: SiteDetails) -> SiteDetails {
        let (new, old) = (self.address.clone(), details.address.unwrap_or_default());
        let or = |new: String, old: String| if new.is_empty() { old } else { new };
        let address = PostalAddress {
            lines: if new.lines.is_empty() { old.lines } else { new.lines },
            city: or(new.city, old.city),
            postal_code: or(new.postal_code, old.postal_code),
            region: or(new.region, old.region),
            country_code: or(new.country_code, old.country_code),
        };
        let time_zone = or(self.time_zone.clone(), details.time_zone);
        SiteDetails { name: self.name.clone(), address: Some(address), time_zone }
    }
}

/// The column that a refusal's field stands for.
pub fn column_of(field: &str) -> &'static str {
    match field.rsplit('.').next().unwrap_or_default().split('[').next().unwrap_or_default() {
        "node" => "code",
        "kind" => "type",
        "lines" => "street",
        "city" => "town",
        "region" => "region",
        "postal_code" => "postcode",
        "country_code" => "country",
        "legal_entity" => "company",
        "group" => "group",
        "status" => "status",
        "time_zone" => "time_zone",
        _ => "site",
    }
}

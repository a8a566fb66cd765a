//! Gathers the state of all sites, with the same few calls and queries however many there are.
//!
//! Must not know: markup.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use desk_base::sites::{closure_at, kind_words};
use desk_orders::orders::list::fulfilments::{self, SiteRecord};
use futures::future::join_all;
use jiff::Timestamp;
use kit::store::{Connection, StoreError, from_row, params};
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::service_client::{ServiceClient, ask, is_down, soon};
use stockmesh_office_proto::v1::{OrderListView, SiteProfile, SiteStatus};
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{
    DueShipment, ListDueShipmentsRequest, ListWorkloadsRequest, NodeClosure, NodeWorkload,
};
use stockmesh_service::all_pages;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, DAY_MS, HOUR_MS, LogTime, Reject};

use super::risk::{Risk, Work, assess};

/// Time over which a site's cost and pace are taken.
const RECORD_MS: i64 = 14 * DAY_MS;
/// Silence towards the coordinator after which a site that has never called the desk counts as offline.
const SILENT_MS: i64 = HOUR_MS / 4;
/// Age up to which everybody's navigation shares a count.
const COUNT_MS: i64 = 30_000;

pub(super) struct Site {
    pub profile: SiteProfile,
    pub name: String,
    /// Empty while the coordinator does not answer.
    pub load: NodeWorkload,
    pub record: SiteRecord,
    /// Open orders that no hold stops.
    pub to_ship: i64,
    /// Orders that were first promised for a day before this one are late.
    pub first_open_day: i64,
    pub late: i64,
    pub is_offline: bool,
    pub risk: Option<Risk>,
}

impl Site {
    pub fn id(&self) -> &str {
        &self.profile.node
    }

    /// Its name where its kind is shown or does not matter: `Leeds` for `Leeds warehouse`.
    pub fn short_name(&self) -> &str {
        self.name.strip_suffix(&format!(" {}", kind_words(self.profile.kind()).to_lowercase())).unwrap_or(&self.name)
    }

    pub fn closure(&self, now_ms: i64) -> Option<&NodeClosure> {
        closure_at(&self.profile.closures, now_ms)
    }

    /// Retired or closed for good, with nothing left to do.
    fn has_ended(&self, now_ms: i64) -> bool {
        let is_gone = self.closure(now_ms).is_some_and(|closure| closure.until_time_ms == 0);
        (is_gone || self.profile.status() == SiteStatus::Retired) && self.to_ship == 0
    }
}

pub(super) struct Network {
    /// Those that need attention first, then the busiest.
    pub sites: Vec<Site>,
    /// The coordinator has answered.
    pub is_current: bool,
}

/// Orders of a site in the order list's views.
#[derive(Clone, Copy, Default)]
struct Orders {
    to_ship: i64,
    held: i64,
    late: i64,
    due_today: i64,
}

from_row! { Orders { to_ship, held, late, due_today } }

fn orders(connection: &Connection, today: i64) -> Result<BTreeMap<String, Orders>, StoreError> {
    let sql = "SELECT subject, sum(CASE WHEN list_view = ?1 THEN orders ELSE 0 END) AS to_ship, \
               sum(CASE WHEN list_view = ?2 THEN orders ELSE 0 END) AS held, \
               sum(CASE WHEN list_view = ?3 AND after_day < ?4 THEN orders ELSE 0 END) AS late, \
               sum(CASE WHEN list_view = ?3 AND after_day = ?4 THEN orders ELSE 0 END) AS due_today \
               FROM order_total WHERE list_view IN (?1, ?2, ?3) GROUP BY subject";
    let [to_ship, held, late] = [OrderListView::ToShip, OrderListView::Held, OrderListView::Late].map(i32::from);
    let rows =
        connection.all_with(sql, params![to_ship, held, late, today], |row| Ok((row.get("subject")?, row.read()?)))?;
    Ok(rows.into_iter().collect())
}

async fn workloads(client: &ServiceClient) -> Result<BTreeMap<String, NodeWorkload>, Reject> {
    let all: Vec<NodeWorkload> = all_pages!(workloads, |page_token| {
        let message = ListWorkloadsRequest { page_size: 1_000, page_token };
        ask!(client, coordinator, NetworkServiceClient::list_workloads, message).await?
    });
    Ok(all.into_iter().map(|load| (load.node.clone(), load)).collect())
}

/// A site's first 1,000 shipments that no hold stops, up to a collection; 0: all.
pub(super) async fn due_shipments(
    client: &ServiceClient,
    node: &str,
    until_time_ms: i64,
) -> Result<Vec<DueShipment>, Reject> {
    let message = ListDueShipmentsRequest { node: node.to_owned(), until_time_ms, limit: 1_000 };
    let due = soon(ask!(client, coordinator, NetworkServiceClient::list_due_shipments, message)).await?.shipments;
    Ok(due.into_iter().filter(|shipment| !shipment.on_hold).collect())
}

/// Whether a shipment's collection falls on a day on which its site is closed.
pub(super) fn is_stranded(site: &SiteProfile, shipment: &DueShipment) -> bool {
    closure_at(&site.closures, shipment.cut_off_time_ms - 1).is_some_and(|closure| !closure.pause)
}

/// The local day of a moment.
pub(super) fn day_of(locale: &Locale, time_ms: i64) -> BusinessDate {
    BusinessDate::parse(&locale.date(time_ms)).unwrap_or_else(|_| LogTime(time_ms).date())
}

/// The site's day of a collection. One at midnight ends its day.
pub(super) fn collection_day(locale: &Locale, site: &SiteProfile, cut_off_ms: i64) -> BusinessDate {
    let zone = site.details.as_ref().map_or("", |details| details.time_zone.as_str());
    let there = Timestamp::from_millisecond(cut_off_ms - 1).and_then(|time| time.in_tz(zone)).ok();
    let day = there.and_then(|time| BusinessDate::parse(&time.date().to_string()).ok());
    day.unwrap_or_else(|| day_of(locale, cut_off_ms - 1))
}

pub(super) async fn load(visitor: &Visitor, now_ms: i64) -> Result<Network, Reject> {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let today = day_of(locale, now_ms).days();
    let read = move |connection: &Connection| {
        Ok((orders(connection, today)?, fulfilments::site_records(connection, now_ms - RECORD_MS)?))
    };
    let (profiles, loads, stored) =
        tokio::join!(desk_base::sites::list(&visitor.desk), soon(workloads(&client)), visitor.desk.readers.read(read));
    let ((orders, records), is_current) = (stored?, loads.is_ok());
    let mut loads = loads.or_else(|reject| if is_down(&reject) { Ok(BTreeMap::new()) } else { Err(reject) })?;
    let profiles = profiles?;
    let is_closing = |site: &&SiteProfile| {
        let later = loads.get(&site.node).is_some_and(|load| !load.closed && load.open > 0);
        later && site.closures.iter().any(|closure| closure.from_time_ms > now_ms)
    };
    let closing: Vec<&SiteProfile> = profiles.iter().filter(is_closing).collect();
    let calls: Vec<_> = closing.iter().map(|site| due_shipments(&client, &site.node, 0)).collect();
    let count = |(site, due): (&&SiteProfile, Result<Vec<DueShipment>, Reject>)| {
        (site.node.clone(), due.unwrap_or_default().iter().map(|one| i64::from(is_stranded(site, one))).sum())
    };
    let stranded: BTreeMap<String, i64> = closing.iter().zip(join_all(calls).await).map(count).collect();
    let site = |profile: SiteProfile| {
        let stranded = stranded.get(&profile.node).copied().unwrap_or(0);
        let load = loads.remove(&profile.node).unwrap_or_default();
        let record = records.get(&profile.node).copied().unwrap_or_default();
        let Orders { to_ship, held, late, due_today } = orders.get(&profile.node).copied().unwrap_or_default();
        // The coordinator's figure is the newer one, but it has none for a site without dispatch terms.
        let to_ship = if load.date.is_empty() { to_ship } else { (i64::from(load.open) - held).max(load.due.into()) };
        let is_offline = match profile.status() {
            SiteStatus::Online => false,
            SiteStatus::Unspecified => now_ms - load.heard_time_ms > SILENT_MS,
            SiteStatus::Offline | SiteStatus::Recovering | SiteStatus::Retired => true,
        };
        // After the day's last collection, today's orders are late too.
        let is_over = collection_day(locale, &profile, load.next_cut_off_time_ms).days() > today;
        let (first_open_day, late) = if is_over { (today + 1, late + due_today) } else { (today, late) };
        let risk = assess(&Work { load: &load, record, to_ship, stranded, is_offline }, now_ms).filter(|_| is_current);
        Site {
            name: locale.site(&profile.node),
            profile,
            load,
            record,
            to_ship,
            first_open_day,
            late,
            is_offline,
            risk,
        }
    };
    let mut sites: Vec<Site> = profiles.into_iter().map(site).filter(|site| !site.has_ended(now_ms)).collect();
    sites.sort_by_cached_key(|site| {
        let risk = site.risk.map(|risk| (risk.is_urgent, risk.orders));
        let is_missed = site.profile.status() == SiteStatus::Offline && !site.load.closed;
        (
            Reverse((risk, site.late > 0, is_missed, !site.load.closed, site.load.planned, site.to_ship)),
            site.name.to_lowercase(),
        )
    });
    let at_risk = sites.iter().map(|site| i64::from(site.risk.is_some())).sum();
    *visitor.desk.get::<LastCount>().0.lock().unwrap_or_else(PoisonError::into_inner) = (now_ms, at_risk);
    Ok(Network { sites, is_current })
}

/// The time of the last load, and the sites that were at risk.
#[derive(Default)]
pub(super) struct LastCount(Mutex<(i64, i64)>);

pub(super) async fn count_at_risk(visitor: &Visitor) -> Result<i64, Reject> {
    let last = || *visitor.desk.get::<LastCount>().0.lock().unwrap_or_else(PoisonError::into_inner);
    if !(0..COUNT_MS).contains(&(now_ms() - last().0)) {
        load(visitor, now_ms()).await?;
    }
    Ok(last().1)
}

#[cfg(test)]
mod tests {
    use stockmesh_office_proto::v1::SiteDetails;

    use super::*;

    #[test]
    fn a_collection_belongs_to_the_sites_own_day_and_midnight_ends_it() {
        let day = |time_zone: &str, hour: i64| {
            let details = Some(SiteDetails { time_zone: time_zone.to_owned(), ..SiteDetails::default() });
            collection_day(&Locale::default(), &SiteProfile { details, ..SiteProfile::default() }, hour * HOUR_MS)
                .days()
        };
        assert_eq!([day("", 48), day("", 49), day("America/Los_Angeles", 49)], [1, 2, 1]);
    }
}

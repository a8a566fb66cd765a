//! The health of each connection, from the desk's own tables and memory. Nothing is probed, so the list answers while others are down.

use std::sync::Arc;

use axum::http::Uri;
use desk_base::mail::Mail;
use desk_base::{sites, webhooks};
use desk_orders::{payments, shipping};
use kit::Desk;
use kit::status::StatusService;
use kit::store::{Connection, Stop, StoreError, params};
use kit::web::service_client::{ServiceClient, refusal};
use stockmesh_office_proto::v1::{
    ConnectionHealth as Health, ConnectionKind as Kind, ConnectionStatus, SiteProfile, SiteStatus,
};
use stockmesh_proto::desk::v1::desk_service_server::DeskService;
use stockmesh_proto::desk::v1::{GetDeskStatusRequest, Webhook};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use tonic::Request;

use super::actions::Action;
use super::{backlog, texts as say};
use crate::shops::setup::AccountHealth;
use crate::shops::stored::Phase;
use crate::{partners, shops};

/// Its callers, operators and auditors, see every connection.
const SEE_ALL: &str = "stockmesh.desk.v1.WebhookService/ListWebhooks";

pub fn needs_attention(status: &ConnectionStatus) -> bool {
    matches!(status.health(), Health::Failing | Health::NeedsPerson)
}

fn not_set_up(kind: Kind) -> ConnectionStatus {
    ConnectionStatus { kind: kind.into(), ..ConnectionStatus::default() }
}

fn status(
    kind: Kind,
    name: &str,
    trouble: String,
    success_time_ms: i64,
    [waiting, problems]: [u64; 2],
) -> ConnectionStatus {
    let health = match (trouble.is_empty(), problems) {
        (false, _) => Health::Failing,
        (true, 0) => Health::Working,
        (true, _) => Health::NeedsPerson,
    };
    ConnectionStatus {
        name: name.to_owned(),
        health: health.into(),
        trouble,
        success_time_ms,
        waiting,
        problems,
        ..not_set_up(kind)
    }
}

fn service(kind: Kind, is_up: bool, trouble: &str) -> ConnectionStatus {
    if is_up {
        status(kind, "", String::new(), now_ms(), [0, 0])
    } else {
        status(kind, "", trouble.to_owned(), 0, [0, 0])
    }
}

fn site(site: &SiteProfile) -> ConnectionStatus {
    let (_, _, trouble) = sites::status_words(site.status());
    status(Kind::Site, &site.node, trouble.to_owned(), site.contact_time_ms, [0, 0])
}

/// Shows only the endpoint's host: many addresses have a token in their path or query.
fn webhook(webhook: Webhook) -> ConnectionStatus {
    let host = webhook.url.parse::<Uri>().ok().and_then(|uri| uri.host().map(str::to_owned)).unwrap_or_default();
    let mut trouble = webhook.trouble.replace(&webhook.url, &host);
    if webhook.state != "active" {
        trouble = say::stopped(&trouble);
    }
    ConnectionStatus {
        host,
        ..status(Kind::Webhook, &webhook.webhook_id, trouble, webhook.delivered_time_ms, [webhook.waiting.into(), 0])
    }
}

/// The time that a query finds; 0: none.
fn time(connection: &Connection, sql: &str) -> Result<i64, StoreError> {
    let found: Option<i64> = connection.optional(sql, params![])?;
    Ok(found.unwrap_or(0))
}

fn provider(connection: &Connection, desk: &Desk) -> Result<ConnectionStatus, StoreError> {
    let Some(provider) = desk.get::<payments::provider::Gateway>().provider() else {
        return Ok(not_set_up(Kind::Payments));
    };
    let sent = "FROM payment_command CROSS JOIN payment USING (payment_id) WHERE provider != ''";
    // Payments that await the customer, and refunds that the provider has begun, are not failures.
    let failing = format!(
        "SELECT payment_command.trouble {sent} AND step = 'waiting' AND verb != 'authorise' AND payment_command.trouble != '' \
         AND payment_command.reference = '' LIMIT 1"
    );
    let trouble: Option<String> = connection.optional(&failing, params![])?;
    let done = format!(
        "SELECT payment_command.created_ms {sent} AND step = 'done' \
         AND payment_command.number > (SELECT max(number) FROM payment_command) - 1000 ORDER BY payment_command.number DESC LIMIT 1"
    );
    let waiting = connection.one(&format!("SELECT count(*) {sent} AND step = 'waiting'"), params![])?;
    Ok(status(Kind::Payments, provider.name(), trouble.unwrap_or_default(), time(connection, &done)?, [waiting, 0]))
}

fn carrier(connection: &Connection, desk: &Desk) -> Result<ConnectionStatus, StoreError> {
    let gateway = desk.get::<shipping::carrier::Gateway>();
    let Some(carrier) = gateway.carrier() else { return Ok(not_set_up(Kind::Carrier)) };
    let trouble = shipping::outage(desk).map(|(why, _)| why).unwrap_or_default();
    let labelled = "SELECT created_ms FROM parcel WHERE tracking != '' AND number > (SELECT max(number) FROM parcel) - 1000 ORDER BY number DESC LIMIT 1";
    let waiting = connection.one("SELECT count(*) FROM parcel WHERE state = 'waiting'", params![])?;
    let problems =
        "SELECT count(*) FROM parcel WHERE closed = 0 AND (state = 'refused' OR delivery IN ('returning', 'lost'))";
    Ok(status(
        Kind::Carrier,
        carrier.name(),
        trouble,
        time(connection, labelled)?,
        [waiting, connection.one(problems, params![])?],
    ))
}

fn mail(connection: &Connection, desk: &Desk) -> Result<ConnectionStatus, StoreError> {
    let Some(mail) = Mail::of(desk) else { return Ok(not_set_up(Kind::Mail)) };
    let trouble = desk_base::mail::outage(desk).map(|(why, _)| why).unwrap_or_default();
    let sent = time(
        connection,
        "SELECT ended_ms FROM message WHERE ended_ms > 0 AND state = 'sent' ORDER BY ended_ms DESC LIMIT 1",
    )?;
    let waiting = connection.one("SELECT count(*) FROM message WHERE state = 'waiting'", params![])?;
    Ok(ConnectionStatus {
        host: mail.settings.server.clone().unwrap_or_default(),
        ..status(Kind::Mail, "", trouble, sent, [waiting, 0])
    })
}

/// Only stored partners have a host.
fn of_partners(connection: &Connection, desk: &Desk) -> Result<Vec<ConnectionStatus>, Stop> {
    use partners::stored::{self, Phase};
    let mut all = Vec::new();
    for partner in partners::list(connection, desk)? {
        let reached_ms = if partner.trouble.is_empty() { partner.looked_time_ms } else { 0 };
        all.push(status(Kind::Partner, &partner.partner, partner.trouble, reached_ms, [0, partner.waiting.into()]));
    }
    let in_file = desk.config.get::<partners::PartnerSettings>();
    for account in stored::all(connection)?.into_iter().filter(|account| !in_file.contains_key(&account.name)) {
        let listed = all.iter().position(|one| one.name == account.name).map(|at| all.remove(at));
        let mut one = listed.unwrap_or_else(|| ConnectionStatus { name: account.name, ..not_set_up(Kind::Partner) });
        if account.status.phase == Phase::Paused {
            one.set_health(Health::Paused);
            one.trouble.clear();
        }
        let host = Some(account.details.host).filter(|host| !host.is_empty());
        all.push(ConnectionStatus { host: host.unwrap_or_else(|| "This machine".to_owned()), ..one });
    }
    all.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(all)
}

fn stored(connection: &Connection, desk: &Desk) -> Result<Vec<ConnectionStatus>, Stop> {
    let mut all: Vec<ConnectionStatus> = Vec::new();
    for shop in shops::list(connection, desk)? {
        all.push(status(Kind::Shop, &shop.name, shop.trouble, shop.heard_time_ms, [shop.waiting, shop.problems]));
    }
    for AccountHealth { account, blocker, data_requests } in shops::setup::accounts_health(connection)? {
        let listed = all.iter().position(|one| one.name == account.name).map(|at| all.remove(at)).unwrap_or_default();
        let (trouble, counts) = (blocker.unwrap_or(listed.trouble), [listed.waiting, listed.problems + data_requests]);
        let mut one = status(Kind::Shop, &account.name, trouble, listed.success_time_ms, counts);
        match account.state {
            Phase::Draft => one.set_health(Health::Unspecified),
            Phase::Paused => one.set_health(Health::Paused),
            Phase::Disconnecting | Phase::Disconnected if data_requests == 0 => continue,
            _ => {}
        }
        all.push(ConnectionStatus { host: account.address(), ..one });
    }
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all.extend([provider(connection, desk)?, carrier(connection, desk)?, mail(connection, desk)?]);
    all.extend(of_partners(connection, desk)?);
    all.extend(webhooks::list(connection)?.into_iter().map(webhook));
    Ok(all)
}

async fn network(desk: &Arc<Desk>) -> Result<Vec<ConnectionStatus>, Reject> {
    let service_status = StatusService(Arc::clone(desk));
    let links = service_status
        .get_desk_status(Request::new(GetDeskStatusRequest {}))
        .await
        .map_err(|status| refusal(&status))?
        .into_inner();
    let finance = if desk.config.finance.is_empty() {
        not_set_up(Kind::Finance)
    } else {
        service(Kind::Finance, links.archive_up, say::FINANCE_DOWN)
    };
    let mut all = vec![service(Kind::Coordinator, links.coordinator_up, say::COORDINATOR_DOWN), finance];
    all.extend(sites::list(desk).await?.iter().filter(|one| one.status() != SiteStatus::Retired).map(site));
    Ok(all)
}

/// The connections that concern the caller, by kind and name.
pub async fn list(client: &ServiceClient) -> Result<Vec<ConnectionStatus>, Reject> {
    let (desk, sees_all) = (Arc::clone(&client.desk), client.may(SEE_ALL));
    let mut all = if sees_all { network(&desk).await? } else { Vec::new() };
    all.extend(client.desk.readers.read(move |connection| stored(connection, &desk)).await?);
    let concerns = |kind: Kind| {
        backlog::method(kind).is_some_and(|method| client.may(method))
            || (kind == Kind::Mail && client.may(Action::TestMail.method()))
    };
    all.retain(|one| sees_all || concerns(one.kind()));
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_webhook_shows_its_host_and_never_the_rest_of_its_address() {
        let url = "https://erp.example/hooks/s3cret?token=s3cret".to_owned();
        let failing = webhook(Webhook {
            trouble: format!("{url} answered 500"),
            url,
            state: "active".into(),
            ..Webhook::default()
        });
        assert_eq!((failing.health(), failing.host.as_str()), (Health::Failing, "erp.example"));
        assert!(!format!("{failing:?}").contains("s3cret"));
    }

    #[test]
    fn a_failure_outranks_work_for_a_person_and_a_queue_alone_is_healthy() {
        let health = |trouble: &str, counts| status(Kind::Shop, "web", trouble.to_owned(), 0, counts).health();
        assert_eq!(
            [health("", [5, 0]), health("", [0, 1]), health("no answer", [0, 1])],
            [Health::Working, Health::NeedsPerson, Health::Failing]
        );
    }
}

//! Brings the coordinator group in line with the joined machines, one repeatable step at a time. [`next_step`] is pure.
//!
//! Must not know: sites, codes and connections.

use std::time::Duration;

use stockmesh_proto::coordinator::v1::group_restore_service_client::GroupRestoreServiceClient;
use stockmesh_proto::coordinator::v1::member_service_client::MemberServiceClient;
use stockmesh_proto::coordinator::v1::{
    AddMemberRequest, GetRestoreRequest, ListMembersRequest, Member, MemberRole, MoveMemberRequest,
    PromoteMemberRequest, RemoveMemberRequest, TransferLeadershipRequest,
};
use stockmesh_service::Cluster;
use stockmesh_service::status::{explain, known_reason};
use stockmesh_types::Reason;
use tonic::Status;
use tonic::transport::Channel;

use super::fleet::{JoinedMachine, Replica, Seat};
use super::hub::Hub;
use crate::business::Business;
use crate::process::ServiceKind;
use crate::settings::replicas;

/// Id of the main machine's replica.
const FIRST: u64 = 1;
/// Log entries by which a learner may trail, and still count as caught up.
const MAX_LAG: u64 = 256;
const SOON: Duration = Duration::from_secs(1);
const IDLE: Duration = Duration::from_secs(60);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Gives the sole member this address.
    Move(String),
    /// Restarts the services with these voters, and the first replica with the ticks of a group or of a sole member.
    Publish {
        is_replicated: bool,
        voters: Vec<Replica>,
    },
    Add(u32),
    Promote(u64),
    /// Makes the first replica lead, because a learner that replays the log from its start talks to no other.
    Lead,
    /// A learner is catching up.
    Wait,
    Done,
}

fn as_replica(member: &Member) -> Option<Replica> {
    Some(Replica { id: member.replica_id.try_into().ok()?, address: member.address.clone() })
}

/// `members`: as the leader lists them, without removed ones.
pub(super) fn next_step(business: &Business, members: &[Member], runs: impl Fn(&JoinedMachine) -> bool) -> Step {
    let fleet = &business.fleet;
    if let ([only], Some(own)) = (members, business.members().first())
        && only.address != own.address
    {
        return Step::Move(own.address.clone());
    }
    let voters: Vec<&Member> = members.iter().filter(|member| member.role() == MemberRole::Voter).collect();
    let is_running =
        |member: &Member| fleet.replicas().any(|(id, machine)| u64::from(id) == member.replica_id && runs(machine));
    let learners: Vec<&Member> =
        members.iter().filter(|member| member.role() == MemberRole::Learner && is_running(member)).collect();
    let head = members.iter().map(|member| member.matched_index).max().unwrap_or(0);
    let ready = learners.iter().filter(|one| one.matched_index > 0 && one.matched_index + MAX_LAG >= head);
    let ready: Vec<u64> = ready.map(|one| one.replica_id).collect();
    // An even number of voters survives no more failures than one fewer, and two stop when either fails.
    let is_even = voters.len().is_multiple_of(2);
    if ready.len() >= if is_even { 1 } else { 2 } {
        return Step::Promote(ready[0]);
    }
    let is_replicated = members.len() > 1 || fleet.replicas().next().is_some();
    let others = voters.iter().filter(|voter| voter.replica_id != FIRST);
    let others: Vec<Replica> = others.filter_map(|voter| as_replica(voter)).collect();
    // The restart of the first replica would pause an even group, so it waits for a learner that is about to vote.
    let is_growing = is_even && !learners.is_empty();
    // A voter that has left is not worth a restart of every service: clients skip its address.
    let has_new_voter = others.iter().any(|voter| !fleet.voters.contains(voter));
    if !is_growing && (is_replicated != fleet.is_replicated || has_new_voter) {
        return Step::Publish { is_replicated, voters: others };
    }
    if let Some((id, _)) = fleet.replicas().find(|(_, machine)| machine.seat.is_none()) {
        return Step::Add(id);
    }
    if ready.len() == learners.len() {
        Step::Done
    } else if members.iter().any(|member| member.leads && member.replica_id != FIRST) {
        Step::Lead
    } else {
        Step::Wait
    }
}

#[allow(clippy::needless_pass_by_value, reason = "for map_err")]
fn failure(status: Status) -> anyhow::Error {
    anyhow::Error::msg(explain(&status))
}

async fn list(group: &Cluster) -> anyhow::Result<Vec<Member>> {
    let list =
        |channel: Channel| async move { MemberServiceClient::new(channel).list_members(ListMembersRequest {}).await };
    let mut members = group.call(list).await.map_err(failure)?.members;
    members.retain(|member| member.role() != MemberRole::Removed);
    Ok(members)
}

/// Takes one step, and returns the pause before the next.
pub(super) async fn step(hub: &Hub) -> anyhow::Result<Duration> {
    let (launcher, business) = (&hub.launcher, hub.launcher.snapshot().business);
    if !business.takes_machines() {
        return Ok(IDLE);
    }
    let group = launcher.client(ServiceKind::Coordinator, replicas(&business));
    let mut members = list(&group).await?;
    let Some(leader) = members.iter().find(|member| member.leads).cloned() else { return Ok(SOON) };
    if leader.replica_id != FIRST {
        // Only the leader knows how far each member is.
        members = list(&launcher.client(ServiceKind::Coordinator, vec![leader.address])).await?;
    }
    let runs = |machine: &JoinedMachine| {
        let heard = hub.heard(&machine.id);
        heard.is_recent() && heard.report.is_running
    };
    match next_step(&business, &members, runs) {
        Step::Move(address) => {
            let request = &MoveMemberRequest { replica_id: FIRST, address };
            let call = |channel| async move { MemberServiceClient::new(channel).move_member(request.clone()).await };
            group.call(call).await.map_err(failure)?;
        }
        Step::Publish { is_replicated, voters } => {
            let mut change = launcher.change().await;
            (change.business.fleet.is_replicated, change.business.fleet.voters) = (is_replicated, voters);
            change.commit().await?;
            let _settled = launcher.change().await;
            let undone = launcher.snapshot().undone;
            anyhow::ensure!(undone.is_empty(), "{undone}");
        }
        Step::Add(id) => add(hub, &group, id, &members).await?,
        Step::Promote(replica_id) => {
            let request = PromoteMemberRequest { replica_id, instead_of: 0 };
            let call = |channel| async move { MemberServiceClient::new(channel).promote_member(request).await };
            match group.call(call).await {
                // The next learner follows at once.
                Ok(_) => return Ok(Duration::ZERO),
                Err(status)
                    if matches!(known_reason(&status), Some(Reason::MemberBehind | Reason::MembersChanging)) => {}
                Err(status) => return Err(failure(status)),
            }
        }
        Step::Lead => {
            let request = TransferLeadershipRequest { replica_id: FIRST };
            let call = |channel| async move { MemberServiceClient::new(channel).transfer_leadership(request).await };
            group.call(call).await.map_err(failure)?;
        }
        Step::Wait => {}
        Step::Done => return Ok(IDLE),
    }
    Ok(SOON)
}

/// Holds a change throughout, so that the machine is not revoked in between.
async fn add(hub: &Hub, group: &Cluster, id: u32, members: &[Member]) -> anyhow::Result<()> {
    let mut change = hub.launcher.change().await;
    let found = change.business.fleet.replicas().find(|(one, _)| *one == id).map(|(_, machine)| machine.clone());
    let Some(machine) = found else { return Ok(()) };
    let restore = |channel: Channel| async move {
        GroupRestoreServiceClient::new(channel).get_restore(GetRestoreRequest::default()).await
    };
    let incarnation = group.call(restore).await.map_err(failure)?.incarnation.max(1);
    let request = &AddMemberRequest { replica_id: id.into(), address: machine.address() };
    let call = |channel| async move { MemberServiceClient::new(channel).add_member(request.clone()).await };
    group.call(call).await.map_err(failure)?;
    let mut members: Vec<Replica> = members.iter().filter_map(as_replica).filter(|member| member.id != id).collect();
    members.push(Replica { id, address: machine.address() });
    if let Some(at) = change.business.fleet.position(&machine.id) {
        change.business.fleet.machines[at].seat = Some(Seat { incarnation, members });
    }
    Ok(change.record()?)
}

/// Removes a replica from the group, which refuses if it would lose its majority.
pub(super) async fn remove(group: &Cluster, id: u32) -> Result<(), Status> {
    let request = RemoveMemberRequest { replica_id: id.into() };
    let call = |channel| async move { MemberServiceClient::new(channel).remove_member(request).await };
    let mut answer = group.call(call).await;
    // A removal that a lost try made is reported as such by the next.
    for _ in 0..3 {
        if answer.as_ref().is_err_and(|status| known_reason(status) == Some(Reason::OutcomeUnknown)) {
            answer = group.call(call).await;
        }
    }
    match answer {
        Err(status) if !matches!(known_reason(&status), Some(Reason::UnknownMember | Reason::MemberRemoved)) => {
            Err(status)
        }
        _ => Ok(()),
    }
}

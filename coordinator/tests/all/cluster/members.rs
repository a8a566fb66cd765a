//! Tests membership changes while orders are placed, and the loss of a disk.

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::coordinator::v1::member_service_client::MemberServiceClient;
use stockmesh_proto::coordinator::v1::{
    AddMemberRequest, ListMembersRequest, ListMembersResponse, Member, MemberRole, MoveMemberRequest,
    PromoteMemberRequest, RemoveMemberRequest, TransferLeadershipRequest,
};
use stockmesh_service::Security;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tonic::Status;

use super::group::*;
use super::ports;

async fn list(group: &Group, at: usize) -> Option<ListMembersResponse> {
    let mut client = MemberServiceClient::new(group.channel(at));
    client.list_members(ListMembersRequest {}).await.ok().map(tonic::Response::into_inner)
}

async fn add(group: &Group, id: u64, address: &str) -> Result<Option<Member>, Status> {
    let request = AddMemberRequest { replica_id: id, address: address.to_owned() };
    let call = |channel| {
        let request = request.clone();
        async move { MemberServiceClient::new(channel).add_member(request).await }
    };
    until_known(&group.client(), call).await.map(|answer| answer.member)
}

async fn move_to(group: &Group, id: u64, address: &str) -> Result<Option<Member>, Status> {
    let call = |channel| {
        let request = MoveMemberRequest { replica_id: id, address: address.to_owned() };
        async move { MemberServiceClient::new(channel).move_member(request).await }
    };
    until_known(&group.client(), call).await.map(|answer| answer.member)
}

async fn promote(group: &Group, id: u64, instead_of: u64) -> Result<Option<Member>, Status> {
    let request = PromoteMemberRequest { replica_id: id, instead_of };
    let call = |channel| async move { MemberServiceClient::new(channel).promote_member(request).await };
    group.client().call(call).await.map(|answer| answer.member)
}

async fn remove(group: &Group, id: u64) -> Result<Option<Member>, Status> {
    let request = RemoveMemberRequest { replica_id: id };
    let call = |channel| async move { MemberServiceClient::new(channel).remove_member(request).await };
    until_known(&group.client(), call).await.map(|answer| answer.member)
}

/// Replaces a stopped replica with a fresh replica. Returns the new replica's index.
pub(crate) async fn replace(group: &mut Group, lost: usize, id: u64) -> usize {
    let fresh = group.join(id).await;
    let address = group.addresses[fresh].clone();
    add(group, id, &address).await.unwrap();
    let lost_id = group.ids[lost];
    eventually("the new member to catch up and be promoted", || async {
        promote(group, id, lost_id).await.inspect_err(|refusal| eprintln!("{refusal}")).ok().map(|_| ())
    })
    .await;
    fresh
}

/// Waits until the log records every member's disk.
async fn all_met(group: &Group, at: usize) {
    eventually("every member to be met", || async {
        let members = list(group, at).await?.members;
        members.iter().all(|member| !member.store_id.is_empty()).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_disk_is_refused_under_its_old_id_and_replaced_by_a_new_member() {
    let mut group = Group::start(40).await;
    stock(&group, &[("MUG-1", 100)]).await;
    let leader = group.leader().await;
    all_met(&group, leader).await;
    let lost = (0..3).find(|at| *at != leader).unwrap();
    let lost_id = group.ids[lost];

    // Its machine is set up anew, with an empty folder: it stops, and says what to do.
    group.stop(lost, Stop::AtOnce).await;
    std::fs::remove_dir_all(group.data_dir(lost)).unwrap();
    group.restart(lost).await;
    let Running { stop: _stop, task } = group.replicas[lost].take().unwrap();
    let ended = tokio::time::timeout(PATIENCE, task).await.expect("it stops").unwrap();
    let message = format!("{:#}", ended.unwrap_err());
    assert!(message.contains("joined on another disk") && message.contains("member add"), "{message}");

    // A new one joins while orders are placed, far enough behind to need a snapshot, and takes the lost one's place.
    for n in 0..60 {
        place(&group, order(&format!("M{n}"), "MUG-1", 1)).await;
    }
    let used = add(&group, group.ids[leader], "127.0.0.1:1").await.unwrap_err();
    assert_eq!(known_reason(&used), Some(Reason::MemberExists), "{used:?}");
    let fourth = group.join(4).await;
    let address = group.addresses[fourth].clone();
    let unknown = promote(&group, 4, 0).await.unwrap_err();
    assert_eq!(known_reason(&unknown), Some(Reason::UnknownMember), "{unknown:?}");
    let added = add(&group, 4, &address).await.unwrap().unwrap();
    assert_eq!((added.replica_id, added.role()), (4, MemberRole::Learner));
    add(&group, 4, &address).await.expect("a repeat changes nothing");
    eventually("the new member to catch up and be promoted", || async {
        promote(&group, 4, lost_id).await.ok().map(|_| ())
    })
    .await;
    eventually("the change to be over everywhere", || async {
        for at in [leader, fourth] {
            let listed = list(&group, at).await?;
            let role = |id: u64| listed.members.iter().find(|member| member.replica_id == id).map(Member::role);
            let over =
                !listed.changing && role(4) == Some(MemberRole::Voter) && role(lost_id) == Some(MemberRole::Removed);
            over.then_some(())?;
        }
        Some(())
    })
    .await;
    let again = add(&group, lost_id, "127.0.0.1:1").await.unwrap_err();
    assert_eq!(known_reason(&again), Some(Reason::MemberRemoved), "an id is never used again");

    // The new member counts: with it and one other there is a quorum, and what was placed before is there.
    group.leader().await;
    let third = (0..3).find(|at| *at != lost && *at != leader).unwrap();
    group.stop(third, Stop::AtOnce).await;
    place(&group, order("M60", "MUG-1", 1)).await;
    assert_eq!(available(&group, fourth, "MUG-1").await, 39);
    group.restart(third).await;
    group.leader().await;
    group.agree().await;
    // It comes back from its own disk.
    group.stop(fourth, Stop::AtOnce).await;
    group.restart(fourth).await;
    group.leader().await;
    group.agree().await;
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_that_would_stop_the_group_is_refused_and_what_is_dead_goes_first() {
    let mut group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10)]).await;
    let leader = group.leader().await;
    all_met(&group, leader).await;
    let followers: Vec<usize> = (0..3).filter(|at| *at != leader).collect();
    let (dead, alive) = (group.ids[followers[0]], group.ids[followers[1]]);
    group.stop(followers[0], Stop::AtOnce).await;

    // Until it counts as silent there is nothing to be said against a removal.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    let refused = remove(&group, alive).await.unwrap_err();
    assert_eq!(known_reason(&refused), Some(Reason::MajorityWouldBeLost), "{refused:?}");
    assert!(refused.message().contains(&format!("member remove {dead}`")), "{refused:?}");
    let asked = TransferLeadershipRequest { replica_id: dead };
    let silent = MemberServiceClient::new(group.channel(leader)).transfer_leadership(asked).await.unwrap_err();
    assert_eq!(known_reason(&silent), Some(Reason::MemberSilent), "{silent:?}");
    place(&group, order("Q1", "MUG-1", 1)).await;

    // As it says: then the other may go as well.
    remove(&group, dead).await.unwrap();
    remove(&group, alive).await.unwrap();
    place(&group, order("Q2", "MUG-1", 1)).await;
    // It stopped by itself.
    drop(group.replicas[followers[1]].take());
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_takes_the_leaders_place_at_the_first_try() {
    let mut group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10)]).await;
    let leader = group.leader().await;
    all_met(&group, leader).await;
    let fourth = group.join(4).await;
    let address = group.addresses[fourth].clone();
    add(&group, 4, &address).await.unwrap();
    eventually("the new member to have the log", || async {
        let members = list(&group, leader).await?.members;
        let (mine, known) = (members.iter().find(|of| of.replica_id == 4)?, group.status(leader).await?);
        (!mine.store_id.is_empty() && mine.matched_index >= known.commit_index).then_some(())
    })
    .await;
    let led = group.ids[leader];
    promote(&group, 4, led).await.expect("whoever leads next waits until it has heard of the new one");
    eventually("the change to be over", || async {
        let listed = list(&group, fourth).await?;
        let removed = listed.members.iter().any(|of| of.replica_id == led && of.role() == MemberRole::Removed);
        (removed && !listed.changing).then_some(())
    })
    .await;
    // It stopped by itself.
    drop(group.replicas[leader].take());
    place(&group, order("L1", "MUG-1", 1)).await;
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_can_be_removed_and_leadership_handed_over() {
    let mut group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10)]).await;
    let leader = group.leader().await;
    all_met(&group, leader).await;
    let heir = (0..3).find(|at| *at != leader).unwrap();
    let to = group.ids[heir];
    // Through the third one, which hears of it last.
    let third = (0..3).find(|at| ![leader, heir].contains(at)).unwrap();
    let asked = TransferLeadershipRequest { replica_id: to };
    let led = MemberServiceClient::new(group.channel(third)).transfer_leadership(asked).await.unwrap();
    assert_eq!(led.into_inner().replica_id, to);

    // The leader is removed through whoever leads next.
    remove(&group, to).await.unwrap();
    let Running { stop: _stop, task } = group.replicas[heir].take().unwrap();
    let ended = tokio::time::timeout(PATIENCE, task).await.expect("it stops").unwrap();
    let message = format!("{:#}", ended.unwrap_err());
    assert!(message.contains("was removed"), "{message}");
    remove(&group, to).await.expect("a repeat changes nothing");
    place(&group, order("R1", "MUG-1", 1)).await;
    group.leader().await;
    group.agree().await;
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sole_replica_changes_its_address_and_grows_to_three_without_losing_an_order() {
    let mut group = Group::start_replicas(1, 10_000, Security::InsecureDev, Security::InsecureDev).await;
    stock(&group, &[("MUG-1", 10)]).await;
    all_met(&group, 0).await;
    place(&group, order("G1", "MUG-1", 1)).await;

    // The log keeps the old address, at which nobody listens any more.
    let address = format!("127.0.0.1:{}", ports::free(1).unwrap()[0]);
    group.stop(0, Stop::AtOnce).await;
    group.addresses[0].clone_from(&address);
    group.restart(0).await;
    group.leader().await;
    place(&group, order("G2", "MUG-1", 1)).await;
    let malformed = move_to(&group, 1, "nowhere").await.unwrap_err();
    assert_eq!(known_reason(&malformed), Some(Reason::InvalidValue), "{malformed:?}");
    assert_eq!(move_to(&group, 1, &address).await.unwrap().unwrap().address, address);

    for id in [2, 3] {
        let at = group.join(id).await;
        eventually("the learner to be added", || async { add(&group, id, &group.addresses[at]).await.ok() }).await;
        place(&group, order(&format!("L{id}"), "MUG-1", 1)).await;
        eventually("the learner to be promoted", || async { promote(&group, id, 0).await.ok() }).await;
    }
    move_to(&group, 1, &address).await.expect("a repeat changes nothing");
    let refused = move_to(&group, 1, "127.0.0.1:1").await.unwrap_err();
    assert_eq!(known_reason(&refused), Some(Reason::InvalidValue), "{refused:?}");
    group.agree().await;
    let listed = list(&group, 2).await.unwrap().members;
    assert_eq!(listed.into_iter().map(|member| member.address).collect::<Vec<_>>(), group.addresses);

    group.stop(0, Stop::AtOnce).await;
    place(&group, order("G3", "MUG-1", 1)).await;
    let leader = group.leader().await;
    assert_eq!(available(&group, leader, "MUG-1").await, 5);
    group.end().await;
}

//! Tests the rules that hold for every row of the access table. They are here because only the desk has the whole contract, with `proto/office/`.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use desk_base::contract::add_office_methods;
use kit::serve::PACKAGES;
use prost_reflect::{DescriptorPool, Kind, MessageDescriptor, MethodDescriptor};
use stockmesh_desk_core::api::Contract;
use stockmesh_service::Caller;
use stockmesh_service::access::{Access, Reach, access_of, descriptor_sets, judge, methods};
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Principal, PrincipalKind, Role};

/// The whole contract, with the options of its methods.
static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    add_office_methods();
    DescriptorPool::decode(descriptor_sets().concat().as_slice()).unwrap()
});

/// Every method of the contract, with its path.
fn contract() -> Vec<(String, MethodDescriptor)> {
    let all = POOL.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    all.map(|method| (Contract::path(&method).0, method)).collect()
}

#[test]
fn every_method_of_the_contract_stands_in_one_row() {
    let contract: BTreeSet<_> = contract().into_iter().map(|(path, _)| path).collect();
    let rows: Vec<_> = methods().map(|(service, method, _)| format!("{service}/{method}")).collect();
    let table: BTreeSet<_> = rows.iter().filter(|path| path.starts_with("stockmesh.")).cloned().collect();
    let missing: Vec<_> = contract.difference(&table).collect();
    assert!(
        missing.is_empty(),
        "say in the options of each who may call it (proto/stockmesh/common/v1/access.proto): {missing:#?}"
    );
    let gone: Vec<_> = table.difference(&contract).collect();
    assert!(gone.is_empty(), "the table names methods that are not in the contract: {gone:#?}");
    assert_eq!(rows.len(), rows.iter().collect::<BTreeSet<_>>().len(), "a method stands in two rows");
}

#[test]
fn roles_named_at_a_method_are_the_roles_of_its_row() {
    let option = POOL.get_extension_by_name("stockmesh.office.v1.caller_roles").unwrap();
    let named: Vec<_> = contract().into_iter().filter(|(_, method)| method.options().has_extension(&option)).collect();
    assert!(!named.is_empty());
    for (path, method) in named {
        let Some(Access::Roles(roles, _)) = access_of(&path) else { panic!("{path} also sets `callers`") };
        let in_row = roles.iter().map(|role| role.word()).collect::<Vec<_>>().join(" ");
        let options = method.options();
        let words = options.get_extension(&option);
        assert_eq!(words.as_str(), Some(in_row.as_str()), "{path} names an unknown role, or also sets `callers`");
    }
}

/// Finds the first field that names a node, in a message or its nested messages.
fn names_node(message: &MessageDescriptor, seen: &mut BTreeSet<String>) -> Option<String> {
    if !seen.insert(message.full_name().to_owned()) {
        return None;
    }
    message.fields().find_map(|field| match field.kind() {
        Kind::String if matches!(field.name().rsplit('_').next(), Some("node" | "nodes")) => {
            Some(field.name().to_owned())
        }
        Kind::Message(inner) => Some(format!("{}.{}", field.name(), names_node(&inner, seen)?)),
        _ => None,
    })
}

#[test]
fn a_row_says_whether_a_role_of_one_site_counts_at_another() {
    for (path, method) in contract() {
        let Some(Access::Roles(roles, reach)) = access_of(&path) else { continue };
        if !roles.iter().any(|role| role.is_of_a_site()) {
            continue;
        }
        let named = names_node(&method.input(), &mut BTreeSet::new());
        match reach {
            Reach::NoSite => assert_eq!(
                named, None,
                "{path} names a node: say with the option `reach` whether a role of another site may call it"
            ),
            Reach::EverySite => assert!(named.is_some(), "{path} names no node: its row says that it does"),
            Reach::OwnSite => {}
        }
    }
}

#[test]
fn an_auditor_reads_everything_and_changes_nothing() {
    add_office_methods();
    let reads = |method: &str| ["Get", "List", "Read", "Export"].iter().any(|verb| method.starts_with(verb));
    for (service, method, access) in methods() {
        if let Access::Roles(roles, _) = access {
            assert!(roles.contains(&Role::Auditor) || !reads(method), "an auditor can't call {service}/{method}");
        }
    }
}

#[test]
fn the_certificate_of_a_service_opens_no_method_of_the_desk_that_is_for_people() {
    add_office_methods();
    for kind in [PrincipalKind::Node, PrincipalKind::Coordinator, PrincipalKind::Finance, PrincipalKind::Desk] {
        let principals = vec![Principal { kind, id: "dc-1".to_owned() }];
        let service = Credentials { caller: Arc::new(Caller { principals }), roles: Vec::new() };
        for (name, method, access) in methods().filter(|(name, ..)| PACKAGES.iter().any(|of| name.starts_with(of))) {
            let judged = judge(&format!("{name}/{method}"), &service);
            assert_eq!(judged.is_err(), matches!(access, Access::Roles(..)), "{kind:?} at {name}/{method}: {judged:?}");
        }
    }
}

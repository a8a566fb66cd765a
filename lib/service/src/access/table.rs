//! The access table: each method of the contract, the roles that may call it, and the scope of site roles.
//!
//! The table is built from the options of each method in its `.proto` file (`proto/stockmesh/common/v1/access.proto`). A site role
//! (`store-manager@store-1`) applies at that site only: the method's handler compares the site with the node of the request. A method's options may
//! extend such a role to all nodes.
//!
//! A program with `.proto` files of its own adds their methods with [`add_descriptors`].

use std::collections::HashMap;
use std::sync::{LazyLock, OnceLock};

use prost::Message;
use stockmesh_proto::FILE_DESCRIPTOR_SET;
use stockmesh_proto::common::v1::{self as common, ByDesk, Callers};
use stockmesh_types::Role;

/// Callers that a method admits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Every authenticated caller.
    Everyone,
    /// People and systems with one of these roles; services.
    Roles(&'static [Role], Reach),
    /// Services of the network only.
    Services,
}

/// Scope of a site role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Only the role's own site. A request about another site is refused.
    OwnSite,
    /// Everywhere: requests name no site.
    NoSite,
    /// Everywhere, although requests name a site. Stock is one pool that everyone may view, and orders belong to no site.
    EverySite,
}

/// Standard services that every server has besides its own. Everyone may call their methods.
const OF_ALL_SERVERS: [(&str, &str); 5] = [
    ("grpc.health.v1.Health", "Check"),
    ("grpc.health.v1.Health", "List"),
    ("grpc.health.v1.Health", "Watch"),
    ("grpc.reflection.v1.ServerReflection", "ServerReflectionInfo"),
    ("grpc.reflection.v1alpha.ServerReflection", "ServerReflectionInfo"),
];

/// Access options of a descriptor set: prost's own types leave them out.
mod described {
    use stockmesh_proto::common::v1::{ByDesk, Callers, Reach};

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Files {
        #[prost(message, repeated, tag = "1")]
        pub files: Vec<File>,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct File {
        #[prost(string, tag = "2")]
        pub package: String,
        #[prost(message, repeated, tag = "5")]
        pub enums: Vec<Enum>,
        #[prost(message, repeated, tag = "6")]
        pub services: Vec<Service>,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Enum {
        #[prost(message, repeated, tag = "2")]
        pub values: Vec<Value>,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Value {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(message, optional, tag = "3")]
        pub options: Option<ValueOptions>,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct ValueOptions {
        #[prost(string, tag = "50103")]
        pub roles: String,
        #[prost(enumeration = "ByDesk", tag = "50104")]
        pub by_desk: i32,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Service {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(message, repeated, tag = "2")]
        pub methods: Vec<Method>,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Method {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(message, optional, tag = "4")]
        pub options: Option<MethodOptions>,
    }
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct MethodOptions {
        #[prost(enumeration = "Callers", tag = "50101")]
        pub callers: i32,
        #[prost(enumeration = "Reach", tag = "50102")]
        pub reach: i32,
        #[prost(string, tag = "50105")]
        pub caller_roles: String,
    }
}

/// A method with its service, and the callers that it admits.
struct Row {
    service: String,
    method: String,
    access: Access,
    by_desk: ByDesk,
}

/// Reads a list of roles. It is leaked, because a table is built once and lives as long as the process.
fn roles_of(words: &str) -> &'static [Role] {
    words.split(' ').filter_map(Role::from_word).collect::<Vec<_>>().leak()
}

fn files_of(descriptors: &[u8]) -> Vec<described::File> {
    described::Files::decode(descriptors).unwrap_or_default().files
}

/// Builds the rows of `files`; `shared` defines the groups of callers. Nobody may call a method that has no recognised access options.
fn rows(files: &[described::File], shared: &[described::File]) -> Vec<Row> {
    let values = shared.iter().flat_map(|file| &file.enums).flat_map(|of| &of.values);
    let of_callers: HashMap<&str, (&'static [Role], ByDesk)> = values
        .filter_map(|value| {
            let options = value.options.as_ref()?;
            Some((value.name.as_str(), (roles_of(&options.roles), options.by_desk())))
        })
        .collect();
    let mut rows = Vec::new();
    for file in files {
        for service in &file.services {
            let name = format!("{}.{}", file.package, service.name);
            for described::Method { name: method, options } in &service.methods {
                let options = options.clone().unwrap_or_default();
                let reach = match options.reach() {
                    common::Reach::Unspecified => Reach::OwnSite,
                    common::Reach::NoSite => Reach::NoSite,
                    common::Reach::EverySite => Reach::EverySite,
                };
                let of = of_callers.get(options.callers().as_str_name()).copied();
                let (roles, by_desk) = of.unwrap_or((&[], ByDesk::Unspecified));
                let access = match options.callers() {
                    Callers::Unspecified if options.caller_roles.is_empty() => continue,
                    Callers::Unspecified => Access::Roles(roles_of(&options.caller_roles), reach),
                    Callers::Everyone => Access::Everyone,
                    Callers::Services => Access::Services,
                    _ => Access::Roles(roles, reach),
                };
                rows.push(Row { service: name.clone(), method: method.clone(), access, by_desk });
            }
        }
    }
    rows
}

/// The rows of one descriptor set, with an index by path.
struct Table {
    rows: Vec<Row>,
    by_path: HashMap<String, usize>,
}

impl Table {
    fn new(rows: Vec<Row>) -> Self {
        let paths = rows.iter().map(|row| format!("{}/{}", row.service, row.method));
        Self { by_path: paths.zip(0..).collect(), rows }
    }
}

static SHARED: LazyLock<Table> = LazyLock::new(|| {
    let files = files_of(FILE_DESCRIPTOR_SET);
    let mut rows = rows(&files, &files);
    rows.extend(OF_ALL_SERVERS.map(|(service, method)| Row {
        service: service.to_owned(),
        method: method.to_owned(),
        access: Access::Everyone,
        by_desk: ByDesk::Unspecified,
    }));
    Table::new(rows)
});

/// The program's own descriptor set, and its table once that was needed.
static ADDED: OnceLock<(&'static [u8], OnceLock<Table>)> = OnceLock::new();

/// Adds a program's own files to the contract of this process: to the access table, to reflection and to `call`. The set holds no imported files.
/// Nothing is decoded until it is needed, and a repeat changes nothing.
///
/// # Panics
/// When another set was added before.
pub fn add_descriptors(descriptors: &'static [u8]) {
    let (added, _) = ADDED.get_or_init(|| (descriptors, OnceLock::new()));
    assert!(*added == descriptors, "a process adds one descriptor set");
}

/// The encoded descriptor sets of this process. Their concatenation is a descriptor set too.
#[must_use]
pub fn descriptor_sets() -> Vec<&'static [u8]> {
    std::iter::once(FILE_DESCRIPTOR_SET).chain(ADDED.get().map(|(added, _)| *added)).collect()
}

fn tables() -> impl Iterator<Item = &'static Table> {
    let added = ADDED
        .get()
        .into_iter()
        .map(|(added, table)| table.get_or_init(|| Table::new(rows(&files_of(added), &files_of(FILE_DESCRIPTOR_SET)))));
    std::iter::once(&*SHARED).chain(added)
}

fn find(path: &str) -> Option<(&'static str, &'static Row)> {
    tables().find_map(|table| table.by_path.get_key_value(path).map(|(known, at)| (known.as_str(), &table.rows[*at])))
}

/// Every method of the table, with the callers that it admits.
pub fn methods() -> impl Iterator<Item = (&'static str, &'static str, Access)> {
    tables()
        .flat_map(|table| &table.rows)
        .map(|Row { service, method, access, by_desk: _ }| (service.as_str(), method.as_str(), *access))
}

/// Full names of the services of these packages: `stockmesh.node.v1`.
#[must_use]
pub fn services_of(packages: &[&str]) -> Vec<&'static str> {
    let mut services: Vec<&str> = methods()
        .map(|(service, ..)| service)
        .filter(|service| service.rsplit_once('.').is_some_and(|(package, _)| packages.contains(&package)))
        .collect();
    services.dedup();
    services
}

/// Callers that a method admits, by its path `package.Service/Method`; `None`: the method is not in the table.
#[must_use]
pub fn access_of(path: &str) -> Option<Access> {
    find(path).map(|(_, row)| row.access)
}

/// Whether people and systems may call a method through a desk, subject to their roles.
#[must_use]
pub fn is_offered_by_desk(path: &str) -> bool {
    let for_people = matches!(access_of(path), Some(Access::Everyone | Access::Roles(..)));
    for_people && by_desk(path) != ByDesk::Never
}

/// Whether a method is offered through a desk.
pub(super) fn by_desk(path: &str) -> ByDesk {
    find(path).map_or(ByDesk::Never, |(_, row)| row.by_desk)
}

/// Returns the table's own copy of a method's path, if the method is in the table.
#[must_use]
pub fn known_path(path: &str) -> Option<&'static str> {
    find(path).map(|(known, _)| known)
}

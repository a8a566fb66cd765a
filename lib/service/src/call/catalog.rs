//! The methods that a program offers to `call`: found by name, listed, and explained from the comments of the protos.
//!
//! Must not know: connections.

use serde_json::json;
use stockmesh_json::{Method, Schema, describe, first_sentence};

use super::request::PREFIX;
use super::{Program, is_paged};
use crate::access::{Access, access_of, descriptor_sets};
use crate::output::{self, OutputFormat, Table};
use crate::program::Failure;

/// Packages of the protocols between services.
const INTERNAL: [&str; 2] = ["stockmesh.feed.v1", "stockmesh.raft.v1"];
/// Number of names suggested for an unknown one.
const SUGGESTIONS: usize = 3;

/// Meaning of a name on the command line.
#[derive(Debug)]
pub(super) enum Selection {
    List(Vec<Method>),
    Method(Method),
}

pub(super) struct Catalog<'a> {
    program: &'a Program,
    schema: Schema,
}

/// `stockmesh.coordinator.v1.OrderService/GetOrder`.
pub(super) fn path_of(method: &Method) -> String {
    format!("{}/{}", method.parent_service().full_name(), method.name())
}

/// `OrderService/GetOrder`.
fn short_name(method: &Method) -> String {
    format!("{}/{}", method.parent_service().name(), method.name())
}

/// The few of `names` that are most like `given`, the best first. A part of a name counts too: `GetOrder` finds `OrderService/GetOrder`.
pub(super) fn nearest(given: &str, names: impl Iterator<Item = String>) -> String {
    let given = given.to_lowercase();
    let distance = |name: &str| {
        let name = name.to_lowercase();
        name.split('/').chain([name.as_str()]).map(|part| strsim::damerau_levenshtein(&given, part)).min()
    };
    let mut ranked: Vec<_> = names.map(|name| (distance(&name), name)).collect();
    ranked.sort();
    ranked.dedup();
    ranked.into_iter().take(SUGGESTIONS).map(|(_, name)| name).collect::<Vec<_>>().join(", ")
}

impl<'a> Catalog<'a> {
    pub(super) fn new(program: &'a Program) -> Self {
        let schema = Schema::read(&descriptor_sets().concat()).expect("the descriptors are those of this build");
        Self { program, schema }
    }

    /// Resolves `Service` or `Service/Method`, with or without the package. The empty name selects every method.
    pub(super) fn select(&self, name: &str) -> Result<Selection, Failure> {
        let mut services: Vec<_> = self.schema.pool().services().collect();
        // Programs share some names of services: this program's come first.
        services.sort_by_key(|of| (!self.program.packages.contains(&of.package_name()), of.name().to_owned()));
        let all: Vec<Method> = services.iter().flat_map(|service| service.methods()).collect();
        let (service_name, method_name) = name.split_once('/').unwrap_or((name, ""));
        let is_named = |method: &&Method| {
            let service = method.parent_service();
            ["", service.name(), service.full_name()].contains(&service_name)
                && ["", method.name()].contains(&method_name)
        };
        let is_offered = |method: &&Method| self.refusal(method).is_none();
        let mut offered: Vec<Method> = all.iter().filter(is_named).filter(is_offered).cloned().collect();
        if offered.len() == 1 && !method_name.is_empty() {
            return Ok(Selection::Method(offered.remove(0)));
        }
        if !offered.is_empty() {
            return Ok(Selection::List(offered));
        }
        if let Some(reason) = all.iter().find(is_named).and_then(|method| self.refusal(method)) {
            return Err(Failure::Usage(format!("{name} can't be called here: {reason}")));
        }
        let names =
            all.iter().filter(is_offered).flat_map(|of| [of.parent_service().name().to_owned(), short_name(of)]);
        Err(Failure::Usage(format!("there is no {name}; nearest: {}. `call` alone lists all", nearest(name, names))))
    }

    /// Reason why `call` does not offer a method.
    fn refusal(&self, method: &Method) -> Option<String> {
        let package = method.parent_service().package_name().to_owned();
        if INTERNAL.contains(&package.as_str()) || access_of(&path_of(method)) == Some(Access::Services) {
            Some("it is internal, for the network's services only".to_owned())
        } else if !self.program.packages.contains(&package.as_str()) {
            Some(format!("it is part of {package}, which another program serves"))
        } else if method.is_client_streaming() {
            Some("it takes a stream of requests, and `call` sends one".to_owned())
        } else {
            None
        }
    }

    fn comment(&self, method: &Method) -> &str {
        self.schema.comment(method.parent_file().name(), method.path())
    }

    pub(super) fn print_list(&self, methods: &[Method], format: OutputFormat) {
        if format == OutputFormat::Table {
            return output::write(&self.outline(methods));
        }
        let (mut table, mut rows) = (Table::new(&["method", "summary"]), Vec::new());
        for method in methods {
            let (name, summary) = (short_name(method), first_sentence(self.comment(method)));
            rows.push(json!({ "method": name, "summary": summary }));
            table.push(vec![name, summary.to_owned()]);
        }
        output::print(format, &table, &json!({ "methods": rows }));
    }

    /// Each service with its methods below it.
    fn outline(&self, methods: &[Method]) -> String {
        let mut sections = Vec::new();
        for methods in methods.chunk_by(|one, next| one.parent_service() == next.parent_service()) {
            let service = methods[0].parent_service();
            let about = first_sentence(self.schema.comment(service.parent_file().name(), service.path()));
            let mut section = format!("{}: {about}\n", service.name());
            let width = methods.iter().map(|method| short_name(method).len()).max().unwrap_or_default();
            for method in methods {
                section += &format!("  {:width$}  {}\n", short_name(method), first_sentence(self.comment(method)));
            }
            sections.push(section);
        }
        sections.join("\n")
    }

    pub(super) fn help(&self, method: &Method) -> String {
        let callers = match access_of(&path_of(method)) {
            Some(Access::Roles(roles, _)) => roles.iter().map(|role| role.word()).collect::<Vec<_>>().join(", "),
            Some(Access::Everyone) => "everybody with a certificate".to_owned(),
            Some(Access::Services) | None => "no person".to_owned(),
        };
        let mut help = format!("{}\n\n{}\n\nCallers: {callers}\n\n", short_name(method), self.comment(method));
        let fields = describe(&self.schema, &method.input());
        help += if fields.is_empty() { "The request has no fields.\n" } else { "Fields:\n" };
        let mut path = Vec::new();
        for field in fields {
            path.truncate(field.depth);
            path.push(field.name.replace('_', "-"));
            let flag = path.join(".");
            let prefix = if self.program.reserved.contains(&flag) { PREFIX } else { "" };
            help += &format!("  --{prefix}{flag} <{}>\n      {}\n", field.kind, field.about);
        }
        if is_paged(method) {
            help += "\n--all fetches every page.";
        } else if method.is_server_streaming() {
            help += "\nThe answer is a stream, printed as it comes.";
        }
        help + "\n`call --help` explains lists, JSON input and the options of every call.\n"
    }
}

//! Adds the rows to a program's clap command, and parses a command line.
//!
//! Must not know: connections, views.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::{Arg, ArgAction, ArgGroup, ArgMatches, Command};
use prost_reflect::Kind;
use serde_json::Value;
use stockmesh_json::{MessageDescriptor, Schema, first_sentence, word};
use stockmesh_service::access::descriptor_sets;
use stockmesh_service::output::EXIT_USAGE;
use stockmesh_service::program;

use crate::request::fields_along;
use crate::rows::{Argument, Row};
use crate::{Invocation, Verbs};

/// A command line.
pub enum Parsed<C> {
    /// A verb that the program's own parser describes.
    Code(C),
    /// A verb that is a row.
    Row(Box<Invocation>),
}

impl Verbs {
    /// Parses a command line, starting with the program's name.
    ///
    /// # Errors
    /// The exit code, after help, the version or a usage error was printed.
    pub fn parse<C: clap::Parser>(
        &'static self,
        args: impl IntoIterator<Item = OsString>,
    ) -> Result<Parsed<C>, ExitCode> {
        let args: Vec<OsString> = args.into_iter().collect();
        let command = self.add_rows(C::command(), None);
        // The flags of `call` are not known beforehand.
        if args.iter().skip(1).find_map(|word| command.find_subcommand(word)).map(Command::get_name) == Some("call") {
            return program::parse(args).map(Parsed::Code);
        }
        let parsed = command.try_get_matches_from(&args).and_then(|matches| match self.invocation(&matches) {
            Some(row) => Ok(Parsed::Row(Box::new(row))),
            None => C::from_arg_matches(&matches).map(Parsed::Code),
        });
        parsed.map_err(|error| {
            // Only help needs the contract's comments, which are slow to decode.
            let error = self.command::<C>().try_get_matches_from(&args).err().unwrap_or(error);
            // Standard output or error may be closed: nobody to tell.
            let _ = error.print();
            ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(EXIT_USAGE))
        })
    }

    /// The whole command with its help texts.
    #[must_use]
    pub fn command<C: clap::CommandFactory>(&'static self) -> Command {
        let schema = Schema::read(&descriptor_sets().concat()).expect("the descriptors are those of this build");
        self.pool.get_or_init(|| schema.pool().clone());
        self.add_rows(C::command(), Some(&schema))
    }

    fn add_rows(&'static self, mut program: Command, schema: Option<&Schema>) -> Command {
        for (name, about) in &self.rows.groups {
            let path: Vec<_> = name.split(' ').collect();
            program = edit(program, &path, |group| {
                described(group, about).subcommand_required(true).arg_required_else_help(true)
            });
        }
        for (name, row) in self.rows.verbs.iter().filter(|(name, _)| !name.contains(" --")) {
            let path: Vec<_> = name.split(' ').collect();
            program = edit(program, &path, |verb| self.verb(verb, row, schema));
        }
        sorted(program)
    }

    fn verb(&'static self, verb: Command, row: &'static Row, schema: Option<&Schema>) -> Command {
        let mut verb = (self.add_flags)(verb).args_conflicts_with_subcommands(true);
        let documented = schema.and_then(|schema| Some((schema, self.method(&row.method).ok()?)));
        for argument in self.rows.args_of(row) {
            let mut arg = arg_of(&argument);
            if let Some((schema, method)) = &documented {
                arg = with_help(arg, &argument, &method.input(), schema);
            }
            let partners = |pairs: &[(String, String)]| -> Vec<String> {
                pairs.iter().filter(|(first, _)| *first == argument.id).map(|(_, second)| second.clone()).collect()
            };
            arg = arg.conflicts_with_all(partners(&row.conflicts).iter().map(|id| clap_id(id)));
            verb = verb.arg(partners(&row.requires).iter().fold(arg, |arg, id| arg.requires(clap_id(id))));
        }
        if !row.one_of.is_empty() {
            verb = verb.group(ArgGroup::new("one of").required(true).args(row.one_of.iter().map(|id| clap_id(id))));
        }
        let comment = documented.map(|(schema, method)| schema.comment(method.parent_file().name(), method.path()));
        described(verb, row.about.as_deref().or(comment.map(first_sentence)).unwrap_or_default())
    }

    fn invocation(&'static self, root: &ArgMatches) -> Option<Invocation> {
        let (mut path, mut matches) = (Vec::new(), root);
        while let Some((word, inner)) = matches.subcommand() {
            path.push(word);
            matches = inner;
        }
        let name = path.join(" ");
        let row = self.rows.verbs.get(&name)?;
        let arguments = self.rows.args_of(row);
        let value_of = |argument: &Argument<'_>| {
            let id = clap_id(&argument.id);
            match argument.value_name {
                None => Value::from(matches.get_flag(id)),
                Some(_) if argument.is_repeated => {
                    matches.get_many::<String>(id).into_iter().flatten().cloned().collect()
                }
                Some(_) => Value::from(matches.get_one::<String>(id).cloned()),
            }
        };
        let args: Value = arguments.iter().map(|argument| (argument.id.clone(), value_of(argument))).collect();
        let variant = self.rows.variants(&name).find(|(switch, _)| args[*switch] == true);
        let row = variant.map_or(row, |(_, row)| row);
        Some(Invocation { verbs: self, row, arguments, args, matches: matches.clone() })
    }
}

/// Changes the command at a path, and adds it if it is missing.
fn edit(command: Command, path: &[&'static str], change: impl FnOnce(Command) -> Command) -> Command {
    match path.split_first() {
        None => change(command),
        Some((word, rest)) if command.find_subcommand(word).is_some() => {
            command.mut_subcommand(word, |inner| edit(inner, rest, change))
        }
        Some((word, rest)) => command.subcommand(edit(Command::new(*word), rest, change)),
    }
}

/// Lists verbs by name, whether they are rows or code.
fn sorted(command: Command) -> Command {
    command.mut_subcommands(|inner| sorted(inner).display_order(0))
}

/// The first paragraph is the summary.
fn described(command: Command, about: &str) -> Command {
    match about.split_once("\n\n") {
        Some((summary, _)) => command.about(summary.to_owned()).long_about(about.to_owned()),
        None => command.about(about.to_owned()).long_about(None),
    }
}

fn arg_of(argument: &Argument<'static>) -> Arg {
    let arg = Arg::new(clap_id(&argument.id)).long(argument.flag).required(argument.is_required);
    let Some(value_name) = argument.value_name else { return arg.action(ArgAction::SetTrue) };
    let action = if argument.is_repeated { ArgAction::Append } else { ArgAction::Set };
    let arg = arg.action(action).default_value(argument.default).allow_negative_numbers(true);
    if value_name.contains('|') {
        arg.value_name("WORD").value_parser(PossibleValuesParser::new(value_name.split('|')))
    } else if let Some(value_name) = value_name.strip_suffix('?') {
        arg.value_name(value_name).num_args(0..=1).require_equals(true).default_missing_value("")
    } else {
        arg.value_name(value_name)
    }
}

fn with_help(arg: Arg, argument: &Argument<'static>, request: &MessageDescriptor, schema: &Schema) -> Arg {
    let field = argument.field.as_ref().and_then(|path| fields_along(request, path).ok()?.pop());
    let comment = field.as_ref().map(|field| schema.comment(field.parent_file().name(), field.path()));
    let help = argument.help.or(comment).unwrap_or_default().trim_end_matches('.').to_owned();
    match field.map(|field| field.kind()) {
        Some(Kind::Enum(of)) if argument.value_name.is_some_and(|name| !name.contains('|')) => {
            let words = of.values().filter(|value| value.number() != 0).map(|value| word(&of, value.name()));
            let values = words.map(|word| PossibleValue::new(leak(word.replace('_', "-"))).alias(leak(word)));
            arg.help(help).ignore_case(true).value_parser(PossibleValuesParser::new(values))
        }
        _ => arg.help(help),
    }
}

/// An id that no flag of the program has.
fn clap_id(id: &str) -> &'static str {
    leak(format!("row {id}"))
}

/// clap takes only static names. A program builds its command once or twice.
fn leak(text: String) -> &'static str {
    text.leak()
}

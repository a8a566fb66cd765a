//! The file of rows, and the short notations in it.
//!
//! Must not know: the contract, clap.

use std::collections::BTreeMap;
use std::iter::successors;

use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Rows {
    /// Help of the groups that have no verb in code.
    pub groups: BTreeMap<String, String>,
    /// Lists of arguments that rows include as `@name`.
    pub args: BTreeMap<String, Vec<String>>,
    /// `VERB --switch` replaces the method and view of `VERB` when the switch is given.
    pub verbs: BTreeMap<String, Row>,
    pub views: BTreeMap<String, Row>,
    /// Computed fields by message. `json` is the message's form in JSON, and `text` its form in a cell.
    pub messages: BTreeMap<String, BTreeMap<String, String>>,
}

/// A verb, or a view alone.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Row {
    /// `None`: the first sentence of the method's comment.
    pub about: Option<String>,
    pub method: String,
    pub args: Vec<String>,
    /// Pairs of arguments that exclude each other.
    pub conflicts: Vec<(String, String)>,
    /// Pairs in which the first argument needs the second.
    pub requires: Vec<(String, String)>,
    /// Arguments of which exactly one is needed.
    pub one_of: Vec<String>,
    /// Fields of the request that no single argument gives.
    pub set: String,
    /// Type of the message that code passes to this view.
    pub message: Option<String>,
    /// View that supplies the keys below. Its templates follow this row's.
    pub view: Option<String>,
    /// The part of the answer that is shown.
    pub of: Option<String>,
    pub json: Option<String>,
    pub rows: Option<String>,
    /// A list in each row, whose elements are the table's rows instead.
    pub each: Option<String>,
    pub columns: Option<String>,
    /// Rows of a name and a value, under the two headings in `columns`.
    pub pairs: Option<String>,
    /// Last rows of the table: a list, and the cells of each element.
    pub footer: Option<(String, String)>,
    pub above: Option<String>,
    pub below: Option<String>,
    /// Template for standard error, in every format.
    pub hint: Option<String>,
    /// Message with which the verb fails after its output, if any.
    pub fail: Option<String>,
}

impl Rows {
    pub fn args_of<'a>(&'a self, row: &'a Row) -> Vec<Argument<'a>> {
        self.expanded(&row.args)
    }

    fn expanded<'a>(&'a self, texts: &'a [String]) -> Vec<Argument<'a>> {
        let arguments = |text: &'a String| match text.strip_prefix('@') {
            Some(name) => self.expanded(self.args.get(name).unwrap_or_else(|| panic!("there are no arguments {text}"))),
            None => vec![Argument::parse(text)],
        };
        texts.iter().flat_map(arguments).collect()
    }

    pub fn view(&self, name: &str) -> &Row {
        self.views.get(name).unwrap_or_else(|| panic!("there is no view {name:?}"))
    }

    /// A row, and the views that it builds on.
    pub fn chain<'a>(&'a self, row: &'a Row) -> impl Iterator<Item = &'a Row> {
        successors(Some(row), |row| row.view.as_deref().map(|name| self.view(name)))
    }

    /// The rows that replace a verb, each with its switch.
    pub fn variants<'a>(&'a self, verb: &str) -> impl Iterator<Item = (&'a str, &'a Row)> {
        self.verbs.iter().filter_map(move |(name, row)| Some((name.strip_prefix(verb)?.strip_prefix(" --")?, row)))
    }
}

/// `[--flag VALUE:=default]...: field = expression # help`. All but the flag, or the name of a positional argument, may be left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Argument<'a> {
    /// Name in expressions: `page_token`.
    pub id: String,
    pub flag: Option<&'a str>,
    /// `None`: a switch. `a|b` lists the allowed values, and `?` at the end lets a flag stand alone.
    pub value_name: Option<&'a str>,
    pub default: Option<&'a str>,
    pub is_required: bool,
    pub is_repeated: bool,
    /// Dotted path in the request. `None`, written `-`: only expressions read the argument.
    pub field: Option<String>,
    pub expression: Option<&'a str>,
    /// `None`: the field's comment.
    pub help: Option<&'a str>,
}

impl<'a> Argument<'a> {
    pub fn parse(text: &'a str) -> Self {
        let (text, help) = cut(text, " # ");
        let (usage, target) = cut(text, ": ");
        let (field, expression) = target.map(|target| cut(target, " = ")).unzip();
        let once = usage.trim_end_matches("...");
        let (bare, default) = cut(once.trim_matches(['[', ']']), ":=");
        let (flag, value_name) = match bare.strip_prefix("--").map(|flag| cut(flag, " ")) {
            Some((flag, value_name)) => (Some(flag), value_name),
            None => (None, Some(bare)),
        };
        let id = flag.unwrap_or(bare).to_lowercase().replace('-', "_");
        Self {
            field: (field != Some("-")).then(|| field.unwrap_or(&id).to_owned()),
            id,
            flag,
            value_name,
            default,
            is_required: !once.starts_with('['),
            is_repeated: once != usage,
            expression: expression.flatten(),
            help,
        }
    }

    /// The argument as help shows it: `--state`, `ORDER`.
    pub fn name(&self) -> String {
        self.flag.map_or_else(|| self.value_name.unwrap_or_default().to_owned(), |flag| format!("--{flag}"))
    }
}

fn cut<'a>(text: &'a str, separator: &str) -> (&'a str, Option<&'a str>) {
    text.split_once(separator).map_or((text, None), |(head, tail)| (head, Some(tail)))
}

/// Splits at separators outside brackets and quotes.
pub(crate) fn split(text: &str, separators: &[char]) -> Vec<String> {
    let (mut depth, mut quote) = (0, None);
    let is_separator = |letter: char| {
        match (quote, letter) {
            (Some(open), _) => quote = (open != letter).then_some(open),
            (None, '\'' | '"') => quote = Some(letter),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth -= 1,
            (None, _) => return depth == 0 && separators.contains(&letter),
        }
        false
    };
    text.split(is_separator).map(str::trim).filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

/// Keys and expressions of `order.channel units=quantity state|dashed`. A key defaults to the end of the path.
pub(crate) fn fields(text: &str) -> Vec<(String, String)> {
    split(text, &[' ', '\n']).iter().map(|word| named(word, "=")).collect()
}

/// Headings and expressions of `order.channel; units: quantity`.
pub(crate) fn columns(text: &str) -> Vec<(String, String)> {
    let column = |text: &String| {
        let (heading, expression) = named(text, ":");
        (if text.contains(':') { heading } else { heading.replace('_', " ") }, expression)
    };
    split(text, &[';']).iter().map(column).collect()
}

fn named(text: &str, separator: &str) -> (String, String) {
    let last_name = || cut(text, "|").0.rsplit('.').next().unwrap_or_default();
    let (name, expression) = text.split_once(separator).unwrap_or_else(|| (last_name(), text));
    (name.to_owned(), expression.to_owned())
}

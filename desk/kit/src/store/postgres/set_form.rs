//! Rewrites a statement for one row of parameters into a statement for many, which takes each parameter as an array.
//!
//! A write has a set form only if that does what running it row by row would. Rows are found through `LATERAL … OFFSET 0`, which keeps the plan of
//! the single statement: a plain join could be planned as a scan while its table is small, and stay one.

use super::dialect::{Token, parameter, tokens};
use crate::store::Value;

/// The effect of two runs of a write whose key parameters are equal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Repeat {
    /// One statement may hold both.
    Allowed,
    /// One statement can't change a row twice. `replaced`: the parameters in which the second run overwrites the first, if that is all it does.
    Conflicts { key: Vec<usize>, replaced: Option<Vec<usize>> },
}

/// A write with a set form. Parameters count from 1.
#[derive(Debug)]
pub(super) struct SetWrite {
    pub table: String,
    pub repeat: Repeat,
    /// The text before and after the source of rows. `batch_N` stands for parameter N.
    around: [String; 2],
}

impl SetWrite {
    /// `None`: the statement has no set form.
    pub fn of(sql: &str) -> Option<Self> {
        let tokens = tokens(sql);
        let words: Vec<&str> = tokens.iter().map(|token| token.text).collect();
        let is_nested = words.iter().any(|word| matches!(*word, "SELECT" | "RETURNING" | ";"));
        if is_nested || words.iter().all(|word| parameter(word).is_none()) {
            return None;
        }
        match words[..] {
            ["INSERT", "INTO", table, ..] => insert(table, &tokens, &words),
            ["UPDATE", table, "SET", ..] => update(table, &tokens, &words),
            ["DELETE", "FROM", table, "WHERE", ..] => {
                let before = format!("DELETE FROM {table} WHERE ctid = ANY (ARRAY(SELECT batch_row FROM");
                let around = [before, format!("{}))", matching(table, &tokens[3..]))];
                Some(Self { table: table.to_owned(), repeat: Repeat::Allowed, around })
            }
            _ => None,
        }
    }

    /// `kinds`: a value of each parameter's type.
    pub fn sql(&self, kinds: &[Value<'_>]) -> String {
        let [before, after] = self.around.each_ref().map(|part| with_nulls(part, kinds));
        format!("{before} {} {after}", source(kinds.len(), false))
    }
}

/// The set form of a query. Its last column is the number of the row of parameters, from 1.
pub(super) fn set_query(sql: &str, kinds: &[Value<'_>]) -> String {
    let (query, source) = (with_nulls(&text(&tokens(sql), batch_column), kinds), source(kinds.len(), true));
    format!("SELECT found.*, batch_number FROM {source}, LATERAL (SELECT * FROM ({query}) AS query OFFSET 0) AS found")
}

fn insert(table: &str, tokens: &[Token<'_>], words: &[&str]) -> Option<SetWrite> {
    let values_at = words.iter().position(|word| *word == "VALUES")?;
    let (names, _) = list(&words[words[..values_at].iter().position(|word| *word == "(")?..])?;
    let (values, rest) = list(&words[values_at + 1..])?;
    if names.len() != values.len() || !values.iter().all(|value| is_value(value)) {
        return None;
    }
    let column_of = |number| values.iter().position(|value| parameter(value) == Some(number)).map(|at| names[at]);
    let value_of = |name: &str| names.iter().position(|known| *known == name).map(|at| values[at]);
    let repeat = match rest {
        [] | ["ON", "CONFLICT", .., "DO", "NOTHING"] => Repeat::Allowed,
        ["ON", "CONFLICT", target @ ..] => {
            let (key, ["DO", "UPDATE", "SET", changes @ ..]) = list(target)? else { return None };
            let key: Vec<&str> = key.into_iter().map(value_of).collect::<Option<_>>()?;
            let is_own = |(name, value): &(&str, &str)| {
                let is_once = values.iter().filter(|other| *other == value).count() == 1;
                parameter(value).filter(|_| is_once && value_of(name) == Some(*value))
            };
            let replaced = assignments(changes, ",").and_then(|changes| changes.iter().map(is_own).collect());
            Repeat::Conflicts { key: key.into_iter().filter_map(parameter).collect(), replaced }
        }
        _ => return None,
    };
    if rest.iter().filter_map(|word| parameter(word)).any(|number| column_of(number).is_none()) {
        return None;
    }
    let rest_at = words.len() - rest.len();
    let (head, selected) = (text(&tokens[..values_at], batch_column), &tokens[values_at + 2..rest_at - 1]);
    let conflict = text(&tokens[rest_at..], |number| format!("excluded.{}", column_of(number).unwrap_or_default()));
    let around = [format!("{head} SELECT {} FROM", text(selected, batch_column)), conflict];
    Some(SetWrite { table: table.to_owned(), repeat, around })
}

fn update(table: &str, tokens: &[Token<'_>], words: &[&str]) -> Option<SetWrite> {
    let where_at = words.iter().position(|word| *word == "WHERE").unwrap_or(words.len());
    let changes = assignments(&words[3..where_at], ",")?;
    let replaced: Vec<usize> = changes.iter().filter_map(|(_, value)| parameter(value)).collect();
    let repeat = if replaced.is_empty() {
        // Each run writes the same constants, so their order does not matter.
        Repeat::Allowed
    } else {
        let conditions = words.get(where_at + 1..).map_or(Some(Vec::new()), |rest| assignments(rest, "AND"))?;
        if conditions.iter().any(|(name, _)| changes.iter().any(|(changed, _)| changed == name)) {
            return None;
        }
        let key = conditions.iter().filter_map(|(_, value)| parameter(value)).collect();
        Repeat::Conflicts { key, replaced: Some(replaced) }
    };
    let before = format!("{} FROM", text(&tokens[..where_at], batch_column));
    let after = format!("{} WHERE {table}.ctid = batch_row", matching(table, &tokens[where_at..]));
    Some(SetWrite { table: table.to_owned(), repeat, around: [before, after] })
}

/// Joins each row of parameters with the rows that a `WHERE` clause finds.
fn matching(table: &str, clause: &[Token<'_>]) -> String {
    format!(", LATERAL (SELECT ctid AS batch_row FROM {table} {} OFFSET 0) AS found", text(clause, batch_column))
}

fn source(parameters: usize, is_numbered: bool) -> String {
    let [arrays, columns] = ["?", "batch_"]
        .map(|prefix| (1..=parameters).map(|number| format!("{prefix}{number}")).collect::<Vec<_>>().join(", "));
    let (ordinality, number) = if is_numbered { (" WITH ORDINALITY", ", batch_number") } else { ("", "") };
    format!("unnest({arrays}){ordinality} AS batch ({columns}{number})")
}

fn batch_column(number: usize) -> String {
    format!("batch_{number}")
}

/// A parameter that is null in every row has no type, so it is written into the text.
fn with_nulls(sql: &str, kinds: &[Value<'_>]) -> String {
    let is_null = |word: &str| {
        let number = word.strip_prefix("batch_").and_then(|number| number.parse::<usize>().ok());
        number.is_some_and(|number| kinds.get(number.wrapping_sub(1)) == Some(&Value::Null))
    };
    let mut tokens = tokens(sql);
    tokens.iter_mut().filter(|token| is_null(token.text)).for_each(|token| token.text = "NULL");
    text(&tokens, batch_column)
}

fn text(tokens: &[Token<'_>], name_of: impl Fn(usize) -> String) -> String {
    let word = |token: &Token<'_>| parameter(token.text).map_or_else(|| token.text.to_owned(), &name_of);
    tokens.iter().map(|token| format!("{}{}", if token.follows_space { " " } else { "" }, word(token))).collect()
}

/// Reads `(a, b, c)`, and returns the words after it too.
fn list<'a, 'b>(words: &'b [&'a str]) -> Option<(Vec<&'a str>, &'b [&'a str])> {
    let end = words.iter().position(|word| *word == ")").filter(|_| words.first() == Some(&"("))?;
    let items = words[1..end].split(|word| *word == ",").map(|item| (item.len() == 1).then(|| item[0]));
    Some((items.collect::<Option<_>>()?, &words[end + 1..]))
}

/// Reads `a = ?1, b = 0`.
fn assignments<'a>(words: &[&'a str], separator: &str) -> Option<Vec<(&'a str, &'a str)>> {
    let pair = |pair: &[&'a str]| match *pair {
        [name, "=", value] if is_value(value) => Some((name, value)),
        _ => None,
    };
    words.split(|word| *word == separator).map(pair).collect()
}

fn is_value(word: &str) -> bool {
    word == "NULL" || word.starts_with(|first: char| matches!(first, '?' | '\'' | '0'..='9'))
}

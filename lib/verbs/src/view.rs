//! Turns an answer into a table, CSV or JSON, as its view says.
//!
//! Must not know: connections, clap.

use minijinja::Value;
use minijinja::value::ValueKind;
use serde_json::Value as Json;
use stockmesh_json::{MessageType, decode};
use stockmesh_service::hint;
use stockmesh_service::output::{self, OutputFormat, Table};
use stockmesh_service::program::Failure;

use crate::Verbs;
use crate::record::{Scope, elements, json_of, text_of, value_of};
use crate::rows::{Row, columns, split};

/// The output of a verb in one format. The parts of other formats are empty.
pub(crate) struct Output {
    format: OutputFormat,
    pub above: String,
    pub table: Option<Table>,
    pub json: Json,
    pub below: String,
    pub hint: String,
    pub failure: String,
}

impl Output {
    pub fn print(self) -> Result<(), Failure> {
        output::write(&self.above);
        match &self.table {
            Some(table) => output::print(self.format, table, &self.json),
            None if self.format == OutputFormat::Json => output::print_json(&format!("{:#}", self.json)),
            None => {}
        }
        output::write(&self.below);
        self.hint.lines().for_each(|line| hint!("{line}"));
        if self.failure.is_empty() { Ok(()) } else { Err(Failure::other(self.failure)) }
    }
}

impl Verbs {
    /// Prints a message in a view, for a verb that is code. The message has the type that the view names.
    ///
    /// # Errors
    /// The view's `fail`.
    pub fn show(&'static self, view: &str, message: &impl prost::Message, format: OutputFormat) -> Result<(), Failure> {
        self.show_with(view, message, &serde_json::json!({}), format)
    }

    /// As [`Self::show`], with values for the `args` that the view lists.
    ///
    /// # Errors
    /// The view's `fail`.
    pub fn show_with(
        &'static self,
        view: &str,
        message: &impl prost::Message,
        args: &Json,
        format: OutputFormat,
    ) -> Result<(), Failure> {
        let row = self.rows.view(view);
        let message = self.dynamic(row.message.as_deref().unwrap_or_default(), &message.encode_to_vec())?;
        self.render(row, &message, args, format).map_err(Failure::other)?.print()
    }

    /// The JSON form of a message, whose type is `name`.
    ///
    /// # Errors
    /// The message has another type.
    pub fn json(&'static self, name: &str, message: &impl prost::Message) -> Result<Json, Failure> {
        json_of(&self.record(&self.dynamic(name, &message.encode_to_vec())?)).map_err(Failure::other)
    }

    fn dynamic(&self, name: &str, bytes: &[u8]) -> Result<MessageType, Failure> {
        let message = decode(&self.message(name).map_err(Failure::other)?, bytes);
        message.ok_or_else(|| Failure::other(format!("the message is no {name}")))
    }

    pub(crate) fn render(
        &'static self,
        row: &'static Row,
        answer: &MessageType,
        args: &Json,
        format: OutputFormat,
    ) -> Result<Output, String> {
        let key = |pick: fn(&Row) -> &Option<String>| self.key(row, pick);
        let args = Value::from_object(Scope::default().with(value_of(args)));
        let answer = self.record(answer);
        let scope = Scope::default()
            .named("args", args)
            .named("is_json", (format == OutputFormat::Json).into())
            .with(answer.clone())
            .named("this", answer.clone());
        let subject = key(|row| &row.of).map_or(Ok(answer), |of| scope.eval(of))?;
        let scope = scope.with(subject.clone()).named("this", subject.clone());
        let lines = |pick: fn(&Row) -> &Option<String>| -> Result<String, String> {
            let texts = self.rows.chain(row).filter_map(|row| pick(row).as_deref()).map(|text| scope.render(text));
            let texts = texts.collect::<Result<Vec<_>, _>>()?;
            Ok(texts
                .iter()
                .filter(|text| !text.trim().is_empty())
                .map(|text| format!("{}\n", text.trim_end()))
                .collect())
        };
        let for_people = |pick| if format == OutputFormat::Table { lines(pick) } else { Ok(String::new()) };
        let json = match (key(|row| &row.json), key(|row| &row.pairs)) {
            _ if format != OutputFormat::Json => Json::Null,
            (Some(shape), _) => scope.shaped(shape)?,
            (None, Some(text)) => {
                pairs(text, &scope)?.into_iter().map(|(name, text)| (name.replace(' ', "_"), text)).collect()
            }
            (None, None) => json_of(&subject)?,
        };
        let has_table = format != OutputFormat::Json && key(|row| &row.columns).is_some();
        Ok(Output {
            format,
            above: for_people(|row| &row.above)?,
            table: has_table.then(|| self.table(row, &scope)).transpose()?,
            json,
            below: for_people(|row| &row.below)?,
            hint: lines(|row| &row.hint)?,
            failure: key(|row| &row.fail).map_or(Ok(String::new()), |expression| scope.text(expression))?,
        })
    }

    fn key(&'static self, row: &'static Row, pick: fn(&Row) -> &Option<String>) -> Option<&'static str> {
        self.rows.chain(row).find_map(|row| pick(row).as_deref())
    }

    /// The table of the subject that the scope calls `this`.
    pub(crate) fn table(&'static self, view: &'static Row, scope: &Scope) -> Result<Table, String> {
        let columns = columns(self.key(view, |row| &row.columns).ok_or("the view has no columns")?);
        let headings = columns.iter().map(|(heading, _)| scope.render(heading)).collect::<Result<Vec<_>, _>>()?;
        let mut table = Table::new(&headings.iter().map(String::as_str).collect::<Vec<_>>());
        if let Some(text) = self.key(view, |row| &row.pairs) {
            return Ok(pairs(text, scope)?.into_iter().fold(table, |table, (name, text)| table.row(vec![name, text])));
        }
        for outer in scopes(self.key(view, |row| &row.rows).unwrap_or("this"), scope)? {
            let inner = self.key(view, |row| &row.each).map(|each| scopes(each, &outer)).transpose()?;
            for scope in inner.unwrap_or_else(|| vec![outer]) {
                table.push(columns.iter().map(|(_, cell)| scope.text(cell)).collect::<Result<_, _>>()?);
            }
        }
        if let Some((list, cells)) = self.rows.chain(view).find_map(|row| row.footer.as_ref()) {
            for scope in scopes(list, scope)? {
                let mut cells =
                    split(cells, &[';']).iter().map(|cell| scope.text(cell)).collect::<Result<Vec<_>, _>>()?;
                cells.resize(columns.len(), String::new());
                table.push(cells);
            }
        }
        Ok(table)
    }
}

/// A scope for each element of a list, which it calls `row` and counts as `index`, from 1. A message alone is a list of one.
fn scopes(list: &str, scope: &Scope) -> Result<Vec<Scope>, String> {
    let list = scope.eval(list)?;
    let rows = match list.kind() {
        ValueKind::Seq | ValueKind::Iterable => elements(&list)?,
        _ => Vec::from_iter(list.is_true().then_some(list)),
    };
    let of_row = |(row, index): (Value, u64)| scope.named("index", index.into()).with(row.clone()).named("row", row);
    Ok(rows.into_iter().zip(1..).map(of_row).collect())
}

/// Names with their values. An undefined value leaves its name out.
fn pairs(text: &str, scope: &Scope) -> Result<Vec<(String, String)>, String> {
    let mut pairs = Vec::new();
    for (name, expression) in columns(text) {
        let value = scope.eval(&expression)?;
        if !value.is_undefined() {
            pairs.push((name, text_of(&value)?));
        }
    }
    Ok(pairs)
}

//! The rows that an address selects, and the SQL that finds them in the desk's store.
//!
//! SQL text comes from declarations only; all that people enter is a parameter. Pages are cut by key, not by offset, so a late page costs
//! no more than the first.

use serde::{Deserialize, Serialize};
use stockmesh_service::page::{decode_token, encode_token};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::List;
use crate::store::{Connection, FromValue, Row, Stop, StoreError, ToValue, Value, containing, to_json};
use crate::web::export::MAX_ROWS;
use crate::web::field::Kind;
use crate::web::request::Form;
use crate::web::{Column, ExportFormat, Field, texts};

/// Rows of a page.
const PAGE_ROWS: usize = 50;
/// Rows that an export reads at a time.
const EXPORT_ROWS: usize = 1_000;

/// Rows of one page.
pub struct Batch<R> {
    /// The rows, in order.
    pub rows: Vec<R>,
    /// Empty on the last page.
    pub next_page_token: String,
}

/// The value of a filter, or a part of a row's key.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(untagged)]
enum Parameter {
    Integer(i64),
    Text(Option<String>),
}

impl ToValue for Parameter {
    fn to_value(&self) -> Value<'_> {
        match self {
            Self::Integer(number) => number.to_value(),
            Self::Text(text) => text.to_value(),
        }
    }
}

impl FromValue for Parameter {
    fn from_value(value: Value<'_>) -> Option<Self> {
        match value {
            Value::Integer(number) => Some(Self::Integer(number)),
            Value::Text(text) => Some(Self::Text(Some(text.to_owned()))),
            Value::Null | Value::Blob(_) => None,
        }
    }
}

/// The checked view, filters, sort and page of a list.
#[derive(Clone, Debug)]
pub struct Selection {
    /// Name of the view; empty for a list without views.
    pub view: &'static str,
    /// Empty for the first page.
    pub page_token: String,
    /// Rows to load.
    pub size: usize,
    /// `None`: the rows are for the page.
    pub export: Option<ExportFormat>,
    /// SQL expression, and whether the order is descending.
    pub(super) sort: Option<(&'static str, bool)>,
    values: Vec<(&'static str, String)>,
    conditions: Vec<String>,
    parameters: Vec<Parameter>,
}

impl Selection {
    pub(super) fn read(list: &List, columns: &[Column<'_>], query: &Form) -> Result<Self, Reject> {
        let export = ExportFormat::of(query)?;
        let (size, page_token) =
            if export.is_some() { (EXPORT_ROWS, "") } else { (PAGE_ROWS, query.get("page_token")) };
        let (view, condition) = view(list, query.get("view"))?;
        let mut selection = Self {
            view,
            page_token: page_token.to_owned(),
            size,
            export,
            sort: sort(columns, query.get("sort"))?,
            values: Vec::new(),
            conditions: Vec::new(),
            parameters: Vec::new(),
        };
        selection.add(condition, Parameter::Text(None));
        for (field, condition) in list.filters {
            let value = query.get(field.name).trim();
            if value.is_empty() {
                continue;
            }
            field.check(value)?;
            let parameter = match field.kind {
                Kind::Search => Parameter::Text(containing(value)),
                Kind::Number { .. } => Parameter::Integer(value.parse().unwrap_or(0)),
                Kind::Date => Parameter::Integer(BusinessDate::parse(value)?.days()),
                _ => Parameter::Text(Some(value.to_owned())),
            };
            selection.add(condition, parameter);
            selection.values.push((field.name, value.to_owned()));
        }
        Ok(selection)
    }

    /// The checked value of a filter; empty when it is not set.
    #[must_use]
    pub fn get(&self, filter: &Field<'_>) -> &str {
        self.values.iter().find(|(name, _)| *name == filter.name).map_or("", |(_, value)| value)
    }

    /// Adds a condition of the page's own, in which `?` stands for the value.
    #[must_use]
    pub fn and(mut self, condition: &'static str, value: &dyn ToValue) -> Self {
        self.add(condition, Parameter::from_value(value.to_value()).unwrap_or(Parameter::Text(None)));
        self
    }

    fn add(&mut self, condition: &str, parameter: Parameter) {
        if condition.contains('?') {
            self.parameters.push(parameter);
        }
        if !condition.is_empty() {
            self.conditions.push(format!("({})", condition.replace('?', &format!("?{}", self.parameters.len()))));
        }
    }

    /// Loads a batch from a table or join. `key` has the columns that identify a stored row; they are also the default order. `read` makes
    /// any number of the list's rows from a stored row.
    ///
    /// # Errors
    /// A page token of another list or order; an export of too many rows.
    pub fn select<R, Rows: IntoIterator<Item = R>>(
        &self,
        connection: &Connection,
        from: &'static str,
        key: &[&'static str],
        mut read: impl FnMut(&Row<'_>) -> Result<Rows, StoreError>,
    ) -> Result<Batch<R>, Stop> {
        let mut rows = Vec::new();
        let next_page_token = self.scan(connection, from, key, &mut |row| {
            rows.extend(read(row)?);
            Ok(rows.len())
        })?;
        Ok(Batch { rows, next_page_token })
    }

    /// Passes stored rows to `take` until it has enough. Returns the token of the next page.
    fn scan(
        &self,
        connection: &Connection,
        from: &str,
        key: &[&str],
        take: &mut dyn FnMut(&Row<'_>) -> Result<usize, StoreError>,
    ) -> Result<String, Stop> {
        let (sorted, is_descending) =
            self.sort.map_or((None, false), |(sql, is_descending)| (Some(sql), is_descending));
        let order: Vec<&str> =
            sorted.into_iter().chain(key.iter().copied().filter(|part| Some(*part) != sorted)).collect();
        let kind = format!("{} {is_descending}", order.join(" "));
        let mut after = after(&kind, &self.page_token, order.len())?;
        if self.export.is_some() && after.is_empty() {
            let (filter, parameters) = self.filter(&order, is_descending, &after);
            let sql = format!("SELECT 1 FROM {from} {filter} LIMIT 1 OFFSET {MAX_ROWS}");
            if connection.exists(&sql, &parameters)? {
                return Err(texts::too_many_rows().into());
            }
        }
        let names: Vec<String> = (0..order.len()).map(|at| format!("list_key_{at}")).collect();
        let keys: Vec<String> = order.iter().zip(&names).map(|(sql, name)| format!("{sql} AS {name}")).collect();
        let direction = if is_descending { " DESC" } else { "" };
        let tail = format!("ORDER BY {}{direction} LIMIT {}", order.join(&format!("{direction}, ")), self.size + 1);
        let mut taken = 0;
        // `take` may leave rows out, so one query may not fill the page.
        loop {
            let (filter, parameters) = self.filter(&order, is_descending, &after);
            let sql = format!("SELECT *, {} FROM {from} {filter} {tail}", keys.join(", "));
            let (mut seen, mut has_more, mut last) = (0, false, None);
            connection.each_while(&sql, &parameters, &mut |row| {
                has_more = taken >= self.size;
                if !has_more {
                    (seen, taken) = (seen + 1, take(row)?);
                    last = Some(names.iter().map(|name| row.get(name)).collect::<Result<Vec<Parameter>, _>>()?);
                }
                Ok(!has_more)
            })?;
            after = last.unwrap_or(after);
            if has_more {
                return Ok(encode_token(&kind, to_json(&after)?));
            } else if seen <= self.size {
                return Ok(String::new());
            }
        }
    }

    /// The WHERE clause for the rows after a key, with its parameters.
    fn filter<'a>(
        &'a self,
        order: &[&str],
        is_descending: bool,
        after: &'a [Parameter],
    ) -> (String, Vec<&'a dyn ToValue>) {
        let mut conditions = self.conditions.clone();
        if !after.is_empty() {
            let places: Vec<String> = (1..=after.len()).map(|at| format!("?{}", self.parameters.len() + at)).collect();
            conditions.push(format!(
                "({}) {} ({})",
                order.join(", "),
                if is_descending { "<" } else { ">" },
                places.join(", ")
            ));
        }
        let clause = if conditions.is_empty() { String::new() } else { format!("WHERE {}", conditions.join(" AND ")) };
        (clause, self.parameters.iter().chain(after).map(|parameter| parameter as &dyn ToValue).collect())
    }
}

/// Name and condition of a view.
fn view(list: &List, name: &str) -> Result<(&'static str, &'static str), Reject> {
    match list.views.iter().find(|(known, ..)| name.is_empty() || *known == name) {
        Some((name, _, condition)) => Ok((name, condition)),
        None if list.views.is_empty() => Ok(("", "")),
        None => {
            let names: Vec<&str> = list.views.iter().map(|(name, ..)| *name).collect();
            Err(texts::not_one_of(texts::VIEW, name, &names).field("view"))
        }
    }
}

/// Reads `name` or `-name`.
fn sort(columns: &[Column<'_>], text: &str) -> Result<Option<(&'static str, bool)>, Reject> {
    let (name, is_descending) = text.strip_prefix('-').map_or((text, false), |name| (name, true));
    let sortable = || columns.iter().filter_map(|column| column.name.zip(column.sort_sql));
    match sortable().find(|(known, _)| *known == name) {
        Some((_, sql)) => Ok(Some((sql, is_descending))),
        None if text.is_empty() || sortable().next().is_none() => Ok(None),
        None => {
            Err(texts::not_one_of(texts::SORT, text, &sortable().map(|(name, _)| name).collect::<Vec<_>>())
                .field("sort"))
        }
    }
}

/// The key after which a page begins; empty for the first page.
fn after(kind: &str, token: &str, parts: usize) -> Result<Vec<Parameter>, Reject> {
    let invalid = || Reject::new(Reason::InvalidPageToken, texts::OTHER_PAGE).field("page_token");
    let Some(json) = decode_token::<String>(kind, token).map_err(|_| invalid())? else { return Ok(Vec::new()) };
    serde_json::from_str(&json).ok().filter(|key: &Vec<Parameter>| key.len() == parts).ok_or_else(invalid)
}

//! The rows that an address selects, and the SQL that finds them in the desk's store.
//!
//! SQL text comes from declarations only; all that people enter is a parameter. Pages are cut by key, not by offset, so a late page costs
//! no more than the first.

use serde::{Deserialize, Serialize};
use stockmesh_service::page::{decode_token, encode_token};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::{Filter, List};
use crate::store::search::Index;
use crate::store::{Connection, FromValue, Row, Stop, StoreError, ToValue, Value, containing, to_json};
use crate::web::export::MAX_ROWS;
use crate::web::field::Kind;
use crate::web::locale::Locale;
use crate::web::request::Form;
use crate::web::{Column, ExportFormat, Field, texts};

/// Rows of a page.
const PAGE_ROWS: usize = 50;
/// Rows that an export reads at a time.
const EXPORT_ROWS: usize = 1_000;
/// Marks the place of the conditions within a subquery.
const INNER_WHERE: &str = "{where}";
/// Begins a condition on the sums of such a subquery.
const HAVING: &str = "HAVING ";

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

impl Parameter {
    fn of(value: &dyn ToValue) -> Self {
        Self::from_value(value.to_value()).unwrap_or(Self::Text(None))
    }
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

/// The column that a list is sorted by.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sort {
    /// Position among all columns of the table.
    pub column: usize,
    sql: &'static str,
    pub is_descending: bool,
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
    pub(super) sort: Option<Sort>,
    values: Vec<(String, String)>,
    conditions: Vec<String>,
    parameters: Vec<Parameter>,
    named: Vec<(&'static str, Parameter)>,
}

impl Selection {
    /// One page of all rows, for a method: it has a request in place of an address. `sort` is an SQL expression, and whether the order is descending.
    #[must_use]
    pub fn sorted_page(sort: (&'static str, bool), size: usize, page_token: String) -> Self {
        let (values, conditions, parameters) = (Vec::new(), Vec::new(), Vec::new());
        let sort = Some(Sort { column: 0, sql: sort.0, is_descending: sort.1 });
        Self { view: "", page_token, size, export: None, sort, values, conditions, parameters, named: Vec::new() }
    }

    pub(super) fn read(
        list: &List,
        filters: &[Filter<'_>],
        columns: &[Column<'_>],
        query: &Form,
        locale: &Locale,
    ) -> Result<Self, Reject> {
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
            named: Vec::new(),
        };
        selection.add(condition, Parameter::Text(None));
        for (field, condition) in filters {
            let value = query.get(field.name).trim();
            if value.is_empty() {
                continue;
            }
            field.check_in(value, locale)?;
            let parameter = match field.kind {
                Kind::Search => Parameter::Text(containing(value)),
                Kind::Number { .. } => Parameter::Integer(value.parse().unwrap_or(0)),
                Kind::Date => Parameter::Integer(BusinessDate::parse(value)?.days()),
                _ => Parameter::Text(Some(value.to_owned())),
            };
            selection.add(condition, parameter);
            selection.values.push((field.name.to_owned(), value.to_owned()));
        }
        Ok(selection)
    }

    /// The checked value of a filter; empty when it is not set.
    #[must_use]
    pub fn get(&self, filter: &Field<'_>) -> &str {
        self.values.iter().find(|(name, _)| *name == filter.name).map_or("", |(_, value)| value)
    }

    /// The text that [`Column::sort`] gave the sorted column, and whether the order is descending. For sources that sort by themselves.
    #[must_use]
    pub fn sort(&self) -> Option<(&'static str, bool)> {
        self.sort.map(|sort| (sort.sql, sort.is_descending))
    }

    /// Gives a value to a name in braces, such as `{today}`, wherever it stands in the list's SQL.
    #[must_use]
    pub fn bind(mut self, name: &'static str, value: &dyn ToValue) -> Self {
        self.named.push((name, Parameter::of(value)));
        self
    }

    /// Adds a condition of the page's own, in which `?` stands for the value.
    #[must_use]
    pub fn and(mut self, condition: &'static str, value: &dyn ToValue) -> Self {
        self.add(condition, Parameter::of(value));
        self
    }

    /// Keeps the rows whose record in a search index matches a filter's text, if the filter is set. `column` has the record's key, and names its
    /// table: `price.item`.
    pub fn matching(
        mut self,
        connection: &Connection,
        filter: &Field<'_>,
        index: Index,
        column: &'static str,
    ) -> Result<Self, StoreError> {
        let text = self.get(filter).to_owned();
        if !text.is_empty() {
            for (condition, value) in index.conditions(connection, column, &text)? {
                self.add(&condition, Parameter::Text(Some(value)));
            }
        }
        Ok(self)
    }

    fn add(&mut self, condition: &str, parameter: Parameter) {
        if condition.contains('?') {
            self.parameters.push(parameter);
        }
        if !condition.is_empty() {
            self.conditions.push(condition.replace('?', &format!("?{}", self.parameters.len())));
        }
    }

    /// Loads a batch from a table or join. `key` has the columns that identify a stored row; they are also the default order. `read` makes
    /// any number of the list's rows from a stored row.
    ///
    /// `from` may be a grouping subquery with `{where}` in it: `(SELECT item, sum(net) AS net FROM sale {where} GROUP BY item) AS sums`. Conditions
    /// then apply there, before the grouping, unless they begin with `HAVING`.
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

    /// Adds up all matching rows of `from`. `sums` is a list such as `sum(net) AS net`. `per` has the columns that must not be mixed, such as
    /// `currency`; it may be empty.
    ///
    /// # Errors
    /// A fault.
    pub fn totals<R>(
        &self,
        connection: &Connection,
        from: &'static str,
        sums: &'static str,
        per: &'static str,
        read: impl FnMut(&Row<'_>) -> Result<R, StoreError>,
    ) -> Result<Vec<R>, StoreError> {
        let (columns, tail) = if per.is_empty() {
            (sums.to_owned(), "HAVING count(*) > 0".to_owned())
        } else {
            (format!("{per}, {sums}"), format!("GROUP BY {per} ORDER BY {per}"))
        };
        let (sql, parameters) = self.statement(&columns, from, None, &tail);
        connection.all_with(&sql, &parameters, read)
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
            self.sort().map_or((None, false), |(sql, is_descending)| (Some(sql), is_descending));
        let order: Vec<&str> =
            sorted.into_iter().chain(key.iter().copied().filter(|part| Some(*part) != sorted)).collect();
        let kind = format!("{} {is_descending}", order.join(" "));
        let mut after = after(&kind, &self.page_token, order.len())?;
        if self.export.is_some() && after.is_empty() {
            let (sql, parameters) = self.statement("1", from, None, &format!("LIMIT 1 OFFSET {MAX_ROWS}"));
            if connection.exists(&sql, &parameters)? {
                return Err(texts::too_many_rows().into());
            }
        }
        let names: Vec<String> = (0..order.len()).map(|at| format!("list_key_{at}")).collect();
        let keys: Vec<String> = order.iter().zip(&names).map(|(sql, name)| format!("{sql} AS {name}")).collect();
        let direction = if is_descending { " DESC" } else { "" };
        let tail = format!("ORDER BY {}{direction} LIMIT {}", order.join(&format!("{direction}, ")), self.size + 1);
        let columns = format!("*, {}", keys.join(", "));
        let beyond = format!("({}) {}", order.join(", "), if is_descending { "<" } else { ">" });
        let mut taken = 0;
        // `take` may leave rows out, so one query may not fill the page.
        loop {
            let start = (!after.is_empty()).then_some((beyond.as_str(), after.as_slice()));
            let (sql, parameters) = self.statement(&columns, from, start, &tail);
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

    /// A query for the matching rows, with its parameters. `start` has the left side of a comparison, and the key after which rows begin.
    fn statement<'a>(
        &'a self,
        columns: &str,
        from: &str,
        start: Option<(&str, &'a [Parameter])>,
        tail: &str,
    ) -> (String, Vec<&'a dyn ToValue>) {
        let mut parameters: Vec<&'a dyn ToValue> = Vec::new();
        let mut place = |parameter: &'a Parameter| {
            parameters.push(parameter);
            format!("?{}", parameters.len())
        };
        // Conditions have the numbers of these parameters already.
        for parameter in &self.parameters {
            place(parameter);
        }
        let (mut inner, mut outer) = (Vec::new(), Vec::new());
        for condition in &self.conditions {
            match condition.strip_prefix(HAVING) {
                None if from.contains(INNER_WHERE) => inner.push(format!("({condition})")),
                on_sums => outer.push(format!("({})", on_sums.unwrap_or(condition))),
            }
        }
        if let Some((beyond, key)) = start {
            let places: Vec<String> = key.iter().map(&mut place).collect();
            outer.push(format!("{beyond} ({})", places.join(", ")));
        }
        let clause =
            |all: &[String]| if all.is_empty() { String::new() } else { format!("WHERE {}", all.join(" AND ")) };
        let mut sql =
            format!("SELECT {columns} FROM {} {} {tail}", from.replace(INNER_WHERE, &clause(&inner)), clause(&outer));
        for (name, value) in &self.named {
            let marker = format!("{{{name}}}");
            if sql.contains(&marker) {
                sql = sql.replace(&marker, &place(value));
            }
        }
        (sql, parameters)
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
pub(super) fn sort(columns: &[Column<'_>], text: &str) -> Result<Option<Sort>, Reject> {
    let (name, is_descending) = text.strip_prefix('-').map_or((text, false), |name| (name, true));
    let sortable = || columns.iter().filter_map(|column| column.name.zip(column.sort_sql));
    let mut named = columns.iter().enumerate().filter(|(_, column)| column.name == Some(name));
    match named.find_map(|(at, column)| Some((at, column.sort_sql?))) {
        Some((column, sql)) => Ok(Some(Sort { column, sql, is_descending })),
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

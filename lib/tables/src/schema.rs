//! Matches the headings of other systems' tables to our fields.
//!
//! Unknown columns are passed over, and named in a note. A near miss of a field that the file lacks is refused, because passing it over would drop
//! values that the user meant to import. So is a column that changes the meaning of rows (see [`Qualifier`]).
//!
//! Must not know: the fields of any particular table.

use stockmesh_types::Currency;

use crate::date::DateOrder;
use crate::fault::{Fault, Faults};
use crate::grid::Grid;
use crate::heading::plain;
use crate::near::is_typo;
use crate::qualifier::{self, Qualifier};
use crate::table::{Columns, Opened, Table};

/// Content of a column. Numbers and days reveal the file's notation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    Text,
    Number,
    Day,
}

/// A field of a table, and its headings. Lists of headings are separated by `|`, and compared by letters and digits only, ignoring case.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    name: &'static str,
    aliases: &'static str,
    fallbacks: &'static str,
    near_misses: &'static str,
    vague: &'static str,
    qualifiers: &'static [Qualifier],
    names_totals: bool,
    /// Fields of one group give the same value in different ways.
    group: &'static str,
    pub(crate) content: Content,
    is_required: bool,
}

impl Field {
    const fn new(name: &'static str, aliases: &'static str, content: Content) -> Self {
        Self {
            name,
            aliases,
            fallbacks: "",
            near_misses: "",
            vague: "",
            qualifiers: &[],
            names_totals: false,
            group: name,
            content,
            is_required: false,
        }
    }

    /// A field of text, codes or words.
    #[must_use]
    pub const fn text(name: &'static str, aliases: &'static str) -> Self {
        Self::new(name, aliases, Content::Text)
    }

    /// A field of numbers or amounts.
    #[must_use]
    pub const fn number(name: &'static str, aliases: &'static str) -> Self {
        Self::new(name, aliases, Content::Number)
    }

    /// A field of dates.
    #[must_use]
    pub const fn day(name: &'static str, aliases: &'static str) -> Self {
        Self::new(name, aliases, Content::Day)
    }

    /// Makes the column required.
    #[must_use]
    pub const fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Sets headings that count only if the file has neither the name nor an alias. Earlier ones win.
    #[must_use]
    pub const fn or_else(self, fallbacks: &'static str) -> Self {
        Self { fallbacks, ..self }
    }

    /// Sets headings that probably mean this field. They are refused until the user says so.
    #[must_use]
    pub const fn near(self, near_misses: &'static str) -> Self {
        Self { near_misses, ..self }
    }

    /// Sets those of the name and the aliases that yield to the others: beside `SKU`, `Item` holds a name.
    #[must_use]
    pub const fn vague(self, vague: &'static str) -> Self {
        Self { vague, ..self }
    }

    /// Sets the kinds of column that change the meaning of this one. A file that has both is refused unless both are read.
    #[must_use]
    pub const fn qualified_by(self, qualifiers: &'static [Qualifier]) -> Self {
        Self { qualifiers, ..self }
    }

    /// Declares that `Total` in this column is no code, but marks a row of totals.
    #[must_use]
    pub const fn naming_totals(self) -> Self {
        Self { names_totals: true, ..self }
    }

    /// Whether a heading yields to the field's others.
    #[must_use]
    pub fn is_vague(&self, heading: &str) -> bool {
        listed(self.vague).any(|vague| vague == plain(heading))
    }

    /// Declares the field an alternative to `other`: if the file has either, it lacks neither.
    #[must_use]
    pub const fn instead_of(self, other: &'static str) -> Self {
        Self { group: other, ..self }
    }

    /// Our name, by which rows are read.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The name and the aliases, normalised.
    fn names(&self) -> Vec<String> {
        std::iter::once(plain(self.name)).chain(listed(self.aliases)).collect()
    }

    /// The name, the aliases and the fallbacks in this order, as letters and digits in lower case.
    #[must_use]
    pub fn headings(&self) -> Vec<String> {
        self.names().into_iter().chain(listed(self.fallbacks)).collect()
    }

    /// Whether a heading is among [`Self::headings`], and not marked as a note.
    #[must_use]
    pub fn has_heading(&self, heading: &str) -> bool {
        !heading.starts_with('#') && self.headings().contains(&plain(heading))
    }

    /// Whether a heading is the field's name or an alias.
    #[must_use]
    pub fn is_called(&self, heading: &str) -> bool {
        self.names().contains(&plain(heading))
    }

    /// Whether a heading is `qualifier`, alone or beside a heading of this field: `Leeds`, `Qty Leeds`, `Leeds stock`.
    #[must_use]
    pub fn is_qualified_by(&self, heading: &str, qualifier: &str) -> bool {
        let (heading, qualifier) = (plain(heading), plain(qualifier));
        let is_ours = |rest: &str| {
            rest.is_empty() || self.names().into_iter().chain(listed(self.fallbacks)).any(|one| one == rest)
        };
        let rests = [heading.strip_prefix(&qualifier), heading.strip_suffix(&qualifier)];
        !qualifier.is_empty() && rests.into_iter().flatten().any(is_ours)
    }

    fn is_near(&self, heading: &str) -> bool {
        let whole = plain(heading);
        let before_bracket = plain(heading.split(['(', '[']).next().unwrap_or_default());
        let names = self.names();
        names.iter().any(|name| is_typo(&whole, name))
            || names.into_iter().chain(listed(self.near_misses)).any(|name| name == before_bracket)
    }
}

fn listed(headings: &str) -> impl Iterator<Item = String> {
    headings.split('|').map(plain).filter(|heading| !heading.is_empty())
}

/// The user's choices for reading a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Choices {
    /// Fields, each with the heading of its column.
    pub columns: Vec<(String, String)>,
    /// Order of day and month, where no date reveals it.
    pub dates: Option<DateOrder>,
    /// Takes the first of two columns for one field, and goes on without a chosen column. Both become [`Matched::warnings`] instead of faults,
    /// and so does an unread column that changes the meaning of rows.
    pub is_lenient: bool,
}

/// A table whose rows are read by the names of its fields.
#[derive(Clone, Debug)]
pub struct Matched {
    /// The table.
    pub table: Table,
    /// Fields that the file has, each with its heading.
    pub columns: Vec<(&'static str, String)>,
    /// Claimed columns: the name by which rows read each, and its heading.
    pub claimed: Vec<(String, String)>,
    /// Headings of the columns that are not read.
    pub passed_over: Vec<String>,
    /// Doubts that a person should look at.
    pub warnings: Vec<Fault>,
}

impl Matched {
    /// The file's heading for a field.
    #[must_use]
    pub fn heading_of(&self, field: &str) -> Option<&str> {
        self.columns.iter().find(|(name, _)| *name == field).map(|(_, heading)| heading.as_str())
    }

    /// Notes for people on the reading of the file.
    #[must_use]
    pub fn notes(&self) -> Vec<String> {
        let renamed = self.columns.iter().filter(|(name, heading)| plain(name) != plain(heading));
        let renamed: Vec<String> = renamed.map(|(name, heading)| format!("{heading} as {name}")).collect();
        let lists = [("columns read", &renamed), ("columns passed over", &self.passed_over)];
        let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
        let lists = lists.map(|(title, list)| format!("{title}: {}", list.join(", ")));
        lists.chain(self.table.notes().iter().cloned()).chain(self.warnings.iter().map(Fault::to_string)).collect()
    }
}

/// A field, with the headings that count for one file.
#[derive(Clone, Debug)]
struct FieldHeadings {
    field: Field,
    names: Vec<String>,
    fallbacks: Vec<String>,
    /// The heading that the user chose.
    chosen: Option<String>,
}

impl FieldHeadings {
    fn precise_names(&self) -> Vec<String> {
        self.names.iter().filter(|name| !self.field.is_vague(name)).cloned().collect()
    }
}

/// The fields of a kind of table.
#[derive(Clone, Debug)]
pub struct Schema {
    wanted: Vec<FieldHeadings>,
    dates: Option<DateOrder>,
    is_lenient: bool,
    notes_qualifiers: bool,
}

/// The cells of a heading row, while they are given to fields.
struct Headings<'a> {
    texts: Vec<&'a str>,
    /// Normalised text of each cell that is still free.
    free: Vec<Option<String>>,
}

impl Headings<'_> {
    fn find(&self, names: &[String]) -> Option<usize> {
        self.free.iter().position(|cell| cell.as_ref().is_some_and(|cell| names.contains(cell)))
    }

    fn take(&mut self, names: &[String]) -> Option<usize> {
        let at = self.find(names)?;
        self.free[at] = None;
        Some(at)
    }

    fn left(&self) -> impl Iterator<Item = usize> {
        (0..self.free.len()).filter(|at| self.free[*at].is_some())
    }
}

impl Schema {
    /// Applies the user's choices to a list of fields.
    ///
    /// # Errors
    /// A choice names no field.
    pub fn new(fields: &[Field], choices: &Choices) -> Result<Self, Fault> {
        let wanted = |field: &Field| FieldHeadings {
            field: *field,
            names: field.names(),
            fallbacks: listed(field.fallbacks).collect(),
            chosen: None,
        };
        let mut wanted: Vec<FieldHeadings> = fields.iter().map(wanted).collect();
        for (name, heading) in &choices.columns {
            let Some(one) = wanted.iter_mut().find(|one| one.field.is_called(name)) else {
                let all: Vec<&str> = fields.iter().map(Field::name).collect();
                return Err(Fault::file(format!("there is no field {name:?}: there are {}", all.join(", "))));
            };
            (one.names, one.fallbacks, one.chosen) = (listed(heading).collect(), Vec::new(), Some(heading.clone()));
        }
        Ok(Self { wanted, dates: choices.dates, is_lenient: choices.is_lenient, notes_qualifiers: choices.is_lenient })
    }

    fn change(mut self, fields: &[&str], change: impl FnMut(&mut FieldHeadings)) -> Self {
        self.wanted.iter_mut().filter(|one| fields.contains(&one.field.name)).for_each(change);
        self
    }

    /// Makes these columns required.
    #[must_use]
    pub fn requiring(self, fields: &[&str]) -> Self {
        self.change(fields, |one| one.field.is_required = true)
    }

    /// Passes over the columns of these fields. Rows read them as empty.
    #[must_use]
    pub fn ignoring(self, fields: &[&str]) -> Self {
        self.change(fields, |one| {
            (one.names, one.fallbacks, one.chosen, one.field.is_required) = (Vec::new(), Vec::new(), None, false);
        })
    }

    /// Makes warnings of unread columns that change the meaning of rows, for a format that always has some.
    #[must_use]
    pub fn noting_qualifiers(self) -> Self {
        Self { notes_qualifiers: true, ..self }
    }

    /// Also accepts the headings of these fields with the currency's code behind them: `Price (GBP)`.
    #[must_use]
    pub fn in_currency(self, fields: &[&str], currency: Currency) -> Self {
        let code = plain(currency.code());
        self.change(fields, |one| one.fallbacks.extend(one.names.iter().map(|name| format!("{name}{code}"))))
    }

    /// Calls `work` with the columns by which the heading row is found.
    fn locate<T>(&self, work: impl FnOnce(&Columns<'_>) -> T) -> T {
        let joined = |is_required: bool| -> Vec<String> {
            let such = self.wanted.iter().filter(|one| one.field.is_required == is_required && !one.names.is_empty());
            such.map(|one| [one.names.as_slice(), one.fallbacks.as_slice()].concat().join("|")).collect()
        };
        let (needed, optional) = (joined(true), joined(false));
        let needed: Vec<&str> = needed.iter().map(String::as_str).collect();
        let optional: Vec<&str> = optional.iter().map(String::as_str).collect();
        work(&Columns { needed: &needed, optional: &optional, numbers: &[], dates: &[] })
    }

    /// Whether a file has every required column.
    #[must_use]
    pub fn fits(&self, opened: &Opened) -> bool {
        self.locate(|columns| columns.fit(opened))
    }

    /// Reads a file's table.
    ///
    /// # Errors
    /// Every fault of the heading: missing columns, near misses, two columns for one field.
    pub fn read(&self, opened: Opened) -> Result<Matched, Faults> {
        self.read_claiming(opened, &|_| false, &[])
    }

    /// Like [`Self::read`], but first takes every column whose heading `claims` accepts, as a column of numbers. If there is one, the
    /// fields `replaced` are ignored.
    ///
    /// # Errors
    /// Every fault of the heading.
    pub fn read_claiming(
        &self,
        opened: Opened,
        claims: &dyn Fn(&str) -> bool,
        replaced: &[&str],
    ) -> Result<Matched, Faults> {
        let reduced = self.clone().ignoring(replaced);
        let locator = if replaced.is_empty() || self.fits(&opened) { self } else { &reduced };
        let grid = locator.locate(|columns| columns.grid_of(opened))?;
        let Some(row) = locator.locate(|columns| columns.heading_row(&grid).or_else(|| columns.likeliest_row(&grid)))
        else {
            return Err(self.no_heading(&grid).into());
        };
        let texts: Vec<&str> = grid.row(row).collect();
        // `#` marks notes.
        let free = texts.iter().map(|text| (!text.is_empty() && !text.starts_with('#')).then(|| plain(text))).collect();
        let mut headings = Headings { texts, free };
        let claimed: Vec<usize> = headings.left().filter(|at| claims(headings.texts[*at])).collect();
        claimed.iter().for_each(|at| headings.free[*at] = None);
        let schema = if claimed.is_empty() { self } else { &reduced };
        let places = schema.assign(&mut headings);
        let fault = |message: String| Fault::line(grid.line(row), message);
        let mut faults: Vec<Fault> = schema.mistakes(&headings, &places).into_iter().map(fault).collect();
        let mut warnings: Vec<Fault> = schema.doubts(&headings, &places).into_iter().map(fault).collect();
        if !self.is_lenient {
            faults.append(&mut warnings);
        }
        let present = || self.wanted.iter().zip(&places).filter_map(|(one, at)| Some((one.field, (*at)?)));
        let qualifiers = present().flat_map(|(field, _)| field.qualifiers).chain(Qualifier::OF_ROWS);
        let qualifiers: Vec<Qualifier> = qualifiers.copied().collect();
        let questions = headings.left().filter_map(|at| qualifier::question(&grid, row, at, &qualifiers));
        let asked = if self.notes_qualifiers { &mut warnings } else { &mut faults };
        asked.extend(questions);
        if !faults.is_empty() {
            return Err(Faults(faults));
        }
        let text = |at: usize| headings.texts[at].to_owned();
        let fields = || self.wanted.iter().map(|one| one.field).zip(places.iter().copied());
        let columns = fields().filter_map(|(field, at)| Some((field.name, text(at?)))).collect();
        let mut passed_over: Vec<String> = headings.left().map(text).collect();
        let has_values = |at: &usize| (row + 1..grid.len()).any(|below| !grid.cell(below, *at).is_empty());
        let nameless = (0..headings.texts.len()).filter(|at| headings.texts[*at].is_empty()).filter(has_values);
        passed_over.extend(nameless.map(|at| format!("column {} (no heading)", at + 1)));
        let bound = fields().map(|(field, at)| (field.name.to_owned(), at, field.content));
        let bound = bound.chain(claimed.iter().map(|at| (at.to_string(), Some(*at), Content::Number))).collect();
        let claimed = claimed.iter().map(|at| (at.to_string(), text(*at))).collect();
        let mut table = Table::of_fields(grid, row, bound);
        present().filter(|(field, _)| field.names_totals).for_each(|(_, at)| table.drop_totals(at));
        let table = match self.dates {
            Some(order) => table.usually(order),
            None => table,
        };
        Ok(Matched { table, columns, claimed, passed_over, warnings })
    }

    fn no_heading(&self, grid: &Grid) -> Fault {
        let required = self.wanted.iter().filter(|one| one.field.is_required);
        let like: Vec<&str> = required.map(|one| one.chosen.as_deref().unwrap_or(one.field.name)).collect();
        let line = if grid.len() > 0 { grid.line(0) } else { 1 };
        Fault::line(line, format!("no line names the columns: the first must be like {}", like.join(",")))
    }

    /// The cell of each field. The user's choices come first, then names and aliases, then fallbacks.
    fn assign(&self, headings: &mut Headings<'_>) -> Vec<Option<usize>> {
        let mut places = vec![None; self.wanted.len()];
        for is_chosen in [true, false] {
            for (one, place) in self.wanted.iter().zip(&mut places) {
                if one.chosen.is_some() == is_chosen {
                    *place = headings.take(&one.precise_names()).or_else(|| headings.take(&one.names));
                }
            }
        }
        for (one, place) in self.wanted.iter().zip(&mut places).filter(|(_, place)| place.is_none()) {
            *place = one.fallbacks.iter().find_map(|name| headings.take(std::slice::from_ref(name)));
        }
        places
    }

    /// Required columns that are missing, and near misses.
    fn mistakes(&self, headings: &Headings<'_>, places: &[Option<usize>]) -> Vec<String> {
        let fields = || self.wanted.iter().zip(places);
        let has_group = |group: &str| fields().any(|(one, place)| place.is_some() && one.field.group == group);
        let absent = fields().filter(|(one, place)| place.is_none() && !one.names.is_empty()).map(|(one, _)| one);
        let mut mistakes = Vec::new();
        let mut suspects: Vec<&str> = headings.left().map(|at| headings.texts[at]).collect();
        for FieldHeadings { field, chosen, .. } in absent {
            let name = field.name;
            let near = suspects.iter().position(|heading| field.is_near(heading));
            match near.filter(|_| chosen.is_none() && !has_group(field.group)) {
                Some(at) => mistakes.push(format!(
                    "column {:?} is not known, and looks like {name}: call it {name}, or put # before its name to pass it over",
                    suspects.remove(at)
                )),
                None if field.is_required => {
                    let name = chosen.as_deref().unwrap_or(name);
                    mistakes.push(format!("column {name} is missing: this line must name it"));
                }
                None => {}
            }
        }
        mistakes
    }

    /// Second columns for a field that decides what is booked, and optional columns that were chosen but are missing.
    fn doubts(&self, headings: &Headings<'_>, places: &[Option<usize>]) -> Vec<String> {
        let doubt = |(one, place): (&FieldHeadings, &Option<usize>)| {
            let Field { name, content, is_required, .. } = one.field;
            let Some(first) = place.map(|at| headings.texts[at]) else {
                let chosen = one.chosen.as_ref().filter(|_| !is_required)?;
                return Some(format!("column {chosen} is missing: this line must name it"));
            };
            let rivals = if one.field.is_vague(first) { one.names.clone() } else { one.precise_names() };
            let second = headings.texts[headings.find(&rivals)?];
            let matters = is_required || content != Content::Text || plain(first) == plain(second);
            matters.then(|| {
                format!("columns {first:?} and {second:?} can both be {name}: put # before the other one's name")
            })
        };
        self.wanted.iter().zip(places).filter_map(doubt).collect()
    }
}

//! Helpers for the document commands: request ids, lines, pages.

pub(super) use stockmesh_service::request::Once as RequestId;
use stockmesh_types::Currency;

use super::CliError;
use super::order_file::minor_of;

/// `[N:]ITEM=UNITS[@AMOUNT]`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub(super) line: u32,
    pub(super) item: String,
    pub(super) quantity: i64,
    pub(super) amount: Option<String>,
}

/// Parses the nth line given on the command line, counted from 0. A line without a number is numbered by its position.
pub(super) fn line_of(text: &str, n: usize) -> Result<Line, CliError> {
    let wrong =
        || CliError::usage(format!("line {text:?} is not of the form [NUMBER:]ITEM=UNITS[@AMOUNT], like 1:MUG-1=24"));
    let (line, rest) = match text.split_once(':') {
        Some((number, rest)) => (number.parse().map_err(|_| wrong())?, rest),
        None => (u32::try_from(n + 1).map_err(|_| wrong())?, text),
    };
    let (item, rest) = rest.rsplit_once('=').ok_or_else(wrong)?;
    let (units, amount) = rest.split_once('@').map_or((rest, None), |(units, amount)| (units, Some(amount)));
    let quantity = units.parse().map_err(|_| wrong())?;
    if item.is_empty() {
        return Err(wrong());
    }
    Ok(Line { line, item: item.to_owned(), quantity, amount: amount.map(str::to_owned) })
}

/// Converts major units to minor units, exactly.
pub(super) fn minor(amount: &str, currency: &str) -> Result<i64, CliError> {
    minor_of(amount, Currency::entered(currency).map_err(CliError::usage)?)
}

/// Fetches pages until there are enough records or the list ends.
pub(super) async fn gather<T>(
    limit: usize,
    mut page: impl AsyncFnMut(i32, String) -> Result<(Vec<T>, String), CliError>,
) -> Result<Vec<T>, CliError> {
    let (mut all, mut token) = (Vec::new(), String::new());
    loop {
        let (records, next) = page(1_000, token).await?;
        all.extend(records);
        token = next;
        if token.is_empty() || all.len() >= limit {
            all.truncate(limit);
            return Ok(all);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_and_amounts_are_read_exactly() {
        let line = |line, item: &str, quantity, amount: Option<&str>| Line {
            line,
            item: item.into(),
            quantity,
            amount: amount.map(Into::into),
        };
        let cases = [
            ("MUG-1=24@48.00", line(3, "MUG-1", 24, Some("48.00"))),
            ("7:MUG-1=0", line(7, "MUG-1", 0, None)),
            ("MUG-1=1@0.5/each", line(3, "MUG-1", 1, Some("0.5/each"))),
        ];
        for (text, expected) in cases {
            assert_eq!(line_of(text, 2).unwrap(), expected, "{text}");
        }
        assert_eq!(minor("12", "JPY").unwrap(), 12);
        assert_eq!(minor("1.234", "KWD").unwrap(), 1_234);
        for wrong in ["MUG-1", "=3", "MUG-1=x", "x:MUG-1=1"] {
            assert!(line_of(wrong, 0).is_err(), "{wrong}");
        }
    }
}

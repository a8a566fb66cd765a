//! MT940 (SWIFT). Fields begin with a tag like `:61:`. Amounts have decimal commas (`D9,`) and the marks `C`, `D`, `RC` and `RD`. Text may be wrapped
//! anywhere.

use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{BusinessDate, Currency};

use super::{Entry, Statement, TEST_STATEMENT, joined, unbalanced};
use crate::amount::minor_with_comma;
use crate::{Content, Understood};

/// Length at which banks wrap text. A shorter line ends at a word boundary.
const WRAPPED: usize = 64;

/// Placeholders that mean "no reference" or "see the text".
const NO_REFERENCE: [&str; 6] = ["NONREF", "EREF", "PREF", "MREF", "NOTPROVIDED", "KREF+"];

/// Fields that may follow a text field. Any other apparent tag there is text that was wrapped before a colon.
const BEHIND_TEXT: [&str; 10] = ["20", "60F", "60M", "61", "62F", "62M", "64", "65", "86", "NS"];

/// A field, with the lines of its text.
struct Field<'a> {
    line: u64,
    tag: &'a str,
    text: Vec<&'a str>,
}

/// Tag and text of a line that begins a field. `:NS:` is the text of an entry at banks that use no `:86:`.
fn begins(line: &str) -> Option<(&str, &str)> {
    let (tag, text) = line.strip_prefix(':')?.split_once(':')?;
    let (digits, letter) = tag.split_at_checked(2)?;
    let is_number = digits.bytes().all(|byte| byte.is_ascii_digit()) && matches!(letter.as_bytes(), [] | [b'A'..=b'Z']);
    (is_number || tag == "NS").then_some((tag, text))
}

/// Lines of a text, which may end in carriage returns alone.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.split(if text.contains('\n') { '\n' } else { '\r' })
}

fn has_field(text: &str, tags: &[&str]) -> bool {
    lines(text).any(|line| begins(line.trim()).is_some_and(|(tag, _)| tags.contains(&tag)))
}

/// Whether a text has the opening balance of an MT940 statement, or the floor limit of the related MT942.
pub(crate) fn is_mt940(text: &str) -> bool {
    has_field(text, &["60F", "60M", "34F"])
}

/// Splits a text into messages and their fields. Lines between messages are ignored.
///
/// # Errors
/// A balance or an entry lies outside any message.
fn messages(text: &str) -> Result<Vec<Vec<Field<'_>>>, Fault> {
    let mut messages: Vec<Vec<Field<'_>>> = Vec::new();
    let (mut is_over, mut is_closed) = (true, false);
    for (line, number) in lines(text).zip(1..) {
        let line = line.trim_matches(char::is_control).trim_end();
        let in_text =
            !is_over && messages.last().and_then(|fields| fields.last()).is_some_and(|field| field.tag == "86");
        match begins(line).filter(|(tag, _)| !in_text || BEHIND_TEXT.contains(tag)) {
            Some(("20", text)) => {
                messages.push(vec![Field { line: number, tag: "20", text: vec![text] }]);
                (is_over, is_closed) = (false, false);
            }
            Some((tag, text)) if !is_over => {
                is_closed |= tag.starts_with("62");
                messages.last_mut().into_iter().for_each(|fields| {
                    fields.push(Field { line: number, tag, text: vec![text] });
                });
            }
            Some(("60F" | "60M" | "61", _)) => {
                return Err(Fault::line(number, "it belongs to no statement, which begins with :20:"));
            }
            // Before the closing balance, a dash is text that was wrapped there.
            None if line.starts_with("-}") || (is_closed && line.starts_with('-')) => is_over = true,
            None if !is_over && !line.is_empty() => {
                let field = messages.last_mut().and_then(|fields| fields.last_mut());
                field.into_iter().for_each(|field| field.text.push(line));
            }
            _ => {}
        }
    }
    Ok(messages)
}

/// Reads the statements of a file.
pub(crate) fn mt940(text: &str) -> Result<Understood, Faults> {
    if !has_field(text, &["60F", "60M"]) {
        let why = "it is MT942, a report within the day, which has no balances: ask the bank for statements in MT940";
        return Err(Fault::file(why).into());
    }
    if let Some((_, line)) = lines(text).zip(1..).find(|(line, _)| line.contains("{TNG:")) {
        return Err(Fault::line(line, format!("{TEST_STATEMENT} (trailer TNG)")).into());
    }
    let (mut statements, mut faults) = (Vec::new(), Vec::new());
    for message in messages(text)? {
        match statement(&message) {
            Ok(statement) => statements.push(statement),
            Err(fault) => faults.push(fault),
        }
    }
    if !faults.is_empty() {
        return Err(Faults(faults));
    }
    if statements.is_empty() {
        return Err(Fault::file("it is a part of an MT940 statement, which begins with :20:").into());
    }
    Ok(Understood::new("bank statement in MT940", Content::Statements(joined(statements)?)))
}

/// `260131` as a day.
fn day(text: &str) -> Option<BusinessDate> {
    let digits = text.get(..6).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))?;
    BusinessDate::parse(&format!("20{}-{}-{}", &digits[..2], &digits[2..4], &digits[4..])).ok()
}

/// Parses a value date. Banks that count thirty days in every month end February on the thirtieth.
fn value_day(text: &str) -> Option<BusinessDate> {
    let last = || {
        let year = text.get(..2).filter(|_| matches!(text.get(2..6), Some("0229" | "0230")))?;
        day(&format!("{year}0229")).or_else(|| day(&format!("{year}0228")))
    };
    day(text).or_else(last)
}

/// Splits off a credit or debit mark. Returns its sign and the remaining text.
fn signed(text: &str) -> Option<(i64, &str)> {
    let marks = [("RC", -1), ("RD", 1), ("C", 1), ("D", -1)];
    marks.into_iter().find_map(|(mark, sign)| Some((sign, text.strip_prefix(mark)?)))
}

/// `C260131EUR1000,00`: day, currency, minor units.
fn balance(field: &Field<'_>) -> Result<(BusinessDate, Currency, i64), Fault> {
    let text = field.text.first().copied().unwrap_or_default();
    let wrong = || Fault::line(field.line, format!("{text:?} is not a balance like C260131EUR1000,00"));
    let (sign, rest) = signed(text).ok_or_else(wrong)?;
    let (date, code) = (day(rest).ok_or_else(wrong)?, rest.get(6..9).ok_or_else(wrong)?);
    let currency = Currency::entered(code).map_err(|reject| Fault::line(field.line, reject.message))?;
    let minor = minor_with_comma(&rest[9..], currency).map_err(|why| Fault::line(field.line, why))?;
    Ok((date, currency, sign * minor))
}

fn statement(fields: &[Field<'_>]) -> Result<Statement, Fault> {
    let begins = fields.first().map_or(1, |field| field.line);
    let of = |tags: [&str; 2]| fields.iter().find(|field| tags.contains(&field.tag));
    let missing = |what: &str| Fault::line(begins, format!("the statement has no {what}"));
    let (opened, currency, opening_minor) =
        balance(of(["60F", "60M"]).ok_or_else(|| missing("opening balance (:60F:)"))?)?;
    let closing = of(["62F", "62M"]).ok_or_else(|| missing("closing balance (:62F:)"))?;
    let (closed, other, closing_minor) = balance(closing)?;
    if other != currency {
        let message = format!("the closing balance is in {other}, and the opening one in {currency}");
        return Err(Fault::line(closing.line, message));
    }
    let mut entries: Vec<Entry> = Vec::new();
    for (place, field) in fields.iter().enumerate().filter(|(_, field)| field.tag == "61") {
        let entry = entry(field, currency)?;
        // Some banks begin each line of the text as a field of its own.
        let texts = fields[place + 1..].iter().take_while(|next| matches!(next.tag, "86" | "NS"));
        let parts = texts.map(|next| told(&next.text)).chain([entry.text]).filter(|part| !part.is_empty());
        entries.push(Entry { text: parts.collect::<Vec<_>>().join(" "), ..entry });
    }
    entries.retain(|entry| entry.amount_minor != 0);
    let sum = super::sum(&entries);
    if opening_minor + sum != closing_minor {
        return Err(unbalanced(closing.line, (opening_minor, sum, closing_minor), currency));
    }
    let days = || entries.iter().map(|entry| entry.date);
    let account = of(["25", "25P"]).and_then(|field| field.text.first()).map_or("", |text| text.trim());
    // Some banks put the currency behind the number.
    let account = account.strip_suffix(currency.code()).unwrap_or(account).replace(' ', "");
    let (from, to) = (days().chain([opened]).min(), days().chain([closed]).max());
    Ok(Statement {
        line: begins,
        account,
        currency,
        from: from.unwrap_or(opened),
        to: to.unwrap_or(closed),
        opening_minor: Some(opening_minor),
        entries,
    })
}

/// `2601310131D9,N192NONREF//17`: value date, booking date, mark, amount, kind, references.
fn entry(field: &Field<'_>, currency: Currency) -> Result<Entry, Fault> {
    let text = field.text.first().copied().unwrap_or_default();
    let wrong = || Fault::line(field.line, format!("{text:?} is not an entry like 2601310131D9,50NTRFNONREF"));
    let value = value_day(text).ok_or_else(wrong)?;
    // Blanks stand where the day of booking could.
    let rest = text[6..].trim_start();
    let booked = rest.get(..4).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
    let (date, rest) = match booked {
        Some(digits) => (near(value, digits).ok_or_else(wrong)?, &rest[4..]),
        None => (value, rest),
    };
    let (sign, rest) = signed(rest).ok_or_else(wrong)?;
    // The last letter of the currency may follow.
    let rest = rest.strip_prefix(|letter: char| letter.is_ascii_alphabetic()).unwrap_or(rest);
    let end = rest.find(|letter: char| !letter.is_ascii_digit() && letter != ',').unwrap_or(rest.len());
    let minor = minor_with_comma(&rest[..end], currency).map_err(|why| Fault::line(field.line, why))?;
    // A kind of four characters stands before the reference.
    let reference = rest.get(end + 4..).unwrap_or_default().split("//").next().unwrap_or_default().trim();
    let reference = if NO_REFERENCE.contains(&reference) { "" } else { reference };
    let text = field.text[1..].iter().map(|line| line.trim()).collect::<Vec<_>>().join(" ");
    Ok(Entry { line: field.line, date, amount_minor: sign * minor, reference: reference.to_owned(), text })
}

/// Resolves a month and day like `0131` to the date nearest to `value`.
fn near(value: BusinessDate, digits: &str) -> Option<BusinessDate> {
    let year = value.civil().0;
    let days = (year - 1..=year + 1)
        .filter_map(|year| BusinessDate::parse(&format!("{year:04}-{}-{}", digits.get(..2)?, digits.get(2..)?)).ok());
    days.min_by_key(|day| (day.days() - value.days()).abs())
}

/// Whether a subfield begins with a keyword, as in `SVWZ+Invoice 4711`.
fn is_named(part: &str) -> bool {
    part.len() > 4 && part.as_bytes()[4] == b'+' && part.as_bytes()[..4].iter().all(u8::is_ascii_uppercase)
}

/// Text of a field, with wrapped lines rejoined and the subfields of German banks (`?20…`) turned into plain text.
fn told(lines: &[&str]) -> String {
    let mut text = String::new();
    for line in lines {
        text.push_str(line);
        if line.chars().count() < WRAPPED {
            text.push(' ');
        }
    }
    let is_coded = text.get(..3).is_some_and(|code| code.bytes().all(|byte| byte.is_ascii_digit()));
    let mark = text.get(3..).and_then(|rest| rest.chars().next()).filter(|mark| is_coded && matches!(mark, '?' | '>'));
    if let Some(mark) = mark {
        let field = |part: &str| Some((part.get(..2)?.parse::<u32>().ok()?, part[2..].trim_end().to_owned()));
        let fields: Vec<(u32, String)> = text[3..].split(mark).filter_map(field).collect();
        let of = |is_wanted: fn(u32) -> bool| {
            let found = fields.iter().filter(|(number, _)| is_wanted(*number));
            found.flat_map(|(_, text)| [if is_named(text) { " " } else { "" }, text.as_str()]).collect::<String>()
        };
        let purpose = of(|field| matches!(field, 20..=29 | 60..=63));
        text = format!("{purpose} {} {}", of(|field| matches!(field, 32 | 33)), of(|field| field == 0));
    }
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Statement>, String> {
        match mt940(text).map_err(|faults| faults.to_string())?.content {
            Content::Statements(statements) => Ok(statements),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn entries_have_their_sign_day_and_text() {
        let text = "{1:F01BANKDEFFXXXX}{4:\n:20:X\n:25:DE12 3456 EUR\n:28C:1/1\n:60F:D251231EUR10,\n\
                    :61:2512310102CR20,5NTRFPAY-1//B7\nsupplement\n\
                    :86:166?00CREDIT?20EREF+PAY-1?21SVWZ+Invoice 47?2211 of May?32Acme?33 Ltd\n\
                    :61:260102RC1,00NTRFNONREF\n:86:plain text\nin two lines\n:61:260102RD0,50NCHGNONREF\n\
                    :62F:C260102EUR10,00\n:86:for the whole statement\n-}\n";
        let [statement]: [Statement; 1] = read(text).unwrap().try_into().unwrap();
        assert_eq!((statement.account.as_str(), statement.closing_minor()), ("DE123456", Some(1_000)));
        let of =
            |entry: &Entry| (entry.date.to_string(), entry.amount_minor, entry.reference.clone(), entry.text.clone());
        let entries: Vec<_> = statement.entries.iter().map(of).collect();
        let expected = [
            ("2026-01-02", 2_050, "PAY-1", "EREF+PAY-1 SVWZ+Invoice 4711 of May Acme Ltd CREDIT supplement"),
            ("2026-01-02", -100, "", "plain text in two lines"),
            ("2026-01-02", 50, "", ""),
        ];
        let owned = |text: &str| text.to_owned();
        let expected =
            expected.map(|(date, minor, reference, text)| (owned(date), minor, owned(reference), owned(text)));
        assert_eq!(entries, expected);
        assert_eq!([statement.from.to_string(), statement.to.to_string()], ["2025-12-31", "2026-01-02"]);
    }

    #[test]
    fn habits_of_banks_are_understood() {
        let entry = |text: &str| {
            let text = format!("\u{1}\r\n:20:X\r\n:60F:C240228EUR10,\r\n{text}\r\n:62F:C240301EUR9,\r\n-\u{3}\r\n");
            let entry = read(&text).unwrap().remove(0).entries.remove(0);
            (entry.date.to_string(), entry.text)
        };
        for (text, date, told) in [
            (":61:240228    DD1,00NMSCNONREF//", "2024-02-28", ""),
            (":61:240230D1,00NMSC\r\n:86:", "2024-02-29", ""),
            (":61:2402300301DR1,00NMSC\r\n:NS:01Rent\r\n02of May", "2024-03-01", "01Rent 02of May"),
            (":61:240301DN1,00N000NONREF\r\n:86:000>100133\r\n>20 RENT>21 MAY", "2024-03-01", "RENT MAY"),
        ] {
            assert_eq!(entry(text), (date.to_owned(), told.to_owned()), "{text}");
        }
    }

    #[test]
    fn wrong_lines_are_named() {
        let with =
            |entry: &str, closing: &str| read(&format!(":20:X\n:60F:C260101EUR1,\n:61:{entry}\n:62F:{closing}\n"));
        for (entry, closing, wrong) in [
            ("260101D1,N", "C260101EUR1,", "line 4: the statement ends at 1.00 EUR"),
            ("26011D1,N", "C260101EUR1,", "line 3: \"26011D1,N\" is not an entry like"),
            ("260101X1,N", "C260101EUR1,", "line 3: \"260101X1,N\" is not an entry like"),
            ("260101D1,005N", "C260101EUR1,", "line 3: \"1.005\" has more than 2 decimals"),
            ("260101D1,N", "C260101USD0,", "line 4: the closing balance is in USD"),
            ("260101D1,N", "260101EUR0,", "line 4: \"260101EUR0,\" is not a balance like"),
        ] {
            let told = with(entry, closing).unwrap_err();
            assert!(told.starts_with(wrong), "{told}");
        }
        assert!(read(":60F:C260101EUR1,\n").unwrap_err().contains("begins with :20:"));
        assert!(!is_mt940("date,amount\n2026-01-01,5\n"));
    }

    fn text_of(told: &str) -> String {
        let text = format!(":20:X\n:60F:C260101EUR1,\n:61:260101D1,NMSC\n{told}\n:62F:C260101EUR0,\n-\n");
        read(&text).unwrap().remove(0).entries.remove(0).text
    }

    #[test]
    fn the_text_of_an_entry_is_whole_however_it_is_wrapped() {
        for (told, expected) in [
            (":86:Mugs\n-\nblue", "Mugs - blue"),
            (":86:Mugs\n-10 percent", "Mugs -10 percent"),
            (":86:Paid at 9\n:45:10 ST-77", "Paid at 9 :45:10 ST-77"),
            ("Acme\n:86:Mugs\n:86:ST-77", "Mugs ST-77 Acme"),
        ] {
            assert_eq!(text_of(told), expected);
        }
    }

    #[test]
    fn what_stands_outside_a_statement_is_refused() {
        let first = ":20:X\n:60F:C260101EUR1,\n:62F:C260101EUR1,\n-\n";
        for more in [":61:260102D1,NMSC\n", ":60F:C260101EUR1,\n:61:260102D1,NMSC\n:62F:C260102EUR0,\n"] {
            let told = read(&format!("{first}{more}")).unwrap_err();
            assert!(told.starts_with("line 5: it belongs to no statement"), "{told}");
        }
    }

    #[test]
    fn lines_may_end_in_carriage_returns() {
        let text = ":20:X\n:60F:C260101EUR1,\n:61:260101D1,NMSC\n:86:Mugs\n:62F:C260101EUR0,\n";
        assert_eq!(read(&text.replace('\n', "\r")).unwrap(), read(text).unwrap());
    }

    #[test]
    fn a_training_message_is_refused() {
        let text = "{1:F01BANKDEF0XXXX}{4:\n:20:X\n:60F:C260101EUR1,\n:62F:C260101EUR1,\n-}{5:{CHK:0}{TNG:}}\n";
        assert!(read(text).unwrap_err().starts_with("line 5: the bank marks it as a test"));
        assert_eq!(read(&text.replace("{TNG:}", "")).unwrap().len(), 1);
    }

    #[test]
    fn a_report_within_the_day_is_refused_by_its_name() {
        let text = ":20:X\n:25:1\n:34F:EUR0,\n:13D:2601021200+0100\n:61:260102D1,NMSC\n-\n";
        let told = crate::understand(text.into(), &crate::Kept::default(), None).unwrap_err().to_string();
        assert!(told.starts_with("it is MT942"), "{told}");
    }
}

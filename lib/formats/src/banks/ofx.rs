//! OFX, versions 1 (SGML, in which values have no closing tag) and 2 (XML).
//!
//! A file states one balance, and no opening balance. If the stated balance is for the last day, the opening balance is computed from it.

use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{BusinessDate, Currency};

use super::{Entry, Statement, joined};
use crate::amount::minor;
use crate::{Content, Understood};

/// Statements of accounts and of cards.
const STATEMENTS: [&str; 2] = ["STMTRS", "CCSTMTRS"];

/// An element and the text that follows it.
struct Tag<'a> {
    line: u64,
    name: &'a str,
    value: String,
}

fn tags(text: &str) -> impl Iterator<Item = Tag<'_>> {
    let mut line = 1;
    text.split('<').filter_map(move |part| {
        let begins = line;
        line += part.bytes().filter(|byte| *byte == b'\n').count() as u64;
        let (name, value) = part.split_once('>')?;
        Some(Tag { line: begins, name: name.trim(), value: unescaped(value) })
    })
}

fn unescaped(value: &str) -> String {
    let plain = value.split_whitespace().collect::<Vec<_>>().join(" ");
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&nbsp;", " "), ("&apos;", "'"), ("&quot;", "\""), ("&amp;", "&")];
    entities.into_iter().fold(plain, |text, (entity, sign)| text.replace(entity, sign))
}

/// Rewrites CDATA sections as ordinary text.
fn without_cdata(text: &str) -> String {
    let mut parts = text.split("<![CDATA[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (section, rest) = part.split_once("]]>").unwrap_or((part, ""));
        plain.push_str(&section.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"));
        plain.push_str(rest);
    }
    plain
}

/// The day of `20260131120000.000[-5:EST]`.
fn day(tag: &Tag<'_>) -> Result<BusinessDate, Fault> {
    let value = &tag.value;
    let digits = value.get(..8).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
    let date = digits.map(|digits| format!("{}-{}-{}", &digits[..4], &digits[4..6], &digits[6..]));
    let date = date.and_then(|date| BusinessDate::parse(&date).ok());
    date.ok_or_else(|| Fault::line(tag.line, format!("{}: {value:?} is not a date like 20260131", tag.name)))
}

/// An entry while its elements are read.
struct Open {
    line: u64,
    date: Option<BusinessDate>,
    amount_minor: Option<i64>,
    text: String,
}

impl Open {
    fn finish(self) -> Result<Entry, Fault> {
        let missing = |name: &str| Fault::line(self.line, format!("the entry has no {name}"));
        let date = self.date.ok_or_else(|| missing("day (DTPOSTED)"))?;
        let amount_minor = self.amount_minor.ok_or_else(|| missing("amount (TRNAMT)"))?;
        Ok(Entry { line: self.line, date, amount_minor, reference: String::new(), text: self.text })
    }
}

/// A statement while its elements are read.
#[derive(Default)]
struct Draft {
    line: u64,
    currency: Option<Currency>,
    account: String,
    from: Option<BusinessDate>,
    to: Option<BusinessDate>,
    entries: Vec<Open>,
    /// Amount and day of the balance.
    balance: (Option<i64>, Option<BusinessDate>),
}

impl Draft {
    fn amount(&self, tag: &Tag<'_>) -> Result<i64, Fault> {
        let missing =
            || Fault::line(tag.line, "the statement names no currency (CURDEF): say which with --currency USD");
        // Some banks write a comma before decimals.
        let value = if tag.value.contains('.') { tag.value.clone() } else { tag.value.replace(',', ".") };
        minor(&value, self.currency.ok_or_else(missing)?).map_err(|why| Fault::line(tag.line, why))
    }

    fn finish(self) -> Result<Statement, Fault> {
        let missing = |what: &str| Fault::line(self.line, format!("the statement names no {what}"));
        let currency = self.currency.ok_or_else(|| missing("currency (CURDEF): say which with --currency USD"))?;
        let mut entries = self.entries.into_iter().map(Open::finish).collect::<Result<Vec<_>, _>>()?;
        entries.retain(|entry| entry.amount_minor != 0);
        if entries.windows(2).any(|pair| pair[0].date > pair[1].date) {
            entries.sort_by_key(|entry| entry.date);
        }
        let days = || entries.iter().map(|entry| entry.date);
        let (balance, of) = self.balance;
        // Without entries, some banks state the balance alone.
        let from = days().chain(self.from).min().or(of);
        let to = days().chain(self.to).max().or(of);
        let (from, to) = from.zip(to).ok_or_else(|| Fault::line(self.line, "the statement has no days"))?;
        // The balance of a later day has entries in it that are not here.
        let closing = balance.filter(|_| of == Some(to));
        let opening_minor = closing.map(|closing| closing - super::sum(&entries));
        let account = self.account.replace(' ', "");
        Ok(Statement { line: self.line, account, currency, from, to, opening_minor, entries })
    }
}

/// Reads the statements of a file. `currency` is the default for statements that name none.
pub(crate) fn ofx(text: &str, currency: Option<Currency>) -> Result<Understood, Faults> {
    let text = without_cdata(text);
    let mut tags: Vec<Tag<'_>> = tags(&text).collect();
    let pending = tags.iter().filter(|tag| tag.name == "STMTTRNP").count();
    // A pending entry has the same elements as a booked one.
    let mut is_pending = false;
    tags.retain(|tag| {
        is_pending = tag.name == "STMTTRNP" || (is_pending && !matches!(tag.name, "/STMTTRNP" | "/BANKTRANLISTP"));
        !is_pending
    });
    let mut statements = Vec::new();
    for (place, first) in tags.iter().enumerate().filter(|(_, tag)| STATEMENTS.contains(&tag.name)) {
        let rest = &tags[place + 1..];
        let end = rest.iter().position(|tag| STATEMENTS.contains(&tag.name.trim_start_matches('/')));
        let Some(end) = end.filter(|end| rest[*end].name.starts_with('/')) else {
            return Err(
                Fault::line(first.line, "the statement that begins here has no end: the file is cut off").into()
            );
        };
        statements.push(statement(Draft { line: first.line, currency, ..Draft::default() }, &rest[..end])?);
    }
    let of_securities = tags.iter().filter(|tag| tag.name == "INVSTMTRS").count();
    if statements.is_empty() {
        let why = match error(&tags) {
            _ if of_securities > 0 => "it is a statement of securities, which is not read".to_owned(),
            Some(error) => format!("it holds no statement, but the bank's error {error}"),
            None => "it is OFX without a statement of an account".to_owned(),
        };
        return Err(Fault::file(why).into());
    }
    let understood = Understood::new("bank statement in OFX", Content::Statements(joined(statements)?));
    let corrections = tags.iter().filter(|tag| tag.name == "CORRECTFITID").count();
    Ok(understood
        .note(of_securities, format_args!("left out, statements of securities"))
        .note(pending, format_args!("left out, not booked yet"))
        .note(positive_debits(&tags), format_args!("entries of type DEBIT with a positive amount, read as money in"))
        .note(corrections, format_args!("entries that correct an earlier one (CORRECTFITID), read as further entries")))
}

/// Counts the entries whose type contradicts their sign. By the standard, the sign decides.
fn positive_debits(tags: &[Tag<'_>]) -> usize {
    let is_debit = |tag: &Tag<'_>| tag.name == "TRNTYPE" && tag.value.eq_ignore_ascii_case("DEBIT");
    let is_positive = |tag: &Tag<'_>| {
        tag.name == "TRNAMT" && !tag.value.starts_with('-') && tag.value.contains(|digit| matches!(digit, '1'..='9'))
    };
    let entries = tags.split(|tag| tag.name == "STMTTRN");
    entries.filter(|entry| entry.iter().any(is_debit) && entry.iter().any(is_positive)).count()
}

/// Code and message of the first error that the bank reports.
fn error(tags: &[Tag<'_>]) -> Option<String> {
    let is_error = |tag: &Tag<'_>| tag.name == "SEVERITY" && tag.value == "ERROR";
    let status = tags.split(|tag| tag.name == "STATUS").find(|status| status.iter().any(is_error))?;
    let said = status.iter().filter(|tag| matches!(tag.name, "CODE" | "MESSAGE"));
    Some(said.map(|tag| tag.value.as_str()).collect::<Vec<_>>().join(": "))
}

/// Reads the elements within a statement.
fn statement(mut draft: Draft, tags: &[Tag<'_>]) -> Result<Statement, Fault> {
    let (mut in_balance, mut in_currency) = (false, false);
    for tag in tags {
        let last = draft.entries.last_mut();
        match tag.name {
            // Banks leave blank what they do not say, and write zeros for such a day.
            "CURDEF" | "BALAMT" if tag.value.is_empty() => {}
            "DTASOF" | "DTSTART" | "DTEND" if tag.value.bytes().all(|byte| byte == b'0') => {}
            "CURDEF" => {
                let currency = Currency::entered(&tag.value).map_err(|reject| Fault::line(tag.line, reject.message))?;
                draft.currency = Some(currency);
            }
            "ACCTID" if draft.account.is_empty() => draft.account.clone_from(&tag.value),
            "DTSTART" => draft.from = Some(day(tag)?),
            "DTEND" => draft.to = Some(day(tag)?),
            "LEDGERBAL" => in_balance = true,
            "/LEDGERBAL" | "AVAILBAL" => in_balance = false,
            "BALAMT" if in_balance => draft.balance.0 = Some(draft.amount(tag)?),
            "DTASOF" if in_balance => draft.balance.1 = Some(day(tag)?),
            "STMTTRN" => {
                draft.entries.push(Open { line: tag.line, date: None, amount_minor: None, text: String::new() });
            }
            "DTPOSTED" => {
                let date = day(tag)?;
                last.into_iter().for_each(|entry| entry.date = Some(date));
            }
            "TRNAMT" => {
                let amount_minor = draft.amount(tag)?;
                draft.entries.last_mut().into_iter().for_each(|entry| entry.amount_minor = Some(amount_minor));
            }
            "CURRENCY" => in_currency = true,
            "/CURRENCY" => in_currency = false,
            "CURSYM" if in_currency && draft.currency.is_some_and(|currency| currency.code() != tag.value) => {
                let message = format!("the entry is in {}, which is not the currency of its statement", tag.value);
                return Err(Fault::line(tag.line, message));
            }
            "NAME" | "MEMO" | "REFNUM" => last.into_iter().for_each(|entry| {
                // Many banks repeat the name.
                if !entry.text.contains(&tag.value) {
                    entry.text = format!("{} {}", entry.text, tag.value).trim().to_owned();
                }
            }),
            _ => {}
        }
    }
    draft.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(balance_of: &str) -> String {
        format!(
            "<?xml version=\"1.0\"?><?OFX OFXHEADER=\"200\"?>\n<OFX><STMTRS><CURDEF>EUR</CURDEF><BANKACCTFROM><ACCTID>12 3</ACCTID>\
             </BANKACCTFROM><BANKTRANLIST><DTSTART>20260101</DTSTART><DTEND>20260131</DTEND>\n<STMTTRN><DTPOSTED>20260105120000[-5:EST]\
             </DTPOSTED><TRNAMT>-6,60</TRNAMT><NAME>A &amp; B</NAME><MEMO>A &amp; B ST-77</MEMO></STMTTRN></BANKTRANLIST>\
             <LEDGERBAL><BALAMT>10.00</BALAMT><DTASOF>{balance_of}</DTASOF></LEDGERBAL></STMTRS></OFX>"
        )
    }

    fn read(text: &str) -> Statement {
        match understood(text).unwrap().content {
            Content::Statements(mut statements) => statements.remove(0),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_balance_counts_when_it_is_of_the_last_day() {
        let statement = read(&text("20260131"));
        assert_eq!((statement.account.as_str(), statement.opening_minor), ("123", Some(1_660)));
        let entry = &statement.entries[0];
        assert_eq!((entry.line, entry.amount_minor, entry.text.as_str()), (3, -660, "A & B A & B ST-77"));
        assert_eq!(read(&text("20260203")).opening_minor, None);
        let quiet = "<OFX><STMTRS><CURDEF>EUR<ACCTID>1<LEDGERBAL><BALAMT>5<DTASOF>20260131</LEDGERBAL></STMTRS></OFX>";
        assert_eq!(read(quiet).opening_minor, Some(500));
        let name = "<MEMO><![CDATA[A <1> & B]]></MEMO>";
        assert_eq!(
            read(&text("20260131").replace("<NAME>A &amp; B</NAME>", name)).entries[0].text,
            "A <1> & B A & B ST-77"
        );
    }

    #[test]
    fn an_entry_without_day_amount_or_its_currency_is_refused() {
        for (from, to, wrong) in [
            ("<DTPOSTED>20260105120000[-5:EST]", "", "line 3: the entry has no day (DTPOSTED)"),
            ("<TRNAMT>-6,60", "", "line 3: the entry has no amount (TRNAMT)"),
            ("<TRNAMT>-6,60", "<TRNAMT>$6", "line 3: \"$6\" is not a number"),
            ("<NAME>", "<CURRENCY><CURSYM>USD</CURRENCY><NAME>", "line 3: the entry is in USD, which is not"),
        ] {
            let text = text("20260131").replace(from, to);
            let told = understood(&text).unwrap_err();
            assert!(told.starts_with(wrong), "{told}");
        }
    }

    fn understood(text: &str) -> Result<Understood, String> {
        let currency = Currency::new("NZD").ok();
        crate::understand(text.into(), &crate::Kept::default(), currency).map_err(|faults| faults.to_string())
    }

    #[test]
    fn a_pending_entry_changes_no_booked_one() {
        let pending = "</BANKTRANLIST><BANKTRANLISTP><DTASOF>20260131<STMTTRNP><TRNTYPE>POS<DTTRAN>20260131<TRNAMT>-99.00\
                       <NAME>Fuel</STMTTRNP></BANKTRANLISTP>";
        let with_pending = understood(&text("20260131").replace("</BANKTRANLIST>", pending)).unwrap();
        assert_eq!(with_pending.content, understood(&text("20260131")).unwrap().content);
        assert_eq!(with_pending.notes, ["left out, not booked yet: 1"]);
    }

    #[test]
    fn marks_that_change_the_meaning_of_an_entry_are_noted() {
        let notes = |amount: &str| understood(&text("20260131").replace("<TRNAMT>-6,60", amount)).unwrap().notes;
        assert!(notes("<TRNTYPE>DEBIT<TRNAMT>-6,60").is_empty());
        assert!(notes("<TRNTYPE>DEBIT<TRNAMT>6,60")[0].starts_with("entries of type DEBIT with a positive amount"));
        assert!(notes("<CORRECTFITID>7<TRNAMT>-6,60")[0].starts_with("entries that correct an earlier one"));
    }

    #[test]
    fn what_a_bank_leaves_blank_is_not_said() {
        for (from, to) in [("<DTASOF>20260131", "<DTASOF>00000000"), ("<DTASOF>20260131", "<DTASOF>"), ("10.00", "")] {
            let statement = read(&text("20260131").replace(from, to));
            assert_eq!((statement.opening_minor, statement.sum_minor()), (None, -660), "{to}");
        }
        assert_eq!(read(&text("20260131").replace("EUR", "")).currency.code(), "NZD");
    }

    #[test]
    fn periods_are_put_in_order_and_open_before_the_first() {
        let period = |from: &str, to: &str, amount: &str| {
            format!(
                "<CCSTMTRS><CURDEF>EUR<ACCTID>1<DTSTART>{from}<DTEND>{to}<STMTTRN><DTPOSTED>{to}<TRNAMT>{amount}</STMTTRN>\
                 <LEDGERBAL><BALAMT>10<DTASOF>20260331</LEDGERBAL></CCSTMTRS>"
            )
        };
        let march = period("20260301", "20260331", "3");
        let both = read(&format!("<OFX>{march}{}</OFX>", period("20260201", "20260228", "2")));
        let amounts: Vec<i64> = both.entries.iter().map(|entry| entry.amount_minor).collect();
        assert_eq!((both.opening_minor, amounts), (Some(500), vec![200, 300]));
        // February may have entries.
        assert_eq!(read(&format!("<OFX>{march}{}</OFX>", period("20260101", "20260131", "2"))).opening_minor, None);
    }

    #[test]
    fn a_file_without_its_statement_says_why() {
        let whole = text("20260131");
        let securities = "<INVSTMTRS><CURDEF>EUR<STMTTRN><TRNAMT>1.2345</STMTTRN></INVSTMTRS>";
        for (text, wrong) in [
            (format!("<OFX>{securities}</OFX>"), "it is a statement of securities"),
            (
                "<OFX><STATUS><CODE>2000<SEVERITY>ERROR<MESSAGE>Closed today</STATUS></OFX>".to_owned(),
                "it holds no statement, but the bank's error 2000: Closed today",
            ),
            (whole.replace("</OFX>", "\n<STMTRS><CURDEF>EUR"), "line 4: the statement that begins here has no end"),
        ] {
            let told = understood(&text).unwrap_err();
            assert!(told.starts_with(wrong), "{told}");
        }
        let both = understood(&whole.replace("</OFX>", securities)).unwrap();
        assert_eq!(both.notes, ["left out, statements of securities: 1"]);
    }
}

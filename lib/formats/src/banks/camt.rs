//! CAMT.053 (ISO 20022), versions 2 to 13: amounts are unsigned, and `CdtDbtInd` gives the sign. Only booked entries are read.
//!
//! Sources disagree on whether `RvslInd` inverts the sign again, so the closing balance decides. A batch entry is split into its payments if they add
//! up to its amount.
//!
//! A long statement comes in pages, which meet at interim balances (`ITBD`).

use roxmltree::Node;
use stockmesh_tables::Faults;
use stockmesh_types::{BusinessDate, Currency};

use super::{Entry, Statement, TEST_STATEMENT, joined, sum, unbalanced};
use crate::xml::{Xml, all, find, is_true, text, text_of, words};
use crate::{Content, Understood};

/// Placeholders that mean "no reference".
const NO_REFERENCE: [&str; 3] = ["NOTPROVIDED", "NOT PROVIDED", "NONREF"];

/// Counts for the notes on a file.
#[derive(Default)]
struct Counts {
    not_booked: usize,
    of_nothing: usize,
    /// Statements with one balance, against which no entry can be checked.
    unchecked: usize,
}

/// Reads the statements of a file.
pub(crate) fn camt(xml: Xml<'_>, version: &str) -> Result<Understood, Faults> {
    let mut counts = Counts::default();
    let statements = all(xml.root, "BkToCstmrStmt/Stmt");
    if statements.is_empty() {
        xml.wrong(xml.root, "it has no statement");
    }
    for node in all(xml.root, "BkToCstmrStmt/GrpHdr/AddtlInf") {
        // Swiss banks write "Test", or end the name of their standard with it: "SPS/2.0/TEST".
        if words(node).split('/').any(|part| part.trim().eq_ignore_ascii_case("test")) {
            xml.wrong(node, format!("{TEST_STATEMENT} (AddtlInf is {:?})", words(node)));
        }
    }
    let copies = statements.iter().filter(|node| find(**node, "CpyDplctInd").is_some()).count();
    let is_incomplete = statements.last().is_some_and(|last| has_next_page(&xml, *last));
    let read = statements.into_iter().filter_map(|node| statement(&xml, node, &mut counts)).collect();
    let statements = joined(xml.finish(Some(read))?)?;
    let mut understood = Understood::new(&format!("bank statement in {version}"), Content::Statements(statements));
    if is_incomplete {
        understood.notes.push("it is not the statement's last page: import the next page too".to_owned());
    }
    Ok(understood
        .note(copies, format_args!("statements that the bank marks as a copy or duplicate"))
        .note(counts.unchecked, format_args!("statements with one balance, from which the other is computed"))
        .note(counts.not_booked, format_args!("left out, not booked yet"))
        .note(counts.of_nothing, format_args!("left out, of 0.00")))
}

/// The sign that an element gives its amount.
fn sign(xml: &Xml<'_>, node: Node<'_, '_>) -> i64 {
    let said = node.children().find(|child| child.tag_name().name() == "CdtDbtInd").map(words).unwrap_or_default();
    match said.as_str() {
        "CRDT" => 1,
        "DBIT" => -1,
        other => {
            xml.wrong(node, format!("CdtDbtInd is {other:?}, and tells neither CRDT nor DBIT"));
            1
        }
    }
}

/// The day of an element that holds a date or a timestamp.
fn day<'a>(xml: &Xml<'a>, node: Node<'a, 'a>, path: &str) -> Option<BusinessDate> {
    let within = find(node, path)?;
    xml.day(find(within, "Dt").or_else(|| find(within, "DtTm"))?)
}

/// A balance of a statement, with its day.
struct Balance {
    minor: i64,
    day: Option<BusinessDate>,
}

fn balance<'a>(xml: &Xml<'a>, node: Node<'a, 'a>, currency: Currency) -> Balance {
    // Some banks leave the sign of a credit out. The entries tell whether it was one.
    let sign = if find(node, "CdtDbtInd").is_some() { sign(xml, node) } else { 1 };
    Balance { minor: sign * xml.amount(node, "Amt", currency), day: day(xml, node, "Dt") }
}

/// Whether the bank says that a further page follows a statement.
fn has_next_page<'a>(xml: &Xml<'a>, statement: Node<'a, 'a>) -> bool {
    let own = find(statement, "StmtPgntn/LastPgInd");
    let is_last = own.or_else(|| find(xml.root, "BkToCstmrStmt/GrpHdr/MsgPgntn/LastPgInd"));
    is_last.is_some_and(|node| matches!(words(node).to_lowercase().as_str(), "false" | "0" | "no"))
}

/// Finds the opening and the closing balance. Interim balances stand in for those that a page lacks.
fn ends<'a>(statement: Node<'a, 'a>) -> [Option<Node<'a, 'a>>; 2] {
    let balances = all(statement, "Bal");
    let of = |code: &'static str| balances.iter().copied().filter(move |node| text(*node, "Tp/CdOrPrtry/Cd") == code);
    let (opening, closing) = (of("OPBD").chain(of("PRCD")).next(), of("CLBD").next());
    let mut interim = of("ITBD");
    // A single interim balance of a page without others could be either end.
    let closing = closing.or_else(|| interim.next_back());
    let opening = opening.or_else(|| interim.next());
    if opening.is_none() && of("CLBD").next().is_none() { [None, None] } else { [opening, closing] }
}

fn statement<'a>(xml: &Xml<'a>, node: Node<'a, 'a>, counts: &mut Counts) -> Option<Statement> {
    if find(node, "Bal").is_none() {
        xml.wrong(node, "the statement has no balances");
        return None;
    }
    let account = text_of(node, &["Acct/Id/IBAN", "Acct/Id/Othr/Id"]).replace(' ', "");
    let named = text(node, "Acct/Ccy");
    let of_balance = find(node, "Bal/Amt").and_then(|amount| amount.attribute("Ccy")).unwrap_or_default();
    let currency = xml.currency(node, if named.is_empty() { of_balance } else { &named })?;
    let ends = ends(node);
    let [opening, closing] = ends.map(|end| end.map(|end| balance(xml, end, currency)));
    if closing.is_none() && !(opening.is_some() && has_next_page(xml, node)) {
        xml.wrong(node, "the statement has no closing balance (CLBD)");
    }
    let days = [&opening, &closing].map(|balance| balance.as_ref().and_then(|balance| balance.day));
    let only_day = days[0].filter(|day| days[1] == Some(*day));
    let (mut entries, mut turned) = (Vec::new(), Vec::new());
    for entry in all(node, "Ntry") {
        let status = text_of(entry, &["Sts/Cd", "Sts"]);
        if !matches!(status.as_str(), "BOOK" | "") {
            counts.not_booked += 1;
            continue;
        }
        let read = read_entry(xml, entry, currency, only_day);
        counts.of_nothing += read.iter().filter(|one| one.amount_minor == 0).count();
        let is_reversal = is_true(entry, "RvslInd");
        for one in read.into_iter().filter(|one| one.amount_minor != 0) {
            turned.push(is_reversal);
            entries.push(one);
        }
    }
    let line = xml.line(node);
    if xml.has_faults() {
        return None;
    }
    counts.unchecked += usize::from(opening.is_none() || closing.is_none());
    let computed = |closing: &Balance| closing.minor.saturating_sub(sum(&entries));
    let opening_minor = opening.map(|opening| opening.minor).or(closing.as_ref().map(computed))?;
    if let Some(closing) = closing.filter(|closing| computed(closing) != opening_minor) {
        let mut other = entries.clone();
        other.iter_mut().zip(&turned).filter(|(_, turned)| **turned).for_each(|(one, _)| one.amount_minor *= -1);
        if opening_minor.saturating_add(sum(&other)) != closing.minor {
            let fault = unbalanced(line, (opening_minor, sum(&entries), closing.minor), currency);
            xml.wrong(node, fault.message);
            return None;
        }
        entries = other;
    }
    let [opened, closed] = days;
    // The next page goes on from this one's last entry, whatever day the interim balance has.
    let is_cut = ends[1].is_none_or(|end| text(end, "Tp/CdOrPrtry/Cd") == "ITBD") && !entries.is_empty();
    let days = || entries.iter().map(|entry| entry.date);
    let from = days().chain(opened.or(closed)).min()?;
    let to = days().chain(closed.or(opened).filter(|_| !is_cut)).max()?;
    Some(Statement { line, account, currency, from, to, opening_minor: Some(opening_minor), entries })
}

/// Reads an element as one entry, or as the payments of its batch. `only_day` is the date of a one-day statement.
fn read_entry<'a>(xml: &Xml<'a>, node: Node<'a, 'a>, currency: Currency, only_day: Option<BusinessDate>) -> Vec<Entry> {
    let amount_minor = sign(xml, node) * xml.amount(node, "Amt", currency);
    let named = day(xml, node, "BookgDt").or_else(|| day(xml, node, "ValDt"));
    let Some(date) = named.or(only_day) else {
        xml.wrong(node, "the entry has no day of booking");
        return Vec::new();
    };
    let details = all(node, "NtryDtls/TxDtls");
    let entry = |line, amount_minor, details: &[Node<'a, 'a>]| {
        let (reference, text) = said(node, details, amount_minor > 0);
        Entry { line, date, amount_minor, reference, text }
    };
    let parts: Option<Vec<i64>> = details.iter().map(|one| part_minor(*one, amount_minor.signum(), currency)).collect();
    match parts {
        Some(parts) if parts.len() > 1 && parts.iter().sum::<i64>() == amount_minor => {
            let parted = details.iter().zip(parts);
            parted.map(|(one, minor)| entry(xml.line(*one), minor, std::slice::from_ref(one))).collect()
        }
        _ => vec![entry(xml.line(node), amount_minor, &details)],
    }
}

/// Amount of one payment of an entry, in the account's currency; `None`: not stated.
fn part_minor<'a>(details: Node<'a, 'a>, of_entry: i64, currency: Currency) -> Option<i64> {
    let mut amounts = ["Amt", "AmtDtls/TxAmt/Amt"].iter().filter_map(|path| find(details, path));
    let amount = amounts.find(|node| node.attribute("Ccy") == Some(currency.code()))?;
    let minor = crate::amount::minor(&words(amount), currency).ok()?;
    Some(match text(details, "CdtDbtInd").as_str() {
        "CRDT" => minor,
        "DBIT" => -minor,
        _ => of_entry * minor,
    })
}

/// Reference and text of an entry. The text is the remittance information, then the counterparty, then the bank's own description.
fn said<'a>(entry: Node<'a, 'a>, details: &[Node<'a, 'a>], came_in: bool) -> (String, String) {
    let (mut reference, mut parts) = (String::new(), Vec::<String>::new());
    for one in details {
        let structured = text(*one, "RmtInf/Strd/CdtrRefInf/Ref");
        let end_to_end = text(*one, "Refs/EndToEndId");
        let named = [end_to_end, structured.clone()];
        let named = named.into_iter().find(|id| !id.is_empty() && !NO_REFERENCE.contains(&id.to_uppercase().as_str()));
        // One reference for several payments would be that of the first.
        if details.len() == 1 {
            reference = named.unwrap_or_default();
        } else {
            parts.extend(named);
        }
        parts.extend(all(*one, "RmtInf/Ustrd").into_iter().map(words));
        parts.push(structured);
        let party = if came_in { ["Dbtr", "Cdtr"] } else { ["Cdtr", "Dbtr"] };
        let names =
            party.iter().flat_map(|party| [format!("RltdPties/{party}/Nm"), format!("RltdPties/{party}/Pty/Nm")]);
        parts.extend(names.map(|path| text(*one, &path)).find(|name| !name.is_empty()));
        parts.push(text(*one, "AddtlTxInf"));
    }
    parts.push(text(entry, "AddtlNtryInf"));
    let mut said: Vec<String> = Vec::new();
    for part in parts {
        if !part.is_empty() && part != reference && !said.contains(&part) {
            said.push(part);
        }
    }
    (reference, said.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    type Read = (i64, String, String);

    fn read(entries: &str, closing: &str) -> Result<(Vec<Read>, Vec<String>), String> {
        let balance = |code: &str, amount: &str| {
            format!(
                "<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp><Amt Ccy='EUR'>{amount}</Amt><CdtDbtInd>CRDT</CdtDbtInd>\
                 <Dt><Dt>2026-01-05</Dt></Dt></Bal>"
            )
        };
        let text = format!(
            "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.053.001.08'><BkToCstmrStmt><Stmt>\n\
             <Acct><Id><IBAN>DE1</IBAN></Id></Acct>{}{}\n{entries}</Stmt></BkToCstmrStmt></Document>",
            balance("PRCD", "100"),
            balance("CLBD", closing)
        );
        let understood = crate::xml::read(&text, "").map_err(|faults| faults.to_string())?;
        let Content::Statements(statements) = understood.content else { panic!("{:?}", understood.content) };
        let entry = |entry: &Entry| (entry.amount_minor, entry.reference.clone(), entry.text.clone());
        Ok((statements[0].entries.iter().map(entry).collect(), understood.notes))
    }

    fn entry(amount: &str, side: &str, more: &str) -> String {
        format!(
            "<Ntry><Amt Ccy='EUR'>{amount}</Amt><CdtDbtInd>{side}</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>\
             <BookgDt><DtTm>2026-01-05T10:00:00+01:00</DtTm></BookgDt>{more}</Ntry>"
        )
    }

    #[test]
    fn the_closing_balance_tells_what_a_reversal_is() {
        let turned = "<RvslInd>true</RvslInd>";
        // As the standard says: the reversal of a credit is a debit.
        assert_eq!(read(&entry("5", "DBIT", turned), "95").unwrap().0[0].0, -500);
        assert_eq!(read(&entry("5", "DBIT", turned), "105").unwrap().0[0].0, 500);
        let wrong = read(&entry("5", "DBIT", ""), "105").unwrap_err();
        assert!(wrong.contains("ends at 105.00 EUR") && wrong.contains("gives 95.00 EUR"), "{wrong}");
    }

    #[test]
    fn an_entry_of_several_payments_is_parted_when_they_add_up() {
        let part = |amount: &str, id: &str| {
            format!(
                "<TxDtls><Refs><EndToEndId>{id}</EndToEndId></Refs><Amt Ccy='EUR'>{amount}</Amt>\
                 <RltdPties><Cdtr><Pty><Nm>Acme</Nm></Pty></Cdtr></RltdPties></TxDtls>"
            )
        };
        let batch = |one: &str, other: &str| {
            let details = format!("<NtryDtls>{}{}</NtryDtls>", part(one, "PAY-1"), part(other, "PAY-2"));
            read(&entry("30", "DBIT", &details), "70").unwrap().0
        };
        let of = |minor, reference: &str, text: &str| (minor, reference.to_owned(), text.to_owned());
        assert_eq!(batch("10", "20"), [of(-1_000, "PAY-1", "Acme"), of(-2_000, "PAY-2", "Acme")]);
        assert_eq!(batch("10", "15"), [of(-3_000, "", "PAY-1 Acme PAY-2")]);
    }

    #[test]
    fn entries_that_are_not_booked_are_left_out_and_told() {
        let pending = entry("7", "CRDT", "").replace("BOOK", "PDNG");
        let (entries, notes) = read(&format!("{pending}{}", entry("5", "CRDT", "")), "105").unwrap();
        assert_eq!((entries.len(), notes), (1, vec!["left out, not booked yet: 1".to_owned()]));
        let told = read(&entry("5.001", "CRDT", ""), "105").unwrap_err();
        assert!(told.starts_with("line 3: Amt: \"5.001\" has more than 2 decimals"), "{told}");
    }

    #[test]
    fn entries_of_one_day_need_no_date_and_are_booked() {
        let bare = entry("5", "DBIT", "").replace("<Sts><Cd>BOOK</Cd></Sts>", "").replace("BookgDt", "Other");
        assert_eq!(read(&bare, "95").unwrap().0[0].0, -500);
    }

    /// A statement with balances like `OPBD=100`, and one credit.
    fn page(balances: &str, credit: &str) -> String {
        let balance = |(code, amount): (&str, &str)| {
            format!(
                "<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp><Amt Ccy='EUR'>{amount}</Amt><Dt><Dt>2026-01-05</Dt></Dt></Bal>"
            )
        };
        let balances: String = balances.split(' ').filter_map(|pair| pair.split_once('=')).map(balance).collect();
        format!("<Stmt>{balances}{}</Stmt>", entry(credit, "CRDT", ""))
    }

    /// Opening and closing balance of a file, and its notes.
    fn span(header: &str, pages: &[(&str, &str)]) -> Result<(i64, i64, String), String> {
        let pages: String = pages.iter().map(|(balances, credit)| page(balances, credit)).collect();
        let text = format!("<Document><BkToCstmrStmt><GrpHdr>{header}</GrpHdr>{pages}</BkToCstmrStmt></Document>");
        let understood = crate::xml::read(&text, "").map_err(|faults| faults.to_string())?;
        let Content::Statements(statements) = understood.content else { panic!("{:?}", understood.content) };
        let [one]: [Statement; 1] = statements.try_into().unwrap();
        Ok((one.opening_minor.unwrap(), one.closing_minor().unwrap(), understood.notes.join("; ")))
    }

    #[test]
    fn pages_meet_at_interim_balances() {
        let pages = [("PRCD=100 ITBD=150", "50"), ("ITBD=150 ITBD=155", "5"), ("CLBD=175 ITBD=155", "20")];
        assert_eq!(span("", &pages), Ok((10_000, 17_500, String::new())));
        assert!(span("", &[pages[0], pages[2]]).unwrap_err().contains("one is missing between them"));
        assert!(span("", &[("PRCD=100 ITBD=151", "50")]).unwrap_err().contains("entries are missing"));
        // Beside both ends, an interim balance is that of some hour.
        assert_eq!(span("", &[("OPBD=100 ITBD=7 CLBD=150", "50")]), Ok((10_000, 15_000, String::new())));
        let not_last = "<MsgPgntn><PgNb>1</PgNb><LastPgInd>false</LastPgInd></MsgPgntn>";
        for balances in ["PRCD=100 ITBD=150", "OPBD=100"] {
            let (opening, closing, notes) = span(not_last, &[(balances, "50")]).unwrap();
            assert_eq!((opening, closing), (10_000, 15_000));
            assert!(notes.starts_with("it is not the statement's last page"), "{notes}");
        }
    }

    #[test]
    fn a_page_ends_on_the_day_of_its_last_entry() {
        let page = page("PRCD=100 ITBD=150", "50").replace("<Dt>2026-01-05", "<Dt>2026-01-31");
        let read =
            crate::xml::read(&format!("<Document><BkToCstmrStmt>{page}</BkToCstmrStmt></Document>"), "").unwrap();
        let Content::Statements(statements) = read.content else { panic!("{:?}", read.content) };
        assert_eq!(statements[0].to.to_string(), "2026-01-05");
    }

    #[test]
    fn the_opening_balance_follows_from_the_closing_one() {
        let note = "statements with one balance, from which the other is computed: 1";
        assert_eq!(span("", &[("CLBD=150", "50")]), Ok((10_000, 15_000, note.to_owned())));
        let gap = span("", &[("CLBD=150", "50"), ("CLBD=180", "20")]).unwrap_err();
        assert!(gap.contains("one is missing between them"), "{gap}");
        for balances in ["OPBD=100", "ITBD=150", "CLAV=150"] {
            assert_eq!(
                span("", &[(balances, "50")]),
                Err("line 1: the statement has no closing balance (CLBD)".into())
            );
        }
    }

    #[test]
    fn a_test_statement_is_refused_and_a_copy_is_noted() {
        let marked = |mark: &str| span(&format!("<AddtlInf>{mark}</AddtlInf>"), &[("OPBD=100 CLBD=150", "50")]);
        for mark in ["Test", "SPS/2.0/TEST"] {
            assert!(marked(mark).unwrap_err().contains("the bank marks it as a test"), "{mark}");
        }
        for mark in ["Productive", "SPS/2.0/PROD", "Latest statement"] {
            assert!(marked(mark).is_ok(), "{mark}");
        }
        let (_, notes) = read("<CpyDplctInd>DUPL</CpyDplctInd>", "100").unwrap();
        assert_eq!(notes, ["statements that the bank marks as a copy or duplicate: 1"]);
    }

    #[test]
    fn a_statement_is_known_by_its_content_whatever_its_namespace() {
        let balance = |code| {
            format!(
                "<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp><Amt Ccy='EUR'>1</Amt><Dt><Dt>2026-01-05</Dt></Dt></Bal>"
            )
        };
        let format = |space: &str, within: &str| {
            let text = format!("<Document {space}><BkToCstmrStmt><Stmt>{within}</Stmt></BkToCstmrStmt></Document>");
            crate::xml::read(&text, "").map(|read| read.format).map_err(|faults| faults.to_string())
        };
        let balances = balance("OPBD") + &balance("CLBD");
        for (space, version) in [("", "camt.053"), ("xmlns='ISO:camt.053.001.02:national:003'", "camt.053.001.02")] {
            assert_eq!(format(space, &balances), Ok(format!("bank statement in {version}")));
        }
        let told = format("", &entry("5", "CRDT", "")).unwrap_err();
        assert_eq!(told, "line 1: the statement has no balances");
    }
}

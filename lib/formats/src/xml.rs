//! Finds XML elements by local name, with their line numbers, and dispatches to the XML formats.

use std::cell::RefCell;

use roxmltree::{Document, Node};
use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{BusinessDate, Currency};

use crate::{Understood, amount, banks, invoices, unsupported};

/// A document, and the faults found in it.
pub(crate) struct Xml<'a> {
    /// Offset of each line.
    lines: Vec<usize>,
    faults: RefCell<Vec<Fault>>,
    pub root: Node<'a, 'a>,
}

/// Finds the elements at a `/`-separated path of local names, in document order.
pub(crate) fn all<'a>(node: Node<'a, 'a>, path: &str) -> Vec<Node<'a, 'a>> {
    let of = |nodes: Vec<Node<'a, 'a>>, name: &str| {
        let children = nodes.into_iter().flat_map(|node| node.children());
        children.filter(|child| child.is_element() && child.tag_name().name() == name).collect()
    };
    path.split('/').fold(vec![node], of)
}

/// Finds the first element at a path.
pub(crate) fn find<'a>(node: Node<'a, 'a>, path: &str) -> Option<Node<'a, 'a>> {
    all(node, path).into_iter().next()
}

/// Text of an element, with one blank between its words.
pub(crate) fn words(node: Node<'_, '_>) -> String {
    node.text().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Text of the first element on a path; empty without one.
pub(crate) fn text<'a>(node: Node<'a, 'a>, path: &str) -> String {
    find(node, path).map(words).unwrap_or_default()
}

/// Text at the first of `paths` that has any.
pub(crate) fn text_of<'a>(node: Node<'a, 'a>, paths: &[&str]) -> String {
    paths.iter().map(|path| text(node, path)).find(|text| !text.is_empty()).unwrap_or_default()
}

/// Whether the first element on a path is true, in either spelling of XML Schema.
pub(crate) fn is_true<'a>(node: Node<'a, 'a>, path: &str) -> bool {
    matches!(text(node, path).as_str(), "true" | "1")
}

impl<'a> Xml<'a> {
    fn new(document: &'a Document<'a>, root: Node<'a, 'a>) -> Self {
        let ends = document.input_text().bytes().enumerate().filter(|(_, byte)| *byte == b'\n');
        Self { lines: ends.map(|(at, _)| at).collect(), faults: RefCell::default(), root }
    }

    /// Line on which an element begins.
    pub fn line(&self, node: Node<'_, '_>) -> u64 {
        self.lines.partition_point(|end| *end < node.range().start) as u64 + 1
    }

    /// Notes that an element is wrong.
    pub fn wrong(&self, node: Node<'_, '_>, message: impl Into<String>) {
        self.faults.borrow_mut().push(Fault::line(self.line(node), message));
    }

    /// Whether any fault was found so far. Totals are compared only in a document without faults.
    pub fn has_faults(&self) -> bool {
        !self.faults.borrow().is_empty()
    }

    /// Finds a required element. A missing element is reported with its position.
    pub fn must(&self, node: Node<'a, 'a>, path: &str) -> Option<Node<'a, 'a>> {
        let found = find(node, path);
        if found.is_none() {
            self.wrong(node, format!("{} has no {path}", node.tag_name().name()));
        }
        found
    }

    fn read<T>(&self, node: Node<'a, 'a>, read: impl FnOnce(&str) -> Result<T, String>) -> Option<T> {
        let name = node.tag_name().name();
        read(&words(node)).map_err(|message| self.wrong(node, format!("{name}: {message}"))).ok()
    }

    /// Reads a required amount, in minor units; 0 if the amount is faulty.
    pub fn amount(&self, node: Node<'a, 'a>, path: &str, currency: Currency) -> i64 {
        self.must(node, path).and_then(|node| self.amount_of(node, currency)).unwrap_or(0)
    }

    /// Reads an optional amount; 0 if it is missing.
    pub fn amount_or_0(&self, node: Node<'a, 'a>, path: &str, currency: Currency) -> i64 {
        find(node, path).and_then(|node| self.amount_of(node, currency)).unwrap_or(0)
    }

    /// The amount of an element, whose attribute may name its currency.
    pub fn amount_of(&self, node: Node<'a, 'a>, currency: Currency) -> Option<i64> {
        let named = ["Ccy", "currencyID"].iter().find_map(|name| node.attribute(*name));
        if let Some(other) = named.filter(|code| *code != currency.code()) {
            self.wrong(node, format!("{} is in {other}, and the document in {currency}", node.tag_name().name()));
            return None;
        }
        self.read(node, |text| amount::minor(text, currency))
    }

    /// The currency of a code.
    pub fn currency(&self, node: Node<'a, 'a>, code: &str) -> Option<Currency> {
        Currency::entered(code.trim()).map_err(|reject| self.wrong(node, reject.message)).ok()
    }

    /// Parses a day: `2026-12-31`, with or without a time, or `20261231`.
    pub fn day(&self, node: Node<'a, 'a>) -> Option<BusinessDate> {
        self.read(node, |text| {
            let short = text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit());
            let day = if short {
                format!("{}-{}-{}", &text[..4], &text[4..6], &text[6..])
            } else {
                text.chars().take(10).collect()
            };
            BusinessDate::parse(&day).map_err(|reject| reject.message)
        })
    }

    /// Returns the value, or the faults if there are any.
    pub fn finish<T>(self, value: Option<T>) -> Result<T, Faults> {
        let mut faults = self.faults.into_inner();
        faults.sort();
        match value {
            Some(value) if faults.is_empty() => Ok(value),
            _ if faults.is_empty() => Err(Fault::file("it holds nothing that can be read").into()),
            _ => Err(Faults(faults)),
        }
    }
}

/// Reads an XML document in the format that its root identifies. `wrapped_in` names the format that contained the document.
///
/// # Errors
/// The text is not XML, is of no known format, or has faults.
pub(crate) fn read(text: &str, wrapped_in: &str) -> Result<Understood, Faults> {
    let document = Document::parse(text).map_err(|error| {
        let told = error.to_string();
        let message = told.rsplit_once(" at ").map_or(told.as_str(), |(message, _)| message);
        Fault::line(u64::from(error.pos().row), format!("it is no XML that can be read: {message}"))
    })?;
    // Networks of invoices put a header around them.
    let known =
        |node: &Node<'_, '_>| matches!(node.tag_name().name(), "Invoice" | "CreditNote" | "CrossIndustryInvoice");
    let root = document.root_element();
    let inner = if known(&root) { Some(root) } else { root.children().find(known) };
    if let Some(invoice) = inner {
        let xml = Xml::new(&document, invoice);
        return if invoice.tag_name().name() == "CrossIndustryInvoice" {
            invoices::cii(xml, if wrapped_in.is_empty() { "CII" } else { wrapped_in })
        } else {
            invoices::ubl(xml)
        };
    }
    let space = root.tag_name().namespace().unwrap_or_default();
    let name = root.tag_name().name();
    if name == "CrossIndustryDocument" {
        let why = "it is an invoice in ZUGFeRD 1, which is not read: ask the supplier for Factur-X or XRechnung, or enter it by hand";
        return Err(Fault::file(why).into());
    }
    if let Some(fault) = root.children().find_map(|child| unsupported::iso_20022(child.tag_name().name())) {
        return Err(fault.into());
    }
    // National variants put more behind the version, and some files name none.
    match space.split([':', '/']).find(|part| part.starts_with("camt.05")) {
        Some(version) if version.starts_with("camt.053") => banks::camt(Xml::new(&document, root), version),
        None if find(root, "BkToCstmrStmt").is_some() => banks::camt(Xml::new(&document, root), "camt.053"),
        Some(version) => {
            let why = format!("it is {version}, which is not read: ask the bank for statements in camt.053");
            Err(Fault::file(why).into())
        }
        None => Err(Fault::file(format!("XML with the root {name} is not known; {}", crate::KNOWN)).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_that_is_none_of_the_known_ones_is_refused_with_the_cause() {
        for (text, wrong) in [
            ("<a>\n<b></a>", "line 2: it is no XML that can be read: "),
            ("<!DOCTYPE a [<!ENTITY x 'y'>]><a>&x;</a>", "it is no XML that can be read: "),
            ("<html/>", "XML with the root html is not known; known are orders of Shopify"),
            (
                "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.052.001.02'/>",
                "it is camt.052.001.02, which is not",
            ),
        ] {
            let told = read(text, "").unwrap_err().to_string();
            assert!(told.contains(wrong), "{told}");
        }
    }
}

//! Writes shipping orders (940) and acknowledgements (997), with their envelopes. Other documents are built with [`Document`].
//!
//! User-supplied text is reduced to unaccented letters, which warehouse label printers support. Element separators become blanks. Long
//! texts continue in the next element, if there is one.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::envelope::Address;
use crate::orders::Person;

/// Group of acknowledgements.
pub(super) const GROUP: &str = "FA";
/// Longest name in one element.
const NAME: usize = 60;
/// Longest line of an address.
const LINE: usize = 55;
/// Longest description of goods.
const GOODS: usize = 45;
/// Longest reference.
const REFERENCE: usize = 30;
/// Longest number of an order.
const ORDER: usize = 22;

/// A document: its segments without their envelopes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    kind: &'static str,
    segments: Vec<String>,
}

/// Envelopes around documents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// Sender.
    pub from: Address,
    /// Receiver.
    pub to: Address,
    /// Marks the interchange as a test.
    pub is_test: bool,
    /// Control number of interchange and group, at most nine digits.
    pub control: u32,
    /// Day of writing: `20260131`.
    pub date: String,
    /// Time of writing: `1534`.
    pub time: String,
}

/// Purpose of a shipping order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// It is new.
    New,
    /// Replaces the order with the same number.
    Change,
    /// Cancels the rest of the order.
    Cancel,
}

/// Order to a warehouse to send goods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShippingOrder {
    /// Purpose.
    pub purpose: Purpose,
    /// Number, unique at the warehouse: at most 22 characters.
    pub number: String,
    /// The customer's order.
    pub order: String,
    /// Recipient.
    pub to: Person,
    /// Ship date, `20260131`; empty: as soon as possible.
    pub ship_date: String,
    /// Delivery date, likewise.
    pub delivery_date: String,
    /// Carrier and service; may be empty.
    pub carrier: String,
    /// Goods.
    pub lines: Vec<Goods>,
}

/// Goods of a shipping order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goods {
    /// Item.
    pub item: String,
    /// Description; may be empty.
    pub name: String,
    /// Units.
    pub quantity: i64,
}

/// Plain text without X12 separators.
#[must_use]
pub fn plain(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for letter in text.nfkd().filter(|letter| !is_combining_mark(*letter)) {
        match letter {
            'ß' => plain.push_str("ss"),
            'æ' => plain.push_str("ae"),
            'Æ' => plain.push_str("AE"),
            'œ' => plain.push_str("oe"),
            'Œ' => plain.push_str("OE"),
            'ø' => plain.push('o'),
            'Ø' => plain.push('O'),
            'ł' => plain.push('l'),
            'Ł' => plain.push('L'),
            'đ' | 'ð' => plain.push('d'),
            'Đ' | 'Ð' => plain.push('D'),
            'ı' => plain.push('i'),
            '’' | '‘' => plain.push('\''),
            '–' | '—' => plain.push('-'),
            '*' | '~' | '>' => plain.push(' '),
            _ if letter.is_control() => plain.push(' '),
            _ => plain.push(letter),
        }
    }
    plain.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Splits a text into parts of at most `most` in length, between words where possible.
#[must_use]
pub fn parts(text: &str, most: usize) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    for word in text.split(' ') {
        let letters: Vec<char> = word.chars().collect();
        for piece in letters.chunks(most) {
            let piece: String = piece.iter().collect();
            match parts.last_mut().filter(|last| last.chars().count() + 1 + piece.chars().count() <= most) {
                Some(last) => {
                    last.push(' ');
                    last.push_str(&piece);
                }
                None => parts.push(piece),
            }
        }
    }
    parts
}

/// A text as one element: [`plain`], and cut to `most` characters.
#[must_use]
pub fn short(text: &str, most: usize) -> String {
    plain(text).chars().take(most).collect()
}

impl Document {
    /// An empty document of a kind, such as `850`.
    #[must_use]
    pub fn new(kind: &'static str) -> Self {
        Self { kind, segments: Vec::new() }
    }

    /// Adds a segment; empty elements at its end are left out. Pass users' text through [`short`] first.
    pub fn add(&mut self, elements: &[&str]) {
        self.segments.push(elements.join("*").trim_end_matches('*').to_owned());
    }

    /// Adds a name and address in a role, such as `ST` (ship to).
    pub fn party(&mut self, role: &str, person: &Person) {
        let names = parts(&plain(&person.name), NAME);
        let name = |n: usize| names.get(n).map_or("", String::as_str);
        self.add(&["N1", role, name(0)]);
        if names.len() > 1 {
            self.add(&["N2", name(1), name(2)]);
        }
        let lines: Vec<String> = person.lines.iter().flat_map(|line| parts(&plain(line), LINE)).collect();
        for two in lines.chunks(2).take(2) {
            self.add(&["N3", &two[0], two.get(1).map_or("", String::as_str)]);
        }
        let [city, postal_code, country] =
            [(&person.city, 30), (&person.postal_code, 15), (&person.country, 3)].map(|(text, most)| short(text, most));
        // It is a code of two letters: cut off, New York would be Nebraska.
        let region = Some(plain(&person.region)).filter(|code| code.len() <= 2).unwrap_or_default();
        if [&city, &region, &postal_code, &country].iter().any(|part| !part.is_empty()) {
            self.add(&["N4", &city, &region, &postal_code, &country]);
        }
        let phone = short(&person.phone, 80);
        if !phone.is_empty() {
            self.add(&["PER", "DC", name(0), "TE", &phone]);
        }
    }
}

impl ShippingOrder {
    /// The order as a 940.
    #[must_use]
    pub fn document(&self) -> Document {
        let Self { purpose, number, order, to, ship_date, delivery_date, carrier, lines } = self;
        let mut document = Document::new("940");
        let status = match purpose {
            Purpose::New => "N",
            Purpose::Change => "R",
            Purpose::Cancel => "F",
        };
        document.add(&["W05", status, &short(number, ORDER), &short(order, ORDER)]);
        document.party("ST", to);
        document.add(&["N9", "CO", &short(order, REFERENCE)]);
        for (kind, date) in [("10", ship_date), ("02", delivery_date)] {
            if !date.is_empty() {
                document.add(&["G62", kind, date]);
            }
        }
        let carrier = short(carrier, 35);
        document.add(&["W66", "PP", "U", "", "", &carrier]);
        for (line, number) in lines.iter().zip(1_u32..) {
            document.add(&["LX", &number.to_string()]);
            document.add(&["W01", &line.quantity.to_string(), "EA", "", "VN", &short(&line.item, 48)]);
            let name = short(&line.name, GOODS);
            if !name.is_empty() {
                document.add(&["G69", &name]);
            }
        }
        let units: i64 = lines.iter().map(|line| line.quantity).sum();
        document.add(&["W76", &units.to_string()]);
        document
    }
}

/// Kind of the group that a document goes in.
fn group(kind: &str) -> &'static str {
    match kind {
        "940" => "OW",
        "850" => "PO",
        _ => GROUP,
    }
}

/// Documents of one kind as a file.
#[must_use]
pub fn written(envelope: &Envelope, documents: &[Document]) -> String {
    let Envelope { from, to, is_test, control, date, time } = envelope;
    let usage = if *is_test { 'T' } else { 'P' };
    let group = documents.first().map_or(GROUP, |document| group(document.kind));
    let mut text = format!(
        "ISA*00*{:10}*00*{:10}*{}*{:15}*{}*{:15}*{}*{time}*U*00401*{control:09}*0*{usage}*>~\n\
         GS*{group}*{}*{}*{date}*{time}*{control}*X*004010~\n",
        "",
        "",
        from.qualifier,
        from.id,
        to.qualifier,
        to.id,
        date.get(2..).unwrap_or_default(),
        from.id,
        to.id,
    );
    for (document, number) in documents.iter().zip(1_u32..) {
        text.push_str(&format!("ST*{}*{number:04}~\n", document.kind));
        for segment in &document.segments {
            text.push_str(segment);
            text.push_str("~\n");
        }
        text.push_str(&format!("SE*{}*{number:04}~\n", document.segments.len() + 2));
    }
    text.push_str(&format!("GE*{}*{control}~\nIEA*1*{control:09}~\n", documents.len()));
    text
}

#[cfg(test)]
mod tests {
    use super::super::interchanges;
    use super::*;

    fn order() -> ShippingOrder {
        ShippingOrder {
            purpose: Purpose::New,
            number: "A-1".into(),
            order: "A-1".into(),
            to: Person {
                name: "Zoë Müller*~".into(),
                lines: vec!["Große Straße 7".into(), "c/o O’Brien".into(), "Third > floor".into()],
                city: "Köln".into(),
                postal_code: "50667".into(),
                country: "DE".into(),
                phone: "+49 221 1".into(),
                ..Person::default()
            },
            ship_date: "20260106".into(),
            delivery_date: String::new(),
            carrier: "Example Post Standard".into(),
            lines: vec![Goods { item: "MUG-1".into(), name: "Mug, blue".into(), quantity: 2 }],
        }
    }

    fn envelope() -> Envelope {
        let [from, to] = ["12:5551234", "NORTHPOINT"].map(|text| Address::parse(text).unwrap());
        Envelope { from, to, is_test: true, control: 12, date: "20260105".into(), time: "1534".into() }
    }

    #[test]
    fn an_order_is_written_for_any_warehouse() {
        let text = written(&envelope(), &[order().document()]);
        let expected = "ISA*00*          *00*          *12*5551234        *ZZ*NORTHPOINT     *260105*1534*U*00401*000000012*0*T*>~\n\
                        GS*OW*5551234*NORTHPOINT*20260105*1534*12*X*004010~\nST*940*0001~\nW05*N*A-1*A-1~\nN1*ST*Zoe Muller~\n\
                        N3*Grosse Strasse 7*c/o O'Brien~\nN3*Third floor~\nN4*Koln**50667*DE~\nPER*DC*Zoe Muller*TE*+49 221 1~\nN9*CO*A-1~\n\
                        G62*10*20260106~\nW66*PP*U***Example Post Standard~\nLX*1~\nW01*2*EA**VN*MUG-1~\nG69*Mug, blue~\nW76*2~\nSE*15*0001~\n\
                        GE*1*12~\nIEA*1*000000012~\n";
        assert_eq!(text, expected);
        let back = interchanges(&text).unwrap().remove(0);
        assert_eq!((back.groups[0].sets[0].fault.as_ref(), back.control.as_str()), (None, "000000012"));
    }

    #[test]
    fn a_region_is_a_code_or_left_out() {
        for (region, expected) in [("NY", "N4*Albany*NY*12207*US~"), ("New York", "N4*Albany**12207*US~")] {
            let mut order = order();
            (order.to.city, order.to.region) = ("Albany".into(), region.into());
            (order.to.postal_code, order.to.country) = ("12207".into(), "US".into());
            let text = written(&envelope(), &[order.document()]);
            assert!(text.contains(expected), "{text}");
        }
    }

    #[test]
    fn long_texts_go_on_in_the_next_element() {
        let long = "a ".repeat(70);
        let mut order = order();
        order.to.name = long.trim().to_owned();
        order.to.lines = vec!["x".repeat(120)];
        let text = written(&envelope(), &[order.document()]);
        let is = |start: &str| text.lines().filter(|line| line.starts_with(start)).count();
        assert_eq!((is("N2*a a"), is("N3*")), (1, 2), "{text}");
        assert!(text.contains(&format!("N3*{}*{}~\nN3*{}~", "x".repeat(55), "x".repeat(55), "x".repeat(10))), "{text}");
        assert_eq!(interchanges(&text).unwrap()[0].groups[0].sets[0].fault, None);
    }
}

//! Envelopes: an interchange (ISA) has groups (GS) of documents (ST). A malformed document is reported, and does not affect the others.

use std::fmt;

use stockmesh_tables::Fault;

use super::segment::{Segment, segments};

/// Longest name of a party in an envelope.
const MAX_ID: usize = 15;

/// A party, as envelopes name it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    /// Kind of the name: `ZZ` for a mutually agreed name, `01` for a D-U-N-S number, `12` for a phone number.
    pub qualifier: String,
    /// Name.
    pub id: String,
}

impl Address {
    /// Reads `ZZ:NORTHPOINT`, or a bare name, whose qualifier defaults to `ZZ`.
    ///
    /// # Errors
    /// The address does not fit in an envelope.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (qualifier, id) = text.split_once(':').unwrap_or(("ZZ", text));
        let is_plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_graphic() && !b"*~>".contains(&byte));
        if qualifier.len() != 2 || !is_plain(qualifier) || id.is_empty() || id.len() > MAX_ID || !is_plain(id) {
            return Err(format!(
                "{text:?} is no name in X12: write it like ZZ:NORTHPOINT, at most {MAX_ID} characters"
            ));
        }
        Ok(Self { qualifier: qualifier.to_owned(), id: id.to_owned() })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.qualifier, self.id)
    }
}

/// Everything between ISA and IEA.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Interchange {
    /// Sender.
    pub sender: Address,
    /// Receiver.
    pub receiver: Address,
    /// Control number, as the sender counts its interchanges.
    pub control: String,
    /// Creation time, by the sender's clock: `202601311534`.
    pub stamp: String,
    /// Whether the interchange is marked as a test.
    pub is_test: bool,
    /// Groups.
    pub groups: Vec<Group>,
}

/// Documents of one kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Kind: `SW` for shipments, `FA` for acknowledgements.
    pub kind: String,
    /// Control number.
    pub control: String,
    /// Documents.
    pub sets: Vec<Set>,
}

/// A document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Set {
    /// Line on which the document begins.
    pub line: u64,
    /// Kind: `945`.
    pub kind: String,
    /// Control number.
    pub control: String,
    /// Set when the document is malformed.
    pub fault: Option<SetFault>,
    pub(crate) segments: Vec<Segment>,
}

/// Cause of a broken document, with its code in acknowledgements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetFault {
    /// Code (element 718).
    pub code: &'static str,
    /// Cause, with its line.
    pub fault: Fault,
}

impl Set {
    fn begin(segment: Segment) -> Self {
        let (line, kind, control) = (segment.line, segment.at(1).to_owned(), segment.at(2).to_owned());
        Self { line, kind, control, fault: None, segments: vec![segment] }
    }

    fn broken(&mut self, code: &'static str, fault: Fault) {
        self.fault.get_or_insert(SetFault { code, fault });
    }

    fn end(&mut self, segment: Segment) {
        let count = self.segments.len() + 1;
        if segment.at(1).parse() != Ok(count) {
            let message = format!("the document has {count} segments, and says {}", segment.at(1));
            self.broken("4", segment.wrong(message));
        }
        if segment.at(2) != self.control {
            let message = format!("the document begins as {}, and ends as {}", self.control, segment.at(2));
            self.broken("3", segment.wrong(message));
        }
        self.segments.push(segment);
    }

    pub(crate) fn first(&self, id: &str) -> Option<&Segment> {
        self.segments.iter().find(|segment| segment.id() == id)
    }

    pub(crate) fn missing(&self, what: &str) -> Fault {
        Fault::line(self.line, format!("the {} has no {what}", self.kind))
    }
}

fn begin(segment: &Segment) -> Result<Interchange, Fault> {
    let address = |place| Address { qualifier: segment.at(place).to_owned(), id: segment.at(place + 1).to_owned() };
    let control = segment.at(13).to_owned();
    if control.is_empty() {
        return Err(segment.wrong("its first segment (ISA) has no control number"));
    }
    let (sender, receiver) = (address(5), address(7));
    let stamp = format!("20{}{}", segment.at(9), segment.at(10));
    Ok(Interchange { sender, receiver, control, stamp, is_test: segment.at(15) == "T", groups: Vec::new() })
}

/// Reads the envelopes of a file, one or several.
///
/// # Errors
/// The file is truncated, or lacks documents that it announces.
pub fn interchanges(text: &str) -> Result<Vec<Interchange>, Fault> {
    let segments = segments(text).ok_or_else(|| Fault::line(1, "its first segment (ISA) is cut off"))?;
    let mut done: Vec<Interchange> = Vec::new();
    let (mut open, mut group, mut set): (Option<Interchange>, Option<Group>, Option<Set>) = (None, None, None);
    for segment in segments {
        match (segment.id(), &mut open, &mut group, &mut set) {
            ("ISA", None, ..) => open = Some(begin(&segment)?),
            ("GS", Some(_), None, _) => {
                let (kind, control) = (segment.at(1).to_owned(), segment.at(6).to_owned());
                group = Some(Group { kind, control, sets: Vec::new() });
            }
            ("SE", _, Some(group), Some(of)) => {
                of.end(segment);
                group.sets.extend(set.take());
            }
            ("ST" | "GE", _, Some(into), of) => {
                if let Some(mut cut) = of.take() {
                    let fault = Fault::line(cut.line, "the document that begins here has no end (SE)");
                    cut.broken("2", fault);
                    into.sets.push(cut);
                }
                if segment.id() == "ST" {
                    set = Some(Set::begin(segment));
                    continue;
                }
                if segment.at(1).parse() != Ok(into.sets.len()) {
                    let (there, said) = (into.sets.len(), segment.at(1));
                    return Err(segment.wrong(format!("{there} documents are here, and the file says {said}")));
                }
                if let Some(open) = &mut open {
                    open.groups.extend(group.take());
                }
            }
            ("IEA", Some(_), None, _) => done.extend(open.take()),
            ("ISA" | "GS" | "SE" | "ST" | "GE" | "IEA", ..) => {
                return Err(segment.wrong(format!("{} is out of place: a part of the file is missing", segment.id())));
            }
            (.., Some(set)) => set.segments.push(segment),
            // Between envelopes stand messages of the network that carried them.
            _ => {}
        }
    }
    if open.is_some() || done.is_empty() {
        return Err(Fault::file("it has no end (IEA): the file is cut off"));
    }
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "ISA*00**00**ZZ*NORTHPOINT*12*5551234*260105*1534*U*00401*000000945*0*P*>~\nGS*SW*NP*SHOP*20260105*1534*7*X*004010~\n\
                        ST*945*0001~\nW06*F*A-1~\nSE*3*0001~\nST*945*0002~\nW06*F*A-2~\nSE*3*0002~\nGE*2*7~\nIEA*1*000000945~\n";

    #[test]
    fn envelopes_say_who_sent_them_and_when() {
        let all = interchanges(&format!("{FILE}{}", FILE.replace("000000945", "000000946"))).unwrap();
        let one = &all[0];
        assert_eq!((one.sender.to_string(), one.receiver.to_string()), ("ZZ:NORTHPOINT".into(), "12:5551234".into()));
        assert_eq!((one.control.as_str(), one.stamp.as_str()), ("000000945", "202601051534"));
        let sets: Vec<_> = one.groups[0].sets.iter().map(|set| (set.control.as_str(), set.fault.is_none())).collect();
        assert_eq!((sets, all.len(), all[1].control.as_str()), (vec![("0001", true), ("0002", true)], 2, "000000946"));
    }

    #[test]
    fn a_broken_document_leaves_the_others() {
        for (from, to, code, told) in [
            ("SE*3*0001", "SE*4*0001", "4", "line 5: the document has 3 segments, and says 4"),
            ("SE*3*0001", "SE*3*0009", "3", "line 5: the document begins as 0001, and ends as 0009"),
            ("SE*3*0001~\n", "", "2", "line 3: the document that begins here has no end (SE)"),
        ] {
            let all = interchanges(&FILE.replace(from, to)).unwrap();
            let sets = &all[0].groups[0].sets;
            let broken = sets[0].fault.as_ref().unwrap();
            assert_eq!((broken.code, broken.fault.to_string().as_str(), sets[1].fault.is_none()), (code, told, true));
        }
    }

    #[test]
    fn a_file_that_is_cut_off_is_refused() {
        for (text, told) in [
            (FILE.replace("IEA*1*000000945~\n", ""), "it has no end (IEA): the file is cut off"),
            (FILE.replace("GE*2*7~\n", ""), "line 9: IEA is out of place: a part of the file is missing"),
            (FILE.replace("GE*2", "GE*3"), "line 9: 2 documents are here, and the file says 3"),
            (FILE.replace("*000000945*0", "**0"), "line 1: its first segment (ISA) has no control number"),
            ("ISA*00*".to_owned(), "line 1: its first segment (ISA) is cut off"),
        ] {
            assert_eq!(interchanges(&text).unwrap_err().to_string(), told);
        }
    }

    #[test]
    fn parties_have_names_that_fit() {
        assert_eq!(Address::parse("12:5551234").unwrap().to_string(), "12:5551234");
        assert_eq!(Address::parse("NORTHPOINT").unwrap().qualifier, "ZZ");
        for wrong in ["", "ZZ:", "ZZZ:A", "ZZ:A B", "ZZ:A*B", "ZZ:ABCDEFGHIJKLMNOP"] {
            assert!(Address::parse(wrong).unwrap_err().contains("is no name in X12"), "{wrong}");
        }
    }
}

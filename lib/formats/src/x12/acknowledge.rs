//! Acknowledgements (997) confirm that documents arrived and could be read. An acknowledgement is never itself acknowledged.

use stockmesh_tables::Fault;

use super::envelope::{Interchange, Set};
use super::write::{Document, GROUP};

/// Maximum length of a refusal's cause, in characters.
const MAX_WHY: usize = 300;

/// A partner's answer to one group of documents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acknowledged {
    /// Line of the file on which the acknowledgement begins.
    pub line: u64,
    /// Kind of the group: `OW` for shipping orders.
    pub kind: String,
    /// Control number of the group.
    pub group: String,
    /// Whether every document of the group was accepted.
    pub is_accepted: bool,
    /// Cause of a refusal, as the partner wrote it; empty: there is none.
    pub why: String,
}

impl Acknowledged {
    /// Reads a 997.
    ///
    /// # Errors
    /// The fault with its line.
    pub fn read(set: &Set) -> Result<Self, Fault> {
        let group = set.first("AK1").ok_or_else(|| set.missing("group (AK1)"))?;
        let ends = set.first("AK9").ok_or_else(|| set.missing("verdict (AK9)"))?;
        let is_accepted = matches!(ends.at(1), "A" | "E");
        let notes = set.segments.iter().filter(|of| matches!(of.id(), "AK3" | "AK4" | "AK5" | "AK9"));
        let why: Vec<String> = notes.filter(|_| !is_accepted).map(|of| of.elements.join("*")).collect();
        Ok(Self {
            line: set.line,
            kind: group.at(1).to_owned(),
            group: group.at(2).to_owned(),
            is_accepted,
            why: why.join(" ").chars().take(MAX_WHY).collect(),
        })
    }
}

/// Builds one acknowledgement for each group of an interchange, except for groups of acknowledgements. `is_taken`: whether readable documents are
/// accepted.
#[must_use]
pub fn acknowledgements(interchange: &Interchange, is_taken: bool) -> Vec<Document> {
    let groups = interchange.groups.iter().filter(|group| group.kind != GROUP);
    let answers = groups.map(|group| {
        let mut answer = Document::new("997");
        answer.add(&["AK1", &group.kind, &group.control]);
        let mut accepted = 0;
        for set in &group.sets {
            answer.add(&["AK2", &set.kind, &set.control]);
            match &set.fault {
                None if is_taken => {
                    accepted += 1;
                    answer.add(&["AK5", "A"]);
                }
                None => answer.add(&["AK5", "R"]),
                Some(fault) => answer.add(&["AK5", "R", fault.code]),
            }
        }
        let all = group.sets.len();
        let verdict = match accepted {
            _ if accepted == all => "A",
            0 => "R",
            _ => "P",
        };
        let [all, accepted] = [all, accepted].map(|count| count.to_string());
        answer.add(&["AK9", verdict, &all, &all, &accepted]);
        answer
    });
    answers.collect()
}

#[cfg(test)]
mod tests {
    use super::super::{Address, Envelope, interchanges, written};
    use super::*;

    const CAME: &str = "ISA*00**00**ZZ*NP*ZZ*SHOP*260105*1534*U*00401*7*0*P*>~GS*SW*NP*SHOP*20260105*1534*70*X*004010~ST*945*1~W06*F*A~SE*3*1~\
                        ST*945*2~W06*F*B~SE*9*2~GE*2*70~IEA*1*7~";

    #[test]
    fn an_answer_says_which_documents_were_taken_and_is_read_as_it_was_meant() {
        let came = interchanges(CAME).unwrap().remove(0);
        let (from, to) = (Address::parse("SHOP").unwrap(), Address::parse("NP").unwrap());
        let envelope = Envelope { from, to, is_test: false, control: 9, date: "20260105".into(), time: "1600".into() };
        for (is_taken, verdict, accepted) in [(true, "AK9*P*2*2*1", false), (false, "AK9*R*2*2*0", false)] {
            let text = written(&envelope, &acknowledgements(&came, is_taken));
            assert!(text.contains("AK2*945*2~\nAK5*R*4~") && text.contains(verdict), "{text}");
            let back = interchanges(&text).unwrap().remove(0);
            let answer = Acknowledged::read(&back.groups[0].sets[0]).unwrap();
            assert_eq!((answer.kind.as_str(), answer.group.as_str(), answer.is_accepted), ("SW", "70", accepted));
            assert!(answer.why.contains("AK5*R*4"), "{}", answer.why);
            assert!(acknowledgements(&back, true).is_empty(), "answers are not answered");
        }
        let sound = interchanges(&CAME.replace("SE*9*2", "SE*3*2")).unwrap().remove(0);
        let text = written(&envelope, &acknowledgements(&sound, true));
        let back = interchanges(&text).unwrap().remove(0);
        let answer = Acknowledged::read(&back.groups[0].sets[0]).unwrap();
        assert_eq!((answer.is_accepted, answer.why.as_str()), (true, ""));
    }
}

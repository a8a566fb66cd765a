//! Arranges text in rows of phrases, and finds the value beside or below a label.

use unicode_normalization::UnicodeNormalization;

use crate::labels::{self, Label, LabelSpan};

/// Gaps between words and between phrases, and the distance of a value below its label, in font sizes.
const WORD_GAP: f64 = 0.14;
const PHRASE_GAP: f64 = 0.9;
const MAX_LINE_GAP: f64 = 3.2;
/// Rows of other columns may lie between a label and the value below it.
const MAX_ROWS_BELOW: usize = 4;
/// These two keep the work linear in the size of the text.
const MAX_PHRASES_IN_ROW: usize = 30;
const MAX_PHRASE_CHARS: usize = 300;

/// Text on one baseline. Points, from the top left of the first page.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub text: String,
    pub left: f64,
    pub right: f64,
    pub baseline: f64,
    pub size: f64,
}

impl Run {
    fn is_level_with(&self, other: &Self) -> bool {
        (self.baseline - other.baseline).abs() < 0.6 * self.size.min(other.size)
    }

    /// Appends a run if it continues this one.
    pub fn absorb(&mut self, next: &Self) -> bool {
        let gap = (next.left - self.right) / self.size.min(next.size);
        let continues = self.is_level_with(next) && (-0.3..PHRASE_GAP).contains(&gap);
        if continues {
            self.text.extend((gap > WORD_GAP).then_some(' '));
            self.text.push_str(&next.text);
            self.right = next.right;
        }
        continues
    }
}

/// Words that stand together, such as a table's cell.
pub(crate) struct Phrase {
    pub text: String,
    pub labels: Vec<LabelSpan>,
    pub row: usize,
    column: usize,
    run: Run,
}

impl Phrase {
    /// The label that it begins with.
    pub fn first_label(&self) -> Option<&LabelSpan> {
        self.labels.first().filter(|span| span.is_first)
    }
}

pub(crate) struct Layout {
    pub rows: Vec<Vec<Phrase>>,
}

impl Layout {
    pub fn new(mut runs: Vec<Run>) -> Self {
        runs.sort_by(|a, b| a.baseline.total_cmp(&b.baseline));
        let rows = runs.chunk_by(Run::is_level_with).enumerate().map(|(row, runs)| {
            let mut runs = runs.to_vec();
            runs.sort_by(|a, b| a.left.total_cmp(&b.left));
            // Some programs make bold type by printing twice.
            runs.dedup_by(|next, last| next.text == last.text && next.left - last.left < 1.0);
            runs.dedup_by(|next, last| last.absorb(next));
            let phrase = |(column, run): (usize, Run)| {
                let text: String = run.text.nfkc().filter(|c| !c.is_control()).take(MAX_PHRASE_CHARS).collect();
                Phrase { labels: labels::find(&text), text, row, column, run }
            };
            runs.into_iter().take(MAX_PHRASES_IN_ROW).enumerate().map(phrase).collect()
        });
        Self { rows: rows.collect() }
    }

    pub fn phrases(&self) -> impl Iterator<Item = &Phrase> {
        self.rows.iter().flatten()
    }

    pub fn right_of(&self, phrase: &Phrase) -> &[Phrase] {
        &self.rows[phrase.row][phrase.column + 1..]
    }

    pub fn below(&self, phrase: &Phrase) -> Option<&Phrase> {
        let above = &phrase.run;
        self.rows[phrase.row + 1..].iter().take(MAX_ROWS_BELOW).flatten().find(|Phrase { run, .. }| {
            let is_near = run.baseline - above.baseline < MAX_LINE_GAP * above.size.max(run.size);
            is_near && run.left < above.right && above.left < run.right
        })
    }

    /// The values of a label, in reading order. A value follows its label in the same phrase, or else to the right, or else below.
    pub fn values<T>(&self, label: Label, parse: impl Fn(&str) -> Option<T>) -> Vec<T> {
        let value = |phrase: &Phrase, span: &LabelSpan| {
            let rest = without_punctuation(&phrase.text[span.end..]);
            if !rest.is_empty() {
                return parse(rest);
            }
            let mut right = self.right_of(phrase).iter().map(|next| without_punctuation(&next.text));
            let beside = right.find(|text| !text.is_empty()).and_then(&parse);
            beside.or_else(|| parse(without_punctuation(&self.below(phrase)?.text)))
        };
        let spans = self.phrases().flat_map(|phrase| phrase.labels.iter().map(move |span| (phrase, span)));
        let fitting = spans.filter(|(_, span)| span.label == label && (span.is_first || !label.must_lead()));
        fitting.filter_map(|(phrase, span)| value(phrase, span)).collect()
    }
}

pub(crate) fn without_punctuation(text: &str) -> &str {
    text.trim_start_matches(|letter: char| !letter.is_alphanumeric())
}

/// The value, if there is exactly one, however often it is repeated.
pub(crate) fn only<T: PartialEq>(values: impl IntoIterator<Item = T>) -> Option<T> {
    let mut values = values.into_iter();
    values.next().filter(|first| values.all(|other| other == *first))
}

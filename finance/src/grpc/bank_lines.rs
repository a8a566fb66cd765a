//! Open lines of bank statements, each with its candidate documents.

use stockmesh_finance_core::records::{BankItem, Exception, Mismatch, OfficeRecord, Statement, statement_key};
use stockmesh_finance_core::unbanked::{Candidate, Unbanked, candidates};
use stockmesh_proto::finance::v1::{BankLineCandidate, ListOpenBankLinesRequest, OpenBankLine};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_types::{Reason, Reject};

use crate::store::{Reader, StoreError};

/// Kind of the list's tokens.
const LIST: &str = "open-bank-lines";
/// Most statements scanned per answer. Each is compared with the documents of its account.
const LOOKED_THROUGH: usize = 20;

/// Position of a listed line: its statement's list position and id, and its line number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Place {
    seq: u64,
    id: String,
    line: u32,
}

/// Lines to be shown.
#[derive(Clone, Debug)]
pub(super) struct Wanted {
    size: usize,
    entity: String,
    /// Record of a single statement to list; empty: all statements.
    statement: String,
    after: Option<Place>,
}

impl Wanted {
    /// Checks a request.
    ///
    /// # Errors
    /// The page size or token is wrong.
    pub(super) fn of(request: ListOpenBankLinesRequest) -> Result<Self, Reject> {
        let ListOpenBankLinesRequest { page_size: size, page_token, entity, statement_id } = request;
        let wrong =
            || Reject::new(Reason::InvalidPageToken, "the page token is not one of this list").field("page_token");
        let place = |text: String| {
            let (seq, rest) = text.split_once('\t')?;
            let (line, id) = rest.split_once('\t')?;
            Some(Place { seq: seq.parse().ok()?, id: id.to_owned(), line: line.parse().ok()? })
        };
        let after = decode_token::<String>(LIST, &page_token)?.map(|text| place(text).ok_or_else(wrong)).transpose()?;
        let statement = if statement_id.is_empty() { String::new() } else { statement_key(&statement_id) };
        Ok(Self { size: page_size(size)?, entity, statement, after })
    }

    /// The lines after the request's position, and the next page's token.
    pub(super) fn read(self, reader: &Reader) -> Result<(Vec<OpenBankLine>, String), StoreError> {
        let Self { size, entity, statement: only, after } = self;
        let mut found = Vec::new();
        let is_first = after.is_none();
        let mut place = after.unwrap_or_default();
        if !only.is_empty() {
            place.id.clone_from(&only);
        }
        // The statement that the page before ended in, or the only one that is asked for.
        let mut current = match reader.office(&place.id)? {
            Some(OfficeRecord::Statement(statement)) if !is_first || !only.is_empty() => Some(statement),
            _ => None,
        };
        for _ in 0..LOOKED_THROUGH {
            let statement = match current.take() {
                Some(statement) => statement,
                None if !only.is_empty() => return Ok((found, String::new())),
                None => match reader.open_statement(&(place.seq, place.id.clone()))? {
                    Some(((seq, id), statement)) => {
                        place = Place { seq, id, line: 0 };
                        statement
                    }
                    None => return Ok((found, String::new())),
                },
            };
            let open: Vec<u32> = open_lines(&statement).filter(|line| *line > place.line).collect();
            if open.is_empty() || !(entity.is_empty() || statement.entity.as_str() == entity) {
                continue;
            }
            let documents = reader.unbanked_near(&statement)?;
            for line in open {
                if found.len() == size {
                    return Ok((found, place.token()));
                }
                place.line = line;
                found.extend(shown(&statement, line, &documents));
            }
        }
        Ok((found, place.token()))
    }
}

impl Place {
    fn token(&self) -> String {
        encode_token(LIST, format!("{}\t{}\t{}", self.seq, self.line, self.id))
    }
}

/// Numbers of a statement's unmatched, unresolved lines.
fn open_lines(statement: &Statement) -> impl Iterator<Item = u32> {
    let is_open = |one: &&Exception| one.reason == Mismatch::NotMatched && one.resolution.is_none();
    statement.exceptions.iter().filter(is_open).map(|one| one.line)
}

fn shown(statement: &Statement, line: u32, documents: &[Unbanked]) -> Option<OpenBankLine> {
    let item = statement.lines.get((line as usize).checked_sub(1)?)?;
    let BankItem { date, amount_minor, reference, text, .. } = item;
    Some(OpenBankLine {
        statement_id: statement.statement_id.clone(),
        line,
        entity: statement.entity.to_string(),
        bank: statement.bank.clone(),
        currency_code: statement.currency.to_string(),
        date: date.to_string(),
        amount_minor: *amount_minor,
        reference: reference.clone(),
        text: text.clone(),
        received_by: statement.received_by.clone(),
        candidates: candidates(item, documents, statement.currency).into_iter().map(wire_candidate).collect(),
    })
}

fn wire_candidate(candidate: Candidate) -> BankLineCandidate {
    let Candidate { document, points, reasons, is_clear } = candidate;
    let Unbanked { kind, id, party, date, amount_minor } = document;
    BankLineCandidate { document_id: id, kind, party, date: date.to_string(), amount_minor, points, reasons, is_clear }
}

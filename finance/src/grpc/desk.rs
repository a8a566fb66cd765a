//! Takes the documents that people submit. The certificate identifies the person. The request names the person only when authentication is off
//! (--insecure-dev). The core decides what a person may do with a document.

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_proto::feed::v1::ApprovalAuthority;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::finance::v1::SupplierPayment;
use stockmesh_service::access::approvals::ApprovalSettings;
use stockmesh_service::page::{decode_token, encode_token};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{LegalEntity, OrderId, Principal, PrincipalKind, Reason, Reject, Role, RoleGrant};
use tonic::{Request, Status};

use super::readers::{Readers, refused};
use crate::office::Author;
use crate::store::{Among, OfficeRow, Reader, StoreError};
use crate::writer::{Draft, Handed, WriterHandle};

/// Callers that may submit documents.
const MAY_WRITE: [PrincipalKind; 2] = [PrincipalKind::User, PrincipalKind::System];

/// Takes documents for the writer. Cheap to clone.
#[derive(Clone)]
pub struct Desk {
    pub(super) readers: Readers,
    writer: WriterHandle,
    approvals: ApprovalSettings,
}

impl Desk {
    /// Uses the books' readers and writer.
    #[must_use]
    pub fn new(readers: Readers, writer: WriterHandle) -> Self {
        Self { readers, writer, approvals: ApprovalSettings::default() }
    }

    /// Gives owners this say.
    #[must_use]
    pub fn with_approvals(self, approvals: ApprovalSettings) -> Self {
        Self { approvals, ..self }
    }

    /// The submitting caller. `person` is used if authentication is off.
    pub(super) fn author<T>(&self, request: &Request<T>, person: &str) -> Result<Author, Status> {
        let authority = match self.approvals.decides_alone(&*self.readers.credentials(request)?) {
            true => ApprovalAuthority::Owner,
            false if self.approvals.owner_decides => ApprovalAuthority::Staff,
            false => ApprovalAuthority::Unspecified,
        };
        Ok(Author { principal: self.principal(request, person)?, authority })
    }

    /// Cuts suppliers' account numbers down to their ends, for callers who read the books and pay nobody.
    pub(super) fn hide_accounts<'a, T>(
        &self,
        request: &Request<T>,
        payments: impl Iterator<Item = &'a mut SupplierPayment>,
    ) -> Result<(), Status> {
        let roles = &self.readers.credentials(request)?.roles;
        let needs_them = |grant: &RoleGrant| matches!(grant.role, Role::ApClerk | Role::Controller | Role::Auditor);
        if roles.is_empty() || roles.iter().any(needs_them) {
            return Ok(());
        }
        for details in payments.filter_map(|payment| payment.account.as_mut()?.details.as_mut()) {
            for number in [&mut details.iban, &mut details.account_number] {
                let hidden = number.chars().count().saturating_sub(4);
                *number = number.chars().enumerate().map(|(at, digit)| if at < hidden { '•' } else { digit }).collect();
            }
        }
        Ok(())
    }

    fn principal<T>(&self, request: &Request<T>, person: &str) -> Result<Principal, Status> {
        let caller = self.readers.caller(request)?;
        caller.require(&MAY_WRITE).map_err(refused)?;
        let principal = caller.principals.iter().find(|one| MAY_WRITE.contains(&one.kind));
        match principal {
            Some(principal) => Ok(principal.clone()),
            None if person.is_empty() => {
                let message = "nobody is authenticated here: name the person";
                Err(refused(Reject::new(Reason::MissingField, message).field("person")))
            }
            None => {
                let id = OrderId::new(person).map_err(|reject| refused(reject.field("person")))?;
                Ok(Principal { kind: PrincipalKind::Insecure, id: id.to_string() })
            }
        }
    }

    /// The author of a document that a desk may also submit in its own name.
    pub(super) fn author_or_desk<T>(&self, request: &Request<T>, person: &str) -> Result<Author, Status> {
        let desk = self.readers.caller(request)?.principals.iter().find(|one| one.kind == PrincipalKind::Desk).cloned();
        desk.map_or_else(|| self.author(request, person), |desk| Ok(desk.into()))
    }

    /// Takes a document into the books.
    pub(super) async fn hand_in(&self, request_id: String, author: Author, document: Document) -> Result<(), Status> {
        self.writer.hand_in(author.hands(request_id, document)).await.map_err(refused)
    }

    /// Takes a document into the books, and returns its record under `key`. A dry run makes the same checks, and keeps nothing.
    pub(super) async fn receive(
        &self,
        mut handed: Handed,
        key: String,
        dry_run: bool,
    ) -> Result<Option<OfficeRecord>, Status> {
        if dry_run {
            handed.request_id = new_request_id();
            return self.writer.dry_run(handed, key).await.map_err(refused);
        }
        self.writer.hand_in(handed).await.map_err(refused)?;
        self.record(key).await
    }

    /// Closes a period if its checklist passes.
    pub(super) async fn hard_close(
        &self,
        request_id: String,
        author: Author,
        entity: LegalEntity,
        period: Period,
    ) -> Result<(), Status> {
        self.writer.hard_close(request_id, author, entity, period).await.map_err(refused)
    }

    /// Takes a document that the writer computes from the books, and returns it.
    pub(super) async fn hand_in_drafted(&self, author: Author, draft: Draft) -> Result<Option<Document>, Status> {
        self.writer.hand_in_drafted(new_request_id(), author, draft).await.map_err(refused)
    }

    /// Reads a record, either just submitted or requested by a reader.
    pub(super) async fn record(&self, key: String) -> Result<Option<OfficeRecord>, Status> {
        self.readers.read(move |reader| reader.office(&key)).await
    }

    /// A page of the records of one kind that `of` accepts, and the next page's token. One answer skips at most ten pages of rows.
    pub(super) async fn list<T, F>(
        &self,
        kind: &'static str,
        page_token: &str,
        size: usize,
        among: Among,
        of: F,
    ) -> Result<(Vec<T>, String), Status>
    where
        T: Send + 'static,
        F: Fn(OfficeRecord) -> Option<T> + Send + 'static,
    {
        let after = after(kind, page_token).map_err(refused)?;
        let read = move |reader: &Reader| collect(reader, kind, after, size, &among, of);
        let (rows, next) = self.readers.read(read).await?;
        Ok((rows, next.map_or_else(String::new, |(seq, id)| encode_token(kind, format!("{seq}\t{id}")))))
    }
}

type Place = (u64, String);

fn after(kind: &'static str, page_token: &str) -> Result<Place, Reject> {
    let Some(text) = decode_token::<String>(kind, page_token)? else { return Ok((0, String::new())) };
    let wrong = || Reject::new(Reason::InvalidPageToken, "the page token is not one of this list").field("page_token");
    let (seq, id) = text.split_once('\t').ok_or_else(wrong)?;
    Ok((seq.parse().map_err(|_| wrong())?, id.to_owned()))
}

fn collect<T>(
    reader: &Reader,
    kind: &str,
    mut after: Place,
    size: usize,
    among: &Among,
    of: impl Fn(OfficeRecord) -> Option<T>,
) -> Result<(Vec<T>, Option<Place>), StoreError> {
    const PASSES: usize = 10;
    let mut found = Vec::new();
    for _ in 0..PASSES {
        let page = reader.office_list(kind, &after, size, among)?;
        for OfficeRow { seq, id, record } in page.rows {
            after = (seq, id);
            found.extend(of(record));
            if found.len() == size {
                let more = !reader.office_list(kind, &after, 1, among)?.rows.is_empty();
                return Ok((found, more.then_some(after)));
            }
        }
        if !page.more {
            return Ok((found, None));
        }
    }
    Ok((found, Some(after)))
}

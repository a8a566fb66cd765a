//! A document submitted by a person or system: its author, and its allowed posting dates.
//!
//! Segregation of duties is decided here, not by the API: the author of a document may not approve it, unless they are an owner who
//! decides alone, and systems approve nothing.

use stockmesh_proto::common::v1::{Principal, PrincipalKind};
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{ApprovalAuthority, OfficeFact};
use stockmesh_types::{BusinessDate, LegalEntity, Reason, Reject, same_person};

use crate::journal::Stamp;
use crate::outcome::Stop;
use crate::period::Period;
use crate::post::incoming::{Incoming, plausible};
use crate::records::{CloseState, Decision};
use crate::settings::Settings;
use crate::settings::practice::SOFT_CLOSES_END;
use crate::tables::{Closes, Ledger, Posted};

/// Longest reason or note, characters.
const MAX_REASON: usize = 500;

/// Outcome of a submitted document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Offered {
    /// Posted: its entry must be appended to the feed.
    Taken,
    /// Accepted earlier with the same content: there is nothing to write.
    Repeated,
}

/// The person who submitted a document.
pub(super) struct Author {
    /// As records name them: `alice`, `system/erp`.
    pub name: String,
    pub is_person: bool,
    pub standing: Standing,
    pub authority: ApprovalAuthority,
}

/// Origin of a document. Earlier releases compared people's names letter by letter. Documents that they accepted are still accepted when the books
/// are recomputed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// Submitted now.
    New,
    /// Already an entry of the feed.
    Taken,
}

impl Author {
    /// Reads the author of a document: a person, a system, finance itself for its own corrections, or a desk for a customer's details, an erasure
    /// and a purchase order's prices.
    pub(super) fn of(body: &EntryBody, fact: &OfficeFact, standing: Standing) -> Result<Self, Reject> {
        let (document, authority) = (fact.document.as_ref(), fact.authority());
        let nobody = || Reject::new(Reason::MissingField, "nobody is named who hands this in").field("person");
        let Principal { kind, id } = body.principal.as_ref().ok_or_else(nobody)?;
        if id.is_empty() {
            return Err(nobody());
        }
        let kind = PrincipalKind::try_from(*kind).unwrap_or(PrincipalKind::Unspecified);
        if matches!(document, Some(Document::StoredValuesCorrected(_))) != (kind == PrincipalKind::Finance) {
            let message = "finance corrects its values itself, and hands in nothing else";
            return Err(Reject::new(Reason::NotAllowed, message).field("person"));
        }
        // An erasure removes the rules that name a customer.
        let removes_rule = matches!(document, Some(Document::BankRuleSet(set))
            if set.rule.as_ref().is_some_and(|rule| rule.account.is_empty()));
        match kind {
            PrincipalKind::Finance => Ok(Self { name: format!("finance/{id}"), is_person: false, standing, authority }),
            // Where nobody is authenticated, the request's word counts.
            PrincipalKind::User | PrincipalKind::Insecure => {
                Ok(Self { name: id.clone(), is_person: true, standing, authority })
            }
            PrincipalKind::System => Ok(Self { name: format!("system/{id}"), is_person: false, standing, authority }),
            PrincipalKind::Desk
                if matches!(
                    document,
                    Some(
                        Document::CustomerDetailsErased(_)
                            | Document::CustomerDetailsSet(_)
                            | Document::PurchasePricesAgreed(_)
                    )
                ) || removes_rule =>
            {
                Ok(Self { name: format!("desk/{id}"), is_person: false, standing, authority })
            }
            PrincipalKind::Unspecified | PrincipalKind::Node | PrincipalKind::Coordinator | PrincipalKind::Desk => {
                Err(Reject::new(Reason::NotAllowed, "documents come from people and their systems").field("person"))
            }
        }
    }

    /// Checks the second person of a document that needs two people.
    pub(super) fn check_second(&self, first: &str, what: &str) -> Result<(), Reject> {
        if !self.is_person {
            let message = format!("{} may not approve {what}: a person must", self.name);
            return Err(Reject::new(Reason::NotAllowed, message).field("person"));
        }
        match self.authority {
            ApprovalAuthority::Owner => return Ok(()),
            ApprovalAuthority::Staff => {
                return Err(Reject::new(Reason::NotAllowed, format!("{what} waits for an owner")).field("person"));
            }
            ApprovalAuthority::Unspecified => {}
        }
        let same = match self.standing {
            Standing::New => same_person(&self.name, first),
            Standing::Taken => self.name == first,
        };
        if same {
            let message = format!("{first} prepared {what}: another person must approve it");
            return Err(Reject::new(Reason::SamePerson, message).field("person"));
        }
        Ok(())
    }
}

/// A document on its way into the books.
pub(super) struct Handed<'a> {
    pub incoming: &'a Incoming<'a>,
    pub author: Author,
}

impl Handed<'_> {
    /// Checks the second person, unless the business has none: its one person may pay any amount alone.
    pub(super) fn check_second_or_alone(&self, settings: &Settings, first: &str, what: &str) -> Result<(), Reject> {
        if settings.payables.payment_alone_minor == i64::MAX && self.author.is_person {
            return Ok(());
        }
        self.author.check_second(first, what)
    }

    pub(super) fn decision(&self, note: String) -> Decision {
        Decision { by: self.author.name.clone(), time_ms: self.time_ms(), note }
    }

    pub(super) fn time_ms(&self) -> i64 {
        self.incoming.body.time_ms
    }

    pub(super) fn seq(&self) -> u64 {
        self.incoming.source.seq
    }

    /// Entry dates for a day that the document names.
    pub(super) fn stamp_on(&self, day: BusinessDate) -> Stamp {
        Stamp { source: self.incoming.source.clone(), effective: day, posting: day }
    }
}

/// A day that a document names, in a period that its author may post into.
pub(super) fn open_day<B: Closes + Ledger>(
    books: &mut B,
    text: &str,
    entity: &LegalEntity,
    author: &Author,
    field: &str,
) -> Posted<BusinessDate, B> {
    let day = BusinessDate::parse(text).map_err(|reject| reject.field(field))?;
    plausible(day).map_err(|reject| reject.field(field))?;
    check_may_post(books, day, entity, author, field)?;
    Ok(day)
}

/// Refuses to approve a document of a closed period. After a soft close, either the author or the approver must still be allowed to post. If only one
/// person is allowed, someone else must still be able to approve.
pub(super) fn check_may_approve<B: Closes + Ledger>(
    books: &mut B,
    day: BusinessDate,
    entity: &LegalEntity,
    (author, prepared_by): (&Author, &str),
    field: &str,
) -> Posted<(), B> {
    if books.settings().practice >= SOFT_CLOSES_END {
        check_open(books, day, entity).map_err(|reject| reject.field(field))?;
        match check_soft(books, day, entity, prepared_by) {
            Err(Stop::Refuse(_)) => {}
            other => return other,
        }
    }
    check_may_post(books, day, entity, author, field)
}

/// Refuses a day in a closed period, or in a soft-closed period into which this person may not post.
pub(super) fn check_may_post<B: Closes + Ledger>(
    books: &mut B,
    day: BusinessDate,
    entity: &LegalEntity,
    author: &Author,
    field: &str,
) -> Posted<(), B> {
    check_open(books, day, entity).map_err(|reject| reject.field(field))?;
    match check_soft(books, day, entity, &author.name) {
        Err(Stop::Refuse(reject)) => Err(reject.field(field).into()),
        other => other,
    }
}

pub(super) fn check_open<B: Ledger>(books: &B, day: BusinessDate, entity: &LegalEntity) -> Result<(), Reject> {
    match books.open_from(entity) {
        Some(open_from) if day < open_from => {
            let message =
                format!("the books of {entity} are closed up to the day before {open_from}: {day} is too early");
            Err(Reject::new(Reason::PeriodClosed, message))
        }
        _ => Ok(()),
    }
}

/// Reads a required text.
pub(super) fn reason(text: &str, field: &str) -> Result<String, Reject> {
    if text.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, format!("{field} is missing: say why")).field(field));
    }
    note(text, field)
}

/// Reads an optional text.
pub(super) fn note(text: &str, field: &str) -> Result<String, Reject> {
    if text.chars().count() > MAX_REASON {
        let message = format!("{field} is longer than {MAX_REASON} characters");
        return Err(Reject::new(Reason::TextTooLong, message).field(field));
    }
    Ok(text.trim().to_owned())
}

/// Refuses a person's document for a soft-closed period, unless that person may still post.
pub(super) fn check_soft<B: Closes>(
    books: &mut B,
    day: BusinessDate,
    entity: &LegalEntity,
    author: &str,
) -> Posted<(), B> {
    let period = Period::of(day);
    if let Some(close) = books.close(entity, period)?
        && close.state == CloseState::Soft
        && !same_person(&close.soft_by, author)
        && !close.still_posting.iter().any(|person| same_person(person, author))
    {
        let message =
            format!("{period} of {entity} is closed softly by {}: {author} may not post into it", close.soft_by);
        return Err(Reject::new(Reason::PeriodClosed, message).into());
    }
    Ok(())
}

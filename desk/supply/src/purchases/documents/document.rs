//! Gathers an order's document from the order, its supplier, its site and the letterhead, and makes its files.

use axum::response::Response;
use desk_base::mail::{Attachment, Mail};
use desk_base::{launcher, sites};
use desk_catalog::items::catalog;
use kit::Desk;
use kit::store::{Connection, Stop};
use kit::web::attachment;
use kit::web::locale::Locale;
use stockmesh_desk_core::purchase_documents::{OrderDocument, Party};
use stockmesh_office_proto::v1::{BusinessCompany, Letterhead, Purchase, Supplier};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::{dispatches, letterhead, pdf, texts as say};
use crate::{purchases, suppliers};

/// Formats of downloads, each with its label.
pub const FORMATS: [(&str, &str); 3] = [("pdf", "PDF"), ("csv", "CSV"), ("ubl", "UBL")];

pub struct Document {
    /// Internal: a supplier sees only `content`.
    pub order: Purchase,
    pub content: OrderDocument,
    pub(super) letterhead: Letterhead,
    pub(super) legal_entity: String,
}

impl Document {
    fn read(connection: &Connection, order_id: &str, locale: &Locale) -> Result<Self, Stop> {
        let order = purchases::get(connection, order_id)?;
        let unknown = || Supplier { name: order.supplier_id.clone(), ..Supplier::default() };
        let supplier = suppliers::resolve(connection, &order.supplier_id)?.unwrap_or_else(unknown);
        let site = sites::profile(connection, &order.node)?;
        let letterhead = letterhead::find(connection, &site.legal_entity)?.unwrap_or_default();
        let party = |name, address: Option<_>| Party { name, address: address.unwrap_or_default(), ..Party::default() };
        let mut content = OrderDocument {
            order_date: locale.date(order.approved_time_ms.max(order.created_time_ms)),
            issue_date: locale.date(dispatches::first_ms(connection, &order)?.unwrap_or_else(now_ms)),
            supplier: Party { vat_number: supplier.vat_number, ..party(supplier.name, supplier.address) },
            site: party(locale.site(&order.node), site.details.and_then(|details| details.address)),
            account_number: supplier.account_number,
            payment_days: supplier.payment_days,
            delivery_terms: supplier.delivery_terms,
            terms: letterhead.terms.clone(),
            ..OrderDocument::new(&order, dispatches::previous(connection, &order)?.as_ref())
        };
        if content.revision == 1 {
            content.issue_date.clone_from(&content.order_date);
        }
        let names = catalog::names(connection, content.lines.iter().map(|line| &line.item))?;
        for line in &mut content.lines {
            line.name.clone_from(names.get(&line.item).filter(|name| !name.is_empty()).unwrap_or(&line.item));
        }
        Ok(Self { order, content, letterhead, legal_entity: site.legal_entity })
    }

    /// Until there is a letterhead, the buyer is the company of Set-up. Without that, it is named like the mails' sender or the legal entity.
    pub async fn load(desk: &Desk, order_id: &str) -> Result<Self, Reject> {
        let (order_id, locale) = (order_id.to_owned(), desk.locale());
        let mut document = desk.readers.read(move |connection| Self::read(connection, &order_id, &locale)).await?;
        if document.letterhead.name.is_empty() {
            let business = launcher::business(desk).await?.unwrap_or_default();
            let company = launcher::company_of(&business, &document.legal_entity).cloned();
            let name = Mail::of(desk).map_or_else(|| document.legal_entity.clone(), Mail::shop);
            let BusinessCompany { name, address, vat_number, .. } =
                company.unwrap_or(BusinessCompany { name, ..Default::default() });
            document.letterhead = Letterhead { name, address, vat_number, ..Letterhead::default() };
        }
        let Letterhead { name, address, vat_number, email, phone, .. } = document.letterhead.clone();
        document.content.buyer = Party { name, address: address.unwrap_or_default(), vat_number, email, phone };
        Ok(document)
    }

    pub(super) async fn file(&self, desk: &Desk, format: &str) -> Result<Attachment, Reject> {
        let (extension, media_type, content) = match format {
            "" | "pdf" => ("pdf", "application/pdf", pdf::render(self, &desk.locale()).await?),
            "csv" => ("csv", "text/csv; charset=utf-8", self.content.csv()?.into_bytes()),
            "ubl" => ("xml", "application/xml", self.content.ubl()?.into_bytes()),
            _ => return Err(Reject::new(Reason::InvalidValue, say::NO_FORMAT).field("format")),
        };
        Ok(Attachment { name: format!("{}.{extension}", self.content.file_stem()), media_type, content })
    }

    pub async fn download(&self, desk: &Desk, format: &str) -> Result<Response, Reject> {
        let Attachment { name, media_type, content } = self.file(desk, format).await?;
        let (stem, extension) = name.rsplit_once('.').unwrap_or_default();
        Ok(attachment(stem, extension, media_type, content))
    }
}

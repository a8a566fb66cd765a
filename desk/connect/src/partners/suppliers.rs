//! Purchase orders in a supplier's folder, and the supplier's acknowledgements (997).

use std::sync::Arc;

use desk_supply::purchases::documents::SupplierFolders;
use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::purchase_documents::OrderDocument;
use stockmesh_formats::x12::{Acknowledged, Address, Envelope, Interchange, written};
use stockmesh_types::{Reason, Reject};

use super::outcome::Booked;
use super::stored::{self, Phase};
use super::tables::files::State;
use super::{OrderFormat, Partner, folder, silent, tables};

pub struct Folders;

#[tonic::async_trait]
impl SupplierFolders for Folders {
    fn partner_of(
        &self,
        connection: &Connection,
        desk: &Desk,
        references: &[String],
    ) -> Result<Option<String>, StoreError> {
        // A paused partner's orders wait, and don't go by mail.
        let mut partners =
            stored::with_file(connection, desk.config.get(), &[Phase::Active, Phase::Paused])?.into_iter();
        let found = partners.find(|(_, partner)| partner.supplier.as_ref().is_some_and(|id| references.contains(id)));
        Ok(found.map(|(name, _)| name))
    }

    fn draw_control(&self, connection: &Connection, partner: &str, now_ms: i64) -> Result<u32, StoreError> {
        tables::draw_control(connection, partner, now_ms)
    }

    async fn write(
        &self,
        desk: &Arc<Desk>,
        name: &str,
        order: &OrderDocument,
        control: u32,
        time_ms: i64,
    ) -> Result<(), Reject> {
        let invalid = |why: String| Reject::new(Reason::InvalidValue, why);
        let unset = || invalid(format!("the desk's settings have no [partners.{name}.purchase_orders]"));
        let partner = Partner::of(desk, name).await?.ok_or_else(unset)?;
        let (file, text) = match partner.settings.purchase_orders.as_ref().ok_or_else(unset)? {
            OrderFormat::Csv {} => (format!("{}.csv", order.file_stem()), order.csv()?),
            OrderFormat::Ubl {} => (format!("{}.xml", order.file_stem()), order.ubl()?),
            OrderFormat::X12 { us, them, test } => {
                let (from, to) = (Address::parse(us).map_err(invalid)?, Address::parse(them).map_err(invalid)?);
                let (date, time) = partner.written_at(time_ms);
                let envelope = Envelope { from, to, is_test: *test, control, date, time };
                (format!("850-{control:09}-{}.edi", order.file_stem()), written(&envelope, &[order.x12()?]))
            }
        };
        folder::visit(&partner.settings).await.map_err(silent)?.give(&file, &text).await.map_err(silent)
    }
}

/// Books a file that only acknowledges purchase orders; `None`: it is another file. A rejection stays open for a person.
pub(super) fn acknowledged(partner: &Partner, all: &[Interchange]) -> Option<Booked> {
    partner.settings.purchase_orders.as_ref()?;
    let sets = all.iter().flat_map(|of| &of.groups).flat_map(|group| &group.sets);
    let answers = sets.map(|set| Acknowledged::read(set).ok().filter(|answer| answer.kind == "PO"));
    let answers = answers.collect::<Option<Vec<_>>>().filter(|answers| !answers.is_empty())?;
    let rejected = answers.iter().filter(|answer| !answer.is_accepted);
    let why: Vec<_> = rejected
        .map(|of| format!("the supplier rejected the purchase order in file {}: {}", of.group, of.why))
        .collect();
    Some(Booked::new(if why.is_empty() { State::Booked } else { State::Refused }, "X12 997", why.join("; ")))
}

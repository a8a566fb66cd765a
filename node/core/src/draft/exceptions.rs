//! Raises and closes exceptions, for the commands that detect or resolve their cause.
//!
//! Must not know: the subject of an exception. Owner roles are in [`stockmesh_types::exception`].

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ExceptionRaised, ExceptionResolved};
use stockmesh_types::{ExceptionCode, Principal, Reason, Reject};

use super::Draft;
use crate::site::count_hold::held_by;
use crate::site::raise::Raise;
use crate::site::{Exception, ExceptionId, HeldUnits};

impl Draft<'_> {
    /// Raises an exception, and records the fact. `held` is the units in receiving that wait for its decision.
    pub(crate) fn raise(&mut self, raise: Raise<'_>, held: Option<HeldUnits>) -> ExceptionId {
        self.raise_against(raise, held, None)
    }

    /// Raises an exception if the command has booked a sale or moved cash. The caller can't close it.
    pub(crate) fn report_excess(&mut self, by: &Principal, description: &str) {
        let document = self.facts.iter().find_map(|fact| match fact {
            Fact::SoldAtCounter(sale) => Some(("sale", sale.sale_id.clone())),
            Fact::SaleRecorded(recorded) => Some(("sale", recorded.sale.as_ref()?.sale_id.clone())),
            Fact::CashMoved(moved) => Some(("drawer", moved.drawer.clone())),
            _ => None,
        });
        if let Some((document_kind, document_id)) = &document {
            let (code, description) = (ExceptionCode::LimitExceeded, description.to_owned());
            let raise = Raise { code, stock_key: None, quantity: 0, document_kind, document_id, line: 0, description };
            self.raise_against(raise, None, Some(by));
        }
    }

    /// Tells planners of a transfer's units that this command cancelled, because no other site stands in for them. A cancellation that
    /// `may_be_wanted`, such as the coordinator's, counts only during a shortfall.
    pub(crate) fn report_cut_transfers(&mut self, may_be_wanted: bool) {
        let cut = self.allocations.iter().filter(|(_, work)| !work.handling.transfer_id.is_empty()).filter_map(
            |(id, work)| {
                let units = work.cancelled - self.state.open_allocation(*id)?.cancelled;
                let is_short = self.state.cell(&work.stock_key).is_some_and(|cell| cell.shortfall() > 0);
                (units > 0 && (is_short || !may_be_wanted))
                    .then(|| (work.stock_key.clone(), work.handling.transfer_id.clone(), units))
            },
        );
        for (key, transfer, units) in cut.collect::<Vec<_>>() {
            let words =
                format!("{units} units of {key} of transfer {transfer} are cancelled: the site can't ship them");
            self.except(ExceptionCode::TransferShort, Some(&key), units, "transfer", &transfer, words);
        }
    }

    fn raise_against(
        &mut self,
        raise: Raise<'_>,
        held: Option<HeldUnits>,
        exceeded_by: Option<&Principal>,
    ) -> ExceptionId {
        let id = ExceptionId(self.issue());
        let Raise { code, stock_key, quantity, document_kind, document_id, line, description } = raise;
        let raised = ExceptionRaised {
            exception_id: id.to_string(),
            // Codes are few.
            code: i32::try_from(code.number()).unwrap_or_default(),
            stock_key: stock_key.map(Into::into),
            quantity,
            document_kind: document_kind.to_owned(),
            document_id: document_id.to_owned(),
            line,
            description,
            exceeded_by: exceeded_by.map(Into::into),
        };
        let record = Exception { raised: Some(raised.clone()), raised_time_ms: self.meta.time.0, held, loss: None };
        self.site.exceptions.put(id, record);
        self.say(Fact::ExceptionRaised(raised));
        id
    }

    /// An open exception.
    ///
    /// # Errors
    /// [`Reason::UnknownException`].
    pub(crate) fn open_exception(&self, id: ExceptionId) -> Result<&Exception, Reject> {
        self.site.exceptions.get(&id).ok_or_else(|| {
            let message = format!("node {} has no open exception {id}", self.state().identity().node);
            Reject::new(Reason::UnknownException, message).field("exception_id")
        })
    }

    /// Closes an exception, and records the fact. `serials` are the units named to settle it.
    pub(crate) fn close_exception(&mut self, id: ExceptionId, resolution: &str, serials: Vec<String>) {
        if let Some(key) = self.site.exceptions.get(&id).and_then(held_by) {
            self.review(&key);
        }
        self.site.exceptions.remove(id);
        let fact = ExceptionResolved { exception_id: id.to_string(), resolution: resolution.to_owned(), serials };
        self.say(Fact::ExceptionResolved(fact));
    }
}

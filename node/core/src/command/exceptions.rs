//! ResolveException: a person closes an exception that does not close automatically. If units moved without their serial numbers, the person supplies
//! the numbers. If units were reported lost, the person enters how many were found.

use stockmesh_proto::node::v1::ResolveExceptionResponse;
use stockmesh_types::{Quantity, Reason, Reject};

use super::losses;
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::{ExceptionId, Label};
use crate::standing::require_second_person;

/// Closes an exception.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolveException {
    /// Exception.
    pub exception: ExceptionId,
    /// Action taken, for people.
    pub resolution: String,
    /// Serial numbers that the exception asks for.
    pub serials: Vec<Label>,
    /// How many of the units reported lost were found.
    pub found: Option<Quantity>,
}

impl ResolveException {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { exception, resolution, serials, found } = self;
        if let Some(held) = &draft.open_exception(exception)?.held {
            let message =
                format!("exception {exception} holds {} units in receiving: accept or refuse them", held.quantity);
            return Err(Reject::new(Reason::ExceptionHolds, message).field("exception_id"));
        }
        if let Some(first) =
            draft.open_exception(exception)?.raised.as_ref().and_then(|raised| raised.exceeded_by.clone())
        {
            require_second_person(&[first], context, "went beyond the limit")?;
        }
        match (draft.open_exception(exception)?.loss.clone(), found) {
            (Some(loss), Some(found)) => {
                require_second_person(loss.reported_by.as_slice(), context, "reported the loss")?;
                losses::decide(draft, exception, &loss, found)?;
                draft.settle();
            }
            (Some(loss), None) => {
                let message = format!(
                    "{} units of exception {exception} were reported lost: say how many were found again, 0 or more (`--found`)",
                    loss.quantity
                );
                return Err(Reject::new(Reason::ExceptionHolds, message).field("found"));
            }
            (None, Some(_)) => {
                let message = format!("exception {exception} is about no reported loss: leave out how many were found");
                return Err(Reject::new(Reason::InvalidValue, message).field("found"));
            }
            (None, None) => {}
        }
        match draft.open_exception(exception)?.unidentified() {
            Some((stock_key, quantity)) => draft.identify(&stock_key, quantity, &serials)?,
            None if serials.is_empty() => {}
            None => {
                let message = format!("exception {exception} asks for no serial numbers: leave them out");
                return Err(Reject::new(Reason::InvalidValue, message).field("serials"));
            }
        }
        draft.close_exception(exception, &resolution, serials.iter().map(ToString::to_string).collect());
        Ok(Answer::ExceptionResolved(ResolveExceptionResponse { exception_id: exception.to_string() }))
    }
}

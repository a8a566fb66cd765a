//! Steps of pickups: setting goods aside, and handing them over.

use ring::rand::{SecureRandom, SystemRandom};
use stockmesh_proto::node::v1::*;
use stockmesh_types::{Reason, Reject};

use crate::floor::packing::steps::{no_printer, ship_lines};
use crate::floor::steps::{Doing, Done};

async fn print_bag(doing: &Doing<'_>, pickup_id: &str) -> Result<(), Reject> {
    let printer = doing.floor.printer.as_ref().ok_or_else(no_printer)?;
    let label = super::label(doing.floor, doing.person, pickup_id).await?;
    let content = if printer.format() == DocumentFormat::Zpl { label.to_zpl().into_bytes() } else { label.to_pdf() };
    printer.print(doing.t().pickup, &content).await
}

pub(in crate::floor) async fn bag_again(doing: &Doing<'_>) -> Result<Done, Reject> {
    print_bag(doing, doing.form.get("pickup")).await?;
    Done::said(doing.t().said_prints)
}

/// Six digits that nobody can guess.
fn new_code() -> Result<String, Reject> {
    let mut bytes = [0; 8];
    let none = |_| Reject::new(Reason::Overloaded, "the system gives no random numbers: try again");
    SystemRandom::new().fill(&mut bytes).map_err(none)?;
    Ok(format!("{:06}", u64::from_be_bytes(bytes) % 1_000_000))
}

pub(in crate::floor) async fn set_aside(doing: &Doing<'_>) -> Result<Done, Reject> {
    let order_id = doing.form.get("order").to_owned();
    let request = StagePickupRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        pickup_id: doing.document(&order_id),
        order_id,
        code: doing.form.get("code").to_owned(),
        ..StagePickupRequest::default()
    };
    let (pickup_id, t) = (request.pickup_id.clone(), doing.t());
    doing.node().call(request).await?;
    Done::said(match print_bag(doing, &pickup_id).await {
        Ok(()) => t.pickups.bag_prints,
        Err(_) if doing.floor.printer.is_none() => t.said_set_aside,
        Err(_) => t.pickups.bag_failed,
    })
}

/// The typed code. An empty code is refused here, so that it does not use up one of the few allowed attempts.
fn typed_code(text: &str) -> Result<String, Reject> {
    let code: String = text.chars().filter(char::is_ascii_digit).collect();
    if code.is_empty() {
        return Err(Reject::new(Reason::MissingField, "ask for the code, or check their ID").field("code"));
    }
    Ok(code)
}

/// Hands goods over. A customer who shows ID needs no code: the pickup gets a new code, which is used at once.
pub(in crate::floor) async fn hand_over(doing: &Doing<'_>) -> Result<Done, Reject> {
    let pickup_id = doing.form.get("pickup").to_owned();
    let (lines, t) = (ship_lines(doing)?, doing.t());
    // No lines mean everything.
    if lines.is_empty() && !doing.form.lines("line")?.is_empty() {
        return Err(Reject::new(Reason::QuantityNotPositive, t.pickups.none_taken).field("line"));
    }
    let is_known = doing.form.get("identity") == "yes";
    let code = if is_known { new_code()? } else { typed_code(doing.form.get("code"))? };
    if is_known {
        let request = ReplacePickupCodeRequest {
            node: doing.site(),
            request_id: stockmesh_service::request::new_request_id(),
            pickup_id: pickup_id.clone(),
            code: code.clone(),
            skip_mail: true,
        };
        doing.before().call(request).await?;
    }
    let request = HandOverPickupRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        shipment_id: doing.document(&pickup_id),
        pickup_id,
        code,
        lines,
        age_checked: doing.form.get("age") == "yes",
        ..HandOverPickupRequest::default()
    };
    Done::said(match doing.node().call(request).await?.pickup {
        None => t.said_handed_over,
        Some(_) if is_known => t.pickups.rest_needs_id,
        Some(_) => t.pickups.rest_waits,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_code_is_not_a_wrong_one() {
        assert_eq!(typed_code(" 884 617 ").unwrap(), "884617");
        assert_eq!(typed_code(" ").unwrap_err().reason, Reason::MissingField);
    }
}

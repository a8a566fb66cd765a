//! Till drawers over gRPC: requests become commands, answers come from the actor.
//!
//! Must not know: how the cash in a drawer is totalled.

use prost::Message as _;
use stockmesh_node_core::Answer;
use stockmesh_node_core::command::{self as core, Command};
use stockmesh_node_core::documents::drawer::{drawer_for, drawer_name};
use stockmesh_proto::common::v1::{Money as WireMoney, TaxLine};
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, entered_currency, required, short_text, specified};
use stockmesh_proto::feed::v1::{CashPieces, CashReason, OrderCash};
use stockmesh_proto::node::v1::drawer_service_server::DrawerService;
use stockmesh_proto::node::v1::*;
use stockmesh_service::status::{internal, to_status};
use stockmesh_types::{Money, OrderId, Reason, Reject, RequestId};
use tonic::{Request, Response, Status};

use super::{Change, NodeApi, boxed_change_method, changes, stamp};
use crate::writer::View;

/// Longest note on a payment.
const MAX_NOTE: usize = 200;
/// Most denominations in one count. No currency has even half as many.
const MAX_PIECES: usize = 50;

changes! {
    MoveCashRequest => move_cash,
    CountDrawerRequest => count,
    SignDrawerCountRequest => sign,
}

fn money(given: &Option<WireMoney>, field: &str) -> Result<Money, Reject> {
    let WireMoney { currency_code, minor } = required(given, field)?;
    let currency = entered_currency(currency_code, &format!("{field}.currency_code"))?;
    if minor.unsigned_abs() > MAX_AMOUNT_MINOR.unsigned_abs() {
        let message = format!("{field}.minor is {minor}, at most {MAX_AMOUNT_MINOR}");
        return Err(Reject::new(Reason::AmountTooLarge, message).field(format!("{field}.minor")));
    }
    Ok(Money { currency, minor: *minor })
}

fn not_negative(money: Money, field: &str) -> Result<Money, Reject> {
    if money.minor >= 0 {
        return Ok(money);
    }
    let message = format!("{field}.minor is {}: give 0 or more", money.minor);
    Err(Reject::new(Reason::AmountNegative, message).field(format!("{field}.minor")))
}

fn move_cash(request: &MoveCashRequest, stamp: RequestId) -> Result<Command, Reject> {
    let MoveCashRequest { node: _, request_id: _, drawer, amount, reason, note, has_vat_receipt, tax_class: _ } =
        request;
    let (reason, mut amount) = (specified(*reason, "reason")?, money(amount, "amount")?);
    if reason == CashReason::Float {
        amount = not_negative(amount, "amount")?;
    } else if amount.minor == 0 {
        return Err(Reject::new(Reason::AmountNegative, "amount.minor is 0: nothing moves").field("amount.minor"));
    }
    short_text(note, MAX_NOTE, "note")?;
    if matches!(reason, CashReason::Purchase | CashReason::Other) && note.trim().is_empty() {
        return Err(Reject::new(Reason::MissingField, "note is missing: say what the money is for").field("note"));
    }
    if *has_vat_receipt && reason != CashReason::Purchase {
        return Err(Reject::new(Reason::InvalidValue, "only a purchase has VAT").field("has_vat_receipt"));
    }
    Ok(Command::MoveCash(core::MoveCash {
        movement_id: OrderId::new(&stamp.to_string())?,
        drawer: drawer_name(drawer)?,
        amount,
        reason,
        note: note.trim().to_owned(),
        rates: Vec::new(),
        limit: None,
    }))
}

/// Checks that the coins and notes, if listed, add up to the counted amount.
fn check_pieces(pieces: &[CashPieces], counted: Money) -> Result<(), Reject> {
    let wrong = |message: String| Err(Reject::new(Reason::InvalidValue, message).field("pieces"));
    if pieces.len() > MAX_PIECES {
        return wrong(format!("{} values of coins and notes, at most {MAX_PIECES}", pieces.len()));
    }
    let mut sum = 0_i64;
    for (n, CashPieces { value_minor, pieces: count }) in pieces.iter().enumerate() {
        if *value_minor <= 0 || *count < 0 || pieces[..n].iter().any(|other| other.value_minor == *value_minor) {
            return wrong(format!("{count} pieces of {value_minor}: each value stands once, and is above 0"));
        }
        sum = sum.saturating_add(value_minor.saturating_mul(*count));
    }
    if pieces.is_empty() || sum == counted.minor {
        return Ok(());
    }
    wrong(format!("the pieces are {sum} minor units together, and {} are given as counted", counted.minor))
}

fn count(request: &CountDrawerRequest, stamp: RequestId) -> Result<Command, Reject> {
    let CountDrawerRequest { node: _, request_id: _, drawer, counted, pieces, begun_time_ms } = request;
    let counted = not_negative(money(counted, "counted")?, "counted")?;
    check_pieces(pieces, counted)?;
    let count_id = OrderId::new(&stamp.to_string())?;
    Ok(Command::CountDrawer(core::CountDrawer {
        count_id,
        drawer: drawer_name(drawer)?,
        counted,
        pieces: pieces.clone(),
        begun_ms: *begun_time_ms,
    }))
}

fn sign(request: &SignDrawerCountRequest, _: RequestId) -> Result<Command, Reject> {
    Ok(Command::SignDrawerCount(core::SignDrawerCount { drawer: drawer_name(&request.drawer)? }))
}

impl NodeApi {
    async fn purchase_rates(&self, request: &Request<MoveCashRequest>) -> Result<Vec<TaxLine>, Status> {
        let (node, class) = (&request.get_ref().node, request.get_ref().tax_class.clone());
        let prices = self.admit(request, node).map_err(|reject| to_status(&reject))?.0.prices.clone();
        let look = move |view: &View<'_>| {
            let unknown =
                || Reject::new(Reason::InvalidValue, "the site knows no VAT of this class").field("tax_class");
            prices.purchase_rates(view.state.date_of(view.now)).remove(&class).ok_or_else(unknown)
        };
        self.look(request, node, look).await
    }

    /// Makes a drawer expect cash that the desk recorded for an order. The API has no such method: a caller could hide missing cash with it.
    pub(crate) async fn expect_order_cash(
        &self,
        request: &Request<OrderCash>,
        node: &str,
        request_id: &str,
        time_ms: i64,
    ) -> Result<(), Reject> {
        let (hosted, _, by) = self.admit(request, node)?;
        let cash = request.get_ref();
        let stamp = stamp(request_id, "OrderCash", &cash.encode_to_vec())?;
        let (payment_id, amount) = (OrderId::new(&cash.payment_id)?, money(&cash.amount, "amount")?);
        let drawers = hosted.node.read(|view| Ok(view.archive.drawers())).await?;
        let drawer = drawer_for(drawers, payment_id.as_str(), amount.currency.code());
        let movement_id = OrderId::new(&stamp.id.to_string())?;
        let command = Command::ExpectOrderCash(core::ExpectOrderCash {
            movement_id,
            payment_id,
            drawer,
            amount,
            time_ms: Some(time_ms),
        });
        hosted.node.command(by, Some(stamp), command).await.map(drop)
    }
}

impl DrawerService for NodeApi {
    async fn move_cash(&self, r: Request<MoveCashRequest>) -> Result<Response<MoveCashResponse>, Status> {
        let limit = self.pay_out_limit(&r)?;
        let rates = if r.get_ref().has_vat_receipt { self.purchase_rates(&r).await? } else { Vec::new() };
        let complete = |command: &mut Command| {
            if let Command::MoveCash(cash) = command {
                (cash.rates, cash.limit) = (rates, limit);
            }
        };
        match self.change_with(&r, complete).await? {
            Answer::CashMoved(response) => Ok(Response::new(*response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    }

    async fn count_drawer(&self, r: Request<CountDrawerRequest>) -> Result<Response<CountDrawerResponse>, Status> {
        boxed_change_method!(self, r, DrawerCounted)
    }

    async fn sign_drawer_count(
        &self,
        r: Request<SignDrawerCountRequest>,
    ) -> Result<Response<SignDrawerCountResponse>, Status> {
        boxed_change_method!(self, r, DrawerSigned)
    }

    async fn list_drawers(&self, r: Request<ListDrawersRequest>) -> Result<Response<ListDrawersResponse>, Status> {
        let drawers = self.look(&r, &r.get_ref().node, |view| Ok(view.archive.drawers())).await?;
        let drawers = drawers.iter().map(|(name, drawer)| drawer.view(name)).collect();
        Ok(Response::new(ListDrawersResponse { drawers }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(minor: i64, reason: CashReason, note: &str) -> MoveCashRequest {
        let amount = Some(WireMoney { currency_code: "GBP".into(), minor });
        MoveCashRequest {
            drawer: "till-1".into(),
            amount,
            reason: reason.into(),
            note: note.into(),
            ..Default::default()
        }
    }

    #[test]
    fn money_that_leaves_the_site_has_a_purpose() {
        let stamp = RequestId::new("019b0768-6a1c-7c3e-9d20-000000000001").unwrap();
        let field = |request: MoveCashRequest| move_cash(&request, stamp).map(|_| ()).map_err(|reject| reject.field);
        assert_eq!(field(request(-500, CashReason::Purchase, "stamps")), Ok(()));
        assert_eq!(field(request(10_000, CashReason::Float, "")), Ok(()));
        for (wrong, at) in [
            (request(-500, CashReason::Purchase, " "), "note"),
            (request(0, CashReason::Safe, ""), "amount.minor"),
            (request(-1, CashReason::Float, ""), "amount.minor"),
            (request(1, CashReason::Unspecified, ""), "reason"),
            (MoveCashRequest { drawer: "Till 1".into(), ..request(1, CashReason::Safe, "") }, "drawer"),
        ] {
            assert_eq!(field(wrong), Err(at.to_owned()));
        }
    }

    #[test]
    fn coins_and_notes_add_up() {
        let of = |pieces: &[(i64, i64)]| -> Vec<CashPieces> {
            pieces
                .iter()
                .map(|(value_minor, pieces)| CashPieces { value_minor: *value_minor, pieces: *pieces })
                .collect()
        };
        let counted = money(&Some(WireMoney { currency_code: "GBP".into(), minor: 2_050 }), "counted").unwrap();
        for (pieces, sound) in [
            (of(&[(2_000, 1), (50, 1), (20, 0)]), true),
            (of(&[]), true),
            (of(&[(2_000, 1)]), false),
            (of(&[(50, 41), (50, 0)]), false),
            (of(&[(-50, -41)]), false),
        ] {
            assert_eq!(check_pieces(&pieces, counted).is_ok(), sound, "{pieces:?}");
        }
    }
}

//! Gift cards in a till's requests. Their numbers are sealed before anything is hashed or stored, and their amounts are held before a sale is booked.
//!
//! Must not know: how the desk keeps balances.

use stockmesh_node_core::DocumentKind;
use stockmesh_node_core::documents::{Document, SaleDocument};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::desk::v1::{
    CardAmount, CardHold, FetchCardBalanceRequest, FetchCardBalanceResponse, HoldCardsRequest,
};
use stockmesh_proto::feed::v1::{GiftCardRef, SaleDetails};
use stockmesh_proto::node::v1::{
    GetGiftCardBalanceRequest, GetGiftCardBalanceResponse, ReturnAtCounterRequest, VoidSaleRequest, VoidSaleResponse,
};
use stockmesh_service::card_seal;
use stockmesh_service::status::to_status;
use stockmesh_types::{OrderId, Reason, Reject, RequestId, Role};
use tonic::{Request, Response, Status};

use super::bundles::SaleRequest;
use super::{Hosted, NodeApi};
use crate::copies::prices::Agreed;
use crate::gift_cards::offline;

/// Fewest letters and digits of a number that takes money: shorter ones can be guessed.
const MIN_NEW: usize = 12;
const MAX_NUMBER: usize = 64;

fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

fn amount(card: Option<&GiftCardRef>, amount_minor: i64) -> Option<CardAmount> {
    card.map(|card| CardAmount { sealed: card.sealed.clone(), amount_minor })
}

impl Hosted {
    /// The number of a card, for the first print of a new one.
    pub async fn card_number(&self, card: &GiftCardRef) -> Option<String> {
        card_seal::open(&self.badges.desk_key().await, &card.sealed).map(|number| number.to_uppercase())
    }

    async fn seal(&self, number: &str, shortest: usize, field: &str) -> Result<GiftCardRef, Status> {
        let plain = card_seal::plain(number);
        if !(shortest..=MAX_NUMBER).contains(&plain.chars().count()) {
            let message = format!("this card's number must have {shortest} to {MAX_NUMBER} letters and digits");
            return Err(refused(Reject::new(Reason::InvalidValue, message).field(field)));
        }
        let sealed = card_seal::seal(&self.badges.desk_key().await, number);
        let sealed = sealed.ok_or_else(|| refused(offline("this node has not reached one yet")))?;
        Ok(GiftCardRef { number: String::new(), sealed, ending: card_seal::ending(&plain).to_uppercase() })
    }

    async fn stored_sale(&self, sale_id: &str) -> Result<Option<SaleDocument>, Status> {
        let Ok(id) = OrderId::new(sale_id) else { return Ok(None) };
        let read = self.node.read(move |view| Ok(view.archive.document(DocumentKind::Sale, &id)));
        Ok(match read.await.map_err(refused)? {
            Some(Document::Sale(sale)) => Some(sale),
            _ => None,
        })
    }
}

impl NodeApi {
    pub(super) async fn card_balance(
        &self,
        request: &Request<GetGiftCardBalanceRequest>,
    ) -> Result<GetGiftCardBalanceResponse, Status> {
        let GetGiftCardBalanceRequest { node, number } = request.get_ref();
        let (hosted, ..) = self.admit(request, node).map_err(refused)?;
        let fetch =
            FetchCardBalanceRequest { node: node.clone(), sealed: hosted.seal(number, 1, "number").await?.sealed };
        let FetchCardBalanceResponse { balance, expires_on, store_credit } =
            self.gift_cards.balance(&fetch).await.map_err(refused)?;
        Ok(GetGiftCardBalanceResponse { balance, expires_on, store_credit })
    }

    /// A sale's details with sealed numbers.
    pub(super) async fn sealed<R: SaleRequest>(
        &self,
        request: &Request<R>,
        details: Option<&SaleDetails>,
    ) -> Result<Option<SaleDetails>, Status> {
        let Some(mut details) = details.cloned() else { return Ok(None) };
        let (hosted, ..) = self.admit(request, request.get_ref().node()).map_err(refused)?;
        super::parse_tenders::check_counts(details.tenders.len(), details.gift_cards.len()).map_err(refused)?;
        for (n, part) in details.tenders.iter_mut().enumerate() {
            if let Some(card) = &mut part.card {
                *card = hosted.seal(&card.number, 1, &format!("details.tenders[{n}].card.number")).await?;
            }
        }
        for (n, load) in details.gift_cards.iter_mut().enumerate() {
            if let Some(card) = &mut load.card {
                *card = hosted.seal(&card.number, MIN_NEW, &format!("details.gift_cards[{n}].card.number")).await?;
            }
        }
        Ok(Some(details))
    }

    /// Seals a refund's numbers, and names the person who allows other tenders than the sale's.
    pub(super) async fn seal_refund(&self, request: &mut Request<ReturnAtCounterRequest>) -> Result<(), Status> {
        let Some(mut details) = request.get_ref().details.clone() else { return Ok(()) };
        let node = &request.get_ref().node;
        let (hosted, _, by) = self.admit(request, node).map_err(refused)?;
        super::parse_tenders::check_counts(details.tenders.len(), 0).map_err(refused)?;
        for (n, part) in details.tenders.iter_mut().enumerate() {
            let Some(card) = &mut part.card else { continue };
            let field = format!("details.tenders[{n}].card.number");
            // A card of the sale comes sealed.
            *card = match hosted.card_number(card).await {
                Some(number) if card.number.is_empty() => hosted.seal(&number, 1, &field).await?,
                _ => hosted.seal(&card.number, MIN_NEW, &field).await?,
            };
        }
        let manager = self.roles(request, node)?.contains(&Role::StoreManager).then_some(by.principal);
        let second = request.extensions().get::<Agreed>().map(|Agreed(second)| second.clone());
        let allowed_by = second.or(manager).filter(|_| !details.override_reason.trim().is_empty());
        details.override_by = allowed_by.map(|person| person.to_string()).unwrap_or_default();
        request.get_mut().details = Some(details);
        Ok(())
    }

    /// Runs `book` while the desk holds the amounts that a new sale takes from gift cards.
    pub(super) async fn paying<R: SaleRequest, T>(
        &self,
        request: &Request<R>,
        (currency_code, details): (&str, Option<&SaleDetails>),
        book: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        let tenders = details.map(|details| details.tenders.as_slice()).unwrap_or_default();
        let amounts: Vec<_> = tenders.iter().filter_map(|part| amount(part.card.as_ref(), part.amount_minor)).collect();
        if amounts.is_empty() {
            return book.await;
        }
        let sale = request.get_ref();
        let (hosted, ..) = self.admit(request, sale.node()).map_err(refused)?;
        let id = RequestId::new(sale.request_id()).map_err(|reject| refused(reject.field("request_id")))?;
        sale.command(id).map_err(refused)?;
        let sale_id = if sale.sale_id().is_empty() { id.to_string() } else { sale.sale_id().to_owned() };
        if hosted.stored_sale(&sale_id).await?.is_some() {
            return book.await;
        }
        let hold = Some(CardHold { sale_id, ..CardHold::default() });
        let hold = HoldCardsRequest {
            node: sale.node().to_owned(),
            hold,
            currency_code: currency_code.to_uppercase(),
            amounts,
        };
        self.holding(hosted, &hold, book).await
    }

    async fn holding<T>(
        &self,
        hosted: &Hosted,
        hold: &HoldCardsRequest,
        book: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        let held = self.gift_cards.hold(hold).await.map_err(refused)?;
        let booked = book.await;
        drop(held);
        if booked.is_err() {
            // The customer may pay again at once. After a failure, the next poll releases the hold.
            let _ = self.gift_cards.release_unused(&hold.node, &hosted.node).await;
        }
        booked
    }

    /// Voids a sale. The desk first holds the amounts of the cards that it sold, so that nobody gets both the money and the card.
    pub(super) async fn void_with_cards(
        &self,
        mut request: Request<VoidSaleRequest>,
    ) -> Result<Response<VoidSaleResponse>, Status> {
        let (node, sale_id) = (request.get_ref().node.clone(), request.get_ref().sale_id.clone());
        let (hosted, ..) = self.admit(&request, &node).map_err(refused)?;
        let Some(SaleDocument { details: Some(details), currency_code, voided, .. }) =
            hosted.stored_sale(&sale_id).await?
        else {
            if request.get_ref().lines.is_empty() {
                let message =
                    "lines is empty, and the node has no sale with details under this number: repeat its lines";
                return Err(refused(Reject::new(Reason::MissingField, message).field("lines")));
            }
            return self.void(request).await;
        };
        let body = request.get_mut();
        if body.currency_code.is_empty() {
            body.currency_code.clone_from(&currency_code);
        }
        // Any tender passes the parser: the core reverses the stored ones.
        body.set_tender(Tender::Cash);
        let amounts: Vec<_> =
            details.gift_cards.iter().filter_map(|load| amount(load.card.as_ref(), load.amount_minor)).collect();
        if voided || amounts.is_empty() {
            return self.void(request).await;
        }
        let hold = Some(CardHold { sale_id, for_void: true, token: String::new() });
        self.holding(hosted, &HoldCardsRequest { node, hold, currency_code, amounts }, self.void(request)).await
    }
}

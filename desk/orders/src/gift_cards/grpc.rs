//! Methods of gift cards, for people and for sites.

use std::time::Duration;

use kit::grpc::{Context, Reply, refused, reply};
use kit::keys::hex;
use stockmesh_proto::desk::v1::gift_card_service_server::GiftCardService;
use stockmesh_proto::desk::v1::site_gift_card_service_server::SiteGiftCardService;
use stockmesh_proto::desk::v1::{
    BlockGiftCardRequest, BlockGiftCardResponse, DecideGiftCardReplacementRequest, DecideGiftCardReplacementResponse,
    FetchCardBalanceRequest, FetchCardBalanceResponse, GetGiftCardRequest, GetGiftCardResponse, GiftCard,
    HoldCardsRequest, HoldCardsResponse, ReleaseCardsRequest, ReleaseCardsResponse, ReplaceGiftCardRequest,
    ReplaceGiftCardResponse, WriteOffGiftCardAmountRequest, WriteOffGiftCardAmountResponse,
};
use stockmesh_service::Caller;
use stockmesh_types::{PrincipalKind, Reason, Reject};
use tonic::{Request, Status};

use super::{STORE_CREDIT, blocked, blocks, entries, hash, holds, stored, unknown};

/// How long a hold waits to reach the desk's standby, while a customer stands at the till.
const COPYING: Duration = Duration::from_millis(500);

pub struct Handler(pub Context);

impl GiftCardService for Handler {
    async fn get_gift_card(&self, request: Request<GetGiftCardRequest>) -> Reply<GetGiftCardResponse> {
        let number = request.into_inner().number;
        let read = self.0.read(move |connection, desk| {
            let key = hash(&desk.keys, &number);
            let known = stored(connection, &key)?.ok_or_else(unknown)?;
            let (balance, available_minor) = (Some(known.money(known.balance_minor)), known.available_minor());
            let card = Some(GiftCard { number, program: known.program, balance });
            Ok(GetGiftCardResponse {
                card,
                expires_on: known.expires_on,
                available_minor,
                card_id: hex(&key),
                blocked: known.blocked,
            })
        });
        reply(read.await?)
    }

    async fn block_gift_card(&self, request: Request<BlockGiftCardRequest>) -> Reply<BlockGiftCardResponse> {
        let by = self.0.by(&request)?;
        let BlockGiftCardRequest { card_id, lift } = request.into_inner();
        self.0.write(move |connection, _| blocks::block(connection, &blocks::key(&card_id), !lift, &by)).await?;
        reply(BlockGiftCardResponse {})
    }

    async fn replace_gift_card(&self, request: Request<ReplaceGiftCardRequest>) -> Reply<ReplaceGiftCardResponse> {
        let by = self.0.by(&request)?;
        let ReplaceGiftCardRequest { card_id, new_number } = request.into_inner();
        let work = self.0.write(move |connection, desk| {
            blocks::request(connection, &desk.keys, &blocks::key(&card_id), &new_number, &by)
        });
        let (replacement_id, waits) = work.await?;
        reply(ReplaceGiftCardResponse { replacement_id, waits })
    }

    async fn decide_gift_card_replacement(
        &self,
        request: Request<DecideGiftCardReplacementRequest>,
    ) -> Reply<DecideGiftCardReplacementResponse> {
        let by = self.0.by(&request)?;
        let DecideGiftCardReplacementRequest { replacement_id, approve } = request.into_inner();
        self.0
            .write(move |connection, desk| blocks::decide(connection, &desk.keys, &replacement_id, approve, &by))
            .await?;
        reply(DecideGiftCardReplacementResponse {})
    }

    async fn write_off_gift_card_amount(
        &self,
        request: Request<WriteOffGiftCardAmountRequest>,
    ) -> Reply<WriteOffGiftCardAmountResponse> {
        let (by, entry) = (self.0.by(&request)?, request.get_ref().entry);
        self.0.write(move |connection, _| entries::write_off(connection, entry, &by)).await?;
        reply(WriteOffGiftCardAmountResponse {})
    }
}

impl Handler {
    fn check_node<T>(&self, request: &Request<T>, node: &str) -> Result<(), Status> {
        let caller = Caller::of(request, &self.0.security).map_err(refused)?;
        if caller.is(PrincipalKind::Node, node) {
            return Ok(());
        }
        Err(refused(Reject::new(Reason::NotAllowed, format!("{} is not this node", caller.principal())).field("node")))
    }
}

impl SiteGiftCardService for Handler {
    async fn fetch_card_balance(&self, request: Request<FetchCardBalanceRequest>) -> Reply<FetchCardBalanceResponse> {
        self.check_node(&request, &request.get_ref().node)?;
        let sealed = request.into_inner().sealed;
        let read = self.0.read(move |connection, desk| {
            let known =
                stored(connection, &holds::card_of(&desk.keys, &sealed).ok_or_else(unknown)?)?.ok_or_else(unknown)?;
            if known.blocked {
                return Err(blocked().into());
            }
            let balance = Some(known.money(known.available_minor()));
            Ok(FetchCardBalanceResponse {
                balance,
                store_credit: known.program == STORE_CREDIT,
                expires_on: known.expires_on,
            })
        });
        reply(read.await?)
    }

    async fn hold_cards(&self, request: Request<HoldCardsRequest>) -> Reply<HoldCardsResponse> {
        self.check_node(&request, &request.get_ref().node)?;
        let request = request.into_inner();
        self.0.write(move |connection, desk| holds::hold(connection, &desk.keys, &request)).await?;
        if !self.0.changes.reached(COPYING).await {
            tracing::info!("a gift card's amount is held, and the copy of the desk lacks the hold");
        }
        reply(HoldCardsResponse {})
    }

    async fn release_cards(&self, request: Request<ReleaseCardsRequest>) -> Reply<ReleaseCardsResponse> {
        self.check_node(&request, &request.get_ref().node)?;
        let ReleaseCardsRequest { node, holds: unused } = request.into_inner();
        if !unused.is_empty() {
            let node = node.clone();
            self.0.write(move |connection, _| Ok(holds::release(connection, &node, &unused)?)).await?;
        }
        reply(ReleaseCardsResponse {
            holds: self.0.read(move |connection, _| Ok(holds::of_node(connection, &node)?)).await?,
        })
    }
}

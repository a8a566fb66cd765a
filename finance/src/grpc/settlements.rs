//! Payouts of providers, and bank statements.

use stockmesh_finance_core::records::{
    BankItem, Decision, Exception, OfficeRecord, OrderPayments as KeptPayments, Payout as KeptPayout, PayoutItem,
    PayoutKind, Resolution, Statement, order_payments_key, payout_key, statement_key,
};
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{BankLine, BankStatementReceived, PayoutLine, PayoutLineKind, PayoutReceived};
use stockmesh_proto::finance::v1::settlement_service_server::SettlementService;
use stockmesh_proto::finance::v1::{
    BankStatement, GetBankStatementRequest, GetBankStatementResponse, GetPayoutRequest, GetPayoutResponse,
    ListBankStatementsRequest, ListBankStatementsResponse, ListOpenBankLinesRequest, ListOpenBankLinesResponse,
    ListOrderPaymentsRequest, ListOrderPaymentsResponse, ListPayoutsRequest, ListPayoutsResponse, OrderPayment,
    OrderPayments, OrderPayout, Payout, PayoutWithdrawal, ReceiveBankStatementRequest, ReceiveBankStatementResponse,
    ReceivePayoutRequest, ReceivePayoutResponse, ResolveBankLineRequest, ResolveBankLineResponse,
    ResolvePayoutLineRequest, ResolvePayoutLineResponse, SettlementException, WithdrawPayoutRequest,
    WithdrawPayoutResponse,
};
use stockmesh_service::page::page_size;
use stockmesh_types::{Reason, Reject};
use tonic::{Request, Response, Status};

use super::bank_lines::Wanted;
use super::desk::Desk;
use super::readers::refused;
use crate::store::Among;

/// The service of settlements.
#[derive(Clone)]
pub struct Settlements {
    desk: Desk,
}

impl Settlements {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }

    async fn payout(&self, payout_id: &str) -> Result<Option<Payout>, Status> {
        match self.desk.record(payout_key(payout_id)).await? {
            Some(OfficeRecord::Payout(payout)) => Ok(Some(wire_payout(payout))),
            _ => {
                let message = format!("there is no payout {payout_id}: `stockmesh-finance payouts list` has them all");
                Err(refused(Reject::new(Reason::UnknownPayout, message).field("payout_id")))
            }
        }
    }

    async fn statement(&self, statement_id: &str) -> Result<Option<BankStatement>, Status> {
        match self.desk.record(statement_key(statement_id)).await? {
            Some(OfficeRecord::Statement(statement)) if statement.withdrawal.is_none() => {
                Ok(Some(wire_statement(statement)))
            }
            _ => {
                let message =
                    format!("there is no statement {statement_id}: `stockmesh-finance bank list` has them all");
                Err(refused(Reject::new(Reason::UnknownStatement, message).field("statement_id")))
            }
        }
    }
}

fn wire_exception(exception: Exception) -> SettlementException {
    let Exception { line, reason, amount_minor, detail, resolution } = exception;
    let none = Resolution { by: String::new(), time_ms: 0, note: String::new(), account: String::new() };
    let Resolution { by, time_ms: _, note, account } = resolution.unwrap_or(none);
    SettlementException {
        line,
        reason: reason.code().to_owned(),
        amount_minor,
        detail,
        resolved_by: by,
        resolution: note,
        account,
    }
}

fn wire_kind(kind: PayoutKind) -> PayoutLineKind {
    match kind {
        PayoutKind::Sale => PayoutLineKind::Sale,
        PayoutKind::Refund => PayoutLineKind::Refund,
        PayoutKind::Fee => PayoutLineKind::Fee,
        PayoutKind::Chargeback => PayoutLineKind::Chargeback,
        PayoutKind::ChargebackReversed => PayoutLineKind::ChargebackReversed,
        PayoutKind::ReserveHeld => PayoutLineKind::ReserveHeld,
        PayoutKind::ReserveReleased => PayoutLineKind::ReserveReleased,
        PayoutKind::Other => PayoutLineKind::Other,
    }
}

fn wire_payout(payout: KeptPayout) -> Payout {
    let KeptPayout {
        seq: _,
        payout_id,
        provider,
        entity,
        currency,
        date,
        bank,
        lines,
        total_minor,
        received_by,
        received_time_ms,
        exceptions,
        entry_number,
        statement_id,
        withdrawal,
        replaces: _,
    } = payout;
    let lines = lines.into_iter().map(|line| {
        let PayoutItem { kind, order_id, amount_minor, fee_minor, reference, at_desk: _ } = line;
        PayoutLine { kind: wire_kind(kind).into(), order_id, amount_minor, fee_minor, reference }
    });
    Payout {
        payout: Some(PayoutReceived {
            payout_id,
            provider,
            entity: entity.to_string(),
            currency_code: currency.to_string(),
            date: date.to_string(),
            bank,
            lines: lines.collect(),
            total_minor,
        }),
        received_by,
        received_time_ms,
        exceptions: exceptions.into_iter().map(wire_exception).collect(),
        entry_number,
        statement_id,
        withdrawal: withdrawal.map(|Decision { by, time_ms, note }| PayoutWithdrawal {
            person: by,
            time_ms,
            reason: note,
        }),
    }
}

fn wire_payments(of: KeptPayments) -> OrderPayments {
    let payouts = of.payouts.iter().map(|paid| OrderPayout {
        payout_id: paid.payout_id.clone(),
        payment_id: of.payment_of(paid).map(|payment| payment.payment_id.clone()).unwrap_or_default(),
        kind: wire_kind(paid.kind).into(),
        amount_minor: paid.amount_minor,
        fee_minor: paid.fee_minor,
    });
    let payouts = payouts.collect();
    let payments = of.payments.into_iter().map(|payment| OrderPayment {
        payment_id: payment.payment_id,
        provider: payment.provider,
        reference: payment.reference,
        captured_minor: payment.captured_minor,
        refunded_minor: payment.refunded_minor,
        disputed_minor: payment.disputed_minor,
        fee_minor: payment.fee_minor,
    });
    OrderPayments {
        order_id: of.order_id,
        entity: of.entity.to_string(),
        currency_code: of.currency.to_string(),
        since: of.since.to_string(),
        payments: payments.collect(),
        payouts,
        transit_minor: of.transit_minor,
    }
}

fn wire_statement(statement: Statement) -> BankStatement {
    let Statement {
        seq: _,
        statement_id,
        bank,
        entity,
        currency,
        from_date,
        to_date,
        opening_minor,
        closing_minor,
        lines,
        received_by,
        received_time_ms,
        exceptions,
        opening_booked_minor: _,
        withdrawal: _,
        account_number,
    } = statement;
    let matched = lines.iter().filter(|line| !line.document.is_empty() || line.matched.is_some()).count();
    let lines = lines.into_iter().map(|BankItem { date, amount_minor, reference, text, .. }| BankLine {
        date: date.to_string(),
        amount_minor,
        reference,
        text,
    });
    BankStatement {
        statement: Some(BankStatementReceived {
            statement_id,
            bank,
            entity: entity.to_string(),
            currency_code: currency.to_string(),
            from_date: from_date.to_string(),
            to_date: to_date.to_string(),
            opening_minor,
            closing_minor,
            lines: lines.collect(),
            account_number,
            ..Default::default()
        }),
        received_by,
        received_time_ms,
        exceptions: exceptions.into_iter().map(wire_exception).collect(),
        matched: u32::try_from(matched).unwrap_or(u32::MAX),
    }
}

impl SettlementService for Settlements {
    async fn receive_payout(
        &self,
        request: Request<ReceivePayoutRequest>,
    ) -> Result<Response<ReceivePayoutResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ReceivePayoutRequest { request_id, payout, person: _, dry_run } = request.into_inner();
        let payout = required(&payout, "payout").map_err(refused)?.clone();
        let key = payout_key(&payout.payout_id);
        let handed = author.hands(request_id, Document::PayoutReceived(payout));
        let payout = match self.desk.receive(handed, key, dry_run).await? {
            Some(OfficeRecord::Payout(payout)) => Some(wire_payout(payout)),
            _ => None,
        };
        Ok(Response::new(ReceivePayoutResponse { payout }))
    }

    async fn resolve_payout_line(
        &self,
        request: Request<ResolvePayoutLineRequest>,
    ) -> Result<Response<ResolvePayoutLineResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ResolvePayoutLineRequest { request_id, resolution, person: _ } = request.into_inner();
        let resolution = required(&resolution, "resolution").map_err(refused)?.clone();
        let payout_id = resolution.payout_id.clone();
        self.desk.hand_in(request_id, author, Document::PayoutLineResolved(resolution)).await?;
        Ok(Response::new(ResolvePayoutLineResponse { payout: self.payout(&payout_id).await? }))
    }

    async fn withdraw_payout(
        &self,
        request: Request<WithdrawPayoutRequest>,
    ) -> Result<Response<WithdrawPayoutResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let WithdrawPayoutRequest { request_id, withdrawal, person: _ } = request.into_inner();
        let withdrawal = required(&withdrawal, "withdrawal").map_err(refused)?.clone();
        let payout_id = withdrawal.payout_id.clone();
        self.desk.hand_in(request_id, author, Document::PayoutWithdrawn(withdrawal)).await?;
        Ok(Response::new(WithdrawPayoutResponse { payout: self.payout(&payout_id).await? }))
    }

    async fn get_payout(&self, request: Request<GetPayoutRequest>) -> Result<Response<GetPayoutResponse>, Status> {
        self.desk.readers.allow(&request)?;
        Ok(Response::new(GetPayoutResponse { payout: self.payout(&request.get_ref().payout_id).await? }))
    }

    async fn list_payouts(
        &self,
        request: Request<ListPayoutsRequest>,
    ) -> Result<Response<ListPayoutsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListPayoutsRequest { page_size: size, page_token, only_open } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let of = |record| match record {
            OfficeRecord::Payout(payout) => Some(wire_payout(payout)),
            _ => None,
        };
        let (payouts, next_page_token) =
            self.desk.list("payout", &page_token, size, Among::open_if(only_open), of).await?;
        Ok(Response::new(ListPayoutsResponse { payouts, next_page_token }))
    }

    async fn list_order_payments(
        &self,
        request: Request<ListOrderPaymentsRequest>,
    ) -> Result<Response<ListOrderPaymentsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListOrderPaymentsRequest { page_size: size, page_token, only_open, order_id } = request.into_inner();
        if !order_id.is_empty() {
            self.desk.readers.check_order(&order_id).await?;
            let orders = match self.desk.record(order_payments_key(&order_id)).await? {
                Some(OfficeRecord::OrderPayments(of)) if !only_open || of.transit_minor != 0 => vec![wire_payments(of)],
                _ => Vec::new(),
            };
            return Ok(Response::new(ListOrderPaymentsResponse { orders, next_page_token: String::new() }));
        }
        let size = page_size(size).map_err(refused)?;
        let of = |record| match record {
            OfficeRecord::OrderPayments(of) => Some(wire_payments(of)),
            _ => None,
        };
        let (orders, next_page_token) =
            self.desk.list("order-payments", &page_token, size, Among::open_if(only_open), of).await?;
        Ok(Response::new(ListOrderPaymentsResponse { orders, next_page_token }))
    }

    async fn receive_bank_statement(
        &self,
        request: Request<ReceiveBankStatementRequest>,
    ) -> Result<Response<ReceiveBankStatementResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ReceiveBankStatementRequest { request_id, statement, person: _, dry_run } = request.into_inner();
        let statement = required(&statement, "statement").map_err(refused)?.clone();
        let key = statement_key(&statement.statement_id);
        let handed = author.hands(request_id, Document::BankStatementReceived(statement));
        let statement = match self.desk.receive(handed, key, dry_run).await? {
            Some(OfficeRecord::Statement(statement)) => Some(wire_statement(statement)),
            _ => None,
        };
        Ok(Response::new(ReceiveBankStatementResponse { statement }))
    }

    async fn resolve_bank_line(
        &self,
        request: Request<ResolveBankLineRequest>,
    ) -> Result<Response<ResolveBankLineResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ResolveBankLineRequest { request_id, resolution, person: _ } = request.into_inner();
        let resolution = required(&resolution, "resolution").map_err(refused)?.clone();
        let statement_id = resolution.statement_id.clone();
        self.desk.hand_in(request_id, author, Document::BankLineResolved(resolution)).await?;
        Ok(Response::new(ResolveBankLineResponse { statement: self.statement(&statement_id).await? }))
    }

    async fn get_bank_statement(
        &self,
        request: Request<GetBankStatementRequest>,
    ) -> Result<Response<GetBankStatementResponse>, Status> {
        self.desk.readers.allow(&request)?;
        Ok(Response::new(GetBankStatementResponse {
            statement: self.statement(&request.get_ref().statement_id).await?,
        }))
    }

    async fn list_bank_statements(
        &self,
        request: Request<ListBankStatementsRequest>,
    ) -> Result<Response<ListBankStatementsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListBankStatementsRequest { page_size: size, page_token, only_open } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let of = |record| match record {
            OfficeRecord::Statement(statement) if statement.withdrawal.is_none() => Some(wire_statement(statement)),
            _ => None,
        };
        let (statements, next_page_token) =
            self.desk.list("statement", &page_token, size, Among::open_if(only_open), of).await?;
        Ok(Response::new(ListBankStatementsResponse { statements, next_page_token }))
    }

    async fn list_open_bank_lines(
        &self,
        request: Request<ListOpenBankLinesRequest>,
    ) -> Result<Response<ListOpenBankLinesResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let request = request.into_inner();
        self.desk.readers.check_entity(&request.entity).await?;
        if !request.statement_id.is_empty() {
            self.statement(&request.statement_id).await?;
        }
        let wanted = Wanted::of(request).map_err(refused)?;
        let (lines, next_page_token) = self.desk.readers.read(move |reader| wanted.read(reader)).await?;
        Ok(Response::new(ListOpenBankLinesResponse { lines, next_page_token }))
    }
}

//! Payment runs.

use stockmesh_finance_core::records::{
    OfficeRecord, Payee, Payment, PaymentRun, RunState, invoice_key, payee_key, payment_key, payment_run_key,
};
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{PaymentRunApproved, PaymentRunExported, PaymentRunRejected};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::payment_run_service_server::PaymentRunService;
use stockmesh_service::page::page_size;
use stockmesh_service::principal::is_from_desk;
use stockmesh_types::{PrincipalKind, Reason, Reject};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::payables::wire_payment;
use super::readers::refused;
use crate::store::{Among, Reader, StoreError};

type Reply<T> = Result<Response<T>, Status>;

/// The service of payment runs.
#[derive(Clone)]
pub struct PaymentRuns {
    desk: Desk,
}

impl PaymentRuns {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }

    async fn record(&self, run_id: &str) -> Result<PaymentRun, Status> {
        let Some(OfficeRecord::PaymentRun(run)) = self.desk.record(payment_run_key(run_id)).await? else {
            let message = format!("there is no payment run {run_id}");
            return Err(refused(Reject::new(Reason::UnknownPaymentRun, message).field("run_id")));
        };
        Ok(run)
    }

    async fn run(&self, run_id: &str) -> Result<Option<wire::PaymentRun>, Status> {
        let run = self.record(run_id).await?;
        self.desk.readers.read(move |reader: &Reader| with_payments(reader, run)).await.map(Some)
    }
}

fn wire_run(run: PaymentRun) -> wire::PaymentRun {
    let state = match run.state {
        RunState::Pending => wire::PaymentRunState::Pending,
        RunState::Approved => wire::PaymentRunState::Approved,
        RunState::Exported => wire::PaymentRunState::Exported,
        RunState::Rejected => wire::PaymentRunState::Rejected,
    };
    let decision = run.decision.unwrap_or_default();
    wire::PaymentRun {
        run_id: run.run_id,
        entity: run.entity.to_string(),
        currency_code: run.currency.to_string(),
        date: run.date.to_string(),
        bank: run.bank,
        payer: Some(run.payer),
        state: state.into(),
        total_minor: run.total_minor,
        payment_count: u32::try_from(run.payment_ids.len()).unwrap_or(u32::MAX),
        payments: Vec::new(),
        prepared_by: run.prepared_by,
        prepared_time_ms: run.prepared_time_ms,
        decided_by: decision.by,
        decided_time_ms: decision.time_ms,
        decision_note: decision.note,
        exported_by: run.export.by,
        exported_time_ms: run.export.time_ms,
        export_count: run.export.count,
    }
}

fn with_payments(reader: &Reader, run: PaymentRun) -> Result<wire::PaymentRun, StoreError> {
    let mut payments = Vec::with_capacity(run.payment_ids.len());
    for payment_id in &run.payment_ids {
        let Some(OfficeRecord::Payment(payment)) = reader.office(&payment_key(payment_id))? else { continue };
        let mut invoice_numbers = Vec::with_capacity(payment.lines.len());
        for line in &payment.lines {
            if let Some(OfficeRecord::Invoice(invoice)) = reader.office(&invoice_key(&line.invoice_id))? {
                invoice_numbers.push(invoice.invoice_number);
            }
        }
        let problem = if run.is_open() { problem(reader, &payment)? } else { String::new() };
        payments.push(wire::RunPayment { payment: Some(wire_payment(payment)), invoice_numbers, problem });
    }
    Ok(wire::PaymentRun { payments, ..wire_run(run) })
}

fn problem(reader: &Reader, payment: &Payment) -> Result<String, StoreError> {
    let payee = Payee::resolve::<StoreError>(&payment.supplier, |name| match reader.office(&payee_key(name))? {
        Some(OfficeRecord::Payee(payee)) => Ok(Some(payee)),
        _ => Ok(None),
    })?;
    Ok(payee.check(payment).err().map(|reject| reject.message).unwrap_or_default())
}

impl PaymentRunService for PaymentRuns {
    async fn prepare_payment_run(
        &self,
        request: Request<wire::PreparePaymentRunRequest>,
    ) -> Reply<wire::PreparePaymentRunResponse> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let wire::PreparePaymentRunRequest { request_id, run, person: _ } = request.into_inner();
        let run = required(&run, "run").map_err(refused)?;
        self.desk.hand_in(request_id, author, Document::PaymentRunPrepared(run.clone())).await?;
        Ok(Response::new(wire::PreparePaymentRunResponse { run: self.run(&run.run_id).await? }))
    }

    async fn approve_payment_run(
        &self,
        request: Request<wire::ApprovePaymentRunRequest>,
    ) -> Reply<wire::ApprovePaymentRunResponse> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let wire::ApprovePaymentRunRequest { request_id, run_id, note, person: _ } = request.into_inner();
        let document = PaymentRunApproved { run_id: run_id.clone(), note };
        self.desk.hand_in(request_id, author, Document::PaymentRunApproved(document)).await?;
        Ok(Response::new(wire::ApprovePaymentRunResponse { run: self.run(&run_id).await? }))
    }

    async fn reject_payment_run(
        &self,
        request: Request<wire::RejectPaymentRunRequest>,
    ) -> Reply<wire::RejectPaymentRunResponse> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let wire::RejectPaymentRunRequest { request_id, run_id, reason, person: _ } = request.into_inner();
        let document = PaymentRunRejected { run_id: run_id.clone(), reason };
        self.desk.hand_in(request_id, author, Document::PaymentRunRejected(document)).await?;
        Ok(Response::new(wire::RejectPaymentRunResponse { run: self.run(&run_id).await? }))
    }

    async fn post_payment_run(
        &self,
        request: Request<wire::PostPaymentRunRequest>,
    ) -> Reply<wire::PostPaymentRunResponse> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        // Only the desk knows whether a restore's check is open, and whether each account is verified.
        if author.principal.kind != PrincipalKind::Insecure && !is_from_desk(&request) {
            let message = "a payment run is posted at the desk, which checks it first: download its bank file there";
            return Err(refused(Reject::new(Reason::NotAllowed, message)));
        }
        let wire::PostPaymentRunRequest { request_id, run_id, person: _ } = request.into_inner();
        let document = PaymentRunExported { run_id: run_id.clone() };
        self.desk.hand_in(request_id.clone(), author, Document::PaymentRunExported(document)).await?;
        let repeat = !self.record(&run_id).await?.export.request_id.eq_ignore_ascii_case(&request_id);
        Ok(Response::new(wire::PostPaymentRunResponse { run: self.run(&run_id).await?, repeat }))
    }

    async fn get_payment_run(
        &self,
        request: Request<wire::GetPaymentRunRequest>,
    ) -> Reply<wire::GetPaymentRunResponse> {
        self.desk.readers.allow_with_desk(&request)?;
        let mut run = self.run(&request.get_ref().run_id).await?;
        let payments = run.iter_mut().flat_map(|run| &mut run.payments).filter_map(|one| one.payment.as_mut());
        self.desk.hide_accounts(&request, payments)?;
        Ok(Response::new(wire::GetPaymentRunResponse { run }))
    }

    async fn list_payment_runs(
        &self,
        request: Request<wire::ListPaymentRunsRequest>,
    ) -> Reply<wire::ListPaymentRunsResponse> {
        self.desk.readers.allow_with_desk(&request)?;
        let wire::ListPaymentRunsRequest { page_size: size, page_token, only_open } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let of = |record| match record {
            OfficeRecord::PaymentRun(run) => Some(wire_run(run)),
            _ => None,
        };
        let (runs, next_page_token) =
            self.desk.list("payment-run", &page_token, size, Among::open_if(only_open), of).await?;
        Ok(Response::new(wire::ListPaymentRunsResponse { runs, next_page_token }))
    }
}

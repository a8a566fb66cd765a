//! Hands out the bank file of a run.

use super::payees::Payees;
use desk_supply::suppliers::bank_accounts;
use kit::grpc::{Context, Reply, refused, reply};
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_desk_core::bank_accounts::{Batch, PainVersion};
use stockmesh_office_proto::v1::payment_file_service_server::PaymentFileService;
use stockmesh_office_proto::v1::{DownloadPaymentFileRequest, DownloadPaymentFileResponse, PaymentFileFormat};
use stockmesh_proto::finance::v1::PaymentRun;
use stockmesh_proto::finance::v1::PostPaymentRunRequest;
use stockmesh_proto::finance::v1::payment_run_service_client::PaymentRunServiceClient;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};
use tonic::Request;

use super::payees::{is_open, load_run};
use super::texts;

/// Kind of the check after a restore that payment files wait for.
pub(in crate::bookkeeping) const PAYMENTS: &str = "payments";

async fn check_restore(client: &ServiceClient) -> Result<(), Reject> {
    if client.desk.readers.read(|connection| Ok(kit::restore_log::checks::is_open(connection, PAYMENTS)?)).await? {
        let message = "the bank may have paid these bills before the restore: a controller first makes the check of payments on Today";
        return Err(Reject::new(Reason::RestoreUnchecked, message));
    }
    Ok(())
}

/// The desk's checks before a run is posted: it knows of a restore, and of a new bank account before finance does.
async fn check_payable(client: &ServiceClient, run: &PaymentRun, payees: &Payees) -> Result<(), Reject> {
    check_restore(client).await?;
    run.payments.iter().flat_map(|one| &one.payment).try_for_each(|payment| payees[&payment.supplier].check(payment))
}

/// Earlier releases posted runs without a verification. Such a run gets no file for an account that never had one.
async fn check_were_verified(client: &ServiceClient, run: &PaymentRun, payees: &Payees) -> Result<(), Reject> {
    let pinned = run.payments.iter().flat_map(|one| &one.payment).filter_map(|payment| {
        Some((payees[&payment.supplier].name.clone(), payment.account.as_ref()?.details.clone()?))
    });
    let pinned: Vec<_> = pinned.collect();
    let check = move |connection: &kit::store::Connection| {
        for (name, account) in pinned {
            if !bank_accounts::was_verified(connection, &account)? {
                return Err(Reject::new(Reason::BankAccountChanged, texts::unverified(&name)).into());
            }
        }
        Ok(())
    };
    client.desk.readers.read(check).await
}

/// Makes the same checks for a run that is posted in JSON, without a file.
pub(in crate::bookkeeping) fn screen<'a>(
    client: &'a ServiceClient,
    method: &str,
    request: &[u8],
) -> Option<kit::Screening<'a>> {
    let is_post = method == "stockmesh.finance.v1.PaymentRunService/PostPaymentRun" && client.may(method);
    let PostPaymentRunRequest { run_id, .. } = prost::Message::decode(is_post.then_some(request)?).ok()?;
    Some(Box::pin(async move {
        let (run, payees) = load_run(client, &run_id).await?;
        if is_open(&run) { check_payable(client, &run, &payees).await } else { Ok(()) }
    }))
}

pub(super) async fn download(
    client: &ServiceClient,
    run_id: &str,
    format: PaymentFileFormat,
) -> Result<DownloadPaymentFileResponse, Reject> {
    let version = match format {
        PaymentFileFormat::PainV9 => Some(PainVersion::V9),
        PaymentFileFormat::PainV3 => Some(PainVersion::V3),
        PaymentFileFormat::Csv => None,
        PaymentFileFormat::Unspecified => {
            return Err(Reject::new(Reason::UnspecifiedEnum, texts::NO_FORMAT).field("format"));
        }
    };
    // The export posts the payments, so every refusal must come before it.
    let (run, payees) = load_run(client, run_id).await?;
    if is_open(&run) {
        let batch = Batch::of(&run)?;
        version.map_or(Ok(()), |_| batch.check_addresses())?;
        check_payable(client, &run, &payees).await?;
    } else {
        check_restore(client).await?;
        check_were_verified(client, &run, &payees).await?;
    }
    // A new request id each time: only one download is ever the first.
    let message = PostPaymentRunRequest { request_id: new_request_id(), run_id: run.run_id, person: client.person() };
    let exported = ask!(client, finance, PaymentRunServiceClient::post_payment_run, message).await?;
    let (batch, repeat) = (Batch::of(&exported.run.unwrap_or_default())?, exported.repeat);
    let (content, extension) = version.map_or_else(|| (batch.csv(), "csv"), |version| (batch.pain(version), "xml"));
    let file_name = format!("{run_id}{}.{extension}", if repeat { "-repeat" } else { "" });
    Ok(DownloadPaymentFileResponse { file_name, content, repeat })
}

pub struct Files(pub Context);

impl PaymentFileService for Files {
    async fn download_payment_file(
        &self,
        request: Request<DownloadPaymentFileRequest>,
    ) -> Reply<DownloadPaymentFileResponse> {
        let (client, wanted) = (self.0.client(&request)?, request.into_inner());
        reply(download(&client, &wanted.run_id, wanted.format()).await.map_err(refused)?)
    }
}

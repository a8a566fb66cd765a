//! `BankAccountService`.

use kit::grpc::{Context, Reply, reply};
use stockmesh_office_proto::v1 as wire;
use stockmesh_office_proto::v1::bank_account_service_server::BankAccountService;
use tonic::Request;

use super::{changes, tables};

pub(super) struct Handlers(pub Context);

impl BankAccountService for Handlers {
    async fn get_bank_account(
        &self,
        request: Request<wire::GetBankAccountRequest>,
    ) -> Reply<wire::GetBankAccountResponse> {
        let id = request.into_inner().supplier_id;
        let found = self.0.read(move |connection, _| {
            changes::known_supplier(connection, &id)?;
            Ok(wire::GetBankAccountResponse {
                account: tables::approved(connection, &id)?,
                changes: tables::history(connection, &id)?,
            })
        });
        reply(found.await?)
    }

    async fn request_bank_account(
        &self,
        request: Request<wire::RequestBankAccountRequest>,
    ) -> Reply<wire::RequestBankAccountResponse> {
        let credentials = self.0.credentials(&request)?;
        let wire::RequestBankAccountRequest { request_id, supplier_id, account } = request.into_inner();
        let change = self.0.write(move |connection, _| {
            changes::request(connection, &request_id, &supplier_id, &account.unwrap_or_default(), &credentials)
        });
        reply(wire::RequestBankAccountResponse { change: Some(change.await?) })
    }

    async fn approve_bank_account(
        &self,
        request: Request<wire::ApproveBankAccountRequest>,
    ) -> Reply<wire::ApproveBankAccountResponse> {
        let by = self.0.by(&request)?;
        let wire::ApproveBankAccountRequest { change_id } = request.into_inner();
        let change = self.0.write(move |connection, _| changes::approve(connection, &change_id, &by));
        reply(wire::ApproveBankAccountResponse { change: Some(change.await?) })
    }

    async fn reject_bank_account(
        &self,
        request: Request<wire::RejectBankAccountRequest>,
    ) -> Reply<wire::RejectBankAccountResponse> {
        let by = self.0.by(&request)?;
        let wire::RejectBankAccountRequest { change_id, reason } = request.into_inner();
        let change = self.0.write(move |connection, _| changes::reject(connection, &change_id, &reason, &by));
        reply(wire::RejectBankAccountResponse { change: Some(change.await?) })
    }

    async fn verify_bank_account(
        &self,
        request: Request<wire::VerifyBankAccountRequest>,
    ) -> Reply<wire::VerifyBankAccountResponse> {
        let by = self.0.by(&request)?;
        let wire::VerifyBankAccountRequest { change_id, note } = request.into_inner();
        let change = self.0.write(move |connection, _| changes::verify(connection, &change_id, &note, &by));
        reply(wire::VerifyBankAccountResponse { change: Some(change.await?) })
    }

    async fn withdraw_bank_account(
        &self,
        request: Request<wire::WithdrawBankAccountRequest>,
    ) -> Reply<wire::WithdrawBankAccountResponse> {
        let by = self.0.by(&request)?;
        let wire::WithdrawBankAccountRequest { change_id, reason } = request.into_inner();
        let change = self.0.write(move |connection, _| changes::withdraw(connection, &change_id, &reason, &by));
        reply(wire::WithdrawBankAccountResponse { change: Some(change.await?) })
    }
}

//! Bills that an unmatched line of a bank statement seems to have paid. A run would pay them again.

use std::collections::BTreeSet;

use kit::web::service_client::ServiceClient;
use stockmesh_proto::feed::v1::BankPartKind;
use stockmesh_proto::finance::v1::bank_service_client::BankServiceClient;
use stockmesh_proto::finance::v1::{GetBankAccountRequest, ListBankAccountsRequest};

use crate::bookkeeping::finance::read;

/// Their ids. Empty while finance can't tell: this is only a warning.
pub(super) async fn seemingly_paid(client: &ServiceClient) -> BTreeSet<String> {
    let (accounts, mut ids) =
        (read!(client, BankServiceClient::list_bank_accounts, ListBankAccountsRequest {}).await, BTreeSet::new());
    for account in accounts.unwrap_or_default().accounts.into_iter().filter(|account| account.open_lines > 0) {
        let (entity, bank, currency_code) = (account.entity, account.bank, account.currency_code);
        let message = GetBankAccountRequest { entity, bank, currency_code, ..Default::default() };
        let lines = read!(client, BankServiceClient::get_bank_account, message).await.unwrap_or_default().lines;
        let parts = lines.into_iter().flat_map(|line| line.items).filter_map(|item| item.part);
        ids.extend(parts.filter(|part| part.kind() == BankPartKind::Bill).map(|part| part.id));
    }
    ids
}

//! Finds opening stock that the books have from another import (`import-stock`, or a move of another name). A move would book it a second time.
//!
//! The journal is the source, because it keeps opening stock that has been sold since, and knows of reversed receipts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use kit::Desk;
use stockmesh_desk_core::data_migration::OPENING;
use stockmesh_proto::desk::v1::{MoveDocument, MoveOutcome, MoveState, MoveStock};
use stockmesh_proto::finance::v1::{
    AccountBalance, GetTrialBalanceRequest, GetTrialBalanceResponse, JournalEntry, ListJournalEntriesRequest,
    ListJournalEntriesResponse,
};
use stockmesh_types::{Reason, Reject};

use super::calls::Calls;
use super::tables;

/// Beginning of the description of an entry of opening stock. The id of the receipt follows.
const TITLE: &str = "Opening stock ";

/// Opening stock of an item at a site.
#[derive(Default)]
struct Booked {
    value_minor: i64,
    /// The last receipt.
    receipt_id: String,
}

/// Opening stock of other imports, by site and item.
type Stock = BTreeMap<(String, String), Booked>;

/// The stock as it was last read.
struct Cached {
    move_id: String,
    /// Totals of the account that it was read from: they change with every entry that matters.
    totals: Vec<AccountBalance>,
    stock: Arc<Stock>,
}

/// Reads the journal once for all documents of a move.
#[derive(Default)]
pub struct OtherImports(Mutex<Option<Cached>>);

/// Adds an entry, unless it is a receipt of the move itself. Reversals lower the value.
fn add(stock: &mut Stock, entry: JournalEntry, own: &BTreeSet<String>) {
    let receipt_id = entry.description.strip_prefix(TITLE).and_then(|rest| rest.split(' ').next());
    if receipt_id.is_some_and(|id| own.contains(id)) {
        return;
    }
    for posting in entry.postings.into_iter().filter(|posting| posting.account == OPENING && !posting.item.is_empty()) {
        let booked = stock.entry((posting.node, posting.item)).or_default();
        booked.value_minor -= posting.amount_minor;
        if let Some(id) = receipt_id {
            id.clone_into(&mut booked.receipt_id);
        }
    }
}

impl OtherImports {
    async fn stock(&self, desk: &Desk, calls: Calls<'_>, move_id: &str) -> Result<Arc<Stock>, Reject> {
        let method = "stockmesh.finance.v1.LedgerService/GetTrialBalance";
        let books: GetTrialBalanceResponse = calls.ask(method, &GetTrialBalanceRequest::default()).await?;
        let totals: Vec<AccountBalance> = books.balances.into_iter().filter(|of| of.account == OPENING).collect();
        if totals.is_empty() {
            return Ok(Arc::default());
        }
        let cache = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) = cache().as_ref().filter(|cached| cached.move_id == move_id && cached.totals == totals) {
            return Ok(Arc::clone(&cached.stock));
        }
        let id = move_id.to_owned();
        let own = desk.readers.read(move |connection| Ok(tables::document_ids(connection, &id)?)).await?;
        let mut stock = Stock::new();
        let mut message = ListJournalEntriesRequest { account: OPENING.to_owned(), ..Default::default() };
        loop {
            let method = "stockmesh.finance.v1.LedgerService/ListJournalEntries";
            let page: ListJournalEntriesResponse = calls.ask(method, &message).await?;
            page.entries.into_iter().for_each(|entry| add(&mut stock, entry, &own));
            message.page_token = page.next_page_token;
            if message.page_token.is_empty() {
                break;
            }
        }
        let stock = Arc::new(stock);
        *cache() = Some(Cached { move_id: move_id.to_owned(), totals, stock: Arc::clone(&stock) });
        Ok(stock)
    }

    /// Refuses each row of a document whose item has opening stock at the site already.
    ///
    /// # Errors
    /// Finance's refusal; `NO_ANSWER`.
    pub async fn check(
        &self,
        desk: &Desk,
        calls: Calls<'_>,
        document: &MoveDocument,
        of: &MoveStock,
    ) -> Result<Vec<MoveOutcome>, Reject> {
        let Some(receipt) = &of.stock else { return Ok(Vec::new()) };
        let stock = self.stock(desk, calls, &receipt.reference).await?;
        let refusals = receipt.lines.iter().zip(&document.rows).filter_map(|(line, row)| {
            let (node, item) = (&of.node, &line.stock_key.as_ref()?.item);
            let booked = stock.get(&(node.clone(), item.clone())).filter(|booked| booked.value_minor > 0)?;
            Some(MoveOutcome {
                document_id: document.document_id.clone(),
                state: MoveState::Refused.into(),
                reason: Reason::OpeningStockBooked.code().to_owned(),
                message: format!(
                    "{node} has opening stock of {item} already, from receipt {}: leave the row out, or reverse that receipt",
                    booked.receipt_id
                ),
                row: row.key.clone(),
                kept: Vec::new(),
            })
        });
        Ok(refusals.collect())
    }
}

//! All rows of the books, and the base trait of every table.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_types::{BusinessDate, Currency, LegalEntity, NodeId};

use super::Changes;
use super::entries::Entries;
use super::shelf::Shelf;
use super::waiting::Waiting;
use crate::currencies::{ExchangeRate, Position};
use crate::outcome::{Fault, Stop};
use crate::records::{
    BankAccount, Bill, BuyerRecord, CardBalances, Cell, CellKey, Close, CloseVersion, ConsignedGoods, CreditApproval,
    Customer, ExchangeSide, Follower, GroupStock, HeldGoods, HeldId, Invoice, Issue, IssueId, Journal, JudgedRefund,
    Meta, Node, OfficeRecord, OrderBills, OrderCash, OrderPayments, OrderedFrom, Passage, PassageId, Payee, Payment,
    PaymentReference, PaymentRun, Payout, PoolLates, PoolNotes, PurchaseLine, Receipt, Records, Return, ReturnId, Sale,
    SaleId, SaleLine, Series, Slice, Statement, Supplier, SuspenseCase, Trail, Transit, TransitId, Voucher,
    VoucherRefund,
};
use crate::settings::Settings;

/// The books, as a posting function sees them. Each table trait adds methods to read and change its rows.
pub(crate) trait Keeper: Sized {
    type Store: Records;

    /// Settings by which facts are posted now.
    fn settings(&self) -> &Settings;
    fn rows(&self) -> (&Rows, &Self::Store);
    fn rows_mut(&mut self) -> (&mut Rows, &Self::Store);
}

type ErrorOf<B> = <<B as Keeper>::Store as Records>::Error;
pub(crate) type Read<T, B> = Result<T, Fault<ErrorOf<B>>>;
pub(crate) type Posted<T, B> = Result<T, Stop<ErrorOf<B>>>;

/// Rows between two writes of the store. Only tables access them.
pub(crate) struct Rows {
    pub(super) entries: Entries,
    pub(super) waiting: Waiting,
    /// Entity of the first node that was registered.
    pub(super) first_entity: Option<LegalEntity>,
    pub(super) nodes: Shelf<NodeId, Node>,
    pub(super) sales: Shelf<SaleId, Sale>,
    pub(super) sale_lines: Shelf<(SaleId, u32), SaleLine>,
    pub(super) cells: Shelf<CellKey, Cell>,
    pub(super) issues: Shelf<IssueId, Issue>,
    pub(super) returns: Shelf<ReturnId, Return>,
    pub(super) passages: Shelf<PassageId, Passage>,
    pub(super) transits: Shelf<TransitId, Transit>,
    pub(super) helds: Shelf<HeldId, HeldGoods>,
    pub(super) documents: Shelf<String, [u8; 32]>,
    office: Shelf<String, OfficeRecord>,
    /// Suppliers' goods whose units or debt the current fact changed, by id, with the day of the change.
    pub(super) consigned: BTreeMap<String, BusinessDate>,
    /// Orders on account that the current fact refunds, with the day of the refund.
    pub(super) refunded: BTreeMap<(LegalEntity, Currency, String), BusinessDate>,
    /// Sales that the current fact changed.
    pub(super) changed_sales: BTreeSet<SaleId>,
    /// Returns and passages that a late cost reaches, oldest first.
    pub(super) reached: BTreeSet<Follower>,
    /// Returns and passages already recomputed for the current cost.
    pub(super) worked_out: BTreeSet<String>,
}

impl Rows {
    pub(crate) fn new(meta: Meta) -> Self {
        let Meta { head, first_entity, last_suspense, suspended, closed } = meta;
        Self {
            entries: Entries::new(head, closed),
            waiting: Waiting::new(last_suspense, suspended),
            first_entity,
            nodes: Shelf::default(),
            sales: Shelf::default(),
            sale_lines: Shelf::default(),
            cells: Shelf::default(),
            issues: Shelf::default(),
            returns: Shelf::default(),
            passages: Shelf::default(),
            transits: Shelf::default(),
            helds: Shelf::default(),
            documents: Shelf::default(),
            office: Shelf::default(),
            consigned: BTreeMap::new(),
            refunded: BTreeMap::new(),
            changed_sales: BTreeSet::new(),
            reached: BTreeSet::new(),
            worked_out: BTreeSet::new(),
        }
    }

    /// Everything that changed since the last call.
    pub(crate) fn take_changes(&mut self) -> Changes {
        let mut changes = Changes {
            meta: Meta {
                head: self.entries.head(),
                first_entity: self.first_entity.clone(),
                last_suspense: self.waiting.last(),
                suspended: self.waiting.count(),
                closed: self.entries.closed().clone(),
            },
            nodes: self.nodes.take_dirty(),
            sales: self.sales.take_dirty(),
            sale_lines: self.sale_lines.take_dirty(),
            cells: self.cells.take_noted(|cell| cell.layers.note_written()),
            issues: self.issues.take_dirty(),
            returns: self.returns.take_dirty(),
            passages: self.passages.take_dirty(),
            transits: self.transits.take_dirty(),
            helds: self.helds.take_dirty(),
            documents: self.documents.take_dirty(),
            office: self.office.take_dirty(),
            ..Changes::default()
        };
        self.entries.take(&mut changes);
        self.waiting.take(&mut changes);
        changes
    }
}

/// A kind of row in the cache that office documents share.
pub(super) trait Kind: Clone {
    fn of(record: &OfficeRecord) -> Option<&Self>;
    fn record(self) -> OfficeRecord;
}

macro_rules! kinds {
    ($($kind:ident($row:ty),)*) => {$(
        impl Kind for $row {
            fn of(record: &OfficeRecord) -> Option<&Self> {
                if let OfficeRecord::$kind(row) = record { Some(row) } else { None }
            }
            fn record(self) -> OfficeRecord {
                OfficeRecord::$kind(self)
            }
        }
    )*};
}

kinds! {
    BankAccount(BankAccount),
    BankRules(crate::records::BankRules),
    Bill(Bill),
    Buyer(BuyerRecord),
    CardBalances(CardBalances),
    Close(Close),
    CloseVersion(CloseVersion),
    ConsignedGoods(ConsignedGoods),
    CreditApproval(CreditApproval),
    Customer(Customer),
    Exchange(ExchangeSide),
    ExchangeRate(ExchangeRate),
    GroupStock(GroupStock),
    Invoice(Invoice),
    Journal(Journal),
    JudgedRefund(JudgedRefund),
    OrderBills(OrderBills),
    OrderCash(OrderCash),
    OrderPayments(OrderPayments),
    Payment(Payment),
    PaymentReference(PaymentReference),
    Payout(Payout),
    PoolLates(PoolLates),
    PoolNotes(PoolNotes),
    Position(Position),
    PurchaseLine(PurchaseLine),
    Receipt(Receipt),
    Series(Series),
    Slice(Slice),
    Statement(Statement),
    OrderedFrom(OrderedFrom),
    Payee(Payee),
    PaymentRun(PaymentRun),
    Supplier(Supplier),
    SuspenseCase(SuspenseCase),
    Trail(Trail),
    Voucher(Voucher),
    VatReturn(crate::records::FiledReturn),
    FiscalCalendar(crate::records::FiscalCalendar),
    VoucherRefund(VoucherRefund),
}

/// Reads a row of the office.
pub(super) fn read<T: Kind, B: Keeper>(books: &mut B, key: &str) -> Read<Option<T>, B> {
    let (rows, store) = books.rows_mut();
    let Some(record) = rows.office.get(&key.to_owned(), || store.office(key))? else { return Ok(None) };
    let row = T::of(record).ok_or_else(|| Fault::Corrupt(format!("{key} is a record of another kind")))?;
    Ok(Some(row.clone()))
}

/// Writes a row of the office.
pub(super) fn write(books: &mut impl Keeper, key: String, row: impl Kind) {
    write_record(books, key, row.record());
}

pub(super) fn read_record<B: Keeper>(books: &mut B, key: &str) -> Read<Option<OfficeRecord>, B> {
    let (rows, store) = books.rows_mut();
    Ok(rows.office.get(&key.to_owned(), || store.office(key))?.cloned())
}

/// Keys of the office's records that begin with a prefix, written or not.
pub(super) fn office_keys<B: Keeper>(books: &B, prefix: &str) -> Read<BTreeSet<String>, B> {
    let (rows, store) = books.rows();
    let cached = rows.office.keys_from(prefix.to_owned()).take_while(|key| key.starts_with(prefix));
    Ok(store.office_keys(prefix).map_err(Fault::Records)?.into_iter().chain(cached.cloned()).collect())
}

pub(super) fn write_record(books: &mut impl Keeper, key: String, record: OfficeRecord) {
    books.rows_mut().0.office.put(key, record);
}

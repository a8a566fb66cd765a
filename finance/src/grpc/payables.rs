//! Debts to suppliers: invoices, goods received and not invoiced, payments.

use stockmesh_finance_core::records::{
    Approval, Decision, Invoice, InvoiceState as State, Landed, LandedBasis, OfficeRecord, Payment, Slice, invoice_key,
    ordered_from_key, payment_key,
};
use stockmesh_finance_core::vat::SelfAccounted;
use stockmesh_proto::convert::required;
use stockmesh_proto::feed::v1::TaxPayer;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    LandedCost, LandedCostBasis, LandedReceipt, LandedWeight, SupplierInvoiceHeld, SupplierInvoiceLine,
    SupplierInvoiceReceived, SupplierInvoiceRejected, SupplierInvoiceReleased, SupplierInvoiceTax,
    SupplierPaymentApproved, SupplierPaymentLine, SupplierPaymentPrepared, SupplierPaymentRejected,
};
use stockmesh_proto::finance::v1::payable_service_server::PayableService;
use stockmesh_proto::finance::v1::{
    AgreePurchasePricesRequest, AgreePurchasePricesResponse, ApprovePaymentRequest, ApprovePaymentResponse,
    GetInvoiceRequest, GetInvoiceResponse, GetPayablesAgeingRequest, GetPayablesAgeingResponse, GrniItem,
    HoldInvoiceRequest, HoldInvoiceResponse, InvoiceBlock, InvoiceState, ListGrniRequest, ListGrniResponse,
    ListInvoicesRequest, ListInvoicesResponse, ListPaymentsRequest, ListPaymentsResponse, PaymentState,
    PreparePaymentRequest, PreparePaymentResponse, ReceiveInvoiceRequest, ReceiveInvoiceResponse, RejectInvoiceRequest,
    RejectInvoiceResponse, RejectPaymentRequest, RejectPaymentResponse, ReleaseInvoiceRequest, ReleaseInvoiceResponse,
    SupplierInvoice, SupplierPayment,
};
use stockmesh_service::page::page_size;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject, share};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::{as_of_day, check_currency, day_range, refused, today};
use crate::coordinator_view::CoordinatorView;
use crate::dues::supplier_balances;
use crate::store::{Among, DocumentFilter, Reader, StoreError};

/// The service of payables.
#[derive(Clone)]
pub struct Payables {
    desk: Desk,
    coordinator: CoordinatorView,
}

impl Payables {
    /// The coordinator tells the tax rates that invoices are checked against.
    #[must_use]
    pub fn new(desk: Desk, coordinator: CoordinatorView) -> Self {
        Self { desk, coordinator }
    }

    async fn invoice(&self, invoice_id: &str) -> Result<Option<SupplierInvoice>, Status> {
        match self.desk.record(invoice_key(invoice_id)).await? {
            Some(OfficeRecord::Invoice(invoice)) => {
                let read = move |reader: &Reader| {
                    let order = |id: &str| {
                        let record = reader.office(&ordered_from_key(id))?;
                        Ok::<_, StoreError>(if let Some(OfficeRecord::OrderedFrom(order)) = record {
                            Some(order)
                        } else {
                            None
                        })
                    };
                    let is_releasable = invoice.is_releasable(invoice.is_of_closed_orders(order)?);
                    let is_within_threshold = reader.present_settings()?.payables.is_small_bill(invoice.total_minor);
                    Ok(Some(SupplierInvoice { is_releasable, is_within_threshold, ..wire_invoice(invoice) }))
                };
                self.desk.readers.read(read).await
            }
            _ => {
                let message =
                    format!("there is no invoice {invoice_id}: `stockmesh-finance invoices list` has them all");
                Err(refused(Reject::new(Reason::UnknownInvoice, message).field("invoice_id")))
            }
        }
    }

    async fn payment(&self, payment_id: &str) -> Result<Option<SupplierPayment>, Status> {
        match self.desk.record(payment_key(payment_id)).await? {
            Some(OfficeRecord::Payment(payment)) => Ok(Some(wire_payment(payment))),
            _ => {
                let message =
                    format!("there is no payment {payment_id}: `stockmesh-finance payments list` has them all");
                Err(refused(Reject::new(Reason::UnknownPayment, message).field("payment_id")))
            }
        }
    }
}

fn wire_invoice(invoice: Invoice) -> SupplierInvoice {
    let (open_minor, is_releasable) = (invoice.to_pay_minor(), invoice.is_releasable(false));
    let unmatched_prepaid_minor = invoice.unmatched_prepaid_minor();
    let Invoice {
        seq: _,
        invoice_id,
        supplier,
        invoice_number,
        entity,
        currency,
        invoice_date,
        due_date,
        posting_date,
        lines,
        taxes,
        total_minor,
        credit,
        state,
        blocks,
        received_by,
        received_time_ms,
        decision,
        entry_number,
        difference_minor,
        paid_minor,
        reserved_minor,
        corrects,
        credit_notes,
        set_off_minor,
        deposit_minor,
        deposit_tax: _,
        prepaid_minor,
        prepayments: _,
        hold,
    } = invoice;
    let hold = hold.unwrap_or_default();
    let lines = lines.into_iter().map(|line| SupplierInvoiceLine {
        purchase_order: line.purchase_order,
        order_line: line.order_line,
        stock_key: line.stock_key.as_ref().map(Into::into),
        quantity: line.quantity,
        net_minor: line.net_minor,
        account: line.account,
        landed_cost: line.landed.map(wire_landed),
        supplier_claim: line.claim && line.stock_key.is_none() && !line.carriage,
        carriage: line.carriage,
        deposit: line.deposit,
    });
    let taxes = taxes.into_iter().map(|tax| SupplierInvoiceTax {
        jurisdiction: tax.jurisdiction,
        rate_ppm: tax.rate_ppm,
        taxable_minor: tax.taxable_minor,
        tax_minor: tax.tax_minor,
        irrecoverable: tax.irrecoverable,
        payer: match tax.self_accounted {
            None => TaxPayer::Unspecified,
            Some(SelfAccounted::ReverseCharge) => TaxPayer::ReverseCharge,
            Some(SelfAccounted::Acquisition) => TaxPayer::Acquisition,
            Some(SelfAccounted::Import) => TaxPayer::PostponedImport,
        }
        .into(),
    });
    let blocks = blocks.into_iter().map(|block| InvoiceBlock {
        reason: block.reason.code().to_owned(),
        amount_minor: block.amount_minor,
        detail: block.detail,
    });
    let Decision { by, time_ms: _, note } = decision.unwrap_or_default();
    SupplierInvoice {
        invoice: Some(SupplierInvoiceReceived {
            invoice_id,
            supplier,
            invoice_number,
            entity: entity.to_string(),
            currency_code: currency.to_string(),
            invoice_date: invoice_date.to_string(),
            due_date: due_date.to_string(),
            posting_date: posting_date.to_string(),
            lines: lines.collect(),
            taxes: taxes.collect(),
            total_minor: total_minor.abs(),
            credit_note: credit,
            tax_difference: String::new(),
            corrects_invoice_id: corrects,
            prepaid_minor,
        }),
        state: state_of(state).into(),
        blocks: blocks.collect(),
        received_by,
        received_time_ms,
        decided_by: by,
        decision_note: note,
        entry_number,
        difference_minor,
        paid_minor,
        reserved_minor,
        open_minor,
        hold_reason: hold.note,
        held_by: hold.by,
        credit_note_ids: credit_notes,
        credited_minor: set_off_minor,
        deposit_minor,
        is_releasable,
        is_within_threshold: false,
        unmatched_prepaid_minor,
    }
}

fn wire_landed(landed: Landed) -> LandedCost {
    let Landed { basis, receipts, unit_grams, replaces } = landed;
    let basis = match basis {
        LandedBasis::Value => LandedCostBasis::Value,
        LandedBasis::Quantity => LandedCostBasis::Quantity,
        LandedBasis::Weight => LandedCostBasis::Weight,
    };
    LandedCost {
        basis: basis.into(),
        receipts: receipts.into_iter().map(|(node, receipt_id)| LandedReceipt { node, receipt_id }).collect(),
        replaces,
        weights: unit_grams.into_iter().map(|(item, unit_grams)| LandedWeight { item, unit_grams }).collect(),
    }
}

fn state_of(state: State) -> InvoiceState {
    match state {
        State::Blocked => InvoiceState::Blocked,
        State::Payable => InvoiceState::Payable,
        State::Paid => InvoiceState::Paid,
        State::Rejected => InvoiceState::Rejected,
    }
}

fn payment_state(state: Approval) -> PaymentState {
    match state {
        Approval::Pending => PaymentState::Pending,
        Approval::Posted => PaymentState::Posted,
        Approval::Rejected => PaymentState::Rejected,
    }
}

pub(super) fn wire_payment(payment: Payment) -> SupplierPayment {
    let Payment {
        seq: _,
        payment_id,
        supplier,
        entity,
        currency,
        date,
        bank,
        lines,
        total_minor,
        state,
        prepared_by,
        prepared_time_ms,
        decision,
        entry_number,
        statement_id: _,
        account,
        run_id,
    } = payment;
    let lines = lines
        .into_iter()
        .map(|line| SupplierPaymentLine { invoice_id: line.invoice_id, amount_minor: line.amount_minor });
    let Decision { by, time_ms: _, note } = decision.unwrap_or_default();
    SupplierPayment {
        payment: Some(SupplierPaymentPrepared { payment_id, date: date.to_string(), bank, lines: lines.collect() }),
        supplier,
        entity: entity.to_string(),
        currency_code: currency.to_string(),
        total_minor,
        state: payment_state(state).into(),
        prepared_by,
        prepared_time_ms,
        decided_by: by,
        decision_note: note,
        entry_number,
        account,
        run_id,
    }
}

/// A receipt of a purchase order line, with its units that are not invoiced.
fn grni_item(slice: &Slice, today_days: i64) -> Option<GrniItem> {
    // purchase:<entity>:<currency>:<order>:<line>:<stock key>; the order may hold colons, the last two parts hold none.
    let rest = slice.purchase_line.strip_prefix("purchase:")?;
    let (entity, rest) = rest.split_once(':')?;
    let (currency, rest) = rest.split_once(':')?;
    let rest = rest.strip_suffix(&format!(":{}", slice.cell.stock_key))?;
    let (purchase_order, order_line) = rest.rsplit_once(':')?;
    Some(GrniItem {
        entity: entity.to_owned(),
        purchase_order: purchase_order.to_owned(),
        order_line: order_line.parse().ok()?,
        stock_key: Some((&slice.cell.stock_key).into()),
        node: slice.cell.node.to_string(),
        receipt_id: slice.receipt_id.clone(),
        date: slice.date.to_string(),
        age_days: today_days - slice.date.days(),
        quantity: slice.quantity - slice.invoiced,
        amount_minor: share(slice.cost_minor, slice.invoiced, slice.quantity, slice.quantity),
        currency_code: currency.to_owned(),
        supplier: String::new(),
    })
}

fn known<T: TryFrom<i32>>(value: i32) -> Result<T, Status> {
    T::try_from(value).map_err(|_| {
        refused(Reject::new(Reason::UnspecifiedEnum, "state has a value that is not known").field("state"))
    })
}

/// Fills in the supplier of each item's purchase order.
fn name_suppliers(reader: &Reader, mut items: Vec<GrniItem>) -> Result<Vec<GrniItem>, StoreError> {
    for item in &mut items {
        if let Some(OfficeRecord::OrderedFrom(ordered)) = reader.office(&ordered_from_key(&item.purchase_order))? {
            item.supplier = ordered.supplier;
        }
    }
    Ok(items)
}

impl PayableService for Payables {
    async fn receive_invoice(
        &self,
        request: Request<ReceiveInvoiceRequest>,
    ) -> Result<Response<ReceiveInvoiceResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ReceiveInvoiceRequest { request_id, invoice, person: _, dry_run } = request.into_inner();
        let mut invoice = required(&invoice, "invoice").map_err(refused)?.clone();
        let settings = self.desk.readers.read(Reader::present_settings).await?;
        let own_country = settings.country_of(&invoice.entity).unwrap_or_default();
        self.coordinator.add_own_rates(&mut invoice, own_country).await.map_err(refused)?;
        invoice.tax_difference = self.coordinator.tax_difference(&invoice, own_country).await;
        let key = invoice_key(&invoice.invoice_id);
        let handed = author.hands(request_id, Document::SupplierInvoiceReceived(invoice));
        let invoice = match self.desk.receive(handed, key, dry_run).await? {
            Some(OfficeRecord::Invoice(invoice)) => Some(wire_invoice(invoice)),
            _ => None,
        };
        Ok(Response::new(ReceiveInvoiceResponse { invoice }))
    }

    async fn release_invoice(
        &self,
        request: Request<ReleaseInvoiceRequest>,
    ) -> Result<Response<ReleaseInvoiceResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ReleaseInvoiceRequest { request_id, invoice_id, reason, person: _ } = request.into_inner();
        let document = SupplierInvoiceReleased { invoice_id: invoice_id.clone(), reason };
        self.desk.hand_in(request_id, author, Document::SupplierInvoiceReleased(document)).await?;
        Ok(Response::new(ReleaseInvoiceResponse { invoice: self.invoice(&invoice_id).await? }))
    }

    async fn reject_invoice(
        &self,
        request: Request<RejectInvoiceRequest>,
    ) -> Result<Response<RejectInvoiceResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RejectInvoiceRequest { request_id, invoice_id, reason, person: _ } = request.into_inner();
        let document = SupplierInvoiceRejected { invoice_id: invoice_id.clone(), reason };
        self.desk.hand_in(request_id, author, Document::SupplierInvoiceRejected(document)).await?;
        Ok(Response::new(RejectInvoiceResponse { invoice: self.invoice(&invoice_id).await? }))
    }

    async fn hold_invoice(
        &self,
        request: Request<HoldInvoiceRequest>,
    ) -> Result<Response<HoldInvoiceResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let HoldInvoiceRequest { request_id, invoice_id, reason, person: _ } = request.into_inner();
        let document = SupplierInvoiceHeld { invoice_id: invoice_id.clone(), reason };
        self.desk.hand_in(request_id, author, Document::SupplierInvoiceHeld(document)).await?;
        Ok(Response::new(HoldInvoiceResponse { invoice: self.invoice(&invoice_id).await? }))
    }

    async fn agree_purchase_prices(
        &self,
        request: Request<AgreePurchasePricesRequest>,
    ) -> Result<Response<AgreePurchasePricesResponse>, Status> {
        let author = self.desk.author_or_desk(&request, &request.get_ref().person)?;
        let prices = required(&request.get_ref().prices, "prices").map_err(refused)?.clone();
        self.desk.hand_in(new_request_id(), author, Document::PurchasePricesAgreed(prices)).await?;
        Ok(Response::new(AgreePurchasePricesResponse {}))
    }

    async fn get_invoice(&self, request: Request<GetInvoiceRequest>) -> Result<Response<GetInvoiceResponse>, Status> {
        self.desk.readers.allow_with_desk(&request)?;
        let invoice = self.invoice(&request.into_inner().invoice_id).await?;
        Ok(Response::new(GetInvoiceResponse { invoice }))
    }

    async fn list_invoices(
        &self,
        request: Request<ListInvoicesRequest>,
    ) -> Result<Response<ListInvoicesResponse>, Status> {
        self.desk.readers.allow_with_desk(&request)?;
        let ListInvoicesRequest {
            page_size: size,
            page_token,
            state,
            entity,
            supplier,
            number_contains,
            due_from_date,
            due_to_date,
            currency_code,
            newest_first,
        } = request.into_inner();
        let named = entity.clone();
        let size = page_size(size).map_err(refused)?;
        check_currency(&currency_code)?;
        let (from, to) = day_range(&due_from_date, &due_to_date, "due_")?;
        let state = match (known::<InvoiceState>(state)?, from.or(to)) {
            (InvoiceState::Payable, _) | (InvoiceState::Unspecified, Some(_)) => "payable",
            (_, Some(_)) => {
                let message = "only payable invoices are filtered by their due date";
                return Err(refused(Reject::new(Reason::InvalidValue, message).field("state")));
            }
            (InvoiceState::Unspecified, None) => "",
            (InvoiceState::Blocked, None) => "blocked",
            (InvoiceState::Paid, None) => "paid",
            (InvoiceState::Rejected, None) => "rejected",
        };
        let wanted = DocumentFilter {
            number_contains,
            party: supplier,
            entity,
            currency: currency_code,
            state,
            from,
            to,
            newest_first,
            ..DocumentFilter::default()
        };
        let of = |record| match record {
            OfficeRecord::Invoice(invoice) => Some(wire_invoice(invoice)),
            _ => None,
        };
        let (invoices, next_page_token) = self.desk.list("invoice", &page_token, size, wanted.into(), of).await?;
        if invoices.is_empty() {
            self.desk.readers.check_entity(&named).await?;
        }
        Ok(Response::new(ListInvoicesResponse { invoices, next_page_token }))
    }

    async fn get_payables_ageing(
        &self,
        request: Request<GetPayablesAgeingRequest>,
    ) -> Result<Response<GetPayablesAgeingResponse>, Status> {
        self.desk.readers.allow_with_desk(&request)?;
        let GetPayablesAgeingRequest { entity, as_of_date } = request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        let as_of = as_of_day(&as_of_date)?;
        let read = move |reader: &Reader| Ok(supplier_balances(reader.unpaid_invoices(&entity)?, as_of));
        Ok(Response::new(GetPayablesAgeingResponse { suppliers: self.desk.readers.read(read).await? }))
    }

    async fn list_grni(&self, request: Request<ListGrniRequest>) -> Result<Response<ListGrniResponse>, Status> {
        self.desk.readers.allow_with_desk(&request)?;
        let ListGrniRequest { page_size: size, page_token, entity, purchase_order } = request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        let size = page_size(size).map_err(refused)?;
        let today = today().days();
        let among = if purchase_order.is_empty() { Among::Open } else { Among::SlicesOfOrder(purchase_order.clone()) };
        let of = move |record| match record {
            OfficeRecord::Slice(mut slice) if slice.invoiced < slice.quantity && slice.cost_minor > 0 => {
                // The list of one order is the bill to expect, at its latest prices. The whole list adds up to the account.
                slice.cost_minor =
                    slice.agreed_minor.filter(|_| !purchase_order.is_empty()).unwrap_or(slice.cost_minor);
                grni_item(&slice, today).filter(|item| {
                    (entity.is_empty() || entity == item.entity)
                        && (purchase_order.is_empty() || purchase_order == item.purchase_order)
                })
            }
            _ => None,
        };
        let (items, next_page_token) = self.desk.list("slice", &page_token, size, among, of).await?;
        let items = self.desk.readers.read(move |reader| name_suppliers(reader, items)).await?;
        Ok(Response::new(ListGrniResponse { items, next_page_token }))
    }

    async fn prepare_payment(
        &self,
        request: Request<PreparePaymentRequest>,
    ) -> Result<Response<PreparePaymentResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let PreparePaymentRequest { request_id, payment, person: _ } = request.into_inner();
        let payment = required(&payment, "payment").map_err(refused)?.clone();
        let id = payment.payment_id.clone();
        self.desk.hand_in(request_id, author, Document::SupplierPaymentPrepared(payment)).await?;
        Ok(Response::new(PreparePaymentResponse { payment: self.payment(&id).await? }))
    }

    async fn approve_payment(
        &self,
        request: Request<ApprovePaymentRequest>,
    ) -> Result<Response<ApprovePaymentResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ApprovePaymentRequest { request_id, payment_id, note, person: _ } = request.into_inner();
        let document = SupplierPaymentApproved { payment_id: payment_id.clone(), note };
        self.desk.hand_in(request_id, author, Document::SupplierPaymentApproved(document)).await?;
        Ok(Response::new(ApprovePaymentResponse { payment: self.payment(&payment_id).await? }))
    }

    async fn reject_payment(
        &self,
        request: Request<RejectPaymentRequest>,
    ) -> Result<Response<RejectPaymentResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RejectPaymentRequest { request_id, payment_id, reason, person: _ } = request.into_inner();
        let document = SupplierPaymentRejected { payment_id: payment_id.clone(), reason };
        self.desk.hand_in(request_id, author, Document::SupplierPaymentRejected(document)).await?;
        Ok(Response::new(RejectPaymentResponse { payment: self.payment(&payment_id).await? }))
    }

    async fn list_payments(
        &self,
        request: Request<ListPaymentsRequest>,
    ) -> Result<Response<ListPaymentsResponse>, Status> {
        self.desk.readers.allow_with_desk(&request)?;
        let ListPaymentsRequest { page_size: size, page_token, state, supplier, newest_first } =
            request.get_ref().clone();
        let size = page_size(size).map_err(refused)?;
        let state = match known::<PaymentState>(state)? {
            PaymentState::Unspecified => "",
            PaymentState::Pending => "pending",
            PaymentState::Posted => "posted",
            PaymentState::Rejected => "rejected",
        };
        let wanted = DocumentFilter { party: supplier, state, newest_first, ..DocumentFilter::default() };
        let of = |record| match record {
            OfficeRecord::Payment(payment) => Some(wire_payment(payment)),
            _ => None,
        };
        let (mut payments, next_page_token) = self.desk.list("payment", &page_token, size, wanted.into(), of).await?;
        self.desk.hide_accounts(&request, payments.iter_mut())?;
        Ok(Response::new(ListPaymentsResponse { payments, next_page_token }))
    }
}

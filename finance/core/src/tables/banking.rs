//! Documents that move money at a bank (payments, payouts, vouchers, exchanges), and the bank's statements.

use stockmesh_types::{Currency, LegalEntity, NodeId};

use super::rows::{office_keys, read, read_record, write, write_record};
use super::{Keeper, Read};
use crate::outcome::Fault;
use crate::records::{
    BankAccount, BankRules, ExchangeSide, OfficeRecord, OrderCash, OrderPayments, Payment, PaymentReference,
    PaymentRun, Payout, Statement, Voucher, bank_account_key, bank_rules_key, order_cash_key, order_payments_key,
    payment_key, payment_reference_key, payment_run_key, payout_key, replaced_payout_key, statement_key, voucher_key,
};

pub(crate) trait Banking: Keeper {
    fn payment(&mut self, payment_id: &str) -> Read<Option<Payment>, Self> {
        read(self, &payment_key(payment_id))
    }

    fn put_payment(&mut self, payment: Payment) {
        write(self, payment_key(&payment.payment_id), payment);
    }

    fn payment_run(&mut self, run_id: &str) -> Read<Option<PaymentRun>, Self> {
        read(self, &payment_run_key(run_id))
    }

    fn put_payment_run(&mut self, run: PaymentRun) {
        write(self, payment_run_key(&run.run_id), run);
    }

    /// Payments of an order; `None`: no desk tracks them.
    fn order_payments(&mut self, order_id: &str) -> Read<Option<OrderPayments>, Self> {
        read(self, &order_payments_key(order_id))
    }

    fn put_order_payments(&mut self, payments: OrderPayments) {
        write(self, order_payments_key(&payments.order_id), payments);
    }

    fn order_cash(&mut self, site: &NodeId, payment_id: &str) -> Read<Option<OrderCash>, Self> {
        read(self, &order_cash_key(site, payment_id))
    }

    fn put_order_cash(&mut self, cash: OrderCash) {
        write(self, order_cash_key(&cash.site, &cash.payment_id), cash);
    }

    /// Any record that a payout may refer to.
    fn referred(&mut self, key: &str) -> Read<Option<OfficeRecord>, Self> {
        read_record(self, key)
    }

    /// Records the order that a provider's reference belongs to.
    fn put_payment_reference(&mut self, provider: &str, reference: &str, order_id: &str) {
        let order_id = order_id.to_owned();
        write(self, payment_reference_key(provider, reference), PaymentReference { order_id });
    }

    fn payout(&mut self, payout_id: &str) -> Read<Option<Payout>, Self> {
        read(self, &payout_key(payout_id))
    }

    fn put_payout(&mut self, payout: Payout) {
        write(self, payout_key(&payout.payout_id), payout);
    }

    /// Keeps a withdrawn payout for the record when another one takes its id.
    fn put_replaced_payout(&mut self, payout: Payout) {
        write(self, replaced_payout_key(&payout.payout_id, payout.seq), payout);
    }

    fn voucher(&mut self, voucher_id: &str) -> Read<Option<Voucher>, Self> {
        read(self, &voucher_key(voucher_id))
    }

    fn put_voucher(&mut self, voucher: Voucher) {
        write(self, voucher_key(&voucher.voucher_id), voucher);
    }

    /// One side of an exchange of currencies.
    fn exchange(&mut self, key: &str) -> Read<Option<ExchangeSide>, Self> {
        read(self, key)
    }

    fn put_exchange(&mut self, key: String, side: ExchangeSide) {
        write(self, key, side);
    }

    fn statement(&mut self, statement_id: &str) -> Read<Option<Statement>, Self> {
        Ok(read(self, &statement_key(statement_id))?.filter(|known: &Statement| known.withdrawal.is_none()))
    }

    /// The other statements of a statement's account.
    fn statements_beside(&mut self, own: &Statement) -> Read<Vec<Statement>, Self> {
        let mut found = Vec::new();
        for key in office_keys(self, &statement_key(""))? {
            found.extend(read(self, &key)?.filter(|other: &Statement| {
                (&other.entity, &other.bank, other.currency) == (&own.entity, &own.bank, own.currency)
                    && other.withdrawal.is_none()
                    && other.statement_id != own.statement_id
            }));
        }
        Ok(found)
    }

    fn bank_rules(&mut self, entity: &LegalEntity) -> Read<BankRules, Self> {
        Ok(read(self, &bank_rules_key(entity))?.unwrap_or_default())
    }

    fn put_bank_rules(&mut self, entity: &LegalEntity, rules: BankRules) {
        write(self, bank_rules_key(entity), rules);
    }

    fn put_statement(&mut self, statement: Statement) {
        write(self, statement_key(&statement.statement_id), statement);
    }

    /// The last statement of a bank account: its day and closing balance.
    fn bank_account(
        &mut self,
        entity: &LegalEntity,
        bank: &str,
        currency: Currency,
    ) -> Read<Option<BankAccount>, Self> {
        Ok(read(self, &bank_account_key(entity, bank, currency))?.filter(|known: &BankAccount| !known.is_empty))
    }

    /// Notes the last statement of its account. A withdrawn one leaves the account without any.
    fn reach_statement(&mut self, statement: &Statement) {
        let reached = BankAccount {
            to_date: statement.to_date,
            closing_minor: statement.closing_minor,
            is_empty: statement.withdrawal.is_some(),
        };
        write(self, bank_account_key(&statement.entity, &statement.bank, statement.currency), reached);
    }

    /// Records the statement that shows a document. `key` is the document's record key.
    fn note_booked(&mut self, key: &str, statement_id: &str) -> Read<(), Self> {
        let mut record = read_record(self, key)?;
        let booked = match &mut record {
            Some(OfficeRecord::Payment(payment)) => &mut payment.statement_id,
            Some(OfficeRecord::Payout(payout)) => &mut payout.statement_id,
            Some(OfficeRecord::Voucher(voucher)) => &mut voucher.statement_id,
            Some(OfficeRecord::Exchange(side)) => &mut side.statement_id,
            _ => return Err(Fault::Corrupt(format!("{key} was matched, and is nothing that a bank books"))),
        };
        statement_id.clone_into(booked);
        if let Some(record) = record {
            write_record(self, key.to_owned(), record);
        }
        Ok(())
    }
}

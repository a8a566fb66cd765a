//! Documents that a small retailer's counterparties send in one month, and their possible defects. The figures come from a seed and use no finance
//! code, so that neither side can hide a mistake of the other.

/// Days after which an invoice, a payout and a bank line count as missing, as configured in the books.
pub const INVOICE_DAYS: u32 = 10;
pub const PAYOUT_DAYS: u32 = 10;
pub const BANK_DAYS: u32 = 5;
/// Agreed fee of the provider for a sale: 1.4 % and 20.
pub const FEE_PPM: u32 = 14_000;
pub const FEE_FIXED: i64 = 20;

const DOCUMENTS: usize = 48;
const ORDERS_PER_PAYOUT: usize = 2;

#[derive(Clone, Debug)]
pub struct Receipt {
    pub id: String,
    pub order: String,
    pub item: String,
    pub units: i64,
    pub cost: i64,
    pub currency: &'static str,
}

#[derive(Clone, Debug)]
pub struct Order {
    pub id: String,
    pub item: String,
    pub units: i64,
    /// Sales excluding VAT, which is a fifth of this amount.
    pub sales: i64,
}

impl Order {
    pub fn paid(&self) -> i64 {
        self.sales + self.sales / 5
    }
}

#[derive(Clone, Debug)]
pub struct Shipment {
    pub id: String,
    pub order: String,
    pub item: String,
    pub units: i64,
}

#[derive(Clone, Debug)]
pub struct Return {
    pub id: String,
    pub order: String,
    pub item: String,
    pub units: i64,
}

#[derive(Clone, Debug)]
pub struct Invoice {
    pub id: String,
    pub supplier: String,
    pub number: String,
    pub order: String,
    pub item: String,
    pub units: i64,
    pub net: i64,
    pub currency: &'static str,
    /// An expense instead of goods.
    pub expense: bool,
}

#[derive(Clone, Debug)]
pub struct Payment {
    pub id: String,
    pub invoice: String,
    pub approved: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Kind {
    Sale,
    Refund,
}

#[derive(Clone, Debug)]
pub struct PaidLine {
    pub kind: Kind,
    pub order: String,
    pub amount: i64,
    pub fee: i64,
}

#[derive(Clone, Debug)]
pub struct Payout {
    pub id: String,
    pub lines: Vec<PaidLine>,
}

impl Payout {
    pub fn total(&self) -> i64 {
        self.lines.iter().map(|line| line.amount - line.fee).sum()
    }
}

#[derive(Clone, Debug)]
pub struct BankLine {
    pub amount: i64,
    pub reference: String,
    pub text: String,
}

/// An expected finding of a close: the failing item, and words from one of its lines.
#[derive(Clone, Debug)]
pub struct Expected {
    pub defect: usize,
    pub item: &'static str,
    pub words: Vec<String>,
}

#[derive(Clone, Debug, Default)]
pub struct Month {
    pub receipts: Vec<Receipt>,
    pub orders: Vec<Order>,
    pub shipments: Vec<Shipment>,
    pub returns: Vec<Return>,
    pub invoices: Vec<Invoice>,
    pub payments: Vec<Payment>,
    pub payouts: Vec<Payout>,
    pub bank: Vec<BankLine>,
    /// Journals that nobody approved, with their amount.
    pub journals: Vec<(String, i64)>,
    /// The second node sends nothing that shows that its month is over.
    pub silent: bool,
    pub expected: Vec<Expected>,
}

/// Pseudo-random numbers from a seed.
struct Dice(u64);

impl Dice {
    fn roll(&mut self, low: i64, high: i64) -> i64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        low + i64::try_from((self.0 >> 33) % u64::try_from(high - low + 1).unwrap()).unwrap()
    }
}

/// 12.34, as reports show it.
pub fn major(minor: i64) -> String {
    format!("{}{}.{:02}", if minor < 0 { "-" } else { "" }, minor.abs() / 100, minor.abs() % 100)
}

pub fn fee(amount: i64) -> i64 {
    (amount * i64::from(FEE_PPM) + 500_000) / 1_000_000 + FEE_FIXED
}

fn clean(seed: u64) -> Month {
    let (mut dice, mut month) = (Dice(seed), Month::default());
    for n in 0..DOCUMENTS {
        let (units, unit_cost) = (dice.roll(8, 40), dice.roll(101, 999));
        let (item, order) = (format!("ITEM-{n}"), format!("PO-{n}"));
        let cost = units * unit_cost;
        let receipt =
            Receipt { id: format!("R-{n}"), order: order.clone(), item: item.clone(), units, cost, currency: "GBP" };
        month.receipts.push(receipt);
        let invoice = Invoice {
            id: format!("I-{n}"),
            supplier: format!("supplier-{n}"),
            number: format!("{}", dice.roll(10_000_000, 99_999_999)),
            order,
            item: item.clone(),
            units,
            net: cost,
            currency: "GBP",
            expense: false,
        };
        month.payments.push(Payment { id: format!("PAY-{n}"), invoice: invoice.id.clone(), approved: true });
        month.bank.push(BankLine { amount: -cost, reference: format!("PAY-{n}"), text: "TRANSFER".into() });
        month.invoices.push(invoice);
        let order = Order {
            id: format!("O-{n}"),
            item: item.clone(),
            units: dice.roll(1, 6),
            sales: 5 * dice.roll(200, 3_000),
        };
        month.shipments.push(Shipment { id: format!("S-{n}"), order: order.id.clone(), item, units: order.units });
        month.orders.push(order);
    }
    for (n, orders) in month.orders.chunks(ORDERS_PER_PAYOUT).enumerate() {
        let line = |order: &Order| PaidLine {
            kind: Kind::Sale,
            order: order.id.clone(),
            amount: order.paid(),
            fee: fee(order.paid()),
        };
        let payout = Payout { id: format!("OUT-{n}"), lines: orders.iter().map(line).collect() };
        month.bank.push(BankLine { amount: payout.total(), reference: payout.id.clone(), text: "STRIPE".into() });
        month.payouts.push(payout);
    }
    month
}

/// How many defects there are.
pub const DEFECTS: usize = 40;

/// A month with some defects planted, each in documents of its own.
pub fn month(seed: u64, planted: &[usize]) -> Month {
    let mut month = clean(seed);
    for defect in planted {
        month.plant(*defect);
    }
    month
}

impl Month {
    fn expect(&mut self, defect: usize, item: &'static str, words: &[&str]) {
        self.expected.push(Expected { defect, item, words: words.iter().map(|word| (*word).to_owned()).collect() });
    }

    fn bank_line(&mut self, reference: &str) -> &mut BankLine {
        self.bank.iter_mut().find(|line| line.reference == reference).unwrap()
    }

    /// Updates the bank's line to match a changed payout.
    fn bank_follows(&mut self, payout: usize) {
        let (id, total) = (self.payouts[payout].id.clone(), self.payouts[payout].total());
        self.bank_line(&id).amount = total;
    }

    /// Leaves the invoice of a purchase order unpaid.
    fn not_paid(&mut self, n: usize) {
        let id = format!("PAY-{n}");
        self.payments.retain(|payment| payment.id != id);
        self.bank.retain(|line| line.reference != id);
    }

    /// The payout and the line that contain an order.
    fn line_of(&self, order: usize) -> (usize, usize) {
        (order / ORDERS_PER_PAYOUT, order % ORDERS_PER_PAYOUT)
    }

    /// Plants a defect in its own purchase or order `n`. Orders beyond 40 are spare.
    fn plant(&mut self, defect: usize) {
        match defect {
            0..=12 => self.plant_invoice(defect),
            13..=20 => self.plant_bank(defect),
            21..=31 => self.plant_payout(defect),
            _ => self.plant_fact(defect),
        }
    }

    fn plant_invoice(&mut self, n: usize) {
        let id = format!("I-{n}");
        let net = self.receipts[n].cost;
        match n {
            0 => {
                // The same invoice comes a second time.
                let again = Invoice { id: "I-AGAIN".into(), ..self.invoice(n).clone() };
                self.invoices.push(again);
                self.expect(n, "INVOICES", &["I-AGAIN", "DUPLICATE_INVOICE", &net.to_string(), &major(net)]);
            }
            1 => {
                // It comes a second time with a typing error in its number.
                let mut number = self.invoice(n).number.clone();
                number.push('1');
                let again = Invoice { id: "I-NEAR".into(), number, ..self.invoice(n).clone() };
                self.invoices.push(again);
                self.expect(n, "INVOICES", &["I-NEAR", "DUPLICATE_INVOICE", "near number", &major(net)]);
            }
            2..=5 => {
                // A tenth too much, a cent too much, a cent too little, a third too little.
                let difference = [net / 10, 1, -1, -net / 3][n - 2];
                self.invoice(n).net += difference;
                self.not_paid(n);
                self.expect(
                    n,
                    "INVOICES",
                    &[&id, &format!("PRICE_DIFFERENCE {difference} "), &major(net + difference)],
                );
            }
            6 => {
                // One unit more than was received, at the price of the order.
                let unit = net / self.receipts[n].units;
                self.invoice(n).units += 1;
                self.invoice(n).net += unit;
                self.not_paid(n);
                self.expect(n, "INVOICES", &[&id, &format!("NOT_RECEIVED {unit} "), &major(net + unit)]);
            }
            7 => {
                // Goods that never arrived.
                let (supplier, number, order) = ("supplier-x".to_owned(), "77".to_owned(), "PO-X".to_owned());
                let id = "I-X".to_owned();
                let invoice = Invoice { id, supplier, number, order, item: "ITEM-7".into(), ..self.invoice(n).clone() };
                self.invoices.push(invoice);
                self.expect(n, "INVOICES", &["I-X", &format!("NOT_RECEIVED {net} "), &major(net)]);
            }
            8 => {
                // An invoice never came.
                self.invoices.retain(|invoice| invoice.id != id);
                self.not_paid(n);
                self.expect(n, "GRNI", &["NOT_INVOICED", &format!("order PO-{n}"), &major(net)]);
            }
            9 => {
                // The supplier names another order.
                self.invoice(n).order = "PO-9X".into();
                self.not_paid(n);
                self.expect(n, "INVOICES", &[&id, &format!("NOT_RECEIVED {net} "), &major(net)]);
                self.expect(n, "GRNI", &["NOT_INVOICED", &format!("order PO-{n},"), &major(net)]);
            }
            10 => {
                // The supplier names another item.
                self.invoice(n).item = "ITEM-X".into();
                self.not_paid(n);
                self.expect(n, "INVOICES", &[&id, &format!("NOT_RECEIVED {net} "), &major(net)]);
                self.expect(n, "GRNI", &["NOT_INVOICED", &format!("order PO-{n}"), &major(net)]);
            }
            11 => {
                // The supplier bills euros for an order in pounds.
                self.invoice(n).currency = "EUR";
                self.not_paid(n);
                self.expect(n, "INVOICES", &[&id, &format!("NOT_RECEIVED {net} "), &format!("{} EUR", major(net))]);
                self.expect(n, "GRNI", &["NOT_INVOICED", &format!("order PO-{n}"), &major(net)]);
            }
            _ => {
                // An expense that nobody ordered.
                let supplier = "agency".to_owned();
                let invoice = Invoice { id: "I-EX".into(), supplier, expense: true, ..self.invoice(0).clone() };
                let net = invoice.net;
                self.invoices.push(invoice);
                self.expect(n, "INVOICES", &["I-EX", &format!("NO_PURCHASE_ORDER {net} "), &major(net)]);
            }
        }
    }

    fn invoice(&mut self, n: usize) -> &mut Invoice {
        let id = format!("I-{n}");
        self.invoices.iter_mut().find(|invoice| invoice.id == id).unwrap()
    }

    fn plant_bank(&mut self, n: usize) {
        let id = format!("PAY-{n}");
        let net = self.receipts[n].cost;
        match n {
            13 => {
                // A payment that the second person has not approved.
                self.payments.iter_mut().find(|payment| payment.id == id).unwrap().approved = false;
                self.bank.retain(|line| line.reference != id);
                self.expect(n, "PAYMENTS", &[&id, &major(net)]);
            }
            14 => {
                // A payment that the bank never made.
                self.bank.retain(|line| line.reference != id);
                self.expect(n, "BANK", &["NOT_ON_STATEMENT", &id, &major(-net)]);
            }
            15 | 16 => {
                // The bank took more; a cent less.
                let difference = if n == 15 { -1_000 } else { 1 };
                self.bank_line(&id).amount += difference;
                self.expect(n, "BANK", &["AMOUNT_DIFFERS", &id, &major(difference)]);
            }
            17 => {
                // The bank paid twice.
                let again = self.bank_line(&id).clone();
                self.bank.push(again);
                self.expect(n, "BANK", &["BOOKED_TWICE", &id, &major(-net)]);
            }
            18 => {
                // Somebody helped himself.
                self.bank.push(BankLine { amount: -98_765, reference: "PAY-999".into(), text: "TRANSFER".into() });
                self.expect(n, "BANK", &["NOT_MATCHED", "PAY-999", "-987.65"]);
            }
            19 => {
                // The bank's own fee, in nobody's books.
                self.bank.push(BankLine { amount: -990, reference: String::new(), text: "ACCOUNT FEE".into() });
                self.expect(n, "BANK", &["NOT_MATCHED", "ACCOUNT FEE", "-9.90"]);
            }
            _ => {
                // Money from somebody whom nobody knows.
                self.bank.push(BankLine { amount: 5_050, reference: String::new(), text: "J DOE".into() });
                self.expect(n, "BANK", &["NOT_MATCHED", "J DOE", "50.50"]);
            }
        }
    }

    fn plant_payout(&mut self, n: usize) {
        // Each in a payout of its own: the eleven payouts of orders 0 to 21.
        let payout = n - 21;
        let order = payout * ORDERS_PER_PAYOUT;
        let (id, name) = (self.payouts[payout].id.clone(), self.orders[order].id.clone());
        let paid = self.orders[order].paid();
        let total = self.payouts[payout].total();
        match n {
            21 => {
                // The same payout under another id.
                let again = Payout { id: "OUT-AGAIN".into(), ..self.payouts[payout].clone() };
                self.bank.push(BankLine { amount: total, reference: again.id.clone(), text: "STRIPE".into() });
                for line in &again.lines {
                    let words =
                        ["NOTHING_OPEN", "OUT-AGAIN", line.order.as_str(), &major(line.amount)].map(str::to_owned);
                    self.expected.push(Expected { defect: n, item: "PAYOUTS", words: words.into() });
                }
                self.payouts.push(again);
            }
            22 => {
                // An order is in no payout.
                let at = self.line_of(order);
                self.payouts[at.0].lines.remove(at.1);
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["NOT_PAID_OUT", &format!("order {name},"), &major(paid)]);
            }
            23 | 24 => {
                // A fee that is too high; a cent too low.
                let difference = if n == 23 { 150 } else { -1 };
                self.payouts[payout].lines[0].fee += difference;
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["FEE_DIFFERS", &id, &major(difference)]);
            }
            25 => {
                // More than the customer paid.
                self.payouts[payout].lines[0].amount += 300;
                self.payouts[payout].lines[0].fee = fee(paid + 300);
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["MORE_THAN_OPEN", &id, &name, "3.00"]);
            }
            26 => {
                // A cent less than the customer paid.
                self.payouts[payout].lines[0].amount -= 1;
                self.payouts[payout].lines[0].fee = fee(paid - 1);
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["NOT_PAID_OUT", &format!("order {name},"), "0.01"]);
            }
            27 => {
                // A sale that we never made.
                let line = PaidLine { kind: Kind::Sale, order: "O-GHOST".into(), amount: 4_200, fee: fee(4_200) };
                self.payouts[payout].lines.push(line);
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["NOTHING_OPEN", &id, "O-GHOST", "42.00"]);
            }
            28 => {
                // A refund that nobody granted.
                let line = PaidLine { kind: Kind::Refund, order: name.clone(), amount: -700, fee: 0 };
                self.payouts[payout].lines.push(line);
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["NOTHING_OPEN", &id, &name, "-7.00"]);
            }
            29 => {
                // A payout that never arrived.
                self.bank.retain(|line| line.reference != id);
                self.expect(n, "BANK", &["NOT_ON_STATEMENT", &id, &major(total)]);
            }
            30 => {
                // A payout of which a part arrived.
                self.bank_line(&id).amount -= 2_500;
                self.expect(n, "BANK", &["AMOUNT_DIFFERS", &id, "-25.00"]);
            }
            _ => {
                // An order stands twice in one payout.
                let again = self.payouts[payout].lines[0].clone();
                self.payouts[payout].lines.push(again);
                self.bank_follows(payout);
                self.expect(n, "PAYOUTS", &["NOTHING_OPEN", &id, &name, &major(paid)]);
            }
        }
    }

    fn plant_fact(&mut self, n: usize) {
        match n {
            32 => {
                // Goods left that were never received.
                let order = Order { id: "O-EARLY".into(), item: "ITEM-NONE".into(), units: 3, sales: 500 };
                self.shipments.push(Shipment {
                    id: "S-EARLY".into(),
                    order: order.id.clone(),
                    item: order.item.clone(),
                    units: 3,
                });
                let line = PaidLine {
                    kind: Kind::Sale,
                    order: order.id.clone(),
                    amount: order.paid(),
                    fee: fee(order.paid()),
                };
                let payout = Payout { id: "OUT-EARLY".into(), lines: vec![line] };
                self.bank.push(BankLine {
                    amount: payout.total(),
                    reference: payout.id.clone(),
                    text: "STRIPE".into(),
                });
                self.payouts.push(payout);
                self.orders.push(order);
                self.expect(n, "UNRECEIVED", &["3 units of ITEM-NONE"]);
            }
            33 => {
                // A parcel for an order that nobody placed.
                let shipment =
                    Shipment { id: "S-GHOST".into(), order: "O-NONE".into(), item: "ITEM-33".into(), units: 1 };
                self.shipments.push(shipment);
                self.expect(n, "SUSPENSE", &["ORDER_NOT_KNOWN", "O-NONE"]);
            }
            34 => {
                // Goods came back of an order that nobody placed.
                let back = Return { id: "B-GHOST".into(), order: "O-NOT".into(), item: "ITEM-34".into(), units: 1 };
                self.returns.push(back);
                self.expect(n, "SUSPENSE", &["ORDER_NOT_KNOWN", "O-NOT"]);
            }
            35 => {
                // More came back than was sold.
                let order = self.orders[n].clone();
                self.returns.push(Return {
                    id: "B-MORE".into(),
                    order: order.id.clone(),
                    item: order.item,
                    units: order.units + 1,
                });
                self.expect(n, "SUSPENSE", &["EXCEEDS_LINE", &order.id]);
            }
            36 => {
                // A receipt in another currency than the stock is kept in, and nobody knows the rate.
                let receipt =
                    Receipt { id: "R-EUR".into(), order: "PO-EUR".into(), currency: "EUR", ..self.receipts[n].clone() };
                self.receipts.push(receipt);
                self.expect(n, "SUSPENSE", &["UNKNOWN_EXCHANGE_RATE", "EUR"]);
            }
            37 => {
                // A receipt's number is used again for other goods.
                let receipt = Receipt { units: 1, cost: 1, ..self.receipts[n].clone() };
                self.receipts.push(receipt);
                self.expect(n, "SUSPENSE", &["DOCUMENT_ID_REUSED", "R-37"]);
            }
            38 => {
                // A journal that nobody approved.
                self.journals.push(("J-1".into(), 123_456));
                self.expect(n, "JOURNALS", &["J-1", "1234.56"]);
            }
            _ => {
                // A node of which nobody heard since.
                self.silent = true;
                self.expect(n, "CUT_OFF", &["node/st-1 is late"]);
            }
        }
    }
}

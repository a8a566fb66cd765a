//! Generates random orders, and places them as single calls or on a stream.

use std::fmt::Write as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use hdrhistogram::Histogram;
use stockmesh_proto::common::v1::{LinePrice, Order, OrderLine, PartyRef, PaymentTerms, ShortagePolicy};
use stockmesh_proto::coordinator::v1::PlaceOrderRequest;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_service::status::is_retryable;
use tokio::sync::Semaphore;
use tonic::transport::Channel;
use tonic::{Code, Status};

use super::group::{Group, stock_key};
use super::report::Figures;
use super::sites::stays_open;
use super::stream::{self, Answered, Width};
use super::wire::OrdersWriter;

/// How long an order is retried.
const REPEATS: Duration = Duration::from_secs(10);
/// Orders that are placed and shipped together while a group is filled.
const ROUND: u64 = 25_000;

/// A power of two, so that the bounds of the ranges are exact.
const RANGES: u32 = 1 << 10;

/// SplitMix64: the same stream in every run.
pub(super) struct Random(u64);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub fn below(&mut self, n: u64) -> u64 {
        self.next() % n
    }
}

pub(crate) fn item_name(n: u32) -> String {
    format!("SKU-{n:06}")
}

/// Shape of orders.
#[derive(Clone)]
pub(super) struct Orders {
    /// Cumulative weights of items.
    cumulative: Arc<Vec<f64>>,
    /// The first item of each of [`RANGES`] equal ranges of weight. A search through all items would take a hundredth of the machine's time.
    firsts: Arc<[u32]>,
    names: Arc<[String]>,
    lines: u32,
}

impl Orders {
    /// Items follow Zipf's law with exponent 1.05. With `hot`, all orders are for one item.
    pub fn new(items: u32, lines: u32, hot: bool) -> Self {
        let mut sum = 0.0;
        let items = if hot { 1 } else { items };
        let weights = (1..=items).map(|rank| {
            sum += 1.0 / f64::from(rank).powf(1.05);
            sum
        });
        let cumulative: Vec<f64> = weights.collect();
        let first =
            |range| cumulative.partition_point(|below| *below < f64::from(range) / f64::from(RANGES) * sum) as u32;
        let firsts = (0..=RANGES).map(first).collect();
        Self { cumulative: Arc::new(cumulative), firsts, names: (0..items).map(item_name).collect(), lines }
    }

    /// The item at a share of the total weight, from 0 to 1.
    fn item(&self, share: f64) -> usize {
        let at = share * self.cumulative.last().copied().unwrap_or(1.0);
        let range = ((share * f64::from(RANGES)) as usize).min(RANGES as usize - 1);
        let (first, last) = (self.firsts[range] as usize, self.firsts[range + 1] as usize);
        first + self.cumulative[first..last].partition_point(|sum| *sum < at)
    }

    /// An order without the fields that are drawn: id, destination, items and quantities.
    fn blank(&self) -> Order {
        let line = |line: u32| OrderLine {
            line,
            stock_key: Some(stock_key("")),
            price: Some(LinePrice { sales_minor: 1_000, ..LinePrice::default() }),
            ..OrderLine::default()
        };
        Order {
            channel: "web".into(),
            placed_time_ms: 1,
            customer: Some(PartyRef { id: "c-1".into() }),
            currency_code: "GBP".into(),
            lines: (1..=self.lines).map(line).collect(),
            shortage_policy: ShortagePolicy::Backorder.into(),
            payment_terms: PaymentTerms::OnShipment.into(),
            ..Default::default()
        }
    }

    /// Draws the item and the quantity of a line.
    fn line(&self, random: &mut Random) -> (&str, i64) {
        (&self.names[self.item(random.next() as f64 / u64::MAX as f64)], 1 + random.below(3) as i64)
    }
}

/// Orders by number. Each is drawn from its number alone, so that it is the same whenever it is sent.
#[derive(Clone)]
pub(super) struct Series {
    orders: Orders,
    /// Prefix of the order ids, unique to the series.
    prefix: String,
    seed: u64,
}

impl Series {
    pub fn new(orders: Orders, prefix: impl Into<String>, seed: u64) -> Self {
        Self { orders, prefix: prefix.into(), seed }
    }

    /// The request for the order of a number.
    pub fn request(&self, number: u64) -> PlaceOrderRequest {
        let mut random = self.random(number);
        let mut order = Order { order_id: self.id(number), ship_to: Some(random.place()), ..self.orders.blank() };
        for line in &mut order.lines {
            let (item, quantity) = self.orders.line(&mut random);
            (line.stock_key.get_or_insert_default().item, line.quantity) = (item.to_owned(), quantity);
        }
        PlaceOrderRequest { order: Some(order), ..PlaceOrderRequest::default() }
    }

    /// The encoded `PlaceOrdersRequest` with the [`Series::request`] of each number.
    pub fn encoded(&self, numbers: &[u64]) -> Vec<u8> {
        let (mut message, mut id) = (OrdersWriter::new(&self.orders.blank(), numbers.len()), String::new());
        for number in numbers {
            let mut random = self.random(*number);
            id.clear();
            self.write_id(*number, &mut id);
            message.add(&id, random.coordinates(), || self.orders.line(&mut random));
        }
        message.into_bytes()
    }

    fn random(&self, number: u64) -> Random {
        Random::new((self.seed << 32) + number)
    }

    fn id(&self, number: u64) -> String {
        let mut id = String::with_capacity(self.prefix.len() + 12);
        self.write_id(number, &mut id);
        id
    }

    fn write_id(&self, number: u64, id: &mut String) {
        // A string takes every write.
        let _ = write!(id, "{}-{number}", self.prefix);
    }

    /// The number of an order id; `None`: the id belongs to another series.
    pub fn number(&self, order_id: &str) -> Option<u64> {
        order_id.strip_prefix(&self.prefix)?.strip_prefix('-')?.parse().ok()
    }
}

/// One level of load.
pub(super) struct Load {
    pub orders: Orders,
    pub in_flight: usize,
    pub period: Duration,
    /// Prefix of the order ids, unique to the level.
    pub prefix: String,
}

/// Measured time, and its figures.
#[derive(Clone)]
pub(super) struct Measured {
    from: Instant,
    until: Instant,
    placed: u64,
    refused: u64,
    latency_us: Histogram<u64>,
}

impl Measured {
    pub fn over(period: Duration) -> anyhow::Result<Self> {
        let from = Instant::now() + period / 5;
        // A minute at most, three digits.
        let latency_us = Histogram::new_with_bounds(1, 60_000_000, 3)?;
        Ok(Self { from, until: from + period, placed: 0, refused: 0, latency_us })
    }

    pub fn goes_on(&self) -> bool {
        Instant::now() < self.until
    }

    pub fn note(&mut self, sent: Instant, placed: bool) {
        self.note_at(Instant::now(), sent, placed);
    }

    fn note_at(&mut self, now: Instant, sent: Instant, placed: bool) {
        if now < self.from || now > self.until {
            return;
        }
        if placed {
            self.placed += 1;
            self.latency_us.saturating_record(u64::try_from((now - sent).as_micros()).unwrap_or(u64::MAX));
        } else {
            self.refused += 1;
        }
    }

    pub fn figures(self) -> Figures {
        let Self { from, until, placed, refused, latency_us } = self;
        Figures { placed, refused, seconds: (until - from).as_secs_f64(), latency_us }
    }
}

fn lock(measured: &Mutex<Measured>) -> MutexGuard<'_, Measured> {
    measured.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Load {
    /// Places orders with one call each.
    pub async fn unary(&self, channels: Vec<Channel>) -> anyhow::Result<Figures> {
        // Shared, because a histogram for each worker would not fit the processor's cache.
        let measured = Arc::new(Mutex::new(Measured::over(self.period)?));
        let until = lock(&measured).until;
        let mut workers = Vec::with_capacity(self.in_flight);
        for worker in 0..self.in_flight {
            let channel = channels[worker % channels.len()].clone();
            let measured = measured.clone();
            let series = Series::new(self.orders.clone(), format!("{}-{worker}", self.prefix), worker as u64 + 1);
            workers.push(tokio::spawn(async move {
                let mut client = OrderServiceClient::new(channel);
                for number in 0u64.. {
                    let sent = Instant::now();
                    if sent >= until {
                        break;
                    }
                    let placed = place_one(&mut client, &series, number).await?;
                    lock(&measured).note(sent, placed);
                }
                Ok::<_, Status>(())
            }));
        }
        for worker in workers {
            worker.await??;
        }
        Ok(lock(&measured).clone().figures())
    }

    /// Places orders with one call each, at a fixed rate however slow the answers are. Latency counts from when an order was due.
    pub async fn paced(&self, channels: Vec<Channel>, per_second: f64) -> anyhow::Result<Figures> {
        let measured = Measured::over(self.period)?;
        let (begun, until) = (Instant::now(), measured.until);
        let measured = Arc::new(Mutex::new(measured));
        let places = Arc::new(Semaphore::new(self.in_flight));
        let series = Arc::new(Series::new(self.orders.clone(), &self.prefix, 1));
        for n in 0u32.. {
            let due = begun + Duration::from_secs_f64(f64::from(n) / per_second);
            // At a rate above the group's, the period ends before all due orders are sent.
            if due.max(Instant::now()) >= until {
                break;
            }
            tokio::time::sleep_until(due.into()).await;
            let place = places.clone().acquire_owned().await?;
            let mut client = OrderServiceClient::new(channels[n as usize % channels.len()].clone());
            let (series, measured) = (series.clone(), measured.clone());
            tokio::spawn(async move {
                let placed = place_one(&mut client, &series, n.into()).await.unwrap_or(false);
                lock(&measured).note(due, placed);
                drop(place);
            });
        }
        // All places are free once all have answered.
        let _all = places.acquire_many(u32::try_from(self.in_flight)?).await?;
        Ok(lock(&measured).clone().figures())
    }

    /// Places all orders on one stream that follows the leader.
    pub async fn stream(&self, group: &Group, message: usize) -> anyhow::Result<Figures> {
        let mut measured = Measured::over(self.period)?;
        let until = measured.until;
        let width = Width { in_flight: self.in_flight, message: message.min(self.in_flight).max(1) };
        let series = Series::new(self.orders.clone(), &self.prefix, 1);
        let answered = |Answered { sent, at, is_placed }| measured.note_at(at, sent, is_placed);
        stream::place(group, width, &series, |_, now| now < until, answered).await?;
        Ok(measured.figures())
    }
}

/// Places an order; returns false if the group is overloaded. Retries after a change of leader, as clients do.
async fn place_one(client: &mut OrderServiceClient<Channel>, series: &Series, number: u64) -> Result<bool, Status> {
    let began = Instant::now();
    loop {
        match client.place_order(series.request(number)).await {
            Ok(_) => return Ok(true),
            Err(status) if status.code() == Code::ResourceExhausted => return Ok(false),
            Err(status) if is_retryable(&status) && began.elapsed() < REPEATS => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            Err(status) => return Err(status),
        }
    }
}

/// Places exactly `count` orders of a series on a stream.
pub(super) async fn place_all(group: &Group, series: &Series, count: u64) -> anyhow::Result<()> {
    let mut refused = 0;
    let answered = |answered: Answered| refused += u64::from(!answered.is_placed);
    stream::place(group, Width { in_flight: 4_096, message: 100 }, series, |number, _| number <= count, answered)
        .await?;
    anyhow::ensure!(refused == 0, "{refused} of {count} orders were refused");
    Ok(())
}

/// Fills a group with `count` orders. Its sites ship each round before the next begins, because real nodes are not millions of orders behind.
pub(super) async fn fill(group: &Group, orders: &Orders, count: u64) -> anyhow::Result<()> {
    let (began, mut told) = (Instant::now(), Instant::now());
    let (mut placed, mut open) = (0, 0);
    for round in 0..count.div_ceil(ROUND) {
        let (series, size) = (Series::new(orders.clone(), format!("Y{round}"), 2 + round), ROUND.min(count - placed));
        place_all(group, &series, size).await.with_context(|| format!("after {placed} orders"))?;
        placed += size;
        open += (1..=size).filter(|number| stays_open(&series.id(*number))).count() as u64;
        group.shipped_down_to(open).await?;
        if told.elapsed() > Duration::from_secs(30) {
            told = Instant::now();
            eprintln!("{placed} of {count} orders after {} s", began.elapsed().as_secs());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ranges_find_the_item_that_a_search_through_all_finds() {
        for items in [1, 2, 10_000] {
            let orders = Orders::new(items, 1, false);
            let total = orders.cumulative[items as usize - 1];
            for share in (0..=4 * RANGES).map(|n| f64::from(n) / f64::from(4 * RANGES)) {
                assert_eq!(
                    orders.item(share),
                    orders.cumulative.partition_point(|sum| *sum < share * total),
                    "{share}"
                );
            }
        }
    }
}

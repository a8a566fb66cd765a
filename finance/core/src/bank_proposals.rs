//! Proposes a match for each open line of a bank account. Nothing is proposed for two lines.
//!
//! In order: a document with the line's amount, the orders that it names, a rule, banked cash, card takings, a guess from the text, and a customer's account. Card takings arrive days late and less
//! a fee, so many runs of days fit one line. The run wins whose fee is nearest to the usual one, and which leaves no earlier day behind.
//!
//! Must not know: where lines and open items come from, who accepts a proposal.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_types::{BusinessDate, Currency};

use crate::accounts::{PAYMENT_FEES, VAT_DUE};
use crate::records::{BankItem, BankPart, BankRule, MAX_CARD_FEE_PERCENT, PartKind};
use crate::unbanked::{Unbanked, candidates, squeezed, words};

/// Longest run of days in one payout, and longest wait for it after its last day.
const MAX_RUN_DAYS: usize = 7;
const MAX_LAG_DAYS: i64 = 10;
/// Fees this far apart count as the same rate, parts per million.
const SAME_FEE_PPM: i64 = 400;
/// Up to so many sites, every subset is tried; with more, each alone and all together.
const MAX_COMBINED_SITES: usize = 4;
/// Largest amount that is guessed to be a bank charge.
const MAX_CHARGE_MINOR: i64 = 5_000;

const CARD_WORDS: &str = "ADYEN AMEX BARCLAYCARD CARD CARDNET CARDS CONCARDIS DOJO ELAVON EVO KARTENZAHLUNG MERCHANT NEXI PAYONE SQUARE STRIPE \
                          SUMUP TAKEPAYMENTS TEYA TYL WORLDLINE WORLDPAY ZETTLE";
const CASH_WORDS: &str = "BAREINZAHLUNG BRANCH CASH COUNTER EINZAHLUNG LODGEMENT POST";
const CHARGE_WORDS: &str = "CHARGE CHARGES CHG ENTGELT FEE FEES";

/// Something in the books that a bank line may settle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenItem {
    /// The part that settles all of it.
    pub part: BankPart,
    /// Kind of a document's record; empty for others.
    pub document_kind: String,
    /// Supplier, customer or provider; may be empty.
    pub party: String,
    /// The number that people know it by; may be empty.
    pub number: String,
    /// Day.
    pub date: BusinessDate,
    /// Customer of an invoice or of unapplied money, as orders name them; may be empty.
    pub customer: String,
    /// The share of `part` that a bill states as already paid, minor units with the same sign.
    pub prepaid_minor: i64,
}

impl OpenItem {
    /// Whether an amount is all of it, its prepaid share, or the rest.
    fn has_amount(&self, minor: i64) -> bool {
        let whole_minor = self.part.amount_minor;
        minor != 0 && [whole_minor, self.prepaid_minor, whole_minor - self.prepaid_minor].contains(&minor)
    }
}

/// The best match of a line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    /// Parts, which add up to the line; empty: there is no proposal.
    pub parts: Vec<BankPart>,
    /// It may be accepted without a closer look.
    pub is_clear: bool,
    /// Text of the rule behind it; empty: none.
    pub rule: String,
}

fn proposal(parts: Vec<BankPart>, is_clear: bool) -> Option<Proposal> {
    Some(Proposal { parts, is_clear, rule: String::new() })
}

fn text_of(line: &BankItem) -> String {
    format!("{} {}", line.reference, line.text)
}

fn has_word(line: &BankItem, words: &str) -> bool {
    let text = text_of(line).to_uppercase();
    text.split(|letter: char| !letter.is_alphabetic()).any(|word| words.split_whitespace().any(|known| known == word))
}

/// The words of a name that a bank would print: without the legal form, and no more than two.
fn short_name(party: &str) -> String {
    let is_form =
        |word: &&str| ["LTD", "LIMITED", "PLC", "GMBH", "INC", "LLC", "THE"].contains(&squeezed(word).as_str());
    party.split_whitespace().filter(|word| !is_form(word)).take(2).collect()
}

/// Open documents of one line's party that add up to it: those that it names, or else the oldest.
fn several(line: &BankItem, items: &[&OpenItem]) -> Option<Proposal> {
    let said = squeezed(&text_of(line));
    let says = |text: &str| squeezed(text).len() > 2 && said.contains(&squeezed(text));
    let of_parties = items.iter().filter(|item| matches!(item.part.kind, PartKind::Bill | PartKind::Invoice));
    let mut of_party: Vec<_> = of_parties.clone().filter(|item| says(&short_name(&item.party))).collect();
    of_party.sort_by_key(|item| item.date);
    // A number as short as `A-1` needs its party's name beside it.
    let says_short = |item: &OpenItem| {
        words(&text_of(line)).any(|word| word.eq_ignore_ascii_case(&item.number)) && says(&short_name(&item.party))
    };
    let named: Vec<_> = of_parties.filter(|item| says(&item.number) || says_short(item)).collect();
    let parts = |items: &[&&OpenItem]| items.iter().map(|item| item.part.clone()).collect::<Vec<_>>();
    let fits = |items: &[&&OpenItem]| items.iter().map(|item| item.part.amount_minor).sum::<i64>() == line.amount_minor;
    if fits(&named) {
        return proposal(parts(&named), true);
    }
    if let Some(count) = (1..=of_party.len()).find(|count| fits(&of_party[..*count])) {
        return proposal(parts(&of_party[..count]), false);
    }
    // A part payment of the one document that is named.
    match named.as_slice() {
        [one]
            if one.part.amount_minor.signum() == line.amount_minor.signum()
                && one.part.amount_minor.abs() > line.amount_minor.abs() =>
        {
            proposal(vec![BankPart { amount_minor: line.amount_minor, ..one.part.clone() }], false)
        }
        _ => None,
    }
}

/// Money from the one customer whom a line names, or whose invoice it names. It pays the named invoices, then the oldest, and the rest is their credit.
fn on_account(line: &BankItem, items: &[&OpenItem]) -> Option<Proposal> {
    let said = squeezed(&text_of(line));
    let says = |text: &str| squeezed(text).len() > 2 && said.contains(&squeezed(text));
    let of_customers = || items.iter().filter(|item| !item.customer.is_empty());
    // An invoice from before these books has its old number as its id.
    let says_number =
        |item: &OpenItem| says(&item.number) || (item.part.kind == PartKind::Invoice && says(&item.part.id));
    let named = of_customers().filter(|item| says_number(item) || says(&short_name(&item.party)));
    let customers = Vec::from_iter(named.map(|item| item.customer.as_str()).collect::<BTreeSet<_>>());
    let ([customer], 1..) = (customers.as_slice(), line.amount_minor) else { return None };
    let mut debts: Vec<_> = of_customers().filter(|item| item.customer == *customer).collect();
    debts.sort_by_key(|item| (!says_number(item), item.date));
    let (mut parts, mut rest_minor) = (Vec::new(), line.amount_minor);
    for OpenItem { part, .. } in debts {
        let amount_minor = part.amount_minor.clamp(0, rest_minor);
        parts.push(BankPart { amount_minor, ..part.clone() });
        rest_minor -= amount_minor;
    }
    parts.push(BankPart::new(PartKind::Customer, customer, rest_minor));
    parts.retain(|part| part.amount_minor != 0);
    proposal(parts, false)
}

/// The digits at the end of an order's id: customers know the shop's number, without our prefix.
#[must_use]
pub fn order_number(order_id: &str) -> &str {
    order_id.rsplit(|letter: char| !letter.is_ascii_digit()).next().unwrap_or_default()
}

/// The numbers in a line, any of which may be an order's.
pub fn order_numbers(line: &BankItem) -> impl Iterator<Item = &str> {
    let runs = [&line.reference, &line.text].into_iter().flat_map(|text| text.split(|one: char| !one.is_ascii_digit()));
    runs.filter(|run| !run.is_empty())
}

/// Orders that a line names, if one of them or all together have its amount. An equal amount alone says nothing: most orders wait for a payout.
fn named_orders(line: &BankItem, orders: &BTreeMap<&str, Vec<&OpenItem>>) -> Option<Proposal> {
    let named = order_numbers(line).collect::<BTreeSet<_>>().into_iter().filter_map(|number| orders.get(number));
    let parts = named.flatten().map(|item| item.part.clone());
    let parts: Vec<BankPart> = parts.filter(|part| part.amount_minor.signum() == line.amount_minor.signum()).collect();
    let equal: Vec<BankPart> = parts.iter().filter(|part| part.amount_minor == line.amount_minor).cloned().collect();
    // A number below 100 may be a day.
    let is_distinct = |parts: &[BankPart]| parts.iter().all(|part| order_number(&part.id).len() > 2);
    match equal.as_slice() {
        [] if parts.iter().map(|part| part.amount_minor).sum::<i64>() != line.amount_minor || parts.is_empty() => None,
        [] => proposal(parts.clone(), is_distinct(&parts)),
        [first, ..] => proposal(vec![first.clone()], equal.len() == 1 && is_distinct(&equal)),
    }
}

/// A document with the line's amount. A line that names one of `parties` pays nobody else, unless it has their document's number.
fn document(line: &BankItem, items: &[&OpenItem], parties: &BTreeSet<String>, currency: Currency) -> Option<Proposal> {
    let said = squeezed(&text_of(line));
    let says = |text: &str| squeezed(text).len() > 2 && said.contains(&squeezed(text));
    let names_nobody = !parties.iter().any(|party| said.contains(party));
    let may_be_meant = |item: &OpenItem| {
        let is_named = || says(&short_name(&item.party)) || says(&item.number) || says(&item.part.id);
        names_nobody || item.party.is_empty() || is_named()
    };
    let same = items.iter().enumerate().filter(|(_, item)| item.has_amount(line.amount_minor) && may_be_meant(item));
    let documents = same.map(|(at, item)| Unbanked {
        kind: at.to_string(),
        id: if item.number.is_empty() || said.contains(&squeezed(&item.part.id)) {
            &item.part.id
        } else {
            &item.number
        }
        .clone(),
        party: short_name(&item.party),
        // Bills and invoices may be paid at any age.
        date: if item.part.kind == PartKind::Document { item.date } else { line.date },
        amount_minor: line.amount_minor,
    });
    let found = candidates(line, &documents.collect::<Vec<_>>(), currency);
    let found = found.iter().filter_map(|one| Some((one, items[one.document.kind.parse::<usize>().ok()?])));
    // On a tie, money that is known to have moved comes before somebody else's invoice of that amount.
    let (best, item) =
        found.min_by_key(|(one, item)| (std::cmp::Reverse(one.points), item.part.kind != PartKind::Document))?;
    proposal(
        vec![BankPart { amount_minor: line.amount_minor, ..item.part.clone() }],
        best.is_clear || item.document_kind == "transfer",
    )
}

/// A line that names a party with open documents may pay those, whatever the rule says.
fn by_rule(line: &BankItem, rules: &[BankRule], documents: &[&OpenItem]) -> Option<Proposal> {
    let said = squeezed(&text_of(line));
    let fits = |rule: &&BankRule| rule.incoming == (line.amount_minor > 0) && said.contains(&squeezed(&rule.text));
    let rule = rules.iter().filter(fits).max_by_key(|rule| rule.text.len())?;
    let part = BankPart {
        tax_rate_ppm: rule.tax_rate_ppm,
        ..BankPart::new(PartKind::Account, &rule.account, line.amount_minor)
    };
    let is_named = |item: &&OpenItem| {
        Some(squeezed(&short_name(&item.party))).is_some_and(|name| name.len() > 2 && said.contains(&name))
    };
    Some(Proposal { parts: vec![part], is_clear: !documents.iter().any(is_named), rule: rule.text.clone() })
}

/// Cash from the site that the line names, or else from the one that holds most.
fn cash(line: &BankItem, items: &[OpenItem], held: &mut BTreeMap<String, i64>) -> Option<Proposal> {
    let sites: Vec<_> = items.iter().filter(|item| item.part.kind == PartKind::Cash).map(|item| &item.part).collect();
    let said = squeezed(&text_of(line));
    let is_named = |site: &BankPart| {
        site.id
            .split('-')
            .any(|word| word.len() > 3 && !["store", "shop"].contains(&word) && said.contains(&squeezed(word)))
    };
    let left = |site: &BankPart| site.amount_minor - held.get(&site.id).copied().unwrap_or(0);
    let able: Vec<_> = sites.iter().filter(|site| line.amount_minor > 0 && left(site) >= line.amount_minor).collect();
    let says_cash = has_word(line, CASH_WORDS) || (has_word(line, "TAKINGS") && !has_word(line, CARD_WORDS));
    let site = able.iter().max_by_key(|site| (is_named(site), left(site))).filter(|_| says_cash)?;
    let is_clear = sites.len() == 1 || (is_named(site) && sites.iter().filter(|site| is_named(site)).count() == 1);
    *held.entry(site.id.clone()).or_default() += line.amount_minor;
    proposal(vec![BankPart::new(PartKind::Cash, &site.id, line.amount_minor)], is_clear)
}

/// Card takings that a line may be, and their fee in parts per million.
struct Run<'a> {
    days: Vec<&'a OpenItem>,
    fee_ppm: i64,
    /// Sites whose previous open day is left behind.
    skipped: i64,
}

fn runs<'a>(line: &BankItem, takings: &[&'a OpenItem]) -> Vec<Run<'a>> {
    let age = |item: &OpenItem| line.date.days() - item.date.days();
    let recent: Vec<&OpenItem> =
        takings.iter().copied().filter(|item| (0..=MAX_LAG_DAYS + 7).contains(&age(item))).collect();
    let sites = Vec::from_iter(recent.iter().map(|item| &item.part.id).collect::<BTreeSet<_>>());
    let groups: Vec<Vec<&String>> = if sites.len() <= MAX_COMBINED_SITES {
        let subset = |bits: usize| {
            sites.iter().enumerate().filter(|(at, _)| bits >> at & 1 == 1).map(|(_, site)| *site).collect()
        };
        (1..1_usize << sites.len()).map(subset).collect()
    } else {
        sites.iter().map(|site| vec![*site]).chain([sites.clone()]).collect()
    };
    let mut found = Vec::new();
    for group in groups.iter().filter(|_| line.amount_minor > 0) {
        let own: Vec<&OpenItem> = recent.iter().copied().filter(|item| group.contains(&&item.part.id)).collect();
        let dates = Vec::from_iter(own.iter().map(|item| item.date).collect::<BTreeSet<_>>());
        for span in (1..=MAX_RUN_DAYS).flat_map(|length| dates.windows(length)) {
            let days: Vec<&OpenItem> = own.iter().copied().filter(|item| span.contains(&item.date)).collect();
            let gross: i64 = days.iter().map(|item| item.part.amount_minor).sum();
            let (fee, has) =
                (gross - line.amount_minor, |site: &&String| days.iter().any(|item| item.part.id == **site));
            let is_timely = days.iter().any(|item| age(item) <= MAX_LAG_DAYS);
            if fee >= 0 && fee * 100 <= gross * MAX_CARD_FEE_PERCENT && is_timely && group.iter().all(has) {
                let is_behind = |item: &&&OpenItem| (1..=3).contains(&(span[0].days() - item.date.days()));
                let skipped = own.iter().filter(is_behind).map(|item| &item.part.id).collect::<BTreeSet<_>>().len();
                let fee_ppm = i64::try_from(i128::from(fee) * 1_000_000 / i128::from(gross)).unwrap_or(0);
                found.push(Run { days, fee_ppm, skipped: i64::try_from(skipped).unwrap_or(0) });
            }
        }
    }
    found
}

/// The fee that most lines agree on, with their number. Each element holds the fees that one line may have.
fn usual_fee(lines: &[Vec<i64>]) -> Option<(i64, usize)> {
    let mut votes: BTreeMap<i64, BTreeSet<usize>> = BTreeMap::new();
    for (at, fees) in lines.iter().enumerate() {
        for step in fees.iter().map(|fee| fee / (SAME_FEE_PPM / 2)).flat_map(|step| [step, step + 1]) {
            votes.entry(step * (SAME_FEE_PPM / 2)).or_default().insert(at);
        }
    }
    votes.into_iter().map(|(fee, lines)| (fee, lines.len())).max_by_key(|(fee, count)| (*count, -fee))
}

fn cards(line: &BankItem, takings: &[&OpenItem], usual: Option<(i64, usize)>) -> Option<Proposal> {
    let off = |run: &Run<'_>| usual.map_or(0, |(fee, _)| (run.fee_ppm - fee).abs());
    let cost = |run: &Run<'_>| off(run).min(10_000) / SAME_FEE_PPM + 8 * run.skipped;
    let mut runs = runs(line, takings);
    runs.sort_by_key(|run| (cost(run), run.days.len()));
    let (best, is_named) = (runs.first()?, has_word(line, CARD_WORDS));
    let is_usual = best.fee_ppm == 0 || (off(best) <= SAME_FEE_PPM && usual.is_some_and(|(_, lines)| lines > 2));
    let is_alone = runs.get(1).is_none_or(|second| cost(second) > cost(best) + 1);
    let mut parts: Vec<BankPart> = best.days.iter().map(|item| item.part.clone()).collect();
    let fee_minor = parts.iter().map(|part| part.amount_minor).sum::<i64>() - line.amount_minor;
    parts.extend((fee_minor > 0).then(|| BankPart::new(PartKind::Account, PAYMENT_FEES, -fee_minor)));
    proposal(parts, is_named && is_usual && is_alone).filter(|_| is_named || is_usual)
}

/// A VAT payment that is no return's amount settles the open returns, oldest first. A rest goes to their common account.
fn vat_payment(line: &BankItem, documents: &[&OpenItem]) -> Option<Proposal> {
    let is_open = |item: &&&OpenItem| {
        item.part.kind == PartKind::VatReturn && item.part.amount_minor.signum() == line.amount_minor.signum()
    };
    let mut returns: Vec<_> = documents.iter().filter(is_open).collect();
    returns.sort_by_key(|item| item.date);
    let (mut parts, mut rest_minor) = (Vec::new(), line.amount_minor);
    for OpenItem { part, .. } in returns {
        let amount_minor = std::cmp::min_by_key(rest_minor, part.amount_minor, |minor| minor.abs());
        parts.push(BankPart { amount_minor, ..part.clone() });
        rest_minor -= amount_minor;
    }
    parts.push(BankPart::new(PartKind::Account, VAT_DUE, rest_minor));
    parts.retain(|part| part.amount_minor != 0);
    proposal(parts, false)
}

fn guess(line: &BankItem, documents: &[&OpenItem]) -> Option<Proposal> {
    let account = match line.amount_minor {
        _ if has_word(line, "HMRC FINANZAMT") && has_word(line, "VAT UMSATZSTEUER") => {
            return vat_payment(line, documents);
        }
        1.. if has_word(line, "INTEREST ZINSEN") => "Income:Interest",
        minor if (-MAX_CHARGE_MINOR..0).contains(&minor) && has_word(line, CHARGE_WORDS) => "Expenses:BankCharges",
        _ => return None,
    };
    proposal(vec![BankPart::new(PartKind::Account, account, line.amount_minor)], false)
}

/// A proposal for each line; the lines come oldest first. `earlier_fees` are the fees of matched card takings, in parts per million.
#[must_use]
pub fn propose(
    lines: &[&BankItem],
    items: &[OpenItem],
    rules: &[BankRule],
    earlier_fees: &[i64],
    currency: Currency,
) -> Vec<Proposal> {
    let of = |wanted: fn(PartKind) -> bool| items.iter().filter(|item| wanted(item.part.kind)).collect::<Vec<_>>();
    let mut documents = of(|kind| !matches!(kind, PartKind::CardTakings | PartKind::Cash | PartKind::Order));
    let names = documents.iter().map(|item| squeezed(&short_name(&item.party)));
    let parties: BTreeSet<String> = names.filter(|name| name.len() > 2).collect();
    let mut orders = BTreeMap::<&str, Vec<&OpenItem>>::new();
    for item in of(|kind| kind == PartKind::Order) {
        orders.entry(order_number(&item.part.id)).or_default().push(item);
    }
    let mut takings = of(|kind| kind == PartKind::CardTakings);
    takings.retain(|item| item.part.date.is_some());
    let take = |items: &mut Vec<&OpenItem>, found: &Option<Proposal>| {
        let parts = found.iter().flat_map(|found| &found.parts);
        items.retain(|item| {
            !parts
                .clone()
                .any(|part| (part.kind, &part.id, part.date) == (item.part.kind, &item.part.id, item.part.date))
        });
    };
    let (mut found, mut banked): (Vec<Option<Proposal>>, _) = (vec![None; lines.len()], BTreeMap::new());
    // Clear matches come first, so that a mere equal amount takes no document from the line that names it.
    for (line, found) in lines.iter().zip(&mut found) {
        *found = document(line, &documents, &parties, currency).filter(|found| found.is_clear);
        take(&mut documents, found);
    }
    for (line, found) in lines.iter().zip(&mut found).filter(|(_, found)| found.is_none()) {
        *found = several(line, &documents)
            .or_else(|| named_orders(line, &orders))
            .or_else(|| document(line, &documents, &parties, currency))
            .or_else(|| by_rule(line, rules, &documents));
        take(&mut documents, found);
        for part in found.iter().flat_map(|found| &found.parts) {
            orders.get_mut(order_number(&part.id)).into_iter().for_each(|same| same.retain(|item| item.part != *part));
        }
        *found = found.take().or_else(|| cash(line, items, &mut banked));
    }
    let left = lines.iter().zip(&found).filter(|(_, found)| found.is_none());
    let fees = left.map(|(line, _)| runs(line, &takings).iter().map(|run| run.fee_ppm).collect());
    let usual = usual_fee(&fees.chain(earlier_fees.iter().map(|fee| vec![*fee])).collect::<Vec<_>>());
    for (line, found) in lines.iter().zip(&mut found).filter(|(_, found)| found.is_none()) {
        *found = cards(line, &takings, usual).or_else(|| guess(line, &documents));
        if found.is_none() {
            *found = on_account(line, &documents);
            take(&mut documents, found);
        }
        take(&mut takings, found);
    }
    found.into_iter().map(Option::unwrap_or_default).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takings_are_cash_unless_the_line_names_cards() {
        let date = BusinessDate::from_days(20_000);
        let item = |kind, minor| OpenItem {
            part: BankPart { date: Some(date), ..BankPart::new(kind, "york", minor) },
            document_kind: String::new(),
            party: String::new(),
            number: String::new(),
            date,
            customer: String::new(),
            prepaid_minor: 0,
        };
        let items = [item(PartKind::Cash, 40_000), item(PartKind::CardTakings, 4_498)];
        for (text, kind) in [
            ("SUMUP YORK CARD TAKINGS", PartKind::CardTakings),
            ("YORK TAKINGS", PartKind::Cash),
            ("CARD CASH DEPOSIT", PartKind::Cash),
        ] {
            let (reference, document) = Default::default();
            let line = BankItem { date, amount_minor: 4_422, reference, text: text.into(), document, matched: None };
            assert_eq!(
                propose(&[&line], &items, &[], &[], Currency::new("GBP").unwrap())[0].parts[0].kind,
                kind,
                "{text}"
            );
        }
    }

    #[test]
    fn a_vat_payment_of_another_amount_settles_the_oldest_returns() {
        let items = [("VAT-2", 20_090), ("VAT-1", 20_000)].map(|(id, day)| {
            let (part, date) = (BankPart::new(PartKind::VatReturn, id, -10_000), BusinessDate::from_days(day));
            OpenItem {
                part,
                document_kind: String::new(),
                party: "HMRC".into(),
                number: String::new(),
                date,
                customer: String::new(),
                prepaid_minor: 0,
            }
        });
        let proposed = |amount_minor| -> Vec<String> {
            let (date, (reference, document)) = (BusinessDate::from_days(20_100), Default::default());
            let line = BankItem { date, amount_minor, reference, text: "HMRC VAT".into(), document, matched: None };
            let found = propose(&[&line], &items, &[], &[], Currency::new("GBP").unwrap());
            found[0].parts.iter().map(|part| format!("{} {}", part.id, part.amount_minor)).collect()
        };
        assert_eq!(proposed(-9_000), ["VAT-1 -9000"]);
        assert_eq!(proposed(-20_500), ["VAT-1 -10000", "VAT-2 -10000", "Liabilities:VatDue -500"]);
        assert_eq!(proposed(300), ["Liabilities:VatDue 300"]);
    }

    #[test]
    fn a_customers_overpayment_is_proposed_as_their_credit() {
        let (part, date) = (BankPart::new(PartKind::Invoice, "OLD-1", 42_000), BusinessDate::from_days(20_000));
        let [document_kind, party, number, customer] = ["", "Meadow Florists Ltd", "UK-7", "c-1"].map(String::from);
        let items = [OpenItem { part: part.clone(), document_kind, party, number, date, customer, prepaid_minor: 0 }];
        let proposed = |text: &str| {
            let (reference, document) = Default::default();
            let line = BankItem { date, amount_minor: 50_000, reference, text: text.into(), document, matched: None };
            propose(&[&line], &items, &[], &[], Currency::new("GBP").unwrap()).remove(0).parts
        };
        assert_eq!(proposed("MEADOW FLORISTS"), [part, BankPart::new(PartKind::Customer, "c-1", 8_000)]);
        assert_eq!(proposed("M F OLD-1"), proposed("MEADOW FLORISTS"));
        assert_eq!(proposed("SOMEBODY ELSE"), []);
    }

    #[test]
    fn a_recorded_payment_comes_before_an_invoice_of_its_amount() {
        let date = BusinessDate::from_days(20_000);
        let items = [(PartKind::Invoice, "A-1"), (PartKind::Document, "P-1")].map(|(kind, id)| {
            let (document_kind, party, number, customer) = Default::default();
            OpenItem {
                part: BankPart::new(kind, id, 42_000),
                document_kind,
                party,
                number,
                date,
                customer,
                prepaid_minor: 0,
            }
        });
        let (reference, document) = Default::default();
        let line = BankItem { date, amount_minor: 42_000, reference, text: "CHEQUE".into(), document, matched: None };
        let proposed = propose(&[&line], &items, &[], &[], Currency::new("GBP").unwrap()).remove(0);
        assert_eq!((proposed.parts, proposed.is_clear), (vec![items[1].part.clone()], false));
    }

    #[test]
    fn a_line_pays_the_supplier_that_it_names_and_may_be_the_prepaid_share_of_a_bill() {
        let date = BusinessDate::from_days(20_000);
        let bills =
            [("Ads Ireland", "AD-1", -20_000, 0), ("Acme Ltd", "A-1", -72_000, -20_000), ("Swift", "S-1", -5_700, 0)];
        let items = bills.map(|(party, number, minor, prepaid_minor)| {
            let (part, (document_kind, customer)) = (BankPart::new(PartKind::Bill, number, minor), Default::default());
            OpenItem { part, document_kind, party: party.into(), number: number.into(), date, customer, prepaid_minor }
        });
        for (text, amount_minor, bill, is_clear) in [
            ("ACME LTD A-1", -20_000, Some("A-1"), true),
            ("CARD ACME", -20_000, Some("A-1"), true),
            ("ACME LTD A-1", -52_000, Some("A-1"), true),
            ("ACME LTD A-1", -5_700, Some("A-1"), false),
            ("ACME LTD", -5_700, None, false),
            ("FASTER PAYMENT", -5_700, Some("S-1"), false),
        ] {
            let (reference, document) = Default::default();
            let line = BankItem { date, amount_minor, reference, text: text.into(), document, matched: None };
            let found = propose(&[&line], &items, &[], &[], Currency::new("GBP").unwrap()).remove(0);
            let parts = Vec::from_iter(bill.map(|id| BankPart::new(PartKind::Bill, id, amount_minor)));
            assert_eq!((found.parts, found.is_clear), (parts, is_clear), "{text} {amount_minor}");
        }
    }

    #[test]
    fn orders_are_proposed_once_and_only_by_their_numbers() {
        let date = BusinessDate::from_days(20_000);
        let items =
            [("WEB-1001", 3_000), ("WEB-1002", 3_000), ("WEB-1003", 500), ("WEB-1004", 700), ("WEB-1001", -900)].map(
                |(id, minor)| {
                    let (document_kind, party, number, customer) = Default::default();
                    OpenItem {
                        part: BankPart::new(PartKind::Order, id, minor),
                        document_kind,
                        party,
                        number,
                        date,
                        customer,
                        prepaid_minor: 0,
                    }
                },
            );
        let cases = [
            ("J SMITH ORDER1002", 3_000, "WEB-1002"),
            ("J SMITH ORDER1002", 3_000, ""),
            ("A JONES 31001", 3_000, ""),
            ("COURIER COD 1003/1004", 1_200, "WEB-1003 WEB-1004"),
            ("REFUND WEB-1001", -900, "WEB-1001"),
        ];
        let lines = cases.map(|(text, amount_minor, _)| {
            let (reference, document) = Default::default();
            BankItem { date, amount_minor, reference, text: text.into(), document, matched: None }
        });
        let found = propose(&lines.each_ref(), &items, &[], &[], Currency::new("GBP").unwrap());
        for ((text, _, expected), found) in cases.into_iter().zip(found) {
            let ids: Vec<&str> = found.parts.iter().map(|part| part.id.as_str()).collect();
            assert_eq!((ids.join(" ").as_str(), found.is_clear), (expected, !expected.is_empty()), "{text}");
        }
    }
}

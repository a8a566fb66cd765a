//! Purchase orders in X12 850, as retailers send them: the first segment names the characters that separate segments
//! and elements.
//!
//! These orders are on account, and state no taxes. An order with taxes, allowances or several destinations is reported as a problem, with the
//! reason. Goods that are not counted in pieces are also reported, until a setting maps their unit to an item. So is an order whose envelope
//! marks it as a test.

use std::collections::BTreeSet;

use rust_decimal::{Decimal, RoundingStrategy};
use stockmesh_tables::{Fault, Faults};
use stockmesh_types::{Country, Currency, DAY_MS};

use super::x12_terms::terms;
use super::{Handling, Handlings, Paid, Person, ShopLine, ShopOrder, State};
use crate::amount::{minor, number, shown};
use crate::kept::Kept;
use crate::x12::{PIECES, Segment, day, segments};
use crate::{Content, Options, Understood};

/// Longest reference of a customer.
const MAX_REFERENCE: usize = 64;

/// Qualifiers of the seller's own item numbers: vendor numbers and SKU.
const OWN: [&str; 3] = ["VN", "VP", "SK"];
/// Price basis codes that mean "per piece".
const EACH: [&str; 8] = ["PE", "WE", "CE", "QE", "RE", "TE", "CA", "CT"];

/// Reads the orders of a file, and adds their instructions to `handlings`.
pub(crate) fn x12(text: &str, kept: &Kept, options: &Options, handlings: &mut Handlings) -> Result<Understood, Faults> {
    let segments = segments(text).ok_or_else(|| Fault::line(1, "its first segment (ISA) is cut off"))?;
    let (mut sender, mut test) = ("", None);
    let (mut orders, mut ids) = (Vec::new(), BTreeSet::new());
    let mut rest = segments.as_slice();
    while let Some(place) = rest.iter().position(|segment| segment.id() == "ST") {
        // A file may have several envelopes.
        for segment in &rest[..place] {
            match segment.id() {
                "ISA" => test = (matches!(segment.at(15), "T" | "I") && !options.accept_tests).then_some(segment),
                "GS" => sender = segment.at(2),
                _ => {}
            }
        }
        rest = &rest[place..];
        let first = &rest[0];
        if first.at(1) != "850" {
            let message = format!("it is an X12 {}, of which only purchase orders (850) are read", first.at(1));
            return Err(first.wrong(message).into());
        }
        let end = rest.iter().position(|segment| segment.id() == "SE");
        let end = end.ok_or_else(|| first.wrong("the order that begins here has no end (SE): the file is cut off"))?;
        let (of_order, others) = rest.split_at(end + 1);
        if of_order[end].at(1).parse() != Ok(of_order.len()) {
            let message = format!("the order has {} segments, and says {}", of_order.len(), of_order[end].at(1));
            return Err(of_order[end].wrong(message).into());
        }
        let mut handling = Handling::default();
        let mut order = order(of_order, sender, kept, options.currency, &mut handling)?;
        if let Some(envelope) = test {
            let why =
                "it is marked as a test, or as for information (ISA, element 15): --accept-tests places it anyway";
            order.state = State::Wrong(envelope.wrong(why));
        }
        if !ids.insert(order.id.clone()) {
            return Err(first.wrong(format!("order {} stands twice: take one of them out", order.id)).into());
        }
        handlings.insert(order.id.clone(), handling);
        orders.push(order);
        rest = others;
    }
    if orders.is_empty() {
        return Err(Fault::file("it is X12 without an order").into());
    }
    Ok(Understood::new("purchase orders in X12 850", Content::Orders(orders)))
}

fn order(
    segments: &[Segment],
    sender: &str,
    kept: &Kept,
    assumed: Option<Currency>,
    handling: &mut Handling,
) -> Result<ShopOrder, Fault> {
    let of = |id: &str| segments.iter().find(|segment| segment.id() == id);
    let missing = |what: &str| segments[0].wrong(format!("the order has no {what}"));
    let begins = of("BEG").ok_or_else(|| missing("number (BEG)"))?;
    let currency = match of("CUR") {
        Some(segment) => Currency::entered(segment.at(2)).map_err(|reject| segment.wrong(reject.message))?,
        None => assumed.ok_or_else(|| missing("currency (CUR): say which with --currency USD"))?,
    };
    let mut order = ShopOrder {
        line: begins.line,
        id: kept.order_id(begins.at(3)),
        state: State::Open,
        placed_ms: day(begins, 5)?.days() * DAY_MS,
        currency,
        paid: Paid::OnAccount,
        customer_id: String::new(),
        customer: Person::default(),
        recipient: Person::default(),
        lines: Vec::new(),
        sent: 0,
        delivery_minor: 0,
        taxes_inside: false,
        taxes: Vec::new(),
        total_minor: 0,
    };
    if let Err(fault) = terms(segments, handling).and_then(|()| fill(&mut order, segments, sender, kept)) {
        order.state = State::Wrong(fault);
    }
    Ok(order)
}

/// A party to an order, with its role and its number.
struct Party {
    role: String,
    number: String,
    person: Person,
}

impl Party {
    fn add(&mut self, segment: &Segment) {
        let person = &mut self.person;
        match segment.id() {
            "N2" | "N3" => {
                person.lines.extend(
                    [1, 2].map(|place| segment.at(place).to_owned()).into_iter().filter(|line| !line.is_empty()),
                );
            }
            "N4" => {
                let [city, region, postal_code] = [1, 2, 3].map(|place| segment.at(place).to_owned());
                (person.city, person.region, person.postal_code) = (city, region, postal_code);
                // Addresses in the United States leave it out.
                let country = Some(segment.at(4)).filter(|code| !code.is_empty()).unwrap_or("US");
                person.country =
                    Country::entered(country).map_or_else(|_| country.to_owned(), |one| one.code().to_owned());
            }
            _ => {
                for place in [3, 5, 7] {
                    match segment.at(place) {
                        "TE" => segment.at(place + 1).clone_into(&mut person.phone),
                        "EM" => segment.at(place + 1).clone_into(&mut person.email),
                        _ => {}
                    }
                }
            }
        }
    }
}

/// Fills in the goods, parties and total of an order.
fn fill(order: &mut ShopOrder, segments: &[Segment], sender: &str, kept: &Kept) -> Result<(), Fault> {
    let mut parties: Vec<Party> = Vec::new();
    for segment in segments {
        let wrong = |message: &str| Err(segment.wrong(message));
        match segment.id() {
            "TXI" => return wrong("it has taxes (TXI), which are not read"),
            "SAC" | "ITA" => return wrong("it has allowances or charges, which are not read"),
            "SDQ" => return wrong("its goods go to several stores (SDQ), which are not read"),
            "N1" if !order.lines.is_empty() => return wrong("a line has an address of its own, which is not read"),
            "N1" => {
                let [role, name, number] = [1, 2, 4].map(|place| segment.at(place).to_owned());
                parties.push(Party { role, number, person: Person { name, ..Person::default() } });
            }
            "N2" | "N3" | "N4" | "PER" => {
                if let Some(party) = parties.last_mut() {
                    party.add(segment);
                }
            }
            "PO1" => {
                let line = goods(segment, order.currency, kept).map_err(|why| segment.wrong(why))?;
                order.total_minor += line.price_minor;
                order.lines.push(line);
            }
            "PID" if !segment.at(5).is_empty() => {
                if let Some(line) = order.lines.last_mut() {
                    segment.at(5).clone_into(&mut line.name);
                }
            }
            "CTT" if segment.at(1).parse() != Ok(order.lines.len()) => {
                let message = format!("it has {} lines of goods, and says {}", order.lines.len(), segment.at(1));
                return Err(segment.wrong(message));
            }
            "AMT" if segment.at(1) == "TT" => {
                let said = minor(segment.at(2), order.currency).map_err(|why| segment.wrong(why))?;
                if said != order.total_minor {
                    let [said, sum] = [said, order.total_minor].map(|minor| shown(minor, order.currency));
                    return Err(segment.wrong(format!("its total is {said}, and its lines come to {sum}")));
                }
            }
            _ => {}
        }
    }
    let begins = order.line;
    let missing = |what: &str| Fault::line(begins, format!("it has no {what}"));
    if order.lines.is_empty() {
        return Err(missing("goods (PO1)"));
    }
    if parties.iter().filter(|party| party.role == "ST").count() > 1 {
        return Err(Fault::line(begins, "its goods go to several addresses, which are not read"));
    }
    let of = |role: &str| parties.iter().find(|party| party.role == role && !party.person.name.is_empty());
    let recipient = of("ST").ok_or_else(|| missing("recipient (N1*ST)"))?;
    if recipient.person.country.len() != 2 {
        return Err(missing("shipping address with a country"));
    }
    let customer = of("BT").or_else(|| of("BY")).unwrap_or(recipient);
    let reference = format!("{sender}-{}", customer.number);
    let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    order.customer_id = reference.chars().map(plain).take(MAX_REFERENCE).collect();
    (order.customer, order.recipient) = (customer.person.clone(), recipient.person.clone());
    Ok(())
}

/// `PO1*1*16*EA*12.34**VN*MUG-1*UP*5901234123457`: line, quantity, unit, price, price basis, then product ids, each after its qualifier.
fn goods(segment: &Segment, currency: Currency, kept: &Kept) -> Result<ShopLine, String> {
    let (unit, basis) = (segment.at(3), segment.at(5));
    let quantity: Option<i64> = segment.at(2).parse().ok().filter(|quantity| *quantity > 0);
    let quantity = quantity.ok_or_else(|| format!("{:?} is not a number of units", segment.at(2)))?;
    let pairs = (6..segment.elements.len()).step_by(2).map(|place| (segment.at(place), segment.at(place + 1)));
    let numbers: Vec<(&str, &str)> = pairs.filter(|(_, number)| !number.is_empty()).collect();
    let is_pieces = PIECES.contains(&unit);
    // A case is another item than the piece in it.
    let code = |number: &str| if is_pieces { number.to_owned() } else { format!("{number} {unit}") };
    let known = numbers.iter().find_map(|(_, number)| kept.item(&[&code(number)]));
    let own = numbers.iter().find(|(kind, _)| is_pieces && OWN.contains(kind)).map(|(_, number)| *number);
    let Some(item) = known.or(own) else {
        let Some((_, number)) = numbers.first() else { return Err("the goods have no number".to_owned()) };
        let code = code(number);
        let why =
            if is_pieces { "it has no number of the seller".to_owned() } else { format!("it is counted in {unit}") };
        return Err(format!("{number}: {why}; say which item one of them is with --item \"{code}=ITEM\""));
    };
    match basis {
        "" | "UM" => {}
        _ if !EACH.contains(&basis) => return Err(format!("the basis of its price, {basis}, is not read")),
        _ if !is_pieces => return Err(format!("its price is for one piece ({basis}), and it is counted in {unit}")),
        _ => {}
    }
    let price = number(segment.at(4))?.checked_mul(Decimal::from(quantity)).ok_or("the price is beyond any amount")?;
    let price = price.round_dp_with_strategy(currency.digits(), RoundingStrategy::MidpointAwayFromZero);
    Ok(ShopLine {
        line: segment.line,
        item: item.to_owned(),
        name: item.to_owned(),
        quantity,
        price_minor: minor(&price.to_string(), currency)?,
        discount_minor: 0,
        is_taxed: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: &str = "ISA*00**00**ZZ*SHOP*ZZ*WE*260105*1534*U*00401*1*0*P*>~\nGS*PO*SHOP.GS*WE*20260105*1534*1*X*004010~\nST*850*1~\n\
                         BEG*00*SA*P-77**20260105~\nCUR*BY*USD~\nN1*BT*Snacks Inc.*9*122~\nN3*Box 1~\nN4*TEMPLE*TX*76503~\n\
                         N1*ST*Port*9*123~\nN3*1 N. Highway*Gate 2~\nN4*ATHENS*GA*30603~\nPER*DC*Jo*TE*555~\n\
                         PO1*1*3*EA*0.335*PE*VN*MUG-1*UP*590~\nPID*F****Mug, blue~\nPO1*2*2*CA*12.34**UA*0028~\nCTT*2~\nAMT*TT*25.69~\n\
                         SE*16*1~\nGE*1*1~\nIEA*1*1~\n";

    fn read(text: &str) -> Result<ShopOrder, String> {
        let kept = Kept { items: [("0028 CA".to_owned(), "CHIPS-CASE".to_owned())].into(), ..Kept::default() };
        let read = crate::understand(text.into(), &kept, None).map_err(|faults| faults.to_string())?;
        match read.content {
            Content::Orders(mut orders) => Ok(orders.remove(0)),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn an_order_is_read_with_its_parties_whatever_parts_its_segments() {
        for text in [ORDER.to_owned(), ORDER.replace("~\n", "\n").replace('*', "|"), ORDER.replace('\n', "")] {
            let order = read(&text).unwrap();
            assert_eq!((order.state, order.id.as_str(), order.total_minor), (State::Open, "P-77", 2_569));
            let lines: Vec<_> =
                order.lines.iter().map(|line| (line.item.as_str(), line.name.as_str(), line.price_minor)).collect();
            assert_eq!(lines, [("MUG-1", "Mug, blue", 101), ("CHIPS-CASE", "CHIPS-CASE", 2_468)]);
            let (to, from) = (order.recipient, order.customer);
            assert_eq!(
                (to.lines, to.country.as_str(), to.phone.as_str()),
                (vec!["1 N. Highway".into(), "Gate 2".into()], "US", "555")
            );
            assert_eq!((from.name.as_str(), order.customer_id.as_str()), ("Snacks Inc.", "SHOP-GS-122"));
        }
    }

    #[test]
    fn an_order_that_can_not_be_taken_says_why() {
        for (from, to, wrong) in [
            ("*0*P*", "*0*T*", "line 1: it is marked as a test"),
            ("*SA*", "*BE*", "line 4: it is a blanket order"),
            ("*SA*", "*IN*", "line 4: it confirms or copies"),
            ("N3*Box 1", "DTM*037*March", "line 7: \"March\" is not a date"),
            ("BEG*00", "BEG*01", "line 4: it changes, repeats or cancels"),
            (
                "*CA*",
                "*CT*",
                "line 15: 0028: it is counted in CT; say which item one of them is with --item \"0028 CT=ITEM\"",
            ),
            ("*PE*VN", "*TP*VN", "line 13: the basis of its price, TP, is not read"),
            ("*3*EA", "*1.5*EA", "line 13: \"1.5\" is not a number of units"),
            ("25.69", "25.70", "line 17: its total is 25.70 USD, and its lines come to 25.69 USD"),
            ("CTT*2", "CTT*3", "line 16: it has 2 lines of goods, and says 3"),
            ("PER*DC*Jo*TE*555", "TXI*ST*1", "line 12: it has taxes"),
        ] {
            let State::Wrong(fault) = read(&ORDER.replace(from, to)).unwrap().state else { panic!("{to}") };
            assert!(fault.to_string().starts_with(wrong), "{fault}");
        }
        for (from, to, wrong) in [
            ("SE*16", "SE*17", "line 18: the order has 16 segments, and says 17"),
            ("SE*16*1~", "", "line 3: the order that begins here has no end"),
            ("CUR*BY*USD", "REF*A*B", "line 3: the order has no currency"),
            ("ST*850", "ST*856", "line 3: it is an X12 856"),
        ] {
            let told = read(&ORDER.replace(from, to)).unwrap_err();
            assert!(told.starts_with(wrong), "{told}");
        }
    }

    #[test]
    fn dates_that_limit_the_shipment_are_read_and_other_terms_are_named() {
        let terms =
            "DTM*037*20260301~DTM*001*20260315~DTM*002*20260310~DTM*ZZZ*20260101~CSH*SC~SCH*3*EA***064*20260305~CTT";
        let text = ORDER.replace("CTT", terms).replace("SE*16", "SE*22").replace("*0*P*", "*0*T*");
        let kept = Kept { items: [("0028 CA".to_owned(), "CHIPS-CASE".to_owned())].into(), ..Kept::default() };
        let options = Options { accept_tests: true, ..Options::default() };
        let (read, handlings) = crate::read_with_handling(text.clone().into(), &kept, &options).unwrap();
        assert!(matches!(&read.content, Content::Orders(all) if all[0].state == State::Open), "{read:?}");
        let Handling { not_before, cancel_after, notes, .. } = &handlings["P-77"];
        assert_eq!([not_before, cancel_after].map(|day| day.unwrap().to_string()), ["2026-03-05", "2026-03-15"]);
        for named in ["requested for 2026-03-10", "DTM ZZZ is not read", "SC (CSH)"] {
            assert!(notes.iter().any(|note| note.contains(named)), "{notes:?}");
        }
        // A caller that takes no instructions still hears of them.
        let notes = crate::read_with(text.into(), &kept, &options).unwrap().notes;
        assert_eq!(notes[0], "order P-77: ship not before 2026-03-01 (DTM 037)");
    }

    #[test]
    fn the_first_segment_may_leave_out_its_last_element() {
        let order = read(&ORDER.replace("*P*>~", "*P*~")).unwrap();
        assert_eq!((order.state, order.total_minor), (State::Open, 2_569));
    }
}

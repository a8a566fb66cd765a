//! Warehouse documents: shipments (945), receipts (944), stock on hand (846).
//!
//! A 944 counts every unit that arrived, including damaged units. Exceptions (W13) say how many were damaged, missing or in excess.

use stockmesh_tables::Fault;

use super::envelope::Set;
use super::segment::{Code, PIECES, Segment};

/// References that say how a parcel is tracked: tracking number, the carrier's own number, a package number.
const TRACKING: [&str; 3] = ["2I", "CN", "CP"];

/// A shipment of one order: 945.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShippedOrder {
    /// Line of the file on which the document begins.
    pub line: u64,
    /// Number of our shipping order.
    pub order: String,
    /// Number of the shipment at the warehouse; may be empty.
    pub shipment: String,
    /// Carrier; may be empty.
    pub carrier: String,
    /// Goods.
    pub lines: Vec<ShippedLine>,
}

/// Goods of a shipment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShippedLine {
    /// Line of the file.
    pub line: u64,
    /// Product ids.
    pub codes: Vec<Code>,
    /// Units ordered, according to the warehouse; `None`: not stated.
    pub ordered: Option<i64>,
    /// Units that left.
    pub shipped: i64,
    /// The rest follows later.
    pub follows: bool,
    /// Tracking number; may be empty.
    pub tracking: String,
}

/// A receipt of goods: 944.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceivedGoods {
    /// Line of the file on which the document begins.
    pub line: u64,
    /// Number of the receipt at the warehouse.
    pub receipt: String,
    /// Numbers under which the goods may be expected: order, shipment, purchase order.
    pub references: Vec<String>,
    /// Whether a customer sent the goods back.
    pub is_return: bool,
    /// Goods.
    pub lines: Vec<ReceivedLine>,
}

/// Goods of a receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceivedLine {
    /// Line of the file.
    pub line: u64,
    /// Product ids.
    pub codes: Vec<Code>,
    /// Units that came, in any condition.
    pub received: i64,
    /// Damaged units among those received.
    pub damaged: i64,
    /// Units that were announced and did not come, as the warehouse says.
    pub missing: i64,
}

/// Stock of a warehouse: 846.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedStock {
    /// Line of the file on which the document begins.
    pub line: u64,
    /// Time of the report, by the sender's clock: `202601311534`; empty: the envelope's time.
    pub stamp: String,
    /// Goods.
    pub lines: Vec<StockLine>,
}

/// Stock of one item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StockLine {
    /// Line of the file.
    pub line: u64,
    /// Product ids.
    pub codes: Vec<Code>,
    /// Units on hand; `None`: not stated.
    pub on_hand: Option<i64>,
    /// Sellable units; `None`: not stated.
    pub available: Option<i64>,
}

/// Refuses goods that are counted in packs: the orders are in pieces.
fn pieces(segment: &Segment, place: usize) -> Result<(), Fault> {
    let unit = segment.at(place);
    if unit.is_empty() || PIECES.contains(&unit) {
        return Ok(());
    }
    Err(segment.wrong(format!("it is counted in {unit}, and orders are in pieces (EA)")))
}

fn named(segment: &Segment, from: usize) -> Result<Vec<Code>, Fault> {
    let codes = segment.codes(from);
    if codes.is_empty() { Err(segment.wrong("the goods have no number")) } else { Ok(codes) }
}

/// The tracking number in a reference (N9) or a mark (MAN).
fn tracking(segment: &Segment) -> Option<&str> {
    // A mark may have several numbers.
    let places = if segment.id() == "MAN" { segment.elements.len() } else { 2 };
    let found = (1..places).find(|place| TRACKING.contains(&segment.at(*place)));
    found.map(|place| segment.at(place + 1)).filter(|number| !number.is_empty())
}

/// Reads a 945.
///
/// # Errors
/// The fault with its line.
pub fn shipped(set: &Set) -> Result<ShippedOrder, Fault> {
    let begins = set.first("W06").ok_or_else(|| set.missing("shipment (W06)"))?;
    let carrier = set.first("W27").map_or("", |of| if of.at(3).is_empty() { of.at(2) } else { of.at(3) });
    let mut order = ShippedOrder {
        line: set.line,
        order: begins.at(2).to_owned(),
        shipment: begins.at(4).to_owned(),
        carrier: carrier.to_owned(),
        lines: Vec::new(),
    };
    if order.order.is_empty() {
        return Err(begins.wrong("it names no order (W06, element 2)"));
    }
    // Of the whole shipment, and of one parcel of it.
    let (mut of_all, mut of_parcel) = (String::new(), String::new());
    let (mut in_parcel, mut behind_goods) = (false, false);
    for segment in &set.segments {
        match segment.id() {
            "LX" => {
                of_parcel.clear();
                (in_parcel, behind_goods) = (true, false);
            }
            "W12" => {
                order.lines.push(shipped_line(segment, &of_parcel)?);
                behind_goods = true;
            }
            "N9" | "MAN" => {
                let Some(number) = tracking(segment) else { continue };
                match order.lines.last_mut().filter(|_| behind_goods) {
                    Some(line) => number.clone_into(&mut line.tracking),
                    None if in_parcel => number.clone_into(&mut of_parcel),
                    None => number.clone_into(&mut of_all),
                }
            }
            _ => {}
        }
    }
    for line in order.lines.iter_mut().filter(|line| line.tracking.is_empty()) {
        line.tracking.clone_from(&of_all);
    }
    if order.lines.is_empty() {
        return Err(set.missing("goods (W12)"));
    }
    Ok(order)
}

fn shipped_line(segment: &Segment, tracking: &str) -> Result<ShippedLine, Fault> {
    pieces(segment, 5)?;
    let (ordered, shipped) = (segment.units(2)?, segment.units(3)?);
    // An item that was cancelled has no number of units that left.
    let shipped = shipped.or((segment.at(1) == "IC").then_some(0));
    Ok(ShippedLine {
        line: segment.line,
        codes: named(segment, 6)?,
        ordered,
        shipped: shipped.ok_or_else(|| segment.wrong("it does not say how many units left (W12, element 3)"))?,
        follows: matches!(segment.at(1), "BP" | "BK"),
        tracking: tracking.to_owned(),
    })
}

/// Reads a 944.
///
/// # Errors
/// The fault with its line.
pub fn received(set: &Set) -> Result<ReceivedGoods, Fault> {
    let begins = set.first("W17").ok_or_else(|| set.missing("receipt (W17)"))?;
    if begins.at(1) == "X" {
        return Err(begins.wrong("it lists exceptions alone: the warehouse must send all goods (W17 with F)"));
    }
    let mut goods = ReceivedGoods {
        line: set.line,
        receipt: begins.at(3).to_owned(),
        references: [4, 5].map(|place| begins.at(place).to_owned()).into(),
        is_return: begins.at(1) == "C",
        lines: Vec::new(),
    };
    for segment in &set.segments {
        match segment.id() {
            "N9" if goods.lines.is_empty() => goods.references.push(segment.at(2).to_owned()),
            "W07" => {
                pieces(segment, 2)?;
                let received = segment.units(1)?.ok_or_else(|| segment.wrong("it does not say how many units came"))?;
                let codes = named(segment, 3)?;
                goods.lines.push(ReceivedLine { line: segment.line, codes, received, damaged: 0, missing: 0 });
            }
            "W13" => {
                pieces(segment, 2)?;
                let units = segment.units(1)?.unwrap_or(0);
                let Some(line) = goods.lines.last_mut() else {
                    return Err(segment.wrong("an exception stands before any goods"));
                };
                match segment.at(3) {
                    "01" => line.damaged += units,
                    "02" => line.missing += units,
                    // They are counted with the others.
                    "03" => {}
                    other => return Err(segment.wrong(format!("the condition {other:?} of goods is not read"))),
                }
                if line.damaged > line.received {
                    let message = format!("{} units are damaged, and {} came", line.damaged, line.received);
                    return Err(segment.wrong(message));
                }
            }
            _ => {}
        }
    }
    goods.references.retain(|reference| !reference.is_empty());
    if goods.lines.is_empty() {
        return Err(set.missing("goods (W07)"));
    }
    Ok(goods)
}

/// Reads an 846.
///
/// # Errors
/// The fault with its line.
pub fn stock(set: &Set) -> Result<ReportedStock, Fault> {
    let begins = set.first("BIA").ok_or_else(|| set.missing("beginning (BIA)"))?;
    let (date, time) = (begins.at(4), begins.at(5));
    let is_dated = date.len() == 8 && time.len() >= 4 && date.bytes().chain(time.bytes()).all(|of| of.is_ascii_digit());
    let stamp = if is_dated { format!("{date}{}", &time[..4]) } else { String::new() };
    let mut lines: Vec<StockLine> = Vec::new();
    for segment in &set.segments {
        match segment.id() {
            "LIN" => {
                let codes = named(segment, 1)?;
                lines.push(StockLine { line: segment.line, codes, on_hand: None, available: None });
            }
            "QTY" => {
                let Some(line) = lines.last_mut() else { continue };
                let figure = match segment.at(1) {
                    "17" | "26" => &mut line.on_hand,
                    "33" => &mut line.available,
                    // Expected goods, goods on hold and other figures are not compared.
                    _ => continue,
                };
                pieces(segment, 3)?;
                // Lots of an item follow each other.
                let units = segment.units(2)?.ok_or_else(|| segment.wrong("it has no number of units"))?;
                *figure = Some(figure.unwrap_or(0).saturating_add(units));
            }
            _ => {}
        }
    }
    lines.retain(|line| line.on_hand.or(line.available).is_some());
    if lines.is_empty() {
        return Err(set.missing("stock (QTY with 17 or 33)"));
    }
    Ok(ReportedStock { line: set.line, stamp, lines })
}

#[cfg(test)]
mod tests {
    use super::super::interchanges;
    use super::*;

    /// A document between its envelopes.
    fn set(kind: &str, segments: &str) -> Set {
        let count = segments.matches('~').count() + 2;
        let text = format!(
            "ISA*00**00**ZZ*NP*ZZ*SHOP*260105*1534*U*00401*1*0*P*>~GS*X*NP*SHOP*20260105*1534*1*X*004010~\nST*{kind}*1~\n{segments}\nSE*{count}*1~\n\
             GE*1*1~IEA*1*1~"
        );
        interchanges(&text).unwrap().remove(0).groups.remove(0).sets.remove(0)
    }

    #[test]
    fn a_shipment_has_its_parcels_and_what_is_missing() {
        let text = "W06*F*A-1*20260105*S-9~\nN9*CN*PRO-1~\nW27*M*NPLT*NORTHPOINT~\nLX*1~\nMAN*GM*00312345**CP*1Z-1~\nW12*CC*2*2**EA**VN*MUG-1~\n\
                    LX*2~\nW12*CP*3*1*2*EA*590123412345*VN*TEA-1~\nN9*2I*1Z-2~\nLX*3~\nW12*BP*4*0**EA**VN*POT-1~\nW12*IC*1***EA**VN*LID-1~";
        let read = shipped(&set("945", text)).unwrap();
        assert_eq!((read.order.as_str(), read.shipment.as_str(), read.carrier.as_str()), ("A-1", "S-9", "NORTHPOINT"));
        let lines: Vec<_> =
            read.lines.iter().map(|line| (line.ordered, line.shipped, line.follows, line.tracking.as_str())).collect();
        assert_eq!(
            lines,
            [
                (Some(2), 2, false, "1Z-1"),
                (Some(3), 1, false, "1Z-2"),
                (Some(4), 0, true, "PRO-1"),
                (Some(1), 0, false, "PRO-1")
            ]
        );
        assert_eq!(read.lines[1].codes.len(), 2);
    }

    #[test]
    fn a_receipt_says_what_was_damaged_and_what_did_not_come() {
        let text = "W17*F*20260105*R-1*PO-7~\nN9*PO*PO-8~\nW07*10*EA**VN*MUG-1~\nG69*MUGS~\nW13*2*EA*01~\nW13*3*EA*02~\nW07*5*EA**VN*TEA-1~\nN9*LT*L-1~\nW14*15~";
        let read = received(&set("944", text)).unwrap();
        assert_eq!((read.receipt.as_str(), read.references), ("R-1", vec!["PO-7".to_owned(), "PO-8".to_owned()]));
        let lines: Vec<_> = read.lines.iter().map(|line| (line.received, line.damaged, line.missing)).collect();
        assert_eq!((lines, read.is_return), (vec![(10, 2, 3), (5, 0, 0)], false));
    }

    #[test]
    fn stock_is_as_of_a_moment_and_lots_are_added_up() {
        let text = "BIA*00*SI*B-1*20260105*0600~\nLIN*1*VN*MUG-1~\nQTY*17*10*EA~\nQTY*17*5*EA~\nQTY*33*12*EA~\nLIN**VN*TEA-1~\nQTY*QH*7~\nLIN*3*VN*POT-1~\nQTY*33*0~";
        let read = stock(&set("846", text)).unwrap();
        let lines: Vec<_> =
            read.lines.iter().map(|line| (line.codes[0].number.as_str(), line.on_hand, line.available)).collect();
        assert_eq!(lines, [("MUG-1", Some(15), Some(12)), ("POT-1", None, Some(0))]);
        assert_eq!(read.stamp, "202601050600");
        assert_eq!(stock(&set("846", &text.replace("*0600", ""))).unwrap().stamp, "");
    }

    #[test]
    fn faults_name_their_line() {
        type Read = fn(&Set) -> Result<(), Fault>;
        let (left, came, there): (Read, Read, Read) =
            (|set| shipped(set).map(drop), |set| received(set).map(drop), |set| stock(set).map(drop));
        for (read, kind, text, told) in [
            (left, "945", "W27*M~", "line 2: the 945 has no shipment (W06)"),
            (left, "945", "W06*F~", "line 3: it names no order"),
            (left, "945", "W06*F*A~", "line 2: the 945 has no goods (W12)"),
            (left, "945", "W06*F*A~\nW12*CC*1*1**CA**VN*M~", "line 4: it is counted in CA"),
            (left, "945", "W06*F*A~\nW12*CC*1***EA**VN*M~", "line 4: it does not say how many units left"),
            (left, "945", "W06*F*A~\nW12*CC*1*-1**EA**VN*M~", "line 4: \"-1\" is not a number of units"),
            (left, "945", "W06*F*A~\nW12*CC*1*1**EA~", "line 4: the goods have no number"),
            (came, "944", "W17*X*20260105*R~", "line 3: it lists exceptions alone"),
            (
                came,
                "944",
                "W17*F*20260105*R~\nW07*1*EA**VN*M~\nW13*2*EA*01~",
                "line 5: 2 units are damaged, and 1 came",
            ),
            (came, "944", "W17*F*20260105*R~\nW07*1*EA**VN*M~\nW13*1*EA*09~", "line 5: the condition \"09\""),
            (came, "944", "W17*F*20260105*R~\nW13*1*EA*01~", "line 4: an exception stands before"),
            (there, "846", "BIA*00*SI*B*20260105~\nLIN**VN*M~\nQTY*QO*5~", "line 2: the 846 has no stock"),
        ] {
            let fault = read(&set(kind, text)).unwrap_err().to_string();
            assert!(fault.starts_with(told), "{text}: {fault}");
        }
    }
}

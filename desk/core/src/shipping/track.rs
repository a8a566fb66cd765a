//! A parcel's scans, and the status that follows from them. Carriers repeat scans and report them late.

use stockmesh_types::ExceptionCode;

/// A parcel's delivery state, according to its carrier.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Delivery {
    /// The carrier has the shipment data, but not yet the parcel.
    #[default]
    Announced,
    /// On its way.
    OnTheWay,
    /// On the van to its recipient.
    OutForDelivery,
    /// Delivery failed because nobody took the parcel; the carrier will try again.
    Attempted,
    /// The recipient collects it from the carrier.
    ToCollect,
    /// Delivered.
    Delivered,
    /// On its way back to the sender.
    Returning,
    /// Lost, or damaged beyond delivery.
    Lost,
}

impl Delivery {
    /// Every state.
    pub const ALL: [Self; 8] = [
        Self::Announced,
        Self::OnTheWay,
        Self::OutForDelivery,
        Self::Attempted,
        Self::ToCollect,
        Self::Delivered,
        Self::Returning,
        Self::Lost,
    ];

    /// The state's name in stories, events and tables.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Announced => "announced",
            Self::OnTheWay => "on_the_way",
            Self::OutForDelivery => "out_for_delivery",
            Self::Attempted => "attempted",
            Self::ToCollect => "to_collect",
            Self::Delivered => "delivered",
            Self::Returning => "returning",
            Self::Lost => "lost",
        }
    }

    /// Parses a state's name.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.word() == word)
    }

    /// The exception raised for a parcel in this state.
    #[must_use]
    pub fn problem(self) -> Option<ExceptionCode> {
        match self {
            Self::Returning => Some(ExceptionCode::ParcelReturned),
            Self::Lost => Some(ExceptionCode::ParcelLost),
            _ => None,
        }
    }

    /// Whether nothing more is expected from the carrier.
    #[must_use]
    pub fn is_over(self) -> bool {
        matches!(self, Self::Delivered | Self::Lost)
    }
}

/// A scan of a parcel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scan {
    /// When, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// The parcel's state after the scan.
    pub delivery: Delivery,
    /// The carrier's words; may be empty.
    pub text: String,
}

/// Everything that a carrier says of a parcel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tracked {
    /// As of when, milliseconds since 1970-01-01T00:00:00Z.
    pub updated_ms: i64,
    /// Where it is.
    pub delivery: Delivery,
    /// Day on which it is expected to be delivered, YYYY-MM-DD; empty: not known.
    pub expected_date: String,
    /// Page for the customer; may be empty.
    pub url: String,
    /// Scans, in any order.
    pub scans: Vec<Scan>,
}

impl Tracked {
    /// Reads all that follows a return as part of the return. Carriers scan the way back like any other, up to "delivered" at the sender's
    /// door. `was`: the parcel's state before this report.
    #[must_use]
    pub fn keeping_return(mut self, was: Delivery) -> Self {
        let returns = self.scans.iter().filter(|scan| scan.delivery == Delivery::Returning);
        let turned_ms = returns.map(|scan| scan.time_ms).min();
        if self.delivery != Delivery::Lost && (turned_ms.is_some() || was == Delivery::Returning) {
            self.delivery = Delivery::Returning;
        }
        let is_returning = self.delivery == Delivery::Returning;
        for scan in self.scans.iter_mut().filter(|scan| scan.delivery != Delivery::Lost) {
            // Without a scan of the return, only the arrival is known to belong to it.
            let is_arrival = is_returning && was == Delivery::Returning && scan.delivery == Delivery::Delivered;
            if turned_ms.map_or(is_arrival, |turned_ms| scan.time_ms >= turned_ms) {
                scan.delivery = Delivery::Returning;
            }
        }
        self
    }
}

/// Scans that changed the parcel's state, earliest first.
#[must_use]
pub fn turns(scans: &[Scan]) -> Vec<Scan> {
    let mut sorted: Vec<_> = scans.to_vec();
    sorted.sort_by(|one, other| {
        (one.time_ms, one.delivery, &one.text).cmp(&(other.time_ms, other.delivery, &other.text))
    });
    let mut last = Delivery::Announced;
    sorted.retain(|scan| std::mem::replace(&mut last, scan.delivery) != scan.delivery);
    sorted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_read_back_and_only_bad_ends_are_exceptions() {
        assert!(Delivery::ALL.into_iter().all(|state| Delivery::from_word(state.word()) == Some(state)));
        let problems: Vec<_> = Delivery::ALL.into_iter().filter_map(Delivery::problem).collect();
        assert_eq!(problems, [ExceptionCode::ParcelReturned, ExceptionCode::ParcelLost]);
    }

    #[test]
    fn a_parcel_that_turned_back_is_never_delivered() {
        use Delivery::{Delivered, Lost, OnTheWay, Returning};
        let cases: [(Delivery, &[Delivery], &[Delivery]); 5] = [
            (OnTheWay, &[OnTheWay, Delivered], &[OnTheWay, Delivered]),
            (OnTheWay, &[OnTheWay, Returning, OnTheWay, Delivered], &[OnTheWay, Returning, Returning, Returning]),
            (Returning, &[OnTheWay, Delivered], &[OnTheWay, Returning]),
            (Returning, &[Returning, Lost], &[Returning, Lost]),
            (Delivered, &[Delivered, Returning], &[Delivered, Returning]),
        ];
        for (was, told, expected) in cases {
            let scan =
                |(time_ms, delivery): (i64, &Delivery)| Scan { time_ms, delivery: *delivery, text: String::new() };
            let report = |states: &[Delivery]| Tracked {
                delivery: *states.last().unwrap(),
                scans: (0..).zip(states).map(scan).collect(),
                ..Tracked::default()
            };
            assert_eq!(report(told).keeping_return(was), report(expected), "{was:?}, then {told:?}");
        }
    }

    #[test]
    fn turns_are_the_same_however_scans_come() {
        let scan = |time_ms, delivery| Scan { time_ms, delivery, text: String::new() };
        let mut scans = vec![
            scan(1, Delivery::Announced),
            scan(2, Delivery::OnTheWay),
            scan(3, Delivery::OnTheWay),
            scan(4, Delivery::OutForDelivery),
            scan(5, Delivery::Attempted),
            scan(6, Delivery::OutForDelivery),
            scan(7, Delivery::Delivered),
        ];
        let told: Vec<_> = turns(&scans).iter().map(|scan| scan.time_ms).collect();
        assert_eq!(told, [2, 4, 5, 6, 7]);
        let once = turns(&scans);
        scans.reverse();
        scans.extend(scans.clone());
        assert_eq!(turns(&scans), once);
    }
}

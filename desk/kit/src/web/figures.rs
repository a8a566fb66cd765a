//! Large figures with their change against last year, and bars that show shares.
//!
//! Must not know: how a figure is computed.

use maud::{Html, ToHtml, html};

use super::locale::percent;
use super::texts;

/// One of the figures at the top of a card.
#[must_use]
pub struct KeyFigure {
    label: String,
    value: String,
    note: Html,
    href: Option<String>,
    is_current: bool,
}

impl KeyFigure {
    /// A formatted value with its label.
    pub fn new(label: impl Into<String>, value: impl Into<String>) -> Self {
        Self { label: label.into(), value: value.into(), note: html! {}, href: None, is_current: false }
    }

    /// Adds its period or basis below.
    pub fn note(self, note: impl ToHtml) -> Self {
        Self { note: note.to_html(), ..self }
    }

    /// Links to the list that adds up to it.
    pub fn link(self, href: impl Into<String>) -> Self {
        Self { href: Some(href.into()), ..self }
    }

    /// Marks the linked figure that the chart below shows.
    pub fn current(self, is_current: bool) -> Self {
        Self { is_current, ..self }
    }

    /// Notes the change in percent, with a rise as good news: `+10.8% vs £473,530`. `shown` is `before`, formatted.
    pub fn against(self, now: i64, before: i64, shown: &str) -> Self {
        let change = now.saturating_sub(before);
        // A change from nothing, or from a loss, has no percentage.
        self.changed(change, (before > 0).then(|| percent(change, before)), shown)
    }

    /// Notes the change of a ratio in percentage points: `−0.7 pts vs 53.1%`.
    pub fn points_against(self, now_ppm: i64, before_ppm: i64) -> Self {
        let change = now_ppm.saturating_sub(before_ppm);
        let points = percent(change, 1_000_000).replace('%', texts::POINTS);
        self.changed(change, Some(points), &percent(before_ppm, 1_000_000))
    }

    fn changed(self, change: i64, size: Option<String>, before: &str) -> Self {
        let colour = match change.signum() {
            1 => "fine",
            -1 => "stop",
            _ => "quiet",
        };
        self.note(html! {
            @if let Some(size) = size { b class=(colour) { @if change > 0 { "+" } (size) } " " }
            (texts::versus(before))
        })
    }
}

/// Figures side by side, for a card.
pub fn figures(figures: impl IntoIterator<Item = KeyFigure>) -> Html {
    html! {
        ul.figures {
            @for figure in figures {
                @let content = html! { span { (figure.label) } " " span.figure { (figure.value) } " " small { (figure.note) } };
                li {
                    @if let Some(href) = &figure.href { a href=(href) aria-current=[figure.is_current.then_some("true")] { (content) } }
                    @else { div { (content) } }
                }
            }
        }
    }
}

/// Width of a part in percent, within its bar.
fn width(part: i64, whole: i64) -> f64 {
    if whole > 0 { (100.0 * part as f64 / whole as f64).clamp(0.0, 100.0) } else { 0.0 }
}

/// A bar that is filled to a share. It is decoration: the number stands beside it.
pub fn meter(part: i64, whole: i64) -> Html {
    html! { svg.meter aria-hidden="true" { rect width=(format!("{:.1}%", width(part, whole))) height="100%" {} } }
}

/// A thick bar of an amount that is late, due soon and due later, with its legend. Each part has a label, a size, and the amount as it is shown.
pub fn due_meter(parts: [(&str, i64, Html); 3]) -> Html {
    const FILLS: [&str; 3] = ["stop", "solid", "soft"];
    let before = |at: usize| parts[..at].iter().fold(0_i64, |sum, part| sum.saturating_add(part.1.max(0)));
    let share = |size: i64| format!("{:.1}%", width(size, before(parts.len())));
    html! {
        svg.meter.thick aria-hidden="true" {
            @for (at, part) in parts.iter().enumerate() { rect class=(FILLS[at]) x=(share(before(at))) width=(share(part.1)) height="100%" {} }
        }
        dl.facts {
            @for (fill, (label, _, shown)) in FILLS.iter().zip(&parts) {
                div { dt { svg.key aria-hidden="true" { rect class=(fill) x="3" width="10" height="10" rx="2" {} } (label) } dd { (shown) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_has_a_sign_and_a_colour_unless_there_is_nothing_to_compare_with() {
        let figure = || KeyFigure::new("", "");
        for (figure, note) in [
            (figure().against(524_452, 473_530, "£473,530"), "fine\">+10.8%</b> vs £473,530"),
            (figure().points_against(524_000, 531_000), "stop\">−0.7 pts</b> vs 53.1%"),
        ] {
            let shown = figure.note.into_string();
            assert!(shown.ends_with(note), "{shown}");
        }
        assert_eq!(figure().against(5, 0, "0").note.into_string(), "vs 0");
    }

    #[test]
    fn bars_stay_within_their_bounds() {
        assert_eq!([width(1, 4), width(-1, 4), width(5, 4), width(1, 0)], [25.0, 0.0, 100.0, 0.0]);
        let bar = due_meter([("", 1, html! {}), ("", -5, html! {}), ("", 3, html! {})]).into_string();
        assert!(bar.contains("class=\"soft\" x=\"25.0%\" width=\"75.0%\""), "{bar}");
    }
}

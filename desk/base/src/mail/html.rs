//! The HTML part of a message: mail clients support few styles, and only inline. User text is escaped by maud.

use maud::{DOCTYPE, Html, html};
use stockmesh_desk_core::messages::{Block, Letter, Span};

const BODY: &str = "margin:0;padding:24px;background:#eceff1;color:#12202b;font:16px/1.5 Arial,sans-serif";
const SHEET: &str = "max-width:34em;margin:auto;padding:24px;background:#fff;border-radius:4px";
const CODE: &str = "display:inline-block;padding:4px 12px;border-radius:3px;background:#12202b;color:#fff;font-size:28px;font-weight:bold";
const BUTTON: &str = "display:inline-block;padding:12px 20px;border-radius:4px;background:#005a94;color:#fff;font-weight:bold;text-decoration:none";

/// Whether elements get inline styles. The desk's pages use a stylesheet instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Look {
    Mail,
    Page,
}

fn line(spans: &[Span], look: Look) -> Html {
    let style = (look == Look::Mail).then_some(CODE);
    html! {
        @for span in spans {
            @match span {
                Span::Text(text) => { (text) }
                Span::Code(text) => { b.bin style=[style] { (text) } }
            }
        }
    }
}

fn blocks(letter: &Letter, look: Look) -> Html {
    let button = (look == Look::Mail).then_some(BUTTON);
    html! {
        @for block in &letter.blocks {
            @match block {
                Block::Lines(lines) => {
                    p { @for (n, spans) in lines.iter().enumerate() { @if n > 0 { br; } (line(spans, look)) } }
                }
                Block::List(items) => { ul { @for item in items { li { (item) } } } }
                Block::Link { label, address } => {
                    p { a.button href=(address) style=[button] { (label) } }
                }
            }
        }
    }
}

/// The HTML part of a mail.
pub fn part(letter: &Letter) -> String {
    let page = html! {
        (DOCTYPE)
        html {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (letter.subject) }
            }
            body style=(BODY) { div style=(SHEET) { (blocks(letter, Look::Mail)) } }
        }
    };
    page.into_string()
}

/// The letter's HTML for a preview in a desk page.
pub fn preview(letter: &Letter) -> Html {
    blocks(letter, Look::Page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_people_is_no_markup() {
        let lines = vec![vec![Span::Text("Hello <b>Ann</b> & \"Co\"".into()), Span::Code("1<2".into())]];
        let link = Block::Link { label: "\"><script>".into(), address: "https://x.example/\"onclick=".into() };
        let letter =
            Letter { subject: "<i>".into(), blocks: vec![Block::Lines(lines), Block::List(vec!["<li>".into()]), link] };
        let part = part(&letter);
        for text in ["<b>Ann", "<script>", "\"onclick", "<i>"] {
            assert!(!part.contains(text), "{part}");
        }
        assert!(part.contains("Hello &lt;b&gt;Ann") && part.contains(CODE));
        assert!(!preview(&letter).into_string().contains("style="));
    }
}

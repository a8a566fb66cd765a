//! Turns a shop's HTML description into plain text. The result is still a user's text, which pages must escape.

use super::columns::is_among;

const BLOCKS: &str = "p|div|br|li|ul|ol|tr|table|h1|h2|h3|h4|h5|h6|hr|blockquote|section";
/// Each entity's name, followed by its character.
const ENTITIES: &str = "amp&|lt<|gt>|quot\"|apos'|nbsp |ndash–|mdash—|lsquo‘|rsquo’|ldquo“|rdquo”|hellip…|bull•|pound£|euro€|copy©|reg®|trade™|deg°|\
                        times×|frac12½|eacuteé|egraveè|agraveà|ccedilç|ntildeñ|aumlä|oumlö|uumlü|AumlÄ|OumlÖ|UumlÜ|aringå|szligß";
const LONGEST_ENTITY: usize = 10;

/// The character of the entity that `text` begins with, after its `&`, and the text behind it.
fn entity(text: &str) -> Option<(char, &str)> {
    let end = text.bytes().take(LONGEST_ENTITY).position(|byte| byte == b';')?;
    let name = &text[..end];
    let character = match name.strip_prefix('#') {
        Some(number) => {
            let code =
                number.strip_prefix(['x', 'X']).map_or_else(|| number.parse(), |hex| u32::from_str_radix(hex, 16));
            char::from_u32(code.ok()?).map(|character| if character.is_control() { ' ' } else { character })
        }
        None => ENTITIES.split('|').find_map(|known| known.strip_prefix(name)?.parse::<char>().ok()),
    };
    Some((character?, &text[end + 1..]))
}

/// The lower-case name of the tag that `text` begins with, after its `<`, and the text behind it. Scripts, styles and comments are skipped whole.
fn tag(text: &str) -> Option<(String, &str)> {
    if !text.starts_with(|first: char| first.is_ascii_alphabetic() || matches!(first, '/' | '!')) {
        return None;
    }
    let name: String = text.trim_start_matches('/').chars().take_while(char::is_ascii_alphanumeric).collect();
    let name = name.to_lowercase();
    let end = match name.as_str() {
        "script" if !text.starts_with('/') => "</script>",
        "style" if !text.starts_with('/') => "</style>",
        _ if text.starts_with("!--") => "-->",
        _ => ">",
    };
    Some((name, text.split_once(end).map_or("", |(_, rest)| rest)))
}

/// Text with one line for each paragraph or list item. A text without markup keeps its lines.
pub(super) fn plain_text(html: &str) -> String {
    let has_tags = ["</", "/>", "<br", "<p>", "<img"].into_iter().any(|mark| html.contains(mark));
    let (mut text, mut rest) = (String::new(), html);
    while let Some(first) = rest.chars().next() {
        rest = &rest[first.len_utf8()..];
        if first == '<'
            && has_tags
            && let Some((name, behind)) = tag(rest)
        {
            if name == "li" && !rest.starts_with('/') {
                text.push_str("\n• ");
            } else if is_among(BLOCKS, &name) && !text.trim_end().ends_with('•') {
                text.push('\n');
            } else if is_among("td|th", &name) {
                text.push(' ');
            }
            rest = behind;
        } else if first == '&'
            && let Some((character, behind)) = entity(rest)
        {
            text.push(character);
            rest = behind;
        } else {
            text.push(if has_tags && first == '\n' { ' ' } else { first });
        }
    }
    let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

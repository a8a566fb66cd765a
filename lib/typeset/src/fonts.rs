//! Finds the machine's fonts, and breaks text into shaped lines.
//!
//! Must not know: the parts of a letter.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use cosmic_text::fontdb::{Database, ID, Source};
use cosmic_text::{Align, Attrs, Buffer, FontSystem, LayoutGlyph, Metrics, Shaping, Weight};
use krilla::text::Font;

use crate::Error;

/// Main fonts, the preferred first. Other scripts fall back to any installed font.
const FAMILIES: [&str; 5] = ["Noto Sans", "DejaVu Sans", "Liberation Sans", "Arial", "Noto Sans CJK SC"];
/// Characters of a paragraph that an error quotes.
const QUOTED: usize = 60;

/// The fonts that letters are set in.
pub struct Fonts(Mutex<Typeface>);

pub(crate) enum Typeface {
    Standard,
    Installed(Box<Installed>),
}

pub(crate) struct Installed {
    system: FontSystem,
    embedded: BTreeMap<ID, Option<Font>>,
}

#[derive(Clone, Copy)]
pub(crate) struct Style {
    pub size: f32,
    pub is_bold: bool,
}

impl Style {
    pub fn standard(self) -> stockmesh_pdf::Style {
        let font = if self.is_bold { stockmesh_pdf::Font::HelveticaBold } else { stockmesh_pdf::Font::Helvetica };
        stockmesh_pdf::Style { font, size: self.size.into() }
    }
}

#[derive(Clone)]
pub(crate) struct Line {
    /// The paragraph that the glyphs point into. In the standard font, which has no glyphs, only this line.
    pub text: Arc<str>,
    pub glyphs: Vec<LayoutGlyph>,
    pub width: f32,
    pub style: Style,
    /// Distance from the left of its paragraph, if that runs from right to left.
    pub indent: f32,
}

impl Fonts {
    /// The machine's fonts, found at the first call. Without a usual sans-serif font it is [`Self::standard`].
    pub fn system() -> &'static Self {
        static SYSTEM: LazyLock<Fonts> = LazyLock::new(Fonts::find);
        &SYSTEM
    }

    /// The Helvetica of every PDF reader. It has only Latin letters, drops accents beyond Latin-1, and prints no logo.
    #[must_use]
    pub fn standard() -> Self {
        Self(Mutex::new(Typeface::Standard))
    }

    fn find() -> Self {
        let mut database = Database::new();
        database.load_system_fonts();
        let has = |family: &&str| database.faces().flat_map(|face| &face.families).any(|(name, _)| name == family);
        let Some(family) = FAMILIES.into_iter().find(has) else { return Self::standard() };
        database.set_sans_serif_family(family);
        let system = FontSystem::new_with_locale_and_db("en".to_owned(), database);
        Self(Mutex::new(Typeface::Installed(Box::new(Installed { system, embedded: BTreeMap::new() }))))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Typeface> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn no_font(character: char, paragraph: &str) -> Error {
    Error::NoFont { character, text: paragraph.chars().take(QUOTED).collect() }
}

impl Typeface {
    /// Breaks a text into lines of at most `width` points.
    pub fn wrap(&mut self, text: &str, style: Style, width: f32) -> Result<Vec<Line>, Error> {
        let mut lines = Vec::new();
        // The shaper takes one paragraph at a time, and some control characters would begin another.
        for paragraph in text.split(['\n', '\u{2028}', '\u{2029}']) {
            match (paragraph.replace(char::is_control, " ").trim(), &mut *self) {
                ("", _) => {}
                (paragraph, Self::Standard) => lines.extend(wrap_standard(paragraph, style, width)?),
                (paragraph, Self::Installed(installed)) => lines.extend(installed.wrap(paragraph, style, width)?),
            }
        }
        Ok(lines)
    }
}

fn wrap_standard(paragraph: &str, style: Style, width: f32) -> Result<Vec<Line>, Error> {
    let paragraph = paragraph.replace('—', "–").replace('…', "...").replace('•', "·").replace('™', "(TM)");
    if let Some(character) = paragraph.chars().find(|one| !stockmesh_pdf::is_printable(one.encode_utf8(&mut [0; 4]))) {
        return Err(no_font(character, &paragraph));
    }
    let font = style.standard();
    let line = |text: String| Line {
        width: font.width(&text) as f32,
        text: text.into(),
        glyphs: Vec::new(),
        style,
        indent: 0.0,
    };
    Ok(font.wrap(&paragraph, width.into()).into_iter().map(line).collect())
}

impl Installed {
    fn wrap(&mut self, paragraph: &str, style: Style, width: f32) -> Result<Vec<Line>, Error> {
        let mut buffer = Buffer::new_empty(Metrics::new(style.size, style.size));
        let attributes = Attrs::new().weight(if style.is_bold { Weight::BOLD } else { Weight::NORMAL });
        buffer.set_size(Some(width), None);
        buffer.set_text(paragraph, &attributes, Shaping::Advanced, Some(Align::Left));
        buffer.shape_until_scroll(&mut self.system, false);
        if let Some(missing) = buffer.layout_runs().flat_map(|run| run.glyphs).find(|glyph| glyph.glyph_id == 0) {
            let cluster = paragraph.get(missing.start..missing.end).unwrap_or_default();
            // In a cluster such as a letter with an accent, the plain letter is not at fault.
            let character = cluster.chars().find(|one| !one.is_ascii()).unwrap_or(char::REPLACEMENT_CHARACTER);
            return Err(no_font(character, paragraph));
        }
        let (text, widest) = (Arc::from(paragraph), buffer.layout_runs().map(|run| run.line_w).fold(0.0, f32::max));
        let lines = buffer.layout_runs().map(|run| {
            let (mut glyphs, indent) = (run.glyphs.to_vec(), if run.rtl { widest - run.line_w } else { 0.0 });
            // PDF readers expect glyphs from left to right when they copy text.
            if run.rtl {
                glyphs.reverse();
            }
            Line { text: Arc::clone(&text), glyphs, width: run.line_w, style, indent }
        });
        Ok(lines.collect())
    }

    /// A font that has shaped some text, for embedding. Its file is already mapped into memory.
    pub fn font(&mut self, id: ID) -> Result<Font, Error> {
        let database = self.system.db();
        let font = self.embedded.entry(id).or_insert_with(|| match database.face_source(id)? {
            (Source::SharedFile(_, data) | Source::Binary(data), index) => Font::new(data.into(), index),
            (Source::File(_), _) => None,
        });
        let name = database.face(id).map_or("", |face| &face.post_script_name);
        font.clone().ok_or_else(|| Error::Embedding(format!("the font {name} is damaged")))
    }
}

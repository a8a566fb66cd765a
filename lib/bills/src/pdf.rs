//! Collects the text of a PDF's pages, with its positions.

use hayro_interpret::font::{Glyph, GlyphRun};
use hayro_interpret::hayro_cmap::BfString;
use hayro_interpret::hayro_syntax::{LoadPdfError, Pdf};
use hayro_interpret::kurbo::{Affine, BezPath, Point, Rect};
use hayro_interpret::{
    BlendMode, ClipPath, Context, Device, DrawMode, DrawProps, Image, ImageDrawProps, InterpreterCache,
    InterpreterSettings, SoftMask, TransformExt, interpret_page,
};

use crate::layout::Run;
use crate::{MAX_BYTES, MAX_PAGES, ReadError};

const MAX_TEXT_BYTES: usize = 400_000;
/// A scanner's stamp or a page number has fewer letters.
const MIN_LETTERS: usize = 30;
/// Units of a glyph's coordinates in the font's size.
const EM: f64 = 1_000.0;

#[derive(Default)]
struct Collector {
    runs: Vec<Run>,
    bytes: usize,
    /// The current page. Pages lie below each other.
    page: Rect,
}

impl Collector {
    fn add(&mut self, glyph: &Glyph<'_>, transform: Affine) {
        let text = match glyph.as_unicode() {
            Some(BfString::Char(letter)) => letter.to_string(),
            Some(BfString::String(text)) => text,
            None => char::REPLACEMENT_CHARACTER.to_string(),
        };
        let advance = match glyph {
            Glyph::Outline(glyph) => glyph.advance_width(),
            Glyph::Type3(glyph) => glyph.advance_width(),
        };
        let (origin, [scale, slope, _, height, ..]) = (transform * Point::ZERO, transform.as_coeffs());
        // Watermarks and notes in the margin are rotated.
        let is_level = slope.abs() < scale / 10.0;
        self.bytes += text.len();
        if !is_level || !self.page.contains(origin) || self.bytes > MAX_TEXT_BYTES || text.trim().is_empty() {
            return;
        }
        let right = origin.x + scale * advance.map_or(EM / 2.0, f64::from);
        let run = Run { text, left: origin.x, right, baseline: origin.y, size: height.abs() * EM };
        if !self.runs.last_mut().is_some_and(|last| last.absorb(&run)) {
            self.runs.push(run);
        }
    }
}

impl Device<'_> for Collector {
    fn draw_glyph_run(&mut self, run: &GlyphRun<'_, '_>, props: DrawProps<'_>, _: &DrawMode) {
        for glyph in run.glyphs() {
            self.add(glyph, props.transform * glyph.transform());
        }
    }

    fn draw_path(&mut self, _: &BezPath, _: DrawProps<'_>, _: &DrawMode) {}
    fn draw_image(&mut self, _: Image<'_, '_>, _: ImageDrawProps<'_>) {}
    fn push_clip_path(&mut self, _: &ClipPath) {}
    fn push_transparency_group(&mut self, _: f32, _: Option<SoftMask<'_>>, _: BlendMode, _: bool, _: bool) {}
    fn pop_clip(&mut self) {}
    fn pop_transparency_group(&mut self) {}
}

fn open(file: Vec<u8>) -> Result<Pdf, ReadError> {
    if file.len() > MAX_BYTES {
        return Err(ReadError::TooLarge);
    }
    if !file.windows(5).take(1_024).any(|bytes| bytes == b"%PDF-") {
        return Err(ReadError::NotPdf);
    }
    // The parser would repair a download that broke off, and lose its last pages unseen.
    if !file.windows(5).rev().any(|bytes| bytes == b"%%EOF") {
        return Err(ReadError::Damaged);
    }
    let pdf = Pdf::new(file).map_err(|error| match error {
        LoadPdfError::Decryption(_) => ReadError::Encrypted,
        LoadPdfError::Invalid => ReadError::Damaged,
    })?;
    match pdf.pages().len() {
        0 => Err(ReadError::Damaged),
        1..=MAX_PAGES => Ok(pdf),
        _ => Err(ReadError::TooLong),
    }
}

pub(crate) fn runs(file: Vec<u8>) -> Result<Vec<Run>, ReadError> {
    let pdf = open(file)?;
    let (cache, mut collector) = (InterpreterCache::new(), Collector::default());
    for page in pdf.pages().iter() {
        let ((width, height), top) = (page.render_dimensions(), collector.page.y1);
        collector.page = Rect::new(0.0, top, width.into(), top + f64::from(height));
        let transform = Affine::translate((0.0, top)) * page.initial_transform(true).to_kurbo();
        let mut context = Context::new(transform, collector.page, &cache, pdf.xref(), InterpreterSettings::default());
        interpret_page(page, &mut context, &mut collector);
        if collector.bytes > MAX_TEXT_BYTES {
            return Err(ReadError::TooLong);
        }
    }
    let letters = collector.runs.iter().flat_map(|run| run.text.chars()).filter(|letter| letter.is_alphabetic());
    if letters.count() < MIN_LETTERS { Err(ReadError::NoText) } else { Ok(collector.runs) }
}

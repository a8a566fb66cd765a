//! Writes pages as PDF: with subsets of the installed fonts, or in the standard font.
//!
//! Must not know: the parts of a letter.

use cosmic_text::LayoutGlyph;
use krilla::Document;
use krilla::geom::{PathBuilder, Point, Rect, Size, Transform};
use krilla::image::Image;
use krilla::page::PageSettings;
use krilla::paint::Fill;
use krilla::surface::Surface;
use krilla::text::{GlyphId, KrillaGlyph};

use crate::Error;
use crate::fonts::{Installed, Line};
use crate::layout::{HALF, LEFT, LOGO_HEIGHT, Mark, PAGE_HEIGHT, PAGE_WIDTH, Page, WIDTH};

pub fn standard(pages: &[Page]) -> Vec<u8> {
    let from_below = |y: f32| f64::from(PAGE_HEIGHT - y);
    let mut written = vec![stockmesh_pdf::Page::default(); pages.len()];
    for (page, marks) in written.iter_mut().zip(pages) {
        for mark in marks {
            match *mark {
                Mark::Text { x, baseline, ref line } => {
                    page.text(line.style.standard(), x.into(), from_below(baseline), &line.text)
                }
                Mark::Rule { y, thickness } => {
                    page.fill(LEFT.into(), from_below(y + thickness), WIDTH.into(), thickness.into())
                }
                Mark::Logo { .. } => {}
            }
        }
    }
    stockmesh_pdf::document(&written)
}

pub fn embedded(pages: &[Page], logo: &[u8], fonts: &mut Installed) -> Result<Vec<u8>, Error> {
    let mut document = Document::new();
    for marks in pages {
        let mut page = document.start_page_with(PageSettings::from_wh(PAGE_WIDTH, PAGE_HEIGHT).unwrap_or_default());
        let mut surface = page.surface();
        surface.set_fill(Some(Fill::default()));
        for mark in marks {
            match *mark {
                Mark::Text { x, baseline, ref line } => draw_line(&mut surface, x, baseline, line, fonts)?,
                Mark::Rule { y, thickness } => draw_rule(&mut surface, y, thickness),
                Mark::Logo { y } => draw_logo(&mut surface, y, logo)?,
            }
        }
    }
    document.finish().map_err(|error| Error::Embedding(format!("{error:?}")))
}

fn draw_line(
    surface: &mut Surface<'_>,
    x: f32,
    baseline: f32,
    line: &Line,
    fonts: &mut Installed,
) -> Result<(), Error> {
    let size = line.style.size;
    let glyph = |of: &LayoutGlyph| {
        KrillaGlyph::new(
            GlyphId::new(of.glyph_id.into()),
            of.w / size,
            of.x_offset,
            of.y_offset,
            0.0,
            of.start..of.end,
            None,
        )
    };
    let continues = |one: &LayoutGlyph, next: &LayoutGlyph| {
        (one.font_id, one.level) == (next.font_id, next.level) && (one.x + one.w - next.x).abs() < 0.01
    };
    for run in line.glyphs.chunk_by(continues) {
        let (start, glyphs) = (Point::from_xy(x + run[0].x, baseline), run.iter().map(glyph).collect::<Vec<_>>());
        surface.draw_glyphs(start, &glyphs, fonts.font(run[0].font_id)?, &line.text, size, false);
    }
    Ok(())
}

fn draw_rule(surface: &mut Surface<'_>, y: f32, thickness: f32) {
    let mut path = PathBuilder::new();
    if let Some(rectangle) = Rect::from_xywh(LEFT, y, WIDTH, thickness) {
        path.push_rect(rectangle);
    }
    if let Some(path) = path.finish() {
        surface.draw_path(&path);
    }
}

fn draw_logo(surface: &mut Surface<'_>, y: f32, jpeg: &[u8]) -> Result<(), Error> {
    let damaged = || Error::Embedding("the logo is no JPEG picture".to_owned());
    let image = Image::from_jpeg(jpeg.to_vec().into(), true).map_err(|_| damaged())?;
    let (width, height) = (image.size().0 as f32, image.size().1 as f32);
    let scale = (HALF / width).min(LOGO_HEIGHT / height);
    let size = Size::from_wh(width * scale, height * scale).ok_or_else(damaged)?;
    surface.push_transform(&Transform::from_translate(LEFT, y));
    surface.draw_image(image, size);
    surface.pop();
    Ok(())
}

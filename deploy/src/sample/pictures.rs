//! Draws a garment's silhouette as a small PNG file.
//!
//! Must not know: items.

use std::io::Cursor;

use image::{ImageFormat, Rgb, RgbImage};

/// The right half of a silhouette, as corners: pixels from the middle, and from the top.
pub(super) type Outline = &'static [(i64, i64)];

pub(super) const TEE: Outline = &[(0, 24), (9, 18), (22, 21), (38, 37), (29, 46), (21, 39), (21, 80), (0, 80)];
pub(super) const JUMPER: Outline = &[(0, 21), (8, 16), (24, 21), (39, 70), (30, 73), (20, 42), (20, 80), (0, 80)];
pub(super) const COAT: Outline =
    &[(0, 6), (8, 8), (11, 21), (24, 26), (37, 70), (28, 72), (20, 45), (23, 89), (1, 89), (1, 25), (0, 25)];
pub(super) const TROUSERS: Outline = &[(0, 10), (17, 10), (22, 87), (7, 87), (0, 36)];
pub(super) const SHORTS: Outline = &[(0, 26), (21, 26), (28, 67), (6, 71), (0, 49)];
pub(super) const DRESS: Outline = &[(0, 19), (7, 9), (13, 10), (15, 26), (10, 39), (28, 85), (0, 88)];
pub(super) const HAT: Outline = &[(0, 22), (12, 25), (21, 35), (25, 55), (28, 55), (28, 72), (0, 72)];
pub(super) const SCARF: Outline = &[(0, 12), (14, 14), (20, 25), (20, 85), (5, 85), (5, 27), (0, 25)];
pub(super) const BAG: Outline =
    &[(0, 12), (11, 15), (15, 38), (26, 38), (24, 84), (0, 84), (0, 38), (11, 38), (8, 19), (0, 16)];

const SIDE: u32 = 96;
const BACKGROUND: [u8; 3] = [244, 241, 235];

/// A point is inside if a ray to its right crosses the outline an odd number of times.
fn is_inside(outline: Outline, x: i64, y: i64) -> bool {
    let edges = outline.iter().zip(outline.iter().cycle().skip(1));
    let crossed =
        edges.filter(|&(&(x1, y1), &(x2, y2))| (y1 > y) != (y2 > y) && x < x1 + (x2 - x1) * (y - y1) / (y2 - y1));
    crossed.count() % 2 == 1
}

pub(super) fn png(outline: Outline, colour: [u8; 3]) -> anyhow::Result<Vec<u8>> {
    let picture = RgbImage::from_fn(SIDE, SIDE, |x, y| {
        Rgb(if is_inside(outline, x.abs_diff(SIDE / 2).into(), y.into()) { colour } else { BACKGROUND })
    });
    let mut file = Cursor::new(Vec::new());
    picture.write_to(&mut file, ImageFormat::Png)?;
    Ok(file.into_inner())
}

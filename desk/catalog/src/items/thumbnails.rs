//! Small JPEG copies of pictures, for lists and for the sites. Decoding is slow, so it never runs on the writer's thread.

use std::io::Cursor;

use image::codecs::jpeg::JpegEncoder;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder as _, ImageReader, ImageResult, Limits, Rgb, RgbImage};
use kit::keys::hex;
use kit::store::{Connection, StoreError, params};
use ring::digest::{SHA256, digest};

pub(super) const MIGRATION: &str = "
CREATE TABLE item_thumbnail (
    picture_id TEXT PRIMARY KEY,
    hash TEXT NOT NULL,                -- SHA-256 of the content; empty: the picture can't be decoded
    content BLOB NOT NULL
) STRICT;
CREATE INDEX item_thumbnail_by_hash ON item_thumbnail (hash);
";

/// Longest side in pixels: twice the size at which the floor shows it.
const SIDE: u32 = 192;
const QUALITY: u8 = 80;
const MAX_SIDE: u32 = 10_000;
/// A camera's 24 megapixels pass.
const MAX_PIXELS: u64 = 25_000_000;
const MAX_DECODED_BYTES: u64 = 128 << 20;

/// Refuses a picture that has too many pixels, or is cut short. It reads only the header and the end.
pub fn check_picture(content: &[u8]) -> Result<(), String> {
    let size = ImageReader::new(Cursor::new(content))
        .with_guessed_format()
        .ok()
        .and_then(|reader| reader.into_dimensions().ok());
    if let Some((width, height)) = size.filter(|(width, height)| u64::from(*width) * u64::from(*height) > MAX_PIXELS) {
        return Err(format!("the picture has {width} × {height} pixels, and may have 25 million"));
    }
    // Cameras append data to a JPEG, so its end marker need only follow its last scan.
    let after = |marker: &[u8]| content.windows(marker.len()).rposition(|part| part == marker);
    let is_cut = match content {
        [0xFF, 0xD8, ..] => after(&[0xFF, 0xDA]).is_some_and(|scan| after(&[0xFF, 0xD9]).is_none_or(|end| end < scan)),
        [0x89, b'P', b'N', b'G', ..] => after(b"IDAT").is_some() && after(b"IEND").is_none(),
        _ => false,
    };
    if is_cut { Err("the picture is cut short: save or download it again".to_owned()) } else { Ok(()) }
}

/// A picture as a JPEG of at most `side` pixels a side.
pub fn shrink(content: &[u8], side: u32) -> ImageResult<Vec<u8>> {
    check_picture(content).map_err(std::io::Error::other)?;
    let mut limits = Limits::default();
    (limits.max_image_width, limits.max_image_height) = (Some(MAX_SIDE), Some(MAX_SIDE));
    limits.max_alloc = Some(MAX_DECODED_BYTES);
    let mut reader = ImageReader::new(Cursor::new(content)).with_guessed_format()?;
    reader.limits(limits.clone());
    let mut decoder = reader.into_decoder()?;
    // The decoder's own limits don't cover the buffer that it fills.
    limits.reserve(decoder.total_bytes())?;
    let orientation = decoder.orientation().unwrap_or(Orientation::NoTransforms);
    let mut picture = DynamicImage::from_decoder(decoder)?;
    if picture.width().max(picture.height()) > side {
        picture = picture.thumbnail(side, side);
    }
    picture.apply_orientation(orientation);
    let small = picture.into_rgba8();
    // JPEG has no transparency.
    let on_white = RgbImage::from_fn(small.width(), small.height(), |x, y| {
        let [red, green, blue, alpha] = small.get_pixel(x, y).0;
        Rgb([red, green, blue].map(|level| 255 - (u16::from(255 - level) * u16::from(alpha) / 255) as u8))
    });
    let mut jpeg = Vec::new();
    JpegEncoder::new_with_quality(&mut jpeg, QUALITY).encode_image(&on_white)?;
    Ok(jpeg)
}

/// A picture as a JPEG of at most 192 pixels a side; `None`: it is unknown, a GIF, damaged or too large. Call it on a reader: it decodes a picture
/// whose thumbnail is not stored.
pub fn thumbnail(connection: &Connection, picture_id: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let sql = "SELECT content FROM item_thumbnail WHERE picture_id = ?1";
    if let Some(stored) = connection.optional::<Vec<u8>, _>(sql, params![picture_id])? {
        return Ok(Some(stored).filter(|stored| !stored.is_empty()));
    }
    Ok(super::picture(connection, picture_id)?.and_then(|picture| shrink(&picture.content, SIDE).ok()))
}

/// Stores the outcome of [`thumbnail`].
pub fn store_thumbnail(connection: &Connection, picture_id: &str, jpeg: Option<&[u8]>) -> Result<(), StoreError> {
    let hash = jpeg.map(|jpeg| hex(digest(&SHA256, jpeg).as_ref())).unwrap_or_default();
    let sql = "INSERT INTO item_thumbnail (picture_id, hash, content) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
    connection.execute(sql, params![picture_id, hash, jpeg.unwrap_or_default()])
}

/// The hash of a picture's stored thumbnail; empty: the picture has none; `None`: it was not tried yet.
pub fn thumbnail_hash(connection: &Connection, picture_id: &str) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT hash FROM item_thumbnail WHERE picture_id = ?1", params![picture_id])
}

pub fn thumbnail_by_hash(connection: &Connection, hash: &str) -> Result<Option<Vec<u8>>, StoreError> {
    connection.optional("SELECT content FROM item_thumbnail WHERE hash = ?1 LIMIT 1", params![hash])
}

#[cfg(test)]
mod tests {
    use image::{ImageFormat, RgbaImage};

    use super::*;

    fn encoded(picture: impl Into<DynamicImage>, format: ImageFormat) -> Vec<u8> {
        let mut file = Cursor::new(Vec::new());
        picture.into().write_to(&mut file, format).unwrap();
        file.into_inner()
    }

    fn shrunk(content: &[u8]) -> RgbImage {
        image::load_from_memory_with_format(&shrink(content, SIDE).unwrap(), ImageFormat::Jpeg).unwrap().into_rgb8()
    }

    #[test]
    fn a_thumbnail_is_small_upright_and_white_where_the_picture_is_transparent() {
        let small = shrunk(&encoded(RgbaImage::new(384, 192), ImageFormat::Png));
        assert_eq!(small.dimensions(), (192, 96));
        assert!(small.get_pixel(5, 5).0.iter().all(|level| *level > 250));

        let jpeg = encoded(RgbImage::new(40, 20), ImageFormat::Jpeg);
        // An EXIF segment with orientation 6: a quarter turn.
        let exif = b"\xff\xe1\0\x22Exif\0\0MM\0\x2a\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0";
        assert_eq!(shrunk(&[&jpeg[..2], &exif[..], &jpeg[2..]].concat()).dimensions(), (20, 40));
    }

    #[test]
    fn a_damaged_or_huge_picture_has_no_thumbnail() {
        assert!(shrink(b"\x89PNG\r\n\x1a\nand no more", SIDE).is_err());
        assert!(shrink(&encoded(RgbImage::new(MAX_SIDE + 1, 1), ImageFormat::Png), SIDE).is_err());
    }
}

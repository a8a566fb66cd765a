//! Measures a workbook's zip archive before it is parsed, and bounds the parser's reads.
//!
//! The parser trusts its input: it loads parts whole, copies fonts and formats into each style, and reads a part once for each sheet that names it.
//!
//! Must not know: cells.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read, Seek, SeekFrom};

use quick_xml::events::Event;
use zip::ZipArchive;

use crate::allowance::Allowance;
use crate::fault::Fault;

/// Memory for all cell styles. The 65,490 styles that Excel allows take half of it.
const MAX_STYLE_BYTES: usize = 96 << 20;
/// Reads of one part. A sheet is read twice, and the search for the archive's directory may begin at the same offset by chance.
const MAX_READS: u8 = 4;

/// A workbook's bytes, which unpack within their allowance.
pub(crate) struct Archive<'a> {
    bytes: Cursor<&'a [u8]>,
    /// Reads so far of each part, by the offset of its data.
    reads: BTreeMap<u64, u8>,
    is_cancelled: &'a dyn Fn() -> bool,
}

/// The fault for bytes that the parser refuses.
pub(crate) fn unreadable(error: impl std::fmt::Display) -> Fault {
    Fault::file(format!("it can't be read as a workbook (.xlsx): {error}"))
}

impl<'a> Archive<'a> {
    /// Unpacks every part once without keeping it, because the sizes that an archive states may be wrong.
    ///
    /// # Errors
    /// The bytes are no zip archive, or exceed a limit.
    pub fn measure(bytes: &'a [u8], is_cancelled: &'a dyn Fn() -> bool) -> Result<Self, Fault> {
        let unmeasured = Self { bytes: Cursor::new(bytes), reads: BTreeMap::new(), is_cancelled };
        let mut zip = ZipArchive::new(unmeasured).map_err(unreadable)?;
        let mut allowance = Allowance::of(bytes.len());
        let mut reads = BTreeMap::new();
        for index in 0..zip.len() {
            // A damaged part matters only if the parser needs it, and then the parser fails at the same byte.
            let Ok(mut part) = zip.by_index(index) else { continue };
            allowance.spend(part.size())?;
            let stated = part.size();
            let is_styles = part.name_raw().to_ascii_lowercase().ends_with(b"styles.xml");
            let mut content = (&mut part).take(stated + 1);
            if is_styles {
                check_styles(&mut content)?;
            }
            let _ = io::copy(&mut content, &mut io::sink());
            if content.limit() == 0 {
                return Err(unreadable("a part is longer than the archive states"));
            }
            // Empty parts begin where the next header does.
            reads.extend(part.data_start().filter(|_| stated > 0).map(|offset| (offset, 0)));
        }
        Ok(Self { bytes: Cursor::new(bytes), reads, is_cancelled })
    }
}

fn check_styles(content: impl Read) -> Result<(), Fault> {
    let mut xml = quick_xml::Reader::from_reader(io::BufReader::new(content));
    xml.config_mut().check_end_names = false;
    let (mut buffer, mut styles, mut longest) = (Vec::new(), 0, 0);
    loop {
        buffer.clear();
        match xml.read_event_into(&mut buffer) {
            Ok(Event::Start(tag) | Event::Empty(tag)) => match tag.local_name().as_ref() {
                "xf" | "font" | "fill" | "border" => styles += 1,
                "numFmt" | "name" | "rFont" => longest = tag.attributes_raw().len().max(longest),
                _ => {}
            },
            Ok(Event::Eof) | Err(_) => return Ok(()),
            Ok(_) => {}
        }
        if (size_of::<calamine::Style>() + 2 * longest).saturating_mul(styles) > MAX_STYLE_BYTES {
            return Err(Fault::file(
                "it has too many cell styles: copy the values into a new workbook, or save it as CSV",
            ));
        }
    }
}

impl Read for Archive<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if (self.is_cancelled)() {
            return Err(io::Error::other("reading was cancelled"));
        }
        if let Some(reads) = self.reads.get_mut(&self.bytes.position()).filter(|_| !buffer.is_empty()) {
            if *reads == MAX_READS {
                return Err(io::Error::other("several sheets name the same content"));
            }
            *reads += 1;
        }
        self.bytes.read(buffer)
    }
}

impl Seek for Archive<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.bytes.seek(to)
    }
}

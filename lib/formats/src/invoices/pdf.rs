//! Extracts the invoice from a PDF (Factur-X, ZUGFeRD). The invoice is an embedded file, stored as a plain or deflated stream.
//!
//! The streams are searched one by one for the invoice. Pages and the object table are ignored.

use std::io::Read;

use flate2::read::ZlibDecoder;
use stockmesh_tables::{Allowance, Fault};

/// Signature of a PDF, found within its first bytes.
const BEGINS: &[u8] = b"%PDF-";
const HEADER: usize = 1_024;
/// Root elements of an embedded invoice: the current root, and that of the first version, which is refused by name.
const ROOTS: [&[u8]; 2] = [b"CrossIndustryInvoice", b"CrossIndustryDocument"];
/// Leading bytes of a stream that are searched for the root element. Comments may precede the root.
const LOOKED_AT: usize = 64 * 1_024;
/// Maximum size of an invoice, in bytes.
const MOST: u64 = 64 << 20;

fn position(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|window| window == wanted)
}

/// Whether the bytes begin an XML document with an invoice's root element. The PDF's metadata (XMP) mentions that element too.
fn is_invoice(begins: &[u8]) -> bool {
    let text = begins.strip_prefix(b"\xef\xbb\xbf").unwrap_or(begins).trim_ascii_start();
    text.starts_with(b"<")
        && position(begins, b"rdf:RDF").is_none()
        && ROOTS.iter().any(|root| position(begins, root).is_some())
}

/// Inflates up to `most` bytes of a stream.
fn inflated(stream: &[u8], most: u64, allowance: &mut Allowance) -> Result<Vec<u8>, Fault> {
    let (mut decoder, mut plain) = (ZlibDecoder::new(stream), Vec::new());
    // Bytes that were read before an error count: the end of a stream is often damaged, and no stream of another kind has the root.
    let _ = decoder.by_ref().take(most.min(allowance.left() + 1)).read_to_end(&mut plain);
    allowance.spend(decoder.total_in().max(plain.len() as u64))?;
    Ok(plain)
}

/// Extracts the invoice from a PDF; `None`: the file is not a PDF.
///
/// # Errors
/// The PDF contains no invoice, or unpacks beyond its allowance.
pub(crate) fn embedded(bytes: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
    if position(&bytes[..bytes.len().min(HEADER)], BEGINS).is_none() {
        return Ok(None);
    }
    let mut allowance = Allowance::of(bytes.len());
    let mut rest = bytes;
    while let Some(at) = position(rest, b"stream") {
        let is_end = rest[..at].ends_with(b"end");
        rest = &rest[at + b"stream".len()..];
        if is_end {
            continue;
        }
        let stream = rest.strip_prefix(b"\r\n").or_else(|| rest.strip_prefix(b"\n")).unwrap_or(rest);
        let begins = &stream[..stream.len().min(LOOKED_AT)];
        let begins = &begins[..position(begins, b"endstream").unwrap_or(begins.len())];
        // Streams without an end overlap, and would be searched again and again.
        allowance.spend(begins.len() as u64)?;
        if is_invoice(begins) {
            let end = position(stream, b"endstream").unwrap_or(stream.len());
            return Ok(Some(stream[..end].to_vec()));
        }
        if is_invoice(&inflated(stream, LOOKED_AT as u64, &mut allowance)?) {
            let invoice = inflated(stream, MOST + 1, &mut allowance)?;
            if invoice.len() as u64 > MOST {
                return Err(Fault::file(format!("its invoice has more than {} MiB: enter it by hand", MOST >> 20)));
            }
            return Ok(Some(invoice));
        }
    }
    let why = "it is a PDF document without an electronic invoice in it (Factur-X, ZUGFeRD): enter it by hand";
    Err(Fault::file(why))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::ZlibEncoder;

    use super::*;

    fn document(stream: &[u8]) -> Vec<u8> {
        let page = b"%PDF-1.7\n1 0 obj\n<</Length 5>>\nstream\nBT ET\nendstream\nendobj\n2 0 obj\n<<>>\nstream\r\n";
        [&page[..], stream, b"\nendstream\nendobj\n%%EOF\n"].concat()
    }

    #[test]
    fn the_invoice_is_found_whether_it_is_packed_or_not() {
        let rights = "<!-- rights of use -->".repeat(300);
        let invoice = format!("<?xml version='1.0'?>{rights}<rsm:CrossIndustryInvoice>1</rsm:CrossIndustryInvoice>");
        let invoice = invoice.as_bytes();
        let mut packed = ZlibEncoder::new(Vec::new(), Compression::default());
        packed.write_all(invoice).unwrap();
        for stream in [invoice.to_vec(), packed.finish().unwrap()] {
            let found = embedded(&document(&stream)).unwrap().unwrap();
            assert_eq!(found.trim_ascii(), invoice);
        }
        assert_eq!(embedded(b"<a/>"), Ok(None));
        assert!(embedded(&document(b"BT ET")).unwrap_err().message.contains("without an electronic invoice"));
    }

    #[test]
    fn a_small_document_can_not_cost_much() {
        let mut packed = ZlibEncoder::new(Vec::new(), Compression::default());
        packed.write_all(b"<rsm:CrossIndustryInvoice>").unwrap();
        packed.write_all(&vec![b' '; 8 << 20]).unwrap();
        for (case, stream) in
            [("a long invoice", packed.finish().unwrap()), ("streams without end", b"stream\n".repeat(20_000))]
        {
            let fault = embedded(&document(&stream)).unwrap_err();
            assert!(fault.message.starts_with("it unpacks to more than"), "{case}: {fault}");
        }
    }
}

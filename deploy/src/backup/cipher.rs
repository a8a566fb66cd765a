//! Encrypts a stream by a passphrase, in chunks (the STREAM construction).
//!
//! | bytes | content |
//! |---|---|
//! | 16 | [`MAGIC`] |
//! | 1 | version, 1 |
//! | 4 + 4 + 16 | Argon2id's memory in KiB and passes, big-endian; salt |
//! | 16 | tag over all that, which tells a wrong passphrase |
//! | 8 | start of the SHA-256 of all that, which tells a damaged header |
//! | rest | ChaCha20-Poly1305 chunks of 64 KiB and a tag. The last is shorter, and may be empty |
//!
//! A nonce is the chunk's number and whether it is the last, so chunks can't be dropped, moved or added. The salt gives each file its own key.
//! Must not know: the content.

use std::io::{self, Read, Seek, SeekFrom, Write};

use anyhow::{Context as _, anyhow, ensure};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use stockmesh_service::access::secret::{Costs, hash};

pub(super) const MAGIC: &[u8; 16] = b"stockmesh-sealed";
pub(super) const DAMAGED: &str = "the file is damaged or cut short: use another backup";
pub(super) const WRONG: &str = "the recovery key or passphrase is wrong";
const VERSION: u8 = 1;
const COSTS: Costs = Costs { memory_kib: 65_536, passes: 3 };
const CHUNK: usize = 64 * 1024;
const TAG: usize = 16;
const PARAMETERS: usize = 41;
const HEADER: usize = PARAMETERS + TAG + 8;

#[derive(Clone, Copy)]
enum Part {
    Chunk,
    Last,
    Header,
}

fn nonce(number: u64, part: Part) -> Nonce {
    let mut bytes = [0; 12];
    bytes[3..11].copy_from_slice(&number.to_be_bytes());
    bytes[11] = part as u8;
    Nonce::assume_unique_for_key(bytes)
}

fn key(passphrase: &str, salt: &[u8], costs: Costs) -> anyhow::Result<LessSafeKey> {
    let key = UnboundKey::new(&CHACHA20_POLY1305, &hash(passphrase, salt, costs)?);
    Ok(LessSafeKey::new(key.map_err(|_| anyhow!("the key has a wrong length"))?))
}

/// Seals many small blocks, each under its name, by one key: deriving one takes long.
pub(super) struct BlockKey {
    key: LessSafeKey,
    id: String,
}

impl BlockKey {
    pub(super) fn new(passphrase: &str, salt: &str) -> anyhow::Result<Self> {
        let key = key(passphrase, salt.as_bytes(), COSTS)?;
        let tag = key.seal_in_place_separate_tag(nonce(0, Part::Header), Aad::empty(), &mut []);
        let id = kit::keys::hex(&tag.map_err(|_| anyhow!("the key can't be used"))?.as_ref()[..4]);
        Ok(Self { key, id })
    }

    /// Tells this key from that of another passphrase.
    pub(super) fn id(&self) -> &str {
        &self.id
    }

    pub(super) fn seal(&self, name: &str, mut block: Vec<u8>) -> anyhow::Result<Vec<u8>> {
        let nonce = rand::random::<[u8; 12]>();
        let sealed =
            self.key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(name), &mut block);
        sealed.map_err(|_| anyhow!("a block can't be encrypted"))?;
        Ok([&nonce[..], &block].concat())
    }

    pub(super) fn open(&self, name: &str, mut sealed: Vec<u8>) -> anyhow::Result<Vec<u8>> {
        let (nonce, block) = sealed.split_first_chunk_mut::<12>().with_context(|| format!("{name} is cut short"))?;
        let opened = self.key.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(name), block);
        Ok(opened.map_err(|_| anyhow!("{name} is damaged"))?.to_vec())
    }
}

/// Encrypts what is written to it. The output is complete only after [`Self::finish`].
pub(super) struct Encryptor<W> {
    output: W,
    key: LessSafeKey,
    chunk: Vec<u8>,
    number: u64,
}

impl<W: Write> Encryptor<W> {
    pub(super) fn new(mut output: W, passphrase: &str) -> anyhow::Result<Self> {
        let salt = rand::random::<[u8; 16]>();
        let key = key(passphrase, &salt, COSTS)?;
        let mut header = MAGIC.to_vec();
        header.push(VERSION);
        header.extend(COSTS.memory_kib.to_be_bytes());
        header.extend(COSTS.passes.to_be_bytes());
        header.extend(salt);
        let mut tag = Vec::<u8>::new();
        let sealed = key.seal_in_place_append_tag(nonce(0, Part::Header), Aad::from(header.as_slice()), &mut tag);
        sealed.map_err(|_| anyhow!("the header can't be encrypted"))?;
        header.extend(tag);
        output.write_all(&header)?;
        output.write_all(&digest(&SHA256, &header).as_ref()[..8])?;
        Ok(Self { output, key, chunk: Vec::with_capacity(CHUNK + TAG), number: 0 })
    }

    fn seal(&mut self, part: Part) -> io::Result<()> {
        let sealed = self.key.seal_in_place_append_tag(nonce(self.number, part), Aad::empty(), &mut self.chunk);
        sealed.map_err(|_| io::Error::other("a chunk can't be encrypted"))?;
        // Also after a failed write, a nonce is never used again.
        self.number += 1;
        let written = self.output.write_all(&self.chunk);
        self.chunk.clear();
        written
    }

    pub(super) fn finish(mut self) -> io::Result<()> {
        self.seal(Part::Last)?;
        self.output.flush()
    }
}

impl<W: Write> Write for Encryptor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(CHUNK - self.chunk.len());
        self.chunk.extend_from_slice(&bytes[..count]);
        if self.chunk.len() == CHUNK {
            self.seal(Part::Chunk)?;
        }
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

/// Reads any part of an encrypted file, and yields only authentic bytes.
pub(super) struct Decryptor<R> {
    input: R,
    key: LessSafeKey,
    /// Bytes of plain text.
    length: u64,
    position: u64,
    /// Number of the chunk in `chunk`.
    loaded: Option<u64>,
    chunk: Vec<u8>,
}

impl<R: Read + Seek> Decryptor<R> {
    pub(super) fn new(mut input: R, passphrase: &str) -> anyhow::Result<Self> {
        let mut header = [0; HEADER];
        input.rewind()?;
        input.read_exact(&mut header).context(DAMAGED)?;
        ensure!(
            header[16] <= VERSION,
            "the file is encrypted in a later release's format: restore it with that release"
        );
        let (checked, checksum) = header.split_at(PARAMETERS + TAG);
        ensure!(digest(&SHA256, checked).as_ref().starts_with(checksum), DAMAGED);
        let number = |at: usize| u32::from_be_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]]);
        let key = key(passphrase, &header[25..PARAMETERS], Costs { memory_kib: number(17), passes: number(21) })?;
        let mut tag = checked[PARAMETERS..].to_vec();
        let is_right = key.open_in_place(nonce(0, Part::Header), Aad::from(&checked[..PARAMETERS]), &mut tag).is_ok();
        ensure!(is_right, WRONG);

        let (body, sealed) = (input.seek(SeekFrom::End(0))? - HEADER as u64, (CHUNK + TAG) as u64);
        let rest = (body % sealed).checked_sub(TAG as u64).context(DAMAGED)?;
        let length = body / sealed * CHUNK as u64 + rest;
        let mut decryptor = Self { input, key, length, position: 0, loaded: None, chunk: Vec::new() };
        // The last chunk proves the length.
        decryptor.load(body / sealed)?;
        Ok(decryptor)
    }

    fn load(&mut self, number: u64) -> io::Result<()> {
        let sealed = (CHUNK + TAG) as u64;
        self.loaded = None;
        self.chunk.clear();
        self.input.seek(SeekFrom::Start(HEADER as u64 + number * sealed))?;
        (&mut self.input).take(sealed).read_to_end(&mut self.chunk)?;
        let part = if number == self.length / CHUNK as u64 { Part::Last } else { Part::Chunk };
        let opened = self.key.open_in_place(nonce(number, part), Aad::empty(), &mut self.chunk);
        let length = opened.map_err(|_| io::Error::new(io::ErrorKind::InvalidData, DAMAGED))?.len();
        self.chunk.truncate(length);
        self.loaded = Some(number);
        Ok(())
    }
}

impl<R: Read + Seek> Read for Decryptor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.length {
            return Ok(0);
        }
        let (number, offset) = (self.position / CHUNK as u64, self.position % CHUNK as u64);
        if self.loaded != Some(number) {
            self.load(number)?;
        }
        let mut rest = self.chunk.get(offset as usize..).unwrap_or_default();
        let count = rest.read(buffer)?;
        self.position += count as u64;
        Ok(count)
    }
}

impl<R> Seek for Decryptor<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.length.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encrypt(plain: &[u8]) -> Vec<u8> {
        let mut file = Vec::new();
        let mut encryptor = Encryptor::new(&mut file, "right").unwrap();
        encryptor.write_all(plain).unwrap();
        encryptor.finish().unwrap();
        file
    }

    fn decrypt(file: &[u8], passphrase: &str) -> anyhow::Result<Vec<u8>> {
        let mut plain = Vec::new();
        Decryptor::new(io::Cursor::new(file), passphrase)?.read_to_end(&mut plain)?;
        Ok(plain)
    }

    #[test]
    fn a_text_comes_back_whether_or_not_it_ends_with_a_chunk() {
        for length in [0, CHUNK, 2 * CHUNK + 1] {
            let plain: Vec<u8> = (0..251).cycle().take(length).collect();
            assert!(decrypt(&encrypt(&plain), "right").unwrap() == plain, "{length} bytes");
        }
    }

    #[test]
    fn each_fault_of_a_file_has_its_message() {
        let (file, sealed) = (encrypt(&vec![7; 2 * CHUNK + 100]), CHUNK + TAG);
        let said = |file: &[u8], passphrase| decrypt(file, passphrase).unwrap_err().to_string();
        let changed = |at: usize| {
            let mut file = file.clone();
            file[at] ^= 2;
            file
        };
        assert_eq!(said(&file, "wrong"), WRONG);
        assert!(said(&changed(16), "right").contains("later release"));
        let mut reordered = file.clone();
        reordered[HEADER..HEADER + 2 * sealed].rotate_left(sealed);
        let cut = |length: usize| file[..length].to_vec();
        let faults = [changed(30), changed(HEADER + 5), reordered, cut(20), cut(HEADER + sealed), cut(file.len() - 1)];
        for (number, fault) in faults.iter().enumerate() {
            assert_eq!(said(fault, "right"), DAMAGED, "fault {number}");
        }
    }
}

//! Encrypts the names, addresses, labels and notes in a node's side files, by the key in `NODE.personal-key`. No backup has that key.
//!
//! A value is a zero byte, four bytes that name the key, a nonce, and a message in AES-256-GCM. No plain message begins with zero.
//! Must not know: the messages.

use std::io;
use std::path::Path;

use prost::Message;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::{SystemRandom, generate};
use rusqlite::{Connection, params};
use stockmesh_service::secret_file;

pub struct PersonalKey {
    key: LessSafeKey,
    mark: Vec<u8>,
    digests: hmac::Key,
}

fn failed(_: ring::error::Unspecified) -> io::Error {
    io::Error::other("the system gives no random numbers")
}

impl PersonalKey {
    /// Reads or makes the key of the node that has this side file.
    pub fn beside(side_file: &Path) -> io::Result<Self> {
        let path = side_file.with_extension("personal-key");
        if !path.exists() {
            secret_file::write_new(&path, &generate::<[u8; 32]>(&SystemRandom::new()).map_err(failed)?.expose())?;
        }
        let key = digest(&SHA256, &std::fs::read(path)?);
        let mark = [&[0_u8][..], &digest(&SHA256, key.as_ref()).as_ref()[..4]].concat();
        let digests = hmac::Key::new(hmac::HMAC_SHA256, &[&b"digests"[..], key.as_ref()].concat());
        Ok(Self { key: LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key.as_ref()).map_err(failed)?), mark, digests })
    }

    /// A hash that only this key gives.
    pub fn digest(&self, bytes: &[u8]) -> Vec<u8> {
        hmac::sign(&self.digests, bytes).as_ref().to_vec()
    }

    /// Encrypts an encoded message.
    pub fn seal(&self, mut bytes: Vec<u8>) -> rusqlite::Result<Vec<u8>> {
        let failed = |error| rusqlite::Error::ToSqlConversionFailure(failed(error).into());
        let nonce = generate::<[u8; NONCE_LEN]>(&SystemRandom::new()).map_err(failed)?.expose();
        self.key
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes)
            .map_err(failed)?;
        Ok([&self.mark[..], &nonce[..], &bytes[..]].concat())
    }

    /// `None`: the value is damaged.
    pub fn open<M: Message + Default>(&self, sealed: &[u8]) -> Option<M> {
        let (nonce, rest) = sealed.strip_prefix(self.mark.as_slice())?.split_first_chunk::<NONCE_LEN>()?;
        let mut bytes = rest.to_vec();
        M::decode(&*self.key.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), &mut bytes).ok()?).ok()
    }

    /// Encrypts the values that an earlier release left plain, and deletes the rows of a key that was lost.
    pub fn adopt(&self, connection: &Connection, table: &str, id: &str, column: &str) -> rusqlite::Result<()> {
        let sql = format!("SELECT {id} FROM {table} WHERE substr({column}, 1, 5) <> ?1");
        let mut find = connection.prepare(&sql)?;
        let rows = find.query_map([&self.mark], |row| row.get(0))?.collect::<Result<Vec<String>, _>>()?;
        let transaction = connection.unchecked_transaction()?;
        for row in rows {
            let sql = format!("SELECT {column} FROM {table} WHERE {id} = ?1");
            let value: Vec<u8> = transaction.query_row(&sql, [&row], |found| found.get(0))?;
            if value.first() == Some(&0) {
                transaction.execute(&format!("DELETE FROM {table} WHERE {id} = ?1"), [&row])?;
            } else {
                let sql = format!("UPDATE {table} SET {column} = ?2 WHERE {id} = ?1");
                transaction.execute(&sql, params![row, self.seal(value)?])?;
            }
        }
        transaction.commit()?;
        crate::copies::side_file::scrub(connection)
    }
}

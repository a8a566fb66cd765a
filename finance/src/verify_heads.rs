//! Verifies signed heads of the journal's hash chain against the journal. It checks the heads stored in the books' file, and heads that were kept
//! elsewhere.

use std::collections::BTreeSet;

use crate::signing::is_signed;
use crate::store::{Finding, Reader, SignedHead, StoreError};

/// Name of the check in findings.
const CHECK: &str = "signed heads";
/// Heads read at a time.
const PAGE: usize = 1_000;

/// A head kept outside the books.
#[derive(Clone, Debug)]
pub struct KeptHead {
    /// Finance id that comes with it.
    pub finance_id: String,
    /// The head.
    pub signed: SignedHead,
}

fn wrong(detail: String) -> Finding {
    Finding { check: CHECK, detail }
}

fn check(
    reader: &Reader,
    finance_id: &str,
    signed: &SignedHead,
    findings: &mut Vec<Finding>,
) -> Result<(), StoreError> {
    let number = signed.head.number;
    if !is_signed(finance_id, signed) {
        findings.push(wrong(format!("the signature of the head at entry {number} is not that of its key")));
    }
    match reader.entry_hash(number)? {
        Some(hash) if hash == signed.head.hash => {}
        Some(hash) => {
            let detail = format!("entry {number} has the chain hash {hash}, and {} was signed", signed.head.hash);
            findings.push(wrong(detail));
        }
        None => findings.push(wrong(format!("entry {number} was signed, and is not there"))),
    }
    Ok(())
}

/// Checks every signed head in the file, and returns their number.
///
/// # Errors
/// See [`StoreError`].
pub fn check_signed(reader: &Reader, findings: &mut Vec<Finding>) -> Result<u64, StoreError> {
    let finance_id = reader.finance_id()?;
    let (mut after, mut count) = (None, 0);
    loop {
        let page = reader.signed_heads(after, PAGE)?;
        for signed in &page.rows {
            check(reader, &finance_id, signed, findings)?;
            after = Some(signed.head.number);
            count += 1;
        }
        if !page.more {
            return Ok(count);
        }
    }
}

/// Checks heads kept elsewhere. Each must belong to these books, be validly signed, and be in the books' chain. An erased entry keeps its
/// hash, so only the key of a kept head may vouch for it.
///
/// # Errors
/// See [`StoreError`].
pub fn check_kept(reader: &Reader, kept: &[KeptHead], findings: &mut Vec<Finding>) -> Result<(), StoreError> {
    let finance_id = reader.finance_id()?;
    for erased in if kept.is_empty() { Vec::new() } else { reader.erasures()? } {
        if !kept.iter().any(|kept| kept.signed.public_key == erased.public_key) {
            findings.push(wrong(format!("entry {} was erased with a key that no kept head has", erased.head.number)));
        }
    }
    for KeptHead { finance_id: owner, signed } in kept {
        if *owner == finance_id {
            check(reader, &finance_id, signed, findings)?;
        } else {
            let number = signed.head.number;
            findings.push(wrong(format!(
                "the kept head at entry {number} is of finance/{owner}, the books of finance/{finance_id}"
            )));
        }
    }
    Ok(())
}

/// Only the key of a kept head may vouch for an entry that arrived sealed.
pub(crate) fn check_seal_keys(kept: &[KeptHead], keys: &BTreeSet<Vec<u8>>) -> Option<Finding> {
    let is_known = |key: &Vec<u8>| kept.is_empty() || kept.iter().any(|kept| kept.signed.public_key == *key);
    (!keys.iter().all(is_known)).then(|| wrong("a sealed entry was signed with a key that no kept head has".to_owned()))
}

//! The `verify` command: checks the SQLite file of the books directly, whether or not the service is running.

use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::json;
use stockmesh_finance_core::LedgerHead;
use stockmesh_service::hint;
use stockmesh_service::output::{EXIT_REFUSED, OutputFormat, Table, print};
use stockmesh_types::ChainHash;

use super::{refused, usage};
use crate::arrivals::Log;
use crate::backup::file;
use crate::fold::{Fold, fold};
use crate::store::{FileState, Finding, SignedHead, Verification, doubt_of, open_reader, verify as verify_books};
use crate::verify_heads::{KeptHead, check_kept, check_seal_keys, check_signed};

/// Entries or facts between two progress lines.
const PROGRESS: u64 = 500_000;

/// Reports progress at intervals.
struct Progress {
    next: u64,
}

impl Progress {
    fn new() -> Self {
        Self { next: PROGRESS }
    }

    fn at(&mut self, done: u64, what: impl FnOnce() -> String) {
        if done >= self.next {
            hint!("{}", what());
            self.next = done + PROGRESS;
        }
    }
}

/// How long a running service may take to write the second place's arrivals to the books.
const PATIENCE: Duration = Duration::from_secs(10);

/// Checks that a file of books is complete. A backup must be unchanged, and the books must reach the end of the second place.
fn check_standing(path: &Path, arrivals: Option<&Path>, findings: &mut Vec<Finding>) -> Result<String, String> {
    let mut wrong = |check, detail| findings.push(Finding { check, detail });
    let said = |error: &dyn std::fmt::Display| error.to_string();
    let reader = open_reader(path).map_err(|error| said(&error))?;
    if reader.file_state().map_err(|error| said(&error))? == Some(FileState::Backup)
        && path.is_file()
        && let Err(error) = file::check(path)
    {
        wrong("backup", error.to_string());
    }
    let doubt = doubt_of(path).map_err(|error| said(&error))?;
    let Some(dir) = arrivals else {
        if let Some(doubt) = doubt {
            wrong("complete", doubt);
        }
        return Ok("not asked".to_owned());
    };
    let finance_id = reader.finance_id().map_err(|error| said(&error))?;
    let Some(end) = Log::read_end(dir, &finance_id).map_err(|error| said(&error))? else {
        return Ok("empty".to_owned());
    };
    let (wanted, asked) = (end.next.end(), Instant::now());
    loop {
        let row = reader.archive_end().map_err(|error| said(&error))?.row;
        if row >= wanted.row {
            break;
        }
        if asked.elapsed() > PATIENCE {
            let detail = format!("{} ends at row {}, and these books at row {row}", dir.display(), wanted.row);
            wrong("complete", detail);
            return Ok(format!("up to row {}", wanted.row));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    if reader.archive_hash(wanted.row).map_err(|error| said(&error))? != Some(wanted.hash) {
        wrong("complete", format!("row {} is another one in {}", wanted.row, dir.display()));
    }
    Ok(format!("up to row {}", wanted.row))
}

/// Checks the books. With `scratch`, also recomputes them from the raw feeds in that folder.
pub(super) fn verify(
    path: &Path,
    heads: Option<&Path>,
    arrivals: Option<&Path>,
    scratch: Option<&Path>,
    output: OutputFormat,
) -> ExitCode {
    let kept = match heads.map(read_heads).transpose() {
        Ok(kept) => kept.unwrap_or_default(),
        Err(error) => return usage(output, &error),
    };
    let reader = match open_reader(path) {
        Ok(reader) => reader,
        Err(error) => return refused(output, &error),
    };
    let mut progress = Progress::new();
    let checked = verify_books(&reader, |entries| progress.at(entries, || format!("{entries} entries checked")));
    let Verification { entries, postings, accounts, stock, suspense, head, mut findings } = match checked {
        Ok(result) => result,
        Err(error) => return refused(output, &error),
    };
    let second = match check_standing(path, arrivals, &mut findings) {
        Ok(second) => second,
        Err(error) => return refused(output, &error),
    };
    let signed = match check_signed(&reader, &mut findings).and_then(|signed| {
        check_kept(&reader, &kept, &mut findings)?;
        Ok(signed)
    }) {
        Ok(signed) => signed,
        Err(error) => return refused(output, &error),
    };
    let mut progress = Progress::new();
    let again = scratch.map(|scratch| {
        fold(&reader, scratch, |facts, all| progress.at(facts, || format!("{facts} of {all} facts posted anew")))
    });
    let recomputed = match again.transpose() {
        Ok(None) => "left out".to_owned(),
        Ok(Some(Fold { facts, impossible, findings: differences, seal_keys })) => {
            findings.extend(differences);
            findings.extend(check_seal_keys(&kept, &seal_keys));
            if impossible.is_empty() {
                format!("{facts} facts posted anew")
            } else {
                format!("not possible: {impossible}")
            }
        }
        Err(error) => return refused(output, &error),
    };
    let good = findings.is_empty();
    let mut table = Table::new(&["check", "result"])
        .row(vec!["journal entries".into(), entries.to_string()])
        .row(vec!["postings".into(), postings.to_string()])
        .row(vec!["accounts".into(), accounts.to_string()])
        .row(vec!["stock records".into(), stock.to_string()])
        .row(vec!["facts in suspense".into(), suspense.to_string()])
        .row(vec!["chain hash".into(), head.clone()])
        .row(vec!["signed heads".into(), signed.to_string()])
        .row(vec!["heads kept elsewhere".into(), kept.len().to_string()])
        .row(vec!["second place of arrivals".into(), second.clone()])
        .row(vec!["raw feeds".into(), recomputed.clone()])
        .row(vec!["books".into(), if good { "whole".into() } else { "DAMAGED".into() }]);
    for Finding { check, detail } in &findings {
        table.push(vec![(*check).to_owned(), detail.clone()]);
    }
    let findings: Vec<_> =
        findings.iter().map(|finding| json!({ "check": finding.check, "detail": finding.detail })).collect();
    print(
        output,
        &table,
        &json!({
            "journal_entries": entries, "postings": postings, "accounts": accounts, "stock_records": stock,
            "suspense": suspense, "ledger_hash": head, "signed_heads": signed, "kept_heads": kept.len(),
            "second_place": second, "raw_feeds": recomputed, "whole": good, "findings": findings,
        }),
    );
    if good { ExitCode::SUCCESS } else { ExitCode::from(EXIT_REFUSED) }
}

/// The JSON of `head list`.
#[derive(Deserialize)]
struct HeadsFile {
    heads: Vec<HeadRow>,
}

#[derive(Deserialize)]
struct HeadRow {
    finance_id: String,
    number: u64,
    hash: String,
    signed_time_ms: i64,
    public_key: String,
    signature: String,
}

fn read_heads(path: &Path) -> Result<Vec<KeptHead>, String> {
    let wrong = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let text = stockmesh_service::files::text(path).map_err(|error| error.to_string())?;
    let file: HeadsFile = serde_json::from_str(&text).map_err(|error| wrong(&error))?;
    let head = |row: HeadRow| {
        let HeadRow { finance_id, number, hash, signed_time_ms, public_key, signature } = row;
        let hash = hex::decode(hash).ok().and_then(|bytes| ChainHash::from_bytes(&bytes))?;
        let (public_key, signature) = (hex::decode(public_key).ok()?, hex::decode(signature).ok()?);
        let signed = SignedHead { head: LedgerHead { number, hash }, signed_time_ms, public_key, signature };
        Some(KeptHead { finance_id, signed })
    };
    let heads: Option<Vec<_>> = file.heads.into_iter().map(head).collect();
    heads.ok_or_else(|| wrong(&"a head's hash, key or signature is not hexadecimal"))
}

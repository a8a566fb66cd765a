//! The work tree as tests see it: which files git tracks, and which packages depend on which.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The top folder of the work tree.
///
/// # Panics
/// When this package is not directly below the top folder.
#[must_use]
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("tests/ stands in the top folder").to_path_buf()
}

/// Files that git tracks or would track, as paths from the top.
///
/// # Panics
/// When git can't list the files. These tests must run in a checkout.
#[must_use]
pub fn files() -> Vec<String> {
    let output = Command::new("git")
        .args(["ls-files", "--cached", "--others", "--exclude-standard"])
        .current_dir(root())
        .output()
        .expect("git runs");
    assert!(output.status.success(), "git ls-files: {}", String::from_utf8_lossy(&output.stderr));
    let listing = String::from_utf8(output.stdout).expect("paths are UTF-8");
    listing.lines().filter(|path| root().join(path).exists()).map(str::to_owned).collect()
}

/// Rust sources that git tracks or would track.
#[must_use]
pub fn rust_files() -> Vec<String> {
    files().into_iter().filter(|path| path.ends_with(".rs")).collect()
}

/// Text of a file.
///
/// # Panics
/// When the file can't be read.
#[must_use]
pub fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Package names in a manifest's `[dependencies]`, build and test dependencies left out.
///
/// # Panics
/// When the manifest is not valid TOML.
#[must_use]
pub fn dependencies(manifest: &str) -> Vec<String> {
    let parsed: toml::Table = read(manifest).parse().unwrap_or_else(|error| panic!("{manifest}: {error}"));
    let table = parsed.get("dependencies").and_then(toml::Value::as_table);
    let top: toml::Table = read("Cargo.toml").parse().expect("the top manifest is TOML");
    let renamed = |key: &str| top.get("workspace")?.get("dependencies")?.get(key)?.get("package")?.as_str();
    table.into_iter().flat_map(toml::Table::keys).map(|key| renamed(key).unwrap_or(key).to_owned()).collect()
}

/// Output of `cargo tree` with these arguments, a package on each line.
///
/// # Panics
/// When cargo fails.
#[must_use]
pub fn cargo_tree(arguments: &[&str]) -> String {
    let mut cargo = Command::new(std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned()));
    cargo.args(["tree", "--locked", "--prefix", "none"]).args(arguments).current_dir(root());
    let output = cargo.output().expect("cargo runs");
    assert!(output.status.success(), "cargo tree: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

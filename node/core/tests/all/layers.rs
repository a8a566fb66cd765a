//! Tests the order of the core's modules: records first, then their tables, then commands, then the modules that use all of them.

use std::fs;
use std::path::{Path, PathBuf};

/// Each module may use only the modules listed before it.
const ORDER: [&str; 27] = [
    "condition",
    "key_parts",
    "item",
    "meta",
    "request_stamp",
    "standing",
    "local_days",
    "movements",
    "policy",
    "allocation",
    "cell",
    "site",
    "documents",
    "outbound",
    "keys",
    "change",
    "archive",
    "effects",
    "fold",
    "requests",
    "state",
    "draft",
    "command",
    "corrections",
    "views",
    "handle",
    "recovery",
];

/// The files of a module and its submodules.
fn files(module: &Path) -> Vec<PathBuf> {
    let within = fs::read_dir(module).into_iter().flatten();
    let within = within.map(|entry| entry.unwrap().path().with_extension("")).filter(|path| !path.ends_with("mod"));
    let mut files: Vec<PathBuf> = within.flat_map(|path| files(&path)).collect();
    files.extend([module.with_extension("rs"), module.join("mod.rs")].into_iter().filter(|file| file.exists()));
    files
}

/// Code without comments and without tests.
fn code(file: &Path) -> String {
    let text = fs::read_to_string(file).unwrap();
    let code = text.split("#[cfg(test)]").next().unwrap_or_default();
    code.lines().filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n")
}

#[test]
fn modules_know_only_those_before_them() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let modules = fs::read_dir(&source).unwrap().map(|entry| entry.unwrap().path().with_extension(""));
    let placed = |path: &PathBuf| path.ends_with("lib") || ORDER.iter().any(|module| path.ends_with(module));
    let mut wrong: Vec<String> =
        modules.filter(|path| !placed(path)).map(|path| format!("{} has no place", path.display())).collect();
    for (place, module) in ORDER.iter().enumerate() {
        let files = files(&source.join(module));
        assert!(!files.is_empty(), "module {module} is gone: take it off the list");
        for file in files {
            let code = code(&file);
            let known = ORDER[place + 1..].iter().filter(|later| code.contains(&format!("crate::{later}")));
            wrong.extend(known.map(|later| format!("{} knows {later}", file.display())));
        }
    }
    assert_eq!(wrong, [""; 0]);
}

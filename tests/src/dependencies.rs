//! Tests that all packages build their dependencies alike, so that none is built twice.

use std::collections::BTreeSet;

use crate::tree::{cargo_tree, files, read};

const FEATURES: &str = "lib/features/Cargo.toml";

#[test]
fn every_dependency_has_one_version_for_all() {
    let mut wrong = Vec::new();
    for manifest in files().iter().filter(|path| path.ends_with("/Cargo.toml") && *path != FEATURES) {
        let parsed: toml::Table = read(manifest).parse().unwrap_or_else(|error| panic!("{manifest}: {error}"));
        for section in ["dependencies", "dev-dependencies", "build-dependencies"] {
            let Some(table) = parsed.get(section).and_then(toml::Value::as_table) else { continue };
            for (name, value) in table {
                let inherits = value.get("workspace").and_then(toml::Value::as_bool) == Some(true);
                if !inherits {
                    wrong.push(format!("{manifest}: {name}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "put the version into [workspace.dependencies] of the top manifest: {wrong:#?}");
}

/// Each dependency with its features, in a build of the selected packages.
fn features(edges: &str, selection: &[&str]) -> BTreeSet<String> {
    let listing = cargo_tree(&[&["--edges", edges, "--format", "{p} [{f}]"], selection].concat());
    listing.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn every_package_gets_the_features_of_the_whole_workspace() {
    const WITH_TESTS: &str = "normal,build,dev";
    let whole = features(WITH_TESTS, &["--workspace"]);
    assert!(whole.len() > 100, "{whole:?}");
    let mut builds = vec![("stockmesh".to_owned(), "normal,build")];
    let files = files();
    for manifest in files.iter().filter(|path| path.ends_with("/Cargo.toml")) {
        let parsed: toml::Table = read(manifest).parse().unwrap();
        let has_unit_tests = parsed.get("lib").and_then(|lib| lib.get("test")).is_none();
        if has_unit_tests || files.contains(&manifest.replace("Cargo.toml", "tests/all/main.rs")) {
            builds.push((parsed["package"]["name"].as_str().unwrap().to_owned(), WITH_TESTS));
        }
    }
    for (package, edges) in builds {
        let mut own = features(edges, &["--package", &package]);
        own.retain(|line| !line.starts_with(&format!("{package} ")));
        let differing: BTreeSet<_> = own.difference(&whole).filter_map(|line| Some(line.split_once('[')?.0)).collect();
        let wanted: Vec<_> = whole.iter().filter(|line| differing.iter().any(|name| line.starts_with(name))).collect();
        assert!(
            differing.is_empty(),
            "`-p {package}` would build these once more, with other features. Ask for them in {FEATURES}, and depend on that package: {wanted:#?}"
        );
    }
}

//! Enforces the project's style with tests whose failure messages say what to do.

use std::collections::BTreeSet;

use crate::tree::{files, read, root, rust_files};

const LAYOUT: [&str; 10] = ["proto", "lib", "node", "coordinator", "finance", "desk", "sim", "deploy", "tests", "docs"];

#[test]
fn every_module_says_what_it_is_for() {
    let silent: Vec<_> = rust_files().into_iter().filter(|path| !read(path).trim_start().starts_with("//!")).collect();
    assert!(silent.is_empty(), "these start without `//!` (what is it for, what must it not know?): {silent:#?}");
}

#[test]
fn files_stay_readable_in_one_sitting() {
    let long: Vec<_> = rust_files()
        .into_iter()
        .map(|path| (read(&path).lines().count(), path))
        .filter(|(lines, _)| *lines > 600)
        .collect();
    assert!(long.is_empty(), "over 600 lines; split along a seam of the domain: {long:#?}");
}

#[test]
fn nothing_is_unfinished_or_banned() {
    // Put together here, so that this file does not find itself.
    let banned = [
        (["to", "do!("].concat(), "finish it, or refuse with NOT_IN_THIS_RELEASE"),
        (["unimple", "mented!("].concat(), "finish it, or refuse with NOT_IN_THIS_RELEASE"),
        (["FIX", "ME"].concat(), "fix it"),
        (["HA", "CK"].concat(), "do it properly"),
        (
            ["do_", "send("].concat(),
            "it ignores the mailbox's bound and drops silently: use try_send and answer OVERLOADED",
        ),
        (["unbounded_", "channel"].concat(), "every queue is bounded: mpsc::channel(n)"),
        (["dbg", "!("].concat(), "use tracing"),
        (
            ["#[ig", "nore"].concat(),
            "a test that does not run shows nothing; only a measurement, a longer search, a writer of golden files or a test of an upgrade or of PostgreSQL may wait to be called",
        ),
    ];
    let waits = [
        "a measurement",
        "a longer search",
        "writes the golden files",
        "needs the programs of an earlier release",
        "needs PostgreSQL",
    ]
    .map(|reason| [["#[ig", "nore = \""].concat().as_str(), reason].concat());
    let mut wrong = Vec::new();
    for path in rust_files() {
        for (number, line) in read(&path).lines().enumerate() {
            let found = banned
                .iter()
                .filter(|(word, _)| line.contains(word.as_str()) && !waits.iter().any(|reason| line.contains(reason)));
            for (word, instead) in found {
                wrong.push(format!("{path}:{}: {word} -> {instead}", number + 1));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn services_print_text_of_people_by_one_module() {
    let printed = ["println", "!("].concat();
    let wrong: Vec<_> = rust_files()
        .into_iter()
        .filter(|path| path.contains("/src/cli/"))
        .filter(|path| read(path).contains(&printed))
        .collect();
    assert!(
        wrong.is_empty(),
        "escape sequences in somebody's text would act on the terminal: print with say! and hint! of stockmesh-service: {wrong:#?}"
    );
}

#[test]
fn alerts_and_dashboard_name_figures_that_there_are() {
    let code: String = rust_files().iter().filter(|path| path.contains("/src/")).map(|path| read(path)).collect();
    let mut found = 0;
    for path in ["deploy/monitoring/alerts.yml", "deploy/monitoring/dashboard.json"] {
        for word in read(path).split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_') {
            let Some(name) = word.strip_prefix("stockmesh_").map(|_| word) else { continue };
            // Endings that the format adds to the names of counters and histograms.
            let name = ["_total", "_seconds_bucket"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
            assert!(code.contains(&format!("\"{name}\"")), "{path} reads {name}, which no service tells");
            found += 1;
        }
    }
    assert!(found > 20, "{found} names");
}

/// A rate needs two samples, and the scrape interval is a setting of Prometheus.
#[test]
fn panels_have_something_to_show_at_any_scrape_interval() {
    let board = read("deploy/monitoring/dashboard.json");
    let ranges: Vec<&str> =
        board.split("rate(").skip(1).filter_map(|of| of.split_once('[')?.1.split(']').next()).collect();
    assert!(ranges.len() > 2 && ranges.iter().all(|range| *range == "$__rate_interval"), "{ranges:?}");
}

#[test]
fn the_top_folder_is_the_owners_layout() {
    let folders: BTreeSet<String> = files()
        .iter()
        .filter_map(|path| path.split_once('/').map(|(top, _)| top.to_owned()))
        .filter(|top| !top.starts_with('.'))
        .collect();
    let extra: Vec<_> = folders.iter().filter(|top| !LAYOUT.contains(&top.as_str())).collect();
    assert!(extra.is_empty(), "folders at the top that the layout does not have: {extra:?}");
}

/// Expands `node/src/{lib,main}.rs` into the two paths that it stands for.
fn expanded(text: &str) -> Vec<String> {
    match text.split_once('{').and_then(|(before, rest)| Some((before, rest.split_once('}')?))) {
        Some((before, (choices, after))) => {
            choices.split(',').map(|choice| format!("{before}{}{after}", choice.trim())).collect()
        }
        None => vec![text.to_owned()],
    }
}

#[test]
fn documents_name_only_what_is_there() {
    let tops = [&LAYOUT[..], &[".ci"]].concat();
    let files = files();
    let mut gone = Vec::new();
    for document in files.iter().filter(|path| path.ends_with(".md") && *path != "CHANGELOG.md") {
        for quoted in read(document).split('`').skip(1).step_by(2).flat_map(expanded) {
            if !quoted.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c)) {
                continue;
            }
            let from_top = quoted.contains('/') && tops.contains(&quoted.split('/').next().unwrap_or_default());
            // Feeds and principals (`node/dc-1`, `coordinator/1`) look like paths and are none.
            let is_path =
                from_top && (quoted.ends_with('/') || quoted.contains('.') || quoted.matches('/').count() > 1);
            let is_source = [".rs", ".proto", ".py"].iter().any(|ending| quoted.ends_with(ending));
            let there = root().join(&quoted).exists();
            let ends_a_path = || files.iter().any(|file| *file == quoted || file.ends_with(&format!("/{quoted}")));
            if (is_path && !there) || (is_source && !there && !ends_a_path()) {
                gone.push(format!("{document}: {quoted}"));
            }
        }
    }
    assert!(gone.is_empty(), "they moved or are gone; say where it is now: {gone:#?}");
}

/// Lines of a Markdown text outside its code blocks.
fn prose(text: &str) -> Vec<&str> {
    let mut in_code = false;
    let mut lines = Vec::new();
    for line in text.lines() {
        if line.trim_start().starts_with("```") {
            in_code = !in_code;
        } else if !in_code {
            lines.push(line);
        }
    }
    lines
}

/// Anchors of a Markdown text's headings, by GitHub's rule: lower case, dashes for spaces, no other punctuation.
fn anchors(text: &str) -> Vec<String> {
    let anchor = |heading: &str| -> String {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.chars().filter(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_')).collect()
    };
    prose(text).into_iter().filter(|line| line.starts_with('#')).map(anchor).collect()
}

/// Targets of a Markdown text's inline links, except those with a scheme such as `https:`.
fn relative_links(text: &str) -> Vec<&str> {
    prose(text)
        .into_iter()
        .flat_map(|line| line.split("](").skip(1))
        .filter_map(|rest| rest.split_once(')').map(|(target, _)| target))
        .filter(|target| !target.contains(':'))
        .collect()
}

#[test]
fn links_and_anchors_are_read_outside_code_blocks_only() {
    let text =
        "# A node's `store`\n[a](a.md#b), [web](https://example.org)\n```sh\n# comment [c](c.md)\n```\n## From 0.1.0\n";
    assert_eq!(anchors(text), ["a-nodes-store", "from-010"]);
    assert_eq!(relative_links(text), ["a.md#b"]);
}

#[test]
fn links_in_documents_lead_to_a_file_and_its_heading() {
    let mut broken = Vec::new();
    for document in files().iter().filter(|path| path.ends_with(".md")) {
        let folder = document.rsplit_once('/').map_or(".", |(folder, _)| folder);
        let text = read(document);
        for link in relative_links(&text) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { document.clone() } else { format!("{folder}/{file}") };
            let has_heading = || anchors(&read(&target)).iter().any(|heading| heading == anchor);
            let resolves = root().join(&target).exists() && (anchor.is_empty() || has_heading());
            if !resolves {
                broken.push(format!("{document}: {link}"));
            }
        }
    }
    assert!(broken.is_empty(), "their file or heading was renamed or is gone: {broken:#?}");
}

/// Each program compiles the shared helpers again, is linked, and runs only after the previous one has ended.
#[test]
fn a_package_has_one_integration_test_program() {
    let files = files();
    let mut wrong = Vec::new();
    for package in files.iter().filter_map(|path| path.strip_suffix("/Cargo.toml")) {
        let folder = format!("{package}/tests/");
        let is_program = |name: &str| name.split_once('/').map_or(name.ends_with(".rs"), |(_, rest)| rest == "main.rs");
        let programs: Vec<_> = files
            .iter()
            .filter(|path| path.strip_prefix(&folder).is_some_and(is_program))
            .filter(|path| !read(path).contains("//! A test program of its own: "))
            .collect();
        if programs.len() > 1 {
            wrong.push(programs);
        }
    }
    assert!(
        wrong.is_empty(),
        "make these modules of one program, or begin a line of the header with `A test program of its own: ` and say why: {wrong:#?}"
    );
}

#[test]
fn no_unit_test_is_in_a_library_whose_tests_are_off() {
    let files = files();
    for package in files.iter().filter_map(|path| path.strip_suffix("/Cargo.toml")) {
        let manifest: toml::Table = read(&format!("{package}/Cargo.toml")).parse().unwrap();
        if manifest.get("lib").and_then(|lib| lib.get("test")?.as_bool()) == Some(false) {
            let folder = format!("{package}/src/");
            let unrun = files.iter().find(|path| path.starts_with(&folder) && read(path).contains("#[test]"));
            assert_eq!(unrun, None, "its tests never run: remove `test = false` from {package}/Cargo.toml");
        }
    }
}

#[test]
fn the_architecture_page_stays_short() {
    let lines = read("ARCHITECTURE.md").lines().count();
    assert!(lines < 500, "ARCHITECTURE.md has {lines} lines; what changes often belongs into module docs");
}

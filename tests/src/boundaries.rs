//! Tests the allowed imports between packages, and between the desk's capabilities. A core that knows a runtime, a store or a clock is no longer
//! pure; services that know each other can no longer be upgraded one by one; capabilities in a circle can't be read or removed one by one.

use std::process::Command;

use crate::tree::{dependencies, files, read, root, rust_files};

const CORES: [&str; 15] = [
    "proto/types",
    "lib/tables",
    "lib/sheets",
    "lib/formats",
    "lib/pricing",
    "lib/pdf",
    "lib/bills",
    "proto/json",
    "node/core",
    "coordinator/core",
    "coordinator/planner",
    "coordinator/forecast",
    "coordinator/replenishment",
    "desk/core",
    "finance/core",
];
/// Services by folder, with the prefix of their package names.
const SERVICES: [(&str, &str); 4] = [
    ("node/", "stockmesh-node"),
    ("desk/", "stockmesh-desk"),
    ("coordinator/", "stockmesh-coordinator"),
    ("finance/", "stockmesh-finance"),
];
const IMPURE: [&str; 14] = [
    "tokio",
    "actix",
    "actix-rt",
    "tonic",
    "sled",
    "rusqlite",
    "raft",
    "raft-engine",
    "rand",
    "chrono",
    "jiff",
    "reqwest",
    "hyper",
    "stockmesh-service",
];

#[test]
fn cores_depend_on_nothing_impure() {
    for core in CORES {
        let manifest = format!("{core}/Cargo.toml");
        let impure: Vec<_> =
            dependencies(&manifest).into_iter().filter(|name| IMPURE.contains(&name.as_str())).collect();
        assert!(
            impure.is_empty(),
            "{manifest} depends on {impure:?}. A core takes time, randomness and stored data as arguments and returns \
             what should be written and sent; move what needs {impure:?} to the shell beside it."
        );
        assert!(
            !read(&manifest).contains("\"grpc\""),
            "{manifest} turns on the grpc feature of stockmesh-proto: a core imports the plain messages only."
        );
    }
}

#[test]
fn nothing_impure_comes_in_through_another_dependency() {
    let impure = ["tokio", "actix", "tonic", "h2", "hyper", "mio", "sled", "rusqlite", "raft", "rand"];
    let packages = [
        "stockmesh-types",
        "stockmesh-tables",
        "stockmesh-sheets",
        "stockmesh-formats",
        "stockmesh-pricing",
        "stockmesh-pdf",
        "stockmesh-json",
        "stockmesh-node-core",
        "stockmesh-coordinator-core",
        "stockmesh-planner",
        "stockmesh-forecast",
        "stockmesh-replenishment",
        "stockmesh-bills",
        "stockmesh-desk-core",
        "stockmesh-finance-core",
    ];
    for package in packages {
        let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
        let output = Command::new(cargo)
            .args([
                "tree",
                "--locked",
                "--edges",
                "normal",
                "--prefix",
                "none",
                "--format",
                "{p}",
                "--package",
                package,
            ])
            .current_dir(root())
            .output()
            .expect("cargo runs");
        assert!(output.status.success(), "cargo tree: {}", String::from_utf8_lossy(&output.stderr));
        let listing = String::from_utf8_lossy(&output.stdout);
        let names: Vec<_> = listing.lines().filter_map(|line| line.split(' ').next()).collect();
        assert!(names.contains(&package), "cargo tree lists {names:?}");
        let found: Vec<_> = names.iter().filter(|name| impure.contains(name)).collect();
        assert!(
            found.is_empty(),
            "{package} pulls in {found:?} through a dependency of its own; `cargo tree --edges normal --package {package} \
             --invert <name>` shows which: turn that feature off, or keep the dependency to the shell."
        );
    }
}

#[test]
fn cores_use_no_clock_randomness_or_hash_map() {
    let banned = [
        ("SystemTime", "take `now` as an argument"),
        ("Instant::now", "take `now` as an argument"),
        ("HashMap", "use BTreeMap or a dense index: iteration order must be the same everywhere"),
        ("HashSet", "use BTreeSet: iteration order must be the same everywhere"),
        ("thread_rng", "take the random number as an argument"),
        ("std::fs", "return what should be written; the shell writes it"),
        ("std::net", "return what should be sent; the shell sends it"),
    ];
    let mut wrong = Vec::new();
    for path in rust_files().iter().filter(|path| CORES.iter().any(|core| path.starts_with(&format!("{core}/src/")))) {
        for (number, line) in read(path).lines().enumerate().filter(|(_, line)| !line.trim_start().starts_with("//")) {
            // Tests of a core may read the files that they hold it against.
            let of_a_test = |word: &str| word == "std::fs" && path.contains("/src/tests/");
            for (word, instead) in banned.iter().filter(|(word, _)| line.contains(word) && !of_a_test(word)) {
                wrong.push(format!("{path}:{}: {word}: {instead}", number + 1));
            }
        }
    }
    assert!(wrong.is_empty(), "in a core:\n{}", wrong.join("\n"));
}

#[test]
fn services_meet_only_in_the_contract() {
    for manifest in files().iter().filter(|path| path.ends_with("Cargo.toml") && path.as_str() != "Cargo.toml") {
        let names = dependencies(manifest);
        let of = SERVICES.iter().find(|(folder, _)| manifest.starts_with(folder));
        for name in &names {
            assert!(
                name != "stockmesh-tests"
                    && (name != "stockmesh-sim" || manifest == "tests/Cargo.toml")
                    && (name != "stockmesh-chaos" || manifest == "sim/Cargo.toml"),
                "{manifest} depends on {name}: nothing of the product imports the simulator or the tests."
            );
            assert!(
                name != "stockmesh" || ["sim/Cargo.toml", "tests/Cargo.toml"].contains(&manifest.as_str()),
                "{manifest} depends on the launcher, which links all services: only the simulator and the tests import it."
            );
            let Some(own) = of else { continue };
            let other = SERVICES.iter().find(|(_, package)| {
                *package != own.1 && ["", "-core", "-kit"].iter().any(|end| *name == format!("{package}{end}"))
            });
            assert!(
                other.is_none(),
                "{manifest} depends on {name}: services meet in proto/ and lib/, never in each other."
            );
        }
    }
}

#[test]
fn the_contract_and_the_libraries_know_no_service() {
    let is_shared =
        |path: &String| path.ends_with("/Cargo.toml") && ["proto/", "lib/"].iter().any(|top| path.starts_with(top));
    for manifest in files().into_iter().filter(is_shared) {
        let ours: Vec<_> = dependencies(&manifest)
            .into_iter()
            .filter(|name| SERVICES.iter().any(|(_, package)| name.starts_with(package)))
            .collect();
        assert!(
            ours.is_empty(),
            "{manifest} depends on {ours:?}: the contract and the libraries stand below the services."
        );
    }
}

#[test]
fn an_edit_of_the_office_protos_rebuilds_no_other_service() {
    let may = |path: &str| ["desk/", "deploy/", "sim/", "tests/"].iter().any(|top| path.starts_with(top));
    for manifest in files().iter().filter(|path| path.ends_with("/Cargo.toml") && !may(path)) {
        assert!(
            !dependencies(manifest).iter().any(|name| name == "stockmesh-office-proto"),
            "{manifest} depends on proto/office/, which is the desk's: messages that others need go to proto/stockmesh/."
        );
    }
}

#[test]
fn the_desks_kit_depends_on_nothing_but_libraries() {
    let mut ours = dependencies("desk/kit/Cargo.toml");
    assert!(ours.iter().any(|name| name == "stockmesh-service"), "{ours:?}");
    ours.retain(|name| SERVICES.iter().any(|(_, package)| name.starts_with(package)));
    assert!(
        ours.is_empty(),
        "the kit depends on {ours:?}, but must know no capability: let capabilities supply it through a method of `Capability`."
    );
}

/// First segments of the paths that a text begins with: `a` of `a::b`; `a` and `c` of `{a::{b}, c}`.
fn first_segments(text: &str) -> Vec<&str> {
    let segment = |at: usize| {
        let rest = text[at..].trim_start();
        rest.split(|letter: char| !letter.is_alphanumeric() && !"_*".contains(letter)).next().unwrap_or_default()
    };
    if !text.starts_with('{') {
        return vec![segment(0)];
    }
    let (mut depth, mut found) = (0, Vec::new());
    for (at, letter) in text.char_indices() {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        match (depth, letter) {
            (0, _) => break,
            (1, '{' | ',') => found.push(segment(at + 1)),
            _ => {}
        }
    }
    found.retain(|segment| !segment.is_empty());
    found
}

/// Items of the crate's root that a formatted source names, each with whether a test names it. `file` is relative to `src/`.
fn root_items<'a>(file: &'a str, code: &'a str) -> Vec<(&'a str, bool)> {
    let modules = file.trim_end_matches(".rs").trim_end_matches("/mod").split('/');
    // Enclosing modules; inline ones with their indentation.
    let mut modules: Vec<(&str, Option<usize>)> = modules.map(|name| (name, None)).collect();
    let (mut found, mut start) = (Vec::new(), 0);
    for line in code.split_inclusive('\n') {
        let (text, indentation) = (line.trim(), Some(line.len() - line.trim_start().len()));
        if !text.starts_with("//") {
            let is_test = modules.iter().any(|(name, _)| *name == "tests");
            for prefix in ["crate::".to_owned(), "super::".repeat(modules.len())] {
                for (at, _) in line.match_indices(&prefix) {
                    let items = first_segments(&code[start + at + prefix.len()..]);
                    found.extend(items.into_iter().map(|item| (item, is_test)));
                }
            }
            let words: Vec<&str> = text.split(' ').collect();
            match words[..] {
                [.., "mod", name, "{"] => modules.push((name, indentation)),
                ["}"] => _ = modules.pop_if(|(_, opened)| *opened == indentation),
                _ => {}
            }
        }
        start += line.len();
    }
    found
}

#[test]
fn imports_are_found_in_every_form() {
    let code = "use crate::a::X;\nuse crate::{\n    b::{Y, Z},\n    c as d,\n};\nuse super::own;\n// crate::comment\n\
                mod tests {\n    use super::super::own;\n    use super::super::super::e;\n}\nfn f() {\n    super::super::g::h();\n}\n";
    assert_eq!(root_items("x/y.rs", code), [("a", false), ("b", false), ("c", false), ("e", true), ("g", false)]);
    assert_eq!(root_items("x/mod.rs", "use super::*;\n"), [("*", false)]);
}

#[test]
fn capabilities_import_only_those_before_them() {
    let lib = read("desk/src/lib.rs");
    let (_, list) = lib.split_once("pub const CAPABILITIES").expect("the list is in desk/src/lib.rs");
    let entries = list.lines().take_while(|line| *line != "];");
    let folders = entries.filter_map(|line| Some(line.trim().strip_prefix('&')?.split_once("::")?.0));
    let order: Vec<&str> = folders.chain(["cli"]).collect();
    let mut wrong = Vec::new();
    for path in rust_files() {
        let Some(file) = path.strip_prefix("desk/src/").filter(|file| !["lib.rs", "main.rs"].contains(file)) else {
            continue;
        };
        let folder = file.split('/').next().unwrap_or_default();
        let Some(place) = order.iter().position(|known| *known == folder) else {
            panic!("{path} belongs to no capability: add its folder to CAPABILITIES in desk/src/lib.rs");
        };
        for (item, is_test) in root_items(file, &read(&path)) {
            let may_list = is_test || folder == "cli";
            // Today and alerts get approvals and problems through the kit, although their sources come earlier.
            let is_source = ["today", "alerts"].contains(&folder)
                && ["prices", "close", "partners", "shipping", "shops"].contains(&item);
            if is_source || !(order[..=place].contains(&item) || (item == "CAPABILITIES" && may_list)) {
                wrong.push(format!("{path} imports {item}"));
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "{}\nA folder may import only those before it in CAPABILITIES (desk/src/lib.rs). Reorder the list if that makes no circle. Otherwise move \
         the shared part to the earlier folder, or the code that needs both to a later one. Today and alerts use `kit::approvals` and `kit::problems`.",
        wrong.join("\n")
    );
}

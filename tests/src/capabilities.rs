//! Tests the imports between the desk's capabilities: those in a circle can't be read or removed one by one. Cargo checks the imports between packages.

use crate::tree::{read, rust_files};

/// The paths that a text begins with: `a::b` of `a::b(c)`; `a::b` and `c` of `{a::{b}, c}`.
fn paths(text: &str) -> Vec<String> {
    let text = text.trim_start();
    let end = text.find(|letter: char| !letter.is_alphanumeric() && !"_*:".contains(letter)).unwrap_or(text.len());
    let (prefix, rest) = text.split_at(end);
    if !rest.starts_with('{') {
        return Vec::from_iter((!prefix.is_empty()).then(|| prefix.to_owned()));
    }
    let (mut depth, mut found) = (0, Vec::new());
    for (at, letter) in rest.char_indices() {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        match (depth, letter) {
            (0, _) => break,
            (1, '{' | ',') => found.extend(paths(&rest[at + 1..]).iter().map(|path| format!("{prefix}{path}"))),
            _ => {}
        }
    }
    found
}

/// Paths into its own package that a formatted source names outside its tests, each from the package's root.
fn imports(module: &str, code: &str) -> Vec<String> {
    let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code = code.lines().filter(|line| !line.trim().starts_with("//")).collect::<Vec<_>>().join("\n");
    let (segments, mut found) = (Vec::from_iter(module.split("::")), Vec::new());
    for (at, _) in ["crate::", "super::"].iter().flat_map(|word| code.match_indices(word)) {
        for path in paths(&code[at..]).iter().filter(|_| !code[..at].ends_with(':')) {
            let up = if path.starts_with("crate") { segments.len() } else { path.matches("super::").count() };
            let rest = path.trim_start_matches("crate::").trim_start_matches("super::");
            found.push([&segments[..segments.len() - up], &[rest]].concat().join("::"));
        }
    }
    // A module may be named through one that was imported: `use crate::orders;`, and then `orders::list::…`.
    for imported in found.clone() {
        let imported = imported.trim_end_matches("::self");
        let name = format!("{}::", imported.rsplit("::").next().unwrap_or_default());
        let begins_a_path =
            |at: usize| !code[..at].ends_with(|letter: char| letter.is_alphanumeric() || "_:".contains(letter));
        for (at, _) in code.match_indices(&name).filter(|(at, _)| begins_a_path(*at)) {
            found.extend(paths(&code[at + name.len()..]).iter().map(|path| format!("{imported}::{path}")));
        }
    }
    found
}

#[test]
fn imports_are_found_in_every_form() {
    let code = "use crate::{\n    a::{self, Y},\n    b as c,\n};\nuse super::own;\n// crate::comment\n\
                fn f() {\n    super::super::g::h(a::pages::Z);\n}\n#[cfg(test)]\nmod tests {\n    use crate::e;\n}\n";
    let expected = ["a::self", "a::Y", "b", "x::own", "g::h", "a::self", "a::Y", "a::pages::Z"];
    assert_eq!(imports("x::y", code), expected);
}

/// The modules in a package's `CAPABILITIES`, each with its package's name in front: `desk_orders::orders::list`.
fn listed(folder: &str) -> Vec<String> {
    let lib = read(&format!("{folder}src/lib.rs"));
    let list = lib.split_once("const CAPABILITIES").unwrap_or_default().1;
    let modules = list.lines().filter_map(|line| Some(line.trim().strip_prefix('&')?.rsplit_once("::")?.0));
    let own = format!("{}::", package(folder));
    modules.map(|module| format!("{}{module}", if module.starts_with("desk_") { "" } else { &own })).collect()
}

fn package(folder: &str) -> String {
    folder.trim_end_matches('/').replace('/', "_")
}

const FOLDERS: [&str; 7] =
    ["desk/base/", "desk/catalog/", "desk/orders/", "desk/supply/", "desk/books/", "desk/connect/", "desk/"];

#[test]
fn capabilities_import_only_those_before_them() {
    let order = [vec!["desk_base::contract".to_owned()], listed("desk/"), vec!["desk::cli".to_owned()]].concat();
    // The innermost capability that has a path.
    let place = |path: &str| {
        let owners =
            order.iter().enumerate().filter(|(_, module)| format!("{path}::").starts_with(&format!("{module}::")));
        owners.max_by_key(|(_, module)| module.len()).map(|(place, _)| place)
    };
    let mut wrong = Vec::new();
    for path in rust_files().iter().filter(|path| !path.contains("tests") && !path.ends_with("/lib.rs")) {
        let Some((folder, file)) =
            path.split_once("src/").filter(|(folder, file)| FOLDERS.contains(folder) && *file != "main.rs")
        else {
            continue;
        };
        let (package, code) = (package(folder), read(path));
        let module = file.trim_end_matches(".rs").trim_end_matches("/mod").replace('/', "::");
        let Some(own) = place(&format!("{package}::{module}")) else {
            panic!("{path} belongs to no capability: add its folder to CAPABILITIES in desk/src/lib.rs");
        };
        let imported = imports(&module, &code);
        // A module that only leads to a capability within it is not imported itself.
        let leads_on = |path: &str| imported.iter().any(|other| other.starts_with(&format!("{path}::")));
        let used = imported.iter().filter(|path| !path.ends_with("::self") && !leads_on(path));
        wrong.extend(
            used.filter(|used| place(&format!("{package}::{used}")) > Some(own))
                .map(|used| format!("{path} imports {used}")),
        );
        // Today and alerts get approvals and problems through the kit, although their sources come earlier.
        let sources = ["prices", "close", "partners", "shipping", "shops"].map(|name| format!("::{name}"));
        let names_a_source = |line: &&str| {
            line.contains("desk_") && sources.iter().any(|source| line.contains(source) && !line.contains("_core"))
        };
        if package == "desk" && (module.starts_with("today") || module.starts_with("alerts")) {
            wrong.extend(code.lines().filter(names_a_source).map(|line| format!("{path} has {line}")));
        }
    }
    assert!(
        wrong.is_empty(),
        "{}\nA capability may import only those before it in CAPABILITIES (desk/src/lib.rs). Move the shared part to the earlier one, or let that \
         offer a slot or a port (docs/develop/desk.md). Today and alerts use `kit::approvals` and `kit::problems`.",
        wrong.join("\n")
    );
}

#[test]
fn each_package_tests_its_capabilities_in_the_order_of_the_desk() {
    let whole = listed("desk/");
    assert!(whole.len() > 50, "{whole:?}");
    for folder in FOLDERS {
        let mut rest = whole.iter();
        let misplaced = listed(folder).into_iter().find(|module| !rest.any(|other| other == module));
        assert_eq!(misplaced, None, "CAPABILITIES in {folder}src/lib.rs differs from that in desk/src/lib.rs");
    }
}

//! Tests the desk's binary, started as in an installation.

use std::path::Path;
use std::process::{Command, Output};

const PROGRAM: &str = env!("CARGO_BIN_EXE_stockmesh-desk");

fn run(words: &[&str]) -> Output {
    Command::new(PROGRAM).args(words).output().unwrap()
}

#[test]
fn check_takes_the_settings_of_an_installation_and_only_the_own_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join("certs").join(name).to_str().unwrap().to_owned();
    let made = run(&["certs", "init", "--out", &path(""), "--desk", "--finance"]);
    assert!(made.status.success(), "{made:?}");
    let settings = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/config/desk.toml");
    let check = |name: &str| {
        let (cert, key) = (path(&format!("{name}.pem")), path(&format!("{name}-key.pem")));
        let tls = ["--tls-ca", &path("ca.pem"), "--tls-cert", &cert, "--tls-key", &key];
        run(&[&["serve", "--check", "--config", settings.to_str().unwrap()][..], &tls[..]].concat())
    };
    let good = check("desk-main");
    assert!(good.status.success(), "{good:?}");
    let wrong = check("finance-main");
    let message = String::from_utf8_lossy(&wrong.stderr);
    assert!(wrong.status.code() == Some(2) && message.contains("desk/main"), "{wrong:?}");
}

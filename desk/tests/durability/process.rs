//! Runs a desk as a separate process for tests.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::network::PATIENCE;
use crate::ports;

const BINARY: &str = env!("CARGO_BIN_EXE_stockmesh-desk");

/// An address that stays reserved for this test while its desk is down.
pub fn kept_address() -> String {
    format!("127.0.0.1:{}", ports::free(1).unwrap()[0])
}

/// A machine: a folder with the settings of its desk, and its address.
pub struct Machine {
    pub dir: PathBuf,
    pub address: String,
}

impl Machine {
    /// `copy_of`: address of the other machine.
    pub fn new(dir: &Path, network: &str, copy_of: Option<&str>) -> Self {
        std::fs::create_dir_all(dir).unwrap();
        let (address, data) = (kept_address(), dir.join("data"));
        let (key, erased) = (dir.join("customers.key"), dir.join("erased.txt"));
        let copy_of = copy_of.map(|of| format!("copy_of = [\"{of}\"]")).unwrap_or_default();
        let config = format!(
            "listen = \"{address}\"\ndata_dir = {data:?}\ncustomer_key = {key:?}\nerased = {erased:?}\n\
             coordinator = [\"{network}\"]\nfinance = [\"{network}\"]\n{copy_of}\n"
        );
        std::fs::write(dir.join("desk.toml"), config).unwrap();
        Self { dir: dir.to_owned(), address }
    }

    /// A machine without a standby or backups, so its desk may be on PostgreSQL.
    pub fn on_either_store(dir: &Path, network: &str) -> Self {
        let (machine, file) = (Self::new(dir, network, None), dir.join("desk.toml"));
        let settings = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, kit::testing::database_setting(&machine.data()) + &settings).unwrap();
        machine
    }

    /// Names the other machine of this desk in the settings.
    pub fn name(&self, other: &Self) {
        let file = self.dir.join("desk.toml");
        let settings = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, format!("copy_of = [\"{}\"]\n{settings}", other.address)).unwrap();
    }

    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// The restore log's pages.
    pub fn pages(&self) -> PathBuf {
        self.dir.join(kit::restore_log::PAGES)
    }

    fn command(&self) -> Command {
        let mut command = Command::new(BINARY);
        command.args(["--insecure-dev", "--output", "json", "--address", &self.address]);
        command
    }

    /// Runs a command of the desk's own machine, whether its desk runs or not.
    pub fn offline(&self, args: &[&str]) -> (Option<i32>, String) {
        let config = self.dir.join("desk.toml");
        let output = self.command().args(args).arg("--config").arg(config).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
        (output.status.code(), text)
    }

    /// Rebuilds a killed desk. On PostgreSQL it counts as running until its heartbeat expires.
    pub fn rebuild(&self) {
        let end = Instant::now() + PATIENCE;
        loop {
            let (code, said) = self.offline(&["rebuild"]);
            if code == Some(0) {
                return;
            }
            assert!(said.contains("stop all desks") && Instant::now() < end, "{said}");
            std::thread::sleep(Duration::from_millis(500));
        }
    }

    /// Starts the folder's desk or copy, and waits until it announces itself.
    pub fn start(&self) -> Desk {
        let mut child = self
            .command()
            .args(["serve", "--log-format", "json", "--config"])
            .arg(self.dir.join("desk.toml"))
            .env("RUST_LOG", "info")
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        let mut said = Vec::new();
        loop {
            let Some(line) = lines.next() else { panic!("the desk did not start: {said:#?}") };
            let line = line.unwrap();
            if line.contains("the desk serves") || line.contains("a copy of the desk follows") {
                break;
            }
            said.push(line);
        }
        // Its later lines are read, so that it never waits for us.
        std::thread::spawn(move || lines.for_each(drop));
        Desk { child, machine: Self { dir: self.dir.clone(), address: self.address.clone() } }
    }

    /// Starts a desk that must refuse to run, and returns its message.
    pub fn refused(&self) -> String {
        let mut child = self
            .command()
            .args(["serve", "--config"])
            .arg(self.dir.join("desk.toml"))
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        assert!(!child.wait().unwrap().success());
        let mut said = String::new();
        child.stderr.take().unwrap().read_to_string(&mut said).unwrap();
        said
    }
}

/// Killed when dropped: no test leaves a process behind.
pub struct Desk {
    pub child: Child,
    machine: Machine,
}

impl Desk {
    pub fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Waits until it ended by itself.
    pub fn ended(&mut self) {
        let end = Instant::now() + PATIENCE;
        while self.child.try_wait().unwrap().is_none() {
            assert!(Instant::now() < end, "the desk still runs");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    pub fn run(&self, args: &[&str]) -> (Option<i32>, String) {
        let output = self.machine.command().args(args).output().unwrap();
        let text = if output.status.success() { output.stdout } else { output.stderr };
        (output.status.code(), String::from_utf8_lossy(&text).into_owned())
    }

    pub fn json(&self, args: &[&str]) -> serde_json::Value {
        let (code, text) = self.run(args);
        assert_eq!(code, Some(0), "{args:?}: {text}");
        serde_json::from_str(&text).unwrap()
    }

    /// Stores a customer, as someone at the desk would.
    pub fn set_customer(&self, id: &str, name: &str) {
        self.json(&["customer", "set", id, "--name", name, "--email", &format!("{id}@example.com")]);
    }

    /// A customer's name; `None`: the customer is unknown.
    pub fn name_of(&self, id: &str) -> Option<String> {
        let (code, text) = self.run(&["call", "CustomerService/GetCustomer", "--customer-id", id]);
        if code != Some(0) {
            assert!(text.contains("UNKNOWN_CUSTOMER"), "{text}");
            return None;
        }
        let found: serde_json::Value = serde_json::from_str(&text).unwrap();
        Some(found["customer"]["details"]["name"].as_str().unwrap().to_owned())
    }
}

impl Drop for Desk {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

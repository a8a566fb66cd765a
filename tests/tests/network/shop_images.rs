//! Tests this build on the folder that `stockmesh-sim up` of a released build left (`tests/images/`): the desk's file, the floor's files, and books
//! with the faults of that release.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::images::{differences, file, folder, unpack};
use crate::world::eventually;

/// Releases that have `up`.
const RELEASES: [&str; 1] = ["ee931c7d"];
const STORE: &str = "node-store-1";

fn program() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
    command.stdin(Stdio::null()).kill_on_drop(true);
    command
}

/// This build's `up` on a release's folder.
struct Shop {
    up: Child,
    /// Its output until it was open.
    banner: String,
    folder: TempDir,
}

impl Shop {
    async fn open(image: &Path) -> Self {
        let folder = tempfile::Builder::new().prefix("stockmesh-shop-").tempdir().unwrap();
        unpack(image, folder.path());
        let mut up = program().arg("up").arg("--data").arg(folder.path()).stdout(Stdio::piped()).spawn().unwrap();
        let (mut output, mut banner) = (BufReader::new(up.stdout.as_mut().unwrap()), String::new());
        while !banner.contains("Ctrl-C") {
            assert_ne!(output.read_line(&mut banner).await.unwrap(), 0, "the shop did not open: {banner}");
        }
        Self { up, banner, folder }
    }

    async fn close(&mut self) {
        kill(Pid::from_raw(self.up.id().unwrap().try_into().unwrap()), Signal::SIGINT).unwrap();
        assert!(self.up.wait().await.unwrap().success());
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    /// Runs a verb against a process, and returns its JSON.
    async fn ask(&self, process: &str, words: &str) -> Result<Value, String> {
        let line = self.banner.lines().find(|line| line.ends_with(&format!(" {process}"))).unwrap();
        let mut command = program();
        command.args(["service", process.split('-').next().unwrap()]).args(words.split(' '));
        command.args(["--output", "json", "--address", line.split_whitespace().next().unwrap()]);
        for (flag, name) in [("--tls-ca", "ca"), ("--tls-cert", "simulator"), ("--tls-key", "simulator-key")] {
            command.arg(flag).arg(self.path(&format!("certificates/{name}.pem")));
        }
        let output = command.current_dir(self.folder.path()).output().await.unwrap();
        if !output.status.success() {
            return Err(format!("{words}: {}", String::from_utf8_lossy(&output.stderr)));
        }
        Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
    }

    async fn until(&self, process: &str, words: &str, wanted: impl Fn(&Value) -> bool) {
        eventually(words, || async {
            let answer = self.ask(process, words).await?;
            if wanted(&answer) { Ok(()) } else { Err(answer.to_string()) }
        })
        .await;
    }

    /// Sends a request to the pages that the banner announces after `announced`. Returns status line, headers and body.
    async fn http(&self, announced: &str, request: &str, headers: &str, body: &str) -> String {
        let (_, address) = self.banner.split_once(&format!("{announced} is open: http://")).unwrap();
        let host = address.split('/').next().unwrap();
        let mut stream = eventually("pages are served", || async {
            TcpStream::connect(host).await.map_err(|error| error.to_string())
        })
        .await;
        let head = format!("{request} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n{headers}");
        stream.write_all(format!("{head}content-length: {}\r\n\r\n{body}", body.len()).as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await.unwrap();
        String::from_utf8_lossy(&answer).into_owned()
    }
}

fn balance(trial_balance: &Value, account: &str) -> i64 {
    let balances = trial_balance["balances"].as_array().unwrap().iter();
    let matching = balances.filter(|one| one["account"].as_str().unwrap().contains(account));
    matching.map(|one| one["balance_minor"].as_i64().unwrap()).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shop_of_a_release_answers_as_before_and_goes_on() {
    for release in RELEASES {
        let image = folder().join(release).join("shop");
        let mut shop = Shop::open(&image).await;
        it_answers_as_before(&shop, release).await;
        passwords_and_keys_hold(&shop).await;
        the_books_are_corrected(&shop).await;
        business_goes_on(&shop).await;
        shop.close().await;
        for log in std::fs::read_dir(shop.path("logs")).unwrap() {
            let log = std::fs::read_to_string(log.unwrap().path()).unwrap();
            assert!(!log.contains(" ERROR "), "{log}");
        }
        let mut verify = program();
        verify.args(["service", "finance", "verify", "--data-dir"]).arg(shop.path("data/finance"));
        let verified = verify.output().await.unwrap();
        assert!(verified.status.success(), "{verified:?}");
        the_floor_works_from_its_own_files(&shop, &image).await;
    }
}

/// The image's open order has missed its carrier since, so the coordinator plans it again. Its first promise stays among the events.
fn drop_replanning(order: &mut Value) {
    order["events"].as_array_mut().unwrap().retain(|event| !event["by"].as_str().unwrap().starts_with("coordinator/"));
    for field in ["exceptions", "summary"] {
        order[field].take();
    }
    for parcel in order["parcels"].as_array_mut().unwrap() {
        for field in ["ship_date", "delivery_date", "promised_date", "late"] {
            parcel[field].take();
        }
    }
}

/// The image's message has the default text, which is the program's to reword. It must still tell the customer the same facts.
fn keep_placeholders(messages: &mut Value) {
    for message in messages.as_array_mut().unwrap() {
        let text = message["text"].take();
        let names = text.as_str().unwrap().split('{').skip(1).map(|rest| rest.split('}').next().unwrap());
        message["text"] = names.collect::<Vec<_>>().join(" ").into();
    }
}

async fn it_answers_as_before(shop: &Shop, release: &str) {
    let mut found = Vec::new();
    for line in file("shop-questions.txt").lines().filter(|line| !line.starts_with('#')) {
        let [name, process, words] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let before = serde_json::from_str(&file(&format!("{release}/shop-answers/{name}.json"))).unwrap();
        let mut answers = [before, eventually(line, || shop.ask(process, words)).await];
        if name == "order" {
            answers.iter_mut().for_each(drop_replanning);
        }
        if name == "text" {
            answers.iter_mut().for_each(keep_placeholders);
        }
        differences(&answers[0], &answers[1], name, &mut found);
    }
    assert_eq!(found, [""; 0]);
}

async fn passwords_and_keys_hold(shop: &Shop) {
    let form = format!("name=shopkeeper&password={}", shop.read("sign-in.txt"));
    let signed_in = shop.http("The shop", "POST /sign-in", "", &form).await;
    assert!(signed_in.starts_with("HTTP/1.1 303"), "{signed_in}");
    for (account, status) in [("web-shop", 200), ("old-shop", 401)] {
        let key = format!("authorization: Bearer {}\r\n", shop.read(&format!("{account}.txt")).trim());
        let answer = shop.http("The shop", "GET /v1/orders/CARD/money", &key, "").await;
        assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{account}: {answer}");
    }
}

/// The release kept a spent gift card in its books, and expected money from the provider for that card and for a declined one.
async fn the_books_are_corrected(shop: &Shop) {
    const GIFT_CARD_LEFT: i64 = 4500 - 2700;
    // The four orders that `up` places have no payments at the desk, and count as prepaid.
    const PREPAID_BY_TERMS: i64 = 2520 + 5580 + 12120 + 2160;
    shop.until("finance", "trial-balance", |books| {
        (balance(books, "GiftCards"), balance(books, "PspClearing")) == (-GIFT_CARD_LEFT, PREPAID_BY_TERMS)
    })
    .await;
}

async fn business_goes_on(shop: &Shop) {
    shop.ask("coordinator-1", "cluster raise-level").await.unwrap();
    shop.ask("node-dc-1", "ship --order CASH").await.unwrap();
    shop.until("desk", "order show CASH", |order| order["lines"][0]["left"] == 1).await;
    shop.ask("coordinator-1", "refund request r-2 GIFT 1 1 --amount 7.00").await.unwrap();
    shop.until("desk", "payment show GIFT", |money| money["refunded_minor"] == 700).await;
    shop.until("finance", "trial-balance", |books| balance(books, "GiftCards") == -2500).await;
    shop.until("desk", "call AlertService/ListOpenExceptions", |open| open.to_string().contains("SCENT")).await;
    shop.until("finance", "status", |status| status["suspense"] == 0).await;
}

/// The store starts alone on the release's files, so that it can't fetch anything again.
async fn the_floor_works_from_its_own_files(shop: &Shop, image: &Path) {
    let data = format!("data/{STORE}");
    std::fs::remove_dir_all(shop.path(&data)).unwrap();
    unpack(&image.join(&data), &shop.path(&data));
    let mut node = program();
    node.args(["service", "node", "serve", "--config"]).arg(shop.path(&format!("config/{STORE}.toml")));
    let _node = node.stderr(Stdio::null()).spawn().unwrap();

    let badges = shop.read("badges.txt");
    let words: Vec<&str> = badges.lines().find(|line| line.contains("morgan")).unwrap().split_whitespace().collect();
    let floor = "The floor of store-1";
    let signed_in =
        shop.http(floor, "POST /sign-in", "", &format!("node=store-1&badge={}&pin={}", words[2], words[4])).await;
    let cookie = signed_in.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect(&signed_in);
    let cookie = format!("cookie: {}\r\n", cookie.split(';').next().unwrap());

    // The handheld's first step opened the drawer.
    let step = "handheld=h1&number=1&made=1&do=cash-open&name=till-1&amount=80.00";
    let repeated = shop.http(floor, "POST /do", &cookie, step).await;
    assert!(repeated.contains("\"ok\":true") && repeated.contains("\"copied\""), "{repeated}");
    let sold = shop.ask(STORE, "counter sell --currency GBP --item TOWEL=1").await.unwrap();
    assert_eq!(sold["customer_pays"], "7.20 GBP");
    shop.ask(STORE, "work packing-slip SHOP-1002 --file slip.txt").await.unwrap();
    assert!(shop.read("slip.txt").contains("14 Sample Street"));
}

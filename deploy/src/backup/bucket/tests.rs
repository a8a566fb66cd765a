//! The client against known signatures, and against a storage that fails one request in twenty.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Seek as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use super::*;

fn access() -> Access {
    let (id, secret) = ("AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
    Access { id: id.into(), secret: secret.into(), region: String::new() }
}

#[test]
fn the_signature_is_that_of_amazons_example() {
    let empty = sha256(b"");
    let headers = [
        ("host", "examplebucket.s3.amazonaws.com"),
        ("x-amz-content-sha256", &empty),
        ("x-amz-date", "20130524T000000Z"),
    ];
    let signed = authorization(
        &Access { region: "us-east-1".into(), ..access() },
        "GET",
        ("/", "max-keys=2&prefix=J"),
        &headers,
    );
    assert!(signed.ends_with("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"), "{signed}");
}

#[test]
fn an_address_names_its_bucket_in_the_path_or_in_the_host() {
    for (url, parts) in [
        ("https://s3.eu-west-2.amazonaws.com/shop/a/b/", ["/shop", "a/b/", "eu-west-2"]),
        ("https://shop.s3.eu-central-003.backblazeb2.com", ["", "", "eu-central-003"]),
        ("http://127.0.0.1:8333/shop", ["/shop", "", "us-east-1"]),
    ] {
        let bucket = Bucket::new(url, access()).unwrap();
        assert_eq!([bucket.root, bucket.prefix, bucket.access.region], parts);
    }
    assert!(Bucket::new("http://storage.example/shop", access()).is_err());
}

#[derive(Default)]
struct FlakyStorage {
    objects: BTreeMap<String, Vec<u8>>,
    /// The one part of the upload that is under way.
    upload: Option<Vec<u8>>,
    requests: usize,
    /// Each call that has met a fault, with the fault's status; 0: the connection broke after the call took effect.
    faults: BTreeSet<(&'static str, u16)>,
}

impl FlakyStorage {
    fn carry_out(&mut self, call: &str, name: &str, body: Vec<u8>) -> (u16, Vec<u8>) {
        match call {
            "begin" => {
                self.upload = Some(Vec::new());
                return (200, b"<Result><UploadId>1</UploadId></Result>".to_vec());
            }
            "part" => self.upload = Some(body),
            "end" => {
                let Some(content) = self.upload.take() else {
                    return (404, b"<Error><Code>NoSuchUpload</Code></Error>".to_vec());
                };
                self.objects.insert(name.to_owned(), content);
            }
            "list" => {
                let keys: Vec<_> = self.objects.keys().map(|name| format!("<Key>{name}</Key>")).collect();
                return (200, format!("<Result>{}</Result>", keys.concat()).into_bytes());
            }
            "download" => return (200, self.objects[name].clone()),
            _ => drop(self.objects.remove(name)),
        }
        (200, Vec::new())
    }

    fn serve(&mut self, mut stream: &TcpStream) {
        let mut reader = BufReader::new(stream);
        let head: Vec<_> = (&mut reader).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
        let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
        let mut body = vec![0; header("content-length: ").map_or(0, |length| length.parse().unwrap())];
        reader.read_exact(&mut body).unwrap();
        let words: Vec<_> = head[0].split([' ', '?']).collect();
        let (method, name) = (words[0], words[1].trim_start_matches("/shop/"));
        let call = match method {
            "POST" if words[2] == "uploads=" => "begin",
            "POST" => "end",
            "PUT" => "part",
            "GET" if name.is_empty() => "list",
            "GET" => "download",
            _ => "delete",
        };
        self.requests += 1;
        // Each call meets the faults in turn.
        let unmet = [500, 429, 0].into_iter().find(|status| !self.faults.contains(&(call, *status)));
        let fault = self.requests.is_multiple_of(20).then_some(unmet.unwrap_or(503));
        self.faults.extend(fault.filter(|_| unmet.is_some()).map(|status| (call, status)));
        let (status, answer) = match fault {
            Some(status @ 1..) => (status, Vec::new()),
            // The MD5 of "content", as `openssl md5 -binary | base64` prints it.
            _ if call == "part" && header("content-md5: ") != Some("mgNkuembtIDdJeHwKEyFVQ==") => (400, Vec::new()),
            _ => self.carry_out(call, name, body),
        };
        if fault != Some(0) {
            let head = format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", answer.len());
            stream.write_all(&[head.into_bytes(), answer].concat()).unwrap();
        }
    }
}

#[tokio::test]
async fn every_call_outlasts_server_errors_throttling_and_broken_connections() {
    let (listener, storage) =
        (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::new(Mutex::new(FlakyStorage::default())));
    let bucket = Bucket::new(&format!("http://{}/shop", listener.local_addr().unwrap()), access()).unwrap();
    let served = Arc::clone(&storage);
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            served.lock().unwrap().serve(&stream.unwrap());
        }
    });
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(b"content").unwrap();
    for _ in 0..90 {
        file.rewind().unwrap();
        bucket.upload("a.backup", &file).await.unwrap();
        assert_eq!(bucket.list("", false).await.unwrap(), ["a.backup"]);
        let mut back = tempfile::tempfile().unwrap();
        bucket.download("a.backup", &back).await.unwrap();
        back.rewind().unwrap();
        assert_eq!(std::io::read_to_string(back).unwrap(), "content");
        bucket.delete("a.backup").await.unwrap();
        assert!(bucket.list("", false).await.unwrap().is_empty());
    }
    let (calls, faults) = (6, 3);
    assert_eq!(storage.lock().unwrap().faults.len(), calls * faults);
}

//! A folder on another machine, by SFTP. Each visit is a connection of its own.
//!
//! The settings name the server's host key. A server with a different key gets no password and no file.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use russh::client::{self, AuthResult, Handle, KeyboardInteractiveAuthResponse as Interactive};
use russh::keys::ssh_key::Fingerprint;
use russh::keys::{Algorithm, EcdsaCurve, HashAlg, PrivateKeyWithHashAlg, PublicKeyOrCertificate, decode_secret_key};
use russh::{MethodKind, Preferred};
use russh_sftp::client::RawSftpSession;
use russh_sftp::client::error::Error;
use russh_sftp::protocol::{File, FileAttributes, OpenFlags, StatusCode};
use stockmesh_desk_core::partners::files::Mark;

use super::packets::BoundedPackets;
use super::{FolderError, MAX_BYTES, MAX_FILES, REFUSED, TAKEN};
use crate::partners::settings::{Secret, Settings, Sftp as Server};

/// Time to connect and to sign in.
const CONNECT: Duration = Duration::from_secs(30);
/// Timeout for one file, or for one listing of the folder.
const TIMEOUT: Duration = Duration::from_secs(600);
/// Bytes per request; every server accepts this many.
const CHUNK: u32 = 32 * 1024;
/// Accepted host key algorithms. RSA comes last, and never with SHA-1 (`ssh-rsa`).
const KEYS: &[Algorithm] = &[
    Algorithm::Ed25519,
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP384 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP521 },
    Algorithm::Rsa { hash: Some(HashAlg::Sha512) },
    Algorithm::Rsa { hash: Some(HashAlg::Sha256) },
];

/// The incoming folder, and the folder for files to the partner.
pub struct Sftp {
    host: String,
    folder: String,
    out: Option<String>,
    session: RawSftpSession,
    /// Dropping the connection ends the session.
    _connection: Handle<HostKeys>,
}

/// Keys that the settings name.
struct HostKeys(Vec<Fingerprint>);

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
enum Refused {
    #[error("its key is {1}")]
    Key(Algorithm, Fingerprint),
    #[error(transparent)]
    Connection(#[from] russh::Error),
}

impl client::Handler for HostKeys {
    type Error = Refused;

    async fn check_server_key(&mut self, shown: &PublicKeyOrCertificate) -> Result<bool, Refused> {
        let (algorithm, key) = (shown.public_key().algorithm(), shown.public_key().fingerprint(HashAlg::Sha256));
        if self.0.contains(&key) { Ok(true) } else { Err(Refused::Key(algorithm, key)) }
    }
}

/// An algorithm as people name it. RSA has one key for all its hashes.
fn family(algorithm: &Algorithm) -> &'static str {
    match algorithm {
        Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 } => "ECDSA",
        Algorithm::Ecdsa { curve: EcdsaCurve::NistP384 } => "ECDSA 384",
        Algorithm::Ecdsa { curve: EcdsaCurve::NistP521 } => "ECDSA 521",
        Algorithm::Rsa { .. } => "RSA",
        _ => "Ed25519",
    }
}

/// Algorithms and fingerprints of a server's keys.
type ShownKeys = Vec<(String, String)>;

/// A connection under a known key, or else all keys of the server. A server shows one key for each connection, and a partner may have named any.
async fn greet(server: &Server, known: &[Fingerprint]) -> Result<Result<Handle<HostKeys>, ShownKeys>, String> {
    let (mut offered, mut shown) = (KEYS.to_vec(), Vec::new());
    for _ in KEYS {
        let mut config = client::Config::default();
        (config.preferred, config.nodelay) = (Preferred { key: offered.clone().into(), ..Preferred::DEFAULT }, true);
        match client::connect(Arc::new(config), (server.host.as_str(), server.port), HostKeys(known.to_vec())).await {
            Ok(connection) => return Ok(Ok(connection)),
            Err(Refused::Key(algorithm, key)) => {
                offered.retain(|other| family(other) != family(&algorithm));
                shown.push((family(&algorithm).to_owned(), key.to_string()));
            }
            Err(refused) if shown.is_empty() => return Err(refused.to_string()),
            // It has no key of the other kinds.
            Err(_) => break,
        }
    }
    Ok(Err(shown))
}

/// The server's keys, unless one of them is known. Does not sign in.
pub async fn unknown_keys(server: &Server) -> Result<ShownKeys, FolderError> {
    let known = server.fingerprints().unwrap_or_default();
    Ok(in_time(server, greet(server, &known)).await?.err().unwrap_or_default())
}

async fn in_time<T>(server: &Server, connecting: impl Future<Output = Result<T, String>>) -> Result<T, FolderError> {
    let done = tokio::time::timeout(CONNECT, connecting).await;
    let done = done.unwrap_or_else(|_| Err(format!("no answer within {} s", CONNECT.as_secs())));
    done.map_err(|why| FolderError(format!("{}: {why}", server.host)))
}

async fn read(path: &Path) -> Result<String, String> {
    tokio::fs::read_to_string(path).await.map_err(|error| format!("{}: {error}", path.display()))
}

async fn secret(server: &Server) -> Result<Secret, String> {
    if let Some(path) = &server.key {
        let key = decode_secret_key(&read(path).await?, None);
        let key = key.map_err(|error| format!("{}: {error}", path.display()))?;
        // RSA only verifies host keys: the `rsa` crate has leaked private keys through its timing (RUSTSEC-2023-0071).
        if matches!(key.algorithm(), Algorithm::Rsa { .. }) {
            return Err(format!("{} is an RSA key: the desk signs in with Ed25519 or ECDSA", path.display()));
        }
        Ok(Secret::Key(Arc::new(key)))
    } else if let Some(path) = &server.password {
        Ok(Secret::Password(read(path).await?.trim_end_matches(['\r', '\n']).to_owned()))
    } else {
        server.secret.clone().ok_or_else(|| "the settings name neither a key nor a password".to_owned())
    }
}

/// Some servers take a password only as the answer to a prompt (RFC 4256).
async fn with_password(connection: &mut Handle<HostKeys>, user: &str, password: &str) -> Result<bool, russh::Error> {
    let asks = |methods: &[MethodKind]| {
        methods.contains(&MethodKind::KeyboardInteractive) && !methods.contains(&MethodKind::Password)
    };
    match connection.authenticate_password(user, password).await? {
        AuthResult::Failure { remaining_methods, .. } if asks(&remaining_methods) => {}
        answer => return Ok(answer.success()),
    }
    let mut answer = connection.authenticate_keyboard_interactive_start(user, None::<String>).await?;
    // Once only: a second prompt wants something else, such as a one-time code.
    let mut password = Some(password.to_owned());
    while let Interactive::InfoRequest { prompts, .. } = &answer {
        let replies = prompts.iter().map(|prompt| password.take().filter(|_| !prompt.echo));
        let Some(replies) = replies.collect::<Option<Vec<_>>>() else { return Ok(false) };
        answer = connection.authenticate_keyboard_interactive_respond(replies).await?;
    }
    Ok(matches!(answer, Interactive::Success))
}

async fn sign_in(connection: &mut Handle<HostKeys>, server: &Server) -> Result<(), String> {
    let user = server.user.as_str();
    let (is_in, secret) = match secret(server).await? {
        Secret::Key(key) => {
            let answer = connection.authenticate_publickey(user, PrivateKeyWithHashAlg::new(key, None)).await;
            (answer.map(|answer| answer.success()), "key")
        }
        Secret::Password(password) => (with_password(connection, user, &password).await, "password"),
    };
    let is_in = is_in.map_err(|error| error.to_string())?;
    if is_in { Ok(()) } else { Err(format!("it does not let {user} in with this {secret}")) }
}

async fn connect(server: &Server) -> Result<(Handle<HostKeys>, RawSftpSession), String> {
    let mut connection = greet(server, &server.fingerprints()?).await?.map_err(|shown| {
        if server.secret.is_some() {
            return "it no longer shows the confirmed fingerprint: check the connection".to_owned();
        }
        let keys: Vec<_> = shown.into_iter().map(|(_, key)| key).collect();
        format!("its key is {}, which `host_keys` does not name: ask them whether it is theirs", keys.join(" or "))
    })?;
    sign_in(&mut connection, server).await?;
    let channel = connection.channel_open_session().await.map_err(|error| error.to_string())?;
    channel.request_subsystem(true, "sftp").await.map_err(|error| error.to_string())?;
    let (incoming, outgoing) = tokio::io::split(channel.into_stream());
    let session = RawSftpSession::new(tokio::io::join(BoundedPackets::new(incoming), outgoing));
    session.init().await.map_err(|error| format!("it offers no SFTP: {error}"))?;
    Ok((connection, session))
}

fn is_missing(error: &Error) -> bool {
    matches!(error, Error::Status(status) if status.status_code == StatusCode::NoSuchFile)
}

/// Whether a folder entry is a file. Some servers reveal that only in the entry's listing line.
fn is_file(entry: &File) -> bool {
    let is_named = !entry.filename.contains('/') && ![TAKEN, REFUSED].contains(&entry.filename.as_str());
    let is_plain = match entry.attrs.permissions {
        Some(_) => entry.attrs.file_type().is_file(),
        None => !entry.longname.starts_with(['d', 'l']),
    };
    is_named && is_plain
}

fn mark(attributes: &FileAttributes) -> Mark {
    (attributes.size.unwrap_or(0), i64::from(attributes.mtime.unwrap_or(0)) * 1_000)
}

/// Runs work with a timeout.
async fn patiently<T>(work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    tokio::time::timeout(TIMEOUT, work).await.unwrap_or(Err(Error::Timeout))
}

impl Sftp {
    pub async fn open(settings: &Settings, server: &Server) -> Result<Self, FolderError> {
        let (connection, session) = in_time(server, connect(server)).await?;
        let of = |folder: &str| folder.trim_end_matches('/').to_owned();
        let (folder, out) = (of(&settings.folder), settings.out.as_deref().map(of));
        let sftp = Self { host: server.host.clone(), folder, out, session, _connection: connection };
        for below in [TAKEN, REFUSED].map(|name| sftp.below(name)) {
            if !sftp.is_there(&below).await? {
                let made = sftp.session.mkdir(&below, FileAttributes::empty()).await;
                made.map_err(|error| sftp.failed(if is_missing(&error) { &settings.folder } else { &below }, &error))?;
            }
        }
        Ok(sftp)
    }

    fn below(&self, path: &str) -> String {
        format!("{}/{path}", self.folder)
    }

    fn failed(&self, path: &str, error: &Error) -> FolderError {
        let why = if is_missing(error) { "there is no such file or folder".to_owned() } else { error.to_string() };
        FolderError(format!("{}: {path}: {why}", self.host))
    }

    async fn is_there(&self, path: &str) -> Result<bool, FolderError> {
        match self.session.lstat(path).await {
            Ok(_) => Ok(true),
            Err(error) if is_missing(&error) => Ok(false),
            Err(error) => Err(self.failed(path, &error)),
        }
    }

    pub async fn check_out(&self) -> Result<(), FolderError> {
        let out = format!("{}/", self.out.as_deref().unwrap_or_default());
        self.session.stat(out.as_str()).await.map(drop).map_err(|error| self.failed(&out, &error))
    }

    pub async fn list(&self) -> Result<BTreeMap<String, Mark>, FolderError> {
        patiently(self.entries()).await.map_err(|error| self.failed(&self.folder, &error))
    }

    async fn entries(&self) -> Result<BTreeMap<String, Mark>, Error> {
        let handle = self.session.opendir(&self.folder).await?.handle;
        let mut files = BTreeMap::new();
        while files.len() < MAX_FILES {
            match self.session.readdir(&handle).await {
                Ok(some) => {
                    let some = some.files.into_iter().filter(is_file);
                    files.extend(some.map(|entry| (entry.filename, mark(&entry.attrs))));
                }
                Err(Error::Status(status)) if status.status_code == StatusCode::Eof => break,
                Err(error) => return Err(error),
            }
        }
        self.session.close(handle).await?;
        Ok(files)
    }

    pub async fn read(&self, path: &str) -> Result<Option<Vec<u8>>, FolderError> {
        let path = self.below(path);
        match patiently(self.content(&path)).await {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if is_missing(&error) => Ok(None),
            Err(error) => Err(self.failed(&path, &error)),
        }
    }

    async fn content(&self, path: &str) -> Result<Vec<u8>, Error> {
        let handle = self.session.open(path, OpenFlags::READ, FileAttributes::empty()).await?.handle;
        let mut bytes = Vec::new();
        while bytes.len() as u64 <= MAX_BYTES {
            match self.session.read(&handle, bytes.len() as u64, CHUNK).await {
                Ok(part) if part.data.is_empty() => break,
                Ok(part) => bytes.extend(part.data),
                Err(Error::Status(status)) if status.status_code == StatusCode::Eof => break,
                Err(error) => return Err(error),
            }
        }
        self.session.close(handle).await?;
        Ok(bytes)
    }

    pub async fn rename(&self, from: &str, to: &str) -> Result<bool, FolderError> {
        let (from, to) = (self.below(from), self.below(to));
        if self.is_there(&to).await? {
            return Ok(true);
        }
        if !self.is_there(&from).await? {
            return Ok(false);
        }
        self.session.rename(from.as_str(), to).await.map_err(|error| self.failed(&from, &error))?;
        Ok(true)
    }

    pub async fn note(&self, path: &str, text: &str) -> Result<(), FolderError> {
        self.write(&self.below(path), text).await
    }

    pub async fn give(&self, name: &str, text: &str) -> Result<(), FolderError> {
        match &self.out {
            Some(out) => self.write(&format!("{out}/{name}"), text).await,
            None => Err(super::nowhere()),
        }
    }

    async fn write(&self, path: &str, text: &str) -> Result<(), FolderError> {
        patiently(self.put(path, text)).await.map_err(|error| self.failed(path, &error))
    }

    async fn put(&self, path: &str, text: &str) -> Result<(), Error> {
        let (folder, name) = path.rsplit_once('/').unwrap_or((".", path));
        let partial = format!("{folder}/.{name}.writing");
        let flags = OpenFlags::CREATE | OpenFlags::TRUNCATE | OpenFlags::WRITE;
        let handle = self.session.open(partial.as_str(), flags, FileAttributes::empty()).await?.handle;
        let mut written = 0;
        for part in text.as_bytes().chunks(CHUNK as usize) {
            self.session.write(&handle, written, part.to_vec()).await?;
            written += part.len() as u64;
        }
        self.session.close(handle).await?;
        if let Err(error) = self.session.rename(partial.as_str(), path).await {
            // Most servers rename over no other file.
            if self.session.remove(path).await.is_err() {
                return Err(error);
            }
            self.session.rename(partial, path).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use russh::server;
    use tokio::net::TcpListener;

    use super::*;

    /// Made for this test, because generating an RSA key takes an unoptimised build very long.
    const RSA_KEY: &str = include_str!("test-rsa.key");

    /// A server that lets nobody in.
    struct NoAccounts;

    impl server::Handler for NoAccounts {
        type Error = russh::Error;
    }

    /// The failure to sign in at a server whose only host key is RSA, with this hash; `None`: SHA-1. `secret`: `key` or `password`.
    async fn failure(hash: Option<HashAlg>, secret: &str) -> String {
        let key = decode_secret_key(RSA_KEY, None).unwrap();
        let host_keys = vec![key.public_key().fingerprint(HashAlg::Sha256).to_string()];
        let preferred = Preferred { key: vec![Algorithm::Rsa { hash }].into(), ..Preferred::DEFAULT };
        let mut config = server::Config::default();
        (config.keys, config.preferred, config.auth_rejection_time) = (vec![key], preferred, Duration::ZERO);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            let (stream, _) = listener.accept().await?;
            server::run_stream(Arc::new(config), stream, NoAccounts).await?.await
        });
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), RSA_KEY).unwrap();
        let settings = serde_json::json!({
            "host": "127.0.0.1", "port": port, "user": "shop", "host_keys": host_keys, secret: file.path(),
        });
        connect(&serde_json::from_value(settings).unwrap()).await.err().unwrap()
    }

    /// A server that takes a password only at a prompt.
    struct Prompts;

    impl server::Handler for Prompts {
        type Error = russh::Error;

        async fn auth_keyboard_interactive<'a>(
            &'a mut self,
            _: &str,
            _: &str,
            response: Option<server::Response<'a>>,
        ) -> Result<server::Auth, russh::Error> {
            let prompts = vec![("Password: ".into(), false)].into();
            Ok(match response.map(|mut replies| replies.next()) {
                Some(Some(reply)) if reply == "right" => server::Auth::Accept,
                _ => server::Auth::Partial { name: "".into(), instructions: "".into(), prompts },
            })
        }
    }

    /// Starts [`Prompts`] with an Ed25519 and an RSA host key. The settings name only the latter.
    async fn with_two_keys(password: &str) -> Server {
        let rsa = decode_secret_key(RSA_KEY, None).unwrap();
        let host_keys = vec![rsa.public_key().fingerprint(HashAlg::Sha256).to_string()];
        let keys = vec![russh::keys::ssh_key::private::Ed25519Keypair::from_seed(&[7; 32]).into(), rsa];
        let methods = [MethodKind::KeyboardInteractive].as_slice().into();
        let mut config = server::Config::default();
        (config.keys, config.methods, config.auth_rejection_time) = (keys, methods, Duration::ZERO);
        let (config, listener) = (Arc::new(config), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let config = Arc::clone(&config);
                tokio::spawn(async move { server::run_stream(config, stream, Prompts).await?.await });
            }
        });
        let (host, user, secret) = ("127.0.0.1".into(), "shop".into(), Some(Secret::Password(password.into())));
        Server { host, port, user, host_keys, key: None, password: None, secret }
    }

    #[tokio::test]
    async fn any_one_of_a_servers_keys_may_be_named() {
        let server = with_two_keys("wrong").await;
        assert_eq!(connect(&server).await.err().unwrap(), "it does not let shop in with this password");
        assert_eq!(unknown_keys(&server).await, Ok(Vec::new()));
        let shown = unknown_keys(&Server { host_keys: Vec::new(), ..server.clone() }).await.unwrap();
        assert_eq!(shown.iter().map(|(algorithm, _)| algorithm).collect::<Vec<_>>(), ["Ed25519", "RSA"]);
        assert_eq!(shown[1].1, server.host_keys[0]);
    }

    #[tokio::test]
    async fn a_password_answers_a_prompt() {
        let server = with_two_keys("right").await;
        let mut connection = greet(&server, &server.fingerprints().unwrap()).await.unwrap().unwrap();
        assert_eq!(sign_in(&mut connection, &server).await, Ok(()));
    }

    #[tokio::test]
    async fn rsa_serves_for_host_keys_only_and_never_with_sha_1() {
        let past_the_host_key = "it does not let shop in";
        for (hash, secret, expected) in [
            (Some(HashAlg::Sha512), "password", past_the_host_key),
            (Some(HashAlg::Sha256), "password", past_the_host_key),
            (None, "password", "No common Key algorithm"),
            (Some(HashAlg::Sha512), "key", "is an RSA key"),
        ] {
            let failure = failure(hash, secret).await;
            assert!(failure.contains(expected), "{hash:?}, {secret}: {failure}");
        }
    }
}

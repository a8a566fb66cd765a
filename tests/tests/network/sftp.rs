//! A partner's SFTP server on this machine: one account, which sees one folder.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use russh::keys::key::safe_rng;
use russh::keys::ssh_key::LineEnding;
use russh::keys::{Algorithm, HashAlg, PrivateKey, PublicKey};
use russh::server::{Auth, ChannelOpenHandle, Config, Msg, Session, VerifiedPublicKey, run_stream};
use russh::{Channel, ChannelId};
use russh_sftp::protocol::{
    Attrs, Data, File, FileAttributes, Handle, Name, OpenFlags, SftpHandle, Status, StatusCode,
};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

const USER: &str = "exampleshop";
/// Entries of a folder in one answer.
const SOME: usize = 2;

/// The server, which stops when this value is dropped.
pub struct Server {
    port: u16,
    host_key: String,
    /// File of the account's private key.
    key: PathBuf,
    asked: Arc<AtomicU32>,
    task: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Server {
    /// Offers a folder. The account's key is written to `keys`.
    pub async fn start(folder: &Path, keys: &Path) -> Self {
        let new_key = || PrivateKey::random(&mut safe_rng(), Algorithm::Ed25519).unwrap();
        let (own, account) = (new_key(), new_key());
        let key = keys.join("partner.key");
        account.write_openssh_file(&key, LineEnding::LF).unwrap();
        let host_key = own.public_key().fingerprint(HashAlg::Sha256).to_string();
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut config = Config::default();
        (config.keys, config.auth_rejection_time) = (vec![own], Duration::ZERO);
        let (config, asked) = (Arc::new(config), Arc::new(AtomicU32::new(0)));
        let of = Account {
            folder: folder.to_owned(),
            key: account.public_key().clone(),
            asked: Arc::clone(&asked),
            channels: HashMap::new(),
        };
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (config, account) = (Arc::clone(&config), of.another());
                tokio::spawn(async move {
                    // A client that goes away is no failure.
                    if let Ok(session) = run_stream(config, stream, account).await {
                        let _ = session.await;
                    }
                });
            }
        });
        Self { port, host_key, key, asked, task }
    }

    /// `[partners.NAME.sftp]` of the desk's settings.
    pub fn settings(&self, partner: &str) -> String {
        let Self { port, host_key, key, .. } = self;
        format!(
            "[partners.{partner}.sftp]\nhost = \"127.0.0.1\"\nport = {port}\nuser = {USER:?}\nhost_keys = [{host_key:?}]\nkey = {key:?}\n"
        )
    }

    /// Fingerprint of its key.
    pub fn host_key(&self) -> &str {
        &self.host_key
    }

    /// Number of sign-in attempts.
    pub fn asked(&self) -> u32 {
        self.asked.load(Ordering::Relaxed)
    }
}

struct Account {
    folder: PathBuf,
    key: PublicKey,
    asked: Arc<AtomicU32>,
    channels: HashMap<ChannelId, Channel<Msg>>,
}

impl Account {
    /// The same account for another connection.
    fn another(&self) -> Self {
        let (folder, key) = (self.folder.clone(), self.key.clone());
        Self { folder, key, asked: Arc::clone(&self.asked), channels: HashMap::new() }
    }
}

impl russh::server::Handler for Account {
    type Error = russh::Error;

    async fn auth_publickey(&mut self, user: &str, shown: VerifiedPublicKey<'_>) -> Result<Auth, russh::Error> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        let is_known = user == USER && shown.public_key.key_data() == self.key.key_data();
        Ok(if is_known { Auth::Accept } else { Auth::reject() })
    }

    async fn channel_open_session(
        &mut self,
        channel: Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), russh::Error> {
        self.channels.insert(channel.id(), channel);
        reply.accept().await;
        Ok(())
    }

    async fn subsystem_request(
        &mut self,
        id: ChannelId,
        name: &str,
        session: &mut Session,
    ) -> Result<(), russh::Error> {
        match self.channels.remove(&id).filter(|_| name == "sftp") {
            Some(channel) => {
                session.channel_success(id)?;
                russh_sftp::server::run(channel.into_stream(), Folder::of(&self.folder)).await;
            }
            None => session.channel_failure(id)?,
        }
        Ok(())
    }
}

/// The folder, for one connection.
struct Folder {
    root: PathBuf,
    drawn: u32,
    files: HashMap<SftpHandle, std::fs::File>,
    folders: HashMap<SftpHandle, Vec<File>>,
}

fn code(error: &std::io::Error) -> StatusCode {
    match error.kind() {
        ErrorKind::NotFound => StatusCode::NoSuchFile,
        ErrorKind::PermissionDenied => StatusCode::PermissionDenied,
        _ => StatusCode::Failure,
    }
}

fn done(id: u32, done: std::io::Result<()>) -> Result<Status, StatusCode> {
    done.map_err(|error| code(&error))?;
    Ok(Status { id, status_code: StatusCode::Ok, error_message: String::new(), language_tag: String::new() })
}

impl Folder {
    fn of(root: &Path) -> Self {
        Self { root: root.to_owned(), drawn: 0, files: HashMap::new(), folders: HashMap::new() }
    }

    fn at(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    fn draw(&mut self) -> SftpHandle {
        self.drawn += 1;
        self.drawn.to_string().into()
    }
}

impl russh_sftp::server::Handler for Folder {
    type Error = StatusCode;

    fn unimplemented(&self) -> StatusCode {
        StatusCode::OpUnsupported
    }

    async fn open(&mut self, id: u32, path: String, flags: OpenFlags, _: FileAttributes) -> Result<Handle, StatusCode> {
        let file = std::fs::OpenOptions::from(flags).open(self.at(&path)).map_err(|error| code(&error))?;
        let handle = self.draw();
        self.files.insert(handle.clone(), file);
        Ok(Handle { id, handle })
    }

    async fn close(&mut self, id: u32, handle: SftpHandle) -> Result<Status, StatusCode> {
        let is_known = self.files.remove(&handle).is_some() || self.folders.remove(&handle).is_some();
        if is_known { done(id, Ok(())) } else { Err(StatusCode::Failure) }
    }

    async fn read(&mut self, id: u32, handle: SftpHandle, offset: u64, len: u32) -> Result<Data, StatusCode> {
        let file = self.files.get(&handle).ok_or(StatusCode::Failure)?;
        let mut data = vec![0; len as usize];
        let count = file.read_at(&mut data, offset).map_err(|error| code(&error))?;
        data.truncate(count);
        if data.is_empty() { Err(StatusCode::Eof) } else { Ok(Data { id, data }) }
    }

    async fn write(&mut self, id: u32, handle: SftpHandle, offset: u64, data: Vec<u8>) -> Result<Status, StatusCode> {
        let file = self.files.get(&handle).ok_or(StatusCode::Failure)?;
        done(id, file.write_all_at(&data, offset))
    }

    async fn lstat(&mut self, id: u32, path: String) -> Result<Attrs, StatusCode> {
        let about = std::fs::symlink_metadata(self.at(&path)).map_err(|error| code(&error))?;
        Ok(Attrs { id, attrs: FileAttributes::from(&about) })
    }

    async fn opendir(&mut self, id: u32, path: String) -> Result<Handle, StatusCode> {
        let all = std::fs::read_dir(self.at(&path)).map_err(|error| code(&error))?.flatten();
        let file = |entry: std::fs::DirEntry| {
            let about = entry.metadata().ok()?;
            Some(File::new(entry.file_name().into_string().ok()?, FileAttributes::from(&about)))
        };
        let (files, handle) = (all.filter_map(file).collect(), self.draw());
        self.folders.insert(handle.clone(), files);
        Ok(Handle { id, handle })
    }

    async fn readdir(&mut self, id: u32, handle: SftpHandle) -> Result<Name, StatusCode> {
        let left = self.folders.get_mut(&handle).ok_or(StatusCode::Failure)?;
        let files: Vec<File> = left.drain(..left.len().min(SOME)).collect();
        if files.is_empty() { Err(StatusCode::Eof) } else { Ok(Name { id, files }) }
    }

    async fn remove(&mut self, id: u32, path: String) -> Result<Status, StatusCode> {
        done(id, std::fs::remove_file(self.at(&path)))
    }

    async fn mkdir(&mut self, id: u32, path: String, _: FileAttributes) -> Result<Status, StatusCode> {
        done(id, std::fs::create_dir(self.at(&path)))
    }

    /// In version 3 of the protocol, a rename never overwrites a file.
    async fn rename(&mut self, id: u32, from: String, to: String) -> Result<Status, StatusCode> {
        let (from, to) = (self.at(&from), self.at(&to));
        if to.exists() { Err(StatusCode::Failure) } else { done(id, std::fs::rename(from, to)) }
    }
}

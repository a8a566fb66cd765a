//! One service in a process of its own: started, watched until it serves, killed, started again.
//!
//! No child process outlives its parent. A child is killed when its handle is dropped. If the parent itself is killed, the system kills the
//! child with a signal ([`crate::service::service_main`]).

use std::fs::OpenOptions;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use stockmesh_service::client::Dialer;
use stockmesh_service::tls::Security;
use stockmesh_types::PrincipalKind;
use tokio::process::{Child, Command};
use tokio::sync::oneshot;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::log;
use crate::service::{PARENT, SERVICE_ARGUMENT};

/// Lines of a log that an error shows.
const TAIL_LINES: usize = 15;
/// Bytes at the end of a log that are searched for those lines.
const TAIL_BYTES: u64 = 16 * 1024;

/// Kind of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceKind {
    /// A coordinator replica.
    Coordinator,
    /// A process of nodes.
    Node,
    /// Finance.
    Finance,
    /// A desk.
    Desk,
}

impl ServiceKind {
    /// Order of a clean stop: a service stops before those that it sends its work to.
    pub const STOP_ORDER: [Self; 4] = [Self::Desk, Self::Node, Self::Finance, Self::Coordinator];

    /// The word after `service`.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Coordinator => "coordinator",
            Self::Node => "node",
            Self::Finance => "finance",
            Self::Desk => "desk",
        }
    }

    /// A dialer that refuses a peer of another kind. All services of a machine have certificates for its host.
    #[must_use]
    pub fn dialer(self, security: &Security) -> Dialer {
        let kind = match self {
            Self::Coordinator => PrincipalKind::Coordinator,
            Self::Node => PrincipalKind::Node,
            Self::Finance => PrincipalKind::Finance,
            Self::Desk => PrincipalKind::Desk,
        };
        Dialer::of(kind, security)
    }
}

/// Errors of a service process.
#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    /// The process can't be started.
    #[error("{name} can't be started from {program}: {source}")]
    Spawn {
        /// Process.
        name: String,
        /// Program.
        program: PathBuf,
        /// Error of the system.
        source: std::io::Error,
    },
    /// Its log can't be written, or it can't be waited for.
    #[error("{name}: {source}")]
    Io {
        /// Process.
        name: String,
        /// Error of the system.
        source: std::io::Error,
    },
    /// The process ended before it served.
    #[error("{name} ended ({status}) before it served. The end of its log, {log}:\n{tail}")]
    Ended {
        /// Process.
        name: String,
        /// Exit status.
        status: ExitStatus,
        /// Log file.
        log: PathBuf,
        /// Its last lines.
        tail: String,
    },
    /// The process does not serve.
    #[error("{name} did not serve within {seconds} s ({last}). The end of its log, {log}:\n{tail}")]
    NotReady {
        /// Process.
        name: String,
        /// Deadline.
        seconds: u64,
        /// Last answer of its health service.
        last: String,
        /// Log file.
        log: PathBuf,
        /// Its last lines.
        tail: String,
    },
    /// Its address can't be dialled.
    #[error(transparent)]
    Dial(#[from] stockmesh_service::client::DialError),
}

/// Description of a service's process.
pub struct ProcessSpec {
    /// Name of the process and of its log.
    pub name: String,
    /// Service.
    pub kind: ServiceKind,
    /// Address that it listens on.
    pub address: String,
    /// Nodes that it hosts.
    pub nodes: Vec<String>,
    /// Its settings file.
    pub config: PathBuf,
}

/// One service.
pub struct ServiceProcess {
    name: String,
    kind: ServiceKind,
    address: String,
    nodes: Vec<String>,
    program: PathBuf,
    config: PathBuf,
    log: PathBuf,
    log_filter: String,
    dialer: Dialer,
    is_supervised: bool,
    child: Option<Child>,
    /// Closes when all output of a supervised process is in its log.
    logged: Option<oneshot::Receiver<()>>,
}

impl ServiceProcess {
    /// Prepares a process; [`Self::spawn`] starts it.
    ///
    /// # Errors
    /// [`ProcessError::Io`] when the log can't be created.
    pub fn new(
        spec: ProcessSpec,
        program: &Path,
        dir: &Path,
        log_filter: &str,
        security: Security,
    ) -> Result<Self, ProcessError> {
        let ProcessSpec { name, kind, address, nodes, config } = spec;
        let logs = dir.join("logs");
        std::fs::create_dir_all(&logs).map_err(|source| ProcessError::Io { name: name.clone(), source })?;
        Ok(Self {
            log: logs.join(format!("{name}.log")),
            name,
            kind,
            address,
            nodes,
            program: program.to_owned(),
            config,
            log_filter: log_filter.to_owned(),
            dialer: kind.dialer(&security),
            is_supervised: false,
            child: None,
            logged: None,
        })
    }

    /// Prepares it for a long run: its log is bounded, and Ctrl-C reaches only the parent, which stops services in order.
    #[must_use]
    pub fn supervised(self) -> Self {
        Self { is_supervised: true, ..self }
    }

    /// Name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Kind of the service.
    #[must_use]
    pub fn kind(&self) -> ServiceKind {
        self.kind
    }

    /// Address that it listens on.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Nodes that it hosts.
    #[must_use]
    pub fn nodes(&self) -> &[String] {
        &self.nodes
    }

    /// Its log.
    #[must_use]
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// Its process id, while it runs.
    #[must_use]
    pub fn id(&self) -> Option<u32> {
        self.child.as_ref().and_then(Child::id)
    }

    /// Starts the process, appending to its log.
    ///
    /// # Errors
    /// [`ProcessError::Spawn`], [`ProcessError::Io`].
    pub fn spawn(&mut self) -> Result<(), ProcessError> {
        let io = |source| ProcessError::Io { name: self.name.clone(), source };
        let mut command = Command::new(&self.program);
        let output = if self.is_supervised {
            let ((reader, writer), (done, logged)) = (std::io::pipe().map_err(io)?, oneshot::channel::<()>());
            let file = self.log.clone();
            let copy = move || {
                log::copy(reader, &file, log::MAX_BYTES);
                drop(done);
            };
            std::thread::Builder::new().spawn(copy).map_err(io)?;
            self.logged = Some(logged);
            command.arg0("stockmesh").process_group(0).env(PARENT, std::process::id().to_string());
            // Huge pages would double the memory of a small business.
            command.env("MIMALLOC_ALLOW_THP", "0");
            OwnedFd::from(writer)
        } else {
            OwnedFd::from(OpenOptions::new().create(true).append(true).open(&self.log).map_err(io)?)
        };
        let child = command
            .arg(SERVICE_ARGUMENT)
            .arg(self.kind.word())
            .arg("serve")
            .arg("--config")
            .arg(&self.config)
            .env("RUST_LOG", &self.log_filter)
            .env("NO_COLOR", "1")
            .stdin(Stdio::null())
            .stdout(Stdio::from(output.try_clone().map_err(io)?))
            .stderr(Stdio::from(output))
            .kill_on_drop(true)
            .spawn()
            .map_err(|source| ProcessError::Spawn { name: self.name.clone(), program: self.program.clone(), source })?;
        self.child = Some(child);
        Ok(())
    }

    /// Waits until the process serves.
    ///
    /// # Errors
    /// [`ProcessError::Ended`], [`ProcessError::NotReady`], each with the end of the log.
    pub async fn ready(&mut self, within: Duration) -> Result<(), ProcessError> {
        let end = tokio::time::Instant::now() + within;
        let mut health = HealthClient::new(self.dialer.channel(&self.address)?);
        let mut last = String::from("no answer yet");
        while tokio::time::Instant::now() < end {
            if let Some(status) = self.try_wait()? {
                if let Some(logged) = self.logged.take() {
                    let _ = tokio::time::timeout(Duration::from_secs(1), logged).await;
                }
                let (name, log, tail) = (self.name.clone(), self.log.clone(), self.tail());
                self.child = None;
                return Err(ProcessError::Ended { name, status, log, tail });
            }
            let check = health.check(HealthCheckRequest { service: String::new() });
            match tokio::time::timeout(Duration::from_secs(2), check).await {
                Ok(Ok(answer)) if answer.get_ref().status() == ServingStatus::Serving => return Ok(()),
                Ok(Ok(answer)) => last = format!("health: {}", answer.get_ref().status().as_str_name()),
                Ok(Err(status)) => last = status.message().to_owned(),
                Err(_) => "health did not answer within 2 s".clone_into(&mut last),
            }
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
        let (name, log, tail) = (self.name.clone(), self.log.clone(), self.tail());
        Err(ProcessError::NotReady { name, seconds: within.as_secs(), last, log, tail })
    }

    /// Waits until the process ends by itself.
    ///
    /// # Errors
    /// [`ProcessError::Io`], also if it was not started.
    pub async fn ended(&mut self) -> Result<ExitStatus, ProcessError> {
        let ended = match &mut self.child {
            Some(child) => child.wait().await,
            None => Err(std::io::ErrorKind::NotFound.into()),
        };
        ended.map_err(|source| ProcessError::Io { name: self.name.clone(), source })
    }

    /// Sends `kill -9`, and waits until the process is gone.
    ///
    /// # Errors
    /// [`ProcessError::Io`].
    pub async fn kill(&mut self) -> Result<(), ProcessError> {
        if let Some(mut child) = self.child.take() {
            child.kill().await.map_err(|source| ProcessError::Io { name: self.name.clone(), source })?;
        }
        Ok(())
    }

    /// Sends SIGTERM, then `kill -9` after the time limit.
    ///
    /// # Errors
    /// [`ProcessError::Io`].
    pub async fn stop(&mut self, within: Duration) -> Result<(), ProcessError> {
        self.signal(Signal::SIGTERM)?;
        if let Some(child) = &mut self.child {
            let io = |source| ProcessError::Io { name: self.name.clone(), source };
            match tokio::time::timeout(within, child.wait()).await {
                Ok(ended) => {
                    ended.map_err(io)?;
                }
                Err(_) => {
                    tracing::warn!(
                        process = self.name,
                        "did not end after SIGTERM within {} s: killed",
                        within.as_secs()
                    );
                    child.kill().await.map_err(io)?;
                }
            }
        }
        self.child = None;
        Ok(())
    }

    /// Sends a signal. SIGSTOP pauses the process, and SIGCONT resumes it.
    ///
    /// # Errors
    /// [`ProcessError::Io`].
    pub fn signal(&self, signal: Signal) -> Result<(), ProcessError> {
        let Some(id) = self.id().and_then(|id| i32::try_from(id).ok()) else { return Ok(()) };
        match kill(Pid::from_raw(id), signal) {
            Ok(()) | Err(nix::errno::Errno::ESRCH) => Ok(()),
            Err(errno) => Err(ProcessError::Io { name: self.name.clone(), source: errno.into() }),
        }
    }

    /// The end of the log, if the process ended without being killed or stopped.
    pub fn died_by_itself(&mut self) -> Option<String> {
        let status = self.try_wait().ok().flatten()?;
        Some(format!("{} ended by itself ({status}); the end of {}:\n{}", self.name, self.log.display(), self.tail()))
    }

    fn try_wait(&mut self) -> Result<Option<ExitStatus>, ProcessError> {
        match &mut self.child {
            Some(child) => child.try_wait().map_err(|source| ProcessError::Io { name: self.name.clone(), source }),
            None => Ok(None),
        }
    }

    /// The last lines of its log.
    #[must_use]
    pub fn tail(&self) -> String {
        use std::io::{Read, Seek, SeekFrom};
        let mut bytes = Vec::new();
        let read = std::fs::File::open(&self.log).and_then(|mut file| {
            let length = file.metadata()?.len();
            file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES)))?;
            file.read_to_end(&mut bytes)
        });
        if let Err(error) = read {
            return format!("  (the log can't be read: {error})");
        }
        let text = String::from_utf8_lossy(&bytes);
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(TAIL_LINES)..]
            .iter()
            .map(|line| format!("  {line}"))
            .collect::<Vec<_>>()
            .join("\n")
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_service::server::{self, ServerOptions};
    use tonic::service::Routes;

    use super::*;
    use crate::certificates::{Certificates, files, principal};

    #[tokio::test]
    async fn a_node_on_the_port_of_a_coordinator_is_not_taken_for_it() {
        let dir = tempfile::tempdir().unwrap();
        let certificates = Certificates::open(dir.path(), "Test").unwrap();
        certificates.ensure("york", &[principal(PrincipalKind::Node, "york")], &[]).unwrap();
        let security = Security::load(&files(dir.path(), "york"), false).unwrap();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let listen = listener.local_addr().unwrap();
        let options = ServerOptions::new(listen, security.clone());
        tokio::spawn(server::serve(options, listener, Routes::default(), &[], std::future::pending()));

        let (name, kind, address) = ("coordinator-1".to_owned(), ServiceKind::Coordinator, listen.to_string());
        let spec = ProcessSpec { name, kind, address, nodes: Vec::new(), config: PathBuf::new() };
        let process = ServiceProcess::new(spec, Path::new(""), dir.path(), "", security).unwrap();
        let mut health = HealthClient::new(process.dialer.channel(&process.address).unwrap());
        let refusal = format!("{:?}", health.check(HealthCheckRequest::default()).await.unwrap_err());
        assert!(refusal.contains("the certificate there says node/york"), "{refusal}");
    }
}

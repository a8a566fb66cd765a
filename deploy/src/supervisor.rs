//! Keeps the processes of one machine running: writes their files, starts them, and starts a dead one again.
//!
//! Each process has a task that sleeps until the process ends, so nothing is polled while all serve.
//!
//! Must not know: the business, or the origin of settings and certificates.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::Context as _;
use futures::future::join_all;
use stockmesh_office_proto::v1::{ProcessHealth, ProcessState};
use stockmesh_service::Security;
use stockmesh_service::clock::now_ms;
use tokio::process::Command;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::folder::{self, Folder};
use crate::process::{ProcessError, ProcessSpec, ServiceKind, ServiceProcess};
use crate::service::SERVICE_ARGUMENT;
use crate::settings::ProcessSettings;
use crate::tell;

/// A start that takes longer counts as failed. The process is left to finish it, as it may be recovering a large store.
const START_WITHIN: Duration = Duration::from_secs(120);
const STOP_WITHIN: Duration = Duration::from_secs(20);
/// Delay before a restart. It doubles with each failure, and is reset by a run longer than [`MAX_DELAY`].
const MIN_DELAY: Duration = Duration::from_millis(500);
const MAX_DELAY: Duration = Duration::from_secs(60);
const HEADER: &str = "# Generated at each start and change. Put your own settings into a file in ../settings/.\n";

/// Health of the processes, by name.
pub type Health = BTreeMap<String, ProcessHealth>;
/// Outcome of a process's first start: it serves, or why not.
type Started = Result<(), String>;

/// The processes of a folder.
pub struct Supervisor {
    folder: Folder,
    program: PathBuf,
    security: Security,
    health: watch::Sender<Health>,
    running: BTreeMap<String, Running>,
}

struct Running {
    settings: ProcessSettings,
    /// Dropping it stops the process.
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Supervisor {
    /// Creates a supervisor that starts `program service KIND`, and asks for health with `security`.
    #[must_use]
    pub fn new(folder: Folder, program: PathBuf, security: Security) -> Self {
        Self { folder, program, security, health: watch::Sender::new(Health::new()), running: BTreeMap::new() }
    }

    /// Follows the health of the processes.
    #[must_use]
    pub fn health(&self) -> watch::Receiver<Health> {
        self.health.subscribe()
    }

    /// Whether a process is supervised with exactly these settings.
    #[must_use]
    pub fn runs(&self, settings: &ProcessSettings) -> bool {
        self.running.get(&settings.name).is_some_and(|running| running.settings == *settings)
    }

    /// Has the service check settings and certificates, without a change to what runs. Returns its objection, if it has one.
    ///
    /// # Errors
    /// The check can't be run.
    pub async fn objection(&self, settings: &ProcessSettings) -> anyhow::Result<Option<String>> {
        let candidate = self.folder.config(&settings.name).with_extension("new");
        folder::write(&candidate, &toml::to_string(&settings.table)?)?;
        let output = Command::new(&self.program)
            .args([SERVICE_ARGUMENT, settings.kind.word(), "serve", "--check", "--config"])
            .arg(&candidate)
            .env("NO_COLOR", "1")
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output()
            .await
            .with_context(|| format!("{} can't be started", self.program.display()))?;
        std::fs::remove_file(&candidate)?;
        let said = String::from_utf8_lossy(&output.stderr).replace(&format!("{}: ", candidate.display()), "");
        let said = said.trim().trim_start_matches("error: ");
        Ok((!output.status.success()).then(|| format!("{} refuses its settings: {said}", settings.name)))
    }

    /// Starts processes side by side, and waits until each serves or has failed once. Returns whether all serve.
    ///
    /// # Errors
    /// Their files can't be written.
    pub async fn start_all(&mut self, processes: &[ProcessSettings]) -> anyhow::Result<bool> {
        let mut starts = Vec::new();
        for settings in processes {
            starts.push(self.start(settings).await?);
        }
        Ok(join_all(starts).await.iter().all(|started| matches!(started, Ok(Ok(())))))
    }

    /// Starts or restarts a process unless it has these settings already, and waits until it serves.
    ///
    /// # Errors
    /// It does not serve. It stays supervised, so it is tried again.
    pub async fn run(&mut self, settings: &ProcessSettings) -> anyhow::Result<()> {
        if self.runs(settings) {
            return Ok(());
        }
        let started = self.start(settings).await?.await?;
        started.map_err(|failure| anyhow::anyhow!("{} did not start: {failure}", settings.name))
    }

    async fn start(&mut self, settings: &ProcessSettings) -> anyhow::Result<oneshot::Receiver<Started>> {
        let ProcessSettings { name, kind, address, table, secrets, .. } = settings;
        // The files come first: if the disk is full, the old process keeps running.
        for (file, secret) in secrets {
            folder::write(file, secret)?;
        }
        let config = self.folder.config(name);
        folder::write(&config, &format!("{HEADER}{}", toml::to_string(table)?))?;
        let spec = ProcessSpec { name: name.clone(), kind: *kind, address: address.clone(), nodes: Vec::new(), config };
        let filter = std::env::var("RUST_LOG").unwrap_or_else(|_| "info".to_owned());
        let process = ServiceProcess::new(spec, &self.program, self.folder.root(), &filter, self.security.clone())?;
        if let Some(old) = self.running.remove(name) {
            for file in old.settings.secrets.keys().filter(|file| !secrets.contains_key(*file)) {
                // A secret that stays behind is never read.
                let _ = std::fs::remove_file(file);
            }
            old.end().await;
        }
        let ((stop, stopped), (first, started)) = (oneshot::channel(), oneshot::channel());
        let keeper = Keeper { process: process.supervised(), health: self.health.clone(), first: Some(first) };
        let task = tokio::spawn(keeper.run(stopped));
        self.running.insert(name.clone(), Running { settings: settings.clone(), stop, task });
        Ok(started)
    }

    /// Stops every process but those named in `kept`: first those that take work in, last the coordinator.
    pub async fn stop_except(&mut self, kept: &[ProcessSettings]) {
        let is_kept = |name: &String| kept.iter().any(|settings| settings.name == *name);
        for kind in ServiceKind::STOP_ORDER {
            let ending = self.running.extract_if(.., |name, running| running.settings.kind == kind && !is_kept(name));
            let ending: Vec<Running> = ending.map(|(_, running)| running).collect();
            join_all(ending.into_iter().map(Running::end)).await;
        }
        self.health.send_modify(|health| health.retain(|name, _| is_kept(name)));
    }
}

impl Running {
    async fn end(self) {
        drop(self.stop);
        // A task that panicked has dropped its process, which kills it.
        let _ = self.task.await;
    }
}

/// The task of one process.
struct Keeper {
    process: ServiceProcess,
    health: watch::Sender<Health>,
    first: Option<oneshot::Sender<Started>>,
}

impl Keeper {
    async fn run(mut self, stopped: oneshot::Receiver<()>) {
        tokio::select! {
            () = self.keep_running() => {}
            _ = stopped => {}
        }
        if let Err(error) = self.process.stop(STOP_WITHIN).await {
            tell(error);
        }
    }

    async fn keep_running(&mut self) {
        let mut delay = MIN_DELAY;
        loop {
            let began = Instant::now();
            let failure = self.run_once().await.unwrap_or_else(|error| error.to_string());
            if began.elapsed() > MAX_DELAY {
                delay = MIN_DELAY;
            }
            self.report(ProcessState::Down, Some(&failure));
            let (name, log) = (self.process.name(), self.process.log().display());
            tell(format!("{name} stopped: {failure}. It starts again in {delay:?}. Its log is {log}"));
            self.answer(Err(failure));
            tokio::time::sleep(delay).await;
            delay = MAX_DELAY.min(delay * 2);
        }
    }

    /// Runs the process until it ends, and returns the cause.
    async fn run_once(&mut self) -> Result<String, ProcessError> {
        self.process.spawn()?;
        self.report(ProcessState::Starting, None);
        loop {
            match self.process.ready(START_WITHIN).await {
                Ok(()) => break,
                Err(ProcessError::NotReady { name, seconds, .. }) => {
                    tell(format!("{name} is still starting. Its log is {}", self.process.log().display()));
                    self.answer(Err(format!("it did not serve within {seconds} s")));
                }
                Err(ProcessError::Ended { status, tail, .. }) => {
                    return Ok(format!("{} ({status})", tail.lines().last().unwrap_or_default().trim()));
                }
                Err(error) => return Err(error),
            }
        }
        self.report(ProcessState::Running, None);
        if self.first.is_none() {
            tell(format!("{} is running again.", self.process.name()));
        }
        self.answer(Ok(()));
        Ok(self.process.ended().await?.to_string())
    }

    fn answer(&mut self, started: Started) {
        if let Some(first) = self.first.take() {
            // Nobody waits if the launcher is stopping.
            let _ = first.send(started);
        }
    }

    fn report(&self, state: ProcessState, failure: Option<&str>) {
        let process = &self.process;
        self.health.send_modify(|all| {
            let health = all.entry(process.name().to_owned()).or_default();
            process.name().clone_into(&mut health.name);
            process.address().clone_into(&mut health.address);
            health.state = state.into();
            health.pid = process.id().unwrap_or_default();
            if let Some(failure) = failure {
                health.failures = health.failures.saturating_add(1);
                health.failure_time_ms = now_ms();
                failure.clone_into(&mut health.failure);
            }
        });
    }
}

//! Shows progress while many seeds run, and lets a signal end the run early with its report.

use std::io::IsTerminal as _;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use super::run::Outcome;

/// How often a line is written where there is no terminal.
const EVERY: Duration = Duration::from_secs(60);
/// Exit status of an interrupted process, by shell convention.
const INTERRUPTED: i32 = 130;

/// A progress bar on a terminal, otherwise a line a minute. Uses standard error, because the report goes to standard output.
pub(super) struct Watch {
    bar: ProgressBar,
    /// Without a terminal: when the last line was written.
    said: Option<Instant>,
    began: Instant,
    /// Total seeds; `None`: as many as `time` allows.
    of: Option<u64>,
    time: Option<Duration>,
    ended: u64,
    failed: u64,
}

impl Watch {
    pub(super) fn new(seeds: &Range<u64>, time: Option<Duration>) -> Self {
        let of = time.is_none().then(|| seeds.end - seeds.start);
        let bar = of.map_or_else(ProgressBar::new_spinner, ProgressBar::new);
        let style = if of.is_some() { "{bar:30} {msg}, {eta} left" } else { "{spinner} {msg}" };
        // The template is a constant: it can't be wrong.
        bar.set_style(ProgressStyle::with_template(style).unwrap_or_else(|_| ProgressStyle::default_bar()));
        let now = Instant::now();
        let said = (!std::io::stderr().is_terminal()).then_some(now);
        Self { bar, said, began: now, of, time, ended: 0, failed: 0 }
    }

    /// A seed has ended.
    pub(super) fn ended(&mut self, outcome: &Outcome) {
        self.ended += 1;
        if let Some((step, broken)) = &outcome.broken {
            self.failed += 1;
            let what = format!("seed {} broke {} in step {step}: {}", outcome.seed, broken.invariant, broken.what);
            self.bar.suspend(|| eprintln!("{what}"));
        }
        let message = self.message();
        if let Some(said) = self.said.as_mut().filter(|said| said.elapsed() >= EVERY) {
            *said = Instant::now();
            eprintln!("{message}");
        }
        self.bar.set_message(message);
        self.bar.inc(1);
    }

    fn message(&self) -> String {
        let of = match (self.of, self.time) {
            (Some(of), _) => format!(" of {of}"),
            (None, Some(time)) => format!(" in {} of {} min", self.began.elapsed().as_secs() / 60, time.as_secs() / 60),
            (None, None) => String::new(),
        };
        let minutes = self.began.elapsed().as_secs_f64().max(0.001) / 60.0;
        let rate = self.ended as f64 / minutes;
        format!("{}{of} seeds, {} failed, {rate:.0} a minute", self.ended, self.failed)
    }

    /// Ends the progress display.
    pub(super) fn finish(&self) {
        self.bar.finish_and_clear();
    }
}

/// A flag that the first termination signal sets. A second signal ends the process at once, as does the first if signals can't be watched.
pub(super) fn ends_at_signal() -> Arc<AtomicBool> {
    let stop = Arc::new(AtomicBool::new(false));
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else {
        return stop;
    };
    let told = Arc::clone(&stop);
    std::thread::spawn(move || {
        runtime.block_on(async {
            stockmesh_service::server::shutdown_signal().await;
            told.store(true, Ordering::Relaxed);
            eprintln!("ending: the seeds under way are finished, then comes the report; once more ends it at once");
            stockmesh_service::server::shutdown_signal().await;
            std::process::exit(INTERRUPTED);
        });
    });
    stop
}

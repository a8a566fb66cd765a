//! Threads of their own, for work that must not share the threads of requests.

use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::JoinHandle;

use tokio::runtime::{Builder, Handle, Runtime};

use crate::fault::Fault;

/// A second runtime. Its threads end when this is dropped.
pub(crate) struct Threads {
    handle: Handle,
    /// Taken by the drop.
    runtime: Option<Runtime>,
}

impl Threads {
    pub(crate) fn of(builder: &mut Builder) -> std::io::Result<Self> {
        builder.build().map(|runtime| Self { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    pub(crate) fn handle(&self) -> &Handle {
        &self.handle
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        // Without waiting: this is a task of another runtime.
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

type Job = Box<dyn FnOnce() + Send>;

/// One thread that does jobs in turn. It ends after its last job once this is dropped.
///
/// The allocator gives each thread memory of its own. A new thread for each job would leave some behind, wherever a job's result lives on.
pub(crate) struct Worker {
    name: &'static str,
    jobs: SyncSender<Job>,
    thread: JoinHandle<()>,
}

impl Worker {
    pub(crate) fn begin(name: &'static str) -> std::io::Result<Self> {
        let (jobs, handed) = sync_channel::<Job>(1);
        let work = move || handed.into_iter().for_each(|job| job());
        Ok(Self { name, jobs, thread: std::thread::Builder::new().name(name.to_owned()).spawn(work)? })
    }

    /// Hands a job over without waiting. False: another job has not begun yet, or the thread panicked.
    pub(crate) fn offer(&self, job: impl FnOnce() + Send + 'static) -> bool {
        self.jobs.try_send(Box::new(job)).is_ok()
    }

    /// Checks that no job has panicked. Otherwise its result would be awaited for ever.
    pub(crate) fn check(&self) -> Result<(), Fault> {
        if self.thread.is_finished() { Err(Fault::Panicked(self.name)) } else { Ok(()) }
    }

    /// Waits for the last job.
    pub(crate) fn finish(self) -> std::thread::Result<()> {
        drop(self.jobs);
        self.thread.join()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;
    use std::thread::current;

    use super::*;

    #[test]
    fn a_worker_does_its_jobs_on_one_thread_and_lets_one_wait() {
        let worker = Worker::begin("test").unwrap();
        let ((begun, begins), (release, released)) = (channel(), channel::<()>());
        let begun_too = begun.clone();
        assert!(worker.offer(move || {
            begun.send(current().id()).unwrap();
            released.recv().unwrap();
        }));
        let thread = begins.recv().unwrap();
        assert!(worker.offer(move || begun_too.send(current().id()).unwrap()));
        assert!(!worker.offer(|| panic!("a refused job was done")));
        release.send(()).unwrap();
        worker.finish().unwrap();
        assert_eq!(begins.try_recv(), Ok(thread));
    }

    #[test]
    fn a_job_that_panics_is_a_fault() {
        let worker = Worker::begin("test").unwrap();
        assert!(worker.check().is_ok() && worker.offer(|| panic!("on purpose")));
        while !worker.thread.is_finished() {
            std::thread::yield_now();
        }
        assert!(matches!(worker.check(), Err(Fault::Panicked("test"))) && !worker.offer(|| ()));
    }
}

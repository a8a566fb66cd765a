//! Threads of their own, for work that must not share the threads of requests.

use tokio::runtime::{Builder, Handle, Runtime};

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

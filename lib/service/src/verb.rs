//! Runs a verb (subcommand) of a command line to completion, as one future on this thread.

use std::io;
use std::pin::Pin;

/// Exits silently when the output pipe is closed (`… | head -1`), as other programs do. The standard library panics in that case, and only the
/// panic's message distinguishes it from a real fault.
fn end_quietly_when_unread() {
    let before = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if panic.payload().downcast_ref::<String>().is_some_and(|words| is_unread(words)) {
            std::process::exit(0);
        }
        before(panic);
    }));
}

fn is_unread(words: &str) -> bool {
    words.starts_with("failed printing to std") && words.contains("Broken pipe")
}

/// Runs a verb to completion. The future is boxed to cut build time: a runtime's `block_on` is instantiated three times for each future type, and
/// command lines have the largest futures. Unboxed, they took a large part of a service's build.
///
/// # Errors
/// The runtime could not be made.
pub fn wait_for<T>(work: Pin<Box<dyn Future<Output = T> + '_>>) -> io::Result<T> {
    static ONCE: std::sync::Once = std::sync::Once::new();
    ONCE.call_once(end_quietly_when_unread);
    Ok(tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work))
}

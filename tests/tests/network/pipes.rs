//! Tests that a reader that closes the pipe early, like `head`, does not make a command fail.

use std::process::{Command, Stdio};

#[test]
fn completions_for_a_reader_who_has_gone_end_quietly() {
    for service in ["coordinator", "node", "finance"] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
        command.args(["service", service, "completions", "bash"]).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("a verb runs");
        drop(child.stdout.take());
        let output = child.wait_with_output().expect("it ends");
        let complaint = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && complaint.is_empty(), "{service}: {complaint}");
    }
}

//! Errors that end the process.

use frames::FrameError;
use proofs_core::CoreError;
use serde_json::{Value, json};

/// A failure of the whole process: `fatal` of resident modes, `error` of one-shot commands.
#[derive(Debug)]
pub struct Failure {
    /// Machine-readable cause, see `docs/development/worker-protocol.md`.
    pub code: &'static str,
    /// What happened.
    pub reason: String,
    /// What to do.
    pub advice: &'static str,
}

impl Failure {
    /// An invalid command line.
    pub fn arguments(reason: String) -> Self {
        Self {
            code: "bad-arguments",
            reason,
            advice: "run poster-native without arguments to see the options",
        }
    }

    /// An I/O error.
    pub fn io(reason: String) -> Self {
        Self {
            code: "io",
            reason,
            advice: "check that the folder exists, is writable and has free space",
        }
    }

    /// Threads could not be started.
    pub fn threads(error: &CoreError) -> Self {
        Self {
            code: "threads",
            reason: format!("the computing threads cannot be started: {error}"),
            advice: "raise the limits of processes and memory (ulimit -u and -v, TasksMax of a systemd unit), or configure fewer threads",
        }
    }

    /// A one-shot command failed in the proving code.
    pub fn library(reason: String) -> Self {
        Self {
            code: "library",
            reason,
            advice: "see the reason; set POSTER_NATIVE_LOG=info for details on stderr",
        }
    }

    /// An unreadable input stream.
    pub fn frame(error: &FrameError) -> Self {
        Self {
            code: error.code(),
            reason: error.to_string(),
            advice: "protocol mismatch: use a poster-native from the same release as the node",
        }
    }

    /// The error as JSON.
    pub fn to_json(&self) -> Value {
        json!({"code": self.code, "reason": self.reason, "advice": self.advice})
    }
}

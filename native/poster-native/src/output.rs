//! The one writer of stdout.

use std::io::{self, BufWriter, Write};
use std::sync::{Mutex, PoisonError};

use frames::write_frame;
use serde_json::{Value, json};

use crate::error::Failure;
use crate::job_error::JobError;
use crate::system::exit;

/// Error texts are truncated to this length, so that a header stays within its limit.
const REASON_CHARS_MAX: usize = 2_000;

/// Sends frames to the parent. Writes block while the parent is not reading, which provides backpressure.
pub struct Output {
    stdout: Mutex<BufWriter<Box<dyn Write + Send>>>,
}

impl Output {
    /// Takes stdout. One per process.
    pub fn new() -> Self {
        Self::to(Box::new(io::stdout()))
    }

    /// Uses another writer.
    pub fn to(writer: Box<dyn Write + Send>) -> Self {
        Self {
            stdout: Mutex::new(BufWriter::with_capacity(1 << 18, writer)),
        }
    }

    /// Sends one frame. Exits with code 1 if stdout is closed.
    pub fn send(&self, header: Value, body: &[u8]) {
        let Value::Object(header) = header else {
            unreachable!("headers are written as object literals");
        };
        // A poisoned lock is harmless: a panic during a write ends the process.
        let mut stdout = self.stdout.lock().unwrap_or_else(PoisonError::into_inner);
        let sent = write_frame(&mut *stdout, &header, body).and_then(|()| stdout.flush());
        if let Err(error) = sent {
            eprintln!("poster-native: cannot write to stdout: {error}");
            exit(1);
        }
    }

    /// Answers a job with its failure.
    pub fn failed(&self, job: u32, error: &JobError) {
        self.send(
            json!({
                "type": "failed", "job": job, "code": error.code.text(),
                "reason": shorten(&error.reason), "advice": error.code.advice(),
            }),
            &[],
        );
    }

    /// Reports a fatal error.
    pub fn fatal(&self, failure: &Failure) {
        self.send(
            json!({
                "type": "fatal", "code": failure.code,
                "reason": shorten(&failure.reason), "advice": failure.advice,
            }),
            &[],
        );
    }
}

/// Truncates an error text of unknown length.
pub fn shorten(text: &str) -> String {
    text.chars().take(REASON_CHARS_MAX).collect()
}

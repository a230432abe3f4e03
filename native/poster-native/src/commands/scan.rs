//! `scan`: lists a miner's sectors in the storage paths.
//!
//! A process cannot exit while one of its threads waits on a hung FUSE mount. So a `vanilla` worker makes the file system calls,
//! and this command does not wait for it to exit.

use std::env;
use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::mpsc::channel;
use std::thread;

use frames::limits::STALL;
use frames::{read_frame, write_frame};
use serde_json::json;

use super::print;
use crate::arguments::Arguments;
use crate::error::Failure;

/// `--storage DIR... --miner N`.
pub fn run(words: &[String]) -> Result<(), Failure> {
    let arguments =
        Arguments::parse(words, &["storage", "miner"], &[]).map_err(Failure::arguments)?;
    let storage = arguments.folders("storage").map_err(Failure::arguments)?;
    let miner = arguments
        .required_number("miner")
        .map_err(Failure::arguments)?;
    let list = holdings(&storage, miner)
        .map_err(|error| Failure::library(format!("the scan failed: {error}")))?;
    // Each sector is followed by the position of its storage path.
    let numbers = list.as_chunks().0.iter().step_by(2);
    let sectors: Vec<u64> = numbers.copied().map(u64::from_le_bytes).collect();
    print(&json!({"miner": miner, "sectors": sectors}));
    Ok(())
}

/// The body of a `holdings` frame in the list format.
fn holdings(storage: &[PathBuf], miner: u64) -> io::Result<Vec<u8>> {
    let mut command = Command::new(env::current_exe()?);
    command.args(["vanilla", "--threads", "1"]);
    for path in storage {
        command.arg("--storage").arg(path);
    }
    // A stuck worker must not hold the caller's pipes open, so it inherits none.
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let worker = piped.stderr(Stdio::piped()).spawn()?;
    let (Some(mut stdin), Some(mut stdout), Some(mut log)) =
        (worker.stdin, worker.stdout, worker.stderr)
    else {
        unreachable!("all three are piped");
    };
    let (copied, log_ended) = channel();
    thread::spawn(move || copied.send(io::copy(&mut log, &mut io::stderr()).is_ok()));
    let request = json!({"type": "scan", "job": 1, "minerId": miner});
    write_frame(&mut stdin, request.as_object().expect("an object"), &[])?;
    let reply = loop {
        match read_frame(&mut stdout).map_err(|error| io::Error::other(error.to_string()))? {
            Some(frame) if frame.header["type"] == "ready" => (),
            Some(frame) if frame.header["type"] == "holdings" => break Ok(frame.body),
            Some(frame) => break Err(io::Error::other(frame.header["reason"].to_string())),
            None => break Err(io::Error::other("the worker ended")),
        }
    };
    drop(stdin);
    let _ = log_ended.recv_timeout(STALL);
    reply
}

//! Mode `vanilla`: indexes the storage paths and generates vanilla proofs from their sectors.

mod directory;
mod failure;
mod filesystem;
mod holdings;
mod index;
mod locate;
mod open;
mod reader;
mod scan;
mod scheduler;
mod sector_set;
mod storage;

use std::sync::mpsc::{sync_channel, SyncSender, TrySendError};
use std::sync::Arc;

use frames::limits::OPEN_SECTORS_MAX;
use frames::PostKind;
use proofs_core::warm_up;
use serde::Deserialize;
use serde_json::Map;

use crate::error::Failure;
use crate::job_error::{Code, JobError};
use crate::output::Output;
use crate::request::{self, Request};
use crate::resident::{prepare, Mode, Refusal, Started};
use crate::system::spawn_essential;
use open::OpenJob;
use reader::Reader;
use scan::ScanRequest;
pub use scan::Scanner;
use scheduler::Scheduler;
pub use storage::Storage;

/// Queued scans. A well-behaved parent sends one at a time.
const SCANS_MAX: usize = 16;

struct Vanilla {
    scheduler: Arc<Scheduler>,
    scans: SyncSender<(u32, ScanRequest)>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct OpenFields {
    proof_type: u64,
    miner_id: u64,
    randomness: String,
    challenges: Option<Vec<u64>>,
}

/// Starts the mode: `--storage DIR... [--threads N]`.
pub fn start(words: &[String], output: &Arc<Output>) -> Result<Started, Failure> {
    let (arguments, threads) = prepare(words, &["storage"], &[])?;
    let roots = arguments.folders("storage").map_err(Failure::arguments)?;
    let storage = Storage::new(roots);
    warm_up();
    let scheduler = Scheduler::new(Arc::clone(output), Arc::clone(&storage), threads);
    let scheduler = Arc::new(scheduler);
    for number in 0..=threads {
        let (scheduler, reader) = (Arc::clone(&scheduler), Reader::new(&storage));
        spawn_essential(move || scheduler.work(reader, number == threads));
    }
    let scans = spawn_scanner(storage, Arc::clone(output));
    Ok(Started {
        mode: Box::new(Vanilla { scheduler, scans }),
        name: "vanilla",
        threads,
        ready: Map::new(),
    })
}

impl Mode for Vanilla {
    fn handle(&self, request: Request) -> Result<(), Refusal> {
        match request.kind.as_str() {
            "open" => self.scheduler.add(request.job, open_job(&request)?)?,
            "cancel" => self.scheduler.cancel(request.job),
            "scan" => self.scan(&request)?,
            _ => return Err(Refusal::UnknownType),
        }
        Ok(())
    }
}

impl Vanilla {
    fn scan(&self, request: &Request) -> Result<(), JobError> {
        let fields: ScanRequest = request.fields()?;
        request::integer("minerId", fields.miner_id)?;
        match self.scans.try_send((request.job, fields)) {
            Ok(()) => Ok(()),
            Err(TrySendError::Full(_)) => Err(JobError::new(
                Code::QueueFull,
                format!("{SCANS_MAX} scans are waiting"),
            )),
            Err(TrySendError::Disconnected(_)) => {
                Err(JobError::new(Code::Panic, "the scanner has stopped"))
            }
        }
    }
}

fn open_job(request: &Request) -> Result<OpenJob, JobError> {
    let fields: OpenFields = request.fields()?;
    let proof_type = request::proof_type(fields.proof_type)?;
    let max = match proof_type.kind {
        PostKind::Winning => proof_type.sectors_max(),
        PostKind::Window => OPEN_SECTORS_MAX,
    };
    if let Some(given) = &fields.challenges {
        let (count, leaves) = (proof_type.challenges(), proof_type.size.shape().leaves());
        if given.len() != count || given.iter().any(|&leaf| leaf >= leaves) {
            let reason = format!("expected {count} challenges below {leaves}");
            return Err(JobError::new(Code::BadRequest, reason));
        }
    }
    Ok(OpenJob {
        proof_type,
        miner: request::integer("minerId", fields.miner_id)?,
        randomness: request::randomness(&fields.randomness)?,
        challenges: fields.challenges,
        sectors: request::sectors(&request.body, max)?,
    })
}

/// Scans run on their own thread, so that a slow mount cannot block stdin.
fn spawn_scanner(storage: Arc<Storage>, output: Arc<Output>) -> SyncSender<(u32, ScanRequest)> {
    let (sender, receiver) = sync_channel(SCANS_MAX);
    let inspector = Scanner::new(&storage);
    spawn_essential(move || inspector.warn());
    spawn_essential(move || {
        let mut scanner = Scanner::new(&storage);
        for (job, request) in receiver {
            let (header, body) = scanner.reply(job, &request);
            output.send(header, &body);
        }
    });
    sender
}

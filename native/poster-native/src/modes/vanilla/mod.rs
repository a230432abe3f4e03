//! Mode `vanilla`: indexes the storage paths and generates vanilla proofs from their sectors.

mod arrival;
mod depth;
mod directory;
mod event;
mod failure;
mod filesystem;
mod holdings;
mod index;
mod io_queue;
mod jobs;
mod locate;
mod open;
mod path_table;
mod reader;
mod scan;
mod scheduler;
mod search;
mod sector_set;
mod speed;
mod storage;

use std::sync::Arc;
use std::sync::mpsc::{Sender, SyncSender, TrySendError, channel, sync_channel};

use frames::PostKind;
use frames::limits::OPEN_SECTORS_MAX;
use proofs_core::{CoreError, warm_up};
use rayon::ThreadPoolBuilder;
use rustix::process::{Resource, getrlimit, setrlimit};
use serde::Deserialize;
use serde_json::Map;

use crate::error::Failure;
use crate::job_error::{Code, JobError};
use crate::output::Output;
use crate::request::{self, Request};
use crate::resident::{Mode, Refusal, Started, prepare};
use crate::system::spawn_essential;
use event::Event;
use jobs::{JobNumbers, Jobs};
use open::Challenge;
use scan::{ScanRequest, Scanner};
use scheduler::Scheduler;
use search::Context;
use storage::Storage;

/// Queued scans. A well-behaved parent sends one at a time.
const SCANS_MAX: usize = 16;

struct Vanilla {
    numbers: Arc<JobNumbers>,
    events: Sender<Event>,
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
    if roots.len() > holdings::PATHS_MAX {
        let reason = format!("--storage is given more than {} times", holdings::PATHS_MAX);
        return Err(Failure::arguments(reason));
    }
    let storage = Storage::new(roots);
    warm_up();
    allow_many_open_files();
    let hashers = || {
        let pool = ThreadPoolBuilder::new().num_threads(threads).build();
        pool.map(Arc::new)
            .map_err(|error| Failure::threads(&CoreError::Library(error.to_string())))
    };
    let (events, received) = channel();
    let context = Context {
        storage: Arc::clone(&storage),
        events: events.clone(),
        hashers: [hashers()?, hashers()?],
        down: Vec::new(),
    };
    let numbers = Arc::<JobNumbers>::default();
    let scheduler = Scheduler::new(context, Jobs::new(Arc::clone(output), Arc::clone(&numbers)));
    spawn_essential(move || scheduler.run(&received));
    let scans = spawn_scanner(storage, Arc::clone(output));
    Ok(Started {
        mode: Box::new(Vanilla {
            numbers,
            events,
            scans,
        }),
        name: "vanilla",
        threads,
        ready: Map::new(),
    })
}

impl Mode for Vanilla {
    fn handle(&self, request: Request) -> Result<(), Refusal> {
        match request.kind.as_str() {
            "open" => {
                let event = open_event(&request)?;
                self.numbers.open(request.job)?;
                self.schedule(event);
            }
            "cancel" if self.numbers.cancel(request.job) => {
                self.schedule(Event::Cancel(request.job))
            }
            "cancel" => (),
            "scan" => self.scan(&request)?,
            _ => return Err(Refusal::UnknownType),
        }
        Ok(())
    }
}

impl Vanilla {
    fn schedule(&self, event: Event) {
        // The process exits if the scheduler ends.
        let _ = self.events.send(event);
    }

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

fn open_event(request: &Request) -> Result<Event, JobError> {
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
    let challenge = Challenge {
        proof_type,
        miner: request::integer("minerId", fields.miner_id)?,
        randomness: request::randomness(&fields.randomness)?,
        leaves: fields.challenges,
    };
    Ok(Event::Open {
        id: request.job,
        challenge,
        sectors: request::sectors(&request.body, max)?,
    })
}

/// Each sector in progress has up to 17 open files, and the usual soft limit is 1,024.
fn allow_many_open_files() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        log::debug!("cannot raise the limit of open files: {error}");
    }
}

/// Scans run on their own thread, so that a slow mount cannot block stdin.
fn spawn_scanner(storage: Arc<Storage>, output: Arc<Output>) -> SyncSender<(u32, ScanRequest)> {
    let (sender, receiver) = sync_channel(SCANS_MAX);
    let inspected = Arc::clone(&storage);
    spawn_essential(move || scan::warn(&inspected));
    spawn_essential(move || {
        let mut scanner = Scanner::new(&storage);
        for (job, request) in receiver {
            let (header, body) = scanner.reply(job, &request);
            output.send(header, &body);
        }
    });
    sender
}

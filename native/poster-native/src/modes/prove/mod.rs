//! Mode `prove` makes one proof at a time.

pub mod device;
mod own_proof;
mod pause;
mod phases;
mod prover;
mod queue;
mod spool;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use frames::limits::PAUSE_MAX;
use post_prover::{Arithmetic, Memory, Padding};
use proofs_core::start_prover_threads;
use serde::Deserialize;
use serde_json::{Map, json};

use crate::error::Failure;
use crate::gpu_lock::take_over_locking;
use crate::job_error::{Code, JobError};
use crate::kernel_engine::KernelSet;
use crate::key_folder::KeyFolder;
use crate::output::Output;
use crate::own_engine::{Engine, OwnEngine, arithmetic};
use crate::request::{self, Request};
use crate::resident::{Mode, Refusal, Started, prepare};
use device::Devices;
use pause::Pause;
use phases::Phases;
use prover::Prover;
use queue::{Job, Queue};

struct Prove {
    output: Arc<Output>,
    queue: Arc<Queue>,
    pause: Arc<Pause>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ProveFields {
    proof_type: u64,
    miner_id: u64,
    randomness: String,
    spool: PathBuf,
    slots: Vec<u64>,
    #[serde(default)]
    stock: bool,
    #[serde(default)]
    blst: bool,
    #[serde(default)]
    memory: Memory,
    #[serde(default)]
    merge_padding: bool,
    kernels: Option<KernelSet>,
    #[serde(default)]
    background: bool,
    fallback: Option<bool>,
}

/// Starts the mode: `--params DIR [--test-params] [--threads N] [--engine auto|stock|own] [--arithmetic NAME]
/// [--gpu]`.
pub fn start(words: &[String], output: &Arc<Output>) -> Result<Started, Failure> {
    take_over_locking()?;
    let (arguments, threads) = prepare(
        words,
        &["params", "engine", "arithmetic"],
        &["test-params", "gpu"],
    )?;
    start_prover_threads().map_err(|error| Failure::threads(&error))?;
    let engine = arguments.get("engine").map_err(Failure::arguments)?;
    let engine = Engine::from_name(engine.unwrap_or("stock"))
        .ok_or_else(|| Failure::arguments("--engine is auto, stock or own".to_string()))?;
    let folder = arguments.required("params").map_err(Failure::arguments)?;
    let folder = KeyFolder::open(Path::new(folder), arguments.has("test-params"))?;
    let devices = Devices::open(arguments.has("gpu"));
    let own = OwnEngine::new(engine, arithmetic(&arguments)?, devices.gpus());
    let names: Vec<_> = devices.gpus().iter().map(|gpu| &gpu.name).collect();
    let memory = devices.gpus().iter().map(|gpu| gpu.memory).min();
    let ready = Map::from_iter([
        ("engine".to_string(), json!(engine.name())),
        (
            "arithmetic".to_string(),
            json!(own.arithmetic().map(Arithmetic::name)),
        ),
        ("testParams".to_string(), json!(folder.is_test())),
        ("gpus".to_string(), json!(names)),
        ("gpuMemory".to_string(), json!(memory)),
        ("cuda".to_string(), devices.cuda_versions()),
        ("gpuError".to_string(), json!(devices.error())),
        (
            "kernels".to_string(),
            json!(KernelSet::available(devices.gpus())),
        ),
        ("pauses".to_string(), json!(true)),
    ]);
    let queue = Arc::new(Queue::default());
    Prover::new(folder, own, devices, Arc::clone(output)).start(&queue);
    Ok(Started {
        mode: Box::new(Prove {
            output: Arc::clone(output),
            queue,
            pause: Arc::default(),
        }),
        name: "prove",
        threads,
        ready,
    })
}

impl Mode for Prove {
    fn handle(&self, request: Request) -> Result<(), Refusal> {
        match request.kind.as_str() {
            "prove" => {
                let (output, pause) = (Arc::clone(&self.output), Arc::clone(&self.pause));
                let phases = Phases::new(request.job, output, pause);
                self.queue.add(job(&request, phases)?)?;
            }
            "cancel" => self.queue.cancel(request.job, &self.output),
            "pause" => self.pause.begin(PAUSE_MAX),
            "resume" => self.pause.end(),
            _ => return Err(Refusal::UnknownType),
        }
        Ok(())
    }
}

fn job(request: &Request, phases: Phases) -> Result<Job, JobError> {
    let fields: ProveFields = request.fields()?;
    let proof_type = request::proof_type(fields.proof_type)?;
    let sectors = request::sectors(&request.body, proof_type.sectors_max())?;
    if fields.slots.len() != sectors.len() {
        let reason = format!("{} slots for {} sectors", fields.slots.len(), sectors.len());
        return Err(JobError::new(Code::BadRequest, reason));
    }
    Ok(Job {
        id: request.job,
        phases: Arc::new(phases),
        proof_type,
        miner: request::integer("minerId", fields.miner_id)?,
        randomness: request::randomness(&fields.randomness)?,
        spool: fields.spool,
        slots: fields.slots,
        sectors,
        stock: fields.stock,
        blst: fields.blst,
        memory: fields.memory,
        padding: if fields.merge_padding {
            Padding::Merge
        } else {
            Padding::Keep
        },
        kernels: fields.kernels,
        background: fields.background,
        fallback: fields.fallback != Some(false) && fields.kernels.is_none(),
    })
}

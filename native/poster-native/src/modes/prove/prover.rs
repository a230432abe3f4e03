//! The proving thread: runs each job with its engine, and falls back to another engine if the job allows it.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use frames::ProofType;
use post_prover::{Arithmetic, CardUse, Memory, Proof, Turns};
use proofs_core::{HAS_GPU_CODE, MappedParameters, PROOF_BYTES, PartitionCircuit, verify_proof};
use serde_json::json;

use super::device::{Devices, Watch};
use super::own_proof::{on_cpu, on_gpu};
use super::phases::millis;
use super::queue::{Job, Queue};
use super::spool::read_vanilla;
use crate::job_error::{Code, JobError};
use crate::kernel_engine::KernelSet;
use crate::key_folder::KeyFolder;
use crate::logger::{LibraryLine, on_library_line};
use crate::output::Output;
use crate::own_engine::{Engine, OpenProver, OwnEngine};
use crate::system::{cpu_time, lock, peak_rss_mib, spawn_essential};

/// Makes one proof after another.
pub struct Prover {
    output: Arc<Output>,
    folder: Mutex<KeyFolder>,
    own: Mutex<OwnEngine>,
    devices: Devices,
    parameters: Mutex<BTreeMap<u64, Arc<MappedParameters>>>,
}

struct Proven {
    proof: [u8; PROOF_BYTES],
    engine: Engine,
    /// The whole proof was made on a GPU.
    gpu: bool,
    kernels: Option<KernelSet>,
    /// Only the own engine measures it.
    card: Option<CardUse>,
    /// Why the own engine failed.
    alarm: Option<String>,
}

impl Prover {
    /// Parameters are opened by the first job that needs them.
    pub fn new(folder: KeyFolder, own: OwnEngine, devices: Devices, output: Arc<Output>) -> Self {
        Self {
            output,
            folder: Mutex::new(folder),
            own: Mutex::new(own),
            devices,
            parameters: Mutex::default(),
        }
    }

    /// Starts its thread.
    pub fn start(self, queue: &Arc<Queue>) {
        let queue = Arc::clone(queue);
        spawn_essential(move || {
            loop {
                self.run(&queue, &queue.next());
            }
        });
    }

    /// Runs the job and sends the result.
    fn run(&self, queue: &Queue, job: &Job) {
        let (start, cpu_before) = (Instant::now(), cpu_time());
        let result = self.prove(job);
        job.phases.end();
        let (ms, cpu_ms) = (millis(start.elapsed()), millis(cpu_time() - cpu_before));
        let describe = |card: CardUse| {
            let peak_mib = card.peak_bytes.map(|bytes| bytes >> 20);
            json!({"busyMs": millis(card.busy), "peakMb": peak_mib, "vectors": card.vectors})
        };
        queue.finish(|| match result {
            Ok(proven) => self.output.send(
                json!({
                    "type": "proof", "job": job.id, "proofType": job.proof_type.number(),
                    "phases": job.phases.times(), "ms": ms, "cpuMs": cpu_ms, "peakRssMb": peak_rss_mib(),
                    "engine": proven.engine.name(), "gpu": proven.gpu, "alarm": proven.alarm,
                    "kernels": proven.kernels, "card": proven.card.map(describe),
                }),
                &proven.proof,
            ),
            Err(error) => self.output.failed(job.id, &error),
        });
    }

    fn prove(&self, job: &Job) -> Result<Proven, JobError> {
        self.devices.check()?;
        job.phases.start("read");
        let vanilla = read_vanilla(job)?;
        let is_replaced = lock(&self.folder).parameters_changed(job.proof_type);
        if is_replaced {
            lock(&self.own).reset(job.proof_type);
            lock(&self.parameters).remove(&job.proof_type.number());
        }
        let available = KernelSet::available(self.devices.gpus());
        if job.kernels.is_some_and(|set| !available.contains(&set)) {
            return Err(JobError::new(
                Code::BadRequest,
                "these kernels are not available",
            ));
        }
        let must_be_own = job.kernels.is_some() || job.memory == Memory::Low;
        if !must_be_own && (job.stock || !lock(&self.own).is_default()) {
            return self.prove_stock(job, vanilla, None);
        }
        let ours = if self.devices.gpus().is_empty() {
            self.prove_on_cpu(job, &vanilla, job.blst)
                .or_else(|error| self.repeat_with_blst(job, &vanilla, error))
        } else {
            self.prove_on_gpu(job, &vanilla)
        };
        ours.or_else(|error| {
            let alarm = self.give_up_own(job, error)?;
            self.prove_stock(job, vanilla, Some(alarm))
        })
    }

    fn prove_stock(
        &self,
        job: &Job,
        vanilla: Vec<Vec<u8>>,
        alarm: Option<String>,
    ) -> Result<Proven, JobError> {
        // The slot's memory budget may not cover our buffers in addition to the stock engine.
        lock(&self.own).release();
        job.phases.set_engine(Engine::Stock);
        job.phases.start("params");
        let parameters = self.parameters(job.proof_type)?;
        job.phases.start("circuit");
        let slices: Vec<&[u8]> = vanilla.iter().map(Vec::as_slice).collect();
        let circuit = PartitionCircuit::build(job.proof_type, job.miner, &job.randomness, &slices)?;
        drop(vanilla);
        job.phases.start("synthesis");
        let device = self.devices.watch(job.id, &self.output);
        let proof = watched(job, &device, || circuit.prove(&parameters))?;
        Ok(Proven {
            proof,
            engine: Engine::Stock,
            gpu: device.was_on_gpu(),
            kernels: device.was_on_gpu().then_some(KernelSet::Bellperson),
            card: None,
            alarm,
        })
    }

    fn open_own(&self, job: &Job, blst: bool) -> Result<Arc<OpenProver>, JobError> {
        job.phases.set_engine(Engine::Own);
        job.phases.start("params");
        // The key verifies the proof at the end. A missing key must fail now.
        lock(&self.folder).key(job.proof_type)?;
        lock(&self.own).load(job.proof_type, &lock(&self.folder), job.memory, blst)
    }

    fn prove_on_cpu(&self, job: &Job, vanilla: &[Vec<u8>], blst: bool) -> Result<Proven, JobError> {
        let proof = on_cpu(&*self.open_own(job, blst)?, job, vanilla)?;
        self.verified(job, proof, None)
    }

    /// A wrong FFT shows only when the proof is verified. blst needs no more memory than a vector arithmetic.
    fn repeat_with_blst(
        &self,
        job: &Job,
        vanilla: &[Vec<u8>],
        error: JobError,
    ) -> Result<Proven, JobError> {
        let used_blst = job.blst || lock(&self.own).arithmetic() == Some(Arithmetic::Plain);
        if used_blst || !job.fallback || error.code != Code::ProofFailed {
            return Err(error);
        }
        let proven = self.prove_on_cpu(job, vanilla, true)?;
        let alarm = alarm(job, &format!("{}; blst made it again", error.reason));
        Ok(Proven {
            alarm: Some(alarm),
            ..proven
        })
    }

    fn prove_on_gpu(&self, job: &Job, vanilla: &[Vec<u8>]) -> Result<Proven, JobError> {
        let kernels = job.kernels.unwrap_or_default();
        let open = self.open_own(job, false)?;
        let device = self.devices.watch(job.id, &self.output);
        let listener = Arc::clone(&device);
        on_library_line(Some(Arc::new(move |line| {
            if let LibraryLine::DriverPanic(reason) = line {
                listener.on_gpu_failure(&reason);
            }
        })));
        let result = on_gpu(&open, job, vanilla, kernels);
        on_library_line(None);
        let proof = result.map_err(|error| {
            if error.code != Code::GpuFallback {
                return error;
            }
            if !kernels.is_replaceable_after(&error.reason) {
                device.on_gpu_failure(&error.reason);
            }
            JobError::new(Code::ProofFailed, error.reason)
        })?;
        self.verified(job, proof, Some(kernels))
    }

    /// Returns the proof if it verifies.
    fn verified(
        &self,
        job: &Job,
        Proof { bytes, fault, card }: Proof,
        kernels: Option<KernelSet>,
    ) -> Result<Proven, JobError> {
        let key = lock(&self.folder).key(job.proof_type)?;
        let (sectors, randomness) = (&job.sectors, &job.randomness);
        let failed = |reason| Err(JobError::new(Code::ProofFailed, reason));
        match verify_proof(job.proof_type, job.miner, randomness, sectors, &bytes, &key) {
            Ok(true) => Ok(Proven {
                proof: bytes,
                engine: Engine::Own,
                gpu: kernels.is_some(),
                kernels,
                card,
                alarm: fault.map(|fault| alarm(job, &format!("{fault}; blst computed it again"))),
            }),
            Ok(false) => failed("the proof does not verify".to_string()),
            Err(error) => failed(format!("the proof does not verify: {error}")),
        }
    }

    /// Returns the alarm text after a failure of the own engine. Returns the error instead if the job has no fallback, or
    /// if the stock engine would get the same bad input.
    fn give_up_own(&self, job: &Job, error: JobError) -> Result<String, JobError> {
        // Resident points may be the cause.
        lock(&self.own).release();
        let is_bad_input = matches!(
            error.code,
            Code::NoParams | Code::BadParams | Code::NoKey | Code::KeyRefused | Code::BadVanilla
        );
        if is_bad_input || !job.fallback || job.memory == Memory::Low {
            return Err(error);
        }
        Ok(alarm(job, &error.reason))
    }

    fn parameters(&self, proof_type: ProofType) -> Result<Arc<MappedParameters>, JobError> {
        let mut mapped = lock(&self.parameters);
        if let Some(parameters) = mapped.get(&proof_type.number()) {
            return Ok(Arc::clone(parameters));
        }
        let parameters = Arc::new(lock(&self.folder).parameters(proof_type)?);
        mapped.insert(proof_type.number(), Arc::clone(&parameters));
        Ok(parameters)
    }
}

/// Logs and returns the text of a proof's `alarm`.
fn alarm(job: &Job, reason: &str) -> String {
    let number = job.proof_type.number();
    log::error!("the own engine failed for proof type {number}: {reason}");
    reason.to_string()
}

/// Runs a bellperson call, and turns its log events and disk reads into frames.
fn watched<T>(job: &Job, device: &Arc<Watch>, call: impl FnOnce() -> T) -> T {
    let (phases, device) = (Arc::clone(&job.phases), Arc::clone(device));
    let turns = job.turns();
    on_library_line(Some(Arc::new(move |line| match line {
        LibraryLine::SynthesisEnd => phases.start("prove"),
        LibraryLine::BeforeKernel if HAS_GPU_CODE => turns.wait_for_turn(),
        line => {
            device.take(&line);
        }
    })));
    let result = job.phases.report_paging(call);
    on_library_line(None);
    result
}

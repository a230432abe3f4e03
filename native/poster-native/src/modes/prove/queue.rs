//! The queue of waiting and running proofs.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};

use frames::limits::PROVE_QUEUE_MAX;
use frames::{ProofType, Randomness, Sector};
use post_prover::{Memory, Padding};
use serde_json::json;

use super::pause::PausedTurns;
use super::phases::Phases;
use crate::gpu_lock::GpuLock;
use crate::job_error::{Code, JobError};
use crate::kernel_engine::KernelSet;
use crate::output::Output;
use crate::system::exit;

/// One proof to make.
pub struct Job {
    /// The parent's number.
    pub id: u32,
    /// Sends the job's reports.
    pub phases: Arc<Phases>,
    /// Winning or window, and the size.
    pub proof_type: ProofType,
    /// Actor id.
    pub miner: u64,
    /// The challenge randomness.
    pub randomness: Randomness,
    /// The file that mode `check` has written.
    pub spool: PathBuf,
    /// `slots[k]` belongs to `sectors[k]`.
    pub slots: Vec<u64>,
    /// Ascending.
    pub sectors: Vec<Sector>,
    /// Use the stock engine regardless of `--engine`, unless memory is low.
    pub stock: bool,
    /// On a CPU, the own engine uses blst regardless of `--arithmetic`.
    pub blst: bool,
    /// How much memory the proof may use.
    pub memory: Memory,
    /// Whether the own engine merges the padding.
    pub padding: Padding,
    /// Use the own engine with these kernels.
    pub kernels: Option<KernelSet>,
    /// Wait for a shared GPU instead of interrupting a sealing job.
    pub background: bool,
    /// Whether the worker repeats the job if the own engine fails: with blst, and then with the stock engine if it fits in memory.
    pub fallback: bool,
}

impl Job {
    /// Its turns on the GPU, which end when the result is dropped.
    pub fn turns(&self) -> PausedTurns {
        PausedTurns {
            pause: Arc::clone(self.phases.pause()),
            lock: GpuLock::new(self.background),
        }
    }
}

/// A short queue. Scheduling is the node's job.
#[derive(Default)]
pub struct Queue {
    state: Mutex<State>,
    work_waits: Condvar,
}

#[derive(Default)]
struct State {
    waiting: VecDeque<Job>,
    running: Option<u32>,
}

impl Queue {
    /// Queues a job.
    pub fn add(&self, job: Job) -> Result<(), JobError> {
        let mut state = self.lock();
        if state.running == Some(job.id) || state.waiting.iter().any(|other| other.id == job.id) {
            let reason = format!("job {} is queued or running", job.id);
            return Err(JobError::new(Code::DuplicateJob, reason));
        }
        if state.waiting.len() == PROVE_QUEUE_MAX {
            let reason = format!("{PROVE_QUEUE_MAX} proofs are waiting");
            return Err(JobError::new(Code::QueueFull, reason));
        }
        state.waiting.push_back(job);
        drop(state);
        self.work_waits.notify_one();
        Ok(())
    }

    /// Cancels a job. If it is running, the process exits, because bellperson cannot be interrupted.
    pub fn cancel(&self, id: u32, output: &Output) {
        let mut state = self.lock();
        let exits = state.running == Some(id);
        state.waiting.retain(|job| job.id != id);
        output.send(json!({"type": "cancelled", "job": id, "exits": exits}), &[]);
        if exits {
            exit(0);
        }
    }

    /// Waits for a job, and marks it as running. During a pause the job goes on waiting, so that a cancel need not end the process.
    pub fn next(&self) -> Job {
        loop {
            let is_idle = |state: &mut State| state.waiting.is_empty();
            let state = self.work_waits.wait_while(self.lock(), is_idle);
            let state = state.expect("no thread panics while it holds the queue");
            let pause = Arc::clone(state.waiting[0].phases.pause());
            drop(state);
            pause.wait();
            let mut state = self.lock();
            if let Some(job) = state.waiting.pop_front() {
                state.running = Some(job.id);
                return job;
            }
        }
    }

    /// Finishes the running job. Its last frame is sent under the lock, so that it cannot race with a cancel.
    pub fn finish(&self, send_last: impl FnOnce()) {
        let mut state = self.lock();
        send_last();
        state.running = None;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state
            .lock()
            .expect("no thread panics while it holds the queue")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output() -> Arc<Output> {
        Arc::new(Output::to(Box::new(std::io::sink())))
    }

    fn job(id: u32) -> Job {
        Job {
            id,
            phases: Arc::new(Phases::new(id, output(), Arc::default())),
            proof_type: ProofType::from_number(10).unwrap(),
            miner: 1000,
            randomness: Randomness::from_bytes([0; 32]).unwrap(),
            spool: PathBuf::new(),
            slots: Vec::new(),
            sectors: Vec::new(),
            stock: false,
            blst: false,
            padding: Padding::Keep,
            kernels: None,
            background: false,
            fallback: true,
            memory: Memory::default(),
        }
    }

    #[test]
    fn a_number_is_in_use_until_its_job_is_finished_or_cancelled() {
        let queue = Queue::default();
        queue.add(job(1)).unwrap();
        queue.add(job(2)).unwrap();
        assert_eq!(queue.next().id, 1);
        for id in [1, 2] {
            assert_eq!(queue.add(job(id)).unwrap_err().code, Code::DuplicateJob);
        }
        queue.cancel(2, &output());
        queue.finish(|| {});
        queue.add(job(1)).unwrap();
        queue.add(job(2)).unwrap();
        assert_eq!(queue.next().id, 1);
    }
}

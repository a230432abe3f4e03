//! The open jobs: which of their sectors have not started, and the frames that answer them.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use frames::limits::OPEN_JOBS_MAX;
use serde_json::json;

use super::open::{Outcome, Wanted};
use crate::job_error::{Code, JobError};
use crate::output::{Output, shorten};
use crate::system::lock;

/// The numbers of the open jobs, and whether each is cancelled. The thread that reads stdin checks them.
#[derive(Default)]
pub struct JobNumbers(Mutex<HashMap<u32, bool>>);

impl JobNumbers {
    pub fn open(&self, id: u32) -> Result<(), JobError> {
        let mut open = lock(&self.0);
        if open.contains_key(&id) {
            let reason = format!("job {id} is open");
            return Err(JobError::new(Code::DuplicateJob, reason));
        }
        if open.len() == OPEN_JOBS_MAX {
            let reason = format!("{OPEN_JOBS_MAX} jobs are open");
            return Err(JobError::new(Code::QueueFull, reason));
        }
        open.insert(id, false);
        Ok(())
    }

    /// Returns false if the job is unknown or already cancelled.
    pub fn cancel(&self, id: u32) -> bool {
        let mut open = lock(&self.0);
        open.get_mut(&id)
            .is_some_and(|flag| !std::mem::replace(flag, true))
    }
}

pub struct Jobs {
    output: Arc<Output>,
    numbers: Arc<JobNumbers>,
    /// In round-robin order.
    open: VecDeque<Job>,
    /// The last answer, or the arrival of a job when none was open.
    answered_at: Instant,
}

struct Job {
    id: u32,
    /// Unstarted sectors, by the positions of the storage paths that hold their replicas.
    waiting: BTreeMap<Vec<usize>, VecDeque<Wanted>>,
    sectors: usize,
    opened: usize,
    failed: usize,
}

impl Jobs {
    pub fn new(output: Arc<Output>, numbers: Arc<JobNumbers>) -> Self {
        Self {
            output,
            numbers,
            open: VecDeque::new(),
            answered_at: Instant::now(),
        }
    }

    /// Adds a job that ends after `sectors` answers.
    pub fn add(&mut self, id: u32, sectors: usize) {
        if self.open.is_empty() {
            self.answered_at = Instant::now();
        }
        self.open.push_back(Job {
            id,
            waiting: BTreeMap::new(),
            sectors,
            opened: 0,
            failed: 0,
        });
    }

    /// Queues a sector of the job that was added last.
    pub fn queue(&mut self, holders: Vec<usize>, wanted: Wanted) {
        let job = self.open.back_mut().expect("a job was added");
        job.waiting.entry(holders).or_default().push_back(wanted);
    }

    /// Takes one sector from the first job for which `place` finds room, and moves that job to the back.
    pub fn take<T>(&mut self, place: impl Fn(&[usize]) -> Option<T>) -> Option<(u32, Wanted, T)> {
        let (turn, holders, found) = self.open.iter().enumerate().find_map(|(turn, job)| {
            let mut groups = job.waiting.keys();
            groups.find_map(|holders| place(holders).map(|found| (turn, holders.clone(), found)))
        })?;
        let mut job = self.open.remove(turn)?;
        let wanted = job.waiting.get_mut(&holders)?.pop_front()?;
        job.waiting.retain(|_, sectors| !sectors.is_empty());
        let id = job.id;
        self.open.push_back(job);
        Some((id, wanted, found))
    }

    /// How long the open jobs have had no answer.
    pub fn silence(&self) -> Duration {
        match self.open.is_empty() {
            true => Duration::ZERO,
            false => self.answered_at.elapsed(),
        }
    }

    pub fn answer(&mut self, id: u32, sector: u64, outcome: &Outcome, took: Duration) {
        let job = self.open.iter_mut().find(|job| job.id == id);
        let job = job.expect("only open jobs wait for sectors");
        match outcome {
            Ok(proof) => {
                job.opened += 1;
                let us = took.as_micros() as u64;
                let header = json!({"type": "sector", "job": id, "sector": sector, "us": us});
                self.output.send(header, proof);
            }
            Err(failure) => {
                job.failed += 1;
                let mut header = json!({
                    "type": "sector-failed", "job": id, "sector": sector,
                    "code": failure.code.text(), "detail": shorten(&failure.detail),
                });
                if let Some(path) = &failure.arriving {
                    header["arriving"] = json!(shorten(&path.display().to_string()));
                }
                self.output.send(header, &[]);
            }
        }
        self.answered_at = Instant::now();
        if job.opened + job.failed == job.sectors {
            self.end(id, false);
        }
    }

    /// Sends `done`, unless the job has ended already.
    pub fn end(&mut self, id: u32, cancelled: bool) {
        let turn = self.open.iter().position(|job| job.id == id);
        if let Some(Job { opened, failed, .. }) = turn.and_then(|turn| self.open.remove(turn)) {
            lock(&self.numbers.0).remove(&id);
            let header = json!({
                "type": "done", "job": id, "opened": opened, "failed": failed, "cancelled": cancelled,
            });
            self.output.send(header, &[]);
        }
    }
}

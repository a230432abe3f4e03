//! Shares the reader threads between jobs: WinningPoSt first, then round robin with one sector per turn.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use frames::limits::{FOLDER_READS_MAX, OPEN_JOBS_MAX, QUICK_READ, READ_PATIENCE};
use frames::{PostKind, Sector};
use serde_json::json;

use super::failure::OpenFailure;
use super::open::{open, OpenJob};
use super::reader::Reader;
use super::storage::{Problem, Storage};
use crate::job_error::{Code, JobError};
use crate::output::{shorten, Output};

/// Queue of jobs and the state of each.
pub struct Scheduler {
    output: Arc<Output>,
    storage: Arc<Storage>,
    state: Mutex<State>,
    work_waits: Condvar,
}

#[derive(Default)]
struct State {
    /// Jobs with unstarted sectors, in round-robin order.
    turns: VecDeque<u32>,
    jobs: BTreeMap<u32, Progress>,
    /// The storage path of each running read.
    reading: Vec<Option<PathBuf>>,
    /// Consecutive fast reads per storage path. They indicate an array or an SSD.
    quick: HashMap<PathBuf, usize>,
    /// The base limit of concurrent reads per storage path. Each consecutive fast read raises it by one.
    folder_reads: usize,
}

/// A sector and the storage path whose limit applies. WinningPoSt and unindexed sectors have no limit.
type SectorRead = (Sector, Option<PathBuf>);

struct Progress {
    job: Arc<OpenJob>,
    /// Unstarted sectors.
    waiting: VecDeque<SectorRead>,
    running: usize,
    opened: usize,
    failed: usize,
    cancelled: bool,
}

impl Progress {
    fn is_over(&self) -> bool {
        self.running == 0 && (self.cancelled || self.waiting.is_empty())
    }
}

impl State {
    /// Takes the next sector whose storage path is below its limit.
    fn take(&mut self, winning_only: bool) -> Option<(u32, Arc<OpenJob>, SectorRead)> {
        let has_room = |(_, folder): &SectorRead| {
            let beside = self.reading.iter().filter(|other| *other == folder);
            folder.as_ref().is_none_or(|folder| {
                let more = self.quick.get(folder).unwrap_or(&0);
                beside.count() < self.folder_reads + more
            })
        };
        let find = |(turn, id)| {
            let Progress { job, waiting, .. } = &self.jobs[id];
            let serves = !winning_only || job.proof_type.kind == PostKind::Winning;
            Some((turn, waiting.iter().position(has_room).filter(|_| serves)?))
        };
        let (turn, position) = self.turns.iter().enumerate().find_map(find)?;
        let id = self.turns.remove(turn)?;
        let progress = self.jobs.get_mut(&id)?;
        let read = progress.waiting.remove(position)?;
        progress.running += 1;
        if !progress.waiting.is_empty() {
            self.turns.push_back(id);
        }
        self.reading.push(read.1.clone());
        Some((id, Arc::clone(&progress.job), read))
    }
}

impl Scheduler {
    /// `threads` is the number of reader threads.
    pub fn new(output: Arc<Output>, storage: Arc<Storage>, threads: usize) -> Self {
        let state = State {
            folder_reads: FOLDER_READS_MAX.min(threads.div_ceil(2)),
            ..State::default()
        };
        Self {
            output,
            storage,
            state: Mutex::new(state),
            work_waits: Condvar::new(),
        }
    }

    /// Queues a job.
    pub fn add(&self, id: u32, job: OpenJob) -> Result<(), JobError> {
        let folder = |sector: &Sector| match job.proof_type.kind {
            PostKind::Winning => None,
            PostKind::Window => self.storage.replica_holder(job.miner, sector.number),
        };
        let read = |sector: &Sector| (*sector, folder(sector));
        let waiting = job.sectors.iter().map(read).collect();
        let mut state = self.lock();
        if state.jobs.contains_key(&id) {
            return Err(JobError::new(
                Code::DuplicateJob,
                format!("job {id} is open"),
            ));
        }
        if state.jobs.len() == OPEN_JOBS_MAX {
            let reason = format!("{OPEN_JOBS_MAX} jobs are open");
            return Err(JobError::new(Code::QueueFull, reason));
        }
        match job.proof_type.kind {
            // A WinningPoSt is due within seconds and has only one sector.
            PostKind::Winning => state.turns.push_front(id),
            PostKind::Window => state.turns.push_back(id),
        }
        let progress = Progress {
            job: Arc::new(job),
            waiting,
            running: 0,
            opened: 0,
            failed: 0,
            cancelled: false,
        };
        state.jobs.insert(id, progress);
        drop(state);
        self.work_waits.notify_all();
        Ok(())
    }

    /// Starts no more sectors of the job. `done` follows when its running reads end.
    pub fn cancel(&self, id: u32) {
        let mut state = self.lock();
        let Some(progress) = state.jobs.get_mut(&id) else {
            return;
        };
        progress.cancelled = true;
        state.turns.retain(|turn| *turn != id);
        self.finish_if_over(state, id);
    }

    /// A reader thread's loop. A `winning_only` thread stays free for WinningPoSt however slow the disks are.
    pub fn work(&self, mut reader: Reader, winning_only: bool) {
        loop {
            let (id, job, (sector, folder)) = self.take(winning_only);
            let start = Instant::now();
            let result = open(&job, sector, &mut reader);
            let took = start.elapsed();
            if let Some(root) = &folder {
                self.report_problem(root, &result, took);
            }
            if !self.is_cancelled(id) {
                self.answer(id, &sector, &result, took.as_micros() as u64);
            }
            self.finish_read(id, folder, result.is_ok(), took);
        }
    }

    fn take(&self, winning_only: bool) -> (u32, Arc<OpenJob>, SectorRead) {
        let mut state = self.lock();
        loop {
            if let Some(taken) = state.take(winning_only) {
                return taken;
            }
            state = self
                .work_waits
                .wait(state)
                .expect("no thread panics while it holds the scheduler");
        }
    }

    fn report_problem(&self, root: &Path, result: &Result<Vec<u8>, OpenFailure>, took: Duration) {
        self.storage.report(match result {
            Err(OpenFailure {
                outage: Some(file),
                detail,
                ..
            }) => Problem::unavailable(self.storage.root_of(file), detail),
            Ok(_) if took > READ_PATIENCE => Problem::slow(
                root,
                &format!("reading one sector took {} s", took.as_secs()),
            ),
            _ => return,
        });
    }

    fn is_cancelled(&self, id: u32) -> bool {
        self.lock()
            .jobs
            .get(&id)
            .is_none_or(|progress| progress.cancelled)
    }

    fn answer(&self, id: u32, sector: &Sector, result: &Result<Vec<u8>, OpenFailure>, micros: u64) {
        match result {
            Ok(proof) => self.output.send(
                json!({"type": "sector", "job": id, "sector": sector.number, "us": micros}),
                proof,
            ),
            Err(failure) => self.output.send(
                json!({
                    "type": "sector-failed", "job": id, "sector": sector.number,
                    "code": failure.code.text(), "detail": shorten(&failure.detail),
                }),
                &[],
            ),
        }
    }

    fn finish_read(&self, id: u32, folder: Option<PathBuf>, opened: bool, took: Duration) {
        let mut state = self.lock();
        let place = state.reading.iter().position(|other| *other == folder);
        state
            .reading
            .swap_remove(place.expect("a running read is in the list"));
        if let Some(folder) = folder {
            if opened && took < QUICK_READ {
                *state.quick.entry(folder).or_default() += 1;
            } else {
                state.quick.remove(&folder);
            }
        }
        self.work_waits.notify_all();
        let progress = state
            .jobs
            .get_mut(&id)
            .expect("a job with a running sector is in the map");
        progress.running -= 1;
        if opened {
            progress.opened += 1;
        } else {
            progress.failed += 1;
        }
        self.finish_if_over(state, id);
    }

    fn finish_if_over(&self, mut state: MutexGuard<'_, State>, id: u32) {
        if !state.jobs.get(&id).is_some_and(Progress::is_over) {
            return;
        }
        let progress = state.jobs.remove(&id).expect("the job was just seen");
        // Release the lock first, so that a slow parent does not block other jobs.
        drop(state);
        self.output.send(
            json!({
                "type": "done", "job": id, "opened": progress.opened,
                "failed": progress.failed, "cancelled": progress.cancelled,
            }),
            &[],
        );
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state
            .lock()
            .expect("no thread panics while it holds the scheduler")
    }
}

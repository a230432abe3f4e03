//! Shares the opening threads between jobs: won blocks first, the others in turn, one sector each.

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
    /// Jobs with sectors that nobody has taken yet; the first one's turn is next.
    turns: VecDeque<u32>,
    jobs: BTreeMap<u32, Progress>,
    /// Storage folders of the sectors in work.
    reading: Vec<Option<PathBuf>>,
    /// Of how many sectors each came quickly since the last one that did not: many disks, or one that never seeks.
    quick: HashMap<PathBuf, usize>,
    /// Sectors read at a time from each storage folder, beside one more for each of its quick ones.
    folder_reads: usize,
}

/// A sector, and the storage folder that bounds its reading: none where nobody knows it, or for a won block.
type Wish = (Sector, Option<PathBuf>);

struct Progress {
    job: Arc<OpenJob>,
    /// Sectors that nobody has taken yet.
    waiting: VecDeque<Wish>,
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
    /// The next sector from a storage folder that may be asked for one more.
    fn take(&mut self, blocks_only: bool) -> Option<(u32, Arc<OpenJob>, Wish)> {
        let has_room = |(_, folder): &Wish| {
            let beside = self.reading.iter().filter(|other| *other == folder);
            folder.as_ref().is_none_or(|folder| {
                let more = self.quick.get(folder).unwrap_or(&0);
                beside.count() < self.folder_reads + more
            })
        };
        let find = |(turn, id)| {
            let Progress { job, waiting, .. } = &self.jobs[id];
            let serves = !blocks_only || job.proof_type.kind == PostKind::Winning;
            Some((turn, waiting.iter().position(has_room).filter(|_| serves)?))
        };
        let (turn, position) = self.turns.iter().enumerate().find_map(find)?;
        let id = self.turns.remove(turn)?;
        let progress = self.jobs.get_mut(&id)?;
        let wish = progress.waiting.remove(position)?;
        progress.running += 1;
        if !progress.waiting.is_empty() {
            self.turns.push_back(id);
        }
        self.reading.push(wish.1.clone());
        Some((id, Arc::clone(&progress.job), wish))
    }
}

impl Scheduler {
    /// A scheduler without jobs, for so many threads that read.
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
        let wish = |sector: &Sector| (*sector, folder(sector));
        let waiting = job.sectors.iter().map(wish).collect();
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
            // A block is due in seconds, and has one sector.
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

    /// Takes no further sector of a job. Its `done` follows when the sectors in work are finished.
    pub fn cancel(&self, id: u32) {
        let mut state = self.lock();
        let Some(progress) = state.jobs.get_mut(&id) else {
            return;
        };
        progress.cancelled = true;
        state.turns.retain(|turn| *turn != id);
        self.finish_if_over(state, id);
    }

    /// A worker thread's life. One for blocks only is free when a block is won, however slow the disks are that others read.
    pub fn work(&self, mut reader: Reader, blocks_only: bool) {
        loop {
            let (id, job, (sector, folder)) = self.take(blocks_only);
            let start = Instant::now();
            let result = open(&job, sector, &mut reader);
            let took = start.elapsed();
            if let Some(root) = &folder {
                self.report_problem(root, &result, took);
            }
            if !self.is_cancelled(id) {
                self.answer(id, &sector, &result, took.as_micros() as u64);
            }
            self.put_back(id, folder, result.is_ok(), took);
        }
    }

    fn take(&self, blocks_only: bool) -> (u32, Arc<OpenJob>, Wish) {
        let mut state = self.lock();
        loop {
            if let Some(taken) = state.take(blocks_only) {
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

    fn put_back(&self, id: u32, folder: Option<PathBuf>, opened: bool, took: Duration) {
        let mut state = self.lock();
        let place = state.reading.iter().position(|other| *other == folder);
        state
            .reading
            .swap_remove(place.expect("a sector in work has its folder in the list"));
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
        // Not under the lock: the parent may read slowly, and other jobs go on meanwhile.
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

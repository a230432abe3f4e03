//! Decides when each sector starts and when its job stops waiting for it.
//!
//! WinningPoSt starts at once. WindowPoSt jobs take turns, one sector each, as their storage paths have room. A search outlives
//! the jobs that wait for it, so that a slow read is never wasted. The one thread that runs this never touches a storage path.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use frames::Sector;
use frames::limits::{
    ANSWER_PATIENCE, LATE_PROOFS_MAX, PATH_THREADS_MIN, READ_PATIENCE, SECTORS_AT_ONCE, STALL,
    STUCK_READS_MAX,
};

use super::event::{Event, StepResult};
use super::failure::OpenFailure;
use super::io_queue::IoQueue;
use super::jobs::Jobs;
use super::open::{Challenge, Outcome, Wanted};
use super::search::{Context, Search};

/// The resolution of all timeouts.
const TICK: Duration = Duration::from_millis(100);
/// Sectors in progress that the index does not list.
const UNINDEXED_AT_ONCE: usize = 16;

pub struct Scheduler {
    context: Context,
    jobs: Jobs,
    reads: BTreeMap<u64, SectorRead>,
    reads_started: u64,
    /// Proofs that no job was waiting for any more, oldest first.
    late: VecDeque<(Wanted, Vec<u8>)>,
    /// The paths with too many stalled sectors to start another.
    full: Vec<Arc<IoQueue>>,
}

struct SectorRead {
    search: Search,
    /// The position of the storage path whose limit applies, if the sector is indexed.
    home: Option<usize>,
    /// A stalled sector does not count towards any limit but [`STUCK_READS_MAX`].
    is_stalled: bool,
    /// The jobs that wait for it, and since when.
    waiters: Vec<(u32, Instant)>,
}

impl Scheduler {
    pub fn new(context: Context, jobs: Jobs) -> Self {
        Self {
            context,
            jobs,
            reads: BTreeMap::new(),
            reads_started: 0,
            late: VecDeque::new(),
            full: Vec::new(),
        }
    }

    pub fn run(mut self, events: &Receiver<Event>) {
        let mut ticked = Instant::now();
        loop {
            let event = match self.reads.is_empty() && self.full.is_empty() {
                true => events.recv().ok(),
                false => events.recv_timeout(TICK).ok(),
            };
            match event {
                Some(Event::Open {
                    id,
                    challenge,
                    sectors,
                }) => self.open(id, challenge, sectors),
                Some(Event::Cancel(id)) => self.cancel(id),
                Some(Event::Step {
                    search,
                    step,
                    result,
                }) => self.finish_step(search, step, result),
                None => (),
            }
            if ticked.elapsed() >= TICK {
                ticked = Instant::now();
                self.tick();
            }
            self.start_waiting();
        }
    }

    fn open(&mut self, id: u32, challenge: Challenge, sectors: Vec<Sector>) {
        let challenge = Arc::new(challenge);
        self.jobs.add(id, sectors.len());
        for sector in sectors {
            let challenge = Arc::clone(&challenge);
            let wanted = Wanted { sector, challenge };
            if self.join(id, &wanted) {
                continue;
            }
            if wanted.challenge.is_urgent() {
                self.start(id, wanted, None);
            } else {
                let storage = &self.context.storage;
                let holders = storage.replica_holders(wanted.challenge.miner, sector.number);
                self.jobs.queue(holders, wanted);
            }
        }
    }

    fn cancel(&mut self, id: u32) {
        for read in self.reads.values_mut() {
            read.waiters.retain(|(job, _)| *job != id);
        }
        self.jobs.end(id, true);
    }

    /// Serves the sector from a late proof or a running search, if there is one.
    fn join(&mut self, id: u32, wanted: &Wanted) -> bool {
        let late = self.late.iter().position(|(late, _)| late == wanted);
        if let Some((_, proof)) = late.and_then(|position| self.late.remove(position)) {
            self.jobs
                .answer(id, wanted.sector.number, &Ok(proof), Duration::ZERO);
            return true;
        }
        let mut reads = self.reads.values_mut();
        let Some(read) = reads.find(|read| read.search.wanted == *wanted) else {
            return false;
        };
        if read.waiters.is_empty() {
            read.search.renew();
        }
        read.waiters.push((id, Instant::now()));
        true
    }

    fn start_waiting(&mut self) {
        loop {
            let (storage, reads) = (&self.context.storage, &self.reads);
            let homes = reads.values().filter(|read| !read.is_stalled);
            let homes: Vec<_> = homes.map(|read| read.home).collect();
            let threads = self.context.hashers[0].current_num_threads();
            let place = |holders: &[usize]| {
                let is_suspect = |&position: &usize| storage.queues[position].is_suspect();
                let home = holders.iter().copied().min_by_key(is_suspect);
                let limit = match home.map(|position| &storage.queues[position]) {
                    None => UNINDEXED_AT_ONCE,
                    Some(queue) if self.full.iter().any(|full| Arc::ptr_eq(full, queue)) => 0,
                    Some(_) if homes.len() >= SECTORS_AT_ONCE => 2,
                    // Enough to fill the depth while other sectors open their files or are hashed.
                    Some(queue) => (2 + queue.depth() / 4).max(threads.min(PATH_THREADS_MIN)),
                };
                (homes.iter().filter(|other| **other == home).count() < limit).then_some(home)
            };
            let Some((id, wanted, home)) = self.jobs.take(place) else {
                return;
            };
            if !self.join(id, &wanted) {
                self.start(id, wanted, home);
            }
        }
    }

    fn start(&mut self, id: u32, wanted: Wanted, home: Option<usize>) {
        self.reads_started += 1;
        let read = SectorRead {
            search: Search::new(self.reads_started, wanted, &self.context.storage),
            home,
            is_stalled: false,
            waiters: vec![(id, Instant::now())],
        };
        self.reads.insert(self.reads_started, read);
        self.advance(self.reads_started);
    }

    fn finish_step(&mut self, number: u64, step: u64, result: StepResult) {
        let Some(read) = self.reads.get_mut(&number) else {
            return;
        };
        match read.search.finish_step(step, result, &self.context.storage) {
            Some(proof) => self.finish(number, Ok(proof)),
            None => self.advance(number),
        }
    }

    fn advance(&mut self, number: u64) {
        let read = self.reads.get_mut(&number);
        if let Some(failure) = read.and_then(|read| read.search.advance(&self.context)) {
            self.finish(number, Err(failure));
        }
    }

    fn finish(&mut self, number: u64, outcome: Outcome) {
        let read = self.reads.remove(&number).expect("the search was running");
        let wanted = &read.search.wanted;
        for (id, since) in &read.waiters {
            self.jobs
                .answer(*id, wanted.sector.number, &outcome, since.elapsed());
        }
        if let (Ok(proof), []) = (outcome, &read.waiters[..]) {
            if self.late.len() == LATE_PROOFS_MAX {
                self.late.pop_front();
            }
            self.late.push_back((wanted.clone(), proof));
        }
    }

    fn tick(&mut self) {
        // A WinningPoSt that nobody waits for is worthless, and its calls would delay all others.
        self.reads.retain(|_, read| {
            !(read.waiters.is_empty() && read.search.wanted.challenge.is_urgent())
        });
        self.find_stalled();
        for number in Vec::from_iter(self.reads.keys().copied()) {
            self.advance(number);
        }
        self.answer_overdue();
    }

    /// A path with many stalled sectors is full. It is down if it has also stopped answering.
    fn find_stalled(&mut self) {
        let mut stalled = Vec::new();
        for read in self.reads.values_mut() {
            let queues = read.search.stalled_on();
            read.is_stalled = !queues.is_empty();
            stalled.extend(queues);
        }
        (self.full, self.context.down) = (Vec::new(), Vec::new());
        for queue in self.context.storage.all_queues() {
            queue.tick();
            let count = stalled.iter().filter(|q| Arc::ptr_eq(q, &queue)).count();
            if count < STUCK_READS_MAX {
                continue;
            }
            match queue.seems_hung() || count >= 2 * STUCK_READS_MAX {
                true => self.context.down.push(queue),
                false => self.full.push(queue),
            }
        }
    }

    /// Answers `unavailable`, so that the node can try another holder. The searches go on.
    fn answer_overdue(&mut self) {
        let is_silent = self.jobs.silence() > ANSWER_PATIENCE;
        for read in self.reads.values_mut() {
            // One stuck call may be one bad sector, so each further sector on that path still gets a short try.
            let is_lost =
                |queue: &Arc<IoQueue>| queue.seems_hung() || read.search.silence() > READ_PATIENCE;
            let is_hung = read.search.stalled_on().iter().any(is_lost);
            // A job that has just joined gives the renewed search a moment.
            let is_over =
                |(_, since): &mut (u32, Instant)| is_silent || (is_hung && since.elapsed() > STALL);
            for (id, since) in read.waiters.extract_if(.., is_over) {
                let (sector, timeout) = (read.search.wanted.sector.number, read.search.timeout());
                self.jobs.answer(id, sector, &Err(timeout), since.elapsed());
            }
        }
        let roots = &self.context.storage.roots;
        let root = |holders: &[usize]| {
            is_silent.then(|| holders.first().map(|&first| roots[first].as_path()))
        };
        while let Some((id, wanted, root)) = self.jobs.take(root) {
            let timeout = OpenFailure::timeout(root.unwrap_or(Path::new("the storage")));
            self.jobs
                .answer(id, wanted.sector.number, &Err(timeout), Duration::ZERO);
        }
    }
}

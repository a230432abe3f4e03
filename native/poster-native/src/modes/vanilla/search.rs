//! The search for a copy of one sector that yields a valid proof.
//!
//! The indexed storage paths come first, because failed lookups are slow on a busy file server. The next step starts when
//! the running ones have failed or are overdue. An overdue step goes on, and the first proof wins. Nothing here blocks.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use frames::limits::{CANDIDATES_MAX, HEDGE_DELAY, SLOW_SECTOR, STALL};
use rayon::ThreadPool;

use super::arrival::{self, Arrival};
use super::event::{Event, StepResult};
use super::failure::{OpenCode, OpenFailure};
use super::io_queue::{Call, IoQueue, Ticket};
use super::locate::{KINDS, UNMOUNTED, entries, looks_unmounted};
use super::open::{Attempt, Wanted};
use super::storage::{Source, Storage};
use crate::system::{lock, spawn_essential};

/// What all searches share.
pub struct Context {
    pub storage: Arc<Storage>,
    pub events: Sender<Event>,
    /// The hashing threads for WindowPoSt and for WinningPoSt.
    pub hashers: [Arc<ThreadPool>; 2],
    /// The paths that get no more WindowPoSt sectors.
    pub down: Vec<Arc<IoQueue>>,
}

pub struct Search {
    pub wanted: Wanted,
    ticket: Arc<Ticket>,
    progressed: Arc<Mutex<Instant>>,
    /// The storage paths that are still to be looked at by the index, by position.
    holders: VecDeque<usize>,
    has_looked_everywhere: bool,
    /// With the name of the subdirectory.
    found: Vec<(&'static str, Source)>,
    /// The replica and the cache of each attempt.
    tried: Vec<[PathBuf; 2]>,
    steps: Vec<Step>,
    steps_started: u64,
    /// The queues that may hold calls of this search.
    used: Vec<Arc<IoQueue>>,
    worst: OpenFailure,
    arrival: Option<Arrival>,
}

/// A lookup in one storage path, or an attempt with a replica and a cache.
struct Step {
    number: u64,
    sources: Vec<Source>,
    started: Instant,
}

impl Step {
    fn is_attempt(&self) -> bool {
        self.sources.len() == 2
    }

    fn stalled_sources(&self) -> impl Iterator<Item = &Source> {
        let sources = self.sources.iter();
        sources.filter(|source| source.queue.stuck_call().is_some())
    }
}

impl Search {
    /// Call [`Self::advance`] next.
    pub fn new(number: u64, wanted: Wanted, storage: &Storage) -> Self {
        let mut holders = storage.holders(wanted.challenge.miner, wanted.sector.number);
        holders.sort_by_cached_key(|&position| storage.queues[position].is_suspect());
        Self {
            ticket: Ticket::new(number, wanted.challenge.is_urgent()),
            wanted,
            progressed: Arc::new(Mutex::new(Instant::now())),
            holders: holders.into(),
            has_looked_everywhere: false,
            found: Vec::new(),
            tried: Vec::new(),
            steps: Vec::new(),
            steps_started: 0,
            used: Vec::new(),
            worst: nothing_found(),
            arrival: None,
        }
    }

    /// Forgets what has failed, because files may have been restored while a step was stuck.
    pub fn renew(&mut self) {
        let steps = &self.steps;
        let is_running = |pair: &[PathBuf; 2]| {
            let mut running = steps
                .iter()
                .map(|step| step.sources.iter().map(|s| &s.path));
            running.any(|paths| paths.eq(pair))
        };
        self.tried.retain(is_running);
        (self.has_looked_everywhere, self.worst, self.arrival) = (false, nothing_found(), None);
    }

    /// Starts the steps that are due. Returns the failure when nothing is left to try.
    pub fn advance(&mut self, context: &Context) -> Option<OpenFailure> {
        loop {
            let mut awaited = self.steps.iter().filter(|step| !self.is_overdue(step));
            if awaited.clone().any(Step::is_attempt) {
                return None;
            }
            if let Some(pair) = self.next_pair() {
                self.start_attempt(pair, context);
            } else if awaited.next().is_some() {
                return None;
            } else if let Some(position) = self.holders.pop_front() {
                self.start_lookup(position, true, context);
            } else if !self.has_looked_everywhere {
                self.has_looked_everywhere = true;
                let (miner, sector) = (self.wanted.challenge.miner, self.wanted.sector.number);
                for position in context.storage.candidates(miner, sector) {
                    self.start_lookup(position, false, context);
                }
            } else {
                return self.steps.is_empty().then(|| self.final_failure());
            }
        }
    }

    /// Returns the proof if the step produced one.
    pub fn finish_step(
        &mut self,
        number: u64,
        result: StepResult,
        storage: &Storage,
    ) -> Option<Vec<u8>> {
        let position = self.steps.iter().position(|step| step.number == number)?;
        let step = self.steps.remove(position);
        match result {
            StepResult::Found(entries, arrival) => {
                self.arrival = arrival.max(self.arrival.take());
                for entry in entries {
                    match entry {
                        Ok((_, path)) if self.found.iter().any(|(_, s)| s.path == path) => (),
                        Ok((name, path)) => self.found.push((name, storage.source(path))),
                        Err(failure) => self.fail(failure, storage),
                    }
                }
            }
            StepResult::Read(Ok(proof)) => {
                for source in &step.sources {
                    storage.read_succeeded(&source.path);
                }
                if step.started.elapsed() > SLOW_SECTOR {
                    storage.report_slow(storage.root_of(&step.sources[0].path), step.started);
                }
                return Some(proof);
            }
            StepResult::Read(Err(failure)) => self.fail(failure, storage),
        }
        None
    }

    /// How long no file of the sector has answered.
    pub fn silence(&self) -> Duration {
        lock(&self.progressed).elapsed()
    }

    /// The paths with stuck calls that the search is waiting for.
    pub fn stalled_on(&self) -> Vec<Arc<IoQueue>> {
        let mut queues = Vec::new();
        if self.silence() > STALL {
            for source in self.steps.iter().flat_map(Step::stalled_sources) {
                add_once(&mut queues, &source.queue);
            }
        }
        queues
    }

    /// The answer for a caller that cannot wait any longer.
    pub fn timeout(&self) -> OpenFailure {
        let stalled = self.steps.iter().flat_map(Step::stalled_sources);
        let mut sources = stalled.chain(self.steps.iter().flat_map(|step| &step.sources));
        OpenFailure::timeout(sources.next().map_or(Path::new("the storage"), |s| &s.path))
    }

    fn is_overdue(&self, step: &Step) -> bool {
        let age = step.started.elapsed();
        let is_pressing = || self.ticket.is_urgent || step.stalled_sources().next().is_some();
        age > SLOW_SECTOR || (age > HEDGE_DELAY && is_pressing())
    }

    /// The untried replica and cache that depend least on overdue steps and suspect paths.
    fn next_pair(&self) -> Option<[Source; 2]> {
        let named = |name| self.found.iter().filter(move |(found, _)| *found == name);
        let running = || self.steps.iter().flat_map(|step| &step.sources);
        let mut pairs = Vec::new();
        // After a Snap update, the sealed files no longer match comm_r.
        for (replicas, caches) in KINDS.into_iter().rev() {
            for (_, replica) in named(replicas) {
                pairs.extend(named(caches).map(|(_, cache)| [replica, cache]));
            }
        }
        let in_use = |pair: &[&Source; 2]| {
            let is_in_use = |source: &&&Source| running().any(|other| other.path == source.path);
            pair.iter().filter(is_in_use).count()
        };
        pairs.retain(|pair| {
            let is_tried = |tried: &[PathBuf; 2]| tried.iter().eq(pair.map(|source| &source.path));
            self.tried.len() < CANDIDATES_MAX
                && in_use(pair) < 2
                && !self.tried.iter().any(is_tried)
        });
        let best = pairs.into_iter().min_by_key(|pair| {
            let suspects = pair.iter().filter(|s| s.queue.is_suspect()).count();
            (
                in_use(pair),
                suspects,
                !Arc::ptr_eq(&pair[0].queue, &pair[1].queue),
            )
        });
        best.map(|pair| pair.map(Source::clone))
    }

    fn start_attempt(&mut self, pair: [Source; 2], context: &Context) {
        let Some(report) = self.start_step(&pair, context) else {
            return;
        };
        self.tried.push(pair.clone().map(|source| source.path));
        *lock(&self.progressed) = Instant::now();
        let [replica, cache] = pair;
        let attempt = Attempt {
            wanted: self.wanted.clone(),
            replica,
            cache,
            ticket: Arc::clone(&self.ticket),
            hashers: Arc::clone(&context.hashers[usize::from(self.ticket.is_urgent)]),
            progressed: Arc::clone(&self.progressed),
        };
        spawn_essential(move || attempt.run(|outcome| report(StepResult::Read(outcome))));
    }

    /// With `by_index`, looks only for the entries that the index lists. Otherwise it also looks for unfinished copies.
    fn start_lookup(&mut self, position: usize, by_index: bool, context: &Context) {
        let (miner, sector) = (self.wanted.challenge.miner, self.wanted.sector.number);
        let root = context.storage.roots[position].clone();
        if self.steps.iter().any(|step| step.sources[0].path == root) {
            return;
        }
        let source = context.storage.source(root.clone());
        let Some(report) = self.start_step(std::slice::from_ref(&source), context) else {
            return;
        };
        let indexed = context.storage.directories_with(miner, sector, position);
        let temporaries = (!by_index).then(|| context.storage.temporaries(&root, miner, sector));
        let look_up = move || {
            let mut found = entries(&root, miner, sector, by_index.then_some(&indexed[..]));
            if found.is_empty() && !indexed.is_empty() && looks_unmounted(&root) {
                let detail = format!("{} {UNMOUNTED}", root.display());
                found.push(Err(OpenFailure::new(OpenCode::Unavailable, detail)));
            }
            let arrival = temporaries.and_then(|known| arrival::find(&root, miner, sector, known));
            report(StepResult::Found(found, arrival));
        };
        source.queue.submit([Call {
            ticket: Arc::clone(&self.ticket),
            path: source.path.as_path().into(),
            is_read: false,
            run: Box::new(look_up),
        }]);
    }

    /// Returns the function that ends the step, or `None` if one of its paths is down.
    fn start_step(
        &mut self,
        sources: &[Source],
        context: &Context,
    ) -> Option<impl FnOnce(StepResult) + use<>> {
        let is_down = |s: &&Source| context.down.iter().any(|down| Arc::ptr_eq(down, &s.queue));
        if let Some(down) = sources
            .iter()
            .find(is_down)
            .filter(|_| !self.ticket.is_urgent)
        {
            self.fail(OpenFailure::timeout(&down.path), &context.storage);
            return None;
        }
        for source in sources {
            add_once(&mut self.used, &source.queue);
        }
        self.steps_started += 1;
        let (search, step) = (self.ticket.number, self.steps_started);
        self.steps.push(Step {
            number: step,
            sources: sources.to_vec(),
            started: Instant::now(),
        });
        let events = context.events.clone();
        Some(move |result| {
            drop(events.send(Event::Step {
                search,
                step,
                result,
            }))
        })
    }

    /// A path that does not respond may have a good copy, so `unavailable` outranks every other failure.
    fn fail(&mut self, failure: OpenFailure, storage: &Storage) {
        if let Some(file) = &failure.file {
            if failure.is_transient {
                let sector = (self.wanted.challenge.miner, self.wanted.sector.number);
                storage.read_failed(file, sector, &failure.detail);
            }
            // No other pair can succeed with this replica or cache.
            let is_unusable = |path: &PathBuf| file == path || file.parent() == Some(path);
            self.found.retain(|(_, source)| !is_unusable(&source.path));
        }
        if failure.code >= self.worst.code {
            self.worst = failure;
        }
    }

    fn final_failure(&mut self) -> OpenFailure {
        let is_cache = |name| KINDS.iter().any(|(_, caches)| *caches == name);
        let cache = self.found.iter().find(|(name, _)| is_cache(*name));
        if let Some((_, cache)) =
            cache.filter(|_| self.worst.code == OpenCode::Missing && self.worst.file.is_none())
        {
            self.worst.detail = format!("{} has no replica in any folder", cache.path.display());
        }
        self.worst.arriving = match self.arrival.clone() {
            Some(Arrival::Temporary(path)) => Some(path),
            // Complete files with wrong content are damaged, however new they are.
            Some(Arrival::InPlace(path)) if self.worst.code != OpenCode::Failed => Some(path),
            _ => None,
        };
        self.worst.clone()
    }
}

impl Drop for Search {
    fn drop(&mut self) {
        self.ticket.cancel();
        self.used.iter().for_each(|queue| queue.drop_cancelled());
    }
}

fn nothing_found() -> OpenFailure {
    OpenFailure::new(OpenCode::Missing, "no replica or no cache in any folder")
}

fn add_once(queues: &mut Vec<Arc<IoQueue>>, queue: &Arc<IoQueue>) {
    if !queues.iter().any(|known| Arc::ptr_eq(known, queue)) {
        queues.push(Arc::clone(queue));
    }
}

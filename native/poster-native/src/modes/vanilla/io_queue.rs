//! The I/O threads of one storage path. Every file system call for a vanilla proof runs here, so a hung path blocks only
//! its own threads, and only a bounded number of them.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

use frames::limits::{
    DEPTH_MAX, IO_THREADS_MAX, PATH_THREADS_MAX, PATH_THREADS_MIN, READ_PATIENCE, STALL,
    URGENT_DEPTH,
};

use super::depth::Depth;
use super::speed::{Speed, SpeedMeter};
use crate::system::{lock, spawn_essential};

/// A faster call was served from memory and says nothing about the disks.
const CACHED: Duration = Duration::from_micros(200);
/// An idle thread ends after this time.
const IDLE: Duration = Duration::from_secs(30);
/// After a call that took longer than [`STALL`], other copies are preferred for this time.
const SUSPICION: Duration = Duration::from_secs(60);

/// The I/O threads of all paths.
static THREADS: AtomicUsize = AtomicUsize::new(0);

/// Identifies the calls for one sector.
pub struct Ticket {
    /// Older sectors are served first, so that a slow disk finishes sectors one after another.
    pub number: u64,
    /// For a WinningPoSt.
    pub is_urgent: bool,
    is_cancelled: AtomicBool,
}

impl Ticket {
    pub fn new(number: u64, is_urgent: bool) -> Arc<Self> {
        Arc::new(Self {
            number,
            is_urgent,
            is_cancelled: AtomicBool::new(false),
        })
    }

    /// Refuses further calls. [`IoQueue::drop_cancelled`] removes the queued ones.
    pub fn cancel(&self) {
        self.is_cancelled.store(true, Relaxed);
    }
}

/// A file system call and what it is for.
pub struct Call {
    pub ticket: Arc<Ticket>,
    pub path: Arc<Path>,
    /// Only reads of challenged nodes are measured.
    pub is_read: bool,
    pub run: Box<dyn FnOnce() + Send>,
}

#[derive(Default)]
pub struct IoQueue {
    state: Mutex<State>,
    call_is_ready: Condvar,
}

/// Sorts urgent calls first, then by ticket, then by arrival.
type Place = (bool, u64, u64);

#[derive(Default)]
struct State {
    waiting: BTreeMap<Place, Call>,
    arrivals: u64,
    running: Vec<Running>,
    /// Running calls that no thread has picked up yet.
    ready: VecDeque<(Place, Call)>,
    threads: usize,
    depth: Depth,
    meter: SpeedMeter,
    /// When an uncached call last returned.
    answered_at: Option<Instant>,
    /// The same for reads alone.
    read_at: Option<Instant>,
    /// When a call last returned after more than [`STALL`].
    slow_at: Option<Instant>,
    /// Busy time is recorded up to here.
    metered_at: Option<Instant>,
}

struct Running {
    place: Place,
    path: Arc<Path>,
    started: Instant,
    /// The round of [`Depth`], if the call used the upper half of the depth.
    round: Option<u64>,
}

impl IoQueue {
    /// Queues calls and returns at once. A cancelled call is dropped without running.
    pub fn submit(self: &Arc<Self>, calls: impl IntoIterator<Item = Call>) {
        let mut state = lock(&self.state);
        for call in calls {
            if !call.ticket.is_cancelled.load(Relaxed) {
                state.arrivals += 1;
                let place = (!call.ticket.is_urgent, call.ticket.number, state.arrivals);
                state.waiting.insert(place, call);
            }
        }
        self.start_calls(&mut state, 0);
    }

    pub fn drop_cancelled(&self) {
        let waiting = &mut lock(&self.state).waiting;
        waiting.retain(|_, call| !call.ticket.is_cancelled.load(Relaxed));
    }

    /// Starts calls in place of those that have become stuck. Call it periodically.
    pub fn tick(self: &Arc<Self>) {
        self.start_calls(&mut lock(&self.state), 0);
    }

    pub fn depth(&self) -> usize {
        lock(&self.state).depth.calls
    }

    /// The file and the age of the oldest stuck call.
    pub fn stuck_call(&self) -> Option<(Arc<Path>, Duration)> {
        let state = lock(&self.state);
        let oldest = state.stuck().next()?;
        Some((Arc::clone(&oldest.path), oldest.started.elapsed()))
    }

    /// Whether another copy of a sector is the better choice.
    pub fn is_suspect(&self) -> bool {
        let state = lock(&self.state);
        is_within(state.slow_at, SUSPICION) || state.stuck().next().is_some()
    }

    /// Whether a call has been stuck for [`READ_PATIENCE`] and no read has returned for as long.
    /// A lookup proves nothing, because the names of a hung disk may be cached.
    pub fn seems_hung(&self) -> bool {
        let state = lock(&self.state);
        let oldest = state.running.first().map(|call| call.started.elapsed());
        oldest > Some(READ_PATIENCE) && !is_within(state.read_at, READ_PATIENCE)
    }

    /// See [`SpeedMeter::record_sector`].
    pub fn record_sector(&self, sectors: f64, hashing: Duration) {
        let mut state = lock(&self.state);
        state.meter_busy_time();
        state.meter.record_sector(sectors, hashing);
    }

    pub fn speed(&self) -> Option<Speed> {
        lock(&self.state).meter.speed()
    }

    /// Hands waiting calls to threads. The first `awake` of them need no wake-up.
    fn start_calls(self: &Arc<Self>, state: &mut State, mut awake: usize) {
        let stuck: Vec<u64> = state.stuck().map(|call| call.place.1).collect();
        while let Some(place) = state.next_call(&stuck) {
            let call = state.waiting.remove(&place).expect("it was just found");
            let active = state.running.len() - stuck.len();
            let is_loaded = !call.ticket.is_urgent && 2 * active >= state.depth.calls;
            if active == 0 {
                state.metered_at = Some(Instant::now());
            }
            state.running.push(Running {
                place,
                path: Arc::clone(&call.path),
                started: Instant::now(),
                round: is_loaded.then_some(state.depth.round),
            });
            state.ready.push_back((place, call));
            if state.running.len() > state.threads {
                state.threads += 1;
                THREADS.fetch_add(1, Relaxed);
                let queue = Arc::clone(self);
                spawn_essential(move || queue.work());
            } else if awake > 0 {
                awake -= 1;
            } else {
                self.call_is_ready.notify_one();
            }
        }
    }

    fn work(self: &Arc<Self>) {
        let mut state = lock(&self.state);
        loop {
            let waited = self
                .call_is_ready
                .wait_timeout_while(state, IDLE, |state| state.ready.is_empty());
            (state, _) = waited.expect("no thread panics while it holds a lock");
            let Some((place, call)) = state.ready.pop_front() else {
                state.threads -= 1;
                THREADS.fetch_sub(1, Relaxed);
                return;
            };
            drop(state);
            let started = Instant::now();
            (call.run)();
            let took = started.elapsed();
            state = lock(&self.state);
            state.finish(place, call.is_read, took);
            self.start_calls(&mut state, 1);
        }
    }
}

impl State {
    /// The calls that are far slower than the others, or that wait on a silent path. Oldest first.
    fn stuck(&self) -> impl Iterator<Item = &Running> {
        let patience = match is_within(self.answered_at, STALL) {
            true => STALL.max(8 * self.meter.latency()),
            false => STALL,
        };
        let is_stuck = move |call: &&Running| call.started.elapsed() > patience;
        self.running.iter().take_while(is_stuck)
    }

    /// `stuck` has the ticket number of each stuck call.
    fn next_call(&self, stuck: &[u64]) -> Option<Place> {
        let running = self.running.len();
        let first = *self.waiting.keys().next()?;
        if let (false, ..) = first {
            let unstuck = &self.running[stuck.len()..];
            let urgent = unstuck.iter().filter(|call| !call.place.0).count();
            let has_room = urgent < URGENT_DEPTH && running < PATH_THREADS_MAX + URGENT_DEPTH;
            return has_room.then_some(first);
        }
        let threads = match THREADS.load(Relaxed) < IO_THREADS_MAX {
            true => PATH_THREADS_MAX,
            false => self.threads.clamp(PATH_THREADS_MIN, PATH_THREADS_MAX),
        };
        if running >= threads.min(self.depth.calls + stuck.len()) {
            return None;
        }
        // One dead disk behind a mount must not take the threads that the other disks need.
        let healthy = self.waiting.keys().find(|place| !stuck.contains(&place.1));
        healthy.copied().or((running < DEPTH_MAX).then_some(first))
    }

    fn finish(&mut self, place: Place, is_read: bool, took: Duration) {
        self.meter_busy_time();
        let position = self.running.iter().position(|call| call.place == place);
        let call = self.running.remove(position.expect("it was running"));
        if is_read {
            self.meter.record_read(took);
        }
        if took > STALL {
            self.slow_at = Some(Instant::now());
        }
        if took > CACHED {
            self.answered_at = Some(Instant::now());
            self.read_at = self.answered_at.filter(|_| is_read).or(self.read_at);
            if is_read && let Some(round) = call.round {
                self.depth.record(round, took);
            }
        }
    }

    fn meter_busy_time(&mut self) {
        let since = self.metered_at.replace(Instant::now());
        if let Some(since) = since
            && !self.running.is_empty()
        {
            self.meter.record_busy(since.elapsed());
        }
    }
}

fn is_within(at: Option<Instant>, time: Duration) -> bool {
    at.is_some_and(|at| at.elapsed() < time)
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;
    use std::sync::mpsc::channel;

    use frames::limits::DEPTH_MIN;

    use super::*;

    fn call(ticket: &Arc<Ticket>, run: impl FnOnce() + Send + 'static) -> Call {
        Call {
            ticket: Arc::clone(ticket),
            path: Path::new("/a/1").into(),
            is_read: true,
            run: Box::new(run),
        }
    }

    /// Calls of a new ticket that block while `gate` is locked for writing.
    fn block(queue: &Arc<IoQueue>, gate: &Arc<RwLock<()>>, number: u64, calls: usize) {
        let ticket = Ticket::new(number, false);
        let gates = (0..calls).map(|_| Arc::clone(gate));
        queue.submit(gates.map(|gate| call(&ticket, move || drop(gate.read()))));
    }

    /// Lets the running calls become stuck, and returns how many run afterwards.
    fn stall(queue: &Arc<IoQueue>) -> usize {
        for call in &mut lock(&queue.state).running {
            call.started -= 2 * STALL;
        }
        queue.tick();
        lock(&queue.state).running.len()
    }

    #[test]
    fn a_hung_path_keeps_threads_for_other_sectors_and_for_a_winning_post() {
        let (queue, gate) = (Arc::<IoQueue>::default(), Arc::<RwLock<()>>::default());
        let _closed = gate.write();
        let (sender, results) = channel();
        let report = |number, is_urgent| {
            let sender = sender.clone();
            // A call may run after the test has ended.
            let run = move || _ = sender.send(number);
            queue.submit([call(&Ticket::new(number, is_urgent), run)]);
        };
        block(&queue, &gate, 0, 1_000);
        assert!(lock(&queue.state).running.len() >= DEPTH_MIN);
        assert_eq!((0..100).map(|_| stall(&queue)).max(), Some(DEPTH_MAX));
        report(1, false);
        assert_eq!(results.recv(), Ok(1));
        (2..1_000).for_each(|number| block(&queue, &gate, number, 1));
        (0..100).for_each(|_| _ = stall(&queue));
        report(1_000, false);
        assert!(lock(&queue.state).threads <= PATH_THREADS_MAX);
        report(1_001, true);
        assert_eq!(results.recv(), Ok(1_001));
    }

    #[test]
    fn a_path_with_an_old_call_seems_hung_only_while_no_read_returns() {
        let queue = IoQueue::default();
        lock(&queue.state)
            .running
            .extend((0..3).map(|arrival| Running {
                place: (true, 0, arrival),
                path: Path::new("/a/1").into(),
                started: Instant::now() - 2 * READ_PATIENCE,
                round: None,
            }));
        for (arrival, is_read) in [(1, false), (2, true)] {
            let mut state = lock(&queue.state);
            state.finish((true, 0, arrival), is_read, STALL);
            state.answered_at = None;
            drop(state);
            assert_eq!(queue.seems_hung(), !is_read);
        }
    }

    #[test]
    fn cancelled_calls_are_dropped_without_running() {
        let (queue, gate) = (Arc::<IoQueue>::default(), Arc::<RwLock<()>>::default());
        let _closed = gate.write();
        block(&queue, &gate, 0, DEPTH_MIN);
        let (ticket, (sender, results)) = (Ticket::new(1, false), channel());
        let senders = [sender.clone(), sender];
        let [early, late] = senders.map(|s| call(&ticket, move || s.send(()).unwrap()));
        queue.submit([early]);
        ticket.cancel();
        queue.drop_cancelled();
        queue.submit([late]);
        assert!(results.recv().is_err());
    }
}

//! Reports the phases and progress of one proof. Every report follows real work.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};

use super::pause::Pause;
use crate::output::Output;
use crate::own_engine::Engine;
use crate::system::disk_reads;

/// Shortest time between two progress frames of a job.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Start and end of the phases of one proof.
pub struct Phases {
    job: u32,
    output: Arc<Output>,
    pause: Arc<Pause>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The engine, once it is chosen.
    engine: Option<Engine>,
    current: Option<(&'static str, Instant)>,
    progress_sent: Option<Instant>,
    times: Map<String, Value>,
}

impl Phases {
    /// No phase yet.
    pub fn new(job: u32, output: Arc<Output>, pause: Arc<Pause>) -> Self {
        Self {
            job,
            output,
            pause,
            state: Mutex::default(),
        }
    }

    /// The process's pause state.
    pub fn pause(&self) -> &Arc<Pause> {
        &self.pause
    }

    /// Sets the engine that later phases report.
    pub fn set_engine(&self, engine: Engine) {
        self.lock().engine = Some(engine);
    }

    /// Ends the current phase and starts the next, after a pause if there is one.
    pub fn start(&self, phase: &'static str) {
        self.end();
        self.pause.wait();
        let mut state = self.lock();
        state.current = Some((phase, Instant::now()));
        state.progress_sent = None;
        let mut header =
            json!({"type": "phase", "job": self.job, "phase": phase, "state": "start"});
        if let Some(engine) = state.engine {
            header["engine"] = json!(engine.name());
        }
        self.output.send(header, &[]);
    }

    /// Reports that the current phase has advanced. `permille` is its finished share, or 0 if that is unknown.
    pub fn progress(&self, permille: usize) {
        let mut state = self.lock();
        let Some((phase, _)) = state.current else {
            return;
        };
        let is_due = state
            .progress_sent
            .is_none_or(|sent| sent.elapsed() >= PROGRESS_INTERVAL);
        if is_due {
            state.progress_sent = Some(Instant::now());
            self.output.send(
                json!({"type": "phase", "job": self.job, "phase": phase, "state": "progress", "permille": permille}),
                &[],
            );
        }
    }

    /// Runs `work` and reports progress while the process reads from disk. bellperson maps the parameter file and reports nothing
    /// while the kernel pages it in, so a cold file would look like a hung proof.
    pub fn report_paging<T>(&self, work: impl FnOnce() -> T) -> T {
        let mut before = disk_reads();
        thread::scope(|scope| {
            let (_running, finished) = channel::<()>();
            scope.spawn(move || {
                while finished.recv_timeout(PROGRESS_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    let now = disk_reads();
                    if now != before {
                        self.progress(0);
                    }
                    before = now;
                }
            });
            work()
        })
    }

    /// Ends the current phase.
    pub fn end(&self) {
        let mut state = self.lock();
        let Some((phase, start)) = state.current.take() else {
            return;
        };
        let ms = millis(start.elapsed());
        state.times.insert(phase.to_string(), json!(ms));
        self.output.send(
            json!({"type": "phase", "job": self.job, "phase": phase, "state": "end", "ms": ms}),
            &[],
        );
    }

    /// Milliseconds of each finished phase.
    pub fn times(&self) -> Map<String, Value> {
        self.lock().times.clone()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state
            .lock()
            .expect("no thread panics while it holds the phases")
    }
}

/// Whole milliseconds.
pub fn millis(duration: Duration) -> u64 {
    duration.as_millis() as u64
}

//! Pauses proofs while the machine computes a WinningPoSt. A process with GPU kernels cannot safely be stopped by a
//! signal, so the provers wait here between steps.

use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use post_prover::Turns;

use crate::gpu_lock::GpuLock;

/// The pause state of the process.
#[derive(Default)]
pub struct Pause {
    /// When the pause expires, or `None` if there is no pause.
    until: Mutex<Option<Instant>>,
    over: Condvar,
}

impl Pause {
    /// Starts or extends the pause. It expires by itself, so that a lost `resume` cannot cost a deadline.
    pub fn begin(&self, longest: Duration) {
        *self.lock() = Some(Instant::now() + longest);
    }

    /// Resumes proofs.
    pub fn end(&self) {
        *self.lock() = None;
        self.over.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, Option<Instant>> {
        self.until
            .lock()
            .expect("no thread panics while it holds the pause")
    }

    fn is_wanted(&self) -> bool {
        left(*self.lock()).is_some()
    }

    /// Blocks until the pause ends.
    pub fn wait(&self) {
        let mut until = self.lock();
        while let Some(left) = left(*until) {
            until = self
                .over
                .wait_timeout(until, left)
                .expect("no thread panics while it holds the pause")
                .0;
        }
    }
}

/// One job's turns on the GPU. The GPU is free during a pause.
pub struct PausedTurns {
    pub pause: Arc<Pause>,
    pub lock: GpuLock,
}

impl Turns for PausedTurns {
    fn must_give_way(&self) -> bool {
        self.pause.is_wanted() || self.lock.must_give_way()
    }

    fn wait_for_turn(&self) {
        if self.pause.is_wanted() {
            self.end_turn();
            self.pause.wait();
        }
        self.lock.wait_for_turn();
    }

    fn end_turn(&self) {
        self.lock.end_turn();
    }
}

fn left(until: Option<Instant>) -> Option<Duration> {
    until?
        .checked_duration_since(Instant::now())
        .filter(|left| !left.is_zero())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_expires_without_a_resume() {
        let pause = Pause::default();
        pause.begin(Duration::from_millis(1));
        pause.wait();
        assert!(!pause.is_wanted());
    }

    #[test]
    fn one_resume_ends_all_pauses_and_another_one_does_nothing() {
        let pause = Pause::default();
        for _ in 0..2 {
            pause.begin(Duration::from_secs(3600));
        }
        assert!(pause.is_wanted());
        for _ in 0..2 {
            pause.end();
            assert!(!pause.is_wanted());
        }
    }
}

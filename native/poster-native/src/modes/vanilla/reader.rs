//! The scans' file system calls, with timeouts for disks and mounts that may hang.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use super::storage::Storage;
use crate::system::spawn_essential;

/// Tasks that start together.
const BATCH: usize = 64;
/// The next batch starts after this time at the latest, so 2,000 hung paths delay the last one by 1.3 s.
const BATCH_WAIT: Duration = Duration::from_millis(40);

/// Runs each call on its own thread. A thread that hangs is left behind, and its path gets no further calls.
pub struct Reader {
    pub storage: Arc<Storage>,
}

impl Reader {
    pub fn new(storage: &Arc<Storage>) -> Self {
        Self {
            storage: Arc::clone(storage),
        }
    }

    /// Runs `task`. Returns `None` on timeout, or at once if the path is known to hang.
    pub fn call<T: Send + 'static>(
        &self,
        path: &Path,
        timeout: Duration,
        task: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let answers = self.collect(path, timeout, move |answer| {
            // The receiver is gone after a timeout.
            let _ = answer.send(task());
        });
        answers?.pop()
    }

    /// Like `call`, but collects all values that `task` sends. Each value restarts the timeout.
    pub fn collect<T: Send + 'static>(
        &self,
        path: &Path,
        timeout: Duration,
        task: impl FnOnce(&Sender<T>) + Send + 'static,
    ) -> Option<Vec<T>> {
        if self.storage.is_hung(path) {
            return None;
        }
        let (sender, receiver) = channel();
        let runs = Arc::new(());
        let watch = Arc::downgrade(&runs);
        spawn_essential(move || {
            let _runs = runs;
            task(&sender);
        });
        let mut answers = Vec::new();
        loop {
            match receiver.recv_timeout(timeout) {
                Ok(answer) => answers.push(answer),
                Err(RecvTimeoutError::Disconnected) => return Some(answers),
                Err(RecvTimeoutError::Timeout) => {
                    self.storage.mark_hung(path, watch);
                    return None;
                }
            }
        }
    }
}

/// Runs each task on its own thread, and waits for them for about `wait`. Only slow tasks add up to many threads.
pub fn run_all(tasks: Vec<impl FnOnce() + Send + 'static>, wait: Duration) {
    let (started, mut tasks) = (Instant::now(), tasks.into_iter().peekable());
    let (running, all_finished) = channel::<()>();
    while tasks.peek().is_some() {
        let (batch, batch_finished) = channel::<()>();
        for task in tasks.by_ref().take(BATCH) {
            let guards = (running.clone(), batch.clone());
            spawn_essential(move || {
                task();
                drop(guards);
            });
        }
        drop(batch);
        let _ = batch_finished.recv_timeout(BATCH_WAIT);
    }
    drop(running);
    let _ = all_finished.recv_timeout(wait.saturating_sub(started.elapsed()));
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::thread;

    use super::*;

    const LONG: Duration = Duration::from_secs(600);

    #[test]
    fn a_hung_call_blocks_only_its_path_and_only_until_it_returns() {
        let storage = Storage::new(vec!["/a".into()]);
        let reader = Reader::new(&storage);
        let [bad, good] = ["/a/1", "/a/2"].map(Path::new);
        let (end, hanging) = channel::<()>();
        let hang = move || hanging.recv().is_ok();
        assert_eq!(reader.call(bad, Duration::ZERO, hang), None);
        assert_eq!(reader.call(bad, LONG, || 1), None);
        assert_eq!(reader.call(good, LONG, || 2), Some(2));
        drop(end);
        while storage.is_hung(bad) {
            thread::yield_now();
        }
        assert_eq!(reader.call(bad, LONG, || 3), Some(3));
    }

    #[test]
    fn tasks_that_hang_do_not_keep_later_ones_from_starting() {
        let (all, (sender, finished)) = (Arc::new(Barrier::new(3 * BATCH)), channel());
        let task = |_| {
            let (all, sender) = (Arc::clone(&all), sender.clone());
            move || sender.send(all.wait()).unwrap()
        };
        run_all((0..3 * BATCH).map(task).collect(), LONG);
        assert_eq!(finished.try_iter().count(), 3 * BATCH);
    }
}

//! File system calls with timeouts, for disks and mounts that may hang.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{channel, Receiver, RecvTimeoutError, Sender};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use frames::limits::PATIENCE_TURNS_MAX;
use rayon::{ThreadPool, ThreadPoolBuilder};

use super::storage::Storage;

/// Runs one thread's calls on a helper pool. A pool that hangs is abandoned and replaced.
pub struct Reader {
    /// Shared by all readers.
    pub storage: Arc<Storage>,
    helper: ThreadPool,
}

impl Reader {
    pub fn new(storage: &Arc<Storage>) -> Self {
        Self {
            storage: Arc::clone(storage),
            helper: start_helper(),
        }
    }

    /// Runs `task`. Returns `None` on timeout, or at once if one of the paths is known to hang.
    pub fn call<T: Send + 'static>(
        &mut self,
        paths: &[&Path],
        timeout: Duration,
        task: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let answers = self.collect(paths, timeout, move |answer| {
            // The receiver is gone after a timeout.
            let _ = answer.send(task());
        });
        answers?.pop()
    }

    /// Like `call`, but collects all values that `task` sends. Each value restarts the timeout.
    pub fn collect<T: Send + 'static>(
        &mut self,
        paths: &[&Path],
        timeout: Duration,
        task: impl FnOnce(&Sender<T>) + Send + 'static,
    ) -> Option<Vec<T>> {
        if paths.iter().any(|path| self.storage.is_hung(path)) {
            return None;
        }
        let (sender, receiver) = channel();
        let runs = Arc::new(());
        let watch = Arc::downgrade(&runs);
        self.helper.spawn(move || {
            let _runs = runs;
            task(&sender);
        });
        let answers = self.receive(&receiver, paths, timeout);
        if answers.is_none() {
            self.storage.mark_hung(paths, watch);
            self.helper = start_helper();
        }
        answers
    }

    /// Extends the timeout while the storage path delivers other sectors: a busy disk is not a hung one.
    fn receive<T>(
        &self,
        receiver: &Receiver<T>,
        paths: &[&Path],
        timeout: Duration,
    ) -> Option<Vec<T>> {
        let mut answers = Vec::new();
        let mut turns = 0;
        loop {
            match receiver.recv_timeout(timeout) {
                Ok(answer) => {
                    turns = 0;
                    answers.push(answer);
                }
                Err(RecvTimeoutError::Disconnected) => return Some(answers),
                Err(RecvTimeoutError::Timeout) => {
                    turns += 1;
                    if turns == PATIENCE_TURNS_MAX
                        || !self.storage.was_read_within(paths[0], timeout)
                    {
                        return None;
                    }
                }
            }
        }
    }
}

/// Runs `task` for all storage paths in parallel, so that several hung paths cost a single timeout.
pub fn for_each_root<T: Send>(
    storage: &Arc<Storage>,
    task: impl Fn(&mut Reader, &Path) -> T + Sync,
) -> Vec<T> {
    let task = |root: &PathBuf| task(&mut Reader::new(storage), root);
    thread::scope(|scope| {
        let roots = storage.roots.iter();
        let tasks: Vec<_> = roots.map(|root| scope.spawn(|| task(root))).collect();
        let answers = tasks.into_iter().map(|task| task.join());
        answers
            .map(|answer| answer.expect("a task does not panic"))
            .collect()
    })
}

/// Concurrent reads within one sector. WinningPoSt has 66 challenges, and disks are faster with several queued reads.
const SECTOR_READS: usize = 4;

/// rust-fil-proofs reads on the current rayon pool. A private pool keeps a hung read out of the global one.
fn start_helper() -> ThreadPool {
    ThreadPoolBuilder::new()
        .num_threads(SECTOR_READS)
        .build()
        .expect("the process can start threads")
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::time::Instant;

    use super::*;

    const LONG: Duration = Duration::from_secs(600);

    #[test]
    fn a_hung_call_blocks_only_its_path_and_only_until_it_returns() {
        let storage = Storage::new(vec!["/a".into()]);
        let mut reader = Reader::new(&storage);
        let [bad, good] = ["/a/1", "/a/2"].map(Path::new);
        let (end, hanging) = channel::<()>();
        let hang = move || hanging.recv().is_ok();
        assert_eq!(reader.call(&[bad], Duration::ZERO, hang), None);
        assert_eq!(reader.call(&[good, bad], LONG, || 1), None);
        assert_eq!(reader.call(&[good], LONG, || 2), Some(2));
        drop(end);
        while storage.is_hung(bad) {
            thread::yield_now();
        }
        assert_eq!(reader.call(&[bad], LONG, || 3), Some(3));
    }

    #[test]
    fn a_busy_disk_extends_the_timeout_up_to_a_limit() {
        let storage = Storage::new(vec!["/a".into(), "/b".into()]);
        let mut reader = Reader::new(&storage);
        let [path, beside] = ["/a/1", "/b/1"].map(Path::new);
        storage.record_read(&[Path::new("/a/2")], Instant::now() + LONG);
        let timeout = Duration::from_millis(300);
        let slow = move || {
            let start = Instant::now();
            while start.elapsed() < timeout * 3 / 2 {
                thread::yield_now();
            }
        };
        assert_eq!(reader.call(&[beside], timeout, slow), None);
        assert_eq!(reader.call(&[path], timeout, slow), Some(()));
        let (_end, hanging) = channel::<()>();
        let hang = move || hanging.recv().is_ok();
        assert_eq!(reader.call(&[path], Duration::from_millis(1), hang), None);
    }

    #[test]
    fn storage_paths_are_visited_in_parallel() {
        let storage = Storage::new(vec!["/a".into(), "/b".into(), "/c".into()]);
        let all = Barrier::new(3);
        let tasks = for_each_root(&storage, |_, root| {
            all.wait();
            root.to_path_buf()
        });
        assert_eq!(tasks, storage.roots);
    }

    #[test]
    fn calls_run_on_a_private_thread_pool() {
        let mut reader = Reader::new(&Storage::new(Vec::new()));
        let threads = reader.call(&[], LONG, rayon::current_num_threads);
        assert_eq!(threads, Some(SECTOR_READS));
    }
}

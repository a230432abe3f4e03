//! Looks at disks and shares that may never answer, without waiting for them for ever.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{channel, Receiver, RecvTimeoutError, Sender};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use frames::limits::PATIENCE_TURNS_MAX;
use rayon::{ThreadPool, ThreadPoolBuilder};

use super::storage::Storage;

/// One thread's way to the storage folders: a helper looks, and is left behind where it hangs.
pub struct Reader {
    /// Shared by all readers.
    pub storage: Arc<Storage>,
    helper: ThreadPool,
}

impl Reader {
    /// A reader with a helper of its own.
    pub fn new(storage: &Arc<Storage>) -> Self {
        Self {
            storage: Arc::clone(storage),
            helper: start_helper(),
        }
    }

    /// What `look` returns; `None` if that takes longer than `timeout`, or if something hangs at one of the paths already.
    pub fn call<T: Send + 'static>(
        &mut self,
        paths: &[&Path],
        timeout: Duration,
        look: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let answers = self.collect(paths, timeout, move |answer| {
            // Nobody listens any more to one that took too long.
            let _ = answer.send(look());
        });
        answers?.pop()
    }

    /// All that `look` sends; `timeout` is for each of them.
    pub fn collect<T: Send + 'static>(
        &mut self,
        paths: &[&Path],
        timeout: Duration,
        look: impl FnOnce(&Sender<T>) + Send + 'static,
    ) -> Option<Vec<T>> {
        if paths.iter().any(|path| self.storage.is_hung(path)) {
            return None;
        }
        let (sender, receiver) = channel();
        let runs = Arc::new(());
        let watch = Arc::downgrade(&runs);
        self.helper.spawn(move || {
            let _runs = runs;
            look(&sender);
        });
        let answers = self.receive(&receiver, paths, timeout);
        if answers.is_none() {
            self.storage.mark_hung(paths, watch);
            self.helper = start_helper();
        }
        answers
    }

    /// The timeout begins anew while sectors are read from the folder: one disk serves the threads one after another.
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

/// What `look` returns of each storage folder. Each has a reader of its own: all that hang together cost the time of one.
pub fn for_each_root<T: Send>(
    storage: &Arc<Storage>,
    look: impl Fn(&mut Reader, &Path) -> T + Sync,
) -> Vec<T> {
    let look = |root: &PathBuf| look(&mut Reader::new(storage), root);
    thread::scope(|scope| {
        let roots = storage.roots.iter();
        let looks: Vec<_> = roots.map(|root| scope.spawn(|| look(root))).collect();
        let answers = looks.into_iter().map(|look| look.join());
        answers
            .map(|answer| answer.expect("a look does not panic"))
            .collect()
    })
}

/// Reads of one sector at a time: a winning one has 66 challenges, and a disk serves several sooner than one after another.
const SECTOR_READS: usize = 4;

/// A pool of its own: the library reads with the threads of the pool it is called in, and those that all share must not hang.
fn start_helper() -> ThreadPool {
    ThreadPoolBuilder::new()
        .num_threads(SECTOR_READS)
        .build()
        .expect("the system gives this process a thread")
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::time::Instant;

    use super::*;

    const LONG: Duration = Duration::from_secs(600);

    #[test]
    fn a_look_that_hangs_costs_what_it_looks_at_until_it_ends() {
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
    fn a_look_waits_in_line_while_sectors_are_read_from_its_folder_but_not_for_ever() {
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
    fn folders_are_looked_at_side_by_side() {
        let storage = Storage::new(vec!["/a".into(), "/b".into(), "/c".into()]);
        let all = Barrier::new(3);
        let looks = for_each_root(&storage, |_, root| {
            all.wait();
            root.to_path_buf()
        });
        assert_eq!(looks, storage.roots);
    }

    #[test]
    fn the_library_reads_with_no_thread_that_others_need() {
        let mut reader = Reader::new(&Storage::new(Vec::new()));
        let threads = reader.call(&[], LONG, rayon::current_num_threads);
        assert_eq!(threads, Some(SECTOR_READS));
    }
}

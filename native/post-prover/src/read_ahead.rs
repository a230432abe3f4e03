//! Threads that read ahead of a proof. They are not rayon's, because a slow disk must not block a computing thread.

use std::sync::Mutex;
use std::sync::mpsc::{IntoIter, sync_channel};
use std::thread;

use crate::ProveError;

/// Chunks in memory beside the one in use, including the one being read.
pub(crate) const CHUNKS_AHEAD: usize = 2;
/// Even on few cores, an SSD or a network mount needs several requests in flight.
const READERS_MIN: usize = 4;
/// This many threads decode faster than a disk delivers.
const READERS_MAX: usize = 16;

/// Runs `loads` on another thread, at most [`CHUNKS_AHEAD`] items ahead of `consume`. Loading ends at the first error, or when
/// `consume` returns.
pub(crate) fn read_ahead<T: Send, R>(
    loads: impl Iterator<Item = Result<T, ProveError>> + Send,
    consume: impl FnOnce(IntoIter<Result<T, ProveError>>) -> R,
) -> R {
    thread::scope(|scope| {
        let (sender, receiver) = sync_channel(CHUNKS_AHEAD - 1);
        scope.spawn(move || {
            for loaded in loads {
                let has_failed = loaded.is_err();
                if sender.send(loaded).is_err() || has_failed {
                    return;
                }
            }
        });
        consume(receiver.into_iter())
    })
}

/// How many threads read the parameter file.
pub(crate) fn readers() -> usize {
    rayon::current_num_threads().clamp(READERS_MIN, READERS_MAX)
}

/// Calls `read` for each piece on several threads. Pieces start in order, so that the disk sees an almost sequential read.
pub(crate) fn for_each_piece<T>(
    threads: usize,
    pieces: impl ExactSizeIterator<Item = T> + Send,
    read: impl Fn(T) -> Result<(), ProveError> + Sync,
) -> Result<(), ProveError> {
    let threads = threads.min(pieces.len());
    let state = Mutex::new(Ok(pieces));
    let lock = || state.lock().expect("no thread panics under this lock");
    let next = || lock().as_mut().ok()?.next();
    let work = || {
        while let Some(piece) = next() {
            if let Err(error) = read(piece) {
                *lock() = Err(error);
            }
        }
    };
    thread::scope(|scope| {
        for _ in 1..threads {
            scope.spawn(work);
        }
        work();
    });
    lock().as_ref().map(drop).map_err(Clone::clone)
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use super::*;

    #[test]
    fn loading_runs_ahead_by_a_bounded_number_of_chunks_and_ends_with_the_consumer() {
        let begun = AtomicUsize::new(0);
        let loads = (0..100).map(|_| Ok(begun.fetch_add(1, SeqCst)));
        read_ahead(loads, |loaded| {
            for (index, item) in loaded.take(10).enumerate() {
                assert_eq!(item, Ok(index));
                while begun.load(SeqCst) < index + 1 + CHUNKS_AHEAD {
                    thread::yield_now();
                }
            }
        });
        assert_eq!(begun.into_inner(), 10 + CHUNKS_AHEAD);
    }

    #[test]
    fn an_error_is_the_last_item() {
        let loads = [Ok(1), Err(ProveError::Blocks), Ok(2)];
        let seen: Vec<_> = read_ahead(loads.iter().cloned(), Iterator::collect);
        assert_eq!(seen, loads[..2]);
    }

    #[test]
    fn pieces_are_read_at_the_same_time_and_one_failure_fails_all() {
        let together = Barrier::new(READERS_MIN);
        let result = for_each_piece(readers(), 0..READERS_MIN, |piece| {
            together.wait();
            (piece != 1).then_some(()).ok_or(ProveError::Blocks)
        });
        assert_eq!(result, Err(ProveError::Blocks));
    }
}

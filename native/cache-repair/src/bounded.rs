//! File operations with a time limit. Each runs on its own thread, which is abandoned if the mount hangs.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use crate::error::{Cause, RepairError, Result};

/// The time limit of one operation.
#[derive(Clone, Copy, Debug)]
pub struct Bounded(pub Duration);

/// A running operation.
pub(crate) struct Pending<T> {
    path: PathBuf,
    started: Instant,
    limit: Duration,
    result: Receiver<Result<T>>,
}

impl Bounded {
    pub(crate) fn start<T: Send + 'static>(
        self,
        path: &Path,
        operation: impl FnOnce(&Path) -> Result<T> + Send + 'static,
    ) -> Pending<T> {
        let (sender, result) = channel();
        let owned = path.to_path_buf();
        thread::spawn(move || sender.send(operation(&owned)));
        Pending {
            path: path.into(),
            started: Instant::now(),
            limit: self.0,
            result,
        }
    }

    pub(crate) fn start_read<T: Send + 'static>(
        self,
        path: &Path,
        operation: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Pending<T> {
        self.start(path, |path| {
            operation(path).map_err(|error| RepairError::reading(path, &error))
        })
    }

    pub(crate) fn read<T: Send + 'static>(
        self,
        path: &Path,
        operation: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        self.start_read(path, operation).wait()
    }

    pub(crate) fn write<T: Send + 'static>(
        self,
        path: &Path,
        operation: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        self.start(path, |path| {
            operation(path).map_err(|error| RepairError::writing(path, &error))
        })
        .wait()
    }
}

impl<T> Pending<T> {
    /// The limit counts from the start, so operations that hang together cost one limit.
    pub(crate) fn wait(self) -> Result<T> {
        let left = self.limit.saturating_sub(self.started.elapsed());
        self.result.recv_timeout(left).unwrap_or_else(|_| {
            let predicate = format!("did not respond within {:?}", self.limit);
            Err(RepairError::at(Cause::Hung, &self.path, &predicate))
        })
    }
}

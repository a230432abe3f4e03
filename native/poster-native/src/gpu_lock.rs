//! Shares a GPU with Lotus through bellperson's two lock files in `TMPDIR`.
//!
//! In bellperson, every user of the GPU holds the GPU lock. A PoSt first takes the priority lock, which makes a sealing job release
//! the GPU lock. We hold the priority lock only until we have the GPU lock. Sealing jobs then wait for the whole proof, but another
//! process's WinningPoSt can take the priority lock, and we yield to it before our next kernel.
//!
//! The files are opened read-only and never created here, because bellperson panics on a lock file that it may not write.

use std::env;
use std::fs::{self, File, TryLockError};
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use post_prover::Turns;
use proofs_core::{HAS_GPU_CODE, set_variable};

use crate::error::Failure;

const PRIORITY: &str = "bellman.priority.lock";
const GPU: &str = "bellman.gpu.lock";
/// A sealing job holds the priority lock for an instant when it checks that lock. A PoSt holds it for longer than this.
const INSTANT: Duration = Duration::from_millis(20);

static SHARED_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// Moves this process's bellperson locks into the working directory, so that only [`GpuLock`] touches the shared ones. Call it
/// before any thread exists.
pub fn take_over_locking() -> Result<(), Failure> {
    if !HAS_GPU_CODE {
        return Ok(());
    }
    let private = "bellperson-locks";
    let private = fs::create_dir_all(private)
        .and_then(|()| fs::canonicalize(private))
        .map_err(|error| Failure::io(format!("creating ./{private}: {error}")))?;
    SHARED_FOLDER.get_or_init(env::temp_dir);
    set_variable("TMPDIR", private);
    set_variable("BELLPERSON_GPUS_PER_LOCK", "0");
    Ok(())
}

/// One proof's hold on the GPU. Dropping it releases the GPU.
#[derive(Default)]
pub struct GpuLock {
    held: Mutex<Option<File>>,
    is_background: bool,
}

impl GpuLock {
    /// A background proof never takes the priority lock, so it waits for a sealing job instead of interrupting it.
    pub fn new(is_background: bool) -> Self {
        Self {
            held: Mutex::default(),
            is_background,
        }
    }
}

impl Turns for GpuLock {
    fn must_give_way(&self) -> bool {
        let held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        // The first job of a sealer creates the lock file, possibly during our proof.
        is_post_waiting() || (held.is_none() && open(GPU).is_some())
    }

    fn wait_for_turn(&self) {
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        if held.is_none() || is_post_waiting() {
            *held = None;
            while self.is_background && is_post_waiting() {
                thread::sleep(INSTANT);
            }
            let _priority = (!self.is_background).then(|| lock(PRIORITY));
            *held = lock(GPU);
        }
    }

    fn end_turn(&self) {
        *self.held.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

fn is_post_waiting() -> bool {
    let is_taken = || {
        open(PRIORITY)
            .is_some_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    };
    is_taken() && {
        thread::sleep(INSTANT);
        is_taken()
    }
}

/// A proof without the lock may still succeed, so errors are only logged.
fn lock(name: &str) -> Option<File> {
    let file = open(name)?;
    if file.try_lock().is_ok() {
        return Some(file);
    }
    let path = SHARED_FOLDER.get()?.join(name);
    log::warn!(
        "waiting for {}, which another process holds",
        path.display()
    );
    file.lock()
        .inspect_err(|error| log::warn!("cannot lock {name}: {error}"))
        .ok()?;
    Some(file)
}

/// A missing file means that no other process has used the GPU yet.
fn open(name: &str) -> Option<File> {
    match File::open(SHARED_FOLDER.get()?.join(name)) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            log::warn!("cannot open {name}: {error}");
            None
        }
        result => result.ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_real_proof_interrupts_a_sealing_job() {
        let folder = tempfile::tempdir().unwrap();
        SHARED_FOLDER.set(folder.path().to_path_buf()).unwrap();
        for name in [PRIORITY, GPU] {
            File::create(folder.path().join(name)).unwrap();
        }
        for is_background in [true, false] {
            let sealing = lock(GPU).unwrap();
            let proof = thread::spawn(move || GpuLock::new(is_background).wait_for_turn());
            if is_background {
                thread::sleep(10 * INSTANT);
                assert!(!is_post_waiting());
            }
            while !is_background && !is_post_waiting() {
                thread::sleep(INSTANT);
            }
            assert!(!proof.is_finished());
            drop(sealing);
            proof.join().unwrap();
        }
    }
}

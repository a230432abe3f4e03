//! Settings that the proving libraries read once from the environment.

use std::env;
use std::ffi::OsStr;
use std::path::Path;

use ec_gpu_gen::threadpool::THREAD_POOL;
use rayon::ThreadPoolBuilder;

use crate::{CoreError, guarded};

/// Must be applied before the first library call.
#[derive(Clone, Copy, Debug)]
pub struct Settings<'a> {
    /// The number of compute threads.
    pub threads: usize,
    /// The SDR parent cache folder. Only sealing needs it.
    pub parent_cache: Option<&'a Path>,
}

/// Applies settings. Call it first in `main`, before any thread exists: the environment is shared, and the library's settings are
/// read once, at first use.
pub fn apply_settings(settings: &Settings<'_>) {
    let threads = settings.threads.to_string();
    // rayon (library), ec-gpu-gen (multi-exponentiation and FFT), filecoin-proofs (synthesis) have one knob each.
    set_variable("RAYON_NUM_THREADS", &threads);
    set_variable("EC_GPU_NUM_THREADS", &threads);
    set_variable("FIL_PROOFS_WINDOW_POST_SYNTHESIS_NUM_CPUS", &threads);
    if let Some(folder) = settings.parent_cache {
        set_variable("FIL_PROOFS_PARENT_CACHE", folder);
    }
}

/// Sets a variable for the proving libraries, which have no other way to be configured. Call it before any thread exists.
#[expect(unsafe_code)]
pub fn set_variable(name: &str, value: impl AsRef<OsStr>) {
    // SAFETY: only C code that reads the environment on another thread could race, and the worker has no other thread yet.
    unsafe { env::set_var(name, value) }
}

/// Starts rayon's global pool now. If it failed to start lazily, it could never be started again.
pub fn start_threads() -> Result<(), CoreError> {
    guarded(|| Ok(ThreadPoolBuilder::new().build_global()?))
}

/// Starts bellperson's separate pool now, for the same reason.
pub fn start_prover_threads() -> Result<(), CoreError> {
    guarded(|| {
        let _started = &*THREAD_POOL;
        Ok(())
    })
}

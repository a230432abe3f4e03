//! Settings that the proving libraries read once from the environment.

use std::env;
use std::path::Path;

use ec_gpu_gen::threadpool::THREAD_POOL;
use rayon::ThreadPoolBuilder;

use crate::{guarded, CoreError};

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
    env::set_var("RAYON_NUM_THREADS", &threads);
    env::set_var("EC_GPU_NUM_THREADS", &threads);
    env::set_var("FIL_PROOFS_WINDOW_POST_SYNTHESIS_NUM_CPUS", &threads);
    if let Some(folder) = settings.parent_cache {
        env::set_var("FIL_PROOFS_PARENT_CACHE", folder);
    }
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

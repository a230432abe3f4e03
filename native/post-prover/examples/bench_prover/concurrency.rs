//! Measures how parallel a proof is, on a machine with fewer cores than threads.
//!
//! The kernel shares the cores equally among the runnable threads. So while k threads are runnable, the proof advances as it would
//! on k cores, only slower. A section with too few tasks shows as a small k. Memory bandwidth is not modelled.
//!
//! `serialPercent` is an upper bound: all CPU time of the calling thread, plus all that is spent while one thread is runnable.
//! `speedUp` is the CPU time divided by the time that the proof would take with a core for each thread.

use std::fs::{DirEntry, File, read_dir};
use std::io::Read;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::{Value, json};

use crate::stopwatch::{cpu_ms, rounded, thread_cpu_ms};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

/// Runs `work` on the calling thread. Returns its result, the CPU time of the measurement itself, and the report.
pub fn observe<T>(work: impl FnOnce() -> T) -> (T, f64, Value) {
    let is_done = AtomicBool::new(false);
    let before = thread_cpu_ms();
    let (result, (by_runnable, sampler)) = std::thread::scope(|scope| {
        let sampler = scope.spawn(|| (sample(&is_done), thread_cpu_ms()));
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        (result, sampler.join().unwrap())
    });
    let caller = thread_cpu_ms() - before;
    let total: f64 = by_runnable.iter().sum();
    let on_own_cores: f64 = (1..)
        .zip(&by_runnable)
        .map(|(k, ms)| ms / f64::from(k))
        .sum();
    let percent = |ms: f64| rounded(100.0 * ms / total);
    let report = json!({
        "serialPercent": percent(caller + by_runnable[0]),
        "callerPercent": percent(caller),
        "underHalfRunnablePercent": percent(by_runnable[..by_runnable.len() / 2].iter().sum()),
        "speedUp": rounded(total / (caller + on_own_cores)),
    });
    (result, sampler, report)
}

/// Entry k - 1 is the CPU time of the other threads while k of them were runnable.
fn sample(is_done: &AtomicBool) -> Vec<f64> {
    let mut by_runnable = vec![0.0; rayon::current_num_threads()];
    let others_ms = || cpu_ms() - thread_cpu_ms();
    let mut last = others_ms();
    while !is_done.load(Ordering::Relaxed) {
        std::thread::sleep(SAMPLE_INTERVAL);
        let threads = read_dir("/proc/self/task").expect("this measurement needs Linux");
        // This thread is one of them.
        let runnable = threads.flatten().filter(is_runnable).count() - 1;
        let now = others_ms();
        by_runnable[runnable.clamp(1, rayon::current_num_threads()) - 1] += now - last;
        last = now;
    }
    by_runnable
}

/// The state follows the thread's name, which is in parentheses.
fn is_runnable(thread: &DirEntry) -> bool {
    let mut start = [0; 48];
    let stat = File::open(thread.path().join("stat"));
    stat.and_then(|mut stat| stat.read_exact(&mut start))
        .is_ok()
        && start.windows(3).any(|bytes| bytes == b") R")
}

//! Operating system helpers.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Starts a thread whose panic exits the process. Otherwise the parent would wait on a worker that can no longer
/// respond.
pub fn spawn_essential(work: impl FnOnce() + Send + 'static) {
    thread::spawn(move || {
        if catch_unwind(AssertUnwindSafe(work)).is_err() {
            eprintln!("poster-native: exiting because a thread panicked; please report this bug");
            exit(101);
        }
    });
}

/// Ends the process without running the destructors of C++. Those of sppark would wait for a running kernel, and free what other
/// threads still use.
#[expect(unsafe_code)]
pub fn exit(code: i32) -> ! {
    // SAFETY: the call has no precondition.
    unsafe { libc::_exit(code) }
}

/// The CPU time of all threads of this process.
pub fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.try_into().expect("a CPU time is not negative")
}

/// Locks a mutex. A panic under a lock ends the process, so no mutex is ever poisoned.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex
        .lock()
        .expect("no thread panics while it holds a lock")
}

/// On Linux, asks the kernel to kill this process when its parent dies. A closed stdin also ends it, but another
/// process may have inherited the pipe.
pub fn die_with_parent() {
    #[cfg(target_os = "linux")]
    if let Err(error) =
        rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))
    {
        log::warn!("cannot set the parent death signal: {error}");
    }
}

/// Peak resident memory in MiB, or `None` without `/proc`.
pub fn peak_rss_mib() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    let kib: u64 = line.split_whitespace().nth(1)?.parse().ok()?;
    Some(kib / 1024)
}

/// Major page faults and bytes read from storage by this process (proc_pid_stat(5), proc_pid_io(5)). Read-ahead causes no major
/// faults, and some kernels do not count bytes, so both are needed.
pub fn disk_reads() -> [Option<u64>; 2] {
    let field = |file, after, index| {
        let text = fs::read_to_string(file).ok()?;
        text.rsplit_once(after)?
            .1
            .split_whitespace()
            .nth(index)?
            .parse()
            .ok()
    };
    [
        field("/proc/self/stat", ") ", 9),
        field("/proc/self/io", "read_bytes:", 0),
    ]
}

//! Wall and CPU time for the benchmarks.

#![allow(dead_code)] // each benchmark uses its part

use std::time::Instant;

use rustix::time::{ClockId, clock_gettime};

#[derive(Clone, Copy, Default)]
pub struct Cost {
    pub wall_ms: f64,
    pub cpu_ms: f64,
    /// Threads were ready to run, and another process or the host of this machine had the core.
    delayed_ms: f64,
}

impl Cost {
    pub fn occupancy(&self) -> f64 {
        self.cpu_ms / (self.wall_ms * cores())
    }

    pub fn runnable(&self) -> f64 {
        (self.cpu_ms + self.delayed_ms) / (self.wall_ms * cores())
    }
}

pub struct Stopwatch {
    start: Instant,
    pub cpu_ms: f64,
    delayed_ms: f64,
}

impl Stopwatch {
    pub fn start() -> Self {
        Self {
            start: Instant::now(),
            cpu_ms: cpu_ms(),
            delayed_ms: delayed_ms(),
        }
    }

    pub fn stop(&self) -> Cost {
        self.until(&Self::start())
    }

    pub fn until(&self, end: &Self) -> Cost {
        Cost {
            wall_ms: (end.start - self.start).as_secs_f64() * 1e3,
            cpu_ms: end.cpu_ms - self.cpu_ms,
            delayed_ms: end.delayed_ms - self.delayed_ms,
        }
    }
}

pub fn cores() -> f64 {
    std::thread::available_parallelism().map_or(1.0, |cores| cores.get() as f64)
}

pub fn cpu_ms() -> f64 {
    clock_ms(ClockId::ProcessCPUTime)
}

pub fn thread_cpu_ms() -> f64 {
    clock_ms(ClockId::ThreadCPUTime)
}

fn clock_ms(clock: ClockId) -> f64 {
    let time = clock_gettime(clock);
    time.tv_sec as f64 * 1e3 + time.tv_nsec as f64 / 1e6
}

/// Time that the threads of this process have waited for a core, with all that the host took from this machine; 0 where the kernel does not
/// tell.
pub fn delayed_ms() -> f64 {
    let Ok(tasks) = std::fs::read_dir("/proc/self/task") else {
        return 0.0;
    };
    let delayed_ns = |task: std::fs::DirEntry| -> Option<f64> {
        let text = std::fs::read_to_string(task.path().join("schedstat")).ok()?;
        text.split_whitespace().nth(1)?.parse().ok()
    };
    tasks.flatten().filter_map(delayed_ns).sum::<f64>() / 1e6 + stolen_ms()
}

/// "steal" of proc_stat(5), in ticks of 10 ms.
pub fn stolen_ms() -> f64 {
    let text = std::fs::read_to_string("/proc/stat").unwrap_or_default();
    let ticks = text.split_whitespace().nth(8);
    10.0 * ticks.and_then(|ticks| ticks.parse().ok()).unwrap_or(0.0)
}

/// To three decimals.
pub fn rounded(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}

pub fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    if values.len() % 2 == 1 {
        values[middle]
    } else {
        (values[middle - 1] + values[middle]) / 2.0
    }
}

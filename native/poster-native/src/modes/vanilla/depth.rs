//! Adapts the number of concurrent calls to one storage path.
//!
//! A path with idle disks answers more concurrent reads in the same time. Once every disk is busy, further reads only
//! queue, and latency grows with the depth. So the depth doubles while latency stays near its lowest, and shrinks otherwise.

use std::time::Duration;

use frames::limits::{DEPTH_MAX, DEPTH_MIN};

/// The fewest reads whose mean decides a step.
const ROUND_READS_MIN: usize = 16;

pub struct Depth {
    pub calls: usize,
    /// Counts the steps. A read belongs to the round in which it started.
    pub round: u64,
    /// The lowest mean latency since the depth was last at its minimum.
    base: Duration,
    total: Duration,
    reads: usize,
}

impl Default for Depth {
    fn default() -> Self {
        Self {
            calls: DEPTH_MIN,
            round: 0,
            base: Duration::ZERO,
            total: Duration::ZERO,
            reads: 0,
        }
    }
}

impl Depth {
    /// Records an uncached read that started while the depth was in use.
    pub fn record(&mut self, round: u64, latency: Duration) {
        if round != self.round {
            return;
        }
        self.total += latency;
        self.reads += 1;
        if self.reads < self.calls.max(ROUND_READS_MIN) {
            return;
        }
        let mean = self.total / self.reads as u32;
        // Measuring afresh at the minimum follows a path that has become slower for good.
        if self.calls == DEPTH_MIN || mean < self.base {
            self.base = mean;
        }
        let calls = match mean.div_duration_f64(self.base) {
            ..1.5 => self.calls * 2,
            ..3.0 => self.calls * 7 / 8,
            _ => self.calls / 2,
        };
        self.calls = calls.clamp(DEPTH_MIN, DEPTH_MAX);
        (self.round, self.total, self.reads) = (round + 1, Duration::ZERO, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lowest and highest depth after settling on a path with this many disks.
    fn settle(depth: &mut Depth, disks: usize, seek_ms: u32) -> (usize, usize) {
        let step = |_| {
            let queued = (depth.calls as f64 / disks as f64).max(1.0);
            let latency = (Duration::from_millis(1) * seek_ms).mul_f64(queued);
            depth.record(depth.round, latency);
            depth.calls
        };
        let seen = &Vec::from_iter((0..6_000).map(step))[3_000..];
        (*seen.iter().min().unwrap(), *seen.iter().max().unwrap())
    }

    #[test]
    fn the_depth_keeps_every_disk_busy_with_a_short_queue() {
        for disks in [1, 4, 12, 36] {
            let (lowest, highest) = settle(&mut Depth::default(), disks, 8);
            assert!(lowest >= disks, "{disks}: {lowest}");
            assert!(highest < 3 * disks.max(DEPTH_MIN), "{disks}: {highest}");
        }
    }

    #[test]
    fn the_depth_follows_a_path_that_changes() {
        let mut depth = Depth::default();
        assert_eq!(settle(&mut depth, 500, 2), (DEPTH_MAX, DEPTH_MAX));
        assert!(settle(&mut depth, 1, 8).1 < 3 * DEPTH_MIN);
        assert_eq!(settle(&mut depth, 500, 200), (DEPTH_MAX, DEPTH_MAX));
    }
}

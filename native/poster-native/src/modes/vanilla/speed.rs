//! What a storage path has delivered recently, for the node's planning.

use std::time::Duration;

use frames::limits::READ_PATIENCE;
use serde::Serialize;

/// A measurement fades over about this many reads or sectors.
const MEMORY: f64 = 64.0;

#[derive(Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Speed {
    read_ms: f64,
    sectors_per_second: f64,
}

/// Sums that fade with each new entry.
#[derive(Default)]
pub struct SpeedMeter {
    reads: f64,
    read_seconds: f64,
    sectors: f64,
    busy_seconds: f64,
    hashing_seconds: f64,
}

impl SpeedMeter {
    pub fn record_read(&mut self, latency: Duration) {
        self.reads = fade(self.reads) + 1.0;
        self.read_seconds = fade(self.read_seconds) + latency.min(READ_PATIENCE).as_secs_f64();
    }

    /// Adds time in which the path had a call to serve. An outage counts as one slow call.
    pub fn record_busy(&mut self, time: Duration) {
        self.busy_seconds += time.min(READ_PATIENCE).as_secs_f64();
    }

    /// `sectors` is the work in WindowPoSt sectors. `hashing` is its time on all hashing threads together.
    pub fn record_sector(&mut self, sectors: f64, hashing: Duration) {
        self.sectors = fade(self.sectors + sectors);
        self.hashing_seconds = fade(self.hashing_seconds + hashing.as_secs_f64());
        self.busy_seconds = fade(self.busy_seconds);
    }

    /// The mean time of a read, including its wait in the device's queue.
    pub fn latency(&self) -> Duration {
        Duration::from_secs_f64(self.read_seconds / self.reads.max(1.0))
    }

    /// `None` before the first sector. Idle time does not count.
    pub fn speed(&self) -> Option<Speed> {
        let seconds = self.busy_seconds.max(self.hashing_seconds);
        let round = |value: f64| (value * 1e4).round() / 1e4;
        (self.sectors > 0.0 && seconds > 0.0).then(|| Speed {
            read_ms: round(self.latency().as_secs_f64() * 1e3),
            sectors_per_second: round(self.sectors / seconds),
        })
    }
}

fn fade(sum: f64) -> f64 {
    sum * (1.0 - 1.0 / MEMORY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_speed_is_that_of_recent_sectors_and_of_the_slower_of_disk_and_hashing() {
        let mut meter = SpeedMeter::default();
        assert_eq!(meter.speed(), None);
        for (read_ms, busy_ms, hashing_ms, rate) in [(8, 400, 5, 2.5), (20, 1, 10, 100.0)] {
            for _ in 0..2_000 {
                meter.record_read(Duration::from_millis(read_ms));
                meter.record_busy(Duration::from_millis(busy_ms));
                meter.record_sector(1.0, Duration::from_millis(hashing_ms));
            }
            let expected = Speed {
                read_ms: read_ms as f64,
                sectors_per_second: rate,
            };
            assert_eq!(meter.speed(), Some(expected));
        }
    }
}

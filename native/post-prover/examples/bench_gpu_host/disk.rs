//! A disk of an assumed speed. Its reads return one repeated block of random coordinates from the page cache.

use std::ffi::c_void;
use std::fs::File;
use std::io::Write;
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};
use std::{slice, thread};

use post_prover::Circuit;
use rand::{RngCore, SeedableRng};
use rustix::fd::BorrowedFd;
use rustix::time::ClockId;
use tempfile::NamedTempFile;

use crate::common::sparse;
use crate::cpu_seconds;

/// The repeated block: 201 MB, which exceeds a CPU's caches.
const BLOCK_BYTES: usize = 96 << 21;

/// Serves the reads of points.
struct Disk {
    block: File,
    /// Offset of each query's first point.
    starts: Vec<usize>,
    bytes_per_second: f64,
    state: Mutex<DiskState>,
}

struct DiskState {
    busy_until: Instant,
    bytes: usize,
    cpu: f64,
}

static DISK: OnceLock<Disk> = OnceLock::new();

impl Disk {
    fn read(&self, bytes: &mut [u8], position: usize) -> usize {
        let before = cpu_seconds(ClockId::ThreadCPUTime);
        let count = rustix::io::pread(&self.block, bytes, (position % BLOCK_BYTES) as u64).unwrap();
        let mut state = self.state.lock().unwrap();
        state.cpu += cpu_seconds(ClockId::ThreadCPUTime) - before;
        state.bytes += count;
        let takes = Duration::from_secs_f64(count as f64 / self.bytes_per_second);
        state.busy_until = state.busy_until.max(Instant::now()) + takes;
        let wait = state.busy_until.saturating_duration_since(Instant::now());
        drop(state);
        thread::sleep(wait);
        count
    }
}

/// Replaces libc's function in this program, so that the prover needs no hook for the benchmark.
#[unsafe(no_mangle)]
unsafe extern "C" fn pread64(fd: i32, buffer: *mut c_void, len: usize, offset: i64) -> isize {
    let bytes = slice::from_raw_parts_mut(buffer.cast::<u8>(), len);
    let offset = offset as usize;
    // A read of four bytes is that of a count.
    let points = DISK.get().filter(|_| len != 4).and_then(|disk| {
        let start = disk.starts.iter().rfind(|&&start| start <= offset)?;
        Some((disk, offset - start))
    });
    match points {
        Some((disk, position)) => disk.read(bytes, position) as isize,
        None => {
            rustix::io::pread(BorrowedFd::borrow_raw(fd), bytes, offset as u64).unwrap() as isize
        }
    }
}

/// Makes a sparse parameter file, and serves the reads of its points from now on.
pub fn install(circuit: &Circuit, bytes_per_second: f64) -> NamedTempFile {
    let (file, starts) = sparse::parameters(circuit);
    let mut coordinates = vec![0; BLOCK_BYTES];
    rand_chacha::ChaCha8Rng::seed_from_u64(1).fill_bytes(&mut coordinates);
    coordinates
        .chunks_mut(48)
        .for_each(|element| element[0] &= 0x0f);
    let mut block = tempfile::tempfile().unwrap();
    block.write_all(&coordinates).unwrap();
    DISK.get_or_init(|| Disk {
        block,
        starts,
        bytes_per_second,
        state: Mutex::new(DiskState {
            busy_until: Instant::now(),
            bytes: 0,
            cpu: 0.0,
        }),
    });
    file
}

/// The bytes that were read, and the CPU seconds that this took.
pub fn totals() -> (usize, f64) {
    let state = DISK.get().unwrap().state.lock().unwrap();
    (state.bytes, state.cpu)
}

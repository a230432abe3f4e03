//! Measures the host's side of a GPU proof: `npm run bench -- gpu-host`. It needs Linux.
//!
//! The real prover runs on random sectors of the 32 GiB shape, with two stand-ins. The device sleeps for an assumed time and
//! computes nothing. The parameter file is sparse: its reads return one repeated block of random coordinates from the page cache,
//! at an assumed disk speed. So the proof is meaningless, and the CPU time of a disk driver and the GPU driver is left out.
//!
//! - `--sectors N`: the circuit's size, 2349 by default.
//! - `--kernels sppark|bellperson`: the host work and the assumed speed of that set, sppark by default.
//! - `--disk MB_PER_S`: 3000 by default.
//! - `--cores N`: the host for which the wait is also estimated, 16 by default.

#[path = "../tests/common/mod.rs"]
mod common;

use std::ffi::c_void;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};
use std::{env, slice, thread};

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G1Projective, G2Affine, G2Projective, Scalar};
use common::{Sample, comparable, shape};
use group::{Group, prime::PrimeCurveAffine};
use post_prover::{Assignment, Circuit, Exponent, Fft, Kernels, Memory, Options, Padding, Prover};
use rand::{RngCore, SeedableRng};
use rayon::prelude::*;
use rustix::fd::BorrowedFd;
use rustix::time::{ClockId, clock_gettime};
use serde_json::json;
use tempfile::NamedTempFile;

/// The repeated block: 201 MB, which exceeds a CPU's caches.
const BLOCK_BYTES: usize = 96 << 21;

fn option(name: &str, default: &str) -> String {
    let given = env::args().skip_while(|word| word != name).nth(1);
    given.unwrap_or_else(|| default.to_string())
}

fn number(name: &str, default: &str) -> f64 {
    let value = option(name, default)
        .parse()
        .ok()
        .filter(|&value| value > 0.0);
    value.unwrap_or_else(|| panic!("{name} takes a positive number"))
}

fn cpu_seconds(clock: ClockId) -> f64 {
    let time = clock_gettime(clock);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// CPU time of the proving thread and rayon's threads, which leaves out the readers.
fn proving_cpu() -> f64 {
    let own = || cpu_seconds(ClockId::ThreadCPUTime);
    own() + rayon::broadcast(|_| own()).iter().sum::<f64>()
}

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

/// Writes the key and the counts, and installs the disk.
fn sparse_parameters(circuit: &Circuit, bytes_per_second: f64) -> NamedTempFile {
    let mut file = NamedTempFile::new().unwrap();
    let g1 = &G1Affine::generator().to_uncompressed()[..];
    let g2 = &G2Affine::generator().to_uncompressed()[..];
    let key = [g1, g1, g2, g2, g1, g2].concat();
    file.write_all(&key).unwrap();
    let counts = [circuit.inputs()]
        .into_iter()
        .chain(circuit.parameter_counts());
    let (mut end, mut starts) = (key.len(), Vec::new());
    for (count, point_bytes) in counts.zip([96, 96, 96, 96, 96, 192]) {
        let count_bytes = (count as u32).to_be_bytes();
        file.as_file()
            .write_all_at(&count_bytes, end as u64)
            .unwrap();
        starts.push(end + 4);
        end += 4 + count * point_bytes;
    }
    file.as_file().set_len(end as u64).unwrap();

    let mut coordinates = vec![0; BLOCK_BYTES];
    rand_chacha::ChaCha8Rng::seed_from_u64(1).fill_bytes(&mut coordinates);
    coordinates
        .chunks_mut(48)
        .for_each(|element| element[0] &= 0x0f);
    let mut block = tempfile::tempfile().unwrap();
    block.write_all(&coordinates).unwrap();
    DISK.get_or_init(|| Disk {
        block,
        starts: starts.split_off(1),
        bytes_per_second,
        state: Mutex::new(DiskState {
            busy_until: Instant::now(),
            bytes: 0,
            cpu: 0.0,
        }),
    });
    file
}

/// Sleeps in place of each kernel, and does the host work of the real wrappers.
struct StandIn {
    is_bellperson: bool,
    /// Values per second in an FFT, and terms per second in G1 and in G2, including the transfers.
    speeds: [f64; 3],
    busy: f64,
    /// [`proving_cpu`] when the last FFT ended.
    after_ffts: f64,
}

impl StandIn {
    fn work(&mut self, count: usize, kind: usize) {
        let seconds = count as f64 / self.speeds[kind];
        self.busy += seconds;
        thread::sleep(Duration::from_secs_f64(seconds));
    }

    fn msm<P: Copy + Send + Sync>(&mut self, points: &[P], kind: usize) {
        // bellperson takes its points in a vector of its own.
        let copy = self
            .is_bellperson
            .then(|| points.par_iter().copied().collect::<Vec<P>>());
        self.work(points.len(), kind);
        std::hint::black_box(copy);
    }
}

impl Kernels for StandIn {
    fn wants_merged_terms(&self) -> bool {
        self.is_bellperson
    }

    fn fft(&mut self, values: &mut [Scalar], fft: Fft) -> Result<(), String> {
        if self.is_bellperson {
            fft.run(values, |_, _| Ok(()))?;
        }
        self.work(values.len(), 0);
        self.after_ffts = proving_cpu();
        Ok(())
    }

    fn msm_g1(&mut self, points: &[G1Affine], _scalars: Vec<Exponent>) -> Result<blst_p1, String> {
        self.msm(points, 1);
        Ok(*G1Projective::generator().as_ref())
    }

    fn msm_g2(&mut self, points: &[G2Affine], _scalars: Vec<Exponent>) -> Result<blst_p2, String> {
        self.msm(points, 2);
        Ok(*G2Projective::generator().as_ref())
    }
}

fn peak_bytes() -> f64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let kib = status
        .split_once("VmHWM:")
        .unwrap()
        .1
        .split_whitespace()
        .next();
    kib.unwrap().parse::<f64>().unwrap() * 1024.0
}

fn main() {
    let (sectors, cores) = (
        number("--sectors", "2349") as usize,
        number("--cores", "16"),
    );
    let (name, disk_speed) = (
        option("--kernels", "sppark"),
        number("--disk", "3000") * 1e6,
    );
    let speeds = match name.as_str() {
        "sppark" => [200e6, 40e6, 13e6],
        "bellperson" => [35e6, 4.5e6, 1.5e6],
        _ => panic!("--kernels is sppark or bellperson"),
    };
    let mut device = StandIn {
        is_bellperson: name == "bellperson",
        speeds,
        busy: 0.0,
        after_ffts: 0.0,
    };
    let circuit = Circuit {
        blocks: sectors,
        challenges: 10,
        shape: shape(9, true, false),
    };
    let file = sparse_parameters(&circuit, disk_speed);
    let options = Options::for_gpu(Memory::Streaming);
    let prover = Prover::open(file.path(), circuit, options).unwrap();

    Sample::window(circuit, sectors).with_blocks(|blocks| {
        let (start, process_start) = (proving_cpu(), cpu_seconds(ClockId::ProcessCPUTime));
        let assignment = Assignment::new(&circuit, blocks).unwrap();
        let (synthesized, began) = (proving_cpu(), Instant::now());
        let (padding, step) = (Padding::Keep, &mut |_| {});
        let proof = prover.prove_on(&mut device, assignment, blocks, padding, &comparable(), step, &|| {});
        proof.unwrap();
        let (wall, end) = (began.elapsed().as_secs_f64(), proving_cpu());
        let readers = cpu_seconds(ClockId::ProcessCPUTime) - process_start - (end - start);
        let DiskState { bytes, cpu: read, .. } = *DISK.get().unwrap().state.lock().unwrap();

        // The proving threads and the device take turns. At best, reading overlaps with both all the time.
        let in_turns = device.busy + (end - synthesized) / cores;
        let reading = (bytes as f64 / disk_speed).max(readers / cores.min(16.0));
        let round = |value: f64| (value * 100.0).round() / 100.0;
        let result = json!({
            "sectors": sectors, "kernels": name, "threads": rayon::current_num_threads(),
            "assumed": {"diskMbPerS": disk_speed / 1e6, "fftPerS": speeds[0], "g1PerS": speeds[1], "g2PerS": speeds[2]},
            "peakGb": round(peak_bytes() / 1e9), "readGb": round(bytes as f64 / 1e9),
            "cpuS": {
                "firstSynthesis": round(synthesized - start), "quotient": round(device.after_ffts - synthesized),
                "operands": round(end - device.after_ffts), "read": round(read), "decode": round(readers - read),
            },
            "wallS": round(wall), "deviceBusyS": round(device.busy), "deviceWaitS": round(wall - device.busy),
            "estimate": {"cores": cores, "leastDeviceWaitS": round(in_turns.max(reading) - device.busy)},
        });
        println!("{result:#}\n{result}");
    });
}

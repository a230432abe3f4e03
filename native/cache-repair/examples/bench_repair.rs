//! Compares the tree builder with that of rust-fil-proofs on one random replica, and checks that their files are equal.
//!
//! `bench_repair [BASE_LEVELS]` uses the shape of a 32 GiB sector, with 8^BASE_LEVELS leaves in each of its eight trees.
//! It first measures the memory of a 64 GiB repair that resumes 64 MiB before its end.

#[path = "../tests/full_size/mod.rs"]
mod full_size;

use std::fs;
use std::time::{Duration, Instant};

use cache_repair::{Bounded, Trees, build_trees};
use filecoin_proofs::{SectorShape32GiB, generate_tree_r_last};
use frames::{SectorSize, Shape};
use rand::{RngCore, SeedableRng};
use rustix::time::{ClockId, clock_gettime};
use serde_json::json;

/// Our builder runs this many times, because one run is short.
const RUNS: usize = 3;

struct Times {
    wall: f64,
    cpu: f64,
}

fn main() {
    full_size::finish_zero_sector(SectorSize::GiB64, Trees::DEFAULT_DISCARDED, 64 << 20);
    let peak_mib = peak_rss_mib();
    println!("64 GiB sector: {peak_mib} MiB of memory at the peak");

    let argument = std::env::args().nth(1);
    let shape = Shape {
        base_levels: argument.map_or(6, |text| text.parse().expect("BASE_LEVELS is a number")),
        ..SectorSize::GiB32.shape()
    };
    let bytes = 32 * shape.leaves();
    let folder = tempfile::tempdir().unwrap();
    let replica = folder.path().join("replica");
    let mut content = vec![0; bytes as usize];
    rand_chacha::ChaCha8Rng::seed_from_u64(1).fill_bytes(&mut content);
    content.chunks_mut(32).for_each(|node| node[31] &= 0x3f);
    fs::write(&replica, content).unwrap();

    let trees = Trees::new(shape, Trees::DEFAULT_DISCARDED);
    let theirs = tempfile::tempdir().unwrap();
    let library = measure(|| {
        generate_tree_r_last::<_, _, SectorShape32GiB>(bytes, &replica, theirs.path()).unwrap();
    });
    let run = |_| {
        let ours = tempfile::tempdir().unwrap();
        let io = Bounded(Duration::from_secs(120));
        let times = measure(|| {
            build_trees(io, &replica, trees, ours.path(), &mut |_| ()).unwrap();
        });
        for name in trees.names() {
            let [a, b] = [&ours, &theirs].map(|it| fs::read(it.path().join(&name)).unwrap());
            assert!(a == b, "{name} differs from the library's");
        }
        times
    };
    let mut runs: Vec<_> = (0..RUNS).map(run).collect();
    runs.sort_by(|a, b| a.wall.total_cmp(&b.wall));
    let own = &runs[RUNS / 2];

    let threads = rayon::current_num_threads();
    println!("{} MiB in 8 trees, {threads} threads", bytes >> 20);
    let minutes = |seconds: f64| seconds * (SectorSize::GiB32.bytes() / bytes) as f64 / 60.0;
    for (name, Times { wall, cpu }) in [("rust-fil-proofs", &library), ("repair", own)] {
        let scaled = minutes(*cpu);
        println!("{name:16} {wall:6.2} s, {cpu:6.2} CPU s, {scaled:4.0} CPU minutes per 32 GiB");
    }
    let round = |value: f64| (value * 1000.0).round() / 1000.0;
    let result = json!({
        "bytes": bytes, "threads": threads, "filesEqual": true, "peakRssMibAt64GiB": peak_mib,
        "wallRatio": round(own.wall / library.wall), "cpuRatio": round(own.cpu / library.cpu),
        "cpuMinutesPer32GiB": round(minutes(own.cpu)), "libraryCpuMinutesPer32GiB": round(minutes(library.cpu)),
    });
    println!("{result}");
}

/// Linux only.
fn peak_rss_mib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let (_, rest) = status.split_once("VmHWM:").unwrap();
    let kib: u64 = rest.split_whitespace().next().unwrap().parse().unwrap();
    kib / 1024
}

fn measure(work: impl FnOnce()) -> Times {
    let cpu = || {
        let time = clock_gettime(ClockId::ProcessCPUTime);
        time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
    };
    let (started, cpu_before) = (Instant::now(), cpu());
    work();
    Times {
        wall: started.elapsed().as_secs_f64(),
        cpu: cpu() - cpu_before,
    }
}

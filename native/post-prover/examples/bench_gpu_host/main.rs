//! Measures the host's side of a GPU proof: `npm run bench -- gpu-host`. It needs Linux.
//!
//! The real prover runs on random sectors of the 32 GiB shape, with stand-ins for the card and the disk. So the proof is meaningless,
//! and the CPU time of a disk driver and the GPU driver is left out.
//!
//! - `--sectors N`: the circuit's size, 2349 by default.
//! - `--kernels sppark|bellperson`: the host work and the assumed speed of that set, sppark by default.
//! - `--card MIB`: the card's free memory, 23000 by default.
//! - `--disk MB_PER_S`: 3000 by default.

#[path = "../../tests/common/mod.rs"]
mod common;
mod disk;
mod stand_in;

use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{env, fs};

use common::kernels::Alone;
use common::{Sample, comparable, shape};
use post_prover::{Card, Circuit, Gpu, Memory, Options, Padding, Prover};
use rustix::time::{ClockId, clock_gettime};
use serde_json::json;
use stand_in::StandIn;

/// The permille between two points of the curve, which pairs a share of the time with the progress reported by then.
const CURVE_STEP: usize = 100;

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
    let sectors = number("--sectors", "2349") as usize;
    let (name, disk_speed) = (option("--kernels", "sppark"), number("--disk", "3000"));
    let speeds = match name.as_str() {
        "sppark" => [200e6, 40e6, 13e6],
        "bellperson" => [35e6, 4.5e6, 1.5e6],
        _ => panic!("--kernels is sppark or bellperson"),
    };
    let device = StandIn {
        is_bellperson: name == "bellperson",
        speeds,
        free_bytes: (number("--card", "23000") as usize) << 20,
    };
    let gpu = Gpu {
        kernels: &mut { device },
        card: (!device.is_bellperson).then_some(&device as &dyn Card),
        turns: &Alone,
    };
    let circuit = Circuit {
        blocks: sectors,
        challenges: 10,
        shape: shape(9, true, false),
    };
    let file = disk::install(&circuit, disk_speed * 1e6);
    let prover = Prover::open(file.path(), circuit, Options::for_gpu(Memory::Streaming)).unwrap();

    Sample::window(circuit, sectors).with_blocks(|blocks| {
        let (start, cpu_before) = (Instant::now(), cpu_seconds(ClockId::ProcessCPUTime));
        let marks = Mutex::new(Vec::new());
        let on_progress = &|permille: usize| {
            let mut marks = marks.lock().unwrap();
            if permille / CURVE_STEP > marks.len() {
                marks.push((start.elapsed(), permille));
            }
        };
        let proof = prover.prove_on(gpu, blocks, Padding::Keep, &comparable(), on_progress);
        let took = start.elapsed();
        let used = proof.unwrap().card.unwrap();
        let cpu = cpu_seconds(ClockId::ProcessCPUTime) - cpu_before;
        let (read_bytes, read_cpu) = disk::totals();
        let round = |value: f64| (value * 100.0).round() / 100.0;
        let share = |(time, permille): (Duration, usize)| (round(time.div_duration_f64(took)), permille);
        let curve = Vec::from_iter(marks.into_inner().unwrap().into_iter().map(share));
        let result = json!({
            "sectors": sectors, "kernels": name, "threads": rayon::current_num_threads(), "vectorsOnCard": used.vectors,
            "assumed": {"diskMbPerS": disk_speed, "fftPerS": speeds[0], "g1PerS": speeds[1], "g2PerS": speeds[2]},
            "peakGb": round(peak_bytes() / 1e9), "readGb": round(read_bytes as f64 / 1e9),
            "cpuS": round(cpu), "readCpuS": round(read_cpu),
            "wallS": round(took.as_secs_f64()), "deviceBusyS": round(used.busy.as_secs_f64()), "curve": curve,
        });
        println!("{result:#}\n{result}");
    });
}

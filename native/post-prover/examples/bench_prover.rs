//! Compares bellperson, our resident prover and our streaming prover, taking turns in one process. Run it with `npm run bench:prover`.
//!
//! The circuits are WindowPoSt partitions with `--sectors` sectors of `--shape 2KiB` or `32GiB`. Parameters are cached in
//! `POSTER_TEST_PARAMS`. Large ones are arbitrary points: all provers must still agree, but the proof does not verify.
//!
//! - `own` has its points resident. `--multiples BYTES` adds precomputed multiples, which `peakMb` leaves out.
//! - `tenthFull` is `own` with nine tenths padding. Its ratios are relative to bellperson's full partition, which has as many terms.
//! - `streaming` starts each proof with a cold page cache. Its ratios are relative to `own`.
//! - `peakMb` is measured in a child process. `--no-memory` skips it.
//! - `occupancy` is CPU time / (wall time · cores). `runnable` also counts time spent waiting for a core, so it holds on a busy machine.
//! - `twoInFlight.throughput` is the time of two sequential proofs / the time of two concurrent ones. `--no-in-flight` skips it.

#[path = "../tests/common/mod.rs"]
mod common;
mod stopwatch;

use std::path::{Path, PathBuf};
use std::process::Command;

use common::{comparable, mapped, shape, Sample};
use post_prover::{Arithmetic, Circuit, Padding, Phase, Prover};
use stopwatch::{cores, cpu_ms, median, Cost, Stopwatch};

fn main() {
    let options = Options::parse();
    if let Some(which) = &options.child {
        return child(which, &sample(options.sectors[0], &options.shape));
    }
    for &sectors in &options.sectors {
        let report = compare(sectors, &options);
        if options.json {
            println!("{}", report.0);
        } else {
            println!("{}", report.1);
        }
    }
}

struct Options {
    sectors: Vec<usize>,
    shape: String,
    repetitions: Option<usize>,
    json: bool,
    memory: bool,
    in_flight: bool,
    /// Bytes for multiples of the points.
    multiples: u64,
    /// `own`, `two` or `stock`: one proof, or two at a time, in a process of its own, for its memory.
    child: Option<String>,
}

impl Options {
    fn parse() -> Self {
        let mut options = Self {
            sectors: Vec::new(),
            shape: "2KiB".to_string(),
            repetitions: None,
            json: false,
            memory: true,
            in_flight: true,
            multiples: 0,
            child: None,
        };
        let mut arguments = std::env::args().skip(1);
        while let Some(argument) = arguments.next() {
            let mut value = || arguments.next().expect("an option lacks its value");
            match argument.as_str() {
                "--sectors" => {
                    options.sectors = value().split(',').map(|n| n.parse().unwrap()).collect();
                }
                "--repetitions" => options.repetitions = Some(value().parse().unwrap()),
                "--shape" => options.shape = value(),
                "--json" => options.json = true,
                "--no-memory" => options.memory = false,
                "--no-in-flight" => options.in_flight = false,
                "--multiples" => options.multiples = value().parse().unwrap(),
                "--child" => options.child = Some(value()),
                other => panic!("unknown option {other}"),
            }
        }
        if options.sectors.is_empty() {
            options.sectors = if options.shape == "2KiB" {
                vec![2, 47, 191]
            } else {
                vec![9]
            };
        }
        options
    }
}

fn sample(sectors: usize, size: &str) -> Sample {
    let circuit = Circuit {
        blocks: sectors,
        challenges: 10,
        shape: match size {
            "2KiB" => shape(2, false, false),
            "32GiB" => shape(9, true, false),
            _ => panic!("--shape is 2KiB or 32GiB"),
        },
    };
    Sample::window(circuit, sectors)
}

/// A setup of the real size takes seconds; those of the enlarged ones take minutes of many cores, so they get points without one.
fn parameters(sample: &Sample) -> PathBuf {
    if sample.circuit.blocks <= 2 && !sample.circuit.shape.sub {
        sample.parameters()
    } else {
        sample.points_without_setup()
    }
}

fn open(sample: &Sample, resident: bool, multiples_bytes: u64) -> Prover {
    let options = post_prover::Options {
        resident,
        multiples_bytes,
        ..Default::default()
    };
    Prover::open(&parameters(sample), sample.circuit, options).unwrap()
}

/// Drops a file from the page cache, as on a machine that is too small to cache it.
fn evict(path: &Path) {
    let file = std::fs::File::open(path).unwrap();
    file.sync_all().unwrap();
    #[cfg(target_os = "linux")]
    rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
}

/// One proof by our prover, timed as a whole and by phases.
fn own_proof(sample: &Sample, prover: &Prover) -> Own {
    let watch = Stopwatch::start();
    let mut marks = Vec::new();
    let proof = sample
        .with_blocks(|blocks| {
            prover.prove(
                blocks,
                Padding::Merge,
                &comparable(),
                &mut |_: Phase| marks.push(Stopwatch::start()),
                &|_| {},
            )
        })
        .unwrap();
    marks.push(Stopwatch::start());
    let mut phases = marks.windows(2).map(|pair| pair[0].until(&pair[1]));
    Own {
        proof: proof.to_vec(),
        cost: watch.stop(),
        phases: std::array::from_fn(|_| phases.next().expect("three phases")),
    }
}

struct Own {
    proof: Vec<u8>,
    cost: Cost,
    phases: [Cost; PHASES.len()],
}

const PHASES: [&str; 3] = ["synthesis", "transforms", "multiexp"];

fn compare(sectors: usize, options: &Options) -> (serde_json::Value, String) {
    let repetitions = options
        .repetitions
        .unwrap_or(if sectors > 100 { 3 } else { 5 });
    let sample = sample(sectors, &options.shape);
    let padded = Sample::window(sample.circuit, sectors.div_ceil(10));
    let mut tenth = Vec::new();
    let path = parameters(&sample);
    let arithmetic = Arithmetic::detect();
    let prover = open(&sample, true, options.multiples);
    let streamer = open(&sample, false, 0);
    let mut streaming = Vec::new();
    // The first proof makes the points resident.
    let unmerged = padded
        .with_blocks(|blocks| {
            prover.prove(blocks, Padding::Keep, &comparable(), &mut |_| {}, &|_| {})
        })
        .unwrap();
    let mut stock = Vec::new();
    let mut own: Vec<Own> = Vec::new();
    let mut synthesis = Vec::new();
    let mut equal = true;
    for _ in 0..repetitions.max(1) {
        let stock_parameters = mapped(path.clone());
        let watch = Stopwatch::start();
        let expected = sample.stock(&stock_parameters, comparable().s);
        let stock_cost = watch.stop();
        let made = own_proof(&sample, &prover);
        let merged = own_proof(&padded, &prover);
        equal &= merged.proof == unmerged;
        tenth.push(merged.cost);
        // Mapped pages cannot be evicted.
        drop(stock_parameters);
        evict(&path);
        let streamed = own_proof(&sample, &streamer);
        streaming.push(streamed.cost);
        // bellperson always gets a warm cache.
        std::io::copy(
            &mut std::fs::File::open(&path).unwrap(),
            &mut std::io::sink(),
        )
        .unwrap();
        equal &= made.proof == expected && streamed.proof == expected;
        let stock_synthesis = sample.stock_synthesis(cpu_ms);
        stock.push(stock_cost);
        own.push(made);
        synthesis.push(stock_synthesis);
    }
    let throughput = options
        .in_flight
        .then(|| in_flight(&sample, &prover, repetitions.max(1)));
    let peak = |which| {
        options
            .memory
            .then(|| peak_mb(which, sectors, &options.shape))
    };
    let stock_peak = peak("stock");
    let own_peak = peak("own");
    let two_peak = peak("two").filter(|_| options.in_flight);
    let of = |f: fn(&Cost) -> f64| {
        let of_own = own.iter().map(|own| f(&own.cost)).collect();
        (median(stock.iter().map(f).collect()), median(of_own))
    };
    let of_phase = |phase: usize, f: fn(&Cost) -> f64| {
        median(own.iter().map(|own| f(&own.phases[phase])).collect())
    };
    let (stock_wall, own_wall) = of(|cost| cost.wall_ms);
    let (stock_cpu, own_cpu) = of(|cost| cost.cpu_ms);
    let (stock_occupancy, own_occupancy) = of(Cost::occupancy);
    let (stock_runnable, own_runnable) = of(Cost::runnable);
    let synthesis_cpu = of_phase(0, |cost| cost.cpu_ms);
    let stock_synthesis_cpu = median(synthesis);
    let round = |value: f64| (value * 1000.0).round() / 1000.0;
    let phases: serde_json::Map<_, _> = PHASES
        .iter()
        .enumerate()
        .map(|(phase, name)| {
            let values = serde_json::json!({
                "wallMs": round(of_phase(phase, |cost| cost.wall_ms)),
                "cpuMs": round(of_phase(phase, |cost| cost.cpu_ms)),
                "occupancy": round(of_phase(phase, Cost::occupancy)),
                "runnable": round(of_phase(phase, Cost::runnable)),
            });
            ((*name).to_string(), values)
        })
        .collect();
    let [streaming_wall, streaming_cpu] = [|cost: &Cost| cost.wall_ms, |cost: &Cost| cost.cpu_ms]
        .map(|f| median(streaming.iter().map(f).collect()));
    let [tenth_wall, tenth_cpu] = [|cost: &Cost| cost.wall_ms, |cost: &Cost| cost.cpu_ms]
        .map(|f| median(tenth.iter().map(f).collect()));
    let json = serde_json::json!({
        "sectors": sectors,
        "shape": options.shape,
        "constraints": sample.circuit.rows(),
        "stock": {
            "wallMs": round(stock_wall), "cpuMs": round(stock_cpu), "peakMb": stock_peak, "synthesisCpuMs": round(stock_synthesis_cpu),
            "occupancy": round(stock_occupancy), "runnable": round(stock_runnable),
        },
        "own": {
            "wallMs": round(own_wall), "cpuMs": round(own_cpu), "peakMb": own_peak, "synthesisCpuMs": round(synthesis_cpu),
            "occupancy": round(own_occupancy), "runnable": round(own_runnable), "phases": phases,
        },
        "tenthFull": {
            "sectors": padded.sectors.len(), "wallMs": round(tenth_wall), "cpuMs": round(tenth_cpu),
            "ratioWall": round(tenth_wall / stock_wall), "ratioCpu": round(tenth_cpu / stock_cpu), "target": 0.15,
        },
        "streaming": {
            "wallMs": round(streaming_wall), "cpuMs": round(streaming_cpu), "peakMb": peak("streaming"),
            "ratioWall": round(streaming_wall / own_wall), "ratioCpu": round(streaming_cpu / own_cpu), "target": 1.15,
        },
        "ratioWall": round(own_wall / stock_wall),
        "ratioCpu": round(own_cpu / stock_cpu),
        "synthesisRatioCpu": round(synthesis_cpu / stock_synthesis_cpu),
        "ratioMemory": stock_peak.zip(own_peak).map(|(stock, own)| round(own as f64 / stock as f64)),
        "twoInFlight": { "throughput": throughput.map(round), "peakMb": two_peak },
        "bitEqual": equal,
        "repetitions": repetitions,
        "threads": cores(),
        "arithmetic": format!("{arithmetic:?}").to_lowercase(),
        "multiplesBytes": prover.multiples_bytes(),
    });
    let megabytes = |peak: Option<u64>| peak.map_or("-".to_string(), |peak| peak.to_string());
    let mut text = format!(
        "{sectors} sectors, {} constraints, {arithmetic:?}, {} threads, median of {repetitions}\n  \
         stock {stock_wall:9.1} ms wall {stock_cpu:9.1} ms CPU {:>6} MB, synthesis {stock_synthesis_cpu:.1} ms CPU; occupancy {stock_occupancy:.3}, runnable {stock_runnable:.3}\n  \
         own   {own_wall:9.1} ms wall {own_cpu:9.1} ms CPU {:>6} MB, synthesis {synthesis_cpu:.1} ms CPU; occupancy {own_occupancy:.3}, runnable {own_runnable:.3}\n  \
         ratio {:9.3} wall    {:9.3} CPU    {} memory, synthesis {:.3}; bit-equal: {equal}\n",
        sample.circuit.rows(),
        cores(),
        megabytes(stock_peak),
        megabytes(own_peak),
        own_wall / stock_wall,
        own_cpu / stock_cpu,
        json["ratioMemory"],
        synthesis_cpu / stock_synthesis_cpu,
    );
    for (name, values) in &phases {
        text += &format!("  {name}: {values}\n");
    }
    text += &format!("  a tenth full: {}\n", json["tenthFull"]);
    text += &format!("  streaming against resident: {}\n", json["streaming"]);
    text += &format!("  two in flight: {}", json["twoInFlight"]);
    (json, text)
}

/// Median of the time of two proofs one after another by the time of the same two at once.
fn in_flight(sample: &Sample, prover: &Prover, repetitions: usize) -> f64 {
    let ratio = |_| {
        let watch = Stopwatch::start();
        own_proof(sample, prover);
        own_proof(sample, prover);
        let serial = watch.stop();
        let watch = Stopwatch::start();
        both(sample, prover);
        serial.wall_ms / watch.stop().wall_ms
    };
    median((0..repetitions).map(ratio).collect())
}

fn both(sample: &Sample, prover: &Prover) {
    std::thread::scope(|scope| {
        scope.spawn(|| own_proof(sample, prover));
        own_proof(sample, prover);
    });
}

fn peak_mb(which: &str, sectors: usize, shape: &str) -> u64 {
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--child", which, "--sectors", &sectors.to_string()])
        .args(["--shape", shape])
        .output()
        .unwrap();
    assert!(output.status.success(), "the memory child failed");
    String::from_utf8(output.stdout)
        .unwrap()
        .trim()
        .parse()
        .unwrap()
}

/// One proof, or two at a time, then the highest resident memory of the process in MB.
fn child(which: &str, sample: &Sample) {
    if which == "stock" {
        sample.stock(&mapped(parameters(sample)), comparable().s);
    } else {
        let prover = open(sample, which != "streaming", 0);
        own_proof(sample, &prover);
        if which == "two" {
            both(sample, &prover);
        }
    }
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .and_then(|rest| {
            rest.trim()
                .trim_end_matches("kB")
                .trim()
                .parse::<u64>()
                .ok()
        });
    println!("{}", peak.unwrap_or(0) / 1000);
}

//! Compares bellperson, our resident prover and our streaming prover, taking turns in one process. Run it with `npm run bench -- prover`.
//!
//! The circuits are WindowPoSt partitions with `--sectors` sectors of `--shape 2KiB`, `32GiB` or `64GiB`. Each sector's paths belong
//! to one tree of random values. Parameters come from the test setup and are cached in `POSTER_TEST_PARAMS`; `--prepare` stops there.
//!
//! - `own` has its points resident.
//! - `tenthFull` is `own` with nine tenths padding. Its ratios are relative to bellperson's full partition, which has as many terms.
//! - `streaming` starts each proof with a cold page cache. Its ratios are relative to `own`.
//! - `peakMb` is measured in a child process. `--no-memory` skips it.
//! - `occupancy` is CPU time / (wall time · cores). `runnable` also counts time spent waiting for a core, so it holds on a busy machine.
//! - `twoInFlight.throughput` is the time of two sequential proofs / the time of two concurrent ones. `--no-in-flight` skips it.
//!
//! `--once` suits large circuits. It makes one proof with bellperson, unless `--no-library` is given, and one streamed proof for each
//! count in `--threads 2,64`. `--winning` does the same for the WinningPoSt circuit of 32 GiB, with a warm prover. Both verify the
//! proofs and print JSON lines. With more threads than cores, they also measure the serial share. `--arithmetic avx512,avx2` adds a
//! proof for each arithmetic after the first, and `ratioCpuByArithmetic` compares each with bellperson.
//!
//! The speed of a virtual machine varies, so `--once` runs both provers at the same time, by default with half of the cores each. Ours
//! repeats its proof until bellperson is done, and the summary has its mean times. The provers run in turn only with `--winning`,
//! `--cold` or several thread counts, which need the machine to themselves.
//!
//! With `--once`, `--cold` drops the parameters from the page cache before each proof. `--sectors 157,2300 --shape 32GiB,64GiB` gives
//! each circuit its own shape, and `ratioPerConstraint` compares its CPU time per constraint with that of the first.
//!
//! `--baseline PATH` compares the CPU time with another build of this program, such as that of the last release.
//! `--count --threads 2,32` counts the multiplications of a full partition.

#[path = "../../tests/common/mod.rs"]
mod common;
mod concurrency;
mod count;
mod once;
#[path = "../stopwatch/mod.rs"]
mod stopwatch;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use common::{Sample, comparable, mapped, shape};
use post_prover::{Arithmetic, Circuit, Memory, Padding, Phase, Prover};
use stopwatch::{Cost, Stopwatch, cores, cpu_ms, median, rounded as round};

fn main() {
    let mut options = Options::parse();
    if options.count {
        return count::report(&options.threads);
    }
    let shapes = options.shape.clone();
    let mut first_per_constraint = None;
    for (sectors, shape) in options
        .sectors
        .clone()
        .into_iter()
        .zip(shapes.split(',').cycle())
    {
        options.shape = shape.to_string();
        let sample = sample(sectors, &options);
        if let Some(which) = &options.child {
            println!("{}", child(which, &sample, &options));
        } else if options.prepare {
            println!("{}", sample.fast_parameters().display());
        } else if let Some(baseline) = &options.baseline {
            once::compare_builds(&sample, &options, baseline);
        } else if options.once || options.winning {
            if !once::compare(&sample, &options, &mut first_per_constraint) {
                std::process::exit(1);
            }
        } else {
            let (json, text) = compare(&sample, &options);
            println!("{}", if options.json { json.to_string() } else { text });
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
    count: bool,
    baseline: Option<PathBuf>,
    once: bool,
    cold: bool,
    winning: bool,
    prepare: bool,
    library: bool,
    threads: Vec<usize>,
    arithmetics: Vec<Arithmetic>,
    /// What a child process measures.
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
            count: false,
            baseline: None,
            once: false,
            cold: false,
            winning: false,
            prepare: false,
            library: true,
            threads: Vec::new(),
            arithmetics: vec![Arithmetic::detect()],
            child: None,
        };
        let mut arguments = std::env::args().skip(1);
        while let Some(argument) = arguments.next() {
            let mut value = || arguments.next().expect("an option lacks its value");
            match argument.as_str() {
                "--sectors" => options.sectors = numbers(&value()),
                "--threads" => options.threads = numbers(&value()),
                "--arithmetic" => {
                    options.arithmetics = value().split(',').map(arithmetic).collect()
                }
                "--once" => options.once = true,
                "--cold" => options.cold = true,
                "--winning" => (options.winning, options.shape) = (true, "32GiB".to_string()),
                "--prepare" => options.prepare = true,
                "--no-library" => options.library = false,
                "--repetitions" => options.repetitions = Some(value().parse().unwrap()),
                "--shape" => options.shape = value(),
                "--json" => options.json = true,
                "--no-memory" => options.memory = false,
                "--no-in-flight" => options.in_flight = false,
                "--count" => options.count = true,
                "--baseline" => options.baseline = Some(value().into()),
                "--child" => options.child = Some(value()),
                other => panic!("unknown option {other}"),
            }
        }
        if options.sectors.is_empty() {
            options.sectors = if options.shape == "2KiB" && !options.winning {
                vec![2, 47, 191]
            } else {
                vec![9]
            };
        }
        if options.threads.is_empty() {
            // On a shared core, the lower clock rate of AVX-512 would slow bellperson down too.
            let provers = if options.is_simultaneous() { 2 } else { 1 };
            options.threads = vec![(cores() as usize / provers).max(1)];
        }
        options
    }

    /// Whether bellperson and our prover run at the same time.
    fn is_simultaneous(&self) -> bool {
        let needs_whole_machine = self.winning || self.cold || self.threads.len() > 1;
        self.once && self.library && self.baseline.is_none() && !needs_whole_machine
    }
}

fn numbers(list: &str) -> Vec<usize> {
    list.split(',').map(|n| n.parse().unwrap()).collect()
}

fn arithmetic(name: &str) -> Arithmetic {
    let found = Arithmetic::available().find(|each| each.name() == name);
    found.unwrap_or_else(|| panic!("this CPU has no arithmetic {name}"))
}

fn sample(sectors: usize, options: &Options) -> Sample {
    let shape = match options.shape.as_str() {
        "2KiB" => shape(2, false, false),
        "32GiB" => shape(9, true, false),
        "64GiB" => shape(9, true, true),
        _ => panic!("--shape is 2KiB, 32GiB or 64GiB"),
    };
    if options.winning {
        return Sample::winning(shape, 66);
    }
    let circuit = Circuit {
        blocks: sectors,
        challenges: 10,
        shape,
    };
    Sample::window(circuit, sectors)
}

fn open(sample: &Sample, options: &Options, resident: bool) -> Prover {
    let options = post_prover::Options {
        arithmetic: options.arithmetics[0],
        memory: if resident {
            Memory::Resident
        } else {
            Memory::Streaming
        },
        ..Default::default()
    };
    Prover::open(&sample.fast_parameters(), sample.circuit, options).unwrap()
}

/// Drops a file from the page cache, as on a machine that is too small to cache it.
fn evict(path: &Path) {
    let file = std::fs::File::open(path).unwrap();
    file.sync_all().unwrap();
    #[cfg(target_os = "linux")]
    rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
}

/// Reads a file into the page cache.
fn warm(path: &Path) {
    let mut file = std::fs::File::open(path).unwrap();
    std::io::copy(&mut file, &mut std::io::sink()).unwrap();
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
    assert_eq!(proof.fault, None);
    marks.push(Stopwatch::start());
    let mut phases = marks.windows(2).map(|pair| pair[0].until(&pair[1]));
    Own {
        proof: proof.bytes.to_vec(),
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

fn compare(sample: &Sample, options: &Options) -> (serde_json::Value, String) {
    let sectors = sample.circuit.blocks;
    let repetitions = options
        .repetitions
        .unwrap_or(if sectors > 100 { 3 } else { 5 });
    let padded = Sample::window(sample.circuit, sectors.div_ceil(10));
    let mut tenth = Vec::new();
    let path = sample.fast_parameters();
    let arithmetic = options.arithmetics[0];
    let prover = open(sample, options, true);
    let streamer = open(sample, options, false);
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
        let made = own_proof(sample, &prover);
        let merged = own_proof(&padded, &prover);
        equal &= merged.proof == unmerged.bytes;
        tenth.push(merged.cost);
        // Mapped pages cannot be evicted.
        drop(stock_parameters);
        evict(&path);
        let streamed = own_proof(sample, &streamer);
        streaming.push(streamed.cost);
        // bellperson always gets a warm cache.
        warm(&path);
        equal &= made.proof == expected && streamed.proof == expected;
        let stock_synthesis = sample.stock_synthesis(cpu_ms);
        stock.push(stock_cost);
        own.push(made);
        synthesis.push(stock_synthesis);
    }
    let throughput = options
        .in_flight
        .then(|| in_flight(sample, &prover, repetitions.max(1)));
    let peak = |which| {
        options.memory.then(|| {
            run_child(which, sectors, &options.shape, cores() as usize, arithmetic)
                .as_u64()
                .unwrap()
        })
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
        "arithmetic": arithmetic.name(),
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

/// Runs this program again with the same options, and returns what [`child`] reports.
fn run_child(
    which: &str,
    sectors: usize,
    shape: &str,
    threads: usize,
    arithmetic: Arithmetic,
) -> serde_json::Value {
    let output = Command::new(std::env::current_exe().unwrap())
        .args(std::env::args().skip(1))
        .args(["--child", which, "--sectors", &sectors.to_string()])
        .args(["--shape", shape, "--arithmetic", arithmetic.name()])
        .env("RAYON_NUM_THREADS", threads.to_string())
        .env("EC_GPU_NUM_THREADS", threads.to_string())
        .stderr(Stdio::inherit())
        .output()
        .unwrap();
    assert!(output.status.success(), "the child process failed");
    serde_json::from_slice(&output.stdout).unwrap()
}

/// A timed proof, or else the peak memory of one proof or of two at a time.
fn child(which: &str, sample: &Sample, options: &Options) -> serde_json::Value {
    match which {
        "timed" => return once::own(sample, options),
        "timed-stock" => return once::stock(sample),
        "stock" => drop(once::stock(sample)),
        _ => {
            let prover = open(sample, options, which != "streaming");
            own_proof(sample, &prover);
            if which == "two" {
                both(sample, &prover);
            }
        }
    }
    peak_mb().into()
}

/// The highest resident memory of this process.
fn peak_mb() -> u64 {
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
    peak.unwrap_or(0) * 1024 / 1_000_000
}

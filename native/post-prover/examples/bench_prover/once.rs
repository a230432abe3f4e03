//! `--once` and `--winning`: one proof by bellperson, and ours with each thread count and arithmetic. Every prover has a process of its own.

use std::path::Path;
use std::process::{Command, Stdio};

use post_prover::Arithmetic;
use serde_json::{json, Value};

use crate::common::{comparable, mapped, Sample};
use crate::stopwatch::{cores, median, rounded, Cost, Stopwatch};
use crate::{concurrency, evict, open, own_proof, peak_mb, run_child, warm, Options, PHASES};

/// Prints a JSON line for each prover, and then the summary. Returns whether all proofs are equal and verify.
pub fn compare(sample: &Sample, options: &Options, first_per_constraint: &mut Option<f64>) -> bool {
    let path = sample.fast_parameters();
    let mut proofs = Vec::new();
    let mut run = |which: &str, threads: usize, arithmetic| {
        match options.cold {
            true => evict(&path),
            false => warm(&path),
        }
        let mut report = run_child(
            which,
            sample.circuit.blocks,
            &options.shape,
            threads,
            arithmetic,
        );
        let proof = report.as_object_mut().unwrap().remove("proof").unwrap();
        proofs.push(serde_json::from_value::<Vec<u8>>(proof).unwrap());
        println!("{}", json!({ which: report }));
        report
    };
    let runs: Vec<Value> = options
        .threads
        .iter()
        .map(|&threads| run("timed", threads, options.arithmetics[0]))
        .collect();
    let others: Vec<Value> = options.arithmetics[1..]
        .iter()
        .map(|&arithmetic| run("timed", options.threads[0], arithmetic))
        .collect();
    let stock = options
        .library
        .then(|| run("timed-stock", options.threads[0], options.arithmetics[0]));
    let (own, most) = (&runs[0], &runs[runs.len() - 1]);
    let ratio =
        |a: &Value, b: &Value, key: &str| Some(rounded(a[key].as_f64()? / b[key].as_f64()?));
    let to_stock = |key| stock.as_ref().and_then(|stock| ratio(own, stock, key));
    let is_equal = proofs.iter().all(|proof| *proof == proofs[0]);
    let verified = proofs
        .iter()
        .all(|proof| sample.verifies_with(&path, proof));
    let per_constraint = own["cpuMs"].as_f64().unwrap() / sample.circuit.rows() as f64;
    let mut summary = json!({
        "sectors": sample.sectors.len(),
        "shape": options.shape,
        "constraints": sample.circuit.rows(),
        "verified": verified,
        "bitEqual": options.library.then_some(is_equal),
        "ratioCpu": to_stock("cpuMs"),
        "ratioWall": to_stock("wallMs"),
        "target": target(sample, options.arithmetics[0]),
        "ratioPerConstraint": rounded(per_constraint / *first_per_constraint.get_or_insert(per_constraint)),
        "peakMb": own["peakMb"],
        "warmUp": own["warmUp"],
        "own": own,
        "stock": stock,
    });
    for (arithmetic, run) in options
        .arithmetics
        .iter()
        .zip([own].into_iter().chain(&others))
    {
        summary["ratioCpuByArithmetic"][arithmetic.name()] =
            json!(stock.as_ref().and_then(|stock| ratio(run, stock, "cpuMs")));
    }
    if runs.len() > 1 {
        summary["mostThreads"] = most.clone();
        summary["threadsRatioCpu"] = json!(ratio(most, own, "cpuMs"));
        summary["serialPercent"] = most["concurrency"]["serialPercent"].clone();
    }
    println!("{summary}");
    is_equal && verified
}

/// Makes one proof with this build and one with `baseline`. They run at the same time, because the speed of a virtual machine varies
/// more between two runs than most changes gain.
pub fn compare_builds(sample: &Sample, options: &Options, baseline: &Path) {
    warm(&sample.fast_parameters());
    let start = |program: &Path| {
        Command::new(program)
            .args(["--child", "timed", "--shape", &options.shape])
            .args(["--sectors", &sample.circuit.blocks.to_string()])
            .args(["--arithmetic", options.arithmetics[0].name()])
            .args(options.winning.then_some("--winning"))
            .env("RAYON_NUM_THREADS", options.threads[0].to_string())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap()
    };
    let children = [start(&std::env::current_exe().unwrap()), start(baseline)];
    let [own, baseline] = children.map(|child| {
        let output = child.wait_with_output().unwrap();
        serde_json::from_slice::<Value>(&output.stdout).expect("the child process reports")
    });
    assert_eq!(own["proof"], baseline["proof"], "the proofs are bit-equal");
    let summary = json!({
        "own": { "cpuMs": own["cpuMs"], "peakMb": own["peakMb"] },
        "baseline": { "cpuMs": baseline["cpuMs"], "peakMb": baseline["peakMb"] },
        "ratioCpu": rounded(own["cpuMs"].as_f64().unwrap() / baseline["cpuMs"].as_f64().unwrap()),
        "target": 1.0,
    });
    println!("{summary}");
}

/// The most CPU time that we aim for, relative to bellperson.
fn target(sample: &Sample, arithmetic: Arithmetic) -> Option<f64> {
    match arithmetic {
        _ if sample.winning => Some(0.14),
        Arithmetic::Ifma => Some(0.10),
        Arithmetic::Avx512 => Some(0.12),
        Arithmetic::Avx2 => Some(0.15),
        _ => None,
    }
}

/// The child process of bellperson.
pub fn stock(sample: &Sample) -> Value {
    let parameters = mapped(sample.fast_parameters());
    let watch = Stopwatch::start();
    let proof = sample.stock(&parameters, comparable().s);
    report(watch.stop(), &proof)
}

/// The child process of our prover. As in a node, WindowPoSt streams its points, and WinningPoSt is resident and warm.
pub fn own(sample: &Sample, options: &Options) -> Value {
    let watch = Stopwatch::start();
    let prover = open(sample, options, sample.winning);
    let warm_up = sample.winning.then(|| {
        own_proof(sample, &prover);
        times(watch.stop())
    });
    let repetitions = options
        .repetitions
        .unwrap_or(if sample.winning { 3 } else { 1 });
    let prove = || Vec::from_iter((0..repetitions).map(|_| own_proof(sample, &prover)));
    let (proofs, observer_ms, concurrency) = match rayon::current_num_threads() as f64 > cores() {
        true => concurrency::observe(prove),
        false => (prove(), 0.0, Value::Null),
    };
    let mut cost = proofs[0].cost;
    cost.wall_ms = median(proofs.iter().map(|own| own.cost.wall_ms).collect());
    cost.cpu_ms = median(proofs.iter().map(|own| own.cost.cpu_ms).collect());
    cost.cpu_ms -= observer_ms / repetitions as f64;
    let last = &proofs[repetitions - 1];
    let mut report = report(cost, &last.proof);
    for (name, cost) in PHASES.into_iter().zip(last.phases) {
        report["phases"][name] = times(cost);
    }
    report["warmUp"] = json!(warm_up);
    report["concurrency"] = concurrency;
    report["arithmetic"] = json!(prover.options().arithmetic.name());
    report
}

fn times(cost: Cost) -> Value {
    json!({ "wallMs": cost.wall_ms.round(), "cpuMs": cost.cpu_ms.round() })
}

fn report(cost: Cost, proof: &[u8]) -> Value {
    let mut report = times(cost);
    report["threads"] = json!(rayon::current_num_threads());
    report["peakMb"] = json!(peak_mb());
    report["proof"] = json!(proof);
    report
}

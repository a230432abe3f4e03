//! `--once` and `--winning`: one proof by bellperson, and ours with each thread count and arithmetic. Every prover has a process of its own.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::thread;

use post_prover::Arithmetic;
use serde_json::{Value, json};

use crate::common::{Sample, comparable, mapped};
use crate::stopwatch::{Cost, Stopwatch, cores, median, rounded};
use crate::{Options, PHASES, concurrency, evict, open, own_proof, peak_mb, run_child, warm};

/// Prints a JSON line for each proof, and then the summary. Returns whether all proofs are equal and verify.
pub fn compare(sample: &Sample, options: &Options, first_per_constraint: &mut Option<f64>) -> bool {
    let path = sample.fast_parameters();
    let proofs = Mutex::new(Vec::new());
    let run = |which: &str, threads: usize, arithmetic| {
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
        let proof: Vec<u8> = serde_json::from_value(proof).unwrap();
        proofs.lock().unwrap().push(proof);
        println!("{}", json!({ which: report }));
        report
    };
    let (threads, arithmetic) = (options.threads[0], options.arithmetics[0]);
    let run_own = || {
        let by_threads = options
            .threads
            .iter()
            .map(|&each| run("timed", each, arithmetic));
        let by_arithmetic = options.arithmetics[1..]
            .iter()
            .map(|&each| run("timed", threads, each));
        by_threads.chain(by_arithmetic).collect()
    };
    let run_stock = || {
        options
            .library
            .then(|| run("timed-stock", threads, arithmetic))
    };
    let (reports, stock) = match options.is_simultaneous() {
        true => simultaneously(run_own, run_stock),
        false => (run_own(), run_stock()),
    };
    let proofs = proofs.into_inner().unwrap();
    let (runs, others) = reports.split_at(options.threads.len());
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
        "simultaneous": options.is_simultaneous(),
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
        .zip([own].into_iter().chain(others))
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

/// Repeats our proofs until bellperson's is done. Returns the mean of each of our reports, and bellperson's result.
fn simultaneously<T: Send>(
    run_own: impl Fn() -> Vec<Value>,
    run_stock: impl FnOnce() -> T + Send,
) -> (Vec<Value>, T) {
    thread::scope(|scope| {
        let stock = scope.spawn(run_stock);
        let mut rounds = vec![run_own()];
        while !stock.is_finished() {
            rounds.push(run_own());
        }
        let means = (0..rounds[0].len())
            .map(|index| mean(rounds.iter().map(|round| &round[index]).collect()));
        (means.collect(), stock.join().unwrap())
    })
}

/// The first report with the mean times of all. A median would leave out slow periods that bellperson's time includes.
fn mean(reports: Vec<&Value>) -> Value {
    let mut mean = reports[0].clone();
    let phases = PHASES.map(|name| format!("/phases/{name}"));
    for part in phases.iter().map(String::as_str).chain([""]) {
        for key in [format!("{part}/wallMs"), format!("{part}/cpuMs")] {
            let time = |report: &&Value| report.pointer(&key).unwrap().as_f64().unwrap();
            let total: f64 = reports.iter().map(time).sum();
            *mean.pointer_mut(&key).unwrap() = json!((total / reports.len() as f64).round());
        }
    }
    mean["cpuMsOfEach"] = reports
        .iter()
        .map(|report| report["cpuMs"].clone())
        .collect();
    mean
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
        Arithmetic::Ifma => Some(0.075),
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

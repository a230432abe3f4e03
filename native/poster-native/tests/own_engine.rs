//! Engine selection, memory modes and bad parameter files, through the worker protocol.

mod common;

use std::fs;
use std::path::{Path, PathBuf};

use common::setup::Setup;
use common::{Client, text};
use serde_json::{Value, json};

/// Proves the partition and verifies the proof. Returns the response header, and the engines that the phases reported.
fn prove_with_engines(setup: &Setup, engine: &str) -> (Value, Vec<Value>) {
    let mut prover = setup.prover(&["--engine", engine], &[]);
    assert_eq!(prover.ready["engine"], engine);
    setup.send(&mut prover, 7);
    let mut answers = prover.until("proof");
    let (header, proof) = answers.pop().unwrap();
    prover.finish();
    assert!(setup.verifies(&proof));
    let begun = answers
        .iter()
        .filter(|(header, _)| header["state"] == "start");
    let mut engines: Vec<Value> = begun.map(|(header, _)| header["engine"].clone()).collect();
    engines.dedup();
    (header, engines)
}

/// Gives the setup its own copy of the parameters, and returns the path of the `.params` file.
fn copy_params(setup: &mut Setup) -> PathBuf {
    let stem = proofs_core::parameter_stem(frames::ProofType::from_number(10).unwrap()).unwrap();
    let shared = std::mem::replace(&mut setup.params, text(setup.folder.path()).to_string());
    let [_, params] = ["vk", "params"].map(|extension| {
        let name = format!("{stem}.{extension}");
        let copy = setup.folder.path().join(&name);
        fs::copy(Path::new(&shared).join(name), &copy).unwrap();
        copy
    });
    params
}

/// Replaces the file with a changed copy.
fn edit(path: &Path, change: fn(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    change(&mut bytes);
    fs::remove_file(path).unwrap();
    fs::write(path, bytes).unwrap();
}

/// All points stay on the curve, but proofs no longer verify. A second call undoes it.
fn swap_last_points(path: &Path) {
    edit(path, |bytes| {
        bytes.last_chunk_mut::<384>().unwrap().rotate_left(192)
    });
}

/// Runs one job. Returns the final frame and the phase frames.
fn run(setup: &Setup, prover: &mut Client, fields: &[(&str, Value)]) -> (Value, Vec<Value>) {
    setup.send_with(prover, 7, fields);
    let mut phases = Vec::new();
    loop {
        let frame = prover.next();
        if frame["type"] != "phase" {
            return (frame, phases);
        }
        phases.push(frame);
    }
}

#[test]
fn auto_is_ours_from_the_first_proof_and_a_failure_costs_one_job() {
    let mut setup = Setup::new();
    let params = copy_params(&mut setup);
    let (answer, engines) = prove_with_engines(&setup, "auto");
    assert_eq!(
        (&answer["engine"], &answer["alarm"]),
        (&json!("own"), &Value::Null)
    );
    // The read phase has no engine yet.
    assert_eq!(engines, [Value::Null, json!("own")]);
    assert_eq!(answer["phases"].as_object().unwrap().len(), 5);

    // Only the own engine verifies its proof, so only it fails under a wrong key.
    let key = params.with_extension("vk");
    let mut prover = setup.prover(&["--engine", "auto"], &[]);
    swap_last_points(&key);
    let (failed, _) = run(&setup, &mut prover, &[("fallback", json!(false))]);
    assert_eq!(failed["code"], "proof-failed");
    let (answer, phases) = run(&setup, &mut prover, &[]);
    assert_eq!(answer["engine"], json!("stock"));
    let mut engines: Vec<_> = phases
        .iter()
        .filter_map(|frame| frame["engine"].as_str())
        .collect();
    engines.dedup();
    assert_eq!(engines, ["own", "stock"]);
    assert!(
        answer["alarm"]
            .as_str()
            .unwrap()
            .contains("does not verify")
    );
    swap_last_points(&key);
    assert_eq!(run(&setup, &mut prover, &[]).0["engine"], "own");
    prover.finish();
}

#[test]
fn the_self_test_gets_equal_proofs() {
    let setup = Setup::new();
    let (code, report) = setup.self_test(&[], &[]);
    assert_eq!((code, &report["bitEqual"]), (0, &json!(true)), "{report}");
}

#[test]
fn low_memory_never_runs_the_stock_engine() {
    let mut setup = Setup::new();
    let params = copy_params(&mut setup);
    let mut prover = setup.prover(&["--engine", "auto"], &[]);
    let fields = [("memory", json!("low")), ("stock", json!(true))];
    swap_last_points(&params);
    assert_eq!(run(&setup, &mut prover, &fields).0["code"], "proof-failed");
    swap_last_points(&params);
    assert_eq!(run(&setup, &mut prover, &fields).0["engine"], "own");
    prover.finish();
}

#[test]
fn a_proof_reports_its_progress() {
    let setup = Setup::new();
    let mut prover = setup.prover(&["--engine", "own"], &[]);
    let (_, phases) = run(&setup, &mut prover, &[]);
    assert!(phases.iter().any(|frame| frame["state"] == "progress"));
    prover.finish();
}

#[test]
fn a_damaged_truncated_or_missing_file_fails_the_job_and_leaves_the_own_engine_enabled() {
    let mut setup = Setup::new();
    let params = copy_params(&mut setup);
    let good = fs::read(&params).unwrap();
    let mut prover = setup.prover(&["--engine", "auto"], &[]);
    let mut fails = |code: &str, words: &str| {
        let (failed, _) = run(&setup, &mut prover, &[]);
        assert_eq!(failed["code"], code);
        let reason = failed["reason"].as_str().unwrap();
        assert!(
            reason.contains(words) && reason.contains(text(&params)),
            "{reason}"
        );
    };
    edit(&params, |bytes| *bytes.last_mut().unwrap() ^= 1);
    fails("bad-params", "not on the curve");
    edit(&params, |bytes| bytes.truncate(bytes.len() / 2));
    fails("bad-params", "truncated");
    fs::remove_file(&params).unwrap();
    fails("no-params", "No such file");
    fs::write(&params, good).unwrap();
    assert_eq!(run(&setup, &mut prover, &[]).0["engine"], "own");
    prover.finish();
}

#[test]
fn an_arithmetic_that_the_cpu_lacks_ends_the_worker() {
    let words = ["prove", "--params", "/", "--arithmetic", "neon"];
    let fatal = Client::spawn(&words).next();
    assert_eq!(fatal["code"], "arithmetic", "{fatal}");
}

/// These faults of the IFMA model hit every product of one field, because they name the lowest limb of its modulus.
#[cfg(target_arch = "x86_64")]
mod with_ifma {
    use super::*;

    const WRONG_MSMS: u64 = 0xe_ffff_ffff_aaab;
    const WRONG_FFTS: u64 = 0xf_ffff_0000_0001;

    fn worker(setup: &Setup, fault: u64) -> Client {
        let words = ["--engine", "auto", "--arithmetic", "ifma-model"];
        let prover = setup.prover(&words, &[("POSTER_IFMA_FAULT", &fault.to_string())]);
        assert_eq!(prover.ready["arithmetic"], "ifma-model");
        prover
    }

    /// Returns the alarm of a valid proof by the own engine, in the memory mode that has no stock engine.
    fn alarm(setup: &Setup, prover: &mut Client, field: (&str, Value)) -> Value {
        setup.send_with(prover, 7, &[("memory", json!("low")), field]);
        let (header, proof) = prover.until("proof").pop().unwrap();
        assert!(
            header["engine"] == "own" && setup.verifies(&proof),
            "{header}"
        );
        header["alarm"].clone()
    }

    #[test]
    fn wrong_msms_are_repeated_with_blst_and_not_blamed_on_the_file() {
        let setup = Setup::new();
        let mut prover = worker(&setup, WRONG_MSMS);
        let alarm = alarm(&setup, &mut prover, ("fallback", json!(false))).to_string();
        assert!(
            alarm.contains("the ifma-model arithmetic gave a wrong sum"),
            "{alarm}"
        );
        prover.finish();
    }

    #[test]
    fn a_proof_with_wrong_ffts_is_repeated_with_blst_by_the_worker_or_on_request() {
        let setup = Setup::new();
        let mut prover = worker(&setup, WRONG_FFTS);
        let repeated = alarm(&setup, &mut prover, ("fallback", json!(true))).to_string();
        assert!(repeated.contains("does not verify; blst"), "{repeated}");
        assert_eq!(
            alarm(&setup, &mut prover, ("blst", json!(true))),
            Value::Null
        );
        prover.finish();
    }
}

//! Fallback from the GPU path to the stock engine. In this build, bellperson's kernels run on the CPU.

use std::env;
use std::io::{self, Write};
use std::path::PathBuf;

use frames::{read_frame, Frame, Randomness, Sector};
use proofs_core::{sample_vanilla, Gpu};

use super::super::phases::Phases;
use super::*;
use crate::commands::params;

/// Keeps what is written.
#[derive(Clone, Default)]
struct Written(Arc<Mutex<Vec<u8>>>);

impl Write for Written {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        lock(&self.0).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Written {
    fn last(&self) -> Frame {
        let bytes = lock(&self.0).clone();
        let mut rest = bytes.as_slice();
        let mut last = None;
        while let Some(frame) = read_frame(&mut rest).unwrap() {
            last = Some(frame);
        }
        last.unwrap()
    }
}

fn test_params(folder: &tempfile::TempDir) -> PathBuf {
    let path = env::var_os("POSTER_TEST_PARAMS")
        .map_or_else(|| folder.path().join("params"), PathBuf::from);
    let words = ["generate-test", "--dir", path.to_str().unwrap()].map(str::to_string);
    params::run(&words).map_err(|error| error.reason).unwrap();
    path
}

fn job(output: Arc<Output>, randomness: Randomness, sector: Sector) -> Job {
    Job {
        id: 7,
        phases: Arc::new(Phases::new(7, output, Arc::default())),
        proof_type: ProofType::from_number(10).unwrap(),
        miner: 1000,
        randomness,
        spool: PathBuf::new(),
        slots: vec![0],
        sectors: vec![sector],
        stock: false,
        memory: Memory::default(),
    }
}

#[test]
fn the_stock_engine_redoes_a_proof_that_does_not_verify() {
    let folder = tempfile::tempdir().unwrap();
    let keys = || KeyFolder::open(&test_params(&folder), true).map_err(|error| error.reason);
    let window = ProofType::from_number(10).unwrap();
    let randomness = Randomness::from_bytes([0x35; 32]).unwrap();
    let own = || {
        let gpu = Gpu {
            name: "a model".to_string(),
            id: "a".to_string(),
        };
        OwnEngine::new(Engine::Auto, Some(folder.path().to_path_buf()), 0, &[gpu])
    };
    own().record(window).unwrap();
    assert!(own().is_chosen(window));

    let written = Written::default();
    let output = Arc::new(Output::to(Box::new(written.clone())));
    let devices = Devices::open(false);
    let prover = Prover::new(keys().unwrap(), own(), devices, Arc::clone(&output));
    let [asked, other] = [1, 2].map(|number| sample_vanilla(window, &randomness, number));
    let queue = Queue::default();
    queue.add(job(output, randomness, asked.0)).unwrap();
    // A valid witness for the wrong sector.
    let partition = Partition {
        proof_type: window,
        randomness: &randomness,
        sectors: &[other.0],
        vanilla: &[other.1],
    };
    let parameters = prover.parameters(window).unwrap();
    let assigned = prover.kernels.assign(&partition, &parameters, || {});
    let prepared = Prepared {
        job: queue.next(),
        vanilla: vec![asked.1],
        plan: Plan::Kernels(assigned.unwrap()),
        took: Duration::ZERO,
    };
    prover.prove_prepared(&queue, prepared);

    let Frame { header, body } = written.last();
    assert_eq!(
        (&header["type"], &header["engine"]),
        (&json!("proof"), &json!("stock"))
    );
    let alarm = header["alarm"].as_str().unwrap();
    assert!(alarm.contains("does not verify"), "{alarm}");
    let proof: [u8; PROOF_BYTES] = body.try_into().unwrap();
    let key = keys().unwrap().key(window).unwrap();
    assert!(verify_proof(window, 1000, &randomness, &[asked.0], &proof, &key).unwrap());
    // The own engine is disabled for this process and for later ones.
    assert!(!lock(&prover.own).is_chosen(window));
    assert!(!own().is_chosen(window));
}

/// For 32 GiB sectors our buffers would add up to 52 GB to the stock engine's 100 GB.
#[test]
fn the_stock_engine_runs_without_our_buffers_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let open_keys = || KeyFolder::open(&test_params(&folder), true).map_err(|error| error.reason);
    let keys = open_keys().unwrap();
    let window = ProofType::from_number(10).unwrap();
    let randomness = Randomness::from_bytes([0x35; 32]).unwrap();
    let written = Written::default();
    let output = Arc::new(Output::to(Box::new(written.clone())));
    let own = OwnEngine::new(Engine::Own, None, 0, &[]);
    let prover = Prover::new(
        open_keys().unwrap(),
        own,
        Devices::open(false),
        Arc::clone(&output),
    );
    let (sector, vanilla) = sample_vanilla(window, &randomness, 1);
    let vanilla = vec![vanilla];

    lock(&prover.own).load(window, &keys, true).unwrap();
    let partition = Partition {
        proof_type: window,
        randomness: &randomness,
        sectors: &[sector],
        vanilla: &vanilla,
    };
    let parameters = prover.parameters(window).unwrap();
    let assigned = prover.kernels.assign(&partition, &parameters, || {});
    prover.kernels.keep(assigned.unwrap());
    assert!(lock(&prover.own).is_loaded() && prover.kernels.has_spare());

    let queue = Queue::default();
    queue.add(job(output, randomness, sector)).unwrap();
    let prepared = Prepared {
        job: queue.next(),
        vanilla,
        plan: Plan::Stock(None),
        took: Duration::ZERO,
    };
    prover.prove_prepared(&queue, prepared);
    assert_eq!(written.last().header["engine"], json!("stock"));
    assert!(!lock(&prover.own).is_loaded() && !prover.kernels.has_spare());
}

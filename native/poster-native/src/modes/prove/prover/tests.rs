//! The switch to the stock engine. The tests in `test/gpu` cover the fallback from GPU kernels.

use std::env;
use std::io::{self, Write};
use std::path::PathBuf;

use frames::{Frame, Randomness, Sector, read_frame};
use proofs_core::sample_vanilla;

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
        blst: false,
        padding: post_prover::Padding::Keep,
        kernels: None,
        background: false,
        fallback: true,
        memory: Memory::default(),
    }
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
    let own = OwnEngine::new(Engine::Own, Arithmetic::detect(), &[]);
    let prover = Prover::new(
        open_keys().unwrap(),
        own,
        Devices::open(false),
        Arc::clone(&output),
    );
    let (sector, vanilla) = sample_vanilla(window, &randomness, 1);

    lock(&prover.own)
        .load(window, &keys, Memory::Resident, false)
        .unwrap();
    assert!(lock(&prover.own).is_loaded());

    let spool = folder.path().join("spool");
    std::fs::write(&spool, vanilla).unwrap();
    let job = Job {
        spool,
        stock: true,
        ..job(output, randomness, sector)
    };
    prover.run(&Queue::default(), &job);
    assert_eq!(written.last().header["engine"], json!("stock"));
    assert!(!lock(&prover.own).is_loaded());
}

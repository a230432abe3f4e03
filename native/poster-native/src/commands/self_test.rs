//! `self-test` proves one statement with both engines and matching randomisers, and compares the bytes. On a CUDA device it
//! also tries sppark's kernels. It stores nothing.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use frames::{ProofType, Randomness};
use post_prover::{Circuit, Memory, PROOF_BYTES, Padding, Randomisers, Turns};
use proofs_core::{PartitionCircuit, sample_vanilla};
use rayon::prelude::*;
use serde_json::json;

use super::print;
use crate::error::Failure;
use crate::gpu_lock::{GpuLock, take_over_locking};
use crate::job_error::{Code, JobError};
use crate::kernel_engine::KernelSet;
use crate::key_folder::KeyFolder;
use crate::logger::{LibraryLine, on_library_line};
use crate::modes::prove::device::{Devices, Seen};
use crate::own_engine::{Engine, OpenProver, OwnEngine, arithmetic};
use crate::partition::{Partition, with_blocks};
use crate::resident::prepare;
use crate::system::exit;

const RANDOMNESS: [u8; 32] = [0x35; 32];
const MINER: u64 = 1000;

type Proof = [u8; PROOF_BYTES];

/// `--params DIR [--test-params] --proof-type N [--threads N] [--arithmetic NAME] [--gpu]`.
/// With `--gpu`, both proofs must run on a GPU.
pub fn run(words: &[String]) -> Result<(), Failure> {
    take_over_locking()?;
    let (arguments, threads) = prepare(
        words,
        &["params", "proof-type", "arithmetic"],
        &["test-params", "gpu"],
    )?;
    let required = |name| arguments.required(name).map_err(Failure::arguments);
    let number = arguments
        .required_number("proof-type")
        .map_err(Failure::arguments)?;
    let proof_type =
        ProofType::from_number(number).map_err(|error| Failure::arguments(error.to_string()))?;
    let keys = KeyFolder::open(Path::new(required("params")?), arguments.has("test-params"))?;
    let on_gpu = arguments.has("gpu");
    let devices = if on_gpu {
        let devices = Devices::open(true);
        devices.check().map_err(failure)?;
        devices.gpus().to_vec()
    } else {
        Vec::new()
    };
    let open = OwnEngine::new(Engine::Own, arithmetic(&arguments)?, &devices)
        .load(proof_type, &keys, Memory::Low, false)
        .map_err(failure)?;

    let randomness = Randomness::from_bytes(RANDOMNESS).expect("the constant is masked");
    // A nearly full partition gives realistic timings and still tests the padding.
    let count = proof_type.sectors_max() - proof_type.sectors_max() / 100;
    let (sectors, vanilla): (Vec<_>, Vec<_>) = (1..=count as u64)
        .into_par_iter()
        .map(|number| sample_vanilla(proof_type, &randomness, number))
        .unzip();
    let (randomisers, stock_randomisers) = Randomisers::comparable();

    let partition = Partition {
        proof_type,
        randomness: &randomness,
        sectors: &sectors,
        vanilla: &vanilla,
    };
    let (stock, stock_ms) =
        timed(|| prove_stock(&partition, &keys, &stock_randomisers, on_gpu)).map_err(failure)?;
    let prove = |kernels| timed(|| prove_own(&partition, &open, &randomisers, kernels));
    let (proof, own_ms) = prove(on_gpu.then_some(KernelSet::Bellperson)).map_err(failure)?;
    let equal = proof == stock;
    let has_sppark = KernelSet::available(&devices).contains(&KernelSet::Sppark);
    // Print it now, because a fault in sppark may end the process.
    print(&json!({
        "proofType": number, "bitEqual": equal, "stockMs": stock_ms, "ownMs": own_ms, "threads": threads,
    }));
    if !equal {
        return Err(Failure {
            code: "self-test",
            reason: "the two provers made different proofs of one statement".to_string(),
            advice: "set engine = \"stock\" in [proofs] on this machine, and report the models of the processor and of the GPU",
        });
    }
    if !has_sppark {
        return Ok(());
    }
    let sppark = match prove(Some(KernelSet::Sppark)) {
        Ok((proof, ms)) if proof == stock => json!({"ms": ms}),
        Ok(_) => json!({"error": "its proof differs from that of bellperson"}),
        Err(error) => json!({"error": error.reason}),
    };
    print(&json!({ "sppark": sppark }));
    Ok(())
}

fn timed(prove: impl FnOnce() -> Result<Proof, JobError>) -> Result<(Proof, u64), JobError> {
    let start = Instant::now();
    Ok((prove()?, start.elapsed().as_millis() as u64))
}

fn prove_stock(
    partition: &Partition<'_>,
    keys: &KeyFolder,
    randomisers: &[[u8; 32]; 2],
    on_gpu: bool,
) -> Result<Proof, JobError> {
    let parameters = keys.parameters(partition.proof_type)?;
    let slices: Vec<&[u8]> = partition.vanilla.iter().map(Vec::as_slice).collect();
    let circuit =
        PartitionCircuit::build(partition.proof_type, MINER, partition.randomness, &slices)?;
    if !on_gpu {
        return Ok(circuit.prove_with(&parameters, randomisers)?);
    }
    let (seen, gpu) = (Arc::new(Mutex::new(Seen::default())), GpuLock::default());
    let listener = Arc::clone(&seen);
    on_library_line(Some(Arc::new(move |line| {
        if line == LibraryLine::BeforeKernel {
            gpu.wait_for_turn();
        }
        if let Some(reason) = listener
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take(&line)
        {
            // Exiting is the only way to interrupt bellperson, which would go on for hours on the CPU.
            super::report(&failure(JobError::new(Code::GpuFallback, reason)));
            exit(1);
        }
    })));
    let proof = circuit.prove_with(&parameters, randomisers)?;
    on_library_line(None);
    if !seen
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .was_on_gpu()
    {
        return Err(JobError::new(
            Code::GpuFallback,
            "bellperson fell back from the GPU to the CPU",
        ));
    }
    Ok(proof)
}

/// Proves on the CPU if there are no `kernels`.
fn prove_own(
    partition: &Partition<'_>,
    open: &OpenProver,
    randomisers: &Randomisers,
    kernels: Option<KernelSet>,
) -> Result<Proof, JobError> {
    let proof = open.run(|prover| {
        with_blocks(partition, &Circuit::of(partition.proof_type), |blocks| {
            let Some(set) = kernels else {
                return prover.prove(blocks, Padding::Merge, randomisers, &mut |_| {}, &|_| {});
            };
            let (mut kernels, turns) = (set.load()?, GpuLock::default());
            prover.prove_on(
                kernels.gpu(&turns),
                blocks,
                Padding::Merge,
                randomisers,
                &|_| {},
            )
        })
    })?;
    // A repeated MSM would hide what this test looks for.
    match proof.fault {
        Some(fault) => Err(JobError::new(Code::ProofFailed, fault)),
        None => Ok(proof.bytes),
    }
}

fn failure(JobError { code, reason }: JobError) -> Failure {
    match code {
        Code::NoGpu | Code::GpuFallback => Failure {
            code: code.text(),
            reason,
            advice: code.advice(),
        },
        _ => Failure::library(reason),
    }
}

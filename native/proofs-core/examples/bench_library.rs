//! Times rust-fil-proofs on the 32 GiB sectors of miner 1000, as the reference for `npm run bench -- read`.
//!
//! Arguments: STORAGE COMM_R RANDOMNESS FIRST_SECTOR SECTORS THREADS. Each thread generates whole WindowPoSt vanilla
//! proofs, as Lotus does. Prints `{"wallMs"}`.

use std::env;
use std::path::Path;
use std::time::Instant;

use filecoin_proofs::types::PrivateReplicaInfo;
use filecoin_proofs::{SectorShapeSub8, generate_single_vanilla_proof};
use filecoin_proofs_api::RegisteredPoStProof::StackedDrgWindow32GiBV1_2;
use frames::{ProofType, Randomness, challenges, from_hex};
use rayon::prelude::*;

fn main() -> anyhow::Result<()> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [storage, comm_r, randomness, first, sectors, threads] = &words[..] else {
        anyhow::bail!(
            "usage: bench_library STORAGE COMM_R RANDOMNESS FIRST_SECTOR SECTORS THREADS"
        );
    };
    let comm_r = from_hex(comm_r).expect("COMM_R is 64 hex digits");
    let randomness = Randomness::from_hex(randomness)?;
    let (proof_type, config) = (
        ProofType::from_number(13)?,
        StackedDrgWindow32GiBV1_2.as_v1_config(),
    );
    let prove = |sector: u64| {
        let file = |folder| Path::new(storage).join(format!("{folder}/s-t01000-{sector}"));
        let replica =
            PrivateReplicaInfo::<SectorShapeSub8>::new(file("sealed"), comm_r, file("cache"))?;
        let leaves = challenges(proof_type, &randomness, sector);
        generate_single_vanilla_proof(&config, sector.into(), &replica, &leaves).map(drop)
    };
    let (first, sectors): (u64, u64) = (first.parse()?, sectors.parse()?);
    rayon::ThreadPoolBuilder::new()
        .num_threads(threads.parse()?)
        .build_global()?;
    // Start-up is not timed.
    let _ = (
        &*filecoin_hashers::POSEIDON_CONSTANTS_2,
        &*filecoin_hashers::POSEIDON_CONSTANTS_8,
    );
    let start = Instant::now();
    (first..first + sectors)
        .into_par_iter()
        .try_for_each(prove)?;
    println!("{{\"wallMs\":{}}}", start.elapsed().as_millis());
    Ok(())
}

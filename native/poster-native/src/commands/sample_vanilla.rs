//! `sample-vanilla`: writes a spool with the vanilla proofs of synthetic sectors, for benchmarking any proof type.

use std::fs;

use frames::{ProofType, Randomness, to_hex};
use proofs_core::sample_vanilla;
use rayon::prelude::*;
use serde_json::json;

use super::print;
use crate::arguments::Arguments;
use crate::error::Failure;

const RANDOMNESS: [u8; 32] = [0x33; 32];

/// `--proof-type N --out FILE [--sectors N]`. The sectors have the numbers from 1, and the spool slots from 0.
pub fn run(words: &[String]) -> Result<(), Failure> {
    let arguments = Arguments::parse(words, &["proof-type", "out", "sectors"], &[])
        .map_err(Failure::arguments)?;
    let number = arguments
        .required_number("proof-type")
        .map_err(Failure::arguments)?;
    let proof_type =
        ProofType::from_number(number).map_err(|error| Failure::arguments(error.to_string()))?;
    let out = arguments.required("out").map_err(Failure::arguments)?;
    let randomness = Randomness::from_bytes(RANDOMNESS).expect("the constant is masked");
    let count = arguments.number("sectors").map_err(Failure::arguments)?;
    let count: u64 = count.unwrap_or(1);
    let most = proof_type.sectors_max() as u64;
    if !(1..=most).contains(&count) {
        return Err(Failure::arguments(format!(
            "--sectors is 1 to {most} for this proof type"
        )));
    }
    let (sectors, proofs): (Vec<_>, Vec<_>) = (1..=count)
        .into_par_iter()
        .map(|number| sample_vanilla(proof_type, &randomness, number))
        .unzip();
    fs::write(out, proofs.concat()).map_err(|error| Failure::io(format!("{out}: {error}")))?;
    let comm_rs = Vec::from_iter(sectors.iter().map(|sector| to_hex(&sector.comm_r)));
    print(&json!({
        "sector": sectors[0].number, "commR": comm_rs[0], "commRs": comm_rs,
        "randomness": to_hex(randomness.bytes()), "bytes": proofs[0].len(),
    }));
    Ok(())
}

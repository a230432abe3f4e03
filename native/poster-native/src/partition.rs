//! The input of one proof, which every engine takes.

use frames::{Expected, PostKind, ProofType, Randomness, Sector, challenges, parse_vanilla};
use post_prover::{Block, Circuit, ProveError};

use crate::job_error::{Code, JobError};

/// The statement, and the vanilla proofs that have passed the strict parser.
pub struct Partition<'a> {
    /// Winning or window, and the size.
    pub proof_type: ProofType,
    /// The challenge randomness.
    pub randomness: &'a Randomness,
    /// Ascending.
    pub sectors: &'a [Sector],
    /// One per sector.
    pub vanilla: &'a [Vec<u8>],
}

/// Parses the vanilla proofs into the blocks of a circuit.
pub fn with_blocks<T>(
    partition: &Partition<'_>,
    circuit: &Circuit,
    f: impl FnOnce(&[Block<'_>]) -> Result<T, ProveError>,
) -> Result<T, JobError> {
    let mut parsed = Vec::with_capacity(partition.sectors.len());
    for (sector, bytes) in partition.sectors.iter().zip(partition.vanilla) {
        let challenges = challenges(partition.proof_type, partition.randomness, sector.number);
        let expected = Expected {
            layout: partition.proof_type.layout(),
            sector: *sector,
            challenges: &challenges,
        };
        let vanilla = parse_vanilla(&expected, bytes)
            .map_err(|error| JobError::new(Code::BadVanilla, error.to_string()))?;
        parsed.push((sector, vanilla));
    }
    let blocks: Vec<Block<'_>> = parsed
        .iter()
        .flat_map(|(sector, vanilla)| {
            vanilla
                .inclusions
                .chunks(circuit.challenges)
                .map(|inclusions| Block {
                    comm_r: &sector.comm_r,
                    comm_c: vanilla.comm_c,
                    comm_r_last: vanilla.comm_r_last,
                    inclusions,
                })
        })
        .collect();
    debug_assert!(partition.proof_type.kind == PostKind::Window || parsed.len() == 1);
    Ok(f(&blocks)?)
}

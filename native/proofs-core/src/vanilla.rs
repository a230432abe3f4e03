//! Generates a sector's vanilla proof from its replica and cache.

use std::fs;
use std::path::Path;

use filecoin_proofs::types::PrivateReplicaInfo;
use filecoin_proofs::{generate_single_vanilla_proof, MerkleTreeTrait};
use frames::SectorSize;
use storage_proofs_core::util::default_rows_to_discard;

use crate::sector_files::{tree_files, VanillaRequest};
use crate::tree::{post_config, with_tree};
use crate::tree_reader::read_vanilla;
use crate::{guarded, CoreError};

/// The most discarded rows that rust-fil-proofs can prove with.
const LIBRARY_ROWS_MAX: usize = 2;
/// With more discarded rows, each challenge would hash at least 64 MiB.
const ROWS_MAX: usize = 5;

/// Generates one sector's vanilla proof.
///
/// A damaged sector may yield an invalid proof, so run the strict parser and [`crate::check_merkle`] on the result.
pub fn generate_vanilla(request: &VanillaRequest<'_>) -> Result<Vec<u8>, CoreError> {
    let size = request.proof_type.size;
    let rows = discarded_rows(request.cache, size);
    if rows != library_rows(size) || rows > LIBRARY_ROWS_MAX {
        return guarded(|| read_vanilla(request, rows));
    }
    guarded(|| with_tree!(size, open(request)))
}

fn library_rows(size: SectorSize) -> usize {
    default_rows_to_discard(8usize.pow(size.shape().base_levels as u32), 8)
}

/// The `FIL_PROOFS_ROWS_TO_DISCARD` that sealed the sector, judged by the length of its first tree file.
/// Returns this process's setting if the file is missing or truncated.
pub fn discarded_rows(cache: &Path, size: SectorSize) -> usize {
    let length = fs::metadata(cache.join(&tree_files(size, 0)[0].0)).map_or(0, |file| file.len());
    (0..size.shape().base_levels.min(ROWS_MAX + 1))
        .find(|&rows| tree_files(size, rows)[0].1 == length)
        .unwrap_or_else(|| library_rows(size))
}

fn open<Tree: 'static + MerkleTreeTrait>(request: &VanillaRequest<'_>) -> anyhow::Result<Vec<u8>> {
    let replica = PrivateReplicaInfo::<Tree>::new(
        request.replica.to_path_buf(),
        request.sector.comm_r,
        request.cache.to_path_buf(),
    )?;
    let proof = generate_single_vanilla_proof::<Tree>(
        &post_config(request.proof_type),
        request.sector.number.into(),
        &replica,
        request.challenges,
    )?;
    Ok(bincode::serialize(&proof)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tree_file_lengths() {
        let lengths = SectorSize::ALL.map(|size| {
            let files = tree_files(size, library_rows(size));
            (files.len(), files[0].1)
        });
        assert_eq!(
            lengths,
            [
                (1, 32),
                (1, 18_720),
                (1, 1_198_368),
                (8, 9_586_976),
                (16, 9_586_976)
            ]
        );
        assert_eq!(
            tree_files(SectorSize::GiB32, 2)[7].0,
            "sc-02-data-tree-r-last-7.dat"
        );
    }
}

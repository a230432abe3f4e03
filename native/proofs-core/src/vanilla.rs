//! Generates a sector's vanilla proof from its replica and cache.

use std::path::Path;

use filecoin_proofs::types::PrivateReplicaInfo;
use filecoin_proofs::{generate_single_vanilla_proof, MerkleTreeTrait};
use frames::{ProofType, Sector, SectorSize};
use storage_proofs_core::util::default_rows_to_discard;

use crate::tree::{post_config, with_tree};
use crate::{guarded, CoreError};

/// The inputs for one vanilla proof.
#[derive(Clone, Copy, Debug)]
pub struct VanillaRequest<'a> {
    /// Decides layout and challenges.
    pub proof_type: ProofType,
    /// Number and comm_r that the proof carries.
    pub sector: Sector,
    /// Leaf indexes, from [`frames::challenges`].
    pub challenges: &'a [u64],
    /// Folder with p_aux and the tree files.
    pub cache: &'a Path,
    /// Sealed or updated replica.
    pub replica: &'a Path,
}

/// Generates one sector's vanilla proof.
///
/// rust-fil-proofs checks each path against the root in p_aux, so a damaged replica or tree is an error. It checks
/// neither comm_c nor comm_r: run the strict parser and [`crate::check_merkle`] on the result.
pub fn generate_vanilla(request: &VanillaRequest<'_>) -> Result<Vec<u8>, CoreError> {
    guarded(|| with_tree!(request.proof_type.size, open(request)))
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

/// The names and sizes of the tree-r-last files. The files omit the lowest rows, which are rebuilt from the replica.
/// `FIL_PROOFS_ROWS_TO_DISCARD` (default 2) must match the value used for sealing.
pub fn tree_files(size: SectorSize) -> Vec<(String, u64)> {
    let shape = size.shape();
    let leaves = 8usize.pow(shape.base_levels as u32);
    let stored_rows = shape.base_levels - default_rows_to_discard(leaves, 8);
    let nodes: u64 = (0..stored_rows as u32).map(|row| 8u64.pow(row)).sum();
    let names = match shape.base_trees() {
        1 => vec!["sc-02-data-tree-r-last.dat".to_string()],
        count => (0..count)
            .map(|tree| format!("sc-02-data-tree-r-last-{tree}.dat"))
            .collect(),
    };
    names.into_iter().map(|name| (name, nodes * 32)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tree_file_lengths() {
        let lengths = SectorSize::ALL.map(|size| {
            let files = tree_files(size);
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
            tree_files(SectorSize::GiB32)[7].0,
            "sc-02-data-tree-r-last-7.dat"
        );
    }
}

//! The files from which a sector's vanilla proof is read.

use std::path::Path;

use frames::{ProofType, Sector, SectorSize};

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

/// The names and sizes of the tree-r-last files. The files omit the lowest rows, which are rebuilt from the replica.
pub fn tree_files(size: SectorSize, discarded_rows: usize) -> Vec<(String, u64)> {
    let shape = size.shape();
    let stored_rows = shape.base_levels - discarded_rows;
    let nodes: u64 = (0..stored_rows as u32).map(|row| 8u64.pow(row)).sum();
    let names = match shape.base_trees() {
        1 => vec!["sc-02-data-tree-r-last.dat".to_string()],
        count => (0..count)
            .map(|tree| format!("sc-02-data-tree-r-last-{tree}.dat"))
            .collect(),
    };
    names.into_iter().map(|name| (name, nodes * 32)).collect()
}

//! The files from which a sector's vanilla proof is read.

use std::fs;
use std::path::Path;

use frames::{ProofType, Sector, SectorSize};
use storage_proofs_core::util::default_rows_to_discard;

/// With more discarded rows, each challenge would hash at least 64 MiB.
const ROWS_MAX: usize = 5;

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

/// The `FIL_PROOFS_ROWS_TO_DISCARD` that sealed a sector whose tree files have this length.
/// Returns this process's setting for any other length.
pub fn rows_of_length(size: SectorSize, length: u64) -> usize {
    let levels = size.shape().base_levels;
    (0..levels.min(ROWS_MAX + 1))
        .find(|&rows| tree_files(size, rows)[0].1 == length)
        .unwrap_or_else(|| default_rows_to_discard(8usize.pow(levels as u32), 8))
}

/// [`rows_of_length`] for the first tree file in `cache`.
pub fn discarded_rows(cache: &Path, size: SectorSize) -> usize {
    let first = fs::metadata(cache.join(&tree_files(size, 0)[0].0));
    rows_of_length(size, first.map_or(0, |file| file.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tree_file_lengths() {
        let lengths = SectorSize::ALL.map(|size| {
            let files = tree_files(size, rows_of_length(size, 0));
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

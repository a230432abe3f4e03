//! The reads that one vanilla proof needs. They follow from the challenges alone, so they can be issued together.

use std::collections::BTreeSet;

use frames::Shape;
use frames::limits::{READ_BYTES_MAX, READ_GAP_BYTES_MAX};

/// One run of leaves spans at most this many levels (128 KiB), however many rows were discarded.
pub(crate) const RUN_LEVELS_MAX: usize = 4;
const NODE_BYTES: u64 = 32;

/// A file that holds nodes of a sector's tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SectorFile {
    /// The leaves.
    Replica,
    /// The stored rows of the base tree with this number.
    Tree(usize),
}

/// One contiguous read.
#[derive(Clone, Debug)]
pub struct PlannedRead {
    /// The file to read.
    pub file: SectorFile,
    /// The position of the first byte.
    pub offset: u64,
    /// The number of bytes.
    pub length: usize,
    pub(crate) runs: Vec<Run>,
}

/// Consecutive nodes of one level. Level 0 is the leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Run {
    file: SectorFile,
    pub offset: u64,
    pub level: usize,
    /// The index of the first node within its level of the whole tree.
    pub first: u64,
    pub count: u64,
}

/// The reads in file order, with neighbours merged.
pub(crate) fn plan_reads(shape: Shape, discarded: usize, challenges: &[u64]) -> Vec<PlannedRead> {
    let mut reads = Vec::<PlannedRead>::new();
    for run in runs(shape, discarded, challenges) {
        let end = run.offset + run.count * NODE_BYTES;
        match reads.last_mut() {
            Some(read)
                if read.file == run.file
                    && run.offset - read.offset <= read.length as u64 + READ_GAP_BYTES_MAX
                    && end - read.offset <= READ_BYTES_MAX =>
            {
                read.length = (end - read.offset) as usize;
                read.runs.push(run);
            }
            _ => reads.push(PlannedRead {
                file: run.file,
                offset: run.offset,
                length: (end - run.offset) as usize,
                runs: vec![run],
            }),
        }
    }
    reads
}

fn runs(shape: Shape, discarded: usize, challenges: &[u64]) -> BTreeSet<Run> {
    let levels = shape.base_levels;
    let width = |level: usize| 8u64.pow((levels - level) as u32);
    // A tree file holds the levels above `discarded`, lowest first.
    let stored = |level: usize, first: u64, count: u64| {
        let below: u64 = (discarded + 1..level).map(width).sum();
        Run {
            file: SectorFile::Tree((first / width(level)) as usize),
            offset: (below + first % width(level)) * NODE_BYTES,
            level,
            first,
            count,
        }
    };
    let roots = (0..shape.base_trees() as u64).map(|tree| stored(levels, tree, 1));
    let mut runs: BTreeSet<Run> = roots.collect();
    // The discarded rows are rebuilt from all leaves under the lowest stored node.
    let segment = 8u64.pow(discarded as u32 + 1);
    let count = segment.min(8u64.pow(RUN_LEVELS_MAX as u32));
    for &leaf in challenges {
        let start = leaf - leaf % segment;
        let firsts = (start..start + segment).step_by(count as usize);
        runs.extend(firsts.map(|first| Run {
            file: SectorFile::Replica,
            offset: first * NODE_BYTES,
            level: 0,
            first,
            count,
        }));
        let siblings = |level: usize| stored(level, (leaf >> (3 * level)) / 8 * 8, 8);
        runs.extend((discarded + 1..levels).map(siblings));
    }
    runs
}

#[cfg(test)]
mod tests {
    use frames::{ProofType, Randomness, challenges};

    use super::*;

    fn plan(proof_type: u64, discarded: usize, sector: u64) -> Vec<PlannedRead> {
        let proof_type = ProofType::from_number(proof_type).unwrap();
        let randomness = Randomness::from_bytes([5; 32]).unwrap();
        let leaves = challenges(proof_type, &randomness, sector);
        plan_reads(proof_type.size.shape(), discarded, &leaves)
    }

    #[test]
    fn a_32_gib_sector_needs_fewer_than_40_reads_on_average() {
        let reads: usize = (0..100).map(|sector| plan(13, 2, sector).len()).sum();
        assert!(reads < 4_000, "{reads}");
    }

    #[test]
    fn reads_are_bounded_and_never_overlap() {
        for (proof_type, discarded) in [3, 4, 13, 14].into_iter().zip([2, 5, 0, 4]) {
            let reads = plan(proof_type, discarded, 1);
            assert!(reads.iter().all(|r| r.length as u64 <= READ_BYTES_MAX));
            let end = |read: &PlannedRead| (read.file, read.offset + read.length as u64);
            assert!(reads.is_sorted_by(|a, b| end(a) <= (b.file, b.offset)));
        }
    }
}

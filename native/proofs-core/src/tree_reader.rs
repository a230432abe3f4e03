//! Builds a vanilla proof from planned reads, for a sector that was sealed with any `FIL_PROOFS_ROWS_TO_DISCARD`.
//! The caller does the I/O, in any order and on any threads.

use std::collections::BTreeMap;

use frames::{Expected, ProofType, Sector, Word, parse_vanilla};

use crate::poseidon::{check_merkle, hash_nodes};
use crate::read_plan::{PlannedRead, RUN_LEVELS_MAX, plan_reads};
use crate::sample::encode_vanilla;

/// Nodes of the tree, as level, index and value.
pub type Nodes = Vec<(usize, u64, Word)>;

/// Reads the Merkle paths of one sector.
#[derive(Clone, Copy, Debug)]
pub struct TreeReader<'a> {
    /// Decides the tree's shape and the proof's layout.
    pub proof_type: ProofType,
    /// Number and comm_r that the proof carries.
    pub sector: Sector,
    /// Leaf indexes, from [`frames::challenges`].
    pub challenges: &'a [u64],
    /// From [`crate::rows_of_length`].
    pub discarded: usize,
}

impl TreeReader<'_> {
    /// Every read that the proof needs, except that of p_aux.
    pub fn plan(&self) -> Vec<PlannedRead> {
        plan_reads(
            self.proof_type.size.shape(),
            self.discarded,
            self.challenges,
        )
    }

    /// The needed nodes among a read's bytes and in the discarded rows above them. Returns `None` if a leaf is not a
    /// field element. Nearly all hashing happens here.
    pub fn decode(&self, read: &PlannedRead, bytes: &[u8]) -> Option<Nodes> {
        let mut nodes = Nodes::new();
        for run in &read.runs {
            let (words, _) = bytes[(run.offset - read.offset) as usize..].as_chunks();
            let mut row: Vec<Word> = words[..run.count as usize].to_vec();
            let (mut level, mut first) = (run.level, run.first);
            while level < self.discarded.min(RUN_LEVELS_MAX) {
                for leaf in self.challenges {
                    let group = (leaf >> (3 * level)) / 8 * 8;
                    if (first..first + row.len() as u64).contains(&group) {
                        let siblings = &row[(group - first) as usize..][..8];
                        nodes.extend((group..).zip(siblings).map(|(i, node)| (level, i, *node)));
                    }
                }
                (row, level, first) = (hash_nodes(&row)?, level + 1, first / 8);
            }
            nodes.extend((first..).zip(row).map(|(i, node)| (level, i, node)));
        }
        Some(nodes)
    }

    /// The checked proof from the nodes of all reads, or `None` if the sector is corrupt.
    pub fn finish(&self, comm_c: Word, nodes: Nodes) -> Option<Vec<u8>> {
        let layout = self.proof_type.layout();
        let shape = layout.shape;
        let height = shape.base_levels + usize::from(shape.sub) + usize::from(shape.top);
        let mut rows = vec![BTreeMap::new(); height + 1];
        for (level, index, node) in nodes {
            rows[level].insert(index, node);
        }
        // No file holds these levels, and no single read spans them.
        for level in (RUN_LEVELS_MAX..self.discarded).chain(shape.base_levels..height) {
            let parents = hash_nodes(&Vec::from_iter(rows[level].values().copied()))?;
            let indexes = rows[level].keys().step_by(8).map(|index| index / 8);
            rows[level + 1] = indexes.zip(parents).collect();
        }
        let (sector, challenges) = (self.sector, self.challenges);
        let proof = encode_vanilla(self.proof_type, &sector, comm_c, challenges, &rows);
        let expected = Expected {
            layout,
            sector,
            challenges,
        };
        check_merkle(&parse_vanilla(&expected, &proof).ok()?, &sector).ok()?;
        Some(proof)
    }
}

//! The names and sizes of a sector's files.

use frames::Shape;

/// The replica and cache directories of a storage path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Kind {
    pub replicas: &'static str,
    pub caches: &'static str,
}

/// A Snap update comes first, because it supersedes the sealed replica.
pub(crate) const KINDS: [Kind; 2] = [
    Kind {
        replicas: "update",
        caches: "update-cache",
    },
    Kind {
        replicas: "sealed",
        caches: "cache",
    },
];

/// Names a sector.
#[derive(Clone, Copy, Debug)]
pub struct SectorId {
    /// The miner's actor id.
    pub miner: u64,
    /// The sector number.
    pub number: u64,
}

/// The starts of a miner's file names, with the testnet and the mainnet address prefix.
pub(crate) fn name_prefixes(miner: u64) -> [String; 2] {
    ["t", "f"].map(|network| format!("s-{network}0{miner}-"))
}

impl SectorId {
    pub(crate) fn names(self) -> [String; 2] {
        name_prefixes(self.miner).map(|prefix| format!("{prefix}{}", self.number))
    }
}

/// A sector's tree-r-last files. Each holds one base tree, lowest row first, without the leaves and the discarded rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trees {
    shape: Shape,
    pub(crate) discarded: usize,
}

impl Trees {
    /// The default of `FIL_PROOFS_ROWS_TO_DISCARD`.
    pub const DEFAULT_DISCARDED: usize = 2;
    /// The most that the vanilla worker can prove with.
    pub const DISCARDED_MAX: usize = 5;

    /// As in rust-fil-proofs, a small tree discards fewer rows, so that its root remains.
    pub fn new(shape: Shape, rows_to_discard: usize) -> Self {
        let most = Self::DISCARDED_MAX.min(shape.base_levels - 1);
        Self {
            shape,
            discarded: rows_to_discard.min(most),
        }
    }

    /// The layout whose files have this length.
    pub(crate) fn with_length(shape: Shape, bytes: u64) -> Option<Self> {
        (0..=Self::DISCARDED_MAX)
            .map(|rows| Self::new(shape, rows))
            .find(|trees| 32 * trees.stored_rows().sum::<u64>() == bytes)
    }

    /// The file names, in the order of the base trees.
    pub fn names(self) -> Vec<String> {
        match self.shape.base_trees() {
            1 => vec!["sc-02-data-tree-r-last.dat".into()],
            count => (0..count)
                .map(|tree| format!("sc-02-data-tree-r-last-{tree}.dat"))
                .collect(),
        }
    }

    /// The leaves of one base tree.
    pub(crate) fn leaves(self) -> u64 {
        8u64.pow(self.shape.base_levels as u32)
    }

    /// The number of nodes in each row of a file.
    pub(crate) fn stored_rows(self) -> impl Iterator<Item = u64> {
        (0..(self.shape.base_levels - self.discarded) as u32)
            .rev()
            .map(|depth| 8u64.pow(depth))
    }
}

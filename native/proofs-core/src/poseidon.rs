//! Verifies the Merkle paths and CommR of a parsed vanilla proof.

use std::collections::BTreeMap;
use std::fmt;

use ff::{Field, PrimeField};
use frames::{Sector, Vanilla, Word};
use post_prover::hash_children;

use blstrs::Scalar;

/// Why a well-formed vanilla proof is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MerkleError {
    /// Poseidon(comm_c, comm_r_last) is not comm_r.
    CommR,
    /// The path of this challenge does not lead to comm_r_last.
    Path(usize),
}

impl MerkleError {
    /// The code of a `checked` answer.
    pub fn code(&self) -> &'static str {
        match self {
            Self::CommR => "comm-r-hash",
            Self::Path(_) => "merkle",
        }
    }
}

/// Computes the constants of both widths, about 25 ms, so that the first check is as fast as the others.
pub fn warm_up() {
    let zero = [Scalar::ZERO; 8];
    hash_children(&zero[..2]);
    hash_children(&zero);
}

/// comm_r = Poseidon(comm_c, comm_r_last). Returns `None` if an input is not a field element.
pub fn comm_r(comm_c: &Word, comm_r_last: &Word) -> Option<Word> {
    let preimage = [scalar(comm_c)?, scalar(comm_r_last)?];
    Some(hash_children(&preimage).to_repr())
}

/// Checks everything about a well-formed proof that needs hashing.
pub fn check_merkle(vanilla: &Vanilla<'_>, sector: &Sector) -> Result<(), MerkleError> {
    if comm_r(vanilla.comm_c, vanilla.comm_r_last) != Some(sector.comm_r) {
        return Err(MerkleError::CommR);
    }
    let mut hashed = BTreeMap::<(usize, usize), (Vec<Scalar>, Scalar)>::new();
    for (position, inclusion) in vanilla.inclusions.iter().enumerate() {
        let mut node = scalar(inclusion.leaf).ok_or(MerkleError::Path(position))?;
        for (height, level) in inclusion.levels.iter().enumerate() {
            let mut row = Vec::with_capacity(level.siblings.len() + 1);
            for sibling in &level.siblings {
                row.push(scalar(sibling).ok_or(MerkleError::Path(position))?);
            }
            row.insert(level.index, node);
            // Paths merge towards the root. A shared node is hashed once if its children are equal.
            let above = &inclusion.levels[height + 1..];
            let index = above.iter().fold(0, |index, up| index * 8 + up.index);
            let (children, parent) = hashed.entry((height, index)).or_default();
            if *children != row {
                *parent = hash_children(&row);
                *children = row;
            }
            node = *parent;
        }
        if &node.to_repr() != vanilla.comm_r_last {
            return Err(MerkleError::Path(position));
        }
    }
    Ok(())
}

pub(crate) fn scalar(word: &Word) -> Option<Scalar> {
    Scalar::from_repr(*word).into()
}

impl fmt::Display for MerkleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CommR => f.write_str("Poseidon(comm_c, comm_r_last) is not comm_r"),
            Self::Path(position) => write!(f, "path {position} does not lead to comm_r_last"),
        }
    }
}

impl std::error::Error for MerkleError {}

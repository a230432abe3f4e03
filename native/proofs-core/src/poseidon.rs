//! Verifies the Merkle paths and CommR of a parsed vanilla proof.

use std::collections::BTreeMap;
use std::fmt;

use ff::{Field, PrimeField};
use frames::{Sector, Vanilla, Word};
use post_prover::{hash_children, hash_row};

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
    hash_row(&[[0; 32]; 32]);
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
    let inclusions = &vanilla.inclusions;
    let mut nodes: Vec<Word> = inclusions.iter().map(|path| *path.leaf).collect();
    for height in 0..inclusions.first().map_or(0, |path| path.levels.len()) {
        // Paths merge towards the root. A shared node is hashed once if its children are equal.
        let mut groups = BTreeMap::<(usize, Vec<Word>), Vec<usize>>::new();
        for (position, path) in inclusions.iter().enumerate() {
            let level = &path.levels[height];
            let mut children: Vec<Word> = level.siblings.iter().map(|word| **word).collect();
            children.insert(level.index, nodes[position]);
            let above = &path.levels[height + 1..];
            let index = above.iter().fold(0, |index, up| index * 8 + up.index);
            groups.entry((index, children)).or_default().push(position);
        }
        let children = groups.keys().map(|(_, children)| children);
        let parents = match inclusions[0].levels[height].siblings.len() {
            1 => children.map(|pair| comm_r(&pair[0], &pair[1])).collect(),
            _ => hash_nodes(&Vec::from_iter(children.flatten().copied())),
        };
        // The parser has checked that every word is a field element.
        for (positions, parent) in groups.values().zip(parents.ok_or(MerkleError::Path(0))?) {
            positions
                .iter()
                .for_each(|&position| nodes[position] = parent);
        }
    }
    match nodes.iter().position(|root| root != vanilla.comm_r_last) {
        Some(position) => Err(MerkleError::Path(position)),
        None => Ok(()),
    }
}

/// The parents of a row: of each eight nodes, or of the two at the top of a 64 GiB tree. Returns `None` if a node is not
/// a field element.
pub(crate) fn hash_nodes(row: &[Word]) -> Option<Vec<Word>> {
    match row {
        [left, right] => Some(vec![comm_r(left, right)?]),
        _ => hash_row(row),
    }
}

fn scalar(word: &Word) -> Option<Scalar> {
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

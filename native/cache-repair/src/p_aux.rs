//! The file p_aux, which holds comm_c and comm_r_last. Only sealing can compute comm_c, and a Snap upgrade keeps it.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use blstrs::Scalar;
use ff::PrimeField;
use frames::{Word, is_canonical};
use post_prover::hash_children;

/// The content of a p_aux.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PAux {
    /// The root of tree-c.
    pub comm_c: Word,
    /// The root of tree-r-last.
    pub comm_r_last: Word,
}

impl PAux {
    /// Returns `None` if the bytes cannot hold a comm_c. A missing comm_r_last becomes zero.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (comm_c, rest) = bytes.split_first_chunk()?;
        (is_canonical(comm_c) && *comm_c != [0; 32]).then(|| Self {
            comm_c: *comm_c,
            comm_r_last: rest.first_chunk().copied().unwrap_or_default(),
        })
    }

    pub(crate) fn read(cache: &Path) -> Option<Self> {
        let mut bytes = Vec::new();
        let file = File::open(cache.join("p_aux")).ok()?;
        file.take(64).read_to_end(&mut bytes).ok()?;
        Self::parse(&bytes)
    }

    /// The bytes of the file.
    pub fn to_bytes(self) -> Vec<u8> {
        [self.comm_c, self.comm_r_last].concat()
    }

    /// Poseidon(comm_c, comm_r_last), if both are field elements.
    pub fn comm_r(self) -> Option<Word> {
        hash_pair([self.comm_c, self.comm_r_last])
    }
}

pub(crate) fn hash_pair(pair: [Word; 2]) -> Option<Word> {
    let [left, right] = pair.map(|word| Scalar::from_repr(word).into_option());
    Some(hash_children(&[left?, right?]).to_repr())
}

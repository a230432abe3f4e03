//! The vanilla proof of a synthetic sector, for benchmarks and self-tests.

use std::collections::BTreeMap;

use blstrs::Scalar;
use ff::{Field, PrimeField};
use filecoin_hashers::{POSEIDON_CONSTANTS_2, POSEIDON_CONSTANTS_8};
use frames::{ProofType, Randomness, Sector, Word, challenges};
use neptune::Poseidon;
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;

use crate::comm_r;

const COMM_C: Word = [0x22; 32];

/// A synthetic sector and its vanilla proof for this randomness.
///
/// Only the challenged paths are hashed. All other nodes are pseudorandom, as in sealed data: repeated values would make the proof
/// faster than a real one.
pub fn sample_vanilla(
    proof_type: ProofType,
    randomness: &Randomness,
    number: u64,
) -> (Sector, Vec<u8>) {
    let leaves = challenges(proof_type, randomness, number);
    let arities = arities(proof_type);
    let rows = partial_tree(&leaves, &arities, number);
    let root = rows[arities.len()][&0];
    let sector = Sector {
        number,
        comm_r: comm_r(&COMM_C, &root).expect("both are field elements"),
    };
    (
        sector,
        encode_vanilla(proof_type, &sector, COMM_C, &leaves, &rows),
    )
}

fn arities(proof_type: ProofType) -> Vec<u64> {
    let shape = proof_type.size.shape();
    let mut arities = vec![8; shape.base_levels + usize::from(shape.sub)];
    arities.extend(shape.top.then_some(2));
    arities
}

/// `rows` has the nodes on the paths of `leaves` and their siblings, by level and index.
pub(crate) fn encode_vanilla(
    proof_type: ProofType,
    sector: &Sector,
    comm_c: Word,
    leaves: &[u64],
    rows: &[BTreeMap<u64, Word>],
) -> Vec<u8> {
    let layout = proof_type.layout();
    let (shape, arities) = (layout.shape, arities(proof_type));
    let root = rows[arities.len()][&0];
    let mut bytes = Vec::with_capacity(layout.vanilla_len());
    put(&mut bytes, sector.number);
    bytes.extend(sector.comm_r);
    put(&mut bytes, 1);
    put(&mut bytes, leaves.len() as u64);
    for mut node in leaves.iter().copied() {
        let root_and_leaf = [root, rows[0][&node]].concat();
        bytes.extend((u32::from(shape.sub) + u32::from(shape.top)).to_le_bytes());
        if !shape.sub {
            bytes.extend(&root_and_leaf);
        }
        put(&mut bytes, shape.base_levels as u64);
        for (level, arity) in arities.iter().enumerate() {
            // The sub tree and the top tree each have a path of length one.
            if level >= shape.base_levels {
                put(&mut bytes, 1);
            }
            put(&mut bytes, arity - 1);
            let first = node - node % arity;
            for sibling in (first..first + arity).filter(|&index| index != node) {
                bytes.extend(rows[level][&sibling]);
            }
            put(&mut bytes, node % arity);
            node /= arity;
        }
        if shape.sub {
            bytes.extend(&root_and_leaf);
        }
    }
    bytes.extend([comm_c, root].concat());
    bytes
}

/// The nodes on the paths of `leaves` and their siblings, by level and index.
fn partial_tree(leaves: &[u64], arities: &[u64], seed: u64) -> Vec<BTreeMap<u64, Word>> {
    let mut rng = ChaCha20Rng::seed_from_u64(seed);
    let mut rows = vec![BTreeMap::new(); arities.len() + 1];
    let mut nodes = leaves.to_vec();
    for (level, &arity) in arities.iter().enumerate() {
        for node in &mut nodes {
            *node /= arity;
            let children: Vec<Scalar> = (*node * arity..(*node + 1) * arity)
                .map(|child| {
                    *rows[level]
                        .entry(child)
                        .or_insert_with(|| Scalar::random(&mut rng))
                })
                .collect();
            let hash = match arity {
                2 => Poseidon::new_with_preimage(&children, &POSEIDON_CONSTANTS_2).hash(),
                _ => Poseidon::new_with_preimage(&children, &POSEIDON_CONSTANTS_8).hash(),
            };
            rows[level + 1].insert(*node, hash);
        }
    }
    let words = |row: BTreeMap<u64, Scalar>| row.into_iter().map(|(i, node)| (i, node.to_repr()));
    rows.into_iter().map(|row| words(row).collect()).collect()
}

fn put(bytes: &mut Vec<u8>, number: u64) {
    bytes.extend(number.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check_merkle;
    use frames::{Expected, parse_vanilla};

    #[test]
    fn a_sample_passes_the_check_of_every_type() {
        let randomness = Randomness::from_bytes([5; 32]).unwrap();
        for proof_type in (0..5).chain(10..15) {
            let proof_type = ProofType::from_number(proof_type).unwrap();
            let (sector, bytes) = sample_vanilla(proof_type, &randomness, 12);
            let challenges = challenges(proof_type, &randomness, 12);
            let expected = Expected {
                layout: proof_type.layout(),
                sector,
                challenges: &challenges,
            };
            let parsed = parse_vanilla(&expected, &bytes).unwrap();
            assert_eq!(check_merkle(&parsed, &sector), Ok(()));
        }
    }
}

//! The tree shapes and lengths of 32 GiB and 64 GiB sectors, over sparse replicas of zeros: every row of their trees is constant, so
//! the tree files can be written without hashing 32 GiB.

#[path = "../../frames/tests/common/mod.rs"]
mod common;

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::Path;

use blstrs::Scalar;
use common::{mutate, Random};
use ff::{Field, PrimeField};
use filecoin_hashers::{POSEIDON_CONSTANTS_2, POSEIDON_CONSTANTS_8};
use frames::{challenges, parse_vanilla, Expected, ProofType, Randomness, Sector, SectorSize};
use neptune::Poseidon;
use proofs_core::{check_merkle, comm_r, generate_vanilla, tree_files, VanillaRequest};

const MUTATIONS: usize = 1_000;

fn oct(child: Scalar) -> Scalar {
    Poseidon::new_with_preimage(&[child; 8], &POSEIDON_CONSTANTS_8).hash()
}

/// Writes one base tree's stored rows and returns its root.
fn write_base_tree(path: &Path, base_levels: usize, stored_rows: usize) -> Scalar {
    let mut node = Scalar::ZERO;
    let mut bytes = Vec::new();
    for level in 1..=base_levels {
        node = oct(node);
        let row = base_levels - level;
        if row < stored_rows {
            bytes.extend(node.to_repr().repeat(8usize.pow(row as u32)));
        }
    }
    fs::write(path, bytes).unwrap();
    node
}

/// Lays out a sector of zeros and returns its commitments (comm_r, comm_c ‖ comm_r_last).
fn lay_out(folder: &Path, size: SectorSize, discarded: usize) -> Sector {
    let shape = size.shape();
    let cache = folder.join("cache");
    fs::create_dir(&cache).unwrap();
    let first = folder.join("tree");
    let base = write_base_tree(&first, shape.base_levels, shape.base_levels - discarded);
    for (name, length) in tree_files(size, discarded) {
        assert_eq!(fs::metadata(&first).unwrap().len(), length);
        symlink(&first, cache.join(name)).unwrap();
    }
    let mut root = oct(base);
    if shape.top {
        root = Poseidon::new_with_preimage(&[root; 2], &POSEIDON_CONSTANTS_2).hash();
    }
    let (comm_c, comm_r_last) = ([3; 32], root.to_repr());
    fs::write(cache.join("p_aux"), [comm_c, comm_r_last].concat()).unwrap();
    let replica = File::create(folder.join("replica")).unwrap();
    replica.set_len(size.bytes()).unwrap();
    Sector {
        number: 12,
        comm_r: comm_r(&comm_c, &comm_r_last).unwrap(),
    }
}

fn open_and_check(number: u64, discarded: usize) {
    let folder = tempfile::tempdir().unwrap();
    let proof_type = ProofType::from_number(number).unwrap();
    let sector = lay_out(folder.path(), proof_type.size, discarded);
    let randomness = Randomness::from_bytes([5; 32]).unwrap();
    let challenges = challenges(proof_type, &randomness, sector.number);
    let proof = generate_vanilla(&VanillaRequest {
        proof_type,
        sector,
        challenges: &challenges,
        cache: &folder.path().join("cache"),
        replica: &folder.path().join("replica"),
    })
    .unwrap();
    let expected = Expected {
        layout: proof_type.layout(),
        sector,
        challenges: &challenges,
    };
    let passes = |bytes: &[u8]| {
        parse_vanilla(&expected, bytes).is_ok_and(|vanilla| check_merkle(&vanilla, &sector).is_ok())
    };
    assert!(passes(&proof));
    let mut random = Random(number);
    for round in 0..MUTATIONS {
        assert!(!passes(&mutate(&mut random, &proof)), "round {round}");
    }
}

#[test]
fn window_vanilla_proof_of_32_gib() {
    open_and_check(13, 2);
}

#[test]
fn window_vanilla_proof_of_64_gib() {
    open_and_check(14, 2);
}

#[test]
fn winning_vanilla_proof_of_64_gib() {
    open_and_check(4, 2);
}

#[test]
fn sectors_sealed_with_more_discarded_rows() {
    open_and_check(13, 3);
    open_and_check(14, 3);
}

/// rust-fil-proofs reads the tree with 2 discarded rows, and our own reader the others. All leaves differ.
#[test]
fn the_proof_does_not_depend_on_the_discarded_rows() {
    let folder = tempfile::tempdir().unwrap();
    let (cache, replica) = (folder.path(), folder.path().join("replica"));
    let proof_type = ProofType::from_number(11).unwrap();
    let mut rows: Vec<Vec<Scalar>> = vec![(0..8u64.pow(6)).map(Scalar::from).collect()];
    for level in 0..6 {
        let hash = |row| Poseidon::new_with_preimage(row, &POSEIDON_CONSTANTS_8).hash();
        rows.push(rows[level].chunks(8).map(hash).collect());
    }
    let bytes =
        |rows: &[Vec<Scalar>]| Vec::from_iter(rows.iter().flatten().flat_map(Scalar::to_repr));
    fs::write(&replica, bytes(&rows[..1])).unwrap();
    let (comm_c, root) = ([3; 32], rows[6][0].to_repr());
    fs::write(cache.join("p_aux"), [comm_c, root].concat()).unwrap();
    let randomness = Randomness::from_bytes([5; 32]).unwrap();
    let request = VanillaRequest {
        proof_type,
        sector: Sector {
            number: 12,
            comm_r: comm_r(&comm_c, &root).unwrap(),
        },
        challenges: &challenges(proof_type, &randomness, 12),
        cache,
        replica: &replica,
    };
    let proofs = [0, 1, 2, 3].map(|discarded| {
        fs::write(
            cache.join("sc-02-data-tree-r-last.dat"),
            bytes(&rows[discarded + 1..]),
        )
        .unwrap();
        generate_vanilla(&request).unwrap()
    });
    assert!(proofs.iter().all(|proof| *proof == proofs[2]));
}

//! Our tree reader against rust-fil-proofs: the proofs must be equal byte for byte.
//!
//! Large sectors are sparse files. Their trees are zeros except near the challenges, so they need little hashing, and yet
//! the siblings on each path differ.

#[path = "../../frames/tests/common/mod.rs"]
mod common;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use blstrs::Scalar;
use common::{Random, mutate};
use ff::{Field, PrimeField};
use filecoin_proofs::types::PrivateReplicaInfo;
use filecoin_proofs::{MerkleTreeTrait, generate_single_vanilla_proof};
use filecoin_proofs::{SectorShapeBase, SectorShapeSub8, SectorShapeTop2};
use filecoin_proofs_api::RegisteredPoStProof::{self, *};
use frames::{
    Expected, PostKind, ProofType, Randomness, Sector, SectorSize, challenges, parse_vanilla,
};
use post_prover::hash_children;
use proofs_core::{CORRUPT, VanillaRequest, check_merkle, comm_r, generate_vanilla, tree_files};
use proofs_core::{SealRequest, UpdateRequest, seal_sector, update_sector};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;

const MUTATIONS: usize = 1_000;
/// WinningPoSt, then WindowPoSt, by sector size.
const REGISTERED: [[RegisteredPoStProof; 2]; 5] = [
    [StackedDrgWinning2KiBV1, StackedDrgWindow2KiBV1_2],
    [StackedDrgWinning8MiBV1, StackedDrgWindow8MiBV1_2],
    [StackedDrgWinning512MiBV1, StackedDrgWindow512MiBV1_2],
    [StackedDrgWinning32GiBV1, StackedDrgWindow32GiBV1_2],
    [StackedDrgWinning64GiBV1, StackedDrgWindow64GiBV1_2],
];

fn library_proof(request: &VanillaRequest<'_>) -> Vec<u8> {
    fn prove<Tree: 'static + MerkleTreeTrait>(request: &VanillaRequest<'_>) -> Vec<u8> {
        let VanillaRequest {
            proof_type,
            sector,
            challenges,
            cache,
            replica,
        } = *request;
        let is_window = proof_type.kind == PostKind::Window;
        let config = REGISTERED[proof_type.size as usize][usize::from(is_window)].as_v1_config();
        let replica = PrivateReplicaInfo::<Tree>::new(replica.into(), sector.comm_r, cache.into());
        let proof = generate_single_vanilla_proof(
            &config,
            sector.number.into(),
            &replica.unwrap(),
            challenges,
        );
        bincode::serialize(&proof.unwrap()).unwrap()
    }
    match request.proof_type.size {
        SectorSize::GiB32 => prove::<SectorShapeSub8>(request),
        SectorSize::GiB64 => prove::<SectorShapeTop2>(request),
        _ => prove::<SectorShapeBase>(request),
    }
}

/// One level of a tree.
struct Row {
    /// The value above zeros.
    usual: Scalar,
    others: BTreeMap<u64, Scalar>,
}

impl Row {
    fn group(&self, first: u64, count: u64) -> Vec<Scalar> {
        let node = |index| *self.others.get(&index).unwrap_or(&self.usual);
        (first..first + count).map(node).collect()
    }
}

/// A tree in which each challenged leaf and some of its siblings on every level are random.
fn sparse_tree(size: SectorSize, leaves: &[u64]) -> Vec<Row> {
    let shape = size.shape();
    let mut rng = ChaCha20Rng::seed_from_u64(7);
    let mut arities = vec![8; shape.base_levels + usize::from(shape.sub)];
    arities.extend(shape.top.then_some(2));
    let mut others = BTreeMap::new();
    for leaf in leaves {
        others.insert(*leaf, Scalar::random(&mut rng));
        for (level, arity) in arities.iter().enumerate() {
            let beside = leaf ^ (rng.gen_range(1..*arity) << (3 * level));
            others.insert(beside, Scalar::random(&mut rng));
        }
    }
    let mut rows = vec![Row {
        usual: Scalar::ZERO,
        others,
    }];
    for (level, arity) in arities.into_iter().enumerate() {
        let row = &rows[level];
        let parents: BTreeSet<u64> = row.others.keys().map(|index| index / arity).collect();
        let hash = |index: u64| (index, hash_children(&row.group(index * arity, arity)));
        rows.push(Row {
            usual: hash_children(&vec![row.usual; arity as usize]),
            others: parents.into_iter().map(hash).collect(),
        });
    }
    rows
}

/// Writes the replica, and those nodes of the tree files that a proof can need.
fn write_files(folder: &Path, size: SectorSize, rows: &[Row], discarded: usize) {
    let create = |name: &str, length| {
        let file = File::create(folder.join(name)).unwrap();
        file.set_len(length).unwrap();
        file
    };
    let replica = create("replica", size.bytes());
    for (index, leaf) in &rows[0].others {
        replica.write_all_at(&leaf.to_repr(), index * 32).unwrap();
    }
    let levels = size.shape().base_levels;
    for (tree, (name, length)) in (0..).zip(tree_files(size, discarded)) {
        let (file, mut offset) = (create(&name, length), 0);
        for (level, row) in rows.iter().enumerate().take(levels + 1).skip(discarded + 1) {
            let width = 8u64.pow((levels - level) as u32);
            let changed = row.others.range(tree * width..(tree + 1) * width);
            let groups = changed.map(|(index, _)| index % width / 8 * 8);
            for first in BTreeSet::from_iter(groups.chain([0])) {
                let nodes = row.group(tree * width + first, width.min(8));
                let bytes = Vec::from_iter(nodes.iter().flat_map(Scalar::to_repr));
                file.write_all_at(&bytes, (offset + first) * 32).unwrap();
            }
            offset += width;
        }
    }
}

/// The library reads its default layout. Our reader must return the same bytes from each layout in `settings`.
fn compare(proof_type: ProofType, leaves: &[u64], settings: &[usize]) -> (Sector, Vec<u8>) {
    let (folder, size) = (tempfile::tempdir().unwrap(), proof_type.size);
    let rows = sparse_tree(size, leaves);
    let (comm_c, root) = ([3; 32], rows[rows.len() - 1].others[&0].to_repr());
    fs::write(folder.path().join("p_aux"), [comm_c, root].concat()).unwrap();
    let request = VanillaRequest {
        proof_type,
        sector: Sector {
            number: 12,
            comm_r: comm_r(&comm_c, &root).unwrap(),
        },
        challenges: leaves,
        cache: folder.path(),
        replica: &folder.path().join("replica"),
    };
    let most = size.shape().base_levels - 1;
    write_files(folder.path(), size, &rows, most.min(2));
    let expected = library_proof(&request);
    for &discarded in settings.iter().filter(|&&rows| rows <= most) {
        write_files(folder.path(), size, &rows, discarded);
        let proof = generate_vanilla(&request).unwrap();
        assert!(
            proof == expected,
            "{proof_type:?} with {discarded} discarded rows"
        );
    }
    (request.sector, expected)
}

fn random_leaves(proof_type: ProofType) -> Vec<u64> {
    challenges(proof_type, &Randomness::from_bytes([5; 32]).unwrap(), 12)
}

#[test]
fn proofs_equal_the_library_s_for_every_proof_type() {
    for number in (0..5).chain(10..15) {
        let proof_type = ProofType::from_number(number).unwrap();
        compare(proof_type, &random_leaves(proof_type), &[0, 1, 2, 3]);
    }
}

/// The first and last leaves share reads and repeat. Few segments also keep the hashing of 5 discarded rows short.
#[test]
fn proofs_equal_the_library_s_at_the_edges_for_every_setting() {
    for number in 10..15 {
        let proof_type = ProofType::from_number(number).unwrap();
        let last = proof_type.size.shape().leaves() - 1;
        let leaves = [last, 0, 0, 1, 8, 63, 4_097 % last, last - 1, last - 9, last];
        compare(proof_type, &leaves, &[0, 1, 2, 3, 4, 5]);
    }
}

#[test]
fn proofs_equal_the_library_s_for_sealed_and_snapped_sectors() {
    let (folder, size) = (tempfile::tempdir().unwrap(), SectorSize::KiB2);
    let [sealed, cache, update, update_cache, staged] =
        ["sealed", "cache", "update", "update-cache", "staged"]
            .map(|name| folder.path().join(name));
    proofs_core::set_variable("FIL_PROOFS_PARENT_CACHE", folder.path().join("parents"));
    fs::write(&sealed, []).unwrap();
    fs::write(&update, [0; 2048]).unwrap();
    fs::create_dir(&cache).unwrap();
    fs::create_dir(&update_cache).unwrap();
    let seal = SealRequest {
        size,
        miner: 1000,
        sector: 12,
        ticket: [1; 32],
        cache: &cache,
        replica: &sealed,
    };
    let snap = UpdateRequest {
        size,
        data: &Vec::from_iter((0..2032).map(|byte| byte as u8)),
        staged: &staged,
        sealed: &sealed,
        sealed_cache: &cache,
        replica: &update,
        cache: &update_cache,
    };
    let sectors = [
        (seal_sector(&seal).unwrap(), &cache, &sealed, &update),
        (
            update_sector(&snap).unwrap(),
            &update_cache,
            &update,
            &sealed,
        ),
    ];
    for (comm_r, cache, replica, other) in sectors {
        for proof_type in [0, 10].map(|number| ProofType::from_number(number).unwrap()) {
            let request = VanillaRequest {
                proof_type,
                sector: Sector { number: 12, comm_r },
                challenges: &random_leaves(proof_type),
                cache,
                replica,
            };
            assert!(generate_vanilla(&request).unwrap() == library_proof(&request));
            let wrong = generate_vanilla(&VanillaRequest {
                replica: other,
                ..request
            });
            assert_eq!(wrong.unwrap_err().to_string(), CORRUPT);
        }
    }
}

#[test]
fn no_changed_proof_of_a_large_sector_passes() {
    for number in [13, 14, 4] {
        let proof_type = ProofType::from_number(number).unwrap();
        let challenges = &random_leaves(proof_type);
        let (sector, proof) = compare(proof_type, challenges, &[]);
        let expected = Expected {
            layout: proof_type.layout(),
            sector,
            challenges,
        };
        let passes = |bytes: &[u8]| {
            parse_vanilla(&expected, bytes)
                .is_ok_and(|vanilla| check_merkle(&vanilla, &sector).is_ok())
        };
        assert!(passes(&proof));
        let mut random = Random(number);
        for round in 0..MUTATIONS {
            assert!(!passes(&mutate(&mut random, &proof)), "round {round}");
        }
    }
}

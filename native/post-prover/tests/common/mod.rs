//! Test circuits of any shape, with witnesses, parameters and bellperson's proof.

#![allow(dead_code)] // each test uses its part

use std::collections::HashMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use bellperson::groth16::{
    MappedParameters, Parameters as StockParameters, VerifyingKey, create_proof_batch,
    prepare_verifying_key, verify_proof,
};
use blstrs::{Bls12, Scalar};
use ff::{Field, PrimeField};
use filecoin_hashers::poseidon::{PoseidonDomain, PoseidonHasher};
use filecoin_hashers::{POSEIDON_CONSTANTS_2, POSEIDON_CONSTANTS_8};
use filecoin_proofs::{
    FallbackPoStSectorProof, MerkleTreeTrait, SectorShapeBase, SectorShapeSub8, SectorShapeTop2,
};
use frames::{Expected, Layout, Sector, Shape, Vanilla, Word, parse_vanilla};
use neptune::Poseidon;
use post_prover::{Block, Circuit, Padding, ProveError, Prover, Randomisers};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;
use rayon::prelude::*;
use storage_proofs_post::fallback::{
    FallbackPoStCircuit, PublicSector, Sector as CircuitSector, SectorProof,
};
use test_setup::Setup;

pub mod assignment;
pub mod card;
pub mod kernels;
pub mod points;
pub mod sparse;
use assignment::Assignment;

/// Ensures that concurrent tests generate each file only once.
static MAKING: Mutex<()> = Mutex::new(());

/// Fixed randomisers with which our proof equals bellperson's.
pub fn comparable() -> Randomisers {
    Randomisers {
        s: -Scalar::from(77),
        t: Scalar::ONE,
    }
}

pub const fn shape(base_levels: usize, sub: bool, top: bool) -> Shape {
    Shape {
        base_levels,
        sub,
        top,
    }
}

/// A partition of synthetic sectors. Nodes off the challenged paths are random, as in sealed data.
pub struct Sample {
    pub circuit: Circuit,
    pub winning: bool,
    pub sectors: Vec<(Sector, Vec<u64>, Vec<u8>)>,
}

impl Sample {
    /// `sectors` of the circuit's blocks are given; the rest is padding.
    pub fn window(circuit: Circuit, sectors: usize) -> Self {
        let sectors = (0..sectors as u64)
            .into_par_iter()
            .map(|number| vanilla(circuit.shape, circuit.challenges, number))
            .collect();
        Self {
            circuit,
            winning: false,
            sectors,
        }
    }

    /// One sector with a challenge per block.
    pub fn winning(shape: Shape, challenges: usize) -> Self {
        Self {
            circuit: Circuit {
                blocks: challenges,
                challenges: 1,
                shape,
            },
            winning: true,
            sectors: vec![vanilla(shape, challenges, 1)],
        }
    }

    /// Our prover's proof.
    pub fn prove(
        &self,
        prover: &Prover,
        randomisers: &Randomisers,
    ) -> Result<[u8; 192], ProveError> {
        let proof = self.with_blocks(|blocks| {
            prover.prove(blocks, Padding::Merge, randomisers, &mut |_| {}, &|_| {})
        })?;
        assert_eq!(proof.fault, None);
        Ok(proof.bytes)
    }

    pub fn parsed(&self) -> Vec<(&Sector, Vanilla<'_>)> {
        self.sectors
            .iter()
            .map(|(sector, challenges, bytes)| {
                let layout = Layout {
                    shape: self.circuit.shape,
                    challenges: challenges.len(),
                };
                let expected = Expected {
                    layout,
                    sector: *sector,
                    challenges,
                };
                (sector, parse_vanilla(&expected, bytes).unwrap())
            })
            .collect()
    }

    /// Runs `f` on the blocks.
    pub fn with_blocks<T>(&self, f: impl FnOnce(&[Block<'_>]) -> T) -> T {
        let parsed = self.parsed();
        let mut blocks = Vec::new();
        for (sector, vanilla) in &parsed {
            for inclusions in vanilla.inclusions.chunks(self.circuit.challenges) {
                blocks.push(Block {
                    comm_r: &sector.comm_r,
                    comm_c: vanilla.comm_c,
                    comm_r_last: vanilla.comm_r_last,
                    inclusions,
                });
            }
        }
        f(&blocks)
    }

    /// Public inputs without the constant one.
    pub fn public_inputs(&self) -> Vec<Scalar> {
        let mut inputs = Vec::new();
        for (sector, challenges, _) in &self.sectors {
            for challenges in challenges.chunks(self.circuit.challenges) {
                inputs.push(Scalar::from_repr(sector.comm_r).unwrap());
                inputs.extend(challenges.iter().map(|index| Scalar::from(*index)));
            }
        }
        let block = self.circuit.block_inputs();
        while inputs.len() < self.circuit.blocks * block {
            let last = inputs[inputs.len() - block..].to_vec();
            inputs.extend(last);
        }
        inputs
    }

    fn key(&self) -> String {
        let Circuit {
            blocks,
            challenges,
            shape,
        } = self.circuit;
        format!(
            "prover-{}-{}-{}-{blocks}-{challenges}",
            shape.base_levels,
            u8::from(shape.sub),
            u8::from(shape.top)
        )
    }

    /// Path of parameters from the fast test setup, made at the first call. test_setup.rs compares it with bellperson's.
    pub fn fast_parameters(&self) -> PathBuf {
        let _alone = MAKING.lock();
        let path = folder().join(self.key() + "-setup.params");
        if !path.exists() {
            let partial = folder().join(format!("{}.{}", self.key(), std::process::id()));
            let (setup, file) = (Setup::new(self.circuit, 0), File::create(&partial).unwrap());
            setup.write_parameters(&file, &|_| {}).unwrap();
            fs::rename(&partial, &path).unwrap();
        }
        path
    }

    /// Path of a well-formed parameter file with arbitrary distinct points. Proofs made with it do not verify.
    pub fn points_without_setup(&self) -> PathBuf {
        let _alone = MAKING.lock();
        let path = folder().join(self.key() + "-points.params");
        if !path.exists() {
            let partial = folder().join(format!("{}.{}", self.key(), std::process::id()));
            points::write(&self.circuit, &partial);
            fs::rename(&partial, &path).unwrap();
        }
        path
    }

    /// bellperson's proof for r = 0.
    pub fn stock(&self, parameters: &MappedParameters<Bls12>, s: Scalar) -> Vec<u8> {
        with_tree(self.circuit.shape, Prove(self, parameters, Scalar::ZERO, s))
    }

    /// Cost of the stock synthesis by the given clock.
    pub fn stock_synthesis(&self, clock: fn() -> f64) -> f64 {
        with_tree(self.circuit.shape, Synthesize(self, clock))
    }

    /// Whether bellperson accepts the proof.
    pub fn verifies(&self, proof: &[u8]) -> bool {
        self.verifies_with(&self.fast_parameters(), proof)
    }

    /// The same with the key in another parameter file.
    pub fn verifies_with(&self, parameters: &Path, proof: &[u8]) -> bool {
        let key = VerifyingKey::<Bls12>::read(File::open(parameters).unwrap()).unwrap();
        let proof = bellperson::groth16::Proof::read(proof).unwrap();
        verify_proof(&prepare_verifying_key(&key), &proof, &self.public_inputs()).unwrap()
    }
}

fn folder() -> PathBuf {
    let folder = match std::env::var_os("POSTER_TEST_PARAMS") {
        Some(folder) => PathBuf::from(folder),
        None => PathBuf::from("../target/test-params"),
    };
    fs::create_dir_all(&folder).unwrap();
    folder
}

pub fn mapped(path: PathBuf) -> MappedParameters<Bls12> {
    StockParameters::build_mapped_parameters(path, false).unwrap()
}

trait WithTree {
    type Output;
    fn run<Tree: 'static + MerkleTreeTrait<Hasher = PoseidonHasher>>(self) -> Self::Output;
}

fn with_tree<F: WithTree>(shape: Shape, f: F) -> F::Output {
    match (shape.sub, shape.top) {
        (false, false) => f.run::<SectorShapeBase>(),
        (true, false) => f.run::<SectorShapeSub8>(),
        (true, true) => f.run::<SectorShapeTop2>(),
        (false, true) => panic!("no such tree"),
    }
}

struct Prove<'a>(&'a Sample, &'a MappedParameters<Bls12>, Scalar, Scalar);

impl WithTree for Prove<'_> {
    type Output = Vec<u8>;

    fn run<Tree: 'static + MerkleTreeTrait<Hasher = PoseidonHasher>>(self) -> Vec<u8> {
        let Self(sample, parameters, r, s) = self;
        let circuit = circuit::<Tree>(sample);
        let proofs =
            create_proof_batch::<Bls12, _, _>(vec![circuit], parameters, vec![r], vec![s]).unwrap();
        let mut bytes = Vec::new();
        proofs[0].write(&mut bytes).unwrap();
        bytes
    }
}

fn circuit<Tree: 'static + MerkleTreeTrait<Hasher = PoseidonHasher>>(
    sample: &Sample,
) -> FallbackPoStCircuit<Tree> {
    let mut sectors: Vec<CircuitSector<Tree>> = Vec::new();
    for (_, _, bytes) in &sample.sectors {
        let sector: FallbackPoStSectorProof<Tree> = bincode::deserialize(bytes).unwrap();
        let public = PublicSector {
            id: sector.sector_id,
            comm_r: sector.comm_r,
        };
        for proof in sector.vanilla_proof.sectors {
            for inclusion_proofs in proof.inclusion_proofs.chunks(sample.circuit.challenges) {
                let proof = SectorProof {
                    inclusion_proofs: inclusion_proofs.to_vec(),
                    comm_c: proof.comm_c,
                    comm_r_last: proof.comm_r_last,
                };
                sectors.push(CircuitSector::circuit(&public, &proof).unwrap());
            }
        }
    }
    let last = sectors.last().unwrap().clone();
    sectors.resize(sample.circuit.blocks, last);
    FallbackPoStCircuit {
        prover_id: Some(PoseidonDomain::default().into()),
        sectors,
    }
}

/// Times bellperson's synthesis on an equivalent constraint system.
struct Synthesize<'a>(&'a Sample, fn() -> f64);

impl WithTree for Synthesize<'_> {
    type Output = f64;

    fn run<Tree: 'static + MerkleTreeTrait<Hasher = PoseidonHasher>>(self) -> f64 {
        let circuit = circuit::<Tree>(self.0);
        let start = (self.1)();
        let assignment = Assignment::of(circuit);
        let cost = (self.1)() - start;
        std::hint::black_box(assignment);
        cost
    }
}

/// A sector, its challenges and its vanilla proof.
fn vanilla(shape: Shape, challenges: usize, number: u64) -> (Sector, Vec<u64>, Vec<u8>) {
    let mut rng = ChaCha20Rng::seed_from_u64(1 + number);
    let challenges: Vec<u64> = (0..challenges)
        .map(|_| rng.gen_range(0..shape.leaves()))
        .collect();
    let arities = arities(shape);
    let mut row: HashMap<u64, Scalar> = challenges
        .iter()
        .map(|leaf| (*leaf, Scalar::random(&mut rng)))
        .collect();
    let mut rows = Vec::new();
    let mut nodes = challenges.clone();
    for &arity in &arities {
        let mut above = HashMap::new();
        for node in &mut nodes {
            *node /= arity;
            let children: Vec<_> = (*node * arity..(*node + 1) * arity)
                .map(|child| *row.entry(child).or_insert_with(|| Scalar::random(&mut rng)))
                .collect();
            above.insert(*node, hash(&children));
        }
        rows.push(std::mem::replace(&mut row, above));
    }
    let root = row[&0].to_repr();
    let comm_c = Scalar::random(&mut rng).to_repr();
    let comm_r = hash(&[
        Scalar::from_repr(comm_c).unwrap(),
        Scalar::from_repr(root).unwrap(),
    ])
    .to_repr();
    let mut bytes = Vec::new();
    bytes.extend(number.to_le_bytes());
    bytes.extend(comm_r);
    bytes.extend(1u64.to_le_bytes());
    bytes.extend((challenges.len() as u64).to_le_bytes());
    for &leaf in &challenges {
        inclusion(shape, &rows, &arities, leaf, &root, &mut bytes);
    }
    bytes.extend(comm_c);
    bytes.extend(root);
    (Sector { number, comm_r }, challenges, bytes)
}

fn arities(shape: Shape) -> Vec<u64> {
    let mut arities = vec![8; shape.base_levels + usize::from(shape.sub)];
    if shape.top {
        arities.push(2);
    }
    arities
}

type Row = HashMap<u64, Scalar>;

fn inclusion(
    shape: Shape,
    rows: &[Row],
    arities: &[u64],
    leaf: u64,
    root: &Word,
    bytes: &mut Vec<u8>,
) {
    let tag = u32::from(shape.sub) + u32::from(shape.top);
    bytes.extend(tag.to_le_bytes());
    let ends = |bytes: &mut Vec<u8>| {
        bytes.extend(root);
        bytes.extend(rows[0][&leaf].to_repr());
    };
    if !shape.sub {
        ends(bytes);
    }
    let mut node = leaf;
    for (level, &arity) in arities.iter().enumerate() {
        if level == 0 {
            bytes.extend((shape.base_levels as u64).to_le_bytes());
        } else if level >= shape.base_levels {
            bytes.extend(1u64.to_le_bytes());
        }
        bytes.extend((arity - 1).to_le_bytes());
        let (parent, index) = (node / arity, node % arity);

        for child in (0..arity).filter(|child| *child != index) {
            let sibling = rows[level][&(parent * arity + child)];
            bytes.extend(sibling.to_repr());
        }
        bytes.extend(index.to_le_bytes());
        node = parent;
    }
    if shape.sub {
        ends(bytes);
    }
}

fn hash(children: &[Scalar]) -> Scalar {
    match children.len() {
        2 => Poseidon::new_with_preimage(children, &POSEIDON_CONSTANTS_2).hash(),
        _ => Poseidon::new_with_preimage(children, &POSEIDON_CONSTANTS_8).hash(),
    }
}

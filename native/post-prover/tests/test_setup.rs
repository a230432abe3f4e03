//! The fast test setup against bellperson's generator, prover and verifier, and against our prover.

mod common;

use std::fs::{self, File};

use bellperson::groth16::{
    Proof, VerifyingKey, generate_parameters, prepare_verifying_key, verify_proof,
};
use blstrs::{Bls12, G1Projective, G2Projective, Scalar};
use common::{Sample, mapped, shape};
use filecoin_proofs::SectorShapeBase;
use group::Group;
use post_prover::{Block, Circuit, Options, Padding, Prover, Randomisers};
use storage_proofs_core::api_version::ApiVersion;
use storage_proofs_core::compound_proof::CompoundProof;
use storage_proofs_post::fallback::{FallbackPoStCompound, PublicParams};
use tempfile::NamedTempFile;
use test_setup::{Secrets, Setup};

const SEED: u64 = 7;

fn generate(circuit: Circuit) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    Setup::new(circuit, SEED)
        .write_parameters(file.as_file(), &|_| {})
        .unwrap();
    file
}

fn prove(sample: &Sample, file: &NamedTempFile, blocks: &[Block<'_>]) -> [u8; 192] {
    // Streaming, with two sectors per G1 chunk.
    let options = Options {
        chunk_bytes: 2 * 96 * sample.circuit.block_aux(),
        ..Options::default()
    };
    Prover::open(file.path(), sample.circuit, options)
        .unwrap()
        .prove(
            blocks,
            Padding::Merge,
            &Randomisers::random(),
            &mut |_| {},
            &|_| {},
        )
        .unwrap()
        .bytes
}

fn verifies(sample: &Sample, file: &NamedTempFile, proof: &[u8]) -> bool {
    let key = VerifyingKey::<Bls12>::read(File::open(file).unwrap()).unwrap();
    let proof = Proof::read(proof).unwrap();
    verify_proof(
        &prepare_verifying_key(&key),
        &proof,
        &sample.public_inputs(),
    )
    .unwrap()
}

#[test]
fn the_file_equals_bellpersons_for_the_same_secrets() {
    // The domain of 2^14 is longer than one period of the h query.
    let circuit = Circuit {
        blocks: 4,
        challenges: 2,
        shape: shape(2, false, false),
    };
    assert_eq!(circuit.log_domain(), 14);
    let blank = FallbackPoStCompound::<SectorShapeBase>::blank_circuit(&PublicParams {
        sector_size: 32 * circuit.shape.leaves(),
        challenge_count: circuit.challenges,
        sector_count: circuit.blocks,
        api_version: ApiVersion::V1_2_0,
    });
    let Secrets {
        alpha,
        beta,
        gamma,
        delta,
        tau,
    } = Secrets::from_seed(SEED);
    let (g1, g2) = (G1Projective::generator(), G2Projective::generator());
    let parameters =
        generate_parameters::<Bls12, _>(blank, g1, g2, alpha, beta, gamma, delta, tau).unwrap();
    let mut expected = Vec::new();
    parameters.write(&mut expected).unwrap();
    assert!(fs::read(generate(circuit)).unwrap() == expected);
}

#[test]
fn both_provers_make_valid_proofs_and_a_wrong_witness_fails() {
    for shape in [
        shape(2, false, false),
        shape(1, true, false),
        shape(1, true, true),
    ] {
        let sample = Sample::window(
            Circuit {
                blocks: 2,
                challenges: 1,
                shape,
            },
            2,
        );
        let file = generate(sample.circuit);
        let stock = sample.stock(&mapped(file.path().into()), Scalar::from(5));
        assert!(verifies(&sample, &file, &stock));
        sample.with_blocks(|blocks| {
            assert!(verifies(&sample, &file, &prove(&sample, &file, blocks)));
            let wrong = [
                blocks[0],
                Block {
                    comm_c: &[1; 32],
                    ..blocks[1]
                },
            ];
            assert!(!verifies(&sample, &file, &prove(&sample, &file, &wrong)));
        });
    }
}

#[test]
fn a_proof_of_several_32_gib_sectors_verifies() {
    let sample = Sample::window(
        Circuit {
            blocks: 3,
            challenges: 10,
            shape: shape(9, true, false),
        },
        3,
    );
    let file = generate(sample.circuit);
    let proof = sample.with_blocks(|blocks| prove(&sample, &file, blocks));
    assert!(verifies(&sample, &file, &proof));
}

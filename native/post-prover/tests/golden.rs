//! The same bytes as the stock prover, for fixed randomisers, in every tree shape.

mod common;

use std::path::Path;

use common::card::ReferenceCard;
use common::kernels::{Alone, Reference, gpu_options, prove_on_faulty, prove_on_reference};
use common::{Sample, comparable, mapped, shape};
use post_prover::{Arithmetic, Circuit, Gpu, Memory, Options, Padding, Prover, Randomisers};

/// With a real setup, the proofs must be equal and verify.
fn is_bit_equal(sample: &Sample) {
    let proof = same_proof(sample, &sample.fast_parameters());
    assert!(sample.verifies(&proof));
}

/// With arbitrary points, the proofs must still be equal.
fn is_bit_equal_without_setup(sample: &Sample) {
    same_proof(sample, &sample.points_without_setup());
}

fn same_proof(sample: &Sample, path: &Path) -> Vec<u8> {
    let expected = sample.stock(&mapped(path.to_path_buf()), comparable().s);
    let streaming = Options {
        chunk_bytes: 3 * 96 * sample.circuit.block_aux(),
        ..Options::default()
    };
    let resident = Options {
        memory: Memory::Resident,
        ..Options::default()
    };
    let all = [
        streaming,
        Options {
            arithmetic: Arithmetic::Plain,
            memory: Memory::Low,
            chunk_bytes: 100_000,
        },
        resident,
    ];
    for options in all {
        let prover = Prover::open(path, sample.circuit, options).unwrap();
        // A resident prover's second proof uses the points that it kept.
        for _ in 0..=usize::from(options.memory == Memory::Resident) {
            let proof = sample.prove(&prover, &comparable()).unwrap();
            assert_eq!(proof[..], expected[..], "{options:?}");
        }
    }
    for merges in [true, false] {
        let (proof, _) = prove_on_reference(sample, path, merges, Padding::Merge, &comparable());
        assert_eq!(proof[..], expected[..], "the GPU path, merging: {merges}");
    }
    let gpu = Gpu {
        kernels: &mut Reference::default(),
        card: Some(&ReferenceCard::with_free(1 << 32)),
        turns: &Alone,
    };
    let prover = Prover::open(path, sample.circuit, gpu_options(sample)).unwrap();
    let proof = sample
        .with_blocks(|blocks| prover.prove_on(gpu, blocks, Padding::Merge, &comparable(), &|_| {}))
        .unwrap();
    assert_eq!((&proof.bytes[..], proof.fault), (&expected[..], None));
    assert_eq!(proof.card.unwrap().vectors, 3);
    expected
}

fn window(blocks: usize, challenges: usize, shape: frames::Shape, sectors: usize) -> Sample {
    let circuit = Circuit {
        blocks,
        challenges,
        shape,
    };
    Sample::window(circuit, sectors)
}

#[test]
fn base_trees() {
    is_bit_equal(&window(2, 2, shape(2, false, false), 2));
}

#[test]
fn every_arithmetic_makes_the_same_proof_also_with_padding() {
    let sample = window(3, 2, shape(1, false, false), 1);
    let path = sample.fast_parameters();
    let expected = sample.stock(&mapped(path.clone()), comparable().s);
    for arithmetic in Arithmetic::testable() {
        let options = Options {
            arithmetic,
            memory: Memory::Resident,
            ..Options::default()
        };
        let prover = Prover::open(&path, sample.circuit, options).unwrap();
        let proof = sample.prove(&prover, &comparable()).unwrap();
        assert_eq!(proof[..], expected[..], "{options:?}");
    }
}

#[test]
fn blst_repeats_the_wrong_sums_of_a_gpu() {
    let sample = window(3, 2, shape(1, false, false), 1);
    let path = sample.fast_parameters();
    let proof = prove_on_faulty(&sample, &path, &comparable()).unwrap();
    assert_eq!(proof.bytes[..], sample.stock(&mapped(path), comparable().s));
    let fault = proof.fault.unwrap();
    assert!(
        fault.starts_with("the GPU") && fault.ends_with("BG2"),
        "{fault}"
    );
}

#[test]
fn rerandomized_proofs_verify_and_share_no_point() {
    let sample = window(2, 2, shape(2, false, false), 2);
    let prover = Prover::open(
        &sample.fast_parameters(),
        sample.circuit,
        Options::default(),
    )
    .unwrap();
    let [first, second] = [Randomisers::random(), Randomisers::random()].map(|randomisers| {
        let proof = sample.prove(&prover, &randomisers).unwrap();
        assert!(sample.verifies(&proof));
        let (on_kernels, _) = prove_on_reference(
            &sample,
            &sample.fast_parameters(),
            true,
            Padding::Merge,
            &randomisers,
        );
        assert_eq!(on_kernels, proof);
        proof
    });
    for point in [0..48, 48..144, 144..192] {
        assert_ne!(first[point.clone()], second[point]);
    }
}

#[test]
#[ignore = "25 CPU seconds; run: npm run gate -- native"]
fn full_32_gib_paths_in_chunks_of_several_sectors() {
    is_bit_equal_without_setup(&window(5, 1, shape(9, true, false), 4));
}

#[test]
fn base_trees_padded() {
    is_bit_equal(&window(3, 2, shape(1, false, false), 1));
}

#[test]
fn merging_the_padding_saves_terms_and_keeps_the_proof_at_every_fill() {
    for sectors in 1..=5 {
        let sample = window(5, 2, shape(2, false, false), sectors);
        let path = sample.fast_parameters();
        let [merged, kept] = [Padding::Merge, Padding::Keep]
            .map(|padding| prove_on_reference(&sample, &path, true, padding, &comparable()));
        assert!(sample.verifies_with(&path, &merged.0));
        assert_eq!(merged.0, kept.0);
        assert_eq!(merged.1 < kept.1, sectors < 5);
    }
}

#[test]
fn sub_trees_as_32_gib() {
    is_bit_equal(&window(2, 1, shape(2, true, false), 2));
}

#[test]
fn top_trees_as_64_gib() {
    is_bit_equal(&window(2, 1, shape(2, true, true), 2));
}

#[test]
fn winning_is_one_block_per_challenge() {
    is_bit_equal(&Sample::winning(shape(2, false, false), 5));
}

#[test]
fn winning_merges_the_hashes_that_its_blocks_share() {
    let circuit = Sample::winning(shape(2, false, false), 5).circuit;
    let samples = [
        Sample::winning(circuit.shape, 5),
        Sample::window(circuit, 5),
    ];
    let [one_tree, five_trees] = samples.map(|sample| {
        prove_on_reference(
            &sample,
            &sample.fast_parameters(),
            true,
            Padding::Merge,
            &comparable(),
        )
        .1
    });
    // A hash has over 1,000 terms. Blocks merge within each chunk, so at least two root hashes are saved.
    assert!(one_tree + 2 * 1000 < five_trees, "{one_tree}, {five_trees}");
}

#[test]
// The worker's self-test also compares a 2 KiB partition.
#[ignore = "over 30 CPU seconds; run: npm run gate -- native"]
fn partitions_of_2_kib() {
    is_bit_equal(&window(2, 10, shape(2, false, false), 2));
    is_bit_equal(&window(2, 10, shape(2, false, false), 1));
}

#[test]
#[ignore = "240 CPU seconds, 220 MB; run: npm run gate -- native"]
fn full_trees_of_every_size() {
    for (sub, top) in [(true, false), (true, true)] {
        is_bit_equal_without_setup(&window(1, 10, shape(9, sub, top), 1));
        is_bit_equal_without_setup(&window(2, 10, shape(9, sub, top), 2));
    }
    for base_levels in [6, 8] {
        is_bit_equal_without_setup(&window(2, 10, shape(base_levels, false, false), 2));
    }
}

#[test]
#[ignore = "220 CPU seconds, 570 MB; run: npm run gate -- native"]
fn winning_with_all_challenges() {
    is_bit_equal_without_setup(&Sample::winning(shape(2, false, false), 66));
    is_bit_equal_without_setup(&Sample::winning(shape(9, true, false), 66));
}

#[test]
#[ignore = "390 CPU seconds, 720 MB; run: npm run gate -- native"]
fn enlarged_partitions() {
    is_bit_equal_without_setup(&window(47, 10, shape(2, false, false), 47));
    is_bit_equal_without_setup(&window(47, 10, shape(2, false, false), 20));
}

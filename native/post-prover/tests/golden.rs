//! The same bytes as the stock prover, for fixed randomisers, in every tree shape.

mod common;

use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;

use common::{comparable, mapped, shape, Sample};
use post_prover::{Arithmetic, Assignment, Circuit, Options, Prover, Randomisers};
use proofs_core::{KernelProver, MappedParameters, Preemption};

/// Circuits below this many constraints are also tested with multiples, which are slow to compute.
const WITH_MULTIPLES: usize = 6_000;

/// Requests a pause before every step, and counts the pauses.
#[derive(Default)]
struct Waits(Cell<usize>);

impl Preemption for Waits {
    fn is_wanted(&self) -> bool {
        true
    }

    fn wait(&self) {
        self.0.set(self.0.get() + 1);
    }
}

/// With a real setup, the proofs must be equal and verify.
fn is_bit_equal(sample: &Sample) {
    let proof = same_proof(sample, &sample.parameters());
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
    let resident = |multiples_bytes| Options {
        resident: true,
        multiples_bytes,
        ..Options::default()
    };
    let mut all = vec![
        streaming,
        Options {
            arithmetic: Arithmetic::Plain,
            chunk_bytes: 100_000,
            ..streaming
        },
        resident(0),
    ];
    if sample.circuit.rows() < WITH_MULTIPLES {
        all.extend([3 * path.metadata().unwrap().len(), u64::MAX].map(resident));
    }
    for options in all {
        let prover = Prover::open(path, sample.circuit, options).unwrap();
        assert!(prover.multiples_bytes() <= options.multiples_bytes);
        assert_eq!(prover.multiples_bytes() > 0, options.multiples_bytes > 0);
        // A resident prover's second proof uses the points that it kept.
        for _ in 0..=usize::from(options.resident) {
            let proof = sample.prove(&prover, &comparable()).unwrap();
            assert_eq!(proof[..], expected[..], "{options:?}");
        }
    }
    // Our synthesis with bellperson's kernels, which run on the CPU in this build.
    let parameters = Arc::new(MappedParameters(mapped(path.to_path_buf())));
    let kernels = KernelProver::new(&sample.circuit, parameters);
    let mut assignment = Assignment::new(sample.circuit);
    for _ in 0..2 {
        sample
            .with_blocks(|blocks| assignment.synthesize(blocks))
            .unwrap();
        let randomisers = comparable();
        let waits = Waits::default();
        let proof = kernels.prove(&mut assignment, &randomisers, &waits);
        assert_eq!(proof.unwrap()[..], expected[..], "the library's kernels");
        assert_eq!(waits.0.get(), 6, "between three FFT steps and four MSMs");
    }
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
fn rerandomized_proofs_verify_and_share_no_point() {
    let sample = window(2, 2, shape(2, false, false), 2);
    let prover = Prover::open(&sample.parameters(), sample.circuit, Options::default()).unwrap();
    let kernels = KernelProver::new(
        &sample.circuit,
        Arc::new(MappedParameters(mapped(sample.parameters()))),
    );
    let [first, second] = [Randomisers::random(), Randomisers::random()].map(|randomisers| {
        let proof = sample.prove(&prover, &randomisers).unwrap();
        assert!(sample.verifies(&proof));
        let mut assignment = Assignment::new(sample.circuit);
        sample
            .with_blocks(|blocks| assignment.synthesize(blocks))
            .unwrap();
        assert_eq!(
            kernels.prove(&mut assignment, &randomisers, &()).unwrap(),
            proof
        );
        proof
    });
    for point in [0..48, 48..144, 144..192] {
        assert_ne!(first[point.clone()], second[point]);
    }
}

#[test]
fn full_32_gib_paths_in_chunks_of_several_sectors() {
    is_bit_equal_without_setup(&window(5, 1, shape(9, true, false), 4));
}

#[test]
fn base_trees_padded() {
    is_bit_equal(&window(3, 1, shape(2, false, false), 1));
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
fn partitions_of_2_kib() {
    is_bit_equal(&window(2, 10, shape(2, false, false), 2));
    is_bit_equal(&window(2, 10, shape(2, false, false), 1));
}

#[test]
#[ignore = "240 CPU seconds, 220 MB"]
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
#[ignore = "220 CPU seconds, 570 MB"]
fn winning_with_all_challenges() {
    is_bit_equal_without_setup(&Sample::winning(shape(2, false, false), 66));
    is_bit_equal_without_setup(&Sample::winning(shape(9, true, false), 66));
}

#[test]
#[ignore = "390 CPU seconds, 720 MB"]
fn enlarged_partitions() {
    is_bit_equal_without_setup(&window(47, 10, shape(2, false, false), 47));
    is_bit_equal_without_setup(&window(47, 10, shape(2, false, false), 20));
}

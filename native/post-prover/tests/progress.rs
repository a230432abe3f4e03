//! Keeps the simulators' worker like the real one. It replays the curves in test/vectors/progress-curves.json, which pair time with
//! the reported permille. Time cannot be tested, but a curve only holds while the prover reports the same work in the same order.
//! If a test here fails, record that curve again as test/support/progress-curves.ts describes, and then update the numbers.

mod common;

use std::sync::Mutex;

use common::card::ReferenceCard;
use common::kernels::{Alone, Reference, gpu_options};
use common::{Sample, comparable, shape};
use post_prover::{Block, Circuit, Gpu, Padding, Proof, ProveError, Prover};
use rayon::ThreadPoolBuilder;

type Report<'a> = &'a (dyn Fn(usize) + Sync);

/// The permille after each tenth of the steps in which it rises. With one thread, the steps have a fixed order.
fn tenths(
    prove: impl Fn(&Prover, &[Block<'_>], Report<'_>) -> Result<Proof, ProveError> + Sync,
) -> Vec<usize> {
    let circuit = Circuit {
        blocks: 7,
        challenges: 1,
        shape: shape(1, false, false),
    };
    let sample = Sample::window(circuit, circuit.blocks);
    let prover = Prover::open(&sample.fast_parameters(), circuit, gpu_options(&sample)).unwrap();
    let steps = Mutex::new(Vec::new());
    let report = |permille| steps.lock().unwrap().push(permille);
    let one_thread = ThreadPoolBuilder::new().num_threads(1).build().unwrap();
    one_thread.install(|| sample.with_blocks(|blocks| prove(&prover, blocks, &report).unwrap()));
    // The reader's thread repeats the latest permille, possibly late.
    let mut steps = steps.into_inner().unwrap();
    steps.sort_unstable();
    steps.dedup();
    steps.retain(|&permille| permille > 0);
    Vec::from_iter((1..=10).map(|tenth| steps[(steps.len() * tenth).div_ceil(10) - 1]))
}

#[test]
fn a_cpu_reports_as_it_did_when_its_curve_was_recorded() {
    let reported = tenths(|prover, blocks, report| {
        prover.prove(blocks, Padding::Merge, &comparable(), &mut |_| {}, report)
    });
    assert_eq!(reported, [134, 225, 317, 450, 542, 633, 725, 816, 908, 999]);
}

#[test]
fn a_gpu_reports_as_it_did_when_its_curve_was_recorded() {
    let reported = tenths(|prover, blocks, report| {
        let gpu = Gpu {
            kernels: &mut Reference::default(),
            card: Some(&ReferenceCard::with_free(1 << 30)),
            turns: &Alone,
        };
        prover.prove_on(gpu, blocks, Padding::Merge, &comparable(), report)
    });
    assert_eq!(
        reported,
        [133, 282, 420, 543, 646, 670, 694, 719, 859, 1000]
    );
}

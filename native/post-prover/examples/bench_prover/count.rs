//! `--count`: the field multiplications in the MSMs of a full 32 GiB partition, for each number of threads. The count follows from the
//! windows that the prover chooses, so it needs neither the cores nor the partition's parameters.

use blst::{blst_p1, blst_p2};
use blstrs::{G1Affine, G2Affine, Scalar};
use post_prover::{
    Circuit, Exponent, Fft, G1, G2, Gpu, Kernels, Memory, Options, Padding, Prover, Windows,
};
use serde_json::json;

use crate::common::kernels::Alone;
use crate::common::{Sample, comparable};
use crate::stopwatch::rounded;

const WINDOW_POST_32_GIB: u64 = 13;
/// Multiplications in the base field for one batched addition of affine points.
const PER_G1_ADDITION: usize = 6;
const PER_G2_ADDITION: usize = 3 * PER_G1_ADDITION;
/// The most multiplications that we aim for with 32 threads, relative to two, outside the `low` memory mode.
const TARGET: f64 = 1.05;

/// Prints a JSON line for each memory mode and number of threads. Ratios are relative to the first number of threads.
pub fn report(thread_counts: &[usize]) {
    let circuit = Circuit::of(frames::ProofType::from_number(WINDOW_POST_32_GIB).unwrap());
    let [l, a, b] = terms_per_sector(circuit).map(|terms| terms * circuit.blocks);
    let [h, ..] = circuit.parameter_counts();
    let queries = [
        (h, size_of::<G1>(), PER_G1_ADDITION),
        (l, size_of::<G1>(), PER_G1_ADDITION),
        (a, size_of::<G1>(), PER_G1_ADDITION),
        (b, size_of::<G2>(), PER_G2_ADDITION),
    ];
    for (name, memory) in [("streaming", Memory::Streaming), ("low", Memory::Low)] {
        let mut first = None;
        for &threads in thread_counts {
            let mut multiplications = 0;
            let mut bucket_bytes = 0;
            for (terms, point_bytes, per_addition) in queries {
                let windows = Windows::new(terms, point_bytes, threads, memory);
                multiplications += windows.additions(terms, threads) * per_addition;
                bucket_bytes = bucket_bytes.max(windows.all_buckets(threads) * point_bytes);
            }
            let ratio = multiplications as f64 / *first.get_or_insert(multiplications) as f64;
            let line = json!({
                "memory": name,
                "threads": threads,
                "multiplications": multiplications,
                "bucketMb": bucket_bytes / 1_000_000,
                "ratio": rounded(ratio),
                "target": (threads == 32 && memory != Memory::Low).then_some(TARGET),
            });
            println!("{line}");
        }
    }
}

/// The terms that one sector of random values has in the queries l, a and b, after the prover has merged equal scalars.
fn terms_per_sector(partition: Circuit) -> [usize; 3] {
    let circuit = Circuit {
        blocks: 1,
        ..partition
    };
    let sample = Sample::window(circuit, 1);
    let options = Options::for_gpu(Memory::Streaming);
    let prover = Prover::open(&sample.fast_parameters(), circuit, options).unwrap();
    let mut counter = TermCounter(Vec::new());
    let gpu = Gpu {
        kernels: &mut counter,
        card: None,
        turns: &Alone,
    };
    sample
        .with_blocks(|blocks| prover.prove_on(gpu, blocks, Padding::Merge, &comparable(), &|_| {}))
        .unwrap();
    let [_h, l, _a_inputs, a, _b_inputs, b] = counter.0[..] else {
        panic!("one sector has six MSMs");
    };
    [l, a, b]
}

/// Notes the length of each MSM, and computes nothing.
struct TermCounter(Vec<usize>);

impl Kernels for TermCounter {
    fn wants_merged_terms(&self) -> bool {
        true
    }

    fn fft(&mut self, _: &mut [Scalar], _: Fft) -> Result<(), String> {
        Ok(())
    }

    fn msm_g1(&mut self, points: &[G1Affine], _: Vec<Exponent>) -> Result<blst_p1, String> {
        self.0.push(points.len());
        Ok(blst_p1::default())
    }

    fn msm_g2(&mut self, points: &[G2Affine], _: Vec<Exponent>) -> Result<blst_p2, String> {
        self.0.push(points.len());
        Ok(blst_p2::default())
    }
}
